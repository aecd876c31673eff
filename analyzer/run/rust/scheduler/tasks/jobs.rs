//! Attributes the jobs of tokio's blocking pool, such as those of `tokio::fs`, to the lines and tasks that started them.

#![forbid(unsafe_code)]

use super::TaskId;
use crate::protocol::Choice;
use crate::queue::ThreadId;
use crate::simulation::Simulation;
use crate::stack::Site;

#[derive(Clone, Copy)]
pub(super) struct Job {
    site: Site,
    /// The thread and the recorded task that have started it.
    principal: (ThreadId, TaskId),
}

impl Simulation {
    pub(super) fn spawn_job(&mut self, id: u64) {
        if (self.plan.can_choose(Choice::Files) || self.machines.exist()) && self.current_task().is_some() {
            let job = self.site_in_task().map(|site| Job { site, principal: self.principal() });
            self.tasks.jobs.extend(job.map(|job| (id, job)));
        }
    }

    pub(super) fn begin_job(&mut self, id: u64) {
        self.me().polls.job = self.tasks.jobs.remove(&id);
    }

    /// Returns the user's line for which the running thread uses a file.
    pub(crate) fn site_of_file_call(&mut self) -> Option<Site> {
        let own = self.look();
        let site = if own.place.line == 0 { self.me().polls.job?.site } else { own };
        (!own.place.is_quiet && !own.place.is_tracked && self.arrival_at(&site).is_some()).then_some(site)
    }

    /// The same for any call, whether or not the plan applies there.
    pub(crate) fn site_for_user(&mut self) -> Option<Site> {
        self.site_in_task().filter(|own| own.place.line != 0).or(self.me().polls.job.map(|job| job.site))
    }

    /// Returns the thread and the recorded task for which the running thread works.
    pub(crate) fn principal(&self) -> (ThreadId, TaskId) {
        let me = &self.threads[&self.running];
        let job = me.polls.job.filter(|job| job.site.path == me.site.path);
        job.map_or((self.running, self.recorded_task(self.running)), |job| job.principal)
    }

    /// Whether the running thread is at its site for the user's code, and not for the executor around that.
    pub(crate) fn is_in_users_task(&self) -> bool {
        let me = &self.threads[&self.running];
        me.polls.stack.last().map_or(!self.is_in_executor(self.running), |poll| poll.includes(&me.site))
    }
}

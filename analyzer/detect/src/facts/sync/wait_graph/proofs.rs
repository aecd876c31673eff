//! Selects the hangs that are certain enough for the `peerscope` command to kill a running test early.
//!
//! The verdict [`Outlook::Hung`] also covers a wait for which all tasks that are known to use the channel or lock are
//! blocked. That is enough to explain a run that has failed. In Go it proves nothing, because any goroutine may own the
//! other end of a channel or unlock a mutex, so Go hangs need stronger evidence.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Dense, TaskId};
use rustc_hash::FxHashSet;

use super::{Outlook, Root, Stuck, WaitGraph, doubts};
use crate::facts::sync::sockets::is_over_connection;
use crate::facts::trace::stops::test_ends;
use crate::facts::{Facts, WaitOn};

impl WaitGraph {
    /// The hung tasks for which the run may be ended. In Go, the hang must be certain, and the task must be one without
    /// which a test cannot succeed: `main`, the goroutine of a test, or a goroutine of a live peer in a test that still
    /// runs.
    pub fn fatal_hangs(&self, facts: &Facts<'_>) -> FxHashSet<TaskId> {
        let trace = facts.trace();
        let hung = self.stuck.iter().filter(|stuck| facts.outlook(self, stuck.wait.task) == Outlook::Hung);
        let (go, others): (Vec<&Stuck>, Vec<_>) =
            hung.partition(|stuck| trace.source(trace.tasks().scope(stuck.wait.task)).is_go());
        let mut fatal: FxHashSet<_> = others.iter().map(|stuck| stuck.wait.task).collect();
        if go.is_empty() {
            return fatal;
        }
        // Only tests and subtests are joined.
        let tests = trace.events_of(&[Kind::TestBegin, Kind::TaskJoin]).filter_map(|event| match event.body() {
            Body::TaskJoin(join) => trace.task_of(event, join.child?),
            _ => event.task(),
        });
        let (tests, ended): (FxHashSet<_>, _) = (tests.collect(), test_ends(trace));
        let is_needed = |stuck: &Stuck| {
            let (task, begin) = (stuck.wait.task, trace.event(stuck.wait.begin));
            let is_main = trace.lifetime(task).spawn.is_none() && trace.tasks().name(task) == "main";
            let is_of_live_peer = facts.is_of_node(begin)
                && facts.stops().of(begin).is_none()
                && begin.test().is_none_or(|test| !ended.contains_key(&test));
            is_main || tests.contains(&task) || is_of_live_peer
        };
        let proved = go.into_iter().filter(|stuck| is_needed(stuck) && self.is_proved(facts, stuck));
        fatal.extend(proved.map(|stuck| stuck.wait.task));
        fatal
    }

    /// Whether every wait of the chain either needs one particular task, or is in a process in which nothing can run.
    fn is_proved(&self, facts: &Facts<'_>, stuck: &Stuck) -> bool {
        self.chain(stuck.wait.task).into_iter().all(|step| {
            let any_task_can_help = match step.wait.on {
                WaitOn::Lock(lock) => facts.holds().released_by_others(lock) || doubts::is_handoff(facts, &step.wait),
                WaitOn::Rpc(_) if is_over_connection(facts.trace().event(step.wait.begin)) => true,
                _ => step.root == Root::Standstill && step.via.is_none() && !self.is_proven(step.wait.task),
            };
            !any_task_can_help || self.is_still[facts.trace().tasks().scope(step.wait.task).index()]
        })
    }
}

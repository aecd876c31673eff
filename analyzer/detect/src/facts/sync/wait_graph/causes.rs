//! Collects the specific causes of hangs other than plain deadlock cycles, such as an exhausted semaphore, a missed
//! notification or a future that is no longer polled.
//!
//! They are derived once from the wait-for graph, and each is then reported by its own detector.

use peerscope_trace::model::{EventId, SourceId, TaskId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use super::starved::pool_of;
use super::{Blocker, Cancelled, Misdirected, Moment, Outlook, Root, WaitGraph, signals};
use crate::facts::{Wait, WaitOn};

/// The causes of hangs that are not plain cycles.
#[derive(Clone, Debug, Default)]
pub(crate) struct Causes {
    /// Groups of tasks that block each other through channels, conditions or permits, each by the begins of its waits.
    pub(crate) knots: Vec<Vec<Wait>>,
    /// Tasks whose poll blocks its thread in untracked code.
    pub(crate) stalled: FxHashSet<TaskId>,
    /// Tasks whose poll blocks its thread in a nested `block_on`.
    pub(crate) in_block_on: FxHashSet<TaskId>,
    pub(crate) unpolled: Vec<Unpolled>,
    pub(crate) cancelled: Vec<Cancelled>,
    pub(crate) misdirected: Vec<Misdirected>,
    /// For each blocking pool whose threads are all hung: its queued jobs, the oldest first.
    pub(crate) queued: Vec<Vec<Wait>>,
    /// Semaphores whose permits are all held: the hung waits, and the last acquisition of each holder.
    pub(crate) exhausted: Vec<(Vec<Wait>, Vec<EventId>)>,
    /// Hung waits on a semaphore or for a value, each with an earlier notification that found no waiter.
    pub(crate) missed: Vec<(Wait, EventId)>,
    /// By process: a task that hangs for a specific reason. Tasks that wait for any other task may be waiting for this
    /// one.
    pub(crate) culprits: FxHashMap<SourceId, TaskId>,
}

/// A future that could continue and owns something that others need, but that its hung task no longer polls.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Unpolled {
    /// Where the future is suspended.
    pub(crate) future: Wait,
    /// The event by which it acquired the resource, or by which the resource passed to it.
    pub(crate) grant: EventId,
    /// What its task awaits instead.
    pub(crate) instead: Wait,
    /// A wait for the resource.
    pub(crate) victim: Wait,
}

/// The blocking pool, if `wait` is that of a job which has not started.
pub(crate) fn queued_in(trace: &Trace, wait: &Wait) -> Option<(SourceId, u64)> {
    (wait.on == WaitOn::Poll && trace.lifetime(wait.task).spawn == Some(wait.begin))
        .then(|| pool_of(trace, wait.task))?
}

impl WaitGraph {
    /// Completes [`WaitGraph::causes`]; `waits` are sorted by task.
    pub(super) fn find_causes(&mut self, moment: &Moment<'_, '_>, waits: &[Wait]) {
        let knots = std::mem::take(&mut self.causes.knots);
        let is_hung = |task: TaskId| moment.facts.outlook(self, task) == Outlook::Hung;
        let causes = self.causes_of(moment, waits, knots, is_hung);
        // A select is described by the case that missed its signal.
        for (wait, _) in &causes.missed {
            if let Some(place) = self.place(wait.task).filter(|place| self.stuck[*place].blockers.is_empty()) {
                self.stuck[place].wait = *wait;
            }
        }
        self.causes = causes;
    }

    /// Completes [`WaitGraph::likely_causes`]; `waits` are sorted by task.
    pub(super) fn find_likely_causes(&mut self, moment: &Moment<'_, '_>, waits: &[Wait]) {
        let overdue = FxHashSet::from_iter(self.overdue.iter().flat_map(|it| it.waits()).map(|wait| wait.task));
        if !overdue.is_empty() {
            self.likely_causes = self.causes_of(moment, waits, Vec::new(), |task| overdue.contains(&task));
        }
    }

    fn causes_of(
        &self,
        moment: &Moment<'_, '_>,
        waits: &[Wait],
        knots: Vec<Vec<Wait>>,
        is_hung: impl Fn(TaskId) -> bool,
    ) -> Causes {
        let (facts, objects) = (moment.facts, &moment.objects);
        let mut causes = Causes { knots, ..Causes::default() };
        causes.stalled = moment.schedule.stalled.iter().map(|(_, wait)| wait.task).collect();
        causes.in_block_on = moment.schedule.in_block_on.iter().map(|(_, wait)| wait.task).collect();
        causes.knots.retain(|knot| knot.iter().any(|wait| is_hung(wait.task)));
        let mut hung: Vec<Wait> = waits.iter().copied().filter(|wait| is_hung(wait.task)).collect();
        let newest: FxHashMap<TaskId, Wait> = hung.iter().map(|wait| (wait.task, *wait)).collect();
        let expired: FxHashMap<TaskId, Wait> = moment.schedule.expired.iter().map(|wait| (wait.task, *wait)).collect();
        causes.cancelled = hung.iter().filter_map(|wait| moment.cancelled.get(&wait.begin).copied()).collect();
        let polls =
            self.stuck.iter().map(|stuck| stuck.wait).filter(|wait| wait.on == WaitOn::Poll && is_hung(wait.task));
        let mut jobs: Vec<_> = polls.filter_map(|wait| Some((queued_in(facts.trace(), &wait)?, wait))).collect();
        jobs.sort_by_key(|(pool, wait)| (*pool, wait.begin));
        let pools = jobs.chunk_by(|one, other| one.0 == other.0);
        causes.queued = pools.map(|jobs| jobs.iter().map(|(_, wait)| *wait).collect()).collect();
        let awaited = || hung.iter().filter(|wait| !matches!(wait.on, WaitOn::Join(_) | WaitOn::Group(_)));
        let is_only_hang = awaited().map(|wait| wait.on).collect::<FxHashSet<_>>().len() == 1;
        let blocked = awaited().map(|wait| wait.task).collect::<FxHashSet<_>>().len();
        hung.sort_by_key(|wait| (wait.on, wait.begin));
        for queue in hung.chunk_by(|one, other| one.on == other.on) {
            let (first, victim) = (queue[0], queue[queue.len() - 1]);
            let holds = match first.on {
                WaitOn::Lock(lock) => facts.holds().holders_at(lock, moment.now).map(|hold| hold.acquire).collect(),
                on => objects.permit_holds(on),
            };
            let unpolled = |(future, grant): (Wait, EventId)| {
                let instead = *newest.get(&future.task).filter(|instead| instead.begin > future.begin)?;
                Some(Unpolled { future, grant, instead, victim })
            };
            let granted = objects.unclaimed(moment, first.on).filter(|_| queue.len() > 1);
            let held = holds.iter().filter_map(|acquire| {
                let future = expired.get(&facts.trace().event(*acquire).task()?)?;
                (*acquire < future.begin).then_some((*future, *acquire))
            });
            if let Some(unpolled) = granted.into_iter().chain(held).find_map(unpolled) {
                causes.unpolled.push(unpolled);
            } else if matches!(first.on, WaitOn::Semaphore(_)) && !holds.is_empty() {
                causes.exhausted.push((queue.to_vec(), holds));
            } else if let Some(misdirected) = signals::misdirected(moment, queue, is_only_hang) {
                causes.misdirected.push(misdirected);
            } else if !moment.cancelled.contains_key(&first.begin) {
                let notify = objects.unheard_notification(first.on);
                let is_missed = |notify: &EventId| match first.on {
                    WaitOn::Channel { sends, .. } => {
                        !sends && signals::is_missed(moment, &first, *notify, blocked == 1)
                    }
                    _ => true,
                };
                causes.missed.extend(notify.filter(is_missed).map(|notify| (first, notify)));
            }
        }
        // A cycle through the task that notified last is a guess, and the misdirected notification a better one.
        let signals: FxHashSet<_> = causes.misdirected.iter().map(|signal| signal.stranded[0].on).collect();
        let is_guess =
            |wait: &Wait| signals.contains(&wait.on) || matches!(wait.on, WaitOn::Join(_) | WaitOn::Group(_));
        causes.knots.retain(|knot| signals.is_empty() || !knot.iter().all(is_guess));
        let has_reason = |stuck: &&super::Stuck| match stuck.root {
            Root::Cycle(_) => self.is_task_in_cycle(stuck.wait.task),
            Root::Forsaken(task) => task == stuck.wait.task,
            Root::HolderEnded { .. } => true,
            _ => causes.stalled.contains(&stuck.wait.task),
        };
        let specific = self.stuck.iter().filter(has_reason).map(|stuck| stuck.wait);
        let specific =
            specific.chain(causes.knots.iter().map(|knot| knot[0])).chain(causes.missed.iter().map(|missed| missed.0));
        // A pool is a cause in itself if one of its holders waits for another permit.
        let nested = causes.exhausted.iter().filter_map(|(waits, holds)| {
            let holders: FxHashSet<_> = holds.iter().filter_map(|hold| facts.trace().event(*hold).task()).collect();
            waits.iter().copied().find(|wait| holders.contains(&wait.task))
        });
        let starved = self.stuck.iter().filter(|stuck| queued_in(facts.trace(), &stuck.wait).is_none());
        let blocking = starved.filter_map(|stuck| match stuck.via? {
            Blocker::Poller { task, .. } => self.of(task).map(|blocker| blocker.wait),
            _ => None,
        });
        let others = (causes.cancelled.iter().map(|request| request.caller))
            .chain(blocking)
            .chain(causes.queued.iter().map(|jobs| jobs[0]))
            .chain(causes.misdirected.iter().map(|signal| signal.stranded[0]));
        for wait in specific.chain(nested).chain(others).filter(|wait| is_hung(wait.task)) {
            causes.culprits.entry(facts.trace().tasks().scope(wait.task)).or_insert(wait.task);
        }
        causes
    }
}

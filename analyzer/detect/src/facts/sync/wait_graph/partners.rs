//! Finds groups of tasks that block each other through channels, condition variables or semaphores.
//!
//! A trace does not show which tasks own the other end of a channel. It shows only which tasks have used it, and these
//! are the *partners* of a wait. A *knot* is a cycle of waits through partners. It proves nothing, because a task that
//! has not used the channel yet may still do so. But if its tasks are hung, it shows where the hang began.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId};
use rustc_hash::FxHashMap;

use super::cycles::knots;
use super::objects::object_of;
use super::polls::back_from;
use super::{Moment, Root, WaitGraph, flag};
use crate::facts::{Wait, WaitOn};

/// How many events before a wait are searched for its context.
const CONTEXT: usize = 64;

/// The waits with known partners. Waits on one object share an entry, which keeps the graph linear.
#[derive(Default)]
pub(super) struct Partners {
    /// For each entry, the partners' indexes in the graph.
    pub(super) helpers: Vec<Vec<usize>>,
    /// By task: its entries; empty if any task could end its wait.
    pub(super) of: Vec<Vec<usize>>,
}

impl Partners {
    /// Finds the partners of each of `waits` whose partners are all waiting too. `waits` must be sorted by task.
    pub(super) fn new(moment: &Moment<'_, '_>, graph: &WaitGraph, waits: &[Wait]) -> Partners {
        let mut partners = Partners { helpers: Vec::new(), of: vec![Vec::new(); graph.stuck.len()] };
        let mut entries: FxHashMap<WaitOn, Option<usize>> = FxHashMap::default();
        for cases in waits.chunk_by(|one, other| one.task == other.task) {
            let place = graph.place(cases[0].task).filter(|place| graph.stuck[*place].root == Root::Standstill);
            let Some(place) = place.filter(|_| !moment.is_leftover(&cases[0])) else { continue };
            let open = cases.iter().filter(|wait| moment.of_case(graph, wait).1 == Root::Standstill);
            let own = open.map(|wait| {
                let on = unread_request(moment, wait).unwrap_or(wait.on);
                *entries.entry(on).or_insert_with(|| {
                    let tasks = if is_unshared(moment, wait) || is_lost(moment, wait) {
                        vec![wait.task]
                    } else {
                        moment.objects.partners(moment, on)?
                    };
                    let places: Vec<usize> = tasks.into_iter().map(|task| graph.place(task)).collect::<Option<_>>()?;
                    partners.helpers.push(places);
                    Some(partners.helpers.len() - 1)
                })
            });
            partners.of[place] = own.collect::<Option<_>>().unwrap_or_default();
        }
        partners
    }

    /// The knots among the `helpless` tasks, as indexes in the graph. Tasks that merely wait for work from each other
    /// form no knot, unless another task waits for one of them.
    pub(super) fn knots(&self, moment: &Moment<'_, '_>, graph: &WaitGraph, helpless: &[bool]) -> Vec<Vec<usize>> {
        if self.helpers.is_empty() {
            return Vec::new();
        }
        let count = helpless.len();
        let (mut next, mut is_needed) = (vec![Vec::new(); count], vec![false; count]);
        for place in (0..count).filter(|place| helpless[*place]) {
            let blockers = graph.stuck[place].blockers.iter().filter_map(|blocker| graph.next(*blocker));
            let blockers = blockers.inspect(|other| is_needed[*other] = true);
            next[place] = blockers.chain(self.of[place].iter().map(|entry| count + entry)).map(|to| (to, ())).collect();
        }
        next.extend(self.helpers.iter().map(|places| places.iter().map(|place| (*place, ())).collect()));
        let mut found = knots(&next);
        found.retain_mut(|knot| {
            let is_cycle = knot.len() > 1 && knot.iter().any(|node| *node >= count);
            knot.retain(|node| *node < count);
            knot.sort_by_key(|place| graph.stuck[*place].wait.begin);
            let wait = |place: &usize| &graph.stuck[*place].wait;
            // Workers that feed their own queue all wait on one object.
            let has_two_objects = || knot.iter().any(|place| wait(place).on != wait(&knot[0]).on);
            is_cycle
                && (!knot.iter().all(|place| wants_work(moment, wait(place)))
                    || has_two_objects() && knot.iter().any(|place| is_needed[*place]))
        });
        found
    }
}

/// Whether `wait` is for new input, which may come from many tasks, rather than for the reply to an unread or lost
/// request.
fn wants_work(moment: &Moment<'_, '_>, wait: &Wait) -> bool {
    matches!(wait.on, WaitOn::Channel { sends: false, .. } | WaitOn::Condition(_))
        && unread_request(moment, wait).is_none()
        && !is_lost(moment, wait)
}

/// Whether no other task can end `wait`, although some can run: it is a send on a channel that was never shared.
pub(super) fn is_out_of_reach(moment: &Moment<'_, '_>, wait: &Wait) -> bool {
    let is_settled = moment.is_long_ago(wait.begin) || moment.process(wait.task).has_exited;
    is_settled && is_unshared(moment, wait)
}

/// The last thing that the task did before it began to receive, if that was a send: a request for which it expects a
/// reply.
pub(super) fn request(moment: &Moment<'_, '_>, wait: &Wait) -> Option<(WaitOn, EventId)> {
    let sent = steps_before(moment, wait).next()?;
    match (sent.body(), object_of(sent)?) {
        (Body::ChanSent(_), WaitOn::Channel { channel, .. }) => {
            Some((WaitOn::Channel { channel, sends: true }, sent.id()))
        }
        _ => None,
    }
}

/// What the task did before it began to receive, the latest step first. There is none for any other wait.
pub(super) fn steps_before<'t>(moment: &Moment<'_, 't>, wait: &Wait) -> impl Iterator<Item = Event<'t>> + use<'t> {
    let searched = if matches!(wait.on, WaitOn::Channel { sends: false, .. }) { CONTEXT } else { 0 };
    let before = back_from(moment.facts.trace(), wait.begin, wait.task).skip(1).take(searched);
    before.filter(|event| !prepares_wait(*event) && !event.is_of_search())
}

/// Whether a task can record `event` between a request and the wait for its reply.
fn prepares_wait(event: Event<'_>) -> bool {
    use Kind::{
        ChanNew, ChanRecv, LockAcquire, LockRelease, Log, SpanEnter, SpanExit, TaskPend, TaskPoll, TaskWake, TimerSet,
    };
    let is_other_case = event.kind() == Some(ChanRecv);
    let is_scheduling = matches!(event.kind(), Some(TaskPend | TaskPoll | TaskWake));
    is_other_case
        || is_scheduling
        || matches!(event.kind(), Some(ChanNew | LockAcquire | LockRelease | Log | SpanEnter | SpanExit | TimerSet))
}

/// If `wait` expects the reply to a request that is still queued, returns that queue. Only its receivers can reply.
fn unread_request(moment: &Moment<'_, '_>, wait: &Wait) -> Option<WaitOn> {
    let (queue, sent) = request(moment, wait)?;
    (moment.objects.is_oneshot(wait.on) && moment.objects.is_unread(queue, sent)).then_some(queue)
}

/// Whether `wait` expects the reply to a request that no task has any more.
fn is_lost(moment: &Moment<'_, '_>, wait: &Wait) -> bool {
    moment.cancelled.get(&wait.begin).is_some_and(|request| request.is_lost)
}

/// Whether the task sends on a channel that it made, and had no opportunity to pass the receiver on.
fn is_unshared(moment: &Moment<'_, '_>, wait: &Wait) -> bool {
    let trace = moment.facts.trace();
    let begin = trace.event(wait.begin);
    if !flag(begin, "unshared") || moment.objects.has_other_receiver(wait) {
        return false;
    }
    let before = back_from(trace, wait.begin, wait.task).filter(|event| object_of(*event) != object_of(begin));
    let publishes = [Kind::LockRelease, Kind::VarWrite, Kind::ChanSent, Kind::OnceEnd].map(Some);
    let census = moment.process(wait.task).census.as_ref();
    !before.take(CONTEXT).any(|event| publishes.contains(&event.kind()))
        && census.is_none_or(|census| census.at_ns > begin.ts() && census.untracked == 0)
        && moment.last_stranger.is_none_or(|first| first < wait.begin)
}

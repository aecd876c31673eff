//! Finds overdue waits: those that have lasted far longer than usual, although some task owes their end.
//!
//! A live server always has a task that can run, so the graph proves few of its hangs. An overdue wait needs no proof,
//! and gives none: it may only be slow.
//!
//! 1. [`late`] finds the waits that have lasted too long, and those among them that are owed.
//! 2. [`follow`] finds the task that each of them depends on.
//! 3. This module joins those steps into chains, and groups the chains by the line at which they end.

mod follow;
mod late;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use peerscope_trace::model::{Event, EventId, TaskId};
use rustc_hash::{FxHashMap, FxHashSet};

use self::follow::Next;
use self::late::{Late, Occasion};
use super::{Moment, WaitGraph};
use crate::course;
use crate::facts::{Wait, WaitOn};

/// The most waits that are followed from one task, which keeps the search linear.
const MAX_LINKS: usize = 64;

/// A failure at which waits are judged.
#[derive(Clone, Copy)]
pub(crate) struct Failing<'t> {
    /// The failed assertion or the panic.
    pub(crate) event: Event<'t>,
    /// The wait that its task gave up just before.
    pub(crate) expired: Option<Wait>,
}

/// A request that a task has sent on a channel, just before it began to wait for the reply.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    pub(crate) sent: EventId,
    /// The receive that took it.
    pub(crate) taken: Option<EventId>,
    /// Whether the trace shows that it is still queued. That needs a value with a number or an id.
    pub(crate) is_unread: bool,
}

/// One overdue wait of a chain.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Link {
    pub(crate) wait: Wait,
    pub(crate) lasted_ns: u64,
    pub(crate) request: Option<Request>,
    /// Whether it waits on a semaphore that has no permits of its own, as tokio's `Notify` is recorded.
    pub(crate) is_for_signal: bool,
    /// The last operation that could have ended the wait.
    pub(crate) waker: Option<EventId>,
    /// The event by which the next task has taken the lock, the permit or the call.
    pub(crate) blocked_since: Option<EventId>,
}

/// The task at the end of a chain, if it is in no overdue wait itself.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LastSeen {
    pub(crate) task: TaskId,
    /// Its last event.
    pub(crate) event: EventId,
    pub(crate) ago_ns: u64,
    /// Whether it is in no recorded wait, and has long recorded nothing.
    pub(crate) is_silent: bool,
}

/// A chain of overdue waits. It stands for all chains that end at the same line.
#[derive(Clone, Debug)]
pub struct Overdue {
    /// Each depends on the next. The last is the end of the chain, unless there is a `last_seen`.
    pub(crate) links: Vec<Link>,
    pub(crate) last_seen: Option<LastSeen>,
    /// The index of the link on which the last one depends, if the chain ends in a cycle.
    pub(crate) leads_back_to: Option<usize>,
    /// How many more tasks wait in the chains that it stands for.
    pub(crate) others: usize,
    /// The wait that was given up, if that is one of the links.
    pub(crate) expired: Option<EventId>,
    /// The event after which the waits were measured.
    pub(crate) at: EventId,
}

impl Overdue {
    pub(crate) fn last(&self) -> &Link {
        &self.links[self.links.len() - 1]
    }

    /// The event at the end of the chain: the last wait, or the last step of the task that this waits for.
    pub fn end(&self) -> EventId {
        match self.last_seen {
            None => self.last().wait.begin,
            Some(seen) if seen.is_silent => seen.event,
            // Where it happens to be says less than where it took the lock that it keeps.
            Some(seen) => self.last().blocked_since.unwrap_or(seen.event),
        }
    }

    /// How long the last wait has lasted, in ns.
    pub fn lasted_ns(&self) -> u64 {
        self.last().lasted_ns
    }

    /// Whether it may go on beyond its last wait, which was as far as it was followed.
    pub(crate) fn is_cut(&self) -> bool {
        self.links.len() == MAX_LINKS
    }

    /// The waits of the chain.
    pub fn waits(&self) -> impl Iterator<Item = &Wait> {
        self.links.iter().map(|link| &link.wait)
    }
}

/// Returns the chains of overdue waits, the most telling first. `waits` are sorted by task.
pub(super) fn find(moment: &Moment<'_, '_>, graph: &WaitGraph, waits: &[Wait]) -> Vec<Overdue> {
    let mut late = late::find(moment, graph, waits);
    if !late.values().any(Late::starts_chain) {
        return Vec::new();
    }
    let next = follow::all(moment, graph, &mut late);
    let starts = late.values().filter(|it| it.starts_chain());
    let mut chains = Vec::from_iter(starts.filter_map(|start| chain(moment, &late, &next, start)));
    if expects_long_waits(moment, &chains) {
        chains.retain(|chain| is_obstructed(&late, chain));
    }
    let mut groups = group(moment, &late, chains);
    // The test's own wait says only that it is stuck, if another chain can say where.
    let is_redundant = |chain: &Overdue| is_only_of_test(&late, chain) && chain.expired.is_none();
    if !groups.iter().all(is_redundant) {
        groups.retain(|chain| !is_redundant(chain));
    }
    groups
}

/// Follows `start` to the end of its chain. Returns `None` if that is a task which is still at work.
fn chain(
    moment: &Moment<'_, '_>,
    late: &BTreeMap<TaskId, Late>,
    next: &FxHashMap<TaskId, Next>,
    start: &Late,
) -> Option<Overdue> {
    let expired = moment.expired().filter(|wait| *wait == start.link.wait).map(|wait| wait.begin);
    let mut chain =
        Overdue { links: vec![start.link], last_seen: None, leads_back_to: None, others: 0, expired, at: moment.now };
    while chain.links.len() < MAX_LINKS {
        let last = chain.last().wait;
        match next[&last.task] {
            Next::Late(task) => match chain.links.iter().position(|link| link.wait.task == task) {
                Some(first) => return Some(close_cycle(moment, chain, first)),
                None => chain.links.push(late[&task].link),
            },
            Next::Unknown => break,
            Next::Idle if expired.is_some() => break,
            Next::Idle => return None,
            Next::NotLate(seen) => {
                let holds = matches!(last.on, WaitOn::Lock(_) | WaitOn::Semaphore(_));
                // After a failure, a report need not fear a false alarm as much as saying nothing.
                let has_failed = matches!(start.occasion, Occasion::Failure | Occasion::Limit);
                let is_notable = if has_failed { holds || seen.is_silent } else { holds && seen.is_silent };
                chain.last_seen = Some(seen);
                return (is_notable || expired.is_some()).then_some(chain);
            }
        }
    }
    Some(chain)
}

/// Ends `chain`, whose links from `first` on form a cycle, at the wait that most likely is the mistake: one under a
/// lock, for something other than a lock.
fn close_cycle(moment: &Moment<'_, '_>, mut chain: Overdue, first: usize) -> Overdue {
    let holds = moment.facts.holds();
    let rank = |link: &Link| {
        let holds_nothing = holds.held_by_task_at(link.wait.task, moment.now).next().is_none();
        (matches!(link.wait.on, WaitOn::Lock(_) | WaitOn::Join(_)), holds_nothing, link.wait.begin)
    };
    let cycle = &mut chain.links[first..];
    let end = (0..cycle.len()).min_by_key(|place| rank(&cycle[*place])).unwrap_or(0);
    cycle.rotate_left(end + 1);
    Overdue { leads_back_to: Some(first), ..chain }
}

/// Whether the tests cut peers off on purpose, so that a request rightly gets no reply for seconds.
fn expects_long_waits(moment: &Moment<'_, '_>, chains: &[Overdue]) -> bool {
    let trace = moment.facts.trace();
    let Some(first) = chains.first() else { return false };
    trace.sources().iter().any(|source| source.is_lab()) && !trace.peers().is_empty()
        || course::is_in_scenario(trace.event(first.end()))
}

/// Whether a partition cannot explain `chain`: it waits for a lock, or for a send that another task depends on.
fn is_obstructed(late: &BTreeMap<TaskId, Late>, chain: &Overdue) -> bool {
    chain.waits().enumerate().any(|(place, wait)| match wait.on {
        WaitOn::Lock(_) => true,
        WaitOn::Channel { sends: true, .. } => place > 0 || late[&wait.task].is_handler,
        _ => false,
    })
}

/// Whether `chain` ends at a test that waits, for no known task.
fn is_only_of_test(late: &BTreeMap<TaskId, Late>, chain: &Overdue) -> bool {
    let last = &late[&chain.last().wait.task];
    last.is_test && !last.is_owed() && chain.last_seen.is_none() && chain.leads_back_to.is_none()
}

/// Keeps the most telling chain for each line at which chains end, and sorts those.
fn group(moment: &Moment<'_, '_>, late: &BTreeMap<TaskId, Late>, mut chains: Vec<Overdue>) -> Vec<Overdue> {
    let trace = moment.facts.trace();
    let rank = |chain: &Overdue| {
        let holds_up_test = late[&chain.links[0].wait.task].is_test;
        (
            is_only_of_test(late, chain),
            chain.is_cut(),
            chain.expired.is_none(),
            !holds_up_test,
            Reverse(chain.links.len()),
        )
    };
    chains.sort_by_key(|chain| (rank(chain), chain.end()));
    let mut places = FxHashMap::default();
    let mut groups: Vec<(Overdue, FxHashSet<TaskId>)> = Vec::new();
    for chain in chains {
        // Without a line, only the same wait is the same place.
        let line = trace.event(chain.end()).src().ok_or(chain.end());
        let place = *places.entry(line).or_insert(groups.len());
        let tasks = Vec::from_iter(chain.waits().map(|wait| wait.task));
        if place == groups.len() {
            groups.push((chain, FxHashSet::default()));
        }
        groups[place].1.extend(tasks);
    }
    let counted =
        |(chain, tasks): (Overdue, FxHashSet<_>)| Overdue { others: tasks.len() - chain.links.len(), ..chain };
    let mut groups = Vec::from_iter(groups.into_iter().map(counted));
    groups.sort_by_key(|chain| (rank(chain), Reverse(chain.others)));
    groups
}

//! Finds the finished waits that were slow.
//!
//! They show how long a wait at one line can normally take, and which wait a task gave up just before it failed.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, TaskId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::facts::sync::wait_graph::flag;
use crate::facts::sync::wait_graph::objects::object_of;
use crate::facts::{Facts, Wait, WaitOn};

/// No wait is overdue before it has lasted this long.
pub(crate) const OVERDUE_NS: u64 = 1_000_000_000;
/// Nor before it has lasted this many times as long as any wait at its line that ended well.
const FACTOR: u64 = 5;

/// The finished waits that can raise the limit of their line.
#[derive(Debug)]
pub(crate) struct SlowWaits<'t> {
    /// By line: the end of each wait that was longer than all before it, and its length in ns.
    records: FxHashMap<Option<&'t str>, Vec<(EventId, u64)>>,
    /// By task, in the order of their ends.
    of_task: FxHashMap<TaskId, Vec<Wait>>,
    /// The channels that untracked code feeds, such as that of a Go context.
    external: FxHashSet<WaitOn>,
}

impl<'t> SlowWaits<'t> {
    pub(crate) fn new(facts: &Facts<'t>) -> Self {
        let trace = facts.trace();
        let mut waits =
            Vec::from_iter(facts.waits().finished_after(OVERDUE_NS / FACTOR).filter(|it| !it.is_for_time()));
        waits.sort_by_key(|wait| wait.end);
        let external = trace.events_with_field(&[Kind::ChanNew], "external").filter(|new| flag(*new, "external"));
        let external = if waits.is_empty() { FxHashSet::default() } else { external.filter_map(object_of).collect() };
        let mut slow = SlowWaits { records: FxHashMap::default(), of_task: FxHashMap::default(), external };
        for wait in waits {
            slow.of_task.entry(wait.task).or_default().push(wait);
            let Some(end) = wait.end else { continue };
            if slow.has_expired(trace, &wait) {
                continue;
            }
            let records = slow.records.entry(trace.event(wait.begin).src()).or_default();
            let length = trace.ts(end).saturating_sub(trace.ts(wait.begin));
            if records.last().is_none_or(|(_, longest)| length > *longest) {
                records.push((end, length));
            }
        }
        slow
    }

    /// Whether a wait that began at `begin`, and has lasted for `lasted_ns` at the event `now`, is far longer than the
    /// earlier ones at its line.
    pub(crate) fn is_unusual(&self, begin: Event<'t>, lasted_ns: u64, now: EventId) -> bool {
        let records = self.records.get(&begin.src()).map_or(&[][..], Vec::as_slice);
        let earlier = &records[..records.partition_point(|(end, _)| *end <= now)];
        earlier.last().is_none_or(|(_, longest)| lasted_ns >= longest.saturating_mul(FACTOR))
    }

    /// The overdue wait that the task of `failure` gave up just before it.
    pub(crate) fn given_up_before(&self, facts: &Facts<'t>, failure: Event<'t>) -> Option<Wait> {
        /// A deadline of one second is set shortly before its wait begins.
        const SHORTEST_NS: u64 = OVERDUE_NS - OVERDUE_NS / 100;
        /// How many events of the task are searched for a later wait. Reporting an error takes only a few.
        const MAX_SEARCHED: usize = 256;
        let (trace, task) = (facts.trace(), failure.task()?);
        let slow = self.of_task.get(&task)?;
        let slow = &slow[..slow.partition_point(|wait| wait.end <= Some(failure.id()))];
        let is_recent =
            |wait: &&Wait| wait.end.is_some_and(|end| failure.ts().saturating_sub(trace.ts(end)) < OVERDUE_NS);
        let recent = || slow.iter().rev().take_while(is_recent);
        let expired = recent().filter(|wait| self.has_expired(trace, wait));
        // Of the cases of a select, the first that the program itself must end says the most.
        let wait =
            *expired.min_by_key(|wait| (self.external.contains(&wait.on), std::cmp::Reverse(wait.end), wait.begin))?;
        let end = wait.end?;

        let since = trace.task_events(task).before(failure.id()).iter().rev().take(MAX_SEARCHED);
        let later = since.take_while(|event| *event > wait.begin).filter_map(|event| facts.waits().began_at(event));
        let has_ended_well = |other: Wait| {
            let is_way_out = other.is_for_time() || self.external.contains(&other.on);
            let ends_since = other.end.is_some_and(|it| wait.begin < it && it < failure.id());
            ends_since && !is_way_out && !self.has_expired(trace, &other)
        };
        let went_on = later.chain(recent().copied()).any(has_ended_well);
        let lasted_ns = trace.ts(end).saturating_sub(trace.ts(wait.begin));
        let is_overdue = lasted_ns >= SHORTEST_NS && self.is_unusual(trace.event(wait.begin), lasted_ns, end);
        (is_overdue && !went_on).then_some(wait)
    }

    /// Whether `wait` has ended without what it waited for.
    fn has_expired(&self, trace: &Trace, wait: &Wait) -> bool {
        let Some(end) = wait.end.map(|end| trace.event(end)) else { return false };
        if let WaitOn::Join(child) = wait.on {
            return trace.lifetime(child).end.is_none_or(|it| it > end.id());
        }
        let is_other_external = |on: WaitOn| on != wait.on && self.external.contains(&on);
        match end.kind() {
            Some(Kind::TimerFire) => true,
            Some(Kind::ChanReceived) if object_of(end).is_some_and(is_other_external) => true,
            _ => matches!(end.field("outcome"), Some("timeout" | "cancelled")),
        }
    }
}

//! Indexes the witnesses of all findings (the events that they cite) by timeline row and by time, so that a frame
//! examines only those that it draws.

use std::collections::BTreeMap;
use std::ops::Range;

use peerscope_detect::finding::Severity;
use peerscope_trace::model::EventId;

use super::Group;
use crate::time::axis::Times;

/// A witness of a finding, with its lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mark {
    /// The event.
    pub event: EventId,
    /// The index of its lane in [`super::Scene::lanes`].
    pub lane: u32,
    /// The worst severity of the findings that cite it.
    pub severity: Severity,
}

/// The marks of one row and one severity, as sorted pairs of time (ns) and event.
type Line = Vec<(i64, EventId)>;

/// All marks.
#[derive(Debug, Default)]
pub struct Marks {
    all: Vec<Mark>,
    lanes: BTreeMap<(usize, Severity), Line>,
    groups: BTreeMap<(usize, Severity), Line>,
}

impl Marks {
    /// Indexes `all` by lane and by group. Each event must appear at most once.
    pub fn new(mut all: Vec<Mark>, groups: &[Group], times: Times<'_>) -> Marks {
        all.sort_unstable_by_key(|mark| mark.event);
        let mut marks = Marks::default();
        for mark in &all {
            let (lane, entry) = (mark.lane as usize, (times.at(mark.event), mark.event));
            marks.lanes.entry((lane, mark.severity)).or_default().push(entry);
            let group = groups.partition_point(|group| group.lanes.end <= lane);
            marks.groups.entry((group, mark.severity)).or_default().push(entry);
        }
        // Trace order is close to time order, but clocks can disagree.
        marks.lanes.values_mut().chain(marks.groups.values_mut()).for_each(|line| line.sort_unstable());
        Marks { all, ..marks }
    }

    /// Repeats the marks of the lanes in `members` on the lane `summary`.
    pub(super) fn summarize(&mut self, summary: usize, members: Range<usize>) {
        // `Error` is the least severity in the order of the keys.
        let keys = (members.start, Severity::Error)..(members.end, Severity::Error);
        let mut lines: BTreeMap<(usize, Severity), Line> = BTreeMap::new();
        for ((_, severity), line) in self.lanes.range(keys) {
            lines.entry((summary, *severity)).or_default().extend(line);
        }
        lines.values_mut().for_each(|line| line.sort_unstable());
        self.lanes.extend(lines);
    }

    /// All marks, in trace order.
    pub fn all(&self) -> &[Mark] {
        &self.all
    }

    /// The mark of `event`.
    pub fn of(&self, event: EventId) -> Option<Mark> {
        let place = self.all.binary_search_by_key(&event, |mark| mark.event).ok()?;
        Some(self.all[place])
    }

    /// The marks of one severity on `lane`, as pairs of time (ns) and event, in time order.
    pub fn on_lane(&self, lane: usize, severity: Severity) -> &[(i64, EventId)] {
        self.lanes.get(&(lane, severity)).map_or(&[], Vec::as_slice)
    }

    /// Like [`Marks::on_lane`], for all lanes of `group`.
    pub fn in_group(&self, group: usize, severity: Severity) -> &[(i64, EventId)] {
        self.groups.get(&(group, severity)).map_or(&[], Vec::as_slice)
    }
}

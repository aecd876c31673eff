//! Determines the cursor, the event at which panels such as the wait-for graph show the program's state. Also executes
//! the commands of the cluster state panel, which shows each Raft peer's state at the cursor.

use peerscope_detect::facts::cluster::ClusterState;
use peerscope_report::report::FindingNote;
use peerscope_trace::model::EventId;

use super::picking::phases_of;
use super::{Loaded, State};

/// How many events of parallel tests are skipped to find one of the picked test.
const LOOK_BACK: usize = 10_000;

impl State {
    /// The last event at the marked time, else the selected event, else the finding's last witness, else the trace's
    /// last event.
    pub fn cursor(&self, loaded: &Loaded) -> Option<EventId> {
        let trace = loaded.run.trace();
        let last = EventId(trace.len().checked_sub(1).filter(|_| !loaded.is_outline())? as u32);
        let times = loaded.scene.times(trace);
        let marked = self.moment.map(|at| EventId(times.first_since(at.saturating_add(1)).0.saturating_sub(1)));
        let witness = || self.finding_note(loaded)?.state_event();
        Some(marked.or(self.event).or_else(witness).map_or(last, |event| event.min(last)))
    }

    /// Whether the cluster state panel is open.
    pub fn shows_cluster(&self, loaded: &Loaded) -> bool {
        self.cluster.unwrap_or_else(|| self.finding_note(loaded).is_some_and(FindingNote::is_about_logs))
    }

    /// The cluster at the cursor, with logs of `width` characters. The finding's entries are in focus from its first
    /// witness to its last.
    pub fn cluster_state(&self, loaded: &Loaded, width: usize) -> Option<ClusterState> {
        let cursor = self.cluster_cursor(loaded)?;
        let spans_cursor = |finding: &&FindingNote| {
            finding.witnesses.iter().any(|witness| witness.event <= cursor.0) && Some(cursor) <= finding.state_event()
        };
        let focus = self.finding_note(loaded).filter(spans_cursor).map(FindingNote::log_indexes).unwrap_or_default();
        loaded.run.facts(|facts| ClusterState::at(facts, cursor, &focus, width))
    }

    /// Selects the next or previous event that changes the cluster, and opens the panel.
    pub(super) fn step_to_change(&mut self, loaded: &Loaded, forward: bool) {
        let Some(cursor) = self.cluster_cursor(loaded) else { return };
        let first_visible = loaded.scene.times(loaded.run.trace()).first_since(self.view.begin);
        let target = loaded.run.facts(|facts| {
            let changes = ClusterState::changes(facts, cursor);
            let position = match forward {
                true if !self.has_cursor() => changes.partition_point(|change| *change < first_visible),
                true => changes.partition_point(|change| *change <= cursor),
                false => changes.partition_point(|change| *change < cursor).checked_sub(1)?,
            };
            changes.get(position).copied()
        });
        if !self.shows_cluster(loaded) {
            self.cluster = Some(true);
        }
        if let Some(event) = target {
            self.moment = None;
            self.select(loaded, event, None);
        }
    }

    /// The cursor; if nothing is selected, the last event in view of the picked test.
    fn cluster_cursor(&self, loaded: &Loaded) -> Option<EventId> {
        let cursor = self.cursor(loaded)?;
        let after = loaded.scene.times(loaded.run.trace()).first_since(self.view.end.saturating_add(1));
        if self.has_cursor() {
            return Some(cursor);
        }
        let last = cursor.min(EventId(after.0.saturating_sub(1)));
        let Some(test) = self.arranged.test else { return Some(last) };
        let is_picked = |event: &EventId| loaded.run.trace().event(*event).test() == Some(test);
        let from = phases_of(loaded, test)
            .and_then(|phases| phases.block(phases.len() - 1).end)
            .map_or(last, |end| end.min(last));
        (0..=from.0).rev().take(LOOK_BACK).map(EventId).find(is_picked)
    }

    fn has_cursor(&self) -> bool {
        self.moment.is_some() || self.event.is_some() || self.finding.is_some()
    }

    pub(crate) fn finding_note<'l>(&self, loaded: &'l Loaded) -> Option<&'l FindingNote> {
        loaded.report.as_ref()?.findings.get(self.finding?)
    }
}

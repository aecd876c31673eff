//! Chooses the initial view of a newly opened trace, such as its first failed test. Also lets the user narrow the
//! timeline to one of the trace's tests.

use std::collections::BTreeMap;

use peerscope_detect::finding::Severity;
use peerscope_report::report::verdicts::{TestResult, Verdict};
use peerscope_trace::model::{Dense, EventId, TestId, Trace};
use peerscope_trace::vocabulary::Kind;

use super::cursor::before_teardown;
use super::navigation::{Step, whole};
use super::{Effect, Loaded, State};
use crate::control::tab::Tab;
use crate::data::comparison::Position;
use crate::data::lane::{Place, Subject, Track};
use crate::time::timescale::Span;

/// Healthy tests open together if they have no more peers than this.
const PEERS_IN_VIEW: usize = 7;
/// How many events are in view before and after the point where a run parts from the passing one.
const AROUND_PARTING: (u32, u32) = (5, 25);

impl State {
    /// Opens the first test that failed, or else the first error or warning. A healthy run stays whole, unless its
    /// tests have too many peers for one view. A flaky failure opens where it parts from its twin.
    pub(super) fn open_first_view(&mut self, loaded: &Loaded) {
        let before = self.place();
        self.moment = None;
        let tests = if loaded.tests().len() > 1 { loaded.tests() } else { &[] };
        if let Some(failed) = tests.iter().find(|test| matches!(test.recorded, Some((Verdict::Failed, _)))) {
            self.pick_test(loaded, Some(failed.id));
        } else if let Some(first) = loaded.told().iter().find(|told| is_serious(loaded, told.finding)) {
            self.frame_finding(loaded, first.finding);
        } else if loaded.run.trace().peers().len() > PEERS_IN_VIEW {
            let unfinished = tests.iter().find(|test| test.recorded.is_none());
            self.pick_test(loaded, unfinished.or(tests.first()).map(|test| test.id));
        }
        self.open_parting(loaded);
        self.rest_cursor(loaded);
        self.remember(before, Step::Large);
    }

    /// Shows the difference between the compared runs that is `by` places after the current one.
    pub(super) fn step_difference(&mut self, by: isize, loaded: &Loaded) -> Option<Effect> {
        let count = loaded.run.compared.as_ref().map_or(0, |compared| compared.partings.len());
        let current = self.comparison.difference.min(count.saturating_sub(1));
        match current.checked_add_signed(by) {
            Some(difference) if difference < count => {
                self.comparison = Position { difference, page: 0, ..self.comparison };
                self.event = None;
                self.open_parting(loaded);
            }
            _ if count > 0 => return Some(Effect::Say("there is no further difference")),
            // Showing the comparison reports that there is none.
            _ => {}
        }
        self.open_tab(Tab::Comparison, loaded)
    }

    fn open_parting(&mut self, loaded: &Loaded) {
        let point = loaded.run.compared.as_ref().map(|compared| compared.parting(self.comparison).at[0]);
        let Some(parting) = point.filter(|point| point.differs).map(|point| point.event) else { return };
        let first = EventId(parting.0.saturating_sub(AROUND_PARTING.0));
        let last = EventId(parting.0.saturating_add(AROUND_PARTING.1).min(loaded.run.trace().len() as u32 - 1));
        // The process may end long after the test.
        let last = loaded.failed().iter().find(|end| **end >= parting).map_or(last, |end| last.min(*end));
        let times = loaded.scene.times(loaded.run.trace());
        let (begin, end) = (times.at(first), times.at(last));
        // The deciding choice may be in another test.
        self.arranged.test.take_if(|test| loaded.run.trace().event(parting).test() != Some(*test));
        self.set_view(loaded, Span::new(begin.min(end), begin.max(end)).framed());
        self.update_rows(loaded);
        self.select(loaded, parting, None);
    }

    /// Shows `test` at its first error or warning, or whole if it has none. `None` shows all tests.
    pub(super) fn pick_test(&mut self, loaded: &Loaded, test: Option<TestId>) {
        let test = loaded.tests().iter().find(|result| Some(result.id) == test);
        (self.event, self.lane, self.finding, self.folding.visited) = (None, None, None, None);
        (self.arranged.test, self.scroll) = (test.map(|test| test.id), 0.0);
        self.fit(loaded);
        if let Some(finding) = test.and_then(|test| first_finding(loaded, test)) {
            self.frame_finding(loaded, finding);
        }
        self.rest_cursor(loaded);
    }

    /// Puts the cursor where the log and the state are both worth reading, unless a selection has placed it.
    pub(crate) fn rest_cursor(&mut self, loaded: &Loaded) {
        self.moment = None;
        // The matches of a filter are read from the first.
        if self.finding.is_some() || self.event.is_some() || !self.filter.is_empty() {
            return;
        }
        let trace = loaded.run.trace();
        let is_shown = |event: &EventId| self.arranged.test.is_none_or(|test| trace.event(*event).test() == Some(test));
        let last = |kind: Kind| trace.events_of(&[kind]).map(|event| event.id()).filter(is_shown).last();
        let mut all = (0..trace.len()).map(EventId::from_index);
        let event = if trace.tasks().is_empty() {
            // A plain log is read from its start.
            all.find(is_shown)
        } else {
            let progress = last(Kind::Commit).or_else(|| last(Kind::Role));
            progress.or_else(|| all.rfind(is_shown)).map(|event| while_peers_run(trace, event))
        };
        self.exact_cursor = event.map(|event| (loaded.scene.times(trace).at(event), event));
        self.moment = self.exact_cursor.map(|(place, _)| place);
    }

    /// Picks the test that runs at `place`, unless the picked one does. Between two tests, nothing changes.
    pub(super) fn pick_test_at(&mut self, loaded: &Loaded, place: i64) {
        let tests = loaded.run.trace().tests();
        let runs = |test: &TestId| span_of(loaded, *test).is_some_and(|span| (span.begin..=span.end).contains(&place));
        if tests.ids().nth(1).is_some() && !self.arranged.test.as_ref().is_some_and(runs) {
            self.arranged.test = tests.ids().find(runs).or(self.arranged.test);
        }
    }

    /// As [`State::pick_test_at`], but all tests stay if they are shown.
    pub(super) fn keep_to_test_at(&mut self, loaded: &Loaded, place: i64) {
        if self.arranged.test.is_some() {
            self.pick_test_at(loaded, place);
        }
    }

    /// Shows the whole of the picked test, or of the run.
    pub(super) fn fit(&mut self, loaded: &Loaded) {
        let span = self.arranged.test.and_then(|test| span_of(loaded, test));
        self.set_view(loaded, span.map_or_else(|| whole(&loaded.scene), Span::fit));
    }
}

/// `event`, or the last one before its test's teardown if that is earlier. A stopped peer may still record events.
fn while_peers_run(trace: &Trace, event: EventId) -> EventId {
    let test = trace.event(event).test();
    let end = trace.events_of(&[Kind::TestEnd]).filter(|end| end.test() == test).last();
    end.filter(|end| end.id() >= event).map_or(event, |end| event.min(before_teardown(trace, end.id())))
}

/// The test that `finding` belongs to.
pub(super) fn test_of_finding(loaded: &Loaded, finding: usize) -> Option<TestId> {
    loaded.tests().iter().find(|test| test.findings.contains(&finding)).map(|test| test.id)
}

fn is_serious(loaded: &Loaded, finding: usize) -> bool {
    loaded.report.as_ref().is_some_and(|report| report.findings[finding].severity != Severity::Info)
}

/// The test's occurrence of the bug that is listed first.
fn first_finding(loaded: &Loaded, test: &TestResult) -> Option<usize> {
    let ranks: BTreeMap<usize, usize> = loaded.told().iter().map(|told| told.finding).zip(0..).collect();
    test.findings.iter().copied().filter(|finding| is_serious(loaded, *finding)).min_by_key(|finding| {
        let listed = loaded.chains().listed(*finding);
        (ranks.get(&listed).copied().unwrap_or(usize::MAX), listed != *finding)
    })
}

/// The phases of `test`, from its start to its end.
pub(super) fn phases_of(loaded: &Loaded, test: TestId) -> Option<&Track> {
    let lane = loaded.scene.lanes.iter().find(|lane| lane.subject == Subject::Test(Some(test)))?;
    lane.tracks.iter().find(|track| track.place == Place::Main)
}

fn span_of(loaded: &Loaded, test: TestId) -> Option<Span> {
    let phases = phases_of(loaded, test)?;
    let times = loaded.scene.times(loaded.run.trace());
    Some(Span::new(phases.times(times, 0).0, phases.times(times, phases.len() - 1).1))
}

//! Defines [`Loaded`], which holds everything about the currently open trace: its events, its timeline data and, once
//! the detectors have finished, their report.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use peerscope_report::report::verdicts::{self, TestResult};
use peerscope_report::report::{FindingNote, Report};
use peerscope_report::words::story::{Excerpt, Question, Stories, Story};
use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::vocabulary::Kind;

use super::{Chains, Told, told};
use crate::analysis::filter::Filtered;
use crate::analysis::past::Past;
use crate::control::tab::Tab;
use crate::data::comparison::{Page, Position};
use crate::data::lane::{Look, Subject};
use crate::data::run::Run;
use crate::data::scene::{Matches, Scene};
use crate::input::ask::Answers;
use crate::input::source::Sources;
use crate::time::axis::Axis;

/// The open run, with its scene and its report.
pub struct Loaded {
    /// The files, as they were given.
    pub paths: Vec<PathBuf>,
    /// The trace and its facts.
    pub run: Arc<Run>,
    /// The timeline of the run.
    pub scene: Scene,
    /// The detectors' report; `None` until the check has finished.
    pub report: Option<Report>,
    pub(super) told: Vec<Told>,
    pub(super) chains: Chains,
    pub(super) failed: Vec<EventId>,
    tests: Vec<TestResult>,
    pub(super) gave_up: bool,
    pub(super) is_simulated: bool,
    /// The causal past of the selected event. It may briefly still be that of the previous selection.
    pub past: Option<Past>,
    /// The full run's event count, if this is only an outline.
    pub(super) outline_of: Option<usize>,
    /// The source files, under the working directory.
    pub(crate) sources: Sources,
    /// The counts and the executions of their lines.
    pub(crate) answers: Answers,
    /// By finding, computed on first use.
    stories: Mutex<BTreeMap<Option<usize>, Option<Arc<Story>>>>,
    /// The last diagram that the user asked for, and the version of the scene whose filter it has.
    excerpt: Mutex<Option<(Question, u64, Excerpt)>>,
    /// The last page of the comparison with the passing run.
    comparison: Mutex<Option<(Position, Arc<Page>)>>,
    /// The result of the filter. It may briefly still be that of the previous filter.
    pub(crate) filtered: Option<Filtered>,
}

// These are released. The callback that wakes the window would take them away, although it has no state to damage.
impl UnwindSafe for Loaded {}
impl RefUnwindSafe for Loaded {}

impl Loaded {
    /// Creates a run that has no report yet.
    pub fn new(paths: Vec<PathBuf>, run: Arc<Run>, scene: Scene) -> Loaded {
        let failed = failed(run.trace(), &scene);
        let (told, chains) = (Vec::new(), Chains::default());
        let is_simulated = run.trace().is_simulated();
        let gave_up = false;
        let (report, past, outline_of) = (None, None, None);
        let sources = Sources::new(PathBuf::from("."), run.trace());
        Loaded {
            paths,
            run,
            scene,
            report,
            told,
            chains,
            failed,
            tests: Vec::new(),
            gave_up,
            is_simulated,
            past,
            outline_of,
            sources,
            answers: Answers::default(),
            stories: Mutex::default(),
            excerpt: Mutex::default(),
            comparison: Mutex::default(),
            filtered: None,
        }
    }

    /// Returns the story of the finding with this index, or without one that of a short run which has no findings.
    pub(crate) fn story(&self, finding: Option<usize>) -> Option<Arc<Story>> {
        let report = self.report.as_ref()?;
        let cause = self.run.explained.as_ref().map(|flaky| &flaky.cause);
        let compute = || {
            self.run.facts(|facts| match finding {
                Some(index) => Stories::new(facts).of_finding(report, index, cause),
                None if report.findings.is_empty() => Story::of_short_run(facts),
                None => None,
            })
        };
        let mut stories = self.stories.lock().unwrap_or_else(PoisonError::into_inner);
        stories.entry(finding).or_insert_with(|| compute().map(Arc::new)).clone()
    }

    /// Answers `question` with the events that match the filter.
    pub(crate) fn excerpt(&self, question: &Question) -> Excerpt {
        let mut last = self.excerpt.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|(asked, version, _)| asked != question || *version != self.scene.version());
        let compute =
            || self.run.facts(|facts| Stories::new(facts).excerpt(question, &|event| self.scene.keeps(event)));
        last.get_or_insert_with(|| (question.clone(), self.scene.version(), compute())).2.clone()
    }

    /// Whether this run has anything for the tab.
    pub(crate) fn offers(&self, tab: Tab) -> bool {
        tab != Tab::Comparison || self.run.compared.is_some()
    }

    /// Returns a page of the comparison, if the run has one.
    pub(crate) fn comparison(&self, position: Position) -> Option<Arc<Page>> {
        let compared = self.run.compared.as_ref()?;
        let mut last = self.comparison.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|(shown, _)| *shown != position);
        let (_, page) = last.get_or_insert_with(|| {
            let page = self.run.facts(|failing| {
                compared.passing.facts(|passing| Page::new(failing, passing, compared.parting(position), position))
            });
            (position, Arc::new(page))
        });
        Some(Arc::clone(page))
    }

    /// The events that match the filter, if there is one.
    pub(crate) fn matches(&self) -> Option<&Arc<Matches>> {
        self.filtered.as_ref()?.matches.as_ref()
    }

    /// The name of the run's test, if it has exactly one, apart from subtests.
    pub(crate) fn only_test(&self) -> Option<String> {
        let tests = self.run.trace().tests();
        let name = tests.name(tests.ids().next()?);
        let is_part = |other: &str| other.strip_prefix(&*name).is_some_and(|rest| rest.starts_with('/'));
        tests.ids().skip(1).all(|other| is_part(&tests.name(other))).then(|| crate::data::words::names::name(&name))
    }

    /// Whether the run has only lines, and neither tasks nor a cluster whose state could be shown.
    pub(crate) fn is_plain_log(&self) -> bool {
        !self.is_outline() && self.run.trace().tasks().is_empty() && !self.has_raft()
    }

    /// Whether the run has a Raft cluster.
    pub(crate) fn has_raft(&self) -> bool {
        self.run.trace().count_of(&[Kind::Role, Kind::LogAppend, Kind::Commit]) > 0
    }

    /// Whether the run can be shown on `axis`.
    pub fn has(&self, axis: Axis) -> bool {
        match axis {
            Axis::Real => true,
            Axis::Simulated => self.is_simulated,
            Axis::Compressed => !self.is_outline() && self.run.is_idle(),
            Axis::Causal => !self.is_outline() && !self.run.trace().is_empty(),
        }
    }

    /// Whether it ran under `--simulate`, so that its only clock is the simulator's.
    pub(crate) fn has_simulated_clock(&self) -> bool {
        self.run.trace().sources().iter().any(|source| source.header.meta("simulated").is_some())
    }

    /// Creates the outline of a run that has `events` events and is still loading.
    pub fn outline(paths: Vec<PathBuf>, run: Arc<Run>, scene: Scene, events: usize) -> Loaded {
        Loaded { outline_of: Some(events), ..Loaded::new(paths, run, scene) }
    }

    /// Whether this is only an outline, and the full run is still loading.
    pub fn is_outline(&self) -> bool {
        self.outline_of.is_some()
    }

    /// The number of events in the full run, even if this is only its outline.
    pub fn events(&self) -> usize {
        self.outline_of.unwrap_or_else(|| self.run.trace().len())
    }

    /// Replaces the scene with one of the same run on another axis, and returns the old scene.
    pub fn redraw(&mut self, mut scene: Scene) -> Scene {
        if let Some(report) = &self.report {
            scene.mark(self.run.trace(), report);
        }
        std::mem::replace(&mut self.scene, scene)
    }

    /// Stores the report, marks its witnesses in the scene, and orders its findings for display.
    pub fn judge(&mut self, report: Report) {
        self.scene.mark(self.run.trace(), &report);
        self.tests = verdicts::of_tests(self.run.trace(), &report);
        self.told = told(&report);
        self.chains = Chains::new(&report);
        self.stories = Mutex::default();
        self.report = Some(report);
    }

    /// The cause-and-effect links between findings. Empty until there is a report.
    pub fn chains(&self) -> &Chains {
        &self.chains
    }

    /// The deadlock between several tasks that a finding is, or has led to.
    pub(crate) fn deadlock_of(&self, finding: usize) -> Option<&FindingNote> {
        let findings = &self.report.as_ref()?.findings;
        let chain = std::iter::once(finding).chain(self.chains.descendants(finding));
        let mut notes = chain.filter_map(|finding| findings.get(finding));
        notes.find(|note| note.is_deadlock())
    }

    /// Records that the check failed, so there will be no report.
    pub fn give_up(&mut self) {
        self.gave_up = true;
    }

    /// Whether the check failed.
    pub fn is_given_up(&self) -> bool {
        self.gave_up
    }

    /// The status text to show while there is no report.
    pub fn unjudged(&self) -> &'static str {
        match (self.gave_up, self.is_outline()) {
            (true, _) => "could not be checked",
            (false, true) => "not checked yet",
            (false, false) => "checking…",
        }
    }

    /// The tests in the order in which they began; none until there is a report.
    pub fn tests(&self) -> &[TestResult] {
        &self.tests
    }

    /// The end events of the failed tests, in trace order.
    pub fn failed(&self) -> &[EventId] {
        &self.failed
    }

    /// The findings in display order; empty until the check has finished.
    pub fn told(&self) -> &[Told] {
        &self.told
    }
}

/// Collects the end events of the failed tests from their lanes.
fn failed(trace: &Trace, scene: &Scene) -> Vec<EventId> {
    let lanes = scene.lanes.iter().filter(|lane| matches!(lane.subject, Subject::Test(_)));
    let tracks = lanes.flat_map(|lane| &lane.tracks);
    let blocks = tracks.flat_map(|track| (0..track.len()).map(|index| track.block(index)));
    let ends = blocks.filter(|block| block.look == Look::Failed).map(|block| block.end.unwrap_or(block.begin));
    let ends = ends.filter(|end| trace.event(*end).kind() == Some(Kind::TestEnd));
    ends.collect::<BTreeSet<EventId>>().into_iter().collect()
}

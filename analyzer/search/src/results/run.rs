//! The results of a test command: one line per test, the findings, the coverage gaps and the exit status.

pub mod next;
pub mod repeat;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use peerscope_detect::detect::gaps::inferred;
use peerscope_report::report::digest::Digest;
use peerscope_run::Error;
use peerscope_run::captured::Tail;
use peerscope_run::launcher::Launcher;
use peerscope_run::launcher::detailed::{Detailed, When};
use peerscope_run::outcome::{Outcome, Test};
use peerscope_run::session::Session;
use peerscope_run::simulation::replay::Replay;
use peerscope_run::supervisor::End;

use self::repeat::Repeat;
use crate::campaign::Done;
use crate::detect::finding::Severity;
use crate::facts::{Facts, WAITING_KINDS};
use crate::parallel::lock;
use crate::report::instrumentation::INSTRUMENTATION;
use crate::report::twin::Flaky;
use crate::report::values::Story;
use crate::report::verdicts::Verdict;
use crate::report::{GapNote, Options, Report};
use crate::results::Exit;
use crate::suite::rules::RuleGaps;
use crate::text::duration;
use crate::words::story::Stories;

/// The repetitions of a test that have the same result.
pub(super) struct Line {
    pub(super) name: String,
    pub(super) verdict: Verdict,
    /// Whether it has passed only in real time.
    is_undecided: bool,
    pub(super) notes: Vec<String>,
    pub(super) count: usize,
    pub(super) durations_ns: Vec<u64>,
}

impl Line {
    /// Returns its label, and the word for its result.
    pub(super) fn words(&self) -> (&'static str, &'static str) {
        if self.is_undecided { ("?", "undecided") } else { self.verdict.words() }
    }
}

pub struct RunResults {
    pub(super) outcome: Outcome,
    pub(super) tail: Tail,
    pub(super) lines: Vec<Line>,
    pub(super) has_failure: bool,
    is_simulated: bool,
    /// Whether a simulation was asked for, and has left a whole part of a test unchecked.
    has_unchecked_part: bool,
    rules: RuleGaps,
    pub(super) replays: Vec<Replay>,
    pub(super) detailed: Option<Detailed>,
    pub(super) source_root: Option<PathBuf>,
}

/// The results of `peerscope test`.
pub struct Tested {
    pub run: RunResults,
    /// The run's directory, unless it was removed.
    pub kept: Option<PathBuf>,
    /// The text that a search or a schedule adds around the results of the run.
    pub before: Vec<u8>,
    pub after: Vec<u8>,
    pub is_verbose: bool,
    pub exit: Exit,
}

impl RunResults {
    pub fn new(
        mut outcome: Outcome,
        tail: Tail,
        (replays, detailed): (Vec<Replay>, Option<Detailed>),
        session: &Session,
    ) -> Result<RunResults, Error> {
        let options = session.checks();
        if let Some(error) = &outcome.unreadable {
            return Err(Error::Other(error.to_string()));
        }
        let (mut lines, mut places) = (Vec::new(), BTreeMap::new());
        for test in &outcome.tests {
            let (verdict, notes) = result_of(test, &outcome, options);
            let place = *places.entry((test.findings.0, &test.name, verdict, notes.clone())).or_insert(lines.len());
            if place == lines.len() {
                let is_undecided = verdict == Verdict::Passed && lock(&session.undecided).contains(&test.name);
                lines.push(Line {
                    name: test.name.clone(),
                    verdict,
                    is_undecided,
                    notes,
                    count: 0,
                    durations_ns: Vec::new(),
                });
            }
            lines[place].count += 1;
            lines[place].durations_ns.extend(test.duration_ns);
        }
        let has_failure = outcome.reports.iter().any(|report| report.fails(options))
            || lines.iter().any(|line| line.verdict == Verdict::Failed);
        // Findings of severity info are left to `check`, unless they may explain a failure.
        if !has_failure && outcome.end == End::Status(0) {
            let harmless = outcome.reports.iter_mut().filter(|report| report.worst() == Some(Severity::Info));
            harmless.for_each(|report| report.findings.clear());
        }
        let has_unchecked_part = session.options.simulate && outcome.unchecked_in_tests().next().is_some();
        let mut rules = RuleGaps::default();
        for (index, report) in outcome.reports.iter().enumerate() {
            rules.add(index, report, options);
        }
        let source_root = options.source_root.clone();
        let is_simulated = session.options.simulate && outcome.real_time.is_empty();
        Ok(RunResults {
            outcome,
            tail,
            lines,
            has_failure,
            is_simulated,
            has_unchecked_part,
            rules,
            replays,
            detailed,
            source_root,
        })
    }

    /// The results of a run of a search, which is first repeated with its `values` recorded.
    pub fn of_search(done: Done, launcher: &Launcher, values: When) -> Result<(RunResults, crate::Verdict), Error> {
        let detailed = Repeat::of(&done).in_detail(&done.outcome, launcher, values);
        let Done { mut outcome, verdict, folder, .. } = done;
        launcher.add_doc_tests(&folder, &mut outcome);
        if let Ok(Some(flaky)) = Flaky::find(std::slice::from_ref(&folder)) {
            outcome.reports.iter_mut().for_each(|report| flaky.explain(report));
        }
        for report in &mut outcome.reports {
            if let Some(trace) = crate::schedules::trace_of(report) {
                Stories::new(&Facts::new(&trace, &[])).annotate(report);
            }
        }
        if let Some(replay) = &verdict.replay {
            replay.save(&folder, &outcome, launcher.session())?;
        }
        crate::causes::add_proved(&mut outcome, &folder, launcher.session().checks());
        let replays = Vec::from_iter(verdict.replay.clone().filter(|_| outcome.build_failure.is_none()));
        Ok((RunResults::new(outcome, Tail::read(&folder), (replays, detailed), launcher.session())?, verdict))
    }

    /// Repeats the run with its values recorded.
    pub fn add_story(&mut self, repeat: &Repeat, launcher: &Launcher, values: When) {
        self.detailed = repeat.in_detail(&self.outcome, launcher, values);
    }

    pub fn story(&self) -> Option<&Story> {
        self.detailed.as_ref()?.story()
    }

    /// Why the run has no verdict, if so.
    fn obstacle(&self) -> Option<&'static str> {
        match self.outcome.end {
            _ if self.outcome.build_failure.is_some() => Some("the build failed; fix the errors above"),
            End::Interrupted => None,
            _ if self.has_failure => None,
            _ if self.outcome.is_untraced() => Some("no test was recorded, so nothing was checked"),
            End::Status(0) if !self.outcome.unrecorded.is_empty() => Some("the check is incomplete"),
            End::Status(0) if self.lines.iter().any(|line| line.is_undecided) => Some(
                "a test that fails only in simulation may have a rare bug; if it needs a real machine, run `peerscope search --accept` once",
            ),
            End::Status(0) if !self.outcome.left_out.is_empty() => Some("no errors found, but not all tests ran"),
            End::Status(0) if self.has_unchecked_part => {
                Some("no errors found, but a part of a test could not be checked")
            }
            End::Status(0) if self.rules.unchecked().next().is_some() => {
                Some("no errors found, but a rule could not be checked")
            }
            _ => None,
        }
    }

    fn is_irreproducible(&self) -> bool {
        self.replays.iter().any(|replay| replay.difference.is_some())
    }

    pub fn exit(&self) -> Exit {
        match self.outcome.end {
            _ if self.obstacle().is_some() => Exit::Unusable,
            _ if self.has_failure => Exit::Found,
            End::Status(0) if !self.is_irreproducible() => Exit::Clean,
            End::Interrupted => Exit::INTERRUPTED,
            _ => Exit::Found,
        }
    }

    /// Whether all tests that ran were checked and passed.
    pub fn found_nothing(&self) -> bool {
        let is_checked = self.outcome.unrecorded.is_empty() && self.outcome.end == End::Status(0);
        is_checked && !self.has_failure && !self.is_irreproducible()
    }

    /// Whether each test has passed by its own assertions.
    pub(crate) fn assertions_passed(&self) -> bool {
        self.outcome.end == End::Status(0) && self.outcome.tests.iter().all(|test| test.verdict == Verdict::Passed)
    }

    /// Whether the command has failed, whatever the detectors say. One that was cut off has not.
    pub(crate) fn has_failed_by_itself(&self) -> bool {
        crate::causes::is_failure(self.outcome.end)
    }

    pub fn need_attention(&self) -> bool {
        self.exit() != Exit::Clean
            || self.detailed.is_some()
            || !self.outcome.notes.is_empty()
            || self.outcome.reports.iter().any(|report| !report.findings.is_empty())
    }

    /// Returns the steps of the finding that `verdict` names, for a caller that has `said` its headline.
    pub fn digest<'r>(&'r self, verdict: &crate::Verdict, said: &'r str) -> Option<Digest<'r>> {
        let (report, finding) = self.finding(verdict.root_cause()?)?;
        let story = self.detailed.as_ref().and_then(|detailed| detailed.story_of(report, finding));
        // The other bugs of its run have their own entries.
        let names_others = verdict.beside.is_empty();
        Some(Digest { report, finding, story, said, names_others, room: usize::MAX })
    }

    /// Returns the report with the finding of `cause`, and the position of the occurrence that it shows. A cause that
    /// an experiment has proved takes its place.
    pub fn finding(&self, cause: &crate::causes::Cause) -> Option<(&Report, usize)> {
        self.outcome.reports.iter().find_map(|report| {
            let shown = report.groups().into_iter().map(|group| group.shown);
            let is_cause = |index: &usize| {
                let finding = &report.findings[*index];
                (Some(finding.detector), finding.src()) == cause.finding()
            };
            Some((report, report.proved_cause_of(shown.chain(0..report.findings.len()).find(is_cause)?)))
        })
    }

    pub(super) fn is_explained(&self) -> bool {
        self.outcome.reports.iter().any(|report| report.worst() == Some(Severity::Error))
    }

    /// The reports with findings. Those of a split suite are joined, so that a bug in many tests is described once.
    pub(super) fn stories(&self) -> Vec<Report> {
        let mut reports = Vec::from_iter(self.outcome.reports.iter().filter(|it| !it.findings.is_empty()).cloned());
        if self.outcome.is_split && reports.len() > 1 {
            let others = reports.split_off(1);
            others.into_iter().for_each(|report| reports[0].append(report));
            let witnesses = reports[0].findings.iter_mut().flat_map(|finding| &mut finding.witnesses);
            witnesses.for_each(|witness| witness.run = 0);
        }
        reports
    }

    /// Returns the different gaps of its reports. Those that decide the exit status come first.
    pub(super) fn gaps(&self, verbose: bool) -> Vec<&GapNote> {
        let mut seen = BTreeSet::new();
        let gaps = self.outcome.reports.iter().enumerate();
        let gaps = gaps.flat_map(|(index, report)| report.gaps.iter().map(move |gap| (index, gap)));
        // The tests of a split suite word the same gap differently, each for its own peers.
        let mut first = BTreeMap::new();
        let is_per_detector = self.outcome.is_split && !verbose;
        let gaps = gaps.filter_map(|(index, gap)| {
            let is_first = gap.detector == INSTRUMENTATION || *first.entry(gap.detector).or_insert(index) == index;
            (is_first || !is_per_detector).then_some(gap)
        });
        let mut gaps = Vec::from_iter(gaps.filter(|gap| !self.rules.is_outdated(gap) && seen.insert(&gap.why)));
        gaps.sort_by_key(|gap| !self.outcome.unchecked_in_tests().any(|part| part.text == gap.why));
        gaps
    }

    /// Counts the lesser gaps, as the last line of a search does.
    fn count_gaps(&self) -> usize {
        let of_reports = self.gaps(false).iter().filter(|gap| gap.why != inferred::WHY).count();
        of_reports + self.outcome.real_time.len() + usize::from(self.outcome.silent.is_some())
    }

    pub(super) fn summary(&self) -> String {
        let mut counts: BTreeMap<_, usize> = BTreeMap::new();
        self.lines.iter().for_each(|line| *counts.entry((line.verdict, line.words().1)).or_default() += line.count);
        let mut counts: Vec<_> = counts.iter().map(|((_, word), count)| format!("{count} {word}")).collect();
        let unrecorded: usize = self.outcome.unrecorded.iter().map(|it| it.tests.len()).sum();
        counts.extend((unrecorded > 0).then(|| format!("{unrecorded} not recorded")));
        let left_out: usize = self.outcome.left_out.iter().map(|it| it.tests.len()).sum();
        let simulated = self.outcome.simulated_ns;
        if let Some(last) = counts.last_mut().filter(|_| simulated > 0) {
            *last += &format!(" in {} of simulated time", duration::format(simulated));
        }
        counts.extend((left_out > 0).then(|| format!("{left_out} not run")));
        let end = self.obstacle().map(str::to_owned).unwrap_or_else(|| match self.outcome.end {
            End::Status(0) if self.has_failure => "the command passed, but the check failed".into(),
            End::Status(0) if self.is_irreproducible() => "the command passed, but its replay differed".into(),
            End::Status(0) => match self.count_gaps() {
                0 => "no errors found".into(),
                1 => "no errors found; 1 coverage gap".into(),
                count => format!("no errors found; {count} coverage gaps"),
            },
            End::Status(_) if self.outcome.reports.is_empty() => {
                format!("the command failed ({}) and recorded nothing", self.outcome.end)
            }
            End::Status(_) => format!("the command failed ({})", self.outcome.end),
            end if self.outcome.has_run_all => format!("a test was stopped ({end})"),
            end => format!("the command was stopped ({end}), so any later tests did not run"),
        });
        if counts.is_empty() { end } else { format!("{}; {end}", counts.join(", ")) }
    }
}

/// Whether an error involves a wait, as every hang does.
fn shows_blocked_task(report: &Report) -> bool {
    let errors = report.findings.iter().filter(|finding| finding.severity == Severity::Error);
    errors
        .flat_map(|error| &error.witnesses)
        .any(|witness| WAITING_KINDS.iter().any(|kind| kind.name() == witness.kind))
}

/// The verdict of a test, given its findings, and the reasons for it.
fn result_of(test: &Test, outcome: &Outcome, options: &Options) -> (Verdict, Vec<String>) {
    let own = outcome.report_of(test);
    let mut notes = Vec::new();
    let Some(finding) = own.first_failure(options) else {
        notes.extend((own.worst() == Some(Severity::Warning)).then(|| "with warnings".into()));
        return (test.verdict, notes);
    };
    if matches!(outcome.end, End::Hung(_)) && test.verdict == Verdict::Unknown && shows_blocked_task(&own) {
        notes.push("deadlock".into());
    }
    let prefix = if test.verdict == Verdict::Passed { "its assertions passed, but found " } else { "" };
    let cause = finding.caused_by.first().and_then(|id| own.findings.iter().find(|cause| cause.id == *id));
    let cause = cause.filter(|_| finding.detector == "test-failed");
    notes.push(format!("{prefix}{}", cause.unwrap_or(finding).detector));
    (Verdict::Failed, notes)
}

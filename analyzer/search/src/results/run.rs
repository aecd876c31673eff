//! The results of a test command: one line per test, the findings, the coverage gaps and the exit status.

mod lines;
pub(super) mod next;
pub(crate) mod repeat;
mod summary;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::slice;

use peerscope_detect::facts::Facts;
use peerscope_detect::finding::Severity;
use peerscope_report::report::digest::Digest;
use peerscope_report::report::instrumentation::INSTRUMENTATION;
use peerscope_report::report::provenance::Provenance;
use peerscope_report::report::twin::Flaky;
use peerscope_report::report::{GapNote, Report, verdicts};
use peerscope_report::words::story::Stories;
use peerscope_run::Error;
use peerscope_run::captured::Tail;
use peerscope_run::launcher::Launcher;
use peerscope_run::launcher::detailed::{Detailed, When};
use peerscope_run::outcome::Outcome;
use peerscope_run::session::Session;
use peerscope_run::simulation::replay::Replay;
use peerscope_run::supervisor::End;

pub(super) use self::lines::Line;

use self::repeat::Repeat;
use super::Exit;
use crate::campaign::Done;
use crate::suite::rules::RuleGaps;
use crate::{Verdict, causes, schedules};

/// Whether the user has asked for `--verbose`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verbosity {
    Normal,
    Verbose,
}

/// The results of one run of a test command.
pub struct RunResults {
    pub(super) outcome: Outcome,
    /// The end of its output.
    pub(super) tail: Tail,
    pub(super) lines: Vec<Line>,
    pub(super) has_failure: bool,
    is_simulated: bool,
    /// Whether a simulation was asked for, and has left a whole part of a test unchecked.
    has_unchecked_part: bool,
    rules: RuleGaps,
    pub(super) replays: Vec<Replay>,
    /// What a replay with recorded values has shown.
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
    /// Returns the results of a run with this `outcome`, or an error if one of its traces is unreadable.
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

        let lines = lines::of(&outcome, session);
        let has_failing_finding = outcome.reports.iter().any(|report| report.fails(options));
        let has_failed_test = lines.iter().any(|line| line.verdict == verdicts::Verdict::Failed);
        let has_failure = has_failing_finding || has_failed_test;

        // Findings of severity info are left to `check`, unless they may explain a failure.
        if !has_failure && outcome.end == End::Status(0) {
            for report in &mut outcome.reports {
                if report.worst() == Some(Severity::Info) {
                    report.findings.clear();
                }
            }
        }

        let mut rules = RuleGaps::default();
        for (index, report) in outcome.reports.iter().enumerate() {
            rules.add(index, report, options);
        }
        let wants_simulation = session.options.simulate;
        let has_unchecked_part = wants_simulation && outcome.unchecked_in_tests().next().is_some();
        let is_simulated = wants_simulation && outcome.real_time.is_empty();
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
            source_root: options.source_root.clone(),
        })
    }

    /// Returns the results and the verdict of a run of a search. `values` says when to repeat it with its values recorded.
    pub fn of_search(done: Done, launcher: &Launcher, values: When) -> Result<(RunResults, Verdict), Error> {
        let session = launcher.session();
        let detailed = Repeat::of(&done).in_detail(&done.outcome, launcher, values);
        let Done { mut outcome, verdict, folder, .. } = done;
        launcher.add_doc_tests(&folder, &mut outcome);

        // Add to the reports what the traces show, and how the run differs from its twin, the passing run that differs in one
        // choice.
        if let Ok(Some(flaky)) = Flaky::find(slice::from_ref(&folder)) {
            for report in &mut outcome.reports {
                flaky.explain(report);
            }
        }
        for report in &mut outcome.reports {
            if let Some(trace) = schedules::trace_of(report) {
                let facts = Facts::new(&trace, &[]);
                Stories::new(&facts).annotate(report);
            }
        }

        if let Some(replay) = &verdict.replay {
            replay.save(&folder, &outcome, session)?;
        }
        // An experiment may have left a root cause in the folder.
        causes::add_proved(&mut outcome, &folder, session.checks());
        let replays = match &verdict.replay {
            Some(replay) if outcome.build_failure.is_none() => vec![replay.clone()],
            _ => Vec::new(),
        };
        let results = RunResults::new(outcome, Tail::read(&folder), (replays, detailed), session)?;
        Ok((results, verdict))
    }

    /// Repeats the run with its values recorded, and keeps their provenance.
    pub fn add_provenance(&mut self, repeat: &Repeat, launcher: &Launcher, values: When) {
        self.detailed = repeat.in_detail(&self.outcome, launcher, values);
    }

    /// Returns the values that explain its failure, if a replay has recorded them.
    pub fn provenance(&self) -> Option<&Provenance> {
        self.detailed.as_ref()?.provenance()
    }

    /// Says why the run has neither passed nor failed, if so.
    fn obstacle(&self) -> Option<&'static str> {
        if self.outcome.build_failure.is_some() {
            return Some("the build failed; fix the errors above");
        }
        if self.outcome.end == End::Interrupted || self.has_failure {
            return None;
        }
        if self.outcome.is_untraced() {
            return Some("no test was recorded, so nothing was checked");
        }
        if self.outcome.end != End::Status(0) {
            return None;
        }

        // The command has passed, but that counts only if everything was checked.
        if !self.outcome.unrecorded.is_empty() {
            Some("the check is incomplete")
        } else if self.lines.iter().any(|line| line.is_undecided) {
            Some(
                "a test that fails only in simulation may have a rare bug; if it needs a real machine, run `peerscope search --accept` once",
            )
        } else if !self.outcome.left_out.is_empty() {
            Some("no errors found, but not all tests ran")
        } else if self.has_unchecked_part {
            Some("no errors found, but a part of a test could not be checked")
        } else if self.rules.unchecked().next().is_some() {
            Some("no errors found, but a rule could not be checked")
        } else {
            None
        }
    }

    /// Whether a replay has had other events than the run itself.
    fn is_irreproducible(&self) -> bool {
        self.replays.iter().any(|replay| replay.difference.is_some())
    }

    /// Returns the exit status for this run.
    pub fn exit(&self) -> Exit {
        if self.obstacle().is_some() {
            return Exit::Unusable;
        }
        if self.has_failure {
            return Exit::Found;
        }
        match self.outcome.end {
            End::Status(0) if !self.is_irreproducible() => Exit::Clean,
            End::Interrupted => Exit::INTERRUPTED,
            _ => Exit::Found,
        }
    }

    /// Whether each test has passed by its own assertions.
    pub(crate) fn assertions_passed(&self) -> bool {
        self.outcome.end == End::Status(0)
            && self.outcome.tests.iter().all(|test| test.verdict == verdicts::Verdict::Passed)
    }

    /// Whether the command has failed, whatever the detectors say. One that was cut off has not.
    pub(crate) fn has_failed_by_itself(&self) -> bool {
        causes::is_failure(self.outcome.end)
    }

    /// Whether the user may want to look at the run: it is not clean, or has values, notes or findings.
    pub fn need_attention(&self) -> bool {
        self.exit() != Exit::Clean
            || self.detailed.is_some()
            || !self.outcome.notes.is_empty()
            || self.outcome.reports.iter().any(|report| !report.findings.is_empty())
    }

    /// Returns the steps of the finding that `verdict` names. They do not repeat the `headline` that the caller has written.
    pub(super) fn digest<'r>(&'r self, verdict: &Verdict, headline: &'r str) -> Option<Digest<'r>> {
        let (report, finding) = self.finding_of(verdict)?;
        let provenance = self.detailed.as_ref().and_then(|detailed| detailed.provenance_of(report, finding));
        // If the run has other bugs, those have their own entries in the report, so the steps do not name them.
        let names_others = verdict.beside.is_empty();
        Some(Digest { report, finding, provenance, said: headline, names_others, room: usize::MAX })
    }

    /// Returns the report with the finding that `verdict` names, and the index of that finding in the report.
    ///
    /// If an experiment has proved a cause of the finding, the index is that of the cause.
    /// Returns `None` if the run has no root cause, or if no report has that finding.
    pub(super) fn finding_of(&self, verdict: &Verdict) -> Option<(&Report, usize)> {
        let detector_and_line = verdict.root_cause()?.finding();
        for report in &self.outcome.reports {
            // Of several occurrences, the one that the report shows is preferred.
            let shown = report.groups().into_iter().map(|group| group.shown);
            let all = 0..report.findings.len();
            for index in shown.chain(all) {
                let finding = &report.findings[index];
                if (Some(finding.detector), finding.src()) == detector_and_line {
                    return Some((report, report.proved_cause_of(index)));
                }
            }
        }
        None
    }

    /// Whether a detector has found an error.
    pub(super) fn is_explained(&self) -> bool {
        self.outcome.reports.iter().any(|report| report.worst() == Some(Severity::Error))
    }

    /// Returns the reports with findings. Those of a split suite are joined, so that a bug in many tests is described once.
    ///
    /// A suite is split if its tests ran in processes of their own, each with its own report.
    pub(super) fn joined_reports(&self) -> Vec<Report> {
        let with_findings = self.outcome.reports.iter().filter(|report| !report.findings.is_empty());
        let mut reports = Vec::from_iter(with_findings.cloned());
        if !self.outcome.is_split || reports.len() <= 1 {
            return reports;
        }

        let mut joined = reports.remove(0);
        for report in reports {
            joined.append(report);
        }
        // The processes of a split suite are parts of one run.
        for finding in &mut joined.findings {
            for witness in &mut finding.witnesses {
                witness.run = 0;
            }
        }
        vec![joined]
    }

    /// Returns the different gaps of its reports. Those that decide the exit status come first.
    pub(super) fn gaps(&self, verbosity: Verbosity) -> Vec<&GapNote> {
        // If each test had a process and a report of its own, they word the same gap differently, each for its own peers.
        // Without `--verbose`, only the first report of each detector counts.
        let needs_one_report_per_detector = self.outcome.is_split && verbosity == Verbosity::Normal;
        let mut first_report_of_detector = BTreeMap::new();
        let mut texts = BTreeSet::new();
        let mut gaps = Vec::new();
        for (index, report) in self.outcome.reports.iter().enumerate() {
            for gap in &report.gaps {
                let first_report = *first_report_of_detector.entry(gap.detector).or_insert(index);
                let is_reworded =
                    needs_one_report_per_detector && gap.detector != INSTRUMENTATION && index != first_report;
                if is_reworded || self.rules.is_outdated(gap) {
                    continue;
                }
                let is_new = texts.insert(&gap.why);
                if is_new {
                    gaps.push(gap);
                }
            }
        }

        let decides_status = |gap: &GapNote| self.outcome.unchecked_in_tests().any(|part| part.text == gap.why);
        gaps.sort_by_key(|gap| !decides_status(gap));
        gaps
    }
}

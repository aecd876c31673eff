//! Output for people, scripts and CI systems: findings, event logs and trace summaries.
//!
//! [`check`] analyzes a trace and returns a [`Report`]: plain data with all names resolved. Strings from the trace are
//! stored verbatim and escaped by [`Report::write_text`] and [`Report::write_json`]. Output is deterministic: the same
//! trace produces the same bytes.

mod build;
pub(crate) mod ci;
pub mod custom;
pub mod escape;
mod excerpt;
pub mod explain;
mod groups;
pub mod info;
#[doc(hidden)]
pub mod instrumentation;
mod json;
pub mod log;
pub mod moment;
mod panics;
pub mod perfetto;
pub mod state;
pub mod stuck;
mod style;
pub mod template;
pub(crate) mod text;
mod unseen;
#[doc(hidden)]
pub mod verdicts;

use std::io::{self, Write};
use std::path::{Path, PathBuf};

pub use self::build::unexpected_problems;
pub use self::ci::Invocation;
pub use self::groups::Group;
pub use self::json::write as write_json;
pub use self::style::Style;
use crate::detect::detector::{Detector, Thresholds};
use crate::detect::finding::{Class, Severity};
use crate::detect::registry;
use crate::facts::Facts;
use crate::model::sorting::CompactSort;
use crate::model::{Accuracy, Source, Trace};
use crate::read::{Problem, Progress};
pub use crate::text::duration;

/// Among what is denied: all findings of severity warning.
pub const WARNING: &str = "warning";

/// What to check, and how.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Detectors or families to run; empty = all.
    pub only: Vec<String>,
    /// Detectors or families to leave out.
    pub skip: Vec<String>,
    /// What fails a check beside errors: [`WARNING`], or detectors all of whose findings do.
    pub deny: Vec<String>,
    /// The numbers that detectors compare with.
    pub thresholds: Thresholds,
    /// Whether predictions were asked for.
    pub predict: bool,
    /// Whether texts give the simulated time, where events carry one.
    pub simulated: bool,
    /// The folder below which source lines are quoted; without one, none is.
    pub source_root: Option<PathBuf>,
}

impl Options {
    /// Whether that detector runs.
    pub fn selects(&self, detector: &Detector) -> bool {
        (self.only.is_empty() || self.only.iter().any(|name| detector.matches(name))) && !self.skips(detector)
    }

    pub(crate) fn fails_on(&self, finding: &FindingNote) -> bool {
        let is_denied = |name: &str| self.deny.iter().any(|denied| denied == name);
        match finding.severity {
            Severity::Error => true,
            Severity::Warning if is_denied(WARNING) => true,
            _ => {
                is_denied(finding.detector)
                    || registry::find(finding.detector).is_some_and(|it| self.deny.iter().any(|name| it.matches(name)))
            }
        }
    }

    fn skips(&self, detector: &Detector) -> bool {
        self.skip.iter().any(|name| detector.matches(name))
    }
}

/// Runs the detectors on `trace`; `problems` are what reading it said.
pub fn check(trace: &Trace, problems: &[Problem], options: &Options) -> Report {
    check_facts(&Facts::new(trace, problems), options)
}

/// Runs the detectors on `facts`, which keep what that computes, and use what was computed before.
pub fn check_facts(facts: &Facts<'_>, options: &Options) -> Report {
    // Nobody stops it, so that there is a report.
    check_facts_watched(facts, options, &Progress::new()).unwrap_or_default()
}

/// As [`check_facts`]; `None` if somebody stopped the read, or what follows it, by `progress` before this was done.
pub fn check_facts_watched(facts: &Facts<'_>, options: &Options, progress: &Progress) -> Option<Report> {
    instrumentation::complete(facts.trace(), options, |options| build::report(facts, options, progress))
}

/// The line of a program that `src` ("file:line") names, without its indentation, if it stands below `root`.
pub fn source_line(root: &Path, src: &str) -> Option<String> {
    excerpt::Excerpts::new(Some(root)).line(src)
}

/// The file that `src` ("file:line") names, and the line, by the rule of [`source_line`]: only what stands below `root`.
pub fn source_place(root: &Path, src: &str) -> Option<(PathBuf, usize)> {
    excerpt::place(root, src)
}

/// What a check found.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The files.
    pub traces: Vec<TraceNote>,
    /// Every occurrence of every finding, causes before their consequences. [`Report::groups`] has one entry per bug.
    pub findings: Vec<FindingNote>,
    /// Where detectors were blind.
    pub gaps: Vec<GapNote>,
    /// Detectors that found nothing and were blind nowhere.
    pub clean: Vec<&'static str>,
    /// Detectors that had nothing to look at, and what was missing: neither clean nor blind.
    pub idle: Vec<(&'static str, &'static str)>,
    /// What the trace shows nothing of, in a few words: most of what those detectors lack.
    pub unseen: Vec<&'static str>,
    /// Detectors that have nothing to add to what others found: not clean.
    pub told_elsewhere: Vec<&'static str>,
    /// Detectors that were left out because somebody asked for that.
    pub skipped: Vec<&'static str>,
    /// Findings that the program itself asked not to see.
    pub suppressed: u64,
    /// Whether the text gives the simulated time, where events carry one.
    pub simulated: bool,
}

/// A file.
#[derive(Clone, Debug, Default)]
pub struct TraceNote {
    /// Its path as it was given.
    pub path: String,
    /// How many events it has.
    pub events: usize,
    /// How many peers wrote them.
    pub peers: usize,
    /// How many tasks it names.
    pub tasks: usize,
    /// What its times are to those of the run; `None` if they are the same.
    pub clock: Option<ClockNote>,
    /// What keeps it from being whole.
    pub problems: Vec<ProblemNote>,
}

/// How the times of a file became times of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockNote {
    /// What was added to them at the file's begin, in ns.
    pub offset_ns: i64,
    /// What was added for each second since, in ns (parts per thousand million).
    pub drift_ppb: i64,
    /// How far they can be off, in ns; `None` if by any time.
    pub within_ns: Option<u64>,
}

impl ClockNote {
    /// That of `source`, unless its clock is that of the run.
    fn new(source: &Source) -> Option<ClockNote> {
        let clock = &source.clock;
        let within_ns = match clock.accuracy() {
            Accuracy::Reference => Some(0),
            Accuracy::Within(ns) => Some(ns),
            Accuracy::Unknown | Accuracy::Unsteady => None,
        };
        let (offset_ns, drift_ppb) = (clock.offset_ns(), clock.drift_ppb());
        let is_other = !clock.is_none() || clock.accuracy() != Accuracy::Reference;
        is_other.then_some(ClockNote { offset_ns, drift_ppb, within_ns })
    }
}

/// What keeps a file from being whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProblemNote {
    /// The sort: `truncated`, `corrupt`, `lost`, ...
    pub what: &'static str,
    /// What exactly, and what it costs.
    pub detail: String,
}

/// A finding.
#[derive(Clone, Debug)]
pub struct FindingNote {
    /// `detector/1`.
    pub id: String,
    /// The detector's name.
    pub detector: &'static str,
    /// How sure it is.
    pub class: Class,
    /// How loud it is.
    pub severity: Severity,
    /// One sentence with the real names.
    pub title: String,
    /// How often it came true.
    pub count: usize,
    /// The test in which it fell.
    pub test: Option<String>,
    /// The consensus group.
    pub cluster: Option<String>,
    /// The peers' ids.
    pub peers: Vec<String>,
    /// The term that it concerns.
    pub term: Option<u64>,
    /// What the test did then.
    pub phase: Option<String>,
    /// When, in ns since the trace's start.
    pub ts: u64,
    /// The simulated time in ns, under a simulator.
    pub sim: Option<u64>,
    /// The events that prove it, in causal order.
    pub witnesses: Vec<WitnessNote>,
    /// The ids of the findings that caused it.
    pub caused_by: Vec<String>,
    /// What to change.
    pub fix: String,
    /// Of a prediction, the run that shows it: all events up to these, in the run's order.
    pub schedule: Vec<u32>,
}

/// An event of a proof.
#[derive(Clone, Debug)]
pub struct WitnessNote {
    /// The file, as a place in [`Report::traces`].
    pub trace: usize,
    /// The event's place in the run's order.
    pub event: u32,
    /// When, in ns since the trace's start.
    pub ts: u64,
    /// The simulated time in ns, under a simulator.
    pub sim: Option<u64>,
    /// The peer's id.
    pub peer: Option<String>,
    /// The task's id.
    pub task: Option<String>,
    /// The event's kind.
    pub kind: String,
    /// What happened there, in words.
    pub text: String,
    /// "file:line".
    pub src: Option<String>,
    /// That line, if it could and might be read.
    pub excerpt: Option<String>,
    /// The lines in the setters and wrappers that `src` called, outermost first, each with its excerpt.
    pub(crate) via: Vec<(String, Option<String>)>,
    /// A number for the peer's colour.
    pub(crate) colour: usize,
    /// Whether the finding came true at this event.
    pub(crate) is_responsible: bool,
    /// The first file of its run, in a report of several runs.
    pub(crate) run: usize,
}

/// Where a detector was blind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GapNote {
    /// The detector's name, or what could not be done at all.
    pub detector: &'static str,
    /// Why: a clause that names the peers.
    pub why: String,
    /// What whoever instruments the program can do about it; may be empty.
    pub advice: &'static str,
    /// For which peers, by their ids; empty = all.
    pub peers: Vec<String>,
    /// In which files, as places in [`Report::traces`]; empty = all.
    pub traces: Vec<usize>,
}

/// How much of a report is written. The default is one finding per bug, and the coverage in brief.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Detail {
    /// List every occurrence as a finding of its own.
    pub all: bool,
    /// Show all witnesses and gaps, and list the clean and inapplicable detectors. JSON always has them.
    pub verbose: bool,
}

/// A form in which a report can be written; one row in [`FORMATS`], one file in this folder.
pub struct Format {
    /// What `--format` calls it.
    pub name: &'static str,
    /// Writes the report in this form.
    pub write: fn(&Report, &mut dyn Write, Style) -> io::Result<()>,
}

/// All forms of a report; the first is what is written unless somebody asks for another.
pub const FORMATS: &[Format] = &[text::FORMAT, json::FORMAT, ci::sarif::FORMAT, ci::junit::FORMAT, ci::github::FORMAT];

impl Format {
    /// Writes `report` in this format, with that much detail.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_detailed(&self, report: &Report, out: &mut dyn Write, style: Style, detail: Detail) -> io::Result<()> {
        self.write_for(report, out, style, &Invocation { detail, ..Invocation::default() })
    }

    /// Writes `report` in this format, as the result of `invocation`.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_for(
        &self,
        report: &Report,
        out: &mut dyn Write,
        style: Style,
        invocation: &Invocation,
    ) -> io::Result<()> {
        match self.name {
            "text" => text::write(report, out, style, invocation.detail),
            "json" => json::check(report, out, invocation.detail),
            "sarif" => ci::sarif::write(report, out, invocation),
            "junit" => ci::junit::write(report, out, invocation),
            "github" => ci::github::write(report, out, invocation),
            _ => (self.write)(report, out, style),
        }
    }
}

impl Report {
    /// The severity of the loudest finding.
    pub fn worst(&self) -> Option<Severity> {
        self.findings.iter().map(|finding| finding.severity).min()
    }

    /// Whether it should fail whoever asked: by an error, or by what `options` deny.
    pub fn fails(&self, options: &Options) -> bool {
        self.first_failure(options).is_some()
    }

    /// The first finding by which it [fails](Report::fails).
    pub fn first_failure(&self, options: &Options) -> Option<&FindingNote> {
        self.findings.iter().find(|finding| options.fails_on(finding))
    }

    /// Writes for people what matters of it: findings worse than suspicions, with all that led to them and came of them, and how to look
    /// closer. What a test that fails has to say; the text form ([`FORMATS`]) has the rest.
    ///
    /// # Errors
    /// If `out` refuses.
    pub fn write_story(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        text::story(self, out, style)
    }

    /// Writes one finding for people, by its place in [`Report::findings`]: with its witnesses and what to change, without what
    /// it led to.
    ///
    /// # Errors
    /// If `out` refuses.
    pub fn write_finding(&self, place: usize, out: &mut dyn Write, style: Style) -> io::Result<()> {
        text::one(self, place, out, style)
    }

    /// The reasons why something was not checked, each once, with the detectors that it kept from looking.
    pub fn not_checked(&self) -> Vec<(&GapNote, Vec<&'static str>)> {
        let mut reasons: Vec<(&GapNote, Vec<&'static str>)> = Vec::new();
        for gap in &self.gaps {
            let same =
                |other: &GapNote| (&other.why, &other.peers, &other.traces) == (&gap.why, &gap.peers, &gap.traces);
            match reasons.iter_mut().find(|(other, _)| same(other)) {
                Some((_, detectors)) if detectors.contains(&gap.detector) => {}
                Some((_, detectors)) => detectors.push(gap.detector),
                None => reasons.push((gap, vec![gap.detector])),
            }
        }
        reasons
    }

    /// Whether everything could be looked at: no gap, and nothing missing from the files.
    pub fn is_complete(&self) -> bool {
        self.gaps.is_empty() && self.traces.iter().all(|trace| trace.problems.is_empty())
    }

    /// Whether the input has no event that a detector could check.
    #[doc(hidden)]
    pub fn checked_nothing(&self) -> bool {
        self.findings.is_empty() && !self.has_clean_detector() && self.unseen.contains(&unseen::CHECKABLE_EVENTS)
    }

    /// Ignores `leaked-task` where there is no task to leak.
    pub(crate) fn has_clean_detector(&self) -> bool {
        let has_tasks = self.traces.iter().any(|trace| trace.tasks > 0);
        let can_leak = has_tasks && !self.unseen.contains(&unseen::CHECKABLE_EVENTS);
        self.clean.iter().any(|name| can_leak || *name != "leaked-task")
    }

    /// Adds the report of another run. Findings are numbered on, and only what is clean in both stays clean.
    pub fn append(&mut self, mut other: Report) {
        let first = self.traces.len();
        let numbers = |detector: &str| self.findings.iter().filter(|finding| finding.detector == detector).count();
        let renumbered = |id: &str| match id.rsplit_once('/') {
            Some((detector, number)) => {
                format!("{detector}/{}", number.parse::<usize>().map_or(0, |number| number + numbers(detector)))
            }
            None => id.to_owned(),
        };
        for finding in &mut other.findings {
            finding.id = renumbered(&finding.id);
            finding.caused_by.iter_mut().for_each(|cause| *cause = renumbered(cause));
            for witness in &mut finding.witnesses {
                witness.trace += first;
                witness.run += first;
            }
        }
        for gap in &mut other.gaps {
            gap.traces = (0..other.traces.len()).map(|trace| first + trace).collect();
        }
        if first == 0 {
            (self.clean, self.idle, self.unseen) = (other.clean, other.idle, other.unseen);
        } else {
            self.unseen.retain(|thing| other.unseen.contains(thing));
            self.join_lists(&other.clean, &other.idle);
        }
        self.told_elsewhere.retain(|name| !other.told_elsewhere.contains(name));
        self.told_elsewhere.append(&mut other.told_elsewhere);
        self.findings.append(&mut other.findings);
        self.traces.append(&mut other.traces);
        self.gaps.append(&mut other.gaps);
        self.skipped = other.skipped;
        self.suppressed += other.suppressed;
    }

    /// What is clean in one run and idle in the other is clean in both together.
    fn join_lists(&mut self, clean: &[&'static str], idle: &[(&'static str, &'static str)]) {
        let is_idle = |idle: &[(&'static str, &'static str)], name: &str| idle.iter().any(|(other, _)| *other == name);
        let mut both: Vec<_> = self.clean.iter().chain(clean).copied().collect();
        let good = |clean: &[&'static str], idle: &[(&'static str, &'static str)], name: &'static str| {
            clean.contains(&name) || is_idle(idle, name)
        };
        both.retain(|name| good(&self.clean, &self.idle, name) && good(clean, idle, name));
        both.order();
        both.dedup();
        self.idle.retain(|(name, _)| is_idle(idle, name));
        self.clean = both;
    }

    /// Writes the text report: the verdict, each root cause with its consequences, then the coverage gaps.
    ///
    /// # Errors
    /// If `out` refuses.
    pub fn write_text(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        text::write(self, out, style, Detail::default())
    }

    /// Writes it for programs, in one line.
    ///
    /// # Errors
    /// If `out` refuses.
    pub fn write_json(&self, out: &mut dyn Write) -> io::Result<()> {
        json::check(self, out, Detail::default())
    }
}

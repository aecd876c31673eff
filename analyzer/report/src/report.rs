//! Output for people, scripts and CI systems: findings, event logs and trace summaries.
//!
//! [`check`] analyzes a trace and returns a [`Report`]: plain data with all names resolved. Strings from the trace are
//! stored verbatim and escaped by [`Report::write_text`] and [`Report::write_json`]. Output is deterministic: the same
//! trace produces the same bytes.

mod build;
pub mod ci;
pub(crate) mod counts;
pub mod custom;
pub mod escape;
pub mod excerpt;
pub mod explain;
mod groups;
pub mod info;
pub mod instrumentation;
mod json;
pub mod log;
pub mod markdown;
pub mod moment;
mod panics;
pub mod perfetto;
pub mod provenance;
pub mod search;
pub mod state;
pub mod stuck;
pub mod style;
pub mod template;
pub(crate) mod text;
pub mod twin;
pub mod verdicts;

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use peerscope_detect::detect::registry;
use peerscope_detect::facts::Facts;
use peerscope_detect::finding::{Class, Gap, Severity, TestFailure};
use peerscope_detect::kinds::{Check, Fix, FixKind, GapKind, Shortfall};
use peerscope_trace::model::{Accuracy, Source, Trace};
use peerscope_trace::read::{Problem, Progress};

pub use self::build::logs::Logs;
pub use self::build::options::{Options, WARNING};
pub use self::build::unexpected_problems;
pub use self::ci::Invocation;
pub use self::groups::Group;
pub use self::json::{CheckDto, write as write_json};
pub use self::style::Style;
pub use self::text::{UNLINKED, digest, write_without_next_steps};
pub use peerscope_trace::text::duration;

/// Runs the detectors on `trace`. `problems` are those returned when it was read.
pub fn check(trace: &Trace, problems: &[Problem], options: &Options) -> Report {
    check_facts(&Facts::new(trace, problems), options)
}

/// As [`check`], reusing and extending the analyses cached in `facts`.
pub fn check_facts(facts: &Facts<'_>, options: &Options) -> Report {
    // The check is never stopped, so the result is always `Some`.
    check_facts_watched(facts, options, &Progress::new()).unwrap_or_default()
}

/// As [`check_facts`], but returns `None` if `progress` is stopped before the check is done.
pub fn check_facts_watched(facts: &Facts<'_>, options: &Options, progress: &Progress) -> Option<Report> {
    instrumentation::complete(facts.trace(), options, |options| build::report(facts, options, progress))
}

/// The text of the source line `src` ("file:line") without its indentation, if the file is under `root`.
pub fn source_line(root: &Path, src: &str) -> Option<String> {
    excerpt::Excerpts::new(Some(root)).line(src)
}

/// The path and line number of `src` ("file:line"). As in [`source_line`], the file must be under `root`.
pub fn source_place(root: &Path, src: &str) -> Option<(PathBuf, usize)> {
    excerpt::place(root, src)
}

/// The result of a check.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The files.
    pub traces: Vec<TraceNote>,
    /// Every occurrence of every finding, causes before their consequences. [`Report::groups`] has one entry per bug.
    pub findings: Vec<FindingNote>,
    /// The coverage gaps: what detectors could not check.
    pub gaps: Vec<GapNote>,
    /// The detectors with no findings and no coverage gaps.
    pub clean: Vec<&'static str>,
    /// The detectors that were not applicable, each with what the trace lacks.
    pub idle: Vec<(&'static str, &'static str)>,
    /// A short summary of what the trace lacks for the inapplicable detectors.
    pub unseen: Vec<&'static str>,
    /// The detectors whose findings another detector reported. They are not clean.
    pub reported_elsewhere: Vec<&'static str>,
    /// The detectors that the options disabled.
    pub skipped: Vec<&'static str>,
    /// The number of findings that the program suppressed with `allow!`.
    pub suppressed: u64,
    /// Whether text output shows simulated time for events that carry it.
    pub simulated: bool,
    /// What the files show besides findings, if they are the imported logs of one run.
    pub logs: Option<Logs>,
}

/// A summary of one trace file.
#[derive(Clone, Debug, Default)]
pub struct TraceNote {
    /// The path as it was given.
    pub path: String,
    /// The number of events.
    pub events: usize,
    /// The number of peers.
    pub peers: usize,
    /// The number of tasks.
    pub tasks: usize,
    /// How its clock was aligned with the run's, or `None` if it needed no correction.
    pub clock: Option<ClockNote>,
    /// Damaged or missing data.
    pub problems: Vec<ProblemNote>,
}

/// The correction that aligned a file's clock with the run's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockNote {
    /// The offset added at the start of the file, in ns.
    pub offset_ns: i64,
    /// The additional offset per second, in ns (parts per billion).
    pub drift_ppb: i64,
    /// The maximum error in ns, or `None` if unbounded.
    pub within_ns: Option<u64>,
}

impl ClockNote {
    /// Returns the correction of `source`, or `None` if its clock is the run's clock.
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

/// Damaged or missing data in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProblemNote {
    /// The kind of problem, such as `truncated`, `corrupt` or `lost`.
    pub what: &'static str,
    /// A description of the problem and its effect.
    pub detail: String,
}

impl ProblemNote {
    /// Its kind and its description. A gap in a log is nothing unexpected, so that kind is left out.
    pub fn sentence(&self) -> String {
        let is_untitled = self.what == peerscope_trace::read::ProblemKind::Unexpected.name();
        if is_untitled { self.detail.clone() } else { format!("{}: {}", self.what, self.detail) }
    }
}

/// A finding: one occurrence of a bug, with its evidence.
#[derive(Clone, Debug)]
pub struct FindingNote {
    /// The id, such as `double-vote/1`.
    pub id: String,
    /// The detector's name.
    pub detector: &'static str,
    /// The strength of the evidence.
    pub class: Class,
    /// The severity.
    pub severity: Severity,
    /// One sentence with the real names.
    pub title: String,
    /// How many times it occurred.
    pub count: usize,
    /// The test in which it occurred.
    pub test: Option<String>,
    /// The consensus group.
    pub cluster: Option<String>,
    /// The peers' ids.
    pub peers: Vec<String>,
    /// The term that it concerns.
    pub term: Option<u64>,
    /// The log indexes that it concerns, the most important first.
    pub indexes: Vec<u64>,
    /// The test's phase at that time.
    pub phase: Option<String>,
    /// The time in ns since the start of the trace.
    pub ts: u64,
    /// The simulated time in ns, under a simulator.
    pub sim: Option<u64>,
    /// The events that prove it, in causal order.
    pub witnesses: Vec<WitnessNote>,
    /// The ids of the findings that caused it.
    pub caused_by: Vec<String>,
    /// What to change.
    pub fix: Fix,
    /// How the test has failed, if this is a failed test.
    pub failure: Option<TestFailure>,
    /// For a prediction, the interleaving that triggers the bug: all events up to these, in trace order.
    pub schedule: Vec<u32>,
}

impl FindingNote {
    /// Whether it shows a cycle of tasks that wait for each other.
    pub fn is_deadlock(&self) -> bool {
        [registry::DEADLOCK_CYCLE, registry::DISTRIBUTED_DEADLOCK].contains(&self.detector)
    }

    /// Whether it shows a failure that nothing in the trace explains.
    pub fn is_cause_unknown(&self) -> bool {
        matches!(self.fix.kind(), FixKind::CauseUnknown(_))
    }

    /// The check of one of our scenarios that has failed.
    pub fn check(&self) -> Option<Check> {
        self.failure.as_ref()?.check
    }

    /// The message of a failed test, or else the title.
    pub fn message(&self) -> &str {
        let own = self.failure.as_ref().map(|failure| failure.message.as_str());
        own.filter(|message| !message.is_empty()).unwrap_or(&self.title)
    }
}

/// A witness: an event that is evidence for a finding.
#[derive(Clone, Debug)]
pub struct WitnessNote {
    /// The file, as an index into [`Report::traces`].
    pub trace: usize,
    /// The event's position in the run.
    pub event: u32,
    /// The time in ns since the start of the trace.
    pub ts: u64,
    /// The simulated time in ns, under a simulator.
    pub sim: Option<u64>,
    /// The peer's id.
    pub peer: Option<String>,
    /// The task's id.
    pub task: Option<String>,
    /// The event's kind.
    pub kind: String,
    /// A description of the event.
    pub text: String,
    /// The source location, as `file:line`.
    pub src: Option<String>,
    /// The text of that line, if it is readable and under [`Options::source_root`].
    pub excerpt: Option<String>,
    /// The lines in the setters and wrappers that `src` called, outermost first, each with its excerpt.
    pub(crate) via: Vec<(String, Option<String>)>,
    /// A number for the peer's colour.
    pub(crate) colour: usize,
    /// Whether this event is at the source line that is responsible for the finding.
    pub is_responsible: bool,
    /// The first file of its run, in a report of several runs.
    pub run: usize,
    /// The steps of the finding's story since the previous witness.
    pub(crate) lead_up: Vec<String>,
}

/// A coverage gap: something that a detector could not check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GapNote {
    /// What it is about.
    pub kind: GapKind,
    /// The detector's name, or the step that could not run.
    pub detector: &'static str,
    /// The reason, as a clause that names the peers.
    pub why: String,
    /// How to close the gap; may be empty.
    pub advice: &'static str,
    /// The ids of the affected peers. If empty, all are affected.
    pub peers: Vec<String>,
    /// The affected files, as indexes into [`Report::traces`]. If empty, all are affected.
    pub traces: Vec<usize>,
}

impl GapNote {
    /// Returns the note of a `gap` that affects all peers.
    pub fn new(detector: &'static str, gap: Gap) -> GapNote {
        GapNote { kind: gap.kind, detector, why: gap.why, advice: gap.advice, peers: Vec::new(), traces: Vec::new() }
    }

    /// What it means for its rule. Returns `None` for a gap that all detectors have, such as that of a truncated trace.
    pub fn shortfall(&self) -> Option<Shortfall> {
        if let GapKind::Rule { shortfall, .. } = self.kind { Some(shortfall) } else { None }
    }
}

/// How much of a report is written. The default is one finding per bug, and the coverage in brief.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Detail {
    /// List every occurrence as a finding of its own.
    pub all: bool,
    /// Show all witnesses and gaps, and list the clean and inapplicable detectors. JSON always has them.
    pub verbose: bool,
}

/// An output format; see [`FORMATS`].
pub struct Format {
    /// The name for `--format`.
    pub name: &'static str,
    /// Writes a report in this format.
    pub write: fn(&Report, &mut dyn Write, Style) -> io::Result<()>,
}

/// All output formats. The first is the default.
pub const FORMATS: &[Format] =
    &[text::FORMAT, json::FORMAT, ci::check::SARIF, ci::check::JUNIT, ci::check::GITHUB, markdown::FORMAT];

impl Format {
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
            "sarif" => ci::check::write_sarif(report, out, invocation),
            "junit" => ci::check::write_junit(report, out, invocation),
            "markdown" => markdown::write(report, out, invocation),
            "github" => ci::check::write_github(report, out, invocation),
            _ => (self.write)(report, out, style),
        }
    }
}

impl Report {
    /// Returns the highest severity of any finding.
    pub fn worst(&self) -> Option<Severity> {
        self.findings.iter().map(|finding| finding.severity).min()
    }

    /// Returns whether the report has an error, or a finding that `options` deny.
    pub fn fails(&self, options: &Options) -> bool {
        self.first_failure(options).is_some()
    }

    /// Returns the first finding that makes the check [fail](Report::fails).
    pub fn first_failure(&self, options: &Options) -> Option<&FindingNote> {
        self.findings.iter().find(|finding| options.fails_on(finding))
    }

    /// Writes the short report of a failed test: errors and warnings with their causes and consequences, and how to
    /// investigate. [`Report::write_text`] writes the full report.
    ///
    /// # Errors
    /// If writing fails.
    pub fn write_story(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        text::without_coverage(self, "", text::More::All, out, style)
    }

    /// As [`Report::write_story`], with the lines of `aside` next to the first finding.
    pub fn write_story_with(&self, aside: &str, out: &mut dyn Write, style: Style) -> io::Result<()> {
        text::without_coverage(self, aside, text::More::All, out, style)
    }

    /// The same, for a caller that offers the commands for the next questions itself.
    pub fn write_story_before_questions(&self, aside: &str, out: &mut dyn Write, style: Style) -> io::Result<()> {
        text::without_coverage(self, aside, text::More::Explanations, out, style)
    }

    /// The lines of the program that [`Report::write_story_with`] shows before its aside, and those of the further
    /// errors that may have caused the failure just as well. The aside leaves room for both.
    pub fn lines_before_aside(&self) -> std::collections::BTreeSet<&str> {
        let groups = self.groups_from_failure();
        let first = groups.chunk_by(|_, next| next.depth > 0).next().unwrap_or_default();
        let mut bug = first.iter().map(|group| &self.findings[group.shown]).peekable();
        let proven = bug.peek().copied().filter(|it| !it.is_cause_unknown());
        let others = groups.iter().filter(|group| group.depth == 0 && !group.is_unrelated);
        let others = others.map(|group| &self.findings[group.shown]);
        let others = others.filter(|it| proven.is_some() && !provenance::is_symptom(it));
        let witnesses = proven.into_iter().chain(others).flat_map(|it| &it.witnesses);
        let lines = witnesses.flat_map(|it| it.src.iter().chain(it.via.iter().map(|(src, _)| src)));
        lines
            .map(String::as_str)
            .chain(bug.filter_map(FindingNote::src))
            .filter(|src| !src.contains("_test.go:"))
            .collect()
    }

    /// Writes one finding, given by its index in [`Report::findings`], with its witnesses and fix but without its
    /// consequences.
    ///
    /// # Errors
    /// If writing fails.
    pub fn write_finding(&self, place: usize, out: &mut dyn Write, style: Style) -> io::Result<()> {
        text::one(self, place, out, style)
    }

    /// Returns each distinct reason for a coverage gap, with the detectors that it affects.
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

    /// Returns whether there are no coverage gaps and no data is missing from the files.
    pub fn is_complete(&self) -> bool {
        self.gaps.is_empty() && self.traces.iter().all(|trace| trace.problems.is_empty())
    }

    /// Whether the input has no event that a detector could check.
    pub fn checked_nothing(&self) -> bool {
        self.findings.is_empty() && !self.has_clean_detector() && self.unseen.contains(&build::unseen::CHECKABLE_EVENTS)
    }

    /// Whether `logged-crash` has read the lines of a log.
    pub(crate) fn has_looked_for_crashes(&self) -> bool {
        let name = registry::LOGGED_CRASH;
        let has_run = self.clean.contains(&name) || self.gaps.iter().any(|gap| gap.detector == name);
        has_run && self.logs.as_ref().is_some_and(|logs| logs.has_lines)
    }

    /// Ignores `leaked-task` where there is no task to leak, and `logged-crash`, which any text can pass.
    pub(crate) fn has_clean_detector(&self) -> bool {
        let has_tasks = self.traces.iter().any(|trace| trace.tasks > 0);
        let can_leak = has_tasks && !self.unseen.contains(&build::unseen::CHECKABLE_EVENTS);
        self.clean.iter().any(|name| *name != registry::LOGGED_CRASH && (can_leak || *name != registry::LEAKED_TASK))
    }

    /// Adds the report of another run and renumbers its findings. A detector stays clean only if it is clean in both.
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
        self.logs = if first == 0 { other.logs } else { None };
        if first == 0 {
            (self.clean, self.idle, self.unseen) = (other.clean, other.idle, other.unseen);
        } else {
            self.unseen.retain(|thing| other.unseen.contains(thing));
            self.join_lists(&other.clean, &other.idle);
        }
        self.reported_elsewhere.retain(|name| !other.reported_elsewhere.contains(name));
        self.reported_elsewhere.append(&mut other.reported_elsewhere);
        self.findings.append(&mut other.findings);
        self.traces.append(&mut other.traces);
        self.gaps.append(&mut other.gaps);
        self.skipped = other.skipped;
        self.suppressed += other.suppressed;
    }

    /// Merges the lists of another run. A detector that is clean in one run and not applicable in the other is clean
    /// overall.
    fn join_lists(&mut self, clean: &[&'static str], idle: &[(&'static str, &'static str)]) {
        let is_idle = |idle: &[(&'static str, &'static str)], name: &str| idle.iter().any(|(other, _)| *other == name);
        let mut both: Vec<_> = self.clean.iter().chain(clean).copied().collect();
        let good = |clean: &[&'static str], idle: &[(&'static str, &'static str)], name: &'static str| {
            clean.contains(&name) || is_idle(idle, name)
        };
        both.retain(|name| good(&self.clean, &self.idle, name) && good(clean, idle, name));
        both.sort();
        both.dedup();
        self.idle.retain(|(name, _)| is_idle(idle, name));
        self.clean = both;
    }

    /// Writes the text report: the verdict, each root cause with its consequences, then the coverage gaps.
    ///
    /// # Errors
    /// If writing fails.
    pub fn write_text(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        text::write(self, out, style, Detail::default())
    }

    /// Writes the report as one line of JSON.
    ///
    /// # Errors
    /// If writing fails.
    pub fn write_json(&self, out: &mut dyn Write) -> io::Result<()> {
        json::check(self, out, Detail::default())
    }
}

//! The provenance that `peerscope test` and `search` print for a failed test.
//!
//! A simulated Go test is built again with every statement recorded, and run with the same seed. The replay counts only
//! if its events equal those of the first run. The provenance of a Rust test is the loops in its events, or the lines
//! of its stall.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, slice};

use peerscope_detect::detect::registry;
use peerscope_detect::diagnose::request;
use peerscope_detect::facts::Facts;
use peerscope_detect::finding::Severity;
use peerscope_detect::kinds::Check;
use peerscope_detect::nodes;
use peerscope_format::vocabulary::Kind;
use peerscope_replay::executions::files;
use peerscope_replay::values::{self, Question, Replay};
use peerscope_report::report::escape::{Escaped, clip, quoted};
use peerscope_report::report::provenance::{PLACES, Provenance, diagram, failed_request, is_symptom, start_of_failure};
use peerscope_report::report::verdicts::Verdict;
use peerscope_report::report::{self, FindingNote, Report, Style};
use peerscope_trace::model::EventId;
use peerscope_trace::read;

use super::command::{Build, CommandTarget};
use super::probe::{self, Original};
use crate::outcome::{Outcome, Test};
use crate::place::Place;
use crate::processes::process_of;
use crate::simulation::compare;
use crate::simulation::left_out::Selection;
use crate::supervisor::End;
use crate::target::Run;
use crate::{private, shell};

/// The subdirectory of a run for its detailed replay.
pub const DIRECTORY: &str = "values";
const VARIABLE: &str = "PEERSCOPE_VALUES";
/// Says which values the replay leaves out. See `analyzer/run/go/rt/values_concealed.go`.
const CONCEAL: &str = "PEERSCOPE_CONCEAL";
/// A replay takes a few times as long as the run. After this, the user is better off without it.
const TIME_LIMIT: Duration = Duration::from_secs(60);
/// For a test that does not end, it is enough to see it go round.
const ENDLESS_LIMIT: Duration = Duration::from_secs(10);

/// A run has about twenty records for each event, so the log holds all of a shorter one.
const MAX_EVENTS_WITH_RAFT: usize = 100_000;

/// Which tests to replay.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// One that failed, unless its finding is a lock deadlock or a data race.
    Auto,
    /// Also those, and one that passed.
    Always,
    Never,
}

/// What a replay records.
struct Extent {
    /// The event after which it stops recording.
    last: Option<EventId>,
    /// The first and last statements of packages.
    left_out: Vec<(u32, u32)>,
    /// Whether its trace is cut back to its first hang, as that of the run was.
    ends_at_hang: bool,
    /// Whether the program may hold secrets, so that none of its texts is recorded.
    conceals_all: bool,
}

/// The provenance of a test, or why there is none.
pub struct Detailed {
    test: String,
    /// Where its detailed replay is. A provenance from events alone has none.
    directory: Option<PathBuf>,
    provenance: Result<Provenance, String>,
    /// The title of the test's first finding.
    finding: Option<String>,
    /// Whether the provenance was cut to fit beside that finding.
    is_shortened: bool,
}

fn first_finding(report: &Report) -> Option<&FindingNote> {
    report.groups_from_failure().first().map(|group| &report.findings[group.shown])
}

impl Detailed {
    pub(super) fn new(
        test: &Test,
        report: &Report,
        directory: Option<PathBuf>,
        mut provenance: Result<Provenance, String>,
    ) -> Detailed {
        let is_shortened = provenance.as_mut().is_ok_and(|provenance| provenance.shorten(&report.lines_before_aside()));
        let finding = first_finding(report).map(|it| it.title.to_string());
        Detailed { test: test.name.clone(), directory, provenance, finding, is_shortened }
    }

    /// The loops in the events of the first failed test whose cause no rule proves.
    pub(super) fn of_loops(outcome: &Outcome, options: &report::Options) -> Option<Detailed> {
        let mut failed = outcome.failed_tests(options).map(|test| (test, outcome.report_of(test)));
        let (test, report) = failed.find(|(_, report)| first_finding(report).is_some_and(is_symptom))?;
        let files = Vec::from_iter(outcome.reports[test.findings.0].traces.iter().map(|it| PathBuf::from(&it.path)));
        let (trace, problems) = read::read(&files).ok()?;
        let provenance = Provenance::of_loops(&Facts::new(&trace, &problems), &report, options.source_root.as_deref());
        (!provenance.places.is_empty()).then(|| Detailed::new(test, &report, None, Ok(provenance)))
    }

    /// The request that a run was still waiting for at its end, if it was cut off or failed without a finding.
    pub(super) fn of_end(outcome: &Outcome, options: &report::Options) -> Option<Detailed> {
        if outcome.end == End::Status(0) || outcome.reports.iter().any(|it| it.worst() == Some(Severity::Error)) {
            return None;
        }
        // Each process ends at a time of its own.
        let files = outcome.reports.iter().flat_map(|report| &report.traces).map(|it| PathBuf::from(&it.path));
        let provenances = files.filter_map(|file| {
            let (trace, problems) = read::read(&[file]).ok()?;
            let end = trace.events().next_back()?;
            let request = request::at(&Facts::new(&trace, &problems), end.id())?;
            let waited = end.ts().saturating_sub(trace.event(request.call?).ts());
            Some((waited, Provenance::of_request(&trace, request, options.source_root.as_deref())))
        });
        let (_, provenance) = provenances.max_by_key(|(waited, _)| *waited)?;
        Some(Detailed {
            test: String::new(),
            directory: None,
            provenance: Ok(provenance),
            finding: None,
            is_shortened: false,
        })
    }

    /// Whether it has places that belong beside the first finding of `report`.
    pub fn is_about(&self, report: &Report) -> bool {
        let has_places = self.provenance.as_ref().is_ok_and(|provenance| !provenance.is_empty());
        has_places && self.directory.is_some() && first_finding(report).map(|it| &*it.title) == self.finding.as_deref()
    }

    /// Its provenance, unless that is about another failure than the first one of `report`.
    pub fn provenance_beside(&self, report: &Report) -> Option<&Provenance> {
        let is_same = self.finding.is_none() || first_finding(report).map(|it| &*it.title) == self.finding.as_deref();
        if is_same { self.provenance() } else { None }
    }

    /// Its provenance, if that is about the `finding` with this index in `report`. A run can have several bugs, and
    /// only the first has a provenance. A provenance of a failure that blames no line belongs beside any of them.
    pub fn provenance_of(&self, report: &Report, finding: usize) -> Option<&Provenance> {
        let groups = report.groups_from_failure();
        let first_bug = groups.chunk_by(|_, next| next.depth > 0).next()?;
        let is_own = first_bug.iter().any(|group| group.occurrences.contains(&finding));
        if is_own || report.findings[first_bug[0].shown].blames_no_line() {
            self.provenance_beside(report)
        } else {
            None
        }
    }

    pub fn provenance(&self) -> Option<&Provenance> {
        self.provenance.as_ref().ok()
    }

    pub fn text(&self, style: Style) -> String {
        let mut text = Vec::new();
        let _ = self.write(&mut text, style);
        String::from_utf8_lossy(&text).into_owned()
    }

    pub fn write(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        let test = Escaped(&self.test);
        match (&self.provenance, self.directory.as_ref().map(quoted)) {
            (Err(why), _) => writeln!(out, "\nno values were recorded for {test}: {}", Escaped(why)),
            (Ok(provenance), None) if provenance.request.is_some() => {
                writeln!(out)?;
                provenance.write_text(out, style)
            }
            (Ok(provenance), None) => {
                writeln!(out, "\nloops: what {test} was still repeating when it failed, with the last round")?;
                provenance.write_text(out, style)
            }
            (Ok(provenance), Some(directory)) if provenance.is_empty() => {
                writeln!(out, "\nvalues of {test}: peerscope why {directory} FILE:LINE")
            }
            // It has only the lines of a stall, which have their own heading.
            (Ok(provenance), Some(_)) if provenance.places.is_empty() => {
                writeln!(out)?;
                provenance.write_text(out, style)
            }
            (Ok(provenance), Some(directory)) => {
                let finding = Escaped(clip(self.finding.as_deref().unwrap_or(&self.test), 100));
                match provenance.request {
                    Some(_) => write!(out, "\nvalues: ")?,
                    None => writeln!(out, "\nvalues: tracing back from: {finding}")?,
                }
                provenance.write_text(out, style)?;
                if self.is_shortened {
                    writeln!(out, "  more: peerscope why {directory}")?;
                } else if provenance.continues {
                    writeln!(out, "  more: peerscope why {directory} --continue")?;
                }
                Ok(())
            }
        }
    }
}

/// Whether the first finding is a wait for a lock or a data race, to which values add nothing.
fn is_explained(report: &Report) -> bool {
    first_finding(report).is_some_and(|it| {
        it.detector == registry::DATA_RACE || it.witnesses.iter().any(|it| it.kind == Kind::LockWait.name())
    })
}

/// Returns a line of the Raft below a service, if that has delivered the failed request and the run is long. Most
/// statements are Raft's, and they would push those of the service out of the log.
fn healthy_raft(files: &[PathBuf], report: &Report) -> Option<String> {
    let (trace, problems) = read::read(files).ok().filter(|(trace, _)| trace.len() > MAX_EVENTS_WITH_RAFT)?;
    let facts = Facts::new(&trace, &problems);
    let request = match first_finding(report).filter(|finding| finding.severity == Severity::Error) {
        Some(_) => failed_request(&facts, report),
        None => request::at(&facts, trace.events().next_back()?.id()),
    };
    Some(trace.event(request?.followed?.entry?.delivery?).src()?.to_owned())
}

/// Whether a process of the run has read its environment or its arguments, or has redacted a value.
fn has_private_values(traces: &[PathBuf]) -> bool {
    traces.iter().any(|trace| match read::image(trace) {
        Ok((image, _)) => image.header.meta("private_values").is_some(),
        Err(_) => true,
    })
}

impl CommandTarget {
    /// Replays the first failed test of `run`, which was recorded in `place`.
    pub(super) fn detailed(&self, place: &Place, run: &Run<'_>, outcome: &Outcome, when: When) -> Option<Detailed> {
        let options = &self.session.checker.settings.options;
        let needs_values = |test: &Test| {
            let report = outcome.report_of(test);
            let has_nodes = outcome.traces.iter().flat_map(nodes::tests).any(|name| name == test.name);
            // No statement of the program leads to a check of its nodes, but a stall shows in the lines that they run.
            if has_nodes {
                first_finding(&report).is_some_and(|it| it.check() == Some(Check::NoRecovery))
            } else {
                !is_explained(&report)
            }
        };
        let is_wanted = |test: &&Test| when == When::Always || needs_values(test);
        if let Some(failed) = outcome.failed_tests(options).find(is_wanted) {
            return self.replay(failed, place, run, outcome);
        }
        if outcome.end != End::Interrupted {
            return self.replay(outcome.tests.first().filter(|_| when == When::Always)?, place, run, outcome);
        }
        // A run that was only slow has no such request, and is not worth a replay.
        let of_events = Detailed::of_end(outcome, options)?;
        let running = outcome.tests.iter().find(|test| test.verdict == Verdict::Unknown);
        let replayed = running.and_then(|test| self.replay(test, place, run, outcome));
        replayed.filter(|it| it.provenance().is_some_and(|provenance| provenance.request.is_some())).or(Some(of_events))
    }

    fn replay(&self, test: &Test, place: &Place, run: &Run<'_>, outcome: &Outcome) -> Option<Detailed> {
        let directory = place.path().join(DIRECTORY);
        let provenance = self
            .session
            .options
            .observer
            .phase("replaying with values", || self.provenance_of(test, outcome, run, &directory));
        if provenance.is_err() {
            let _ = fs::remove_dir_all(&directory);
        }
        (!self.session.is_interrupted())
            .then(|| Detailed::new(test, &outcome.report_of(test), Some(directory), provenance))
    }

    fn provenance_of(
        &self,
        test: &Test,
        outcome: &Outcome,
        run: &Run<'_>,
        directory: &Path,
    ) -> Result<Provenance, String> {
        let settings = &self.session.checker.settings;
        let project = self.project.as_ref().ok_or("it is not Go")?;
        let overlay = self.instrument_values(project).map_err(|error| error.to_string())?;
        if !overlay.statements().is_file() {
            return Err("the rewriter wrote no table of statements".into());
        }
        let is_endless = matches!(outcome.end, End::TookTooLong(_) | End::Interrupted);
        let original = Vec::from_iter(outcome.reports[test.findings.0].traces.iter().map(|it| PathBuf::from(&it.path)));
        let raft = healthy_raft(&original, &outcome.report_of(test));
        let left_out = Vec::from_iter(raft.and_then(|src| values::package_of(&overlay.statements(), &src)));
        let time_limit = Some(if is_endless { ENDLESS_LIMIT } else { TIME_LIMIT });
        let build = Build { is_simulated: true, overlay: Some(overlay), time_limit, ..Build::default() };
        let record = |alone: bool, extent: &Extent| {
            let run = Run {
                test: run.test.or(alone.then_some(&test.name)),
                echo: false,
                allowance: None,
                has_started: None,
                jobs: None,
                time_limit: run.time_limit.filter(|_| !is_endless),
                ..*run
            };
            let (file, end) = self.record(&build, &run, (directory, &test.id), extent)?;
            // Where real time ended a run, its events are not comparable. Further replays are of the same program.
            let is_compared = !is_endless && extent.last.is_none();
            match is_compared.then(|| compare::difference(&original, slice::from_ref(&file), Some(&test.id))).flatten()
            {
                Some(_) if matches!(end, End::TookTooLong(_)) => {
                    Err(format!("the replay was stopped after {} s, before the failure", TIME_LIMIT.as_secs()))
                }
                Some(difference) => Err(format!("with all statements recorded, the replay differed: {difference}")),
                None => Ok(file),
            }
        };
        // An argument can also reach the program through the linker.
        let conceals_all = shell::has_private_arguments(&self.session.command) || has_private_values(&original);
        let mut extent =
            Extent { ends_at_hang: matches!(outcome.end, End::Hung(_)), left_out, last: None, conceals_all };
        let mut alone = true;
        loop {
            let file = match record(alone, &extent) {
                // The test may depend on those before it.
                Err(_) if alone && !test.ran_alone && outcome.tests.len() > 1 => {
                    alone = false;
                    continue;
                }
                file => file?,
            };
            let (trace, problems) = read::read(&[file]).map_err(|error| error.to_string())?;
            let (replay, facts) = (Replay::open(directory)?, Facts::new(&trace, &problems));
            let report = report::check_facts(&facts, &settings.options);
            let Some((event, _)) = start_of_failure(&facts, &report) else { return Ok(Provenance::default()) };
            // The log keeps only its last records. Further replays end at the failure, and then leave packages out.
            // Each replay of a test that does not end stops at another event.
            if !is_endless && extent.last.replace(event).is_none() && !replay.covers(event) {
                continue;
            }
            let provenance =
                replay.story((&facts, &report), &Question::Failure, 0..PLACES, self.session.source_root())?;
            let unrelated = replay.unrelated_to(&provenance);
            if !provenance.incomplete || unrelated.iter().all(|package| extent.left_out.contains(package)) {
                let saved = private::create(&directory.join(diagram::FILE))
                    .and_then(|mut file| diagram::save(&provenance, &trace, &mut file));
                return saved.map(|()| provenance).map_err(|error| format!("{}: {error}", directory.display()));
            }
            extent.left_out.extend(unrelated);
        }
    }

    /// Runs `build`, and leaves the trace and the values of the process with this test in `directory`. Returns the trace,
    /// and how the run ended.
    fn record(
        &self,
        build: &Build,
        run: &Run<'_>,
        (directory, test): (&Path, &str),
        extent: &Extent,
    ) -> Result<(PathBuf, End), String> {
        let unusable = |error: io::Error| format!("{}: {error}", directory.display());
        let _ = fs::remove_dir_all(directory);
        let place = Place::new(Some(directory), Path::new(""))?;
        let prefix = std::path::absolute(directory.join("process")).map_err(unusable)?;
        let limit = extent.last.map_or(u32::MAX, |event| event.0.saturating_add(1));
        let left_out = String::from_iter(extent.left_out.iter().map(|(first, last)| format!(",{first},{last}")));
        // Without garbage collection, no two objects have the same address.
        let own = [
            (VARIABLE, format!("{} {limit}{left_out}", prefix.display())),
            (CONCEAL, if extent.conceals_all { "all" } else { "redacted" }.into()),
            ("GOGC", "off".into()),
            ("GOMEMLIMIT", "700MiB".into()),
            probe::count_all_steps(&prefix),
        ];
        let variables = [run.variables, &own].concat();
        let selection = if run.test.is_some() { Selection::default() } else { self.left_out().selection(false) };
        let attempt = self
            .attempt(build, &selection, &place, &Run { variables: &variables, ..*run })
            .map_err(|error| error.to_string())?;
        if extent.ends_at_hang {
            self.check(&place, attempt.end, run).map_err(|error| error.to_string())?;
        }
        let file = probe::keep_trace_of(test, &place)?;
        let written = prefix.with_extension(process_of(&file).unwrap_or_default().to_string());
        let statements = build.overlay.as_ref().map(|overlay| overlay.statements()).unwrap_or_default();
        values::collect(directory, &statements, &written).map_err(unusable)?;
        probe::collect_steps(directory, &statements, &written).map_err(unusable)?;
        let covered = files::Extent { counts_all: true, ..files::Extent::default() };
        // The caller compares the events, and drops a replay that differs.
        probe::finish(&self.session, directory, &Original { test, traces: &[], edited: &[] }, attempt.end, covered)
            .map_err(|error| error.to_string())?;
        let left = fs::read_dir(directory).map_err(unusable)?.flatten().map(|entry| entry.path());
        left.filter(|it| it.file_name().is_some_and(|it| it.to_string_lossy().starts_with("process.")) && *it != file)
            .for_each(|file| _ = fs::remove_file(file));
        Ok((file, attempt.end))
    }
}

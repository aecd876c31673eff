//! Checks a finished run: its findings, the result of each test, and the tests that were not recorded.

mod runner;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use peerscope_detect::detect::custom::Timing;
use peerscope_detect::detect::registry;
use peerscope_detect::finding::{Class, Gap, Severity, TEST_FAILED};
use peerscope_detect::kinds::GapKind;
use peerscope_detect::recorded;
use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;
use peerscope_report::report::custom::kept;
use peerscope_report::report::escape::quoted;
use peerscope_report::report::instrumentation::unchecked::{self, Unchecked};
use peerscope_report::report::verdicts::{self, Verdict};
use peerscope_report::report::{self, GapNote, Options, Report};
use peerscope_report::settings::Settings;
use peerscope_trace::model::{TestId, Trace};
use peerscope_trace::{parallel, read};

use self::runner::Runner;
use super::captured::Tail;
use super::go::packages::Packages;
use super::go::races;
use super::place::Place;
use super::private;
use super::processes::{self, Group, Process, Role};
use super::recording::{self, Missing, Recorded, Unrecorded};
use super::run::Run;
use super::simulation::refusal;
use super::supervisor::End;
use super::transcript::Transcript;
use crate::Error;

/// The subdirectory of a run for the child processes of tests that passed, which a later `check` must not count either.
pub const CHILDREN: &str = "children";

/// Traces below this size are checked on one thread. That includes those of most scenarios.
const SMALL_BYTES: u64 = 4 << 20;

/// An endless simulation soon fills its trace. Only this much of it is checked, which bounds the time and the memory.
const CUT_OFF_BYTES: u64 = 32 << 20;

/// One execution of a test.
pub struct Test {
    pub name: String,
    /// Its ID in the trace, which differs between repetitions.
    pub id: String,
    /// The result that the test itself reported, regardless of findings.
    pub verdict: Verdict,
    pub duration_ns: Option<u64>,
    /// An index into [`Outcome::reports`], and the indexes of the test's findings in that report.
    pub findings: (usize, Vec<usize>),
    /// Whether it had a process of its own in a split suite.
    pub ran_alone: bool,
    /// Whether it used files while other processes of ours were running.
    pub may_be_disturbed: bool,
    pub binary: RecordedBinary,
}

/// What the processes of a trace have recorded about their program. It tells tests of one name apart.
#[derive(Clone)]
pub struct RecordedBinary {
    /// The working directories. In Go, that is the package's.
    pub directories: Vec<String>,
    pub programs: Vec<String>,
}

impl RecordedBinary {
    fn of(trace: &Trace) -> RecordedBinary {
        let texts = |key| {
            let mut all = Vec::new();
            for source in trace.sources() {
                if let Some(Value::Text(text)) = source.header.meta(key) {
                    all.push(text.to_string());
                }
            }
            all.dedup();
            all
        };
        RecordedBinary { directories: texts("directory"), programs: texts("program") }
    }
}

pub struct Outcome {
    pub end: End,
    /// The recorded tests.
    pub tests: Vec<Test>,
    /// One for each independent group of processes; empty if there is no trace.
    pub reports: Vec<Report>,
    /// The trace of each report. They are kept only for a run with a plan.
    pub traces: Vec<Trace>,
    /// Why the traces cannot be read.
    pub unreadable: Option<read::Error>,
    /// The traces and converted race reports that were considered.
    pub files: Vec<PathBuf>,
    pub races: Vec<PathBuf>,
    pub unrecorded: Vec<Unrecorded>,
    /// The tests that did not run, because they cannot be simulated.
    pub left_out: Vec<Unrecorded>,
    /// The tests that cannot be simulated and ran in real time instead.
    pub real_time: Vec<Unrecorded>,
    /// What the run itself says that it could not check at all.
    pub unchecked: Vec<Unchecked>,
    /// The tests that only their runner has reported, with their results.
    pub without_events: Vec<(String, Verdict)>,
    /// Describes those that have run, if others have events.
    pub silent: Option<String>,
    /// Errors in the child processes of tests that passed.
    pub notes: Vec<String>,
    /// The compiler's messages, if the build failed.
    pub build_failure: Option<Tail>,
    /// The virtual time that its simulated processes covered.
    pub simulated_ns: u64,
    /// Whether a failed test was so busy that the simulator added to its time.
    pub was_slowed: bool,
    /// Whether tests ran in processes of their own, each with its own report.
    pub is_split: bool,
    /// Whether all tests are known to have run, even if one of them was stopped.
    pub has_run_all: bool,
    /// Whether the result of the doc tests has been added.
    pub has_doc_tests: bool,
    /// Whether a simulated test wrote outside its temporary directory, where it could disturb other runs.
    pub has_written: bool,
    /// Whether it is a run of a lab's tester.
    pub is_lab: bool,
    /// Whether one of its tests has started the nodes of a scenario.
    pub has_nodes: bool,
    /// Whether it is a scenario in a batch, whose process had run others before.
    pub has_followed_others: bool,
    /// The full names of the Go subtests that the run reached, if it was asked for them.
    pub subtests: Vec<String>,
}

impl Outcome {
    /// Whether a test has begun while another of its process was running.
    pub fn has_parallel_tests(&self) -> bool {
        self.traces.iter().any(|trace| {
            let kinds = Vec::from_iter(trace.events_of(&[Kind::TestBegin, Kind::TestEnd]).filter_map(|it| it.kind()));
            kinds.windows(2).any(|pair| pair == [Kind::TestBegin; 2])
        })
    }

    /// The kinds of choice that the seed has made, if the simulator has recorded them.
    pub fn choices(&self) -> Option<BTreeSet<&str>> {
        let mut all = BTreeSet::new();
        for source in self.traces.iter().flat_map(|trace| trace.sources()) {
            let Value::Text(kinds) = source.header.meta("choices")? else { return None };
            all.extend(kinds.split_whitespace());
        }
        (!self.traces.is_empty()).then_some(all)
    }

    /// A run that has recorded nothing.
    pub fn new(end: End) -> Outcome {
        Outcome {
            end,
            tests: Vec::new(),
            reports: Vec::new(),
            traces: Vec::new(),
            unreadable: None,
            files: Vec::new(),
            races: Vec::new(),
            unrecorded: Vec::new(),
            left_out: Vec::new(),
            real_time: Vec::new(),
            unchecked: Vec::new(),
            without_events: Vec::new(),
            silent: None,
            notes: Vec::new(),
            build_failure: None,
            simulated_ns: 0,
            was_slowed: false,
            is_split: false,
            has_run_all: false,
            has_doc_tests: false,
            has_written: false,
            is_lab: false,
            has_nodes: false,
            has_followed_others: false,
            subtests: Vec::new(),
        }
    }

    /// Frees the traces, unless a search will learn from them.
    pub(super) fn with_traces_for(self, run: &Run<'_>) -> Outcome {
        if run.is_provoked() { self } else { Outcome { traces: Vec::new(), ..self } }
    }

    /// Turns a run in `place` into an error if none of its tests could be simulated.
    pub(super) fn unless_all_left_out(self, place: &Place) -> Result<Outcome, Error> {
        match self.left_out.first() {
            Some(tests) if self.tests.is_empty() && self.end == End::Status(0) => {
                place.clear(&[]);
                Err(Error::Refused(tests.cause.trim_start_matches(refusal::PREFIX).into()))
            }
            _ => Ok(self),
        }
    }

    /// Whether the command passed because its filter matches no test.
    pub fn matches_nothing(&self) -> bool {
        self.unrecorded.iter().any(|tests| tests.kind == Missing::NoMatch)
    }

    pub fn has_failed(&self, options: &Options) -> bool {
        self.end.is_failure() || self.reports.iter().any(|report| report.fails(options))
    }

    /// The tests that failed, have a finding that counts, or were running when the command failed.
    pub fn failed_tests<'o>(&'o self, options: &'o Options) -> impl Iterator<Item = &'o Test> {
        self.tests.iter().filter(|test| match test.verdict {
            Verdict::Failed => true,
            Verdict::Unknown if self.end.is_failure() => true,
            _ => self.report_of(test).fails(options),
        })
    }

    /// A report with only the findings of `test`.
    pub fn report_of(&self, test: &Test) -> Report {
        let (report, findings) = &test.findings;
        let findings = findings.iter().map(|index| self.reports[*report].findings[*index].clone()).collect();
        Report { findings, ..Report::default() }
    }

    /// Adds another run of the same command, with other tests.
    pub(super) fn append(&mut self, mut other: Outcome) {
        self.end = match (self.end, other.end) {
            (End::Status(0), end) | (End::Status(_), end @ (End::Hung(_) | End::TookTooLong(_))) | (end, _) => end,
        };
        other.tests.iter_mut().for_each(|test| test.findings.0 += self.reports.len());
        self.tests.extend(other.tests);
        self.reports.extend(other.reports);
        self.traces.extend(other.traces);
        self.unreadable = self.unreadable.take().or(other.unreadable);
        self.files.extend(other.files);
        self.races.extend(other.races);
        self.unrecorded.extend(other.unrecorded);
        self.unchecked.extend(other.unchecked);
        self.without_events.extend(other.without_events);
        self.notes.extend(other.notes);
        self.build_failure = self.build_failure.take().or(other.build_failure);
        self.simulated_ns = self.simulated_ns.saturating_add(other.simulated_ns);
        self.was_slowed |= other.was_slowed;
        self.has_nodes |= other.has_nodes;
        self.is_lab |= other.is_lab;
    }

    /// Returns what a simulated run of the user's own tests was asked to check, and could not.
    pub fn unchecked_in_tests(&self) -> impl Iterator<Item = &Unchecked> {
        self.unchecked.iter().filter(|gap| !gap.is_of_lab_scenarios())
    }

    /// Returns why the traces of the run are not complete, if so.
    pub fn flaw_of_recording(&self) -> Option<String> {
        let missing = self.unrecorded.iter().find(|tests| tests.kind != Missing::NoMatch);
        self.unreadable.as_ref().map(ToString::to_string).or(missing.map(|tests| tests.cause.clone()))
    }

    /// Whether tests ran and none of them was recorded.
    pub fn is_untraced(&self) -> bool {
        !self.unrecorded.is_empty() && self.tests.is_empty()
    }
}

pub struct Checker {
    pub settings: Settings,
    /// `None` unless Go code was instrumented.
    pub packages: Option<Packages>,
    /// Whether the command is known to run tests. Other programs need not record anything.
    pub is_test: bool,
}

impl Checker {
    /// Checks what a run had recorded when it was stopped by a signal, or for exceeding its allowance.
    pub fn check_cut_off(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        if run.is_experiment {
            return Ok(Outcome::new(End::Interrupted));
        }
        if let [file] = &place.traces()[..]
            && file.metadata().is_ok_and(|it| it.len() > CUT_OFF_BYTES)
            && Process::read(file.clone()).has_one_writer()
        {
            fs::File::options()
                .write(true)
                .open(file)
                .and_then(|it| it.set_len(CUT_OFF_BYTES))
                .map_err(Error::at(file))?;
        }
        // The tests that it has not reached are not missing from its trace.
        Ok(Outcome { unrecorded: Vec::new(), ..self.check(place, End::Interrupted)? })
    }

    pub fn check(&self, place: &Place, end: End) -> Result<Outcome, Error> {
        let transcript = Transcript::read(place.path());
        let races = races::convert(place, self.settings.options.source_root.as_deref())?;
        let mut traces = place.traces();
        let files = [&traces[..], &races].concat();
        let failed = processes::take_failed(place.path(), &mut traces);
        let builds = self.is_test || self.packages.is_some();
        // A test can kill a process before it has written anything. If that process had tests, the comparison finds them.
        traces.retain(|file| !builds || file.metadata().map_or(true, |it| it.len() > 0));
        let processes = traces.into_iter().map(Process::read).collect();
        let mut recorded = Recorded { processes, failed, ..Recorded::default() };
        let mut groups = processes::groups(&recorded.processes, &races);
        if !builds && groups.len() > 1 {
            groups = vec![Group { role: Role::Main, files: groups.into_iter().flat_map(|it| it.files).collect() }];
        }
        let has_failed = matches!(end, End::Status(1..));
        let build_failure = (builds && has_failed).then(|| build_failure(&transcript, place, &files)).flatten();
        let is_small = files.iter().flat_map(|file| file.metadata()).map(|it| it.len()).sum::<u64>() < SMALL_BYTES;
        let has_written = recorded.processes.iter().any(Process::has_written);
        let is_lab = recorded.processes.iter().any(Process::is_lab);
        let mut outcome = Outcome { files, races, build_failure, has_written, is_lab, ..Outcome::new(end) };
        let runner = Runner::new(&transcript.results, end);
        let add = |group| self.add(group, place, &runner, &mut recorded, &mut outcome);
        outcome.unreadable = parallel::sequential_if(is_small, || groups.into_iter().try_for_each(add).err());
        if let Some(error) = self.settings.options.custom_error() {
            return Err(Error::Other(error));
        }
        if let ([trace], [report]) = (&outcome.traces[..], &outcome.reports[..]) {
            kept::save(place.path(), trace, report, &self.settings.options)
                .map_err(|it| Error::Other(it.to_string()))?;
        }
        if outcome.unreadable.is_none() {
            self.compare(&transcript, &runner, &recorded, &mut outcome);
        }
        Ok(outcome)
    }

    fn add(
        &self,
        group: Group,
        place: &Place,
        runner: &Runner<'_>,
        recorded: &mut Recorded,
        outcome: &mut Outcome,
    ) -> Result<(), read::Error> {
        let (mut trace, problems) = read::read(&group.files)?;
        self.settings.complete(&mut trace);
        let mut report = report::check(&trace, &problems, &self.settings.options);
        if !matches!(outcome.end, End::Status(_)) {
            doubt_invariants(&mut report, &self.settings.options);
        }
        let excused = runner.excuse_panics(&trace, &mut report);
        let partial = partly_recorded(&trace);
        let results = verdicts::of_tests(&trace, &report);
        for file in &group.files {
            let tests = recorded.tests.entry(file.clone()).or_default();
            for test in &results {
                *tests.entry(trace.tests().name(test.id).into_owned()).or_insert(true) &= !partial.contains(&test.id);
            }
        }
        if group.role == Role::ChildOfPassed || group.role == Role::ChildOfFailed && has_only_exited(&trace, &report) {
            outcome.notes.extend(set_aside(&group.files, &report, place.path()));
            outcome.races.retain(|race| !group.files.contains(race));
            return Ok(());
        }
        let binary = RecordedBinary::of(&trace);
        for test in results.into_iter().filter(|test| group.role == Role::Main && !partial.contains(&test.id)) {
            let name = trace.tests().name(test.id).into_owned();
            let own_verdict = test.recorded.map(|(verdict, _)| verdict).filter(|_| !excused.contains(&name));
            let verdict = runner.verdict(&name, own_verdict);
            let (duration_ns, findings) = (test.recorded.map(|(_, ns)| ns), (outcome.reports.len(), test.findings));
            outcome.tests.push(Test {
                name,
                id: trace.tests().id(test.id).to_string(),
                verdict,
                duration_ns,
                findings,
                ran_alone: false,
                may_be_disturbed: false,
                binary: binary.clone(),
            });
        }
        if !matches!(outcome.end, End::Status(_)) || trace.sources().iter().any(|it| it.stopped_ns().is_some()) {
            // The traces of a run that was stopped are complete up to that point, and the summary reports the stop.
            report.gaps.retain(|gap| !matches!(gap.kind, GapKind::Ends(_)));
        }
        if let Some(source) = trace.sources().iter().find(|source| source.header.meta("simulated").is_some()) {
            let end = trace.events().next_back().map(|last| last.ts()).max(source.stopped_ns());
            outcome.simulated_ns = outcome.simulated_ns.saturating_add(end.unwrap_or(0));
            outcome.has_nodes |= peerscope_detect::nodes::starts(&trace).next().is_some();
            outcome.was_slowed |= trace.events_with_field(&[Kind::Log], "slowed").next().is_some();
        }
        outcome.unchecked.extend(unchecked::find(&trace));
        outcome.reports.push(report);
        outcome.traces.push(trace);
        Ok(())
    }

    fn compare(&self, transcript: &Transcript, runner: &Runner<'_>, recorded: &Recorded, outcome: &mut Outcome) {
        outcome.unrecorded = recorded.missing(transcript, self.packages.as_ref(), self.is_test);
        if outcome.end == End::Status(0) && outcome.unrecorded.is_empty() && outcome.tests.is_empty() {
            if transcript.matches_nothing() {
                outcome.unrecorded.push(Unrecorded::no_match());
            } else if self.is_test && outcome.reports.is_empty() {
                outcome.unrecorded.push(Recorded::nothing());
            }
        }
        let mut verdicts = Vec::from_iter(outcome.tests.iter_mut().map(|test| (&*test.name, &mut test.verdict)));
        outcome.without_events = runner.complete(&mut verdicts, &outcome.unrecorded);
        let ran = outcome.without_events.iter().filter(|(_, verdict)| *verdict != Verdict::Skipped);
        let silent = Vec::from_iter(ran.map(|(name, _)| name.clone()));
        outcome.silent = (!outcome.tests.is_empty() && !silent.is_empty()).then(|| recording::listed(&silent, "test"));
    }
}

fn build_failure(transcript: &Transcript, place: &Place, traces: &[PathBuf]) -> Option<Tail> {
    let has_messages = !transcript.compiler_messages.is_empty();
    // `go build` prints no summary, only the package and its errors.
    let has_failed =
        transcript.has_build_failure || has_messages && traces.is_empty() && transcript.packages.is_empty();
    let messages = || transcript.compiler_messages.join("\n");
    has_failed
        .then(|| if has_messages { Tail(messages()) } else { super::transcript::compiler::cargo_errors(place.path()) })
}

/// The tests that may have lost events. A file with one writer loses only its end, so tests that ended there are complete.
fn partly_recorded(trace: &Trace) -> BTreeSet<TestId> {
    if trace.sources().iter().all(|source| source.lost_events == 0) {
        return BTreeSet::new();
    }
    let lossy = trace.events().filter(|event| trace.source(event.source()).lost_events > 0);
    let mut open: BTreeSet<_> = lossy.filter_map(|event| Some((event.test()?, event.source()))).collect();
    for end in trace.events_of(&[Kind::TestEnd]).filter(|end| trace.source(end.source()).header.one_writer) {
        end.test().inspect(|test| _ = open.remove(&(*test, end.source())));
    }
    open.into_iter().map(|(test, _)| test).collect()
}

/// Whether a child has no error apart from ending its test with an exit, as a test that acts as a helper program does.
fn has_only_exited(trace: &Trace, report: &Report) -> bool {
    let mut failed = trace.events_of(&[Kind::TestEnd]).filter(|end| end.field("verdict") == Some("fail")).peekable();
    // The recorder gives this reason only if the test has not failed before.
    failed.peek().is_some()
        && failed.all(recorded::is_exit)
        && report.findings.iter().all(|it| it.severity != Severity::Error || it.detector == TEST_FAILED)
}

/// Moves the files of a passed test's children out of the run. Returns a note if they have errors beyond how they ended.
fn set_aside(files: &[PathBuf], report: &Report, run: &Path) -> Option<String> {
    let directory = run.join(CHILDREN);
    let _ = private::create_dir_all(&directory);
    let moved = |file: &PathBuf| {
        let target = directory.join(file.file_name().unwrap_or_default());
        quoted(if fs::rename(file, &target).is_ok() { &target } else { file }).to_string()
    };
    let paths: Vec<_> = files.iter().map(moved).collect();
    let mut errors = report.findings.iter().filter(|it| it.severity == Severity::Error && it.caused_by.is_empty());
    let error = errors.find(|finding| !matches!(finding.detector, TEST_FAILED | registry::TASK_PANICKED))?;
    Some(format!(
        "{} in a child process of a test that passed; see `peerscope check {}`",
        error.detector,
        paths.join(" ")
    ))
}

/// An invariant in SQL or Python cannot know that we have stopped the run before the event which it misses.
fn doubt_invariants(report: &mut Report, options: &Options) {
    for finding in &mut report.findings {
        let detector = finding.detector;
        if options.thresholds.find_custom(detector).is_some_and(|it| it.timing() == Timing::Unknown) {
            (finding.class, finding.severity) = (Class::Suspected, Severity::Info);
            let why = format!("invariant `{detector}`, which fails in a run that was stopped early");
            report.gaps.push(GapNote::new(detector, Gap::everywhere(why)));
        }
    }
}

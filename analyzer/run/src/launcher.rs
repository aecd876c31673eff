//! Builds a command once, as the kind of [`Target`] that suits it.

#[cfg(target_os = "linux")]
mod batch;
mod command;
pub mod detailed;
mod kept;
mod linking;
mod meter;
mod parts;
pub mod probe;
mod refused;
mod rust;
mod stall;
mod variants;
mod vet;

use std::ffi::OsString;
use std::path::Path;

use peerscope_replay::executions::files::Extent;
use peerscope_report::settings::Settings;

use self::command::CommandTarget;
use self::detailed::{Detailed, When};
use self::probe::{Original, Probe};
use self::rust::RustTarget;
use super::captured::Tail;
use super::outcome::{Checker, Outcome};
use super::place::Place;
use super::program::Program;
use super::rust::cargo;
use super::session::{Options, Session};
use super::supervisor::End;
use super::target::{Run, Target};
use super::{Error, go};

pub enum Launcher {
    /// Go code, or any command that runs as it is.
    Command(Box<CommandTarget>),
    /// A simulated Cargo command, whose binaries run without it.
    Rust(Box<RustTarget>),
}

impl Launcher {
    /// Instruments and builds `command`. Call it before starting threads, because it blocks signals until
    /// [`Launcher::release`].
    pub fn new(
        command: Vec<OsString>,
        go: go::Instrument,
        settings: Settings,
        options: Options,
    ) -> Result<Launcher, Error> {
        Launcher::build(command, go, settings, options, false)
    }

    /// The same, but later builds and all quotes use the source as it is now, even if it is edited.
    pub fn keeping_source(
        command: Vec<OsString>,
        go: go::Instrument,
        settings: Settings,
        options: Options,
    ) -> Result<Launcher, Error> {
        Launcher::build(command, go, settings, options, true)
    }

    fn build(
        command: Vec<OsString>,
        go: go::Instrument,
        mut settings: Settings,
        mut options: Options,
        keeps_source: bool,
    ) -> Result<Launcher, Error> {
        options.repeated.extend(go.words());
        let Options { simulate, runs_doc_tests, observer, .. } = options;
        let prepare =
            || Program::prepare(&command, go.project(&command), &settings, simulate, runs_doc_tests, observer);
        let prepared = if keeps_source { kept::prepare(prepare) } else { prepare().map(|program| (program, None)) };
        let (program, snapshot) = prepared.map_err(|error| match error {
            Error::Refused(cause) => Error::Refused(options.advise(&cause, &command)),
            other => other,
        })?;
        settings.options.source_root = program.source_root().or(settings.options.source_root);
        let checker = Checker {
            settings,
            packages: if let Program::Go(_, overlay) = &program { Some(overlay.packages(&command)) } else { None },
            is_test: options.first.is_none() || go::is_test(&command) || cargo::command::is_test(&command),
        };
        let mut session = Session::new(command, options, checker);
        session.snapshot = snapshot;
        session.built = kept::inputs_of(&program);
        Ok(match program {
            Program::Go(project, overlay) => {
                let lacks_vet = go::unchecked::of(&session.command, &overlay).vet;
                let rejection = if lacks_vet { vet::failure(&session)? } else { None };
                let mut target = CommandTarget::new(session, Some((project, overlay)));
                target.rejection = rejection;
                Launcher::Command(target.into())
            }
            Program::Plain => Launcher::Command(CommandTarget::new(session, None).into()),
            Program::Simulated(suite) => Launcher::Rust(RustTarget::new(session, suite).into()),
        })
    }

    pub fn target(&self) -> &dyn Target {
        match self {
            Launcher::Command(target) => &**target,
            Launcher::Rust(target) => &**target,
        }
    }

    pub fn session(&self) -> &Session {
        self.target().session()
    }

    /// The compiler's messages, if the code does not build. For a command such as `make`, finding out takes a run.
    pub fn build_failure(&self) -> Result<Option<Tail>, Error> {
        match self {
            Launcher::Command(target) => target.build_failure(),
            Launcher::Rust(target) => Ok(target.suite.build_failure.clone().map(Tail)),
        }
    }

    /// Links the Go tests once, for a caller that is about to run them many times.
    pub fn prepare_many_runs(&mut self) {
        if let Launcher::Command(target) = self {
            target.build_binaries();
        }
    }

    /// The same for a search. Returns the packages that it must leave out, each with a message of the compiler.
    pub fn prepare_search(&mut self) -> Vec<(String, String)> {
        let Launcher::Command(target) = self else { return Vec::new() };
        target.is_search = true;
        target.build_binaries();
        target.build.prebuilt.as_ref().map(|it| it.broken()).unwrap_or_default()
    }

    /// Builds what a run with [`Run::jobs`] needs. Without that, it is one start of the command.
    pub fn prepare_parts(&mut self) {
        if matches!(self, Launcher::Command(target) if target.may_split()) {
            self.prepare_many_runs();
        }
    }

    /// As [`Target::run`], even if all tests are left out.
    pub fn run_any(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        match self {
            Launcher::Command(target) => target.run_any(place, run),
            Launcher::Rust(target) => target.run_any(place, run),
        }
    }

    /// Executes a run in real time, and leaves its check to the caller.
    pub fn execute(&self, place: &Place, run: &Run<'_>) -> Result<End, Error> {
        match self {
            Launcher::Command(target) => target.execute(place, run),
            Launcher::Rust(target) => Ok(target.run_any(place, run)?.end),
        }
    }

    /// What the user's command would also run, but a search does not.
    pub fn unsearched(&self) -> Vec<String> {
        match self {
            Launcher::Command(target) => target.unsearched(),
            Launcher::Rust(_) => Vec::new(),
        }
    }

    /// Says why `go vet` stops the user's command, if a search runs the tests in spite of that.
    pub fn vet_failure(&self) -> Option<String> {
        match self {
            Launcher::Command(target) => target.describe_vet_failure(),
            Launcher::Rust(_) => None,
        }
    }

    /// The kind of bug that neither the user's command nor a search looks for.
    pub fn not_asked(&self) -> Option<&'static str> {
        match self {
            Launcher::Command(target) => {
                target.lacks_race_detector().then_some("data races; Go's -race flag finds them")
            }
            Launcher::Rust(_) => Some("races on plain memory, and memory orderings weaker than SeqCst"),
        }
    }

    /// What a search has not checked because files have changed since its build.
    pub fn gaps_from_edits(&self) -> Vec<String> {
        let root = self.session().source_root().unwrap_or(Path::new(""));
        self.session().snapshot.iter().flat_map(|snapshot| snapshot.gaps(root)).collect()
    }

    /// Adds the result of the doc tests, which have run with the build, to the run in `directory`.
    pub fn add_doc_tests(&self, directory: &Path, outcome: &mut Outcome) {
        if let Launcher::Rust(target) = self {
            target.add_doc_tests(directory, outcome);
        }
    }

    /// Replays the first failed test of `run`, which was recorded in `place`. A Rust test is replayed only if it has
    /// stalled. Otherwise it gets a provenance from its events alone, as does a test in real time.
    pub fn replay_in_detail(&self, place: &Place, run: &Run<'_>, outcome: &Outcome, when: When) -> Option<Detailed> {
        match self {
            _ if when == When::Never || self.session().is_interrupted() || outcome.build_failure.is_some() => None,
            Launcher::Command(target) if self.session().is_go() && run.seed.is_some() => {
                target.detailed(place, run, outcome, when)
            }
            Launcher::Rust(_)
                if run.seed.is_some()
                    && let Some(stall) = self.stall(place, run, outcome) =>
            {
                Some(stall)
            }
            // The loops of a lab's tester explain nothing.
            _ if self.session().is_go() || outcome.is_lab => Detailed::of_end(outcome, self.session().checks()),
            _ => Detailed::of_loops(outcome, self.session().checks())
                .or_else(|| Detailed::of_end(outcome, self.session().checks())),
        }
    }

    /// Repeats `run`, and leaves a recording of what `probe` asks for in `directory`. Without a `probe`, that has all
    /// statements and values, which only Go can record.
    pub fn probe(
        &self,
        probe: Option<&Probe>,
        run: &Run<'_>,
        original: &Original<'_>,
        directory: &Path,
    ) -> Result<(), Error> {
        let run = Run { echo: false, allowance: None, has_started: None, jobs: None, ..*run };
        let end = match (self, probe) {
            (Launcher::Command(target), _) => target.probe(probe, &run, original.test, directory)?,
            (Launcher::Rust(target), Some(probe)) => target.probe(probe, &run, original.traces, directory)?,
            (Launcher::Rust(_), None) => return Err(Error::Other("only Go records all values of a run".into())),
        };
        let extent =
            Extent { counts_all: probe.is_none(), probe: probe.cloned().unwrap_or_default(), ..Extent::default() };
        probe::finish(self.session(), directory, original, end, extent)
    }

    /// Removes the build's files, and lets signals end the process again. No run can follow.
    pub fn release(&mut self) {
        if let Launcher::Command(target) = self {
            #[cfg(target_os = "linux")]
            target.batches.clear();
            target.build.prebuilt = None;
        }
        self.session().release();
    }
}

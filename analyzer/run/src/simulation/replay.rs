//! The command that repeats a simulated run, and the check that it does.

use std::ffi::OsString;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fs};

use peerscope_report::report::escape::{Escaped, quoted};
use serde::{Deserialize, Serialize};

use crate::outcome::{Outcome, Test};
use crate::place::Place;
use crate::session::Session;
use crate::simulation::recipe::{Arguments, Recipe};
use crate::simulation::{compare, hangs};
use crate::supervisor::End;
use crate::target::{Run, Sharing, Target};
use crate::{Error, shell};

/// The default of `peerscope test --stall`.
const DEFAULT_STALL: Duration = Duration::from_secs(2);

/// The variable from which madsim takes its first seed.
pub const MADSIM_SEED: &str = "MADSIM_TEST_SEED";

const USUAL_CAUSES: &str = "this usually comes from input that the seed does not control: files that an earlier run wrote, \
    process IDs, temporary names, pointer addresses, finalizers or cgo";

/// How to repeat a run. Soak journals store it.
#[derive(Clone, Default, Deserialize, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Replay {
    /// A `peerscope test` command, quoted for a shell.
    pub command: String,
    /// The command's working directory.
    directory: String,
    /// Whether the command was run, and gave the same events.
    pub verified: bool,
    /// Where its events differed.
    pub difference: Option<String>,
    /// Whether it passed, although the first run failed.
    #[serde(skip)]
    pub has_passed: bool,
    /// The failed test, if it does not repeat without the other tests.
    needs_suite: Option<String>,
    /// The words of the command, if the run is simulated.
    #[serde(skip)]
    arguments: Option<Arguments>,
}

impl Replay {
    /// The command that repeats `run`, unverified. `options` are added to those of `peerscope test`, such as `--schedule FILE`.
    pub fn new(target: &dyn Target, run: &Run<'_>, outcome: &Outcome, options: &[OsString]) -> Replay {
        let date = target.session().date(run).to_string();
        let seed =
            run.seed.map(|seed| ["--date", &date, "--simulate", "--seed", &seed.to_string()].map(OsString::from));
        let mut own: Vec<OsString> = seed.into_iter().flatten().chain(options.iter().cloned()).collect();
        // Tests that ran in one process can have affected each other. A schedule implies one process.
        let is_one_process = !run.others.is_empty() || run.test.is_none() && !outcome.is_split;
        let has_schedule = options.iter().any(|word| word == "--schedule");
        if is_one_process && run.seed.is_some() && !has_schedule && target.sharing() == Sharing::WithoutJobs {
            own.extend(["-j".into(), "1".into()]);
        }
        let stall = target.session().options.stall;
        let has_hang = matches!(outcome.end, End::Hung(_))
            || outcome.reports.iter().any(|report| !hangs::blocked_since(report, 0).is_empty());
        for (option, time) in [
            ("--stall", (has_hang && stall != DEFAULT_STALL).then_some(stall)),
            ("--time-limit", if let End::TookTooLong(limit) = outcome.end { Some(limit) } else { None }),
        ] {
            own.extend(time.into_iter().flat_map(|time| [option.into(), format!("{time:?}").into()]));
        }
        own.extend(target.session().options.repeated.iter().cloned());
        let directory = env::current_dir().unwrap_or_default().to_string_lossy().into_owned();
        let seed = madsim_seed(target, outcome).map(|seed| format!("{MADSIM_SEED}={seed} MADSIM_TEST_NUM=1 "));
        let words = target.command(run).unwrap_or_else(|| target.session().words(run));
        let command = seed.unwrap_or_default() + &shell::command("test", &own, &words);
        let arguments = run.seed.map(|_| Arguments { options: own, command: words });
        Replay { command, directory, arguments, ..Replay::default() }
    }

    /// Leaves the command in the `folder` of its run, for later questions about that run.
    pub fn save(&self, folder: &Path, outcome: &Outcome, session: &Session) -> Result<(), Error> {
        match &self.arguments {
            Some(arguments) if outcome.build_failure.is_none() => Recipe::save(folder, arguments, outcome, session),
            _ => Ok(()),
        }
    }

    /// As [`Replay::new`], if a test failed under madsim.
    pub fn of_madsim(target: &dyn Target, run: &Run<'_>, outcome: &Outcome) -> Option<Replay> {
        madsim_seed(target, outcome).map(|_| Replay::new(target, run, outcome, &[]))
    }

    /// Repeats `run`, which was recorded in `place`, and compares the events. If `test` repeats alone, the command runs only
    /// that test. `options` are as in [`Replay::new`].
    pub fn verified(
        target: &dyn Target,
        run: &Run<'_>,
        (place, outcome): (&Place, &Outcome),
        test: Option<&Test>,
        options: &[OsString],
    ) -> Result<Replay, Error> {
        let mut whole = Replay::new(target, run, outcome, options);
        // Real time decided where such a run ended.
        if matches!(outcome.end, End::Interrupted | End::TookTooLong(_)) {
            return Ok(whole);
        }
        let can_narrow = |test: &&Test| target.command(&Run { test: Some(&test.name), ..*run }).is_some();
        if let Some(test) = test.filter(|_| run.test.is_none()).filter(can_narrow) {
            let alone = Run { test: Some(&test.name), ..*run };
            let narrowed = Replay::new(target, &alone, outcome, options);
            let narrowed = narrowed.compared(target, &alone, (place, outcome), Some(test))?;
            if narrowed.difference.is_none() || test.ran_alone {
                return Ok(narrowed);
            }
            whole.needs_suite = outcome.tests.iter().any(|other| other.name != test.name).then(|| test.name.clone());
        }
        whole.compared(target, run, (place, outcome), test)
    }

    fn compared(
        self,
        target: &dyn Target,
        run: &Run<'_>,
        (place, outcome): (&Place, &Outcome),
        test: Option<&Test>,
    ) -> Result<Replay, Error> {
        // The replays of tests that ran alone can overlap. They need only the traces of the tests with that name.
        let alone = test.filter(|test| test.ran_alone);
        let own_traces = |test: &Test| {
            let namesakes = outcome.tests.iter().filter(|other| other.id == test.id);
            let traces = namesakes.flat_map(|other| &outcome.reports[other.findings.0].traces);
            Vec::from_iter(traces.map(|trace| PathBuf::from(&trace.path)))
        };
        let (traces, test) = (alone.map_or_else(|| place.traces(), own_traces), test.map(|test| &*test.id));
        let name = alone.map_or_else(|| "replay".into(), |test| format!("replay-{}", test.findings.0));
        let directory = Temporary(place.path().join(name));
        let again = Place::new(Some(&directory.0), Path::new("")).map_err(Error::Other)?;
        let jobs = run.jobs.filter(|_| outcome.is_split);
        let repeated = target.run(&again, &Run { echo: false, has_started: None, jobs, ..*run })?;
        if matches!(repeated.end, End::Interrupted | End::TookTooLong(_)) {
            return Ok(self);
        }
        let options = target.session().checks();
        let result = |outcome: &Outcome| if outcome.has_failed(options) { "failed" } else { "passed" };
        let difference = compare::difference(&traces, &again.traces(), test).or_else(|| {
            let (first, second) = (result(outcome), result(&repeated));
            (first != second).then(|| format!("the first run {first}, but the replay {second} with the same events"))
        });
        let has_passed = outcome.has_failed(options) && !repeated.has_failed(options);
        Ok(Replay { verified: difference.is_none(), difference, has_passed, ..self })
    }

    /// Writes the command and the result of its verification, each line after `indent`.
    pub fn write(&self, out: &mut dyn Write, indent: &str) -> io::Result<()> {
        let is_here = env::current_dir().is_ok_and(|here| here == Path::new(&self.directory));
        let cd = if is_here { String::new() } else { format!("cd {} && ", quoted(&self.directory)) };
        writeln!(out, "{indent}replay: {cd}{}", Escaped(&self.command))?;
        match (&self.difference, &self.needs_suite) {
            (Some(difference), _) => {
                writeln!(out, "{indent}        a replay differed: {}", Escaped(difference))?;
                writeln!(out, "{indent}        {USUAL_CAUSES}")
            }
            _ if !self.verified => Ok(()),
            (None, Some(test)) => {
                writeln!(out, "{indent}        verified; {} runs differently without the other tests", Escaped(test))
            }
            (None, None) => writeln!(out, "{indent}        verified: a replay gave the same events"),
        }
    }
}

/// The seed of the first failed test that the madsim adapter recorded, which names it `NAME seed=N`.
fn madsim_seed(target: &dyn Target, outcome: &Outcome) -> Option<u64> {
    let mut failed = outcome.failed_tests(target.session().checks()).filter(|_| !target.session().is_go());
    failed.find_map(|test| test.name.rsplit_once(" seed=")?.1.parse().ok())
}

/// A directory that is removed on drop.
struct Temporary(PathBuf);

impl Drop for Temporary {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

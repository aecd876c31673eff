//! `peerscope test`: runs a test command with tracing enabled, and checks each test.

mod passed;
mod printed;
mod retries;
mod scheduled;
mod suggestion;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs;
use std::io::Write;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::{Duration, Instant};

use peerscope_explore::schedule::Schedule;
use peerscope_report::report::escape::{Escaped, clip};
use peerscope_run::captured::Tail;
use peerscope_run::launcher::Launcher;
use peerscope_run::outcome::{Outcome, Test};
use peerscope_run::place::Place;
use peerscope_run::session::Options;
use peerscope_run::simulation::recipe::Arguments;
use peerscope_run::simulation::replay::Replay;
use peerscope_run::simulation::{digest, earlier};
use peerscope_run::target::{Follower, Run, Target};
use peerscope_run::wrapper::Wrapper;
use peerscope_run::{Error, cache, go, latest};
use peerscope_search::causes::independent;
use peerscope_search::results::Exit;
use peerscope_search::results::run::RunResults;
use peerscope_search::{identity, rerun, saved, schedules};

use self::printed::{Printed, Wanted};
use self::retries::Retries;
use self::scheduled::Applied;
use super::args::selection::Selection;
use super::args::{self, ReportFormat};
use super::live::printer::{self, Printer, Stream};
use super::{Failure, output, progress};

const HELP: &str = "\
This runs the tests once, or replays a failure. To hunt a rare one, use `peerscope search`.

Go code is instrumented through a build overlay, so your files are not changed. Reports of `go test -race` become \
`data-race` findings. Rust tests need no edits either under --simulate; without it, they must record with the peerscope crate.

If a test fails or has warnings, the traces and the command's output are kept in the cache directory, which holds the \
last 20 such runs. Ctrl-C stops the command and checks what it has recorded.

A simulated run without --seed or --schedule first tries the failures in peerscope-failures/.

Examples:
  peerscope test --log --columns -- go test -run 3A
  peerscope test -- go test -race -run 3C
  peerscope test --simulate --seed 7 -- go test -run 3C
  peerscope test -- make raft1
  peerscope test --go always -- ./run-tests.sh
  peerscope test -- cargo test

Exit status:
  0    the command passed, with no errors or denied findings
  1    the command failed or hung, or there are errors or denied findings
  2    invalid arguments, the tests could not be built, started or simulated, or a test was not recorded, is undecided
       or has a part that could not be checked
  130  interrupted before any error, also while saved failures are tried";

/// Run Go or Rust tests with tracing enabled, and check each test
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    /// The test command and its arguments; the `--` before them is optional
    #[arg(value_name = "CMD", required_unless_present = "print_mapping", trailing_var_arg = true)]
    #[arg(value_hint = clap::ValueHint::CommandWithArguments)]
    command: Vec<OsString>,
    /// Record to this new or empty directory; implies --keep
    #[arg(short, long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Keep the traces even if all tests pass
    #[arg(long)]
    keep: bool,
    /// Show the command's output while it runs, and all coverage gaps
    #[arg(short, long)]
    verbose: bool,
    /// Kill the command when a task has been hung for this long; idle tasks are not hung
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = args::duration)]
    stall: Duration,
    /// Kill the command if it takes longer than this, not counting its build
    #[arg(long, value_name = "TIME", value_parser = args::duration)]
    time_limit: Option<Duration>,
    /// Print which fields are recorded as the Raft state, and exit without running CMD
    #[arg(long)]
    print_mapping: bool,
    #[command(flatten)]
    simulation: args::launch::Simulation,
    /// Simulate N processes at a time; unless N is 1, each test of a Go lab has its own [default: the number of CPUs]
    #[arg(short, value_name = "N", value_parser = args::count, requires = "simulate")]
    #[arg(conflicts_with = "schedule")]
    jobs: Option<usize>,
    /// Replay a simulated run even if it passes, and fail if the events differ
    #[arg(long, requires = "simulate")]
    verify: bool,
    /// Save a simulated failure in peerscope-failures/, so that later runs try it first
    #[arg(long)]
    save: bool,
    /// Count a saved failure if a pause shorter than this brings it back, or the pause with which it was saved
    #[arg(long, value_name = "TIME", default_value = args::launch::DEFAULT_PAUSE, value_parser = args::launch::pause)]
    pause: Duration,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    pub(super) format: ReportFormat,
    /// Repeat the preemptions and delays in this file from a search; its seed, date and mode are the defaults
    #[arg(long, value_name = "FILE")]
    schedule: Option<PathBuf>,
    /// Run CMD in place of the test command inside this shell command, such as `make test`, with what that sets up
    #[arg(long, value_name = "LINE")]
    inside: Option<OsString>,
    /// Take the place of its N-th test command [default: 1]
    #[arg(long, value_name = "N", value_parser = args::count, requires = "inside")]
    call: Option<usize>,
    /// Replay a simulated Go failure with all its values recorded; `auto` skips lock deadlocks and data races, and `always`
    /// includes a test that passes
    #[arg(long, value_name = "WHEN", value_enum, default_value_t)]
    values: args::launch::When,
    #[command(flatten)]
    go: args::launch::Go,
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    live: args::lines::Live,
}

/// What to do with a run that is ready to start, instead of executing and checking it.
type Instead<'a> = &'a dyn Fn(&Launcher, &Run<'_>) -> Result<(), Error>;

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    enter(args, None)
}

/// Prepares the run that these arguments describe, and leaves it to `action`.
pub(super) fn with_run(arguments: &Arguments, action: Instead<'_>) -> Result<(), Failure> {
    // A stored run may have this option, whose effect is now the default.
    let mut words = Vec::from_iter(arguments.options.iter().filter(|word| *word != "--together").cloned());
    words.push("--".into());
    words.extend_from_slice(&arguments.command);
    let definition = <Args as clap::Args>::augment_args(clap::Command::new("test").no_binary_name(true));
    let parsed = definition.args_override_self(true).try_get_matches_from(words);
    let args = parsed.and_then(|matches| <Args as clap::FromArgMatches>::from_arg_matches(&matches));
    let args = args.map_err(|error| Failure::Input(format!("the command of this run is invalid: {error}")))?;
    enter(args, Some(action)).map(drop)
}

fn enter(args: Args, instead: Option<Instead<'_>>) -> Result<Exit, Failure> {
    let Some(line) = args.inside.clone() else { return run_command(args, Vec::new(), instead) };
    let mut wrapper = Wrapper::start(&["sh".into(), "-c".into(), line.clone()], progress::STDERR)?;
    let number = args.call.unwrap_or(1);
    let next_call = || {
        wrapper.pass_on();
        wrapper.next_call()
    };
    let Some(call) = std::iter::from_fn(next_call).nth(number - 1) else {
        if wrapper.is_interrupted() {
            return Ok(Exit::INTERRUPTED);
        }
        wrapper.finish(false)?;
        return Err(Failure::Usage(format!("invalid --call `{number}`: expected at most {}", wrapper.calls)));
    };
    let inside = vec!["--inside".into(), line, "--call".into(), number.to_string().into()];
    call.enter(|| run_command(args, inside, instead))?
}

/// `inside` has the options with which a replay gets to the same call of a wrapper.
fn run_command(mut args: Args, inside: Vec<OsString>, instead: Option<Instead<'_>>) -> Result<Exit, Failure> {
    // A replay repeats a failure that a search has found already.
    let is_first_run_in_real_time = !args.simulation.simulate && args.schedule.is_none() && inside.is_empty();
    let repeated = [args.selection.words(), inside].concat();
    let settings = args.selection.settings()?;
    if args.print_mapping {
        if args.command.is_empty() && std::path::Path::new("Cargo.toml").is_file() {
            args.command = vec!["cargo".into(), "test".into()];
        }
        let lines = match !args.command.is_empty() && peerscope_run::rust::cargo::command::is_test(&args.command) {
            true => peerscope_run::rust::cargo::copies::mapping(&args.command, &settings)?,
            false => go::Project::of(&args.command).mapping(&settings, progress::STDERR)?,
        };
        return output::print(Exit::Clean, |out| lines.iter().try_for_each(|line| writeln!(out, "{}", Escaped(line))));
    }
    let stream = if args.format == ReportFormat::Text { Stream::Stdout } else { Stream::Stderr };
    // With --verbose, all output is copied as it is.
    let shows_output = !args.verbose && args.go.instrument().project(&args.command).is_some();
    let printer = args.live.selection()?.map(|selection| Printer::new(selection, stream).showing_output(shows_output));
    let program = PathBuf::from(&args.command[0]);
    let schedule = args.schedule.as_deref().map(|path| schedules::load(path).map(|it| (path, it))).transpose()?;
    if let Some((_, schedule)) = &schedule {
        args.simulation.follow(schedule);
    }
    if args.save && !args.simulation.simulate {
        return Err(Failure::Usage("--save needs --simulate, because only a simulated failure can be repeated".into()));
    }
    let options = Options {
        stall: args.stall,
        time_limit: args.time_limit,
        first: None,
        simulate: args.simulation.simulate,
        date: args::launch::date_or_next(args.simulation.date)?,
        repeated,
        runs_doc_tests: instead.is_none(),
        observer: progress::STDERR,
    };
    let mut launcher = Launcher::new(args.command, args.go.instrument(), settings, options)?;
    // A replay must run nothing but the run that it names.
    let tries_saved = args.simulation.simulate && args.simulation.seed.is_none();
    let saved = if tries_saved { saved::find(launcher.session())? } else { Vec::new() };
    if !saved.is_empty() {
        launcher.prepare_many_runs();
    }
    let seed = args.simulation.choose_seed();
    // The rules of a schedule were found in one process.
    let may_split = args.simulation.simulate && args.jobs != Some(1) && schedule.is_none();
    let jobs = may_split.then(|| args.jobs.unwrap_or_else(args::cores));
    if may_split && instead.is_none() {
        launcher.prepare_parts();
    }
    let fitted = match &schedule {
        Some((path, schedule)) => schedules::fit(path, schedule, launcher.session().source_root())?,
        None => schedules::Fitted::default(),
    };
    let directory = cache::run_directory(args.output.as_deref())?;
    // The replay for a question is no run of the user's, and may be of edited code.
    if instead.is_none() {
        latest::set(launcher.session().source_root(), &directory, Some(&directory));
    }
    let Args { verbose, values, save, format, .. } = args;
    let wanted = Wanted { keep: args.keep || args.output.is_some(), verbose, values, save, format };
    let mut printed = Printed::default();
    if !saved.is_empty() {
        let retries = Retries { saved: &saved, pause: args.pause, jobs: args.jobs, seed, directory: &directory };
        match retries.run(&launcher, &wanted)? {
            ControlFlow::Break(exit) => return Ok(exit),
            ControlFlow::Continue(earlier) => printed = earlier,
        }
    }
    let plan = schedule.is_some().then(|| fitted.install(&directory)).transpose()?;
    let added = Vec::from_iter(schedule.iter().flat_map(|(path, _)| ["--schedule".into(), path.as_os_str().into()]));
    let place = Place::new(Some(&directory), &program).map_err(Failure::Input)?;
    let (begin, has_started) = (Instant::now(), AtomicBool::new(false));
    let status_line = || {
        let phase = if has_started.load(Relaxed) { "testing" } else { "compiling" };
        let last = Tail::read(&directory).0.lines().last().unwrap_or_default().replace('\t', " ");
        format!("{phase}, {} s  {}", begin.elapsed().as_secs(), clip(&Escaped(last).to_string(), 48))
    };
    let wants_values = printer.as_ref().map(|_| (printer::VALUES_VARIABLE, "1".to_owned()));
    let variables = &Vec::from_iter(plan.into_iter().chain(wants_values));
    let has_started = Some(&has_started);
    let mut run = Run { seed, variables, echo: args.verbose, has_started, jobs, ..Run::default() };
    // A saved failure names its tests.
    if let Some(failure) = schedule.as_ref().and_then(|(_, it)| it.failure()) {
        (run.test, run.others, run.shuffle) = (failure.test.as_deref(), &failure.others, failure.shuffle);
        run.binary = identity::binary_of(failure, launcher.target());
    }
    if let Some(action) = instead {
        action(&launcher, &run)?;
        return Ok(Exit::Clean);
    }
    // The lines of replays and second opinions are not printed.
    let printed_run = Run { follower: printer.as_ref().map(|it| it as &dyn Follower), ..run };
    let remove_if_empty = |_: &Error| _ = args.output.is_none().then(|| fs::remove_dir(&directory));
    let detailed;
    let (mut outcome, replays) = if args.simulation.simulate {
        let once = || launcher.run_any(&place, &printed_run).inspect_err(remove_if_empty);
        // A schedule repeats a failure that has had its second opinions.
        let all =
            || if schedule.is_some() { once() } else { rerun::until_fair(launcher.target(), (&place, &run), once) };
        let mut outcome = if args.verbose { all() } else { progress::shown(status_line, all) }?;
        let replays =
            progress::timed("replaying", || replays(launcher.target(), &run, (&place, &outcome), &added, args.verify))?;
        Replay::new(launcher.target(), &run, &outcome, &added).save(&directory, &outcome, launcher.session())?;
        detailed = launcher.replay_in_detail(&place, &run, &outcome, args.values.into());
        if let Some(seed) = seed
            && save
            && outcome.build_failure.is_none()
        {
            let session = launcher.session();
            let sources = schedules::sources(session.source_root());
            for bug in independent::bugs_of(launcher.target(), &run, &outcome) {
                let schedule = Schedule::of(seed, true, &fitted.rules, &sources)
                    .drawing_at(&Vec::from_iter(fitted.drawn_as.lines()), &fitted.drawn_as, &sources)
                    .with_digest(digest::of_failed(&outcome, bug.owner.test.as_deref(), session.checks()));
                let described = saved::describe(schedule, bug.failure, session, &run, &bug.owner);
                saved::save(session.source_root().unwrap_or(Path::new(".")), &described, progress::STDERR)?;
            }
        }
        launcher.target().complete(&place, &printed_run, &mut outcome)?;
        launcher.release();
        (outcome, replays)
    } else {
        let execute = || launcher.execute(&place, &printed_run).inspect_err(remove_if_empty);
        let end = if args.verbose { execute() } else { progress::shown(status_line, execute) }?;
        // From here on, Ctrl-C ends a long check at once.
        launcher.release();
        let outcome = progress::timed("checking", || launcher.session().checker.check(&place, end))?;
        let replays = Vec::from_iter(Replay::of_madsim(launcher.target(), &run, &outcome));
        detailed = launcher.replay_in_detail(&place, &run, &outcome, args.values.into());
        (outcome, replays)
    };
    if let Some(printer) = &printer
        && !outcome.reports.is_empty()
    {
        printer.finish();
    }
    let applied = Applied::new(&fitted.rules, &outcome.reports);
    applied.write_missed(&mut printed.after)?;
    if !outcome.reports.is_empty() {
        let session = launcher.session();
        match (&schedule, outcome.has_failed(session.checks())) {
            (Some(_), true) => {}
            (Some((path, schedule)), false) => passed::write_for_schedule(&mut printed.after, path, schedule, &place)?,
            (None, true) => earlier::remember_all(session, &run, &directory, &outcome),
            (None, false) => passed::write_for_seed(&mut printed.after, session, &run, &place, &outcome)?,
        }
    }
    let is_repeated = applied.is_complete() && outcome.has_failed(launcher.session().checks());
    if let Some((path, schedule)) = schedule.as_ref().filter(|_| is_repeated) {
        scheduled::write_cause(&mut printed.before, (path, schedule), &mut outcome.reports)?;
        if let Some(folder) = path.parent().filter(|_| path.ends_with(schedules::SCHEDULE)) {
            peerscope_search::causes::add_proved(&mut outcome, folder, launcher.session().checks());
        }
    }
    let results = RunResults::new(outcome, Tail::read(&directory), (replays, detailed), launcher.session())?;
    if is_first_run_in_real_time && results.exit() == Exit::Found {
        suggestion::write_search(&mut printed.after, launcher.session())?;
    }
    let keep = wanted.keep || results.need_attention() || printed.has_files;
    if !keep {
        // A later run removes what is left.
        let _ = fs::remove_dir_all(&directory);
    }
    let exit = applied.exit(results.exit());
    applied.write_fired(&mut printed.before)?;
    printed.print(results, keep.then_some(&directory), &wanted, exit)
}

/// How to repeat each failure of a simulated run; with `verify`, also a run that passed.
fn replays(
    target: &dyn Target,
    run: &Run<'_>,
    done: (&Place, &Outcome),
    added: &[OsString],
    verify: bool,
) -> Result<Vec<Replay>, Error> {
    const MAX_TESTS: usize = 5;
    let (outcome, options) = (done.1, target.session().checks());
    if outcome.build_failure.is_some() || outcome.reports.is_empty() || !(verify || outcome.has_failed(options)) {
        return Ok(Vec::new());
    }
    let whole = Replay::new(target, run, outcome, added);
    let mut names = BTreeSet::new();
    let mut failed = outcome.failed_tests(options).filter(|test| names.insert(&test.name));
    let first = Vec::from_iter(failed.by_ref().take(MAX_TESTS));
    let verified = |test: &Test| Replay::verified(target, run, done, Some(test), added);
    let alone = Vec::from_iter(first.iter().filter(|test| test.ran_alone));
    let next = AtomicUsize::new(0);
    let take = || alone.get(next.fetch_add(1, Relaxed)).map(|test| (&test.name, verified(test)));
    let workers = run.jobs.unwrap_or(1).min(alone.len());
    let ready = peerscope_trace::parallel::repeat(workers, || Vec::from_iter(std::iter::from_fn(take)));
    let (mut ready, mut replays) = (BTreeMap::from_iter(ready.into_iter().flatten()), Vec::new());
    for test in &first {
        replays.push(ready.remove(&test.name).unwrap_or_else(|| verified(test))?);
        // That command repeats the other failures too.
        if replays.last().is_some_and(|replay| replay.command == whole.command) && outcome.tests.len() > 1 {
            return Ok(replays);
        }
    }
    if replays.is_empty() {
        replays.push(Replay::verified(target, run, done, None, added)?);
    }
    replays.extend(failed.next().map(|_| whole));
    Ok(replays)
}

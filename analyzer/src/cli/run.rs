//! `peerscope run`: starts a program with tracing enabled, and prints its wait-for graph on request or when it hangs.

mod children;
mod simulated;
mod stacks;

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, IsTerminal, Read, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use peerscope_explore::schedule::Schedule;
use peerscope_format::header::StopReason;
use peerscope_format::{earlier, json, wire};
use peerscope_report::report::escape::quoted;
use peerscope_report::settings::Settings;
use peerscope_run::os::{self, Signals};
use peerscope_run::place::Place;
use peerscope_run::program::Program;
use peerscope_run::rust::cargo;
use peerscope_run::supervisor::Supervisor;
use peerscope_run::target::{Follower, followed};
use peerscope_run::{cache, go, latest, simulation};
use peerscope_search::results::Exit;
use peerscope_search::schedules;
use peerscope_trace::read;

use self::children::{Ended, FETCHED, Family};
use super::live::printer::{self, Printer, Stream};
use super::{Failure, args, input, live, progress};

const HELP: &str = "\
Ctrl-\\ (SIGQUIT) prints the wait-for graph to stderr: what each task waits for, where and for how long, and which \
locks it holds. The program itself ignores SIGQUIT. On Windows, run `peerscope stuck --follow` in another terminal.

A task is hung if nothing can end its wait, by the same rule as in `check`; idle workers and slow tasks are not. \
Each hang is reported once, and again only if it clears and recurs.

SIGTERM, SIGHUP, SIGINT, SIGUSR1 and SIGUSR2 are forwarded to the program. Killing peerscope kills the program too, \
except on macOS.

Examples:
  peerscope run --log --columns -- ./start-cluster.sh
  peerscope run --stall 5s -o traces -- cargo test
  peerscope run --simulate --seed 7 -- cargo run

Exit status: the program's own, or
  124    the program reached --time-limit, or hung in a simulation
  125    invalid arguments, or peerscope itself failed
  126    the program cannot be executed
  127    the program was not found
  128+N  signal N ended the program";

/// Run a program with tracing enabled, and inspect it while it runs
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    /// The program and its arguments; the `--` before them is optional
    #[arg(value_name = "CMD", required = true, trailing_var_arg = true, value_hint = clap::ValueHint::CommandWithArguments)]
    command: Vec<OsString>,
    /// Record to this .pscope file, or to this directory with one file per process [default: NAME.PID.run]
    #[arg(short, long, value_name = "PATH")]
    output: Option<PathBuf>,
    /// Print a report when a task has been hung for this long, such as 5s or 300ms
    #[arg(long, value_name = "TIME", value_parser = args::duration)]
    stall: Option<Duration>,
    /// Kill the program if it takes longer than this
    #[arg(long, value_name = "TIME", value_parser = args::duration)]
    time_limit: Option<Duration>,
    /// Repeat the preemptions and delays in this file from a search; its seed, date and mode are the defaults
    #[arg(long, value_name = "FILE")]
    schedule: Option<PathBuf>,
    /// Start a simulated Rust program or test in gdb
    #[arg(long, conflicts_with_all = ["time_limit", "stall", "native_stacks"])]
    gdb: bool,
    /// Add all threads' stacks to each report, using gdb or eu-stack (pauses the program)
    #[arg(long)]
    native_stacks: bool,
    #[command(flatten)]
    simulation: args::launch::Simulation,
    #[command(flatten)]
    go: args::launch::Go,
    #[command(flatten)]
    live: args::lines::Live,
}

/// Exit statuses as in `env` and `timeout`: 125 if Peerscope failed, 126 if the program cannot be executed, and 127 if
/// it does not exist.
pub(super) const FAILED: Exit = Exit::Status(125);
const NOT_EXECUTABLE: Exit = Exit::Status(126);
const NOT_FOUND: Exit = Exit::Status(127);

/// The exit status after the time limit, as in the `timeout` command.
const STOPPED: u8 = 124;

pub(super) fn run(mut args: Args) -> Result<Exit, Failure> {
    let schedule = args.schedule.as_deref().map(|path| schedules::load(path).map(|it| (path, it))).transpose()?;
    if let Some((_, schedule)) = &schedule {
        args.simulation.follow(schedule);
    }
    let printer = args.live.selection()?.map(|selection| Printer::new(selection, Stream::Stderr));
    let follower = printer.as_ref().map(|it| it as &dyn Follower);
    let date = args::launch::date_or_next(args.simulation.date)?;
    let (path, simulate, project) =
        (Path::new(&args.command[0]), args.simulation.simulate, args.go.project(&args.command));
    let is_rust = simulate && project.is_none() && cargo::command::runs_binaries(&args.command);
    if args.gdb && !is_rust {
        return Err(Failure::Input("--gdb needs --simulate or --schedule, and a Cargo command".into()));
    }
    let settings = if project.is_some() { input::read_settings(None)? } else { Settings::default() };
    let program = Program::prepare(&args.command, project, &settings, simulate, false, progress::STDERR)?;
    let root = program.source_root();
    let scratch = schedule.as_ref().map(|_| cache::Temporary::new("plans")).transpose()?;
    let install = |((path, schedule), scratch): (&(&Path, Schedule), &cache::Temporary)| {
        schedules::fit(path, schedule, root.as_deref())?.install(scratch.path())
    };
    let plan = schedule.as_ref().zip(scratch.as_ref()).map(install).transpose()?;
    let overlay = match program {
        Program::Simulated(suite) => return simulated::run(&suite, &args, date, plan, follower),
        Program::Go(_, overlay) => Some(overlay),
        Program::Plain => None,
    };
    let place = Place::new(args.output.as_deref(), path).map_err(Failure::Input)?;
    let variables = place.variables().map_err(Failure::Input)?;
    move_old_trace(place.path())?;
    latest::set(root.as_deref(), place.path(), Some(place.path()));
    let signals = Signals::block(FETCHED);
    let mut program = Command::new(overlay.as_ref().map_or(path.as_os_str(), |it| it.program(&args.command)));
    program.args(&args.command[1..]).envs(variables);
    if let Some(overlay) = &overlay {
        overlay.apply(&mut program, &place);
    }
    program.envs(simulation::variables(args.simulation.choose_seed(), date, None)).envs(plan);
    if printer.is_some() {
        // A Rust program that printed its lines itself would show them twice.
        program.env(printer::VALUES_VARIABLE, "1").env_remove("PEERSCOPE_LOG");
    }
    if args.native_stacks {
        program.env(stacks::DEBUGGER_VARIABLE, std::process::id().to_string());
    }
    let begin = Instant::now();
    let family = match Family::start(program, &signals) {
        Ok(family) => family,
        Err(error) => {
            place.leave();
            let exit = if error.kind() == io::ErrorKind::NotFound { NOT_FOUND } else { NOT_EXECUTABLE };
            say(&format!("{}: {error}", path.display()));
            return Ok(exit);
        }
    };
    let trigger =
        if cfg!(unix) { "Ctrl-\\".into() } else { format!("`peerscope stuck --follow {}`", quoted(place.path())) };
    say(&format!("recording to {} ({trigger} prints the wait-for graph)", place.path().display()));
    if place.traces_before() > 0 {
        let number = place.traces_before();
        say(&format!("the directory has older traces ({number}); `check` will report on them too"));
    }
    let id = family.job.id();
    let ended = followed(follower, &place, || watch(family, &signals, &place, &args));
    let recorded = place.traces().len();
    if let Some(printer) = &printer
        && recorded > 0
    {
        printer.finish();
    }
    if overlay.is_some() {
        peerscope_run::go::stamps::restore(&place);
        for races in go::races::convert(&place, root.as_deref())? {
            // Without us, Go would have printed the reports.
            let _ = File::open(races.with_extension("txt")).and_then(|mut log| io::copy(&mut log, &mut io::stderr()));
            say(&format!("data races recorded in {}", races.display()));
        }
    }
    summarize(&place, recorded, id, &ended, begin.elapsed());
    // A survivor may not have started recording yet.
    if ended.left.is_empty() {
        place.leave();
    }
    Ok(Exit::Status(ended.status))
}

/// Moves the run that has the trace `path`, because a program with an older recorder would delete it. The recorder
/// itself avoids the files of a run that continues.
fn move_old_trace(path: &Path) -> Result<(), Failure> {
    let target = path.canonicalize().ok().filter(|_| path.is_symlink());
    let path = target.as_deref().unwrap_or(path);
    if !path.metadata().is_ok_and(|file| file.is_file() && file.len() > 0) {
        return Ok(());
    }
    // Old runs are deleted from the folder, so nothing else may get there.
    let mut begin = Vec::new();
    let read = File::open(path).and_then(|file| file.take(wire::FILE_HEAD as u64).read_to_end(&mut begin));
    read.map_err(|error| Failure::Input(format!("{}: {error}", path.display())))?;
    if !wire::FileHead::is_begin(&begin) && !json::is_trace(&begin) {
        let path = path.display();
        return Err(Failure::Input(format!(
            "{path}: refusing to overwrite a file that is not a trace; choose another -o"
        )));
    }
    let siblings = wire::siblings(path);
    let continues = read::is_being_written(path) || siblings.iter().any(|file| read::is_being_written(file));
    if !continues {
        let moved = earlier::move_run(path, &siblings);
        let moved = moved.map_err(|error| Failure::Input(format!("cannot move {}: {error}", path.display())))?;
        say(&format!("moved the previous {} to {}", path.display(), moved.display()));
    }
    Ok(())
}

/// Waits until the command has exited. Meanwhile it handles signals and reports stalls.
fn watch(mut family: Family, signals: &Signals, place: &Place, args: &Args) -> Ended {
    const PAUSE: Duration = Duration::from_millis(100);
    let (mut supervisor, begin) = (Supervisor::new(args.stall, progress::STDERR), Instant::now());
    let stacks_too = |job: &os::Job| {
        if args.native_stacks {
            stacks::print(&place.files_of_running(), job, signals);
        }
    };
    loop {
        match signals.wait(PAUSE) {
            Some(caught) => {
                supervisor.running(place);
                if let Some(ended) = family.hear(caught) {
                    if ended.by_request {
                        supervisor.record_stop(place, StopReason::Signal);
                    }
                    return ended;
                }
                if caught.signal == os::SIGQUIT {
                    report(place);
                    stacks_too(&family.job);
                }
            }
            None if args.time_limit.is_some_and(|limit| begin.elapsed() >= limit) => {
                supervisor.running(place);
                let ended = family.kill(signals);
                supervisor.record_stop(place, StopReason::TimeLimit);
                say("the program reached the time limit, and was killed");
                return Ended { status: STOPPED, ..ended };
            }
            None => {
                if let Some(report) = supervisor.poll(place) {
                    head("stalled");
                    live::print_hang(&report);
                    stacks_too(&family.job);
                }
            }
        }
    }
}

/// Prints the current wait-for graph.
fn report(place: &Place) {
    let files = place.files_of_running();
    match peerscope_run::live::report(&files) {
        Ok(Some(report)) => {
            head("running");
            live::print_hang(&report);
        }
        Ok(None) => say("nothing recorded yet: is the program instrumented with peerscope?"),
        Err(why) => say(&why),
    }
}

/// Prints a heading that separates a report from the program's output. On a terminal, it first ends the line with the
/// echoed `^\`.
fn head(what: &str) {
    let mut err = io::stderr().lock();
    let end = if err.is_terminal() { "\r\n" } else { "" };
    // A failure to write to stderr cannot be reported anywhere.
    let _ = writeln!(err, "{end}--- peerscope: {what} ---");
}

/// Prints what was recorded, and the command that checks it.
fn summarize(place: &Place, recorded: usize, id: os::ProcessId, ended: &Ended, lasted: Duration) {
    let lasted = format!("{}.{} s", lasted.as_secs(), lasted.subsec_millis() / 100);
    let path = quoted(place.path());
    match recorded {
        0 => {
            let built = if ended.status == 0 { "" } else { "did it compile, and " };
            say(&format!(
                "process {id} ran for {lasted} and recorded nothing: {built}is it instrumented with peerscope?"
            ));
        }
        count => {
            let processes = if count == 1 { "1 process".into() } else { format!("{count} processes") };
            say(&format!("{processes} recorded in {lasted}; next: peerscope check {path}"));
        }
    }
    if !ended.left.is_empty() {
        let ids: Vec<_> = ended.left.iter().map(ToString::to_string).collect();
        say(&format!("child processes are still running: {}", ids.join(", ")));
    }
}

fn say(text: &str) {
    input::say(&[text]);
}

//! `peerscope run --simulate` for Cargo commands: runs each binary or test in the foreground, or in gdb.

use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, io};

use peerscope_explore::schedule::Date;
use peerscope_report::report::escape::quoted;
use peerscope_run::captured::Tail;
use peerscope_run::os::{self, Signals};
use peerscope_run::place::Place;
use peerscope_run::rust::cargo::process::{Ending, Process};
use peerscope_run::rust::cargo::suite::Suite;
use peerscope_run::simulation::{self, refusal};
use peerscope_run::supervisor::End;
use peerscope_run::target::{Follower, followed};
use peerscope_run::{cache, latest};
use peerscope_search::results::Exit;

use super::children::{FETCHED, Family};
use super::{Args, FAILED, STOPPED, move_old_trace, say};
use crate::cli::{Failure, live};

const DEFAULT_STALL: Duration = Duration::from_secs(2);

/// The scheduler uses `SIGSYS` for system calls, and a `SIGSEGV` with the code 128 for `rdtsc`.
#[rustfmt::skip]
const GDB: &[&str] = &[
    "gdb", "-q", "-ex", "handle SIGSYS SIGSEGV nostop noprint pass", "-ex", "catch signal SIGSEGV",
    "-ex", "condition 1 $_siginfo.si_code != 128", "--args",
];

/// `plan` is the environment variable of a schedule.
pub(super) fn run(
    suite: &Suite,
    args: &Args,
    date: Date,
    plan: Option<(&str, String)>,
    follower: Option<&dyn Follower>,
) -> Result<Exit, Failure> {
    if let Some(messages) = &suite.build_failure {
        return Err(Failure::Build(Tail(messages.clone())));
    }
    let (count, output) = (suite.units.len(), args.output.as_deref());
    let is_file = output.is_some_and(|path| !path.is_dir() && path.extension().is_some_and(|it| it == "pscope"));
    if count == 0 || count > 1 && (args.gdb || is_file) {
        return Err(Failure::Input(format!("the command selects {count} tests; select one with `-- --exact NAME`")));
    }
    let place = Place::new(output, Path::new(&args.command[0])).map_err(Failure::Input)?;
    move_old_trace(place.path())?;
    latest::set(None, place.path(), Some(place.path()));
    let (seed, signals, begin) = (args.simulation.choose_seed(), Signals::block(FETCHED), Instant::now());
    let mut status = 0;
    for (index, unit) in suite.units.iter().enumerate() {
        let scratch = cache::Temporary::new("runs")?;
        let own = Place::new(Some(scratch.path()), Path::new("")).map_err(Failure::Input)?;
        let mut command = suite.command(unit, if args.gdb { GDB } else { &[] }, None);
        command.envs(own.variables().map_err(Failure::Input)?);
        command.envs(simulation::variables(seed, date, None)).envs(plan.clone());
        let program = command.get_program().display().to_string();
        let unusable = |error: io::Error| Failure::Input(format!("{program}: {error}"));
        let stall = args.stall.unwrap_or(DEFAULT_STALL);
        let mut process = Process::prepare(&mut command, (suite, index), own.path(), seed, stall).map_err(unusable)?;
        let family = os::with_fixed_addresses(|| Family::start(command, &signals)).map_err(unusable)?;
        let id = family.job.id();
        let end = process.serve(|process| supervise(family, process, &signals, args, begin));
        let end = match end.map_or_else(|cause| Ok(Ending::Refused(cause)), |end| process.finish(id, end)) {
            // The user has seen what happened, and may have run the program several times.
            _ if args.gdb => {
                place.leave();
                return Ok(Exit::Clean);
            }
            Ok(Ending::Recorded(end)) => end,
            Ok(Ending::Refused(cause)) => {
                say(&format!("{}{cause}; run it without --simulate", refusal::PREFIX));
                place.leave();
                return Ok(FAILED);
            }
            Err(error) => return Err(unusable(error)),
        };
        // The trace is written when the process has ended.
        followed(follower, &own, || ());
        if let (End::Hung(_), Ok(Some(report))) = (end, peerscope_run::live::report(&own.files())) {
            super::head("hung");
            live::print_hang(&report);
        }
        for trace in own.files() {
            let target =
                if is_file { place.path().into() } else { place.path().join(trace.file_name().unwrap_or_default()) };
            // In a container, each run gets the same process IDs.
            move_old_trace(&target)?;
            fs::copy(trace, &target).map_err(|error| Failure::Input(format!("{}: {error}", target.display())))?;
        }
        status = match end {
            End::Status(0) => status,
            End::Status(own) => u8::try_from(own).unwrap_or(u8::MAX),
            End::Interrupted => 130,
            End::Hung(_) | End::TookTooLong(_) => STOPPED,
        };
        if matches!(end, End::Interrupted | End::TookTooLong(_)) {
            say(&format!("the program was stopped ({end})"));
            break;
        }
    }
    say(&format!("next: peerscope check {}", quoted(place.path())));
    Ok(Exit::Status(status))
}

/// Waits until the process has ended. The error says why it cannot be simulated.
fn supervise(
    mut family: Family,
    process: &Process<'_>,
    signals: &Signals,
    args: &Args,
    begin: Instant,
) -> Result<End, String> {
    const PAUSE: Duration = Duration::from_millis(100);
    let mut watchdog = process.watchdog(family.job.id());
    loop {
        if let Some(ended) = signals.wait(PAUSE).and_then(|caught| family.hear(caught)) {
            return Ok(if ended.by_request { End::Interrupted } else { End::Status(ended.status.into()) });
        }
        let late = args.time_limit.filter(|limit| begin.elapsed() >= *limit).map(End::TookTooLong);
        if let Some(end) = late.map(Ok).or_else(|| watchdog().filter(|_| !args.gdb).map(Err)) {
            family.kill(signals);
            return end;
        }
    }
}

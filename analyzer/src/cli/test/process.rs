//! Runs the test command as a background job, with its output captured, and kills it if it hangs.

use std::fs::{self, File};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{io, thread};

use peerscope_analyzer::report::escape::{Escaped, clip};
use peerscope_format::header::StopReason;

use crate::cli::launch::captured::{OUTPUT, Tail};
use crate::cli::launch::place::Place;
use crate::cli::launch::supervisor::{End, Supervisor};
use crate::cli::os::{self, Job, Signals};
use crate::cli::{Failure, progress};

pub(super) struct Options {
    pub(super) stall: Duration,
    pub(super) time_limit: Option<Duration>,
    /// Copy the output to stderr as it arrives.
    pub(super) echo: bool,
}

pub(super) fn run(mut command: Command, place: &Place, options: &Options) -> Result<End, Failure> {
    let path = place.path().join(OUTPUT);
    let unusable = |error: io::Error| Failure::Input(format!("{}: {error}", path.display()));
    let output = File::create(&path).map_err(unusable)?;
    // The lock protects a running test from the cleanup of old runs.
    let _ = os::try_lock(&output);
    let echo = options.echo.then(|| File::open(&path)).transpose().map_err(unusable)?;
    command
        .stdin(Stdio::null())
        .stdout(output.try_clone().map_err(unusable)?)
        .stderr(output.try_clone().map_err(unusable)?);
    let signals = Signals::block(&[os::SIGINT, os::SIGTERM, os::SIGHUP, os::SIGQUIT]);
    let program = command.get_program().to_owned();
    let job = Job::background(command, &signals).map_err(|error| {
        let _ = fs::remove_file(&path);
        Failure::Input(format!("cannot run `{}`: {error}", program.display()))
    })?;
    let begin = Instant::now();
    let status_line = || {
        let last = Tail::read(place.path()).0.lines().last().unwrap_or_default().replace('\t', " ");
        format!("testing, {} s  {}", begin.elapsed().as_secs(), clip(&Escaped(last).to_string(), 48))
    };
    let watch = || watch(&job, place, options, &signals, echo);
    let stopped = if options.echo { watch() } else { progress::told(status_line, watch) };
    let status = job.finish().map_err(unusable)?;
    signals.restore();
    Ok(stopped.unwrap_or(End::Status(status)))
}

/// Waits until the command has exited, without reaping it. Returns why it was killed, if it was.
fn watch(job: &Job, place: &Place, options: &Options, signals: &Signals, mut echo: Option<File>) -> Option<End> {
    const PAUSE: Duration = Duration::from_millis(20);
    let time_limit = options.time_limit.unwrap_or(Duration::MAX);
    let mut supervisor = Supervisor::new(Some(options.stall));
    thread::scope(|scope| {
        let exit = scope.spawn(|| job.wait());
        loop {
            let end = match signals.wait(PAUSE) {
                Some(_) => {
                    supervisor.kill(place, job, StopReason::Signal);
                    Some(End::Interrupted)
                }
                None => supervisor.enforce(place, job, time_limit),
            };
            let is_over = end.is_some() || exit.is_finished();
            if let Some(output) = &mut echo {
                // A closed stderr does not stop the tests.
                let _ = io::copy(output, &mut io::stderr());
            }
            if is_over {
                return end;
            }
        }
    })
}

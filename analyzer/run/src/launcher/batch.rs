//! Runs the lean scenarios of a Go lab in *batches*: a process that has passed one waits for the next.
//!
//! Each scenario still has its own plan, trace and output. `go/rt/scenario_batch.go` is the other side.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

use peerscope_trace::parallel::lock;

use crate::captured::OUTPUT;
use crate::go::direct::Direct;
use crate::launcher::meter::Meter;
use crate::os::Job;
use crate::place::Place;
use crate::scratch::Scratch;
use crate::session::Session;
use crate::supervisor::End;
use crate::target::Run;
use crate::{Error, go, private};

/// Tells a test binary that its standard input brings further scenarios.
const BATCH: &str = "PEERSCOPE_BATCH";
/// After this many, the start of a process hardly matters, while the leftovers of each scenario slow down the next.
const SCENARIOS: usize = 24;
/// The simulator ends a process that has taken no step for 30 s.
const LONGEST_WAIT: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(20);

/// A thread, a test binary and its test. A process ends with the thread that has started it, so no other thread uses it.
type Key = (ThreadId, PathBuf, Option<String>);

/// The processes that wait for a scenario.
#[derive(Default)]
pub(super) struct Batches(Mutex<HashMap<Key, Batch>>);

/// How a scenario in a batch has ended.
pub(super) struct Ended {
    pub(super) end: End,
    /// Whether its process had run another before.
    pub(super) has_followed_others: bool,
}

impl Batches {
    /// Executes `run` of `binary` in a waiting process, or else in a new one from `command`.
    pub(super) fn execute(
        &self,
        session: &Session,
        binary: &Direct,
        place: &Place,
        run: &Run<'_>,
        command: impl FnOnce() -> Result<Command, Error>,
    ) -> Result<Ended, Error> {
        let unusable = Error::at(place.path());
        let output_path = std::path::absolute(place.path().join(OUTPUT)).map_err(unusable)?;
        let output = private::file_options().append(true).open(&output_path).map_err(unusable)?;
        let key = (thread::current().id(), binary.binary.clone(), run.test.map(str::to_owned));

        let order = order(place, run, &output_path)?;
        let continued = self.take(&key).filter(|batch| batch.send(&order));
        let has_followed_others = continued.is_some();
        let mut batch = match continued {
            Some(batch) => batch,
            None => Batch::start(command()?, run, &output).map_err(unusable)?,
        };

        let status = match batch.wait(session, run) {
            State::Waiting => {
                batch.waits_since = Instant::now();
                lock(&self.0).insert(key, batch);
                Some(0)
            }
            State::Exited => Some(batch.finish().map_err(unusable)?),
            State::OutOfTime => {
                drop(batch);
                None
            }
        };
        go::stamps::restore(place);
        let end = match status {
            Some(status) => End::Status(binary.finish(status, place.path(), &output).map_err(unusable)?),
            None => End::Interrupted,
        };
        Ok(Ended { end, has_followed_others })
    }

    fn take(&self, key: &Key) -> Option<Batch> {
        let mut waiting = lock(&self.0);
        waiting.retain(|_, batch| batch.waits_since.elapsed() < LONGEST_WAIT);
        waiting.remove(key)
    }

    /// Ends all processes.
    pub(super) fn clear(&self) {
        lock(&self.0).clear();
    }
}

/// Returns the message that starts `run` in a waiting process.
fn order(place: &Place, run: &Run<'_>, output: &Path) -> Result<String, Error> {
    let [(_, trace), _] = place.variables().map_err(Error::Other)?;
    let seed = run.seed.unwrap_or_default();
    let plan = run.plan_file().unwrap_or_default();
    Ok(format!("{seed}\0{plan}\0{trace}\0{}", output.display()))
}

/// One process. It is killed on drop.
struct Batch {
    job: Job,
    is_reaped: bool,
    socket: UnixStream,
    waits_since: Instant,
    scratch: Scratch,
}

/// What a process does after a scenario.
enum State {
    Waiting,
    Exited,
    OutOfTime,
}

impl Batch {
    fn start(mut command: Command, run: &Run<'_>, output: &File) -> io::Result<Batch> {
        let (socket, other_end) = UnixStream::pair()?;
        socket.set_read_timeout(Some(POLL))?;
        command.env(BATCH, "1").arg(format!("-test.count={SCENARIOS}")).arg("-test.failfast");
        command.stdin(OwnedFd::from(other_end)).stdout(output.try_clone()?).stderr(output.try_clone()?);
        let scratch = Scratch::of_run(&mut command, run);
        let job = Direct::start(command)?;
        Ok(Batch { job, is_reaped: false, socket, waits_since: Instant::now(), scratch })
    }

    /// Returns whether the process is still there to take `order`.
    fn send(&self, order: &str) -> bool {
        (&self.socket).write_all(order.as_bytes()).is_ok()
    }

    /// Waits for the end of the scenario of `run`.
    fn wait(&mut self, session: &Session, run: &Run<'_>) -> State {
        let begin = Instant::now();
        let mut meter = Meter::new(session, run).after_earlier_runs(&self.job);
        loop {
            match self.socket.read(&mut [0]) {
                Ok(1) => return State::Waiting,
                Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
                Ok(_) | Err(_) => return State::Exited,
            }
            if meter.must_stop(&self.job, begin.elapsed()) || self.scratch.overflows(session.options.observer) {
                return State::OutOfTime;
            }
        }
    }

    fn finish(mut self) -> io::Result<i32> {
        self.is_reaped = true;
        self.job.finish()
    }
}

impl Drop for Batch {
    fn drop(&mut self) {
        if !self.is_reaped {
            let _ = self.job.finish();
        }
    }
}

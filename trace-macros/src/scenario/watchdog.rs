//! Ends a scenario in which a peer blocks the driver. The timers of other peers would keep that run alive.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::record;
use super::service::{Failure, Shared};

const CALL_TIME: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Default)]
enum Status {
    #[default]
    Idle,
    Calling {
        peer: usize,
        activity: &'static str,
        since: Instant,
    },
    Ended,
}

/// The default one watches nothing.
#[derive(Default)]
pub(super) struct Watchdog {
    status: Arc<Mutex<Status>>,
    thread: Option<JoinHandle<()>>,
}

fn lock(status: &Mutex<Status>) -> MutexGuard<'_, Status> {
    status.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Watchdog {
    pub(super) fn start(shared: Shared) -> Watchdog {
        let status = Arc::default();
        let watched = Arc::clone(&status);
        let thread = thread::Builder::new().name("scenario watchdog".into()).spawn(move || watch(&watched, &shared));
        Watchdog { status, thread: Some(thread.expect("cannot start a thread")) }
    }

    pub(super) fn call<T>(&self, peer: usize, activity: &'static str, call: impl FnOnce() -> T) -> T {
        *lock(&self.status) = Status::Calling { peer, activity, since: Instant::now() };
        let result = call();
        *lock(&self.status) = Status::Idle;
        result
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        *lock(&self.status) = Status::Ended;
        if let Some(watcher) = self.thread.take() {
            watcher.thread().unpark();
            _ = watcher.join();
        }
    }
}

fn watch(status: &Mutex<Status>, shared: &Shared) {
    loop {
        let status = *lock(status);
        match status {
            Status::Ended => return,
            Status::Calling { peer, activity, since } if since.elapsed() >= CALL_TIME => {
                let timeout = format!("timed out: peer {peer} has blocked the test for {CALL_TIME:?} while {activity}");
                let failure = shared.lock().failure.clone().unwrap_or(Failure::new("hang", timeout));
                // The test's own thread cannot panic, so this one prints the message and exits as the harness would.
                _ = std::panic::catch_unwind(|| failure.raise());
                std::process::exit(101);
            }
            // A correct peer may wait for its service, or for a task that the search delays.
            Status::Calling { since, .. } if since.elapsed() >= CALL_TIME / 3 => {
                record::end_delays();
                shared.lock().machines.iter_mut().for_each(|machine| machine.slowness = Duration::ZERO);
            }
            _ => {}
        }
        thread::park_timeout(CALL_TIME / 6);
    }
}

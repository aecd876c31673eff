//! Polls the files of a trace on a background thread, and notifies the UI when they grow.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, Thread};
use std::time::Duration;

use peerscope_trace::read::{Grown, Growth};

/// The polling interval, short enough to seem immediate.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A watcher that polls until it is dropped or the trace is no longer being written.
pub struct Watch {
    shared: Arc<Shared>,
    poller: Option<Thread>,
}

#[derive(Default)]
struct Shared(Mutex<State>);

#[derive(Default)]
struct State {
    grown: Grown,
    is_dropped: bool,
}

impl Watch {
    /// Polls once, and then continues in the background. Calls `wake` after each change.
    pub fn start(paths: &[PathBuf], wake: impl Fn() + Send + 'static) -> Watch {
        let mut growth = Growth::new(paths);
        let first = growth.look();
        let shared = Arc::new(Shared(Mutex::new(State { grown: first, is_dropped: false })));
        let work = Arc::clone(&shared);
        let look = move || {
            let mut before = first;
            while before.goes_on {
                thread::park_timeout(POLL_INTERVAL);
                let now = growth.look();
                let mut seen = work.0.lock().unwrap_or_else(PoisonError::into_inner);
                if seen.is_dropped {
                    return;
                }
                seen.grown = now;
                drop(seen);
                if now != before {
                    wake();
                }
                before = now;
            }
        };
        // If the thread cannot be spawned, `now` reports that the trace has stopped growing.
        let spawned = thread::Builder::new().name("follow".to_owned()).spawn(look).ok();
        Watch { shared, poller: spawned.map(|handle| handle.thread().clone()) }
    }

    /// The result of the latest poll.
    pub fn now(&self) -> Grown {
        let grown = self.shared.0.lock().unwrap_or_else(PoisonError::into_inner).grown;
        Grown { goes_on: grown.goes_on && self.poller.is_some(), ..grown }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.shared.0.lock().unwrap_or_else(PoisonError::into_inner).is_dropped = true;
        if let Some(poller) = &self.poller {
            poller.unpark();
        }
    }
}

//! Notices that the traces of a run grow, in a thread of its own.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, Thread};
use std::time::Duration;

use peerscope_analyzer::read::{Grown, Growth};

/// How often it looks: a person sees no difference.
const LOOK: Duration = Duration::from_millis(100);

/// Looks until it is dropped, or nobody writes any more.
pub struct Watch {
    shared: Arc<Shared>,
    looking: Option<Thread>,
}

#[derive(Default)]
struct Shared(Mutex<State>);

#[derive(Default)]
struct State {
    grown: Grown,
    is_over: bool,
}

impl Watch {
    /// Looks once, and then again and again; calls `wake` when there is news.
    pub fn start(paths: &[PathBuf], wake: impl Fn() + Send + 'static) -> Watch {
        let mut growth = Growth::new(paths);
        let first = growth.look();
        let shared = Arc::new(Shared(Mutex::new(State { grown: first, is_over: false })));
        let work = Arc::clone(&shared);
        let look = move || {
            let mut before = first;
            while before.goes_on {
                thread::park_timeout(LOOK);
                let now = growth.look();
                let mut seen = work.0.lock().unwrap_or_else(PoisonError::into_inner);
                if seen.is_over {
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
        // Without a thread nothing more is seen to come.
        let spawned = thread::Builder::new().name("follow".to_owned()).spawn(look).ok();
        Watch { shared, looking: spawned.map(|handle| handle.thread().clone()) }
    }

    /// How far the run was when it was last looked at.
    pub fn now(&self) -> Grown {
        let grown = self.shared.0.lock().unwrap_or_else(PoisonError::into_inner).grown;
        Grown { goes_on: grown.goes_on && self.looking.is_some(), ..grown }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.shared.0.lock().unwrap_or_else(PoisonError::into_inner).is_over = true;
        if let Some(looking) = &self.looking {
            looking.unpark();
        }
    }
}

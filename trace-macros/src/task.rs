//! Tracks async tasks on any executor.
//!
//! A tracked task keeps its id, peer and test on whichever thread polls it. The `tokio` and `futures` modules track the
//! tasks that they spawn; for another executor, wrap the future before you spawn it.
//!
//! ```
//! # let executor = tokio::runtime::Builder::new_current_thread().build().unwrap();
//! let ticker = executor.spawn(peerscope::task::tracked("ticker", async { 7 }));
//! assert_eq!(executor.block_on(peerscope::task::on_this_thread(ticker)).unwrap(), 7);
//! ```

use std::panic::Location;

pub use crate::tracking::task::Tracked;
use crate::tracking::task::{Life, Main};

/// Records the spawn of a named task, which inherits the current peer and test.
#[track_caller]
pub fn tracked<F: Future>(name: &str, future: F) -> Tracked<F> {
    Tracked::new(Box::pin(future), Life::announce(Some(name), || None, Location::caller()))
}

/// Like [`tracked`], for a task that is identified by the line that spawns it.
#[track_caller]
pub fn unnamed<F: Future>(future: F) -> Tracked<F> {
    Tracked::new(Box::pin(future), Life::announce(None, || None, Location::caller()))
}

/// Wraps the argument of a `block_on`, so that its polls and waits are recorded as those of the calling thread.
#[track_caller]
pub fn on_this_thread<F: Future>(future: F) -> impl Future<Output = F::Output> {
    Main::new(future)
}

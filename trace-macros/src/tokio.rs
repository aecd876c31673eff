//! A drop-in replacement for [`tokio`] that records tasks and their waits on locks, channels, semaphores and
//! timers.
//!
//! ```
//! use std::sync::Arc;
//!
//! use peerscope::tokio;                        // one more line in each module that names the crate tokio
//! use tokio::sync::Mutex;                      // unchanged, but now the tracked mutex
//!
//! # fn main() {
//! let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
//! runtime.block_on(async {
//!     let peer = peerscope::Peer::new(0);
//!     let state = Arc::new(Mutex::new(0_u64));
//!     let serve = {
//!         let state = state.clone();
//!         async move { *state.lock().await += 1 }
//!     };
//!     // The task and those it spawns belong to the peer.
//!     tokio::spawn(peer.instrument(serve)).await.unwrap();
//!     assert_eq!(*state.lock().await, 1);
//! });
//! # }
//! ```
//!
//! The import shadows the crate name. Untracked items are re-exported unchanged. Repeat the import next to
//! `use super::*`: a glob import cannot shadow a crate name (error E0659). To replace tokio in a whole crate
//! with no imports, depend on `peerscope-tokio` under the name `tokio`.
//!
//! # Conversions
//! For a library that takes or returns tokio's own types, `into` converts in both directions: `JoinHandle`, `Interval`,
//! `Handle`, and the senders and receivers of `mpsc` and `oneshot`.
//!
//! Converting a channel end spawns a task that relays the values through a second channel. Order is preserved, but
//! values and closing arrive only when that task runs, and a bounded channel buffers two more values. For
//! `tokio-stream` and `tokio-util`, use the features of those names, which need no relay.
//!
//! # Recorded events
//! A spawned task keeps its id, peer and term on whichever thread polls it. It records `task.spawn` (in the parent),
//! `task.begin`, `task.poll`, `task.pend`, `task.wake` and `task.end`. Events from dropping its future, such as a lock
//! release, belong to the task even if another task aborts it.
//!
//! A wait starts when a future first returns `Pending` and ends when it is ready. If `select!`, a timeout or an abort
//! drops it first, the outcome is `cancelled`.
//!
//! A `watch` channel also records the read-write lock around its value.
//!
//! # Differences from tokio
//! - A future passed to `block_on` is recorded as the calling thread.
//! - Tasks that other libraries spawn are tracked only if wrapped in [`task::tracked`].
//! - Runtimes, handles and named futures (`Notified`, `Sleep`, `Timeout`) are distinct types.
//!   [`Runtime`](runtime::Runtime) and [`Handle`](runtime::Handle) dereference to tokio's, and convert with `into`.
//! - Without the `record` feature, sizes match tokio's, except for runtimes, owned guards (one more pointer) and
//!   anonymous futures.
//! - Files, sockets, processes and signals are not tracked: a task waiting for them appears as pending, with no reason
//!   given.

pub use ::tokio::*;

mod owned;
mod run;
pub mod runtime;
pub mod sync;
pub mod task;
pub mod time;
#[cfg_attr(not(feature = "record"), path = "tokio/wait_off.rs")]
mod wait;

pub use task::spawn;

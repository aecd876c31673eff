//! A drop-in replacement for [`futures`] 0.3 that records tasks and their waits on channels and timers.
//!
//! ```
//! use peerscope::{futures, futures_timer};     // one more line in each file that names these crates
//! use futures::{FutureExt, StreamExt, channel::mpsc, executor, select};
//!
//! let (sender, mut receiver) = mpsc::unbounded();
//! executor::ThreadPool::new().unwrap().spawn_ok(async move { sender.unbounded_send(7).unwrap() });
//! let mut timeout = futures_timer::Delay::new(std::time::Duration::from_secs(60)).fuse();
//! let received = executor::block_on(async { select! { value = receiver.next() => value, () = timeout => None } });
//! assert_eq!(received, Some(7));
//! ```
//!
//! # Differences from futures
//! - Channels, `TrySendError`, `ThreadPool` and `Delay` are distinct types with the methods of version 0.3.17.
//!   `spawn_with_handle` returns [`task::RemoteHandle`].
//! - Waits are recorded only in a [tracked task](crate::task) or [`executor::block_on`]. Operations through `Stream` and `Sink`
//!   carry the line that created the channel.
//! - Other items, including `lock::Mutex` and `LocalPool`, are re-exported untracked.

pub use ::futures::*;

pub mod channel;
pub mod executor;
pub mod task;
pub mod timer;

//! A drop-in replacement for [`tokio_util`] that works with the types of [`crate::tokio`].
//!
//! ```
//! use peerscope::{tokio, tokio_util};
//!
//! let (sender, _receiver) = tokio::sync::mpsc::channel::<u8>(1);
//! let _sink = tokio_util::sync::PollSender::new(sender);
//! ```
//!
//! Other items, such as `CancellationToken`, are re-exported unchanged and are not tracked.

pub use ::tokio_util::*;

pub mod sync;
pub mod task;

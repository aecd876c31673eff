//! Drop-in replacements for the channels, wait groups and scoped threads of `crossbeam`. Replace `crossbeam::channel`
//! or `crossbeam_channel` with `peerscope::crossbeam::channel`. Without the `record` feature, these modules re-export
//! crossbeam's.
//!
//! # Differences from `crossbeam`
//! - [`channel::select!`] supports `recv`, `send`, `default` and `default(timeout)`. Case expressions cannot share
//!   local variables.
//! - With several receivers or a select, the order of receives is unknown: they record an `item` but no `seq`.
//! - A wait on [`channel::after`], [`channel::at`] or [`channel::tick`] is recorded as a sleep, or as a timer inside a
//!   select.
//! - [`channel::Select::ready`] and its variants record the start of the wait; the task's next event ends it.
//!
//! ```
//! use peerscope::crossbeam::channel::{select, unbounded};       // instead of crossbeam::channel::{...}
//!
//! let (votes, ballot_box) = unbounded::<u32>();
//! let (_stop, stopped) = unbounded::<()>();
//! votes.send(7).unwrap();
//! select! {
//!     recv(ballot_box) -> vote => assert_eq!(vote, Ok(7)),
//!     recv(stopped) -> _ => unreachable!(),
//! }
//! ```

#[cfg_attr(not(feature = "record"), path = "crossbeam/channel_off.rs")]
pub mod channel;
#[cfg(feature = "record")]
pub mod sync;
/// Re-exports `crossbeam::sync::WaitGroup`, which is not tracked without the `record` feature.
#[cfg(not(feature = "record"))]
pub mod sync {
    pub use crossbeam_utils::sync::WaitGroup;
}
#[cfg(feature = "record")]
pub mod thread;
/// As `crossbeam::thread`.
#[cfg(not(feature = "record"))]
pub mod thread {
    pub use crossbeam_utils::thread::{Scope, ScopedJoinHandle, ScopedThreadBuilder, scope};
}

//! The stub of the tracked crossbeam channels for builds without the `record` feature.
//!
//! It re-exports `crossbeam_channel`, and adds Peerscope's extra functions in versions that record nothing.

pub use crossbeam_channel::*;

/// Creates a channel. Without the `record` feature, the name is ignored.
pub fn named_unbounded<T>(_: &'static str) -> (Sender<T>, Receiver<T>) {
    unbounded()
}

/// Creates a bounded channel. Without the `record` feature, the name is ignored.
pub fn named_bounded<T>(_: &'static str, capacity: usize) -> (Sender<T>, Receiver<T>) {
    bounded(capacity)
}

/// Does nothing without the feature `record`.
pub fn mark_external<T>(_: &Receiver<T>) {}

//! A drop-in replacement for [`tokio::sync::mpsc`]: multi-producer, single-consumer channels that record sends,
//! receives and waits in the trace.
//!
//! A send or receive records one event, or two if it waits. Each value carries an 8-byte id. Waiting to reserve
//! capacity is recorded as a send without an item; using the permit is a second send. The error types are tokio's.
//!
//! `poll_recv` and `poll_recv_many` record no waits, because the caller may stop polling at any time.

mod permit;
mod receiver;
mod sender;

pub use ::tokio::sync::mpsc::error;

pub use permit::{OwnedPermit, Permit, PermitIterator};
pub use receiver::{Receiver, UnboundedReceiver};
pub use sender::{Sender, UnboundedSender, WeakSender, WeakUnboundedSender};

use ::tokio::sync::mpsc as original;

use crate::tracking::channel::ends;
use crate::tracking::identity::{Name, short_type_name};

/// As [`tokio::sync::mpsc::channel`](original::channel), named in the trace after its item type: `channel<Job>`.
///
/// # Panics
/// If `capacity` is 0 or more than tokio allows.
#[track_caller]
pub fn channel<T>(capacity: usize) -> (Sender<T>, Receiver<T>) {
    bounded(Name::Type(|| format!("channel<{}>", short_type_name::<T>())), capacity)
}

/// Creates a channel with a name to show in reports.
///
/// # Panics
/// If `capacity` is 0 or more than tokio allows.
#[track_caller]
pub fn named_channel<T>(name: &'static str, capacity: usize) -> (Sender<T>, Receiver<T>) {
    bounded(Name::Given(name), capacity)
}

/// As [`tokio::sync::mpsc::unbounded_channel`](original::unbounded_channel), named in the trace after its item type:
/// `unbounded_channel<Job>`.
#[track_caller]
pub fn unbounded_channel<T>() -> (UnboundedSender<T>, UnboundedReceiver<T>) {
    unbounded(Name::Type(|| format!("unbounded_channel<{}>", short_type_name::<T>())))
}

/// Creates a channel with a name to show in reports.
#[track_caller]
pub fn named_unbounded_channel<T>(name: &'static str) -> (UnboundedSender<T>, UnboundedReceiver<T>) {
    unbounded(Name::Given(name))
}

#[track_caller]
fn bounded<T>(name: Name, capacity: usize) -> (Sender<T>, Receiver<T>) {
    let (sending, receiving) = ends(name, "queue", Some(capacity));
    let (sender, receiver) = original::channel(capacity);
    (Sender { end: sending, inner: sender }, Receiver { end: receiving, inner: receiver })
}

#[track_caller]
fn unbounded<T>(name: Name) -> (UnboundedSender<T>, UnboundedReceiver<T>) {
    let (sending, receiving) = ends(name, "queue", None);
    let (sender, receiver) = original::unbounded_channel();
    (UnboundedSender { end: sending, inner: sender }, UnboundedReceiver { end: receiving, inner: receiver })
}

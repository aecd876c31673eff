//! A drop-in replacement for [`crossbeam_channel`] that records sends, receives and waits in the trace. The error types
//! are re-exported unchanged.

mod receiver;
mod select;
mod select_macro;
mod sender;
mod timer;

use std::time::{Duration, Instant};

#[doc(inline)]
pub use crate::__crossbeam_select as select;
#[doc(inline)]
pub use crate::__crossbeam_select_biased as select_biased;
pub use crossbeam_channel::{
    ReadyTimeoutError, RecvError, RecvTimeoutError, SelectTimeoutError, SendError, SendTimeoutError, TryReadyError,
    TryRecvError, TrySelectError, TrySendError,
};

use self::receiver::Source;
pub use self::receiver::{IntoIter, Iter, Receiver, TryIter};
pub use self::select::{Select, SelectedOperation};
pub use self::sender::Sender;
use self::timer::Timer;
use crate::tracking::channel::ends;
use crate::tracking::identity::{Name, short_type_name};

/// As [`crossbeam_channel::unbounded`], named in the trace after its item type: `unbounded<Job>`.
#[track_caller]
pub fn unbounded<T>() -> (Sender<T>, Receiver<T>) {
    of(Name::Type(|| format!("unbounded<{}>", short_type_name::<T>())), None)
}

/// Creates a channel with a name to show in reports.
#[track_caller]
pub fn named_unbounded<T>(name: &'static str) -> (Sender<T>, Receiver<T>) {
    of(Name::Given(name), None)
}

/// As [`crossbeam_channel::bounded`], named in the trace after its item type: `bounded<Job>`.
#[track_caller]
pub fn bounded<T>(capacity: usize) -> (Sender<T>, Receiver<T>) {
    of(Name::Type(|| format!("bounded<{}>", short_type_name::<T>())), Some(capacity))
}

/// Creates a bounded channel with a name to show in reports.
#[track_caller]
pub fn named_bounded<T>(name: &'static str, capacity: usize) -> (Sender<T>, Receiver<T>) {
    of(Name::Given(name), Some(capacity))
}

#[track_caller]
fn of<T>(name: Name, capacity: Option<usize>) -> (Sender<T>, Receiver<T>) {
    let (sending, receiving) = ends(name, "queue", capacity);
    let (sender, receiver) = match capacity {
        Some(capacity) => crossbeam_channel::bounded(capacity),
        None => crossbeam_channel::unbounded(),
    };
    (Sender { end: sending, inner: sender }, Receiver(Source::Channel { end: receiving, inner: receiver }))
}

/// As [`crossbeam_channel::never`].
#[track_caller]
pub fn never<T>() -> Receiver<T> {
    // The original has no sender, so it never disconnects.
    let (_, end) = ends(Name::Given("never"), "queue", None);
    Receiver(Source::Channel { end, inner: crossbeam_channel::never() })
}

/// As [`crossbeam_channel::after`].
pub fn after(duration: Duration) -> Receiver<Instant> {
    match Instant::now().checked_add(duration) {
        Some(when) => at(when),
        None => Receiver(Source::Timer { timer: Timer::new("after", None), inner: crossbeam_channel::never() }),
    }
}

/// As [`crossbeam_channel::at`].
pub fn at(when: Instant) -> Receiver<Instant> {
    Receiver(Source::Timer { timer: Timer::new("after", Some(when)), inner: crossbeam_channel::at(when) })
}

/// As [`crossbeam_channel::tick`].
pub fn tick(duration: Duration) -> Receiver<Instant> {
    Receiver(Source::Timer { timer: Timer::new("tick", None), inner: crossbeam_channel::tick(duration) })
}

/// As [`mark_external`](crate::sync::mpsc::Receiver::mark_external) of other receivers. It is a function because these
/// are the original types without the feature `record`.
pub fn mark_external<T>(receiver: &Receiver<T>) {
    if let receiver::Source::Channel { end, .. } = &receiver.0 {
        end.mark_external();
    }
}

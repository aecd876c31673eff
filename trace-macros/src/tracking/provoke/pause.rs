//! Injects a delay into an async task without blocking its thread, for `peerscope --provoke`.
//!
//! The task returns `Pending`, and a helper thread wakes it when the delay is over. That works on any executor, even
//! one without a timer.

use std::panic::Location;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use super::{MAY_HAVE_PLAN, Point, arrive};
use crate::tracking::seen::Seen;

/// A delay point in a future. From its first poll, it is pending for as long as the plan specifies.
#[derive(Debug)]
pub(crate) struct Pause(Option<Box<State>>);

#[derive(Debug)]
enum State {
    Before(&'static Location<'static>, Point),
    /// The waker is taken when the delay is over.
    Delayed(Arc<Mutex<Option<Waker>>>),
}

impl Pause {
    #[cfg(feature = "tokio")]
    pub(crate) const NONE: Pause = Pause(None);

    #[inline]
    pub(crate) fn new(seen: Option<Seen>, point: Point) -> Self {
        Pause(
            seen.filter(|_| MAY_HAVE_PLAN.load(Ordering::Relaxed)).map(|it| Box::new(State::Before(it.caller, point))),
        )
    }

    #[inline]
    pub(crate) fn poll(&mut self, context: &Context<'_>) -> Poll<()> {
        if self.0.is_none() { Poll::Ready(()) } else { self.advance(context.waker()) }
    }

    #[cold]
    #[inline(never)]
    fn advance(&mut self, waker: &Waker) -> Poll<()> {
        let alarm = self.0.take().and_then(|state| match *state {
            State::Before(caller, point) => wake_after(arrive(Seen::at(caller)?, point)?, waker),
            State::Delayed(alarm) => {
                alarm.lock().unwrap_or_else(PoisonError::into_inner).as_mut()?.clone_from(waker);
                Some(alarm)
            }
        });
        self.0 = alarm.map(|alarm| Box::new(State::Delayed(alarm)));
        if self.0.is_some() { Poll::Pending } else { Poll::Ready(()) }
    }
}

/// Uses a thread, because the runtime may have no timer. The census sees that thread sleep, so the task does not count
/// as hung.
fn wake_after(duration: Duration, waker: &Waker) -> Option<Arc<Mutex<Option<Waker>>>> {
    let alarm = Arc::new(Mutex::new(Some(waker.clone())));
    let unless_cancelled = Arc::downgrade(&alarm);
    let ring = move || {
        std::thread::sleep(duration);
        let waker = unless_cancelled.upgrade().and_then(|it| it.lock().unwrap_or_else(PoisonError::into_inner).take());
        waker.into_iter().for_each(Waker::wake);
    };
    std::thread::Builder::new().name("peerscope-delay".into()).spawn(ring).ok().map(|_| alarm)
}

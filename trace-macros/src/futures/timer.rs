//! A drop-in replacement for the crate `futures-timer`, which records a wait for a `Delay` as a sleep in the trace.
//! Import it as `peerscope::futures_timer`.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use crate::tracking::seen::Line;
use crate::tracking::task::waits::{Target, Wait};

/// As [`futures_timer::Delay`]. Waiting for it is recorded as a sleep.
pub struct Delay {
    wait: Wait,
    set_at: Line,
    start: Instant,
    duration: Duration,
    inner: ::futures_timer::Delay,
}

impl Delay {
    /// Creates a future that completes after `duration`.
    #[track_caller]
    pub fn new(duration: Duration) -> Self {
        let inner = ::futures_timer::Delay::new(duration);
        Delay { wait: Wait::default(), set_at: Line::here(), start: Instant::now(), duration, inner }
    }

    /// Restarts the timer.
    #[track_caller]
    pub fn reset(&mut self, duration: Duration) {
        (self.wait, self.set_at, self.start, self.duration) = (Wait::default(), Line::here(), Instant::now(), duration);
        self.inner.reset(duration);
    }
}

impl Future for Delay {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let Delay { wait, set_at, start, duration, inner } = self.get_mut();
        let poll = Pin::new(inner).poll(context);
        let remaining = || duration.saturating_sub(start.elapsed()).as_nanos().try_into().unwrap_or(u64::MAX);
        match poll {
            Poll::Ready(()) => wait.end(None),
            Poll::Pending => wait.pending(set_at.seen(), context.waker(), |_| Target::Sleep(remaining())),
        }
        poll
    }
}

crate::forward::debug!(Delay => inner);

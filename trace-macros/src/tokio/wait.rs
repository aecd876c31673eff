//! Wraps one of tokio's futures, such as a lock acquisition or a receive, to record the wait for it.
//!
//! The wait begins when the future first returns `Pending`. It ends when the future is ready, or is cancelled if the
//! future is dropped first. Each tracked type implements [`Wait`] to record its own events.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use pin_project_lite::pin_project;

use crate::recording::context::task;
use crate::tracking::provoke::{Pause, Point};
use crate::tracking::seen::Seen;
pub(super) use crate::tracking::task::awaited_at;

/// Whether a `Pending` that was just returned is only a cooperative yield. When a task has used up its budget, tokio's
/// futures return `Pending` without even attempting their operation, so that other tasks can run.
pub(super) fn only_yields() -> bool {
    !::tokio::task::coop::has_budget_remaining()
}

/// Records the start and the cancellation of one sort of wait.
pub(super) trait Wait {
    /// The point at which `--provoke` can delay the operation.
    const POINT: Option<Point> = None;

    /// Called when the future first returns `Pending`.
    fn begins(&mut self, seen: Seen);

    /// Called when the future is dropped while it waits.
    fn is_cancelled(&self, seen: Seen);
}

/// Wraps `future`, an operation that began as `seen`. When it is ready, `end` records the outcome and converts it to
/// the tracked type, whether or not it had to wait.
pub(super) fn watch<F, W, E, T>(seen: Option<Seen>, future: F, wait: W, end: E) -> Watched<F, W, E>
where
    F: Future,
    W: Wait,
    E: FnOnce(W, Option<Seen>, F::Output) -> T,
{
    let pause = W::POINT.map_or(Pause::NONE, |point| Pause::new(seen, point));
    Watched { begun: Begun::new(seen, wait), pause, end: Some(end), inner: future }
}

/// The state of a possible wait. Dropping it while it waits records a cancellation.
#[derive(Debug)]
pub(super) struct Begun<W: Wait> {
    wait: Option<W>,
    seen: Option<Seen>,
    waits: bool,
}

impl<W: Wait> Begun<W> {
    /// An operation that began as `seen` and may have to wait.
    pub(super) fn new(seen: Option<Seen>, wait: W) -> Self {
        Begun { wait: Some(wait), seen, waits: false }
    }

    /// Call it after each poll. The first time that the future is ready, it returns the `Wait`, the `Seen`, and whether
    /// the future had to wait.
    #[inline]
    pub(super) fn saw(&mut self, is_ready: bool) -> Option<(W, Option<Seen>, bool)> {
        if is_ready {
            return self.wait.take().map(|wait| (wait, self.seen, self.waits));
        }
        if let (Some(wait), Some(seen), false) = (&mut self.wait, self.seen, self.waits)
            && !only_yields()
        {
            self.waits = true;
            task::awaits(|| wait.begins(seen));
        }
        None
    }
}

impl<W: Wait> Drop for Begun<W> {
    fn drop(&mut self) {
        if let (Some(wait), Some(seen), true) = (&self.wait, self.seen, self.waits) {
            wait.is_cancelled(seen);
        }
    }
}

pin_project! {
    /// A watched future.
    #[must_use = "futures do nothing unless you `.await` or poll them"]
    pub(super) struct Watched<F, W: Wait, E> {
        // Declared first, so that a cancellation is recorded before the original leaves its wait queue.
        begun: Begun<W>,
        pause: Pause,
        end: Option<E>,
        #[pin]
        inner: F,
    }
}

impl<F, W, E, T> Future for Watched<F, W, E>
where
    F: Future,
    W: Wait,
    E: FnOnce(W, Option<Seen>, F::Output) -> T,
{
    type Output = T;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        let this = self.project();
        ready!(this.pause.poll(context));
        let polled = this.inner.poll(context);
        if polled.is_pending() {
            crate::tracking::task::wake::note_pending(context.waker(), 1);
        }
        let ended = this.begun.saw(polled.is_ready());
        let got = ready!(polled);
        let (wait, seen, _) = ended.expect("future polled after completion");
        let end = this.end.take().expect("it was there with the wait");
        Poll::Ready(end(wait, seen, got))
    }
}

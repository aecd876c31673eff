//! The stub of the wrapper that records waits for tokio's futures, for builds without the `record` feature.
//!
//! It records nothing. It only polls the future, and converts its result to this crate's wrapper type.

use std::future::Future;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use pin_project_lite::pin_project;

use crate::tracking::provoke::Point;
use crate::tracking::seen::Seen;
pub(super) use crate::tracking::task::awaited_at;

pub(super) fn only_yields() -> bool {
    false
}

/// A stub of the trait that records waits.
pub(super) trait Wait {
    const POINT: Option<Point> = None;

    fn begins(&mut self, seen: Seen);
    fn is_cancelled(&self, seen: Seen);
}

pub(super) fn watch<F, W, E, T>(_: Option<Seen>, future: F, wait: W, end: E) -> Watched<F, W, E>
where
    F: Future,
    E: FnOnce(W, Option<Seen>, F::Output) -> T,
{
    Watched { end: Some((wait, end)), inner: future }
}

/// A zero-sized stub.
#[derive(Debug)]
pub(super) struct Begun<W>(PhantomData<fn() -> W>);

impl<W> Begun<W> {
    #[inline]
    pub(super) fn new(_: Option<Seen>, _: W) -> Self {
        Begun(PhantomData)
    }

    #[inline]
    pub(super) fn saw(&mut self, _: bool) -> Option<(W, Option<Seen>, bool)> {
        None
    }
}

pin_project! {
    /// A future whose output is converted to the tracked type.
    #[must_use = "futures do nothing unless you `.await` or poll them"]
    pub(super) struct Watched<F, W, E> {
        end: Option<(W, E)>,
        #[pin]
        inner: F,
    }
}

impl<F, W, E, T> Future for Watched<F, W, E>
where
    F: Future,
    E: FnOnce(W, Option<Seen>, F::Output) -> T,
{
    type Output = T;

    #[inline]
    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        let this = self.project();
        let got = ready!(this.inner.poll(context));
        let (wait, end) = this.end.take().expect("future polled after completion");
        Poll::Ready(end(wait, None, got))
    }
}

//! Implements [`Peer::instrument`], which attributes the events of a future to a peer (a node of the distributed
//! program).
//!
//! The current peer is thread-local state, but a future can move between threads. The wrapper therefore enters the peer
//! around every poll and around the drop.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

use pin_project_lite::pin_project;

pub(crate) use self::asked::ask;
use super::peer::Peer;
use super::scope::Scopes;

impl Peer {
    /// Attributes the events of a future to this peer, on whichever thread polls or drops it.
    ///
    /// This is the async form of [`Peer::enter`], whose guard cannot be held across an `.await` in a `Send` future.
    ///
    /// ```
    /// # async fn serve() {}
    /// # async fn example() {
    /// let peer = peerscope::Peer::new(0);
    /// peer.instrument(serve()).await;
    /// # }
    /// ```
    pub fn instrument<F: Future>(&self, future: F) -> InPeer<F> {
        InPeer { inner: Some(future), scopes: Scopes::of(self.scope()) }
    }
}

pin_project! {
    /// See [`Peer::instrument`].
    #[derive(Debug)]
    #[must_use = "futures do nothing unless you `.await` or poll them"]
    pub struct InPeer<F> {
        // `None` once it has been dropped. The drop must be attributed to the peer too.
        #[pin]
        inner: Option<F>,
        scopes: Scopes,
    }

    impl<F> PinnedDrop for InPeer<F> {
        fn drop(this: Pin<&mut Self>) {
            let mut this = this.project();
            this.scopes.within(|| this.inner.set(None));
        }
    }
}

impl<F: Future> Future for InPeer<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.project();
        if asked::answer(this.scopes) {
            return Poll::Pending;
        }
        let inner = this.inner.as_pin_mut().expect("it is there until this is dropped");
        this.scopes.within(|| inner.poll(context))
    }
}

/// Lets `spawn` find out the peer of an instrumented future.
///
/// A task that consists of such a future belongs to the peer from its first event to its last, not only during polls.
/// But `spawn` is generic and can only poll the future. So it sets a thread-local flag and polls once, and the wrapper
/// reports its scope instead of running the inner future.
mod asked {
    use std::cell::{Cell, RefCell};
    use std::sync::Arc;
    use std::task::Waker;

    use super::{Context, Future, Pin, Poll, Scopes};
    use crate::recording::context::scope::Scope;

    thread_local! {
        static ASKS: Cell<bool> = const { Cell::new(false) };
        static ANSWER: RefCell<Option<Arc<Scope>>> = const { RefCell::new(None) };
    }

    /// Returns the scope of `future` if it is an [`InPeer`](crate::InPeer). No other future is polled. The result of
    /// the poll is returned too, because an `InPeer` from another version of this crate ignores the query and really
    /// runs.
    pub(crate) fn ask<F: Future>(future: Pin<&mut F>) -> (Option<Arc<Scope>>, Poll<F::Output>) {
        let prefix = std::any::type_name::<super::InPeer<()>>().trim_end_matches("()>");
        if !std::any::type_name::<F>().starts_with(prefix) {
            return (None, Poll::Pending);
        }
        ASKS.set(true);
        let polled = future.poll(&mut Context::from_waker(Waker::noop()));
        ASKS.set(false);
        (ANSWER.try_with(RefCell::take).ok().flatten(), polled)
    }

    /// If this poll is only a query from `ask`, stores the answer and returns `true`.
    #[inline]
    pub(crate) fn answer(scopes: &Scopes) -> bool {
        if !ASKS.replace(false) {
            return false;
        }
        // The thread-local is unavailable while the thread is being torn down.
        let _ = ANSWER.try_with(|answer| answer.replace(scopes.last()));
        true
    }
}

//! Futures that work in a peer's name, whatever thread polls them.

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
        // `None` once it was dropped, which must happen in the peer's name as well.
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

/// A task that is one of these futures belongs to the peer from its first word to its last, and not only while the future is polled.
/// But a spawn knows no more of a future than that it can be polled; so it asks it by a poll in which it only answers.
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

    /// In whose name `future` works, if it is an [`InPeer`](crate::InPeer): only those are asked. What a poll gave all the same, as of
    /// another version of this crate, stands beside it.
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

    /// Whether it was but a question, which is answered now.
    #[inline]
    pub(crate) fn answer(scopes: &Scopes) -> bool {
        if !ASKS.replace(false) {
            return false;
        }
        // A thread that is being torn down has no answer any more.
        let _ = ANSWER.try_with(|answer| answer.replace(scopes.last()));
        true
    }
}

//! The code that the senders of the tracked tokio channels share.
//!
//! [`watch_closed`] records a sender's wait for all receivers to go away. The `senders!` macro defines a cloneable
//! sender and its weak counterpart, which does not keep the channel open.

use std::future::Future;

use super::super::wait::{Wait, watch};
use crate::tracking::channel::{Latch, SendingEnd};
use crate::tracking::seen::Seen;

/// Wraps `closed`, tokio's future that waits for the last receiver to go, and records the wait.
pub(super) fn watch_closed<'a>(
    seen: Option<Seen>,
    end: &'a SendingEnd,
    closed: impl Future<Output = ()> + 'a,
) -> impl Future<Output = ()> + 'a {
    watch(seen, closed, Closing { end, latch: None }, |closing, seen, ()| {
        if let (Some(latch), Some(seen)) = (closing.latch, seen) {
            latch.passes(seen);
        }
    })
}

/// A sender's wait for all receivers to go.
struct Closing<'a> {
    end: &'a SendingEnd,
    /// The latch that it waits on, once the wait has begun.
    latch: Option<Latch>,
}

impl Wait for Closing<'_> {
    fn begins(&mut self, seen: Seen) {
        self.latch = self.end.waits_for_receivers_to_go(seen);
    }

    fn is_cancelled(&self, seen: Seen) {
        if let Some(latch) = &self.latch {
            latch.gives_up(seen);
        }
    }
}

/// Defines wrappers for tokio's senders and weak senders of the same names. Each entry is `Sender WeakSender`.
macro_rules! senders {
    ($($sender:ident $weak:ident)*) => { $(
        #[doc = as_original!($sender)]
        pub struct $sender<T> {
            // Declared first, so that its drop records the close before the receivers can observe it.
            pub(crate) end: SendingEnd,
            pub(crate) inner: original::$sender<Item<T>>,
        }

        impl<T> $sender<T> {
            #[doc = as_original!($sender::closed)]
            #[track_caller]
            pub fn closed(&self) -> impl Future<Output = ()> {
                watch_closed(Seen::here(), &self.end, self.inner.closed())
            }

            #[doc = as_original!($sender::same_channel)]
            pub fn same_channel(&self, other: &Self) -> bool {
                self.inner.same_channel(&other.inner)
            }

            #[doc = as_original!($sender::downgrade)]
            #[must_use = "the sender itself stays as it is"]
            pub fn downgrade(&self) -> $weak<T> {
                $weak { end: self.end.downgrade(), inner: self.inner.downgrade() }
            }

            #[doc = as_original!($sender::strong_count)]
            pub fn strong_count(&self) -> usize {
                self.inner.strong_count()
            }

            #[doc = as_original!($sender::weak_count)]
            pub fn weak_count(&self) -> usize {
                self.inner.weak_count()
            }
        }

        impl<T> Clone for $sender<T> {
            fn clone(&self) -> Self {
                $sender { end: self.end.clone(), inner: self.inner.clone() }
            }
        }

        crate::forward::debug!($sender<T> => inner, for T);

        #[doc = as_original!($weak)]
        pub struct $weak<T> {
            end: WeakSendingEnd,
            inner: original::$weak<Item<T>>,
        }

        impl<T> $weak<T> {
            #[doc = as_original!($weak::upgrade)]
            pub fn upgrade(&self) -> Option<$sender<T>> {
                // Upgrade the original first, so that it stays open until the last sender has recorded the close.
                let inner = self.inner.upgrade()?;
                Some($sender { end: self.end.upgrade()?, inner })
            }

            #[doc = as_original!($weak::strong_count)]
            pub fn strong_count(&self) -> usize {
                self.inner.strong_count()
            }

            #[doc = as_original!($weak::weak_count)]
            pub fn weak_count(&self) -> usize {
                self.inner.weak_count()
            }
        }

        impl<T> Clone for $weak<T> {
            fn clone(&self) -> Self {
                $weak { end: self.end.clone(), inner: self.inner.clone() }
            }
        }

        crate::forward::debug!($weak<T> => inner, for T);
    )* };
}
pub(super) use senders;

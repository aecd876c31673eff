//! Stubs of the code that records channel operations, for builds without the `record` feature.
//!
//! They do nothing and add no size, so a tracked channel compiles down to the original channel.

use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// A plain value, because this build needs no item ids.
#[derive(Clone)]
pub(crate) struct Item<T>(T);

crate::forward::debug!(Item<T> => 0, for T: std::fmt::Debug);

impl<T> Item<T> {
    #[inline]
    pub(crate) fn into_value(self) -> T {
        self.0
    }
}

pub(crate) fn ends(_: Name, _: &'static str, _: Option<usize>) -> (SendingEnd, ReceivingEnd) {
    (SendingEnd, ReceivingEnd)
}

/// A zero-sized stub.
#[derive(Clone, Debug)]
pub(crate) struct SendingEnd;

impl SendingEnd {
    #[cfg(feature = "futures")]
    pub(crate) fn id(&self, seen: Seen) -> u64 {
        match *seen.recorder {}
    }

    #[cfg(feature = "futures")]
    pub(crate) fn close(&self) {}

    #[inline]
    pub(crate) fn has_served(self) {}

    #[inline]
    pub(crate) fn item<T>(&self, _: Option<Seen>, value: T) -> Item<T> {
        Item(value)
    }

    pub(crate) fn waits<T>(&self, seen: Seen, _: &Item<T>) {
        match *seen.recorder {}
    }

    pub(crate) fn sent(&self, seen: Seen, _: u64) {
        match *seen.recorder {}
    }

    pub(crate) fn refused(&self, seen: Seen, _: &str) {
        match *seen.recorder {}
    }

    #[inline]
    pub(crate) fn id_of<T>(_: &Item<T>) -> u64 {
        0
    }
}

/// A zero-sized stub.
#[derive(Clone, Debug)]
pub(crate) struct ReceivingEnd;

impl ReceivingEnd {
    #[cfg(feature = "futures")]
    pub(crate) fn id(&self, seen: Seen) -> u64 {
        match *seen.recorder {}
    }

    #[cfg(feature = "futures")]
    pub(crate) fn close(&self) {}

    pub(crate) fn waits(&self, seen: Seen) {
        match *seen.recorder {}
    }

    #[inline]
    pub(crate) fn received<T>(&self, _: Option<Seen>, item: Item<T>) -> T {
        item.0
    }

    pub(crate) fn refused(&self, seen: Seen, _: &str) {
        match *seen.recorder {}
    }
}

#[cfg(feature = "tokio")]
pub(crate) use self::awaited::{Latch, LentEnd, ReadVersion, WeakSendingEnd, ends_of_subscribers};

/// Stubs of the operations that only tokio's channels have.
#[cfg(feature = "tokio")]
mod awaited {
    use std::marker::PhantomData;
    use std::ops::Deref;

    use super::{Item, ReceivingEnd, SendingEnd};
    use crate::tracking::identity::Name;
    use crate::tracking::seen::Seen;

    pub(crate) fn ends_of_subscribers(_: Name, _: &'static str) -> SendingEnd {
        SendingEnd
    }

    impl SendingEnd {
        pub(crate) fn waits_with(&self, seen: Seen, _: u64) {
            match *seen.recorder {}
        }

        pub(crate) fn has_room(&self, seen: Seen) {
            match *seen.recorder {}
        }

        pub(crate) fn waits_for_receivers_to_go(&self, seen: Seen) -> Option<Latch> {
            match *seen.recorder {}
        }

        pub(crate) fn published(&self, seen: Seen, _: u64) {
            match *seen.recorder {}
        }

        #[inline]
        pub(crate) fn subscribe(&self) -> ReceivingEnd {
            ReceivingEnd
        }

        #[inline]
        pub(crate) fn lend(&self) -> LentEnd<'_> {
            LentEnd(PhantomData)
        }

        #[inline]
        pub(crate) fn downgrade(&self) -> WeakSendingEnd {
            WeakSendingEnd
        }
    }

    impl ReceivingEnd {
        #[inline]
        pub(crate) fn one_received<T>(&self, _: Option<Seen>, item: Item<T>, _: Option<u64>) -> T {
            item.0
        }

        pub(crate) fn has_news(&self, seen: Seen) {
            match *seen.recorder {}
        }

        pub(crate) fn looks_at<T>(&self, seen: Seen, _: &ReadVersion, _: &Item<T>) {
            match *seen.recorder {}
        }

        #[inline]
        pub(crate) fn closes(&self, _: Option<Seen>) {}
    }

    /// Uninhabited, because no wait is recorded.
    pub(crate) enum Latch {}

    impl Latch {
        pub(crate) fn passes(&self, _: Seen) {
            match *self {}
        }

        pub(crate) fn gives_up(&self, _: Seen) {
            match *self {}
        }
    }

    /// A zero-sized stub.
    #[derive(Clone, Copy, Debug)]
    pub(crate) struct LentEnd<'a>(PhantomData<&'a SendingEnd>);

    impl Deref for LentEnd<'_> {
        type Target = SendingEnd;

        fn deref(&self) -> &SendingEnd {
            &SendingEnd
        }
    }

    /// A zero-sized stub.
    #[derive(Clone, Debug)]
    pub(crate) struct ReadVersion;

    impl ReadVersion {
        pub(crate) fn nothing() -> Self {
            ReadVersion
        }
    }

    /// A zero-sized stub.
    #[derive(Clone, Debug)]
    pub(crate) struct WeakSendingEnd;

    impl WeakSendingEnd {
        #[inline]
        pub(crate) fn upgrade(&self) -> Option<SendingEnd> {
            Some(SendingEnd)
        }
    }

    impl<T> Item<T> {
        #[inline]
        pub(crate) fn first(value: T) -> Self {
            Item(value)
        }

        #[inline]
        pub(crate) fn value(&self) -> &T {
            &self.0
        }

        #[inline]
        pub(crate) fn value_mut(&mut self) -> &mut T {
            &mut self.0
        }

        #[inline]
        pub(crate) fn has_changed(&mut self) -> u64 {
            0
        }
    }
}

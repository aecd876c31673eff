//! A stub for builds without the `record` feature. The real module records the read-write lock that tokio keeps around
//! the value of a `watch` channel. This one is zero-sized and records nothing.

use crate::tracking::identity::Name;
use crate::tracking::lock::{Held, Lock, Mode};
use crate::tracking::seen::Seen;

#[derive(Clone)]
pub(super) struct ValueLock(());

impl ValueLock {
    #[expect(clippy::extra_unused_type_parameters, reason = "the recording version uses it")]
    pub(super) fn new<T>(_: Name) -> Self {
        ValueLock(())
    }

    pub(super) fn request(&self, seen: Option<Seen>, mode: Mode) -> Request<'_> {
        self.enter(seen, mode)
    }

    pub(super) fn enter(&self, _: Option<Seen>, _: Mode) -> Request<'_> {
        Request(std::marker::PhantomData)
    }
}

pub(super) struct Request<'a>(std::marker::PhantomData<&'a Lock>);

impl<'a> Request<'a> {
    pub(super) fn granted(&self) -> Held<'a> {
        Lock.acquired(None, Mode::Shared, None)
    }
}

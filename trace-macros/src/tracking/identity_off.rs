//! Stubs of the ids and names by which locks, channels and other tracked objects appear in a trace, for builds without
//! the `record` feature. An identity is never used in such a build, and takes no space.

use crate::recording::arg::TextId;
use crate::tracking::seen::Seen;

/// The sorts of objects.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Sort {
    Lock,
    Semaphore,
    Condition,
    Channel,
    Group,
    Variable,
}

impl Sort {
    pub(crate) fn next_id(self) -> u64 {
        0
    }
}

/// A stub of an object's name.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Name {
    Given(#[expect(dead_code)] &'static str),
    Type(#[expect(dead_code)] fn() -> String),
}

/// A zero-sized stub.
#[derive(Debug)]
pub(crate) struct Identity;

impl Identity {
    pub(crate) const fn new(_: Sort, _: Name) -> Self {
        Identity
    }

    pub(crate) fn known(&self) -> u64 {
        0
    }

    pub(crate) fn id(&self, seen: Seen, _: impl FnOnce(Seen, u64, TextId)) -> u64 {
        match *seen.recorder {}
    }

    pub(crate) fn id_and_name(&self, seen: Seen) -> (u64, Option<TextId>) {
        match *seen.recorder {}
    }
}

/// Never called in this build.
pub(crate) fn short_type_name<T: ?Sized>() -> String {
    std::any::type_name::<T>().to_owned()
}

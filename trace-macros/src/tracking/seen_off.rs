//! Operations in a build without the feature `record`: none is recorded, and the compiler knows it. What would remember one takes no
//! room.

use std::ops::Deref;
use std::panic::Location;

use crate::recording::recorder::Recorder;

/// Nothing is ever seen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Seen {
    pub(crate) recorder: Nobody,
}

/// Whoever would have recorded it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Nobody {}

impl Deref for Nobody {
    type Target = Recorder;

    fn deref(&self) -> &Recorder {
        match *self {}
    }
}

impl Seen {
    #[inline]
    pub(crate) const fn here() -> Option<Seen> {
        None
    }

    #[inline]
    pub(crate) const fn at(_: &'static Location<'static>) -> Option<Seen> {
        None
    }

    pub(crate) fn record<S, A>(self, _: S, _: &A) {
        match self.recorder {}
    }
}

/// A line that nobody will name.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Line;

impl Line {
    #[inline]
    pub(crate) const fn here() -> Self {
        Line
    }

    #[inline]
    pub(crate) const fn seen(self) -> Option<Seen> {
        None
    }
}

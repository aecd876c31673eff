//! The stub of `Seen`, the handle through which tracked primitives record an operation, for builds without the `record`
//! feature.
//!
//! The type is uninhabited, so `Option<Seen>` is always `None` and takes no space, and the compiler removes the
//! recording code.

use std::ops::Deref;
use std::panic::Location;

use crate::recording::recorder::Recorder;

/// Uninhabited, because no operation is recorded.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Seen {
    pub(crate) recorder: NoRecorder,
}

/// An uninhabited stand-in for the recorder.
#[derive(Clone, Copy, Debug)]
pub(crate) enum NoRecorder {}

impl Deref for NoRecorder {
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

/// A zero-sized stub of a saved source line.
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

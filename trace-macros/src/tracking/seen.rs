//! The [`Seen`] handle, through which tracked locks, channels and other primitives record their events.
//!
//! It pairs the recorder with the source line of the user's call. A wrapper gets an `Option<Seen>` at the start of each
//! operation, which is `None` if recording is off.

use std::panic::Location;

use crate::recording::arg::Args;
use crate::recording::context::scope::here;
use crate::recording::recorder::{Pin, Recorder, recorder};
use crate::recording::site::Site;

/// An operation that is being recorded: the recorder, and the user's source line for its events.
#[derive(Clone, Copy)]
pub(crate) struct Seen {
    pub(crate) recorder: &'static Recorder,
    pub(crate) caller: &'static Location<'static>,
}

crate::forward::debug!(Seen => caller);

impl Seen {
    /// Starts an operation at the caller's line. Returns `None` if recording is off. Do not call it in a closure, where
    /// the caller's line would be in this crate.
    #[inline]
    #[track_caller]
    pub(crate) fn here() -> Option<Seen> {
        Seen::at(Location::caller())
    }

    /// As [`Seen::here`], for an operation that began at `caller`.
    #[inline]
    pub(crate) fn at(caller: &'static Location<'static>) -> Option<Seen> {
        recorder().map(|recorder| Seen { recorder, caller })
    }

    /// Records an event of `site` for the current task and scope.
    // Not inlined, so that the code is not duplicated wherever a program uses a primitive.
    #[inline(never)]
    pub(crate) fn record<A: Args>(self, site: &'static Site, args: &A) {
        site.record_at(self.recorder, &here(), args, self.caller);
    }

    /// As [`Seen::record`], for the end of something whose start was recorded, so the filter must not separate the two.
    /// Call this and the following methods only from functions that do little else.
    #[inline(always)]
    pub(crate) fn record_end<A: Args>(self, site: &'static Site, args: &A) {
        site.record_end_at(self.recorder, &here(), args, self.caller);
    }

    /// Whether the filter accepted the event of `site` that was just recorded.
    #[cfg(feature = "tokio")]
    pub(crate) fn was_recorded(self, site: &'static Site) -> bool {
        site.is_wanted_of(self.recorder, &here())
    }

    /// As [`Seen::record`], for an event by which the task acquires something. The caller must remove the pin on
    /// release. Returns `None` if the event is not recorded.
    #[inline(always)]
    pub(crate) fn hold<A: Args>(self, site: &'static Site, args: &A) -> Option<Pin> {
        site.hold(self.recorder, &here(), args, self.caller)
    }

    /// As [`Seen::hold`], for a change to a hold that was recorded. The change is then recorded too.
    pub(crate) fn hold_on<A: Args>(self, site: &'static Site, args: &A) -> Pin {
        site.hold_on(self.recorder, &here(), args, self.caller)
    }
}

/// A source line that is saved for the events of later operations.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Line(&'static Location<'static>);

impl Line {
    /// Returns the caller's line.
    #[track_caller]
    pub(crate) fn here() -> Self {
        Line(Location::caller())
    }

    /// Starts an operation at this line. Returns `None` if recording is off.
    #[inline]
    pub(crate) fn seen(self) -> Option<Seen> {
        Seen::at(self.0)
    }
}

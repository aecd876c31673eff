//! Converts between positions on the timeline's axis and clock time.
//!
//! The two differ on the compressed axis, which skips idle periods, and on the causal axis, which orders events by
//! happens-before. Drawing uses positions and labels use clock time, so displayed durations are always real.

use peerscope_trace::model::{Dense, EventId, Trace};

use super::Scene;
use crate::time::axis::{Axis, Idle, Places, Times};
use crate::time::clock::Clock;
use crate::time::timescale::Span;

impl Scene {
    /// What the time axis shows.
    pub fn axis(&self) -> Axis {
        self.places.as_ref().map_or(Axis::Real, Places::axis)
    }

    /// The clock that labels use.
    pub fn clock(&self) -> Clock {
        self.axis().clock()
    }

    /// The positions of events on the axis. Use these for drawing.
    pub fn times<'t>(&'t self, trace: &'t Trace) -> Times<'t> {
        Times::new(trace, self.span.end).on(self.places.as_ref(), self.span.end)
    }

    /// The clock times of events. Use these for text, so that durations are right on an axis that is not to scale.
    pub fn clock_times<'t>(&'t self, trace: &'t Trace) -> Times<'t> {
        let places = self.places.as_ref().filter(|places| !places.axis().is_adjusted());
        Times::new(trace, self.time.end).on(places, self.time.end)
    }

    /// Converts an axis position to clock time, in ns. On the causal axis, this is the time of the next event.
    pub fn moment(&self, trace: &Trace, place: i64) -> i64 {
        match &self.places {
            Some(Places::Compressed(idle)) => idle.moment(place),
            Some(Places::Causal(_)) => convert(trace, self.times(trace), self.clock_times(trace), place),
            Some(Places::Simulated(_)) | None => place,
        }
    }

    /// Converts a clock time, in ns, to an axis position.
    pub fn place(&self, trace: &Trace, moment: i64) -> i64 {
        match &self.places {
            Some(Places::Compressed(idle)) => idle.place(moment),
            Some(Places::Causal(_)) => convert(trace, self.clock_times(trace), self.times(trace), moment),
            Some(Places::Simulated(_)) | None => moment,
        }
    }

    /// Returns the first position at or after `place` that can have an event: the end of a skipped period, or the next
    /// step of the causal axis.
    pub fn next_place(&self, trace: &Trace, place: i64) -> i64 {
        match &self.places {
            Some(Places::Compressed(idle)) => {
                let around = idle.within(Span::new(place, place.saturating_add(1))).first();
                around.map_or(place, |one| one.at.saturating_add(idle.width()))
            }
            Some(Places::Causal(_)) => convert(trace, self.times(trace), self.times(trace), place),
            Some(Places::Simulated(_)) | None => place,
        }
    }

    /// The skipped idle periods, if the axis is compressed.
    pub fn idle(&self) -> Option<&Idle> {
        match &self.places {
            Some(Places::Compressed(idle)) => Some(idle),
            _ => None,
        }
    }
}

/// Converts `at` from `times` to `others`, using the first event at or after `at`, or else the last event.
fn convert(trace: &Trace, times: Times<'_>, others: Times<'_>, at: i64) -> i64 {
    let Some(last) = trace.len().checked_sub(1) else { return at };
    others.at(EventId::from_index(times.first_since(at).index().min(last)))
}

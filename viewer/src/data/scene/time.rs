//! When: where events are on the time axis, and what the clock says there of which words speak.

use peerscope_analyzer::model::{Dense, EventId, Trace};

use super::Scene;
use crate::time::axis::{Axis, Idle, Places, Times};
use crate::time::clock::Clock;
use crate::time::timescale::Span;

impl Scene {
    /// What the time axis shows.
    pub fn axis(&self) -> Axis {
        self.places.as_ref().map_or(Axis::Real, Places::axis)
    }

    /// Of whose time words speak.
    pub fn clock(&self) -> Clock {
        self.axis().clock()
    }

    /// Where events are on the time axis: all that is drawn asks here.
    pub fn times<'t>(&'t self, trace: &'t Trace) -> Times<'t> {
        Times::new(trace, self.span.end).on(self.places.as_ref(), self.span.end)
    }

    /// When events were by the clock: all that is said asks here. On an axis that is not to scale a second is still a second.
    pub fn clock_times<'t>(&'t self, trace: &'t Trace) -> Times<'t> {
        let places = self.places.as_ref().filter(|places| !places.axis().is_adjusted());
        Times::new(trace, self.time.end).on(places, self.time.end)
    }

    /// What the clock says, in ns, at `place` of the axis; in the order of causes that is the time of what comes next.
    pub fn moment(&self, trace: &Trace, place: i64) -> i64 {
        match &self.places {
            Some(Places::Compressed(idle)) => idle.moment(place),
            Some(Places::Causal(_)) => same(trace, self.times(trace), self.clock_times(trace), place),
            Some(Places::Simulated(_)) | None => place,
        }
    }

    /// Where it is on the axis that the clock says `moment`, in ns.
    pub fn place(&self, trace: &Trace, moment: i64) -> i64 {
        match &self.places {
            Some(Places::Compressed(idle)) => idle.place(moment),
            Some(Places::Causal(_)) => same(trace, self.clock_times(trace), self.times(trace), moment),
            Some(Places::Simulated(_)) | None => moment,
        }
    }

    /// Where something is at or behind `place` of an axis that is not to scale: the end of a break, the next step.
    pub fn next_place(&self, trace: &Trace, place: i64) -> i64 {
        match &self.places {
            Some(Places::Compressed(idle)) => {
                let around = idle.within(Span::new(place, place.saturating_add(1))).first();
                around.map_or(place, |one| one.at.saturating_add(idle.width()))
            }
            Some(Places::Causal(_)) => same(trace, self.times(trace), self.times(trace), place),
            Some(Places::Simulated(_)) | None => place,
        }
    }

    /// What the axis leaves out, if it does.
    pub fn idle(&self) -> Option<&Idle> {
        match &self.places {
            Some(Places::Compressed(idle)) => Some(idle),
            _ => None,
        }
    }
}

/// When the first event since `at` is by other times; behind the last event, when that is.
fn same(trace: &Trace, times: Times<'_>, others: Times<'_>, at: i64) -> i64 {
    let Some(last) = trace.len().checked_sub(1) else { return at };
    others.at(EventId::from_index(times.first_since(at).index().min(last)))
}

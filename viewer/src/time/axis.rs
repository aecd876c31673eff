//! Defines the four time axes of the timeline, and maps each event to its position on them.
//!
//! The axes are real time, a simulator's virtual time, real time with idle periods compressed, and causal
//! (happens-before) order.

pub mod idle;

use peerscope_trace::model::{Ending, EventId, Trace};
use peerscope_trace::order::Steps;

pub use self::idle::Idle;
use crate::time::clock::{Clock, Simulated};

/// The kind of time axis.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Axis {
    /// The time in which the program ran.
    #[default]
    Real,
    /// The virtual time of a simulator.
    Simulated,
    /// Real time, with each long idle period replaced by a short break.
    Compressed,
    /// Causal order: each event is placed after all events that happen before it, in equal steps.
    Causal,
}

impl Axis {
    /// All axes, in the order in which the shortcut cycles through them.
    pub const ALL: [Axis; 4] = [Axis::Real, Axis::Simulated, Axis::Compressed, Axis::Causal];

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Axis::Real => "real",
            Axis::Simulated => "simulated",
            Axis::Compressed => "compressed",
            Axis::Causal => "causal",
        }
    }

    /// The caption next to the axis.
    pub fn words(self) -> &'static str {
        match self {
            Axis::Real => "real time",
            Axis::Simulated => "simulated time",
            Axis::Compressed => "idle time compressed",
            Axis::Causal => "in causal order, not to scale",
        }
    }

    /// A shorter caption, for narrow windows.
    pub fn brief(self) -> &'static str {
        if self.is_adjusted() { "not to scale" } else { self.words() }
    }

    /// Whether the axis is not to scale, so that equal distances can be different durations.
    pub fn is_adjusted(self) -> bool {
        matches!(self, Axis::Compressed | Axis::Causal)
    }

    /// The clock that labels use on this axis.
    pub fn clock(self) -> Clock {
        if self == Axis::Simulated { Clock::Simulated } else { Clock::Real }
    }

    /// The error message for a run that cannot be shown on this axis.
    pub fn refusal(self) -> &'static str {
        match self {
            Axis::Simulated => "the trace has no simulated time: the program did not run under a simulator",
            Axis::Compressed => "the trace has no long idle periods to compress",
            Axis::Real | Axis::Causal => "this run cannot be shown on that axis",
        }
    }
}

/// The length of one step on the causal axis, which leaves room to zoom in between steps.
pub const STEP: i64 = 1_000;

/// The positions of events on an axis other than real time.
#[derive(Debug)]
pub enum Places {
    /// Positions in simulated time.
    Simulated(Simulated),
    /// Positions in real time, with idle periods skipped.
    Compressed(Idle),
    /// Positions in happens-before order.
    Causal(Steps),
}

impl Places {
    /// Computes the positions on `axis`. Returns `None` for real time, or if `axis` would not differ from it.
    pub fn new(axis: Axis, trace: &Trace) -> Option<Places> {
        match axis {
            Axis::Real => None,
            Axis::Simulated => Simulated::new(trace).map(Places::Simulated),
            Axis::Compressed => Idle::new(Times::new(trace, 0)).map(Places::Compressed),
            Axis::Causal => (!trace.is_empty()).then(|| Places::Causal(Steps::new(trace))),
        }
    }

    /// The axis that these positions are on.
    pub fn axis(&self) -> Axis {
        match self {
            Places::Simulated(_) => Axis::Simulated,
            Places::Compressed(_) => Axis::Compressed,
            Places::Causal(_) => Axis::Causal,
        }
    }

    /// The position of `event`. `real` returns its real time, in ns.
    #[inline]
    pub fn of(&self, event: EventId, real: impl FnOnce() -> i64) -> i64 {
        match self {
            Places::Simulated(simulated) => simulated.at(event),
            Places::Compressed(idle) => idle.place(real()),
            Places::Causal(steps) => i64::from(steps.of(event)) * STEP,
        }
    }
}

/// Maps events to their positions on the time axis. The whole viewer uses it, so clock adjustments apply in one place.
#[derive(Clone, Copy, Debug)]
pub struct Times<'t> {
    trace: &'t Trace,
    end: i64,
    places: Option<&'t Places>,
    /// A cache of [`Times::at`] for every event. Usually empty.
    table: &'t [i64],
    /// Whether any process has ended during the run. Most traces have none, and their blocks need no lookup.
    has_endings: bool,
}

impl<'t> Times<'t> {
    /// Creates the real-time mapping for `trace`. `end` is the latest time of any event, in ns.
    pub fn new(trace: &'t Trace, end: i64) -> Self {
        Times { trace, end, places: None, table: &[], has_endings: !trace.endings().is_empty() }
    }

    /// Switches to the axis of `places`, or to real time for `None`. `end` is the trace's end on that axis.
    pub fn on(self, places: Option<&'t Places>, end: i64) -> Self {
        Times { places, end, table: &[], ..self }
    }

    /// Reads positions from `table`, a cached result of [`Times::all`], which is faster.
    pub(crate) fn with_table(self, table: &'t [i64]) -> Self {
        Times { table, ..self }
    }

    /// The position of `event`, in ns.
    #[inline]
    pub fn at(&self, event: EventId) -> i64 {
        if let Some(at) = self.table.get(event.0 as usize) {
            return *at;
        }
        let real = || ns(self.trace.ts(event));
        self.places.map_or_else(real, |places| places.of(event, real))
    }

    /// Returns the first event at or after `at` ns, by binary search. Events are only nearly sorted by time, so the
    /// result is approximate where clocks disagree.
    pub fn first_since(self, at: i64) -> EventId {
        EventId(partition(self.trace.len(), |event| self.at(EventId(event as u32)) < at) as u32)
    }

    /// The positions of all events, in trace order.
    pub fn all(self) -> impl Iterator<Item = i64> {
        let at = move |(event, ts)| match self.places {
            None => ns(ts),
            Some(places) => places.of(EventId(event as u32), || ns(ts)),
        };
        self.trace.times().enumerate().map(at)
    }

    /// The position of the event `end`, or of the trace's end if it is `None`.
    #[inline]
    pub fn end(&self, end: Option<EventId>) -> i64 {
        end.map_or(self.end, |event| self.at(event))
    }

    /// As [`Times::end`], for something that began at `begin`. It cannot outlast its process.
    pub(crate) fn end_of(&self, begin: EventId, end: Option<EventId>) -> i64 {
        match self.trace.endings().cutting(self.trace, begin, end) {
            Some(ending) => self.of_ending(ending),
            None => self.end(end),
        }
    }

    /// Whether [`Times::end_of`] can differ from [`Times::end`].
    #[inline]
    pub(crate) fn has_endings(&self) -> bool {
        self.has_endings
    }

    /// The position at which a process was last seen.
    pub(crate) fn of_ending(&self, ending: Ending) -> i64 {
        match self.places {
            None => ns(ending.ns),
            Some(Places::Compressed(idle)) => idle.place(ns(ending.ns)),
            Some(Places::Simulated(_) | Places::Causal(_)) => self.at(ending.nearest),
        }
    }
}

fn ns(time: u64) -> i64 {
    i64::try_from(time).unwrap_or(i64::MAX)
}

/// Returns the first index below `count` for which `before` is false, or `count`. This is a binary search.
pub(crate) fn partition(count: usize, before: impl Fn(usize) -> bool) -> usize {
    let (mut low, mut high) = (0, count);
    while low < high {
        let half = low + (high - low) / 2;
        if before(half) { low = half + 1 } else { high = half }
    }
    low
}

//! Provides the simulated time of each event, for traces that were recorded under a simulator. Also converts the
//! visible range from one time axis to another, so that the same events stay in view.

pub use peerscope_report::statistics::Clock;
use peerscope_trace::model::{Dense, EventId, Trace};

use crate::time::axis::Times;
use crate::time::timescale::Span;

/// The simulated time of each event, in ns. An event without one takes the time of the previous event. Events before
/// the first simulated time take that time.
#[derive(Debug)]
pub struct Simulated(Vec<i64>);

impl Simulated {
    /// Collects the simulated times of `trace`. Returns `None` if it has none.
    pub fn new(trace: &Trace) -> Option<Simulated> {
        let recorded = || trace.events().map(|event| event.sim().map(|ns| i64::try_from(ns).unwrap_or(i64::MAX)));
        let mut now = if trace.is_simulated() { recorded().find_map(|ns| ns)? } else { return None };
        let times = recorded().map(|ns| {
            now = ns.unwrap_or(now);
            now
        });
        Some(Simulated(times.collect()))
    }

    /// The simulated time of `event`, in ns.
    #[inline]
    pub fn at(&self, event: EventId) -> i64 {
        self.0[event.index()]
    }
}

/// Converts `view` from the `old` axis to the `new` one. The same events stay visible, and the first and last keep
/// their screen positions. If they all have the same time on the new axis, the neighboring times are included.
pub fn moved(trace: &Trace, (old, new): (Times<'_>, Times<'_>), view: Span) -> Span {
    let Some(latest) = trace.len().checked_sub(1) else { return view };
    let event = |place: usize| EventId::from_index(place.min(latest));
    let begin = old.first_since(view.begin).index();
    let end = old.first_since(view.end).index();
    let (first, last) = (event(begin), event(end.saturating_sub(1).max(begin)));
    let (from, to) = (new.at(first).min(new.at(last)), new.at(first).max(new.at(last)));
    if from == to {
        let is_other = |event: &EventId| new.at(*event) != from;
        let before = (0..first.index()).rev().map(EventId::from_index).find(is_other).map(|event| new.at(event));
        let after = (last.index()..trace.len()).map(EventId::from_index).find(is_other).map(|event| new.at(event));
        let (before, after) = (before.unwrap_or(from).min(from), after.unwrap_or(from).max(from));
        return Span::new(before, after).with_margin(0.1);
    }
    let shown = old.at(last).saturating_sub(old.at(first)).max(1) as f64;
    let part = |ns: i64| (ns.max(0) as f64 / shown * to.saturating_sub(from) as f64) as i64;
    let (left_margin, right_margin) = (old.at(first).saturating_sub(view.begin), view.end.saturating_sub(old.at(last)));
    Span::new(from.saturating_sub(part(left_margin)), to.saturating_add(part(right_margin)))
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;
    use crate::time::axis::Places;

    /// A trace with one event every 100 ns and these simulated times in ms, where 0 means none.
    fn simulated(times: &[u64]) -> Trace {
        let line = |(place, ms): (usize, &u64)| {
            let sim = if *ms == 0 { String::new() } else { format!(",\"sim\":{}", ms * 1_000_000) };
            format!("{{\"ts\":{}{sim},\"task\":1,\"kind\":\"log\",\"msg\":\"\"}}\n", place * 100)
        };
        trace_from_jsonl(&times.iter().enumerate().map(line).collect::<String>())
    }

    #[test]
    fn event_without_simulated_time_takes_that_of_its_predecessor() {
        let times = |trace: &Trace| Simulated::new(trace).map(|simulated| simulated.0);
        let ms = |ms: [i64; 6]| Some(ms.map(|ms| ms * 1_000_000).to_vec());
        assert_eq!(times(&simulated(&[0, 5, 0, 0, 7, 9])), ms([5, 5, 5, 5, 7, 9]));
        assert_eq!(times(&simulated(&[0, 0, 0])), None);
        assert_eq!(times(&simulated(&[])), None);
    }

    #[test]
    fn switching_clocks_keeps_the_same_events_in_view() {
        let trace = simulated(&[1, 1, 2, 4, 4, 8, 16, 16]);
        let table = Simulated::new(&trace).map(Places::Simulated).expect("it has simulated times");
        let (real, other) = (Times::new(&trace, 700), Times::new(&trace, 700).on(Some(&table), 16_000_000));
        let to = |begin, end| moved(&trace, (real, other), Span::new(begin, end));
        let back = |span| moved(&trace, (other, real), span);
        // Events 2 to 5 span 200 to 500 ns, or 2 to 8 ms. The margins are a sixth of that before and a third after.
        let there = to(150, 600);
        assert_eq!(there, Span::new(1_000_000, 10_000_000));
        let again = back(there);
        assert!(again.begin <= 150 && 600 <= again.end, "{again:?}");
        // All visible events have the same simulated time, so their neighbors are included.
        let moment = to(290, 410);
        assert!(moment.contains(2_000_000) && moment.contains(8_000_000), "{moment:?}");
        assert!(!moment.contains(1_000_000) && !moment.contains(16_000_000), "{moment:?}");
        // If no event is visible, the new view shows the next one.
        assert!(to(210, 290).contains(4_000_000));
        assert!(to(5_000, 6_000).contains(16_000_000));
        let empty = simulated(&[]);
        let none = Times::new(&empty, 0);
        assert_eq!(moved(&empty, (none, none), Span::new(3, 9)), Span::new(3, 9));
    }
}

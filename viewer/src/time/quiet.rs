//! Finds the periods in which no task recorded any event. The viewer uses them to label idle time, to compress the time
//! axis, and to leave the long silence at the end of a hang out of the default view.

use crate::time::timescale::Span;

/// Periods shorter than the trace's length divided by this are ignored, which also bounds their number.
const PARTS: i64 = 1 << 16;

/// Collects the periods without events. Times may arrive out of order, because clocks differ.
#[derive(Debug)]
pub(crate) struct Quiet {
    least: i64,
    latest: Option<i64>,
    /// The periods in time order. They do not overlap.
    found: Vec<Span>,
}

impl Quiet {
    /// Creates a collector for a trace that covers `whole`.
    pub(crate) fn new(whole: Span) -> Quiet {
        Quiet::longer_than((whole.length() / PARTS).max(2))
    }

    /// Creates a collector that keeps periods of at least `least` ns.
    pub(crate) fn longer_than(least: i64) -> Quiet {
        Quiet { least, latest: None, found: Vec::new() }
    }

    /// Adds an event at `at` ns.
    #[inline]
    pub(crate) fn event(&mut self, at: i64) {
        match self.latest {
            Some(latest) if at < latest => self.split(at),
            Some(latest) => self.keep(latest, at),
            None => {}
        }
        self.latest = self.latest.max(Some(at));
    }

    /// Returns the periods, each from one event to the next.
    pub(crate) fn finish(self) -> Vec<Span> {
        self.found
    }

    #[inline]
    fn keep(&mut self, from: i64, to: i64) {
        if to.saturating_sub(from) >= self.least {
            self.found.push(Span::new(from, to));
        }
    }

    /// Splits the period that contains `at`, the time of an event that arrived out of order.
    fn split(&mut self, at: i64) {
        let place = self.found.partition_point(|quiet| quiet.end <= at);
        let Some(around) = self.found.get(place).copied().filter(|quiet| quiet.begin < at) else { return };
        let parts = [Span::new(around.begin, at), Span::new(at, around.end)];
        let long = parts.into_iter().filter(|part| part.length() >= self.least);
        self.found.splice(place..=place, long);
    }
}

/// An idle period this many times as long as the rest of the trace makes the rest too small to see.
const HIDES: i64 = 20;
/// The idle period counts as a hang if at most one in this many events comes after it.
const FEW: usize = 8;
/// The visible part of the idle period is the time before it divided by this.
const SHOWN: i64 = 5;

/// Returns the part of `whole` to show by default. That is all of it, unless the program hung: the long silence until
/// it was stopped would then make the events before it too small to see. `since` returns how many of the `all` events
/// happen from a given time on.
pub(crate) fn lively(whole: Span, quiet: &[Span], all: usize, since: impl Fn(i64) -> usize) -> Span {
    let Some(silence) = quiet.iter().max_by_key(|quiet| quiet.length()) else { return whole };
    let before = silence.begin.saturating_sub(whole.begin);
    let hides = silence.length() / HIDES >= whole.length().saturating_sub(silence.length());
    if before <= 0 || !hides || since(silence.end) > all / FEW {
        return whole;
    }
    Span::new(whole.begin, silence.begin.saturating_add((before / SHOWN).max(1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_view_omits_the_idle_period_of_a_hang() {
        let whole = Span::new(100, 10_000);
        let shown = |quiet: Span, later: usize| {
            let span = lively(whole, &[Span::new(150, 190), quiet], 80, |_| later);
            (span.begin, span.end)
        };
        assert_eq!(shown(Span::new(300, 9_900), 2), (100, 340), "only the start of the idle period is shown");
        assert_eq!(shown(Span::new(300, 9_900), 11), (100, 10_000), "work continued after the idle period");
        assert_eq!(shown(Span::new(300, 9_000), 2), (100, 10_000), "the idle period is too short to hide the rest");
        assert_eq!(shown(Span::new(100, 9_900), 2), (100, 10_000), "nothing precedes the idle period");
        assert_eq!(lively(whole, &[], 80, |_| 0).end, 10_000);
    }

    fn quiet(whole: i64, times: &[i64]) -> Vec<(i64, i64)> {
        let mut quiet = Quiet::new(Span::new(0, whole));
        times.iter().for_each(|at| quiet.event(*at));
        quiet.finish().iter().map(|span| (span.begin, span.end)).collect()
    }

    #[test]
    fn gaps_between_events_are_quiet() {
        assert_eq!(quiet(100, &[0, 1, 40, 40, 100]), [(1, 40), (40, 100)]);
        assert_eq!(quiet(100, &[]), []);
        assert_eq!(quiet(1 << 20, &[0, 15, 40, 1 << 20]), [(15, 40), (40, 1 << 20)], "a 65,536th part is 16");
    }

    #[test]
    fn out_of_order_event_splits_a_quiet_period() {
        assert_eq!(quiet(100, &[0, 100, 60, 30, 61]), [(0, 30), (30, 60), (61, 100)]);
        assert_eq!(quiet(100, &[50, 100, 20, 10]), [(50, 100)], "time before the first event is not a quiet period");
    }
}

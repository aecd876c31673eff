//! Finds the periods in which no task recorded any event. The viewer uses them to label idle time, to compress the time
//! axis, and to leave the long silence at the end of a hang out of the default view.

use crate::time::timescale::Span;

/// Shorter stretches than this part of the trace are not kept: no view is so narrow that one of them matters, and there are
/// no more stretches than this.
const PARTS: i64 = 1 << 16;

/// Finds the stretches without events; times come in nearly any order, since clocks differ.
#[derive(Debug)]
pub(crate) struct Quiet {
    least: i64,
    latest: Option<i64>,
    /// In the order of time, none touches another.
    found: Vec<Span>,
}

impl Quiet {
    /// For a trace that lasts `whole`.
    pub(crate) fn new(whole: Span) -> Quiet {
        Quiet::longer_than((whole.length() / PARTS).max(2))
    }

    /// That keeps stretches of at least so many ns.
    pub(crate) fn longer_than(least: i64) -> Quiet {
        Quiet { least, latest: None, found: Vec::new() }
    }

    /// Takes in that there is an event at `at` ns.
    #[inline]
    pub(crate) fn event(&mut self, at: i64) {
        match self.latest {
            Some(latest) if at < latest => self.split(at),
            Some(latest) => self.keep(latest, at),
            None => {}
        }
        self.latest = self.latest.max(Some(at));
    }

    /// The stretches, from an event to the next.
    pub(crate) fn finish(self) -> Vec<Span> {
        self.found
    }

    #[inline]
    fn keep(&mut self, from: i64, to: i64) {
        if to.saturating_sub(from) >= self.least {
            self.found.push(Span::new(from, to));
        }
    }

    /// An event that comes late in the order, but lies earlier: a stretch around it is two.
    fn split(&mut self, at: i64) {
        let place = self.found.partition_point(|quiet| quiet.end <= at);
        let Some(around) = self.found.get(place).copied().filter(|quiet| quiet.begin < at) else { return };
        let parts = [Span::new(around.begin, at), Span::new(at, around.end)];
        let long = parts.into_iter().filter(|part| part.length() >= self.least);
        self.found.splice(place..=place, long);
    }
}

/// A silence that lasts so many times as long as all the rest of a trace hides that rest.
const HIDES: i64 = 20;
/// It is the end of a hang if at most one of so many events comes after it.
const FEW: usize = 8;
/// Of the silence so much is shown, as a part of what went before.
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
    fn of_a_hang_the_silence_until_somebody_ended_it_is_not_worth_seeing() {
        let whole = Span::new(100, 10_000);
        let shown = |quiet: Span, later: usize| {
            let span = lively(whole, &[Span::new(150, 190), quiet], 80, |_| later);
            (span.begin, span.end)
        };
        assert_eq!(shown(Span::new(300, 9_900), 2), (100, 340), "it begins, and goes on out of sight");
        assert_eq!(shown(Span::new(300, 9_900), 11), (100, 10_000), "work went on after it");
        assert_eq!(shown(Span::new(300, 9_000), 2), (100, 10_000), "it is not so long that it hides the rest");
        assert_eq!(shown(Span::new(100, 9_900), 2), (100, 10_000), "nothing went before");
        assert_eq!(lively(whole, &[], 80, |_| 0).end, 10_000);
    }

    fn quiet(whole: i64, times: &[i64]) -> Vec<(i64, i64)> {
        let mut quiet = Quiet::new(Span::new(0, whole));
        times.iter().for_each(|at| quiet.event(*at));
        quiet.finish().iter().map(|span| (span.begin, span.end)).collect()
    }

    #[test]
    fn what_lies_between_two_events_is_quiet() {
        assert_eq!(quiet(100, &[0, 1, 40, 40, 100]), [(1, 40), (40, 100)]);
        assert_eq!(quiet(100, &[]), []);
        assert_eq!(quiet(1 << 20, &[0, 15, 40, 1 << 20]), [(15, 40), (40, 1 << 20)], "a 65,536th part is 16");
    }

    #[test]
    fn an_event_that_the_order_puts_later_breaks_the_quiet_all_the_same() {
        assert_eq!(quiet(100, &[0, 100, 60, 30, 61]), [(0, 30), (30, 60), (61, 100)]);
        assert_eq!(quiet(100, &[50, 100, 20, 10]), [(50, 100)], "before the first nothing is known to be quiet");
    }
}

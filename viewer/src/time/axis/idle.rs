//! The compressed time axis, which replaces each long idle period of a trace with a break of fixed width.
//!
//! The threshold for "idle" is derived from the trace. It is the pause length that makes the run much shorter while
//! still leaving many events between two breaks. In a Raft trace, this moves the heartbeats close together and keeps
//! the events of each heartbeat in one piece.

use super::Times;
use crate::time::quiet::Quiet;
use crate::time::timescale::Span;

/// An idle period that the axis skips.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Break {
    /// The period in real time, in ns.
    pub real: Span,
    /// Its start on the axis, where it is [`Idle::width`] long.
    pub at: i64,
}

/// The idle periods that the compressed axis skips.
#[derive(Clone, Debug)]
pub struct Idle {
    /// The breaks in time order. There is at least one.
    breaks: Vec<Break>,
    width: i64,
}

/// When thresholds are compared, more events between breaks than this earn no extra credit. With fewer than [`FEWEST`],
/// the axis would consist mostly of breaks.
const ENOUGH: f64 = 200.0;
const FEWEST: f64 = 3.0;
/// On average, a skipped pause must be this many times as long as the other pauses. Shorter ones are the program's
/// normal rhythm.
const LONG: f64 = 10.0;
/// Compression is used only if it skips at least one part in this many of the total time.
const WORTH: i64 = 3;
/// A break's width is at most the busy time divided by this. The total width of all breaks is at most the busy time
/// divided by [`ALL_BREAKS`].
const ONE_BREAK: i64 = 30;
const ALL_BREAKS: i64 = 3;

impl Idle {
    /// Finds the idle periods in `times`. Returns `None` if none is long enough to skip.
    pub fn new(times: Times<'_>) -> Option<Idle> {
        let least = Pauses::new(times.all()).limit()?;
        let mut quiet = Quiet::longer_than(least);
        times.all().for_each(|at| quiet.event(at));
        let stretches = quiet.finish();
        let idle = stretches.iter().fold(0_i64, |sum, stretch| sum.saturating_add(stretch.length()));
        let (first, last) = times.all().fold((i64::MAX, i64::MIN), |(first, last), at| (first.min(at), last.max(at)));
        let busy = last.saturating_sub(first).saturating_sub(idle);
        let count = i64::try_from(stretches.len()).unwrap_or(i64::MAX).max(1);
        let width = least.min(busy / ONE_BREAK).min(busy / ALL_BREAKS / count).max(1);
        let mut left_out = 0_i64;
        let breaks = stretches.into_iter().map(|real| {
            let at = real.begin.saturating_sub(left_out);
            left_out = left_out.saturating_add(real.length() - width);
            Break { real, at }
        });
        let breaks: Vec<Break> = breaks.collect();
        (!breaks.is_empty()).then_some(Idle { breaks, width })
    }

    /// Whether there would be any break.
    pub fn is_any(times: Times<'_>) -> bool {
        Pauses::new(times.all()).limit().is_some()
    }

    /// How long each break is on the axis, at least 1.
    pub fn width(&self) -> i64 {
        self.width
    }

    /// Converts a real time, in ns, to an axis position.
    #[inline]
    pub fn place(&self, moment: i64) -> i64 {
        let next = self.breaks.partition_point(|one| one.real.begin <= moment);
        let Some(Break { real, at }) = next.checked_sub(1).map(|last| self.breaks[last]) else { return moment };
        if moment >= real.end {
            return at.saturating_add(self.width).saturating_add(moment - real.end);
        }
        let part = i128::from(moment - real.begin) * i128::from(self.width) / i128::from(real.length());
        at.saturating_add(part as i64)
    }

    /// Converts an axis position to a real time, in ns.
    pub fn moment(&self, place: i64) -> i64 {
        let next = self.breaks.partition_point(|one| one.at <= place);
        let Some(Break { real, at }) = next.checked_sub(1).map(|last| self.breaks[last]) else { return place };
        let offset = place.saturating_sub(at);
        if offset >= self.width {
            return real.end.saturating_add(offset - self.width);
        }
        real.begin.saturating_add((i128::from(offset) * i128::from(real.length()) / i128::from(self.width)) as i64)
    }

    /// The breaks that overlap `visible`, from left to right.
    pub fn within(&self, visible: Span) -> &[Break] {
        let first = self.breaks.partition_point(|one| one.at.saturating_add(self.width) <= visible.begin);
        let end = self.breaks.partition_point(|one| one.at < visible.end);
        self.breaks.get(first..end).unwrap_or_default()
    }
}

/// A histogram of the pauses between events. Bucket `i` has the count and total length of the pauses from `2^i` ns up
/// to twice that.
struct Pauses {
    of: [(u64, i64); 64],
    events: u64,
}

impl Pauses {
    fn new(times: impl Iterator<Item = i64>) -> Pauses {
        let mut pauses = Pauses { of: [(0, 0); 64], events: 0 };
        let mut latest = None;
        for at in times {
            // With clock skew, trace order differs slightly from time order.
            if let Some(pause) = latest.map(|latest| at.saturating_sub(latest)).filter(|pause| *pause > 0) {
                let (count, sum) = &mut pauses.of[pause.ilog2() as usize];
                (*count, *sum) = (*count + 1, sum.saturating_add(pause));
            }
            latest = latest.max(Some(at));
            pauses.events += 1;
        }
        pauses
    }

    /// Chooses the minimum length of a skipped pause. Returns `None` if compression is not worthwhile.
    fn limit(&self) -> Option<i64> {
        let all = self.of.iter().fold(0_i64, |sum, (_, length)| sum.saturating_add(*length));
        let pauses = self.of.iter().map(|(count, _)| count).sum::<u64>();
        let (mut breaks, mut idle) = (0_u64, 0_i64);
        let mut best = (0.0, None);
        for (power, (count, length)) in self.of.iter().enumerate().rev().filter(|(_, (count, _))| *count > 0) {
            (breaks, idle) = (breaks + count, idle.saturating_add(*length));
            let left = all.saturating_sub(idle).max(1) as f64;
            let together = self.events as f64 / (breaks + 1) as f64;
            let gain = all as f64 / left * together.min(ENOUGH).powf(1.5);
            let is_long = idle as f64 / breaks as f64 >= LONG * left / (pauses - breaks).max(1) as f64;
            if gain > best.0 && together >= FEWEST && is_long && idle >= all / WORTH {
                best = (gain, Some(1_i64 << power));
            }
        }
        best.1
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::model::Trace;
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    fn at(times: impl IntoIterator<Item = i64>) -> Trace {
        let line = |at: i64| format!("{{\"ts\":{at},\"task\":1,\"kind\":\"log\",\"msg\":\"\"}}\n");
        trace_from_jsonl(&times.into_iter().map(line).collect::<String>())
    }

    fn idle(times: impl IntoIterator<Item = i64>) -> Option<Idle> {
        Idle::new(Times::new(&at(times), 0))
    }

    /// The skipped periods, in µs.
    fn left_out(times: impl IntoIterator<Item = i64>) -> Vec<(i64, i64)> {
        let breaks = idle(times).map(|idle| idle.breaks).unwrap_or_default();
        breaks.iter().map(|one| (one.real.begin / 1_000, one.real.end / 1_000)).collect()
    }

    #[test]
    fn hang_is_skipped_but_the_work_before_it_is_not() {
        let work = [0, 10, 25, 30, 55, 60, 80];
        let hung = work.map(|us| us * 1_000).into_iter().chain([5_000_000_000]);
        assert_eq!(left_out(hung), [(80, 5_000_000)]);
        assert_eq!(left_out(work.map(|us| us * 1_000)), [], "the program is never idle");
        assert_eq!(left_out([]), []);
        assert_eq!(left_out([7, 7, 7]), []);
    }

    #[test]
    fn gaps_between_bursts_are_skipped_and_bursts_stay_whole() {
        // Ten heartbeats, 100 ms apart; each is 40 events in 0.4 ms.
        let beats = (0..10).flat_map(|beat| (0..40).map(move |event| beat * 100_000_000 + event * 10_000));
        let between: Vec<_> = (0..9).map(|beat| (beat * 100_000 + 390, (beat + 1) * 100_000)).collect();
        assert_eq!(left_out(beats), between);
        let steady = (0..1_000).map(|event| event * 100_000_000);
        assert_eq!(left_out(steady), [], "evenly spaced events have no idle periods");
    }

    #[test]
    fn times_and_positions_convert_both_ways() {
        let idle = idle([0, 300, 600, 900, 50_000, 50_300, 50_600]).expect("a pause");
        let (begin, width) = (900, idle.width());
        assert_eq!(width, 50, "a thirtieth of 1,500 ns");
        assert_eq!([0, 900, 50_000, 50_600].map(|moment| idle.place(moment)), [0, begin, begin + width, 1_550]);
        assert_eq!([-5, 0, 900, 950, 1_550, 9_000].map(|at| idle.moment(at)), [-5, 0, 900, 50_000, 50_600, 58_050]);
        let middle = idle.place(25_450);
        assert!(begin < middle && middle < begin + width, "{middle}");
        let seen = |begin, end| idle.within(Span::new(begin, end)).len();
        assert_eq!([seen(0, 900), seen(0, 901), seen(949, 2_000), seen(950, 2_000)], [0, 1, 1, 0]);
    }
}

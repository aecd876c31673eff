//! Chooses the positions and labels of the tick marks on the time axis. Labeled ticks are 1, 2 or 5 times a power of
//! ten nanoseconds apart, and far enough apart that labels do not overlap. Times of day are at whole seconds, minutes
//! or hours.

use peerscope_trace::text::time_of_day::{self, DAY};

use super::{Span, Tick, TimeScale};

/// The least distance between two labels, in points.
const DISTANCE: f64 = 90.0;
/// The minimum tick spacing on an axis that is not to scale, where labels are longer. Those labels resolve the time
/// between two ticks into at least [`PARTS`] parts.
const WIDE: f64 = 130.0;
const PARTS: i64 = 20;
/// The maximum width of a label's character, and the gap between labels, in points.
const CHARACTER: f64 = 7.5;
const GAP: f64 = 14.0;

impl TimeScale {
    /// Returns the ticks of the axis: major ones, labeled with the trace's clock time as in logs and findings, and
    /// unlabeled minor ones between them. Labels do not overlap.
    pub fn ticks(&self) -> Vec<Tick> {
        let largest = self.visible.largest();
        self.ticks_from(0, steps(), |ns, step| ruler_time(ns, step.power, largest))
    }

    /// Like [`Self::ticks`], for a log that starts `at_start` ns after midnight.
    pub(crate) fn ticks_of_day(&self, at_start: u64) -> Vec<Tick> {
        self.ticks_from(at_start.into(), steps_of_day(), label_of_day)
    }

    /// Returns ticks at the multiples of the first step that fits, on a clock that shows `offset` at position 0.
    fn ticks_from(
        &self,
        offset: i128,
        mut steps: impl Iterator<Item = Step>,
        label: impl Fn(i128, Step) -> String,
    ) -> Vec<Tick> {
        let begin = i128::from(self.visible.begin) + offset;
        let end = i128::from(self.visible.end) - 1 + offset;
        let points_per_ns = 1.0 / self.ns_per_point();
        let fits = |step: &Step| {
            let widest = label(begin, *step).chars().count().max(label(end, *step).chars().count());
            step.ns as f64 * points_per_ns >= DISTANCE.max(widest as f64 * CHARACTER + GAP)
        };
        let Some(step) = steps.find(fits) else { return Vec::new() };
        let minor = step.minor();
        let first = begin.div_euclid(minor) + i128::from(begin.rem_euclid(minor) != 0);
        let lines = (first..).map(|number| number * minor).take_while(|at| *at <= end);
        let tick = |at: i128| {
            let moment = i64::try_from(at - offset).ok()?;
            let label = if at % step.ns == 0 { label(at, step) } else { String::new() };
            Some(Tick { x: self.x(moment), label })
        };
        // Stop at the strip's right edge, even if the span's length has saturated.
        let right = self.left + self.width;
        lines.map_while(tick).take_while(|tick| tick.x <= right).collect()
    }
}

impl TimeScale {
    /// Returns evenly spaced ticks for an axis that is not to scale. `says` maps a position to the nearest one at or
    /// after it where a tick can be, and to the clock time there, in ns.
    ///
    /// The ticks have times of day for a log that has one `at_start`.
    pub(crate) fn adjusted_ticks(&self, at_start: Option<u64>, says: impl Fn(i64) -> (i64, i64)) -> Vec<Tick> {
        let largest = Span::new(says(self.visible.begin).1, says(self.visible.end).1).largest();
        let points_per_ns = 1.0 / self.ns_per_point();
        let Some(step) = steps().find(|step| step.ns as f64 * points_per_ns >= WIDE) else { return Vec::new() };
        let (begin, end) = (i128::from(self.visible.begin), i128::from(self.visible.end) - 1);
        let first = begin.div_euclid(step.ns) + i128::from(begin.rem_euclid(step.ns) != 0);
        let places = (first..).map(|number| number * step.ns).take_while(|place| *place <= end);
        let mut lines: Vec<(f32, i64)> = Vec::new();
        for (place, moment) in places.map_while(|place| i64::try_from(place).ok()).map(says) {
            let x = self.x(place);
            // Several ticks may snap to the end of the same break.
            let is_free = lines.last().is_none_or(|(last, _)| f64::from(x - last) >= DISTANCE);
            if is_free && x <= self.left + self.width {
                lines.push((x, moment));
            }
        }
        // Use enough digits to distinguish neighboring labels, with no visible rounding error.
        let apart = lines.windows(2).map(|pair| pair[1].1.saturating_sub(pair[0].1)).filter(|apart| *apart > 0).min();
        let power = (apart.unwrap_or(1) / PARTS).max(1).ilog10();
        let step = Step { ns: 10_i128.pow(power), times: 1, power };
        let label = |moment: i128| match at_start {
            Some(at_start) => label_of_day(moment + i128::from(at_start), step),
            None => ruler_time(moment, power, largest),
        };
        lines.into_iter().map(|(x, moment)| Tick { x, label: label(moment.into()) }).collect()
    }
}

/// The distance of two labels: 1, 2 or 5 times a power of ten ns, or a number of seconds, minutes, hours or days.
#[derive(Clone, Copy)]
struct Step {
    ns: i128,
    times: i128,
    /// The power of ten that labels must resolve.
    power: u32,
}

impl Step {
    /// The spacing of minor ticks: a quarter of the step for 2 or 12 units, a third for 3, 6, 15 or 30, and else a
    /// fifth. A step that does not divide evenly has no minor ticks.
    fn minor(self) -> i128 {
        let parts = match self.times {
            2 | 12 => 4,
            3 | 6 | 15 | 30 => 3,
            _ => 5,
        };
        if self.ns % parts == 0 { self.ns / parts } else { self.ns }
    }
}

fn steps() -> impl Iterator<Item = Step> {
    (0..20).flat_map(|power| [1, 2, 5].map(|times| Step { ns: times * 10_i128.pow(power), times, power }))
}

const SECOND: i128 = 1_000_000_000;
const HOUR: i128 = 3600 * SECOND;

fn steps_of_day() -> impl Iterator<Item = Step> {
    let of = |unit: i128| move |times: i128| Step { ns: times * unit, times, power: 9 };
    let of_sixty = [SECOND, 60 * SECOND].into_iter().flat_map(move |unit| [1, 2, 5, 10, 15, 30].map(of(unit)));
    let hours = [1, 2, 3, 6, 12].map(of(HOUR));
    let days = steps().take_while(|step| step.power < 6).map(|step| step.ns).map(of(DAY.into()));
    steps().take_while(|step| step.ns < SECOND).chain(of_sixty).chain(hours).chain(days)
}

/// Formats a time since the first midnight. In a view of many hours, it has the number of days since then.
fn label_of_day(ns: i128, step: Step) -> String {
    let days = ns.div_euclid(DAY.into());
    let time = time_of_day::format(ns.rem_euclid(DAY.into()) as u64, 9_usize.saturating_sub(step.power as usize));
    if days != 0 && step.ns >= HOUR { format!("{time} {days:+} d") } else { time }
}

impl Span {
    /// The greatest distance of its times from zero.
    pub(crate) fn largest(self) -> i128 {
        i128::from(self.begin).abs().max((i128::from(self.end) - 1).abs())
    }
}

/// Formats a time on the ruler, with the decimals that resolve ten to the `resolution` ns. All of its times have the
/// unit that suits the `largest` of them.
pub(crate) fn ruler_time(ns: i128, resolution: u32, largest: i128) -> String {
    let (power, name) = match largest {
        ..=1_000 => (0, "ns"),
        1_001..1_000_000 => (3, "µs"),
        1_000_000..SECOND => (6, "ms"),
        _ => (9, "s"),
    };
    let per_unit = 10_i128.pow(power);
    let decimals = power.saturating_sub(resolution) as usize;
    let sign = if ns < 0 { "-" } else { "" };
    let (whole, rest) = (ns.abs() / per_unit, ns.abs() % per_unit);
    if decimals == 0 {
        return format!("{sign}{whole} {name}");
    }
    let digits = format!("{rest:0width$}", width = power as usize);
    format!("{sign}{whole}.{} {name}", &digits[..decimals])
}

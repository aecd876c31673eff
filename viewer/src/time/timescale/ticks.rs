//! Chooses the positions and labels of the tick marks on the time axis. Labeled ticks are 1, 2 or 5 times a power of
//! ten nanoseconds apart, and far enough apart that labels do not overlap.

use super::{Tick, TimeScale};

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
        let begin = i128::from(self.visible.begin);
        let end = i128::from(self.visible.end) - 1;
        let points_per_ns = 1.0 / self.ns_per_point();
        let label = |ns, step| label(ns, step, begin.abs().max(end.abs()));
        let fits = |step: &Step| {
            let widest = label(begin, *step).chars().count().max(label(end, *step).chars().count());
            step.ns as f64 * points_per_ns >= DISTANCE.max(widest as f64 * CHARACTER + GAP)
        };
        let Some(step) = steps().find(fits) else { return Vec::new() };
        let minor = step.minor();
        let first = begin.div_euclid(minor) + i128::from(begin.rem_euclid(minor) != 0);
        let lines = (first..).map(|number| number * minor).take_while(|at| *at <= end);
        let tick = |at: i128| {
            let moment = i64::try_from(at).ok()?;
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
    pub fn ticks_that_say(&self, says: impl Fn(i64) -> (i64, i64)) -> Vec<Tick> {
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
        lines
            .into_iter()
            .map(|(x, moment)| Tick { x, label: label(moment.into(), step, i128::from(moment).abs()) })
            .collect()
    }
}

/// The distance of two labels: 1, 2 or 5 times a power of ten ns.
#[derive(Clone, Copy)]
struct Step {
    ns: i128,
    /// 1, 2, or 5.
    times: i128,
    power: u32,
}

impl Step {
    /// The spacing of minor ticks: a fifth of the step, or a quarter for a multiple of 2. A step that does not divide
    /// evenly has no minor ticks.
    fn minor(self) -> i128 {
        let parts = if self.times == 2 { 4 } else { 5 };
        if self.ns % parts == 0 { self.ns / parts } else { self.ns }
    }
}

fn steps() -> impl Iterator<Item = Step> {
    (0..20).flat_map(|power| [1, 2, 5].map(|times| Step { ns: times * 10_i128.pow(power), times, power }))
}

/// Formats a time with as many decimals as the step needs. The unit is ms, so that the number matches reports and other
/// panels, unless the step is at least a second, or the `largest` time that shares the unit is below a millisecond.
fn label(ns: i128, step: Step, largest: i128) -> String {
    let (power, name) = match largest {
        _ if step.power >= 9 => (9, "s"),
        ..=1_000 => (0, "ns"),
        1_001..1_000_000 => (3, "µs"),
        _ => (6, "ms"),
    };
    let per_unit = 10_i128.pow(power);
    let decimals = power.saturating_sub(step.power) as usize;
    let sign = if ns < 0 { "-" } else { "" };
    let (whole, rest) = (ns.abs() / per_unit, ns.abs() % per_unit);
    if decimals == 0 {
        return format!("{sign}{whole} {name}");
    }
    let digits = format!("{rest:0width$}", width = power as usize);
    format!("{sign}{whole}.{} {name}", &digits[..decimals])
}

//! Converts between times and horizontal screen positions, and defines [`Span`], a time range that can be zoomed and
//! panned. No other part of the viewer converts time to pixels.

mod ticks;

pub(crate) use self::ticks::ruler_time;

/// The shortest time that is shown, in ns.
pub const SHORTEST_VIEW: i64 = 10;

/// A range of time in ns on the trace's clock, `begin < end`. It may reach beyond the trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// First ns.
    pub begin: i64,
    /// One past the last ns.
    pub end: i64,
}

impl Span {
    /// The range from `begin` to `end`, at least one ns long.
    pub fn new(begin: i64, end: i64) -> Span {
        let begin = begin.min(i64::MAX - 1);
        Span { begin, end: end.max(begin + 1) }
    }

    /// Its length in ns, at least 1.
    pub fn length(self) -> i64 {
        self.end.saturating_sub(self.begin).max(1)
    }

    /// Whether `at` lies in it.
    pub fn contains(self, at: i64) -> bool {
        self.begin <= at && at < self.end
    }

    /// Scales the length by `factor`, keeping the time `at` at the same screen position.
    pub fn zoomed(self, at: i64, factor: f64) -> Span {
        let factor = if factor.is_finite() { factor.clamp(1e-6, 1e6) } else { 1.0 };
        // Scale the distance rather than the timestamp, which a float cannot hold to the nanosecond.
        let scaled = |edge: i64| at.saturating_add(nearest((i128::from(edge) - i128::from(at)) as f64 * factor));
        Span::new(scaled(self.begin), scaled(self.end))
    }

    /// Shifts the range by `by` ns, keeping its length.
    pub fn panned(self, by: i64) -> Span {
        let latest = i128::from(i64::MAX) - i128::from(self.length());
        let begin = (i128::from(self.begin) + i128::from(by)).clamp(i128::from(i64::MIN), latest) as i64;
        Span::new(begin, begin.saturating_add(self.length()))
    }

    /// Limits the view for a trace that covers `whole`. The result is at least 10 ns long, and extends past either end
    /// of the trace by at most a tenth of its own length. A view that is too long or too short is resized around its
    /// center. If the trace is too short for that, the view is centered on the trace.
    pub fn clamped(self, whole: Span) -> Span {
        let longest = whole.length().saturating_add(whole.length() / 4);
        let length = self.length().clamp(SHORTEST_VIEW, longest.max(SHORTEST_VIEW));
        let middle = |span: Span| i128::from(span.begin) + (i128::from(span.end) - i128::from(span.begin)) / 2;
        let half = i128::from(length / 2);
        let begin = if length == self.length() { i128::from(self.begin) } else { middle(self) - half };
        let beyond = i128::from(length / 10);
        let earliest = i128::from(whole.begin) - beyond;
        let latest = i128::from(whole.end) + beyond - i128::from(length);
        let begin = if earliest <= latest { begin.clamp(earliest, latest) } else { middle(whole) - half };
        let begin = begin.clamp(i128::from(i64::MIN), i128::from(i64::MAX) - i128::from(length)) as i64;
        Span::new(begin, begin.saturating_add(length))
    }

    /// Adds `share` of the length on each side, and widens the result to at least [`SHORTEST_VIEW`].
    pub fn with_margin(self, share: f64) -> Span {
        let margin = nearest(self.length() as f64 * share.clamp(0.0, 10.0));
        let lacking = (SHORTEST_VIEW - self.length()).max(0);
        let margin = margin.max(lacking / 2 + lacking % 2);
        Span::new(self.begin.saturating_sub(margin), self.end.saturating_add(margin))
    }

    /// Adds the small margin that is used to show a whole trace.
    pub fn fit(self) -> Span {
        self.with_margin(0.02)
    }

    /// Adds the larger margin that is used to show part of a trace in context.
    pub fn framed(self) -> Span {
        self.with_margin(0.25)
    }

    /// The view of the same length that has `at` in its middle.
    pub fn centered(self, at: i64) -> Span {
        let begin = at.saturating_sub(self.length() / 2).min(i64::MAX - self.length());
        Span::new(begin, begin + self.length())
    }
}

/// A linear mapping between a time range and a horizontal range of the screen.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TimeScale {
    /// The visible time range.
    pub visible: Span,
    /// The strip's left edge, in points.
    pub left: f32,
    /// The strip's width, in points, more than 0.
    pub width: f32,
}

impl TimeScale {
    /// The x coordinate of `at`, in points, clamped to at most two strip widths outside the strip.
    pub fn x(&self, at: i64) -> f32 {
        let distance = at.abs_diff(self.visible.begin) as f64;
        let share = if at < self.visible.begin { -distance } else { distance } / self.visible.length() as f64;
        self.left + (share.clamp(-2.0, 3.0) * f64::from(self.width)) as f32
    }

    /// The time at the coordinate `x`, in ns.
    pub fn at(&self, x: f32) -> i64 {
        let share = f64::from(x - self.left) / f64::from(self.width);
        self.visible.begin.saturating_add((share * self.visible.length() as f64).round() as i64)
    }

    /// The number of ns per point.
    pub fn ns_per_point(&self) -> f64 {
        self.visible.length() as f64 / f64::from(self.width)
    }

    /// Converts a width in points to ns, rounding up to at least 1.
    pub fn ns(&self, points: f32) -> i64 {
        nearest((f64::from(points) * self.ns_per_point()).ceil()).max(1)
    }

    /// Converts a signed distance in points to ns. A nonzero distance gives at least 1 ns, so that every drag moves the
    /// view.
    pub fn distance(&self, points: f32) -> i64 {
        let ns = f64::from(points) * self.ns_per_point();
        if points > 0.0 {
            nearest(ns).max(1)
        } else if points < 0.0 {
            nearest(ns).min(-1)
        } else {
            0
        }
    }

    /// Its left and right edge, in points.
    pub fn edges(&self) -> (f32, f32) {
        (self.left, self.left + self.width)
    }
}

/// Rounds to the nearest ns, saturating on overflow.
fn nearest(ns: f64) -> i64 {
    // `as` saturates, and converts NaN to 0.
    ns.round() as i64
}

/// A tick mark on the time axis.
#[derive(Clone, Debug, PartialEq)]
pub struct Tick {
    /// The x coordinate, in points.
    pub x: f32,
    /// The label. Empty for a minor tick.
    pub label: String,
}

#[cfg(test)]
mod tests;

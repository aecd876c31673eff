//! Converts the timestamps of one trace file to the common time of the run.
//!
//! Files from different machines have different clocks. Each file therefore gets a linear [`Correction`], made of an
//! offset and a drift. Events keep their recorded timestamps, and the correction is applied on access, so that only one
//! column of timestamps is stored.

/// A linear map from a file's timestamps to the time of the run, with its error bound.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Correction {
    /// The time on the file's clock from which the drift is measured.
    pivot_ns: u64,
    /// The offset at the pivot. `drift` is the additional offset per ns after the pivot. Both are fixed-point numbers,
    /// in units of 2^-`PART_BITS` ns.
    offset: i128,
    drift: i64,
    accuracy: Accuracy,
}

/// The error bound of a file's corrected timestamps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accuracy {
    /// No error: this is the reference clock, to which all others are aligned.
    Reference,
    /// The error is at most this many ns at every event. The bound follows from messages in both directions, and
    /// assumes that both clocks ran at a constant rate.
    Within(u64),
    /// No bound: this clock and the reference did not exchange messages in both directions, even indirectly. The clock
    /// is shifted just enough that no message arrives before it was sent.
    Unknown,
    /// No bound: the clock jumped or ran unevenly, so some messages appear to arrive before they were sent.
    Unsteady,
}

/// The number of fractional bits in a fixed-point time. One *part* is 2^-`PART_BITS` ns.
const PART_BITS: u32 = 50;

impl Correction {
    /// The identity correction, for the reference clock.
    pub const NONE: Correction = Correction { pivot_ns: 0, offset: 0, drift: 0, accuracy: Accuracy::Reference };

    pub(crate) const PARTS_PER_NS: i128 = 1 << PART_BITS;

    /// Creates a correction that adds `whole_ns + part_ns` at time `pivot_ns`, plus `drift` ns for each ns after that.
    /// `drift` must be less than 1.
    pub(crate) fn new(pivot_ns: u64, whole_ns: i128, part_ns: f64, drift: f64, accuracy: Accuracy) -> Correction {
        let parts = (1_u64 << PART_BITS) as f64;
        let offset = (whole_ns << PART_BITS).saturating_add((part_ns * parts) as i128);
        Correction { pivot_ns, offset, drift: (drift * parts) as i64, accuracy }
    }

    /// Converts `ns` on the file's clock to the time of the run. The conversion is monotonic.
    #[inline]
    pub(crate) fn apply(&self, ns: u64) -> u64 {
        (self.parts(ns) >> PART_BITS).clamp(0, u64::MAX.into()) as u64
    }

    /// As [`Correction::apply`], but returns the fixed-point value before rounding down.
    pub(crate) fn parts(&self, ns: u64) -> i128 {
        let since = i128::from(ns) - i128::from(self.pivot_ns);
        (i128::from(ns) << PART_BITS) + self.offset + since * i128::from(self.drift)
    }

    /// Returns this correction with all times shifted later by the fixed-point amount `parts`.
    pub(crate) fn later(self, parts: i128) -> Correction {
        Correction { offset: self.offset + parts, ..self }
    }

    /// Returns how far the file's clock lags the run's at the start of the file, in ns. Negative if it is ahead.
    pub fn offset_ns(&self) -> i64 {
        (self.offset >> PART_BITS).clamp(i64::MIN.into(), i64::MAX.into()) as i64
    }

    /// Returns how slow the file's clock runs, in parts per billion (ns per second). The value is negative for a fast
    /// clock, and 0 unless the messages show a drift.
    pub fn drift_ppb(&self) -> i64 {
        ((i128::from(self.drift) * 1_000_000_000) >> PART_BITS) as i64
    }

    /// Returns the error bound of the corrected timestamps.
    pub fn accuracy(&self) -> Accuracy {
        self.accuracy
    }

    /// Returns whether the correction leaves all timestamps unchanged.
    pub fn is_none(&self) -> bool {
        self.offset == 0 && self.drift == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_moved_from_the_pivot_on_and_never_backwards() {
        let ahead = Correction::new(1_000, -80, 0.5, 0.0, Accuracy::Unknown);
        assert_eq!([1_000, 2_000, 10].map(|ns| ahead.apply(ns)), [920, 1_920, 0]);
        assert_eq!((ahead.offset_ns(), ahead.drift_ppb()), (-80, 0));
        let slow = Correction::new(1_000_000, 0, 0.5, 50e-6, Accuracy::Unknown);
        assert_eq!([0, 1_000_000, 3_000_000].map(|ns| slow.apply(ns)), [0, 1_000_000, 3_000_100]);
        assert!((49_990..=50_000).contains(&slow.drift_ppb()));
        let fast = Correction::new(7, 3, 0.7, -1e-3, Accuracy::Unknown);
        assert!((0..5_000).map(|ns| fast.apply(ns)).is_sorted());
    }

    #[test]
    fn the_ends_of_time_are_no_trouble() {
        for (whole, drift) in [(i128::from(u64::MAX), 1e-3), (-i128::from(u64::MAX), -1e-3), (0, 0.0)] {
            for pivot in [0, u64::MAX] {
                let clock = Correction::new(pivot, whole, 0.0, drift, Accuracy::Unknown);
                assert!([0, 1, u64::MAX / 2, u64::MAX].map(|ns| clock.apply(ns)).is_sorted());
            }
        }
    }
}

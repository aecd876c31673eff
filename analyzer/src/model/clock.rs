//! The clock of a file beside that of the run. Events keep the times that their file gives them; what that is in the time of
//! the run is worked out when somebody asks.

/// What turns the times of a file's clock into times of the run, and how sure that is.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Correction {
    /// When the file's clock showed this, its drift had done nothing yet.
    pivot_ns: u64,
    /// What is added to its times: how much at the pivot, and how much more for each ns since; both in parts of a ns.
    offset: i128,
    drift: i64,
    accuracy: Accuracy,
}

/// How far the times of a file can be off from those of the run.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accuracy {
    /// Not at all: its clock is the one to which all others are compared.
    Reference,
    /// By no more than so many ns at any of its events. Messages both ways say so, if both clocks are steady.
    Within(u64),
    /// By any time: no messages went both ways between its clock and the reference, not by way of others either. It is moved just so
    /// far that none arrives before it was sent.
    Unknown,
    /// By any time: its clock was set or ran unevenly, so that some messages seem to arrive before they were sent.
    Unsteady,
}

/// A ns has so many parts: 2 to this power.
const PART_BITS: u32 = 50;

impl Correction {
    /// The clock of the run itself.
    pub const NONE: Correction = Correction { pivot_ns: 0, offset: 0, drift: 0, accuracy: Accuracy::Reference };

    pub(crate) const PARTS_PER_NS: i128 = 1 << PART_BITS;

    /// Adds `whole_ns + part_ns` at the moment `pivot_ns`, and `drift` ns more for each ns after it; that must be less than 1.
    pub(crate) fn new(pivot_ns: u64, whole_ns: i128, part_ns: f64, drift: f64, accuracy: Accuracy) -> Correction {
        let parts = (1_u64 << PART_BITS) as f64;
        let offset = (whole_ns << PART_BITS).saturating_add((part_ns * parts) as i128);
        Correction { pivot_ns, offset, drift: (drift * parts) as i64, accuracy }
    }

    /// The time of the run when the file's clock showed `ns`. What is later by that clock is never earlier in the run.
    pub(crate) fn apply(&self, ns: u64) -> u64 {
        (self.parts(ns) >> PART_BITS).clamp(0, u64::MAX.into()) as u64
    }

    /// The same before it is rounded down, in parts of a ns.
    pub(crate) fn parts(&self, ns: u64) -> i128 {
        let since = i128::from(ns) - i128::from(self.pivot_ns);
        (i128::from(ns) << PART_BITS) + self.offset + since * i128::from(self.drift)
    }

    /// This, with all times later by so many parts of a ns.
    pub(crate) fn later(self, parts: i128) -> Correction {
        Correction { offset: self.offset + parts, ..self }
    }

    /// By how much the file's clock is behind that of the run when the file begins, in ns; negative if it is ahead.
    pub fn offset_ns(&self) -> i64 {
        (self.offset >> PART_BITS).clamp(i64::MIN.into(), i64::MAX.into()) as i64
    }

    /// By how much the file's clock is slow, in ns a second (parts per thousand million); negative if it is fast. 0 unless
    /// messages show it.
    pub fn drift_ppb(&self) -> i64 {
        ((i128::from(self.drift) * 1_000_000_000) >> PART_BITS) as i64
    }

    /// How sure all that is.
    pub fn accuracy(&self) -> Accuracy {
        self.accuracy
    }

    /// Whether any time is changed by it.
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

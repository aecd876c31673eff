//! Decides whether an injection causes a failure, from pairs of runs that have one seed and differ only in that injection.
//!
//! One that merely shifts later events repairs about as many seeds as it breaks. A cause only breaks them.

/// A cause must break this many seeds, and [`BREAKS_PER_REPAIR`] more for each that it repairs.
const BREAKS: u32 = 4;
const BREAKS_PER_REPAIR: u32 = 3;
/// With this many repairs and few more breaks, further seeds are not worth their time.
const REPAIRS: u32 = 3;
/// This many seeds show how a test behaves by itself.
const SEEDS: u32 = 5;

#[derive(Default)]
pub struct Tally {
    breaks: u32,
    repairs: u32,
    fails_anyway: u32,
    passes_anyway: u32,
}

impl Tally {
    /// Adds whether a seed fails without the injection, and with it.
    pub fn add(&mut self, [without, with]: [bool; 2]) {
        self.passes_anyway += u32::from(!without && !with);
        self.breaks += u32::from(with && !without);
        self.repairs += u32::from(without && !with);
        self.fails_anyway += u32::from(without && with);
    }

    pub fn is_complete(&self) -> bool {
        self.breaks >= BREAKS + BREAKS_PER_REPAIR * self.repairs || self.is_contradicted()
    }

    /// Whether the test passes by itself, so that no further seed is likely to be repaired.
    pub fn is_steady(&self) -> bool {
        self.breaks + self.passes_anyway >= SEEDS && self.repairs + self.fails_anyway == 0
    }

    pub fn shows_cause(&self) -> bool {
        let never_passes = self.fails_anyway > 0 && self.passes_anyway + self.repairs == 0;
        // If the test often fails by itself, any change breaks a seed or two.
        let needed = if self.fails_anyway + self.repairs > 1 { BREAKS } else { 1 };
        !self.is_contradicted() && (self.breaks >= needed + BREAKS_PER_REPAIR * self.repairs || never_passes)
    }

    /// Whether it also breaks a third of the seeds that pass by themselves. A hold that only brings two tasks closer
    /// together breaks fewer.
    pub fn shows_strong_cause(&self) -> bool {
        self.shows_cause() && 2 * self.breaks >= self.passes_anyway
    }

    /// Whether the test has passed more than once with the injection.
    pub fn often_passes(&self) -> bool {
        self.passes_anyway + self.repairs > 1
    }

    /// The stricter rule for real time, where two runs with one seed differ in more than the injection.
    pub fn is_reliable(&self) -> bool {
        self.is_complete() && !self.often_passes()
    }

    /// Whether the test fails about as often without the injection.
    pub fn is_contradicted(&self) -> bool {
        self.repairs >= REPAIRS && 2 * self.repairs > self.breaks
            || self.fails_anyway.min(self.passes_anyway) >= SEEDS && self.breaks <= self.repairs + 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::steering::Random;

    /// Returns how many of 100 injections are called a cause, if runs without and with it fail at these percentages.
    fn accepted(percents: [u64; 2]) -> usize {
        let mut random = Random(1);
        let is_accepted = |_: &u32| {
            let mut tally = Tally::default();
            for _ in 0..40 {
                if !tally.is_complete() {
                    tally.add(percents.map(|percent| random.below(100) < percent));
                }
            }
            tally.shows_cause()
        };
        (0..100).filter(is_accepted).count()
    }

    #[test]
    fn an_injection_that_leaves_the_rate_of_failures_as_it_is_is_seldom_a_cause() {
        assert!(accepted([50, 50]) < 15);
        assert_eq!(accepted([0, 0]), 0);
    }

    #[test]
    fn a_cause_that_breaks_few_seeds_is_not_strong() {
        let is_strong = |passes| Tally { breaks: 4, passes_anyway: passes, ..Tally::default() }.shows_strong_cause();
        assert_eq!([8, 9].map(is_strong), [true, false]);
    }

    #[test]
    fn one_that_raises_it_is_a_cause() {
        assert_eq!([[0, 30], [50, 100], [100, 100]].map(accepted), [100; 3]);
    }
}

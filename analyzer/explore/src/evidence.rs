//! The statistics behind `confirm`: whether runs that pass in the new version say anything about a fix.
//!
//! They do only if the old version fails often enough under the same search. Every counted run has a seed of its own, so
//! the runs are treated as independent samples.

use peerscope_report::fisher::{self, Group};

/// A comparison counts if its result would be this unlikely with a change that does nothing. It is stricter than the
/// usual 5%, because users try many wrong changes before the right one.
const SIGNIFICANCE: f64 = 0.01;
/// A few passing runs are not convincing, even against an old version that has failed hundreds of times.
const MIN_RUNS: u64 = 5;
/// The old version is measured until it has failed this often, or [`MIN_RUNS`] times in a row.
const ENOUGH_FAILURES: u64 = 7;

/// How many of how many runs failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Count {
    /// The runs that failed.
    pub failed: u64,
    /// All runs.
    pub runs: u64,
}

impl Count {
    /// Adds a run.
    pub fn add(&mut self, has_failed: bool) {
        self.failed += u64::from(has_failed);
        self.runs += 1;
    }

    /// Whether `new`, in which no run failed, is evidence that the failures of `self` are gone.
    pub fn is_gone_in(self, new: Count) -> bool {
        new.failed == 0 && new.runs >= MIN_RUNS && self.chance_of_excess_over(new) <= SIGNIFICANCE
    }

    /// Whether the old version needs no more runs.
    pub fn is_measured(self) -> bool {
        self.failed >= ENOUGH_FAILURES || self.failed == self.runs && self.runs >= MIN_RUNS
    }

    /// Whether the `new` version needs no more runs, because half of them would show the difference. The other half
    /// exposes most changes that only make the failure rarer.
    ///
    /// Asking after each run costs no confidence: one failure ends the test, so there is only one chance to pass it.
    pub fn is_decided_by(self, new: Count) -> bool {
        self.is_gone_in(Count { runs: new.runs / 2, ..new })
    }

    /// Estimates how many more runs of both versions would show the difference, if the `new` one never fails. There is no
    /// estimate if the old version has not failed.
    pub fn runs_still_needed(self, new: Count) -> Option<u64> {
        let failed = if self.is_measured() { self.failed } else { ENOUGH_FAILURES };
        let old = Count { failed, runs: (self.runs * failed).checked_div(self.failed)? };
        // With seven failures, as many runs as the old version has had are enough.
        let is_enough = |runs: &u64| old.is_gone_in(Count { failed: 0, runs: *runs });
        let new_runs = (MIN_RUNS..=old.runs.max(MIN_RUNS)).find(is_enough).unwrap_or(old.runs);
        Some(old.runs - self.runs + new_runs.saturating_sub(new.runs))
    }

    /// The probability that `self` has this many of all failures or more, if its runs and the `other` ones are equally
    /// likely to fail.
    pub fn chance_of_excess_over(self, other: Count) -> f64 {
        let group = |count: Count| Group { hits: count.failed, runs: count.runs };
        fisher::chance_of_excess(group(self), group(other))
    }

    /// How many runs of the new version are worth their time.
    ///
    /// If a change leaves one in a hundred of the failures, this many runs show that with a probability of 95%. The upper
    /// limit keeps a small test from using the whole time.
    pub fn runs_to_confirm(self) -> u64 {
        (300 * self.runs / self.failed.max(1)).clamp(300, 3000)
    }
}

/// The highest failure rate that is compatible with `runs` runs that all passed, at 95% confidence.
pub fn highest_rate(runs: u64) -> f64 {
    1.0 - 0.05_f64.powf(1.0 / runs.max(1) as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passing_runs_count_only_against_enough_failures() {
        let passed = |runs| Count { failed: 0, runs };
        assert!(Count { failed: 41, runs: 60 }.is_gone_in(passed(300)));
        assert!(!Count { failed: 41, runs: 60 }.is_gone_in(Count { failed: 1, runs: 300 }));
        assert!(!Count { failed: 60, runs: 60 }.is_gone_in(passed(4)));
        assert!(Count { failed: 6, runs: 6 }.is_gone_in(passed(8)));
        assert!(!Count { failed: 2, runs: 60 }.is_gone_in(passed(300)));
        assert!(Count { failed: 2, runs: 60 }.is_gone_in(passed(600)));
        assert!(Count { failed: 4, runs: 4 }.is_gone_in(passed(24)));
        assert!(!passed(60).is_gone_in(passed(1_000_000)));
    }

    /// Returns the share of comparisons that end with "gone". Rates are in percent, and each version has `most` runs.
    fn share_gone(old_rate: u64, new_rate: u64, most: u64) -> f64 {
        const COMPARISONS: usize = 10_000;
        let mut random = crate::steering::Random(1);
        let mut is_gone = || {
            let (mut old, mut new) = (Count::default(), Count::default());
            while !old.is_measured() && old.runs < most {
                old.add(random.below(100) < old_rate);
            }
            while new.failed == 0 && !old.is_decided_by(new) && new.runs < most {
                new.add(random.below(100) < new_rate);
            }
            old.is_gone_in(new)
        };
        (0..COMPARISONS).filter(|_| is_gone()).count() as f64 / COMPARISONS as f64
    }

    #[test]
    fn the_stopping_rule_keeps_its_confidence_whenever_the_time_ends() {
        for rate in [4, 10, 30, 50, 80, 100] {
            for most in [6, 15, 50, 150, 1000] {
                let wrong = share_gone(rate, rate, most);
                assert!(wrong <= SIGNIFICANCE, "{rate}% in {most} runs: {wrong}");
            }
            let halved = share_gone(rate, rate / 2, 1000);
            assert!(halved <= 2.0 * SIGNIFICANCE, "{rate}%: {halved}");
        }
        assert_eq!(share_gone(30, 0, 1000), 1.0);
    }

    #[test]
    fn the_estimate_of_the_missing_runs_is_enough() {
        let passed = |runs| Count { failed: 0, runs };
        let old = Count { failed: 7, runs: 70 };
        let more = old.runs_still_needed(passed(10)).unwrap();
        assert!(old.is_gone_in(passed(10 + more)) && !old.is_gone_in(passed(9 + more)));
        assert_eq!(Count { failed: 1, runs: 10 }.runs_still_needed(passed(10)), Some(60 + more));
        assert_eq!(passed(10).runs_still_needed(passed(10)), None);
    }

    #[test]
    fn the_figures_match_their_textbook_values() {
        // Fisher's lady tasting tea: 1 in 70.
        let chance = Count { failed: 4, runs: 4 }.chance_of_excess_over(Count { failed: 0, runs: 4 });
        assert!((chance - 1.0 / 70.0).abs() < 1e-12);
        // The rule of three.
        assert!((highest_rate(300) - 3.0 / 300.0).abs() < 1e-4);
    }
}

//! The statistics behind `confirm`: whether runs that pass in the new version say anything about a fix.
//!
//! They do only if the old version fails often enough under the same search. Every counted run has a seed of its own, so
//! the runs are treated as independent samples.

/// A comparison counts if its result would be this unlikely with a change that does nothing. It is stricter than the
/// usual 5%, because users try many wrong changes before the right one.
const SIGNIFICANCE: f64 = 0.01;
/// Fewer runs cannot tell a fix from a change that makes the failure ten times rarer, even if the old version always fails.
/// Half as many must do for a slow test, if the difference is ten times less likely to be chance.
const MIN_RUNS: u64 = 30;

/// How many of how many runs failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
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
        let significance = if new.runs >= MIN_RUNS { SIGNIFICANCE } else { SIGNIFICANCE / 10.0 };
        new.failed == 0 && new.runs >= MIN_RUNS / 2 && self.chance_of_none_in(new.runs) <= significance
    }

    /// The probability that all failures fall on the runs of `self`, and none on `others` further runs, if all runs are
    /// equally likely to fail. This is Fisher's exact test, one-sided.
    fn chance_of_none_in(self, others: u64) -> f64 {
        (0..self.failed).map(|taken| (self.runs - taken) as f64 / (self.runs + others - taken) as f64).product()
    }

    /// The probability that `self` has this many of all failures or more, if its runs and the `other` ones are equally
    /// likely to fail. This is the same test for any counts.
    #[cfg(feature = "cli")]
    pub(crate) fn chance_of_excess_over(self, other: Count) -> f64 {
        let choose = |all: u64, some: u64| (0..some).map(|it| (all - it) as f64 / (it + 1) as f64).product::<f64>();
        let failed = self.failed + other.failed;
        let ways =
            (self.failed..=failed.min(self.runs)).map(|own| choose(self.runs, own) * choose(other.runs, failed - own));
        ways.sum::<f64>() / choose(self.runs + other.runs, failed)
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
        assert!(!Count { failed: 60, runs: 60 }.is_gone_in(passed(10)));
        assert!(!Count { failed: 2, runs: 60 }.is_gone_in(passed(300)));
        assert!(Count { failed: 2, runs: 60 }.is_gone_in(passed(600)));
        assert!(Count { failed: 4, runs: 4 }.is_gone_in(passed(24)));
        assert!(!passed(60).is_gone_in(passed(1_000_000)));
    }

    #[test]
    fn the_figures_match_their_textbook_values() {
        // Fisher's lady tasting tea: 1 in 70.
        assert!((Count { failed: 4, runs: 4 }.chance_of_none_in(4) - 1.0 / 70.0).abs() < 1e-12);
        // The rule of three.
        assert!((highest_rate(300) - 3.0 / 300.0).abs() < 1e-4);
    }
}

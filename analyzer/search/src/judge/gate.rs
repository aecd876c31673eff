//! Decides whether a change has brought a failure in. A failure is old only if the old version fails as easily.

use std::time::Duration;

use peerscope_explore::evidence::Count;

/// A difference in frequency counts if it would be this unlikely by chance. A gate compares many old failures a day.
const SIGNIFICANCE: f64 = 0.001;
/// Failure rates that are this far apart are not called equal, however few the runs.
const LARGE_DIFFERENCE: f64 = 0.5;
/// The old version may need a pause that is this many times as long, because measurements of one margin differ.
const PAUSE_FACTOR: u32 = 2;
/// Any machine makes pauses of this length.
const NEGLIGIBLE_PAUSE: Duration = Duration::from_millis(1);

/// How often each version has a failure without injections, with the same seeds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Rates {
    pub old: Count,
    pub new: Count,
}

/// The result of looking for a failure in another version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Sighting {
    Shown,
    NotShown,
    /// That version does not have the test.
    NoTest,
    /// It was not shown in this many runs.
    TooFewRuns(u64),
    /// The test could not run, for this reason.
    NotRun(String),
}

pub(crate) struct Observations {
    /// Whether the test has failed in every run of the search.
    pub(crate) always_fails: bool,
    pub(crate) rates: Rates,
    /// In the old version, with pauses of up to [`pause_for_old`].
    pub(crate) sighting: Sighting,
    /// A file that the old version had to take from the working tree, and that the change may have affected.
    pub(crate) borrowed: Option<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum GateVerdict {
    Old,
    New,
    /// It is new, although the old version can fail in the same way.
    MoreFrequent(Rates),
    Unknown(Obstacle),
}

/// Why the versions cannot be compared.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    TooFewRuns(u64),
    NotRun(String),
    Borrowed(String),
}

/// Returns the longest pause with which the old version fails as easily as a new one that `needed` this pause.
pub(crate) fn pause_for_old(needed: Duration, limit: Duration) -> Duration {
    (needed * PAUSE_FACTOR).max(NEGLIGIBLE_PAUSE).min(limit)
}

/// Decides whether a failure of the new version is old, from what was `seen` in both. The first row that applies decides.
pub(crate) fn verdict(seen: Observations) -> GateVerdict {
    let Rates { old, new } = seen.rates;
    let rate = |count: Count| count.failed as f64 / count.runs.max(1) as f64;
    // A test that no longer passes at all has got worse, even if the runs are too few for statistics.
    let is_certain = seen.always_fails && new.runs > 0 && new.failed == new.runs;
    let has_become_certain = is_certain && old.failed < old.runs;
    let is_more_frequent = has_become_certain || new.chance_of_excess_over(old) <= SIGNIFICANCE;
    // The sighting says whether the old version has shown the failure at all.
    match seen.sighting {
        Sighting::NoTest | Sighting::NotShown => GateVerdict::New,
        _ if is_more_frequent => GateVerdict::MoreFrequent(seen.rates),
        Sighting::TooFewRuns(runs) => GateVerdict::Unknown(Obstacle::TooFewRuns(runs)),
        Sighting::NotRun(why) => GateVerdict::Unknown(Obstacle::NotRun(why)),
        Sighting::Shown if new.runs == 0 => GateVerdict::Unknown(Obstacle::TooFewRuns(0)),
        // The rates are too far apart to be called equal, but the runs are too few to prove a difference.
        Sighting::Shown if rate(new) - rate(old) >= LARGE_DIFFERENCE => {
            GateVerdict::Unknown(Obstacle::TooFewRuns(old.runs))
        }
        Sighting::Shown => {
            // With a file from the working tree, the old version may have failed only because of the change.
            seen.borrowed.map_or(GateVerdict::Old, |file| GateVerdict::Unknown(Obstacle::Borrowed(file)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::GateVerdict::{MoreFrequent, New, Old, Unknown};
    use super::*;

    /// Both versions have the failure, in `old` and `new` of these runs.
    fn shown(old: u64, new: u64, runs: u64) -> Observations {
        let rates = Rates { old: Count { failed: old, runs }, new: Count { failed: new, runs } };
        Observations { always_fails: false, rates, sighting: Sighting::Shown, borrowed: None }
    }

    #[test]
    fn a_failure_is_old_unless_it_is_more_frequent_than_chance_explains() {
        for (old, new) in [(0, 0), (0, 9), (25, 35), (60, 60), (60, 1)] {
            assert_eq!(verdict(shown(old, new, 60)), Old, "{old} {new}");
        }
        for (old, new) in [(0, 10), (5, 30), (45, 60)] {
            assert!(matches!(verdict(shown(old, new, 60)), MoreFrequent(_)), "{old} {new}");
        }
    }

    #[test]
    fn a_test_that_no_longer_passes_is_new_even_with_few_runs() {
        assert!(matches!(verdict(Observations { always_fails: true, ..shown(1, 2, 2) }), MoreFrequent(_)));
        assert_eq!(verdict(Observations { always_fails: true, ..shown(2, 2, 2) }), Old);
    }

    #[test]
    fn missing_evidence_never_makes_a_failure_old() {
        assert_eq!(verdict(shown(0, 3, 3)), Unknown(Obstacle::TooFewRuns(3)));
        assert_eq!(verdict(shown(0, 0, 0)), Unknown(Obstacle::TooFewRuns(0)));
        for (sighting, expected) in [
            (Sighting::Shown, Unknown(Obstacle::Borrowed("a.go".into()))),
            (Sighting::NotShown, New),
            (Sighting::NoTest, New),
            (Sighting::TooFewRuns(4), Unknown(Obstacle::TooFewRuns(4))),
            (Sighting::NotRun("why".into()), Unknown(Obstacle::NotRun("why".into()))),
        ] {
            assert_eq!(verdict(Observations { sighting, borrowed: Some("a.go".into()), ..shown(0, 0, 60) }), expected);
        }
    }

    #[test]
    fn the_old_version_gets_no_much_longer_pause() {
        let pause = |ms| pause_for_old(Duration::from_millis(ms), Duration::from_millis(100)).as_millis();
        assert_eq!([0, 3, 80].map(pause), [1, 6, 100]);
    }
}

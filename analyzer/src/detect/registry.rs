//! The detectors: data plus a function each, in one slice that the CLI, the documentation, the tests and the viewer read.

use peerscope_format::vocabulary::Kind;

use super::detectors;
use super::finding::Outcome;
use crate::facts::Facts;

/// What a detector is.
pub struct Detector {
    /// The defect's name: "found `self-deadlock`" is a sentence.
    pub name: &'static str,
    /// One line for lists.
    pub summary: &'static str,
    /// The full explanation.
    pub explain: Explain,
    /// The facts that it reads; they are computed before it runs.
    pub needs: &'static [Need],
    /// The kinds of events that it judges by: where the recorder's filter left some out, it is blind.
    pub judges_by: &'static [Kind],
    /// The numbers that it compares with.
    pub thresholds: &'static [Threshold],
    /// What is missing, if there is nothing to look at in the trace: a clause like `no request is sent`.
    pub idle: fn(&Facts<'_>) -> Option<&'static str>,
    /// Scans the facts.
    pub run: fn(&Facts<'_>, &Thresholds) -> Outcome,
}

/// A detector's explanation; a student who never met the defect understands it.
pub struct Explain {
    /// The defect.
    pub what_it_is: &'static str,
    /// What it leads to.
    pub why_it_matters: &'static str,
    /// How it comes about.
    pub example: &'static str,
    /// What to change.
    pub how_to_fix: &'static str,
    /// A trace in which it happens, and the verdict on it: a fixture as [`crate::testing::verdict`] reads them.
    pub trace: &'static str,
}

/// A fact that detectors share; each is computed once, in this order: who takes longest comes first, and who stands on others
/// last, so that no core waits for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// Who held which lock from when to when.
    Holds,
    /// Requests with their fate.
    Rpcs,
    /// Who waited for what.
    Waits,
    /// Happens-before.
    Order,
    /// Which entry stood where in whose log.
    Logs,
    /// The steps of commit and apply indexes.
    Advances,
    /// Who voted for whom.
    Ballots,
    /// Who votes, in whose view.
    Configs,
    /// Roles and terms of the peers.
    Roles,
    /// Who waits for whom at the end.
    WaitGraph,
}

/// A number that a detector compares with.
pub struct Threshold {
    /// Its name: that of the detector, a dot, and what it counts.
    pub name: &'static str,
    /// What it counts, in which unit: a clause like `how many requests show that it handles none`.
    pub what: &'static str,
    /// Its value unless the user says otherwise.
    pub default: u64,
    /// Why this value.
    pub reason: &'static str,
}

/// The thresholds' values in one run.
#[derive(Clone, Debug, Default)]
pub struct Thresholds {
    overrides: Vec<(&'static str, u64)>,
    is_predicting: bool,
}

impl Thresholds {
    /// As `check --predict` has them: predictions may take as long as all else together, and longer.
    pub fn predicting() -> Self {
        Thresholds { is_predicting: true, ..Thresholds::default() }
    }

    /// These, with or without `--predict`.
    pub(crate) fn with_predictions(mut self, is_predicting: bool) -> Self {
        self.is_predicting = is_predicting;
        self
    }

    /// Replaces the default of `threshold`.
    pub fn set(&mut self, threshold: &Threshold, value: u64) {
        self.overrides.retain(|(other, _)| *other != threshold.name);
        self.overrides.push((threshold.name, value));
    }

    /// These, but for what `others` set.
    pub(crate) fn under(mut self, others: &Thresholds) -> Self {
        self.overrides.retain(|(name, _)| others.overrides.iter().all(|(other, _)| other != name));
        self.overrides.extend_from_slice(&others.overrides);
        self
    }

    /// The value of `threshold`.
    pub fn value(&self, threshold: &Threshold) -> u64 {
        let set = self.overrides.iter().find(|(name, _)| *name == threshold.name);
        set.map_or(threshold.default, |(_, value)| *value)
    }

    /// What a search may take: `usual` steps, and no fewer than `predicting` if predictions were asked for.
    pub(super) fn work(&self, usual: &Threshold, predicting: &Threshold) -> usize {
        let least = if self.is_predicting { self.value(predicting) } else { 0 };
        usize::try_from(self.value(usual).max(least)).unwrap_or(usize::MAX)
    }
}

/// All detectors, in alphabetical order.
pub const DETECTORS: &[Detector] = &[
    detectors::answer_before_persist::DETECTOR,
    detectors::apply_divergence::DETECTOR,
    detectors::apply_gap::DETECTOR,
    detectors::apply_repeated::DETECTOR,
    detectors::apply_stalled::DETECTOR,
    detectors::atomicity_violation::DETECTOR,
    detectors::blocking_poll::DETECTOR,
    detectors::busy_wait::DETECTOR,
    detectors::channel_misuse::DETECTOR,
    detectors::channel_without_partner::DETECTOR,
    detectors::commit_beyond_log::DETECTOR,
    detectors::commit_of_older_term_by_counting::DETECTOR,
    detectors::commit_regression::DETECTOR,
    detectors::commit_stalled::DETECTOR,
    detectors::commit_without_quorum::DETECTOR,
    detectors::committed_entry_lost::DETECTOR,
    detectors::confirmed_entry_lost::DETECTOR,
    detectors::data_race::DETECTOR,
    detectors::deadlock_cycle::DETECTOR,
    detectors::deposed_leader_serves::DETECTOR,
    detectors::distributed_deadlock::DETECTOR,
    detectors::double_vote::DETECTOR,
    detectors::election_livelock::DETECTOR,
    detectors::follower_never_catches_up::DETECTOR,
    detectors::future_not_polled::DETECTOR,
    detectors::higher_term_ignored::DETECTOR,
    detectors::invariant_broken_at_unlock::DETECTOR,
    detectors::invariant_violated::DETECTOR,
    detectors::leader_churn::DETECTOR,
    detectors::leader_misses_committed_entry::DETECTOR,
    detectors::leader_rewrote_own_log::DETECTOR,
    detectors::leader_without_majority::DETECTOR,
    detectors::leaked_task::DETECTOR,
    detectors::lock_held_across_await::DETECTOR,
    detectors::lock_held_across_channel::DETECTOR,
    detectors::lock_held_across_rpc::DETECTOR,
    detectors::lock_held_across_sleep::DETECTOR,
    detectors::lock_held_across_wait::DETECTOR,
    detectors::lock_never_released::DETECTOR,
    detectors::lock_order_inversion::DETECTOR,
    detectors::log_divergence::DETECTOR,
    detectors::long_lock_hold::DETECTOR,
    detectors::lost_update::DETECTOR,
    detectors::lost_waker::DETECTOR,
    detectors::lost_wakeup::DETECTOR,
    detectors::not_linearizable::DETECTOR,
    detectors::notify_one_strands_waiters::DETECTOR,
    detectors::notify_without_lock::DETECTOR,
    detectors::persisted_state_lost::DETECTOR,
    detectors::polling_sleep::DETECTOR,
    detectors::pool_exhausted::DETECTOR,
    detectors::premature_config_change::DETECTOR,
    detectors::read_before_own_commit::DETECTOR,
    detectors::recursive_read_lock::DETECTOR,
    detectors::self_deadlock::DETECTOR,
    detectors::shared_loop_index::DETECTOR,
    detectors::slow_log_backtracking::DETECTOR,
    detectors::snapshot_regression::DETECTOR,
    detectors::stale_index_from_reply::DETECTOR,
    detectors::stale_reply_acted_on::DETECTOR,
    detectors::starved_peer::DETECTOR,
    detectors::stuck_task::DETECTOR,
    detectors::task_never_polled_again::DETECTOR,
    detectors::task_outlives_kill::DETECTOR,
    detectors::task_panicked::DETECTOR,
    detectors::term_regression::DETECTOR,
    detectors::test_failed::DETECTOR,
    detectors::timer_reset_without_cause::DETECTOR,
    detectors::two_leaders_in_term::DETECTOR,
    detectors::unanswered_rpc::DETECTOR,
    detectors::uncommitted_entry_applied::DETECTOR,
    detectors::vote_for_stale_log::DETECTOR,
    detectors::vote_refused_without_cause::DETECTOR,
    detectors::votes_without_leader::DETECTOR,
    detectors::wait_group_add_after_wait::DETECTOR,
    detectors::wait_group_misuse::DETECTOR,
    detectors::wait_group_never_done::DETECTOR,
    detectors::wait_without_recheck::DETECTOR,
    detectors::writer_starvation::DETECTOR,
];

/// The threshold called `name`.
pub fn threshold(name: &str) -> Option<&'static Threshold> {
    DETECTORS.iter().flat_map(|detector| detector.thresholds).find(|threshold| threshold.name == name)
}

/// The detector called `name`.
pub fn find(name: &str) -> Option<&'static Detector> {
    DETECTORS.iter().find(|detector| detector.name == name)
}

/// What to say of a name that no detector has.
pub fn unknown(name: &str) -> String {
    let alike = |detector: &Detector| (strsim::normalized_damerau_levenshtein(name, detector.name), detector.name);
    match DETECTORS.iter().map(alike).max_by(|one, other| one.0.total_cmp(&other.0)) {
        Some((likeness, meant)) if likeness >= 0.6 => {
            format!("there is no detector `{name}`; did you mean `{meant}`?")
        }
        _ => format!("there is no detector `{name}`; all: peerscope explain"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_registry_is_in_order_and_complete() {
        assert!(DETECTORS.is_sorted_by(|one, other| one.name < other.name), "alphabetical, each name once");
        for Detector { name, summary, explain, needs, judges_by, thresholds, .. } in DETECTORS {
            assert!(name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-'), "{name}");
            assert!(summary.len() <= 90 && !summary.ends_with('.'), "{name}: the summary is one line of a list");
            for text in [explain.what_it_is, explain.why_it_matters, explain.example, explain.how_to_fix] {
                let is_trim = text.trim_end() == text && !text.starts_with('\n');
                assert!(text.len() > 60 && is_trim, "{name}: an explanation says something");
            }
            assert!(!needs.is_empty() && !judges_by.is_empty(), "{name}");
            for threshold in *thresholds {
                assert_eq!(threshold.name.split_once('.').map(|(owner, _)| owner), Some(*name), "{}", threshold.name);
                assert!(!threshold.what.is_empty() && !threshold.reason.is_empty(), "{}", threshold.name);
            }
        }
    }
}

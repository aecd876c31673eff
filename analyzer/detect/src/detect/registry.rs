//! The registry of all bug detectors. It lists them with their families, and looks up detectors and thresholds by the
//! names that users give.

use std::sync::LazyLock;

use rustc_hash::FxHashMap;

pub use super::detector::{Detector, Explain, Need, Threshold, Thresholds};
use super::detectors;

/// Declares [`DETECTORS`] from the detectors' module paths, which also give their families.
macro_rules! registry {
    ($($($part:ident)::+,)+) => {
        /// All detectors, in alphabetical order.
        pub const DETECTORS: &[Detector] = &[$(detectors::$($part)::+::DETECTOR),+];
        /// Their paths, such as `/raft/state/apply_gap`.
        const PATHS: &[&str] = &[$(concat!($("/", stringify!($part)),+)),+];
    };
}

registry! {
    raft::state::answer_before_persist,
    raft::state::apply_divergence,
    raft::state::apply_gap,
    raft::state::apply_repeated,
    raft::liveness::apply_stalled,
    races::atomicity_violation,
    tasks::blocking_poll,
    signaling::busy_wait,
    signaling::channel_misuse,
    signaling::channel_without_partner,
    raft::replication::commit_beyond_log,
    raft::replication::commit_of_older_term_by_counting,
    raft::replication::commit_regression,
    raft::liveness::commit_stalled,
    raft::replication::commit_without_quorum,
    raft::replication::committed_entry_lost,
    raft::replication::confirmed_entry_lost,
    raft::replication::conflicting_entry_kept,
    races::data_race,
    locks::deadlock_cycle,
    raft::state::deposed_leader_serves,
    distributed::distributed_deadlock,
    raft::election::double_vote,
    raft::liveness::election_livelock,
    raft::liveness::follower_never_catches_up,
    tasks::future_not_polled,
    raft::liveness::higher_term_ignored,
    raft::steps::invalid_step,
    races::invariant_broken_at_unlock,
    races::invariant_violated,
    raft::liveness::leader_churn,
    raft::election::leader_misses_committed_entry,
    raft::replication::leader_rewrote_own_log,
    raft::election::leader_without_majority,
    tasks::leaked_task,
    locks::lock_held_across_await,
    locks::lock_held_across_channel,
    locks::lock_held_across_rpc,
    locks::lock_held_across_sleep,
    locks::lock_held_across_wait,
    locks::lock_never_released,
    locks::lock_order_inversion,
    raft::replication::log_divergence,
    locks::long_lock_hold,
    races::lost_update,
    tasks::lost_waker,
    signaling::lost_wakeup,
    distributed::not_linearizable,
    signaling::notify_one_strands_waiters,
    signaling::notify_without_lock,
    raft::state::persisted_state_lost,
    signaling::polling_sleep,
    tasks::pool_exhausted,
    raft::replication::premature_config_change,
    raft::state::read_before_own_commit,
    locks::recursive_read_lock,
    service::replica_divergence,
    service::reply_contradicts_execution,
    service::request_executed_twice,
    locks::self_deadlock,
    distributed::shared_loop_index,
    raft::liveness::silent_peer,
    raft::liveness::slow_log_backtracking,
    raft::liveness::slow_operations,
    raft::state::snapshot_regression,
    service::snapshot_too_large,
    raft::replication::stale_index_from_reply,
    raft::election::stale_reply_acted_on,
    distributed::starved_peer,
    service::state_not_restored,
    tasks::stuck_task,
    tasks::task_never_polled_again,
    tasks::task_outlives_kill,
    tasks::task_panicked,
    raft::election::term_regression,
    tasks::test_failed,
    raft::liveness::timer_reset_without_cause,
    raft::liveness::too_many_requests,
    raft::election::two_leaders_in_term,
    distributed::unanswered_rpc,
    raft::state::uncommitted_entry_applied,
    raft::election::vote_for_stale_log,
    raft::liveness::vote_refused_without_cause,
    raft::liveness::votes_without_leader,
    signaling::wait_group_add_after_wait,
    signaling::wait_group_misuse,
    signaling::wait_group_never_done,
    signaling::wait_without_recheck,
    locks::writer_starvation,
    service::wrong_operation_executed,
}

/// The families of detectors, each with its name and subject.
pub const FAMILIES: &[(&str, &str)] = &[
    ("raft/steps", "Single Raft steps, checked against Figures 2 and 13"),
    ("raft/election", "Raft elections: terms, votes and leaders"),
    ("raft/replication", "Raft log replication and the commit rule"),
    ("raft/state", "Raft persistence, snapshots, the state machine and client reads"),
    ("raft/liveness", "Raft clusters that stop making progress"),
    ("service", "Key/value and shard services above Raft: requests, replicas and snapshots"),
    ("locks", "Deadlocks and misuse of locks"),
    ("signaling", "Channels, condition variables, wait groups and polling"),
    ("races", "Data races, atomicity and invariants"),
    ("tasks", "Threads, async tasks and tests that hang, leak or fail"),
    ("distributed", "RPCs and client histories of any protocol"),
];

impl Detector {
    /// The name of its row in [`FAMILIES`]; empty for a detector that is not registered.
    pub fn family(&self) -> &'static str {
        // The check of each run asks this several times for every detector.
        static BY_NAME: LazyLock<FxHashMap<&str, &str>> = LazyLock::new(|| {
            let families = PATHS.iter().map(|path| path[1..].rsplit_once('/').map_or("", |(family, _)| family));
            DETECTORS.iter().map(|detector| detector.name).zip(families).collect()
        });
        BY_NAME.get(self.name).copied().unwrap_or("")
    }

    /// Whether `name` selects it: its own name, its family (`raft/election`) or that family's parent (`raft`).
    pub fn matches(&self, name: &str) -> bool {
        self.selectors().contains(&name)
    }

    /// The names that select it.
    #[doc(hidden, alias = "internal")]
    pub fn selectors(&self) -> [&'static str; 3] {
        let family = Some(self.family()).filter(|family| !family.is_empty()).unwrap_or(self.name);
        [self.name, family, family.split_once('/').map_or(family, |(parent, _)| parent)]
    }
}

/// Whether `name` is a detector or a family.
pub fn is_known(name: &str) -> bool {
    DETECTORS.iter().any(|detector| detector.matches(name))
}

/// The threshold called `name`.
pub fn threshold(name: &str) -> Option<&'static Threshold> {
    DETECTORS.iter().flat_map(|detector| detector.thresholds).find(|threshold| threshold.name == name)
}

/// The detector called `name`.
pub fn find(name: &str) -> Option<&'static Detector> {
    DETECTORS.iter().find(|detector| detector.name == name)
}

/// Returns the error message for an unknown detector name.
pub fn unknown(name: &str) -> String {
    let alike = |detector: &Detector| (strsim::normalized_damerau_levenshtein(name, detector.name), detector.name);
    match DETECTORS.iter().map(alike).max_by(|one, other| one.0.total_cmp(&other.0)) {
        Some((likeness, meant)) if likeness >= 0.6 => {
            format!("unknown detector `{name}`; did you mean `{meant}`?")
        }
        _ => format!("unknown detector `{name}`; run `peerscope explain` for a list"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_family_selects_its_detectors() {
        assert!(DETECTORS.iter().all(|detector| FAMILIES.iter().any(|(name, _)| *name == detector.family())));
        let double_vote = find("double-vote").unwrap();
        let names = ["double-vote", "raft", "raft/election", "raft/state", "locks", "ra", ""];
        assert_eq!(names.map(|name| double_vote.matches(name)), [true, true, true, false, false, false, false]);
    }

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

//! The registry of all bug detectors. It lists them with their families, and looks up detectors and thresholds by the
//! names that users give.

use std::sync::LazyLock;

use rustc_hash::FxHashMap;

pub use super::detector::{Detector, Explain, Need, Threshold, Thresholds};
use super::detectors;

/// Declares [`DETECTORS`] from the detectors' module paths, which also give their families, and a constant for each name.
macro_rules! registry {
    ($($name:ident = $($part:ident)::+,)+) => {
        $(
            /// The name of this detector.
            pub const $name: &str = detectors::$($part)::+::DETECTOR.name;
        )+
        /// All detectors, in alphabetical order.
        pub const DETECTORS: &[Detector] = &[$(detectors::$($part)::+::DETECTOR),+];
        /// Their paths, such as `/raft/state/apply_gap`.
        const PATHS: &[&str] = &[$(concat!($("/", stringify!($part)),+)),+];
    };
}

registry! {
    ANSWER_BEFORE_PERSIST = raft::state::answer_before_persist,
    APPLY_DIVERGENCE = raft::state::apply_divergence,
    APPLY_GAP = raft::state::apply_gap,
    APPLY_REPEATED = raft::state::apply_repeated,
    APPLY_STALLED = raft::liveness::apply_stalled,
    ATOMICITY_VIOLATION = races::atomicity_violation,
    BLOCKING_POLL = tasks::blocking_poll,
    BUSY_WAIT = signaling::busy_wait,
    CHANNEL_MISUSE = signaling::channel_misuse,
    CHANNEL_WITHOUT_PARTNER = signaling::channel_without_partner,
    COMMIT_BEYOND_LOG = raft::replication::commit_beyond_log,
    COMMIT_OF_OLDER_TERM_BY_COUNTING = raft::replication::commit_of_older_term_by_counting,
    COMMIT_REGRESSION = raft::replication::commit_regression,
    COMMIT_STALLED = raft::liveness::commit_stalled,
    COMMIT_WITHOUT_QUORUM = raft::replication::commit_without_quorum,
    COMMITTED_ENTRY_LOST = raft::replication::committed_entry_lost,
    CONFIRMED_ENTRY_LOST = raft::replication::confirmed_entry_lost,
    CONFLICTING_ENTRY_KEPT = raft::replication::conflicting_entry_kept,
    DATA_RACE = races::data_race,
    DEADLOCK_CYCLE = locks::deadlock_cycle,
    DEPOSED_LEADER_SERVES = raft::state::deposed_leader_serves,
    DISTRIBUTED_DEADLOCK = distributed::distributed_deadlock,
    DOUBLE_VOTE = raft::election::double_vote,
    ELECTION_LIVELOCK = raft::liveness::election_livelock,
    ELECTION_STORM = raft::liveness::election_storm,
    FOLLOWER_NEVER_CATCHES_UP = raft::liveness::follower_never_catches_up,
    FUTURE_NOT_POLLED = tasks::future_not_polled,
    HIGHER_TERM_IGNORED = raft::liveness::higher_term_ignored,
    INVALID_STEP = raft::steps::invalid_step,
    INVARIANT_BROKEN_AT_UNLOCK = races::invariant_broken_at_unlock,
    INVARIANT_VIOLATED = races::invariant_violated,
    LEADER_CHURN = raft::liveness::leader_churn,
    LEADER_MISSES_COMMITTED_ENTRY = raft::election::leader_misses_committed_entry,
    LEADER_REWROTE_OWN_LOG = raft::replication::leader_rewrote_own_log,
    LEADER_WITHOUT_MAJORITY = raft::election::leader_without_majority,
    LEAKED_TASK = tasks::leaked_task,
    LOCK_HELD_ACROSS_AWAIT = locks::lock_held_across_await,
    LOCK_HELD_ACROSS_CHANNEL = locks::lock_held_across_channel,
    LOCK_HELD_ACROSS_RPC = locks::lock_held_across_rpc,
    LOCK_HELD_ACROSS_SLEEP = locks::lock_held_across_sleep,
    LOCK_HELD_ACROSS_WAIT = locks::lock_held_across_wait,
    LOCK_NEVER_RELEASED = locks::lock_never_released,
    LOCK_ORDER_INVERSION = locks::lock_order_inversion,
    LOG_DIVERGENCE = raft::replication::log_divergence,
    LOGGED_CRASH = tasks::logged_crash,
    LONG_LOCK_HOLD = locks::long_lock_hold,
    LOST_UPDATE = races::lost_update,
    LOST_WAKER = tasks::lost_waker,
    LOST_WAKEUP = signaling::lost_wakeup,
    NOT_LINEARIZABLE = distributed::not_linearizable,
    NOTIFY_ONE_STRANDS_WAITERS = signaling::notify_one_strands_waiters,
    NOTIFY_WITHOUT_LOCK = signaling::notify_without_lock,
    OVERDUE_WAIT = tasks::overdue_wait,
    PERSISTED_STATE_LOST = raft::state::persisted_state_lost,
    POLLING_SLEEP = signaling::polling_sleep,
    POOL_EXHAUSTED = tasks::pool_exhausted,
    PREMATURE_CONFIG_CHANGE = raft::replication::premature_config_change,
    READ_BEFORE_OWN_COMMIT = raft::state::read_before_own_commit,
    RECURSIVE_READ_LOCK = locks::recursive_read_lock,
    REPLICA_DIVERGENCE = service::replica_divergence,
    REPLY_CONTRADICTS_EXECUTION = service::reply_contradicts_execution,
    REQUEST_EXECUTED_TWICE = service::request_executed_twice,
    SELF_DEADLOCK = locks::self_deadlock,
    SHARED_LOOP_INDEX = distributed::shared_loop_index,
    SILENT_PEER = raft::liveness::silent_peer,
    SLOW_LOG_BACKTRACKING = raft::liveness::slow_log_backtracking,
    SLOW_OPERATIONS = raft::liveness::slow_operations,
    SNAPSHOT_REGRESSION = raft::state::snapshot_regression,
    SNAPSHOT_TOO_LARGE = service::snapshot_too_large,
    STALE_INDEX_FROM_REPLY = raft::replication::stale_index_from_reply,
    STALE_REPLY_ACTED_ON = raft::election::stale_reply_acted_on,
    STARVED_PEER = distributed::starved_peer,
    STATE_NOT_RESTORED = service::state_not_restored,
    STUCK_TASK = tasks::stuck_task,
    TASK_NEVER_POLLED_AGAIN = tasks::task_never_polled_again,
    TASK_OUTLIVES_KILL = tasks::task_outlives_kill,
    TASK_PANICKED = tasks::task_panicked,
    TERM_REGRESSION = raft::election::term_regression,
    TEST_FAILED = tasks::test_failed,
    TIMER_RESET_WITHOUT_CAUSE = raft::liveness::timer_reset_without_cause,
    TOO_MANY_REQUESTS = raft::liveness::too_many_requests,
    TWO_LEADERS_IN_TERM = raft::election::two_leaders_in_term,
    UNANSWERED_RPC = distributed::unanswered_rpc,
    UNCOMMITTED_ENTRY_APPLIED = raft::state::uncommitted_entry_applied,
    VOTE_FOR_STALE_LOG = raft::election::vote_for_stale_log,
    VOTE_REFUSED_WITHOUT_CAUSE = raft::liveness::vote_refused_without_cause,
    VOTES_WITHOUT_LEADER = raft::liveness::votes_without_leader,
    WAIT_GROUP_ADD_AFTER_WAIT = signaling::wait_group_add_after_wait,
    WAIT_GROUP_MISUSE = signaling::wait_group_misuse,
    WAIT_GROUP_NEVER_DONE = signaling::wait_group_never_done,
    WAIT_WITHOUT_RECHECK = signaling::wait_without_recheck,
    WRITER_STARVATION = locks::writer_starvation,
    WRONG_OPERATION_EXECUTED = service::wrong_operation_executed,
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
            assert!(!judges_by.is_empty(), "{name}");
            assert!(!needs.is_empty() || *judges_by == [peerscope_format::vocabulary::Kind::Log], "{name}");
            for threshold in *thresholds {
                assert_eq!(threshold.name.split_once('.').map(|(owner, _)| owner), Some(*name), "{}", threshold.name);
                assert!(!threshold.what.is_empty() && !threshold.reason.is_empty(), "{}", threshold.name);
            }
        }
    }
}

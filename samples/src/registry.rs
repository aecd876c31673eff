//! The list of all sample programs, with their variants (such as `buggy` and `fixed`) and the findings that each must
//! produce. Both the command line and the tests read this list.

use crate::lab::mistake::Mistake;
use crate::programs::{
    bank_split_lock, buffered_channel, channel_deadlock, channel_deadlock_hidden, closure_wait_group, loop_capture,
    lost_update, lost_wakeup, periodic_kill, producer_consumer, raft_applied_anew, raft_commit_too_far,
    raft_deposed_reads, raft_figure_8, raft_heartbeats_blocked, raft_lab, raft_late_entries, raft_lock_across_rpc,
    raft_lock_across_slow_rpc, raft_log_not_compared, raft_match_index, raft_old_snapshot, raft_race, raft_relock,
    raft_request_twice, raft_stale_votes, raft_timer_reset, raft_vote_not_persisted, signal_not_broadcast,
    unbuffered_send, unguarded_flag, vote_count_condvar, vote_count_racy, vote_count_sleep, vote_count_spin,
    wait_group, wait_group_add_inside, wait_without_loop,
};

/// A sample program from the 6.824 lecture, or one that shows a bug that the Raft paper warns of.
#[derive(Debug)]
pub struct Sample {
    /// Its name on the command line.
    pub name: &'static str,
    /// Its time in the lecture, as minutes and seconds, or its section or figure in the Raft paper.
    pub lecture: &'static str,
    /// A one-line description.
    pub summary: &'static str,
    /// Its variants; the first one is the default.
    pub variants: &'static [Variant],
}

/// One way to run a [`Sample`].
#[derive(Debug)]
pub struct Variant {
    /// `buggy`, `fixed`, or the name of another variant.
    pub name: &'static str,
    /// Runs the program with a seed. An error means that its own test failed; after "hung: ...", threads are stuck.
    pub run: fn(u64) -> Result<(), String>,
    /// The detectors that must report the root causes among the errors and warnings. No other detector may report a
    /// root cause.
    pub expect: &'static [&'static str],
    /// Detectors that must report a consequence or an `info` finding. Others may too, unless both lists are empty.
    pub also: &'static [&'static str],
}

impl Variant {
    /// Creates the fixed variant, which must have no findings.
    const fn right(run: fn(u64) -> Result<(), String>) -> Variant {
        Variant { name: "fixed", run, expect: &[], also: &[] }
    }

    /// Creates a buggy variant, with its expected findings.
    const fn wrong(
        name: &'static str,
        run: fn(u64) -> Result<(), String>,
        expect: &'static [&'static str],
        also: &'static [&'static str],
    ) -> Variant {
        Variant { name, run, expect, also }
    }
}

impl Sample {
    /// The variant called `name`.
    pub fn variant(&self, name: &str) -> Option<&'static Variant> {
        self.variants.iter().find(|variant| variant.name == name)
    }
}

/// The sample called `name`.
pub fn find(name: &str) -> Option<&'static Sample> {
    SAMPLES.iter().find(|sample| sample.name == name)
}

/// All samples, by name.
pub const SAMPLES: &[Sample] = &[
    Sample {
        name: "bank-split-lock",
        lecture: "18:43",
        summary: "a transfer releases the lock halfway, and an audit sees the wrong total",
        variants: &[
            Variant::wrong("buggy", |_| bank_split_lock::run(true), &["invariant-broken-at-unlock"], &[]),
            Variant::right(|_| bank_split_lock::run(false)),
        ],
    },
    Sample {
        name: "buffered-channel",
        lecture: "38:53",
        summary: "a send on a channel of capacity 1 does not block",
        variants: &[Variant::right(|_| buffered_channel::run())],
    },
    Sample {
        name: "channel-deadlock",
        lecture: "36:55",
        summary: "a thread sends to itself on an unbuffered channel",
        variants: &[
            Variant::wrong("buggy", |_| channel_deadlock::run(true), &["channel-without-partner"], &[]),
            Variant::right(|_| channel_deadlock::run(false)),
        ],
    },
    Sample {
        name: "channel-deadlock-hidden",
        lecture: "37:25",
        summary: "a channel deadlock that a spinning thread hides from the runtime",
        variants: &[
            Variant::wrong("buggy", |_| channel_deadlock_hidden::run(true), &["channel-without-partner"], &[]),
            Variant::right(|_| channel_deadlock_hidden::run(false)),
        ],
    },
    Sample {
        name: "closure-wait-group",
        lecture: "02:37",
        summary: "a closure writes a captured variable, synchronized by a wait group",
        variants: &[Variant::right(|_| closure_wait_group::run())],
    },
    Sample {
        name: "loop-capture",
        lecture: "03:41",
        summary: "tasks spawned in a loop share its index, and all see the last value",
        variants: &[
            Variant::wrong("buggy", |_| loop_capture::run(true), &["shared-loop-index"], &[]),
            Variant::right(|_| loop_capture::run(false)),
        ],
    },
    Sample {
        name: "lost-update",
        lecture: "15:21",
        summary: "a hundred tasks increment a counter, and updates are lost",
        variants: &[
            Variant::wrong("buggy", |_| lost_update::run(true), &["data-race"], &["lost-update"]),
            Variant::right(|_| lost_update::run(false)),
        ],
    },
    Sample {
        name: "lost-wakeup",
        lecture: "32:16",
        summary: "a notification is sent just before a task starts to wait for it",
        variants: &[
            Variant::wrong("buggy", |_| lost_wakeup::run(true), &["data-race", "lost-wakeup"], &["stuck-task"]),
            Variant::right(|_| lost_wakeup::run(false)),
        ],
    },
    Sample {
        name: "periodic-kill",
        lecture: "06:13",
        summary: "a periodic task that must stop when its peer is killed",
        variants: &[
            Variant::wrong("buggy", |_| periodic_kill::run(true), &["task-outlives-kill"], &[]),
            Variant::right(|_| periodic_kill::run(false)),
        ],
    },
    Sample {
        name: "producer-consumer",
        lecture: "40:16",
        summary: "four producers send values to one consumer",
        variants: &[Variant::right(|_| producer_consumer::run())],
    },
    Sample {
        name: "raft-applied-anew",
        lecture: "Figure 2",
        summary: "a new leader applies entries a second time",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_applied_anew::run(Mistake::AppliedAnew, seed),
                &["apply-repeated"],
                &[],
            ),
            Variant::right(|seed| raft_applied_anew::run(Mistake::None, seed)),
            Variant::wrong(
                "newest-only",
                |seed| raft_applied_anew::run_with_two_at_once(Mistake::OnlyNewestApplied, seed),
                &["apply-gap"],
                &[],
            ),
        ],
    },
    Sample {
        name: "raft-commit-too-far",
        lecture: "Figure 2",
        summary: "a follower commits an entry that the leader has never seen",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_commit_too_far::run(Mistake::CommitToEndOfLog, seed),
                &["commit-beyond-log"],
                &["committed-entry-lost"],
            ),
            Variant::right(|seed| raft_commit_too_far::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-deposed-reads",
        lecture: "section 8",
        summary: "a deposed leader serves a stale read",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_deposed_reads::run(Mistake::ReadFromMemory, seed),
                &["deposed-leader-serves"],
                &["not-linearizable"],
            ),
            Variant::right(|seed| raft_deposed_reads::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-figure-8",
        lecture: "Figure 8",
        summary: "a leader commits an entry of an older term by counting replicas; it is later overwritten",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_figure_8::run(Mistake::OlderTermCounted, seed),
                &["commit-of-older-term-by-counting"],
                &["committed-entry-lost"],
            ),
            Variant::right(|seed| raft_figure_8::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-heartbeats-blocked",
        lecture: "74:30",
        summary: "a peer holds its lock while it requests votes, which blocks the leader's heartbeats",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_heartbeats_blocked::run(Mistake::LockAcrossRpc, seed),
                &["lock-held-across-rpc"],
                &["starved-peer"],
            ),
            Variant::right(|seed| raft_heartbeats_blocked::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-lab",
        lecture: "72:42",
        summary: "the whole Raft lab: elections, agreement, crashes, snapshots, an unreliable network, partitions, clients",
        variants: &[Variant::right(|seed| raft_lab::run(Mistake::None, seed))],
    },
    Sample {
        name: "raft-late-entries",
        lecture: "Figure 2",
        summary: "a delayed AppendEntries truncates entries from a newer one",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_late_entries::run(Mistake::LogCutBehindNewEntries, seed),
                &["confirmed-entry-lost"],
                &["committed-entry-lost"],
            ),
            Variant::right(|seed| raft_late_entries::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-lock-across-rpc",
        lecture: "46:24",
        summary: "two candidates hold their locks while they request each other's votes",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_lock_across_rpc::run(Mistake::LockAcrossRpc, seed),
                &["lock-held-across-rpc"],
                &["distributed-deadlock"],
            ),
            Variant::right(|seed| raft_lock_across_rpc::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-lock-across-slow-rpc",
        lecture: "52:58",
        summary: "a peer holds its lock while it requests votes, blocking other tasks for 50 ms per message",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_lock_across_slow_rpc::run(Mistake::LockAcrossRpc, seed),
                &["lock-held-across-rpc"],
                &[],
            ),
            Variant::right(|seed| raft_lock_across_slow_rpc::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-log-not-compared",
        lecture: "section 5.4.1",
        summary: "a peer votes for a candidate whose log is out of date, and a committed entry is lost",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_log_not_compared::run(Mistake::LogNotCompared, seed),
                &["vote-for-stale-log"],
                &["leader-misses-committed-entry"],
            ),
            Variant::right(|seed| raft_log_not_compared::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-match-index",
        lecture: "section 5.3",
        summary: "a leader sets matchIndex from a stale reply and commits an unreplicated entry",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_match_index::run(Mistake::MatchOfOwnLog, seed),
                &["stale-index-from-reply"],
                &["commit-without-quorum"],
            ),
            Variant::right(|seed| raft_match_index::run(Mistake::None, seed)),
            Variant::wrong(
                "overtaken",
                |seed| raft_match_index::run_with_overtaken_answer(Mistake::MatchOfLastAnswer, seed),
                &["stale-index-from-reply"],
                &[],
            ),
        ],
    },
    Sample {
        name: "raft-old-snapshot",
        lecture: "section 7",
        summary: "a delayed snapshot rolls back a peer's state",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_old_snapshot::run(Mistake::OldSnapshotInstalled, seed),
                &["snapshot-regression"],
                &[],
            ),
            Variant::right(|seed| raft_old_snapshot::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-race",
        lecture: "68:51",
        summary: "two replies arrive together, and the vote count is read without the lock",
        variants: &[
            Variant::wrong("buggy", |seed| raft_race::run(Mistake::VotesUnlocked, seed), &["data-race"], &[]),
            Variant::right(|seed| raft_race::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-relock",
        lecture: "59:34",
        summary: "an election holds the peer's lock and calls a function that acquires it again",
        variants: &[
            Variant::wrong("buggy", |seed| raft_relock::run(Mistake::Relock, seed), &["self-deadlock"], &[]),
            Variant::right(|seed| raft_relock::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-request-twice",
        lecture: "section 8",
        summary: "a client retries a request, and it is applied twice",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_request_twice::run(Mistake::RequestDoneTwice, seed),
                &["not-linearizable"],
                &[],
            ),
            Variant::right(|seed| raft_request_twice::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-stale-votes",
        lecture: "53:41",
        summary: "votes of term 1 are counted when the term is already 2: two leaders",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_stale_votes::run(Mistake::StaleVotes, seed),
                &["stale-reply-acted-on"],
                &["two-leaders-in-term"],
            ),
            Variant::right(|seed| raft_stale_votes::run(Mistake::None, seed)),
            Variant::wrong(
                "state-only",
                |seed| raft_stale_votes::run_with_second_election(Mistake::StaleVotesStateOnly, seed),
                &["stale-reply-acted-on"],
                &["two-leaders-in-term"],
            ),
        ],
    },
    Sample {
        name: "raft-timer-reset",
        lecture: "section 5.2",
        summary: "a candidate that cannot win keeps resetting the election timer of a peer that could",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_timer_reset::run(Mistake::TimerResetByAnyRequest, seed),
                &["timer-reset-without-cause"],
                &[],
            ),
            Variant::right(|seed| raft_timer_reset::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "raft-vote-not-persisted",
        lecture: "Figure 2",
        summary: "a peer loses votedFor in a crash and votes again: two leaders",
        variants: &[
            Variant::wrong(
                "buggy",
                |seed| raft_vote_not_persisted::run(Mistake::VoteNotPersisted, seed),
                &["answer-before-persist"],
                &["double-vote", "two-leaders-in-term"],
            ),
            Variant::right(|seed| raft_vote_not_persisted::run(Mistake::None, seed)),
        ],
    },
    Sample {
        name: "signal-not-broadcast",
        lecture: "34:15",
        summary: "two tasks wait for the results, but only one is notified",
        variants: &[
            Variant::wrong(
                "buggy",
                |_| signal_not_broadcast::run(true),
                &["notify-one-strands-waiters"],
                &["stuck-task"],
            ),
            Variant::right(|_| signal_not_broadcast::run(false)),
        ],
    },
    Sample {
        name: "unbuffered-send",
        lecture: "35:06",
        summary: "a send on an unbuffered channel blocks until the value is received",
        variants: &[Variant::right(|_| unbuffered_send::run())],
    },
    Sample {
        name: "unguarded-flag",
        lecture: "08:21",
        summary: "a task reads its stop flag without the lock",
        variants: &[
            Variant::wrong("buggy", |_| unguarded_flag::run(true), &["data-race"], &[]),
            Variant::right(|_| unguarded_flag::run(false)),
        ],
    },
    Sample {
        name: "vote-count-condvar",
        lecture: "29:33",
        summary: "votes are counted with a condition variable, in a loop and under the lock",
        variants: &[Variant::right(vote_count_condvar::run)],
    },
    Sample {
        name: "vote-count-racy",
        lecture: "23:26",
        summary: "ten threads count their votes without a lock",
        variants: &[
            Variant::wrong("buggy", |_| vote_count_racy::run(true), &["data-race"], &[]),
            Variant::right(|_| vote_count_racy::run(false)),
        ],
    },
    Sample {
        name: "vote-count-sleep",
        lecture: "28:12",
        summary: "a thread polls the vote count every 50 ms",
        variants: &[
            Variant::wrong("buggy", |_| vote_count_sleep::run(true), &["polling-sleep"], &[]),
            Variant::right(|_| vote_count_sleep::run(false)),
        ],
    },
    Sample {
        name: "vote-count-spin",
        lecture: "26:21",
        summary: "a thread busy-waits on the vote count",
        variants: &[
            Variant::wrong("buggy", |_| vote_count_spin::run(true), &["busy-wait"], &[]),
            Variant::right(|_| vote_count_spin::run(false)),
        ],
    },
    Sample {
        name: "wait-group",
        lecture: "40:47",
        summary: "tasks are awaited through a channel, and through a wait group incremented before they start",
        variants: &[Variant::right(|_| wait_group::run())],
    },
    Sample {
        name: "wait-group-add-inside",
        lecture: "43:01",
        summary: "tasks add themselves to a wait group after the wait has returned",
        variants: &[
            Variant::wrong("buggy", |_| wait_group_add_inside::run(true), &["wait-group-add-after-wait"], &[]),
            Variant::right(|_| wait_group_add_inside::run(false)),
        ],
    },
    Sample {
        name: "wait-without-loop",
        lecture: "33:24",
        summary: "a candidate wakes on a denied vote and becomes leader without rechecking the count",
        variants: &[
            Variant::wrong("buggy", |_| wait_without_loop::run(true), &["wait-without-recheck"], &[]),
            Variant::right(|_| wait_without_loop::run(false)),
        ],
    },
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_are_in_order_and_each_has_a_variant() {
        assert!(SAMPLES.is_sorted_by_key(|sample| sample.name));
        assert!(SAMPLES.iter().all(|sample| !sample.variants.is_empty()));
    }
}

//! The bugs that can be switched on in the lab's [`raft`](super::raft) and its service: typical errors of students.

/// A bug to switch on. Each is read in one place, marked "the mistake:". Times refer to lecture 5 of MIT 6.824 (2020).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    /// No bug: the peer follows the paper.
    None,
    /// 53:41. A vote is counted without checking whether its election is still in progress.
    StaleVotes,
    /// 57:32. The vote counter checks that the peer is still a candidate, but not that the term is the same.
    StaleVotesStateOnly,
    /// 46:24. The peer's lock is taken before a RequestVote call and held until the reply arrives.
    LockAcrossRpc,
    /// 59:34. The election calls a function that takes the lock which the election already holds.
    Relock,
    /// 68:51. The vote count is read before the lock that protects it is taken.
    VotesUnlocked,
    /// Figure 2, persistent state. A vote is given without being written to the disk.
    VoteNotPersisted,
    /// Section 5.2. Every RequestVote resets the election timer, even one that is refused.
    TimerResetByAnyRequest,
    /// Section 5.4.1. A vote is granted without checking the candidate's log.
    LogNotCompared,
    /// Figure 8. A leader commits an entry of an older term because a majority has it.
    OlderTermCounted,
    /// Figure 2, AppendEntries, step 3. The log is truncated after the new entries, even without a conflict.
    LogCutBehindNewEntries,
    /// Figure 2, AppendEntries, step 5. The commit index may advance past the new entries, to the end of the log.
    CommitToEndOfLog,
    /// Section 5.3. A leader sets `matchIndex` to the length that its own log has when the reply arrives.
    MatchOfOwnLog,
    /// Section 5.3. A leader sets `matchIndex` from the reply that arrived last, even if that is an older one.
    MatchOfLastAnswer,
    /// Figure 2, volatile state. A new leader resets `lastApplied` to 0.
    AppliedAnew,
    /// Figure 2, rules for all servers. Of several entries that are committed at once, only the last one is applied.
    OnlyNewestApplied,
    /// Section 7. A snapshot is installed even though the peer has already advanced past it.
    OldSnapshotInstalled,
    /// Section 8. A server that believes it is the leader serves reads from memory, without the log.
    ReadFromMemory,
    /// Section 8. A request that appears in the log twice is executed twice.
    RequestDoneTwice,
}

//! Lists the assertions of MIT's 6.824 / 6.5840 lab tests that assume timing, identified by their failure messages.
//!
//! A correct solution can fail these if its tasks or messages are delayed, so such a failure under injected delays does
//! not prove a bug.

use crate::recorded;

/// Parts of the messages, in lower case. They hold for every edition that has the test.
const ASSERTIONS: &[&str] = &[
    // All labs: the limits of a test, and of `go test`.
    "test took longer than",
    "test timed out after",
    // Raft: an election or an agreement ends within a deadline.
    "expected one leader, got none",
    "failed to reach agreement",
    "decided for index",
    "should be at least 1",
    "servers disagree on term",
    // Raft: the leader that the tester found is not replaced, so its commands get the next indexes.
    "rejected start()",
    "start() failed",
    "term changed too often",
    "got index ",
    "expected index 2, got",
    "expected index 4, got",
    "unexpected index",
    "claims to be leader",
    // Raft: no request is repeated.
    "too many rpc",
    "too many or few rpcs",
    // kvsrv: some reply is lost after its request was executed.
    "never returned errmaybe",
    // kvraft and rsm.
    "operations completed too slowly",
    "did not complete",
    "get too few ops",
    "checkcounter: only",
    // rsm: the leader that the tester found is the one that it cuts off.
    "dec's in minority completed",
    // shardctrler and shardkv.
    "leader not found",
    "completions with one shard dead",
    "gets didn't finish",
    "few gets finished",
    "didn't complete",
    // A controller has begun its change by the time that the test cuts it off.
    "didn't recover",
    // MapReduce: workers overlap, and none is presumed dead.
    "worker(s) instead of",
    "did not run in parallel",
    "too few parallel reduces",
    "ran incorrect number of times",
];

/// Whether the failure of a lab's test is that of an assertion that assumes timing. The message decides only if none of
/// our runtimes has recorded a `cause`.
pub fn assumes_timing(cause: Option<&str>, message: &str) -> bool {
    if let Some(cause) = cause {
        return recorded::assumes_timing(cause);
    }
    let message = message.to_lowercase();
    // "apply out of order, expected index 2, got 3" contains the message of another assertion.
    !message.contains("out of order") && ASSERTIONS.iter().any(|part| message.contains(part))
}

/// Whether `message` is from the assertion that fails if a killed peer still delivers an entry. Unlike a real crash,
/// the tester cannot stop a peer's goroutines.
pub fn assumes_instant_kill(message: &str) -> bool {
    message.contains("apply out of order")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recorded_cause_decides_whatever_the_message_says() {
        assert!(assumes_timing(Some("livelock"), "any words"));
        assert!(!assumes_timing(Some("wrong-command"), "failed to reach agreement"));
    }

    #[test]
    fn only_listed_assertions_assume_timing() {
        for message in [
            "config.go:594: one(104) failed to reach agreement",
            "expected index 2, got 3",
            "too many RPCs (71) for 1 second of idleness",
            "Two few gets finished 3; expected more than 100",
        ] {
            assert!(assumes_timing(None, message), "{message}");
        }
        for message in [
            "apply error: server 1 apply out of order, expected index 2, got 1",
            "snapshot + persisted Raft state are too big: 130000 > 117000",
            "logs were not trimmed (9000 > 8*1000)",
            "Reliable: Wrong number of puts: server 7 clnts &{6 0}",
            "Submit 3 in minority completed",
            "expected less than 10 completions with shard 2 down",
            "a message of a future edition",
        ] {
            assert!(!assumes_timing(None, message), "{message}");
        }
    }
}

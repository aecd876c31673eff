//! Classifies a test failure by its message, for example as "no leader", "wrong value" or "hang". The class tells root
//! cause analysis where to look.
//!
//! The phrases come from the test harnesses of MIT's 6.824 / 6.5840 labs, plus some that are common in other tests.

use crate::kinds::Symptom;
use crate::recorded;

/// The first row with a phrase in the message decides.
const PHRASES: &[(Symptom, &[&str])] = &[
    (Symptom::Race, &["race detected", "data race", "concurrent map"]),
    (
        Symptom::ApplyOrder,
        &["out of order", "applied index", "snapshot doesn't match", "index decreased", "snapshot decode"],
    ),
    (
        Symptom::Divergence,
        &[
            "commit index=",
            "committed values",
            "committed value ",
            "but no majority",
            "committed for index",
            "unexpected agreement",
            "committed before start",
            "got index",
            "expected index",
            "unexpected index",
            "the wrong index",
            "commit incorrectly",
            "is not an int",
            ", another one",
        ],
    ),
    (
        Symptom::WrongLeader,
        &["(>1) leaders", "multiple leaders", "two leaders", "claims to be leader", "disagree on term"],
    ),
    (
        Symptom::NoLeader,
        &[
            "expected one leader",
            "no leader",
            "find a leader",
            "leader not found",
            "term changed",
            "should be at least 1",
        ],
    ),
    (
        Symptom::NoAgreement,
        &["agreement", "decided for index", "rejected start", "start() failed", "servers commit index"],
    ),
    (Symptom::RpcCount, &["too many rpc", "few rpcs", "number of rpc"]),
    (Symptom::Size, &["too large", "too big", "not trimmed", "too much memory", "too much space", "maxraftstate"]),
    (
        Symptom::Hang,
        &[
            "time limit",
            "no progress",
            "hung",
            "blocked forever",
            "timed out",
            "timeout",
            "deadlock",
            "took longer",
            "too slowly",
            "not complete",
            "didn't complete",
            "didn't finish",
            "gets finished",
            "has not returned",
            "too few ops",
            "completions with",
        ],
    ),
    (
        Symptom::WrongValue,
        &["linearizable", "wrong", "element", "get(", "get err", "get value", "put err", "in minority", "client reads"],
    ),
];

/// Returns the symptom of a failure. The message decides only if none of our runtimes has recorded a `cause`.
pub fn classify(cause: Option<&str>, message: &str) -> Symptom {
    let message = message.to_lowercase();
    if let Some(symptom) = recorded::symptom(cause, &message) {
        return symptom;
    }
    let row = PHRASES.iter().find(|(_, phrases)| phrases.iter().any(|phrase| message.contains(phrase)));
    row.map_or(Symptom::Other, |(symptom, _)| *symptom)
}

/// The number after the first of `labels` that has one, as in `index=2` or `server 1`.
pub(crate) fn number_after(message: &str, labels: &[&str]) -> Option<u64> {
    numbers_after(message, labels).next()
}

/// All numbers that follow one of `labels`.
pub(crate) fn numbers_after(message: &str, labels: &[&str]) -> impl Iterator<Item = u64> {
    labels.iter().flat_map(|label| message.split(label).skip(1)).filter_map(|rest| {
        let rest = rest.trim_start_matches([' ', '=']);
        rest[..rest.find(|it: char| !it.is_ascii_digit()).unwrap_or(rest.len())].parse().ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_of_the_lab_testers_are_classified() {
        for (message, symptom) in [
            ("apply error: commit index=2 server=1 102 != server=2 103", Symptom::Divergence),
            ("apply error: server 1 apply out of order, expected index 10, got 1", Symptom::ApplyOrder),
            ("unexpected agreement at index 3", Symptom::Divergence),
            ("one(104) failed to reach agreement", Symptom::NoAgreement),
            ("expected no leader, but 2 claims to be leader", Symptom::WrongLeader),
            ("expected one leader, got none", Symptom::NoLeader),
            ("logs were not trimmed (9000 > 8*1000)", Symptom::Size),
            ("duplicate element x 0 6 y in Append result", Symptom::WrongValue),
            ("test took longer than 120 seconds", Symptom::Hang),
            ("an audit has missed a coin", Symptom::Other),
        ] {
            assert_eq!(classify(None, message), symptom, "{message}");
        }
    }

    #[test]
    fn a_recorded_cause_decides_and_only_an_old_failure_is_known_by_its_words() {
        let old = "stopped as a livelock: Get is still sent to group 2, which has left and shut down";
        assert_eq!(classify(None, old), Symptom::RemovedGroup);
        assert_eq!(classify(Some("removed-group"), "any words"), Symptom::RemovedGroup);
        assert_eq!(classify(Some("no-leader"), old), Symptom::NoLeader);
        assert_eq!(classify(Some("unread-write"), "a timeout"), Symptom::Other);
    }

    #[test]
    fn numbers_are_read_after_their_label() {
        assert_eq!(number_after("commit index=2 server=1", &["server"]), Some(1));
        assert_eq!(number_after("index is bad at index 17", &["index"]), Some(17));
        assert_eq!(number_after("index 99999999999999999999999", &["index"]), None);
    }
}

//! Reads the kind of a gap, a loss or a failure that one of our own runtimes has recorded.
//!
//! A field of the event names the kind. Stored traces from before that field have only a sentence, and this is the one
//! place that knows those sentences. They must stay as they are, however the runtimes word theirs.

use peerscope_trace::model::Event;

use crate::kinds::{Check, GapKind, Mapping};

/// The field of a recorded gap that names its kind.
pub const GAP: &str = "gap";
/// Its value if the whole state mapping has failed verification.
pub const WRONG_MAPPING: &str = "mapping";
/// Its value if only the mapping of the log has.
pub const WRONG_LOG_MAPPING: &str = "log-mapping";
/// Its value for a type that looks like Raft's state, but is not recorded.
pub const UNRECOGNIZED_RAFT: &str = "unrecognized-raft";

/// Each kind of gap, with the value of its field and the start of its old sentence. The first match decides.
const GAPS: [(GapKind, &str, &str); 3] = [
    (GapKind::WrongMapping(Mapping::Log), WRONG_LOG_MAPPING, "the Raft state mapping failed verification for the log"),
    (GapKind::WrongMapping(Mapping::Whole), WRONG_MAPPING, "the Raft state mapping failed verification"),
    (GapKind::UnrecognizedRaft, UNRECOGNIZED_RAFT, "the Raft state in `"),
];

/// Returns the kind of the gap that the `log` event records with this `text`.
pub fn gap_kind(log: Event<'_>, text: &str) -> GapKind {
    let row = match log.field::<&str>(GAP) {
        Some(value) => GAPS.iter().find(|(_, name, _)| *name == value),
        None => GAPS.iter().find(|(.., old)| text.starts_with(old)),
    };
    row.map_or(GapKind::Other, |(kind, ..)| *kind)
}

/// Whether a `lost` event withdraws the state that a wrong mapping has recorded.
pub(crate) fn is_unverified(lost: Event<'_>) -> bool {
    matches!(lost.field(GAP), Some(WRONG_MAPPING | WRONG_LOG_MAPPING))
        || lost.field("why") == Some("unverified state mapping")
}

/// The field of a `test.end` that names the kind of its failure.
pub const CAUSE: &str = "cause";
/// Its value if the Rust simulator has stopped a test whose threads only read, and repeat the same states.
pub const SPINS: &str = "spins";

/// Its values for the checks of a scenario's driver.
const CHECKS: [(Check, &str); 8] = [
    (Check::ErasedSnapshot, "erased-snapshot"),
    (Check::TornWrite, "torn-write"),
    (Check::SnapshotOrder, "snapshot-order"),
    (Check::WrongDelivery, "wrong-delivery"),
    (Check::FailsWithoutFaults, "fails-without-faults"),
    (Check::NodesDisagree, "nodes-disagree"),
    (Check::UnreadWrite, "unread-write"),
    (Check::NoRecovery, "no-recovery"),
];

/// Whether a Go test has failed only because it called `os.Exit`.
pub fn is_exit(test_end: Event<'_>) -> bool {
    match test_end.field::<&str>(CAUSE) {
        Some(cause) => cause == "exit",
        None => test_end.field::<&str>("why").is_some_and(|why| why.starts_with("the process called os.Exit(")),
    }
}

/// Whether the reason of a `test.end` is no message: a dropped `Test` may know only that its thread is panicking.
pub(crate) fn is_unknown_panic(test_end: Event<'_>) -> bool {
    test_end.field("why") == Some("it panicked")
}

/// How the messages of a lab's driver begin, with `#` for a number. The first match decides.
const LAB_CHECKS: [(Check, &str); 8] = [
    (Check::ErasedSnapshot, "peer # restarts with a snapshot up to index #, and its first write erases it"),
    (Check::TornWrite, "peer # persists a log that begins after index # together with "),
    (Check::SnapshotOrder, "peer # delivers the snapshot of index # after index #, and then applies index #"),
    (Check::SnapshotOrder, "peer # applies index # before it delivers the snapshot of index #"),
    (Check::SnapshotOrder, "peer # applies index # after the snapshot of index #"),
    (Check::WrongDelivery, "peer # "),
    (Check::WrongDelivery, "Start has returned index # "),
    (Check::WrongDelivery, "CondInstallSnapshot of peer # "),
];

/// Returns the check of a scenario's driver that has failed with this `cause` and `message`.
pub fn check(cause: Option<&str>, message: &str) -> Option<Check> {
    match cause {
        Some(cause) => CHECKS.iter().find(|(_, name)| *name == cause).map(|(check, _)| *check),
        None => check_of_message(message),
    }
}

/// The same for an old trace, and for the driver of a Rust lab, which can only panic.
fn check_of_message(message: &str) -> Option<Check> {
    if message.starts_with("the system does not work even without faults") {
        Some(Check::FailsWithoutFaults)
    } else if message.contains("the nodes disagree: node ") {
        Some(Check::NodesDisagree)
    } else if unread_write(message).is_some() {
        Some(Check::UnreadWrite)
    } else if message.contains(" after the last fault") {
        Some(Check::NoRecovery)
    } else {
        LAB_CHECKS.iter().find(|(_, format)| has_format(message, format)).map(|(check, _)| *check)
    }
}

/// Returns the value that a driver's last check could not read back, and the node that it has asked.
pub(crate) fn unread_write(message: &str) -> Option<(&str, &str)> {
    let (_, write) = message.split_once(" has acknowledged ")?;
    let (value, read) = write.split_once(" = ")?.1.split_once(", but node ")?;
    Some((value, read.split_once(' ')?.0))
}

fn has_format(message: &str, format: &str) -> bool {
    let is_of_number = |letter: char| letter.is_ascii_digit() || letter == '-';
    let rest = format
        .split('#')
        .try_fold(message, |rest, text| Some(rest.strip_prefix(text)?.trim_start_matches(is_of_number)));
    rest.is_some()
}

#[cfg(test)]
mod tests {
    use peerscope_trace::model::EventId;
    use peerscope_trace::testing::trace_from_jsonl;

    use super::{GapKind, Mapping, check, check_of_message, gap_kind};
    use crate::kinds::Check::{ErasedSnapshot, SnapshotOrder, TornWrite, WrongDelivery};

    #[test]
    fn a_check_is_recognized_by_its_whole_format() {
        for (message, check) in [
            (
                "peer 1 restarts with a snapshot up to index 9, and its first write erases it; after a",
                Some(ErasedSnapshot),
            ),
            ("peer 0 persists a log that begins after index 19 together with the snapshot of index 9", Some(TornWrite)),
            ("peer 0 delivers the snapshot of index 9 after index 12, and then applies index 13", Some(SnapshotOrder)),
            ("peer 0 applies index 10 before it delivers the snapshot of index 9", Some(SnapshotOrder)),
            ("peer 0 applies index -1 after the snapshot of index 9", Some(SnapshotOrder)),
            ("peer 0 delivers the snapshot of index 9 as that of index 19", Some(WrongDelivery)),
            ("CondInstallSnapshot of peer 0 accepts the snapshot of index 9 after index 12", Some(WrongDelivery)),
            ("peer 0 applies index 1 after index 1", Some(WrongDelivery)),
            ("one(1) failed to reach agreement", None),
        ] {
            assert_eq!(check_of_message(message), check, "{message}");
        }
    }

    #[test]
    fn the_cause_of_a_failure_decides_whatever_its_message_says() {
        assert_eq!(check(Some("torn-write"), "any words"), Some(TornWrite));
        assert_eq!(check(Some("exit"), "peer 0 applies index 1 after index 1"), None);
    }

    #[test]
    fn the_field_of_a_gap_decides_and_only_an_old_gap_is_known_by_its_words() {
        let kind = |fields: &str, text: &str| {
            let trace =
                trace_from_jsonl(&format!(r#"{{"ts":1,"kind":"log","topic":"coverage",{fields}"msg":"{text}"}}"#));
            gap_kind(trace.event(EventId(0)), text)
        };
        let old = "the Raft state mapping failed verification for the log: a new peer has several entries";
        assert_eq!(kind("", old), GapKind::WrongMapping(Mapping::Log));
        assert_eq!(kind(r#""gap":"mapping","#, "any words"), GapKind::WrongMapping(Mapping::Whole));
        assert_eq!(kind(r#""gap":"of a later release","#, old), GapKind::Other);
        assert_eq!(kind("", "any words"), GapKind::Other);
    }
}

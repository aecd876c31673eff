//! Reads the kind of a gap, a loss or a failure that one of our own runtimes has recorded.
//!
//! A field of the event names the kind. Stored traces from before that field have only a sentence, and this is the one
//! place that knows those sentences. They must stay as they are, however the runtimes word theirs.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, TestId, Trace};

use crate::kinds::{Check, GapKind, Mapping, Symptom};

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
/// Its value if the Rust simulator has stopped a test that may only be slow.
pub const UNFINISHED: &str = "unfinished";
/// The cause of a whole run that was stopped because it did not finish. No event records it.
pub(crate) const STOPPED: &str = "stopped";
/// Its value if a Rust lab was stopped because its peers flood the network.
pub const TOO_MANY_RPCS: &str = "too-many-rpcs";
/// The topic of the `log` event that has this field in place of the `test.end`. The driver of a scenario on a Raft in
/// Rust can only panic, so it records this event first.
pub const SCENARIO_TOPIC: &str = "scenario";

/// The values of that field, each with the check of a scenario's driver that has failed, and what the test has observed.
const CAUSES: &[(&str, Option<Check>, Symptom)] = &[
    ("erased-snapshot", Some(Check::ErasedSnapshot), Symptom::ApplyOrder),
    ("torn-write", Some(Check::TornWrite), Symptom::ApplyOrder),
    ("snapshot-order", Some(Check::SnapshotOrder), Symptom::ApplyOrder),
    ("wrong-delivery", Some(Check::WrongDelivery), Symptom::ApplyOrder),
    ("wrong-command", Some(Check::WrongDelivery), Symptom::Divergence),
    ("wrong-result", Some(Check::WrongDelivery), Symptom::Other),
    ("fails-without-faults", Some(Check::FailsWithoutFaults), Symptom::Other),
    ("nodes-disagree", Some(Check::NodesDisagree), Symptom::Other),
    ("unread-write", Some(Check::UnreadWrite), Symptom::Other),
    ("no-leader", Some(Check::NoRecovery), Symptom::NoLeader),
    ("no-agreement", Some(Check::NoRecovery), Symptom::NoAgreement),
    ("no-progress", Some(Check::NoRecovery), Symptom::Hang),
    ("no-restart", Some(Check::NoRecovery), Symptom::Other),
    // No request of a client waits. The failure is about what the node applies.
    ("node-behind", Some(Check::NoRecovery), Symptom::ApplyOrder),
    ("removed-group", None, Symptom::RemovedGroup),
    ("livelock", None, Symptom::Hang),
    ("hang", None, Symptom::Hang),
    (STOPPED, None, Symptom::Hang),
    (TOO_MANY_RPCS, None, Symptom::RpcCount),
];

/// Returns the kind of a `failure`, if one of our runtimes has named it.
pub fn cause(failure: Event<'_>) -> Option<&str> {
    event_with_cause(failure)?.field(CAUSE)
}

fn event_with_cause(failure: Event<'_>) -> Option<Event<'_>> {
    let has_own = failure.kind() == Some(Kind::TestEnd) && failure.field::<&str>(CAUSE).is_some();
    if has_own { Some(failure) } else { announcement(failure.trace(), failure.test()?) }
}

/// The field beside a [`CAUSE`] that has the peer which a check of its deliveries was about.
pub const CHECKED_PEER: &str = "checked_peer";
/// The field that has the index of that delivery.
pub const CHECKED_INDEX: &str = "checked_index";

/// What a failed check of one of our drivers was about.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Subject {
    pub(crate) peer: Option<u64>,
    /// The log index that the peer has delivered.
    pub(crate) index: Option<u64>,
}

/// Returns the subject of a `failure`, if one of our runtimes has named its kind. Any other has only its message.
pub(crate) fn subject(failure: Event<'_>) -> Option<Subject> {
    let event = event_with_cause(failure)?;
    Some(Subject { peer: event.field(CHECKED_PEER), index: event.field(CHECKED_INDEX) })
}

/// The same for the failure of `test`, if its driver has named it before a panic.
pub(crate) fn announced_cause(trace: &Trace, test: TestId) -> Option<&str> {
    announcement(trace, test)?.field(CAUSE)
}

fn announcement(trace: &Trace, test: TestId) -> Option<Event<'_>> {
    // The thread of the driver's watchdog belongs to no test.
    let is_own = |log: &Event<'_>| log.test().is_none_or(|own| own == test);
    let mut logs = trace.events_with_field(&[Kind::Log], CAUSE).filter(is_own);
    logs.find(|log| log.topic() == Some(SCENARIO_TOPIC))
}

/// Parts of old sentences, in lower case. The first row with a part in the message decides.
const OLD_SYMPTOMS: [(Symptom, &[&str]); 3] = [
    (Symptom::RemovedGroup, &["which has left and shut down"]),
    (Symptom::ApplyOrder, &["applies index", "delivers a snapshot", "delivers the snapshot"]),
    (Symptom::Divergence, &["was applied before", "which was never passed", "which was never submitted"]),
];

/// Returns what a test has observed, if one of our runtimes has failed it. `message` is in lower case.
pub(crate) fn symptom(cause: Option<&str>, message: &str) -> Option<Symptom> {
    let Some(cause) = cause else {
        let row = OLD_SYMPTOMS.iter().find(|(_, parts)| parts.iter().any(|part| message.contains(part)));
        return row.map(|(symptom, _)| *symptom);
    };
    let row = CAUSES.iter().find(|(name, ..)| *name == cause);
    Some(row.map_or(Symptom::Other, |(.., symptom)| *symptom))
}

/// Whether delays can make a correct lab fail with this `cause`.
pub(crate) fn assumes_timing(cause: &str) -> bool {
    matches!(cause, "no-leader" | "no-agreement" | "livelock" | TOO_MANY_RPCS)
}

/// The field that is true in the phase with which a scenario's driver announces a new leader.
pub const ELECTION: &str = "election";
/// The field of a scenario's phase that says where its commands go, such as `to peer 0`. It is empty if no peer leads.
pub const COMMANDS_TO: &str = "commands_to";

/// The field that is true in the phase with which a scenario's driver ends all faults.
pub const RECOVERY: &str = "recovery";

/// Whether `phase` is that one.
pub fn is_recovery(phase: Event<'_>) -> bool {
    phase.field(RECOVERY).unwrap_or_else(|| phase.field("name") == Some("all faults end"))
}

/// Whether a step of a scenario is about one group of a sharded service.
pub fn is_in_group(step: Event<'_>) -> bool {
    let is_old_step = || step.field::<&str>("name").is_some_and(|name| name.starts_with("in group "));
    step.field("sharded").unwrap_or_else(is_old_step)
}

/// The field that is true in the choice of the seed that tokio draws for a thread.
pub const TOKIO_SEED: &str = "tokio_seed";

/// Whether `choice` is that one.
pub fn is_tokio_seed(choice: Event<'_>) -> bool {
    choice.field(TOKIO_SEED).unwrap_or_else(|| choice.field("call") == Some("tokio's random seed"))
}

/// Whether a Go test has failed only because it called `os.Exit`.
pub fn is_exit(test_end: Event<'_>) -> bool {
    match test_end.field::<&str>(CAUSE) {
        Some(cause) => cause == "exit",
        None => test_end.field::<&str>("why").is_some_and(|why| why.starts_with("the process called os.Exit(")),
    }
}

/// Whether the reason of a `test.end` is no message. An old trace has this one after a panic whose payload is no text.
pub(crate) fn is_unknown_panic(test_end: Event<'_>) -> bool {
    test_end.field("why") == Some("it panicked")
}

/// How the old messages of a lab's driver begin, with `#` for a number. The first match decides.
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
        Some(cause) => CAUSES.iter().find(|(name, ..)| *name == cause)?.1,
        None => check_of_message(message),
    }
}

/// The same for an old trace.
fn check_of_message(message: &str) -> Option<Check> {
    if message.starts_with("the system does not work even without faults") {
        Some(Check::FailsWithoutFaults)
    } else if message.contains("the nodes disagree: node ") {
        Some(Check::NodesDisagree)
    } else if old_unread_write(message).is_some() {
        Some(Check::UnreadWrite)
    } else if message.contains(" after the last fault") {
        Some(Check::NoRecovery)
    } else {
        LAB_CHECKS.iter().find(|(_, format)| has_format(message, format)).map(|(check, _)| *check)
    }
}

/// Returns the value that a driver's last check could not read back, and the node that it has asked.
pub(crate) fn unread_write<'t>(failure: Event<'t>, message: &'t str) -> Option<(&'t str, &'t str)> {
    match cause(failure) {
        Some(_) => failure.field("unread").zip(failure.field("reader")),
        None => old_unread_write(message),
    }
}

fn old_unread_write(message: &str) -> Option<(&str, &str)> {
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

    use super::{GapKind, Mapping, cause, check, check_of_message, gap_kind, is_recovery, unread_write};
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
    fn a_panic_has_the_cause_that_the_driver_of_its_own_test_has_announced() {
        let trace = trace_from_jsonl(
            r#"{"ts":1,"test":"a","kind":"log","topic":"scenario","cause":"no-leader"}
            {"ts":2,"test":"b","kind":"log","topic":"app","cause":"no-leader"}
            {"ts":3,"test":"a","kind":"test.end","verdict":"fail","why":"any words"}
            {"ts":4,"test":"b","kind":"test.end","verdict":"fail","why":"any words"}"#,
        );
        assert_eq!([2, 3].map(|id| cause(trace.event(EventId(id)))), [Some("no-leader"), None]);
    }

    #[test]
    fn a_watchdog_announces_the_cause_without_a_test() {
        let trace = trace_from_jsonl(
            r#"{"ts":1,"kind":"log","topic":"scenario","cause":"hang"}
            {"ts":2,"test":"a","kind":"test.end","verdict":"fail","why":"any words"}"#,
        );
        assert_eq!(cause(trace.event(EventId(1))), Some("hang"));
    }

    #[test]
    fn fields_name_the_recovery_and_an_unread_write_and_old_traces_have_only_words() {
        let trace = trace_from_jsonl(
            r#"{"ts":1,"kind":"test.phase","name":"any words","recovery":true}
            {"ts":2,"kind":"test.phase","name":"all faults end"}
            {"ts":3,"kind":"test.phase","name":"any words"}
            {"ts":4,"kind":"test.end","verdict":"fail","cause":"unread-write","unread":"v7","reader":"2"}
            {"ts":5,"kind":"test.end","verdict":"fail"}"#,
        );
        let event = |id| trace.event(EventId(id));
        assert_eq!([0, 1, 2].map(|id| is_recovery(event(id))), [true, true, false]);
        let old = "node 0 has acknowledged k1 = v1, but node 1 returns nothing";
        assert_eq!([3, 4].map(|id| unread_write(event(id), old)), [Some(("v7", "2")), Some(("v1", "1"))]);
    }

    #[test]
    fn the_subject_of_our_own_check_is_in_its_fields() {
        let trace = trace_from_jsonl(
            r#"{"ts":1,"kind":"test.end","verdict":"fail","why":"peer 9, index 9","cause":"wrong-command","checked_peer":1,"checked_index":4}
            {"ts":2,"kind":"test.end","verdict":"fail","why":"peer 9, index 9"}"#,
        );
        let subjects = [0, 1].map(|id| super::subject(trace.event(EventId(id))));
        assert_eq!(subjects, [Some(super::Subject { peer: Some(1), index: Some(4) }), None]);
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

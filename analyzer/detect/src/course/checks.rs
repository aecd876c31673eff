//! Recognizes the checks of our own scenario drivers. A trace has only the message of the check that failed, so this is
//! the one place that knows the drivers' formats.

/// A failed check of a driver that shows what is wrong with the Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Check {
    /// The first write after a restart has erased the snapshot.
    ErasedSnapshot,
    /// A write has saved a log and a snapshot that do not belong together.
    TornWrite,
    /// A snapshot and an entry have reached the service out of order.
    SnapshotOrder,
}

/// How each message begins, with `#` for a number.
const FORMATS: [(Check, &str); 5] = [
    (Check::ErasedSnapshot, "peer # restarts with a snapshot up to index #, and its first write erases it"),
    (Check::TornWrite, "peer # persists a log that begins after index # together with "),
    (Check::SnapshotOrder, "peer # delivers the snapshot of index # after index #, and then applies index #"),
    (Check::SnapshotOrder, "peer # applies index # before it delivers the snapshot of index #"),
    (Check::SnapshotOrder, "peer # applies index # after the snapshot of index #"),
];

/// How the messages of all the drivers' checks of safety begin. Their other checks are of progress.
const SAFETY_FORMATS: [&str; 3] = ["peer # ", "Start has returned index # ", "CondInstallSnapshot of peer # "];

/// Whether a driver has failed with `message` because the Raft has given its service something wrong.
pub(super) fn is_of_safety(message: &str) -> bool {
    SAFETY_FORMATS.iter().any(|format| has_format(message, format))
}

impl Check {
    /// The check that has failed with `message`.
    pub(crate) fn of(message: &str) -> Option<Check> {
        FORMATS.iter().find(|(_, format)| has_format(message, format)).map(|(check, _)| *check)
    }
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
    use super::Check::{self, ErasedSnapshot, SnapshotOrder, TornWrite};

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
            ("peer 0 delivers the snapshot of index 9 as that of index 19", None),
            ("CondInstallSnapshot of peer 0 accepts the snapshot of index 9 after index 12", None),
            ("peer 0 applies index 1 after index 1", None),
        ] {
            assert_eq!(Check::of(message), check, "{message}");
        }
    }
}

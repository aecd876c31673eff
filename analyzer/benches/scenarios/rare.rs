//! Bugs that 0.1.5 shows in about 1 of 150 scenarios, or fewer. Each is one edit in a Raft of `tests/rafts/`.

pub(super) struct RareBug {
    pub(super) name: &'static str,
    /// The folder of its Raft.
    pub(super) design: &'static str,
    /// This text occurs once in the Raft, and `wrong` replaces it.
    pub(super) right: &'static str,
    pub(super) wrong: &'static str,
}

pub(super) const RARE_BUGS: [RareBug; 10] = [
    RareBug {
        name: "a snapshot clears the vote",
        design: "textbook",
        right: "index := args.LastIncludedIndex",
        wrong: "rf.votedFor = -1; index := args.LastIncludedIndex",
    },
    RareBug {
        name: "an earlier term's loop sends again",
        design: "textbook",
        right: "if rf.currentTerm != term {",
        wrong: "if rf.state != Leader {",
    },
    RareBug {
        name: "nextIndex outlasts its term",
        design: "textbook",
        right: "rf.nextIndex[peer] = rf.lastIndex() + 1",
        wrong: "rf.nextIndex[peer] = max(rf.nextIndex[peer], rf.lastIndex()+1)",
    },
    RareBug { name: "matchIndex outlasts its term", design: "textbook", right: "rf.matchIndex[peer] = 0", wrong: "" },
    RareBug {
        name: "matchIndex outlasts its term",
        design: "event_loop",
        right: "rf.nextIndex[peer], rf.matchIndex[peer] = rf.lastIndex()+1, 0",
        wrong: "rf.nextIndex[peer] = rf.lastIndex() + 1",
    },
    RareBug {
        name: "matchIndex outlasts its term",
        design: "replicators",
        right: "rf.matchIndex[i], rf.nextIndex[i] = 0, rf.last().Index+1",
        wrong: "rf.nextIndex[i] = rf.last().Index + 1",
    },
    RareBug {
        name: "a late snapshot lowers commitIndex",
        design: "textbook",
        right: "if index <= rf.commitIndex {",
        wrong: "if index <= rf.lastApplied || index <= rf.lastIncludedIndex {",
    },
    RareBug {
        name: "a late snapshot lowers commitIndex",
        design: "offset",
        right: "args.SnapshotIndex <= rf.commitIndex",
        wrong: "args.SnapshotIndex <= rf.snapshotIndex",
    },
    RareBug {
        name: "the service's snapshot is too old",
        design: "textbook",
        right: "if index <= rf.lastIncludedIndex {\n\t\treturn\n\t}",
        wrong: "",
    },
    RareBug {
        name: "the service's snapshot is too old",
        design: "helpers",
        right: "if index > rf.log.Offset {",
        wrong: "if index != rf.log.Offset {",
    },
];

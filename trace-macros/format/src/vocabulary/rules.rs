//! Constraints on event fields beyond their types: which fields each event kind requires, and which values an
//! enumerated field such as `role` may have. The JSON Lines reader uses them to normalize and validate its input.

use super::{Common, FieldInfo, Kind};
use crate::value::FieldType;

/// The fields that are stored in a record's head, apart from `ts` and `kind`.
pub(crate) const ENVELOPE: &[FieldInfo] = &[
    FieldInfo { name: "test", ty: FieldType::Id },
    FieldInfo { name: "cluster", ty: FieldType::Id },
    FieldInfo { name: "peer", ty: FieldType::Id },
    FieldInfo { name: "inc", ty: FieldType::Count },
    FieldInfo { name: "task", ty: FieldType::Id },
    FieldInfo { name: "term", ty: FieldType::Term },
];

/// Id fields that are unique only within a process.
pub(crate) const PROCESS_IDS: &[&str] = &[
    "child", "thread", "by", "timer", "select", "lock", "sem", "cond", "chan", "item", "group", "once", "var", "span",
];

/// Every declared field that an event of `kind` may have.
pub(crate) fn declared(kind: Option<Kind>) -> impl Iterator<Item = &'static FieldInfo> {
    kind.map_or(&[][..], Kind::fields).iter().chain(ENVELOPE).chain(Common::ALL.iter().map(|(_, info)| info))
}

/// The fields of its own without which an event of `kind` cannot be checked.
pub(crate) fn required(kind: Kind) -> &'static [FieldInfo] {
    let fields = kind.fields();
    match (kind, kind.topic()) {
        (Kind::LogAppend, _) => fields,
        (Kind::OpCall, _) => &fields[..3],
        (Kind::Invariant | Kind::Config, _) => &fields[1..2],
        (Kind::LogTruncate | Kind::OpReturn | Kind::TaskSpawn | Kind::TaskJoin | Kind::TaskJoined, _)
        | (_, "role" | "vote" | "commit" | "apply" | "progress" | "snapshot")
        | (_, "lock" | "sem" | "cond" | "chan" | "group" | "once" | "var") => &fields[..1],
        _ => &[],
    }
}

/// Whether an event of `kind` changes its meaning without the field `name`. The others are merely unknown then, but a
/// flag or an enumeration has a default.
pub(crate) fn is_essential(kind: Kind, name: &str) -> bool {
    let is_flag = declared(Some(kind)).any(|field| field.name == name && field.ty == FieldType::Flag);
    let is_enumeration = variants(Some(kind), name).is_some_and(|variants| !variants.is_open);
    is_flag || is_enumeration || is_required(kind, name)
}

/// Whether every event of `kind` has the field `name`.
pub(crate) fn is_required(kind: Kind, name: &str) -> bool {
    required(kind).iter().chain(ENVELOPE).any(|field| field.name == name)
}

/// Whether an event of `kind` describes the state of a peer, and so requires `peer`.
pub(crate) fn requires_peer(kind: Kind) -> bool {
    (Kind::PeerStart..=Kind::Config).contains(&kind)
}

/// Whether null in this field means "no vote" rather than "not recorded".
pub(crate) fn is_vote(field: &FieldInfo) -> bool {
    field.ty == FieldType::Id && matches!(field.name, "vote" | "for")
}

/// The values of an enumeration.
#[derive(Clone, Copy)]
pub(crate) struct Variants {
    pub(crate) names: &'static [&'static str],
    /// Whether other text is valid too.
    pub(crate) is_open: bool,
}

/// The values of `field`, if it is an enumeration.
pub(crate) fn variants(kind: Option<Kind>, field: &str) -> Option<Variants> {
    let closed = |names| Some(Variants { names, is_open: false });
    let open = |names| Some(Variants { names, is_open: true });
    match (kind?, field) {
        (_, "level") => open(&["error", "warn", "info", "debug", "trace"]),
        (_, "role") => closed(&["follower", "candidate", "leader", "precandidate", "learner"]),
        (_, "verdict") => closed(&["pass", "fail", "skip"]),
        (_, "mode") => closed(&["exclusive", "shared", "upgradable"]),
        (_, "policy") => closed(&["writer-first", "reader-first", "fair", "unknown"]),
        (_, "flavor") => closed(&["queue", "oneshot", "watch", "broadcast"]),
        (_, "atomic") => closed(&["relaxed", "acquire", "release", "acqrel", "seqcst"]),
        (_, "model") => closed(&["register", "kv", "lock", "queue"]),
        (_, "what") => open(&[
            "partition",
            "heal",
            "crash",
            "restart",
            "disconnect",
            "connect",
            "delay",
            "drop",
            "reorder",
            "pause",
        ]),
        (Kind::OpCall, "op") => {
            closed(&["read", "write", "cas", "get", "put", "append", "txn", "lock", "unlock", "enqueue", "dequeue"])
        }
        (Kind::OpReturn, "outcome") => closed(&["ok", "fail", "unknown"]),
        (Kind::RpcReply | Kind::RpcReturn, "outcome") => closed(&["ok", "timeout", "error", "dropped", "cancelled"]),
        (_, "outcome") => {
            closed(&["ok", "closed", "timeout", "full", "empty", "busy", "cancelled", "poisoned", "lagged"])
        }
        (Kind::PeerStart, "how") => closed(&["fresh", "restarted", "attached"]),
        (Kind::Snapshot, "how") => closed(&["taken", "installed"]),
        (Kind::PeerStop, "how") => open(&["killed", "crashed", "returned"]),
        (Kind::TaskEnd, "how") => open(&["ok", "cancelled", "killed", "panic"]),
        (Kind::ProcessEnd, "how") => open(&["exit 0", "panic"]),
        _ => None,
    }
}

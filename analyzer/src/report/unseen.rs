//! What a run has none of, in a reader's words: why most detectors had nothing to look at.

use peerscope_format::vocabulary::Kind;

use crate::detect::registry;
use crate::facts::Coverage;

/// What detectors judge, and the events that show it.
const THINGS: &[(&str, &[Kind])] = &[
    ("elections", &[Kind::Role, Kind::Vote]),
    ("Raft logs", &[Kind::LogAppend, Kind::Commit, Kind::Apply, Kind::Snapshot]),
    ("persistent state", &[Kind::Persist]),
    ("requests", &[Kind::RpcSend, Kind::RpcRecv, Kind::MsgSend, Kind::MsgRecv]),
    ("client operations", &[Kind::OpCall]),
    ("locks", &[Kind::LockWait, Kind::LockAcquire]),
    ("shared variables", &[Kind::VarRead, Kind::VarWrite]),
    ("invariants", &[Kind::Invariant]),
    ("condition variables", &[Kind::CondWait, Kind::CondNotify]),
    ("channels", &[Kind::ChanSend, Kind::ChanSent, Kind::ChanRecv, Kind::ChanReceived]),
    ("wait groups", &[Kind::GroupAdd, Kind::GroupDone, Kind::GroupWait]),
    ("async tasks", &[Kind::TaskPoll]),
    ("sleeps", &[Kind::Sleep]),
];

/// The things that the trace shows nothing of, as far as any of the detectors in `idle` would have looked at them. What a
/// filter switched off is not among them, as those detectors are blind and not idle.
pub(super) fn unseen(coverage: &Coverage, idle: &[(&'static str, &'static str)]) -> Vec<&'static str> {
    let judged: Vec<Kind> = idle
        .iter()
        .filter_map(|(name, _)| registry::find(name))
        .flat_map(|detector| detector.judges_by)
        .copied()
        .collect();
    let is_unseen = |kinds: &[Kind]| kinds.iter().all(|kind| !coverage.writes(*kind));
    let is_judged = |kinds: &[Kind]| kinds.iter().any(|kind| judged.contains(kind));
    THINGS.iter().filter(|(_, kinds)| is_unseen(kinds) && is_judged(kinds)).map(|(thing, _)| *thing).collect()
}

//! What a run has none of, in a reader's words: why most detectors had nothing to look at.

use peerscope_format::vocabulary::{Body, Kind};

use crate::detect::registry;
use crate::facts::Coverage;
use crate::model::Trace;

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
    let checked: Vec<Kind> = idle
        .iter()
        .filter_map(|(name, _)| registry::find(name))
        .flat_map(|detector| detector.judges_by)
        .copied()
        .collect();
    let is_unseen = |kinds: &[Kind]| kinds.iter().all(|kind| !coverage.writes(*kind));
    let is_checked = |kinds: &[Kind]| kinds.iter().any(|kind| checked.contains(kind));
    THINGS.iter().filter(|(_, kinds)| is_unseen(kinds) && is_checked(kinds)).map(|(thing, _)| *thing).collect()
}

/// Among the unseen things if the trace has only text, bookkeeping, unknown kinds, or operations without a model.
pub(super) const CHECKABLE_EVENTS: &str = "checkable events";

/// [`CHECKABLE_EVENTS`], if the trace has none.
pub(super) fn checkable_events(trace: &Trace) -> Option<&'static str> {
    let is_imported = trace.sources().iter().all(|source| source.header.meta("imported").is_some());
    let has_some = trace.events().any(|event| match event.kind() {
        None | Some(Kind::Log | Kind::Lost | Kind::ProcessEnd | Kind::TestBegin | Kind::TestPhase) => false,
        Some(Kind::OpCall | Kind::OpReturn) => {
            matches!(event.body(), Body::OpCall(call) if call.model != Some("unsupported"))
        }
        // A dump only lists its goroutines.
        Some(Kind::TaskBegin) => !is_imported,
        Some(_) => true,
    });
    (!has_some).then_some(CHECKABLE_EVENTS)
}

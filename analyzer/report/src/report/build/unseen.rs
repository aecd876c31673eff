//! Summarizes what a trace does not contain, such as "elections" or "channels". The report uses this to explain in one
//! line why many detectors were not applicable.

use peerscope_detect::detect::registry;
use peerscope_detect::facts::{Coverage, Facts};
use peerscope_format::vocabulary::{Body, Kind};

/// The subjects that detectors check, each with the event kinds that show it.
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

/// The subjects that are absent from the trace and that a detector in `idle` would have checked. Subjects that a filter
/// switched off are not listed, because their detectors report a coverage gap instead.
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
pub(crate) const CHECKABLE_EVENTS: &str = "checkable events";

/// [`CHECKABLE_EVENTS`], if the trace has none.
pub(super) fn checkable_events(facts: &Facts<'_>) -> Option<&'static str> {
    let trace = facts.trace();
    let is_imported = trace.sources().iter().all(|source| source.is_imported());
    let has_some = trace.events().any(|event| match event.kind() {
        None | Some(Kind::Log | Kind::Lost | Kind::ProcessEnd | Kind::TestBegin | Kind::TestPhase) => false,
        Some(Kind::OpCall | Kind::OpReturn) => {
            matches!(event.body(), Body::OpCall(call) if call.model != Some("unsupported"))
        }
        // A dump only lists its goroutines.
        Some(Kind::TaskBegin) => !is_imported,
        Some(_) => true,
    });
    (!has_some && !facts.roles().are_announced()).then_some(CHECKABLE_EVENTS)
}

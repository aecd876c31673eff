//! The rules of the `invalid-step` detector for a wrong `lastApplied` or `nextIndex` that makes a Raft peer read
//! outside its log.
//!
//! The read itself is not recorded, so these rules work back from the panic that it causes.

use peerscope_format::vocabulary::{Kind, Progress};
use peerscope_trace::model::{Event, EventId, PeerId};
use rustc_hash::FxHashMap;

use super::context::Context;
use crate::describe::Words;
use crate::describe::raft::progress_text;
use crate::describe::verbs::snapshot_action;
use crate::detect::detectors::raft::origins;
use crate::facts::trace::panics;
use crate::finding::{Class, Finding, Nature, Object};

/// Checks the first panic. A panic ends a Go program, and later ones often follow from the first.
pub(super) fn check(cx: &Context<'_, '_>) -> Option<Finding> {
    let trace = cx.facts.trace();
    let panic = cx.facts.panics().first()?;
    let is_bounds = panic.message.contains("out of range") || panic.message.contains("out of bounds");
    // An accessor may return nil for an entry that the log lacks.
    let is_bad_access = is_bounds || panic.message.contains("nil pointer");
    let event = trace.event(panic.key_event());
    let peer =
        event.peer().filter(|peer| !cx.facts.coverage().peer(*peer).lost && cx.facts.coverage().lost_events == 0)?;
    let earlier = trace.events_of(&[Kind::Snapshot, Kind::Commit, Kind::Apply, Kind::Progress]);
    let earlier: Vec<_> = earlier
        .take_while(|other| other.id() < event.id())
        .filter(|other| other.peer() == Some(peer) && other.incarnation() == event.incarnation())
        .collect();
    let bounds = is_bounds.then(|| distance_below(panic.message));
    let restart = if is_bad_access { last_applied(cx, peer, event, bounds, &earlier) } else { None };
    let mut finding = restart.or_else(|| next_index(cx, peer, event, bounds, &earlier))?;
    let verb = if panics::is_exit(event) { "exits" } else { "panics" };
    finding.witness(event.id(), format!("{} {verb}: {}", cx.name(peer), panic.message));
    finding.order_witnesses();
    (finding.peers, finding.term, finding.affects) = (vec![peer], event.term(), vec![Object::Progress(peer)]);
    Some(finding)
}

/// N of Go's `index out of range [-N]`, `[-N:]` and `[:-N]`.
fn distance_below(message: &str) -> Option<u64> {
    let (_, rest) = message.split_once("[-").or_else(|| message.split_once("[:-"))?;
    rest.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok()
}

/// After a restart, the peer tries to apply an entry that only its snapshot has. `bounds` is set for an index out of
/// range.
fn last_applied(
    cx: &Context<'_, '_>,
    peer: PeerId,
    panic: Event<'_>,
    bounds: Option<Option<u64>>,
    earlier: &[Event<'_>],
) -> Option<Finding> {
    let last = |kind| earlier.iter().rfind(|event| event.kind() == Some(kind));
    let snapshot = last(Kind::Snapshot).filter(|snapshot| snapshot.restored())?;
    let (base, commit) = (snapshot.field::<u64>("last_index")?, last(Kind::Commit));
    let trace = cx.facts.trace();
    let reads_first = match bounds {
        // The position of index 1 depends on whether the log starts with a placeholder.
        Some(below) => below.is_some_and(|below| below > 1 && (below == base || below.saturating_add(1) == base)),
        // The log has every committed entry after the snapshot, and the same code has applied entries before.
        None => {
            let name = |event: Event<'_>| event.task().map(|task| trace.tasks().name(task));
            let end = cx.facts.logs().at(peer, panic.id())?.end()?.0;
            commit?.field::<u64>("index")? <= end
                && trace.events_of(&[Kind::Apply]).any(|apply| !apply.restored() && name(apply) == name(panic))
        }
    };
    // A leader's sender or a handler reads the log too, but an applier exchanges no messages.
    let own = trace.line_events(panic.line()?).before(panic.id());
    let has = |kinds: &[Kind]| own.iter().any(|at| trace.event(at).kind().is_some_and(|kind| kinds.contains(&kind)));
    let applies = has(&[Kind::Commit])
        || !has(&[Kind::RpcRecv, Kind::RpcSend]) && (commit.is_some() || cx.facts.roles().leading_at(panic).is_none());
    if !reads_first || !applies || last(Kind::Apply).is_some_and(|apply| !apply.restored()) {
        return None;
    }
    let name = cx.name(peer);
    let title = format!("{name} restarts with snapshot index {base}, but its lastApplied is below that index");
    let fix = origins::RESTORE_LAST_APPLIED;
    let mut finding = Finding::new(Class::Happened, Nature::Violation, snapshot.id(), title, fix);
    finding.indexes = vec![base];
    finding.witness(snapshot.id(), format!("{name} {}", snapshot_action(*snapshot, base)));
    if let Some((write, applied)) = origins::restored_applied(cx.facts, panic.id()) {
        finding.key_event = write.id();
        finding.witness(write.id(), format!("{name} starts with lastApplied={applied}"));
    }
    if let Some((commit, index)) = commit.and_then(|commit| Some((commit.id(), commit.field::<u64>("index")?))) {
        finding.witness(commit, format!("{name} sets commitIndex={index}"));
    }
    Some(finding)
}

/// A leader has moved a follower's `nextIndex` outside its log.
fn next_index(
    cx: &Context<'_, '_>,
    peer: PeerId,
    panic: Event<'_>,
    bounds: Option<Option<u64>>,
    earlier: &[Event<'_>],
) -> Option<Finding> {
    let trace = cx.facts.trace();
    let role = cx.facts.roles().leading_at(panic)?;
    let (end, _) = cx.facts.logs().at(peer, panic.id())?.end()?;
    let is_outside = |next: Option<u64>| {
        let (is_below, is_above) = (next.is_none_or(|next| next == 0), next > Some(end.saturating_add(1)));
        match bounds {
            Some(Some(_)) => is_below,
            Some(None) => is_above,
            None => is_below || is_above,
        }
    };
    let mut latest = FxHashMap::default();
    for event in earlier.iter().filter(|event| event.id() > role.begin) {
        let Some(body) = event.typed::<Progress<'_>>() else { continue };
        // The Go runtime omits a negative nextIndex.
        let is_negative = body.next.is_none() && body.matched.is_none() && trace.source(event.source()).is_rewritten();
        if let Some(follower) =
            body.of.and_then(|id| trace.peer_of(*event, id)).filter(|_| is_negative || body.next.is_some())
        {
            latest.insert(follower, (event.id(), body.next.map(|next| next.0)));
        }
    }
    let (follower, (event, _)) =
        latest.into_iter().filter(|(_, (_, next))| is_outside(*next)).max_by_key(|(_, set)| *set)?;
    if bounds.is_none() && !may_be_first_use(cx, event, follower, panic) {
        return None;
    }
    let action = progress_text(Words(trace), event);
    let title = format!("{action}, outside the range 1 to {} that its log allows", end.saturating_add(1));
    let mut finding = Finding::new(Class::Happened, Nature::Violation, event, title, "");
    finding.witness(event, action);
    origins::blame_hint(cx.facts, &mut finding);
    Some(finding)
}

/// Whether a panic that names no index, such as an assertion, came in place of the next request to `follower`.
fn may_be_first_use(cx: &Context<'_, '_>, write: EventId, follower: PeerId, panic: Event<'_>) -> bool {
    let trace = cx.facts.trace();
    let is_to_follower = |it: Event<'_>| it.field("to").and_then(|id| trace.peer_of(it, id)) == Some(follower);
    let sends = trace.events_of(&[Kind::RpcSend, Kind::MsgSend]).filter(|it| it.peer() == panic.peer());
    let has_sent = sends.filter(|it| (write..panic.id()).contains(&it.id())).any(is_to_follower);
    // Handlers and appliers have assertions of their own.
    let has_other_job = trace.events_of(&[Kind::RpcRecv, Kind::Apply]).any(|it| it.task() == panic.task());
    cx.is_rewritten(write) && !has_sent && !has_other_job
}

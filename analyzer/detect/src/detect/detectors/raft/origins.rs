//! Moves the blame for a finding from the code that reads a wrong value to the write that has stored it.
//!
//! The Go runtime records those writes as log events.

use peerscope_format::vocabulary::{Kind, Progress};
use peerscope_trace::model::{Event, EventId};

use crate::describe::Words;
use crate::facts::raft::exchanges::is_named;
use crate::facts::raft::histories::Run;
use crate::facts::raft::steps::last_input;
use crate::facts::{Facts, Rpc};
use crate::finding::Finding;

pub(super) const RESTORE_LAST_APPLIED: &str =
    "after reading the persistent state, set lastApplied and commitIndex to the snapshot's last index (section 7)";

/// Blames the write that has given the peer of `read` a wrong term for `index`, the end of its snapshot.
pub(super) fn blame_snapshot_term(facts: &Facts<'_>, finding: &mut Finding, read: EventId, index: u64) {
    if let Some(write) = last_write(facts, "wrong_term_at", index, read) {
        // A restart or an InstallSnapshot may only have copied it.
        let trace = facts.trace();
        let value = |it: &Event<'_>| {
            let scope = it.peer().map(|peer| trace.peers().scope(peer));
            (scope, it.field::<u64>("wrong_term_at"), it.field::<i64>("stored_term"))
        };
        let first = trace.events_with_field(&[Kind::Log], "wrong_term_at").find(|it| value(it) == value(&write));
        let write = first.unwrap_or(write);
        let fix = "the snapshot's term is that of its last entry: read it before trimming the log, and keep it \
            wherever the snapshot's index is kept (section 7)";
        blame(facts, finding, write, fix);
    }
}

/// Blames the write that has moved `lastApplied` back to `index`, before the peer of `read` continues from there.
pub(super) fn blame_rewind(facts: &Facts<'_>, finding: &mut Finding, read: EventId, index: u64) {
    if let Some(write) = last_write(facts, "last_applied", index, read) {
        blame(facts, finding, write, "");
    }
}

/// Returns the write and the value of the `lastApplied` with which the peer of `read` has restarted, if that is not the
/// index of its snapshot.
pub(super) fn restored_applied<'t>(facts: &Facts<'t>, read: EventId) -> Option<(Event<'t>, u64)> {
    let write = writes(facts, "restored_applied", read).pop()?;
    Some((write, write.field("restored_applied")?))
}

/// If the finding blames a `nextIndex` that the leader has only copied from a reply, blames the follower's hint.
pub(super) fn blame_hint(facts: &Facts<'_>, finding: &mut Finding) {
    let blamed = facts.trace().event(finding.key_event);
    if let Some(write) = copied_hint(facts, blamed).or_else(|| repeated_hint(facts, blamed)) {
        let fix = "the leader uses this hint as nextIndex, so it must be from 1 to prevLogIndex: send the last log index \
            + 1 if the log is too short, and otherwise the first index of the conflicting term (section 5.3)";
        blame(facts, finding, write, fix);
    }
}

fn copied_hint<'t>(facts: &Facts<'t>, assignment: Event<'_>) -> Option<Event<'t>> {
    let trace = facts.trace();
    let progress = assignment.typed::<Progress<'_>>()?;
    let earlier = trace.line_events(assignment.line()?).before(assignment.id());
    // A task that has not made the call itself shows only that it has used the reply.
    let is_reply = |event: &Event<'_>| matches!(event.kind(), Some(Kind::RpcReturn | Kind::ReplyUsed));
    let reply = earlier.iter().rev().map(|it| trace.event(it)).find(is_reply)?;
    let hint = useless_hint(facts, &rpc_of(facts, reply)?, progress.next?.0)?;
    (hint.peer() == trace.peer_of(assignment, progress.of?)).then_some(hint)
}

/// The hint in the reply that `arrival` receives, if it asks for the rejected request again. An event loop assigns
/// `nextIndex` in another task, so only the arrival is known.
fn repeated_hint<'t>(facts: &Facts<'t>, arrival: Event<'_>) -> Option<Event<'t>> {
    let rpc = rpc_of(facts, arrival).filter(|rpc| rpc.return_ == Some(arrival.id()))?;
    let previous: u64 = facts.trace().event(rpc.send?).field("prev_index")?;
    useless_hint(facts, &rpc, previous.checked_add(1)?)
}

fn rpc_of<'f>(facts: &'f Facts<'_>, event: Event<'_>) -> Option<Rpc<'f>> {
    Some(facts.rpcs().get(facts.trace().tables().rpcs.get((), event.field("rpc")?)?))
}

/// The write that has put the useless hint `index` into the reply of `rpc`.
fn useless_hint<'t>(facts: &Facts<'t>, rpc: &Rpc<'_>, index: u64) -> Option<Event<'t>> {
    let hint = last_write(facts, "useless_hint", index, *rpc.replies.first()?)?;
    (last_input(facts, hint.id())?.id() == *rpc.recvs.first()?).then_some(hint)
}

/// Returns the advice for entries that were lost to a snapshot, if they were.
pub(super) fn fix_in_snapshot(facts: &Facts<'_>, run: &Run) -> Option<&'static str> {
    let next = facts.trace().next_in_line(run.first).and_then(|event| facts.trace().event(event).kind());
    let method = last_input(facts, run.first).and_then(|request| request.field("method"));
    (next == Some(Kind::Snapshot) || is_named(method, &["snap"])).then_some(
        "ignore a snapshot whose entries are already committed, and keep the entries that follow one which matches \
         the log (Figure 13, step 6)",
    )
}

fn last_write<'t>(facts: &Facts<'t>, field: &'static str, value: u64, read: EventId) -> Option<Event<'t>> {
    writes(facts, field, read).into_iter().rfind(|it| it.field(field) == Some(value))
}

/// The writes with `field` that the incarnation of `read` has made before it.
fn writes<'t>(facts: &Facts<'t>, field: &'static str, read: EventId) -> Vec<Event<'t>> {
    let read = facts.trace().event(read);
    let earlier = facts.trace().events_with_field(&[Kind::Log], field).take_while(|it| it.id() < read.id());
    let own = earlier.filter(|it| (it.peer(), it.incarnation()) == (read.peer(), read.incarnation()));
    own.filter(|it| it.topic() == Some("state")).collect()
}

pub(super) fn blame(facts: &Facts<'_>, finding: &mut Finding, write: Event<'_>, fix: &str) {
    let Some((peer, action)) = write.peer().zip(write.field::<&str>("msg")) else { return };
    let text = format!("{} {action}", Words(facts.trace()).peer(peer));
    finding.title = format!("{text}; then {}", finding.title);
    finding.fix = fix.into();
    finding.key_event = write.id();
    finding.witness(write.id(), text);
    finding.order_witnesses();
}

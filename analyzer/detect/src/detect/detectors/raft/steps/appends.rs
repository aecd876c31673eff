//! The rules of the `invalid-step` detector for a Raft peer that receives AppendEntries or InstallSnapshot.
//!
//! Each rule compares one handled request with the peer's log and commit index before and after it, and returns the
//! deviation from the Raft paper, if any.

use peerscope_format::vocabulary::{Kind, LogAppend, Progress};
use peerscope_trace::model::{Event, EventId};

use super::context::Context;
use super::rules::{Deviation, Harm};
use crate::describe::Words;
use crate::describe::raft::{name, writing};
use crate::facts::raft::rounds::Request;
use crate::facts::raft::steps::{Handled, Step};
use crate::facts::{Entry, Slot};
use crate::finding::Object;

/// An AppendEntries request that is not stale, with `prevLogIndex` and the index of its last entry.
fn current<'s, 't>(step: &'s Step<'t>) -> Option<(&'s Handled<'t>, u64, u64)> {
    let input = step.handles(Request::Append).filter(|input| input.arguments.term >= step.before.term)?;
    let prev = input.arguments.prev?;
    Some((input, prev, prev.checked_add(input.arguments.count?)?))
}

fn log_and_commit(cx: &Context<'_, '_>, step: &Step<'_>) -> [Object; 2] {
    [Object::History(cx.scope(step.peer)), Object::Progress(step.peer)]
}

fn with_entry(cx: &Context<'_, '_>, deviation: Deviation, entry: &Entry) -> Deviation {
    deviation.at([entry.index]).with(entry.event, writing(Words(cx.facts.trace()), entry))
}

pub(super) fn commit_before_check(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let commit = step.writes.commit.filter(|_| step.after.commit > step.before.commit)?;
    let input = step.handles(Request::Append).filter(|input| input.arguments.term >= step.before.term)?;
    let (prev, last) = (input.arguments.prev?, current(step).map_or(u64::MAX, |(.., last)| last));
    // `commit-beyond-log` and `conflicting-entry-kept` report the rest.
    if step.accepted() == Some(true) || step.after.commit > last || cx.matches(step, input)? {
        return None;
    }
    let log = cx.facts.logs().at(step.peer, commit).filter(|log| log.is_ordered(cx.facts, commit))?;
    let entry = log.slot(step.after.commit).entry().filter(|entry| entry.term < input.arguments.term)?;
    let sent = input.sent?;
    let leaders = cx.facts.logs().at(sent.peer, sent.event)?.slot(entry.index).entry()?;
    let harm = if leaders.differs(&entry) { Harm::Proven } else { Harm::None };
    let title = format!(
        "{} commits {} before the consistency check: its log does not match the request at prevLogIndex={prev}",
        cx.name(step.peer),
        name(&entry)
    );
    let deviation = with_entry(cx, Deviation::new(harm, commit, title, log_and_commit(cx, step)), &entry);
    Some(with_entry(cx, deviation, &leaders).at([prev]))
}

pub(super) fn mismatch_accepted(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let (input, prev, last) = current(step).filter(|_| step.accepted() == Some(true) && step.is_isolated)?;
    // `conflicting-entry-kept` reports an entry of another term.
    let (end, _) = cx.log_before(step)?.end().filter(|(end, _)| *end < prev)?;
    // Some leaders ignore the replies to heartbeats.
    let is_used = input.rpc.is_some_and(|rpc| !cx.facts.rpcs().get(rpc).used.is_empty());
    if last == prev && !is_used || step.writes.snapshot.is_some() {
        return None;
    }
    // A program may reject with another field of the reply, and never read `success`. The effect decides.
    let has_written = step.writes.log().or(step.writes.commit).is_some();
    if !has_written && is_taken_as_match(cx, step, input, prev) == Some(false) {
        return None;
    }
    let title =
        format!("{} accepts a request with prevLogIndex={prev}, but its log ends at index {end}", cx.name(step.peer));
    Some(
        Deviation::new(Harm::Unsafe, step.writes.log().unwrap_or(input.event), title, log_and_commit(cx, step))
            .at([prev, end]),
    )
}

/// Whether the leader concludes from the reply that the logs match at `prev`. `None` if the trace does not show it.
fn is_taken_as_match(cx: &Context<'_, '_>, step: &Step<'_>, input: &Handled<'_>, prev: u64) -> Option<bool> {
    let (trace, rpc) = (cx.facts.trace(), cx.facts.rpcs().get(input.rpc?));
    if !cx.facts.coverage().peer(input.sent?.peer).writes(Kind::Progress) {
        return None;
    }
    // One task may handle all replies.
    let is_other_reply = |event: &Event<'_>| event.kind() == Some(Kind::ReplyUsed) && !rpc.used.contains(&event.id());
    let start = rpc.used.first().copied().or(rpc.return_);
    let later = std::iter::successors(start, |event| trace.next_in_line(*event)).map(|event| trace.event(event));
    let handling = later.take_while(|event| event.kind() != Some(Kind::RpcSend) && !is_other_reply(event));
    let mut changes = handling.filter_map(|event| Some((event, event.typed::<Progress<'_>>()?))).peekable();
    // The task may have passed the reply to an event loop.
    let is_effect_unknown = rpc.return_.is_some() && rpc.used.is_empty() && changes.peek().is_none();
    if is_effect_unknown {
        return None;
    }
    Some(changes.any(|(event, body)| {
        let is_of_peer = body.of.and_then(|id| trace.peer_of(event, id)) == Some(step.peer);
        let is_past = body.next.is_some_and(|next| next.0 > prev) || body.matched.is_some_and(|it| it.0 >= prev);
        is_of_peer && is_past
    }))
}

pub(super) fn match_rejected(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let (input, prev, last) = current(step).filter(|_| step.accepted() == Some(false) && step.is_isolated)?;
    if !cx.stays_stuck(step.peer, step.end()) || !cx.matches(step, input)? {
        return None;
    }
    let log = cx.log_after(step)?;
    let lacks_entries = match log.slot(last) {
        Slot::Entry(own) => cx.leader_log(input)?.slot(last).entry()?.differs(&own),
        slot => slot == Slot::Absent,
    };
    if !lacks_entries && input.arguments.leader_commit?.min(last) <= step.after.commit {
        return None;
    }
    let reason = match log.slot(prev).entry() {
        Some(entry) if prev > 0 => format!("it has {}", name(&entry)),
        _ => "prevLogIndex=0 matches every log".into(),
    };
    let title = format!("{} rejects an AppendEntries request that matches its log: {reason}", cx.name(step.peer));
    Some(Deviation::new(Harm::Stall, step.end(), title, [Object::Progress(step.peer)]).misreading(prev))
}

pub(super) fn matching_entries_removed(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let truncate = step.writes.truncate?;
    let (input, ..) = current(step)?;
    let (term, acknowledged) = step.before.acknowledged;
    let (before, after) = (cx.log_before(step)?, cx.log_after(step)?);
    // `confirmed-entry-lost` and `committed-entry-lost` report entries of the current term and committed ones.
    let first = after.end()?.0.checked_add(1).filter(|first| *first > step.before.commit && *first <= acknowledged)?;
    if Some(term) != input.arguments.term || before.end()?.1 >= term {
        return None;
    }
    let removed = before.slot(first).entry()?;
    let title = format!(
        "{} removes {}, which it has acknowledged and which does not conflict with the request",
        cx.name(step.peer),
        name(&removed)
    );
    Some(with_entry(cx, Deviation::new(Harm::Possible, truncate, title, log_and_commit(cx, step)), &removed))
}

pub(super) fn entries_not_stored(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let is_acknowledged = step.accepted() == Some(true) && step.is_complete && step.is_isolated;
    let (input, prev, last) = current(step).filter(|(_, prev, last)| is_acknowledged && prev < last)?;
    let (end, _) = cx.log_after(step)?.end().filter(|(end, _)| *end < last)?;
    let (matches, leader) = (cx.matches(step, input), input.sent.map(|sent| sent.peer));
    // A reply may say how far the log goes, and a request may carry a placeholder. The leader's use of it decides.
    let belief = match_after_reply(cx, step, input).filter(|(_, index)| *index > end && *index <= last);
    let is_known =
        cx.is_rewritten(input.event) && leader.is_some_and(|it| cx.facts.coverage().peer(it).writes(Kind::Progress));
    let is_placeholder = || last == prev + 1 && cx.leader_log(input).is_some_and(|log| log.slot(last) == Slot::Absent);
    if matches == Some(false) || belief.is_none() && (is_known || matches.is_none()) || is_placeholder() {
        return None;
    }
    let peer = cx.name(step.peer);
    let title = format!("{peer} acknowledges entries up to index {last}, but its log ends at index {end}");
    let event = step.writes.log().unwrap_or(if is_known { step.end() } else { input.event });
    let deviation = Deviation::new(Harm::Unsafe, event, title, log_and_commit(cx, step)).at([last, end]);
    let Some((event, index)) = belief.filter(|_| is_known) else { return Some(deviation) };
    let text = format!("{} sets matchIndex of {peer} to {index}", cx.name(leader?));
    Some(Deviation { harm: Harm::Proven, ..deviation }.with(event, text))
}

/// Returns the `matchIndex` that the leader assigns to the peer of `step` when it gets the reply.
fn match_after_reply(cx: &Context<'_, '_>, step: &Step<'_>, input: &Handled<'_>) -> Option<(EventId, u64)> {
    let (trace, rpc) = (cx.facts.trace(), cx.facts.rpcs().get(input.rpc?));
    let start = rpc.used.first().copied().or(rpc.return_);
    let later = std::iter::successors(start, |event| trace.next_in_line(*event)).map(|event| trace.event(event));
    later.take_while(|event| event.kind() != Some(Kind::RpcSend)).find_map(|event| {
        let body = event
            .typed::<Progress<'_>>()
            .filter(|it| it.of.and_then(|id| trace.peer_of(event, id)) == Some(step.peer))?;
        Some((event.id(), body.matched?.0))
    })
}

pub(super) fn entries_misplaced(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Append).filter(|input| input.arguments.term >= step.before.term)?;
    // Entries that travel as bytes have no count.
    let (prev, count) = (input.arguments.prev?, input.arguments.count);
    let last = count.map_or(u64::MAX, |count| prev.saturating_add(count));
    if last == prev || step.accepted() == Some(false) || !step.is_isolated || cx.matches(step, input) == Some(false) {
        return None;
    }
    let (after, peer) = (cx.log_after(step)?, cx.name(step.peer));
    let (end, _) = after.end()?;
    let report = |event, title| Deviation::new(Harm::Unsafe, event, title, log_and_commit(cx, step));
    let append = step.writes.append?;
    let body: LogAppend<'_> = cx.facts.trace().event(append).typed()?;
    let (first, count) = (body.first?.0, body.entries?.len() as u64);
    // The step goes wrong with its first change, so that it explains the loss of what it truncates.
    let append = step.writes.log()?;
    if end > last && end > cx.log_before(step)?.end()?.0 {
        let title = format!("{peer} extends its log to index {end} for a request whose entries end at index {last}");
        let is_invented =
            after.reaches().is_some_and(|it| cx.facts.logs().copies(&it).all(|copy| copy.peer == step.peer));
        let is_proven = is_invented && cx.is_rewritten(append) && cx.leader_log(input).is_some();
        return Some(Deviation {
            harm: if is_proven { Harm::Proven } else { Harm::Unsafe },
            ..report(append, title).at([end, last])
        });
    }
    let leader = cx.leader_log(input)?;
    // A follower compares only terms, and only after its snapshot. Any other difference comes from a bug elsewhere.
    if let Some((kept, leaders)) = after.slot(prev + 1).entry().zip(leader.slot(prev + 1).entry())
        && first > prev + 1
        && cx.matches(step, input) == Some(true)
        && kept.differs(&leaders)
        && kept.term != leaders.term
    {
        let title = format!(
            "{peer} appends at index {first} for a request with prevLogIndex={prev}, and keeps the conflicting {}",
            name(&kept)
        );
        return Some(with_entry(cx, with_entry(cx, report(append, title).at([first, prev]), &kept), &leaders));
    }
    let written = first.max(prev + 1)..first.saturating_add(count).min(last.saturating_add(1));
    let mut pairs = written.filter_map(|index| after.slot(index).entry().zip(leader.slot(index).entry()));
    let (own, leaders) = pairs.find(|(own, leaders)| own.differs(leaders))?;
    let difference = if own.term == leaders.term { "another command there".into() } else { name(&leaders) };
    let title = format!("{peer} stores {} from a request, but its sender has {difference}", name(&own));
    Some(with_entry(cx, report(append, title), &leaders))
}

pub(super) fn commit_beyond_leader(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let (commit, index) = (step.writes.commit?, step.after.commit);
    let (input, _, last) = current(step)?;
    let allowed = input.arguments.leader_commit?;
    // `commit-beyond-log` reports an index after the request's entries.
    if index <= step.before.commit.max(step.after.leader_commit) || index > last {
        return None;
    }
    let title = format!("{} commits up to index {index} for a request with leaderCommit={allowed}", cx.name(step.peer));
    Some(Deviation::new(Harm::Unsafe, commit, title, log_and_commit(cx, step)).at([index]))
}

pub(super) fn snapshot_misplaced(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let (input, snapshot) = (step.handles(Request::Snapshot)?, step.writes.snapshot?);
    let (last, peer) = (input.arguments.last?, cx.name(step.peer));
    let event = cx.facts.trace().event(snapshot);
    let index = event.field::<u64>("last_index").filter(|_| event.field("how") == Some("installed"))?;
    let report = |title| Deviation::new(Harm::Unsafe, snapshot, title, log_and_commit(cx, step));
    if index != last {
        let title = format!("{peer} installs a snapshot at index {index}, but lastIncludedIndex={last}");
        return Some(report(title).at([index, last]));
    }
    let term = event.field("last_term").or(input.arguments.last_term)?;
    let own = cx.log_before(step)?.slot(last).entry().filter(|own| own.term.is_some_and(|own| own != term))?;
    let kept = cx.log_after(step)?.slot(last.checked_add(1)?).entry().filter(|_| step.is_complete)?;
    let title = format!(
        "{peer} keeps {} after installing a snapshot that ends in term {term}, although it had {}",
        name(&kept),
        name(&own)
    );
    Some(with_entry(cx, report(title).at([kept.index]), &own))
}

//! The rules of the `invalid-step` detector for a Raft peer that sends a request: its fields must agree with the
//! sender's own state.
//!
//! The rules are checked when the request is received, because that shows whether it had an effect. A request is often
//! built long before it is sent, so it may agree with any state that its sender had in the request's term.

use peerscope_format::vocabulary::{Kind, Progress};

use super::context::Context;
use super::rules::{Deviation, Harm};
use crate::describe::Words;
use crate::describe::raft::{change_text, name, progress_text, reaching, writing};
use crate::facts::raft::rounds::Request;
use crate::facts::raft::rounds::message::Results;
use crate::facts::raft::steps::{RaftRole, Sent, Step};
use crate::facts::{Entry, Log, Mark, Slot};
use crate::finding::Object;

/// Shows where the sender got `entry`, and where it wrote the snapshot if `entry` is a restored snapshot index.
fn with_origin(cx: &Context<'_, '_>, mut deviation: Deviation, sent: &Sent<'_>, entry: &Entry) -> Deviation {
    let words = Words(cx.facts.trace());
    let event = cx.facts.trace().event(entry.event);
    let is_restored_snapshot = event.restored() && event.kind() == Some(Kind::Snapshot);
    if is_restored_snapshot && let Some(written) = sent.state.written_snapshot {
        deviation = deviation.with(written, reaching(words, entry.peer, Mark { index: entry.index, event: written }));
    }
    deviation.with(entry.event, writing(words, entry))
}

pub(super) fn sent_without_leading(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.input.as_ref().filter(|input| matches!(input.request, Request::Append | Request::Snapshot))?;
    let (sent, term) = (input.sent.as_ref()?, input.arguments.term?);
    let role = if sent.state.role? == RaftRole::Candidate { "candidate" } else { "follower" };
    let is_known = cx.records_leaders(sent.peer) && cx.facts.accounts().since(sent.peer)? <= term;
    if !is_known || sent.state.role == Some(RaftRole::Leader) || cx.leads(sent.peer, term) {
        return None;
    }
    let scope = cx.scope(sent.peer);
    let (harm, affects) = match step.writes.log().or(step.writes.commit) {
        Some(_) => {
            // Only the term's real leader can have created the entries of that term.
            let last_term = |log: Option<Log<'_>>| log?.reaches()?.term;
            let loses_entries = last_term(cx.log_before(step)) == Some(term)
                && last_term(cx.log_after(step)).is_some_and(|last| last < term);
            let mut affects = vec![Object::History(scope), Object::Election(scope, term), Object::Progress(step.peer)];
            affects.extend(input.rpc.map(Object::Rpc));
            (
                if loses_entries || step.writes.truncate.is_some() && cx.leads(step.peer, term) {
                    Harm::Proven
                } else {
                    Harm::Unsafe
                },
                affects,
            )
        }
        None if step.before.role == Some(RaftRole::Leader) && step.writes.role.is_some() => {
            (Harm::Possible, vec![Object::Election(scope, term)])
        }
        None => (Harm::None, Vec::new()),
    };
    let title =
        format!("{} sends a leader's request as {role}, with term {term}, which it never led", cx.name(sent.peer));
    let since = sent.state.role_event?;
    Some(Deviation::new(harm, sent.event, title, affects).with(since, change_text(cx.facts.trace(), since)))
}

pub(super) fn sent_without_campaigning(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Vote).filter(|_| step.accepted() == Some(true) && step.writes.vote.is_some())?;
    let (sent, term) = (input.sent.as_ref()?, input.arguments.term?);
    let campaigned = sent.state.campaigned?;
    let own = cx.term_at(campaigned).filter(|own| *own < term)?;
    if sent.state.role? != RaftRole::Follower || sent.state.term != Some(term) {
        return None;
    }
    let title =
        format!("{} requests a vote for term {term} as follower; it was a candidate in term {own}", cx.name(sent.peer));
    let harm = if cx.leads(sent.peer, term) { Harm::Unsafe } else { Harm::None };
    let deviation = Deviation::new(harm, sent.event, title, [Object::Term(sent.peer, term)]);
    let since = sent.state.role_event?;
    Some(
        [campaigned, since]
            .into_iter()
            .fold(deviation, |it, event| it.with(event, change_text(cx.facts.trace(), event))),
    )
}

pub(super) fn next_index_kept(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Append)?;
    let (sent, trace) = (input.sent.as_ref()?, cx.facts.trace());
    let (progress, elected) = (trace.event(sent.progress?), sent.state.elected?);
    let (old, term) = (progress.term()?, input.arguments.term?);
    if old >= term || progress.incarnation() != trace.event(elected).incarnation() {
        return None;
    }
    let body: Progress<'_> = progress.typed()?;
    let (prev, log) = (input.arguments.prev?, cx.leader_log(input)?);
    let end = cx.facts.logs().at(sent.peer, elected)?.end()?.0;
    // A leader may also start from its commit index, its snapshot or its first entry.
    if body.next?.0 != prev.checked_add(1)?
        || [0, end, sent.state.commit].contains(&prev)
        || prev > end && log.slot(prev) != Slot::Absent
    {
        return None;
    }
    let mut affects = vec![Object::Progress(step.peer)];
    if cx.matches(step, input) == Some(false) {
        affects.push(Object::History(cx.scope(step.peer)));
    }
    let harm = if affects.len() > 1 { Harm::Possible } else { Harm::None };
    let (leader, follower, next) = (cx.name(sent.peer), cx.name(step.peer), prev + 1);
    let title = format!(
        "{leader} leads term {term} with nextIndex={next} for {follower}, left over from term {old}; its log ends at index {end}"
    );
    let deviation =
        Deviation::new(harm, elected, title, affects).at([next, end]).with(elected, change_text(trace, elected));
    Some(deviation.with(progress.id(), progress_text(Words(trace), progress.id())))
}

/// A `prevLogIndex` beyond the leader's log is the fault of the write to `nextIndex`, if the request only copies that.
pub(super) fn next_index_beyond_log(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Append)?;
    let sent = input.sent.as_ref()?;
    let (write, prev) = (cx.facts.trace().event(sent.progress?), input.arguments.prev?);
    let next = write.typed::<Progress<'_>>()?.next?.0;
    let is_copied = write.term() == input.arguments.term && next.checked_sub(1) == Some(prev);
    if !is_copied || cx.leader_log(input)?.slot(prev) != Slot::Absent {
        return None;
    }
    let request = wrong_previous_entry(cx, step)?;
    let action = progress_text(Words(cx.facts.trace()), write.id());
    let title = format!("{action}; then {}", request.title);
    Some(Deviation { event: write.id(), title, ..request }.with(write.id(), action))
}

pub(super) fn wrong_previous_entry(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Append).filter(|input| input.arguments.term >= step.before.term)?;
    let (sent, log) = (input.sent.as_ref()?, cx.leader_log(input)?);
    let prev = input.arguments.prev.filter(|prev| *prev > 0)?;
    let harm = match step.accepted()? {
        false if cx.stays_stuck(step.peer, step.end()) => Harm::Stall,
        true if step.writes.log().is_some() && cx.matches(step, input) == Some(true) => Harm::Possible,
        _ => return None,
    };
    let mut affects = vec![Object::Progress(step.peer)];
    affects.extend((harm != Harm::Stall).then(|| Object::History(cx.scope(step.peer))));
    let leader = cx.name(sent.peer);
    let Slot::Entry(entry) = log.slot(prev) else {
        let (end, _) = log.end().filter(|(end, _)| *end < prev)?;
        let title = format!("{leader} sends prevLogIndex={prev}, but its own log ends at index {end}");
        return Some(Deviation::new(harm, sent.event, title, affects).at([prev, end]));
    };
    let (own, sent_term) = (cx.entry_term(&sent.state, &entry)?, input.arguments.prev_term?);
    // A follower that lacks the entry would have rejected the right term too.
    let is_decisive = harm != Harm::Stall
        || cx.log_before(step)?.slot(prev).entry().is_some_and(|it| cx.entry_term(&step.before, &it) == Some(own));
    if own == sent_term || !is_decisive {
        return None;
    }
    let title =
        format!("{leader} sends prevLogTerm={sent_term} for index {prev}, but its own entry there has term {own}");
    Some(with_origin(cx, Deviation::new(harm, sent.event, title, affects), sent, &entry).misreading(prev))
}

/// The sender has recorded where its own log has the request's first entry, and that is not after `prevLogIndex`.
pub(super) fn entries_of_other_index(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Append)?;
    let sent = input.sent.as_ref()?;
    let prev = input.arguments.prev?;
    let first = cx.facts.trace().event(sent.event).field::<u64>("first_index")?;
    let is_stored = step.writes.append.is_some() && step.accepted() == Some(true);
    if !is_stored || prev.checked_add(1) == Some(first) {
        return None;
    }
    let entry = cx.leader_log(input)?.slot(first).entry()?;
    let title = format!("{} sends its entries from index {first} on with prevLogIndex={prev}", cx.name(sent.peer));
    let affects = [Object::History(cx.scope(step.peer)), Object::Progress(step.peer)];
    // A follower that places each entry by an index of its own takes no harm.
    let (end, _) = cx.log_after(step)?.end()?;
    let harm = if prev.checked_add(input.arguments.count?) == Some(end) { Harm::Proven } else { Harm::Possible };
    Some(with_origin(cx, Deviation::new(harm, sent.event, title, affects).at([first, prev]), sent, &entry))
}

pub(super) fn entries_not_in_log(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Append).filter(|_| step.writes.append.is_some())?;
    let (sent, prev) = (input.sent.as_ref()?, input.arguments.prev?);
    let (last, log) = (prev.checked_add(input.arguments.count?)?, cx.leader_log(input)?);
    let (end, _) = log.end().filter(|(end, _)| (prev..last).contains(end))?;
    let after = cx.log_after(step)?;
    let extra = after.slot(last).entry()?;
    // A leader may send entries before it stores them. Its receiver then has the same entries as it will have.
    let mut pairs = (prev + 1..=end).filter_map(|index| after.slot(index).entry().zip(log.slot(index).entry()));
    let shifted = pairs.find(|(stored, own)| stored.differs(own));
    let is_invented =
        || cx.is_rewritten(sent.event) && cx.facts.logs().copies(&extra).all(|copy| copy.peer != sent.peer);
    if shifted.is_none() && !is_invented() {
        return None;
    }
    let title = format!("{} sends entries up to index {last}, but its own log ends at index {end}", cx.name(sent.peer));
    let affects = [Object::History(cx.scope(step.peer)), Object::Progress(step.peer)];
    let shown = shifted.map_or([log.reaches(), None], |(stored, own)| [Some(own), Some(stored)]);
    let deviation = Deviation::new(Harm::Unsafe, sent.event, title, affects).at([last, end]);
    Some(shown.iter().flatten().fold(deviation, |deviation, entry| with_origin(cx, deviation, sent, entry)))
}

/// A request has an entry of a later term than its own, which its sender cannot have had when it built the request.
pub(super) fn entries_overwritten(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Append)?;
    let (sent, term) = (input.sent.as_ref()?, input.arguments.term?);
    let first = step.writes.append?;
    let entry = cx.log_after(step)?.reaches().filter(|entry| entry.event >= first && entry.term > Some(term))?;
    let title = format!("{} sends {} in a request of term {term}", cx.name(sent.peer), name(&entry));
    let affects = [Object::History(cx.scope(step.peer)), Object::Progress(step.peer)];
    let fix = "copy the entries in the critical section that reads currentTerm: a slice of the log changes if the log is \
        overwritten before the request is encoded";
    // A one-way request is read before it is encoded, so its entries may have been wrong from the start.
    let shares_slice = cx.is_go(sent.event) && input.rpc.is_some();
    let deviation =
        Deviation::new(Harm::Proven, sent.event, title, affects).at([entry.index]).advising(shares_slice, fix);
    Some(with_origin(cx, deviation, sent, &entry))
}

pub(super) fn wrong_leader_commit(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Append).filter(|_| step.writes.commit.is_some())?;
    let (sent, value) = (input.sent.as_ref()?, input.arguments.leader_commit?);
    let own = sent.state.commit;
    if value <= own
        || step.after.commit <= own.max(step.before.commit)
        || !cx.facts.coverage().peer(sent.peer).writes(Kind::Commit)
    {
        return None;
    }
    // A commit that takes no lock may be recorded after the send that carries it, and an earlier leader's commit still holds.
    let has_committed = |peer, at| cx.facts.rounds().commit_at(peer, at) >= value;
    let cluster = cx.facts.cluster_of(sent.peer);
    if has_committed(sent.peer, step.end()) || cluster.iter().any(|peer| has_committed(*peer, sent.event)) {
        return None;
    }
    let title = format!("{} sends leaderCommit={value}, but its own commitIndex is {own}", cx.name(sent.peer));
    let affects = [Object::History(cx.scope(step.peer)), Object::Progress(step.peer)];
    Some(Deviation::new(Harm::Unsafe, sent.event, title, affects))
}

pub(super) fn wrong_last_entry(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input =
        step.handles(Request::Vote).filter(|input| step.is_isolated && input.arguments.term >= step.before.term)?;
    let (sent, term) = (input.sent.as_ref()?, input.arguments.term?);
    let claimed = (input.arguments.last_term?, input.arguments.last?);
    let campaigned = sent.state.campaigned.filter(|event| cx.term_at(*event) == Some(term))?;
    let log = cx.facts.logs().at(sent.peer, campaigned)?;
    let own = cx.log_end(&sent.state, &log)?;
    if own == claimed || cx.log_end(&sent.state, &cx.facts.logs().at(sent.peer, sent.event)?)? != own {
        return None;
    }
    // Both ends may count differently from the paper, so only a changed outcome is reported.
    let voters = cx.log_end(&step.before, &cx.log_before(step)?)?;
    let scope = cx.scope(sent.peer);
    let is_free = cx.facts.ballots().of(step.peer, term).iter().all(|ballot| ballot.candidate == sent.peer);
    let (harm, affects) = match step.accepted()? {
        true if own < voters && claimed >= voters && cx.leads(sent.peer, term) => {
            (Harm::Unsafe, vec![Object::History(scope), Object::Election(scope, term)])
        }
        false if is_free && own >= voters && claimed < voters && cx.stays_leaderless(sent.peer, term) => {
            (Harm::Stall, vec![Object::Election(scope, term)])
        }
        _ => return None,
    };
    let title = format!(
        "{} requests a vote with lastLogIndex={} and lastLogTerm={}, but its log ends at index {} (term {})",
        cx.name(sent.peer),
        claimed.1,
        claimed.0,
        own.1,
        own.0
    );
    let deviation = Deviation::new(harm, sent.event, title, affects).at([claimed.1, own.1]);
    let deviation = deviation.with(campaigned, change_text(cx.facts.trace(), campaigned));
    let deviation = if own.1 == claimed.1 { deviation.misreading(own.1) } else { deviation };
    Some(log.reaches().into_iter().fold(deviation, |deviation, last| with_origin(cx, deviation, sent, &last)))
}

pub(super) fn wrong_snapshot(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Snapshot)?;
    let sent = input.sent.as_ref()?;
    let entry = cx.leader_log(input)?.slot(input.arguments.last?).entry()?;
    let (own, term) = (cx.entry_term(&sent.state, &entry)?, input.arguments.last_term?);
    let title = || {
        let entry = Entry { term: Some(own), ..entry };
        format!("{} sends lastIncludedTerm={term} for a snapshot that ends with {}", cx.name(sent.peer), name(&entry))
    };
    let affects = [Object::History(cx.scope(step.peer)), Object::Progress(step.peer)];
    let deviation = (own != term).then(|| Deviation::new(Harm::Possible, sent.event, title(), affects))?;
    Some(with_origin(cx, deviation, sent, &entry).misreading(entry.index))
}

pub(super) fn reply_changed(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.input.as_ref().filter(|_| step.accepted() == Some(false))?;
    let rpc = cx.facts.rpcs().get(input.rpc?);
    let returned = rpc.return_.filter(|_| !rpc.ambiguous && rpc.recvs.len() == 1 && rpc.outcome == Some("ok"))?;
    if Results::default().with(cx.facts.trace().event(returned)).accepted != Some(true) {
        return None;
    }
    let (caller, term) = (rpc.caller?, input.arguments.term?);
    let (flag, affected) = match input.request {
        Request::Vote => ("voteGranted", Object::Term(caller, term)),
        _ => ("success", Object::History(cx.scope(caller))),
    };
    let title =
        format!("{} reads {flag}=true from a reply in which {} sent false", cx.name(caller), cx.name(step.peer));
    let deviation = Deviation::new(Harm::Unsafe, returned, title, [affected, Object::Rpc(rpc.id)]);
    let fix = "use a new reply value for each call: gob does not overwrite a field with false or 0";
    let deviation = deviation.advising(cx.is_go(returned), fix);
    Some(deviation.with(returned, format!("{} receives {flag}=true", cx.name(caller))))
}

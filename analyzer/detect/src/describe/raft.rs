//! Formats Raft events and log entries as English phrases for bug reports, such as "peer 0 becomes follower in term 2".
//!
//! A witness is read without the events around it, so it names its subject and says more than the event's own phrase:
//! "votes for itself", "commits up to index 8 in term 2".

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind, Progress};
use peerscope_trace::model::{Event, EventId, PeerId, Trace};

use super::verbs::{snapshot_action, verb};
use super::{Words, in_term};
use crate::facts::{Entry, Facts, Mark, Voted};

/// The change in words: `peer 0 becomes follower in term 2`.
pub(crate) fn change_text(trace: &Trace, event: EventId) -> String {
    let words = Words(trace);
    let view = trace.event(event);
    let who = words.actor(event);
    let term = in_term(view.term());
    let verb = verb(view);
    match view.body() {
        Body::Role(body) => format!("{who} {verb} {}{term}", body.role.unwrap_or("an unknown role")),
        Body::Vote(_) if Voted::of(view) == Voted::Nobody => format!("{who} has no vote{term}"),
        Body::Vote(body) => match body.candidate.map(|id| (id, trace.peer_of(view, id))) {
            Some((_, Some(peer))) if Some(peer) == view.peer() => format!("{who} {verb} for itself{term}"),
            Some((_, Some(peer))) => format!("{who} {verb} for {}{term}", words.peer(peer)),
            Some((id, None)) => format!("{who} {verb} for {id}{term}"),
            None => format!("{who} {verb}{term}"),
        },
        Body::TermChange(_) => {
            view.term().map_or_else(|| format!("{who} changes its term"), |term| format!("{who} {verb} term {term}"))
        }
        _ => format!("{who}: {}{term}", view.kind_name()),
    }
}

/// `peer 1 commits up to index 8 in term 2`.
pub(crate) fn committing(facts: &Facts<'_>, peer: PeerId, at: Mark) -> String {
    let trace = facts.trace();
    let event = trace.event(at.event);
    // A snapshot, or a request that carries the index, also shows a commit.
    let verb = if event.kind() == Some(Kind::Commit) { verb(event) } else { "commits" };
    format!("{} {verb} up to index {}{}", Words(trace).peer(peer), at.index, in_term(event.term()))
}

/// `peer 1 installs a snapshot up to entry 8` or `peer 1 applies entry 8`, for a snapshot or an apply.
pub(crate) fn reaching(words: Words<'_>, peer: PeerId, at: Mark) -> String {
    format!("{} {}", words.peer(peer), action_at(words.0.event(at.event), at.index))
}

/// What `event` does to the entry at `index`, such as "applies entry 8".
fn action_at(event: Event<'_>, index: u64) -> String {
    match event.kind() {
        Some(Kind::Snapshot) => snapshot_action(event, index),
        _ => format!("{} entry {index}", verb(event)),
    }
}

/// `peer 0 sets nextIndex of peer 1 to 5`. A `progress` event with both indexes can have the line of either.
pub(crate) fn progress_text(words: Words<'_>, event: EventId) -> String {
    let view = words.0.event(event);
    let who = words.actor(event);
    let Some(body) = view.typed::<Progress<'_>>() else { return change_text(words.0, event) };
    let follower = match body.of {
        Some(id) => words.0.peer_of(view, id).map_or_else(|| format!("peer {id}"), |peer| words.peer(peer)),
        None => "a follower".into(),
    };
    match (body.matched, body.next) {
        (Some(matched), Some(next)) => {
            format!("{who} updates its indexes for {follower} to matchIndex={matched} and nextIndex={next}")
        }
        (Some(matched), None) => format!("{who} sets matchIndex of {follower} to {matched}"),
        (None, Some(next)) => format!("{who} sets nextIndex of {follower} to {next}"),
        // The Go runtime omits a negative nextIndex.
        (None, None) => format!("{who} sets nextIndex of {follower} to a negative index"),
    }
}

/// `persists term 34, votedFor none, last log index 7`.
pub(crate) fn persisting(trace: &Trace, event: EventId) -> String {
    let event = trace.event(event);
    let last = if let Body::Persist(body) = event.body() { body.last_index.map(|last| last.0) } else { None };
    format!("persists {}", persistent_state(trace, event.term(), Voted::of(event), last))
}

/// `term 34, votedFor none, last log index 7`, without the parts that are not recorded.
pub(crate) fn persistent_state(trace: &Trace, term: Option<Term>, vote: Voted, last: Option<u64>) -> String {
    let vote = match vote {
        Voted::Unrecorded => None,
        Voted::Nobody => Some("votedFor none".into()),
        Voted::For(peer) => Some(format!("votedFor {}", trace.peers().name(peer))),
    };
    let parts = [term.map(|term| format!("term {term}")), vote, last.map(|last| format!("last log index {last}"))];
    parts.into_iter().flatten().reduce(|all, part| format!("{all}, {part}")).unwrap_or_else(|| "its state".into())
}

/// `entry 5 of term 2`.
pub(crate) fn name(entry: &Entry) -> String {
    format!("entry {}{}", entry.index, of_term(entry))
}

fn of_term(entry: &Entry) -> String {
    entry.term.map_or_else(String::new, |term| format!(" of term {term}"))
}

/// `peer 0 appends entry 5 of term 2`.
pub(crate) fn writing(words: Words<'_>, entry: &Entry) -> String {
    let action = action_at(words.0.event(entry.event), entry.index);
    format!("{} {action}{}", words.peer(entry.peer), of_term(entry))
}

//! Limits what detectors conclude from messages whose two ends share no id.
//!
//! A message without any id adds no edge, and nothing ties its reply to it. Ends with ids of their own are joined by their
//! content, but that can fail, or be a guess.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use peerscope_format::vocabulary::Kind;
use peerscope_import::go::RACE_TOPIC;
use peerscope_trace::model::{Event, PeerId};
use rustc_hash::FxHashSet;

use super::{of_peers, verb};
use crate::detect::detector::{Detector, Need};
use crate::detect::registry;
use crate::facts::Facts;
use crate::finding::{Finding, Gap, Outcome, Severity};

/// The detectors that need the request of a reply, or must know that a vote or a copy came too late to count.
const NEED_PAIRS: &[&str] = &[
    registry::APPLY_STALLED,
    registry::COMMIT_STALLED,
    registry::COMMIT_WITHOUT_QUORUM,
    registry::CONFLICTING_ENTRY_KEPT,
    registry::ELECTION_LIVELOCK,
    registry::FOLLOWER_NEVER_CATCHES_UP,
    registry::HIGHER_TERM_IGNORED,
    registry::INVALID_STEP,
    registry::LEADER_CHURN,
    registry::LEADER_WITHOUT_MAJORITY,
    registry::SLOW_LOG_BACKTRACKING,
    registry::STALE_INDEX_FROM_REPLY,
    registry::STALE_REPLY_ACTED_ON,
    registry::VOTE_REFUSED_WITHOUT_CAUSE,
    registry::VOTES_WITHOUT_LEADER,
];

/// The detectors that need to know what a message asks or answers, which a digest does not show.
const NEED_FIELDS: &[&str] =
    &[registry::ANSWER_BEFORE_PERSIST, registry::COMMIT_BEYOND_LOG, registry::TIMER_RESET_WITHOUT_CAUSE];

/// Adds a gap to a detector that needs pairs or fields, and removes the races that a message may have ordered.
pub(crate) fn apply(facts: &Facts<'_>, detector: &Detector, outcome: &mut Outcome) {
    let needs_pairs = NEED_PAIRS.contains(&detector.name);
    let needs_fields = NEED_FIELDS.contains(&detector.name);
    if detector.needs.contains(&Need::WaitGraph) {
        doubt_guessed_waits(facts, outcome);
    }
    if detector.name == registry::DATA_RACE && !outcome.findings.is_empty() {
        remove_doubtful_races(facts, outcome);
    }
    if needs_pairs || needs_fields {
        outcome.gaps.extend(without_peer(facts));
    }
    if needs_pairs {
        outcome.gaps.extend(without_ids(facts, checked_receivers(facts, detector)));
        outcome.gaps.extend(without_send(facts));
    }
    if needs_fields && !has_fields(facts) {
        let gap = of_peers(facts, checked_receivers(facts, detector), |one| {
            format!("{} messages, but not what they ask or answer", verb(one))
        });
        let advice = "record `prev_index` and `count` in requests, and `granted` or `success` in replies";
        outcome.gaps.extend(gap.map(|gap| gap.ask_to_record(advice)));
    }
}

/// Makes a warning of each error in which a task waits for a call whose handler is a guess. With another handler, that
/// wait may end.
fn doubt_guessed_waits(facts: &Facts<'_>, outcome: &mut Outcome) {
    let errors = outcome.findings.iter_mut().filter(|finding| finding.severity() == Severity::Error);
    let guessed = LazyCell::new(|| {
        let pairs = facts.trace().pairs().all().iter().filter(|pair| pair.is_joined && pair.has_rivals);
        FxHashSet::from_iter(pairs.map(|pair| pair.send))
    });
    for finding in errors {
        let is_wait = |call| facts.waits().began_at(call).is_some_and(|wait| wait.end.is_none());
        if finding.witnesses.iter().any(|witness| guessed.contains(&witness.event) && is_wait(witness.event)) {
            finding.downgrade();
            finding.title.push_str(" (the handler of a call is a guess among equal requests)");
        }
    }
}

/// Replaces the races that a message may have ordered with a gap.
fn remove_doubtful_races(facts: &Facts<'_>, outcome: &mut Outcome) {
    let trace = facts.trace();
    let guesses = trace.pairs().all().iter().filter(|pair| pair.has_rivals).map(|pair| pair.receive);
    let receives = guesses.chain(trace.pairs().unordered().iter().copied());
    let mut receivers = BTreeSet::from_iter(receives.filter_map(|receive| trace.event(receive).peer()));
    receivers.extend(facts.receivers_without_ids());
    let receivers = Vec::from_iter(receivers);

    let found = outcome.findings.len();
    outcome.findings.retain(|race| !may_be_ordered(facts, race, &receivers));
    if outcome.findings.len() < found {
        outcome.gaps.extend(without_ids(facts, receivers));
    }
}

/// A gap for the messages of Raft that were recorded by content, outside every peer.
fn without_peer(facts: &Facts<'_>) -> Option<Gap> {
    let kinds = [Kind::RpcSend, Kind::RpcRecv, Kind::MsgSend, Kind::MsgRecv];
    // Most traces have none, and need no walk over their messages to say so.
    kinds.iter().find(|kind| facts.coverage().writes_without_peer(**kind))?;
    let ends = facts.trace().events_with_field(&kinds, "digest");
    let first = ends.filter(is_of_raft).find(|end| end.peer().is_none())?;
    let place = first.src().map_or_else(String::new, |src| format!(", the first at {src}"));
    let gap = Gap::everywhere(format!("some messages belong to no peer{place}"));
    Some(gap.advise("give the macro its peer as the first argument, as in `handle!(peer, from, &request, ...)`"))
}

/// A gap for the peers that receive a message of Raft whose send is not known to come first.
fn without_send(facts: &Facts<'_>) -> Option<Gap> {
    let trace = facts.trace();
    let receives = trace.pairs().unordered().iter().map(|receive| trace.event(*receive));
    let receivers = BTreeSet::from_iter(receives.filter(is_of_raft).filter_map(Event::peer));
    let gap = of_peers(facts, Vec::from_iter(receivers), |one| {
        format!("{} messages that match no send on the same machine", if one { "receives" } else { "receive" })
    })?;
    Some(gap.advise("record every peer, with the same type of message at both ends; across machines, send an id"))
}

fn is_of_raft(message: &Event<'_>) -> bool {
    message.field::<u64>("msg_term").is_some()
}

/// Whether any one-way message has a field that tells Raft's requests from their replies.
fn has_fields(facts: &Facts<'_>) -> bool {
    let has = |field| facts.trace().events_with_field(&[Kind::MsgSend, Kind::MsgRecv], field).next().is_some();
    ["prev_index", "granted", "success"].into_iter().any(has)
}

/// The receivers of messages without ids that a detector of Raft would check.
fn checked_receivers(facts: &Facts<'_>, detector: &Detector) -> Vec<PeerId> {
    let mut receivers = facts.receivers_without_ids().to_vec();
    // A peer without a term is a client, or part of another service.
    receivers.retain(|peer| facts.coverage().peer(*peer).has_terms);
    if receivers.is_empty() || (detector.idle)(facts).is_some() { Vec::new() } else { receivers }
}

fn without_ids(facts: &Facts<'_>, receivers: Vec<PeerId>) -> Option<Gap> {
    let gap = of_peers(facts, receivers, |one| {
        format!("{} messages without ids, so the request of a reply and the order across peers are unknown", verb(one))
    })?;
    Some(gap.advise("send an id in each message and record it as `msg`, as `rpc::send` and `rpc::arrived` do"))
}

/// Whether `race` is between peers, of which one is among `receivers`.
fn may_be_ordered(facts: &Facts<'_>, race: &Finding, receivers: &[PeerId]) -> bool {
    let events = || race.witnesses.iter().map(|witness| facts.trace().event(witness.event));
    let own = facts.trace().event(race.key_event).peer();
    let is_between_peers = events().any(|event| event.peer() != own);
    let is_at_receiver = events().filter_map(|event| event.peer()).any(|peer| receivers.binary_search(&peer).is_ok());
    // Go's race detector saw all synchronization.
    let is_reported = events().any(|event| event.topic() == Some(RACE_TOPIC));
    is_between_peers && is_at_receiver && !is_reported
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::detect::registry;
    use crate::test_support::fixture::{END, detect_all};
    use crate::testing::trace_and_problems;

    #[test]
    fn each_name_is_that_of_a_detector() {
        assert_eq!(NEED_PAIRS.iter().chain(NEED_FIELDS).find(|name| registry::find(name).is_none()), None);
    }

    #[test]
    fn a_race_that_a_message_may_order_is_a_gap() {
        for (reader, races, gaps) in [(1, 0, 1), (0, 1, 0)] {
            let (trace, problems) = trace_and_problems(&[&format!(
                r#"{{"ts":1,"peer":0,"task":1,"kind":"var.write","var":1}}
                {{"ts":2,"peer":0,"task":1,"kind":"msg.send","to":1,"digest":7}}
                {{"ts":3,"peer":1,"task":2,"kind":"msg.recv","from":0,"digest":7}}
                {{"ts":4,"peer":{reader},"task":{},"kind":"var.read","var":1}}
                {END}"#,
                3 - reader
            )]);
            let verdict = detect_all(&trace, &problems);
            assert_eq!(verdict.findings.iter().filter(|found| found.detector == "data-race").count(), races);
            assert_eq!(verdict.gaps.iter().filter(|(detector, _)| *detector == "data-race").count(), gaps);
        }
    }
}

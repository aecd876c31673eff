//! Follows the request that failed, for a failure that no rule explains.
//!
//! - `operations` lists the calls of clients, and `choice` picks the one that the failure is about.
//! - `attempt` follows one RPC to its handler, its log entry and its reply, and `answers` groups the retries.
//! - `conflict` finds the earlier write that a result lacks, and `delay` the wait that made a call slow.
//! - `lacking` decides which write that is, and `history` what has become of it.
//! - `raft` does the same for a command on which a cluster did not agree.
//! - `value` finds the value that a wrong result is about.
//! - `text` describes the result. It states what happened, and claims no cause.

mod answers;
mod attempt;
mod choice;
mod conflict;
mod delay;
pub(crate) mod history;
pub(crate) mod lacking;
mod operations;
mod raft;
#[cfg(test)]
mod tests;
mod text;
mod value;

use peerscope_trace::model::{EventId, PeerId};

pub use self::attempt::{Attempt, Entry};
pub use self::conflict::Conflict;
use self::operations::Operation;
pub use self::value::disputed_value;
use super::failure::Failure;
pub use super::stall::Step as RaftStep;
use crate::finding::Witness;

use crate::course::Symptom;
use crate::facts::{Facts, PeerStates, STATE_KINDS};

/// What is wrong with a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// It had not returned when the test failed or was stopped.
    Unfinished,
    /// It returns, but its caller makes the same call again and again.
    Repeated,
    /// The test failed as soon as it had returned.
    Result,
    /// The same, for a test that measures time.
    Slow,
    /// Raft does not take this step on this peer, since this event.
    Stalled(RaftStep, PeerId, EventId),
}

/// The request that a failure is about.
#[derive(Debug)]
pub struct FailedRequest {
    /// What is wrong with it.
    pub trouble: Trouble,
    /// The same in one sentence.
    pub summary: String,
    /// One sentence about the Raft below the service, if that did its part.
    pub health: Option<String>,
    /// The client's call.
    pub call: Option<EventId>,
    /// The return of that call.
    pub end: Option<EventId>,
    /// The attempt that got furthest.
    pub followed: Option<Attempt>,
    /// Of an unfinished request, the first attempt with the same answer.
    pub first_alike: Option<Attempt>,
    /// Of a request that a Raft keeps refusing, the first refusal.
    pub first_refusal: Option<Attempt>,
    /// A request between the servers of the service that is repeated meanwhile.
    pub between_servers: Option<Attempt>,
    /// An earlier attempt that succeeded, with its description.
    pub control: Option<(Attempt, String)>,
    /// The earlier write that the result depends on.
    pub conflict: Option<Conflict>,
    /// Of a slow request, its last step before the longest delay, and the wait that ended the delay.
    pub delay: Vec<Witness>,
    /// Its path, in the order of the trace.
    pub steps: Vec<Witness>,
}

/// Returns the request behind a failure at `event`, which is a failed test's or the last one of a stopped run. It can also
/// be the return of an operation whose result is wrong.
pub fn at(facts: &Facts<'_>, event: EventId) -> Option<FailedRequest> {
    let (trace, mut states) = (facts.trace(), PeerStates::new(facts.trace()));
    trace.events_of(STATE_KINDS).take_while(|change| change.id() < event).for_each(|change| states.update(change));
    let test = trace.event(event).test();
    let is_own = |peer: &PeerId| trace.tests().len() < 2 || trace.peers().scope(*peer).test == test;
    let peers = Vec::from_iter(trace.peers().ids().filter(is_own));
    let recorded = facts.failures().iter().find(|failure| failure.event == event);
    let (message, symptom) = recorded.map_or(("", Symptom::Other), |it| (it.message, it.symptom()));
    let mut failure = Failure::new(facts, trace.event(event), message, symptom, &peers, &states);
    if recorded.is_none() && event.0 as usize + 1 == trace.len() {
        failure.symptom = Symptom::Hang;
    }
    failure.follow_waits(None);
    match failure.lasting_stall() {
        Some(stall) => raft::follow(&failure, stall),
        None => of_client(&failure),
    }
}

/// Returns the call of a client that `failure` is about.
pub(super) fn of_client(failure: &Failure<'_, '_>) -> Option<FailedRequest> {
    if !matches!(failure.symptom, Symptom::WrongValue | Symptom::Hang | Symptom::RemovedGroup | Symptom::Other) {
        return None;
    }
    let facts = failure.facts;
    let all = operations::before(facts, failure.event);
    let (trouble, operation) = choice::failed(failure, &all)?;
    let answers = answers::group(facts, &operation.attempts, failure.event);
    let followed = match trouble {
        Trouble::Unfinished | Trouble::Repeated => answers.first().map(|answer| &answer.last),
        _ => operation.last_answered(),
    };
    let followed = followed.map(|attempt| attempt.with_entry(facts));
    let mut request = FailedRequest {
        trouble,
        summary: String::new(),
        health: followed.as_ref().and_then(|attempt| text::health(facts, attempt)),
        call: Some(operation.call.id()),
        end: operation.end.map(|end| end.id()),
        control: followed.as_ref().and_then(|attempt| control(facts, &all, &operation, attempt)),
        first_alike: None,
        first_refusal: None,
        between_servers: None,
        conflict: None,
        delay: Vec::new(),
        steps: Vec::new(),
        followed,
    };
    let mut meanwhile = None;
    match (trouble, &request.followed) {
        (Trouble::Unfinished, Some(attempt)) => {
            let first = operation.attempts.iter().find(|it| it.is_answered && it.has_answer_of(attempt, facts));
            request.first_alike = first.filter(|it| it.send != attempt.send).map(|it| it.with_entry(facts));
            meanwhile = answers::between_servers(facts, attempt, operation.call, failure.event);
            request.between_servers = meanwhile.as_ref().map(|answer| answer.last.with_entry(facts));
        }
        (Trouble::Result, Some(attempt)) => request.conflict = conflict::find(facts, &operation, attempt),
        (Trouble::Slow, Some(attempt)) => request.delay = delay::longest(facts, &operation, attempt)?,
        _ => {}
    }
    request.summary = text::summary(failure, &request, &operation, &answers);
    request.steps = text::steps(facts, &request, &operation, &answers, meanwhile.as_ref());
    Some(request)
}

/// Returns the last attempt of the most similar operation that succeeded before `failed` began.
fn control(
    facts: &Facts<'_>,
    all: &[Operation<'_>],
    failed: &Operation<'_>,
    followed: &Attempt,
) -> Option<(Attempt, String)> {
    let trace = facts.trace();
    let group = |attempt: &Attempt| attempt.callee.map(|peer| trace.peers().scope(peer));
    let earlier = all.iter().filter(|it| it.has_succeeded() && it.end.is_some_and(|end| end.id() < failed.call.id()));
    let answered = earlier.filter_map(|operation| Some((operation, operation.last_answered()?)));
    // Calls of other methods often share the code that executes their entries.
    let similar = answered.filter(|(it, attempt)| it.is_declared || attempt.method(facts) == followed.method(facts));
    let (operation, attempt) = similar.max_by_key(|(operation, attempt)| {
        let is_same_method = attempt.method(facts) == followed.method(facts);
        let is_same_service = operation.call.kind() == failed.call.kind();
        (is_same_method, is_same_service, operation.kind == failed.kind, group(attempt) == group(followed))
    })?;
    let outcome = if operation.is_declared { "succeeded" } else { "returned" };
    Some((attempt.with_entry(facts), format!("an earlier {} that {outcome}", operation.kind)))
}

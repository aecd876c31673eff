//! Classifies the outcome of each RPC request and reply: arrived, dropped, late, stale and so on. The timeline's arrows
//! and their tooltips both use this classification.
//!
//! A request counts as `Arrived` if it was answered, even if its receipt was not recorded. The caller accepts at most
//! one reply: the first that was sent before the call returned. An error counts as a reply. Outcomes follow from the
//! order of events, so a reply that was sent in time is never classified as late.

use peerscope_detect::facts::Rpc;
use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::value::Term;

/// The outcome of a message. Worse outcomes compare greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[repr(u8)]
pub enum Fate {
    /// It arrived in time.
    Arrived,
    /// The outcome is unknown, because several calls had the same id, or because the message has none and its send
    /// is a guess.
    Unknown,
    /// A reply that was sent in time but not accepted, because the caller already had one or gave up anyway.
    NotTaken,
    /// A reply that arrived when the caller was in a later term than when it sent the request.
    StaleTerm,
    /// A reply that was sent after its caller had given up.
    Late,
    /// It is known to have been lost on the way.
    Dropped,
    /// A request that was not received or not answered, or a reply that was not received, by the end of the trace.
    Unanswered,
}

impl Fate {
    /// All outcomes, from best to worst.
    pub const ALL: [Fate; 7] =
        [Fate::Arrived, Fate::Unknown, Fate::NotTaken, Fate::StaleTerm, Fate::Late, Fate::Dropped, Fate::Unanswered];

    /// Whether the delivery went wrong.
    pub fn is_wrong(self) -> bool {
        !matches!(self, Fate::Arrived | Fate::Unknown)
    }

    /// The fate whose discriminant is `grade`.
    pub fn of_grade(grade: u8) -> Fate {
        Fate::ALL.get(usize::from(grade)).copied().unwrap_or(Fate::Arrived)
    }
}

/// Returns the `rpc.return` event of the call, unless its outcome shows that there was no reply.
pub fn answered_at(rpc: &Rpc<'_>) -> Option<EventId> {
    rpc.return_.filter(|_| rpc.outcome.is_some_and(|outcome| !matches!(outcome, "timeout" | "dropped")))
}

/// The reply that the caller accepted.
pub fn taken(rpc: &Rpc<'_>) -> Option<EventId> {
    let came = answered_at(rpc).filter(|_| !rpc.ambiguous)?;
    rpc.replies.iter().copied().find(|reply| *reply < came)
}

/// Returns the caller's term at the request and at the reply, if the second is higher. The request's term is the one in
/// the message, or else the sender's own.
pub fn stale_terms(trace: &Trace, rpc: &Rpc<'_>) -> Option<(Term, Term)> {
    let now = trace.event(answered_at(rpc).filter(|_| !rpc.ambiguous)?).term()?;
    let request_term = rpc.msg_term.or_else(|| trace.event(rpc.send?).term())?;
    (now > request_term).then_some((request_term, now))
}

/// Classifies a request. `recv` is the event that received it, if any.
pub fn of_request(rpc: &Rpc<'_>, recv: Option<EventId>) -> Fate {
    match rpc.outcome {
        _ if rpc.ambiguous => Fate::Unknown,
        _ if !rpc.replies.is_empty() => Fate::Arrived,
        Some("ok" | "error") => Fate::Arrived,
        Some("dropped") if recv.is_none() => Fate::Dropped,
        _ => Fate::Unanswered,
    }
}

/// Returns the event that accepted `reply`, if any, and the reply's outcome.
pub fn of_reply(trace: &Trace, rpc: &Rpc<'_>, reply: EventId) -> (Option<EventId>, Fate) {
    if rpc.ambiguous {
        return (None, Fate::Unknown);
    }
    if taken(rpc) == Some(reply) {
        return (rpc.return_, of_answer(trace, rpc));
    }
    let fate = match (rpc.return_, rpc.outcome) {
        (None, _) => Fate::Unanswered,
        (Some(_), _) if answered_at(rpc).is_some() => Fate::NotTaken,
        (Some(gave_up), _) if reply > gave_up => Fate::Late,
        (Some(_), Some("dropped")) => Fate::Dropped,
        (Some(_), _) => Fate::NotTaken,
    };
    (None, fate)
}

/// Classifies the reply that the caller accepted, whether or not its send was recorded.
pub fn of_answer(trace: &Trace, rpc: &Rpc<'_>) -> Fate {
    if stale_terms(trace, rpc).is_some() { Fate::StaleTerm } else { Fate::Arrived }
}

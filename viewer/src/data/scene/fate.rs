//! Splits the analyzer's fate of a call into the outcomes of its request and its replies, which are the timeline's arrows.
//!
//! A request counts as `Arrived` if it was answered, even if its receipt was not recorded. The caller accepts at most
//! one reply, which is the first.

use peerscope_detect::facts::Rpc;
use peerscope_report::words::answers::{Fate as Call, stale_terms};
use peerscope_trace::model::{EventId, Trace};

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
    /// A request whose call was lost, where the trace does not show whether the request or the reply was.
    DroppedEitherWay,
    /// A request that was not received or not answered, or a reply that was not received, by the end of the trace.
    Unanswered,
}

impl Fate {
    /// All outcomes, from best to worst.
    pub const ALL: [Fate; 8] = [
        Fate::Arrived,
        Fate::Unknown,
        Fate::NotTaken,
        Fate::StaleTerm,
        Fate::Late,
        Fate::Dropped,
        Fate::DroppedEitherWay,
        Fate::Unanswered,
    ];

    /// Whether the delivery went wrong.
    pub fn is_wrong(self) -> bool {
        !matches!(self, Fate::Arrived | Fate::Unknown)
    }

    /// Whether the network is known to have lost something.
    pub fn is_lost(self) -> bool {
        matches!(self, Fate::Dropped | Fate::DroppedEitherWay)
    }

    /// The fate whose discriminant is `grade`.
    pub fn of_grade(grade: u8) -> Fate {
        Fate::ALL.get(usize::from(grade)).copied().unwrap_or(Fate::Arrived)
    }
}

/// Classifies the request of a call with the fate `call`.
pub fn of_request(rpc: &Rpc<'_>, call: Call) -> Fate {
    match call {
        _ if rpc.ambiguous => Fate::Unknown,
        _ if !rpc.replies.is_empty() => Fate::Arrived,
        Call::Answered => Fate::Arrived,
        Call::RequestLost if rpc.recvs.is_empty() => Fate::Dropped,
        Call::Dropped if rpc.recvs.is_empty() => Fate::DroppedEitherWay,
        _ => Fate::Unanswered,
    }
}

/// Returns the event that accepted `reply`, if any, and the reply's outcome.
pub fn of_reply(trace: &Trace, rpc: &Rpc<'_>, call: Call, reply: EventId) -> (Option<EventId>, Fate) {
    let is_after_return = rpc.return_.is_some_and(|end| end < reply);
    let is_first = rpc.replies.first() == Some(&reply);
    let fate = match call {
        _ if rpc.ambiguous => Fate::Unknown,
        Call::Answered if is_first && !is_after_return => return (rpc.return_, of_answer(trace, rpc)),
        Call::Answered => Fate::NotTaken,
        _ if is_after_return => Fate::Late,
        Call::ReplyLost => Fate::Dropped,
        _ if rpc.return_.is_none() => Fate::Unanswered,
        _ => Fate::NotTaken,
    };
    (None, fate)
}

/// Classifies the reply that the caller accepted, whether or not its send was recorded.
pub fn of_answer(trace: &Trace, rpc: &Rpc<'_>) -> Fate {
    if stale_terms(trace, rpc).is_some() { Fate::StaleTerm } else { Fate::Arrived }
}

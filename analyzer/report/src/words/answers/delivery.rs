//! Decides how far a call or a one-way message got, and why it got no further.

use peerscope_detect::facts::Rpc;
use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, PeerId, RpcId, Trace};

use super::network::{Cause, Ends, Network};
use super::{Answers, Part, Tone};
use crate::messages::{Message, messages};

/// How far a call or a one-way message got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The reply reached the caller.
    Answered,
    /// The one-way message arrived.
    Arrived,
    /// The one-way message did not.
    Lost,
    /// The request did not arrive.
    RequestLost,
    /// The request was handled, and the reply did not arrive.
    ReplyLost,
    /// The request arrived, and its handler had not replied when the caller gave up.
    NotReplied,
    /// The caller gave up, and the trace does not show a loss.
    TimedOut,
    /// The call was lost, and the trace does not show on which way.
    Dropped,
    /// The call returned an error without a reply.
    Failed,
    /// The caller canceled it.
    Canceled,
    /// The trace ends before the call does.
    Pending,
    /// The trace does not show it.
    Unknown,
}

/// The fate of a call or a one-way message, with its causes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// How far it got.
    pub fate: Fate,
    /// The faults that account for a loss.
    pub causes: Vec<Cause>,
}

impl Delivery {
    pub(super) fn of(fate: Fate) -> Delivery {
        Delivery { fate, causes: Vec::new() }
    }

    /// Whether the network is known to have lost a message.
    pub fn is_lost(&self) -> bool {
        matches!(self.fate, Fate::Lost | Fate::RequestLost | Fate::ReplyLost | Fate::Dropped)
    }

    /// Returns its fate in a few words, such as "request lost".
    pub fn label(&self) -> &'static str {
        match self.fate {
            Fate::Answered => "answered",
            Fate::Arrived => "arrived",
            Fate::Lost => "lost",
            Fate::RequestLost => "request lost",
            Fate::ReplyLost => "reply lost",
            Fate::NotReplied => "no reply from the handler in time",
            Fate::TimedOut => "timed out",
            Fate::Dropped => "request or reply lost",
            Fate::Failed => "failed with an error",
            Fate::Canceled => "canceled by the caller",
            Fate::Pending => "unfinished when the trace ends",
            Fate::Unknown => "outcome not recorded",
        }
    }

    /// Returns its fate and the causes, such as "request lost; peer 2 was disconnected".
    pub fn describe(&self, trace: &Trace) -> String {
        let causes = Vec::from_iter(self.causes.iter().map(|cause| cause.describe(trace)));
        match &causes[..] {
            [] if self.is_lost() => format!("{}; reason not recorded", self.label()),
            [] => self.label().into(),
            _ => format!("{}; {}", self.label(), causes.join(", and ")),
        }
    }

    pub(super) fn tone(&self) -> Tone {
        match self.fate {
            Fate::Answered | Fate::Arrived | Fate::Canceled => Tone::Plain,
            Fate::Pending | Fate::Unknown => Tone::Faint,
            _ => Tone::Failure,
        }
    }

    /// A part for each cause, which leads to its fault.
    pub(super) fn reasons(&self, trace: &Trace) -> Vec<Part> {
        if self.causes.is_empty() && self.is_lost() {
            return vec![Part::faint("not recorded")];
        }
        self.causes.iter().map(|cause| Part::new(cause.describe(trace), cause.event())).collect()
    }
}

/// Returns the event at which the caller got a reply. A handler's error is a reply too.
pub fn answered_at(rpc: &Rpc<'_>) -> Option<EventId> {
    let end = rpc.return_?;
    let has_reply = match rpc.outcome {
        None | Some("ok") => true,
        Some("error") => rpc.replies.iter().any(|reply| *reply < end),
        Some(_) => false,
    };
    (has_reply && !rpc.ambiguous).then_some(end)
}

/// Returns the caller's term at the request and at the reply, if the second is higher. The request's term is the one in
/// the message, or else the sender's own.
pub fn stale_terms(trace: &Trace, rpc: &Rpc<'_>) -> Option<(Term, Term)> {
    let now = trace.event(answered_at(rpc)?).term()?;
    let then = rpc.msg_term.or_else(|| trace.event(rpc.send?).term())?;
    (now > then).then_some((then, now))
}

impl<'t> Answers<'_, 't> {
    /// Returns how far a call got, and why.
    pub fn delivery(&self, rpc: RpcId) -> Delivery {
        let rpc = self.facts.rpcs().get(rpc);
        let fate = self.fate(&rpc);
        let ends = [rpc.caller, rpc.callee];
        let causes = |sent: EventId| self.network().causes(ends, self.facts.trace().event(sent), rpc.return_);
        let outage = |begin: EventId| Vec::from_iter(self.network().later_outage(ends, begin, rpc.return_));
        let causes = match fate {
            Fate::RequestLost | Fate::Dropped => rpc.send.map(causes),
            Fate::ReplyLost => rpc.replies.first().copied().map(causes),
            Fate::NotReplied => rpc.first_step().map(outage),
            _ => None,
        };
        Delivery { fate, causes: causes.unwrap_or_default() }
    }

    /// Returns how far a call got. It looks at the faults only if the call's own events leave that open.
    pub fn fate(&self, rpc: &Rpc<'_>) -> Fate {
        match (rpc.return_, rpc.outcome) {
            _ if rpc.ambiguous => Fate::Unknown,
            _ if answered_at(rpc).is_some() => Fate::Answered,
            (Some(_), Some("error")) if self.cannot_have_arrived(rpc) => Fate::RequestLost,
            (Some(_), Some("error")) => Fate::Failed,
            (Some(_), Some("cancelled")) => Fate::Canceled,
            (Some(_), Some("dropped" | "timeout")) => self.without_reply(rpc),
            (None, _) if rpc.replies.is_empty() || self.shows(rpc.caller, Kind::RpcReturn) => self.without_reply(rpc),
            _ => Fate::Unknown,
        }
    }

    /// Whether the request has no receive, and a fault lay between its ends. A refused connection is such an error.
    fn cannot_have_arrived(&self, rpc: &Rpc<'_>) -> bool {
        let is_unseen = rpc.recvs.is_empty() && rpc.replies.is_empty();
        is_unseen && rpc.send.is_some_and(|send| self.network().separates([rpc.caller, rpc.callee], send))
    }

    fn without_reply(&self, rpc: &Rpc<'_>) -> Fate {
        let is_dropped = rpc.outcome == Some("dropped");
        let undecided = if rpc.return_.is_some() { Fate::TimedOut } else { Fate::Pending };
        // A message that cannot have arrived is lost, whatever its sender has recorded.
        let is_lost = |sent: EventId| is_dropped || self.network().separates([rpc.caller, rpc.callee], sent);
        let lost = |sent: EventId, fate: Fate| if is_lost(sent) { fate } else { undecided };
        let timely_reply = rpc.replies.first().filter(|reply| rpc.return_.is_none_or(|end| **reply < end));
        match (rpc.send, rpc.recvs.first(), timely_reply) {
            (_, _, Some(reply)) => lost(*reply, Fate::ReplyLost),
            (_, Some(_), None) if rpc.return_.is_none() => Fate::Pending,
            (_, Some(_), None) if self.shows(rpc.callee, Kind::RpcReply) => Fate::NotReplied,
            (Some(send), None, None) if rpc.replies.is_empty() && self.shows(rpc.callee, Kind::RpcRecv) => {
                lost(send, Fate::RequestLost)
            }
            (Some(send), ..) => lost(send, Fate::Dropped),
            (None, ..) if is_dropped => Fate::Dropped,
            (None, ..) => undecided,
        }
    }

    /// Whether the one-way message that left at `send`, and that has no other event, is known to be lost.
    pub fn is_lost_silently(&self, ends: Ends, send: EventId) -> bool {
        self.shows(ends[1], Kind::MsgRecv) && self.network().separates(ends, send)
    }

    /// Returns the one-way messages that are known to be lost, each with its first event and its ends.
    pub fn lost_messages(&self) -> impl Iterator<Item = (EventId, Ends, Delivery)> {
        let unreceived = self.messages().iter().filter(|message| message.recv.is_none());
        let fates = unreceived.map(|message| (message.first, self.ends_of(message), self.delivery_of(message)));
        fates.filter(|(.., delivery)| delivery.is_lost())
    }

    fn messages(&self) -> &[Message<'t>] {
        self.messages.get_or_init(|| messages(self.facts))
    }

    /// Returns the one-way message that `event` sends, receives or drops.
    pub(crate) fn message_at(&self, event: EventId) -> Option<&Message<'t>> {
        let all = self.messages();
        let earlier = &all[..all.partition_point(|message| message.first <= event)];
        earlier.iter().rfind(|message| [message.send, message.recv, message.drop].contains(&Some(event)))
    }

    pub(crate) fn ends_of(&self, message: &Message<'_>) -> Ends {
        let trace = self.facts.trace();
        [message.sender, message.receiver].map(|id| trace.peer_of(trace.event(message.first), id?))
    }

    /// Returns how far a one-way message got.
    pub(crate) fn delivery_of(&self, message: &Message<'_>) -> Delivery {
        let trace = self.facts.trace();
        let ends = self.ends_of(message);
        let causes = |event: EventId| self.network().causes(ends, trace.event(event), None);
        match (message.recv, message.drop) {
            (Some(_), _) => Delivery::of(Fate::Arrived),
            (None, Some(drop)) if trace.event(drop).field::<&str>("why").is_some() => {
                Delivery { fate: Fate::Lost, causes: vec![Cause::Recorded(drop)] }
            }
            (None, Some(drop)) => Delivery { fate: Fate::Lost, causes: causes(drop) },
            (None, None) if !message.is_guess && self.is_lost_silently(ends, message.first) => {
                Delivery { fate: Fate::Lost, causes: causes(message.first) }
            }
            (None, None) => Delivery::of(Fate::Unknown),
        }
    }

    /// Whether the trace would have an event of this kind from `peer`.
    fn shows(&self, peer: Option<PeerId>, kind: Kind) -> bool {
        let coverage = self.facts.coverage();
        if coverage.lost || coverage.damaged {
            return false;
        }
        let Some(own) = peer.map(|peer| coverage.peer(peer)) else { return coverage.writes(kind) };
        // A peer that is cut off from its start receives nothing, but it runs the same code as the others.
        let is_traced = [Kind::PeerStart, Kind::RpcSend, Kind::RpcRecv, Kind::MsgSend].iter().any(|it| own.writes(*it));
        own.writes(kind) || is_traced && coverage.writes(kind)
    }

    pub(super) fn network(&self) -> &Network<'t> {
        self.network.get_or_init(|| Network::new(self.facts.trace()))
    }
}

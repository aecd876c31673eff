//! Decides how far a call or a one-way message got, and why it got no further.

use peerscope_detect::facts::Rpc;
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

    /// A message that cannot have arrived is `lost`, whatever its sender has recorded. Otherwise it has the `other` fate.
    fn lost_if_certain(causes: Vec<Cause>, lost: Fate, other: Fate) -> Delivery {
        if causes.iter().any(|cause| cause.is_certain()) {
            Delivery { fate: lost, causes }
        } else {
            Delivery::of(other)
        }
    }
}

impl<'t> Answers<'_, 't> {
    /// Returns how far a call got.
    pub fn delivery(&self, rpc: RpcId) -> Delivery {
        let rpc = self.facts.rpcs().get(rpc);
        match (rpc.return_, rpc.outcome) {
            _ if rpc.ambiguous => Delivery::of(Fate::Unknown),
            (Some(_), None | Some("ok")) => Delivery::of(Fate::Answered),
            (Some(end), Some("error")) if rpc.replies.iter().any(|reply| *reply < end) => Delivery::of(Fate::Answered),
            (Some(_), Some("error")) => Delivery::of(Fate::Failed),
            (Some(_), Some("cancelled")) => Delivery::of(Fate::Canceled),
            (Some(_), Some("dropped" | "timeout")) => self.without_reply(&rpc),
            (None, _) if self.shows(rpc.caller, Kind::RpcReturn) || rpc.replies.is_empty() => self.without_reply(&rpc),
            _ => Delivery::of(Fate::Unknown),
        }
    }

    fn without_reply(&self, rpc: &Rpc<'_>) -> Delivery {
        let ends = [rpc.caller, rpc.callee];
        let causes = |sent: EventId| self.network().causes(ends, self.facts.trace().event(sent), rpc.return_);
        let is_dropped = rpc.outcome == Some("dropped");
        let undecided = if rpc.return_.is_some() { Fate::TimedOut } else { Fate::Pending };
        let lost = |sent: EventId, fate: Fate| match is_dropped {
            true => Delivery { fate, causes: causes(sent) },
            false => Delivery::lost_if_certain(causes(sent), fate, undecided),
        };
        let timely_reply = rpc.replies.first().filter(|reply| rpc.return_.is_none_or(|end| **reply < end));
        match (rpc.send, rpc.recvs.first(), timely_reply) {
            (_, _, Some(reply)) => lost(*reply, Fate::ReplyLost),
            (_, Some(_), None) if rpc.return_.is_none() => Delivery::of(Fate::Pending),
            (_, Some(recv), None) if self.shows(rpc.callee, Kind::RpcReply) => {
                let outage = self.network().later_outage(ends, rpc.send.unwrap_or(*recv), rpc.return_);
                Delivery { fate: Fate::NotReplied, causes: Vec::from_iter(outage) }
            }
            (Some(send), None, None) if rpc.replies.is_empty() && self.shows(rpc.callee, Kind::RpcRecv) => {
                lost(send, Fate::RequestLost)
            }
            (Some(send), ..) => lost(send, Fate::Dropped),
            (None, ..) => Delivery::of(if is_dropped { Fate::Dropped } else { undecided }),
        }
    }

    /// Returns the one-way message that `event` sends, receives or drops.
    pub(crate) fn message_at(&self, event: EventId) -> Option<&Message<'t>> {
        let all = self.messages.get_or_init(|| messages(self.facts));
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
            (None, None) if !message.is_guess && self.shows(ends[1], Kind::MsgRecv) => {
                Delivery::lost_if_certain(causes(message.first), Fate::Lost, Fate::Unknown)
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

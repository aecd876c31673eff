//! Decides whether a trace shows all sends that a receive can have come from. Only then is content that appears once
//! known to be unique.

use peerscope_format::filter::{FILTER_KEY, Filter, Wanted};
use peerscope_format::value::{Id, Value};
use peerscope_format::vocabulary::Kind;
use rustc_hash::FxHashSet;

use super::ends::DIGEST;
use crate::model::{Dense, Event, EventId, PeerId, Source, SourceId, Trace};
use crate::read::{Problem, ProblemKind};

/// What is known about the recording of each sender.
pub(super) struct Senders<'t> {
    trace: &'t Trace,
    /// The peers that began their first life in a file that lacks no send, each with that file.
    whole: FxHashSet<(SourceId, PeerId)>,
    /// The files from which events are missing.
    damaged: FxHashSet<SourceId>,
    /// By file: its last event.
    last: Vec<EventId>,
}

impl<'t> Senders<'t> {
    pub(super) fn new(trace: &'t Trace, problems: &[Problem]) -> Self {
        let is_loss = |problem: &&Problem| {
            matches!(problem.kind, ProblemKind::Truncated | ProblemKind::Corrupt | ProblemKind::Lost)
        };
        let mut damaged: FxHashSet<_> = problems.iter().filter(is_loss).filter_map(|problem| problem.source).collect();
        let losses = trace.events_of(&[Kind::Lost]).filter(|lost| lost.field::<u64>("events") != Some(0));
        damaged.extend(losses.map(Event::source));
        let unclear: FxHashSet<_> =
            trace.events_of(&[Kind::MsgSend]).filter(|send| may_be_any_message(*send)).map(Event::source).collect();
        let files = (0..trace.sources().len()).map(SourceId::from_index);
        let is_whole: Vec<bool> = files
            .map(|file| records_sends(trace.source(file)) && !damaged.contains(&file) && !unclear.contains(&file))
            .collect();
        let whole = trace
            .events_of(&[Kind::PeerStart])
            .filter(|start| start.incarnation() == 0 && matches!(start.field("how"), None | Some("fresh")))
            .filter(|start| is_whole[start.source().index()])
            .filter_map(|start| Some((start.source(), start.peer()?)))
            .collect();
        let mut last = vec![EventId(0); trace.sources().len()];
        for event in trace.events() {
            last[event.source().index()] = event.id();
        }
        Senders { trace, whole, damaged, last }
    }

    /// Whether the file of `send` has all that its peer has sent up to `receive`.
    ///
    /// One file must cover the peer's whole life until then, because nothing shows that the file of another of its
    /// processes is missing.
    pub(super) fn shows_all_sends(&self, send: EventId, receive: EventId) -> bool {
        let send = self.trace.event(send);
        let is_whole = send.peer().is_some_and(|peer| self.whole.contains(&(send.source(), peer)));
        let is_still_recording = receive <= self.last[send.source().index()];
        is_whole && is_still_recording && self.share_a_clock(send.id(), receive)
    }

    /// Whether the file of `handler` has every handler that can have run during `call`.
    pub(super) fn shows_all_handlers(&self, call: EventId, handler: EventId) -> bool {
        !self.damaged.contains(&self.trace.event(handler).source()) && self.share_a_clock(call, handler)
    }

    /// Whether the order of the two events in the trace is their real order.
    pub(super) fn share_a_clock(&self, one: EventId, other: EventId) -> bool {
        let [one, other] = [one, other].map(|event| self.trace.event(event).source());
        let boot = |file| {
            let header = &self.trace.source(file).header;
            header.monotonic_start().and(header.boot.as_deref())
        };
        one == other || boot(one).is_some() && boot(one) == boot(other)
    }
}

/// Whether `send` lacks a field that would tell it from other messages.
fn may_be_any_message(send: Event<'_>) -> bool {
    let has = |name| send.field::<Id<'_>>(name).is_some();
    let is_described = send.peer().is_some() && has("to") && has(DIGEST);
    !has("msg") && !is_described
}

/// Whether the recorder of `source` was set to keep every `msg.send`.
fn records_sends(source: &Source) -> bool {
    let is_filtered = match source.header.meta(FILTER_KEY) {
        Some(Value::Text(text)) => {
            matches!(Filter::parse(text).0.wanted_kind(Kind::MsgSend), Wanted::Never | Wanted::ByPeer)
        }
        _ => false,
    };
    !is_filtered && source.header.meta("ring").is_none()
}

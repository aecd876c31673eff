//! Replays a trace and divides each Raft peer's events into steps, such as the handling of one request. Detectors check
//! each step against the rules in Figure 2 of the Raft paper.
//!
//! There is a step for every request, so steps are passed to a callback instead of being stored.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Commit, Kind, Progress, Role, Snapshot};
use peerscope_trace::model::{Dense, Event, EventId, LineId, MessageId, PeerId, RpcId};
use rustc_hash::FxHashMap;

use super::step::{Handled, RaftRole, Sent, State, Step};
use crate::facts::raft::exchanges::reply_content;
use crate::facts::raft::rounds::Request;
use crate::facts::raft::rounds::message::{Arguments, Results, assumed_term};
use crate::facts::sync::sockets::is_over_connection;
use crate::facts::trace::lives::{Lives, Turn};
use crate::facts::{Facts, canonical_role};

const KINDS: [Kind; 15] = [
    Kind::PeerStart,
    Kind::TermChange,
    Kind::Role,
    Kind::Vote,
    Kind::LogAppend,
    Kind::LogTruncate,
    Kind::Snapshot,
    Kind::Commit,
    Kind::Persist,
    Kind::Progress,
    Kind::RpcSend,
    Kind::RpcRecv,
    Kind::RpcReply,
    Kind::MsgSend,
    Kind::MsgRecv,
];

/// Pairs a request's send with its receive.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Key {
    Rpc(RpcId),
    Message(MessageId),
}

#[derive(Default)]
struct Peer<'t> {
    state: State,
    /// Counts the changes of `state` and of the log.
    version: u64,
    /// The changes that a task is making outside a handler.
    own: Option<(Option<LineId>, Step<'t>)>,
    /// The last handler that replied, until it is clear that no more of its changes follow.
    replied: Option<Step<'t>>,
}

struct Replay<'t, V> {
    peers: Vec<Peer<'t>>,
    /// The running handlers, each with the version of its peer that it has seen.
    handlers: FxHashMap<(PeerId, Option<LineId>), (Step<'t>, u64)>,
    in_flight: FxHashMap<Key, Sent<'t>>,
    progress: FxHashMap<(PeerId, PeerId), EventId>,
    visit: V,
}

/// Visits the steps of all peers whose events are complete, roughly in trace order. A stopped peer takes no steps.
pub(crate) fn replay<'t>(facts: &Facts<'t>, visit: impl FnMut(&Step<'t>)) {
    let (trace, coverage) = (facts.trace(), facts.coverage());
    if coverage.lost_for_all || coverage.has_holes || trace.sources().iter().any(|source| source.lost_events > 0) {
        return;
    }
    let mut replay = Replay {
        peers: trace.peers().ids().map(|_| Peer::default()).collect(),
        handlers: FxHashMap::default(),
        in_flight: FxHashMap::default(),
        progress: FxHashMap::default(),
        visit,
    };
    let mut lives = Lives::new(trace);
    for event in trace.events_of(&KINDS) {
        let Some(peer) = event.peer().filter(|peer| !coverage.peer(*peer).lost) else { continue };
        match lives.turn(event) {
            Turn::Over => continue,
            Turn::Same if event.kind() != Some(Kind::PeerStart) => {}
            _ => replay.restart(peer),
        }
        if facts.stops().before(event).is_none() {
            replay.event(peer, event);
        }
    }
    replay.finish();
}

impl<'t, V: FnMut(&Step<'t>)> Replay<'t, V> {
    fn event(&mut self, peer: PeerId, event: Event<'t>) {
        match event.kind() {
            Some(Kind::RpcReply) => self.reply(peer, event),
            Some(Kind::MsgSend) if reply_content(event).is_some() => self.reply(peer, event),
            Some(Kind::RpcSend | Kind::MsgSend) => self.send(peer, event),
            Some(Kind::RpcRecv | Kind::MsgRecv) => self.receive(peer, event),
            Some(Kind::Persist) => self.peers[peer.index()].state.persist = Some(event.id()),
            Some(Kind::Progress) => {
                let follower = event.typed::<Progress<'_>>().and_then(|body| event.trace().peer_of(event, body.of?));
                self.progress.extend(follower.map(|follower| ((peer, follower), event.id())));
            }
            Some(Kind::PeerStart) => {}
            _ if event.restored() => update(&mut self.peers[peer.index()].state, event),
            _ => self.change(peer, event),
        }
    }

    fn restart(&mut self, peer: PeerId) {
        let old = std::mem::take(&mut self.peers[peer.index()]);
        for step in old.replied.into_iter().chain(old.own.map(|(_, step)| step)) {
            (self.visit)(&Step { is_complete: false, ..step });
        }
        let new = &mut self.peers[peer.index()];
        (new.version, new.state.written_snapshot) = (old.version + 1, old.state.written_snapshot);
    }

    fn finish(mut self) {
        let mut open: Vec<_> = self.handlers.into_values().map(|(step, _)| step).filter(is_call).collect();
        open.sort_by_key(|step| step.begin);
        let last = self.peers.into_iter().flat_map(|peer| peer.replied.into_iter().chain(peer.own.map(|own| own.1)));
        last.chain(open).for_each(|step| (self.visit)(&Step { is_complete: false, ..step }));
    }

    /// Ends the changes that the task of `event` has made outside a handler, and notes the event's term.
    fn communicate(&mut self, peer: PeerId, event: Event<'t>) {
        let peer = &mut self.peers[peer.index()];
        if let Some((_, step)) = peer.own.take_if(|(line, _)| *line == event.line()) {
            (self.visit)(&step);
        }
        peer.state.term = peer.state.term.max(event.term());
    }

    fn send(&mut self, peer: PeerId, event: Event<'t>) {
        self.communicate(peer, event);
        let mut arguments = Arguments::default().with(event);
        let Some(request) = arguments.request() else { return };
        arguments.term = arguments.term.or_else(|| assumed_term(event));
        let state = self.peers[peer.index()].state;
        if request == Request::Vote {
            (self.visit)(&Step { request: Some(arguments), ..Step::new(peer, event.id(), state) });
        }
        let to = event.field("to").and_then(|id| event.trace().peer_of(event, id));
        let progress = to.and_then(|to| self.progress.get(&(peer, to)).copied());
        self.in_flight
            .extend(key(event).map(|key| (key, Sent { event: event.id(), peer, state, progress, arguments })));
    }

    fn receive(&mut self, peer: PeerId, event: Event<'t>) {
        self.communicate(peer, event);
        // A message that gets no reply is not a step: its end is unknown. Overlapping calls on one task cannot be told
        // apart.
        let outer = self.handlers.remove(&(peer, event.line())).map(|(step, _)| step);
        let overlaps = outer.is_some_and(|step| is_call(&step) && !only_carries(&step, event));
        let key = key(event);
        let sent = key.and_then(|key| self.in_flight.remove(&key));
        let arguments = sent.map_or_else(Arguments::default, |sent| sent.arguments).with(event);
        let is_reply = event.kind() == Some(Kind::MsgRecv) && Results::default().with(event).accepted.is_some();
        let Peer { state, version, .. } = &mut self.peers[peer.index()];
        let request = arguments.request().filter(|_| !is_reply);
        if matches!(request, Some(Request::Append | Request::Snapshot)) || arguments.method.is_none() && !is_reply {
            let last = arguments.prev.zip(arguments.count).map(|(prev, count)| prev.saturating_add(count));
            let offered = (arguments.term.unwrap_or(Term(u64::MAX)), last.or(arguments.last).unwrap_or(u64::MAX));
            state.offered = state.offered.max(offered);
        }
        state.leader_commit = state.leader_commit.max(arguments.leader_commit.unwrap_or(0));
        let Some(request) = request.filter(|_| !overlaps) else { return };
        let rpc = if let Some(Key::Rpc(rpc)) = key { Some(rpc) } else { None };
        let input = Handled { event: event.id(), rpc, request, arguments, sent, arrival_term: state.term };
        let step = Step { input: Some(input), ..Step::new(peer, event.id(), *state) };
        self.handlers.insert((peer, event.line()), (step, *version));
    }

    fn reply(&mut self, peer: PeerId, event: Event<'t>) {
        self.communicate(peer, event);
        let Some((mut step, seen)) = self.handlers.remove(&(peer, event.line())) else { return };
        let Some(input) = step.input.filter(|input| input.rpc.is_none_or(|rpc| key(event) == Some(Key::Rpc(rpc))))
        else {
            return;
        };
        let peer = &mut self.peers[peer.index()];
        let results = Results::default().with(event);
        step.reply = Some((event.id(), results));
        step.is_isolated &= seen == peer.version;
        if step.is_isolated {
            // Some programs record the term only as a field of other events.
            step.after.term = peer.state.term;
        }
        if let (Some(true), Arguments { term: Some(term), prev: Some(prev), count: Some(count), .. }) =
            (results.accepted, input.arguments)
        {
            peer.state.acknowledged = peer.state.acknowledged.max((term, prev.saturating_add(count)));
        }
        if let Some(earlier) = peer.replied.replace(step) {
            (self.visit)(&earlier);
        }
    }

    fn change(&mut self, id: PeerId, event: Event<'t>) {
        let (peer, line) = (&mut self.peers[id.index()], event.line());
        let handler = self.handlers.get_mut(&(id, line));
        if let Some((_, step)) = peer.own.take_if(|(own, _)| *own != line || handler.is_some()) {
            (self.visit)(&step);
        }
        let step = match handler {
            Some((step, seen)) => {
                step.is_isolated &= *seen == peer.version;
                *seen = peer.version + 1;
                step
            }
            None => {
                if let Some(step) = peer.replied.take() {
                    (self.visit)(&Step { is_complete: false, ..step });
                }
                // Each new entry is a step: a task may append many before it sends anything.
                let repeats = |step: &Step<'_>| step.writes.append.is_some() && event.kind() == Some(Kind::LogAppend);
                if let Some((_, step)) = peer.own.take_if(|(_, step)| repeats(step)) {
                    (self.visit)(&Step { is_complete: false, ..step });
                }
                &mut peer.own.get_or_insert_with(|| (line, Step::new(id, event.id(), peer.state))).1
            }
        };
        let (writes, at) = (&mut step.writes, Some(event.id()));
        if writes.first.is_none() {
            (writes.first, step.before) = (at, peer.state);
        }
        writes.last = at;
        if event.term() > peer.state.term {
            writes.term = at;
        }
        match event.kind() {
            Some(Kind::TermChange) => writes.term = at,
            Some(Kind::Role) => (writes.role, writes.first_role) = (at, writes.first_role.or(at)),
            Some(Kind::Vote) => writes.vote = at,
            Some(Kind::LogAppend) => writes.append = at,
            Some(Kind::LogTruncate) => writes.truncate = at,
            Some(Kind::Snapshot) => writes.snapshot = at,
            _ => writes.commit = at,
        }
        update(&mut peer.state, event);
        peer.version += 1;
        step.after = peer.state;
    }
}

fn is_call(step: &Step<'_>) -> bool {
    step.input.is_some_and(|input| input.rpc.is_some())
}

/// Whether a call such as `POST /vote` is only the transport of the message that `inner` receives.
fn only_carries(call: &Step<'_>, inner: Event<'_>) -> bool {
    inner.kind() == Some(Kind::MsgRecv) && is_over_connection(inner.trace().event(call.begin))
}

fn key(event: Event<'_>) -> Option<Key> {
    let tables = event.trace().tables();
    match event.kind()? {
        Kind::MsgSend | Kind::MsgRecv => tables.messages.get((), event.field("msg")?).map(Key::Message),
        _ => tables.rpcs.get((), event.field("rpc")?).map(Key::Rpc),
    }
}

fn update(state: &mut State, event: Event<'_>) {
    let (at, old_term) = (Some(event.id()), state.term);
    state.term = state.term.max(event.term());
    match event.kind() {
        Some(Kind::TermChange) => state.term = event.term(),
        Some(Kind::Role) => {
            state.role_event = at;
            state.role = match event.typed::<Role<'_>>().and_then(|body| body.role).map(canonical_role) {
                Some("follower") => Some(RaftRole::Follower),
                Some("candidate") => Some(RaftRole::Candidate),
                Some("leader") => Some(RaftRole::Leader),
                _ => None,
            };
            match state.role {
                Some(RaftRole::Candidate) => state.campaigned = at,
                Some(RaftRole::Leader) => return (state.elected, state.deposed) = (at, None),
                _ => {}
            }
        }
        Some(Kind::Vote) => state.vote = at,
        Some(Kind::Commit) => {
            let index = event.typed::<Commit<'_>>().and_then(|body| body.index);
            state.commit = state.commit.max(index.map_or(0, |index| index.0));
        }
        Some(Kind::Snapshot) => {
            let index = event.typed::<Snapshot<'_>>().and_then(|body| body.last_index);
            (state.snapshot, state.commit) = (at, state.commit.max(index.map_or(0, |index| index.0)));
            if !event.restored() {
                state.written_snapshot = at;
            }
        }
        _ => {}
    }
    if state.role != Some(RaftRole::Leader) || state.term != old_term {
        state.deposed = state.deposed.or(at);
    }
}

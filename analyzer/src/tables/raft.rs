//! The tables of Raft roles, peer states and log entries.

use peerscope_detect::facts::{Link, PeerStates, STATE_KINDS, StateStep, canonical_role, steps_with_downtime};
use peerscope_format::value::{Entry, Term};
use peerscope_format::vocabulary::{Kind, LogAppend};
use peerscope_trace::model::{Dense, Event, PeerId, Trace};

use super::declare::{cut_by, lasted, table};

table! {
    /// One row per period in which a peer has one role. `event` is the `role` event.
    ROLES = "roles", |input, trace| for role in input.facts.roles().all(),
        head Head::with(trace.event(role.begin), |scope| scope.term = role.term);
    /// `follower`, `candidate`, `leader`, `precandidate`, `learner`, or the program's own word
    role: Text = &*role.role,
    /// How long the role lasted; null if it lasts until the end of the trace
    duration_ns: Nanos = lasted(trace, role.begin, role.end),
    /// The next role, the peer's stop, a loss of events or, for a leader, a higher term; null if `cut_by` is set
    end_event: Event = if cut_by(trace, role.begin, role.end).is_some() { None } else { role.end },
    /// Set if it ended with its process while the run went on: `exit` at a known time, or `last-seen` if it may have lasted longer
    cut_by: Text = cut_by(trace, role.begin, role.end),
}

table! {
    /// A peer's Raft state after each change. `event` caused the change; a fault has one row per affected peer. A value is null until
    /// the trace records it, and a restart resets `role`, `voted_for`, `commit_index` and `applied_index` to null.
    STATES = "states", |input, trace| for (step, peer, state) in states(trace),
        head Head::with(step.event, |scope| {
            if let Some(down) = step.downtime {
                scope.source = trace.event(down.ending.last).source();
                scope.task = None;
            }
            (scope.peer, scope.cluster) = (Some(peer), trace.peers().scope(peer).cluster);
            (scope.incarnation, scope.term) = (state.incarnation, state.term);
        });
    /// The kind of the event, or `down` for the end of the peer's process; `event` is then the one nearest in time
    kind: Text = if step.downtime.is_some() { "down" } else { step.event.kind_name() },
    /// The role, as in `roles`
    role: Text = state.role,
    /// The peer that it voted for in `term`
    voted_for: Text = state.voted_for,
    /// The index of the last log entry
    last_index: Int = state.last_index,
    /// The commit index
    commit_index: Int = state.commit,
    /// The index of the last applied entry
    applied_index: Int = state.applied,
    /// False from a stop, a crash or the end of the process until the restart
    running: Bool = state.is_running,
    /// `connected`, `disconnected` or `partitioned`, as set by the test
    network: Text = state.link.map(|link| match link {
        Link::Connected => "connected",
        Link::Disconnected => "disconnected",
        Link::Partitioned => "partitioned",
    }),
}

#[derive(Clone, Copy, PartialEq)]
struct State<'t> {
    incarnation: u64,
    term: Option<Term>,
    role: Option<&'t str>,
    voted_for: Option<PeerId>,
    last_index: Option<u64>,
    commit: Option<u64>,
    applied: Option<u64>,
    is_running: bool,
    link: Option<Link>,
}

fn states(trace: &Trace) -> impl Iterator<Item = (StateStep<'_>, PeerId, State<'_>)> {
    let mut steps = steps_with_downtime(trace, STATE_KINDS);
    let mut states = PeerStates::new(trace);
    let mut previous = vec![None; trace.peers().len()];
    let mut affected: Vec<(StateStep<'_>, PeerId)> = Vec::new();
    std::iter::from_fn(move || {
        loop {
            let Some((step, peer)) = affected.pop() else {
                let step = steps.next()?;
                affected.extend(states.take(step).into_iter().rev().map(|peer| (step, peer)));
                continue;
            };
            let now = states.get(peer);
            let state = State {
                incarnation: now.incarnation,
                term: now.term.map(Term),
                role: now.role.map(canonical_role),
                voted_for: now.voted_for(),
                last_index: now.log_end,
                commit: now.commit,
                applied: now.applied,
                is_running: !now.is_stopped,
                link: now.link,
            };
            if previous[peer.index()].replace(state) != Some(state) {
                return Some((step, peer, state));
            }
        }
    })
}

table! {
    /// One row each time a peer writes a log entry, even if it is overwritten later. `event` is the `log.append`.
    ENTRIES = "entries", |input, trace| for (event, index, entry) in entries(trace), head event;
    /// The entry's index
    log_index: Int = index,
    /// The term in which a leader created the entry
    entry_term: Int = entry.term,
    /// Identifies the entry's content
    digest: Text = entry.digest,
    /// Whether the entry was read from disk after a restart
    restored: Bool = event.restored(),
}

fn entries(trace: &Trace) -> impl Iterator<Item = (Event<'_>, Option<u64>, Entry<'_>)> {
    let appends =
        trace.events_of(&[Kind::LogAppend]).filter_map(|event| Some((event, event.typed::<LogAppend<'_>>()?)));
    appends.flat_map(|(event, append)| {
        let entries = append.entries.into_iter().flat_map(|entries| entries.iter()).zip(0..);
        entries.map(move |(entry, offset)| (event, append.first.map(|first| first.0.saturating_add(offset)), entry))
    })
}

//! Builds a table of a Raft cluster's state at any event of a trace: each peer's role, indexes and log, side by side as
//! in Figures 7 and 8 of the Raft paper.
//!
//! The first query indexes the trace. Later queries take time proportional to the number of peers and columns, and
//! logarithmic in the number of events and log entries.

mod columns;
mod runs;
mod state;

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, PeerId};

use self::columns::PeerLog;
pub use self::runs::{RunTerm, TermRun};
pub use self::state::{Cell, ClusterState, Column, Persisted, Row};

use crate::facts::raft::timeline::{Group, value_at};
use crate::facts::{Facts, Link, PeerState, Voted, canonical_role};

impl ClusterState {
    /// The state of one Raft group just after `event`. The group is that of the event's peer, or else the one in its
    /// test that changed last. Returns `None` if there is no such group.
    ///
    /// The logs are folded to `width` characters. The indexes in `focus` stay unfolded. If `focus` is empty, the index
    /// that the event is about stays unfolded.
    pub fn at(facts: &Facts<'_>, event: EventId, focus: &[u64], width: usize) -> Option<ClusterState> {
        let group = facts.timeline().group_at(event)?;
        Some(Self::of(facts, group, (event, facts.trace().event(event).ts()), focus, width))
    }

    /// Like [`ClusterState::at`], for every Raft group of the test, at the time `ns` if that is later than `event`.
    /// A process may have ended between the two.
    pub fn all_at_time(facts: &Facts<'_>, event: EventId, ns: u64, width: usize) -> Vec<ClusterState> {
        let timeline = facts.timeline();
        let test = timeline.group_at(event).map(|group| timeline.scope(group).test);
        let groups = timeline.groups().filter(|group| Some(timeline.scope(group).test) == test);
        let moment = || (event, facts.trace().event(event).ts().max(ns));
        groups.map(|group| Self::of(facts, group, moment(), &[], width)).collect()
    }

    /// The events that change the group which [`ClusterState::at`] shows for `event`, in order.
    pub fn changes<'f>(facts: &'f Facts<'_>, event: EventId) -> &'f [EventId] {
        facts.timeline().group_at(event).map_or(&[], |group| &group.changes)
    }

    /// The last event that changes any group; `None` if the trace records no Raft state.
    pub fn last_change(facts: &Facts<'_>) -> Option<EventId> {
        facts.timeline().groups().filter_map(|group| group.changes.last().copied()).max()
    }

    fn of(facts: &Facts<'_>, group: &Group, (event, ns): (EventId, u64), focus: &[u64], width: usize) -> ClusterState {
        let (timeline, cause) = (facts.timeline(), facts.trace().event(event));
        let (mut rows, logs): (Vec<_>, Vec<_>) = group.peers.iter().map(|peer| row(facts, *peer, event, ns)).unzip();
        // A deposed leader's indexes are shown where it changes or uses them, and in findings about it.
        let is_relevant = !focus.is_empty() || matches!(cause.kind(), Some(Kind::Progress | Kind::Commit));
        let leaders = rows.iter().enumerate().filter(|(_, row)| row.role.as_deref() == Some("leader"));
        let leader =
            leaders.max_by_key(|(_, row)| (is_relevant && Some(row.peer) == cause.peer(), row.term)).map(|(at, _)| at);
        if let Some(&Row { peer, term, .. }) = leader.map(|leader| &rows[leader]) {
            for row in &mut rows {
                let progress = timeline.progress(peer, term, row.peer, event).unwrap_or_default();
                (row.next_index, row.match_index) = (progress.next, progress.matched);
            }
        }
        let mut focus = focus.to_vec();
        if focus.is_empty() && rows.iter().any(|row| Some(row.peer) == cause.peer()) {
            focus.extend(index_of(cause).filter(|index| *index > 0));
        }
        for (row, log) in rows.iter_mut().zip(&logs) {
            row.removed.extend(focus.iter().filter_map(|index| log.log?.removed(*index)));
        }
        let [divergence, decrease] =
            [&group.divergences, &group.term_decreases].map(|all| value_at(all, event).flatten());
        // A fold shows only its first and last term, which would hide a term that is out of order.
        let pinned = [&focus, divergence.as_slice(), decrease.as_slice()].concat();
        let columns = columns::fold(&mut rows, &logs, &pinned, width);
        ClusterState { event, scope: timeline.scope(group), rows, columns, leader, divergence, focus }
    }
}

/// A peer's row, without its cells and the leader's indexes.
fn row<'f>(facts: &'f Facts<'_>, peer: PeerId, event: EventId, ns: u64) -> (Row, PeerLog<'f>) {
    let (peers, state) = (facts.trace().peers(), facts.timeline().state(peer, event));
    let log = facts.logs().last_recorded(peer, event);
    let last_index = log.and_then(|log| log.known().end.checked_sub(1));
    let id = |peer| peers.id(peer).to_string();
    let differs = |disk: Option<u64>, memory| disk.zip(memory).is_some_and(|(disk, memory)| disk != memory);
    let persisted = facts.timeline().disk(peer, event).map(|disk| Persisted {
        term: disk.term,
        vote: disk.vote.candidate().map(id),
        last_index: disk.last_index,
        is_stale: differs(disk.term, state.term)
            || differs(disk.last_index, last_index)
            || disk.vote != Voted::Unrecorded && state.voted_for().is_some_and(|vote| disk.vote != Voted::For(vote)),
    });
    let PeerState { term, commit, applied, snapshot, .. } = state;
    let ending = facts.trace().endings().downtime_at(peer, event, ns).map(|down| down.ending);
    let role = if ending.is_some() { None } else { state.role };
    let row = Row {
        peer,
        name: peers.name(peer).into_owned(),
        fault: match state.link {
            _ if state.is_stopped || ending.is_some() => Some("stopped"),
            Some(Link::Disconnected) => Some("disconnected"),
            Some(Link::Partitioned) => Some("partitioned"),
            Some(Link::Connected) | None => None,
        },
        ending,
        is_uncertain: facts.losses().may_hide_state(peer, event),
        role: role.filter(|role| !role.is_empty()).map(|role| canonical_role(role).to_owned()),
        term,
        vote: state.voted_for().map(id),
        last_index,
        snapshot: snapshot.map(|(index, _)| index),
        commit,
        applied,
        next_index: None,
        match_index: None,
        persisted,
        removed: Vec::new(),
        cells: Vec::new(),
    };
    (row, PeerLog { log, snapshot })
}

/// The log index that an event is about.
fn index_of(event: Event<'_>) -> Option<u64> {
    let index = match event.body() {
        Body::LogAppend(body) => body.first,
        Body::LogTruncate(body) => body.from,
        Body::Commit(body) => body.index,
        Body::Apply(body) => body.index,
        Body::Progress(body) => body.matched,
        Body::Snapshot(body) => body.last_index,
        _ => event.field("prev_index"),
    };
    index.map(|index| index.0)
}

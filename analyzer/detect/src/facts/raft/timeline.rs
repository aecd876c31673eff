//! Indexes every change to the Raft state in a trace, so that the state at any event can be looked up quickly.
//!
//! Each peer's state is saved at regular checkpoints. A query finds the last checkpoint by binary search and replays
//! the few changes after it.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Dense, Event, EventId, PeerId, PeerScope, TestId, Trace};
use rustc_hash::FxHashMap;

use super::logs::Lowest;
use crate::facts::{Facts, PeerState, PeerStates, STATE_KINDS, Voted, clusters};

/// A query replays fewer than this many events and log entries per peer.
const CHECKPOINT_INTERVAL: usize = 32;

/// The changes of all Raft groups.
pub(crate) struct Timeline<'t> {
    trace: &'t Trace,
    peers: Vec<PeerHistory<'t>>,
    groups: Vec<Group>,
    /// By peer: its position in `groups`.
    group_of: Vec<u32>,
    /// By test, and under `None` for the whole trace: the group that changed last.
    active: FxHashMap<Option<TestId>, Vec<(EventId, u32)>>,
    /// By leader and follower.
    progress: FxHashMap<(PeerId, PeerId), Vec<(EventId, Progress)>>,
}

/// The peers of one consensus group in one test.
#[derive(Default)]
pub(crate) struct Group {
    /// Those that record Raft state, ordered by id.
    pub(crate) peers: Vec<PeerId>,
    /// The events that change the state of one of them.
    pub(crate) changes: Vec<EventId>,
    pub(crate) divergences: Lowest,
    pub(crate) term_decreases: Lowest,
}

#[derive(Default)]
struct PeerHistory<'t> {
    changes: Vec<EventId>,
    checkpoints: Vec<(EventId, PeerState<'t>)>,
    /// The cost of a replay from the last checkpoint.
    replay_cost: usize,
    latest: PeerState<'t>,
    disk: Vec<(EventId, Option<Disk>)>,
}

/// What a peer has persisted.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Disk {
    pub(crate) term: Option<u64>,
    pub(crate) vote: Voted,
    pub(crate) last_index: Option<u64>,
}

/// A leader's indexes for one follower.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) struct Progress {
    term: Option<u64>,
    pub(crate) next: Option<u64>,
    pub(crate) matched: Option<u64>,
}

/// The last value that was set at or before `event`.
pub(crate) fn value_at<T: Copy>(values: &[(EventId, T)], event: EventId) -> Option<T> {
    values[..values.partition_point(|(since, _)| *since <= event)].last().map(|(_, value)| *value)
}

/// Appends `value` if it differs from the last, and returns whether it did.
fn set<T: PartialEq>(values: &mut Vec<(EventId, T)>, event: EventId, value: T) -> bool {
    let is_new = values.last().is_none_or(|(_, last)| *last != value);
    values.extend(is_new.then_some((event, value)));
    is_new
}

impl<'t> Timeline<'t> {
    pub(crate) fn new(facts: &Facts<'t>) -> Self {
        let (trace, group_of) = (facts.trace(), clusters(facts.trace()));
        let mut timeline = Timeline {
            trace,
            peers: trace.peers().ids().map(|_| PeerHistory::default()).collect(),
            groups: (0..group_of.iter().max().map_or(0, |last| last + 1)).map(|_| Group::default()).collect(),
            group_of,
            active: FxHashMap::default(),
            progress: FxHashMap::default(),
        };
        let raft = [Kind::Role, Kind::TermChange, Kind::Vote, Kind::LogAppend, Kind::Commit, Kind::Apply];
        let writes = |peer, kinds: &[Kind]| kinds.iter().any(|kind| facts.coverage().peer(peer).writes(*kind));
        let mut is_member: Vec<_> = trace.peers().ids().map(|peer| writes(peer, &raft)).collect();
        let mut is_raft = vec![false; timeline.groups.len()];
        timeline.group_of.iter().zip(&is_member).for_each(|(group, member)| is_raft[*group as usize] |= member);
        // A voter that never got to do anything still counts toward the majority.
        for peer in crate::facts::trace::members::voters(trace).into_values().flatten() {
            is_member[peer.index()] = is_raft[timeline.group_of[peer.index()] as usize];
        }
        for peer in trace.peers().ids().filter(|peer| is_member[peer.index()]) {
            timeline.groups[timeline.group_of[peer.index()] as usize].peers.push(peer);
        }
        for event in trace.events_of(&[STATE_KINDS, &[Kind::Persist, Kind::Progress]].concat()) {
            let faulted = event.typed().map(|fault| PeerStates::affected(event, fault));
            for peer in faulted.as_deref().unwrap_or(event.peer().as_slice()) {
                if is_member[peer.index()] && timeline.update(*peer, event) {
                    let group = timeline.group_of[peer.index()];
                    timeline.groups[group as usize].changes.push(event.id());
                    for test in [None, trace.peers().scope(*peer).test] {
                        set(timeline.active.entry(test).or_default(), event.id(), group);
                    }
                }
            }
        }
        for group in timeline.groups.iter_mut().filter(|group| !group.peers.is_empty()) {
            group.peers.sort_by_key(|peer| trace.peers().id(*peer));
            group.divergences = facts.logs().divergences(&group.peers);
            group.term_decreases = facts.logs().term_decreases(&group.peers);
        }
        timeline
    }

    /// Records `event`, and returns whether it changes anything.
    fn update(&mut self, peer: PeerId, event: Event<'t>) -> bool {
        let history = &mut self.peers[peer.index()];
        let before = history.latest;
        let mut entries = 0;
        match event.body() {
            Body::Fault(_) => {}
            _ if before.supersedes(event) => return false,
            Body::Persist(_) if before.is_stopped => return false,
            Body::Persist(body) => {
                let old = history.disk.last().and_then(|(_, disk)| *disk);
                let term = body.durable_term.map(|term| term.0).or(old.and_then(|old| old.term));
                let disk = Disk {
                    term,
                    vote: match (Voted::of(event), old) {
                        (Voted::Unrecorded, Some(old)) if old.term == term => old.vote,
                        (vote, _) => vote,
                    },
                    last_index: body.last_index.map(|index| index.0).or(old.and_then(|old| old.last_index)),
                };
                return set(&mut history.disk, event.id(), Some(disk));
            }
            Body::Progress(body) => {
                let Some(follower) = body.of.and_then(|id| self.trace.peer_of(event, id)) else { return false };
                let values = self.progress.entry((peer, follower)).or_default();
                let term = before.term;
                let old = values.last().map(|(_, old)| *old).filter(|old| old.term == term).unwrap_or_default();
                let [next, matched] = [body.next, body.matched].map(|index| index.map(|index| index.0));
                return set(
                    values,
                    event.id(),
                    Progress { term, next: next.or(old.next), matched: matched.or(old.matched) },
                );
            }
            Body::PeerStart(_) if event.how_started() == Some("fresh") => history.disk.push((event.id(), None)),
            Body::LogAppend(body) => entries = body.entries.map_or(0, |entries| entries.len()),
            _ => {}
        }
        history.latest.update(event);
        if entries == 0 && before == (PeerState { changed: before.changed, ..history.latest }) {
            return false;
        }
        history.changes.push(event.id());
        history.replay_cost += entries.max(1);
        if history.replay_cost >= CHECKPOINT_INTERVAL {
            history.checkpoints.push((event.id(), history.latest));
            history.replay_cost = 0;
        }
        true
    }

    /// The groups that record Raft state.
    pub(crate) fn groups(&self) -> impl Iterator<Item = &Group> {
        self.groups.iter().filter(|group| !group.peers.is_empty())
    }

    pub(crate) fn scope(&self, group: &Group) -> PeerScope {
        self.trace.peers().scope(group.peers[0])
    }

    /// The group of the event's peer, or else the one in its test that changed last.
    pub(crate) fn group_at(&self, at: EventId) -> Option<&Group> {
        let event = ((at.0 as usize) < self.trace.len()).then(|| self.trace.event(at))?;
        let own = event.peer().map(|peer| &self.groups[self.group_of[peer.index()] as usize]);
        let active = |test| {
            let groups = self.active.get(&test)?;
            Some(&self.groups[value_at(groups, at).unwrap_or(groups[0].1) as usize])
        };
        // In a trace with only one test, peers may not name the test.
        let testless = || active(None).filter(|group| self.scope(group).test.is_none());
        own.filter(|group| !group.peers.is_empty()).or_else(|| active(event.test())).or_else(testless)
    }

    /// The state of `peer` just after `event`.
    pub(crate) fn state(&self, peer: PeerId, event: EventId) -> PeerState<'t> {
        let PeerHistory { changes, checkpoints, .. } = &self.peers[peer.index()];
        let checkpoint = checkpoints[..checkpoints.partition_point(|(at, _)| *at <= event)].last();
        let (since, mut state) = checkpoint.map(|(at, state)| (Some(*at), *state)).unwrap_or_default();
        let later = &changes[changes.partition_point(|change| Some(*change) <= since)..];
        later.iter().take_while(|change| **change <= event).for_each(|change| state.update(self.trace.event(*change)));
        state
    }

    pub(crate) fn disk(&self, peer: PeerId, event: EventId) -> Option<Disk> {
        value_at(&self.peers[peer.index()].disk, event).flatten()
    }

    /// What `leader` has recorded for `follower` in `term`, up to `event`.
    pub(crate) fn progress(
        &self,
        leader: PeerId,
        term: Option<u64>,
        follower: PeerId,
        event: EventId,
    ) -> Option<Progress> {
        value_at(self.progress.get(&(leader, follower))?, event).filter(|progress| progress.term == term)
    }
}

//! Commit and apply indexes: how far each peer came, and how far it had come before.

use std::collections::BTreeSet;

use peerscope_format::value::{Ids, LogIndex};
use peerscope_format::vocabulary::{Apply, Commit, Fault, Kind, PeerStart, Snapshot};

use crate::facts::Losses;
use crate::facts::trace::lives::{Lives, Turn};
use crate::model::{Dense, Event, EventId, PeerId, Trace};

/// What a peer did with its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// It moved its commit index.
    Commit,
    /// It applied an entry.
    Apply,
    /// It took over a leader's snapshot.
    Install,
    /// It compacted its log.
    Compact,
}

/// Up to which index a peer had come, and where it said so.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    /// The index.
    pub index: u64,
    /// The event; a `peer.start` for 0, where an incarnation begins.
    pub event: EventId,
}

/// One step of a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Advance {
    /// Whose.
    pub peer: PeerId,
    /// What it did.
    pub step: Step,
    /// Up to which index it is now.
    pub to: Mark,
    /// Where it was before in the same incarnation: its commit index; the last entry that it applied; the farther of
    /// both if it takes over a snapshot; its last snapshot. `None` if that is unknown.
    pub from: Option<Mark>,
    /// The farthest that it had committed before in the same incarnation; `None` if that is unknown.
    pub committed: Option<Mark>,
}

/// What all peers did with their logs.
#[derive(Debug, Default)]
pub(crate) struct Advances {
    /// In the trace's order, but for what was read back from disk.
    pub(crate) steps: Vec<Advance>,
    /// Who writes steps that do not say where they lead.
    pub(crate) unread: BTreeSet<PeerId>,
}

/// Where an incarnation is.
#[derive(Clone, Copy, Debug, Default)]
struct Now {
    committed: Option<Mark>,
    /// The largest of all commit indexes.
    farthest: Option<Mark>,
    applied: Option<Mark>,
    compacted: Option<Mark>,
}

/// All steps of a trace.
pub(crate) fn of(trace: &Trace, losses: &Losses) -> Advances {
    let mut lives = Lives::new(trace);
    let mut peers = vec![Now::default(); trace.peers().len()];
    let count = trace.count_of(&[Kind::Commit, Kind::Apply, Kind::Snapshot]);
    let mut advances = Advances { steps: Vec::with_capacity(count), ..Advances::default() };
    if count == 0 {
        return advances;
    }
    let kinds = [Kind::Commit, Kind::Apply, Kind::Snapshot, Kind::PeerStart, Kind::Fault, Kind::Lost];
    for event in trace.events_of(&kinds) {
        if event.kind() == Some(Kind::Lost) {
            losses.concerned(event).for_each(|peer| peers[peer.index()] = Now::default());
            continue;
        }
        if event.kind() == Some(Kind::Fault) {
            // Not everybody says when it starts again.
            if let Some(Fault { what: Some("crash" | "restart"), peers: Some(ids), .. }) = event.typed() {
                forget(trace, event, ids, &mut peers);
            }
            continue;
        }
        let Some(peer) = event.peer() else { continue };
        let now = &mut peers[peer.index()];
        match lives.turn(event) {
            Turn::Over => continue,
            Turn::Same => {}
            Turn::New => *now = Now::default(),
        }
        if event.kind() == Some(Kind::PeerStart) {
            let how = event.typed::<PeerStart<'_>>().and_then(|body| body.how);
            let begin = Some(Mark { index: 0, event: event.id() });
            let known = begin.filter(|_| how != Some("attached"));
            // A commit index may have been read back from the disk without a word.
            *now = Now {
                committed: known,
                applied: known,
                compacted: None,
                farthest: begin.filter(|_| how == Some("fresh")),
            };
            continue;
        }
        let Some((step, index)) = step(event, now) else {
            *now = Now::default();
            advances.unread.insert(peer);
            continue;
        };
        let (to, committed) = (Mark { index, event: event.id() }, now.farthest);
        let from = now.advance(step, to, event.restored());
        if !event.restored() {
            advances.steps.push(Advance { peer, step, to, from, committed });
        }
    }
    advances
}

fn step(event: Event<'_>, now: &mut Now) -> Option<(Step, u64)> {
    let (step, index) = match event.kind()? {
        Kind::Commit => (Step::Commit, event.typed::<Commit<'_>>()?.index?),
        Kind::Apply => (Step::Apply, event.typed::<Apply<'_>>()?.index?),
        Kind::Snapshot => {
            let Snapshot { last_index, how, .. } = event.typed()?;
            let step = match how {
                Some("installed") => Step::Install,
                Some("taken") => Step::Compact,
                _ => now.either(last_index?.0),
            };
            (step, last_index?)
        }
        _ => return None,
    };
    let LogIndex(index) = index;
    Some((step, index))
}

impl Now {
    /// What a snapshot up to `last` is of which nobody says whether it was taken or installed: nobody takes one of what it has
    /// not applied.
    fn either(&mut self, last: u64) -> Step {
        match self.applied {
            Some(applied) if last > applied.index => Step::Install,
            Some(_) => Step::Compact,
            None => {
                *self = Now::default();
                Step::Compact
            }
        }
    }

    /// Takes the step, and says where it led from.
    fn advance(&mut self, step: Step, to: Mark, is_restored: bool) -> Option<Mark> {
        match step {
            Step::Commit => {
                if self.farthest.is_none_or(|farthest| farthest.index < to.index) {
                    self.farthest = Some(to);
                }
                self.committed.replace(to)
            }
            Step::Apply => self.applied.replace(to),
            Step::Install => {
                let farther = self.committed.max(self.applied);
                let known = Some(to).filter(|_| !is_restored);
                *self = Now { committed: Some(to), applied: Some(to), compacted: Some(to), farthest: known };
                farther
            }
            Step::Compact => self.compacted.replace(to),
        }
    }
}

/// The incarnations of these peers are over.
fn forget(trace: &Trace, event: Event<'_>, ids: Ids<'_>, peers: &mut [Now]) {
    for peer in ids.iter().filter_map(|id| trace.peer_of(event, id)) {
        peers[peer.index()] = Now::default();
    }
}

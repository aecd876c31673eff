//! Lists every step in which a Raft peer commits, applies, installs a snapshot or compacts its log.
//!
//! Each step has the log index that the peer reached and the index that it had before. Detectors use the pair to find
//! an index that goes backwards or an entry that is skipped.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use peerscope_format::value::{Ids, LogIndex};
use peerscope_format::vocabulary::{Apply, Commit, Fault, Kind, Snapshot};
use peerscope_trace::model::packed::{Packed, Packer};
use peerscope_trace::model::{Dense, Event, EventId, PeerId, Trace};

use crate::facts::Losses;
use crate::facts::store::packed::offset_from;
use crate::facts::trace::lives::{Lives, Turn};

/// What a peer did with its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// It moved its commit index.
    Commit,
    /// It applied an entry.
    Apply,
    /// It installed a leader's snapshot.
    Install,
    /// It compacted its log.
    Compact,
}

/// A log index that a peer reached, and the event that recorded it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    /// The index.
    pub index: u64,
    /// The event. For index 0, this is the `peer.start` that began the incarnation.
    pub event: EventId,
}

/// One commit, apply or snapshot of a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Advance {
    /// The peer.
    pub peer: PeerId,
    /// What it did.
    pub step: Step,
    /// The index after the step.
    pub to: Mark,
    /// The index before the step, in the same incarnation; `None` if it is unknown.
    ///
    /// For a commit this is the previous commit index, and for an apply the last applied entry. For an installed
    /// snapshot it is the higher of those two, and for a compaction the previous snapshot.
    pub from: Option<Mark>,
    /// The highest index that the peer had committed earlier in the same incarnation; `None` if it is unknown.
    pub committed: Option<Mark>,
}

/// The commits, applies and snapshots of all peers, in packed form.
#[derive(Debug, Default)]
pub(crate) struct Advances {
    /// The steps in trace order, without those restored from disk. The columns are the peer (with the kind of step in
    /// its low two bits), and the event and index of `to`.
    steps: Packed<3>,
    /// Two columns each for `from` and `committed`: the distance in events before `to` plus one (0 if unknown), and the
    /// log index.
    before: Packed<4>,
    /// All steps in full, for [`Facts::advances`](crate::facts::Facts::advances), which returns a slice.
    expanded: OnceLock<Vec<Advance>>,
    /// The peers that recorded a step without its index.
    pub(crate) unread: BTreeSet<PeerId>,
}

const STEPS: [Step; 4] = [Step::Commit, Step::Apply, Step::Install, Step::Compact];

impl Advances {
    pub(crate) fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// All steps, in trace order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Advance> {
        self.steps.scan([0, 1, 2]).zip(self.before.scan([0, 1, 2, 3])).map(|([who, event, index], before)| {
            let mark =
                |distance: u64, index| Some(Mark { index, event: EventId((event - distance.checked_sub(1)?) as u32) });
            Advance {
                peer: PeerId((who >> 2) as u32),
                step: STEPS[who as usize % STEPS.len()],
                to: Mark { index, event: EventId(event as u32) },
                from: mark(before[0], before[1]),
                committed: mark(before[2], before[3]),
            }
        })
    }

    /// The steps of one kind.
    pub(crate) fn of(&self, step: Step) -> impl Iterator<Item = Advance> {
        self.iter().filter(move |advance| advance.step == step)
    }

    pub(crate) fn expanded(&self) -> &[Advance] {
        self.expanded.get_or_init(|| self.iter().collect())
    }
}

/// The current indexes of one incarnation of a peer.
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
    if trace.count_of(&[Kind::Commit, Kind::Apply, Kind::Snapshot]) == 0 {
        return Advances::default();
    }
    let (mut steps, mut before, mut unread) = (Packer::default(), Packer::default(), BTreeSet::new());
    let kinds = [Kind::Commit, Kind::Apply, Kind::Snapshot, Kind::PeerStart, Kind::Fault, Kind::Lost];
    for event in trace.events_of(&kinds) {
        if event.kind() == Some(Kind::Lost) {
            losses.concerned(event).for_each(|peer| peers[peer.index()] = Now::default());
            continue;
        }
        if event.kind() == Some(Kind::Fault) {
            // Not every peer records its restart, so forget its indexes here.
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
            let how = event.how_started();
            let begin = Some(Mark { index: 0, event: event.id() });
            let known = begin.filter(|_| how != Some("attached"));
            // A restarted peer may have restored its commit index from disk without recording that.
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
            unread.insert(peer);
            continue;
        };
        let (to, committed) = (Mark { index, event: event.id() }, now.farthest);
        let from = now.advance(step, to, event.restored());
        if !event.restored() {
            let distance = |mark: Option<Mark>| mark.map_or(0, |mark| offset_from(mark.event, Some(to.event)));
            let index_of = |mark: Option<Mark>| mark.map_or(index, |mark| mark.index);
            steps.push([u64::from(peer.0) << 2 | step as u64, to.event.0.into(), index]);
            before.push([distance(from), index_of(from), distance(committed), index_of(committed)]);
        }
    }
    Advances { steps: steps.finish(), before: before.finish(), expanded: OnceLock::new(), unread }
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
    /// Infers whether a snapshot up to `last` was taken or installed, when its event does not say. A peer cannot take a
    /// snapshot of entries that it has not applied.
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

    /// Applies the step and returns the index before it.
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

/// Resets the indexes of these peers, whose incarnations have ended.
fn forget(trace: &Trace, event: Event<'_>, ids: Ids<'_>, peers: &mut [Now]) {
    for peer in ids.iter().filter_map(|id| trace.peer_of(event, id)) {
        peers[peer.index()] = Now::default();
    }
}

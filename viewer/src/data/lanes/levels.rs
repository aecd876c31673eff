//! Builds the three step lines below a Raft peer's role on the timeline. They plot its last log index, its commit index
//! and its applied index over time.

use peerscope_trace::model::{Event, EventId, PeerId};
use peerscope_trace::vocabulary::{Body, Kind};

use super::material::Material;
use crate::data::lane::{Block, Look, Place, Track};

/// Appends the peer's step lines, unless its log was always empty.
pub(super) fn tracks(material: &Material<'_, '_>, peer: PeerId, tracks: &mut Vec<Track>) {
    let lines = [log(material, peer)].into_iter().chain(indexes(material, peer));
    let lines: Vec<Line> = lines.filter(|line| !line.blocks.is_empty()).collect();
    if lines.iter().all(|line| line.levels.iter().all(|level| *level == 0)) {
        return;
    }
    let losses = Losses::new(material, peer);
    for mut line in lines {
        line.blocks.iter_mut().for_each(|block| losses.cut(block));
        tracks.push(Track::new(Place::Levels, material.times, &line.blocks).with_levels(line.levels));
    }
}

/// A step line under construction.
struct Line {
    look: Look,
    blocks: Vec<Block>,
    levels: Vec<u32>,
}

impl Line {
    fn new(look: Look) -> Line {
        Line { look, blocks: Vec::new(), levels: Vec::new() }
    }

    /// Sets the line's value to `index` from `event` on.
    fn step(&mut self, event: EventId, index: u64) {
        let level = u32::try_from(index).unwrap_or(u32::MAX);
        if self.now() == Some(level) {
            return;
        }
        self.end(event);
        self.blocks.push(Block::new(event, None, self.look));
        self.levels.push(level);
    }

    /// Makes the line's value unknown from `event` on.
    fn end(&mut self, event: EventId) {
        let open = self.blocks.last_mut().filter(|last| last.end.is_none());
        open.into_iter().for_each(|last| last.end = Some(event.max(last.begin)));
    }

    /// The line's current value, if it is known.
    fn now(&self) -> Option<u32> {
        self.blocks.last().filter(|last| last.end.is_none()).and(self.levels.last().copied())
    }
}

/// Builds the line of the last log index, which keeps its value while the peer is down.
fn log(material: &Material<'_, '_>, peer: PeerId) -> Line {
    let mut line = Line::new(Look::LogLength);
    let first = material.role_events(peer).first().copied();
    for (event, length) in material.facts.logs().lengths(peer) {
        match (event.or(first), length) {
            (Some(event), Some(length)) => line.step(event, length),
            (Some(event), None) => line.end(event),
            (None, _) => {}
        }
    }
    line
}

/// Builds the lines of the commit index and the applied index. Both are lost when the peer stops.
fn indexes(material: &Material<'_, '_>, peer: PeerId) -> [Line; 2] {
    let (mut applied, mut committed) = (Line::new(Look::Applied), Line::new(Look::Committed));
    let mut incarnation = 0;
    for event in material.role_events(peer).iter().map(|event| material.trace.event(*event)) {
        // Late events of an older incarnation do not describe the peer's current state.
        if event.head().says_incarnation && event.incarnation() < incarnation {
            continue;
        }
        let has_restarted = event.incarnation() > incarnation;
        incarnation = incarnation.max(event.incarnation());
        if has_restarted || matches!(event.kind(), Some(Kind::PeerStart | Kind::PeerStop)) {
            applied.end(event.id());
            committed.end(event.id());
        }
        step(event, &mut applied, &mut committed);
    }
    [committed, applied]
}

fn step(event: Event<'_>, applied: &mut Line, committed: &mut Line) {
    // Most events of a peer do not change these indexes, and need not be decoded.
    if !matches!(event.kind(), Some(Kind::Commit | Kind::Apply | Kind::Snapshot)) {
        return;
    }
    let id = event.id();
    match event.body() {
        Body::Commit(body) => body.index.into_iter().for_each(|index| committed.step(id, index.0)),
        Body::Apply(body) => body.index.into_iter().for_each(|index| applied.step(id, index.0)),
        Body::Snapshot(body) if body.how == Some("installed") => {
            let Some(last) = body.last_index else { return };
            // Installing a snapshot never lowers an index.
            for line in [applied, committed] {
                line.step(id, last.0.max(line.now().unwrap_or(0).into()));
            }
        }
        _ => {}
    }
}

/// The gaps in the trace that may hide events of one peer.
struct Losses<'m, 'f, 't> {
    material: &'m Material<'f, 't>,
    peer: PeerId,
    own: Vec<EventId>,
}

impl<'m, 'f, 't> Losses<'m, 'f, 't> {
    fn new(material: &'m Material<'f, 't>, peer: PeerId) -> Self {
        let is_loss = |event: &EventId| material.trace.event(*event).kind() == Some(Kind::Lost);
        Losses { material, peer, own: material.turns(peer).iter().copied().filter(is_loss).collect() }
    }

    /// Ends `block` at the first gap within it, or at the last event up to which it is known.
    fn cut(&self, block: &mut Block) {
        let own = self.own.get(self.own.partition_point(|lost| *lost <= block.begin)).copied();
        let of_file = self.material.file_loss_after(self.material.trace.event(block.begin));
        let known = self.material.known_until(self.peer, block.begin, block.end);
        let ends = [own, of_file, known].into_iter().flatten().min();
        block.end = ends.filter(|cut| block.end.is_none_or(|end| *cut < end)).or(block.end);
    }
}

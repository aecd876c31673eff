//! The data model of one timeline row: a [`Lane`] consists of tracks, and a [`Track`] is a sequence of blocks.
//!
//! A [`Block`] is an interval, such as a wait or a lock hold, or a single event. It stores only its first event, its
//! last event and its style, in 5 to 9 bytes. Its times, text and owner are looked up from those events. The tracks of
//! a lane are overlaid or stacked within the row, and the blocks of a track are sorted by their first event.

mod ends;
mod look;
#[cfg(test)]
mod tests;

use peerscope_trace::model::{ChannelId, ClientId, EventId, LockId, PeerId, TaskId, TestId, Trace, VariableId};
use peerscope_trace::value::Term;

use self::ends::Ends;
pub use self::look::Look;
use crate::data::fold::{Fold, Piece};
pub use crate::time::axis::Times;
use crate::time::axis::partition;

/// An interval or a single event on a lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Block {
    /// The event that began it.
    pub begin: EventId,
    /// The event that ended it. Equals `begin` for a single event, and is `None` if the block is still open at the end
    /// of the trace.
    pub end: Option<EventId>,
    /// The kind of block.
    pub look: Look,
    /// The number of simultaneous waiters, values or holds, saturating at 255. It is 1 for other blocks.
    pub depth: u8,
}

impl Block {
    /// Creates a block from the event `begin` to the event `end`.
    pub fn new(begin: EventId, end: Option<EventId>, look: Look) -> Block {
        Block { begin, end, look, depth: 1 }
    }

    /// A block for a single event, without a duration.
    pub fn point(event: EventId, look: Look) -> Block {
        Block::new(event, Some(event), look)
    }
}

/// Where a track lies in its lane's row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Place {
    /// The upper part of the row, for the lane's main content. Several tracks may share it; later ones are drawn over
    /// earlier ones.
    Main,
    /// A thin strip below; 0 is the uppermost.
    Strip(u8),
    /// A strip below a peer's role, with a tick for each message that it sent. Lost messages have the lower half.
    Messages {
        /// Whether it has the lost ones.
        is_lost: bool,
    },
    /// A strip below that, with the holds of all the peer's locks.
    Locks,
    /// Marks for single events, drawn over the main part. Below a role they take the place of the locks,
    /// once the peer is expanded.
    Points,
}

impl Place {
    /// Whether the track only summarizes what other lanes and the arrows show.
    pub fn is_summary(self) -> bool {
        matches!(self, Place::Messages { .. } | Place::Locks)
    }
}

/// A sequence of blocks that are drawn on one line. It is stored in columns, with a level-of-detail index.
#[derive(Debug)]
pub struct Track {
    /// The track's position in its lane.
    pub place: Place,
    begins: Vec<EventId>,
    ends: Ends,
    /// The look of each block, or a single entry if all are equal.
    looks: Vec<Look>,
    /// The depth of each block. Empty if all are 1, or if the depths are stored as grades in `fold`.
    depths: Vec<u8>,
    /// The greatest depth if block heights are proportional to depth, otherwise 0.
    deepest: u8,
    /// The labels of each block, longest first. Empty if they follow from a block's events.
    labels: Vec<Vec<String>>,
    fold: Fold,
    /// For each role block, the event that recorded its term, or [`NO_TERM`]. Empty for other tracks.
    terms: Vec<u32>,
}

/// Marks a block whose term was not recorded.
const NO_TERM: u32 = u32::MAX;

/// The priority of a role when blocks that are too small to draw are merged.
fn weight(look: Look) -> u8 {
    match look {
        Look::TwoLeaders => 5,
        Look::Leader => 4,
        Look::Candidate => 3,
        Look::PreCandidate => 2,
        Look::Down => 1,
        _ => 0,
    }
}

impl Track {
    /// Creates a track from `blocks`, which must be sorted by their first events.
    pub fn new(place: Place, times: Times<'_>, blocks: &[Block]) -> Track {
        let depths = if blocks.iter().all(|block| block.depth == 1) {
            Vec::new()
        } else {
            blocks.iter().map(|block| block.depth).collect()
        };
        let alike = blocks.windows(2).all(|pair| pair[0].look == pair[1].look);
        let looks = blocks.iter().take(if alike { 1 } else { blocks.len() }).map(|block| block.look).collect();
        let mut track = Track {
            place,
            begins: blocks.iter().map(|block| block.begin).collect(),
            ends: Ends::new(blocks.iter().map(|block| (block.begin, block.end))),
            looks,
            depths,
            deepest: 0,
            labels: Vec::new(),
            fold: Fold::default(),
            terms: Vec::new(),
        };
        track.fold = Fold::new(track.len(), |index| track.times(times, index));
        track
    }

    /// Adds the event that recorded each role block's term. When blocks are merged, the role with the highest priority
    /// represents them, so a microsecond as leader is not hidden by the follower blocks around it.
    pub fn with_terms(mut self, recorded_by: Vec<Option<EventId>>) -> Track {
        self.terms = recorded_by.into_iter().map(|recorded_by| recorded_by.map_or(NO_TERM, |event| event.0)).collect();
        self.terms.resize(self.len(), NO_TERM);
        let grades = (0..self.len()).map(|index| weight(self.look(index))).collect();
        self.fold = self.fold.graded(grades);
        self
    }

    /// Makes each block's height proportional to its depth. When blocks are merged, the greatest depth is shown.
    pub fn with_heights(mut self) -> Track {
        let mut depths = std::mem::take(&mut self.depths);
        depths.resize(self.len(), 1);
        self.deepest = depths.iter().copied().max().unwrap_or(0);
        self.fold = self.fold.graded(depths);
        self
    }

    /// Adds the labels of each block, for blocks that describe a state which no single event records.
    pub fn with_labels(mut self, labels: Vec<Vec<String>>) -> Track {
        self.labels = labels;
        self
    }

    /// Returns the index of the block of `piece` that is nearest to the time `at`.
    pub fn nearest(&self, times: Times<'_>, piece: Piece, at: i64) -> usize {
        let first = piece.first as usize;
        let begun = partition(piece.count as usize, |offset| self.times(times, first + offset).0 <= at);
        let distance = |index: &usize| {
            let (begin, end) = self.times(times, *index);
            at.abs_diff(at.clamp(begin, end))
        };
        let neighbors = first + begun.saturating_sub(1)..first + (begun + 1).min(piece.count as usize);
        neighbors.min_by_key(distance).unwrap_or(first)
    }

    /// Returns the fraction of the track's height that `piece` fills. `block` represents the piece.
    pub fn level(&self, piece: Piece, block: Block) -> f32 {
        match (self.deepest, block.look) {
            (1.., Look::Stored | Look::Tasks) => f32::from(piece.grade) / f32::from(self.deepest),
            _ => 1.0,
        }
    }

    /// The term of the role at `index`.
    pub fn term(&self, trace: &Trace, index: usize) -> Option<Term> {
        let event = trace.event(self.term_event(index)?);
        event.term().or_else(|| event.guessed_term())
    }

    /// The event that recorded the term of the role at `index`.
    pub fn term_event(&self, index: usize) -> Option<EventId> {
        self.terms.get(index).filter(|event| **event != NO_TERM).map(|event| EventId(*event))
    }

    /// Returns the index of the block that represents `piece`. This is the first block whose role has the piece's
    /// grade, if one is among the first 64, and otherwise the longest block.
    pub fn standing_for(&self, piece: Piece) -> usize {
        const MAX_EXAMINED: usize = 64;
        let first = piece.first as usize;
        let mut few = first..(first + (piece.count as usize).min(MAX_EXAMINED)).min(self.len());
        let weightiest = few.find(|index| piece.grade > 0 && weight(self.look(*index)) == piece.grade);
        weightiest.unwrap_or(piece.longest as usize)
    }

    /// The number of blocks.
    pub fn len(&self) -> usize {
        self.begins.len()
    }

    /// Whether the track has no blocks.
    pub fn is_empty(&self) -> bool {
        self.begins.is_empty()
    }

    /// The block at `index`.
    ///
    /// # Panics
    /// Panics if `index` is out of bounds.
    pub fn block(&self, index: usize) -> Block {
        Block {
            begin: self.begins[index],
            end: self.end(index),
            look: self.look(index),
            depth: match self.deepest {
                0 => self.depths.get(index).copied().unwrap_or(1),
                _ => self.fold.grade(index),
            },
        }
    }

    #[inline]
    fn look(&self, index: usize) -> Look {
        if let [look] = self.looks[..] { look } else { self.looks[index] }
    }

    /// The start and end time of the block at `index`, in ns.
    #[inline]
    pub fn times(&self, times: Times<'_>, index: usize) -> (i64, i64) {
        let begin = times.at(self.begins[index]);
        let end = if self.ends.are_same() {
            begin
        } else if times.has_endings() {
            self.end_with_process(times, index)
        } else {
            times.end(self.end(index))
        };
        (begin, end.max(begin))
    }

    #[cold]
    fn end_with_process(&self, times: Times<'_>, index: usize) -> i64 {
        match self.look(index) {
            // Only these states outlast the process that has recorded them.
            Look::Down | Look::NoLeader => times.end(self.end(index)),
            _ => times.end_of(self.begins[index], self.end(index)),
        }
    }

    /// The event that ended the block at `index`.
    #[inline]
    fn end(&self, index: usize) -> Option<EventId> {
        self.ends.get(index, self.begins[index])
    }

    /// The level-of-detail index of the blocks.
    pub fn fold(&self) -> &Fold {
        &self.fold
    }
}

/// What a lane is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Subject {
    /// The phases of a test, and its faults.
    Test(Option<TestId>),
    /// Who leads a cluster.
    Leaders,
    /// A peer's role and term, its Raft events, and a summary of its messages and locks.
    Role(PeerId),
    /// Successive tasks, identified by the first.
    Tasks(TaskId),
    /// The summary of the overlapping tasks of one spawn site.
    Site {
        /// How many of the following lanes fold into it.
        lanes: u32,
    },
    /// Events of a peer that name no task.
    Untasked(Option<PeerId>),
    /// Instances of one lock that are never in use at once, identified by the first.
    Lock(LockId),
    /// Successive channels, identified by the first.
    Channel(ChannelId),
    /// Successive shared variables, identified by the first.
    Variable(VariableId),
    /// The operations of clients that are active one after another, named by the first.
    Client(ClientId),
}

/// One row of the timeline.
#[derive(Debug)]
pub struct Lane {
    /// What the lane shows.
    pub subject: Subject,
    /// The label to the left of the row.
    pub label: String,
    /// The label's tooltip.
    pub about: String,
    /// Its tracks, in the order in which they are drawn.
    pub tracks: Vec<Track>,
}

impl Lane {
    /// The term of `block`, if this is a role lane: the last term that the peer recorded, or a single event's own term.
    pub fn term(&self, trace: &Trace, block: Block) -> Option<Term> {
        if !matches!(self.subject, Subject::Role(_)) {
            return None;
        }
        let of_role = |track: &Track| {
            // Two blocks begin at the same event if a role is unknown right after it starts, so compare the ends too.
            let first = track.begins.partition_point(|begin| *begin < block.begin);
            let own = (first..track.terms.len()).take_while(|index| track.begins[*index] == block.begin);
            own.into_iter().find(|index| track.end(*index) == block.end).map(|index| track.term(trace, index))
        };
        self.tracks.iter().find_map(of_role).unwrap_or_else(|| trace.event(block.begin).term())
    }

    /// The labels that were stored with `block`, if its track has any.
    pub fn stored_labels(&self, block: Block) -> Option<&[String]> {
        self.tracks.iter().filter(|track| !track.labels.is_empty()).find_map(|track| {
            let first = track.begins.partition_point(|begin| *begin < block.begin);
            let mut own = (first..track.len()).take_while(|index| track.begins[*index] == block.begin);
            own.find(|index| track.block(*index) == block).map(|index| track.labels[index].as_slice())
        })
    }

    /// Whether it has a track at a place for which `is_wanted` holds.
    pub fn has(&self, is_wanted: impl Fn(Place) -> bool) -> bool {
        self.tracks.iter().any(|track| is_wanted(track.place))
    }

    /// How many strips it has below its main part.
    pub fn strips(&self) -> usize {
        let strips = self.tracks.iter().filter_map(|track| match track.place {
            Place::Strip(strip) => Some(usize::from(strip) + 1),
            _ => None,
        });
        strips.max().unwrap_or(0)
    }
}

//! The data model of one timeline row: a [`Lane`] consists of tracks, and a [`Track`] is a sequence of blocks.
//!
//! A [`Block`] is an interval, such as a wait or a lock hold, or a single event. It stores only its first event, its
//! last event and its style, in 5 to 9 bytes. Its times, text and owner are looked up from those events. The tracks of
//! a lane are overlaid or stacked within the row, and the blocks of a track are sorted by their first event.

mod ends;
mod look;
#[cfg(test)]
mod tests;

use std::iter;

use peerscope_detect::finding::Severity;
use peerscope_trace::model::{ChannelId, ClientId, EventId, LockId, PeerId, TaskId, TestId, Trace, VariableId};
use peerscope_trace::value::Term;

use self::ends::Ends;
pub use self::look::Look;
use crate::data::fold::{Fold, Piece};
pub use crate::time::axis::Times;
use crate::time::axis::partition;
use crate::time::timescale::Span;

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
    /// Step lines below the main part, which plot a peer's log length, commit index and applied index.
    Levels,
    /// Marks for single events, drawn over the main part. On a role lane they are drawn below everything else.
    Points,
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
    /// The log index that each block plots. Empty unless the track is at [`Place::Levels`].
    levels: Vec<u32>,
    fold: Fold,
    /// For each role block, the event that recorded its term, or [`NO_TERM`]. Empty for other tracks.
    terms: Vec<u32>,
    /// Whether any blocks overlap, as happens with deeply nested holds or with inconsistent clocks.
    overlaps: bool,
}

/// Marks a block whose term was not recorded.
const NO_TERM: u32 = u32::MAX;

/// The priority of a role when blocks that are too small to draw are merged.
fn weight(look: Look) -> u8 {
    match look {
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
            levels: Vec::new(),
            fold: Fold::default(),
            terms: Vec::new(),
            overlaps: blocks.windows(2).any(|pair| pair[0].end.is_none_or(|end| end > pair[1].begin)),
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

    /// Adds a log index for each block, which sets its height. A block whose index is lower than that of the adjoining
    /// block before it gets a grade, so that a decrease is visible at every zoom level.
    pub fn with_levels(mut self, levels: Vec<u32>) -> Track {
        let decreases =
            |(index, pair): (usize, &[u32])| pair[1] < pair[0] && self.end(index) == Some(self.begins[index + 1]);
        let grades = iter::once(0).chain(levels.windows(2).enumerate().map(|pair| u8::from(decreases(pair)))).collect();
        self.fold = self.fold.graded(grades);
        self.levels = levels;
        self.levels.shrink_to_fit();
        self
    }

    /// The log index that the block at `index` plots, if this track plots one.
    pub fn level(&self, index: usize) -> Option<u32> {
        self.levels.get(index).copied()
    }

    /// The latest log index known at time `at`, in ns.
    pub fn level_at(&self, times: Times<'_>, at: i64) -> Option<u32> {
        let known = partition(self.levels.len(), |index| times.at(self.begins[index]) <= at);
        known.checked_sub(1).map(|last| self.levels[last])
    }

    /// Returns the lowest and highest log index in `visible`, from a sample of its blocks that includes the first and
    /// the last.
    pub fn levels_in(&self, times: Times<'_>, visible: Span) -> Option<(u32, u32)> {
        const MAX_EXAMINED: usize = 16;
        let since = |at: i64| partition(self.levels.len(), |index| times.at(self.begins[index]) < at);
        let (next, past_end) = (since(visible.begin), since(visible.end));
        // A block that began before `visible` may extend into it.
        let lasts = next.checked_sub(1).filter(|last| self.times(times, *last).1 > visible.begin);
        let some = (next..past_end).step_by((past_end.saturating_sub(next) / MAX_EXAMINED).max(1));
        let last = past_end.checked_sub(1).filter(|last| *last >= next);
        let seen = lasts.into_iter().chain(some).chain(last).map(|index| self.levels[index]);
        seen.fold(None, |range, level| {
            let (low, high) = range.unwrap_or((level, level));
            Some((low.min(level), high.max(level)))
        })
    }

    /// Returns the depth of `piece` and the fraction of the track's height that it fills. `block` represents the piece.
    pub fn depth(&self, piece: Piece, block: Block) -> (u8, f32) {
        match (self.deepest, block.look) {
            (1.., Look::Stored | Look::Tasks) => (piece.grade, f32::from(piece.grade) / f32::from(self.deepest)),
            _ => (block.depth, 1.0),
        }
    }

    /// The term of the role at `index`.
    pub fn term(&self, trace: &Trace, index: usize) -> Option<Term> {
        let recorded_by = *self.terms.get(index)?;
        if recorded_by == NO_TERM { None } else { trace.event(EventId(recorded_by)).term() }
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
            // Only this state outlasts the process that has recorded it.
            Look::Down => times.end(self.end(index)),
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

    /// Marks each block that a witness began or ended with at least that witness's severity. `witnesses` must be sorted
    /// by event.
    pub fn mark(&mut self, witnesses: &[(EventId, Severity)]) {
        for (event, severity) in witnesses {
            let first = self.begins.partition_point(|begin| begin < event);
            let own = self.begins[first..].iter().take_while(|begin| *begin == event).count();
            (first..first + own).for_each(|index| self.fold.mark(index, *severity));
            // Unless blocks overlap, only the immediately preceding block can end at `event`.
            let before = first.checked_sub(1).filter(|_| !self.overlaps);
            if let Some(index) = before.filter(|index| self.end(*index) == Some(*event)) {
                self.fold.mark(index, *severity);
            }
        }
        for index in 0..if self.overlaps && !witnesses.is_empty() { self.len() } else { 0 } {
            let witness = |end| witnesses.binary_search_by_key(&end, |(event, _)| *event).ok();
            if let Some(place) = self.end(index).and_then(witness) {
                self.fold.mark(index, witnesses[place].1);
            }
        }
    }
}

/// What a lane is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Subject {
    /// The phases of a test, and its faults.
    Test(Option<TestId>),
    /// A peer's role and term, and its Raft events, such as votes and log changes.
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
    /// A lock.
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

    /// How many strips it has below its main part.
    pub fn strips(&self) -> usize {
        let strips = self.tracks.iter().filter_map(|track| match track.place {
            Place::Strip(strip) => Some(usize::from(strip) + 1),
            Place::Main | Place::Levels | Place::Points => None,
        });
        strips.max().unwrap_or(0)
    }
}

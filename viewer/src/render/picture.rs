//! Computes a [`Picture`]: everything that one frame of the timeline shows, with screen coordinates in points.
//!
//! A picture is plain data that is built before anything is painted, so it can be tested without a window. Its size is
//! bounded by the number of pixels, not by the number of events.

mod arrows;
mod axis;
mod blocks;
mod bundles;
mod crowds;
mod exits;
mod focus;
mod hatches;
mod hit;
mod kept;
mod levels;
mod marks;
mod overview;
mod past;
mod quiet;
mod shades;
mod share;
#[cfg(test)]
mod tests;
mod ties;
mod way;

pub use self::bundles::{Bundle, Strand};
pub use self::focus::{Focus, Link};
pub use self::kept::Kept;
pub use self::past::Past;
pub use self::shades::Shade;
pub use self::way::Stop;
use peerscope_analyzer::detect::finding::Severity;
use peerscope_analyzer::model::{EventId, Trace};

use crate::data::fold::Piece;
use crate::data::lane::Look;
use crate::data::scene::{Fate, Scene, Tie};
use crate::render::layout::{Layout, RowOf, middle};
use crate::time::axis::Times;
pub use crate::time::timescale::Tick;
use crate::time::timescale::{Span, TimeScale};

/// The maximum numbers of blocks and arrows in a picture, including the time just outside the view. With labels,
/// patterns and arrowheads, they make fewer than 15,000 shapes.
const MOST_BLOCKS: usize = 6_000;
const MOST_ARROWS: usize = 2_400;

/// The visible part of the timeline, and its position on the screen.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Viewport {
    /// Time to pixels; its strip is that of the blocks, without the labels at the left.
    pub scale: TimeScale,
    /// The upper edge of the strip, in points on the screen.
    pub top: f32,
    /// The height of the strip, in points.
    pub height: f32,
    /// How far the rows are scrolled down, in points.
    pub scroll: f64,
}

/// A block, or a merged run of blocks, with its screen position.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Placed {
    /// The lane.
    pub lane: u32,
    /// The track in the lane.
    pub track: u16,
    /// Which blocks.
    pub piece: Piece,
    /// How the longest of them looks.
    pub look: Look,
    /// Left edge, in points, not left of the strip.
    pub left: f32,
    /// Right edge, in points, not right of the strip.
    pub right: f32,
    /// Upper edge.
    pub top: f32,
    /// Lower edge.
    pub bottom: f32,
    /// Whether it goes on where the trace ends: nothing in the trace ended it.
    pub open: bool,
    /// For roles: the term, which gives the colour. 0 = unknown.
    pub term: u64,
    /// The number of simultaneous waiters, readers or buffered values; 1 for other blocks.
    pub depth: u8,
    /// The share of its height that is filled, from the bottom. It is below 1 for a channel that is not at its peak,
    /// and for a peer whose log lags behind others in its cluster.
    pub level: f32,
}

impl Placed {
    /// How high it is filled, as a height on the screen.
    pub fn filled_to(&self) -> f32 {
        self.bottom - (self.bottom - self.top) * self.level.clamp(0.0, 1.0)
    }
}

/// A row, with its screen position.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Row {
    /// What it shows.
    pub of: RowOf,
    /// Upper edge, in points on the screen.
    pub top: f32,
    /// Height, in points.
    pub height: f32,
}

/// A message, or several merged messages of one route, with its screen position.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Arrow {
    /// The route, as a number for [`Scene::route`].
    pub route: u32,
    /// Which legs.
    pub piece: Piece,
    /// What became of it; the worst of a bundle.
    pub fate: Fate,
    /// Whether it is a reply; of a bundle, whether its longest is.
    pub is_reply: bool,
    /// Where it was sent.
    pub from: (f32, f32),
    /// Where it arrived; of one that never did, a short way towards whom it was for.
    pub to: (f32, f32),
    /// Whether it arrived at all.
    pub arrived: bool,
    /// The number of other undelivered or cut messages that this arrow represents, because their ends would overlap its
    /// own.
    pub others: u32,
    /// The end that is on a hidden lane, if any. Only a stub at the other end is then drawn.
    pub cut: Option<Cut>,
}

/// The end of a message that is on a hidden lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cut {
    /// What stands there.
    pub event: EventId,
    /// Whether it was sent there, not received.
    pub is_sender: bool,
}

/// A hatched area that marks missing events: one gap, or several that are too close to draw separately.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Hatch {
    /// Which, or the first of several: a place in [`Scene::missing`].
    pub missing: u32,
    /// How many.
    pub count: u32,
    /// Whether they may be missing anywhere there, rather than are known to be.
    pub is_faint: bool,
    /// Edges in points: left, top, right, bottom.
    pub rect: [f32; 4],
}

/// The marker of a witness, an event that a finding cites.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Marker {
    /// The event.
    pub event: EventId,
    /// Its number in the proof of the selected finding, from 1; `None` for a witness of another finding.
    pub number: Option<u32>,
    /// How bad the finding is.
    pub severity: Severity,
    /// Where, in points: its moment, and the middle of its row.
    pub at: (f32, f32),
    /// Where its number stands: at its moment, or beside it if another number stands there.
    pub disc: (f32, f32),
}

/// The radius of the disc on which a witness' number stands, in points.
pub const DISC: f32 = 9.0;

/// The point where an arrow leaves the view, because its other end is earlier, later or on a hidden lane.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Exit {
    /// The message: a place in [`Picture::arrows`].
    pub arrow: usize,
    /// Where it crosses the left or right edge, or is cut, in points.
    pub at: (f32, f32),
    /// The end that is not visible.
    pub event: EventId,
}

/// A witness of the selected finding that is above or below of what is visible.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Beyond {
    /// The event.
    pub event: EventId,
    /// Its number in the proof, from 1.
    pub number: u32,
    /// Its moment, in points.
    pub x: f32,
    /// Whether its row is below the strip, not above.
    pub is_below: bool,
}

/// A stretch without any event, in its place.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Quiet {
    /// Left edge, in points, not left of the strip.
    pub left: f32,
    /// Right edge, in points, not right of the strip.
    pub right: f32,
    /// How long all of it is, in ns.
    pub length: i64,
}

/// An idle period that the compressed axis skips.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Break {
    /// Left edge, in points, not left of the strip.
    pub left: f32,
    /// Right edge, in points, not right of the strip.
    pub right: f32,
    /// How long nothing happened, in ns.
    pub length: i64,
}

/// The contents of one frame of the timeline.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Picture {
    /// The visible rows, from top to bottom.
    pub rows: Vec<Row>,
    /// The blocks, row by row, in the order in which they are drawn.
    pub blocks: Vec<Placed>,
    /// The messages.
    pub arrows: Vec<Arrow>,
    /// The messages that are too dense to draw as arrows.
    pub bundles: Vec<Bundle>,
    /// The lines between tasks: those of the selection, and all others if there is room.
    pub ties: Vec<TieLine>,
    /// Where some messages lead on.
    pub exits: Vec<Exit>,
    /// Where peers are down or unreachable.
    pub shades: Vec<Shade>,
    /// What is missing.
    pub hatches: Vec<Hatch>,
    /// The witnesses.
    pub markers: Vec<Marker>,
    /// Those of the selected finding to which one has to scroll.
    pub beyond: Vec<Beyond>,
    /// What the selected finding shows of itself.
    pub focus: Focus,
    /// The causal chain of the selected event, starting at that event.
    pub way: Vec<Stop>,
    /// The parts that are in the selected event's causal past, if everything else is dimmed.
    pub past: Option<Past>,
    /// The time axis.
    pub ticks: Vec<Tick>,
    /// Where it leaves out idle time, if that is wide enough to be seen; from left to right.
    pub breaks: Vec<Break>,
    /// Where nothing happens, if that is more than a third of what is visible.
    pub quiet: Option<Quiet>,
    /// Where the trace ends, if that is visible.
    pub end: Option<f32>,
    /// Whether the trace ends there though the program may have gone on.
    pub stops_early: bool,
}

/// A line between two tasks for a spawn, a wakeup or a handoff, with its screen position.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TieLine {
    /// The two events.
    pub tie: Tie,
    /// Where it was done, in points; it may lie outside of the strip.
    pub from: (f32, f32),
    /// Where it led to.
    pub to: (f32, f32),
    /// Whether an end lies on a lane of what is selected.
    pub is_own: bool,
}

/// The selection and the display options, which decide what a picture highlights, dims and hides.
#[derive(Clone, Copy, Debug, Default)]
pub struct Emphasis<'a> {
    /// The witnesses of the selected finding, in the order of its proof.
    pub witnesses: &'a [EventId],
    /// The witnesses of its consequences, whose lanes are not dimmed.
    pub related: &'a [EventId],
    /// Pairs of a witness that waits for a lock, and the acquisition by the lock's holder.
    pub links: &'a [(EventId, EventId)],
    /// The witnesses of what the finding led to next, and their links: they stand out as well, but less.
    pub effects: &'a [EventId],
    /// Their links.
    pub effect_links: &'a [(EventId, EventId)],
    /// The selected event.
    pub event: Option<EventId>,
    /// What happened before it.
    pub past: Option<&'a crate::analysis::past::Past>,
    /// Whether everything outside that past is dimmed.
    pub only_past: bool,
    /// The selected finding's severity. Its numbered markers use it, even if a worse finding cites the same event.
    pub severity: Option<Severity>,
    /// Whether no message is to be seen.
    pub hides_messages: bool,
    /// Whether routine heartbeats are left out.
    pub hides_heartbeats: bool,
    /// Whether the lines between tasks are hidden.
    pub hides_ties: bool,
    /// Whether the trace stops before the program did: what is open at its end may have ended.
    pub stops_early: bool,
}

impl Picture {
    /// Computes the part of `scene` that is visible in `viewport`. `kept` is a cache from earlier frames, which affects
    /// only the speed.
    pub fn new(
        trace: &Trace,
        scene: &Scene,
        layout: &Layout,
        viewport: Viewport,
        emphasis: Emphasis<'_>,
        kept: &mut Kept,
    ) -> Picture {
        kept.renew(scene, trace);
        let (times, hides_heartbeats) = (scene.times(trace).with_table(&kept.times), emphasis.hides_heartbeats);
        let mut view = View { trace, scene, times, layout, viewport, peers: Vec::new(), hides_heartbeats };
        view.peers = arrows::peers(&view);
        let rows: Vec<Row> = view.rows().collect();
        let (left, right) = viewport.scale.edges();
        let end = viewport.scale.x(scene.span.end);
        let blocks = blocks::place(&view, &rows, &mut kept.blocks);
        let mut arrows = if emphasis.hides_messages { Vec::new() } else { arrows::place(&view, &mut kept.arrows) };
        let bundles = match emphasis.hides_messages {
            true => Vec::new(),
            false => bundles::place(&view, &mut kept.bundles, &mut arrows),
        };
        let arrows = crowds::thin(arrows);
        let mut focus = Focus::new(&view, emphasis, &blocks, &arrows);
        let exits = exits::exits(&view, &arrows, &focus);
        let past = emphasis.past.filter(|_| emphasis.only_past).map(|past| Past::new(&view, past, &blocks, &arrows));
        if let Some(past) = &past {
            // Whoever selects an event wants to know of that, not of the finding by which he came to it.
            focus.lanes.clone_from(&past.lanes);
        }
        Picture {
            exits,
            way: emphasis.past.map_or_else(Vec::new, |past| way::way(&view, past)),
            past,
            focus,
            blocks,
            arrows,
            bundles,
            ties: ties::place(&view, emphasis),
            shades: shades::place(&view, &rows, &mut kept.shades),
            hatches: hatches::hatches(&view, &rows),
            markers: marks::markers(&view, &rows, emphasis),
            beyond: marks::beyond(&view, emphasis),
            ticks: axis::ticks(&view),
            breaks: axis::breaks(&view),
            quiet: quiet::quiet(&view),
            end: (left <= end && end <= right).then_some(end),
            stops_early: emphasis.stops_early,
            rows,
        }
    }
}

impl Picture {
    /// Whether the block at this index is dimmed, because it is unrelated to the selected finding or event.
    pub fn steps_back(&self, block: usize) -> bool {
        let is_later = self.past.as_ref().is_some_and(|past| past.later.contains(&block));
        is_later || self.blocks.get(block).is_some_and(|block| self.focus.steps_back(block.lane))
    }
}

/// What the parts of a picture are made from.
struct View<'a> {
    trace: &'a Trace,
    scene: &'a Scene,
    times: Times<'a>,
    layout: &'a Layout,
    viewport: Viewport,
    /// By peer: where it is.
    peers: Vec<arrows::Whereabouts>,
    hides_heartbeats: bool,
}

impl View<'_> {
    fn rows(&self) -> impl Iterator<Item = Row> {
        let scroll = self.viewport.scroll;
        let rows = self.layout.visible(scroll, scroll + f64::from(self.viewport.height));
        rows.iter().map(|row| Row { of: row.of, top: self.on_screen(row.top), height: row.height })
    }

    /// A height in the layout, as one on the screen; it may lie outside of the strip.
    fn on_screen(&self, y: f64) -> f32 {
        (f64::from(self.viewport.top) + y - self.viewport.scroll) as f32
    }

    /// Where the lane's events stand on the screen.
    fn middle_of(&self, lane: usize) -> Option<f32> {
        let row = self.layout.row_of_lane(lane)?;
        Some(self.on_screen(row.top + f64::from(middle(self.scene, row.of, row.height))))
    }

    /// Where a lane would stand on the screen that is not to be seen.
    fn gap_of(&self, lane: usize) -> Option<f32> {
        self.layout.gap_of_lane(lane).map(|y| self.on_screen(y))
    }

    /// Upper and lower edge of the strip on the screen.
    fn strip(&self) -> (f32, f32) {
        (self.viewport.top, self.viewport.top + self.viewport.height)
    }

    fn visible(&self) -> Span {
        self.viewport.scale.visible
    }
}

/// The data of the overview bar: the activity and the worst severity in each column of the whole trace.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Overview {
    /// By column from left to right: how many blocks and messages began there.
    pub counts: Vec<u32>,
    /// By column: the worst severity of a witness there.
    pub worst: Vec<Option<Severity>>,
}

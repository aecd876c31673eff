//! What one frame shows of the timeline, computed before anything is painted: plain data in points, testable without a
//! window, its size bounded by the pixels and not by the events.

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

/// The most blocks and the most arrows of a picture and of the time right beside it. With words, patterns and heads of arrows they
/// make less than 15,000 shapes.
const MOST_BLOCKS: usize = 6_000;
const MOST_ARROWS: usize = 2_400;

/// What of the timeline is to be shown.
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

/// A block, or a folded run of them, in its place.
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
    /// How many at once (queues, readers, values in a channel); 1 otherwise.
    pub depth: u8,
    /// Which part of its height is filled, from below: less than 1 for a channel that once had more values, and for a peer that
    /// is not as far with its log as others of its cluster are.
    pub level: f32,
}

impl Placed {
    /// How high it is filled, as a height on the screen.
    pub fn filled_to(&self) -> f32 {
        self.bottom - (self.bottom - self.top) * self.level.clamp(0.0, 1.0)
    }
}

/// A row in its place.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Row {
    /// What it shows.
    pub of: RowOf,
    /// Upper edge, in points on the screen.
    pub top: f32,
    /// Height, in points.
    pub height: f32,
}

/// A message, or a bundle of messages of one route, in its place.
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
    /// How many more messages it stands for that never arrived either, or are cut as well, and whose ends would lie on or beside
    /// its own.
    pub others: u32,
    /// If one end is on a lane that is not to be seen: which. Then only a short piece is drawn, at the other.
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

/// A stretch in which events are missing, or several that are too near to each other to be told apart.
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

/// A witness.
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

/// Where a message leads on of which one end is visible, and the other earlier, later or on a hidden lane.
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

/// Where the time axis leaves out that nothing happened.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Break {
    /// Left edge, in points, not left of the strip.
    pub left: f32,
    /// Right edge, in points, not right of the strip.
    pub right: f32,
    /// How long nothing happened, in ns.
    pub length: i64,
}

/// What one frame shows.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Picture {
    /// The visible rows, from top to bottom.
    pub rows: Vec<Row>,
    /// The blocks, row by row, in the order in which they are drawn.
    pub blocks: Vec<Placed>,
    /// The messages.
    pub arrows: Vec<Arrow>,
    /// Those that are too many to be told apart: they are no arrows.
    pub bundles: Vec<Bundle>,
    /// What tasks did for each other: that of what is selected, and all where there is room.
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
    /// The way by which it came to the selected event, from that back.
    pub way: Vec<Stop>,
    /// What of it happened before the selected event, if all else steps back.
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

/// What one task did for another, in its place.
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

/// What is selected and so stands out.
#[derive(Clone, Copy, Debug, Default)]
pub struct Emphasis<'a> {
    /// The witnesses of the selected finding, in the order of its proof.
    pub witnesses: &'a [EventId],
    /// The witnesses of what follows from it: their lanes do not step back.
    pub related: &'a [EventId],
    /// From witnesses that wait to what began that which they wait for.
    pub links: &'a [(EventId, EventId)],
    /// The witnesses of what the finding led to next, and their links: they stand out as well, but less.
    pub effects: &'a [EventId],
    /// Their links.
    pub effect_links: &'a [(EventId, EventId)],
    /// The selected event.
    pub event: Option<EventId>,
    /// What happened before it.
    pub past: Option<&'a crate::analysis::past::Past>,
    /// Whether all else steps back.
    pub only_past: bool,
    /// How bad the selected finding is: an event may bear witness to worse ones too, but its number is that of this one.
    pub severity: Option<Severity>,
    /// Whether no message is to be seen.
    pub hides_messages: bool,
    /// Whether routine heartbeats are left out.
    pub hides_heartbeats: bool,
    /// Whether it is not to be seen what tasks do for each other.
    pub hides_ties: bool,
    /// Whether the trace stops before the program did: what is open at its end may have ended.
    pub stops_early: bool,
}

impl Picture {
    /// What `viewport` shows of `scene`. It is made faster of what pictures before it `kept`, and the same without.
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
    /// Whether the block at that place steps back: the selected finding, or event, has nothing to do with it.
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

/// Folded history of a whole trace for the overview: by column, the events and the worst severity.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Overview {
    /// By column from left to right: how many blocks and messages began there.
    pub counts: Vec<u32>,
    /// By column: the worst severity of a witness there.
    pub worst: Vec<Option<Severity>>,
}

//! Computes a [`Picture`]: everything that one frame of the timeline shows, with screen coordinates in points.
//!
//! A picture is plain data that is built before anything is painted, so it can be tested without a window. Its size is
//! bounded by the number of pixels, not by the number of events.

mod arrows;
mod axis;

mod blocks;

mod exits;
mod focus;
mod hatches;
mod hit;
mod kept;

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

pub use self::arrows::{Arrow, Cut, Reason};
pub use self::focus::{Focus, Link};
pub use self::kept::Kept;
pub use self::past::Past;
pub use self::shades::Shade;
pub use self::way::Stop;
use peerscope_detect::finding::Severity;
use peerscope_trace::model::{EventId, Trace};

use crate::data::fold::Piece;
use crate::data::lane::{Look, Place, Subject};
use crate::data::scene::{Scene, Tie};
use crate::render::layout::{Layout, RowOf, extent, middle};
use crate::time::axis::Times;
pub use crate::time::timescale::Tick;
use crate::time::timescale::{Span, TimeScale};

/// The maximum number of blocks on lanes below the headings, including the time just outside the view. With their
/// labels, they make fewer than 15,000 shapes.
const MOST_BLOCKS: usize = 6_000;

/// The visible part of the timeline, and its position on the screen.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Viewport {
    /// Maps time to x coordinates in the strip, which excludes the lane labels at the left.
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
    /// The blocks that it covers.
    pub piece: Piece,
    /// The kind of the block that represents them.
    pub look: Look,
    /// Left edge, in points, not left of the strip.
    pub left: f32,
    /// Right edge, in points, not right of the strip.
    pub right: f32,
    /// Upper edge.
    pub top: f32,
    /// Lower edge.
    pub bottom: f32,
    /// Whether it is still open when the trace ends.
    pub open: bool,

    /// The share of its height that is filled, from the bottom. It is below 1 for a channel that is not at its peak.
    pub level: f32,
}

impl Placed {
    /// Whether it marks single events.
    pub fn is_point(&self) -> bool {
        use Look::{Failed, Fault, Invariant, Line, Log, Lost, Other, Read, ReplyUsed, Sent, Term, Vote, Write};
        match self.look {
            Vote | Log | Term | Line | ReplyUsed | Invariant | Read | Write | Other | Sent | Lost => true,
            Fault | Failed => !self.open && self.piece.busy == 0,
            _ => false,
        }
    }

    /// The y coordinate of the top of the filled part.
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

/// A hatched area that marks missing events: one gap, or several that are too close to draw separately.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Hatch {
    /// The index of the first gap in [`Scene::missing`].
    pub missing: u32,
    /// The number of gaps.
    pub count: u32,
    /// Whether events may be missing anywhere in the area, rather than at a known position.
    pub is_faint: bool,
    /// Edges in points: left, top, right, bottom.
    pub rect: [f32; 4],
}

/// The marker of a witness, an event that a finding cites.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Marker {
    /// The event.
    pub event: EventId,
    /// Its 1-based number among the selected finding's witnesses, or `None` for a witness of another finding.
    pub number: Option<u32>,
    /// The finding's severity.
    pub severity: Severity,
    /// The event's position, in points: at its time, in the middle of its row.
    pub at: (f32, f32),
    /// The position of the numbered disc, which is moved aside if it would cover another.
    pub disc: (f32, f32),
}

/// The radius of a witness's numbered disc, in points.
pub const DISC: f32 = 9.0;

/// The point where an arrow leaves the view, because its other end is earlier, later or on a hidden lane.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Exit {
    /// The message's index in [`Picture::arrows`].
    pub arrow: usize,
    /// Where it crosses the left or right edge, or is cut, in points.
    pub at: (f32, f32),
    /// The end that is not visible.
    pub event: EventId,
}

/// A witness of the selected finding whose row is scrolled out of view.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Beyond {
    /// The event.
    pub event: EventId,
    /// Its 1-based number among the witnesses.
    pub number: u32,
    /// Its x coordinate, in points.
    pub x: f32,
    /// Whether its row is below the strip, not above.
    pub is_below: bool,
}

/// A period without events, with its screen position.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Quiet {
    /// Left edge, in points, not left of the strip.
    pub left: f32,
    /// Right edge, in points, not right of the strip.
    pub right: f32,
    /// Its full duration, in ns, including any part that is out of view.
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
    /// The messages of the selection, and the others if few are in view.
    pub arrows: Vec<Arrow>,

    /// The lines between tasks: those of the selection, and all others if there is room.
    pub ties: Vec<TieLine>,
    /// The points at which arrows leave the view.
    pub exits: Vec<Exit>,
    /// Where peers are down or unreachable, row by row and from left to right.
    pub shades: Vec<Shade>,
    /// The areas where events are missing.
    pub hatches: Vec<Hatch>,
    /// The witnesses.
    pub markers: Vec<Marker>,
    /// The selected finding's witnesses that are scrolled out of view.
    pub beyond: Vec<Beyond>,
    /// The parts that are highlighted for the selected finding.
    pub focus: Focus,
    /// The causal chain of the selected event, starting at that event, if its past is shown.
    pub way: Vec<Stop>,
    /// The parts that are in the selected event's causal past, if everything else is dimmed.
    pub past: Option<Past>,
    /// The time axis.
    pub ticks: Vec<Tick>,
    /// The skipped idle periods that are wide enough to see, from left to right.
    pub breaks: Vec<Break>,
    /// The period without events that fills more than a third of the view, if there is one.
    pub quiet: Option<Quiet>,
    /// Where the trace ends, if that is visible.
    pub end: Option<f32>,
    /// Whether the trace may end before the program did.
    pub stops_early: bool,
}

/// A line between two tasks for a spawn, a wakeup or a handoff, with its screen position.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TieLine {
    /// The two events.
    pub tie: Tie,
    /// The position of the cause, in points. It may be outside the strip.
    pub from: (f32, f32),
    /// The position of the effect.
    pub to: (f32, f32),
    /// Whether the line involves the selection.
    pub is_own: bool,
}

/// The selection and the display options, which decide what a picture highlights, dims and hides.
#[derive(Clone, Copy, Debug, Default)]
pub struct Emphasis<'a> {
    /// The witnesses of the selected finding, in the order in which it cites them.
    pub witnesses: &'a [EventId],
    /// The witnesses of its consequences, whose lanes are not dimmed.
    pub related: &'a [EventId],
    /// Pairs of a witness that waits for a lock, and the acquisition by the lock's holder.
    pub links: &'a [(EventId, EventId)],
    /// The witnesses of the finding's first effect, which are highlighted less strongly.
    pub effects: &'a [EventId],
    /// Like `links`, for those witnesses.
    pub effect_links: &'a [(EventId, EventId)],
    /// The selected event.
    pub event: Option<EventId>,
    /// The selected event's causal past.
    pub past: Option<&'a crate::analysis::past::Past>,
    /// Whether everything outside that past is dimmed.
    pub only_past: bool,
    /// The selected finding's severity. Its numbered markers use it, even if a worse finding cites the same event.
    pub severity: Option<Severity>,
    /// The events whose messages belong to the selected event, such as the request and the reply of its call.
    pub exchange: &'a [EventId],
    /// Whether those are the messages of an election, which other arrows would only hide while it is in view.
    pub is_election: bool,
    /// Whether the trace stops before the program did, so that open intervals may have ended.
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
        let times = scene.times(trace).with_table(&kept.times);
        let view = View { trace, scene, times, layout, viewport };
        let rows: Vec<Row> = view.rows().collect();
        let (left, right) = viewport.scale.edges();
        let end = viewport.scale.x(scene.span.end);
        let blocks = blocks::place(&view, &rows, &mut kept.bands, &mut kept.blocks);
        let arrows = arrows::place(&view, emphasis, &mut kept.chosen);
        let mut focus = Focus::new(&view, emphasis, &blocks, &arrows);
        let exits = exits::exits(&view, &arrows, &focus);
        let past = emphasis.past.filter(|_| emphasis.only_past).map(|past| Past::new(&view, past, &blocks, &arrows));
        if let Some(past) = &past {
            // The selected event's causal past takes precedence over the selected finding.
            focus.lanes.clone_from(&past.lanes);
        }
        let mut ties = ties::place(&view, emphasis);
        ties.retain(|line| scene.keeps(line.tie.from) || scene.keeps(line.tie.to));
        Picture {
            exits,
            way: emphasis.past.filter(|_| emphasis.only_past).map_or_else(Vec::new, |past| way::way(&view, past)),
            past,
            focus,
            blocks,
            arrows,
            ties,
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

/// The inputs from which the parts of a picture are computed.
struct View<'a> {
    trace: &'a Trace,
    scene: &'a Scene,
    times: Times<'a>,
    layout: &'a Layout,
    viewport: Viewport,
}

impl View<'_> {
    fn rows(&self) -> impl Iterator<Item = Row> {
        let scroll = self.viewport.scroll;
        let rows = self.layout.visible(scroll, scroll + f64::from(self.viewport.height));
        rows.iter().map(|row| Row { of: row.of, top: self.on_screen(row.top), height: row.height })
    }

    /// Converts a layout y coordinate to a screen coordinate, which may be outside the strip.
    fn on_screen(&self, y: f64) -> f32 {
        (f64::from(self.viewport.top) + y - self.viewport.scroll) as f32
    }

    /// The screen y coordinate of the lane's events.
    fn middle_of(&self, lane: usize) -> Option<f32> {
        let row = self.layout.row_of_lane(lane)?;
        Some(self.on_screen(row.top + f64::from(middle(self.scene, row.of, row.height))))
    }

    /// Where a line from the lane towards the screen y coordinate `other` begins. That is the edge of a role, so that the
    /// line does not cross it, and the middle of any other row.
    fn anchor_of(&self, lane: usize, other: f32) -> Option<f32> {
        let middle = self.middle_of(lane)?;
        let row = self.layout.row_of_lane(lane)?;
        match self.layout.lane_on(row.of).map(|shown| &self.scene.lanes[shown]) {
            Some(shown) if matches!(shown.subject, Subject::Role(_)) && other != middle => {
                let (top, bottom) = extent(shown, Place::Main, row.height);
                Some(self.on_screen(row.top) + if other < middle { top } else { bottom })
            }
            _ => Some(middle),
        }
    }

    /// The screen y coordinate at which a hidden lane would be.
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

    /// The visible time without the margins around the trace. Moving within those needs no new blocks.
    fn visible_of_trace(&self) -> Span {
        let visible = self.visible();
        let whole = self.scene.span;
        Span::new(visible.begin.max(whole.begin), visible.end.min(whole.end.saturating_add(1)))
    }
}

/// The data of the overview bar: the activity and the worst severity in each column of the whole trace.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Overview {
    /// The number of events in each column, from left to right.
    pub counts: Vec<u32>,
    /// The worst severity of any witness in each column.
    pub worst: Vec<Option<Severity>>,
}

//! Computes the vertical layout of the timeline: which lanes get a row, and each row's position and height in points.
//!
//! A peer's heading shows the peer's own lane, called its band. Below it come its other lanes if it is expanded, and
//! otherwise those that the selection pins. A lane without a row is represented by its group's heading, or by the summary
//! lane of its spawn site. Its messages and findings are drawn there.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use crate::data::lane::{Lane, Place, Subject};
use crate::data::scene::Scene;
use crate::render::arrangement::{Arrangement, Lanes};

/// The least height of a heading, and the height of a strip below a task or a lock, in points.
pub(crate) const HEADING: f32 = 20.0;
const STRIP: f32 = 5.0;
/// The maximum number of strips. Deeper ones are drawn over the last.
const MOST_STRIPS: usize = 6;
/// The gap above a peer that comes before any row grows, and the largest gap, in points.
const LEAST_AIR: f64 = 6.0;
const MOST_AIR: f64 = 60.0;
/// The rows above the peers grow over this range of the available height. They do not depend on the other rows, so
/// that the first peer stays in place while those load.
const TOP_GROWTH: (f32, f32) = (324.0, 404.0);
/// The range of the gap above the first peer, in points.
const FIRST_AIR: (f32, f32) = (2.0, 12.0);
/// Rows grow in steps of this share of their range, so that they keep their heights while a few lanes come and go.
const GROWTH_STEP: f32 = 0.25;
/// At most this many lanes are checked for being empty, which bounds the cost of panning. Further lanes keep their
/// rows.
const MOST_CHECKED: usize = 500;
/// Marks an entry that has no row.
const NONE: u32 = u32::MAX;
/// This bit marks a hidden lane. The other bits are the index of the row that would follow it.
const HIDDEN: u32 = 1 << 31;

/// What a row shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowOf {
    /// The heading of the group with this index in [`Scene::groups`].
    Group(usize),
    /// The lane with this index in [`Scene::lanes`].
    Lane(usize),
}

/// A row and its vertical position.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RowPlace {
    /// What it shows.
    pub of: RowOf,
    /// Its top edge, in points from the top of the first row. `f32` is too coarse for 50,000 rows.
    pub top: f64,
    /// Its height, in points.
    pub height: f32,
}

/// Collapsed groups.
pub type Folded = Arc<BTreeSet<usize>>;

/// The inputs that determine the layout of a scene.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Shown {
    /// The collapsed groups.
    pub folded: Folded,
    /// The summaries of spawn sites whose lanes are folded into them.
    pub sites: Lanes,
    /// Lanes that get a row even if they are collapsed, folded or empty; the most important first.
    pub pinned: Vec<usize>,
    /// If set, only these lanes are shown.
    pub only: Option<Lanes>,
    /// The user's arrangement of the lanes.
    pub arranged: Arrangement,
    /// The available height, in points. Unused height goes to the rows, and to gaps between peers.
    pub room: f32,
}

/// All rows of a scene.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Layout {
    rows: Vec<RowPlace>,
    /// For each lane and each group: an index into `rows`, a [`HIDDEN`] entry, or [`NONE`].
    row_of_lane: Vec<u32>,
    row_of_group: Vec<u32>,
    /// For each group, the lane that its heading shows.
    bands: Vec<Option<usize>>,
    /// The number of hidden lanes.
    hidden: usize,
    height: f64,

    /// The inputs: what was requested, and which of the lanes checked were occupied.
    shown: Shown,
    checked: Vec<(usize, bool)>,
}

impl Layout {
    /// The rows of `scene`, empty lanes included.
    pub fn new(scene: &Scene, shown: &Shown) -> Layout {
        Layout::of_occupied(scene, shown, &|_| true)
    }

    /// The rows of the occupied lanes. Pinned lanes are dropped to fit the available height.
    pub fn of_occupied(scene: &Scene, shown: &Shown, is_occupied: &dyn Fn(usize) -> bool) -> Layout {
        let with = |pinned: &[usize]| Layout::choose_rows(scene, shown, &pinned.iter().copied().collect(), is_occupied);
        let spare = |layout: &Layout| {
            let heights = layout.rows.iter().map(|row| f64::from(layout.heights(scene, row.of).0));
            f64::from(shown.room) - heights.sum::<f64>()
        };
        let mut layout = with(&shown.pinned);
        if !shown.pinned.is_empty() && spare(&layout) < 0.0 {
            let bare = with(&[]);
            let mut left = spare(&bare);
            // If the rows have to scroll anyway, dropping some gains nothing.
            if left >= 0.0 {
                let fitting = shown.pinned.iter().take_while(|lane| {
                    if bare.is_collapsed(**lane) && !layout.is_collapsed(**lane) {
                        left -= f64::from(heights_of(&scene.lanes[**lane]).0);
                    }
                    left >= 0.0
                });
                layout = with(&shown.pinned[..fitting.count()]);
            }
        }
        layout.stack(scene, spare(&layout).max(0.0));
        layout
    }

    /// Whether [`Layout::of_occupied`] would return the same rows for the same scene.
    pub fn is_current(&self, shown: &Shown, is_occupied: &dyn Fn(usize) -> bool) -> bool {
        self.shown == *shown && self.checked.iter().all(|(lane, was)| is_occupied(*lane) == *was)
    }

    /// Decides which rows there are, without placing them.
    fn choose_rows(scene: &Scene, shown: &Shown, pinned: &Lanes, is_occupied: &dyn Fn(usize) -> bool) -> Layout {
        let mut layout = Layout {
            row_of_lane: vec![NONE; scene.lanes.len()],
            row_of_group: vec![NONE; scene.groups.len()],
            bands: vec![None; scene.groups.len()],
            shown: shown.clone(),
            ..Layout::default()
        };
        let is_shown =
            |lane: usize| shown.only.as_ref().is_none_or(|only| only.contains(lane)) && shown.arranged.shows(lane);
        let is_in_test =
            |lane: &usize| !matches!(scene.lanes[*lane].subject, Subject::Test(test) if shown.arranged.excludes(test));
        for place in shown.arranged.groups(scene.groups.len()) {
            let Some(group) = scene.groups.get(place) else { continue };
            layout.hide(group.lanes.clone());
            if shown.arranged.excludes(group.test) {
                continue;
            }
            let lanes = group.lanes.clone().filter(is_in_test);
            layout.hidden += lanes.clone().filter(|lane| !is_shown(*lane)).count();
            if !lanes.clone().any(is_shown) {
                continue;
            }
            let is_open = !shown.folded.contains(&place);
            let band = match scene.lanes[group.lanes.start].subject {
                Subject::Role(_) | Subject::Leaders => Some(group.lanes.start),
                Subject::Test(_) if !is_open || lanes.clone().nth(1).is_none() => lanes.clone().next_back(),
                // The only lane of a peer, such as the lines of its log, needs no row of its own.
                _ if group.lanes.len() == 1 => group.peer.map(|_| group.lanes.start),
                _ if is_open => None,
                _ => group.peer.map(|_| group.lanes.start).filter(|lane| !pinned.contains(*lane)),
            };
            let heading = layout.push(RowOf::Group(place));
            (layout.row_of_group[place], layout.bands[place]) = (heading, band);
            // The lanes of the last folded site, and the row that represents them.
            let mut site = (0..0, heading);
            for lane in lanes {
                let row = if band == Some(lane) {
                    heading
                } else if !is_shown(lane) {
                    layout.hide(lane..lane + 1);
                    continue;
                } else if pinned.contains(lane) {
                    layout.push(RowOf::Lane(lane))
                } else if site.0.contains(&lane) {
                    site.1
                } else if is_open && layout.check(lane, is_occupied) {
                    layout.push(RowOf::Lane(lane))
                } else {
                    heading
                };
                layout.row_of_lane[lane] = row;
                if shown.sites.contains(lane) {
                    site = (scene.members(lane), row);
                }
            }
        }
        layout
    }

    fn check(&mut self, lane: usize, is_occupied: &dyn Fn(usize) -> bool) -> bool {
        if self.checked.len() == MOST_CHECKED {
            return true;
        }
        let is_occupied = is_occupied(lane);
        self.checked.push((lane, is_occupied));
        is_occupied
    }

    /// The least and the greatest height of a row.
    fn heights(&self, scene: &Scene, row: RowOf) -> (f32, f32) {
        let Some(lane) = self.lane_on(row).map(|lane| &scene.lanes[lane]) else { return (HEADING, HEADING) };
        match lane.subject {
            Subject::Test(_) | Subject::Leaders => (self.at_top(heights_of(lane)), self.at_top(heights_of(lane))),
            _ => heights_of(lane),
        }
    }

    /// Picks the height of something above the peers from its range.
    fn at_top(&self, (least, most): (f32, f32)) -> f32 {
        let share = (self.shown.room - TOP_GROWTH.0) / (TOP_GROWTH.1 - TOP_GROWTH.0);
        (least + share.clamp(0.0, 1.0) * (most - least)).floor()
    }

    /// Places the rows. The `spare` points go to a small gap above each peer, then to the rows, and then to the gaps.
    fn stack(&mut self, scene: &Scene, spare: f64) {
        let is_peer = |row: RowOf| matches!(row, RowOf::Group(group) if scene.groups[group].peer.is_some());
        let peers = self.rows.iter().filter(|row| is_peer(row.of)).skip(1).count() as f64;
        let first_air = f64::from(self.at_top(FIRST_AIR)).min(spare);
        let spare = spare - first_air;
        let heights = Vec::from_iter(self.rows.iter().map(|row| self.heights(scene, row.of)));
        let range: f32 = heights.iter().map(|(least, most)| most - least).sum();
        let for_rows = (spare - LEAST_AIR * peers).max(0.0) as f32;
        let share = ((for_rows / range.max(1.0) / GROWTH_STEP).floor() * GROWTH_STEP).min(1.0);
        // Whole points keep the edges sharp.
        let air = ((spare - f64::from(share * range)) / peers.max(1.0)).min(MOST_AIR).floor();
        let mut gap = first_air;
        for (row, (least, most)) in self.rows.iter_mut().zip(heights) {
            row.top = self.height + if is_peer(row.of) { std::mem::replace(&mut gap, air) } else { 0.0 };
            row.height = (least + share * (most - least)).floor();
            self.height = row.top + f64::from(row.height);
        }
    }

    /// The lane whose blocks `row` shows.
    pub fn lane_on(&self, row: RowOf) -> Option<usize> {
        match row {
            RowOf::Lane(lane) => Some(lane),
            RowOf::Group(group) => *self.bands.get(group)?,
        }
    }

    /// Whether `row` is a collapsed group or the summary of a folded site.
    pub fn is_folded(&self, row: RowOf) -> bool {
        match row {
            RowOf::Lane(lane) => self.shown.sites.contains(lane),
            RowOf::Group(group) => self.shown.folded.contains(&group),
        }
    }

    /// The rows that show something between `top` and `bottom`, from top to bottom.
    pub fn visible(&self, top: f64, bottom: f64) -> &[RowPlace] {
        let first = self.rows.partition_point(|row| row.top + f64::from(row.height) <= top);
        let end = self.rows.partition_point(|row| row.top < bottom);
        self.rows.get(first..end).unwrap_or_default()
    }

    /// The row that represents the lane: its own, its site's summary, or its group's heading.
    pub fn row_of_lane(&self, lane: usize) -> Option<RowPlace> {
        self.rows.get(*self.row_of_lane.get(lane)? as usize).copied()
    }

    /// For a hidden lane, the position at which it would be, in points from the top of the first row.
    pub fn gap_of_lane(&self, lane: usize) -> Option<f64> {
        let next = self.row_of_lane.get(lane).filter(|row| **row & HIDDEN != 0 && **row != NONE)? & !HIDDEN;
        Some(self.rows.get(next as usize).map_or(self.height, |row| row.top))
    }

    /// The row that represents `of`, if there is one.
    pub fn place_of(&self, of: RowOf) -> Option<RowPlace> {
        match of {
            RowOf::Lane(lane) => self.row_of_lane(lane),
            RowOf::Group(group) => self.rows.get(*self.row_of_group.get(group)? as usize).copied(),
        }
    }

    /// Finds the boundary between groups that is nearest to `y`, in points from the top of the first row. Returns its
    /// position, and the group below it if there is one.
    pub fn gap_near(&self, y: f64) -> (f64, Option<usize>) {
        let headings = self.rows.iter().filter_map(|row| match row.of {
            RowOf::Group(group) => Some((row.top, Some(group))),
            RowOf::Lane(_) => None,
        });
        let last_gap = (self.height, None);
        headings.chain([last_gap]).min_by(|a, b| (a.0 - y).abs().total_cmp(&(b.0 - y).abs())).unwrap_or(last_gap)
    }

    /// The number of hidden lanes. Lanes that are only collapsed or scrolled out of view do not count.
    pub fn hidden(&self) -> usize {
        self.hidden
    }

    /// Whether another row represents the lane.
    pub fn is_collapsed(&self, lane: usize) -> bool {
        self.row_of_lane(lane).is_some_and(|row| row.of != RowOf::Lane(lane))
    }

    /// The total height of all rows, in points.
    pub fn height(&self) -> f64 {
        self.height
    }

    /// All rows.
    pub fn rows(&self) -> &[RowPlace] {
        &self.rows
    }

    fn hide(&mut self, lanes: Range<usize>) {
        let next = HIDDEN | self.rows.len() as u32;
        self.row_of_lane.get_mut(lanes).into_iter().flatten().for_each(|row| *row = next);
    }

    fn push(&mut self, of: RowOf) -> u32 {
        self.rows.push(RowPlace { of, top: 0.0, height: 0.0 });
        self.rows.len() as u32 - 1
    }
}

/// The least and the greatest height of the three parts of a lane's row, from top to bottom, in points. Seven peers at
/// their least height fit the timeline of a window of 720 points.
fn parts_of(lane: &Lane) -> [(f32, f32); 3] {
    let strips = lane.strips().min(MOST_STRIPS) as f32 * STRIP;
    match lane.subject {
        // A peer has room for both strips even if they are empty, so that no row moves when they have loaded.
        Subject::Role(_) => [(18.0, 26.0), (6.0, 12.0), (12.0, 16.0)],
        Subject::Test(_) if strips > 0.0 => [(16.0, 22.0), (14.0, 20.0), (0.0, 0.0)],
        Subject::Test(_) | Subject::Leaders => [(HEADING, 26.0), (0.0, 0.0), (0.0, 0.0)],
        _ => [(18.0, 30.0), (strips, strips), (0.0, 0.0)],
    }
}

fn heights_of(lane: &Lane) -> (f32, f32) {
    parts_of(lane).into_iter().fold((0.0, 0.0), |sum, part| (sum.0 + part.0, sum.1 + part.1))
}

/// Whether the lane's marks lie below its role, and not over its main part.
pub(crate) fn has_points_below(lane: &Lane) -> bool {
    let is_role = matches!(lane.subject, Subject::Role(_)) && lane.has(|place| place == Place::Main);
    is_role && lane.has(|place| place == Place::Points)
}

/// The vertical position of events in a row, in points from its top edge: the middle of a role, or else of the row.
pub fn middle(scene: &Scene, row: RowOf, height: f32) -> f32 {
    let lane = match row {
        RowOf::Group(group) => scene.groups.get(group).map(|group| group.lanes.start),
        RowOf::Lane(lane) => Some(lane),
    };
    match lane.and_then(|lane| scene.lanes.get(lane)) {
        Some(lane) if matches!(lane.subject, Subject::Role(_)) => {
            let (top, bottom) = extent(lane, Place::Main, height);
            (top + bottom) / 2.0
        }
        _ => height / 2.0,
    }
}

/// The top and bottom edge of `place` in a row of this `height`, in points from the row's top edge.
pub fn extent(lane: &Lane, place: Place, height: f32) -> (f32, f32) {
    let (least, most) = heights_of(lane);
    let share = ((height - least) / (most - least)).clamp(0.0, 1.0);
    let [first, second, _] = parts_of(lane).map(|(least, most)| (least + share * (most - least)).floor());
    let third = (first + second + 1.0, height);
    match place {
        Place::Points if has_points_below(lane) => third,
        Place::Locks => third,
        Place::Points if matches!(lane.subject, Subject::Test(_)) && second > 0.0 => (first, height - 1.0),
        // The space above a role is for the line that marks an outage.
        Place::Main | Place::Points if matches!(lane.subject, Subject::Role(_)) => (3.0, first),
        Place::Main | Place::Points => (2.0, first - 1.0),
        Place::Messages { is_lost } => {
            let tick = ((second - 2.0) / 2.0).floor().min(3.0);
            let top = first + (second / 2.0).ceil() - if is_lost { 0.0 } else { tick };
            (top, top + tick)
        }
        Place::Strip(_) if matches!(lane.subject, Subject::Test(_)) => (first, height - 1.0),
        Place::Strip(strip) => {
            let top = first + usize::from(strip).min(MOST_STRIPS - 1) as f32 * STRIP;
            (top, top + STRIP - 1.0)
        }
    }
}

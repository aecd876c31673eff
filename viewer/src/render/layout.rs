//! Computes the vertical layout of the timeline: which lanes get a row, and each row's position and height in points.
//!
//! A collapsed group of lanes is drawn as a heading that shows one lane, called its band, followed by any lanes that
//! the selection pins. Bands get as much detail as fits. A lane without a row is represented by its group's heading, or
//! by the summary lane of its spawn site. Its messages and findings are drawn there.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use peerscope_trace::model::TestId;

use crate::data::lane::{Lane, Place, Subject};
use crate::data::scene::Scene;
use crate::render::arrangement::{Arrangement, Lanes};

/// Heights in points: a heading, the main part of each kind of lane, a strip, and the marks below a role.
pub(crate) const HEADING: f32 = 20.0;
const TEST: f32 = 20.0;
const ROLE: f32 = 26.0;
const PLAIN: f32 = 18.0;
const STRIP: f32 = 5.0;
pub(crate) const ROLE_POINTS: f32 = 11.0;
/// The height of the step lines that plot a peer's log progress.
const LEVELS: f32 = 18.0;
/// The maximum number of strips. Deeper ones are drawn over the last.
const MOST_STRIPS: usize = 6;
/// The gap below a collapsed peer that its arrows need, and the largest gap below any peer, in points.
const ARROW_AIR: f64 = 39.0;
const MOST_AIR: f64 = 150.0;
/// A row grows by a share of its height: in steps of the first, and by at most the second.
const GROWTH_STEP: f64 = 0.25;
const MOST_GROWTH: f64 = 1.0;
/// It grows by at least this many points or not at all, which distinguishes it from a heading.
const LEAST_GROWTH: f32 = 3.0;
/// The space below the last row that growing leaves for notes, in points.
const FOOT: f64 = 20.0;
/// The height of the slot for a steady stream of messages, with and without room for a label.
const SLOT: f32 = 16.0;
const THIN_SLOT: f32 = 5.0;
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
    /// The height of each slot for a stream.
    slot: f32,
    /// The inputs: what was requested, and which of the lanes checked were occupied.
    shown: Shown,
    checked: Vec<(usize, bool)>,
}

/// How much of its band a heading shows.
#[derive(Clone, Copy)]
enum Detail {
    /// Only the role.
    Low,
    /// The role and the log's progress.
    Medium,
    /// The whole role lane.
    Full,
}

impl Layout {
    /// The rows of `scene`, empty lanes included.
    pub fn new(scene: &Scene, shown: &Shown) -> Layout {
        Layout::of_occupied(scene, shown, &|_| true)
    }

    /// The rows of the occupied lanes. To fit the available height, bands first lose detail, and then pinned lanes are
    /// dropped.
    pub fn of_occupied(scene: &Scene, shown: &Shown, is_occupied: &dyn Fn(usize) -> bool) -> Layout {
        let with = |pinned: &[usize]| Layout::choose_rows(scene, shown, &pinned.iter().copied().collect(), is_occupied);
        let spare = |layout: &Layout, (detail, slot): (Detail, f32)| {
            let height = |row: RowOf| layout.row_height(scene, row, detail) + slots(scene, row) * slot;
            f64::from(shown.room) - layout.rows.iter().map(|row| f64::from(height(row.of))).sum::<f64>()
        };
        let least = (Detail::Low, THIN_SLOT);
        let mut layout = with(&shown.pinned);
        if !shown.pinned.is_empty() && spare(&layout, least) < 0.0 {
            let bare = with(&[]);
            let mut left = spare(&bare, least);
            // If the rows have to scroll anyway, dropping some gains nothing.
            if left >= 0.0 {
                let fitting = shown.pinned.iter().take_while(|lane| {
                    if bare.is_collapsed(**lane) && !layout.is_collapsed(**lane) {
                        left -= f64::from(height_of(&scene.lanes[**lane]));
                    }
                    left >= 0.0
                });
                layout = with(&shown.pinned[..fitting.count()]);
            }
        }
        let choices = [(Detail::Full, SLOT), (Detail::Medium, SLOT), (Detail::Medium, THIN_SLOT), least];
        let fitting = choices.into_iter().find(|choice| spare(&layout, *choice) >= 0.0);
        let (detail, slot) = fitting.unwrap_or((Detail::Medium, SLOT));
        layout.slot = slot;
        layout.stack(scene, detail, spare(&layout, (detail, slot)).max(0.0));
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
                _ if is_open => None,
                Subject::Test(_) => lanes.clone().next_back(),
                Subject::Role(_) => Some(group.lanes.start),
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

    fn row_height(&self, scene: &Scene, row: RowOf, detail: Detail) -> f32 {
        match (row, self.lane_on(row).map(|lane| &scene.lanes[lane]), detail) {
            (RowOf::Lane(_), Some(lane), _) => height_of(lane),
            (_, Some(band), Detail::Full) if matches!(band.subject, Subject::Role(_)) => height_of(band),
            (_, Some(band), Detail::Medium) => HEADING + levels_height(band),
            _ => HEADING,
        }
    }

    /// Places the rows. The `spare` points go to the arrows between collapsed peers, then to the rows, and then to the gaps
    /// below all peers.
    fn stack(&mut self, scene: &Scene, detail: Detail, spare: f64) {
        let rows = Vec::from_iter(self.rows.iter().map(|row| row.of));
        let is_heading = |row: &RowOf| matches!(row, RowOf::Group(_));
        let is_peer = |row: &RowOf| matches!(row, RowOf::Group(group) if scene.groups[*group].peer.is_some());
        // The last group has no gap below it.
        let above_last = &rows[..rows.iter().rposition(is_heading).unwrap_or(0)];
        let peers = above_last.iter().filter(|row| is_peer(row)).count() as f64;
        let collapsed = above_last.iter().filter(|row| is_peer(row) && self.is_folded(**row)).count() as f64;
        // Round to whole points, so that rows keep sharp edges.
        let arrow_air = (spare / collapsed.max(1.0)).min(ARROW_AIR).floor();
        let spare = (spare - arrow_air * collapsed - FOOT).max(0.0);
        let mut heights = Vec::from_iter(rows.iter().map(|row| self.row_height(scene, *row, detail)));
        let spare = spare - self.grow(scene, &mut heights, spare);
        let air = (spare / peers.max(1.0)).min(MOST_AIR - arrow_air).floor();
        let mut gap = 0.0;
        for (place, (of, height)) in rows.into_iter().zip(heights).enumerate() {
            if is_heading(&of) {
                self.height += gap;
                gap = match (is_peer(&of), self.is_folded(of)) {
                    (true, true) => air + arrow_air,
                    (true, false) => air,
                    (false, _) => 0.0,
                };
            }
            let slots = f64::from(slots(scene, of) * self.slot);
            // The slots lie on top of the role, which is the heading itself if the group is collapsed.
            let top = if self.is_folded(of) { self.height + slots } else { self.height };
            self.rows[place] = RowPlace { of, top, height };
            self.height += f64::from(height) + slots;
        }
    }

    /// Shares up to `spare` points among the `heights` of the rows that show a whole lane. Returns how many it has used.
    fn grow(&self, scene: &Scene, heights: &mut [f32], spare: f64) -> f64 {
        let is_whole = |row: &RowPlace, height: f32| match self.lane_on(row.of).map(|lane| &scene.lanes[lane]) {
            Some(lane) => !matches!(lane.subject, Subject::Test(_)) && height == height_of(lane),
            None => false,
        };
        let whole = self.rows.iter().zip(heights).filter(|(row, height)| is_whole(row, **height));
        let whole = Vec::from_iter(whole.map(|(_, height)| height));
        let total: f64 = whole.iter().map(|height| f64::from(**height)).sum();
        // Growing in steps keeps the heights while a few lanes come and go.
        let share = ((spare / total.max(1.0) / GROWTH_STEP).floor() * GROWTH_STEP).min(MOST_GROWTH) as f32;
        let mut used = 0.0;
        for height in whole {
            let growth = (*height * share).floor();
            if growth >= LEAST_GROWTH {
                *height += growth;
                used += f64::from(growth);
            }
        }
        used
    }

    /// The top and the height of a slot for the streams that a group receives. Slot 0 is next to the role.
    pub(crate) fn slot(&self, scene: &Scene, group: usize, index: usize) -> Option<(f64, f32)> {
        let heading = self.place_of(RowOf::Group(group))?;
        let below_heading = heading.height + slots(scene, heading.of) * self.slot;
        let bottom = if self.is_folded(heading.of) { 0.0 } else { below_heading };
        Some((heading.top + f64::from(bottom - (index + 1) as f32 * self.slot), self.slot))
    }

    /// Whether `test` is left out because another one is picked.
    pub fn excludes(&self, test: Option<TestId>) -> bool {
        self.shown.arranged.excludes(test)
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

    /// The first and last row of a group's `lanes`. The first is the heading if the group is collapsed. Returns `None`
    /// if the whole group is hidden.
    pub fn rows_of_group(&self, group: usize, lanes: &Range<usize>) -> Option<(RowPlace, RowPlace)> {
        let own = self.rows.get(*self.row_of_group.get(group)? as usize..)?;
        let (heading, following) = own.split_first()?;
        let shown = following.partition_point(|row| matches!(row.of, RowOf::Lane(lane) if lanes.contains(&lane)));
        let first = following[..shown].first().filter(|_| !self.is_folded(heading.of));
        Some((*first.unwrap_or(heading), own[shown]))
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

/// The number of slots for streams beside a row. Only the heading of a peer has any.
fn slots(scene: &Scene, row: RowOf) -> f32 {
    match row {
        RowOf::Group(group) => scene.slots(group) as f32,
        RowOf::Lane(_) => 0.0,
    }
}

/// Whether a row of this `height` shows all of the lane, unlike a low heading.
fn is_whole(lane: &Lane, height: f32) -> bool {
    height == height_of(lane) || height >= height_of(lane) + LEAST_GROWTH
}

/// The height of a lane's row before it grows, in points.
fn height_of(lane: &Lane) -> f32 {
    let main = match lane.subject {
        Subject::Test(_) => TEST,
        Subject::Role(_) => ROLE,
        _ => PLAIN,
    };
    main + levels_height(lane) + points_height(lane) + lane.strips().min(MOST_STRIPS) as f32 * STRIP
}

/// The vertical position of events in a row, in points from its top edge. This is the middle of the row, except for
/// roles and headings, where it is above the log progress lines.
pub fn middle(scene: &Scene, row: RowOf, height: f32) -> f32 {
    let lane = match row {
        RowOf::Group(group) => scene.groups.get(group).map(|group| group.lanes.start),
        RowOf::Lane(lane) => Some(lane),
    };
    match (row, lane.and_then(|lane| scene.lanes.get(lane))) {
        (_, Some(lane)) if matches!(lane.subject, Subject::Role(_)) && is_whole(lane, height) => {
            (grown_extent(lane, Place::Main, height).1 + 1.0) / 2.0
        }
        (RowOf::Group(_), Some(lane)) if matches!(lane.subject, Subject::Role(_)) => HEADING / 2.0,
        _ => height / 2.0,
    }
}

fn levels_height(lane: &Lane) -> f32 {
    let has_levels = lane.tracks.iter().any(|track| track.place == Place::Levels);
    if has_levels { LEVELS } else { 0.0 }
}

/// Like [`extent`], in a row of this `height`, which for a heading may be too low to show `place`.
pub fn extent_in_row(lane: &Lane, place: Place, height: f32) -> Option<(f32, f32)> {
    match place {
        _ if is_whole(lane, height) => Some(grown_extent(lane, place, height)),
        Place::Levels if height <= HEADING => None,
        Place::Main => Some((2.0, HEADING - 2.0)),
        Place::Levels => Some((HEADING - 1.0, HEADING + LEVELS - 3.0)),
        Place::Strip(_) | Place::Points => None,
    }
}

/// The height of the marks below a role. Other lanes draw marks over their main part, and need no extra height.
fn points_height(lane: &Lane) -> f32 {
    let has_points = lane.tracks.iter().any(|track| track.place == Place::Points && !track.is_empty());
    if matches!(lane.subject, Subject::Role(_)) && has_points { ROLE_POINTS } else { 0.0 }
}

/// The top and bottom edge of `place` in the lane's row, in points from the row's top edge.
pub fn extent(lane: &Lane, place: Place) -> (f32, f32) {
    grown_extent(lane, place, height_of(lane))
}

/// The same in a row that has grown to `height`. The main part and the log's progress share the growth.
fn grown_extent(lane: &Lane, place: Place, height: f32) -> (f32, f32) {
    let strips = lane.strips().min(MOST_STRIPS);
    let points = points_height(lane);
    let mut levels = levels_height(lane);
    if levels > 0.0 {
        levels += ((height - height_of(lane)) / 2.0).floor();
    }
    let main = height - levels - points - strips as f32 * STRIP;
    match place {
        Place::Main => (2.0, main - 1.0),
        Place::Levels => (main, main + levels - 1.0),
        Place::Points if points > 0.0 => (main + levels, main + levels + points - 1.0),
        Place::Points => (2.0, main - 1.0),
        Place::Strip(strip) => {
            let strip = usize::from(strip).min(MOST_STRIPS - 1);
            let top = main + levels + points + strip as f32 * STRIP;
            (top, top + STRIP - 1.0)
        }
    }
}

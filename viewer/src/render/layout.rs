//! Which rows stand where, from top to bottom, in points.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use crate::data::lane::{Lane, Place, Subject};
use crate::data::scene::Scene;
use crate::render::arrangement::{Arrangement, Lanes};

/// Heights in points: of a heading, of the main part of lanes, of a strip, of the marks below a role.
pub(crate) const HEADING: f32 = 20.0;
const TEST: f32 = 20.0;
const ROLE: f32 = 26.0;
const PLAIN: f32 = 18.0;
const STRIP: f32 = 5.0;
pub(crate) const ROLE_POINTS: f32 = 11.0;
/// How high the lines are that tell how far a peer is with its log.
const LEVELS: f32 = 18.0;
/// Deeper strips lie on the last one.
const MOST_STRIPS: usize = 6;
/// The most room below a folded peer, in points: messages to the next one are seen there, and what became of them.
const MOST_AIR: f64 = 28.0;
/// What has no row.
const NONE: u32 = u32::MAX;
/// With this bit a lane has none, and the rest is the place of the row that would follow it.
const HIDDEN: u32 = 1 << 31;

/// What a row shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowOf {
    /// The heading of a group: a place in [`Scene::groups`].
    Group(usize),
    /// A lane: a place in [`Scene::lanes`].
    Lane(usize),
}

/// A row.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RowPlace {
    /// What it shows.
    pub of: RowOf,
    /// Its upper edge, in points below the first row's; f64, since 50,000 rows are a million points high.
    pub top: f64,
    /// Its height, in points.
    pub height: f32,
}

/// Groups of which only the heading is shown. Shared, since the way back keeps many of them.
pub type Folded = Arc<BTreeSet<usize>>;

/// What of a scene is to be seen: all that decides which row stands where.
#[derive(Clone, Debug, Default)]
pub struct Shown {
    /// Groups of which only the heading is.
    pub folded: Folded,
    /// If only some lanes are wanted: those.
    pub only: Option<Lanes>,
    /// What the user made of them.
    pub arranged: Arrangement,
    /// How high the strip is, in points: where the rows leave some of it, folded peers get air.
    pub room: f32,
}

/// All rows of a scene.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Layout {
    rows: Vec<RowPlace>,
    /// By lane, and by group: a place in `rows`, [`HIDDEN`] or [`NONE`].
    row_of_lane: Vec<u32>,
    row_of_group: Vec<u32>,
    /// How many lanes are not to be seen.
    hidden: usize,
    height: f64,
}

impl Layout {
    /// The rows of `scene`. A group of which no lane is to be seen has no heading either.
    pub fn new(scene: &Scene, shown: &Shown) -> Layout {
        let (row_of_lane, row_of_group) = (vec![NONE; scene.lanes.len()], vec![NONE; scene.groups.len()]);
        let mut layout = Layout { row_of_lane, row_of_group, hidden: scene.lanes.len(), ..Layout::default() };
        let is_shown =
            |lane: &usize| shown.only.as_ref().is_none_or(|only| only.contains(*lane)) && shown.arranged.shows(*lane);
        for place in shown.arranged.groups(scene.groups.len()) {
            let Some(group) = scene.groups.get(place) else { continue };
            if !group.lanes.is_empty() && !group.lanes.clone().any(|lane| is_shown(&lane)) {
                layout.hide(group.lanes.clone());
                continue;
            }
            let is_folded = shown.folded.contains(&place);
            let role = scene.lanes.get(group.lanes.start).filter(|_| is_folded);
            let heading = layout.push(RowOf::Group(place), HEADING + role.map_or(0.0, levels_height));
            layout.row_of_group[place] = heading;
            for lane in group.lanes.clone() {
                let Some(what) = scene.lanes.get(lane) else { break };
                if !is_shown(&lane) {
                    layout.hide(lane..lane + 1);
                    continue;
                }
                layout.hidden -= 1;
                layout.row_of_lane[lane] =
                    if is_folded { heading } else { layout.push(RowOf::Lane(lane), height_of(what)) };
            }
            // The heading of a folded peer shows its role, whatever else is hidden.
            if let Some(first) =
                layout.row_of_lane.get_mut(group.lanes.start).filter(|_| is_folded && !group.lanes.is_empty())
            {
                *first = heading;
            }
        }
        layout.give_air(shown.room, |row| {
            matches!(row, RowOf::Group(group) if shown.folded.contains(&group) && scene.groups[group].peer.is_some())
        });
        layout
    }

    /// Shares what is left of `room` among the rows below which `has_air`.
    fn give_air(&mut self, room: f32, has_air: impl Fn(RowOf) -> bool) {
        let rows = self.rows.iter().filter(|row| has_air(row.of)).count();
        // Whole points: rows keep sharp edges.
        let air = ((f64::from(room) - self.height) / rows.max(1) as f64).clamp(0.0, MOST_AIR).floor();
        let mut moved = 0.0;
        for row in &mut self.rows {
            row.top += moved;
            moved += if has_air(row.of) { air } else { 0.0 };
        }
        self.height += moved;
    }

    /// The rows that show something between `top` and `bottom`, from top to bottom.
    pub fn visible(&self, top: f64, bottom: f64) -> &[RowPlace] {
        let first = self.rows.partition_point(|row| row.top + f64::from(row.height) <= top);
        let end = self.rows.partition_point(|row| row.top < bottom);
        self.rows.get(first..end).unwrap_or_default()
    }

    /// The row that stands for the lane: its own, or its group's heading if that is collapsed.
    pub fn row_of_lane(&self, lane: usize) -> Option<RowPlace> {
        self.rows.get(*self.row_of_lane.get(lane)? as usize).copied()
    }

    /// For a lane that is not to be seen: the height at which it would stand, in points below the first row's upper edge.
    pub fn gap_of_lane(&self, lane: usize) -> Option<f64> {
        let next = self.row_of_lane.get(lane).filter(|row| **row & HIDDEN != 0 && **row != NONE)? & !HIDDEN;
        Some(self.rows.get(next as usize).map_or(self.height, |row| row.top))
    }

    /// The row of what `of` shows, if it has one.
    pub fn place_of(&self, of: RowOf) -> Option<RowPlace> {
        match of {
            RowOf::Lane(lane) => self.row_of_lane(lane),
            RowOf::Group(group) => self.rows.get(*self.row_of_group.get(group)? as usize).copied(),
        }
    }

    /// The first and the last row that shows something of a group's `lanes`: of a folded one its heading; `None` if all are hidden.
    pub fn rows_of_group(&self, group: usize, lanes: &Range<usize>) -> Option<(RowPlace, RowPlace)> {
        let own = self.rows.get(*self.row_of_group.get(group)? as usize..)?;
        let (heading, behind) = own.split_first()?;
        let shown = behind.partition_point(|row| matches!(row.of, RowOf::Lane(lane) if lanes.contains(&lane)));
        Some((*behind[..shown].first().unwrap_or(heading), own[shown]))
    }

    /// The gap between groups that is nearest to `y`, in points below the first row's upper edge: where it is, and the group
    /// below it, if there is one.
    pub fn gap_near(&self, y: f64) -> (f64, Option<usize>) {
        let headings = self.rows.iter().filter_map(|row| match row.of {
            RowOf::Group(group) => Some((row.top, Some(group))),
            RowOf::Lane(_) => None,
        });
        let behind_all = (self.height, None);
        headings.chain([behind_all]).min_by(|a, b| (a.0 - y).abs().total_cmp(&(b.0 - y).abs())).unwrap_or(behind_all)
    }

    /// How many lanes are not to be seen, however far one scrolls and unfolds.
    pub fn hidden(&self) -> usize {
        self.hidden
    }

    /// Whether of the lane only its group's heading is shown.
    pub fn is_collapsed(&self, lane: usize) -> bool {
        self.row_of_lane(lane).is_some_and(|row| matches!(row.of, RowOf::Group(_)))
    }

    /// How high all rows are together, in points.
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

    fn push(&mut self, of: RowOf, height: f32) -> u32 {
        self.rows.push(RowPlace { of, top: self.height, height });
        self.height += f64::from(height);
        self.rows.len() as u32 - 1
    }
}

/// How high a lane's row is, in points.
fn height_of(lane: &Lane) -> f32 {
    let main = match lane.subject {
        Subject::Test(_) => TEST,
        Subject::Role(_) => ROLE,
        _ => PLAIN,
    };
    main + levels_height(lane) + points_height(lane) + lane.strips().min(MOST_STRIPS) as f32 * STRIP
}

/// Where in the row the lane's events stand, in points below its upper edge: in the middle, but of a role and of a heading above
/// what tells of the log.
pub fn middle(scene: &Scene, row: RowOf) -> f32 {
    match row {
        RowOf::Group(_) => HEADING / 2.0,
        RowOf::Lane(lane) => scene.lanes.get(lane).map_or(0.0, |lane| match lane.subject {
            Subject::Role(_) => ROLE / 2.0,
            _ => height_of(lane) / 2.0,
        }),
    }
}

fn levels_height(lane: &Lane) -> f32 {
    let has_levels = lane.tracks.iter().any(|track| track.place == Place::Levels);
    if has_levels { LEVELS } else { 0.0 }
}

/// Upper and lower edge of what the heading of a folded group shows of its first lane; `None` if it does not show it.
pub fn extent_in_heading(place: Place) -> Option<(f32, f32)> {
    match place {
        Place::Main => Some((2.0, HEADING - 2.0)),
        Place::Levels => Some((HEADING - 1.0, HEADING + LEVELS - 3.0)),
        Place::Strip(_) | Place::Points => None,
    }
}

/// How high the marks below the main part are; elsewhere they lie over it.
fn points_height(lane: &Lane) -> f32 {
    let has_points = lane.tracks.iter().any(|track| track.place == Place::Points && !track.is_empty());
    if matches!(lane.subject, Subject::Role(_)) && has_points { ROLE_POINTS } else { 0.0 }
}

/// Upper and lower edge of what lies in `place` of the lane's row, in points below the row's upper edge.
pub fn extent(lane: &Lane, place: Place) -> (f32, f32) {
    let (strips, points) = (lane.strips().min(MOST_STRIPS), points_height(lane));
    let levels = levels_height(lane);
    let main = height_of(lane) - levels - points - strips as f32 * STRIP;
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

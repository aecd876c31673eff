//! Computes the screen positions of the markers for witnesses, the events that findings cite as evidence. The selected
//! finding's markers are numbered and moved apart if they overlap. Those of other findings are thinned to one every few
//! points.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;

use peerscope_detect::finding::Severity;
use peerscope_trace::model::EventId;

use super::{Beyond, DISC, Emphasis, Marker, Row, View};
use crate::render::layout::{RowOf, middle};

/// Witnesses of other findings are thinned to one per column of this width, in points.
const NEAR: f32 = 6.0;
/// How many positions next to a witness are tried for its numbered disc.
const MOST_STEPS: usize = 24;
/// The maximum number of numbered markers.
const MOST_NUMBERED: usize = 500;

/// Computes a numbered marker for each witness of the selected finding, and thinned markers for the other findings.
pub(super) fn markers(view: &View<'_>, rows: &[Row], emphasis: Emphasis<'_>) -> Vec<Marker> {
    let numbered = emphasis.witnesses.get(..MOST_NUMBERED).unwrap_or(emphasis.witnesses);
    let others = other_markers(view, rows, numbered);
    let numbered = numbered.iter().enumerate().filter_map(|(place, event)| {
        let mark = view.scene.marks.of(*event)?;
        let at = position(view, mark.event, mark.lane)?;
        let severity = emphasis.severity.unwrap_or(mark.severity);
        Some(Marker { event: *event, number: Some(place as u32 + 1), severity, at, disc: at })
    });
    // Numbered markers come last, so that they are drawn on top.
    others.into_iter().chain(spread(numbered)).collect()
}

/// The selected finding's witnesses that are in the visible time range, but whose rows are scrolled out of view.
pub(super) fn beyond(view: &View<'_>, emphasis: Emphasis<'_>) -> Vec<Beyond> {
    let (top, bottom) = view.strip();
    let numbered = (1..).zip(emphasis.witnesses.iter().take(MOST_NUMBERED));
    let beyond = numbered.filter_map(|(number, event)| {
        let at = view.times.at(*event);
        let y = view.middle_of(view.scene.lane_of(view.trace, *event)?)?;
        let is_beyond = view.visible().contains(at) && !(top..=bottom).contains(&y);
        is_beyond.then(|| Beyond { event: *event, number, x: view.viewport.scale.x(at), is_below: y > bottom })
    });
    beyond.collect()
}

/// Moves overlapping numbered discs apart.
fn spread(markers: impl Iterator<Item = Marker>) -> Vec<Marker> {
    let mut spread: Vec<Marker> = Vec::new();
    for mut marker in markers {
        let (x, y) = marker.at;
        let is_free = |x: &f32| spread.iter().all(|other| (other.disc.0 - x).hypot(other.disc.1 - y) >= 2.0 * DISC);
        let mut beside = (0..MOST_STEPS).map(|step| x + step as f32 * DISC);
        marker.disc = (beside.find(is_free).unwrap_or(x), y);
        spread.push(marker);
    }
    spread
}

/// The screen position of an event, if it is visible.
fn position(view: &View<'_>, event: peerscope_trace::model::EventId, lane: u32) -> Option<(f32, f32)> {
    let at = view.times.at(event);
    let visible = view.visible();
    let (top, bottom) = view.strip();
    let y = view.middle_of(lane as usize)?;
    (visible.begin <= at && at <= visible.end && top <= y && y <= bottom).then(|| (view.viewport.scale.x(at), y))
}

/// Returns the worst unnumbered mark in each column of each row. It examines one mark per column and severity, however
/// many there are.
fn other_markers(view: &View<'_>, rows: &[Row], numbered: &[EventId]) -> Vec<Marker> {
    let numbered: BTreeSet<EventId> = numbered.iter().copied().collect();
    let (top, bottom) = view.strip();
    let mut markers = Vec::new();
    for row in rows {
        let y = row.top + middle(view.scene, row.of, row.height);
        if y < top || bottom < y {
            continue;
        }
        let mut columns: BTreeMap<u32, Marker> = BTreeMap::new();
        // Go from worst to mildest, because the first mark in a column wins.
        for severity in [Severity::Error, Severity::Warning, Severity::Info] {
            let marks = marks_on(view, row, severity);
            for (column, event, x) in columns_of(view, marks, &numbered) {
                let marker = Marker { event, number: None, severity, at: (x, y), disc: (x, y) };
                columns.entry(column).or_insert(marker);
            }
        }
        markers.extend(columns.into_values());
    }
    markers
}

/// The marks that a row shows: those of its lane, or all those of a collapsed group.
fn marks_on<'a>(view: &View<'a>, row: &Row, severity: Severity) -> &'a [(i64, EventId)] {
    let marks = &view.scene.marks;
    match row.of {
        RowOf::Lane(lane) => marks.on_lane(lane, severity),
        RowOf::Group(group) if view.layout.is_folded(row.of) => marks.in_group(group, severity),
        RowOf::Group(_) => view.layout.lane_on(row.of).map_or(&[], |band| marks.on_lane(band, severity)),
    }
}

/// Yields the first of the sorted `marks` in each column, as column, event and x coordinate. It skips those in
/// `numbered`.
fn columns_of<'a>(
    view: &'a View<'_>,
    marks: &'a [(i64, EventId)],
    numbered: &'a BTreeSet<EventId>,
) -> impl Iterator<Item = (u32, EventId, f32)> + 'a {
    let (scale, visible) = (view.viewport.scale, view.visible());
    let mut next = marks.partition_point(|(at, _)| *at < visible.begin);
    iter::from_fn(move || {
        while marks.get(next).is_some_and(|(_, event)| numbered.contains(event)) {
            next += 1;
        }
        let (at, event) = *marks.get(next).filter(|(at, _)| *at <= visible.end)?;
        let x = scale.x(at);
        let column = ((x - scale.left) / NEAR).max(0.0) as u32;
        let end = scale.at(scale.left + (column + 1) as f32 * NEAR).max(at.saturating_add(1));
        next += marks[next..].partition_point(|(at, _)| *at < end).max(1);
        Some((column, event, x))
    })
}

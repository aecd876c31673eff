//! Computes the hatched areas that mark periods with missing events in one frame of the timeline. Gaps that are too
//! close to distinguish are merged, so the number of areas is bounded.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_trace::model::PeerId;

use super::{Hatch, Row, View};
use crate::data::lane::Subject;
use crate::data::scene::Missing;
use crate::render::layout::RowOf;

/// The minimum width of a hatch, in points. Gaps of one peer that are closer than this are merged.
const NARROWEST: f32 = 4.0;
/// The approximate maximum number of hatches per frame. With more peers, the columns get wider.
const MOST_HATCHES: f32 = 1_000.0;

/// The rows that a hatch covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    All,
    Peer(PeerId),
    Lane(usize),
}

/// The key of gaps that can merge: they cover the same rows, and are equally certain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MergeKey {
    scope: Scope,
    is_faint: bool,
}

impl MergeKey {
    fn of(missing: &Missing) -> MergeKey {
        let scope = match (missing.lane, missing.peer) {
            (Some(lane), _) => Scope::Lane(lane),
            (None, Some(peer)) => Scope::Peer(peer),
            (None, None) => Scope::All,
        };
        MergeKey { scope, is_faint: !missing.is_placed }
    }
}

/// The gaps that start in one column: the first one's index, their number, and their extent in points.
#[derive(Clone, Copy)]
struct Column {
    missing: u32,
    count: u32,
    left: f32,
    right: f32,
}

/// Computes a hatch for each visible gap, over the rows that it affects.
pub(super) fn hatches(view: &View<'_>, rows: &[Row]) -> Vec<Hatch> {
    let edges = edges(view, rows);
    let (left, right) = view.viewport.scale.edges();
    let keys: BTreeSet<MergeKey> =
        view.scene.missing.iter().map(MergeKey::of).filter(|key| edges.contains_key(&key.scope)).collect();
    let wide = NARROWEST.max((right - left) * keys.len() as f32 / MOST_HATCHES);
    let mut columns: BTreeMap<(MergeKey, u32), Column> = BTreeMap::new();
    for (number, missing) in view.scene.missing.iter().enumerate() {
        let is_seen = missing.span.begin <= view.visible().end && missing.span.end >= view.visible().begin;
        let key = MergeKey::of(missing);
        if !is_seen || !edges.contains_key(&key.scope) {
            continue;
        }
        let begin = view.viewport.scale.x(missing.span.begin).clamp(left, (right - NARROWEST).max(left));
        let end = view.viewport.scale.x(missing.span.end).clamp(left, right).max(begin + NARROWEST);
        let new = Column { missing: number as u32, count: 1, left: begin, right: end };
        let place = (key, ((begin - left) / wide) as u32);
        columns.entry(place).and_modify(|column| *column = joined(*column, new)).or_insert(new);
    }
    let mut hatches: Vec<Hatch> = Vec::new();
    let mut last: Option<(MergeKey, Column)> = None;
    for ((key, _), column) in columns {
        match &mut last {
            Some((of, before)) if *of == key && column.left < before.right + wide => *before = joined(*before, column),
            _ => hatches.extend(last.replace((key, column)).map(|(key, column)| hatch(key, edges[&key.scope], column))),
        }
    }
    hatches.extend(last.map(|(key, column)| hatch(key, edges[&key.scope], column)));
    hatches.sort_by_key(|hatch| hatch.missing);
    hatches
}

fn joined(one: Column, other: Column) -> Column {
    Column {
        missing: one.missing.min(other.missing),
        count: one.count.saturating_add(other.count),
        left: one.left.min(other.left),
        right: one.right.max(other.right),
    }
}

fn hatch(key: MergeKey, (top, bottom): (f32, f32), column: Column) -> Hatch {
    let MergeKey { is_faint, .. } = key;
    Hatch { missing: column.missing, count: column.count, is_faint, rect: [column.left, top, column.right, bottom] }
}

/// The top and bottom edge of the visible rows of each scope.
fn edges(view: &View<'_>, rows: &[Row]) -> BTreeMap<Scope, (f32, f32)> {
    let (top, bottom) = view.strip();
    let mut edges: BTreeMap<Scope, (f32, f32)> = BTreeMap::new();
    for row in rows {
        let (above, below) = (row.top.max(top), (row.top + row.height).min(bottom));
        if above >= below {
            continue;
        }
        let lane = if let RowOf::Lane(lane) = row.of { Some(Scope::Lane(lane)) } else { None };
        // A peer's rows are adjacent, so they get one hatch.
        for of in [Some(Scope::All), peer_of(view, row).map(Scope::Peer), lane].into_iter().flatten() {
            let rows = edges.entry(of).or_insert((above, below));
            *rows = (rows.0.min(above), rows.1.max(below));
        }
    }
    edges
}

fn peer_of(view: &View<'_>, row: &Row) -> Option<PeerId> {
    let lane = match row.of {
        RowOf::Group(group) => return view.scene.groups.get(group)?.peer,
        RowOf::Lane(lane) => lane,
    };
    if let Some(Subject::Role(peer)) = view.scene.lanes.get(lane).map(|lane| lane.subject) {
        return Some(peer);
    }
    let group = view.scene.groups.partition_point(|group| group.lanes.end <= lane);
    view.scene.groups.get(group)?.peer
}

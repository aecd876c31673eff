//! Carries the view, the selection and the lane arrangement over when the displayed trace is replaced.
//!
//! This happens on a reload, when a fully loaded trace replaces its outline (a quick preview), and when the time axis
//! changes. Events and lanes can have different indexes afterwards, so they are matched by content and by name.
//! Anything that exists in both versions keeps its position on the screen.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use peerscope_trace::model::{Dense, EventId, PeerId, TestId, Trace};

use super::navigation::{History, Place, Step};
use super::{Loaded, State, navigation};
use crate::data::scene::Scene;
use crate::render::arrangement::{Arrangement, Lanes};
use crate::time::axis::{Axis, Times};
use crate::time::clock;
use crate::time::timescale::Span;

/// The visible range and the marked times on one axis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Around {
    pub(super) axis: Axis,
    pub(super) view: Span,
    pub(super) moment: Option<i64>,
    /// The marked range.
    pub(super) range: Option<Span>,
}

impl State {
    /// Switches from `before` to its replacement `loaded`, keeping the view and the selection where the new run still
    /// has them. The report may differ, so no finding is selected until [`State::judged`].
    pub fn reopened(&mut self, before: &Loaded, loaded: &Loaded) {
        let (old, new) = (before.run.trace(), loaded.run.trace());
        let anchor = self.top_row(before);
        let groups = Groups::new(&before.scene, &loaded.scene);
        let test = |test: TestId| new.tests().ids().find(|now| new.tests().id(*now) == old.tests().id(test));
        let arranged =
            |before: &Arrangement| Arrangement { test: before.test.and_then(test), ..groups.arranged(before) };
        self.event = self.event.and_then(|event| again(old, new, event));
        self.lane = None;
        self.finding = None;
        self.exact_cursor = None;
        self.stepped = None;
        self.visited = None;
        self.move_question(|event| again(old, new, event));
        // The owner of the bookmarks locates them in the new trace. Until then, only drop ids that are out of range.
        for bookmark in self.bookmarks.iter_mut().flat_map(Arc::make_mut) {
            bookmark.event = bookmark.event.filter(|event| event.index() < new.len());
        }
        (self.axis, self.coming) = (loaded.scene.axis(), None);
        self.around.clear();
        // Events and peers may have different indexes now.
        self.found = self.found.moved(|event| again(old, new, event));
        self.counted.peer = self.counted.peer.and_then(|peer| groups.peer(peer, &before.scene, &loaded.scene));
        self.move_folding(&groups, loaded);
        self.arranged = arranged(&self.arranged);
        let is_other = before.scene.axis() != loaded.scene.axis();
        let is_placed = !is_other && loaded.scene.idle().is_none();
        // The skipped idle periods may have changed, so preserve clock times rather than axis positions.
        let place = |at: i64| if is_placed { at } else { placed(before, loaded, at) };
        let span = |span: Span| Span::new(place(span.begin), place(span.end));
        (self.moment, self.range) = (self.moment.map(place), self.range.map(span));
        let view = match is_placed || self.at_end && !is_other {
            true => self.grown(&before.scene, &loaded.scene),
            false => span(self.view),
        };
        self.view = navigation::valid(&loaded.scene, view);
        self.lay_out(loaded);
        let scroll = anchor.and_then(|anchor| self.anchored(&anchor, before, loaded));
        self.set_scroll(scroll.unwrap_or(self.scroll));
        // History entries refer to findings by index, which a new report invalidates. The history is kept, without
        // findings, only after an outline (which had none) and for a live trace (which reloads often).
        self.history = if before.is_outline() || self.live {
            let event = |event: Option<EventId>| event.and_then(|event| again(old, new, event));
            let moved = |place: Place| {
                let (event, arranged) = (event(place.event), arranged(&place.arranged));
                let (view, range) = match !is_other && place.axis == loaded.scene.axis() {
                    true => (span(place.view), place.range.map(span)),
                    false => (place.view, place.range),
                };
                Place { event, arranged, view, range, stepped: None, visited: None, lane: None, finding: None, ..place }
            };
            std::mem::take(&mut self.history).moved(moved)
        } else {
            History::default()
        };
    }

    /// Carries over what the user folded and visited.
    fn move_folding(&mut self, groups: &Groups<'_>, loaded: &Loaded) {
        let folding = &mut self.folding;
        let by_hand = folding.by_hand.iter().filter_map(|(group, is_folded)| Some((groups.now(*group)?, *is_folded)));
        folding.by_hand = by_hand.collect();
        folding.sites = groups.hidden(&folding.sites);
        folding.visited =
            folding.visited.and(self.event).and_then(|event| loaded.scene.lane_of(loaded.run.trace(), event));
    }

    /// Cancels a pending return to a view on another axis.
    pub fn stays(&mut self) {
        self.coming = None;
    }

    /// Updates the state after the scene was rebuilt for another axis, keeping the same events in view. Going back in
    /// the history returns to the previous axis.
    pub fn redrawn(&mut self, before: &Scene, loaded: &Loaded) {
        let place = self.place();
        let here = Around { axis: before.axis(), view: self.view, moment: self.moment, range: self.range };
        if !self.around.contains(&here) {
            self.around = vec![here];
        }
        let known = self.around.iter().copied().find(|around| around.axis == loaded.scene.axis());
        let there = known.unwrap_or_else(|| moved(here, before, loaded));
        if known.is_none() {
            self.around.push(there);
        }
        Around { axis: self.axis, view: self.view, moment: self.moment, range: self.range } = there;
        // The assignment of tasks to lanes depends on the axis.
        self.lane = None;
        let groups = Groups::new(before, &loaded.scene);
        self.move_folding(&groups, loaded);
        self.arranged = groups.arranged(&self.arranged);
        self.lay_out(loaded);
        let arranged = |place: Place| Place { arranged: groups.arranged(&place.arranged), ..place };
        self.history = std::mem::take(&mut self.history).moved(arranged);
        match self.coming.take().filter(|coming| coming.axis == self.axis) {
            Some(coming) => {
                self.set_view(loaded, coming.view);
                self.range = coming.range;
                self.update_rows(loaded);
            }
            None => self.remember(arranged(place), Step::Large),
        }
    }
}

/// Converts the axis position `at` from `before` to `now`, a reload of the same run.
fn placed(before: &Loaded, now: &Loaded, at: i64) -> i64 {
    let (old, new) = (before.run.trace(), now.run.trace());
    if before.scene.clock() == now.scene.clock() {
        return now.scene.place(new, before.scene.moment(old, at));
    }
    // Events usually keep their indexes.
    let Some(latest) = new.len().checked_sub(1) else { return at };
    now.scene.times(new).at(EventId::from_index(before.scene.times(old).first_since(at).index().min(latest)))
}

/// Converts `here` from the axis of `before` to the axis of the current scene.
fn moved(here: Around, before: &Scene, loaded: &Loaded) -> Around {
    let (trace, now) = (loaded.run.trace(), &loaded.scene);
    let times = (before.times(trace), now.times(trace));
    let view = match here.view == navigation::whole(before) {
        true => navigation::whole(now),
        false => navigation::valid(now, clock::moved(trace, times, here.view)),
    };
    let moment = here.moment.map(|at| match before.clock() == now.clock() {
        true => now.place(trace, before.moment(trace, at)),
        false => {
            let latest = trace.len().saturating_sub(1);
            times.1.at(EventId::from_index(times.0.first_since(at).index().min(latest)))
        }
    });
    let range = here.range.map(|range| clock::moved(trace, times, range));
    Around { axis: now.axis(), view, moment, range }
}

/// Maps the groups of one scene to those of its replacement.
struct Groups<'a> {
    scenes: (&'a Scene, &'a Scene),
    /// Caches the last arrangement and its mapping, because most history entries share one.
    arranged: RefCell<(Arrangement, Arrangement)>,
    /// The new index of each old group.
    now: Vec<Option<usize>>,
}

impl<'a> Groups<'a> {
    /// Matches groups by label, because an added peer or test shifts the indexes of the others.
    fn new(before: &'a Scene, now: &'a Scene) -> Groups<'a> {
        let names = now.groups.iter().enumerate().rev().map(|(place, group)| (group.label.as_str(), place));
        let places: BTreeMap<&str, usize> = names.collect();
        let now_at: Vec<_> = before.groups.iter().map(|group| places.get(group.label.as_str()).copied()).collect();
        Groups { scenes: (before, now), arranged: RefCell::default(), now: now_at }
    }

    fn now(&self, group: usize) -> Option<usize> {
        self.now.get(group).copied().flatten()
    }

    fn peer(&self, peer: PeerId, before: &Scene, now: &Scene) -> Option<PeerId> {
        let place = before.groups.iter().position(|group| group.peer == Some(peer))?;
        now.groups[self.now(place)?].peer
    }

    /// Maps an arrangement to the new scene. The same lanes stay hidden, and the lane filter is evaluated again. Lanes
    /// that the user visited after typing the filter stay visible.
    fn arranged(&self, before: &Arrangement) -> Arrangement {
        let mut last = self.arranged.borrow_mut();
        if last.0 != *before {
            let mut now = Arrangement { hidden: Arc::new(self.hidden(&before.hidden)), ..Arrangement::default() };
            now.test = before.test;
            now.order = Arc::new(self.order(&before.order));
            now.find(self.scenes.1, &before.text);
            if let (Some(seen), Some(found)) = (&before.found, &mut now.found) {
                let mut typed = Arrangement::default();
                typed.find(self.scenes.0, &before.text);
                let visited: Lanes = seen.iter().filter(|lane| !typed.shows(*lane)).collect();
                self.hidden(&visited).iter().for_each(|lane| Arc::make_mut(found).insert(lane));
            }
            *last = (before.clone(), now);
        }
        last.1.clone()
    }

    /// Maps a set of lanes to the new scene. Lanes are matched by name within their group, and by order if their names
    /// are equal. If the set has a whole group, it also gets that group's new lanes.
    fn hidden(&self, before: &Lanes) -> Lanes {
        let (old, new) = self.scenes;
        let mut hidden = Lanes::default();
        let of_group = |place: usize| old.groups[place].lanes.clone();
        for place in (0..old.groups.len()).filter(|place| of_group(*place).any(|lane| before.contains(lane))) {
            let Some(now) = self.now(place).map(|now| new.groups[now].lanes.clone()) else { continue };
            if of_group(place).all(|lane| before.contains(lane)) {
                now.for_each(|lane| hidden.insert(lane));
                continue;
            }
            let there: BTreeMap<(&str, usize), usize> = named(new, now).collect();
            let gone = named(old, of_group(place)).filter(|(_, lane)| before.contains(*lane));
            gone.filter_map(|(name, _)| there.get(&name)).for_each(|lane| hidden.insert(*lane));
        }
        hidden
    }

    /// Maps a group order to the new scene. A new group goes after the group that precedes it in the scene.
    fn order(&self, before: &[usize]) -> Vec<usize> {
        if before.is_empty() {
            return Vec::new();
        }
        let ranks: BTreeMap<usize, usize> =
            before.iter().enumerate().filter_map(|(rank, group)| Some((self.now(*group)?, rank + 1))).collect();
        let mut rank = 0;
        let mut order: Vec<(usize, usize)> = Vec::new();
        for group in 0..self.scenes.1.groups.len() {
            let known = ranks.get(&group);
            rank = known.copied().unwrap_or(rank);
            order.push((rank, if known.is_some() { 0 } else { group + 1 }));
        }
        let mut groups: Vec<usize> = (0..order.len()).collect();
        groups.sort_by_key(|group| order[*group]);
        groups
    }
}

/// Yields each lane with a key: its name, and its ordinal among the lanes of that name.
fn named(scene: &Scene, lanes: Range<usize>) -> impl Iterator<Item = ((&str, usize), usize)> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    lanes.filter_map(|lane| Some((scene.lanes.get(lane)?.label.as_str(), lane))).map(move |(name, lane)| {
        // The number of tasks on a lane changes as the run grows.
        let name = name.split(" ×").next().unwrap_or(name);
        let count = counts.entry(name).or_default();
        *count += 1;
        ((name, *count), lane)
    })
}

/// How many events on each side of a timestamp are searched, because trace order is only close to time order.
const NEAR: usize = 4096;

/// Finds the event of `new` that has the same timestamp and content as `event` of `old`.
pub(super) fn again(old: &Trace, new: &Trace, event: EventId) -> Option<EventId> {
    let wanted = (event.index() < old.len()).then(|| identity(old, event))?;
    let is_it = |other: &EventId| new.event(*other).ts() == old.event(event).ts() && identity(new, *other) == wanted;
    // Usually the event has kept its index.
    let same = Some(event).filter(|event| event.index() < new.len()).filter(is_it);
    same.or_else(|| {
        let first = Times::new(new, 0).first_since(Times::new(old, 0).at(event)).index();
        let near = first.saturating_sub(NEAR)..new.len().min(first + NEAR);
        near.map(EventId::from_index).find(is_it)
    })
}

/// A key that distinguishes events with the same timestamp. It uses the peer and task ids that the program recorded,
/// not their indexes in the trace.
fn identity(trace: &Trace, event: EventId) -> (Option<String>, Option<String>, String) {
    let event = trace.event(event);
    let peer = event.peer().map(|peer| trace.peers().id(peer).to_string());
    let task = event.task().map(|task| trace.tasks().id(task).to_string());
    let fields = event.record().fields().map(|(name, _, value)| format!(" {name}={value}"));
    (peer, task, fields.fold(event.kind_name().to_owned(), |all, field| all + &field))
}

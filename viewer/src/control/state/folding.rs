//! Decides which lanes of the timeline get a row on the screen.
//!
//! If the lanes are too tall for the window, each peer's group of lanes is collapsed to a heading, and tasks with the
//! same spawn site are folded into a summary lane. This keeps all peers in view. A selection never expands a group.
//! Instead, the lanes that it involves are pinned below their headings.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use peerscope_trace::model::TestId;

use super::selection::{lanes_of_witnesses, witnesses};
use super::{Loaded, State};
use crate::data::lane::{Place, Subject};
use crate::data::scene::Scene;
use crate::render::arrangement::Lanes;
use crate::render::layout::{HEADING, Layout, RowOf, RowPlace, Shown};

/// At most this many witnesses pin their lanes.
const MOST_WITNESSES: usize = 100;

/// The state that determines which groups and sites are folded.
#[derive(Clone, Debug, Default)]
pub(super) struct Folding {
    /// The height that all lanes would need, in points.
    full_height: f64,
    /// The groups that the user collapsed (`true`) or expanded.
    pub(super) by_hand: BTreeMap<usize, bool>,
    /// The summaries of the sites that the user toggled.
    pub(super) sites: Lanes,
    /// The lane that the user navigated to. Unlike the selected lane it survives a click, which must not move any row.
    pub(super) visited: Option<usize>,
}

impl State {
    /// Rebuilds the rows for a new scene.
    pub(super) fn lay_out(&mut self, loaded: &Loaded) {
        // An outline counts as tall from then on, so that nothing moves when the other lanes arrive.
        let height =
            if loaded.is_outline() { f64::INFINITY } else { Layout::new(&loaded.scene, &Shown::default()).height() };
        self.folding.full_height = self.folding.full_height.max(height);
        self.layout = Layout::default();
        self.update_rows(loaded);
    }

    /// Updates the rows after any change of state, and returns whether they changed. The topmost row that remains keeps
    /// its place on the screen.
    pub(super) fn update_rows(&mut self, loaded: &Loaded) -> bool {
        let (scene, view, test) = (&loaded.scene, self.view, self.arranged.test);
        let shown = self.shown(loaded);
        let is_occupied = |lane| scene.keeps_lane(lane) && scene.is_occupied(loaded.run.trace(), lane, view, test);
        if !self.layout.rows().is_empty() && self.layout.is_current(&shown, &is_occupied) {
            return false;
        }
        let before = std::mem::replace(&mut self.layout, Layout::of_occupied(scene, &shown, &is_occupied));
        self.collapsed = shown.folded;
        let seen = before.visible(self.scroll, self.scroll + f64::from(self.strip.1));
        let shift = |row: &RowPlace| Some(self.layout.place_of(row.of).filter(|now| now.of == row.of)?.top - row.top);
        let shift = seen.iter().find_map(shift).filter(|_| self.scroll > 0.0);
        self.set_scroll(self.scroll + shift.unwrap_or(0.0));
        before.rows() != self.layout.rows()
    }

    fn shown(&self, loaded: &Loaded) -> Shown {
        let scene = &loaded.scene;
        let is_tall = self.strip.1 > 0.0 && self.folding.full_height > f64::from(self.strip.1);
        let has_peers = scene.groups.iter().any(|group| group.peer.is_some());
        let is_compact = is_tall && self.arranged.found.is_none() && (has_peers || self.finding.is_some());
        // A heading can show only one test.
        let lists_tests = |group: usize| {
            let is_tests = matches!(scene.lanes[scene.groups[group].lanes.start].subject, Subject::Test(_));
            is_tests && self.arranged.test.is_none() && loaded.tests().len() > 1
        };
        let can_fold = |group: usize| scene.lanes[scene.groups[group].lanes.start].subject != Subject::Leaders;
        let is_folded = |group: &usize| {
            can_fold(*group) && self.folding.by_hand.get(group).copied().unwrap_or(is_compact && !lists_tests(*group))
        };
        Shown {
            folded: Arc::new((0..scene.groups.len()).filter(is_folded).collect()),
            sites: scene.sites.iter().copied().filter(|site| is_tall != self.folding.sites.contains(*site)).collect(),
            pinned: self.pinned(loaded),
            only: scene.lanes_of_matching_peers().map(Iterator::collect),
            arranged: self.arranged.clone(),
            room: self.strip.1,
        }
    }

    /// The pinned lanes by priority: the visited lane, the witnesses' lanes, those of their locks, channels and
    /// variables, and those of the finding's first effect.
    fn pinned(&self, loaded: &Loaded) -> Vec<usize> {
        let (scene, trace) = (&loaded.scene, loaded.run.trace());
        let mut lanes = Vec::from_iter(self.folding.visited);
        if let Some(finding) = self.finding {
            let events = |finding: usize| witnesses(loaded, finding).into_iter().take(MOST_WITNESSES);
            lanes.extend(events(finding).filter_map(|event| scene.lane_of(trace, event)));
            let cited = BTreeSet::from_iter(events(finding).flat_map(|event| scene.lanes_of(trace, event)));
            let things = events(finding).flat_map(|event| scene.lanes_of(trace, event));
            lanes.extend(things.filter(|lane| !is_in_strip(scene, *lane, &cited)));
            let effects = loaded.chains().effects(finding).iter().take(1).flat_map(|effect| events(*effect));
            let effects = effects.filter(|event| self.view.contains(scene.times(trace).at(*event)));
            lanes.extend(effects.filter_map(|event| scene.lane_of(trace, event)));
        }
        let mut seen = BTreeSet::new();
        lanes.retain(|lane| *lane < scene.lanes.len() && seen.insert(*lane));
        lanes
    }

    /// Collapses or expands a group.
    pub(super) fn toggle_group(&mut self, group: usize, loaded: &Loaded) {
        self.folding.by_hand.insert(group, !self.collapsed.contains(&group));
        self.update_rows(loaded);
    }

    /// Folds or unfolds the site that the lane `site` summarizes.
    pub(super) fn toggle_site(&mut self, site: usize, loaded: &Loaded) {
        if self.folding.sites.contains(site) {
            self.folding.sites.remove(site);
        } else if !loaded.scene.members(site).is_empty() {
            self.folding.sites.insert(site);
        }
        self.update_rows(loaded);
    }

    /// Collapses all groups, or expands them if all peers are collapsed.
    pub(super) fn toggle_all_groups(&mut self, loaded: &Loaded) {
        let groups = &loaded.scene.groups;
        let has_peers = groups.iter().any(|group| group.peer.is_some());
        let is_open = |group: usize| groups[group].peer.is_some() == has_peers && !self.collapsed.contains(&group);
        let collapses = (0..groups.len()).any(is_open);
        self.folding.by_hand = (0..groups.len()).map(|group| (group, collapses)).collect();
        self.update_rows(loaded);
    }

    /// Pins `lane`, and scrolls no further than needed to show it.
    pub(super) fn reveal_lane(&mut self, loaded: &Loaded, lane: usize) {
        self.folding.visited = Some(lane);
        self.bring_back(loaded, &[lane]);
        if let Some(row) = self.layout.row_of_lane(lane) {
            self.reveal_row(row);
        }
    }

    /// Scrolls to the witnesses of the selected finding. If they do not all fit, the first ones are in view.
    pub(super) fn reveal_witnesses(&mut self, loaded: &Loaded) {
        let lanes = self.finding.map(|finding| lanes_of_witnesses(loaded, finding)).unwrap_or_default();
        self.bring_back(loaded, &lanes);
        for lane in lanes.into_iter().rev() {
            if let Some(row) = self.layout.row_of_lane(lane) {
                self.reveal_row(row);
            }
        }
    }

    /// Scrolls no further than needed to show the whole row.
    pub(super) fn reveal_row(&mut self, row: RowPlace) {
        let least = row.top + f64::from(row.height - self.strip.1);
        // The heading of its group stays at the top of the gutter, and must not cover the lane's name.
        let heading = if matches!(row.of, RowOf::Lane(_)) { HEADING } else { 0.0 };
        self.set_scroll(self.scroll.min(row.top - f64::from(heading)).max(least));
    }

    /// Undoes whatever hides `lanes`: the user, the filter, or the choice of another test.
    fn bring_back(&mut self, loaded: &Loaded, lanes: &[usize]) {
        for lane in lanes {
            self.arranged.bring_back(*lane);
        }
        let tests: BTreeSet<TestId> = lanes.iter().filter_map(|lane| test_of(&loaded.scene, *lane)).collect();
        if tests.iter().any(|test| self.arranged.excludes(Some(*test))) {
            self.arranged.test = tests.first().copied().filter(|_| tests.len() == 1);
        }
        self.update_rows(loaded);
    }
}

/// Whether `lane` is the only `cited` lock of a peer. Its row would then repeat the strip below the peer's role.
fn is_in_strip(scene: &Scene, lane: usize, cited: &BTreeSet<usize>) -> bool {
    let is_lock = |lane: &usize| matches!(scene.lanes[*lane].subject, Subject::Lock(_));
    let Some(group) = scene.group_of(lane).map(|group| &scene.groups[group]) else { return false };
    let has_strip = scene.lanes[group.lanes.start].has(|place| place == Place::Locks);
    has_strip && cited.range(group.lanes.clone()).copied().filter(is_lock).eq([lane])
}

fn test_of(scene: &Scene, lane: usize) -> Option<TestId> {
    match scene.lanes.get(lane)?.subject {
        Subject::Test(test) => test,
        _ => scene.groups[scene.group_of(lane)?].test,
    }
}

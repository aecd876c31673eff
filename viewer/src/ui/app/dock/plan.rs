//! The arrangement of the tabs as plain data: the default one, and the one that is stored between sessions.
//!
//! The tree of `egui_tiles` is not stored itself, because its format may change with that crate.

use egui_tiles::{Container, Linear, LinearDir, Tabs, Tile, TileId, Tiles};
use serde::{Deserialize, Serialize};

use crate::control::tab::Tab;

/// A part of the window. Closed tabs are in it too, so that they open where they were.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Plan {
    /// Tabs in one place, and the one in front.
    Group(Vec<Tab>, Option<Tab>),
    /// Parts from left to right, each with its share of the width.
    Row(Vec<(f32, Plan)>),
    /// Parts from top to bottom, each with its share of the height.
    Column(Vec<(f32, Plan)>),
}

impl Default for Plan {
    /// A part that the user drops among these gets a share of 1.
    fn default() -> Plan {
        let group = |tabs: &[Tab]| Plan::Group(tabs.to_vec(), tabs.first().copied());
        let sidebar = Plan::Column(vec![(0.9, group(&[Tab::Findings])), (1.1, group(&[Tab::Details]))]);
        let views = group(&[Tab::Story, Tab::Timeline, Tab::Log, Tab::Comparison]);
        let tables = group(&[Tab::Events, Tab::Waiting, Tab::Statistics]);
        let bottom = Plan::Row(vec![(1.0, tables), (1.0, group(&[Tab::Source]))]);
        let middle = Plan::Column(vec![(1.6, views), (0.7, group(&[Tab::Cluster])), (0.9, bottom)]);
        Plan::Row(vec![(0.64, sidebar), (1.86, middle)])
    }
}

impl Plan {
    /// Reads the part of a tree at `id`.
    pub(super) fn of(tiles: &Tiles<Tab>, id: TileId) -> Plan {
        match tiles.get(id) {
            Some(Tile::Container(Container::Linear(linear))) => {
                let parts = linear.children.iter().map(|child| (linear.shares[*child], Plan::of(tiles, *child)));
                match linear.dir {
                    LinearDir::Horizontal => Plan::Row(parts.collect()),
                    LinearDir::Vertical => Plan::Column(parts.collect()),
                }
            }
            Some(Tile::Container(group)) => {
                let tabs = group.children().flat_map(|child| Plan::of(tiles, *child).tabs());
                let front = group.active_children(tiles).find_map(|child| tiles.get_pane(&child).copied());
                Plan::Group(tabs.collect(), front)
            }
            Some(Tile::Pane(tab)) => Plan::Group(vec![*tab], Some(*tab)),
            None => Plan::Group(Vec::new(), None),
        }
    }

    /// Adds this part to a tree.
    pub(super) fn build(&self, tiles: &mut Tiles<Tab>) -> TileId {
        let (direction, parts) = match self {
            Plan::Row(parts) => (LinearDir::Horizontal, parts),
            Plan::Column(parts) => (LinearDir::Vertical, parts),
            Plan::Group(tabs, front) => {
                let mut group = Tabs::default();
                for tab in tabs {
                    let id = tiles.insert_pane(*tab);
                    group.add_child(id);
                    if *front == Some(*tab) {
                        group.set_active(id);
                    }
                }
                return tiles.insert_container(group);
            }
        };
        let mut linear = Linear::new(direction, Vec::new());
        for (share, part) in parts {
            let id = part.build(tiles);
            linear.add_child(id);
            linear.shares.set_share(id, *share);
        }
        tiles.insert_container(linear)
    }

    /// Returns a stored plan that is fit for use, or `None` if it is damaged. Tabs that are newer than the plan join
    /// the timeline's group.
    pub(super) fn checked(mut self) -> Option<Plan> {
        self.remove(Tab::Retired);
        let tabs = self.tabs();
        let count = |tab: Tab| tabs.iter().filter(|other| **other == tab).count();
        let has_duplicate = Tab::ALL.into_iter().any(|tab| count(tab) > 1);
        if has_duplicate || !self.has_usable_shares() {
            return None;
        }
        let missing = Tab::ALL.into_iter().filter(|tab| count(*tab) == 0);
        self.group_of(Tab::Timeline)?.extend(missing);
        Some(self)
    }

    /// Removes a tab, and any part that this leaves empty.
    fn remove(&mut self, tab: Tab) {
        match self {
            Plan::Group(tabs, front) => {
                tabs.retain(|other| *other != tab);
                if *front == Some(tab) {
                    *front = tabs.first().copied();
                }
            }
            Plan::Row(parts) | Plan::Column(parts) => parts.retain_mut(|(_, part)| {
                part.remove(tab);
                !part.tabs().is_empty()
            }),
        }
    }

    fn tabs(&self) -> Vec<Tab> {
        match self {
            Plan::Group(tabs, _) => tabs.clone(),
            Plan::Row(parts) | Plan::Column(parts) => parts.iter().flat_map(|(_, part)| part.tabs()).collect(),
        }
    }

    /// A share outside this range would leave a part too small to be seen or grabbed.
    fn has_usable_shares(&self) -> bool {
        let (Plan::Row(parts) | Plan::Column(parts)) = self else { return true };
        parts.iter().all(|(share, part)| (0.001..=100.0).contains(share) && part.has_usable_shares())
    }

    fn group_of(&mut self, tab: Tab) -> Option<&mut Vec<Tab>> {
        match self {
            Plan::Group(tabs, _) => tabs.contains(&tab).then_some(tabs),
            Plan::Row(parts) | Plan::Column(parts) => parts.iter_mut().find_map(|(_, part)| part.group_of(tab)),
        }
    }
}

//! Keeps the user's arrangement of the tabs, which `egui_tiles` lays out, moves and resizes.
//!
//! The tree always has every tab. [`State`] says which are open, and the others are invisible in their places.

mod chrome;
mod plan;

use eframe::egui::{Id, Rect, Ui};
use egui_tiles::{Container, LinearDir, Tile, TileId, Tiles, Tree};

use self::chrome::{BAR, Chrome};
pub(crate) use self::plan::Plan;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::control::tab::Tab;
use crate::control::view::View;

/// The places of the tabs.
pub(super) struct Dock {
    tree: Tree<Tab>,
    /// The tabs that could be opened, and those that can be seen.
    closed: Vec<Tab>,
    in_front: Vec<Tab>,
    /// The inputs of the last [`Dock::fit`]: the wanted height, the column's height, and the number of its parts.
    fitted: Option<(f32, f32, usize)>,
}

impl Default for Dock {
    fn default() -> Dock {
        Dock::new(Plan::default())
    }
}

impl Dock {
    /// Arranges the tabs by `plan`, or as by default if that is damaged.
    pub(super) fn new(plan: Plan) -> Dock {
        let mut tiles = Tiles::default();
        let root = plan.checked().unwrap_or_default().build(&mut tiles);
        let tree = Tree::new(Id::unique("dock"), root, tiles);
        Dock { tree, closed: Vec::new(), in_front: Vec::new(), fitted: None }
    }

    pub(super) fn plan(&self) -> Plan {
        self.tree.root().map(|root| Plan::of(&self.tree.tiles, root)).unwrap_or_default()
    }

    pub(super) fn is_in_front(&self, tab: Tab) -> bool {
        self.in_front.contains(&tab)
    }

    /// Whether the tab is open, but behind another.
    pub(super) fn is_covered(&self, tab: Tab) -> bool {
        let is_laid_out = !self.in_front.is_empty();
        is_laid_out && !self.is_in_front(tab) && self.tile(tab).is_some_and(|id| self.tree.is_visible(id))
    }

    /// The tab that is in front in the group of `tab`.
    pub(super) fn front_of(&self, tab: Tab) -> Option<Tab> {
        let tiles = &self.tree.tiles;
        let group = tiles.get_container(tiles.parent_of(self.tile(tab)?)?)?;
        group.active_children(tiles).find_map(|id| tiles.get_pane(&id).copied())
    }

    /// Brings the tree in line with the state, in a window of this `height`. Returns whether other tabs can be seen now.
    pub(super) fn update(&mut self, state: &mut State, loaded: &Loaded, height: f32) -> bool {
        self.closed.clear();
        for tab in Tab::ALL {
            let is_shown = state.shows(tab, loaded, height);
            if let Some(id) = self.tile(tab) {
                self.tree.set_visible(id, is_shown);
            }
            if !is_shown && loaded.offers(tab) {
                self.closed.push(tab);
            }
        }
        let main = state.main_view(loaded).tab();
        for tab in std::mem::take(&mut state.tabs.raised) {
            self.raise(if View::of(tab).is_some() { main } else { tab });
        }
        // The keys act on the main view, so no other view may cover it.
        if self.front_of(main).is_some_and(|front| front != main && View::of(front).is_some()) {
            self.raise(main);
        }
        let tiles = self.tree.active_tiles();
        let in_front = Vec::from_iter(tiles.iter().filter_map(|id| self.tree.tiles.get_pane(id).copied()));
        std::mem::replace(&mut self.in_front, in_front) != self.in_front
    }

    /// Shows the tabs in the remaining space of `ui`. `content` draws each one that is in front.
    pub(super) fn show(
        &mut self,
        ui: &mut Ui,
        is_alone: bool,
        commands: &mut Vec<Command>,
        content: &mut dyn FnMut(&mut Ui, Tab),
    ) {
        let dragged = self.tree.dragged_id(ui.ctx());
        let mut chrome = Chrome { content, closed: &self.closed, is_alone, commands, added: None };
        self.tree.ui(&mut chrome, ui);
        if let Some((tab, group)) = chrome.added
            && let Some(id) = self.tile(tab)
        {
            self.tree.move_tile_to_container(id, group, usize::MAX, false);
        }
        if let Some(dragged) = dragged {
            self.split_whole_group(dragged);
            ui.ctx().request_repaint();
        }
    }

    /// Gives the group of `tab` room for content of this `height`, if it is part of a column. The user can then resize
    /// it, until the content or the column changes. Returns `None` if nothing changed.
    pub(super) fn fit(&mut self, tab: Tab, height: f32) -> Option<()> {
        let tiles = &self.tree.tiles;
        let group = tiles.parent_of(self.tile(tab)?)?;
        let parent = tiles.parent_of(group)?;
        let whole = tiles.rect(parent).as_ref().map(Rect::height)?;
        let Container::Linear(column) = tiles.get_container(parent)? else { return None };
        let is_alone = tiles.get_container(group)?.num_children() == 1;
        let others = column.children.iter().filter(|id| **id != group && tiles.is_visible_in_layout(**id));
        let shares = Vec::from_iter(others.map(|id| column.shares[*id]));
        if column.dir != LinearDir::Vertical || !is_alone || shares.is_empty() || whole <= 0.0 {
            return None;
        }
        let inputs = (height, whole, shares.len());
        if self.fitted.replace(inputs) == Some(inputs) {
            return None;
        }
        let wanted = (height + BAR + shares.len() as f32).min(whole / 2.0);
        let Tile::Container(Container::Linear(column)) = self.tree.tiles.get_mut(parent)? else { return None };
        column.shares.set_share(group, shares.iter().sum::<f32>() * wanted / (whole - wanted));
        Some(())
    }

    fn tile(&self, tab: Tab) -> Option<TileId> {
        self.tree.tiles.find_pane(&tab)
    }

    fn raise(&mut self, tab: Tab) {
        if let Some(wanted) = self.tile(tab).filter(|id| self.tree.is_visible(*id)) {
            self.tree.make_active(|id, _| id == wanted);
        }
    }

    /// A drop at the edge of a tab's content splits only that tab, which nests tabs in a tab. This splits its group
    /// instead, by letting the group and the split trade places.
    fn split_whole_group(&mut self, dropped: TileId) -> Option<()> {
        let tiles = &mut self.tree.tiles;
        let inner = tiles.parent_of(dropped)?;
        let outer = tiles.parent_of(inner)?;
        let Container::Linear(mut split) = tiles.get_container(inner)?.clone() else { return None };
        let Container::Tabs(mut group) = tiles.get_container(outer)?.clone() else { return None };
        let host = std::mem::replace(split.children.iter_mut().find(|id| **id != dropped)?, inner);
        *group.children.iter_mut().find(|id| **id == inner)? = host;
        group.set_active(host);
        tiles.insert(inner, Tile::Container(group.into()));
        tiles.insert(outer, Tile::Container(split.into()));
        Some(())
    }
}

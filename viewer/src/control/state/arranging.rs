//! Executes the commands that arrange the timeline's lanes: hiding lanes, filtering them by name, and reordering their
//! groups.
//!
//! Hiding never blocks navigation: a hidden lane reappears when the user goes to it.

use super::{Loaded, State};
use crate::control::command::Command;
use crate::render::arrangement::Lanes;
use crate::render::layout::RowOf;

impl State {
    /// Carries out a command that arranges lanes.
    pub(super) fn arrange(&mut self, command: &Command, loaded: &Loaded) {
        let is_there = |row: &RowOf| match *row {
            RowOf::Group(group) => group < loaded.scene.groups.len(),
            RowOf::Lane(lane) => lane < loaded.scene.lanes.len(),
        };
        match command {
            Command::Hide(row) if is_there(row) => self.hide(loaded, *row),
            Command::HideOthers(row) if is_there(row) => self.hide_others(loaded, *row),
            Command::ShowAllLanes => {
                self.arranged.hidden = Default::default();
                self.arranged.find(&loaded.scene, "");
            }
            Command::FilterLanes(text) => self.arranged.find(&loaded.scene, text),
            Command::PutGroup { group, before } if is_there(&RowOf::Group(*group)) => {
                self.put(loaded, *group, *before);
            }
            Command::MoveGroup { group, down } => self.move_group(loaded, *group, *down),
            _ => {}
        }
    }

    /// The lanes that `row` represents: all lanes of a group, or one lane and those that it summarizes.
    fn lanes_under(&self, loaded: &Loaded, row: RowOf) -> Lanes {
        match row {
            RowOf::Group(group) => loaded.scene.groups[group].lanes.clone().collect(),
            RowOf::Lane(lane) => loaded.scene.members(lane).chain([lane]).collect(),
        }
    }

    fn hide(&mut self, loaded: &Loaded, row: RowOf) {
        let gone = self.lanes_under(loaded, row);
        let hidden = self.arranged.hidden.iter().chain(gone.iter()).collect();
        self.arranged.hidden = std::sync::Arc::new(hidden);
        // Hiding the selected event's lane clears the selection.
        if self.current(loaded).is_some_and(|(_, lane)| gone.contains(lane)) {
            (self.event, self.lane) = (None, None);
        }
    }

    fn hide_others(&mut self, loaded: &Loaded, row: RowOf) {
        let stays = self.lanes_under(loaded, row);
        let is_gone = |lane: &usize| self.arranged.hidden.contains(*lane) || !stays.contains(*lane);
        let hidden = (0..loaded.scene.lanes.len()).filter(is_gone).collect();
        self.arranged.hidden = std::sync::Arc::new(hidden);
        if self.current(loaded).is_some_and(|(_, lane)| !stays.contains(lane)) {
            (self.event, self.lane) = (None, None);
        }
    }

    /// Moves a group past the adjacent visible group.
    fn move_group(&mut self, loaded: &Loaded, group: usize, down: bool) {
        let headings = self.layout.rows().iter().filter_map(|row| match row.of {
            RowOf::Group(group) => Some(group),
            RowOf::Lane(_) => None,
        });
        let headings: Vec<usize> = headings.collect();
        let Some(place) = headings.iter().position(|other| *other == group) else { return };
        if down && place + 1 < headings.len() {
            self.put(loaded, group, headings.get(place + 2).copied());
        } else if let Some(above) = place.checked_sub(1).filter(|_| !down) {
            self.put(loaded, group, Some(headings[above]));
        }
    }

    /// Moves a group above `before`, or to the bottom, and keeps it in view.
    fn put(&mut self, loaded: &Loaded, group: usize, before: Option<usize>) {
        if before == Some(group) {
            return;
        }
        self.arranged.put(loaded.scene.groups.len(), group, before);
        let scroll = self.scroll;
        self.update_rows(loaded);
        self.set_scroll(scroll);
        let heading = self.layout.rows().iter().find(|row| row.of == RowOf::Group(group)).copied();
        heading.into_iter().for_each(|row| self.reveal_row(row));
    }
}

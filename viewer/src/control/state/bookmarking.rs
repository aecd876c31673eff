//! Executes the bookmark commands: adding a bookmark, editing its note, going to the next one, and removing it.
//!
//! Bookmarks are not part of the navigation history, so going back never discards a note.

use std::sync::Arc;

use super::navigation::Step;
use super::{Effect, Loaded, State};
use crate::control::bookmarks::{Bookmark, MAX_NOTE, MOST};
use crate::control::command::Command;
use crate::data::words::names;

/// The bookmark whose note is being written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Noting {
    /// The bookmark's index.
    pub place: usize,
    /// Whether the bookmark was just added. If so, canceling the note also removes the bookmark.
    pub is_new: bool,
}

impl State {
    /// Replaces the bookmarks with `all`, which must be in time order and already located in the open run.
    pub fn has_bookmarks(&mut self, all: Vec<Bookmark>) {
        // If a note is being edited, keep editing the same bookmark.
        let noted = self.noting.and_then(|noting| Some((noting, self.bookmarks.as_ref()?.get(noting.place)?)));
        let place = |old: &Bookmark| all.iter().position(|new| new.is_stored_as(old));
        self.noting = noted.and_then(|(noting, old)| Some(Noting { place: place(old)?, ..noting }));
        self.bookmarks = Some(Arc::new(all));
    }

    /// Carries out a command on bookmarks.
    pub(super) fn bookmark(&mut self, command: &Command, loaded: &Loaded) -> Option<Effect> {
        let Some(all) = &mut self.bookmarks else {
            return Some(Effect::Say("bookmarks are available once the trace has loaded"));
        };
        match command {
            Command::Bookmark => return self.bookmark_here(loaded),
            Command::BookmarkAt(at) => {
                return self.set_bookmark(Bookmark::at(loaded.run.trace(), &loaded.scene, *at));
            }
            Command::NextBookmark => self.go_to_next_bookmark(loaded),
            Command::GoToBookmark(place) => self.go_to_bookmark(loaded, *place),
            Command::EditNote(place) => {
                self.noting = (*place < all.len()).then_some(Noting { place: *place, is_new: false });
            }
            Command::WriteNote(note) => {
                let place = self.noting.take()?.place;
                let note = names::safe(note.as_ref()?.trim(), MAX_NOTE);
                let bookmark = Arc::make_mut(all).get_mut(place).filter(|bookmark| bookmark.note != note)?;
                bookmark.note = note;
                return Some(Effect::KeepBookmarks);
            }
            Command::DropBookmark(place) if *place < all.len() => {
                Arc::make_mut(all).remove(*place);
                self.noting = None;
                return Some(Effect::KeepBookmarks);
            }
            _ => {}
        }
        None
    }

    /// Bookmarks the selected event or the marked time, if it is visible. Otherwise asks the application to bookmark
    /// the time under the pointer.
    fn bookmark_here(&mut self, loaded: &Loaded) -> Option<Effect> {
        let trace = loaded.run.trace();
        let times = loaded.scene.times(trace);
        if let Some(event) = self.event.filter(|event| self.view.contains(times.at(*event))) {
            return self.set_bookmark(Bookmark::on(trace, event));
        }
        let Some(at) = self.moment.filter(|at| self.view.contains(*at)) else { return Some(Effect::BookmarkTime) };
        // Compare axis positions, because on an axis that is not to scale, the bookmark's clock time may differ.
        let is_there = |old: &Bookmark| old.event.is_none() && old.on_axis(trace, &loaded.scene) == at;
        let there = self.bookmarks.iter().flat_map(|all| all.iter()).position(is_there);
        if let Some(place) = there {
            self.noting = Some(Noting { place, is_new: false });
            return None;
        }
        self.set_bookmark(Bookmark::at(trace, &loaded.scene, at))
    }

    /// Adds the bookmark and starts editing its note. If it already exists, edits the existing one.
    fn set_bookmark(&mut self, new: Bookmark) -> Option<Effect> {
        let all = Arc::make_mut(self.bookmarks.as_mut()?);
        // If the trace has changed, the same event may have another timestamp.
        let is_on_event = |old: &Bookmark| old.event.is_some() && old.event == new.event;
        let is_same = |old: &Bookmark| is_on_event(old) || (old.at, &old.what) == (new.at, &new.what);
        if let Some(place) = all.iter().position(is_same) {
            self.noting = Some(Noting { place, is_new: false });
            return None;
        }
        if all.len() >= MOST {
            return Some(Effect::Say("too many bookmarks: the limit is 1000"));
        }
        let place = all.partition_point(|old| old.at <= new.at);
        all.insert(place, new);
        self.noting = Some(Noting { place, is_new: true });
        Some(Effect::KeepBookmarks)
    }

    /// Goes to the next bookmark in time, wrapping around.
    fn go_to_next_bookmark(&mut self, loaded: &Loaded) {
        let (trace, all) = (loaded.run.trace(), self.bookmarks.iter().flat_map(|all| all.iter()));
        let on_axis = |(place, bookmark): (usize, &Bookmark)| (bookmark.on_axis(trace, &loaded.scene), place);
        let mut order: Vec<(i64, usize)> = all.clone().enumerate().map(on_axis).collect();
        order.sort_unstable();
        let is_here = |(at, place): &(i64, usize)| match all.clone().nth(*place).and_then(|bookmark| bookmark.event) {
            Some(event) => self.event == Some(event),
            None => self.event.is_none() && self.moment == Some(*at),
        };
        let now = self.anchor(loaded);
        // Bookmarks at the same position count as one step.
        let after = match order.iter().rposition(is_here) {
            Some(last) => last + 1,
            None => order.partition_point(|(at, _)| *at < now),
        };
        if let Some((_, place)) = order.get(after).or(order.first()).copied() {
            self.go_to_bookmark(loaded, place);
        }
    }

    fn go_to_bookmark(&mut self, loaded: &Loaded, place: usize) {
        let Some(bookmark) = self.bookmarks.as_ref().and_then(|all| all.get(place)) else { return };
        let (event, at) = (bookmark.event, bookmark.on_axis(loaded.run.trace(), &loaded.scene));
        let before = self.place();
        match event {
            Some(event) => {
                self.moment = None;
                self.select(loaded, event, None);
            }
            None => {
                (self.event, self.lane, self.moment) = (None, None, Some(at));
                self.keep_to_test_at(loaded, at);
                if !self.view.contains(at) {
                    self.center(loaded, at);
                }
            }
        }
        self.remember(before, Step::Large);
    }
}

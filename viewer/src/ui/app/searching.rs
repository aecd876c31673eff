//! Connects the search bar to the background search. It starts a search when the query changes, shows the number of
//! matches, and moves the selection from match to match.

use std::sync::Arc;

use eframe::egui::Context;

use super::App;
use crate::analysis::found::Found;
use crate::analysis::query::Query;
use crate::analysis::search::Search;
use crate::control::command::Command;
use crate::control::state::Loaded;
use crate::data::words::names;
use crate::ui::panels::search::Line;

/// The search bar, if it is shown, and its search.
#[derive(Default)]
pub(super) struct Searching {
    pub(super) line: Option<Line>,
    search: Option<Search>,
    /// The address of the run that was searched.
    run: usize,
    /// The 1-based number of the match that was visited last.
    place: Option<usize>,
}

impl Searching {
    /// Whether the run that was searched has been replaced.
    pub(super) fn is_stale(&self, loaded: Option<&Loaded>) -> bool {
        self.line.is_some() && self.run != place(loaded)
    }

    /// Starts a search for the current query, and highlights its matches.
    pub(super) fn seek(&mut self, context: &Context, loaded: Option<&Loaded>, commands: &mut Vec<Command>) {
        self.restart(context, loaded);
        let found = self.search.as_ref().map(|search| search.found().clone());
        commands.push(Command::ShowFound(found.unwrap_or_default()));
    }

    fn restart(&mut self, context: &Context, loaded: Option<&Loaded>) {
        (self.search, self.place, self.run) = (None, None, place(loaded));
        let (Some(line), Some(loaded)) = (&mut self.line, loaded) else { return };
        line.result.clear();
        match Query::parse(&line.text) {
            Err(why) => line.result = why,
            Ok(query) if query.is_empty() => {}
            Ok(_) if loaded.is_outline() => line.result = "available once the trace has loaded".into(),
            Ok(query) => {
                let wake = context.clone();
                self.search = Some(Search::start(Arc::clone(&loaded.run), query, move || wake.request_repaint()));
            }
        }
    }

    /// Updates the match count in the search bar.
    pub(super) fn update_count(&mut self) {
        let (Some(line), Some(search)) = (&mut self.line, &self.search) else { return };
        let (count, is_done) = search.so_far();
        let place = self.place.map_or_else(String::new, |place| format!("{} of ", names::grouped(place)));
        let more = if is_done { "" } else { "…" };
        line.result = format!("{place}{}{more}", names::count(count, "event"));
    }
}

fn place(loaded: Option<&Loaded>) -> usize {
    loaded.map_or(0, |loaded| Arc::as_ptr(&loaded.run) as usize)
}

impl App {
    pub(super) fn toggle_search(&mut self, context: &Context) {
        match self.searching.line.take() {
            Some(_) => {
                self.searching = Searching::default();
                self.apply(context, &Command::ShowFound(Found::default()));
            }
            None => self.searching.line = Some(Line { is_new: true, ..Line::default() }),
        }
        context.request_repaint();
    }

    /// Selects the next or previous match.
    pub(super) fn hit(&mut self, context: &Context, forward: bool) {
        let Some(found) = self.searching.search.as_ref().map(|search| search.found().clone()) else { return };
        if let Some((event, place)) = found.next(self.state.event, forward) {
            self.searching.place = Some(place);
            // Other events may have been highlighted since the search.
            self.apply(context, &Command::ShowFound(found));
            self.apply(context, &Command::Select(event));
        }
    }
}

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

/// The line, if it is shown, and the search that it asked for.
#[derive(Default)]
pub(super) struct Searching {
    pub(super) line: Option<Line>,
    search: Option<Search>,
    /// The run that was searched, by its place in memory.
    run: usize,
    /// The number of the hit to which one went last.
    place: Option<usize>,
}

impl Searching {
    /// Whether another run has taken the place of the one that was searched.
    pub(super) fn is_stale(&self, loaded: Option<&Loaded>) -> bool {
        self.line.is_some() && self.run != place(loaded)
    }

    /// Looks for what stands in the line now, and has it marked.
    pub(super) fn seek(&mut self, context: &Context, loaded: Option<&Loaded>, commands: &mut Vec<Command>) {
        self.look(context, loaded);
        let found = self.search.as_ref().map(|search| search.found().clone());
        commands.push(Command::ShowFound(found.unwrap_or_default()));
    }

    fn look(&mut self, context: &Context, loaded: Option<&Loaded>) {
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

    /// Says how many are found so far.
    pub(super) fn tell(&mut self) {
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

    /// Goes to the next event that was found.
    pub(super) fn hit(&mut self, context: &Context, forward: bool) {
        let Some(found) = self.searching.search.as_ref().map(|search| search.found().clone()) else { return };
        if let Some((event, place)) = found.next(self.state.event, forward) {
            self.searching.place = Some(place);
            // Something else may have been marked since.
            self.apply(context, &Command::ShowFound(found));
            self.apply(context, &Command::Select(event));
        }
    }
}

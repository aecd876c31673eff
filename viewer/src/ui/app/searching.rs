//! Connects the filter's field to the background search. It applies the filter whenever that or the run changes, and moves
//! the selection from match to match.

use std::sync::mpsc::{Receiver, TryRecvError};
use std::sync::{Arc, Weak};

use eframe::egui::Context;
use peerscope_trace::model::TestId;

use super::App;
use super::message::Message;
use crate::analysis::filter::{Filter, Filtered};
use crate::analysis::search::Search;
use crate::control::command::Command;
use crate::control::state::Loaded;
use crate::control::tab::Tab;
use crate::data::run::Run;
use crate::data::words::names;
use crate::ui::latest::AT_ONCE;
use crate::ui::panels::search::Line;

/// The filter's field and its search.
#[derive(Default)]
pub(super) struct Searching {
    pub(super) line: Line,
    /// Why the typed text is invalid. The last valid filter then stays in effect.
    error: Option<String>,
    /// What the latest search was started for.
    started: Option<(Weak<Run>, Filter, Option<TestId>)>,
    running: Option<(Search, Receiver<Filtered>)>,
}

/// Keeps the matches of a run that has grown until the new ones are known, so that its lists do not flicker.
pub(super) fn carry_over(before: &mut Loaded, now: &mut Loaded) {
    let (old, new) = (before.run.trace(), now.run.trace());
    if old.len() <= new.len() && old.peers().len() <= new.peers().len() {
        now.filtered = before.filtered.take();
    }
}

impl App {
    pub(super) fn is_filtering(&self) -> bool {
        self.searching.running.is_some()
    }

    /// Starts a search if its inputs have changed, and takes the result of one that has finished.
    pub(super) fn refilter(&mut self, context: &Context) {
        let (Some(loaded), Searching { started, running, .. }) = (&mut self.loaded, &mut self.searching) else {
            return;
        };
        let (filter, test) = (&self.state.filter, self.state.arranged.test);
        let run = Arc::downgrade(&loaded.run);
        if loaded.is_outline() {
            (*started, *running, loaded.filtered) = (None, None, None);
        } else if !started.as_ref().is_some_and(|it| it.0.ptr_eq(&run) && (&it.1, it.2) == (filter, test)) {
            let wake = context.clone();
            *running = Some(filter.start(Arc::clone(&loaded.run), test, move || wake.request_repaint()));
            *started = Some((run, filter.clone(), test));
        }
        if let Some((_, result)) = running {
            let waits = self.is_patient || loaded.events() <= AT_ONCE;
            match if waits { result.recv().map_err(TryRecvError::from) } else { result.try_recv() } {
                Ok(filtered) => (loaded.filtered, *running) = (Some(filtered), None),
                Err(TryRecvError::Empty) => {}
                Err(TryRecvError::Disconnected) => {
                    (loaded.filtered, *running) = (None, None);
                    self.message = Some(Message::refused("internal error in the viewer: the filter was not applied"));
                }
            }
        }
        let matches = loaded.matches().cloned();
        if loaded.scene.restrict(loaded.run.trace(), matches.as_ref()) {
            self.state.filtered(loaded);
        }
    }

    /// Updates what the filter's field says beside the query.
    pub(super) fn describe_filter(&mut self) {
        let Some(loaded) = &self.loaded else { return };
        let hint = || loaded.filtered.as_ref()?.hint.clone();
        self.searching.line.result = self.count(loaded);
        self.searching.line.problem = self.searching.error.clone().or_else(hint);
    }

    /// Applies the text that the user has typed.
    pub(super) fn edited_filter(&mut self, context: &Context, commands: &mut Vec<Command>) {
        if !self.state.is_tab_filtered() {
            commands.push(Command::OpenTab(Tab::Log));
        }
        self.type_filter(self.searching.line.text.clone());
        context.request_repaint();
    }

    /// Returns "3 of 20 events".
    fn count(&self, loaded: &Loaded) -> String {
        match loaded.matches() {
            _ if self.state.filter.is_empty() => String::new(),
            _ if loaded.is_outline() => "loading…".into(),
            _ if self.is_filtering() => "filtering…".into(),
            None => String::new(),
            Some(matches) => {
                let place = self.state.event.and_then(|event| matches.events.binary_search(&event).ok());
                let place = place.map(|place| format!("{} of ", names::grouped(place + 1)));
                place.unwrap_or_default() + &names::count(matches.events.len(), "event")
            }
        }
    }

    pub(super) fn type_filter(&mut self, text: String) {
        self.searching.error = self.state.set_query(&text).err().map(|why| names::safe(&why, names::MAX_TEXT));
        self.searching.line.text = text;
    }

    pub(super) fn focus_filter(&mut self) {
        self.searching.line.is_new = true;
    }

    pub(super) fn clear_filter(&mut self) {
        self.searching = Searching::default();
        self.state.set_filter(Filter::default());
    }

    /// Selects the next or previous match, wrapping around.
    pub(super) fn hit(&mut self, context: &Context, forward: bool) {
        let Some(events) = self.loaded.as_ref().and_then(|loaded| self.state.listed(loaded)) else { return };
        let next = match self.state.event {
            Some(event) if forward => events.get(events.partition_point(|it| *it <= event)).or(events.first()),
            Some(event) => events[..events.partition_point(|it| *it < event)].last().or(events.last()),
            None => events.first(),
        };
        if let Some(&event) = next {
            self.apply(context, &Command::Select(event));
        }
    }
}

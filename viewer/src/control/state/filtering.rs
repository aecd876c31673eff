//! Changes the filter, and steps through the events that it leaves.

use peerscope_trace::model::EventId;

use super::navigation::Step;
use super::{Effect, Loaded, State};
use crate::analysis::filter::{Facet, Filter, Filtered, Log, peer_name};
use crate::control::command::Command;
use crate::control::tab::Tab;
use crate::control::view::View;
use crate::data::words::names;
use peerscope_report::words::filter::Query;

/// The number of rows that Page Up and Page Down move by.
const PAGE: isize = 20;

impl State {
    /// Sets the query, which means the same as in `peerscope log --where`. An invalid one changes nothing.
    pub(crate) fn set_query(&mut self, text: &str) -> Result<(), String> {
        self.set_filter(Filter { query: Query::parse(text)?, ..self.filter.clone() });
        Ok(())
    }

    pub(crate) fn set_filter(&mut self, filter: Filter) {
        self.filter = filter;
        if let Some(question) = &mut self.question {
            question.page = 0;
        }
    }

    pub(super) fn switch(&mut self, command: &Command, facet: Facet, filtered: &Filtered) {
        let mut filter = self.filter.clone();
        let hidden = &mut filter.hidden[facet as usize];
        for (index, toggle) in filtered.toggles[facet as usize].iter().enumerate() {
            let was_off = hidden.remove(&toggle.name);
            let is_off = match *command {
                Command::Switch(_, chosen) => was_off != (index == chosen),
                Command::Solo(_, chosen) => index != chosen,
                _ => false,
            };
            hidden.extend(is_off.then(|| toggle.name.clone()));
        }
        if *command == Command::SwitchAllOn(facet) {
            hidden.clear();
        }
        self.set_filter(filter);
    }

    pub(super) fn hide_named(&mut self, facet: Facet, name: &str) {
        let mut filter = self.filter.clone();
        filter.hidden[facet as usize].insert(name.to_owned());
        self.set_filter(filter);
    }

    /// Switches all other peers or topics off. It works before any filter has been applied, when there are no toggles.
    pub(super) fn keep_only(&mut self, facet: Facet, name: &str, loaded: &Loaded) {
        let all = loaded.run.classes().all.iter().map(|class| match facet {
            Facet::Peer => peer_name(loaded.run.trace(), class.peer),
            Facet::Topic => names::name(&class.topic),
        });
        let mut filter = self.filter.clone();
        filter.hidden[facet as usize] = all.filter(|other| other != name).collect();
        self.set_filter(filter);
    }

    pub(super) fn show_in_log(&mut self, loaded: &Loaded) -> Option<Effect> {
        let classes = loaded.run.classes();
        if self.source_event(loaded).is_none_or(|event| !classes.all[classes.of(event)].is_own) {
            self.wants_own_lines = Some(false);
        }
        self.open_tab(Tab::Log, loaded)
    }

    /// Updates the timeline after its scene was restricted to other matches.
    pub(crate) fn filtered(&mut self, loaded: &Loaded) {
        self.found = loaded.filtered.as_ref().map(|filtered| filtered.found.clone()).unwrap_or_default();
        self.update_rows(loaded);
    }

    pub(crate) fn shows_own_lines(&self, loaded: &Loaded) -> bool {
        let has_any = loaded.filtered.as_ref().is_some_and(|it| it.has_own_lines);
        self.wants_own_lines.unwrap_or(has_any)
    }

    /// The contents of the log, once the filter has been applied.
    pub(crate) fn log<'l>(&self, loaded: &'l Loaded) -> Option<&'l Log> {
        let filtered = loaded.filtered.as_ref()?;
        Some(if self.shows_own_lines(loaded) { &filtered.own_lines } else { &filtered.all_lines })
    }

    /// The events that the keys step through, or `None` for all.
    pub(crate) fn listed<'l>(&self, loaded: &'l Loaded) -> Option<&'l [EventId]> {
        Some(if self.preferred == View::Log { &self.log(loaded)?.events } else { &loaded.matches()?.events })
    }

    /// Carries out `command` if it moves through the log, a diagram of events or the matches. Returns whether it does.
    pub(super) fn step_in_list(&mut self, command: &Command, loaded: &Loaded) -> bool {
        let story = self.excerpt(loaded).and_then(|_| self.story(loaded));
        let page = if self.preferred == View::Comparison { loaded.comparison(self.comparison) } else { None };
        let story = story.as_deref().or_else(|| page.as_ref()?.stories[0].as_ref());
        let has_rows = story.is_some() || self.preferred == View::Log;
        let by = match command {
            Command::NextEvent => 1,
            Command::PreviousEvent => -1,
            _ if !has_rows => return false,
            Command::LaneBelow => 1,
            Command::LaneAbove => -1,
            Command::ScrollDown => PAGE,
            Command::ScrollUp => -PAGE,
            _ => return false,
        };
        let steps = story.map(|story| Vec::from_iter(story.steps.iter().map(|step| step.event)));
        let Some(events) = steps.as_deref().or(self.listed(loaded)) else { return false };
        let row = match self.event {
            Some(event) if by > 0 => events.partition_point(|it| *it <= event).saturating_add_signed(by - 1),
            Some(event) => events.partition_point(|it| *it < event).saturating_add_signed(by),
            None => {
                let first = loaded.scene.times(loaded.run.trace()).first_since(self.view.begin);
                events.partition_point(|it| *it < first)
            }
        };
        if let Some(event) = events.get(row).or(events.last()) {
            let before = self.place();
            (self.moment, self.touched) = (None, true);
            self.select(loaded, *event, None);
            self.went(loaded);
            self.remember(before, Step::Walk);
        }
        true
    }
}

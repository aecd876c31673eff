//! Changes the filter, and steps through the events that it leaves.

use std::collections::BTreeSet;

use peerscope_report::words::story::Story;
use peerscope_trace::model::{Dense, EventId};

use super::navigation::Step;
use super::{Effect, Loaded, State};
use crate::analysis::filter::{Facet, Filter, Filtered, Log, peer_name};
use crate::analysis::likeness::Likeness;
use crate::control::command::Command;
use crate::control::tab::Tab;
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

    /// Leaves the lines like the selected one out of the log.
    pub(super) fn hide_alike(&mut self, loaded: &Loaded) {
        let mut filter = self.filter.clone();
        filter.hidden_lines.extend(self.event.map(|event| Likeness::of(loaded.run.trace().event(event))));
        self.set_filter(filter);
    }

    pub(super) fn show_hidden_lines(&mut self) {
        self.set_filter(Filter { hidden_lines: BTreeSet::new(), ..self.filter.clone() });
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
        if self.source_event(loaded).is_none_or(|event| !classes.all[classes.of(event)].is_line) {
            self.wants_printed_lines = Some(false);
        }
        self.open_tab(Tab::Log, loaded)
    }

    /// Whether the filter changes the open tab. No filter changes a finding's story.
    pub(crate) fn is_tab_filtered(&self) -> bool {
        self.tab == Tab::Log || self.tab == Tab::Story && self.question.is_some()
    }

    /// Updates the timeline after its scene was restricted to other matches.
    pub(crate) fn filtered(&mut self, loaded: &Loaded) {
        self.found = loaded.filtered.as_ref().map(|filtered| filtered.found.clone()).unwrap_or_default();
        self.update_rows(loaded);
    }

    pub(crate) fn shows_printed_lines(&self, loaded: &Loaded) -> bool {
        self.wants_printed_lines.unwrap_or(loaded.filtered.as_ref().is_some_and(|it| it.prefers_printed))
    }

    /// The contents of the log, once the filter has been applied.
    pub(crate) fn log<'l>(&self, loaded: &'l Loaded) -> Option<&'l Log> {
        let filtered = loaded.filtered.as_ref()?;
        Some(if self.shows_printed_lines(loaded) { &filtered.printed_lines } else { &filtered.all_lines })
    }

    /// The events that the keys step through, or `None` for all.
    pub(crate) fn listed<'l>(&self, loaded: &'l Loaded) -> Option<&'l [EventId]> {
        Some(if self.tab == Tab::Log { &self.log(loaded)?.events } else { &loaded.matches()?.events })
    }

    /// Carries out a key that moves through the rows of the open tab, or else through the matches or all events.
    pub(super) fn step_in_list(&mut self, command: &Command, loaded: &Loaded) -> Option<Effect> {
        // The next event of an outline is not the next one of the trace.
        if loaded.is_outline() {
            return None;
        }
        let is_single_step = matches!(command, Command::NextEvent | Command::PreviousEvent);
        if self.tab == Tab::Source && is_single_step && loaded.answers.executions().is_some() {
            return self.step_to_execution(loaded, *command == Command::NextEvent);
        }
        let steps = |story: &Story| Vec::from_iter(story.steps.iter().map(|step| step.event));
        let steps = match self.tab {
            Tab::Story => self.story(loaded).as_deref().map(steps),
            Tab::Comparison => loaded.comparison(self.comparison).and_then(|page| page.stories[0].as_ref().map(steps)),
            _ => None,
        };
        let events = steps.as_deref().or(self.listed(loaded));
        let row = self.row_after(command, events, steps.is_some(), loaded)?;
        let before = self.place();
        (self.moment, self.touched) = (None, true);
        self.select(loaded, events.map_or(EventId::from_index(row), |events| events[row]), None);
        self.went(loaded);
        self.remember(before, Step::Walk);
        (*command == Command::LastLine).then_some(Effect::FollowIfGrowing)
    }

    /// The row of `events`, or else of all events, that a key leads to. A diagram is read from its first row.
    fn row_after(&self, key: &Command, events: Option<&[EventId]>, is_diagram: bool, loaded: &Loaded) -> Option<usize> {
        let trace = loaded.run.trace();
        let last = events.map_or(trace.len(), <[_]>::len).checked_sub(1)?;
        let by = match key {
            Command::FirstLine => return Some(0),
            Command::LastLine => return Some(last),
            Command::NextEvent => 1,
            Command::PreviousEvent => -1,
            Command::NextPage => PAGE,
            _ => -PAGE,
        };
        let rows_before = |end: u32| events.map_or(end as usize, |events| events.partition_point(|it| it.0 < end));
        let cursor = if self.moment.is_some() { self.cursor(loaded) } else { self.event };
        let row = match cursor {
            Some(event) if by > 0 => rows_before(event.0 + 1).saturating_add_signed(by - 1),
            Some(event) => rows_before(event.0).saturating_add_signed(by),
            None if is_diagram => 0,
            None => rows_before(loaded.scene.times(trace).first_since(self.view.begin).0),
        };
        Some(row.min(last))
    }
}

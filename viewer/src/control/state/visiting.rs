//! Selects a line of the source pane, one of a line's executions, or a statement of a story. None of them needs to have
//! an event of its own.

use peerscope_report::words::story::{self, Story};
use peerscope_trace::model::EventId;

use super::navigation::Step;
use super::stepping::Stepped;
use super::{Effect, Loaded, State};
use crate::control::tab::Tab;
use crate::input::ask::counts::Counts;
use crate::input::ask::{Request, Scope};
use crate::input::source::split;

/// A line that the user went to. It stays selected while the event that was selected with it does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Visited {
    /// The `file:line`, not escaped.
    pub(super) src: String,
    /// The index of one execution in the list of that line, and its time.
    pub(super) execution: Option<(usize, i64)>,
    /// The row of the statement in the finding's story.
    pub(super) row: Option<usize>,
    /// Whether the user chose the line, rather than that statement.
    pub(super) is_chosen: bool,
    pub(super) event: Option<EventId>,
}

impl State {
    /// Whether the source pane shows a line that the user chose, rather than that of an event or a statement.
    pub(crate) fn is_visiting(&self) -> bool {
        self.visited.as_ref().is_some_and(|visited| visited.is_chosen)
    }

    /// The selected step of the finding's story, if it has no event of its own.
    pub(crate) fn step_without_event(&self, loaded: &Loaded) -> Option<story::Step> {
        let row = self.visited.as_ref()?.row?;
        loaded.story(self.finding)?.steps.get(row).cloned()
    }

    /// Whether the step in this row of `story` is selected.
    pub(crate) fn is_step_selected(&self, story: &Story, row: usize) -> bool {
        let step = &story.steps[row];
        match self.visited.as_ref().and_then(|visited| visited.row) {
            Some(selected) => selected == row && step.actor().is_some(),
            None => self.event == Some(step.event) && step.actor().is_none(),
        }
    }

    /// Selects a statement or an operation of the finding's story. The timeline and the cluster state move to the last
    /// event of its task before it.
    pub(super) fn select_step(&mut self, row: usize, loaded: &Loaded) {
        let Some(story) = loaded.story(self.finding) else { return };
        let Some(step) = story.steps.get(row) else { return };
        let (Some(task), Some(src)) = (step.actor(), step.src.clone()) else { return };
        let before = self.place();
        let events = loaded.run.trace().task_events(task);
        let nearest = events.before(step.event).iter().next_back().or_else(|| events.iter().next());
        self.select(loaded, nearest.unwrap_or(step.event), None);
        // The story's file may be left over from another replay.
        let is_recorded = |statement: &_| loaded.run.replay().is_some_and(|replay| replay.step(*statement).src == src);
        self.stepped = step.statement().filter(is_recorded).map(|statement| Stepped { statement, event: self.event });
        self.visited = Some(Visited { src, execution: None, row: Some(row), is_chosen: false, event: self.event });
        self.moment = None;
        self.touched = true;
        self.went(loaded);
        self.remember(before, Step::Large);
    }

    /// The test whose lines the source pane counts: that of the selection.
    pub(crate) fn scope(&self, loaded: &Loaded) -> Option<Scope> {
        match self.source_event(loaded) {
            Some(event) => Some(Scope::of(loaded.run.trace().event(event))),
            None => loaded.answers.list().map(|list| list.listed.scope),
        }
    }

    /// The counts of the source file that the trace calls `name`.
    pub(crate) fn counts<'l>(&self, loaded: &'l Loaded, name: &str) -> Option<&'l Request<Counts>> {
        loaded.answers.counts(self.scope(loaded)?, name)
    }

    /// The index of the selected execution in the open list.
    pub(crate) fn execution(&self, loaded: &Loaded) -> Option<usize> {
        let visited = self.visited.as_ref()?;
        let (index, ts) = visited.execution?;
        let list = loaded.answers.list()?;
        // The list may have been replaced. With a new expression, it has the same executions.
        let is_same = list.listed.src == visited.src && list.request.ready()?.all.get(index)?.ts == ts;
        is_same.then_some(index)
    }

    /// Selects another line of the file in the source pane.
    pub(super) fn select_line(&mut self, line: usize, loaded: &Loaded) {
        let Some(src) = self.source_location(loaded) else { return };
        let Some((file, _)) = split(&src) else { return };
        // The story is shown only while one of its steps is selected, so that step stays selected.
        let row = self.visited.as_ref().and_then(|visited| visited.row);
        let src = format!("{file}:{line}");
        self.visited = Some(Visited { src, execution: None, row, is_chosen: true, event: self.event });
    }

    /// Shows the source pane, which has the list.
    pub(super) fn show_executions(&mut self, loaded: &Loaded) -> Option<Effect> {
        if self.source_location(loaded).is_none() {
            return Some(Effect::Say("select an event that has a source location"));
        }
        self.open_tab(Tab::Source, loaded)
    }

    /// Selects the execution after or before the selected one, or else after or before the selected event.
    pub(super) fn step_to_execution(&mut self, loaded: &Loaded, forward: bool) -> Option<Effect> {
        let executions = loaded.answers.executions()?;
        let (before, after) = match self.execution(loaded) {
            Some(index) => (index.checked_sub(1), index + 1),
            None => {
                let next = self.source_event(loaded).map_or(0, |event| executions.first_after(event));
                (next.checked_sub(1), next)
            }
        };
        let after = (after < executions.all.len()).then_some(after);
        let target = match forward {
            true => after.ok_or("no later execution is listed"),
            false => before.ok_or("no earlier execution is listed"),
        };
        match target {
            Ok(index) => self.select_execution(index, loaded),
            Err(why) => return Some(Effect::Say(why)),
        }
        None
    }

    /// Selects an execution, and its task's event before it, so that the timeline and the other panels follow.
    pub(super) fn select_execution(&mut self, index: usize, loaded: &Loaded) {
        let Some(list) = loaded.answers.list() else { return };
        let Some(execution) = list.request.ready().and_then(|executions| executions.all.get(index)) else { return };
        let before = self.place();
        match execution.event {
            Some(event) => self.select(loaded, event, None),
            None => (self.event, self.lane) = (None, None),
        }
        // The task may have slept since that event.
        let place = execution.place(&loaded.scene, loaded.run.trace());
        if !self.view.contains(place) {
            self.center(loaded, place);
        }
        let src = list.listed.src.clone();
        let execution = Some((index, execution.ts));
        self.visited = Some(Visited { src, execution, row: None, is_chosen: true, event: self.event });
        self.stepped = None;
        self.moment = None;
        self.went(loaded);
        self.remember(before, Step::Large);
    }
}

//! Tracks the source line that the source pane shows, and steps through the statements of a detailed replay.
//!
//! A detailed replay is a rerun of a failed simulated test that records each executed statement and its values.

use peerscope_replay::values::Replay;
use peerscope_report::report::provenance::StepId;
use peerscope_trace::model::{Dense, EventId};

use super::navigation::Step;
use super::{Effect, Loaded, State};
use crate::analysis::filter::Filter;
use crate::analysis::statements::{event_of, statement_of};
use crate::control::source::{SourceCommand, View};

/// A statement that the user stepped to. It stays selected while the event that was selected with it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Stepped {
    pub(super) statement: StepId,
    pub(super) event: Option<EventId>,
}

impl State {
    /// The event whose source is shown: the selected one, or else the witness at the selected finding's responsible
    /// line.
    pub(crate) fn source_event(&self, loaded: &Loaded) -> Option<EventId> {
        let witness = || {
            let finding = loaded.report.as_ref()?.findings.get(self.finding?)?;
            let mut located = finding.witnesses.iter().filter(|witness| witness.src.is_some());
            let responsible = located.clone().rfind(|witness| witness.src.as_deref() == finding.src());
            responsible.or_else(|| located.next()).map(|witness| EventId(witness.event))
        };
        self.event.or_else(witness).filter(|event| event.index() < loaded.run.trace().len())
    }

    /// The statement that the user stepped to, or else the one that recorded [`State::source_event`].
    pub(crate) fn statement(&self, loaded: &Loaded) -> Option<StepId> {
        // The values of that statement would be taken for those of the selected execution.
        if self.visited.as_ref().is_some_and(|visited| visited.execution.is_some()) {
            return None;
        }
        let replay = loaded.run.replay()?;
        let stepped = self.stepped.map(|stepped| stepped.statement);
        if self.step_without_event(loaded).is_some() {
            return stepped;
        }
        stepped.or_else(|| statement_of(replay, loaded.run.trace(), self.source_event(loaded)?))
    }

    /// The selected `file:line`, not escaped.
    pub(crate) fn source_location(&self, loaded: &Loaded) -> Option<String> {
        if let Some(visited) = &self.visited {
            return Some(visited.src.clone());
        }
        let event = self.source_event(loaded).filter(|_| self.stepped.is_none());
        let of_event = event.and_then(|event| loaded.run.trace().event(event).src()).map(str::to_owned);
        of_event.or_else(|| Some(loaded.run.replay()?.step(self.statement(loaded)?).src))
    }

    /// Carries out a command.
    pub(crate) fn apply_source(&mut self, command: &SourceCommand, loaded: Option<&Loaded>) -> Option<Effect> {
        let neighbor = |step: fn(&Replay, StepId) -> Option<StepId>, end: &'static str| {
            let current = loaded.and_then(|loaded| Some((loaded.run.replay()?, self.statement(loaded)?)));
            let (replay, current) = current.ok_or("select an event that the detailed replay covers")?;
            step(replay, current).ok_or(end)
        };
        let replayed = loaded.and_then(|loaded| Some((loaded, loaded.run.replay()?)));
        let (target, step) = match (command, replayed) {
            (SourceCommand::Toggle, _) => {
                self.shows_source ^= true;
                return None;
            }
            (SourceCommand::ToggleStory, _) => return self.toggle_view(View::Story, loaded?),
            (SourceCommand::ToggleFullLog, _) if self.preferred == View::Log && self.is_alone(loaded?) => {
                return self.show(View::Timeline, loaded?);
            }
            (SourceCommand::ToggleFullLog, _) => return self.show(View::Log, loaded?),
            (SourceCommand::Open(tab), _) => return self.open_tab(*tab, loaded?),
            (SourceCommand::Close(tab), _) => return self.close_tab(*tab, loaded?),
            (SourceCommand::ResetLayout, _) => {
                self.reset_tabs();
                return None;
            }
            (SourceCommand::Alone(is_alone), _) => {
                self.tabs.is_alone = *is_alone;
                return None;
            }
            (SourceCommand::ShowInLog, _) => return self.show_in_log(loaded?),
            (SourceCommand::Hide(facet, name), _) => {
                self.hide_named(*facet, name);
                return None;
            }
            (SourceCommand::KeepOnly(facet, name), _) => {
                self.keep_only(*facet, name, loaded?);
                return None;
            }
            (SourceCommand::ToggleComparison, _) => return self.toggle_view(View::Comparison, loaded?),
            (SourceCommand::Compare(position), _) => {
                self.comparison = *position;
                return None;
            }
            (SourceCommand::NextDifference, _) => return self.step_difference(1, loaded?),
            (SourceCommand::PreviousDifference, _) => return self.step_difference(-1, loaded?),
            (SourceCommand::SelectStep(row), _) => {
                self.select_step(*row, loaded?);
                return None;
            }
            (SourceCommand::Show(view), _) => return self.show(*view, loaded?),
            (SourceCommand::DrawPast, _) => return self.draw_past(loaded?),
            (SourceCommand::DrawRange, _) => return self.draw_range(loaded?),
            (SourceCommand::Page(page), _) => {
                self.question.as_mut()?.page = *page;
                return None;
            }
            (SourceCommand::ToggleInternals, _) => {
                let question = self.question.as_mut()?;
                (question.has_internals, question.page) = (!question.has_internals, 0);
                return None;
            }
            (SourceCommand::ToggleOwnLines, _) => {
                self.wants_own_lines = Some(!self.shows_own_lines(loaded?));
                return None;
            }
            (SourceCommand::ToggleColumns, _) => {
                self.tabs.is_log_merged ^= true;
                return None;
            }
            (SourceCommand::KeepTerm(term), _) => {
                self.set_filter(Filter { term: *term, ..self.filter.clone() });
                return None;
            }
            (
                SourceCommand::Switch(facet, _) | SourceCommand::Solo(facet, _) | SourceCommand::SwitchAllOn(facet),
                _,
            ) => {
                self.switch(command, *facet, loaded?.filtered.as_ref()?);
                return None;
            }
            (SourceCommand::SelectLine(line), _) => {
                self.select_line(*line, loaded?);
                return None;
            }
            (SourceCommand::ListExecutions, _) => return self.show_executions(loaded?),
            (SourceCommand::SelectExecution(index), _) => {
                self.select_execution(*index, loaded?);
                return None;
            }
            (SourceCommand::NextExecution, _) => return self.step_to_execution(loaded?, true),
            (SourceCommand::PreviousExecution, _) => return self.step_to_execution(loaded?, false),
            // These only show a dialog, or start or end a process, which the application does.
            (
                SourceCommand::AskForFolder
                | SourceCommand::ListVisibleRange
                | SourceCommand::CloseExecutions
                | SourceCommand::Evaluate(_)
                | SourceCommand::ReplayExecutions
                | SourceCommand::ReplayCounts
                | SourceCommand::CancelReplay,
                _,
            ) => return None,
            (_, None) => (Err("stepping needs the trace of a detailed replay"), Step::Walk),
            (SourceCommand::NextStatement, _) => {
                (neighbor(Replay::next, "this is the goroutine's last recorded statement"), Step::Walk)
            }
            (SourceCommand::PreviousStatement, _) => {
                (neighbor(Replay::previous, "this is the goroutine's first recorded statement"), Step::Walk)
            }
            (SourceCommand::Select(statement), _) => (Ok(*statement), Step::Large),
            (SourceCommand::GoToWriter(statement, index), Some((loaded, replay))) => {
                let writer = replay.writer(loaded.run.trace(), *statement, *index);
                (writer.ok_or("no recorded statement wrote this value"), Step::Large)
            }
        };
        match target {
            Ok(statement) => replayed.map(|(loaded, replay)| self.step_to(loaded, replay, statement, step))?,
            Err(why) => return Some(Effect::Say(why)),
        }
        None
    }

    /// Selects a statement, and the event before it, so that the timeline and the other panels follow.
    fn step_to(&mut self, loaded: &Loaded, replay: &Replay, statement: StepId, step: Step) {
        let before = self.place();
        match event_of(replay, loaded.run.trace(), statement) {
            Some(event) => self.select(loaded, event, None),
            None => (self.event, self.lane) = (None, None),
        }
        self.stepped = Some(Stepped { statement, event: self.event });
        self.visited = None;
        (self.moment, self.touched, self.shows_source) = (None, true, true);
        self.went(loaded);
        self.remember(before, step);
    }
}

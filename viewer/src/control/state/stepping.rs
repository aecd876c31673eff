//! Tracks the source line that the source pane shows, and steps through the statements of a detailed replay.
//!
//! A detailed replay is a rerun of a failed simulated test that records each executed statement and its values.

use peerscope_replay::values::Replay;
use peerscope_report::report::provenance::StepId;
use peerscope_trace::model::{Dense, EventId};

use super::navigation::Step;
use super::{Effect, Loaded, State};
use crate::analysis::statements::{event_of, statement_of};
use crate::control::command::Command;
use crate::control::tab::Tab;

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

    /// Carries out a command that selects a statement.
    pub(super) fn go_to_statement(&mut self, command: &Command, loaded: &Loaded) -> Option<Effect> {
        let Some(replay) = loaded.run.replay() else {
            return Some(Effect::Say("stepping needs the trace of a detailed replay"));
        };
        let neighbor = |step: fn(&Replay, StepId) -> Option<StepId>, end: &'static str| {
            let current = self.statement(loaded).ok_or("select an event that the detailed replay covers")?;
            step(replay, current).ok_or(end)
        };
        let (target, step) = match command {
            Command::NextStatement => {
                (neighbor(Replay::next, "this is the goroutine's last recorded statement"), Step::Walk)
            }
            Command::PreviousStatement => {
                (neighbor(Replay::previous, "this is the goroutine's first recorded statement"), Step::Walk)
            }
            Command::SelectStatement(statement) => (Ok(*statement), Step::Large),
            Command::GoToWriter(statement, index) => {
                let writer = replay.writer(loaded.run.trace(), *statement, *index);
                (writer.ok_or("no recorded statement wrote this value"), Step::Large)
            }
            _ => return None,
        };
        match target {
            Ok(statement) => self.step_to(loaded, replay, statement, step),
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
        (self.moment, self.touched, self.tab) = (None, true, Tab::Source);
        self.went(loaded);
        self.remember(before, step);
    }
}

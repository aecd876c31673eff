//! The selected source line.

use peerscope_analyzer::model::{Dense, EventId};

use super::{Effect, Loaded, State};
use crate::control::source::SourceCommand;

impl State {
    /// The event whose source is shown: the selected one, or else the witness at the selected finding's responsible line.
    pub(crate) fn source_event(&self, loaded: &Loaded) -> Option<EventId> {
        let witness = || {
            let finding = loaded.report.as_ref()?.findings.get(self.finding?)?;
            let mut located = finding.witnesses.iter().filter(|witness| witness.src.is_some());
            let responsible = located.clone().rfind(|witness| witness.src.as_deref() == finding.src());
            responsible.or_else(|| located.next()).map(|witness| EventId(witness.event))
        };
        self.event.or_else(witness).filter(|event| event.index() < loaded.run.trace().len())
    }

    /// The selected `file:line`, not escaped.
    pub(crate) fn source_location(&self, loaded: &Loaded) -> Option<String> {
        loaded.run.trace().event(self.source_event(loaded)?).src().map(str::to_owned)
    }

    /// Carries out a command of the source pane.
    pub(crate) fn apply_source(&mut self, command: SourceCommand, _: Option<&Loaded>) -> Option<Effect> {
        match command {
            SourceCommand::Toggle => self.shows_source ^= true,
        }
        None
    }
}

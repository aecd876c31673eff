//! Decides when to run `peerscope lines` and `peerscope print` for the source pane. Only the user starts a replay.

use std::path::PathBuf;
use std::sync::Arc;

use eframe::egui::Context;

use super::App;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::control::tab::Tab;
use crate::input::ask::{Asker, Effort, Listed, Scope};
use crate::input::source::{SourceFile, split};
use crate::time::timescale::Span;

impl App {
    /// Sets the `peerscope` command. Without one, the source pane has no counts and lists no executions.
    pub fn ask_with(&mut self, program: Option<PathBuf>) {
        self.peerscope = program;
    }

    pub(super) fn is_waiting_for_answer(&self) -> bool {
        self.loaded.as_ref().is_some_and(|loaded| loaded.answers.is_busy())
    }

    /// Takes the answers that have arrived, and reads the counts of the file in the source pane if they are new.
    pub(super) fn poll_answers(&mut self, context: &Context) {
        let Some(asker) = self.asker(context) else { return };
        let Some(loaded) = &mut self.loaded else { return };
        if loaded.answers.poll(&asker, self.is_patient) {
            context.request_repaint();
        }
        // A live trace is loaded again and again, and its lines are recorded only afterwards.
        let can_have_counts = asker.program.is_some() && loaded.has_simulated_clock() && !self.state.live;
        if can_have_counts
            && let Some((scope, name, file)) = shown_file(&self.state, loaded)
            && loaded.answers.wants_counts(scope, &name)
        {
            loaded.answers.count(&asker, scope, &name, file, Effort::Read);
        }
    }

    /// Starts or ends the process that `command` needs, after the state has applied it.
    pub(super) fn ask_for(&mut self, context: &Context, command: &Command) {
        let Some(asker) = self.asker(context) else { return };
        let Some(loaded) = &mut self.loaded else { return };
        let open = loaded.answers.list().map(|list| list.listed.clone());
        match (command, open) {
            (Command::ListExecutions, open) => {
                let Some(src) = self.state.source_location(loaded) else { return };
                let Some(scope) = self.state.scope(loaded) else { return };
                // A second click must not cancel the replay of an expression.
                if open.is_none_or(|open| open.src != src || open.scope != scope || open.time.is_some()) {
                    loaded.answers.open_list(&asker, Listed { scope, src, expression: None, time: None }, Effort::Read);
                }
            }
            (Command::Evaluate(text), Some(open)) => {
                let expression = Some(text.trim().to_owned()).filter(|text| !text.is_empty());
                let effort = if expression.is_some() { Effort::Replay } else { Effort::Read };
                loaded.answers.open_list(&asker, Listed { expression, ..open }, effort);
            }
            (Command::ListVisibleRange, Some(open)) => {
                let moment = |place| loaded.scene.moment(loaded.run.trace(), place);
                let time = Some(Span::new(moment(self.state.view.begin), moment(self.state.view.end)));
                loaded.answers.open_list(&asker, Listed { time, ..open }, Effort::Read);
            }
            (Command::ReplayExecutions, Some(open)) => loaded.answers.open_list(&asker, open, Effort::Replay),
            (Command::ReplayCounts, _) => {
                if let Some((scope, name, file)) = shown_file(&self.state, loaded) {
                    loaded.answers.count(&asker, scope, &name, file, Effort::Replay);
                }
            }
            (Command::CancelReplay, _) => loaded.answers.cancel_replay(),
            (Command::CloseExecutions, _) => loaded.answers.close_list(),
            _ => {}
        }
    }

    /// An outline has too few events to place an execution.
    fn asker(&self, context: &Context) -> Option<Asker> {
        let loaded = self.loaded.as_ref().filter(|loaded| !loaded.is_outline())?;
        let context = context.clone();
        Some(Asker {
            program: self.peerscope.clone(),
            run: Arc::clone(&loaded.run),
            wake: Arc::new(move || context.request_repaint()),
        })
    }
}

/// The file in the source pane, with its test and its name in the trace.
fn shown_file(state: &State, loaded: &Loaded) -> Option<(Scope, String, Arc<SourceFile>)> {
    if state.tab != Tab::Source {
        return None;
    }
    let src = state.source_location(loaded)?;
    let (name, _) = split(&src)?;
    Some((state.scope(loaded)?, name.to_owned(), loaded.sources.file(name)?))
}

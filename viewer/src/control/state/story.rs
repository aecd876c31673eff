//! Decides what the Story tab draws: the selected finding, or a diagram that the user has asked for.

use std::sync::Arc;

use peerscope_report::words::story::{Question, Story, Subject};
use peerscope_trace::model::EventId;

use super::{Effect, Loaded, State};
use crate::control::tab::Tab;

impl State {
    /// Returns what the Story tab draws.
    pub(crate) fn story(&self, loaded: &Loaded) -> Option<Arc<Story>> {
        match &self.question {
            Some(question) => loaded.excerpt(question).story,
            None => loaded.story(self.finding),
        }
    }

    /// Keeps the last diagram if it has the selected event. Otherwise draws the finding, what led to the event, what
    /// follows the cursor, or the visible range.
    pub(super) fn choose_story(&mut self, loaded: &Loaded) -> Option<Effect> {
        if self.range.is_some() && self.is_range_last {
            return self.draw_range(loaded);
        }
        if self.event.is_some() && self.story(loaded).is_some_and(|story| self.is_in(&story)) {
            return None;
        }
        self.question = None;
        let has_own_story = loaded.story(self.finding).is_some() && (self.finding.is_some() || self.event.is_none());
        match self.cursor(loaded) {
            _ if has_own_story => None,
            _ if self.event.is_some() => self.draw_past(loaded),
            Some(cursor) if self.moment.is_some() => {
                self.ask(Subject::Range(cursor..EventId(loaded.run.trace().len() as u32)), loaded)
            }
            _ => self.draw_range(loaded),
        }
    }

    pub(super) fn draw_past(&mut self, loaded: &Loaded) -> Option<Effect> {
        match self.source_event(loaded) {
            Some(event) => self.ask(Subject::Past(event), loaded),
            None => Some(Effect::Say("select an event to see what led to it")),
        }
    }

    /// Draws the marked range, or else the visible one.
    pub(super) fn draw_range(&mut self, loaded: &Loaded) -> Option<Effect> {
        let span = self.range.unwrap_or(self.view);
        let times = loaded.scene.times(loaded.run.trace());
        self.ask(Subject::Range(times.first_since(span.begin)..times.first_since(span.end.saturating_add(1))), loaded)
    }

    fn ask(&mut self, subject: Subject, loaded: &Loaded) -> Option<Effect> {
        if loaded.is_outline() {
            return Some(Effect::Say("diagrams are available once the trace has loaded"));
        }
        self.question = Some(Question { subject, page: 0, has_internals: false });
        (self.tab, self.touched) = (Tab::Story, true);
        None
    }

    /// Carries the requested diagram over to a reloaded run, in which the events may have `moved`.
    pub(super) fn move_question(&mut self, moved: impl Fn(EventId) -> Option<EventId>) {
        self.question = self.question.take().and_then(|question| {
            let subject = match question.subject {
                Subject::Past(event) => Subject::Past(moved(event)?),
                Subject::Range(range) => {
                    let last = moved(EventId(range.end.0.checked_sub(1)?))?;
                    Subject::Range(moved(range.start)?..EventId(last.0 + 1))
                }
            };
            Some(Question { subject, ..question })
        });
    }

    fn is_in(&self, story: &Story) -> bool {
        (0..story.steps.len()).any(|row| self.is_step_selected(story, row))
    }
}

//! Decides whether a story, the timeline, the log or a comparison is shown. All have the same selection, so a switch
//! keeps the place.

use std::sync::Arc;

use peerscope_report::words::story::{Excerpt, Question, Story, Subject};
use peerscope_trace::model::{Dense, EventId};

use super::{Effect, Loaded, State};
use crate::control::command::Command;
use crate::control::view::View;
use crate::time::timescale::Span;

impl State {
    /// What is in the middle of the window.
    pub(crate) fn main_view(&self, loaded: &Loaded) -> View {
        match self.preferred {
            View::Story if self.question.is_none() && self.story(loaded).is_none() => View::Timeline,
            View::Comparison if loaded.run.compared.is_none() => View::Timeline,
            view => view,
        }
    }

    /// Returns the story to show in place of the timeline. An event outside a finding's story is shown on the timeline.
    pub(crate) fn story(&self, loaded: &Loaded) -> Option<Arc<Story>> {
        match self.excerpt(loaded) {
            Some(excerpt) => excerpt.story,
            None if self.preferred == View::Story => loaded.story(self.finding).filter(|story| self.is_in(story)),
            None => None,
        }
    }

    /// Returns what the story's tab draws. The user can put that tab beside the main view.
    pub(crate) fn story_of_tab(&self, loaded: &Loaded) -> Option<Arc<Story>> {
        match &self.question {
            Some(question) => loaded.excerpt(question).story,
            None => loaded.story(self.finding),
        }
    }

    /// Whether the main view is the story of a finding, which no filter changes.
    pub(crate) fn is_unfiltered_story(&self, loaded: &Loaded) -> bool {
        self.main_view(loaded) == View::Story && self.question.is_none()
    }

    /// Returns the diagram that the user has asked for, if it is shown.
    pub(crate) fn excerpt(&self, loaded: &Loaded) -> Option<Excerpt> {
        if self.preferred == View::Story { Some(loaded.excerpt(self.question.as_ref()?)) } else { None }
    }

    pub(super) fn toggle_view(&mut self, view: View, loaded: &Loaded) -> Option<Effect> {
        self.show(if self.main_view(loaded) == view { View::Timeline } else { view }, loaded)
    }

    pub(super) fn show(&mut self, view: View, loaded: &Loaded) -> Option<Effect> {
        self.touched = true;
        self.tabs.raised.push(view.tab());
        self.tabs.is_alone |= view.is_wide();
        self.settings.log &= view == View::Log;
        if view == View::Story {
            return self.show_story(loaded);
        }
        if view == View::Comparison && loaded.run.compared.is_none() {
            return Some(Effect::Say("there is no passing run; start the viewer with --compare GOOD BAD"));
        }
        let story = self.story(loaded);
        self.preferred = view;
        let (story, times) = (story?, loaded.scene.times(loaded.run.trace()));
        let places = story.steps.iter().map(|step| times.at(step.event));
        if places.clone().any(|place| !self.view.contains(place)) {
            self.set_view(loaded, Span::new(places.clone().min()?, places.max()?).framed());
            self.update_rows(loaded);
        }
        None
    }

    /// Returns to the last diagram if it has the selected event. Otherwise draws the finding, the event or the range.
    fn show_story(&mut self, loaded: &Loaded) -> Option<Effect> {
        let last = self.question.as_ref().and_then(|question| loaded.excerpt(question).story);
        if self.range.is_some() && self.is_range_last {
            return self.draw_range(loaded);
        } else if self.event.is_some() && last.is_some_and(|story| self.is_in(&story)) {
            self.preferred = View::Story;
        } else if self.finding.is_some() && loaded.story(self.finding).is_some() {
            self.enter_story(loaded);
        } else if self.event.is_some() {
            return self.draw_past(loaded);
        } else {
            return self.draw_range(loaded);
        }
        None
    }

    pub(super) fn draw_past(&mut self, loaded: &Loaded) -> Option<Effect> {
        match self.source_event(loaded) {
            Some(event) => self.ask(Subject::Past(event), loaded),
            None => Some(Effect::Say("select an event to see what led to it")),
        }
    }

    /// Draws the marked range, or else the visible one. The log has no visible range, and is drawn from its selection on.
    pub(super) fn draw_range(&mut self, loaded: &Loaded) -> Option<Effect> {
        let trace = loaded.run.trace();
        let events = if self.range.is_none() && self.preferred == View::Log {
            self.event.unwrap_or(EventId(0))..EventId::from_index(trace.len())
        } else {
            let (span, times) = (self.range.unwrap_or(self.view), loaded.scene.times(trace));
            times.first_since(span.begin)..times.first_since(span.end.saturating_add(1))
        };
        self.ask(Subject::Range(events), loaded)
    }

    fn ask(&mut self, subject: Subject, loaded: &Loaded) -> Option<Effect> {
        if loaded.is_outline() {
            return Some(Effect::Say("diagrams are available once the trace has loaded"));
        }
        self.question = Some(Question { subject, page: 0, has_internals: false });
        (self.preferred, self.touched) = (View::Story, true);
        self.tabs.raised.push(View::Story.tab());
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

    /// Leaves a view in which `command` would have no visible effect.
    pub(super) fn choose_view_for(&mut self, command: &Command) {
        use Command::*;
        if matches!(command, SelectFinding(_) | NextFinding | PreviousFinding) {
            self.question = None;
            // The comparison does not show findings.
            if self.preferred == View::Comparison {
                self.preferred = View::Story;
            }
        }
        let filters = matches!(command, ToggleSearch | NextHit | PreviousHit | ShowFound(_));
        let stays = match (self.preferred, command) {
            (View::Log, MeasureSince | PickTest(_) | Mark(_) | GoTo(_) | Fit | ToggleFollow) => true,
            (View::Log, NextBookmark | PreviousBookmark | CameFrom | LedTo) => true,
            (View::Log, _) if filters => true,
            (View::Story, _) if filters => self.question.is_some(),
            _ => !needs_timeline(command),
        };
        if !stays {
            self.preferred = View::Timeline;
        }
    }

    pub(super) fn enter_story(&mut self, loaded: &Loaded) {
        (self.preferred, self.question) = (View::Story, None);
        if loaded.story(self.finding).is_some_and(|story| !self.is_in(&story)) {
            self.event = None;
            self.lane = None;
        }
    }

    fn is_in(&self, story: &Story) -> bool {
        self.event.is_none() || (0..story.steps.len()).any(|row| self.is_step_selected(story, row))
    }
}

/// Whether the effect of `command` can be seen only on the timeline.
fn needs_timeline(command: &Command) -> bool {
    use Command::*;
    let selects = matches!(command, Select(_) | SelectFinding(_) | ClearSelection | Back | Forward);
    let steps = matches!(command, NextFinding | PreviousFinding | NextWitness | PreviousWitness);
    let groups = matches!(command, NextGrouping | GroupFindings(_) | ToggleFindingGroup(_));
    let toggles =
        matches!(command, ToggleFindings | ToggleDetails | ToggleEvents | ToggleLog | ToggleCluster | ToggleWaiting);
    let counts = matches!(command, ToggleStatistics | Count(_));
    let covers = matches!(command, ToggleHelp | ToggleLegend | TogglePalette | NextTheme);
    let leaves = matches!(command, AskForFiles | Open(_) | Reload | SavePicture | Copy | OpenSource | Quit);
    !(selects || steps || groups || toggles || counts || covers || leaves)
}

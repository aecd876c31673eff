//! Chooses what fills the window when a run has been checked: a story, a comparison, the log or the timeline.

use peerscope_detect::finding::TEST_FAILED;
use peerscope_report::words::story::{StepKind, Story};
use peerscope_trace::vocabulary::Kind;

use super::{Loaded, State};
use crate::control::view::View;
use crate::time::axis::Axis;

impl State {
    /// Opens the run on what it has. The finding, if there is one, has already been selected.
    pub(crate) fn choose_first_view(&mut self, loaded: &Loaded) {
        let compared = loaded.run.compared.as_ref();
        if compared.is_some_and(|compared| compared.is_requested) {
            self.preferred = View::Comparison;
            return;
        }
        // The user has asked for something that only the timeline shows.
        if self.axis != Axis::Real || self.settings.past || self.live {
            return;
        }
        // No filter changes a finding's story.
        if !self.filter.is_empty() {
            if loaded.run.has_own_lines() {
                self.preferred = View::Log;
            }
            return;
        }
        let story = loaded.story(self.finding);
        let has_statements = story.iter().flat_map(|story| &story.steps).any(|step| step.kind == StepKind::Statement);
        let is_diagnosed = self.finding.is_some() && !self.is_at_failed_test(loaded);
        let has_story = story.is_some_and(|story| self.has_more_than_the_failure(&story, loaded));
        let wants_log = self.settings.log || loaded.run.has_own_lines();
        if compared.is_some() && !is_diagnosed && !has_statements {
            self.preferred = View::Comparison;
        } else if !has_story && wants_log && !self.settings.waiting {
            self.preferred = View::Log;
        } else {
            // Without a story, this shows the timeline.
            self.enter_story(loaded);
        }
    }

    fn is_at_failed_test(&self, loaded: &Loaded) -> bool {
        self.finding_note(loaded).is_some_and(|finding| finding.detector == TEST_FAILED)
    }

    /// Lines beside the failure do not count, because the log has more of them.
    fn has_more_than_the_failure(&self, story: &Story, loaded: &Loaded) -> bool {
        if self.finding.is_none() {
            // This is the whole of a short run.
            return true;
        }
        if !self.is_at_failed_test(loaded) {
            return story.steps.iter().filter(|step| step.kind != StepKind::Log).count() > 1;
        }
        // The witnesses of a failed test include the lines that it printed.
        story.steps.iter().any(|step| {
            let kind = loaded.run.trace().event(step.event).kind();
            step.actor().is_some() || !matches!(kind, Some(Kind::Log | Kind::TestBegin | Kind::TestEnd))
        })
    }
}

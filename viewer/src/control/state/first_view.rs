//! Chooses the tab that a run opens on, once it has been checked.

use peerscope_detect::finding::TEST_FAILED;
use peerscope_report::words::story::{StepKind, Story};
use peerscope_trace::vocabulary::Kind;

use super::{Loaded, State};
use crate::control::tab::Tab;

impl State {
    /// Opens the run on what it has. The finding, if there is one, has already been selected.
    pub(crate) fn choose_first_view(&mut self, loaded: &Loaded) {
        let compared = loaded.run.compared.as_ref();
        let story = self.finding.and_then(|finding| loaded.story(Some(finding)));
        let has_statements = story.iter().flat_map(|story| &story.steps).any(|step| step.kind == StepKind::Statement);
        let is_diagnosed = self.finding.is_some() && !self.is_at_failed_test(loaded);
        let is_worth_drawing =
            |story: &Story| self.has_more_than_the_failure(story, loaded) || !loaded.run.has_own_lines();
        let has_story = story.as_deref().is_some_and(is_worth_drawing);
        self.tab = if compared.is_some_and(|compared| compared.is_requested) {
            Tab::Comparison
        } else if !self.filter.is_empty() {
            // No filter changes a finding's story.
            Tab::Log
        } else if self.deadlock(loaded).is_some() {
            // A comparison has selected the event at which the runs part, which is before the cycle closes.
            (self.event, self.lane) = (None, None);
            // Without a cluster, the cycle is already beside the tabs.
            if loaded.has_raft() { Tab::Waiting } else { Tab::Story }
        } else if compared.is_some() && !is_diagnosed && !has_statements {
            Tab::Comparison
        } else if has_story {
            Tab::Story
        } else {
            Tab::Log
        };
    }

    fn is_at_failed_test(&self, loaded: &Loaded) -> bool {
        self.finding_note(loaded).is_some_and(|finding| finding.detector == TEST_FAILED)
    }

    /// Lines beside the failure do not count, because the log has more of them.
    fn has_more_than_the_failure(&self, story: &Story, loaded: &Loaded) -> bool {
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

//! Decides whether the story or the timeline is shown. Both have the same selection, so a switch keeps the place.

use std::sync::Arc;

use peerscope_report::words::story::Story;

use super::{Effect, Loaded, State};
use crate::control::command::Command;
use crate::time::axis::Axis;
use crate::time::timescale::Span;

impl State {
    /// Returns the story to show in place of the timeline. An event outside it is shown on the timeline.
    pub(crate) fn story(&self, loaded: &Loaded) -> Option<Arc<Story>> {
        let story = if self.prefers_story { loaded.story(self.finding)? } else { return None };
        self.is_in(&story).then_some(story)
    }

    /// Opens a new run on its story, unless the user has asked for something that only the timeline shows.
    pub(crate) fn begin_with_story(&mut self, loaded: &Loaded) {
        if self.axis == Axis::Real && !self.settings.past && !self.live {
            self.enter_story(loaded);
        }
    }

    pub(super) fn toggle_story(&mut self, loaded: &Loaded) -> Option<Effect> {
        let Some(story) = self.story(loaded) else {
            self.enter_story(loaded);
            return self.story(loaded).is_none().then_some(Effect::Say("select a finding to see its story"));
        };
        self.prefers_story = false;
        let times = loaded.scene.times(loaded.run.trace());
        let places = story.steps.iter().map(|step| times.at(step.event));
        if places.clone().any(|place| !self.view.contains(place)) {
            self.set_view(loaded, Span::new(places.clone().min()?, places.max()?).framed());
            self.update_rows(loaded);
        }
        None
    }

    fn enter_story(&mut self, loaded: &Loaded) {
        self.prefers_story = true;
        if loaded.story(self.finding).is_some_and(|story| !self.is_in(&story)) {
            self.event = None;
            self.lane = None;
        }
    }

    fn is_in(&self, story: &Story) -> bool {
        self.event.is_none_or(|event| story.steps.iter().any(|step| step.event == event))
    }
}

/// Whether the effect of `command` can be seen only on the timeline.
pub(super) fn needs_timeline(command: &Command) -> bool {
    use Command::*;
    let selects = matches!(command, Select(_) | SelectFinding(_) | ClearSelection | Back | Forward);
    let steps = matches!(command, NextFinding | PreviousFinding | NextWitness | PreviousWitness);
    let groups = matches!(command, NextGrouping | GroupFindings(_) | ToggleFindingGroup(_));
    let toggles =
        matches!(command, ToggleFindings | ToggleDetails | ToggleEvents | ToggleLog | ToggleCluster | ToggleWaiting);
    let covers = matches!(command, ToggleHelp | ToggleLegend | TogglePalette | NextTheme);
    let leaves = matches!(command, AskForFiles | Open(_) | Reload | SavePicture | Copy | OpenSource | Quit);
    !(selects || steps || groups || toggles || covers || leaves)
}

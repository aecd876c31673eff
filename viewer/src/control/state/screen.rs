//! The few choices that the fixed screen leaves: the open tab, and the sizes of the parts.

use super::{Effect, Loaded, State};
use crate::control::tab::Tab;

/// The height of the timeline without any peer, and what each peer adds, in points.
const ABOVE_PEERS: f32 = 116.0;
const PER_PEER: f32 = 52.0;

impl State {
    /// Brings a tab to the front.
    pub(super) fn open_tab(&mut self, tab: Tab, loaded: &Loaded) -> Option<Effect> {
        if !loaded.offers(tab) {
            return Some(Effect::Say("there is no passing run; start the viewer with --compare GOOD BAD"));
        }
        self.touched = true;
        self.tab = tab;
        if tab == Tab::Story { self.choose_story(loaded) } else { None }
    }

    /// Opens the tab to the right of the open one, or the first after the last.
    pub(super) fn open_next_tab(&mut self, loaded: &Loaded) -> Option<Effect> {
        let later = Tab::ALL.into_iter().skip_while(|tab| *tab != self.tab).skip(1);
        let next = later.chain(Tab::ALL).find(|tab| loaded.offers(*tab))?;
        self.open_tab(next, loaded)
    }
}

/// The height that the timeline of a run asks for, in points. It is decided once, from the first that is known of the
/// run, so that nothing moves while the rest loads.
pub(super) fn wanted_height(loaded: &Loaded) -> f32 {
    let rows = match loaded.run.trace().peers().len() {
        // An outline lacks the lanes of tasks and locks, and only a large run has an outline.
        0 | 1 if loaded.is_outline() => return f32::INFINITY,
        // Such a lane is two thirds as high as a peer's.
        0 | 1 => loaded.scene.lanes.len() * 2 / 3,
        peers => peers,
    };
    ABOVE_PEERS + PER_PEER * rows as f32
}

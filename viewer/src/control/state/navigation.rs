//! Executes the commands that move the timeline's view (zoom, pan, scroll and fit), and keeps the history for Back and
//! Forward.
//!
//! Consecutive small steps of the same kind share one history entry, so Back returns to where a drag began.

use std::collections::VecDeque;

use peerscope_trace::model::EventId;

use super::again::Around;
use super::stepping::Stepped;
use super::visiting::Visited;
use super::{Effect, Loaded, State};
use crate::control::command::Command;
use crate::data::scene::Scene;
use crate::render::arrangement::Arrangement;
use crate::time::axis::{Axis, Times};
use crate::time::timescale::Span;

/// The factor by which one zoom step changes the visible range.
const ZOOM_STEP: f64 = 1.5;
/// The fraction of the visible range that one pan step moves.
const STEP: f64 = 0.25;
/// The maximum number of history entries.
const HISTORY: usize = 200;

/// A history entry: the view and the selection.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Place {
    pub(super) axis: Axis,
    pub(super) view: Span,
    pub(super) scroll: f64,
    pub(super) event: Option<EventId>,
    pub(super) stepped: Option<Stepped>,
    pub(super) visited: Option<Visited>,
    pub(super) lane: Option<usize>,
    pub(super) finding: Option<usize>,
    pub(super) arranged: Arrangement,
    pub(super) range: Option<Span>,
}

/// The history for Back and Forward.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    past: VecDeque<Place>,
    future: Vec<Place>,
    /// The kind of the last step. Further small steps of the same kind are merged into it.
    last: Step,
}

impl History {
    /// Maps each entry with `moved`, after the run was reloaded or its axis changed.
    pub(super) fn moved(self, moved: impl Fn(Place) -> Place) -> History {
        let (past, future) = (self.past.into_iter().map(&moved), self.future.into_iter().map(&moved));
        History { past: past.collect(), future: future.collect(), last: self.last }
    }
}

/// The kind of a navigation step, which decides whether it is merged with the previous one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Step {
    /// A step that always gets its own history entry.
    #[default]
    Large,
    /// A pan, zoom or scroll step.
    Drift,
    /// A step from an event to a neighboring one.
    Walk,
    /// An edit of the lane filter.
    Typed,
    /// A change of the marked range.
    Marked,
}

impl Step {
    fn of(command: &Command) -> Step {
        match command {
            Command::ZoomIn
            | Command::ZoomOut
            | Command::ZoomAt { .. }
            | Command::PanLeft
            | Command::PanRight
            | Command::PanBy(_)
            | Command::ScrollBy(_) => Step::Drift,
            // Clearing the filter gets its own history entry, so that it can be undone.
            Command::FilterLanes(text) if !text.is_empty() => Step::Typed,
            Command::Measure(_) => Step::Marked,
            _ => Step::Large,
        }
    }
}

impl State {
    /// Carries out a command that needs a run.
    pub(super) fn navigate(&mut self, command: &Command, loaded: &Loaded) -> Option<Effect> {
        let before = self.place();
        match command {
            Command::Back => return self.travel(loaded, true),
            Command::Forward => return self.travel(loaded, false),
            Command::ToggleGroup(group) => {
                self.toggle_group(*group, loaded);
                return None;
            }
            Command::ToggleSite(site) => {
                self.toggle_site(*site, loaded);
                return None;
            }
            Command::PickTest(test) => self.pick_test(loaded, *test),
            Command::ToggleAllGroups => {
                self.toggle_all_groups(loaded);
                return None;
            }
            Command::ZoomIn => self.zoom(loaded, self.anchor(loaded), 1.0 / ZOOM_STEP),
            Command::ZoomOut => self.zoom(loaded, self.anchor(loaded), ZOOM_STEP),
            Command::ZoomAt { at, factor } => self.zoom(loaded, *at, *factor),
            Command::Show(span) => self.set_view(loaded, *span),
            Command::PanLeft => self.pan(loaded, -self.step()),
            Command::PanRight => self.pan(loaded, self.step()),
            Command::PanBy(by) => self.pan(loaded, *by),
            Command::ScrollBy(by) => self.set_scroll(self.scroll + by),
            Command::Fit => self.fit(loaded),
            Command::GoTo(at) => {
                self.keep_to_test_at(loaded, *at);
                self.center(loaded, *at);
            }
            Command::Mark(at) => {
                self.move_cursor(*at, None);
                self.pick_test_at(loaded, *at);
                self.center(loaded, *at);
            }
            Command::Measure(range) => (self.range, self.is_range_last) = (*range, range.is_some()),
            Command::MeasureSince => self.measure_since(loaded),
            Command::Hide(_)
            | Command::HideOthers(_)
            | Command::ShowAllLanes
            | Command::FilterLanes(_)
            | Command::PutGroup { .. }
            | Command::MoveGroup { .. } => self.arrange(command, loaded),
            selecting => {
                self.moment = None;
                if *selecting != Command::FitSelection {
                    self.stepped = None;
                    self.visited = None;
                }
                self.select_by(selecting, loaded);
            }
        }
        self.update_rows(loaded);
        self.remember(before, Step::of(command));
        None
    }

    /// Marks the time between the selected event and the last other one that was selected.
    fn measure_since(&mut self, loaded: &Loaded) {
        let Some(now) = self.event else { return };
        let others = self.history.past.iter().rev().filter_map(|place| place.event);
        if let Some(before) = others.into_iter().find(|event| *event != now) {
            let (trace, scene) = (loaded.run.trace(), &loaded.scene);
            let between = |times: Times<'_>| {
                let (one, other) = (times.at(before), times.at(now));
                Span::new(one.min(other), one.max(other))
            };
            let range = between(scene.times(trace));
            self.between = Some((range, between(scene.clock_times(trace))));
            (self.range, self.is_range_last) = (Some(range), true);
        }
    }

    /// The current view and selection, as a history entry.
    pub(super) fn place(&self) -> Place {
        let (event, lane, finding) = (self.event, self.lane, self.finding);
        let here = Around { axis: self.axis, view: self.view, moment: self.moment, range: self.range };
        let Around { axis, view, range, .. } = self.coming.unwrap_or(here);
        Place {
            axis,
            view,
            scroll: self.scroll,
            event,
            stepped: self.stepped,
            visited: self.visited.clone(),
            lane,
            finding,
            arranged: self.arranged.clone(),
            range,
        }
    }

    /// Adds `before` to the history if the view or the selection has changed since. `step` is the kind of the change.
    pub(super) fn remember(&mut self, before: Place, step: Step) {
        if before == self.place() {
            return;
        }
        let history = &mut self.history;
        if step == Step::Large || step != history.last {
            if history.past.len() == HISTORY {
                history.past.pop_front();
            }
            history.past.push_back(before);
        }
        history.last = step;
        history.future.clear();
    }

    /// Goes back or forward in the history. If the entry is on another axis, returns the effect that switches to it.
    fn travel(&mut self, loaded: &Loaded, back: bool) -> Option<Effect> {
        let here = self.place();
        let history = &mut self.history;
        let there = if back { history.past.pop_back() } else { history.future.pop() };
        let there = there?;
        if back {
            history.future.push(here);
        } else {
            history.past.push_back(here);
        }
        history.last = Step::Large;
        self.finding = there.finding;
        let is_here = there.axis == self.axis;
        // If a switch to another axis is still pending, the effect is needed even for the current axis, to cancel it.
        let is_drawn = is_here && self.coming.is_none();
        let Place { axis, view, range, .. } = there;
        self.coming = (!is_here).then_some(Around { axis, view, moment: self.moment, range });
        if is_here {
            self.set_view(loaded, view);
            self.range = range;
        }
        self.arranged = there.arranged;
        (self.event, self.lane) = (there.event, there.lane.filter(|_| is_here));
        self.stepped = there.stepped;
        self.visited = there.visited;
        self.folding.visited = self.lane;
        self.update_rows(loaded);
        self.set_scroll(there.scroll);
        (!is_drawn).then_some(Effect::DrawOn(there.axis))
    }

    fn zoom(&mut self, loaded: &Loaded, at: i64, factor: f64) {
        // Ignore invalid factors from a faulty input device.
        if !(factor.is_finite() && factor > 0.0) {
            return;
        }
        // Shorten a step that would exceed a zoom limit, and keep its anchor, so that the view does not drift.
        let zoomed = self.view.zoomed(at, factor);
        let possible = valid(&loaded.scene, zoomed).length() as f64;
        if possible == zoomed.length() as f64 {
            self.set_view(loaded, zoomed);
        } else if possible != self.view.length() as f64 {
            self.set_view(loaded, self.view.zoomed(at, possible / self.view.length() as f64));
        }
    }

    /// The fixed point of keyboard zooming: the cursor if it is visible, otherwise the center.
    pub(super) fn anchor(&self, loaded: &Loaded) -> i64 {
        self.cursor_place(loaded).filter(|at| self.view.contains(*at)).unwrap_or_else(|| middle(self.view))
    }

    fn pan(&mut self, loaded: &Loaded, by: i64) {
        self.set_view(loaded, self.view.panned(by));
    }

    fn step(&self) -> i64 {
        ((self.view.length() as f64 * STEP) as i64).max(1)
    }

    /// Centers the view on `at`.
    pub(super) fn center(&mut self, loaded: &Loaded, at: i64) {
        self.set_view(loaded, self.view.centered(at));
    }

    /// Shows `span`, clamped to the limits of the view.
    pub(super) fn set_view(&mut self, loaded: &Loaded, span: Span) {
        self.view = valid(&loaded.scene, span);
    }

    /// Sets the scroll offset, clamped to the height of the rows.
    pub(super) fn set_scroll(&mut self, scroll: f64) {
        let last = (self.layout.height() - f64::from(self.strip.1)).max(0.0);
        if scroll.is_finite() {
            self.scroll = scroll.clamp(0.0, last);
        } else {
            self.scroll = self.scroll.clamp(0.0, last);
        }
    }
}

/// The view of the whole trace with a small margin, excluding the idle period at the end of a hang.
pub(super) fn whole(scene: &Scene) -> Span {
    scene.lively.fit()
}

/// The moment in the middle of `span`.
pub(super) fn middle(span: Span) -> i64 {
    span.begin.saturating_add(span.length() / 2)
}

/// Clamps `span` so that it is neither too short nor too long, and overlaps the trace.
pub(super) fn valid(scene: &Scene, span: Span) -> Span {
    span.clamped(scene.span)
}

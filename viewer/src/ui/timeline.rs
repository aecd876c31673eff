//! The timeline widget, the main view of the viewer.
//!
//! It consists of the lane names on the left (the gutter), an overview bar and the time axis at the top, and the area
//! with the blocks and arrows (the strip). It also turns mouse input on those parts into commands.

mod corner;
mod cursor;
mod dragging;
mod executions;
mod exits;
mod flags;
mod found;
mod gutter;
mod hover;
mod menu;
mod moment;
mod mouse;
mod outline;
mod overview;
mod pointer;
mod range;
mod scrollbar;
mod selection;

use std::sync::{Arc, Mutex, PoisonError};

use eframe::egui::{Align2, FontId, Rect, Response, Sense, Ui, pos2};
use peerscope_report::report::FindingNote;
use peerscope_trace::model::EventId;

pub(crate) use self::corner::ask_for_lanes;
pub(crate) use self::pointer::pointed_at;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::lanes::known::stops_early;

use crate::data::scene::Exchange;
use crate::data::words;
use crate::render::colors::Palette;
use crate::render::paint;
use crate::render::picture::{Arrow, Emphasis, Kept, Picture, Placed, Shade, Viewport};
use crate::time::timescale::TimeScale;

/// Heights of overview and axis, width of the scroll bar, in points.
const OVERVIEW: f32 = 14.0;
const AXIS: f32 = 22.0;
const SCROLL_BAR: f32 = 10.0;
/// The maximum number of a finding's witnesses that are highlighted, and of a lock's holders that a waiter is linked
/// to.
const MOST_WITNESSES: usize = 500;
const MOST_HOLDERS: usize = 4;
/// The maximum length of a label that is laid out, in characters.
const MOST_LETTERS: usize = 200;

/// The screen rectangles of the timeline's parts.
#[derive(Clone, Copy, Debug)]
struct Parts {
    gutter: Rect,
    overview: Rect,
    axis: Rect,
    strip: Rect,
    /// The scroll bar, if the rows do not fit in the strip.
    scroll_bar: Option<Rect>,
}

impl Parts {
    fn new(all: Rect, gutter: f32, rows: f64) -> Parts {
        let left = all.left() + gutter.min(all.width() * 0.5);
        let top = all.top() + OVERVIEW + AXIS;
        let overflows = rows > f64::from((all.bottom() - top).max(0.0));
        let right = if overflows { all.right() - SCROLL_BAR } else { all.right() };
        let right = right.max(left + 1.0);
        let bottom = all.bottom().max(top + 1.0);
        Parts {
            gutter: Rect::from_min_max(pos2(all.left(), all.top()), pos2(left, bottom)),
            overview: Rect::from_min_max(pos2(left, all.top()), pos2(right, all.top() + OVERVIEW)),
            axis: Rect::from_min_max(pos2(left, all.top() + OVERVIEW), pos2(right, top)),
            strip: Rect::from_min_max(pos2(left, top), pos2(right, bottom)),
            scroll_bar: overflows.then(|| Rect::from_min_max(pos2(right, top), pos2(all.right(), bottom))),
        }
    }
}

/// The read-only context that all parts of the timeline share for one frame.
struct Timeline<'a> {
    state: &'a State,
    loaded: &'a Loaded,
    palette: Palette,
    parts: Parts,
    scale: TimeScale,
}

/// Shows the timeline in the remaining space of `ui`, and pushes the commands from mouse input to `commands`. Returns
/// the size of the strip, in points.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) -> (f32, f32) {
    let all = ui.available_rect_before_wrap();
    ui.advance_cursor_after_rect(all);
    let parts = Parts::new(all, gutter::width(ui, all, loaded), state.layout.height());
    let scale = TimeScale { visible: state.view, left: parts.strip.left(), width: parts.strip.width() };
    let timeline = Timeline { state, loaded, palette: Palette::of(ui.visuals()), parts, scale };
    let id = ui.scope_id().with("kept");
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Arc<Mutex<Kept>>>(id)));
    let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
    let exchange = selection::exchange(&timeline, ui);
    let picture = timeline.picture(&exchange, &mut kept);
    let strip = ui.interact(parts.strip, ui.scope_id().with("strip"), Sense::click_and_drag());
    timeline.paint(ui, &picture, &exchange, &kept, &strip);
    cursor::show(&timeline, ui, &picture, commands);
    overview::show(&timeline, ui, commands);
    gutter::show(&timeline, ui, &picture, commands);
    corner::show(&timeline, ui, commands);
    if let Some(rect) = parts.scroll_bar {
        scrollbar::show(&timeline, ui, rect, commands);
    }
    mouse::on_strip(&timeline, ui, &picture, &strip, commands);
    range::show(&timeline, ui);
    flags::show(&timeline, ui, commands);
    exits::show(&timeline, ui, &picture, commands);
    let is_on_execution = executions::on_peers(&timeline, ui, commands);
    if !is_on_execution {
        hover::show(&timeline, &picture, strip);
    }
    (parts.strip.width(), parts.strip.height())
}

impl Timeline<'_> {
    fn picture(&self, exchange: &Exchange, kept: &mut Kept) -> Picture {
        let (witnesses, related) = (self.witnesses(), self.related());
        let links = self.links(&witnesses);
        let effects = self.effects();
        let effect_links = self.links(&effects);
        let emphasis = Emphasis {
            witnesses: &witnesses,
            related: &related,
            links: &links,
            effects: &effects,
            effect_links: &effect_links,
            event: self.state.event,
            past: self.loaded.past.as_ref().filter(|_| self.state.event.is_some()),
            only_past: self.state.settings.past,
            severity: self.selected().map(|finding| finding.severity),
            exchange: &exchange.events,
            is_election: exchange.is_election(),
            stops_early: stops_early(self.loaded.run.problems()),
        };
        let strip = self.parts.strip;
        let viewport =
            Viewport { scale: self.scale, top: strip.top(), height: strip.height(), scroll: self.state.scroll };
        let trace = self.loaded.run.trace();
        Picture::new(trace, &self.loaded.scene, &self.state.layout, viewport, emphasis, kept)
    }

    /// The selected finding.
    fn selected(&self) -> Option<&FindingNote> {
        self.state.finding.and_then(|place| self.loaded.report.as_ref()?.findings.get(place))
    }

    /// The witnesses of the selected finding.
    fn witnesses(&self) -> Vec<EventId> {
        self.known(self.selected().into_iter())
    }

    /// The witnesses of the selected finding's first effect. For example, a lock held across a call is best understood
    /// from the deadlock cycle that it caused.
    fn effects(&self) -> Vec<EventId> {
        let (Some(selected), Some(report)) = (self.state.finding, &self.loaded.report) else { return Vec::new() };
        let next = self.loaded.chains().effects(selected).iter().take(1);
        self.known(next.filter_map(|place| report.findings.get(*place)))
    }

    /// The witnesses of the selected finding's direct and indirect effects.
    fn related(&self) -> Vec<EventId> {
        let (Some(selected), Some(report)) = (self.state.finding, &self.loaded.report) else { return Vec::new() };
        let follows = self.loaded.chains().descendants(selected);
        self.known(follows.into_iter().filter_map(|place| report.findings.get(place)))
    }

    fn known<'a>(&self, findings: impl Iterator<Item = &'a FindingNote>) -> Vec<EventId> {
        let known = self.loaded.run.trace().len();
        let witnesses = findings.flat_map(|finding| &finding.witnesses).map(|witness| EventId(witness.event));
        witnesses.filter(|event| (event.0 as usize) < known).take(MOST_WITNESSES).collect()
    }

    /// Pairs each witness that waits for a lock with the acquires of the lock's longest holders.
    fn links(&self, witnesses: &[EventId]) -> Vec<(EventId, EventId)> {
        self.loaded.run.facts(|facts| {
            let wait = |event: &EventId| facts.waits().began_at(*event);
            let links = witnesses.iter().filter_map(wait).flat_map(|wait| {
                let holders = facts.holders(&wait).all.into_iter().take(MOST_HOLDERS);
                holders.map(move |holder| (wait.begin, holder.hold.acquire))
            });
            links.collect()
        })
    }

    fn paint(&self, ui: &Ui, picture: &Picture, exchange: &Exchange, kept: &Kept, strip: &Response) {
        let painter = ui.painter_at(self.parts.strip);
        self.loaded.run.facts(|facts| {
            let scene = &self.loaded.scene;
            let labels = |placed: &Placed| -> Vec<String> {
                let Some(lane) = scene.lanes.get(placed.lane as usize) else { return Vec::new() };
                let Some(track) = lane.tracks.get(usize::from(placed.track)) else { return Vec::new() };
                let block = track.block(placed.piece.longest as usize);
                kept.labels(placed, || words::block_labels(facts, lane, block).into_iter().map(clipped).collect())
            };
            let names = |arrow: &Arrow| exchange.caption(facts, arrow.leg);
            let trace = facts.trace();
            let endings = |shade: &Shade| if trace.endings().is_empty() { None } else { shade.ending(scene) };
            let extras = paint::Extras { names: &names, endings: &endings, cursor: Some(cursor::x(self)) };
            paint::picture(&painter, picture, self.palette, &labels, extras, &|| {
                cursor::line(self, &painter);
                range::edges(self, &painter);
                pointer::show(self, ui, facts, picture, strip);
                selection::paint(self, &painter, picture);
                found::on_lanes(self, &painter);
            });
        });
        let why_empty = match self.loaded.scene.lanes.is_empty() {
            true if !self.loaded.is_outline() => Some("the trace has no events"),
            false if self.loaded.matches().is_some_and(|it| it.events.is_empty()) => {
                Some("no event matches the filter")
            }
            false if self.state.layout.rows().is_empty() => Some("all lanes are hidden"),
            _ => None,
        };
        if let Some(text) = why_empty {
            let (middle, font) = (self.parts.strip.center(), FontId::proportional(13.0));
            painter.text(middle, Align2::CENTER_CENTER, text, font, self.palette.text_weak());
        }
        if self.loaded.is_outline() {
            outline::show(self, ui, &painter);
        }
        if let Some(quiet) = &picture.quiet {
            // The bottom of the strip is usually empty.
            let bottom = self.parts.strip.bottom() - 3.0;
            overview::quiet(&painter, (quiet.left, quiet.right), bottom, quiet.length, self.palette);
        }
    }
}

/// Truncates `text` to [`MOST_LETTERS`] characters.
fn clipped(text: String) -> String {
    shortened(text, MOST_LETTERS)
}

fn shortened(text: String, most: usize) -> String {
    if text.chars().nth(most).is_none() { text } else { text.chars().take(most).chain(['…']).collect() }
}

#[cfg(test)]
mod tests;

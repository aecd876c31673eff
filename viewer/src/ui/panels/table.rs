//! A virtualized list with one row per event, on which the tables, the log and the executions are built.
//!
//! It stores only the index of the first visible row and lays out only the rows that fit, so ten million events cost as
//! much as twenty. An egui scroll area would be 180 million points high, and its `f32` offset would move in steps of 16
//! points.
//!
//! The list scrolls to the cursor. Without one, it scrolls to the start of the visible range. The wheel and the
//! scroll bar move it freely until one of these changes.

use eframe::egui::{
    Align2, CornerRadius, FontId, Id, Rect, Response, Sense, Stroke, StrokeKind, Ui, WidgetInfo, accesskit::Role, pos2,
    vec2,
};
use peerscope_detect::finding::Severity;
use peerscope_trace::model::{Dense, EventId};

use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::render::colors::Palette;
use crate::time::timescale::Span;
use crate::ui::right_click::{self, Target};

/// The height of a row, in points.
pub(super) const ROW: f32 = 18.0;
/// The width of the scroll bar, in points.
const BAR: f32 = 10.0;
/// The left margin of a row, which holds the witness marks, in points.
pub(super) const MARKS: f32 = 22.0;

/// The state that the list follows: the marked time, the selected event, the selected finding, the visible range, and
/// the address of the list.
type Followed = (Option<i64>, Option<EventId>, Option<usize>, Span, usize);

/// The events of the rows in trace order, or `None` for all events.
#[derive(Clone, Copy)]
pub(super) struct List<'l>(pub(super) Option<&'l [EventId]>);

impl List<'_> {
    fn event(self, row: usize) -> EventId {
        self.0.map_or(EventId(row as u32), |events| events[row])
    }

    /// The first row after the cursor, if the user has put that on a time.
    pub(super) fn row_after_cursor(self, state: &State, loaded: &Loaded) -> Option<usize> {
        // A selected event has its own row, unless the cursor has moved on from it.
        let at = state.cursor_place(loaded).filter(|_| state.moment.is_some() || state.event.is_none())?;
        let last = state.cursor(loaded)?;
        let is_before_all = loaded.scene.times(loaded.run.trace()).at(last) > at;
        Some(if is_before_all { 0 } else { self.row(EventId(last.0 + 1)) })
    }

    /// The row of `event`, or of the next one that is listed.
    fn row(self, event: EventId) -> usize {
        self.0.map_or(event.index(), |events| events.partition_point(|other| *other < event))
    }
}

/// The rows of a list, and the space for them in points.
struct Extent<'h> {
    len: usize,
    height: &'h dyn Fn(usize) -> f32,
    room: f32,
}

impl Extent<'_> {
    /// The first of the rows up to `last` that fit in this `share` of the space.
    fn first_up_to(&self, last: usize, share: f32) -> usize {
        let mut left = self.room * share;
        let fitting = (0..self.len.min(last + 1)).rev().take_while(|row| {
            left -= (self.height)(*row);
            left >= 0.0
        });
        fitting.last().unwrap_or(last)
    }

    fn shows(&self, first: usize, row: usize) -> bool {
        (self.first_up_to(row, 1.0)..=row).contains(&first)
    }
}

/// The rows that a frame shows.
pub(super) struct Rows {
    /// The area of the rows and their heading.
    pub(super) area: Rect,
    /// The indexes of the visible rows, each with its rectangle.
    visible: Vec<(usize, Rect)>,
}

impl Rows {
    /// The area that the rows will have in `ui`.
    pub(super) fn area_in(ui: &Ui) -> Rect {
        let rect = ui.available_rect_before_wrap();
        rect.with_max_x(rect.right() - BAR - 2.0)
    }

    /// Takes the remaining space of `ui`. If there is nothing to list, shows the reason and returns `None`.
    pub(super) fn new(
        ui: &mut Ui,
        id: Id,
        state: &State,
        loaded: &Loaded,
        list: List<'_>,
        height: &dyn Fn(EventId) -> f32,
    ) -> Option<Rows> {
        let len = list.0.map_or(loaded.run.trace().len(), <[_]>::len);
        let instead = match (loaded.is_outline(), loaded.is_given_up()) {
            (true, false) => "events are listed once the trace has loaded",
            (true, true) => "the events could not be read",
            _ if len > 0 => {
                let follow = |place: &mut Place, extent: &Extent<'_>| place.follow(loaded, state, list, extent);
                return Some(Rows::scrolled(ui, id, len, &|row| height(list.event(row)), follow));
            }
            _ if loaded.run.trace().is_empty() => "the trace has no events",
            _ if loaded.filtered.is_none() => "filtering…",
            _ => "no events to list",
        };
        let rect = ui.available_rect_before_wrap();
        ui.allocate_rect(rect, Sense::hover());
        let (font, color) = (FontId::proportional(12.0), ui.visuals().weak_text_color());
        ui.painter().text(rect.center(), Align2::CENTER_CENTER, instead, font, color);
        None
    }

    /// Takes the remaining space of `ui` for `len` rows. `wanted` is a version of the list and a row, which is scrolled
    /// into view whenever either changes.
    pub(super) fn around(ui: &mut Ui, id: Id, len: usize, wanted: (u64, usize)) -> Rows {
        Rows::scrolled(ui, id, len, &|_| ROW, |place, extent| {
            let before = place.wanted.replace(wanted);
            let is_visible = before.is_some_and(|it| it.0 == wanted.0) && extent.shows(place.first, wanted.1);
            if before != Some(wanted) && !is_visible {
                place.first = extent.first_up_to(wanted.1, 0.35);
            }
        })
    }

    /// Scrolls by `follow`, and then by the user's input.
    fn scrolled(
        ui: &mut Ui,
        id: Id,
        len: usize,
        height: &dyn Fn(usize) -> f32,
        follow: impl FnOnce(&mut Place, &Extent<'_>),
    ) -> Rows {
        let (rect, area) = (ui.available_rect_before_wrap(), Rows::area_in(ui));
        ui.allocate_rect(rect, Sense::hover());
        let extent = Extent { len, height, room: rect.height() - ROW };
        let on_last_page = len - extent.first_up_to(len.saturating_sub(1), 1.0);
        let mut place = ui.data(|data| data.get_temp::<Place>(id)).unwrap_or_default();
        follow(&mut place, &extent);
        if ui.rect_contains_pointer(rect) {
            place.turn(ui.input(|input| input.smooth_scroll_delta().y), len, on_last_page);
        }
        let bar = Rect::from_min_max(pos2(rect.right() - BAR, rect.top() + ROW), rect.max);
        place.drag(ui, id.with("bar"), bar, len, on_last_page);
        place.first = place.first.min(len - on_last_page);
        ui.data_mut(|data| data.insert_temp(id, place));
        ui.set_clip_rect(ui.clip_rect().intersect(rect));
        let visible = (place.first..len).scan(area.top() + ROW, |top, row| {
            let rect = Rect::from_min_size(pos2(area.left(), *top), vec2(area.width(), height(row)));
            *top = rect.bottom();
            (rect.top() <= area.bottom()).then_some((row, rect))
        });
        Rows { area, visible: visible.collect() }
    }

    /// The visible events of `list`, each with the rectangle of its row.
    pub(super) fn events(&self, list: List<'_>) -> impl Iterator<Item = (EventId, Rect)> {
        self.lines().map(move |(row, area)| (list.event(row), area))
    }

    /// Where `row` begins, if that is in view. It may be the one after the last.
    pub(super) fn top_of(&self, row: usize) -> Option<f32> {
        let top = self.lines().find(|(other, _)| *other == row).map(|(_, area)| area.top());
        top.or_else(|| self.lines().last().filter(|(last, _)| last + 1 == row).map(|(_, area)| area.bottom()))
    }

    /// The indexes of the visible rows, each with its rectangle.
    pub(super) fn lines(&self) -> impl Iterator<Item = (usize, Rect)> {
        self.visible.iter().copied()
    }
}

/// The scroll position, kept between frames.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Place {
    /// The index of the first visible row.
    first: usize,
    /// The wheel movement that has not yet added up to a whole row, in points.
    rest: f32,
    /// The state that the list last scrolled to.
    followed: Option<Followed>,
    /// The same for [`Rows::around`].
    wanted: Option<(u64, usize)>,
}

impl Place {
    /// Scrolls to follow the selection or the visible range, if either has changed since the last frame.
    fn follow(&mut self, loaded: &Loaded, state: &State, list: List<'_>, extent: &Extent<'_>) {
        let now = (state.moment, state.event, state.finding, state.view, list.0.map_or(0, |it| it.as_ptr().addr()));
        let before = self.followed.replace(now);
        // Clearing the selection does not move the rows.
        let cleared = before.map(|(moment, _, finding, view, list)| (moment, None, finding, view, list));
        if before != Some(now) && cleared != Some(now) {
            // Show a newly selected event even if it is outside the visible range.
            let is_new = state.event.is_some() && before.is_none_or(|(_, event, ..)| event != state.event);
            self.settle(loaded, state, list, extent, is_new);
        }
    }

    /// Scrolls to the cursor, or else to the selected event. That counts only if it `is_new` or in the
    /// visible range. The fallback is the start of that range.
    fn settle(&mut self, loaded: &Loaded, state: &State, list: List<'_>, extent: &Extent<'_>, is_new: bool) {
        let trace = loaded.run.trace();
        let seen = |event: &EventId| {
            (event.0 as usize) < trace.len() && (is_new || state.view.contains(loaded.scene.times(trace).at(*event)))
        };
        match state.event.filter(seen).filter(|_| state.moment.is_none()) {
            Some(event) if extent.shows(self.first, list.row(event)) => {}
            Some(event) => self.first = extent.first_up_to(list.row(event), 0.6),
            None if state.at_end => self.first = extent.len,
            None => {
                self.first = match list.row_after_cursor(state, loaded) {
                    Some(row) => extent.first_up_to(row, 0.6),
                    None => list.row(loaded.scene.times(trace).first_since(state.view.begin)),
                }
            }
        }
        self.rest = 0.0;
    }

    /// Scrolls by `points` of wheel movement. Positive values scroll up.
    fn turn(&mut self, points: f32, len: usize, rows: usize) {
        if points == 0.0 {
            return;
        }
        self.rest -= points;
        let whole = (self.rest / ROW).trunc();
        self.rest -= whole * ROW;
        let most = len.saturating_sub(rows);
        self.first = self.first.saturating_add_signed(whole as isize).min(most);
    }

    /// Draws the scroll bar and handles dragging it.
    fn drag(&mut self, ui: &Ui, id: Id, bar: Rect, len: usize, rows: usize) {
        let most = len.saturating_sub(rows);
        if most == 0 {
            return;
        }
        let response = ui.interact(bar, id, Sense::click_and_drag());
        response.widget_info(|| WidgetInfo::labeled(Role::ScrollBar, true, "scroll the events"));
        let handle = (bar.height() * rows as f32 / len as f32).clamp(24.0_f32.min(bar.height()), bar.height());
        let room = (bar.height() - handle).max(1.0);
        if let Some(at) = response.interact_pointer_pos() {
            let share = f64::from(((at.y - bar.top() - handle / 2.0) / room).clamp(0.0, 1.0));
            self.first = (share * most as f64).round() as usize;
            self.rest = 0.0;
        }
        let top = bar.top() + room * (self.first.min(most) as f64 / most as f64) as f32;
        let handle = Rect::from_min_size(pos2(bar.left() + 2.0, top), vec2(bar.width() - 4.0, handle));
        let visuals = ui.style().interact(&response);
        ui.painter().rect_filled(handle, CornerRadius::same(3), visuals.bg_fill);
    }
}

/// An event as a row.
#[derive(Clone, Copy)]
pub(super) struct Row<'s> {
    pub(super) state: &'s State,
    pub(super) loaded: &'s Loaded,
    pub(super) event: EventId,
}

impl Row<'_> {
    /// Paints the row's background and marks, and handles clicks: one selects the event, and a double click zooms to
    /// it. `label` is the row's label for screen readers.
    pub(super) fn ground(&self, ui: &Ui, id: Id, area: Rect, label: &str, commands: &mut Vec<Command>) -> Response {
        let response = ui.interact(area, id, Sense::click());
        let selected = self.is_selected();
        response.widget_info(|| WidgetInfo::selected(Role::Row, true, selected, label));
        let at = self.loaded.scene.times(self.loaded.run.trace()).at(self.event);
        let visuals = ui.visuals();
        let fill = if selected {
            Some(visuals.selection.bg_fill)
        } else if response.hovered() {
            Some(visuals.widgets.hovered.weak_bg_fill)
        } else if self.state.range.is_some_and(|range| (range.begin..=range.end).contains(&at)) {
            Some(Palette::of(visuals).range())
        } else {
            None
        };
        if let Some(fill) = fill {
            ui.painter().rect_filled(area, CornerRadius::ZERO, fill);
        }
        if response.has_focus() {
            ui.painter().rect_stroke(area, CornerRadius::ZERO, visuals.selection.stroke, StrokeKind::Inside);
        }
        self.mark(ui, area);
        right_click::offer(&response, || Target::Event(self.event));
        // The second click of a double click may land on another row than the first.
        if response.clicked() {
            commands.push(Command::Select(self.event));
            commands.extend(ui.input(|input| input.modifiers.shift).then_some(Command::MeasureSince));
        }
        if response.double_clicked() {
            commands.push(Command::FitSelection);
        }
        response
    }

    /// Whether its event is the selected one.
    pub(super) fn is_selected(&self) -> bool {
        self.state.event == Some(self.event)
    }

    /// Paints the row's marks: a triangle for a highlighted event, a colored bar for a witness, and its number if the
    /// selected finding cites it.
    fn mark(&self, ui: &Ui, area: Rect) {
        let palette = Palette::of(ui.visuals());
        // Every row matches the filter, so that needs no mark.
        let is_of_filter = self.loaded.filtered.as_ref().is_some_and(|filtered| filtered.found == self.state.found);
        if !is_of_filter && self.state.found.has(self.event) {
            let tip = pos2(area.left() + 10.0, area.center().y);
            let corners = vec![tip, tip + vec2(-6.0, -4.5), tip + vec2(-6.0, 4.5)];
            ui.painter().add(eframe::egui::Shape::convex_polygon(corners, palette.found(), Stroke::NONE));
        }
        let finding = self.state.finding.and_then(|place| self.loaded.report.as_ref()?.findings.get(place));
        let number = finding.and_then(|finding| {
            let place = finding.witnesses.iter().position(|witness| witness.event == self.event.0)?;
            Some((place + 1, finding.severity))
        });
        // Use the selected finding's color, as the details panel and the timeline do.
        let Some(severity) = number.map(|(_, severity)| severity).or_else(|| self.severity()) else { return };
        let color = palette.severity(severity);
        let bar = Rect::from_min_size(area.min, vec2(3.0, area.height()));
        ui.painter().rect_filled(bar, CornerRadius::ZERO, color);
        if let Some((number, _)) = number {
            let center = pos2(area.left() + 12.0, area.center().y);
            ui.painter().circle(center, 7.0, ui.visuals().panel_fill, Stroke::new(1.5, color));
            ui.painter().text(center, Align2::CENTER_CENTER, number, FontId::proportional(10.0), color);
        }
    }

    fn severity(&self) -> Option<Severity> {
        self.loaded.scene.marks.of(self.event).map(|mark| mark.severity)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scroll_position_stays_within_the_trace() {
        let mut place = Place::default();
        place.turn(1e9, 100, 10);
        assert_eq!(place.first, 0);
        place.turn(-1e9, 100, 10);
        assert_eq!(place.first, 90);
        place.turn(9.0, 100, 10);
        assert_eq!(place.first, 90, "half a row does not scroll");
        place.turn(9.0, 100, 10);
        assert_eq!(place.first, 89);
        place.turn(-1e9, 3, 10);
        assert_eq!(place.first, 0);
    }
}

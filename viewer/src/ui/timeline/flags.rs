//! Draws bookmarks as flags on the time axis, with their tooltips and the text field in which a note is edited.

use eframe::egui::{
    Area, CursorIcon, EventFilter, Frame, Id, Key, Modifiers, Order, Pos2, Rangef, Rect, Role, Sense, TextEdit, Ui,
    WidgetInfo, pos2, vec2,
};

use super::{Timeline, clipped, moment};
use crate::control::bookmarks::{Bookmark, MAX_NOTE};
use crate::control::command::Command;
use crate::control::state::Noting;
use crate::render::colors::Palette;
use crate::render::paint::Canvas;
use crate::time::timescale::Span;

/// The size of a flag's cloth, in points.
const CLOTH: (f32, f32) = (8.0, 6.0);
/// Flags closer than this many points are merged.
const NEAR: f32 = 5.0;
/// The maximum number of notes in one tooltip.
const MOST_NOTES: usize = 6;

/// Shows the flags on the axis, and the note editor if it is open.
pub(super) fn show(timeline: &Timeline<'_>, ui: &Ui, commands: &mut Vec<Command>) {
    let (scale, axis) = (timeline.scale, timeline.parts.axis);
    let painter = ui.painter_at(axis);
    let mut canvas = Canvas::new(&painter);
    for (x, own) in crowds(timeline) {
        flag(&mut canvas, pos2(x, axis.bottom()), axis.height() - 2.0, timeline.palette);
        let cloth = Rect::from_min_max(pos2(x - 2.0, axis.top()), pos2(x + CLOTH.0 + 1.0, axis.bottom()));
        one(timeline, ui, cloth, &own, commands);
    }
    canvas.paint(&painter);
    let noted = timeline.state.noting.and_then(|noting| Some((noting, all(timeline).get(noting.place)?)));
    let Some((noting, bookmark)) = noted else {
        // Discard any draft, because the run may have been replaced while a note was being edited.
        return ui.data_mut(|data| data.remove::<(i64, String)>(note()));
    };
    let (left, right) = scale.edges();
    let x = scale.x(on_axis(timeline, bookmark)).clamp(left, right);
    write(ui, noting, bookmark, pos2(x, axis.bottom() + 4.0), commands);
}

/// The id under which the draft of a note is stored.
fn note() -> Id {
    Id::unique("note of a bookmark")
}

/// The tooltip lines for the bookmarks within `then`.
pub(super) fn notes(timeline: &Timeline<'_>, then: Span) -> Vec<String> {
    let own = all(timeline).iter().filter(|bookmark| then.contains(on_axis(timeline, bookmark)));
    own.take(MOST_NOTES).map(|bookmark| clipped(format!("bookmark: {}", title(timeline, bookmark)))).collect()
}

/// A flag whose pole stands at `foot`.
pub(super) fn flag(canvas: &mut Canvas, foot: Pos2, height: f32, palette: Palette) {
    let (top, color) = (foot.y - height, palette.bookmark());
    canvas.vertical(foot.x, Rangef::new(top, foot.y), 1.5, color);
    let corner = pos2(foot.x + 1.0, top);
    let cloth = [vec2(0.0, 0.0), vec2(CLOTH.0, CLOTH.1 / 2.0), vec2(0.0, CLOTH.1)];
    canvas.polygon(&cloth.map(|at| corner + at), color);
}

fn all<'a>(timeline: &Timeline<'a>) -> &'a [Bookmark] {
    timeline.state.bookmarks.as_ref().map_or(&[], |all| all.as_slice())
}

fn on_axis(timeline: &Timeline<'_>, bookmark: &Bookmark) -> i64 {
    bookmark.on_axis(timeline.loaded.run.trace(), &timeline.loaded.scene)
}

/// The x coordinate of each flag from left to right, with the indexes of the bookmarks that it represents.
fn crowds(timeline: &Timeline<'_>) -> Vec<(f32, Vec<usize>)> {
    let places = all(timeline).iter().map(|bookmark| on_axis(timeline, bookmark)).enumerate();
    let mut seen: Vec<(i64, usize)> =
        places.filter(|(_, at)| timeline.scale.visible.contains(*at)).map(|(place, at)| (at, place)).collect();
    seen.sort_unstable();
    let mut crowds: Vec<(f32, Vec<usize>)> = Vec::new();
    for (at, place) in seen {
        let x = timeline.scale.x(at);
        match crowds.last_mut().filter(|(first, _)| x - first < NEAR) {
            Some((_, own)) => own.push(place),
            None => crowds.push((x, vec![place])),
        }
    }
    crowds
}

/// Handles the flag of these bookmarks. Its tooltip shows their notes, a click goes to the first, and a double click
/// edits that one's note.
fn one(timeline: &Timeline<'_>, ui: &Ui, cloth: Rect, own: &[usize], commands: &mut Vec<Command>) {
    let bookmarks = || own.iter().take(MOST_NOTES).filter_map(|place| all(timeline).get(*place));
    let Some((first, bookmark)) = own.first().copied().zip(bookmarks().next()) else { return };
    let flag = ui.interact(cloth, ui.scope_id().with(("bookmark", first)), Sense::click());
    let label = format!("bookmark: {}", title(timeline, bookmark));
    flag.widget_info(|| WidgetInfo::labeled(Role::Button, true, &label));
    if flag.double_clicked() {
        commands.push(Command::EditNote(first));
    } else if flag.clicked() {
        commands.push(Command::GoToBookmark(first));
    }
    flag.on_hover_cursor(CursorIcon::PointingHand).on_hover_ui(|ui| {
        for bookmark in bookmarks() {
            ui.strong(clipped(title(timeline, bookmark)));
            ui.label(place(timeline, bookmark));
        }
        if own.len() > MOST_NOTES {
            ui.label(format!("and {} more", own.len() - MOST_NOTES));
        }
        ui.weak("Click to go there; double-click to edit or delete");
    });
}

/// The bookmark's note, or its time if it has none.
fn title(timeline: &Timeline<'_>, bookmark: &Bookmark) -> String {
    match bookmark.note.is_empty() {
        true => moment::at(timeline, timeline.scale, on_axis(timeline, bookmark)),
        false => bookmark.note.clone(),
    }
}

/// Describes the bookmark's time and event, and whether the trace still contains that event.
fn place(timeline: &Timeline<'_>, bookmark: &Bookmark) -> String {
    let at = moment::at(timeline, timeline.scale, on_axis(timeline, bookmark));
    match &bookmark.what {
        Some(what) if bookmark.is_lost() => {
            clipped(format!("{at}, but the trace has changed and no longer contains: {what}"))
        }
        Some(what) => clipped(format!("{at}, {what}")),
        None => at,
    }
}

/// Shows the note editor. Enter or a click elsewhere saves the note, and Escape cancels.
fn write(ui: &Ui, noting: Noting, bookmark: &Bookmark, at: Pos2, commands: &mut Vec<Command>) {
    let id = note();
    // The draft is keyed by time, because bookmarks from another window shift the index.
    let written = ui.data(|data| data.get_temp::<(i64, String)>(id)).filter(|(at, _)| *at == bookmark.at);
    let is_open = written.is_some();
    let (_, mut text) = written.unwrap_or_else(|| (bookmark.at, bookmark.note.clone()));
    let shown = Area::new(id).order(Order::Foreground).fixed_pos(at).constrain(true).show(ui.ctx(), |ui| {
        let framed = Frame::popup(ui.style()).show(ui, |ui| {
            ui.horizontal(|ui| {
                let pressed = |key: Key| ui.input_mut(|input| input.consume_key(Modifiers::NONE, key));
                // Without the focus, Enter belongs to the focused widget.
                let has_focus = ui.memory(|memory| memory.has_focus(id.with("field")));
                let (is_left, is_done) = (pressed(Key::Escape), has_focus && pressed(Key::Enter));
                let field = TextEdit::singleline(&mut text).id(id.with("field")).char_limit(MAX_NOTE);
                let field = ui.add(field.desired_width(260.0).hint_text("a note"));
                field.widget_info(|| WidgetInfo::labeled(Role::TextInput, true, "bookmark note"));
                if !is_open {
                    field.request_focus();
                }
                if field.has_focus() {
                    let keeps =
                        EventFilter { horizontal_arrows: true, vertical_arrows: true, escape: true, tab: false };
                    ui.memory_mut(|memory| memory.set_focus_lock_filter(field.id, keeps));
                }
                if ui.button("Delete").clicked() || is_left && noting.is_new {
                    return Some(Command::DropBookmark(noting.place));
                }
                match (is_left, is_done) {
                    (true, _) => Some(Command::WriteNote(None)),
                    (_, true) => Some(Command::WriteNote(Some(text.clone()))),
                    _ => None,
                }
            })
            .inner
        });
        framed.inner
    });
    // Ignore the click that opened the editor, which also counts as a click elsewhere.
    let is_over = is_open && shown.response.clicked_elsewhere();
    let command = shown.inner.or_else(|| is_over.then(|| Command::WriteNote(Some(text.clone()))));
    match command {
        Some(command) => {
            ui.data_mut(|data| data.remove::<(i64, String)>(id));
            commands.push(command);
        }
        None => {
            ui.data_mut(|data| data.insert_temp(id, (bookmark.at, text)));
        }
    }
}

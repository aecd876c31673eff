//! The top left corner of the timeline, above the lane names. It has the field that filters lanes by name, and shows
//! how many lanes are hidden.

use eframe::egui::{
    Align, Button, Context, EventFilter, FontId, Id, Key, Layout, Modifiers, Rect, RichText, TextEdit, Ui, UiBuilder,
    WidgetInfo, accesskit::Role, pos2, vec2,
};

use super::Timeline;
use crate::control::command::Command;
use crate::data::words::names;

/// The font size, in points.
const FONT_SIZE: f32 = 11.0;
/// The maximum length of the filter, in characters.
const MOST_LETTERS: usize = 200;

/// Gives the focus to the lane filter's field.
pub(crate) fn ask_for_lanes(context: &Context) {
    context.memory_mut(|memory| memory.request_focus(field()));
}

fn field() -> Id {
    Id::unique("lane filter")
}

/// Shows the corner, to the left of the overview.
pub(super) fn show(timeline: &Timeline<'_>, ui: &mut Ui, commands: &mut Vec<Command>) {
    let (gutter, overview) = (timeline.parts.gutter, timeline.parts.overview);
    let corner = Rect::from_min_max(gutter.min, pos2(gutter.right() - 1.0, overview.bottom()));
    let corner = corner.shrink2(vec2(4.0, 0.0));
    // The count of hidden lanes lies over the start of the overview.
    let corner = Rect::from_min_max(corner.min, pos2(overview.right(), corner.bottom()));
    let mut ui = ui.new_child(UiBuilder::new().max_rect(corner).layout(Layout::left_to_right(Align::TOP)));
    let spacing = ui.spacing_mut();
    (spacing.item_spacing.y, spacing.interact_size.y, spacing.button_padding) =
        (1.0, overview.height(), vec2(4.0, 0.0));
    find(timeline, &mut ui, commands);
    let hidden = timeline.state.layout.hidden();
    if hidden > 0 {
        let chip = RichText::new(format!("{} hidden", names::count(hidden, "lane"))).size(FONT_SIZE);
        let chip = ui.add(Button::new(chip).truncate()).on_hover_text("Show all lanes");
        if chip.clicked() {
            commands.push(Command::ShowAllLanes);
        }
    }
}

/// Shows the filter field if it has the focus or any text, and otherwise a button that opens it.
fn find(timeline: &Timeline<'_>, ui: &mut Ui, commands: &mut Vec<Command>) {
    let id = field();
    let mut text = timeline.state.arranged.text.to_string();
    let has_focus = ui.memory(|memory| memory.has_focus(id));
    if !has_focus && text.is_empty() {
        let button = Button::new(RichText::new("Filter lanes…").size(FONT_SIZE).color(timeline.palette.text_weak()));
        let button = ui.add(button.frame(false)).on_hover_text("Filter lanes by name");
        if button.clicked() {
            commands.push(Command::AskForLanes);
        }
        return;
    }
    let is_canceled = has_focus && ui.input_mut(|input| input.consume_key(Modifiers::NONE, Key::Escape));
    let edit = TextEdit::singleline(&mut text)
        .id(id)
        .char_limit(MOST_LETTERS)
        .margin(vec2(4.0, 0.0))
        .desired_width(timeline.parts.gutter.width() - 16.0);
    let edit = ui.add(edit.font(FontId::proportional(FONT_SIZE)).hint_text("raft  -ticker"));
    edit.widget_info(|| WidgetInfo::labeled(Role::TextInput, true, "lane filter"));
    if edit.has_focus() {
        // Escape clears the filter. Without this, it would only leave the field.
        let keeps = EventFilter { horizontal_arrows: true, vertical_arrows: true, escape: true, tab: false };
        ui.memory_mut(|memory| memory.set_focus_lock_filter(id, keeps));
    }
    if is_canceled {
        edit.surrender_focus();
        text.clear();
    }
    if *text != *timeline.state.arranged.text {
        commands.push(Command::FilterLanes(text));
    }
    edit.on_hover_text(
        "Every word must match the lane or its peer; -word excludes. Enter applies the filter, Esc clears it.",
    );
}

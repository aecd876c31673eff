//! The filter in the top bar: the query, the number of its matches, and why it is invalid or matches nothing.

use eframe::egui::accesskit::Role;
use eframe::egui::{
    Align, Area, Button, EventFilter, Frame, Id, Key, Layout, Margin, Modifiers, Order, Rect, RichText, Sense,
    TextEdit, Ui, UiBuilder, WidgetInfo, vec2,
};

use super::prose;
use crate::control::command::Command;
use crate::render::colors::Palette;

/// The height of the field, in points.
const HEIGHT: f32 = 24.0;

/// The contents of the filter's field.
#[derive(Clone, Debug, Default)]
pub(crate) struct Line {
    /// The query.
    pub(crate) text: String,
    /// The number of matches. It is empty without a filter.
    pub(crate) result: String,
    /// Why the query is invalid, or why nothing matches.
    pub(crate) problem: Option<String>,
    /// Whether the field should take the focus.
    pub(crate) is_new: bool,
}

/// Shows the field in this `width`, and returns whether the query has changed.
pub(crate) fn show(ui: &mut Ui, line: &mut Line, width: f32, commands: &mut Vec<Command>) -> bool {
    let palette = Palette::of(ui.visuals());
    let id = Id::unique("filter");
    let has_focus = ui.memory(|memory| memory.has_focus(id));
    let (area, _) = ui.allocate_exact_size(vec2(width, HEIGHT), Sense::hover());
    let border = if has_focus { palette.accent() } else { palette.border() };
    ui.painter().rect(area, 4.0, palette.background(), (1.0, border), eframe::egui::StrokeKind::Inside);
    let ui = &mut ui.new_child(
        UiBuilder::new().max_rect(area.shrink2(vec2(4.0, 0.0))).layout(Layout::right_to_left(Align::Center)),
    );
    ui.spacing_mut().item_spacing.x = 4.0;
    // Without the focus, these keys belong to the log.
    let pressed = |held, key| has_focus && ui.input_mut(|input| input.consume_key(held, key));
    let is_back = pressed(Modifiers::SHIFT, Key::Enter);
    let [is_on, is_closed, is_left] =
        [Key::Enter, Key::Escape, Key::ArrowDown].map(|key| pressed(Modifiers::NONE, key));
    commands.extend(is_back.then_some(Command::PreviousHit).or(is_on.then_some(Command::NextHit)));
    let is_set = !line.text.is_empty() || !line.result.is_empty();
    let clear = Button::new(RichText::new("clear").size(12.0)).small();
    let is_cleared = is_set && ui.add(clear).on_hover_text("Remove the filter (Esc)").clicked();
    if is_closed || is_cleared {
        commands.push(Command::ClearFilter);
    }
    ui.label(RichText::new(&line.result).size(12.0).weak());
    let field = TextEdit::singleline(&mut line.text).id(id).desired_width(ui.available_width());
    let field = field.frame(Frame::new().inner_margin(Margin::symmetric(4, 2)));
    let field = ui.add(field.hint_text("Filter: any text, or  peer:0,1  term:3..5  topic:vote"));
    field.widget_info(|| WidgetInfo::labeled(Role::TextInput, true, "filter events"));
    if field.has_focus() {
        // Escape removes the filter. Without this, it would only leave the field.
        let keeps = EventFilter { horizontal_arrows: true, vertical_arrows: true, escape: true, tab: false };
        ui.memory_mut(|memory| memory.set_focus_lock_filter(id, keeps));
    }
    if std::mem::take(&mut line.is_new) {
        field.request_focus();
    }
    if is_closed || is_left {
        field.surrender_focus();
    }
    if let Some(text) = &line.problem {
        problem(ui, area, text);
    }
    field.changed()
}

/// Shows `text` below the `field`. It floats, because a line of its own would move the lanes.
fn problem(ui: &Ui, field: Rect, text: &str) {
    let area = Area::new(Id::unique("problem of the filter")).order(Order::Middle).interactable(false);
    area.fixed_pos(field.left_bottom() + vec2(0.0, 4.0)).show(ui.ctx(), |ui| {
        Frame::popup(ui.style()).show(ui, |ui| {
            ui.set_width(field.width());
            prose::label(ui, text, 12.0, ui.visuals().warn_fg_color);
        });
    });
}

//! The row of tabs below the timeline, with the log's choices and the button that enlarges the open tab.

use eframe::egui::accesskit::Role;
use eframe::egui::{Align, Button, FontId, Layout, RichText, Sense, Ui, WidgetInfo, vec2};

use super::toggles;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::control::tab::Tab;
use crate::render::colors::Palette;

/// The height of the row, and the space on each side of a title, in points.
pub(crate) const HEIGHT: f32 = 28.0;
const MARGIN: f32 = 12.0;
/// A narrower row has half that space.
const NARROW: f32 = 700.0;

pub(crate) fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let palette = Palette::of(ui.visuals());
    let area = ui.max_rect();
    ui.painter().rect_filled(area, 0.0, palette.panel());
    ui.painter().hline(area.x_range(), area.bottom() - 0.5, (1.0, palette.separator()));
    let margin = if area.width() < NARROW { MARGIN / 2.0 } else { MARGIN };
    ui.horizontal_centered(|ui| {
        ui.spacing_mut().item_spacing.x = 0.0;
        for tab in Tab::ALL.into_iter().filter(|tab| loaded.offers(*tab)) {
            if title(ui, tab, tab == state.tab, margin) {
                commands.push(Command::OpenTab(tab));
            }
        }
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            // In a narrow window, the buttons must not cover the titles.
            ui.shrink_clip_rect(ui.max_rect());
            ui.visuals_mut().widgets.inactive.weak_bg_fill = palette.panel();
            ui.add_space(4.0);
            let (text, about) = match state.is_enlarged {
                true => ("Show the timeline", "Return to the usual screen"),
                false => ("Enlarge", "Give this tab the timeline's space"),
            };
            if ui.add(Button::new(RichText::new(text).size(12.0))).on_hover_text(about).clicked() {
                commands.push(Command::ToggleEnlarged);
            }
            if state.tab == Tab::Log {
                toggles::show(ui, state, loaded, commands);
            }
        });
    });
}

/// Shows the title of a tab, and returns whether it was clicked.
fn title(ui: &mut Ui, tab: Tab, is_open: bool, margin: f32) -> bool {
    let palette = Palette::of(ui.visuals());
    let color = if is_open { palette.text_strong() } else { palette.text_weak() };
    let text = ui.painter().layout_no_wrap(tab.title().to_owned(), FontId::proportional(13.0), color);
    let (area, response) = ui.allocate_exact_size(vec2(text.size().x + 2.0 * margin, HEIGHT), Sense::click());
    response.widget_info(|| WidgetInfo::selected(Role::Tab, true, is_open, tab.title()));
    if is_open {
        ui.painter().hline(area.x_range().shrink(margin - 2.0), area.bottom() - 1.0, (2.0, palette.accent()));
    } else if response.hovered() {
        ui.painter().rect_filled(area, 0.0, palette.hovered());
    }
    ui.painter().galley((area.center() - text.size() / 2.0).round(), text, color);
    response.on_hover_text(tab.about()).clicked()
}

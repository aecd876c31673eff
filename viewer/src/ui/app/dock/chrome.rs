//! Tells `egui_tiles` how the tabs look, and turns clicks on them into commands.

use eframe::egui::accesskit::Role;
use eframe::egui::containers::menu::MenuButton;
use eframe::egui::{
    Align2, Button, Color32, CursorIcon, FontId, Id, PointerButton, Rect, Response, RichText, Sense, Stroke, Style, Ui,
    Vec2, Visuals, WidgetInfo, WidgetText, vec2,
};
use egui_tiles::{Behavior, ResizeState, SimplificationOptions, TabState, Tabs, TileId, Tiles, UiResponse};

use crate::control::command::Command;
use crate::control::tab::Tab;
use crate::control::view::View;
use crate::render::colors::Palette;

/// The height of a row of tabs, the margin of a title, and the side of a close button, in points.
pub(super) const BAR: f32 = 22.0;
const MARGIN: f32 = 9.0;
const CLOSE: f32 = 18.0;

/// The tabs of one frame.
pub(super) struct Chrome<'a> {
    /// Draws the content of a tab.
    pub(super) content: &'a mut dyn FnMut(&mut Ui, Tab),
    /// The tabs that the `+` buttons offer.
    pub(super) closed: &'a [Tab],
    /// Whether the main view has the whole window.
    pub(super) is_alone: bool,
    pub(super) commands: &'a mut Vec<Command>,
    /// A tab that was chosen at the `+` of a group.
    pub(super) added: Option<(Tab, TileId)>,
}

impl Behavior<Tab> for Chrome<'_> {
    fn pane_ui(&mut self, ui: &mut Ui, _: TileId, tab: &mut Tab) -> UiResponse {
        ui.set_clip_rect(ui.max_rect());
        (self.content)(ui, *tab);
        UiResponse::None
    }

    fn tab_title_for_pane(&mut self, tab: &Tab) -> WidgetText {
        tab.title().into()
    }

    fn tab_title_for_tile(&mut self, tiles: &Tiles<Tab>, id: TileId) -> WidgetText {
        tiles.get_pane(&id).map_or("Tabs", |tab| tab.title()).into()
    }

    /// The crate's own tab removes its tile when it is closed, and has a close button of 12 points without a name.
    fn tab_ui(&mut self, tiles: &mut Tiles<Tab>, ui: &mut Ui, id: Id, tile: TileId, state: &TabState) -> Response {
        let palette = Palette::of(ui.visuals());
        let tab = tiles.get_pane(&tile).copied();
        let title = tab.map_or("Tabs", Tab::title);
        let color = if state.active { palette.text_strong() } else { palette.text_weak() };
        let text = ui.painter().layout_no_wrap(title.to_owned(), FontId::proportional(13.0), color);
        let (_, area) = ui.allocate_space(vec2(MARGIN + text.size().x + CLOSE + 4.0, BAR));
        let response = ui.interact(area, id, Sense::click_and_drag());
        response.widget_info(|| WidgetInfo::selected(Role::Tab, true, state.active, title));
        let Some(tab) = tab else { return response };
        if state.is_being_dragged {
            return response;
        }
        if state.active {
            ui.painter().rect_filled(area, 0.0, palette.panel());
            ui.painter().hline(area.x_range(), area.top() + 1.0, (2.0, palette.accent()));
        } else if response.contains_pointer() {
            ui.painter().rect_filled(area, 0.0, palette.hovered());
        }
        let corner = area.left_center() + vec2(MARGIN, -text.size().y / 2.0);
        ui.painter().galley(corner.round(), text, color);
        let cross = Align2::RIGHT_CENTER.align_size_within_rect(Vec2::splat(CLOSE), area.shrink(2.0));
        if close_button(ui, id.with("close"), cross, title) || response.clicked_by(PointerButton::Middle) {
            self.commands.push(Command::CloseTab(tab));
        } else if response.clicked() {
            self.commands.push(Command::OpenTab(tab));
        }
        response.context_menu(|ui| {
            for (title, command) in [("Close", Command::CloseTab(tab)), ("Reset layout", Command::ResetLayout)] {
                if ui.button(title).clicked() {
                    self.commands.push(command);
                }
            }
        });
        response.on_hover_text(tab.about())
    }

    fn tab_bar_trailing_ui(&mut self, _: &Tiles<Tab>, ui: &mut Ui, group: TileId, _: &Tabs) {
        if self.closed.is_empty() {
            return;
        }
        let plus = Button::new("+").frame_when_inactive(false).small();
        let (response, _) = MenuButton::from_button(plus).ui(ui, |ui| {
            for tab in self.closed {
                if ui.button(tab.title()).on_hover_text(tab.about()).clicked() {
                    self.commands.push(Command::OpenTab(*tab));
                    self.added = Some((*tab, group));
                }
            }
        });
        response.on_hover_text("Open another tab here");
    }

    fn top_bar_right_ui(&mut self, tiles: &Tiles<Tab>, ui: &mut Ui, _: TileId, group: &Tabs, _: &mut f32) {
        let front = group.active.and_then(|front| tiles.get_pane(&front));
        if !front.copied().and_then(View::of).is_some_and(View::is_wide) {
            return;
        }
        let title = if self.is_alone { "Show the other panels" } else { "Use the whole window" };
        ui.add_space(4.0);
        if ui.small_button(RichText::new(title).size(12.0)).on_hover_cursor(CursorIcon::Default).clicked() {
            self.commands.push(Command::Alone(!self.is_alone));
        }
    }

    fn tab_bar_height(&self, _: &Style) -> f32 {
        BAR
    }

    fn tab_bar_color(&self, visuals: &Visuals) -> Color32 {
        Palette::of(visuals).raised()
    }

    fn resize_stroke(&self, style: &Style, state: ResizeState) -> Stroke {
        let palette = Palette::of(&style.visuals);
        match state {
            ResizeState::Idle => Stroke::new(1.0, palette.border()),
            ResizeState::Hovering | ResizeState::Dragging => Stroke::new(2.0, palette.accent()),
        }
    }

    fn drag_preview_color(&self, visuals: &Visuals) -> Color32 {
        Palette::of(visuals).accent().gamma_multiply(0.3)
    }

    fn min_size(&self) -> f32 {
        3.0 * BAR
    }

    fn simplification_options(&self) -> SimplificationOptions {
        SimplificationOptions { all_panes_must_have_tabs: true, flatten_tabs_in_tabs: true, ..Default::default() }
    }

    /// It would change the view in front without a command.
    fn cycle_tabs_with_keyboard(&self) -> bool {
        false
    }
}

/// Returns whether it was clicked.
fn close_button(ui: &Ui, id: Id, area: Rect, title: &str) -> bool {
    let palette = Palette::of(ui.visuals());
    let response = ui.interact(area, id, Sense::CLICK);
    response.widget_info(|| WidgetInfo::labeled(Role::Button, true, format!("Close {title}")));
    if response.hovered() {
        ui.painter().rect_filled(area, 3.0, palette.selection_background());
    }
    let cross = Rect::from_center_size(area.center(), Vec2::splat(7.0));
    let stroke = Stroke::new(1.2, palette.text_weak());
    ui.painter().line_segment([cross.left_top(), cross.right_bottom()], stroke);
    ui.painter().line_segment([cross.right_top(), cross.left_bottom()], stroke);
    response.clicked()
}

//! Shows the story of the selected finding in place of the timeline. A click on a step selects its event.

use eframe::egui::accesskit::Role;
use eframe::egui::{Id, Rect, ScrollArea, Sense, StrokeKind, Ui, WidgetInfo};
use peerscope_detect::detect::finding::Severity;
use peerscope_report::words::story::{StepKind, Story};

use crate::control::command::Command;
use crate::control::source::SourceCommand;
use crate::control::state::{Loaded, State};
use crate::data::words;
use crate::render::colors::Palette;
use crate::render::paint;
use crate::render::story::Diagram;

/// Shows the switch between the story and the timeline, if there is a story.
pub(super) fn switch(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<SourceCommand>) {
    if state.finding.is_none() && loaded.story(None).is_none() {
        return;
    }
    let is_in_story = state.story(loaded).is_some();
    for (title, is_shown) in [("Story", is_in_story), ("Timeline", !is_in_story)] {
        let button =
            ui.selectable_label(is_shown, title).on_hover_text("Switch between the story and the timeline (Y)");
        if button.clicked() && !is_shown {
            commands.push(SourceCommand::ToggleStory);
        }
    }
    ui.separator();
}

pub(crate) fn show(
    ui: &mut Ui,
    (story, diagram): (&Story, &Diagram),
    state: &State,
    loaded: &Loaded,
    commands: &mut Vec<Command>,
) {
    let palette = Palette::of(ui.visuals());
    let severity = state.finding_note(loaded).map_or(Severity::Info, |finding| finding.severity);
    ui.painter().rect_filled(ui.max_rect(), 0.0, palette.background());
    ScrollArea::vertical().id_salt(("story", state.finding)).auto_shrink(false).show(ui, |ui| {
        let offset = ui.allocate_space(diagram.size).1.min.to_vec2();
        paint::story(ui.painter(), story, diagram, offset, severity, palette);
        for (index, (step, row)) in story.steps.iter().zip(&diagram.rows).enumerate() {
            let area = Rect::from_x_y_ranges(0.0..=diagram.size.x, *row).translate(offset);
            let response = ui.interact(area, Id::unique(("step", index)), Sense::click());
            let label = || format!("step {}: {}", index + 1, words::plain(&step.sentence()));
            response.widget_info(|| WidgetInfo::labeled(Role::Row, true, label()));
            if step.kind == StepKind::Passing {
                continue;
            }
            if state.event == Some(step.event) {
                ui.painter().rect_stroke(area, 2.0, (1.0, palette.selection()), StrokeKind::Inside);
            }
            if response.clicked() {
                commands.push(Command::Select(step.event));
            }
        }
    });
}

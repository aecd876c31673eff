//! Shows a sequence diagram in place of the timeline. A click on a step selects its event or its statement.

use eframe::egui::accesskit::Role;
use eframe::egui::{
    Align, Align2, Button, FontId, Id, Label, Layout, Panel, Rect, RichText, ScrollArea, Sense, Ui, Vec2, WidgetInfo,
    pos2, vec2,
};
use peerscope_detect::finding::Severity;
use peerscope_report::words::story::{BarKind, StepKind, Story, Subject};
use peerscope_trace::model::EventId;

use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::{self, names};
use crate::render::colors::Palette;
use crate::render::paint;
use crate::render::story::{Diagram, HEADING};
use crate::ui::right_click::{self, Target};

/// Shows what a requested diagram is about, and the buttons for its other pages.
pub(crate) fn caption(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let Some(question) = &state.question else { return };
    let excerpt = loaded.excerpt(question);
    let time = |event: EventId| {
        let event = loaded.run.trace().event(event);
        words::event_time(loaded.scene.clock(), event)
    };
    let (back, on) = (question.page.checked_sub(1), excerpt.has_more.then_some(question.page + 1));
    let (mut title, earlier, later) = match &question.subject {
        Subject::Past(event) => (format!("What led to event #{} at {}", event.0, time(*event)), on, back),
        Subject::Range(range) if range.is_empty() => ("The range has no events".into(), None, None),
        Subject::Range(range) => {
            (format!("From {} to {}", time(range.start), time(EventId(range.end.0 - 1))), back, on)
        }
    };
    title.extend(loaded.matches().map(|_| ", under the filter"));
    title.extend(back.or(on).map(|_| format!(" (page {})", question.page + 1)));
    title.extend(excerpt.limit.map(|limit| format!("; only the last {} were searched", names::count(limit, "event"))));
    Panel::top("caption").show(ui, |ui| {
        ui.allocate_ui_with_layout(vec2(ui.available_width(), 22.0), Layout::right_to_left(Align::Center), |ui| {
            for (name, page) in [("Later", later), ("Earlier", earlier)] {
                if ui.add_enabled(page.is_some(), Button::new(name).small()).clicked() {
                    commands.extend(page.map(Command::Page));
                }
            }
            let mut has_internals = question.has_internals;
            if ui.checkbox(&mut has_internals, "Locks and tasks").changed() {
                commands.push(Command::ToggleInternals);
            }
            ui.with_layout(Layout::left_to_right(Align::Center), |ui| {
                ui.add(Label::new(RichText::new(title).strong()).truncate())
            });
        });
    });
}

/// Stores `value`, and returns whether it differs from that of the last frame.
pub(super) fn has_changed(ui: &Ui, name: &str, value: Id) -> bool {
    ui.data_mut(|data| data.get_temp_mut_or_default::<Option<Id>>(Id::unique(name)).replace(value)) != Some(value)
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
    let is_wide = diagram.size.x > ui.available_width() + 1.0;
    let mut scroll = ScrollArea::new([is_wide, true]).id_salt("story").auto_shrink(false).animated(false);
    let is_past = state.question.as_ref().is_some_and(|question| matches!(question.subject, Subject::Past(_)));
    let events = Vec::from_iter(story.steps.iter().map(|step| step.event));
    // The horizontal scroll bar must not cover the last step.
    let size = diagram.size + vec2(0.0, if is_past { HEADING / 2.0 } else { 0.0 });
    let end = if is_past { (size.y - ui.available_height()).max(0.0) } else { 0.0 };
    // The past is read from its end.
    if has_changed(ui, "steps of the story", Id::unique((events, end.to_bits()))) {
        scroll = scroll.vertical_scroll_offset(end);
    }
    let is_newly_selected = has_changed(ui, "selected step", Id::unique(state.event));
    let top = ui.cursor().top();
    scroll.show(ui, |ui| {
        let offset = ui.allocate_space(size).1.min.to_vec2();
        paint::story(ui.painter(), story, diagram, offset, severity, palette);
        for (index, (step, row)) in story.steps.iter().zip(&diagram.rows).enumerate() {
            let area = Rect::from_x_y_ranges(0.0..=diagram.size.x, *row).translate(offset);
            let response = ui.interact(area, Id::unique(("step", index)), Sense::click());
            let label = || format!("step {}: {}", index + 1, words::plain(&step.sentence()));
            let is_selected = state.is_step_selected(story, index);
            response.widget_info(|| WidgetInfo::selected(Role::Row, true, is_selected, label()));
            if step.kind == StepKind::Passing {
                continue;
            }
            if is_selected {
                for line in diagram.frame(index) {
                    ui.painter().line_segment(line.map(|end| end + offset), (1.0, palette.selection()));
                }
                if is_newly_selected {
                    ui.scroll_to_rect(
                        Rect::from_x_y_ranges(ui.clip_rect().x_range(), area.top() - HEADING..=area.bottom()),
                        None,
                    );
                }
            }
            right_click::offer(&response, || Target::Event(step.event));
            if response.clicked() && step.actor().is_some() {
                commands.push(Command::SelectStep(index));
            } else if response.clicked() {
                commands.push(Command::Select(step.event));
            }
        }
        headings(ui, (story, diagram), offset, top);
    });
}

/// Keeps the names of the lanes at the `top` of the view, with the roles whose labels have scrolled out of it.
pub(super) fn headings(ui: &Ui, (story, diagram): (&Story, &Diagram), offset: Vec2, top: f32) {
    let (painter, palette) = (ui.painter(), Palette::of(ui.visuals()));
    let edge = top + HEADING - 3.0;
    painter.rect_filled(Rect::from_x_y_ranges(ui.clip_rect().x_range(), top..=edge), 0.0, palette.background());
    for label in &diagram.headings {
        painter.galley((label.rect.min + vec2(offset.x, top)).round(), label.galley.clone(), palette.text());
    }
    for bar in story.bars.iter().filter(|bar| matches!(bar.kind, BarKind::Role(..))) {
        let rect = diagram.bar(bar).translate(offset);
        if rect.top() < top && rect.bottom() > edge {
            let text = painter.layout_no_wrap(bar.label.clone(), FontId::proportional(11.0), palette.text_weak());
            let place = Align2::CENTER_TOP.anchor_size(pos2(rect.center().x, edge), text.size());
            painter.rect_filled(place.expand(2.0), 2.0, palette.background());
            painter.galley(place.min.round(), text, palette.text_weak());
        }
    }
}

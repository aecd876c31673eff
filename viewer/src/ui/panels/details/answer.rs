//! Shows the analyzer's answers: a title, and a row for each peer or task. A click on a phrase moves the cursor to its
//! event, and a double click selects that event.

use eframe::egui::text::LayoutJob;
use eframe::egui::{Align, Color32, CursorIcon, FontId, Label, Layout, Sense, Ui, vec2};
use peerscope_report::words::answers::{Answer, Line, Part, Tone};
use peerscope_trace::model::EventId;

use crate::control::command::Command;
use crate::control::state::Loaded;
use crate::data::words;
use crate::render::colors::Palette;
use crate::ui::panels::prose;

const TITLE: f32 = 13.0;
const TEXT: f32 = 12.0;
const ROW: f32 = 16.0;
/// The subjects take at most this share of the width.
const SUBJECT_SHARE: f32 = 0.4;

pub(in crate::ui::panels) fn show(ui: &mut Ui, answers: &[Answer], loaded: &Loaded, commands: &mut Vec<Command>) {
    let palette = Palette::of(ui.visuals());
    ui.spacing_mut().item_spacing = vec2(10.0, 2.0);
    ui.spacing_mut().interact_size.y = ROW;
    for answer in answers {
        let plain = palette.text_strong();
        prose::label(ui, &answer.title, TITLE, color(answer.tone, plain, palette));
        let measure =
            |line: &Line| ui.painter().layout_no_wrap(line.subject.clone(), FontId::proportional(TEXT), plain);
        let widest = answer.lines.iter().map(|line| measure(line).size().x).fold(0.0, f32::max);
        let width = (widest.ceil() + 1.0).min(ui.available_width() * SUBJECT_SHARE);
        for line in &answer.lines {
            ui.horizontal_top(|ui| {
                ui.allocate_ui_with_layout(vec2(width, ROW), Layout::top_down(Align::Min), |ui| {
                    ui.set_width(width);
                    prose::label(ui, &line.subject, TEXT, palette.text_weak());
                });
                let wrapped = Layout::left_to_right(Align::Min).with_main_wrap(true);
                ui.allocate_ui_with_layout(vec2(ui.available_width(), ROW), wrapped, |ui| {
                    line.parts.iter().for_each(|part| phrase(ui, part, loaded, commands));
                });
            });
        }
        ui.add_space(6.0);
    }
}

fn phrase(ui: &mut Ui, part: &Part, loaded: &Loaded, commands: &mut Vec<Command>) {
    let palette = Palette::of(ui.visuals());
    let time = |event| short_time(event, loaded);
    let mut job = LayoutJob::default();
    prose::append(&mut job, ui, &part.in_words(time), TEXT, color(part.tone, palette.text(), palette));
    // A phrase moves to the next row as a whole, and wraps only if it is wider than a row.
    job.wrap.max_width = ui.max_rect().width();
    let label = Label::new(ui.painter().layout_job(job)).selectable(part.event.is_none());
    let Some(event) = part.event else { return drop(ui.add(label)) };
    let response = ui.add(label.sense(Sense::click())).on_hover_cursor(CursorIcon::PointingHand);
    if response.hovered() {
        ui.painter().hline(response.rect.x_range(), response.rect.bottom(), (1.0, palette.text_weak()));
    }
    if response.double_clicked() {
        commands.push(Command::Select(event));
    } else if response.clicked() {
        commands.push(Command::CursorTo(event));
    }
}

/// Formats the time of `event` as [`short_moment`] does. The line of a log keeps the time that it shows.
pub(in crate::ui::panels) fn short_time(event: EventId, loaded: &Loaded) -> String {
    let trace = loaded.run.trace();
    match trace.time_of_day() {
        Some(_) => words::event_time(loaded.scene.clock(), trace.event(event)),
        None => short_moment(loaded.scene.clock_times(trace).at(event), loaded),
    }
}

/// Formats a time on the clock. From a second on, milliseconds suffice, and the steps of an entry then fit in one row.
pub(in crate::ui::panels) fn short_moment(ns: i64, loaded: &Loaded) -> String {
    let trace = loaded.run.trace();
    match ns / 1_000_000 {
        ms @ 1_000.. if trace.time_of_day().is_none() => format!("{}.{:03} s", ms / 1_000, ms % 1_000),
        _ => words::moment_in(trace, ns, 1_000.0),
    }
}

fn color(tone: Tone, plain: Color32, palette: Palette) -> Color32 {
    match tone {
        Tone::Plain => plain,
        Tone::Success => palette.success(),
        Tone::Failure => palette.loss(),
        Tone::Faint => palette.text_weak(),
    }
}

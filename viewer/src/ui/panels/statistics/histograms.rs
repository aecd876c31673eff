//! Histograms of the durations of RPCs, lock waits and lock holds, and the list of the most contended locks.
//!
//! Clicking a bar steps through the events that it counts, longest first. Clicking a lock goes to its longest wait.

use eframe::egui::text::LayoutJob;
use eframe::egui::{
    Align, Button, CornerRadius, FontId, Layout, Rect, RichText, ScrollArea, Sense, Stroke, StrokeKind, TextFormat, Ui,
    WidgetInfo, accesskit::Role, pos2, vec2,
};

use super::Topic;
use crate::analysis::found::Found;
use crate::analysis::statistics::{Bar, Contended, Histogram, Statistics};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::{duration, names};
use crate::render::colors::Palette;
use crate::ui::panels::focus;

/// The minimum width of a histogram when several are side by side, in points.
const WIDTH: f32 = 230.0;
/// The height of the tallest bar, and of the axis below it, in points.
const BARS: f32 = 56.0;
const AXIS: f32 = 13.0;
/// The maximum bar width, in points.
const WIDEST: f32 = 26.0;

pub(super) fn show(
    ui: &mut Ui,
    topic: Topic,
    state: &State,
    loaded: &Loaded,
    statistics: &Statistics,
    commands: &mut Vec<Command>,
) {
    ScrollArea::vertical().id_salt("statistics").auto_shrink(false).show(ui, |ui| {
        let histograms = match topic {
            Topic::Calls => vec![("RPCs", "call", &statistics.calls)],
            Topic::Locks => vec![("Lock waits", "wait", &statistics.waits), ("Lock holds", "hold", &statistics.holds)],
        };
        let columns = ((ui.available_width() / WIDTH) as usize).clamp(1, histograms.len());
        ui.columns(columns, |columns| {
            for (number, (title, thing, histogram)) in histograms.into_iter().enumerate() {
                let ui = &mut columns[number % columns.len()];
                ui.label(RichText::new(title).size(12.0).strong());
                ui.label(RichText::new(summary(histogram, thing)).size(11.0).weak());
                ui.push_id(title, |ui| bars(ui, state, histogram, thing, commands));
                ui.add_space(6.0);
            }
        });
        if topic == Topic::Locks {
            locks(ui, loaded, statistics, commands);
        }
        focus::follow(ui);
    });
}

/// Summarizes a histogram: "34 calls, median below 2 ms; 3 more unfinished".
fn summary(histogram: &Histogram, thing: &str) -> String {
    let Histogram { count, endless, .. } = *histogram;
    let half = match histogram.half_within() {
        Some(ns) if count > 1 => format!(", median below {}", length(ns)),
        _ => String::new(),
    };
    match (count, endless) {
        (0, 0) => "none".to_owned(),
        (0, _) => format!("{} unfinished", names::count(endless, thing)),
        (_, 0) => format!("{}{half}", names::count(count, thing)),
        _ => format!("{}{half}; {} more unfinished", names::count(count, thing), names::grouped(endless)),
    }
}

fn length(ns: u64) -> String {
    duration(i64::try_from(ns).unwrap_or(i64::MAX))
}

/// Draws the bars of a histogram. Heights are logarithmic, so a count of one is visible next to thousands.
fn bars(ui: &mut Ui, state: &State, histogram: &Histogram, thing: &str, commands: &mut Vec<Command>) {
    if histogram.bars.is_empty() {
        return;
    }
    let palette = Palette::of(ui.visuals());
    let (all, _) = ui.allocate_exact_size(vec2(ui.available_width(), BARS + AXIS), Sense::hover());
    let wide = (all.width() / histogram.bars.len() as f32).min(WIDEST);
    let most = histogram.bars.iter().map(|bar| bar.count).max().unwrap_or(0) as f32;
    let floor = all.top() + BARS;
    let painter = ui.painter().clone();
    painter.hline(all.x_range(), floor, Stroke::new(1.0, palette.border()));
    let mut free = f32::MIN;
    for (number, bar) in histogram.bars.iter().enumerate() {
        let left = all.left() + number as f32 * wide;
        let galley = painter.layout_no_wrap(length(bar.from), FontId::proportional(10.0), palette.text_weak());
        if left >= free && left + galley.size().x <= all.right() {
            free = left + galley.size().x + 8.0;
            painter.vline(left, floor..=floor + 3.0, Stroke::new(1.0, palette.border()));
            painter.galley(pos2(left + 2.0, floor + 1.0), galley, palette.text_weak());
        }
        if bar.count == 0 {
            continue;
        }
        let place = Rect::from_min_max(pos2(left, all.top()), pos2(left + wide, floor));
        let response = ui.interact(place, ui.scope_id().with(number), Sense::click());
        let label = format!("{} of {} to {}", names::count(bar.count, thing), length(bar.from), length(bar.to));
        let is_chosen = state.event.is_some_and(|event| bar.members.contains(&event));
        response.widget_info(|| WidgetInfo::selected(Role::Button, true, is_chosen, &label));
        let high = ((bar.count as f32).ln_1p() / most.ln_1p() * (BARS - 2.0)).max(3.0);
        let rect = Rect::from_min_max(pos2(left + 0.5, floor - high), pos2(left + wide - 0.5, floor));
        let is_near = response.hovered() || response.has_focus();
        painter.rect_filled(rect, CornerRadius::ZERO, if is_near { palette.accent() } else { palette.density() });
        if is_chosen {
            painter.rect_stroke(rect, CornerRadius::ZERO, Stroke::new(1.5, palette.selection()), StrokeKind::Inside);
        }
        if response.on_hover_text(format!("{label}\nClick to go to the longest, and again for the next")).clicked() {
            walk(state, bar, commands);
        }
    }
}

/// Highlights the bar's events and selects the longest, or the next one if one of them is already selected.
fn walk(state: &State, bar: &Bar, commands: &mut Vec<Command>) {
    let here = state.event.and_then(|event| bar.members.iter().position(|other| *other == event));
    let next = here.map_or(0, |here| (here + 1) % bar.members.len());
    if let Some(event) = bar.members.get(next) {
        commands.push(Command::ShowFound(Found::new(bar.members.clone())));
        commands.push(Command::Select(*event));
    }
}

/// Lists the contended locks, by descending total wait time.
fn locks(ui: &mut Ui, loaded: &Loaded, statistics: &Statistics, commands: &mut Vec<Command>) {
    if statistics.locks.is_empty() {
        return;
    }
    ui.label(RichText::new("Lock contention, by total wait time").size(12.0).strong());
    ui.with_layout(Layout::top_down_justified(Align::LEFT), |ui| {
        for lock in &statistics.locks {
            let response = ui.add(Button::new(text(ui, lock)).wrap().frame_when_inactive(false));
            if response.on_hover_text("Click to go to the longest wait").clicked()
                && let Some(lane) = loaded.scene.lane_of_lock(lock.lock)
            {
                commands.push(Command::SelectOnLane { event: lock.event, lane });
                commands.push(Command::FitSelection);
            }
        }
    });
    if statistics.other_locks > 0 {
        ui.weak(format!("and {}", names::count(statistics.other_locks, "other lock")));
    }
}

/// Describes a contended lock: its name, its total wait time, its number of waits, and its longest wait with the
/// holders.
fn text(ui: &Ui, lock: &Contended) -> LayoutJob {
    let palette = Palette::of(ui.visuals());
    let mut job = LayoutJob::default();
    let mut put =
        |text: &str, size: f32, color| job.append(text, 0.0, TextFormat::simple(FontId::proportional(size), color));
    put(&lock.name, 12.5, palette.text_strong());
    let waits = names::count(lock.waits, "wait");
    put(&format!("  {} in {waits}", length(lock.waited)), 12.0, palette.text());
    let endless = match lock.endless {
        0 => String::new(),
        count if count == lock.waits => " (unfinished)".to_owned(),
        count => format!(", {} unfinished", names::grouped(count)),
    };
    let holder = lock.holder.as_ref().map(|holder| format!(", held by {holder}")).unwrap_or_default();
    put(&format!("{endless}; the longest {}{holder}", length(lock.longest)), 12.0, palette.text_weak());
    job
}

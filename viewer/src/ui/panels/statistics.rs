//! The statistics panel. It shows histograms of the durations of RPCs, lock waits and lock holds, and lists the most
//! contended locks.
//!
//! Clicking a bar steps through the events that it counts, longest first. Clicking a lock goes to its longest wait.

use std::sync::{Arc, Mutex, PoisonError};

use eframe::egui::text::LayoutJob;
use eframe::egui::{
    Align, Button, CornerRadius, FontId, Id, Layout, Rect, RichText, ScrollArea, Sense, Stroke, StrokeKind, TextFormat,
    Ui, WidgetInfo, accesskit::Role, pos2, vec2,
};

use super::focus;
use crate::analysis::found::Found;
use crate::analysis::statistics::{Bar, Contended, Counted, Histogram, Statistics, Wish};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::{duration, names};
use crate::render::colors::Palette;
use crate::ui::latest::Latest;

/// The minimum width of a histogram when several are side by side, in points.
const WIDTH: f32 = 230.0;
/// The height of the tallest bar, and of the axis below it, in points.
const BARS: f32 = 56.0;
const AXIS: f32 = 13.0;
/// The maximum bar width, in points.
const WIDEST: f32 = 26.0;
/// The height of a drop-down entry, in points, and the number of entries visible at once.
const CHOICE: f32 = 20.0;
const MOST_CHOICES: f32 = 14.0;

type Kept = Arc<Mutex<Latest<Wish, Statistics>>>;

/// Shows the statistics panel.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let counted = if loaded.is_outline() { None } else { counted(ui, state, loaded) };
    ui.horizontal_wrapped(|ui| {
        ui.label(RichText::new("Statistics").size(12.0).strong());
        if let Some((wish, statistics)) = &counted {
            choices(ui, state, loaded, statistics, commands);
            if *wish != wished(state, loaded) {
                ui.label(RichText::new("counting…").size(12.0).weak());
            }
        }
    });
    let Some((_, statistics)) = counted else {
        let words = match (loaded.is_outline(), loaded.is_given_up()) {
            (true, true) => "the events could not be read",
            (true, false) => "statistics are available once the trace has loaded",
            (false, _) => "counting…",
        };
        ui.weak(words);
        return;
    };
    ScrollArea::vertical().id_salt("statistics").auto_shrink(false).show(ui, |ui| {
        let histograms = [
            ("Calls", "call", &statistics.calls),
            ("Lock waits", "wait", &statistics.waits),
            ("Lock holds", "hold", &statistics.holds),
        ];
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
        locks(ui, loaded, &statistics, commands);
        focus::follow(ui);
    });
}

/// The statistics request for the current filters and view.
fn wished(state: &State, loaded: &Loaded) -> Wish {
    let Counted { is_visible, peer, term } = state.counted;
    let times = loaded.scene.times(loaded.run.trace());
    let seen = state.range.unwrap_or(state.view);
    let events = is_visible.then(|| times.first_since(seen.begin).0..times.first_since(seen.end).0);
    Wish { events, peer, term, clock: loaded.scene.clock() }
}

/// The most recently computed statistics, with the request that they answer.
fn counted(ui: &Ui, state: &State, loaded: &Loaded) -> Option<(Wish, Arc<Statistics>)> {
    let id = Id::unique("statistics");
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Kept>(id)));
    let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
    let wish = wished(state, loaded);
    let count = {
        let wish = wish.clone();
        move |facts: &peerscope_detect::facts::Facts<'_>| Statistics::new(facts, &wish)
    };
    kept.of(ui.ctx(), &loaded.run, wish, count)
}

/// Shows the drop-down filters for the time range, the peer and the term.
fn choices(ui: &mut Ui, state: &State, loaded: &Loaded, statistics: &Statistics, commands: &mut Vec<Command>) {
    let now = state.counted;
    let mut put = |chosen: Counted| commands.push(Command::Count(chosen));
    let then = if state.range.is_some() { "starting in the selected range" } else { "starting in the visible range" };
    let when = ["of the whole trace", then];
    if let Some(chosen) = choice(ui, when[usize::from(now.is_visible)], when.len(), |number| when[number].to_owned()) {
        put(Counted { is_visible: chosen == 1, ..now });
    }
    let peers = || loaded.scene.groups.iter().filter(|group| group.peer.is_some());
    if peers().nth(1).is_some() {
        let peers: Vec<_> = peers().collect();
        let name = |number: usize| match number.checked_sub(1) {
            None => "of any peer".to_owned(),
            Some(peer) => format!("of {}", peers[peer].label),
        };
        let place = now.peer.and_then(|peer| peers.iter().position(|group| group.peer == Some(peer)));
        if let Some(chosen) = choice(ui, &name(place.map_or(0, |place| place + 1)), peers.len() + 1, name) {
            put(Counted { peer: chosen.checked_sub(1).and_then(|place| peers[place].peer), ..now });
        }
    }
    let terms = &statistics.terms;
    if terms.len() > 1 {
        let name = |number: usize| match number.checked_sub(1) {
            None => "in any term".to_owned(),
            Some(term) => format!("in term {}", terms[term]),
        };
        let shown = now.term.map_or_else(|| name(0), |term| format!("in term {term}"));
        if let Some(chosen) = choice(ui, &shown, terms.len() + 1, name) {
            put(Counted { term: chosen.checked_sub(1).map(|place| terms[place]), ..now });
        }
    }
}

/// Shows a drop-down list labeled `now`, and returns the index that the user chose. Only visible entries are laid out.
fn choice(ui: &mut Ui, now: &str, count: usize, name: impl Fn(usize) -> String) -> Option<usize> {
    let list = |ui: &mut Ui| {
        let mut chosen = None;
        ui.set_min_width(170.0);
        let area = ScrollArea::vertical().max_height(CHOICE * MOST_CHOICES);
        area.show_rows(ui, CHOICE, count, |ui, rows| {
            for number in rows {
                let name = name(number);
                let button =
                    Button::selectable(name == now, name.as_str()).min_size(vec2(ui.available_width(), CHOICE));
                if ui.add(button).clicked() {
                    chosen = Some(number);
                }
            }
        });
        chosen
    };
    ui.menu_button(RichText::new(format!("{now} ▾")).size(12.0), list).inner.flatten()
}

/// Summarizes a histogram: "34 calls, median below 2 ms; 3 more unfinished".
fn summary(histogram: &Histogram, thing: &str) -> String {
    let Histogram { count, endless, .. } = *histogram;
    let half = histogram.half_within().filter(|_| count > 1).map(|ns| format!(", median below {}", length(ns)));
    let half = half.unwrap_or_default();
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

//! The log. It has the lines and the sentences of `peerscope test --log --columns`. A line starts in its peer's column
//! and runs on to the right edge. The user can also choose one column for all peers.
//!
//! If not all peers fit, it shows the columns around the selected event's peer. Shift and the mouse wheel scroll to the
//! others.

mod columns;

use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{Align2, Color32, FontId, Galley, Id, Painter, Pos2, Rect, Ui, pos2, vec2};
use peerscope_detect::facts::Facts;
use peerscope_detect::finding::Severity;
use peerscope_report::prints::{Killed, Words};
use peerscope_trace::model::{Event, PeerId};
use peerscope_trace::text::time_of_day;
use peerscope_trace::vocabulary::Kind;

use self::columns::{Columns, LEAST};
use super::table::{List, MARKS, ROW, Row, Rows};
use crate::analysis::filter::peer_name;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::render::colors::Palette;
use crate::ui::latest::Latest;

/// The gap between columns, in points.
const GAP: f32 = 8.0;
/// The width of one character, in points.
const LETTER: f32 = 7.0;
/// The most rows of one event. Its tooltip and its details have the rest.
const MAX_LINES: usize = 4;
/// The most characters of a peer's name beside a single column.
const MAX_PEER: usize = 24;
/// The last column is this much wider, because its lines cannot run on.
const LAST_EXTRA: f32 = 1.5;
const SECOND: i64 = 1_000_000_000;

/// Shows the log.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let id = ui.scope_id().with("log in columns");
    let trace = loaded.run.trace();
    let area = Rows::area_in(ui);
    let palette = Palette::of(ui.visuals());
    ui.painter().rect_filled(ui.available_rect_before_wrap(), 0.0, palette.background());
    let (events, peers) = state.log(loaded).map_or((&[][..], &[][..]), |log| (&log.events, &log.peers));
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Arc<Mutex<Columns>>>(id)));
    let mut columns = kept.lock().unwrap_or_else(PoisonError::into_inner);
    if columns.peers != peers {
        let longest_name = peers.iter().map(|peer| peer_name(trace, Some(*peer)).chars().count()).max().unwrap_or(0);
        *columns = Columns::new(peers.to_vec(), longest_name);
    }

    let names = area.left() + MARKS + time_length(loaded) as f32 * LETTER + 2.0 * GAP;
    let is_merged = state.settings.is_log_merged;
    let left = if is_merged { names + columns.longest_name.min(MAX_PEER) as f32 * LETTER + 2.0 * GAP } else { names };
    let width = (area.right() - left).max(LEAST);
    let turned = if ui.rect_contains_pointer(area) { ui.input(|input| input.smooth_scroll_delta().x) } else { 0.0 };
    let selected = state.event.filter(|event| events.binary_search(event).is_ok());
    let selected = selected.and_then(|event| Some((event, trace.event(event).peer()?)));
    let room = ((width / LEAST - LAST_EXTRA) as usize).max(1);
    let visible = if is_merged { 0..0 } else { columns.visible(room, turned, selected) };
    let wide = width / (visible.len() as f32 + LAST_EXTRA);

    // As in the terminal, a line in columns takes one row unless the user asks for more room.
    let wraps = visible.len() <= 1 || state.is_enlarged;
    let list = List(Some(events));
    let painter = ui.painter().clone();
    let killed = killed(ui, loaded);
    loaded.run.facts(|facts| {
        let columns = &*columns;
        let page =
            Page { facts, loaded, killed, palette, columns, visible, is_merged, wraps, names, left, width, wide };
        let height = |event| (page.text(&painter, trace.event(event)).1.size().y + 4.0).round().max(ROW);
        let Some(rows) = Rows::new(ui, id, state, loaded, list, &height) else { return };
        page.heading(ui, area);
        for (event, area) in rows.events(list) {
            page.row(ui, Row { state, loaded, event }, (id.with(event.0), area), commands);
        }
        if let Some(y) = list.row_after_cursor(state, loaded).and_then(|row| rows.top_of(row)) {
            ui.painter().hline(area.x_range(), y, (1.0, palette.text_strong()));
        }
    });
}

/// Returns the killed instances of peers, or none until they are found.
fn killed(ui: &Ui, loaded: &Loaded) -> Arc<Killed> {
    type Kept = Arc<Mutex<Latest<(), Killed>>>;
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Kept>(Id::unique("killed"))));
    let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
    let found = kept.of(ui.ctx(), &loaded.run, (), |facts| Killed::new(facts.trace()));
    found.map(|((), killed)| killed).unwrap_or_default()
}

/// Times are in seconds, as in the terminal. A run of less than a second needs their microseconds.
fn decimals(loaded: &Loaded) -> usize {
    if loaded.scene.time.end < SECOND { 6 } else { 3 }
}

/// The most characters of a [`time`].
fn time_length(loaded: &Loaded) -> usize {
    match loaded.run.trace().time_of_day() {
        Some(_) => "10:00:05.250000".len(),
        None => (loaded.scene.time.end / SECOND).to_string().len() + 1 + decimals(loaded),
    }
}

/// A log with a clock has the times that its lines show.
fn time(loaded: &Loaded, event: Event<'_>) -> String {
    if event.trace().time_of_day().is_some() {
        return event.time_of_day().map_or_else(String::new, |ns| time_of_day::format(ns, 6));
    }
    let ns = loaded.scene.clock_times(event.trace()).at(event.id());
    let fraction = format!("{:09}", ns.rem_euclid(SECOND));
    format!("{}.{}", ns / SECOND, &fraction[..decimals(loaded)])
}

/// The screen positions of the visible columns.
struct Page<'c, 't> {
    facts: &'c Facts<'t>,
    loaded: &'c Loaded,
    killed: Arc<Killed>,
    palette: Palette,
    columns: &'c Columns,
    visible: Range<usize>,
    /// Whether all peers share one column. None of theirs is visible then, and each line has its peer's name.
    is_merged: bool,
    wraps: bool,
    /// The left edge of those names, in points.
    names: f32,
    /// The left edge of the first column, their total width, and the width of each, in points.
    left: f32,
    width: f32,
    wide: f32,
}

impl Page<'_, '_> {
    fn column(&self, place: usize) -> f32 {
        (self.left + (place - self.visible.start) as f32 * self.wide).round()
    }

    fn heading(&self, ui: &Ui, area: Rect) {
        let trace = self.facts.trace();
        let color = self.palette.text_weak();
        let middle = area.top() + ROW / 2.0;
        self.margin(ui, area, "time", "peer");
        let test_of = |peer: &PeerId| trace.peers().scope(*peer).test;
        let has_tests = self.columns.peers.first().map(test_of) != self.columns.peers.last().map(test_of);
        for place in self.visible.clone() {
            let peer = self.columns.peers[place];
            let mut title = peer_name(trace, Some(peer));
            if let (Some(test), true) = (test_of(&peer), has_tests) {
                title.push_str(&format!(" · {}", names::name(&trace.tests().name(test))));
            }
            line(ui, pos2(self.column(place), middle), &title, self.wide - GAP, color);
        }
        if !self.is_merged && self.visible.len() < self.columns.peers.len() {
            let more = format!("← {}   {} →", self.visible.start, self.columns.peers.len() - self.visible.end);
            ui.painter().text(pos2(area.right(), middle), Align2::RIGHT_CENTER, more, font(), color);
        }
        ui.painter().hline(area.x_range(), area.top() + ROW - 0.5, (1.0, self.palette.separator()));
    }

    /// Writes the time, and the peer's name if all peers share one column.
    fn margin(&self, ui: &Ui, area: Rect, time: &str, name: &str) {
        let color = self.palette.text_weak();
        let middle = area.top() + ROW / 2.0;
        ui.painter().text(pos2(self.names - 2.0 * GAP, middle), Align2::RIGHT_CENTER, time, font(), color);
        if self.is_merged && !self.columns.peers.is_empty() {
            line(ui, pos2(self.names, middle), name, self.left - self.names - GAP, color);
        }
    }

    fn sentence(&self, event: Event<'_>) -> String {
        let Words { term, text } = Words::of(self.facts, event);
        // The other levels would only repeat on most lines.
        let level = match event.level() {
            Some("warn") => "WARN",
            Some("error") => "ERROR",
            _ => "",
        };
        let mark = if self.killed.has(event) { "(killed)" } else { "" };
        let parts = Vec::from_iter([mark, &term, level, &text].into_iter().filter(|part| !part.is_empty()));
        names::safe(&parts.join(" "), names::MAX_TEXT)
    }

    fn color(&self, event: Event<'_>) -> Color32 {
        match (event.kind(), event.level()) {
            (_, Some("error")) => self.palette.severity(Severity::Error),
            _ if self.killed.has(event) => self.palette.text_weak(),
            (Some(Kind::Role), _) => self.palette.text_strong(),
            (Some(Kind::Fault), _) => self.palette.text_weak(),
            _ => self.palette.text(),
        }
    }

    /// Lays out the line of `event`, and returns its left edge too.
    fn text(&self, painter: &Painter, event: Event<'_>) -> (f32, Arc<Galley>) {
        let text = self.sentence(event);
        let has_columns = !self.is_merged && !self.columns.peers.is_empty();
        let (left, text) = match event.peer().map(|peer| self.columns.place_of(peer)) {
            _ if !has_columns => (self.left, text),
            // An event without a peer, such as one of the test or the network, spans all columns.
            None => (self.left, format!("-- {text}")),
            Some(place) if self.visible.contains(&place) => (self.column(place), text),
            Some(_) => (self.left, format!("{}: {text}", peer_name(event.trace(), event.peer()))),
        };
        let mut job = LayoutJob::simple(text, font(), self.color(event), self.left + self.width - left);
        job.wrap.max_rows = if self.wraps { MAX_LINES } else { 1 };
        job.wrap.break_anywhere = !self.wraps;
        (left, painter.layout_job(job))
    }

    fn row(&self, ui: &Ui, row: Row<'_>, (id, area): (Id, Rect), commands: &mut Vec<Command>) {
        let event = self.facts.trace().event(row.event);
        let peer = peer_name(event.trace(), event.peer());
        let label = format!("{peer}: {}", self.sentence(event));
        let response = row.ground(ui, id, area, &label, commands);
        self.margin(ui, area, &time(self.loaded, event), if event.peer().is_some() { &peer } else { "" });
        let (left, text) = self.text(ui.painter(), event);
        for x in self.visible.clone().map(|place| self.column(place) - GAP / 2.0) {
            let crosses_text = (left..left + text.size().x + GAP).contains(&x);
            if !crosses_text {
                ui.painter().vline(x, area.y_range(), (1.0, self.palette.separator().gamma_multiply(0.5)));
            }
        }
        if response.hovered() && text.elided {
            response.show_tooltip_text(label);
        }
        ui.painter().galley(pos2(left, area.center().y - text.size().y / 2.0), text, self.palette.text());
    }
}

fn font() -> FontId {
    FontId::monospace(11.5)
}

/// Draws `text` with the middle of its left edge at `at`.
fn line(ui: &Ui, at: Pos2, text: &str, width: f32, color: Color32) {
    let mut job = LayoutJob::simple_singleline(text.to_owned(), font(), color);
    job.wrap = TextWrapping::truncate_at_width(width.max(1.0));
    let galley = ui.painter().layout_job(job);
    ui.painter().galley(at - vec2(0.0, galley.size().y / 2.0), galley, color);
}

#[cfg(test)]
mod tests {
    use egui_kittest::Harness;
    use egui_kittest::kittest::Queryable as _;

    use peerscope_trace::model::EventId;

    use super::*;
    use crate::ui::panels::details::tests::{Bench, loaded};

    #[test]
    fn each_peer_has_a_column_with_the_text_of_the_log_command() {
        const TALK: &str = r#"
            {"ts":1000,"peer":0,"task":1,"kind":"log","msg":"asks {n} peers","args":{"n":2}}
            {"ts":2000,"peer":1,"task":2,"kind":"vote","for":0}
            {"ts":3000,"kind":"fault","what":"partition"}
            {"ts":4000,"peer":0,"kind":"peer.stop","how":"killed"}
            {"ts":5000,"peer":0,"task":1,"term":2,"kind":"role","role":"candidate"}
        "#;
        let mut bench = Bench::new(loaded(TALK, false));
        let (_search, result) = bench.state.filter.start(Arc::clone(&bench.loaded.run), None, || ());
        bench.loaded.filtered = result.recv().ok();
        bench.state.apply(&Command::TogglePrintedLines, Some(&bench.loaded));
        let show = |ui: &mut Ui, bench: &mut Bench| show(ui, &bench.state, &bench.loaded, &mut bench.commands);
        let mut harness = Harness::builder().with_size(vec2(800.0, 200.0)).build_ui_state(show, bench);
        harness.get_by_label("peer 0: asks 2 peers");
        harness.get_by_label("no peer: partition");
        harness.get_by_label("peer 0: (killed) t2 candidate");
        harness.get_by_label("peer 1: votes for peer 0").click();
        harness.run();
        assert_eq!(harness.state().commands, [Command::Select(EventId(1))]);
    }
}

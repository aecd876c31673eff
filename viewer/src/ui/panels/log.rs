//! The log panel, which shows one line per event, in one column per peer. It has the same text, order and colors as
//! `peerscope log --columns`, and scrolls with the timeline.
//!
//! If not all peers fit, it shows the columns around the selected event's peer. Shift and the mouse wheel scroll to the
//! others.

use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{Align2, Color32, FontId, Id, Pos2, Rect, Ui, pos2, vec2};
use peerscope_detect::facts::Facts;
use peerscope_report::report::log::{by_column, describe};
use peerscope_trace::model::{Dense, EventId, PeerId};

use super::events;
use super::table::{MARKS, ROW, Row, Rows};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::render::colors::Palette;

/// The minimum column width, in points.
const LEAST: f32 = 130.0;
/// The gap between columns, in points.
const GAP: f32 = 8.0;
/// The width of one character of the timestamp, in points.
const LETTER: f32 = 7.0;

/// The order of the peers' columns and their scroll position, kept between frames.
#[derive(Debug, Default)]
struct Columns {
    /// The version of the scene that the columns were built for.
    version: u64,
    /// The peers, from left to right.
    peers: Vec<PeerId>,
    /// The column index of each peer.
    places: Vec<usize>,
    first: usize,
    /// The wheel movement that has not yet added up to a whole column, in points.
    rest: f32,
    /// The event whose column was last scrolled into view. The user can then scroll away from it.
    followed: Option<EventId>,
}

impl Columns {
    fn new(version: u64, peers: Vec<PeerId>) -> Columns {
        let mut places = vec![0; peers.iter().map(|peer| peer.index() + 1).max().unwrap_or(0)];
        peers.iter().enumerate().for_each(|(place, peer)| places[peer.index()] = place);
        Columns { version, peers, places, ..Columns::default() }
    }

    fn place_of(&self, peer: PeerId) -> usize {
        self.places.get(peer.index()).copied().unwrap_or(0)
    }

    /// Returns the visible columns, given that `room` columns fit and the wheel has moved by `turned` points. If
    /// `event` was just selected, its peer's column is scrolled into view.
    fn visible(&mut self, room: usize, turned: f32, event: Option<(EventId, PeerId)>) -> Range<usize> {
        self.rest -= turned;
        let whole = (self.rest / LEAST).trunc();
        self.rest -= whole * LEAST;
        self.first = self.first.saturating_add_signed(whole as isize);
        if let Some((event, peer)) = event.filter(|(event, _)| self.followed != Some(*event)) {
            self.followed = Some(event);
            let place = self.place_of(peer);
            if !(self.first..self.first + room).contains(&place) {
                self.first = place.saturating_sub(room / 2);
            }
        }
        self.first = self.first.min(self.peers.len().saturating_sub(room));
        self.first..(self.first + room).min(self.peers.len())
    }
}

/// Shows the log panel.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let id = Id::unique("log in columns");
    let pointed = ui.rect_contains_pointer(ui.available_rect_before_wrap());
    let trace = loaded.run.trace();
    let own = loaded.run.own_events();
    let rows = match own {
        Some(own) => {
            let times = loaded.scene.times(trace);
            let selected = state.source_event(loaded).filter(|event| state.view.contains(times.at(*event)));
            let wanted = selected.unwrap_or_else(|| times.first_since(state.view.begin));
            Some(Rows::around(ui, id, own.len(), (loaded.scene.version(), own.partition_point(|it| *it < wanted))))
        }
        None => Rows::new(ui, id, state, loaded),
    };
    let Some(rows) = rows else { return };
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Arc<Mutex<Columns>>>(id)));
    let mut columns = kept.lock().unwrap_or_else(PoisonError::into_inner);
    if columns.version != loaded.scene.version() {
        let new = Columns::new(loaded.scene.version(), by_column(trace, trace.peers().ids()));
        // After a reload or an axis switch the peers are usually the same, so keep the scroll position.
        let (first, followed) = if new.peers == columns.peers { (columns.first, columns.followed) } else { (0, None) };
        *columns = Columns { first, followed, ..new };
    }
    let last = loaded.scene.time.end / 1_000_000;
    let time = (last.to_string().len() + 4) as f32 * LETTER;
    let left = rows.area.left() + MARKS + time + GAP;
    let width = (rows.area.right() - left).max(LEAST);
    let turned = if pointed { ui.input(|input| input.smooth_scroll_delta().x) } else { 0.0 };
    let selected = state.event.filter(|event| event.index() < trace.len());
    let selected = selected.and_then(|event| Some((event, trace.event(event).peer()?)));
    let visible = columns.visible(((width / LEAST) as usize).max(1), turned, selected);
    let page = Page { columns: &columns, wide: width / visible.len().max(1) as f32, visible, left, width };
    page.heading(ui, loaded, rows.area);
    loaded.run.facts(|facts| {
        for (row, area) in rows.lines() {
            let event = own.map_or(EventId(row as u32), |own| own[row]);
            page.row(ui, facts, Row { state, loaded, event }, (id.with(event.0), area), commands);
        }
    });
}

/// The screen positions of the visible columns.
struct Page<'c> {
    columns: &'c Columns,
    visible: Range<usize>,
    /// The left edge of the first column, their total width, and the width of each, in points.
    left: f32,
    width: f32,
    wide: f32,
}

impl Page<'_> {
    fn column(&self, place: usize) -> f32 {
        self.left + (place - self.visible.start) as f32 * self.wide
    }

    fn heading(&self, ui: &Ui, loaded: &Loaded, area: Rect) {
        let (trace, palette) = (loaded.run.trace(), Palette::of(ui.visuals()));
        let middle = area.top() + ROW / 2.0;
        line(ui, pos2(area.left() + MARKS, middle), "ms", LEAST, palette.text_weak());
        for place in self.visible.clone() {
            let peer = self.columns.peers[place];
            // Show how many columns are out of view on each side.
            let (before, after) = (self.visible.start, self.columns.peers.len() - self.visible.end);
            let is_first = place == self.visible.start && before > 0;
            let is_last = place + 1 == self.visible.end && after > 0;
            let before = if is_first { format!("← {before}   ") } else { String::new() };
            let after = if is_last { format!("   {after} →") } else { String::new() };
            let title = format!("{before}{}{after}", names::peer(trace, peer));
            line(ui, pos2(self.column(place), middle), &title, self.wide - GAP, palette.peer(peer.index()));
        }
        let y = area.top() + ROW - 0.5;
        ui.painter().hline(area.x_range(), y, ui.visuals().widgets.noninteractive.bg_stroke);
    }

    fn row(&self, ui: &Ui, facts: &Facts<'_>, row: Row<'_>, (id, area): (Id, Rect), commands: &mut Vec<Command>) {
        let (trace, palette) = (facts.trace(), Palette::of(ui.visuals()));
        let event = trace.event(row.event);
        let text = names::safe(&describe(event), names::MAX_TEXT);
        let author = event.peer().map(|peer| names::peer(trace, peer));
        let label = format!("{}: {text}", author.as_deref().unwrap_or("no peer"));
        let response = row.ground(ui, id, area, &label, commands);
        let middle = area.center().y;
        let time = events::time(facts, row.loaded.scene.clock_times(trace), row.event);
        line(ui, pos2(area.left() + MARKS, middle), &time, LEAST, palette.text_weak());
        let is_whole = match event.peer().map(|peer| (self.columns.place_of(peer), palette.peer(peer.index()))) {
            // An event without a peer, such as one of the test or the network, spans all columns.
            None => line(ui, pos2(self.left, middle), &format!("-- {text}"), self.width, palette.text_strong()),
            Some((place, color)) if self.visible.contains(&place) => {
                // A row has only one event, so its text may extend over other columns.
                let right = self.left + self.width;
                let width = |text: &str| text.chars().count() as f32 * LETTER;
                let text = if self.column(place) + width(&text) > right { &label } else { &text };
                let left = (right - width(text)).clamp(self.left, self.column(place));
                line(ui, pos2(left, middle), text, right - left, color)
            }
            Some((place, _)) => {
                let (at, align) = match place < self.visible.start {
                    true => (pos2(self.left, middle), Align2::LEFT_CENTER),
                    false => (pos2(self.left + self.width, middle), Align2::RIGHT_CENTER),
                };
                let author = author.as_deref().unwrap_or_default();
                let whose =
                    if align == Align2::LEFT_CENTER { format!("← {author}") } else { format!("{author} →") };
                ui.painter().text(at, align, whose, FontId::proportional(11.0), palette.text_weak());
                false
            }
        };
        if response.hovered() && !is_whole {
            response.show_tooltip_text(label);
        }
    }
}

/// Draws `text` with the middle of its left edge at `at`. Returns whether it fits without truncation.
fn line(ui: &Ui, at: Pos2, text: &str, width: f32, color: Color32) -> bool {
    let mut job = LayoutJob::simple_singleline(text.to_owned(), FontId::monospace(11.5), color);
    job.wrap = TextWrapping::truncate_at_width(width.max(1.0));
    let galley = ui.painter().layout_job(job);
    let is_whole = !galley.elided;
    ui.painter().galley(at - vec2(0.0, galley.size().y / 2.0), galley, color);
    is_whole
}

#[cfg(test)]
mod tests {
    use egui_kittest::Harness;
    use egui_kittest::kittest::Queryable as _;

    use super::*;
    use crate::ui::panels::details::tests::{Bench, loaded};

    #[test]
    fn selected_column_is_scrolled_into_view_once() {
        let mut columns = Columns::new(1, (0..20).rev().map(PeerId::from_index).collect());
        let event = |event: u32, peer: usize| Some((EventId(event), PeerId::from_index(peer)));
        assert_eq!(columns.visible(4, 0.0, None), 0..4);
        assert_eq!(columns.visible(4, 0.0, event(7, 9)), 8..12, "peer 9 has the column at 10");
        assert_eq!(columns.visible(4, 2.0 * LEAST, event(7, 9)), 6..10, "the user can scroll away");
        assert_eq!(columns.visible(4, -1e6, event(7, 9)), 16..20);
        assert_eq!(columns.visible(40, 0.0, None), 0..20);
    }

    #[test]
    fn each_peer_has_a_column_with_the_text_of_the_log_command() {
        const TALK: &str = r#"
            {"ts":1000,"peer":0,"task":1,"kind":"log","msg":"asks {n} peers","args":{"n":2}}
            {"ts":2000,"peer":1,"task":2,"kind":"vote","for":0}
            {"ts":3000,"kind":"fault","what":"partition"}
        "#;
        let bench = Bench::new(loaded(TALK, false));
        let show = |ui: &mut Ui, bench: &mut Bench| show(ui, &bench.state, &bench.loaded, &mut bench.commands);
        let mut harness = Harness::builder().with_size(vec2(800.0, 200.0)).build_ui_state(show, bench);
        harness.get_by_label("peer 0: asks 2 peers");
        harness.get_by_label("no peer: fault what=partition");
        harness.get_by_label("peer 1: vote for=0").click();
        harness.run();
        assert_eq!(harness.state().commands, [Command::Select(EventId(1))]);
    }
}

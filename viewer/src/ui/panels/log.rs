//! The log. It has the text, order and colors of `peerscope log --columns`. A line starts in its peer's column, runs on
//! to the right edge, and wraps there. The user can also choose one column for all peers.
//!
//! If not all peers fit, it shows the columns around the selected event's peer. Shift and the mouse wheel scroll to the
//! others.

use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{Align2, Color32, FontId, Galley, Id, Label, Painter, Panel, Pos2, Rect, Ui, pos2, vec2};
use peerscope_detect::facts::Facts;
use peerscope_report::report::log::{describe_with_name, filed_term};
use peerscope_report::words::field::topic;
use peerscope_trace::model::{Dense, EventId, PeerId};
use peerscope_trace::vocabulary::Kind;

use super::table::{List, MARKS, ROW, Row, Rows};
use super::{events, prose};
use crate::analysis::filter::{Facet, peer_name};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::control::view::View;
use crate::data::words::{self, names};
use crate::render::colors::Palette;

/// The minimum column width, in points.
const LEAST: f32 = 130.0;
/// The gap between columns, in points.
const GAP: f32 = 8.0;
/// The width of one character of the timestamp, in points.
const LETTER: f32 = 7.0;
/// The most characters of a topic, and the most lines of one event. Its tooltip and its details have the rest.
const MAX_TOPIC: usize = 10;
const MAX_LINES: usize = 4;
/// The most characters of a peer's name beside a single column.
const MAX_PEER: usize = 24;
/// The last column is this much wider, because its lines cannot run on.
const LAST_EXTRA: f32 = 1.0;

/// The order of the peers' columns and their scroll position, kept between frames.
#[derive(Debug, Default)]
struct Columns {
    /// The peers, from left to right.
    peers: Vec<PeerId>,
    /// The column index of each peer.
    places: Vec<usize>,
    /// The number of characters of the longest name.
    longest_name: usize,
    first: usize,
    /// The wheel movement that has not yet added up to a whole column, in points.
    rest: f32,
    /// The event whose column was last scrolled into view. The user can then scroll away from it.
    followed: Option<EventId>,
}

impl Columns {
    fn new(peers: Vec<PeerId>) -> Columns {
        let mut places = vec![0; peers.iter().map(|peer| peer.index() + 1).max().unwrap_or(0)];
        peers.iter().enumerate().for_each(|(place, peer)| places[peer.index()] = place);
        Columns { peers, places, ..Columns::default() }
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

/// Shows the log.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    if state.main_view(loaded) == View::Log {
        headline(ui, state, loaded);
    }
    let (id, trace, area) = (ui.scope_id().with("log in columns"), loaded.run.trace(), Rows::area_in(ui));
    let palette = Palette::of(ui.visuals());
    ui.painter().rect_filled(ui.available_rect_before_wrap(), 0.0, palette.background());
    let (events, peers) = state.log(loaded).map_or((&[][..], &[][..]), |log| (&log.events, &log.peers));
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Arc<Mutex<Columns>>>(id)));
    let mut columns = kept.lock().unwrap_or_else(PoisonError::into_inner);
    if columns.peers != peers {
        let longest_name = peers.iter().map(|peer| peer_name(trace, Some(*peer)).chars().count()).max().unwrap_or(0);
        *columns = Columns { longest_name, ..Columns::new(peers.to_vec()) };
    }
    let terms = area.left() + MARKS + events::time_length(trace, loaded.scene.time.end) as f32 * LETTER + GAP;
    let topics = terms + width_of_terms(loaded);
    let names = topics + width_of_topics(loaded) + GAP;
    let is_merged = state.tabs.is_log_merged;
    let left = if is_merged { names + columns.longest_name.min(MAX_PEER) as f32 * LETTER + 2.0 * GAP } else { names };
    let width = (area.right() - left).max(LEAST);
    let turned = if ui.rect_contains_pointer(area) { ui.input(|input| input.smooth_scroll_delta().x) } else { 0.0 };
    let selected = state.event.filter(|event| events.binary_search(event).is_ok());
    let selected = selected.and_then(|event| Some((event, trace.event(event).peer()?)));
    let visible = if is_merged { 0..0 } else { columns.visible(((width / LEAST) as usize).max(1), turned, selected) };
    let wide = width / (visible.len() as f32 + LAST_EXTRA);
    let page = Page { loaded, palette, columns: &columns, visible, is_merged, terms, topics, names, left, width, wide };
    let (list, painter) = (List(Some(events)), ui.painter().clone());
    let height = |event| (page.text(&painter, event).1.size().y + 4.0).round().max(ROW);
    let Some(rows) = Rows::new(ui, id, state, loaded, list, &height) else { return };
    page.heading(ui, area);
    loaded.run.facts(|facts| {
        for (event, area) in rows.events(list) {
            page.row(ui, facts, Row { state, loaded, event }, (id.with(event.0), area), commands);
        }
    });
}

/// Shows the selected finding above the log. A failure is none of the user's lines, so the log itself may lack it.
fn headline(ui: &mut Ui, state: &State, loaded: &Loaded) {
    let Some(finding) = state.finding_note(loaded) else { return };
    let color = Palette::of(ui.visuals()).severity(finding.severity);
    let mut job = LayoutJob::default();
    prose::append(&mut job, ui, &names::safe(&finding.title, names::MAX_TEXT), 13.0, color);
    Panel::top("finding above the log").show(ui, |ui| ui.add(Label::new(job).truncate()));
}

/// The terms get a column if the run has any.
fn width_of_terms(loaded: &Loaded) -> f32 {
    let Some(last) = loaded.filtered.as_ref().and_then(|filtered| filtered.terms.last()) else { return 0.0 };
    last.to_string().len().max("term".len()) as f32 * LETTER + 2.0 * GAP
}

/// The topics get a column if the user's lines have several.
fn width_of_topics(loaded: &Loaded) -> f32 {
    let topics = loaded.filtered.iter().flat_map(|it| &it.toggles[Facet::Topic as usize]).filter(|it| it.has_lines);
    let longest = topics.clone().map(|topic| topic.name.chars().count()).max().unwrap_or(0);
    if topics.count() > 1 { longest.clamp("topic".len(), MAX_TOPIC) as f32 * LETTER + GAP } else { 0.0 }
}

/// The screen positions of the visible columns.
struct Page<'c> {
    loaded: &'c Loaded,
    palette: Palette,
    columns: &'c Columns,
    visible: Range<usize>,
    /// Whether all peers share one column. None of theirs is visible then, and each line has its peer's name.
    is_merged: bool,
    /// The left edges of the terms, the topics and those names, in points.
    terms: f32,
    topics: f32,
    names: f32,
    /// The left edge of the first column, their total width, and the width of each, in points.
    left: f32,
    width: f32,
    wide: f32,
}

impl Page<'_> {
    fn column(&self, place: usize) -> f32 {
        (self.left + (place - self.visible.start) as f32 * self.wide).round()
    }

    fn heading(&self, ui: &Ui, area: Rect) {
        let (trace, palette) = (self.loaded.run.trace(), self.palette);
        let middle = area.top() + ROW / 2.0;
        ui.painter().rect_filled(area.with_max_y(area.top() + ROW), 0.0, palette.panel());
        let time = if trace.time_of_day().is_some() { "time" } else { "ms" };
        self.margin(ui, area, time, "term", "topic");
        self.name(ui, area, "peer", palette.text_weak());
        let test_of = |peer: &PeerId| trace.peers().scope(*peer).test;
        let has_tests = self.columns.peers.first().map(test_of) != self.columns.peers.last().map(test_of);
        for place in self.visible.clone() {
            let peer = self.columns.peers[place];
            let mut title = peer_name(trace, Some(peer));
            if let (Some(test), true) = (test_of(&peer), has_tests) {
                title.push_str(&format!(" · {}", names::name(&trace.tests().name(test))));
            }
            line(ui, pos2(self.column(place), middle), &title, self.wide - GAP, palette.peer(peer.index()));
        }
        if !self.is_merged && self.visible.len() < self.columns.peers.len() {
            let more = format!("← {}   {} →", self.visible.start, self.columns.peers.len() - self.visible.end);
            ui.painter().text(pos2(area.right(), middle), Align2::RIGHT_CENTER, more, font(), palette.text_weak());
        }
        let y = area.top() + ROW - 0.5;
        ui.painter().hline(area.x_range(), y, ui.visuals().widgets.noninteractive.bg_stroke);
    }

    /// Writes the cells to the left of the peers.
    fn margin(&self, ui: &Ui, area: Rect, time: &str, term: &str, topic: &str) {
        let (middle, color) = (area.top() + ROW / 2.0, self.palette.text_weak());
        ui.painter().text(pos2(self.terms - GAP, middle), Align2::RIGHT_CENTER, time, font(), color);
        if self.topics > self.terms {
            ui.painter().text(pos2(self.topics - 1.5 * GAP, middle), Align2::RIGHT_CENTER, term, font(), color);
        }
        if self.names - self.topics > 2.0 * GAP {
            line(ui, pos2(self.topics, middle), topic, self.names - self.topics - GAP, color);
        }
    }

    /// Writes a peer's name, if all peers share one column.
    fn name(&self, ui: &Ui, area: Rect, name: &str, color: Color32) {
        if self.is_merged && !self.columns.peers.is_empty() {
            line(ui, pos2(self.names, area.top() + ROW / 2.0), name, self.left - self.names - GAP, color);
        }
    }

    fn description(&self, event: EventId) -> String {
        let event = self.loaded.run.trace().event(event);
        let text = names::safe(describe_with_name(event).trim_end(), names::MAX_TEXT);
        if event.kind() != Some(Kind::Log) {
            return text;
        }
        let text = words::with_own_fields(text, event);
        // The other levels would only repeat on most lines.
        match event.level() {
            Some(level @ ("warn" | "error")) => format!("{} {text}", level.to_ascii_uppercase()),
            _ => text,
        }
    }

    /// Lays out the line of `event`, and returns its left edge too.
    fn text(&self, painter: &Painter, event: EventId) -> (f32, Arc<Galley>) {
        let (trace, text) = (self.loaded.run.trace(), self.description(event));
        let (left, text, color) = match trace.event(event).peer().map(|peer| (peer, self.columns.place_of(peer))) {
            None if self.columns.peers.is_empty() => (self.left, text, self.palette.text()),
            // An event without a peer, such as one of the test or the network, spans all columns.
            None => (self.left, format!("-- {text}"), self.palette.text_strong()),
            Some(_) if self.is_merged => (self.left, text, self.palette.text()),
            Some((peer, place)) if self.visible.contains(&place) => {
                (self.column(place), text, self.palette.peer(peer.index()))
            }
            Some((peer, _)) => {
                (self.left, format!("{}: {text}", peer_name(trace, Some(peer))), self.palette.text_weak())
            }
        };
        let mut job = LayoutJob::simple(text, font(), color, self.left + self.width - left);
        job.wrap.max_rows = MAX_LINES;
        (left, painter.layout_job(job))
    }

    fn row(&self, ui: &Ui, facts: &Facts<'_>, row: Row<'_>, (id, area): (Id, Rect), commands: &mut Vec<Command>) {
        let (trace, event) = (facts.trace(), facts.trace().event(row.event));
        let label = format!("{}: {}", peer_name(trace, event.peer()), self.description(row.event));
        let response = row.ground(ui, id, area, &label, commands);
        let time = events::time(facts, row.loaded.scene.clock_times(trace), row.event);
        let topic = if matches!(event.kind(), None | Some(Kind::Log)) { topic(event) } else { "" };
        let term = filed_term(event).map(|term| term.to_string()).unwrap_or_default();
        self.margin(ui, area, &time, &term, &names::name(topic));
        if let Some(peer) = event.peer() {
            self.name(ui, area, &peer_name(trace, Some(peer)), self.palette.peer(peer.index()));
        }
        let (left, text) = self.text(ui.painter(), row.event);
        for place in self.visible.clone() {
            let (peer, x) = (self.columns.peers[place], self.column(place) - GAP / 2.0);
            if event.peer() == Some(peer) {
                ui.painter().vline(x, area.y_range().shrink(2.0), (2.0, self.palette.peer(peer.index())));
            } else if !(left..left + text.size().x + GAP).contains(&x) {
                ui.painter().vline(x, area.y_range(), (1.0, self.palette.grid()));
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

    use super::*;
    use crate::ui::panels::details::tests::{Bench, loaded};

    #[test]
    fn selected_column_is_scrolled_into_view_once() {
        let mut columns = Columns::new((0..20).rev().map(PeerId::from_index).collect());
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
        let mut bench = Bench::new(loaded(TALK, false));
        let (_search, result) = bench.state.filter.start(Arc::clone(&bench.loaded.run), None, || ());
        bench.loaded.filtered = result.recv().ok();
        bench.state.apply(&Command::ToggleOwnLines, Some(&bench.loaded));
        let show = |ui: &mut Ui, bench: &mut Bench| show(ui, &bench.state, &bench.loaded, &mut bench.commands);
        let mut harness = Harness::builder().with_size(vec2(800.0, 200.0)).build_ui_state(show, bench);
        harness.get_by_label("peer 0: asks 2 peers");
        harness.get_by_label("no peer: fault what=partition");
        harness.get_by_label("peer 1: vote for=0").click();
        harness.run();
        assert_eq!(harness.state().commands, [Command::Select(EventId(1))]);
    }
}

//! Shows a Raft cluster at the cursor. Each peer has a row with its role, term, commit index and log.

mod chips;
mod picker;

use eframe::egui::accesskit::Role;
use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{Color32, FontId, Label, Rect, RichText, ScrollArea, Sense, Ui, WidgetInfo, pos2, vec2};
use peerscope_detect::facts::cluster::{ClusterState, Row};
use peerscope_trace::model::Trace;

use self::chips::Logs;
use super::details::answer::{short_moment, short_time};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::render::colors::Palette;

const FONT: FontId = FontId::proportional(12.0);
/// Heights, in points.
const TITLE: f32 = 18.0;
const HEADINGS: f32 = 16.0;
const ROW: f32 = 19.0;
/// The space after a column, and the greatest width of one.
const GAP: f32 = 10.0;
const WIDEST_COLUMN: f32 = 150.0;
/// The widths from which the table has room for the commit index, and for the vote and the applied index.
const MEDIUM: f32 = 420.0;
const WIDE: f32 = 700.0;

/// A column beside the logs.
struct Column {
    heading: &'static str,
    /// The column is at least as wide as this text, so that the logs stay still while the cursor moves.
    usual: &'static str,
    /// A narrower table has the value only in its tooltips.
    least_width: f32,
    text: fn(&Row) -> String,
}

const COLUMNS: [Column; 6] = [
    Column { heading: "peer", usual: "peer", least_width: 0.0, text: |row| names::name(&row.name) },
    Column { heading: "role", usual: "candidate, cut off", least_width: 0.0, text: role },
    Column { heading: "term", usual: "term", least_width: 0.0, text: |row| row.shown_term(term(row)) },
    Column {
        heading: "vote",
        usual: "vote",
        least_width: WIDE,
        text: |row| names::name(row.vote.as_deref().unwrap_or("-")),
    },
    Column { heading: "commit", usual: "commit", least_width: MEDIUM, text: |row| number(row.commit) },
    Column { heading: "applied", usual: "applied", least_width: WIDE, text: |row| number(row.applied) },
];

/// Returns the height that a table of `peers` rows needs, in points.
pub fn height(peers: usize) -> f32 {
    TITLE + HEADINGS + ROW * peers as f32
}

/// Shows `cluster`, which is the state at the cursor if there is any.
pub fn show(ui: &mut Ui, cluster: Option<&ClusterState>, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let Some(cluster) = cluster else {
        ui.weak(match loaded.is_outline() {
            true => "The cluster's state is available once the trace has loaded.",
            false => "No Raft state is recorded here.",
        });
        return;
    };
    ui.spacing_mut().item_spacing.y = 0.0;
    let title = RichText::new(title(cluster, state, loaded)).size(13.0).strong();
    ui.allocate_ui(vec2(ui.available_width(), TITLE), |ui| {
        ui.set_min_height(TITLE);
        ui.add(Label::new(title).truncate());
    });
    ScrollArea::vertical().id_salt("cluster").auto_shrink(false).min_scrolled_height(0.0).show(ui, |ui| {
        let (_, area) = ui.allocate_space(vec2(ui.available_width(), height(cluster.rows.len()) - TITLE));
        let logs = area.with_min_x(variables(ui, cluster, area, loaded.run.trace()));
        Logs { cluster, state, loaded }.show(ui, logs, commands);
    });
}

fn title(cluster: &ClusterState, state: &State, loaded: &Loaded) -> String {
    let trace = loaded.run.trace();
    let name = cluster.scope.cluster.map(|id| format!(" {}", names::name(&trace.clusters().name(id))));
    // The cursor may lie between two events.
    let time = match state.moment {
        Some(at) => short_moment(loaded.scene.moment(trace, at), loaded),
        None => short_time(cluster.event, loaded),
    };
    let doubt = if cluster.is_uncertain() { ": events are missing, may be out of date" } else { "" };
    format!("Cluster{} at {time}{doubt}", name.unwrap_or_default())
}

/// Paints the columns beside the logs from the left of `area`, and returns where they end.
fn variables(ui: &Ui, cluster: &ClusterState, area: Rect, trace: &Trace) -> f32 {
    let palette = Palette::of(ui.visuals());
    let measure = |text: String| ui.painter().layout_no_wrap(text, FONT, Palette::UNSET).size().x;
    let mut x = area.left();
    for column in COLUMNS.iter().filter(|column| area.width() >= column.least_width) {
        let widths = cluster.rows.iter().map(|row| measure((column.text)(row)));
        let width = widths.fold(measure(column.usual.into()), f32::max).ceil().min(WIDEST_COLUMN);
        let heading = Rect::from_min_size(pos2(x, area.top()), vec2(width, HEADINGS));
        put(ui, heading, column.heading, palette.text_weak());
        for (number, row) in cluster.rows.iter().enumerate() {
            let is_leader = column.heading == "role" && row.role.as_deref() == Some("leader") && !is_down(row);
            let color = match (row.is_uncertain, is_leader) {
                (true, _) => palette.text_weak(),
                (false, true) => palette.accent(),
                (false, false) => palette.text(),
            };
            put(ui, row_of(heading, number), &(column.text)(row), color);
        }
        x += width + GAP;
    }
    for (number, row) in cluster.rows.iter().enumerate() {
        let rect = row_of(area.with_max_x(x - GAP), number);
        let response = ui.interact(rect, ui.scope_id().with(("peer", number)), Sense::hover());
        response.widget_info(|| WidgetInfo::labeled(Role::Label, true, describe(row, trace)));
        response.on_hover_ui(|ui| drop(ui.label(describe(row, trace))));
    }
    x
}

/// Returns the part of the row with this number that lies below the headings of `area`.
fn row_of(area: Rect, number: usize) -> Rect {
    let top = area.top() + HEADINGS + ROW * number as f32;
    Rect::from_x_y_ranges(area.x_range(), top..=top + ROW)
}

/// Paints one line of text at the left of `rect`, truncated to its width.
fn put(ui: &Ui, rect: Rect, text: &str, color: Color32) {
    let mut job = LayoutJob::simple_singleline(text.into(), FONT, color);
    job.wrap = TextWrapping::truncate_at_width(rect.width().max(1.0) + 1.0);
    let galley = ui.painter().layout_job(job);
    ui.painter().galley((rect.left_center() - vec2(0.0, galley.size().y / 2.0)).round(), galley, color);
}

fn number(value: Option<u64>) -> String {
    value.map_or("-".into(), |value| value.to_string())
}

fn is_down(row: &Row) -> bool {
    row.fault == Some("stopped")
}

/// A killed incarnation may still raise its term, so a peer that is down has the one on its disk.
fn term(row: &Row) -> Option<u64> {
    row.persisted.as_ref().filter(|_| is_down(row)).map_or(row.term, |disk| disk.term)
}

fn role(row: &Row) -> String {
    match (row.role.as_deref().map(names::name), row.fault) {
        _ if is_down(row) => "down".into(),
        (Some(role), Some(_)) => format!("{role}, cut off"),
        (None, Some(_)) => "cut off".into(),
        (role, None) => role.unwrap_or("-".into()),
    }
}

/// Returns all that is recorded about a peer, for its tooltip.
fn describe(row: &Row, trace: &Trace) -> String {
    let mut parts = Vec::from_iter(row.role.as_deref().map(names::name).into_iter().chain(row.fault.map(String::from)));
    let values = [
        ("term", row.term),
        ("commit", row.commit),
        ("applied", row.applied),
        ("last index", row.last_index),
        ("snapshot up to", row.snapshot),
        ("the leader's nextIndex", row.next_index),
        ("the leader's matchIndex", row.match_index),
    ];
    parts.extend(values.into_iter().filter_map(|(name, value)| Some(format!("{name} {}", value?))));
    parts.extend(row.vote.as_deref().map(|vote| format!("voted for {}", names::name(vote))));
    parts.extend(row.persisted.as_ref().map(|disk| {
        let term = number(disk.term);
        let last = number(disk.last_index);
        let vote = names::name(disk.vote.as_deref().unwrap_or("-"));
        let stale = if disk.is_stale { " (differs from memory)" } else { "" };
        format!("persisted term {term}, vote {vote} and last index {last}{stale}")
    }));
    let doubt = if row.is_uncertain { "; events are missing, so these values may be out of date" } else { "" };
    format!("{}: {}{doubt}", names::peer(trace, row.peer), parts.join(", "))
}

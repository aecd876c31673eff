//! Draws each Raft peer's log in the cluster state panel: its entries, the marks for indexes such as the commit index,
//! and their legend.

use eframe::egui::{
    Align2, CursorIcon, FontId, Painter, Rangef, Rect, RichText, Sense, Shape, Stroke, StrokeKind, Ui, WidgetInfo,
    accesskit::Role, pos2, vec2,
};
use peerscope_detect::facts::cluster::{Cell, ClusterState, Column, Row};
use peerscope_detect::finding::Severity;
use peerscope_trace::model::Trace;

use crate::control::command::Command;
use crate::data::lane::Look;
use crate::data::words::names;
use crate::render::colors::Palette;

pub(super) const FONT: FontId = FontId::proportional(11.0);
/// Sizes, in points.
pub(super) const CHAR_WIDTH: f32 = 7.0;
pub(super) const HEADER_HEIGHT: f32 = 17.0;
pub(super) const ROW_HEIGHT: f32 = 22.0;
pub(super) const ENTRY_HEIGHT: f32 = 14.0;

#[derive(Clone, Copy)]
enum Mark {
    Commit,
    Applied,
    Match,
    Next,
    Divergence,
}

impl Mark {
    /// Paints the mark for the entry in `rect`.
    fn paint(self, painter: &Painter, palette: Palette, rect: Rect) {
        let (ink, below) = (palette.text_strong(), rect.bottom() + 3.5);
        painter.add(match self {
            Mark::Commit => Shape::vline(rect.right(), rect.y_range().expand(1.0), Stroke::new(3.0, ink)),
            Mark::Applied => Shape::circle_filled(pos2(rect.right() - 4.0, below), 2.5, ink),
            Mark::Match => Shape::hline(rect.x_range(), below - 0.5, Stroke::new(2.0, palette.text_weak())),
            Mark::Next => {
                let corners = [(0.0, -3.0), (4.0, 3.0), (-4.0, 3.0)].map(|(x, y)| pos2(rect.center().x + x, below + y));
                Shape::convex_polygon(corners.to_vec(), ink, Stroke::NONE)
            }
            Mark::Divergence => {
                Shape::rect_stroke(rect, 2.0, Stroke::new(1.5, palette.severity(Severity::Error)), StrokeKind::Middle)
            }
        });
    }
}

/// Adds the legend to a right-to-left layout.
pub(super) fn legend(ui: &mut Ui, cluster: &ClusterState) {
    let what = if cluster.diverges_within_term() { "commands" } else { "logs" };
    let divergence = cluster.divergence.map(|index| format!("{what} diverge at {index}"));
    let marks =
        [(Mark::Next, "nextIndex"), (Mark::Match, "matchIndex"), (Mark::Applied, "applied"), (Mark::Commit, "commit")];
    ui.spacing_mut().item_spacing.x = 4.0;
    for (mark, name) in marks.into_iter().chain(divergence.as_deref().map(|text| (Mark::Divergence, text))) {
        ui.label(RichText::new(name).font(FONT).weak());
        let (_, rect) = ui.allocate_space(vec2(11.0, 10.0));
        let offset = if matches!(mark, Mark::Commit | Mark::Divergence) { vec2(-2.0, 0.0) } else { vec2(0.0, -8.0) };
        mark.paint(ui.painter(), Palette::of(ui.visuals()), rect.translate(offset));
        ui.add_space(6.0);
    }
}

/// Maps log indexes to horizontal positions, in proportion within a fold.
struct Scale<'c> {
    columns: &'c [Column],
    left: f32,
}

impl Scale<'_> {
    /// The extent of the entries from `first` to `last`, clamped to the columns.
    fn span(&self, first: u64, last: u64) -> Rangef {
        let edge = |index: u128| {
            let widths = self.columns.iter().map(|column| {
                let share =
                    index.saturating_sub(column.first.into()) as f32 / ((column.last - column.first) as f32 + 1.0);
                share.min(1.0) * column.width as f32 * CHAR_WIDTH
            });
            self.left + widths.sum::<f32>()
        };
        Rangef::new(edge(first.into()), edge(u128::from(last) + 1))
    }
}

pub(super) fn show(ui: &Ui, cluster: &ClusterState, trace: &Trace, area: Rect, commands: &mut Vec<Command>) {
    let (palette, painter) = (Palette::of(ui.visuals()), ui.painter());
    if cluster.columns.is_empty() {
        painter.text(area.min + vec2(0.0, 1.0), Align2::LEFT_TOP, "no log entries", FONT, palette.text_weak());
        return;
    }
    let scale = Scale { columns: &cluster.columns, left: area.left() };
    let spans: Vec<_> = cluster.columns.iter().map(|column| scale.span(column.first, column.last)).collect();
    for (column, span) in cluster.columns.iter().zip(&spans) {
        let mut rect = Rect::from_x_y_ranges(*span, area.y_range());
        let mut color = palette.text_weak();
        if cluster.focus.contains(&column.first) {
            painter.rect_filled(rect, 2.0, palette.selection_background());
            rect.set_height(ENTRY_HEIGHT + 1.0);
            painter.rect_filled(rect, 2.0, palette.text_strong());
            color = palette.panel();
        }
        painter.text(rect.center_top() + vec2(0.0, 1.0), Align2::CENTER_TOP, column.label(), FONT, color);
    }
    if let Some(index) = cluster.divergence {
        Mark::Divergence.paint(
            painter,
            palette,
            Rect::from_x_y_ranges(scale.span(index, index), area.y_range().shrink(0.5)),
        );
    }
    for (number, row) in cluster.rows.iter().enumerate() {
        let top = area.top() + HEADER_HEIGHT + ROW_HEIGHT * number as f32;
        let place = |span: Rangef| Rect::from_x_y_ranges(span, top..=top + ENTRY_HEIGHT);
        if !ui.is_rect_visible(place(area.x_range())) {
            continue;
        }
        for ((cell, column), span) in row.cells.iter().zip(&cluster.columns).zip(&spans) {
            let removed = row.removed.iter().find(|entry| entry.index == column.first && *cell == Cell::Absent);
            let cell = &removed.map_or(*cell, |entry| Cell::Entries(*entry, *entry));
            let span = match cell {
                Cell::Absent => continue,
                Cell::Entries(_, last) if last.index < column.last => scale.span(column.first, last.index),
                _ => *span,
            };
            let mut rect = place(Rangef::new(span.min + 1.5, (span.max - 1.5).max(span.min + 4.0)));
            if let (Cell::Entries(first, _), Some(index)) = (cell, row.snapshot)
                && (column.first..first.index).contains(&index)
            {
                // The snapshot ends inside this fold.
                let snapshot;
                (snapshot, rect) = rect.split_left_right_at_x((rect.left() + 2.0 * CHAR_WIDTH).min(rect.center().x));
                paint_cell(painter, palette, row, &Cell::Snapshot(first.event), true, snapshot);
            }
            paint_cell(painter, palette, row, cell, column.is_folded(), rect);
            if removed.is_some() {
                painter.line_segment(
                    [rect.left_bottom(), rect.right_top()],
                    Stroke::new(1.5, palette.severity(Severity::Error)),
                );
            }
            // Entries are not tab stops: the keys that step through changes reach the same events.
            let response = ui.interact(rect, ui.scope_id().with(("entry", number, column.first)), Sense::CLICK);
            response.widget_info(|| WidgetInfo::labeled(Role::Button, true, describe(trace, row, cell, column)));
            let response = response.on_hover_ui(|ui| drop(ui.label(describe(trace, row, cell, column))));
            if let Some(event) = cell.written()
                && response.on_hover_cursor(CursorIcon::PointingHand).clicked()
            {
                commands.push(Command::Select(event));
            }
        }
        let marks = [
            (Mark::Match, row.match_index),
            (Mark::Commit, row.commit),
            (Mark::Applied, row.applied),
            (Mark::Next, row.next_index),
        ];
        for (mark, index) in marks {
            let Some(index @ 1..) = index else { continue };
            let first = if matches!(mark, Mark::Match) { 0 } else { index };
            let is_past_end = cluster.columns.last().is_some_and(|column| column.last < index);
            let offset = vec2(if is_past_end { CHAR_WIDTH } else { 0.0 }, 0.0);
            mark.paint(painter, palette, place(scale.span(first, index)).translate(offset));
        }
    }
}

/// Committed entries are solid and others pale. A fold has round ends, and is gray if its terms differ.
fn paint_cell(painter: &Painter, palette: Palette, row: &Row, cell: &Cell, is_folded: bool, rect: Rect) {
    let [first, last] = cell.terms();
    let term = first.filter(|_| first == last).unwrap_or(0);
    let look = match cell {
        Cell::Entries(entry, _) if row.removed.contains(entry) => Look::Sleeps,
        Cell::Entries(_, last) if Some(last.index) <= row.commit => Look::Leader,
        Cell::Entries(..) => Look::OtherRole,
        Cell::Snapshot(_) => Look::Phase,
        _ => Look::Sleeps,
    };
    let fill = palette.fill(look, term, 0);
    let stroke = fill.outline.filter(|_| look != Look::Leader).map_or(Stroke::NONE, |color| Stroke::new(1.0, color));
    painter.rect(rect, if is_folded { 6.0 } else { 0.0 }, fill.color, stroke, StrokeKind::Inside);
    let text = painter.layout_no_wrap(cell.label(), FONT, fill.text);
    if text.size().x <= rect.width() {
        painter.galley(rect.center() - text.size() / 2.0, text, fill.text);
    }
}

fn describe(trace: &Trace, row: &Row, cell: &Cell, column: &Column) -> String {
    let what = match cell {
        Cell::Entries(entry, _) if row.removed.contains(entry) => {
            format!("removed entry {} of term {},", entry.index, cell.label())
        }
        Cell::Entries(first, last) if first == last => format!("entry {} of term {},", first.index, cell.label()),
        Cell::Entries(first, last) => {
            format!("entries {} to {} of term {}, the first", first.index, last.index, cell.label())
        }
        Cell::Snapshot(_) => format!("snapshot up to index {},", row.snapshot.unwrap_or(column.last)),
        _ => format!("index {} is not recorded", column.label()),
    };
    let written = cell.written().map(|event| format!(" written at event #{}", event.0)).unwrap_or_default();
    format!("{}: {what}{written}", names::peer(trace, row.peer))
}

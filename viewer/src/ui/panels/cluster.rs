//! The cluster state panel, which shows the state of a Raft cluster at the selected event or time. Each peer has a row,
//! with its Raft variables beside its log.

mod logs;

use std::sync::Arc;

use eframe::egui::{
    Align, Align2, FontId, Galley, Id, Label, Layout, Rect, RichText, ScrollArea, Sense, Ui, WidgetInfo,
    accesskit::Role, pos2, vec2,
};
use peerscope_detect::facts::cluster::{ClusterState, Row};
use peerscope_detect::finding::Severity;
use peerscope_report::report::escape::{clip, escape};
use peerscope_report::report::state::heading;

use self::logs::{CHAR_WIDTH, ENTRY_HEIGHT, FONT, HEADER_HEIGHT, ROW_HEIGHT};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::lane::Look;
use crate::render::colors::Palette;

/// The height of the title and the panel's margins, in points.
const TITLE_HEIGHT: f32 = 28.0;
/// More peers than this need scrolling.
const MAX_ROWS: usize = 7;
/// Longer names are clipped.
const MAX_NAME: usize = 16;
/// A narrower panel has no legend, and only marks and tooltips for the indexes.
const NARROW: f32 = 700.0;
/// A wider panel has a column for every index.
const WIDE: f32 = 1150.0;
const GAP: f32 = 8.0;

/// What the panel shows in one frame.
pub struct Content {
    cluster: ClusterState,
    /// The visible ones of [`Row::fields`], each with its width.
    fields: Vec<(usize, f32)>,
}

impl Content {
    /// The content for the width of `ui`; `None` if there is no Raft state at the cursor.
    pub fn new(ui: &Ui, state: &State, loaded: &Loaded) -> Option<Content> {
        let width = ui.available_width() - 4.0 * GAP;
        // The logs get the room that the fields leave, which is usually the same as in the last frame.
        let id = Id::unique("cluster log width");
        let guess = ui.data(|data| data.get_temp(id)).unwrap_or(0);
        let cluster = state.cluster_state(loaded, guess)?;
        let texts: Vec<_> = cluster.rows.iter().map(texts).collect();
        let measure = |text: &str| layout(ui, text).size().x;
        let fields = Row::HEADINGS.iter().enumerate().filter_map(|(field, heading)| {
            // Reserving room for the usual values keeps the logs still while the cursor moves.
            let reserved = match *heading {
                "commit" if width < NARROW => return None,
                "applied" | "next" | "match" if width < WIDE => return None,
                "role" => "candidate, disconnected",
                "persisted" => "00/0/000*",
                heading => heading,
            };
            Some((field, texts.iter().map(|row| measure(&row[field])).fold(measure(reserved), f32::max).ceil() + GAP))
        });
        let fields: Vec<_> = fields.collect();
        let chars = ((width - fields.iter().map(|(_, width)| width).sum::<f32>()) / CHAR_WIDTH) as usize;
        ui.data_mut(|data| data.insert_temp(id, chars));
        Some(Content { cluster: if chars == guess { cluster } else { state.cluster_state(loaded, chars)? }, fields })
    }
}

/// The height that the panel needs, in points.
pub fn height(content: Option<&Content>) -> f32 {
    TITLE_HEIGHT
        + content.map_or(0.0, |content| HEADER_HEIGHT + ROW_HEIGHT * content.cluster.rows.len().min(MAX_ROWS) as f32)
}

/// Shows the panel in `ui`.
pub fn show(ui: &mut Ui, content: Option<&Content>, loaded: &Loaded, commands: &mut Vec<Command>) {
    let Some(content @ Content { cluster, fields }) = content else {
        ui.weak(match loaded.is_outline() {
            true => "the cluster state is available once the trace has loaded",
            false => "no Raft state here: the cluster state needs role, term, log.append or commit events",
        });
        return;
    };
    ui.spacing_mut().item_spacing.y = 2.0;
    ui.allocate_ui_with_layout(vec2(ui.available_width(), 16.0), Layout::right_to_left(Align::Center), |ui| {
        if ui.available_width() >= NARROW {
            logs::legend(ui, cluster);
        }
        ui.with_layout(Layout::left_to_right(Align::Center), |ui| {
            let title = format!("Cluster {}", escape(&heading(loaded.run.trace(), cluster)));
            ui.add(Label::new(RichText::new(title).font(FontId::proportional(12.0)).strong()).truncate());
        });
    });
    ScrollArea::both().id_salt("cluster").auto_shrink(false).min_scrolled_height(0.0).show(ui, |ui| {
        let left: f32 = fields.iter().map(|(_, width)| width).sum();
        let right = cluster.columns.iter().map(|column| column.width).sum::<usize>() as f32 * CHAR_WIDTH + GAP;
        let (_, area) = ui.allocate_space(vec2(left + right, HEADER_HEIGHT + ROW_HEIGHT * cluster.rows.len() as f32));
        let (table, logs) = area.split_left_right_at_x(area.left() + left);
        show_fields(ui, content, table);
        logs::show(ui, cluster, loaded.run.trace(), logs, commands);
    });
}

/// Lays out text without a color, so that measuring and painting it share one cached layout.
fn layout(ui: &Ui, text: &str) -> Arc<Galley> {
    ui.painter().layout_no_wrap(text.into(), FONT, Palette::UNSET)
}

/// The row's fields, escaped, with its fault after its role.
fn texts(row: &Row) -> [String; 9] {
    let mut texts = row.fields().map(|text| clip(&escape(&text), 2 * MAX_NAME).into_owned());
    for name in &mut texts[..4] {
        *name = clip(name, MAX_NAME).into_owned();
    }
    if let Some(fault) = row.fault {
        texts[1] = if row.role.is_some() { format!("{}, {fault}", texts[1]) } else { fault.into() };
    }
    texts
}

fn show_fields(ui: &Ui, Content { cluster, fields }: &Content, area: Rect) {
    let (palette, painter) = (Palette::of(ui.visuals()), ui.painter());
    let columns =
        || fields.iter().scan(area.left(), |x, (field, width)| Some((*field, std::mem::replace(x, *x + width))));
    for (field, x) in columns() {
        painter.text(pos2(x, area.top() + 1.0), Align2::LEFT_TOP, Row::HEADINGS[field], FONT, palette.text_weak());
    }
    for (number, row) in cluster.rows.iter().enumerate() {
        let top = area.top() + HEADER_HEIGHT + ROW_HEIGHT * number as f32;
        let rect = Rect::from_x_y_ranges(area.left()..=area.right() - GAP / 2.0, top..=top + ENTRY_HEIGHT);
        if !ui.is_rect_visible(rect) {
            continue;
        }
        if cluster.leader == Some(number) {
            painter.rect_filled(rect, 2.0, palette.fill(Look::Follower, row.term.unwrap_or(0), 0).color);
        }
        let texts = texts(row);
        for (field, x) in columns() {
            let color = match Row::HEADINGS[field] {
                "role" if row.fault.is_some() => palette.point(Look::Fault),
                "persisted" if row.persisted.as_ref().is_some_and(|disk| disk.is_stale) => {
                    palette.severity(Severity::Warning)
                }
                _ => palette.text(),
            };
            let text = layout(ui, &texts[field]);
            painter.galley(pos2(x + 1.0, rect.center().y - text.size().y / 2.0), text, color);
        }
        let label = || {
            Row::HEADINGS.iter().zip(&texts).map(|(name, text)| format!("{name} {text}")).collect::<Vec<_>>().join(", ")
        };
        let response = ui.interact(rect, ui.scope_id().with(("peer", number)), Sense::hover());
        response.widget_info(|| WidgetInfo::labeled(Role::Label, true, label()));
        response.on_hover_ui(|ui| {
            ui.label(label());
            if let Some(index) = row.snapshot {
                ui.label(format!("snapshot up to index {index}"));
            }
            ui.weak("persisted: term/vote/last index; * differs from the current values");
        });
    }
}

//! Draws each peer's log as chips of the form term×count. A line marks the first index at which two logs differ, and
//! the chips right after it are the last to be folded, however long the logs are.

use std::ops::RangeInclusive;

use eframe::egui::accesskit::Role;
use eframe::egui::{Align2, CursorIcon, FontId, Rect, Sense, Stroke, StrokeKind, Ui, WidgetInfo, vec2};
use peerscope_detect::facts::cluster::{ClusterState, Row, RunTerm, TermRun};

use super::{HEADINGS, picker, put, row_of};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::render::colors::Palette;

const FONT: FontId = FontId::monospace(11.0);
/// The space around the text of a chip, between two chips, and at each side of the line of the divergence, in points.
const PADDING: f32 = 3.0;
const GAP: f32 = 3.0;
const BESIDE_LINE: f32 = 4.0;
/// The entries before the divergence get at least this share of the width, if they need it.
const COMMON_SHARE: f32 = 0.3;

/// Some consecutive entries of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Chip {
    indexes: RangeInclusive<u64>,
    kind: ChipKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ChipKind {
    /// Chips that did not fit are folded into one whose term is skipped.
    Entries(RunTerm),
    Snapshot,
}

impl Chip {
    fn label(&self) -> String {
        let count = (self.indexes.end() - self.indexes.start()).saturating_add(1);
        match self.kind {
            ChipKind::Entries(RunTerm::Known(term)) => format!("{term}×{count}"),
            ChipKind::Entries(RunTerm::Unknown) => format!("?×{count}"),
            ChipKind::Snapshot => format!("S×{count}"),
            ChipKind::Entries(RunTerm::Skipped) => format!("…{count}"),
        }
    }

    fn describe(&self) -> String {
        let entries = match (self.indexes.start(), self.indexes.end()) {
            (first, last) if first == last => format!("entry {first}"),
            (first, last) => format!("entries {first} to {last}"),
        };
        match self.kind {
            ChipKind::Entries(RunTerm::Known(term)) => format!("{entries} of term {term}"),
            ChipKind::Entries(RunTerm::Unknown) => format!("{entries}, term not recorded"),
            ChipKind::Snapshot => format!("{entries} in a snapshot"),
            ChipKind::Entries(RunTerm::Skipped) => entries,
        }
    }

    /// Its width with the gap after it, for a font whose characters are `char_width` wide.
    fn width(&self, char_width: f32) -> f32 {
        (self.label().chars().count() as f32 * char_width).ceil() + 2.0 * PADDING + GAP
    }
}

fn width(chips: &[Chip], char_width: f32) -> f32 {
    chips.iter().map(|chip| chip.width(char_width)).sum()
}

/// Folds as few chips as needed into one so that all fit into `room`. The first `kept` stay, and the oldest go first.
fn fit(chips: &mut Vec<Chip>, kept: usize, room: f32, char_width: f32) {
    if chips.len() < kept + 2 || width(chips, char_width) <= room {
        return;
    }
    let first = *chips[kept].indexes.start();
    let folded = |last: &Chip| Chip { indexes: first..=*last.indexes.end(), kind: ChipKind::Entries(RunTerm::Skipped) };
    let mut used = width(&chips[..kept], char_width);
    let mut end = chips.len();
    while end > kept + 2 {
        used += chips[end - 1].width(char_width);
        if used + folded(&chips[end - 2]).width(char_width) > room {
            break;
        }
        end -= 1;
    }
    let fold = folded(&chips[end - 1]);
    chips.splice(kept..end, [fold]);
}

/// The logs of a cluster.
pub(super) struct Logs<'a> {
    pub(super) cluster: &'a ClusterState,
    pub(super) state: &'a State,
    pub(super) loaded: &'a Loaded,
}

impl Logs<'_> {
    /// Paints the heading at the top of `area`, and a log in each row.
    pub(super) fn show(&self, ui: &Ui, area: Rect, commands: &mut Vec<Command>) {
        let cluster = self.cluster;
        let palette = Palette::of(ui.visuals());
        let what = if cluster.diverges_within_term() { "commands differ" } else { "logs diverge" };
        let heading = match cluster.divergence {
            Some(index) => format!("{what} at {index} (term×entries)"),
            None => "log (term×entries)".into(),
        };
        put(ui, area.with_max_y(area.top() + HEADINGS), &heading, palette.text_weak());

        let char_width = ui.painter().layout_no_wrap("0".repeat(10), FONT, Palette::UNSET).size().x / 10.0;
        let most = (area.width() / (3.0 * char_width + 2.0 * PADDING + GAP)) as usize;
        let mut logs = Vec::from_iter(cluster.rows.iter().map(|row| self.chips(row, most)));
        let widest = |logs: &[[Vec<Chip>; 2]], side: usize| {
            logs.iter().map(|log| width(&log[side], char_width)).fold(0.0, f32::max)
        };
        let room = area.width() - 2.0 * BESIDE_LINE;
        let common_room = (room - widest(&logs, 1)).max(room * COMMON_SHARE);
        logs.iter_mut().for_each(|[common, _]| fit(common, 0, common_room, char_width));
        let common_width = widest(&logs, 0);
        for [_, divergent] in &mut logs {
            fit(divergent, 1, room - common_width, char_width);
            // Only a very narrow table also folds the chip at the divergence.
            fit(divergent, 0, room - common_width, char_width);
        }
        let line = area.left() + common_width - GAP + BESIDE_LINE;
        if cluster.divergence.is_some() {
            ui.painter().vline(line.round(), area.top() + HEADINGS..=area.bottom(), (1.5, palette.text_strong()));
        }

        for (number, (row, log)) in cluster.rows.iter().zip(&logs).enumerate() {
            let place = row_of(area, number).shrink2(vec2(0.0, 1.5));
            for (chips, mut x) in log.iter().zip([area.left(), line + BESIDE_LINE]) {
                for chip in chips {
                    let rect = place.with_min_x(x.round()).with_max_x((x + chip.width(char_width) - GAP).round());
                    // A clipped label would show a wrong count.
                    if rect.right() <= area.right() + PADDING {
                        self.chip(ui, row, chip, rect, commands);
                    }
                    x += chip.width(char_width);
                }
            }
        }
    }

    /// Returns the chips of a log before the divergence, and those from it on. About `most` fit into a row.
    fn chips(&self, row: &Row, most: usize) -> [Vec<Chip>; 2] {
        let snapshot = row.snapshot.map(|last| Chip { indexes: 1..=last, kind: ChipKind::Snapshot });
        let runs = self.loaded.run.facts(|facts| self.cluster.runs(facts, row, most));
        let chip = |run: TermRun| Chip { indexes: run.first..=run.last, kind: ChipKind::Entries(run.term) };
        let is_common = |chip: &Chip| self.cluster.divergence.is_none_or(|index| *chip.indexes.end() < index);
        let (common, divergent) = snapshot.into_iter().chain(runs.into_iter().map(chip)).partition(is_common);
        [common, divergent]
    }

    fn chip(&self, ui: &Ui, row: &Row, chip: &Chip, rect: Rect, commands: &mut Vec<Command>) {
        let palette = Palette::of(ui.visuals());
        let response = ui.interact(rect, ui.scope_id().with(("chip", row.peer, chip.indexes.start())), Sense::click());
        let label = || format!("{}: {}", names::peer(self.loaded.run.trace(), row.peer), chip.describe());
        response.widget_info(|| WidgetInfo::labeled(Role::Button, true, label()));
        let is_marked = match self.state.selected_index() {
            Some(index) => chip.indexes.contains(&index),
            None => self.state.finding.is_some() && self.cluster.focus.iter().any(|it| chip.indexes.contains(it)),
        };
        let ground = if response.hovered() { palette.hovered() } else { palette.panel() };
        let border = if is_marked { Stroke::new(1.5, palette.accent()) } else { Stroke::new(1.0, palette.border()) };
        ui.painter().rect(rect, 3.0, ground, border, StrokeKind::Inside);
        ui.painter().text(rect.center(), Align2::CENTER_CENTER, chip.label(), FONT, palette.text());
        picker::offer(&response, self, row, &chip.indexes, commands);
        response.on_hover_cursor(CursorIcon::PointingHand).on_hover_ui(|ui| drop(ui.label(label())));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_chips_are_folded_and_no_entry_is_dropped() {
        let fitted = |kept: usize, room: f32| {
            let chip =
                |term: u64| Chip { indexes: 2 * term - 1..=2 * term, kind: ChipKind::Entries(RunTerm::Known(term)) };
            let mut chips = Vec::from_iter((1..=5).map(chip));
            fit(&mut chips, kept, room, 10.0);
            Vec::from_iter(chips.iter().map(Chip::label)).join(" ")
        };
        assert_eq!(fitted(0, 195.0), "1×2 2×2 3×2 4×2 5×2");
        assert_eq!(fitted(0, 110.0), "…6 4×2 5×2");
        assert_eq!(fitted(1, 110.0), "1×2 …6 5×2");
        assert_eq!(fitted(0, 0.0), "…10");
    }
}

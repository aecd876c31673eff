//! Divides the window below the bar among the parts of the screen, and lets the user drag the two dividers.
//!
//! No place depends on the selection, so a click moves nothing. The findings take their column from the right end of
//! the timeline, so no lane and no tab moves when the check ends.

use eframe::egui::{CursorIcon, Id, Rect, Sense, Ui, Vec2};

use crate::control::command::Command;
use crate::control::state::State;
use crate::control::tab::Tab;
use crate::render::colors::Palette;

/// The least and the greatest share of the height that the timeline has until the user drags its divider.
const TIMELINE_SHARE: (f32, f32) = (0.44, 0.56);
/// The share of the width that the tabs have until then.
const TABS_SHARE: f32 = 0.6;
/// A dragged divider leaves each side at least this share.
const LEAST_SHARE: f32 = 0.15;
/// The share of the width that the findings have, and their greatest width in points.
const FINDINGS_SHARE: f32 = 0.26;
const WIDEST_FINDINGS: f32 = 420.0;
/// How far from a divider the pointer can grab it, in points.
const GRIP: f32 = 3.0;

/// The areas of the screen's parts.
pub(super) struct Places {
    whole: Rect,
    /// An enlarged tab covers it.
    pub(super) timeline: Rect,
    pub(super) findings: Option<Rect>,
    pub(super) tabs: Rect,
    /// The state at the cursor, and the answer to the last click. A comparison covers them.
    pub(super) side: Option<Rect>,
}

impl Places {
    pub(super) fn new(whole: Rect, state: &State, has_findings: bool) -> Places {
        let (least, most) = TIMELINE_SHARE;
        let fitting = (state.wanted_height / whole.height().max(1.0)).clamp(least, most);
        let height = whole.height() * state.settings.timeline_share.map_or(fitting, from_permille);
        let (upper, lower) = whole.split_top_bottom_at_y((whole.top() + height).round());
        let column = (whole.right() - (whole.width() * FINDINGS_SHARE).min(WIDEST_FINDINGS)).round();
        let findings = has_findings.then(|| upper.with_min_x(column));
        let timeline = if has_findings { upper.with_max_x(column) } else { upper };
        // The two diagrams of a comparison need the width of the window.
        let (tabs, side) = match (state.is_enlarged, state.tab == Tab::Comparison) {
            (true, _) if has_findings => (whole.with_max_x(column), Some(lower.with_min_x(column))),
            (true, false) => (whole.with_max_x(column), Some(whole.with_min_x(column))),
            (true, true) => (whole, None),
            (false, true) => (lower, None),
            (false, false) => {
                let width = whole.width() * state.settings.tabs_share.map_or(TABS_SHARE, from_permille);
                let (tabs, side) = lower.split_left_right_at_x((whole.left() + width).round());
                (tabs, Some(side))
            }
        };
        Places { whole, timeline, findings, tabs, side }
    }

    /// Draws the lines between the parts. Call it after their contents, so that the dividers get the pointer.
    pub(super) fn dividers(&self, ui: &Ui, is_draggable: bool, commands: &mut Vec<Command>) {
        let line = (1.0, Palette::of(ui.visuals()).border());
        for part in [self.findings, self.side].into_iter().flatten() {
            ui.painter().vline(part.left(), part.y_range(), line);
        }
        for part in [Some(self.tabs), self.side].into_iter().flatten() {
            ui.painter().hline(part.x_range(), part.top(), line);
        }
        if !is_draggable {
            return;
        }
        let across = Rect::from_x_y_ranges(self.whole.x_range(), self.tabs.top()..=self.tabs.top());
        if let Some(share) = self.dragged(ui, across, CursorIcon::ResizeVertical) {
            commands.push(Command::ResizeTimeline(to_permille(share.y)));
        }
        let Some(side) = self.side else { return };
        if let Some(share) = self.dragged(ui, side.with_max_x(side.left()), CursorIcon::ResizeHorizontal) {
            commands.push(Command::ResizeTabs(to_permille(share.x)));
        }
    }

    /// Where the user drags the divider along `line` to, as a share of the width and of the height.
    fn dragged(&self, ui: &Ui, line: Rect, icon: CursorIcon) -> Option<Vec2> {
        let id = Id::unique(("divider", icon as usize));
        let grip = ui.interact(line.expand(GRIP), id, Sense::DRAG).on_hover_cursor(icon);
        if grip.hovered() || grip.dragged() {
            ui.painter().rect_filled(line.expand(1.0), 0.0, Palette::of(ui.visuals()).accent());
        }
        let pointer = grip.interact_pointer_pos().filter(|_| grip.drag_delta() != Vec2::ZERO)?;
        Some((pointer - self.whole.min) / self.whole.size())
    }
}

fn from_permille(share: u16) -> f32 {
    (f32::from(share) / 1000.0).clamp(LEAST_SHARE, 1.0 - LEAST_SHARE)
}

fn to_permille(share: f32) -> u16 {
    (share * 1000.0).round() as u16
}

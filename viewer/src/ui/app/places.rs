//! Chooses the positions and sizes of the panels from the size of the window.
//!
//! The timeline has priority, so the findings and the details share one column unless the window is very wide. Panel
//! sizes that the user chose in a large window come back when the window is large again.

use eframe::egui::{Panel, Ui};

/// In a window narrower than this many points, side panels are limited so that the timeline keeps over half the width.
const NARROW: f32 = 1200.0;
/// In a narrower window, the findings and the details share one column.
const ONE_COLUMN: f32 = 1800.0;
/// In a shorter window, the bottom panels are smaller.
const LOW: f32 = 700.0;
/// A window at least this tall can spare a line for a notice.
const TALL: f32 = 800.0;
/// The share of a narrow window that a side panel takes, and of a short window that the event table takes.
const COLUMN: f32 = 0.3;
const EVENTS: f32 = 0.22;
/// The share of the window's height that the source pane takes, unless it is resized.
const SOURCE: f32 = 0.36;
/// The same for the twin of a flaky failure.
const TWIN: f32 = 0.28;
/// The minimum panel sizes, in points.
const LEAST_WIDTH: f32 = 150.0;
const LEAST_HEIGHT: f32 = 80.0;
/// The default panel sizes in a large window, in points.
const WIDTH: f32 = 330.0;
const HEIGHT_OF_EVENTS: f32 = 220.0;

/// The panel layout for one window size.
#[derive(Clone, Copy, Debug)]
pub(super) struct Places {
    width: f32,
    height: f32,
}

impl Places {
    /// The layout for the window that contains `ui`.
    pub(super) fn of(ui: &Ui) -> Places {
        let window = ui.ctx().content_rect();
        Places { width: window.width(), height: window.height() }
    }

    /// Whether the findings and the details are stacked in one column.
    pub(super) fn is_one_column(self) -> bool {
        self.width < ONE_COLUMN
    }

    /// Whether the window can spare a line for a notice.
    pub(super) fn is_tall(self) -> bool {
        self.height >= TALL
    }

    /// The findings, at the left.
    pub(super) fn findings(self) -> Panel {
        self.at(Panel::left, ["findings", "findings, narrow"])
    }

    /// The details, at the right.
    pub(super) fn details(self) -> Panel {
        self.at(Panel::right, ["details", "details, narrow"])
    }

    /// The column with both the findings and the details, at the left.
    pub(super) fn column(self) -> Panel {
        self.at(Panel::left, ["column", "column, narrow"])
    }

    /// The table of events, at the bottom.
    pub(super) fn events(self) -> Panel {
        if self.height < LOW {
            let most = (self.height * EVENTS).max(LEAST_HEIGHT);
            return Panel::bottom("events, low").resizable(true).default_size(most).size_range(LEAST_HEIGHT..=most);
        }
        let most = (self.height * 0.6).max(LEAST_HEIGHT);
        Panel::bottom("events").resizable(true).default_size(HEIGHT_OF_EVENTS).size_range(LEAST_HEIGHT..=most)
    }

    /// The bottom panel while it contains source text, which needs more lines than the tables do.
    pub(super) fn source(self) -> Panel {
        let (id, most) = if self.height < LOW { ("source, low", SOURCE) } else { ("source", 0.7) };
        let [size, most] = [SOURCE, most].map(|share| (self.height * share).max(LEAST_HEIGHT));
        Panel::bottom(id).resizable(true).default_size(size).size_range(LEAST_HEIGHT..=most)
    }

    /// The failing and the passing run, below the timeline.
    pub(super) fn twin(self) -> Panel {
        let (id, most) = if self.height < LOW { ("twin, low", TWIN) } else { ("twin", 0.7) };
        let [size, most] = [TWIN, most].map(|share| (self.height * share).max(LEAST_HEIGHT));
        Panel::bottom(id).resizable(true).default_size(size).size_range(LEAST_HEIGHT..=most)
    }

    /// A panel below the timeline that has `others` panels to its left.
    pub(super) fn beside(ui: &Ui, name: &'static str, others: usize) -> Panel {
        let width = ui.available_width();
        let most = (width * 0.8 / others as f32).max(LEAST_WIDTH);
        let size = width * 1.1 / (others + 1) as f32;
        Panel::right(name).resizable(true).default_size(size).size_range(LEAST_WIDTH..=most)
    }

    /// A side panel. It has a different id in a narrow window, so that shrinking there does not overwrite its saved
    /// size.
    fn at(self, side: fn(&'static str) -> Panel, names: [&'static str; 2]) -> Panel {
        if self.width < NARROW {
            let most = (self.width * COLUMN).clamp(LEAST_WIDTH, WIDTH);
            return side(names[1]).default_size(most).size_range(LEAST_WIDTH..=most);
        }
        let most = (self.width * 0.35).max(LEAST_WIDTH);
        side(names[0]).default_size(WIDTH).size_range(LEAST_WIDTH..=most)
    }
}

/// Shows a panel whose size does not depend on its content. Otherwise short text in an early frame would narrow it
/// permanently, and long text could widen it.
pub(super) fn whole(panel: Panel, ui: &mut Ui, content: impl FnOnce(&mut Ui)) {
    panel.show(ui, |ui| {
        let area = ui.available_rect_before_wrap();
        ui.expand_to_include_rect(area);
        content(ui);
    });
}

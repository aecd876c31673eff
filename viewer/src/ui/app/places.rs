//! Chooses the positions and sizes of the panels from the size of the window.
//!
//! The timeline has priority, so the findings and the details share one column unless the window is very wide. Panel
//! sizes that the user chose in a large window come back when the window is large again.

use eframe::egui::{Frame, Id, Panel, Ui};

/// Narrower windows (points) leave the timeline more than half of their width.
const NARROW: f32 = 1200.0;
/// Narrower ones have room for one column beside the timeline.
const ONE_COLUMN: f32 = 1800.0;
/// Lower ones have a lower table.
const LOW: f32 = 700.0;
/// Higher ones can spare a line for a notice.
const TALL: f32 = 800.0;
/// The most that the findings take of their column, unless they are resized.
const FINDINGS: f32 = 0.38;
/// The shares of a narrow or low window that a column and the table take.
const COLUMN: f32 = 0.3;
const EVENTS: f32 = 0.22;
/// The share of the window's height that the source pane takes, unless it is resized.
const SOURCE: f32 = 0.36;
/// The least sizes, in points.
const LEAST_WIDTH: f32 = 150.0;
const LEAST_HEIGHT: f32 = 80.0;
/// Sizes in a window that is large enough for them, in points.
const WIDTH: f32 = 330.0;
const HEIGHT_OF_EVENTS: f32 = 220.0;

/// The places of the panels in a window.
#[derive(Clone, Copy, Debug)]
pub(super) struct Places {
    width: f32,
    height: f32,
}

impl Places {
    /// Those in the window that `ui` fills.
    pub(super) fn of(ui: &Ui) -> Places {
        let window = ui.ctx().content_rect();
        Places { width: window.width(), height: window.height() }
    }

    /// Whether findings and details stand one above the other.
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

    /// Both, at the left.
    pub(super) fn column(self) -> Panel {
        self.at(Panel::left, ["column", "column, narrow"])
    }

    /// The findings above the details. `needed` gives the height of their list at a width.
    pub(super) fn findings_above(self, needed: impl Fn(f32) -> f32) -> Panel {
        let height = needed(WIDTH).min(self.height * FINDINGS);
        let most = (self.height * 0.8).max(LEAST_HEIGHT);
        // A panel keeps its first size, so a list of another length needs another id.
        let panel = Panel::top(Id::unique(("findings above", height as u32))).frame(Frame::NONE);
        panel.resizable(true).default_size(height).size_range(LEAST_HEIGHT..=most)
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

    /// The same place while it holds source text, which needs more lines than the tables do.
    pub(super) fn source(self) -> Panel {
        let (id, most) = if self.height < LOW { ("source, low", SOURCE) } else { ("source", 0.7) };
        let [size, most] = [SOURCE, most].map(|share| (self.height * share).max(LEAST_HEIGHT));
        Panel::bottom(id).resizable(true).default_size(size).size_range(LEAST_HEIGHT..=most)
    }

    /// One of the panels below the timeline, with so many others at its left.
    pub(super) fn beside(ui: &Ui, name: &'static str, others: usize) -> Panel {
        let width = ui.available_width();
        let most = (width * 0.8 / others as f32).max(LEAST_WIDTH);
        let size = width * 1.1 / (others + 1) as f32;
        Panel::right(name).resizable(true).default_size(size).size_range(LEAST_WIDTH..=most)
    }

    /// A panel beside the timeline. In a narrow window it is another one, so that what it has to give up there is not
    /// remembered.
    fn at(self, side: fn(&'static str) -> Panel, names: [&'static str; 2]) -> Panel {
        if self.width < NARROW {
            let most = (self.width * COLUMN).clamp(LEAST_WIDTH, WIDTH);
            return side(names[1]).default_size(most).size_range(LEAST_WIDTH..=most);
        }
        let most = (self.width * 0.35).max(LEAST_WIDTH);
        side(names[0]).default_size(WIDTH).size_range(LEAST_WIDTH..=most)
    }
}

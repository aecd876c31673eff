//! Defines all colors and fill patterns of the light and dark themes. No other part of the viewer names a color.
//!
//! Tests enforce these rules:
//!
//! - Text in a block has a contrast of at least 4.5:1 with everything under it, including the pattern's lines.
//! - Color means role, and roles also differ in lightness, so that they can be told apart without color.
//! - Red means a failure or a loss, and nothing else.

mod marks;
mod style;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use eframe::egui::Color32;
use eframe::egui::ecolor::linear_f32_from_gamma_u8;

use peerscope_detect::finding::Severity;

pub use self::style::install;
use crate::data::lane::Look;

/// A block's fill pattern, which ensures that no meaning depends on color alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Pattern {
    /// A solid fill.
    Plain,
    /// Slanted lines.
    Slanted,

    /// An outline only.
    Hollow,
    /// An outline with slanted lines inside.
    Hatched,
}

/// How a block is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fill {
    /// Its colour.
    pub color: Color32,
    /// Its outline, where it has one.
    pub outline: Option<Color32>,
    /// Its pattern.
    pub pattern: Pattern,
    /// The color of the pattern's lines. It is `color` shifted away from `text`, so that text stays legible.
    pub lines: Color32,
    /// The color of the block's label.
    pub text: Color32,
}

/// The colours of one theme.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Palette {
    /// Whether this is the dark theme.
    pub dark: bool,
}

const fn rgb(hex: u32) -> Color32 {
    Color32::from_rgb((hex >> 16) as u8, (hex >> 8) as u8, hex as u8)
}

/// The colors of the locks in a story, used cyclically, in the dark theme and in the light theme.
const LOCKS: [(Color32, Color32); 5] = [
    (rgb(0x45C9A5), rgb(0x0C7358)), // teal
    (rgb(0xEE8BCB), rgb(0xAD2F82)), // pink
    (rgb(0xB09CFF), rgb(0x6A4BD0)), // violet
    (rgb(0x6FD3E8), rgb(0x0B6A80)), // cyan
    (rgb(0x9CCB5A), rgb(0x4B7012)), // lime
];

impl Palette {
    /// The color of text that gets its color when it is painted.
    pub(crate) const UNSET: Color32 = Color32::PLACEHOLDER;

    /// The dark palette, or the light one.
    pub const fn new(dark: bool) -> Palette {
        Palette { dark }
    }

    /// The fill for a block. Looks that the legend explains together share one, and their labels tell them apart.
    pub fn fill(&self, look: Look) -> Fill {
        use Look::*;
        let plain = |dark: u32, light: u32| self.block(self.pick(rgb(dark), rgb(light)), 1.0, Pattern::Plain);
        let violet = self.pick(rgb(0xA98BF5), rgb(0x7A4FD6));
        match look {
            Leader => plain(0x2C6BDF, 0x1F66E0),
            Candidate | PreCandidate => plain(0xE5B54B, 0xEFB53A).outlined(self.pick(rgb(0xF3D283), rgb(0xCE961C))),
            Follower | Learner | NoLeader | Alive | Phase | Unreliable => plain(0x272C35, 0xE9ECF1),
            Down | OtherRole | Sleeps | OperationUnclear => {
                self.empty(self.pick(rgb(0x59616F), rgb(0xB4BBC6)), Pattern::Hollow)
            }
            Polled | Tasks | Stored | Value | Operation | Step | Fault => plain(0x3B4351, 0xCFD5DE),
            WaitsForReply | WaitsForTask | WaitsForOther | WaitToSend | WaitToReceive => plain(0x3F3760, 0xDAD0F5),
            WaitsForLock | Queue => self.block(violet, 1.0, Pattern::Plain),
            // Nearly all holds delay nobody, so they are paler than those that do.
            Held | HeldShared => plain(0x254D40, 0xBEDDCC),
            HeldContended => plain(0x2C7058, 0x9FD8BC).outlined(violet),
            Failed | HeldByTwo | TwoLeaders => self.block(self.loss(), 0.25, Pattern::Plain).outlined(self.loss()),
            Lost => self.block(self.loss(), self.pick(0.6, 0.5), Pattern::Plain),
            Missing => self.empty(self.pick(rgb(0x6E7683), rgb(0x949BA8)), Pattern::Hatched),
            Sent | Vote | Log | Term | Line | ReplyUsed | Invariant | Read | Write | Other => plain(0x7F899A, 0x838D9C),
        }
    }

    /// The color of a failure or a loss.
    pub fn loss(&self) -> Color32 {
        self.severity(Severity::Error)
    }

    /// The color of the lock with this number in a story.
    pub fn lock(&self, number: usize) -> Color32 {
        let (dark, light) = LOCKS[number % LOCKS.len()];
        self.pick(dark, light)
    }

    /// The colour of a severity.
    pub fn severity(&self, severity: Severity) -> Color32 {
        match severity {
            Severity::Error => self.pick(rgb(0xFF6963), rgb(0xC21B27)),
            Severity::Warning => self.pick(rgb(0xF2B33D), rgb(0x895500)),
            Severity::Info => self.pick(rgb(0x64AEFF), rgb(0x0B64C0)),
        }
    }

    /// Text that reports a granted vote or a commit.
    pub fn success(&self) -> Color32 {
        self.pick(rgb(0x5BCB7B), rgb(0x15702F))
    }

    /// The background of a chip or a card of this severity. [`Palette::text`] and [`Palette::severity`] are legible on
    /// it.
    pub fn severity_background(&self, severity: Severity) -> Color32 {
        mix(self.panel(), self.severity(severity), self.pick(0.16, 0.1))
    }

    /// The colors of a numbered witness marker: its disc and its number.
    pub fn witness(&self, severity: Severity) -> (Color32, Color32) {
        let disc = match severity {
            Severity::Error => rgb(0xC9202C),
            Severity::Warning => rgb(0x8F5A00),
            Severity::Info => rgb(0x0B5CB3),
        };
        (disc, Color32::WHITE)
    }

    /// The color of an arrow, which is stronger if it belongs to the selection.
    pub fn message(&self, is_selected: bool) -> Color32 {
        if is_selected { self.text_strong() } else { self.text_weak() }
    }

    /// The color of the lines between tasks: spawns, wakeups and handoffs.
    pub fn tie(&self) -> Color32 {
        self.pick(rgb(0xB4C39A), rgb(0x55663A))
    }

    /// The background of the lanes.
    pub fn background(&self) -> Color32 {
        self.pick(rgb(0x14161B), rgb(0xFFFFFF))
    }

    /// The background of panels, the gutter and the menu bar.
    pub fn panel(&self) -> Color32 {
        self.pick(rgb(0x1B1E25), rgb(0xF6F7F9))
    }

    /// The background of group headings, chips and buttons.
    pub fn raised(&self) -> Color32 {
        self.pick(rgb(0x252A33), rgb(0xE9ECF1))
    }

    /// The background of the widget under the pointer.
    pub fn hovered(&self) -> Color32 {
        self.pick(rgb(0x303643), rgb(0xDDE3EC))
    }

    /// The color of the lines between lanes.
    pub fn separator(&self) -> Color32 {
        self.pick(rgb(0x262A32), rgb(0xE6E9EE))
    }

    /// The border color of panels and cards.
    pub fn border(&self) -> Color32 {
        self.pick(rgb(0x343A46), rgb(0xCDD3DC))
    }

    /// The color of normal text.
    pub fn text(&self) -> Color32 {
        self.pick(rgb(0xD9DEE7), rgb(0x1F2630))
    }

    /// The color of emphasized text.
    pub fn text_strong(&self) -> Color32 {
        self.pick(rgb(0xFFFFFF), rgb(0x0A0E14))
    }

    /// The color of secondary text.
    pub fn text_weak(&self) -> Color32 {
        self.pick(rgb(0x9BA5B6), rgb(0x566070))
    }

    /// The color of the selection's outline and cursor line.
    pub fn selection(&self) -> Color32 {
        self.pick(rgb(0xFFFFFF), rgb(0x0A0E14))
    }

    /// The background of the selected row in lists and tables.
    pub fn selection_background(&self) -> Color32 {
        self.pick(rgb(0x233A57), rgb(0xD3E4FB))
    }

    /// The overlay that dims the part of the overview that is out of view.
    pub fn veil(&self) -> Color32 {
        let [r, g, b, _] = self.panel().to_array();
        Color32::from_rgba_unmultiplied(r, g, b, 165)
    }

    /// The color of links, and of the frame around the visible range in the overview.
    pub fn accent(&self) -> Color32 {
        self.pick(rgb(0x6FB1FF), rgb(0x1A66C9))
    }

    /// The overlay on a time range that is being marked.
    pub fn range(&self) -> Color32 {
        let [r, g, b, _] = self.accent().to_array();
        Color32::from_rgba_unmultiplied(r, g, b, 46)
    }

    /// The color of bookmark flags.
    pub fn bookmark(&self) -> Color32 {
        self.pick(rgb(0x5FD6C1), rgb(0x0B7A69))
    }

    /// The color of the activity histogram in the overview.
    pub fn density(&self) -> Color32 {
        self.pick(rgb(0x3A4250), rgb(0xD3D9E2))
    }

    /// The color of the hatching where events are missing. It is translucent, because it is drawn over blocks.
    pub fn hatch(&self) -> Color32 {
        self.pick(rgb(0x5A6270), rgb(0xA9B1BE)).gamma_multiply(0.75)
    }

    /// The translucent wash over a peer that is unavailable for this share of the time.
    pub fn shade(&self, coverage: f32) -> Color32 {
        self.background().gamma_multiply(0.64 * coverage)
    }

    /// `text` if its contrast on `ground` is at least 4.5:1; otherwise black or white, one of which always reaches
    /// that.
    pub fn legible(text: Color32, ground: Color32) -> Color32 {
        [text, Color32::WHITE].into_iter().find(|text| contrast(*text, ground) >= 4.5).unwrap_or(Color32::BLACK)
    }

    /// The line where the trace ends.
    pub fn end(&self) -> Color32 {
        self.pick(rgb(0x6E7789), rgb(0x7C8698))
    }

    /// The highlight under a hovered arrow, and around the blocks of a hovered lock.
    pub fn glow(&self) -> Color32 {
        self.pick(rgb(0xE8F1FF), rgb(0x10233F))
    }

    fn pick<T>(&self, dark: T, light: T) -> T {
        if self.dark { dark } else { light }
    }

    /// A block of `strength` (0 = the background, 1 = `color` itself), with text that is legible on it.
    fn block(&self, color: Color32, strength: f32, pattern: Pattern) -> Fill {
        let color = mix(self.background(), color, strength.min(1.0));
        let (ink, paper) = (rgb(0x0A0D12), Color32::WHITE);
        let (text, away) = if contrast(paper, color) >= contrast(ink, color) {
            (paper, Color32::BLACK)
        } else {
            (ink, Color32::WHITE)
        };
        Fill { color, outline: None, pattern, lines: mix(color, away, 0.3), text }
    }

    /// The fill of a block that has only an outline.
    fn empty(&self, line: Color32, pattern: Pattern) -> Fill {
        let color = self.background();
        Fill { color, outline: Some(line), pattern, lines: mix(color, line, 0.35), text: self.text() }
    }
}

impl Fill {
    fn outlined(mut self, outline: Color32) -> Fill {
        self.outline = Some(outline);
        self
    }
}

/// Blends the fraction `share` of `over` into `under`. Both must be opaque.
pub fn mix(under: Color32, over: Color32, share: f32) -> Color32 {
    let channel = |a: u8, b: u8| (f32::from(a) + (f32::from(b) - f32::from(a)) * share.clamp(0.0, 1.0) + 0.5) as u8;
    Color32::from_rgb(channel(under.r(), over.r()), channel(under.g(), over.g()), channel(under.b(), over.b()))
}

/// The WCAG contrast ratio of two opaque colors, from 1 to 21.
pub fn contrast(a: Color32, b: Color32) -> f32 {
    let (a, b) = (luminance(a), luminance(b));
    (a.max(b) + 0.05) / (a.min(b) + 0.05)
}

fn luminance(color: Color32) -> f32 {
    // Use a lookup table, because every block needs several luminances in every frame.
    static LINEAR: LazyLock<[f32; 256]> =
        LazyLock::new(|| std::array::from_fn(|channel| linear_f32_from_gamma_u8(channel as u8)));
    let linear = |channel: u8| LINEAR[usize::from(channel)];
    0.2126 * linear(color.r()) + 0.7152 * linear(color.g()) + 0.0722 * linear(color.b())
}

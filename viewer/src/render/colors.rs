//! Defines all colors and fill patterns of the light and dark themes. No other part of the viewer names a color.
//!
//! Tests enforce these rules:
//!
//! - Text in a block has a contrast of at least 4.5:1 with everything under it, including the pattern's lines.
//! - A message has a contrast of at least 3:1 with the background, even where it is faded.
//! - A Raft term has the same hue on every peer, so two leaders of one term look alike.
//! - Roles differ in intensity and pattern, not in hue.
//! - No information is conveyed by color alone.

mod marks;
mod style;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use eframe::egui::Color32;
use eframe::egui::ecolor::linear_f32_from_gamma_u8;
use peerscope_detect::facts::OutageKind;
use peerscope_detect::finding::Severity;

pub use self::style::install;
use crate::data::lane::Look;
use crate::data::scene::Fate;

/// A block's fill pattern, which ensures that no meaning depends on color alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Pattern {
    /// A solid fill.
    Plain,
    /// Slanted lines.
    Slanted,
    /// Dots.
    Dotted,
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
    /// The color of the pattern's lines and dots. It is `color` shifted away from `text`, so that text stays legible.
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

/// How a line is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Line {
    /// Its colour.
    pub color: Color32,
    /// Whether it is dashed.
    pub dashed: bool,
}

const fn rgb(hex: u32) -> Color32 {
    Color32::from_rgb((hex >> 16) as u8, (hex >> 8) as u8, hex as u8)
}

/// The colors of terms, used cyclically: a leader's color in the dark theme and in the light theme. Neighbors differ as
/// much as possible. The first ones, which most tests use, do not resemble a lock wait.
const TERMS: [(Color32, Color32); 8] = [
    (rgb(0x5CA9FF), rgb(0x1A66C9)), // blue
    (rgb(0xEE8BCB), rgb(0xAD2F82)), // pink
    (rgb(0x45C9A5), rgb(0x0C7358)), // teal
    (rgb(0xF5A04A), rgb(0xA8500A)), // orange
    (rgb(0xB09CFF), rgb(0x6A4BD0)), // violet
    (rgb(0xD8C551), rgb(0x786200)), // gold
    (rgb(0xF58F84), rgb(0xA83C33)), // salmon
    (rgb(0x9CCB5A), rgb(0x4B7012)), // lime
];
const NO_TERM: (Color32, Color32) = (rgb(0x9AA3B2), rgb(0x5A6474));

impl Palette {
    /// The color of text that gets its color when it is painted.
    pub(crate) const UNSET: Color32 = Color32::PLACEHOLDER;

    /// The dark palette, or the light one.
    pub const fn new(dark: bool) -> Palette {
        Palette { dark }
    }

    /// The fill for a block. Roles take the color of their term (0 if unknown), and queues get more intense with depth.
    pub fn fill(&self, look: Look, term: u64, depth: u8) -> Fill {
        match look {
            Look::Leader => {
                let color = self.term(term);
                self.block(color, 1.0, Pattern::Plain)
                    .outlined(self.pick(mix(color, Color32::WHITE, 0.6), mix(color, Color32::BLACK, 0.45)))
            }
            Look::Candidate => self.block(self.term(term), 0.48, Pattern::Slanted).outlined(self.term(term)),
            Look::PreCandidate => self.block(self.term(term), 0.36, Pattern::Dotted).outlined(self.term(term)),
            Look::Follower => self.block(self.term(term), 0.2, Pattern::Plain),
            Look::Learner => self.block(self.term(term), 0.12, Pattern::Dotted),
            Look::OtherRole => {
                self.block(self.term(term), 0.2, Pattern::Plain).outlined(mix(self.background(), self.term(term), 0.5))
            }
            Look::Down => self.empty(self.pick(rgb(0x8A93A3), rgb(0x6B7380)), Pattern::Hatched),
            Look::Tasks => self.block(self.term(0), 0.35, Pattern::Plain),
            Look::Alive => self.block(self.term(0), 0.16, Pattern::Plain),
            Look::Polled => self.block(self.term(0), 0.34, Pattern::Plain),
            Look::WaitsForLock => {
                self.block(self.pick(rgb(0xFF8A4D), rgb(0xE2570F)), self.pick(0.62, 0.5), Pattern::Slanted)
            }
            Look::WaitsForReply => {
                self.block(self.pick(rgb(0x8E8CFF), rgb(0x5B57D6)), self.pick(0.5, 0.32), Pattern::Plain)
            }
            Look::WaitsForTask => self.block(self.term(0), 0.42, Pattern::Dotted),
            Look::WaitsForOther => self.block(self.term(0), 0.36, Pattern::Slanted),
            Look::Sleeps => self.empty(self.pick(rgb(0x59616F), rgb(0xB4BBC6)), Pattern::Hollow),
            Look::Held => self.block(self.pick(rgb(0x4FB878), rgb(0x2E9C5C)), self.pick(0.62, 0.45), Pattern::Plain),
            Look::HeldContended => self
                .block(self.pick(rgb(0xF2CC45), rgb(0xF0C419)), self.pick(0.92, 0.85), Pattern::Slanted)
                .outlined(self.pick(rgb(0xFFE48A), rgb(0x9A7600))),
            Look::HeldShared => {
                self.block(self.pick(rgb(0x3FBFC4), rgb(0x158F95)), self.pick(0.55, 0.4), Pattern::Dotted)
            }
            Look::HeldByTwo => self
                .block(self.pick(rgb(0xB3202B), rgb(0xE0555E)), 1.0, Pattern::Slanted)
                .outlined(self.pick(rgb(0xFF8F8A), rgb(0x8A0F19))),
            Look::Queue => {
                let strength = 0.42 + 0.09 * f32::from(depth.clamp(1, 6));
                self.block(self.pick(rgb(0xF0605A), rgb(0xD8342C)), strength * self.pick(1.0, 0.72), Pattern::Plain)
            }
            // The label also lies over the background, because the block's height follows the queue length.
            Look::Stored => self.block(self.pick(rgb(0x6FB6E0), rgb(0x2F86BC)), self.pick(0.42, 0.3), Pattern::Plain),
            Look::WaitToSend => self.block(self.pick(rgb(0xFF8A4D), rgb(0xE2570F)), 0.8, Pattern::Slanted),
            Look::WaitToReceive => self.block(self.term(0), 0.42, Pattern::Dotted),
            Look::Value => self.block(self.pick(rgb(0xD9A6E8), rgb(0x9A4FB5)), self.pick(0.24, 0.28), Pattern::Plain),
            Look::Operation => {
                self.block(self.pick(rgb(0x58C4B4), rgb(0x12897A)), self.pick(0.5, 0.34), Pattern::Plain)
            }
            Look::OperationUnclear => self
                .block(self.pick(rgb(0x58C4B4), rgb(0x12897A)), self.pick(0.24, 0.14), Pattern::Slanted)
                .outlined(self.pick(rgb(0x58C4B4), rgb(0x12897A))),
            Look::Phase => self.block(self.pick(rgb(0x8FA4C4), rgb(0x6C82A6)), 0.3, Pattern::Plain),
            Look::Failed => self
                .block(self.pick(rgb(0x3C4350), rgb(0xD5D9E0)), 1.0, Pattern::Plain)
                .outlined(self.pick(rgb(0xE6E9EF), rgb(0x23272F))),
            Look::Fault => self
                .block(self.pick(rgb(0xF06A93), rgb(0xC72B5F)), self.pick(0.55, 0.4), Pattern::Slanted)
                .outlined(self.pick(rgb(0xFF9DBA), rgb(0xA51B4A))),
            // Labels of the marks below these lines are drawn on the plain background.
            Look::LogLength => self
                .block(self.pick(rgb(0x7BD0B4), rgb(0x0C7358)), self.pick(0.22, 0.18), Pattern::Plain)
                .outlined(self.pick(rgb(0x8FA3B3), rgb(0x6E7F8E))),
            Look::Committed => self
                .block(self.pick(rgb(0x7BD0B4), rgb(0x0C7358)), self.pick(0.5, 0.5), Pattern::Plain)
                .outlined(self.pick(rgb(0x7BD0B4), rgb(0x0C7358))),
            Look::Applied => self
                .block(self.pick(rgb(0xF4F7FA), rgb(0x10233F)), self.pick(0.9, 0.9), Pattern::Dotted)
                .outlined(self.pick(rgb(0xF4F7FA), rgb(0x10233F))),
            Look::Missing => self.empty(self.pick(rgb(0x6E7683), rgb(0x949BA8)), Pattern::Hatched),
            Look::Vote
            | Look::Log
            | Look::Term
            | Look::Line
            | Look::ReplyUsed
            | Look::Invariant
            | Look::Read
            | Look::Write
            | Look::Other => self.block(self.point(look), 1.0, Pattern::Plain),
        }
    }

    /// The colour of a term on every peer, at full strength; 0 = unknown.
    pub fn term(&self, term: u64) -> Color32 {
        let (dark, light) = match term.checked_sub(1) {
            None => NO_TERM,
            Some(index) => TERMS[(index % TERMS.len() as u64) as usize],
        };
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

    /// The colour of a message.
    pub fn fate(&self, fate: Fate) -> Color32 {
        self.message(fate, false).color
    }

    /// The lowest opacity at which a message keeps a contrast of 3:1 with the background, in both themes.
    pub(crate) fn legible_opacity(fate: Fate) -> f32 {
        if fate == Fate::Arrived { 0.7 } else { 0.85 }
    }

    /// How a message is drawn.
    pub fn message(&self, fate: Fate, is_reply: bool) -> Line {
        let color = match fate {
            Fate::Arrived => self.pick(rgb(0x9DB7DE), rgb(0x34558A)),
            Fate::Unknown => self.pick(rgb(0x8E8E8E), rgb(0x6E6E6E)),
            Fate::NotTaken => self.pick(rgb(0xA99B74), rgb(0x6B6148)),
            Fate::StaleTerm => self.pick(rgb(0xFF9A3D), rgb(0xB85400)),
            Fate::Late => self.pick(rgb(0xC9A227), rgb(0x7D6400)),
            Fate::Dropped => self.pick(rgb(0xB58CF5), rgb(0x7A3FC4)),
            Fate::Unanswered => self.pick(rgb(0xF07AE0), rgb(0xA3198F)),
        };
        Line { color, dashed: is_reply }
    }

    /// The colour of an event's mark: a small diamond or tick on its lane.
    pub fn point(&self, look: Look) -> Color32 {
        match look {
            Look::Vote => self.pick(rgb(0xC9B6FF), rgb(0x6A4BD0)),
            Look::Log => self.pick(rgb(0x7BD0B4), rgb(0x0C7358)),
            Look::Term => self.pick(rgb(0xFFD28A), rgb(0x8F5A00)),
            Look::ReplyUsed => self.pick(rgb(0xFFB08A), rgb(0xA8430A)),
            Look::Invariant => self.pick(rgb(0x9DDCFF), rgb(0x0B5CB3)),
            Look::Read => self.pick(rgb(0x8CC4E8), rgb(0x1F6D9C)),
            Look::Write => self.pick(rgb(0xE3A8F5), rgb(0x8A2FA8)),
            Look::Failed => self.pick(rgb(0xE6E9EF), rgb(0x23272F)),
            Look::Fault => self.pick(rgb(0xFF9DBA), rgb(0xA51B4A)),
            _ => self.pick(rgb(0xB4BDCB), rgb(0x5A6474)),
        }
    }

    /// The color of the lines between tasks: spawns, wakeups and handoffs.
    pub fn tie(&self) -> Color32 {
        self.pick(rgb(0xB4C39A), rgb(0x55663A))
    }

    /// The color that marks a decrease of a peer's commit index.
    pub fn falls(&self) -> Color32 {
        self.severity(Severity::Error)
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

    /// The color of the vertical grid lines.
    pub fn grid(&self) -> Color32 {
        self.pick(rgb(0x1F232A), rgb(0xEFF1F4))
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
        self.pick(rgb(0x5A7194), rgb(0xA9BAD3))
    }

    /// The color of the hatching where events are missing. It is translucent, because it is drawn over blocks.
    pub fn hatch(&self) -> Color32 {
        self.pick(rgb(0x5A6270), rgb(0xA9B1BE)).gamma_multiply(0.75)
    }

    /// The translucent wash over a peer that is unavailable for this share of the time.
    pub fn shade(&self, coverage: f32) -> Color32 {
        self.pick(rgb(0x4A4D55), rgb(0xC4C7CE)).gamma_multiply(0.68 * coverage)
    }

    /// The bar above an outage.
    pub fn outage(&self, kind: OutageKind) -> Color32 {
        if kind == OutageKind::Down { self.text_weak() } else { self.point(Look::Fault) }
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

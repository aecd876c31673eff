//! Defines the color of each peer in the log panel, the colors of source code, and those of search matches and executions.

use eframe::egui::Color32;

use super::{Palette, rgb};
use crate::data::syntax::Syntax;

/// The peers' colors in the dark and the light theme, used cyclically in the same order as in the terminal: cyan,
/// magenta, green, yellow, blue, red.
const PEERS: [(Color32, Color32); 6] = [
    (rgb(0x5FD0E0), rgb(0x0B6170)),
    (rgb(0xE79BEA), rgb(0x8F2793)),
    (rgb(0x7FD08A), rgb(0x1F6530)),
    (rgb(0xE3C75A), rgb(0x705300)),
    (rgb(0x86B4FF), rgb(0x1F50AB)),
    (rgb(0xFF9088), rgb(0xA5271E)),
];

impl Palette {
    /// The color of a peer's text in the log. The columns also distinguish the peers.
    pub fn peer(&self, number: usize) -> Color32 {
        let (dark, light) = PEERS[number % PEERS.len()];
        self.pick(dark, light)
    }

    /// The color of a part of a line of source.
    pub(crate) fn syntax(&self, syntax: Syntax) -> Color32 {
        match syntax {
            Syntax::Plain => self.text(),
            Syntax::Comment => self.text_weak(),
            Syntax::Keyword => self.pick(rgb(0xCBA3F7), rgb(0x7A2FB8)),
            Syntax::String => self.pick(rgb(0x9CCF85), rgb(0x25691E)),
            Syntax::Constant => self.pick(rgb(0xF2AE72), rgb(0x964000)),
            Syntax::Type => self.pick(rgb(0x6CCFCB), rgb(0x08666E)),
            Syntax::Function => self.pick(rgb(0x8DB9FF), rgb(0x1F50AB)),
        }
    }

    /// The color of the dots that mark search matches.
    pub fn found(&self) -> Color32 {
        self.pick(rgb(0x4DE3FF), rgb(0x006D86))
    }

    /// The color of the counts of lines, and of the marks of a line's executions.
    pub(crate) fn execution(&self) -> Color32 {
        self.pick(rgb(0xFF9BE0), rgb(0xA0147A))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::colors::contrast;

    #[test]
    fn source_is_legible_on_a_plain_a_selected_and_a_hovered_line() {
        use Syntax::*;
        for palette in [Palette::new(true), Palette::new(false)] {
            for ground in [palette.panel(), palette.selection_background(), palette.hovered()] {
                for syntax in [Plain, Comment, Keyword, String, Constant, Type, Function] {
                    let got = contrast(palette.syntax(syntax), ground);
                    assert!(got >= 4.5, "{syntax:?} on {ground:?}: {got}");
                }
            }
        }
    }

    #[test]
    fn peer_colors_are_legible_on_all_backgrounds() {
        for palette in [Palette::new(true), Palette::new(false)] {
            for ground in [palette.panel(), palette.selection_background(), palette.hovered()] {
                for color in (0..PEERS.len()).map(|peer| palette.peer(peer)).chain([palette.execution()]) {
                    assert!(contrast(color, ground) >= 4.5, "{color:?} on {ground:?}: {}", contrast(color, ground));
                }
            }
            assert!(contrast(palette.found(), palette.background()) >= 4.5);
        }
    }
}

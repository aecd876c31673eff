//! Converts egui's laid-out text to SVG text elements, one for each run of characters with the same style.

use std::fmt::Write as _;

use eframe::egui::epaint::TextShape;
use eframe::egui::epaint::text::{Galley, Glyph, PlacedRow};
use eframe::egui::{Color32, FontFamily, Pos2, Vec2, pos2};
use peerscope_report::report::escape::markup;

use super::{Drawing, line, number, paint};

/// The window's fonts, with fallbacks. The class `m` is for monospace text.
pub(super) const STYLE: &str = "text{font-family:Ubuntu,'Noto Sans','Segoe UI',Helvetica,sans-serif;font-weight:300;white-space:pre}\
     .m{font-family:Hack,'DejaVu Sans Mono',Menlo,Consolas,monospace;font-weight:400}";

/// Consecutive characters with the same style.
struct Run {
    text: String,
    section: usize,
    color: Color32,
    /// The position of the first character, and the x coordinate at which the last ends.
    from: Pos2,
    to: f32,
}

impl Drawing {
    pub(super) fn text(&mut self, shape: &TextShape) {
        let turned = (shape.angle != 0.0).then(|| {
            let [angle, x, y] = [shape.angle.to_degrees(), shape.pos.x, shape.pos.y].map(number);
            format!("<g transform=\"rotate({angle} {x} {y})\">")
        });
        turned.iter().for_each(|turned| self.element(turned));
        let mut letters = Letters { galley: &shape.galley, byte: 0, section: 0 };
        for row in &shape.galley.rows {
            let by = shape.pos.to_vec2() + row.pos.to_vec2();
            let is_background = |vertex: usize| vertex < row.visuals.glyph_vertex_range.start;
            self.mesh(&row.visuals.mesh, by, is_background);
            for run in letters.runs(shape, row) {
                self.run(&shape.galley, &run, by);
            }
            // Underlines and strikethroughs.
            self.mesh(&row.visuals.mesh, by, |vertex| vertex >= row.visuals.glyph_vertex_range.end);
            if !shape.underline.is_empty() {
                let [left, right, y] = [by.x, by.x + row.size.x, by.y + row.size.y].map(number);
                self.element(&format!("<path d=\"M{left} {y}L{right} {y}\"{}/>", line(shape.underline)));
            }
        }
        if turned.is_some() {
            self.element("</g>");
        }
    }

    fn run(&mut self, galley: &Galley, run: &Run, by: Vec2) {
        let (text, Some(section)) = (run.text.trim_end(), galley.job.sections.get(run.section)) else { return };
        if text.is_empty() || run.color.a() == 0 {
            return;
        }
        let [x, y, width] = [run.from.x + by.x, run.from.y + by.y, run.to - run.from.x].map(number);
        let [size, fill] = [number(section.format.font_id.size), paint("fill", run.color)];
        let class = if section.format.font_id.family == FontFamily::Monospace { " class=\"m\"" } else { "" };
        let mut element = format!("<text x=\"{x}\" y=\"{y}\" font-size=\"{size}\"{class}{fill}");
        _ = write!(element, " textLength=\"{width}\" lengthAdjust=\"spacingAndGlyphs\">{}</text>", escaped(text));
        self.element(&element);
    }
}

/// Iterates over the characters of a text, tracking the section that each belongs to.
struct Letters<'g> {
    galley: &'g Galley,
    byte: usize,
    section: usize,
}

impl Letters<'_> {
    fn runs(&mut self, shape: &TextShape, row: &PlacedRow) -> Vec<Run> {
        let mut runs: Vec<Run> = Vec::new();
        for glyph in &row.glyphs {
            self.find_section();
            let letter = self.letter(glyph);
            self.byte += letter.len_utf8();
            let is_blank = letter.is_whitespace();
            // Blanks have no color of their own, and neither does the second character of a ligature.
            let has_color = !is_blank && !glyph.uv_rect.is_nothing();
            let color = color(shape, row, glyph);
            let alike = |run: &&mut Run| run.section == self.section && (!has_color || run.color == color);
            match runs.last_mut().filter(alike) {
                Some(run) => {
                    run.text.push(letter);
                    if !is_blank {
                        run.to = glyph.pos.x + glyph.advance_width;
                    }
                }
                // Skip blanks before a run.
                None if is_blank => {}
                None => runs.push(Run {
                    text: letter.to_string(),
                    section: self.section,
                    color,
                    from: pos2(glyph.pos.x, glyph.pos.y),
                    to: glyph.pos.x + glyph.advance_width,
                }),
            }
        }
        self.byte += usize::from(row.ends_with_newline);
        runs
    }

    /// The character that `glyph` represents. It is read from the text, because every glyph of a ligature may report
    /// the first character. Only the ellipsis of truncated text is taken from the glyph.
    fn letter(&self, glyph: &Glyph) -> char {
        let is_end = self.galley.elided && self.galley.job.wrap.overflow_character == Some(glyph.chr);
        let there = self.galley.job.text.get(self.byte..).and_then(|rest| rest.chars().next());
        there.filter(|_| !is_end).unwrap_or(glyph.chr)
    }

    fn find_section(&mut self) {
        let sections = &self.galley.job.sections;
        while sections.get(self.section + 1).is_some_and(|next| next.byte_range.start.0 <= self.byte) {
            self.section += 1;
        }
    }
}

/// The color of a glyph: that of its vertices, unless the shape overrides it.
fn color(shape: &TextShape, row: &PlacedRow, glyph: &Glyph) -> Color32 {
    let own = row.visuals.mesh.vertices.get(glyph.first_vertex as usize).map(|vertex| vertex.color);
    let own = own.filter(|color| *color != Color32::PLACEHOLDER).unwrap_or(shape.fallback_color);
    shape.override_text_color.unwrap_or(own).gamma_multiply(shape.opacity_factor)
}

/// Escapes `text` for XML. Control characters and noncharacters become U+FFFD.
pub(super) fn escaped(text: &str) -> String {
    markup(&text.replace(char::is_control, "\u{fffd}"))
}

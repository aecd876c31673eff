//! Shortens a name in its middle. Names of tasks and locks often differ only at their end, in a number or a line.

use std::sync::Arc;

use eframe::egui::{Color32, FontId, Galley, Painter};

/// Lays out `name` on one line, without as much of its middle as is needed to fit `width`.
pub(crate) fn elided(painter: &Painter, name: &str, font: FontId, color: Color32, width: f32) -> Arc<Galley> {
    let layout = |text: String| painter.layout_no_wrap(text, font.clone(), color);
    let whole = layout(name.to_owned());
    if whole.size().x <= width {
        return whole;
    }
    let Some(row) = whole.rows.first() else { return whole };
    let kept = width - layout("…".to_owned()).size().x;
    let tail = row.glyphs.partition_point(|glyph| whole.size().x - glyph.pos.x > kept / 2.0);
    let tail_width = row.glyphs.get(tail).map_or(0.0, |glyph| whole.size().x - glyph.pos.x);
    let head = row.glyphs.partition_point(|glyph| glyph.max_x() <= kept - tail_width);
    let head = String::from_iter(name.chars().take(head));
    let tail = String::from_iter(name.chars().skip(tail));
    layout(format!("{}…{}", head.trim_end(), tail.trim_start()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_keep_their_beginning_and_their_end() {
        let mut harness = egui_kittest::Harness::builder().build_ui(|_| ());
        harness.run();
        let painter = harness.ctx.debug_painter();
        let color = crate::render::colors::Palette::new(true).text();
        let short = |name: &str, width| elided(&painter, name, FontId::proportional(11.0), color, width);
        assert_eq!(short("ticker (3)", 80.0).text(), "ticker (3)");
        let handler = short("handler 0 RequestVote (19)", 80.0);
        assert!(handler.text().starts_with("hand") && handler.text().ends_with("(19)"), "{}", handler.text());
        assert!(handler.size().x <= 81.0);
        assert_eq!(short("ticker (3)", -1.0).text(), "…");
    }
}

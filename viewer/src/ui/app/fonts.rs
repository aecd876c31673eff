//! Sets up the fonts. The viewer uses those that egui bundles, and adds the monospace font as a fallback for symbols,
//! such as arrows, that the proportional font lacks.

use eframe::egui::{Context, FontDefinitions, FontFamily};

/// Adds the monospace font as a fallback for the proportional one. This takes effect in the next frame.
pub(crate) fn install(context: &Context) {
    let mut fonts = FontDefinitions::default();
    let signs = fonts.families.get(&FontFamily::Monospace).and_then(|names| names.first()).cloned();
    if let (Some(signs), Some(names)) = (signs, fonts.families.get_mut(&FontFamily::Proportional)) {
        if !names.contains(&signs) {
            names.push(signs);
        }
        context.set_fonts(fonts);
    }
}

#[cfg(test)]
mod tests {
    use eframe::egui::FontId;
    use egui_kittest::Harness;

    use super::*;
    use crate::control::command::{self, sign};

    #[test]
    fn fonts_cover_every_shortcut_symbol() {
        let mut harness = Harness::builder().build_ui(|_| ());
        install(&harness.ctx);
        harness.run();
        for key in command::named().flat_map(|named| named.keys) {
            let sign = sign(key, false);
            let has = |font| harness.ctx.fonts_mut(|fonts| fonts.has_glyphs(&font, &sign));
            assert!(has(FontId::monospace(12.0)) && has(FontId::proportional(12.0)), "{sign} would be an empty box");
        }
        // The symbols for collapsible headings and for severities.
        assert!(harness.ctx.fonts_mut(|fonts| fonts.has_glyphs(&FontId::proportional(12.5), "▸▾⊗▲●")));
        let has = |sign| harness.ctx.fonts_mut(|fonts| fonts.has_glyph(&FontId::monospace(12.0), sign));
        assert!(!has('\u{232b}'), "the check detects a missing glyph");
    }
}

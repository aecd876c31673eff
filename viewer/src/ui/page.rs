//! Collects the shapes of one view for a picture, without the window around it.

use eframe::egui::epaint::ClippedShape;
use eframe::egui::{Context, Id, LayerId, Order, Painter, Pos2, Rect, Vec2};
use peerscope_detect::finding::Severity;
use peerscope_report::words::story::Story;

use crate::render::colors::Palette;
use crate::render::paint;
use crate::render::story::Diagram;

/// The space below the last step of a story, in points.
const MARGIN: f32 = 12.0;

/// The content of a picture, from its top left corner.
pub(crate) struct Page {
    pub(crate) shapes: Vec<ClippedShape>,
    /// In points.
    pub(crate) size: Vec2,
}

impl Page {
    /// What this frame has painted in `area` so far, without menus, tooltips and dialogs.
    pub(crate) fn of_area(context: &Context, area: Rect) -> Page {
        let offset = -area.min.round().to_vec2();
        let mut shapes = Vec::new();
        context.graphics(|layers| {
            for painted in layers.get(LayerId::background()).into_iter().flat_map(|list| list.all_entries()) {
                let seen = painted.clip_rect.intersect(area);
                let bounds = painted.shape.visual_bounding_rect();
                // The divider of a neighboring part only touches the edge.
                if seen.is_positive() && bounds.intersects(seen) && bounds.intersects(area.shrink(1.0)) {
                    let mut moved = painted.clone();
                    moved.clip_rect = seen.translate(offset);
                    moved.shape.translate(offset);
                    shapes.push(moved);
                }
            }
        });
        Page { shapes, size: area.size() }
    }

    /// All of a story, including the steps and lanes that do not fit in its `room` on the screen.
    pub(crate) fn of_story(context: &Context, story: &Story, severity: Option<Severity>, room: Vec2) -> Page {
        let layer = LayerId::new(Order::Background, Id::unique("page"));
        let palette = Palette::of(&context.global_style().visuals);
        let diagram = Diagram::new(&Painter::new(context.clone(), layer, Rect::EVERYTHING), story, room, palette);
        let size = diagram.size + Vec2::new(0.0, MARGIN);
        let whole = Rect::from_min_size(Pos2::ZERO, size);
        let painter = Painter::new(context.clone(), layer, whole);
        painter.rect_filled(whole.expand(1.0), 0.0, palette.background());
        paint::story(&painter, story, &diagram, Vec2::ZERO, severity.unwrap_or(Severity::Info), palette);
        for label in &diagram.headings {
            painter.galley(label.rect.min.round(), label.galley.clone(), palette.text());
        }
        // Taking the shapes keeps them off the screen.
        let painted = context.graphics_mut(|layers| std::mem::take(layers.entry(layer)));
        Page { shapes: painted.all_entries().cloned().collect(), size }
    }
}

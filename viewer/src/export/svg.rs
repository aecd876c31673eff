//! Converts the shapes of an egui frame to an SVG screenshot. Lines and areas stay vectors, and text stays searchable
//! text.
//!
//! Fonts are not embedded, so the program that displays the file supplies them. Each run of text is given the width
//! that it has in the window. Shadows are omitted.

#[cfg(test)]
mod tests;
mod text;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use eframe::egui::epaint::tessellator::{TessellationOptions, Tessellator};
use eframe::egui::epaint::{ClippedShape, ColorMode, PathStroke, RectShape, Vertex, WHITE_UV};
use eframe::egui::{Color32, CornerRadius, Mesh, Pos2, Rect, Shape, Stroke, StrokeKind, TextureId, vec2};

/// Returns the SVG document, with this size in points. `title` is the description for screen readers.
pub fn drawing(shapes: &[ClippedShape], (width, height): (u32, u32), title: &str) -> String {
    let mut drawing = Drawing::default();
    let page = Rect::from_min_size(Pos2::ZERO, vec2(width as f32, height as f32));
    // The background is black, as in PNG screenshots.
    drawing.area(&corners(page), Color32::BLACK);
    for ClippedShape { clip_rect, shape, .. } in shapes {
        let seen = clip_rect.intersect(page);
        if seen.is_positive() && shape.visual_bounding_rect().intersects(seen) {
            drawing.clip(seen, page);
            drawing.shape(shape);
        }
    }
    drawing.clip(page, page);
    drawing.finish_areas();
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" \
         role=\"img\">\n<title>{}</title>\n<style>{}</style>\n{}</svg>\n",
        text::escaped(title),
        text::STYLE,
        drawing.out
    )
}

#[derive(Default)]
struct Drawing {
    out: String,
    /// The clip paths defined so far, with their numbers.
    clips: BTreeMap<String, usize>,
    /// The current clip rectangle, or `None` for the whole page.
    clip: Option<Rect>,
    /// The path data of consecutive areas of one color, which are written as one element.
    areas: String,
    color: Color32,
}

impl Drawing {
    /// Clips the following shapes to `seen`.
    fn clip(&mut self, seen: Rect, page: Rect) {
        let wanted = (seen != page).then_some(seen);
        if wanted == self.clip {
            return;
        }
        self.finish_areas();
        if self.clip.is_some() {
            self.out.push_str("</g>\n");
        }
        if let Some(seen) = wanted {
            let path = path(&corners(seen));
            let next = self.clips.len();
            let number = *self.clips.entry(path.clone()).or_insert(next);
            if number == next {
                _ = writeln!(self.out, "<clipPath id=\"c{number}\"><path d=\"{path}\"/></clipPath>");
            }
            _ = writeln!(self.out, "<g clip-path=\"url(#c{number})\">");
        }
        self.clip = wanted;
    }

    fn shape(&mut self, shape: &Shape) {
        match shape {
            Shape::Noop | Shape::Callback(_) => {}
            Shape::Vec(shapes) => shapes.iter().for_each(|shape| self.shape(shape)),
            Shape::Circle(circle) => {
                let [x, y, radius] = [circle.center.x, circle.center.y, circle.radius].map(number);
                let [fill, stroke] = [paint("fill", circle.fill), line(circle.stroke)];
                self.element(&format!("<circle cx=\"{x}\" cy=\"{y}\" r=\"{radius}\"{fill}{stroke}/>"));
            }
            Shape::LineSegment { points, stroke } => {
                self.element(&format!("<path d=\"{}\"{}/>", open(points), line(*stroke)));
            }
            Shape::Path(shape) => {
                let path = if shape.closed { path(&shape.points) } else { open(&shape.points) };
                let fill = paint("fill", shape.fill);
                self.element(&format!("<path d=\"{path}\"{fill}{}/>", line(solid(&shape.stroke))));
            }
            Shape::Rect(shape) => self.rect(shape),
            Shape::Text(shape) => self.text(shape),
            Shape::Mesh(mesh) => self.mesh(mesh, vec2(0.0, 0.0), |_| true),
            Shape::Ellipse(_) | Shape::Band(_) | Shape::QuadraticBezier(_) | Shape::CubicBezier(_) => {
                let options = TessellationOptions { feathering: false, ..TessellationOptions::default() };
                let mut mesh = Mesh::default();
                Tessellator::new(1.0, options, [1, 1], Vec::new()).tessellate_shape(shape.clone(), &mut mesh);
                self.mesh(&mesh, vec2(0.0, 0.0), |_| true);
            }
        }
    }

    fn rect(&mut self, shape: &RectShape) {
        if shape.blur_width > 0.0 {
            return;
        }
        let (rect, stroke) = (shape.rect, shape.stroke);
        if stroke.is_empty() && shape.corner_radius == CornerRadius::ZERO {
            return self.area(&corners(rect), shape.fill);
        }
        let outwards = match shape.stroke_kind {
            StrokeKind::Inside => -0.5,
            StrokeKind::Middle => 0.0,
            StrokeKind::Outside => 0.5,
        };
        let path = rounded(rect.expand(outwards * stroke.width), shape.corner_radius);
        self.element(&format!("<path d=\"{path}\"{}{}/>", paint("fill", shape.fill), line(stroke)));
    }

    /// Writes the untextured triangles of a mesh, offset by `by`, and joins those that form one polygon. `is_wanted`
    /// filters triangles by the index of their first vertex.
    fn mesh(&mut self, mesh: &Mesh, by: eframe::egui::Vec2, is_wanted: impl Fn(usize) -> bool) {
        let is_flat = |vertex: &Vertex| mesh.texture_id == TextureId::default() && vertex.uv == WHITE_UV;
        let mut polygon: Vec<u32> = Vec::new();
        let mut finish = |polygon: &mut Vec<u32>| {
            let found: Vec<&Vertex> = polygon.drain(..).filter_map(|at| mesh.vertices.get(at as usize)).collect();
            if let Some(first) = found.first().filter(|_| found.iter().all(|vertex| is_flat(vertex))) {
                let corners: Vec<Pos2> = found.iter().map(|vertex| vertex.pos + by).collect();
                self.area(&corners, first.color);
            }
        };
        for triangle in mesh.indices.chunks_exact(3).filter(|triangle| is_wanted(triangle[0] as usize)) {
            match *polygon {
                // The second triangle of a rectangle shares the first one's diagonal, in reverse.
                [first, second, third] if [triangle[0], triangle[1]] == [third, second] => {
                    polygon = vec![first, second, triangle[2], third];
                }
                // In a fan, each triangle shares the first corner and continues from the previous triangle.
                [first, .., last] if [triangle[0], triangle[1]] == [first, last] => polygon.push(triangle[2]),
                _ => {
                    finish(&mut polygon);
                    polygon.extend(triangle);
                }
            }
        }
        finish(&mut polygon);
    }

    /// Adds a filled polygon without an outline.
    fn area(&mut self, corners: &[Pos2], color: Color32) {
        if color.a() == 0 {
            return;
        }
        // Translucent areas need separate paths, so that their overlaps blend.
        if color != self.color || color.a() < 255 {
            self.finish_areas();
            self.color = color;
        }
        let turns = corners.iter().zip(corners.iter().cycle().skip(1));
        // Give all polygons the same winding, so that none cuts a hole in another.
        if turns.map(|(from, to)| from.x * to.y - to.x * from.y).sum::<f32>() < 0.0 {
            let back: Vec<Pos2> = corners.iter().rev().copied().collect();
            self.areas.push_str(&path(&back));
        } else {
            self.areas.push_str(&path(corners));
        }
    }

    fn finish_areas(&mut self) {
        if !self.areas.is_empty() {
            // The edges are aligned to pixels, so adjacent areas have no seams.
            let (areas, fill) = (std::mem::take(&mut self.areas), paint("fill", self.color));
            _ = writeln!(self.out, "<path d=\"{areas}\"{fill}/>");
        }
    }

    fn element(&mut self, element: &str) {
        self.finish_areas();
        self.out.push_str(element);
        self.out.push('\n');
    }
}

/// Formats a color as SVG attributes.
fn paint(name: &str, color: Color32) -> String {
    let [red, green, blue, alpha] = color.to_srgba_unmultiplied();
    match alpha {
        0 => format!(" {name}=\"none\""),
        255 => format!(" {name}=\"#{red:02x}{green:02x}{blue:02x}\""),
        _ => {
            let opacity = number(f32::from(alpha) / 255.0);
            format!(" {name}=\"#{red:02x}{green:02x}{blue:02x}\" {name}-opacity=\"{opacity}\"")
        }
    }
}

/// Formats a stroke as SVG attributes. Returns an empty string for an empty stroke.
fn line(stroke: Stroke) -> String {
    if stroke.is_empty() {
        return String::new();
    }
    format!("{} stroke-width=\"{}\"", paint("stroke", stroke.color), number(stroke.width))
}

/// Converts a solid path stroke. A stroke with a varying color is dropped.
fn solid(stroke: &PathStroke) -> Stroke {
    match stroke.color {
        ColorMode::Solid(color) => Stroke::new(stroke.width, color),
        ColorMode::UV(_) => Stroke::NONE,
    }
}

/// Formats a number with up to two decimals, which is finer than any screen. Non-finite values become 0.
fn number(value: f32) -> String {
    let value = if value.is_finite() { (value * 100.0).round() / 100.0 } else { 0.0 };
    // Adding 0 turns -0 into 0.
    format!("{}", value + 0.0)
}

fn corners(rect: Rect) -> [Pos2; 4] {
    [rect.left_top(), rect.right_top(), rect.right_bottom(), rect.left_bottom()]
}

/// The path data of an open polyline.
fn open(points: &[Pos2]) -> String {
    let mut path = String::new();
    for (place, point) in points.iter().enumerate() {
        let sign = if place == 0 { 'M' } else { 'L' };
        _ = write!(path, "{sign}{} {}", number(point.x), number(point.y));
    }
    path
}

/// The path data of a closed polygon.
fn path(points: &[Pos2]) -> String {
    if points.is_empty() { String::new() } else { open(points) + "Z" }
}

/// The path data of a rectangle with rounded corners.
fn rounded(rect: Rect, radius: CornerRadius) -> String {
    let most = rect.size().min_elem().max(0.0) / 2.0;
    let [nw, ne, se, sw] = [radius.nw, radius.ne, radius.se, radius.sw].map(|radius| f32::from(radius).min(most));
    let [left, top, right, bottom] = [rect.left(), rect.top(), rect.right(), rect.bottom()];
    let mut path = format!("M{} {}", number(left + nw), number(top));
    let sides = [
        (ne, (right - ne, top), (right, top + ne)),
        (se, (right, bottom - se), (right - se, bottom)),
        (sw, (left + sw, bottom), (left, bottom - sw)),
        (nw, (left, top + nw), (left + nw, top)),
    ];
    for (radius, to, turned) in sides {
        _ = write!(path, "L{} {}", number(to.0), number(to.1));
        if radius > 0.0 {
            let radius = number(radius);
            _ = write!(path, "A{radius} {radius} 0 0 1 {} {}", number(turned.0), number(turned.1));
        }
    }
    path + "Z"
}

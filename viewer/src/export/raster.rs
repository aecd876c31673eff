//! A software rasterizer that turns egui's tessellated shapes into pixels, for PNG screenshots. It needs no window,
//! display or graphics driver, and the same shapes always give the same bytes.
//!
//! It does what `egui_glow` does on the GPU, except for dithering: it draws textured, vertex-colored triangles, and
//! blends premultiplied colors in gamma space. Edges are computed in fixed point (1/256 of a pixel) with the top-left
//! rule, so a pixel on an edge that two triangles share belongs to exactly one of them.
//!
//! The crate `egui_software_backend` does the same job, but it is tied to egui 0.34.

mod texture;
mod triangle;

use std::collections::HashMap;
use std::ops::RangeInclusive;

use eframe::egui::epaint::Primitive;
use eframe::egui::{ClippedPrimitive, Mesh, Rect, TextureId, TexturesDelta};

use self::texture::Texture;
use self::triangle::{Corner, Triangle};

/// An image: RGBA, 8 bits each, row by row from the top.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Image {
    /// Width in pixels.
    pub width: u32,
    /// Height in pixels.
    pub height: u32,
    /// 4 bytes a pixel.
    pub rgba: Vec<u8>,
}

/// The rasterizer. It keeps the textures, such as the font atlas, between frames.
#[derive(Default)]
pub struct Raster {
    textures: HashMap<TextureId, Texture>,
    /// The textures that the last frame freed. They are removed one frame later, because that frame may still use them.
    freed: Vec<TextureId>,
}

/// The clip rectangle in pixels. `right` and `bottom` are exclusive.
#[derive(Clone, Copy, Debug)]
struct Clip {
    left: i64,
    top: i64,
    right: i64,
    bottom: i64,
}

impl Raster {
    /// Applies a frame's texture changes. The caller must then clear `delta`, which may not be dropped otherwise.
    pub fn update(&mut self, delta: &TexturesDelta) {
        for id in self.freed.drain(..) {
            self.textures.remove(&id);
        }
        // Different textures can be updated in any order, but the changes to one texture must stay in order.
        for (id, changes) in &delta.set {
            let texture = self.textures.entry(*id).or_default();
            changes.iter().for_each(|change| texture.change(change));
        }
        self.freed.extend(delta.free.iter().copied());
    }

    /// Draws a frame of this size in pixels, on a black background.
    pub fn draw(&self, primitives: &[ClippedPrimitive], pixels_per_point: f32, size: (u32, u32)) -> Image {
        let (width, height) = size;
        let mut rgba = vec![0; width as usize * height as usize * 4];
        rgba.chunks_exact_mut(4).for_each(|pixel| pixel[3] = 255);
        let mut image = Image { width, height, rgba };
        for ClippedPrimitive { clip_rect, primitive } in primitives {
            // The viewer has no callbacks.
            let Primitive::Mesh(mesh) = primitive else { continue };
            let clip = Clip::new(*clip_rect, pixels_per_point, size);
            if clip.left < clip.right && clip.top < clip.bottom {
                self.mesh(&mut image, mesh, clip, pixels_per_point);
            }
        }
        image
    }

    fn mesh(&self, image: &mut Image, mesh: &Mesh, clip: Clip, pixels_per_point: f32) {
        let Some(texture) = self.textures.get(&mesh.texture_id) else { return };
        for corners in mesh.indices.chunks_exact(3) {
            let corner = |index: u32| Corner::new(mesh.vertices.get(index as usize)?, pixels_per_point);
            let (Some(a), Some(b), Some(c)) = (corner(corners[0]), corner(corners[1]), corner(corners[2])) else {
                continue;
            };
            if let Some(triangle) = Triangle::new(a, b, c) {
                triangle.draw(image, clip, texture);
            }
        }
    }
}

impl Clip {
    fn new(rect: Rect, pixels_per_point: f32, (width, height): (u32, u32)) -> Clip {
        // The cast saturates, and converts NaN to 0.
        let pixel = |points: f32, most: u32| ((points * pixels_per_point).round() as i64).clamp(0, i64::from(most));
        Clip {
            left: pixel(rect.min.x, width),
            top: pixel(rect.min.y, height),
            right: pixel(rect.max.x, width),
            bottom: pixel(rect.max.y, height),
        }
    }
}

/// The allowed side lengths of a screenshot, in pixels. Smaller images show nothing, and larger ones need gigabytes.
pub const SIDES: RangeInclusive<u32> = 100..=10_000;
/// The maximum total number of pixels in a screenshot.
pub const MOST_PIXELS: u64 = 64_000_000;

/// Whether this width and height, in pixels, are allowed for a screenshot.
pub fn is_possible((width, height): (u32, u32)) -> bool {
    SIDES.contains(&width) && SIDES.contains(&height) && u64::from(width) * u64::from(height) <= MOST_PIXELS
}

/// Describes the allowed sizes, for error messages.
pub fn possible() -> String {
    format!(
        "{} to {} pixels per side, at most {} million in total",
        SIDES.start(),
        SIDES.end(),
        MOST_PIXELS / 1_000_000
    )
}

#[cfg(test)]
mod tests;

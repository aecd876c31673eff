//! Converts painted shapes to pixels or SVG without a GPU.

pub mod raster;
pub mod svg;

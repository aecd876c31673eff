//! The application: its timeline and panels, in a window or a screenshot.

pub mod app;
mod latest;
pub mod panels;
pub mod screenshot;
pub mod timeline;
pub mod window;

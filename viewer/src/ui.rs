//! The application: its timeline and panels, in a window or a screenshot.

pub mod app;
mod latest;
mod page;
pub mod panels;
mod right_click;
pub mod screenshot;
pub mod timeline;
pub mod window;

//! The view state, and the commands that change it.

pub mod bookmarks;
pub mod command;
pub mod recent;
pub mod state;
pub mod tab;

//! The parts of the screen around the timeline, one per submodule. A panel reads the view state and the open trace, and
//! returns commands instead of changing them.

pub(crate) mod bar;
mod choice;
pub mod cluster;
pub(crate) mod comparison;
pub mod details;
pub(crate) mod findings;
pub mod focus;
pub mod help;
pub mod legend;
pub mod log;
pub mod palette;
mod prose;
pub(crate) mod search;
pub(crate) mod source;
pub(crate) mod statistics;
pub(crate) mod story;
mod table;
pub(crate) mod tabs;
mod toggles;
mod twin;
pub mod waiting;

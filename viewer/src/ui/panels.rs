//! The panels around the timeline, one per submodule. A panel reads the view state and the open trace, and returns
//! commands instead of changing them.

pub mod bar;
pub(crate) mod causes;
mod choice;
pub mod cluster;
pub(crate) mod comparison;
pub mod details;
pub mod events;
pub mod findings;
pub mod focus;
pub mod help;
pub mod legend;
pub mod log;
pub mod palette;
mod picker;
mod prose;
mod rows;
pub mod search;
pub(crate) mod source;
pub mod statistics;
pub(crate) mod story;
mod table;
pub(crate) mod toggles;
pub(crate) mod twin;
pub mod waiting;

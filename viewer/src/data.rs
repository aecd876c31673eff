//! Everything that can be shown of a trace, as plain data: lanes, blocks, arrows and their text.

pub(crate) mod classes;
pub(crate) mod comparison;
pub mod fold;
pub mod lane;
pub mod lanes;
pub mod run;
pub mod scene;
pub(crate) mod syntax;
pub mod words;

//! Everything that is specific to Rust programs.
//!
//! `scheduler/` is the simulator. It is a package of its own: the command builds it with the user's `rustc`, and links
//! it into the tests. [`cargo`] drives those builds and runs.

pub mod cargo;
pub mod lab;
pub(crate) mod libtest;
pub(crate) mod probes;

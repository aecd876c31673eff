//! [`peerscope::tokio`] as a crate, so that it can take tokio's name in `Cargo.toml`:
//!
//! ```toml
//! tokio = { package = "peerscope-tokio", path = "../peerscope/trace-macros/tokio", features = ["full"] }
//! ```
//!
//! Every module then uses the tracked types with no import, also a test module with `use super::*`.

pub use peerscope::tokio::*;

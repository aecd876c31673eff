//! An unsynchronized variable, as in Go: any thread may read and write it, with or without holding a lock.
//!
//! Safe Rust has no such type. This one is memory-safe but is traced as unsynchronized, so that races show as in Go.

pub use peerscope::sync::Shared as Plain;

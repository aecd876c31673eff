//! Connects Peerscope to the logging crates `tracing`, `log` and `slog`.
//!
//! `layer` and `bridge` record their messages in the trace. In the other direction, `mirror` emits Peerscope's own
//! events as `tracing` events.

#[cfg(any(feature = "log", feature = "slog"))]
pub(crate) mod bridge;
#[cfg(feature = "tracing")]
pub(crate) mod layer;
pub(crate) mod mirror;

//! Exchanges events with `tracing`, `log` and `slog`.

#[cfg(any(feature = "log", feature = "slog"))]
pub(crate) mod bridge;
#[cfg(feature = "tracing")]
pub(crate) mod layer;
pub(crate) mod mirror;

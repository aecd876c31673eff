//! The scheduler as the `peerscope` command needs it: its sources, and what the two exchange.
//!
//! This crate is internal, and any release may change it.

#[path = "probe/protocol.rs"]
pub mod probe_protocol;
pub mod protocol;

/// The files of the scheduler and its tools, by relative path.
pub const SOURCES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/sources.rs"));

/// What a probed crate links.
pub const PROBE_RUNTIME: &str = include_str!("tools/probe.rs");

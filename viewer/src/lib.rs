//! The Peerscope viewer: the peers, terms, RPCs, locks and findings of a trace on one timeline.
//!
//! This crate is an application and has no supported library interface. To analyze traces from your own code, use
//! `peerscope_analyzer`.
//!
//! # Example: two leaders in one term
//!
//! ```text
//! peerscope-samples run raft-stale-votes -o votes.pscope
//! peerscope-viewer votes.pscope
//! ```
//!
//! Select the finding `stale-reply-acted-on` to see its witnesses on the timeline: peer 0 requests a vote in term 1,
//! and counts the reply in term 2. Press `?` for the keyboard shortcuts.
//!
//! # Source layout
//!
//! The source is grouped by stage. Each module imports only those listed before it.
//!
//! | Module | Purpose |
//! |---|---|
//! | `time` | Time axes, and the mapping from time to pixels |
//! | `data` | Everything that can be shown of a trace, as plain data: lanes, blocks, arrows and their text |
//! | `input` | Loads and follows trace files in the background |
//! | `analysis` | Queries over a loaded trace: search, causal past, wait-for graph and statistics |
//! | `render` | Lays out and paints one frame of the timeline |
//! | `control` | The view state, and the commands that change it |
//! | `export` | Converts painted shapes to pixels or SVG without a GPU |
//! | `args` | Parses the command line |
//! | `ui` | The application: its timeline and panels, in a window or a screenshot |

mod analysis;
pub mod args;
mod control;
mod data;
mod export;
mod input;
mod render;
#[cfg(test)]
mod test_support;
mod time;
mod ui;

pub use self::{
    analysis::{found, past, search, statistics},
    control::{bookmarks, command, recent, state, tab},
    data::{fold, lane, lanes, run, scene, words},
    export::{raster, svg},
    input::{follow, load, memory, remedy},
    render::{arrangement, colors, layout, paint, picture},
    time::{axis, clock, timescale},
    ui::{app, panels, screenshot, timeline, window},
};

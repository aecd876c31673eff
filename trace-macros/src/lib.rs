//! Structured debug logging for distributed, concurrent programs.
//!
//! This crate records typed events, such as role changes, votes, RPCs and lock operations, in a trace file that
//! survives a deadlock, a panic and `kill -9`. The `peerscope` command, from the crate `peerscope-analyzer`, finds the
//! bugs in that file.
//!
//! # Example: print lines with their peer and term
//!
//! ```
//! let node = peerscope::Peer::new(2);
//! peerscope::role!(node, "candidate", 47);
//! peerscope::dprintf!(node, vote, "asks {} of {} peers", 3, 5);
//! ```
//!
//! ```text
//! $ PEERSCOPE_LOG=1 cargo run
//!     0.000 p2 t47 INFO  candidate
//!     0.000 p2 t47 DEBUG vote: asks 3 of 5 peers
//! ```
//!
//! [`print_log`] does the same without the variable, and describes its filters and columns.
//!
//! # Example: a peer votes twice
//!
//! Declare the state with [`raft_state!`], and keep it in a [`raft::Mutex`], which records its changes at each unlock.
//! Put [`call!`] around each call, and [`handle!`] around its handler. This handler forgets to check whether it has
//! already voted.
//!
//! ```
//! use peerscope::{dprintf, handle, raft::Mutex, raft_state, start};
//!
//! struct State { term: u64, voted_for: Option<u64> }
//! raft_state!(State as s { term: s.term, vote: s.voted_for });
//!
//! #[derive(Debug)]
//! struct RequestVote { term: u64, candidate: u64 }
//! #[derive(Debug)]
//! struct VoteReply { term: u64, granted: bool }
//!
//! fn request_vote(state: &Mutex<State>, request: &RequestVote) -> VoteReply {
//!     let mut state = state.lock().unwrap();
//!     state.term = state.term.max(request.term);
//!     state.voted_for = Some(request.candidate); // bug: it may already be set
//!     dprintf!(vote, "granted the vote to {}", request.candidate);
//!     VoteReply { term: state.term, granted: true }
//! }
//!
//! let _peer = start!(0, 0..3); // this thread's events now belong to peer 0
//! let state = Mutex::new(State { term: 0, voted_for: None });
//! for candidate in [1, 2] {
//!     let request = RequestVote { term: 1, candidate };
//!     assert!(handle!(candidate, &request, request_vote(&state, &request)).granted);
//! }
//! ```
//!
//! Record a run and check it:
//!
//! ```text
//! $ PEERSCOPE_TRACE=run.pscope cargo run
//! $ peerscope check run.pscope
//! ...
//!   peer 0 votes for peer 1 and for peer 2 in term 1
//! ...
//! ```
//!
//! The finding, `double-vote`, lists both votes with their source lines. To fix it, grant the vote only if `voted_for`
//! is `None` or the same candidate. To run the check in every `cargo test`, use `peerscope_analyzer::testing::checked`.
//!
//! Recording is off until you set `PEERSCOPE_TRACE` to a file path (`%p` expands to the process id, `%n` to the program
//! name) or call [`Builder::start`]. `PEERSCOPE` filters events by topic, level and peer; see [`Builder::filter`].
//!
//! # Where to start
//! - [`start!`] and [`start_async!`] attribute events to a peer. [`dprintf!`] logs, and [`invariant!`] checks.
//! - [`call!`] and [`handle!`] record a call, and [`sent!`] and [`received!`] a one-way message.
//! - [`raft_state!`] declares the state of a Raft. Where that does not fit, [`role!`], [`vote!`], [`commit!`] and the
//!   other macros record each change.
//! - [`sync`] and [`thread`] are drop-in replacements for their namesakes in `std`. The features `tokio`, `parking_lot`,
//!   `crossbeam` and `futures` add modules that replace those crates. [`task`] tracks tasks on any other executor.
//!   `tokio-stream`, `tokio-util` and `serde` make the tracked types work with those crates.
//! - The feature `nodes` adds a module that tests a replicated system with partitions, crashes and lost writes.
//! - [`layer()`] records `tracing` events. Peerscope's own events are mirrored to `tracing` with the target
//!   `peerscope::TOPIC`. A line of [`dprintf!`] has its module as its target.
//!
//! # Effects on your program
//! - **Panics** are logged (level `error`, topic `panic`) regardless of the filter, by a hook that calls the previous
//!   hook. A hook that you install later must do the same.
//! - **Signal handlers** may emit an event if its call site, peer and thread have recorded before, its values are
//!   numbers, booleans or strings, and there is no `tracing` subscriber, printing or simulated clock.
//!   It then acquires none of
//!   the program's locks and allocates only to warn, once, that the file cannot grow. An event that interrupts another
//!   on its thread is counted as lost.
//! - **`fork`** gives the child its own file at its first event (see [`Builder::start`]) and leaves no lock of this
//!   crate held. A child created by a raw `clone` records nothing.
//! - **One background thread** starts with the first recorded wait, poll or peer. It notes that the process is
//!   alive and which threads are blocked, which separates hung from idle after `kill -9`. `PEERSCOPE_CENSUS=off`
//!   disables it.
//! - **At the size limit** there is one warning on stderr. Failures are still recorded; see [`Builder::size_limit`].
//! - **A full disk or truncated file** causes one warning on stderr, and the program continues. The recorder handles
//!   `SIGBUS` in its own mappings and forwards any other. Threads that block this signal are not protected.

// Without the `record` feature, the code for shapes, ids and names is unused, and the compiler removes it.
#![cfg_attr(not(feature = "record"), allow(dead_code))]

#[cfg_attr(not(feature = "record"), path = "clock_off.rs")]
pub mod clock;
#[cfg(feature = "crossbeam")]
pub mod crossbeam;
mod forward;
#[cfg(feature = "futures")]
pub mod futures;
mod interop;
#[cfg(feature = "futures")]
pub mod labrpc;
mod macros;
#[cfg(feature = "nodes")]
pub mod nodes;
#[cfg(feature = "parking_lot")]
pub mod parking_lot;
pub mod raft;
mod recording;
pub mod rpc;
#[cfg(feature = "scenario")]
pub mod scenario;
#[cfg(feature = "serde")]
mod serde;
pub mod sync;
pub mod task;
pub mod thread;
#[cfg(feature = "tokio")]
pub mod tokio;
#[cfg(feature = "tokio-stream")]
pub mod tokio_stream;
#[cfg(feature = "tokio-util")]
pub mod tokio_util;
mod tracking;
#[cfg_attr(not(feature = "record"), path = "watchdog_off.rs")]
mod watchdog;

#[cfg(feature = "futures")]
pub use crate::futures::timer as futures_timer;
#[cfg(feature = "log")]
pub use crate::interop::bridge::LogBridge;
#[cfg(feature = "slog")]
pub use crate::interop::bridge::SlogDrain;
#[cfg(feature = "tracing")]
pub use crate::interop::layer::{ForeignEvents, LayerBuilder, PeerscopeLayer, SimulatedNetwork, boxed_layer, layer};
#[doc(hidden)]
pub use crate::recording::arg;
pub use crate::recording::arg::LogEntry;
pub use crate::recording::context::hosted::Hosted;
pub use crate::recording::context::in_peer::InPeer;
pub use crate::recording::context::observed::Observed;
pub use crate::recording::context::peer::{Called, Current, InScope, Peer, PeerBuilder, PeerId};
pub use crate::recording::context::scope::Entered;
pub use crate::recording::context::test_scope::Test;
pub use crate::recording::printer::print_log;
pub use crate::recording::recorder::{Builder, is_recording, meta, trace_path};
#[cfg(feature = "record")]
#[doc(hidden)]
pub use crate::recording::test_hooks as __beside;
pub use crate::tracking::marks::mark_daemon;
pub use crate::watchdog::{Watchdog, watchdog};

/// Starts the recorder if the environment enables it, and installs a global subscriber that records `tracing` events.
/// If you have your own subscriber, add [`layer`] to it instead.
///
/// # Errors
/// If a global subscriber is already set. The recorder still works.
#[cfg(feature = "tracing")]
pub fn init() -> Result<(), tracing::subscriber::SetGlobalDefaultError> {
    tracing::subscriber::set_global_default(interop::layer::subscriber())
}

/// For the macros' expansions only.
#[doc(hidden)]
pub mod __private {
    pub use peerscope_dprintf::{dprintf, quote_names};
    pub use peerscope_format::vocabulary::Kind;
    #[cfg(feature = "tracing")]
    pub use tracing;

    pub use crate::interop::mirror::Label;
    #[cfg(feature = "tracing")]
    pub use crate::interop::mirror::{Mirroring, named_topic, term_of};
    pub use crate::macros::dprintf::author::{Author, NamesPeer, Unnamed};
    pub use crate::raft::view::{AsVote, Command, NoHash, or_zero};
    pub use crate::recording::arg::newtype;
    pub use crate::recording::arg::role::{DebugRole, Role, TypedRole, Variant};
    pub use crate::recording::arg::{Formatted, FormattedArg, Named, Shown, ToArg, TypedArg, Values, in_pieces};
    pub use crate::recording::context::peer::{Current, First, InScope, IsPeer, set_term_with, start_member};
    pub use crate::recording::emit::{emit, emit_line, last_reply, records, remember_reply, set_term};
    pub use crate::recording::printer::{print_event, print_line, term_in};
    pub use crate::recording::site::Site;
    pub use crate::recording::site::names::{is_kind_name, is_reserved, is_standard, resembles_standard, topic_of};
    pub use crate::recording::urgency::violation;
    pub use crate::rpc::content;
}

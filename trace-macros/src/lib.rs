//! Structured debug logging for distributed, concurrent programs.
//!
//! A program that links this crate says what it does in typed events: who leads which term, who gave its vote to whom, who
//! waits for which lock. The events go into a file that survives a deadlock, a panic and `kill -9`; `peerscope check`
//! reads it and names what went wrong.
//!
//! ```
//! use peerscope::sync::Mutex;                  // instead of std::sync::Mutex
//! use peerscope::thread;                       // instead of std::thread
//! use peerscope::{Peer, dprintf, role, term};
//!
//! let peer = Peer::new(0);                     // whose events these are
//! let _in = peer.enter();                      // this thread, and those that it spawns, work for it
//! let state = Mutex::new(0_u64);               // waits and holds are recorded, with their lines
//! let mut current_term = state.lock().unwrap();
//! *current_term += 1;
//! term!(peer, *current_term);
//! role!(peer, "candidate");
//! dprintf!(peer, vote, "ask {count} peers", count = 2);
//! ```
//!
//! Nothing is recorded, at about a nanosecond per call site, unless the environment variable `PEERSCOPE_TRACE` names a
//! file (`%p` in it becomes the process id, `%n` the program's name) or [`Builder::start`] is called. `PEERSCOPE` says
//! which events, by topic, level and peer: `PEERSCOPE=vote,log=debug,lock=off,peer.2=trace`; see [`Builder::filter`].
//!
//! With the feature `tokio` the module `tokio` stands in for that crate: its tasks are tasks of the trace, and what they
//! wait for is recorded as for threads. [`Peer::instrument`] has any future work in a peer's name.
//!
//! # What may befall the program
//! - **Panics** are recorded when they happen, once there is a recorder: a line of the log (level `error`, topic `panic`), whatever the
//!   filter leaves out. The hook that does so calls the one that was there before; who sets another later and does not hand on ends that.
//! - **Signal handlers** may emit an event if its call site, peer and thread have spoken before, its values are numbers, truth values or
//!   texts, no `tracing` subscriber listens and no clock is simulated: it then takes no lock of the program and no memory. (Only a file that
//!   cannot grow says so once, which takes some.) If the handler has interrupted another event of its thread, its own is counted as lost.
//! - **`fork`** gives the child a file of its own as soon as it says something; see [`Builder::start`]. Threads that the child does not
//!   have leave it no lock of this crate. A child by a bare `clone` records nothing.
//! - **One background thread** starts with the first recorded wait or poll. It notes in the file that the process is alive and which
//!   threads are blocked, which separates hung from idle after `kill -9`. `PEERSCOPE_CENSUS=off` disables it.
//! - **The file** may find no room, or be cut short by somebody: the program goes on, and one line on stderr says so. For that the recorder
//!   handles `SIGBUS` in its own mappings and hands on all others. Threads that block that signal are not covered.
//!
//! # One way through the crate
//! A macro expands to a static `Site` and one call of `emit`; the site gets its shape once
//! (`recorder::definitions`) and each event is encoded straight into the thread's chunk of the mapped file
//! (`recorder::writer`). Tracked primitives ([`sync`], [`thread`]) take the same way. `tracing` is both neighbour and
//! mirror: [`layer`] takes in foreign events, and our own are mirrored as `tracing` events (`peerscope::topic`) to
//! whoever listens.

// Without a recorder nobody asks for shapes, numbers and names; the compiler leaves them out of the program.
#![cfg_attr(not(feature = "record"), allow(dead_code))]

#[cfg(feature = "record")]
pub mod clock;
#[cfg(not(feature = "record"))]
#[path = "clock_off.rs"]
pub mod clock;
#[cfg(feature = "crossbeam")]
pub mod crossbeam;
mod interop;
mod macros;
#[cfg(feature = "parking_lot")]
pub mod parking_lot;
mod recording;
pub mod rpc;
pub mod sync;
pub mod thread;
#[cfg(feature = "tokio")]
pub mod tokio;
mod tracking;
#[cfg(feature = "record")]
mod watchdog;
#[cfg(not(feature = "record"))]
#[path = "watchdog_off.rs"]
mod watchdog;

#[cfg(feature = "log")]
pub use crate::interop::bridge::LogBridge;
#[cfg(feature = "slog")]
pub use crate::interop::bridge::SlogDrain;
#[cfg(feature = "tracing")]
pub use crate::interop::layer::{ForeignEvents, LayerBuilder, PeerscopeLayer, SimulatedNetwork, layer, layer_up_to};
#[doc(hidden)]
pub use crate::recording::arg;
pub use crate::recording::arg::LogEntry;
pub use crate::recording::context::hosted::Hosted;
pub use crate::recording::context::in_peer::InPeer;
pub use crate::recording::context::observed::Observed;
pub use crate::recording::context::peer::{Called, Current, InScope, Peer, PeerBuilder, PeerId};
pub use crate::recording::context::scope::Entered;
pub use crate::recording::context::test_scope::Test;
pub use crate::recording::recorder::{
    Builder, DEFAULT_SIZE_LIMIT, FILTER_VARIABLE, LIMIT_VARIABLE, RING_VARIABLE, RUN_VARIABLE, TRACE_VARIABLE,
    is_recording, meta, trace_path,
};
#[cfg(feature = "record")]
#[doc(hidden)]
pub use crate::recording::test_hooks as __beside;
pub use crate::tracking::marks::mark_daemon;
pub use crate::watchdog::{Watchdog, watchdog};

/// Sets up the usual: the recorder, if the environment asks for it, and a global `tracing` subscriber that takes in foreign
/// events. Programs with a subscriber of their own add [`layer`] to it instead.
///
/// # Errors
/// If a global subscriber is set already; the recorder works all the same.
#[cfg(feature = "tracing")]
pub fn init() -> Result<(), tracing::subscriber::SetGlobalDefaultError> {
    use tracing_subscriber::layer::SubscriberExt as _;
    is_recording();
    tracing::subscriber::set_global_default(tracing_subscriber::registry().with(layer()))
}

/// For the macros' expansions only.
#[doc(hidden)]
pub mod __private {
    pub use peerscope_dprintf::dprintf;
    pub use peerscope_format::vocabulary::Kind;
    #[cfg(feature = "tracing")]
    pub use tracing;

    pub use crate::interop::mirror::Label;
    pub use crate::recording::arg::{Formatted, FormattedArg, Named, Shown, TypedArg, Values, in_pieces};
    pub use crate::recording::context::peer::{Current, InScope};
    pub use crate::recording::emit::{emit, emit_line, last_reply, records, remember_reply, set_term};
    pub use crate::recording::site::Site;
}

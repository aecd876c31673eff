//! Global variables of the RPC, thread and `tracing` modules that the recorder also needs.
//!
//! The recorder reads one when it starts, and locks or resets the others when the process forks. They are declared here
//! so that the recorder does not have to import those modules.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use crate::recording::context::scope::Scope;

/// The random prefix of this process's RPC ids; 0 until it is drawn. A forked child draws its own.
pub(crate) static RPC_PREFIX: AtomicU64 = AtomicU64::new(0);

/// Whether a `tracing` layer was created, so that call sites may have cached its interest.
#[cfg(feature = "tracing")]
pub(crate) static LAYER_EXISTS: std::sync::atomic::AtomicBool = std::sync::atomic::AtomicBool::new(false);

/// What that layer does when the process ends.
#[cfg(feature = "tracing")]
pub(crate) static LAYER_AT_END: std::sync::OnceLock<fn()> = std::sync::OnceLock::new();

/// The children of each open `thread::scope`, by the address of std's scope.
pub(crate) type ThreadScopes = Vec<(usize, Arc<dyn Any + Send + Sync>)>;

pub(crate) fn thread_scopes() -> MutexGuard<'static, ThreadScopes> {
    static OPEN: Mutex<ThreadScopes> = Mutex::new(Vec::new());
    OPEN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Peers that are known only from the fields of `tracing` spans.
pub(crate) type SpanPeers = BTreeMap<String, Weak<Scope>>;

pub(crate) fn span_peers() -> MutexGuard<'static, SpanPeers> {
    static KNOWN: Mutex<SpanPeers> = Mutex::new(BTreeMap::new());
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}

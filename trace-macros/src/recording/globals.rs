//! Global variables of the RPC, thread and `tracing` modules that the recorder also needs.
//!
//! The recorder reads one when it starts, and locks or resets the others when the process forks. They are declared here
//! so that the recorder does not have to import those modules.

use std::any::Any;
use std::collections::BTreeMap;
use std::panic::{self, PanicHookInfo};
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use peerscope_format::print::Columns;

use crate::recording::context::scope::Scope;
use crate::recording::span_fields::SpanFields;

/// The random prefix of this process's RPC ids; 0 until it is drawn. A forked child draws its own.
pub(crate) static RPC_PREFIX: AtomicU64 = AtomicU64::new(0);

/// Whether a `tracing` layer was created, so that call sites may have cached its interest.
#[cfg(feature = "tracing")]
pub(crate) static LAYER_EXISTS: std::sync::atomic::AtomicBool = std::sync::atomic::AtomicBool::new(false);

/// What that layer does when recording starts.
#[cfg(feature = "tracing")]
pub(crate) static LAYER_AT_START: OnceLock<fn()> = OnceLock::new();

/// What that layer does when the process ends.
#[cfg(feature = "tracing")]
pub(crate) static LAYER_AT_END: OnceLock<fn()> = OnceLock::new();

/// Makes `tracing` ask the layer again which events it wants, after the recorder or the printer has started.
pub(crate) fn ask_layer_again() {
    // Only if a layer exists: without a subscriber, a rebuild enables every level and events would be mirrored for
    // nothing.
    #[cfg(feature = "tracing")]
    if LAYER_EXISTS.load(std::sync::atomic::Ordering::SeqCst) {
        LAYER_AT_START.get().into_iter().for_each(|at_start| at_start());
        tracing::callsite::rebuild_interest_cache();
    }
}

/// How the layer finds the fields of the current spans. It is set when the layer sees the first span with fields.
pub(crate) static FIND_SPAN_FIELDS: OnceLock<fn() -> Option<SpanFields>> = OnceLock::new();

/// Whether a line may be inside a span with fields.
#[inline(always)]
pub(crate) fn has_seen_spans() -> bool {
    cfg!(feature = "tracing") && FIND_SPAN_FIELDS.get().is_some()
}

/// Returns the fields of the spans that this thread is in, if there are any.
pub(crate) fn span_fields() -> Option<SpanFields> {
    FIND_SPAN_FIELDS.get()?()
}

/// The printer's columns, by test.
pub(crate) type ColumnsOfTests = BTreeMap<Option<Arc<str>>, Columns>;

pub(crate) fn columns() -> MutexGuard<'static, ColumnsOfTests> {
    static COLUMNS: Mutex<ColumnsOfTests> = Mutex::new(BTreeMap::new());
    COLUMNS.lock().unwrap_or_else(PoisonError::into_inner)
}

type Hook<'a> = &'a dyn Fn(&PanicHookInfo<'_>);

/// Installs `hook` for panics. Its second argument is the previous hook.
pub(crate) fn wrap_panic_hook(hook: fn(&PanicHookInfo<'_>, Hook<'_>)) {
    // The recorder and the printer may start on two threads at once, and one would drop the hook of the other.
    static CHANGING: Mutex<()> = Mutex::new(());
    // A panicking thread cannot change the hook.
    if std::thread::panicking() {
        return;
    }
    let _alone = CHANGING.lock().unwrap_or_else(PoisonError::into_inner);
    let before = panic::take_hook();
    panic::set_hook(Box::new(move |panic| hook(panic, &*before)));
}

/// The children of each open `thread::scope`, by the address of std's scope.
pub(crate) type ThreadScopes = Vec<(usize, Arc<dyn Any + Send + Sync>)>;

pub(crate) fn thread_scopes() -> MutexGuard<'static, ThreadScopes> {
    static OPEN: Mutex<ThreadScopes> = Mutex::new(Vec::new());
    OPEN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Peers that are known only from the ids that lines and `tracing` spans give.
pub(crate) type NamedPeers = BTreeMap<String, Arc<Scope>>;

pub(crate) fn named_peers() -> MutexGuard<'static, NamedPeers> {
    static KNOWN: Mutex<NamedPeers> = Mutex::new(BTreeMap::new());
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}

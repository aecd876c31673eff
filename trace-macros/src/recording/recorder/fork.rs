//! Keeps recording correct across `fork`, by giving the child process a trace file of its own.
//!
//! A child inherits its parent's memory, but only the thread that forked. It shares the mapped trace file with its
//! parent, so it must not write there. At its first event, the child creates a new file and copies the parent's
//! definitions into it. It then maps the new file over the regions that its memory points into, so every id and pointer
//! stays valid. A child that records nothing, such as one that calls `exec` at once, leaves no file.
//!
//! # Special cases
//! - **Locks held by other threads.** Those threads do not exist in the child. So [`before`] acquires all locks of this
//!   crate, and both processes release them after the fork.
//! - **A fork in a signal handler**, in the middle of a record. No locks are acquired, and that child records nothing.
//! - **A raw system call** (`clone`, `SYS_fork`), which skips the C library's fork handlers. The kernel is asked to
//!   zero the page of [`super::STATE`] in children, so such a child notices at its next call site. It records nothing,
//!   because the parent's other threads may have been in any state. Linux before 4.14 and other systems do not zero the
//!   page, and such a child would write into its parent's trace.
//! - **`vfork` and `posix_spawn`.** The child shares the parent's memory until it calls `exec`, so its events are
//!   recorded as the parent's.

use std::cell::Cell;
use std::io;
use std::mem::ManuallyDrop;
use std::path::Path;
use std::sync::MutexGuard;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use peerscope_format::value::Value;

use super::definitions::Tables;
use super::growing::Growing;
use super::slots::{Objects, Pinned, Returned};
use super::writer::{self, Pool};
use super::{BEGINS, OFF, RECORDER, Recorder, STATE, UNDECIDED, beginning, holes, os, settings, started};
use crate::recording::context::peer::{self, Latest};
use crate::recording::context::test_scope::{self, Runs};
use crate::recording::globals::{self, ColumnsOfTests, NamedPeers, ThreadScopes};

/// The metadata key under which a forked child's trace stores the parent's process id.
const PARENT: &str = "parent";

/// The parent's process id, in a forked child that has no file yet. It is 0 in all other processes.
static PARENT_ID: AtomicU32 = AtomicU32::new(0);

/// Guards for all locks of this crate, in the usual lock order. Holding them across the fork ensures that none is held
/// by a thread that the child will not have.
struct Locks {
    _peers: MutexGuard<'static, Latest>,
    _tests: MutexGuard<'static, Runs>,
    _scopes: MutexGuard<'static, ThreadScopes>,
    _named: MutexGuard<'static, NamedPeers>,
    _columns: MutexGuard<'static, ColumnsOfTests>,
    _beginning: MutexGuard<'static, ()>,
    _recorder: Option<OfRecorder>,
    parent: u32,
}

type OfRecorder = (
    MutexGuard<'static, Tables>,
    Option<MutexGuard<'static, Pinned>>,
    MutexGuard<'static, Returned>,
    MutexGuard<'static, Pool>,
    MutexGuard<'static, Growing>,
);

thread_local! {
    // This has no destructor, so a thread can fork even while it is being torn down.
    static LOCKS: Cell<Option<ManuallyDrop<Locks>>> = const { Cell::new(None) };
}

/// Installs the fork handlers, once.
pub(super) fn watch() {
    static WATCHED: AtomicBool = AtomicBool::new(false);
    if !WATCHED.swap(true, Ordering::Relaxed) {
        os::around_forks(before, after_in_parent, after_in_child);
    }
}

extern "C" fn before() {
    // A signal handler has interrupted the recorder, whose locks may be this thread's own.
    if BEGINS.get() || writer::is_busy() {
        return;
    }
    let locks = Locks {
        _peers: peer::latest(),
        _tests: test_scope::runs(),
        _scopes: globals::thread_scopes(),
        _named: globals::named_peers(),
        _columns: globals::columns(),
        _beginning: beginning(),
        _recorder: started().map(|recorder| {
            let (tables, objects) = (recorder.definitions.lock(), recorder.objects.as_ref().map(Objects::lock));
            let mut slots = recorder.slots.lock();
            slots.remember();
            (tables, objects, slots, recorder.pool(), recorder.file.lock())
        }),
        parent: std::process::id(),
    };
    LOCKS.set(Some(ManuallyDrop::new(locks)));
}

extern "C" fn after_in_parent() {
    LOCKS.take().map(ManuallyDrop::into_inner);
}

extern "C" fn after_in_child() {
    let locks = LOCKS.take().map(ManuallyDrop::into_inner);
    globals::RPC_PREFIX.store(0, Ordering::Relaxed);
    super::census::reset_in_child();
    crate::recording::context::task::enroll();
    let Some(recorder) = RECORDER.get() else { return };
    match locks {
        Some(Locks { _recorder: Some(_locked), parent, .. }) => {
            PARENT_ID.store(parent, Ordering::Relaxed);
            // Otherwise the parent's trace would appear to be in use for as long as this child lives.
            recorder.file.release_inherited_lock();
            writer::leave_to_parent();
            STATE.has_begun.store(false, Ordering::Relaxed);
            STATE.now.store(UNDECIDED, Ordering::Relaxed);
        }
        // The parent was itself a forked child that records nothing.
        Some(_) => STATE.now.store(OFF, Ordering::Relaxed),
        None => {
            // The interrupted record will resume at the same address, so replace the mappings with private memory.
            holes::cover_all();
            STATE.now.store(OFF, Ordering::Relaxed);
        }
    }
}

/// Whether this is a forked child that can have a file of its own, and has none yet.
pub(super) fn is_new_child() -> bool {
    PARENT_ID.load(Ordering::Relaxed) != 0
}

/// Gives this forked child its own file, at `path` or under a similar name.
pub(super) fn resume_in_child(recorder: &Recorder, path: &Path) -> io::Result<()> {
    let parent = PARENT_ID.swap(0, Ordering::Relaxed);
    recorder.file.switch_file(path, &recorder.folder)?;
    let slots = recorder.pool().forget();
    recorder.slots.lock().free.extend(slots);
    recorder.definitions.write_again(&recorder.target()).ok_or(io::ErrorKind::StorageFull)?;
    recorder.slots.write_again(recorder)?;
    settings::allow_debuggers();
    recorder.definitions.meta(&recorder.target(), PARENT, Value::U64(u64::from(parent)));
    Ok(())
}

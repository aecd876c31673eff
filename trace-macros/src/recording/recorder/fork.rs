//! Processes that fork.
//!
//! A child has all memory of its parent as it was at the fork, but of its threads only the one that forked; and the mapped file
//! it shares with its parent, so that it must not write there. As soon as it has something to say it gets a file of its own:
//! what the parent had defined is copied there, and the mappings that its own memory leads to are put over it, so that every
//! id and every pointer keeps its meaning. A child that says nothing, as one that calls `exec` at once, leaves no file.
//!
//! # What is not there
//! - *Other threads*, which may have held locks of this crate: so [`before`] takes them all, and both sides let them go.
//! - *The thread's own patience*: a signal handler may fork amid a record. Nothing is locked then, and that child records nothing.
//! - *A word of the C library*: who forks by a bare system call (`clone`, `SYS_fork`) tells nobody. The page of [`super::STATE`]
//!   is empty in such a child, as the kernel was asked to make it, so that it notices at its next call site, and records
//!   nothing: threads that it does not have may have been anywhere. (Linux before 4.14 and other systems empty no page; such a
//!   child would write into its parent's trace.) `vfork` and `posix_spawn` share the parent's memory until they call `exec`, and
//!   so what they say is said by the parent.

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
use crate::recording::globals::{self, SpanPeers, ThreadScopes};

/// Under which key a forked child's trace says whose child it is.
const PARENT: &str = "parent";

/// In a forked child that has no file yet: the id of its parent. 0 in all others.
static PARENT_ID: AtomicU32 = AtomicU32::new(0);

/// All locks of this crate, in the order in which others take them, so that none is held by a thread that the child will not
/// have.
struct Locks {
    _peers: MutexGuard<'static, Latest>,
    _tests: MutexGuard<'static, Runs>,
    _scopes: MutexGuard<'static, ThreadScopes>,
    _spans: MutexGuard<'static, SpanPeers>,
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
    // No destructor, so that a thread may fork until its very last moment.
    static LOCKS: Cell<Option<ManuallyDrop<Locks>>> = const { Cell::new(None) };
}

/// From now on forks are seen.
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
        _spans: globals::span_peers(),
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
            // Else the parent's trace would look as if somebody wrote it, as long as this child lives.
            recorder.file.let_go();
            writer::leave_to_parent();
            STATE.has_begun.store(false, Ordering::Relaxed);
            STATE.now.store(UNDECIDED, Ordering::Relaxed);
        }
        // Its parent was itself a child that records nothing.
        Some(_) => STATE.now.store(OFF, Ordering::Relaxed),
        None => {
            // What was interrupted will go on, and write where it wrote.
            holes::cover_all();
            STATE.now.store(OFF, Ordering::Relaxed);
        }
    }
}

/// Whether this is a forked child that can have a file of its own, and has none yet.
pub(super) fn is_new_child() -> bool {
    PARENT_ID.load(Ordering::Relaxed) != 0
}

/// Gives the forked child that this is a file of its own, at `path` or beside it.
pub(super) fn go_on(recorder: &Recorder, path: &Path) -> io::Result<()> {
    let parent = PARENT_ID.swap(0, Ordering::Relaxed);
    recorder.file.begin_anew(path, &recorder.folder)?;
    let slots = recorder.pool().forget();
    recorder.slots.lock().free.extend(slots);
    recorder.definitions.write_again(&recorder.target()).ok_or(io::ErrorKind::StorageFull)?;
    recorder.slots.write_again(recorder)?;
    settings::let_debuggers_look();
    recorder.definitions.meta(&recorder.target(), PARENT, Value::U64(u64::from(parent)));
    Ok(())
}

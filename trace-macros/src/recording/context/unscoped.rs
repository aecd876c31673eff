//! Works out whether the peers that were started outside any known test all belong to the same test.
//!
//! In a test program, a thread that was not spawned through this crate does not know its test. The peers that such
//! threads start therefore share one scope, which is correct only if they come from one test. This module writes its
//! conclusion to the trace's metadata.
//!
//! A test's own thread may never record anything. So every thread that is alive when such a peer starts counts as a
//! possible test thread, until it proves not to be one.

use std::collections::BTreeMap;
use std::fs;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Mutex, PoisonError};

use peerscope_format::header::{UNSCOPED_ONE_TEST, UNSCOPED_PEERS};

use super::{harness, test_scope};
use crate::recording::recorder::census::thread_id;
use crate::recording::recorder::{is_recording, meta};

/// Linux truncates thread names to this length.
const NAME_LIMIT: usize = 15;

/// Threads that are not tests, indexed by their id. A thread that loses its entry becomes a candidate again.
static NOT_TESTS: [AtomicU64; 4096] = [const { AtomicU64::new(0) }; 4096];
static HAS_CANDIDATES: AtomicBool = AtomicBool::new(false);

/// The names of the threads that may be running a test, by thread id.
type Candidates = BTreeMap<u64, String>;

/// Notes that the current thread starts a peer outside any test scope.
pub(crate) fn peer_starts() {
    if !is_recording() || !harness::is_test_program() || std::thread::current().name() == Some("main") {
        return;
    }
    update(|candidates| {
        if harness::only_test().is_some() {
            return;
        }
        HAS_CANDIDATES.store(true, SeqCst);
        let main = fs::read_to_string("/proc/self/comm").unwrap_or_default();
        for entry in fs::read_dir("/proc/self/task").into_iter().flatten().flatten() {
            let Some(thread) = entry.file_name().to_str().and_then(|id| id.parse().ok()) else { continue };
            let Ok(name) = fs::read_to_string(entry.path().join("comm")) else { continue };
            if name != main && harness::is_test_name(name.trim_end()) && slot(thread).load(SeqCst) != thread {
                candidates.insert(thread, name.trim_end().to_owned());
            } else {
                candidates.remove(&thread);
            }
        }
    });
}

/// Notes that the current thread is not the thread of a test.
pub(crate) fn exclude_thread() {
    if is_recording() && harness::is_test_program() {
        let thread = thread_id();
        slot(thread).store(thread, SeqCst);
        if HAS_CANDIDATES.load(SeqCst) {
            update(|candidates| drop(candidates.remove(&thread)));
        }
    }
}

fn slot(thread: u64) -> &'static AtomicU64 {
    &NOT_TESTS[thread as usize % NOT_TESTS.len()]
}

/// Changes the candidates, and records the conclusion if it differs from the last one.
fn update(change: impl FnOnce(&mut Candidates)) {
    static STATE: Mutex<(Candidates, Option<bool>)> = Mutex::new((BTreeMap::new(), None));
    // `fork` waits for this lock, so a child never inherits `STATE` locked.
    let _no_fork = test_scope::runs();
    let (candidates, recorded) = &mut *STATE.lock().unwrap_or_else(PoisonError::into_inner);
    change(candidates);
    // An unnamed thread inherits its parent's name, but equal truncated names may be those of different tests.
    let mut tests = candidates.iter().map(|(id, name)| (name, (name.len() >= NAME_LIMIT).then_some(id)));
    let first = tests.next();
    let are_same = tests.all(|test| Some(test) == first);
    let is_one = are_same && (harness::only_test().is_some() || fs::exists("/proc/self/task").unwrap_or(false));
    if recorded.replace(is_one) != Some(is_one) {
        meta(UNSCOPED_PEERS, if is_one { UNSCOPED_ONE_TEST } else { "unknown" });
    }
}

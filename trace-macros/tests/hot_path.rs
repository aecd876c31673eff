//! Checks that recording an event neither allocates nor makes a system call.
//!
//! After a warm-up, a thread repeats the same operations in two tests. One counts its allocations. In the other, a
//! seccomp filter kills the thread at its first system call.

#![cfg(all(feature = "record", feature = "tracing", target_os = "linux"))]

#[path = "common/mod.rs"]
#[allow(dead_code, unused_imports, reason = "other tests need more of it")]
mod common;
#[path = "../rivals/src/counting.rs"]
mod counting;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};

use peerscope::sync::{Mutex, RwLock, mpsc};
use peerscope::{Peer, dprintf, event, role};
use peerscope_format::vocabulary::Kind;
use tracing_subscriber::layer::SubscriberExt as _;

use common::{eventually, recorded};

#[global_allocator]
static ALLOCATOR: counting::Counting = counting::Counting;

/// A peer, and the shared objects that it uses.
struct Workload {
    peer: Peer,
    mutex: Mutex<u64>,
    members: RwLock<[u64; 3]>,
}

impl Workload {
    fn new() -> Self {
        let subscriber = tracing_subscriber::registry().with(peerscope::layer());
        tracing::subscriber::set_global_default(subscriber).expect("there is no other");
        Workload { peer: Peer::new(1), mutex: Mutex::new(0), members: RwLock::new([0, 1, 2]) }
    }

    /// Records each kind of event once, which takes about 200 bytes.
    fn do_all(&self) {
        let Workload { peer, mutex, members } = self;
        let mut term = mutex.lock().expect("nobody panics");
        *term += 1;
        dprintf!(peer, vote, "term {term}, ask {} peers", 3, name = "candidate");
        dprintf!(peer, log, "what can only be formatted: {:?}", Some(*term));
        role!(peer, "candidate", *term);
        event!(peer, Progress, of = 2, next = *term);
        event!(peer, "2pc.decide", txn = *term, by = Some(1));
        event!(peer, Commit, index = 1; txn = *term);
        tracing::info!(term = *term, members = members.read().expect("nobody panics").len(), "a foreign event");
    }
}

/// The number of repetitions that fit in the rest of a thread's first chunk. Taking a new chunk needs system calls.
const TIMES: usize = 50;

#[test]
fn no_event_allocates() {
    let trace = recorded(|| {
        let workload = Workload::new();
        workload.do_all();
        let before = counting::allocations();
        (0..TIMES).for_each(|_| workload.do_all());
        assert_eq!(counting::allocations(), before);
        // Check that an allocation would be detected.
        drop(mpsc::channel::<u64>());
        assert!(counting::allocations() > before);
    });
    assert_eq!(trace.count(Kind::Role), TIMES + 1);
}

#[test]
fn no_event_is_a_system_call() {
    let trace = recorded(|| {
        let workload: &Workload = Box::leak(Box::new(Workload::new()));
        assert!(survives_without_the_system(workload, || (0..TIMES).for_each(|_| workload.do_all())));
        // Check that a system call would be detected.
        assert!(!survives_without_the_system(workload, std::thread::yield_now));
    });
    assert_eq!(trace.count(Kind::Role), TIMES + 2);
}

/// Makes any later system call kill the thread. Seccomp's strict mode would also disable the time stamp counter.
fn give_up_the_system() {
    let end = libc::sock_filter {
        code: (libc::BPF_RET | libc::BPF_K) as u16,
        jt: 0,
        jf: 0,
        k: libc::SECCOMP_RET_KILL_THREAD,
    };
    let always = libc::sock_fprog { len: 1, filter: std::ptr::from_ref(&end).cast_mut() };
    // SAFETY: the calls only read the one-instruction filter, and restrict what this thread may do.
    let is_done = unsafe {
        libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0
            && libc::prctl(libc::PR_SET_SECCOMP, libc::SECCOMP_MODE_FILTER, &always) == 0
    };
    assert!(is_done, "the kernel filters the system calls of a thread that asks for it");
}

/// Whether a warmed-up thread survives `run`, while the kernel kills it at its first system call.
fn survives_without_the_system(workload: &'static Workload, run: impl FnOnce() + Send + 'static) -> bool {
    let thread = Arc::new((AtomicI32::new(0), AtomicBool::new(false)));
    let own = thread.clone();
    std::thread::spawn(move || {
        workload.do_all();
        // SAFETY: the call has no argument.
        own.0.store(unsafe { libc::gettid() }, Ordering::Release);
        give_up_the_system();
        run();
        own.1.store(true, Ordering::Release);
        // The thread cannot exit or sleep without a system call, so it spins until the process exits.
        loop {
            std::hint::spin_loop();
        }
    });
    eventually("the thread has done it, or is gone", || {
        let (id, is_done) = (thread.0.load(Ordering::Acquire), thread.1.load(Ordering::Acquire));
        let is_gone = id != 0 && !Path::new(&format!("/proc/self/task/{id}")).exists();
        (is_done || is_gone).then_some(is_done)
    })
}

//! What becomes of a mapping whose file is gone from under it: somebody has cut the file short, or the disk had no room for a page
//! after all. A store there raises SIGBUS, which would end the program that we only watch.
//!
//! So the recorder handles that signal. If the address lies in one of its mappings, memory of the process takes the place of the
//! chunk: the program goes on, and what it stores there is lost. The file keeps the chunk as it was, whole up to its last committed
//! record. Every other SIGBUS goes on to whoever handled it before.
//!
//! What this does not cover: a thread that blocks SIGBUS, and a program that puts a handler of its own in the place of ours after
//! the recorder has begun and does not hand on. Both die as they would by any file that they have mapped.

use std::ptr::null_mut;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicPtr, AtomicUsize, Ordering};

use peerscope_format::wire::FILE_HEAD;

use super::file::CHUNK_SIZE;
use super::os::cover_by_memory;

/// The mappings of a trace file. They are never unmapped, so the list only grows, and can be walked without a lock.
struct Mappings {
    /// The file's first mapping begins with its head, which is no chunk.
    all: Box<[Mapping]>,
    used: AtomicUsize,
    /// Those of the file that the process had before it forked.
    before: *const Mappings,
}

#[derive(Default)]
struct Mapping {
    start: AtomicUsize,
    len: AtomicUsize,
}

static MAPPINGS: AtomicPtr<Mappings> = AtomicPtr::new(null_mut());
/// Whether something was covered.
static COVERED: AtomicBool = AtomicBool::new(false);
/// Who handled the signal before.
static BEFORE: OnceLock<libc::sigaction> = OnceLock::new();

/// Whether stores have gone to memory of the process, because there was no file behind a mapping any more.
pub(super) fn were_covered() -> bool {
    COVERED.load(Ordering::Relaxed)
}

/// There is a new file, which will have at most so many mappings. (What a signal handler says may make the file grow, and must not
/// allocate then.)
pub(super) fn begin(most: usize) {
    if MAPPINGS.load(Ordering::Relaxed).is_null() {
        handle();
    }
    let all = (0..most).map(|_| Mapping::default()).collect();
    let mappings = Mappings { all, used: AtomicUsize::new(0), before: MAPPINGS.load(Ordering::Relaxed) };
    MAPPINGS.store(Box::into_raw(Box::new(mappings)), Ordering::Release);
    COVERED.store(false, Ordering::Relaxed);
}

/// From now on the program survives it if the file is gone from under its next mapping. One call at a time.
pub(super) fn cover(start: *mut u8, len: usize) {
    // SAFETY: what was stored there was leaked.
    let Some(mappings) = (unsafe { MAPPINGS.load(Ordering::Acquire).as_ref() }) else { return };
    let used = mappings.used.load(Ordering::Relaxed);
    if let Some(mapping) = mappings.all.get(used) {
        mapping.start.store(start.addr(), Ordering::Relaxed);
        mapping.len.store(len, Ordering::Relaxed);
        mappings.used.store(used + 1, Ordering::Release);
    }
}

/// Calls `visit` with begin, length and length of the head of each mapping, until it says that it was the right one.
fn find(mut visit: impl FnMut(usize, usize, usize) -> bool) -> bool {
    let mut next = MAPPINGS.load(Ordering::Acquire).cast_const();
    // SAFETY: what the list leads to was leaked.
    while let Some(mappings) = unsafe { next.as_ref() } {
        for (number, mapping) in mappings.all[..mappings.used.load(Ordering::Acquire)].iter().enumerate() {
            let head = if number == 0 { FILE_HEAD } else { 0 };
            if visit(mapping.start.load(Ordering::Relaxed), mapping.len.load(Ordering::Relaxed), head) {
                return true;
            }
        }
        next = mappings.before;
    }
    false
}

/// Puts memory of the process in the place of the file's head, which is mapped at `start`.
pub(super) fn cover_head(start: *mut u8) {
    cover_by_memory(start.addr(), FILE_HEAD);
}

/// Puts memory of the process in the place of the whole file: what is written from now on is lost. A forked child may do so.
pub(super) fn cover_all() {
    find(|start, len, _| !cover_by_memory(start, len));
}

fn handle() {
    // SAFETY: a `sigaction` of zeros is a valid one, and all pointers lead to such.
    unsafe {
        let mut before = std::mem::zeroed::<libc::sigaction>();
        if libc::sigaction(libc::SIGBUS, std::ptr::null(), &raw mut before) != 0 {
            return;
        }
        // First, so that the handler finds it.
        let _ = BEFORE.set(before);
        let mut ours = std::mem::zeroed::<libc::sigaction>();
        ours.sa_sigaction = on_signal as *const () as usize;
        ours.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
        libc::sigaction(libc::SIGBUS, &raw const ours, null_mut());
    }
}

/// Does only what a signal handler may do.
extern "C" fn on_signal(signal: libc::c_int, info: *mut libc::siginfo_t, context: *mut libc::c_void) {
    // SAFETY: the kernel hands over a valid `info`.
    let (code, address) = unsafe { ((*info).si_code, (*info).si_addr().addr()) };
    // What processes send has no address; their codes are not above 0.
    if code <= 0 || !cover_at(address) {
        hand_on(signal, code, info, context);
    }
}

/// Puts memory of the process in the place of the chunk (or the file's head) that has this address; whether there is one.
fn cover_at(address: usize) -> bool {
    let mut is_covered = false;
    find(|start, len, head| {
        let at = address.wrapping_sub(start);
        if at >= len {
            return false;
        }
        let (offset, len) = match at.checked_sub(head) {
            None => (0, head),
            Some(behind) => (head + behind / CHUNK_SIZE * CHUNK_SIZE, CHUNK_SIZE),
        };
        COVERED.store(true, Ordering::Relaxed);
        is_covered = cover_by_memory(start + offset, len);
        true
    });
    is_covered
}

/// Does as if our handler were not there.
fn hand_on(signal: libc::c_int, code: libc::c_int, info: *mut libc::siginfo_t, context: *mut libc::c_void) {
    let Some(before) = BEFORE.get() else { return };
    match before.sa_sigaction {
        libc::SIG_IGN if code <= 0 => {}
        libc::SIG_DFL | libc::SIG_IGN => {
            // SAFETY: the action is the one that the system gave us. Once this handler returns, the store is tried again and fails
            // again, or the signal that was sent comes again.
            unsafe {
                libc::sigaction(signal, before, null_mut());
                if code <= 0 {
                    libc::raise(signal);
                }
            }
        }
        handler if before.sa_flags & libc::SA_SIGINFO != 0 => {
            type Handler = extern "C" fn(libc::c_int, *mut libc::siginfo_t, *mut libc::c_void);
            // SAFETY: with this flag, it is the address of such a function.
            let handler = unsafe { std::mem::transmute::<usize, Handler>(handler) };
            handler(signal, info, context);
        }
        handler => {
            // SAFETY: without the flag, it is the address of such a function.
            let handler = unsafe { std::mem::transmute::<usize, extern "C" fn(libc::c_int)>(handler) };
            handler(signal);
        }
    }
}

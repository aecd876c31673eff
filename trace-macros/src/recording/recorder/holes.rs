//! Keeps the traced program alive when the storage behind the memory-mapped trace file disappears.
//!
//! That happens if another program truncates the file, or if the disk has no space for a page that was reserved. A
//! store to such a page raises SIGBUS, which would kill the program.
//!
//! The recorder therefore handles SIGBUS. If the address is in one of its mappings, it replaces that chunk with
//! anonymous memory. The program continues, and what it writes to the chunk is lost. In the file, the chunk stays valid
//! up to its last committed record. Every other SIGBUS is forwarded to the previous handler.
//!
//! Two cases are not protected: a thread that blocks SIGBUS, and a program that later installs its own handler and does
//! not forward the signal. Both crash, as they would with any other mapped file.

use std::ptr::null_mut;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicPtr, AtomicUsize, Ordering};

use peerscope_format::wire::FILE_HEAD;

use super::file::CHUNK_SIZE;
use super::os::cover_by_memory;

/// The mappings of a trace file. They are never unmapped, so the list only grows, and can be walked without a lock.
struct Mappings {
    /// The first mapping begins with the file header, which is not a chunk.
    all: Box<[Mapping]>,
    used: AtomicUsize,
    /// The mappings of the parent's file, in a forked child.
    before: *const Mappings,
}

#[derive(Default)]
struct Mapping {
    start: AtomicUsize,
    len: AtomicUsize,
}

static MAPPINGS: AtomicPtr<Mappings> = AtomicPtr::new(null_mut());
/// Whether part of a mapping has been replaced with anonymous memory.
static COVERED: AtomicBool = AtomicBool::new(false);
/// The previous SIGBUS handler.
static BEFORE: OnceLock<libc::sigaction> = OnceLock::new();

/// Whether writes have gone to anonymous memory because a mapping lost its backing file.
pub(super) fn were_covered() -> bool {
    COVERED.load(Ordering::Relaxed)
}

/// Prepares for a new file with at most `most` mappings. The list is allocated now, because an event in a signal
/// handler may grow the file and must not allocate.
pub(super) fn begin(most: usize) {
    if MAPPINGS.load(Ordering::Relaxed).is_null() {
        handle();
    }
    let all = (0..most).map(|_| Mapping::default()).collect();
    let mappings = Mappings { all, used: AtomicUsize::new(0), before: MAPPINGS.load(Ordering::Relaxed) };
    MAPPINGS.store(Box::into_raw(Box::new(mappings)), Ordering::Release);
    COVERED.store(false, Ordering::Relaxed);
}

/// Registers a new mapping, so that the program survives a SIGBUS in it. Calls must not run concurrently.
pub(super) fn cover(start: *mut u8, len: usize) {
    // SAFETY: the pointer is null or points to a leaked `Box`.
    let Some(mappings) = (unsafe { MAPPINGS.load(Ordering::Acquire).as_ref() }) else { return };
    let used = mappings.used.load(Ordering::Relaxed);
    if let Some(mapping) = mappings.all.get(used) {
        mapping.start.store(start.addr(), Ordering::Relaxed);
        mapping.len.store(len, Ordering::Relaxed);
        mappings.used.store(used + 1, Ordering::Release);
    }
}

/// Calls `visit` with the start, length and header length of each mapping, until it returns `true`.
fn find(mut visit: impl FnMut(usize, usize, usize) -> bool) -> bool {
    let mut next = MAPPINGS.load(Ordering::Acquire).cast_const();
    // SAFETY: every node of the list is a leaked `Box`.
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

/// Replaces the file header, which is mapped at `start`, with anonymous memory.
pub(super) fn cover_head(start: *mut u8) {
    cover_by_memory(start.addr(), FILE_HEAD);
}

/// Replaces all mappings with anonymous memory, so that later writes are lost. It is safe to call in a forked child.
pub(super) fn cover_all() {
    find(|start, len, _| !cover_by_memory(start, len));
}

fn handle() {
    // SAFETY: a zeroed `sigaction` is valid, and every non-null pointer points to a valid one.
    unsafe {
        let mut before = std::mem::zeroed::<libc::sigaction>();
        if libc::sigaction(libc::SIGBUS, std::ptr::null(), &raw mut before) != 0 {
            return;
        }
        // Save the previous handler before installing ours, which forwards signals to it.
        let _ = BEFORE.set(before);
        let mut ours = std::mem::zeroed::<libc::sigaction>();
        ours.sa_sigaction = on_signal as *const () as usize;
        ours.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
        libc::sigaction(libc::SIGBUS, &raw const ours, null_mut());
    }
}

/// The SIGBUS handler. It must stay async-signal-safe.
extern "C" fn on_signal(signal: libc::c_int, info: *mut libc::siginfo_t, context: *mut libc::c_void) {
    // SAFETY: the kernel hands over a valid `info`.
    let (code, address) = unsafe { ((*info).si_code, (*info).si_addr().addr()) };
    // A signal that a process sent has a code of at most 0, and no fault address.
    if code <= 0 || !cover_at(address) {
        forward_signal(signal, code, info, context);
    }
}

/// Replaces the chunk or file header that contains `address` with anonymous memory. Returns whether it did.
fn cover_at(address: usize) -> bool {
    let mut is_covered = false;
    find(|start, len, head| {
        let at = address.wrapping_sub(start);
        if at >= len {
            return false;
        }
        let (offset, len) = match at.checked_sub(head) {
            None => (0, head),
            Some(past_head) => (head + past_head / CHUNK_SIZE * CHUNK_SIZE, CHUNK_SIZE),
        };
        COVERED.store(true, Ordering::Relaxed);
        is_covered = cover_by_memory(start + offset, len);
        true
    });
    is_covered
}

/// Handles the signal as if our handler were not installed.
fn forward_signal(signal: libc::c_int, code: libc::c_int, info: *mut libc::siginfo_t, context: *mut libc::c_void) {
    let Some(before) = BEFORE.get() else { return };
    match before.sa_sigaction {
        libc::SIG_IGN if code <= 0 => {}
        libc::SIG_DFL | libc::SIG_IGN => {
            // SAFETY: the action is the one that `sigaction` returned. After this handler returns, the faulting store
            // runs again and faults again, or the re-raised signal is delivered.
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

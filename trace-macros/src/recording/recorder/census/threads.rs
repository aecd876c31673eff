//! Counts this process's threads by role (tracked, untracked, runtime worker) and state (parked, idle, busy).
//!
//! The result goes into the census, a periodic summary in the trace file's header that helps to tell a hung process
//! from an idle one. The states are read from `/proc`, so they are available only on Linux.

use std::collections::HashMap;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use peerscope_format::wire::Census;

pub(crate) use self::system::thread_id;

/// How a thread appears in the trace.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// The thread does not appear in the trace.
    Untracked,
    /// The thread is not part of the traced program.
    Helper,
    /// The task with this id.
    Task(u64),
    /// A thread of an async runtime, with its task id; 0 until it has one.
    Worker(u64),
}

/// Thread id, role and task id, indexed by thread id. A thread that loses its entry to another counts as untracked.
static ROLES: [AtomicU64; 8192] = [const { AtomicU64::new(0) }; 8192];
const TASK_BITS: u32 = 40;
const TASK_MASK: u64 = (1 << TASK_BITS) - 1;

/// How long a spawned thread that the trace does not show must stay parked before it no longer counts as a possible
/// waker.
const UNTRACKED_GRACE_NS: u64 = 1_000_000_000;

/// Sets the role of this thread. Safe in a signal handler.
pub(crate) fn enroll(role: Role) {
    let (tag, task) = match role {
        Role::Untracked => (0, 0),
        Role::Helper => (1, 0),
        Role::Task(task) => (2, task),
        Role::Worker(task) => (3, task),
    };
    let thread = thread_id();
    ROLES[thread as usize % ROLES.len()].store((thread << 2 | tag) << TASK_BITS | task & TASK_MASK, Ordering::Relaxed);
}

fn role(thread: u64) -> Role {
    let entry = ROLES[thread as usize % ROLES.len()].load(Ordering::Relaxed);
    match (entry >> TASK_BITS) ^ (thread << 2) {
        1 => Role::Helper,
        2 => Role::Task(entry & TASK_MASK),
        3 => Role::Worker(entry & TASK_MASK),
        _ => Role::Untracked,
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
#[cfg_attr(not(target_os = "linux"), allow(dead_code))]
enum State {
    /// In an untimed wait that only another thread can end.
    Parked,
    /// In another wait that idle workers use: with a timeout, or for I/O readiness.
    Idle,
    Busy,
}

/// The context switch counts of the threads that were parked at the last count, and since when they were.
#[derive(Default)]
pub(super) struct Threads(HashMap<u64, (String, u64)>);

impl Threads {
    /// Fills in `census` and returns the number of threads. Threads are read one by one, so one counts as parked only
    /// if it has not run since the previous count.
    pub(super) fn count(&mut self, census: &mut Census) -> u32 {
        let Some(threads) = crate::recording::recorder::os::threads() else { return 0 };
        let before = std::mem::take(&mut self.0);
        let (mut count, mut running, mut has_states) = (0, 0, false);
        for entry in threads.flatten() {
            let Some(thread) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
            let (path, role) = (entry.path(), role(thread));
            if role == Role::Helper || role == Role::Untracked && is_helper(thread, &path) {
                continue;
            }
            count += 1;
            let state = fs::read_to_string(path.join("syscall")).ok().map(|call| system::state(&call));
            has_states |= state.is_some();
            let switches = if state == Some(State::Parked) { switches(&path) } else { None };
            let since = before.get(&thread).filter(|(old, _)| Some(old) == switches.as_ref()).map(|(_, since)| *since);
            let is_untracked = role == Role::Untracked && thread != u64::from(std::process::id());
            let is_parked = since.is_some_and(|since| !is_untracked || census.at_ns >= since + UNTRACKED_GRACE_NS);
            self.0.extend(switches.map(|switches| (thread, (switches, since.unwrap_or(census.at_ns)))));
            running += u64::from(!is_parked);
            match role {
                Role::Task(task) | Role::Worker(task @ 1..) if is_parked => census.parked.push(task),
                Role::Untracked if !is_parked => census.untracked += 1,
                // A busy worker may be running a closure that was not spawned through this crate.
                Role::Worker(_) if state == Some(State::Busy) => census.untracked += 1,
                _ => {}
            }
        }
        census.running = has_states.then_some(running);
        count
    }
}

/// Whether it is the main thread of a test harness, or a watchdog of ours.
fn is_helper(thread: u64, path: &Path) -> bool {
    if thread == u64::from(std::process::id()) {
        return crate::recording::context::task::runs_tests();
    }
    fs::read_to_string(path.join("comm")).is_ok_and(|name| name.starts_with("peerscope-watch"))
}

/// How often the thread has gone to sleep, if it sleeps.
fn switches(path: &Path) -> Option<String> {
    let status = fs::read_to_string(path.join("status")).ok()?;
    let field = |name| status.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
    field("State:").filter(|state| state.starts_with('S'))?;
    field("voluntary_ctxt_switches:").map(str::to_owned)
}

#[cfg(target_os = "linux")]
mod system {
    use super::State;

    /// Called at the start and end of every thread, so it avoids a system call: the C library computes the id of a
    /// thread's CPU clock from its cached thread id, and the kernel's ABI defines that as `!tid << 3 | 6`.
    pub(crate) fn thread_id() -> u64 {
        let mut clock = 0;
        // SAFETY: the calling thread is alive, and `clock` is writable.
        if unsafe { libc::pthread_getcpuclockid(libc::pthread_self(), &raw mut clock) } == 0 && clock & 7 == 6 {
            return !(clock >> 3) as u64;
        }
        // SAFETY: the call has no arguments and cannot fail.
        unsafe { libc::syscall(libc::SYS_gettid) as u64 }
    }

    /// The state of a thread by its current system call: a number, then the arguments.
    pub(super) fn state(call: &str) -> State {
        let mut words = call.split(' ');
        match words.next().and_then(|number| number.parse().ok()) {
            // These are the futex operations that parking_lot, std and `pthread_join` use. That of `sem_wait` is
            // excluded, because a signal handler can end it.
            Some(libc::SYS_futex) => match (words.nth(1), words.nth(1)) {
                (Some("0x80" | "0x89" | "0x109"), Some("0x0")) => State::Parked,
                _ => State::Idle,
            },
            #[cfg(any(target_arch = "x86_64", target_arch = "x86", target_arch = "arm"))]
            Some(libc::SYS_epoll_wait) => State::Idle,
            Some(libc::SYS_epoll_pwait) => State::Idle,
            _ => State::Busy,
        }
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    pub(crate) fn thread_id() -> u64 {
        0
    }

    pub(super) fn state(_: &str) -> super::State {
        super::State::Busy
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #[test]
    fn thread_id_matches_proc() {
        let path = std::fs::read_link("/proc/thread-self").expect("/proc is mounted");
        assert!(path.ends_with(super::system::thread_id().to_string()), "{path:?}");
    }
}

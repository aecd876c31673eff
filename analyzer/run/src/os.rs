//! The system-specific parts of the command line: signals, child processes, file locks, the clock and the terminal.
//!
//! Both implementations have the same interface. `run`, `test` and `soak` supervise a command through [`Job`] and [`Signals`].

pub mod directory;
#[cfg(unix)]
mod family;
pub mod listing;
pub mod paths;
#[cfg(unix)]
mod trap;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub use self::unix::*;
#[cfg(windows)]
pub use self::windows::*;

/// A signal that was received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caught {
    /// Its number.
    pub signal: i32,
    /// Whether a process sent it. Otherwise the terminal sent it to the whole foreground process group.
    pub by_process: bool,
}

/// What the command of a [`Job`] is doing.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum JobState {
    Running,
    /// It is stopped, because it has tried to use the terminal from the background.
    NeedsTerminal,
    Exited,
}

/// Creates a symbolic link at `path`.
pub fn link(target: &std::path::Path, path: &std::path::Path) -> std::io::Result<()> {
    cfg_select! {
        unix => std::os::unix::fs::symlink(target, path),
        _ => std::os::windows::fs::symlink_file(target, path),
    }
}

/// Makes glibc return large blocks to the system when they are freed. By default it raises that threshold up to 32 MiB,
/// and each thread's arena then keeps the temporary tables of earlier analysis stages. Also disables fast bins, whose
/// deferred merging misses the CPU cache when there are many findings.
pub fn tune_allocator() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    for (parameter, bytes) in [
        (libc::M_MMAP_THRESHOLD, 1 << 18),
        (libc::M_TOP_PAD, 1 << 20),
        (libc::M_TRIM_THRESHOLD, 1 << 20),
        (libc::M_MXFAST, 0),
    ] {
        // SAFETY: `mallopt` takes no pointers and rejects invalid values.
        unsafe { libc::mallopt(parameter, bytes) };
    }
}

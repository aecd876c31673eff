//! The implementation of the `os` interface for Linux and macOS.
//!
//! On Linux, signals are blocked and then fetched one by one ([`Signals::wait`]). macOS uses a [`Trap`] instead.
//! Signal masks and dispositions use `libc`, because `rustix` does not cover them.

use std::fs::{File, TryLockError};
use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

pub use libc::{SIGCHLD, SIGHUP, SIGINT, SIGKILL, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, pid_t as ProcessId};
use rustix::process::{self, Pid, Signal, WaitId, WaitIdOptions, WaitOptions, WaitStatus};

use super::family::{self, Mark, Process};
pub use super::trap::Trap;
use super::{JobState, trap};

#[cfg(not(target_os = "linux"))]
pub type Signals = Trap;

/// A set of blocked signals, which [`Signals::wait`] receives synchronously. Threads started later inherit the mask.
#[cfg(target_os = "linux")]
pub struct Signals {
    set: libc::sigset_t,
    /// The previous signal mask, which child processes get.
    before: libc::sigset_t,
}

#[cfg(target_os = "linux")]
impl Signals {
    /// Blocks `signals`. Call it before starting other threads, in which the signals would otherwise stay unblocked.
    pub fn block(signals: &[i32]) -> Signals {
        // SAFETY: both sets are initialised by the calls that receive them, and an invalid signal number is rejected.
        unsafe {
            let mut set = std::mem::zeroed::<libc::sigset_t>();
            let mut before = std::mem::zeroed::<libc::sigset_t>();
            libc::sigemptyset(&raw mut set);
            for signal in signals {
                libc::sigaddset(&raw mut set, *signal);
            }
            libc::pthread_sigmask(libc::SIG_BLOCK, &raw const set, &raw mut before);
            if signals.contains(&SIGCHLD) {
                // The signal is discarded if our parent ignored it.
                extern "C" fn keep_pending(_: libc::c_int) {}
                libc::signal(SIGCHLD, keep_pending as *const () as libc::sighandler_t);
            }
            Signals { set, before }
        }
    }

    /// Lets the signals take effect again.
    pub fn restore(&self) {
        // SAFETY: the set was initialised by `block`.
        unsafe { libc::pthread_sigmask(libc::SIG_SETMASK, &raw const self.before, std::ptr::null_mut()) };
    }

    /// Returns the next blocked signal, or `None` if none arrives within `timeout`.
    pub fn wait(&self, timeout: Duration) -> Option<super::Caught> {
        // It may have arrived before it was blocked.
        if let Some(caught) = trap::take() {
            return Some(caught);
        }
        let timeout = libc::timespec {
            tv_sec: timeout.as_secs().min(1 << 30) as libc::time_t,
            tv_nsec: timeout.subsec_nanos().into(),
        };
        // SAFETY: the set was initialised by `block`, and all pointers lead to values that outlive the call.
        unsafe {
            let mut info = std::mem::zeroed::<libc::siginfo_t>();
            let signal = libc::sigtimedwait(&raw const self.set, &raw mut info, &raw const timeout);
            if signal <= 0 {
                return None;
            }
            trap::note_arrival(signal);
            // Signals from the terminal are sent by the kernel, which uses a positive `si_code`.
            Some(super::Caught { signal, by_process: info.si_code <= 0 })
        }
    }
}

/// Makes `command` start with our original signal mask and with SIGQUIT ignored. On Linux, it is also killed when this
/// thread ends for any reason.
#[cfg_attr(not(target_os = "linux"), expect(unused_variables))]
pub fn prepare(command: &mut Command, signals: &Signals) {
    #[cfg(target_os = "linux")]
    let before = signals.before;
    let own = process::getpid();
    let between_fork_and_exec = move || {
        // SAFETY: these are system calls with valid arguments; they allocate nothing and take no lock.
        unsafe {
            libc::signal(SIGQUIT, libc::SIG_IGN);
            #[cfg(target_os = "linux")]
            libc::pthread_sigmask(libc::SIG_SETMASK, &raw const before, std::ptr::null_mut());
        }
        #[cfg(target_os = "linux")]
        let _ = process::set_parent_process_death_signal(Some(Signal::KILL));
        // The parent may have exited before the death signal was set.
        if process::getppid() != Some(own) {
            return Err(rustix::io::Errno::SRCH.into());
        }
        Ok(())
    };
    // SAFETY: the closure only makes system calls, which is allowed between fork and exec.
    unsafe { command.pre_exec(between_fork_and_exec) };
}

/// Calls `start`. A process that it starts has the same memory addresses in each run.
pub fn with_fixed_addresses<R>(start: impl FnOnce() -> R) -> R {
    // The setting is the thread's own. A container may forbid it; a replay then shows whether addresses matter.
    // SAFETY: a system call without pointers.
    #[cfg(target_os = "linux")]
    let before = unsafe { libc::personality(libc::ADDR_NO_RANDOMIZE as _) };
    let started = start();
    // SAFETY: as above. After an error, the argument -1 changes nothing.
    #[cfg(target_os = "linux")]
    let _ = unsafe { libc::personality(before as _) };
    started
}

/// The number of an open file.
pub(crate) fn descriptor(file: &impl std::os::fd::AsRawFd) -> u32 {
    file.as_raw_fd().cast_unsigned()
}

/// A command and the processes that it starts. Statuses are as a shell reports them: 128 + N for signal N.
pub struct Job {
    command: Pid,
    /// A simulated program has none, because it cannot start a process.
    mark: Option<Mark>,
    guard: Option<Guard>,
    is_interrupted: AtomicBool,
    /// The children that we had before a foreground job. Any other is one of its orphans.
    earlier_children: Vec<ProcessId>,
}

/// A shell in the process group of a job. It kills the job when its input closes, as it does if we are killed.
struct Guard(Child);

impl Guard {
    fn start(group: ProcessId, mark: Mark) -> io::Result<Guard> {
        let mut shell = Command::new("/bin/sh");
        let script = format!("trap '' HUP INT TERM; read line; {}; kill -s KILL 0", mark.killing_script());
        shell.args(["-c", &script]).process_group(group);
        shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(Guard)
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        let _ = self.0.wait();
    }
}

impl Job {
    fn new(command: Pid) -> Job {
        Job { command, mark: None, guard: None, is_interrupted: AtomicBool::new(false), earlier_children: Vec::new() }
    }

    /// Starts `command` in its own process group, out of reach of the terminal's signals. End it with [`Job::finish`].
    pub(crate) fn background(mut command: Command, signals: &Signals) -> io::Result<Job> {
        prepare(&mut command, signals);
        Job::guarded(command)
    }

    /// As [`Job::background`], for use while no signal is blocked.
    pub(crate) fn guarded(mut command: Command) -> io::Result<Job> {
        let mark = Mark::apply(&mut command);
        let mut job = Job::unprepared(command)?;
        job.mark = Some(mark);
        job.guard = Guard::start(job.id(), mark).ok();
        Ok(job)
    }

    /// As [`Job::background`], for a simulated program, which does the work of [`prepare`] itself. That saves a `fork`.
    pub(crate) fn unprepared(mut command: Command) -> io::Result<Job> {
        Ok(Job::new(Pid::from_child(&command.process_group(0).spawn()?)))
    }

    /// Makes a background job of a child that another process has started for us.
    pub fn adopt(id: ProcessId) -> io::Result<Job> {
        let id = Pid::from_raw(id).ok_or(io::ErrorKind::InvalidInput)?;
        Ok(process::setpgid(Some(id), Some(id)).map(|()| Job::new(id))?)
    }

    /// Starts `command` in our process group. Call [`Job::reap`] after each `SIGCHLD`.
    pub fn foreground(mut command: Command, signals: &Signals) -> io::Result<Job> {
        // Orphans become our children. If the kernel does not support this, they go to init.
        #[cfg(target_os = "linux")]
        let _ = process::set_child_subreaper(Some(process::getpid()));
        prepare(&mut command, signals);
        let (mark, earlier_children) = (Some(Mark::apply(&mut command)), children());
        Ok(Job { mark, earlier_children, ..Job::new(Pid::from_child(&command.spawn()?)) })
    }

    /// The command's process ID.
    pub fn id(&self) -> ProcessId {
        self.command.as_raw_nonzero().get()
    }

    /// Waits until the command has exited. It is not reaped, so its ID cannot be reused yet.
    pub fn wait(&self) {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        // macOS also reports a stopped child, for as long as it is stopped. `finish` reports any error.
        while let Ok(Some(status)) = rustix::io::retry_on_intr(|| process::waitid(WaitId::Pid(self.command), options))
            && status.stopped()
        {
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Neither waits nor reaps the command.
    pub fn state(&self) -> JobState {
        let options = WaitIdOptions::EXITED | WaitIdOptions::STOPPED | WaitIdOptions::NOWAIT | WaitIdOptions::NOHANG;
        let Ok(status) = process::waitid(WaitId::Pid(self.command), options) else { return JobState::Exited };
        match status {
            Some(it) if matches!(it.stopping_signal(), Some(libc::SIGTTIN | libc::SIGTTOU)) => JobState::NeedsTerminal,
            Some(it) if !it.stopped() => JobState::Exited,
            _ => JobState::Running,
        }
    }

    /// Asks a background job to end, as Ctrl-C would. If it has inherited an ignored SIGINT, it gets SIGTERM.
    pub fn interrupt(&self) {
        self.is_interrupted.store(true, Relaxed);
        let _ = process::kill_process_group(
            self.command,
            if trap::is_ignored(SIGINT) { Signal::TERM } else { Signal::INT },
        );
        let _ = process::kill_process_group(self.command, Signal::CONT);
    }

    /// Kills the command and all that it has started. Must not be called once the command has been reaped.
    pub fn kill(&self) {
        if let Some(mark) = self.mark {
            family::kill(self.id(), mark);
        }
        self.kill_group();
    }

    fn kill_group(&self) {
        let _ = process::kill_process_group(self.command, Signal::KILL);
    }

    /// Stops all processes of a background job during `work`.
    pub(crate) fn suspend_during<R>(&self, work: impl FnOnce() -> R) -> R {
        let _ = process::kill_process_group(self.command, Signal::STOP);
        let result = work();
        let _ = process::kill_process_group(self.command, Signal::CONT);
        result
    }

    /// Kills what is left of a background job, and returns the command's status.
    pub fn finish(&self) -> io::Result<i32> {
        if self.is_interrupted.load(Relaxed) {
            self.kill();
        } else {
            // A command that ends by itself may have started a server on purpose, as sccache does.
            self.kill_group();
        }
        let exit = rustix::io::retry_on_intr(|| process::waitpid(Some(self.command), WaitOptions::empty()))?;
        Ok(exit.map_or(1, |(_, status)| shell_status(status)))
    }

    /// Reaps the exited processes of a foreground job, and returns the command's status if it is among them.
    pub fn reap(&self) -> Option<i32> {
        let exits = std::iter::from_fn(|| process::wait(WaitOptions::NOHANG).ok()?);
        exits.filter(|(id, _)| *id == self.command).last().map(|(_, status)| shell_status(status))
    }

    /// Signals the command or a survivor. It must not have been reaped, or its ID could belong to another process.
    pub fn send(&self, member: ProcessId, signal: i32) {
        if let Some((member, signal)) = Pid::from_raw(member).zip(Signal::from_named_raw(signal)) {
            // It may have exited already.
            let _ = process::kill_process(member, signal);
        }
    }

    /// The processes that outlived the command of a foreground job. Unknown without `/proc`.
    pub fn survivors(&self) -> Vec<ProcessId> {
        children().into_iter().filter(|id| !self.earlier_children.contains(id)).collect()
    }

    /// Whether a process belongs to this foreground job.
    pub fn contains(&self, id: ProcessId) -> bool {
        if !cfg!(target_os = "linux") {
            return id > 0 && process::getpgid(Pid::from_raw(id)) == Ok(process::getpgrp());
        }
        let parent = |id: &ProcessId| Some(Process::read(*id)?.parent);
        let ancestors = std::iter::successors(parent(&id), parent);
        ancestors.take_while(|id| *id > 1).any(|id| id == own_id())
    }
}

fn shell_status(status: WaitStatus) -> i32 {
    status.terminating_signal().map(|signal| 128 + signal).or(status.exit_status()).unwrap_or(1)
}

fn own_id() -> ProcessId {
    process::getpid().as_raw_nonzero().get()
}

/// Our children that have not ended. Only Linux makes orphans our children, so other systems are spared the search.
fn children() -> Vec<ProcessId> {
    let processes = if cfg!(target_os = "linux") { family::all() } else { Vec::new() };
    processes.into_iter().filter(|it| it.parent == own_id()).map(|it| it.id).collect()
}

/// Marks `file` as in use until it is closed. Others can still read and write it.
pub fn try_lock(file: &File) -> Result<(), TryLockError> {
    file.try_lock()
}

/// The monotonic clock that recorders use for their start time, in ns.
pub fn monotonic_ns() -> Option<u64> {
    let clock = cfg_select! {
        target_vendor = "apple" => libc::CLOCK_UPTIME_RAW,
        _ => libc::CLOCK_MONOTONIC,
    };
    let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `now` outlives the call.
    let failed = unsafe { libc::clock_gettime(clock, &raw mut now) };
    (failed == 0).then_some(now.tv_sec as u64 * 1_000_000_000 + now.tv_nsec as u64)
}

//! Windows. A [`Job`] is a job object; Ctrl-C and the exit of a foreground command are queued as their Unix signals.

use std::collections::VecDeque;
use std::fs::{File, TryLockError};
use std::os::windows::io::{AsRawHandle, FromRawHandle, OwnedHandle};
use std::os::windows::process::CommandExt;
use std::process::Command;
use std::ptr::{null, null_mut};
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};
use std::{io, thread};

use windows_sys::Win32::Foundation::{
    ERROR_LOCK_VIOLATION, HANDLE, INVALID_HANDLE_VALUE, STATUS_CONTROL_C_EXIT, WAIT_OBJECT_0,
};
use windows_sys::Win32::Storage::FileSystem::LockFile;
use windows_sys::Win32::System::Diagnostics::ToolHelp;
use windows_sys::Win32::System::{Console, JobObjects, Performance, Threading};
use windows_sys::core::BOOL;

use super::{Caught, JobState};

pub type ProcessId = u32;

pub const SIGHUP: i32 = 1;
pub const SIGINT: i32 = 2;
pub const SIGQUIT: i32 = 3;
pub const SIGKILL: i32 = 9;
pub const SIGUSR1: i32 = 10;
pub const SIGUSR2: i32 = 12;
pub const SIGTERM: i32 = 15;
pub const SIGCHLD: i32 = 17;

static PENDING: Mutex<VecDeque<i32>> = Mutex::new(VecDeque::new());
static POSTED: Condvar = Condvar::new();

fn post(signal: i32) {
    PENDING.lock().unwrap_or_else(PoisonError::into_inner).push_back(signal);
    POSTED.notify_all();
}

/// Runs on a thread of its own. Other events, such as closing the console, end the process and with it all jobs.
extern "system" fn on_console_event(event: u32) -> BOOL {
    let is_interrupt = matches!(event, Console::CTRL_C_EVENT | Console::CTRL_BREAK_EVENT);
    if is_interrupt {
        post(SIGINT);
    }
    is_interrupt.into()
}

/// Queues Ctrl-C and Ctrl-Break as `SIGINT`.
pub struct Signals;

pub(crate) type Trap = Signals;

impl Signals {
    pub fn block(signals: &[i32]) -> Signals {
        if signals.contains(&SIGINT) {
            // SAFETY: the handler is valid for the life of the process.
            unsafe { Console::SetConsoleCtrlHandler(Some(on_console_event), 1) };
        }
        Signals
    }

    /// Lets Ctrl-C end the process again.
    pub fn restore(&self) {
        // SAFETY: the pointer is only compared with the registered handlers.
        unsafe { Console::SetConsoleCtrlHandler(Some(on_console_event), 0) };
    }

    /// Whether Ctrl-C is in the queue.
    pub(crate) fn has_fired(&self) -> bool {
        PENDING.lock().unwrap_or_else(PoisonError::into_inner).contains(&SIGINT)
    }

    /// The next signal; `None` if none came within `timeout`.
    pub fn wait(&self, timeout: Duration) -> Option<Caught> {
        let pending = PENDING.lock().unwrap_or_else(PoisonError::into_inner);
        let (mut pending, _) = POSTED.wait_timeout_while(pending, timeout, |pending| pending.is_empty()).ok()?;
        pending.pop_front().map(|signal| Caught { signal, by_process: false })
    }
}

/// Children do not inherit console handlers, so there is nothing to undo for them.
pub fn prepare(_: &mut Command, _: &Signals) {}

/// Nothing is simulated here.
pub fn with_fixed_addresses<R>(start: impl FnOnce() -> R) -> R {
    start()
}

/// Nothing is simulated here.
pub(crate) fn descriptor<F>(_: &F) -> u32 {
    0
}

/// A command and the processes that it starts. They are all killed if this process ends first.
pub struct Job {
    id: ProcessId,
    process: OwnedHandle,
    object: OwnedHandle,
}

impl Job {
    /// Only simulated runs are suspended, and there are none on Windows.
    pub(crate) fn suspend_during<R>(&self, work: impl FnOnce() -> R) -> R {
        work()
    }

    /// Starts `command` out of reach of Ctrl-C. End it with [`Job::finish`].
    pub(crate) fn background(command: Command, _: &Signals) -> io::Result<Job> {
        Job::unprepared(command)
    }

    /// The same as [`Job::background`] on this system.
    pub(crate) fn unprepared(command: Command) -> io::Result<Job> {
        Job::spawn(command, Threading::CREATE_NEW_PROCESS_GROUP)
    }

    /// The same as [`Job::background`] on this system.
    pub(crate) fn guarded(command: Command) -> io::Result<Job> {
        Job::unprepared(command)
    }

    /// No process starts a child for us on this system.
    pub fn adopt(_: ProcessId) -> io::Result<Job> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Starts `command`, which receives Ctrl-C as we do. Call [`Job::reap`] after `SIGCHLD`.
    pub fn foreground(command: Command, _: &Signals) -> io::Result<Job> {
        let job = Job::spawn(command, 0)?;
        let process = job.process.try_clone()?;
        thread::Builder::new().spawn(move || {
            status(&process, Threading::INFINITE);
            post(SIGCHLD);
        })?;
        Ok(job)
    }

    fn spawn(mut command: Command, flags: u32) -> io::Result<Job> {
        // SAFETY: both arguments are optional, and the handle is new.
        let object = unsafe { owned(JobObjects::CreateJobObjectW(null(), null())) }?;
        set_limits(&object, JobObjects::JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE)?;
        // Suspended, so that it starts no process before it is in the job.
        let mut child = command.creation_flags(flags | Threading::CREATE_SUSPENDED).spawn()?;
        // SAFETY: both handles are open.
        let assigned = unsafe { JobObjects::AssignProcessToJobObject(object.as_raw_handle(), child.as_raw_handle()) };
        check(assigned).and_then(|()| resume(child.id())).inspect_err(|_| drop(child.kill()))?;
        Ok(Job { id: child.id(), process: child.into(), object })
    }

    /// The command's process ID.
    pub fn id(&self) -> ProcessId {
        self.id
    }

    /// Waits until the command has exited.
    pub fn wait(&self) {
        status(&self.process, Threading::INFINITE);
    }

    pub fn state(&self) -> JobState {
        if status(&self.process, 0).is_some() { JobState::Exited } else { JobState::Running }
    }

    /// A background job cannot receive Ctrl-C, so it is killed.
    pub fn interrupt(&self) {
        self.kill();
    }

    /// Kills all processes of the job.
    pub fn kill(&self) {
        // SAFETY: the handle is open.
        unsafe { JobObjects::TerminateJobObject(self.object.as_raw_handle(), 128 + SIGKILL as u32) };
    }

    /// Kills what is left of the job, and returns the command's status.
    pub fn finish(&self) -> io::Result<i32> {
        self.kill();
        // Termination is asynchronous, and a directory cannot be moved while a file in it is open.
        let deadline = Instant::now() + Duration::from_secs(5);
        while !self.survivors().is_empty() && Instant::now() < deadline {
            thread::sleep(Duration::from_millis(5));
        }
        status(&self.process, Threading::INFINITE).ok_or_else(io::Error::last_os_error)
    }

    /// The command's status, if it has exited. From then on, its survivors may outlive this process.
    pub fn reap(&self) -> Option<i32> {
        status(&self.process, 0).inspect(|_| drop(set_limits(&self.object, 0)))
    }

    /// Only `SIGKILL` can be sent, and it ends the whole job. The console itself delivers Ctrl-C to every member.
    pub fn send(&self, _member: ProcessId, signal: i32) {
        if signal == SIGKILL {
            self.kill();
        }
    }

    /// The running processes other than the command, up to a limit.
    pub fn survivors(&self) -> Vec<ProcessId> {
        /// `JOBOBJECT_BASIC_PROCESS_ID_LIST`, with room for the list.
        #[repr(C)]
        struct List {
            assigned: u32,
            len: u32,
            ids: [usize; 1024],
        }
        let mut list = List { assigned: 0, len: 0, ids: [0; _] };
        let (job, class) = (self.object.as_raw_handle(), JobObjects::JobObjectBasicProcessIdList);
        // SAFETY: the buffer has the layout that `class` requires, and the stated size.
        unsafe {
            JobObjects::QueryInformationJobObject(
                job,
                class,
                (&raw mut list).cast(),
                size_of::<List>() as u32,
                null_mut(),
            )
        };
        list.ids.iter().take(list.len as usize).map(|id| *id as ProcessId).filter(|id| *id != self.id).collect()
    }

    /// Whether a process belongs to this job.
    pub fn contains(&self, id: ProcessId) -> bool {
        id == self.id || self.survivors().contains(&id)
    }
}

/// The exit status of `process`, if it exits in time. Ctrl-C gives 130, as on Unix.
fn status(process: &OwnedHandle, timeout_ms: u32) -> Option<i32> {
    let (process, mut code) = (process.as_raw_handle(), 0);
    // SAFETY: the handle is open, and `code` outlives the call.
    let has_exited = unsafe {
        Threading::WaitForSingleObject(process, timeout_ms) == WAIT_OBJECT_0
            && Threading::GetExitCodeProcess(process, &raw mut code) != 0
    };
    has_exited.then_some(if code as i32 == STATUS_CONTROL_C_EXIT { 128 + SIGINT } else { code as i32 })
}

fn set_limits(job: &OwnedHandle, flags: u32) -> io::Result<()> {
    let mut limits = JobObjects::JOBOBJECT_EXTENDED_LIMIT_INFORMATION::default();
    // As with `setsid` on Unix, a daemon may leave the job explicitly.
    limits.BasicLimitInformation.LimitFlags = flags | JobObjects::JOB_OBJECT_LIMIT_BREAKAWAY_OK;
    let (class, size) = (JobObjects::JobObjectExtendedLimitInformation, size_of_val(&limits) as u32);
    // SAFETY: `limits` has the type that `class` requires, and the stated size.
    check(unsafe { JobObjects::SetInformationJobObject(job.as_raw_handle(), class, (&raw const limits).cast(), size) })
}

/// Resumes a process that was created suspended. The standard library does not expose the handle of its main thread.
fn resume(process: ProcessId) -> io::Result<()> {
    let mut entry = ToolHelp::THREADENTRY32::default();
    entry.dwSize = size_of_val(&entry) as u32;
    // SAFETY: both handles are new, and `entry` states its size.
    unsafe {
        let threads = owned(ToolHelp::CreateToolhelp32Snapshot(ToolHelp::TH32CS_SNAPTHREAD, 0))?;
        check(ToolHelp::Thread32First(threads.as_raw_handle(), &raw mut entry))?;
        while entry.th32OwnerProcessID != process {
            check(ToolHelp::Thread32Next(threads.as_raw_handle(), &raw mut entry))?;
        }
        let thread = owned(Threading::OpenThread(Threading::THREAD_SUSPEND_RESUME, 0, entry.th32ThreadID))?;
        check((Threading::ResumeThread(thread.as_raw_handle()) != u32::MAX).into())
    }
}

/// Marks `file` as in use until it is closed. Locks are mandatory here, so this one covers a byte far beyond the contents.
pub fn try_lock(file: &File) -> Result<(), TryLockError> {
    // SAFETY: the handle is open.
    match check(unsafe { LockFile(file.as_raw_handle(), 0, 1 << 30, 1, 0) }) {
        Err(error) if error.raw_os_error() == Some(ERROR_LOCK_VIOLATION as i32) => Err(TryLockError::WouldBlock),
        result => result.map_err(TryLockError::Error),
    }
}

/// The monotonic clock that recorders use for their start time, in ns.
pub fn monotonic_ns() -> Option<u64> {
    let (mut ticks, mut per_second) = (0, 0);
    // SAFETY: both variables outlive the calls.
    unsafe {
        Performance::QueryPerformanceFrequency(&raw mut per_second);
        Performance::QueryPerformanceCounter(&raw mut ticks);
    }
    (i128::from(ticks) * 1_000_000_000).checked_div(per_second.into())?.try_into().ok()
}

/// Makes the console interpret colors and cursor movements.
pub fn enable_escape_sequences() {
    for stream in [io::stdout().as_raw_handle(), io::stderr().as_raw_handle()] {
        let mut mode = 0;
        // SAFETY: `mode` outlives the call, which fails for anything but a console.
        unsafe {
            if Console::GetConsoleMode(stream, &raw mut mode) != 0 {
                Console::SetConsoleMode(stream, mode | Console::ENABLE_VIRTUAL_TERMINAL_PROCESSING);
            }
        }
    }
}

fn check(succeeded: BOOL) -> io::Result<()> {
    if succeeded == 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// # Safety
/// `handle` must be the result of a call that opens a new handle.
unsafe fn owned(handle: HANDLE) -> io::Result<OwnedHandle> {
    check((!handle.is_null() && handle != INVALID_HANDLE_VALUE).into())?;
    // SAFETY: it is open and has no other owner.
    Ok(unsafe { OwnedHandle::from_raw_handle(handle) })
}

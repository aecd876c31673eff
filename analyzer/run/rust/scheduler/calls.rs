//! Dispatches each intercepted system call to the module that simulates it. Calls arrive from the replaced C functions
//! in [`crate::exports`], and from the seccomp filter in [`crate::traps`].

use crate::baton::Baton;
use crate::clock::{MONOTONIC, REALTIME, SECOND};
use crate::files::{CHANGING, FileType, file_type};
use crate::kernel::{self, *};
use crate::probe::values;
use crate::protocol::{Choice, Refusal};
use crate::queue::NEVER;

/// Programs see this many processors, as in Go.
pub(crate) const PROCESSORS: usize = 4;

/// The calls that [`Baton::simulate`] handles. The kernel passes them to it, whichever code makes them.
#[rustfmt::skip]
pub(crate) const SIMULATED: &[usize] = &[
    FUTEX, SCHED_YIELD, EXIT, CLOCK_GETTIME, GETTIMEOFDAY, TIME, NANOSLEEP, CLOCK_NANOSLEEP, TIMERFD_CREATE,
    TIMERFD_SETTIME, GETRANDOM, SCHED_GETAFFINITY, SCHED_SETAFFINITY, POLL, PPOLL, EPOLL_WAIT, EPOLL_PWAIT, EPOLL_PWAIT2,
    EPOLL_CTL, READ, READV, WRITE, WRITEV, SENDTO, RECVFROM, SENDMSG, RECVMSG, ACCEPT, ACCEPT4, SOCKET, BIND, CONNECT,
    LISTEN, SHUTDOWN, GETSOCKNAME, GETPEERNAME, SETSOCKOPT, GETSOCKOPT, CLOSE, DUP2, DUP3, OPEN, OPENAT, STATX, SENDFILE,
    SPLICE, CLONE3, MKDIR, UNLINK, FSYNC, FDATASYNC, SENDMMSG, RECVMMSG,
];

/// The calls through which something outside the simulation could affect it.
#[rustfmt::skip]
pub(crate) const REFUSED: &[(Refusal, &[usize])] = &[
    (Refusal::Process, &[CLONE, FORK, VFORK, EXECVE, EXECVEAT, PIDFD_OPEN]),
    (Refusal::Signal, &[KILL, TKILL, TGKILL, ALARM, SETITIMER, TIMER_CREATE, PAUSE, SIGSUSPEND, SIGTIMEDWAIT, SIGNALFD]),
    (Refusal::IoUring, &[IO_URING_SETUP, IO_SETUP]),
    (Refusal::Call, &[SELECT, PSELECT, INOTIFY_INIT, INOTIFY_INIT1, TIMERFD_GETTIME, FUTEX_WAITV]),
];

/// Makes a system call for the program, and returns its result or a negated error number.
///
/// # Safety
/// The arguments must be valid for the call.
pub(crate) unsafe fn dispatch(number: usize, arguments: Arguments) -> isize {
    // SAFETY: the caller's promise.
    unsafe {
        match Baton::take() {
            Some(baton) if number == EXIT => baton.end_thread(id_address()),
            Some(mut baton) => baton.with_pids(number, arguments, |baton, arguments| {
                baton.with_paths(number, arguments, |baton| {
                    baton.on_machine(number, arguments, |baton| baton.simulate(number, arguments))
                })
            }),
            None if values::is_evaluating() => values::answer(number, arguments),
            None => kernel::call(number, arguments),
        }
    }
}

/// The word that the kernel clears when the calling thread is gone.
pub(crate) fn id_address() -> usize {
    const GET_ID_ADDRESS: usize = 40;
    let mut address = 0_usize;
    // SAFETY: the kernel writes one pointer.
    if unsafe { kernel::call(PRCTL, [GET_ID_ADDRESS, output(&mut address)]) } != 0 {
        kernel::give_up("this kernel lacks PR_GET_TID_ADDRESS");
    }
    address
}

impl Baton {
    /// # Safety
    /// The arguments must be valid for the call.
    unsafe fn simulate(&mut self, number: usize, arguments: Arguments) -> isize {
        const ABORT: u32 = 6;
        const INSECURE: u32 = 4;
        let [a, b, c, d, ..] = arguments;
        // SAFETY: the caller's promise.
        unsafe {
            match number {
                FUTEX => self.futex(arguments),
                SCHED_YIELD => self.yield_now(),
                CLOCK_GETTIME => write_time(b, self.time(a), 1),
                GETTIMEOFDAY => write_time(a, self.time(REALTIME), 1000),
                TIME => {
                    let seconds = self.time(REALTIME) / SECOND;
                    store(a, seconds);
                    seconds as isize
                }
                NANOSLEEP => self.sleep(MONOTONIC, 0, load(a)),
                CLOCK_NANOSLEEP => self.sleep(a, b, load(c)),
                TIMERFD_CREATE => self.create_alarm(a, b),
                TIMERFD_SETTIME => {
                    self.pause_before_alarm();
                    self.set_alarm(arguments).unwrap_or_else(|| self.refuse(Refusal::Call, number))
                }
                // This is how `std` asks for the keys of a thread's hash maps.
                GETRANDOM if b == 16 && c as u32 == INSECURE => self.fill(array(a, b), Choice::MapOrder),
                GETRANDOM => self.fill(array(a, b), Choice::Random),
                // `std` asks for it to print it in the message of a panic, which must be the same in a replay.
                GETTID if self.look().place.is_quiet => 1 + self.running as isize,
                SCHED_GETAFFINITY => {
                    array::<u8>(c, b).fill(0);
                    store(c, (1_u8 << PROCESSORS) - 1);
                    b.min(8) as isize
                }
                SCHED_SETAFFINITY => 0,
                POLL | PPOLL | EPOLL_WAIT | EPOLL_PWAIT | EPOLL_PWAIT2 => {
                    self.point(None);
                    self.tasks.has_unseen_input = false;
                    let timeout = if matches!(number, POLL | PPOLL) { c } else { d };
                    let deadline = match u64::try_from(timeout as i32) {
                        _ if matches!(number, PPOLL | EPOLL_PWAIT2) => self.deadline(load(timeout), None),
                        Ok(milliseconds) => self.queue.now + milliseconds * 1_000_000,
                        Err(_) => NEVER,
                    };
                    if matches!(number, POLL | PPOLL) {
                        self.poll(array(a, b), deadline)
                    } else {
                        self.epoll(arguments, deadline)
                    }
                }
                READ | READV | WRITE | WRITEV | SENDTO | RECVFROM | SENDMSG | RECVMSG | ACCEPT4 => {
                    self.transfer(number, arguments)
                }
                SENDMMSG | RECVMMSG => self.transfer_batch(number, arguments),
                ACCEPT => self.transfer(ACCEPT4, padded([a, b, c])),
                SOCKET | BIND | CONNECT | LISTEN | SHUTDOWN | GETSOCKNAME | GETPEERNAME | SETSOCKOPT | GETSOCKOPT => {
                    self.point(None);
                    let watched = if matches!(number, CONNECT | LISTEN) { self.reach_watched() } else { None };
                    self.stop_if_killed();
                    let result = self.socket_call(number, arguments, watched);
                    self.wake_pollers();
                    if number == CONNECT && result == EINPROGRESS { self.finish_connect(a) } else { result }
                }
                CLOSE | DUP2 | DUP3 | EPOLL_CTL => {
                    if number == CLOSE {
                        self.remove_alarm(a as i32);
                        self.delay_close(a);
                    }
                    let result = kernel::call(number, arguments);
                    self.wake_pollers();
                    result
                }
                OPEN | MKDIR | UNLINK => self.file_call(number, arguments, a),
                OPENAT | STATX => self.file_call(number, arguments, b),
                _ if CHANGING.contains(&number) => self.change_files(number, arguments),
                // Only a node can lose power, and waiting for the disk can take most of a run.
                FSYNC | FDATASYNC if matches!(file_type(a), FileType::Regular(_) | FileType::Directory) => 0,
                // Callers fall back to calls that we can inspect.
                SENDFILE | SPLICE | CLONE3 => ENOSYS,
                KILL | TKILL if matches!(b as u32, 0 | ABORT) => kernel::call(number, arguments),
                TGKILL if matches!(c as u32, 0 | ABORT) => kernel::call(number, arguments),
                _ => match REFUSED.iter().find(|(_, numbers)| numbers.contains(&number)) {
                    Some((refusal, _)) => {
                        self.locate(None);
                        self.refuse(*refusal, number)
                    }
                    None => kernel::call(number, arguments),
                },
            }
        }
    }
}

/// Stores the seconds, and the rest in units of so many ns.
///
/// # Safety
/// `address` must be null, or valid for two words.
unsafe fn write_time(address: usize, ns: u64, unit: u64) -> isize {
    // SAFETY: the caller's promise.
    unsafe { store(address, [ns / SECOND, ns % SECOND / unit]) };
    0
}

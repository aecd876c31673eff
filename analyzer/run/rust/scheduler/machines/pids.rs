//! Gives each start of a node a process ID of its own, and answers the system calls that name such an ID.

use alloc::vec::Vec;
use core::ffi::CStr;

use super::MachineId;
use crate::baton::Baton;
use crate::kernel::*;

/// It is above the largest ID that Linux gives a process, so a call that is not seen here can only fail.
const FIRST_PID: usize = 5_000_000;
const ESRCH: isize = -3;
const ECHILD: isize = -10;

/// The calls with a process ID that are intercepted only once there are nodes.
pub(super) const WATCHED: &[usize] =
    &[GETPGID, SETPGID, GETSID, GETPRIORITY, SETPRIORITY, PRLIMIT, WAIT4, WAITID, READLINK, READLINKAT];

/// The positions of the arguments that are process IDs.
fn positions(number: usize, arguments: Arguments) -> &'static [usize] {
    const OF_USER: u32 = 2;
    match number {
        KILL | TKILL | GETPGID | GETSID | PRLIMIT | WAIT4 | PIDFD_OPEN => &[0],
        TGKILL | SETPGID => &[0, 1],
        WAITID => &[1],
        GETPRIORITY | SETPRIORITY if arguments[0] as u32 != OF_USER => &[1],
        _ => &[],
    }
}

/// Splits `/proc/PID/rest` into the ID and `/rest`.
fn split_proc(path: &[u8]) -> Option<(usize, &[u8])> {
    let path = path.strip_prefix(b"/proc/")?;
    let end = path.iter().position(|byte| *byte == b'/').unwrap_or(path.len());
    let pid = core::str::from_utf8(&path[..end]).ok()?.parse().ok()?;
    Some((pid, &path[end..]))
}

impl Baton {
    /// Makes a system call through `call`, with the real process in the place of each living node.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn with_pids(
        &mut self,
        number: usize,
        mut arguments: Arguments,
        call: impl FnOnce(&mut Baton, Arguments) -> isize,
    ) -> isize {
        if !self.machines.have_own_pids {
            return call(self, arguments);
        }
        if number == GETPID {
            return match self.machine_of(self.running) {
                0 => real_pid(),
                id => (FIRST_PID + id - 1) as isize,
            };
        }
        for &position in positions(number, arguments) {
            let pid = arguments[position] as i32;
            let Some(id) = self.machine_with(pid.unsigned_abs() as usize) else { continue };
            // A negative ID names a group, which a node does not lead.
            let exists = pid > 0 && !self.machines.is_killed(id);
            match number {
                WAIT4 | WAITID => return ECHILD,
                _ if !exists => return ESRCH,
                // A signal through the descriptor would reach the test. Callers fall back to `kill`.
                PIDFD_OPEN => return ENOSYS,
                _ => arguments[position] = real_pid() as usize,
            }
        }
        let position = match number {
            OPEN | READLINK => 0,
            OPENAT | STATX | READLINKAT => 1,
            _ => return call(self, arguments),
        };
        if arguments[position] == 0 {
            return call(self, arguments);
        }
        // SAFETY: the caller's promise.
        let path = unsafe { CStr::from_ptr(arguments[position] as _) };
        let own_path: Vec<u8>;
        if let Some((pid, rest)) = split_proc(path.to_bytes()) {
            match self.machine_with(pid) {
                Some(id) if self.machines.is_killed(id) => return ENOENT,
                Some(_) => {
                    own_path = [b"/proc/self", rest, b"\0"].concat();
                    arguments[position] = input(&own_path[..]);
                }
                None => {}
            }
        }
        call(self, arguments)
    }

    fn machine_with(&self, pid: usize) -> Option<MachineId> {
        let id = pid.checked_sub(FIRST_PID)? + 1;
        self.machines.get(id).map(|_| id)
    }
}

fn real_pid() -> isize {
    // SAFETY: no arguments.
    unsafe { call(GETPID, []) }
}

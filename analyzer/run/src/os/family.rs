//! Finds and kills all that a command has started, whichever process group or session it has moved to.
//!
//! A process belongs to the family if its parent does. An orphan has lost that link, and with parallel runs, adopting it
//! would not tell whose it is. On Linux, the command therefore gets a mark that all its descendants inherit: a random
//! soft limit on file locks, which the kernel does not enforce. Unlike a variable, it survives `env -i` and a program that
//! overwrites its environment. Elsewhere, an orphan is found only in a process group whose leader is found.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::process::Command;
use std::time::{Duration, Instant};

use rustix::process::{self, Pid, Signal};

use super::ProcessId;

/// A process that has not ended.
pub(super) struct Process {
    pub(super) id: ProcessId,
    pub(super) parent: ProcessId,
    group: ProcessId,
}

/// What tells the processes of one command from all others.
#[derive(Clone, Copy)]
pub(super) struct Mark(u64);

impl Mark {
    /// Gives a new mark to the process of `command`.
    #[cfg_attr(not(target_os = "linux"), expect(unused_variables))]
    pub(super) fn apply(command: &mut Command) -> Mark {
        // It is far from any real number of locks, and below the value for "unlimited".
        let mark = Mark((RandomState::new().hash_one(0) >> 2) | (1 << 61));
        #[cfg(target_os = "linux")]
        {
            let limit = process::Rlimit { current: Some(mark.0), ..process::getrlimit(process::Resource::Locks) };
            // Under a lower hard limit there is no mark, as on other systems.
            let set_limit = move || process::setrlimit(process::Resource::Locks, limit).or(Ok(()));
            // SAFETY: the closure only makes a system call, which is allowed between fork and exec.
            unsafe { std::os::unix::process::CommandExt::pre_exec(command, set_limit) };
        }
        mark
    }

    fn is_on(self, id: ProcessId) -> bool {
        let limits = std::fs::read_to_string(format!("/proc/{id}/limits")).unwrap_or_default();
        let line = limits.lines().find_map(|line| line.strip_prefix("Max file locks"));
        line.and_then(|line| line.split_whitespace().next()?.parse().ok()) == Some(self.0)
    }

    /// Returns a shell command that kills the marked processes, for when we cannot do that any more.
    pub(super) fn killing_script(self) -> String {
        let find = format!("grep -ls '^Max file locks  *{} ' /proc/[0-9]*/limits | cut -d / -f 3", self.0);
        // A process may start another before its signal arrives.
        format!("for round in 1 2 3; do kill -s KILL $({find}) || break; done")
    }
}

/// Kills the family of the process `command`, and waits until it has ended. That process must not have been reaped.
pub(super) fn kill(command: ProcessId, mark: Mark) {
    /// A process in uninterruptible sleep cannot be killed.
    const PATIENCE: Duration = Duration::from_secs(2);
    let begin = Instant::now();
    // A process may start another before its signal arrives.
    while begin.elapsed() < PATIENCE {
        let members = members(command, mark).into_iter().filter_map(Pid::from_raw);
        let killed = members.filter(|id| process::kill_process(*id, Signal::KILL).is_ok()).count();
        if killed == 0 {
            return;
        }
        std::thread::sleep(Duration::from_millis(1));
    }
}

fn members(command: ProcessId, mark: Mark) -> BTreeSet<ProcessId> {
    let mut others = all();
    let is_known = |it: &&Process| it.id == command || it.group == command || mark.is_on(it.id);
    let mut members = BTreeSet::from_iter(others.iter().filter(is_known).map(|it| it.id));
    loop {
        // A process group has the ID of the process that has created it.
        let is_related = |it: &mut Process| members.contains(&it.parent) || members.contains(&it.group);
        let related = Vec::from_iter(others.extract_if(.., is_related).map(|it| it.id));
        if related.is_empty() {
            return members;
        }
        members.extend(related);
    }
}

/// Returns the processes of the machine.
#[cfg(target_os = "linux")]
pub(super) fn all() -> Vec<Process> {
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| Process::read(entry.file_name().to_str()?.parse().ok()?)).collect()
}

/// Returns the processes of the machine.
#[cfg(not(target_os = "linux"))]
pub(super) fn all() -> Vec<Process> {
    let mut ps = Command::new("/bin/ps");
    ps.args(["-A", "-o", "pid=", "-o", "state=", "-o", "ppid=", "-o", "pgid="]).stderr(std::process::Stdio::null());
    let table = ps.output().map(|done| done.stdout).unwrap_or_default();
    let parse = |line: &str| {
        let (id, rest) = line.trim_start().split_once(' ')?;
        Process::parse(id.parse().ok()?, rest)
    };
    String::from_utf8_lossy(&table).lines().filter_map(parse).collect()
}

impl Process {
    /// Needs `/proc`.
    pub(super) fn read(id: ProcessId) -> Option<Process> {
        let stat = std::fs::read(format!("/proc/{id}/stat")).ok()?;
        // `id (name) state parent group ...`, and the name may contain anything.
        Process::parse(id, String::from_utf8_lossy(&stat).rsplit_once(") ")?.1)
    }

    /// `fields` begins with its state, its parent and its group.
    fn parse(id: ProcessId, fields: &str) -> Option<Process> {
        let mut fields = fields.split_whitespace();
        if fields.next()?.starts_with('Z') {
            return None;
        }
        Some(Process { id, parent: fields.next()?.parse().ok()?, group: fields.next()?.parse().ok()? })
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::io::{BufRead, BufReader};

    use super::*;
    use crate::os::Job;

    /// Each line starts a process that prints its ID: in another group, in another session, and as a daemon.
    const SCRIPT: &str = r#"sleeper='echo $$; exec sleep 600'
        timeout 600 sh -c "$sleeper" &
        setsid sh -c "$sleeper" &
        (env -i setsid sh -c "$sleeper" &)
        wait"#;

    fn start() -> (Job, Vec<ProcessId>) {
        let (reader, writer) = std::io::pipe().unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", SCRIPT]).stdout(writer);
        let job = Job::guarded(shell).unwrap();
        (job, BufReader::new(reader).lines().take(3).map(|line| line.unwrap().parse().unwrap()).collect())
    }

    fn count_running(ids: &[ProcessId]) -> usize {
        ids.iter().filter_map(|id| Process::read(*id)).count()
    }

    #[test]
    fn a_stopped_job_leaves_no_process_and_spares_the_one_beside_it() {
        let ((killed, of_killed), (interrupted, of_interrupted)) = (start(), start());
        killed.kill();
        assert_eq!(killed.finish().unwrap(), 128 + libc::SIGKILL);
        assert_eq!((count_running(&of_killed), count_running(&of_interrupted)), (0, 3));

        interrupted.interrupt();
        interrupted.finish().unwrap();
        assert_eq!(count_running(&of_interrupted), 0);
    }

    /// If we are killed, its guard sees the same as on this drop.
    #[test]
    fn an_abandoned_job_leaves_no_process() {
        let (job, ids) = start();
        drop(job);
        let has_ended = |_| {
            std::thread::sleep(Duration::from_millis(10));
            count_running(&ids) == 0
        };
        assert!((0..3000).any(has_ended));
    }
}

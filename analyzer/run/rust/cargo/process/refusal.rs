//! Decides whether a simulated process needed something that cannot be simulated.

use std::fs;

use super::Log;
use crate::rust::cargo::output::Output;
use crate::rust::cargo::protocol::{self, Kind, Record, Refusal};
use crate::rust::cargo::symbols::Symbols;
use crate::supervisor::End;

/// The status of a process that `SIGSYS` has ended. The scheduler needs that signal.
const BAD_CALL: i32 = 128 + 31;

/// Why nothing can be concluded from a process that ended like this, if so.
pub(super) fn find(log: &Log, end: End, output: &Output, symbols: &Symbols) -> Option<String> {
    let at = |record: &Record| symbols.src(record.origin).map(|src| format!(", at {src}")).unwrap_or_default();
    match (log.records.last(), end) {
        (Some(last), _) if last.kind == Kind::Refuse => Some(describe(last)? + &at(last)),
        (_, End::Status(protocol::BROKEN)) if output.scheduler_error.is_some() => output.scheduler_error.clone(),
        (_, End::Status(BAD_CALL)) => Some("the program blocks the signal SIGSYS, which the scheduler needs".into()),
        (None, End::Status(_)) => Some("the binary did not start the scheduler; is it a procedural macro?".into()),
        (_, End::Status(0) | End::Interrupted) => None,
        _ => {
            let mut unanswered = log.records.iter().filter(|record| record.kind == Kind::Unanswered);
            let call = unanswered.find(|record| has_real_server(record.values[0]))?;
            Some(format!("the program uses port {} of another process{}", call.values[0], at(call)))
        }
    }
}

fn describe(record: &Record) -> Option<String> {
    let [refusal, call, _] = record.values;
    Some(match Refusal::from_number(refusal)? {
        Refusal::Call => format!("the program makes a system call that is not simulated (number {call})"),
        Refusal::Process => "the program starts a child process".into(),
        Refusal::Signal => "the program sends or waits for a signal".into(),
        Refusal::IoUring => "the program uses io_uring or Linux AIO".into(),
        Refusal::ForeignAddress => "the program uses an address outside its own process".into(),
        Refusal::SocketFeature => {
            format!("the program uses a feature of sockets that is not simulated (system call {call})")
        }
        Refusal::SocketBuffer => "the program needs larger socket buffers than the simulation has".into(),
        Refusal::SharedLock => "the nodes share a lock, such as a static one, that a killed node has acquired".into(),
        Refusal::PathLeavesNode => {
            "a node changes a file outside its directory through a relative path; keep its files in that directory"
                .into()
        }
        Refusal::PathWithoutNode => {
            "a task outside the nodes changes a file through a relative path; give it an absolute path".into()
        }
        Refusal::NoDescriptors => {
            "the nodes have run out of file descriptors; close unused files, or raise `ulimit -Hn`".into()
        }
        Refusal::ExitAfterDiskError => {
            "a node exits after an error of its disk; let it panic instead, or use `without(Fault::DiskErrors)`".into()
        }
        Refusal::TooManyThreads => "the program starts more threads than the simulation can record".into(),
    })
}

/// Whether a socket of this machine listens on `port`. It sends nothing.
fn has_real_server(port: u64) -> bool {
    // The local address is the second column, and the remote one of a server has port 0.
    let is_server = |line: &str| {
        let mut addresses = line.split_whitespace().skip(1);
        [port, 0].iter().all(|port| addresses.next().is_some_and(|it| it.ends_with(&format!(":{port:04X}"))))
    };
    let table = |name| fs::read_to_string(format!("/proc/net/{name}")).unwrap_or_default();
    ["tcp", "tcp6", "udp", "udp6"].iter().any(|name| table(name).lines().any(is_server))
}

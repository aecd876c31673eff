//! The native stacks of the programs that run, as a debugger sees them: where in the code each thread is, down to the libraries.
//!
//! No trace has them, since nothing that a program does to its own threads is harmless (see `docs/design/analyzer.md`). A debugger
//! stops the program from outside for as long as it looks, so it does that only for those who ask. Threads carry the names that
//! the report gives to their tasks, as far as the system keeps those.

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use crate::cli::live;
use crate::cli::os::{self, Job, ProcessId, Signals};

/// Names the process whose debuggers a program that records lets near it, where the system asks for that (Linux with Yama).
pub(super) const DEBUGGER_VARIABLE: &str = "PEERSCOPE_DEBUGGER";

/// What can show all stacks of a process, whose id comes last; the first one that is installed does.
const DEBUGGERS: &[(&str, &[&str])] =
    &[("gdb", &["-nx", "-q", "-batch", "-ex", "thread apply all backtrace", "-p"]), ("eu-stack", &["-i", "-p"])];

/// Writes the stacks of all processes that record into `files` to stderr.
pub(super) fn tell(files: &[PathBuf], job: &Job, signals: &Signals) {
    for process in live::processes(files) {
        // In a container of its own it counts its processes from 1, and here the number is somebody else's.
        if !job.contains(process) {
            super::say(&format!(
                "no stacks for process {process}: no child process has that ID; is it in a container?"
            ));
            continue;
        }
        match of(process, signals) {
            Ok(stacks) => {
                super::head(&format!("stacks of process {process}"));
                // If stderr is closed, there is nobody to tell.
                let _ = io::stderr().lock().write_all(&stacks);
            }
            Err(why) => super::say(&why),
        }
    }
}

/// The stacks of one process.
///
/// # Errors
/// If there is no debugger, or it may not look: a line that says why.
fn of(process: ProcessId, signals: &Signals) -> Result<Vec<u8>, String> {
    for (name, arguments) in DEBUGGERS {
        let mut debugger = Command::new(name);
        debugger.args(*arguments).arg(process.to_string()).stdin(Stdio::null());
        os::prepare(&mut debugger, signals);
        match debugger.output() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(format!("no stacks for process {process}: {name}: {error}")),
            Ok(output) if !output.stdout.windows(2).any(|start| start == b"#0") => {
                let words = String::from_utf8_lossy(&output.stderr);
                let why = words.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("no output");
                return Err(format!("no stacks for process {process}: {name}: {why}"));
            }
            Ok(output) => return Ok(output.stdout),
        }
    }
    Err(format!("no stacks for process {process}: neither gdb nor eu-stack is installed"))
}

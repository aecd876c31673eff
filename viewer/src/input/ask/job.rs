//! Runs the `peerscope` command in the background, follows its progress, and ends it when its answer is not needed.

use std::io::{self, BufRead as _, BufReader, Read};
use std::process::{Child, ChildStderr, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use crate::data::words::names;

/// The most bytes that are read from each of the command's two outputs.
const MAX_BYTES: u64 = 256 << 20;
/// The most lines of messages that are kept.
const MAX_MESSAGES: usize = 200;
/// How long a cancelled command gets to end its tests, before it is killed.
const GRACE: Duration = Duration::from_secs(10);
/// How often a command that has closed its outputs is checked for its end.
const PACE: Duration = Duration::from_millis(2);

/// Makes the window draw a frame.
pub(crate) type Wake = Arc<dyn Fn() + Send + Sync>;

/// A running command. Dropping it ends the command.
pub(crate) struct Job<T> {
    process: Arc<Process>,
    result: Mutex<Receiver<Result<T, String>>>,
}

/// What the window and the job's threads share.
struct Process {
    child: Mutex<Child>,
    /// The last line of progress, escaped.
    progress: Mutex<Option<String>>,
    wake: Wake,
}

impl<T: Send + 'static> Job<T> {
    /// Starts `command`. If it succeeds, `parse` gets its output, on another thread.
    pub(super) fn start(
        mut command: Command,
        parse: impl FnOnce(&[u8]) -> Result<T, String> + Send + 'static,
        wake: Wake,
    ) -> io::Result<Job<T>> {
        command.env("PEERSCOPE_PROGRESS", "lines").env("NO_COLOR", "1");
        let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let outputs = child.stdout.take().zip(child.stderr.take());
        let process = Arc::new(Process { child: Mutex::new(child), progress: Mutex::default(), wake });
        let (sender, result) = channel();
        let job = Job { process: Arc::clone(&process), result: Mutex::new(result) };
        let (stdout, stderr) = outputs.ok_or_else(|| io::Error::other("its output cannot be read"))?;
        let work = move || {
            let answer = process.output(stdout, stderr).and_then(|printed| parse(&printed));
            // Sending fails only if the answer is no longer needed.
            drop(sender.send(answer));
            (process.wake)();
        };
        thread::Builder::new().name("ask".to_owned()).spawn(work)?;
        Ok(job)
    }
}

impl<T> Job<T> {
    /// What the command last reported to be doing.
    pub(crate) fn progress(&self) -> Option<String> {
        lock(&self.process.progress).clone()
    }

    /// The answer, or the command's messages. It is `None` while the command runs, unless this call `waits`.
    pub(super) fn result(&self, waits: bool) -> Option<Result<T, String>> {
        let result = lock(&self.result);
        let received = if waits { result.recv().map_err(TryRecvError::from) } else { result.try_recv() };
        match received {
            Ok(result) => Some(result),
            Err(TryRecvError::Empty) => None,
            Err(TryRecvError::Disconnected) => Some(Err("internal error in the viewer: the answer was lost".into())),
        }
    }
}

impl<T> Drop for Job<T> {
    fn drop(&mut self) {
        let mut child = lock(&self.process.child);
        // Once a process has been waited for, its id may be that of another.
        if !matches!(child.try_wait(), Ok(None)) {
            return;
        }
        terminate(&mut child);
        let process = Arc::clone(&self.process);
        let kill = move || {
            thread::sleep(GRACE);
            // This does nothing to a process that has ended.
            drop(lock(&process.child).kill());
        };
        drop(thread::Builder::new().name("cancel".to_owned()).spawn(kill));
    }
}

/// Asks the command to stop, so that it ends the processes of its tests.
#[cfg(unix)]
fn terminate(child: &mut Child) {
    use rustix::process::{Pid, Signal, kill_process};
    // If this fails, the command is killed later.
    let _ = kill_process(Pid::from_child(child), Signal::TERM);
}

#[cfg(not(unix))]
fn terminate(child: &mut Child) {
    drop(child.kill());
}

impl Process {
    /// Waits for the command. Returns what it has printed if it succeeds, and otherwise its messages.
    fn output(&self, stdout: ChildStdout, stderr: ChildStderr) -> Result<Vec<u8>, String> {
        let mut printed = Vec::new();
        let (read, messages) = thread::scope(|scope| {
            let messages = scope.spawn(|| self.messages(stderr));
            let read = stdout.take(MAX_BYTES).read_to_end(&mut printed);
            (read, messages.join().unwrap_or_default())
        });
        let status = self.wait().map_err(|error| format!("cannot wait for peerscope: {error}"))?;
        let length = read.map_err(|error| format!("cannot read the answer of peerscope: {error}"))?;
        if length as u64 == MAX_BYTES {
            return Err(format!("the answer is larger than {} MiB; print a smaller value", MAX_BYTES >> 20));
        }
        if status.success() {
            Ok(printed)
        } else if messages.is_empty() {
            Err(format!("peerscope failed with {status}"))
        } else {
            Err(messages.join("\n"))
        }
    }

    /// Passes on the lines of progress, and returns the other lines, escaped.
    fn messages(&self, stderr: impl Read) -> Vec<String> {
        let mut messages = Vec::new();
        let mut left_out = 0;
        for line in BufReader::new(stderr.take(MAX_BYTES)).split(b'\n').map_while(Result::ok) {
            let line = String::from_utf8_lossy(&line).replace('\t', "    ");
            let line = names::safe(line.trim_end().trim_start_matches("peerscope: "), names::MAX_TEXT);
            if let Some(progress) = line.strip_prefix("progress: ") {
                *lock(&self.progress) = Some(progress.to_owned());
                (self.wake)();
            } else if messages.len() < MAX_MESSAGES {
                messages.push(line);
            } else {
                left_out += 1;
            }
        }
        if left_out > 0 {
            messages.push(format!("and {}", names::count(left_out, "more line")));
        }
        messages
    }

    /// [`Child::wait`] would hold the lock, which the window needs to cancel the command.
    fn wait(&self) -> io::Result<ExitStatus> {
        loop {
            if let Some(status) = lock(&self.child).try_wait()? {
                return Ok(status);
            }
            thread::sleep(PACE);
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

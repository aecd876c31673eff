//! Prints the lines of a program while it runs, for `test --log` and `run --log`.

use std::io::{self, Write};
use std::sync::Mutex;
use std::sync::mpsc::{Receiver, RecvTimeoutError, TryRecvError};
use std::time::{Duration, Instant};

use peerscope_report::prints::{Prints, Selection};
use peerscope_run::captured::Growing;
use peerscope_run::os;
use peerscope_run::place::Place;
use peerscope_run::target::Follower;
use peerscope_trace::parallel::lock;
use peerscope_trace::read::Follow;

use crate::cli::{input, output, progress};

/// Makes the Go runtime read the values of a line that the program itself does not print.
pub(crate) const VALUES_VARIABLE: &str = "PEERSCOPE_LOG_VALUES";

/// The polling interval for new events. It is short enough to look immediate.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How long repeats are counted before they are printed, so that a quiet cluster still shows that it runs.
const REPEATS_INTERVAL: Duration = Duration::from_secs(2);

/// Where the lines go.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stream {
    Stdout,
    /// If stdout belongs to the program, or to a report for scripts.
    Stderr,
}

pub(crate) struct Printer {
    stream: Stream,
    /// Whether it also prints the lines of the captured output that are not recorded.
    shows_output: bool,
    /// A process keeps it locked until it has ended, so that the lines of parallel tests do not mix.
    prints: Mutex<Prints>,
}

impl Printer {
    pub(crate) fn new(selection: Selection, stream: Stream) -> Printer {
        let style = match stream {
            Stream::Stdout => output::style(),
            Stream::Stderr => output::style_of(&io::stderr()),
        };
        Printer { stream, shows_output: false, prints: Mutex::new(Prints::new(selection, style)) }
    }

    pub(crate) fn showing_output(self, shows_output: bool) -> Printer {
        Printer { shows_output, ..self }
    }

    /// Says so if the run had no line to print, because silence would look like a fault.
    pub(crate) fn finish(&self) {
        if let Some(miss) = lock(&self.prints).miss() {
            input::say(&[format!("--log: {miss}")]);
        }
    }

    /// Prints what is recorded in `place` until `done` disconnects, and then the rest.
    fn print_until(&self, place: &Place, done: &Receiver<()>) {
        let mut output = self.shows_output.then(|| Growing::new(place.path()));
        // A process takes its turn only once it has something to show, so that a long build holds up no other.
        let has_begun = || !place.files().is_empty() || output.as_ref().is_some_and(Growing::has_begun);
        while !has_begun() && done.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {}
        let mut prints = lock(&self.prints);
        let mut run = Follow::new(place.path());
        let mut held_output = Vec::new();
        let mut counting_since = Instant::now();
        loop {
            let is_last = done.try_recv() == Err(TryRecvError::Disconnected);
            // Events are held back for one interval. So is the output, or a line of it would come before its event.
            let new_output = output.as_mut().map(|output| output.next_lines(is_last)).unwrap_or_default();
            let mut due_output = std::mem::replace(&mut held_output, new_output);
            if is_last {
                due_output.append(&mut held_output);
            }
            // Without the time, nothing is held back to be sorted.
            let now = if is_last { None } else { os::monotonic_ns() };
            let trace = match run.next_of(place.files(), now) {
                Ok(trace) => trace,
                Err(error) => return input::say(&[format!("--log stops here: {error}")]),
            };
            let mut text = Vec::new();
            // Writing to a `Vec` cannot fail.
            let _ = prints.write_part(&trace, self.shows_output.then_some(&due_output), &mut text);
            if is_last || counting_since.elapsed() >= REPEATS_INTERVAL {
                let _ = prints.write_repeats(&mut text);
                counting_since = Instant::now();
            }
            // A reader that has left, as `head` does, does not stop the program.
            if self.write(&text).is_err() || is_last {
                break;
            }
            let _ = done.recv_timeout(POLL_INTERVAL);
        }
        if run.has_missed() {
            input::say(&[super::MISSED]);
        }
    }

    fn write(&self, text: &[u8]) -> io::Result<()> {
        if text.is_empty() {
            return Ok(());
        }
        progress::without_status(|| match self.stream {
            Stream::Stdout => io::stdout().write_all(text),
            Stream::Stderr => io::stderr().write_all(text),
        })
    }
}

impl Follower for Printer {
    fn follow(&self, place: &Place, work: &mut dyn FnMut()) {
        progress::beside(work, |done| self.print_until(place, &done));
    }
}

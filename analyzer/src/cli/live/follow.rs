//! Follows a run while it is being recorded, for `log --follow` and `stuck --follow`.

use std::io::{self, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use peerscope_report::report::stuck::{self, StuckReport};
use peerscope_run::os::{self, Signals};
use peerscope_search::results::Exit;
use peerscope_trace::model::Trace;
use peerscope_trace::read::{self, Follow, Rule, Writers};
use terminal_size::{Height, Width, terminal_size_of};

use crate::cli::args::Format;
use crate::cli::{Failure, input, live, output};

/// The polling interval for the wait-for graph.
const WAIT_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// When reports are appended instead of redrawn, shorter waits do not trigger a new report.
const MIN_REPORTED_WAIT_NS: u64 = 1_000_000_000;
/// How long to keep following a folder after its last process has exited, because another process may start.
const LINGER: Duration = Duration::from_secs(1);
/// How long a script waits for a restart. On a terminal there is no limit, because the user can press Ctrl-C.
const RESTART: Duration = Duration::from_secs(10);

/// Gives `print` the events of the run at `paths` as they arrive, until all its processes have exited or the user presses
/// Ctrl-C.
pub(crate) fn log(
    paths: &[PathBuf],
    rules: &[Rule],
    print: &mut dyn FnMut(&Trace) -> io::Result<()>,
) -> Result<Exit, Failure> {
    if paths.iter().any(|path| path.as_os_str() == "-") {
        return Err(Failure::Usage("--follow takes either files or `-`, not both".into()));
    }
    let signals = Signals::block(&[os::SIGINT]);
    let mut run = Follow::with_logs(paths, rules);
    let mut end = End::of(&paths[0]);
    let mut has_missed = false;
    loop {
        let trace = run.next(os::monotonic_ns()).map_err(|error| Failure::Input(error.to_string()))?;
        if !trace.is_empty() {
            print(&trace)?;
        }
        if run.has_missed() && !std::mem::replace(&mut has_missed, true) {
            input::say(&[live::MISSED]);
        }
        if end.has_come(run.writers()) || signals.wait(live::printer::POLL_INTERVAL).is_some() {
            return Ok(Exit::Clean);
        }
    }
}

/// Prints the wait-for graph of the run at `path` whenever it changes, until all processes have exited or the user
/// presses Ctrl-C. On a terminal, each report replaces the previous one.
pub(crate) fn stuck(path: &Path, format: Format) -> Result<Exit, Failure> {
    let signals = Signals::block(&[os::SIGINT]);
    let (mut end, mut screen) = (End::of(path), Screen::new(format));
    loop {
        let begin = Instant::now();
        let (running, writers) = live::running(path);
        if let Some(report) = peerscope_run::live::report(&running).map_err(Failure::Input)? {
            screen.show(&report)?;
        }
        if end.has_come(writers) {
            break;
        }
        // Reading a long trace is slow. Pause ten times as long as it took, to leave the CPU to the program.
        if signals.wait(WAIT_POLL_INTERVAL.max(10 * begin.elapsed())).is_some() {
            if writers == Writers::Ended {
                break;
            }
            return Ok(Exit::Clean);
        }
    }
    let reading = input::open(&[path.to_owned()])?;
    let report = StuckReport::new(&reading.trace, &reading.problems, None);
    screen.last(&report)?;
    Ok(if report.any_waits() { Exit::Found } else { Exit::Clean })
}

/// Decides when to stop following.
struct End {
    path: PathBuf,
    /// Whether the user has been told that there is nothing to follow yet.
    waited: bool,
    /// Whether a process has been running while we followed. If not, the run was over before.
    has_run: bool,
    /// While no process is writing: since when, and how long to wait for another.
    pause: Option<(Instant, Duration)>,
}

impl End {
    fn of(path: &Path) -> End {
        End { path: path.to_owned(), waited: false, has_run: false, pause: None }
    }

    fn has_come(&mut self, writers: Writers) -> bool {
        match writers {
            Writers::NotYet => {
                if !std::mem::replace(&mut self.waited, true) {
                    input::say(&[format!("waiting for {}", self.path.display())]);
                }
                self.pause = None;
                false
            }
            Writers::Running => {
                self.has_run = true;
                self.pause = None;
                false
            }
            Writers::Ended => {
                let (since, patience) = self.pause.unwrap_or_else(|| (Instant::now(), self.patience()));
                self.pause = Some((since, patience));
                since.elapsed() >= patience
            }
        }
    }

    /// Returns how long to wait for another process, now that all have ended. Tells the user if that is long.
    fn patience(&self) -> Duration {
        if !(self.has_run && read::may_restart(&self.path)) {
            return if self.path.is_dir() { LINGER } else { Duration::ZERO };
        }
        if io::stdout().is_terminal() {
            input::say(&["no process is running; waiting for a restart, or for Ctrl-C"]);
            return Duration::MAX;
        }
        input::say(&[format!("no process is running; waiting {} s for a restart", RESTART.as_secs())]);
        RESTART
    }
}

/// Displays successive reports.
struct Screen {
    format: Format,
    is_terminal: bool,
    /// The waits in the last report, if reports are appended instead of redrawn.
    before: Option<Vec<(String, u64)>>,
}

impl Screen {
    fn new(format: Format) -> Screen {
        Screen { format, is_terminal: io::stdout().is_terminal(), before: None }
    }

    fn show(&mut self, report: &StuckReport) -> io::Result<()> {
        if self.is_terminal && self.format == Format::Text {
            return self.redraw(report);
        }
        let lasting = report.waits_of(MIN_REPORTED_WAIT_NS);
        if self.before.as_ref() == Some(&lasting) {
            return Ok(());
        }
        let is_first = self.before.replace(lasting).is_none();
        self.append(report, is_first)
    }

    fn append(&self, report: &StuckReport, is_first: bool) -> io::Result<()> {
        let mut out = output::stdout();
        match self.format {
            Format::Json => report.write_json(&mut out)?,
            Format::Text => {
                if !is_first {
                    out.write_all(b"\n---\n\n")?;
                }
                let width = terminal_size_of(io::stdout()).map_or(stuck::WIDTH, |(Width(columns), _)| columns.into());
                report.write_text(&mut out, output::style(), width)?;
            }
        }
        out.flush()
    }

    /// Draws `report` over the previous one, truncated to the terminal's height.
    fn redraw(&mut self, report: &StuckReport) -> io::Result<()> {
        let size = terminal_size_of(io::stdout());
        let (width, height) =
            size.map_or((80, 24), |(Width(columns), Height(rows))| (columns.into(), usize::from(rows)));
        let mut text = Vec::new();
        report.write_text(&mut text, output::style(), width)?;
        let text = String::from_utf8_lossy(&text);
        let (lines, room) = (text.lines().count(), height.saturating_sub(2).max(1));
        let mut out = output::stdout();
        // Move to the top left corner. Clear the rest of each line, and then everything below the last line.
        out.write_all(b"\x1b[H")?;
        for line in text.lines().take(room) {
            write!(out, "{line}\x1b[K\r\n")?;
        }
        if lines > room {
            write!(out, "... and {} more lines\x1b[K", lines - room)?;
        }
        out.write_all(b"\x1b[J")?;
        out.flush()
    }

    /// Prints the final report, which stays on the screen.
    fn last(&self, report: &StuckReport) -> io::Result<()> {
        if self.is_terminal && self.format == Format::Text {
            output::stdout().write_all(b"\x1b[H\x1b[J")?;
            return self.append(report, true);
        }
        self.append(report, self.before.is_none())
    }
}

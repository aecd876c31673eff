//! `peerscope view`: hands over to the viewer, which is a program of its own, so that nobody builds a window to check a
//! trace.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process;

use peerscope_analyzer::report::escape::quoted;

use super::{Exit, Failure, input};

const HELP: &str = "\
All arguments are passed to peerscope-viewer, which must be next to this program or on the PATH. \
The exit status is the viewer's. `peerscope-viewer --help` lists all its options, including:
  --at finding:ID  Select a finding by its ID in the report
  --at event:N     Select an event by its number
  --at time:T      Go to a time since the start: 12500 (ns), 12.5us, 3ms, 1.5s

Examples:
  peerscope view run.pscope --at finding:two-leaders-in-term/1";

/// Open a run in the timeline viewer
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    /// Traces (.pscope files, .jsonl files or directories) and viewer options
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_hint = clap::ValueHint::AnyPath)]
    args: Vec<OsString>,
}

impl Args {
    /// The viewer's arguments, including a leading `--`, which clap drops.
    fn verbatim(&self) -> Vec<OsString> {
        let separator = env::args_os().nth_back(self.args.len()).filter(|arg| arg == "--");
        separator.into_iter().chain(self.args.iter().cloned()).collect()
    }

    pub(super) fn wants_help(&self) -> bool {
        self.verbatim().iter().take_while(|arg| *arg != "--").any(|arg| arg == "--help" || arg == "-h")
    }
}

/// The viewer's file name.
const VIEWER: &str = "peerscope-viewer";

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    let Some(viewer) = find() else {
        input::say(&alternatives(&args.args));
        return Ok(Exit::Unusable);
    };
    become_viewer(&viewer, args.verbatim())
}

/// What to do without the viewer. Someone who installed the Python package has neither it nor the source.
fn alternatives(args: &[OsString]) -> [String; 3] {
    let traces: Vec<_> = args.iter().take_while(|arg| !arg.as_encoded_bytes().starts_with(b"-")).map(quoted).collect();
    let traces = if traces.is_empty() { "TRACE".to_owned() } else { traces.join(" ") };
    [
        format!("the viewer is not installed: it is a separate program, {VIEWER}, and not part of the Python package"),
        format!("for a report that opens in a browser, run `peerscope check {traces} --format html >report.html`"),
        format!(
            "to install the viewer, copy {VIEWER} from the release archive for your system to a directory on the PATH, \
             or run `cargo install --locked --path viewer` in a clone of Peerscope (Rust {} or later)",
            env!("CARGO_PKG_RUST_VERSION")
        ),
    ]
}

/// The viewer beside this program, else the first on the PATH.
fn find() -> Option<PathBuf> {
    let name = format!("{VIEWER}{}", env::consts::EXE_SUFFIX);
    let beside = env::current_exe().ok().and_then(|own| Some(own.parent()?.to_owned()));
    let path = env::var_os("PATH").unwrap_or_default();
    // An empty entry means the working directory, from which nobody expects us to start programs.
    let on_path = env::split_paths(&path).filter(|folder| !folder.as_os_str().is_empty());
    beside.into_iter().chain(on_path).map(|folder| folder.join(&name)).find(|file| is_program(file))
}

#[cfg(unix)]
fn is_program(file: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    file.metadata().is_ok_and(|meta| meta.is_file() && meta.permissions().mode() & 0o111 != 0)
}

#[cfg(not(unix))]
fn is_program(file: &Path) -> bool {
    file.is_file()
}

/// Puts the viewer in the place of this process, so that signals and the exit status are its own.
#[cfg(unix)]
fn become_viewer(viewer: &Path, args: Vec<OsString>) -> Result<Exit, Failure> {
    use std::os::unix::process::CommandExt;
    Err(not_started(viewer, &process::Command::new(viewer).args(args).exec()))
}

/// Runs the viewer, and ends as it ends.
#[cfg(not(unix))]
fn become_viewer(viewer: &Path, args: Vec<OsString>) -> Result<Exit, Failure> {
    let status = process::Command::new(viewer).args(args).status().map_err(|error| not_started(viewer, &error))?;
    process::exit(status.code().unwrap_or(Exit::Unusable.status().into()))
}

fn not_started(viewer: &Path, error: &std::io::Error) -> Failure {
    Failure::Input(format!("cannot start {}: {error}", viewer.display()))
}

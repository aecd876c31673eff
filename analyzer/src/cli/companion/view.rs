//! `peerscope view`: starts `peerscope-viewer` with the same arguments, or says how to get it.

use std::env;
use std::ffi::OsString;
use std::path::PathBuf;

use peerscope_report::report::escape::quoted;
use peerscope_run::simulation::recipe::Recipe;
use peerscope_run::{cache, os};
use peerscope_search::results::Exit;

use crate::cli::{Failure, bugs, input};

const HELP: &str = "\
Without arguments, this opens the latest search of this project. A number opens the run of that open bug. All other arguments are passed to peerscope-viewer, which must be next to this program or on the PATH. \
The exit status is the viewer's. `peerscope-viewer --help` lists all its options, including:
  --at finding:ID  Select a finding by its ID in the report
  --at event:N     Select an event by its number
  --at time:T      Go to a time since the start: 12500 (ns), 12.5us, 3ms, 1.5s
  --compare GOOD   Show this passing run beside the trace, from where they part

Examples:
  peerscope view 1
  peerscope view run.pscope --at finding:two-leaders-in-term/1
  peerscope view --compare good.pscope bad.pscope";

/// Open a run or a search in the viewer
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(in crate::cli) struct Args {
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

    pub(in crate::cli) fn wants_help(&self) -> bool {
        self.verbatim().iter().take_while(|arg| *arg != "--").any(|arg| arg == "--help" || arg == "-h")
    }
}

/// The viewer's file name.
const VIEWER: &str = "peerscope-viewer";

pub(in crate::cli) fn run(args: Args) -> Result<Exit, Failure> {
    let Some(viewer) = super::find(VIEWER).and_then(|path| std::path::absolute(path).ok()) else {
        // `check` takes no number of a bug.
        let traces = args.args.iter().map(|arg| bugs::resolve(arg.as_ref()).map_or_else(|_| arg.clone(), Into::into));
        input::say(&alternatives(&Vec::from_iter(traces)));
        return Ok(Exit::Unusable);
    };
    let mut arguments = args.verbatim();
    if let Some(index) = first_trace(&arguments) {
        let given = PathBuf::from(&arguments[index]);
        let folder = bugs::resolve(&given)?;
        let is_only_a_bug = folder != given && arguments.len() == 1;
        if is_only_a_bug && let Ok(recipe) = Recipe::load(&folder) {
            // The viewer quotes the sources below its working directory.
            let _ = os::directory::enter(&recipe.source_root);
        }
        arguments[index] = folder.into();
    } else if let Some((source_root, runs)) = cache::latest_search() {
        // An option may have a path that is relative to our directory.
        if arguments.is_empty() {
            let _ = os::directory::enter(&source_root);
        }
        arguments.insert(0, runs.into());
    }
    super::replace_process(&viewer, arguments)
}

/// What to do without the viewer. Someone who installed the Python package has neither it nor the source.
fn alternatives(args: &[OsString]) -> [String; 3] {
    let traces: Vec<_> = args.iter().take_while(|arg| !arg.as_encoded_bytes().starts_with(b"-")).map(quoted).collect();
    let traces = if traces.is_empty() { "TRACE".to_owned() } else { traces.join(" ") };
    [
        format!("the viewer is not installed: it is a separate program, {VIEWER}, and not part of the Python package"),
        format!(
            "for a report that opens in a browser, run `peerscope check {traces} --format html >report.html`, \
             or add `--report html=report.html` to a search"
        ),
        format!(
            "to install the viewer, copy {VIEWER} from the release archive for your system to a directory on the PATH, \
             or run `cargo install --locked --path viewer` in a clone of Peerscope (Rust {} or later)",
            env!("CARGO_PKG_RUST_VERSION")
        ),
    ]
}

/// The index of the first argument that is neither an option of the viewer nor the value of one.
fn first_trace(arguments: &[OsString]) -> Option<usize> {
    const WITH_VALUE: [&str; 8] =
        ["--at", "--axis", "--screenshot", "--settings", "--size", "--svg", "--view", "--where"];
    let mut words = arguments.iter().map(|word| word.to_string_lossy()).enumerate();
    while let Some((index, word)) = words.next() {
        if WITH_VALUE.contains(&&*word) {
            words.next();
        } else if word == "--" || word == "--follow" || !word.starts_with("--") {
            return Some(index);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_value_of_an_option_is_no_trace() {
        let first_trace = |line: &str| super::first_trace(&Vec::from_iter(line.split(' ').map(Into::into)));
        assert_eq!(first_trace("--light --screenshot a.png --size=9x9"), None);
        assert_eq!(["--screenshot a.png 1", "--light run", "-- --odd"].map(first_trace), [Some(2), Some(1), Some(0)]);
    }
}

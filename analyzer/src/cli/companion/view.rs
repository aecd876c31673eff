//! `peerscope view`: starts `peerscope-viewer` with the same arguments, or says how to get it.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use peerscope_report::report::escape::quoted;
use peerscope_run::simulation::recipe::Recipe;
use peerscope_run::{latest, os};
use peerscope_search::results::Exit;

use crate::cli::{Failure, input, runs};

const HELP: &str = "\
Without a trace, this opens the latest run or search of this project. A number opens the run of that bug. All other arguments are passed to peerscope-viewer, which must be next to this program or on the PATH. \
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
        input::say(&alternatives(&args.args));
        return Ok(Exit::Unusable);
    };
    let mut arguments = args.verbatim();
    let source_root = source_root(&arguments);
    let traces = traces(&arguments);
    for &index in &traces {
        arguments[index] = runs::one(Some(arguments[index].as_ref()))?.into();
    }
    // Without a run, the viewer offers to open one.
    if traces.is_empty()
        && let Ok(output) = runs::latest_output()
    {
        arguments.insert(0, output.into());
    }
    // The viewer quotes the sources below its working directory.
    if let Some(root) = source_root {
        let _ = os::directory::enter(&root);
    }
    super::replace_process(&viewer, arguments)
}

/// The source root of the run, unless an argument may have a path that is relative to our directory.
fn source_root(arguments: &[OsString]) -> Option<PathBuf> {
    match arguments {
        [] => Some(latest::get()?.source_root),
        [only] if runs::bug_number(Path::new(only)).is_some() => {
            Some(Recipe::load(&runs::one(Some(Path::new(only))).ok()?).ok()?.source_root)
        }
        _ => None,
    }
}

/// What to do without the viewer. Someone who installed the Python package has neither it nor the source.
fn alternatives(args: &[OsString]) -> [String; 3] {
    let traces = args.iter().take_while(|arg| !arg.as_encoded_bytes().starts_with(b"-"));
    let traces = String::from_iter(traces.map(|trace| quoted(trace) + " "));
    [
        format!("the viewer is not installed: it is a separate program, {VIEWER}, and not part of the Python package"),
        format!(
            "for a report that opens in a browser, run `peerscope check {traces}--format html >report.html`, \
             or add `--report html=report.html` to a search"
        ),
        format!(
            "to install the viewer, copy {VIEWER} from the release archive for your system to a directory on the PATH, \
             or run `cargo install --locked --path viewer` in a clone of Peerscope (Rust {} or later)",
            env!("CARGO_PKG_RUST_VERSION")
        ),
    ]
}

/// The indexes of the arguments that name runs, which includes the values of `--compare` and `--follow`.
fn traces(arguments: &[OsString]) -> Vec<usize> {
    const WITH_VALUE: [&str; 8] =
        ["--at", "--axis", "--screenshot", "--settings", "--size", "--svg", "--view", "--where"];
    let mut words = arguments.iter().map(|word| word.to_string_lossy()).enumerate();
    let mut indexes = Vec::new();
    while let Some((index, word)) = words.next() {
        if WITH_VALUE.contains(&&*word) {
            words.next();
        } else if word == "--" {
            indexes.extend(words.by_ref().map(|(index, _)| index));
        } else if !word.starts_with("--") {
            indexes.push(index);
        }
    }
    indexes
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_value_of_an_option_is_no_trace() {
        let traces = |line: &str| super::traces(&Vec::from_iter(line.split(' ').map(Into::into)));
        assert!(traces("--light --screenshot a.png --size=9x9").is_empty());
        assert_eq!(["--screenshot a.png 1", "--light run", "-- --odd"].map(traces), [[2], [1], [1]]);
        assert_eq!(traces("--compare good 1"), [1, 2]);
    }
}

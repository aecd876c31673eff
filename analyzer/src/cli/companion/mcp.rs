//! `peerscope mcp`: starts `peerscope-mcp`, the server through which an assistant uses Peerscope.

use std::env;
use std::ffi::OsString;

use peerscope_search::results::Exit;

use crate::cli::Failure;

const SERVER: &str = "peerscope-mcp";

const HELP: &str = "\
The server speaks the Model Context Protocol on standard input and output. Start it in your project, from the \
configuration of your assistant. It runs only CMD, calls no model, and sends nothing over the network.

It is a separate program, peerscope-mcp, which must be next to this one or on the PATH.

Examples:
  peerscope mcp -- cargo test
  peerscope mcp -- go test -run 3B";

/// Let an assistant search for failures, ask why, and confirm fixes
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(in crate::cli) struct Args {
    /// The test command and its arguments; the `--` before them is optional
    #[arg(value_name = "CMD", required = true, trailing_var_arg = true, value_hint = clap::ValueHint::CommandWithArguments)]
    command: Vec<OsString>,
}

pub(in crate::cli) fn run(args: Args) -> Result<Exit, Failure> {
    let advice = "run `cargo install --locked --path analyzer/mcp` in a clone of Peerscope";
    let server = super::find(SERVER).ok_or(Failure::Input(format!("{SERVER} is not installed; {advice}")))?;
    // In the Python package, the executable is the interpreter. The server then finds `peerscope` on the PATH.
    let own = env::current_exe().ok().filter(|own| own.file_stem().is_some_and(|name| name == "peerscope"));
    let own = own.into_iter().flat_map(|own| ["--peerscope".into(), own.into()]);
    super::replace_process(&server, own.chain(["--".into()]).chain(args.command).collect())
}

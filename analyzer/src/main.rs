//! The `peerscope` command: records, checks and inspects traces.

mod cli;

use std::process::ExitCode;

fn main() -> ExitCode {
    ExitCode::from(cli::dispatch(&std::env::args_os().collect::<Vec<_>>()).status())
}

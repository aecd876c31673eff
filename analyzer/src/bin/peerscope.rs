//! The `peerscope` command. Its code is in the library, so that generic code is compiled once.

use std::process::ExitCode;

fn main() -> ExitCode {
    ExitCode::from(peerscope_analyzer::run_command(&std::env::args_os().collect::<Vec<_>>()))
}

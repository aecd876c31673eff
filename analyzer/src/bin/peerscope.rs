//! The `peerscope` command. Its code is in the library, so that generic code is compiled once.

use std::panic;
use std::process::{self, ExitCode};

fn main() -> ExitCode {
    if cfg!(panic = "abort") {
        // Exit as after unwinding. SIGABRT would look like the end of the program that `run` started.
        let print = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            print(info);
            process::exit(101);
        }));
    }
    ExitCode::from(peerscope_analyzer::run_command(&std::env::args_os().collect::<Vec<_>>()))
}

//! `peerscope-viewer`: shows a trace in a window, or draws it into a file.

use std::io::{self, Write};
use std::process::ExitCode;

use peerscope_viewer::args::{self, Args};
use peerscope_viewer::{remedy, screenshot, window};

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            // If stderr is closed too, the error cannot be reported.
            let _ = writeln!(io::stderr(), "peerscope-viewer: {why}");
            ExitCode::from(2)
        }
    }
}

fn run() -> Result<(), String> {
    let args = args::parse(std::env::args_os().skip(1)).map_err(|why| format!("{why} (see --help)"))?;
    match args {
        Args::Help => print(&args::help()),
        Args::Version => print(&format!("peerscope-viewer {}\n", env!("CARGO_PKG_VERSION"))),
        Args::View { wish, screenshot } => {
            if !wish.follow {
                // A mistyped path is reported in the terminal, not in a window.
                wish.traces.iter().try_for_each(|path| remedy::check_readable(path))?;
            }
            match screenshot {
                Some(screenshot) => screenshot::take(wish, &screenshot),
                None => window::run(wish),
            }
        }
    }
}

fn print(text: &str) -> Result<(), String> {
    match io::stdout().write_all(text.as_bytes()) {
        // A closed pipe, as with `--help | head`, is not an error.
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(format!("stdout: {error}")),
        _ => Ok(()),
    }
}

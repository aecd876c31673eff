//! The `peerscope-samples` command, which records sample programs with known bugs: `demo`, `list`, `run` and `kernel`.

mod commands;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{CommandFactory as _, Parser, Subcommand};

use crate::commands::run::Options;

/// Record sample programs with known bugs, and their fixed versions
#[derive(Parser)]
#[command(version, args_override_self = true, max_term_width = 100)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand)]
enum Command {
    /// Record a Raft cluster that elects two leaders, and check the trace
    #[command(after_help = "Example:\n  peerscope-samples demo -o traces")]
    Demo {
        /// Write the trace to this folder
        #[arg(short, long, value_name = "FOLDER", default_value = "peerscope-demo")]
        output: PathBuf,
    },
    /// List the samples, their variants and the expected findings
    #[command(after_help = "Example:\n  peerscope-samples list --format json")]
    List {
        /// Select the output format
        #[arg(long, value_parser = ["text", "json"], default_value = "text")]
        format: String,
    },
    /// Run and record one sample
    #[command(after_help = "Example:\n  peerscope-samples run raft-stale-votes --fixed -o fixed.pscope")]
    Run {
        /// The sample, as shown by `list`
        name: String,
        #[command(flatten)]
        options: Options,
    },
    /// Run and record a kernel: a minimal version of a published concurrency bug
    #[command(after_help = "Example:\n  peerscope-samples kernel")]
    Kernel {
        /// The kernel; omit it to list all kernels
        name: Option<String>,
        #[command(flatten)]
        options: Options,
    },
    /// The child process of `kernel`
    #[command(hide = true)]
    PlayKernel {
        name: String,
        #[command(flatten)]
        options: Options,
    },
}

fn main() -> ExitCode {
    let status = match Cli::parse().command {
        None => Cli::command().print_help().map_err(|error| error.to_string()),
        Some(Command::Demo { output }) => commands::demo::demo(&output),
        Some(Command::List { format }) => commands::list::list(format == "json"),
        Some(Command::Run { name, options }) => commands::run::run(&name, &options),
        Some(Command::Kernel { name, options }) => commands::kernel::kernel(name.as_deref(), &options),
        Some(Command::PlayKernel { name, options }) => commands::kernel::play(&name, &options),
    };
    match status {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("peerscope-samples: {message}");
            ExitCode::from(2)
        }
    }
}

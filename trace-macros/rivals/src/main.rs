//! A benchmark that compares the cost of recording an event in Peerscope and in other tracing libraries. It also
//! measures the overhead of Peerscope's tracked primitives over the originals. Each benchmark case is called a
//! *contender*.
//!
//! ```text
//! cargo run --release --manifest-path trace-macros/rivals/Cargo.toml -- [--markdown] [--rounds N] [--only TEXT]
//! ```
//!
//! # Method
//! - **One process per contender and round.** A process can start recording, or set a global subscriber, only once.
//!   (`with_default` would charge the other libraries for a thread-local lookup.) So this program runs itself with
//!   `--measure NAME DIR`. The child warms up, times some batches, and prints an [`Outcome`](measure::Outcome).
//! - **Rounds are interleaved.** Each round runs every contender once, so that other load on the machine affects all
//!   alike. The tables show the median over the rounds of each round's median batch, which is compared with the
//!   targets. They also show the minimum over all batches, which is what an idle machine can do.
//! - **The event is the same** for all: the four integers of [`measure::integers`], with names if the contender
//!   supports them. All write to files in a temporary directory, which the parent measures after the child has exited.
//!   The byte counts therefore include headers and definitions.
//! - **ns** is the time spent on the emitting thread. Work on a background thread shows in `CPU`, which is the whole
//!   process's CPU time per event until everything is written.
//! - **adds** is the time beyond a baseline, which is measured in alternating batches in the same process. The baseline
//!   is an empty loop for disabled events, and the original type for tracked primitives.
//! - **allocations** are those of the emitting thread after the warm-up ([`counting`]).
//! - **system calls** are those of the whole process, as counted by `strace -f -c`: a long run's minus a short run's.
//!   The column shows `-` if strace is not installed.
//! - **x ours** is the contender's median time divided by that of the first row, in the same run.
//!
//! The targets come from the project's table of rivals. A target that is given there in ns appears here as a multiple
//! of a *floor*: a minimal implementation that is measured in the same run, and that the table lists too. A missed
//! target is reported but does not fail the process, because timings depend on the machine and its load.

mod contenders;
mod counting;
mod measure;
mod report;
mod syscalls;
mod table;

use std::process::ExitCode;

use crate::measure::Bench;

#[global_allocator]
static ALLOCATOR: counting::Counting = counting::Counting;

/// The parsed command line.
struct Arguments {
    markdown: bool,
    rounds: usize,
    only: String,
    /// In a child process, the name of the contender to measure and its settings.
    measure: Option<(String, Bench)>,
}

fn main() -> ExitCode {
    let result = arguments().and_then(|arguments| match arguments.measure {
        Some((name, bench)) => contenders::measure(&name, &bench).map(|outcome| print!("{outcome}")),
        None => {
            let before = load();
            report::run(arguments.rounds, &arguments.only).map(|tables| {
                for table in tables {
                    println!("{}", if arguments.markdown { table.markdown() } else { table.text() });
                }
                println!("{} rounds; load average {before} before and {} after", arguments.rounds, load());
            })
        }
    });
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("peerscope-rivals: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Returns the machine's load average over the last minute. This program alone causes about 1.
fn load() -> String {
    let text = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    text.split_whitespace().next().unwrap_or("unknown").to_owned()
}

fn arguments() -> Result<Arguments, Box<dyn std::error::Error>> {
    use lexopt::prelude::*;
    let mut arguments = Arguments { markdown: false, rounds: 5, only: String::new(), measure: None };
    let mut share = 1.0;
    let mut parser = lexopt::Parser::from_env();
    while let Some(argument) = parser.next()? {
        match argument {
            Long("markdown") => arguments.markdown = true,
            Long("rounds") => arguments.rounds = parser.value()?.parse::<usize>()?.max(1),
            Long("only") => arguments.only = parser.value()?.string()?,
            // Internal: the parent passes its children the fraction of the usual number of events to run.
            Long("share") => share = parser.value()?.parse()?,
            Long("measure") => {
                let name = parser.value()?.string()?;
                arguments.measure = Some((name, Bench { dir: parser.value()?.into(), share: 1.0 }));
            }
            _ => return Err(argument.unexpected().into()),
        }
    }
    if let Some((_, bench)) = &mut arguments.measure {
        bench.share = share;
    }
    Ok(arguments)
}

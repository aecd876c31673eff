//! `peerscope stuck`: every unfinished task, and what it waits for.

use peerscope_report::report::moment::Moment;
use peerscope_report::report::stuck::{self, StuckReport};
use peerscope_search::results::Exit;
use peerscope_trace::read::Reading;

use super::args::Format;
use super::live::follow;
use super::runs::Traces;
use super::{Failure, input, output};

const HELP: &str = "\
Examples:
  peerscope stuck run.pscope --at time:1.5s
  peerscope stuck traces --follow

Exit status:
  0  no task other than a daemon is waiting, or Ctrl-C ended --follow
  1  a task is waiting
  2  invalid arguments or unreadable input";

/// Show the wait-for graph: each unfinished task and what blocks it
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    #[command(flatten)]
    traces: Traces,
    /// Show the state just after `event:N`, or at `time:T` since the start of the trace: 12500 (ns), 12.5us, 3ms, 1.5s
    /// [default: the end]
    #[arg(long, value_name = "MOMENT")]
    at: Option<Moment>,
    /// Watch a running program and report each change, until it exits or you press Ctrl-C
    #[arg(long, conflicts_with = "at")]
    follow: bool,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    if args.follow {
        return follow::stuck(input::followed(&args.traces.paths()?)?, args.format);
    }
    let Reading { trace, problems, .. } = input::open(&args.traces.paths()?)?;
    let at = args.at.map(|at| at.event(&trace)).transpose().map_err(Failure::Usage)?;
    let report = StuckReport::at_time(&trace, &problems, at, args.at.and_then(Moment::time));
    let exit = if report.any_waits() { Exit::Found } else { Exit::Clean };
    output::print(exit, |out| match args.format {
        Format::Text => report.write_text(out, output::style(), stuck::WIDTH),
        Format::Json => report.write_json(out),
    })
}

//! `peerscope info`: prints a summary of a trace's contents.

use peerscope_report::report::info::Info;
use peerscope_search::results::Exit;
use peerscope_trace::read::Reading;

use super::args::Format;
use super::runs::Traces;
use super::{Failure, input, output};

const HELP: &str = "\
Examples:
  peerscope info run.pscope";

/// Summarize a trace: peers, terms, tasks, locks, events, lost data and clocks
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    #[command(flatten)]
    traces: Traces,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    let Reading { trace, problems, notes } =
        input::open_meant(&args.traces.paths()?, &input::project_settings())?.reading;
    input::say(&notes);
    let info = Info::new(&trace, &problems, notes);
    output::print(Exit::Clean, |out| match args.format {
        Format::Text => info.write_text(out, output::style()),
        Format::Json => info.write_json(out),
    })
}

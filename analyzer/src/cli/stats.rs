//! `peerscope stats`: latency percentiles, lock contention and event counts.

use peerscope_detect::facts::Facts;
use peerscope_report::report;
use peerscope_report::statistics::{Clock, Summary};
use peerscope_search::results::Exit;
use peerscope_trace::read::Reading;

use super::args::{Format, Where};
use super::runs::Traces;
use super::{Failure, input, output};

const HELP: &str = "\
Durations include failed RPCs, but not what is unfinished: its start or end is missing from the trace. Locks with the same \
name share a row. `slowest` is an event number for `peerscope log --around`.

Examples:
  peerscope stats run.pscope
  peerscope stats run.pscope --where 'peer:0 term:3' --format json";

/// Print the time without a leader, latency percentiles per method, lock contention and event counts
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    #[command(flatten)]
    traces: Traces,
    #[command(flatten)]
    filter: Where,
    /// Measure simulated time instead of real time
    #[arg(long)]
    sim: bool,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    let query = args.filter.query()?;
    let Reading { trace, problems, .. } = input::open(&args.traces.paths()?)?;
    if args.sim && !trace.is_simulated() {
        return Err(Failure::Input("the trace has no simulated time; remove --sim".into()));
    }
    let facts = Facts::new(&trace, &problems);
    let summary = Summary::new(&facts, &query, if args.sim { Clock::Simulated } else { Clock::Real });
    input::say(peerscope_report::words::filter::hints(&query, &facts, None).as_slice());
    input::mention(&trace, &problems);
    input::mention_unpaired_rpcs(&facts);
    output::print(Exit::Clean, |out| match args.format {
        Format::Text => summary.write_text(out),
        Format::Json => report::write_json(out, &summary),
    })
}

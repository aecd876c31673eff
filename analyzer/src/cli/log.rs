//! `peerscope log`: prints the events of a run as lines, or in one column per peer.

mod page;
mod seen;

use peerscope_detect::facts::Facts;
use peerscope_report::plumbing::Plumbing;
use peerscope_report::report::log;
use peerscope_search::results::Exit;
use peerscope_trace::model::Trace;
use peerscope_trace::read::{self, Reading};

use self::page::Page;
use self::seen::Seen;
use super::args::Format;
use super::args::lines::Lines;
use super::live::follow;
use super::runs::Traces;
use super::{Failure, input};

const HELP: &str = "\
Event numbers match those in reports on the same trace. JSON output has one object per line. A `~` marks a time from \
another machine's clock, aligned using messages; `peerscope info` shows the error bound.

With --follow, events are not numbered. They are buffered for 50 ms to sort them, and later arrivals are marked as late. \
Text from a pipe is printed while it arrives.

Examples:
  peerscope log --prints --columns
  peerscope log 1 --peer 2
  go test -run 3A | peerscope log - --prints --columns
  peerscope log run.pscope --columns --term 3 --topic vote,role
  peerscope log run.pscope --where 'kind:lock.wait peer:2 >5ms'
  peerscope log run.pscope --where 'topic:decide peer:0,1 txn>=7 -retry'
  peerscope log run.pscope --around 1207";

/// Print the events of a run in order, as lines or in one column per peer
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    #[command(flatten)]
    traces: Traces,
    /// Print what `test --log` prints: the program's own lines, roles, restarts and panics, in a short form
    #[arg(long, conflicts_with_all = ["around", "all", "format"])]
    prints: bool,
    #[command(flatten)]
    lines: Lines,
    /// Show only event N and the 10 events before and after it
    #[arg(long, value_name = "N", value_parser = event_number)]
    around: Option<u32>,
    /// Print the events of a running program, until it exits or you press Ctrl-C
    #[arg(long, conflicts_with = "around")]
    follow: bool,
    /// Also show the simulator's draws, and the locks and tasks of a lab's tester
    #[arg(long)]
    all: bool,
    /// Show and select simulated time instead of real time
    #[arg(long)]
    sim: bool,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

fn event_number(text: &str) -> Result<u32, &'static str> {
    let number = text.trim_start_matches("event:").trim_start_matches('#');
    number.parse().map_err(|_| "expected an event number, such as 12, #12 or event:12")
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    let mut selection = args.lines.selection()?;
    selection.options.around = args.around;
    selection.options.simulated = args.sim;
    let needs_later_events = selection.query.has_duration();
    if args.follow && needs_later_events {
        return Err(Failure::Usage("--follow cannot filter by duration; remove `>` and `<` from --where".into()));
    }
    let paths = args.traces.paths()?;
    let reads_pipe = matches!(&paths[..], [path] if path.as_os_str() == "-");
    let follows_files = args.follow && !reads_pipe;
    // The parts of a run that is being recorded each count their events from 0.
    let mut page = Page::new(selection, &args, !follows_files);
    if follows_files {
        let mut print = |part: &Trace| page.print(&Facts::new(part, &[]), &|_| true).map(drop);
        return follow::log(input::followed(&paths)?, &mut print);
    }

    let settings = input::project_settings();
    // A script that reads JSON gets the final numbers of the events, unless it asks to follow.
    let can_print_early = args.format == Format::Text && args.around.is_none() && !needs_later_events;
    let mut seen = None;
    let mut has_printed = false;
    if reads_pipe && (args.follow || can_print_early) {
        read::watch_stdin(settings.rules(), &mut |so_far| {
            let news = seen.get_or_insert_with(Seen::default).news(so_far);
            has_printed |= page.print(&Facts::new(so_far, &[]), &|event| news[event.id().0 as usize])?;
            Ok(())
        })?;
    }

    let Reading { trace, problems, .. } = input::open_with(&paths, &settings)?;
    if let Some(around) = args.around.filter(|around| *around as usize >= trace.len()) {
        let count = trace.len();
        return Err(Failure::Usage(format!("no event {around}: the trace has {count} events, numbered from 0")));
    }
    let facts = Facts::new(&trace, &problems);
    let news = seen.map(|mut seen| seen.news(&trace));
    has_printed |= page.print(&facts, &|event| news.as_ref().is_none_or(|news| news[event.id().0 as usize]))?;
    input::say(&notes(&page, &facts, has_printed, args.prints));
    input::mention(&trace, &problems);
    Ok(Exit::Clean)
}

/// Says why nothing was printed, and what was hidden.
fn notes(page: &Page, facts: &Facts<'_>, has_printed: bool, is_short: bool) -> Vec<String> {
    let trace = facts.trace();
    let selection = &page.selection;
    let mut notes = if has_printed { log::misses(trace, &selection.options) } else { selection.misses(facts) };
    if notes.is_empty() && !has_printed && (selection.is_own || is_short) {
        notes.push("no line of the program itself matches".into());
    }
    if page.hides_plumbing {
        let plumbing = Plumbing::of(trace);
        if trace.events().any(|event| plumbing.hides(event)) {
            notes.push("events of the simulator and the tester are hidden; --all shows them".into());
        }
    }
    notes
}

//! `peerscope log`: prints the events of a run as lines, or in one column per peer.

mod page;

use peerscope_detect::facts::Facts;
use peerscope_search::results::Exit;
use peerscope_trace::read::{Reading, Stream};

use self::page::Page;
use super::args::Format;
use super::args::lines::Lines;
use super::live::follow;
use super::runs::Traces;
use super::{Failure, input};

const HELP: &str = "\
Event numbers match those in reports on the same trace. JSON output has one object per line. A `~` marks a time from \
another machine's clock, aligned using messages; `peerscope info` shows the error bound.

With --follow, events are not numbered, and one that arrives after a later one is marked as late. \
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
    /// Print the events of a growing trace or log, until its program exits or you press Ctrl-C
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
    let settings = input::project_settings();
    if follows_files {
        return follow::log(&paths, settings.rules(), &mut |part| page.print(&Facts::new(part, &[])));
    }

    // Events of JSON Lines may be sorted at the end. A script gets their final numbers, unless it asks to follow.
    let waits_for_end = reads_pipe && args.format == Format::Json && !args.follow;
    let can_print_early = args.around.is_none() && !needs_later_events && !waits_for_end;
    let stream = match &paths[..] {
        [path] if can_print_early => Stream::open(path, settings.rules()),
        _ => None,
    };
    match stream {
        Some(stream) => print_parts(stream, &mut page)?,
        None => print_whole(&input::open_with(&paths, &settings)?, args.around, &mut page)?,
    }
    Ok(Exit::Clean)
}

fn print_parts(stream: Stream, page: &mut Page) -> Result<(), Failure> {
    let mut notes = Vec::new();
    for part in stream {
        let Reading { trace, problems, notes: own } = part.map_err(|error| Failure::Input(error.to_string()))?;
        page.print(&Facts::new(&trace, &problems))?;
        input::mention(&trace, &problems);
        for note in own {
            if !notes.contains(&note) {
                notes.push(note);
            }
        }
    }
    input::say(&[notes, page.notes()].concat());
    Ok(())
}

fn print_whole(Reading { trace, problems, .. }: &Reading, around: Option<u32>, page: &mut Page) -> Result<(), Failure> {
    if let Some(around) = around.filter(|around| *around as usize >= trace.len()) {
        let count = trace.len();
        return Err(Failure::Usage(format!("no event {around}: the trace has {count} events, numbered from 0")));
    }
    page.print(&Facts::new(trace, problems))?;
    input::say(&page.notes());
    input::mention(trace, problems);
    Ok(())
}

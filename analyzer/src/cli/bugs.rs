//! `peerscope bugs`: lists the open bugs of a project, prints one, or closes some.

use std::io::{self, Write};

use peerscope_report::report::escape::{Escaped, clip};
use peerscope_search::bugs::{Bug, List};
use peerscope_search::results::Exit;
use peerscope_search::results::search::headline::plural;

use crate::cli::{Failure, output, progress, runs};

const HELP: &str = "\
A search adds the bugs that it finds to this list, and tries them first the next time. `peerscope confirm` closes those that \
a change has fixed. The list is in the cache; `search --save` puts a failure into the repository.

Examples:
  peerscope bugs
  peerscope bugs 2
  peerscope bugs --close 2 3";

/// List the open bugs of this project, or show the details of one
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(in crate::cli) struct Args {
    /// The bugs to show, as they were last seen [default: list all open ones]
    #[arg(value_name = "N")]
    numbers: Vec<u32>,
    /// Close these bugs instead; one that happens again is reopened
    #[arg(long, requires = "numbers")]
    close: bool,
}

pub(in crate::cli) fn run(args: Args) -> Result<Exit, Failure> {
    let (mut list, root) = runs::list_of_bugs()?;
    if let Some(number) = args.numbers.iter().find(|number| list.get(**number).is_none()) {
        return Err(runs::unknown_bug(*number));
    }
    if args.close {
        List::update(&root, progress::STDERR, |list| list.close(&args.numbers))?;
        list.close(&args.numbers);
    }
    if args.close || args.numbers.is_empty() {
        return output::print(Exit::Clean, |out| write_list(&list.open(), out));
    }
    output::print(Exit::Clean, |out| {
        for bug in args.numbers.iter().filter_map(|number| list.bugs.iter().find(|bug| bug.number == *number)) {
            if bug.is_closed {
                writeln!(out, "bug {} is closed; this was its last report\n", bug.number)?;
            }
            bug.details.lines().try_for_each(|line| writeln!(out, "{}", Escaped(line)))?;
        }
        Ok(())
    })
}

fn write_list(bugs: &[&Bug], out: &mut dyn Write) -> io::Result<()> {
    if bugs.is_empty() {
        return writeln!(out, "no open bugs; `peerscope search` looks for some");
    }
    // The folded bugs are listed in full once no other is open.
    let (mut listed, mut folded): (Vec<&Bug>, Vec<&Bug>) = bugs.iter().partition(|bug| !bug.is_folded);
    if listed.is_empty() {
        listed.append(&mut folded);
    }
    for same in listed.chunk_by(|one, other| one.group == other.group) {
        same[0].group.iter().try_for_each(|group| writeln!(out, "{}:", group.heading()))?;
        for bug in same {
            let test = bug.failures.first().and_then(|it| it.describe_test()).map(|test| format!(" [{test}]"));
            let since = (bug.runs_since > 0).then(|| format!("; not seen for {}", plural(bug.runs_since, "run")));
            let line = format!("{}{}{}", bug.cause, test.unwrap_or_default(), since.unwrap_or_default());
            writeln!(out, "{}. {}", bug.number, Escaped(clip(&line, 600)))?;
        }
    }
    if !folded.is_empty() {
        let numbers = Vec::from_iter(folded.iter().map(|bug| format!("bug {}", bug.number)));
        writeln!(out, "other failures, which may have the same cause: {}", numbers.join(", "))?;
    }
    Ok(())
}

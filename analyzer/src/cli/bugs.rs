//! `peerscope bugs`: lists the open bugs of a project, prints one, or closes some.

use std::io::{self, Write};

use peerscope_report::report::escape::{Escaped, clip};
use peerscope_search::bugs::{Bug, List};
use peerscope_search::results::Exit;
use peerscope_search::results::search::headline::plural;

use crate::cli::{Failure, output, progress, runs};

/// In characters. A cause or a message can quote a whole value.
const MAX_LINE: usize = 600;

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
    // A folded bug stays folded only below one that is as bad. Otherwise the list could leave out why a test fails.
    let stays_folded =
        |bug: &Bug| bug.is_folded && bugs.iter().any(|other| !other.is_folded && other.group <= bug.group);
    let (folded, mut listed): (Vec<&Bug>, Vec<&Bug>) = bugs.iter().partition(|bug| stays_folded(bug));
    listed.sort_by_key(|bug| bug.group);
    for same in listed.chunk_by(|one, other| one.group == other.group) {
        same[0].group.iter().try_for_each(|group| writeln!(out, "{}:", group.heading()))?;
        for bug in same {
            let test = bug.failures.first().and_then(|it| it.describe_test()).map(|test| format!(" [{test}]"));
            let since = (bug.runs_since > 0).then(|| format!("; not seen for {}", plural(bug.runs_since, "run")));
            let line = format!("{}{}{}", bug.cause, test.unwrap_or_default(), since.unwrap_or_default());
            writeln!(out, "{}. {}", bug.number, Escaped(clip(&line, MAX_LINE)))?;
            let failed_check = bug.failures.first().and_then(|it| it.failed_check());
            if let Some(first_line) = failed_check.as_deref().and_then(|title| title.lines().next()) {
                writeln!(out, "   {}", Escaped(clip(first_line, MAX_LINE)))?;
            }
        }
    }
    if !folded.is_empty() {
        let numbers = Vec::from_iter(folded.iter().map(|bug| format!("bug {}", bug.number)));
        writeln!(out, "other failures, which may have the same cause: {}", numbers.join(", "))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use peerscope_search::bugs::{Group, Occurrence};

    use super::*;

    /// The list with a broken rule of this `group`, and a folded failure of a test of the lab.
    fn list_with_rule(group: Group) -> String {
        let rule = Bug { number: 1, cause: "double-vote".into(), group: Some(group), ..Bug::default() };
        let mut failure = Occurrence::default();
        failure.schedule =
            "version = 13\nseed = 1\nsimulated = true\n[failure]\ndetector = 'test-failed'\ntitle = 'no leader'".into();
        let folded = Bug {
            number: 2,
            cause: "test-failed".into(),
            group: Some(Group::FailsTest),
            is_folded: true,
            failures: vec![failure],
            ..Bug::default()
        };
        let mut out = Vec::new();
        write_list(&[&rule, &folded], &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_failed_test_is_folded_only_below_a_bug_that_fails_a_test() {
        let listed = list_with_rule(Group::BreaksRule);
        assert!(
            listed.starts_with("Fails a test of the lab:\n2. test-failed\n   no leader\nBreaks a rule"),
            "{listed}"
        );
        let folded = list_with_rule(Group::FailsTest);
        assert!(folded.ends_with("1. double-vote\nother failures, which may have the same cause: bug 2\n"), "{folded}");
    }
}

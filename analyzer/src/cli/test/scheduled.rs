//! What `peerscope test --schedule` says about its schedule: which rules fired, and what a search found to be the cause.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::Path;

use peerscope_explore::plan::Injection;
use peerscope_explore::schedule;
use peerscope_report::report::escape::Escaped;
use peerscope_report::report::twin::{Flaky, remove_unknown_cause};
use peerscope_report::report::{Report, Style};
use peerscope_search::results::Exit;
use peerscope_search::schedules;

/// Writes the cause that a search has found for the failure which the schedule at `path` has just repeated.
pub(super) fn write_cause(
    out: &mut dyn Write,
    (path, schedule): (&Path, &schedule::Schedule),
    reports: &mut [Report],
) -> io::Result<()> {
    let directory = path.parent().filter(|_| path.ends_with(schedules::SCHEDULE));
    let flaky = directory.and_then(|directory| Flaky::find(&[directory.to_owned()]).ok()?);
    match (flaky, schedule.failure().and_then(|failure| failure.cause.as_ref())) {
        (Some(flaky), _) => flaky.write_text(out, Style::Plain)?,
        (None, Some(headline)) => writeln!(out, "saved as: {}\n", Escaped(headline))?,
        (None, None) => return Ok(()),
    }
    reports.iter_mut().for_each(remove_unknown_cause);
    Ok(())
}

/// Records which rules of a schedule fired in a run.
pub(super) struct Applied<'r> {
    rules: &'r [Injection],
    fired: BTreeSet<usize>,
}

impl<'r> Applied<'r> {
    pub(super) fn new(rules: &'r [Injection], reports: &[Report]) -> Applied<'r> {
        let fired = if rules.is_empty() { Vec::new() } else { schedules::fired(reports) };
        Applied { rules, fired: fired.iter().map(|it| it.rule).collect() }
    }

    fn missed(&self) -> impl Iterator<Item = usize> {
        (0..self.rules.len()).filter(|index| !self.fired.contains(index))
    }

    pub(super) fn is_complete(&self) -> bool {
        self.missed().next().is_none()
    }

    /// A run that passed without one of its rules has not tested the schedule.
    pub(super) fn exit(&self, exit: Exit) -> Exit {
        if exit == Exit::Clean && !self.is_complete() { Exit::Unusable } else { exit }
    }

    pub(super) fn write_fired(&self, out: &mut dyn Write) -> io::Result<()> {
        let fired: Vec<_> =
            self.fired.iter().filter_map(|index| self.rules.get(*index)).filter(|it| !it.is_step()).collect();
        fired.iter().take(5).try_for_each(|rule| writeln!(out, "injected: {}", Escaped(rule)))?;
        if fired.len() > 5 {
            writeln!(out, "injected: {} more", fired.len() - 5)?;
        }
        if fired.is_empty() { Ok(()) } else { writeln!(out) }
    }

    pub(super) fn write_missed(&self, out: &mut dyn Write) -> io::Result<()> {
        let Some(first) = self.missed().next() else { return Ok(()) };
        let (name, more) = (schedule::name(self.rules, first), self.missed().count() - 1);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        writeln!(out, "error: {name}{more} of the schedule never fired: {}", Escaped(&self.rules[first]))?;
        writeln!(out, "the run did not get there; use the same tests and seed, or run `peerscope search` again")
    }
}

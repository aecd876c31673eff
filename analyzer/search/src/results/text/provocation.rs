//! Writes what a failure needs: preemptions and delays, or the steps of a scenario.

use std::io::{self, Write};

use peerscope_explore::evidence::Count;
use peerscope_explore::scenario::{LostWrite, Outline};
use peerscope_report::report::escape::{Escaped, clip};
use peerscope_run::simulation::replay::Replay;

use crate::Provocation;
use crate::results::limits::MAX_MESSAGE;
use crate::results::search::headline::plural;

/// What the injections of a run are to its failure.
#[derive(Clone, Copy)]
pub(super) enum Role {
    Cause,
    /// They may only have shifted later events.
    Unknown,
}

impl Provocation {
    /// Writes the preemptions and delays that a failure needs.
    pub fn write(&self, out: &mut dyn Write, indent: &str) -> io::Result<()> {
        // In real time, a test may fail by itself during a run with delays. Those count as the cause only if at least two of
        // three repetitions have failed.
        let is_chance = self.reproduced.is_some_and(|(failed, all)| 3 * failed < 2 * all);
        let role = if is_chance { Role::Unknown } else { Role::Cause };
        write_conditions(self, role, indent, out)
    }
}

/// Writes the scenario and the injections of a failed run, in words that fit their `role`.
pub(super) fn write_conditions(
    provocation: &Provocation,
    role: Role,
    indent: &str,
    out: &mut dyn Write,
) -> io::Result<()> {
    let Provocation { outline, within_course, needed, delays, reproduced, .. } = provocation;
    if let Some(outline) = outline {
        write_steps(outline, indent, out)?;
        write_lost_write(outline, indent, out)?;
        write_beyond_course(outline, *within_course, indent, out)?;
    } else if *needed == 0 {
        writeln!(out, "{indent}fails with no delay at all")?;
    }

    let mut opening = match role {
        Role::Cause => "fails when",
        Role::Unknown => "in this run,",
    };
    for delay in delays {
        writeln!(out, "{indent}{opening} {}", Escaped(delay))?;
        opening = "       and";
    }
    // `needed` counts all injections, and `delays` describes only the first ones.
    if *needed > delays.len() {
        writeln!(out, "{indent}       and {} more", needed - delays.len())?;
    }

    if let Some((failed, all)) = reproduced {
        writeln!(out, "{indent}in real time, this failed again in {failed} of {all} runs")?;
    }
    Ok(())
}

/// Writes the numbered steps of a scenario, below a heading.
fn write_steps(outline: &Outline, indent: &str, out: &mut dyn Write) -> io::Result<()> {
    // A scenario without nodes runs on a lab, where a student could take it for a test of the course.
    let whose = if outline.has_nodes { "" } else { " of Peerscope's own (not a test of the course)" };
    let start = if outline.steps.is_empty() { " the cluster starts" } else { "" };
    writeln!(out, "{indent}in this scenario{whose}:{start}")?;
    for line in numbered(&outline.steps) {
        writeln!(out, "{indent}{}", Escaped(line))?;
    }
    Ok(())
}

/// If a scenario fails because a change to a file is lost, writes the result of the experiment that has shown that.
fn write_lost_write(outline: &Outline, indent: &str, out: &mut dyn Write) -> io::Result<()> {
    let Some(LostWrite { src, prevented, runs, .. }) = &outline.lost_write else { return Ok(()) };
    let result = match runs {
        1 => "the same run passes".into(),
        _ => format!("{prevented} of {runs} runs of these steps change from failing to passing"),
    };
    writeln!(out, "{indent}If the change at {} is synced right away, {result}.", Escaped(src))
}

/// Writes which faults of a scenario the course's tester lacks. `without_them` counts the runs without those faults.
fn write_beyond_course(outline: &Outline, without_them: Count, indent: &str, out: &mut dyn Write) -> io::Result<()> {
    if outline.beyond_course.is_empty() {
        return Ok(());
    }
    let faults = Escaped(outline.beyond_course.join(", or "));
    let result = if without_them.failed > 0 {
        " The bug also happens without that.".into()
    } else if without_them.runs == 0 {
        String::new()
    } else {
        format!(" Without that, {} of these steps did not show the bug.", plural(without_them.runs, "run"))
    };
    writeln!(out, "{indent}The course's tester does not produce {faults}.{result}")
}

/// Writes a failure that our delays may have caused, if `provocation` has one. `prefix` precedes its heading.
pub(super) fn write_excused(
    provocation: &Provocation,
    prefix: &str,
    replay: Option<&Replay>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let Some(message) = &provocation.excused else { return Ok(()) };
    writeln!(out, "\n{prefix}fails only with delays: {}", Escaped(clip(message, MAX_MESSAGE)))?;
    // The journal of an older soak has only the message, without the reason why the failure does not count.
    if let Some(doubt) = &provocation.doubt {
        provocation.write(out, "  ")?;
        writeln!(out, "  not counted, because {}", Escaped(doubt))?;
    }
    if let Some(replay) = replay {
        replay.write(out, "  ")?;
    }
    Ok(())
}

/// Returns the numbered `steps` of a scenario. Those of a long one share lines, to leave room for the failure itself.
fn numbered(steps: &[String]) -> Vec<String> {
    const MOST_LINES: usize = 6;
    const WIDTH: usize = 110;
    let share_lines = steps.len() > MOST_LINES;
    let mut lines = Vec::<String>::new();
    for (step, number) in steps.iter().zip(1..) {
        let step = format!("{number:3}. {step}");
        match lines.last_mut() {
            Some(line) if share_lines && line.len() + step.len() < WIDTH => *line += &format!("; {}", step.trim()),
            _ => lines.push(step),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::numbered;

    #[test]
    fn only_the_steps_of_a_long_scenario_share_lines() {
        let steps = |count| numbered(&vec!["peer 1 is cut off".to_owned(); count]);
        assert_eq!(steps(2), ["  1. peer 1 is cut off", "  2. peer 1 is cut off"]);
        let long = steps(12);
        assert!(long.len() < 6 && long.concat().matches("cut off").count() == 12, "{long:?}");
    }
}

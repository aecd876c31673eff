//! What a provoked run showed, as the journal stores it and as reports print it.

use std::io::{self, Write};

use peerscope_explore::aim::Aim;
use peerscope_explore::evidence::Count;
use peerscope_explore::fairness::Doubt;
use peerscope_explore::scenario::{LostWrite, Story};
use peerscope_explore::schedule::Failure;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::simulation::replay::Replay;
use serde::{Deserialize, Serialize};

use super::causes::Cause;
use super::identity::Owner;
use crate::report::escape::{Escaped, clip};
use crate::report::twin;

/// What the preemptions and delays of a run did.
#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Provocation {
    /// The numbers of delays and of preemptions, before shrinking.
    pub injected: usize,
    pub(crate) preempted: usize,
    /// The message of a failure that our delays may have caused. It does not fail the run.
    pub excused: Option<String>,
    /// Why they may have, and what is equal for all runs that fail in that way.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) excused_cause: Option<Cause>,
    /// Of either kind of failure: the number of entries in its schedule, and the first of them in words.
    pub(crate) needed: usize,
    pub delays: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub story: Option<Story>,
    /// The wait that nothing can end, in words, if its test has timed out on one.
    #[serde(skip)]
    pub(crate) endless_wait: Option<String>,
    pub(crate) shrunk: bool,
    /// Whether the time ran out during the experiments.
    #[serde(skip)]
    pub(crate) lacked_time: bool,
    /// Whether the command itself has failed, before shrinking.
    #[serde(skip)]
    pub(crate) failed_at_first: bool,
    /// Whether the schedule of its failure has a delay or a network fault.
    #[serde(skip)]
    pub(crate) has_faults: bool,
    /// The runs of its scenario without the faults that the course's tester lacks.
    #[serde(skip)]
    pub(crate) within_course: Count,
    /// In real time: in how many of how many runs the schedule caused the failure again.
    pub(crate) reproduced: Option<(usize, usize)>,
}

impl Provocation {
    /// Writes the preemptions and delays that a failure needs.
    pub fn write(&self, out: &mut dyn Write, indent: &str) -> io::Result<()> {
        // In real time, a test may fail by itself during a run with delays.
        let is_chance = self.reproduced.is_some_and(|(failed, all)| 3 * failed < 2 * all);
        self.write_conditions(out, indent, !is_chance)
    }

    /// The same, if the caller knows whether they are a cause. Otherwise they may only have shifted later events.
    pub(crate) fn write_conditions(&self, out: &mut dyn Write, indent: &str, are_cause: bool) -> io::Result<()> {
        if let Some(Story { steps, beyond_course, has_nodes, lost_write }) = &self.story {
            let start = if steps.is_empty() { " the cluster starts" } else { "" };
            let whose = if *has_nodes { "" } else { " of Peerscope's own (not a test of the course)" };
            writeln!(out, "{indent}in this scenario{whose}:{start}")?;
            for line in numbered(steps) {
                writeln!(out, "{indent}{}", Escaped(line))?;
            }
            if let Some(LostWrite { src, prevented, runs, .. }) = lost_write {
                let src = Escaped(src);
                let result = match runs {
                    1 => "the same run passes".into(),
                    _ => format!("{prevented} of {runs} runs of these steps change from failing to passing"),
                };
                writeln!(out, "{indent}If the change at {src} is synced right away, {result}.")?;
            }
            if !beyond_course.is_empty() {
                let faults = Escaped(beyond_course.join(", or "));
                let result = match self.within_course {
                    Count { failed: 1.., .. } => "The bug also happens without that.".into(),
                    Count { runs: 0, .. } => "Peerscope has not tried these steps without that.".into(),
                    Count { runs, .. } => format!("Without that, {runs} runs of these steps did not show the bug."),
                };
                writeln!(out, "{indent}The course's tester does not produce {faults}. {result}")?;
            }
        } else if self.needed == 0 {
            writeln!(out, "{indent}fails with no delay at all")?;
        }
        let opening = if are_cause { "fails when" } else { "in this run," };
        for (index, delay) in self.delays.iter().enumerate() {
            writeln!(out, "{indent}{} {}", if index == 0 { opening } else { "       and" }, Escaped(delay))?;
        }
        if self.needed > self.delays.len() {
            writeln!(out, "{indent}       and {} more", self.needed - self.delays.len())?;
        }
        if let Some((failed, all)) = self.reproduced {
            writeln!(out, "{indent}in real time, this failed again in {failed} of {all} runs")?;
        }
        Ok(())
    }

    /// Writes a failure that our delays may have caused. `runs` precedes its heading.
    pub fn write_excused(&self, out: &mut dyn Write, runs: &str, replay: Option<&Replay>) -> io::Result<()> {
        let Some(message) = &self.excused else { return Ok(()) };
        writeln!(out, "\n{runs}fails only with delays: {}", Escaped(clip(message, 600)))?;
        // Older journals have only the message.
        if let Some(doubt) = &self.doubt {
            self.write(out, "  ")?;
            writeln!(out, "  not counted, because {}", Escaped(doubt))?;
        }
        replay.map_or(Ok(()), |replay| replay.write(out, "  "))
    }

    /// Whether this is the first run that failed only with delays, and in this way. Its traces are kept.
    pub(crate) fn is_first_excused(&self) -> bool {
        self.excused.is_some() && self.shrunk
    }
}

/// Returns the numbered `steps` of a scenario. Those of a long one share lines, to leave room for the failure itself.
fn numbered(steps: &[String]) -> Vec<String> {
    const MOST_LINES: usize = 6;
    const WIDTH: usize = 110;
    let mut lines = Vec::<String>::new();
    for (step, number) in steps.iter().zip(1..) {
        let step = format!("{number:3}. {step}");
        match lines.last_mut() {
            Some(line) if steps.len() > MOST_LINES && line.len() + step.len() < WIDTH => {
                *line += &format!("; {}", step.trim())
            }
            _ => lines.push(step),
        }
    }
    lines
}

/// The runs of the experiment that has found a cause.
#[derive(Clone, Copy, Serialize)]
pub struct Support {
    pub name: &'static str,
    /// How many of them had the same failure, how many passed, and how many different seeds they had.
    pub failed: usize,
    pub passed: usize,
    pub(crate) seeds: usize,
}

/// The result of a provoked run.
#[derive(Clone, Default)]
pub struct Verdict {
    /// Why it failed, if that counts.
    pub failure: Option<(Cause, String)>,
    /// The root causes of its other bugs, before shrinking.
    pub beside: Vec<Cause>,
    pub owner: Owner,
    /// How to repeat a failure, whether it counts or not.
    pub replay: Option<Replay>,
    pub provocation: Provocation,
    /// The choice that decides that failure, if an experiment has found it.
    pub(crate) deciding: Option<twin::Cause>,
    pub support: Option<Support>,
    /// The length of all delays in the schedule of that failure.
    pub(crate) paused_ns: u64,
}

impl Verdict {
    pub fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    pub(crate) fn root_cause(&self) -> Option<&Cause> {
        self.failure.as_ref().map(|(cause, _)| cause)
    }

    pub(crate) fn lost_write(&self) -> Option<&LostWrite> {
        self.provocation.story.as_ref()?.lost_write.as_ref()
    }

    /// Moves its failure to those that do not count.
    pub(crate) fn excuse(&mut self, doubt: &Doubt) {
        (self.provocation.excused_cause, self.provocation.excused) = self.failure.take().unzip();
        self.provocation.doubt = Some(doubt.to_string());
    }

    /// Whether a detector has proved a bug from the events.
    pub(crate) fn is_proved(&self) -> bool {
        self.failure.as_ref().is_some_and(|(cause, _)| !cause.is_assertion())
    }

    /// The root cause in words. It is empty if the run did not fail.
    pub fn cause(&self) -> String {
        self.failure.as_ref().map(|(cause, _)| cause.to_string()).unwrap_or_default()
    }

    /// Whether it explains a failure better than `other` does.
    pub(crate) fn improves_on(&self, other: &Verdict) -> bool {
        if self.lost_write().is_none() && other.lost_write().is_some() {
            return false;
        }
        let is_better = match (&self.deciding, &other.deciding) {
            (Some(own), Some(other)) => is_better(own, other),
            (own, _) => own.is_some(),
        };
        // A scenario is only shrunk again if it is already shorter.
        self.provocation.shrunk && (self.provocation.story.is_some() || is_better || !other.provocation.shrunk)
    }

    /// Whether the run had this known failure.
    pub fn is(&self, aim: &Aim) -> bool {
        let Some((detector, src)) = self.root_cause().map(Cause::finding) else { return false };
        aim.is_same(detector, src) && aim.failure.as_ref().is_some_and(|failure| self.may_have(failure))
    }

    /// Whether the run was one of a test in which the root cause of `failure` would be the same bug.
    pub(crate) fn may_have(&self, failure: &Failure) -> bool {
        self.owner.shares_bug(&Owner::of(failure), failure.detector.as_deref(), failure.at.as_deref())
    }

    /// Whether two runs, perhaps of different tests, have failed with one bug.
    pub(crate) fn is_same_bug(&self, other: &Verdict) -> bool {
        let Some(cause) = self.root_cause() else { return false };
        let (detector, src) = cause.finding();
        other.root_cause() == Some(cause) && self.owner.shares_bug(&other.owner, detector, src)
    }
}

/// Prefers the cause that needs a clearly shorter pause. Two measurements of one margin differ a little.
fn is_better(own: &twin::Cause, other: &twin::Cause) -> bool {
    let [own_ns, other_ns] = [own, other].map(|it| (it.margin_ms.unwrap_or(0.0) * 1e6) as u64);
    if own_ns != other_ns && own_ns.min(other_ns) <= tuning::shorter_pause_ns(own_ns.max(other_ns)) {
        return own_ns < other_ns;
    }
    (own.precision, own_ns) < (other.precision, other_ns)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::twin::Precision::{Exact, Partial};

    #[test]
    fn only_the_steps_of_a_long_scenario_share_lines() {
        let steps = |count| numbered(&vec!["peer 1 is cut off".to_owned(); count]);
        assert_eq!(steps(2), ["  1. peer 1 is cut off", "  2. peer 1 is cut off"]);
        let long = steps(12);
        assert!(long.len() < 6 && long.concat().matches("cut off").count() == 12, "{long:?}");
    }

    #[test]
    fn precision_decides_between_similar_margins() {
        let is_better = |causes: [(Option<f64>, twin::Precision); 2]| {
            let [own, other] = causes.map(|(margin_ms, precision)| {
                let mut cause = twin::Cause::new(twin::CauseKind::Pause, None, margin_ms, String::new(), "");
                cause.precision = precision;
                cause
            });
            is_better(&own, &other)
        };
        assert!(is_better([(Some(5.4), Exact), (Some(5.1), Partial)]));
        assert!(is_better([(Some(1.0), Partial), (Some(5.1), Exact)]));
        assert!(is_better([(None, Partial), (Some(5.1), Exact)]));
        assert!(!is_better([(None, Partial), (None, Exact)]));
    }
}

//! Shortens a scenario that has failed, until a reader can follow it.
//!
//! Removing anything changes the later random timeouts. A shorter plan may therefore fail only with another seed.

use peerscope_explore::evidence::Count;
use peerscope_explore::plan::{Injection, Rule};
use peerscope_explore::scenario::shrink::shrink;
use peerscope_run::Error;

use super::attempts::{Attempts, fails_alike};
use crate::experiment::trial::{Setup, Trial, reseeded};

/// With how many seeds a scenario is shrunk.
const ROUNDS: u64 = 4;
/// A story of this many lines gets no further round, because the search needs the time more.
const SHORT: usize = 8;

/// How often a scenario is tried without the faults that the course's tester lacks, and how often if its time is over.
const RUNS_WITHIN_COURSE: u64 = 8;
const LATE_RUNS_WITHIN_COURSE: u64 = 3;

/// Describes injections that are too many for a list of their arrivals.
pub fn summary(lines: &[Injection]) -> Vec<String> {
    let plain = |it: &Injection| {
        Injection::from(Rule { per_million: None, limit: None, ..it.rule.clone() }).with_effect(it.effect)
    };
    let delays = lines.iter().filter(|it| !it.is_preemption()).map(|it| format!("{} at times", plain(it)));
    let order = lines.iter().any(Injection::is_preemption).then(|| "ready tasks run in a random order".into());
    delays.chain(order).collect()
}

impl Attempts<'_> {
    pub(crate) fn shrink_scenario(&self, best: &mut Trial) -> Result<(), Error> {
        let mut setup = best.setup.clone();
        for _ in 0..ROUNDS {
            self.remove_delays(best, &setup)?;
            shrink(best.steps_before_failure(), |steps| {
                let plan = [steps, &best.lines_besides_steps()].concat();
                Ok::<_, Error>(self.shorten(best, &setup, &plan)?.then(|| best.steps_before_failure()))
            })?;
            if best.story_length() <= SHORT {
                break;
            }
            setup.seed = setup.seed.wrapping_add(1_000_003);
        }
        if best.lines_besides_steps().is_empty() { Ok(()) } else { self.remove_arrivals(best) }
    }

    /// Runs the scenario of `best` without the faults that the course's tester lacks, until it fails alike.
    pub(crate) fn try_within_course(&self, best: &Trial) -> Result<Count, Error> {
        let mut count = Count::default();
        if !best.counts() || best.story().is_none_or(|story| story.beyond_course.is_empty()) {
            return Ok(count);
        }
        let plan = [best.steps_within_course(), best.lines_besides_steps()].concat();
        let most = || if self.is_out_of_time() { LATE_RUNS_WITHIN_COURSE } else { RUNS_WITHIN_COURSE };
        while count.failed == 0
            && count.runs < most()
            && let Some(trial) = self.observe(&reseeded(&best.setup, count.runs), &plan)?
        {
            count.add(fails_alike(&trial, best));
        }
        Ok(count)
    }

    /// Tries the steps alone, and then the delays of each line alone.
    fn remove_delays(&self, best: &mut Trial, setup: &Setup) -> Result<(), Error> {
        let (steps, lines) = (best.steps_before_failure(), best.lines_besides_steps());
        if lines.is_empty() || self.shorten(best, setup, &steps)? || lines.len() == 1 {
            return Ok(());
        }
        for line in lines.into_iter().filter(Injection::takes_time) {
            if self.shorten(best, setup, &[&*steps, &[line]].concat())? {
                break;
            }
        }
        Ok(())
    }

    fn remove_arrivals(&self, best: &mut Trial) -> Result<(), Error> {
        let (setup, steps) = (best.setup.clone(), best.steps());
        let arrivals = best.before_failure().filter(|it| !it.is_step()).collect();
        super::attempts::minimize(arrivals, |some| self.adopt(best, &setup, &[&steps, some].concat())).map(drop)
    }

    /// Executes `plan`, which replaces `best` if it fails alike, with a story that is no longer.
    fn shorten(&self, best: &mut Trial, setup: &Setup, plan: &[Injection]) -> Result<bool, Error> {
        let is_wanted =
            |trial: &Trial, best: &Trial| fails_alike(trial, best) && trial.story_length() <= best.story_length();
        Ok(!self.is_spent(best) && self.replace(best, (setup, plan), is_wanted)?)
    }
}

//! Explains the failure of a test that cannot be simulated.

use peerscope_explore::explain::{Deciding, Effects};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_explore::{margin, plan};
use peerscope_run::Error;

use super::attempts::Attempts;
use super::seeds::Values;
use crate::experiment::trial::Trial;
use crate::report::twin::Cause;
use crate::schedules;

impl Attempts<'_> {
    /// Returns the delay of a run in real time as its cause, if that breaks the test nearly every time.
    pub(super) fn explain_in_real_time(&self, best: &mut Trial) -> Result<Option<Cause>, Error> {
        let plan = best.by_line();
        if best.fired.len() != 1 || !best.counts() {
            return Ok(None);
        } else if !self.tally(best, [&[], &plan], Values::Same)?.is_reliable() {
            // A report should not list a delay if the test also fails without one.
            for _ in 0..tuning::OTHER_SEEDS {
                self.shrink(best)?;
            }
            return Ok(None);
        } else if self.keep_twin(&best.setup, &[])?.is_none() {
            return Ok(None);
        }
        let sources = schedules::sources(self.target.session().source_root());
        // The other traces are those of child processes.
        let own = best.outcome.traces.first().filter(|trace| !plan::fired(trace).is_empty());
        let (Some(trace), Some(failed)) = (own, &best.failed) else { return Ok(None) };
        // Clocks decide many things differently in each run, so only a sleep that ends during the delay is named.
        let limit = failed.limit.as_ref().filter(|it| margin::ends_during_delay(trace, it));
        let (effects, fired) = (Effects::default(), &best.fired_in(trace));
        Ok(Deciding { trace, fired, limit, needs_clock: false, effects, sources: &sources }.cause())
    }
}

//! Recognizes a failure that comes from the files of an earlier run.
//!
//! A test may name its files after the time. Two real runs never share those, but two simulated ones can.

use super::attempts::Attempts;
use super::trial::Trial;
use crate::explore::schedule::Date;
use crate::runner::Error;
use crate::runner::target::Run;

const WEEK: u64 = 7 * 24 * 3600;
const WEEKS: u64 = 50;

impl Attempts<'_> {
    /// Whether the run of `best` passes on an unused date, and then fails when it is repeated on that date.
    pub(super) fn fails_by_leftovers(&self, best: &mut Trial) -> Result<bool, Error> {
        if !best.outcome.has_written || self.run.seed.is_none() || !best.cause().is_some_and(|it| it.is_assertion()) {
            return Ok(false);
        }
        // An earlier search with the same seed has left its files too.
        let weeks = 1 + (best.setup.seed ^ u64::from(std::process::id())) % WEEKS;
        let date = Date::not_before(self.target.session().date(self.run).seconds() + weeks * WEEK);
        let later = Attempts { run: &Run { date, ..*self.run }, ..self.clone() };
        let (setup, plan) = (best.setup.clone(), best.plan.clone());
        let mut passes = || {
            let mut has_passed = None;
            later.replace(best, (&setup, &plan), |trial, _| {
                has_passed = Some(trial.has_passed());
                false
            })?;
            Ok::<_, Error>(has_passed)
        };
        Ok(passes()? == Some(true) && passes()? == Some(false))
    }
}

//! Recognizes a failure that comes from the files of an earlier run.
//!
//! A test may name its files after the time. Two real runs never share those, but two simulated ones can.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use peerscope_explore::schedule::Date;
use peerscope_run::Error;
use peerscope_run::target::Run;

use super::attempts::Attempts;
use crate::experiment::trial::Trial;
use crate::parallel::lock;

const WEEK: u64 = 7 * 24 * 3600;
/// How far ahead the dates of a check are, at most. A near date is tried first, because a far one can break a test by itself.
const WEEKS: [u64; 2] = [50, 2500];

/// The failures of one test that have come from old files.
#[derive(Default)]
pub struct Leftovers {
    /// Each is checked only once, because a check leaves more files.
    messages: Mutex<BTreeSet<String>>,
    checks: AtomicU64,
}

impl Leftovers {
    /// Whether the run of `best` passes on an unused date, and then fails when it is repeated on that date.
    pub fn explain(&self, attempts: &Attempts<'_>, best: &Trial) -> Result<bool, Error> {
        let is_possible = best.outcome.has_written && attempts.run.seed.is_some();
        let Some(failed) = best.failed.as_ref().filter(|it| is_possible && it.cause.is_assertion()) else {
            return Ok(false);
        };
        let message = failed.title.clone();
        if lock(&self.messages).contains(&message) {
            return Ok(true);
        }
        // An earlier search with the same seed has left its files too.
        let unused = self.checks.fetch_add(1, Relaxed) + u64::from(std::process::id());
        for weeks in WEEKS.map(|limit| 1 + unused % limit) {
            if passes_later(attempts, best, weeks)? == Some(true) {
                let fails_again = passes_later(attempts, best, weeks)? == Some(false);
                lock(&self.messages).extend(fails_again.then_some(message));
                return Ok(fails_again);
            }
        }
        Ok(false)
    }
}

/// Repeats the run of `best` some weeks later. Returns `None` if no time is left for that.
fn passes_later(attempts: &Attempts<'_>, best: &Trial, weeks: u64) -> Result<Option<bool>, Error> {
    let date = Date::not_before(attempts.target.session().date(attempts.run).seconds() + weeks * WEEK);
    let later = Attempts { run: &Run { date, ..*attempts.run }, ..attempts.clone() };
    Ok(later.observe(&best.setup, &best.plan)?.map(|trial| trial.has_passed()))
}

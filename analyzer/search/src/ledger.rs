//! The ledger of runs: which of them keep their files for the report, and what the others add up to.
//!
//! A search has a ledger for each test. `confirm` has one for each series of runs.

use std::{fs, mem};

use crate::campaign::Done;
use crate::causes::Cause;

#[derive(Default)]
pub struct Ledger {
    /// The clearest run of each failure that counts.
    pub failures: Vec<Done>,
    /// The first run of each failure that our delays may have caused.
    pub excused: Vec<Done>,
    pub(crate) set_aside: SetAside,
    /// Whether all runs are of one test. Otherwise one root cause can be a different bug in each test.
    is_of_one_test: bool,
}

/// The runs that could not be simulated to their end.
#[derive(Default)]
pub(crate) struct SetAside {
    pub runs: u64,
    /// The reason of the first.
    pub first: Option<String>,
}

impl SetAside {
    pub(crate) fn merge(&mut self, other: SetAside) {
        self.runs += other.runs;
        self.first = self.first.take().or(other.first);
    }
}

impl Ledger {
    pub(crate) fn of_one_test() -> Ledger {
        Ledger { is_of_one_test: true, ..Ledger::default() }
    }

    /// Enters a finished run. Returns it if the report does not need it, and the caller then removes its files.
    pub fn enter(&mut self, mut done: Done) -> Option<Done> {
        if done.verdict.has_failed() {
            return self.keep_failure(done);
        }
        if !done.verdict.provocation.is_first_excused() {
            return Some(done);
        }
        // A report only names its folder.
        done.outcome.traces.clear();
        self.excused.push(done);
        None
    }

    /// Keeps a failed run. Returns it if another run already shows its failure as clearly.
    pub(crate) fn keep_failure(&mut self, done: Done) -> Option<Done> {
        // A plain run has no cause to compare, so any failure with a replay takes its place.
        if done.run.is_plain && !self.failures.is_empty() {
            return Some(done);
        }
        if done.run.seed.is_some() {
            for plain in self.failures.extract_if(.., |other| other.run.is_plain) {
                let _ = fs::remove_dir_all(plain.folder);
            }
        }
        let Some(index) = self.failures.iter().position(|other| self.have_same_bug(other, &done)) else {
            self.failures.push(done);
            return None;
        };
        // Of two runs that find a failure at once, the one that was not shrunk ends first.
        if !self.is_clearer(&done, &self.failures[index]) {
            return Some(done);
        }
        let replaced = mem::replace(&mut self.failures[index], done);
        let _ = fs::remove_dir_all(replaced.folder);
        None
    }

    /// Notes that the postponed scenario with this root `cause` has ended differently when it was repeated.
    pub(crate) fn note_unrepeated(&mut self, cause: &Cause) {
        for Done { verdict, .. } in &mut self.failures {
            if verdict.postponed.is_some() && verdict.root_cause() == Some(cause) {
                verdict.provocation.did_not_repeat = true;
            }
        }
    }

    fn have_same_bug(&self, one: &Done, other: &Done) -> bool {
        if self.is_of_one_test {
            one.verdict.root_cause() == other.verdict.root_cause()
        } else {
            one.verdict.is_same_bug(&other.verdict)
        }
    }

    /// Whether `done` shows a failure better than `other` does.
    fn is_clearer(&self, done: &Done, other: &Done) -> bool {
        // A replay matters most. A run of all tests has a seed even if the test that failed ran in real time.
        let has_replay = done.run.seed.is_some();
        if self.is_of_one_test && has_replay != other.run.seed.is_some() {
            return has_replay;
        }
        done.verdict.improves_on(&other.verdict)
    }
}

//! Runs the doc tests of a search. Rustdoc builds and runs them in one step, so they are only repeated in real time.

use std::io;
use std::process::Stdio;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use peerscope_explore::tuning::suite::LONGEST_FIRST_RUN;

use super::RustTarget;
use crate::captured::OUTPUT;
use crate::os::Job;
use crate::outcome::Outcome;
use crate::place::Place;
use crate::recording::Unrecorded;
use crate::rust::cargo::suite::DocTests;
use crate::scratch::Scratch;
use crate::supervisor::{End, wait};
use crate::target::Run;
use crate::{Error, cache, private};

impl RustTarget {
    pub(super) fn run_doc_tests(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        let (Some(cargo), None) = (&self.suite.with_doc_tests, run.seed) else {
            return Err(Error::Refused("rustdoc builds and runs them in one step".into()));
        };
        self.refuse_after_edit()?;
        let calls = cache::Temporary::new("calls")?;
        let attempt = |limit: Duration, builds_all| -> io::Result<End> {
            let output = private::create(&place.path().join(OUTPUT))?;
            let mut command = cargo(calls.path(), builds_all);
            command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
            let _scratch = Scratch::of_run(&mut command, run);
            let job = Job::background(command, &self.session.signals)?;
            let begin = Instant::now();
            let stopped = wait(&job, || (self.session.is_interrupted() || begin.elapsed() > limit).then(|| job.kill()));
            let status = job.finish()?;
            Ok(stopped.map_or(End::Status(status), |()| End::Interrupted))
        };
        let execute = |limit| match attempt(limit, false)? {
            End::Status(1..) if DocTests::read(place.path()).lacked_package => attempt(limit, true),
            end => Ok(end),
        };
        // The first run is mostly a build, which does not count as time of the search.
        let end = match run.allowance.filter(|_| self.has_run_doc_tests.swap(true, Relaxed)) {
            Some(allowance) => {
                let left = allowance.until.saturating_sub(self.session.now());
                match run.time_limit.filter(|limit| *limit < left) {
                    Some(limit) => execute(limit).map(|end| self.as_hang(end, limit)),
                    None => execute(left),
                }
            }
            None => self.session.untimed(|| execute(LONGEST_FIRST_RUN)),
        };
        self.refuse_after_edit()?;
        let mut outcome = Outcome::new(end.map_err(Error::at(place.path()))?);
        if outcome.end == End::Status(0) && DocTests::read(place.path()).passed == 0 {
            outcome.unrecorded.push(Unrecorded::no_match());
        }
        Ok(outcome)
    }

    /// Returns the end of a run that fails if it reaches `limit`.
    fn as_hang(&self, end: End, limit: Duration) -> End {
        if end == End::Interrupted && !self.session.is_interrupted() { End::TookTooLong(limit) } else { end }
    }

    /// Rustdoc reads the working tree in every run, and cannot be given other files.
    fn refuse_after_edit(&self) -> Result<(), Error> {
        match self.session.snapshot.as_ref().is_some_and(|snapshot| !snapshot.edited().is_empty()) {
            true => Err(Error::Refused("rustdoc would build the edited source".into())),
            false => Ok(()),
        }
    }
}

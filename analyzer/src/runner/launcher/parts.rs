//! Runs a simulated suite on several cores.
//!
//! A *part* is one process, which a worker runs and then checks: a test, or a package whose tests must stay together. The
//! parts depend only on the source and the command, and so the result does not depend on the number of workers.

pub(super) mod files;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use self::files::Folders;
use super::{Launcher, Run};
use crate::runner::go::direct::Direct;
use crate::runner::outcome::{NO_MATCH, Outcome};
use crate::runner::place::{self, Place};
use crate::runner::processes::Process;
use crate::runner::recording::Unrecorded;
use crate::runner::supervisor::{End, ns};
use crate::runner::{Error, Observer};

/// The environment variable with the number of a part, from 1. The recorder copies it to the trace.
const PART: &str = "PEERSCOPE_PART";

pub(super) struct Part<'l> {
    binary: &'l Direct,
    /// `None` for all tests of the package.
    test: Option<String>,
}

impl Part<'_> {
    fn shares_binary(&self, other: &Part<'_>) -> bool {
        std::ptr::eq(self.binary, other.binary)
    }
}

impl Launcher {
    /// Whether the source and the command allow some package's tests to run apart.
    fn may_split(&self) -> bool {
        let is_direct = self.build.overlay.as_ref().is_some_and(|overlay| overlay.allows_direct(&self.command));
        self.options.simulate && is_direct && self.checker.packages.as_ref().is_some_and(|it| it.any_independent())
    }

    /// Whether `peerscope test` runs this command in parts, as far as is known.
    pub(crate) fn would_split(&self) -> bool {
        self.may_split() && (self.build.binaries.is_empty() || self.parts().is_some())
    }

    /// Builds what a run with [`Run::jobs`] needs. Without that, it is one start of the command.
    pub(crate) fn prepare_parts(&mut self) {
        if self.options.time_limit.is_none() && self.build.prebuilt.is_none() && self.may_split() {
            self.build_binaries();
        }
    }

    /// The parts in the order of `go test`; `None` if the command would start the same processes.
    pub(super) fn parts(&self) -> Option<Vec<Part<'_>>> {
        let (packages, mut parts) = (self.checker.packages.as_ref()?, Vec::new());
        for binary in &self.build.binaries {
            match packages.independent_tests(&binary.package).filter(|_| binary.can_narrow()) {
                Some(tests) => parts.extend(tests.into_iter().map(|test| Part { binary, test: Some(test) })),
                None => parts.push(Part { binary, test: None }),
            }
        }
        (parts.len() > self.build.binaries.len()).then_some(parts)
    }

    /// Runs and checks the parts, and leaves their files in `place` as if they were of one command.
    pub(super) fn run_parts(&self, parts: &[Part<'_>], place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        let (folders, begin) = (Folders::new(place, parts, self.echo(run))?, Instant::now());
        let mark = place::mark();
        let outcomes = self.run_each(parts.len(), run, Some(begin), |index| {
            let own = [(PART, (index + 1).to_string()), ("PEERSCOPE_RUN", mark.clone())];
            let (variables, place) = (&[run.variables, &own].concat(), folders.create(index)?);
            let (binary, test, spent) = (Some(parts[index].binary), parts[index].test.as_deref(), begin.elapsed());
            let end = self.simulate(&place, &Run { binary, test, variables, spent, echo: false, ..*run })?;
            folders.add_output(index, end)?;
            self.check(&place, end)
        })?;
        let stop = self
            .reason_to_stop(Some(begin))
            .filter(|end| outcomes.len() < parts.len() || outcomes.iter().any(|outcome| outcome.end == *end));
        if stop.is_none()
            && let Some(mut whole) = self.second_opinion(parts, &outcomes, &folders, run, begin)?
        {
            folders.adopt_whole(&mut whole)?;
            return Ok(whole);
        }
        let mut all = Outcome { is_split: true, has_run_all: stop.is_none(), ..Outcome::new(End::Status(0)) };
        for (index, mut outcome) in outcomes.into_iter().enumerate() {
            folders.adopt(index, &mut outcome)?;
            all.has_run_all &= parts[index].test.is_some() || matches!(outcome.end, End::Status(_));
            outcome.tests.iter_mut().for_each(|test| test.ran_alone = parts[index].test.is_some());
            all.append(outcome);
        }
        all.end = stop.unwrap_or(all.end);
        all.unrecorded = Unrecorded::by_cause(all.unrecorded);
        all.unrecorded.retain(|it| it.cause != NO_MATCH || all.tests.is_empty());
        self.list_left_out(&mut all);
        Ok(all)
    }

    /// Calls `run_one` for each of `count` parts, on as many threads as `run` allows. Returns the results of those that
    /// were started, which are the first ones.
    pub(super) fn run_each<R: Send>(
        &self,
        count: usize,
        run: &Run<'_>,
        begin: Option<Instant>,
        run_one: impl Fn(usize) -> Result<R, Error> + Sync,
    ) -> Result<Vec<R>, Error> {
        let next = AtomicUsize::new(0);
        let take = || {
            let index = self.reason_to_stop(begin).is_none().then(|| next.fetch_add(1, Relaxed))?;
            (index < count).then(|| (index, run_one(index).inspect_err(|_| next.store(count, Relaxed))))
        };
        let workers = run.jobs.unwrap_or(1).min(count);
        let done = crate::parallel::repeat(workers, || Vec::from_iter(std::iter::from_fn(take)));
        let mut done = Vec::from_iter(done.into_iter().flatten());
        done.sort_by_key(|(index, _)| *index);
        done.into_iter().map(|(_, outcome)| outcome).collect()
    }

    /// Who gets the output of `run` as it arrives.
    pub(super) fn echo(&self, run: &Run<'_>) -> Option<&'static dyn Observer> {
        run.echo.then_some(self.options.observer)
    }

    /// `begin` is when the time limit of the whole run began, if it has one.
    pub(super) fn reason_to_stop(&self, begin: Option<Instant>) -> Option<End> {
        let limit = self.options.time_limit.filter(|limit| begin.is_some_and(|it| it.elapsed() >= *limit));
        self.is_interrupted().then_some(End::Interrupted).or(limit.map(End::TookTooLong))
    }

    /// Reruns the command unsplit if splitting may have changed the verdict. Returns the new outcome if the verdict
    /// differs.
    fn second_opinion(
        &self,
        parts: &[Part<'_>],
        outcomes: &[Outcome],
        folders: &Folders<'_>,
        run: &Run<'_>,
        begin: Instant,
    ) -> Result<Option<Outcome>, Error> {
        let options = &self.checker.settings.options;
        let done = Vec::from_iter(parts.iter().zip(outcomes));
        // A test can need what an earlier one leaves behind, or use the same file as another. Those of the labs do not.
        let is_lab = |outcome: &Outcome| outcome.files.iter().any(|file| Process::read(file.clone()).is_lab());
        let failed = done.iter().filter(|(_, outcome)| outcome.has_failed(options) && !is_lab(outcome));
        let suspects = BTreeSet::from_iter(failed.filter_map(|(part, _)| part.test.as_ref()));
        // `go test -timeout` applies to the sum of a package's tests.
        let is_late = !outcomes.iter().any(|outcome| outcome.has_failed(options))
            && done.chunk_by(|one, next| one.0.shares_binary(next.0)).any(|package| {
                let total = package.iter().map(|(_, outcome)| outcome.simulated_ns).fold(0, u64::saturating_add);
                package.len() > 1 && total >= ns(package[0].0.binary.timeout().unwrap_or(Duration::MAX))
            });
        if suspects.is_empty() && !is_late {
            return Ok(None);
        }
        let place = folders.create(parts.len())?;
        let whole = self.check(&place, self.simulate(&place, &Run { echo: false, spent: begin.elapsed(), ..*run })?)?;
        let failed = BTreeSet::from_iter(whole.failed_tests(options).map(|test| &test.name));
        let cleared = whole.tests.iter().find(|test| suspects.contains(&test.name) && !failed.contains(&test.name));
        let why = match cleared {
            _ if is_late => "together, the tests reach the -timeout of `go test`".into(),
            Some(test) if !matches!(whole.end, End::Interrupted | End::TookTooLong(_)) => {
                format!("{} fails only in a process of its own", test.name)
            }
            _ => return Ok(None),
        };
        self.options.observer.note(&format!("{why}, so the results are from one process per package, as with -j 1"));
        Ok(Some(whole))
    }
}

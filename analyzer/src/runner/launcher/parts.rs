//! Runs a simulated suite on several cores.
//!
//! A *part* is one process, which a worker runs and then checks: a test, or a package whose tests must stay together. The
//! parts depend only on the source and the command, and so the result does not depend on the number of workers.

pub(super) mod files;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use self::files::Folders;
use super::command::CommandTarget;
use crate::runner::Error;
use crate::runner::go::direct::Direct;
use crate::runner::outcome::Outcome;
use crate::runner::place::{self, Place};
use crate::runner::processes::Process;
use crate::runner::recording::{Missing, Unrecorded};
use crate::runner::supervisor::{End, ns};
use crate::runner::target::Run;

/// The environment variable with the number of a part, from 1. The recorder copies it to the trace.
const PART: &str = "PEERSCOPE_PART";

pub(super) struct Part<'l> {
    binary: &'l Direct,
    /// The number of that binary.
    number: usize,
    /// `None` for all tests of the package.
    test: Option<String>,
}

impl Part<'_> {
    fn shares_binary(&self, other: &Part<'_>) -> bool {
        self.number == other.number
    }
}

impl CommandTarget {
    /// Whether the source and the command allow some package's tests to run apart.
    pub(super) fn may_split(&self) -> bool {
        let is_direct = self.build.overlay.as_ref().is_some_and(|overlay| overlay.allows_direct(&self.session.command));
        self.session.options.simulate
            && is_direct
            && self.session.checker.packages.as_ref().is_some_and(|it| it.any_independent())
    }

    /// The parts in the order of `go test`; `None` if the command would start the same processes.
    pub(super) fn parts(&self) -> Option<Vec<Part<'_>>> {
        let (packages, mut parts) = (self.session.checker.packages.as_ref()?, Vec::new());
        for (number, binary) in self.build.binaries.iter().enumerate() {
            match packages.independent_tests(&binary.package).filter(|_| binary.can_narrow()) {
                Some(tests) => parts.extend(tests.into_iter().map(|test| Part { binary, number, test: Some(test) })),
                None => parts.push(Part { binary, number, test: None }),
            }
        }
        (parts.len() > self.build.binaries.len()).then_some(parts)
    }

    /// Runs and checks the parts, and leaves their files in `place` as if they were of one command.
    pub(super) fn run_parts(&self, parts: &[Part<'_>], place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        let (folders, begin) = (Folders::new(place, parts, self.session.echo(run))?, Instant::now());
        let mark = place::mark();
        let outcomes = self.session.run_each(parts.len(), run, Some(begin), |index| {
            let own = [(PART, (index + 1).to_string()), ("PEERSCOPE_RUN", mark.clone())];
            let (variables, place) = (&[run.variables, &own].concat(), folders.create(index)?);
            let (binary, test, spent) = (Some(parts[index].number), parts[index].test.as_deref(), begin.elapsed());
            let end = self.simulate(&place, &Run { binary, test, variables, spent, echo: false, ..*run })?;
            folders.add_output(index, end)?;
            self.check(&place, end, run)
        })?;
        let stop = self
            .session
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
        all.unrecorded.retain(|it| it.kind != Missing::NoMatch || all.tests.is_empty());
        self.list_left_out(&mut all);
        Ok(all)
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
        let options = &self.session.checker.settings.options;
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
        let whole =
            self.check(&place, self.simulate(&place, &Run { echo: false, spent: begin.elapsed(), ..*run })?, run)?;
        let failed = BTreeSet::from_iter(whole.failed_tests(options).map(|test| &test.name));
        let cleared = whole.tests.iter().find(|test| suspects.contains(&test.name) && !failed.contains(&test.name));
        let why = match cleared {
            _ if is_late => "together, the tests reach the -timeout of `go test`".into(),
            Some(test) if !matches!(whole.end, End::Interrupted | End::TookTooLong(_)) => {
                format!("{} fails only in a process of its own", test.name)
            }
            _ => return Ok(None),
        };
        self.session
            .options
            .observer
            .note(&format!("{why}, so the results are from one process per package, as with -j 1"));
        Ok(Some(whole))
    }
}

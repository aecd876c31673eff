//! Builds and searches one `go test` or `cargo test` command.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_explore::schedule::Date;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::go;
use peerscope_run::launcher::Launcher;
use peerscope_run::session::Options;
use peerscope_run::target::{Target, TestId};
use peerscope_search::compare::Comparison;
use peerscope_search::judge::account::{Account, Weight};
use peerscope_search::saved;
use peerscope_search::suite::focus::Focus;
use peerscope_search::suite::memory::Memory;
use peerscope_search::suite::{self, Suite};

use super::baseline::Gate;
use super::summary::Summary;
use super::{Args, Scenarios, accepted, open};
use crate::cli::versions::Base;
use crate::cli::{self, Exit, Failure, args, progress};

/// The default of `peerscope test`, so that a replay needs no option for it.
const STALL: Duration = Duration::from_secs(2);

/// Prints the results, and returns the exit status.
pub(super) type Report<'a> = &'a (dyn Fn(Summary) -> Result<Exit, Failure> + Sync);

pub(super) struct Part<'a> {
    pub(super) args: &'a Args,
    pub(super) command: Vec<OsString>,
    /// The options with which a replay gets to this command, if it is inside another.
    pub(super) inside: Vec<OsString>,
    pub(super) time: Duration,
    pub(super) seed: u64,
    pub(super) date: Date,
    pub(super) directory: PathBuf,
}

impl Part<'_> {
    /// Returns `None` if the command has no tests. If a check outlasts the time, it exits through `report`.
    pub(super) fn search(&self, report: Option<Report<'_>>) -> Result<Option<Summary>, Failure> {
        let options = [("--changed-since", &self.args.changed_since), ("--baseline", &self.args.baseline)];
        let given = options.into_iter().find_map(|(option, revision)| Some((option, revision.as_ref()?)));
        let reports = self.args.reports.iter().map(|(_, file)| file);
        let outputs = Vec::from_iter(reports.chain(&self.args.output).cloned());
        let base = given.map(|(option, revision)| Base::new(revision, option, &outputs)).transpose()?;
        if self.args.changed_since.is_some() && base.as_ref().is_some_and(Base::is_unchanged) {
            let mut gaps = Account::default();
            gaps.add(Weight::NotAsked, "any test, because no file has changed");
            return Ok(Some(Summary { seed: self.seed, gaps, ..Summary::default() }));
        }
        let mut launcher = self.build(&self.command)?;
        let summary = self.search_and_compare(&mut launcher, base, report);
        launcher.release();
        summary?.map(|summary| self.save(summary)).transpose()
    }

    fn search_and_compare(
        &self,
        launcher: &mut Launcher,
        base: Option<Base>,
        report: Option<Report<'_>>,
    ) -> Result<Option<Summary>, Failure> {
        // A file may have been edited before the build has read it.
        let base = base.map(|base| base.refreshed()).transpose()?;
        let Some(mut summary) = self.search_built(launcher, base.as_ref(), report)? else { return Ok(None) };
        if let Some(base) = &base {
            let build = |command: &[OsString]| self.build(command);
            let gate = Gate { base, comparison: self.comparison()?, command: &self.command, build: &build };
            gate.mark(&mut summary, launcher)?;
            let _ = fs::remove_dir_all(&gate.comparison.directory);
        }
        Ok(Some(summary))
    }

    fn search_built(
        &self,
        launcher: &mut Launcher,
        base: Option<&Base>,
        report: Option<Report<'_>>,
    ) -> Result<Option<Summary>, Failure> {
        let broken = launcher.prepare_search();
        let args = self.args;
        let target = launcher.target();
        let session = launcher.session();
        let selects_all = session.checker.packages.as_ref().is_some_and(|it| it.selects_all());
        let is_lab = session.checker.packages.as_ref().is_some_and(|it| it.is_lab() && it.has_filter());
        // A shard does not see which of the course's tests pass.
        let is_automatic = args.scenarios == Scenarios::Auto && args.shard.is_none();
        let is_only = args.scenarios == Scenarios::Only;
        let mut tests = target.tests()?;
        let has_no_filter = if session.is_go() { selects_all } else { !leaves_out_scenarios(&self.command, &tests) };
        if selects_all || is_only {
            tests.extend(target.scenarios());
        }
        let is_sharded_lab =
            args.scenarios == Scenarios::Auto && args.shard.is_some() && tests.iter().any(TestId::is_scenario);
        tests.retain(|test| is_automatic || test.is_scenario() == is_only);
        // A failure in real time is not repeatable, so it cannot be looked for in another revision either.
        let has_plain_runs = args.runs.is_none() && base.is_none() && args.scenarios != Scenarios::Only;
        if has_plain_runs || tests.is_empty() && !is_only {
            tests.extend(target.doc_tests());
        }
        let has_only_doc_tests = matches!(&tests[..], [only] if only.is_doc_tests()) && args.shard.is_none();
        let lacks_doc_tests = !is_only && target.doc_tests().is_some_and(|all| !tests.contains(&all));
        if tests.is_empty() && broken.is_empty() && !session.is_interrupted() {
            return Ok(None);
        }
        let root = session.source_root().unwrap_or(Path::new("."));
        let gate = base.filter(|_| args.changed_since.is_some());
        let unconcerned = gate.map_or(0, |base| remove_unconcerned(&mut tests, target, &base.changed_files()));
        let focus = gate.map(|base| Focus::new(&base.change(root)));
        focus.iter().for_each(|focus| tests.sort_by_key(|test| focus.of_name(test)));
        let own = Vec::from_iter(session.checks().thresholds.custom().iter().map(|rule| rule.summary()));
        let rules = (args.pause.pause, &args.faults.faults, &session.options.repeated, own);
        let memory = if args.seed.is_none() { Memory::load(target, &tests, rules) } else { Memory::default() };
        let accepted = saved::accepted(session)?;
        let tests = part_of(tests, args.shard);
        let open =
            if args.seed.is_none() { open::failures(target, &tests, &args.key_of_faults())? } else { Vec::new() };
        let mut saved = [saved::find(session)?, accepted.clone(), open.clone()].concat();
        saved.retain(|it| it.schedule.is_simulated);
        let options = suite::Options {
            time: self.time,
            first_runs: if args.time.is_none() { tuning::ALL_FIRST_RUNS } else { Duration::ZERO },
            memory,
            // Whether a failure is old shows only after the search.
            on_failure: base.is_none().then(|| open::announcer(session, &open, &accepted)),
            accepted: saved::aims(&accepted, session),
            workers: self.workers(),
            most_runs: args.runs.map_or(u64::MAX, |runs| runs as u64),
            has_plain_runs,
            separates_race: is_lab && args.runs.is_none() && self.command.iter().any(|word| word == "-race"),
            // A known failure must stay a failure, or it could not be recognized.
            leaves_out_stubs: !session.is_go() && base.is_none() && !args.accept,
            asks_for_scenarios: is_only || is_automatic && has_no_filter,
            until_failure: args.until_failure,
            seed: self.seed,
            pause: args.pause.pause,
            faults: args.faults.faults.clone(),
            focus,
            directory: self.directory.clone(),
        };
        let suite = Suite::new(target, tests, &saved, options);
        let summarize = || {
            suite.remember();
            let mut summary = Summary::new(&suite, launcher, self.seed)?;
            summary.unconcerned = unconcerned;
            summary.tried = open.iter().filter_map(|it| it.bug).collect();
            summary.gaps.add_lesser(launcher.gaps_from_edits());
            if is_sharded_lab {
                let text = "the scenarios, which `--shard` leaves out; add a job with `--scenarios only`";
                summary.gaps.add(Weight::Lesser, text);
            }
            if lacks_doc_tests {
                summary.gaps.add(Weight::Lesser, "doc tests; `cargo test --doc` runs them");
            }
            summary.time_for_more /= self.workers() as u32;
            summary
                .errors
                .extend(broken.iter().map(|(package, message)| format!("{package} does not compile: {message}")));
            accepted::mark(&mut summary, &accepted, target);
            Ok(summary)
        };
        let on_overdue = || {
            // Waiting for the check would take an unknown time. A comparison with the old version has to.
            if let Some(report) = report
                && (base.is_none() || session.is_interrupted())
            {
                progress::hide();
                let exit = summarize().and_then(|summary| self.save(summary)).and_then(report);
                std::process::exit(exit.inspect_err(cli::complain).unwrap_or(Exit::Unusable).status().into())
            }
        };
        progress::shown(|| self.status(&suite), || suite.search(&on_overdue))?;
        let mut summary = summarize()?;
        super::stories::add(&mut summary, launcher, args.values);
        // Only a run shows whether the filter matches any doc test.
        Ok(Some(summary).filter(|it| !(has_only_doc_tests && it.tests.is_empty())))
    }

    fn status(&self, suite: &Suite<'_>) -> String {
        let phase = match suite.left() {
            Some(left) => {
                format!("searching, {} of {} s", self.time.saturating_sub(left).as_secs(), self.time.as_secs())
            }
            None => format!("running each test once, {} s", suite.elapsed().as_secs()),
        };
        let state = suite.state();
        let runs: u64 = state.tests.iter().map(|test| test.verdict().runs).sum();
        let failed = state.tests.iter().filter(|test| test.result().is_failure()).count();
        format!("{phase}; runs: {runs}; tests that failed: {failed}")
    }

    /// Carries out `--save` and `--accept`.
    fn save(&self, mut summary: Summary) -> Result<Summary, Failure> {
        let failures = summary.tests.iter().flat_map(|test| test.new_failures());
        for found in failures.filter(|found| self.args.save && found.saved.is_simulated) {
            saved::save(summary.root(), &found.saved, progress::STDERR)?;
        }
        if self.args.accept {
            accepted::accept_all(&mut summary)?;
        }
        Ok(summary)
    }

    fn workers(&self) -> usize {
        self.args.jobs.unwrap_or_else(args::cores)
    }

    fn comparison(&self) -> Result<Comparison, Failure> {
        Ok(Comparison {
            time: self.time,
            used: Duration::ZERO,
            workers: self.workers(),
            most_runs: self.args.runs.unwrap_or(usize::MAX),
            seed: self.seed,
            pause: self.args.pause.pause,
            faults: self.args.faults.faults.clone(),
            directory: std::path::absolute(self.directory.join("old")).map_err(Failure::at(&self.directory))?,
        })
    }

    /// Builds the tests in the working directory.
    fn build(&self, command: &[OsString]) -> Result<Launcher, Failure> {
        let Args { go, selection, .. } = self.args;
        let command = args::launch::without_reports(command);
        let mut settings = selection.clone().settings()?;
        settings.options.predict |= go.project(&command).is_none();
        let options = Options {
            stall: STALL,
            time_limit: None,
            first: None,
            simulate: !go::map_reduce::is_command(&command),
            date: self.date,
            repeated: [selection.words(), self.inside.clone()].concat(),
            runs_doc_tests: false,
            observer: progress::STDERR,
        };
        let mut launcher = Launcher::keeping_source(command, go.instrument(), settings, options)?;
        launcher.prepare_search();
        // `go run` shows only in its first run whether it builds.
        let is_known =
            (go::is_test(&self.command) || !launcher.session().is_go()) && !launcher.session().is_interrupted();
        match is_known.then(|| launcher.build_failure()).transpose()?.flatten() {
            Some(messages) => {
                launcher.release();
                Err(Failure::Build(messages))
            }
            None => Ok(launcher),
        }
    }
}

/// Whether a Cargo command has a filter that would not select the scenarios of a lab. `tests` are those that it selects.
fn leaves_out_scenarios(command: &[OsString], tests: &[TestId]) -> bool {
    // The name of Raft's scenario is the end of this one.
    let scenario = "kvraft::tests::peerscope_scenario";
    let is_filter = |word: &&str| tests.iter().any(|test| test.name.as_ref().is_some_and(|name| name.contains(word)));
    let words = command.iter().skip(2).filter_map(|word| word.to_str());
    let filters = Vec::from_iter(words.filter(is_filter));
    !filters.is_empty() && !filters.iter().any(|filter| scenario.contains(filter))
}

/// Removes the tests that depend on none of the `changed` files, and returns their number.
fn remove_unconcerned(tests: &mut Vec<TestId>, target: &dyn Target, changed: &[PathBuf]) -> usize {
    let mut binaries = BTreeSet::from_iter(tests.iter().filter_map(|test| test.binary));
    binaries.retain(|binary| !target.may_use(*binary, changed));
    tests.extract_if(.., |test| test.binary.is_some_and(|it| binaries.contains(&it))).count()
}

/// Neighbors in a suite tend to take equally long, so the shards take turns.
fn part_of(tests: Vec<TestId>, shard: Option<(usize, usize)>) -> Vec<TestId> {
    let (index, count) = shard.unwrap_or((1, 1));
    tests.into_iter().skip(index - 1).step_by(count).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_leaves_out_the_scenarios_unless_it_matches_their_name() {
        let tests = [TestId { binary: None, package: "raft".into(), name: Some("raft::tests::test_backup_2b".into()) }];
        for (arguments, expected) in [("--release", false), ("-p raft", false), ("raft::tests", false), ("2b", true)] {
            let command = Vec::from_iter(["cargo", "test"].into_iter().chain(arguments.split(' ')).map(OsString::from));
            assert_eq!(leaves_out_scenarios(&command, &tests), expected, "{arguments}");
        }
    }
}

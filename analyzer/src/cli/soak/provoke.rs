//! One provoked run: executes a plan, decides whether a failure is the program's, and shrinks it.

use std::fs;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use peerscope_analyzer::explore::plan::{self, Delay, Rule};
use peerscope_analyzer::explore::steering::{Steering, Strategy};
use peerscope_analyzer::explore::{fairness, shrink};
use peerscope_analyzer::report::escape::{Escaped, clip};
use peerscope_analyzer::report::{FindingNote, Report};
use serde::{Deserialize, Serialize};

use super::causes::{self, Cause};
use super::journal::unusable;
use super::schedules::{self, SCHEDULE};
use crate::cli::Failure;
use crate::cli::launch::launcher::{Launcher, Run};
use crate::cli::launch::outcome::Outcome;
use crate::cli::launch::place::Place;
use crate::cli::launch::private;
use crate::cli::launch::simulation::replay::{MADSIM_SEED, Replay};
use crate::cli::launch::supervisor::End;
use crate::collections::BTreeSet;

/// The budget for shrinking one failure.
const SHRINK_RUNS: usize = 100;
const SHRINK_TIME: Duration = Duration::from_secs(30);
/// How often a plan is repeated in real time, within the same time again.
const REPETITIONS: usize = 5;

const NOTHING_TO_DELAY: &str = "--provoke has nothing to delay, because the command recorded no trace; in Rust, use the \
    locks, channels and tasks of the peerscope crate; add `--go always` if the command builds Go code";

/// What the delays of a run did. It is part of the journal.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Provocation {
    /// The number of delays, before shrinking.
    pub(crate) injected: usize,
    /// A failure that the delays caused, which does not count.
    pub(crate) excused: Option<String>,
    /// Of a failure: the number of delays in its schedule, and the first of them in words.
    pub(crate) needed: usize,
    pub(crate) delays: Vec<String>,
    pub(crate) shrunk: bool,
    /// In real time: in how many of how many runs the schedule caused the failure again.
    pub(crate) reproduced: Option<(usize, usize)>,
}

impl Provocation {
    /// Writes the delays that a failure needs.
    pub(crate) fn write(&self, out: &mut dyn Write, indent: &str) -> io::Result<()> {
        if self.needed == 0 {
            writeln!(out, "{indent}fails with no delay at all")?;
        }
        for (index, delay) in self.delays.iter().enumerate() {
            writeln!(out, "{indent}{} {}", if index == 0 { "fails when" } else { "       and" }, Escaped(delay))?;
        }
        if self.needed > self.delays.len() {
            writeln!(out, "{indent}       and {} more", self.needed - self.delays.len())?;
        }
        if let Some((failed, all)) = self.reproduced {
            writeln!(out, "{indent}in real time, this failed again in {failed} of {all} runs")?;
        }
        Ok(())
    }
}

/// The result of a provoked run.
#[derive(Default)]
pub(crate) struct Verdict {
    /// Why it failed, if that counts.
    pub(super) failure: Option<(Cause, String)>,
    /// How to repeat that failure; `None` without one.
    pub(crate) replay: Option<Replay>,
    pub(crate) provocation: Provocation,
}

/// One execution of a plan.
struct Trial {
    place: Place,
    outcome: Outcome,
    /// Why it failed, if that counts.
    failure: Option<(Cause, String)>,
    /// The test of that failure.
    test: Option<String>,
    excused: Option<String>,
    rules: Vec<Rule>,
    delays: Vec<Delay>,
}

impl Trial {
    fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    fn cause(&self) -> Option<&Cause> {
        self.failure.as_ref().map(|(cause, _)| cause)
    }

    fn fired_rules(&self) -> Vec<Rule> {
        let fired: BTreeSet<_> = self.delays.iter().map(|delay| delay.rule).collect();
        fired.into_iter().filter_map(|index| self.rules.get(index).cloned()).collect()
    }

    fn exact_rules(&self) -> Vec<Rule> {
        self.delays.iter().map(|delay| delay.exact.clone()).collect()
    }
}

/// What the runs of one search share.
pub(crate) struct Provoker {
    steering: Mutex<Steering>,
    /// Only the first failure of each cause is shrunk.
    shrunk: Mutex<BTreeSet<Cause>>,
}

/// The executions of one run, which replace each other in its directory.
struct Attempts<'a> {
    provoker: &'a Provoker,
    launcher: &'a Launcher,
    folder: &'a Path,
    run: &'a Run<'a>,
    seed: u64,
    /// The only test to run, once the failure is known not to need the others.
    only: Option<String>,
}

impl Provoker {
    pub(crate) fn new(strategy: Strategy) -> Provoker {
        Provoker { steering: Mutex::new(Steering::new(strategy)), shrunk: Mutex::default() }
    }

    /// Executes `run` with delays in the empty directory `folder`, and leaves the execution that it returns there.
    pub(crate) fn run(
        &self,
        launcher: &Launcher,
        folder: &Path,
        run: &Run<'_>,
        seed: u64,
    ) -> Result<(Outcome, Verdict), Failure> {
        let mut attempts = Attempts { provoker: self, launcher, folder, run, seed, only: None };
        let rules = self.steering.lock().unwrap_or_else(PoisonError::into_inner).plan(seed);
        let mut trial = attempts.execute(rules, true)?;
        let Outcome { end, reports, unreadable, unrecorded, .. } = &trial.outcome;
        if *end == End::Status(0)
            && reports.is_empty()
            && unreadable.is_none()
            && unrecorded.is_empty()
            && !launcher.is_go()
        {
            let _ = fs::remove_dir_all(folder);
            return Err(Failure::Input(NOTHING_TO_DELAY.into()));
        }
        let mut note = Provocation { injected: trial.delays.len(), ..Provocation::default() };
        if trial.excused.is_some() && launcher.is_simulated() {
            attempts.control(&mut trial)?;
        }
        note.excused = trial.excused.clone();
        let Some(cause) = trial.cause().filter(|_| trial.outcome.end != End::Interrupted).cloned() else {
            return Ok((trial.outcome, Verdict { provocation: note, ..Verdict::default() }));
        };
        note.shrunk = self.shrunk.lock().unwrap_or_else(PoisonError::into_inner).insert(cause.clone());
        if note.shrunk {
            attempts.narrow(&mut trial, &cause)?;
            attempts.shrink(&mut trial, &cause)?;
        }
        let rules = if launcher.is_simulated() { trial.exact_rules() } else { trial.fired_rules() };
        let mut options = Vec::new();
        if !rules.is_empty() {
            options = vec!["--schedule".into(), folder.join(SCHEDULE).into()];
            schedules::save(folder, seed, &rules, launcher)?;
            if note.shrunk && !launcher.is_simulated() {
                note.reproduced = attempts.repeat(&mut trial, &rules)?;
            }
        }
        note.needed = rules.len();
        note.delays = rules.iter().take(5).map(Rule::to_string).collect();
        let replay = match note.shrunk && launcher.is_simulated() {
            true => attempts.with_plan(&rules, |run| {
                Replay::verified(launcher, run, (&trial.place, &trial.outcome), None, &options)
            })?,
            false => Replay::new(launcher, &Run { test: attempts.only.as_deref(), ..*run }, &trial.outcome, &options),
        };
        Ok((trial.outcome, Verdict { failure: trial.failure, replay: Some(replay), provocation: note }))
    }
}

impl Attempts<'_> {
    fn with_plan<R>(&self, rules: &[Rule], work: impl FnOnce(&Run<'_>) -> Result<R, Failure>) -> Result<R, Failure> {
        let mut variables = [self.run.variables, &[schedules::install(self.folder, self.seed, rules)?]].concat();
        // Under madsim nothing is delayed, and the seed chooses the interleaving. Its default changes only once a second.
        variables.extend(std::env::var_os(MADSIM_SEED).is_none().then(|| (MADSIM_SEED, self.seed.to_string())));
        work(&Run { variables: &variables, test: self.only.as_deref(), ..*self.run })
    }

    fn execute(&self, rules: Vec<Rule>, learn: bool) -> Result<Trial, Failure> {
        let place = Place::new(Some(self.folder), Path::new("")).map_err(Failure::Input)?;
        let outcome = self.with_plan(&rules, |run| self.launcher.run(&place, run))?;
        let is_hung = matches!(outcome.end, End::Hung(_));
        let options = &self.launcher.checker().settings.options;
        let (mut counted, mut delays, mut excused) = (Report::default(), Vec::new(), None);
        for report in &outcome.reports {
            let mut report = report.clone();
            if let Some(trace) = schedules::trace_of(&report) {
                let own = plan::delays(&trace);
                if learn {
                    self.provoker.steering.lock().unwrap_or_else(PoisonError::into_inner).learn(&trace, &report, &own);
                }
                let fails =
                    |it: &FindingNote| Report { findings: vec![it.clone()], ..Report::default() }.fails(options);
                let is_excused = |it: &mut FindingNote| {
                    let is_certain = is_hung && it.detector != "test-failed";
                    !own.is_empty() && !is_certain && fails(it) && fairness::is_excused(&trace, it)
                };
                let removed: Vec<_> = report.findings.extract_if(.., is_excused).collect();
                excused = excused.or(removed.first().map(|finding| clip(&finding.title, 200).into_owned()));
                delays.extend(own);
            }
            counted.append(report);
        }
        if matches!(outcome.end, End::TookTooLong(_)) && !delays.is_empty() {
            excused.get_or_insert(outcome.end.to_string());
        }
        excused.take_if(|_| counted.fails(options) || is_hung);
        let test = counted.first_failure(options).and_then(|finding| finding.test.clone());
        let failure = causes::of(outcome.end, Some(Ok(counted)), options).filter(|_| excused.is_none());
        Ok(Trial { place, outcome, failure, test, excused, rules, delays })
    }

    /// Executes `rules`. If the result is wanted, it replaces `best` and its files.
    fn replace(&self, best: &mut Trial, rules: &[Rule], is_wanted: impl Fn(&Trial) -> bool) -> Result<bool, Failure> {
        let (aside, unusable) = (self.folder.join("previous"), unusable(self.folder));
        let entries = |folder: &Path| -> io::Result<Vec<_>> {
            fs::read_dir(folder)?.filter(|entry| !entry.as_ref().is_ok_and(|it| it.path() == aside)).collect()
        };
        let transfer = |from: &Path, to: &Path| {
            entries(from)?.iter().try_for_each(|entry| fs::rename(entry.path(), to.join(entry.file_name())))
        };
        private::create_dir_all(&aside).and_then(|()| transfer(self.folder, &aside)).map_err(unusable)?;
        let trial = self.execute(rules.to_vec(), false);
        let trial = trial.map(|it| Some(it).filter(|it| it.outcome.end != End::Interrupted && is_wanted(it)));
        if !matches!(trial, Ok(Some(_))) {
            for path in entries(self.folder).map_err(unusable)?.iter().map(fs::DirEntry::path) {
                fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path)).map_err(unusable)?;
            }
            transfer(&aside, self.folder).map_err(unusable)?;
        }
        fs::remove_dir_all(&aside).map_err(unusable)?;
        Ok(trial?.map(|trial| *best = trial).is_some())
    }

    /// Repeats the tests whose failure was excused without delays. They are no excuse if the same seed still fails.
    fn control(&mut self, best: &mut Trial) -> Result<(), Failure> {
        let failed = best.outcome.failed_tests(&self.launcher.checker().settings.options);
        let mut names: BTreeSet<_> = failed.map(|test| Some(test.name.clone())).collect();
        if names.is_empty() || names.len() > 3 || best.outcome.tests.len() == 1 {
            names = BTreeSet::from_iter([None]);
        }
        for name in names {
            self.only = name;
            if self.replace(best, &[], Trial::has_failed)? {
                break;
            }
        }
        Ok(())
    }

    /// Leaves out the other tests and their rules, if the failure remains.
    fn narrow(&mut self, best: &mut Trial, cause: &Cause) -> Result<(), Failure> {
        let tests = &best.outcome.tests;
        let Some(failed) = tests.iter().find(|test| Some(&test.id) == best.test.as_ref()) else { return Ok(()) };
        if tests.iter().any(|other| other.name != failed.name) {
            self.only = Some(failed.name.clone());
            let mut own = best.fired_rules();
            own.retain(|rule| rule.test.is_none() || rule.test == best.test);
            if !self.replace(best, &own, |trial| trial.cause() == Some(cause))? {
                self.only = None;
            }
        }
        Ok(())
    }

    /// Removes whole rules, then single delays. Only in a simulation does an arrival keep its number.
    fn shrink(&self, best: &mut Trial, cause: &Cause) -> Result<(), Failure> {
        let (begin, mut runs, mut error) = (Instant::now(), 0, None);
        let mut fails = |best: &mut Trial, rules: &[Rule]| {
            runs += 1;
            if runs > SHRINK_RUNS || runs > 2 && begin.elapsed() > SHRINK_TIME || self.launcher.is_interrupted() {
                return None;
            }
            self.replace(best, rules, |trial| trial.cause() == Some(cause)).map_err(|it| error = Some(it)).ok()
        };
        if !best.delays.is_empty() && fails(best, &[]) == Some(false) {
            shrink::minimize(best.fired_rules(), |rules| fails(best, rules));
            if self.launcher.is_simulated() {
                shrink::minimize(best.exact_rules(), |rules| fails(best, rules));
            }
        }
        error.map_or(Ok(()), Err)
    }

    /// Counts how often `rules` cause the failure of `best` again.
    fn repeat(&self, best: &mut Trial, rules: &[Rule]) -> Result<Option<(usize, usize)>, Failure> {
        let (begin, cause) = (Instant::now(), best.cause().cloned());
        let (failed, mut all) = (std::cell::Cell::new(0), 0);
        while all < REPETITIONS && (all < 2 || begin.elapsed() < SHRINK_TIME) && !self.launcher.is_interrupted() {
            self.replace(best, rules, |trial| {
                failed.set(failed.get() + usize::from(trial.cause() == cause.as_ref()));
                false
            })?;
            all += usize::from(!self.launcher.is_interrupted());
        }
        Ok((all > 0).then_some((failed.get(), all)))
    }
}

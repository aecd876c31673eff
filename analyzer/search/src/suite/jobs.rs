//! Turns the next step of a test into a run, with its seed, plan and limits.

use std::hash::BuildHasher;
use std::time::Duration;

use peerscope_explore::choices;
use peerscope_explore::plan::Injection;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::target::{Allowance, Run, Subtests};
use rustc_hash::FxBuildHasher;

use super::Suite;
use super::focus::Relation;
use super::step::Step;
use super::test::{Role, Searched};
use crate::campaign::{Job, Plan, Sought};
use crate::judge::history::Opinion;

/// Returns where the seeds of `test` begin. Subtests often run the same code, and would otherwise all have the same runs.
fn own_seeds(test: &Searched) -> u64 {
    if test.is_subtest() { FxBuildHasher.hash_one(&test.id.name) % 1_000_000 } else { 0 }
}

impl Suite<'_> {
    pub(super) fn job(&self, test: &mut Searched, step: Step, limit: Duration, number: usize) -> Job {
        let first = self.options.seed;
        let (seed, injections) = match step {
            Step::Search => {
                test.position += 1;
                let seed = first.wrapping_add(own_seeds(test) + test.position);
                match test.is_scenario() {
                    true => (seed, test.provoker.search().plan_for_scenario(test.position, seed)),
                    false => (seed, test.provoker.plan(test.position, seed)),
                }
            }
            Step::Repeat if self.target.session().options.simulate => {
                test.position += 1;
                let (seed, pause_ns) = (first.wrapping_add(test.position), test.provoker.judge.policy.pause_ns());
                (seed, test.provoker.search().plan_in_real_time(test.position, seed, pause_ns))
            }
            Step::Saved(index) => (self.saved[index].seed, self.saved[index].exact()),
            Step::Near(index, _) => {
                let seed = first.wrapping_add(number as u64);
                let plan = test.provoker.search().plan_around(&self.saved[index], seed, seed);
                (seed, plan.into_iter().chain(choices::all(seed)).collect())
            }
            Step::Again(index) if index < test.ledger.failures.len() => {
                (test.ledger.failures[index].run.seed.unwrap_or(first), test.ledger.failures[index].origin.clone())
            }
            Step::Beside(index) => (test.beside[index].seed, test.beside[index].plan.clone()),
            Step::Suspected => test.suspected.take().unwrap_or((first, Vec::new())),
            Step::Overlong => test.overlong.clone().unwrap_or((first, Vec::new())),
            Step::First => {
                // A census reports the lines that the test reaches.
                let census = (test.relation == Relation::Unknown).then(Injection::census);
                (first, choices::all(first).into_iter().chain(census).collect())
            }
            _ => (first, Vec::new()),
        };
        let failure = if let Step::Saved(index) | Step::Near(index, _) = step {
            self.saved[index].failure.as_ref()
        } else {
            None
        };
        let opinion = if let Step::Opinion(opinion) = step { Some(opinion) } else { None };
        let is_opinion = opinion.is_some();
        let each = if is_opinion { self.options.time.mul_f64(tuning::OPINION_SHARE).max(limit) } else { limit };
        let each = if test.is_scenario() { each.max(tuning::SCENARIO_OUTLIER) } else { each };
        let run = Run {
            seed: Some(seed).filter(|_| step != Step::Repeat),
            date: match step {
                Step::Saved(index) => Some(self.saved[index].date),
                Step::Again(index) => test.ledger.failures.get(index).and_then(|it| it.run.date),
                Step::Beside(index) => test.beside[index].date,
                _ => None,
            },
            binary: test.id.binary,
            keeps_tmpdir: step == Step::Repeat && test.keeps_tmpdir(),
            without_race: self.options.separates_race && test.role != Role::Race,
            shuffle: failure.and_then(|it| it.shuffle),
            allowance: Some(Allowance { each, until: self.stop() }),
            subtests: match step {
                Step::First => Subtests::RunAndList,
                Step::List => Subtests::List,
                _ => Subtests::Run,
            },
            ..Run::default()
        };
        let run = opinion.map_or(run, |opinion| opinion.run(&run, &test.history));
        let id = if opinion == Some(Opinion::InGroup) { test.id.parent() } else { Some(test.id.clone()) };
        let name = id.and_then(|id| id.name);
        let plan = match step {
            // These must differ from the first run in nothing but the other tests.
            Step::Opinion(Opinion::Again | Opinion::InGroup) => {
                Some(Plan::new(self.new_provoker().screening().into(), seed, choices::all(first)))
            }
            Step::Opinion(_) | Step::List => None,
            _ if test.id.is_doc_tests() => None,
            _ => Some(Plan { provoker: test.provoker.clone(), seed, injections, sought: self.sought(test, step) }),
        };
        let folder = self.options.directory.join(number.to_string());
        let others = failure.map_or(Vec::new(), |it| it.others.clone());
        Job { folder, run, test: name, others, plan }
    }

    fn sought(&self, test: &Searched, step: Step) -> Option<Sought> {
        match step {
            Step::Saved(index) | Step::Near(index, _) => Some(Sought::Known(self.saved[index].clone().into())),
            Step::Again(index) => Some(Sought::Cause(test.ledger.failures.get(index)?.verdict.root_cause()?.clone())),
            Step::Beside(index) => Some(Sought::Cause(test.beside[index].cause.clone())),
            _ => None,
        }
    }
}

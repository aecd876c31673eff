//! Turns the next kind of run of a test into a job, with its seed, plan and limits.

use std::hash::BuildHasher;
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_explore::choices;
use peerscope_explore::plan::Injection;
use peerscope_explore::schedule::Date;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::target::{Allowance, Run, Subtests};
use rustc_hash::FxBuildHasher;

use super::context::Context;
use super::focus::Relation;
use super::kind::RunKind;
use super::test::{Recipe, Role, Searched};
use crate::campaign::{Job, Plan, Sought};
use crate::judge::history::Opinion;
use crate::provoker::known::KnownBugs;
use crate::provoker::{Handling, Timing};

/// The seeds of a subtest begin less than this far from the seed of the search.
const SPREAD_OF_SEEDS: u64 = 1_000_000;

/// Returns the job for a run of `test`, which is set aside after `limit`. The `number` of the run names its folder.
pub(super) fn job(context: &Context<'_>, test: &mut Searched, kind: RunKind, limit: Duration, number: usize) -> Job {
    let recipe = take_recipe(context, test, kind, number);
    let mut run = Run {
        // A run without a seed is in real time.
        seed: if kind == RunKind::Repeat { None } else { Some(recipe.seed) },
        date: date(context, test, kind),
        binary: test.id.binary,
        keeps_tmpdir: kind == RunKind::Repeat && test.keeps_tmpdir(),
        without_race: context.options.separates_race && test.role != Role::Race,
        allowance: Some(allowance(context, test, kind, limit)),
        subtests: match kind {
            RunKind::First => Subtests::RunAndList,
            RunKind::List => Subtests::List,
            _ => Subtests::Run,
        },
        ..Run::default()
    };

    // A saved failure may need the tests that ran with it, in the same order.
    let mut others = Vec::new();
    if let Some(failure) = saved_aim(context, kind).and_then(|aim| aim.failure.as_ref()) {
        run.shuffle = failure.shuffle;
        others = failure.others.clone();
    }
    if let RunKind::Opinion(opinion) = kind {
        run = opinion.run(&run, &test.history);
    }

    // This second opinion runs the test among the others: by its parent's name, or by none for the whole package.
    let name = match kind {
        RunKind::Opinion(Opinion::InGroup) => test.id.parent().and_then(|parent| parent.name),
        _ => test.id.name.clone(),
    };
    let plan = plan(context, test, kind, recipe, limit);
    let folder = context.options.directory.join(number.to_string());
    Job { folder, run, test: name, others, plan }
}

/// Returns the seed and the injections of the run with this `number`. A new search run moves `test` on in its stages.
fn take_recipe(context: &Context<'_>, test: &mut Searched, kind: RunKind, number: usize) -> Recipe {
    let first_seed = context.options.seed;
    let undisturbed = Recipe { seed: first_seed, injections: Vec::new() };
    match kind {
        RunKind::First => first_recipe(test, first_seed),
        RunKind::Search => next_simulated(test, first_seed),
        RunKind::Repeat if context.simulates() => next_in_real_time(test, first_seed),
        RunKind::Saved(index) => {
            let aim = &context.saved[index];
            Recipe { seed: aim.seed, injections: aim.exact() }
        }
        // A directed run has a new seed, and holds up tasks at the lines of the saved failure.
        RunKind::Near(index, _) => {
            let seed = first_seed.wrapping_add(number as u64);
            let mut injections = test.provoker.search().plan_around(&context.saved[index], seed, seed);
            injections.extend(choices::all(seed));
            Recipe { seed, injections }
        }
        // The remaining kinds with a recipe of their own repeat an earlier run.
        RunKind::Again(index) => match test.ledger.failures.get(index) {
            Some(done) => Recipe { seed: done.run.seed.unwrap_or(first_seed), injections: done.origin.clone() },
            None => undisturbed,
        },
        RunKind::Beside(index) => test.beside[index].recipe.clone(),
        RunKind::Suspected => test.suspected.take().unwrap_or(undisturbed),
        RunKind::Overlong => test.overlong.clone().unwrap_or(undisturbed),
        _ => undisturbed,
    }
}

/// Returns the recipe of the first run of `test`, which has no preemptions and no delays.
fn first_recipe(test: &Searched, seed: u64) -> Recipe {
    let mut injections = choices::all(seed);
    // A census reports the lines that the test reaches, which show whether it runs changed code.
    if test.relation == Relation::Unknown {
        injections.push(Injection::census());
    }
    Recipe { seed, injections }
}

/// Moves `test` on in the stages of its search, and returns the recipe of a simulated run there.
fn next_simulated(test: &mut Searched, first_seed: u64) -> Recipe {
    test.position += 1;
    let seed = first_seed.wrapping_add(seed_offset(test) + test.position);
    let injections = if test.is_scenario() {
        test.provoker.search().plan_for_scenario(test.position, seed)
    } else {
        test.provoker.plan(test.position, seed)
    };
    Recipe { seed, injections }
}

/// Moves `test` on in the stages of its search, and returns the recipe of a run in real time there.
fn next_in_real_time(test: &mut Searched, first_seed: u64) -> Recipe {
    test.position += 1;
    let seed = first_seed.wrapping_add(test.position);
    let pause_ns = test.provoker.judge.pause_ns;
    let injections = test.provoker.search().plan_in_real_time(test.position, seed, pause_ns);
    Recipe { seed, injections }
}

/// Returns where the seeds of `test` begin. Subtests often run the same code, and would otherwise all have the same runs.
fn seed_offset(test: &Searched) -> u64 {
    if test.is_subtest() { FxBuildHasher.hash_one(&test.id.name) % SPREAD_OF_SEEDS } else { 0 }
}

/// Returns the saved failure that a run of this kind tries to reach, if it does.
fn saved_aim<'c>(context: &'c Context<'_>, kind: RunKind) -> Option<&'c Aim> {
    match kind {
        RunKind::Saved(index) | RunKind::Near(index, _) => Some(&context.saved[index]),
        _ => None,
    }
}

/// Returns the simulated date of the run that this one repeats, if it repeats one.
fn date(context: &Context<'_>, test: &Searched, kind: RunKind) -> Option<Date> {
    match kind {
        RunKind::Saved(index) => Some(context.saved[index].date),
        RunKind::Again(index) => test.ledger.failures.get(index)?.run.date,
        RunKind::Beside(index) => test.beside[index].date,
        _ => None,
    }
}

/// Returns how long a run may take before it is set aside. Some get more than the usual `limit`.
fn allowance(context: &Context<'_>, test: &Searched, kind: RunKind, limit: Duration) -> Allowance {
    let mut each = limit;
    // A second opinion can need all tests of a package, or real time.
    if matches!(kind, RunKind::Opinion(_)) {
        each = each.max(context.part_of_time(tuning::OPINION_SHARE));
    }
    // A scenario ends by itself, and one that takes long has often found a livelock.
    if test.is_scenario() {
        each = each.max(tuning::SCENARIO_OUTLIER);
        // Only its end proves that. Once the search is not clean anyway, other scenarios are the better use of the time.
        if test.ledger.failures.is_empty() && !test.history.may_hang {
            each = each.max(context.clock.left().mul_f64(tuning::SLOW_SCENARIO_SHARE));
        }
    }
    Allowance { each, until: context.clock.stop() }
}

/// Returns the plan that executes `recipe`, or `None` if the test is to run as it is.
fn plan(context: &Context<'_>, test: &Searched, kind: RunKind, recipe: Recipe, limit: Duration) -> Option<Plan> {
    let Recipe { seed, injections } = recipe;
    match kind {
        // These second opinions repeat the first run, alone or among the other tests, so they need the same choices.
        RunKind::Opinion(Opinion::Again | Opinion::InGroup) => {
            Some(Plan::new(context.screening_provoker(), seed, choices::all(context.options.seed)))
        }
        // The other second opinions, a listing of subtests and doc tests get no injections.
        RunKind::Opinion(_) | RunKind::List => None,
        _ if test.id.is_doc_tests() => None,
        _ => {
            let handling = Handling {
                sought: sought(context, test, kind),
                lean_limit: is_lean(context, test, kind).then_some(limit),
                known: known_bugs(test, kind),
                timing: timing(context),
                ..Handling::default()
            };
            Some(Plan { provoker: test.provoker.clone(), seed, injections, handling })
        }
    }
}

/// Whether the next run of `test`, which is of this kind, begins lean.
fn is_lean(context: &Context<'_>, test: &Searched, kind: RunKind) -> bool {
    let is_new_scenario = test.is_scenario() && test.role == Role::Test && kind == RunKind::Search;
    is_new_scenario && allows_lean_runs(context) && test.screening.is_due(test.position)
}

fn allows_lean_runs(context: &Context<'_>) -> bool {
    // A project's own rules read its prints, predictions read its locks, and a detector that the user names may need any event.
    let checks = context.checks();
    let names_detectors = !checks.only.is_empty() || !checks.deny.is_empty();
    let has_usual_checks = checks.thresholds.custom().is_empty() && !checks.predict && !names_detectors;
    context.options.explores_first && has_usual_checks && context.target.has_lean_runs()
}

/// Returns the bugs of `test` that a run of this kind only needs to count.
fn known_bugs(test: &Searched, kind: RunKind) -> KnownBugs {
    if !test.is_scenario() || kind != RunKind::Search {
        return KnownBugs::default();
    }
    KnownBugs::of(test.ledger.failures.iter().map(|done| &done.verdict))
}

/// Returns when to examine a scenario that fails.
fn timing(context: &Context<'_>) -> Timing {
    let goes_on_exploring = context.options.explores_first && !context.options.until_failure;
    if goes_on_exploring { Timing::Later } else { Timing::Now }
}

/// Returns the failure that a run of this kind is meant to repeat, or `None` if any failure will do.
fn sought(context: &Context<'_>, test: &Searched, kind: RunKind) -> Option<Sought> {
    match kind {
        RunKind::Saved(index) | RunKind::Near(index, _) => Some(Sought::Known(context.saved[index].clone().into())),
        RunKind::Again(index) => {
            let cause = test.ledger.failures.get(index)?.verdict.root_cause()?;
            Some(Sought::Cause(cause.clone()))
        }
        RunKind::Beside(index) => Some(Sought::Cause(test.beside[index].cause.clone())),
        _ => None,
    }
}

//! The statement that ends the report of a search without a failure: how much was tried, and what that rules out.

use std::io::{self, Write};
use std::time::Duration;

use peerscope_run::shell;

use crate::judge::test::TestResult;
use crate::results::Exit;
use crate::results::search::headline::plural;
use crate::results::search::{Summary, Test};
use crate::results::text::names::Names;

/// A bug that would show this often on average is missed by one search in twenty. This is the rule of three.
const EXPECTED_FAILURES: u64 = 3;
/// The longer search is meant to multiply the runs since the last edit by this.
const GROWTH: u64 = 10;
/// From this many seconds on, a suggested time is given in minutes.
const MAX_SECONDS: u64 = 100;

/// Whether every test has a result, and none has failed in this search or in an earlier one of the same build.
pub(super) fn is_clean(summary: &Summary) -> bool {
    let has_failed = |test: &Test| !test.failures.is_empty() || test.earlier.failed > 0;
    matches!(summary.exit(), Exit::Clean | Exit::Unchecked) && !summary.tests.iter().any(has_failed)
}

/// Writes nothing if no test has anything to vary.
pub(super) fn write(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let scenarios = Vec::from_iter(summary.scenario_tests().filter(|test| test.runs > 0));
    let least_searched = match scenarios.iter().min_by_key(|test| all_runs(test)) {
        Some(least) => {
            write_scenarios(&scenarios, least, names, out)?;
            Some(*least)
        }
        None => write_tests(summary, names, out)?,
    };
    if least_searched.is_some() {
        writeln!(out, "{}", limits_of_bound(summary, !scenarios.is_empty()))?;
    }
    let Some((test, (options, command))) = least_searched.zip(summary.invocation.as_ref()) else { return Ok(()) };
    let growth = (GROWTH - 1) as f64 * all_runs(test) as f64 / test.runs.max(1) as f64;
    let mut options = options.clone();
    options.extend(["--for".into(), time_to_type(summary.elapsed.mul_f64(growth)).into()]);
    writeln!(out, "For ten times as many: {}", shell::command("search", &options, command))
}

/// Returns a value for `--for` that is at least `time`.
pub(super) fn time_to_type(time: Duration) -> String {
    let seconds = time.as_secs() + 1;
    if seconds < MAX_SECONDS { format!("{seconds}s") } else { format!("{}min", seconds.div_ceil(60)) }
}

fn write_scenarios(scenarios: &[&Test], least: &Test, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut counts = Vec::new();
    for test in scenarios {
        let count = plural(all_runs(test), "scenario");
        counts.push(if scenarios.len() == 1 { count } else { format!("{count} of {}", names.of(&test.id)) });
    }
    write!(out, "{} in {} since the last edit. ", none_in(scenarios), counts.join(" and "))?;
    write!(out, "{}", what_could_hide(all_runs(least), "scenarios"))?;

    let fewest_full = scenarios.iter().map(|test| full_runs(test)).min().unwrap_or_default();
    match rarest_seen(fewest_full) {
        _ if fewest_full == all_runs(least) => {}
        Some(period) => write!(out, " For a bug that only a full run checks, that is 1 of {period}.")?,
        None => write!(out, " So could any bug that only a full run checks.")?,
    }
    Ok(())
}

/// Returns the sentence that follows the rate of a hidden bug, if a more frequent one could hide elsewhere.
fn limits_of_bound(summary: &Summary, is_about_scenarios: bool) -> &'static str {
    let has_other_tests = is_about_scenarios && summary.with(TestResult::Passed).any(|test| !test.is_scenario);
    let has_gaps = summary.gaps.texts().next().is_some();
    match (has_other_tests, has_gaps) {
        (true, true) => " That does not cover your tests, or what was not checked.",
        (true, false) => " That does not cover your tests.",
        (false, true) => " That does not cover what was not checked.",
        (false, false) => "",
    }
}

/// Writes the statement about the test with the fewest runs, and returns that test.
fn write_tests<'s>(summary: &'s Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<Option<&'s Test>> {
    let mut tests = Vec::from_iter(summary.with(TestResult::Passed).filter(|test| test.has_choices));
    // The other tests get few runs on purpose, and more time would not change that.
    let has_both_kinds = tests.iter().any(|test| test.is_concurrent) && tests.iter().any(|test| !test.is_concurrent);
    if has_both_kinds {
        tests.retain(|test| test.is_concurrent);
    }
    let Some(least) = tests.iter().min_by_key(|test| full_runs(test)) else { return Ok(None) };

    let runs = plural(full_runs(least), "run");
    let alone = if least.batched > 0 { " by itself" } else { "" };
    write!(out, "{} in {runs} of {}{alone} since the last edit", none_in(&tests), names.of(&least.id))?;
    match tests.len() {
        1 => writeln!(out, ".")?,
        _ if has_both_kinds => writeln!(out, "; each other concurrent test has had at least as many.")?,
        _ => writeln!(out, "; each other test with something to vary has had at least as many.")?,
    }
    write!(out, "{}", what_could_hide(full_runs(least), "runs"))?;
    Ok(Some(least))
}

/// Returns the opening of the statement about these `tests`.
fn none_in(tests: &[&Test]) -> &'static str {
    let has_any_failed = tests.iter().any(|test| test.has_excused_run);
    if has_any_failed { "Apart from failures that do not count, none" } else { "No failure" }
}

fn what_could_hide(count: u64, unit: &str) -> String {
    match rarest_seen(count) {
        Some(period) => format!("A bug could still hide if it shows in fewer than 1 of {period} such {unit}."),
        None => format!("Even a frequent bug could still hide in so few {unit}."),
    }
}

/// Returns `n` if so many runs would nearly always show a bug that fails one run in `n`, or `None` if they are too few.
fn rarest_seen(runs: u64) -> Option<u64> {
    let period = runs / EXPECTED_FAILURES;
    (period > 1).then_some(period)
}

fn all_runs(test: &Test) -> u64 {
    test.runs + test.earlier.runs
}

/// Returns the runs since the last edit that had a process of their own, and all checks.
fn full_runs(test: &Test) -> u64 {
    test.runs.saturating_sub(test.batched + test.lean) + test.earlier.full
}

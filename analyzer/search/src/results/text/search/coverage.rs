//! The lines of the text report of a search that say how well the tests were searched.

use std::collections::BTreeMap;
use std::io::{self, Write};

use peerscope_explore::tuning::suite::FEW_RUNS;
use peerscope_report::report::escape::{Escaped, clip, quoted};
use peerscope_run::captured::OUTPUT;

use super::{MAX_LINES, clean, write_list};
use crate::campaign::Done;
use crate::judge::test::TestResult;
use crate::results::limits::{MAX_MESSAGE, MAX_REASON};
use crate::results::search::headline::plural;
use crate::results::search::shortfall::NO_TURN;
use crate::results::search::{Stopped, Summary, Test};
use crate::results::text::names::Names;

/// How many tests with few runs are named, if they are too many for a list.
const MAX_EXAMPLES: usize = 5;

/// In the search of a change, writes how many tests the change does not concern.
pub(super) fn write_unconcerned(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    if summary.unconcerned == 0 {
        return Ok(());
    }
    writeln!(out, "not searched: {} that the change does not concern", plural(summary.unconcerned as u64, "test"))
}

/// Writes how many runs the scenarios and the tests that passed have had.
pub(super) fn write_passed(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    write_scenarios(summary, names, out)?;
    write_kinds_of_run(summary, out)?;
    write_searched_runs(summary, out)?;
    write_plain_runs(summary, out)
}

/// Writes a line for each test that runs scenarios. A single one needs none, because the next line has the sum. A clean
/// search has these counts in its statement.
fn write_scenarios(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    if summary.scenario_tests().count() <= 1 || clean::is_clean(summary) {
        return Ok(());
    }
    for test in summary.scenario_tests() {
        let failed = test.failed_scenarios();
        writeln!(out, "{}: {failed} of {} failed", names.of(&test.id), plural(test.runs.max(failed), "scenario"))?;
    }
    Ok(())
}

/// Writes how many scenarios have run, and how many of them were not checked in full.
fn write_kinds_of_run(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let runs: u64 = summary.scenario_tests().map(|test| test.runs).sum();
    let failed: u64 = summary.scenario_tests().map(Test::failed_scenarios).sum();
    let lean: u64 = summary.scenario_tests().map(|test| test.lean).sum();
    if runs == 0 {
        return Ok(());
    }
    write!(out, "scenarios: {runs} ran, and {failed} failed; {}", plural(runs.saturating_sub(lean), "full run"))?;
    if lean > 0 {
        write!(out, ", and {} without the checks of locks, channels, tasks and timers", plural(lean, "lean run"))?;
    }
    writeln!(out)
}

/// Writes one line with the number of tests that passed, and with their usual number of runs.
fn write_searched_runs(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let mut runs_of_each = Vec::new();
    let mut without_choices = 0;
    for test in summary.with(TestResult::Passed).filter(|test| !test.is_scenario) {
        // A test without choices, such as the order of tasks, runs only once, and would distort the median.
        if test.has_choices {
            runs_of_each.push(test.runs);
        } else {
            without_choices += 1;
        }
    }
    runs_of_each.sort();

    let mut parts = Vec::new();
    match runs_of_each[..] {
        [] => {}
        [only] => parts.push(format!("1 test in {}", plural(only, "run"))),
        [least, ..] => {
            let tests = runs_of_each.len();
            let median = plural(runs_of_each[tests / 2], "run");
            parts.push(format!("{tests} tests in a median of {median} each (at least {least})"));
        }
    }
    if without_choices > 0 {
        parts.push(format!("{} with nothing to vary", plural(without_choices, "test")));
    }
    if parts.is_empty() {
        return Ok(());
    }
    writeln!(out, "passed: {}", parts.join(", and "))
}

/// Writes one line on the tests that have also passed in real time.
fn write_plain_runs(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let mut runs_of_each = Vec::from_iter(summary.with(TestResult::Passed).map(|test| test.plain_runs.runs));
    runs_of_each.retain(|runs| *runs > 0);
    if runs_of_each.is_empty() {
        return Ok(());
    }
    runs_of_each.sort();
    let tests = plural(runs_of_each.len() as u64, "quick test");
    let median = plural(runs_of_each[runs_of_each.len() / 2], "run");
    writeln!(out, "passed without simulation too: {tests}, with a median of {median} in real time")
}

/// Lists the tests about which the search says little.
pub(super) fn write_thin(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    write_unfinished(summary, names, out)?;
    write_few_runs(summary, names, out)?;
    write_real_time(summary, names, out)?;
    write_set_aside(summary, names, out)
}

/// Lists the tests without a result, each with the reason. If many of them have not even begun, those share one line.
fn write_unfinished(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let had_no_turn = |test: &Test| test.shortfall.as_deref() == Some(NO_TURN);
    let waiting = summary.unfinished().filter(|test| had_no_turn(test)).count();
    let share_one_line = waiting > MAX_LINES;

    let mut lines = Vec::new();
    for test in summary.unfinished() {
        if share_one_line && had_no_turn(test) {
            continue;
        }
        lines.push(format!("{}: {}", names.of(&test.id), shortfall(test)));
    }
    write_list("unfinished", &lines, out)?;
    // If a test has had few runs, the end of the report already says how long the next search must be.
    let lacks_remedy = |test: &Test| test.has_open_question && !needs_more_time(test);
    if summary.unfinished().any(lacks_remedy) {
        writeln!(out, "  To get a verdict, search such a test alone, with a longer --for.")?;
    }
    if share_one_line {
        writeln!(out, "unfinished: {waiting} tests: the time was over before their turn (see --format json)")?;
    }
    Ok(())
}

/// Lists the tests that have passed in few runs, those with the fewest first.
fn write_few_runs(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut tests = Vec::from_iter(summary.with(TestResult::Passed).filter(|test| test.shortfall.is_some()));
    tests.sort_by_key(|test| test.runs);
    // If the tests do not fit into a list, a few examples are enough.
    let named = if tests.len() > MAX_LINES { MAX_EXAMPLES } else { tests.len() };
    for test in &tests[..named] {
        writeln!(out, "few runs: {} ({}): {}", names.of(&test.id), plural(test.runs, "run"), shortfall(test))?;
    }
    if tests.len() > named {
        writeln!(out, "few runs: {} more", tests.len() - named)?;
    }
    Ok(())
}

/// Returns why `test` has had few runs or none, escaped.
fn shortfall(test: &Test) -> String {
    let reason = test.shortfall.as_deref().unwrap_or_default();
    Escaped(clip(reason, MAX_REASON)).to_string()
}

/// Lists the tests that could not be simulated, with one line for each cause.
fn write_real_time(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut by_cause = BTreeMap::<&str, Vec<&Test>>::new();
    for test in &summary.tests {
        if test.runs > 0
            && let Some(cause) = &test.real_time
        {
            by_cause.entry(cause).or_default().push(test);
        }
    }

    let mut lines = Vec::new();
    for (cause, tests) in by_cause {
        let first = format!("{} ({})", names.of(&tests[0].id), plural(tests[0].runs, "run"));
        let others = if tests.len() > 1 { format!(" and {} more", tests.len() - 1) } else { String::new() };
        lines.push(format!("{first}{others}: {}", Escaped(clip(cause, MAX_REASON))));
    }
    write_list("in real time", &lines, out)
}

/// Lists the runs without a result: those that were cut off, and those that could not be simulated or checked.
fn write_set_aside(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut lines = Vec::new();
    for stopped in &summary.stopped {
        lines.push(format!("{}: {}", names.of(&stopped.id), describe_stopped(stopped)));
    }
    for test in &summary.tests {
        let Some(lost) = &test.lost.unusable else { continue };
        let why = lost.first.describe();
        lines.push(format!("{}: {} {}", names.of(&test.id), plural(lost.runs, "run"), Escaped(clip(&why, MAX_REASON))));
    }
    write_list("set aside", &lines, out)
}

/// Says how many runs were cut off, how long the longest has taken, and where to look at it.
fn describe_stopped(stopped: &Stopped) -> String {
    let Done { others, run, outcome, folder, took, .. } = &stopped.longest;
    let mut subject = match stopped.runs {
        1 => "a run".to_owned(),
        count => format!("{count} runs did not finish; one"),
    };
    if !others.is_empty() {
        subject += &format!(" of {} tests", 1 + others.len());
    }
    if run.seed.is_none() {
        subject += " in real time";
    }
    let has_trace = !outcome.reports.is_empty();
    let next = if has_trace { format!("peerscope view {}", quoted(folder)) } else { quoted(folder.join(OUTPUT)) };
    format!("{subject} was stopped after {:.1} s; see {next}", took.as_secs_f64())
}

/// Writes one line for all tests that reach a stub, such as `todo!()`. It names each module once, with the line of its first
/// stub.
pub(super) fn write_stubs(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let mut by_module = BTreeMap::<&str, Vec<_>>::new();
    for test in &summary.tests {
        if let Some(line) = &test.stub {
            by_module.entry(tested_module(test)).or_default().push((&test.id, line));
        }
    }
    if by_module.is_empty() {
        return Ok(());
    }

    let mut parts = Vec::new();
    for (module, stubs) in by_module {
        let (test, line) = stubs[0];
        match stubs.len() {
            1 => parts.push(format!("{test} ({line})")),
            count => parts.push(format!("{count} tests of {module} ({line})")),
        }
    }
    writeln!(out, "not implemented, so left out: {}", Escaped(clip(&parts.join(", "), MAX_MESSAGE)))
}

/// Returns the module that `test` tests, such as `raft` for `raft::tests::backup`, or else its package.
fn tested_module(test: &Test) -> &str {
    let module = test.id.module().trim_end_matches("tests").trim_end_matches("::");
    if module.is_empty() { &test.id.package } else { module }
}

/// Says how far this search and the earlier ones have come, and how long the next one should be.
pub(super) fn write_progress(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let earlier: u64 = summary.tests.iter().map(|test| test.earlier.runs).sum();
    if earlier > 0 {
        writeln!(out, "so far: earlier searches of this build had {}", plural(earlier, "more run"))?;
    }

    let tests = Vec::from_iter(summary.tests.iter().filter(|test| !test.is_scenario));
    let with_few_runs = tests.iter().filter(|test| needs_more_time(test)).count();
    if with_few_runs == 0 {
        return Ok(());
    }
    let all = plural(tests.len() as u64, "test");
    // It is not known how long a run of an unfinished test takes.
    let bound = if summary.unfinished().next().is_some() { "more than" } else { "about" };
    let time = clean::time_to_type(summary.time_for_more);
    writeln!(
        out,
        "so far: fewer than {FEW_RUNS} runs for {with_few_runs} of {all}; the next search needs {bound} --for {time} to get there"
    )
}

/// Whether `test` has had few runs and no failure, and a longer search would give it more runs.
fn needs_more_time(test: &Test) -> bool {
    let has_few_runs = test.shortfall.is_some() && test.runs + test.earlier.runs < FEW_RUNS;
    let can_be_searched = test.stub.is_none() && !test.has_obstacle;
    has_few_runs && can_be_searched && test.failures.is_empty()
}

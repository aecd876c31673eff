//! The text report of a search: the failures, the tests that passed, and then what was not searched well.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::Path;

use peerscope_analyzer::report::escape::{Escaped, clip, quoted};
use peerscope_analyzer::report::twin::CauseKind;

use super::causes::{self, Bug};
use super::summary::{Found, Kept, NO_TURN, Standing, Stopped, Summary, Test};
use crate::cli::output;
use crate::course::{self, Symptom};
use crate::engine::Verdict;
use crate::engine::campaign::Done;
use crate::engine::judge::test::TestResult;
use crate::explore::fairness::Doubt;
use crate::explore::tuning::suite::FEW_RUNS;
use crate::runner::captured::OUTPUT;
use crate::runner::target::TestId;

/// Further failures get their first lines and their replay, which prints the rest.
pub(super) const MAX_STORIES: usize = 5;
/// The length of each list. JSON has all entries.
const MAX_LINES: usize = 15;

pub(super) fn write(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let first = summary.tests.first().map_or("", |test| &test.id.package);
    let is_common = |start: &&str| summary.tests.iter().all(|test| Path::new(&test.id.package).starts_with(start));
    let common = Path::new(first).ancestors().filter_map(Path::to_str).find(is_common).unwrap_or_default();
    let report = Report { summary, common };
    report.write_failures(out)?;
    report.write_endless(out)?;
    report.write_undecided(out)?;
    report.write_known(out)?;
    report.write_passed(out)?;
    report.write_thin(out)?;
    write_stubs(summary, out)?;
    report.write_doubts(out)?;
    summary.gaps.iter().try_for_each(|gap| writeln!(out, "not checked: {}", Escaped(clip(gap, 600))))?;
    summary
        .errors
        .iter()
        .flat_map(|error| error.lines())
        .try_for_each(|line| writeln!(out, "error: {}", Escaped(clip(line, 600))))?;
    write_progress(summary, out)?;
    writeln!(out, "{}", total(summary))
}

/// Writes one line for all tests that reach a stub.
fn write_stubs(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for test in &summary.tests {
        let Some(line) = &test.stub else { continue };
        let module = test.id.module().trim_end_matches("tests").trim_end_matches("::");
        groups.entry(if module.is_empty() { &test.id.package } else { module }).or_default().push((&test.id, line));
    }
    let groups = Vec::from_iter(groups.iter().map(|(group, tests)| match tests[..] {
        [(test, line)] => format!("{test} ({line})"),
        _ => format!("{} tests of {group} ({})", tests.len(), tests[0].1),
    }));
    if groups.is_empty() {
        return Ok(());
    }
    writeln!(out, "not implemented, so left out: {}", Escaped(clip(&groups.join(", "), 600)))
}

/// Says how far this search and the earlier ones have come.
fn write_progress(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let earlier: u64 = summary.tests.iter().map(|test| test.earlier_runs).sum();
    if earlier > 0 {
        writeln!(out, "so far: earlier searches of this build had {}", plural(earlier, "more run"))?;
    }
    let is_behind =
        |test: &&Test| test.shortfall.is_some() && test.failures.is_empty() && test.runs + test.earlier_runs < FEW_RUNS;
    let behind = summary.tests.iter().filter(|test| test.stub.is_none()).filter(is_behind).count();
    if behind > 0 {
        let seconds = summary.time_for_more.as_secs() + 1;
        let time = if seconds < 100 { format!("{seconds}s") } else { format!("{}min", seconds.div_ceil(60)) };
        let bound = if summary.unfinished().next().is_some() { "more than" } else { "about" };
        let all = plural(summary.tests.len() as u64, "test");
        writeln!(
            out,
            "so far: fewer than {FEW_RUNS} runs for {behind} of {all}; the next search needs {bound} --for {time} to get there"
        )?;
    }
    Ok(())
}

struct Report<'s> {
    summary: &'s Summary,
    /// The start of the path that all packages share.
    common: &'s str,
}

impl Report<'_> {
    fn name(&self, test: &Test) -> String {
        self.name_of(&test.id)
    }

    fn name_of(&self, id: &TestId) -> String {
        let package = id.package.strip_prefix(self.common).unwrap_or(&id.package).trim_start_matches('/');
        let package = if package.is_empty() || id.is_doc_tests() { String::new() } else { format!(" in {package}") };
        Escaped(format!("{}{package}", clip(&id.to_string(), 200))).to_string()
    }

    fn write_failures(&self, out: &mut dyn Write) -> io::Result<()> {
        let bugs = causes::of(self.summary);
        if bugs.len() > 1 {
            for (bug, number) in bugs.iter().zip(1..) {
                let (test, found) = bug.first();
                let more = match bug.tests().len() - 1 {
                    0 => String::new(),
                    more => format!(" and {more} more"),
                };
                let mut line = headline(test, &found.run);
                if !(is_named_by_finding(test, &found.run)
                    || found.run.verdict.deciding.is_some()
                    || found.run.request.is_some()
                    || is_own_check(test, &found.run))
                {
                    line += &format!(": {}", found.run.verdict.cause());
                }
                writeln!(out, "{number}. {} [{}{more}]", Escaped(line), self.name(test))?;
            }
            writeln!(out)?;
        }
        bugs.iter().enumerate().try_for_each(|(index, bug)| self.write_bug(out, bug, index < MAX_STORIES))
    }

    fn write_bug(&self, out: &mut dyn Write, bug: &Bug<'_>, has_room: bool) -> io::Result<()> {
        let (test, Found { run, results, .. }) = bug.first();
        let Verdict { deciding, provocation, replay, .. } = &run.verdict;
        let is_proved = is_named_by_finding(test, run);
        let shows_choices = !is_named_by_request(test, run);
        let deciding = if shows_choices { deciding } else { &None };
        writeln!(out, "{}", Escaped(headline(test, run)))?;
        if is_proved && let Some(cause) = deciding {
            writeln!(out, "  {}: {}", cause.kind.label(), Escaped(clip(&cause.text, 600)))?;
        }
        for (index, (test, found)) in bug.0.iter().take(MAX_LINES).enumerate() {
            let own = Some(found.run.verdict.cause()).filter(|own| index == 0 || *own != run.verdict.cause());
            let cause = own.map(|own| format!(": {}", Escaped(own))).unwrap_or_default();
            writeln!(out, "  {} ({}){cause}", self.name(test), counts(test, found))?;
        }
        if bug.0.len() > MAX_LINES {
            writeln!(out, "  and {} more (see --format json)", bug.0.len() - MAX_LINES)?;
        }
        let is_explained = run.verdict.is_proved() || deciding.is_some() || provocation.story.is_some();
        let has_conditions =
            deciding.is_none() && provocation.needed > 0 || provocation.needed > 1 || provocation.story.is_some();
        if has_conditions && shows_choices {
            provocation.write_conditions(out, "  ", is_explained)?;
        }
        if provocation.lacked_time && shows_choices && !is_explained {
            writeln!(
                out,
                "  The time ran out before the cause was found. Search this test alone, with a longer --for."
            )?;
        }
        // A failed assertion with a known cause needs no story.
        let has_story = has_room && (is_proved || deciding.is_none() || results.story().is_some());
        if !has_story && !title(run).is_empty() {
            writeln!(out, "  {}", title(run))?;
        }
        let remedy = deciding.as_ref().map(|it| &it.remedy).filter(|remedy| !remedy.is_empty() && !is_proved);
        remedy.iter().try_for_each(|remedy| writeln!(out, "  fix: {remedy}"))?;
        if has_story {
            results.write_story(out, &run.folder)?;
        }
        // A framework such as Ginkgo, or a panic hook, prints its message itself, so the trace lacks that.
        let has_line = run.verdict.failure.as_ref().is_some_and(|(cause, _)| cause.finding().1.is_some());
        let needs_output = !is_proved && (deciding.is_none() || !has_line);
        let output = Some(run.folder.join(OUTPUT)).filter(|path| needs_output && path.is_file());
        output.iter().try_for_each(|path| writeln!(out, "  output: {}", quoted(path)))?;
        replay.iter().try_for_each(|replay| replay.write(out, "  "))?;
        writeln!(out, "  next: peerscope view {}\n", quoted(&run.folder))
    }

    fn write_endless(&self, out: &mut dyn Write) -> io::Result<()> {
        for (runs, story) in self.summary.stopped.iter().filter_map(|it| Some((it, it.story.as_ref()?))) {
            write!(out, "{} has not finished in the time of the search", self.name_of(&runs.id))?;
            story.write(out, output::style())?;
            writeln!(out)?;
        }
        Ok(())
    }

    fn write_undecided(&self, out: &mut dyn Write) -> io::Result<()> {
        for test in self.summary.with(TestResult::Undecided) {
            let Some(Found { run, .. }) = test.failures.iter().find(|it| it.standing == Standing::New) else {
                continue;
            };
            writeln!(out, "fails only under Peerscope: {}: {}", self.name(test), title(run))?;
            writeln!(out, "  {}", headline(test, run))?;
            writeln!(
                out,
                "  This may be a rare bug. If the test depends on a real machine instead, add --accept once."
            )?;
            run.verdict.replay.iter().try_for_each(|replay| replay.write(out, "  "))?;
        }
        Ok(())
    }

    fn write_passed(&self, out: &mut dyn Write) -> io::Result<()> {
        let scenarios = Vec::from_iter(self.summary.tests.iter().filter(|it| it.id.is_scenario() && it.stub.is_none()));
        for test in &scenarios {
            let name = if scenarios.len() > 1 { format!(" ({})", self.name(test)) } else { String::new() };
            writeln!(out, "scenarios: {} of Peerscope's own ran, and {} failed{name}", test.runs, test.failed)?;
        }
        let (searched, fixed): (Vec<_>, Vec<_>) =
            self.summary.with(TestResult::Passed).partition(|test| test.has_choices);
        let mut runs = Vec::from_iter(searched.iter().map(|test| test.runs));
        runs.sort();
        let spread = match runs[..] {
            [] => None,
            [only] => Some(format!("1 test in {}", plural(only, "run"))),
            [least, ..] => Some(format!(
                "{} tests in a median of {} each (at least {least})",
                runs.len(),
                plural(runs[runs.len() / 2], "run")
            )),
        };
        let fixed = (!fixed.is_empty()).then(|| format!("{} with nothing to vary", plural(fixed.len() as u64, "test")));
        let parts = Vec::from_iter(spread.into_iter().chain(fixed));
        if !parts.is_empty() {
            writeln!(out, "passed: {}", parts.join(", and "))?;
        }
        let mut plain =
            Vec::from_iter(self.summary.with(TestResult::Passed).map(|it| it.plain_runs.0).filter(|it| *it > 0));
        plain.sort();
        let Some(median) = plain.get(plain.len() / 2) else { return Ok(()) };
        let tests = plural(plain.len() as u64, "quick test");
        writeln!(
            out,
            "passed without simulation too: {tests}, with a median of {} in real time",
            plural(*median, "run")
        )
    }

    /// The tests about which the search says little.
    fn write_thin(&self, out: &mut dyn Write) -> io::Result<()> {
        let why = |test: &Test| Some(Escaped(clip(test.shortfall.as_ref()?, 300)).to_string());
        let had_no_turn = |test: &&Test| test.shortfall.as_deref() == Some(NO_TURN);
        let waiting = self.summary.unfinished().filter(had_no_turn).count();
        let unfinished = self.summary.unfinished().filter(|test| waiting <= MAX_LINES || !had_no_turn(test));
        list(
            out,
            "unfinished",
            unfinished.map(|test| format!("{}: {}", self.name(test), why(test).unwrap_or_default())),
        )?;
        if waiting > MAX_LINES {
            writeln!(out, "unfinished: {waiting} tests: the time was over before their turn (see --format json)")?;
        }
        let mut few = Vec::from_iter(self.summary.with(TestResult::Passed).filter(|test| test.shortfall.is_some()));
        few.sort_by_key(|test| test.runs);
        let line = |test: &&Test| Some(format!("{} ({}): {}", self.name(test), plural(test.runs, "run"), why(test)?));
        if few.len() > MAX_LINES {
            list(out, "few runs", few.iter().take(MAX_STORIES).filter_map(line))?;
            let more = few.len() - MAX_STORIES;
            writeln!(out, "few runs: {more} more")?;
        } else {
            list(out, "few runs", few.iter().filter_map(line))?;
        }
        let mut real = Vec::from_iter(self.summary.tests.iter().filter_map(|it| Some((it.real_time.as_ref()?, it))));
        real.sort_by_key(|(cause, _)| *cause);
        let real = real.chunk_by(|a, b| a.0 == b.0).map(|same| {
            let (cause, test) = same[0];
            let others = if same.len() > 1 { format!(" and {} more", same.len() - 1) } else { String::new() };
            format!("{} ({}){others}: {}", self.name(test), plural(test.runs, "run"), Escaped(clip(cause, 300)))
        });
        list(out, "in real time", real)?;
        let stopped = &self.summary.stopped;
        let is_refused = |test: &&Test| test.set_aside > 0 && !stopped.iter().any(|it| it.id == test.id);
        let refused = self.summary.tests.iter().filter(is_refused);
        let refused = refused
            .map(|test| format!("{}: {} could not be simulated", self.name(test), plural(test.set_aside, "run")));
        list(out, "set aside", stopped.iter().map(|runs| self.stopped(runs)).chain(refused))
    }

    fn stopped(&self, runs: &Stopped) -> String {
        let Done { others, run, outcome, folder, took, .. } = &runs.longest;
        let mut which = match runs.runs {
            1 => "a run".to_owned(),
            count => format!("{count} runs did not finish; one"),
        };
        if !others.is_empty() {
            which += &format!(" of {} tests", 1 + others.len());
        }
        if run.seed.is_none() {
            which += " in real time";
        }
        let next = if !outcome.reports.is_empty() {
            format!("peerscope view {}", quoted(folder))
        } else {
            quoted(folder.join(OUTPUT)).to_string()
        };
        format!("{}: {which} was stopped after {:.1} s; see {next}", self.name_of(&runs.id), took.as_secs_f64())
    }

    /// What looks wrong, but does not fail the search.
    fn write_doubts(&self, out: &mut dyn Write) -> io::Result<()> {
        let with_replay = |test: &Test, run: &Kept| {
            let replay = run.verdict.replay.as_ref().map(|it| format!("\n  replay: {}", Escaped(&it.command)));
            let separator = if title(run).is_empty() { "" } else { ": " };
            format!("{}{separator}{}{}", self.name(test), title(run), replay.unwrap_or_default())
        };
        let tests = || self.summary.tests.iter();
        let is_shuffled = |run: &Kept| run.verdict.deciding.as_ref().is_some_and(|it| it.kind == CauseKind::OtherTest);
        let labels = [
            (Doubt::Shuffled, "fails only when shuffled"),
            (Doubt::OneThread, "fails only with reordered tasks"),
            (Doubt::KilledPeer, "fails by a race in the course's tester"),
            (Doubt::Leftovers, "fails only with the files of an earlier run"),
            (Doubt::Neighbors, "failed beside another test that writes files, and passes alone"),
            (Doubt::Tmpdir, "fails only with a TMPDIR of its own"),
        ];
        let with_delays = "fails only with delays";
        let label_of = |run: &Kept| {
            let own = if is_shuffled(run) {
                Some(Doubt::Shuffled.to_string())
            } else {
                run.verdict.provocation.doubt.clone()
            };
            labels.iter().find(|(doubt, _)| Some(doubt.to_string()) == own).map_or(with_delays, |it| it.1)
        };
        for label in labels.iter().map(|it| it.1).chain([with_delays]) {
            let first = |test: &'_ Test| {
                // The one that needs the shortest delay is the likeliest to happen.
                let all = test.excused.iter().filter(|run| label_of(run) == label && test.failures.is_empty());
                let run = all.min_by_key(|run| (run.verdict.deciding.is_none(), run.verdict.paused_ns))?;
                let why = run.verdict.deciding.as_ref().map(|it| Escaped(clip(&it.text, 300)).to_string());
                Some(why.map_or_else(|| with_replay(test, run), |why| format!("{}: {why}", self.name(test))))
            };
            list(out, label, tests().filter_map(first))?;
        }
        let mut seen = BTreeSet::new();
        let warnings =
            self.summary.with(TestResult::Passed).flat_map(|test| test.warnings.iter().map(move |it| (test, it)));
        let warnings =
            warnings.filter(|(_, warning)| seen.insert((warning.detector, warning.src()))).map(|(test, warning)| {
                let at = warning.src().map(|src| format!(" at {}", Escaped(src))).unwrap_or_default();
                format!("{}: {}{at}", self.name(test), warning.detector)
            });
        list(out, "warning", warnings)
    }

    /// The failures that were there before, and the tests that a change does not concern.
    fn write_known(&self, out: &mut dyn Write) -> io::Result<()> {
        let failures = self.summary.tests.iter().flat_map(|test| test.failures.iter().map(move |found| (test, found)));
        let known = failures.filter_map(|(test, Found { run, standing, .. })| {
            let (label, headline) = (Escaped(standing.label()?), Escaped(headline(test, run)));
            Some(format!("{} ({label}): {headline}", self.name(test)))
        });
        list(out, "known failure", known)?;
        let advice = "delete the file if `peerscope confirm` shows that it is fixed";
        list(
            out,
            "gone",
            self.summary.gone.iter().map(|(file, why)| format!("{}: {}; {advice}", Escaped(file), Escaped(why))),
        )?;
        let unconcerned = Some(self.summary.unconcerned as u64).filter(|count| *count > 0).into_iter();
        list(
            out,
            "not searched",
            unconcerned.map(|count| format!("{} that the change does not concern", plural(count, "test"))),
        )
    }
}

/// The last line of the report.
pub(super) fn total(summary: &Summary) -> String {
    use TestResult::*;
    let counted = |result| summary.with(result).filter(|test| !test.is_known() && test.stub.is_none()).count();
    let known = summary.tests.iter().filter(|test| test.is_known()).count();
    let counts = [(counted(Flaky), "flaky"), (counted(Fails), "failing"), (known, "with known failures")];
    let counts = counts.into_iter().chain([Undecided, Unfinished, Passed, Skipped].map(|it| (counted(it), it.name())));
    let stubs = summary.tests.iter().filter(|test| test.stub.is_some()).count();
    let counts = counts.chain([(stubs, "not implemented"), (summary.errors.len(), "not searched after an error")]);
    let counts = Vec::from_iter(counts.filter(|(count, _)| *count > 0).map(|(count, name)| format!("{count} {name}")));
    let counts = if counts.is_empty() { "no tests".into() } else { counts.join(", ") };
    let runs = plural(summary.tests.iter().map(|test| test.runs).sum(), "run");
    let end = if summary.is_interrupted { ", then interrupted" } else { "" };
    format!("{counts}; {runs} in {:.1} s{end}", summary.elapsed.as_secs_f64())
}

/// The first line of a failure of `test`. It is not escaped.
pub(super) fn headline(test: &Test, run: &Kept) -> String {
    let label = if run.is_simulated { "" } else { " in real time" };
    let simulated = if test.is_confirmed { "" } else { " simulated" };
    let frequency = match test.result {
        TestResult::Undecided => return format!("undecided: {}", test.shortfall.as_deref().unwrap_or_default()),
        _ if test.id.is_scenario() => "fails in a scenario".into(),
        TestResult::Fails if test.runs == 1 => format!("failed in its only{simulated} run{label}"),
        TestResult::Fails if test.failures.len() > 1 && run.verdict.is_proved() => "found in a failing test".into(),
        TestResult::Fails if test.failed == test.runs => format!("fails in every{simulated} run{label}"),
        TestResult::Fails => "has never passed by itself".into(),
        _ => format!("flaky{label}"),
    };
    match &run.verdict.deciding {
        _ if run.may_be_misread => {
            format!("{frequency}, unless Peerscope has misread the state (see `not checked`): {}", run.verdict.cause())
        }
        _ if is_named_by_finding(test, run) => {
            let request = run.request.as_ref().map(|request| format!("; {}", clip(request, 600)));
            format!("{frequency}: {}{}", run.verdict.cause(), request.unwrap_or_default())
        }
        Some(_) if is_named_by_request(test, run) => {
            format!("{frequency}: {}", clip(run.request.as_deref().unwrap_or_default(), 600))
        }
        Some(deciding) => clip(&deciding.headline(), 600).into(),
        None if is_own_check(test, run) => {
            let line = run.verdict.failure.as_ref().and_then(|(cause, _)| cause.finding().1);
            let at = line.map(|line| format!(" ({line})")).unwrap_or_default();
            format!("{frequency}: {}{at}", title(run).trim_start_matches(&format!("test `{}` failed: ", test.id)))
        }
        None if let Some(request) = &run.request => format!("{frequency}: {}", clip(request, 600)),
        None if test.result == TestResult::Flaky => format!("{frequency}, cause unknown"),
        None => frequency,
    }
}

/// Whether the line of its finding says more than its deciding choice. In a lab, a pause anywhere can lead to a panic.
fn is_named_by_finding(test: &Test, run: &Kept) -> bool {
    let (detector, line) = run.verdict.failure.as_ref().map(|(cause, _)| cause.finding()).unwrap_or_default();
    let is_panic = detector == Some("task-panicked") && line.is_some_and(|line| !course::is_tester_file(line));
    let is_vague = run.verdict.deciding.as_ref().is_none_or(|it| it.kind == CauseKind::Pause && it.order.is_none());
    let has_own_fix = run.verdict.deciding.as_ref().is_some_and(|it| !it.remedy.is_empty());
    run.verdict.is_proved() && !has_own_fix || test.is_lab && !test.id.is_scenario() && is_panic && is_vague
}

/// Whether the failed request says more than the choices of its run. A lab's tester draws its faults at random, and a
/// solution must cope with any order of its tasks. A pause is still shown, because we have injected it.
fn is_named_by_request(test: &Test, run: &Kept) -> bool {
    let Verdict { deciding, paused_ns, .. } = &run.verdict;
    test.is_lab && !test.id.is_scenario() && run.request.is_some() && deciding.is_some() && *paused_ns == 0
}

/// Whether the message of a failure is ours, and so states its cause.
fn is_own_check(test: &Test, run: &Kept) -> bool {
    test.id.is_scenario() || course::classify(&title(run)) == Symptom::RemovedGroup
}

/// Says how many of the independent runs of `test` have failed.
pub(super) fn counts(test: &Test, found: &Found) -> String {
    let runs = plural(test.runs, "run");
    let has_others = found.saved.failure().is_some_and(|failure| !failure.others.is_empty());
    let mut text = match (test.failed, test.runs) {
        _ if !found.saved.is_simulated && test.real_time.is_none() && test.plain_runs.1 > 0 => {
            let (all, among) =
                (plural(test.plain_runs.0, "plain run"), if has_others { " among other tests" } else { "" });
            format!("{} of {all} failed{among}, which has no replay", test.plain_runs.1)
        }
        (0, _) if has_others => format!("failed among other tests, but not in its own {runs}"),
        (0, _) => format!("failed in a replay or an experiment, but not in its own {runs}"),
        (1, 1) => "failed in its only run".into(),
        (failed, _) => format!("{failed} of {runs} failed"),
    };
    if (2..=test.failed).contains(&(test.failures.len() as u64)) {
        text += &format!(", in {} ways", test.failures.len());
    }
    if test.result == TestResult::Flaky && test.failed == test.runs {
        text += &match test.plain_runs {
            (all, failed) if (1..all).contains(&failed) => format!(", and {failed} of {all} in real time"),
            _ => "; it passed in an experiment".into(),
        };
    }
    if found.results.assertions_passed() {
        text += "; its assertions passed, but a detector found a bug";
    }
    text
}

/// The first line of a failure's message.
pub(super) fn title(run: &Kept) -> String {
    let failure = run.verdict.failure.as_ref().map(|(_, title)| title);
    let title = failure.or(run.verdict.provocation.excused.as_ref()).and_then(|title| title.lines().next());
    Escaped(clip(title.unwrap_or_default(), 200)).to_string()
}

fn list(out: &mut dyn Write, label: &str, mut lines: impl Iterator<Item = String>) -> io::Result<()> {
    lines.by_ref().take(MAX_LINES).try_for_each(|line| writeln!(out, "{label}: {line}"))?;
    match lines.count() {
        0 => Ok(()),
        more => writeln!(out, "{label}: {more} more (see --format json)"),
    }
}

fn plural(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

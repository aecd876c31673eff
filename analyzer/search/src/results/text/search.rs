//! The text report of a search: the failures, the tests that passed, and then what was not searched well.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use peerscope_explore::fairness::Doubt;
use peerscope_explore::tuning::suite::FEW_RUNS;
use peerscope_run::captured::OUTPUT;

use super::entry::{Detail, Entry};
use super::names::Names;
use crate::bugs::Group;
use crate::campaign::Done;
use crate::judge::test::TestResult;
use crate::report::Style;
use crate::report::escape::{Escaped, clip, quoted};
use crate::report::twin::CauseKind;
use crate::results::search::grouping::{self, Bug};
use crate::results::search::headline::{self, headline, plural, title};
use crate::results::search::{Found, Kept, NO_TURN, Standing, Stopped, Summary, Test, account, impact};

/// Further failures get their first lines and their replay, which prints the rest.
pub(crate) const MAX_STORIES: usize = 5;
/// The length of each list. JSON has all entries.
const MAX_LINES: usize = 15;

pub fn write(summary: &Summary, style: Style, out: &mut dyn Write) -> io::Result<()> {
    let report = Report::new(summary, style);
    for (index, bug) in grouping::of(summary).iter().enumerate() {
        let detail = if index < MAX_STORIES { Detail::Short } else { Detail::Headline };
        Entry::new(bug, report.names, detail, style).write(out)?;
    }
    write_rest(&report, out)?;
    write_missed(summary, out)?;
    write_totals(summary, out)
}

/// Writes the report for a terminal: the worst bug, and a list of the others. The whole report is in a file.
pub(crate) fn write_short(summary: &Summary, style: Style, out: &mut dyn Write) -> io::Result<()> {
    let Some(whole) = &summary.whole_report else { return write(summary, style, out) };
    let (report, bugs) = (Report::new(summary, style), grouping::of(summary));
    let Some((worst, others)) = bugs.split_first() else { return write(summary, style, out) };
    Entry::new(worst, report.names, Detail::Short, style).write(out)?;
    if let Some(next) = others.first() {
        writeln!(
            out,
            "The search found {}; `peerscope bugs {}` shows the next.",
            plural(others.len() as u64, "more bug"),
            next.number
        )?;
        report.write_list(out, &others[..others.len().min(MAX_LINES)])?;
        if others.len() > MAX_LINES {
            writeln!(out, "and {} more; `peerscope bugs` lists all", others.len() - MAX_LINES)?;
        }
        writeln!(out)?;
    }
    write_missed(summary, out)?;
    write_errors(summary, out)?;
    let gaps = summary.gaps.texts().count() as u64;
    let gaps =
        if gaps > 0 { format!(", with {} on what was not checked", plural(gaps, "note")) } else { String::new() };
    writeln!(out, "the whole report{gaps}: {}", quoted(whole))?;
    write_totals(summary, out)
}

/// Writes all that the report can say about one bug.
pub(crate) fn write_details(summary: &Summary, bug: &Bug<'_>, out: &mut dyn Write) -> io::Result<()> {
    Entry::new(bug, Names::new(summary), Detail::Whole, Style::Plain).write(out)
}

fn write_rest(report: &Report<'_>, out: &mut dyn Write) -> io::Result<()> {
    let summary = report.summary;
    report.write_endless(out)?;
    report.write_undecided(out)?;
    report.write_known(out)?;
    report.write_passed(out)?;
    report.write_thin(out)?;
    write_stubs(summary, out)?;
    report.write_doubts(out)?;
    summary.gaps.texts().try_for_each(|gap| writeln!(out, "not checked: {}", Escaped(clip(gap, 600))))?;
    write_errors(summary, out)?;
    write_progress(summary, out)
}

fn write_errors(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let mut lines = summary.errors.iter().flat_map(|error| error.lines());
    lines.try_for_each(|line| writeln!(out, "error: {}", Escaped(clip(line, 600))))
}

fn write_totals(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    impact::of_all(summary).iter().try_for_each(|line| writeln!(out, "{}", Escaped(clip(line, 600))))?;
    writeln!(out, "{}", total(summary))
}

/// Lists the open bugs that the search has not seen again.
fn write_missed(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let Some(first) = summary.missed.first() else { return Ok(()) };
    let lines = summary.missed.iter().map(|bug| {
        format!("bug {}, {} ({} since)", bug.number, Escaped(clip(&bug.cause, 200)), plural(bug.runs_since, "run"))
    });
    list(out, "did not recur", lines)?;
    writeln!(
        out,
        "  A bug stays open until `peerscope confirm` shows its fix, or `peerscope bugs --close {}`.",
        first.number
    )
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
    let tests = || summary.tests.iter().filter(|test| !test.is_scenario);
    let behind = tests().filter(|test| test.stub.is_none() && !test.has_obstacle).filter(is_behind).count();
    if behind > 0 {
        let seconds = summary.time_for_more.as_secs() + 1;
        let time = if seconds < 100 { format!("{seconds}s") } else { format!("{}min", seconds.div_ceil(60)) };
        let bound = if summary.unfinished().next().is_some() { "more than" } else { "about" };
        let all = plural(tests().count() as u64, "test");
        writeln!(
            out,
            "so far: fewer than {FEW_RUNS} runs for {behind} of {all}; the next search needs {bound} --for {time} to get there"
        )?;
    }
    Ok(())
}

struct Report<'s> {
    summary: &'s Summary,
    names: Names<'s>,
    style: Style,
}

impl<'s> Report<'s> {
    fn new(summary: &'s Summary, style: Style) -> Report<'s> {
        Report { summary, names: Names::new(summary), style }
    }

    fn name(&self, test: &Test) -> String {
        self.names.of(&test.id)
    }

    fn write_list(&self, out: &mut dyn Write, bugs: &[Bug<'_>]) -> io::Result<()> {
        for same in bugs.chunk_by(|one, other| one.group() == other.group()) {
            same[0].group().iter().try_for_each(|group| writeln!(out, "{}:", group.heading()))?;
            for bug in same {
                let (test, found) = bug.first();
                let line = headline::with_cause(test, &found.run);
                let (line, tests) = match (&bug.impact, bug.tests().len() - 1) {
                    // The heading and the count say more than the frequency in its clearest test.
                    (Some(impact), _) if impact.group != Group::NeedsFaults => {
                        let cause = line.split_once(": ").filter(|_| !found.run.may_be_misread);
                        (cause.map_or(&*line, |it| it.1), Escaped(clip(&impact.evidence, 200)).to_string())
                    }
                    (_, 0) => (&*line, self.name(test)),
                    (_, more) => (&*line, format!("{} and {more} more", self.name(test))),
                };
                writeln!(out, "{}. {} [{tests}]", bug.number, Escaped(line))?;
            }
        }
        Ok(())
    }

    fn write_endless(&self, out: &mut dyn Write) -> io::Result<()> {
        for (runs, story) in self.summary.stopped.iter().filter_map(|it| Some((it, it.story.as_ref()?))) {
            write!(out, "{} has not finished in the time of the search", self.names.of(&runs.id))?;
            story.write(out, self.style)?;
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
        let scenarios = Vec::from_iter(self.summary.tests.iter().filter(|it| it.is_scenario && it.stub.is_none()));
        // The last line has the sum.
        if scenarios.len() > 1 {
            for test in &scenarios {
                writeln!(out, "{}: {} of {} failed", self.name(test), test.failed, plural(test.runs, "scenario"))?;
            }
        }
        let (searched, fixed): (Vec<_>, Vec<_>) =
            self.summary.with(TestResult::Passed).filter(|test| !test.is_scenario).partition(|test| test.has_choices);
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
        let have_run = self.summary.tests.iter().filter(|test| test.runs > 0);
        let mut real = Vec::from_iter(have_run.filter_map(|it| Some((it.real_time.as_ref()?, it))));
        real.sort_by_key(|(cause, _)| *cause);
        let real = real.chunk_by(|a, b| a.0 == b.0).map(|same| {
            let (cause, test) = same[0];
            let others = if same.len() > 1 { format!(" and {} more", same.len() - 1) } else { String::new() };
            format!("{} ({}){others}: {}", self.name(test), plural(test.runs, "run"), Escaped(clip(cause, 300)))
        });
        list(out, "in real time", real)?;
        let stopped = &self.summary.stopped;
        let unusable = self.summary.tests.iter().filter_map(|test| {
            let lost = test.lost.unusable.as_ref()?;
            let why = Escaped(clip(&lost.first.describe(), 300)).to_string();
            Some(format!("{}: {} {why}", self.name(test), plural(lost.runs, "run")))
        });
        list(out, "set aside", stopped.iter().map(|runs| self.stopped(runs)).chain(unusable))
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
        format!("{}: {which} was stopped after {:.1} s; see {next}", self.names.of(&runs.id), took.as_secs_f64())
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
pub fn total(summary: &Summary) -> String {
    use TestResult::*;
    let is_counted = |test: &&Test| !test.is_known() && test.stub.is_none() && !test.is_scenario;
    let counted = |result| summary.with(result).filter(is_counted).count();
    let known = summary.tests.iter().filter(|test| test.is_known()).count();
    let counts = [(counted(Flaky), "flaky"), (counted(Fails), "failing"), (known, "with known failures")];
    let counts = counts.into_iter().chain([Undecided, Unfinished, Passed, Skipped].map(|it| (counted(it), it.name())));
    let stubs = summary.tests.iter().filter(|test| test.stub.is_some() && !test.is_scenario).count();
    let counts = counts.chain([(stubs, "not implemented"), (summary.errors.len(), "not searched after an error")]);
    let counts = Vec::from_iter(counts.filter(|(count, _)| *count > 0).map(|(count, name)| format!("{count} {name}")));
    let mut parts = Vec::from_iter((!counts.is_empty()).then(|| counts.join(", ")));
    let scenarios = summary.tests.iter().filter(|test| test.is_scenario && test.stub.is_none());
    if let Some((failed, runs)) =
        scenarios.map(|it| (it.failed.max(it.failures.len() as u64), it.runs)).reduce(|a, b| (a.0 + b.0, a.1 + b.1))
    {
        parts.push(format!("{failed} of {} failed", plural(runs.max(failed), "scenario")));
    }
    if !summary.missed.is_empty() {
        parts.push(format!("{} did not recur", plural(summary.missed.len() as u64, "open bug")));
    }
    let counts = if parts.is_empty() { "no tests".into() } else { parts.join("; ") };
    let runs = plural(summary.tests.iter().map(|test| test.runs).sum(), "run");
    let end = if summary.is_interrupted { ", then interrupted" } else { "" };
    let mut parts = vec![counts, format!("{runs} in {:.1} s{end}", summary.elapsed.as_secs_f64())];
    parts.extend(account::totals(summary));
    parts.join("; ")
}

fn list(out: &mut dyn Write, label: &str, mut lines: impl Iterator<Item = String>) -> io::Result<()> {
    lines.by_ref().take(MAX_LINES).try_for_each(|line| writeln!(out, "{label}: {line}"))?;
    match lines.count() {
        0 => Ok(()),
        more => writeln!(out, "{label}: {more} more (see --format json)"),
    }
}

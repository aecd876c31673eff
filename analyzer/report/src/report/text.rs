//! Writes the report of a check as text. The overall result comes first, then each root cause with its consequences,
//! then what could not be checked.

pub(crate) mod coverage;
pub mod digest;
pub(crate) mod finding;
mod lanes;
pub(crate) mod steps;

use std::collections::BTreeSet;
use std::io::{self, Write};

use peerscope_detect::detect::registry;
use peerscope_detect::finding::TASK_PANICKED;
use peerscope_detect::finding::{Severity, TEST_FAILED};
use peerscope_detect::kinds::{Ending, GapKind};
use peerscope_trace::text::count;

use super::escape::{clip, quoted};
use super::style::{Ink, Pen, Style};
use super::{Detail, FindingNote, Format, Group, Report};

/// The width at which paragraphs are wrapped.
pub(super) const WIDTH: usize = 110;
/// Titles contain names from the trace; a very long one must not fill the screen.
pub(super) const MAX_TITLE: usize = 600;
/// How many root causes are shown by default; the rest are counted.
const MAX_ROOTS: usize = 20;
/// The same for the consequences of one root cause.
const MAX_CONSEQUENCES: usize = 4;

/// The detectors that report a failure itself, and not its cause.
const FAILURES: [&str; 3] = [TEST_FAILED, TASK_PANICKED, registry::LOGGED_CRASH];

/// What stands between a finding and a failure that nothing explains.
pub const UNLINKED: &str = "with no proven link to it";

/// Which commands follow the findings.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum More {
    All,
    /// Not those that only show the moment of a finding. The caller has better ones.
    Explanations,
}

/// The entry in [`super::FORMATS`].
pub(super) const FORMAT: Format = Format { name: "text", write: Report::write_text };

pub(super) fn write(report: &Report, out: &mut dyn Write, style: Style, detail: Detail) -> io::Result<()> {
    let mut pen = Pen::new(out, style);
    let groups = if detail.all { report.ungrouped() } else { report.groups() };
    results(&mut pen, report, &groups, detail)?;
    next_steps(&mut pen, report, &groups, More::All)
}

/// Writes the text report for a caller that has its own list of next steps.
///
/// # Errors
/// If writing fails.
pub fn write_without_next_steps(report: &Report, out: &mut dyn Write, style: Style) -> io::Result<()> {
    results(&mut Pen::new(out, style), report, &report.groups(), Detail::default())
}

fn results(pen: &mut Pen<'_>, report: &Report, groups: &[Group], detail: Detail) -> io::Result<()> {
    verdict(pen, report, groups)?;
    files(pen, report, groups, detail.verbose)?;
    findings(pen, report, groups, detail.all || detail.verbose, "")?;
    let logs = report.logs.as_ref().filter(|logs| !logs.is_empty());
    if !groups.is_empty() || logs.is_some() {
        pen.end()?;
    }
    logs.iter().try_for_each(|logs| logs.write(pen, detail.verbose))?;
    coverage::write(pen, report, detail.verbose)
}

/// The report without its coverage. `aside` follows the first bug, or precedes one that does not show the faulty line.
pub(super) fn without_coverage(
    report: &Report,
    aside: &str,
    more: More,
    out: &mut dyn Write,
    style: Style,
) -> io::Result<()> {
    let (mut pen, groups) = (Pen::new(out, style), report.groups());
    verdict(&mut pen, report, &groups)?;
    files(&mut pen, report, &groups, false)?;
    findings(&mut pen, report, &groups, false, aside)?;
    pen.end()?;
    next_steps(&mut pen, report, &groups, more)
}

/// The findings alone.
pub(super) fn only_findings(pen: &mut Pen<'_>, report: &Report) -> io::Result<()> {
    findings(pen, report, &report.groups(), true, "")
}

/// One occurrence without its consequences; nothing if there is none at `place`.
pub(super) fn one(report: &Report, place: usize, out: &mut dyn Write, style: Style) -> io::Result<()> {
    let Some(group) = report.ungrouped().into_iter().find(|group| group.shown == place) else { return Ok(()) };
    self::group(report, &group, out, style)
}

/// One group with all its witnesses, without its consequences.
pub(super) fn group(report: &Report, group: &Group, out: &mut dyn Write, style: Style) -> io::Result<()> {
    let mut pen = Pen::new(out, style);
    finding::title(&mut pen, report, group, 0)?;
    finding::proof(&mut pen, report, group, 4, true)?;
    finding::fix(&mut pen, &report.findings[group.shown], 4)
}

/// A root cause with its consequences, without color.
pub(super) fn bug(report: &Report, bug: &[Group], out: &mut dyn Write) -> io::Result<()> {
    let mut pen = Pen::new(out, Style::Plain);
    finding::title(&mut pen, report, &bug[0], 0)?;
    finding::proof(&mut pen, report, &bug[0], 4, false)?;
    finding::fix(&mut pen, &report.findings[bug[0].shown], 4)?;
    consequences(&mut pen, report, bug, false)
}

fn verdict(pen: &mut Pen<'_>, report: &Report, groups: &[Group]) -> io::Result<()> {
    let worst = report.worst().or(has_no_events(report).then_some(Severity::Error));
    let worst = worst.or((!report.has_clean_detector()).then_some(Severity::Warning));
    pen.line(worst.map_or(Ink::Good, Ink::Of), headline(report, groups))
}

fn has_no_events(report: &Report) -> bool {
    !report.traces.is_empty() && report.traces.iter().all(|trace| trace.events == 0)
}

/// The first line: `2 errors, 1 warning; first: double-vote at raft.rs:88`.
pub(crate) fn headline(report: &Report, groups: &[Group]) -> String {
    if groups.is_empty() && has_no_events(report) {
        return "nothing was checked: no usable event".into();
    }
    let mut parts = Vec::new();
    for severity in [Severity::Error, Severity::Warning, Severity::Info] {
        let number = groups.iter().filter(|group| report.findings[group.shown].severity == severity).count();
        parts.extend((number > 0).then(|| count(number, severity.name())));
    }
    let mut line = match groups.first().map(|group| &report.findings[group.shown]) {
        Some(first) => format!("{}; {}", parts.join(", "), lead(report, groups, first)),
        None if report.checked_nothing() && report.has_looked_for_crashes() => {
            "no crash is logged; no other detector can use plain lines".to_owned()
        }
        None if report.checked_nothing() => "nothing was checked: no detector can use these events".to_owned(),
        None if report.gaps.iter().any(|gap| gap.kind == GapKind::Ends(Ending::Truncated)) => {
            "no findings up to where the trace is truncated".to_owned()
        }
        None if report.gaps.iter().any(|gap| gap.kind == GapKind::Ends(Ending::Stopped)) => {
            "no findings up to where the run was stopped".to_owned()
        }
        None if report.gaps.iter().any(|gap| gap.kind == GapKind::Ends(Ending::LastLine)) => {
            "no findings up to where the log ends".to_owned()
        }
        None if !report.has_clean_detector() && report.suppressed == 0 => match report.is_complete() {
            true => "nothing was checked: no selected detector applies".to_owned(),
            false => "inconclusive: no detector could complete its check".to_owned(),
        },
        None => format!("no findings; {} clean", count(report.clean.len(), "detector")),
    };
    if groups.is_empty() && !report.gaps.is_empty() {
        line.push_str(&format!(", {}", count(report.not_checked().len(), "coverage gap")));
    }
    if report.suppressed > 0 {
        line.push_str(&format!(" ({} suppressed by the program)", report.suppressed));
    }
    line
}

/// Names the `first` finding. Unless that is the proven cause of every failure, it names a failed test too.
fn lead(report: &Report, groups: &[Group], first: &FindingNote) -> String {
    let shown = |group: &Group| &report.findings[group.shown];
    let (bug, others) = groups.split_at(1 + groups[1..].iter().take_while(|group| group.depth > 0).count());
    let has_cause = bug.iter().any(|group| is_cause(report, group));
    let is_only_bug = others.iter().all(|group| group.depth > 0 || is_side_finding(report, groups, group));
    // The name of a lock that is held across a call does not say that the program hangs.
    let is_deadlock =
        |it: &FindingNote| it.detector == registry::DISTRIBUTED_DEADLOCK && it.severity == Severity::Error;
    let effect = if bug[1..].iter().map(shown).any(is_deadlock) { "; it led to a deadlock" } else { "" };
    if has_cause && is_only_bug && !first.is_cause_unknown() {
        return format!("root cause: {}{effect}", named(first));
    }

    let unknown = if first.is_cause_unknown() { " (cause unknown)" } else { "" };
    let start = format!("first: {}{unknown}{effect}", named(first));
    let is_failure = |it: &&FindingNote| FAILURES.contains(&it.detector);
    let mut roots = others.iter().filter(|group| group.depth == 0 && !group.precedes_failure).map(shown);
    let unlinked = if bug[0].precedes_failure {
        roots.find(is_failure)
    } else {
        roots.find(|root| root.detector == TEST_FAILED && first.detector != TEST_FAILED)
    };
    // A warning may or may not explain a failure.
    let is_only_suspect = !has_cause && !is_failure(&first);
    let suspected = if is_only_suspect { bug.iter().map(shown).find(is_failure) } else { None };
    match (suspected, unlinked) {
        (Some(failure), _) => format!("{start}; it may have led to {}", named(failure)),
        (None, Some(failure)) => format!("{start}; {}: {}", relation(report, &bug[0], failure), named(failure)),
        (None, None) => start,
    }
}

/// Says how a `failure` stands to a `group` that does not explain it. Only within one test can a link be missing.
fn relation(report: &Report, group: &Group, failure: &FindingNote) -> &'static str {
    let mut occurrences = group.occurrences.iter().map(|index| &report.findings[*index]);
    if occurrences.all(|finding| finding.is_of_other_test_than(failure)) {
        "in another test"
    } else if report.findings[group.shown].run() != failure.run() {
        "in another run"
    } else {
        UNLINKED
    }
}

fn named(finding: &FindingNote) -> String {
    let at = finding.src().map_or_else(String::new, |src| format!(" at {}", clip(src, 120)));
    format!("{}{at}", finding.detector)
}

/// Whether `group` can be called a cause. A panic is the failure itself, and a warning may or may not explain one.
fn is_cause(report: &Report, group: &Group) -> bool {
    let finding = &report.findings[group.shown];
    finding.severity == Severity::Error && !FAILURES.contains(&finding.detector)
}

/// Whether `group` is unrelated and needs no attention first: it is no error, or every failure has a known cause.
fn is_side_finding(report: &Report, groups: &[Group], group: &Group) -> bool {
    let fails = |group: &Group| report.findings[group.shown].detector == TEST_FAILED;
    let mut bugs = groups.chunk_by(|_, next| next.depth > 0);
    group.is_unrelated
        && !group.precedes_failure
        && (report.findings[group.shown].severity != Severity::Error
            || bugs.all(|bug| !bug.iter().any(fails) || bug.iter().any(|it| is_cause(report, it))))
}

/// Whether there is an error other than a failed test, which a warning alone may or may not explain.
pub(crate) fn has_proven_error(report: &Report, groups: &[Group]) -> bool {
    let mut shown = groups.iter().map(|group| &report.findings[group.shown]);
    shown.any(|finding| finding.severity == Severity::Error && finding.detector != TEST_FAILED)
}

/// The files, numbered as witnesses refer to them. By default a long list is cut down to a total and the cited files.
fn files(pen: &mut Pen<'_>, report: &Report, groups: &[Group], verbose: bool) -> io::Result<()> {
    const MAX_FILES: usize = 8;
    let several = report.traces.len() > 1;
    let is_brief = several && !verbose && (groups.is_empty() || report.traces.len() > MAX_FILES);
    if is_brief {
        let events = count(report.traces.iter().map(|trace| trace.events).sum(), "event");
        pen.line(Ink::Faint, format_args!("{} files  {events}", report.traces.len()))?;
    }
    let cited: BTreeSet<_> =
        groups.iter().flat_map(|group| &report.findings[group.shown].witnesses).map(|witness| witness.trace).collect();
    for (number, trace) in report.traces.iter().enumerate().filter(|(number, _)| !is_brief || cited.contains(number)) {
        let number = if several { format!("[{number}] ") } else { String::new() };
        let sizes = [count(trace.events, "event"), count(trace.peers, "peer"), count(trace.tasks, "task")];
        pen.line(Ink::Faint, format_args!("{number}{}  {}", trace.path, sizes.join(", ")))?;
    }
    Ok(())
}

/// Each root cause with its consequences. Unless `in_full`, a bug of severity info is only counted if there are worse ones.
fn findings(pen: &mut Pen<'_>, report: &Report, groups: &[Group], in_full: bool, mut aside: &str) -> io::Result<()> {
    let has_worse = report.worst() != Some(Severity::Info);
    let (mut hidden, mut is_listing_unrelated, mut follows_leading) = (0, false, false);
    for (number, bug) in groups.chunk_by(|_, next| next.depth > 0).enumerate() {
        let is_info = bug.iter().all(|group| report.findings[group.shown].severity == Severity::Info);
        if !in_full && (number >= MAX_ROOTS || is_info && has_worse) {
            hidden += bug.len();
            continue;
        }
        let is_brief = !in_full && is_side_finding(report, groups, &bug[0]);
        let is_leading = bug[0].precedes_failure;
        let missing_link = if is_leading { None } else { bug[0].missing_link() };
        if !is_listing_unrelated && let Some(heading) = missing_link {
            pen.end()?;
            let hint = if is_brief { " (see `check --verbose`)" } else { "" };
            pen.line(Ink::Faint, format_args!("{heading}{hint}:"))?;
        } else if follows_leading && !is_leading {
            pen.end()?;
            pen.line(Ink::Faint, "with no proven link to the above:")?;
        }
        is_listing_unrelated = missing_link.is_some();
        follows_leading = is_leading;
        if is_brief {
            finding::title(pen, report, &bug[0], 0)?;
            hidden += bug.len() - 1;
            continue;
        }
        // The aside is about the failure, and not about a finding that is only listed before that.
        let mut own_aside = if is_leading { "" } else { std::mem::take(&mut aside) };
        let root = &report.findings[bug[0].shown];
        if root.blames_no_line() || root.is_of_service() {
            pen.copy(std::mem::take(&mut own_aside))?;
        }
        pen.end()?;
        finding::title(pen, report, &bug[0], 0)?;
        finding::proof(pen, report, &bug[0], 4, in_full)?;
        finding::fix(pen, root, 4)?;
        consequences(pen, report, bug, in_full)?;
        pen.copy(own_aside)?;
    }
    pen.copy(aside)?;
    if hidden > 0 {
        pen.end()?;
        pen.line(Ink::Faint, format_args!("and {} (see `check --verbose`)", count(hidden, "more finding")))?;
    }
    Ok(())
}

/// The consequences of `bug[0]`. By default only one that is more severe than all above it comes with its witnesses.
fn consequences(pen: &mut Pen<'_>, report: &Report, bug: &[Group], in_full: bool) -> io::Result<()> {
    let mut worst = report.findings[bug[0].shown].severity;
    let mut hidden = 0;
    if bug.len() > 1 {
        pen.end()?;
        pen.line(
            Ink::Faint,
            if has_proven_error(report, bug) { "    which led to:" } else { "    which may have led to:" },
        )?;
    }
    for (number, group) in bug[1..].iter().enumerate() {
        let note = &report.findings[group.shown];
        let has_proof = in_full || note.severity < worst;
        if number >= MAX_CONSEQUENCES && !has_proof && note.detector != TEST_FAILED {
            hidden += 1;
            continue;
        }
        finding::title(pen, report, group, 4)?;
        if has_proof {
            finding::proof(pen, report, group, 8, in_full)?;
        }
        // The fix of the cause covers its consequences, unless the cause is only suspected.
        if worst == Severity::Info && note.severity < worst {
            finding::fix(pen, note, 8)?;
        }
        worst = worst.min(note.severity);
    }
    if hidden > 0 {
        pen.line(Ink::Faint, format_args!("    and {hidden} more (see `check --verbose`)"))?;
    }
    Ok(())
}

/// Commands that show more of the first finding.
fn next_steps(pen: &mut Pen<'_>, report: &Report, groups: &[Group], more: More) -> io::Result<()> {
    let Some(root) = groups.first().map(|group| &report.findings[group.shown]) else { return Ok(()) };
    let Some(detector) = registry::find(root.detector) else {
        // `explain` does not know a custom invariant, and the viewer needs its findings file.
        let ([trace], Some(last)) = (&report.traces[..], root.witnesses.last()) else { return Ok(()) };
        return pen
            .line(Ink::Faint, format_args!("more: peerscope log {} --around {}", quoted(&trace.path), last.event));
    };
    pen.line(Ink::Faint, format_args!("more: peerscope explain {}", root.detector))?;
    let ([trace], Some(blamed)) = (&report.traces[..], root.responsible()) else { return Ok(()) };
    if more == More::All && detector.matches("raft") {
        pen.line(
            Ink::Faint,
            format_args!("      peerscope state {} --at event:{}", quoted(&trace.path), blamed.event),
        )?;
    }
    if let Some(wait) = root.witnesses.iter().rev().find(|witness| witness.kind.ends_with(".wait")) {
        pen.line(Ink::Faint, format_args!("      peerscope stuck {} --at event:{}", quoted(&trace.path), wait.event))?;
    }
    if more == More::All {
        pen.line(Ink::Faint, format_args!("      peerscope view {} --at finding:{}", quoted(&trace.path), root.id))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #[test]
    fn simulated_times_are_shown_where_events_have_them() {
        let mut report = super::Report::default();
        assert_eq!(steps::stamp(&report, 1_000_000, Some(7_000_000)), "1.000 ms");
        report.simulated = true;
        assert_eq!(steps::stamp(&report, 1_000_000, Some(7_000_000)), "7.000 ms");
        assert_eq!(steps::stamp(&report, 1_000_000, None), "no sim");
    }

    use peerscope_trace::read::{Problem, ProblemKind};
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;
    use crate::report::{self, Options};

    #[test]
    fn a_report_goes_from_the_root_cause_to_the_coverage_gaps() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":5000,"kind":"test.phase","name":"first election"}
            {"ts":10000,"peer":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":1,"src":"raft.rs:40"}
            {"ts":15000,"peer":0,"task":2,"kind":"lock.wait","lock":"raft","src":"raft.rs:90"}
            {"ts":20000,"peer":0,"task":1,"kind":"lock.wait","lock":"raft","src":"raft.rs:77"}
            "#,
        );
        let cut = Problem { source: None, kind: ProblemKind::CutOff, offset: None, detail: "no end".into() };
        let only = ["self-deadlock", "stuck-task", "two-leaders-in-term"].map(str::to_owned).to_vec();
        let mut report = report::check(&trace, &[cut], &Options { only, ..Options::default() });
        report.traces[0].path = "run.jsonl".into();
        let mut out = Vec::new();
        report.write_text(&mut out, Style::Plain).expect("writing to a Vec cannot fail");
        let expected = "\
2 errors; root cause: self-deadlock at raft.rs:77
run.jsonl  4 events, 1 peer, 2 tasks

error [self-deadlock/1] raft.rs:77
  task 1 of peer 0 waits for lock `raft`, which it already holds
    happened, at 0.020 ms, phase \"first election\"
     1  0.010 ms  task 1 of peer 0 acquires lock `raft`                                       raft.rs:40  #1
     2  0.020 ms  task 1 of peer 0 tries to acquire lock `raft` again and is blocked forever  raft.rs:77  #3

    which led to:
    error [stuck-task/1] raft.rs:77
      task 2 of peer 0 is blocked forever: it waits for lock `raft`, held by task 1 of peer 0, which waits for
      itself

not checked: the trace is truncated; later events are unknown (3 detectors)
more: peerscope explain self-deadlock
      peerscope stuck run.jsonl --at event:3
      peerscope view run.jsonl --at finding:self-deadlock/1
";
        let actual = String::from_utf8(out).expect("UTF-8");
        assert!(actual == expected, "expected:\n{expected}\nactual:\n{actual}");
        // A single finding is written with the same text.
        let mut alone = Vec::new();
        report.write_finding(0, &mut alone, Style::Plain).expect("writing to a Vec cannot fail");
        let alone = String::from_utf8(alone).expect("UTF-8");
        assert!(alone.starts_with("error [self-deadlock/1] ") && expected.contains(&alone), "{alone}");
        assert!(!alone.contains("which led to"), "{alone}");
    }

    #[test]
    fn a_long_chain_of_causes_is_reported_briefly() {
        // Each task panics because the previous one did.
        let falls = |task: u32| {
            let joins =
                format!("{{\"ts\":{task},\"task\":{task},\"kind\":\"task.joined\",\"child\":{}}}\n", task.max(1) - 1);
            let says =
                format!("{{\"ts\":{task},\"task\":{task},\"kind\":\"log\",\"topic\":\"panic\",\"msg\":\"no\"}}\n");
            let ends = format!("{{\"ts\":{task},\"task\":{task},\"kind\":\"task.end\",\"how\":\"panic: no\"}}\n");
            [joins, says, ends].concat()
        };
        let trace = trace_from_jsonl(&(0..100).map(falls).collect::<String>());
        let options = Options { only: vec!["task-panicked".into()], ..Options::default() };
        let mut out = Vec::new();
        report::check(&trace, &[], &options).write_text(&mut out, Style::Plain).expect("writing to a Vec cannot fail");
        let text = String::from_utf8(out).expect("UTF-8");
        assert!(text.contains("100 times") && text.lines().count() <= 25, "{text}");
    }
}

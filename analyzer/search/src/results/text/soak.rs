//! The text report of a soak.

use std::collections::BTreeSet;
use std::io::{self, Write};

use peerscope_run::captured::OUTPUT;
use peerscope_run::supervisor::End;

use crate::causes::Cause;
use crate::report::escape::{Escaped, clip, quoted};
use crate::results::soak::{Rate, Summary, replay_of, simplest};
use crate::soak::journal::Record;
use crate::soak::layout;
use crate::text::duration;

pub(super) fn write(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let (all, ms) = (summary.records.len(), summary.elapsed_ms);
    let folder = quoted(&summary.folder);
    let verdict = summary.verdict();
    let interrupted = if summary.is_interrupted { ", then interrupted" } else { "" };
    writeln!(out, "{} in {}.{} s{interrupted}: {verdict}", runs(all), ms / 1000, ms % 1000 / 100)?;
    // A search aims at failures, so its share of them says nothing about ordinary runs.
    if let Some(Rate { estimate, low, high }) = summary.rate().filter(|_| summary.injected().is_none()) {
        let digits = all.ilog10().saturating_sub(1) as usize;
        let [estimate, low, high] = [estimate, low, high].map(|share| format!("{:.digits$}%", share * 100.0));
        writeln!(out, "failure rate: {estimate} (95% confidence interval: {low} to {high})")?;
    }
    if let Some(ms) = summary.simulated_ms() {
        let verified = summary.verified().len();
        let verified = if verified > 0 { format!("; {} replayed identically", runs(verified)) } else { String::new() };
        writeln!(out, "simulated time: {}{verified}", duration::format(ms.saturating_mul(1_000_000)))?;
    }
    let unrecorded = summary.unrecorded();
    for (tests, runs) in &unrecorded {
        let what = if tests.is_left_out() { "not run" } else { "not recorded" };
        writeln!(out, "{what} in {}: {tests}", names(runs))?;
    }
    if all > 0 && unrecorded.is_empty() && !summary.records.values().any(|record| record.recorded) {
        writeln!(out, "no traces, so only exit statuses were checked: is it instrumented with peerscope?")?;
    }
    let unchecked = summary.numbers(|record| record.unchecked);
    if !unchecked.is_empty() {
        let what = "trace files in subdirectories or without a header";
        writeln!(out, "not checked: {what}, from {}; kept in {folder}", names(&unchecked))?;
    }
    if let Some((preemptions, delays)) = summary.injected() {
        if preemptions > 0 {
            writeln!(out, "preemptions: {preemptions}")?;
        }
        writeln!(out, "delays injected: {delays}")?;
    }
    for (cause, group) in summary.groups() {
        writeln!(out, "\n{}: {}", runs(group.len()), Escaped(cause))?;
        let example = simplest(&group);
        let first = layout::of_run(&summary.folder, example.run);
        example.provoked.iter().try_for_each(|provoked| provoked.write(out, "  "))?;
        if !example.title.is_empty() {
            writeln!(out, "  {}", Escaped(clip(&example.title, 600)))?;
        }
        let ends: BTreeSet<_> = group.iter().map(|record| &*record.end_text).collect();
        let ends = Vec::from_iter(ends).join(", ");
        let is_redundant = matches!(cause, Cause::Ended(_)) || ends == End::Status(0).to_string();
        let ends = if is_redundant { String::new() } else { format!(" ({ends})") };
        writeln!(out, "  {}{}", names(&Vec::from_iter(group.iter().map(|record| record.run))), Escaped(ends))?;
        replay_of(&group).map_or(Ok(()), |replay| replay.write(out, "  "))?;
        match cause {
            Cause::Found { .. } => writeln!(out, "  next: peerscope check {}", quoted(&first))?,
            _ => writeln!(out, "  next: {}", Escaped(first.join(OUTPUT).display()))?,
        }
    }
    write_excused(summary, out)?;
    if summary.records.values().any(Record::has_failing_trace) && !summary.kept_passing().is_empty() {
        writeln!(out, "\ncompare with passing runs: peerscope diff {folder}")?;
    }
    if summary.is_interrupted && all > 0 {
        writeln!(out, "\nto continue, repeat the command with --resume -o {folder}")?;
    }
    Ok(())
}

fn write_excused(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    for group in summary.excused() {
        let (record, provoked) = group[0];
        provoked.write_excused(out, &format!("{}: ", runs(group.len())), record.replay.as_ref())?;
        if provoked.is_first_excused() {
            writeln!(out, "  next: peerscope check {}", quoted(layout::of_run(&summary.folder, record.run)))?;
        }
    }
    Ok(())
}

fn runs(count: usize) -> String {
    if count == 1 { "1 run".into() } else { format!("{count} runs") }
}

fn names(runs: &[usize]) -> String {
    const NAMED: usize = 8;
    let named: Vec<_> = runs.iter().take(NAMED).map(usize::to_string).collect();
    let more = if runs.len() > NAMED { format!(" and {} more", runs.len() - NAMED) } else { String::new() };
    format!("{} {}{more}", if runs.len() == 1 { "run" } else { "runs" }, named.join(", "))
}

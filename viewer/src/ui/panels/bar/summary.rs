//! The summary of a run, behind its verdict: why it failed, what the detectors could and could not check, any problems
//! found while reading it, and its size.

use eframe::egui::{Button, CollapsingHeader, RichText, Ui};
use peerscope_report::report::Report;
use peerscope_trace::vocabulary::Body;

use crate::control::command::Command;
use crate::control::state::Loaded;
use crate::data::words::{self, duration, names};
use crate::ui::panels::prose;

/// The maximum number of files, of problems and of coverage gaps that are listed.
const MAX_LISTED: usize = 20;
/// Longer reasons are truncated. `peerscope check` prints them in full.
const MAX_WHY: usize = 240;

pub(super) fn show(ui: &mut Ui, loaded: &Loaded, commands: &mut Vec<Command>) {
    ui.spacing_mut().item_spacing.y = 2.0;
    failures(ui, loaded, commands);
    match &loaded.report {
        None if loaded.is_given_up() => weak(ui, "The check did not finish, so there are no results."),
        None if loaded.is_outline() => weak(ui, "The check starts once the trace has loaded."),
        None => weak(ui, "The check is running."),
        Some(report) => coverage(ui, report, loaded.told().len()),
    }
    let problems = loaded.run.unexpected_problems();
    if !problems.is_empty() {
        heading(ui, "Trace problems");
        for problem in problems.iter().take(MAX_LISTED) {
            text(ui, &format!("{}: {}", words::problem(problem.kind), names::safe(&problem.detail, 400)));
        }
        more(ui, problems.len());
    }
    heading(ui, "Trace");
    size(ui, loaded);
}

/// Shows why each failed test has failed. A click goes to its end.
fn failures(ui: &mut Ui, loaded: &Loaded, commands: &mut Vec<Command>) {
    for end in loaded.failed().iter().take(MAX_LISTED) {
        let Body::TestEnd(body) = loaded.run.trace().event(*end).body() else { continue };
        // Assertion libraries lay out their messages in indented lines.
        let why = Vec::from_iter(body.why.unwrap_or("no reason was recorded").split_whitespace()).join(" ");
        let title = RichText::new(format!("test failed: {}", names::safe(&why, MAX_WHY))).strong();
        if ui.add(Button::new(title).wrap()).clicked() {
            commands.push(Command::Select(*end));
            ui.close();
        }
    }
    more(ui, loaded.failed().len());
}

fn size(ui: &mut Ui, loaded: &Loaded) {
    let trace = loaded.run.trace();
    let mut parts = vec![names::count(loaded.events(), "event")];
    // An outline has only some of the peers, tasks and locks.
    if !loaded.is_outline() {
        // The count of `check` leaves out the peers that are only mentioned.
        let peers = match loaded.report.as_ref().map(|report| &report.traces[..]) {
            Some([file]) => file.peers,
            _ => trace.peers().len(),
        };
        let counts = [(peers, "peer"), (trace.tasks().len(), "task"), (trace.locks().len(), "lock")];
        parts.extend(counts.map(|(count, thing)| names::count(count, thing)));
    }
    parts.extend((!trace.is_empty()).then(|| duration(loaded.scene.time.length())));
    text(ui, &parts.join(", "));
    for source in trace.sources().iter().take(MAX_LISTED) {
        let mut parts = vec![names::safe(&source.name, 300)];
        parts.extend(source.header.clock.as_ref().map(|clock| format!("{} clock", names::name(clock))));
        let lost = usize::try_from(source.lost_events).unwrap_or(usize::MAX);
        parts.extend((lost > 0).then(|| format!("{} lost", names::count(lost, "event"))));
        weak(ui, &parts.join(", "));
    }
    more(ui, trace.sources().len());
}

fn heading(ui: &mut Ui, text: &str) {
    ui.add_space(8.0);
    ui.strong(text);
}

fn text(ui: &mut Ui, text: &str) {
    prose::label(ui, text, 12.5, ui.visuals().text_color());
}

fn weak(ui: &mut Ui, text: &str) {
    prose::label(ui, text, 12.0, ui.visuals().weak_text_color());
}

fn more(ui: &mut Ui, all: usize) {
    if all > MAX_LISTED {
        weak(ui, &format!("and {} more", all - MAX_LISTED));
    }
}

fn coverage(ui: &mut Ui, report: &Report, bugs: usize) {
    text(ui, &verdict(report, bugs));
    // Several detectors are often blocked for the same reason, which is listed once.
    let reasons = report.not_checked();
    if !reasons.is_empty() {
        heading(ui, &format!("Coverage gaps ({})", reasons.len()));
    }
    for (index, (gap, blind)) in reasons.iter().take(MAX_LISTED).enumerate() {
        text(ui, &format!("• {}", names::safe(&gap.why, MAX_WHY)));
        let title = RichText::new(format!("not checked by {}", names::count(blind.len(), "detector"))).size(12.0);
        CollapsingHeader::new(title.weak()).id_salt(index).show(ui, |ui| weak(ui, &blind.join(", ")));
        if !gap.advice.is_empty() {
            weak(ui, &format!("   {}", gap.advice));
        }
    }
    more(ui, reasons.len());
    if !report.clean.is_empty() {
        CollapsingHeader::new(format!("Clean ({})", report.clean.len()))
            .show(ui, |ui| weak(ui, &report.clean.join(", ")));
    }
    if !report.idle.is_empty() {
        CollapsingHeader::new(format!("Not applicable ({})", report.idle.len())).show(ui, |ui| {
            report.idle.iter().for_each(|(name, why)| weak(ui, &format!("{name}: {why}")));
        });
    }
    if !report.reported_elsewhere.is_empty() {
        heading(ui, "No additional findings");
        weak(ui, &report.reported_elsewhere.join(", "));
    }
    if report.suppressed > 0 {
        weak(ui, &format!("{} suppressed by the program itself", report.suppressed));
    }
}

/// Summarizes the check in one sentence, which never claims full coverage if there are gaps.
fn verdict(report: &Report, bugs: usize) -> String {
    let found = match bugs {
        0 => "No findings".to_owned(),
        some => format!("{} found", names::count(some, "finding")),
    };
    if !report.gaps.is_empty() {
        format!("{found}, but not everything was checked.")
    } else if !report.is_complete() {
        format!("{found} in an incomplete trace; see the trace problems.")
    } else {
        format!("{found}; {} checked everything.", names::count(report.clean.len(), "clean detector"))
    }
}

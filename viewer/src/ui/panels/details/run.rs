//! Shows a summary of the whole trace in the details panel when nothing is selected: its size, any problems found while
//! reading it, and what the detectors could and could not check.

use eframe::egui::{CollapsingHeader, Label, RichText, Ui};
use peerscope_report::report::Report;

use super::rows::{field, heading, text, weak};
use crate::control::state::Loaded;
use crate::data::words::{self, duration, names};

/// The maximum number of files, of problems and of coverage gaps that are listed.
const MAX_LISTED: usize = 20;
/// Longer reasons are truncated. `peerscope check` prints them in full.
const MAX_WHY: usize = 240;

/// The panel of findings has the lists of detectors too, so they are optional.
pub(super) fn show(ui: &mut Ui, loaded: &Loaded, lists_detectors: bool) {
    let trace = loaded.run.trace();
    let title = match trace.sources() {
        [one] => names::name(names::file_name(&one.name)),
        several => names::count(several.len(), "file"),
    };
    ui.add(Label::new(RichText::new(title).size(14.0).strong()).wrap());
    weak(ui, "Select an event or a finding to see its details.");
    ui.add_space(4.0);
    field(ui, "events", &names::grouped(loaded.events()));
    // An outline has only some of the peers, tasks and locks.
    if !loaded.is_outline() {
        // The count of `check` leaves out the peers that are only mentioned.
        let peers = match loaded.report.as_ref().map(|report| &report.traces[..]) {
            Some([file]) => file.peers,
            _ => trace.peers().len(),
        };
        field(ui, "peers", &names::grouped(peers));
        field(ui, "tasks", &names::grouped(trace.tasks().len()));
        field(ui, "locks", &names::grouped(trace.locks().len()));
    }
    if !trace.is_empty() {
        field(ui, "duration", &duration(loaded.scene.time.length()));
    }
    for source in trace.sources().iter().take(MAX_LISTED) {
        field(ui, "file", &names::safe(&source.name, 300));
        if let Some(clock) = &source.header.clock {
            field(ui, "clock", &names::name(clock));
        }
        if source.lost_events > 0 {
            field(ui, "lost", &names::count(usize::try_from(source.lost_events).unwrap_or(usize::MAX), "event"));
        }
    }
    more(ui, trace.sources().len());
    let problems = loaded.run.unexpected_problems();
    if !problems.is_empty() {
        heading(ui, "Trace problems");
        for problem in problems.iter().take(MAX_LISTED) {
            text(ui, &format!("{}: {}", words::problem(problem.kind), names::safe(&problem.detail, 400)));
        }
        more(ui, problems.len());
    }
    heading(ui, "Coverage");
    match &loaded.report {
        None if loaded.is_given_up() => weak(ui, "The check did not finish, so there are no results."),
        None if loaded.is_outline() => weak(ui, "The check starts once the trace has loaded."),
        None => weak(ui, "The check is running."),
        Some(report) => coverage(ui, report, loaded.told().len(), lists_detectors),
    }
}

fn more(ui: &mut Ui, all: usize) {
    if all > MAX_LISTED {
        weak(ui, &format!("and {} more", all - MAX_LISTED));
    }
}

fn coverage(ui: &mut Ui, report: &Report, bugs: usize, lists_detectors: bool) {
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
    if lists_detectors && !report.clean.is_empty() {
        heading(ui, &format!("Clean ({})", report.clean.len()));
        text(ui, &report.clean.join(", "));
    }
    if lists_detectors && !report.idle.is_empty() {
        CollapsingHeader::new(format!("Not applicable ({})", report.idle.len())).show(ui, |ui| {
            report.idle.iter().for_each(|(name, why)| weak(ui, &format!("{name}: {why}")));
        });
    }
    if !report.reported_elsewhere.is_empty() {
        heading(ui, "No additional findings");
        weak(ui, &report.reported_elsewhere.join(", "));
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

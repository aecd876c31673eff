//! Shows the selected finding in the details panel: its description, the events that it cites as evidence, its causes
//! and consequences, and the suggested fix.

use eframe::egui::{CollapsingHeader, Label, RichText, Ui};
use peerscope_detect::detect::registry::DETECTORS;
use peerscope_detect::finding::Class;
use peerscope_report::report::{FindingNote, Report};
use peerscope_trace::model::EventId;

use super::rows::{Link, heading, text, title, weak};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::{self, names};
use crate::render::colors::Palette;

/// The maximum number of listed witnesses.
const MAX_WITNESSES: usize = 200;
/// The maximum number of listed causes, consequences or other occurrences.
const MAX_LINKS: usize = 20;

/// The finding to show.
pub(super) struct Proof<'r> {
    pub(super) report: &'r Report,
    /// Its index in the report.
    pub(super) place: usize,
    pub(super) note: &'r FindingNote,
    /// Whether the selected event has just changed, so that its row should be scrolled into view.
    pub(super) to_witness: bool,
}

impl Proof<'_> {
    pub(super) fn show(&self, ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
        let Proof { report, place, note, .. } = *self;
        let palette = Palette::of(ui.visuals());
        let color = palette.severity(note.severity);
        ui.horizontal_wrapped(|ui| {
            let chip = RichText::new(format!(" {} ", note.severity.name())).strong().color(color);
            ui.label(chip.background_color(palette.severity_background(note.severity)));
            ui.label(RichText::new(&note.id).size(12.0).weak());
            let count = loaded.chains().group(place).map_or(note.count, |group| group.count);
            if count > 1 {
                let times = RichText::new(format!("{count} times")).size(12.0).weak();
                ui.label(times).on_hover_text("Number of occurrences. The witnesses are those of one.");
            }
            let is_unrelated = loaded.chains().group(place).is_some_and(|group| group.is_unrelated);
            if !is_unrelated && note.caused_by.is_empty() && !loaded.chains().effects(place).is_empty() {
                ui.label(RichText::new("root cause").size(12.0).strong());
            }
        });
        title(ui, &names::safe(&note.title, 600));
        weak(ui, &circumstances(note, loaded));
        if !note.fix.is_empty() {
            heading(ui, "Suggested fix");
            text(ui, &names::safe(&note.fix, 1000));
        }
        heading(ui, "Witnesses");
        for number in 0..note.witnesses.len().min(MAX_WITNESSES) {
            self.witness(ui, number, state, loaded, commands);
        }
        if let Some(more) = note.witnesses.len().checked_sub(MAX_WITNESSES).filter(|more| *more > 0) {
            weak(ui, &format!("and {more} more"));
        }
        links(ui, "Caused by", report, loaded.chains().causes(place), commands);
        links(ui, "Led to", report, loaded.chains().effects(place), commands);
        // List the occurrences after the selected one first, so that the user can step through a long list.
        let all = loaded.chains().group(place).map_or(&[][..], |group| &group.occurrences);
        let (before, after) = all.split_at(all.partition_point(|other| *other < place));
        let others: Vec<usize> = after.iter().skip(1).chain(before).take(MAX_LINKS).copied().collect();
        links(ui, "Other occurrences", report, &others, commands);
        explanation(ui, note.detector);
    }

    fn witness(&self, ui: &mut Ui, number: usize, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
        let witness = &self.note.witnesses[number];
        let event = EventId(witness.event);
        let mut head = vec![words::on_clock_in(loaded.run.trace(), loaded.scene.clock(), witness.ts, witness.sim)];
        if (event.0 as usize) < loaded.run.trace().len() {
            let event = loaded.run.trace().event(event);
            head.extend(event.peer().map(|peer| names::peer(event.trace(), peer)));
            head.extend(event.task().map(|task| names::task(event.trace(), task)));
        }
        head.extend(witness.src.as_ref().map(|src| names::name(names::file_name(src))));
        let (head, description) = (head.join(" · "), names::safe(&witness.text, 600));
        let code = witness.excerpt.as_ref().map_or_else(String::new, |code| names::safe(code.trim(), 200));
        let label = format!("{} {} #{}", number + 1, words::plain(&description), witness.event);
        let color = Palette::of(ui.visuals()).severity(self.note.severity);
        let selected = state.event == Some(event);
        let number = Some((number + 1, color));
        let response = Link { number, head: &head, text: &description, code: &code, label: &label, selected }.show(ui);
        if selected && self.to_witness {
            response.scroll_to_me(None);
        }
        if response.clicked() {
            commands.push(Command::Select(event));
        }
    }
}

/// Describes the finding's certainty, time, phase, test and cluster.
fn circumstances(note: &FindingNote, loaded: &Loaded) -> String {
    let sure = match note.class {
        Class::Happened => "happened: observed in the trace",
        Class::Predicted => "predicted: possible in another interleaving",
        Class::Suspected => "suspected: likely, but unconfirmed",
    };
    let first = if note.count > 1 { "first " } else { "" };
    let time = words::on_clock_in(loaded.run.trace(), loaded.scene.clock(), note.ts, note.sim);
    let mut parts = vec![format!("{sure}; {first}at {time}")];
    parts.extend(note.phase.as_ref().map(|phase| format!("phase “{}”", names::safe(phase, 200))));
    parts.extend(note.test.as_ref().map(|test| format!("test {}", names::name(test))));
    parts.extend(note.cluster.as_ref().map(|cluster| format!("cluster {}", names::name(cluster))));
    parts.join(" · ")
}

/// Shows clickable rows for other findings, under the heading `what`.
fn links(ui: &mut Ui, what: &str, report: &Report, places: &[usize], commands: &mut Vec<Command>) {
    for (row, &place) in places.iter().take(MAX_LINKS).enumerate() {
        if row == 0 {
            heading(ui, what);
        }
        let note = &report.findings[place];
        let title = names::safe(&note.title, 300);
        let head = format!("{} · {}", note.severity.name(), note.id);
        let link = Link { number: None, head: &head, text: &title, code: "", label: &note.id, selected: false };
        if link.show(ui).clicked() {
            commands.push(Command::SelectFinding(place));
        }
    }
}

/// Shows the detector's general explanation of this kind of bug.
fn explanation(ui: &mut Ui, name: &str) {
    let Some(detector) = DETECTORS.iter().find(|detector| detector.name == name) else { return };
    heading(ui, &format!("About {name}"));
    text(ui, detector.summary);
    let explain = &detector.explain;
    let parts = [
        ("What it is", explain.what_it_is),
        ("Why it matters", explain.why_it_matters),
        ("Example", explain.example),
        ("How to fix", explain.how_to_fix),
    ];
    for (part, words) in parts {
        CollapsingHeader::new(RichText::new(part).size(12.0)).id_salt((name, part)).show(ui, |ui| {
            for line in words.lines() {
                // Indented lines are code or a sequence of events.
                if line.starts_with(' ') {
                    ui.add(Label::new(RichText::new(line).size(11.5).monospace()).wrap());
                } else {
                    text(ui, line);
                }
            }
        });
    }
    for threshold in detector.thresholds {
        weak(ui, &format!("Threshold {} = {}: {}", threshold.name, threshold.default, threshold.reason));
    }
}

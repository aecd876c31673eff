//! Shows the selected event in the details panel: its fields, source line and related events, and the findings that
//! cite it.

use eframe::egui::{Align, Label, Layout, RichText, Ui};
use peerscope_detect::facts::Facts;
use peerscope_report::plumbing::is_search_field;
use peerscope_report::words::field::topic;
use peerscope_trace::model::EventId;

use super::answer::short_time;
use super::rows::{Link, code, field, heading, title, weak};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::{self, names};
use crate::render::colors::Palette;

/// The maximum number of listed findings that cite the event.
const MAX_FINDINGS: usize = 8;

pub(super) fn show(
    ui: &mut Ui,
    facts: &Facts<'_>,
    event: EventId,
    state: &State,
    loaded: &Loaded,
    commands: &mut Vec<Command>,
) {
    head(ui, facts, loaded, event);
    fields(facts, event).iter().for_each(|(name, value)| field(ui, name, value));
    origin(ui, event, state, loaded, commands);
    witness_of(ui, event, state, loaded, commands);
    // An outline lacks the data to find related events.
    let related = if loaded.is_outline() { Vec::new() } else { words::related(facts, event) };
    if !related.is_empty() {
        heading(ui, "Related events");
        for (what, other) in related {
            link(ui, facts, loaded, &what, other, commands);
        }
    }
}

/// The fields that are not shown elsewhere.
fn fields(facts: &Facts<'_>, event: EventId) -> Vec<(String, String)> {
    let mut own = words::own_fields(facts, event);
    own.retain(|(name, _)| !matches!(&**name, "src" | "topic") && !is_search_field(facts.trace().event(event), name));
    own
}

/// Shows the source line, and the button that draws the causal past.
fn origin(ui: &mut Ui, event: EventId, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let src = loaded.run.trace().event(event).src();
    if source(ui, loaded, src) {
        // After stepping, the selected line is a statement's and not this event's.
        if state.source_location(loaded).as_deref() != src {
            commands.push(Command::Select(event));
        }
        commands.push(Command::OpenSource);
    }
    ui.add_space(4.0);
    if ui.small_button("What led to this?").on_hover_text("Draw its causal past as a sequence diagram (Z)").clicked() {
        commands.push(Command::DrawPast);
    }
}

/// Returns what happens in `event`, after its task and peer if it has any.
fn sentence(facts: &Facts<'_>, event: EventId) -> String {
    let trace = facts.trace();
    let text = words::event_text(facts, event);
    let has_author = trace.event(event).task().is_some() || trace.event(event).peer().is_some();
    if has_author { format!("{}: {text}", names::author(trace, event)) } else { text }
}

/// Shows the event's author, description, id, kind, time and context.
fn head(ui: &mut Ui, facts: &Facts<'_>, loaded: &Loaded, event: EventId) {
    let trace = facts.trace();
    title(ui, &sentence(facts, event));
    let kind = names::name(trace.event(event).kind_name());
    weak(ui, &format!("#{} · {kind} · {}", event.0, short_time(event, loaded)));
    let mut context = vec![format!("topic {}", names::name(topic(trace.event(event))))];
    // The title has the peer and the task.
    let rest = words::event_head(trace, event).into_iter().filter(|(name, _)| !matches!(&**name, "peer" | "task"));
    context.extend(rest.map(|(name, value)| format!("{name} {value}")));
    weak(ui, &context.join(" · "));
    ui.add_space(4.0);
}

/// Shows the location and its line, and returns whether the user asked to open it.
pub(super) fn source(ui: &mut Ui, loaded: &Loaded, src: Option<&str>) -> bool {
    let Some(src) = src.map(|src| names::safe(src, 300)) else { return false };
    ui.add_space(4.0);
    let mut wants_editor = false;
    ui.with_layout(Layout::right_to_left(Align::Min), |ui| {
        if ui.small_button("Copy").on_hover_text("Copy file:line to the clipboard").clicked() {
            ui.ctx().copy_text(src.clone());
        }
        wants_editor = ui.small_button("Open").on_hover_text("Open this line in your editor").clicked();
        ui.with_layout(Layout::left_to_right(Align::Min), |ui| {
            ui.add(Label::new(RichText::new(&src).size(12.0).monospace()).truncate()).on_hover_text(&src);
        });
    });
    if let Some(line) = loaded.sources.quote(&src) {
        code(ui, &line);
    }
    wants_editor
}

/// Shows a clickable row for a related event: the relation `what`, its time, author and description.
pub(super) fn link(
    ui: &mut Ui,
    facts: &Facts<'_>,
    loaded: &Loaded,
    what: &str,
    event: EventId,
    commands: &mut Vec<Command>,
) {
    let head = format!("{what} · {}", short_time(event, loaded));
    let text = sentence(facts, event);
    let label = format!("{what} #{}", event.0);
    let link = Link { number: None, head: &head, text: &text, code: "", label: &label, selected: false };
    if link.show(ui).clicked() {
        commands.push(Command::Select(event));
    }
}

/// Lists the findings that cite the event.
fn witness_of(ui: &mut Ui, event: EventId, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    // Check the sorted marks first, which avoids a scan of all findings for most events.
    if loaded.scene.marks.of(event).is_none() {
        return;
    }
    let Some(report) = &loaded.report else { return };
    let proof = |place: usize| {
        let witnesses = &report.findings[place].witnesses;
        witnesses.iter().position(|witness| witness.event == event.0)
    };
    let findings = (0..report.findings.len()).filter_map(|place| Some((place, proof(place)?)));
    heading(ui, "Witness of");
    for (place, witness) in findings.take(MAX_FINDINGS) {
        let note = &report.findings[place];
        let color = Palette::of(ui.visuals()).severity(note.severity);
        let title = names::safe(&note.title, 300);
        let head = format!("{} · {}", note.severity.name(), note.id);
        let link = Link {
            number: Some((witness + 1, color)),
            head: &head,
            text: &title,
            code: "",
            label: &note.id,
            selected: state.finding == Some(place),
        };
        if link.show(ui).clicked() {
            commands.push(Command::SelectFinding(place));
        }
    }
}

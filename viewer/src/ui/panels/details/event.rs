//! Shows the selected event in the details panel: its fields, source line, related events and causal chain, and the
//! findings that cite it.

use eframe::egui::{Align, Label, Layout, RichText, Ui};
use peerscope_detect::facts::Facts;
use peerscope_report::plumbing::is_search_field;
use peerscope_report::words::field::topic;
use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::vocabulary::Kind;

use super::rows::{Link, code, field, heading, title, titled_lines, weak};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::{self, names};
use crate::render::colors::Palette;
use crate::time::clock::Clock;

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
    let trace = facts.trace();
    let clock = loaded.scene.clock();
    head(ui, facts, clock, event);
    fields(facts, event).iter().for_each(|(name, value)| field(ui, name, value));
    origin(ui, event, state, loaded, commands);
    // An outline lacks the data to find related events.
    if loaded.is_outline() {
        heading(ui, "Related events");
        weak(ui, "Available once the trace has loaded.");
        return;
    }
    let tooltips = words::event_tooltips(facts, loaded.scene.clock_times(trace), event);
    if !tooltips.is_empty() {
        heading(ui, "Part of");
        for lines in tooltips {
            titled_lines(ui, &lines);
        }
    }
    rpc(ui, facts, loaded, event, commands);
    witness_of(ui, event, state, loaded, commands);
    past(ui, facts, loaded, event, commands);
    let steps: Vec<_> = words::rpc_of_event(facts, event)
        .map(|rpc| words::rpc_steps(facts, rpc).into_iter().map(|(_, step)| step).collect())
        .unwrap_or_default();
    let mut related = one_way(event, facts, loaded);
    related.extend(words::related(facts, event));
    related.retain(|(_, other)| !steps.contains(other));
    if !related.is_empty() {
        heading(ui, "Related events");
        for (what, other) in related {
            link(ui, facts, clock, &what, other, false, commands);
        }
    }
}

/// Shows the description, the fields and the source side by side.
pub(super) fn strip(
    ui: &mut Ui,
    facts: &Facts<'_>,
    event: EventId,
    state: &State,
    loaded: &Loaded,
    commands: &mut Vec<Command>,
) {
    const FIELDS_IN_COLUMN: usize = 6;
    ui.add_space(4.0);
    ui.columns_const(|[left, middle, right]| {
        left.vertical(|ui| head(ui, facts, loaded.scene.clock(), event));
        let fields = fields(facts, event);
        let count = if fields.len() > FIELDS_IN_COLUMN { 2 } else { 1 };
        middle.columns(count, |columns| {
            for (ui, fields) in columns.iter_mut().zip(fields.chunks(fields.len().div_ceil(count).max(1))) {
                fields.iter().for_each(|(name, value)| field(ui, name, value));
            }
        });
        right.vertical(|ui| origin(ui, event, state, loaded, commands));
    });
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

fn moment(trace: &Trace, clock: Clock, event: EventId) -> String {
    words::event_time(clock, trace.event(event))
}

/// Shows the event's author, description, id, kind, time and context.
fn head(ui: &mut Ui, facts: &Facts<'_>, clock: Clock, event: EventId) {
    let trace = facts.trace();
    let what = format!("{}: {}", names::author(trace, event), words::event_text(facts, event));
    title(ui, &what);
    let kind = names::name(trace.event(event).kind_name());
    weak(ui, &format!("#{} · {kind} · {}", event.0, moment(trace, clock, event)));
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

/// Shows a summary of the event's RPC, with a row for each of its events.
fn rpc(ui: &mut Ui, facts: &Facts<'_>, loaded: &Loaded, event: EventId, commands: &mut Vec<Command>) {
    let Some(rpc) = words::rpc_of_event(facts, event) else { return };
    heading(ui, "RPC");
    titled_lines(ui, &words::rpc_lines(facts, loaded.scene.clock_times(facts.trace()), rpc));
    for (what, step) in words::rpc_steps(facts, rpc) {
        link(ui, facts, loaded.scene.clock(), what, step, step == event, commands);
    }
}

/// Shows the causal chain that led to the event, going back from each task to the one that it last depended on.
fn past(ui: &mut Ui, facts: &Facts<'_>, loaded: &Loaded, event: EventId, commands: &mut Vec<Command>) {
    /// The maximum number of steps shown. Selecting the last one continues the chain.
    const MOST: usize = 6;
    let (trace, clock) = (facts.trace(), loaded.scene.clock());
    let steps: Vec<_> = match loaded.past.as_ref().filter(|past| past.of() == event) {
        // Reuse the computed chain, because each step may scan thousands of events.
        Some(past) => past.way().iter().take(MOST).map(|step| (step.taker, step.giver)).collect(),
        None => {
            let back = std::iter::successors(trace.learned_from(event), |(_, giver)| trace.learned_from(*giver));
            back.take(MOST).collect()
        }
    };
    if steps.is_empty() {
        return;
    }
    heading(ui, "Causal chain");
    for (taker, giver) in steps {
        // Also list the event at which the task received this dependency.
        if taker != event {
            link(ui, facts, clock, "which followed", taker, false, commands);
        }
        link(ui, facts, clock, "after", giver, false, commands);
    }
}

/// The other end of a one-way message. This comes from the scene's routes, because the facts do not pair such events.
fn one_way(event: EventId, facts: &Facts<'_>, loaded: &Loaded) -> Vec<(String, EventId)> {
    /// How many earlier messages of each route are searched.
    const MAX_SEARCHED: usize = 1_000;
    let kind = facts.trace().event(event).kind();
    if !matches!(kind, Some(Kind::MsgSend | Kind::MsgRecv)) {
        return Vec::new();
    }
    let is_sent = kind == Some(Kind::MsgSend);
    let peer = facts.trace().event(event).peer();
    let label = |what: &str, is_guess: bool| format!("its {}{what}", if is_guess { "guessed " } else { "" });
    let mut found = Vec::new();
    for route in &loaded.scene.routes {
        let sent = route.legs.sent_by(event);
        if is_sent {
            let legs = route.legs.within(sent);
            found.extend(legs.filter_map(|leg| Some((label("arrival", leg.is_guess()), leg.to?))));
        } else if route.to == peer {
            let leg = route.legs.within(0..sent.start).rev().take(MAX_SEARCHED).find(|leg| leg.to == Some(event));
            found.extend(leg.map(|leg| (label("send", leg.is_guess()), leg.from)));
        }
    }
    found
}

/// Shows a clickable row for a related event: the relation `what`, its time, author and description.
pub(super) fn link(
    ui: &mut Ui,
    facts: &Facts<'_>,
    clock: Clock,
    what: &str,
    event: EventId,
    selected: bool,
    commands: &mut Vec<Command>,
) {
    let trace = facts.trace();
    let head = format!("{what} · {}", moment(trace, clock, event));
    let text = format!("{}: {}", names::author(trace, event), words::event_text(facts, event));
    let label = format!("{what} #{}", event.0);
    let link = Link { number: None, head: &head, text: &text, code: "", label: &label, selected };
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

//! The answer to the last click. For an event it shows the election, entry, call, wait or hold that the event is part of,
//! and then its fields. For a finding it shows the evidence.

pub(super) mod answer;
mod event;
mod finding;
mod rows;
mod statement;
#[cfg(test)]
pub(crate) mod tests;

use std::sync::{Arc, Mutex, PoisonError};

use eframe::egui::{Id, ScrollArea, Ui};
use peerscope_report::words::answers::{Answer, Answers};
use peerscope_trace::model::{Dense, EventId};

use self::finding::Proof;
use super::focus;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::lane::{Look, Subject};
use crate::time::clock::Clock;
use crate::ui::latest::Latest;

/// What the user has clicked, which has selected an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Clicked {
    Event,
    /// The log entry at this index.
    Index(u64),
    /// A period without a leader, with the event that ends it.
    Gap(Option<EventId>),
}

/// The selected event, what was clicked, and the clock.
type Question = (EventId, Clicked, Clock);
/// The latest answers, kept between frames.
type Kept = Arc<Mutex<Latest<Question, Vec<Answer>>>>;

/// Shows the details panel.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    match selected(state, loaded) {
        Some(event) => of_event(ui, event, state, loaded, commands),
        None => scrolled(ui, Id::unique(("details", state.finding)), |ui| contents(ui, state, loaded, commands)),
    }
}

fn selected(state: &State, loaded: &Loaded) -> Option<EventId> {
    state.event.filter(|event| event.index() < loaded.run.trace().len())
}

fn of_event(ui: &mut Ui, event: EventId, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    if let Some(step) = state.step_without_event(loaded) {
        let subject = Id::unique(("statement", event, &step.src));
        return scrolled(ui, subject, |ui| statement::show(ui, &step, event, loaded, commands));
    }
    let clicked = clicked(event, state, loaded);
    // An outline has too few events to answer from.
    let answers = if loaded.is_outline() { Some(Arc::default()) } else { answers(ui, event, clicked, loaded) };
    let Some(answers) = answers else { return drop(ui.weak("Computing the answer…")) };
    scrolled(ui, Id::unique(("event", event, clicked)), |ui| {
        ui.scope(|ui| answer::show(ui, &answers, loaded, commands));
        if !answers.is_empty() {
            ui.separator();
        }
        loaded.run.facts(|facts| event::show(ui, facts, event, state, loaded, commands));
    });
}

fn clicked(event: EventId, state: &State, loaded: &Loaded) -> Clicked {
    if let Some(index) = state.selected_index() {
        return Clicked::Index(index);
    }
    let lane = state.lane.and_then(|lane| loaded.scene.lanes.get(lane)).filter(|lane| lane.subject == Subject::Leaders);
    let tracks = lane.into_iter().flat_map(|lane| &lane.tracks);
    let mut blocks = tracks.flat_map(|track| (0..track.len()).map(|index| track.block(index)));
    match blocks.find(|block| block.begin == event) {
        Some(block) if block.look == Look::NoLeader => Clicked::Gap(block.end),
        _ => Clicked::Event,
    }
}

/// Returns the answers about what was clicked, once they are computed.
fn answers(ui: &Ui, event: EventId, clicked: Clicked, loaded: &Loaded) -> Option<Arc<Vec<Answer>>> {
    let question = (event, clicked, loaded.scene.clock());
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Kept>(Id::unique("answers"))));
    let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
    let (answered, answers) = kept.of(ui.ctx(), &loaded.run, question, move |facts| {
        let answers = Answers::new(facts, question.2 == Clock::Simulated);
        match (clicked, facts.trace().event(event).peer()) {
            (Clicked::Index(index), Some(peer)) => answers.about_index(peer, index),
            (Clicked::Gap(end), _) => Vec::from_iter(answers.about_gap(event, end)),
            _ => answers.about(event),
        }
    })?;
    (answered == question).then_some(answers)
}

/// Shows `content`, from its top whenever its `subject` changes.
fn scrolled(ui: &mut Ui, subject: Id, content: impl FnOnce(&mut Ui)) {
    let id = ui.scope_id().with("subject");
    let before = ui.data_mut(|data| data.get_temp_mut_or_default::<Option<Id>>(id).replace(subject));
    let area = ScrollArea::vertical().id_salt("details").auto_shrink(false).animated(false);
    let area = if before == Some(subject) { area } else { area.vertical_scroll_offset(0.0) };
    area.show(ui, |ui| {
        tighten(ui);
        content(ui);
        focus::follow(ui);
    });
}

/// The panel has many short lines, so it has tighter spacing than buttons do.
fn tighten(ui: &mut Ui) {
    ui.spacing_mut().item_spacing.y = 2.0;
    ui.spacing_mut().interact_size.y = 17.0;
}

fn contents(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    tighten(ui);
    let report = loaded.report.as_ref();
    let before: Option<EventId> =
        ui.data_mut(|data| std::mem::replace(data.get_temp_mut_or_default(Id::unique("details")), state.event));
    let to_witness = before != state.event && state.touched;
    match state.finding.and_then(|place| Some((report?, place, report?.findings.get(place)?))) {
        Some((report, place, note)) => Proof { report, place, note, to_witness }.show(ui, state, loaded, commands),
        None if loaded.is_plain_log() => _ = ui.weak("Click a line to see its fields."),
        None => _ = ui.weak("Click a role, a message, a lock or an entry to see its history."),
    }
}

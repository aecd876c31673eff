//! Lists the tasks that wait or hold a lock at the cursor, as `peerscope stuck` does: deadlock cycles first, then the
//! other chains of the wait-for graph by their roots.

use std::sync::{Arc, Mutex, PoisonError};

use eframe::egui::{Id, RichText, ScrollArea, Ui};
use peerscope_report::words::answers::{Answer, Answers};
use peerscope_trace::model::EventId;

use super::details::answer;
use super::focus;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::time::clock::Clock;
use crate::ui::latest::Latest;

/// The latest list, keyed by its event, the time of the cursor and the clock, and kept between frames.
type Kept = Arc<Mutex<Latest<(EventId, Option<i64>, Clock), Vec<Answer>>>>;

/// Shows the wait-for graph at the cursor.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let Some(event) = state.cursor(loaded) else {
        ui.weak("The wait-for graph is available once the trace has loaded.");
        return;
    };
    let clock = loaded.scene.clock();
    // The cursor may lie between two events, as it does during a stall.
    let moment = state.moment.map(|place| loaded.scene.moment(loaded.run.trace(), place));
    let ns = moment.map_or(0, |ns| ns.max(0).cast_unsigned());
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Kept>(Id::unique("wait-for graph"))));
    let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
    let latest = kept.of(ui.ctx(), &loaded.run, (event, moment, clock), move |facts| {
        Answers::new(facts, clock == Clock::Simulated).about_waits_at(event, ns)
    });
    // The title has the time of the list that is shown, which may lag behind a dragged cursor.
    let Some(((event, moment, _), groups)) = latest else {
        ui.weak("Computing the wait-for graph…");
        return;
    };
    let time = moment.map_or_else(|| answer::short_time(event, loaded), |ns| answer::short_moment(ns, loaded));
    ui.label(RichText::new(format!("Wait-for graph at {time}")).size(13.0).strong());
    ScrollArea::vertical().id_salt("waiting").auto_shrink(false).min_scrolled_height(0.0).show(ui, |ui| {
        if groups.is_empty() {
            ui.weak("No task is in a recorded wait, or holds a lock.");
        }
        answer::show(ui, &groups, loaded, commands);
        focus::follow(ui);
    });
}

//! Adds the steps of the history, for those accesses that change where the value is.

use rustc_hash::FxHashSet;

use super::Pass;
use crate::executions::Who;
use crate::executions::files::Moment;
use crate::forwards::memory::Id;
use crate::forwards::walks::Hit;
use crate::forwards::{Action, Step};
use crate::values::log::Number;

/// A write, with the places that had the sought value before it and after it.
pub(super) struct Change {
    pub(super) place: String,
    pub(super) before: Vec<Hit>,
    pub(super) after: Vec<Hit>,
    /// What was written, if that has a text.
    pub(super) written: Option<String>,
}

impl Pass<'_, '_> {
    /// Adds a step for a write that changes where the value is. `gain` is the action if the place has got it.
    pub(super) fn report(&mut self, step: Number, change: Change, gain: Action) {
        let Change { place, before, after, written } = change;
        let missing_from = |others: &[Hit]| {
            let paths = FxHashSet::from_iter(others.iter().map(|hit| hit.path.clone()));
            move |hit: &&Hit| !paths.contains(&hit.path)
        };
        if after.len() < before.len() {
            let lost = before.iter().find(missing_from(&after)).unwrap_or(&before[0]);
            let step = self.add(step, Action::Overwritten, &place, lost);
            step.text = written;
            step.detail = Some(place);
        } else if after.len() > before.len() || gain == Action::Decoded && !after.is_empty() {
            let gained = after.iter().find(missing_from(&before)).unwrap_or(&after[0]);
            self.add(step, gain, &place, gained);
        } else if let ([old], [new]) = (&before[..], &after[..])
            && new.path.is_empty()
        {
            // A container that keeps the value is no news, but a string that is written again is.
            let is_same = self.machine.memory.text_of(old.leaf) == self.machine.memory.text_of(new.leaf);
            let action = if is_same { gain } else { Action::Changed };
            self.add(step, action, &place, new);
        }
    }

    pub(super) fn count_local(&mut self, step: Number, name: &str, node: Id) {
        if !self.machine.memory.holds_directly(node) {
            return;
        }
        if self.history.steps.is_empty() {
            self.add_first(step, Action::Appeared, name, node);
        } else {
            self.history.local_copies += 1;
        }
    }

    /// Whose step it is, at this point of the run.
    pub(super) fn who(&mut self, step: Number) -> Who {
        let Some(record) = self.log.get(step) else { return Who::default() };
        let moment =
            Moment { events: self.events, task: record.task() as u32, context: record.context(), ts: self.now };
        self.contexts.at(moment).unwrap_or_default()
    }

    pub(super) fn add(&mut self, step: Number, action: Action, name: &str, hit: &Hit) -> &mut Step {
        let who = self.who(step);
        let place = format!("{name}{}", hit.path);
        let index = self.history.steps.len();
        self.history.steps.push(Step {
            ts: self.now,
            who,
            events: self.events,
            event: None,
            src: self.log.statement(step).map(|statement| statement.src.clone()),
            action,
            place: Some(place.trim_start_matches(['.', ' ']).to_owned()).filter(|place| !place.is_empty()),
            text: self.machine.memory.text_of(hit.leaf),
            detail: None,
        });
        &mut self.history.steps[index]
    }

    /// Adds a step for the first place in `node` that has the value, if there is one.
    pub(super) fn add_first(&mut self, step: Number, action: Action, name: &str, node: Id) {
        if let Some(hit) = self.machine.memory.hits(node).first() {
            self.add(step, action, name, hit);
        }
    }
}

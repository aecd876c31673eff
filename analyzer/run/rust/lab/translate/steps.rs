//! Groups the changes of one peer into steps: a critical section, or one turn of an event loop.
//!
//! Nobody else sees the state in the middle of a step, so only its result becomes events.

use super::Actor;
use crate::rust::lab::rewrite::protocol::{KEYS, Key, Kind};

/// A note about the state.
pub(super) struct Item {
    pub(super) kind: Kind,
    pub(super) numbers: Vec<i64>,
    pub(super) site: String,
}

/// Changes with no message or new task between them.
#[derive(Default)]
pub(super) struct Batch {
    /// The time of the last one.
    pub(super) ts: u64,
    pub(super) items: Vec<Item>,
}

pub(super) struct Step {
    pub(super) begin: Actor,
    /// The task of the handler that has left its work to this step.
    pub(super) handler: Option<u64>,
    pub(super) batches: Vec<Batch>,
}

#[derive(Default)]
pub(super) struct Steps {
    pub(super) all: Vec<Step>,
    /// The task that may continue the last step.
    owner: Option<u64>,
    has_released: bool,
    is_exposed: bool,
}

impl Steps {
    pub(super) fn end(&mut self, task: u64) {
        self.owner.take_if(|owner| *owner == task);
    }

    /// Drops the changes of a step that a crash or the end of the run has cut short, unless they are on disk.
    pub(super) fn cut(&mut self) {
        self.drop_unfinished_if(|batch| batch.items.iter().all(|item| item.kind != Kind::Persist));
    }

    /// Drops the changes of a step whose rest was not recorded. Its first half alone can break a rule.
    pub(super) fn abandon(&mut self) {
        // The step may have gone on under another lock.
        self.has_released = false;
        self.drop_unfinished_if(|_| true);
    }

    fn drop_unfinished_if(&mut self, condition: impl FnOnce(&mut Batch) -> bool) {
        let is_open = self.owner.take().is_some();
        let may_be_seen = self.has_released || self.is_exposed;
        if !is_open || may_be_seen {
            return;
        }
        if let Some(step) = self.all.last_mut() {
            step.batches.pop_if(condition);
        }
    }

    /// The step goes on if the task next changes a field that has another lock, before any other task acts.
    pub(super) fn release(&mut self, task: u64, lock: u64) {
        self.has_released |= self.owner == Some(task) && self.all.last().is_some_and(|it| it.begin.lock == Some(lock));
    }

    /// Notes a message or a new task, which must follow the changes so far.
    pub(super) fn expose(&mut self, actor: Actor) {
        if self.has_released {
            self.owner = None;
        }
        self.is_exposed |= self.owner == Some(actor.task);
    }

    pub(super) fn serve(&mut self, actor: Actor, handler: u64) {
        if self.all.last().is_some_and(|step| step.handler.is_some_and(|earlier| earlier != handler)) {
            self.owner = None;
        }
        self.current(actor).handler = Some(handler);
    }

    pub(super) fn add(&mut self, actor: Actor, item: Item) {
        // An applier may send without the lock, while another task is in the middle of its step.
        let is_beside = self.owner.is_some_and(|owner| owner != actor.task) && !self.has_released;
        if is_beside && !matches!(item.kind, Kind::Set | Kind::Log) {
            let batches = vec![Batch { ts: actor.ts, items: vec![item] }];
            return self.all.insert(self.all.len() - 1, Step { begin: actor, handler: None, batches });
        }
        let is_exposed = std::mem::take(&mut self.is_exposed);
        let batches = &mut self.current(actor).batches;
        let mut batch = batches.pop_if(|_| !is_exposed).unwrap_or_default();
        batch.ts = actor.ts;
        batch.items.push(item);
        batches.push(batch);
    }

    fn current(&mut self, actor: Actor) -> &mut Step {
        let is_other_lock = actor.lock.is_some() && self.all.last().is_some_and(|it| it.begin.lock != actor.lock);
        if self.owner != Some(actor.task) || self.has_released && !is_other_lock {
            (self.owner, self.has_released) = (Some(actor.task), false);
            self.all.push(Step { begin: actor, handler: None, batches: Vec::new() });
        }
        self.all.last_mut().expect("an open step")
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) term: i64,
    pub(super) index: i64,
    pub(super) digest: i64,
}

/// The fields of a solution, in its own numbering.
#[derive(Clone, Default)]
pub(super) struct Fields {
    values: [Option<Vec<i64>>; KEYS],
    pub(super) log: Vec<Entry>,
}

impl Fields {
    /// Returns the key that `item` changes.
    pub(super) fn update(&mut self, item: &Item) -> Option<Key> {
        let (key, values) = match (item.kind, item.numbers.split_first()?) {
            (Kind::Set, (key, values)) => (*Key::ALL.get(*key as usize)?, values),
            (Kind::Log, (kept, entries)) => {
                self.log.truncate(*kept as usize);
                self.log.extend(entries.as_chunks().0.iter().map(|&[term, index, digest]| Entry {
                    term,
                    index,
                    digest,
                }));
                (Key::Log, &[][..])
            }
            _ => return None,
        };
        // No index is this large, and sums of these cannot overflow.
        self.values[key as usize] = Some(values.iter().map(|value| (*value).clamp(-1 << 48, 1 << 48)).collect());
        Some(key)
    }

    pub(super) fn has(&self, key: Key) -> bool {
        self.values[key as usize].is_some()
    }

    pub(super) fn of(&self, key: Key, position: u64) -> Option<i64> {
        self.values[key as usize].as_ref()?.get(position as usize).copied()
    }

    /// `None` counts as -1.
    pub(super) fn get(&self, key: Key) -> i64 {
        self.of(key, 0).unwrap_or(-1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn half_a_step_is_kept_after_a_crash_if_it_is_on_disk_and_never_after_an_overflow() {
        let kept_after = |end: fn(&mut Steps)| {
            let mut steps = Steps::default();
            steps.add(Actor::default(), Item { kind: Kind::Persist, numbers: Vec::new(), site: String::new() });
            end(&mut steps);
            steps.all[0].batches.len()
        };
        assert_eq!(kept_after(Steps::cut), 1);
        assert_eq!(kept_after(Steps::abandon), 0);
    }

    #[test]
    fn an_overflow_between_two_locks_drops_the_first_half() {
        let actor = Actor { lock: Some(1), ..Actor::default() };
        let mut steps = Steps::default();
        steps.add(actor, Item { kind: Kind::Set, numbers: Vec::new(), site: String::new() });
        steps.release(actor.task, 1);
        steps.abandon();
        assert!(steps.all[0].batches.is_empty());
    }
}

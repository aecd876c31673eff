//! Passes the notes of a lab on, together with what only the scheduler knows: the locks and waits of their threads.

use peerscope_detect::course;

use super::Translator;
use crate::rust::cargo::output::Panic;
use crate::rust::cargo::protocol::Awaited;
use crate::rust::lab::rewrite::protocol::Note;
use crate::rust::lab::translate::{Abort, Actor};

/// The peer that has applied a wrong entry finishes its step within this time.
const STEP_NS: u64 = 100_000;

impl Translator<'_> {
    fn lab_actor(&mut self) -> Actor {
        let (ts, thread, holder) = (self.record.stamp, self.record.thread, self.actor());
        // The tester holds a lock of its own while it calls a peer.
        let held = self.holds.keys().filter(|(_, own)| [thread, holder].contains(own));
        let lock = held.map(|(lock, _)| *lock).max();
        Actor { ts, task: self.task(), peer: self.lab.running(thread).0, lock }
    }

    pub(super) fn add_note(&mut self, length: usize) {
        let actor = self.lab_actor();
        match self.notes.split_off(..length).and_then(Note::decode) {
            Some(note) => self.lab.add(self.record.thread, actor, &note),
            None => self.lab.overflows(actor),
        }
    }

    /// The tester checks applied entries and clients' values on threads of their own, whose panics only make the test fail later.
    pub(super) fn aborts_test(&mut self, panic: &Panic) -> bool {
        // It also unwraps the handle of a peer that has just crashed.
        let is_check = panic.src.as_deref().is_some_and(course::is_tester_file) && !panic.message.contains("unwrap()");
        let is_beside_test = !self.me().is_leader || self.lab.running(self.record.thread).1.is_some();
        if is_check && is_beside_test && self.lab.has_peers() && self.is_first_panic_of_peer(panic) {
            let ts = self.record.stamp + STEP_NS;
            self.lab.abort.get_or_insert(Abort {
                ts,
                why: panic.message.clone(),
                src: panic.src.clone(),
                facts: Vec::new(),
            });
        }
        self.lab.abort.is_some()
    }

    /// Many solutions panic once they are killed, or when they find a lock poisoned.
    pub(super) fn is_first_panic_of_peer(&self, panic: &Panic) -> bool {
        let has_failed = self.threads.values().any(|thread| thread.is_leader && thread.has_panicked);
        !has_failed && !panic.passes_on_another() && !self.lab.has_crashed(self.record.thread)
    }

    pub(super) fn note_release(&mut self, lock: u64) {
        if self.lab.has_peers() {
            let actor = self.lab_actor();
            self.lab.releases(actor, lock);
        }
    }

    /// A send or a spawn can block too, on a lock inside the library. That is in the middle of a step.
    pub(super) fn note_wait(&mut self, on: Awaited) {
        if !self.lab.has_peers() || self.lab_actor().lock.is_some() {
            return;
        }
        let is_idle = |callee: String| ["recv", "block_on", "park", "wait"].iter().any(|word| callee.contains(word));
        if on == Awaited::Time || self.callee(self.record.origin).is_some_and(is_idle) {
            self.end_step();
        }
    }

    pub(super) fn end_step(&mut self) {
        let actor = self.lab_actor();
        self.lab.waits(actor);
    }
}

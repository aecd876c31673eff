//! Passes the notes of a lab on, together with what only the scheduler knows: the locks and waits of their threads.

use super::Translator;
use crate::course;
use crate::runner::cargo::lab::{Abort, Actor};
use crate::runner::cargo::output::Panic;
use crate::rust_lab::protocol::Note;

impl Translator<'_> {
    fn lab_actor(&mut self) -> Actor {
        let (ts, thread, holder) = (self.record.stamp, self.record.thread, self.actor());
        self.holds.retain(|_, holds| !holds.is_empty());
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
        if is_check && self.lab.has_peers() && !self.me().is_leader && self.is_first_panic_of_peer(panic) {
            self.lab.abort = Some(Abort { ts: self.record.stamp, why: panic.message.clone(), src: panic.src.clone() });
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

    pub(super) fn note_wait(&mut self) {
        if self.lab.has_peers()
            && let actor @ Actor { lock: None, .. } = self.lab_actor()
        {
            self.lab.waits(actor);
        }
    }
}

//! Loom models of *pins*: the reusable cells of a trace file that show what a task currently holds and waits for.
//!
//! A pin is overwritten repeatedly while a reader may be reading it. The models check that the reader never accepts a
//! torn record, or attributes a record to the wrong task.

use loom::sync::Arc;
use loom::thread;

use crate::atomics::{AtomicU64, Ordering, fence};
use crate::protocol;

/// A modeled pin. The state of record `number` is `number`, which stands for its time. Its value is only the parity of
/// `number`, so every second record has the same value.
struct Pin {
    state: AtomicU64,
    value: AtomicU64,
}

/// What one call of `read` returned.
type Look = (u64, u64);

impl Pin {
    fn new() -> Arc<Self> {
        Arc::new(Pin { state: AtomicU64::new(0), value: AtomicU64::new(0) })
    }

    fn fill(&self, number: u64) {
        protocol::fill(&self.state, number, || self.value.store(number % 2 + 1, Ordering::Relaxed));
    }

    fn look(&self) -> Look {
        let look = (self.state.load(Ordering::Relaxed), self.value.load(Ordering::Relaxed));
        // A fence between two `read` calls. Any real kernel orders more than this.
        fence(Ordering::Acquire);
        look
    }

    /// Returns the record that the reader accepts after these reads.
    fn read(&self, looks: usize) -> Option<Look> {
        let first = self.look();
        (1..looks).all(|_| self.look() == first).then_some(first)
    }
}

fn read_while_refilled(looks: usize) {
    let pin = Pin::new();
    pin.fill(1);
    let task = {
        let pin = pin.clone();
        thread::spawn(move || (2..=3).for_each(|number| pin.fill(number)))
    };
    if let Some((number @ 1.., value)) = pin.read(looks) {
        assert_eq!(value, number % 2 + 1, "a torn record was accepted");
    }
    task.join().expect("it ends");
    assert_eq!(pin.read(3), Some((3, 2)));
}

/// A task overwrites its pin twice. A concurrent reader never accepts a record that was not written.
pub(crate) fn refill() {
    read_while_refilled(3);
}

/// The same, with a reader that accepts a record after only two equal reads.
pub(crate) fn seen_twice() {
    read_while_refilled(2);
}

/// A slot passes from one task to another. A record that the reader attributes to a task is really that task's.
pub(crate) fn another_owner() {
    let (pin, owner) = (Pin::new(), Arc::new(AtomicU64::new(0)));
    protocol::own(&owner, 1);
    pin.fill(1);
    let tasks = {
        let (pin, owner) = (pin.clone(), owner.clone());
        thread::spawn(move || {
            protocol::empty(&pin.state);
            protocol::own(&owner, 2);
            pin.fill(2);
        })
    };
    let first = pin.look();
    // The owner is copied by the same `read` call as the pin, in no particular order.
    let whose = owner.load(Ordering::Relaxed);
    let stands_still = pin.look() == first && pin.look() == first;
    if stands_still && first.0 != 0 {
        assert_eq!(whose, first.0, "a hold is attributed to the wrong task");
    }
    tasks.join().expect("it ends");
}

/// The process forks while a task overwrites its pin twice. The child gets a record that was written, or none.
pub(crate) fn fork() {
    let pin = Pin::new();
    pin.fill(1);
    let task = {
        let pin = pin.clone();
        thread::spawn(move || (2..=3).for_each(|number| pin.fill(number)))
    };
    let seen = protocol::look(&pin.state, |state| (state, pin.value.load(Ordering::Relaxed)));
    if let Some((number, value)) = seen {
        assert_eq!(value, number % 2 + 1, "a torn record was accepted");
    }
    task.join().expect("it ends");
    assert_eq!(protocol::look(&pin.state, |state| state), Some(3));
}

/// One thread drops a guard that another thread acquired. Meanwhile, the acquiring thread looks for a free pin, and
/// takes this one if it is free. The record that it then pins must stay, and a reader sees the old record, the new one,
/// or none.
pub(crate) fn take_away() {
    let pin = Pin::new();
    pin.fill(1);
    let other = {
        let pin = pin.clone();
        thread::spawn(move || protocol::empty(&pin.state))
    };
    let task = {
        let pin = pin.clone();
        thread::spawn(move || {
            let is_free = pin.state.load(Ordering::Relaxed) == 0;
            if is_free {
                pin.fill(2);
            }
            is_free
        })
    };
    if let Some((number @ 1.., value)) = pin.read(3) {
        assert_eq!(value, number % 2 + 1, "a torn record was accepted");
    }
    other.join().expect("it ends");
    let expected = if task.join().expect("it ends") { 2 } else { 0 };
    assert_eq!(pin.look().0, expected, "removing the old hold must not remove the new one");
}

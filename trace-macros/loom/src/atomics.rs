//! Wrappers for loom's atomics, under the names that the recorder's `protocol.rs` imports.
//!
//! They can weaken the memory ordering on one line of that file to `Relaxed`. The tests use this to check that some
//! model fails without each ordering.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::panic::Location;

pub(crate) use loom::sync::atomic::Ordering;

// Loom runs all threads of a model on one OS thread, so these apply to the whole model.
thread_local! {
    static WEAKENED: Cell<Option<u32>> = const { Cell::new(None) };
    static MET: RefCell<BTreeSet<u32>> = const { RefCell::new(BTreeSet::new()) };
}

/// Makes this thread's models treat the ordering on `line` of `protocol.rs` as *relaxed*.
pub(crate) fn weaken(line: u32) {
    WEAKENED.set(Some(line));
}

/// Returns the lines of `protocol.rs` whose orderings this thread's models have executed.
pub(crate) fn met() -> BTreeSet<u32> {
    MET.with_borrow(BTreeSet::clone)
}

#[track_caller]
fn order(asked: Ordering) -> Ordering {
    let here = Location::caller();
    if asked == Ordering::Relaxed || !here.file().ends_with("protocol.rs") {
        return asked;
    }
    MET.with_borrow_mut(|met| met.insert(here.line()));
    if WEAKENED.get() == Some(here.line()) { Ordering::Relaxed } else { asked }
}

/// As loom's `fence`, but the ordering can be weakened.
#[track_caller]
pub(crate) fn fence(asked: Ordering) {
    match order(asked) {
        Ordering::Relaxed => {}
        order => loom::sync::atomic::fence(order),
    }
}

macro_rules! atomic {
    ($name:ident, $number:ty) => {
        /// As loom's type of the same name, but the orderings can be weakened.
        #[derive(Debug)]
        pub(crate) struct $name(loom::sync::atomic::$name);

        impl $name {
            pub(crate) fn new(value: $number) -> Self {
                $name(loom::sync::atomic::$name::new(value))
            }

            #[track_caller]
            pub(crate) fn load(&self, asked: Ordering) -> $number {
                self.0.load(order(asked))
            }

            #[track_caller]
            pub(crate) fn store(&self, value: $number, asked: Ordering) {
                self.0.store(value, order(asked));
            }
        }
    };
}

atomic!(AtomicU32, u32);
atomic!(AtomicU64, u64);

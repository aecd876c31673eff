//! Remembers a lock acquisition until its release is recorded.
//!
//! A *hold* is the period during which a task holds a lock. [`Hold`] has the data that the release event needs.
//! [`HoldCell`] stores it inside the lock, so that the lock's guard does not have to carry it.

use std::num::NonZeroU64;
use std::panic::Location;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicPtr, AtomicU64, Ordering};

use super::{Packed, Pin};

/// A lock acquisition that was recorded and has not been released yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hold {
    /// The source line that acquired the lock.
    pub(crate) caller: &'static Location<'static>,
    /// Its sequence number among the acquisitions of this lock.
    pub(crate) seq: u64,
    /// The copy of the acquire record in the task's slot in the trace file.
    pub(crate) pin: Pin,
    /// The values of its release, if the acquire has encoded them.
    pub(crate) packed: Option<Packed>,
}

/// Storage for the hold of one task at a time. Only that task uses it, and the lock itself orders successive holders.
///
/// Relaxed atomics are therefore enough. They cost the same as plain fields, and a caller's mistake can only make the
/// trace wrong.
#[derive(Debug)]
pub(crate) struct HoldCell {
    seq: AtomicU64,
    packed: AtomicU64,
    pin: AtomicPtr<u8>,
    /// Null if the cell is empty.
    caller: AtomicPtr<Location<'static>>,
}

impl HoldCell {
    /// Creates an empty cell.
    pub(crate) const fn new() -> Self {
        HoldCell {
            seq: AtomicU64::new(0),
            packed: AtomicU64::new(0),
            pin: AtomicPtr::new(null_mut()),
            caller: AtomicPtr::new(null_mut()),
        }
    }

    #[inline(always)]
    pub(crate) fn is_empty(&self) -> bool {
        self.caller.load(Ordering::Relaxed).is_null()
    }

    /// Returns the sequence number of the stored hold, if there is one.
    pub(crate) fn seq(&self) -> u64 {
        self.seq.load(Ordering::Relaxed)
    }

    #[inline(always)]
    pub(crate) fn put(&self, hold: Hold) {
        let Hold { caller, seq, pin: Pin(pin), packed } = hold;
        self.packed.store(packed.map_or(0, |packed| packed.0.get()), Ordering::Relaxed);
        self.seq.store(seq, Ordering::Relaxed);
        self.pin.store(pin, Ordering::Relaxed);
        self.caller.store(std::ptr::from_ref(caller).cast_mut(), Ordering::Relaxed);
    }

    #[inline(always)]
    pub(crate) fn take(&self) -> Option<Hold> {
        let caller = self.caller.load(Ordering::Relaxed);
        // SAFETY: the pointer is null, or `put` made it from a `'static` reference.
        let caller = unsafe { caller.as_ref() }?;
        self.caller.store(null_mut(), Ordering::Relaxed);
        let pin = Pin(self.pin.load(Ordering::Relaxed));
        let packed = NonZeroU64::new(self.packed.load(Ordering::Relaxed)).map(Packed);
        Some(Hold { caller, seq: self.seq.load(Ordering::Relaxed), pin, packed })
    }
}

//! What is known of a hold until it ends, and where that lies if nobody carries it along.

use std::num::NonZeroU64;
use std::panic::Location;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicPtr, AtomicU64, Ordering};

use super::{Packed, Pin};

/// A hold whose begin was recorded.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hold {
    /// The line that made it.
    pub(crate) caller: &'static Location<'static>,
    /// Its number among those of its lock.
    pub(crate) seq: u64,
    /// What the file keeps of it.
    pub(crate) pin: Pin,
    /// The values of its release, if the acquire has encoded them.
    pub(crate) packed: Option<Packed>,
}

/// Room for the hold of one task at a time, which alone uses it; something else (a lock) orders one such task after the other.
/// So relaxed atomics do: they cost as much as plain fields, and if a caller is wrong, so is the trace and nothing else.
#[derive(Debug)]
pub(crate) struct HoldCell {
    seq: AtomicU64,
    packed: AtomicU64,
    pin: AtomicPtr<u8>,
    /// Null: there is none.
    caller: AtomicPtr<Location<'static>>,
}

impl HoldCell {
    /// Without a hold.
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

    /// Its number, if there is one.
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
        // SAFETY: it is null or came from a reference to what is never freed, in `put`.
        let caller = unsafe { caller.as_ref() }?;
        self.caller.store(null_mut(), Ordering::Relaxed);
        let pin = Pin(self.pin.load(Ordering::Relaxed));
        let packed = NonZeroU64::new(self.packed.load(Ordering::Relaxed)).map(Packed);
        Some(Hold { caller, seq: self.seq.load(Ordering::Relaxed), pin, packed })
    }
}

//! The part of a hash map that does not depend on its types: from a hash to the position of an entry.

/// An open-addressing table with linear probing. At most half of its slots are in use.
#[derive(Clone, Default)]
pub(super) struct HashIndex {
    /// Empty, or a power of two long.
    slots: Box<[Slot]>,
}

#[derive(Clone, Copy)]
struct Slot {
    hash: u32,
    position: u32,
}

const VACANT: Slot = Slot { hash: 0, position: u32::MAX };

impl Slot {
    #[inline]
    fn is_vacant(self) -> bool {
        self.position == VACANT.position
    }
}

impl HashIndex {
    /// Returns the position with this hash that `matches` accepts.
    #[inline]
    pub(super) fn find(&self, hash: u32, matches: impl Fn(usize) -> bool) -> Option<usize> {
        let mask = self.slots.len().wrapping_sub(1);
        let mut at = hash as usize & mask;
        loop {
            let slot = *self.slots.get(at)?;
            if slot.is_vacant() {
                return None;
            }
            if slot.hash == hash && matches(slot.position as usize) {
                return Some(slot.position as usize);
            }
            at = (at + 1) & mask;
        }
    }

    /// Adds `position`, which is the number of positions so far.
    pub(super) fn push(&mut self, hash: u32, position: usize) {
        assert!(position < VACANT.position as usize, "a map has at most one entry per event");
        if position * 2 >= self.slots.len() {
            self.grow();
        }
        self.place(Slot { hash, position: position as u32 });
    }

    /// Frees a large table, so that clearing takes constant time.
    pub(super) fn clear(&mut self) {
        if self.slots.len() <= 64 { self.slots.fill(VACANT) } else { self.slots = Box::default() }
    }

    #[cold]
    fn grow(&mut self) {
        let larger = vec![VACANT; (self.slots.len() * 2).max(4)].into();
        for slot in std::mem::replace(&mut self.slots, larger) {
            if !slot.is_vacant() {
                self.place(slot);
            }
        }
    }

    #[inline]
    fn place(&mut self, slot: Slot) {
        let at = self.slot_of(slot.hash, VACANT.position as usize);
        self.slots[at] = slot;
    }

    #[inline]
    fn slot_of(&self, hash: u32, position: usize) -> usize {
        let mask = self.slots.len() - 1;
        let mut at = hash as usize & mask;
        while self.slots[at].position as usize != position {
            at = (at + 1) & mask;
        }
        at
    }

    /// Records that the entry with this hash has moved.
    pub(super) fn relocate(&mut self, hash: u32, from: usize, to: usize) {
        let at = self.slot_of(hash, from);
        self.slots[at].position = to as u32;
    }

    /// Removes a position, and moves back the slots whose probe sequence passed it.
    pub(super) fn remove(&mut self, hash: u32, position: usize) {
        let mask = self.slots.len() - 1;
        let mut hole = self.slot_of(hash, position);
        let mut at = (hole + 1) & mask;
        while !self.slots[at].is_vacant() {
            let displacement = at.wrapping_sub(self.slots[at].hash as usize) & mask;
            if displacement >= at.wrapping_sub(hole) & mask {
                self.slots[hole] = self.slots[at];
                hole = at;
            }
            at = (at + 1) & mask;
        }
        self.slots[hole] = VACANT;
    }
}

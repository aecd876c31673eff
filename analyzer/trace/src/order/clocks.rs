//! An append-only store for the vector clocks of the happens-before index.
//!
//! All clocks share one buffer, because a separate allocation would cost more than a short clock itself.

/// The stored clocks, in order of insertion.
#[derive(Debug, Default)]
pub(super) struct Clocks {
    /// The entries of all clocks, one clock after the other.
    entries: Vec<u32>,
    /// The end offset of each clock in `entries`.
    ends: Vec<u32>,
}

impl Clocks {
    /// Stores a copy of `clock` and returns its number, or `None` if the store is full.
    pub(super) fn keep(&mut self, clock: &[u32]) -> Option<u32> {
        let end = u32::try_from(self.entries.len() + clock.len()).ok()?;
        self.entries.extend_from_slice(clock);
        self.ends.push(end);
        Some(self.ends.len() as u32 - 1)
    }

    /// Returns the clock for which [`Clocks::keep`] returned `number`.
    #[inline]
    pub(super) fn get(&self, number: u32) -> Option<&[u32]> {
        let end = *self.ends.get(number as usize)?;
        let start = (number as usize).checked_sub(1).map_or(0, |before| self.ends[before]);
        self.entries.get(start as usize..end as usize)
    }

    pub(super) fn shrink(&mut self) {
        self.entries.shrink_to_fit();
        self.ends.shrink_to_fit();
    }
}

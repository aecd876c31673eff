//! A histogram of events over time, built in one pass without knowing the length of the run.
//!
//! It has a fixed number of bins (cells), whose width doubles whenever an event falls beyond the last one.

/// The number of cells. At least half of them are in use, unless the run lasts fewer ns than that.
const CELLS: usize = 1 << 16;

/// Event counts in cells of equal width. The width doubles whenever the cells no longer cover the run.
pub(super) struct Density {
    /// Where the first cell begins, in ns.
    origin: u64,
    /// The width of a cell is 2^`shift` ns.
    shift: u32,
    cells: Vec<u32>,
    /// The latest event, in ns after the origin.
    latest: u64,
}

impl Density {
    /// Creates an empty histogram. No event may be earlier than `origin`.
    pub(super) fn new(origin: u64) -> Density {
        Density { origin, shift: 0, cells: vec![0; CELLS], latest: 0 }
    }

    /// Counts an event at `ns`.
    #[inline]
    pub(super) fn add(&mut self, ns: u64) {
        let after = ns.saturating_sub(self.origin);
        self.latest = self.latest.max(after);
        while after >> self.shift >= CELLS as u64 {
            self.double();
        }
        self.cells[(after >> self.shift) as usize] += 1;
    }

    #[cold]
    fn double(&mut self) {
        for cell in 0..CELLS / 2 {
            self.cells[cell] = self.cells[2 * cell] + self.cells[2 * cell + 1];
        }
        self.cells[CELLS / 2..].fill(0);
        self.shift += 1;
    }

    /// Adds the counts of `other`, which must have the same origin.
    pub(super) fn add_all(&mut self, mut other: Density) {
        while self.shift < other.shift {
            self.double();
        }
        while other.shift < self.shift {
            other.double();
        }
        self.cells.iter_mut().zip(other.cells).for_each(|(cell, more)| *cell += more);
        self.latest = self.latest.max(other.latest);
    }

    /// The counts in `count` parts of equal length, from the first event to the last.
    pub(super) fn parts(&self, count: usize) -> Vec<u32> {
        let mut parts = vec![0; count];
        let whole = u128::from(self.latest) + 1;
        for (cell, events) in self.cells.iter().enumerate().filter(|(_, events)| **events > 0) {
            // Assign each cell to the part that contains its midpoint.
            let middle = (((2 * cell as u128 + 1) << self.shift) / 2).min(whole - 1);
            parts[(middle * count as u128 / whole) as usize] += events;
        }
        parts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counted(origin: u64, times: impl IntoIterator<Item = u64>) -> Density {
        let mut density = Density::new(origin);
        times.into_iter().for_each(|ns| density.add(ns));
        density
    }

    #[test]
    fn events_are_counted_where_they_were_however_long_the_run_turns_out() {
        assert_eq!(counted(5, [5, 6, 8]).parts(4), [1, 1, 0, 1]);
        assert_eq!(counted(0, [0, 1, 1 << 40, u64::MAX]).parts(2), [3, 1]);
        assert_eq!(counted(0, [u64::MAX / 2 + (1 << 50)]).parts(2), [0, 1]);
        assert_eq!(counted(9, []).parts(3), [0, 0, 0]);
        let even = counted(1_000, (0..1_000_000).map(|event| 1_000 + event * 7)).parts(100);
        assert!(even.iter().all(|count| count.abs_diff(10_000) < 100), "{even:?}");
    }

    #[test]
    fn merged_histograms_add_up() {
        let (short, long) = (0..50_u64, 0..50_000_000_u64);
        let mut both = counted(0, short.clone());
        both.add_all(counted(0, long.clone().step_by(1_000)));
        let mut other = counted(0, long.step_by(1_000));
        other.add_all(counted(0, short));
        assert_eq!(both.parts(10), other.parts(10));
        // An event at the very edge of a part may count to its neighbour.
        let off = both.parts(10).iter().zip([5_050, 5_000]).map(|(count, exact)| count.abs_diff(exact)).max();
        assert!(off <= Some(1), "{:?}", both.parts(10));
    }
}

//! The set of nodes that the linearizability search has visited, so that it explores none twice.
//!
//! A node consists of a key (the object's state and the mandatory operations linearized so far) and the set of optional
//! operations used. An optional operation is one with an unknown outcome. A node counts as visited if the same key was
//! reached with a subset of its optional operations.

use std::hash::Hasher;

use rustc_hash::FxHasher;

/// No row.
const NONE: u32 = u32::MAX;

/// A hash set of nodes. Each is a row of `key` words, followed by `spent` words with one bit per optional operation
/// used.
pub(super) struct Seen {
    key: usize,
    spent: usize,
    /// All rows, concatenated. If `spent` is not 0, each row ends with the number of the next row that has the same
    /// key.
    rows: Vec<u32>,
    /// An open-addressing table with the latest row for each key.
    places: Vec<u32>,
    keys: usize,
}

impl Seen {
    pub(super) fn new(key: usize, spent: usize) -> Self {
        Seen { key, spent, rows: Vec::new(), places: vec![NONE; 64], keys: 0 }
    }

    fn stride(&self) -> usize {
        self.key + self.spent + usize::from(self.spent > 0)
    }

    fn row(&self, number: u32) -> &[u32] {
        let at = number as usize * self.stride();
        &self.rows[at..at + self.stride()]
    }

    /// All rows.
    pub(super) fn rows(&self) -> impl Iterator<Item = &[u32]> {
        self.rows.chunks_exact(self.stride())
    }

    /// The memory in use, in bytes.
    pub(super) fn bytes(&self) -> usize {
        (self.rows.capacity() + self.places.len()) * size_of::<u32>()
    }

    /// Adds a node. Returns `false` if its key was already reached with a subset of its optional operations.
    pub(super) fn insert(&mut self, point: &[u32]) -> bool {
        let (key, spent) = point.split_at(self.key);
        let place = self.place(key);
        let latest = self.places[place];
        let mut other = latest;
        while other != NONE {
            let row = self.row(other);
            if row[self.key..].iter().zip(spent).all(|(theirs, ours)| theirs & !ours == 0) {
                return false;
            }
            other = row.get(self.key + self.spent).copied().unwrap_or(NONE);
        }
        self.places[place] = (self.rows.len() / self.stride()) as u32;
        self.rows.extend_from_slice(point);
        if self.spent > 0 {
            self.rows.push(latest);
        }
        if latest == NONE {
            self.keys += 1;
            if self.keys * 4 > self.places.len() * 3 {
                self.grow();
            }
        }
        true
    }

    /// The slot of `key` in `places`, or the empty slot where it belongs.
    fn place(&self, key: &[u32]) -> usize {
        let mut hasher = FxHasher::default();
        key.iter().for_each(|word| hasher.write_u32(*word));
        let mask = self.places.len() - 1;
        let mut place = hasher.finish() as usize & mask;
        while self.places[place] != NONE && self.row(self.places[place])[..self.key] != *key {
            place = (place + 1) & mask;
        }
        place
    }

    fn grow(&mut self) {
        let larger = vec![NONE; self.places.len() * 2];
        for latest in std::mem::replace(&mut self.places, larger).into_iter().filter(|latest| *latest != NONE) {
            let place = self.place(&self.row(latest)[..self.key]);
            self.places[place] = latest;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_is_new_unless_it_was_reached_with_less() {
        let mut seen = Seen::new(2, 1);
        assert!(seen.insert(&[1, 2, 0b0110]));
        assert!(!seen.insert(&[1, 2, 0b0110]));
        assert!(!seen.insert(&[1, 2, 0b1110]), "it has spent one more");
        assert!(seen.insert(&[1, 2, 0b0011]) && seen.insert(&[1, 2, 0b0100]) && seen.insert(&[2, 1, 0b0110]));
        assert!(!seen.insert(&[1, 2, 0b1011]) && !seen.insert(&[1, 2, 0b0101]));
        assert_eq!(seen.rows().count(), 4);
    }

    #[test]
    fn many_points_are_found_again() {
        let mut seen = Seen::new(3, 0);
        let points = || (0..5_000_u32).map(|number| [number % 7, number, number / 3]);
        assert!(points().all(|point| seen.insert(&point)));
        assert!(!points().any(|point| seen.insert(&point)));
    }
}

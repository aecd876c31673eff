//! A fixed-size hash table that maps source locations to their ids in the trace's string table, and is read without a
//! lock.
//!
//! It is shared by all threads rather than thread-local. A program may start a thread for each request, and each new
//! thread passes the same source lines as the previous ones.

use std::panic::Location;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicPtr, AtomicU32, Ordering};

/// The number of buckets. A location that finds no free bucket is looked up under the definitions lock instead.
const PLACES: usize = 1024;
/// The number of consecutive buckets that are probed for a location.
const CHOICES: usize = 4;

/// Source locations with their string ids. Entries are never removed.
pub(super) struct Lines(Box<[Place; PLACES + CHOICES]>);

type Place = (AtomicPtr<Location<'static>>, AtomicU32);

impl Default for Lines {
    fn default() -> Self {
        Lines(Box::new([const { (AtomicPtr::new(null_mut()), AtomicU32::new(0)) }; PLACES + CHOICES]))
    }
}

impl Lines {
    /// Returns the first bucket to probe for `line`.
    #[inline(always)]
    fn first(line: *const Location<'static>) -> usize {
        line.addr() / align_of::<Location<'static>>() % PLACES
    }

    fn places(&self, line: *const Location<'static>) -> &[Place] {
        &self.0[Self::first(line)..][..CHOICES]
    }

    /// Returns the string id of `line`, if it is in its first bucket.
    #[inline(always)]
    pub(super) fn find_first(&self, line: *const Location<'static>) -> Option<u32> {
        let (known, id) = &self.0[Self::first(line)];
        // Acquire: see `find`.
        std::ptr::eq(known.load(Ordering::Acquire), line).then(|| id.load(Ordering::Relaxed))
    }

    /// Returns the string id of `line`, if it is in the table.
    pub(super) fn find(&self, line: *const Location<'static>) -> Option<u32> {
        // Acquire: the id is stored, and its string is committed to the trace, before the location is published.
        let known = self.places(line).iter().find(|(known, _)| std::ptr::eq(known.load(Ordering::Acquire), line));
        known.map(|(_, id)| id.load(Ordering::Relaxed))
    }

    /// Inserts `line` if one of its buckets is free. Call it once for each line, and never concurrently.
    pub(super) fn add(&self, line: *const Location<'static>, id: u32) {
        if let Some((place, text)) = self.places(line).iter().find(|(known, _)| known.load(Ordering::Relaxed).is_null())
        {
            text.store(id, Ordering::Relaxed);
            place.store(line.cast_mut(), Ordering::Release);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_found_if_they_got_a_bucket() {
        let lines = Lines::default();
        let here: &'static Location<'static> = Location::caller();
        // These addresses all map to the same first bucket.
        let all: Vec<_> =
            (0..CHOICES * 2).map(|number| std::ptr::from_ref(here).wrapping_add(number * PLACES)).collect();
        assert!(all.iter().all(|line| lines.find(*line).is_none()));
        (0..).zip(&all).for_each(|(id, line)| lines.add(*line, id));
        let found: Vec<_> = all.iter().filter_map(|line| lines.find(*line)).collect();
        assert_eq!(found, (0..CHOICES as u32).collect::<Vec<_>>());
    }
}

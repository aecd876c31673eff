//! Source lines that any thread finds without a lock. Each new thread comes to the same lines as those before it, and a program may
//! start one for each request.

use std::panic::Location;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicPtr, AtomicU32, Ordering};

/// So many lines find a place, as long as they are well spread; the others are looked up under the lock.
const PLACES: usize = 1024;
/// So many places may a line have, one beside the other.
const CHOICES: usize = 4;

/// Lines with the ids of their texts. None is ever taken away.
pub(super) struct Lines(Box<[Place; PLACES + CHOICES]>);

type Place = (AtomicPtr<Location<'static>>, AtomicU32);

impl Default for Lines {
    fn default() -> Self {
        Lines(Box::new([const { (AtomicPtr::new(null_mut()), AtomicU32::new(0)) }; PLACES + CHOICES]))
    }
}

impl Lines {
    /// The first of its places.
    #[inline(always)]
    fn first(line: *const Location<'static>) -> usize {
        line.addr() / align_of::<Location<'static>>() % PLACES
    }

    fn places(&self, line: *const Location<'static>) -> &[Place] {
        &self.0[Self::first(line)..][..CHOICES]
    }

    /// The id of the text of `line`, if it has the first of its places.
    #[inline(always)]
    pub(super) fn find_first(&self, line: *const Location<'static>) -> Option<u32> {
        let (known, id) = &self.0[Self::first(line)];
        // Acquire: as below.
        std::ptr::eq(known.load(Ordering::Acquire), line).then(|| id.load(Ordering::Relaxed))
    }

    /// The id of the text of `line`, if it has a place.
    pub(super) fn find(&self, line: *const Location<'static>) -> Option<u32> {
        // Acquire: the id stands there, and its text in the trace, before the line does.
        let known = self.places(line).iter().find(|(known, _)| std::ptr::eq(known.load(Ordering::Acquire), line));
        known.map(|(_, id)| id.load(Ordering::Relaxed))
    }

    /// Gives `line` a place if there is one. One call at a time, and once for each line.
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
    fn lines_are_found_as_long_as_they_have_places() {
        let lines = Lines::default();
        let here: &'static Location<'static> = Location::caller();
        // Neighbours in memory, and those that want the same place.
        let all: Vec<_> =
            (0..CHOICES * 2).map(|number| std::ptr::from_ref(here).wrapping_add(number * PLACES)).collect();
        assert!(all.iter().all(|line| lines.find(*line).is_none()));
        (0..).zip(&all).for_each(|(id, line)| lines.add(*line, id));
        let found: Vec<_> = all.iter().filter_map(|line| lines.find(*line)).collect();
        assert_eq!(found, (0..CHOICES as u32).collect::<Vec<_>>());
    }
}

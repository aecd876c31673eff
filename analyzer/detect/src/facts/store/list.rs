//! A read-only list over packed records, such as the lock holds of a trace.
//!
//! The records are stored as numbers to save memory. The list decodes each one on access, so it yields values instead
//! of references.

use std::fmt;
use std::ops::Range;

/// Packed storage for facts of one type.
pub trait Store {
    /// The decoded type.
    type Fact;

    /// The fact at `place`.
    ///
    /// # Panics
    /// If there is none.
    fn fact(&self, place: usize) -> Self::Fact;
}

/// A range of facts in a [`Store`], as a double-ended iterator.
pub struct List<'s, S> {
    store: &'s S,
    places: Range<usize>,
}

impl<'s, S: Store> List<'s, S> {
    pub(crate) fn new(store: &'s S, places: Range<usize>) -> Self {
        List { store, places }
    }

    /// Whether there is none left.
    pub fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// The fact at `index`, or `None` if the index is out of range.
    pub fn get(&self, index: usize) -> Option<S::Fact> {
        self.clone().nth(index)
    }

    /// Returns an iterator over the same facts, like `iter` on a slice.
    pub fn iter(&self) -> List<'s, S> {
        self.clone()
    }
}

impl<S> Clone for List<'_, S> {
    fn clone(&self) -> Self {
        List { store: self.store, places: self.places.clone() }
    }
}

impl<S: Store> Iterator for List<'_, S> {
    type Item = S::Fact;

    #[inline]
    fn next(&mut self) -> Option<S::Fact> {
        self.places.next().map(|place| self.store.fact(place))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.places.size_hint()
    }

    /// Skips facts without decoding them.
    fn nth(&mut self, count: usize) -> Option<S::Fact> {
        self.places.nth(count).map(|place| self.store.fact(place))
    }
}

impl<S: Store> DoubleEndedIterator for List<'_, S> {
    fn next_back(&mut self) -> Option<S::Fact> {
        self.places.next_back().map(|place| self.store.fact(place))
    }
}

impl<S: Store> ExactSizeIterator for List<'_, S> {}

impl<S: Store<Fact: fmt::Debug>> fmt::Debug for List<'_, S> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Store for Vec<u32> {
        type Fact = u32;

        fn fact(&self, place: usize) -> u32 {
            self[place]
        }
    }

    #[test]
    fn a_list_behaves_like_a_slice() {
        let all: Vec<u32> = (0..20).map(|number| number * number).collect();
        let list = List::new(&all, 5..15);
        let slice = &all[5..15];
        assert!(list.iter().eq(slice.iter().copied()) && list.iter().rev().eq(slice.iter().rev().copied()));
        assert_eq!((list.len(), list.is_empty(), List::new(&all, 3..3).is_empty()), (10, false, true));
        for count in 0..12 {
            assert_eq!(list.get(count), slice.get(count).copied());
            assert!(list.iter().skip(count).eq(slice.iter().skip(count).copied()));
        }
    }
}

//! The objects of the modeled memory, by their addresses.
//!
//! A run has a million of them, and nearly every record looks one up. They are therefore grouped into pages, which a hash
//! table finds. The order of the pages is needed only where an object or a range crosses from one into another.

use std::collections::BTreeSet;
use std::ops::Range;

use rustc_hash::FxHashMap;

use crate::values::log::Number;

const PAGE_BYTES: u64 = 2048;

/// A variable, an allocation or an element of a slice.
#[derive(Clone, Copy)]
pub(super) struct Object {
    pub(super) start: u64,
    pub(super) end: u64,
    pub(super) of: u16,
    /// The index of its node.
    pub(super) node: usize,
    /// Of a local variable, its call.
    pub(super) frame: Option<Number>,
}

#[derive(Default)]
pub(super) struct Objects {
    /// The objects that start in each page, in order. No page is empty.
    pages: FxHashMap<u64, Vec<Object>>,
    order: BTreeSet<u64>,
}

/// The positions of those `objects` that start in `range`.
fn positions(objects: &[Object], range: &Range<u64>) -> Range<usize> {
    objects.partition_point(|it| it.start < range.start)..objects.partition_point(|it| it.start < range.end)
}

impl Objects {
    /// The object that contains `address`.
    pub(super) fn at(&self, address: u64) -> Option<Object> {
        let page = address / PAGE_BYTES;
        let own = self.pages.get(&page).map_or(&[][..], Vec::as_slice);
        let nearest = match own[..own.partition_point(|it| it.start <= address)].last() {
            Some(object) => object,
            None => self.pages.get(self.order.range(..page).next_back()?)?.last()?,
        };
        (address < nearest.end).then_some(*nearest)
    }

    /// Adds `object`, in place of one with the same start.
    pub(super) fn insert(&mut self, object: Object) {
        let page = object.start / PAGE_BYTES;
        let objects = self.pages.entry(page).or_default();
        if objects.is_empty() {
            self.order.insert(page);
        }
        match objects.binary_search_by_key(&object.start, |it| it.start) {
            Ok(position) => objects[position] = object,
            Err(position) => objects.insert(position, object),
        }
    }

    /// The objects that start in `range`, in order.
    pub(super) fn within(&self, range: Range<u64>) -> Vec<Object> {
        let in_page = |page: &u64| self.pages.get(page).map_or(&[][..], |all| &all[positions(all, &range)]);
        if range.is_empty() {
            return Vec::new();
        }
        let first = range.start / PAGE_BYTES;
        let last = (range.end - 1) / PAGE_BYTES;
        if first == last {
            return in_page(&first).to_vec();
        }
        self.order.range(first..=last).flat_map(in_page).copied().collect()
    }

    /// Removes the objects that start in `range`, and returns them.
    pub(super) fn take(&mut self, range: Range<u64>) -> Vec<Object> {
        let taken = self.within(range.clone());
        for neighbors in taken.chunk_by(|one, other| one.start / PAGE_BYTES == other.start / PAGE_BYTES) {
            let page = neighbors[0].start / PAGE_BYTES;
            let objects = self.pages.entry(page).or_default();
            objects.drain(positions(objects, &range));
            if objects.is_empty() {
                self.pages.remove(&page);
                self.order.remove(&page);
            }
        }
        taken
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_and_ranges_can_cross_pages() {
        let mut objects = Objects::default();
        for (start, end) in [(9000, 9008), (8, 16), (2040, 7000), (7000, 7008)] {
            objects.insert(Object { start, end, of: 1, node: 0, frame: None });
        }
        let starts = |objects: Vec<Object>| Vec::from_iter(objects.iter().map(|it| it.start));
        let found = [7, 15, 16, 5000, 6999, 7000, 8999].map(|address| objects.at(address).map(|it| it.start));
        assert_eq!(found, [None, Some(8), None, Some(2040), Some(2040), Some(7000), None]);
        assert_eq!(starts(objects.within(9..9000)), [2040, 7000]);
        assert_eq!(starts(objects.take(7000..u64::MAX)), [7000, 9000]);
        assert_eq!(objects.at(6999).map(|it| it.start), Some(2040));
        assert_eq!(starts(objects.within(0..u64::MAX)), [8, 2040]);
    }
}

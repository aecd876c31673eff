//! A compact replacement for `Vec<Vec<T>>`, built with a counting sort and used for the analyzer's indexes.
//!
//! All groups share one vector of values and one of offsets, so any number of groups takes two allocations.

use std::ops::Range;

/// Values in groups that are numbered from 0. Within a group, values keep their input order.
#[derive(Clone, Debug)]
pub struct Grouped<T> {
    /// Where in `values` each group begins; one entry more than there are groups.
    starts: Vec<u32>,
    values: Vec<T>,
}

impl<T> Default for Grouped<T> {
    fn default() -> Self {
        Grouped { starts: vec![0], values: Vec::new() }
    }
}

impl<T: Copy> Grouped<T> {
    /// Sorts values into `count` groups. `pairs` yields `(group, value)` pairs. It is called twice, and must yield the
    /// same pairs both times.
    pub fn new<P: Iterator<Item = (usize, T)>>(count: usize, pairs: impl Fn() -> P) -> Self {
        let mut starts = vec![0_u32; count + 1];
        let mut any = None;
        for (group, value) in pairs() {
            starts[group + 1] += 1;
            any = Some(value);
        }
        for group in 0..count {
            starts[group + 1] += starts[group];
        }
        let mut next = starts.clone();
        let mut values = any.map_or_else(Vec::new, |any| vec![any; starts[count] as usize]);
        for (group, value) in pairs() {
            values[next[group] as usize] = value;
            next[group] += 1;
        }
        Grouped { starts, values }
    }

    /// How many groups there are.
    #[inline]
    pub fn len(&self) -> usize {
        self.starts.len() - 1
    }

    /// Whether there is no group.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The values of `group`; none if there is no such group.
    #[inline]
    pub fn of(&self, group: usize) -> &[T] {
        &self.values[self.range(group)]
    }

    /// Returns the positions of the values of `group` among all values.
    #[inline]
    pub fn range(&self, group: usize) -> Range<usize> {
        match (self.starts.get(group), self.starts.get(group + 1)) {
            (Some(start), Some(end)) => *start as usize..*end as usize,
            _ => 0..0,
        }
    }

    /// The values of all groups, one group after the other.
    pub fn into_values(self) -> Vec<T> {
        self.values
    }
}

/// As [`Grouped::new`], for a caller that packs the values: `take` gets each group in turn. Returns where each group starts,
/// followed by the number of values. Only about a third of a large input is in memory at once, so `pairs` is called several times.
pub fn for_each_group<T: Copy + Default, P: Iterator<Item = (usize, T)>>(
    count: usize,
    pairs: impl Fn() -> P,
    mut take: impl FnMut(&mut [T]),
) -> Vec<u32> {
    let min_batch = if cfg!(test) { 4 } else { ((16 << 20) / size_of::<T>() as u32).max(1 << 20) };
    let mut starts = vec![0_u32; count + 1];
    pairs().for_each(|(group, _)| starts[group + 1] += 1);
    (0..count).for_each(|group| starts[group + 1] += starts[group]);
    let batch = min_batch.max(starts[count].div_ceil(3));
    let mut first = 0;
    while first < count {
        let offset = starts[first];
        let groups = starts[first + 1..].partition_point(|end| end - offset <= batch).max(1);
        let mut next: Vec<u32> = starts[first..first + groups].iter().map(|start| start - offset).collect();
        let mut values = vec![T::default(); (starts[first + groups] - offset) as usize];
        pairs().for_each(|(group, value)| {
            if let Some(next) = next.get_mut(group.wrapping_sub(first)) {
                values[*next as usize] = value;
                *next += 1;
            }
        });
        for group in starts[first..=first + groups].windows(2) {
            take(&mut values[(group[0] - offset) as usize..(group[1] - offset) as usize]);
        }
        first += groups;
    }
    starts
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(peerscope_test_support::seeded())]

        #[test]
        fn batches_give_the_same_groups(pairs in prop::collection::vec((0_usize..12, any::<u8>()), 0..80)) {
            let (grouped, mut groups) = (Grouped::new(12, || pairs.iter().copied()), Vec::new());
            let starts = for_each_group(12, || pairs.iter().copied(), |group| groups.push(group.to_vec()));
            prop_assert!(groups.iter().eq((0..12).map(|group| grouped.of(group))));
            prop_assert_eq!(starts, grouped.starts);
        }
    }

    #[test]
    fn groups_keep_the_order_of_their_values() {
        let pairs = [(2, 'a'), (0, 'b'), (2, 'c')];
        let grouped = Grouped::new(4, || pairs.iter().copied());
        let all: Vec<_> = (0..5).map(|group| grouped.of(group).to_vec()).collect();
        assert_eq!(all, [vec!['b'], vec![], vec!['a', 'c'], vec![], vec![]]);
    }
}

//! A sorted map: a B-tree of two levels.

use std::borrow::Borrow;
use std::ops::{self, Bound, RangeBounds};
use std::{fmt, mem, vec};

use serde::{Serialize, Serializer};

use super::keys::Keys;

/// The most entries in a leaf. It balances moving entries within a leaf against moving leaves, up to millions of entries.
const LEAF: usize = if cfg!(test) { 4 } else { 256 };

#[derive(Clone)]
pub(crate) struct BTreeMap<K, V> {
    /// Sorted by key. None is empty.
    leaves: Vec<Vec<(K, V)>>,
    len: usize,
}

/// A leaf and an offset in it. The position after the last entry is `(leaves.len(), 0)`.
type Position = (usize, usize);

/// The first index below `len` that is not `before`. Unlike `partition_point`, it is not specialized for speed.
#[inline]
fn bisect(len: usize, before: impl Fn(usize) -> bool) -> usize {
    let (mut low, mut high) = (0, len);
    while low < high {
        let middle = (low + high) / 2;
        if before(middle) { low = middle + 1 } else { high = middle }
    }
    low
}

impl<K, V> BTreeMap<K, V> {
    #[inline]
    pub(crate) const fn new() -> Self {
        BTreeMap { leaves: Vec::new(), len: 0 }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(crate) fn clear(&mut self) {
        *self = Self::new();
    }

    #[inline]
    pub(crate) fn iter(&self) -> Iter<'_, K, V> {
        Iter { leaves: &self.leaves, start: (0, 0), end: (self.leaves.len(), 0) }
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.leaves.iter_mut().flatten().map(|(key, value)| (&*key, value))
    }

    pub(crate) fn keys(&self) -> Keys<Iter<'_, K, V>> {
        Keys(self.iter())
    }

    pub(crate) fn values(&self) -> impl DoubleEndedIterator<Item = &V> + Clone {
        self.iter().map(|entry| entry.1)
    }

    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.iter_mut().map(|entry| entry.1)
    }

    pub(crate) fn into_keys(self) -> impl Iterator<Item = K> {
        self.into_iter().map(|entry| entry.0)
    }

    pub(crate) fn into_values(self) -> impl Iterator<Item = V> {
        self.into_iter().map(|entry| entry.1)
    }

    pub(crate) fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    pub(crate) fn last_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next_back()
    }

    pub(crate) fn pop_last(&mut self) -> Option<(K, V)> {
        let offset = self.leaves.last()?.len() - 1;
        Some(self.remove_at((self.leaves.len() - 1, offset)))
    }

    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.len = 0;
        self.leaves.retain_mut(|leaf| {
            leaf.retain_mut(|(key, value)| keep(key, value));
            self.len += leaf.len();
            !leaf.is_empty()
        });
    }

    fn remove_at(&mut self, (leaf, offset): Position) -> (K, V) {
        self.len -= 1;
        let entry = self.leaves[leaf].remove(offset);
        if self.leaves[leaf].is_empty() {
            self.leaves.remove(leaf);
        }
        entry
    }

    #[inline(never)]
    fn insert_at(&mut self, (mut leaf, mut offset): Position, entry: (K, V)) -> &mut V {
        self.len += 1;
        if offset == 0 && leaf > 0 && self.leaves[leaf - 1].len() < LEAF {
            leaf -= 1;
            offset = self.leaves[leaf].len();
        } else if leaf == self.leaves.len() {
            self.leaves.insert(leaf, Vec::new());
        } else if self.leaves[leaf].len() == LEAF {
            let upper = self.leaves[leaf].split_off(LEAF / 2);
            self.leaves.insert(leaf + 1, upper);
            if offset > LEAF / 2 {
                (leaf, offset) = (leaf + 1, offset - LEAF / 2);
            }
        }
        &mut self.leaves[leaf].insert_mut(offset, entry).1
    }
}

impl<K: Ord, V> BTreeMap<K, V> {
    /// The position of `key`, or the one at which to insert it.
    #[inline(never)]
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        let order = |entry: &(K, V)| entry.0.borrow().cmp(key);
        let leaves = &*self.leaves;
        let leaf = bisect(leaves.len(), |leaf| order(&leaves[leaf][leaves[leaf].len() - 1]).is_lt());
        let Some(entries) = leaves.get(leaf) else { return Err((leaf, 0)) };
        let offset = bisect(entries.len() - 1, |offset| order(&entries[offset]).is_lt());
        if order(&entries[offset]).is_eq() { Ok((leaf, offset)) } else { Err((leaf, offset)) }
    }

    pub(crate) fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let Ok((leaf, offset)) = self.find(key) else { return None };
        Some(&self.leaves[leaf][offset].1)
    }

    pub(crate) fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let Ok((leaf, offset)) = self.find(key) else { return None };
        Some(&mut self.leaves[leaf][offset].1)
    }

    #[inline]
    pub(crate) fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).is_ok()
    }

    #[inline]
    pub(crate) fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { map: self, key }
    }

    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok((leaf, offset)) => return Some(mem::replace(&mut self.leaves[leaf][offset].1, value)),
            Err(position) => self.insert_at(position, (key, value)),
        };
        None
    }

    pub(crate) fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let Ok(position) = self.find(key) else { return None };
        Some(self.remove_at(position).1)
    }

    /// The entries with a key in `range`; none if it ends before it starts.
    pub(crate) fn range(&self, range: impl RangeBounds<K>) -> Iter<'_, K, V> {
        let mut entries = self.iter();
        if let Bound::Included(key) | Bound::Excluded(key) = range.start_bound() {
            entries.start = self.bound(key, matches!(range.start_bound(), Bound::Excluded(_)));
        }
        if let Bound::Included(key) | Bound::Excluded(key) = range.end_bound() {
            entries.end = self.bound(key, matches!(range.end_bound(), Bound::Included(_)));
        }
        entries
    }

    /// The position before or after `key`.
    fn bound(&self, key: &K, is_after: bool) -> Position {
        match self.find(key) {
            Ok(position) if is_after => after(&self.leaves, position),
            Ok(position) | Err(position) => position,
        }
    }
}

#[inline]
fn after<T>(leaves: &[Vec<T>], (leaf, offset): Position) -> Position {
    if offset + 1 < leaves[leaf].len() { (leaf, offset + 1) } else { (leaf + 1, 0) }
}

/// A key that may not have a value yet.
pub(crate) struct Entry<'m, K, V> {
    map: &'m mut BTreeMap<K, V>,
    key: K,
}

impl<'m, K: Ord, V> Entry<'m, K, V> {
    pub(crate) fn and_modify(self, modify: impl FnOnce(&mut V)) -> Self {
        if let Some(value) = self.map.get_mut(&self.key) {
            modify(value);
        }
        self
    }

    pub(crate) fn or_insert_with(self, value: impl FnOnce() -> V) -> &'m mut V {
        match self.map.find(&self.key) {
            Ok((leaf, offset)) => &mut self.map.leaves[leaf][offset].1,
            Err(position) => self.map.insert_at(position, (self.key, value())),
        }
    }

    #[inline]
    pub(crate) fn or_insert(self, value: V) -> &'m mut V {
        self.or_insert_with(|| value)
    }

    #[inline]
    pub(crate) fn or_default(self) -> &'m mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

pub(crate) struct Iter<'m, K, V> {
    leaves: &'m [Vec<(K, V)>],
    start: Position,
    end: Position,
}

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Iter { ..*self }
    }
}

impl<'m, K, V> Iterator for Iter<'m, K, V> {
    type Item = (&'m K, &'m V);

    #[inline(never)]
    fn next(&mut self) -> Option<Self::Item> {
        if self.start >= self.end {
            return None;
        }
        let (key, value) = &self.leaves[self.start.0][self.start.1];
        self.start = after(self.leaves, self.start);
        Some((key, value))
    }
}

impl<K, V> DoubleEndedIterator for Iter<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        if self.start >= self.end {
            return None;
        }
        self.end = match self.end {
            (leaf, 0) => (leaf - 1, self.leaves[leaf - 1].len() - 1),
            (leaf, offset) => (leaf, offset - 1),
        };
        let (key, value) = &self.leaves[self.end.0][self.end.1];
        Some((key, value))
    }
}

pub(crate) struct IntoIter<K, V> {
    leaf: vec::IntoIter<(K, V)>,
    leaves: vec::IntoIter<Vec<(K, V)>>,
}

impl<K, V> Iterator for IntoIter<K, V> {
    type Item = (K, V);

    #[inline(never)]
    fn next(&mut self) -> Option<(K, V)> {
        if self.leaf.len() == 0 {
            self.leaf = self.leaves.next()?.into_iter();
        }
        self.leaf.next()
    }
}

impl<K, V> IntoIterator for BTreeMap<K, V> {
    type Item = (K, V);
    type IntoIter = IntoIter<K, V>;

    fn into_iter(self) -> Self::IntoIter {
        IntoIter { leaf: Vec::new().into_iter(), leaves: self.leaves.into_iter() }
    }
}

impl<'m, K, V> IntoIterator for &'m BTreeMap<K, V> {
    type Item = (&'m K, &'m V);
    type IntoIter = Iter<'m, K, V>;

    #[inline]
    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<K, V> Default for BTreeMap<K, V> {
    #[inline]
    fn default() -> Self {
        Self::new()
    }
}

impl<K: Ord, V> Extend<(K, V)> for BTreeMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for BTreeMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> ops::Index<&Q> for BTreeMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("no entry found for key")
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for BTreeMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.iter().eq(other)
    }
}

impl<K: Eq, V: Eq> Eq for BTreeMap<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for BTreeMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: Serialize, V: Serialize> Serialize for BTreeMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self)
    }
}

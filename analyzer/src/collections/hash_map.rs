//! A hash map that keeps its entries in a vector.

use std::borrow::Borrow;
use std::hash::{Hash, Hasher};
use std::{fmt, mem, ops, slice, vec};

use rustc_hash::FxHasher;

use super::hash_index::HashIndex;

/// Iterates in the order of insertion, except that a removal moves the last entry into the gap.
#[derive(Clone)]
pub(crate) struct FxHashMap<K, V> {
    entries: Vec<(K, V)>,
    index: HashIndex,
}

/// Linear probing needs well-mixed low bits, which `FxHasher` does not give for keys with a common stride.
#[inline]
fn hash<Q: Hash + ?Sized>(key: &Q) -> u32 {
    let mut hasher = FxHasher::default();
    key.hash(&mut hasher);
    (hasher.finish().wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as u32
}

impl<K, V> FxHashMap<K, V> {
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn clear(&mut self) {
        self.entries.clear();
        self.index.clear();
    }

    pub(crate) fn drain(&mut self) -> vec::Drain<'_, (K, V)> {
        self.index.clear();
        self.entries.drain(..)
    }

    pub(crate) fn iter(&self) -> Iter<'_, K, V> {
        Iter(self.entries.iter())
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.entries.iter_mut().map(|(key, value)| (&*key, value))
    }

    pub(crate) fn keys(&self) -> impl ExactSizeIterator<Item = &K> + Clone {
        self.entries.iter().map(|entry| &entry.0)
    }

    pub(crate) fn values(&self) -> impl ExactSizeIterator<Item = &V> + Clone {
        self.entries.iter().map(|entry| &entry.1)
    }

    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.entries.iter_mut().map(|entry| &mut entry.1)
    }

    pub(crate) fn into_keys(self) -> impl ExactSizeIterator<Item = K> {
        self.entries.into_iter().map(|entry| entry.0)
    }

    pub(crate) fn into_values(self) -> impl ExactSizeIterator<Item = V> {
        self.entries.into_iter().map(|entry| entry.1)
    }
}

impl<K: Hash + Eq, V> FxHashMap<K, V> {
    fn find<Q: Hash + Eq + ?Sized>(&self, key: &Q) -> (u32, Option<usize>)
    where
        K: Borrow<Q>,
    {
        let hash = hash(key);
        (hash, self.index.find(hash, |position| self.entries[position].0.borrow() == key))
    }

    #[inline]
    pub(crate) fn get<Q: Hash + Eq + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        if self.entries.is_empty() { None } else { Some(&self.entries[self.find(key).1?].1) }
    }

    #[inline]
    pub(crate) fn get_mut<Q: Hash + Eq + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let position = self.find(key).1?;
        Some(&mut self.entries[position].1)
    }

    #[inline]
    pub(crate) fn contains_key<Q: Hash + Eq + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        !self.entries.is_empty() && self.find(key).1.is_some()
    }

    #[inline]
    pub(crate) fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        match self.find(&key) {
            (_, Some(position)) => Entry::Occupied(&mut self.entries[position].1),
            (hash, None) => Entry::Vacant(Vacant { map: self, hash, key }),
        }
    }

    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.entry(key) {
            Entry::Occupied(old) => return Some(mem::replace(old, value)),
            Entry::Vacant(vacant) => vacant.insert(value),
        };
        None
    }

    pub(crate) fn remove<Q: Hash + Eq + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let (hash, position) = self.find(key);
        Some(self.remove_at(hash, position?))
    }

    fn remove_at(&mut self, key_hash: u32, position: usize) -> V {
        self.index.remove(key_hash, position);
        let (_, value) = self.entries.swap_remove(position);
        if let Some((moved, _)) = self.entries.get(position) {
            self.index.relocate(hash(moved), self.entries.len(), position);
        }
        value
    }

    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        let mut position = 0;
        while let Some((key, value)) = self.entries.get_mut(position) {
            if keep(key, value) {
                position += 1;
            } else {
                let hash = hash(key);
                self.remove_at(hash, position);
            }
        }
    }
}

/// The value of a key, or the place for one.
pub(crate) enum Entry<'m, K, V> {
    Occupied(&'m mut V),
    Vacant(Vacant<'m, K, V>),
}

pub(crate) struct Vacant<'m, K, V> {
    map: &'m mut FxHashMap<K, V>,
    hash: u32,
    key: K,
}

impl<'m, K, V> Vacant<'m, K, V> {
    pub(crate) fn insert(self, value: V) -> &'m mut V {
        self.map.index.push(self.hash, self.map.entries.len());
        &mut self.map.entries.push_mut((self.key, value)).1
    }
}

impl<'m, K, V> Entry<'m, K, V> {
    #[inline]
    pub(crate) fn and_modify(mut self, modify: impl FnOnce(&mut V)) -> Self {
        if let Entry::Occupied(value) = &mut self {
            modify(value);
        }
        self
    }

    #[inline]
    pub(crate) fn or_insert_with_key(self, value: impl FnOnce(&K) -> V) -> &'m mut V {
        match self {
            Entry::Occupied(value) => value,
            Entry::Vacant(vacant) => {
                let value = value(&vacant.key);
                vacant.insert(value)
            }
        }
    }

    #[inline]
    pub(crate) fn or_insert_with(self, value: impl FnOnce() -> V) -> &'m mut V {
        match self {
            Entry::Occupied(value) => value,
            Entry::Vacant(vacant) => vacant.insert(value()),
        }
    }

    #[inline]
    pub(crate) fn or_insert(self, value: V) -> &'m mut V {
        match self {
            Entry::Occupied(value) => value,
            Entry::Vacant(vacant) => vacant.insert(value),
        }
    }

    #[inline]
    pub(crate) fn or_default(self) -> &'m mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

pub(crate) struct Iter<'m, K, V>(slice::Iter<'m, (K, V)>);

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Iter(self.0.clone())
    }
}

impl<'m, K, V> Iterator for Iter<'m, K, V> {
    type Item = (&'m K, &'m V);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let (key, value) = self.0.next()?;
        Some((key, value))
    }
}

impl<'m, K, V> IntoIterator for &'m FxHashMap<K, V> {
    type Item = (&'m K, &'m V);
    type IntoIter = Iter<'m, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<K, V> IntoIterator for FxHashMap<K, V> {
    type Item = (K, V);
    type IntoIter = vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.entries.into_iter()
    }
}

impl<K, V> Default for FxHashMap<K, V> {
    #[inline]
    fn default() -> Self {
        FxHashMap { entries: Vec::new(), index: HashIndex::default() }
    }
}

impl<K: Hash + Eq, V> Extend<(K, V)> for FxHashMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Hash + Eq, V> FromIterator<(K, V)> for FxHashMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::default();
        map.extend(entries);
        map
    }
}

impl<K: Hash + Eq + Borrow<Q>, Q: Hash + Eq + ?Sized, V> ops::Index<&Q> for FxHashMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("no entry found for key")
    }
}

impl<K: Hash + Eq, V: PartialEq> PartialEq for FxHashMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().all(|(key, value)| other.get(key) == Some(value))
    }
}

impl<K: Hash + Eq, V: Eq> Eq for FxHashMap<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for FxHashMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

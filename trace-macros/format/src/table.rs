//! Lookup tables for the definitions in a trace (strings, field layouts and contexts), indexed by id.
//!
//! A table may have holes, because a damaged file can lose definitions. Ids are bounded, so that a malicious file
//! cannot force a huge allocation.

use crate::corrupt::Corrupt;

/// A table with holes at the ids whose definitions were damaged. Entries are boxed to keep holes small, because a
/// malicious file can create a hole with every few bytes.
#[derive(Clone, Debug)]
pub struct Sparse<T>(Vec<Option<Box<T>>>);

impl<T> Default for Sparse<T> {
    fn default() -> Self {
        Sparse(Vec::new())
    }
}

impl<T> Sparse<T> {
    /// Returns the entry with this id.
    #[inline]
    pub fn get(&self, id: u64) -> Option<&T> {
        self.0.get(usize::try_from(id).ok()?)?.as_deref()
    }

    /// Returns the number of ids, including unused ones.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the table is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Iterates over the ids in use and their entries, in order.
    pub fn iter(&self) -> impl Iterator<Item = (u32, &T)> {
        self.0.iter().enumerate().filter_map(|(id, value)| Some((id as u32, value.as_deref()?)))
    }

    /// Sets the entry `id`, unless it exceeds `limit`. Valid ids are consecutive, and a huge one would exhaust memory.
    pub(crate) fn set(&mut self, id: u32, value: T, limit: usize) -> Result<(), Corrupt> {
        let id = id as usize;
        if id > limit {
            return Err(Corrupt("an id is larger than the number of definitions allows"));
        }
        if id >= self.0.len() {
            self.0.resize_with(id + 1, || None);
        }
        self.0[id] = Some(Box::new(value));
        Ok(())
    }
}

/// The string table of a trace.
#[derive(Clone, Debug, Default)]
pub struct Strings(pub(crate) Sparse<Box<str>>);

impl Strings {
    /// The text with this id.
    #[inline]
    pub fn get(&self, id: u64) -> Result<&str, Corrupt> {
        self.0.get(id).map(|text| &**text).ok_or(Corrupt("a string id is not in the string table"))
    }

    /// Returns the number of ids, including unused ones.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the table is empty.
    pub fn is_empty(&self) -> bool {
        self.0.len() == 0
    }
}

//! A map from the containers, units or pods of a log, whose name is empty if the log has none.

use rustc_hash::FxHashMap;

/// A value for each writer of a file.
pub(crate) struct ByWriter<T> {
    /// That of the lines which name none. Comparing empty strings is very slow on some processors.
    unnamed: Option<T>,
    named: FxHashMap<String, T>,
}

impl<T> Default for ByWriter<T> {
    fn default() -> Self {
        ByWriter { unnamed: None, named: FxHashMap::default() }
    }
}

impl<T> ByWriter<T> {
    #[inline]
    pub(crate) fn get(&self, writer: &str) -> Option<&T> {
        if writer.is_empty() { self.unnamed.as_ref() } else { self.named.get(writer) }
    }

    #[inline]
    pub(crate) fn get_or_insert_with(&mut self, writer: &str, new: impl FnOnce() -> T) -> &mut T {
        if writer.is_empty() {
            return self.unnamed.get_or_insert_with(new);
        }
        if !self.named.contains_key(writer) {
            self.named.insert(writer.to_owned(), new());
        }
        self.named.get_mut(writer).expect("it has been added")
    }
}

//! An iterator adapter that, unlike `Map`, has a type that can be named.

/// The keys of an iterator over a map's entries.
#[derive(Clone)]
pub(crate) struct Keys<I>(pub(super) I);

impl<K, V, I: Iterator<Item = (K, V)>> Iterator for Keys<I> {
    type Item = K;

    #[inline]
    fn next(&mut self) -> Option<K> {
        Some(self.0.next()?.0)
    }
}

impl<K, V, I: DoubleEndedIterator<Item = (K, V)>> DoubleEndedIterator for Keys<I> {
    #[inline]
    fn next_back(&mut self) -> Option<K> {
        Some(self.0.next_back()?.0)
    }
}

//! Sets, as maps without values.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::RangeBounds;

use super::keys::Keys;
use super::{BTreeMap, FxHashMap};

/// Defines `$set` on `$map`, whose keys have the traits `$bound`.
macro_rules! set {
    ($set:ident, $map:ident, $($bound:tt)+) => {
        #[derive(Clone)]
        pub(crate) struct $set<T>($map<T, ()>);

        impl<T> $set<T> {
            pub(crate) fn len(&self) -> usize {
                self.0.len()
            }

            pub(crate) fn is_empty(&self) -> bool {
                self.0.is_empty()
            }

            #[inline]
            pub(crate) fn iter(&self) -> <&Self as IntoIterator>::IntoIter {
                Keys(self.0.iter())
            }
        }

        impl<T: $($bound)+> $set<T> {
            #[inline]
            pub(crate) fn contains<Q: $($bound)+ + ?Sized>(&self, item: &Q) -> bool
            where
                T: Borrow<Q>,
            {
                self.0.contains_key(item)
            }

            #[inline]
            pub(crate) fn insert(&mut self, item: T) -> bool {
                self.0.insert(item, ()).is_none()
            }

            #[inline]
            pub(crate) fn remove<Q: $($bound)+ + ?Sized>(&mut self, item: &Q) -> bool
            where
                T: Borrow<Q>,
            {
                self.0.remove(item).is_some()
            }
        }

        impl<T> Default for $set<T> {
            #[inline]
            fn default() -> Self {
                $set($map::default())
            }
        }

        impl<T> IntoIterator for $set<T> {
            type Item = T;
            type IntoIter = Keys<<$map<T, ()> as IntoIterator>::IntoIter>;

            fn into_iter(self) -> Self::IntoIter {
                Keys(self.0.into_iter())
            }
        }

        impl<'s, T> IntoIterator for &'s $set<T> {
            type Item = &'s T;
            type IntoIter = Keys<<&'s $map<T, ()> as IntoIterator>::IntoIter>;

            #[inline]
            fn into_iter(self) -> Self::IntoIter {
                self.iter()
            }
        }

        impl<T: $($bound)+> Extend<T> for $set<T> {
            fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
                for item in items {
                    self.insert(item);
                }
            }
        }

        impl<'s, T: $($bound)+ + Copy> Extend<&'s T> for $set<T> {
            fn extend<I: IntoIterator<Item = &'s T>>(&mut self, items: I) {
                self.extend(items.into_iter().copied());
            }
        }

        impl<T: $($bound)+> FromIterator<T> for $set<T> {
            fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
                let mut set = Self::default();
                set.extend(items);
                set
            }
        }

        impl<T: $($bound)+> PartialEq for $set<T> {
            fn eq(&self, other: &Self) -> bool {
                self.0 == other.0
            }
        }

        impl<T: $($bound)+> Eq for $set<T> {}

        impl<T: fmt::Debug> fmt::Debug for $set<T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.debug_set().entries(self).finish()
            }
        }
    };
}

set!(BTreeSet, BTreeMap, Ord);
set!(FxHashSet, FxHashMap, Hash + Eq);

impl<T: Ord> BTreeSet<T> {
    #[inline]
    pub(crate) const fn new() -> Self {
        BTreeSet(BTreeMap::new())
    }

    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        self.0.retain(|item, ()| keep(item));
    }

    pub(crate) fn is_disjoint(&self, other: &Self) -> bool {
        let (small, large) = if self.len() <= other.len() { (self, other) } else { (other, self) };
        !small.iter().any(|item| large.contains(item))
    }

    pub(crate) fn first(&self) -> Option<&T> {
        self.iter().next()
    }

    pub(crate) fn last(&self) -> Option<&T> {
        self.iter().next_back()
    }

    pub(crate) fn range(&self, range: impl RangeBounds<T>) -> <&Self as IntoIterator>::IntoIter {
        Keys(self.0.range(range))
    }
}

impl<T: Ord> Ord for BTreeSet<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.iter().cmp(other)
    }
}

impl<T: Ord> PartialOrd for BTreeSet<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T: Hash> Hash for BTreeSet<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        self.iter().for_each(|item| item.hash(state));
    }
}

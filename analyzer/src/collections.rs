//! Maps, sets and sorts that generate little code for each element type.
//!
//! The analyzer has about 300 distinct map types. The standard maps compile a whole B-tree or hash table for each, which
//! is a quarter of the code to optimize. These have the same names and methods, so only the import differs. Public
//! signatures use the standard types.

mod hash_index;
mod hash_map;
mod keys;
mod sets;
mod sorted_map;
mod sorting;
#[cfg(test)]
mod tests;

pub(crate) use self::hash_map::{Entry, FxHashMap};
pub(crate) use self::sets::{BTreeSet, FxHashSet};
pub(crate) use self::sorted_map::BTreeMap;
pub(crate) use self::sorting::CompactSort;

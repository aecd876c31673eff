//! Each collection behaves like the standard one under any sequence of operations.

use std::collections as standard;
use std::hash::{Hash, Hasher};
use std::ops::Bound;

use proptest::prelude::*;

use super::*;

#[derive(Clone, Debug)]
enum Operation {
    Insert(u8, u32),
    Increment(u8),
    Remove(u8),
    RetainMultiples(u32),
    Clear,
}

fn operations() -> impl Strategy<Value = Vec<Operation>> {
    let key = || 0..96_u8;
    let operation = prop_oneof![
        80 => (key(), 0..100_u32).prop_map(|(key, value)| Operation::Insert(key, value)),
        40 => key().prop_map(Operation::Increment),
        80 => key().prop_map(Operation::Remove),
        2 => (1..4_u32).prop_map(Operation::RetainMultiples),
        1 => Just(Operation::Clear),
    ];
    prop::collection::vec(operation, 0..300)
}

/// Applies an operation to any map, and evaluates to what it returned.
macro_rules! apply {
    ($map:expr, $operation:expr, $key:expr) => {
        match $operation {
            Operation::Insert(key, value) => $map.insert($key(key), value),
            Operation::Increment(key) => Some(*$map.entry($key(key)).and_modify(|value| *value += 1).or_insert(7)),
            Operation::Remove(key) => $map.remove(&$key(key)),
            Operation::RetainMultiples(step) => {
                $map.retain(|_, value| *value % step == 0);
                None
            }
            Operation::Clear => {
                $map.clear();
                None
            }
        }
    };
}

/// Eight keys share each hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Colliding(u8);

impl Hash for Colliding {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u8(self.0 / 8);
    }
}

fn bound() -> impl Strategy<Value = Bound<u8>> {
    prop_oneof![(0..100_u8).prop_map(Bound::Included), (0..100_u8).prop_map(Bound::Excluded), Just(Bound::Unbounded)]
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn the_hash_map_is_like_the_standard_one(operations in operations()) {
        let (mut map, mut expected) = (FxHashMap::default(), standard::BTreeMap::new());
        for operation in operations {
            prop_assert_eq!(apply!(map, operation, Colliding), apply!(expected, operation, Colliding));
            prop_assert_eq!(map.len(), expected.len());
        }
        for key in (0..100).map(Colliding) {
            prop_assert_eq!((map.get(&key), map.contains_key(&key)), (expected.get(&key), expected.contains_key(&key)));
        }
        prop_assert_eq!(&map, &expected.clone().into_iter().collect());
        prop_assert_eq!(map.drain().collect::<standard::BTreeMap<_, _>>(), expected);
        prop_assert!((0..100).all(|key| map.insert(Colliding(key), 0).is_none()));
    }

    #[test]
    fn the_sorted_map_is_like_the_standard_one(operations in operations(), range in (bound(), bound())) {
        let (mut map, mut expected) = (BTreeMap::new(), standard::BTreeMap::new());
        for operation in operations {
            prop_assert_eq!(apply!(map, operation, u8::from), apply!(expected, operation, u8::from));
            prop_assert_eq!(map.len(), expected.len());
        }
        for key in 0..100 {
            prop_assert_eq!(map.get(&key), expected.get(&key));
        }
        let inside = || expected.iter().filter(|(key, _)| std::ops::RangeBounds::contains(&range, *key));
        prop_assert!(map.range(range).eq(inside()));
        prop_assert!(map.range(range).rev().eq(inside().rev()));
        prop_assert!(map.clone().into_iter().eq(expected.clone()));
        prop_assert!(map.iter_mut().eq(expected.iter_mut()));
        prop_assert_eq!(serde_json::to_string(&map).unwrap(), serde_json::to_string(&expected).unwrap());
        while let Some(last) = expected.pop_last() {
            prop_assert_eq!(map.pop_last(), Some(last));
        }
        prop_assert!(map.pop_last().is_none() && map.is_empty());
    }

    #[test]
    fn sorted_sets_compare_like_the_standard_ones(lists in [prop::collection::vec(0..20_u8, 0..9), prop::collection::vec(0..20_u8, 0..9)]) {
        let [one, other] = lists.clone().map(BTreeSet::from_iter);
        let [expected, expected_other] = lists.map(standard::BTreeSet::from_iter);
        prop_assert_eq!((one.cmp(&other), one == other), (expected.cmp(&expected_other), expected == expected_other));
        prop_assert_eq!(one.is_disjoint(&other), expected.is_disjoint(&expected_other));
        prop_assert_eq!((one.first(), one.last()), (expected.first(), expected.last()));
    }
}

#[test]
fn a_hash_map_iterates_in_the_order_of_insertion() {
    let set = FxHashSet::from_iter(["vote", "apply", "vote", "commit"]);
    assert_eq!(Vec::from_iter(set), ["vote", "apply", "commit"]);
}

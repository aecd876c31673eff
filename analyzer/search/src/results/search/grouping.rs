//! Groups the failures of a search by their cause, across tests and assertions, and puts the worst first.

use std::collections::BTreeMap;

use super::bug::Bug;
use super::folding::Listing;
use super::impact::Impact;
use super::proof::is_stall;
use super::{Found, Summary, Test, keys};
use crate::verdict::margin_ns;
use crate::{Verdict, schedules};

type Failure<'s> = (&'s Test, &'s Found);

/// Returns the bugs that the new failures of a search show, the worst first.
pub(crate) fn of<'s>(summary: &'s Summary) -> Listing<'s> {
    // 1. List the failures, the clearest first.
    let mut failures = Vec::new();
    for test in &summary.tests {
        for found in test.new_failures() {
            failures.push((test, found));
        }
    }
    failures.sort_by_key(|(_, found)| Rank::of(&found.run.verdict));

    // 2. Join those that share a key, such as the line that a detector blames.
    let sources = schedules::sources(summary.source_root.as_deref());
    let keys_of = |(test, found): Failure<'s>| keys::of(&test.id, found, &sources);
    let firm_keys_of = |failure @ (test, _): Failure<'s>| {
        keys_of(failure).into_iter().filter(move |(_, key)| !key.is_only_a_hint(test.is_lab))
    };
    let mut bugs = Vec::new();
    for failures in groups(&failures, keys_of) {
        let others = groups(&failures, firm_keys_of).into_iter().skip(1);
        let similar = others.map(|failures| bug_of(summary, failures)).collect();
        bugs.push(Bug { similar, ..bug_of(summary, failures) });
    }

    // 3. In a lab, order the bugs by what they do to the course's tests.
    bugs.sort_by_key(Bug::group);

    // 4. Choose those that get an entry.
    let mut listing = Listing::of(bugs);
    listing.number();
    listing
}

fn bug_of<'s>(summary: &Summary, failures: Vec<Failure<'s>>) -> Bug<'s> {
    let impact = Impact::of(summary, &failures);
    Bug { failures, impact, number: 0, similar: Vec::new(), included: Vec::new() }
}

/// Joins the `failures` that share a key, and keeps their order.
fn groups<'s, Keys>(failures: &[Failure<'s>], keys_of: impl Fn(Failure<'s>) -> Keys) -> Vec<Vec<Failure<'s>>>
where
    Keys: IntoIterator<Item: Ord>,
{
    let firsts = first_of_groups(failures.iter().copied().map(keys_of));
    let mut groups = BTreeMap::<usize, Vec<_>>::new();
    for (failure, first) in failures.iter().zip(firsts) {
        groups.entry(first).or_default().push(*failure);
    }
    groups.into_values().collect()
}

/// Each item is a list of keys. Returns for each item the index of the first one that shares a key with it, directly or
/// through others.
fn first_of_groups<K: Ord>(items: impl IntoIterator<Item = impl IntoIterator<Item = K>>) -> Vec<usize> {
    let mut firsts = Vec::new();
    let mut first_with_key = BTreeMap::new();
    for (index, keys) in items.into_iter().enumerate() {
        // Each item begins as a group of its own.
        firsts.push(index);
        for key in keys {
            let first_holder = *first_with_key.entry(key).or_insert(index);
            // Of the groups of the two items, the later one joins the earlier one.
            let earlier = firsts[index].min(firsts[first_holder]);
            let later = firsts[index].max(firsts[first_holder]);
            for first in &mut firsts {
                if *first == later {
                    *first = earlier;
                }
            }
        }
    }
    firsts
}

/// The order of failures. The fields are compared from top to bottom, and the lowest rank comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_unproved: bool,
    is_stall: bool,
    /// The pause that it needs.
    pause_ns: u64,
    /// The number of steps of its scenario. A failure without a scenario comes after those with one.
    steps: usize,
    lacks_deciding_choice: bool,
    injections: usize,
}

impl Rank {
    fn of(verdict: &Verdict) -> Rank {
        let scenario = verdict.provocation.outline.as_ref();
        Rank {
            is_unproved: !verdict.is_proved(),
            is_stall: is_stall(verdict),
            pause_ns: verdict.deciding.as_ref().map_or(verdict.paused_ns, margin_ns),
            steps: scenario.map_or(usize::MAX, |outline| outline.steps.len()),
            lacks_deciding_choice: verdict.deciding.is_none(),
            injections: verdict.provocation.needed,
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_later_failure_joins_the_groups_that_it_shares_keys_with() {
        let keys = ["a", "b", "c", "cd", "da", "b"].map(str::chars);
        assert_eq!(super::first_of_groups(keys), [0, 1, 0, 0, 0, 1]);
    }
}

//! Keeps track of the runs of a test that our own limits have left without a result, and of the faults in them.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_explore::scenario::kinds::FaultKind;
use peerscope_run::target::TestId;

use crate::judge::account::{Account, Weight};

/// A busy machine can make fewer runs than this take too long, whatever their faults are.
const MIN_SLOW_RUNS: u64 = 3;

/// Why a run has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Loss {
    /// With the simulator's reason.
    Refused(String),
    /// With what is wrong with its trace.
    Unrecorded(String),
    TookTooLong,
}

impl Loss {
    /// Continues a sentence that begins with a number of runs.
    pub fn describe(&self) -> String {
        match self {
            Loss::Refused(cause) => format!("could not be simulated: {cause}"),
            Loss::Unrecorded(cause) => format!("could not be checked: {cause}"),
            Loss::TookTooLong => "took too long".into(),
        }
    }

    /// Returns how to get a result, if that is known. It follows the text of [`Loss::describe`].
    fn remedy(&self, has_nodes: bool) -> &'static str {
        match self {
            Loss::Refused(_) if has_nodes => "; avoid that in the test, or have its `System` go without this fault",
            Loss::Refused(_) => "; avoid that in the program, or search with `--scenarios never`",
            Loss::Unrecorded(_) | Loss::TookTooLong => "",
        }
    }
}

/// Some runs, and why the first of them has no result.
#[derive(Clone)]
pub struct Lost {
    pub runs: u64,
    pub first: Loss,
}

#[derive(Clone, Default)]
pub struct LostRuns {
    /// Those that were refused or not recorded. A run that takes too long is kept, and has a line of its own.
    pub unusable: Option<Lost>,
    pub(crate) too_long: u64,
    by_fault: BTreeMap<FaultKind, Lost>,
    /// The kinds of fault in the runs that do have a result.
    checked: BTreeSet<FaultKind>,
}

impl LostRuns {
    /// Counts a run that has no result: once by the kind of `loss`, and once for each kind of fault that it had.
    pub(super) fn add(&mut self, loss: Loss, faults: &BTreeSet<FaultKind>) {
        let none_yet = || Lost { runs: 0, first: loss.clone() };
        for kind in faults {
            let with_fault = self.by_fault.entry(*kind).or_insert_with(none_yet);
            with_fault.runs += 1;
        }
        if loss == Loss::TookTooLong {
            self.too_long += 1;
        } else {
            let unusable = self.unusable.get_or_insert_with(none_yet);
            unusable.runs += 1;
        }
    }

    /// Notes that a run with these `faults` has a result.
    pub(super) fn add_checked(&mut self, faults: BTreeSet<FaultKind>) {
        self.checked.extend(faults);
    }

    pub(crate) fn count_unusable(&self) -> u64 {
        self.unusable.as_ref().map_or(0, |lost| lost.runs)
    }

    pub(super) fn count(&self) -> u64 {
        self.too_long + self.count_unusable()
    }

    /// Enters a gap in `account` for each kind of fault that `test` has had only in runs without a result.
    pub(super) fn enter_lost_faults(&self, test: &TestId, has_nodes: bool, account: &mut Account) {
        for (kind, Lost { runs, first }) in &self.by_fault {
            if self.checked.contains(kind) {
                continue;
            }
            let asked = format!("{} in {test}", kind.name());
            let which = if *runs == 1 { "the only run".to_owned() } else { format!("all {runs} runs") };
            let text = format!("{asked}, because {which} with them {}{}", first.describe(), first.remedy(has_nodes));
            // A busy machine can make a few runs slow, whatever their faults are.
            let may_be_chance = *first == Loss::TookTooLong && *runs < MIN_SLOW_RUNS;
            let weight = if may_be_chance { Weight::Lesser } else { Weight::Unchecked(asked) };
            account.add(weight, text);
        }
    }

    /// Enters a gap in `account` for the kinds of fault that no scenario of `test`, a test with simulated nodes, has had.
    pub(super) fn enter_untried_faults(&self, test: &TestId, account: &mut Account) {
        let is_untried = |kind: &FaultKind| !self.checked.contains(kind) && !self.by_fault.contains_key(kind);
        let untried = Vec::from_iter(FaultKind::OF_NODES.into_iter().filter(is_untried).map(FaultKind::name));
        if !untried.is_empty() {
            let text = format!(
                "{} in {test}, which no scenario of this search was sure to have; search for longer",
                untried.join(", ")
            );
            account.add(Weight::Lesser, text);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use peerscope_explore::scenario::kinds::FaultKind::{Crashes, Delays, Partitions, PowerLoss};

    #[test]
    fn a_kind_of_fault_is_unchecked_until_a_run_with_it_has_a_result() {
        let test = TestId { binary: None, package: "a".into(), name: Some("TestA".into()) };
        let mut runs = LostRuns::default();
        runs.add(Loss::Refused("it forks".into()), &[Crashes, Partitions].into());
        runs.add(Loss::TookTooLong, &[Crashes, PowerLoss].into());
        runs.add_checked([Partitions, Delays].into());
        let mut account = Account::default();
        runs.enter_lost_faults(&test, true, &mut account);
        runs.enter_untried_faults(&test, &mut account);
        let texts = Vec::from_iter(account.texts().map(|text| text.split(';').next().unwrap()));
        let expected = [
            "crashes in TestA, because all 2 runs with them could not be simulated: it forks",
            "losses of power in TestA, because the only run with them took too long",
            "resets in TestA, which no scenario of this search was sure to have",
        ];
        assert_eq!(texts, expected);
        assert_eq!(Vec::from_iter(account.texts().take(2).map(|text| text.contains("; "))), [true, false]);
        assert_eq!(account.unchecked(), ["crashes in TestA"]);
        assert_eq!(runs.count(), 2);
    }
}

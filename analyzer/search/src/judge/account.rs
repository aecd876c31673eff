//! The account of a search: what it was asked to check and has not checked, or has checked less well.
//!
//! Whatever skips, sets aside, falls back or truncates makes an entry here. The judge derives the exit status from it,
//! and every report prints it. `docs/reference/gaps.md` describes the weights.

use std::collections::BTreeMap;

use peerscope_detect::kinds::Mapping;

/// A program can record gaps of its own, with another text in each run.
const MAX_LESSER: usize = 1000;

/// How much a gap takes from a pass, from the most to the least.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    /// This was asked for, and our own limits have kept all of it from being checked.
    Unchecked(String),
    /// Something was checked only in part, or in a weaker way.
    Lesser,
    /// It was not asked for, such as data races without `-race`.
    NotAsked,
}

impl Weight {
    pub fn name(&self) -> &'static str {
        match self {
            Weight::Unchecked(_) => "unchecked",
            Weight::Lesser => "lesser",
            Weight::NotAsked => "not_asked",
        }
    }
}

/// Each gap once, by its text. That says what was not checked, why, and what the user can do.
#[derive(Clone, Default)]
pub struct Account {
    weights: BTreeMap<String, Weight>,
    /// The part of the Raft state mapping that one of the gaps says is wrong.
    pub(crate) wrong_mapping: Option<Mapping>,
    /// How many of the gaps are tests that have passed in few runs.
    pub(crate) with_few_runs: usize,
}

impl Account {
    /// Adds the gap with this `text`. A gap that is added twice keeps the greater weight.
    pub fn add(&mut self, weight: Weight, text: impl Into<String>) {
        let mut text = text.into();
        // A program can record a new gap in each run, so beyond a limit, all lesser ones share one entry.
        let is_full = self.weights.len() >= MAX_LESSER && !self.weights.contains_key(&text);
        if is_full && weight == Weight::Lesser {
            text = format!("further gaps after the first {MAX_LESSER}; search fewer tests at a time");
        }
        let known = self.weights.entry(text).or_insert(Weight::NotAsked);
        // The greater weight sorts first.
        if weight < *known {
            *known = weight;
        }
    }

    pub(crate) fn add_lesser(&mut self, texts: impl IntoIterator<Item = String>) {
        for text in texts {
            self.add(Weight::Lesser, text);
        }
    }

    pub fn merge(&mut self, other: Account) {
        self.wrong_mapping = self.wrong_mapping.max(other.wrong_mapping);
        self.with_few_runs += other.with_few_runs;
        for (text, weight) in other.weights {
            self.add(weight, text);
        }
    }

    /// Returns all gaps, the weightiest first.
    pub fn gaps(&self) -> Vec<(&Weight, &str)> {
        let mut all = Vec::from_iter(self.weights.iter().map(|(text, weight)| (weight, text.as_str())));
        all.sort();
        all
    }

    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        self.gaps().into_iter().map(|(_, text)| text)
    }

    /// Returns the names of what was asked for and not checked, each once.
    pub(crate) fn unchecked(&self) -> Vec<&str> {
        let mut names = Vec::new();
        for (weight, _) in self.gaps() {
            if let Weight::Unchecked(name) = weight {
                names.push(name.as_str());
            }
        }
        names.dedup();
        names
    }

    pub(crate) fn count_lesser(&self) -> usize {
        self.weights.values().filter(|weight| **weight == Weight::Lesser).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_is_there_once_with_its_greatest_weight() {
        let mut account = Account::default();
        account.add(Weight::NotAsked, "a");
        account.add(Weight::Unchecked("crashes".into()), "c");
        account.add_lesser(["b".into(), "b".into(), "c".into()]);
        assert_eq!(Vec::from_iter(account.texts()), ["c", "b", "a"]);
        assert_eq!(account.unchecked(), ["crashes"]);
        assert_eq!(account.count_lesser(), 1);
    }

    #[test]
    fn a_full_account_says_so_and_still_takes_what_was_asked_for() {
        let mut account = Account::default();
        account.add_lesser((0..2 * MAX_LESSER).map(|number| number.to_string()));
        account.add(Weight::Unchecked("crashes".into()), "crashes, because");
        assert_eq!(account.count_lesser(), MAX_LESSER + 1);
        assert!(account.texts().any(|text| text.starts_with("further gaps")));
        assert_eq!(account.unchecked(), ["crashes"]);
    }
}

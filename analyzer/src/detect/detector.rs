//! What a detector declares: its name, explanation, needs and thresholds.

use peerscope_format::vocabulary::Kind;

use super::finding::Outcome;
use crate::facts::Facts;

/// What a detector is.
pub struct Detector {
    /// The defect's name: "found `self-deadlock`" is a sentence.
    pub name: &'static str,
    /// One line for lists.
    pub summary: &'static str,
    /// The full explanation.
    pub explain: Explain,
    /// The facts that it reads; they are computed before it runs.
    pub needs: &'static [Need],
    /// The kinds of events that it judges by: where the recorder's filter left some out, it is blind.
    pub judges_by: &'static [Kind],
    /// The numbers that it compares with.
    pub thresholds: &'static [Threshold],
    /// What is missing, if there is nothing to look at in the trace: a clause like `no request is sent`.
    pub idle: fn(&Facts<'_>) -> Option<&'static str>,
    /// Scans the facts.
    pub run: fn(&Facts<'_>, &Thresholds) -> Outcome,
}

/// A detector's explanation; a student who never met the defect understands it.
pub struct Explain {
    /// The defect.
    pub what_it_is: &'static str,
    /// What it leads to.
    pub why_it_matters: &'static str,
    /// How it comes about.
    pub example: &'static str,
    /// What to change.
    pub how_to_fix: &'static str,
    /// A trace in which it happens, and the verdict on it: a fixture as [`crate::testing::verdict`] reads them.
    pub trace: &'static str,
}

/// A fact that detectors share; each is computed once, in this order: who takes longest comes first, and who stands on others
/// last, so that no core waits for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// Who held which lock from when to when.
    Holds,
    /// Requests with their fate.
    Rpcs,
    /// Who waited for what.
    Waits,
    /// Happens-before.
    Order,
    /// Which entry stood where in whose log.
    Logs,
    /// The steps of commit and apply indexes.
    Advances,
    /// Who voted for whom.
    Ballots,
    /// Who votes, in whose view.
    Configs,
    /// Roles and terms of the peers.
    Roles,
    /// Who waits for whom at the end.
    WaitGraph,
}

/// A number that a detector compares with.
pub struct Threshold {
    /// Its name: that of the detector, a dot, and what it counts.
    pub name: &'static str,
    /// What it counts, in which unit: a clause like `how many requests show that it handles none`.
    pub what: &'static str,
    /// Its value unless the user says otherwise.
    pub default: u64,
    /// Why this value.
    pub reason: &'static str,
}

/// The thresholds' values in one run.
#[derive(Clone, Debug, Default)]
pub struct Thresholds {
    overrides: Vec<(&'static str, u64)>,
    is_predicting: bool,
}

impl Thresholds {
    /// As `check --predict` has them: predictions may take as long as all else together, and longer.
    pub fn predicting() -> Self {
        Thresholds { is_predicting: true, ..Thresholds::default() }
    }

    /// These, with or without `--predict`.
    pub(crate) fn with_predictions(mut self, is_predicting: bool) -> Self {
        self.is_predicting = is_predicting;
        self
    }

    /// Replaces the default of `threshold`.
    pub fn set(&mut self, threshold: &Threshold, value: u64) {
        self.overrides.retain(|(other, _)| *other != threshold.name);
        self.overrides.push((threshold.name, value));
    }

    /// These, but for what `others` set.
    pub(crate) fn under(mut self, others: &Thresholds) -> Self {
        self.overrides.retain(|(name, _)| others.overrides.iter().all(|(other, _)| other != name));
        self.overrides.extend_from_slice(&others.overrides);
        self
    }

    /// The value of `threshold`.
    pub fn value(&self, threshold: &Threshold) -> u64 {
        let set = self.overrides.iter().find(|(name, _)| *name == threshold.name);
        set.map_or(threshold.default, |(_, value)| *value)
    }

    /// What a search may take: `usual` steps, and no fewer than `predicting` if predictions were asked for.
    pub(super) fn work(&self, usual: &Threshold, predicting: &Threshold) -> usize {
        let least = if self.is_predicting { self.value(predicting) } else { 0 };
        usize::try_from(self.value(usual).max(least)).unwrap_or(usize::MAX)
    }
}

//! What a detector declares: its name, explanation, needs and thresholds.

use peerscope_format::vocabulary::Kind;

use super::finding::Outcome;
use crate::facts::Facts;

/// A detector: a check for one kind of bug.
pub struct Detector {
    /// The name of the bug, such as `self-deadlock`.
    pub name: &'static str,
    /// A one-line description.
    pub summary: &'static str,
    /// The full explanation.
    pub explain: Explain,
    /// The facts that it reads; they are computed before it runs.
    #[doc(hidden)]
    pub needs: &'static [Need],
    /// The kinds of events that it depends on. If the recorder's filter left any out, it has a coverage gap.
    #[doc(hidden)]
    pub judges_by: &'static [Kind],
    /// The detector's thresholds.
    pub thresholds: &'static [Threshold],
    /// What is missing, if there is nothing to look at in the trace: a clause like `no request is sent`.
    #[doc(hidden)]
    pub idle: fn(&Facts<'_>) -> Option<&'static str>,
    /// Scans the facts.
    #[doc(hidden)]
    pub run: fn(&Facts<'_>, &Thresholds) -> Outcome,
}

/// A detector's explanation, as printed by `peerscope explain`.
pub struct Explain {
    /// What the bug is.
    pub what_it_is: &'static str,
    /// Its consequences.
    pub why_it_matters: &'static str,
    /// A typical way in which it arises.
    pub example: &'static str,
    /// How to fix it.
    pub how_to_fix: &'static str,
    /// An example trace in JSON Lines, followed by the expected findings.
    pub trace: &'static str,
}

/// A fact that detectors share; each is computed once, in this order: who takes longest comes first, and who stands on others
/// last, so that no core waits for another.
#[doc(hidden)]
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

/// A configurable limit of a detector.
pub struct Threshold {
    /// The name, in the form `detector.quantity`.
    pub name: &'static str,
    /// What it counts, and in which unit.
    pub what: &'static str,
    /// The default value.
    pub default: u64,
    /// The reason for the default.
    pub reason: &'static str,
}

/// The threshold values for one check.
#[derive(Clone, Debug, Default)]
pub struct Thresholds {
    overrides: Vec<(&'static str, u64)>,
    is_predicting: bool,
}

impl Thresholds {
    /// The values of `check --predict`, with which predictions can take longer than the rest of the check.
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

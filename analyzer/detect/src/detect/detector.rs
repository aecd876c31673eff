//! Defines `Detector`, the static description of a check for one kind of bug in a trace. It holds the check's name, its
//! explanation for users, the data that it needs, its configurable thresholds and the function that runs it.

use std::sync::Arc;

use peerscope_format::vocabulary::Kind;

use super::custom::Custom;
use crate::facts::Facts;
use crate::finding::Outcome;

/// A detector: a check for one kind of bug.
pub struct Detector {
    /// The name of the bug, such as `self-deadlock`.
    pub name: &'static str,
    /// A one-line description.
    pub summary: &'static str,
    /// The full explanation.
    pub explain: Explain,
    /// The facts that it reads; they are computed before it runs.
    pub needs: &'static [Need],
    /// The kinds of events that it depends on. If the recorder's filter left any out, it has a coverage gap.
    pub judges_by: &'static [Kind],
    /// The detector's thresholds.
    pub thresholds: &'static [Threshold],
    /// If the detector is not applicable to a trace, returns the reason as a clause such as `no request is sent`.
    pub idle: fn(&Facts<'_>) -> Option<&'static str>,
    /// Scans the facts.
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

/// A fact that detectors share. Each is computed once, in the order of these variants. The slowest come first and those
/// that depend on others come last, so that no core waits for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// Which task held which lock, and for how long.
    Holds,
    /// The RPCs and their outcomes.
    Rpcs,
    /// The waits of all tasks.
    Waits,
    /// Happens-before.
    Order,
    /// The contents of each peer's log over time.
    Logs,
    /// The steps of commit and apply indexes.
    Advances,
    /// The votes that each peer cast.
    Ballots,
    /// The voting members of the cluster, as each peer sees them.
    Configs,
    /// Roles and terms of the peers.
    Roles,
    /// The wait-for graph at the end of the trace.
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

/// The threshold values for one check. Those of a settings file also carry its rules.
#[derive(Clone, Debug, Default)]
pub struct Thresholds {
    overrides: Vec<(&'static str, u64)>,
    is_predicting: bool,
    custom: Vec<Arc<dyn Custom>>,
}

impl Thresholds {
    /// The values of `check --predict`, with which predictions can take longer than the rest of the check.
    pub fn predicting() -> Self {
        Thresholds { is_predicting: true, ..Thresholds::default() }
    }

    /// Returns these thresholds with `--predict` switched on or off.
    pub fn with_predictions(mut self, is_predicting: bool) -> Self {
        self.is_predicting = is_predicting;
        self
    }

    /// Replaces the default of `threshold`.
    pub fn set(&mut self, threshold: &Threshold, value: u64) {
        self.overrides.retain(|(other, _)| *other != threshold.name);
        self.overrides.push((threshold.name, value));
    }

    /// Returns these thresholds, overridden by the values that are set in `others`.
    pub fn under(mut self, others: &Thresholds) -> Self {
        self.overrides.retain(|(name, _)| others.overrides.iter().all(|(other, _)| other != name));
        self.overrides.extend_from_slice(&others.overrides);
        self.custom.retain(|own| others.find_custom(own.name()).is_none());
        self.custom.extend_from_slice(&others.custom);
        self
    }

    /// The project's own detectors.
    pub fn custom(&self) -> &[Arc<dyn Custom>] {
        &self.custom
    }

    /// The same, to add or remove some.
    pub fn custom_mut(&mut self) -> &mut Vec<Arc<dyn Custom>> {
        &mut self.custom
    }

    /// The project's own detector with this name.
    pub fn find_custom(&self, name: &str) -> Option<&dyn Custom> {
        self.custom.iter().map(Arc::as_ref).find(|detector| detector.name() == name)
    }

    /// The value of `threshold`.
    pub fn value(&self, threshold: &Threshold) -> u64 {
        let set = self.overrides.iter().find(|(name, _)| *name == threshold.name);
        set.map_or(threshold.default, |(_, value)| *value)
    }

    /// The step budget of a search: `usual`, or at least `predicting` under `--predict`.
    pub(super) fn work(&self, usual: &Threshold, predicting: &Threshold) -> usize {
        let least = if self.is_predicting { self.value(predicting) } else { 0 };
        usize::try_from(self.value(usual).max(least)).unwrap_or(usize::MAX)
    }
}

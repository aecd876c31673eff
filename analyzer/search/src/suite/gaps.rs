//! Enters the gaps of single runs into the account of a search.

use std::collections::BTreeMap;

use peerscope_detect::detect::registry;
use peerscope_detect::kinds::GapKind;
use peerscope_format::value::Value;
use peerscope_report::report::instrumentation::{INSTRUMENTATION, UNORDERED_TASKS};
use peerscope_report::report::{GapNote, Report};
use peerscope_run::outcome::Outcome;

use crate::judge::account::{Account, Weight};

/// Enters the gaps that the program, or our edit of it, has recorded in a run.
pub(super) fn enter_recorded(outcome: &Outcome, asks_for_scenarios: bool, account: &mut Account) {
    for gap in &outcome.unchecked {
        let is_asked = asks_for_scenarios || !gap.is_of_lab_scenarios();
        let weight = if is_asked { Weight::Unchecked(gap.asked.clone()) } else { Weight::Lesser };
        account.add(weight, &gap.text);
    }
    enter_lesser(outcome, account);
}

/// Enters what our instrumentation could check only in part in a run. A gap that leaves a whole request unchecked is in
/// `outcome.unchecked`, and is left to [`enter_recorded`].
pub(super) fn enter_lesser(outcome: &Outcome, account: &mut Account) {
    let gaps = outcome.reports.iter().flat_map(|report| &report.gaps);
    for gap in gaps.filter(|gap| gap.detector == INSTRUMENTATION) {
        // Each run words a wrong state mapping in its own way, so only the first such gap is kept.
        let mapping = gap.kind.wrong_mapping();
        let is_repeated = mapping.is_some() && account.wrong_mapping.is_some();
        account.wrong_mapping = account.wrong_mapping.or(mapping);
        let is_whole = outcome.unchecked.iter().any(|whole| whole.text == gap.why);
        let is_checked_by_other_runs = gap.kind == GapKind::Delays;
        if is_repeated || is_whole || is_checked_by_other_runs {
            continue;
        }
        // The user asks for these checks only by using the locks of our crate.
        let weight = if gap.kind == GapKind::InferredLocks { Weight::NotAsked } else { Weight::Lesser };
        account.add(weight, &gap.why);
    }
    for source in outcome.traces.iter().flat_map(|trace| trace.sources()) {
        if let Some(Value::Text(which)) = source.header.meta(UNORDERED_TASKS) {
            account.add(Weight::Lesser, format!("other orders of async tasks {which}; only threads were reordered"));
        }
    }
}

/// Returns the reason for a gap, followed by its advice if it has any.
pub(super) fn with_advice(gap: &GapNote) -> String {
    let separator = if gap.advice.is_empty() { "" } else { "; " };
    format!("{}{separator}{}", gap.why, gap.advice)
}

/// How often each of our detectors has had what it needs. A single run often lacks something, such as a peer's last
/// steps, which the other runs make up for.
#[derive(Default)]
pub(super) struct DetectorGaps(BTreeMap<&'static str, Tally>);

#[derive(Default)]
struct Tally {
    clean: u64,
    with_gap: u64,
    first_gap: String,
}

impl DetectorGaps {
    /// Counts for each detector whether it has had a gap in the `report` of one run.
    pub(super) fn add(&mut self, report: &Report) {
        for detector in &report.clean {
            self.0.entry(detector).or_default().clean += 1;
        }
        // Each detector counts once for each run. The gap about inferred locks concerns a check that was not asked for.
        let mut first_gaps = BTreeMap::new();
        for gap in report.gaps.iter().filter(|gap| gap.kind != GapKind::InferredLocks) {
            first_gaps.entry(gap.detector).or_insert(gap);
        }
        // Keep only our own detectors. `RuleGaps` counts the gaps of the project's rules.
        first_gaps.retain(|detector, _| registry::find(detector).is_some());
        for (detector, gap) in first_gaps {
            let tally = self.0.entry(detector).or_default();
            if tally.with_gap == 0 {
                tally.first_gap = with_advice(gap);
            }
            tally.with_gap += 1;
        }
    }

    /// Enters the detectors that have had a gap in most of the runs to which they applied.
    pub(super) fn enter(&self, account: &mut Account) {
        // Detectors with the same gap share one line.
        let mut by_gap = BTreeMap::<&str, Vec<&str>>::new();
        for (detector, tally) in &self.0 {
            if tally.with_gap > tally.clean {
                by_gap.entry(&tally.first_gap).or_default().push(detector);
            }
        }
        for (gap, detectors) in by_gap {
            let which = match detectors[..] {
                [only] => only.to_owned(),
                _ => format!("{} detectors", detectors.len()),
            };
            account.add(Weight::Lesser, format!("{gap} ({which}, in most runs)"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_detector_is_a_gap_while_most_runs_lack_what_it_needs() {
        let detector = "not-linearizable";
        let gap = GapNote::new(detector, peerscope_detect::finding::Gap::everywhere("too long"));
        let with_gap = Report { gaps: vec![gap], ..Report::default() };
        let clean = Report { clean: vec![detector], ..Report::default() };
        let mut gaps = DetectorGaps::default();
        let line = "too long (not-linearizable, in most runs)";
        for (report, expected) in [(&with_gap, Some(line)), (&clean, None), (&with_gap, Some(line))] {
            gaps.add(report);
            let mut account = Account::default();
            gaps.enter(&mut account);
            assert_eq!(account.texts().next(), expected);
        }
    }
}

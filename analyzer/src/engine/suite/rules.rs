//! Sums up what a project's own rules could not check in the runs of a search.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_report::rules::matches_nothing;

use crate::report::{Options, Report};

#[derive(Default)]
pub(super) struct RuleGaps {
    /// The rules that have had something to check. Most tests of a project do not concern a given rule.
    used: BTreeSet<&'static str>,
    /// For each rule, its first gap for having no events, and its first other one.
    first: BTreeMap<(&'static str, bool), String>,
}

impl RuleGaps {
    pub(super) fn add(&mut self, report: &Report, options: &Options) {
        for name in options.thresholds.custom().iter().map(|rule| rule.name()) {
            let own = report.gaps.iter().filter(|gap| gap.detector == name);
            if !own.clone().any(|gap| matches_nothing(&gap.why)) {
                self.used.insert(name);
            }
            // The other gaps are those of all detectors, such as that of a truncated trace.
            for gap in own.filter(|gap| gap.why.contains(&format!("`{name}`"))) {
                self.first.entry((name, matches_nothing(&gap.why))).or_insert_with(|| gap.why.clone());
            }
        }
    }

    pub(super) fn gaps(&self) -> impl Iterator<Item = String> {
        let open = self.first.iter().filter(|((name, is_unused), _)| !is_unused || !self.used.contains(name));
        open.map(|(_, why)| why.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::check;
    use crate::settings::{FILE, Settings};
    use crate::testing::trace_from_jsonl;

    #[test]
    fn a_rule_is_a_gap_until_some_run_has_its_events() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(FILE), "rule = [{ name = 'a', each = 'kind:my.own', at_most = 1 }]").unwrap();
        let (options, mut gaps) = (Settings::nearest(folder.path()).unwrap().options, RuleGaps::default());
        for (kind, expected) in [("log", 1), ("my.own", 0), ("log", 0)] {
            gaps.add(&check(&trace_from_jsonl(&format!(r#"{{"ts":1,"kind":"{kind}"}}"#)), &[], &options), &options);
            assert_eq!(gaps.gaps().count(), expected);
        }
    }
}

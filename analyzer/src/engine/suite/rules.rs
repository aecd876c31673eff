//! Sums up what a project's own rules could not check in the runs of a search.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_report::rules::Shortfall;

use crate::report::{GapNote, Options, Report};

#[derive(Default)]
pub(crate) struct RuleGaps {
    /// The rules that have had something to check. Most tests of a project do not concern a given rule.
    used: BTreeSet<&'static str>,
    /// The rules that have also been able to check some of it.
    checked: BTreeSet<&'static str>,
    /// For each rule, the text of its first gap of each kind.
    first: BTreeMap<(&'static str, Shortfall), String>,
}

impl RuleGaps {
    pub(crate) fn add(&mut self, report: &Report, options: &Options) {
        for name in options.thresholds.custom().iter().map(|rule| rule.name()) {
            let mut shortfalls = BTreeSet::new();
            for gap in report.gaps.iter().filter(|gap| gap.detector == name) {
                let Some(shortfall) = Shortfall::of(gap) else { continue };
                shortfalls.insert(shortfall);
                let separator = if gap.advice.is_empty() { "" } else { "; " };
                self.first.entry((name, shortfall)).or_insert_with(|| format!("{}{separator}{}", gap.why, gap.advice));
            }
            if shortfalls.contains(&Shortfall::NoEvents) {
                continue;
            }
            self.used.insert(name);
            if !shortfalls.contains(&Shortfall::Total) {
                self.checked.insert(name);
            }
        }
    }

    /// Whether `gap` says that a rule matches nothing, although it has had events in another trace.
    pub(crate) fn is_outdated(&self, gap: &GapNote) -> bool {
        Shortfall::of(gap) == Some(Shortfall::NoEvents) && self.used.contains(gap.detector)
    }

    /// Returns the lesser gaps, which are not those of [`Self::unchecked`].
    pub(super) fn gaps(&self) -> impl Iterator<Item = String> {
        let is_lesser = |name, shortfall| match shortfall {
            Shortfall::Total => self.checked.contains(name),
            Shortfall::Partial => true,
            Shortfall::NoEvents => !self.used.contains(name),
        };
        let lesser = self.first.iter().filter(move |((name, shortfall), _)| is_lesser(name, *shortfall));
        lesser.map(|(_, text)| text.clone())
    }

    /// Returns each rule that has had events, but could check none in any run because of the recorder's limits. Its text
    /// follows "not checked: ", and has the reason and a remedy.
    pub(crate) fn unchecked(&self) -> impl Iterator<Item = (&'static str, String)> {
        let total = self.first.iter().filter(|((_, shortfall), _)| *shortfall == Shortfall::Total);
        total.filter(|((name, _), _)| !self.checked.contains(name)).map(|((name, _), text)| (*name, text.clone()))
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
            let report = check(&trace_from_jsonl(&format!(r#"{{"ts":1,"kind":"{kind}"}}"#)), &[], &options);
            gaps.add(&report, &options);
            assert_eq!(gaps.gaps().count(), expected);
            let unmatched = report.gaps.iter().filter(|gap| Shortfall::of(gap) == Some(Shortfall::NoEvents));
            assert_eq!(unmatched.filter(|gap| !gaps.is_outdated(gap)).count(), expected);
        }
    }

    #[test]
    fn a_rule_is_unchecked_until_some_run_has_a_whole_value() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(FILE), "rule = [{ name = 'a', each = 'kind:my.own', same = 'v' }]").unwrap();
        let options = Settings::nearest(folder.path()).unwrap().options;
        let mut gaps = RuleGaps::default();
        for (kind, value, unchecked, lesser) in
            [("log", "x", 0, 1), ("my.own", "x[... cut]", 1, 0), ("log", "x", 1, 0), ("my.own", "x", 0, 1)]
        {
            let trace = trace_from_jsonl(&format!(r#"{{"ts":1,"kind":"{kind}","v":"{value}"}}"#));
            gaps.add(&check(&trace, &[], &options), &options);
            assert_eq!((gaps.unchecked().count(), gaps.gaps().count()), (unchecked, lesser), "{kind} {value}");
            assert!(gaps.unchecked().all(|(name, text)| name == "a" && text.ends_with("an id or a hash")));
        }
    }
}

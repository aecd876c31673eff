//! Sums up what a project's own rules could not check in the runs of a search.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_detect::kinds::Shortfall;
use peerscope_report::report::{GapNote, Options, Report};

use super::gaps::with_advice;

#[derive(Default)]
pub(crate) struct RuleGaps {
    /// The rules that have had something to check. Most tests of a project do not concern a given rule.
    used: BTreeSet<&'static str>,
    /// For each rule and test with such events, whether some run has been able to check any of them. Another test does
    /// not count, because `at_most = 0` holds without any events.
    is_checked: BTreeMap<(&'static str, usize), bool>,
    /// For each rule, the text of its first gap of each kind.
    first: BTreeMap<(&'static str, Shortfall), String>,
}

impl RuleGaps {
    /// Notes what each rule could check in the `report` of one run. `test` is any number that tells the tests apart.
    pub(crate) fn add(&mut self, test: usize, report: &Report, options: &Options) {
        for rule in options.thresholds.custom() {
            self.add_rule(rule.name(), test, report);
        }
    }

    /// Notes what the rule with this `name` could check in the `report` of a run of `test`.
    fn add_rule(&mut self, name: &'static str, test: usize, report: &Report) {
        let mut shortfalls = BTreeSet::new();
        for gap in report.gaps.iter().filter(|gap| gap.detector == name) {
            let Some(shortfall) = gap.shortfall() else { continue };
            shortfalls.insert(shortfall);
            self.first.entry((name, shortfall)).or_insert_with(|| with_advice(gap));
        }
        let has_no_events = shortfalls.iter().any(|shortfall| shortfall.matches_nothing());
        // Most tests do not concern a given rule, so such a run counts neither for it nor against it.
        if has_no_events {
            return;
        }
        self.used.insert(name);
        let has_checked_some = !shortfalls.contains(&Shortfall::Total);
        let is_checked = self.is_checked.entry((name, test)).or_default();
        *is_checked |= has_checked_some;
    }

    /// Whether `rule` has checked some event in each test that has events for it.
    fn is_checked(&self, rule: &'static str) -> bool {
        let mut of_all_tests = self.is_checked.range((rule, 0)..=(rule, usize::MAX));
        of_all_tests.all(|(_, is_checked)| *is_checked)
    }

    /// Whether `gap` says that a rule matches nothing, although it has had events in another trace.
    pub(crate) fn is_outdated(&self, gap: &GapNote) -> bool {
        gap.shortfall().is_some_and(Shortfall::matches_nothing) && self.used.contains(gap.detector)
    }

    /// Returns the texts for the rules that were checked only in part, or that have had no events in any run. The more
    /// serious gaps are in [`Self::unchecked`].
    pub(super) fn gaps(&self) -> impl Iterator<Item = String> {
        let is_lesser = |name, shortfall| match shortfall {
            // One run could check nothing, but other runs of each such test could.
            Shortfall::Total => self.is_checked(name),
            Shortfall::Partial => true,
            // Such a rule is unchecked, or has had events in another run.
            Shortfall::Hidden => false,
            Shortfall::NoEvents => !self.used.contains(name) && !self.first.contains_key(&(name, Shortfall::Hidden)),
        };
        let lesser = self.first.iter().filter(move |((name, shortfall), _)| is_lesser(name, *shortfall));
        lesser.map(|(_, text)| text.clone())
    }

    /// Returns each rule that the recorder's limits have kept from checking any event, in all runs of a test or in all tests.
    /// Its text follows "not checked: ", and has the reason and a remedy.
    pub(crate) fn unchecked(&self) -> impl Iterator<Item = (&'static str, String)> {
        let is_unchecked = |name, shortfall| match shortfall {
            Shortfall::Total => !self.is_checked(name),
            Shortfall::Hidden => !self.used.contains(name),
            Shortfall::Partial | Shortfall::NoEvents => false,
        };
        let unchecked = self.first.iter().filter(move |((name, shortfall), _)| is_unchecked(name, *shortfall));
        unchecked.map(|((name, _), text)| (*name, text.clone()))
    }
}

#[cfg(test)]
mod tests {
    use peerscope_report::report::check;
    use peerscope_report::settings::{FILE, Settings};
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn a_rule_is_a_gap_until_some_run_has_its_events() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(FILE), "rule = [{ name = 'a', each = 'kind:my.own', at_most = 1 }]").unwrap();
        let (options, mut gaps) = (Settings::nearest(folder.path()).unwrap().options, RuleGaps::default());
        for (kind, expected) in [("log", 1), ("my.own", 0), ("log", 0)] {
            let report = check(&trace_from_jsonl(&format!(r#"{{"ts":1,"kind":"{kind}"}}"#)), &[], &options);
            gaps.add(0, &report, &options);
            assert_eq!(gaps.gaps().count(), expected);
            let unmatched = report.gaps.iter().filter(|gap| gap.shortfall() == Some(Shortfall::NoEvents));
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
            gaps.add(0, &check(&trace, &[], &options), &options);
            assert_eq!((gaps.unchecked().count(), gaps.gaps().count()), (unchecked, lesser), "{kind} {value}");
            assert!(gaps.unchecked().all(|(name, text)| name == "a" && text.ends_with("an id or a hash")));
        }
    }

    #[test]
    fn a_rule_whose_lines_may_all_be_hidden_is_unchecked_until_some_test_has_them() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(FILE), "rule = [{ name = 'a', each = 'topic:my', at_most = 1 }]").unwrap();
        let options = Settings::nearest(folder.path()).unwrap().options;
        let mut gaps = RuleGaps::default();
        let hidden = r#"{"peerscope":1,"meta":{"unseen_lines":"the lines at a level that is disabled"}}
            {"ts":1,"kind":"log"}"#;
        let other = r#"{"ts":1,"kind":"log"}"#;
        let matching = r#"{"ts":1,"kind":"log","topic":"my"}"#;
        let runs = [(hidden, 1), (other, 1), (matching, 0), (hidden, 0)];
        for (test, (lines, unchecked)) in runs.into_iter().enumerate() {
            gaps.add(test, &check(&trace_from_jsonl(lines), &[], &options), &options);
            assert_eq!((gaps.unchecked().count(), gaps.gaps().count()), (unchecked, 0), "{test}");
        }
    }

    #[test]
    fn a_test_without_events_does_not_check_a_prohibition_for_another() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(FILE), "rule = [{ name = 'a', each = 'v!=a', at_most = 0 }]").unwrap();
        let options = Settings::nearest(folder.path()).unwrap().options;
        let mut gaps = RuleGaps::default();
        let events = [r#"{"ts":1,"kind":"my.own","v":"x[... cut]"}"#, r#"{"ts":1,"kind":"my.own"}"#];
        for (test, event) in events.into_iter().enumerate() {
            gaps.add(test, &check(&trace_from_jsonl(event), &[], &options), &options);
            assert_eq!(gaps.unchecked().count(), 1);
        }
    }
}

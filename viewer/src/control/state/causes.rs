//! Orders the findings of a report by cause: each root cause comes first, followed by the findings that it led to.
//!
//! The findings list, the keyboard navigation and the severity chips all use this order.

use std::collections::{BTreeSet, HashMap};

use peerscope_report::report::{Group, Report};

/// A finding's entry in the cause-ordered list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Told {
    /// The finding's index in the report.
    pub finding: usize,
    /// Its depth in the tree of causes; 0 for a root cause.
    pub depth: usize,
}

/// One finding per bug of `report`, in the order of [`Report::groups`].
pub fn told(report: &Report) -> Vec<Told> {
    report.groups().iter().map(|group| Told { finding: group.shown, depth: group.depth }).collect()
}

/// The cause-and-effect links between findings, as indexes into the report. It is built once per report.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Chains {
    causes: Vec<Vec<usize>>,
    effects: Vec<Vec<usize>>,
    groups: Vec<Group>,
    group_of: HashMap<usize, usize>,
}

impl Chains {
    /// Indexes the causes in `report`. A finding's references to itself or to a missing finding are ignored.
    pub fn new(report: &Report) -> Chains {
        let findings = &report.findings;
        let places: HashMap<&str, usize> =
            findings.iter().enumerate().map(|(place, finding)| (finding.id.as_str(), place)).collect();
        let (groups, mut group_of) = (report.groups(), HashMap::new());
        for (number, group) in groups.iter().enumerate() {
            group_of.extend(group.occurrences.iter().map(|place| (*place, number)));
        }
        let none = vec![Vec::new(); findings.len()];
        let mut chains = Chains { causes: none.clone(), effects: none, groups, group_of };
        for (place, finding) in findings.iter().enumerate() {
            let known = finding.caused_by.iter().filter_map(|id| places.get(id.as_str()).copied());
            for cause in known.filter(|cause| *cause != place) {
                chains.causes[place].push(cause);
                chains.effects[cause].push(place);
            }
        }
        chains
    }

    /// The bug of which the finding at `place` is an occurrence.
    pub fn group(&self, place: usize) -> Option<&Group> {
        self.group_of.get(&place).map(|number| &self.groups[*number])
    }

    /// The occurrence that represents the finding at `place` in the findings list.
    pub(crate) fn listed(&self, place: usize) -> usize {
        self.group(place).map_or(place, |group| group.shown)
    }

    /// The direct causes of the finding at `place`.
    pub fn causes(&self, place: usize) -> &[usize] {
        self.causes.get(place).map_or(&[], Vec::as_slice)
    }

    /// The direct effects of the finding at `place`.
    pub fn effects(&self, place: usize) -> &[usize] {
        self.effects.get(place).map_or(&[], Vec::as_slice)
    }

    /// The direct and indirect effects of the finding at `place`, in report order.
    pub fn descendants(&self, place: usize) -> BTreeSet<usize> {
        let mut found = BTreeSet::new();
        let mut open = self.effects(place).to_vec();
        while let Some(next) = open.pop() {
            if next != place && found.insert(next) {
                open.extend(self.effects(next));
            }
        }
        found
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use peerscope_detect::finding::{Class, Severity};
    use peerscope_report::report::FindingNote;

    use super::*;

    /// A finding with only an id, a severity and causes.
    pub(crate) fn finding(id: &str, severity: Severity, causes: &[&str]) -> FindingNote {
        FindingNote {
            id: id.into(),
            detector: "test",
            class: Class::Happened,
            severity,
            title: String::new(),
            count: 1,
            test: None,
            cluster: None,
            peers: Vec::new(),
            term: None,
            indexes: Vec::new(),
            phase: None,
            ts: 0,
            sim: None,
            witnesses: Vec::new(),
            caused_by: causes.iter().map(|cause| (*cause).to_owned()).collect(),
            fix: "".into(),
            failure: None,
            schedule: Vec::new(),
        }
    }

    fn order(findings: Vec<FindingNote>) -> Vec<(String, usize)> {
        let report = Report { findings, ..Report::default() };
        told(&report).iter().map(|told| (report.findings[told.finding].id.clone(), told.depth)).collect()
    }

    #[test]
    fn chains_link_both_ways_and_terminate_on_cycles() {
        use Severity::Error;
        let findings = vec![
            finding("a/1", Error, &["c/1", "a/1"]),
            finding("b/1", Error, &["a/1", "gone/1"]),
            finding("c/1", Error, &["b/1"]),
            finding("d/1", Error, &[]),
        ];
        let chains = Chains::new(&Report { findings, ..Report::default() });
        assert_eq!((chains.causes(1), chains.effects(1)), (&[0][..], &[2][..]));
        assert_eq!(chains.descendants(0), BTreeSet::from([1, 2]));
        assert_eq!(chains.descendants(3), BTreeSet::new());
        assert_eq!(chains.descendants(9), BTreeSet::new(), "there is no such finding");
    }

    #[test]
    fn effects_follow_their_cause_and_severe_trees_come_first() {
        use Severity::{Error, Info, Warning};
        let findings = vec![
            finding("hint/1", Info, &[]),
            finding("habit/1", Warning, &[]),
            finding("two-leaders/1", Error, &["habit/1"]),
            finding("lost/1", Error, &["two-leaders/1", "habit/1"]),
            finding("slow/1", Warning, &["habit/1"]),
        ];
        let expected = [("habit/1", 0), ("two-leaders/1", 1), ("lost/1", 2), ("slow/1", 1), ("hint/1", 0)];
        assert_eq!(order(findings), expected.map(|(id, depth)| (id.to_owned(), depth)));
    }

    #[test]
    fn cycles_and_unknown_causes_lose_no_finding() {
        use Severity::Error;
        let findings = vec![
            finding("a/1", Error, &["b/1"]),
            finding("b/1", Error, &["a/1"]),
            finding("c/1", Error, &["nobody/7"]),
            finding("d/1", Error, &["d/1"]),
        ];
        let expected = [("a/1", 0), ("b/1", 1), ("c/1", 0), ("d/1", 0)];
        assert_eq!(order(findings), expected.map(|(id, depth)| (id.to_owned(), depth)));
    }
}

//! Groups the findings in a [`Report`] by detector and responsible source line, so that a bug which occurs many times
//! is shown once.
//!
//! Grouping is a view. [`Report::findings`] keeps every occurrence under its own id.

mod leading;

use std::collections::{HashMap, HashSet};

use peerscope_detect::course;
use peerscope_detect::detect::registry;
use peerscope_detect::finding::{Severity, TEST_FAILED};
use peerscope_detect::kinds::Check;
use peerscope_detect::kinds::FixKind;
use peerscope_format::vocabulary::Kind;

use super::{FindingNote, Report, WitnessNote};

/// The occurrences of one bug. Every index refers to [`Report::findings`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    /// The occurrence that represents the group: one that led to a failed test, else the most severe one, and if
    /// possible one that had consequences.
    pub shown: usize,
    /// All occurrences, in the order of the report.
    pub occurrences: Vec<usize>,
    /// The sum of their counts.
    pub count: usize,
    /// The peers of all occurrences.
    pub peers: Vec<String>,
    /// The shown occurrences of the groups that caused this one.
    pub causes: Vec<usize>,
    /// The number of causes above it; 0 for a root cause.
    pub depth: usize,
    /// Whether its test failed, and no link was found from it or its root cause to that failure. It may still be the
    /// cause.
    pub is_unrelated: bool,
    /// Whether it is listed before a failure that nothing explains, although no link to that failure was found.
    pub precedes_failure: bool,
}

impl Group {
    /// Returns what every format says of it if it has no link to a failure. Diagnosis can miss a link, so the words do
    /// not rule one out.
    pub(crate) fn missing_link(&self) -> Option<&'static str> {
        match (self.is_unrelated, self.precedes_failure) {
            (false, _) => None,
            (true, true) => Some("no proven link to the failure"),
            (true, false) => Some("also found, with no proven link to the failure"),
        }
    }
}

impl FindingNote {
    /// The responsible source line ("file:line"), if the trace records it. Most stalls have none.
    pub fn src(&self) -> Option<&str> {
        // The last event before an untracked call may be anywhere.
        let is_in_untracked_call = *self.fix.kind() == FixKind::FindUntrackedCall;
        if is_in_untracked_call || self.is_stall_without_statement() {
            return None;
        }
        self.responsible()?.src.as_deref()
    }

    /// Whether it shows that a step did not happen, and no recorded statement is known to be wrong. Its witnesses are
    /// then mostly on correct lines, such as the one that sends each request.
    fn is_stall_without_statement(&self) -> bool {
        match self.detector {
            registry::APPLY_STALLED
            | registry::COMMIT_STALLED
            | registry::ELECTION_LIVELOCK
            | registry::HIGHER_TERM_IGNORED
            | registry::LEADER_CHURN
            | registry::SLOW_LOG_BACKTRACKING
            | registry::VOTES_WITHOUT_LEADER => true,
            // Otherwise it has a follower's reply that contradicts its log, or the write of a wrong index.
            registry::FOLLOWER_NEVER_CATCHES_UP => {
                let is_leaders_call = |kind: &str| kind == Kind::RpcSend.name() || kind == Kind::RpcReturn.name();
                self.responsible().is_some_and(|witness| is_leaders_call(&witness.kind))
            }
            registry::SILENT_PEER => self.is_cause_unknown(),
            _ => false,
        }
    }

    /// The run in which it was found, as in [`WitnessNote::run`].
    pub(super) fn run(&self) -> Option<usize> {
        self.witnesses.first().map(|witness| witness.run)
    }

    /// Whether `other` is known to be of another test. The events of a peer need not name their test.
    pub(super) fn is_of_other_test_than(&self, other: &FindingNote) -> bool {
        self.test.is_some() && other.test.is_some() && self.test != other.test
    }

    /// The witness at the responsible source line.
    pub fn responsible(&self) -> Option<&WitnessNote> {
        self.witnesses.iter().rfind(|witness| witness.is_responsible).or(self.witnesses.last())
    }
}

impl Report {
    /// One group per bug, in reading order: each root cause is followed by its consequences, and the worst comes first.
    /// A failure that nothing explains comes after the best finding of its test.
    pub fn groups(&self) -> Vec<Group> {
        leading::findings_first(&self.findings, self.groups_from_failure())
    }

    /// As [`Report::groups`], but the failed tests and their causes always come first. An analysis that works back from
    /// the failure starts with these, and not with a finding that may have nothing to do with it.
    pub fn groups_from_failure(&self) -> Vec<Group> {
        let mut numbers = HashMap::new();
        let mut earlier: HashMap<&str, usize> = HashMap::new();
        let mut group_of: Vec<usize> = Vec::with_capacity(self.findings.len());
        for (index, finding) in self.findings.iter().enumerate() {
            let mut causes = finding.caused_by.iter().filter_map(|id| earlier.get(&**id).copied());
            let next = numbers.len();
            group_of.push(match causes.find(|cause| restates(finding, &self.findings[*cause])) {
                Some(cause) => group_of[cause],
                None => *numbers.entry(key(finding)).or_insert(next),
            });
            earlier.insert(&finding.id, index);
        }
        in_reading_order(&self.findings, merge(&self.findings, &group_of), &group_of)
    }

    /// As [`Report::groups`], but every occurrence is a group of its own.
    pub(super) fn ungrouped(&self) -> Vec<Group> {
        let group_of: Vec<usize> = (0..self.findings.len()).collect();
        let groups = in_reading_order(&self.findings, merge(&self.findings, &group_of), &group_of);
        leading::findings_first(&self.findings, groups)
    }

    /// Returns the first finding that is listed before a failure which nothing explains.
    pub fn finding_before_failure(&self) -> Option<&FindingNote> {
        self.groups().iter().find(|group| group.precedes_failure).map(|group| &self.findings[group.shown])
    }
}

/// Whether `finding` only repeats that the task which `cause` is about is stuck.
fn restates(finding: &FindingNote, cause: &FindingNote) -> bool {
    let is_known = |event: u32| cause.witnesses.iter().any(|witness| witness.event == event);
    finding.detector == registry::STUCK_TASK
        && cause.severity <= finding.severity
        && finding.witnesses.iter().all(|witness| is_known(witness.event))
}

/// What the occurrences of one bug share. Separate runs and separate failed tests stay apart.
fn key(finding: &FindingNote) -> (&str, usize, String) {
    let Some(witness) = finding.witnesses.first().filter(|_| finding.detector != TEST_FAILED) else {
        return (finding.detector, 0, finding.id.clone());
    };
    (finding.detector, witness.run, finding.src().map_or_else(|| without_numbers(&finding.title), str::to_owned))
}

/// Stands in for an unknown source line: titles that differ only in peers, tasks, terms and indexes describe one bug.
fn without_numbers(title: &str) -> String {
    title.chars().filter(|character| !character.is_ascii_digit()).collect()
}

/// For each finding, whether it is a failed test or led to one.
fn on_path(findings: &[FindingNote]) -> Vec<bool> {
    let mut wanted: HashSet<&str> = HashSet::new();
    let mut on_path = vec![false; findings.len()];
    for (index, finding) in findings.iter().enumerate().rev() {
        on_path[index] = wanted.remove(&*finding.id) || finding.detector == TEST_FAILED;
        if on_path[index] {
            wanted.extend(finding.caused_by.iter().map(String::as_str));
        }
    }
    on_path
}

/// Builds the groups, which `group_of` numbers in the order of their first occurrences.
fn merge(findings: &[FindingNote], group_of: &[usize]) -> Vec<Group> {
    let indexes: HashMap<&str, usize> = findings.iter().enumerate().map(|(index, it)| (&*it.id, index)).collect();
    let causes = |index: usize| findings[index].caused_by.iter().filter_map(|id| indexes.get(&**id).copied());
    let effects = (0..findings.len()).filter(|index| findings[*index].detector != TEST_FAILED);
    let harmful: HashSet<usize> = effects.flat_map(causes).collect();
    let on_path = on_path(findings);
    let mut members = vec![Vec::new(); group_of.iter().max().map_or(0, |last| last + 1)];
    group_of.iter().enumerate().for_each(|(index, group)| members[*group].push(index));

    let mut groups: Vec<Group> = Vec::with_capacity(members.len());
    for occurrences in members {
        // Only an earlier group counts as a cause, so there are no cycles.
        let shown_for = |cause: usize| groups.get(group_of[cause]).map(|group| group.shown);
        // An occurrence without a cause makes the group a bug in its own right. Otherwise prefer one whose cause is shown.
        let rank = |index: &usize| {
            let continues = causes(*index).any(|cause| shown_for(cause) == Some(cause));
            (
                !on_path[*index],
                findings[*index].severity,
                causes(*index).next().is_some(),
                !continues,
                !harmful.contains(index),
            )
        };
        let own = || {
            occurrences.iter().copied().filter(|index| findings[*index].detector == findings[occurrences[0]].detector)
        };
        let shown = own().min_by_key(rank).unwrap_or_default();
        let mut seen = HashSet::new();
        let causes = causes(shown).filter_map(shown_for).filter(|cause| seen.insert(*cause)).collect();
        let mut peers: Vec<String> = occurrences.iter().flat_map(|index| findings[*index].peers.clone()).collect();
        if occurrences.len() > 1 {
            peers.sort_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
            peers.dedup();
        }
        let count = own().map(|index| findings[index].count).sum();
        groups.push(Group {
            shown,
            occurrences,
            count,
            peers,
            causes,
            depth: 0,
            is_unrelated: false,
            precedes_failure: false,
        });
    }
    groups
}

/// Puts each group below its first cause. Failed tests and their causes lead; other roots are ordered by their worst
/// consequence.
fn in_reading_order(findings: &[FindingNote], groups: Vec<Group>, group_of: &[usize]) -> Vec<Group> {
    let on_path = on_path(findings);
    let failed = findings.iter().filter(|it| it.detector == TEST_FAILED);
    let failed: HashSet<_> = failed.map(|it| &it.test).collect();
    let rank = |group: &Group| {
        let finding = &findings[group.shown];
        (!on_path[group.shown], finding.detector != TEST_FAILED, finding.severity)
    };
    let mut worst: Vec<(bool, bool, Severity)> = groups.iter().map(rank).collect();
    let mut children = vec![Vec::new(); groups.len()];
    let mut stack = Vec::new();
    for (number, group) in groups.iter().enumerate().rev() {
        match group.causes.first().map(|cause| group_of[*cause]) {
            Some(parent) => {
                children[parent].push(number);
                worst[parent] = worst[parent].min(worst[number]);
            }
            None => stack.push((number, 0)),
        }
    }
    // The first violation of a scenario, or of the project's own rules, ranks like a failed test.
    let leads =
        |it: &FindingNote| it.test.as_deref().is_some_and(course::is_scenario) || registry::find(it.detector).is_none();
    let has_nodes =
        findings.iter().filter_map(FindingNote::check).any(|it| it == Check::NodesDisagree || it.follows_faults());
    if (has_nodes || findings.first().is_some_and(leads)) && worst[0].2 == Severity::Error {
        worst[0] = (false, false, Severity::Error);
    }
    stack.sort_by_key(|(root, _)| std::cmp::Reverse((worst[*root], *root)));
    // The stack reverses them, so a failed test follows its siblings.
    children.iter_mut().for_each(|it| it.sort_by_key(|child| findings[groups[*child].shown].detector != TEST_FAILED));
    let mut groups: Vec<Option<Group>> = groups.into_iter().map(Some).collect();
    let mut ordered = Vec::with_capacity(groups.len());
    let mut is_unrelated = false;
    while let Some((number, depth)) = stack.pop() {
        if let Some(root) = groups[number].as_ref().filter(|_| depth == 0) {
            is_unrelated = worst[number].0 && root.occurrences.iter().all(|it| failed.contains(&findings[*it].test));
        }
        stack.extend(children[number].iter().map(|child| (*child, depth + 1)));
        ordered.extend(groups[number].take().map(|group| Group { depth, is_unrelated, ..group }));
    }
    ordered
}

#[cfg(test)]
mod tests {
    use peerscope_trace::read::{Problem, ProblemKind};
    use peerscope_trace::testing::trace_from_jsonl;

    use crate::report::{self, Options, Report};

    /// Peer n votes twice in term n + 1, the second time with the extra fields `second[n]`.
    fn double_votes(second: &[&str]) -> Report {
        let votes = |(peer, extra): (usize, &&str)| {
            let head = format!(r#"{{"ts":{peer},"peer":{peer},"term":{},"kind":"vote""#, peer + 1);
            format!("{head},\"for\":8}}\n{head},\"for\":9{extra}}}\n")
        };
        let trace = trace_from_jsonl(&second.iter().enumerate().map(votes).collect::<String>());
        report::check(&trace, &[], &Options { only: vec!["double-vote".into()], ..Options::default() })
    }

    fn counts_and_peers(report: &Report) -> Vec<(usize, String)> {
        report.groups().into_iter().map(|group| (group.count, group.peers.join(" "))).collect()
    }

    #[test]
    fn occurrences_at_one_line_are_one_group_and_keep_their_ids() {
        let report = double_votes(&[r#","src":"a.rs:1""#, r#","src":"a.rs:2""#, r#","src":"a.rs:1""#]);
        assert_eq!(counts_and_peers(&report), [(2, "0 2".into()), (1, "1".into())]);
        let mut json = Vec::new();
        report.write_json(&mut json).unwrap();
        let json: serde_json::Value = serde_json::from_slice(&json).unwrap();
        assert_eq!(json["findings"].as_array().unwrap().len(), 2);
        assert_eq!(json["findings"][0]["src"], "a.rs:1");
        assert_eq!(json["findings"][0]["occurrences"][1]["id"], "double-vote/3");
    }

    #[test]
    fn without_source_lines_the_title_decides() {
        assert_eq!(counts_and_peers(&double_votes(&["", ""])), [(2, "0 1".into())]);
    }

    #[test]
    fn a_hang_with_a_named_cause_is_not_listed_again_as_a_stuck_task() {
        let trace = trace_from_jsonl(
            r#"{"ts":1,"task":1,"kind":"chan.new","chan":"c","capacity":0}
            {"ts":2,"task":1,"kind":"chan.recv","chan":"c"}"#,
        );
        let cut = Problem { source: None, kind: ProblemKind::CutOff, offset: None, detail: "no end".into() };
        let report = report::check(&trace, &[cut], &Options::default());
        let shown: Vec<_> = report.groups().iter().map(|it| (report.findings[it.shown].detector, it.count)).collect();
        assert_eq!(shown, [("channel-without-partner", 1)]);
    }

    #[test]
    fn separate_runs_are_not_merged() {
        let mut report = double_votes(&[""]);
        report.append(double_votes(&[""]));
        assert_eq!(report.groups().len(), 2);
    }
}

//! Groups the findings list by cause, detector, severity, test phase or peer, and computes the list's headings and
//! lines.
//!
//! The findings panel and the keyboard navigation share the result, so they agree on the order.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use peerscope_detect::finding::Severity;
use peerscope_report::report::{FindingNote, Report};
use serde::{Deserialize, Serialize};

use super::{Loaded, State, Told};

/// The property by which findings are grouped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Grouping {
    /// Their root cause, which is listed above them instead of a heading.
    #[default]
    Cause,
    /// The detector that found them.
    Detector,
    /// Their severity.
    Severity,
    /// The test phase in which they occurred.
    Phase,
    /// The peers that they concern.
    Peer,
}

impl Grouping {
    /// All groupings, in the order in which the shortcut cycles through them.
    pub const ALL: [Grouping; 5] =
        [Grouping::Cause, Grouping::Detector, Grouping::Severity, Grouping::Phase, Grouping::Peer];

    /// The display name, such as "by detector".
    pub fn name(self) -> &'static str {
        match self {
            Grouping::Cause => "by cause",
            Grouping::Detector => "by detector",
            Grouping::Severity => "by severity",
            Grouping::Phase => "by phase",
            Grouping::Peer => "by peer",
        }
    }

    /// The next grouping, wrapping around.
    pub fn next(self) -> Grouping {
        let place = Grouping::ALL.iter().position(|other| *other == self).unwrap_or(0);
        Grouping::ALL[(place + 1) % Grouping::ALL.len()]
    }

    /// The heading of the group that `finding` belongs to.
    fn title(self, finding: &FindingNote) -> String {
        let of_test = || finding.test.as_ref().map_or_else(String::new, |test| format!(" · {test}"));
        match self {
            Grouping::Cause => String::new(),
            Grouping::Detector => finding.detector.to_owned(),
            Grouping::Severity => finding.severity.name().to_owned(),
            Grouping::Phase => format!("{}{}", finding.phase.as_deref().unwrap_or("outside of any phase"), of_test()),
            Grouping::Peer => match &finding.peers[..] {
                [] => "no peer".to_owned(),
                [one] => format!("peer {one}"),
                several => format!("peers {}", several.join(", ")),
            },
        }
    }
}

/// The findings under one heading.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FindingGroup {
    /// The heading, not escaped for display. Empty if the group has none.
    pub title: String,
    /// The worst severity in the group.
    pub worst: Severity,
    /// The findings, in display order.
    pub members: Vec<Told>,
}

/// A line of the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Line {
    /// The heading of the group with this index.
    Heading(usize),
    /// A finding.
    Finding(Told),
}

/// Groups the findings in `told`. Phases are sorted by time, and other groups by their worst severity.
pub(super) fn groups(report: &Report, told: &[Told], by: Grouping) -> Vec<FindingGroup> {
    if by == Grouping::Cause {
        let worst = report.worst().unwrap_or(Severity::Info);
        return vec![FindingGroup { title: String::new(), worst, members: told.to_vec() }];
    }
    let mut places: BTreeMap<String, usize> = BTreeMap::new();
    let mut groups: Vec<(u64, FindingGroup)> = Vec::new();
    for &Told { finding: place, .. } in told {
        let finding = &report.findings[place];
        let title = by.title(finding);
        let group = *places.entry(title).or_insert_with_key(|title| {
            let empty = FindingGroup { title: title.clone(), worst: finding.severity, members: Vec::new() };
            groups.push((finding.ts, empty));
            groups.len() - 1
        });
        let (first, group) = &mut groups[group];
        *first = finding.ts.min(*first);
        group.worst = group.worst.min(finding.severity);
        // Do not indent it, because its cause may be in another group.
        group.members.push(Told { finding: place, depth: 0 });
    }
    match by {
        Grouping::Phase => groups.sort_by_key(|(first, _)| *first),
        _ => groups.sort_by_key(|(_, group)| group.worst),
    }
    groups.into_iter().map(|(_, group)| group).collect()
}

/// Returns the lines of the findings list. A group whose title is in `folded` gets only its heading.
pub fn lines(groups: &[FindingGroup], folded: &BTreeSet<String>) -> Vec<Line> {
    let mut lines = Vec::new();
    for (place, group) in groups.iter().enumerate() {
        if !group.title.is_empty() {
            lines.push(Line::Heading(place));
        }
        if !folded.contains(&group.title) {
            lines.extend(group.members.iter().copied().map(Line::Finding));
        }
    }
    lines
}

impl State {
    /// Changes the grouping, which also expands all groups.
    pub(super) fn group_findings(&mut self, by: Grouping) {
        if self.settings.grouping != by {
            self.settings.grouping = by;
            self.folded_findings = Arc::default();
        }
    }

    /// Collapses or expands the group of findings with this title.
    pub(super) fn toggle_findings_of(&mut self, title: &str) {
        let folded = Arc::make_mut(&mut self.folded_findings);
        if !folded.remove(title) {
            folded.insert(title.to_owned());
        }
    }

    /// Expands the group that contains `finding`, so that the selection is visible.
    pub(super) fn unfold_finding(&mut self, loaded: &Loaded, finding: usize) {
        if self.folded_findings.is_empty() {
            return;
        }
        let groups = loaded.finding_groups(self.settings.grouping);
        let finding = loaded.chains().listed(finding);
        let is_in = |group: &FindingGroup| group.members.iter().any(|member| member.finding == finding);
        if let Some(group) = groups.iter().find(|group| is_in(group)) {
            Arc::make_mut(&mut self.folded_findings).remove(&group.title);
        }
    }

    /// Returns the next or previous finding in the list, wrapping around. Collapsed groups are skipped, unless all are
    /// collapsed.
    pub(super) fn next_finding(&self, loaded: &Loaded, forward: bool) -> Option<usize> {
        let groups = loaded.finding_groups(self.settings.grouping);
        let is_shown = |group: &FindingGroup| !self.folded_findings.contains(&group.title);
        let is_any = groups.iter().any(is_shown);
        let of = |group: &FindingGroup| {
            let is_shown = !is_any || is_shown(group);
            group.members.iter().map(|member| (member.finding, is_shown)).collect::<Vec<_>>()
        };
        let mut order: Vec<(usize, bool)> = groups.iter().flat_map(of).collect();
        if !forward {
            order.reverse();
        }
        let listed = self.finding.map(|finding| loaded.chains().listed(finding));
        let here = listed.and_then(|finding| order.iter().position(|(other, _)| *other == finding));
        let (before, after) = order.split_at(here.map_or(0, |here| here + 1));
        after.iter().chain(before).find(|(_, is_shown)| *is_shown).map(|(finding, _)| *finding)
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::control::command::Command;
    use crate::control::state::Settings;
    use crate::control::state::tests::{TWO_LEADERS, loaded};

    fn opened() -> (State, Loaded) {
        let loaded = loaded(TWO_LEADERS);
        let mut state = State::new(Settings::default());
        state.opened(&loaded);
        (state, loaded)
    }

    /// The list as text: headings with their counts, and the ids of findings.
    fn list(state: &State, loaded: &Loaded) -> Vec<String> {
        let groups = loaded.finding_groups(state.settings.grouping);
        let findings = &loaded.report.as_ref().expect("the run has a report").findings;
        let line = |line: Line| match line {
            Line::Heading(group) => format!("{} ({})", groups[group].title, groups[group].members.len()),
            Line::Finding(told) => format!("{}{}", "  ".repeat(told.depth), findings[told.finding].id),
        };
        lines(groups, &state.folded_findings).into_iter().map(line).collect()
    }

    #[test]
    fn shortcut_cycles_groupings_and_each_lists_every_finding_once() {
        let (mut state, loaded) = opened();
        let first = list(&state, &loaded);
        assert_eq!(first, ["stale-reply-acted-on/1", "  two-leaders-in-term/1", "self-deadlock/1"]);
        for by in Grouping::ALL.into_iter().skip(1) {
            state.apply(&Command::NextGrouping, Some(&loaded));
            assert_eq!(state.settings.grouping, by);
            let list = list(&state, &loaded);
            for id in first.iter().map(|id| id.trim()) {
                assert_eq!(list.iter().filter(|line| *line == id).count(), 1, "{id} {}: {list:?}", by.name());
            }
        }
        state.apply(&Command::NextGrouping, Some(&loaded));
        assert_eq!(list(&state, &loaded), first);
    }

    #[test]
    fn keys_follow_the_list_and_skip_collapsed_groups() {
        let (mut state, loaded) = opened();
        state.apply(&Command::GroupFindings(Grouping::Detector), Some(&loaded));
        let headings = ["stale-reply-acted-on (1)", "two-leaders-in-term (1)", "self-deadlock (1)"].map(str::to_owned);
        assert_eq!(list(&state, &loaded).into_iter().step_by(2).collect::<Vec<_>>(), headings);
        state.apply(&Command::ToggleFindingGroup("two-leaders-in-term".into()), Some(&loaded));
        assert_eq!(list(&state, &loaded).len(), 5);
        let findings = &loaded.report.as_ref().expect("the run has a report").findings;
        let mut walk = |command: &Command| {
            state.apply(command, Some(&loaded));
            (findings[state.finding.expect("one is selected")].detector, state.folded_findings.len())
        };
        assert_eq!(walk(&Command::NextFinding), ("stale-reply-acted-on", 1));
        assert_eq!(walk(&Command::NextFinding), ("self-deadlock", 1));
        assert_eq!(walk(&Command::NextFinding), ("stale-reply-acted-on", 1));
        assert_eq!(walk(&Command::PreviousFinding), ("self-deadlock", 1));
        // Selecting a finding directly expands its group.
        let hidden =
            findings.iter().position(|finding| finding.detector == "two-leaders-in-term").expect("it is found");
        assert_eq!(walk(&Command::SelectFinding(hidden)), ("two-leaders-in-term", 0));
        // If all groups are collapsed, the keys expand one.
        for title in ["stale-reply-acted-on", "two-leaders-in-term", "self-deadlock"] {
            state.apply(&Command::ToggleFindingGroup(title.into()), Some(&loaded));
        }
        assert_eq!(list(&state, &loaded), headings);
        state.apply(&Command::NextFinding, Some(&loaded));
        assert_eq!(list(&state, &loaded).len(), 4);
    }
}

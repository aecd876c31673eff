//! Groups the failures of a search by their cause, across tests and assertions, and puts the worst first.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_explore::schedule::Sources;
use peerscope_explore::{code_at, is_test_code};
use peerscope_run::cache;
use peerscope_run::target::TestId;

use super::impact::Impact;
use super::{Found, Summary, Test};
use crate::bugs::Group;
use crate::detect::registry;
use crate::diagnose::finding::TEST_FAILED;
use crate::diagnose::request::{ACKNOWLEDGE_AFTER_COMMIT, READ_THROUGH_MAJORITY};
use crate::report::twin::{CauseKind, Operation};
use crate::vocabulary::Kind;
use crate::{Verdict, identity, schedules};

/// The failures that have one cause.
pub struct Bug<'s> {
    /// There is at least one, and the clearest comes first.
    pub failures: Vec<(&'s Test, &'s Found)>,
    pub number: u32,
    /// In a lab: what it does to the course's tests.
    pub(crate) impact: Option<Impact>,
}

impl<'s> Bug<'s> {
    pub fn first(&self) -> (&'s Test, &'s Found) {
        self.failures[0]
    }

    pub fn group(&self) -> Option<Group> {
        self.impact.as_ref().map(|it| it.group)
    }

    /// Returns each of its tests once.
    pub fn tests(&self) -> Vec<&'s Test> {
        BTreeMap::from_iter(self.failures.iter().map(|(test, _)| (&test.id, *test))).into_values().collect()
    }
}

/// What is equal for the failures of one bug in one package.
#[derive(Hash, PartialEq, Eq, PartialOrd, Ord)]
enum Key<'s> {
    /// A finding with its line.
    Finding(String),
    /// A broken rule of Raft: its detector, and the file and the name of the function.
    Rule(&'static str, String, String),
    /// The line of a broken rule. If a task also blocks or panics there, that is another bug.
    RuleAt(String),
    /// The same, if a detector of Raft blames it.
    RaftLine(&'s str),
    /// One of the project's own rules, with one line of a violation. Either of two lines can be the later one.
    OwnRule(&'s str, Option<&'s str>),
    /// The Raft delivers snapshots and entries out of order.
    Delivery,
    /// A write is acknowledged before it is committed. Both a client's read and the last check of a scenario can show it.
    EarlyAcknowledgement,
    /// A read is answered without a majority.
    StaleRead,
    /// The lines of a deadlock, a hang or a data race, which any of its tasks can complete.
    Cycle(BTreeSet<Option<&'s str>>),
    /// The file and the name of a deciding choice.
    Choice(String, String),
    /// The line of a change to a file that a loss of power has undone.
    LostWrite(&'s str),
    /// The text of a wait that is too short, and that several tests repeat.
    Idiom(String),
    /// In one test: the line that is late, its limit of time, or the task that the test races with. Each assertion that
    /// depends on that can fail.
    Decides(&'s TestId, &'s str),
    /// A failure of one test, or of its subtests. Without a line, two tests need not fail for the same reason.
    Test(TestId, String),
}

impl<'s> Key<'s> {
    /// Adds the package of `test`, unless other packages share the bug.
    fn within(self, test: &'s TestId) -> (Option<&'s str>, Key<'s>) {
        let is_of_raft = matches!(self, Key::Rule(..) | Key::RaftLine(_));
        (if is_of_raft { None } else { Some(&test.package) }, self)
    }
}

pub fn of(summary: &Summary) -> Vec<Bug<'_>> {
    let sources = schedules::sources(summary.source_root.as_deref());
    let mut failures =
        Vec::from_iter(summary.tests.iter().flat_map(|test| test.new_failures().map(move |it| (test, it))));
    failures.sort_by_key(|(_, found)| rank(&found.run.verdict));
    let keys = failures.iter().map(|(test, found)| {
        let verdict = &found.run.verdict;
        let finding = verdict.failure.as_ref().and_then(|(cause, _)| found.results.finding(cause));
        let finding = finding.map(|(report, index)| &report.findings[index]);
        let delivery = finding.filter(|it| it.is_misordered_delivery()).map(|_| Key::Delivery);
        let wrong_read = finding.and_then(|it| wrong_read(&it.fix, verdict));
        let own_rule = finding.filter(|it| registry::find(it.detector).is_none());
        let own_rule = own_rule.into_iter().flat_map(|it| {
            let lines = it.witnesses.iter().filter_map(|witness| witness.src.as_deref());
            lines.map(|line| Key::OwnRule(it.detector, Some(line)))
        });
        let is_cycle = |detector| matches!(detector, "deadlock-cycle" | "stuck-task" | "data-race");
        let cycle = finding.filter(|it| is_cycle(it.detector) && it.src().is_some());
        let cycle = cycle.map(|it| Key::Cycle(it.witnesses.iter().map(|witness| witness.src.as_deref()).collect()));
        // A task that waits for a notification forever is one bug, whether or not another task then waits for it.
        let waits = finding.filter(|it| it.detector == "deadlock-cycle").into_iter().flat_map(|it| &it.witnesses);
        let waits = waits.filter(|witness| witness.kind == Kind::CondWait.name());
        let waits = waits.filter_map(|witness| witness.src.clone().map(Key::Finding));
        // A search of the whole test would also keep one failure for each assertion.
        let whole = test.id.parent().filter(|it| it.name.is_some()).map(|it| Key::Test(it, verdict.cause()));
        let all = [delivery, wrong_read, cycle, whole]
            .into_iter()
            .flatten()
            .chain(own_rule)
            .chain(waits)
            .chain(keys(&test.id, verdict, &sources));
        all.map(|key| key.within(&test.id))
    });
    let mut bugs = BTreeMap::<_, Vec<_>>::new();
    for (first, failure) in first_of_groups(keys).into_iter().zip(&failures) {
        bugs.entry(first).or_default().push(*failure);
    }
    let bug = |failures: Vec<_>| Bug { impact: Impact::of(summary, &failures), failures, number: 0 };
    let mut bugs = Vec::from_iter(bugs.into_values().map(bug));
    bugs.sort_by_key(Bug::group);
    for (bug, position) in bugs.iter_mut().zip(1..) {
        bug.number = bug.first().1.number.unwrap_or(position);
    }
    bugs
}

/// Returns the keys of a failure that need no report of its run.
fn keys<'s>(test: &'s TestId, verdict: &'s Verdict, sources: Sources<'_>) -> Vec<Key<'s>> {
    let lost_write = verdict.lost_write().map(|write| Key::LostWrite(&write.src));
    let (detector, line) = verdict.root_cause().map(|cause| cause.finding()).unwrap_or_default();
    let raft_line = if identity::blames_raft(detector, line) { line.map(Key::RaftLine) } else { None };
    let own =
        [Some(key(test, verdict, sources)), raft_line, lost_write, rule(verdict, sources), idiom(verdict, sources)];
    // A scenario is keyed by its line alone, and another test by its whole cause.
    let is_shared = test.is_scenario() && line.is_some() && choice(verdict, sources).is_none();
    let shared = is_shared.then(|| Key::Finding(verdict.cause()));
    own.into_iter().chain([shared]).flatten().chain(deciding(test, verdict)).collect()
}

/// Returns names for a failure during a search. Failures that share one belong to one bug.
pub fn names(test: &TestId, verdict: &Verdict, sources: Sources<'_>) -> Vec<String> {
    keys(test, verdict, sources).into_iter().map(|key| cache::key(key.within(test))).collect()
}

/// Returns the key of a wrong read whose history has decided this `fix`, unless an experiment has proved another cause.
fn wrong_read(fix: &str, verdict: &Verdict) -> Option<Key<'static>> {
    match fix {
        _ if verdict.lost_write().is_some() => None,
        ACKNOWLEDGE_AFTER_COMMIT => Some(Key::EarlyAcknowledgement),
        READ_THROUGH_MAJORITY => Some(Key::StaleRead),
        _ => None,
    }
}

/// Only a wait that states its length is the same wherever it stands.
fn idiom(verdict: &Verdict, sources: Sources<'_>) -> Option<Key<'static>> {
    let limit = verdict.deciding.as_ref().filter(|_| !verdict.is_proved())?.limit.as_ref()?;
    let (_, text) = code_at(limit, sources).filter(|_| is_test_code(limit, sources))?;
    let has_number = text.split([' ', '(', '*']).any(|word| word.starts_with(|c: char| c.is_ascii_digit()));
    has_number.then(|| Key::Idiom(text.replace(' ', "")))
}

/// Returns for each item the index of the first one that shares a key with it, directly or through others.
fn first_of_groups<K: Ord>(items: impl IntoIterator<Item = impl IntoIterator<Item = K>>) -> Vec<usize> {
    let mut firsts = Vec::new();
    let mut owners = BTreeMap::new();
    for (index, keys) in items.into_iter().enumerate() {
        firsts.push(index);
        for key in keys {
            let (own, other) = (firsts[index], firsts[*owners.entry(key).or_insert(index)]);
            firsts.iter_mut().filter(|it| **it == own.max(other)).for_each(|it| *it = own.min(other));
        }
    }
    firsts
}

/// Proved bugs come first, and then the other failures by the pause that they need.
fn rank(verdict: &Verdict) -> impl Ord + use<> {
    let pause_ns = match &verdict.deciding {
        Some(cause) => (cause.margin_ms.unwrap_or(0.0) * 1e6) as u64,
        None => verdict.paused_ns,
    };
    (
        !verdict.is_proved(),
        pause_ns,
        verdict.provocation.story.as_ref().map_or(usize::MAX, |story| story.steps.len()),
        verdict.deciding.is_none(),
        verdict.provocation.needed,
    )
}

fn key<'s>(test: &TestId, verdict: &'s Verdict, sources: Sources<'_>) -> Key<'s> {
    let (detector, line) = verdict.root_cause().map(|cause| cause.finding()).unwrap_or_default();
    if let Some(own_rule) = detector.filter(|name| registry::find(name).is_none()) {
        return Key::OwnRule(own_rule, line);
    }
    match choice(verdict, sources) {
        Some((file, name)) => Key::Choice(file, name),
        // One wrong line can break several rules.
        None if let Some(line) = line.filter(|_| verdict.is_proved() || test.is_scenario()) => {
            let is_rule =
                detector.and_then(registry::find).is_some_and(|it| it.matches("raft") || it.name == TEST_FAILED);
            if is_rule { Key::RuleAt(line.into()) } else { Key::Finding(line.into()) }
        }
        None if line.is_some() => Key::Finding(verdict.cause()),
        None => Key::Test(test.clone(), verdict.cause()),
    }
}

fn deciding<'s>(test: &'s TestId, verdict: &'s Verdict) -> impl Iterator<Item = Key<'s>> {
    let cause = verdict.deciding.as_ref().filter(|_| !verdict.is_proved());
    let order = cause.and_then(|it| it.order.as_ref()).map(|it| [&*it.first.who, &it.second.who]);
    let task = order.and_then(|tasks| match tasks {
        [Operation::THE_TEST, other] | [other, Operation::THE_TEST] => Some(other),
        _ => None,
    });
    let lines = cause.into_iter().flat_map(|it| [&it.src, &it.limit, &it.timer]).filter_map(Option::as_deref);
    lines.chain(task).map(move |name| Key::Decides(test, name))
}

/// One missing check in a handler breaks the same rule at each line that follows it.
fn rule(verdict: &Verdict, sources: Sources<'_>) -> Option<Key<'static>> {
    let (detector, line) = verdict.failure.as_ref()?.0.finding();
    // `invalid-step` stands for many rules.
    let detector = registry::find(detector?).filter(|it| it.matches("raft") && it.name != "invalid-step")?.name;
    // A handler that accepts an old snapshot takes both back.
    let detector = if detector == "snapshot-regression" { "commit-regression" } else { detector };
    let (function, _) = code_at(line?, sources)?;
    Some(Key::Rule(detector, line?.rsplit_once(':')?.0.into(), function))
}

/// Returns the file of the choice that decides a failed assertion, and a name for it that survives edits elsewhere.
pub fn choice(verdict: &Verdict, sources: Sources<'_>) -> Option<(String, String)> {
    let (detector, line) = verdict.failure.as_ref()?.0.finding();
    let is_crash = detector == Some("task-panicked") && line.is_some_and(|at| !is_test_code(at, sources));
    let cause = verdict.deciding.as_ref().filter(|_| !verdict.is_proved() && !is_crash)?;
    let (at, kind) = (cause.limit.as_ref().or(cause.src.as_ref())?, cause.kind.label());
    let name = match code_at(at, sources) {
        // A preemption anywhere in the window of a race has the same effect.
        Some((function, _)) if cause.kind == CauseKind::Order => format!("{kind} in {function}"),
        Some((function, text)) => format!("{kind} in {function}: {text}"),
        None => format!("{kind} at {at}"),
    };
    Some((at.rsplit_once(':')?.0.into(), name))
}

#[cfg(test)]
mod tests {
    use super::{TestId, Verdict, names};
    use crate::causes::Cause;

    #[test]
    fn a_later_failure_joins_the_groups_that_it_shares_keys_with() {
        let keys = ["a", "b", "c", "cd", "da", "b"].map(str::chars);
        assert_eq!(super::first_of_groups(keys), [0, 1, 0, 0, 0, 1]);
    }

    #[test]
    fn a_panic_is_one_bug_in_a_scenario_and_in_a_test() {
        let cause = Cause::Found { detector: "task-panicked".into(), src: Some("raft.go:579".into()) };
        let verdict = Verdict { failure: Some((cause, "index out of range".into())), ..Verdict::default() };
        let names_in = |name: &str| {
            let test = TestId { binary: Some(0), package: "raft".into(), name: Some(name.into()) };
            names(&test, &verdict, &|_| None)
        };
        let of_scenario = names_in(crate::course::SCENARIO_TEST);
        assert!(names_in("TestBackup").iter().any(|name| of_scenario.contains(name)));
    }
}

//! The keys of a failure. Two failures that share any key belong to one entry of the report.

use std::collections::BTreeSet;

use peerscope_detect::detect::registry;
use peerscope_detect::finding::{TASK_PANICKED, TEST_FAILED};
use peerscope_detect::kinds::FixKind;
use peerscope_explore::schedule::Sources;
use peerscope_explore::{code_at, is_test_code};
use peerscope_format::vocabulary::Kind;
use peerscope_report::report::FindingNote;
use peerscope_report::report::twin::{CauseKind, Operation};
use peerscope_run::cache;
use peerscope_run::target::TestId;

use super::Found;
use super::proof::is_stall;
use crate::{Verdict, identity};

/// What is equal for the failures of one bug in one package.
#[derive(Hash, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key<'s> {
    /// A finding with its line.
    Finding(String),
    /// A failed assertion that several tests share, as in a helper.
    Assertion(&'s str),
    /// A broken rule of Raft: its detector, and the file and the name of the function.
    Rule(&'static str, String, String),
    /// The line of a broken rule. If a task also blocks or panics there, that is another bug.
    RuleAt(String),
    /// A line that a detector of Raft blames.
    RaftLine(&'s str),
    /// One of the project's own rules, with one line of a violation. Either of two lines can be the later one.
    OwnRule(&'s str, Option<&'s str>),
    /// The detector of a stall. Its line is only where the stall shows, so it joins no other bug.
    Stall(&'s str),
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

/// A key with the package to which it is limited, if it is.
type KeyInPackage<'s> = (Option<&'s str>, Key<'s>);

impl<'s> Key<'s> {
    /// Whether two defects can well have this key. Failures that share only such keys have one entry, but two numbers.
    pub(super) fn is_only_a_hint(&self, is_lab: bool) -> bool {
        match self {
            Key::Rule(..) => true,
            // All tests of a lab run one solution, and most of them fail at the same few lines of the tester.
            Key::Assertion(_) => !is_lab,
            _ => false,
        }
    }

    /// Limits this key to the package of `test`. A bug of the Raft is not limited, because other packages share it.
    fn within(self, test: &'s TestId) -> KeyInPackage<'s> {
        match self {
            Key::Rule(..) | Key::RaftLine(_) => (None, self),
            _ => (Some(&test.package), self),
        }
    }
}

/// Returns all keys of a failure of `test`.
pub(super) fn of<'s>(test: &'s TestId, found: &'s Found, sources: Sources<'_>) -> Vec<KeyInPackage<'s>> {
    let verdict = &found.run.verdict;
    let mut keys = of_verdict(test, verdict, sources);
    if let Some((report, index)) = found.finding() {
        keys.extend(of_finding(&report.findings[index], verdict));
    }
    // Subtests share a key, because a search of the whole test would also keep one failure for each assertion.
    if let Some(parent) = test.parent()
        && parent.name.is_some()
    {
        keys.push(Key::Test(parent, verdict.cause()));
    }
    keys.into_iter().map(|key| key.within(test)).collect()
}

/// Returns names for a failure during a search, when it has no report yet. Failures that share one belong to one bug.
pub(crate) fn names(test: &TestId, verdict: &Verdict, sources: Sources<'_>) -> Vec<String> {
    let keys = of_verdict(test, verdict, sources);
    keys.into_iter().map(|key| cache::key(key.within(test))).collect()
}

/// Returns the keys that follow from the `finding` of a failure's root cause, and from its witnesses.
fn of_finding<'s>(finding: &'s FindingNote, verdict: &Verdict) -> Vec<Key<'s>> {
    let mut keys = Vec::new();
    keys.extend(of_fix(finding.fix.kind(), verdict));

    let involves_several_tasks =
        matches!(finding.detector, registry::DEADLOCK_CYCLE | registry::STUCK_TASK | registry::DATA_RACE);
    if involves_several_tasks && finding.src().is_some() {
        let lines = finding.witnesses.iter().map(|witness| witness.src.as_deref());
        keys.push(Key::Cycle(lines.collect()));
    }

    // A detector that is not built in is one of the project's own rules.
    let is_own_rule = registry::find(finding.detector).is_none();
    let is_deadlock = finding.detector == registry::DEADLOCK_CYCLE;
    for witness in &finding.witnesses {
        let Some(line) = witness.src.as_deref() else { continue };
        if is_own_rule {
            keys.push(Key::OwnRule(finding.detector, Some(line)));
        }
        // A task that waits for a notification forever is one bug, whether or not another task then waits for it.
        if is_deadlock && witness.kind == Kind::CondWait.name() {
            keys.push(Key::Finding(line.into()));
        }
    }
    keys
}

/// Returns the key of a bug that shows in several ways, which all get the same `fix`.
fn of_fix(fix: &FixKind, verdict: &Verdict) -> Option<Key<'static>> {
    match fix {
        FixKind::DeliverInOrder => Some(Key::Delivery),
        // An experiment has proved another cause of a wrong read, a write that a loss of power has undone.
        _ if verdict.lost_write().is_some() => None,
        FixKind::AcknowledgeAfterCommit => Some(Key::EarlyAcknowledgement),
        FixKind::ReadThroughMajority => Some(Key::StaleRead),
        FixKind::Other | FixKind::CauseUnknown(_) | FixKind::FindUntrackedCall => None,
    }
}

/// Returns the keys of a failure of `test` that need no report of its run.
fn of_verdict<'s>(test: &'s TestId, verdict: &'s Verdict, sources: Sources<'_>) -> Vec<Key<'s>> {
    // A lost write is a cause of its own, whatever it leads to.
    let is_only_stall = is_stall(verdict) && verdict.lost_write().is_none();
    if is_only_stall && let (Some(detector), _) = verdict.finding() {
        return vec![Key::Stall(detector)];
    }
    let (detector, line) = verdict.finding();
    let mut keys = vec![main_key(test, verdict, sources)];
    if identity::blames_raft(detector, line) {
        keys.extend(line.map(Key::RaftLine));
    }
    if let Some(write) = verdict.lost_write() {
        keys.push(Key::LostWrite(&write.src));
    }
    keys.extend(broken_raft_rule(verdict, sources));
    keys.extend(short_wait(verdict, sources));

    // The main key of a scenario is its line alone. To match another test, it also needs its whole cause.
    let is_keyed_by_line = test.is_scenario() && line.is_some() && choice(verdict, sources).is_none();
    if is_keyed_by_line {
        keys.push(Key::Finding(verdict.cause()));
    }
    keys.extend(of_deciding_choice(test, verdict));
    keys
}

/// Returns the one key that every failure has: its rule, its deciding choice, its line, or else its test.
fn main_key<'s>(test: &TestId, verdict: &'s Verdict, sources: Sources<'_>) -> Key<'s> {
    let (name, line) = verdict.finding();
    let detector = name.and_then(registry::find);
    if let Some(own_rule) = name
        && detector.is_none()
    {
        return Key::OwnRule(own_rule, line);
    }
    if let Some(Choice { file, name }) = choice(verdict, sources) {
        return Key::Choice(file, name);
    }
    let Some(line) = line else { return Key::Test(test.clone(), verdict.cause()) };
    // Without a detector's proof, the line only shows where the test noticed the failure, so the key has the whole cause.
    if !verdict.is_proved() && !test.is_scenario() {
        return if name == Some(TEST_FAILED) { Key::Assertion(line) } else { Key::Finding(verdict.cause()) };
    }

    // One wrong line can break several rules, so these keys lack the detector.
    let is_rule = detector.is_some_and(|detector| detector.matches("raft") || detector.name == TEST_FAILED);
    if is_rule { Key::RuleAt(line.into()) } else { Key::Finding(line.into()) }
}

/// Returns the key of a broken rule of Raft. It names the function instead of the line, because one missing check in a
/// handler breaks the same rule at each line that follows it.
///
/// Returns `None` for any other finding, and if the source does not show the function.
fn broken_raft_rule(verdict: &Verdict, sources: Sources<'_>) -> Option<Key<'static>> {
    let (Some(name), Some(line)) = verdict.finding() else { return None };
    let detector = registry::find(name)?;
    if !detector.matches("raft") {
        return None;
    }
    let rule = match detector.name {
        // This detector stands for many rules, so two of its findings in one function need not be one bug.
        registry::INVALID_STEP => return None,
        // A handler that accepts an old snapshot takes back both the snapshot and the commit index, so these are one bug.
        registry::SNAPSHOT_REGRESSION => registry::COMMIT_REGRESSION,
        own_name => own_name,
    };
    let (function, _) = code_at(line, sources)?;
    let (file, _) = line.rsplit_once(':')?;
    Some(Key::Rule(rule, file.into(), function))
}

/// Returns the key of a wait in a test that is too short. It is the text of that line, which other tests may repeat.
///
/// Returns `None` unless the wait is in test code and has a number in it.
fn short_wait(verdict: &Verdict, sources: Sources<'_>) -> Option<Key<'static>> {
    let line = verdict.choice_of_assertion()?.limit.as_ref()?;
    let (_, text) = code_at(line, sources)?;
    // Only a wait that states its length is the same wherever it appears.
    let mut words = text.split([' ', '(', '*']);
    let states_length = words.any(|word| word.starts_with(|c: char| c.is_ascii_digit()));
    if states_length && is_test_code(line, sources) { Some(Key::Idiom(text.replace(' ', ""))) } else { None }
}

/// Returns a key for each line of the choice that decides a failed assertion, and for the task that the test races with.
fn of_deciding_choice<'s>(test: &'s TestId, verdict: &'s Verdict) -> Vec<Key<'s>> {
    let Some(choice) = verdict.choice_of_assertion() else { return Vec::new() };
    let mut keys = Vec::new();
    for line in [&choice.src, &choice.limit, &choice.timer].into_iter().flatten() {
        keys.push(Key::Decides(test, line));
    }
    if let Some(order) = &choice.order {
        if order.first.who == Operation::THE_TEST {
            keys.push(Key::Decides(test, &order.second.who));
        } else if order.second.who == Operation::THE_TEST {
            keys.push(Key::Decides(test, &order.first.who));
        }
    }
    keys
}

/// The choice that decides a failed assertion, in a form that survives edits elsewhere.
pub(crate) struct Choice {
    file: String,
    /// Such as "pause in Done: time.Sleep(d)".
    pub(crate) name: String,
}

/// Returns the choice that decides a failed assertion. A proved bug and a panic outside the tests have none.
pub(crate) fn choice(verdict: &Verdict, sources: Sources<'_>) -> Option<Choice> {
    let (detector, line) = verdict.root_cause()?.finding();
    let is_crash = detector == Some(TASK_PANICKED) && line.is_some_and(|line| !is_test_code(line, sources));
    if is_crash {
        return None;
    }
    let deciding = verdict.choice_of_assertion()?;
    // The sleep or timeout that was too short identifies the choice. Without one, the line of the choice itself does.
    let at = deciding.limit.as_ref().or(deciding.src.as_ref())?;
    let kind = deciding.kind.label();
    let name = match code_at(at, sources) {
        // A preemption anywhere in the window of a race has the same effect.
        Some((function, _)) if deciding.kind == CauseKind::Order => format!("{kind} in {function}"),
        Some((function, text)) => format!("{kind} in {function}: {text}"),
        None => format!("{kind} at {at}"),
    };
    let (file, _) = at.rsplit_once(':')?;
    Some(Choice { file: file.into(), name })
}

#[cfg(test)]
mod tests {
    use super::{TestId, Verdict, names};
    use crate::causes::Cause;

    #[test]
    fn a_stall_is_one_bug_in_all_tests_and_joins_no_rule_at_its_line() {
        let names_of = |test: &str, detector: &str, line: Option<&str>| {
            let cause = Cause::Found { detector: detector.into(), src: line.map(str::to_owned) };
            let verdict = Verdict { failure: Some((cause, String::new())), ..Verdict::default() };
            names(&TestId { binary: Some(0), package: "raft".into(), name: Some(test.into()) }, &verdict, &|_| None)
        };
        assert_eq!(names_of("TestA", "leader-churn", None), names_of("TestB", "leader-churn", None));
        let of_rule = names_of("TestA", "two-leaders-in-term", Some("raft.go:9"));
        assert!(names_of("TestA", "too-many-requests", Some("raft.go:9")).iter().all(|name| !of_rule.contains(name)));
    }

    #[test]
    fn a_panic_is_one_bug_in_a_scenario_and_in_a_test() {
        let cause = Cause::Found { detector: "task-panicked".into(), src: Some("raft.go:579".into()) };
        let verdict = Verdict { failure: Some((cause, "index out of range".into())), ..Verdict::default() };
        let names_in = |name: &str| {
            let test = TestId { binary: Some(0), package: "raft".into(), name: Some(name.into()) };
            names(&test, &verdict, &|_| None)
        };
        let of_scenario = names_in(peerscope_detect::course::SCENARIO_TEST);
        assert!(names_in("TestBackup").iter().any(|name| of_scenario.contains(name)));
    }
}

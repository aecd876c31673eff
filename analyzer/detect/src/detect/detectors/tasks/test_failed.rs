//! The `test-failed` detector: reports each test failure that the trace records.
//!
//! The finding shows the state of each peer at that moment, and the cluster's last progress. Root cause analysis later
//! adds the finding that caused the failure or, if there is none, the events that led to it.

use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};

use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::vocabulary::Kind;
use peerscope_import::go::GOROUTINE_TOPIC;
use peerscope_trace::model::{Event, EventId, PeerId, TaskId, TestId, Trace};
use peerscope_trace::text::duration;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::trace::failures::{Failure, checked_index, is_failed_assertion};
use crate::facts::{Facts, Link, PeerState, PeerStates, STATE_KINDS, WaitOn};
use crate::finding::{Class, Finding, Nature, Object, Outcome, TEST_FAILED, TestFailure, Witness};
use crate::kinds::Check;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: TEST_FAILED,
    summary: "a test failed, or the run was stopped at its time limit",
    explain: Explain {
        what_it_is: "\
The trace records that a test failed. If a finding lies on the path to the failure, the failure is listed as its \
consequence. Otherwise the cause is unknown, and the finding shows that path and the last progress that the cluster made. \
For Raft it adds counts: each peer's state, its elections with the reason for each refused vote, and the requests and \
rejections on each link.",
        why_it_matters: "\
A message such as \"failed to reach agreement\" appears seconds after the bug. The state of the cluster shows which step did not \
happen: election, replication, commit or apply.",
        example: "\
The test submits a command and waits for all peers to apply it. Two of three peers are disconnected, so it times out.",
        how_to_fix: "\
Fix the root cause if one is listed. Otherwise start at the last progress: without a connected leader, check the \
election; if log ends differ, replication; if commitIndex lags, the commit rule; if lastApplied lags, the apply \
loop. If Start returned another index than the one applied, check that it counts the entries in the snapshot. If a \
snapshot has the contents of another index, read its bytes and its index in one critical section. If entries are \
applied out of order, send them all from one task. CondInstallSnapshot must refuse a snapshot that does not end \
after commitIndex.",
        trace: include_str!("examples/test_failed.txt"),
    },
    needs: &[Need::Roles],
    judges_by: &[Kind::TestEnd],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::TestEnd])).then_some("no test records its verdict"),
    run,
};

/// Of the peers that name no test, a failure among several tests shows this many: those whose state has changed last.
const MAX_UNSCOPED_PEERS: usize = 16;

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let mut peers: FxHashMap<Option<TestId>, Vec<PeerId>> = FxHashMap::default();
    let nodes = trace.peers().ids().filter(|peer| !facts.sockets().is_listener(*peer));
    nodes.for_each(|peer| peers.entry(trace.peers().scope(peer).test).or_default().push(peer));
    let mut states = PeerStates::new(trace);
    let mut changes = trace.events_of(STATE_KINDS).peekable();
    let run_of = |event: Event<'_>| (event.source(), event.test());
    let goroutines =
        trace.events_with_field(&[Kind::Log], "dump").filter(|event| event.topic() == Some(GOROUTINE_TOPIC));
    let dumped: FxHashSet<_> = goroutines.map(run_of).collect();
    let unscoped = FxHashSet::from_iter(peers.get(&None).into_iter().flatten().copied());
    let mut recent = VecDeque::new();
    let mut changed_unscoped = FxHashSet::default();
    let mut findings = Vec::new();
    for failure in facts.failures() {
        while let Some(change) = changes.next_if(|change| change.id() < failure.event) {
            states.update(change);
            if let Some(peer) = change.peer().filter(|peer| unscoped.contains(peer)) {
                changed_unscoped.insert(peer);
                recent.retain(|other| *other != peer);
                recent.push_front(peer);
                recent.truncate(MAX_UNSCOPED_PEERS);
            }
        }
        let (own, left_out) = match peers.get(&trace.event(failure.event).test()) {
            Some(own) => (own.clone(), 0),
            // Peers may name no test where only one runs.
            None if trace.tests().len() == 1 => (peers.get(&None).cloned().unwrap_or_default(), 0),
            None => {
                (Vec::from_iter(BTreeSet::from_iter(recent.iter().copied())), changed_unscoped.len() - recent.len())
            }
        };
        let cluster: Vec<_> = own.into_iter().map(|peer| (peer, states.get(peer))).collect();
        let mut finding = finding(facts, failure, &cluster, dumped.contains(&run_of(trace.event(failure.event))));
        mention_left_out(&mut finding, left_out);
        findings.push(finding);
    }
    Outcome::new(findings, missing_parts(facts))
}

fn mention_left_out(finding: &mut Finding, peers: usize) {
    let key_event = finding.key_event;
    let failure = finding.witnesses.iter_mut().rfind(|witness| witness.event == key_event);
    if peers > 0
        && let Some(failure) = failure
    {
        let all = MAX_UNSCOPED_PEERS + peers;
        failure.text +=
            &format!("; of {all} peers that name no test, only the {MAX_UNSCOPED_PEERS} that changed last are shown");
    }
}

fn finding(facts: &Facts<'_>, failure: &Failure<'_>, cluster: &[(PeerId, &PeerState<'_>)], has_dump: bool) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let message = failure.message.split_whitespace().collect::<Vec<_>>().join(" ");
    let subject = if failure.name.is_empty() { "the run".to_owned() } else { format!("test `{}`", failure.name) };
    let title = format!("{subject} failed{}{message}", if message.is_empty() { "" } else { ": " });
    let progress = last_progress(trace, cluster, failure.event);
    let fix = if has_dump { "run `peerscope stuck` on this file to see where its goroutines wait" } else { "" };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, failure.event, title, fix);
    finding.indexes.extend(checked_index(trace.event(failure.event), failure.message));
    let check = failure.check(trace);
    let spins = failure.cause == Some(crate::recorded::SPINS);
    finding.failure = Some(TestFailure { message, check, symptom: failure.symptom(), spins, counts: None });
    finding.witnesses.extend(progress);
    let active = || cluster.iter().filter_map(|(peer, state)| Some((*peer, *state, state.changed?)));
    // A test that stops all its peers before it reports the failure is cleaning up.
    let is_torn_down = active().all(|(_, state, _)| state.is_stopped);
    for (peer, state, changed) in active() {
        let name = match trace.peers().scope(peer).cluster {
            Some(cluster) => format!("{} of cluster `{}`", words.peer(peer), trace.clusters().name(cluster)),
            None => words.peer(peer),
        };
        finding.peers.push(peer);
        finding.witness(changed, format!("{name}: {}", describe(facts, state, is_torn_down)));
    }
    let is_exit = trace.event(failure.event).kind() == Some(Kind::ProcessEnd);
    match last_step_of_test(trace, failure.event).or_else(|| last_step_of_main(trace, failure)) {
        Some(last) => {
            // A wait on a condition is followed by the release of its lock, which has the line of the acquisition.
            let waits = trace.event(last).task().and_then(|task| facts.wait_graph().of(task));
            let on_condition = waits.map(|stuck| stuck.wait).filter(|wait| matches!(wait.on, WaitOn::Condition(_)));
            let last = on_condition.map_or(last, |wait| wait.begin);
            finding.key_event = last;
            finding.witness(last, "the test's last recorded step");
        }
        None if is_exit => finding.witness(failure.event, "the process ends"),
        // A driver names the line that has sent or saved the wrong thing, which ran earlier.
        None if check.is_some_and(Check::is_broken_rule) && trace.event(failure.event).src().is_some() => {
            finding.witness(failure.event, "the scenario's check fails, and names this line");
        }
        None => match &failure.subtest {
            Some(subtest) => finding.witness(failure.event, format!("subtest `{subtest}` fails")),
            None => finding.witness(failure.event, "the test fails"),
        },
    }
    finding.witnesses.sort_by_key(|witness| witness.event);
    finding.affected_by.push((Object::Panic(failure.event), failure.event));
    finding
}

/// The last event of the test's own task, if the run was stopped at `failure`, which may be any task's event.
fn last_step_of_test(trace: &Trace, failure: EventId) -> Option<EventId> {
    let failure = trace.event(failure);
    if failure.kind() == Some(Kind::TestEnd) || failure.topic() == Some(PANIC_TOPIC) || is_failed_assertion(failure) {
        return None;
    }
    let running = trace.events_of(&[Kind::TestBegin]).filter_map(|begin| Some((begin, trace.lifetime(begin.task()?))));
    let running =
        running.filter(|(begin, task)| task.end.is_none() && failure.test().is_none_or(|it| begin.test() == Some(it)));
    running.last()?.1.last
}

/// The last event of the main task, if a program without tests was stopped. The run's last event is often a ticker's.
fn last_step_of_main(trace: &Trace, failure: &Failure<'_>) -> Option<EventId> {
    if !failure.is_stop() || !failure.name.is_empty() {
        return None;
    }
    let source = trace.event(failure.event).source();
    let is_main = |task: &TaskId| trace.tasks().scope(*task) == source && trace.tasks().name(*task) == "main";
    let main = trace.lifetime(trace.tasks().ids().find(is_main)?);
    let is_running = main.end.is_none();
    if is_running { main.last } else { None }
}

/// `leader, term 2, log end 7, commit 5, applied 5, connected`, without what the trace never records.
fn describe(facts: &Facts<'_>, state: &PeerState<'_>, is_torn_down: bool) -> String {
    let mut parts = vec![state.role.unwrap_or("role unknown").to_owned()];
    for (name, value, kind) in [
        ("term", state.term, Kind::TermChange),
        ("log end", state.log_end, Kind::LogAppend),
        ("commit", state.commit, Kind::Commit),
        ("applied", state.applied, Kind::Apply),
    ] {
        match value {
            Some(value) => parts.push(format!("{name} {value}")),
            None if facts.coverage().writes(kind) && !state.is_unverified => parts.push(format!("{name} none")),
            None => {}
        }
    }
    let link = match state.link {
        _ if state.is_stopped && !is_torn_down => Some("stopped"),
        Some(Link::Disconnected) => Some("disconnected"),
        Some(Link::Partitioned) => Some("partitioned"),
        Some(Link::Connected) | None => facts.coverage().writes(Kind::Fault).then_some("connected"),
    };
    parts.extend(link.map(str::to_owned));
    parts.join(", ")
}

/// The first commit of the highest index, in the group that got there last; if nothing was committed, the last election
/// won.
fn last_progress(trace: &Trace, cluster: &[(PeerId, &PeerState<'_>)], failure: EventId) -> Option<Witness> {
    let mut highest = FxHashMap::default();
    for (peer, state) in cluster {
        let of_group = highest.entry(trace.peers().scope(*peer)).or_insert(None);
        *of_group = state.highest_commit.map(|(index, event)| (index, Reverse(event))).max(*of_group);
    }
    let (event, what) = match highest.into_values().flatten().map(|(index, Reverse(event))| (event, index)).max() {
        Some((event, index)) => (event, format!("commits index {index}")),
        None => (cluster.iter().filter_map(|(_, state)| state.elected).max()?, "becomes leader".to_owned()),
    };
    let (then, now) = (trace.event(event), trace.event(failure));
    let (then, now) = then.sim().zip(now.sim()).unwrap_or((then.ts(), now.ts()));
    let (ago, who) = (duration::format(now.saturating_sub(then)), Words(trace).actor(event));
    Some(Witness::new(event, format!("last recorded progress, {ago} before the failure: {who} {what}")))
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":99,"kind":"process.end","how":"exit 101"}"#;
    const PANIC: &str = r#"{"ts":1,"test":"t","task":1,"kind":"task.begin","name":"t"}
        {"ts":5,"test":"t","task":1,"kind":"log","topic":"panic","msg":"no\n leader","src":"t.rs:5"}"#;

    #[test]
    fn a_failed_assertion_is_one_finding_with_its_message_and_line() {
        let dropped = r#"{"ts":6,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"it panicked"}"#;
        for verdict in [dropped, ""] {
            check(&format!(
                "{PANIC}\n{verdict}\n{END}
                error test-failed: test `t` failed: no leader
                  t.rs:5 the test fails
                told elsewhere task-panicked"
            ));
        }
    }

    #[test]
    fn among_several_tests_a_failure_shows_only_the_latest_peers_that_name_no_test() {
        let test = |n: u64| {
            format!(
                r#"{{"ts":{n}0,"peer":{n},"term":1,"kind":"role","role":"candidate"}}
                {{"ts":{n}1,"test":{n},"kind":"test.end","name":"t{n}","verdict":"fail"}}"#
            )
        };
        let trace = crate::testing::trace_from_jsonl(&Vec::from_iter((1..=40).map(test)).join("\n"));
        let outcome = super::run(&super::Facts::new(&trace, &[]), &Default::default());
        let names = Vec::from_iter(outcome.findings[39].peers.iter().map(|peer| trace.peers().name(*peer)));
        assert_eq!(names, Vec::from_iter((25..=40).map(|n| n.to_string())));
        let last_step = |failure: usize| &outcome.findings[failure].witnesses.last().unwrap().text;
        assert_eq!(last_step(15), "the test fails");
        assert_eq!(
            last_step(39),
            "the test fails; of 40 peers that name no test, only the 16 that changed last are shown"
        );
    }

    #[test]
    fn the_last_progress_is_that_of_any_group() {
        let trace = crate::testing::trace_from_jsonl(
            r#"{"ts":1,"cluster":"a","peer":0,"term":1,"kind":"commit","index":9}
            {"ts":2,"cluster":"b","peer":0,"term":1,"kind":"commit","index":2}
            {"ts":3,"cluster":"b","peer":1,"term":1,"kind":"commit","index":2}
            {"ts":5,"kind":"test.end","name":"t","verdict":"fail"}"#,
        );
        let outcome = super::run(&super::Facts::new(&trace, &[]), &Default::default());
        let progress = outcome.findings[0].witnesses.iter().find(|it| it.text.starts_with("last recorded progress"));
        assert_eq!(progress.unwrap().event.0, 1);
    }

    #[test]
    fn a_later_panic_is_not_the_cause_of_a_failed_assertion() {
        check(
            r#"{"ts":1,"test":"t","task":1,"kind":"log","topic":"test","level":"error","msg":"no result","src":"t.go:5"}
            {"ts":2,"test":"t","task":1,"kind":"log","topic":"panic","msg":"index out of range","src":"t.go:7"}
            {"ts":3,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"no result","src":"t.go:5"}
            {"ts":4,"test":"t","task":1,"kind":"task.end","how":"panic: index out of range"}
            {"ts":5,"kind":"process.end","how":"panic"}
            error test-failed: test `t` failed: no result
              t.go:5 the test fails"#,
        );
    }

    #[test]
    fn a_test_fails_where_its_first_subtest_does() {
        let trace = crate::testing::trace_from_jsonl(
            r#"{"ts":1,"test":"t","task":1,"kind":"task.begin","name":"t"}
            {"ts":2,"test":"t","task":2,"kind":"task.begin","name":"t/a"}
            {"ts":3,"test":"t","task":2,"kind":"log","topic":"test","level":"error","msg":"one","src":"t.go:5"}
            {"ts":4,"test":"t","task":3,"kind":"task.begin","name":"t/b"}
            {"ts":5,"test":"t","task":3,"kind":"log","topic":"test","level":"error","msg":"two","src":"t.go:5"}
            {"ts":6,"test":"t","task":1,"kind":"test.end","name":"t","verdict":"fail","why":"one","src":"t.go:5"}"#,
        );
        let facts = super::Facts::new(&trace, &[]);
        let outcome = super::run(&facts, &Default::default());
        let [finding] = &outcome.findings[..] else { panic!("expected one finding") };
        let [witness] = &finding.witnesses[..] else { panic!("expected one witness") };
        assert_eq!(finding.title, "test `t` failed: one");
        assert_eq!(witness.event.0, 2);
        assert_eq!(witness.text, "subtest `t/a` fails");
        assert!(!facts.failures()[0].is_before_abort(&trace));
    }

    #[test]
    fn a_stopped_program_fails_at_the_last_step_of_its_main_task() {
        let limit = r#""stopped_at":9,"stopped_why":"time-limit""#;
        let events = "1 task.begin name=main; 1 cond.wait cond=c src=main:1; 2 sleep src=ticker:2";
        let (trace, killed) = crate::testing::hangs::killed_run(limit, events);
        let outcome = super::run(&super::Facts::new(&trace, &killed), &Default::default());
        assert_eq!(trace.event(outcome.findings[0].key_event).src(), Some("main:1"));
    }

    #[test]
    fn a_run_that_hit_its_time_limit_failed() {
        check(
            r#"{"peerscope":1,"unit":"ns","meta":{"stopped_at":9,"stopped_why":"time-limit"}}
            {"ts":1,"task":1,"kind":"log","msg":"working"}
            error test-failed: the run failed: it was stopped at its time limit
              log the test fails
            gap test-failed: the run was stopped; later events are unknown"#,
        );
    }

    #[test]
    fn an_expected_panic_is_no_failure() {
        check(&format!("{PANIC}\n{}\nidle test-failed: no test records its verdict", END.replace("101", "0")));
    }

    #[test]
    fn only_errors_of_the_same_test_are_causes() {
        check(&format!(
            r#"
            {{"ts":1,"test":"a","task":3,"kind":"lock.acquire","lock":"m"}}
            {{"ts":3,"test":"a","task":1,"kind":"test.end","verdict":"fail","why":"timeout"}}
            {{"ts":3,"test":"a","task":3,"kind":"lock.wait","lock":"m"}}
            {{"ts":4,"test":"b","task":2,"kind":"test.end","verdict":"fail"}}
            {{"ts":5,"test":"c","task":4,"kind":"test.end","verdict":"pass"}}
            {END}
            error test-failed: test `a` failed: timeout
              test.end the test fails
              because of self-deadlock
            error test-failed: test `b` failed
              test.end the test fails"#
        ));
    }

    #[test]
    fn an_exit_by_a_panic_is_a_failure_even_if_the_panic_is_missing() {
        let exits = |how: &str, verdict: &str| {
            check(&format!("{{\"ts\":1,\"kind\":\"process.end\",\"how\":\"{how}\"}}\n{verdict}"));
        };
        let failed = |why| format!("error test-failed: the run failed: {why}\nprocess.end the process ends");
        exits("exit 101", &failed("the process exited with status 101"));
        exits("panic", &failed("a panic ended the process"));
        exits("exit 1", "idle test-failed: no test records its verdict");
    }

    #[test]
    fn a_go_test_has_failed_even_if_it_is_killed_before_its_verdict() {
        check(
            r#"
            {"peerscope":1,"unit":"ns","meta":{"language":"go"}}
            {"ts":1,"task":1,"test":"TestA","kind":"test.begin","name":"TestA"}
            {"ts":2,"task":1,"test":"TestA","kind":"log","topic":"test","level":"error","msg":"got 2","src":"a_test.go:7"}

            error test-failed: test `TestA` failed: got 2
              a_test.go:7 the test fails
            gap test-failed: the trace is truncated; later events are unknown
            "#,
        );
    }
}

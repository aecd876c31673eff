//! Tracks which hangs of a running program have been reported, so that each is reported once, and again only if it
//! clears and recurs. [`Facts::outlook`](peerscope_detect::facts::Facts::outlook) decides whether a task is hung.

use std::collections::BTreeSet;

use peerscope_detect::facts::{Outlook, Root, Stuck, WaitGraph};
use peerscope_trace::model::Trace;

use super::{StuckReport, TaskNote};

/// Identifies the root of a wait across reports, so that tasks piling up behind one hang are not new hangs.
pub(super) fn cause(trace: &Trace, graph: &WaitGraph, stuck: &Stuck) -> String {
    let task = |task| format!("task {} of {}", trace.tasks().id(task), trace.source(trace.tasks().scope(task)).name);
    match stuck.root {
        Root::Cycle(number) => {
            graph.cycles()[number].steps.first().map_or_else(String::new, |step| task(step.wait.task))
        }
        Root::HolderEnded { task: root, .. } | Root::Forsaken(root) | Root::Running(root) | Root::Sleeping(root) => {
            task(root)
        }
        Root::Standstill | Root::NotHandled(_) | Root::Unknown => {
            let last = graph.end(stuck.wait.task).map_or(stuck, |(last, _)| last);
            let begin = trace.event(last.wait.begin);
            begin.src().unwrap_or(begin.kind_name()).to_owned()
        }
    }
}

/// The hangs of one run that have been reported: each once, and again only if it clears and recurs.
#[derive(Clone, Debug)]
pub struct Stalls {
    after_ns: u64,
    reported: BTreeSet<String>,
}

impl Stalls {
    /// A hung task counts once it has waited for `after_ns`.
    pub fn new(after_ns: u64) -> Stalls {
        Stalls { after_ns, reported: BTreeSet::new() }
    }

    /// Whether `report`, which is newer than those passed before, shows a hang or an overdue wait that has not been
    /// reported.
    pub fn are_new_in(&mut self, report: &StuckReport) -> bool {
        let hung = report.hung().map(|note| (&note.cause, note.unchanged_ns));
        let stalls = Vec::from_iter(hung.chain(report.overdue.iter().map(|chain| (&chain.cause, chain.for_ns))));
        let is_new =
            stalls.iter().any(|(cause, lasted_ns)| *lasted_ns >= self.after_ns && !self.reported.contains(*cause));
        // A report shows all hung tasks, also those that have waited only briefly.
        let shown = stalls.into_iter().filter(|(cause, _)| is_new || self.reported.contains(*cause));
        self.reported = shown.map(|(cause, _)| cause.clone()).collect();
        is_new
    }
}

impl StuckReport {
    fn hung(&self) -> impl Iterator<Item = &TaskNote> {
        self.waiting.iter().filter(|note| note.outlook == Outlook::Hung)
    }

    /// Whether a hang has lasted for `ns`, and is certain enough to end the run.
    pub fn has_fatal_hang(&self, ns: u64) -> bool {
        self.longest_fatal_hang().is_some_and(|lasted| lasted >= ns)
    }

    /// For how many ns the oldest such hang has lasted.
    pub fn longest_fatal_hang(&self) -> Option<u64> {
        self.waiting.iter().filter(|note| note.is_fatal).map(|note| note.unchanged_ns).max()
    }

    /// Whether a task has been hung or possibly hung for `ns`.
    pub fn may_have_hung_for(&self, ns: u64) -> bool {
        let mut lasting = self.waiting.iter().filter(|note| note.unchanged_ns >= ns);
        lasting.any(|note| matches!(note.outlook, Outlook::Hung | Outlook::Uncertain(_)))
    }

    /// Whether a wait is overdue, and has lasted for `ns`.
    pub fn has_overdue_wait(&self, ns: u64) -> bool {
        self.overdue.iter().any(|chain| chain.for_ns >= ns)
    }

    /// Whether a task is hung or possibly hung.
    pub fn may_hang(&self) -> bool {
        self.may_have_hung_for(0)
    }

    /// Whether every task that is hung in the `earlier` report is still hung at the same place.
    pub fn confirms(&self, earlier: &StuckReport) -> bool {
        let hung: BTreeSet<_> = self.hung().map(|note| (&note.title, &note.src, &note.cause)).collect();
        earlier.hung().all(|note| hung.contains(&(&note.title, &note.src, &note.cause)))
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::super::Evidence;
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    /// The trace of a program that is still alive after `seconds`.
    fn observed(jsonl: &str, seconds: u64) -> Trace {
        let meta = format!(r#""stopped_at":{},"stopped_why":"observed""#, seconds * SECOND);
        trace_from_jsonl(&format!("{{\"peerscope\":1,\"unit\":\"ns\",\"meta\":{{{meta}}}}}\n{jsonl}"))
    }

    /// Takes a report of `jsonl` at each of `seconds`, and returns whether each one shows a new stall of at least 5 s.
    fn reported(jsonl: &str, seconds: &[u64]) -> Vec<bool> {
        let mut stalls = Stalls::new(5 * SECOND);
        let mut look = |now: &u64| {
            stalls.are_new_in(&StuckReport::live(&observed(jsonl, *now), &[], &[Some(now * SECOND)], Evidence::Events))
        };
        seconds.iter().map(&mut look).collect()
    }

    #[test]
    fn a_deadlock_is_a_stall_although_other_tasks_continue() {
        let jsonl = r#"
            {"ts":1000000000,"peer":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}
            {"ts":1000000000,"peer":0,"task":1,"kind":"lock.wait","lock":"raft"}
            {"ts":2000000000,"peer":0,"task":2,"kind":"log","msg":"heartbeat"}
            {"ts":9000000000,"peer":0,"task":2,"kind":"log","msg":"heartbeat"}
        "#;
        assert_eq!(reported(jsonl, &[5, 6, 7, 60]), [false, true, false, false], "once, when it has lasted 5 s");
    }

    #[test]
    fn tasks_that_pile_up_behind_a_hang_are_not_a_new_one() {
        let jsonl = r#"
            {"ts":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}
            {"ts":0,"task":1,"kind":"lock.wait","lock":"raft"}
            {"ts":4000000000,"task":3,"kind":"lock.wait","lock":"raft"}
        "#;
        assert_eq!(reported(jsonl, &[6, 8, 10, 15]), [true, false, false, false]);
    }

    #[test]
    fn a_silent_lock_holder_is_reported_once_but_never_stops_the_run() {
        let jsonl = r#"
            {"ts":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}
            {"ts":0,"task":2,"kind":"lock.wait","lock":"raft"}
        "#;
        assert_eq!(reported(jsonl, &[4, 60, 61]), [false, true, false]);
        assert!(!is_stopped(observed(jsonl, 60)));
    }

    #[test]
    fn a_worker_is_idle_while_another_task_can_send() {
        let worker = r#"{"ts":0,"task":1,"kind":"chan.recv","chan":"work"}"#;
        assert_eq!(reported(worker, &[4, 60, 61]), [false, true, false], "there is no other task");
        let with = |other: &str| reported(&format!("{worker}\n{other}"), &[60]);
        assert_eq!(with(r#"{"ts":0,"task":2,"kind":"log","msg":"at work"}"#), [false]);
        assert_eq!(with(r#"{"ts":0,"task":2,"kind":"sleep","for":99}"#), [false]);
        assert_eq!(with(r#"{"ts":0,"task":2,"kind":"chan.recv","chan":"other"}"#), [true]);
    }

    const OBSERVED: &str = r#""stopped_at":60000000000,"stopped_why":"observed""#;

    /// A Go trace in which task 1 runs a test, followed by `events`.
    fn go_test(meta: &str, events: &str) -> Trace {
        let header = format!(r#"{{"peerscope":1,"unit":"ns","meta":{{"language":"go",{OBSERVED}{meta}}}}}"#);
        let begin = r#"{"ts":0,"test":"T","task":1,"kind":"test.begin","name":"T"}"#;
        trace_from_jsonl(&format!("{header}\n{begin}\n{events}"))
    }

    /// Whether a supervisor ends the run after a minute.
    fn is_stopped(trace: Trace) -> bool {
        StuckReport::live(&trace, &[], &[Some(60 * SECOND)], Evidence::Events).has_fatal_hang(2 * SECOND)
    }

    const SLEEPER: &str = r#"{"ts":9,"test":"T","task":9,"kind":"sleep","for":99}"#;

    fn relock(who: &str, extra: &str) -> String {
        format!(
            r#"{{"ts":1,"test":"T",{who},"kind":"lock.acquire","lock":"mu","seq":1}}
               {{"ts":2,"test":"T",{who},"kind":"lock.wait","lock":"mu"{extra}}}"#
        )
    }

    #[test]
    fn a_go_deadlock_stops_the_run_if_a_test_needs_the_goroutine() {
        let stops = |who, then| is_stopped(go_test("", &format!("{}\n{SLEEPER}\n{then}", relock(who, ""))));
        assert!(stops(r#""task":1"#, ""));
        assert!(!stops(r#""task":2"#, ""), "the test continues");
        assert!(stops(r#""task":2"#, r#"{"ts":10,"test":"T","task":1,"kind":"lock.wait","lock":"mu"}"#));
        assert!(stops(r#""task":2,"peer":0"#, ""));
        assert!(!stops(r#""task":2,"peer":0"#, r#"{"ts":10,"test":"T","task":1,"kind":"test.end","verdict":"fail"}"#));
    }

    #[test]
    fn a_call_over_a_connection_stops_the_run_only_if_nothing_can_run() {
        let cycle = r#"{"ts":1,"test":"T","task":1,"kind":"lock.acquire","lock":"mu","seq":1}
            {"ts":2,"test":"T","task":1,"kind":"rpc.send","rpc":7,"protocol":"http"}
            {"ts":3,"test":"T","task":2,"kind":"rpc.recv","rpc":7}
            {"ts":4,"test":"T","task":2,"kind":"lock.wait","lock":"mu"}"#;
        assert!(is_stopped(go_test("", cycle)));
        assert!(!is_stopped(go_test("", &format!("{cycle}\n{SLEEPER}"))));
    }

    #[test]
    fn a_handoff_stops_the_run_only_if_nothing_can_run() {
        let gate = relock(r#""task":1"#, r#","handoff":true"#);
        assert!(is_stopped(go_test("", &gate)));
        assert!(!is_stopped(go_test("", &format!("{gate}\n{SLEEPER}"))));
        assert!(!is_stopped(go_test(r#","callbacks":true"#, &gate)));
    }

    #[test]
    fn a_callback_can_end_any_wait() {
        let waits = r#"{"ts":1,"test":"T","task":1,"kind":"chan.recv","chan":"done"}"#;
        assert!(is_stopped(go_test("", waits)));
        assert!(!is_stopped(go_test(r#","callbacks":true"#, waits)));
    }

    #[test]
    fn a_daemon_may_wait_forever() {
        let jsonl = r#"
            {"ts":0,"task":2,"kind":"task.begin","daemon":true}
            {"ts":0,"task":2,"kind":"chan.recv","chan":"work"}
        "#;
        assert_eq!(reported(jsonl, &[60]), [false]);
    }
}

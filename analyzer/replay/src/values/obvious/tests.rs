//! Tests the comparison of a stall, and the choice of the next questions.

use peerscope_detect::facts::Facts;
use peerscope_trace::testing::trace_from_jsonl;

use super::next::{self, Failure, function_at_end, is_in_rust_test};
use super::stall::{self, Input};
use crate::executions::files::{Moment, Site, Step};
use peerscope_report::report::provenance::Period;
use peerscope_report::report::{self, Options};

const SECOND: u64 = 1_000_000_000;

/// Runs `rounds`, which are a task, a second and the lines that it then runs. The tasks 1 and 2 are of the peers 1 and 2.
/// The fault is at second 10, and the failure at second 100.
fn compared(rounds: &[(u32, u64, &[u32])]) -> Vec<String> {
    let trace = trace_from_jsonl(
        r#"{"peerscope":1}
        {"ts":0,"peer":1,"task":1,"kind":"log","msg":"up"}
        {"ts":0,"peer":2,"task":2,"kind":"log","msg":"up"}"#,
    );
    let site = |line| Site { src: format!("a.go:{line}"), function: "serve".into(), is_entry: false };
    let steps = rounds.iter().flat_map(|&(task, second, lines)| {
        let moment = Moment { events: 2, task, context: 0, ts: second * SECOND };
        lines.iter().map(move |line| Step { site: *line, count: 1, moment })
    });
    let period = Period { onset: 10 * SECOND, settled: 50 * SECOND, end: 100 * SECOND, waits_for: None };
    let input = Input { trace: &trace, values: None, packages: &[], root: None };
    let stall = stall::of_steps(&Vec::from_iter((1..20).map(site)), steps, period, &input);
    let describe = |it: &crate::values::Place| {
        format!("{} at {} on {}: {}", it.src, it.ts / SECOND, it.peer.as_ref().unwrap(), it.facts())
    };
    stall.places.iter().map(describe).collect()
}

const STORES: &[u32] = &[1, 2, 6, 7];
const HOLDS: &[u32] = &[1, 2, 3, 4];

#[test]
fn a_stall_shows_the_first_line_of_each_block_that_has_appeared_or_disappeared() {
    let healthy = [(1, 1, STORES), (2, 2, STORES), (1, 3, STORES), (2, 4, STORES)];
    let stalled = [20, 60, 70, 80].map(|second| (1, second, HOLDS));
    assert_eq!(
        compared(&[&healthy[..], &stalled].concat()),
        [
            "a.go:3 at 20 on 1: runs again and again from here on, and never ran before the first fault",
            "a.go:6 at 3 on 1: is not reached again after this, although line 2 still runs",
            "a.go:7 at 4 on 2: is not reached again after this",
        ]
    );
}

#[test]
fn a_recovery_and_a_change_of_roles_repeat_nothing_new() {
    let recovered = [(1, 1, STORES), (1, 2, STORES), (1, 20, HOLDS), (1, 21, HOLDS), (1, 22, HOLDS), (1, 90, STORES)];
    assert_eq!(compared(&recovered), [""; 0]);
    let other_peer = [(1, 1, HOLDS), (2, 60, HOLDS), (2, 70, HOLDS), (2, 80, HOLDS)];
    assert_eq!(compared(&other_peer), [""; 0]);
}

#[test]
fn a_line_that_a_task_without_a_peer_still_runs_is_not_called_unreached() {
    assert_eq!(compared(&[(1, 1, STORES), (1, 2, STORES), (9, 90, STORES)]), [""; 0]);
}

#[test]
fn a_stall_without_a_recording_says_that_nothing_was_compared() {
    let trace = trace_from_jsonl(r#"{"peerscope":1}"#);
    let period = Period { onset: 1, settled: 2, end: 3, waits_for: None };
    let input = Input { trace: &trace, values: None, packages: &[], root: None };
    let stall = stall::of_recording(tempfile::tempdir().unwrap().path(), period, &input);
    assert!(stall.summary.starts_with("the lines that peers run were not compared: "), "{}", stall.summary);
}

const RUST: &str = "\
impl Store {
    pub(crate) async fn put<T>(
        &self,
    ) -> T
    where
        T: Default,
    {
        fn helper() {}
        self.each(|it| {
            it.store();
        })
    }
}

#[cfg(test)]
mod tests {
    fn check() {
        assert!(false);
    }
}";

#[test]
fn the_function_of_a_line_is_found_by_indentation() {
    let rust = Vec::from_iter(RUST.lines());
    assert_eq!(function_at_end(&rust[..10]), Some("put"));
    assert_eq!(function_at_end(&rust[..2]), Some("put"));
    assert_eq!(function_at_end(&rust[..1]), None);
    assert_eq!([10, 18].map(|line| is_in_rust_test(&rust[..line])), [false, true]);
    let go = ["func (kv *KV[T]) apply(op Op) {", "outer:", "\tgo func() {", "\t\tkv.n++"];
    assert_eq!(function_at_end(&go), Some("apply"));
}

/// The questions about the first finding of these events, in a project with `store.go` and its test.
fn questions(events: &str) -> Vec<String> {
    let root = tempfile::tempdir().unwrap();
    for file in ["store.go", "store_test.go"] {
        std::fs::write(root.path().join(file), "package store\nfunc Put() {\n\tn++\n}\n").unwrap();
    }
    let read = || Some(trace_from_jsonl(&format!("{{\"peerscope\":1}}\n{events}")));
    let report = report::check_facts(&Facts::new(&read().unwrap(), &[]), &Options::default());
    let finding = report.groups()[0].shown;
    let failure =
        Failure { report: &report, finding, provenance: None, choice: None, is_lab: false, root: root.path() };
    let questions = next::questions(&failure, &read);
    questions.iter().map(|it| format!("{} {}", it.command, it.arguments.join(" "))).collect()
}

#[test]
fn the_next_questions_name_no_line_of_a_test_or_of_another_project() {
    let failed_after = |src: &str| {
        questions(&format!(
            r#"{{"ts":0,"test":"t","task":1,"kind":"test.begin","name":"t"}}
            {{"ts":1,"test":"t","task":1,"kind":"sleep","for":1,"src":"{src}"}}
            {{"ts":2,"test":"t","task":1,"kind":"sleep.end"}}
            {{"ts":3,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"no","src":"store_test.go:3"}}"#
        ))
    };
    assert_eq!(
        failed_after("store.go:3"),
        ["print store.go:3 --time ..1ms --last 10", "lines store.go:Put --time ..1ms"]
    );
    assert_eq!(failed_after("net/http/server.go:3"), ["lines --time ..1ms"]);
}

#[test]
fn the_next_questions_are_about_the_peer_and_the_time_of_the_line() {
    let beside = |cluster: &str| {
        questions(&format!(
            r#"{{"ts":0,"test":"t","task":1,"kind":"test.begin","name":"t"}}
            {{"ts":1,"test":"t","task":2,"cluster":"{cluster}","peer":1,"kind":"log","msg":"up"}}
            {{"ts":2500000,"test":"t","task":3,"cluster":"a","peer":1,"kind":"log","msg":"put","src":"store.go:3"}}
            {{"ts":7000000,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"no","src":"store_test.go:3"}}"#
        ))
    };
    let expected = ["print store.go:3 --peer 1 --time ..3ms --last 10", "lines store.go:Put --peer 1 --time ..8ms"];
    assert_eq!(beside("a"), expected);
    assert_eq!(beside("b")[1], "lines store.go:Put --peer a/1 --time ..8ms");
}

#[test]
fn a_wrong_read_offers_to_follow_the_write_that_it_lacks() {
    let events = r#"{"ts":0,"task":1,"kind":"op.call","client":1,"model":"kv","op":"put","key":"k","args":"-v 1"}
        {"ts":1,"task":1,"kind":"op.return","client":1,"outcome":"ok"}
        {"ts":2,"task":1,"kind":"op.call","client":1,"model":"kv","op":"get","key":"k"}
        {"ts":3,"task":1,"kind":"op.return","client":1,"outcome":"ok","result":""}"#;
    assert_eq!(questions(events).last().unwrap(), "follow --time ..1ms -- -v 1");
}

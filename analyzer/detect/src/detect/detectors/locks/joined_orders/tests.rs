//! Tests which lock orders of different tests are an inversion.

use super::classes::{Classes, Texts, shown};
use super::*;
use crate::testing::trace_from_jsonl;

/// The trace of one test. Each of the `calls` nests its locks, and its first word is its task.
///
/// The lock `a1` has the class `a`, and `x1` has none. A suffix marks a read lock (`r`), an attempt (`?`), or an
/// acquisition in test code (`!`). The line of an acquisition is its class and those around it.
fn trace(test: &str, calls: &[&str]) -> Trace {
    let scope = if test.is_empty() { String::new() } else { format!(r#""test":"{test}","#) };
    let mut events = Vec::new();
    let mut declared = BTreeSet::new();
    for call in calls {
        let (task, locks) = call.split_once(' ').unwrap();
        let mut releases = Vec::new();
        let mut line = String::new();
        for word in locks.split(' ') {
            let (lock, suffix) = word.split_at(2);
            let class = lock[..1].replace('x', "");
            let common = format!(r#""task":{task},"lock":"{lock}""#);
            if declared.insert(lock) {
                events.push(format!(r#""kind":"lock.new",{common},"class":"{class}""#));
            }
            line += &lock[..1];
            let file = if suffix == "!" { "test" } else { "lib" };
            let mode = if suffix == "r" { "shared" } else { "exclusive" };
            let limit = if suffix == "?" { r#","for":0"# } else { "" };
            let hold = format!(r#"{common},"mode":"{mode}","seq":{}"#, events.len());
            events.push(format!(r#""kind":"lock.acquire",{hold},"src":"{file}:{line}"{limit}"#));
            releases.push(format!(r#""kind":"lock.release",{hold}"#));
        }
        events.extend(releases.into_iter().rev());
    }
    let lines = events.iter().enumerate().map(|(ts, event)| format!("{{\"ts\":{ts},{scope}{event}}}\n"));
    trace_from_jsonl(&String::from_iter(lines))
}

/// The inversions of tests with these calls. The tests are named `t0`, `t1` and so on.
fn found(tests: &[&[&str]]) -> Vec<String> {
    let mut orders = JoinedOrders::default();
    for (number, calls) in tests.iter().enumerate() {
        orders.add(&trace(&format!("t{number}"), calls), str::to_owned);
    }
    words(&orders)
}

fn words(orders: &JoinedOrders<String>) -> Vec<String> {
    let (inversions, is_whole) = orders.inversions(|src| src.starts_with("test:"));
    assert!(is_whole);
    let order = |it: &TestedOrder<String>| format!("{} {}{}", it.test, it.held.lock, it.wanted.lock);
    let sorted = |inversion: &Inversion<String>| Vec::from_iter(BTreeSet::from_iter(inversion.iter().map(order)));
    inversions.iter().map(|inversion| sorted(inversion).join(", ")).collect()
}

const NONE: [&str; 0] = [];
const REPORTED: [&str; 1] = ["t0 ab, t1 ba"];

#[test]
fn opposite_orders_of_two_tests_are_reported_once_with_their_lines() {
    assert_eq!(found(&[&["1 a1 b1"], &["1 b2 a2"], &["1 c1 b1 a1"]]), REPORTED);
    assert_eq!(found(&[&["1 a1 b1"], &["1 a2 b2"]]), NONE);

    let mut orders = JoinedOrders::default();
    orders.add(&trace("second", &["1 b1 a1"]), str::to_owned);
    orders.add(&trace("first", &["1 a1 b1"]), str::to_owned);
    let (inversions, _) = orders.inversions(|_| false);
    let lines = inversions[0].iter().map(|order| [&*order.test, &*order.held.src, &*order.wanted.src]);
    assert_eq!(Vec::from_iter(lines), [["first", "lib:a", "lib:ab"], ["second", "lib:b", "lib:ba"]]);
}

#[test]
fn a_cycle_can_have_more_orders_than_tests() {
    assert_eq!(found(&[&["1 a1 b1", "1 b1 c1"], &["1 c1 a1"]]), ["t0 ab, t0 bc, t1 ca"]);
}

#[test]
fn a_common_outer_class_is_a_gate_unless_both_only_read() {
    assert_eq!(found(&[&["1 g1 a1 b1"], &["1 g2 b1 a1"]]), NONE);
    assert_eq!(found(&[&["1 g1r a1 b1"], &["1 g1 b1 a1"]]), NONE);
    assert_eq!(found(&[&["1 g1r a1 b1"], &["1 g1r b1 a1"]]), REPORTED);
    assert_eq!(found(&[&["1 g1 a1 b1"], &["1 b1 a1"]]), REPORTED);
    assert_eq!(found(&[&["1 g1! a1 b1"], &["1 g1 b1 a1"]]), NONE);
}

#[test]
fn a_lock_without_a_class_can_only_be_a_gate() {
    assert_eq!(found(&[&["1 a1 x1"], &["1 x1 a1"]]), NONE);
    assert_eq!(found(&[&["1 x1 a1 b1"], &["1 x2 b1 a1"]]), NONE);
    assert_eq!(found(&[&["1 a1 x1 b1"], &["1 b1 a1"]]), REPORTED);
}

#[test]
fn an_attempt_does_not_wait_but_holds() {
    assert_eq!(found(&[&["1 a1 b1"], &["1 b1 a1?"]]), NONE);
    assert_eq!(found(&[&["1 a1 b1"], &["1 b1? a1"]]), REPORTED);
}

#[test]
fn readers_do_not_block_each_other() {
    assert_eq!(found(&[&["1 a1r b1"], &["1 b1 a1r"]]), NONE);
    assert_eq!(found(&[&["1 a1 b1r"], &["1 b1 a1r"]]), REPORTED);
}

#[test]
fn a_class_whose_locks_are_nested_has_ranks() {
    assert_eq!(found(&[&["1 a1 b1"], &["1 b1 a2"], &["1 a1 a2"]]), NONE);
    assert_eq!(found(&[&["1 a1 b1"], &["1 b1 a2"], &["1 a1 a2?"]]), NONE);
    assert_eq!(found(&[&["1 a1 b1"], &["1 b1 a2"], &["1 a1! a2!"]]), REPORTED);
}

#[test]
fn the_acquisitions_of_test_code_have_no_order() {
    assert_eq!(found(&[&["1 a1 b1"], &["1 b1! a1"]]), NONE);
    assert_eq!(found(&[&["1 a1 b1!"], &["1 b1 a1"]]), NONE);
    assert_eq!(found(&[&["1 a1 b1", "1 b1! a1"], &["1 b1 a1"]]), REPORTED);
}

#[test]
fn a_test_with_both_orders_can_show_that_they_are_harmless() {
    let with = |calls: &[&str]| found(&[&["1 a1 b1"], &["1 b1 a1"], calls]);
    // A constructor, other objects, and tasks that the check of that test knows more about.
    assert_eq!(with(&["1 a1", "1 a1 b1", "1 a1 b1", "1 b1 a1"]), NONE);
    assert_eq!(with(&["1 a1", "1 a2", "1 b1", "1 a1 b1", "1 b1 a2"]), NONE);
    assert_eq!(with(&["1 a1", "1 b1", "1 a1 b1", "2 b1 a1"]), NONE);
    // One task with the same two locks shows no such reason.
    let both = ["1 a1", "1 b1", "1 a1 b1", "1 b1 a1"];
    assert_eq!(with(&both), REPORTED);
    assert_eq!(found(&[&both]), NONE);
}

#[test]
fn code_outside_the_tests_is_a_part_of_each() {
    let mut orders = JoinedOrders::default();
    for (test, call) in [("t0", "1 a1 b1"), ("t1", "1 b1 a1"), ("", "1 a1 b1")] {
        orders.add(&trace(test, &[call]), str::to_owned);
    }
    assert_eq!(words(&orders), NONE);
}

#[test]
fn an_allowed_line_is_in_no_inversion() {
    let allowing = r#"{"ts":1,"task":1,"kind":"allow","detector":"lock-order-inversion"}
        {"ts":2,"task":1,"kind":"lock.acquire","lock":1,"src":"lib:ba"}
        {"ts":3,"task":1,"kind":"lock.acquire","lock":2}"#;
    let mut orders = JoinedOrders::default();
    orders.add(&trace("t0", &["1 a1 b1"]), str::to_owned);
    orders.add(&trace("t1", &["1 b1 a1"]), str::to_owned);
    assert_eq!(words(&orders), REPORTED);
    orders.add(&trace_from_jsonl(allowing), str::to_owned);
    assert_eq!(words(&orders), NONE);
}

#[test]
fn a_lock_that_another_task_releases_has_no_order() {
    let released_by = |task: u32| {
        let events = format!(
            r#"{{"ts":1,"test":"t1","task":1,"kind":"lock.acquire","lock":1,"seq":1,"class":"b","src":"lib:1"}}
            {{"ts":2,"test":"t1","task":1,"kind":"lock.acquire","lock":2,"seq":1,"class":"a","src":"lib:2"}}
            {{"ts":3,"test":"t1","task":{task},"kind":"lock.release","lock":1,"seq":1}}"#
        );
        let mut orders = JoinedOrders::default();
        orders.add(&trace("t0", &["1 a1 b1"]), str::to_owned);
        orders.add(&trace_from_jsonl(&events), str::to_owned);
        words(&orders)
    };
    assert_eq!(released_by(1), REPORTED);
    assert_eq!(released_by(2), NONE);
}

#[test]
fn too_many_orders_are_reported() {
    let lock = |number: usize| {
        let common = format!(r#""ts":{number},"task":1,"lock":{number}"#);
        format!("{{{common},\"kind\":\"lock.acquire\",\"class\":\"c{number}\",\"for\":0}}\n")
    };
    let mut orders = JoinedOrders::default();
    orders.add(&trace_from_jsonl(&String::from_iter((0..300).map(lock))), str::to_owned);
    assert_eq!(orders.inversions(|_| false), (Vec::new(), false));
}

#[test]
fn a_class_is_recorded_or_is_the_line_that_creates_the_lock() {
    let trace = trace_from_jsonl(
        r#"{"ts":1,"task":1,"kind":"lock.new","lock":1,"name":"Mutex<State>","src":"src/a.rs:1"}
        {"ts":2,"task":1,"kind":"lock.new","lock":2,"name":"Mutex","src":"src/a.rs:2"}
        {"ts":3,"task":1,"kind":"lock.new","lock":3,"class":"example.com/a/b.Row.mu"}
        {"ts":4,"task":1,"kind":"lock.acquire","lock":1}
        {"ts":5,"task":1,"kind":"lock.acquire","lock":3}
        {"ts":6,"task":1,"kind":"lock.acquire","lock":2}
        {"ts":7,"task":1,"kind":"lock.acquire","lock":2,"class":"rows: Mutex<alloc::vec::Vec<a::Row, alloc::alloc::Global>>"}
        {"ts":8,"task":1,"kind":"lock.acquire","lock":2}
        {"ts":9,"task":1,"kind":"lock.acquire","lock":2,"class":""}"#,
    );
    let mut texts = Texts::default();
    let classes = Classes::of(&trace, &mut texts);
    let name = |hold| classes.at(&hold).map_or("none".into(), |class| shown(class, &texts));
    let names = Vec::from_iter(Facts::new(&trace, &[]).holds().all().map(name));
    let rows = "rows: Mutex<Vec<Row>>";
    assert_eq!(names, ["Mutex<State>", "b.Row.mu", "none", rows, rows, "none"]);
}

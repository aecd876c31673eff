//! Robustness tests with traces that no real program writes but that the reader must accept, such as extreme numbers or
//! events after a task's end.
//!
//! `peerscope-fuzz` found them. The tests require only that the detectors finish and give some verdict.

use crate::detect::detector::Thresholds;
use crate::detect::run as run_detectors;
use crate::facts::Facts;
use crate::testing::trace_and_problems;

const MANY: u64 = u64::MAX;

#[track_caller]
fn is_checked(jsonl: &str) {
    for end in ["", r#"{"ts":5,"kind":"process.end"}"#] {
        let (trace, problems) = trace_and_problems(&[&format!("{jsonl}\n{end}")]);
        run_detectors(&Facts::new(&trace, &problems), &Thresholds::predicting(), |_| true);
    }
}

#[test]
fn an_ended_task_waits_for_a_partner() {
    is_checked(
        r#"
        {"ts":1,"task":1,"kind":"chan.recv","chan":1}
        {"ts":2,"task":1,"kind":"task.end"}
        {"ts":3,"task":1,"kind":"chan.send","chan":1}
        "#,
    );
}

#[test]
fn more_writes_than_can_be_counted() {
    is_checked(&format!(
        r#"
        {{"ts":1,"task":1,"kind":"lock.acquire","lock":1,"seq":1}}
        {{"ts":2,"task":1,"kind":"var.read","var":1,"version":{MANY}}}
        {{"ts":3,"task":1,"kind":"lock.release","lock":1,"seq":1}}
        {{"ts":4,"task":1,"kind":"var.write","var":1,"version":{MANY}}}
        {{"ts":4,"task":1,"kind":"var.read","var":1,"version":{MANY}}}
        {{"ts":5,"task":1,"kind":"var.write","var":1,"version":0}}
        "#
    ));
}

#[test]
fn more_permits_than_can_be_counted() {
    let (least, most) = (i64::MIN, i64::MAX);
    is_checked(&format!(
        r#"
        {{"ts":1,"task":1,"kind":"sem.new","sem":1,"permits":{most}}}
        {{"ts":2,"task":1,"kind":"sem.new","sem":1,"permits":{most}}}
        {{"ts":3,"task":1,"kind":"sem.acquire","sem":1,"n":{least}}}
        {{"ts":4,"task":1,"kind":"sem.release","sem":1,"n":{most}}}
        {{"ts":5,"task":2,"kind":"sem.wait","sem":1,"n":1}}
        "#
    ));
}

#[test]
fn wait_durations_that_overflow() {
    let wait = |from: u64, to: u64| {
        format!(
            r#"
            {{"ts":{from},"task":1,"kind":"lock.wait","lock":1}}
            {{"ts":{to},"task":1,"kind":"lock.acquire","lock":1}}
            {{"ts":{to},"task":1,"kind":"lock.release","lock":1}}
            "#
        )
    };
    is_checked(&[wait(0, MANY), wait(0, MANY), wait(1, MANY)].concat());
}

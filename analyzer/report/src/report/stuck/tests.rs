//! Tests the report of `peerscope stuck`, which lists blocked tasks and what they wait for, on small traces that are
//! written out in the tests.

use peerscope_trace::testing::trace_from_jsonl;

use super::*;

const HUNG: &str = r#"
    {"ts":0,"peer":0,"task":1,"kind":"lock.new","lock":1,"name":"raft"}
    {"ts":1000000,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1,"src":"raft.rs:40"}
    {"ts":2000000,"peer":0,"task":2,"kind":"lock.wait","lock":1,"src":"raft.rs:90"}
    {"ts":3000000,"peer":0,"task":3,"kind":"task.begin"}
    {"ts":4000000,"peer":0,"task":3,"kind":"task.end","how":"ok"}
    {"ts":5000000,"peer":0,"task":1,"kind":"lock.wait","lock":1,"src":"raft.rs:77"}
"#;

fn text(at: Option<EventId>) -> String {
    let trace = trace_from_jsonl(HUNG);
    let mut out = Vec::new();
    StuckReport::new(&trace, &[], at).write_text(&mut out, Style::Plain, WIDTH).expect("writing to a Vec cannot fail");
    String::from_utf8(out).expect("UTF-8")
}

#[test]
fn each_waiting_task_shows_its_line_start_time_and_blocker() {
    let expected = "\
2 tasks wait, 0 others, at 5.000 ms (event 5)

cycle: 1 task of peer 0 waits for itself
  task 1 of peer 0 waits for lock `raft`, which it already holds, since 5.000 ms at raft.rs:77
      holds lock `raft` since 1.000 ms at raft.rs:40
blocked by the cycle
  task 2 of peer 0 waits for lock `raft`, held by task 1 of peer 0, since 2.000 ms at raft.rs:90
";
    assert_eq!(text(None), expected);
}

#[test]
fn a_cycle_is_reported_once_and_each_hop_has_its_line() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1000000,"peer":0,"task":1,"kind":"lock.acquire","lock":"a","seq":1,"src":"bank.rs:1"}
        {"ts":2000000,"peer":1,"task":2,"kind":"lock.acquire","lock":"b","seq":1,"src":"bank.rs:5"}
        {"ts":3000000,"peer":0,"task":1,"kind":"lock.wait","lock":"b","src":"bank.rs:2"}
        {"ts":4000000,"peer":1,"task":2,"kind":"lock.wait","lock":"a","src":"bank.rs:6"}
        {"ts":5000000,"peer":1,"task":3,"kind":"lock.wait","lock":"a","src":"bank.rs:9"}
        {"ts":6000000,"peer":1,"task":4,"kind":"rpc.send","rpc":1,"method":"Audit","to":0,"src":"bank.rs:20"}
        {"ts":6000000,"peer":1,"task":4,"kind":"log","msg":"sent"}
        {"ts":7000000,"peer":1,"task":5,"kind":"sleep","for":9,"src":"bank.rs:30"}
        "#,
    );
    let mut out = Vec::new();
    StuckReport::new(&trace, &[], None)
        .write_text(&mut out, Style::Plain, WIDTH)
        .expect("writing to a Vec cannot fail");
    let expected = "\
5 tasks wait, 0 others, at 7.000 ms (event 7)

cycle: 2 tasks of peers 0 and 1 wait for each other
  task 1 of peer 0 waits for lock `b` of peer 1, held by task 2, since 3.000 ms at bank.rs:2
      holds lock `a` since 1.000 ms at bank.rs:1
  task 2 of peer 1 waits for lock `a` of peer 0, held by task 1, since 4.000 ms at bank.rs:6
      holds lock `b` since 2.000 ms at bank.rs:5
blocked by the cycle
  task 3 of peer 1 waits for lock `a` of peer 0, held by task 1 of peer 0, since 5.000 ms at bank.rs:9

waiting for replies to requests that have not been received
  task 4 of peer 1 waits for the Audit reply from peer 0, since 6.000 ms at bank.rs:20

sleeping, waiting with a timeout, or blocked by such a task
  task 5 of peer 1 waits for a sleep to end, since 7.000 ms at bank.rs:30
";
    assert_eq!(String::from_utf8(out).expect("UTF-8"), expected);
}

#[test]
fn at_an_earlier_moment_less_had_happened() {
    let text = text(Some(EventId(2)));
    assert!(text.starts_with("1 task waits, 1 other, at 2.000 ms (event 2)\n"), "{text}");
    assert!(text.contains("blocked by task 1 of peer 0, which is running, or blocked in untracked code"), "{text}");
    assert!(text.contains("task 1 of peer 0, holds lock `raft`, last seen at 1.000 ms at raft.rs:40"), "{text}");
}

#[test]
fn the_first_of_many_running_tasks_are_listed_within_the_width() {
    let name = "a task with a long name, in a file ".repeat(3);
    let mut jsonl = String::new();
    for task in 0..24 {
        let (begin, src) = ("task.begin", "samples/src/some/where/deep/below/raft.rs:40");
        jsonl.push_str(&format!(
            "{{\"ts\":{task},\"peer\":0,\"task\":{task},\"kind\":\"{begin}\",\"name\":\"{name}\",\"src\":\"{src}\"}}\n"
        ));
    }
    jsonl.push_str(r#"{"ts":90,"peer":0,"task":23,"kind":"lock.acquire","lock":"mu"}"#);
    let trace = trace_from_jsonl(&jsonl);
    let mut out = Vec::new();
    StuckReport::new(&trace, &[], None)
        .write_text(&mut out, Style::Plain, WIDTH)
        .expect("writing to a Vec cannot fail");
    let text = String::from_utf8(out).expect("UTF-8");
    assert!(text.lines().all(|line| line.chars().count() <= WIDTH), "{text}");
    assert!(text.ends_with("  and 14 more, see --format json\n"), "{text}");
    let shown: Vec<_> = text.lines().filter(|line| line.starts_with("  task ")).collect();
    assert_eq!(shown.len(), MAX_RUNNING, "{text}");
    assert!(shown[0].contains("` (23)"), "lock holders are listed first: {text}");
}

#[test]
fn panics_are_reported_with_what_was_held() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":0,"peer":0,"task":1,"kind":"lock.new","lock":1,"name":"raft"}
        {"ts":1000000,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1,"src":"raft.rs:40"}
        {"ts":2000000,"peer":0,"task":1,"kind":"log","topic":"panic","level":"error","msg":"panicked: {message}","args":{"message":"no entry 7"},"src":"raft.rs:44"}
        {"ts":3000000,"peer":0,"task":1,"kind":"task.end","how":"panic: no entry 7"}
        {"ts":4000000,"peer":0,"task":2,"kind":"lock.wait","lock":1,"src":"raft.rs:90"}
        "#,
    );
    let mut out = Vec::new();
    StuckReport::new(&trace, &[], None)
        .write_text(&mut out, Style::Plain, WIDTH)
        .expect("writing to a Vec cannot fail");
    let expected = "\
1 task waits, 0 others, at 4.000 ms (event 4)

blocked by task 1 of peer 0, which ended without releasing its lock
  task 2 of peer 0 waits for lock `raft`, held by task 1 of peer 0, since 4.000 ms at raft.rs:90

earlier panics
  task 1 of peer 0 panicked at 2.000 ms (raft.rs:44), holding lock `raft`: no entry 7
";
    assert_eq!(String::from_utf8(out).expect("UTF-8"), expected);
}

#[test]
fn a_wait_that_any_task_can_end_names_the_last_to_do_so() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1000000,"task":1,"kind":"chan.send","chan":"c","src":"main.rs:2"}
        {"ts":2000000,"task":2,"kind":"cond.notify","cond":"done","src":"main.rs:5"}
        {"ts":3000000,"task":3,"kind":"cond.wait","cond":"done","src":"main.rs:8"}
        {"ts":4000000,"task":2,"kind":"task.end","how":"ok"}
        {"ts":5000000,"task":4,"kind":"log","msg":"spins","src":"main.rs:9"}
        "#,
    );
    let mut out = Vec::new();
    StuckReport::new(&trace, &[], None)
        .write_text(&mut out, Style::Plain, WIDTH)
        .expect("writing to a Vec cannot fail");
    let expected = "\
2 tasks wait, 1 other, at 5.000 ms (event 4)

waiting for a task that the trace does not identify
  task 1 waits to send on channel `c`, since 1.000 ms at main.rs:2
      no task has received from it
  task 3 waits on condition `done`, since 3.000 ms at main.rs:8
      task 2, which has ended, last notified it at 2.000 ms at main.rs:5, before the wait began

running, or blocked in untracked code
  task 4, last seen at 5.000 ms at main.rs:9
";
    assert_eq!(String::from_utf8(out).expect("UTF-8"), expected);
}

fn text_of(events: &str) -> String {
    let mut out = Vec::new();
    let report = StuckReport::new(&trace_from_jsonl(events), &[], None);
    report.write_text(&mut out, Style::Plain, WIDTH).expect("writing to a Vec cannot fail");
    String::from_utf8(out).expect("UTF-8")
}

#[test]
fn thousands_of_tasks_at_one_line_take_a_few_lines() {
    let event = |task: u32, kind: &str, lock: u32| {
        format!(r#"{{"ts":9000000,"task":{task},"kind":"{kind}","lock":{lock},"src":"rpc.rs:7"}}"#) + "\n"
    };
    let pile: String = (10..3_010).map(|task| event(task, "lock.wait", 1)).collect();
    let text = text_of(&format!("{HUNG}{pile}"));
    assert!(text.lines().count() < 12 && text.contains("and 2999 more tasks wait at rpc.rs:7"), "{text}");
    let cycles: String = (0..3_000).map(|n| event(n, "lock.acquire", n) + &event(n, "lock.wait", n)).collect();
    let text = text_of(&cycles);
    assert!(text.lines().count() < 12 && text.contains("and 2999 more groups"), "{text}");
}

#[test]
fn an_uncertain_cycle_is_shown_with_its_doubt() {
    let text = text_of(
        r#"
        {"ts":1,"task":1,"kind":"lock.acquire","lock":"a"}
        {"ts":2,"task":3,"kind":"lock.release","lock":"a"}
        {"ts":3,"task":1,"kind":"lock.acquire","lock":"a"}
        {"ts":4,"task":2,"kind":"lock.acquire","lock":"b"}
        {"ts":5,"task":1,"kind":"lock.wait","lock":"b"}
        {"ts":6,"task":2,"kind":"lock.wait","lock":"a"}
        "#,
    );
    assert!(text.contains("possibly hung: ") && text.contains("(unconfirmed: "), "{text}");
}

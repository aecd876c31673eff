//! Tests how tasks are assigned to lanes and peers, what a lock's lane shows, and which injected faults are drawn as
//! intervals.

use super::*;

/// The labels of all groups and lanes, in their order.
fn labels(jsonl: &str) -> Vec<String> {
    let trace = trace_from_jsonl(jsonl);
    let scene = Scene::new(&Facts::new(&trace, &[]));
    let of_group = |group: &Group| {
        let lanes = scene.lanes[group.lanes.clone()].iter().map(|lane| lane.label.clone());
        std::iter::once(group.label.clone()).chain(lanes).collect::<Vec<_>>()
    };
    scene.groups.iter().flat_map(of_group).collect()
}

#[test]
fn task_with_an_open_hold_or_wait_keeps_its_lane() {
    let first = |held: &str| {
        labels(&format!(
            r#"
            {{"ts":1,"peer":0,"task":1,"kind":"task.begin","name":"w"}}
            {held}
            {{"ts":3,"peer":0,"task":1,"kind":"task.end"}}
            {{"ts":5,"peer":0,"task":2,"kind":"task.begin","name":"w"}}
            {{"ts":6,"peer":0,"task":2,"kind":"task.end"}}
            "#
        ))
    };
    assert_eq!(first(""), ["peer 0", "w ×2"]);
    let holds = r#"{"ts":2,"peer":0,"task":1,"kind":"lock.acquire","lock":"mu"}"#;
    assert_eq!(first(holds), ["peer 0", "summary", "w (1)", "w (2)", "mu"]);
    let wait = |ts: u32| format!("{{\"ts\":{ts},\"peer\":0,\"task\":{ts},\"kind\":\"lock.wait\",\"lock\":\"mu\"}}\n");
    assert_eq!(labels(&(wait(1) + &wait(2))), ["peer 0", "task 1", "task 2", "no peer", "mu"]);
}

#[test]
fn a_task_is_split_unless_it_mostly_works_for_one_peer() {
    let owner = |peers: &[&str]| {
        let line = |(ts, peer): (usize, &&str)| {
            let peer = if peer.is_empty() { String::new() } else { format!("\"peer\":{peer},") };
            format!("{{\"ts\":{ts},{peer}\"task\":\"t\",\"kind\":\"log\",\"msg\":\"\"}}\n")
        };
        let begin = "{\"ts\":0,\"task\":\"t\",\"kind\":\"task.begin\"}\n".to_owned();
        labels(&(begin + &peers.iter().enumerate().map(line).collect::<String>()))
    };
    assert_eq!(owner(&["0"]), ["peer 0", "t"], "beginning outside the peer does not count");
    assert_eq!(owner(&["0", ""]), ["peer 0", "t"]);
    assert_eq!(owner(&["0", "", ""]), ["peer 0", "t", "no peer", "t"]);
    assert_eq!(owner(&["0", "1"]), ["peer 0", "t", "peer 1", "t", "no peer", "t"]);
}

#[test]
fn pool_work_and_locks_are_under_the_peer_they_serve() {
    check(
        r#"
        {"ts":0,"task":"pool","kind":"lock.acquire","lock":"net","seq":1}
        {"ts":1,"task":"pool","kind":"lock.acquire","lock":"a","seq":1}
        {"ts":2,"task":"pool","peer":0,"kind":"log","msg":""}
        {"ts":3,"task":"pool","kind":"lock.release","lock":"a","seq":1}
        {"ts":4,"task":"pool","kind":"lock.acquire","lock":"b","seq":1}
        {"ts":5,"task":"pool","peer":1,"kind":"log","msg":""}
        {"ts":6,"task":"pool","kind":"lock.release","lock":"b","seq":1}
        {"ts":7,"task":"pool","kind":"lock.release","lock":"net","seq":1}
        "#,
        "== peer 0
        pool
        main: Alive 1-3
        strip 0: Held 1-3
        points: Line 2
        a
        main: Held 1-3
        == peer 1
        pool
        main: Alive 4-6
        strip 0: Held 4-6
        points: Line 5
        b
        main: Held 4-6
        == no peer
        pool
        main: Alive 0-7
        strip 0: Held 0-7
        net
        main: Held 0-7",
    );
}

#[test]
fn lock_tooltip_has_its_creation_site_and_counts() {
    let about = |jsonl: &str| {
        let trace = trace_from_jsonl(jsonl);
        let scene = Scene::new(&Facts::new(&trace, &[]));
        lane(&scene, "mu").1.about.clone()
    };
    let taken = about(
        r#"
        {"ts":0,"peer":0,"task":"a","kind":"log","msg":"","src":"a.rs:1"}
        {"ts":1,"peer":0,"task":"a","kind":"lock.new","lock":"mu","src":"a.rs:2"}
        {"ts":2,"peer":0,"task":"a","kind":"lock.acquire","lock":"mu","seq":1,"src":"a.rs:3"}
        {"ts":3,"peer":0,"task":"b","kind":"lock.wait","lock":"mu"}
        "#,
    );
    assert_eq!(taken, "Lock mu, created at a.rs:2: acquired once, first by a of peer 0 at a.rs:3; waited for once.");
    let wait = |ts: u32| format!("{{\"ts\":{ts},\"peer\":0,\"task\":{ts},\"kind\":\"lock.wait\",\"lock\":\"mu\"}}\n");
    assert_eq!(about(&(wait(1) + &wait(2))), "Lock mu: never acquired; waited for 2 times.");
}

#[test]
fn simultaneous_holders_of_an_exclusive_lock_are_shown() {
    check(
        r#"
        {"ts":1,"peer":0,"task":"a","kind":"lock.acquire","lock":"mu"}
        {"ts":2,"peer":0,"task":"b","kind":"lock.acquire","lock":"mu"}
        {"ts":3,"peer":0,"task":"a","kind":"lock.release","lock":"mu"}
        {"ts":4,"peer":0,"task":"b","kind":"lock.release","lock":"mu"}
        {"ts":5,"peer":0,"task":"a","kind":"lock.acquire","lock":"mu"}
        {"ts":6,"peer":0,"task":"b","kind":"lock.acquire","lock":"mu"}
        {"ts":7,"peer":0,"task":"a","kind":"lock.acquire","lock":"mu"}
        {"ts":8,"peer":0,"task":"a","kind":"lock.release","lock":"mu"}
        "#,
        "== peer 0
        a
        main: Alive 0-7
        strip 0: Held 0-1 | HeldByTwo 1-2 | Held 4-5 | Held 6-7
        b
        main: Alive 1-5
        strip 0: Held 1-3 | Held 5-6
        mu
        main: Held 0-1 | HeldByTwo x2 1-2 | Held 2-3 | Held 4-5 | Held 5-6 | Held 6-7",
    );
}

#[test]
fn readers_that_overlap_are_contended_together_and_unknown_once_events_are_lost() {
    let readers = |end: &str| {
        let trace = trace_from_jsonl(&format!(
            r#"
            {{"ts":1,"peer":0,"task":"a","kind":"lock.acquire","lock":"mu","mode":"shared","seq":1}}
            {{"ts":2,"peer":0,"task":"b","kind":"lock.acquire","lock":"mu","mode":"shared","seq":2}}
            {end}
            "#
        ));
        let scene = Scene::new(&Facts::new(&trace, &[]));
        render_lane(&trace, lane(&scene, "mu").1)
    };
    assert_eq!(readers(""), "mu\n  main: HeldShared 0-1 | HeldShared x2 1..\n");
    let lost = r#"{"ts":3,"peer":0,"kind":"lost","events":2}"#;
    assert_eq!(readers(lost), "mu\n  main: HeldShared 0-1 | HeldShared x2 1-2 | Missing 2..\n");
    let waits = r#"{"ts":3,"peer":0,"task":"c","kind":"lock.wait","lock":"mu"}"#;
    let contended = "mu\n  main: HeldContended 0-1 | HeldContended x2 1..\n  strip 0: Queue 2..\n";
    assert_eq!(readers(waits), contended);
}

/// Prints the test lane for these faults. If `ends` is set, a `test.end` event follows them.
fn faults(faults: &[&str], ends: bool) -> String {
    let line = |(ts, fault): (usize, &&str)| {
        let (what, peers) = fault.split_once(' ').unwrap_or((fault, ""));
        format!("{{\"ts\":{ts},\"test\":\"t\",\"kind\":\"fault\",\"what\":\"{what}\",\"peers\":[{peers}]}}\n")
    };
    let mut jsonl: String = faults.iter().enumerate().map(line).collect();
    if ends {
        jsonl.push_str("{\"ts\":99,\"test\":\"t\",\"kind\":\"test.end\"}\n");
    }
    let trace = trace_from_jsonl(&jsonl);
    let scene = Scene::new(&Facts::new(&trace, &[]));
    render_lane(&trace, &scene.lanes[0]).lines().skip(1).map(str::trim).collect::<Vec<_>>().join("; ")
}

#[test]
fn fault_lasts_until_it_is_undone() {
    assert_eq!(faults(&["crash 0", "restart 0"], false), "strip 0: Down 0-1");
    assert_eq!(faults(&["crash 0", "restart 1"], false), "strip 0: Down 0..; points: Fault 1");
    assert_eq!(faults(&["crash", "restart 0"], false), "strip 0: Down 0-1", "a crash that names no peer");
    assert_eq!(faults(&["partition 0", "partition 1"], false), "strip 0: Fault 0-1 | Fault 1..");
    assert_eq!(faults(&["partition 0", "crash 0"], true), "strip 0: Fault 0-1 | Down 1-2");
    assert_eq!(faults(&["delay 0"], false), "points: Fault 0", "a delay that is never undone is a single event");
    assert_eq!(faults(&["delay 0", "heal"], false), "strip 0: Unreliable 0-1");
    let most = vec!["drop"; 65];
    let text = faults(&most, false);
    assert!(text.ends_with("points: Fault 64"), "faults beyond 64 open ones are single events: {text}");
}

#[test]
fn failure_verdict_is_recognized_in_any_spelling() {
    let look = |verdict: &str| {
        let jsonl = format!(
            "{{\"ts\":0,\"test\":\"t\",\"kind\":\"test.begin\",\"name\":\"t\"}}\n\
             {{\"ts\":1,\"test\":\"t\",\"kind\":\"test.end\",\"verdict\":\"{verdict}\"}}"
        );
        let trace = trace_from_jsonl(&jsonl);
        Scene::new(&Facts::new(&trace, &[])).lanes[0].tracks[0].block(0).look
    };
    use crate::data::lane::Look::{Failed, Phase};
    assert_eq!(["fail", "FAIL", "Failed", "pass", ""].map(look), [Failed, Failed, Failed, Phase, Phase]);
}

#[test]
fn async_task_shows_a_block_for_each_poll() {
    check(
        r#"
        {"ts":0,"peer":0,"task":"a","kind":"task.poll","seq":1}
        {"ts":1,"peer":0,"task":"a","kind":"task.pend"}
        {"ts":2,"peer":0,"task":"a","kind":"task.poll","seq":2}
        {"ts":3,"peer":0,"task":"a","kind":"task.end"}
        {"ts":4,"peer":0,"task":"b","kind":"task.poll","seq":1}
        {"ts":5,"peer":0,"task":"b","kind":"task.poll","seq":2}
        "#,
        "== peer 0
        a
        main: Alive 0-3
        main: Polled 0-1 | Polled 2-3
        b
        main: Alive 4-5
        main: Polled 4-5",
    );
}

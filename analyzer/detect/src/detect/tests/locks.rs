//! Tests the deadlock detectors on tasks that wait for themselves or each other, and on similar traces that are not
//! deadlocks.

use crate::testing::verdict::check;

const END: &str = r#"{"ts":99,"kind":"process.end","how":"exit 1"}"#;

#[test]
fn a_lock_that_another_task_released_is_no_longer_ones_own() {
    check(&format!(
        r#"
        {{"ts":1,"peer":0,"task":1,"kind":"lock.acquire","lock":"A","seq":1,"src":"a:1"}}
        {{"ts":2,"peer":0,"task":1,"kind":"lock.wait","lock":"A","src":"a:2"}}
        {{"ts":3,"peer":0,"task":2,"kind":"lock.release","lock":"A","seq":1}}
        {{"ts":4,"peer":0,"task":3,"kind":"lock.acquire","lock":"A","seq":2,"src":"a:1"}}
        {END}

        info stuck-task: task 1 of peer 0 was still blocked when the program ended: it waits for lock `A`, held by task 3 of peer 0, which is running, or blocked in untracked code
          a:2 task 1 of peer 0 waits for lock `A`
          a:1 task 3 of peer 0 acquires lock `A`
        clean self-deadlock
        "#
    ));
}

#[test]
fn if_other_tasks_release_such_locks_it_is_only_suspected() {
    check(&format!(
        r#"
        {{"ts":1,"task":1,"kind":"lock.acquire","lock":"L","seq":1}}
        {{"ts":2,"task":2,"kind":"lock.release","lock":"L","seq":1}}
        {{"ts":3,"task":1,"kind":"lock.acquire","lock":"L","seq":2,"src":"a:1"}}
        {{"ts":4,"task":1,"kind":"lock.wait","lock":"L","src":"a:2"}}
        {END}

        info self-deadlock: task 1 waits for lock `L`, which it already holds (unconfirmed: other tasks release such locks in this trace)
          a:1 task 1 acquires lock `L`
          a:2 task 1 tries to acquire lock `L` again and waits
        told elsewhere stuck-task
        "#
    ));
}

#[test]
fn a_recursive_read_behind_a_waiting_writer_is_a_self_deadlock() {
    let jsonl = |policy: &str, verdict: &str| {
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"lock.new","lock":"L","rw":true,"policy":"{policy}"}}
            {{"ts":1,"task":1,"kind":"lock.acquire","lock":"L","mode":"shared","src":"a:1"}}
            {{"ts":2,"task":2,"kind":"lock.wait","lock":"L","mode":"exclusive","src":"a:2"}}
            {{"ts":3,"task":1,"kind":"lock.wait","lock":"L","mode":"shared","src":"a:3"}}
            {END}

            {verdict}
            "#
        ));
    };
    jsonl(
        "writer-first",
        "error self-deadlock: task 1 waits for lock `L`, which it already holds, queued after task 2, which waits to write
          a:1 task 1 acquires lock `L` for reading
          a:2 task 2 waits for lock `L`
          a:3 task 1 tries to acquire lock `L` again and is blocked forever",
    );
    jsonl(
        "unknown",
        "info self-deadlock: task 1 waits for lock `L`, which it already holds, queued after task 2, which waits to write (unconfirmed: it is unknown whether this lock queues readers after a waiting writer)
          a:1 task 1 acquires lock `L` for reading
          a:2 task 2 waits for lock `L`
          a:3 task 1 tries to acquire lock `L` again and waits",
    );
}

/// A deadlock cycle between peers that have the same IDs in different clusters.
const CYCLE: &str = r#"
    {"ts":1,"peer":0,"cluster":"x","task":"a1","kind":"lock.acquire","lock":"La","src":"a:1"}
    {"ts":1,"peer":0,"cluster":"y","task":"b1","kind":"lock.acquire","lock":"Lb","src":"a:1"}
    {"ts":2,"peer":0,"cluster":"x","task":"a1","kind":"rpc.send","rpc":"r1","method":"RV","to":0,"src":"a:2"}
    {"ts":2,"peer":0,"cluster":"y","task":"b1","kind":"rpc.send","rpc":"r2","method":"RV","to":0,"src":"a:2"}
    {"ts":3,"peer":0,"cluster":"y","task":"b2","kind":"rpc.recv","rpc":"r1","from":0,"src":"a:3"}
    {"ts":3,"peer":0,"cluster":"x","task":"a2","kind":"rpc.recv","rpc":"r2","from":0,"src":"a:3"}
    {"ts":4,"peer":0,"cluster":"y","task":"b2","kind":"lock.wait","lock":"Lb","src":"a:4"}
    {"ts":4,"peer":0,"cluster":"x","task":"a2","kind":"lock.wait","lock":"La","src":"a:4"}"#;

fn title(jsonl: &str) -> (String, &'static str) {
    let trace = crate::testing::trace_from_jsonl(jsonl);
    let cut = peerscope_trace::read::Problem {
        source: None,
        kind: peerscope_trace::read::ProblemKind::CutOff,
        offset: None,
        detail: "no end".into(),
    };
    let problems = if jsonl.contains("process.end") { Vec::new() } else { vec![cut] };
    let detected = crate::test_support::fixture::detect_all(&trace, &problems);
    let found =
        detected.findings.into_iter().find(|found| found.detector == "distributed-deadlock").expect("a deadlock");
    let severity = found.finding.severity().name();
    (found.finding.title, severity)
}

#[test]
fn peers_of_one_name_are_distinguished_by_their_clusters() {
    let (title, severity) = title(&format!("{CYCLE}\n{END}"));
    assert!(title.starts_with("peers 0 of cluster `x` and 0 of cluster `y` wait for each other"), "{title}");
    assert_eq!(severity, "error");
}

#[test]
fn a_cycle_of_calls_that_time_out_may_dissolve_after_the_cut() {
    let timed_out = r#"
        {"ts":0,"peer":0,"cluster":"x","task":"a0","kind":"rpc.send","rpc":"r0","method":"RV","to":0,"src":"a:2"}
        {"ts":1,"peer":0,"cluster":"x","task":"a0","kind":"rpc.return","rpc":"r0","outcome":"timeout"}"#;
    let (sentence, severity) = title(&format!("{timed_out}{CYCLE}"));
    assert!(sentence.ends_with("(unconfirmed: such calls have timed out before, and the trace is truncated)"));
    assert_eq!(severity, "info");
    assert_eq!(title(&format!("{timed_out}{CYCLE}\n{END}")).1, "error", "the program exited while in the cycle");
}

/// Task 3 requested the read lock while a writer held it. Now only task 1 holds it, for reading.
const ON_THE_WAY: &str = r#"
    {"ts":1,"task":9,"kind":"lock.acquire","lock":"L","mode":"exclusive","seq":1}
    {"ts":2,"task":3,"kind":"lock.wait","lock":"L","mode":"shared","src":"a:3"}
    {"ts":3,"task":9,"kind":"lock.release","lock":"L","seq":1}
    {"ts":4,"task":1,"kind":"lock.acquire","lock":"L","mode":"shared","seq":2,"src":"a:1"}"#;

#[test]
fn readers_do_not_block_readers() {
    check(&format!(
        r#"{ON_THE_WAY}
        {{"ts":5,"task":1,"kind":"task.join","child":3,"src":"a:2"}}

        gap deadlock-cycle: the trace is truncated; later events are unknown
        "#
    ));
    check(&format!(
        r#"{ON_THE_WAY}
        {{"ts":5,"task":1,"kind":"task.end","how":"ok"}}
        {END}

        info stuck-task: task 3 was still blocked when the program ended: it waits for lock `L`
          a:3 task 3 waits for lock `L`
        info lock-never-released: task 1 ended without releasing lock `L`; other tasks have used it
          a:1 task 1 acquires lock `L` for reading
          task.end task 1 ends while holding lock `L`
        "#
    ));
}

#[test]
fn a_waiting_writer_closes_the_cycle_of_two_readers() {
    let jsonl = |policy: &str, verdict: &str| {
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"lock.new","lock":"L","rw":true,"policy":"{policy}"}}
            {{"ts":2,"task":1,"kind":"lock.acquire","lock":"L","mode":"shared","seq":1,"src":"a:1"}}
            {{"ts":3,"task":2,"kind":"lock.wait","lock":"L","mode":"exclusive","src":"a:5"}}
            {{"ts":4,"task":3,"kind":"lock.wait","lock":"L","mode":"shared","src":"a:3"}}
            {{"ts":5,"task":1,"kind":"task.join","child":3,"src":"a:2"}}
            {END}

            {verdict}
            "#
        ));
    };
    let cycle = |severity: &str, but: &str| {
        format!(
            "{severity} deadlock-cycle: task 3 and task 1 wait for each other: task 3 waits for lock `L` and task 1 waits to join task 3{but}
               a:1 task 1 acquires lock `L`
               a:3 task 3 waits for lock `L`
               a:2 task 1 waits to join task 3"
        )
    };
    jsonl("writer-first", &cycle("error", ""));
    jsonl(
        "unknown",
        &cycle("info", " (unconfirmed: it is unknown whether this lock queues readers after a waiting writer)"),
    );
    jsonl("reader-first", "clean deadlock-cycle");
}

#[test]
fn an_async_task_cannot_pass_on_the_guard_of_a_blocking_lock() {
    check(&format!(
        r#"
        {{"ts":0,"task":9,"kind":"task.begin"}}
        {{"ts":1,"task":1,"kind":"task.poll","by":9,"seq":1}}
        {{"ts":2,"task":1,"kind":"lock.acquire","lock":"L","seq":1,"src":"a:1"}}
        {{"ts":3,"task":1,"kind":"task.spawn","child":2}}
        {{"ts":4,"task":1,"kind":"lock.wait","lock":"L","thread":9,"src":"a:2"}}
        {END}

        error self-deadlock: task 1 waits for lock `L`, which it already holds
          a:1 task 1 acquires lock `L`
          a:2 task 1 tries to acquire lock `L` again and is blocked forever
        "#
    ));
}

#[test]
fn a_guard_that_an_async_task_may_have_handed_on() {
    let jsonl = |since: &str, verdict: &str| {
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"task.poll","by":9,"seq":1}}
            {{"ts":2,"task":1,"kind":"lock.acquire","lock":"L","seq":1,"src":"a:1"}}
            {since}
            {{"ts":4,"task":1,"kind":"lock.wait","lock":"L","src":"a:2"}}
            {{"ts":5,"task":1,"kind":"task.pend"}}
            {END}

            {verdict}
            "#
        ));
    };
    jsonl(
        "",
        "error self-deadlock: task 1 waits for lock `L`, which it already holds
           a:1 task 1 acquires lock `L`
           a:2 task 1 tries to acquire lock `L` again and is blocked forever",
    );
    // `lock_owned`, and the guard goes with the new task, which releases it.
    jsonl(
        r#"{"ts":3,"task":1,"kind":"task.spawn","child":2}"#,
        "info self-deadlock: task 1 waits for lock `L`, which it already holds (unconfirmed: the async task spawned or signaled other tasks after acquiring the lock, and may have passed the guard on)
           a:1 task 1 acquires lock `L`
           a:2 task 1 tries to acquire lock `L` again and waits",
    );
}

#[test]
fn a_task_killed_while_holding_a_lock_did_not_forget_it() {
    check(&format!(
        r#"
        {{"ts":1,"peer":1,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}}
        {{"ts":2,"peer":1,"task":2,"kind":"lock.wait","lock":"raft"}}
        {{"ts":4,"peer":1,"task":9,"kind":"peer.stop","how":"killed"}}
        {{"ts":5,"peer":1,"task":1,"kind":"task.end","how":"killed"}}
        {END}

        clean stuck-task
        "#
    ));
}

#[test]
fn a_cycle_of_calls_that_have_set_a_timer_may_dissolve_after_the_cut() {
    let (before, after) = CYCLE.split_at(CYCLE.find(r#"{"ts":3"#).expect("the first handler"));
    let timer = r#"{"ts":2,"peer":0,"cluster":"x","task":"a1","kind":"timer.set","timer":1,"after":50000000}"#;
    let (sentence, severity) = title(&format!("{before}{timer}\n{after}"));
    assert!(sentence.ends_with("(unconfirmed: a call has set a timer, and the trace is truncated)"), "{sentence}");
    assert_eq!(severity, "info");
}

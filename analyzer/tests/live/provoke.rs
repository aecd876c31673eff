//! Tests `soak --provoke`, `soak --for` and `test --schedule`. A shell script stands in for Go.

use std::fs;

use serde_json::json;

use crate::common::Stage;
use crate::test_command::{expect, with_go};

/// Records `delayed.jsonl` if the plan has a delay, and `plain.jsonl` otherwise.
const SCRIPT: &str = r#"if grep -v effect= "$PEERSCOPE_PLAN" | grep -q point; then name=delayed; else name=plain; fi
record $name.jsonl 1; ! grep -q fail $name.jsonl"#;

/// Writes a test in which a task takes a lock, and which fails with `why` unless that is empty.
fn write(stage: &Stage, name: &str, why: &str) {
    let delay = json!({"kind": "fault", "task": 2, "src": "lab.go:2", "what": "delay", "point": "lock",
        "for": 7_000_000, "rule": 0, "nth": 1});
    let mut events = vec![json!({"kind": "test.begin", "task": 1, "name": "TestA"})];
    events.extend((name == "delayed").then_some(delay));
    events.extend(
        ["lock.acquire", "lock.release"].map(|it| json!({"kind": it, "task": 2, "lock": 1, "src": "lab.go:2"})),
    );
    let verdict = if why.is_empty() { "pass" } else { "fail" };
    events.push(json!({"kind": "test.end", "task": 1, "name": "TestA", "verdict": verdict, "why": why}));
    let mut text = json!({"peerscope": 1, "meta": {"language": "go", "simulated": true, "lab": true}}).to_string();
    for (ts, mut event) in events.into_iter().enumerate() {
        (event["ts"], event["test"]) = (json!(ts), json!("TestA"));
        text += &format!("\n{event}");
    }
    fs::write(stage.path(&format!("{name}.jsonl")), text).unwrap();
}

fn stage(why: &str) -> Stage {
    let stage = Stage::new();
    fs::write(stage.path("lab.go"), "func write() {\n\tmu.Lock()\n}\n").unwrap();
    write(&stage, "plain", "");
    write(&stage, "delayed", why);
    stage
}

#[test]
fn a_provoked_failure_leads_with_its_delay_and_has_a_schedule() {
    let stage = stage("wrong value");
    let parts = [
        "fails when the lock acquisition at lab.go:2 is delayed by 7 ms (arrival 1)",
        "replay: peerscope test --date 2027-03-01 --simulate --seed 3 --schedule runs/3/schedule.toml -- go run .",
    ];
    expect(&mut with_go(&stage, "soak --simulate --provoke -j 1 -n 3 -o runs go run .", SCRIPT), 1, &parts);
    expect(&mut stage.peerscope(&["soak", "--summary", "runs"]), 1, &parts);
    expect(
        &mut with_go(&stage, "soak --provoke -j 1 -n 2 -o real go run .", SCRIPT),
        1,
        &["failed again in 5 of 5 runs"],
    );

    let replay = |script| with_go(&stage, "test --schedule runs/3/schedule.toml go run .", script);
    expect(&mut replay(SCRIPT), 1, &["injected: the lock acquisition at lab.go:2", "--seed 3 --schedule"]);
    expect(&mut replay("record plain.jsonl 1"), 2, &["delay 1 of the schedule never fired"]);
    fs::write(stage.path("lab.go"), "func write() {\n}\n").unwrap();
    expect(&mut replay(SCRIPT), 2, &["schedule.toml: delay 1 does not fit the source"]);
    fs::write(stage.path("runs/3/schedule.toml"), "version = 99").unwrap();
    expect(&mut replay(SCRIPT), 2, &["schedule.toml:1: schedule version 99 is newer"]);
}

#[test]
fn a_timing_assertion_is_shown_and_counts_only_if_it_needs_no_delay() {
    let why = "expected one leader, got none";
    let stage = stage(why);
    let soak =
        |out: &str, script| with_go(&stage, &format!("soak --simulate --provoke -j 1 -n 5 -o {out} go run ."), script);
    let parts =
        ["none failed", "2 runs: fails only with delays", why, "delayed by 7 ms", "--schedule runs/3/schedule.toml"];
    expect(&mut soak("runs", SCRIPT), 0, &parts);
    expect(&mut stage.peerscope(&["check", "runs/3"]), 1, &[why]);
    write(&stage, "slow", why);
    let script =
        SCRIPT.replace("else name=plain", r#"elif [ "$PEERSCOPE_SEED" = 5 ]; then name=slow; else name=plain"#);
    expect(&mut soak("more", &script), 1, &["1 failed", "1 run: fails only with delays", "fails with no delay at all"]);
}

#[test]
fn only_a_search_delays_tests() {
    let stage = Stage::new();
    for tests in ["go test", "cargo test", "cargo nextest run"] {
        expect(&mut with_go(&stage, &format!("soak --provoke {tests}"), ""), 2, &["use `peerscope search`"]);
    }
}

#[test]
fn a_time_budget_ends_a_soak_and_untraced_commands_are_refused() {
    let stage = Stage::new();
    expect(&mut with_go(&stage, "soak --for 1ms -j 1 sleep 0.01", ""), 0, &["1 run in"]);
    expect(&mut with_go(&stage, "soak --provoke true", ""), 2, &["--provoke has nothing to delay"]);
}

#[test]
fn a_failure_under_madsim_prints_the_command_with_its_seed() {
    let stage = stage("");
    write(&stage, "plain", "wrong value");
    let trace = fs::read_to_string(stage.path("plain.jsonl")).unwrap();
    let trace = trace.replace("TestA", "agree seed=41").replace(r#""go""#, r#""rust""#);
    fs::write(stage.path("plain.jsonl"), trace).unwrap();
    fs::write(stage.path("run.sh"), r#"cp plain.jsonl "$(dirname "$PEERSCOPE_TRACE")"; exit 101"#).unwrap();
    let replay = ["replay: MADSIM_TEST_SEED=41 MADSIM_TEST_NUM=1 peerscope test -- sh run.sh"];
    for command in ["test", "soak --provoke -n 1", "soak -n 1"] {
        expect(&mut with_go(&stage, &format!("{command} sh run.sh"), ""), 1, &replay);
    }
}

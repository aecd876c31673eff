//! Scenarios with nodes: a search of `samples/rust-store`, and fixed steps for the tests of the machines.

use super::questions::check_peers;
use super::{Done, marked, shell};

fn search_store(options: &str, cargo: &str) -> Done {
    let search = "peerscope search -o \"$OUT\" -j 1 --for 60min";
    shell(&format!("cd ../rust-store && {search} {options} -- cargo test {cargo}"), &[])
}

/// Runs tests of `samples/flaky/tests/nodes.rs`, and then the command `after`.
fn with_steps(tests: &str, after: &str) -> Done {
    let steps = [("power-loss", 0), ("isolate", 2), ("heal", 1), ("reset", 1), ("restart-all", 1), ("admin", 0)];
    let rules = steps.map(|(action, seconds)| {
        format!("point=sync\teffect=step\taction={action}\twho=0\tamount=0\tfor={seconds}000000000\n")
    });
    let run =
        format!("peerscope test -o \"$OUT\" --simulate --seed 1 -- cargo test --features nodes --test nodes {tests}");
    let line = format!("printf %s \"$PLAN\" >\"$OUT.plan\"; PEERSCOPE_PLAN=$OUT.plan {run} && {after}");
    shell(&line, &[("PLAN", &format!("peerscope-plan 1 1\n{}", rules.concat()))])
}

fn line(comment: &str) -> String {
    marked("tests/nodes.rs", comment)
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_search_names_the_write_that_the_store_does_not_sync() {
    let cause = "the write to `log` at src/table.rs:43 is lost";
    search_store("--seed 101 --until-failure -n 200", "").expect(1, &[cause, "a replay gave the same events"]);
    // With some seeds, the experiment proves nothing. The report must still lead to the line.
    search_store("--seed 1 --until-failure -n 200", "").expect(1, &["src/table.rs:43"]);
    search_store("--seed 1 -n 20", "--features fixed").expect(0, &["scenarios"]);
}

#[test]
#[ignore = "builds tokio"]
fn a_node_is_a_machine() {
    let traces = "for trace in \"$OUT\"/*.pscope; do peerscope convert \"$trace\" -; done";
    let append = format!("the write to `appended` at {} is lost", line("the append"));
    let job = format!("the creation of `state` at {} is lost", line("the job"));
    let done = with_steps("good_", traces).expect(0, &["8 passed", &append, &job, "outside a node's directory"]);
    for parts in [
        ["msg.send", r#""peer":"1""#, &line("the message")],
        ["msg.recv", r#""peer":"0""#, "TCP"],
        ["msg.recv", r#""peer":"0""#, "UDP"],
        ["start of", r#""peer":"2""#, r#""inc":1"#],
    ] {
        assert!(done.text.lines().any(|event| parts.iter().all(|part| event.contains(part))), "no {parts:?}");
    }
}

#[test]
#[ignore = "builds tokio"]
fn each_failure_of_a_node_has_its_message() {
    let messages = [
        "4 failed",
        &format!("[task-panicked/1] {}", line("the panic")),
        "which led to",
        "node 0 exits by itself",
        "the nodes disagree",
        "even without faults",
    ];
    with_steps("bad_", "true").expect(1, &messages);
    with_steps("shared_lock", "true")
        .expect(2, &["the nodes share a lock", "1 skipped", "not checked: scenarios with nodes"]);
}

#[test]
#[ignore = "builds tokio"]
fn a_scenario_gets_a_process_of_its_own() {
    let tests = "-- cargo test --features nodes --test nodes";
    let done =
        shell(&format!("peerscope test -o \"$OUT\" --simulate --seed 1 {tests} bad_"), &[]).expect(1, &["FAIL  bad_"]);
    assert!(!done.text.contains("a process of their own") && !done.text.contains("skipped"), "{}", done.text);
}

#[test]
#[ignore = "builds tokio"]
fn the_line_of_a_node_has_its_peer() {
    let print = format!("peerscope print \"$OUT\" {} 'node.id()' --format json", line("the message"));
    check_peers(with_steps("good_tcp_waits_for_its_link", &format!("PEERSCOPE_PLAN=$OUT.plan {print}")));
}

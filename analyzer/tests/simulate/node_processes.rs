//! The process IDs and locks of Rust nodes, in `samples/flaky/tests/node_processes.rs`.

use super::{Done, shell};

fn with_restart(tests: &str) -> Done {
    let schedule = "../../analyzer/tests/verdicts/nodes_process/restart.toml";
    let cargo = format!("cargo test --features nodes --test node_processes {tests}");
    shell(&format!("peerscope test -o \"$OUT\" --simulate --schedule {schedule} -- {cargo}"), &[])
}

#[test]
#[ignore = "builds tokio"]
fn a_restart_is_a_new_process() {
    with_restart("good_").expect(0, &["2 passed"]);
}

#[test]
#[ignore = "builds tokio"]
fn a_mutex_of_c_that_a_killed_node_holds_is_no_failure() {
    with_restart("shared_mutex_of_c").expect(2, &["the nodes share a lock"]);
}

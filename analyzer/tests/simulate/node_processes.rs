//! The process IDs and locks of Rust nodes, in `samples/flaky/tests/node_processes.rs`.

use super::shell;

#[test]
#[ignore = "builds tokio"]
fn a_restart_is_a_new_process() {
    let schedule = "../../analyzer/tests/verdicts/nodes_process/restart.toml";
    let tests = "cargo test --features nodes --test node_processes";
    shell(&format!("peerscope test -o \"$OUT\" --simulate --schedule {schedule} -- {tests}"), &[])
        .expect(0, &["2 passed"]);
}

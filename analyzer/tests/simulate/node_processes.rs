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
    let done = with_restart("good_").expect(0, &["3 passed"]);
    assert!(!done.text.contains("channels between nodes"), "{}", done.text);
}

#[test]
#[ignore = "builds tokio"]
fn a_channel_between_nodes_is_a_gap() {
    for test in ["channel_of_threads", "channel_of_tasks"] {
        with_restart(test).expect(0, &["not checked: faults of channels between nodes"]);
    }
}

#[test]
#[ignore = "builds tokio"]
fn a_run_ends_before_a_disk_would_be_wrong() {
    with_restart("cannot_copy_lock").expect(2, &["cannot copy a locked file"]);
    with_restart("visits_other_node").expect(2, &["a node changes a file outside its directory"]);
}

#[test]
#[ignore = "builds tokio"]
fn a_mutex_of_c_that_a_killed_node_holds_is_no_failure() {
    with_restart("shared_mutex_of_c").expect(2, &["the nodes share a lock"]);
}

//! Gives the nodes of Go and of Rust the same pauses, errors of disks, quiet endings and operations.
//!
//! The systems are in `../probes/faults`.

use crate::project::{Project, folder};

/// The test, its steps as `ACTION WHO AMOUNT WAIT_MS`, the exit status, and patterns for the report and for `seen.txt`.
type Case = (&'static str, &'static str, i32, &'static str);

const CASES: &[Case] = &[
    ("sleeper", "pause 1 3 2000", 0, "^seen: node 1 misses 900 ms$"),
    // The end of the faults, or a crash, ends a pause.
    ("sleeper", "pause 2 8 500", 0, "^seen: node 2 misses 500 ms$"),
    ("sleeper", "pause 1 3 300, restart 1 0 2000", 0, "not node [02] misses"),
    ("gives_up", "disk-error 0 0 500", 0, "^seen: a restart, error 5 leaves 4 bytes of 4$"),
    ("gives_up", "power-loss 0 0 0, disk-error 0 0 500", 0, "^seen: a restart, error 5 leaves 0 bytes of 4$"),
    ("gives_up", "disk-error 0 1 500", 0, "^seen: a restart, error 5 leaves 0 bytes of 0$"),
    ("gives_up", "disk-error 0 2 500", 0, "^seen: a restart, error 28 leaves 2 bytes of 2$"),
    ("gives_up", "disk-error 0 3 500", 0, "^seen: a restart, error 28 leaves 0 bytes of 0$"),
    ("gives_up", "disk-error 1 1 500", 0, "^seen: $"),
    ("two_descriptors", "power-loss 0 0 0, disk-error 0 0 500", 0, "other syncs fail: true false"),
    ("two_descriptors", "disk-error 0 0 500", 0, "other syncs fail: true false"),
    (
        "later_descriptors",
        "power-loss 0 0 0, disk-error 0 0 500",
        0,
        "new false, reused false, duplicate true, its original false",
    ),
    ("allocates", "disk-error 0 1 500", 0, "^seen: an error$"),
    ("allocates", "disk-error 0 2 500", 0, "^seen: $"),
    ("allocates", "disk-error 0 3 500", 0, "^seen: $"),
    ("panics", "disk-error 0 1 500", 0, "^seen: a restart, error 5"),
    ("needs_disk", "empty-disk 1 0 100", 2, "never fired\n^seen: $"),
    (
        "survives_empty_disk",
        "empty-disk 1 0 9, restart 2 0 9",
        0,
        "node 1 has its file: false, node 2 has its file: true",
    ),
    ("lazy", "restart 1 0 100", 0, "no errors found"),
    ("lazy", "stop-writes 0 0 100", 1, "a node stays behind: node 1"),
    ("durable", "stop-writes 0 0 100, restart 1 0 100", 0, "no errors found"),
    ("removal_loses_all", "admin 0 0 100", 1, "an acknowledged write is lost"),
    (
        "operations",
        "operation 1 749 9, isolate 2 0 9, operation-behind 0 0 9",
        0,
        "^seen: look at node 1: true, look at node 2: true$",
    ),
    ("operations", "operation 2 750 9", 1, "node 2 is wrong\n// the check"),
    ("in_process", "operation 1 0 9", 0, "^seen: it runs$"),
    ("in_process", "operation 1 0 0, crash 1 0 9", 0, "^seen: $"),
    ("in_process", "pause 1 3 0, operation 1 0 100, crash 1 0 9", 0, "^seen: $"),
    ("right_register", "steady-commands 0 30 20000", 0, "no errors found\nnot not checked.*(operation|linear)"),
    ("broken_delete", "restart 1 0 100", 1, "even without faults\nunsupported"),
    ("stale_register", "restart 1 0 100", 0, "^not checked: whether a deleted key is gone"),
    ("lost_delete", "steady-commands 0 30 20000", 1, "root cause: not-linearizable\nregister `z`"),
    ("early_comparison", "steady-commands 0 30 20000", 1, "root cause: not-linearizable\nregister `z`"),
];

fn check(project: &Project, environment: &str, filter: &str, (_, steps, status, patterns): Case) {
    let mut schedule = String::from("version = 13\nseed = 1\nsimulated = true\n");
    for step in steps.split(", ") {
        let [action, who, amount, wait] = Vec::from_iter(step.split(' '))[..] else { panic!("invalid step `{step}`") };
        schedule += &format!("[[step]]\naction = '{action}'\nwho = {who}\namount = {amount}\nwait_ms = {wait}\n");
    }
    project.write("steps.toml", &schedule);
    project.write("seen.txt", "");
    let test =
        format!("{environment} peerscope test --simulate --values never --schedule steps.toml -- $TESTS {filter}");
    project.expect(&format!("{test}; status=$?; echo \"seen: $(cat seen.txt)\"; exit $status"), status, patterns);
}

#[test]
#[ignore = "needs Go"]
fn go_has_the_expected_results() {
    let project = Project::new(folder("../probes/faults/go"));
    let stops =
        ["exits", "library_exits", "fatal"].map(|test| (test, "disk-error 0 1 500", 0, "^seen: a restart, error 5"));
    for case in CASES.iter().copied().chain(stops) {
        check(&project, "", &format!("-run '(?i)^Test{}$'", case.0.replace('_', "")), case);
    }
}

#[test]
#[ignore = "builds the peerscope crate"]
fn rust_has_the_expected_results() {
    let (project, environment) = Project::with_nodes("faults");
    let exit = ("exits", "disk-error 0 1 500", 2, "a node exits after an error of its disk");
    let thread = ("thread_of_c", "restart 1 0 100", 0, "^1 passed\nnot Raft");
    for case in CASES.iter().copied().chain([exit, thread]) {
        check(&project, &environment, case.0, case);
    }
    project.expect("sed -i s/faults-probes/my-raft/ Cargo.toml", 0, "");
    let unrecognized = "^not checked: the Raft state in `my-raft` was not recognized";
    check(&project, &environment, "lazy", ("lazy", "restart 1 0 100", 0, unrecognized));
}

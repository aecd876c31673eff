//! Whole Go projects: wrappers, several packages, the gate, and the scenarios of a lab.

use std::path::Path;

use crate::project::{LIMITS, Project, folder};

fn shop() -> Project {
    Project::new(folder("shop"))
}

fn lab() -> Project {
    Project::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../samples/go-lab"))
}

fn search(options: &str) -> String {
    format!("peerscope search {LIMITS} {options} -- $TESTS ./...")
}

const SHORTEN: &str = "sed -i s/Second/Millisecond/ limits/limits.go";

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_script_is_searched_replayed_and_confirmed_with_its_directory_and_environment() {
    let shop = shop();
    shop.write("check.sh", "cd mail && EXTRA_ROW=extra $TESTS -run Rows/extra");
    shop.expect(&format!("{SHORTEN} && commit"), 0, "");
    shop.expect(&format!("peerscope search {LIMITS} -- sh check.sh >report"), 1, "");
    shop.expect(
        "sed -n 's/^  replay: peerscope test/peerscope test --values never/p' report | sh",
        1,
        "was not delivered",
    );
    let confirm = format!("git checkout -q HEAD~ limits && peerscope confirm {LIMITS} -- sh check.sh");
    shop.expect(&confirm, 0, "^fixed");
}

#[test]
#[ignore = "needs Go"]
fn a_broken_package_does_not_stop_the_others_even_if_they_have_one_name() {
    let shop = shop();
    shop.write("broken/a_test.go", "package broken\nvar x int = \"\"\n");
    shop.write("other/mail/a_test.go", "package mail\nimport \"testing\"\nfunc TestOther(t *testing.T) {}\n");
    let expected = "a/broken does not compile\nTestOther\nTestRows\nTestStock";
    shop.expect(&search("--format json"), 2, expected);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn the_gate_follows_imports_and_moves() {
    let shop = shop();
    shop.expect(SHORTEN, 0, "");
    let expected = "^::error file=limits/limits.go,line=5\n^not searched: 1 test that";
    shop.expect(&search("--changed-since HEAD --format github"), 1, expected);
    shop.expect("commit", 0, "");
    shop.expect(&search("--baseline HEAD"), 0, "also in HEAD");
    shop.expect("git mv mail post && sed -i s/TestRows/TestTable/ post/*_test.go", 0, "");
    shop.expect(&search("--changed-since HEAD"), 0, "also in HEAD");
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn an_accepted_failure_covers_one_cause_in_one_row() {
    let shop = shop();
    shop.expect(SHORTEN, 0, "");
    shop.expect(&search("--accept"), 0, "");
    shop.expect("git mv mail post && ls peerscope-failures/accepted | wc -l", 0, "^1$");
    shop.expect(&search(""), 0, "accepted in");
    shop.expect(&format!("EXTRA_ROW=extra {}", search("")), 1, "^  TestRows/extra");
}

#[test]
#[ignore = "needs Go"]
fn a_test_that_blocks_in_a_system_call_runs_in_real_time() {
    let expected = "^in real time: TestFifo .*blocked in one system call\n^1 passed";
    Project::new(folder("fifo")).expect("peerscope search -n 2 --for 60min -- $TESTS", 0, expected);
}

#[test]
#[ignore = "needs Go"]
fn a_rare_path_that_cannot_be_simulated_is_searched_in_real_time() {
    let search = "peerscope search --until-failure --seed 1 -j 1 --for 10min -- $TESTS";
    Project::new(folder("fallback")).expect(search, 1, "the fallback is broken");
}

#[test]
#[ignore = "needs Go"]
fn a_file_that_is_named_after_our_clock_fails_no_later_run() {
    let expected = "^fails only with the files of an earlier run: TestStamped\n^1 passed";
    Project::new(folder("stamped")).expect(&format!("peerscope search {LIMITS} -- $TESTS"), 0, expected);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn scenarios_find_the_raft_bugs_of_the_sample() {
    let lab = lab();
    let search = "peerscope search --scenarios only --until-failure --seed 1 -j 1 --for 60min";
    lab.expect(&format!("cd raft && {search} -n 30 -- go test -race"), 0, "0 of 30 scenarios failed");
    for (bug, detector) in BUGS {
        let expected = format!("^fails in a scenario\n{detector}");
        lab.expect(&format!("cd raft && LAB_BUG={bug} {search} -n 500 -- go test"), 1, &expected);
    }
    let expected = "^fails in a scenario: data-race at election.go";
    lab.expect(&format!("cd raft && LAB_BUG=race {search} -n 500 -- go test -race"), 1, expected);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_raft_over_sockets_is_checked_without_the_lab() {
    let lab = lab();
    lab.expect("cd sockets && peerscope test -- $TESTS", 0, "");
    let simulate = "peerscope test --simulate --seed 1 -- $TESTS";
    lab.expect(&format!("cd sockets && {simulate}"), 0, r"not ^(error|warning) \[|^not checked");
    let line = lab.expect("grep -n '// finding: vote-for-stale-log$' sockets/node.go | cut -d: -f1", 0, "");
    let expected = format!("root cause: vote-for-stale-log at node.go:{}$", line.trim());
    lab.expect(&format!("cd sockets && LAB_BUG=no-log-check {simulate}"), 1, &expected);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_mapping_that_fails_in_one_run_proves_nothing_in_the_others() {
    let lab = lab();
    lab.write("peerscope.toml", "[go]\nsnapshot_index = 'none'\n");
    let search = "LAB_BUG=truncate peerscope search --scenarios only --seed 1 -j 1 --for 60min -n 25 -- go test";
    // One run panics, which needs no mapping. Another fails only by a detector of logs.
    let expected = "^fails in a scenario: .* panicked\n^1 of 25 scenarios failed\nfailed verification";
    lab.expect(&format!("cd raft && {search}"), 1, expected);
}

/// Each bug, and what the report says about it.
const BUGS: [(&str, &str); 7] = [
    ("relock", "self-deadlock"),
    ("lock-across-rpc", "lock-held-across-rpc"),
    ("stale-votes", "stale-reply-acted-on"),
    ("truncate", "replication.go:42"),
    ("early-commit", "replication.go:31"),
    ("reject-match", "replication.go:37"),
    ("compact-by-raft-index", "(task-panicked|leader-rewrote-own-log) at snapshot.go"),
];

#[test]
#[ignore = "needs Go"]
fn scenarios_find_the_bugs_of_the_sample_service() {
    let lab = lab();
    let search = "peerscope search --scenarios only --until-failure --seed 1 -j 1 --for 60min";
    lab.expect(&format!("cd kvraft && {search} -n 8 -- go test"), 0, "0 of 16 scenarios failed");
    let expected = "^fails in a scenario\nthree clerks read and write";
    lab.expect(&format!("cd kvraft && LAB_BUG=kv-no-duplicate-check {search} -n 100 -- go test"), 1, expected);
}

#[test]
#[ignore = "needs Go"]
fn a_group_that_has_left_does_not_restart() {
    let lab = lab();
    lab.write("raft/groups_test.go", include_str!("groups/groups_test.go"));
    let expected = "Freeze is still sent to group 7\nlimit this retry loop\n1 failing, 1 passed";
    lab.expect(
        "cd raft && peerscope search --seed 1 -n 2 --for 60min --values never -- go test -run TestGroup",
        1,
        expected,
    );
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_client_that_polls_forever_fails_its_test() {
    let lab = lab();
    lab.write("kvraft/polling_test.go", include_str!("groups/polling_test.go"));
    let search = "cd kvraft && peerscope test --simulate --seed 1 --values never -- go test -run TestPollsForever";
    lab.expect(search, 1, "a client did not complete its work\nGet..lock.. is called again and again");
}

#[test]
#[ignore = "needs Go"]
fn the_script_of_the_map_reduce_lab_is_recorded_and_repeated() {
    let lab = Project::new(folder("map_reduce"));
    let search = "peerscope search -n 2 --for 60min -- sh test-mr.sh";
    lab.expect(search, 0, "MapReduce lab starts processes\n^1 passed; 2 runs");
    lab.expect(&format!("sed -i /Unlock/d mrapps/worker.go && {search}"), 1, "self-deadlock");
    let confirm = "peerscope confirm -n 10 --for 60min -- sh test-mr.sh";
    lab.expect(&format!("commit && git checkout -q HEAD~ mrapps && {confirm}"), 0, "^fixed: self-deadlock");
    lab.expect(&format!("echo false >test-mr.sh && {search}"), 2, "the build failed");
}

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
#[ignore = "needs Go"]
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
#[ignore = "needs Go"]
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
#[ignore = "needs Go"]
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
#[ignore = "needs Go"]
fn scenarios_find_the_raft_bugs_of_the_sample() {
    let lab = lab();
    let search = "peerscope search --scenarios only --until-failure --seed 1 -j 1 --for 60min";
    lab.expect(&format!("cd raft && {search} -n 30 -- go test -race"), 0, "^scenarios: 30 of");
    for (bug, detector) in BUGS {
        let expected = format!("^fails in a scenario\n{detector}");
        lab.expect(&format!("cd raft && LAB_BUG={bug} {search} -n 500 -- go test"), 1, &expected);
    }
    let expected = "^fails in a scenario: data-race at election.go";
    lab.expect(&format!("cd raft && LAB_BUG=race {search} -n 500 -- go test -race"), 1, expected);
}

/// Edits of the sample's `snapshot.go`, for `sed`, and what the report says about each.
const SNAPSHOT_BUGS: [(&str, &str); 3] = [
    (
        "s/rf.snapshot = snapshot/rf.persist(); &/",
        "persists a log that begins after index\nat snapshot.go:49\nfix: save the trimmed log\nnot cause unknown",
    ),
    (
        "s/rf.commit(args.LastIncludedIndex)/&; go rf.deliver(args); rf.lastApplied = rf.commitIndex/",
        "the snapshot of index|apply-(gap|repeated)|snapshot-regression\nfix: (deliver snapshots and|ignore a snapshot)",
    ),
    (
        "s/rf.acknowledge(peer, args.LastIncludedIndex)/go rf.sendSnapshot(peer, args)/; s/= Follower/&; rf.hasHeard = true/",
        "follower-never-catches-up\nagreement [2-8]s after\nnot set aside",
    ),
];

#[test]
#[ignore = "needs Go"]
fn scenarios_find_a_torn_write_a_late_delivery_and_a_livelock() {
    let lab = lab();
    lab.write("raft/deliver.go", include_str!("snapshots/deliver.go"));
    lab.expect("sed -i 's/defer close(applyCh)/channels.Store(rf, applyCh)/' raft/raft.go", 0, "");
    for (edit, expected) in SNAPSHOT_BUGS {
        let search = "peerscope search --scenarios only --until-failure --seed 1 -j 1 --for 60min -n 500 -- go test";
        lab.expect(
            &format!("cd raft && sed '{edit}' \"$SOURCE/raft/snapshot.go\" >snapshot.go && {search}"),
            1,
            expected,
        );
    }
}

#[test]
#[ignore = "needs Go"]
fn an_interface_that_scenarios_cannot_use_is_no_failure_of_the_lab() {
    let search = "peerscope search --scenarios only --seed 1 -j 1 --for 60min -n 4 -- go test";
    let lab = lab();
    lab.expect(&format!("cd raft && sed -i s/CommandIndex/CommandId/g *.go && {search}"), 0, "^scenarios: 4 of");
    let expected = "interface differs from the course's\nnot panicked";
    lab.expect(&format!("cd raft && sed -i s/CommandId/Position/g *.go && {search}"), 2, expected);
}

#[test]
#[ignore = "needs Go"]
fn scenarios_accept_what_the_tester_of_the_lab_accepts_and_check_the_index_of_start() {
    let lab = lab();
    lab.write(
        "raft/unused.go",
        "package raft\nfunc (rf *Raft) CondInstallSnapshot(int, int, []byte) bool { return false }\n",
    );
    let sends_in_make =
        r"sed -i 's/^\treturn rf$/applyCh <- ApplyMsg{CommandValid: true}; &/' raft.go && ! git diff --quiet";
    let search = "peerscope search --scenarios only --seed 1 -j 1 --for 60min -n 30 -- go test";
    lab.expect(&format!("cd raft && {sends_in_make} && {search}"), 0, "^scenarios: 30 of");
    let forgets_snapshot = "sed -i 's/return rf.lastIndex(), rf/return len(rf.log) - 1, rf/' raft.go";
    let expected = "^fails in a scenario: Start has returned index\nnot failed verification";
    lab.expect(&format!("cd raft && {forgets_snapshot} && {search}"), 1, expected);
}

#[test]
#[ignore = "needs Go"]
fn a_snapshot_that_make_does_not_read_is_blamed_on_make() {
    let edit = "sed -i 's/snapshot: persister.ReadSnapshot(),//' raft.go";
    let search = "peerscope search --scenarios only --seed 1 -j 1 --for 60min -n 40 -- go test";
    lab().expect(&format!("cd raft && {edit} && {search}"), 1, "^fails in a scenario: .* its first write erases it");
}

/// Edits of the sample's files whose harm shows in other code, and what the report says about each.
const BAD_WRITES: [(&str, &str, &str); 4] = [
    ("snapshot", "s/{{Term: term}}/{{}}/", "stores term 0 for its snapshot"),
    (
        "snapshot",
        "s/rf.compact(index, rf.*/&; rf.lastApplied = index/",
        "repeated at snapshot.go:17\nlowers lastApplied",
    ),
    ("election", "19d; 23s/ == rf.currentTerm/ >= rf.currentTerm/", "grants its vote for term .*, but stays in"),
    (
        "replication",
        "33s/^/if args.PrevLogIndex < rf.lastIncludedIndex { reply.Success = true; return }; /",
        "at replication.go:33\nacknowledges entries up to\nsets matchIndex",
    ),
];

#[test]
#[ignore = "needs Go"]
fn a_wrong_value_is_blamed_on_its_write() {
    let lab = lab();
    let search = "peerscope search --scenarios only --until-failure --seed 1 -j 1 --for 60min -n 200 -- go test";
    for (file, edit, expected) in BAD_WRITES {
        let script = format!("cd raft && git checkout -q . && sed -i '{edit}' {file}.go && {search}");
        lab.expect(&script, 1, &format!("^fails in a scenario: .* at {file}.go\n{expected}"));
    }
}

#[test]
#[ignore = "needs Go"]
fn a_lock_that_a_helper_takes_is_shown_at_its_caller() {
    let lab = lab();
    lab.expect("sed -i 's/rf.mu.Lock()/rf.lock()/' raft/*.go", 0, "");
    lab.write("raft/helper.go", "package raft\nfunc (rf *Raft) lock() { rf.mu.Lock() }\n");
    let search = "peerscope search --scenarios only --until-failure --seed 1 -j 1 --for 60min -n 20 -- go test";
    let expected =
        "^fails in a scenario: self-deadlock\nat helper.go:2, called from\nlock `rf.mu`\nnot deadlock at helper";
    lab.expect(&format!("cd raft && LAB_BUG=relock {search}"), 1, expected);
}

#[test]
#[ignore = "needs Go"]
fn a_late_reply_is_not_decoded_before_it_arrives() {
    let lab = lab();
    lab.write("raft/watched.go", include_str!("snapshots/watched.go"));
    let edit = r#"sed -i 's/rf.peers\[peer\].Call("Raft.AppendEntries"/rf.watchedCall(peer/' replication.go"#;
    let search = "peerscope search --scenarios only --seed 1 -j 1 --for 60min -n 20 -- go test";
    lab.expect(&format!("cd raft && {edit} && ! git diff --quiet && {search}"), 0, "^scenarios: 20 of");
}

#[test]
#[ignore = "needs Go"]
fn a_mapping_that_fails_in_one_run_casts_doubt_on_the_findings_of_others() {
    let lab = lab();
    lab.write("peerscope.toml", "[go]\nsnapshot_index = 'none'\n");
    let search = "LAB_BUG=truncate peerscope search --scenarios only --seed 1 -j 1 --for 60min -n 25 -- go test";
    let expected = "^fails in a scenario, unless Peerscope has misread\nfailed verification";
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
    lab.expect(&format!("cd kvraft && {search} -n 8 -- go test"), 0, "^scenarios: 8 of");
    let expected = "^fails in a scenario\nthree clerks read and write";
    lab.expect(&format!("cd kvraft && LAB_BUG=kv-no-duplicate-check {search} -n 100 -- go test"), 1, expected);
}

#[test]
#[ignore = "needs Go"]
fn a_group_that_has_left_does_not_restart() {
    let lab = lab();
    lab.write("raft/groups_test.go", include_str!("groups/groups_test.go"));
    let expected = "Freeze is still sent to group 7\nlimit this retry loop\n1 failing, 1 passed";
    lab.expect("cd raft && peerscope search --seed 1 -n 2 --for 60min -- go test -run TestGroup", 1, expected);
}

#[test]
#[ignore = "needs Go"]
fn the_script_of_the_map_reduce_lab_is_recorded_and_repeated() {
    let lab = Project::new(folder("map_reduce"));
    let search = "peerscope search -n 2 --for 60min -- sh test-mr.sh";
    lab.expect(search, 0, "MapReduce lab starts processes\n^1 passed; 2 runs");
    lab.expect(&format!("sed -i /Unlock/d mrapps/worker.go && {search}"), 1, "self-deadlock");
    lab.expect(&format!("echo false >test-mr.sh && {search}"), 2, "the build failed");
}

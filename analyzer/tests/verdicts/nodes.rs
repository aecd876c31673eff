//! Scenarios on the nodes of a Go program.

use crate::project::{Project, folder};

const SEARCH: &str = "peerscope search -j 1 --seed 1 --for 60min";

fn sample() -> Project {
    Project::new(folder("../../../samples/go-store"))
}

#[test]
#[ignore = "needs Go"]
fn each_node_is_a_machine() {
    let project = Project::new(folder("nodes"));
    project.expect(&format!("{SEARCH} -n 12 -- $TESTS -run Machines"), 0, "0 of 12 scenarios failed");
    project.expect("peerscope test --simulate -- $TESTS -run Machines", 0, "^not checked: faults");
    project.expect("test -z \"$(git status --porcelain)\"", 0, "");
    project.write("peerscope.toml", "[[rule]]\nname = 'one-name'\neach = 'starts'\nsame = 'name'\n");
    project.expect(&format!("{SEARCH} -n 1 -- $TESTS -run Machines"), 1, "one-name");
}

#[test]
#[ignore = "needs Go"]
fn a_stall_shows_the_lines_that_have_changed_and_commands_that_work() {
    let project = Project::new(folder("stalled_chain"));
    let lines = r"^  stall: the lines that peers only repeat
// repeated\n.* peer \d: runs again and again
if number > expected.3 .\n.*was true; number = \d+, expected = \d+
// unreached\n.* peer \d: is not reached again after this, although line 34 still runs";
    let next = r"^ +peerscope print 1 chain.go:34 --peer \d --time \.\.\d+ms --last 10$";
    let report = project.expect(&format!("{SEARCH} -n 4 -o 'a run' -- $TESTS"), 1, &format!("{lines}\n{next}"));
    let details = project.expect("peerscope bugs 1", 0, "^ +peerscope lines 1 chain.go:Serve --peer . --time");
    for text in [report, details] {
        let command = |name| text.lines().find(|line| line.trim_start().starts_with(name)).unwrap();
        project.expect(command("peerscope print"), 0, "number ?= ?");
        project.expect(command("peerscope lines"), 0, "// unreached");
    }
}

#[test]
#[ignore = "needs Go"]
fn each_check_has_its_report() {
    let project = Project::new(folder("nodes"));
    for (test, status, patterns) in [
        ("Machines", 0, "no errors found"),
        ("WithoutCrashes", 2, "no errors found\nnever fired"),
        ("WrongAdapter", 1, "does not work even without faults\nwrong port\nnot ^values\nnot cause unknown"),
        ("Incomplete", 1, "needs Start, Put and Get"),
        ("Stalls", 1, "no progress: no Put succeeds\nstill recovering\nnot role unknown"),
        ("ClientExits", 1, "a client ends with exit status 3"),
        ("Disagrees", 1, "the nodes disagree"),
        ("MemberExits", 1, "node 2 exits by itself"),
        ("RemovedNodeExits", 0, "no errors found"),
        ("BusyLoop", 0, "no errors found"),
        ("Redirect", 1, "reads .. from peer 1"),
        ("Leaders", 1, "two-leaders-in-term\nnot found no `"),
    ] {
        project.expect(
            &format!("peerscope test --simulate --schedule restart.toml -- $TESTS -run {test}"),
            status,
            patterns,
        );
    }
}

/// Returns the sample, in which each node first executes `code`, and a line that runs a scenario with one step.
fn sample_that_starts_with(code: &str) -> (Project, &'static str) {
    let project = sample();
    project.write("first_test.go", &format!("package main\nimport \"os\"\nfunc first(dir string) {{ {code} }}\n"));
    project.expect("sed -i 's/cluster := /first(n.Dir); &/' scenario_test.go", 0, "");
    std::fs::copy(folder("nodes/restart.toml"), project.path("restart.toml")).unwrap();
    (project, "peerscope test --simulate --schedule restart.toml -o out -- $TESTS -v")
}

/// Whether this machine offers memory for disks. Without it, the tests expect the real disk.
fn has_memory_for_disks() -> bool {
    let probe = "f=$(mktemp -p /dev/shm) && trap 'rm $f' EXIT && dd if=/dev/null of=$f oflag=direct && chmod +x $f && $f \
        && [ $(df -m --output=avail /dev/shm | tail -1) -ge 1024 ]";
    std::process::Command::new("sh").args(["-c", probe]).output().unwrap().status.success()
}

#[test]
#[ignore = "needs Go"]
fn disks_are_in_memory_up_to_a_cap_and_are_removed_after_a_kill() {
    let (project, run) = sample_that_starts_with(
        r#"println("disk", dir)
        for os.Getenv("SPIN") != "" { os.Stat(dir) }
        for i := 0; os.Getenv("FILL") != "" && i < 8; i++ { os.WriteFile(dir+"/"+string(rune('a'+i)), make([]byte, 16<<20), 0o600) }"#,
    );
    let run = format!("rm -rf out; {run}");
    let show = "grep -rh --include=output.txt '^disk' out";
    let is_in_memory = has_memory_for_disks();
    project.expect(&format!("{run} && {show}"), 0, if is_in_memory { "^disk /dev/shm/" } else { "^disk /tmp/" });
    project.expect(&format!("export TMPDIR=/tmp; {run} && {show}"), 0, "^disk /tmp/\nnot /dev/shm");

    let note = if is_in_memory { "the nodes now use the real disk" } else { "not the real disk" };
    project.expect(&format!("export FILL=1; {run}"), 0, note);
    project.expect(show, 0, "^disk /tmp/\nnot /dev/shm");

    let kill = format!(
        "export SPIN=1; {run} >log 2>&1 & until {show} >disk; do kill -0 $! || exit 1; sleep 0.1; done; kill -9 $!"
    );
    project.expect(&kill, 0, "");
    let await_removal = "for root in $(grep -o '/dev/shm/[^/]*' disk); do while [ -e $root ]; do sleep 0.1; done; done";
    project.write("await.sh", await_removal);
    project.expect("timeout 60 sh await.sh", 0, "");
}

#[test]
#[ignore = "needs Go"]
fn init_functions_that_cannot_run_twice_are_one_gap() {
    let line = "METRIC=requests peerscope test --simulate --seed 1 -- $TESTS -run Machines";
    let project = Project::new(folder("nodes"));
    project.expect(line, 0, "the rest of an init function\nnot the rest of \\d+ more");
    project.write("more.go", "package a\nimport \"expvar\"\nfunc init() { expvar.NewInt(\"more\") }\n");
    project.expect(line, 0, "the rest of an init function.*name: more., and the rest of 1 more\nnot name: requests");
}

#[test]
#[ignore = "needs Go"]
fn a_raft_that_its_caller_steps_is_a_gap() {
    let (project, line) = sample_that_starts_with("os.Getwd()");
    project.write("raft/raft.go", "package raft\ntype machine struct { Term, Vote uint64 }\n");
    project.write("uses.go", "package main\nimport _ \"example.com/store/raft\"\n");
    project.expect(line, 0, "the Raft state in `raft.machine` was not recognized");
}

#[test]
#[ignore = "needs Go"]
fn only_the_data_frames_of_grpc_are_arrows() {
    let line = "peerscope test -o out --simulate --seed 1 -- $TESTS -run Frames && peerscope convert out/*.pscope -";
    let events = Project::new(folder("nodes")).expect(line, 0, "msg.send.*gRPC.*\"bytes\":11\nmsg.recv.*gRPC");
    assert_eq!(events.matches("gRPC").count(), 2, "{events}");
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_stale_read_shows_its_node_and_handler_also_with_a_vendor_directory() {
    let project = sample();
    project.write("other/go.mod", "module example.com/other\n");
    project.write("other/other.go", "package other\n");
    project.write("uses.go", "package main\n\nimport _ \"example.com/other\"\n");
    project.expect("go mod edit -replace example.com/other=./other && go mod tidy && go mod vendor && go test", 0, "");
    project.expect("grep -r peerscope go.mod vendor", 1, "");
    let report = "not-linearizable.*answers while it is cut off\nreturn s.get\nclient . sends TCP\n^ +2\\. node . is cut off\nnot ^ +3\\. ";
    project.expect(&format!("STORE_BUG=local-read {SEARCH} -n 2 -- $TESTS -tags other"), 1, report);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_lost_write_is_named_and_its_fix_is_confirmed() {
    let project = sample();
    project.expect(r#"sed -i 's/bug != "no-sync"/false/' table.go && commit"#, 0, "");
    project.expect(
        &format!("{SEARCH} -n 12 -- $TESTS"),
        1,
        "the write to `log` at table.go:69 is lost\nnot cause unknown",
    );
    project.expect(
        "sed -i 's/ && false//' table.go && peerscope confirm -j 1 -n 200 --for 60min -- $TESTS",
        0,
        "^fixed",
    );
}

#[test]
#[ignore = "needs Go"]
fn requests_and_replies_are_checked_over_any_transport() {
    let project = Project::new(folder("raft_messages"));
    let search = |test| format!("{SEARCH} -n 30 --until-failure -- $TESTS -run {test}");
    let only_gap =
        "^not checked: whether a peer acts on a stale reply\nnot rules for requests\nnot never record\nnot the senders";
    project.expect(&search("Correct"), 0, &format!("0 of 30 scenarios failed\n{only_gap}"));
    project.expect(&search("NeedsNoDisk"), 0, only_gap);
    let skips = r"sends its entries from index \d+ on with prevLogIndex=\d+
request := &Batch
not snapshot_index";
    project.expect(&search("Skips"), 1, skips);
    project.expect(&search("Keeps"), 1, "conflicting-entry-kept");
    project.expect(&search("Unsynced"), 1, "answer-before-persist\nhas synced no file since the request\n// stored");
}

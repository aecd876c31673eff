//! The loop of search, edit and `confirm`, on one list of bugs.

use crate::project::{Project, folder};

const LIMITS: &str = "-j 1 -n 30 --for 60min --values never";

#[test]
#[ignore = "slow; .ci/long runs it"]
fn bugs_keep_their_numbers_until_they_are_closed() {
    let project = Project::new(folder("bug_list"));
    let [search, confirm] =
        ["search", "confirm"].map(|it| format!("peerscope {it} {LIMITS} -- $TESTS -run 'Double|Half'"));
    // The version that the search sees is not committed.
    project.expect(r"sed -i 's/n \* 2/n + 2/; s|n / 2|n - 2|' sums.go", 0, "");
    project.expect(&search, 1, "found: .*TestHalf\nThis is bug 1\nThis is bug 2");
    project.expect("peerscope bugs 2", 0, "wrong half\nreplay: \nnot wrong double");
    project.expect("peerscope bugs 3", 2, "no bug 3");

    let both = "^still fails: \n^  1. still there\n^  2. still there\nnot runs fail";
    project.expect(&format!("sed -i 's/n + 2/2 + n/' sums.go && {confirm}"), 1, both);
    let one = "^fixed: .*\\(bug 1\\); still fails: .*\\(bug 2\\)$\n^  1. gone: .*old: 30 of 30 runs\n^  2. still there";
    project.expect(&format!("sed -i 's/2 + n/2 * n/' sums.go && {confirm}"), 1, one);

    project.expect("sed -i '1i // The lines move.' sums_test.go", 0, "");
    project.expect(&search, 1, "found bug 2 again\nThis is bug 2\nnot did not recur");
    let screen = "This is bug 2\nnot ^2\\. \nreport.txt\nnot ^passed: ";
    project.expect(&format!("script -qec \"{search}\" /dev/null"), 1, screen);
    project.expect(
        &search.replace("search", "search --seed 1"),
        1,
        "This is bug 2\nnext: peerscope view 2$\nnot bug 1",
    );

    for edit in ["/wrong half/d", "s/^func TestHalf.*/& t.Skip()/"] {
        let line =
            format!("sed -i.bak '{edit}' sums_test.go; {confirm}; status=$?; mv *.bak sums_test.go; exit $status");
        project.expect(&line, 2, "^not shown: \n^  2. not known");
    }
    project.expect(&format!("sed -i 's|n - 2|n / 2|' sums.go && commit && {search}"), 0, "^did not recur: bug 2");
    project.expect("peerscope bugs", 0, "^2\\. .*not seen for\nnot ^1\\.");
    project.expect(&confirm, 0, "^fixed: .*\\(bug 2\\)$");
    project.expect("peerscope bugs", 0, "^no open bugs");
}

#[test]
#[ignore = "needs Go"]
fn tests_with_one_idiom_are_one_bug() {
    let search = format!("peerscope search --seed 1 {LIMITS} -- $TESTS -run Soon");
    let project = Project::new(folder("bug_list"));
    project.expect(&search, 1, "^2 flaky\nThis is bug 1\nnot This is bug 2");
    project.expect("peerscope bugs --close 1", 0, "^no open bugs");
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_guess_about_the_patch_does_not_override_the_runs() {
    let project = Project::new(folder("bug_list"));
    let confirm = |test| format!("peerscope confirm --seed 1 {LIMITS} -- $TESTS -run {test}");
    let answer = "^fixed in the test\nbut: the program still allows";
    project.expect(&format!("sed -i 's|// FIX ||' sums_test.go && {}", confirm("Background")), 0, answer);

    project.expect("git checkout -q . && echo 'func Added() {}' >>sums.go", 0, "");
    project.expect("echo 'func TestAdded(*testing.T) { Added() }' >>sums_test.go", 0, "");
    project.expect(
        &confirm("Added"),
        2,
        "^not shown: the new tests do not build with the old program .*undefined: Added",
    );
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_thorough_comparison_shows_the_fix_of_a_data_race() {
    let line = format!(
        r"sed -i 's/calls++/atomic.AddInt64(\&calls, 1)/' sums.go && peerscope confirm --thorough --seed 1 {LIMITS} -- $TESTS -run Count"
    );
    Project::new(folder("bug_list")).expect(&line, 0, "^fixed: data-race\nthese runs had that flag");
}

#[test]
#[ignore = "needs Go"]
fn a_run_that_breaks_two_rules_shows_two_bugs() {
    let project = Project::new(folder("two_rules"));
    let both = "greets-once at vote.go:8\none-value at vote.go:11\nThis is bug 2\nnot This is bug 3";
    project.expect(&format!("peerscope search --seed 1 {LIMITS} -- $TESTS -run Sometimes"), 1, both);
    // This test has nothing to vary, so it gets only one run.
    project.expect(&format!("peerscope search --seed 1 {LIMITS} --accept -- $TESTS -run Always"), 0, "");
    project.expect(
        "rm $(grep -l one-value peerscope-failures/accepted/*) && ls peerscope-failures/accepted",
        0,
        "Always",
    );
    project.expect(&format!("peerscope search {LIMITS} -- $TESTS -run Always"), 1, "one-value at vote.go:11");

    project.expect("rm -r peerscope-failures", 0, "");
    project.expect(&format!("peerscope search {LIMITS} -- $TESTS"), 1, both);
    let confirm =
        format!(r#"sed -i 's/"value", value/"value", value*0/' vote.go && peerscope confirm {LIMITS} -- $TESTS"#);
    project.expect(&confirm, 1, "gone: one-value\nstill there: greets-once");
    project.expect("peerscope bugs", 0, "greets-once\nnot one-value");
}

#[test]
#[ignore = "needs Go"]
fn a_test_command_keeps_each_bug_of_its_run() {
    let project = Project::new(folder("two_rules"));
    let test = "peerscope test --simulate --seed 1 --values never --save";
    project.expect(&format!("{test} -- $TESTS -run Always"), 1, "");
    project.expect("cat peerscope-failures/*", 0, "greets-once\none-value");
    // Without a seed, the saved failures come first.
    let retry = "peerscope test --simulate --values never -- $TESTS -run Always";
    project.expect(retry, 1, "^also failed: .*\n^  replay: ");
    project.expect("peerscope bugs", 0, "greets-once\none-value");

    let project = Project::new(folder("bug_list"));
    project.expect(r"sed -i 's/n \* 2/n + 2/; s|n / 2|n - 2|' sums.go", 0, "");
    project.expect(&format!("{test} -- $TESTS -run 'Double|Half'"), 1, "");
    project.expect("ls peerscope-failures", 0, "^TestDouble-\n^TestHalf-");
}

#[test]
#[ignore = "needs Go"]
fn a_failure_that_needs_the_simulation_is_accepted_only_for_its_package() {
    let project = Project::new(folder("simulated_namesakes"));
    let test = "peerscope test --simulate --seed 1 --values never -- $TESTS";
    project.expect(&format!("peerscope search --seed 1 {LIMITS} --accept -- $TESTS ./a"), 0, "");
    project.expect(&format!("{test} ./a"), 0, "in real time");
    project.expect(&format!("{test} ./b"), 2, "fails only in simulation");
    project.expect(&format!("{test} ./..."), 2, "fails only in simulation");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn rust_tests_of_one_name_in_two_packages_have_their_own_bugs() {
    let project = Project::new(folder("rust_namesakes"));
    let manifest =
        |name| format!("[package]\nname = '{name}'\nedition = '2021'\n[lib]\npath = 'lib.rs'\ndoctest = false\n");
    project.write("Cargo.toml", &(manifest("a") + "[workspace]\nmembers = ['b']\n"));
    project.write("b/Cargo.toml", &manifest("b"));
    project.expect("cp lib.rs b && commit", 0, "");
    let search = |more: &str| format!("peerscope search {LIMITS} {more}");
    project.expect(&search("-- $TESTS --workspace"), 1, "This is bug 1\nThis is bug 2");
    project.expect(&search("--accept -- $TESTS -p a"), 0, "");
    project.expect(&search("-- $TESTS -p b"), 1, "not accepted in");

    let confirm = format!("sed -i 's/n + 2/n * 2/' b/lib.rs && peerscope confirm {LIMITS} -- $TESTS -p b");
    project.expect(&confirm, 0, "^fixed");
    project.expect(
        &format!("rm -r peerscope-failures && {}", search("-- $TESTS --workspace")),
        1,
        "^1 failing, 1 passed",
    );
}

#[test]
#[ignore = "needs Go"]
fn tests_of_one_name_in_two_packages_have_their_own_bugs() {
    let project = Project::new(folder("namesakes"));
    let search = |more: &str| format!("peerscope search {LIMITS} {more}");
    project.expect(&search("--save -- $TESTS ./... -run Double"), 1, "This is bug 1\nThis is bug 2");
    project.expect("cat peerscope-failures/*", 0, "^package = \"a\"\n^package = \"b\"");
    project.expect("rm -r peerscope-failures && peerscope bugs", 0, "^1\\. .*TestDouble in a\n^2\\. .*TestDouble in b");

    let confirm =
        format!("sed -i 's/n + 2/n * 2/' a/sums.go && peerscope confirm {LIMITS} -- $TESTS ./... -run Double");
    project.expect(&confirm, 1, "^  1. gone\n^  2. still there");
    project.expect("peerscope bugs", 0, "^2\\. \nnot ^1\\. ");

    project.expect(&search("--accept -- $TESTS ./a -run Half"), 0, "");
    project.expect(&search("-- $TESTS ./b -run Half"), 1, "not accepted in\nnot ^gone");

    // This file names no package, so it applies to each.
    let stored = "cp saved-by-0.1.4.toml peerscope-failures && peerscope test --simulate -- $TESTS ./b -run Double";
    project.expect(stored, 1, "saved-by-0.1.4.toml happened again");
}

#[test]
#[ignore = "needs Go"]
fn a_bug_stays_open_for_a_test_that_confirm_has_not_run() {
    let project = Project::new(folder("namesakes"));
    let deadlock =
        r#"s/t.Fatalf(.*/var mu sync.Mutex; mu.Lock(); mu.Lock()/; s/^import .*/import ("sync"; "testing")/"#;
    // Unlike an assertion, a deadlock at one line is one bug in all tests.
    project.expect(&format!("sed -i '{deadlock}' check/check.go && commit"), 0, "");
    project.expect(&format!("peerscope search {LIMITS} -- $TESTS ./a"), 1, "This is bug 1\nnot bug 2");
    let confirm = format!("sed -i 's/n + 2/n * 2/' a/sums.go && peerscope confirm {LIMITS} -- $TESTS ./a");
    project.expect(&confirm, 1, "^  1. still there");
    project.expect(&format!("{confirm} -run Double"), 0, "bug 1 stays open for TestHalf in a");
    project.expect("peerscope bugs", 0, "^1\\. .*TestHalf in a");
}

#[test]
#[ignore = "needs Go"]
fn counts_hold_for_one_environment_and_a_bug_for_one_branch() {
    let project = Project::new(folder("bug_list"));
    let [search, confirm] = ["search", "confirm"].map(|it| format!("peerscope {it} {LIMITS} -- $TESTS -run Double"));
    project.expect(r"sed -i 's/n \* 2/n + 2/' sums.go && commit && git branch -q second", 0, "");
    project.expect(&format!("echo '// Only here.' >>sums.go && commit && {search}"), 1, "This is bug 1");

    let fix = "sed -i 's/n + 2/n * 2/' sums.go";
    let elsewhere = "^fixed\nbug 1 stays open, because it was found on another branch";
    project.expect(&format!("git checkout -q second && {fix} && {confirm}"), 0, elsewhere);
    project.expect(
        &format!("git checkout -q . && git checkout -q - && {fix} && OTHER=1 {confirm}"),
        0,
        "old: 5 of 5 runs",
    );
    project.expect("peerscope bugs", 0, "^no open bugs");
    project.expect(&confirm, 0, "old: 30 of 30 runs");
}

#[test]
#[ignore = "needs Go"]
fn confirm_continues_from_too_few_runs() {
    let project = Project::new(folder("bug_list"));
    project.expect(r"sed -i 's/n \* 2/n + 2/' sums.go", 0, "");
    project.expect(&format!("peerscope search {LIMITS} -- $TESTS -run Double"), 1, "This is bug 1");
    project.expect("sed -i 's/n + 2/2 * n/' sums.go", 0, "");
    let confirm = "peerscope confirm -j 1 -n 3 --for 60min -- $TESTS -run Double";
    project.expect(confirm, 2, "^not shown: .*continues from here\nnew: 0 of 3\\)");
    project.expect(confirm, 0, "^fixed: .*\\(bug 1\\)\nnew: 0 of 6\\)");
}

/// Nothing records the wait for the pipe, so the hang ends only at the time limit of `go test`.
const STUCK_WRITER: &str = r#"package a

import (
	"net"
	"sync"
)

var sending sync.Mutex

func Send(pipe net.Conn) {
	// first
	sending.Lock()
	defer sending.Unlock()
	pipe.Write([]byte("a"))
}

func Close(pipe net.Conn) {
	sending.Lock()
	defer sending.Unlock()
	pipe.Close()
}
"#;

const TEST_OF_STUCK_WRITER: &str = r#"package a

import (
	"net"
	"testing"
)

func TestClose(t *testing.T) {
	pipe, _ := net.Pipe()
	done := make(chan bool)
	go func() { Send(pipe); close(done) }()
	Close(pipe)
	<-done
}
"#;

#[test]
#[ignore = "needs Go"]
fn a_sleep_does_not_fix_a_hang() {
    let project = Project::new(folder("bug_list"));
    project.write("pipe.go", STUCK_WRITER);
    project.write("pipe_test.go", TEST_OF_STUCK_WRITER);
    project.expect("commit", 0, "");
    let edit = r#"sed -i 's|// first|time.Sleep(150 * time.Millisecond)|; s|"sync"|"sync"; "time"|' pipe.go"#;
    let confirm = format!("{edit} && peerscope confirm --seed 1 {LIMITS} -- $TESTS -run Close");
    project.expect(&confirm, 1, "^still fails: \nbut: the change adds a wait of up to 150 ms");
}

#[test]
#[ignore = "needs Go"]
fn the_folded_failures_of_a_lab_stay_in_json_in_the_list_and_in_confirm() {
    let lab = Project::new(folder("../../../samples/go-lab"));
    let run = |command: &str| {
        format!("cd raft && peerscope {command} -j 1 --for 60min --values never -- $TESTS -run 'Agree|Rejoin|Persist'")
    };
    // A leader takes no command, and each test notices that at a line of its own.
    lab.expect("sed -i 's/if rf.role != Leader {/if rf.role == Leader {/' raft/raft.go && commit", 0, "");
    let one_entry = "^fail.*: test-failed$\n^and 2 other failures, with no proven link\nnot This is bug 2";
    lab.expect(&run("search --seed 1 -n 1"), 1, one_entry);
    let json = lab.expect(&format!("{} 2>/dev/null", run("search --seed 1 -n 1 --format json")), 1, "");
    let report: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(["causes", "folded"].map(|key| report[key].as_array().unwrap().len()), [1, 2]);

    lab.expect("peerscope bugs", 0, "^1\\. \nnot ^2\\. \n^other failures.*: bug 2, bug 3");
    lab.expect("peerscope bugs 3", 0, "This is bug 3");
    lab.expect("peerscope bugs --close 1", 0, "^2\\. \n^3\\. \nnot ^other failures");
    lab.expect(&format!("git checkout -q HEAD~ raft && {}", run("confirm -n 30")), 0, "^  2\\. gone\n^  3\\. gone");
    lab.expect("peerscope bugs", 0, "^no open bugs");
}

//! Lean runs and batches of a Go lab's scenarios.

use crate::project::{Project, folder};

/// The first failure ends it, so the speed of the machine does not matter.
const SEARCH: &str =
    "cd raft; peerscope search --scenarios only --until-failure --values never --seed 1 -j 1 --for 60min";

/// Returns the sample lab, whose `Make` first executes `code`. There, `scenario` is the number of the run's folder.
fn lab_with(code: &str) -> Project {
    let project = Project::new(folder("../../../samples/go-lab"));
    let source = format!(
        r#"package raft
        import ("os"; "path/filepath"; "strconv"; "sync"; "time")
        var (isUsed bool; mu sync.Mutex; _ time.Time)
        func first() {{
            // Like the state of a library, this outlasts a scenario without being a variable of the solution.
            calls, _ := strconv.Atoi(os.Getenv("CALLS"))
            calls++
            os.Setenv("CALLS", strconv.Itoa(calls))
            output, _ := os.Readlink("/proc/self/fd/1")
            scenario, err := strconv.Atoi(filepath.Base(filepath.Dir(output)))
            if err != nil {{ scenario = 1000 }}
            {code}
        }}"#
    );
    project.write("raft/first.go", &source);
    project.expect(r"sed -i '/^func Make(/s/$/ first()/' raft/raft.go", 0, "");
    project
}

#[test]
#[ignore = "needs Go"]
fn a_deadlock_in_a_lean_run_is_diagnosed_by_a_full_one() {
    let project = lab_with("if scenario >= 15 { mu.Lock() }");
    let report = "self-deadlock at first.go:12\n^scenarios: 15 ran, and 1 failed; \\d+ full runs, and \\d+ lean runs\n1 of 15 scenarios failed";
    project.expect(&format!("{SEARCH} -- $TESTS"), 1, &format!("{report}\nnot coverage gap"));
}

#[test]
#[ignore = "needs Go"]
fn a_lean_run_notices_a_deadlock_that_does_not_fail_its_test() {
    let project = lab_with("if scenario >= 15 { go func() { var own sync.Mutex; own.Lock(); own.Lock() }() }");
    project.expect(
        &format!("{SEARCH} -- $TESTS"),
        1,
        "self-deadlock at first.go:12\nlean runs\n1 of 15 scenarios failed",
    );
}

#[test]
#[ignore = "needs Go"]
fn scenarios_share_a_process_unless_global_state_changes_them() {
    // Only a batch of several scenarios starts this many peers.
    let checks = r#"if calls > 40 { panic("shared") }; if scenario >= 40 { panic("enough") }"#;
    let gap = "^not checked: a failure of TestPeerscopeScenario after other scenarios in one process";
    let end = "in a scenario: enough\n1 of 40 scenarios failed";
    lab_with(checks).expect(&format!("{SEARCH} -- $TESTS"), 1, &format!("{gap}\n{end}"));

    let differs = format!("time.Sleep(time.Duration(calls) * time.Millisecond); {checks}");
    lab_with(&differs).expect(&format!("{SEARCH} -- $TESTS"), 1, &format!("not {gap}\nlean runs\n{end}"));
}

#[test]
#[ignore = "needs Go"]
fn a_batch_hides_no_failure_of_first_use() {
    // Scenario 29 is lean, and would follow others in its process.
    let code =
        r#"if scenario == 29 && !isUsed { panic("first use") }; if scenario > 40 { panic("late") }; isUsed = true"#;
    let project = lab_with(code);
    project.expect(&format!("{SEARCH} -- $TESTS"), 1, "in a scenario: first use\n1 of 29 scenarios failed");
}

#[test]
#[ignore = "needs Go"]
fn a_search_of_a_service_includes_the_scenarios_of_its_raft_once() {
    let project = Project::new(folder("../../../samples/go-lab"));
    let search = "peerscope search --scenarios only --seed 1 -j 1 -n 6 --for 60min -- go test";
    let both = "^No failure in 6 scenarios of TestPeerscopeScenario and 6 scenarios of TestPeerscopeRaftScenario";
    project.expect(&format!("cd kvraft; {search}"), 0, both);
    project.expect(&format!("{search} ./kvraft ./raft"), 0, "0 of 12 scenarios failed\nnot RaftScenario");
}

#[test]
#[ignore = "needs Go"]
fn a_rule_of_the_project_gets_only_full_runs() {
    let project = lab_with(r#"if scenario >= 12 { panic("enough") }"#);
    project.write("peerscope.toml", "[[rule]]\nname = 'one-name'\neach = 'topic:decide'\nsame = 'name'\n");
    project.expect(&format!("{SEARCH} -- $TESTS"), 1, "1 of 12 scenarios failed\nnot lean run");
}

//! What a search could not check decides its exit status.

use crate::project::{Project, folder};

const SEARCH: &str = "peerscope search -j 1 --seed 1 --for 60min";

#[test]
#[ignore = "needs Go"]
fn a_scenario_or_a_kind_of_fault_that_cannot_be_simulated_is_no_pass() {
    let project = Project::new(folder("refused_nodes"));
    let expected = "^unfinished: TestAtEachStart: it runs only in a simulation, but the program starts a child process\n\
        not ^so far";
    project.expect(&format!("{SEARCH} -n 2 -- $TESTS -run EachStart"), 2, expected);
    project.expect("peerscope test --simulate --seed 1 -- $TESTS -run EachStart", 2, "starts a child process");
    project.write("other.go", "package a\n");
    project.expect(&format!("{SEARCH} -n 2 -- $TESTS -run EachStart"), 2, expected);
    let expected = "^not checked: crashes in TestAtRestarts, because .* starts a child process, at store_test.go:19; avoid\n\
        ; could not check crashes in TestAtRestarts";
    project.expect(&format!("{SEARCH} -n 4 -- $TESTS -run Restarts"), 2, expected);
}

#[test]
#[ignore = "needs Go"]
fn a_rule_that_can_check_none_of_its_events_is_no_pass() {
    let project = Project::new(folder("unreadable_value"));
    project.expect(&format!("{SEARCH} -n 1 -- $TESTS"), 2, "^not checked: rule `same`\n; could not check rule `same`");
    project.expect("peerscope test --simulate --seed 1 -- $TESTS", 2, "^not checked: rule `same`");
}

#[test]
fn only_a_strict_search_fails_for_a_lesser_gap() {
    let project = Project::new(folder("doc_hang"));
    project.write("lib.rs", "#[test]\nfn passes() {}\n");
    project.expect(&format!("{SEARCH} -n 10 --strict -- $TESTS"), 0, "^not checked: races\n^1 passed; .* s$");
    project.write("lib.rs", "#[test]\nfn forks() { std::process::Command::new(\"true\").status().unwrap(); }\n");
    project.expect(&format!("{SEARCH} -n 10 -- $TESTS"), 0, "^in real time: forks\n; 1 coverage gap$");
    project.expect(&format!("{SEARCH} -n 10 --strict -- $TESTS"), 3, "; 1 coverage gap$");
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_doc_test_that_hangs_in_a_later_run_fails() {
    let project = Project::new(folder("doc_hang"));
    project.expect("sed -i /doctest/d Cargo.toml", 0, "");
    project.expect("peerscope search -j 1 --for 60min --until-failure -- $TESTS", 1, "^  .doc tests");
}

//! An ordinary build after a command of Peerscope gives an ordinary program.

use crate::project::{Project, folder};

/// Fails unless `./app` has real random numbers.
const IS_ORDINARY: &str = r#"first=$(./app) && second=$(./app) && [ "$first" != "$second" ]"#;

fn project() -> Project {
    Project::new(folder("../probes/executables"))
}

#[test]
#[ignore = "needs Go"]
fn no_instrumented_executable_stays() {
    let project = project();
    for mode in ["test --simulate", "test", "run -o .traces", "soak -n 2 -j 2 -o .soak"] {
        project.expect(&format!("peerscope {mode} -- make all && git status --short"), 0, r"not ^\?\? [^.]");
    }
    project.expect(&format!("make app && {IS_ORDINARY}"), 0, "go build");
}

#[test]
#[ignore = "needs Go"]
fn an_earlier_executable_comes_back_even_after_a_kill() {
    let project = project();
    project.expect("make app && touch -t 202001010000 app && cp -p app earlier", 0, "");
    let is_back = "cmp app earlier && [ ! app -nt earlier ]";
    project.expect(&format!("peerscope test --simulate -- make test && {is_back}"), 0, "1 passed");

    let kill = "peerscope test --simulate -- make hang & until [ -e built ]; do sleep 0.1; done; kill -9 $!";
    let wait = format!("for try in $(seq 300); do {is_back} && exit; sleep 0.1; done; exit 1");
    project.expect(&format!("{kill}; {wait}"), 0, "");
}

#[test]
#[ignore = "needs Go"]
fn a_copy_of_a_simulated_executable_does_not_run() {
    let project = project();
    project.expect("peerscope test --simulate -- make copy test", 0, "");
    project.expect("./copy", 2, "built by Peerscope for a simulation");
}

#[test]
#[ignore = "needs Go"]
fn a_test_in_real_time_does_not_get_the_simulated_executable() {
    project().expect("peerscope test --simulate -- make spawn && [ ! -e app ]", 0, "^ok +TestAppRuns");
}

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
    project.expect("chmod +x copy && ./copy", 2, "built by Peerscope for a simulation");
}

#[test]
#[ignore = "needs Go"]
fn a_test_in_real_time_does_not_get_the_simulated_executable() {
    project().expect("peerscope test --simulate -- make spawn && [ ! -e app ]", 0, "^ok +TestAppRuns");
}

#[test]
#[ignore = "needs Go"]
fn the_target_of_a_link_comes_back() {
    let project = project();
    project.expect("go build -o earlier && cp earlier target && cp earlier json && ln -s target link", 0, "");
    // Go also copies instead of renaming into a directory with this bit.
    project.expect("chmod g+s . && peerscope run -o .traces -- make replace", 0, "");
    project.expect("[ -L link ] && cmp earlier link && cmp earlier json", 0, "");
}

#[test]
#[ignore = "needs Go"]
fn only_a_script_generates_real_keys() {
    let project = project();
    let twice = |line: &str| format!("for name in one two; do {line} && mv key $name; done; cmp one two");
    project.expect(&twice("peerscope test --simulate --seed 1 -- make key test"), 1, "differ");
    project.expect(&twice("peerscope run --simulate --seed 1 -o .traces -- go run . > key"), 0, "");
}

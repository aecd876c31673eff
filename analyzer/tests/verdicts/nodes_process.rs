//! What a Go node keeps apart from the test's process, and what happens if it calls C.

use crate::project::{Project, folder};

fn run(schedule: &str, tests: &str) -> String {
    format!("peerscope test --simulate --schedule {schedule}.toml -- $TESTS -run '{tests}'")
}

#[test]
#[ignore = "needs Go"]
fn each_start_has_its_own_pid_and_level_of_slog_and_the_values_of_the_linker() {
    let tests = run("restart", "Pids|LevelOfSlog|LinkedValues");
    let line = format!("{tests} -ldflags '-X a.version=1.2 -X a.cluster=east -X a.build=7'");
    Project::new(folder("nodes_process")).expect(&line, 0, "^3 passed");
}

#[test]
#[ignore = "needs Go"]
fn a_signal_to_a_node_and_a_probe_of_the_shared_pid_are_refused() {
    let project = Project::new(folder("nodes_process"));
    project.expect(&run("restart", "Signal"), 2, "cannot simulate: the program sends a signal");
    project.expect(&run("restart", "SharedPid"), 2, "cannot simulate: .* use os.Getpid");
}

#[test]
#[ignore = "needs Go"]
fn losses_of_power_are_checked_unless_c_uses_the_files() {
    let project = Project::new(folder("nodes_with_c"));
    // The status depends on whether the command counts the gap.
    let line = format!("{}; test $? != 1", run("power", "WritesInC"));
    project.expect(&line, 0, "^ok +TestWritesInC\n^not checked: losses of power, because C code");
    project.expect(&run("power", "ComputesInC"), 1, "an acknowledged write is lost\nnot C code");
}

#[test]
#[ignore = "needs Go"]
fn a_crash_releases_the_locks_of_c_and_reports_what_it_cannot_do() {
    let project = Project::new(folder("nodes_with_c"));
    project.expect(&run("kill", "LocksInC"), 0, "^1 passed\nnot C code");
    project.expect(&run("kill", "StaticInC"), 1, "already open\n^not checked: a restart of the C code");
    project.expect(&run("fuse", "WritesInC"), 0, "^not checked: crashes during a call of C code");
    project.expect(&run("kill", "SleepsInC"), 2, "cannot simulate: C code of a node sleeps");
}

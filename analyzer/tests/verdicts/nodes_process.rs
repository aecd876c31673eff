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
    project.expect(&run("power", "WritesInC"), 2, "^ok +TestWritesInC\n^not checked: losses of power, because C code");
    project.expect(&run("power", "ComputesInC"), 1, "an acknowledged write is lost\nnot C code");
    for (test, reason) in
        [("WritesInPool", "C code .* uses"), ("SyncsInC", "C code .* syncs"), ("WithoutInotify", "the files .*inotify")]
    {
        let expected = format!("^ok +Test{test}\n^not checked: losses of power, because {reason}\nnot ulimit");
        project.expect(&run("power", test), 2, &expected);
    }
}

#[test]
#[ignore = "needs Go"]
fn a_soak_with_an_unchecked_part_is_no_pass() {
    let project = Project::new(folder("nodes_with_c"));
    project.write("plan", "peerscope-plan 1 1\npoint=sync\teffect=step\taction=power-loss\twho=0\tamount=0\tfor=0\n");
    let soak = "PEERSCOPE_PLAN=$PWD/plan peerscope soak --simulate -j 1 -n 1 -- $TESTS -run 'WritesInC$'";
    project.expect(soak, 2, "losses of power, because C code");
}

#[test]
#[ignore = "needs Go"]
fn a_relative_path_reaches_neither_the_package_nor_another_node() {
    let project = Project::new(folder("nodes_with_c"));
    for (test, who) in [
        ("ClimbsInC", "C code of a node"),
        ("StraysInPool", "C code outside the nodes, or on a thread of its own,"),
        ("CallsBackInPool", "C code outside the nodes, or on a thread of its own,"),
        ("VisitsOtherNode", "a node"),
    ] {
        let line = format!("mkdir -p .tmp && TMPDIR=$PWD/.tmp {}", run("kill", test));
        project.expect(&line, 2, &format!("cannot simulate: {who} changes a file .*through a relative path"));
        assert!(!project.path("stray").exists());
    }
}

#[test]
#[ignore = "needs Go"]
fn a_thread_of_c_never_works_in_the_package() {
    let project = Project::new(folder("nodes_with_thread"));
    project.write("app.db", "the user's data");
    project.expect(&run("kill", "OutlivesInC"), 0, "^1 passed");
    assert_eq!(std::fs::read_to_string(project.path("app.db")).unwrap(), "the user's data");
}

#[test]
#[ignore = "needs Go"]
fn a_lost_write_is_not_fixed_by_moving_it_into_c() {
    let project = Project::new(folder("nodes_with_c"));
    project.expect("sed -i 's/os.WriteFile(path, .*/Save(path, text)/' *_test.go", 0, "");
    let confirm = "peerscope confirm -j 1 --seed 1 -n 20 --for 60min --values never -- $TESTS -run ComputesInC";
    project.expect(confirm, 2, "^not shown.*could not check losses of power");
    let search = "peerscope search -j 1 --seed 1 -n 12 --for 60min -- $TESTS -run ComputesInC";
    project.expect(search, 2, "; could not check losses of power");
}

#[test]
#[ignore = "needs Go"]
fn a_crash_releases_the_locks_of_c_and_reports_what_it_cannot_do() {
    let project = Project::new(folder("nodes_with_c"));
    project.expect(&run("kill", "LocksInC"), 0, "^1 passed\nnot C code");
    project.expect(&run("kill", "LocksInGo"), 0, "^1 passed");
    project.expect(&run("kill", "LocksByPath"), 0, "^1 passed");
    project.expect(&run("kill", "KeepsItsPath"), 0, "^1 passed");
    project.expect(&run("kill", "CannotCopyLock"), 2, "cannot simulate: the disk of a node .*file too large");
    project.expect(&run("kill", "StaticInC"), 1, "already open\n^not checked: a restart of the C code");
    project.expect(&run("kill", "ComparesItsPath"), 1, "the node has moved\na restart with the same n.Dir");
    project.expect(&run("kill", "FailsAfterCInPool"), 1, "a file is missing\nworks in an empty directory");
    project.expect(&run("fuse", "WritesInC"), 0, "^not checked: crashes during a call of C code");
    project.expect(&run("kill", "SleepsInC"), 2, "cannot simulate: C code of a node sleeps");
}

#[test]
#[ignore = "needs Go"]
fn a_finalizer_cannot_change_the_package_through_a_relative_path() {
    let project = Project::new(folder("nodes_with_c"));
    project.expect(&run("kill", "Finalizer"), 2, "cannot simulate: a finalizer changes a file through a relative path");
    assert!(project.path("fuse.toml").exists());
}

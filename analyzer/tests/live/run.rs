//! Tests `peerscope run`, which starts and supervises a traced program. It must report a hang, pass on the program's
//! exit status and leave no process behind.

use std::fs::{self, Permissions};
use std::io::Read;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::read;

use crate::common::{Running, Stage, code, eventually, lives, marked, process_of};
use crate::programs::PLAYS;

/// The number of hung tasks: the two deadlocked threads, and the main thread that waits for one of them.
const HUNG: usize = 3;

#[test]
fn sigquit_prints_the_wait_for_graph_of_a_hung_program() {
    let stage = Stage::new();
    let mut run = Running::start(stage.run(&["-o", "traces"], "deadlock"));
    let first = run.reads_until("recording to");
    assert_eq!(first, "peerscope: recording to traces (Ctrl-\\ prints the wait-for graph)\n");
    stage.shows_waits("traces", HUNG);
    run.send(libc::SIGQUIT);
    let report = run.reads_until(&marked("join")).lines().map(without_times).collect::<Vec<_>>().join("\n");
    let (own, other, join) = (marked("own"), marked("other"), marked("join"));
    // One line creates both locks, so it names neither.
    let lock = format!("Mutex<i32> at {}", marked("accounts").rsplit(['/', '\\']).next().unwrap());
    let mover = |me: usize| {
        let (task, next) = (me + 2, 3 - me);
        format!(
            "  task `mover {me}` ({task}) of peer {me} waits for lock `{lock}` of peer {}, held by task {next}
      for TIME at {other}
      holds lock `{lock}` for TIME at {own}",
            1 - me
        )
    };
    // The task that has waited longest is listed first.
    let expected = |first: usize| {
        format!(
            "\
--- peerscope: running ---
3 tasks wait, 0 others, TIME after the start

cycle: 2 tasks of peers 0 and 1 wait for each other
{}
{}
blocked by the cycle
  task `programs::plays` (1) waits to join task `mover 0` (2), for TIME at {join}",
            mover(first),
            mover(1 - first)
        )
    };
    assert!(report == expected(0) || report == expected(1), "{report}\n\nis not\n\n{}", expected(0));
    run.send(libc::SIGTERM);
    let (status, _) = run.ends();
    assert_eq!(status, 128 + libc::SIGTERM);
}

#[test]
fn requested_native_stacks_follow_the_report() {
    let after_report = |debugger: Option<&str>, lines: usize| {
        let stage = Stage::new();
        // A script stands in for the debugger, which not every machine has.
        if let Some(script) = debugger {
            fs::write(stage.path("gdb"), format!("#!/bin/sh\nfor last; do :; done; {script}")).expect("a script");
            fs::set_permissions(stage.path("gdb"), Permissions::from_mode(0o700)).expect("it can be run");
        }
        let mut run = stage.run(&["-o", "traces", "--native-stacks"], "deadlock");
        let mut run = Running::start(run.env("PATH", stage.folder.path()));
        run.reads_until("recording to");
        stage.shows_waits("traces", HUNG);
        run.send(libc::SIGQUIT);
        run.reads_until(&marked("join"));
        let process = process_of(&stage.files("traces")[0]).to_string();
        (0..lines).map(|_| run.reads_until("\n").replace(&process, "ID")).collect::<String>()
    };
    assert_eq!(
        after_report(Some("echo \"#0 asleep in $last\""), 2),
        "--- peerscope: stacks of process ID ---\n#0 asleep in ID\n"
    );
    let refused = after_report(Some("echo 'ptrace: Operation not permitted.' >&2"), 1);
    assert_eq!(refused, "peerscope: no stacks for process ID: gdb: ptrace: Operation not permitted.\n");
    let missing = after_report(None, 1);
    assert_eq!(missing, "peerscope: no stacks for process ID: neither gdb nor eu-stack is installed\n");
}

#[test]
fn the_report_includes_the_handler_of_a_request() {
    let stage = Stage::new();
    let mut run = Running::start(stage.run(&["-o", "traces"], "call under a lock"));
    run.reads_until("recording to");
    stage.shows_waits("traces", 2);
    run.send(libc::SIGQUIT);
    let report = run.reads_until(&marked("handler"));
    assert!(report.contains("cycle: 2 tasks of peers 0 and 1"), "{report}");
    assert!(report.contains("waits for the Ask reply from peer 1, handled by task 2"), "{report}");
    assert!(report.contains("task `handler` (2) of peer 1 waits for lock `state`"), "{report}");
}

/// `line` with each duration replaced by a placeholder.
fn without_times(line: &str) -> String {
    let mut words: Vec<&str> = line.split(' ').collect();
    let mut place = 1;
    while place < words.len() {
        let unit = words[place].trim_end_matches(',');
        if matches!(unit, "ms" | "s") && words[place - 1].starts_with(|c: char| c.is_ascii_digit()) {
            words[place - 1] = "TIME";
            words.remove(place);
        }
        place += 1;
    }
    words.join(" ")
}

#[test]
fn the_programs_exit_status_is_passed_through() {
    let stage = Stage::new();
    let status = |command: &[&str]| {
        let mut args = vec!["run"];
        args.extend(command);
        code(stage.peerscope(&args).status().expect("peerscope starts"))
    };
    assert_eq!(status(&["--", "sh", "-c", "exit 0"]), 0);
    assert_eq!(status(&["sh", "-c", "exit 3"]), 3, "later options belong to the program, even without --");
    assert_eq!(status(&["--", "sh", "-c", "kill -SEGV $$"]), 128 + libc::SIGSEGV);
    assert_eq!(status(&["--", "sh", "-c", "kill -QUIT $$; exit 4"]), 4, "it ignores SIGQUIT");
    assert_eq!(status(&["--", "/nowhere/to/be/found"]), 127);
    assert_eq!(status(&["--", "no-such-command-anywhere"]), 127);
    assert_eq!(status(&["--", "/"]), 126);
    assert_eq!(status(&["--no-such-option", "--", "true"]), 125);
    assert_eq!(status(&["--stall", "soon", "--", "true"]), 125);
    assert_eq!(status(&["--"]), 125);
    assert_eq!(status(&["-o", "nowhere/run.pscope", "--", "true"]), 125);
    assert_eq!(stage.files("."), [""; 0], "where nothing was recorded, nothing is left");
}

/// The peer leads in both processes, and records no incarnation number.
#[test]
fn a_peer_that_a_new_process_starts_again_is_its_next_incarnation() {
    let stage = Stage::new();
    let own = std::env::current_exe().expect("the path of this binary");
    let twice = "for life in 1 2; do \"$0\" programs::plays --exact || exit 9; done";
    let mut run = stage.peerscope(&["run", "-o", "traces", "--", "sh", "-c", twice]);
    let (status, printed) = Running::start(run.arg(own).env(PLAYS, "leads")).ends();
    assert_eq!(status, 0, "{printed}");
    let (trace, problems) = read::read(&[stage.path("traces")]).expect("two traces");
    assert_eq!(problems, []);
    let starts: Vec<_> = trace.events().filter(|event| event.kind() == Some(Kind::PeerStart)).collect();
    assert_eq!(starts.iter().map(|start| start.incarnation()).collect::<Vec<_>>(), [0, 1]);
    assert!(starts[0].ts() < starts[1].ts() && starts[0].peer() == starts[1].peer());
    let check = stage.peerscope(&["check", "traces"]).output().expect("peerscope starts");
    assert_eq!(check.status.code(), Some(0), "{}", String::from_utf8_lossy(&check.stdout));
}

#[test]
fn a_run_is_recorded_at_the_reported_path() {
    let stage = Stage::new();
    let ran = |options: &[&str]| {
        let (status, printed) = Running::start(stage.run(options, "ends")).ends();
        assert_eq!(status, 7, "{printed}");
        printed
    };
    let printed = ran(&[]);
    let folders = stage.files(".");
    let [folder] = &folders[..] else { panic!("a folder: {folders:?}") };
    assert!(folder.starts_with("live-") && folder.ends_with(".run"), "{folder}");
    assert!(printed.ends_with(&format!("; next: peerscope check {folder}\n")), "{printed}");
    assert_eq!(stage.files(folder).len(), 1);

    ran(&["-o", "one.pscope"]);
    assert!(stage.files(".").contains(&"one.pscope".to_owned()));
    ran(&["-o", "50%p/of all"]);
    assert_eq!(stage.files("50%p/of all").len(), 1, "the name is not treated as a pattern");
    let again = ran(&["-o", "50%p/of all"]);
    assert!(again.contains("has older traces (1)"), "{again}");
}

#[test]
fn a_program_that_records_nothing_is_reported() {
    let stage = Stage::new();
    let (status, printed) = Running::start(stage.run(&[], "silent")).ends();
    assert_eq!(status, 0);
    assert!(printed.contains("recorded nothing: is it instrumented with peerscope?"), "{printed}");
    let mut run = Running::start(stage.peerscope(&["run", "--", "sh", "-c", "echo > begun; sleep 60"]));
    eventually("the program runs", || stage.path("begun").exists().then_some(()));
    run.send(libc::SIGQUIT);
    run.reads_until("nothing recorded yet");
    run.send(libc::SIGTERM);
    assert_eq!(run.ends().0, 128 + libc::SIGTERM);
}

#[test]
fn the_program_reads_its_input_and_writes_its_output() {
    let stage = Stage::new();
    let mut command = stage.peerscope(&["run", "--", "cat"]);
    command.stdin(Stdio::piped());
    let mut child = command.spawn().expect("peerscope starts");
    std::io::Write::write_all(&mut child.stdin.take().expect("a pipe"), b"as it is\n").expect("it reads");
    let mut out = String::new();
    child.stdout.take().expect("a pipe").read_to_string(&mut out).expect("text");
    assert_eq!((out.as_str(), code(child.wait().expect("it ends"))), ("as it is\n", 0));
}

#[test]
fn signals_are_forwarded() {
    let stage = Stage::new();
    let script = "trap 'echo hup > hup' HUP; trap 'echo usr > usr' USR1; trap 'exit 9' TERM; echo > begun; \
                  while :; do sleep 0.01; done";
    let run = Running::start(stage.peerscope(&["run", "--", "sh", "-c", script]));
    let there = |name: &str| eventually(name, || stage.path(name).exists().then_some(()));
    there("begun");
    run.send(libc::SIGUSR1);
    there("usr");
    run.send(libc::SIGHUP);
    there("hup");
    run.send(libc::SIGTERM);
    assert_eq!(run.ends().0, 9, "the program decides how to handle the signal");
}

/// A script that starts a process, writes its id into a file, and waits.
const WITH_CHILD: &str =
    "sh -c 'trap \"\" TERM; echo $$ > child.new; mv child.new child; while :; do sleep 0.05; done' & wait";

fn child_of(stage: &Stage) -> i32 {
    eventually("the script's child runs", || std::fs::read_to_string(stage.path("child")).ok()?.trim().parse().ok())
}

#[test]
fn terminating_peerscope_ends_all_descendants() {
    let stage = Stage::new();
    let run = Running::start(stage.peerscope(&["run", "--", "sh", "-c", WITH_CHILD]));
    let child = child_of(&stage);
    assert!(lives(child));
    run.send(libc::SIGTERM);
    assert_eq!(run.ends().0, 128 + libc::SIGTERM);
    assert!(!lives(child), "though it ignores the signal");
}

#[test]
fn processes_that_outlive_the_program_are_named_and_not_killed() {
    let stage = Stage::new();
    let script = "sh -c 'echo $$ > child.new; mv child.new child; exec sleep 60' > /dev/null 2>&1 & \
                  while ! [ -e child ]; do sleep 0.01; done; exit 5";
    let (status, printed) = Running::start(stage.peerscope(&["run", "--", "sh", "-c", script])).ends();
    let child = child_of(&stage);
    assert_eq!(status, 5);
    assert!(printed.contains(&format!("child processes are still running: {child}\n")), "{printed}");
    assert!(lives(child));
    crate::common::send(child, libc::SIGKILL);
}

#[test]
fn if_peerscope_is_killed_so_is_the_program() {
    let stage = Stage::new();
    let mut run = Running::start(stage.run(&["-o", "traces"], "deadlock"));
    run.reads_until("recording to");
    stage.shows_waits("traces", HUNG);
    let program = process_of(&stage.files("traces")[0]);
    assert!(lives(program));
    run.send(libc::SIGKILL);
    assert_eq!(code(run.end()), -libc::SIGKILL);
    eventually("the program ends", || (!lives(program)).then_some(()));
}

#[test]
fn a_stall_is_reported_once_by_default() {
    let stage = Stage::new();
    let mut run = Running::start(stage.run(&["-o", "traces", "--stall", "50ms"], "deadlock"));
    let printed = run.reads_until(&marked("join"));
    assert!(
        printed.contains("--- peerscope: stalled ---\n") && printed.contains("cycle: 2 tasks of peers 0 and 1"),
        "{printed}"
    );
    // SIGQUIT requests another report. No report arrives before it, which shows that the stall was reported only once.
    run.send(libc::SIGQUIT);
    let more = run.reads_until("--- peerscope");
    assert_eq!(more, "--- peerscope: running ---\n");
    run.send(libc::SIGTERM);
    let (_, rest) = run.ends();
    assert!(!rest.contains("stalled"), "{rest}");
}

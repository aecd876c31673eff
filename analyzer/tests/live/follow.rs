//! Tests `peerscope log --follow` and `peerscope stuck --follow` on the trace of a program that is still running.

use crate::common::{Running, Stage, marked};

#[test]
fn the_log_follows_a_running_program() {
    let stage = Stage::new();
    let mut log = Running::start_and_hear_stdout(stage.peerscope(&["log", "--follow", "run.pscope", "--topic", "log"]));
    // The follower was started before the program.
    let mut program = Running::start(stage.program("ends when its input does", "run.pscope"));
    let begin = log.reads_until("waits for input");
    assert!(begin.starts_with("               time peer term task"), "{begin}");
    assert_eq!(begin.lines().count(), 2, "{begin}");
    program.end_input();
    assert_eq!(program.ends().0, 0);
    assert_eq!(log.ends(), (0, String::new()), "it ends with the program");
}

#[test]
fn a_log_in_json_has_a_line_for_each_event_but_no_numbers() {
    let stage = Stage::new();
    let (status, _) = Running::start(stage.program("ends", "run.pscope")).ends();
    assert_eq!(status, 7);
    let log =
        stage.peerscope(&["log", "--follow", "run.pscope", "--format", "json"]).output().expect("peerscope starts");
    let text = String::from_utf8(log.stdout).expect("UTF-8");
    let lines: Vec<serde_json::Value> = text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let kinds: Vec<_> = lines.iter().map(|line| line["kind"].as_str().expect("a kind")).collect();
    assert_eq!(kinds.iter().filter(|kind| **kind == "log").count(), 1, "{kinds:?}");
    assert_eq!(kinds.last(), Some(&"process.end"));
    assert!(lines.iter().all(|line| line.get("event").is_none()), "{text}");
}

#[test]
fn new_files_in_a_followed_folder_are_picked_up() {
    let stage = Stage::new();
    std::fs::create_dir(stage.path("run")).expect("a folder");
    let mut log = Running::start_and_hear_stdout(stage.peerscope(&["log", "--follow", "run", "--topic", "log"]));
    let programs = ["run/one.pscope", "run/two.pscope"].map(|trace| {
        let program = Running::start(stage.program("ends when its input does", trace));
        log.reads_until("waits for input");
        program
    });
    for mut program in programs {
        program.end_input();
        assert_eq!(program.ends().0, 0);
    }
    log.send(libc::SIGINT);
    assert_eq!(log.ends().0, 0);
}

#[test]
fn waiting_tasks_are_reported_again_after_a_change() {
    let stage = Stage::new();
    let program = Running::start(stage.program("deadlock", "run.pscope"));
    stage.shows_waits("run.pscope", 3);
    let mut stuck = Running::start_and_hear_stdout(stage.peerscope(&["stuck", "--follow", "run.pscope"]));
    let report = stuck.reads_until(&marked("join"));
    assert!(report.contains("cycle: 2 tasks of peers 0 and 1 wait for each other"), "{report}");
    program.send(libc::SIGKILL);
    // The final report is worded as for a finished run.
    let last = stuck.reads_until("problem: cut-off");
    assert!(last.contains(", 0 others, at ") && last.contains(" since "), "{last}");
    assert_eq!(stuck.ends().0, 1, "tasks waited when it ended");
}

#[test]
fn ctrl_c_stops_following() {
    for command in ["log", "stuck"] {
        let stage = Stage::new();
        let follower = Running::start(stage.peerscope(&[command, "--follow", "never.pscope"]));
        let mut follower = follower;
        follower.reads_until("waiting for never.pscope");
        follower.send(libc::SIGINT);
        assert_eq!(follower.ends(), (0, String::new()), "{command}");
    }
}

#[test]
fn a_log_is_printed_while_it_grows() {
    let stage = Stage::new();
    let mut log = std::fs::File::create(stage.path("raft.log")).expect("a file");
    let mut follower = Running::start_and_hear_stdout(stage.peerscope(&["log", "--follow", "raft.log"]));
    for word in ["first", "second"] {
        std::io::Write::write_all(&mut log, format!("2026/03/02 10:00:00 S1 {word}\n").as_bytes()).expect("written");
        follower.reads_until(&format!("S1 {word}"));
    }
    follower.send(libc::SIGINT);
    assert_eq!(follower.ends(), (0, String::new()));
}

#[test]
fn a_compressed_log_cannot_be_followed() {
    let stage = Stage::new();
    std::fs::write(stage.path("raft.log.gz"), b"\x1f\x8b\x08").expect("a file");
    let (status, printed) = Running::start(stage.peerscope(&["log", "--follow", "raft.log.gz"])).ends();
    assert_eq!(status, 2);
    assert!(printed.contains("cannot be followed: expected a trace or a log that is not compressed"), "{printed}");
}

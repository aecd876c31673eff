//! Tests that lines are printed while a program runs, and that a failed test shows its last ones.

use std::io::Write;
use std::process::{Command, Stdio};

use crate::common::{Running, Stage};
use crate::test_command::expect;

#[test]
fn run_prints_a_line_before_the_program_ends() {
    let stage = Stage::new();
    let mut command = stage.run(&["--log", "-o", "run"], "ends when its input does");
    let mut running = Running::start(command.stdin(Stdio::piped()));
    assert!(running.reads_until("waits for input").contains(" DEBUG waits for input"));
    running.end_input();
    let (status, rest) = running.ends();
    assert_eq!(status, 0);
    assert!(!rest.contains("waits for input"), "{rest}");
}

#[test]
fn run_prints_the_lines_of_all_its_processes_but_not_of_older_traces() {
    let stage = Stage::new();
    expect(&mut stage.run(&["-o", "run"], "ends"), 7, &[]);
    let twice = r#"for _ in 1 2; do "$0" programs::plays --exact; done"#;
    let mut command = stage.peerscope(&["run", "--log", "-o", "run", "--", "sh", "-c", twice]);
    command.arg(std::env::current_exe().unwrap()).env(crate::programs::PLAYS, "leads");
    let text = expect(&mut command, 0, &[]);
    assert_eq!(text.matches("p2 t3  INFO  leader\n").count(), 2, "{text}");
    assert!(!text.contains("ends at once"), "{text}");
}

#[test]
fn a_filter_implies_the_log_and_silence_is_explained() {
    let stage = Stage::new();
    expect(&mut stage.run(&["--columns", "-o", "a"], "leads"), 0, &["│peer 2\n", "│t3 leader\n"]);
    expect(&mut stage.run(&["--log=vote,timer", "-o", "b"], "leads"), 0, &["--log: no recorded line matches", "role"]);
    expect(&mut stage.run(&["--log=columns", "-o", "c"], "leads"), 0, &["│t3 leader\n"]);
    expect(&mut stage.run(&["--log=vote=loud"], "leads"), 125, &["invalid level `loud`"]);
    expect(&mut stage.run(&["--where", ">5ms"], "leads"), 125, &["--log cannot filter by duration"]);
}

fn counts(stage: &Stage, options: &[&str]) -> Command {
    let mut command = stage.below("test", options, "counts in two tests");
    command.env("PEERSCOPE_CACHE", stage.path("cache"));
    command
}

#[test]
fn test_prints_the_lines_of_passing_tests_too_and_keeps_json_clean() {
    let stage = Stage::new();
    let parts = ["=== wins\n", "p0 t3  DEBUG vote: wins has 0 ballots\\u{1b}[2J\n", "=== loses\n"];
    expect(&mut counts(&stage, &["--log"]), 1, &parts);
    let json = counts(&stage, &["--log", "--format", "json"]).output().unwrap();
    serde_json::from_slice::<serde_json::Value>(&json.stdout).expect("stdout has only the report");
    assert!(String::from_utf8_lossy(&json.stderr).contains(parts[1]));
}

#[test]
fn only_a_failed_test_shows_its_last_lines_and_the_command_for_all() {
    let stage = Stage::new();
    let text = expect(&mut counts(&stage, &[]), 1, &["The last 10 of 12 lines of loses:", "loses has 11 ballots"]);
    assert!(!text.contains("wins has") && !text.contains("loses has 1 ballots"), "{text}");

    let all = text.lines().find_map(|line| line.strip_prefix("  all: peerscope ")).expect("a command");
    let all = expect(&mut stage.peerscope(&Vec::from_iter(all.split(' '))), 0, &["loses has 0 ballots"]);
    assert!(!all.contains("wins has"), "{all}");
}

#[test]
fn log_prints_a_pipe_while_it_is_open_and_each_line_once() {
    let go_log = |text| format!("2026/03/02 10:00:00.100000 S1 {text} in T1\n");
    let json = |text| format!("{{\"ts\":5,\"peer\":1,\"kind\":\"log\",\"msg\":\"{text}\"}}\n");
    for line in [&go_log as &dyn Fn(&'static str) -> String, &json] {
        let (reader, mut writer) = std::io::pipe().unwrap();
        let stage = Stage::new();
        let mut command = stage.peerscope(&["log", "-"]);
        command.stdin(reader);
        let mut running = Running::start_and_hear_stdout(command);
        let mut text = String::new();
        for word in ["beats", "votes", "beats"] {
            writer.write_all(line(word).as_bytes()).unwrap();
            text += &running.reads_until(word);
        }
        writer.write_all(line("leads").trim_end().as_bytes()).unwrap();
        drop(writer);
        let (status, rest) = running.ends();
        text += &rest;
        assert_eq!(status, 0);
        assert_eq!(text.lines().count(), 5, "a title and four lines:\n{text}");
        assert!(rest.contains("#3") && rest.contains("leads"), "{text}");
    }
}

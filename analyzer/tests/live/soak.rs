//! `peerscope soak`: many runs of one program, those that fail by their causes, and nothing left of the others.

use std::fs;

use serde_json::{Value, json};

use crate::common::{Running, Stage, code, lives, marked, process_of};

#[test]
fn failed_runs_are_grouped_by_their_causes_and_kept() {
    let stage = Stage::new();
    let options = ["-n", "6", "-j", "2", "--stall", "300ms", "-o", "runs", "--format", "json"];
    let done = stage.below("soak", &options, "fails now and then").output().expect("peerscope starts");
    let report: Value = serde_json::from_slice(&done.stdout).expect("JSON");
    let (blamed, ended) = (marked("other"), |run: u32, end: &str| json!({"run": run, "end": end}));
    assert_eq!(code(done.status), 1, "{report}");
    let causes = report["causes"].as_array().expect("a list");
    let detectors: Vec<_> = causes.iter().map(|cause| (cause["detector"].clone(), cause["src"].clone())).collect();
    assert!(detectors.contains(&(json!("deadlock-cycle"), json!(blamed))), "{report}");
    let of = |detector: Value| &causes.iter().find(|cause| cause["detector"] == detector).expect("a cause")["runs"];
    let stood_still = "stood still for 300ms";
    assert_eq!(*of(json!("deadlock-cycle")), json!([ended(3, stood_still), ended(6, stood_still)]));
    assert_eq!(*of(Value::Null), json!([ended(1, "exit status 7"), ended(4, "exit status 7")]));
    assert_eq!((&report["runs"], &report["failed"], &report["recorded"]), (&json!(6), &json!(4), &json!(2)));
    assert_eq!(stage.files("runs"), ["1", "3", "4", "6"], "those that passed leave nothing");
    let said = fs::read_to_string(stage.path("runs/1/output.txt")).expect("its output");
    assert!(said.contains("a bad day"), "{said}");
}

#[test]
fn people_read_how_many_failed_and_where_to_look() {
    let stage = Stage::new();
    let options = ["-n", "9", "-j", "1", "--until-failure", "-o", "runs"];
    let done = stage.below("soak", &options, "fails now and then").output().expect("peerscope starts");
    let text = String::from_utf8(done.stdout).expect("UTF-8");
    let (head, rest) = text.split_once('\n').expect("a line");
    assert!(head.starts_with("1 run in ") && head.ends_with(" s: 1 failed"), "{text}");
    assert_eq!(
        rest,
        "\
no traces, so only exit statuses were checked: is it instrumented with peerscope?

1 run: exit status 7, no findings
  run 1
  next: runs/1/output.txt
"
    );
}

#[test]
fn who_is_interrupted_leaves_nobody_behind() {
    let stage = Stage::new();
    let mut soak = Running::start_and_hear_stdout(stage.below("soak", &["-j", "1", "-o", "runs"], "deadlock"));
    stage.shows_waits("runs/1", 3);
    let trace = stage.files("runs/1").into_iter().find(|file| file.ends_with(".pscope")).expect("a trace");
    soak.send(libc::SIGINT);
    assert!(soak.says("\n").ends_with(", then interrupted: none failed\n"));
    assert_eq!(soak.ends().0, 130);
    assert!(!lives(process_of(&trace)));
    assert!(!stage.path("runs").exists(), "there is nothing to keep");
}

#[test]
fn a_program_that_cannot_be_run_is_named() {
    let stage = Stage::new();
    let done = stage.peerscope(&["soak", "--", "no-such-program"]).output().expect("peerscope starts");
    let said = String::from_utf8(done.stderr).expect("UTF-8");
    assert_eq!(code(done.status), 2);
    assert!(said.starts_with("peerscope: no-such-program: No such file"), "{said}");
    assert_eq!(fs::read_dir(stage.folder.path()).expect("the folder").count(), 0);
}

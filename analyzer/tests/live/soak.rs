//! Tests `peerscope soak`, which runs one program many times. It must group the failed runs by cause and keep their
//! traces, and clean up after the others.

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
    assert_eq!(
        stage.files("runs"),
        ["1", "3", "4", "6", "journal.ndjson"],
        "passing runs without a trace leave nothing"
    );
    let printed = fs::read_to_string(stage.path("runs/1/output.txt")).expect("its output");
    assert!(printed.contains("a bad day"), "{printed}");
}

#[test]
fn the_text_summary_counts_failures_and_points_to_their_traces() {
    let stage = Stage::new();
    let options = ["-n", "9", "-j", "1", "--until-failure", "-o", "runs"];
    let done = stage.below("soak", &options, "fails now and then").output().expect("peerscope starts");
    let text = String::from_utf8(done.stdout).expect("UTF-8");
    let (head, rest) = text.split_once('\n').expect("a line");
    assert!(head.starts_with("1 run in ") && head.ends_with(" s: 1 failed"), "{text}");
    assert_eq!(
        rest,
        "\
failure rate: 100% (95% confidence interval: 21% to 100%)
no traces, so only exit statuses were checked: is it instrumented with peerscope?

1 run: exit status 7, no findings
  run 1
  next: runs/1/output.txt
"
    );
}

#[test]
fn an_interrupted_command_leaves_no_process_behind() {
    let stage = Stage::new();
    let mut soak = Running::start_and_hear_stdout(stage.below("soak", &["-j", "1", "-o", "runs"], "deadlock"));
    stage.shows_waits("runs/1", 3);
    let trace = stage.files("runs/1").into_iter().find(|file| file.ends_with(".pscope")).expect("a trace");
    soak.send(libc::SIGINT);
    assert!(soak.reads_until("\n").ends_with(", then interrupted: none failed\n"));
    assert_eq!(soak.ends().0, 130);
    assert!(!lives(process_of(&trace)));
    assert!(stage.files("runs/interrupted/1").contains(&trace), "an unchecked trace is kept");
}

#[test]
fn a_program_that_cannot_be_run_is_named() {
    let stage = Stage::new();
    let done = stage.peerscope(&["soak", "--", "no-such-program"]).output().expect("peerscope starts");
    let printed = String::from_utf8(done.stderr).expect("UTF-8");
    assert_eq!(code(done.status), 2);
    assert!(printed.starts_with("peerscope: no-such-program: No such file"), "{printed}");
    assert_eq!(fs::read_dir(stage.folder.path()).expect("the folder").count(), 0);
}

/// Defines `emit FIELDS`, which appends an event to the run's JSON Lines trace in `$dir`.
const PRELUDE: &str = r#"dir=$(dirname "$PEERSCOPE_TRACE"); echo '{"peerscope":1,"unit":"ns"}' >"$dir/t.jsonl"
emit() { echo "{\"ts\":1,\"task\":1,$1}" >>"$dir/t.jsonl"; }
emit '"kind":"log","msg":"start","src":"a.c:1"'; echo {run} >>started
"#;
const FAILS_EVERY_FIFTH: &str =
    r#"if [ $(({run} % 5)) = 0 ]; then emit '"kind":"log","msg":"retry","src":"a.c:9"'; exit 3; fi"#;

/// The exit status, the JSON output and stderr.
fn outcome(stage: &Stage, args: &[&str]) -> (i32, Value, String) {
    let done = stage.peerscope(args).output().expect("peerscope starts");
    let report = serde_json::from_slice(&done.stdout).unwrap_or_default();
    (code(done.status), report, String::from_utf8_lossy(&done.stderr).into_owned())
}

fn soak_script(stage: &Stage, options: &[&str], script: &str) -> (i32, Value, String) {
    let command = ["--", "sh", "-c", &format!("{PRELUDE}{script}")];
    outcome(stage, &[&["soak", "-j", "1", "-o", "runs", "--format", "json"], options, &command].concat())
}

#[test]
fn a_few_passing_runs_are_kept_for_diff() {
    let stage = Stage::new();
    let (status, report, _) = soak_script(&stage, &["-n", "10"], FAILS_EVERY_FIFTH);
    assert_eq!((status, &report["kept_passing"]), (1, &json!([1, 2, 3, 4, 6])));
    assert_eq!(stage.files("runs"), ["10", "5", "journal.ndjson", "passed"]);
    let rate =
        ["estimate", "low", "high"].map(|key| format!("{:.4}", report["failure_rate"][key].as_f64().expect(key)));
    assert_eq!(rate, ["0.2000", "0.0567", "0.5098"]);
    assert_eq!(outcome(&stage, &["soak", "--summary", "runs", "--format", "json"]).1, report);
    for paths in [&["runs"][..], &["runs/passed", "runs"]] {
        let (status, diff, _) = outcome(&stage, &[&["diff", "--format", "json"], paths].concat());
        assert_eq!(
            json!([status, diff["good_runs"], diff["bad_runs"], diff["extra"][0]["src"]]),
            json!([1, 5, 2, "a.c:9"])
        );
    }
}

#[test]
fn a_clean_soak_leaves_nothing_unless_asked() {
    let stage = Stage::new();
    assert_eq!(soak_script(&stage, &["-n", "2"], "").0, 0);
    assert!(!stage.path("runs").exists());
    assert_eq!(soak_script(&stage, &["-n", "2", "--first", "7", "--keep-passing", "1"], "").0, 0);
    assert_eq!(stage.files("runs/passed"), ["7"]);
}

#[test]
fn a_killed_soak_resumes_without_repeating_finished_runs() {
    let stage = Stage::new();
    let script = format!("if [ {{run}} = 6 ] && mkdir once; then kill -9 $PPID; fi; {FAILS_EVERY_FIFTH}");
    assert_eq!(soak_script(&stage, &["-n", "7"], &script).1, Value::Null);
    let journal = stage.path("runs/journal.ndjson");
    fs::write(&journal, fs::read_to_string(&journal).expect("a journal") + "{\"run\":6,").expect("a torn line");
    assert!(soak_script(&stage, &[], &script).2.contains("--resume"));
    assert!(soak_script(&stage, &["--resume"], "true").2.contains("repeat that command"));
    let resumed = soak_script(&stage, &["-n", "7", "--resume"], &script);
    assert_eq!(resumed, soak_script(&Stage::new(), &["-n", "7"], FAILS_EVERY_FIFTH));
    assert_eq!(resumed, soak_script(&stage, &["-n", "7", "--resume"], &script));
    assert_eq!(fs::read_to_string(stage.path("started")).expect("a list").replace('\n', ""), "12345667");
    assert!(stage.path("runs/interrupted/6/t.jsonl").exists());
    let simulated = fs::read_to_string(&journal).expect("a journal").replace("{\"run\"", "{\"simulated_ms\":1,\"run\"");
    fs::write(&journal, simulated).expect("the journal of a simulation");
    assert!(soak_script(&stage, &["--resume"], &script).2.contains("add --simulate"));
    fs::write(&journal, "{\"command\":[]}\n[]\n").expect("a damaged journal");
    assert!(soak_script(&stage, &["--resume"], &script).2.contains("journal.ndjson:2: invalid"));
}

#[test]
fn json_lines_traces_are_checked() {
    let script = r#"for peer in 0 1; do emit '"kind":"role","role":"leader","term":1,"peer":'$peer; done"#;
    let (status, report, _) = soak_script(&Stage::new(), &["-n", "1"], script);
    assert_eq!((status, &report["causes"][0]["detector"]), (1, &json!("two-leaders-in-term")));
}

#[test]
fn unchecked_traces_are_reported_and_kept() {
    for file in ["nested/t.pscope", "app.jsonl"] {
        let stage = Stage::new();
        let (status, report, _) =
            soak_script(&stage, &["-n", "1"], &format!("cd \"$dir\"; mkdir nested; echo x >{file}"));
        assert_eq!((status, &report["unchecked"]), (0, &json!([1])));
        assert!(stage.path("runs/passed/1").join(file).exists());
    }
}

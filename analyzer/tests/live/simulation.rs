//! Tests `--simulate`, which runs tests deterministically from a seed: the choice of seeds, replay, hangs, and tests
//! that cannot be simulated. A shell script stands in for Go.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use serde_json::{Value, json};

use crate::common::Stage;
use crate::test_command::{calls, expect, with_go};

const SECOND: u64 = 1_000_000_000;

pub(crate) fn write(stage: &Stage, file: &str, events: &[Value]) {
    let meta = json!({"language": "go", "simulated": true, "program": "lab.test"});
    let lines = [json!({"peerscope": 1, "unit": "ns", "meta": meta})].into_iter().chain(events.iter().cloned());
    fs::write(stage.path(file), Vec::from_iter(lines.map(|line| line.to_string())).join("\n")).unwrap();
}

/// A test that starts at a second, which is also the ID of its task and its lock. It takes the lock after `delay` ns.
pub(crate) fn test(name: &str, second: u64, delay: u64, verdict: &str) -> Vec<Value> {
    let events = [
        (0, json!({"kind": "test.begin", "name": name})),
        (0, json!({"kind": "log", "msg": format!("0xc000{second}0000")})),
        (delay, json!({"kind": "lock.acquire", "lock": second, "seq": 1, "src": "lab.go:7"})),
        (delay, json!({"kind": "lock.release", "lock": second, "seq": 1})),
        (800, json!({"kind": "msg.send", "msg": second})),
        (900, json!({"kind": "test.end", "name": name, "verdict": verdict})),
    ];
    let place = |(ns, mut event): (u64, Value)| {
        (event["ts"], event["test"], event["task"]) = (json!(second * SECOND + ns), json!(name), json!(second));
        event
    };
    events.map(place).into()
}

fn suite(stage: &Stage, file: &str, delay: u64) {
    write(stage, file, &[test("TestA", 1, 5, "pass"), test("TestB", 2, delay, "fail")].concat());
}

#[test]
fn the_seed_is_given_or_chosen_and_is_the_number_of_a_soak_run() {
    let stage = Stage::new();
    write(&stage, "a.jsonl", &test("TestA", 1, 5, "pass"));
    let script = r#"echo "seed $PEERSCOPE_SEED" >>"$CALLS"; record a.jsonl 1"#;
    let text = expect(&mut with_go(&stage, "test --simulate go test", script), 0, &["1 passed in 1 s of simulated"]);
    assert!(text.contains(&format!("simulating with --{}\n", calls(&stage, "seed")[0])), "{text}");
    expect(&mut with_go(&stage, "test --simulate --seed 0 go test", script), 0, &[]);
    expect(&mut with_go(&stage, "soak --simulate --seed 8 -n 2 -j 1 go test", script), 0, &["simulated time: 2 s"]);
    assert_eq!(calls(&stage, "seed")[1..], ["seed 0", "seed 8", "seed 9"]);
    assert!(calls(&stage, "-out").iter().all(|call| call.contains("-simulate")));
    expect(&mut with_go(&stage, "test --simulate true", ""), 2, &["works only on code that it builds"]);
}

#[test]
fn the_date_is_ahead_of_the_real_one_and_stays_with_a_soak_and_a_saved_failure() {
    let stage = Stage::new();
    write(&stage, "a.jsonl", &test("TestA", 1, 5, "pass"));
    write(&stage, "b.jsonl", &test("TestA", 1, 5, "fail"));
    let script = r#"echo "date $PEERSCOPE_DATE" >>"$CALLS"
        case $PEERSCOPE_DATE in 946684800 | "") record b.jsonl 1; exit 1 ;; *) record a.jsonl 1 ;; esac"#;
    let manifest = json!({"packages": [{"path": "lab", "dir": stage.path(""), "tests": ["TestA"]}]}).to_string();
    let run = |line: &str, status, parts: &[&str]| {
        expect(with_go(&stage, line, script).env("MANIFEST", &manifest).env_remove("PEERSCOPE_DATE"), status, parts);
        calls(&stage, "date").iter().rev().find_map(|call| call["date ".len()..].parse::<u64>().ok()).unwrap()
    };
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs();
    assert!((now..now + 2 * 86_400).contains(&run("test --simulate go test", 0, &[])));
    assert_eq!(run("soak --simulate --resume --date 1970-01-02 -n 1 -o runs go test", 0, &[]), 86_400);
    assert_eq!(run("soak --simulate --resume -n 2 -o runs go test", 0, &[]), 86_400);
    run("soak --simulate --resume --date 1970-01-03 -o runs go test", 2, &["with the date 1970-01-02"]);
    run("test --simulate --date 2027-02-29 go test", 2, &["expected a date"]);
    for line in ["test --simulate --date 2000-01-01 --save go test", "test --simulate go test"] {
        run(line, 1, &["replay: peerscope test --date 2000-01-01 --simulate"]);
    }
}

#[test]
fn a_failure_gets_the_narrowest_command_that_repeats_it() {
    let stage = Stage::new();
    suite(&stage, "suite.jsonl", 5);
    let script = "case $* in *TestB*) record alone.jsonl 1 ;; *) record suite.jsonl 1 ;; esac; exit 1";
    let run = || with_go(&stage, "test --simulate --seed 3 --deny warning go test -count=2 -run Test", script);
    let command =
        "replay: peerscope test --date 2027-03-01 --simulate --seed 3 --deny warning -- go test -count=2 -run";
    write(&stage, "alone.jsonl", &test("TestB", 1, 5, "fail"));
    expect(&mut run(), 1, &[&format!("{command} '^TestB$'\n"), "verified: a replay gave the same events"]);
    write(&stage, "alone.jsonl", &test("TestB", 1, 6, "fail"));
    expect(&mut run(), 1, &[&format!("{command} Test\n"), "TestB runs differently without the other tests"]);
    assert_eq!(stage.files("cache/test-runs/2"), ["lab.1.pscope", "output.txt", "run.recipe"]);
}

#[test]
fn a_replay_that_differs_shows_where_and_fails_a_verified_run() {
    let stage = Stage::new();
    let script = "if rm first 2>/dev/null; then record a.jsonl 1; else record b.jsonl 1; fi";
    write(&stage, "a.jsonl", &test("TestA", 1, 5, "pass"));
    write(&stage, "b.jsonl", &test("TestA", 1, 6, "pass"));
    for command in ["test --simulate --verify go test", "soak -n 1 --simulate --verify go test"] {
        fs::write(stage.path("first"), "").unwrap();
        expect(&mut with_go(&stage, command, script), 1, &["its replay differed", "at lab.go:7 (#2", "process IDs"]);
        expect(&mut with_go(&stage, command, script), 0, &[]);
    }
}

#[test]
fn a_soak_verifies_each_cause_once_and_keeps_the_command() {
    let stage = Stage::new();
    suite(&stage, "a.jsonl", 5);
    let mut soak = with_go(&stage, "soak --simulate -n 3 -j 1 -o runs go test -n={run}", "record a.jsonl 1; exit 1");
    let command = "peerscope test --date 2027-03-01 --simulate --seed 1 -- go test -run '^TestB$' -n=1";
    expect(&mut soak, 1, &[&format!("replay: {command}\n")]);
    let alone = calls(&stage, "test").iter().filter(|call| call.contains("TestB")).count();
    assert_eq!(alone, 3, "a calm run, the plain command, and one replay");
    let mut elsewhere = stage.peerscope(&["soak", "--summary", "."]);
    expect(elsewhere.current_dir(stage.path("runs")), 1, &["replay: cd /", &format!(" && {command}\n")]);
    let json = expect(&mut stage.peerscope(&["soak", "--summary", "runs", "--format", "json"]), 1, &[]);
    let cause = &serde_json::from_str::<Value>(&json).unwrap()["causes"][0];
    assert_eq!((&cause["replay"]["command"], &cause["replay"]["verified"]), (&json!(command), &json!(true)));
    assert_eq!(cause["runs"][2]["replay"], "peerscope test --date 2027-03-01 --simulate --seed 3 -- go test -n=3");
}

#[test]
fn a_soak_of_one_package_runs_its_binary_without_go() {
    let stage = Stage::new();
    write(&stage, "a.jsonl", &test("TestA", 1, 5, "fail"));
    let binary = r#"#!/bin/sh
        echo "binary $*" >>"$CALLS"; "$CLI" convert a.jsonl "${PEERSCOPE_TRACE%/*}/lab.1.pscope"; exit 2"#;
    fs::write(stage.path("lab.test"), binary).unwrap();
    fs::set_permissions(stage.path("lab.test"), fs::Permissions::from_mode(0o700)).unwrap();
    let build = r#"eval "${2#-exec=} ./lab.test -test.run=A -test.v"; printf 'ok  \tlab\t0s\n'"#;
    let mut soak = with_go(&stage, "soak --simulate -n 1 go test -v -run A", "");
    expect(soak.env("BUILD", build), 1, &["run 1 (exit status 1)", "verified"]);
    assert_eq!(calls(&stage, "binary")[..2], ["binary -test.run=A -test.v", "binary -test.run ^TestA$ -test.v"]);
    let with_go = calls(&stage, "test");
    assert!(
        with_go[1..].iter().all(|call| call.contains("^TestA$") || call.contains("-exec=true")),
        "only second opinions and their builds need `go`: {with_go:?}"
    );
}

#[test]
fn a_refusal_names_the_users_line_and_reports_no_findings() {
    let stage = Stage::new();
    suite(&stage, "a.jsonl", 5);
    fs::write(stage.path("lab.go"), "").unwrap();
    let manifest = json!({"packages": [{"path": "lab", "dir": stage.path("").canonicalize().unwrap()}]});
    let script =
        r"record a.jsonl 1; printf 'peerscope: cannot simulate: a socket\n\t/go/net.go:1\n\tlab/lab.go:9\n'; exit 1";
    for name in ["test", "soak -j 1"] {
        let mut command = with_go(&stage, &format!("{name} --simulate go test"), script);
        let expected = format!("a socket, at lab.go:9; run it in real time: peerscope {} -- go test", &name[..4]);
        let text = expect(command.env("MANIFEST", manifest.to_string()), 2, &[&expected]);
        assert!(!text.contains("TestB"), "{text}");
    }
    assert_eq!(calls(&stage, "test").len(), 3, "a test, a build and one run");
    let mut command = with_go(&stage, "test --simulate go test", "");
    expect(command.env("REFUSAL", "cannot simulate: old Go"), 2, &["old Go; run it in real time: peerscope test --"]);
}

/// `TestB` and `TestC` refuse unless they are left out. The selection of each start is logged.
const REFUSING: &str = r#"rules=$(cat "$PEERSCOPE_SELECTION" 2>/dev/null | tr '\t\n' ':;' | sed "s|$PACKAGE|lab|g")
    echo "rules $rules" >>"$CALLS"
    refuse() {
        printf "peerscope: cannot simulate: a socket\n\tdirectory $PACKAGE\n\tblamed $1\n\tfinished TestA\n"
        exit 1
    }
    case $PEERSCOPE_SEED/$rules in
    /*) record real.jsonl 2; exit $REAL ;;
    *TestC*) record a.jsonl 1 ;;
    *TestB*) refuse TestC ;;
    *) record a.jsonl 1; refuse TestB ;;
    esac"#;

fn refusing(stage: &Stage, subcommand: &str) -> Command {
    let mut command = with_go(stage, &format!("{subcommand} --simulate go test"), REFUSING);
    let package = stage.path("lab");
    fs::create_dir_all(&package).unwrap();
    let package = package.canonicalize().unwrap();
    command.env("MANIFEST", json!({"packages": [{"path": "lab", "dir": package}]}).to_string());
    command.env("PACKAGE", package);
    command
}

#[test]
fn a_test_that_ran_neither_simulated_nor_in_real_time_does_not_pass() {
    let stage = Stage::new();
    write(&stage, "a.jsonl", &test("TestA", 1, 5, "pass"));
    write(&stage, "real.jsonl", &test("TestB", 1, 5, "pass"));
    expect(&mut refusing(&stage, "test"), 2, &["in real time: 1 test (TestB)", "not run: 1 test (TestC)"]);
}

#[test]
fn tests_that_cannot_be_simulated_run_in_real_time() {
    for (verdict, status) in [("pass", 0), ("fail", 1)] {
        let stage = Stage::new();
        write(&stage, "a.jsonl", &test("TestA", 1, 5, "pass"));
        write(&stage, "real.jsonl", &[test("TestB", 1, 5, verdict), test("TestC", 2, 5, "pass")].concat());
        let mut command = refusing(&stage, "test");
        let parts = ["ok    TestA", "ok    TestC", "in real time: 2 tests (TestB, TestC): cannot simulate: a socket"];
        expect(command.env("REAL", status.to_string()), status, &parts);
        let starts = [
            "rules ",
            "rules only::;except:TestB TestA:lab;",
            "rules only::;except:TestB TestC TestA TestA:lab;",
            "rules except:TestB TestC:lab;",
            "rules only::;only:TestB TestC:lab;",
        ];
        assert_eq!(calls(&stage, "rules"), starts);
    }
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_soak_leaves_out_tests_that_cannot_be_simulated_and_does_not_pass() {
    for (verdict, status) in [("pass", 2), ("fail", 1)] {
        let stage = Stage::new();
        write(&stage, "a.jsonl", &test("TestA", 1, 5, verdict));
        let mut command = refusing(&stage, "soak -n 3 -j 1");
        expect(&mut command, status, &["2 tests (TestB, TestC): cannot simulate: a socket; run it in real time"]);
        // A second opinion on `TestA` is in real time, and needs no rules.
        let later = Vec::from_iter(calls(&stage, "rules").into_iter().skip(3).filter(|rules| rules != "rules "));
        assert!(later.iter().all(|rules| rules == "rules except:TestB TestC:lab;"), "{later:?}");
    }
}

#[test]
fn a_hang_is_cut_at_the_same_virtual_time_however_long_the_process_ran() {
    let stage = Stage::new();
    let relock = [
        json!({"ts": SECOND, "test": "TestA", "task": 1, "kind": "test.begin", "name": "TestA"}),
        json!({"ts": 4 * SECOND, "test": "TestA", "task": 1, "kind": "lock.acquire", "lock": "mu", "seq": 1}),
        json!({"ts": 4 * SECOND, "test": "TestA", "task": 1, "kind": "lock.wait", "lock": "mu"}),
    ];
    for (seconds, parts) in [
        (5, ["in 5 s of simulated time", "the command failed"]),
        (10, ["in 6 s of simulated time", "hung for 2s"]),
        (600, ["in 6 s of simulated time", "5 events"]),
    ] {
        let ticks = (5..=seconds).map(|it| json!({"ts": it * SECOND, "test": "TestA", "task": 2, "kind": "log"}));
        write(&stage, "a.jsonl", &Vec::from_iter(relock.iter().cloned().chain(ticks)));
        expect(&mut with_go(&stage, "test --simulate go test", "record a.jsonl 1; exit 1"), 1, &parts);
    }
}

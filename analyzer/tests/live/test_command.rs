//! Tests `peerscope test`, and the Go support that it shares with `run` and `soak`. A shell script stands in for Go.

use std::fs;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::process::Command;

use serde_json::json;

use crate::common::{Running, Stage, code, eventually, lives, marked, process_of};

/// `peerscope` with the fake Go, whose `go test` runs `script`.
pub(crate) fn with_go(stage: &Stage, args: &str, script: &str) -> Command {
    let mut command = stage.peerscope(&args.split(' ').collect::<Vec<_>>());
    let path = format!("{}/tests/live/fake-go:{}", env!("CARGO_MANIFEST_DIR"), std::env::var("PATH").unwrap());
    command.env("PATH", path).env("PEERSCOPE_CACHE", stage.path("cache")).env_remove("PEERSCOPE_GO_SOURCES");
    command.env("CALLS", stage.path("calls")).env("CLI", env!("CARGO_BIN_EXE_peerscope")).env("SCRIPT", script);
    command
}

#[track_caller]
pub(crate) fn expect(command: &mut Command, status: i32, parts: &[&str]) -> String {
    let done = command.output().unwrap();
    let text = String::from_utf8([done.stderr, done.stdout].concat()).unwrap();
    assert_eq!(code(done.status), status, "{text}");
    for part in parts {
        assert!(text.contains(part), "`{part}` is missing from:\n{text}");
    }
    text
}

/// Writes a trace of tests, each given by its name, its verdict and the peers that lead term 1.
pub(crate) fn write_trace(stage: &Stage, file: &str, tests: &[(&str, &str, &[u32])]) {
    write_process(stage, file, json!({}), tests);
}

/// The same with `meta` in the header.
pub(crate) fn write_process(stage: &Stage, file: &str, meta: serde_json::Value, tests: &[(&str, &str, &[u32])]) {
    let mut events = vec![json!({"kind": "log", "topic": "coverage", "level": "warn", "msg": "cgo.go uses cgo"})];
    for (test, verdict, leaders) in tests {
        let leads = |peer| json!({"test": test, "peer": peer, "term": 1, "kind": "role", "role": "leader"});
        events.push(json!({"test": test, "kind": "test.begin", "name": test}));
        events.extend(leaders.iter().map(leads));
        events.push(json!({"test": test, "kind": "test.end", "name": test, "verdict": verdict}));
    }
    events.push(json!({"kind": "process.end", "how": "exit 0"}));
    let mut lines =
        vec![json!({"peerscope": 1, "unit": "ns", "boot": "b", "monotonic_start": 5, "meta": meta}).to_string()];
    for (number, mut event) in events.into_iter().enumerate() {
        event["ts"] = json!(number * 1000);
        lines.push(event.to_string());
    }
    fs::write(stage.path(file), lines.join("\n")).unwrap();
}

pub(crate) fn calls(stage: &Stage, prefix: &str) -> Vec<String> {
    let log = fs::read_to_string(stage.path("calls")).unwrap_or_default();
    log.lines().filter(|line| line.starts_with(prefix)).map(str::to_owned).collect()
}

#[test]
fn a_passing_run_lists_tests_and_gaps_and_leaves_no_files() {
    let stage = Stage::new();
    write_trace(&stage, "a.jsonl", &[("TestA", "pass", &[0]), ("TestB", "pass", &[1])]);
    let parts = ["ok    TestA (", "ok    TestB (", "not checked: cgo.go uses cgo", "2 passed; no errors found"];
    expect(&mut with_go(&stage, "test go test", "record a.jsonl 1"), 0, &parts);
    assert_eq!(stage.files("."), ["a.jsonl", "cache", "calls"]);
    assert_eq!(stage.files("cache/test-runs"), [".lock"]);
}

#[test]
fn a_finding_fails_only_its_test_and_keeps_the_traces() {
    let stage = Stage::new();
    write_trace(&stage, "a.jsonl", &[("TestA", "pass", &[0]), ("TestB", "pass", &[0, 1])]);
    let parts = ["ok    TestA", "FAIL  TestB", "[two-leaders-in-term/1]", "open:   peerscope view "];
    expect(&mut with_go(&stage, "test go test", "record a.jsonl 1"), 1, &parts);
    expect(&mut stage.peerscope(&["check", "cache/test-runs/1"]), 1, &["two-leaders-in-term", "cgo.go uses cgo"]);
    expect(&mut with_go(&stage, "test -o cache/test-runs/1 go test", ""), 2, &["is not empty"]);
}

#[test]
fn a_failure_in_real_time_ends_with_the_search_for_it() {
    let stage = Stage::new();
    write_trace(&stage, "a.jsonl", &[("TestA", "pass", &[0, 1])]);
    let text = expect(&mut with_go(&stage, "test --skip data-race go test -run A|B", "record a.jsonl 1"), 1, &[]);
    assert!(text.ends_with("next:   peerscope search --skip data-race -- go test -run 'A|B'\n"), "{text}");
}

#[test]
fn a_wrong_state_mapping_is_a_gap_instead_of_raft_findings() {
    let (stage, gap) = (Stage::new(), "the Raft state mapping failed verification: term");
    write_trace(&stage, "a.jsonl", &[("TestA", "pass", &[0, 1])]);
    let trace = fs::read_to_string(stage.path("a.jsonl")).unwrap();
    fs::write(stage.path("a.jsonl"), trace.replace("cgo.go uses cgo", gap)).unwrap();
    expect(&mut with_go(&stage, "test go test", "record a.jsonl 1"), 0, &["ok    TestA", gap]);
    expect(&mut stage.peerscope(&["check", "--strict", "a.jsonl"]), 3, &[gap]);
    fs::write(stage.path("a.jsonl"), trace.replace("cgo.go uses cgo", &gap.replace(": term", " for the log"))).unwrap();
    expect(&mut stage.peerscope(&["check", "a.jsonl"]), 1, &["[two-leaders-in-term/1]"]);
}

#[test]
fn packages_with_the_same_test_name_are_checked_separately() {
    let stage = Stage::new();
    write_trace(&stage, "a.jsonl", &[("TestBasic", "pass", &[0])]);
    write_trace(&stage, "b.jsonl", &[("TestBasic", "pass", &[1])]);
    let script = "record a.jsonl 1; record b.jsonl 2";
    expect(&mut with_go(&stage, "test go test", script), 0, &["2 passed"]);
    expect(&mut with_go(&stage, "soak -n 1 go test", script), 0, &["none failed", "cgo.go uses cgo"]);
}

#[test]
fn a_failed_or_unchecked_command_never_exits_with_zero() {
    let stage = Stage::new();
    write_trace(&stage, "a.jsonl", &[("TestA", "pass", &[])]);
    let broken = r"printf 'a.go:3: undefined: x\nFAIL\tlab [build failed]\n'; exit 1";
    let unmatched = r"printf 'testing: warning: no tests to run\nPASS\nok  \tlab\t0.1s\n'";
    let broken_json = r##"printf '%s\n' '{"Action":"build-output","Output":"# lab\n"}' \
        '{"Action":"build-output","Output":"a.go:3: undefined: x\n"}' \
        '{"Action":"output","Output":"FAIL\tlab [build failed]\n"}'; seq 50000; exit 1"##;
    for (args, script, status, parts) in [
        ("test go test", "record a.jsonl 1; echo oops; exit 3", 1, &["oops", "exit status 3"][..]),
        ("test go test", "echo 'panic: test timed out'; seq 50000; exit 1", 1, &["panic: test timed out"]),
        ("test go test", "exit 3", 1, &["recorded nothing"]),
        ("test go test", "", 2, &["nothing was checked"]),
        ("test go test", "echo 'testing: warning: no tests to run'", 2, &["no test matches"]),
        ("test go test", unmatched, 2, &["no test matches"]),
        ("soak --for 60min go test", unmatched, 2, &["no test matches"]),
        ("test go test", broken, 2, &["a.go:3: undefined: x", "the build failed"]),
        ("soak go test", broken, 2, &["a.go:3: undefined: x", "the build failed"]),
        ("test go test -json", broken_json, 2, &["# lab\na.go:3: undefined: x\n", "the build failed"]),
        ("soak -n 1 go test", "", 2, &["1 with unrecorded tests"]),
        ("test --time-limit 50ms go test", "record a.jsonl 1; sleep 600", 1, &["took longer than 50ms"]),
        ("test ./missing", "", 2, &["cannot run `./missing`"]),
    ] {
        expect(&mut with_go(&stage, args, script), status, parts);
    }
}

#[test]
fn tests_that_ran_are_compared_with_the_traces() {
    let stage = Stage::new();
    write_process(&stage, "a.jsonl", json!({"directory": "/m/a", "program": "a.test"}), &[("TestA", "pass", &[])]);
    let manifest = json!({"packages": [
        {"path": "m/a", "dir": "/m/a", "tests": ["TestA", "TestLeftOutByTestMain"], "untraced": ""},
        {"path": "m/b", "dir": "/m/b", "tests": ["TestA", "TestB"], "untraced": "b.go uses cgo"},
        {"path": "m/examples", "dir": "/m/examples", "tests": null, "untraced": ""},
    ]});
    let prelude = r#"ok() { printf 'ok  \tm/%s\t0.1s%s\n' "$1" "$2"; }; a() { record a.jsonl 1; ok a; }
        trace=${PEERSCOPE_TRACE%/*}/lab.1.pscope"#;
    for (flags, script, status, part) in [
        ("./...", "a; ok examples; ok b ' [no tests to run]'", 0, ""),
        ("-run A|Example", "a; ok b", 2, "1 test (TestA): b.go uses cgo"),
        ("./...", "a; : >${trace%/*}/killed.2.pscope", 0, ""),
        ("./...", ": >$trace; ok a", 2, "no trace was written"),
        ("-skip Test", "a; ok b", 0, ""),
        ("./...", "ok b", 2, "2 tests (TestA, TestB): b.go uses cgo"),
        ("-args -test.run=B", "a; ok b", 2, "the tests of 1 package (m/b): b.go uses cgo"),
        ("./...", "a; ok other", 2, "(m/other): the package is not in the instrumented module"),
        ("-v", "echo '--- PASS: TestZ (0.0s)'; a", 2, "1 test (TestZ): the test function was not instrumented"),
        ("-run A$", "echo x >$trace; echo 'no memory' >$trace.error; ok a", 2, "(TestA): cannot record: no memory"),
        ("./...", r"printf 'ok  \tm/a\t(cached)\n'", 2, "cached result"),
        ("./...", r"printf -- '--- FAIL: TestB (0.0s)\nFAIL\tm/b\t0.1s\n'; exit 1", 2, "2 tests (TestA, TestB)"),
        ("./...", r"a; printf 'panic: x\nFAIL\tm/b\t0.1s\n'; exit 1", 1, "the tests of 1 package (m/b)"),
    ] {
        for command in ["test", "soak -n 1"] {
            let mut command = with_go(&stage, &format!("{command} go test {flags}"), &format!("{prelude}; {script}"));
            let text = expect(command.env("MANIFEST", manifest.to_string()), status, &[part]);
            assert_eq!(text.contains("no errors found") || text.contains("none failed"), status == 0, "{text}");
        }
    }
}

#[test]
fn a_test_with_lost_events_is_not_recorded() {
    const LOST_EVENTS_OFFSET: u64 = 24;
    let stage = Stage::new();
    write_trace(&stage, "a.jsonl", &[("TestEarlier", "pass", &[]), ("TestA", "skip", &[])]);
    let trace = fs::read_to_string(stage.path("a.jsonl")).unwrap();
    fs::write(stage.path("a.jsonl"), Vec::from_iter(trace.lines().take_while(|it| !it.contains("skip"))).join("\n"))
        .unwrap();
    expect(&mut stage.peerscope(&["convert", "a.jsonl", "a.pscope"]), 0, &[]);
    let file = fs::File::options().write(true).open(stage.path("a.pscope")).unwrap();
    file.write_all_at(&7_u64.to_le_bytes(), LOST_EVENTS_OFFSET).unwrap();
    let script = r#"cp a.pscope "${PEERSCOPE_TRACE%/*}/lab.1.pscope""#;
    expect(
        &mut with_go(&stage, "test go test", script),
        2,
        &["1 test (TestA): events were lost", "1 passed, 1 not recorded"],
    );
}

#[test]
fn rust_tests_need_not_all_use_the_crate() {
    let stage = Stage::new();
    write_trace(&stage, "a.jsonl", &[("a", "pass", &[])]);
    let output = r"printf 'test a ... ok\ntest b - should panic ... ok\ntest c ... ignored\n'";
    for args in ["test --go never go test", "soak -n 1 --go never go run"] {
        let script = format!("record a.jsonl 1; {output}");
        expect(&mut with_go(&stage, args, &script), 0, &["not checked: 1 test (b) without events"]);
        expect(&mut with_go(&stage, args, output), 2, &["2 tests (a, b): Rust tests must use the peerscope crate"]);
    }
}

#[test]
fn the_runner_decides_each_verdict() {
    let stage = Stage::new();
    let panics = |ts, test| json!({"ts": ts, "test": test, "task": ts, "kind": "log", "topic": "panic", "msg": "boom"});
    let ends = |ts, test, verdict| json!({"ts": ts, "test": test, "task": ts, "kind": "test.end", "verdict": verdict});
    let events = [
        json!({"peerscope": 1, "unit": "ns"}),
        panics(1, "expects"),
        ends(1, "expects", "fail"),
        ends(2, "returns_error", "pass"),
        json!({"ts": 3, "kind": "process.end", "how": "exit 101"}),
    ];
    fs::write(stage.path("a.jsonl"), events.map(|event| format!("{event}\n")).concat()).unwrap();
    let harness = "test expects - should panic ... ok\ntest returns_error ... FAILED\ntest b ... FAILED\n\
        test c ... ok\ntest d ... ignored";
    let nextest = "  PASS [ 0.1s] m expects\n  FAIL [ 0.1s] m returns_error\n  FAIL [ 0.1s] m b\n  \
        PASS [ 0.1s] m c\n  SKIP [     ] m d";
    for output in [harness, nextest] {
        let script = format!("record a.jsonl 1; echo '{output}'; exit 101");
        let lines = ["ok    expects", "FAIL  returns_error", "FAIL  b (no events)", "2 passed, 1 skipped, 2 failed"];
        expect(&mut with_go(&stage, "test --go never go test", &script), 1, &lines);
    }
}

#[test]
fn equal_results_of_a_repeated_test_take_one_line() {
    let stage = Stage::new();
    let mut lines = vec![json!({"peerscope": 1, "unit": "ns"}).to_string()];
    for (run, verdict) in ["pass", "fail", "pass", "pass"].into_iter().enumerate() {
        let (test, ts) = (format!("TestA#{}", run + 2), run * 100);
        lines.push(json!({"ts": ts, "test": test, "kind": "test.begin", "name": "TestA"}).to_string());
        lines.push(
            json!({"ts": ts + 1 + run, "test": test, "kind": "test.end", "name": "TestA", "verdict": verdict})
                .to_string(),
        );
    }
    fs::write(stage.path("a.jsonl"), lines.join("\n")).unwrap();
    let parts = ["ok    TestA (3 times, 1 ns to 4 ns)\nFAIL  TestA (2 ns", "3 passed, 1 failed"];
    expect(&mut with_go(&stage, "test go test", "record a.jsonl 1; exit 1"), 1, &parts);
}

#[test]
fn the_time_limit_starts_after_the_build() {
    let stage = Stage::new();
    write_trace(&stage, "a.jsonl", &[("TestA", "pass", &[])]);
    let script = "sleep 0.3; touch built; record a.jsonl 1; sleep 600";
    expect(&mut with_go(&stage, "test --time-limit 1ms go run", script), 1, &["took longer than 1ms"]);
    assert!(stage.path("built").exists());
}

#[test]
fn a_stopped_run_leaves_no_temporary_files() {
    let stage = Stage::new();
    write_trace(&stage, "a.jsonl", &[("TestA", "pass", &[])]);
    fs::create_dir(stage.path("tmp")).unwrap();
    let litter = r#"mkdir "$TMPDIR/go-build1" && touch "$TMPDIR/go-build1/x""#;
    let terminate = format!("{litter}; kill $PPID; sleep 600");
    for (args, build, script, status) in [
        ("test --time-limit 1ms go test", "", &*format!("{litter}; record a.jsonl 1; sleep 600"), 1),
        ("test go test", "", &terminate, 130),
        ("soak -j 1 go test", "", &terminate, 130),
        ("soak -j 1 go test", &terminate, "", 130),
    ] {
        expect(with_go(&stage, args, script).env("BUILD", build).env("TMPDIR", stage.path("tmp")), status, &[]);
        assert_eq!((stage.files("tmp"), stage.files("cache/binaries")), (vec![], vec![".lock".into()]), "{args}");
    }
    let script = format!("{litter}; exit 1");
    expect(with_go(&stage, "test go test", &script).env("TMPDIR", stage.path("tmp")), 1, &[]);
    assert_eq!(stage.files("tmp").len(), 1, "a command that ends by itself keeps its files");
}

#[test]
fn the_cache_and_the_output_are_private() {
    let stage = Stage::new();
    expect(&mut with_go(&stage, "test -o kept go test", "exit 1"), 1, &[]);
    expect(&mut with_go(&stage, "soak -n 1 -o runs go test", "exit 1"), 1, &[]);
    for path in ["cache", "cache/overlays", "kept", "kept/output.txt", "runs", "runs/journal.ndjson", "runs/1"] {
        assert_eq!(stage.path(path).metadata().unwrap().permissions().mode() & 0o077, 0, "{path}");
    }
}

#[test]
fn a_missing_or_old_go_is_explained() {
    let stage = Stage::new();
    expect(with_go(&stage, "test go test", "").env("PATH", stage.path(".")), 2, &["`go` was not found; install Go"]);
    expect(with_go(&stage, "test go test", "").env("VERSION", "1.9.7"), 2, &["Go 1.9 is too old; install Go"]);
}

#[test]
fn the_rewriter_is_built_once_and_runs_once_per_command() {
    let stage = Stage::new();
    fs::write(stage.path("peerscope.toml"), "[go]\nterm = \"rf.epoch\"").unwrap();
    expect(&mut with_go(&stage, "run go test", "echo $GOFLAGS"), 0, &["-count=1 -overlay=/"]);
    expect(
        &mut with_go(&stage, "soak -n 3 go test", "echo $GOFLAGS | grep overlay"),
        2,
        &["s: 3 with unrecorded tests"],
    );
    let mapping = expect(&mut with_go(&stage, "test --print-mapping", ""), 0, &["term = \"rf.term\""]);
    assert!(!mapping.contains("GOFLAGS"), "{mapping}");
    let rewrites = calls(&stage, "-out");
    assert_eq!((calls(&stage, "build").len(), rewrites.len()), (1, 3));
    assert!(rewrites.iter().all(|call| call.ends_with("-map term=rf.epoch")), "{rewrites:?}");
}

#[test]
fn soak_links_go_tests_once() {
    let stage = Stage::new();
    expect(&mut with_go(&stage, "soak -n 2 -j 1 go test -C . -seed={run}", ""), 2, &["2 runs"]);
    let tests = calls(&stage, "test -C . -o /");
    let (directories, flags): (Vec<_>, Vec<_>) = tests.iter().map(|call| call.split_once("/ ").unwrap()).unzip();
    assert_eq!(flags, ["-exec=true -seed=1", "-seed=1", "-seed=2"]);
    assert_eq!(directories, [directories[0]; 3]);
    assert_eq!(stage.files("cache/binaries"), [".lock"]);
    expect(&mut with_go(&stage, "soak -n 1 go test -o mine", ""), 2, &[]);
    assert_eq!(calls(&stage, "test -o"), ["test -o mine"]);
}

#[test]
fn build_tags_reach_the_rewriter() {
    let stage = Stage::new();
    for (args, flags) in [
        ("run go test -tags a,b", ".json -v -tags=a,b;"),
        ("run go test . --tags=a -mod mod -args -tags=b", ".json -v -tags=a -mod=mod;"),
        ("run go run -p 1 -tags a . -tags b", ".json -v -tags=a;"),
        ("run go test -run -tags", ".json -v;"),
    ] {
        expect(with_go(&stage, args, r#"echo "$GOFLAGS;""#).env("GOFLAGS", "-v"), 0, &[flags]);
    }
}

#[test]
fn only_commands_that_build_go_are_instrumented() {
    let stage = Stage::new();
    fs::create_dir(stage.path("lab")).unwrap();
    fs::write(stage.path("lab/go.mod"), "module lab").unwrap();
    std::os::unix::fs::symlink(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/live/fake-go/go"), stage.path("make"))
        .unwrap();
    for (args, rewrites) in [
        ("run true", 0),
        ("run go version", 0),
        ("run --go never go test", 0),
        ("run ./make", 0),
        ("run ./make -C lab", 1),
        ("run go -C lab test", 1),
        ("run go run . -Cache", 1),
        ("run --go always true", 1),
    ] {
        fs::write(stage.path("calls"), "").unwrap();
        expect(&mut with_go(&stage, args, ""), 0, &[]);
        assert_eq!(calls(&stage, "-out").len(), rewrites, "{args}");
    }
}

#[test]
fn race_reports_become_findings_in_every_command() {
    const REPORT: &str = "\
==================
WARNING: DATA RACE
Read at 0x00c0 by goroutine 7:
  runtime.mapaccess1()
      runtime/map.go:10 +0x1
  lab.TestB()
      lab.go:2 +0xf8

Previous write at 0x00c0 by goroutine 8:
  lab.(*Node).vote()
      lab.go:1 +0x5c

Goroutine 8 (finished) created at:
  lab.TestB()
      lab.go:3 +0xd9
==================";
    let stage = Stage::new();
    write_trace(&stage, "a.jsonl", &[("TestA", "pass", &[]), ("TestB", "fail", &[])]);
    fs::write(stage.path("lab.go"), "votes[1] = true\nprint(votes[1])\n").unwrap();
    fs::write(stage.path("report"), REPORT).unwrap();
    let script = r#"record a.jsonl 7; eval "$GORACE"; cp report "$log_path.7"; exit 1"#;
    expect(&mut with_go(&stage, "run -o ran go test", script), 1, &["WARNING: DATA RACE"]);
    expect(&mut with_go(&stage, "soak -n 1 go test", script), 1, &["1 run: data-race at lab.go:2"]);
    for args in ["test -o kept go test", "check kept", "check ran"] {
        let parts = ["2 errors; root cause: data-race at lab.go:2", "lab.go:1", "test `TestB` failed"];
        let text = expect(&mut with_go(&stage, args, script), 1, &parts);
        assert!(!text.contains("without a lock"), "{text}");
    }
    // Damage in another file does not hide the race.
    let damaged = fs::read_to_string(stage.path("a.jsonl")).unwrap().replacen('\n', "\n{\"ts\":\n", 1);
    fs::write(stage.path("kept/lab.7.pscope"), damaged).unwrap();
    expect(&mut stage.peerscope(&["check", "kept"]), 1, &["root cause: data-race at lab.go:2", "could not be read"]);

    // A peer is killed while it writes the report, and the test passes.
    write_trace(&stage, "a.jsonl", &[("TestA", "pass", &[])]);
    for length in [0, 19, 30, REPORT.find("Previous").unwrap()] {
        fs::write(stage.path("report"), &REPORT[..length]).unwrap();
        let script = script.replace("exit 1", "exit 0");
        expect(&mut with_go(&stage, "test go test", &script), 1, &["FAIL  TestA", "Go detected a data race"]);
    }
}

#[test]
fn cargo_results_are_read_from_the_output() {
    let stage = Stage::new();
    let event = |test| json!({"ts": 1, "test": test, "kind": "log", "msg": "hello"});
    let header = json!({"peerscope": 1, "unit": "ns"});
    fs::write(stage.path("a.jsonl"), format!("{header}\n{}\n{}\n{}\n", event("a"), event("b"), event("c"))).unwrap();
    let script = "record a.jsonl 1; printf 'test a ... ok\ntest b ... FAILED\nError: 7\n'; exit 101";
    expect(&mut with_go(&stage, "test go test", script), 1, &["ok    a\n", "FAIL  b\n", "?     c\n", "Error: 7"]);
}

#[test]
fn a_hang_is_reported_and_killed() {
    let stage = Stage::new();
    let mut command = stage.below("test", &["--stall", "300ms", "-o", "kept"], "deadlock");
    let text = expect(&mut command, 1, &["(deadlock, deadlock-cycle)", &marked("other"), "hung for 300ms"]);
    assert!(!text.contains("truncated"), "{text}");
}

#[test]
fn a_go_timeout_fails_the_unfinished_test() {
    let stage = Stage::new();
    expect(&mut stage.below("test", &["-o", "kept"], "times out like Go"), 1, &["FAIL  TestSlow", "time limit"]);
    expect(&mut stage.peerscope(&["check", "kept"]), 1, &["test `TestSlow` failed"]);
}

#[test]
fn an_interrupt_stops_the_command() {
    let stage = Stage::new();
    let running = Running::start(stage.below("test", &["-o", "kept"], "ticks forever"));
    eventually("an event", || peerscope_trace::read::read(&[stage.path("kept")]).ok().filter(|it| !it.0.is_empty()));
    running.send(libc::SIGINT);
    assert_eq!(running.ends().0, 130);
    assert!(!lives(process_of(&stage.files("kept")[0])));
}

#[test]
fn the_oldest_runs_are_removed_from_the_cache() {
    let stage = Stage::new();
    (1..=21).for_each(|run| fs::create_dir_all(stage.path(&format!("cache/test-runs/{run}"))).unwrap());
    expect(&mut with_go(&stage, "test false", ""), 1, &["test-runs/22/output.txt"]);
    assert!(!stage.path("cache/test-runs/1").exists() && stage.path("cache/test-runs/2").exists());
    let running = fs::File::open(stage.path("cache/test-runs/2")).unwrap();
    running.lock().unwrap();
    expect(&mut with_go(&stage, "test false", ""), 1, &["test-runs/23/output.txt"]);
    assert!(stage.path("cache/test-runs/2").exists());
}

#[test]
fn gaps_in_go_traces_do_not_suggest_rust_macros() {
    let stage = Stage::new();
    let events = r#"{"ts":1,"peer":0,"term":1,"kind":"role","role":"leader"}
{"ts":2,"peer":1,"term":1,"kind":"role","role":"follower"}
{"ts":3,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
{"ts":4,"kind":"process.end","how":"exit 0"}"#;
    for language in ["go", "rust"] {
        let header = json!({"peerscope": 1, "unit": "ns", "language": language});
        fs::write(stage.path("a.jsonl"), format!("{header}\n{events}\n")).unwrap();
        let text = expect(&mut stage.peerscope(&["check", "-v", "a.jsonl"]), 0, &["never record"]);
        assert_eq!(text.contains("log_append!"), language == "rust", "{text}");
    }
}

#[test]
fn many_go_processes_are_summarized_and_share_their_instrumentation() {
    let stage = Stage::new();
    fs::create_dir(stage.path("run")).unwrap();
    for peer in 0..10 {
        let header = json!({"peerscope": 1, "unit": "ns", "language": "go", "boot": "b", "monotonic_start": 5});
        let event = match peer {
            0 | 1 => json!({"ts": 1, "peer": peer, "term": 1, "kind": "role", "role": "leader"}),
            2 => json!({"ts": 1, "peer": peer, "term": 1, "kind": "commit", "index": 0}),
            3 => json!({"ts": 1, "peer": peer, "cluster": "kv", "kind": "log", "msg": "not Raft"}),
            _ => json!({"ts": 1, "peer": peer, "term": 1, "kind": "role", "role": "follower"}),
        };
        fs::write(stage.path(&format!("run/{peer}.jsonl")), format!("{header}\n{event}\n")).unwrap();
    }
    let text = expect(&mut stage.peerscope(&["check", "run"]), 1, &["10 files", "0.jsonl", "1.jsonl"]);
    assert!(!text.contains("9.jsonl"), "{text}");
    let text = expect(&mut stage.peerscope(&["check", "-v", "run"]), 1, &["9.jsonl", "peer 2 never records `term`"]);
    assert!(!text.contains("never record `commit`"), "{text}");
    expect(&mut stage.peerscope(&["log", "run"]), 0, &["10 files are truncated"]);
}

#[test]
fn a_process_that_the_tester_kills_is_checked_in_full() {
    let stage = Stage::new();
    let header = json!({"peerscope": 1, "unit": "ns", "language": "go", "boot": "b", "monotonic_start": 5});
    let write = |file: &str, events: &[serde_json::Value]| {
        let lines: Vec<_> = [&header].into_iter().chain(events).map(ToString::to_string).collect();
        fs::write(stage.path(file), lines.join("\n")).unwrap();
    };
    fs::create_dir(stage.path("run")).unwrap();
    let crash = json!({"ts": 5, "kind": "fault", "what": "crash", "peers": [0, 1, 2]});
    write("run/tester.jsonl", &[crash, json!({"ts": 99, "kind": "process.end", "how": "exit 0"})]);
    for (peer, role) in ["leader", "candidate", "candidate"].into_iter().enumerate() {
        let mut events = vec![
            json!({"ts": 1, "peer": peer, "task": 1, "kind": "peer.start", "how": "fresh", "members": [0, 1, 2]}),
            json!({"ts": 2, "peer": peer, "task": 1, "term": 1, "kind": "vote", "for": peer}),
            json!({"ts": 3, "peer": peer, "task": 1, "term": 1, "kind": "role", "role": role}),
        ];
        events.extend((10..20).map(|ts| json!({"ts": ts, "peer": peer, "task": 1, "kind": "sleep", "for": 1})));
        write(&format!("run/{peer}.jsonl"), &events);
    }
    let text = expect(&mut stage.peerscope(&["check", "run"]), 1, &["[leader-without-majority/1]"]);
    assert!(!text.contains("[task-outlives-kill"), "{text}");
}

//! `print` and `lines` on Rust tests.

use serde_json::Value;

use super::builds::Project;
use super::{Done, marked, shell};

const LIBRARY: &str = include_str!("questions/lib.rs");

/// The project of `questions/`, with a failed run in the folder `run`.
fn failed_project(edition: &str) -> Project {
    let manifest = format!("[workspace]\n[package]\nname = 'asked'\nedition = '{edition}'\n[lib]\ndoctest = false");
    let project = Project::new(&[
        ("Cargo.toml", manifest.as_bytes()),
        ("src/lib.rs", LIBRARY.as_bytes()),
        ("src/constant.rs", b"pub const fn one() -> u32 { 1 }"),
        ("src/unused.rs", b"fn unused() {}"),
        ("tests/test.rs", include_bytes!("questions/test.rs")),
    ]);
    project.run("peerscope test --simulate --seed 1 -o run -- cargo test --test test").expect(1, &["FAIL  fails"]);
    project
}

/// The "file:line" whose comment ends with this word.
fn line(name: &str) -> String {
    let is_named = |line: &str| line.split_once(" // ").is_some_and(|(_, comment)| comment.ends_with(name));
    format!("src/lib.rs:{}", 1 + LIBRARY.lines().position(is_named).unwrap())
}

/// The answer in the output of a command with `--format json`. The replay must have had the events of the run.
#[track_caller]
fn answer(done: Done) -> Value {
    let done = done.expect(0, &[]);
    let answer: Value = serde_json::from_str(done.text.lines().find(|line| line.starts_with('{')).unwrap()).unwrap();
    assert!(!answer["notes"].to_string().contains("differs"), "{}", answer["notes"]);
    answer
}

/// Each execution as its outcome and its values.
fn rows(answer: &Value) -> Vec<String> {
    let row = |execution: &Value| {
        let mut parts = Vec::from_iter(execution["outcome"].as_bool().map(|outcome| outcome.to_string()));
        for value in execution["values"].as_array().unwrap() {
            parts.push(format!("{}={}", value["name"].as_str().unwrap(), value["text"].as_str().unwrap()));
        }
        parts.join(" ")
    };
    answer["executions"].as_array().unwrap().iter().map(row).collect()
}

fn check_counts(edition: &str) {
    let project = failed_project(edition);
    let answer = answer(project.run("peerscope lines run src/lib.rs --format json"));
    let mut checked = 0;
    for line in answer["lines"].as_array().unwrap() {
        let Some((_, comment)) = line["source"].as_str().unwrap().split_once(" // ") else { continue };
        let expected = match comment.split(' ').next().unwrap() {
            "none" => Value::Null,
            word => match word.parse::<u64>() {
                Ok(count) => vec![count].into(),
                Err(_) => continue,
            },
        };
        assert_eq!(line["counts"], expected, "{line}");
        checked += 1;
    }
    assert!(checked > 25, "only {checked} lines were checked");
    let notes = answer["notes"].to_string();
    assert!(notes.contains("(`limit`), because it is a `const fn`"), "{notes}");
    assert!(notes.contains("(`unusual`), because Peerscope's edited copy does not compile (error"), "{notes}");

    project.run("peerscope lines run").expect(0, &["Store::apply", "fails"]);
    project.run("peerscope lines run src/unused.rs").expect(2, &["the test was not compiled from it"]);
    // Cargo's own build is still fresh, and has no edits.
    let again = "peerscope test --simulate --seed 1 -o \"$OUT\" -- cargo test --test test";
    let changed = "find src tests target/peerscope-simulate/*/debug/deps -type f -newer run/output.txt";
    project.run(&format!("{again} >/dev/null 2>&1; test -z \"$({changed})\"")).expect(0, &[]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn each_line_has_its_count_or_none() {
    check_counts("2021");
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn the_counts_are_the_same_in_other_editions() {
    check_counts("2018");
    check_counts("2024");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_line_shows_its_operands_and_its_outcome() {
    let project = failed_project("2021");
    let lines = ["condition", "second", "guard", "arm", "otherwise", "late", "careless", "long"].map(line).join(" ");
    let expected = [
        "false entry.value=1",
        r#"false self.data={} entry.key="k""#,
        "false entry.value=2",
        r#"true self.data={"k": 1} entry.key="k""#,
        "false length=2",
        "length=2",
        "true entry.value=3",
        "false last=0 round=0",
        "false last=1 round=0",
        "late=<Vec<Opaque>>",
        "careless=Careless(8)",
        "careless=<would block>",
        &format!("long=\"{}…", "é".repeat(99)),
    ];
    assert_eq!(rows(&answer(project.run(&format!("peerscope print run {lines} --format json")))), expected);
    project.run("peerscope print run constant.rs:1").expect(2, &["no recorded statement", "it is a `const fn`"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn no_expression_changes_the_run() {
    let project = failed_project("2021");
    let print = |place: &str, expressions: &str| {
        project.run(&format!("peerscope print run {} {expressions} --format json", line(place)))
    };
    let cases = [
        ("guard.log[0].value", "<panicked: index out of bounds: the len is 0 but the index is 0>"),
        ("guard.log.pop()", "None"),
        ("guard", "Store { data: {}, log: [] }"),
        ("store.lock().is_ok()", "<would block>"),
        ("HashMap::from([(1, 2)])", "{1: 2}"),
        ("std::time::Instant::now().elapsed()", "0ns"),
        ("std::fs::write(\"written\", \"\")", "<needs a system call>"),
        ("\"x\".repeat(20_000)", &format!("\"{}…", "x".repeat((16 << 10) - 1))),
    ];
    let answer = answer(print("locked", &cases.map(|(expression, _)| format!("'{expression}'")).join(" ")));
    assert_eq!(rows(&answer)[0], cases.map(|(expression, value)| format!("{expression}={value}")).join(" "));
    assert!(rows(&answer)[2].starts_with("guard.log[0].value=1 "));
    assert!(answer["notes"].to_string().contains("truncated after 16384 bytes"));
    project.run("test ! -e written").expect(0, &[]);

    // The line has acquired its lock, although the scheduler records that only later.
    let first = &answer["executions"][0];
    let events = project.run("peerscope convert run/*.pscope - | grep '\"ts\"'").expect(0, &[]);
    let before = events.text.lines().nth(first["after"].as_u64().unwrap() as usize).unwrap();
    let before: Value = serde_json::from_str(before).unwrap();
    assert!(before.to_string().contains("lock.acquire"), "{before}");
    assert_eq!(before["task"].to_string().trim_matches('"'), first["task"].to_string());

    assert_eq!(rows(&self::answer(print("rounds", "round last"))), ["round=0 last=0", "round=0 last=1"]);
    let node = "Node { roles: [Follower, Leader { next: [Opaque] }], shy: shy, callback: <Box<dyn Fn()>> }";
    let shapes = self::answer(print("shapes", "'node.lock().unwrap()' 'Pair(&1, Opaque)'"));
    assert_eq!(rows(&shapes), [format!("node.lock().unwrap()={node} Pair(&1, Opaque)=Pair(1, Opaque)")]);
    print("locked", "guard.logg").expect(2, &["error[E0609]: no field `logg`", "a field with a similar name exists"]);
    print("locked", "'guard.log)'").expect(2, &["invalid expression `guard.log)`"]);
}

#[test]
#[ignore = "builds tokio"]
fn the_branches_of_a_select_have_their_async_tasks() {
    let run = "peerscope test -o \"$OUT\" --simulate --seed 1 -- cargo test --features libraries --test questions";
    let lines = ["the addition", "the timeout"].map(|comment| marked("tests/questions.rs", comment)).join(" ");
    let answer = answer(shell(&format!("{run} && peerscope print \"$OUT\" {lines} --format json"), &[]));
    assert_eq!(rows(&answer), ["sum=0 number=1", "sum=1 number=1", "sum=2 number=10", "sum=12 number=10", "", ""]);
    let tasks = Vec::from_iter(answer["executions"].as_array().unwrap().iter().map(|it| it["task"].as_u64().unwrap()));
    let [first, second] = [tasks[0], tasks[2]];
    assert!(first != second && tasks == [first, first, second, second, first, second], "{tasks:?}");
}

/// Checks that the only value of each execution is the number of its peer, and that there are several.
#[track_caller]
pub(super) fn check_peers(done: Done) {
    let answer = answer(done);
    let executions = answer["executions"].as_array().unwrap();
    assert!(executions.iter().all(|it| it["peer"] == it["values"][0]["text"]), "{answer}");
    assert!(executions.iter().any(|it| it["peer"] != executions[0]["peer"]), "{answer}");
}

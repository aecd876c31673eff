//! Compiles typical mistakes with the macros. Each must give one short error that names the remedy.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

/// The most lines that the compiler may print for a mistake.
const MOST_LINES: usize = 30;

/// What each mistake can refer to.
const SETTING: &str = "
#![allow(unused)]
use peerscope::*;
#[derive(Debug)] struct Request { term: u64 }
struct Raft { me: usize, term: u64, vote: Option<usize> }
fn main() {}
";

/// A statement, and a part of its error.
const MISTAKES: &[(&str, &str)] = &[
    (r#"role!("leader", 3)"#, "expected the peer first, as in `role!(peerscope::Current, \"leader\", term)`"),
    (r#"role!(raft.me, "leader", 3)"#, "pass a `Peer`, or `peerscope::Current`"),
    ("vote!(raft.me, 2)", "pass a `Peer`, or `peerscope::Current`"),
    ("term!(raft.me, 2)", "pass a `Peer`, or `peerscope::Current`"),
    ("commit!(5)", "expected `commit!(peer, index)`"),
    (r#"invariant!(raft.term > 0, "has a term")"#, "expected `invariant!(\"name\", condition, values...)`"),
    (r#"rpc_send!(Current, 1, "Vote", 2, term = 3)"#, "write `msg_term`"),
    (r#"rpc_send!(Current, 1, "Vote", 2, txn = 3)"#, "your own fields follow a semicolon"),
    (r#"rpc_send!(Current, 1, "Vote", 2, "msg_term": 3)"#, "name = value"),
    (r#"commit!(Current, 5; "shard": 2)"#, "name = value"),
    (r#"event!(Current, "2pc.decide" { "txn": 7 })"#, "expected `event!(peer, \"topic.name\", name = value, ...)`"),
    ("sent!(&request)", "expected `sent!(to, &message)`"),
    ("sent!(1, &raft)", "derive `Debug`"),
    ("call!(1, &request)", "expected `call!(to, &request, send(request))`"),
    ("call!(1, &request, async { 7 })", "write its `.await` inside the macro"),
    ("raft_state!(Raft as r { term: r.term, voted_for: r.vote })", "has no key `voted_for`; write `vote`"),
    ("raft_state!(Raft as r { term: r.term, leader: 1 })", "its keys are me, peers, term"),
    ("raft_state!(Raft as r { vote: r.vote })", "add `term: r.term`"),
    ("raft_state!(Raft as r { term = r.term })", "write each key as `term: r.term`"),
    ("raft_state!(Raft { term: 1 })", "name a variable for the state"),
];

/// Checks a package with one program for each mistake. Returns each error with the name of its program.
fn errors() -> Vec<(String, String)> {
    let package = Path::new(env!("CARGO_TARGET_TMPDIR")).join("mistakes");
    let programs = package.join("src/bin");
    let _ = fs::remove_dir_all(&programs);
    fs::create_dir_all(&programs).expect("the folder of tests is writable");
    let recorder = env!("CARGO_MANIFEST_DIR");
    let manifest = format!(
        "[package]\nname = 'mistakes'\nedition = '2024'\n[workspace]\n[dependencies]\npeerscope.path = '{recorder}'\n"
    );
    fs::write(package.join("Cargo.toml"), manifest).expect("the manifest");
    fs::copy(Path::new(recorder).join("../Cargo.lock"), package.join("Cargo.lock")).expect("the workspace's versions");
    for (number, (mistake, _)) in MISTAKES.iter().enumerate() {
        let program = format!("{SETTING}fn mistake(raft: &Raft, request: Request) {{\n    {mistake};\n}}\n");
        fs::write(programs.join(format!("m{number}.rs")), program).expect("the program");
    }

    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["check", "--offline", "--bins", "--keep-going", "--message-format", "json", "--target-dir", "target"]);
    let output = cargo.current_dir(&package).output().expect("Cargo starts");
    let messages = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>();
    let errors =
        messages.map(|line| line.expect("Cargo writes JSON")).filter(|line| line["message"]["level"] == "error");
    let text = |value: &Value| value.as_str().expect("a string").to_owned();
    errors.map(|error| (text(&error["target"]["name"]), text(&error["message"]["rendered"]))).collect()
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_typical_mistake_gives_one_short_error_with_its_remedy() {
    let errors = errors();
    let mut unhelpful = Vec::new();
    for (number, (mistake, remedy)) in MISTAKES.iter().enumerate() {
        let own = errors.iter().filter(|(program, _)| *program == format!("m{number}"));
        let own = Vec::from_iter(own.map(|(_, error)| error.as_str()));
        let is_helpful = matches!(own[..], [error] if error.contains(remedy) && error.lines().count() <= MOST_LINES);
        if !is_helpful {
            unhelpful.push(format!("{mistake} gives {} errors:\n{}", own.len(), own.concat()));
        }
    }
    assert!(unhelpful.is_empty(), "{}", unhelpful.join("\n"));
}

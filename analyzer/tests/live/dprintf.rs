//! Tests `dprintf!` in programs that are compiled for the purpose: with random formats, and with typical mistakes.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use peerscope_format::escape::escape;
use peerscope_test_support::{campaign_size, seeded};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

use crate::common::Stage;

/// Writes a package called `name` with this `main.rs`, and returns a command of Cargo for it. All share one build.
fn cargo(stage: &Stage, name: &str, main: &str, arguments: &[&str]) -> Command {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let manifest = format!(
        r#"
        [workspace]
        [package]
        name = "{name}"
        edition = "2024"
        [dependencies]
        peerscope.path = {recorder:?}
        tracing = {{ version = "0.1", default-features = false, features = ["std"] }}
        tracing-subscriber = {{ version = "0.3", default-features = false, features = ["registry"] }}
        [profile.dev]
        debug = false
        incremental = false
        "#,
        recorder = root.join("trace-macros"),
    );
    fs::create_dir(stage.path("src")).unwrap();
    fs::write(stage.path("src/main.rs"), main).unwrap();
    fs::write(stage.path("Cargo.toml"), manifest).unwrap();
    fs::copy(root.join("Cargo.lock"), stage.path("Cargo.lock")).unwrap();
    let mut command = Command::new(env!("CARGO"));
    command.args(arguments).args(["--quiet", "--offline", "--color=never"]).current_dir(stage.folder.path());
    command.env("CARGO_TARGET_DIR", Path::new(env!("CARGO_TARGET_TMPDIR")).join("dprintf"));
    command
}

fn texts(output: &Output) -> (String, String) {
    (String::from_utf8_lossy(&output.stdout).into_owned(), String::from_utf8_lossy(&output.stderr).into_owned())
}

/// The start of a program whose `same!` writes two lines to stdout: the text of `format!`, and a subscriber's.
const COMPARISON: &str = r#"
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

#[derive(Debug)]
#[allow(dead_code)]
struct Vote { term: u64, to: Option<&'static str> }

struct Messages;

impl<S: tracing::Subscriber> Layer<S> for Messages {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        event.record(&mut |field: &tracing::field::Field, value: &dyn std::fmt::Debug| {
            if field.name() == "message" {
                print!("{value:?}\u{1e}");
            }
        });
    }
}

macro_rules! same {
    ($($arguments:tt)*) => {
        print!("{}\u{1e}", format!($($arguments)*));
        peerscope::dprintf!($($arguments)*);
    };
}

fn main() {
    tracing::subscriber::set_global_default(tracing_subscriber::registry().with(Messages)).unwrap();
"#;

/// The source of a value, and the formatting traits that it has.
fn value() -> impl Strategy<Value = (String, &'static [&'static str])> {
    const PLAIN: &[&str] = &["", "?"];
    const INTEGER: &[&str] = &["", "", "?", "?", "x", "X", "o", "b", "e", "x?"];
    const FLOAT: &[&str] = &["", "", "?", "?", "e"];
    let text = || r#"[a-c {}%"'\\:\n\té🦀]{0,8}"#;
    let odd_floats = select(&[0.0, -0.0, 1.0, -2.5, 1e21, 1e-7, f64::NAN, f64::INFINITY, f64::NEG_INFINITY]);
    prop_oneof![
        any::<u64>().prop_map(|number| (format!("{number}_u64"), INTEGER)),
        any::<i8>().prop_map(|number| (format!("{number}_i8"), INTEGER)),
        any::<i128>().prop_map(|number| (format!("{number}_i128"), INTEGER)),
        odd_floats.prop_map(|number| (format!("f64::from_bits({})", number.to_bits()), FLOAT)),
        (-1e4..1e4_f64).prop_map(|number| (format!("{number:?}_f64"), FLOAT)),
        (-1e4..1e4_f32).prop_map(|number| (format!("{number:?}_f32"), FLOAT)),
        any::<bool>().prop_map(|flag| (flag.to_string(), PLAIN)),
        select(&['a', '{', '\n', 'é']).prop_map(|letter| (format!("{letter:?}"), PLAIN)),
        text().prop_map(|text| (format!("{text:?}"), PLAIN)),
        text().prop_map(|text| (format!("String::from({text:?})"), PLAIN)),
        text().prop_map(|text| (format!("Vote {{ term: 1, to: Some({text:?}) }}"), &["?"][..])),
    ]
}

/// Some text that ends with a placeholder, and the source of its value.
fn piece() -> impl Strategy<Value = (String, String)> {
    let text = r"([a-c %:]|\{\{|\}\}|\{\{0\}\}){0,3}";
    let format = r"([ *:0xé}]?[<^>])?[+-]?#?0?([1-9]|1[0-9])?(|||\.[0-3])";
    (text, format, value(), any::<prop::sample::Index>()).prop_map(|(text, format, (value, traits), choice)| {
        (format!("{text}{{:{format}{}}}", choice.get(traits)), value)
    })
}

/// The arguments of a call. A line with more than twelve values is recorded in another way.
fn call() -> impl Strategy<Value = String> {
    let pieces = |count| prop::collection::vec(piece(), count);
    prop_oneof![30 => pieces(1..5), 1 => pieces(13..14)].prop_map(|pieces| {
        let (template, values): (String, Vec<String>) = pieces.into_iter().unzip();
        // A reader drops a line end at the end of a message.
        format!("{:?}, {}", format!("[{template}]"), values.join(", "))
    })
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_line_reads_as_format_gives_it_live_recorded_and_through_a_subscriber() {
    let mut runner = TestRunner::new(seeded());
    let mut calls = Vec::from_iter((0..campaign_size(1000)).map(|_| call().new_tree(&mut runner).unwrap().current()));
    calls.push(r#""<{:>210}>", 1"#.to_owned());
    // The compiler is slow with one long function.
    let body = String::from_iter(calls.iter().map(|call| format!("{{ fn line() {{ same!({call}); }} line(); }}\n")));
    let stage = Stage::new();
    let mut run = cargo(&stage, "formats", &format!("{COMPARISON}{body}}}"), &["run"]);
    let output = run.env("PEERSCOPE_LOG", "1").env("PEERSCOPE_TRACE", "run.pscope").output().unwrap();
    let (stdout, live) = texts(&output);
    assert!(output.status.success(), "{live}");
    let (recorded, _) = texts(&stage.peerscope(&["log", "run.pscope", "--prints"]).output().unwrap());

    let messages =
        |rows: &str| Vec::from_iter(rows.lines().filter_map(|row| Some(row.split_once("DEBUG ")?.1.to_owned())));
    let (live, recorded) = (messages(&live), messages(&recorded));
    let written = Vec::from_iter(stdout.split_terminator('\u{1e}'));
    assert_eq!([live.len(), recorded.len(), written.len() / 2], [calls.len(); 3]);
    for (place, call) in calls.iter().enumerate() {
        let (expected, of_subscriber) = (written[2 * place], written[2 * place + 1]);
        assert_eq!(of_subscriber, expected, "through a subscriber: {call}");
        assert_eq!(live[place], escape(expected), "live: {call}");
        assert_eq!(recorded[place], escape(expected), "recorded: {call}");
    }
}

/// The arguments of a call, and a part of its only error.
const MISTAKES: [(&str, &str); 15] = [
    (r#"election, "starts""#, "write `&election` if this is the peer, or else `topic: election`"),
    (r#"warn, "late""#, "write `level: warn`"),
    (r#"level: loud, "late""#, "the level must be one of error, warn, info, debug, trace"),
    (r#""late", level: warn"#, "`level:` must come before the template"),
    (r#"topic: "vote", "asks""#, "a topic is one word without quotes"),
    (r#"vote, self.me, "asks""#, "a topic is one word without quotes, after the peer"),
    (r#"self.me, vote, self.term, "asks""#, "only a peer and a topic may come before the template"),
    (r#""asks", "term": 3"#, "write a field as `term = value`"),
    ("self.me, text", "a line needs a string literal as its template"),
    (r#""in term %d", self.term"#, "this value has no placeholder; add `{}` to the template"),
    (r#""{} of {}", 1"#, "the template has more placeholders than values"),
    (r#""in term {self.term}""#, "write `{}`, and pass `self.term` after the template"),
    (r#"self, "asks""#, "`&Raft` does not name a peer: declare it with `raft_state!`"),
    (r#""has {}", vec![1]"#, "doesn't implement `std::fmt::Display`"),
    (r#""", a=1, b=1, c=1, d=1, e=1, f=1, g=1, h=1, i=1, j=1, k=1, l=1, m=1"#, "too many fields"),
];

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_mistake_gets_one_error_with_the_remedy() {
    let method = |(place, (call, _))| format!("fn method_{place}(&self) {{ peerscope::dprintf!({call}); }}\n");
    let methods = String::from_iter(MISTAKES.into_iter().enumerate().map(method));
    let main =
        format!("#[derive(Debug)] struct Raft {{ me: usize, term: u64 }} impl Raft {{\n{methods}}} fn main() {{}}");
    let stage = Stage::new();
    let (_, errors) = texts(&cargo(&stage, "mistakes", &main, &["build", "--message-format=short"]).output().unwrap());
    for (place, (call, remedy)) in MISTAKES.into_iter().enumerate() {
        let start = format!("src/main.rs:{}:", place + 2);
        let of_call = Vec::from_iter(errors.lines().filter(|line| line.starts_with(&start)));
        assert!(matches!(of_call[..], [only] if only.contains(remedy)), "{call}: {of_call:#?}\n{errors}");
    }
}

//! Runs the `peerscope-viewer` executable, and tests its help, its error messages, its exit status, and that
//! screenshots need no display.

use std::ffi::OsStr;
use std::fs;
use std::process::{Command, Output};

use super::common::{COMMIT, Folder, TWO_LEADERS};

fn viewer<S: AsRef<OsStr>>(args: &[S]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_peerscope-viewer"));
    command.args(args).env_remove("DISPLAY").env_remove("WAYLAND_DISPLAY").env_remove("WAYLAND_SOCKET");
    command.output().expect("the viewer starts")
}

fn assert_refused(output: &Output, expected_parts: &[&str]) {
    let err = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{err}");
    assert!(output.stdout.is_empty());
    assert_eq!(err.lines().count(), 1, "{err}");
    assert!(err.starts_with("peerscope-viewer: "), "{err}");
    for part in expected_parts {
        assert!(err.contains(part), "{part}: {err}");
    }
}

#[test]
fn help_and_version_go_to_stdout() {
    for help in ["--help", "-h"] {
        let output = viewer(&[help]);
        assert_eq!(output.status.code(), Some(0));
        let text = String::from_utf8(output.stdout).expect("the help is UTF-8");
        for part in ["Usage: peerscope-viewer", "finding:ID", "--screenshot", "Next finding"] {
            assert!(text.contains(part), "{part}: {text}");
        }
        assert!(text.lines().all(|line| line.chars().count() <= 120), "{text}");
    }
    let version = viewer(&["--version"]);
    assert_eq!(version.stdout, format!("peerscope-viewer {}\n", env!("CARGO_PKG_VERSION")).as_bytes());
}

#[test]
fn bad_arguments_give_a_one_line_error() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS).display().to_string();
    let nowhere = folder.path("nowhere.pscope").display().to_string();
    assert_refused(&viewer(&["--folow"]), &["--follow"]);
    assert_refused(&viewer(&["--frobnicate"]), &["--frobnicate", "see --help"]);
    assert_refused(&viewer(&["--\u{1b}[2J\nmore"]), &["see --help"]);
    assert_refused(&viewer(&[&trace, "--at", "noon"]), &["invalid position `noon`", "see --help"]);
    assert_refused(&viewer(&[&trace, "--screenshot", "x.png", "--size", "0x0"]), &["invalid size `0x0`"]);
    assert_refused(&viewer(&[nowhere.as_str()]), &["nowhere.pscope"]);
    assert_refused(&viewer(&[&nowhere, "--screenshot", "x.png"]), &["nowhere.pscope"]);
}

#[test]
fn two_runs_are_drawn_side_by_side_from_where_they_part() {
    let folder = Folder::new();
    let path = |name: &str| folder.path(name).display().to_string();
    folder.file("bad.jsonl", COMMIT);
    folder.file("good.jsonl", COMMIT.replace("false", "true"));
    let output = viewer(&["--compare", &path("good.jsonl"), &path("bad.jsonl"), "--svg", &path("both.svg")]);
    assert!(output.status.success(), "{output:?}");
    let drawing = fs::read_to_string(path("both.svg")).expect("it was written");
    for part in ["Failing run", "Passing run", "The runs part at step 1 of peer 3."] {
        assert!(drawing.contains(part), "{part}");
    }
    let missing = viewer(&["--compare", &path("gone.jsonl"), &path("bad.jsonl"), "--svg", &path("both.svg")]);
    assert_refused(&missing, &["gone.jsonl"]);
}

#[test]
fn missing_display_gives_a_one_line_error() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS).display().to_string();
    if cfg!(all(unix, not(target_os = "macos"))) {
        assert_refused(&viewer(&[trace]), &["no display", "--screenshot FILE.png"]);
        assert_refused(&viewer::<&str>(&[]), &["no display"]);
        let mut command = Command::new(env!("CARGO_BIN_EXE_peerscope-viewer"));
        command.env("DISPLAY", ":4711").env_remove("WAYLAND_DISPLAY").env_remove("WAYLAND_SOCKET");
        let output = command.output().expect("the viewer starts");
        assert_refused(&output, &["no display: DISPLAY=:4711 cannot be reached", "--screenshot FILE.png"]);
    }
}

#[test]
fn screenshot_needs_no_display_and_is_deterministic() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS).display().to_string();
    let draw = |name: &str, more: &[&str]| {
        let file = folder.path(name);
        let picture = file.display().to_string();
        let mut args = vec![trace.as_str(), "--screenshot", &picture, "--size", "900x500"];
        args.extend(more);
        let output = viewer(&args);
        assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
        assert!(output.stdout.is_empty() && output.stderr.is_empty());
        fs::read(file).expect("the picture is there")
    };
    let first = draw("one.png", &[]);
    assert_eq!(&first[..8], b"\x89PNG\r\n\x1a\n");
    assert_eq!((&first[16..20], &first[20..24]), (&900_u32.to_be_bytes()[..], &500_u32.to_be_bytes()[..]));
    assert!(first == draw("two.png", &[]), "the same arguments gave different bytes");
    assert!(first != draw("light.png", &["--light"]), "the theme has no effect");
    assert!(first != draw("finding.png", &["--at", "finding:self-deadlock/1"]), "the position has no effect");
}

#[test]
fn screenshot_with_a_bad_finding_trace_or_path_is_refused() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS).display().to_string();
    let picture = folder.path("p.png").display().to_string();
    let noise = folder.file("noise.pscope", "noise").display().to_string();
    let at = ["--at", "finding:two-leaders/7"];
    assert_refused(&viewer(&[&trace, "--screenshot", &picture, at[0], at[1]]), &["self-deadlock/1"]);
    assert_refused(&viewer(&[&noise, "--screenshot", &picture]), &["noise.pscope"]);
    assert_refused(&viewer(&[trace.as_str(), "--screenshot", "/nowhere/p.png"]), &["/nowhere/p.png"]);
}

#[test]
fn options_choose_the_rules_the_filter_and_the_view() {
    let folder = Folder::new();
    let rule = "[[rule]]\nname = 'one-decision'\neach = 'kind:2pc.decide'\nper = ['txn']\nsame = 'commit'\n";
    let files = [("lab.jsonl", COMMIT), ("rules.toml", rule), ("bad.toml", "[[rule"), ("out.svg", "")];
    let [trace, rules, bad, svg] = files.map(|(name, text)| folder.file(name, text).display().to_string());
    let draw = |options: &[&str]| {
        assert!(viewer(&[&[&*trace, "--svg", &svg], options].concat()).status.success());
        fs::read_to_string(&svg).expect("a screenshot")
    };
    assert!(draw(&["--settings", &rules]).contains("one-decision/1"));
    let log = draw(&["--settings", "none", "--view", "log", "--where", "-topic:timer"]);
    assert!(log.contains("begins 7") && !log.contains("expired"));
    assert_refused(&viewer(&[&trace, "--svg", &svg, "--settings", &bad]), &["bad.toml"]);
}

//! End-to-end tests of the `peerscope` command line: argument errors, help, completions, man pages and `explain`.

use super::common::{CLEAN, Folder, TWO_LEADERS, commands, peerscope, peerscope_in};

#[test]
fn an_unknown_option_is_not_suggested_as_the_command_to_run() {
    let run = peerscope(&["test", "--simulat", "--", "go", "test"]);
    assert_eq!(run.status, 2);
    assert!(run.err.contains("'--simulate'") && !run.err.contains("as a value"), "{}", run.err);
}

#[test]
fn unusable_arguments_are_reported_on_stderr_with_a_hint() {
    let folder = Folder::new();
    let trace = folder.file("run.jsonl", CLEAN);
    for (args, expected) in [
        (&[][..], "Usage: peerscope"),
        (&["frobnicate"], "subcommand 'frobnicate'"),
        (&["check", &trace, "--frobnicate"], "--frobnicate"),
        (&["check", &trace, "--format", "xml"], "possible values: text, json"),
        (&["check", &trace, "--only", "no-such"], "detector `no-such`"),
        (&["check", &trace, "--deny", "info"], "--deny warning"),
        (&["check", &trace, "--format"], "a value is required"),
        (&["check", &trace, "--only", "self-deadlock", "--skip", "self-deadlock"], "leave no detector"),
        (&["help", "no-such"], "subcommand 'no-such'"),
        (&["log", &trace, "--around", "noon"], "expected an event number"),
        (&["log", &trace, "--around", "4"], "no event 4"),
        (&["explain", "no-such"], "detector `no-such`"),
        (&["stuck", &trace, "--at", "noon"], "invalid value 'noon'"),
        (&["stuck", &trace, "--at", "event:99"], "99"),
        (&["stuck", "--follow", &trace, &trace], "--follow takes one"),
        (&["stuck", "--follow", &trace, "--at", "event:0"], "cannot be used with"),
        (&["log", "--follow", &trace, "--around", "0"], "cannot be used with"),
        (&["log", &trace, "--term", "x"], "invalid value 'x'"),
        (&["convert", &trace], "<OUT>"),
        (&["convert", &trace, "out.xml"], ".jsonl or .pscope"),
        (&["\x1b[2J"], "\\u{1b}[2J"),
        (&["check", &trace, "--a\nb"], "'--a\\nb'"),
        (&["check", &trace, "--only", "a\x1b[2J\nb"], "`a\\u{1b}[2J\\nb`"),
        (&["check", &trace, "--only", ","], "one or more names"),
        (&["explain", "raft", "--example"], "is a family"),
    ] {
        let run = peerscope(args);
        assert_eq!(run.status, 2, "{args:?}");
        assert_eq!(run.out, "", "{args:?}: stdout is data");
        assert!(run.err.contains(expected) && run.err.contains("--help"), "{args:?}: {}", run.err);
    }
}

#[test]
fn help_and_version_go_to_stdout() {
    for command in commands().iter().map(String::as_str) {
        let one = peerscope(&[command, "--help"]);
        assert_eq!(one.status, 0, "{command}");
        assert!(one.out.contains(&format!("Usage: peerscope {command}")), "{}", one.out);
        let (_, examples) = one.out.split_once("Examples:").expect("examples");
        assert!(examples.contains(&format!("peerscope {command}")), "{examples}");
        assert!(one.out.lines().all(|line| line.chars().count() <= 100), "{}", one.out);
        assert_eq!(peerscope(&["help", command]).out, one.out);
        let checks = ["check", "test", "search", "soak", "confirm"].contains(&command);
        assert_eq!(one.out.contains("--predict"), checks, "only a check predicts: {}", one.out);
    }
    let version = peerscope(&["--version"]);
    assert_eq!((version.status, version.out), (0, format!("peerscope {}\n", env!("PEERSCOPE_VERSION"))));
    assert!(env!("PEERSCOPE_VERSION").starts_with(env!("CARGO_PKG_VERSION")));
}

#[test]
fn equivalent_spellings_give_the_same_output() {
    let folder = Folder::new();
    folder.file("t.jsonl", TWO_LEADERS);
    let run = |line: &str| peerscope_in(folder.0.path(), &line.split(' ').collect::<Vec<_>>());
    for (status, one, other) in [
        (1, "check t.jsonl -v --only raft,locks", "check --only=raft, --verbose t.jsonl -v --only locks"),
        (1, "check t.jsonl --format json", "check --format text --format=json -- t.jsonl"),
        (0, "check t.jsonl --skip raft --deny warning", "check t.jsonl --deny warnings --skip raft"),
        (0, "log t.jsonl --peer=-1,0,2", "log t.jsonl --peer -1 --peer 0 --peer 2"),
        (1, "check t.jsonl", "-- check t.jsonl"),
        (0, "help", "help --help"),
        (0, "help check", "help check t.jsonl"),
        (0, "log t.jsonl --around 1", "log t.jsonl --around #16 --around event:1"),
    ] {
        let (first, second) = (run(one), run(other));
        assert_eq!((first.status, second.status, first.out), (status, status, second.out), "{other}: {}", second.err);
    }
}

#[cfg(unix)]
#[test]
fn options_after_the_program_belong_to_it() {
    let folder = Folder::new();
    let run = peerscope_in(folder.0.path(), &["run", "echo", "--color", "x", "--", "--help", "-o"]);
    assert_eq!((run.status, &*run.out), (0, "--color x -- --help -o\n"));
    assert_eq!(peerscope(&["--color", "never", "run"]).status, 125);
    assert_eq!(peerscope(&["no-such", "run"]).status, 2);
}

#[test]
fn color_can_be_forced_before_or_after_the_command() {
    for (line, colored) in [
        ("--color always explain", true),
        ("explain --color=always", true),
        ("check --help --color always", true),
        ("explain --color always --color never", false),
        ("explain", false),
    ] {
        let run = peerscope(&line.split(' ').collect::<Vec<_>>());
        assert_eq!((run.status, run.out.contains('\x1b')), (0, colored), "{line}");
    }
}

#[test]
fn completions_and_man_pages_are_generated() {
    for shell in ["bash", "zsh", "fish"] {
        let script = peerscope(&["completions", shell]).out;
        assert!(["source-root", "double-vote", "raft/election"].iter().all(|word| script.contains(word)), "{shell}");
    }
    assert!(peerscope(&["man"]).out.contains(".TH peerscope 1"));
    let folder = Folder::new();
    assert_eq!(peerscope(&["man", &folder.path("man1")]).status, 0);
    for command in commands() {
        let page = std::fs::read_to_string(folder.path(&format!("man1/peerscope-{command}.1"))).expect("a page");
        assert!(page.contains(".SH SYNOPSIS") && page.contains("Examples:"), "{page}");
    }
}

#[test]
fn explain_lists_all_detectors_and_describes_each() {
    let all = peerscope(&["explain"]);
    assert_eq!(all.status, 0);
    for line in all.out.lines() {
        let name = line.split(' ').next().expect("a name");
        let one = peerscope(&["explain", name]);
        assert_eq!(one.status, 0);
        for heading in ["What it is", "Why it matters", "Example", "How to fix"] {
            assert!(one.out.contains(heading), "{name}: {heading}");
        }
        assert_eq!(peerscope(&["explain", &format!("{name}/3")]).out, one.out);
    }
}

#[test]
#[cfg(unix)]
fn without_an_argument_a_command_reads_the_latest_run_of_its_project() {
    let folder = Folder::new();
    folder.file("go.mod", "");
    folder.file("clean.jsonl", CLEAN);
    folder.file("7", TWO_LEADERS);
    let run = |line: &str| peerscope_in(folder.0.path(), &Vec::from_iter(line.split(' ')));
    assert!(run("check").err.contains("has no run yet"));
    assert!(run("check 8").err.contains("has no bug 8"));
    assert_eq!(run("check 7").status, 1, "a file hides the bug with its number");

    assert_eq!(run("run -o first -- cp 7 first/a.jsonl").status, 0);
    assert_eq!(run("check").status, 1);
    assert_eq!(run("run -o second -- cp clean.jsonl second").status, 0);
    for line in ["check", "log", "stuck", "stats", "info", "export", "convert -", "follow 5"] {
        let done = run(line);
        let note = done.err.lines().find(|line| line.contains("reading the latest run"));
        assert!(done.status == 0 && note.is_some_and(|note| note.contains("second")), "{line}: {}", done.err);
    }
    assert!(run("convert clean.jsonl").err.contains("name both <IN> and <OUT>"));

    assert_eq!(run("run -- true").status, 0);
    assert!(run("check").err.contains("has kept no trace"), "an older run is not taken instead");
    assert!(run("log 8 9").err.contains("name one bug"));
}

#[test]
fn diff_compares_the_run_of_a_bug_with_its_passing_twin() {
    let folder = Folder::new();
    std::fs::create_dir_all(folder.0.path().join("bug/passing")).unwrap();
    folder.file("bug/a.jsonl", TWO_LEADERS);
    folder.file("bug/passing/a.jsonl", CLEAN);
    let done = peerscope_in(folder.0.path(), &["diff", "bug"]);
    assert_eq!(done.status, 1, "{}{}", done.out, done.err);
    assert!(peerscope_in(folder.0.path(), &["diff", "bug/passing"]).err.contains("pass GOOD and BAD"));
}

#[test]
fn export_and_log_both_say_why_a_filter_selects_nothing() {
    let folder = Folder::new();
    folder.file("clean.jsonl", CLEAN);
    for command in ["log", "export"] {
        let run =
            |filter: [&str; 2]| peerscope_in(folder.0.path(), &[command, "clean.jsonl", filter[0], filter[1]]).err;
        assert!(run(["--task", "99"]).contains("no task `99` in the trace"), "{command}");
        assert!(run(["--where", "src:nowhere.go"]).contains("no "), "{command}");
        assert_eq!(run(["--time", "0s..9s"]).matches("no ").count(), 0, "{command}");
    }
}

//! The Rust part of the corpus in `tests/rafts/`, on copies of `samples/rust-lab`. The corpus's README has the format.

use std::panic::catch_unwind;
use std::path::{Path, PathBuf};
use std::{env, fs};

use peerscope_test_support::is_thorough;
use regex::Regex;
use serde_json::Value;
use tempfile::TempDir;

use super::questions::check_peers;
use super::{Done, sample, shell};

#[test]
fn stored_traces_get_their_reports() {
    for_each(
        |case| case.get("test").is_some() && case.get("misplaced").is_none(),
        |lab, case| {
            fs::copy(case.file("jsonl.gz"), lab.0.path().join("trace.jsonl.gz")).expect("a stored trace");
            let report = lab.check();
            check_blame(lab, case, &report);
            check_snapshot(case, &report);
        },
    );
}

/// One test, because the cases share a build directory.
#[test]
#[ignore = "builds the lab for each case"]
fn unedited_labs_get_the_right_blame() {
    for_each(Case::runs_live, |lab, case| {
        let before = lab.checksums();
        if let Some(test) = case.get("test") {
            lab.record(test, case.status());
            let report = lab.check();
            check_blame(lab, case, &report);
            if updates() && case.get("misplaced").is_none() {
                fs::copy(lab.0.path().join("trace.jsonl.gz"), case.file("jsonl.gz")).unwrap();
                check_snapshot(case, &report);
            }
        }
        if case.is_design() {
            let done = lab.run("peerscope test -o \"$OUT\" --simulate --seed 1 -j 1 -- cargo test");
            check_blame(lab, case, &done.expect(0, &["ok    raft::tests::test_", "ok    kvraft::tests::test_"]).text);
        }
        if let Some(runs) = case.get("scenarios") {
            let search = "peerscope search -o \"$OUT\" --scenarios only --until-failure --seed 1 -j 1 --for 60min";
            let clean = format!("No failure in {runs} scenarios of raft::");
            let summary = if case.is_design() { &clean } else { "fails in a scenario" };
            // A search shares its time between tests, so the first of two to fail would depend on the machine.
            let has_raft_bug = !case.is_design() && !case.name.starts_with("kvraft/");
            let filter = if has_raft_bug { "-- --skip kvraft" } else { "" };
            let done = lab.run(&format!("{search} -n {runs} -- cargo test {filter}")).expect(case.status(), &[summary]);
            check_blame(lab, case, &done.text);
        }
        assert_eq!(before, lab.checksums(), "the sources or the lock file changed");
        if case.name == "mutex/correct" {
            check_busy_senders(lab);
            check_questions(lab);
        }
    });
}

/// Adds a logger that needs `RUST_LOG`, and lines whose arguments lock, block or panic.
const ADD_LINES: &str = r#"cp -R "$SAMPLE/raft" .
echo 'log = "0.4"' >>raft/Cargo.toml
cat >>raft/src/raft/mod.rs <<'END'
struct Printer;
impl log::Log for Printer {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool { true }
    fn log(&self, line: &log::Record<'_>) { eprintln!("{} {}", line.level(), line.args()) }
    fn flush(&self) {}
}
fn start_logger() {
    if std::env::var_os("RUST_LOG").is_some() && log::set_logger(&Printer).is_ok() {
        log::set_max_level(log::LevelFilter::Warn);
    }
}
END
sed -i -e 's/^impl State {/macro_rules! say { ($level:ident, $($words:tt)+) => { ::log::$level!("{}", format_args!($($words)+)) } } &/' \
  -e 's/^    pub fn new(raft: Raft) -> Node {/& start_logger();/' \
  -e 's/^        rf.set_term(term);/& say!(warn, "S{} stands in {} as {:?}", rf.me, term, rf.role); log::debug!("blocks {}", self.term());/' \
  -e 's/^    pub fn kill(&self) {/& log::debug!(target: "x", "dies in {}", self.term()); log::trace!("panics {}", [0][self.term() as usize]);/' raft/src/raft/mod.rs
"#;

#[test]
#[ignore = "builds the lab"]
fn lines_of_log_are_recorded_without_changing_the_run() {
    let lab = Lab::new();
    lab.run(ADD_LINES).expect(0, &[]);
    let events = |variables: &str| {
        let test = "peerscope test -o run --simulate --seed 1 -j 1 -- cargo test -p raft test_reelection_2a";
        // The cases of the corpus build a lab of the same name in the shared directory, at the same time.
        lab.run(&format!("rm -rf run && CARGO_TARGET_DIR=target {variables} {test}")).expect(0, &[]);
        let text = lab.run("peerscope log run --format json").expect(0, &[]).text;
        let events = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let words = |event: Value| format!("{} {} {} {}", event["kind"], event["peer"], event["term"], event["text"]);
        events.map(words).partition::<Vec<_>, _>(|words| words.starts_with("\"log\""))
    };
    let (_, plain) = events("");
    for variables in ["PEERSCOPE_LOG_VALUES=1", "PEERSCOPE_LOG_VALUES=1 RUST_LOG=1"] {
        let (lines, others) = events(variables);
        assert_eq!(others, plain);
        let count = |text: &str| lines.iter().filter(|line| line.contains(text)).count();
        assert_eq!(count("stands in 1 as Candidate"), 1, "{lines:#?}");
        assert_eq!(count(r#""2" 1 "S2 stands in 1 as Candidate""#), 1, "{lines:#?}");
        assert_eq!(count(r#""0" 2 "dies in 2""#), 1, "{lines:#?}");
        assert_eq!(count("blocks {} <values not read>"), 2, "{lines:#?}");
        assert_eq!(count("panics {} <values not read>"), 3, "{lines:#?}");
    }
}

/// The tester's own thread calls `start`, on one peer after another.
fn check_questions(lab: &Lab) {
    let run = "peerscope test -o \"$OUT\" --simulate --seed 1 -- cargo test test_rejoin_2b";
    let line = "raft/src/raft/mod.rs:$(grep -n -m1 -B1 'Err(Error::NotLeader)' raft/src/raft/mod.rs | sed 's/-.*//;q')";
    check_peers(lab.run(&format!("{run} && peerscope print \"$OUT\" {line} rf.me --format json")));
}

/// A leader that sends again after each reply passes. One whose requests multiply is stopped.
fn check_busy_senders(lab: &Lab) {
    let path = lab.0.path().join("raft/src/raft/mod.rs");
    let source = fs::read_to_string(&path).unwrap();
    let (before, after) = ("let next = rf.next_index[peer];", "rf.match_index[peer] + 1);\n            }");
    assert!(source.contains(before) && source.contains(after), "the sample has changed");
    let run = |resend: &str| {
        let edited = source.replace(before, &format!("{before} let node = self.clone();"));
        fs::write(&path, edited.replace(after, &format!("{after} {resend}"))).unwrap();
        lab.run("peerscope test -o \"$OUT\" --simulate --seed 1 -- cargo test test_fail_agree_2b")
    };
    run("node.send_entries(&rf, peer);").expect(0, &["1 passed"]);
    run("node.broadcast(&rf);").expect(1, &["root cause: too-many-requests", "stopped for too many RPCs"]);
    fs::write(&path, source).unwrap();
}

fn updates() -> bool {
    env::var("PEERSCOPE_REPORTS").is_ok_and(|it| it == "update")
}

fn corpus() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/rafts/rust")
}

/// Runs every selected case, even after one has failed.
fn for_each(is_selected: fn(&Case) -> bool, test: fn(&Lab, &Case)) {
    let names = Regex::new(&env::var("PEERSCOPE_TEST_RAFTS").unwrap_or_default()).unwrap();
    let cases = Vec::from_iter(Case::list().into_iter().filter(|it| is_selected(it) && names.is_match(&it.name)));
    assert!(!cases.is_empty(), "this test has no case that matches /{names}/");
    let lab = Lab::new();
    let mut failed = Vec::new();
    for case in &cases {
        println!("case {}", case.name);
        let result = catch_unwind(|| {
            lab.prepare(case);
            test(&lab, case);
        });
        if result.is_err() {
            failed.push(&case.name);
        }
    }
    assert!(failed.is_empty(), "failed: {failed:?}");
}

/// Apart from the failure of the test, the first finding must be at the marked line.
fn check_blame(lab: &Lab, case: &Case, report: &str) {
    assert!(!report.contains("failed verification"), "{report}");
    let heading =
        Regex::new(r"(?m)^(?:error \[|warning \[|fails in a scenario: )([\w-]+)(?:/\d+\] ?| at )([\w/.:]*)").unwrap();
    let mut findings = heading.captures_iter(report).map(|it| it.extract::<2>().1);
    if case.is_design() {
        assert_eq!(findings.next(), None, "{report}");
        return;
    }
    let first = findings.find(|[name, _]| *name != "test-failed");
    let line = lab.marked_line();
    let expected = Some([case.get("finding").unwrap(), &line]);
    if case.get("misplaced").is_some() {
        assert_ne!(first, expected, "the blame is right now, so remove `misplaced:` from the patch");
    } else {
        assert_eq!(first, expected, "{report}");
    }
}

fn check_snapshot(case: &Case, report: &str) {
    let path = case.file("txt");
    if updates() {
        fs::write(path, report).unwrap();
    } else {
        let stored = fs::read_to_string(&path).unwrap_or_default();
        assert!(stored == report, "{} differs (PEERSCOPE_REPORTS=update rewrites it):\n{report}", path.display());
    }
}

struct Case {
    /// `DESIGN/PATCH`, or `DESIGN/correct`.
    name: String,
    header: String,
}

impl Case {
    fn list() -> Vec<Case> {
        let runs = if is_thorough() { 100 } else { 4 };
        let header = format!("test: test_snapshot_install_2d\nscenarios: {runs}");
        let designs = ["event_loop/correct", "mutex/correct"];
        let mut cases = Vec::from(designs.map(|name| Case { name: name.to_owned(), header: header.clone() }));
        let patches = shell("cd \"$CORPUS\" && ls */*.patch", &[("CORPUS", corpus().to_str().unwrap())]);
        for file in patches.expect(0, &[]).text.lines() {
            let header = fs::read_to_string(corpus().join(file)).unwrap().split("\n--- ").next().unwrap().to_owned();
            let case = Case { name: file.trim_end_matches(".patch").to_owned(), header };
            assert!(case.get("test").or(case.get("scenarios")).is_some(), "{file} needs `test:` or `scenarios:`");
            cases.push(case);
        }
        cases
    }

    fn get(&self, key: &str) -> Option<&str> {
        self.header.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(": "))
    }

    fn file(&self, extension: &str) -> PathBuf {
        corpus().join(&self.name).with_extension(extension)
    }

    fn is_design(&self) -> bool {
        self.name.ends_with("/correct")
    }

    fn status(&self) -> i32 {
        i32::from(!self.is_design())
    }

    fn runs_live(&self) -> bool {
        let is_requested = updates() || env::var_os("PEERSCOPE_TEST_RAFTS").is_some();
        is_requested || is_thorough() || self.get("live") == Some("always")
    }
}

/// A copy of the sample, which holds one case at a time.
struct Lab(TempDir);

impl Lab {
    fn new() -> Lab {
        let lab = Lab(tempfile::tempdir().unwrap());
        lab.run(r#"cp -R "$SAMPLE"/Cargo.* "$SAMPLE"/lab* . && git init -q"#).expect(0, &[]);
        lab
    }

    fn run(&self, line: &str) -> Done {
        let paths = [("LAB", self.0.path()), ("SAMPLE", &sample().with_file_name("rust-lab")), ("CORPUS", &corpus())];
        shell(&format!("cd \"$LAB\" && {line}"), &paths.map(|(name, path)| (name, path.to_str().unwrap())))
    }

    fn prepare(&self, case: &Case) {
        self.run(r#"rm -rf raft run trace.* && cp -R "$SAMPLE/raft" ."#).expect(0, &[]);
        if case.name.starts_with("event_loop/") {
            self.run(r#"cp "$CORPUS"/event_loop/*.rs raft/src/raft"#).expect(0, &[]);
        }
        if !case.is_design() {
            self.run(&format!("git apply \"$CORPUS/{}.patch\"", case.name)).expect(0, &[]);
        }
    }

    fn checksums(&self) -> String {
        self.run("find Cargo.* lab* raft -type f -exec cksum {} + | sort").expect(0, &["Cargo.lock", "mod.rs"]).text
    }

    /// Returns `FILE:LINE` of the comment `// blame`.
    fn marked_line(&self) -> String {
        let found = self.run("grep -rn '// blame$' raft | cut -d: -f1,2").text;
        assert_eq!(found.lines().count(), 1, "exactly one line must end with `// blame`");
        found.trim().to_owned()
    }

    /// Writes `trace.jsonl.gz`, without the host, the directory and the date.
    fn record(&self, test: &str, status: i32) {
        self.run(&format!("peerscope test -o run --simulate --seed 1 -- cargo test {test}")).expect(status, &[]);
        self.run("peerscope convert run/*.pscope trace.jsonl").expect(0, &[]);
        let path = self.0.path().join("trace.jsonl");
        let trace = fs::read_to_string(&path).unwrap();
        let (header, events) = trace.split_once('\n').unwrap();
        let mut meta = serde_json::from_str::<Value>(header).unwrap()["meta"].take();
        meta.as_object_mut().unwrap().retain(|key, _| key != "run" && key != "directory");
        let trace = format!("{{\"peerscope\":1,\"unit\":\"ns\",\"meta\":{meta}}}\n{events}");
        assert_eq!(trace.lines().find(|line| line.contains("\"/")), None, "the trace has an absolute path");
        fs::write(path, trace).unwrap();
        self.run("gzip -9n trace.jsonl").expect(0, &[]);
    }

    fn check(&self) -> String {
        self.run("peerscope check trace.jsonl.gz || [ $? = 1 ]").expect(0, &[]).text
    }
}

//! Tests the output of `peerscope check` for CI systems: the formats `sarif`, `junit` and `github`.

use std::fs;

use serde_json::json;

use crate::common::{CLEAN, Folder, TWO_LEADERS, json, peerscope, peerscope_in};

/// A run whose only test fails at `src` with the message `why`.
fn failed_test(name: &str, why: &str, src: &str) -> String {
    let end = json!({"ts": 35, "kind": "test.end", "test": name, "verdict": "fail", "why": why, "src": src});
    CLEAN.replace(r#"{"ts":40"#, &format!("{end}\n{{\"ts\":40"))
}

/// The names of the JUnit test cases that contain the element `tag`.
fn cases_with(xml: &str, tag: &str) -> Vec<String> {
    let document = roxmltree::Document::parse(xml).unwrap_or_else(|error| panic!("{error}: {xml}"));
    let nodes = document.descendants().filter(|node| node.has_tag_name(tag));
    nodes.map(|node| node.parent().unwrap().attribute("name").unwrap().to_owned()).collect()
}

#[test]
fn each_format_has_an_error_exactly_if_the_check_fails() {
    let folder = Folder::new();
    let clean = folder.file("clean.jsonl", CLEAN);
    let buggy = folder.file("buggy.jsonl", TWO_LEADERS);
    let damaged = folder.file("damaged.jsonl", CLEAN.replace(r#"{"ts":20"#, "?"));
    let unreadable = folder.file("unreadable.jsonl", "text");
    let violations = json!([{"message": "m", "witnesses": [{"event": 1}]}]);
    let warning =
        json!({"version": 1, "invariants": [{"name": "mine", "severity": "warning", "violations": violations}]});
    let warning = folder.file("findings.json", warning.to_string());
    for (args, status, mentioned) in [
        (&[&*clean][..], 0, "scope"),
        (&[&buggy], 1, "two-leaders-in-term"),
        (&[&clean, &warning], 0, "mine/1"),
        (&[&clean, &warning, "--deny", "warning"], 1, "mine/1"),
        (&[&damaged], 0, "damaged.jsonl"),
        (&[&damaged, "--strict"], 3, "damaged.jsonl"),
        (&[&clean, &unreadable, "--each"], 2, "unreadable.jsonl"),
    ] {
        let [sarif, junit, github] = ["sarif", "junit", "github"].map(|format| {
            let run = peerscope(&[&["check", "--format", format], args].concat());
            assert!(run.status == status && run.out.contains(mentioned), "{format} {args:?}: {}{}", run.out, run.err);
            run.out
        });
        let failed = cases_with(&junit, "failure").len() + cases_with(&junit, "error").len();
        let errors = [sarif.contains(r#""level":"error""#), failed > 0, github.starts_with("::error ")];
        assert_eq!(errors, [status != 0; 3], "{args:?}");
    }
}

#[test]
fn junit_skips_the_detectors_that_could_not_check() {
    let folder = Folder::new();
    let skipped = |trace: &str| {
        let xml = peerscope(&["check", &folder.file("t.jsonl", trace), "--format", "junit"]).out;
        ["double-vote", "self-deadlock", "coverage"].map(|name| cases_with(&xml, "skipped").contains(&name.into()))
    };
    assert_eq!(skipped(CLEAN), [true, false, false]);
    assert_eq!(skipped(&CLEAN.replace(r#"{"ts":20"#, "?")), [true; 3]);
}

#[test]
fn text_from_the_trace_stays_text() {
    let folder = Folder::new();
    let trace = failed_test("a\"<&\n::b\u{ffff}", "]]> 5%0A {0} [x](y) \u{1b}", "a b,c:d.rs:3");
    let trace = folder.file("t.jsonl", trace);
    let output = |format| peerscope(&["check", &trace, "--format", format]).out;
    assert_eq!(cases_with(&output("junit"), "failure"), ["a\"<&\\n::b\u{fffd}"]);

    let github = output("github");
    assert!(github.starts_with("::error file=a b%2Cc%3Ad.rs,line=3,title=test-failed::"), "{github}");
    assert!(github.lines().count() == 2 && github.contains("5%250A") && !github.contains('\u{1b}'), "{github}");

    let result = &json(&output("sarif"))["runs"][0]["results"][0];
    assert!(result["message"]["text"].as_str().unwrap().contains("{{0}} [x] (y)"), "{result}");
    assert_eq!(result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"], "a%20b%2Cc%3Ad.rs");
    assert_eq!(
        result["codeFlows"][0]["threadFlows"][0]["locations"][0]["location"]["message"]["text"],
        "the test fails"
    );
}

#[test]
fn paths_are_relative_to_the_repository() {
    let folder = Folder::new();
    for file in [".git/HEAD", "Cargo.toml", "src/raft/raft.go", "src/raft/util.go", "src/kv/util.go", "target/raft.go"]
    {
        fs::create_dir_all(folder.0.path().join(file).parent().unwrap()).unwrap();
        folder.file(file, "");
    }
    for (directory, recorded, expected) in [
        ("", "raft.go", "src/raft/raft.go"),
        ("", "../raft/util.go", "src/raft/util.go"),
        ("", "util.go", "util.go"),
        ("src/kv", "util.go", "src/kv/util.go"),
        ("src/kv", "src\\raft\\raft.go", "src/raft/raft.go"),
        ("src/kv", &folder.path("src/raft/raft.go"), "src/raft/raft.go"),
        ("", "/elsewhere/raft.go", "t.jsonl"),
    ] {
        let trace = folder.file("t.jsonl", failed_test("t", "", &format!("{recorded}:3")));
        let sarif = json(&peerscope_in(&folder.0.path().join(directory), &["check", &trace, "--format", "sarif"]).out);
        let location = &sarif["runs"][0]["results"][0]["locations"][0]["physicalLocation"];
        assert_eq!(location["artifactLocation"]["uri"], expected, "{recorded} in {directory}");
    }
}

#[test]
fn junit_lists_passing_tests_and_fails_flaky_ones() {
    let folder = Folder::new();
    let runs = [("Good", "PASS"), ("Bad", "FAIL"), ("Flaky", "FAIL"), ("Flaky", "PASS")];
    let log = runs.map(|(name, verdict)| format!("=== RUN {name}\n--- {verdict}: {name} (0.1s)\n")).concat();
    let xml = peerscope(&["check", &folder.file("go.log", log), "--format", "junit"]).out;
    assert!(xml.contains(r#"classname="peerscope.tests" name="Good"></testcase>"#), "{xml}");
    assert_eq!(cases_with(&xml, "failure"), ["Bad", "Flaky"]);
}

#[test]
fn junit_skips_the_tests_that_were_skipped() {
    let folder = Folder::new();
    for log in [
        "=== RUN   Slow\n--- SKIP: Slow (0.0s)\n",
        r#"{"Action":"skip","Package":"lab","Test":"Slow"}"#,
        "test Slow ... ignored\n",
    ] {
        let xml = peerscope(&["check", &folder.file("test.log", log), "--format", "junit"]).out;
        assert!(cases_with(&xml, "skipped").contains(&"Slow".to_owned()), "{log}{xml}");
    }
}

#[test]
fn every_sarif_step_has_a_location() {
    let folder = Folder::new();
    let sarif = json(&peerscope(&["check", &folder.file("t.jsonl", TWO_LEADERS), "--format", "sarif"]).out);
    let results = sarif["runs"][0]["results"].as_array().unwrap();
    let steps = results.iter().flat_map(|it| it["codeFlows"][0]["threadFlows"][0]["locations"].as_array().unwrap());
    let files: Vec<_> = steps.map(|step| &step["location"]["physicalLocation"]["artifactLocation"]["uri"]).collect();
    assert!(files.iter().all(|file| file.is_string()) && files.contains(&&json!("t.jsonl")), "{files:?}");
}

#[test]
fn github_gets_at_most_ten_errors() {
    let folder = Folder::new();
    for failures in [10, 14] {
        let log: String = (0..failures).map(|test| format!("test t{test} ... FAILED\n")).collect();
        let out = peerscope(&["check", &folder.file("test.log", log), "--all", "--format", "github"]).out;
        assert_eq!(out.lines().filter(|line| line.starts_with("::error ")).count(), 10, "{out}");
        assert_eq!(out.contains("::5 more") && out.contains("`t13`"), failures == 14, "{out}");
    }
}

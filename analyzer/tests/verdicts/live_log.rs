//! `test --log` on Go code that has no tracing code and whose debug output is off.

use std::path::Path;

use crate::project::{Project, folder};

#[test]
#[ignore = "needs Go"]
fn each_simulated_test_prints_its_lines_once_and_in_one_piece() {
    let project = Project::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../samples/go-lab"));
    project.expect("cp \"$SOURCE/go.mod\" .", 0, "");
    let test = |options: &str| {
        format!("cd raft && peerscope test --simulate --seed 1 --log {options} -- $TESTS -run 'StaleVotes|Persistence'")
    };
    let expected = "p1 t2 .* requesting 2 votes$\np1 t2  INFO  leader$\np2 .* restarted$\n^2 passed";
    for options in ["-j 1", "-j 2", "--verify"] {
        let text = project.expect(&test(options), 0, expected);
        assert_eq!(text.matches("=== Test").count(), 2, "{options}:\n{text}");
    }
    // The replays of a failure print nothing, and the report ends with the last lines.
    let failed = project.expect(&format!("export LAB_BUG=stale-votes; {}", test("")), 1, "lines of TestStaleVotes:$");
    assert_eq!(failed.matches("=== TestStaleVotes").count(), 1, "{failed}");
}

#[test]
#[ignore = "needs Go"]
fn each_line_that_a_script_prints_is_shown_once() {
    let project = Project::new(folder("passes/slash_in_subtest"));
    let main = r#"func main() { fmt.Println("by fmt"); log.Print("by log"); os.Stdout.WriteString("by hand\n") }"#;
    project.write("say/main.go", &format!("package main\n\nimport (\"fmt\"; \"log\"; \"os\")\n\n{main}\n"));
    project.write("test.sh", "echo '*** Starting'; go run ./say; echo '--- say: PASS'\n");
    let expected = "^\\*\\*\\* Starting$\nINFO  by fmt$\nINFO  by log$\n^by hand$\n^--- say: PASS$";
    let text = project.expect("peerscope test --log --go always -- sh test.sh", 0, expected);
    assert_eq!([text.matches("by fmt").count(), text.matches("by log").count()], [1, 1], "{text}");
}

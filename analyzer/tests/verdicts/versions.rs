//! Which version of the source is built: while the user edits it, and in the gate.

use crate::project::{Project, folder};

const SEARCH: &str = "peerscope search --seed 1 -j 1 --for 60min";

#[test]
#[ignore = "slow; .ci/long runs it"]
fn later_go_builds_quotes_and_saved_files_ignore_an_edit() {
    let project = Project::new(folder("versions/go"));
    let expected = "^1 flaky, 2 passed\ncurrent a.go and 2 more, edited";
    project.expect(
        &format!("touch edit && {SEARCH} -n 20 --values always --save -o runs --report json=report -- $TESTS"),
        1,
        expected,
    );
    project.expect(
        "grep t.Fatal peerscope-failures/* && grep t.Fatal report && ls runs/*/values/values.records",
        0,
        "",
    );
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn rust_quotes_ignore_an_edit_and_doc_tests_stop() {
    let project = Project::new(folder("versions/rust"));
    let expected = "assert_eq..two.., 2\nfurther runs of the doc tests\ncurrent lib.rs, edited\nnot unclosed";
    project.expect(&format!("sed -i /doctest/d Cargo.toml && touch edit && {SEARCH} -- $TESTS"), 1, expected);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_failure_is_old_only_if_the_old_version_fails_as_easily() {
    let project = Project::new(folder("versions/go"));
    let gate = |edit: &str, status, expected| {
        let line = format!("git checkout -q . && {edit} && {SEARCH} -n 20 --baseline HEAD -- $TESTS -run Ready");
        project.expect(&line, status, expected);
    };
    gate("sed -i s/50/45/ a.go", 0, "also in HEAD");
    gate("sed -i s/50/2/ a.go", 1, "not also in");
    gate("sed -i 's/return 2/return 3/' a.go", 1, "not also in");
    gate("echo made.go >>.gitignore && echo package a >made.go", 2, "whether TestReady fails as easily .*made.go");
    gate("rm made.go && echo broken >>a.go && commit && sed -i /broken/d a.go", 2, "whether TestReady fails as easily");
}

#[test]
fn confirm_asks_for_a_first_commit() {
    let project = Project::new(folder("versions/go"));
    project.expect("peerscope confirm --against nothing -- $TESTS", 2, "invalid --against `nothing`");
    let expected = "has no commit yet; commit the old version, or give the change as --patch FILE\nnot --against";
    project.expect("rm -rf .git && git init -q && peerscope confirm -- $TESTS", 2, expected);
}

#[test]
#[ignore = "needs Go"]
fn the_old_version_has_no_new_data_even_by_an_absolute_path() {
    let project = Project::new(folder("versions/go"));
    project.write("testdata/new/input.txt", "");
    let line = format!("DATA=$PWD/ {SEARCH} -n 2 --changed-since HEAD -- go -C $PWD test -run Data");
    project.expect(&line, 1, "not also in");
}

//! A copy of the sample lab, which holds one case at a time. The link `case` leads to its package.

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::Value;

use super::case::{Case, corpus};
use crate::entries;
use crate::project::Project;

const TRACE: &str = "case/trace.jsonl.gz";
const SCENARIOS: &str = "peerscope search --scenarios only --until-failure --seed 1 -j 1 --for 60min";

pub(super) struct Lab(Project);

impl Lab {
    pub(super) fn new() -> Lab {
        Lab(Project::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../samples/go-lab")))
    }

    pub(super) fn prepare(&self, case: &Case) {
        self.0.expect("git checkout -q . && git clean -qfdx", 0, "");
        if case.design != "sample" {
            self.0.expect("rm -r raft/* kvraft main tester1/daemon.go", 0, "");
            self.0.write("go.mod", "module golab\n\ngo 1.22\n");
        }
        let package = if case.is_service() { &case.design } else { "raft" };
        if case.is_service() {
            copy_sources(&corpus().join("services"), &self.0.path(""));
            copy_sources(&corpus().join("textbook"), &self.0.path("raft"));
            fs::copy(corpus().join("tester/api.go"), self.0.path("raft/api.go")).unwrap();
        } else if case.design != "sample" {
            copy_sources(&corpus().join("tester"), &self.0.path("raft"));
        }
        copy_sources(&corpus().join(&case.design), &self.0.path(package));
        self.0.expect(&format!("ln -s {package} case"), 0, "");
        if !case.is_design() {
            fs::copy(case.file("patch"), self.0.path("case.patch")).unwrap();
            self.0.expect(&format!("git apply --directory={package} case.patch"), 0, "");
        }
    }

    /// As [`Project::expect`], in the package, and with a shell function that searches with scenarios.
    pub(super) fn run(&self, line: &str, status: i32, patterns: &str) -> String {
        self.0.expect(
            &format!(r#"scenarios() {{ {SCENARIOS} "$@" -- $TESTS; }}; cd -P case; {line}"#),
            status,
            patterns,
        )
    }

    /// Returns `FILE:LINE` of the comment `// blame`.
    pub(super) fn marked_line(&self) -> String {
        let found = self.run("grep -rn --include='*.go' '// blame$' . | cut -d: -f1,2 | sed 's|.*/||'", 0, "");
        assert_eq!(found.lines().count(), 1, "exactly one line must end with `// blame`");
        found.trim().to_owned()
    }

    pub(super) fn record(&self, case: &Case) {
        self.run("gofmt -l .", 0, "not .");
        let test = format!("$TESTS -run '^{}$'", case.get("test").unwrap());
        let status = i32::from(case.get("finding") != Some("none"));
        self.run(&format!("peerscope test --simulate --seed 1 --values never -o ../run -- {test}"), status, "");
        self.run("peerscope convert ../run/*.pscope ../run.jsonl", 0, "");
        let trace = without_machine(&fs::read_to_string(self.0.path("run.jsonl")).unwrap());
        assert!(!trace.contains("\"/"), "the trace has an absolute path");
        let mut file = GzEncoder::new(File::create(self.0.path(TRACE)).unwrap(), Compression::best());
        file.write_all(trace.as_bytes()).unwrap();
        file.finish().unwrap();
    }

    pub(super) fn load_trace(&self, case: &Case) {
        fs::copy(case.file("jsonl.gz"), self.0.path(TRACE)).expect("a stored trace; CONTRIBUTING.md has the recipe");
    }

    pub(super) fn store_trace(&self, case: &Case) {
        fs::copy(self.0.path(TRACE), case.file("jsonl.gz")).unwrap();
    }

    /// Returns the report on the trace that was recorded or loaded.
    pub(super) fn check(&self) -> String {
        self.run("peerscope check trace.jsonl.gz || [ $? = 1 ]", 0, "")
    }
}

/// Copies the Go files of a folder and of its subfolders.
fn copy_sources(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for path in entries(from) {
        let copy = to.join(path.file_name().unwrap());
        if path.is_dir() {
            copy_sources(&path, &copy);
        } else if path.extension().is_some_and(|it| it == "go") {
            fs::copy(path, copy).unwrap();
        }
    }
}

/// Removes the host, the directory and the date from the header.
fn without_machine(trace: &str) -> String {
    let (header, events) = trace.split_once('\n').unwrap();
    let mut meta = serde_json::from_str::<Value>(header).unwrap()["meta"].take();
    meta.as_object_mut().unwrap().retain(|key, _| key != "run" && key != "directory");
    format!("{{\"peerscope\":1,\"unit\":\"ns\",\"meta\":{meta}}}\n{events}")
}

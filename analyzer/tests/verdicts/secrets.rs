//! Plants secrets in the environment, in an argument and in redacted fields. No file or report may have them.

use std::fs;
use std::path::Path;

use regex::bytes::Regex;

use crate::project::{Project, folder};

/// Matches each secret, its parts, its hexadecimal form, and the names of the variables.
const PLANTED: &str = "(?i)madeUp|Qz7x|6d6164655570|73519086|UNUSED_VARIABLE";

struct Planted {
    project: Project,
    /// Has the file with the redacted secret, and everything that the commands write in `out/`.
    outside: tempfile::TempDir,
    variables: String,
}

impl Planted {
    fn new(project: Project, variables: &str) -> Planted {
        let outside = tempfile::tempdir().unwrap();
        fs::write(outside.path().join("secret"), "madeUpFieldQz7x").unwrap();
        fs::create_dir(outside.path().join("out")).unwrap();
        let path = outside.path().display();
        let variables = format!(
            "export OUT='{path}/out' SECRET_FILE='{path}/secret' SECRET_VARIABLE=madeUpVariableQz7x SECRET_PIN=73519086 \
             UNUSED_VARIABLE=madeUpQz7x {variables}"
        );
        Planted { project, outside, variables }
    }

    /// As [`Project::expect`], but the output must also be free of secrets.
    #[track_caller]
    fn expect(&self, line: &str, status: i32, patterns: &str) -> String {
        self.project.expect(&format!("{}; {line}", self.variables), status, &format!("not {PLANTED}\n{patterns}"))
    }

    /// Runs each command that writes files. `tests` fail, also after the `change`, and `program` does not.
    fn run_all(&self, tests: &str, program: &str, change: &str) {
        const FEW: &str = "--seed 1 -j 1 -n 3 --for 60min";
        let reports =
            ["markdown", "html", "json", "junit", "sarif"].map(|it| format!("--report {it}=$OUT/report.{it}"));
        let reports = reports.join(" ");
        self.expect(&format!("peerscope test -o $OUT/real -- {tests}"), 1, "");
        self.expect(&format!("peerscope run -o $OUT/run -- {program}"), 0, "");
        self.expect(&format!("peerscope soak --simulate -n 1 -o $OUT/soak -- {tests}"), 1, "");
        self.expect(&format!("peerscope soak --simulate -n 2 --resume -o $OUT/soak -- {tests}"), 1, "");
        let report = self.expect(&format!("peerscope test --simulate --seed 1 -o $OUT/simulated -- {tests}"), 1, "");
        self.expect(&format!("peerscope search {FEW} --save {reports} -o $OUT/search -- {tests}"), 1, "");
        self.expect(change, 0, "");
        self.expect(&format!("peerscope confirm {FEW} -o $OUT/confirm -- {tests}"), 1, "");

        // The line still has the argument, for a shell on this machine.
        let replay = report.lines().find_map(|line| line.trim().strip_prefix("replay: ")).unwrap();
        self.project.expect(&format!("echo {replay}"), 0, "=madeUpArgumentQz7x");
        for run in ["real", "run", "simulated"] {
            self.expect(&format!("peerscope log $OUT/{run}"), 0, r"alice.*\[redacted\]");
        }
        assert!(scan(&self.outside.path().join("out")) > 15);
        assert!(scan(&self.project.path("peerscope-failures")) > 0);
    }
}

/// Asserts that no file below `directory` has a secret, and returns their number.
fn scan(directory: &Path) -> usize {
    let planted = Regex::new(PLANTED).unwrap();
    let mut files = 0;
    for path in crate::entries(directory) {
        if path.is_dir() {
            files += scan(&path);
            continue;
        }
        let bytes = fs::read(&path).unwrap();
        let has_pin = bytes.windows(4).any(|window| window == 73_519_086_u32.to_le_bytes());
        assert!(!planted.is_match(&bytes) && !has_pin, "{} has a secret", path.display());
        files += 1;
    }
    files
}

#[test]
#[ignore = "needs Go"]
fn a_go_program_keeps_its_secrets() {
    let planted = Planted::new(Project::new(folder("secrets/go")), "");
    planted.run_all(
        "$TESTS . -args -key=madeUpArgumentQz7x",
        "go run . -key=madeUpArgumentQz7x",
        "sed -i s/live/other/ main.go",
    );
    // The replay still leads to the condition, and shows its values to a user who asks.
    planted.expect("peerscope why $OUT/simulated", 0, "main.go:38\nheader = <hidden>");
    planted.expect(
        "git checkout -q main.go && peerscope print $OUT/simulated main.go:38 --recorded",
        0,
        "pin=<hidden>\n^note: .*hides",
    );
    let question = format!("{}; peerscope print $OUT/simulated main.go:38", planted.variables);
    planted.project.expect(&question, 0, "pin=73519086");
}

#[test]
#[ignore = "needs Go"]
fn a_program_without_secrets_keeps_its_values() {
    let project = Project::new(folder("secrets/go"));
    let test = "package main\nimport \"testing\"\nfunc TestName(t *testing.T) {\n\
        name := t.Name()\nif name != \"\" {\nt.Fail()\n}\n}\n";
    project.write("main_test.go", test);
    project.expect("peerscope search --seed 1 -j 1 -n 3 --for 60min -- $TESTS", 1, r#"name = "TestName""#);
}

#[test]
#[ignore = "needs Go"]
fn a_value_from_the_linker_is_a_secret() {
    let planted = Planted::new(Project::new(folder("secrets/go")), "");
    let test = "package main\nimport \"testing\"\nvar linked string\nfunc TestLinked(t *testing.T) {\n\
        copied := linked\nif copied != \"\" {\nt.Fail()\n}\n}\n";
    planted.project.write("main_test.go", test);
    planted.project.write("Makefile", "test:\n\t@$(TESTS) -ldflags '-X a.linked=$(SECRET_VARIABLE)'\n");
    planted.expect("peerscope test --simulate --seed 1 -- make test", 1, "copied = <hidden>");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_rust_program_keeps_its_secrets() {
    let project = Project::new(folder("secrets/rust"));
    let recorder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../trace-macros").canonicalize().unwrap();
    let manifest = format!(
        "[package]\nname = 'secrets'\nedition = '2024'\n[lib]\npath = 'lib.rs'\ndoctest = false\n\
         [[bin]]\nname = 'login'\npath = 'main.rs'\ntest = false\n\
         [dependencies]\npeerscope = {{ path = {recorder:?}, default-features = false, features = ['record'] }}"
    );
    project.write("Cargo.toml", &manifest);
    project.expect("commit", 0, "");
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("simulate/target");
    let planted = Planted::new(project, &format!("CARGO_TARGET_DIR={target:?}"));
    planted.run_all(
        "$TESTS -- --skip=madeUpArgumentQz7x",
        "cargo run -q -- --key=madeUpArgumentQz7x",
        "sed -i s/live/other/ lib.rs",
    );
}

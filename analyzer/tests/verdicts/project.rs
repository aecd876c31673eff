//! A copy of a small program, in which a test runs commands.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use regex::Regex;
use tempfile::TempDir;

/// The number of runs is the only limit, so the speed of the machine does not matter.
pub(crate) const LIMITS: &str = "--seed 1 -j 1 -n 60 --for 60min";

pub(crate) struct Project {
    pub(crate) source: PathBuf,
    copy: TempDir,
}

pub(crate) fn is_rust(program: &Path) -> bool {
    program.join("lib.rs").is_file()
}

pub(crate) fn folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/verdicts").join(name)
}

impl Project {
    pub(crate) fn new(source: PathBuf) -> Project {
        let project = Project { source, copy: tempfile::tempdir().unwrap() };
        if is_rust(&project.source) {
            project.write(
                "Cargo.toml",
                "[package]\nname = 'a'\nedition = '2021'\n[lib]\npath = 'lib.rs'\ndoctest = false\n",
            );
        } else {
            project.write("go.mod", "module a\n\ngo 1.22\n");
        }
        project.write(".gitignore", "target\nCargo.lock\n");
        project.expect(r#"cp -R "$SOURCE/." . && git init -q && commit"#, 0, "");
        project
    }

    /// Returns the Rust program of some probes of nodes, and the variable with which it shares its builds.
    pub(crate) fn with_nodes(probes: &str) -> (Project, String) {
        let project = Project::new(folder(&format!("../probes/{probes}/rust")));
        let recorder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../trace-macros").canonicalize().unwrap();
        let manifest = format!(
            "[package]\nname = '{probes}-probes'\nedition = '2024'\n[lib]\npath = 'lib.rs'\ndoctest = false\n\
             [dependencies]\n\
             peerscope = {{ path = {recorder:?}, default-features = false, features = ['record', 'nodes'] }}"
        );
        project.write("Cargo.toml", &manifest);
        let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("simulate/target");
        (project, format!("CARGO_TARGET_DIR={target:?}"))
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.copy.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Runs a line of the shell, in which `$TESTS` is the test command. Each line of `patterns` must match the output,
    /// unless it starts with `not `. Returns the output.
    #[track_caller]
    pub(crate) fn expect(&self, line: &str, status: i32, patterns: &str) -> String {
        let commit = "commit() { git add -A && git -c user.name=a -c user.email=a@example.test commit -qm a; }";
        let binaries = Path::new(env!("CARGO_BIN_EXE_peerscope")).parent().unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("exec 2>&1; {commit}; {line}")]).current_dir(&self.copy);
        shell.env("PATH", format!("{}:{}", binaries.display(), std::env::var("PATH").unwrap()));
        shell.env("SOURCE", &self.source).env("NO_COLOR", "1");
        shell.env_remove("TMPDIR").env_remove("CARGO_TARGET_DIR").env_remove("CARGO_PROFILE_DEV_DEBUG");
        // Each language shares the builds of its other tests.
        if is_rust(&self.source) {
            shell.env("PEERSCOPE_CACHE", Path::new(env!("CARGO_TARGET_TMPDIR")).join("simulate/the cache"));
        }
        shell.env("TESTS", if is_rust(&self.source) { "cargo test" } else { "go test -vet=off" });
        let done = shell.output().unwrap();
        let text = String::from_utf8_lossy(&done.stdout);
        let context = format!("{}: {line}\n{text}", self.source.display());
        assert_eq!(done.status.code(), Some(status), "{context}");
        let matches = |pattern: &str| Regex::new(&format!("(?m){pattern}")).unwrap().is_match(&text);
        for pattern in patterns.lines() {
            let holds = pattern.strip_prefix("not ").map_or_else(|| matches(pattern), |other| !matches(other));
            assert!(holds, "expected /{pattern}/ in {context}");
        }
        text.into_owned()
    }
}

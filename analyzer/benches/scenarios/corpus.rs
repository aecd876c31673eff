//! The programs of the benchmark. They are put together from the samples and from the patches in `tests/rafts/`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::rare::RareBug;

pub(super) struct Program {
    pub(super) name: &'static str,
    /// Shell commands that write the correct program into the working directory.
    setup: &'static [&'static str],
    package: &'static str,
    arguments: &'static str,
    bugs: &'static [Bug],
    /// How the names of its own functions begin.
    pub(super) own_code: &'static [&'static str],
}

enum Bug {
    /// A patch in `tests/rafts/`, whose marked line must get the blame.
    AtLine(&'static str),
    /// A patch whose bug scenarios report only as a wrong read.
    WrongRead(&'static str),
    /// The same for a value of `STORE_BUG`.
    Switch(&'static str),
}

const WRONG_READ: &str = "not-linearizable";

const GO_LAB: &str = r#"cp -r "$SAMPLES"/go-lab/. . && rm -r raft/* kvraft main tester1/daemon.go
    printf 'module golab\n\ngo 1.22\n' >go.mod && cp "$RAFTS"/textbook/raft.go "$RAFTS"/tester/api.go raft"#;
const SERVICES: &str = r#"cp -r "$RAFTS"/services/* "$RAFTS"/kvraft "$RAFTS"/shardkv ."#;
const GO_SCENARIOS: &str = "--scenarios only -- go test";

pub(super) const CORPUS: [Program; 5] = [
    Program {
        name: "raft",
        setup: &[GO_LAB, r#"cp "$RAFTS"/tester/*.go raft"#],
        package: "raft",
        arguments: GO_SCENARIOS,
        bugs: &[
            Bug::AtLine("textbook/false_acknowledgement"),
            Bug::AtLine("textbook/older_term_committed"),
            Bug::AtLine("textbook/snapshot_term_zero"),
            Bug::AtLine("textbook/stale_vote"),
        ],
        own_code: &["golab/raft."],
    },
    Program {
        name: "key-value",
        setup: &[GO_LAB, SERVICES],
        package: "kvraft",
        arguments: GO_SCENARIOS,
        bugs: &[Bug::AtLine("kvraft/request_not_recorded"), Bug::WrongRead("kvraft/snapshot_not_read")],
        own_code: &["golab/raft.", "golab/rsm.", "golab/kvraft."],
    },
    Program {
        name: "shards",
        setup: &[GO_LAB, SERVICES],
        package: "shardkv",
        arguments: GO_SCENARIOS,
        bugs: &[Bug::WrongRead("shardkv/sessions_not_moved")],
        own_code: &["golab/raft.", "golab/rsm.", "golab/shardkv"],
    },
    Program {
        name: "nodes",
        setup: &[r#"cp -r "$SAMPLES"/go-store/. ."#],
        package: ".",
        arguments: "-- go test",
        bugs: &[Bug::Switch("local-read")],
        own_code: &["example.com/store."],
    },
    Program {
        name: "rust",
        setup: &[r#"tar -c -C "$SAMPLES"/rust-lab --exclude target . | tar -x -m"#],
        package: ".",
        arguments: "--scenarios only -- cargo test -p raft --lib -- --skip kvraft",
        bugs: &[
            Bug::AtLine("rust/mutex/false_acknowledgement"),
            Bug::AtLine("rust/mutex/snapshot_term_zero"),
            Bug::AtLine("rust/mutex/stale_vote"),
        ],
        own_code: &["raft::raft::", "<raft::raft::"],
    },
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Version {
    Correct,
    WithBugs,
}

/// A program that is ready for a search.
pub(super) struct Checkout {
    pub(super) package: PathBuf,
    pub(super) runs: PathBuf,
    pub(super) arguments: &'static str,
    pub(super) variable: Option<(&'static str, &'static str)>,
    /// For each bug, a word of the line that announces it.
    pub(super) bugs: Vec<String>,
}

impl Program {
    pub(super) fn write(&self, parent: &Path, version: Version) -> Checkout {
        let root = parent.join(self.name);
        fs::create_dir_all(&root).unwrap();
        // Cargo's build stays. A repository of its own keeps a search from treating ours as the project.
        shell("ls | grep -vx target | xargs rm -rf && git init -q", &root);
        for script in self.setup {
            shell(script, &root);
        }
        let package = root.join(self.package);
        let runs = parent.join("runs");
        let mut copy = Checkout { package, runs, arguments: self.arguments, variable: None, bugs: Vec::new() };
        if version == Version::WithBugs {
            copy.add_bugs(self.bugs);
        }
        copy
    }
}

/// Writes the Raft of `bug` with that bug. Its search is a default one, which runs the tests too.
pub(super) fn write_rare(parent: &Path, bug: &RareBug) -> Checkout {
    let copy = CORPUS[0].write(parent, Version::Correct);
    let source = shell(&format!(r#"cat "$RAFTS"/{}/raft.go"#, bug.design), &copy.package);
    assert_eq!(source.matches(bug.right).count(), 1, "{}", bug.name);
    fs::write(copy.package.join("raft.go"), source.replace(bug.right, bug.wrong)).unwrap();
    Checkout { arguments: "-- go test", ..copy }
}

impl Checkout {
    fn add_bugs(&mut self, bugs: &[Bug]) {
        for bug in bugs {
            match bug {
                Bug::AtLine(name) => {
                    shell(&format!(r#"patch -sfp1 <"$RAFTS"/{name}.patch"#), &self.package);
                }
                Bug::WrongRead(name) => {
                    shell(&format!(r#"sed 's| // blame$||' "$RAFTS"/{name}.patch | patch -sfp1"#), &self.package);
                    self.bugs.push(WRONG_READ.into());
                }
                Bug::Switch(value) => {
                    self.variable = Some(("STORE_BUG", value));
                    self.bugs.push(WRONG_READ.into());
                }
            }
        }
        let marked = "grep -rn --include='*.go' --include='*.rs' --exclude-dir=target '// blame$' .";
        let lines = shell(&format!("{marked} | cut -d: -f1,2 | sed 's|.*/||'"), &self.package);
        self.bugs.extend(lines.lines().map(str::to_owned));
        assert_eq!(self.bugs.len(), bugs.len(), "each bug needs one word");
    }
}

fn shell(script: &str, directory: &Path) -> String {
    let analyzer = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut command = Command::new("sh");
    command.env("SAMPLES", analyzer.join("../samples")).env("RAFTS", analyzer.join("tests/rafts"));
    let output = command.args(["-ec", script]).current_dir(directory).output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

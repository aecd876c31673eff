//! Measures `print` and `lines` on the sample labs, beside what a print by hand costs: a plain rebuild, and the run.
//!
//! It needs `go` on the `PATH` for the Go lab, and GNU `time`. `PEERSCOPE_TEST_COMMAND` replaces the command.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

struct Lab {
    sample: &'static str,
    directory: &'static str,
    test: &'static str,
    /// Builds the test without Peerscope.
    rebuild: &'static str,
    file: &'static str,
    /// The questions are about the first line with this text.
    line: &'static str,
    expressions: [&'static str; 2],
}

const LABS: [Lab; 2] = [
    Lab {
        sample: "go-lab",
        directory: "kvraft",
        test: "go test -run '^TestRestart$'",
        rebuild: "go test -c -o /dev/null",
        file: "server.go",
        line: "kv.restore(msg.Snapshot)",
        expressions: ["msg.SnapshotIndex", "len(kv.data)"],
    },
    Lab {
        sample: "rust-lab",
        directory: ".",
        test: "cargo test -p raft test_reelection_2a",
        rebuild: "cargo test -p raft --no-run",
        file: "raft/src/raft/mod.rs",
        line: "self.state.voted_for = vote",
        expressions: ["self.me", "self.state.voted_for"],
    },
];

struct Cost {
    seconds: f64,
    megabytes: f64,
}

fn main() {
    for lab in &LABS {
        let copy = tempfile::tempdir().unwrap();
        let sample = Path::new(env!("CARGO_MANIFEST_DIR")).join("../samples").join(lab.sample);
        measure(&format!("cp -R '{}/.' .", sample.display()), copy.path());
        compare(lab, &copy.path().join(lab.directory));
    }
}

fn compare(lab: &Lab, directory: &Path) {
    let cost = |line: &str| measure(line, directory);
    let simulate = format!("peerscope test --simulate --seed 1 --values never -- {}", lab.test);
    let text = fs::read_to_string(directory.join(lab.file)).unwrap();
    let number = 1 + text.lines().position(|line| line.contains(lab.line)).unwrap();

    // The first calls fill the caches. Go ignores an edit that changes no line number.
    cost(lab.rebuild);
    fs::write(directory.join(lab.file), format!("\n{text}")).unwrap();
    let rebuild = cost(lab.rebuild);
    cost(&simulate.replace("--values", "-o run --values"));
    let run = cost(&simulate);
    let print = format!("peerscope print run {}:{}", lab.file, number + 1);
    cost(&format!("{print} '{}'", lab.expressions[0]));

    let expression = cost(&format!("{print} '{}'", lab.expressions[1]));
    let ratio = expression.seconds / (rebuild.seconds + run.seconds);
    println!("{}: a plain rebuild takes {:.2} s, and the run {:.2} s", lab.sample, rebuild.seconds, run.seconds);
    println!("  a new expression: {:.2} s, {ratio:.2} times both; {:.0} MB", expression.seconds, expression.megabytes);
    for question in [print, format!("peerscope lines run {}", lab.file)] {
        cost(&question);
        let recorded = cost(&format!("{question} --recorded"));
        println!("  `{question}` from a recording: {:.2} s, {:.0} MB", recorded.seconds, recorded.megabytes);
    }
}

/// The elapsed time of a line of the shell, and the peak memory of its largest process.
fn measure(line: &str, directory: &Path) -> Cost {
    let peerscope = env::var("PEERSCOPE_TEST_COMMAND").unwrap_or(env!("CARGO_BIN_EXE_peerscope").into());
    let script = format!("peerscope() {{ '{peerscope}' \"$@\"; }}; {line}");
    let mut command = Command::new("time");
    let done = command.args(["-f", "%e %M", "sh", "-c", &script]).current_dir(directory).output().unwrap();
    let errors = String::from_utf8_lossy(&done.stderr);
    assert!(done.status.success(), "`{line}` failed: {errors}");
    let (seconds, kilobytes) = errors.lines().next_back().and_then(|last| last.split_once(' ')).unwrap();
    Cost { seconds: seconds.parse().unwrap(), megabytes: kilobytes.parse::<f64>().unwrap() / 1024.0 }
}

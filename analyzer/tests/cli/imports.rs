//! Verdicts on imported logs and imperfect input.

use serde_json::json;

use crate::common::{Folder, Run, peerscope};

fn run(command: &str, texts: &[&str]) -> Run {
    let folder = Folder::new();
    let files: Vec<_> = texts.iter().zip(0..).map(|(text, at)| folder.file(&format!("{at}.log"), text)).collect();
    peerscope(&Vec::from_iter(command.split(' ').chain(files.iter().map(String::as_str))))
}

#[test]
fn a_misspelled_kind_withholds_only_findings_that_it_could_explain() {
    for (task, status) in [(1, 0), (2, 1)] {
        let events = [(1, "lock.acquire"), (task, "lock.relase"), (1, "lock.wait")];
        let trace =
            events.map(|(task, kind)| format!("{}\n", json!({"ts": 1, "task": task, "kind": kind, "lock": task})));
        let run = run("check -v", &[&trace.concat()]);
        assert!(run.status == status && run.out.contains("did you mean"), "{}", run.out);
    }
}

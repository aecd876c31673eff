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

#[test]
fn only_leaders_of_the_same_cluster_conflict() {
    for template in [
        "etcdserver: starting member NODE in cluster GROUP\nraft: NODE became leader at term 2\n",
        "[local-member-id=NODE] [cluster-id=GROUP]\nraft: NODE became leader at term 2\n",
        "[connect to PD cluster] [cluster_id=GROUP]\n[became leader at term 2] [raft_id=NODE] [region_id=4]\n",
        "raft: initial configuration: index=1 servers=[{Suffrage:Voter ID:NODE Address:a} {Suffrage:Voter ID:GROUP Address:b}]\n\
         raft: election won: term=2\nraft: entering leader state: leader=\"Node at hNODE:1 [Leader]\"\n",
    ] {
        let log = |node, group| template.replace("NODE", node).replace("GROUP", group);
        for (group, status) in [("77", 1), ("88", 0)] {
            let run = run("check", &[&log("1", "77"), &log("2", group)]);
            assert_eq!((run.status, run.err.contains("separate clusters")), (status, status == 0), "{template}");
        }
    }
}

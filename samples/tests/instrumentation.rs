//! Checks how many lines it takes to instrument a Raft implementation. It counts the lines in which `raft.rs` and its
//! submodules differ from uninstrumented copies in `twin/`. It excludes `use` lines, the program's own log lines,
//! which no detector needs, and the network and the tester, which a course would provide.

use similar::{ChangeTag, TextDiff};

/// Each file of the Raft implementation: the uninstrumented twin, and the instrumented version.
const FILES: [(&str, &str); 4] = [
    (include_str!("twin/raft.rs"), include_str!("../src/lab/raft.rs")),
    (include_str!("twin/election.rs"), include_str!("../src/lab/raft/election.rs")),
    (include_str!("twin/replication.rs"), include_str!("../src/lab/raft/replication.rs")),
    (include_str!("twin/snapshot.rs"), include_str!("../src/lab/raft/snapshot.rs")),
];

/// The design goal for the size of the instrumentation.
const MOST_CHANGED_LINES: usize = 25;

/// Returns the added and removed lines, except for `use` lines, log lines and blank lines.
fn changed_lines((twin, instrumented): (&str, &str)) -> Vec<String> {
    let diff = TextDiff::from_lines(twin, instrumented);
    let changes = diff.iter_all_changes().filter(|change| change.tag() != ChangeTag::Equal);
    let lines = changes.map(|change| format!("{}{}", change.tag(), change.value().trim_end()));
    let is_counted = |code: &str| !code.is_empty() && !code.starts_with("use ") && !code.starts_with("dprintf!");
    lines.filter(|line| is_counted(line[1..].trim_start())).collect()
}

#[test]
fn a_raft_is_instrumented_in_at_most_25_changed_lines() {
    let changed: Vec<_> = FILES.into_iter().flat_map(changed_lines).collect();
    println!("{} changed lines beyond `use`:\n{}", changed.len(), changed.join("\n"));
    assert!(changed.len() <= MOST_CHANGED_LINES, "{} lines", changed.len());
}

/// The diff is meaningful only if the twin does not mention Peerscope. The module below checks that it compiles.
#[test]
fn the_twin_does_not_mention_peerscope() {
    assert!(FILES.iter().all(|(twin, _)| !twin.contains("peerscope")));
}

#[path = "../src/lab"]
#[allow(
    missing_docs,
    dead_code,
    unreachable_pub,
    clippy::enum_variant_names,
    reason = "the twin in the place of the instrumented file; nobody runs it"
)]
mod twin {
    pub mod applied;
    pub mod config;
    pub mod log;
    pub mod message;
    pub mod mistake;
    pub mod network;
    pub mod persister;
    pub mod plain;
    #[path = "../../tests/twin/raft.rs"]
    pub mod raft;
    pub mod random;
    mod record;
    pub mod rpc;
    pub mod store;
    pub mod weather;
}

//! Knowledge about the test harnesses ("testers") of the Go labs in MIT's distributed systems course, 6.824 / 6.5840.
//!
//! It covers the editions of 2020-24, 2025 and 2026, and the ports to Rust: which source files belong to the tester and not to the student,
//! what its failure messages mean, and which of its assertions assume timing. Keeping this in one module lets all parts
//! of the analyzer agree on it.

mod messages;
mod timing;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, Source, Trace};

pub use self::messages::classify;
pub(crate) use self::messages::{number_after, numbers_after};
pub use self::timing::{assumes_instant_kill, assumes_timing};
pub use crate::kinds::Symptom;

/// The name under which a scenario runs, as if it were a test of the Raft's package.
pub const SCENARIO_TEST: &str = "TestPeerscopeScenario";
/// The same for a scenario of the Raft alone, in the package of a service.
pub const RAFT_SCENARIO_TEST: &str = "TestPeerscopeRaftScenario";

/// Whether the test with this name executes scenarios. In Rust, the user declares it.
pub fn is_scenario(test: &str) -> bool {
    [SCENARIO_TEST, RAFT_SCENARIO_TEST].contains(&test) || test.rsplit("::").next() == Some("peerscope_scenario")
}

/// Whether `event` belongs to a scenario, on a lab or on nodes.
pub(crate) fn is_in_scenario(event: Event<'_>) -> bool {
    let (trace, test) = (event.trace(), event.test());
    test.is_some_and(|test| is_scenario(&trace.tests().name(test))) || crate::nodes::run_in(trace, test)
}

/// Folders that hold only the course's code.
const FOLDERS: [&str; 7] = ["labrpc", "labgob", "tester1", "kvtest1", "models1", "sockrpc", "demux"];
/// The course's files beside a solution. A trace names them relative to where the command ran, often without a folder.
const FILES: [&str; 8] =
    ["config.go", "persister.go", "test.go", "proxy.go", "config.rs", "persister.rs", "tester.rs", "tests.rs"];
/// The folders in which `server.go` is the tester's, since 2025. In the others it is the student's.
const WITH_TESTER_SERVER: [&str; 2] = ["raft1", "rsm"];

const RETURNED_TERM: &str = "returned_term";
const RETURNED_INDEX: &str = "returned_index";

/// The parts of `path` or `path:line`, from the file's name upwards.
fn parts(src: &str) -> impl Iterator<Item = &str> {
    let path = src.rsplit_once(':').filter(|(_, line)| line.bytes().all(|it| it.is_ascii_digit()));
    path.map_or(src, |(path, _)| path).rsplit(['/', '\\'])
}

/// Whether `src`, a `path` or a `path:line` in a lab, belongs to the tester and not to the solution.
///
/// Other programs have files with these names too, so check [`is_lab`] first.
pub fn is_tester_file(src: &str) -> bool {
    let mut parts = parts(src);
    let (file, folder) = (parts.next().unwrap_or_default(), parts.next());
    file.ends_with("_test.go")
        || FILES.contains(&file)
        || file == "server.go" && folder.is_some_and(|folder| WITH_TESTER_SERVER.contains(&folder))
        || folder.into_iter().chain(parts).any(|folder| FOLDERS.contains(&folder))
}

/// Whether `trace` is of a rewritten program that uses the course's tester or its `labrpc`.
///
/// This is cheap, except for a Go trace that has peers but no `lab` mark, which takes up to one full scan.
pub fn is_lab(trace: &Trace) -> bool {
    if !trace.sources().iter().any(Source::is_rewritten) || crate::nodes::starts(trace).next().is_some() {
        return false;
    }
    // The MapReduce lab has neither `labrpc` nor peers.
    let is_map_reduce = |src| parts(src).next() == Some("mr_test.go");
    // Recognize a trace without the mark by its source files. Many other programs have a `config.go`.
    let is_provided = |src| parts(src).any(|part| part == "test_test.go" || FOLDERS.contains(&part));
    trace.sources().iter().any(Source::is_lab)
        || trace.events_of(&[Kind::TestBegin]).filter_map(|event| event.src()).any(is_map_reduce)
        || !trace.peers().is_empty() && trace.events().filter_map(|event| event.src()).any(is_provided)
}

/// The term and the claim to lead that a solution's `GetState` returned, if `event` records that they contradict the
/// peer's state.
pub(crate) fn wrong_state(event: Event<'_>) -> Option<(i64, bool)> {
    event.field(RETURNED_TERM).zip(event.field("returned_leader"))
}

/// The index that `start` has returned and that of the entry which it has appended, if `event` records that they differ.
pub(crate) fn wrong_index(event: Event<'_>) -> Option<(i64, u64)> {
    event.field(RETURNED_INDEX).zip(event.field("entry_index")).filter(|_| event.topic() == Some("state"))
}

/// All events with a [`wrong_index`].
pub(crate) fn wrong_indexes(trace: &Trace) -> impl Iterator<Item = Event<'_>> {
    trace.events_with_field(&[Kind::Log], RETURNED_INDEX).filter(|event| wrong_index(*event).is_some())
}

/// All events with a [`wrong_state`].
pub(crate) fn wrong_states(trace: &Trace) -> impl Iterator<Item = (Event<'_>, i64, bool)> {
    let events = trace.events_with_field(&[Kind::Log], RETURNED_TERM);
    events.filter_map(|event| wrong_state(event).map(|(term, is_leader)| (event, term, is_leader)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_each_edition_are_recognized() {
        for src in [
            "config.go:9",
            "test_test.go",
            "raft1/raft_test.go:120",
            "raft1/server.go:40",
            "../tester1/demux/dmxsrv.go:7",
            r"C:\lab\labrpc\labrpc.go",
        ] {
            assert!(is_tester_file(src), "{src}");
        }
        for src in ["raft.go:9", "kvraft1/server.go:40", "server.go", "shardconfig.go:3", "mylabrpc/a.go:1", ""] {
            assert!(!is_tester_file(src), "{src}");
        }
    }

    #[test]
    fn peers_alone_do_not_make_a_lab() {
        let is_lab = |meta: &str, src: &str| {
            is_lab(&crate::testing::trace_from_jsonl(&format!(
                r#"{{"peerscope":1,"unit":"ns","meta":{{{meta}}}}}
                {{"ts":1,"task":1,"kind":"test.begin","name":"T","src":"{src}"}}
                {{"ts":2,"peer":0,"task":1,"kind":"peer.start","src":"node.go:3"}}"#
            )))
        };
        assert!(is_lab(r#""language":"go","lab":true"#, "node_test.go:1"));
        assert!(is_lab(r#""language":"go""#, "test_test.go:1"));
        assert!(is_lab(r#""language":"go""#, "mr/mr_test.go:1"));
        assert!(!is_lab(r#""language":"go""#, "node_test.go:1"));
        assert!(is_lab(r#""language":"go""#, "../tester1/config.go:1"));
        assert!(!is_lab(r#""language":"go""#, "config/config.go:1"));
        assert!(!is_lab("", "test_test.go:1"));
    }
}

//! Knows which part of a lab each test of a course needs, and up to which part a student's tests pass.

use peerscope_explore::scenario::generate::Part;
use peerscope_run::target::TestId;

use crate::suite::test::{Role, Searched};

/// Each part of the lab, and the short tests of a Raft and of a key/value service that cannot pass without it.
const PARTS: [(Part, [&str; 2]); 4] = [
    (Part::Elections, ["testreelection", "testbasic"]),
    (Part::Log, ["testfailagree", "testbasic"]),
    (Part::Persistence, ["testpersist1", "testpersistoneclient"]),
    (Part::Snapshots, ["testsnapshotinstall", "testsnapshotrecover"]),
];

/// Those of talent-plan's key/value service. The ones above take most of a short search there.
const RUST_SERVICE_KEYS: [&str; 2] = ["testunreliableonekey", "testsnapshotrpc"];

/// Whether `test` is of a Rust lab. A Go test has no module.
pub(super) fn is_rust(test: &TestId) -> bool {
    !test.module().is_empty()
}

/// Whether `test` is of a key/value service, and not of its Raft.
pub(super) fn is_service(test: &TestId) -> bool {
    let unit = if is_rust(test) { test.module() } else { package_name(test) };
    unit.starts_with("kv")
}

pub(super) fn is_sharded(test: &TestId) -> bool {
    package_name(test).starts_with("shardkv")
}

/// Returns the last element of the path of the package of `test`.
fn package_name(test: &TestId) -> &str {
    test.package.rsplit('/').next().unwrap_or_default()
}

/// Returns the name of a test without its module, in a form that is the same in Go and Rust.
fn short_name(test: &TestId) -> String {
    let path = test.name.as_deref().unwrap_or_default();
    let name = path.rsplit("::").next().unwrap_or_default();
    name.replace('_', "").to_ascii_lowercase()
}

/// Whether `name` is `key` with a suffix like "3b".
fn has_stem(name: &str, key: &str) -> bool {
    name.strip_prefix(key).is_some_and(|rest| rest.len() == 2)
}

/// Whether `test` is a key test: a short test of the course that must pass before scenarios can use its part of the lab.
pub(in crate::suite) fn is_key(test: &TestId) -> bool {
    let name = short_name(test);
    if is_sharded(test) {
        return sharded_part(&name).is_some();
    }
    if is_rust(test) && is_service(test) {
        return RUST_SERVICE_KEYS.iter().any(|key| has_stem(&name, key));
    }
    let mut keys = PARTS.iter().flat_map(|(_, keys)| keys);
    keys.any(|key| has_stem(&name, key))
}

/// Returns the part of the lab that a test of the course needs, by its name, which ends like "3B". Returns `None` for any
/// other test, and for a test of a service that stands for no part.
pub(super) fn part_of(test: &TestId) -> Option<Part> {
    let name = short_name(test);
    if is_sharded(test) {
        return sharded_part(&name);
    }
    let [.., b'0'..=b'9', letter @ b'a'..=b'd'] = name.as_bytes() else { return None };
    // In the Raft lab, the letter is the part.
    if !is_service(test) {
        let (part, _keys) = PARTS[usize::from(letter - b'a')];
        return Some(part);
    }
    // In the lab of a service, the start of the name shows the part.
    if name.starts_with("testsnapshot") {
        Some(Part::Snapshots)
    } else if name.starts_with("testpersist") {
        Some(Part::Persistence)
    } else if is_key(test) || has_stem(&name, "testbasic") {
        Some(Part::Elections)
    } else {
        None
    }
}

/// Returns the part that a short test of a sharded service needs.
fn sharded_part(name: &str) -> Option<Part> {
    // Only later editions end the name like "5A".
    let stem = name.split(['4', '5']).next()?;
    match stem {
        "testjoinleave" | "testjoinleavebasic" => Some(Part::Elections),
        "testsnapshot" | "testshutdown" => Some(Part::Persistence),
        "testdeletebasic" => Some(Part::Snapshots),
        _ => None,
    }
}

/// Returns the part of the lab that `scenario` can use only once `test` passes, if it depends on that test.
pub(super) fn part_for(scenario: &TestId, test: &Searched) -> Option<Part> {
    if test.id.binary != scenario.binary || test.role != Role::Test {
        return None;
    }
    let part = part_of(&test.id)?;
    let is_of_same_module = test.id.module() == scenario.module();
    // In Rust, a service shares its binary with its Raft, which does all persisting until there are snapshots.
    let is_inherited = is_service(scenario) && part == Part::Persistence && is_key(&test.id);
    if is_of_same_module || is_inherited { Some(part) } else { None }
}

/// Returns the tests that keep `scenario` from using a part, each with that part.
pub(super) fn blocking_tests<'t>(tests: &'t [Searched], scenario: &TestId) -> Vec<(Part, &'t Searched)> {
    let mut blocking = Vec::new();
    for test in tests {
        if test.has_passed_assertions {
            continue;
        }
        // A key test, one of the few that stand for a part, blocks that part until it passes. Any other test does so only
        // once it has run without passing.
        let is_blocking = test.runs() > 0 || is_key(&test.id);
        if is_blocking && let Some(part) = part_for(scenario, test) {
            blocking.push((part, test));
        }
    }
    blocking
}

/// Returns the last part up to which the tests beside `scenario` pass. A part without tests is taken to work.
pub(super) fn finished_part(tests: &[Searched], scenario: &TestId) -> Option<Part> {
    let first_blocked = blocking_tests(tests, scenario).into_iter().map(|(part, _)| part).min();
    let parts = PARTS.iter().map(|(part, _keys)| *part);
    parts.take_while(|part| Some(*part) != first_blocked).last()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tests_of_each_course_belong_to_a_part() {
        for (package, name, part, key) in [
            ("6.5840/raft1", "TestPersist13C", Some(Part::Persistence), true),
            ("6.5840/raft1", "TestBasicAgree3B", Some(Part::Log), false),
            ("6.5840/raft1", "TestRoundRobinLoad", None, false),
            ("6.824/kvraft", "TestSnapshotRecover3B", Some(Part::Snapshots), true),
            ("6.5840/kvraft1", "TestBasic4B", Some(Part::Elections), true),
            ("6.824/shardkv", "TestSnapshot", Some(Part::Persistence), true),
            ("6.5840/shardkv1", "TestJoinLeaveBasic5A", Some(Part::Elections), true),
            ("6.5840/shardkv1", "TestConcurrentReliable5C", None, false),
            ("raft", "raft::tests::test_fail_agree_2b", Some(Part::Log), true),
            ("raft", "raft::tests::test_snapshot_install_2d", Some(Part::Snapshots), true),
            ("raft", "kvraft::tests::test_basic_3a", Some(Part::Elections), false),
            ("raft", "kvraft::tests::test_unreliable_one_key_3a", Some(Part::Elections), true),
            ("raft", "kvraft::tests::test_persist_one_client_3a", Some(Part::Persistence), false),
            ("raft", "kvraft::tests::test_snapshot_rpc_3b", Some(Part::Snapshots), true),
            ("raft", "kvraft::tests::test_concurrent_3a", None, false),
        ] {
            let test = TestId { binary: None, package: package.into(), name: Some(name.into()) };
            assert_eq!((part_of(&test), is_key(&test)), (part, key), "{name}");
        }
    }
}

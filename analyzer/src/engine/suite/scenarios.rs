//! Fits our scenarios to how far a student has come, by the results of the course's tests.

use std::time::Duration;

use super::test::{Role, Searched};
use super::{State, Suite};
use crate::explore::plan::Injection;
use crate::explore::scenario::generate::{self, Part};
use crate::runner::target::TestId;

/// Each part of the lab, and the short tests of a Raft and of a key/value service that cannot pass without it.
const PARTS: [(Part, [&str; 2]); 4] = [
    (Part::Elections, ["testreelection", "testbasic"]),
    (Part::Log, ["testfailagree", "testbasic"]),
    (Part::Persistence, ["testpersist1", "testpersistoneclient"]),
    (Part::Snapshots, ["testsnapshotinstall", "testsnapshotrecover"]),
];

/// Returns the steps of the next run of `scenario`.
pub(super) fn steps(tests: &[Searched], scenario: &TestId, seed: u64) -> Vec<Injection> {
    let part = finished_part(tests, scenario).unwrap_or(Part::Elections);
    if is_sharded(scenario) { generate::sharded_steps(seed, part) } else { generate::steps(seed, part) }
}

fn is_sharded(test: &TestId) -> bool {
    test.package.rsplit('/').next().is_some_and(|package| package.starts_with("shardkv"))
}

/// Returns the part that a short test of a sharded service needs. Only later editions end its name like "5A".
fn sharded_part(name: &str) -> Option<Part> {
    match name.split(['4', '5']).next()? {
        "testjoinleave" | "testjoinleavebasic" => Some(Part::Elections),
        "testsnapshot" | "testshutdown" => Some(Part::Persistence),
        "testdeletebasic" => Some(Part::Snapshots),
        _ => None,
    }
}

impl Suite<'_> {
    /// Gives the scenarios of each package as much time as all its tests, once it can elect a leader.
    pub(super) fn update_scenarios(&self, state: &mut State) {
        for index in 0..state.tests.len() {
            let id = &state.tests[index].id;
            if id.is_scenario() && state.tests[index].role == Role::Test {
                let share = &mut state.shares.tests[index];
                share.weight =
                    state.tests.iter().filter(|test| test.id.binary == id.binary && test.role != Role::Race).count()
                        as f64;
                share.is_always_new = true;
                share.guess(Duration::from_millis(500));
                let is_early = finished_part(&state.tests, id).is_none();
                state.tests[index].is_replaced = is_early && state.tests[index].runs() == 0;
                self.update(state, index);
            }
        }
    }
}

/// Returns the module of a test, and its name in a form that is the same in Go and Rust.
fn split(test: &TestId) -> (&str, String) {
    let name = test.name.as_deref().unwrap_or_default();
    let (module, name) = name.rsplit_once("::").unwrap_or(("", name));
    (module, name.replace('_', "").to_ascii_lowercase())
}

/// Whether the result of `test` is needed before scenarios can use its part.
pub(super) fn is_key(test: &TestId) -> bool {
    let (_, name) = split(test);
    if is_sharded(test) {
        return sharded_part(&name).is_some();
    }
    PARTS.iter().flat_map(|part| part.1).any(|key| name.strip_prefix(key).is_some_and(|rest| rest.len() == 2))
}

/// Returns the part that a test of the course needs. The name of such a test ends like "3B".
fn part_of(test: &TestId) -> Option<Part> {
    let (_, name) = split(test);
    if is_sharded(test) {
        return sharded_part(&name);
    }
    let [.., b'0'..=b'9', letter @ b'a'..=b'd'] = name.as_bytes() else { return None };
    let is_service = test.package.rsplit('/').next().is_some_and(|package| package.starts_with("kv"));
    Some(match is_service {
        false => PARTS[usize::from(letter - b'a')].0,
        true if name.starts_with("testsnapshot") => Part::Snapshots,
        true if name.starts_with("testpersist") => Part::Persistence,
        true if is_key(test) => Part::Elections,
        true => return None,
    })
}

/// Returns the last part up to which the tests beside `scenario` pass. A part without tests is taken to work.
pub(super) fn finished_part(tests: &[Searched], scenario: &TestId) -> Option<Part> {
    let is_open = |test: &&Searched| !test.has_passed_assertions && (test.runs() > 0 || is_key(&test.id));
    let own = tests.iter().filter(|test| test.id.binary == scenario.binary && test.role == Role::Test).filter(is_open);
    let first_open =
        own.filter(|test| split(&test.id).0 == split(scenario).0).filter_map(|test| part_of(&test.id)).min();
    PARTS.iter().map(|part| part.0).take_while(|part| Some(*part) != first_open).last()
}

/// Returns what the scenarios have left out, if anything.
pub(super) fn gap(part: Option<Part>) -> Option<String> {
    let (what, tests) = match part {
        None => ("any scenario", "the first tests of the lab"),
        Some(Part::Elections) => ("scenarios with commands", "the tests of the log"),
        Some(Part::Log) => ("scenarios with crashes", "the tests of persistence"),
        Some(Part::Persistence) => ("scenarios with snapshots", "the tests of snapshots"),
        Some(Part::Snapshots) => return None,
    };
    Some(format!("{what}, because {tests} have not all passed; `--scenarios only` runs them anyway"))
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
        ] {
            let test = TestId { binary: None, package: package.into(), name: Some(name.into()) };
            assert_eq!((part_of(&test), is_key(&test)), (part, key), "{name}");
        }
    }
}

//! Fits our scenarios to how far a student has come, by the results of the course's tests.

use std::time::Duration;

use peerscope_explore::plan::Injection;
use peerscope_explore::scenario::generate::{self, Part};
use peerscope_run::target::TestId;

use super::test::{Role, Searched};
use super::{State, Suite};

/// Each part of the lab, and the short tests of a Raft and of a key/value service that cannot pass without it.
const PARTS: [(Part, [&str; 2]); 4] = [
    (Part::Elections, ["testreelection", "testbasic"]),
    (Part::Log, ["testfailagree", "testbasic"]),
    (Part::Persistence, ["testpersist1", "testpersistoneclient"]),
    (Part::Snapshots, ["testsnapshotinstall", "testsnapshotrecover"]),
];

/// Those of talent-plan's key/value service. The ones above take most of a short search there.
const RUST_SERVICE_KEYS: [&str; 2] = ["testunreliableonekey", "testsnapshotrpc"];

/// The crates that talent-plan provides, and the weight of their tests.
const COURSE_CRATES: [&str; 3] = ["labcodec", "labrpc", "linearizability"];
const COURSE_WEIGHT: f64 = 0.1;

/// The order of first runs in a Rust lab. Only a few can be open at once, so those that may be long come late.
enum Rank {
    RaftKey = 1,
    ServiceKey,
    /// A key test of its part has reached a stub.
    LikelyStub,
    OtherPackage,
    Raft,
    Service,
    CourseCrate,
    SearchedBefore,
}

/// Returns the steps of the next run of `test`.
pub(super) fn steps(tests: &[Searched], test: &Searched, seed: u64) -> Vec<Injection> {
    if test.has_nodes() {
        return generate::nodes::steps(seed);
    }
    let scenario = &test.id;
    let mut part = finished_part(tests, scenario).unwrap_or(Part::Elections);
    // The old edition of talent-plan has no part 2D. Go's driver sees by itself whether there are snapshots.
    if is_rust(scenario) && tests.iter().filter_map(|test| part_for(scenario, test)).max() == Some(Part::Persistence) {
        part = part.min(Part::Persistence);
    }
    if is_sharded(scenario) { generate::sharded_steps(seed, part) } else { generate::steps(seed, part) }
}

/// Notes that a run of `test` has these `injections`.
pub(super) fn note_steps(test: &mut Searched, injections: &[Injection]) {
    test.used_part = test.used_part.max(generate::part_used_by(injections));
}

fn is_rust(test: &TestId) -> bool {
    !test.module().is_empty()
}

fn is_service(test: &TestId) -> bool {
    let unit = if is_rust(test) { test.module() } else { test.package.rsplit('/').next().unwrap_or_default() };
    unit.starts_with("kv")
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
            if state.tests[index].is_scenario() && state.tests[index].role == Role::Test {
                let share = &mut state.shares.tests[index];
                share.weight =
                    state.tests.iter().filter(|test| test.id.binary == id.binary && test.role != Role::Race).count()
                        as f64;
                share.is_always_new = true;
                if !id.is_scenario() {
                    continue;
                }
                share.guess(Duration::from_millis(500));
                let is_early = finished_part(&state.tests, id).is_none();
                state.tests[index].is_replaced = is_early && state.tests[index].runs() == 0;
                self.update(state, index);
                if is_rust(&state.tests[index].id) {
                    reserve_time(state, index);
                }
            }
        }
    }
}

/// Lets the scenario at `index` start as soon as its key tests have had their turn. The first runs of a whole Rust
/// workspace take longer than most searches.
fn reserve_time(State { tests, shares, .. }: &mut State, index: usize) {
    let scenario = &tests[index].id;
    let is_own_key = |other: &usize| part_for(scenario, &tests[*other]).is_some() && is_key(&tests[*other].id);
    let keys = Vec::from_iter((0..tests.len()).filter(is_own_key));
    if keys.is_empty() {
        return;
    }
    shares.tests[index].is_reserved = keys.iter().all(|key| shares.tests[*key].has_begun());
    let stubs = Vec::from_iter(tests.iter().filter(|test| test.stub().is_some() && is_key(&test.id)));
    for (Searched { id, .. }, share) in tests.iter().zip(&mut shares.tests) {
        if share.has_begun() || id.is_doc_tests() {
            continue;
        }
        let is_of_course = COURSE_CRATES.contains(&id.package.as_str());
        if is_of_course {
            share.weight = share.weight.min(COURSE_WEIGHT);
        }
        let part = part_of(id).or(Some(Part::Elections));
        let needs = |stub: &&Searched| stub.id.module() == id.module() && part_of(&stub.id) <= part;
        share.is_awaited = is_key(id);
        share.rank = match (share.is_awaited, is_service(id)) {
            (true, false) => Rank::RaftKey,
            (true, true) => Rank::ServiceKey,
            _ if stubs.iter().any(needs) => Rank::LikelyStub,
            _ if id.binary != scenario.binary && !is_of_course => Rank::OtherPackage,
            _ if share.earlier_runs > 0 => Rank::SearchedBefore,
            _ if is_of_course => Rank::CourseCrate,
            (_, false) => Rank::Raft,
            (_, true) => Rank::Service,
        } as u8;
    }
}

/// Returns the name of a test without its module, in a form that is the same in Go and Rust.
fn short_name(test: &TestId) -> String {
    let name = test.name.as_deref().and_then(|name| name.rsplit("::").next());
    name.unwrap_or_default().replace('_', "").to_ascii_lowercase()
}

/// Whether `name` is `key` with a suffix like "3b".
fn has_stem(name: &str, key: &str) -> bool {
    name.strip_prefix(key).is_some_and(|rest| rest.len() == 2)
}

/// Whether the result of `test` is needed before scenarios can use its part.
pub(super) fn is_key(test: &TestId) -> bool {
    let name = short_name(test);
    if is_sharded(test) {
        return sharded_part(&name).is_some();
    } else if is_rust(test) && is_service(test) {
        return RUST_SERVICE_KEYS.iter().any(|key| has_stem(&name, key));
    }
    PARTS.iter().flat_map(|part| part.1).any(|key| has_stem(&name, key))
}

/// Returns the part that a test of the course needs. The name of such a test ends like "3B".
fn part_of(test: &TestId) -> Option<Part> {
    let name = short_name(test);
    if is_sharded(test) {
        return sharded_part(&name);
    }
    let [.., b'0'..=b'9', letter @ b'a'..=b'd'] = name.as_bytes() else { return None };
    Some(match is_service(test) {
        false => PARTS[usize::from(letter - b'a')].0,
        true if name.starts_with("testsnapshot") => Part::Snapshots,
        true if name.starts_with("testpersist") => Part::Persistence,
        true if is_key(test) || has_stem(&name, "testbasic") => Part::Elections,
        true => return None,
    })
}

/// Returns the part of `scenario` that needs `test` to pass.
fn part_for(scenario: &TestId, test: &Searched) -> Option<Part> {
    if test.id.binary != scenario.binary || test.role != Role::Test {
        return None;
    }
    let part = part_of(&test.id)?;
    // In Rust, a service shares its binary with its Raft, which does all persisting until there are snapshots.
    let is_inherited = is_service(scenario) && part == Part::Persistence && is_key(&test.id);
    (test.id.module() == scenario.module() || is_inherited).then_some(part)
}

/// Returns the tests that keep `scenario` from using a part, each with that part.
fn open_tests<'t>(tests: &'t [Searched], scenario: &TestId) -> impl Iterator<Item = (Part, &'t Searched)> {
    let is_open = |test: &&Searched| !test.has_passed_assertions && (test.runs() > 0 || is_key(&test.id));
    tests.iter().filter(is_open).filter_map(|test| Some((part_for(scenario, test)?, test)))
}

/// Returns the last part up to which the tests beside `scenario` pass. A part without tests is taken to work.
fn finished_part(tests: &[Searched], scenario: &TestId) -> Option<Part> {
    let first_open = open_tests(tests, scenario).map(|(part, _)| part).min();
    PARTS.iter().map(|part| part.0).take_while(|part| Some(*part) != first_open).last()
}

/// Returns what the scenarios of `test` have left out, unless that is not implemented. The report has its own line for stubs.
pub(super) fn gap(tests: &[Searched], test: &Searched) -> Option<String> {
    let scenario = &test.id;
    let (_, is_written) = open_tests(tests, scenario).map(|(part, test)| (part, test.stub().is_none())).min()?;
    let module = if is_rust(scenario) { format!(" in {}", scenario.module()) } else { String::new() };
    let finished = finished_part(tests, scenario);
    let (what, tests) = match finished {
        _ if !is_written => return None,
        None => ("any scenario", "the first tests of the lab"),
        Some(Part::Elections) => ("scenarios with commands", "the tests of the log"),
        Some(Part::Log) => ("scenarios with crashes", "the tests of persistence"),
        Some(Part::Persistence) => ("scenarios with snapshots", "the tests of snapshots"),
        Some(Part::Snapshots) => return None,
    };
    // A saved failure may have used that part, or a scenario before one of its tests failed.
    let has_begun = test.used_part > finished;
    let what = match finished {
        None if has_begun => "further scenarios".to_owned(),
        _ if has_begun => format!("further {what}"),
        _ => what.to_owned(),
    };
    Some(format!("{what}{module}, because {tests} have not all passed; `--scenarios only` runs them anyway"))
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

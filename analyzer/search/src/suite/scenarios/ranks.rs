//! Orders the first runs of a Rust lab, so that its scenarios can start early.

use peerscope_explore::scenario::generate::Part;
use peerscope_explore::shares::Share;
use peerscope_run::target::TestId;

use super::parts::{is_key, is_service, part_for, part_of};
use crate::suite::state::State;
use crate::suite::test::Searched;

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

/// Lets the scenario at `index` start as soon as its key tests have begun. Those are the few short tests that must pass
/// before it can use a part of the lab. The first runs of a whole Rust workspace take longer than most searches.
pub(super) fn reserve_time(state: &mut State, index: usize) {
    let scenario = &state.tests[index].id;
    let is_own_key = |test: &Searched| part_for(scenario, test).is_some() && is_key(&test.id);
    let own_keys = Vec::from_iter(state.entries().filter(|(test, _)| is_own_key(test)));
    if own_keys.is_empty() {
        return;
    }
    let have_keys_begun = own_keys.iter().all(|(_, share)| share.has_begun());
    state.shares.tests[index].is_reserved = have_keys_begun;

    // Order the first runs that have not begun, with the key tests first.
    let keys_with_stub = Vec::from_iter(state.tests.iter().filter(|test| test.stub().is_some() && is_key(&test.id)));
    for (test, share) in state.tests.iter().zip(&mut state.shares.tests) {
        if share.has_begun() || test.id.is_doc_tests() {
            continue;
        }
        if is_of_course_crate(&test.id) {
            share.weight = share.weight.min(COURSE_WEIGHT);
        }
        share.is_awaited = is_key(&test.id);
        share.rank = rank(&test.id, share, scenario, &keys_with_stub) as u8;
    }
}

/// Returns the place of the first run of `test` in the lab of `scenario`.
///
/// The key tests go first, because scenarios wait for them. `keys_with_stub` are those that have reached unwritten code,
/// which the tests that build on them will probably reach too.
fn rank(test: &TestId, share: &Share, scenario: &TestId, keys_with_stub: &[&Searched]) -> Rank {
    if is_key(test) {
        return if is_service(test) { Rank::ServiceKey } else { Rank::RaftKey };
    }
    if keys_with_stub.iter().any(|key| builds_on(test, &key.id)) {
        return Rank::LikelyStub;
    }
    if test.binary != scenario.binary && !is_of_course_crate(test) {
        return Rank::OtherPackage;
    }
    if share.earlier_runs > 0 {
        return Rank::SearchedBefore;
    }
    if is_of_course_crate(test) {
        return Rank::CourseCrate;
    }
    if is_service(test) { Rank::Service } else { Rank::Raft }
}

/// Whether `test` is in the module of a `key` test, and belongs to the same part of the lab or to a later one.
fn builds_on(test: &TestId, key: &TestId) -> bool {
    let part = part_of(test).unwrap_or(Part::Elections);
    key.module() == test.module() && part_of(key).is_none_or(|part_of_key| part_of_key <= part)
}

fn is_of_course_crate(test: &TestId) -> bool {
    COURSE_CRATES.contains(&test.package.as_str())
}

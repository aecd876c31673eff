//! The runs in which several tests of a binary share one process.
//!
//! - `together` runs them as the user's command does, so that tests which share state meet.
//! - `batch` screens the short ones with injections, and `survey` gives many their first run. Both save starts of processes.
//! - `plain` runs them without the simulator.

pub(super) mod batch;
mod blame;
pub(super) mod plain;
pub(super) mod survey;
pub(super) mod together;

use peerscope_run::target::{Meeting, TestId};

use super::context::Context;
use super::state::State;
use super::test::{Role, Searched};
use super::{members, needs};

/// Adds the entries that run several tests in one process, for the binary of the test at `index`: its group, which runs them
/// as the user's command does, and its batches, which screen the short ones.
///
/// Does nothing if the command gives each test its own process, if the group exists, or until two tests have passed.
pub(super) fn add_group(context: &Context<'_>, state: &mut State, index: usize) {
    let id = TestId { name: None, ..state.tests[index].id.clone() };
    if context.target.meeting() == Meeting::Never || id.binary.is_none() {
        return;
    }
    let exists = state.tests.iter().any(|entry| entry.id == id && !entry.role.is_plain());
    if exists {
        return;
    }
    let [first, second, ..] = members::passing(state, id.binary)[..] else { return };
    // The smallest run of a group has two tests.
    let guess = first.time + second.time;
    let weight = (state.entries_of(id.binary).count() as f64).sqrt();
    let group = Searched::of_binary(id.clone(), Role::Group, context.provoker(&id));
    let group_index = state.add(group, weight, Some(guess));
    needs::update(context, state, group_index);
    batch::add_entry(context, state, id);
}

/// Returns the seed for Go's `-shuffle` in a run with this `seed`. It must fit in a signed integer.
fn shuffle_seed(seed: u64) -> u64 {
    seed >> 1
}

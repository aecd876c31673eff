//! Collects the lock orders of each run, which the report joins across the tests.

use peerscope_detect::detect::detectors::lock_order_inversion::DETECTOR;
use peerscope_run::target::TestId;

use crate::campaign::Done;
use crate::suite::context::Context;
use crate::suite::kind::RunKind;
use crate::suite::state::State;
use crate::verdict::Recording;

/// Adds the lock orders of a run of the entry at `index`.
pub(super) fn learn(context: &Context<'_>, state: &mut State, index: usize, kind: RunKind, done: &Done) {
    // A lean run lacks the events of locks. A batch only screens tests that also have runs of their own.
    let only_screens = done.verdict.recording == Recording::Lean || kind == RunKind::Batch;
    if only_screens || !context.checks().selects(&DETECTOR) {
        return;
    }
    let entry = &state.tests[index].id;
    // Subtests share the setup of their parent, so they count as that test.
    let test_of = |name: &str| TestId { name: name.split('/').next().map(str::to_owned), ..entry.clone() };
    for trace in &done.outcome.traces {
        state.lock_orders.add(trace, test_of);
    }
}

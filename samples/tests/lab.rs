//! Tests that the bug-free Raft lab and all fixed sample programs are correct. It checks their recorded traces, and not
//! only the verdicts of their own tests.

use peerscope_analyzer::testing::{Checks, checked};
use peerscope_samples::lab::mistake::Mistake;
use peerscope_samples::lab::tester::Tester;
use peerscope_samples::registry::SAMPLES;

#[test]
fn the_correct_raft_passes_all_phases() -> Result<(), String> {
    let checked = checked();
    checked.finish(Tester::new(5, Mistake::None, 1).run())
}

/// The samples run in sequence in one process. Leftovers from one must not cause findings in the next.
#[test]
fn fixed_samples_pass_their_own_checks() {
    for sample in SAMPLES {
        for variant in sample.variants.iter().filter(|it| it.expect.is_empty() && it.also.is_empty()) {
            let checked = Checks::new().deny("warning").begin();
            let verdict = checked.finish((variant.run)(1));
            assert_eq!(verdict, Ok(()), "{} ({})", sample.name, variant.name);
        }
    }
}

//! Tests that the bug-free Raft lab and all fixed sample programs are correct. It checks their recorded traces, and not
//! only the verdicts of their own tests.

use peerscope_analyzer::testing::{Checks, checked};
use peerscope_samples::lab::mistake::Mistake;
use peerscope_samples::lab::tester::Tester;
use peerscope_samples::registry::SAMPLES;

#[test]
fn a_raft_without_mistakes_goes_through_all_phases() -> Result<(), String> {
    let checked = checked();
    checked.finish(Tester::new(5, Mistake::None, 1).run())
}

/// The samples run in sequence in one process. Leftovers from one must not cause findings in the next.
#[test]
fn repaired_programs_are_right_in_all_they_do() {
    for sample in SAMPLES {
        for variant in sample.variants.iter().filter(|it| it.expect.is_empty() && it.also.is_empty()) {
            let checked = Checks::new().deny("warning").begin();
            let verdict = checked.finish((variant.run)(1));
            assert_eq!(verdict, Ok(()), "{} ({})", sample.name, variant.name);
        }
    }
}

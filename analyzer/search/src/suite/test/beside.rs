//! Gives each further bug of a failed run a run of its own.
//!
//! A run is shrunk, explained and saved for one root cause. If it has another one that is new, it is repeated for that.

use super::{Beside, Recipe, Searched};
use crate::campaign::Done;
use crate::causes::Cause;
use crate::suite::kind::RunKind;

/// Notes each new root cause that a failed run of `test` has beside its main one, and plans to repeat the run for it.
pub(super) fn follow_other_bugs(test: &mut Searched, done: &Done) {
    for cause in &done.verdict.beside {
        let is_known = has_failure(test, cause) || test.beside.iter().any(|noted| noted.cause == *cause);
        if is_known {
            continue;
        }
        // A run in real time, or one of several tests, cannot be repeated alone. The cause then waits for the next run that
        // has it.
        let is_repeatable = done.run.seed.is_some() && done.others.is_empty();
        if is_repeatable {
            test.planned.push_front(RunKind::Beside(test.beside.len()));
        }
        let recipe = Recipe { seed: done.origin_seed, injections: done.origin.clone() };
        test.beside.push(Beside { cause: cause.clone(), recipe, date: done.run.date });
    }
}

fn has_failure(test: &Searched, cause: &Cause) -> bool {
    test.ledger.failures.iter().any(|done| done.verdict.root_cause() == Some(cause))
}

/// Returns a "not checked" line for each root cause that has only happened beside another, and has had no run of its own.
pub(in crate::suite) fn gaps(tests: &[Searched]) -> Vec<String> {
    let mut gaps = Vec::new();
    for test in tests {
        for Beside { cause, .. } in &test.beside {
            // A test can have a second entry, with the race detector.
            let has_own_run = tests.iter().any(|entry| entry.id == test.id && has_failure(entry, cause));
            if !has_own_run {
                gaps.push(format!(
                    "the failure `{cause}` of {}, because it has only happened beside another one; search that test for longer",
                    test.id
                ));
            }
        }
    }
    gaps
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Fake, FakeTest};
    use crate::suite::{Options, Suite};
    use peerscope_run::target::Target;

    #[test]
    fn a_bug_that_has_had_no_run_of_its_own_is_named() {
        let target = Fake::new(&[FakeTest::new("TestA", |_| Some(10))]);
        let suite = Suite::new(&target, target.tests().unwrap(), &[], Options::default());
        let cause = Cause::Found { detector: "agreement".into(), src: Some("a.go:3".into()) };
        let mut state = suite.state();
        assert!(gaps(&state.tests).is_empty());
        let recipe = Recipe { seed: 1, injections: Vec::new() };
        state.tests[0].beside.push(Beside { cause, recipe, date: None });
        assert!(gaps(&state.tests)[0].starts_with("the failure `agreement at a.go:3` of TestA"));
    }
}

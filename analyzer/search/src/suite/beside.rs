//! Gives each further bug of a failed run a run of its own.
//!
//! A run is shrunk, explained and saved for one root cause. If it has another one that is new, it is repeated for that.

use super::step::Step;
use super::test::{Beside, Searched};
use crate::campaign::Done;
use crate::causes::Cause;

impl Searched {
    pub(super) fn follow_other_bugs(&mut self, done: &Done) {
        for cause in &done.verdict.beside {
            if self.has_failure(cause) || self.beside.iter().any(|it| it.cause == *cause) {
                continue;
            }
            // Other runs cannot be repeated alone. The next one that has this cause is examined for it.
            let is_repeatable = done.run.seed.is_some() && done.others.is_empty();
            if is_repeatable {
                self.steps.push_front(Step::Beside(self.beside.len()));
            }
            let plan = done.origin.clone();
            self.beside.push(Beside { cause: cause.clone(), seed: done.origin_seed, date: done.run.date, plan });
        }
    }

    fn has_failure(&self, cause: &Cause) -> bool {
        self.ledger.failures.iter().any(|done| done.verdict.root_cause() == Some(cause))
    }
}

/// Names the root causes that have not got a run of their own.
pub(super) fn gaps(tests: &[Searched]) -> Vec<String> {
    let mut gaps = Vec::new();
    for test in tests {
        for Beside { cause, .. } in &test.beside {
            // A test can have a second entry, with the race detector.
            if !tests.iter().any(|other| other.id == test.id && other.has_failure(cause)) {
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
        state.tests[0].beside.push(Beside { cause, seed: 1, date: None, plan: Vec::new() });
        assert!(gaps(&state.tests)[0].starts_with("the failure `agreement at a.go:3` of TestA"));
    }
}

//! How much a search knows about a failure. That decides whether it gets an entry, and whether its headline has a line.

use peerscope_detect::course;
use peerscope_detect::detect::registry;
use peerscope_detect::finding::TASK_PANICKED;
use peerscope_detect::kinds::Check;
use peerscope_report::report::twin::{Cause, CauseKind};

use crate::Verdict;

/// From the most that is known to the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Proof {
    /// A broken rule, a panic, a hang, or a cause that an experiment has shown.
    Proved,
    /// A Raft cluster makes no progress. The trace shows that, but not which line is at fault.
    Stall,
    /// Only a check of the test has failed.
    Unexplained,
}

impl Proof {
    pub(crate) fn of(verdict: &Verdict, is_lab: bool) -> Proof {
        if verdict.lost_write().is_some() {
            return Proof::Proved;
        }
        if is_stall(verdict) {
            return Proof::Stall;
        }

        let (detector, line) = verdict.finding();
        // A lab's tester also reports failed checks by a panic.
        let is_in_tester = is_lab && line.is_some_and(course::is_tester_file);
        let is_panic = detector == Some(TASK_PANICKED) && !is_in_tester;
        let check = verdict.test_failure.as_ref().and_then(|failure| failure.check);
        let is_rule = verdict.is_proved() || is_lab && check.is_some_and(Check::is_broken_rule);
        let is_hang = verdict.provocation.endless_wait.is_some();
        let has_cause = verdict.deciding.as_ref().is_some_and(|choice| !is_lab || !is_vague_in_lab(choice));
        if is_rule || is_panic || is_hang || has_cause { Proof::Proved } else { Proof::Unexplained }
    }
}

pub(super) fn is_stall(verdict: &Verdict) -> bool {
    let (detector, _) = verdict.finding();
    detector.and_then(registry::find).is_some_and(|it| it.matches("raft/liveness"))
}

/// Whether a deciding choice says little about a lab. All its tests draw random values, and any pause or other order
/// changes the later ones.
pub(super) fn is_vague_in_lab(choice: &Cause) -> bool {
    let is_bare_pause = choice.kind == CauseKind::Pause && choice.order.is_none();
    matches!(choice.kind, CauseKind::Random | CauseKind::Order) || is_bare_pause
}

#[cfg(test)]
mod tests {
    use peerscope_detect::course::Symptom;
    use peerscope_detect::finding::TestFailure;

    use super::Proof::{Proved, Stall, Unexplained};
    use super::*;
    use crate::causes;

    fn verdict(detector: &str, line: &str) -> Verdict {
        let cause = causes::Cause::Found { detector: detector.into(), src: Some(line.into()) };
        Verdict { failure: Some((cause, String::new())), ..Verdict::default() }
    }

    #[test]
    fn rules_panics_and_hangs_are_proved() {
        for (detector, line, expected) in [
            ("double-vote", "raft.go:3", Proved),
            ("deadlock-cycle", "raft.go:3", Proved),
            ("task-panicked", "raft.go:3", Proved),
            ("commit-stalled", "raft.go:3", Stall),
            ("task-panicked", "config.go:3", Unexplained),
            ("test-failed", "raft_test.go:3", Unexplained),
        ] {
            assert_eq!(Proof::of(&verdict(detector, line), true), expected, "{detector} at {line}");
        }
        assert_eq!(Proof::of(&verdict("task-panicked", "config.go:3"), false), Proved);
    }

    #[test]
    fn a_rule_that_the_driver_checks_is_proved() {
        let proof = |check| {
            let test_failure = Some(TestFailure {
                message: "any words".into(),
                check: Some(check),
                symptom: Symptom::Other,
                spins: false,
                counts: None,
            });
            Proof::of(&Verdict { test_failure, ..verdict("test-failed", "raft.go:3") }, true)
        };
        assert_eq!(proof(Check::ErasedSnapshot), Proved);
        assert_eq!(proof(Check::WrongDelivery), Proved);
        assert_eq!(proof(Check::NoRecovery), Unexplained);
    }

    #[test]
    fn a_random_value_an_order_or_a_bare_pause_explains_nothing_in_a_lab() {
        for (kind, in_lab) in [
            (CauseKind::Random, Unexplained),
            (CauseKind::Order, Unexplained),
            (CauseKind::Pause, Unexplained),
            (CauseKind::MapOrder, Proved),
        ] {
            let deciding = Some(Cause::new(kind, None, None, String::new(), ""));
            let verdict = Verdict { deciding, ..verdict("test-failed", "raft_test.go:3") };
            assert_eq!(Proof::of(&verdict, true), in_lab);
            assert_eq!(Proof::of(&verdict, false), Proved);
        }
    }
}

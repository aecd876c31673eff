//! The `invariant-violated` detector: reports a failed `invariant!` check in the traced program.
//!
//! The finding is unconfirmed if another task may have been in the middle of an update. A failure that can be traced to
//! the release of a lock is left to `invariant-broken-at-unlock`.

use peerscope_format::vocabulary::Kind;

use crate::describe::Words;
use crate::detect::chains::{finish, section};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps;
use crate::detect::gaps::{filtered, missing_parts};
use crate::facts::Facts;
use crate::facts::state::invariants::{Broken, Place};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "invariant-violated",
    summary: "an `invariant!` check failed",
    explain: Explain {
        what_it_is: "\
An invariant declared with `invariant!` was false while no update was in progress. A task may temporarily break an \
invariant while holding the lock that protects it, so a check made without that lock is unconfirmed.",
        why_it_matters: "\
The program continues with corrupt state. Symptoms such as a wrong result, a second leader or a panic appear far from \
the root cause.",
        example: "  tasks 1 to 10: transfer money between accounts, and end
  the test: invariant!(\"no money is made or lost\", alice + bob == 200, alice, bob)     // alice = 97, bob = 100",
        how_to_fix: "\
Inspect the preceding writes, latest first. Check the invariant after every update to narrow down the cause, and hold \
the lock that protects it while checking.",
        trace: include_str!("examples/invariant_violated.txt"),
    },
    needs: &[Need::Order, Need::Holds],
    judges_by: &[Kind::Invariant],
    thresholds: &[],
    idle: gaps::no_invariants,
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut outcome = Outcome::new(Vec::new(), missing_parts(facts));
    for broken in facts.broken_invariants() {
        match broken.place {
            Place::Released { .. } => outcome.reported_elsewhere = true,
            Place::Quiet { .. } | Place::Amid(_) => outcome.findings.push(report(facts, broken)),
        }
    }
    outcome
}

fn report(facts: &Facts<'_>, broken: &Broken<'_>) -> Finding {
    let words = Words(facts.trace());
    let who = words.author(broken.look);
    let lock = |lock| words.lock(facts, lock, facts.trace().event(broken.look).peer());
    // Missing events may hide a lock hold, and thus an update in progress.
    let coverage = facts.coverage();
    let may_hide_update = (coverage.lost || coverage.damaged) && broken.may_be_temporary;
    let is_sure = !may_hide_update && filtered::gaps(facts, &[Kind::LockAcquire]).is_empty();
    let (class, but) = match broken.place {
        Place::Amid(id) => {
            (Class::Suspected, format!(" (possibly temporary: the holder of {} may restore it)", lock(id)))
        }
        _ if is_sure => (Class::Happened, String::new()),
        _ => (Class::Suspected, " (possibly temporary: an update may have been in progress)".to_owned()),
    };
    let sees = broken.sees();
    let title = format!("`{}` does not hold: {who} {sees}{but}", broken.name);
    let mut finding = Finding::new(class, Nature::Violation, broken.look, title, "");
    if let Place::Quiet { write: Some(write) } = broken.place {
        finding.witness(write, format!("{} without the lock", words.changing(write)));
    }
    finding.witness(broken.look, format!("{who} {sees}"));
    finish(facts, &mut finding);
    let variables = broken.variables.iter().map(|variable| Object::Variable(*variable));
    finding.affected_by = variables.chain(section(facts, broken.look)).map(|object| (object, broken.look)).collect();
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END_IN_TASK, check_ended_in_task};
    use crate::testing::verdict::check;

    #[test]
    fn a_write_without_the_lock_is_a_cause() {
        check_ended_in_task(
            r#"
            {"ts":1,"task":1,"kind":"var.write","var":"alice","value":97,"version":1,"src":"bank.rs:1"}
            {"ts":2,"task":2,"kind":"lock.acquire","lock":"bank","seq":1}
            {"ts":3,"task":2,"kind":"var.read","var":"alice","value":97,"version":1,"src":"bank.rs:3"}
            {"ts":4,"task":2,"kind":"invariant","name":"total","holds":false,"src":"bank.rs:4"}
            {"ts":5,"task":2,"kind":"lock.release","lock":"bank","seq":1}

            error invariant-violated: `total` does not hold: task 2 observes the violation
              bank.rs:1 task 1 writes `alice` = 97 without the lock
              bank.rs:4 task 2 observes the violation
              because of data-race
            "#,
        );
    }

    #[test]
    fn a_check_without_the_lock_may_see_a_partial_update() {
        let look = |task: u32, holds: bool| {
            format!(r#"{{"ts":5,"task":{task},"kind":"invariant","name":"total","holds":{holds},"src":"bank.rs:5"}}"#)
        };
        let amid = |look: &str, verdict: &str| {
            check_ended_in_task(&format!(
                r#"
                {{"ts":1,"task":2,"kind":"lock.acquire","lock":"bank","seq":1}}
                {{"ts":2,"task":2,"kind":"invariant","name":"total","holds":true}}
                {{"ts":3,"task":2,"kind":"lock.release","lock":"bank","seq":1}}
                {{"ts":4,"task":1,"kind":"lock.acquire","lock":"bank","seq":2}}
                {look}
                {{"ts":6,"task":1,"kind":"invariant","name":"total","holds":true}}
                {{"ts":7,"task":1,"kind":"lock.release","lock":"bank","seq":2}}

                {verdict}
                "#
            ));
        };
        amid(
            &look(2, false),
            "info invariant-violated: `total` does not hold: task 2 observes the violation (possibly temporary: the holder of lock `bank` may restore it)
              bank.rs:5 task 2 observes the violation",
        );
        // The lock holder restores the invariant before it unlocks.
        amid(&look(1, false), "clean invariant-broken-at-unlock\nclean invariant-violated");
        amid(&look(2, true), "clean invariant-violated");
    }

    #[test]
    fn a_record_of_several_peers_shows_no_locking_bug() {
        check_ended_in_task(
            r#"
            {"ts":1,"peer":0,"task":1,"kind":"msg.send","msg":1,"to":1}
            {"ts":2,"peer":0,"task":1,"kind":"lock.acquire","lock":"ledger","seq":1}
            {"ts":3,"peer":0,"task":1,"kind":"lock.release","lock":"ledger","seq":1}
            {"ts":4,"peer":1,"task":2,"kind":"lock.acquire","lock":"ledger","seq":2}
            {"ts":5,"peer":1,"task":2,"kind":"invariant","name":"agree","holds":false,"src":"a.rs:5"}
            {"ts":6,"peer":1,"task":2,"kind":"lock.release","lock":"ledger","seq":2}

            error invariant-violated: `agree` does not hold: task 2 of peer 1 observes the violation
              a.rs:5 task 2 of peer 1 observes the violation
            "#,
        );
    }

    #[test]
    fn lost_events_excuse_only_a_check_that_is_known_to_see_updates() {
        let after = |earlier: &str, severity: &str, doubt: &str| {
            check_ended_in_task(&format!(
                r#"
                {{"ts":1,"task":1,"kind":"lock.acquire","lock":"bank","seq":1}}
                {{"ts":2,"task":1,"kind":"invariant","name":"total","holds":{earlier},"src":"bank.rs:2"}}
                {{"ts":3,"task":1,"kind":"invariant","name":"total","holds":true,"src":"bank.rs:3"}}
                {{"ts":4,"task":1,"kind":"lock.release","lock":"bank","seq":1}}
                {{"ts":5,"kind":"lost","events":9}}
                {{"ts":6,"task":1,"kind":"invariant","name":"total","holds":false,"src":"bank.rs:2"}}

                {severity} invariant-violated: `total` does not hold: task 1 observes the violation{doubt}
                  bank.rs:2 task 1 observes the violation
                gap invariant-violated: events of unknown peers were lost while recording
                "#
            ));
        };
        after("true", "error", "");
        after("false", "info", " (possibly temporary: an update may have been in progress)");
    }

    #[test]
    fn missing_events_are_a_gap() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"invariant","name":"total","holds":true}

            gap invariant-violated: the trace is truncated; later events are unknown
            "#,
        );
        check_ended_in_task(
            r#"
            {"peerscope":1,"unit":"ns","meta":{"filter":"lock=off"}}
            {"ts":1,"task":1,"kind":"invariant","name":"total","holds":false,"src":"bank.rs:5"}

            info invariant-violated: `total` does not hold: task 1 observes the violation (possibly temporary: an update may have been in progress)
              bank.rs:5 task 1 observes the violation
            "#,
        );
        check(&format!("{END_IN_TASK}\nidle invariant-violated: no `invariant!` is evaluated"));
    }
}

//! The `self-deadlock` detector: reports a task that waits for a lock which it already holds.
//!
//! The evidence is a wait for that lock which is still unfinished when the trace ends.

use peerscope_format::vocabulary::Kind;

use crate::describe::Words;
use crate::detect::chains::{but, class, doubt_about, own_hold};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Mode, Root, Stuck, Wait, WaitOn};
use crate::finding::{Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "self-deadlock",
    summary: "a task waits for a lock that it already holds",
    explain: Explain {
        what_it_is: "\
A task tries to acquire a non-reentrant lock that it already holds. This includes requesting a write lock while \
holding the read lock, and requesting a second read lock when a waiting writer has priority.",
        why_it_matters: "\
The task is blocked forever, as is every task that needs the lock. A Raft peer with a single state lock silently stops \
replying to requests.",
        example: "\
A helper acquires a lock that its caller already holds:
  fn start_election(&self) {
      let mut raft = self.raft.lock();
      if raft.role != Role::Leader {
          self.convert_to_candidate();    // locks self.raft again: deadlock
      }
  }",
        how_to_fix: "\
If a helper locks again, acquire the lock only in the outermost function, and pass it the data or the guard. Go's \
`sync.Mutex` is not reentrant either. Otherwise look for a `return` or `continue` that skips the unlock, or for a \
temporary guard that lives to the end of a `match` or `if let`.",
        trace: include_str!("examples/self_deadlock.txt"),
    },
    needs: &[Need::Holds, Need::WaitGraph],
    judges_by: &[Kind::LockWait, Kind::LockAcquire, Kind::LockRelease],
    thresholds: &[],
    idle: |facts| {
        let kinds = [Kind::LockWait, Kind::LockAcquire];
        (!gaps::written(facts, &kinds)).then_some("no lock is acquired")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let findings = facts.waits().unfinished().filter_map(|wait| evaluate(facts, &wait)).collect();
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire, Kind::LockWait]));
    Outcome::new(findings, gaps)
}

/// Checks an unfinished wait. A wait that another task or a timeout ended was not a deadlock.
fn evaluate(facts: &Facts<'_>, wait: &Wait) -> Option<Finding> {
    let WaitOn::Lock(lock) = wait.on else { return None };
    let trace = facts.trace();
    let words = Words(trace);
    // An attempt with a time limit gives up, and another future of the task may release the lock.
    let gives_up =
        |stuck: &Stuck| !matches!(stuck.root, Root::Cycle(_)) && (stuck.needs_any || stuck.blockers.is_empty());
    let own = own_hold(facts, wait).filter(|_| !facts.wait_graph().of(wait.task).is_some_and(gives_up))?;
    let doubt = doubt_about(facts, wait.task);
    let acquire = own.hold.acquire;
    let (who, name) = (words.author(wait.begin), words.lock(facts, lock, trace.event(wait.begin).peer()));
    let reads = facts.holds().mode_at(&own.hold, wait.begin) != Mode::Exclusive;
    let behind = own.writer.map_or_else(String::new, |writer| {
        format!(", queued after {}, which waits to write", words.author(writer.begin))
    });
    let title = format!("{who} waits for {name}, which it already holds{behind}{}", but(doubt));
    let mut finding = Finding::new(class(doubt), Nature::Violation, wait.begin, title, "");
    finding.witness(acquire, format!("{who} acquires {name}{}", if reads { " for reading" } else { "" }));
    if let Some(writer) = own.writer {
        finding.witness(writer.begin, words.waiting(facts, &writer));
    }
    let consequence = if doubt.is_some() { "and waits" } else { "and is blocked forever" };
    finding.witness(wait.begin, format!("{who} tries to acquire {name} again {consequence}"));
    finding.order_witnesses();
    finding.peers.extend(trace.event(wait.begin).peer());
    finding.term = trace.event(wait.begin).term();
    finding.affects = vec![Object::Task(wait.task), Object::Hold(acquire)];
    if facts.wait_graph().causes().unpolled.iter().any(|unpolled| unpolled.grant == acquire) {
        finding.affected_by = vec![(Object::Hold(acquire), wait.begin)];
    }
    Some(finding)
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended_in_task;
    use crate::testing::verdict::check;

    #[test]
    fn requesting_the_write_lock_while_reading_deadlocks() {
        check_ended_in_task(
            r#"
            {"ts":20,"task":1,"kind":"lock.acquire","lock":"map","mode":"shared","seq":1,"src":"a.rs:1"}
            {"ts":30,"task":1,"kind":"lock.wait","lock":"map","mode":"exclusive","src":"a.rs:2"}

            error self-deadlock: task 1 waits for lock `map`, which it already holds
              a.rs:1 task 1 acquires lock `map` for reading
              a.rs:2 task 1 tries to acquire lock `map` again and is blocked forever
            "#,
        );
    }

    #[test]
    fn a_hold_that_has_become_shared_allows_reading_and_no_writing() {
        let downgraded = r#"
            {"ts":20,"task":1,"kind":"lock.acquire","lock":"map","mode":"exclusive","seq":1,"src":"a.rs:1"}
            {"ts":25,"task":1,"kind":"lock.downgrade","lock":"map","mode":"shared","seq":2}
            {"ts":26,"task":2,"kind":"lock.wait","lock":"map","mode":"exclusive"}"#;
        let end = r#"{"ts":99,"task":9,"kind":"process.end","how":"exit 0"}"#;
        check(&format!(
            r#"{downgraded}
            {{"ts":30,"task":1,"kind":"lock.wait","lock":"map","mode":"shared","src":"a.rs:2"}}
            {{"ts":31,"task":1,"kind":"lock.acquire","lock":"map","mode":"shared","seq":3}}
            {end}

            clean self-deadlock
            "#
        ));
        check(&format!(
            r#"{downgraded}
            {{"ts":30,"task":1,"kind":"lock.wait","lock":"map","mode":"exclusive","src":"a.rs:2"}}
            {end}

            error self-deadlock: task 1 waits for lock `map`, which it already holds
              a.rs:1 task 1 acquires lock `map` for reading
              a.rs:2 task 1 tries to acquire lock `map` again and is blocked forever
            "#
        ));
    }

    #[test]
    fn an_upgrade_waits_for_the_other_readers() {
        check(
            r#"
            {"ts":20,"task":1,"kind":"lock.acquire","lock":"map","mode":"upgradable","seq":1}
            {"ts":25,"task":2,"kind":"lock.acquire","lock":"map","mode":"shared","seq":2,"src":"a.rs:5"}
            {"ts":30,"task":1,"kind":"lock.wait","lock":"map","mode":"exclusive","src":"a.rs:2"}
            {"ts":99,"task":9,"kind":"process.end","how":"exit 1"}

            info stuck-task: task 1 was still blocked when the program ended: it waits for lock `map`, held by task 2, which is running, or blocked in untracked code
              a.rs:5 task 2 acquires lock `map`
              a.rs:2 task 1 waits for lock `map`
            clean self-deadlock
            "#,
        );
    }

    #[test]
    fn a_released_lock_may_be_acquired_again() {
        check_ended_in_task(
            r#"
            {"ts":20,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1}
            {"ts":25,"peer":0,"task":1,"kind":"lock.release","lock":1,"seq":1}
            {"ts":26,"peer":0,"task":2,"kind":"lock.acquire","lock":1,"seq":2}
            {"ts":30,"peer":0,"task":1,"kind":"lock.wait","lock":1}
            {"ts":40,"peer":0,"task":2,"kind":"lock.release","lock":1,"seq":2}
            {"ts":41,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":3}

            clean self-deadlock
            "#,
        );
    }

    #[test]
    fn a_failed_attempt_with_a_timeout_causes_no_hang() {
        check_ended_in_task(
            r#"
            {"ts":20,"task":1,"kind":"lock.acquire","lock":1,"seq":1}
            {"ts":30,"task":1,"kind":"lock.wait","lock":1}
            {"ts":80,"task":1,"kind":"lock.acquire","lock":1,"outcome":"timeout"}

            clean self-deadlock
            "#,
        );
    }

    #[test]
    fn a_truncated_trace_is_inconclusive() {
        check(
            r#"
            {"ts":20,"task":1,"kind":"lock.acquire","lock":1,"seq":1}

            gap self-deadlock: the trace is truncated; later events are unknown
            "#,
        );
    }
}

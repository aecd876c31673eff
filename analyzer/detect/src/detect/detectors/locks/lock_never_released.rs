//! The `lock-never-released` detector: reports a task that ended while holding a lock.
//!
//! Some locks are meant to stay locked, such as a program's single-instance lock. A lock is therefore reported only if
//! another task requested it afterwards or had used it before. The guard of an async lock can move to another task and
//! be dropped there, so the finding is unconfirmed for such a lock.

use peerscope_format::vocabulary::{Kind, LockAcquire};
use peerscope_trace::model::{EventId, LockId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::{finish, may_be_released_by_others};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Hold, Mode, Outlook, Wait, WaitOn, doubts, wanted as wanted_mode};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lock-never-released",
    summary: "a task ended while holding a lock that other tasks need",
    explain: Explain {
        what_it_is: "\
A task acquired a lock and ended without releasing it. If guards can move between tasks, as with async locks, another \
task may still release it, and the finding is unconfirmed.",
        why_it_matters: "\
Every task that tries to acquire the lock blocks forever. The holder is no longer running, so a thread dump does not \
show the cause.",
        example: "\
An early return between lock and unlock:
  raw.lock();
  if queue.is_empty() {
      return;               // still locked
  }
  unsafe { raw.unlock() };
Guards can leak too: `mem::forget(guard)`, `Box::leak`, a canceled thread.",
        how_to_fix: "\
Look for a return or a panic between the lock and the unlock. In Go, `defer` the unlock. In Rust, hold the lock \
through a guard, and never forget or leak it.",
        trace: include_str!("examples/lock_never_released.txt"),
    },
    needs: &[Need::Holds, Need::Waits, Need::WaitGraph],
    judges_by: &[Kind::LockAcquire, Kind::LockRelease, Kind::LockWait, Kind::TaskEnd],
    thresholds: &[],
    idle: |facts| {
        if !gaps::written(facts, &[Kind::LockAcquire]) {
            return Some("no lock is acquired");
        }
        (!gaps::written(facts, &[Kind::TaskEnd])).then_some("no task ends")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut kept = kept(facts);
    let stops = facts.stops();
    // The locks of a peer that was killed no longer matter.
    let end = |hold: &Hold| hold.task.and_then(|task| facts.trace().lifetime(task).end);
    kept.retain(|hold| !end(hold).is_some_and(|end| stops.killed(facts.trace().event(hold.acquire), end)));
    let mut wanted = if kept.is_empty() { FxHashMap::default() } else { wanted(facts, &kept) };
    let findings = kept.iter().filter_map(|hold| evaluate(facts, hold, wanted.remove(&hold.lock))).collect();
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire]));
    Outcome::new(findings, gaps)
}

/// The holds whose task ended without releasing the lock. If several tasks share a lock, only the first hold counts.
fn kept(facts: &Facts<'_>) -> Vec<Hold> {
    let (trace, holds) = (facts.trace(), facts.holds());
    let ended = |hold: &Hold| hold.task.and_then(|task| trace.lifetime(task).end).is_some_and(|end| end > hold.acquire);
    let mut kept: Vec<Hold> =
        trace.locks().ids().filter_map(|lock| holds.still_held(lock).filter(ended).last()).collect();
    kept.sort_by_key(|hold| hold.acquire);
    kept
}

/// An attempt to acquire a lock whose holder has ended.
enum Wanted {
    /// The task is still waiting when the trace ends.
    Waits(Wait),
    /// The task gave up.
    InVain(EventId),
}

/// The first unsuccessful attempt on each lock.
fn wanted(facts: &Facts<'_>, kept: &[Hold]) -> FxHashMap<LockId, Wanted> {
    let trace = facts.trace();
    let ends: FxHashMap<LockId, (EventId, Hold)> =
        kept.iter().filter_map(|hold| Some((hold.lock, (trace.lifetime(hold.task?).end?, *hold)))).collect();
    let mut wanted = FxHashMap::default();
    for wait in facts.waits().unfinished() {
        if let WaitOn::Lock(lock) = wait.on
            && let Some((_, hold)) = ends.get(&lock)
            && keeps_out(facts, hold, &wait)
        {
            wanted.entry(lock).or_insert(Wanted::Waits(wait));
        }
    }
    for event in trace.events_with_field(&[Kind::LockAcquire], "outcome") {
        let Some(body) = event.typed::<LockAcquire<'_>>() else { continue };
        let in_vain = matches!(body.outcome, Some("busy" | "timeout"));
        if let Some(lock) = body.lock.filter(|_| in_vain).and_then(|id| trace.lock_of(event, id))
            && ends.get(&lock).is_some_and(|(end, _)| *end < event.id())
        {
            wanted.entry(lock).or_insert(Wanted::InVain(event.id()));
        }
    }
    wanted
}

/// Whether `hold` blocks the waiter. A reader blocks another reader only if a writer is queued between them.
fn keeps_out(facts: &Facts<'_>, hold: &Hold, wait: &Wait) -> bool {
    let reads_beside =
        wanted_mode(facts, wait).is_some_and(|mode| facts.holds().mode_at(hold, wait.begin).goes_with(mode));
    !reads_beside || facts.wait_graph().writer_before(facts, wait, hold.lock).is_some()
}

fn evaluate(facts: &Facts<'_>, hold: &Hold, wanted: Option<Wanted>) -> Option<Finding> {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let holder = hold.task?;
    let end = trace.lifetime(holder).end?;
    let hangs = |wait: &Wait| facts.outlook(facts.wait_graph(), wait.task) == Outlook::Hung;
    let may_move = match &wanted {
        Some(Wanted::Waits(wait)) => {
            (may_be_released_by_others(facts, hold) || doubts::is_handoff(facts, wait)) && !hangs(wait)
        }
        _ => may_be_released_by_others(facts, hold),
    };
    let others = facts.holds().of_lock(hold.lock).any(|other| other.task != Some(holder));
    if wanted.is_none() && (may_move || !others) {
        return None;
    }
    let class = if wanted.is_some() && !may_move { Class::Happened } else { Class::Suspected };
    let who = words.author(hold.acquire);
    let lock = words.lock(facts, hold.lock, trace.event(hold.acquire).peer());
    let cost = match &wanted {
        Some(Wanted::Waits(wait)) => format!("; {} waits for it", words.author(wait.begin)),
        Some(Wanted::InVain(tried)) => format!("; {} failed to acquire it", words.author(*tried)),
        None => "; other tasks have used it".into(),
    };
    let doubt = if may_move { " (unconfirmed: the guard may have moved to another task)" } else { "" };
    let title = format!("{who} ended without releasing {lock}{cost}{doubt}");
    let mut finding = Finding::new(class, Nature::Violation, end, title, "");
    let reads = if facts.holds().mode_at(hold, end) == Mode::Exclusive { "" } else { " for reading" };
    finding.witness(hold.acquire, format!("{}{reads}", words.taking(facts, hold.acquire)));
    finding.witness(end, format!("{who} ends while holding {lock}"));
    match wanted {
        Some(Wanted::Waits(wait)) => finding.witness(wait.begin, words.waiting(facts, &wait)),
        Some(Wanted::InVain(tried)) => {
            finding.witness(tried, format!("{} fails to acquire {lock}", words.author(tried)))
        }
        None => {}
    }
    finish(facts, &mut finding);
    finding.affects = vec![Object::Hold(hold.acquire)];
    finding.affected_by = vec![(Object::Task(holder), end)];
    Some(finding)
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Task 2 uses the lock; then task 1 takes it, and ends.
    const KEPT: &str = r#"
        {"ts":1,"task":2,"kind":"lock.acquire","lock":"queue","seq":1}
        {"ts":2,"task":2,"kind":"lock.release","lock":"queue","seq":1}
        {"ts":10,"task":1,"kind":"lock.acquire","lock":"queue","seq":2,"src":"queue.rs:40"}
        {"ts":12,"task":1,"kind":"task.end","how":"ok","src":"main.rs:7"}"#;

    #[test]
    fn the_next_task_to_lock_waits_forever() {
        check_ended(&format!(
            r#"
            {KEPT}
            {{"ts":15,"task":2,"kind":"lock.wait","lock":"queue","src":"queue.rs:90"}}

            error lock-never-released: task 1 ended without releasing lock `queue`; task 2 waits for it
              queue.rs:40 task 1 acquires lock `queue`
              main.rs:7 task 1 ends while holding lock `queue`
              queue.rs:90 task 2 waits for lock `queue`
            error stuck-task: task 2 is blocked forever: it waits for lock `queue`, held by task 1, which has ended without releasing it
              queue.rs:40 task 1 acquires lock `queue`
              main.rs:7 task 1 ends without releasing it
              queue.rs:90 task 2 waits for lock `queue`
              because of lock-never-released
            "#
        ));
    }

    #[test]
    fn without_a_later_request_it_is_only_suspected() {
        check_ended(&format!(
            r#"
            {KEPT}

            info lock-never-released: task 1 ended without releasing lock `queue`; other tasks have used it
              queue.rs:40 task 1 acquires lock `queue`
              main.rs:7 task 1 ends while holding lock `queue`
            "#
        ));
    }

    #[test]
    fn a_lock_that_no_other_task_wanted_may_stay_locked() {
        check_ended(
            r#"
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"instance","seq":1}
            {"ts":12,"task":1,"kind":"task.end","how":"ok"}

            clean lock-never-released
            "#,
        );
    }

    #[test]
    fn the_locks_of_a_killed_peer_are_not_reported() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"task":2,"kind":"lock.acquire","lock":"raft","seq":1}
            {"ts":2,"peer":0,"task":2,"kind":"lock.release","lock":"raft","seq":1}
            {"ts":3,"peer":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":2}
            {"ts":4,"peer":0,"task":2,"kind":"lock.wait","lock":"raft"}
            {"ts":5,"peer":0,"kind":"peer.stop","how":"killed"}
            {"ts":6,"peer":0,"task":1,"kind":"task.end","how":"killed"}

            clean lock-never-released
            "#,
        );
    }

    #[test]
    fn a_guard_that_moved_to_another_task_is_released_there() {
        check_ended(&format!(
            r#"
            {KEPT}
            {{"ts":13,"task":3,"kind":"lock.release","lock":"queue","seq":2}}

            clean lock-never-released
            "#
        ));
        // The guard may still be moving to another task when the trace ends.
        let polled = r#"{"ts":0,"task":1,"kind":"task.poll","seq":1}"#;
        check_ended(&format!(
            r#"
            {polled}
            {KEPT}

            clean lock-never-released
            "#
        ));
        check_ended(&format!(
            r#"
            {polled}
            {KEPT}
            {{"ts":15,"task":2,"kind":"lock.wait","lock":"queue","src":"queue.rs:90"}}

            info lock-never-released: task 1 ended without releasing lock `queue`; task 2 waits for it (unconfirmed: the guard may have moved to another task)
              queue.rs:40 task 1 acquires lock `queue`
              main.rs:7 task 1 ends while holding lock `queue`
              queue.rs:90 task 2 waits for lock `queue`
            "#
        ));
    }

    #[test]
    fn a_truncated_trace_may_hide_the_release() {
        check(
            r#"
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"queue","seq":1}
            {"ts":12,"task":2,"kind":"task.end","how":"ok"}

            gap lock-never-released: the trace is truncated; later events are unknown
            "#,
        );
    }

    #[test]
    fn a_lock_leaked_before_the_peer_was_killed_is_reported() {
        check_ended(
            r#"
            {"ts":3,"peer":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":2,"src":"raft.rs:40"}
            {"ts":4,"peer":0,"task":1,"kind":"task.end","how":"ok","src":"raft.rs:50"}
            {"ts":5,"peer":0,"task":2,"kind":"lock.wait","lock":"raft","src":"raft.rs:90"}
            {"ts":90,"peer":0,"task":9,"kind":"peer.stop","how":"killed"}

            error lock-never-released: task 1 of peer 0 ended without releasing lock `raft`; task 2 of peer 0 waits for it
              raft.rs:40 task 1 of peer 0 acquires lock `raft`
              raft.rs:50 task 1 of peer 0 ends while holding lock `raft`
              raft.rs:90 task 2 of peer 0 waits for lock `raft`
            error stuck-task: task 2 of peer 0 is blocked forever: it waits for lock `raft`, held by task 1 of peer 0, which has ended without releasing it
              raft.rs:40 task 1 of peer 0 acquires lock `raft`
              raft.rs:50 task 1 of peer 0 ends without releasing it
              raft.rs:90 task 2 of peer 0 waits for lock `raft`
              because of lock-never-released
            "#,
        );
    }
}

//! The `deadlock-cycle` detector: reports tasks in one process that wait for each other.
//!
//! The evidence is a cycle in the wait-for graph at the end of the trace. Its edges can be locks, joins, channels or
//! condition variables.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::text::enumerate;
use rustc_hash::FxHashSet;

use crate::describe::Words;
use crate::detect::chains::{self, MAX_WAITS_SHOWN, add_wait_witnesses, finish, hold};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::signaling::late_waits;
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Cycle, Facts, Wait, WaitOn};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "deadlock-cycle",
    summary: "tasks in one process wait for each other in a cycle",
    explain: Explain {
        what_it_is: "\
The wait-for graph has a cycle: each task waits for a lock that the next one holds, joins it, or waits on a channel \
that only it serves. A cycle across peers is reported as `distributed-deadlock`, a task waiting for its own lock as \
`self-deadlock`, and a blocked executor as `blocking-poll`.",
        why_it_matters: "\
Every task in the cycle is blocked forever, as is any task that needs their locks. The deadlock depends on the \
interleaving, so it may be rare in tests.",
        example: "\
Two transfers lock the same two accounts in opposite orders:
  task 1: lock a, then lock b
  task 2: lock b, then lock a",
        how_to_fix: "\
Acquire locks in a consistent order (by address or account number), or release the first before acquiring the second. \
Do not join a task while holding a lock that it may need. Before joining a task that waits for work, close its \
channel or notify it. If sends are part of the cycle, keep receiving while sending or joining, or make one send \
non-blocking; more capacity only delays the hang.",
        trace: include_str!("examples/deadlock_cycle.txt"),
    },
    needs: &[Need::WaitGraph, Need::Holds],
    judges_by: &[Kind::LockWait, Kind::LockAcquire, Kind::LockRelease, Kind::TaskJoin, Kind::ChanSend, Kind::ChanRecv],
    thresholds: &[],
    idle: |facts| {
        let waits = |on: &WaitOn| {
            matches!(on, WaitOn::Lock(_) | WaitOn::Join(_) | WaitOn::Channel { .. } | WaitOn::Condition(_))
        };
        (!facts.waits().all().iter().any(|wait| waits(&wait.on))).then_some("no task waits for another")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let ours = facts.wait_graph().cycles().iter().filter(|cycle| is_ours(facts, cycle));
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire, Kind::LockWait]));
    let mut outcome = Outcome::new(ours.map(|cycle| report(facts, cycle)).collect(), gaps);
    let causes = facts.wait_graph().causes();
    let unpolled: FxHashSet<_> = causes.unpolled.iter().map(|unpolled| unpolled.future.task).collect();
    // Cycles through locks, permits and polls have more specific detectors.
    let is_plain = |wait: &Wait| {
        !matches!(wait.on, WaitOn::Lock(_) | WaitOn::Semaphore(_) | WaitOn::Poll) && !unpolled.contains(&wait.task)
    };
    let knots = causes.knots.iter().filter(|knot| knot.len() > 1 && knot.iter().all(is_plain));
    let (lost, knots): (Vec<_>, Vec<_>) = knots.partition(|knot| late_waits::explain(facts, knot));
    outcome.findings.extend(knots.into_iter().map(|knot| over_channels(facts, knot)));
    outcome.reported_elsewhere = !lost.is_empty() || facts.wait_graph().cycles().iter().any(chains::blocks_polls);
    outcome
}

/// Whether this detector reports the cycle. Self-deadlocks, cycles across peers and cycles through a blocked executor
/// thread have their own detectors.
fn is_ours(facts: &Facts<'_>, cycle: &Cycle) -> bool {
    let alone = cycle.steps.len() == 1 && chains::own_hold(facts, &cycle.steps[0].wait).is_some();
    !alone && !chains::crosses_peers(facts, cycle) && !chains::blocks_polls(cycle)
}

fn report(facts: &Facts<'_>, cycle: &Cycle) -> Finding {
    let key_event = chains::closed_at(cycle);
    let title = title(facts, &cycle.steps.iter().map(|step| step.wait).collect::<Vec<_>>());
    let doubt = chains::doubt(facts, cycle);
    let title = format!("{title}{}", chains::but(doubt));
    let mut finding = Finding::new(chains::class(doubt), Nature::Violation, key_event, title, advice(facts, cycle));
    for step in cycle.steps.iter().take(MAX_WAITS_SHOWN) {
        add_wait_witnesses(facts, &step.wait, Some(step.blocker), &mut finding);
    }
    let holds = cycle.steps.iter().filter_map(|step| Some((hold(&step.blocker)?, step.wait.begin)));
    finding.affected_by = holds.collect();
    finish(facts, &mut finding);
    finding.affects = chains::tasks(cycle).into_iter().map(Object::Task).collect();
    finding
}

/// The advice for a cycle of locks alone, or for one in which a task joins another while it holds a lock of the cycle.
fn advice(facts: &Facts<'_>, cycle: &Cycle) -> String {
    let words = Words(facts.trace());
    let awaited: FxHashSet<WaitOn> = cycle.steps.iter().map(|step| step.wait.on).collect();
    if awaited.len() > 1 && awaited.iter().all(|on| matches!(on, WaitOn::Lock(_))) {
        return "acquire these locks in the same order in all tasks, or release one before acquiring the next".into();
    }
    let blockers = cycle.steps.iter().cycle().skip(1);
    for (step, blocker) in cycle.steps.iter().zip(blockers) {
        if let (WaitOn::Lock(lock), WaitOn::Join(child)) = (step.wait.on, blocker.wait.on) {
            let lock = words.lock(facts, lock, facts.trace().event(blocker.wait.begin).peer());
            return format!("release {lock} before joining {}", words.task(child));
        }
    }
    String::new()
}

fn title(facts: &Facts<'_>, waits: &[Wait]) -> String {
    let words = Words(facts.trace());
    let tasks: Vec<_> = waits.iter().map(|wait| words.waiter(wait)).collect();
    let mut parts: Vec<_> = waits.iter().map(|wait| words.waiting(facts, wait)).collect();
    match parts.len() {
        1 => format!("{}: it waits for itself and is blocked forever", parts[0]),
        2 => format!("{} wait for each other: {}", enumerate(&tasks), enumerate(&parts)),
        all => {
            if all > MAX_WAITS_SHOWN {
                parts.truncate(MAX_WAITS_SHOWN);
                parts.push(format!("{} more", all - MAX_WAITS_SHOWN));
            }
            format!("{all} tasks wait for each other in a cycle: {}", enumerate(&parts))
        }
    }
}

/// A cycle through the tasks that use the other ends of channels or conditions.
fn over_channels(facts: &Facts<'_>, waits: &[Wait]) -> Finding {
    let mut finding =
        Finding::new(Class::Happened, Nature::Violation, waits[waits.len() - 1].begin, title(facts, waits), "");
    waits.iter().take(MAX_WAITS_SHOWN).for_each(|wait| add_wait_witnesses(facts, wait, None, &mut finding));
    finish(facts, &mut finding);
    finding.affects = waits.iter().map(|wait| Object::Task(wait.task)).collect();
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended_in_task;
    use crate::testing::verdict::check;

    #[test]
    fn a_joined_task_needs_the_lock_of_its_joiner() {
        check(
            r#"
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"state","seq":1,"src":"main.rs:1"}
            {"ts":11,"task":2,"kind":"lock.wait","lock":"state","src":"worker.rs:1"}
            {"ts":12,"task":1,"kind":"task.join","child":2,"src":"main.rs:2"}
            {"ts":99,"task":9,"kind":"process.end","how":"exit 1"}

            error deadlock-cycle: task 2 and task 1 wait for each other: task 2 waits for lock `state` and task 1 waits to join task 2
              main.rs:1 task 1 acquires lock `state`
              worker.rs:1 task 2 waits for lock `state`
              main.rs:2 task 1 waits to join task 2
            "#,
        );
    }

    #[test]
    fn a_consistent_lock_order_has_no_cycle() {
        check_ended_in_task(
            r#"
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"a","seq":1}
            {"ts":11,"task":2,"kind":"lock.wait","lock":"a"}
            {"ts":12,"task":1,"kind":"lock.acquire","lock":"b","seq":1}
            {"ts":13,"task":1,"kind":"lock.release","lock":"b","seq":1}
            {"ts":14,"task":1,"kind":"lock.release","lock":"a","seq":1}
            {"ts":15,"task":2,"kind":"lock.acquire","lock":"a","seq":2}

            clean deadlock-cycle
            "#,
        );
    }

    #[test]
    fn a_truncated_trace_is_inconclusive() {
        check(
            r#"
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"a","seq":1}
            {"ts":11,"task":2,"kind":"lock.wait","lock":"a"}

            gap deadlock-cycle: the trace is truncated; later events are unknown
            "#,
        );
    }
}

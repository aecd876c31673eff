//! The `lock-held-across-wait` detector: reports a task that waits for a message or signal while holding a lock that
//! other tasks need in order to send it.
//!
//! The evidence is a global deadlock: every task that could end the wait is blocked, some of them on this lock. While
//! any task can still run, it might end the wait, so nothing is reported.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, TaskId};

use crate::describe::Words;
use crate::detect::chains::{self, MAX_WAITS_SHOWN, add_wait_witnesses, class_if_hung, finish, shows_all};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Stuck, WAITING_KINDS};
use crate::finding::{Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lock-held-across-wait",
    summary: "a task waits for a message or signal while holding a lock that other tasks need",
    explain: Explain {
        what_it_is: "\
A task holds a lock while it waits on a channel, condition variable or wait group. Every task that could end the wait \
is blocked on that lock. The finding is unconfirmed if the trace may not include all tasks.",
        why_it_matters: "\
Lock-order checkers miss this deadlock because only one lock is involved. It stays hidden while the channel has spare \
capacity or the other task runs first.",
        example: "  task 1: let state = state.lock();  events.send(1);      // waits for a receiver
  task 2: let state = state.lock();  events.recv();       // waits for the lock",
        how_to_fix: "\
Copy the data, drop the guard, then send or wait. To wait for a change in the locked state, use a condition variable, \
which releases the lock while waiting.",
        trace: include_str!("examples/lock_held_across_wait.txt"),
    },
    needs: &[Need::WaitGraph, Need::Holds],
    judges_by: WAITING_KINDS,
    thresholds: &[],
    idle: |facts| {
        let waits = [Kind::ChanSend, Kind::ChanRecv, Kind::CondWait, Kind::GroupWait, Kind::SemWait];
        match (gaps::written(facts, &[Kind::LockAcquire]), gaps::written(facts, &waits)) {
            (false, _) => Some("no lock is acquired"),
            (true, false) => Some("no task waits for a message or signal"),
            (true, true) => None,
        }
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut kept = chains::kept_from_others(facts);
    let mut findings = Vec::new();
    for cycle in cycles(facts, &kept) {
        cycle.iter().for_each(|step| _ = kept.remove(&step.acquire));
        findings.push(report_cycle(facts, &cycle));
    }
    findings.extend(kept.iter().filter_map(|(acquire, blocked)| evaluate(facts, *acquire, blocked)));
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire, Kind::LockWait]));
    Outcome::new(findings, gaps)
}

/// A child of the previous step's holder is blocked on a lock whose holder waits for a message or signal.
struct Step<'f> {
    child: &'f Stuck,
    acquire: EventId,
    holder: &'f Stuck,
}

/// Cycles of two or more holders, each of which spawned a task that needs the lock of the next.
fn cycles<'f>(facts: &'f Facts<'_>, kept: &BTreeMap<EventId, Vec<&'f Stuck>>) -> Vec<Vec<Step<'f>>> {
    let blocked = kept.iter().flat_map(|(acquire, blocked)| blocked.iter().map(|child| (*acquire, *child)));
    let steps = blocked.filter_map(|(acquire, child)| {
        let holder = facts.wait_graph().of(facts.holds().began_at(acquire)?.task?)?;
        let parent = facts.trace().lifetime(child.wait.task).parent.filter(|parent| *parent != holder.wait.task)?;
        Some((parent, Step { child, acquire, holder }))
    });
    let mut by_parent: BTreeMap<TaskId, Step<'f>> = steps.collect();
    let mut cycles = Vec::new();
    while let Some(mut task) = by_parent.keys().next().copied() {
        let (mut parents, mut path) = (Vec::new(), Vec::new());
        while let Some(step) = by_parent.remove(&task) {
            parents.push(task);
            task = step.holder.wait.task;
            path.push(step);
        }
        cycles.extend(parents.iter().position(|parent| *parent == task).map(|start| path.split_off(start)));
    }
    cycles
}

fn report_cycle(facts: &Facts<'_>, cycle: &[Step<'_>]) -> Finding {
    let title = format!(
        "deadlock: {} tasks each hold a lock while they wait, and each spawned a task that needs the next one's lock",
        cycle.len()
    );
    let first = cycle.iter().map(|step| step.holder).min_by_key(|holder| holder.wait.begin).unwrap_or(cycle[0].holder);
    let mut finding = Finding::new(class_if_hung(facts, first), Nature::Violation, first.wait.begin, title, "");
    for step in cycle.iter().take(MAX_WAITS_SHOWN) {
        finding.witness(step.acquire, Words(facts.trace()).taking(facts, step.acquire));
        add_wait_witnesses(facts, &step.holder.wait, None, &mut finding);
        add_wait_witnesses(facts, &step.child.wait, None, &mut finding);
    }
    finish(facts, &mut finding);
    finding.affects =
        cycle.iter().flat_map(|step| [Object::Task(step.holder.wait.task), Object::Hold(step.acquire)]).collect();
    finding
}

fn evaluate(facts: &Facts<'_>, acquire: EventId, blocked: &[&Stuck]) -> Option<Finding> {
    let words = Words(facts.trace());
    let hold = facts.holds().began_at(acquire)?;
    let sleeper = facts.wait_graph().of(hold.task?)?;
    let lock = words.lock(facts, hold.lock, facts.trace().event(sleeper.wait.begin).peer());
    let first = words.author(blocked[0].wait.begin);
    let who = match blocked.len() {
        1 => format!("{first} waits"),
        all => format!("{first} and {} more wait", all - 1),
    };
    let left = if shows_all(facts, sleeper) { "no other task" } else { "no other recorded task" };
    let waits = words.waiting(facts, &sleeper.wait);
    let title = format!("{waits} while holding {lock}, for which {who}; {left} can end the wait");
    let mut finding = Finding::new(class_if_hung(facts, sleeper), Nature::Violation, sleeper.wait.begin, title, "");
    finding.witness(acquire, words.taking(facts, acquire));
    add_wait_witnesses(facts, &sleeper.wait, None, &mut finding);
    blocked.iter().take(MAX_WAITS_SHOWN).for_each(|stuck| add_wait_witnesses(facts, &stuck.wait, None, &mut finding));
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(sleeper.wait.task), Object::Hold(acquire)];
    Some(finding)
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    const ALL: &str = r#"{"peerscope":1,"unit":"ns","meta":{"tasks":"all"}}"#;

    /// Task 1 sends while holding the lock. Task 2 needs the lock before it receives.
    const TRACE: &str = r#"
        {"ts":9,"task":1,"kind":"chan.new","chan":"events","capacity":0,"src":"main.rs:1"}
        {"ts":10,"task":1,"kind":"lock.acquire","lock":"state","seq":1,"src":"main.rs:2"}
        {"ts":11,"task":1,"kind":"chan.send","chan":"events","src":"main.rs:3"}
        {"ts":12,"task":2,"kind":"lock.wait","lock":"state","src":"main.rs:7"}"#;

    #[test]
    fn the_receiver_needs_the_lock_of_the_sender() {
        check(&format!(
            r#"{ALL}
            {TRACE}

            error lock-held-across-wait: task 1 waits to send on channel `events` while holding lock `state`, for which task 2 waits; no other task can end the wait
              main.rs:2 task 1 acquires lock `state`
              main.rs:3 task 1 waits to send on channel `events`
              main.rs:7 task 2 waits for lock `state`
            error channel-without-partner: task 1 waits to send on channel `events`, from which no other task has received, and no task can end that wait
              main.rs:1 task 1 creates channel `events`
              main.rs:3 task 1 waits to send on channel `events`
              because of lock-held-across-wait
            gap channel-without-partner: the trace is truncated; later events are unknown
            gap lock-held-across-wait: the trace is truncated; later events are unknown
            "#
        ));
        // A task that is not in the trace may receive the value.
        check(&format!(
            r#"{TRACE}

            error lock-held-across-wait: task 1 waits to send on channel `events` while holding lock `state`, for which task 2 waits; no other recorded task can end the wait
              main.rs:2 task 1 acquires lock `state`
              main.rs:3 task 1 waits to send on channel `events`
              main.rs:7 task 2 waits for lock `state`
            gap lock-held-across-wait: the trace is truncated; later events are unknown
            "#
        ));
    }

    #[test]
    fn a_shutdown_holds_the_lock_that_a_stopped_task_needs() {
        check(&format!(
            r#"{ALL}
            {{"ts":9,"task":1,"peer":0,"kind":"group.add","group":"workers","n":1,"now":1,"seq":1}}
            {{"ts":10,"task":1,"peer":0,"kind":"peer.stop","how":"killed"}}
            {{"ts":11,"task":1,"peer":0,"kind":"lock.acquire","lock":"state","seq":1,"src":"main.rs:2"}}
            {{"ts":12,"task":1,"peer":0,"kind":"group.wait","group":"workers","src":"main.rs:3"}}
            {{"ts":13,"task":2,"peer":0,"kind":"lock.wait","lock":"state","src":"main.rs:7"}}

            error lock-held-across-wait: task 1 of peer 0 waits for group `workers` to finish while holding lock `state`, for which task 2 of peer 0 waits; no other task can end the wait
              main.rs:2 task 1 of peer 0 acquires lock `state`
              main.rs:3 task 1 of peer 0 waits for group `workers` to finish
              main.rs:7 task 2 of peer 0 waits for lock `state`
            gap lock-held-across-wait: the trace is truncated; later events are unknown
            "#
        ));
    }

    #[test]
    fn a_running_task_may_still_receive() {
        check(&format!(
            r#"{ALL}
            {TRACE}
            {{"ts":13,"task":3,"kind":"log","msg":"lives"}}

            gap lock-held-across-wait: the trace is truncated; later events are unknown
            "#
        ));
        check(&format!(
            r#"{ALL}
            {TRACE}
            {{"ts":13,"task":3,"kind":"chan.received","chan":"events","seq":1}}
            {{"ts":14,"task":1,"kind":"chan.sent","chan":"events","seq":1}}
            {{"ts":15,"task":1,"kind":"lock.release","lock":"state","seq":1}}
            {{"ts":16,"task":2,"kind":"lock.acquire","lock":"state","seq":2}}
            {{"ts":17,"task":3,"kind":"process.end","how":"exit 0"}}

            clean lock-held-across-wait
            "#
        ));
    }

    #[test]
    fn a_condition_variable_gives_up_its_own_lock_and_no_other() {
        let waits = |also: &str, verdict: &str| {
            check(&format!(
                r#"{ALL}
                {also}
                {{"ts":11,"task":1,"kind":"lock.acquire","lock":"queue","seq":1}}
                {{"ts":12,"task":1,"kind":"cond.wait","cond":"filled","lock":"queue","src":"main.rs:3"}}
                {{"ts":13,"task":1,"kind":"lock.release","lock":"queue","seq":1}}
                {{"ts":14,"task":2,"kind":"lock.wait","lock":"state","src":"main.rs:7"}}

                {verdict}
                gap lock-held-across-wait: the trace is truncated; later events are unknown
                "#
            ));
        };
        waits(
            r#"{"ts":10,"task":1,"kind":"lock.acquire","lock":"state","seq":1,"src":"main.rs:1"}"#,
            "error lock-held-across-wait: task 1 waits on condition `filled` while holding lock `state`, for which task 2 waits; no other task can end the wait
              main.rs:1 task 1 acquires lock `state`
              main.rs:3 task 1 waits on condition `filled`
              main.rs:7 task 2 waits for lock `state`",
        );
        waits("", "");
    }

    #[test]
    fn holders_that_block_each_others_children_are_one_deadlock() {
        check(&format!(
            r#"{ALL}
            {{"ts":1,"task":1,"kind":"lock.acquire","lock":"a","seq":1}}
            {{"ts":2,"task":2,"kind":"lock.acquire","lock":"b","seq":1}}
            {{"ts":3,"task":1,"kind":"task.spawn","child":3}}
            {{"ts":4,"task":2,"kind":"task.spawn","child":4}}
            {{"ts":5,"task":1,"kind":"chan.recv","chan":"x"}}
            {{"ts":6,"task":3,"kind":"lock.wait","lock":"b"}}
            {{"ts":7,"task":4,"kind":"lock.wait","lock":"a"}}
            {{"ts":8,"task":2,"kind":"chan.recv","chan":"y"}}

            error lock-held-across-wait: deadlock: 2 tasks each hold a lock while they wait, and each spawned a task that needs the next one's lock
              lock.acquire task 1 acquires lock `a`
              lock.acquire task 2 acquires lock `b`
              chan.recv task 1 waits to receive from channel `x`
              lock.wait task 3 waits for lock `b`
              lock.wait task 4 waits for lock `a`
              chan.recv task 2 waits to receive from channel `y`
            gap lock-held-across-wait: the trace is truncated; later events are unknown
            "#
        ));
    }
}

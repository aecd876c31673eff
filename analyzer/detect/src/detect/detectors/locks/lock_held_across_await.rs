//! The `lock-held-across-await` detector: reports an async task that holds a blocking mutex across an `.await`, when
//! another task needs that mutex too.
//!
//! A lock counts as blocking if its `lock.new` event does not mark it as `awaited`, or if a wait for it blocked a
//! thread during a poll. An async mutex may be held across an `.await`, because a task that waits for it yields its
//! thread.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{EventId, LockId, TaskId, Trace};
use rustc_hash::FxHashMap;

use super::kept_locks::{Kept, by_place, finish, kept, worst};
use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Hold, blocked_thread};
use crate::finding::{Class, Finding, Gap, Nature, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lock-held-across-await",
    summary: "an async task holds a blocking mutex across an `.await`",
    explain: Explain {
        what_it_is: "\
An async task holds an exclusive `std` or `parking_lot` lock across an `.await`, and another async task uses the same \
lock. Waiting for such a lock blocks the executor thread. Async mutexes such as `tokio::sync::Mutex`, and locks that \
no other async task uses, are not reported.",
        why_it_matters: "\
The holder must be polled again to release the lock. If the blocked thread is the one that would poll it, every task \
on that thread hangs. More worker threads only make the deadlock rarer.",
        example: "  async fn add(room: &Room, line: String) {
      let mut history = room.history.lock().unwrap();       // std::sync::Mutex
      history.push(line);
      room.broadcast().await;                               // lock still held
  }",
        how_to_fix: "\
Drop the guard before the `.await`, using an inner block or a non-async function. If the lock must be held across it, \
use an async mutex. Clippy's `await_holding_lock` catches many cases at compile time.",
        trace: include_str!("examples/lock_held_across_await.txt"),
    },
    needs: &[Need::Holds, Need::Waits],
    judges_by: &[Kind::TaskPoll, Kind::TaskPend, Kind::LockNew, Kind::LockWait, Kind::LockAcquire, Kind::LockRelease],
    thresholds: &[],
    idle: |facts| match (gaps::written(facts, &[Kind::TaskPend]), gaps::written(facts, &[Kind::LockAcquire])) {
        (false, _) => Some("no async task awaits anything"),
        (true, false) => Some("no lock is acquired"),
        (true, true) => None,
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut gaps = missing_parts(facts);
    let pends = pends(facts);
    if pends.is_empty() {
        return Outcome::new(Vec::new(), gaps);
    }
    let blocking = blocking(facts.trace());
    if pends.values().any(|(hold, _)| !blocking.contains_key(&hold.lock)) {
        let why = "the trace does not record whether some locks are async or blocking";
        gaps.push(Gap::everywhere(why).ask_to_record("record `awaited` in `lock.new`"));
    }
    let blocks = pends.into_values().filter(|(hold, _)| blocking.get(&hold.lock) == Some(&true));
    let cases = blocks.flat_map(|(hold, pend)| {
        let task = hold.task.into_iter();
        task.flat_map(move |task| kept(facts, task, (pend, polled_last(facts.trace(), task, (&hold, pend))), ()))
            .filter(move |case| case.hold.acquire == hold.acquire)
    });
    let findings = by_place(facts, cases).into_iter().filter_map(|cases| evaluate(facts, cases)).collect();
    Outcome::new(findings, gaps)
}

/// The lock holds during which a task yielded, each with its first yield. The key is the `lock.acquire` event.
fn pends(facts: &Facts<'_>) -> BTreeMap<EventId, (Hold, EventId)> {
    let mut pends = BTreeMap::new();
    for event in facts.trace().events_of(&[Kind::TaskPend]) {
        // Skip the tasks that never take a lock. They are the majority, and they yield very often.
        let Some(task) = event.task().filter(|task| facts.holds().of_task(*task).len() > 0) else { continue };
        for hold in facts.holds().held_by_task_at(task, event.id()) {
            pends.entry(hold.acquire).or_insert((hold, event.id()));
        }
    }
    pends
}

/// By lock: whether it blocks the thread of an async task that waits for it, where that is known.
fn blocking(trace: &Trace) -> FxHashMap<LockId, bool> {
    let mut blocking = FxHashMap::default();
    let records_kind = trace.may_have_field(Kind::LockNew, "awaited");
    for event in trace.events_of(&[Kind::LockNew, Kind::LockWait]) {
        let (lock, blocks) = match event.body() {
            Body::LockNew(body) if records_kind => (body.lock, body.awaited != Some(true)),
            Body::LockWait(body) if blocked_thread(event).is_some() => (body.lock, true),
            _ => continue,
        };
        let lock = lock.and_then(|id| trace.lock_of(event, id));
        blocking.extend(lock.map(|lock| (lock, blocks)));
    }
    blocking
}

/// The last poll of the task during the hold, after it yielded at `pend`. Returns `None` if the lock is still held when
/// the trace ends.
fn polled_last(trace: &Trace, task: TaskId, (hold, pend): (&Hold, EventId)) -> Option<EventId> {
    let before = trace.task_events(task).before(hold.release?);
    let mut since = before.iter().rev().take_while(|event| *event > pend);
    Some(since.find(|event| trace.event(*event).kind() == Some(Kind::TaskPoll)).unwrap_or(pend))
}

fn evaluate(facts: &Facts<'_>, mut cases: Vec<Kept<()>>) -> Option<Finding> {
    if cases.iter().any(|case| case.queue.tasks > 0) {
        cases.retain(|case| case.queue.tasks > 0);
        return Some(report(facts, &cases, worst(&cases)?, None));
    }
    let (case, other) = cases.iter().find_map(|case| Some((case, possible_contender(facts, case)?)))?;
    Some(report(facts, &cases, case, Some(other)))
}

/// Finds an acquisition of the same lock by another async task that was alive during this case.
fn possible_contender(facts: &Facts<'_>, case: &Kept<()>) -> Option<EventId> {
    let trace = facts.trace();
    let lives = |task: TaskId| {
        let life = trace.lifetime(task);
        let is_there = life.spawn.or(life.first).is_some_and(|begin| case.end.is_none_or(|end| begin < end));
        is_there && life.end.is_none_or(|end| end > case.begin)
    };
    let mut others = facts.holds().of_lock(case.hold.lock).filter(|hold| !hold.gives_up(trace));
    let other = others.find(|hold| {
        hold.task.is_some_and(|task| Some(task) != case.hold.task && facts.coverage().is_polled(task) && lives(task))
    });
    other.map(|hold| hold.acquire)
}

fn report(facts: &Facts<'_>, cases: &[Kept<()>], shown: &Kept<()>, other: Option<EventId>) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let lock = words.lock(facts, shown.hold.lock, trace.event(shown.begin).peer());
    let who = words.author(shown.begin);
    let cost = match other {
        None => shown.queue.cost(words),
        Some(other) => format!("; {} also acquires it and would block its thread", words.author(other)),
    };
    let title = format!("{who} holds {lock}, a blocking lock, across an `.await`{cost}");
    let fix = format!("release {lock} before the `.await`, or use an async mutex such as `tokio::sync::Mutex`");
    let key_event = cases.iter().map(|case| case.begin).min().unwrap_or(shown.begin);
    let mut finding = Finding::new(Class::Happened, Nature::Habit, key_event, title, fix);
    finding.witness(shown.hold.acquire, words.taking(facts, shown.hold.acquire));
    finding.witness(shown.begin, format!("{who} yields while holding {lock}"));
    if let Some(other) = other {
        finding.witness(other, words.taking(facts, other));
    }
    finish(facts, &mut finding, cases, shown);
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::END_IN_TASK;
    use crate::testing::verdict::check;

    const CLEAN: &str = "clean lock-held-across-await";

    /// Task 1 runs `before` and yields. Task 2 is then polled and runs `meanwhile`.
    fn awaits(awaited: &str, before: &str, meanwhile: &str, end: &str, verdict: &str) {
        check(&format!(
            r#"
            {{"ts":1,"task":9,"kind":"lock.new","lock":"state"{awaited}}}
            {{"ts":2,"task":9,"kind":"task.spawn","child":1}}
            {{"ts":3,"task":9,"kind":"task.spawn","child":2}}
            {{"ts":10,"task":1,"kind":"task.poll","by":7,"seq":1}}
            {{"ts":11,"task":1,"kind":"lock.acquire","lock":"state","seq":1,"src":"main.rs:5"}}
            {before}
            {{"ts":13,"task":1,"kind":"task.pend"}}
            {{"ts":14,"task":2,"kind":"task.poll","by":8,"seq":1}}
            {meanwhile}
            {{"ts":20,"task":1,"kind":"task.poll","by":7,"seq":2}}
            {{"ts":21,"task":1,"kind":"lock.release","lock":"state","seq":1}}
            {{"ts":22,"task":2,"kind":"lock.acquire","lock":"state","seq":2,"src":"main.rs:9"}}
            {{"ts":23,"task":2,"kind":"lock.release","lock":"state","seq":2}}
            {end}

            {verdict}
            "#
        ));
    }

    const BLOCKS: &str = r#","awaited":false"#;
    const WAITS: &str = r#"{"ts":15,"task":2,"kind":"lock.wait","lock":"state","thread":8,"src":"main.rs:9"}"#;

    #[test]
    fn another_task_blocks_its_thread_meanwhile() {
        let verdict = "warning lock-held-across-await: task 1 holds lock `state`, a blocking lock, across an `.await`; meanwhile task 2 waits 5 ns for it
              main.rs:5 task 1 acquires lock `state`
              task.pend task 1 yields while holding lock `state`
              main.rs:9 task 2 waits for lock `state`";
        awaits(BLOCKS, "", WAITS, END_IN_TASK, verdict);
        // The wait itself shows what sort of lock it is.
        awaits("", "", WAITS, END_IN_TASK, verdict);
        let cut = "gap lock-held-across-await: the trace is truncated; later events are unknown";
        awaits(BLOCKS, "", WAITS, "", &format!("{verdict}\n{cut}"));
    }

    #[test]
    fn another_task_takes_the_lock_and_was_lucky() {
        awaits(
            BLOCKS,
            "",
            "",
            END_IN_TASK,
            "warning lock-held-across-await: task 1 holds lock `state`, a blocking lock, across an `.await`; task 2 also acquires it and would block its thread
              main.rs:5 task 1 acquires lock `state`
              task.pend task 1 yields while holding lock `state`
              main.rs:9 task 2 acquires lock `state`",
        );
    }

    #[test]
    fn an_async_mutex_may_be_held_across_an_await() {
        let awaited = WAITS.replace(r#","thread":8"#, "");
        awaits(r#","awaited":true"#, "", &awaited, END_IN_TASK, CLEAN);
    }

    #[test]
    fn releasing_before_yielding_blocks_no_task() {
        let lets_go = r#"{"ts":12,"task":1,"kind":"lock.release","lock":"state","seq":1}"#;
        check(&format!(
            r#"
            {{"ts":1,"task":9,"kind":"lock.new","lock":"state"{BLOCKS}}}
            {{"ts":10,"task":1,"kind":"task.poll","by":7,"seq":1}}
            {{"ts":11,"task":1,"kind":"lock.acquire","lock":"state","seq":1}}
            {lets_go}
            {{"ts":13,"task":1,"kind":"task.pend"}}
            {{"ts":14,"task":2,"kind":"task.poll","by":8,"seq":1}}
            {{"ts":22,"task":2,"kind":"lock.acquire","lock":"state","seq":2}}
            {{"ts":23,"task":2,"kind":"lock.release","lock":"state","seq":2}}
            {END_IN_TASK}

            {CLEAN}
            "#
        ));
    }

    #[test]
    fn a_task_spawned_after_the_release_cannot_contend() {
        check(&format!(
            r#"
            {{"ts":1,"task":9,"kind":"lock.new","lock":"state"{BLOCKS}}}
            {{"ts":10,"task":1,"kind":"task.poll","by":7,"seq":1}}
            {{"ts":11,"task":1,"kind":"lock.acquire","lock":"state","seq":1}}
            {{"ts":13,"task":1,"kind":"task.pend"}}
            {{"ts":14,"task":1,"kind":"task.poll","by":7,"seq":2}}
            {{"ts":15,"task":1,"kind":"lock.release","lock":"state","seq":1}}
            {{"ts":16,"task":1,"kind":"task.spawn","child":2}}
            {{"ts":17,"task":2,"kind":"task.poll","by":8,"seq":1}}
            {{"ts":18,"task":2,"kind":"lock.acquire","lock":"state","seq":2}}
            {{"ts":19,"task":2,"kind":"lock.release","lock":"state","seq":2}}
            {END_IN_TASK}

            {CLEAN}
            "#
        ));
    }

    #[test]
    fn an_unrecorded_lock_kind_is_inconclusive() {
        let why = "the trace does not record whether some locks are async or blocking";
        awaits("", "", "", END_IN_TASK, &format!("gap lock-held-across-await: {why}"));
        check(&format!("{END_IN_TASK}\n\nidle lock-held-across-await: no async task awaits anything"));
    }
}

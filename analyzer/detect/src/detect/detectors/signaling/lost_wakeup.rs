//! The `lost-wakeup` detector: reports a task that is blocked waiting for a notification which was sent before the wait
//! began.
//!
//! The finding is confirmed if a tracked variable changed, and the notification was sent, between the task's check of
//! that variable and its wait. Without tracked variables, it is reported only if the task hangs, and either no
//! notification ever found a waiter, or the task began to wait just after the notifier had moved on to join it.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;

use super::late_waits;
use crate::describe::Words;
use crate::detect::chains::{self, finish};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::sync::conditions::unfinished;
use crate::facts::{Facts, Wait, WaitOn};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lost-wakeup",
    summary: "a task waits for a notification that was sent before the wait began",
    explain: Explain {
        what_it_is: "\
A condition variable wakes only the tasks that are already waiting. Here another task changed the variable and \
notified between the waiter's check and its wait. The finding is confirmed if the variable is tracked. Otherwise it is \
reported only if the task hangs, and either every notification was sent while no task was waiting, or the wait began \
just after the notifier had moved on to join the task. The same goes for \
`Notify::notify_waiters`, and for a send on an unbuffered channel that gives up when no receiver is ready.",
        why_it_matters: "\
The task stays blocked until an unrelated notification arrives, or forever. The window is a few instructions long, so \
the hang is rare.",
        example: "  task 1: while !done {          // checks without the lock
  task 2:     done = true; condition.notify_all();      // no waiter yet
  task 1:     condition.wait(lock) }                    // blocked forever",
        how_to_fix: "\
Change and check the condition only while holding the lock passed to `wait`, and check it in a loop around the wait. \
Do not release the lock between the check and the wait. You can notify before or after releasing the lock. If the \
task had seen every change, a notification is missing instead, often the one for a shutdown.",
        trace: include_str!("examples/lost_wakeup.txt"),
    },
    needs: &[Need::WaitGraph, Need::Order],
    judges_by: &[Kind::CondWait, Kind::CondWake, Kind::CondNotify, Kind::VarRead, Kind::VarWrite],
    thresholds: &[],
    idle: |facts| {
        let is_idle =
            !gaps::written(facts, &[Kind::CondWait, Kind::SemWait]) && facts.wait_graph().causes().missed.is_empty();
        is_idle.then_some("no task waits for a condition variable")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut findings = late_waits::report(facts, unfinished(facts).collect());
    let missed = &facts.wait_graph().causes().missed;
    findings.extend(missed.iter().map(|(wait, notify)| unheard(facts, wait, *notify)));
    Outcome::new(findings, missing_parts(facts))
}

/// A hung wait for a signal that is not stored, such as `Notify::notify_waiters` or a send in a `select` with a default
/// case.
fn unheard(facts: &Facts<'_>, wait: &Wait, notify: EventId) -> Finding {
    let words = Words(facts.trace());
    let (what, act, fix) = match wait.on {
        WaitOn::Channel { .. } => (
            "the last send gave up before the wait, because the channel has no buffer",
            "finds no receiver and drops the signal",
            "give the channel a buffer of one, so that a signal is kept until the receiver waits",
        ),
        _ => (
            "the last notification was sent before the wait and was not stored",
            "notifies only the tasks that already wait",
            "create the `notified()` future before checking the condition, or use `notify_one` or a `watch` channel, which store the signal",
        ),
    };
    let title = format!("{}, but {what}", words.waiting(facts, wait));
    let mut finding = Finding::new(Class::Happened, Nature::Violation, wait.begin, title, fix);
    finding.witness(notify, format!("{} {act}", words.author(notify)));
    finding.witness(wait.begin, words.waiting(facts, wait));
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(wait.task)];
    finding.affected_by.extend(chains::culprit(facts, wait));
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    #[test]
    fn a_change_without_the_lock_can_follow_a_locked_check() {
        // An atomic flag, whose writes have no version numbers.
        check(
            r#"
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}
            {"ts":11,"task":1,"kind":"var.read","var":"stop","value":false,"atomic":"acquire","src":"main.rs:2"}
            {"ts":20,"task":2,"kind":"var.write","var":"stop","value":true,"atomic":"release","src":"main.rs:5"}
            {"ts":21,"task":2,"kind":"cond.notify","cond":"c","waiters":0,"src":"main.rs:6"}
            {"ts":31,"task":1,"kind":"cond.wait","cond":"c","lock":"mu","src":"main.rs:3"}
            {"ts":32,"task":1,"kind":"lock.release","lock":"mu","seq":1}
            {"ts":99,"task":2,"kind":"process.end","how":"exit 1"}

            error lost-wakeup: task 1 waits on condition `c` but missed the notification: task 2 changed `stop` between the check and the wait
              main.rs:2 task 1 reads `stop` = false and decides to wait
              main.rs:5 task 2 writes `stop` = true
              main.rs:6 task 2 notifies condition `c`, which has no waiter yet
              main.rs:3 task 1 waits on condition `c`
            "#,
        );
    }

    /// A worker finds a job in a queue, takes it, and waits for the next one.
    fn worker(waiters: u32, looks: &str, end: &str, verdict: &str) {
        check(&format!(
            r#"
            {{"ts":1,"task":2,"kind":"lock.acquire","lock":"mu","seq":1}}
            {{"ts":2,"task":2,"kind":"var.write","var":"jobs","value":1,"version":1}}
            {{"ts":3,"task":2,"kind":"lock.release","lock":"mu","seq":1}}
            {{"ts":4,"task":2,"kind":"cond.notify","cond":"c","waiters":{waiters},"seq":1}}
            {{"ts":5,"task":1,"kind":"lock.acquire","lock":"mu","seq":2}}
            {looks}
            {{"ts":9,"task":1,"kind":"cond.wait","cond":"c","lock":"mu"}}
            {{"ts":10,"task":1,"kind":"lock.release","lock":"mu","seq":2}}
            {end}

            {verdict}
            "#
        ));
    }

    const LOOKS: &str = r#"
        {"ts":6,"task":1,"kind":"var.read","var":"jobs","value":1,"version":1}
        {"ts":7,"task":1,"kind":"var.write","var":"jobs","value":0,"version":2}
        {"ts":8,"task":1,"kind":"var.read","var":"jobs","value":0,"version":2}"#;
    const EXITS: &str = r#"{"ts":99,"task":2,"kind":"process.end","how":"exit 0"}"#;
    const JOINS: &str = r#"{"ts":11,"task":2,"kind":"task.join","child":1}"#;
    const CUT: &str = "gap lost-wakeup: the trace is truncated; later events are unknown";

    #[test]
    fn a_task_that_saw_the_change_waits_for_the_next_one() {
        worker(0, LOOKS, EXITS, "clean lost-wakeup");
        worker(0, LOOKS, JOINS, CUT);
        worker(0, "", EXITS, "clean lost-wakeup");
    }

    #[test]
    fn an_early_notify_explains_the_only_hang() {
        let suspected = r#"error lost-wakeup: task 1 waits on condition `c`, but every notification preceded the wait (it may already have seen those changes)
            cond.notify task 2 notifies condition `c`, which has no waiter
            cond.wait task 1 waits on condition `c`
            gap lost-wakeup: the trace is truncated; later events are unknown"#;
        worker(0, "", JOINS, suspected);
        // A notification has reached a waiter before, so the wait looks intended.
        worker(1, "", JOINS, CUT);
    }

    /// Task 1 reads the flag, misses the notification and acquires the lock; `rest` follows.
    fn after_missed_notify(rest: &str) {
        let start = r#"
            {"ts":10,"task":1,"kind":"var.read","var":"done","value":false,"version":0}
            {"ts":20,"task":2,"kind":"var.write","var":"done","value":true,"version":1}
            {"ts":21,"task":2,"kind":"cond.notify","cond":"c","waiters":0,"seq":1}
            {"ts":30,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}"#;
        check(&[start, rest].concat());
    }

    #[test]
    fn a_wait_with_a_limit_outlives_a_lost_notify() {
        after_missed_notify(
            r#"
            {"ts":31,"task":1,"kind":"cond.wait","cond":"c","lock":"mu"}
            {"ts":32,"task":1,"kind":"lock.release","lock":"mu","seq":1}
            {"ts":42,"task":1,"kind":"cond.wake","cond":"c","lock":"mu","outcome":"timeout"}
            {"ts":43,"task":1,"kind":"lock.acquire","lock":"mu","seq":2}
            {"ts":99,"task":1,"kind":"process.end","how":"exit 0"}

            clean lost-wakeup
            "#,
        );
    }

    #[test]
    fn a_later_notify_may_still_wake_it() {
        after_missed_notify(
            r#"
            {"ts":31,"task":1,"kind":"cond.wait","cond":"c","lock":"mu"}
            {"ts":32,"task":1,"kind":"lock.release","lock":"mu","seq":1}
            {"ts":40,"task":2,"kind":"cond.notify","cond":"c","waiters":1,"seq":2}

            gap lost-wakeup: the trace is truncated; later events are unknown
            "#,
        );
    }

    #[test]
    fn a_wait_with_a_timeout_needs_no_notify() {
        after_missed_notify(
            r#"
            {"ts":31,"task":1,"kind":"cond.wait","cond":"c","lock":"mu","for":50000000}
            {"ts":32,"task":1,"kind":"lock.release","lock":"mu","seq":1}

            gap lost-wakeup: the trace is truncated; later events are unknown
            "#,
        );
    }
}

//! The `lock-held-across-sleep` detector: reports a task that sleeps while holding a lock that other tasks need.
//!
//! The finding is confirmed if another task waited for the lock during the sleep. Otherwise the detector searches for
//! another interleaving of the same events in which a task requests the lock just before the sleep. That would cost
//! only time, so such a finding is unconfirmed.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId};
use peerscope_trace::text::duration;

use super::encounters::Encounters;
use super::kept_locks::{Kept, by_place, finish, kept, worst};
use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::finding::{Class, Finding, Gap, Nature, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lock-held-across-sleep",
    summary: "a task sleeps while holding a lock that other tasks need",
    explain: Explain {
        what_it_is: "\
A task sleeps while holding an exclusive lock that other tasks wait for. If no task waited in this run but one could \
have, the finding is `info`. Locks that no other task uses are not reported, nor are condition variable waits, which \
release the lock.",
        why_it_matters: "\
Every handler, heartbeat and timer that needs the lock is delayed until the sleep ends.",
        example: "\
The guard lives to the end of the loop's body:
  loop {
      let mut raft = raft.lock();
      raft.tick();
      thread::sleep(HEARTBEAT);         // blocks every RPC handler
  }",
        how_to_fix: "\
Drop the guard before sleeping, with `drop(raft)` or an inner block. To wait for a change, use a condition variable \
with a timeout, which releases the lock.",
        trace: include_str!("examples/lock_held_across_sleep.txt"),
    },
    needs: &[Need::Holds, Need::Waits],
    judges_by: &[Kind::Sleep, Kind::LockWait, Kind::LockAcquire, Kind::LockRelease],
    thresholds: &[],
    idle: |facts| match (gaps::written(facts, &[Kind::Sleep]), gaps::written(facts, &[Kind::LockAcquire])) {
        (false, _) => Some("no task sleeps"),
        (true, false) => Some("no lock is acquired"),
        (true, true) => None,
    },
    run,
};

/// A lock held across a sleep, with the requested duration of the sleep.
type Sleep = Kept<Option<u64>>;

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let sleeps = facts.trace().events_of(&[Kind::Sleep]);
    let mut encounters = Encounters::new(facts);
    let cases = by_place(facts, sleeps.flat_map(|sleep| cases(facts, sleep)));
    let findings = cases.into_iter().filter_map(|cases| evaluate(facts, &mut encounters, cases)).collect();
    let mut gaps = missing_parts(facts);
    gaps.extend(encounters.gap());
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire]));
    gaps.extend(taskless_sleeps(facts));
    Outcome::new(findings, gaps)
}

/// The locks that the task holds during the sleep. A sleep of zero length is only a yield, and is ignored.
fn cases(facts: &Facts<'_>, sleep: Event<'_>) -> Vec<Sleep> {
    if sleep.task().is_none_or(|task| facts.holds().held_by_task_at(task, sleep.id()).next().is_none()) {
        return Vec::new();
    }
    let wait = facts.waits().began_at(sleep.id());
    let Body::Sleep(body) = sleep.body() else { return Vec::new() };
    // The sleep of a future that is no longer polled only seems to last.
    let is_abandoned = |wait: &crate::facts::Wait| {
        wait.end.is_none() && facts.wait_graph().causes().unpolled.iter().any(|of| of.future == *wait)
    };
    match wait.filter(|wait| body.duration != Some(0) && wait.lost.is_none() && !is_abandoned(wait)) {
        Some(wait) => kept(facts, wait.task, (wait.begin, wait.end), body.duration).collect(),
        None => Vec::new(),
    }
}

fn evaluate(facts: &Facts<'_>, encounters: &mut Encounters<'_, '_>, mut cases: Vec<Sleep>) -> Option<Finding> {
    if cases.iter().any(|case| case.queue.tasks > 0) {
        cases.retain(|case| case.queue.tasks > 0);
        return Some(report(facts, &cases, worst(&cases)?, None));
    }
    // Only the first iterations of a loop are examined, since later ones are alike.
    const MOST: usize = 4;
    let met = cases.iter().take(MOST).find_map(|case| Some((case, possible_waiter(encounters, case)?)));
    met.map(|(case, request)| report(facts, &cases, case, Some(request)))
}

/// Finds another task's request for the lock that could have come just before the holder sleeps.
fn possible_waiter(encounters: &mut Encounters<'_, '_>, case: &Sleep) -> Option<EventId> {
    let others = encounters.requests(&case.hold);
    let met = others.values().find_map(|requests| encounters.meet(&case.hold, case.begin, &[requests]));
    met.and_then(|met| met.requests.first().copied())
}

fn report(facts: &Facts<'_>, cases: &[Sleep], shown: &Sleep, request: Option<EventId>) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let lock = words.lock(facts, shown.hold.lock, trace.event(shown.begin).peer());
    let (who, holder) = (words.author(shown.begin), words.actor(shown.begin));
    let time = shown.what.map_or_else(String::new, |ns| format!(" for {}", duration::format(ns)));
    let (class, cost) = match request {
        None => (Class::Happened, shown.queue.cost(words)),
        Some(request) => {
            (Class::Suspected, format!("; no task waits for it in this run, but {} could have", words.author(request)))
        }
    };
    let title = format!("{holder} holds {lock} while sleeping{time}{cost}");
    let key_event = cases.iter().map(|case| case.begin).min().unwrap_or(shown.begin);
    let mut finding = Finding::new(class, Nature::Habit, key_event, title, "");
    finding.witness(shown.hold.acquire, words.taking(facts, shown.hold.acquire));
    finding.witness(shown.begin, format!("{who} sleeps while holding {lock}"));
    if let Some(request) = request {
        finding.witness(request, format!("{} also tries to acquire {lock}", words.author(request)));
    }
    finish(facts, &mut finding, cases, shown);
    finding
}

/// A coverage gap for `sleep` events that name no task, since the locks held during them are unknown.
fn taskless_sleeps(facts: &Facts<'_>) -> Option<Gap> {
    let is_blind = facts.coverage().writes_without_task(Kind::Sleep);
    is_blind.then(|| Gap::everywhere("`sleep` without a task: the locks held during the sleep are unknown"))
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":99000000,"kind":"process.end","how":"exit 0"}"#;

    /// Task 1 sleeps while holding the lock, and the events in `meanwhile` occur during the sleep.
    fn sleeps(meanwhile: &str) -> String {
        format!(
            r#"
            {{"ts":1000000,"peer":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":1,"src":"raft.rs:40"}}
            {{"ts":2000000,"peer":0,"task":1,"kind":"sleep","for":50000000,"src":"raft.rs:42"}}
            {meanwhile}
            {{"ts":52000000,"peer":0,"task":1,"kind":"sleep.end","src":"raft.rs:42"}}
            {{"ts":52100000,"peer":0,"task":1,"kind":"lock.release","lock":"raft","seq":1,"src":"raft.rs:40"}}"#
        )
    }

    #[test]
    fn others_wait_until_it_wakes() {
        let sleeps = sleeps(r#"{"ts":3000000,"peer":0,"task":2,"kind":"lock.wait","lock":"raft","src":"raft.rs:90"}"#);
        let gets_it = r#"{"ts":52200000,"peer":0,"task":2,"kind":"lock.acquire","lock":"raft","seq":2}
            {"ts":52300000,"peer":0,"task":2,"kind":"lock.release","lock":"raft","seq":2}"#;
        let verdict = "warning lock-held-across-sleep: peer 0 holds lock `raft` while sleeping for 50 ms; meanwhile task 2 of peer 0 waits 49 ms for it
              raft.rs:40 task 1 of peer 0 acquires lock `raft`
              raft.rs:42 task 1 of peer 0 sleeps while holding lock `raft`
              raft.rs:90 task 2 of peer 0 waits for lock `raft`";
        check(&format!("{sleeps}\n{gets_it}\n{END}\n\n{verdict}"));
        // The finding is confirmed even if the trace is truncated.
        let cut = "gap lock-held-across-sleep: the trace is truncated; later events are unknown";
        check(&format!("{sleeps}\n{gets_it}\n\n{verdict}\n{cut}"));
    }

    /// Task 2 takes the lock as well, when it is free.
    fn comes_later(how: &str, before: &str, verdict: &str) {
        let sleeps = sleeps("");
        check(&format!(
            r#"{sleeps}
            {before}
            {{"ts":60000000,"peer":0,"task":2,"kind":"lock.acquire","lock":"raft","seq":2{how},"src":"raft.rs:90"}}
            {{"ts":60100000,"peer":0,"task":2,"kind":"lock.release","lock":"raft","seq":2}}
            {END}

            {verdict}
            "#
        ));
    }

    #[test]
    fn no_task_waits_but_only_by_luck() {
        comes_later(
            "",
            "",
            "info lock-held-across-sleep: peer 0 holds lock `raft` while sleeping for 50 ms; no task waits for it in this run, but task 2 of peer 0 could have
               raft.rs:40 task 1 of peer 0 acquires lock `raft`
               raft.rs:42 task 1 of peer 0 sleeps while holding lock `raft`
               raft.rs:90 task 2 of peer 0 also tries to acquire lock `raft`",
        );
    }

    #[test]
    fn a_task_that_cannot_lock_during_the_sleep_is_not_delayed() {
        let clean = "clean lock-held-across-sleep";
        // Task 2 is spawned after the sleep, or it only tries to lock.
        let starts = r#"{"ts":55000000,"peer":0,"task":1,"kind":"task.spawn","child":2}
            {"ts":55100000,"peer":0,"task":2,"kind":"task.begin"}"#;
        comes_later("", starts, clean);
        comes_later(r#","for":0"#, "", clean);
        // No other task takes the lock.
        check(&format!("{}\n{END}\n\n{clean}", sleeps("")));
    }

    #[test]
    fn releasing_first_keeps_no_task_waiting() {
        check(&format!(
            r#"
            {{"ts":10,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}}
            {{"ts":11,"task":2,"kind":"lock.wait","lock":"raft"}}
            {{"ts":12,"task":1,"kind":"lock.release","lock":"raft","seq":1}}
            {{"ts":13,"task":1,"kind":"sleep","for":50000000}}
            {{"ts":14,"task":2,"kind":"lock.acquire","lock":"raft","seq":2}}
            {{"ts":15,"task":2,"kind":"lock.release","lock":"raft","seq":2}}
            {{"ts":50000013,"task":1,"kind":"sleep.end"}}
            {END}

            clean lock-held-across-sleep
            "#
        ));
    }

    #[test]
    fn without_sleeps_and_names_there_is_little_to_report() {
        check(&format!("{END}\n\nidle lock-held-across-sleep: no task sleeps"));
        check(&format!(
            r#"
            {{"ts":10,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}}
            {{"ts":13,"kind":"sleep","for":50000000}}
            {END}

            gap lock-held-across-sleep: `sleep` without a task: the locks held during the sleep are unknown
            "#
        ));
    }
}

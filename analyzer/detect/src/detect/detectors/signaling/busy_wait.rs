//! The `busy-wait` detector: reports a task that spins, repeatedly acquiring a lock only to check whether a variable
//! has changed.
//!
//! The evidence is many consecutive reads of an unchanged tracked variable, with no sleep or other work between them.

use peerscope_format::vocabulary::{Kind, TaskEnd};
use peerscope_trace::text::duration;

use super::looks::{Watch, watches};
use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::finding::{Class, Finding, Nature, Outcome};

const LOOKS: Threshold = Threshold {
    name: "busy-wait.looks",
    what: "minimum number of consecutive polls that see no change",
    default: 100,
    reason: "a few polls may be a brief spin; a hundred indicate a wait loop",
};

/// How many polls may follow the last change. A waiting task leaves its loop soon after a change. A task that leaves it
/// without one was only reading often.
const AFTER: usize = 3;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "busy-wait",
    summary: "a task spins on a lock, polling a value that has not changed",
    explain: Explain {
        what_it_is: "\
A task repeatedly acquires a lock, reads an unchanged variable and releases the lock, without sleeping. Only tracked \
variables (`Shared`) are checked, because the trace does not record the contents of a mutex. Polling without a lock is \
not reported: it is indistinguishable from a worker checking a stop flag.",
        why_it_matters: "\
The loop wastes a core and contends for the lock with the tasks that it is waiting for, which slows the program down.",
        example: "\
Wait for votes:
  loop {
      let votes = self.votes.lock().unwrap();
      if votes.count >= 5 || votes.finished == 10 {
          break;
      }
  }                         // released and immediately reacquired",
        how_to_fix: "\
Use a condition variable: `votes = changed.wait(votes)` releases the lock and blocks until notified. Update the votes \
under the lock and call `notify_all`. Adding a sleep only reduces the cost. In an async task, await a `Notify` or a \
`watch` channel.",
        trace: include_str!("examples/busy_wait.txt"),
    },
    needs: &[Need::Holds],
    judges_by: &[Kind::VarRead, Kind::VarWrite, Kind::LockAcquire, Kind::LockRelease],
    thresholds: &[LOOKS],
    idle: |facts| {
        let reads_under_locks = gaps::written(facts, &[Kind::VarRead]) && gaps::written(facts, &[Kind::LockAcquire]);
        (!reads_under_locks).then_some("no variable is read under a lock")
    },
    run,
};

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let least = usize::try_from(thresholds.value(&LOOKS)).unwrap_or(usize::MAX);
    let watches = watches(facts.trace(), |_, events| events >= least);
    let waits = |watch: &&Watch| watch.next.is_none() || watch.since_news <= AFTER;
    let busy = watches.iter().filter(|watch| !watch.slept && watch.in_vain >= least && watch.quick * 2 > watch.in_vain);
    let busy = busy.filter(waits);
    Outcome::new(busy.filter_map(|watch| evaluate(facts, watch)).collect(), missing_parts(facts))
}

fn evaluate(facts: &Facts<'_>, watch: &Watch) -> Option<Finding> {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let (first, last) = (trace.event(watch.first), trace.event(watch.last_in_vain));
    let who = words.author(watch.first);
    let lock = words.lock(facts, watch.lock?, first.peer());
    let looked_at = format!("`{}`", trace.tables().variables.name(watch.variable));
    let within = duration::format(last.ts().saturating_sub(first.ts()));
    let end = trace.lifetime(watch.task).end.and_then(|end| trace.event(end).typed::<TaskEnd<'_>>());
    let cpu = end.and_then(|end| end.cpu);
    let cpu = cpu.map_or_else(String::new, |ns| format!("; its total CPU time is {}", duration::format(ns)));
    let title = format!(
        "{who} acquires {lock} {} times in {within} to poll {looked_at}, and sees no change{cpu}",
        watch.in_vain
    );
    // A condition variable would block the thread of an async task.
    let fix = match facts.coverage().is_polled(watch.task) {
        true => String::new(),
        false => format!("wait on a condition variable, and notify it after changing {looked_at} under {lock}"),
    };
    let mut finding = Finding::new(Class::Happened, Nature::Habit, watch.first, title, fix);
    finding.witness(watch.first, format!("{who} reads {}", words.accessed(watch.first)));
    finding.witness(watch.last_in_vain, format!("{who} reads {} again, unchanged", words.accessed(watch.last_in_vain)));
    if let Some((read, _)) = watch.saw {
        finding.witness(read, format!("{who} sees a change: {}", words.accessed(read)));
    }
    finish(facts, &mut finding);
    Some(finding)
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":999999,"kind":"process.end","how":"exit 0"}"#;

    /// Task 1 reads an unchanged variable `times` times, each time under the lock. Between two reads, `beside` ns pass
    /// and it runs `work`.
    fn looks(times: u64, beside: u64, work: &str) -> String {
        let mut text = r#"{"ts":1,"task":1,"kind":"lock.new","lock":"votes"}"#.to_owned();
        for turn in 0..times {
            let (ts, seq) = (10 + turn * (30 + beside), turn + 1);
            let _ = write!(
                text,
                r#"
                {{"ts":{ts},"task":1,"kind":"lock.acquire","lock":"votes","seq":{seq}}}
                {{"ts":{},"task":1,"kind":"var.read","var":"count","value":4,"version":0,"src":"main.rs:20"}}
                {{"ts":{},"task":1,"kind":"lock.release","lock":"votes","seq":{seq}}}
                {}"#,
                ts + 10,
                ts + 30,
                work.replace("TS", &(ts + 31).to_string()),
            );
        }
        text
    }

    #[test]
    fn a_loop_of_lock_read_unlock_is_reported() {
        let looks = looks(200, 50, "");
        check(&format!(
            r#"
            {looks}
            {{"ts":90000,"task":2,"kind":"var.write","var":"count","value":5,"version":1,"src":"main.rs:9"}}
            {{"ts":90001,"task":1,"kind":"lock.acquire","lock":"votes","seq":201}}
            {{"ts":90002,"task":1,"kind":"var.read","var":"count","value":5,"version":1,"src":"main.rs:20"}}
            {{"ts":90003,"task":1,"kind":"log","msg":"elected"}}
            {END}

            warning busy-wait: task 1 acquires lock `votes` 199 times in 15.92 µs to poll `count`, and sees no change
              main.rs:20 task 1 reads `count` = 4
              main.rs:20 task 1 reads `count` = 4 again, unchanged
              main.rs:20 task 1 sees a change: `count` = 5
            "#
        ));
    }

    #[test]
    fn a_short_race_for_a_result_is_no_wait() {
        let looks = looks(3, 50, "");
        check(&format!("{looks}\n{END}\n\nclean busy-wait"));
    }

    #[test]
    fn working_between_checks_is_not_busy_waiting() {
        // The trace does not show the work, only the time that it takes.
        let looks = looks(200, 2_000, "");
        check(&format!("{looks}\n{END}\n\nclean busy-wait"));
        let looks = self::looks(200, 50, r#"{"ts":TS,"task":1,"kind":"chan.sent","chan":1}"#);
        check(&format!("{looks}\n{END}\n\nclean busy-wait"));
    }

    #[test]
    fn a_truncated_trace_may_hide_the_loop() {
        let looks = looks(3, 50, "");
        check(&format!("{looks}\n\ngap busy-wait: the trace is truncated; later events are unknown"));
    }

    #[test]
    fn leaving_the_loop_without_a_change_is_not_waiting() {
        let looks = looks(200, 50, "");
        let goes_on = r#"{"ts":90000,"task":1,"kind":"log","msg":"the sum is 0"}"#;
        check(&format!("{looks}\n{goes_on}\n{END}\n\nclean busy-wait"));
    }
}

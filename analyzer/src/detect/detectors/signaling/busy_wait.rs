//! A task takes a lock again and again, only to look whether something has changed.

use peerscope_format::vocabulary::{Kind, TaskEnd};

use super::looks::{Watch, watches};
use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::finding::{Class, Finding, Nature, Outcome};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::text::duration::span;

const LOOKS: Threshold = Threshold {
    name: "busy-wait.looks",
    what: "how many looks in vain make a wait of it",
    default: 100,
    reason: "a few looks may be a race for a result that is nearly there; a hundred in a row are a loop that waits",
};

/// Who waits goes on when something has changed, and may look again a few times then. Who goes on though nothing has changed has
/// merely read often.
const AFTER: usize = 3;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "busy-wait",
    summary: "a task takes a lock again and again, only to find that nothing has changed",
    explain: Explain {
        what_it_is: "\
A task waits for something that another one will do, but does not sleep meanwhile: it takes the lock, looks, releases \
the lock and begins anew, as fast as it can. It is found by instrumented variables (`Shared`) that are read again and \
again and have not changed. What stands in a lock itself, the trace does not show; nor does it tell a loop that looks \
at a variable without a lock from one that works and asks now and then whether it shall stop.",
        why_it_matters: "\
The loop uses up a whole core, and does nothing with it. Worse, it holds the lock most of the time, and so keeps out \
the very tasks that it waits for. The program works, only slowly, and on a busy machine much more so.",
        example: "\
Wait for votes:
  loop {
      let votes = self.votes.lock().unwrap();
      if votes.count >= 5 || votes.finished == 10 {
          break;
      }
  }                         // released, and taken again at once",
        how_to_fix: "\
Wait for a condition variable: `votes = changed.wait(votes)` releases the lock and sleeps until somebody notifies. \
Whoever changes the votes does so under the lock and calls `notify_all`. A sleep in the loop is no more than a smaller \
evil.",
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
    Outcome::new(busy.filter_map(|watch| judge(facts, watch)).collect(), missing_parts(facts))
}

fn judge(facts: &Facts<'_>, watch: &Watch) -> Option<Finding> {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let (first, last) = (trace.event(watch.first), trace.event(watch.last_in_vain));
    let who = words.author(watch.first);
    let lock = words.lock(facts, watch.lock?, first.peer());
    let variable = |id| format!("`{}`", trace.tables().variables.name(id));
    let looked_at = variable(watch.variable);
    let within = span(last.ts().saturating_sub(first.ts()));
    let end = trace.task(watch.task).end.and_then(|end| trace.event(end).typed::<TaskEnd<'_>>());
    let cpu = end.and_then(|end| end.cpu);
    let cpu = cpu.map_or_else(String::new, |ns| format!("; all in all it used {} of CPU time", span(ns)));
    let title = format!(
        "{who} takes {lock} {} times within {within} to look at {looked_at}, and finds nothing changed{cpu}",
        watch.in_vain
    );
    let fix = format!("wait for a condition variable, and let whoever changes {looked_at} notify it under {lock}");
    let mut finding = Finding::new(Class::Happened, Nature::Habit, watch.first, title, fix);
    finding.witness(watch.first, format!("{who} looks at {looked_at}"));
    finding.witness(watch.last_in_vain, format!("{who} looks for the last time in vain"));
    if let Some((read, changed)) = watch.saw {
        finding.witness(read, format!("{who} sees that {} has changed", variable(changed)));
    }
    finish(facts, &mut finding);
    Some(finding)
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":999999,"kind":"process.end","how":"exit 0"}"#;

    /// Task 1 looks so many times at what nobody changes, each time under the lock; `beside` ns pass before it begins
    /// anew, in which it does `work`, if any.
    fn looks(times: u64, beside: u64, work: &str) -> String {
        let mut text = r#"{"ts":1,"task":1,"kind":"lock.new","lock":"votes"}"#.to_owned();
        for turn in 0..times {
            let (ts, seq) = (10 + turn * (30 + beside), turn + 1);
            let _ = write!(
                text,
                r#"
                {{"ts":{ts},"task":1,"kind":"lock.acquire","lock":"votes","seq":{seq}}}
                {{"ts":{},"task":1,"kind":"var.read","var":"count","version":0,"src":"main.rs:20"}}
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
    fn lock_look_unlock_again_and_again() {
        let looks = looks(200, 50, "");
        check(&format!(
            r#"
            {looks}
            {{"ts":90000,"task":2,"kind":"var.write","var":"count","version":1,"src":"main.rs:9"}}
            {{"ts":90001,"task":1,"kind":"lock.acquire","lock":"votes","seq":201}}
            {{"ts":90002,"task":1,"kind":"var.read","var":"count","version":1,"src":"main.rs:20"}}
            {{"ts":90003,"task":1,"kind":"log","msg":"elected"}}
            {END}

            warning busy-wait: task 1 takes lock `votes` 199 times within 15.920 us to look at `count`, and finds nothing changed
              main.rs:20 task 1 looks at `count`
              main.rs:20 task 1 looks for the last time in vain
              main.rs:20 task 1 sees that `count` has changed
            "#
        ));
    }

    #[test]
    fn a_short_race_for_a_result_is_no_wait() {
        let looks = looks(3, 50, "");
        check(&format!("{looks}\n{END}\n\nclean busy-wait"));
    }

    #[test]
    fn who_works_between_his_looks_waits_for_nothing() {
        // The trace does not show the work, only the time that it takes.
        let looks = looks(200, 2_000, "");
        check(&format!("{looks}\n{END}\n\nclean busy-wait"));
        let looks = self::looks(200, 50, r#"{"ts":TS,"task":1,"kind":"chan.sent","chan":1}"#);
        check(&format!("{looks}\n{END}\n\nclean busy-wait"));
    }

    #[test]
    fn a_cut_may_hide_it() {
        let looks = looks(3, 50, "");
        check(&format!("{looks}\n\ngap busy-wait: the trace is cut off; what came after its end is unknown"));
    }

    #[test]
    fn who_goes_on_though_nothing_has_changed_has_only_read_often() {
        let looks = looks(200, 50, "");
        let goes_on = r#"{"ts":90000,"task":1,"kind":"log","msg":"the sum is 0"}"#;
        check(&format!("{looks}\n{goes_on}\n{END}\n\nclean busy-wait"));
    }
}

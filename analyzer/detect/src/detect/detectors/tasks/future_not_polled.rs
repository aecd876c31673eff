//! The `future-not-polled` detector: reports an async hang in which a lock, permit or channel slot belongs to a future
//! that its task has stopped polling but not dropped. This is also known as futurelock.

use peerscope_format::vocabulary::Kind;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Unpolled};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "future-not-polled",
    summary: "a lock or permit belongs to a future that is no longer polled",
    explain: Explain {
        what_it_is: "\
A task started a future, stopped polling it without dropping it, and now awaits something else. The suspended future holds a lock, a \
permit or a channel slot, or was first in line and has been granted one. What the task awaits now needs that same resource. This is \
also known as futurelock.",
        why_it_matters: "\
Waking the task does not help, because it polls only the newer future. It hangs, and so does every task that needs the resource, \
although no task appears to hold it.",
        example: "  let mut first = Box::pin(update(&lock));
  select! {
      _ = &mut first => {}
      _ = sleep(limit) => update(&lock).await,    // queues after `first`, which is not polled here
  }",
        how_to_fix: "\
Drop the future before awaiting anything else: pass it to `select!` by value. If it must finish, spawn it as a task. Do not await in \
the body of a loop over `FuturesUnordered` or a buffered stream whose futures share a resource with that body.",
        trace: include_str!("examples/future_not_polled.txt"),
    },
    needs: &[Need::WaitGraph, Need::Holds],
    judges_by: &[Kind::TaskPoll, Kind::TaskPend, Kind::TaskWake, Kind::LockWait, Kind::SemWait, Kind::ChanSend],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::TaskPoll])).then_some("no async task is polled"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let findings = facts.wait_graph().causes().unpolled.iter().map(|unpolled| report(facts, unpolled));
    Outcome::new(findings.collect(), missing_parts(facts))
}

fn report(facts: &Facts<'_>, Unpolled { future, grant, instead, victim }: &Unpolled) -> Finding {
    let words = Words(facts.trace());
    let who = words.waiter(future);
    let title = format!("{}, blocked by a future that {who} no longer polls", words.waiting(facts, victim));
    let fix = "drop the suspended future before awaiting anything else, or spawn it as a task";
    let mut finding = Finding::new(Class::Happened, Nature::Violation, instead.begin, title, fix);
    finding.witness(future.begin, format!("{}; this future is never resumed", words.waiting(facts, future)));
    let granted = match *grant < future.begin {
        true => format!("a future of {who} acquires the resource"),
        false => format!("{} frees the resource, which passes to the suspended future", words.author(*grant)),
    };
    finding.witness(*grant, granted);
    finding.witness(instead.begin, format!("{} in another future", words.waiting(facts, instead)));
    if victim != instead {
        finding.witness(victim.begin, words.waiting(facts, victim));
    }
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(future.task), Object::Task(victim.task), Object::Hold(*grant)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::hangs::{LATER, assert_roots};

    #[test]
    fn two_futures_that_queue_for_a_busy_lock_are_not_hung() {
        let queued = "1 lock.new lock=m awaited=true; 1 lock.acquire lock=m; 2 task.poll by=9; 2 lock.wait lock=m; 2 lock.wait lock=m";
        assert_roots(LATER, &format!("{queued}; 2 task.pend; 1 sleep"), &[]);
    }
}

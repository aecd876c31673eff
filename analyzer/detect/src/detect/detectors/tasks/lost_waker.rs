//! The `lost-waker` detector: reports an async task that returned `Pending` without storing its waker, so nothing can
//! wake it again.
//!
//! The evidence is a waker count of zero after the task's last poll. Some tasks stay pending by design, so the finding
//! is confirmed only if another task waits for this one.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::TaskId;
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Root, Stuck};
use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lost-waker",
    summary: "an async task returns `Pending` without storing a waker",
    explain: Explain {
        what_it_is: "\
A future that returns `Pending` must arrange for its waker to be called. After this task's last poll, no clone of its \
waker existed, so it is never polled again unless it is aborted. The finding is confirmed if another task waits for \
it; some tasks stay pending by design.",
        why_it_matters: "\
The task hangs even after its condition becomes true, as does any task that waits for it. The bug stays hidden \
whenever the future is ready at the first poll.",
        example: "  impl Future for Ready {
      fn poll(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<()> {
          if self.flag.load(Acquire) { Poll::Ready(()) } else { Poll::Pending }
      }                         // the waker is never stored
  }",
        how_to_fix: "\
Store `context.waker().clone()`, recheck the condition, and call `wake` when it changes. Or use a primitive that does \
this, such as `Notify`, `oneshot` or `watch`.",
        trace: include_str!("examples/lost_waker.txt"),
    },
    needs: &[Need::WaitGraph],
    judges_by: &[Kind::TaskPend, Kind::TaskPoll, Kind::TaskWake],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::TaskPend])).then_some("no async task returns `Pending`"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let mut gaps = missing_parts(facts);
    // `wakers` is written only when the count is 0, so it may be absent. A recorder that writes `thread` supports it
    // too.
    let records_wakers =
        trace.may_have_field(Kind::TaskPend, "wakers") || trace.may_have_field(Kind::TaskSpawn, "thread");
    if gaps::written(facts, &[Kind::TaskPend]) && !records_wakers {
        let why = "the trace does not record whether pending async tasks have wakers";
        gaps.push(Gap::everywhere(why).ask_to_record("record `wakers` in `task.pend` when the count is 0"));
    }
    let graph = facts.wait_graph();
    let forsaken = |stuck: &&Stuck| stuck.root == Root::Forsaken(stuck.wait.task);
    // For each task that cannot be woken: the first task that waits for it.
    let mut waiter: FxHashMap<TaskId, &Stuck> = FxHashMap::default();
    for stuck in graph.stuck() {
        if let Root::Forsaken(task) = stuck.root
            && task != stuck.wait.task
        {
            waiter.entry(task).or_insert(stuck);
        }
    }
    let findings = graph.stuck().iter().filter(forsaken).filter_map(|stuck| {
        let waiter = waiter.get(&stuck.wait.task).copied();
        let is_daemon = trace.lifetime(stuck.wait.task).daemon;
        (waiter.is_some() || !is_daemon).then(|| report(facts, stuck, waiter))
    });
    Outcome::new(findings.collect(), gaps)
}

fn report(facts: &Facts<'_>, stuck: &Stuck, waiter: Option<&Stuck>) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let who = words.waiter(&stuck.wait);
    let (class, and) = match waiter {
        Some(waiter) => (Class::Happened, format!("; {} waits for it", words.waiter(&waiter.wait))),
        None => (Class::Suspected, " (possibly by design)".into()),
    };
    let title = format!("{who} is pending with no waker{and}");
    let mut finding = Finding::new(class, Nature::Violation, stuck.wait.begin, title, "");
    if let Some(spawn) = trace.lifetime(stuck.wait.task).spawn {
        finding.witness(spawn, format!("{} spawns {}", words.author(spawn), words.task(stuck.wait.task)));
    }
    finding.witness(stuck.wait.begin, format!("{who} returns `Pending`, and no copy of its waker exists"));
    if let Some(waiter) = waiter {
        finding.witness(waiter.wait.begin, words.waiting(facts, &waiter.wait));
    }
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(stuck.wait.task)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    /// Task 1 spawns task 2, which returns `Pending` as described by `pend`. The events in `then` follow.
    fn pends(pend: &str, then: &str, verdict: &str) {
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"task.spawn","child":2,"src":"main.rs:1"}}
            {{"ts":2,"task":2,"kind":"task.poll","by":3,"seq":1}}
            {{"ts":3,"task":2,"kind":"task.pend"{pend}}}
            {then}

            {verdict}
            "#
        ));
    }

    const NO_WAKER: &str = r#","wakers":0"#;
    const JOIN: &str = r#"{"ts":4,"task":1,"kind":"task.join","child":2,"src":"main.rs:2"}"#;
    const END: &str = r#"{"ts":99,"kind":"process.end","how":"exit 1"}"#;

    #[test]
    fn a_task_waits_for_one_that_cannot_be_woken() {
        pends(
            NO_WAKER,
            &format!("{JOIN}\n{END}"),
            "error lost-waker: task 2 is pending with no waker; task 1 waits for it
               main.rs:1 task 1 spawns task 2
               task.pend task 2 returns `Pending`, and no copy of its waker exists
               main.rs:2 task 1 waits to join task 2
             error stuck-task: task 1 is blocked forever: it waits to join task 2, which waits to be polled, but has no waker
               task.pend task 2 waits to be polled
               main.rs:2 task 1 waits to join task 2
               because of lost-waker",
        );
    }

    #[test]
    fn a_task_without_waiters_may_be_meant_to_do_nothing() {
        pends(
            NO_WAKER,
            END,
            "info lost-waker: task 2 is pending with no waker (possibly by design)
               main.rs:1 task 1 spawns task 2
               task.pend task 2 returns `Pending`, and no copy of its waker exists",
        );
        let aborted = r#"{"ts":5,"task":2,"kind":"task.end","how":"cancelled"}"#;
        pends(NO_WAKER, &format!("{JOIN}\n{aborted}\n{END}"), "clean lost-waker");
    }

    #[test]
    fn a_task_that_is_polled_again_was_not_forgotten() {
        let again = r#"
            {"ts":5,"task":2,"kind":"task.poll","by":3,"seq":2}
            {"ts":6,"task":2,"kind":"task.pend"}"#;
        pends(NO_WAKER, &format!("{JOIN}\n{again}\n{END}"), "clean lost-waker");
    }

    #[test]
    fn without_recorded_wakers_no_task_is_cleared() {
        pends("", END, "gap lost-waker: the trace does not record whether pending async tasks have wakers");
        pends(
            NO_WAKER,
            r#"{"ts":5,"task":2,"kind":"task.wake","by":1}"#,
            "gap lost-waker: the trace is truncated; later events are unknown",
        );
    }

    #[test]
    fn without_async_tasks_it_is_not_applicable() {
        check(&format!("{END}\nidle lost-waker: no async task returns `Pending`"));
    }

    #[test]
    fn a_task_woken_during_its_poll_needs_no_waker() {
        // As `yield_now` does it; then the program was killed.
        check(
            r#"
            {"ts":1,"task":2,"kind":"task.poll","by":3,"seq":1}
            {"ts":2,"task":2,"kind":"task.wake","by":2}
            {"ts":3,"task":2,"kind":"task.pend","wakers":0}
            {"ts":4,"task":1,"kind":"task.join","child":2}

            gap lost-waker: the trace is truncated; later events are unknown
            "#,
        );
    }
}

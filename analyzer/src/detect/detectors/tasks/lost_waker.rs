//! An async task pends, and nobody has a way to wake it.

use peerscope_format::vocabulary::Kind;
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::finding::{Class, Finding, Gap, Nature, Object, Outcome};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Root, Stuck};
use crate::model::TaskId;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lost-waker",
    summary: "an async task pends, and nobody has a way to wake it",
    explain: Explain {
        what_it_is: "\
Who polls a task gives it a waker. A future that cannot go on yet must leave that with somebody who will call it. Here the last \
poll of a task ended without a result, and when it had ended, nobody had a waker of the task. So it is never polled again, unless \
it is aborted. It is a mistake for certain if another task waits for it; some tasks are to do nothing for ever.",
        why_it_matters: "\
What the task waits for may come at any time, and it does not notice. Whoever waits for the task waits for ever, too. It often shows \
only where the first poll comes too early, thus on another machine.",
        example: "  impl Future for Ready {
      fn poll(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<()> {
          if self.flag.load(Acquire) { Poll::Ready(()) } else { Poll::Pending }
      }                         // whoever sets the flag has nobody to wake
  }",
        how_to_fix: "\
Keep `context.waker().clone()` where the one who brings about the change finds it, look at the condition once more after that, and \
let him call `wake`. Or build the future from those that do so: a `Notify`, a `oneshot`, a `watch` channel.",
        trace: include_str!("examples/lost_waker.txt"),
    },
    needs: &[Need::WaitGraph],
    judges_by: &[Kind::TaskPend, Kind::TaskPoll, Kind::TaskWake],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::TaskPend])).then_some("no async task pends"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let mut gaps = missing_parts(facts);
    // Who knows of the one field knows of the other, which is said only where nobody is left.
    let is_said = trace.can_say(Kind::TaskPend, "wakers") || trace.can_say(Kind::TaskSpawn, "thread");
    if gaps::written(facts, &[Kind::TaskPend]) && !is_said {
        let why = "nothing says whether anybody can wake the async tasks that pend";
        gaps.push(Gap::everywhere(why).advise("say `wakers` in `task.pend` where there are none"));
    }
    let graph = facts.wait_graph();
    let forsaken = |stuck: &&Stuck| stuck.root == Root::Forsaken(stuck.wait.task);
    // By the task that nobody can wake: the first who waits for it.
    let mut behind: FxHashMap<TaskId, &Stuck> = FxHashMap::default();
    for stuck in graph.stuck() {
        if let Root::Forsaken(task) = stuck.root
            && task != stuck.wait.task
        {
            behind.entry(task).or_insert(stuck);
        }
    }
    let findings = graph.stuck().iter().filter(forsaken).filter_map(|stuck| {
        let behind = behind.get(&stuck.wait.task).copied();
        let is_daemon = trace.task(stuck.wait.task).daemon;
        (behind.is_some() || !is_daemon).then(|| judge(facts, stuck, behind))
    });
    Outcome::new(findings.collect(), gaps)
}

fn judge(facts: &Facts<'_>, stuck: &Stuck, behind: Option<&Stuck>) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let who = words.waiter(&stuck.wait);
    let (class, and) = match behind {
        Some(behind) => (Class::Happened, format!(", for which {} waits", words.waiter(&behind.wait))),
        None => (Class::Suspected, " (perhaps it is to do nothing for ever)".into()),
    };
    let title = format!("{who} pends, and nobody has a way to wake it{and}");
    let fix = "keep the waker that its future gets at each poll, and wake it when what it waits for has come";
    let mut finding = Finding::new(class, Nature::Violation, stuck.wait.begin, title, fix);
    if let Some(spawn) = trace.task(stuck.wait.task).spawn {
        finding.witness(spawn, format!("{} starts {}", words.author(spawn), words.task(stuck.wait.task)));
    }
    finding.witness(stuck.wait.begin, format!("{who} pends, and has left nobody a waker"));
    if let Some(behind) = behind {
        finding.witness(behind.wait.begin, words.waiting(facts, &behind.wait));
    }
    finish(facts, &mut finding);
    finding.acts = vec![Object::Task(stuck.wait.task)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    /// Task 1 starts task 2, which pends so; what comes then.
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
    fn somebody_waits_for_a_task_that_nobody_can_wake() {
        pends(
            NO_WAKER,
            &format!("{JOIN}\n{END}"),
            "error lost-waker: task 2 pends, and nobody has a way to wake it, for which task 1 waits
               main.rs:1 task 1 starts task 2
               task.pend task 2 pends, and has left nobody a waker
               main.rs:2 task 1 waits for the end of task 2
             error stuck-task: task 1 can never go on: it waits for the end of task 2, which waits to be polled, and nobody has a way to wake it
               task.pend task 2 waits to be polled
               main.rs:2 task 1 waits for the end of task 2
               because of lost-waker",
        );
    }

    #[test]
    fn a_task_for_which_nobody_waits_may_be_meant_to_do_nothing() {
        pends(
            NO_WAKER,
            END,
            "info lost-waker: task 2 pends, and nobody has a way to wake it (perhaps it is to do nothing for ever)
               main.rs:1 task 1 starts task 2
               task.pend task 2 pends, and has left nobody a waker",
        );
        let aborted = r#"{"ts":5,"task":2,"kind":"task.end","how":"cancelled"}"#;
        pends(NO_WAKER, &format!("{JOIN}\n{aborted}\n{END}"), "clean lost-waker");
    }

    #[test]
    fn whoever_is_polled_again_was_not_forgotten() {
        let again = r#"
            {"ts":5,"task":2,"kind":"task.poll","by":3,"seq":2}
            {"ts":6,"task":2,"kind":"task.pend"}"#;
        pends(NO_WAKER, &format!("{JOIN}\n{again}\n{END}"), "clean lost-waker");
    }

    #[test]
    fn where_nothing_is_said_of_wakers_nobody_is_cleared() {
        pends("", END, "gap lost-waker: nothing says whether anybody can wake the async tasks that pend");
        pends(
            NO_WAKER,
            r#"{"ts":5,"task":2,"kind":"task.wake","by":1}"#,
            "gap lost-waker: the trace is cut off; what came after its end is unknown",
        );
    }

    #[test]
    fn without_async_tasks_there_is_nothing_to_look_at() {
        check(&format!("{END}\nidle lost-waker: no async task pends"));
    }

    #[test]
    fn whoever_was_woken_in_the_midst_of_its_poll_needs_no_waker() {
        // As `yield_now` does it; then the program was killed.
        check(
            r#"
            {"ts":1,"task":2,"kind":"task.poll","by":3,"seq":1}
            {"ts":2,"task":2,"kind":"task.wake","by":2}
            {"ts":3,"task":2,"kind":"task.pend","wakers":0}
            {"ts":4,"task":1,"kind":"task.join","child":2}

            gap lost-waker: the trace is cut off; what came after its end is unknown
            "#,
        );
    }
}

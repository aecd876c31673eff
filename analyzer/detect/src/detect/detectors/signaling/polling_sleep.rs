//! The `polling-sleep` detector: reports a task that waits for a change by reading a tracked variable in a loop with a
//! sleep, where a condition variable would wake it at once.

use peerscope_format::vocabulary::{Body, Kind, VarWrite};
use peerscope_trace::model::{EventId, TaskId, Trace, VariableId};
use peerscope_trace::text::duration;
use rustc_hash::FxHashMap;

use super::looks::{Watch, watches};
use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::finding::{Class, Finding, Nature, Outcome};

const WAKES: Threshold = Threshold {
    name: "polling-sleep.wakes",
    what: "minimum number of wakeups that see no change",
    default: 3,
    reason: "one or two may be retries; three indicate polling",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "polling-sleep",
    summary: "a task polls for a change in a sleep loop",
    explain: Explain {
        what_it_is: "\
A task alternates between reading a tracked variable (`Shared`) and sleeping until the value changes. Loops that do \
work in each iteration (heartbeats, retries) or only check a stop flag are not reported. If the task returns to the \
same read afterwards, it may be an idle ticker, and the finding is `info`.",
        why_it_matters: "\
A long polling interval adds latency to every wait. A short one wastes CPU time on needless wakeups.",
        example: "\
Wait for votes:
  while *votes.lock().unwrap() < 5 {
      thread::sleep(Duration::from_millis(50));     // the fifth vote may come right after this begins
  }",
        how_to_fix: "\
Use a condition variable: call `votes = changed.wait(votes)` in a loop, and `notify_all` after updating the votes \
under the same lock. For a single result, use a channel. In an async task, await a `Notify` or a `watch` channel.",
        trace: include_str!("examples/polling_sleep.txt"),
    },
    needs: &[Need::Holds],
    judges_by: &[Kind::VarRead, Kind::VarWrite, Kind::Sleep],
    thresholds: &[WAKES],
    idle: |facts| {
        if !gaps::written(facts, &[Kind::Sleep]) {
            return Some("no task sleeps");
        }
        (!gaps::written(facts, &[Kind::VarRead])).then_some("no variable is read")
    },
    run,
};

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let least = usize::try_from(thresholds.value(&WAKES)).unwrap_or(usize::MAX);
    let mut polls = watches(trace, |kinds, _| kinds >> Kind::Sleep as u32 & 1 == 1);
    polls.retain(|watch| watch.woken_in_vain >= least && goes_on(trace, watch));
    let writes = if polls.is_empty() { FxHashMap::default() } else { writes(trace, &polls) };
    let looks = last_looks(trace, &polls);
    let findings = polls.iter().filter_map(|watch| evaluate(facts, watch, &writes, &looks)).collect();
    Outcome::new(findings, missing_parts(facts))
}

/// Whether the task does work after the loop. If it just ends, it was only checking a stop flag.
fn goes_on(trace: &Trace, watch: &Watch) -> bool {
    watch.next.is_some_and(|next| !matches!(trace.event(next).kind(), Some(Kind::TaskEnd | Kind::Lost)))
}

/// For each polling task and source line: the last read there.
fn last_looks<'t>(trace: &'t Trace, polls: &[Watch]) -> FxHashMap<(TaskId, &'t str), EventId> {
    let mut tasks: Vec<TaskId> = polls.iter().map(|watch| watch.task).collect();
    tasks.sort();
    tasks.dedup();
    let reads = tasks.into_iter().flat_map(|task| trace.task_events(task).iter().map(move |event| (task, event)));
    let reads = reads.filter(|(_, event)| trace.event(*event).kind() == Some(Kind::VarRead));
    reads.filter_map(|(task, event)| Some(((task, trace.event(event).src()?), event))).collect()
}

/// The writes to the variables whose change ended a polling loop.
fn writes(trace: &Trace, polls: &[Watch]) -> FxHashMap<VariableId, Vec<EventId>> {
    let watched = polls.iter().filter_map(|watch| Some((watch.saw?.1, Vec::new())));
    let mut writes: FxHashMap<VariableId, Vec<EventId>> = watched.collect();
    for event in trace.events_of(&[Kind::VarWrite]) {
        let variable = event.typed::<VarWrite<'_>>().and_then(|body| body.var);
        let variable = variable.and_then(|id| trace.tables().variables.get(event.source(), id));
        if let Some(writes) = variable.and_then(|variable| writes.get_mut(&variable)) {
            writes.push(event.id());
        }
    }
    writes
}

fn evaluate(
    facts: &Facts<'_>,
    watch: &Watch,
    writes: &FxHashMap<VariableId, Vec<EventId>>,
    looks: &FxHashMap<(TaskId, &str), EventId>,
) -> Option<Finding> {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let (read, variable) = watch.saw?;
    let who = words.author(watch.first);
    let name = format!("`{}`", trace.tables().variables.name(variable));
    let writes = writes.get(&variable).map_or(&[][..], |writes| writes);
    let last = writes.partition_point(|write| *write < read).checked_sub(1).map(|place| writes[place]);
    let change = last.filter(|write| *write > watch.last_in_vain);
    let late = change.map_or_else(String::new, |write| {
        let lost = trace.event(read).ts().saturating_sub(trace.event(write).ts());
        format!(" and sees the change {} late", duration::format(lost))
    });
    let last_look = trace.event(watch.first).src().and_then(|src| looks.get(&(watch.task, src)));
    let (class, doubt) = match last_look.is_some_and(|last| *last > read) {
        true => (Class::Suspected, " (unconfirmed: it returns to the same line, so it may be a ticker)"),
        false => (Class::Happened, ""),
    };
    let vain = watch.woken_in_vain;
    let title = format!("{who} polls {name} in a sleep loop: it wakes {vain} times needlessly{late}{doubt}");
    // A ticker is meant to sleep, and a condition variable would block the thread of an async task.
    let fix = match class == Class::Happened && !facts.coverage().is_polled(watch.task) {
        true => format!("wait on a condition variable, and notify it after changing {name}"),
        false => String::new(),
    };
    let mut finding = Finding::new(class, Nature::Habit, watch.first, title, fix);
    finding.witness(watch.first, format!("{who} reads {}", words.accessed(watch.first)));
    let slept = trace.line_events(trace.event(watch.last_in_vain).line()?).after(watch.last_in_vain).iter();
    let slept =
        slept.take_while(|event| *event < read).find(|event| matches!(trace.event(*event).body(), Body::Sleep(_)));
    if let Some(sleep) = slept {
        finding.witness(sleep, format!("{who} read {} and sleeps again", words.accessed(watch.last_in_vain)));
    }
    if let Some(write) = change {
        finding.witness(write, words.changing(write));
    }
    finding.witness(read, format!("{who} sees a change: {}", words.accessed(read)));
    finish(facts, &mut finding);
    Some(finding)
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":99999999,"kind":"process.end","how":"exit 0"}"#;

    /// Task 1 reads a variable, runs `work` and sleeps, `times` times. During its last sleep, task 2 changes the
    /// variable.
    fn polls(times: u32, work: &str) -> String {
        let turn = |turn: u32| {
            let (ts, is_last) = (turn * 1_000_000, turn + 1 == times);
            let work = work.replace("TS", &(ts + 15).to_string());
            let write = format!(
                r#"{{"ts":{},"task":2,"kind":"var.write","var":"count","value":5,"version":1,"src":"main.rs:9"}}"#,
                ts + 500_000
            );
            let write = if is_last { &*write } else { "" };
            format!(
                r#"
                {{"ts":{},"task":1,"kind":"var.read","var":"count","value":4,"version":0,"src":"main.rs:20"}}
                {work}
                {{"ts":{},"task":1,"kind":"sleep","for":1000000,"src":"main.rs:23"}}
                {write}
                {{"ts":{},"task":1,"kind":"sleep.end","src":"main.rs:23"}}"#,
                ts + 10,
                ts + 20,
                ts + 999_990,
            )
        };
        let turns: String = (0..times).map(turn).collect();
        let end = times * 1_000_000 + 10;
        format!(
            r#"{turns}
            {{"ts":{end},"task":1,"kind":"var.read","var":"count","value":5,"version":1,"src":"main.rs:20"}}"#
        )
    }

    const GOES_ON: &str = r#"{"ts":90000000,"task":1,"kind":"log","msg":"elected"}"#;

    #[test]
    fn the_change_comes_right_after_the_sleep_began() {
        let polls = polls(4, "");
        check(&format!(
            r#"
            {polls}
            {GOES_ON}
            {END}

            warning polling-sleep: task 1 polls `count` in a sleep loop: it wakes 3 times needlessly and sees the change 500.01 µs late
              main.rs:20 task 1 reads `count` = 4
              main.rs:23 task 1 read `count` = 4 and sleeps again
              main.rs:9 task 2 writes `count` = 5
              main.rs:20 task 1 sees a change: `count` = 5
            "#
        ));
    }

    #[test]
    fn a_task_that_returns_to_the_same_read_may_be_a_ticker() {
        let polls = polls(4, "");
        check(&format!(
            r#"
            {polls}
            {{"ts":90000000,"task":1,"kind":"msg.send","msg":1,"method":"Heartbeat"}}
            {{"ts":90000001,"task":1,"kind":"var.read","var":"count","value":5,"version":1,"src":"main.rs:20"}}
            {{"ts":90000002,"task":1,"kind":"log","msg":"still the leader"}}
            {END}

            info polling-sleep: task 1 polls `count` in a sleep loop: it wakes 3 times needlessly and sees the change 500.01 µs late (unconfirmed: it returns to the same line, so it may be a ticker)
              main.rs:20 task 1 reads `count` = 4
              main.rs:23 task 1 read `count` = 4 and sleeps again
              main.rs:9 task 2 writes `count` = 5
              main.rs:20 task 1 sees a change: `count` = 5
            "#
        ));
    }

    #[test]
    fn a_task_that_works_in_each_iteration_is_not_polling() {
        let polls = polls(9, r#"{"ts":TS,"task":1,"kind":"msg.send","msg":TS,"method":"Heartbeat"}"#);
        check(&format!("{polls}\n{GOES_ON}\n{END}\n\nclean polling-sleep"));
    }

    #[test]
    fn polling_a_stop_flag_is_intended() {
        let polls = polls(9, "");
        let ends = r#"{"ts":90000000,"task":1,"kind":"task.end","how":"ok"}"#;
        check(&format!("{polls}\n{ends}\n{END}\n\nclean polling-sleep"));
    }

    #[test]
    fn one_retry_is_not_polling() {
        let polls = polls(2, "");
        check(&format!("{polls}\n{GOES_ON}\n{END}\n\nclean polling-sleep"));
    }

    #[test]
    fn a_truncated_trace_may_hide_the_loop() {
        let polls = polls(2, "");
        check(&format!("{polls}\n\ngap polling-sleep: the trace is truncated; later events are unknown"));
    }
}

//! The `task-never-polled-again` detector: reports an async task that is runnable but never polled, because its thread
//! keeps polling other tasks or has left the runtime.
//!
//! A long run queue is normal, so the detector does not measure time. It counts how often the thread has since polled
//! one and the same other task. In a fair queue, the waiting task would have come before those repeated polls.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, TaskId, Trace};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::{MAX_WAITS_SHOWN, finish};
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Blocker, Facts, Root, Wait, WaitOn, blocked_thread};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

const ROUNDS: Threshold = Threshold {
    name: "task-never-polled-again.rounds",
    what: "minimum number of polls of another task in the meantime",
    default: 1_000,
    reason: "tokio polls its main future once per 61 other tasks, so a long run queue is not starvation",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "task-never-polled-again",
    summary: "a runnable async task is never polled",
    explain: Explain {
        what_it_is: "\
An async task was woken or spawned but is never polled afterwards. Either its thread keeps polling other tasks, or the \
thread has returned from `block_on` and is blocked elsewhere. A current-thread runtime runs tasks only inside \
`block_on`. The finding is unconfirmed unless another task waits for this one.",
        why_it_matters: "\
The task silently never finishes: there is no error or panic, and its join handle never resolves.",
        example: "  let runtime = Builder::new_current_thread().build()?;
  runtime.block_on(async { tokio::spawn(serve(requests)) });
  replies.recv();           // `serve` is no longer polled",
        how_to_fix: "\
Join the tasks inside `block_on`, or use a multi-threaded runtime. Keep driving a `LocalSet` until its tasks finish.",
        trace: include_str!("examples/task_never_polled_again.txt"),
    },
    needs: &[Need::WaitGraph],
    judges_by: &[Kind::TaskPoll, Kind::TaskWake, Kind::TaskSpawn],
    thresholds: &[ROUNDS],
    idle: |facts| (!gaps::written(facts, &[Kind::TaskPoll])).then_some("no async task is polled"),
    run,
};

/// A task that is runnable when the trace ends.
#[derive(Clone, Copy)]
struct Ready {
    task: TaskId,
    /// `task.wake`, or `task.spawn`.
    since: EventId,
    /// The thread expected to poll it: the one that last did, or the one to which it is pinned.
    thread: TaskId,
    /// Another task's wait for this task, or for something that it holds.
    waiter: Option<Wait>,
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let gaps = missing_parts(facts);
    if !gaps::written(facts, &[Kind::TaskPoll]) {
        return Outcome::new(Vec::new(), gaps);
    }
    let mut ready = ready_at_end(facts.trace());
    // Skip a task whose thread another task blocks, which `blocking-poll` reports. Also skip it if lost events may hide
    // a poll.
    let is_hidden = |ready: &Ready| facts.losses().may_hide_own(facts.trace().event(ready.since), EventId(u32::MAX));
    let is_reported =
        |ready: &Ready| facts.wait_graph().of(ready.task).is_some_and(|stuck| stuck.wait.on == WaitOn::Poll);
    ready.retain(|ready| !is_reported(ready) && !is_hidden(ready));
    find_waiters(facts, &mut ready);
    let others = polled_meanwhile(facts.trace(), &ready);
    let mut left: FxHashMap<TaskId, Option<Wait>> = FxHashMap::default();
    let passed_by = ready.iter().zip(others).filter_map(|(ready, other)| match other {
        Some((other, rounds)) if rounds >= thresholds.value(&ROUNDS) => Some(passed_over(facts, ready, other, rounds)),
        // The result is the same for all tasks of a thread, so it is cached.
        _ => abandoned(facts, ready, (*left.entry(ready.thread).or_insert_with_key(|thread| outside(facts, *thread)))?),
    });
    Outcome::new(passed_by.chain(deserted(facts)).collect(), gaps)
}

/// Reports the tasks that can never be polled, because the process's only thread has left their runtime and is blocked
/// forever.
fn deserted(facts: &Facts<'_>) -> Vec<Finding> {
    let (graph, words) = (facts.wait_graph(), Words(facts.trace()));
    let mut left: BTreeMap<EventId, Vec<TaskId>> = BTreeMap::new();
    for stuck in graph.stuck().iter().filter(|stuck| stuck.root == Root::Standstill) {
        if let [Blocker::Poller { wait, task }] = stuck.blockers[..]
            && !graph.causes().stalled.contains(&task)
            && blocked_thread(facts.trace().event(wait)).is_none()
        {
            left.entry(wait).or_default().push(stuck.wait.task);
        }
    }
    let report = |(begin, tasks): (EventId, Vec<TaskId>)| {
        let wait = facts.waits().began_at(begin)?;
        let (have, them) = if tasks.len() == 1 { ("has", "it") } else { ("have", "them") };
        let title = format!(
            "{} {have} not ended, and nothing polls {them}: the only thread has left the runtime, and {}",
            words.tasks(&tasks),
            words.waiting(facts, &wait)
        );
        let mut finding = Finding::new(Class::Happened, Nature::Violation, begin, title, STAY);
        for task in tasks.iter().take(MAX_WAITS_SHOWN) {
            if let Some(spawn) = facts.trace().lifetime(*task).spawn {
                finding.witness(spawn, format!("{} spawns {}", words.author(spawn), words.task(*task)));
            }
        }
        finding.witness(begin, words.waiting(facts, &wait));
        finish(facts, &mut finding);
        finding.affects = tasks.into_iter().chain([wait.task]).map(Object::Task).collect();
        Some(finding)
    };
    left.into_iter().filter_map(report).collect()
}

fn find_waiters(facts: &Facts<'_>, ready: &mut [Ready]) {
    let places: FxHashMap<TaskId, usize> = ready.iter().enumerate().map(|(place, ready)| (ready.task, place)).collect();
    let stuck = facts.wait_graph().stuck().iter().filter(|_| !places.is_empty());
    for (stuck, task) in stuck.flat_map(|stuck| stuck.blockers.iter().map(move |of| (stuck, of.task()))) {
        if let Some(place) = task.and_then(|task| places.get(&task)) {
            ready[*place].waiter.get_or_insert(stuck.wait);
        }
    }
}

/// Async tasks that have not ended and whose next poll was due when the trace ended.
fn ready_at_end(trace: &Trace) -> Vec<Ready> {
    let mut ready: FxHashMap<TaskId, EventId> = FxHashMap::default();
    let mut threads: FxHashMap<TaskId, TaskId> = FxHashMap::default();
    for event in trace.events_of(&[Kind::TaskSpawn, Kind::TaskWake, Kind::TaskPoll, Kind::TaskEnd]) {
        let of = |id| trace.task_of(event, id);
        match event.body() {
            Body::TaskSpawn(body) => {
                if let (Some(child), Some(thread)) = (body.child.and_then(of), body.thread.and_then(of)) {
                    threads.insert(child, thread);
                    ready.insert(child, event.id());
                }
            }
            Body::TaskWake(_) => ready.extend(event.task().map(|task| (task, event.id()))),
            Body::TaskPoll(body) => {
                threads.extend(event.task().zip(body.by.and_then(of)));
                event.task().and_then(|task| ready.remove(&task));
            }
            _ => _ = event.task().map(|task| ready.remove(&task)),
        }
    }
    let with_thread = |(task, since)| Some(Ready { task, since, thread: *threads.get(&task)?, waiter: None });
    let mut ready: Vec<Ready> = ready.into_iter().filter_map(with_thread).collect();
    // A waker may be called when its task has long ended.
    let lives = |task: TaskId| trace.lifetime(task).end.is_none();
    ready.retain(|ready| ready.thread != ready.task && !trace.lifetime(ready.task).daemon && lives(ready.task));
    ready.sort_by_key(|ready| ready.since);
    ready
}

/// For each, which other task its thread has polled most since, and how often.
fn polled_meanwhile(trace: &Trace, ready: &[Ready]) -> Vec<Option<(TaskId, u64)>> {
    /// Only this many tasks are examined. Any others probably have the same cause.
    const MOST: usize = 16;
    let mut polls: Vec<FxHashMap<TaskId, u64>> = vec![FxHashMap::default(); ready.len().min(MOST)];
    let polled = if ready.is_empty() { None } else { Some(trace.events_of(&[Kind::TaskPoll])) };
    for event in polled.into_iter().flatten().filter(|event| event.id() > ready[0].since) {
        let (Some(task), Some(by)) = (event.task(), poller(event)) else { continue };
        for (ready, polls) in ready.iter().zip(&mut polls) {
            if ready.thread == by && ready.since < event.id() {
                *polls.entry(task).or_default() += 1;
            }
        }
    }
    let most = |polls: FxHashMap<TaskId, u64>| polls.into_iter().max_by_key(|(task, times)| (*times, *task));
    let mut most: Vec<_> = polls.into_iter().map(most).collect();
    most.resize(ready.len(), None);
    most
}

fn poller(event: Event<'_>) -> Option<TaskId> {
    match event.body() {
        Body::TaskPoll(body) => event.trace().task_of(event, body.by?),
        _ => None,
    }
}

/// Reports a task whose thread keeps polling another task.
fn passed_over(facts: &Facts<'_>, ready: &Ready, other: TaskId, rounds: u64) -> Finding {
    let words = Words(facts.trace());
    let since = format!("although its thread has since polled {} {rounds} times", words.task(other));
    finding_for(facts, ready, &since, "")
}

/// The fix for a thread that has left its runtime.
const STAY: &str = "join the task inside `block_on`, or use a multi-threaded runtime";

/// The wait in which a thread is blocked after leaving its runtime, if any.
fn outside(facts: &Facts<'_>, thread: TaskId) -> Option<Wait> {
    let trace = facts.trace();
    let wait = facts.wait_graph().of(thread)?.wait;
    let before = trace.task_events(thread).before(wait.begin);
    // If the wait is an `.await` within the runtime, a `task.pend` or `task.poll` follows it.
    let scheduling = [Some(Kind::TaskPoll), Some(Kind::TaskPend)];
    let waiter = trace.task_events(thread).after(wait.begin);
    let pends = waiter.iter().any(|event| scheduling.contains(&trace.event(event).kind()));
    let last = before.iter().rev().map(|event| trace.event(event).kind()).find(|kind| scheduling.contains(kind))?;
    (!pends && last == Some(Kind::TaskPoll)).then_some(wait)
}

/// Whether the process may have been killed in a poll, between the start of an `.await` and its `task.pend`.
fn may_be_awaiting(facts: &Facts<'_>, wait: Wait) -> bool {
    /// A preempted thread can need this long to finish its poll.
    const POLL_NS: u64 = 250_000_000;
    let (trace, begin) = (facts.trace(), facts.trace().event(wait.begin));
    let source = trace.source(begin.source());
    let census = source.header.census().map(|census| source.run_ns(census.at_ns));
    let end = trace.events().next_back().map(Event::ts).max(source.stopped_ns()).max(census);
    facts.coverage().cut_off && end.is_none_or(|end| end.saturating_sub(begin.ts()) < POLL_NS)
}

/// Reports a task whose thread has left the runtime and waits for something else.
fn abandoned(facts: &Facts<'_>, ready: &Ready, wait: Wait) -> Option<Finding> {
    let words = Words(facts.trace());
    if ready.since > wait.begin || may_be_awaiting(facts, wait) {
        return None;
    }
    let since = format!("and its thread has left the runtime: {}", words.waiting(facts, &wait));
    let mut finding = finding_for(facts, ready, &since, STAY);
    finding.witness(wait.begin, words.waiting(facts, &wait));
    finish(facts, &mut finding);
    Some(finding)
}

fn finding_for(facts: &Facts<'_>, ready: &Ready, since: &str, fix: &str) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let who = words.task(ready.task);
    let is_new = trace.event(ready.since).kind() == Some(Kind::TaskSpawn);
    let (was, never) = if is_new { ("spawned", "never polled") } else { ("woken", "never polled again") };
    let class = if ready.waiter.is_some() { Class::Happened } else { Class::Suspected };
    let title = format!("{who} was {was} and {never}, {since}");
    let mut finding = Finding::new(class, Nature::Violation, ready.since, title, fix);
    if let Some(spawn) = trace.lifetime(ready.task).spawn {
        finding.witness(spawn, format!("{} spawns {who}", words.author(spawn)));
    }
    finding.witness(ready.since, format!("{who} is woken"));
    if let Some(waiter) = ready.waiter {
        finding.witness(waiter.begin, words.waiting(facts, &waiter));
    }
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(ready.task)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":99999,"task":9,"kind":"process.end","how":"exit 1"}"#;

    /// Task 2 is woken. Its thread then polls task 3 `rounds` times, and the events in `then` follow.
    fn woken(rounds: usize, then: &str, verdict: &str) {
        let round = |round: usize| {
            let poll = format!(r#"{{"ts":{},"task":3,"kind":"task.poll","by":1,"seq":{round}}}"#, round + 10);
            format!(
                "{poll}\n{}\n",
                r#"{"ts":9999,"task":3,"kind":"task.pend"}"#.replace("9999", &(round + 10).to_string())
            )
        };
        let rounds: String = (1..=rounds).map(round).collect();
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"task.spawn","child":2,"src":"main.rs:1"}}
            {{"ts":2,"task":2,"kind":"task.poll","by":1,"seq":1}}
            {{"ts":3,"task":2,"kind":"task.pend"}}
            {{"ts":4,"task":2,"kind":"task.wake","by":3}}
            {rounds}
            {then}

            {verdict}
            "#
        ));
    }

    #[test]
    fn others_are_polled_again_and_again() {
        woken(
            1_000,
            END,
            "info task-never-polled-again: task 2 was woken and never polled again, although its thread has since polled task 3 1000 times
               main.rs:1 task 1 spawns task 2
               task.wake task 2 is woken",
        );
        woken(
            1_000,
            &format!(r#"{{"ts":9999,"task":4,"kind":"task.join","child":2,"src":"main.rs:7"}}{}{END}"#, "\n"),
            "error task-never-polled-again: task 2 was woken and never polled again, although its thread has since polled task 3 1000 times
               main.rs:1 task 1 spawns task 2
               task.wake task 2 is woken
               main.rs:7 task 4 waits to join task 2",
        );
    }

    #[test]
    fn a_long_run_queue_is_not_reported() {
        woken(900, END, "clean task-never-polled-again");
        let polled = r#"{"ts":9999,"task":2,"kind":"task.poll","by":1,"seq":2}"#;
        woken(1_000, &format!("{polled}\n{END}"), "clean task-never-polled-again");
        let cut = "gap task-never-polled-again: the trace is truncated; later events are unknown";
        woken(1, "", cut);
    }

    #[test]
    fn a_thread_leaves_its_runtime_and_waits_for_an_abandoned_task() {
        let left = |then: &str, verdict: &str| {
            check(&format!(
                r#"
                {{"ts":1,"task":1,"kind":"task.poll","by":1,"seq":1}}
                {{"ts":2,"task":1,"kind":"task.spawn","child":2,"thread":1,"src":"main.rs:2"}}
                {{"ts":3,"task":1,"kind":"chan.recv","chan":"answers","src":"main.rs:3"}}
                {then}
                {END}

                {verdict}
                "#
            ));
        };
        left(
            "",
            "info task-never-polled-again: task 2 was spawned and never polled, and its thread has left the runtime: task 1 waits to receive from channel `answers`
               main.rs:2 task 1 spawns task 2
               main.rs:3 task 1 waits to receive from channel `answers`",
        );
        // It awaits the answer, and task 2 has its turn.
        left(r#"{"ts":4,"task":1,"kind":"task.pend"}"#, "clean task-never-polled-again");
    }

    #[test]
    fn a_kill_in_the_middle_of_a_poll_is_no_finding() {
        let killed = |ts: u64, verdict: &str| {
            check(&format!(
                r#"
                {{"ts":1,"task":1,"kind":"task.poll","by":1,"seq":1}}
                {{"ts":2,"task":1,"kind":"task.spawn","child":2,"thread":1,"src":"main.rs:2"}}
                {{"ts":3,"task":1,"kind":"task.join","child":2,"src":"main.rs:3"}}
                {{"ts":{ts},"task":9,"kind":"log","msg":"tick"}}

                {verdict}
                gap task-never-polled-again: the trace is truncated; later events are unknown
                "#
            ));
        };
        killed(4, "");
        killed(
            2_000_000_000,
            "error task-never-polled-again: task 2 was spawned and never polled, and its thread has left the runtime: task 1 waits to join task 2
               main.rs:2 task 1 spawns task 2
               main.rs:3 task 1 waits to join task 2",
        );
    }

    #[test]
    fn the_only_thread_leaves_its_runtime_forever() {
        let left = |then: &str, verdict: &str| {
            check(&format!(
                r#"
                {{"ts":1,"task":1,"kind":"task.poll","by":1,"seq":1}}
                {{"ts":2,"task":1,"kind":"task.spawn","child":2,"thread":1,"src":"main.rs:2"}}
                {{"ts":3,"task":2,"kind":"task.begin","src":"main.rs:2"}}
                {{"ts":4,"task":2,"kind":"task.poll","by":1,"seq":1}}
                {{"ts":5,"task":2,"kind":"sleep","for":1000}}
                {{"ts":6,"task":2,"kind":"task.pend"}}
                {{"ts":7,"task":1,"kind":"chan.recv","chan":"answers","alone":true,"src":"main.rs:3"}}
                {then}

                {verdict}
                gap task-never-polled-again: the trace is truncated; later events are unknown
                "#
            ));
        };
        left(
            "",
            "error task-never-polled-again: task 2 has not ended, and nothing polls it: the only thread has left the runtime, and task 1 waits to receive from channel `answers`
               main.rs:2 task 1 spawns task 2
               main.rs:3 task 1 waits to receive from channel `answers`",
        );
        // A signal handler sends a value, and the thread continues.
        left(r#"{"ts":8,"task":1,"kind":"chan.received","chan":"answers","seq":1}"#, "");
    }

    #[test]
    fn without_async_tasks_it_is_not_applicable() {
        check(&format!("{END}\nidle task-never-polled-again: no async task is polled"));
    }

    #[test]
    fn a_waker_may_be_called_when_its_task_has_ended() {
        let ended = r#"{"ts":9999,"task":2,"kind":"task.poll","by":1,"seq":2}
            {"ts":9999,"task":2,"kind":"task.end","how":"ok"}
            {"ts":9999,"task":2,"kind":"task.wake","by":3}"#;
        let others = (0..1_000).map(|_| r#"{"ts":9999,"task":3,"kind":"task.poll","by":1}"#.to_owned() + "\n");
        let others: String = others.collect();
        woken(1, &format!("{ended}\n{others}{END}"), "clean task-never-polled-again");
    }
}

//! The `blocking-poll` detector: reports an async task that blocks its executor thread during a poll, so that other
//! tasks cannot be polled.
//!
//! A hang is reported on any runtime. A mere delay is reported only if the delayed tasks are pinned to the blocked
//! thread. Waiting for a lock that is soon released is not reported.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, TaskId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::{self, finish};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Blocker, Doubt, Facts, Outlook, Root, Stuck, Wait, WaitOn, blocked_thread, queued_in};
use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome};
use crate::kinds::{Fix, FixKind};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "blocking-poll",
    summary: "an async task blocks the only thread that could poll the others",
    explain: Explain {
        what_it_is: "\
An async task yields its thread only at an `.await`. Here a task blocks during a poll, on a lock, channel, join or \
sleep, which delays every runnable task on that thread. If it is waiting for one of those tasks, they deadlock. A \
multi-threaded runtime is reported only if it hangs. A poll that never returns from an untracked lock or a nested \
`block_on` is also reported.",
        why_it_matters: "\
At best, timeouts, heartbeats and replies are delayed. At worst, the program hangs while every task appears idle.",
        example: "  #[tokio::main(flavor = \"current_thread\")]
  async fn main() {
      let (sender, receiver) = std::sync::mpsc::channel();
      tokio::spawn(async move { sender.send(1) });
      receiver.recv();      // blocks the thread that would poll the sender
  }",
        how_to_fix: "\
Use the runtime's async channels, locks and sleep. Move blocking calls to `spawn_blocking`. Do not hold a blocking \
mutex across an `.await`. If the call is untracked, the report has only the task's last event before it. \
`peerscope run --native-stacks` shows the call itself. It is often a nested `block_on`, or a lock of `std::sync`, \
which is tracked if you import it from `peerscope::sync`.",
        trace: include_str!("examples/blocking_poll.txt"),
    },
    needs: &[Need::WaitGraph],
    judges_by: &[Kind::Sleep, Kind::LockWait, Kind::CondWait, Kind::ChanSend, Kind::ChanRecv, Kind::GroupWait],
    thresholds: &[],
    idle: |facts| match gaps::written(facts, &[Kind::TaskPoll]) {
        false => Some("no async task is polled"),
        true => (is_alone_nowhere(facts) && blocked_polls(facts).is_empty())
            .then_some("no async task is pinned to one thread"),
    },
    run,
};

fn is_alone_nowhere(facts: &Facts<'_>) -> bool {
    let spawns = facts.trace().events_with_field(&[Kind::TaskSpawn], "thread");
    let mut threads =
        spawns.filter_map(|spawn| if let Body::TaskSpawn(body) = spawn.body() { body.thread } else { None });
    threads.next().is_none()
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut gaps = missing_parts(facts);
    if gaps::written(facts, &[Kind::TaskPoll]) && !facts.trace().may_have_field(Kind::TaskSpawn, "thread") {
        let why = "the trace does not record which async tasks are pinned to one thread";
        gaps.push(Gap::everywhere(why).ask_to_record("record `thread` in `task.spawn`"));
    }
    let mut findings = if is_alone_nowhere(facts) { Vec::new() } else { delays(facts) };
    findings.extend(blocked_polls(facts).into_iter().filter_map(|(wait, kept)| hang(facts, wait, &kept)));
    Outcome::new(findings, gaps)
}

/// By the wait that blocks a poll at the end of the trace: the tasks that cannot be polled because of it.
fn blocked_polls<'f>(facts: &'f Facts<'_>) -> BTreeMap<EventId, Vec<&'f Stuck>> {
    let graph = facts.wait_graph();
    let mut kept: BTreeMap<EventId, Vec<&Stuck>> = BTreeMap::new();
    for stuck in graph.stuck() {
        if let Some(Blocker::Poller { wait, task }) = stuck.via.or(stuck.blockers.first().copied())
            && queued_in(facts.trace(), &stuck.wait).is_none()
            && (stuck.blockers.len() == 1 || facts.outlook(graph, stuck.wait.task) != Outlook::Continues)
            && (graph.causes().in_block_on.contains(&task)
                || blocked_thread(facts.trace().event(wait)).is_some()
                || matches!(stuck.root, Root::Cycle(_))
                || graph.causes().stalled.contains(&task))
        {
            kept.entry(wait).or_default().push(stuck);
        } else if chains::untracked(graph, &stuck.wait).is_some() {
            kept.entry(stuck.wait.begin).or_default();
        }
    }
    kept
}

/// The usual fix for a blocked executor thread.
const FIX: &str = "use the async equivalent, or move the blocking call to `spawn_blocking`";

/// Reports a blocking wait that begins at `wait` and lasts to the end of the trace.
fn hang(facts: &Facts<'_>, wait: EventId, kept: &[&Stuck]) -> Option<Finding> {
    let graph = facts.wait_graph();
    let words = Words(facts.trace());
    let blocker = graph.of(facts.trace().event(wait).task()?)?;
    let (class, nature, doubt) = match blocker.root {
        Root::Cycle(place) => {
            let doubt = chains::doubt(facts, &graph.cycles()[place]);
            (chains::class(doubt), Nature::Violation, doubt)
        }
        _ if chains::is_blocked_forever(facts, blocker) => (Class::Happened, Nature::Violation, None),
        _ if chains::is_idle(facts, blocker.wait.task) => return None,
        _ if graph.causes().stalled.contains(&blocker.wait.task) => {
            (Class::Suspected, Nature::Violation, Some(Doubt::OthersCanRun))
        }
        _ if matches!(blocker.wait.on, WaitOn::Lock(_)) || !kept.iter().any(|stuck| is_ready(facts, stuck)) => {
            return None;
        }
        _ => (Class::Happened, Nature::Habit, None),
    };
    let tasks: Vec<TaskId> = kept.iter().map(|stuck| stuck.wait.task).collect();
    let never = if (class, nature) == (Class::Happened, Nature::Violation) { "; all are blocked forever" } else { "" };
    let is_home = |spawn| matches!(facts.trace().event(spawn).body(), Body::TaskSpawn(body) if body.thread.is_some());
    let thread = match tasks.first().map(|task| facts.trace().lifetime(*task).spawn.is_none_or(is_home)) {
        Some(true) => format!("the only thread that polls {}", words.tasks(&tasks)),
        Some(false) => format!("its thread, and no other is left to poll {}", words.tasks(&tasks)),
        None => "its thread in a poll that does not return".to_owned(),
    };
    let title = format!(
        "{} blocks {thread}: it {}{never}{}",
        words.waiter(&blocker.wait),
        chains::chain(facts, graph, blocker.wait.task),
        chains::but(doubt),
    );
    let is_untracked = chains::untracked(graph, &blocker.wait).is_some();
    let fix = if is_untracked { Fix::of(FixKind::FindUntrackedCall) } else { FIX.into() };
    let mut finding = Finding::new(class, nature, wait, title, fix);
    chains::add_wait_witnesses(facts, &blocker.wait, blocker.via, &mut finding);
    if is_untracked {
        if let Some(spawn) = facts.trace().lifetime(blocker.wait.task).spawn {
            finding.witness(spawn, format!("{} spawns {}", words.author(spawn), words.waiter(&blocker.wait)));
        }
        // One of the suspended tasks probably holds the untracked lock.
        for stuck in kept.iter().take(chains::MAX_WAITS_SHOWN) {
            let mut recent = facts.trace().task_events(stuck.wait.task).iter().rev().take(chains::MAX_WAITS_SHOWN);
            if let Some(wait) = recent.find_map(|event| facts.waits().began_at(event)) {
                finding.witness(wait.begin, format!("{}, and is never resumed", words.waiting(facts, &wait)));
            }
        }
    } else if let Some(first) = kept.iter().map(|stuck| stuck.wait).min_by_key(|wait| wait.begin) {
        finding.witness(first.begin, words.waiting(facts, &first));
    }
    let workers =
        kept.first().into_iter().flat_map(|stuck| &stuck.blockers).filter_map(|other| graph.of(other.task()?));
    let others: Vec<_> = workers.map(|other| other.wait).filter(|other| other.task != blocker.wait.task).collect();
    for other in others.iter().take(chains::MAX_WAITS_SHOWN) {
        let chain = chains::chain(facts, graph, other.task);
        finding.witness(other.begin, format!("{} blocks another worker: it {chain}", words.waiter(other)));
    }
    finish(facts, &mut finding);
    let blocking = others.iter().chain([&blocker.wait]).map(|wait| wait.task);
    finding.affects = tasks.into_iter().chain(blocking).map(Object::Task).collect();
    // With a nested `block_on` the lock is an async one, and its holder did nothing wrong.
    if !graph.causes().stalled.contains(&blocker.wait.task) && !graph.causes().in_block_on.contains(&blocker.wait.task)
    {
        finding.affected_by = blocker.via.iter().filter_map(chains::hold).map(|hold| (hold, wait)).collect();
    }
    finding.affected_by.extend(chains::culprit(facts, &blocker.wait).filter(|_| kept.is_empty()));
    Some(finding)
}

/// Whether the task was runnable, and not just pending, when its thread was blocked.
fn is_ready(facts: &Facts<'_>, stuck: &Stuck) -> bool {
    matches!(facts.trace().event(stuck.wait.begin).kind(), Some(Kind::TaskSpawn | Kind::TaskWake))
}

/// The finished blocking waits at one source line, and the tasks that they delayed.
struct Delay {
    first: EventId,
    /// A task that was runnable at that time, and the event that made it runnable.
    ready: (TaskId, EventId),
    times: usize,
    most: usize,
}

/// Reports the blocking waits that delayed a runnable task on the same thread.
fn delays(facts: &Facts<'_>) -> Vec<Finding> {
    let mut ready = Ready::default();
    let mut delays: BTreeMap<(Option<&str>, &str), Delay> = BTreeMap::new();
    // For each thread: the last wait that blocked it, if it has not delayed any task yet.
    let mut blocked: FxHashMap<TaskId, Wait> = FxHashMap::default();
    let blocking = [Kind::Sleep, Kind::CondWait, Kind::ChanSend, Kind::ChanRecv, Kind::GroupWait, Kind::TaskJoin];
    let scheduling = [Kind::TaskSpawn, Kind::TaskWake, Kind::TaskPoll, Kind::TaskEnd];
    let mut note = |wait: &Wait, first: (TaskId, EventId), kept: usize| {
        let begin = facts.trace().event(wait.begin);
        let new = Delay { first: wait.begin, ready: first, times: 0, most: 0 };
        let delay = delays.entry((begin.src(), begin.kind_name())).or_insert(new);
        (delay.times, delay.most) = (delay.times + 1, delay.most.max(kept));
    };
    for event in facts.trace().events_of(&[&blocking[..], &scheduling[..]].concat()) {
        if event.kind().is_none_or(|kind| !blocking.contains(&kind)) {
            if let Some((task, thread)) = ready.take_in(event) {
                let lasts = |wait: &&Wait| wait.task != task && wait.end.is_some_and(|end| event.id() < end);
                if let Some(wait) = blocked.get(&thread).filter(lasts).copied() {
                    blocked.remove(&thread);
                    note(&wait, (task, event.id()), 1);
                }
            }
            continue;
        }
        let (Some(task), Some(thread)) = (event.task(), blocked_thread(event)) else { continue };
        let Some(wait) = facts.waits().began_at(event.id()).filter(|wait| wait.end.is_some()) else { continue };
        match ready.on(thread, task) {
            // Its poll may be among the events that are missing.
            Some((first, _)) if facts.losses().may_hide_own(facts.trace().event(first.1), event.id()) => {}
            Some((first, kept)) => note(&wait, first, kept),
            None => _ = blocked.insert(thread, wait),
        }
    }
    delays.into_values().filter_map(|delay| report_delay(facts, &delay)).collect()
}

fn report_delay(facts: &Facts<'_>, delay: &Delay) -> Option<Finding> {
    let words = Words(facts.trace());
    let wait = facts.waits().began_at(delay.first)?;
    let (kept, since) = delay.ready;
    let more = match delay.most {
        1 => " is runnable".into(),
        all => format!(" and up to {} more are runnable", all - 1),
    };
    let title = format!(
        "{} during a poll, while {}{more} and pinned to the same thread",
        words.waiting(facts, &wait),
        words.task(kept)
    );
    let mut finding = Finding::new(Class::Happened, Nature::Habit, delay.first, title, FIX);
    finding.witness(since, format!("{} is runnable", words.task(kept)));
    finding.witness(delay.first, words.waiting(facts, &wait));
    finish(facts, &mut finding);
    finding.count = delay.times;
    Some(finding)
}

/// The runnable tasks, grouped by the thread to which they are pinned.
#[derive(Default)]
struct Ready {
    homes: FxHashMap<TaskId, TaskId>,
    /// By thread: the tasks, and what made them ready.
    waiting: FxHashMap<TaskId, BTreeMap<TaskId, EventId>>,
}

impl Ready {
    /// Applies a scheduling event. Returns the task that it made runnable, if any, and that task's thread.
    fn take_in(&mut self, event: Event<'_>) -> Option<(TaskId, TaskId)> {
        let trace = event.trace();
        let (task, is_ready) = match event.body() {
            Body::TaskSpawn(body) => {
                let of = |id| trace.task_of(event, id);
                let (child, thread) = body.child.and_then(of).zip(body.thread.and_then(of))?;
                self.homes.insert(child, thread);
                (Some(child), true)
            }
            // A waker may be called when its task has long ended.
            Body::TaskWake(_) => (event.task(), event.task().is_some_and(|task| lives(event, task))),
            // The future of a `block_on` is polled by the thread that blocks on it.
            Body::TaskPoll(body) if body.by.and_then(|by| trace.task_of(event, by)) == event.task() => {
                self.homes.extend(event.task().map(|thread| (thread, thread)));
                (event.task(), false)
            }
            _ => (event.task(), false),
        };
        let task = task?;
        let thread = *self.homes.get(&task)?;
        let waiting = self.waiting.entry(thread).or_default();
        match is_ready {
            true => _ = waiting.insert(task, event.id()),
            false => _ = waiting.remove(&task),
        }
        is_ready.then_some((task, thread))
    }

    /// The first runnable task on `thread` other than `task`, the event that made it runnable, and the number of such
    /// tasks.
    fn on(&self, thread: TaskId, task: TaskId) -> Option<((TaskId, EventId), usize)> {
        let waiting = self.waiting.get(&thread)?;
        let first = waiting.iter().find(|(other, _)| **other != task)?;
        Some(((*first.0, *first.1), waiting.len() - usize::from(waiting.contains_key(&task))))
    }
}

fn lives(event: Event<'_>, task: TaskId) -> bool {
    event.trace().lifetime(task).end.is_none_or(|end| event.id() < end)
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended_in_task;
    use crate::testing::verdict::check;

    /// A thread runs its own future and task 2, which only it can poll and which has been polled once.
    fn on_one_thread(jsonl: &str, verdict: &str) {
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"task.poll","by":1,"seq":1}}
            {{"ts":2,"task":1,"kind":"task.spawn","child":2,"thread":1,"src":"main.rs:1"}}
            {{"ts":3,"task":1,"kind":"task.pend"}}
            {{"ts":4,"task":2,"kind":"task.begin","src":"main.rs:1"}}
            {{"ts":5,"task":2,"kind":"task.poll","by":1,"seq":1}}
            {jsonl}

            {verdict}
            "#
        ));
    }

    const END: &str = r#"{"ts":99,"task":9,"kind":"process.end","how":"exit 1"}"#;

    #[test]
    fn a_lock_that_is_held_across_an_await() {
        let jsonl = r#"
            {"ts":10,"task":2,"kind":"lock.acquire","lock":"state","seq":1,"src":"main.rs:5"}
            {"ts":11,"task":2,"kind":"task.pend"}
            {"ts":12,"task":1,"kind":"task.wake","by":2}
            {"ts":13,"task":1,"kind":"task.poll","by":1,"seq":2}
            {"ts":14,"task":1,"kind":"lock.wait","lock":"state","thread":1,"src":"main.rs:9"}"#;
        on_one_thread(
            &format!("{jsonl}\n{END}"),
            "error blocking-poll: task 1 blocks the only thread that polls task 2: it waits for lock `state`, held by task 2, in the same cycle; all are blocked forever
               main.rs:5 task 2 acquires lock `state`
               task.pend task 2 waits to be polled
               main.rs:9 task 1 waits for lock `state`
               because of lock-held-across-await
             told elsewhere deadlock-cycle
             told elsewhere stuck-task",
        );
        // With an async mutex, the waiter yields its thread instead.
        let awaited = jsonl.replace(r#","thread":1"#, "");
        on_one_thread(
            &format!("{awaited}\n{{\"ts\":15,\"task\":1,\"kind\":\"task.pend\"}}\n{END}"),
            "clean blocking-poll
             clean deadlock-cycle",
        );
    }

    #[test]
    fn a_blocking_sleep_delays_runnable_tasks() {
        let sleeps = |thread: &str, verdict: &str| {
            let jsonl = format!(
                r#"
                {{"ts":10,"task":2,"kind":"task.pend"}}
                {{"ts":11,"task":2,"kind":"task.wake","by":3}}
                {{"ts":12,"task":1,"kind":"task.wake","by":3}}
                {{"ts":13,"task":1,"kind":"task.poll","by":1,"seq":2}}
                {{"ts":14,"task":1,"kind":"sleep","for":1000{thread},"src":"main.rs:9"}}
                {{"ts":15,"task":1,"kind":"sleep.end"}}
                {{"ts":16,"task":1,"kind":"sleep","for":1000{thread},"src":"main.rs:9"}}
                {{"ts":17,"task":1,"kind":"sleep.end"}}
                {{"ts":18,"task":1,"kind":"task.pend"}}
                {{"ts":19,"task":2,"kind":"task.poll","by":1,"seq":2}}
                {{"ts":20,"task":2,"kind":"task.end","how":"ok"}}
                {END}"#
            );
            on_one_thread(&jsonl, verdict);
        };
        sleeps(
            r#","thread":1"#,
            "warning blocking-poll x2: task 1 waits for a sleep to end during a poll, while task 2 is runnable and pinned to the same thread
               task.wake task 2 is runnable
               main.rs:9 task 1 waits for a sleep to end",
        );
        sleeps("", "clean blocking-poll");
    }

    #[test]
    fn a_lock_that_is_soon_released_delays_no_task_for_long() {
        let jsonl = r#"
            {"ts":10,"task":2,"kind":"task.pend"}
            {"ts":11,"task":2,"kind":"task.wake","by":3}
            {"ts":12,"task":1,"kind":"task.poll","by":1,"seq":2}
            {"ts":13,"task":1,"kind":"lock.wait","lock":"state","thread":1}
            {"ts":14,"task":1,"kind":"lock.acquire","lock":"state","seq":2}"#;
        on_one_thread(&format!("{jsonl}\n{END}"), "clean blocking-poll");
    }

    #[test]
    fn a_blocking_wait_for_a_task_that_is_never_polled() {
        // As in the example: task 2 was started, and main waits in a way that keeps it from being polled.
        let jsonl = |header: &str, alone: &str, verdict: &str| {
            check(&format!(
                r#"
                {{"peerscope":1,"unit":"ns","meta":{{{header}}}}}
                {{"ts":1,"task":1,"kind":"task.poll","by":1,"seq":1}}
                {{"ts":2,"task":1,"kind":"task.spawn","child":2,"thread":1,"src":"main.rs:1"}}
                {{"ts":3,"task":1,"kind":"chan.recv","chan":"results","thread":1{alone},"src":"main.rs:2"}}

                {verdict}
                gap blocking-poll: the trace is truncated; later events are unknown
                "#
            ));
        };
        // The trace declares either that it shows all tasks, or that there is no other thread.
        for (header, alone) in [(r#""tasks":"all""#, ""), ("", r#","alone":true"#)] {
            jsonl(
                header,
                alone,
                "error blocking-poll: task 1 blocks the only thread that polls task 2: it waits to receive from channel `results`, and no task can end the wait; all are blocked forever
                   main.rs:1 task 2 waits to be polled
                   main.rs:2 task 1 waits to receive from channel `results`",
            );
        }
        jsonl(
            "",
            "",
            "error blocking-poll: task 1 blocks the only thread that polls task 2: it waits to receive from channel `results`, and no recorded task can end the wait; all are blocked forever
               main.rs:1 task 2 waits to be polled
               main.rs:2 task 1 waits to receive from channel `results`",
        );
    }

    #[test]
    fn without_pinned_tasks_it_is_not_applicable() {
        check_ended_in_task(
            r#"
            {"ts":1,"task":1,"kind":"lock.wait","lock":"state"}

            idle blocking-poll: no async task is polled
            "#,
        );
        check_ended_in_task(
            r#"
            {"ts":1,"task":1,"kind":"task.poll","by":7,"seq":1}

            gap blocking-poll: the trace does not record which async tasks are pinned to one thread
            "#,
        );
    }

    #[test]
    fn a_task_that_is_merely_pending_is_not_blocked() {
        // Task 2 waits for a value, and the trace is cut off while task 1 sleeps.
        on_one_thread(
            r#"
            {"ts":10,"task":2,"kind":"chan.recv","chan":"jobs"}
            {"ts":11,"task":2,"kind":"task.pend"}
            {"ts":12,"task":1,"kind":"task.poll","by":1,"seq":2}
            {"ts":13,"task":1,"kind":"sleep","for":1000,"thread":1}"#,
            "gap blocking-poll: the trace is truncated; later events are unknown",
        );
        // Its waker is called when it has ended.
        on_one_thread(
            &format!(
                r#"
                {{"ts":10,"task":2,"kind":"task.end","how":"ok"}}
                {{"ts":11,"task":2,"kind":"task.wake","by":3}}
                {{"ts":12,"task":1,"kind":"task.poll","by":1,"seq":2}}
                {{"ts":13,"task":1,"kind":"sleep","for":1000,"thread":1}}
                {{"ts":14,"task":1,"kind":"sleep.end"}}
                {END}"#
            ),
            "clean blocking-poll",
        );
    }

    #[test]
    fn a_task_woken_while_the_thread_is_blocked_is_delayed_too() {
        on_one_thread(
            &format!(
                r#"
                {{"ts":10,"task":2,"kind":"task.pend"}}
                {{"ts":12,"task":1,"kind":"task.poll","by":1,"seq":2}}
                {{"ts":13,"task":1,"kind":"sleep","for":1000,"thread":1,"src":"main.rs:9"}}
                {{"ts":14,"task":2,"kind":"task.wake","by":3}}
                {{"ts":15,"task":1,"kind":"sleep.end"}}
                {END}"#
            ),
            "warning blocking-poll: task 1 waits for a sleep to end during a poll, while task 2 is runnable and pinned to the same thread
               main.rs:9 task 1 waits for a sleep to end
               task.wake task 2 is runnable",
        );
    }
}

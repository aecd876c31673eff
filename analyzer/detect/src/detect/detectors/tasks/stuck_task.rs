//! The `stuck-task` detector: reports a task that is blocked forever, or was still blocked when the program failed.
//!
//! It follows each blocked task through the wait-for graph to the root of its wait chain. The root can be a deadlock
//! cycle, a lock whose holder has ended, a future with no waker, or a global deadlock. The cycles themselves are left
//! to the deadlock detectors.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{EventId, TaskId};
use peerscope_trace::text::enumerate;
use rustc_hash::FxHashSet;

use crate::describe::Words;
use crate::detect::chains::{self, MAX_WAITS_SHOWN, add_wait_witnesses, finish, hold};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::detect::shared_advice;
use crate::facts::trace::stops::test_ends;
use crate::facts::{Certainty, Cycle, Doubt, Facts, Root, Stuck, WAITING_KINDS, WaitOn};
use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "stuck-task",
    summary: "a task is blocked forever, or was still blocked when the program ended",
    explain: Explain {
        what_it_is: "\
A task is blocked, directly or through other tasks, by a deadlock cycle, by a lock whose holder has ended, or by a \
global deadlock in which no task can send or notify. Pending I/O, a timer, a running untracked thread or an object \
marked as external can end such a wait, so an idle server is not reported. Nor are daemons, or leftovers of stopped \
peers and passed tests. A task that was merely still blocked when the program failed is reported as `info`.",
        why_it_matters: "\
The task never finishes its work or releases its locks. The program hangs, or part of it silently stops working.",
        example: "\
One task ends while holding the lock:
  task 3: lock raft, then panics in a way that does not release it
  task 7: waits for raft forever
  task 9: waits for a wait group that includes task 7",
        how_to_fix: "\
Follow the wait chain to its end and fix that; this unblocks the other tasks in the chain. Break a cycle, or release \
the lock on every exit path. In a global deadlock, find the task that should have sent, notified, called `done` or \
closed the socket: it may have done so too early, ended or blocked. If something outside the trace ends the wait, \
mark the object as external or the task as a daemon.",
        trace: include_str!("examples/stuck_task.txt"),
    },
    needs: &[Need::WaitGraph, Need::Holds],
    judges_by: WAITING_KINDS,
    thresholds: &[],
    idle: |facts| facts.waits().all().is_empty().then_some("no task waits for anything"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let graph = facts.wait_graph();
    let mut outcome = Outcome::new(Vec::new(), missing_parts(facts));
    outcome.gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire, Kind::LockWait]));
    let (mut cut_short, mut asleep) = (Vec::new(), Vec::new());
    outcome.reported_elsewhere = !graph.cycles().is_empty();
    // For each cycle: why it may dissolve, and the event that closed it.
    let cycle_ends = graph.cycles().iter().map(|cycle| (chains::doubt(facts, cycle), chains::closed_at(cycle)));
    let cycle_ends: Vec<_> = cycle_ends.collect();
    let has_failed = has_failed(facts);
    for stuck in graph.stuck().iter().filter(|stuck| !chains::is_idle(facts, stuck.wait.task)) {
        match stuck.root {
            Root::Cycle(_) if graph.is_task_in_cycle(stuck.wait.task) => {}
            Root::Cycle(place) => {
                outcome.findings.push(blocked_by_cycle(facts, stuck, &graph.cycles()[place], cycle_ends[place]));
            }
            Root::HolderEnded { task, acquire } => {
                outcome.findings.push(blocked_by_ended_holder(facts, stuck, task, acquire));
            }
            Root::Forsaken(task) if task == stuck.wait.task => outcome.reported_elsewhere = true,
            Root::Forsaken(task) => outcome.findings.push(blocked_by_lost_waker(facts, stuck, task)),
            Root::Standstill if stuck.via.is_none() => asleep.push(stuck),
            Root::Standstill => outcome.findings.push(blocked_by_sleepers(facts, stuck)),
            _ if facts.trace().lifetime(stuck.wait.task).daemon => {}
            // Elsewhere such calls are not waited for, so this one alone is weak evidence.
            _ if facts.certainty(&stuck.wait) == Certainty::Doubtful => {}
            _ if facts.coverage().ends_early => cut_short.push(stuck),
            _ if has_failed && is_obstructed(facts, stuck) => outcome.findings.push(waiting(facts, stuck)),
            _ => {}
        }
    }
    // A wait that nothing can end is reported apart from those in doubt, which would make its finding unconfirmed.
    let group =
        |stuck: &&Stuck| (facts.trace().tasks().scope(stuck.wait.task), chains::is_blocked_forever(facts, stuck));
    asleep.sort_by_key(group);
    let groups = asleep.chunk_by(|one, other| group(one) == group(other));
    outcome.findings.extend(groups.map(|asleep| standstill(facts, asleep)));
    outcome.gaps.extend(cut_waits(facts, &cut_short));
    outcome
}

/// Whether a test or a process ended in failure.
fn has_failed(facts: &Facts<'_>) -> bool {
    let mut ends = facts.trace().events_of(&[Kind::ProcessEnd]);
    ends.any(|end| matches!(end.body(), Body::ProcessEnd(body) if !matches!(body.how, None | Some("exit" | "exit 0"))))
        || test_ends(facts.trace()).values().any(|(_, passed)| !passed)
}

/// Whether the task has work that it cannot do, as opposed to waiting for work, time or the network.
fn is_obstructed(facts: &Facts<'_>, stuck: &Stuck) -> bool {
    match stuck.wait.on {
        WaitOn::Lock(_) | WaitOn::Join(_) | WaitOn::Group(_) | WaitOn::Channel { sends: true, .. } => true,
        // Every peer has an applier that idles on one.
        WaitOn::Condition(_) => !facts.is_of_node(facts.trace().event(stuck.wait.begin)),
        _ => false,
    }
}

/// Reports a task that is outside a deadlock cycle but blocked by it.
fn blocked_by_cycle(
    facts: &Facts<'_>,
    stuck: &Stuck,
    cycle: &Cycle,
    (doubt, closed): (Option<Doubt>, EventId),
) -> Finding {
    let mut finding = chained(facts, stuck, chains::class(doubt), closed);
    // The finding for the cycle names all of its tasks, so a few are enough for the link.
    let tasks = cycle.steps.iter().take(MAX_WAITS_SHOWN).map(|step| step.wait.task);
    finding.affected_by = tasks.map(|task| (Object::Task(task), stuck.wait.begin)).collect();
    finding
}

/// Reports a global deadlock in one process: each task waits for a message or signal, and no task is left to send one.
fn standstill(facts: &Facts<'_>, asleep: &[&Stuck]) -> Finding {
    let words = Words(facts.trace());
    let mut parts: Vec<_> = asleep.iter().map(|stuck| words.waiting(facts, &stuck.wait)).collect();
    if parts.len() > MAX_WAITS_SHOWN {
        parts.truncate(MAX_WAITS_SHOWN);
        parts.push(format!("{} more are blocked", asleep.len() - MAX_WAITS_SHOWN));
    }
    let shows_all = asleep.iter().all(|stuck| chains::shows_all(facts, stuck));
    let left = if shows_all { "no task" } else { "no recorded task" };
    let title = format!("{}, and {left} can end the wait", enumerate(&parts));
    let fix = match asleep {
        [only] => shared_advice::for_nil_channel(facts, &only.wait),
        _ => socket_fix(facts, asleep),
    };
    let key_event = asleep.iter().map(|stuck| stuck.wait.begin).max().unwrap_or(EventId(0));
    let mut finding = Finding::new(chains::class_if_hung(facts, asleep[0]), Nature::Violation, key_event, title, fix);
    asleep.iter().take(MAX_WAITS_SHOWN).for_each(|stuck| add_wait_witnesses(facts, &stuck.wait, None, &mut finding));
    finish(facts, &mut finding);
    finding.affects = asleep.iter().map(|stuck| Object::Task(stuck.wait.task)).collect();
    finding.affected_by = asleep.iter().map(|stuck| (Object::Task(stuck.wait.task), stuck.wait.begin)).collect();
    finding.affected_by.extend(chains::culprit(facts, &asleep[0].wait));
    finding
}

/// The advice for a standstill in which both ends of a connection wait. It is empty for any other.
fn socket_fix(facts: &Facts<'_>, asleep: &[&Stuck]) -> &'static str {
    let awaited: FxHashSet<WaitOn> = asleep.iter().map(|stuck| stuck.wait.on).collect();
    let mut opposed = asleep.iter().filter_map(|stuck| facts.sockets().opposite(stuck.wait.on));
    match opposed.find(|on| awaited.contains(on)) {
        Some(WaitOn::Channel { sends: true, .. }) => {
            "both ends of a connection write and its buffers are full: read in another task while writing"
        }
        Some(_) => "both ends of a connection read: check which one should write, flush or close first",
        None => "",
    }
}

/// Reports a task whose wait chain ends at an async task that has no waker.
fn blocked_by_lost_waker(facts: &Facts<'_>, stuck: &Stuck, forsaken: TaskId) -> Finding {
    let mut finding = chained(facts, stuck, Class::Happened, stuck.wait.begin);
    finding.affected_by = vec![(Object::Task(forsaken), stuck.wait.begin)];
    finding
}

/// Reports a task whose wait chain ends in a global deadlock.
fn blocked_by_sleepers(facts: &Facts<'_>, stuck: &Stuck) -> Finding {
    let mut finding = chained(facts, stuck, chains::class_if_hung(facts, stuck), stuck.wait.begin);
    let last = facts.wait_graph().end(stuck.wait.task).map(|(last, _)| last.wait.task);
    finding.affected_by = last.into_iter().map(|task| (Object::Task(task), stuck.wait.begin)).collect();
    finding
}

/// Reports a task whose wait chain ends at a lock whose holder has ended.
fn blocked_by_ended_holder(facts: &Facts<'_>, stuck: &Stuck, holder: TaskId, acquire: EventId) -> Finding {
    let words = Words(facts.trace());
    let end = facts.trace().lifetime(holder).end;
    let class = chains::class_if_hung(facts, stuck);
    let mut finding = chained(facts, stuck, class, end.unwrap_or(acquire));
    finding.witness(acquire, words.taking(facts, acquire));
    if let Some(end) = end {
        finding.witness(end, format!("{} ends without releasing it", words.author(end)));
    }
    finish(facts, &mut finding);
    finding.affected_by = vec![(Object::Hold(acquire), stuck.wait.begin)];
    finding
}

/// Reports a task that was still blocked when the program ended, with no proof that it hangs.
fn waiting(facts: &Facts<'_>, stuck: &Stuck) -> Finding {
    let mut finding = chained(facts, stuck, Class::Suspected, stuck.wait.begin);
    let last = facts.wait_graph().end(stuck.wait.task).filter(|(_, waits)| *waits > 1);
    // Link only to the holds at the two ends of the chain. The tasks in between have their own findings, and listing
    // all holds of all chains would be quadratic.
    let ends = [Some(stuck), last.map(|(last, _)| last)].into_iter().flatten();
    let holds = ends.flat_map(|stuck| &stuck.blockers).filter_map(hold);
    // A finding that explains why the task waits becomes the cause of this one.
    let own = Object::Task(stuck.wait.task);
    finding.affected_by = holds.chain([own]).map(|object| (object, stuck.wait.begin)).collect();
    finding
}

fn chained(facts: &Facts<'_>, stuck: &Stuck, class: Class, root: EventId) -> Finding {
    let wait = &stuck.wait;
    let sure = match class {
        Class::Happened => "is blocked forever",
        _ if facts.coverage().cut_off => "is blocked when the trace ends",
        _ => "was still blocked when the program ended",
    };
    let title = format!(
        "{} {sure}: it {}",
        Words(facts.trace()).waiter(wait),
        chains::chain(facts, facts.wait_graph(), wait.task)
    );
    let mut finding = Finding::new(class, Nature::Violation, wait.begin.max(root), title, "");
    add_wait_witnesses(facts, wait, stuck.via, &mut finding);
    // Show the wait of the blocking task. The title describes the rest of the chain, and cycles have their own
    // findings.
    if let Some(next) = stuck.via.and_then(|blocker| facts.wait_graph().of(blocker.task()?)) {
        finding.witness(next.wait.begin, Words(facts.trace()).waiting(facts, &next.wait));
    }
    finish(facts, &mut finding);
    finding.peers = facts.trace().event(wait.begin).peer().into_iter().collect();
    finding.affects = vec![Object::Task(wait.task)];
    finding
}

/// A coverage gap for tasks that are waiting where the trace is truncated, and might have continued.
fn cut_waits(facts: &Facts<'_>, stuck: &[&Stuck]) -> Option<Gap> {
    let first = stuck.first()?;
    let trace = facts.trace();
    let mut peers: Vec<_> = stuck.iter().filter_map(|stuck| trace.event(stuck.wait.begin).peer()).collect();
    peers.sort();
    peers.dedup();
    let who = match stuck.len() - 1 {
        0 => "a task waits".to_owned(),
        more => format!("{} tasks wait", more + 1),
    };
    let example =
        format!("{} {}", Words(trace).waiter(&first.wait), chains::chain(facts, facts.wait_graph(), first.wait.task));
    let end = facts.coverage().ending.clause();
    Some(Gap::of(peers, format!("{who} where {end} and may yet continue: {example}")))
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended_in_task;
    use crate::testing::verdict::check;

    #[test]
    fn a_task_blocked_by_a_deadlock_is_its_consequence() {
        check(
            r#"
            {"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":1,"src":"raft.rs:40"}
            {"ts":15,"peer":0,"task":2,"kind":"lock.wait","lock":"raft","src":"raft.rs:90"}
            {"ts":20,"peer":0,"task":1,"kind":"lock.wait","lock":"raft","src":"raft.rs:77"}
            {"ts":99,"task":9,"kind":"process.end","how":"exit 1"}

            error stuck-task: task 2 of peer 0 is blocked forever: it waits for lock `raft`, held by task 1 of peer 0, which waits for itself
              raft.rs:40 task 1 of peer 0 acquires lock `raft`
              raft.rs:90 task 2 of peer 0 waits for lock `raft`
              raft.rs:77 task 1 of peer 0 waits for lock `raft`
              because of self-deadlock
            "#,
        );
    }

    #[test]
    fn a_chain_ends_where_it_enters_a_cycle() {
        check(
            r#"
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"a","seq":1,"src":"bank.rs:1"}
            {"ts":11,"task":2,"kind":"lock.acquire","lock":"b","seq":1,"src":"bank.rs:5"}
            {"ts":12,"task":3,"kind":"lock.acquire","lock":"c","seq":1,"src":"bank.rs:8"}
            {"ts":20,"task":1,"kind":"lock.wait","lock":"b","src":"bank.rs:2"}
            {"ts":21,"task":2,"kind":"lock.wait","lock":"a","src":"bank.rs:6"}
            {"ts":22,"task":3,"kind":"lock.wait","lock":"b","src":"bank.rs:9"}
            {"ts":23,"task":4,"kind":"lock.wait","lock":"c","src":"bank.rs:12"}
            {"ts":99,"task":9,"kind":"process.end","how":"exit 1"}

            error deadlock-cycle: task 1 and task 2 wait for each other: task 1 waits for lock `b` and task 2 waits for lock `a`
              bank.rs:1 task 1 acquires lock `a`
              bank.rs:5 task 2 acquires lock `b`
              bank.rs:2 task 1 waits for lock `b`
              bank.rs:6 task 2 waits for lock `a`
            error stuck-task: task 3 is blocked forever: it waits for lock `b`, held by task 2, which is part of the cycle of tasks 1 and 2
              bank.rs:5 task 2 acquires lock `b`
              bank.rs:6 task 2 waits for lock `a`
              bank.rs:9 task 3 waits for lock `b`
              because of deadlock-cycle
            error stuck-task: task 4 is blocked forever: it waits for lock `c`, held by task 3, which waits for lock `b`, held by task 2, which is part of the cycle of tasks 1 and 2
              bank.rs:8 task 3 acquires lock `c`
              bank.rs:9 task 3 waits for lock `b`
              bank.rs:12 task 4 waits for lock `c`
              because of deadlock-cycle
            "#,
        );
    }

    #[test]
    fn only_the_ends_of_a_long_chain_are_reported() {
        let event = |task: u32, kind: &str, lock: u32| {
            format!("{{\"ts\":9,\"task\":{task},\"kind\":\"{kind}\",\"lock\":{lock}}}\n")
        };
        let takes = (1..=8).map(|task| event(task, "lock.acquire", task));
        let waits = (1..=8).map(|lock| event(lock + 1, "lock.wait", lock));
        let links: String = takes.chain(waits).collect();
        let trace = crate::testing::trace_from_jsonl(&links);
        let facts = crate::facts::Facts::new(&trace, &[]);
        let last = trace.tasks().ids().last().expect("tasks");
        assert_eq!(
            super::chains::chain(&facts, facts.wait_graph(), last),
            "waits for lock `8`, held by task 8, which waits for lock `7`, held by task 7, which waits for lock `6`, \
             held by task 6, which waits, through 4 more tasks, for task 2, which waits for lock `1`, held by task 1, \
             which is running, or blocked in untracked code"
        );
    }

    #[test]
    fn waiting_at_the_end_is_no_proof() {
        check(
            r#"
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}
            {"ts":15,"task":2,"kind":"lock.wait","lock":"raft"}
            {"ts":99,"task":9,"kind":"process.end","how":"exit 1"}

            info stuck-task: task 2 was still blocked when the program ended: it waits for lock `raft`, held by task 1, which is running, or blocked in untracked code
              lock.acquire task 1 acquires lock `raft`
              lock.wait task 2 waits for lock `raft`
            "#,
        );
    }

    #[test]
    fn a_lock_held_during_an_unanswered_call_is_the_cause() {
        check(
            r#"
            {"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":1,"src":"raft.rs:40"}
            {"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1,"src":"raft.rs:52"}
            {"ts":30,"peer":0,"task":2,"kind":"lock.wait","lock":"raft","src":"raft.rs:90"}
            {"ts":99,"task":9,"kind":"process.end","how":"exit 1"}

            info stuck-task: task 2 of peer 0 was still blocked when the program ended: it waits for lock `raft`, held by task 1 of peer 0, which waits for the Append reply from peer 1, but the request was not received
              raft.rs:40 task 1 of peer 0 acquires lock `raft`
              raft.rs:52 task 1 of peer 0 waits for the Append reply from peer 1
              raft.rs:90 task 2 of peer 0 waits for lock `raft`
              because of lock-held-across-rpc
            "#,
        );
    }

    #[test]
    fn a_daemon_may_wait_forever() {
        check_ended_in_task(
            r#"
            {"ts":5,"task":1,"kind":"task.begin","name":"ticker","daemon":true}
            {"ts":10,"task":1,"kind":"sleep","for":1000}

            clean stuck-task
            "#,
        );
    }

    #[test]
    fn a_truncated_trace_leaves_waits_undecided() {
        check(
            r#"
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}
            {"ts":15,"task":2,"kind":"lock.wait","lock":"raft"}

            gap stuck-task: the trace is truncated; later events are unknown
            gap stuck-task: a task waits where the trace is truncated and may yet continue: task 2 waits for lock `raft`, held by task 1, which is running, or blocked in untracked code
            "#,
        );
    }

    #[test]
    fn when_all_tasks_wait_none_is_left_to_notify() {
        let jsonl = r#"
            {"peerscope":1,"unit":"ns","meta":{"tasks":"all"}}
            {"ts":10,"task":1,"kind":"lock.acquire","lock":"state","seq":1,"src":"main.rs:1"}
            {"ts":11,"task":2,"kind":"lock.wait","lock":"state","src":"main.rs:9"}
            {"ts":12,"task":1,"kind":"chan.recv","chan":"votes","src":"main.rs:2"}
            {"ts":13,"task":3,"kind":"cond.wait","cond":"done","src":"main.rs:5"}"#;
        check(&format!(
            r#"{jsonl}

            error stuck-task: task 1 waits to receive from channel `votes` and task 3 waits on condition `done`, and no task can end the wait
              main.rs:2 task 1 waits to receive from channel `votes`
              main.rs:5 task 3 waits on condition `done`
              because of lock-held-across-wait
              because of channel-without-partner
            error stuck-task: task 2 is blocked forever: it waits for lock `state`, held by task 1, which waits to receive from channel `votes`, and no task can end the wait
              main.rs:1 task 1 acquires lock `state`
              main.rs:9 task 2 waits for lock `state`
              main.rs:2 task 1 waits to receive from channel `votes`
              because of lock-held-across-wait
              because of channel-without-partner
              because of stuck-task
            gap stuck-task: the trace is truncated; later events are unknown
            "#
        ));
        // If the trace does not declare that it shows all tasks, only the wording differs.
        check(&format!(
            r#"{}

            error stuck-task: task 1 waits to receive from channel `votes` and task 3 waits on condition `done`, and no recorded task can end the wait
              main.rs:2 task 1 waits to receive from channel `votes`
              main.rs:5 task 3 waits on condition `done`
              because of lock-held-across-wait
              because of channel-without-partner
            error stuck-task: task 2 is blocked forever: it waits for lock `state`, held by task 1, which waits to receive from channel `votes`, and no recorded task can end the wait
              main.rs:1 task 1 acquires lock `state`
              main.rs:9 task 2 waits for lock `state`
              main.rs:2 task 1 waits to receive from channel `votes`
              because of lock-held-across-wait
              because of channel-without-partner
              because of stuck-task
            gap stuck-task: the trace is truncated; later events are unknown
            "#,
            jsonl.replace(r#""tasks":"all""#, "")
        ));
        // Another task is still running, and may yet notify.
        check(&format!(
            r#"{jsonl}
            {{"ts":14,"task":4,"kind":"log","msg":"lives"}}

            gap stuck-task: the trace is truncated; later events are unknown
            gap stuck-task: 3 tasks wait where the trace is truncated and may yet continue: task 1 waits to receive from channel `votes`
            "#
        ));
    }

    #[test]
    fn daemons_that_are_left_alone_are_not_stuck() {
        check(
            r#"
            {"peerscope":1,"unit":"ns","meta":{"tasks":"all"}}
            {"ts":1,"task":1,"kind":"task.begin","name":"worker","daemon":true}
            {"ts":2,"task":1,"kind":"chan.recv","chan":"jobs"}
            {"ts":3,"task":2,"kind":"task.end","how":"ok"}

            gap channel-without-partner: the trace is truncated; later events are unknown
            gap stuck-task: the trace is truncated; later events are unknown
            "#,
        );
    }
}

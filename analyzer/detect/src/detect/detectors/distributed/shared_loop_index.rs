//! The `shared-loop-index` detector: reports a loop that spawns one task per peer, whose tasks all send their request
//! to the same peer because they share the loop variable.
//!
//! Two kinds of evidence confirm the bug. One is the variable itself: the loop changes it between spawns, and the tasks
//! read it after the loop and call the peer with that number. The other is a request to a peer that does not exist.
//!
//! Without either, the tasks may call one peer on purpose, as many clients call one leader. The finding is then only
//! `info`. It also requires one task per peer, and that the sender never calls another peer from that source line.
//!
//! A *fan-out* is a group of tasks that a loop spawns without pausing. A task that sleeps, waits or receives a reply
//! between two spawns is retrying, not fanning out.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::vocabulary::{Body, Kind, TaskSpawn, VarWrite, Waiting};
use peerscope_trace::model::{EventId, PeerId, TaskId, Trace, VariableId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::facts::trace::members::{Group, voters};
use crate::finding::{Class, Finding, Nature, Outcome};

const TASKS: Threshold = Threshold {
    name: "shared-loop-index.tasks",
    what: "minimum number of tasks in a fan-out",
    default: 3,
    reason: "two requests to one peer may be a request and its retry",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "shared-loop-index",
    summary: "tasks spawned in a loop, one per peer, all send their request to the same peer",
    explain: Explain {
        what_it_is: "\
A loop spawns one task per peer, and the tasks share the loop variable instead of copying it. By the time they send \
their requests, they all read its last value. One peer, which may not even exist, gets every request.",
        why_it_matters: "\
Requests never reach most peers. An election is lost, or won by counting one vote several times. The result depends \
on scheduling, so some runs pass.",
        example: "\
In Go before 1.22, where all iterations share one `i` (in Rust this needs something like `Arc<AtomicUsize>`):
  for i := 0; i < len(peers); i++ {
      go func() { sendRequestVote(i) }()        // prints 4 5 5 5 5
  }",
        how_to_fix: "\
Give each task its own copy: write `let peer = i;` before the closure, or pass an argument. In Rust, `move` a plain \
integer into the closure instead of sharing it through an `Arc`.",
        trace: include_str!("examples/shared_loop_index.txt"),
    },
    needs: &[Need::Rpcs],
    judges_by: &[Kind::TaskSpawn, Kind::RpcSend],
    thresholds: &[TASKS],
    idle: |facts| match (gaps::written(facts, &[Kind::RpcSend]), gaps::written(facts, &[Kind::TaskSpawn])) {
        (false, _) => Some("no request is sent"),
        (true, false) => Some("no task is spawned"),
        (true, true) => facts.rpcs().all().all(|rpc| rpc.callee.is_none()).then_some("no request names its receiver"),
    },
    run,
};

/// The tasks that one source line spawns without pausing.
struct FanOut<'t> {
    src: &'t str,
    spawns: Vec<EventId>,
    children: Vec<TaskId>,
}

/// The first request of a task.
struct Request {
    event: EventId,
    to: PeerId,
    /// The loop variable from which the task read the destination, and the event of that read.
    index: Option<(VariableId, EventId)>,
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::taskless(facts, &[Kind::RpcSend]));
    let least = usize::try_from(thresholds.value(&TASKS)).unwrap_or(usize::MAX);
    let members = voters(facts.trace());
    let mut findings = BTreeMap::new();
    fan_outs(facts.trace(), |fan_out| {
        let finding = (fan_out.children.len() >= least).then(|| evaluate(facts, fan_out, &members, least)).flatten();
        findings.extend(finding.map(|finding| (fan_out.spawns[0], finding)));
    });
    let mut findings: Vec<_> = findings.into_values().collect();
    if findings.iter().any(|finding| finding.class == Class::Suspected) {
        let site = |send: EventId| (facts.trace().event(send).peer(), facts.trace().event(send).src());
        let mut callees: FxHashMap<_, BTreeSet<PeerId>> = FxHashMap::default();
        for (send, callee) in facts.rpcs().all().filter_map(|rpc| rpc.send.zip(rpc.callee)) {
            callees.entry(site(send)).or_default().insert(callee);
        }
        let calls_others = |send: EventId| callees.get(&site(send)).is_some_and(|callees| callees.len() > 1);
        findings.retain(|finding| finding.class != Class::Suspected || !calls_others(finding.key_event));
    }
    Outcome::new(findings, gaps)
}

/// Passes each fan-out to `take`.
fn fan_outs<'t>(trace: &'t Trace, mut take: impl FnMut(&FanOut<'t>)) {
    let mut open: FxHashMap<TaskId, FanOut<'_>> = FxHashMap::default();
    for event in trace.events_of(&[Kind::TaskSpawn, Kind::TaskEnd]) {
        let Some(parent) = event.task() else { continue };
        let Some(body) = event.typed::<TaskSpawn<'_>>() else {
            open.remove(&parent).iter().for_each(&mut take);
            continue;
        };
        let (Some(child), Some(src)) = (body.child.and_then(|id| trace.task_of(event, id)), event.src()) else {
            continue;
        };
        let fan_out = open.entry(parent).or_insert(FanOut { src, spawns: Vec::new(), children: Vec::new() });
        if fan_out
            .spawns
            .last()
            .is_some_and(|last| fan_out.src != src || !are_adjacent(trace, parent, *last, event.id()))
        {
            take(fan_out);
            fan_out.spawns.clear();
            fan_out.children.clear();
        }
        fan_out.src = src;
        fan_out.spawns.push(event.id());
        fan_out.children.push(child);
    }
    open.values().for_each(take);
}

/// Whether the two spawns belong to one fan-out: the parent recorded few events between them, and did not wait.
fn are_adjacent(trace: &Trace, parent: TaskId, last: EventId, next: EventId) -> bool {
    /// One iteration of a spawning loop records only a few events.
    const MOST: usize = 16;
    if last.0 + 1 == next.0 {
        return true;
    }
    let mut between = trace.task_events(parent).after(last).iter().take_while(|event| *event < next).enumerate();
    let waits = |event: EventId| {
        let kind = trace.event(event).kind();
        kind.is_none_or(|kind| kind.waiting() == Waiting::Begins || matches!(kind, Kind::RpcReturn | Kind::TaskJoined))
    };
    between.all(|(count, event)| count < MOST && !waits(event))
}

fn evaluate(
    facts: &Facts<'_>,
    fan_out: &FanOut<'_>,
    members: &BTreeMap<Group, BTreeSet<PeerId>>,
    least: usize,
) -> Option<Finding> {
    let trace = facts.trace();
    let changed = changed(trace, fan_out);
    let requests = fan_out.children.iter().filter_map(|child| first_request(trace, *child, &changed));
    let requests: Vec<Request> = requests.collect();
    // Shortcut for a correct loop: if most requests went to one peer, two of them would be at most two apart.
    let repeats = |distance| requests.iter().zip(requests.iter().skip(distance)).any(|(one, other)| one.to == other.to);
    if requests.len() > 1 && !repeats(1) && !repeats(2) {
        return None;
    }
    // Group the requests by source line and destination. The bug shows as destinations such as 4 5 5 5 5.
    let mut by_peer: BTreeMap<(Option<&str>, PeerId), Vec<&Request>> = BTreeMap::new();
    for request in &requests {
        by_peer.entry((trace.event(request.event).src(), request.to)).or_default().push(request);
    }
    let ((_, to), same) = by_peer.iter().rev().max_by_key(|(_, same)| same.len())?;
    if same.len() < least || same.len() * 2 <= fan_out.children.len() {
        return None;
    }
    let sender = trace.event(same[0].event);
    let none = BTreeSet::new();
    let group = members.get(&(sender.test(), sender.cluster())).unwrap_or(&none);
    let asked: BTreeSet<PeerId> = requests.iter().map(|request| request.to).collect();
    let left_out = group.iter().copied().filter(|peer| Some(*peer) != sender.peer() && !asked.contains(peer));
    let left_out: Vec<PeerId> = left_out.collect();
    let is_unknown_peer = !group.is_empty() && !group.contains(to) && facts.coverage().peer(*to).events == 0;
    let shares = same.iter().filter(|request| request.index.is_some()).count() >= least;
    // The loop spawns one task per peer, with or without one for the sender itself.
    let is_for_all = [group.len(), group.len() + 1].contains(&(fan_out.children.len() + 1));
    let class = match (shares || is_unknown_peer, is_for_all && asked.len() == 1 && !left_out.is_empty()) {
        (true, _) => Class::Happened,
        (false, true) => Class::Suspected,
        (false, false) => return None,
    };
    Some(report(facts, fan_out, &Same { to: *to, requests: same, left_out, is_unknown_peer, class }))
}

/// The variables that the loop writes between its spawns, each with its last write.
fn changed(trace: &Trace, fan_out: &FanOut<'_>) -> FxHashMap<VariableId, EventId> {
    let (Some(first), Some(last)) = (fan_out.spawns.first(), fan_out.spawns.last()) else {
        return FxHashMap::default();
    };
    let parent = trace.event(*first).task().filter(|_| !trace.tables().variables.is_empty());
    let between = parent.map(|parent| trace.task_events(parent).after(*first).before(*last));
    let writes = between.into_iter().flat_map(|events| events.iter()).filter_map(|event| {
        let event = trace.event(event);
        let body: VarWrite<'_> = event.typed()?;
        Some((trace.tables().variables.get(event.source(), body.var?)?, event.id()))
    });
    writes.collect()
}

/// The first request of a task, with the read of the loop variable that chose its destination.
fn first_request(trace: &Trace, task: TaskId, changed: &FxHashMap<VariableId, EventId>) -> Option<Request> {
    /// A task that was spawned to send a request does so within this many events.
    const SOON: usize = 64;
    let mut reads = Vec::new();
    let events = trace.task_events(task).iter().take(SOON).map(|event| trace.event(event));
    for event in events.filter(|event| matches!(event.kind(), Some(Kind::VarRead | Kind::RpcSend))) {
        match event.body() {
            Body::VarRead(body) => {
                let variable = body.var.and_then(|id| trace.tables().variables.get(event.source(), id));
                // A task that read the variable before the loop's last write may have got its own value.
                let late = variable.filter(|variable| changed.get(variable).is_some_and(|last| *last < event.id()));
                reads.extend(late.zip(body.value).map(|(variable, value)| (variable, event.id(), value.to_string())));
            }
            Body::RpcSend(body) => {
                let to = body.to?;
                let index = reads.into_iter().rev().find(|(_, _, value)| *value == to.to_string());
                let index = index.map(|(variable, read, _)| (variable, read));
                return Some(Request { event: event.id(), to: trace.peer_of(event, to)?, index });
            }
            _ => {}
        }
    }
    None
}

/// Requests of one fan-out to the same peer.
struct Same<'r> {
    to: PeerId,
    requests: &'r [&'r Request],
    /// The peers to which no task of the fan-out sends.
    left_out: Vec<PeerId>,
    /// The peer does not exist.
    is_unknown_peer: bool,
    class: Class,
}

fn report(facts: &Facts<'_>, fan_out: &FanOut<'_>, same: &Same<'_>) -> Finding {
    /// The maximum number of tasks shown as witnesses.
    const MOST: usize = 3;
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let parent = words.author(fan_out.spawns[0]);
    let (count, all) = (same.requests.len(), fan_out.children.len());
    let who = if count == all { format!("all {all}") } else { format!("{count} of {all}") };
    let variable = same.requests.iter().find_map(|request| request.index).map(|(variable, _)| variable);
    let index = variable.map(|variable| format!("`{}`", trace.tables().variables.name(variable)));
    let why = index.as_ref().map_or_else(String::new, |index| format!(", the value of {index} after the loop"));
    let is_unknown_peer = if same.is_unknown_peer { ", which does not exist" } else { "" };
    let left_out = match &same.left_out[..] {
        [] => String::new(),
        peers => format!("; no request goes to {}", words.peers(peers)),
    };
    let title = format!(
        "{who} tasks that {parent} spawns in a loop send to {}{is_unknown_peer}{why}{left_out}",
        words.peer(same.to)
    );
    let fix = index.as_ref().map_or_else(String::new, |index| format!("copy {index} before spawning each task"));
    let mut finding = Finding::new(same.class, Nature::Habit, same.requests[0].event, title, fix);
    finding.witness(fan_out.spawns[0], format!("{parent} spawns the first task"));
    if let Some((variable, index)) = variable.zip(index) {
        let last = changed(trace, fan_out).get(&variable).copied();
        last.into_iter()
            .for_each(|write| finding.witness(write, format!("{parent} updates {index} for the next iteration")));
    }
    for request in same.requests.iter().take(MOST) {
        let who = words.author(request.event);
        if let Some((variable, read)) = request.index {
            finding.witness(read, format!("{who} reads `{}`", trace.tables().variables.name(variable)));
        }
        finding.witness(request.event, format!("{who} sends a request to {}", words.peer(same.to)));
    }
    finish(facts, &mut finding);
    finding
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":99,"task":1,"kind":"process.end","how":"exit 0"}"#;
    const CLEAN: &str = "clean shared-loop-index";

    /// Task 1 of peer 0, in a cluster of four, spawns a task for each peer in `asked`. After each spawn it runs
    /// `between` and advances `i`. After the loop, each task runs `before` and sends a request to its peer.
    fn fan_out(asked: &[u32], between: &str, before: &str, end: &str, verdict: &str) {
        let mut jsonl = r#"{"ts":1,"peer":0,"task":1,"kind":"peer.start","members":[0,1,2,3]}"#.to_owned();
        let mut emit = |line: String| _ = write!(jsonl, "\n{line}");
        for child in (0..asked.len()).map(|place| 10 + place) {
            emit(format!(r#"{{"ts":2,"peer":0,"task":1,"kind":"task.spawn","child":{child},"src":"raft.rs:5"}}"#));
            emit(between.to_owned());
            emit(r#"{"ts":2,"peer":0,"task":1,"kind":"var.write","var":"i","src":"raft.rs:4"}"#.to_owned());
        }
        for (place, to) in asked.iter().enumerate() {
            let of = format!(r#"{{"ts":3,"peer":0,"task":{}"#, 10 + place);
            if !before.is_empty() {
                emit(format!(r#"{of},"kind":"var.read","var":"i","value":{before},"src":"raft.rs:6"}}"#));
            }
            emit(format!(
                r#"{of},"kind":"rpc.send","rpc":{place},"method":"RequestVote","to":{to},"src":"raft.rs:7"}}"#
            ));
        }
        check(&format!("{jsonl}\n{end}\n\n{verdict}"));
    }

    const PROVED: &str = "warning shared-loop-index: all 3 tasks that task 1 of peer 0 spawns in a loop send to peer 3, the value of `i` after the loop; no request goes to peers 1 and 2
          raft.rs:5 task 1 of peer 0 spawns the first task
          raft.rs:4 task 1 of peer 0 updates `i` for the next iteration
          raft.rs:6 task 10 of peer 0 reads `i`
          raft.rs:7 task 10 of peer 0 sends a request to peer 3
          raft.rs:6 task 11 of peer 0 reads `i`
          raft.rs:7 task 11 of peer 0 sends a request to peer 3
          raft.rs:6 task 12 of peer 0 reads `i`
          raft.rs:7 task 12 of peer 0 sends a request to peer 3";

    #[test]
    fn all_tasks_see_the_last_index() {
        fan_out(&[3, 3, 3], "", "3", END, PROVED);
        let cut = "gap shared-loop-index: the trace is truncated; later events are unknown";
        fan_out(&[3, 3, 3], "", "3", "", &format!("{PROVED}\n{cut}"));
        fan_out(&[1, 2, 3], "", "", "", cut);
    }

    #[test]
    fn requests_to_a_nonexistent_peer_are_never_intended() {
        fan_out(
            &[3, 4, 4, 4],
            "",
            "",
            END,
            "warning shared-loop-index: 3 of 4 tasks that task 1 of peer 0 spawns in a loop send to peer 4, which does not exist; no request goes to peers 1 and 2
              raft.rs:5 task 1 of peer 0 spawns the first task
              raft.rs:7 task 11 of peer 0 sends a request to peer 4
              raft.rs:7 task 12 of peer 0 sends a request to peer 4
              raft.rs:7 task 13 of peer 0 sends a request to peer 4",
        );
    }

    #[test]
    fn one_task_for_each_peer_and_one_peer_for_all_is_suspicious() {
        fan_out(
            &[1, 1, 1],
            "",
            "",
            END,
            "info shared-loop-index: all 3 tasks that task 1 of peer 0 spawns in a loop send to peer 1; no request goes to peers 2 and 3
              raft.rs:5 task 1 of peer 0 spawns the first task
              raft.rs:7 task 10 of peer 0 sends a request to peer 1
              raft.rs:7 task 11 of peer 0 sends a request to peer 1
              raft.rs:7 task 12 of peer 0 sends a request to peer 1",
        );
    }

    #[test]
    fn intentional_requests_to_one_peer_are_not_reported() {
        // One request per peer; two to one peer; and many clients of one leader that read the number of peers.
        fan_out(&[1, 2, 3], "", "", END, CLEAN);
        fan_out(&[1, 2, 2], "", "", END, CLEAN);
        fan_out(&[1; 7], "", "7", END, CLEAN);
        // The same line reaches another peer later, so these were retries.
        let other = r#"{"ts":4,"peer":0,"task":10,"kind":"rpc.send","rpc":9,"to":2,"src":"raft.rs:7"}"#;
        fan_out(&[1, 1, 1], "", "", &format!("{other}\n{END}"), CLEAN);
        // The sender retries after a sleep.
        let sleeps = r#"{"ts":2,"peer":0,"task":1,"kind":"sleep","for":1000}"#;
        fan_out(&[1, 1, 1], sleeps, "", END, CLEAN);
    }

    #[test]
    fn without_tasks_and_requests_it_is_not_applicable() {
        check(&format!("{END}\n\nidle shared-loop-index: no request is sent"));
    }
}

//! Helpers that describe wait chains and deadlock cycles, for several detectors and for the report on stuck tasks.
//!
//! A wait chain is a path in the wait-for graph: a task waits for a lock whose holder waits for a reply, and so on.
//! These helpers put a chain into words, say whether the hang is certain, and add the events that show it to a finding.

use std::collections::BTreeMap;

use peerscope_trace::model::{EventId, SourceId, TaskId};

use crate::describe::Words;
pub(crate) use crate::facts::doubts::may_be_released_by_others;
use crate::finding::{Class, Finding, Object};

use crate::facts::{
    Blocker, Cancelled, Causes, Cycle, Doubt, Facts, Misdirected, Outlook, Root, Step, Stuck, Wait, WaitGraph, WaitOn,
    doubts, queued_in,
};

/// The hold by which the task of `wait` blocks itself at the end of the trace.
pub(crate) fn own_hold(facts: &Facts<'_>, wait: &Wait) -> Option<doubts::Own> {
    doubts::own_hold(facts, facts.wait_graph(), wait)
}

/// Why a cycle may dissolve after all; `None` if it cannot.
pub(crate) fn doubt(facts: &Facts<'_>, cycle: &Cycle) -> Option<Doubt> {
    doubt_about(facts, cycle.steps.first()?.wait.task)
}

/// Why a task that appears to hang may continue after all.
pub(crate) fn doubt_about(facts: &Facts<'_>, task: TaskId) -> Option<Doubt> {
    if let Outlook::Uncertain(doubt) = facts.outlook(facts.wait_graph(), task) { Some(doubt) } else { None }
}

/// Whether the task may wait forever without that being a bug.
pub(crate) fn is_idle(facts: &Facts<'_>, task: TaskId) -> bool {
    facts.outlook(facts.wait_graph(), task) == Outlook::Idle
}

/// The class of a finding: suspected if there is a doubt, and otherwise confirmed.
pub(crate) fn class(doubt: Option<Doubt>) -> Class {
    if doubt.is_some() { Class::Suspected } else { Class::Happened }
}

/// Formats the doubt as a suffix for a finding's title.
pub(crate) fn but(doubt: Option<Doubt>) -> String {
    doubt.map_or_else(String::new, |doubt| format!(" (unconfirmed: {doubt})"))
}

/// Whether any step of the cycle is an RPC to another peer.
pub(crate) fn crosses_peers(facts: &Facts<'_>, cycle: &Cycle) -> bool {
    cycle.steps.iter().any(|step| is_remote(facts, step))
}

/// Whether this step is a remote call to another peer.
pub(crate) fn is_remote(facts: &Facts<'_>, step: &Step) -> bool {
    let peer = |event: EventId| facts.trace().event(event).peer();
    match step.blocker {
        Blocker::Handler { recv, .. } => peer(step.wait.begin) != peer(recv),
        Blocker::Holder { .. } | Blocker::Child(_) | Blocker::Poller { .. } => false,
    }
}

/// Whether a task of the cycle waits to be polled by a thread that another task blocks.
pub(crate) fn blocks_polls(cycle: &Cycle) -> bool {
    cycle.steps.iter().any(|step| matches!(step.blocker, Blocker::Poller { .. }))
}

/// The event that closed the cycle, which is the start of its latest wait.
pub(crate) fn closed_at(cycle: &Cycle) -> EventId {
    cycle.steps.iter().map(|step| step.wait.begin).max().unwrap_or(EventId(0))
}

/// The tasks of the cycle.
pub(crate) fn tasks(cycle: &Cycle) -> Vec<TaskId> {
    cycle.steps.iter().map(|step| step.wait.task).collect()
}

/// The maximum number of waits that are described for one chain. The rest are only counted.
const MAX_HOPS: usize = 4;

/// Describes the wait chain from `task` to its root:
/// ``waits for lock `raft`, held by task 3 of peer 1, which waits ...``. The text ends where the chain enters a cycle,
/// because each cycle is reported once, separately.
pub fn chain(facts: &Facts<'_>, graph: &WaitGraph, task: TaskId) -> String {
    let words = Words(facts.trace());
    let Some((last, waits)) = graph.end(task) else { return String::new() };
    let mut text = String::new();
    let append_wait = |text: &mut String, stuck: &Stuck| {
        text.push_str(if text.is_empty() { "waits " } else { ", which waits " });
        let what = words.wait(facts, stuck.wait.on, facts.trace().event(stuck.wait.begin).peer());
        text.push_str(special_wait(facts, graph, &stuck.wait).unwrap_or(&what));
        text.push_str(&describe_blockers(stuck, |event| words.author(event)));
    };
    // Describe the first few waits, and the last one, which is at the root of the chain.
    let first = if waits > MAX_HOPS { MAX_HOPS - 1 } else { waits - 1 };
    let mut hop = graph.of(task);
    for _ in 0..first {
        let Some(stuck) = hop else { break };
        append_wait(&mut text, stuck);
        hop = next(stuck).and_then(|next| graph.of(next));
    }
    let skipped = waits.saturating_sub(MAX_HOPS);
    if skipped > 0 {
        let s = if skipped == 1 { "" } else { "s" };
        text.push_str(&format!(", which waits, through {skipped} more task{s}, for {}", words.waiter(&last.wait)));
    }
    append_wait(&mut text, last);
    match last.root {
        Root::Cycle(place) if next(last).is_some_and(|next| graph.is_task_in_cycle(next)) => {
            text.push_str(&cycle_text(facts, graph, &graph.cycles()[place], last, task));
        }
        _ => text.push_str(&root(facts, graph, last)),
    }
    text
}

fn next(stuck: &Stuck) -> Option<TaskId> {
    stuck.via.as_ref().and_then(Blocker::task)
}

/// Whether the task is part of a cycle, together with the task that it waits for.
pub fn in_same_cycle(graph: &WaitGraph, stuck: &Stuck) -> bool {
    graph.is_task_in_cycle(stuck.wait.task)
}

/// Describes the cycle that the chain from `first` enters after the wait `last`.
fn cycle_text(facts: &Facts<'_>, graph: &WaitGraph, cycle: &Cycle, last: &Stuck, first: TaskId) -> String {
    match &cycle.steps[..] {
        [one] if one.wait.task == last.wait.task => String::new(),
        [_] => ", which waits for itself".into(),
        _ if graph.is_task_in_cycle(first) => ", in the same cycle".into(),
        _ => {
            let tasks = cycle.steps.iter().map(|step| step.wait.task);
            format!(", which is part of the cycle of {}", Words(facts.trace()).many_tasks(tasks, cycle.steps.len()))
        }
    }
}

/// Describes the task that could end the wait, as in `, held by task 3 of peer 1`. `name` returns the name of a task,
/// given one of its events.
pub fn describe_blockers(stuck: &Stuck, name: impl Fn(EventId) -> String) -> String {
    match stuck.via {
        Some(Blocker::Holder { task, .. }) if task == Some(stuck.wait.task) => ", which it already holds".into(),
        Some(Blocker::Holder { acquire, .. }) => format!(", held by {}", name(acquire)),
        Some(Blocker::Handler { recv, .. }) => format!(", handled by {}", name(recv)),
        Some(Blocker::Poller { wait, .. }) => format!(", on the thread that is blocked by {}", name(wait)),
        Some(Blocker::Child(_)) | None => String::new(),
    }
}

/// Whether the process of the waiting task is known to have no waker outside the trace. This affects wording only.
pub(crate) fn shows_all(facts: &Facts<'_>, stuck: &Stuck) -> bool {
    let graph = facts.wait_graph();
    graph.is_closed(facts.trace().tasks().scope(stuck.wait.task))
        || graph.end(stuck.wait.task).is_some_and(|(last, _)| graph.is_proven(last.wait.task))
}

/// Whether the file declares that it records all tasks, and has lost no events. A lost event could have spawned a task.
pub(crate) fn shows_all_of(facts: &Facts<'_>, file: SourceId) -> bool {
    facts.trace().source(file).header.shows_all_tasks() && !facts.losses().are_in(file)
}

/// The class of a finding that is valid only if the task hangs.
pub(crate) fn class_if_hung(facts: &Facts<'_>, stuck: &Stuck) -> Class {
    if is_blocked_forever(facts, stuck) { Class::Happened } else { Class::Suspected }
}

/// Whether it is certain that the task can never continue.
pub(crate) fn is_blocked_forever(facts: &Facts<'_>, stuck: &Stuck) -> bool {
    facts.outlook(facts.wait_graph(), stuck.wait.task) == Outlook::Hung
}

/// Another task of the process that hangs for a specific reason, and may have been the one to end `wait`.
pub(crate) fn culprit(facts: &Facts<'_>, wait: &Wait) -> Option<(Object, EventId)> {
    let culprit = facts.wait_graph().causes().culprits.get(&facts.trace().tasks().scope(wait.task))?;
    (*culprit != wait.task).then_some((Object::Task(*culprit), wait.begin))
}

/// Describes the wait if the task is blocked in a call that is not tracked.
pub fn untracked(graph: &WaitGraph, wait: &Wait) -> Option<&'static str> {
    (wait.on == WaitOn::Poll && graph.causes().stalled.contains(&wait.task)).then_some("in an untracked blocking call")
}

/// Describes the wait in the cases where "to be polled" would be misleading.
pub fn special_wait(facts: &Facts<'_>, graph: &WaitGraph, wait: &Wait) -> Option<&'static str> {
    untracked(graph, wait).or_else(|| queued_in(facts.trace(), wait).map(|_| "for a thread of the blocking pool"))
}

/// Why a request gets no reply.
pub(crate) fn cancellation(facts: &Facts<'_>, request: &Cancelled) -> String {
    let server = Words(facts.trace()).author(request.received);
    format!("{server} received its request in a `select!` branch that was cancelled before it replied")
}

/// Why a notification did not end a wait.
pub(crate) fn misdirection(facts: &Facts<'_>, signal: &Misdirected) -> String {
    format!("the last notification woke only {}, which waited again", Words(facts.trace()).author(signal.wake))
}

/// By task: the cause of its hang, where its wait chain does not show it.
pub fn hidden_causes(facts: &Facts<'_>, graph: &WaitGraph) -> BTreeMap<TaskId, String> {
    causes_in_words(facts, graph.causes())
}

/// The same for overdue waits, whose causes are not proved.
pub(crate) fn likely_causes(facts: &Facts<'_>, graph: &WaitGraph) -> BTreeMap<TaskId, String> {
    causes_in_words(facts, graph.likely_causes())
}

fn causes_in_words(facts: &Facts<'_>, causes: &Causes) -> BTreeMap<TaskId, String> {
    let words = Words(facts.trace());
    let unpolled = causes.unpolled.iter().map(|unpolled| {
        (unpolled.victim.task, format!("blocked by a future that {} no longer polls", words.waiter(&unpolled.future)))
    });
    let cancelled = causes.cancelled.iter().map(|request| (request.caller.task, cancellation(facts, request)));
    let stranded = causes
        .misdirected
        .iter()
        .flat_map(|signal| signal.stranded.iter().map(|wait| (wait.task, misdirection(facts, signal))));
    unpolled.chain(cancelled).chain(stranded).collect()
}

/// Describes how a wait chain ends, given its last wait.
fn root(facts: &Facts<'_>, graph: &WaitGraph, last: &Stuck) -> String {
    let end = match last.root {
        Root::Cycle(_) => ", which is blocked by a cycle",
        Root::HolderEnded { .. } => ", which has ended without releasing it",
        Root::Forsaken(_) => ", but has no waker",
        Root::Standstill if shows_all(facts, last) => ", and no task can end the wait",
        Root::Standstill => ", and no recorded task can end the wait",
        Root::Running(task) if task == last.wait.task => "",
        Root::Running(task) => &format!(", which {}", without_wait(facts, graph, task)),
        Root::Sleeping(task) if task == last.wait.task => match last.wait.on {
            WaitOn::Sleep { .. } | WaitOn::Timer(_) => "",
            _ => ", with a timeout",
        },
        Root::Sleeping(_) => ", which sleeps",
        Root::NotHandled(_) => ", but the request was not received",
        Root::Unknown => "",
    };
    end.to_owned()
}

/// Describes a task that is in no recorded wait. Only its stack can show whether it is blocked.
pub fn without_wait(facts: &Facts<'_>, graph: &WaitGraph, task: TaskId) -> String {
    match graph.stack_of(facts, task) {
        Some(stack) => stack.state_at_line(),
        None => "is running, or blocked in untracked code".into(),
    }
}

/// The maximum number of waits shown for a cycle or a global deadlock.
pub(crate) const MAX_WAITS_SHOWN: usize = 5;

/// Adds the wait as a witness, along with the event that made `blocker` block it, such as a lock acquisition.
pub(crate) fn add_wait_witnesses(facts: &Facts<'_>, wait: &Wait, blocker: Option<Blocker>, finding: &mut Finding) {
    let words = Words(facts.trace());
    match blocker {
        Some(Blocker::Holder { acquire, .. }) => finding.witness(acquire, words.taking(facts, acquire)),
        Some(Blocker::Handler { recv, .. }) => {
            finding.witness(recv, format!("{} starts handling the request", words.author(recv)));
        }
        Some(Blocker::Poller { wait, .. }) => {
            finding.witness(wait, format!("{} blocks the thread that polls it", words.author(wait)));
        }
        Some(Blocker::Child(_)) | None => {}
    }
    finding.witness(wait.begin, words.waiting(facts, wait));
}

/// Adds the send that has filled the channel on which `wait` wants to send, if it has a buffer.
pub(crate) fn add_filling_send(facts: &Facts<'_>, graph: &WaitGraph, wait: &Wait, finding: &mut Finding) {
    if let Some(sent) = graph.filled_by(wait) {
        finding.witness(sent, format!("{} fills the channel's buffer", Words(facts.trace()).author(sent)));
    }
}

/// Sorts the witnesses of a finding, and fills in its peers and term.
pub(crate) fn finish(facts: &Facts<'_>, finding: &mut Finding) {
    finding.order_witnesses();
    finding.term = facts.trace().event(finding.key_event).term();
    finding.peers = finding.witnesses.iter().filter_map(|witness| facts.trace().event(witness.event).peer()).collect();
    finding.peers.sort();
    finding.peers.dedup();
}

/// In a global deadlock, finds the locks whose holders wait for no task in particular, as on a channel. Maps each such
/// `lock.acquire` to the tasks that it blocks.
pub(crate) fn kept_from_others<'f>(facts: &'f Facts<'_>) -> BTreeMap<EventId, Vec<&'f Stuck>> {
    let graph = facts.wait_graph();
    let mut kept: BTreeMap<EventId, Vec<&Stuck>> = BTreeMap::new();
    let test = |stuck: &Stuck| facts.trace().event(stuck.wait.begin).test();
    for stuck in graph.stuck().iter().filter(|stuck| stuck.root == Root::Standstill) {
        // An idle task matters if the holder is not idle: a shutdown may be waiting for the tasks that it has stopped.
        let matters = |holder: &Stuck| {
            !is_idle(facts, stuck.wait.task) || !is_idle(facts, holder.wait.task) && test(holder) == test(stuck)
        };
        for blocker in &stuck.blockers {
            // A holder that waits for a specific task is reported by other detectors.
            let sleeps = |holder: &Stuck| {
                holder.root == Root::Standstill && holder.via.is_none() && holder.wait.on != WaitOn::Poll
            };
            if let Blocker::Holder { acquire, task: Some(holder) } = *blocker
                && graph.of(holder).is_some_and(|holder| sleeps(holder) && matters(holder))
            {
                kept.entry(acquire).or_default().push(stuck);
            }
        }
    }
    kept
}

/// A possible cause of a wait for an unknown partner: the partner may be blocked on one of the locks in `kept`. The
/// first such hold in the process represents them all.
pub(crate) fn missed(facts: &Facts<'_>, kept: &BTreeMap<EventId, Vec<&Stuck>>, wait: &Wait) -> Vec<(Object, EventId)> {
    let process = facts.trace().event(wait.begin).source();
    let first = kept.keys().find(|acquire| facts.trace().event(**acquire).source() == process);
    first.map(|acquire| (Object::Hold(*acquire), wait.begin)).or_else(|| culprit(facts, wait)).into_iter().collect()
}

/// The lock hold that blocks the waiter, if the blocker is a lock holder.
pub(crate) fn hold(blocker: &Blocker) -> Option<Object> {
    match blocker {
        Blocker::Holder { acquire, .. } => Some(Object::Hold(*acquire)),
        Blocker::Handler { .. } | Blocker::Child(_) | Blocker::Poller { .. } => None,
    }
}

/// The critical section that contains the event, used to link findings. It spans all that the task did between two
/// moments at which it held no lock. Returns `None` if the task held no lock at the event.
pub(crate) fn section(facts: &Facts<'_>, event: EventId) -> Option<Object> {
    let task = facts.trace().event(event).task()?;
    let mut at = event;
    let mut began = None;
    // Holds may overlap hand over hand; the section began where none was held.
    while let Some(earliest) = facts.holds().held_by_task_at(task, at).map(|hold| hold.acquire).min() {
        if began == Some(earliest) {
            break;
        }
        (began, at) = (Some(earliest), earliest);
    }
    began.map(Object::Section)
}

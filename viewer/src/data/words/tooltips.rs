//! Generates the tooltip of a block on the timeline. It gives a title, the duration
//! and, for a lock, the tasks that held it and waited for it.

use peerscope_detect::describe::in_term;
use peerscope_detect::facts::{Blocker, Certainty, Facts, Hold, Mode, Outlook, Root, Stuck, Wait, WaitOn};
use peerscope_trace::model::{Ending, EventId, LockId, TaskId, Trace};
use peerscope_trace::value::Term;
use peerscope_trace::vocabulary::Kind;

use super::event_text;
use super::labels::{UNKNOWN_ROLE, block_labels, lock_of_block, role_word, share, waits_for, waits_for_any};
use super::messages::{handling_lines, rpc_fate};
use super::names::{self, author, enumerate};
use super::{duration, things};
use crate::data::lane::{Block, Lane, Look, Subject};
use crate::data::lanes::known::{Known, release_behind, stops_early};
use crate::time::axis::Times;

/// How many names are listed before the rest are only counted.
pub(super) const MAX_NAMED: usize = 4;
/// How many later holds are searched for a hold's waiters, which usually acquire the lock soon after it.
const MAX_LOOK_AHEAD: usize = 2_000;
/// The maximum number of waits that are described in one chain.
const MAX_CHAIN: usize = 6;

/// Returns the lines of a block's tooltip. The first is the title. Another gives the duration, or states that the block
/// never ended. The rest name holders, waiters, or what is being waited for.
pub fn block_tooltip(facts: &Facts<'_>, times: Times<'_>, lane: &Lane, block: Block) -> Vec<String> {
    let trace = facts.trace();
    match block.look {
        _ if let Some([title, ..]) = lane.stored_labels(block) => {
            let length = duration(times.end(block.end).saturating_sub(times.at(block.begin)).max(0));
            let rule = (lane.subject == Subject::Leaders).then(|| lane.about.clone());
            [title.clone(), format!("lasted {length}")].into_iter().chain(rule).collect()
        }
        Look::Follower | Look::Candidate | Look::Leader | Look::PreCandidate | Look::Learner | Look::OtherRole => {
            let word = role_word(trace.event(block.begin), block.look);
            let term = lane.term(trace, block);
            role_tooltip(facts, times, &word, term, (block.begin, block.end), ends_at_gap(facts, term, block))
        }
        Look::Alive => match (lane.subject, trace.event(block.begin).task()) {
            (_, Some(task)) | (Subject::Tasks(task), None) => task_tooltip(facts, times, task),
            _ => titled(facts, times, lane, block),
        },
        Look::WaitsForLock | Look::WaitsForReply | Look::WaitsForTask | Look::Sleeps | Look::WaitsForOther => {
            match facts.waits().began_at(block.begin) {
                Some(wait) => wait_tooltip(facts, times, &wait),
                None => titled(facts, times, lane, block),
            }
        }
        Look::Held | Look::HeldContended | Look::HeldShared => match hold_of_block(facts, lane, block) {
            Some(hold) => hold_tooltip(facts, times, &hold),
            None => titled(facts, times, lane, block),
        },
        Look::HeldByTwo => clash_tooltip(facts, times, lane, block),
        Look::Queue => queue_tooltip(facts, times, lane, block),
        Look::Stored | Look::WaitToSend | Look::WaitToReceive => things::channel_tooltip(facts, times, block),
        Look::Value => things::value_tooltip(facts, times, block),
        Look::Operation | Look::OperationUnclear => things::operation_tooltip(facts, times, block),
        _ if block.end == Some(block.begin) => {
            let mut lines = vec![event_text(facts, block.begin), author(trace, block.begin)];
            lines.extend(trace.event(block.begin).src().map(names::name));
            lines
        }
        _ => titled(facts, times, lane, block),
    }
}

fn titled(facts: &Facts<'_>, times: Times<'_>, lane: &Lane, block: Block) -> Vec<String> {
    let title = block_labels(facts, lane, block).into_iter().next();
    vec![title.unwrap_or_else(|| event_text(facts, block.begin)), lasted(facts, times, block.begin, block.end)]
}

/// Describes a duration, such as "lasted 1.2 ms", or states that the interval is still open when the trace ends.
pub(super) fn lasted(facts: &Facts<'_>, times: Times<'_>, begin: EventId, end: Option<EventId>) -> String {
    let length = duration(times.end_of(begin, end).saturating_sub(times.at(begin)).max(0));
    if let Some(ending) = ending(facts, begin, end) {
        let at_least = if ending.is_exact { "" } else { "at least " };
        return format!("lasted {at_least}{length}: its process {}", ending.in_words());
    }
    match end {
        Some(end) if end == begin => "instantaneous".into(),
        Some(_) => format!("lasted {length}"),
        None if stops_early(facts.problems()) => {
            format!("unfinished when the trace stops, {length} later; the trace is incomplete")
        }
        None if may_last(facts.trace().event(begin).kind()) => format!("until the trace ends, {length} later"),
        None => format!("never ended: still in progress when the trace ends, {length} later"),
    }
}

/// The end of the process that cuts short what began at `begin`.
fn ending(facts: &Facts<'_>, begin: EventId, end: Option<EventId>) -> Option<Ending> {
    let trace = facts.trace();
    // A peer that has stopped stays down after its process has ended.
    if trace.event(begin).kind() == Some(Kind::PeerStop) { None } else { trace.endings().cutting(trace, begin, end) }
}

/// Whether an event of this kind begins something that can normally outlast the trace, such as a role or a task.
fn may_last(kind: Option<Kind>) -> bool {
    matches!(
        kind,
        Some(Kind::Role | Kind::TermChange | Kind::PeerStart | Kind::PeerStop | Kind::TaskSpawn | Kind::TaskBegin)
    )
}

/// Describes an interval that is known only up to `last`: "known for 1.2 ms; then events are missing".
fn known_for(times: Times<'_>, begin: EventId, last: EventId) -> String {
    match times.at(last).saturating_sub(times.at(begin)) {
        ..=0 => "duration unknown: events are missing after its start".into(),
        known => format!("known for {}; then events are missing", duration(known)),
    }
}

/// Whether a role block ends only because events are missing, rather than at an event that ends the role.
fn ends_at_gap(facts: &Facts<'_>, term: Option<Term>, block: Block) -> bool {
    let Some(end) = block.end.map(|end| facts.trace().event(end)) else { return false };
    let ends =
        matches!(end.kind(), Some(Kind::Role | Kind::TermChange | Kind::PeerStart | Kind::PeerStop | Kind::Lost));
    let is_same = end.id() == block.begin || (!ends && (term.is_none() || end.term().is_none() || end.term() == term));
    is_same && Known::new(facts).may_lack(facts.trace().event(block.begin))
}

fn at_source(trace: &Trace, what: &str, event: EventId) -> Option<String> {
    Some(format!("{what} at {}", names::name(trace.event(event).src()?)))
}

/// Describes a role: its term, and how it began and ended. If `ends_at_gap`, `end` is only its last known event.
fn role_tooltip(
    facts: &Facts<'_>,
    times: Times<'_>,
    word: &str,
    term: Option<Term>,
    (begin, end): (EventId, Option<EventId>),
    ends_at_gap: bool,
) -> Vec<String> {
    let trace = facts.trace();
    let event = trace.event(begin);
    let who = event.peer().map_or_else(|| "a peer".into(), |peer| names::peer(trace, peer));
    let term = in_term(term);
    let is = if word == UNKNOWN_ROLE { format!("the role of {who} is not known") } else { format!("{who} is {word}") };
    let mut lines = vec![format!("{is}{term}")];
    if let Some(last) = end.filter(|_| ends_at_gap) {
        lines.push(known_for(times, begin, last));
        lines.push(format!("began: {}", event_text(facts, begin)));
        lines.push(format!("last known: {}", event_text(facts, last)));
    } else {
        lines.push(lasted(facts, times, begin, end));
        lines.push(format!("began: {}", event_text(facts, begin)));
        if ending(facts, begin, end).is_none() {
            lines.extend(end.map(|end| format!("ended: {}", event_text(facts, end))));
        }
    }
    lines.extend(at_source(trace, "recorded", begin));
    lines
}

fn task_tooltip(facts: &Facts<'_>, times: Times<'_>, id: TaskId) -> Vec<String> {
    let trace = facts.trace();
    let task = trace.lifetime(id);
    let of = task.peer.map_or_else(String::new, |peer| format!(" of {}", names::peer(trace, peer)));
    let mut lines = vec![format!("{}{of}", names::task(trace, id))];
    let events = trace.task_events(id);
    if let Some(first) = task.begin.or(events.first()) {
        let last = events.last().filter(|_| task.end.is_none() && Known::new(facts).may_lack(trace.event(first)));
        let lasted = last.map_or_else(|| lasted(facts, times, first, task.end), |last| known_for(times, first, last));
        lines.push(format!("{lasted}, {}", names::count(events.len(), "event")));
    }
    lines.extend(task.spawn.map(|spawn| {
        let src = trace.event(spawn).src().map_or_else(String::new, |src| format!(" at {}", names::name(src)));
        format!("spawned by {}{src}", author(trace, spawn))
    }));
    lines.extend(task.end.map(|end| event_text(facts, end)));
    if task.daemon {
        lines.push("a daemon: it may outlive other tasks".into());
    }
    lines
}

/// The hold that `block` shows, even if the block covers only part of it.
fn hold_of_block(facts: &Facts<'_>, lane: &Lane, block: Block) -> Option<Hold> {
    if let Some(hold) = facts.holds().began_at(block.begin) {
        return Some(hold);
    }
    let lock = lock_of_block(facts, lane, block)?;
    facts.holds().holders_at(lock, block.begin).next()
}

/// Describes a hold: its holder, its duration, its waiters, and where the lock was acquired and released.
fn hold_tooltip(facts: &Facts<'_>, times: Times<'_>, hold: &Hold) -> Vec<String> {
    let trace = facts.trace();
    let hold = &Known::new(facts).hold(trace, *hold);
    let holder = author(trace, hold.acquire);
    let how = match hold.mode {
        Mode::Exclusive => "",
        Mode::Shared => " for reading",
        Mode::Upgradable => " for upgradable reading",
    };
    let mut lines = vec![format!("{} held{how} by {holder}", names::lock(facts, hold.lock))];
    lines.push(match hold.lost {
        Some(lost) => known_for(times, hold.acquire, lost),
        None => lasted(facts, times, hold.acquire, hold.release),
    });
    lines.extend(waiters(facts, hold));
    if let (None, Some(task)) = (hold.release, hold.task) {
        lines.extend(chain_of(facts, task).map(|chain| format!("its holder {chain}")));
    }
    lines.extend(at_source(trace, "acquired", hold.acquire));
    match hold.release {
        Some(end) if trace.event(end).kind() == Some(Kind::LockAcquire) => lines.extend(overtaken(facts, hold, end)),
        Some(release) => lines.extend(released(trace, hold, release)),
        None => {}
    }
    lines
}

/// Describes a period in which several tasks hold an exclusive lock at once.
fn clash_tooltip(facts: &Facts<'_>, times: Times<'_>, lane: &Lane, block: Block) -> Vec<String> {
    /// How many earlier holds are searched, and how many holders are described in full.
    const MAX_HOLDS: usize = 1_000;
    const MAX_DESCRIBED: usize = 2;
    let trace = facts.trace();
    let Some(lock) = lock_of_block(facts, lane, block) else { return titled(facts, times, lane, block) };
    let before = facts.holds().of_lock(lock).rev().filter(|hold| hold.acquire <= block.begin).take(MAX_HOLDS);
    let has_it = |hold: &Hold| release_behind(trace, hold).or(hold.release).is_none_or(|release| release > block.begin);
    let mut holds: Vec<Hold> = before.filter(has_it).collect();
    holds.reverse();
    let names: Vec<String> = holds.iter().map(|hold| author(trace, hold.acquire)).collect();
    let mut lines = vec![
        format!("{} is held by {} at once", names::lock(facts, lock), enumerate(&names, MAX_NAMED)),
        lasted(facts, times, block.begin, block.end),
    ];
    for hold in holds.iter().take(MAX_DESCRIBED) {
        lines.extend(hold_tooltip(facts, times, hold));
    }
    lines
}

fn released(trace: &Trace, hold: &Hold, release: EventId) -> Option<String> {
    // A Rust guard cannot know the line at which it is dropped, so its release repeats the line of the acquisition.
    let has_own_line = trace.event(release).src() != trace.event(hold.acquire).src();
    let line = if has_own_line { at_source(trace, "released", release) } else { None };
    if trace.event(release).task() == hold.task {
        return line;
    }
    Some(format!("{} by {}", line.as_deref().unwrap_or("released"), author(trace, release)))
}

/// Describes a hold whose end is inferred from `grant`, at which another task acquired the lock.
fn overtaken(facts: &Facts<'_>, hold: &Hold, grant: EventId) -> Vec<String> {
    let trace = facts.trace();
    let mut lines = vec![format!("released no later than when {} acquired the lock", author(trace, grant))];
    if let Some(release) = release_behind(trace, hold) {
        let src = trace.event(release).src().map_or_else(String::new, |src| format!(" at {}", names::name(src)));
        lines.push(format!("its release is recorded later (#{}{src}): two tasks held the lock at once", release.0));
    }
    lines
}

/// Returns the tasks that waited for the lock during `hold`, the earliest first, and whether these are all. They either
/// acquired it later, or are still waiting when the trace ends.
pub(super) fn waiting_during(facts: &Facts<'_>, hold: &Hold) -> (Vec<TaskId>, bool) {
    let mut waiting: Vec<(TaskId, EventId)> = Vec::new();
    let over = |event: EventId| hold.release.is_some_and(|release| event > release);
    let later = facts.holds().after(hold.acquire);
    // If the hold outlasts the searched range, some waiters may have been missed.
    let last = later.get(MAX_LOOK_AHEAD).filter(|last| !over(last.acquire));
    for other in later.take(MAX_LOOK_AHEAD).filter(|other| other.lock == hold.lock) {
        if let (Some(wait), Some(task)) = (other.wait, other.task)
            && !over(wait)
        {
            waiting.push((task, wait));
        }
    }
    let stuck = facts.wait_graph().stuck().iter().map(|stuck| &stuck.wait);
    waiting.extend(
        stuck
            .filter(|wait| wait.on == WaitOn::Lock(hold.lock) && !over(wait.begin))
            .map(|wait| (wait.task, wait.begin)),
    );
    waiting.sort_unstable();
    waiting.dedup_by_key(|(task, _)| *task);
    waiting.sort_unstable_by_key(|(_, since)| *since);
    (waiting.into_iter().map(|(task, _)| task).collect(), last.is_none())
}

fn waiters(facts: &Facts<'_>, hold: &Hold) -> Option<String> {
    let (waiting, is_complete) = waiting_during(facts, hold);
    // Look up names only for the tasks that are listed.
    let mut names: Vec<_> = waiting.iter().take(MAX_NAMED).map(|task| names::task_with_peer(facts, *task)).collect();
    names.resize(waiting.len(), String::new());
    let more = if is_complete { "" } else { ", and possibly others later" };
    (!names.is_empty()).then(|| format!("contended by {}{more}", enumerate(&names, MAX_NAMED)))
}

fn queue_tooltip(facts: &Facts<'_>, times: Times<'_>, lane: &Lane, block: Block) -> Vec<String> {
    let trace = facts.trace();
    let Some(lock) = lock_of_block(facts, lane, block) else { return titled(facts, times, lane, block) };
    let tasks = if block.depth == 1 { "1 task waits" } else { &format!("{} tasks wait", block.depth) };
    // A lock wait normally ends at an event on that lock. Any other end may be just the waiter's last known event.
    let is_other = |end: &EventId| names::lock_of(trace.event(*end)) != Some(lock);
    let last = block.end.filter(|end| is_other(end) && Known::new(facts).may_lack(trace.event(*end)));
    let lasted =
        last.map_or_else(|| lasted(facts, times, block.begin, block.end), |last| known_for(times, block.begin, last));
    let mut lines = vec![format!("{tasks} for {}", names::lock(facts, lock)), lasted];
    let stuck = facts.wait_graph().stuck().iter().filter(|stuck| stuck.wait.on == WaitOn::Lock(lock));
    let ever: Vec<_> = stuck.take(64).map(|stuck| names::task_with_peer(facts, stuck.wait.task)).collect();
    lines.extend(held_by(facts, times, lock, block.begin, None));
    if block.end.is_none() && !ever.is_empty() {
        let what = if ending(facts, block.begin, None).is_some() { "process" } else { "trace" };
        lines.push(format!("until the {what} ends: {}", enumerate(&ever, MAX_NAMED)));
    }
    lines
}

/// Describes which tasks held the lock right after `event`, and for how long they had held it.
fn held_by(facts: &Facts<'_>, times: Times<'_>, lock: LockId, event: EventId, waits: Option<TaskId>) -> Option<String> {
    let trace = facts.trace();
    let holds: Vec<_> = facts.holds().holders_at(lock, event).take(64).collect();
    let first = holds.last()?;
    let since = duration(times.at(event).saturating_sub(times.at(first.acquire)).max(0));
    let own = |hold: &Hold| waits.is_some() && hold.task == waits;
    let names: Vec<_> = holds
        .iter()
        .map(|hold| if own(hold) { "the same task".to_owned() } else { author(trace, hold.acquire) })
        .collect();
    Some(format!("held then by {}, for {since} already", enumerate(&names, MAX_NAMED)))
}

/// Returns a line for each task that held the lock during `wait`, the longest first.
fn holders_during(facts: &Facts<'_>, times: Times<'_>, lock: LockId, wait: &Wait) -> Vec<String> {
    /// How many lines fit in a tooltip.
    const MOST: usize = 12;
    let holders = facts.holders_on_clock(wait, &|event| u64::try_from(times.at(event)).unwrap_or(0));
    // Of a single hold, it matters more how long it had lasted before the wait.
    if holders.sole().is_some_and(|only| only.hold.covers(wait.begin)) {
        return Vec::from_iter(held_by(facts, times, lock, wait.begin, Some(wait.task)));
    }
    let free = holders.free_ns.map(|ns| format!("free for {}", duration(i64::try_from(ns).unwrap_or(i64::MAX))));
    let mut lines = Vec::from_iter(free);
    for holder in holders.all.iter().take(MOST) {
        let acquire = facts.trace().event(holder.hold.acquire);
        let place = acquire.src().map_or_else(String::new, |src| format!(", from {}", names::name(src)));
        lines.push(format!("held by {} for {}{place}", author(facts.trace(), acquire.id()), share(holder)));
    }
    if holders.all.len() > MOST {
        lines.push(format!("and by {}", names::count(holders.all.len() - MOST, "more task")));
    }
    lines
}

/// Describes a wait: its target, the holders of its lock, and the chain of waits if it never ended.
fn wait_tooltip(facts: &Facts<'_>, times: Times<'_>, wait: &Wait) -> Vec<String> {
    let trace = facts.trace();
    let mut lines = vec![format!("{} {}", author(trace, wait.begin), waits_for_any(facts, wait))];
    let wait = &Known::new(facts).wait(trace, *wait);
    lines.push(match wait.lost {
        Some(lost) => known_for(times, wait.begin, lost),
        None => lasted(facts, times, wait.begin, wait.end),
    });
    if let WaitOn::Lock(lock) = wait.on {
        lines.extend(holders_during(facts, times, lock, wait));
    }
    if let WaitOn::Rpc(rpc) = wait.on {
        // Skip the RPC's duration, which equals the wait's duration above.
        lines.push(rpc_fate(facts, rpc));
        lines.extend(handling_lines(facts, times, rpc));
    }
    if wait.is_open() {
        lines.extend(chain_of(facts, wait.task));
        match facts.certainty(wait) {
            Certainty::Certain => {}
            Certainty::Likely => lines.push("probably a wait: the task records nothing after the call".into()),
            Certainty::Doubtful => {
                lines.push("possibly not a wait: other calls from this line did not block".into());
            }
        }
    } else {
        let ended = if wait.lost.is_some() { "ended at the latest" } else { "ended" };
        lines.extend(wait.end.map(|end| format!("{ended}: {}", event_text(facts, end))));
    }
    lines.extend(at_source(trace, "started", wait.begin));
    lines
}

/// "waits for A, held by task 2, which waits for …": the chain of waits from `task` to its root, if it never ends.
pub(super) fn chain_of(facts: &Facts<'_>, task: TaskId) -> Option<String> {
    let chain = facts.wait_graph().chain(task);
    let first = chain.first()?;
    let mut text = String::new();
    for (place, stuck) in chain.iter().take(MAX_CHAIN).enumerate() {
        if place > 0 {
            text.push_str(", which ");
        }
        text.push_str(&waits_for(facts, stuck.wait.on));
        text.push_str(&via(facts, stuck));
    }
    if chain.len() > MAX_CHAIN {
        text.push_str(&format!(", and so on over {} more", chain.len() - MAX_CHAIN));
    }
    let outlook = facts.outlook(facts.wait_graph(), task);
    text.push_str(&root(facts, first.root, outlook == Outlook::Hung));
    match outlook {
        Outlook::Uncertain(doubt) => text.push_str(&format!(" (unconfirmed: {doubt})")),
        Outlook::Idle => text.push_str(" (not counted as hung)"),
        _ => {}
    }
    Some(text)
}

/// Names the task that blocks a wait: ", held by task 2 of peer 0".
fn via(facts: &Facts<'_>, stuck: &Stuck) -> String {
    let trace = facts.trace();
    match stuck.via.or(stuck.blockers.first().copied()) {
        Some(Blocker::Holder { task: Some(task), .. }) if task == stuck.wait.task => ", which it already holds".into(),
        Some(Blocker::Holder { acquire, .. }) => format!(", held by {}", author(trace, acquire)),
        Some(Blocker::Handler { recv, .. }) => format!(", handled by {}", author(trace, recv)),
        Some(Blocker::Poller { wait, .. }) => format!(", on the thread that is blocked by {}", author(trace, wait)),
        Some(Blocker::Child(_)) | None => String::new(),
    }
}

/// Describes the root of a chain of waits.
fn root(facts: &Facts<'_>, root: Root, is_hung: bool) -> String {
    let trace = facts.trace();
    match root {
        Root::Cycle(number) => match facts.wait_graph().cycles().get(number).map_or(0, |cycle| cycle.steps.len()) {
            0 | 1 => String::new(),
            several if !is_hung => format!(": a cycle of {several} tasks"),
            several => format!(": a deadlock cycle of {several} tasks"),
        },
        Root::HolderEnded { task, .. } => {
            format!(", which ended without releasing it ({})", names::task(trace, task))
        }
        Root::Standstill => "; no recorded task can end the wait".into(),
        Root::Forsaken(task) => format!("; no waker is left for {}", names::task(trace, task)),
        Root::Running(task) if is_hung => format!("; {} is blocked in untracked code", names::task(trace, task)),
        Root::Running(task) => {
            format!("; {} is running, or blocked in untracked code", names::task(trace, task))
        }
        Root::Sleeping(task) => format!("; {} is waiting for a timer", names::task(trace, task)),
        Root::NotHandled(_) => "; the request was never received".into(),
        Root::Unknown => "; the trace does not record which task could end the wait".into(),
    }
}

//! Generates the short labels that the timeline draws inside blocks and next to event marks. Each label comes in
//! several lengths, and the longest that fits is drawn.
//!
//! The longest label of a mark is the analyzer's phrase for its event. Only the abbreviations, and the words for a span of
//! time such as a wait, are the viewer's own.

use peerscope_detect::facts::{Facts, Hold, Holder, Wait, WaitOn};
use peerscope_trace::model::{Event, LockId, TaskId};
use peerscope_trace::value::{Id, Term};
use peerscope_trace::vocabulary::{Body, PeerStop};

use super::names::{self, lock_of, name, safe};
use super::tooltips::waiting_during;
use super::{duration, things};
use super::{event_text, fault};
use crate::data::lane::{Block, Lane, Look, Subject};

/// The maximum length of a label, in characters.
const MAX_LABEL: usize = 120;

/// The label for a role that the trace does not record.
pub(super) const UNKNOWN_ROLE: &str = "role unknown";

/// Returns the labels of a block, longest first, such as "leader · term 2", "leader t2" and "L2". The first
/// that fits is drawn, so the most important word is dropped last.
pub fn block_labels(facts: &Facts<'_>, lane: &Lane, block: Block) -> Vec<String> {
    let event = facts.trace().event(block.begin);
    let labels = match block.look {
        _ if let Some(stored) = lane.stored_labels(block) => stored.to_vec(),
        Look::Follower | Look::Candidate | Look::Leader | Look::PreCandidate | Look::Learner | Look::OtherRole => {
            role(event, block.look, lane.term(facts.trace(), block))
        }
        Look::Down => {
            let how = event.typed::<PeerStop<'_>>().and_then(|stop| stop.how);
            let long = how.map(|how| format!("stopped ({})", name(how)));
            long.into_iter().chain(["stopped".into(), "down".into()]).collect()
        }
        Look::WaitsForLock | Look::WaitsForReply | Look::WaitsForTask | Look::Sleeps | Look::WaitsForOther => {
            match facts.waits().began_at(block.begin) {
                Some(wait) => wait_labels(facts, &wait),
                None => vec![event_text(facts, block.begin)],
            }
        }
        Look::Held | Look::HeldContended | Look::HeldShared | Look::HeldByTwo => hold(facts, lane, block),
        Look::Queue => vec![tasks_wait(block.depth), block.depth.to_string()],
        Look::Stored => vec![things::values(block.depth), format!("{}{}", block.depth, over(block.depth))],
        Look::WaitToSend | Look::WaitToReceive => vec![things::waits(block), block.depth.to_string()],
        Look::Value => vec![things::value(event)],
        Look::Operation | Look::OperationUnclear => things::operation(facts, block),
        Look::Phase => vec![phase(facts, event)],
        Look::Step => vec![phase(facts, event), event.field::<&str>("name").unwrap_or_default().to_owned()],
        Look::Failed => failed(facts, event, block),
        Look::Fault | Look::Unreliable => match event.body() {
            Body::Fault(body) => {
                vec![fault(body.what, body.peers, body.detail), body.what.map_or_else(|| "fault".into(), name)]
            }
            _ => vec![event_text(facts, block.begin)],
        },
        // The first two have stored labels, and the others none.
        Look::NoLeader | Look::TwoLeaders | Look::Sent | Look::Lost => Vec::new(),
        Look::Missing if matches!(lane.subject, Subject::Channel(_)) => {
            vec!["queue length unknown".into(), "unknown".into(), "?".into()]
        }
        Look::Missing => vec!["events are missing".into(), "missing".into(), "?".into()],
        // The lane's label already names the task.
        Look::Alive => Vec::new(),
        Look::Tasks if block.depth == 1 => vec!["1 task".into()],
        Look::Tasks => vec![format!("{}{} tasks", block.depth, over(block.depth))],
        Look::Polled => vec!["runs".into()],
        Look::Vote
        | Look::Log
        | Look::Term
        | Look::Line
        | Look::ReplyUsed
        | Look::Invariant
        | Look::Read
        | Look::Write
        | Look::Other => point(facts, event),
    };
    let mut labels: Vec<String> = labels.iter().map(|label| safe(label, MAX_LABEL)).collect();
    labels.retain(|label| !label.is_empty());
    labels.dedup();
    labels
}

/// The name of a test phase, or the call of a tester's step.
fn phase(facts: &Facts<'_>, event: Event<'_>) -> String {
    match event.body() {
        Body::TestPhase(body) => body.name.unwrap_or("phase").to_owned(),
        Body::SpanEnter(body) => event.field("call").or(body.name).unwrap_or("step").to_owned(),
        Body::TestBegin(body) => body.name.unwrap_or("test").to_owned(),
        _ => event_text(facts, event.id()),
    }
}

/// The labels for a failed test's last phase or end event, including the reason if one was recorded.
fn failed(facts: &Facts<'_>, event: Event<'_>, block: Block) -> Vec<String> {
    let end = block.end.map_or(event, |end| facts.trace().event(end));
    let why = match end.body() {
        Body::TestEnd(body) => body.why,
        _ => None,
    };
    let failed = why.map_or_else(|| "failed".into(), |why| format!("failed: {why}"));
    if end.id() == event.id() {
        return vec![failed, "failed".into()];
    }
    let phase = phase(facts, event);
    vec![format!("{phase} · {failed}"), failed, format!("{phase} · failed"), "failed".into()]
}

/// "2 tasks wait". Without the noun, the number would read as that of a task.
pub(super) fn tasks_wait(depth: u8) -> String {
    if depth == 1 { "1 task waits".into() } else { format!("{depth}{} tasks wait", over(depth)) }
}

/// Returns "+" for a depth that has saturated at 255.
pub(super) fn over(depth: u8) -> &'static str {
    if depth == u8::MAX { "+" } else { "" }
}

fn role(event: Event<'_>, look: Look, term: Option<Term>) -> Vec<String> {
    let word = role_word(event, look);
    let is_unknown = word == UNKNOWN_ROLE;
    match term {
        Some(term) if is_unknown => vec![format!("{word} · term {term}"), word],
        // Most blocks are those of followers, and a label on each would hide the elections.
        Some(term) if look == Look::Follower => vec![format!("{word} · term {term}")],
        Some(term) => {
            let initial = match look {
                Look::Leader => "L",
                Look::Candidate => "C",
                _ => "t",
            };
            vec![format!("{word} · term {term}"), format!("{word} t{term}"), format!("{initial}{term}")]
        }
        None => vec![word],
    }
}

/// The role's name.
pub(super) fn role_word(event: Event<'_>, look: Look) -> String {
    match look {
        Look::Follower => "follower".into(),
        Look::Candidate => "candidate".into(),
        Look::Leader => "leader".into(),
        Look::PreCandidate => "pre-candidate".into(),
        Look::Learner => "learner".into(),
        _ => match event.body() {
            Body::Role(body) => body.role.map_or_else(|| UNKNOWN_ROLE.into(), name),
            _ => UNKNOWN_ROLE.into(),
        },
    }
}

fn wait_labels(facts: &Facts<'_>, wait: &Wait) -> Vec<String> {
    let trace = facts.trace();
    let what = waits_for_any(facts, wait);
    match wait.on {
        WaitOn::Lock(lock) => {
            let mut labels = Vec::from_iter(held_by(facts, wait).iter().map(|by| format!("{what}, {by}")));
            labels.extend([what, format!("waits: {}", names::lock(facts, lock)), "waits".into()]);
            labels
        }
        WaitOn::Rpc(rpc) => {
            let (method, rpc) = (names::method(facts, rpc), facts.rpcs().get(rpc));
            let to = rpc.callee.map(|callee| format!("waits for {method} → {}", names::peer(trace, callee)));
            let shorter = [format!("waits for {method}"), format!("waits: {method}"), "waits".into()];
            to.into_iter().chain(shorter).collect()
        }
        WaitOn::Join(child) => {
            vec![what, format!("waits for {}", names::task(trace, child)), "waits".into()]
        }
        WaitOn::Sleep { .. } => vec![what, "sleeps".into()],
        _ => vec![what, "waits".into()],
    }
}

/// Names the holders of the lock during `wait`, the longest first. Returns several wordings, also the longest first.
fn held_by(facts: &Facts<'_>, wait: &Wait) -> Vec<String> {
    /// How many holders a label can name. Its tooltip has more.
    const MOST: usize = 3;
    let trace = facts.trace();
    let holders = facts.holders(wait);
    if holders.longest().is_some_and(|hold| hold.task == Some(wait.task)) {
        return vec!["which it already holds".into()];
    }
    let with_peer = |holder: &Holder| names::author(trace, holder.hold.acquire);
    let brief = |holder: &Holder| holder.hold.task.map_or_else(|| with_peer(holder), |task| names::task(trace, task));
    let with_time = |holder: &Holder| format!("{} for {}", brief(holder), share(holder));
    let mut lists = match holders.all.len() {
        0 => Vec::new(),
        _ if holders.sole().is_some() => vec![holders.list(1, with_peer), holders.list(1, brief)],
        _ => vec![holders.list(MOST, with_time), holders.list(1, with_time), holders.list(1, brief)],
    };
    lists.dedup();
    lists.into_iter().map(|list| format!("held by {list}")).collect()
}

/// The part of a wait that is due to `holder`.
pub(super) fn share(holder: &Holder) -> String {
    duration(i64::try_from(holder.ns).unwrap_or(i64::MAX))
}

/// Describes a wait, including the other cases of its select: "waits to receive from a, or to receive from b".
pub(crate) fn waits_for_any(facts: &Facts<'_>, wait: &Wait) -> String {
    const MOST_CASES: usize = 4;
    let later = facts.trace().task_events(wait.task).after(wait.begin);
    // The cases of a select begin consecutively and end together.
    let cases = later.iter().map_while(|event| facts.waits().began_at(event));
    let mut cases: Vec<Wait> =
        cases.take_while(|case| case.end == wait.end && case.lost == wait.lost).take(MOST_CASES + 1).collect();
    let many = cases.len() > MOST_CASES;
    cases.truncate(MOST_CASES);
    let mut words = waits_for(facts, wait.on);
    for case in cases {
        words.push_str(&format!(", or {}", awaited(facts, case.on)));
    }
    if many { format!("{words}, or more") } else { words }
}

/// Describes the target of a wait: "waits for Mutex<State> (1)", "sleeps 10 ms".
pub(super) fn waits_for(facts: &Facts<'_>, on: WaitOn) -> String {
    let awaited = awaited(facts, on);
    if matches!(on, WaitOn::Sleep { .. }) { awaited } else { format!("waits {awaited}") }
}

/// The same without the word "waits".
fn awaited(facts: &Facts<'_>, on: WaitOn) -> String {
    let (trace, tables) = (facts.trace(), facts.trace().tables());
    match on {
        WaitOn::Lock(lock) => format!("for {}", names::lock(facts, lock)),
        WaitOn::Join(child) => format!("to join {}", names::task_with_peer(facts, child)),
        WaitOn::Rpc(rpc) => {
            let callee = facts.rpcs().get(rpc).callee;
            let of = callee.map_or_else(String::new, |callee| format!(" of {}", names::peer(trace, callee)));
            format!("for the reply{of} to {}", names::method(facts, rpc))
        }
        WaitOn::Sleep { for_ns: Some(ns) } => format!("sleeps {}", duration(i64::try_from(ns).unwrap_or(i64::MAX))),
        WaitOn::Sleep { for_ns: None } => "sleeps".into(),
        WaitOn::Condition(id) => {
            // The Rust simulator names a wait after the function that blocks, such as `scope()`.
            match names::object("condition", facts.trace(), id) {
                function if function.ends_with("()") => format!("in {function}"),
                condition => format!("for a notification on {condition}"),
            }
        }
        WaitOn::Channel { channel, sends: true } => {
            format!("to send on {}", names::object("channel", facts.trace(), channel))
        }
        WaitOn::Channel { channel, .. } => {
            format!("to receive from {}", names::object("channel", facts.trace(), channel))
        }
        WaitOn::Group(id) => format!("for {}", names::object("group", facts.trace(), id)),
        WaitOn::Semaphore(id) => format!("for permits of {}", names::object("semaphore", facts.trace(), id)),
        WaitOn::Timer(id) => format!("for {}", names::thing("timer", &tables.timers, id)),
        WaitOn::Poll => "to be polled".into(),
    }
}

fn hold(facts: &Facts<'_>, lane: &Lane, block: Block) -> Vec<String> {
    let Some(lock) = lock_of_block(facts, lane, block) else { return vec!["held".into()] };
    if !matches!(lane.subject, Subject::Lock(_) | Subject::Role(_)) {
        return vec![names::lock(facts, lock), names::object("lock", facts.trace(), lock)];
    }
    if block.depth > 1 {
        let who = if block.look == Look::HeldShared { "readers" } else { "holders" };
        return vec![format!("{}{} {who}", block.depth, over(block.depth)), block.depth.to_string()];
    }
    let hold = facts.holds().began_at(block.begin).or_else(|| facts.holds().holders_at(lock, block.begin).next());
    let Some((hold, holder)) = hold.and_then(|hold| Some((hold, hold.task?))) else { return vec!["held".into()] };
    let mut labels = holder_labels(facts, lock, holder);
    // The strip below a role has all the peer's locks.
    if matches!(lane.subject, Subject::Role(_)) {
        labels.insert(0, format!("{} holds {}", labels[0], names::lock(facts, lock)));
    }
    if block.look == Look::HeldContended {
        labels.splice(0..0, with_waiters(facts, &hold, &labels[0], &names::task(facts.trace(), holder)));
    }
    labels
}

/// Adds the tasks that wait during `hold` to its `long` and its `short` label.
fn with_waiters(facts: &Facts<'_>, hold: &Hold, long: &str, short: &str) -> Vec<String> {
    let (waiting, is_complete) = waiting_during(facts, hold);
    let Some(first) = waiting.first().map(|task| names::task(facts.trace(), *task)) else { return Vec::new() };
    let (named, counted) = match waiting.len() {
        _ if !is_complete => (format!("{first} and others wait"), "others wait".to_owned()),
        1 => (format!("{first} waits"), "1 task waits".to_owned()),
        count => (format!("{first} and {} more wait", count - 1), format!("{count} tasks wait")),
    };
    vec![format!("{long} · {named}"), format!("{short} · {named}"), format!("{short} · {counted}")]
}

fn holder_labels(facts: &Facts<'_>, lock: LockId, holder: TaskId) -> Vec<String> {
    let trace = facts.trace();
    let mut labels = vec![names::task(trace, holder), names::short_task(trace, holder)];
    // The lane of a lock is under the heading of its owner, which says whose task it is.
    if facts.peer_of_task(holder) != facts.holds().owner(lock) {
        labels.insert(0, names::task_with_peer(facts, holder));
    }
    labels
}

/// Returns the lock of a hold, wait or queue block. A hold may be split into several blocks where other tasks start or
/// stop waiting. Such a block begins with another task's event on the same lock.
pub(super) fn lock_of_block(facts: &Facts<'_>, lane: &Lane, block: Block) -> Option<LockId> {
    let own =
        facts.holds().began_at(block.begin).map(|hold| hold.lock).or_else(|| lock_of(facts.trace().event(block.begin)));
    match lane.subject {
        Subject::Lock(first) => own.or(Some(first)),
        _ => own,
    }
}

/// The labels next to the mark of a single event, such as "vote → 1", "commit 5" or a log message.
fn point(facts: &Facts<'_>, event: Event<'_>) -> Vec<String> {
    let id = |id: Option<Id<'_>>| id.map_or_else(|| "?".into(), |id| name(&id.to_string()));
    let short = match event.body() {
        Body::Vote(body) => format!("vote → {}", id(body.candidate)),
        Body::TermChange(_) => match event.term() {
            Some(term) => format!("term {term}"),
            None => "term".into(),
        },
        Body::Commit(body) => match body.index {
            Some(index) => format!("commit {index}"),
            None => "commit".into(),
        },
        Body::Apply(body) => match body.index {
            Some(index) => format!("apply {index}"),
            None => "apply".into(),
        },
        Body::LogAppend(body) => match body.first {
            Some(first) => format!("append {first}"),
            None => "append".into(),
        },
        Body::LogTruncate(body) => match body.from {
            Some(from) => format!("truncate from {from}"),
            None => "truncate".into(),
        },
        Body::Snapshot(body) => match body.last_index {
            Some(last) => format!("snapshot {last}"),
            None => "snapshot".into(),
        },
        Body::Persist(_) => "persist".into(),
        Body::PeerStart(_) => "start".into(),
        // Use the names that are customary in Raft implementations.
        Body::Progress(body) => match (body.matched, body.next) {
            (Some(matched), _) => format!("match[{}]={matched}", id(body.of)),
            (None, Some(next)) => format!("next[{}]={next}", id(body.of)),
            (None, None) => "progress".into(),
        },
        Body::Invariant(body) if body.holds == Some(false) => "violated".into(),
        Body::Invariant(_) => "holds".into(),
        Body::ReplyUsed(_) => "reply used".into(),
        Body::VarRead(_) => "read".into(),
        Body::VarWrite(_) => "write".into(),
        Body::Role(_) | Body::Log(_) => return vec![event_text(facts, event.id())],
        _ => name(event.kind_name()),
    };
    vec![event_text(facts, event.id()), short]
}

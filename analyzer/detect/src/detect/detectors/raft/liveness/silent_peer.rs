//! The `silent-peer` detector: explains a Raft test that fails for lack of a leader or of agreement.
//!
//! It reports a leader that sends no heartbeats to a connected follower, or a connected majority that has no leader and
//! starts no election. The finding shows what the task that should have sent the request did last.

use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, PeerId, Trace};
use peerscope_trace::text::duration;
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::{limits, stalls};
use crate::detect::gaps;
use crate::facts::{Facts, Link, PeerStates, STATE_KINDS};
use crate::finding::{Finding, Outcome};
use crate::kinds::Fix;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "silent-peer",
    summary: "a test fails while a leader sends no heartbeats, or no follower starts an election",
    explain: Explain {
        what_it_is: "\
Until a test fails for lack of a leader or of agreement, a leader sends nothing to a connected follower, or a \
majority hears from no leader and starts no election. The finding shows what the sending task did last.",
        why_it_matters: "\
Heartbeats and election timeouts are how Raft recovers. A lost request can take seconds to return, and a loop that \
waits for it sends nothing meanwhile.",
        example: "\
  for rf.isLeader() {
      rf.sendHeartbeat(peer)   // blocks for seconds while the peer is disconnected
      time.Sleep(interval)
  }",
        how_to_fix: "\
Send heartbeats at a fixed interval, and each request from a task of its own. Keep the election timer running in \
every role but leader, also after a vote, until the peer is killed.",
        trace: include_str!("examples/silent_peer.txt"),
    },
    needs: &[Need::Roles],
    judges_by: &[Kind::RpcSend, Kind::RpcRecv, Kind::Role, Kind::Fault],
    thresholds: &[],
    idle: |facts| {
        if !facts.trace().may_have_field(Kind::RpcSend, "msg_term") {
            return Some("no Raft request is recorded as a call");
        }
        (!gaps::written(facts, &[Kind::Role])).then_some("no peer records a role")
    },
    run,
};

const PHRASES: &[&str] = &["expected one leader", "expected no leader", "reach agreement", "leaders", "no progress"];
/// Three times the labs' heartbeat interval, and three times their election timeout, in ns.
const LEADER_LIMIT: u64 = 400_000_000;
const FOLLOWER_LIMIT: u64 = 3_000_000_000;

/// The events with which a task begins to wait.
const WAITS: &[Kind] = &[
    Kind::RpcSend,
    Kind::Sleep,
    Kind::ChanRecv,
    Kind::ChanSend,
    Kind::CondWait,
    Kind::LockWait,
    Kind::SemWait,
    Kind::TaskJoin,
    Kind::GroupWait,
];

/// A time without the expected request.
#[derive(Clone, Copy)]
struct Silence<'t> {
    since: Event<'t>,
    /// How long the request could have been delivered.
    connected_ns: u64,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let kinds = [STATE_KINDS, &[Kind::RpcSend, Kind::RpcRecv]].concat();
    let failures = limits::failures(facts, PHRASES, &kinds);
    // Partitions do not say which peers can reach each other.
    let is_known = |events: &[Event<'_>]| events.iter().all(|event| event.field("what") != Some("partition"));
    let failures =
        failures.iter().filter(|(failure, events)| is_known(events) && stalls::is_complete(facts, failure.id()));
    let findings = failures.filter_map(|(failure, events)| check(facts, *failure, events));
    Outcome::new(findings.collect(), gaps::missing_parts(facts))
}

fn check<'t>(facts: &Facts<'t>, failure: Event<'t>, events: &[Event<'t>]) -> Option<Finding> {
    let (trace, mut states) = (facts.trace(), PeerStates::new(facts.trace()));
    let cluster = facts.cluster_of(events.iter().find(|event| event.kind() == Some(Kind::Role))?.peer()?);
    // By sender and receiver. A peer's own entry is for its election timer.
    let mut silences: FxHashMap<(PeerId, PeerId), Silence<'t>> = FxHashMap::default();
    let is_up = |states: &PeerStates<'_>, peer| {
        !states.get(peer).is_stopped && matches!(states.get(peer).link, None | Some(Link::Connected))
    };
    let mut counted = events.first()?.ts();
    for &event in events.iter().chain([&failure]) {
        let passed = event.ts().saturating_sub(std::mem::replace(&mut counted, event.ts()));
        for ((from, to), silence) in silences.iter_mut() {
            silence.connected_ns += if is_up(&states, *from) && is_up(&states, *to) { passed } else { 0 };
        }
        states.update(event);
        let Some(peer) = event.peer().filter(|peer| cluster.contains(peer)) else { continue };
        let others = match event.kind() {
            Some(Kind::RpcSend) => Vec::from_iter(event.field("to").and_then(|to| trace.peer_of(event, to))),
            Some(Kind::RpcRecv | Kind::TermChange) => vec![peer],
            Some(Kind::Role | Kind::PeerStart) => cluster.to_vec(),
            _ => continue,
        };
        // A request that cannot arrive does not end a silence.
        let is_lost = |to: &PeerId| event.kind() == Some(Kind::RpcSend) && !is_up(&states, *to);
        let is_silent = |to: &PeerId| silences.get(&(peer, *to)).is_some_and(|it| it.connected_ns >= LEADER_LIMIT);
        let others = Vec::from_iter(others.into_iter().filter(|to| !(is_lost(to) && is_silent(to))));
        silences.extend(others.into_iter().map(|to| ((peer, to), Silence { since: event, connected_ns: 0 })));
    }
    let silent = |from: PeerId, to: PeerId, limit| silences.get(&(from, to)).filter(|it| it.connected_ns >= limit);
    let live = Vec::from_iter(cluster.iter().copied().filter(|peer| is_up(&states, *peer)));
    let (words, mut leaders) = (Words(trace), live.iter().filter(|peer| states.get(**peer).role == Some("leader")));
    if leaders.clone().next().is_some() {
        return leaders.find_map(|&leader| {
            let others = cluster.iter().filter(|peer| **peer != leader);
            let (to, silence) = others.filter_map(|to| Some((*to, silent(leader, *to, LEADER_LIMIT)?))).next()?;
            let length = duration::format(silence.connected_ns);
            let title = format!(
                "{}, a leader, sends nothing to {} for {length} while both are connected",
                words.peer(leader),
                words.peer(to)
            );
            let sender = events.iter().rfind(|it| {
                it.kind() == Some(Kind::RpcSend) && it.peer() == Some(leader) && it.id() <= silence.since.id()
            });
            report(facts, failure, silence.since, sender.map_or(silence.since, |it| *it), LEADER_LIMIT, title)
        });
    }
    let waits: Vec<_> = live.iter().map(|peer| silent(*peer, *peer, FOLLOWER_LIMIT)).collect::<Option<_>>()?;
    let silence = waits.into_iter().min_by_key(|it| it.connected_ns).filter(|_| live.len() * 2 > cluster.len())?;
    // The timer's task is the one that has started elections, on any peer.
    let name = |event: Event<'_>| event.task().map(|task| trace.tasks().name(task));
    let election = events.iter().find(|it| it.kind() == Some(Kind::Role) && it.field("role") == Some("candidate"));
    let timers = trace.events_of(&[Kind::TaskBegin]).take_while(|it| it.id() < failure.id());
    let timer = timers
        .filter(|it| it.peer() == silence.since.peer() && election.is_some_and(|other| name(*other) == name(*it)))
        .last();
    let length = duration::format(silence.connected_ns);
    let title = format!("no election is started by {} in {length} without a leader", words.peers(&live));
    let Some(timer) = timer else {
        let mut finding = limits::error(failure, failure, title);
        finding.fix = Fix::cause_unknown("");
        finding.witness(silence.since.id(), "the silence begins");
        finding.order_witnesses();
        return Some(finding);
    };
    report(facts, failure, silence.since, timer, FOLLOWER_LIMIT, title)
}

/// Shows what the task of `sender` does last. `None` if it is blocked, which other detectors explain.
/// `limit` is the shortest silence that counts, in ns.
fn report(
    facts: &Facts<'_>,
    failure: Event<'_>,
    since: Event<'_>,
    sender: Event<'_>,
    limit: u64,
    title: String,
) -> Option<Finding> {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let last = last_activity(trace, sender, failure)?;
    let task = words.task(last.task()?);
    // A loop is not at fault if it keeps spawning tasks that never begin. A panic may have ended their pool's threads.
    if let Some(spawn) = first_stalled_spawn(trace, last, since, failure, limit) {
        let mut finding = limits::error(failure, failure, title);
        finding.fix = Fix::cause_unknown("");
        if let Some(panic) = last_panic(trace, failure) {
            finding.witness(panic.id(), "a task panics");
        }
        finding.witness(spawn.id(), format!("from here on, {task} spawns tasks that do not begin"));
        finding.witness(since.id(), "the silence begins");
        finding.order_witnesses();
        return Some(finding);
    }
    let idle_ns = failure.ts().saturating_sub(last.ts());
    // A task that is still busy does not explain the silence, and neither does a sleep that has only just begun.
    let is_explained = match last.kind()? {
        Kind::RpcSend | Kind::TaskEnd => true,
        Kind::Sleep => has_woken(facts, last, since, failure) || idle_ns >= limit,
        _ => idle_ns >= LEADER_LIMIT,
    };
    let text = match last.kind()? {
        Kind::RpcSend => format!("{task} waits for the {} reply", last.field::<&str>("method").unwrap_or("RPC")),
        Kind::Sleep if has_woken(facts, last, since, failure) => {
            format!("{task} sleeps here, and sends nothing more")
        }
        Kind::Sleep => format!("{task} is asleep when the test fails"),
        Kind::TaskEnd => format!("{task} ends"),
        Kind::LockWait | Kind::ChanSend => return None,
        _ if !is_explained => format!("{task} is still running, and sends nothing"),
        _ => format!("{task} gets no further than this"),
    };
    let (shown, text, is_explained) = match long_wait(trace, last, since, failure, limit) {
        Some((wait, ns)) => (wait, format!("{task} waits here for {}", duration::format(ns)), true),
        None => (last, text, is_explained),
    };
    let mut finding = limits::error(failure, shown, title);
    if !is_explained {
        finding.fix = Fix::cause_unknown("");
    } else if shown.kind() == Some(Kind::RpcSend) {
        finding.fix = "wait for each reply in a task of its own: a lost request can take seconds to return".into();
    }
    finding.witness(shown.id(), text);
    finding.witness(since.id(), "the silence begins");
    finding.order_witnesses();
    Some(finding)
}

/// The spawn in the silence from which no child of a sleeping task has begun, if they have had `limit` ns to do so.
fn first_stalled_spawn<'t>(
    trace: &'t Trace,
    last: Event<'_>,
    since: Event<'_>,
    failure: Event<'_>,
    limit: u64,
) -> Option<Event<'t>> {
    if last.kind() != Some(Kind::Sleep) {
        return None;
    }
    let earlier = trace.task_events(last.task()?).before(last.id()).iter().rev().map(|id| trace.event(id));
    let spawns = earlier.take_while(|it| it.id() > since.id()).filter(|it| it.kind() == Some(Kind::TaskSpawn));
    let is_stalled = |spawn: &Event<'_>| {
        let child = spawn.field("child").and_then(|child| trace.task_of(*spawn, child));
        child.is_some_and(|child| trace.task_events(child).before(failure.id()).iter().next().is_none())
    };
    let first = spawns.take_while(is_stalled).last()?;
    (failure.ts().saturating_sub(first.ts()) >= limit).then_some(first)
}

/// The last panic of a peer's task before the failure. It reads the log, because the facts omit those of killed peers.
fn last_panic<'t>(trace: &'t Trace, failure: Event<'_>) -> Option<Event<'t>> {
    let logs = trace.events_of(&[Kind::Log]).take_while(|it| it.id() < failure.id());
    let panics = logs.filter(|it| it.topic() == Some(PANIC_TOPIC) && it.source() == failure.source());
    let of_test = panics.filter(|it| it.test().is_none() || it.test() == failure.test());
    of_test.filter(|it| it.peer().is_some() && it.task() != failure.task()).last()
}

/// Whether the task has woken from the sleep at this line during the silence.
fn has_woken(facts: &Facts<'_>, sleep: Event<'_>, since: Event<'_>, failure: Event<'_>) -> bool {
    let Some(task) = sleep.task() else { return false };
    let trace = facts.trace();
    let is_due = sleep.field::<u64>("for").is_some_and(|ns| sleep.ts().saturating_add(ns) < failure.ts());
    // Where the end of a sleep is recorded, one without it has not ended, even if it is due.
    let records_ends = sleep.peer().is_some_and(|peer| facts.coverage().peer(peer).writes(Kind::SleepEnd));
    let is_over = is_due && !records_ends;
    let earlier = trace.task_events(task).before(sleep.id()).iter().rev().map(|id| trace.event(id));
    let mut in_silence = earlier.take_while(|it| it.id() > since.id());
    is_over || in_silence.any(|it| it.kind() == Some(Kind::Sleep) && it.src() == sleep.src())
}

/// The wait before `last` in which its task spent most of the silence, and its length in ns. `None` if the task then
/// had `limit` ns to send a request, because the wait does not explain why it sent none.
fn long_wait<'t>(
    trace: &'t Trace,
    last: Event<'_>,
    since: Event<'_>,
    failure: Event<'_>,
    limit: u64,
) -> Option<(Event<'t>, u64)> {
    // A task that has ended would never have sent one.
    if last.kind() == Some(Kind::TaskEnd) {
        return None;
    }
    let silence_ns = failure.ts().saturating_sub(since.ts());
    let earlier = trace.task_events(last.task()?).before(last.id()).iter().rev().map(|id| trace.event(id));
    let mut end = last.ts();
    for event in earlier {
        if failure.ts().saturating_sub(end) >= limit {
            return None;
        }
        let is_wait = event.kind().is_some_and(|kind| WAITS.contains(&kind));
        let is_most_of_silence = end.saturating_sub(event.ts().max(since.ts())) > silence_ns / 2;
        if is_wait && is_most_of_silence {
            return Some((event, end.saturating_sub(event.ts())));
        }
        end = event.ts();
    }
    None
}

/// The last event of the task of `event`. A task for one request stands for the loop that spawned it.
fn last_activity<'t>(trace: &'t Trace, event: Event<'t>, failure: Event<'_>) -> Option<Event<'t>> {
    let own = |task| trace.task_events(task).before(failure.id()).iter().map(|id| trace.event(id));
    let mut task = event.task()?;
    let is_helper =
        event.kind() == Some(Kind::RpcSend) && own(task).filter(|it| it.kind() == Some(Kind::RpcSend)).nth(1).is_none();
    if let Some(spawn) = trace.lifetime(task).spawn.filter(|_| is_helper) {
        task = trace.event(spawn).task()?;
    } else if event.kind() == Some(Kind::RpcSend)
        && own(task)
            .find(|it| it.id() > event.id())
            .is_some_and(|it| it.ts().saturating_sub(event.ts()) >= LEADER_LIMIT)
    {
        return Some(event);
    }
    own(task).rfind(|it| it.kind() != Some(Kind::Log))
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    fn edited(old: &str, new: &str) -> String {
        let (events, _) = super::DETECTOR.explain.trace.split_once("\n\n").unwrap();
        assert!(events.contains(old), "{old}");
        events.replace(old, new)
    }

    /// Checks the step shown if the leader's request returns at once, and its task goes on with `steps`.
    fn check_steps(steps: &[(u64, &str)], shown: &str) {
        let line = |(ts, fields): &(u64, &str)| format!(r#"{{"ts":{ts},"peer":0,"task":2,"term":1,{fields}}}"#);
        let returned = line(&(3000, r#""kind":"rpc.return","rpc":1,"outcome":"dropped""#));
        let steps = Vec::from_iter(steps.iter().map(line)).join("\n");
        let (connect, end) = (r#"{"ts":1000001000,"#, r#"{"ts":5000001000,"#);
        let events = edited(connect, &format!("{returned}\n{connect}")).replace(end, &format!("{steps}\n{end}"));
        let verdict = "error silent-peer: peer 0, a leader, sends nothing to peer 1 for 4 s while both are connected
            raft.go:95 the silence begins";
        check(&format!("{events}\n\n{verdict}\n{shown}\ntest_test.go:9 the test fails"));
    }

    const SLEEP: &str = r#""kind":"sleep","for":300000000,"src":"raft.go:80""#;

    #[test]
    fn a_long_wait_is_blamed_and_not_the_sleep_after_it() {
        let (wait, woken) = (r#""kind":"chan.recv","chan":1,"src":"raft.go:70""#, r#""kind":"chan.received","chan":1"#);
        let steps = [(1_900_000_000, wait), (4_900_000_000, woken), (4_900_000_000, SLEEP)];
        check_steps(&steps, "raft.go:70 task 2 waits here for 3 s");
    }

    #[test]
    fn only_a_sleep_that_ended_is_said_to_wake() {
        check_steps(&[(4_900_000_000, SLEEP)], "raft.go:80 task 2 is asleep when the test fails");
        let steps = [(4_600_000_000, SLEEP), (4_900_000_000, r#""kind":"sleep.end""#), (4_900_000_000, SLEEP)];
        check_steps(&steps, "raft.go:80 task 2 sleeps here, and sends nothing more");
        let other = r#""kind":"sleep","for":1000,"src":"raft.go:75""#;
        let steps = [(4_000_000_000, other), (4_000_001_000, r#""kind":"sleep.end""#), (4_000_001_000, SLEEP)];
        check_steps(&steps, "raft.go:80 task 2 is asleep when the test fails");
    }

    #[test]
    fn a_loop_whose_tasks_never_begin_is_not_blamed() {
        let panic = r#""kind":"log","topic":"panic","msg":"no receiver","src":"raft.go:60""#;
        let spawn = r#""kind":"task.spawn","child":9,"src":"raft.go:75""#;
        let steps = [(1_800_000_000, panic), (1_900_000_000, spawn), (1_900_000_000, SLEEP)];
        let shown = "raft.go:60 a task panics
            raft.go:75 from here on, task 2 spawns tasks that do not begin";
        check_steps(&steps, shown);
    }

    #[test]
    fn without_calls_the_detectors_of_requests_do_not_apply() {
        check(
            r#"{"ts":0,"peer":0,"term":1,"kind":"role","role":"leader"}
            {"ts":1,"kind":"process.end","how":"exit 0"}

            idle silent-peer: no Raft request is recorded as a call
            idle too-many-requests: no AppendEntries request is recorded as a call"#,
        );
    }

    #[test]
    fn a_disconnected_follower_needs_no_heartbeats() {
        check(&format!("{}\n\nclean silent-peer", edited(r#""what":"connect""#, r#""what":"disconnect""#)));
    }
}

//! The `starved-peer` detector: reports a peer that receives requests but handles none, because one of its tasks holds
//! the lock that all handlers need.
//!
//! Waiting for a lock is normal. The detector therefore also requires that the holder is itself blocked, either on an
//! RPC reply or forever.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, LockId, PeerId, RpcId, TaskId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::{finish, is_blocked_forever};
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Hold, Wait, WaitOn};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

const REQUESTS: Threshold = Threshold {
    name: "starved-peer.requests",
    what: "how many blocked requests indicate a starved peer",
    default: 3,
    reason: "one or two requests may hit brief contention, but one of three in a row should get through",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "starved-peer",
    summary: "a peer handles no requests because a blocked task holds the lock they need",
    explain: Explain {
        what_it_is: "\
Requests keep arriving at a peer, and every handler waits for the same lock. The holder is itself blocked, on an RPC \
reply or on an event that never happens. The peer is running and reachable but never replies.",
        why_it_matters: "\
The peer appears to have crashed. It does not process heartbeats, so it starts an election as soon as it can, and \
client requests wait for an unrelated RPC.",
        example: "\
An old leader rejoins and sends RPCs while holding its lock:
  let raft = self.raft.lock();
  peer.request_vote(...)        // slow network: the lock stays held
Meanwhile the handler of each heartbeat from the new leader waits for `raft`.",
        how_to_fix: "\
Do not hold a lock while waiting: copy the arguments, release the lock, send the request, then reacquire the lock. \
The finding names the holder and what it waits for. If the holder is deadlocked, fix that first.",
        trace: include_str!("examples/starved_peer.txt"),
    },
    needs: &[Need::Holds, Need::Waits, Need::Rpcs, Need::WaitGraph],
    judges_by: &[Kind::RpcSend, Kind::RpcRecv, Kind::RpcReply, Kind::LockWait, Kind::LockAcquire, Kind::LockRelease],
    thresholds: &[REQUESTS],
    idle: |facts| {
        if !gaps::written(facts, &[Kind::RpcRecv]) {
            return Some("no request is received");
        }
        (!gaps::written(facts, &[Kind::LockAcquire])).then_some("no lock is acquired")
    },
    run,
};

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let least = usize::try_from(thresholds.value(&REQUESTS)).unwrap_or(usize::MAX).max(1);
    let idle_holders = if gaps::written(facts, &[Kind::RpcRecv]) { idle_holders(facts) } else { BTreeMap::new() };
    let findings = if idle_holders.is_empty() { Vec::new() } else { starved(facts, &idle_holders, least) };
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::unpaired_rpcs(facts));
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire, Kind::LockWait, Kind::RpcRecv]));
    Outcome::new(findings, gaps)
}

/// The lock holds during which the holder waits for an RPC reply or is stuck, each with that wait. The key is the
/// `lock.acquire` event.
fn idle_holders(facts: &Facts<'_>) -> BTreeMap<EventId, (Hold, Wait)> {
    let (trace, holds) = (facts.trace(), facts.holds());
    let mut found = BTreeMap::new();
    let mut note = |task: TaskId, wait: Wait| {
        for hold in holds.held_by_task_at(task, wait.begin) {
            let lasts = wait.end.is_none_or(|end| hold.covers(end));
            if lasts {
                found.entry(hold.acquire).or_insert((hold, wait));
            }
        }
    };
    for send in facts.rpcs().all().filter_map(|rpc| rpc.send) {
        if let Some(task) = trace.event(send).task()
            && holds.held_by_task_at(task, send).next().is_some()
            && let Some(wait) = facts.waits().began_at(send)
        {
            note(task, wait);
        }
    }
    for stuck in facts.wait_graph().stuck() {
        note(stuck.wait.task, stuck.wait);
    }
    found
}

/// A request that waits for a lock in its handler.
struct Request {
    rpc: RpcId,
    recv: EventId,
    wait: Wait,
}

fn starved(facts: &Facts<'_>, idle_holders: &BTreeMap<EventId, (Hold, Wait)>, least: usize) -> Vec<Finding> {
    let trace = facts.trace();
    let requests = waiting_requests(facts, idle_holders);
    let mut answers: FxHashMap<PeerId, Vec<EventId>> = FxHashMap::default();
    for reply in trace.events_of(&[Kind::RpcReply]) {
        reply.peer().into_iter().for_each(|peer| answers.entry(peer).or_default().push(reply.id()));
    }
    let mut findings = Vec::new();
    for (hold, wait) in idle_holders.values() {
        let of_lock = requests.get(&hold.lock).map_or(&[][..], |requests| requests);
        let begun = of_lock.partition_point(|request| request.wait.begin < hold.acquire);
        let during = of_lock[begun..].iter().take_while(|request| hold.covers(request.wait.begin));
        // Several peers may share a lock; each starves by itself.
        let mut by_peer: BTreeMap<PeerId, Vec<&Request>> = BTreeMap::new();
        for request in during.filter(|request| Some(request.wait.task) != hold.task) {
            let peer = trace.event(request.recv).peer();
            peer.into_iter().for_each(|peer| by_peer.entry(peer).or_default().push(request));
        }
        for (peer, during) in by_peer.into_iter().filter(|(_, during)| during.len() >= least) {
            let answers = answers.get(&peer).map_or(&[][..], |answers| answers);
            let next = answers.partition_point(|reply| *reply <= during[0].recv);
            if answers.get(next).is_none_or(|reply| !hold.covers(*reply)) {
                findings.push(report(facts, peer, hold, wait, &during));
            }
        }
    }
    findings
}

/// By lock: the requests whose handlers wait for it, in the order of those waits.
fn waiting_requests(
    facts: &Facts<'_>,
    idle_holders: &BTreeMap<EventId, (Hold, Wait)>,
) -> FxHashMap<LockId, Vec<Request>> {
    let trace = facts.trace();
    let mut requests: FxHashMap<LockId, Vec<Request>> =
        idle_holders.values().map(|(hold, _)| (hold.lock, Vec::new())).collect();
    let mut handled: FxHashMap<TaskId, Vec<(EventId, RpcId)>> = FxHashMap::default();
    for rpc in facts.rpcs().delivered().filter(|rpc| !rpc.ambiguous) {
        for &recv in rpc.recvs {
            if let Some(task) = trace.event(recv).task() {
                handled.entry(task).or_default().push((recv, rpc.id));
            }
        }
    }
    handled.values_mut().for_each(|handled| handled.sort());
    for wait in facts.waits().on_locks() {
        let WaitOn::Lock(lock) = wait.on else { continue };
        let Some((of_lock, handled)) = requests.get_mut(&lock).zip(handled.get(&wait.task)) else { continue };
        let known = handled.partition_point(|(recv, _)| *recv < wait.begin);
        let Some(&(recv, rpc)) = known.checked_sub(1).map(|last| &handled[last]) else { continue };
        if facts.rpcs().get(rpc).replies.iter().all(|reply| *reply > wait.begin) {
            of_lock.push(Request { rpc, recv, wait });
        }
    }
    requests
}

fn report(facts: &Facts<'_>, peer: PeerId, hold: &Hold, wait: &Wait, requests: &[&Request]) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let lock = words.lock(facts, hold.lock, Some(peer));
    let holder = words.author(hold.acquire);
    let for_what = words.wait(facts, wait.on, trace.event(wait.begin).peer());
    let title = format!(
        "{} handles none of the {} requests it received: all wait for {lock}, which {holder} holds while \
            it waits {for_what}",
        words.peer(peer),
        requests.len()
    );
    // If the trace ends during a call, the reply may still have been in flight.
    let stuck = facts.wait_graph().of(wait.task).filter(|stuck| hold.is_open() && stuck.wait.begin == wait.begin);
    let is_hung = stuck.is_some_and(|stuck| is_blocked_forever(facts, stuck));
    let nature = if is_hung { Nature::Violation } else { Nature::Habit };
    let first = requests[0];
    let mut finding = Finding::new(Class::Happened, nature, first.wait.begin, title, "");
    finding.witness(hold.acquire, words.taking(facts, hold.acquire));
    finding.witness(wait.begin, words.waiting(facts, wait));
    for request in [first, requests[requests.len() - 1]] {
        let method = facts.rpcs().get(request.rpc).method.unwrap_or("call");
        finding.witness(request.recv, format!("{} starts handling {method}", words.author(request.recv)));
        finding.witness(request.wait.begin, words.waiting(facts, &request.wait));
    }
    finish(facts, &mut finding);
    finding.peers = vec![peer];
    finding.affected_by = vec![(Object::Hold(hold.acquire), first.wait.begin)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 0 runs `first` while holding its lock, and meanwhile receives `count` heartbeats. The trace ends with
    /// `then`.
    fn heartbeats(first: &str, count: u32, then: &str, verdict: &str) {
        let heartbeat = |number: u32| {
            let (rpc, task, ts) = (10 + number, 20 + number, 30 + number * 2);
            format!(
                r#"
                {{"ts":{ts},"peer":1,"task":9,"kind":"rpc.send","rpc":{rpc},"method":"Append","to":0}}
                {{"ts":{ts},"peer":0,"task":{task},"kind":"rpc.recv","rpc":{rpc},"method":"Append","from":1,"src":"raft.rs:80"}}
                {{"ts":{ts},"peer":0,"task":{task},"kind":"lock.wait","lock":"raft","src":"raft.rs:81"}}"#
            )
        };
        let heartbeats: String = (0..count).map(heartbeat).collect();
        check_ended(&format!(
            r#"
            {{"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":1,"src":"raft.rs:40"}}
            {first}
            {heartbeats}
            {then}

            {verdict}
            "#
        ));
    }

    const CALLS: &str =
        r#"{"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":2,"src":"raft.rs:52"}"#;

    /// The reply arrives, and the lock is released.
    const RELEASES: &str = r#"
        {"ts":60,"peer":0,"task":1,"kind":"rpc.return","rpc":1,"from":2}
        {"ts":61,"peer":0,"task":1,"kind":"lock.release","lock":"raft","seq":1}"#;

    const STARVED: &str = "warning starved-peer: peer 0 handles none of the 3 requests it received: all wait for lock `raft`, which task 1 of peer 0 holds while it waits for the RequestVote reply from peer 2
               raft.rs:40 task 1 of peer 0 acquires lock `raft`
               raft.rs:52 task 1 of peer 0 waits for the RequestVote reply from peer 2
               raft.rs:80 task 20 of peer 0 starts handling Append
               raft.rs:81 task 20 of peer 0 waits for lock `raft`
               raft.rs:80 task 22 of peer 0 starts handling Append
               raft.rs:81 task 22 of peer 0 waits for lock `raft`
               because of lock-held-across-rpc";

    #[test]
    fn all_heartbeats_wait_while_the_holder_waits_for_a_reply() {
        heartbeats(CALLS, 3, RELEASES, STARVED);
    }

    #[test]
    fn working_under_a_lock_makes_others_wait() {
        let works = r#"{"ts":20,"peer":0,"task":1,"kind":"log","msg":"works"}"#;
        let releases = r#"{"ts":61,"peer":0,"task":1,"kind":"lock.release","lock":"raft","seq":1}"#;
        heartbeats(works, 5, releases, "clean starved-peer");
    }

    #[test]
    fn two_requests_blocked_on_a_lock_are_not_starvation() {
        heartbeats(CALLS, 2, RELEASES, "clean starved-peer");
    }

    #[test]
    fn a_peer_that_answers_some_request_does_not_starve() {
        let pings = r#"
            {"ts":50,"peer":0,"task":50,"kind":"rpc.recv","rpc":50,"method":"Ping","from":1}
            {"ts":51,"peer":0,"task":50,"kind":"rpc.reply","rpc":50}"#;
        heartbeats(CALLS, 4, &format!("{pings}{RELEASES}"), "clean starved-peer");
    }

    #[test]
    fn a_truncated_trace_may_hide_the_replies() {
        check(
            r#"
            {"ts":10,"peer":0,"task":1,"kind":"rpc.recv","rpc":1,"method":"Append","from":1}

            gap starved-peer: the trace is truncated; later events are unknown
            "#,
        );
    }

    #[test]
    fn a_reply_may_be_in_flight_when_the_trace_ends() {
        heartbeats(CALLS, 3, "", STARVED);
    }

    #[test]
    fn peers_that_share_a_lock_are_reported_separately() {
        let request = |peer: u32| {
            format!(
                r#"
                {{"ts":30,"peer":{peer},"task":{peer}0,"kind":"rpc.recv","rpc":{peer}0,"method":"Append","from":9}}
                {{"ts":30,"peer":{peer},"task":{peer}0,"kind":"lock.wait","lock":"raft"}}"#
            )
        };
        let requests: String = (1..5).map(request).collect();
        heartbeats(CALLS, 0, &format!("{requests}{RELEASES}"), "clean starved-peer");
    }
}

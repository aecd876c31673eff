//! The `distributed-deadlock` detector: reports tasks on several peers that wait for each other through locks and RPCs.
//!
//! The evidence is a cycle in the wait-for graph at the end of the trace, with at least one RPC to another peer.

use std::collections::BTreeSet;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, LockId, PeerId};
use peerscope_trace::text::enumerate;

use crate::describe::Words;
use crate::detect::chains::{self, closed_at, crosses_peers};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::detect::shared_advice;
use crate::facts::{Blocker, Cycle, Facts, WaitOn};
use crate::finding::{Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "distributed-deadlock",
    summary: "tasks on several peers deadlock in a cycle of locks and RPCs",
    explain: Explain {
        what_it_is: "\
A cycle in the wait-for graph spans several peers. A task holds a lock while it waits for an RPC reply, the RPC's \
handler waits for a lock on the other peer, and the holder of that lock waits, directly or indirectly, for the first \
task. Every task in the cycle is blocked forever.",
        why_it_matters: "\
All peers in the cycle hang, along with every request that needs one of the locks. A single-process deadlock detector \
sees only a task that waits for the network.",
        example: "\
Peers 0 and 1 start an election at the same time, each holding its lock `raft` during the RPC:
  peer 0: lock raft, send RequestVote to 1, wait for the reply
  peer 1: lock raft, send RequestVote to 0, wait for the reply
  peer 0: the handler of peer 1's RequestVote waits for raft
  peer 1: the handler of peer 0's RequestVote waits for raft",
        how_to_fix: "\
Do not hold a lock across an RPC, or while joining a task that makes one: copy the arguments, release the lock, send \
the request, then reacquire the lock. Before acting on the reply, check that the state is unchanged; in Raft, that is \
the term and the role.",
        trace: include_str!("examples/distributed_deadlock.txt"),
    },
    needs: &[Need::WaitGraph, Need::Holds, Need::Rpcs],
    judges_by: &[
        Kind::TaskJoin,
        Kind::RpcSend,
        Kind::RpcRecv,
        Kind::RpcReply,
        Kind::RpcReturn,
        Kind::LockWait,
        Kind::LockAcquire,
        Kind::LockRelease,
    ],
    thresholds: &[],
    idle: |facts| {
        if !gaps::written(facts, &[Kind::RpcSend]) {
            return Some("no request is sent");
        }
        (!gaps::written(facts, &[Kind::RpcRecv])).then_some("no request is received")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let cycles = facts.wait_graph().cycles().iter();
    let findings = cycles.filter(|cycle| crosses_peers(facts, cycle)).map(|cycle| report(facts, cycle)).collect();
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::unpaired_rpcs(facts));
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire, Kind::LockWait, Kind::RpcSend, Kind::RpcRecv]));
    Outcome::new(findings, gaps)
}

/// One RPC in the cycle, with the lock that its caller holds and that the previous task of the cycle waits for.
struct Hop {
    caller: Option<PeerId>,
    callee: Option<PeerId>,
    /// The events that send and receive the request. If an end has no peer, it is named by its task.
    ends: [EventId; 2],
    method: String,
    lock: Option<LockId>,
}

fn report(facts: &Facts<'_>, cycle: &Cycle) -> Finding {
    let hops = hops(facts, cycle);
    let locked_call = hops.iter().find_map(|hop| Some((hop.lock?, hop.ends[0])));
    let fix = locked_call.map_or_else(String::new, |(lock, send)| shared_advice::unlock_for_call(facts, lock, send));
    let key_event = closed_at(cycle);
    let doubt = chains::doubt(facts, cycle);
    let title = format!("{}{}", title(facts, &hops), chains::but(doubt));
    let mut finding = Finding::new(chains::class(doubt), Nature::Violation, key_event, title, fix);
    add_witnesses(facts, cycle, &mut finding);
    finding.order_witnesses();
    finding.peers = peers(&hops);
    finding.term = facts.trace().event(key_event).term();
    finding.affects = chains::tasks(cycle).into_iter().map(Object::Task).collect();
    finding
}

fn hops(facts: &Facts<'_>, cycle: &Cycle) -> Vec<Hop> {
    let trace = facts.trace();
    let steps = &cycle.steps;
    let mut hops = Vec::new();
    for (place, step) in steps.iter().enumerate() {
        let (Blocker::Handler { recv, .. }, WaitOn::Rpc(rpc)) = (step.blocker, step.wait.on) else { continue };
        let before = &steps[(place + steps.len() - 1) % steps.len()];
        let lock = match (before.blocker, before.wait.on) {
            (Blocker::Holder { .. }, WaitOn::Lock(lock)) => Some(lock),
            _ => None,
        };
        let method = facts.rpcs().get(rpc).method.unwrap_or("RPC").to_owned();
        let ends = [step.wait.begin, recv];
        let [caller, callee] = ends.map(|end| trace.event(end).peer());
        hops.push(Hop { caller, callee, ends, method, lock });
    }
    hops
}

fn peers(hops: &[Hop]) -> Vec<PeerId> {
    let mut peers: Vec<_> = hops.iter().flat_map(|hop| [hop.caller, hop.callee]).flatten().collect();
    peers.sort();
    peers.dedup();
    peers
}

fn title(facts: &Facts<'_>, hops: &[Hop]) -> String {
    let words = Words(facts.trace());
    let peers = peers(hops);
    let name = |lock: Option<LockId>| lock.map(|lock| facts.trace().shown_name(lock));
    let first = &hops[0];
    let alike =
        hops.iter().all(|hop| hop.method == first.method && hop.lock.is_some() && name(hop.lock) == name(first.lock));
    if let (true, [_, _], [_, _], Some(lock)) = (alike, &peers[..], hops, name(first.lock)) {
        let (names, method) = (words.peers(&peers), &first.method);
        let each = format!("each holds its lock `{lock}` while its {method} waits for the other's handler");
        return format!("{names} wait for each other in a deadlock: {each}");
    }
    let names: BTreeSet<_> = peers.iter().map(|peer| facts.trace().peers().name(*peer)).collect();
    let namesakes = names.len() < peers.len();
    let parts: Vec<_> = hops
        .iter()
        .map(|hop| {
            let who = |peer: Option<PeerId>, end: EventId| match peer {
                None => words.author(end),
                Some(peer) if namesakes => format!("peer {}", words.full_name(peer)),
                Some(peer) => words.peer(peer),
            };
            let lock = hop.lock.map(|lock| words.lock(facts, lock, hop.caller));
            let holding = lock.map_or_else(String::new, |lock| format!(" holds {lock} and"));
            format!(
                "{}{holding} waits for {} of {}",
                who(hop.caller, hop.ends[0]),
                hop.method,
                who(hop.callee, hop.ends[1])
            )
        })
        .collect();
    let all = if peers.len() > 1 { words.peers(&peers) } else { "a caller and its handler".into() };
    format!("{all} wait for each other in a deadlock: {}", enumerate(&parts))
}

/// Adds the witnesses: each lock acquisition, the RPC sent under it, the RPC's arrival and the handler's wait.
fn add_witnesses(facts: &Facts<'_>, cycle: &Cycle, finding: &mut Finding) {
    let words = Words(facts.trace());
    for step in &cycle.steps {
        let who = words.author(step.wait.begin);
        match step.blocker {
            Blocker::Holder { acquire, .. } => {
                finding.witness(acquire, words.taking(facts, acquire));
                let waiting = words.waiting(facts, &step.wait);
                finding.witness(step.wait.begin, format!("{waiting}, held by {}", words.author(acquire)));
                finding.affected_by.push((Object::Hold(acquire), step.wait.begin));
            }
            Blocker::Handler { recv, .. } => {
                let WaitOn::Rpc(rpc) = step.wait.on else { continue };
                finding.witness(step.wait.begin, format!("{who} waits for {}", words.reply(facts, rpc)));
                let method = facts.rpcs().get(rpc).method.unwrap_or("the request");
                let from = words.actor(step.wait.begin);
                finding.witness(recv, format!("{} starts handling {method} from {from}", words.author(recv)));
            }
            Blocker::Child(child) => {
                finding.witness(step.wait.begin, format!("{who} waits for {} to finish", words.task(child)));
            }
            Blocker::Poller { wait, .. } => {
                finding.witness(wait, format!("{} blocks the thread that polls {who}", words.author(wait)));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended_in_task;
    use crate::testing::verdict::check;

    const ELECTIONS: &str = r#"
        {"ts":1,"peer":0,"task":1,"kind":"lock.new","lock":10,"name":"raft"}
        {"ts":1,"peer":1,"task":2,"kind":"lock.new","lock":11,"name":"raft"}
        {"ts":10,"peer":0,"task":1,"term":1,"kind":"lock.acquire","lock":10,"seq":1,"src":"raft.rs:40"}
        {"ts":11,"peer":1,"task":2,"term":1,"kind":"lock.acquire","lock":11,"seq":1,"src":"raft.rs:40"}
        {"ts":20,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":"a","method":"RequestVote","to":1,"src":"raft.rs:52"}
        {"ts":21,"peer":1,"task":2,"term":1,"kind":"rpc.send","rpc":"b","method":"RequestVote","to":0,"src":"raft.rs:52"}
        {"ts":30,"peer":1,"task":3,"term":1,"kind":"rpc.recv","rpc":"a","method":"RequestVote","from":0,"src":"raft.rs:70"}
        {"ts":31,"peer":0,"task":4,"term":1,"kind":"rpc.recv","rpc":"b","method":"RequestVote","from":1,"src":"raft.rs:70"}
    "#;

    #[test]
    fn events_of_the_rpc_library_after_the_send_do_not_hide_the_cycle() {
        check(&format!(
            r#"{ELECTIONS}
            {{"ts":32,"peer":0,"task":1,"kind":"span.enter","span":1,"name":"call"}}
            {{"ts":33,"peer":1,"task":2,"kind":"log","msg":"connecting","args":{{}}}}
            {{"ts":40,"peer":1,"task":3,"term":1,"kind":"lock.wait","lock":11}}
            {{"ts":41,"peer":0,"task":4,"term":1,"kind":"lock.wait","lock":10}}
            {{"ts":99,"kind":"process.end","how":"exit 1"}}

            error distributed-deadlock: peers 0 and 1 wait for each other in a deadlock: each holds its lock `raft` while its RequestVote waits for the other's handler
              raft.rs:40 task 1 of peer 0 acquires lock `raft`
              raft.rs:40 task 2 of peer 1 acquires lock `raft`
              raft.rs:52 task 1 of peer 0 waits for the RequestVote reply from peer 1
              raft.rs:52 task 2 of peer 1 waits for the RequestVote reply from peer 0
              raft.rs:70 task 3 of peer 1 starts handling RequestVote from peer 0
              raft.rs:70 task 4 of peer 0 starts handling RequestVote from peer 1
              lock.wait task 3 of peer 1 waits for lock `raft`, held by task 2 of peer 1
              lock.wait task 4 of peer 0 waits for lock `raft`, held by task 1 of peer 0
              because of lock-held-across-rpc
            "#
        ));
    }

    #[test]
    fn a_handler_that_needs_no_lock_breaks_the_cycle() {
        check_ended_in_task(&format!(
            r#"{ELECTIONS}
            {{"ts":40,"peer":1,"task":3,"term":1,"kind":"lock.wait","lock":11}}
            {{"ts":41,"peer":0,"task":4,"term":1,"kind":"rpc.reply","rpc":"b","to":1}}
            {{"ts":50,"peer":1,"task":2,"term":1,"kind":"rpc.return","rpc":"b","from":0}}
            {{"ts":51,"peer":1,"task":2,"term":1,"kind":"lock.release","lock":11,"seq":1}}
            {{"ts":52,"peer":1,"task":3,"term":1,"kind":"lock.acquire","lock":11,"seq":2}}
            {{"ts":53,"peer":1,"task":3,"term":1,"kind":"lock.release","lock":11,"seq":2}}
            {{"ts":54,"peer":1,"task":3,"term":1,"kind":"rpc.reply","rpc":"a","to":0}}
            {{"ts":60,"peer":0,"task":1,"term":1,"kind":"rpc.return","rpc":"a","from":1}}

            clean distributed-deadlock
            "#
        ));
    }

    #[test]
    fn there_is_no_cycle_before_the_second_handler_waits() {
        check(&format!(
            r#"{ELECTIONS}
            {{"ts":40,"peer":1,"task":3,"term":1,"kind":"lock.wait","lock":11}}

            gap distributed-deadlock: the trace is truncated; later events are unknown
            "#
        ));
    }
}

//! The `lock-held-across-rpc` detector: reports a task that holds a lock while it waits for another peer's reply.
//!
//! The usual evidence is an `rpc.return` event in the same task while the lock is still held. If the trace ends first,
//! it shows only a request sent under the lock, and a message that expects no reply looks the same. The finding is
//! still confirmed in two cases:
//!
//! - Other calls from the same source line waited for their replies, so this one waits too. This holds wherever the
//!   trace was truncated: the lock was held when the call began, and cannot be released before it returns.
//! - The program exited by itself, and another task requested the lock and never got it. The sender then had until the
//!   exit to continue and release the lock. In a truncated trace this proves nothing, because a `kill -9` can always
//!   fall between a send and the release that follows it.
//!
//! Otherwise the finding is unconfirmed. If the trace shows that the sender does not wait, there is no finding; see
//! `facts/waits.rs`.

use std::cell::LazyCell;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, LockId, PeerId, RpcId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::kept_locks::{Kept, by_place, finish, kept, worst};
use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::detect::shared_advice;
use crate::facts::sync::sockets::is_over_connection;
use crate::facts::{Certainty, Facts, Rpc, WaitOn};
use crate::finding::{Class, Finding, Gap, Nature, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lock-held-across-rpc",
    summary: "a task holds an exclusive lock while waiting for an RPC reply",
    explain: Explain {
        what_it_is: "\
A task acquires an exclusive lock, sends a request to another peer, and still holds the lock when the reply arrives or \
the trace ends. Sending without waiting for the reply is not reported, nor is a lock that the other tasks never use. \
For `net/rpc` and HTTP calls, only a lock that a handler also needs is reported. \
Holding a lock while waiting for another task that makes the call is equally harmful, but is not detected.",
        why_it_matters: "\
The network and the other peer now determine how long the lock is held, which delays RPC handlers, heartbeats and \
timers. Two peers that call each other this way deadlock.",
        example: "\
One guard lives through the whole loop:
  let raft = self.raft.lock();
  for peer in &self.peers {
      let reply = peer.request_vote(raft.term, raft.me);    // 50 ms on a slow network, lock held
      ...
  }
A heartbeat that arrives meanwhile waits for `raft` until all calls have returned.",
        how_to_fix: "\
Copy the request's arguments, release the lock, make the call, then reacquire the lock. Before acting on the reply, \
check that the state is unchanged; in Raft, that is the term and the role.",
        trace: include_str!("examples/lock_held_across_rpc.txt"),
    },
    needs: &[Need::Holds, Need::Waits, Need::Rpcs],
    judges_by: &[
        Kind::RpcSend,
        Kind::RpcRecv,
        Kind::RpcReply,
        Kind::RpcReturn,
        Kind::LockWait,
        Kind::LockAcquire,
        Kind::LockRelease,
    ],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::RpcSend])).then_some("no request is sent"),
    run,
};

/// An RPC that was sent while holding a lock.
#[derive(Clone, Copy)]
struct Call {
    rpc: RpcId,
    /// How certain it is that the task waits for the reply.
    certainty: Certainty,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let rpcs = facts.rpcs().all().filter(|rpc| !rpc.ambiguous);
    let mut cases = by_place(facts, rpcs.flat_map(|rpc| cases(facts, &rpc)));
    let private = LazyCell::new(|| private_locks(facts));
    cases.retain(|cases| !cases.iter().all(|case| private.contains(&case.hold.lock)));
    // A general-purpose client often serializes its calls on purpose. That harms no one else unless a handler needs the lock.
    let of_handlers = LazyCell::new(|| locks_of_handlers(facts));
    let is_general = |case: &Kept<Call>| is_over_connection(facts.trace().event(case.begin));
    cases.retain(|cases| !cases.iter().all(|case| is_general(case) && !of_handlers.contains(&case.hold.lock)));
    let findings = cases.into_iter().filter_map(|cases| report(facts, cases)).collect();
    let mut gaps = missing_parts(facts);
    gaps.extend(locks_unseen(facts));
    gaps.extend(gaps::unpaired_rpcs(facts));
    gaps.extend(gaps::taskless(facts, &[Kind::LockAcquire, Kind::RpcSend]));
    Outcome::new(findings, gaps)
}

/// The locks that only one task acquires or waits for, although other tasks of its peer use locks. Without that
/// evidence the peer's handlers may just not have run.
fn private_locks(facts: &Facts<'_>) -> FxHashSet<LockId> {
    let holds = facts.holds().all().map(|hold| (hold.lock, hold.acquire));
    let waits = facts.waits().on_locks().filter_map(|wait| match wait.on {
        WaitOn::Lock(lock) => Some((lock, wait.begin)),
        _ => None,
    });
    // The only task of each lock and of each peer; `None` once there is a second.
    let (mut by_lock, mut by_peer) = (FxHashMap::default(), FxHashMap::default());
    for (lock, event) in holds.chain(waits) {
        let (peer, task) = (facts.trace().event(event).peer(), facts.trace().event(event).task());
        for sole in [&mut by_lock.entry(lock).or_insert((peer, task)).1, by_peer.entry(peer).or_insert(task)] {
            sole.take_if(|sole| Some(*sole) != task);
        }
    }
    by_lock.retain(|_, (peer, sole)| sole.is_some() && by_peer[peer].is_none());
    by_lock.into_keys().collect()
}

/// The locks that the tasks which handle requests acquire or wait for.
fn locks_of_handlers(facts: &Facts<'_>) -> FxHashSet<LockId> {
    let handlers: FxHashSet<_> = facts.trace().events_of(&[Kind::RpcRecv]).filter_map(Event::task).collect();
    let held = handlers.iter().flat_map(|task| facts.holds().of_task(*task)).map(|hold| hold.lock);
    let wanted = facts.waits().on_locks().filter_map(|wait| match wait.on {
        WaitOn::Lock(lock) if handlers.contains(&wait.task) => Some(lock),
        _ => None,
    });
    held.chain(wanted).collect()
}

/// The exclusive locks that were held from the sending of the request until the reply arrived.
fn cases(facts: &Facts<'_>, rpc: &Rpc<'_>) -> Vec<Kept<Call>> {
    let trace = facts.trace();
    let Some((send, task)) = rpc.send.and_then(|send| Some((send, trace.event(send).task()?))) else {
        return Vec::new();
    };
    // Fast path: most calls are sent without a lock.
    if facts.holds().held_by_task_at(task, send).next().is_none() {
        return Vec::new();
    }
    let wait = facts.waits().began_at(send);
    let (is_over, certainty) = match (rpc.return_, wait) {
        (Some(back), _) => (trace.event(back).task() == Some(task), Certainty::Certain),
        (None, Some(wait)) => (wait.is_open(), facts.certainty(&wait)),
        (None, None) => return Vec::new(),
    };
    // Elsewhere in the trace, tasks continued without waiting after such calls. This one may have done so too.
    if !is_over || certainty == Certainty::Doubtful {
        return Vec::new();
    }
    kept(facts, task, (send, rpc.return_), Call { rpc: rpc.id, certainty }).collect()
}

fn report(facts: &Facts<'_>, mut cases: Vec<Kept<Call>>) -> Option<Finding> {
    let trace = facts.trace();
    let words = Words(trace);
    // If one call proves the bug, the calls that are only likely are left out of the evidence.
    let sure =
        |case: &Kept<Call>| case.what.certainty == Certainty::Certain || case.queue.blocks && !facts.coverage().cut_off;
    let proved = cases.iter().any(sure);
    cases.retain(|case| sure(case) == proved);
    cases.sort_by_key(|case| case.begin);
    let key_event = cases.first()?.begin;
    let worst = worst(&cases)?;
    let lock = words.lock(facts, worst.hold.lock, trace.event(worst.begin).peer());
    let reply = words.reply(facts, worst.what.rpc);
    let (holder, cost) = (words.actor(worst.begin), worst.queue.cost(words));
    let class = if proved { Class::Happened } else { Class::Suspected };
    let title = if proved {
        format!("{holder} holds {lock} while waiting for {reply}{cost}")
    } else {
        format!("{holder} holds {lock} and may be waiting for {reply} when the trace ends{cost}")
    };
    let fix = if proved { shared_advice::unlock_for_call(facts, worst.hold.lock, worst.begin) } else { String::new() };
    let mut finding = Finding::new(class, Nature::Habit, key_event, title, fix);
    finding.witness(worst.hold.acquire, words.taking(facts, worst.hold.acquire));
    let asks =
        if proved { "sends a request and waits" } else { "sends a request as its last event and may be waiting" };
    finding.witness(worst.begin, format!("{} {asks} for {reply}", words.author(worst.begin)));
    if let Some(back) = worst.end {
        finding.witness(back, format!("{} receives {reply} while holding {lock}", words.author(back)));
    }
    finish(facts, &mut finding, &cases, worst);
    Some(finding)
}

/// A coverage gap for peers that send RPCs but record no lock events. A peer is covered if a calling task records
/// locks, even without naming the peer.
fn locks_unseen(facts: &Facts<'_>) -> Option<Gap> {
    let (trace, coverage) = (facts.trace(), facts.coverage());
    let blind = |peer: &PeerId| {
        let covered = coverage.peer(*peer);
        covered.writes(Kind::RpcSend) && !covered.writes(Kind::LockAcquire) && !facts.sockets().is_listener(*peer)
    };
    let mut peers: Vec<_> = trace.peers().ids().filter(blind).collect();
    if !peers.is_empty() && coverage.writes(Kind::LockAcquire) {
        let locks = |task| facts.holds().of_task(task).next().is_some();
        let sends = trace.events_of(&[Kind::RpcSend]).filter(|event| event.task().is_some_and(locks));
        let seen: FxHashSet<_> = sends.filter_map(Event::peer).collect();
        peers.retain(|peer| !seen.contains(peer));
    }
    let gap = gaps::of_peers(facts, peers, |one| {
        let (sends, shows) = if one { ("sends", "records") } else { ("send", "record") };
        format!("{sends} requests but {shows} no lock events")
    })?;
    // Go has no tracked locks. Its own are recorded without edits.
    let is_go = trace.sources().iter().any(|source| source.is_go());
    Some(if is_go { gap } else { gap.advise("use the tracked locks") })
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    #[test]
    fn one_place_in_the_program_is_one_finding() {
        check_ended(
            r#"
            {"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1,"src":"raft.rs:40"}
            {"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1,"src":"raft.rs:52"}
            {"ts":30,"peer":0,"task":1,"kind":"rpc.return","rpc":1,"from":1,"outcome":"timeout"}
            {"ts":40,"peer":0,"task":1,"kind":"rpc.send","rpc":2,"method":"Append","to":2,"src":"raft.rs:52"}
            {"ts":50,"peer":0,"task":1,"kind":"rpc.return","rpc":2,"from":2}
            {"ts":60,"peer":0,"task":1,"kind":"lock.release","lock":1,"seq":1}

            warning lock-held-across-rpc x2: peer 0 holds lock `1` while waiting for the Append reply from peer 1
              raft.rs:40 task 1 of peer 0 acquires lock `1`
              raft.rs:52 task 1 of peer 0 sends a request and waits for the Append reply from peer 1
              rpc.return task 1 of peer 0 receives the Append reply from peer 1 while holding lock `1`
            "#,
        );
    }

    #[test]
    fn a_lock_released_before_the_answer_is_not_held_across_the_call() {
        check_ended(
            r#"
            {"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1}
            {"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1}
            {"ts":21,"peer":0,"task":1,"kind":"lock.release","lock":1,"seq":1}
            {"ts":30,"peer":0,"task":1,"kind":"rpc.return","rpc":1,"from":1}

            clean lock-held-across-rpc
            "#,
        );
    }

    #[test]
    fn the_answer_never_comes() {
        check(
            r#"
            {"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1,"src":"raft.rs:40"}
            {"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1,"src":"raft.rs:52"}
            {"ts":30,"peer":0,"task":2,"kind":"lock.wait","lock":1,"src":"raft.rs:90"}
            {"ts":35,"peer":0,"task":3,"kind":"lock.wait","lock":1,"src":"raft.rs:91"}
            {"ts":3000040,"task":9,"kind":"process.end","how":"exit 1"}

            warning lock-held-across-rpc: peer 0 holds lock `1` while waiting for the Append reply from peer 1; meanwhile 2 tasks wait for it (longest: task 2 of peer 0, 3 ms)
              raft.rs:40 task 1 of peer 0 acquires lock `1`
              raft.rs:52 task 1 of peer 0 sends a request and waits for the Append reply from peer 1
              raft.rs:90 task 2 of peer 0 waits for lock `1`
            "#,
        );
    }

    /// A trace that ends after a request was sent under a lock, and another task then requested that lock.
    fn unanswered(before: &str, end: &str, verdict: &str) {
        check(&format!(
            r#"
            {before}
            {{"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1,"src":"raft.rs:40"}}
            {{"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1,"src":"raft.rs:52"}}
            {{"ts":21,"peer":0,"task":1,"kind":"log","msg":"sent","args":{{}}}}
            {{"ts":30,"peer":0,"task":2,"kind":"lock.wait","lock":1,"src":"raft.rs:90"}}
            {end}

            {verdict}
            "#
        ));
    }

    const CUT: &str = "gap lock-held-across-rpc: the trace is truncated; later events are unknown";

    #[test]
    fn an_unanswered_request_in_a_truncated_trace_is_only_suspected() {
        let verdict = "\
info lock-held-across-rpc: peer 0 holds lock `1` and may be waiting for the Append reply from peer 1 when the trace ends; meanwhile task 2 of peer 0 waits 0 ns for it
raft.rs:40 task 1 of peer 0 acquires lock `1`
raft.rs:52 task 1 of peer 0 sends a request as its last event and may be waiting for the Append reply from peer 1
raft.rs:90 task 2 of peer 0 waits for lock `1`";
        unanswered("", "", &format!("{verdict}\n{CUT}"));
    }

    #[test]
    fn truncation_is_irrelevant_if_calls_from_that_line_wait() {
        let before = r#"
            {"ts":1,"peer":0,"task":5,"kind":"rpc.send","rpc":7,"method":"Append","to":1,"src":"raft.rs:52"}
            {"ts":2,"peer":0,"task":5,"kind":"log","msg":"sent","args":{}}
            {"ts":3,"peer":0,"task":5,"kind":"rpc.return","rpc":7,"from":1,"src":"raft.rs:52"}"#;
        let verdict = "\
warning lock-held-across-rpc: peer 0 holds lock `1` while waiting for the Append reply from peer 1; meanwhile task 2 of peer 0 waits 0 ns for it
raft.rs:40 task 1 of peer 0 acquires lock `1`
raft.rs:52 task 1 of peer 0 sends a request and waits for the Append reply from peer 1
raft.rs:90 task 2 of peer 0 waits for lock `1`";
        unanswered(before, "", &format!("{verdict}\n{CUT}"));
    }

    #[test]
    fn a_line_whose_calls_do_not_wait_is_not_reported() {
        let before = r#"
            {"ts":1,"peer":0,"task":5,"kind":"rpc.send","rpc":7,"method":"Append","to":1,"src":"raft.rs:52"}
            {"ts":2,"peer":0,"task":5,"kind":"lock.acquire","lock":2,"seq":1}
            {"ts":3,"peer":0,"task":6,"kind":"rpc.return","rpc":7,"from":1}"#;
        unanswered(before, "", CUT);
        let end = r#"{"ts":99,"kind":"process.end","how":"exit 0"}"#;
        unanswered(before, end, "clean lock-held-across-rpc");
    }

    #[test]
    fn an_unanswered_request_without_waiters_proves_nothing() {
        check_ended(
            r#"
            {"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1}
            {"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1}

            info lock-held-across-rpc: peer 0 holds lock `1` and may be waiting for the Append reply from peer 1 when the trace ends
              lock.acquire task 1 of peer 0 acquires lock `1`
              rpc.send task 1 of peer 0 sends a request as its last event and may be waiting for the Append reply from peer 1
            "#,
        );
    }

    #[test]
    fn a_lock_downgraded_before_the_call_blocks_no_reader() {
        for (change, verdict) in [
            (r#""lock.downgrade","mode":"shared""#, "clean lock-held-across-rpc"),
            (
                r#""lock.upgrade","mode":"exclusive""#,
                "warning lock-held-across-rpc: peer 0 holds lock `1` while waiting for the Append reply from peer 1\n\
                 lock.acquire task 1 of peer 0 acquires lock `1`\n\
                 rpc.send task 1 of peer 0 sends a request and waits for the Append reply from peer 1\n\
                 rpc.return task 1 of peer 0 receives the Append reply from peer 1 while holding lock `1`",
            ),
        ] {
            let mode = if verdict.starts_with("clean") { "exclusive" } else { "upgradable" };
            check_ended(&format!(
                r#"
                {{"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"mode":"{mode}","seq":1}}
                {{"ts":15,"peer":0,"task":1,"kind":{change},"lock":1,"seq":2}}
                {{"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1}}
                {{"ts":30,"peer":0,"task":1,"kind":"rpc.return","rpc":1,"from":1}}
                {{"ts":40,"peer":0,"task":1,"kind":"lock.release","lock":1,"seq":2}}

                {verdict}
                "#
            ));
        }
    }

    #[test]
    fn readers_do_not_block_each_other() {
        check_ended(
            r#"
            {"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"mode":"shared","seq":1}
            {"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1}
            {"ts":30,"peer":0,"task":1,"kind":"rpc.return","rpc":1,"from":1}
            {"ts":40,"peer":0,"task":1,"kind":"lock.release","lock":1,"mode":"shared","seq":1}

            clean lock-held-across-rpc
            "#,
        );
    }

    #[test]
    fn a_message_without_a_waiter_does_not_count() {
        check_ended(
            r#"
            {"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1}
            {"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1}
            {"ts":30,"peer":0,"task":2,"kind":"rpc.return","rpc":1,"from":1}
            {"ts":40,"peer":0,"task":1,"kind":"lock.release","lock":1,"seq":1}

            clean lock-held-across-rpc
            "#,
        );
    }

    #[test]
    fn a_trace_without_locks_is_inconclusive() {
        check(
            r#"
            {"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1}
            {"ts":30,"peer":0,"task":1,"kind":"rpc.return","rpc":1,"from":1}

            gap lock-held-across-rpc: the trace is truncated; later events are unknown
            gap lock-held-across-rpc: peer 0 sends requests but records no lock events (0)
            "#,
        );
    }

    #[test]
    fn a_lock_that_other_tasks_never_use_delays_none() {
        let warning =
            "warning lock-held-across-rpc: peer 0 holds lock `1` while waiting for the Append reply from peer 1
            lock.acquire task 1 of peer 0 acquires lock `1`
            rpc.send task 1 of peer 0 sends a request and waits for the Append reply from peer 1
            rpc.return task 1 of peer 0 receives the Append reply from peer 1 while holding lock `1`";
        for (peer, other, verdict) in [(0, 1, warning), (1, 2, warning), (0, 2, "clean lock-held-across-rpc")] {
            check_ended(&format!(
                r#"
                {{"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":1}}
                {{"ts":20,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1}}
                {{"ts":30,"peer":0,"task":1,"kind":"rpc.return","rpc":1,"from":1}}
                {{"ts":40,"peer":0,"task":1,"kind":"lock.release","lock":1}}
                {{"ts":50,"peer":{peer},"task":2,"kind":"lock.acquire","lock":{other}}}
                {{"ts":60,"peer":{peer},"task":2,"kind":"lock.release","lock":{other}}}

                {verdict}
                "#
            ));
        }
    }
}

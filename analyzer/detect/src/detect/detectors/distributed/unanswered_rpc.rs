//! The `unanswered-rpc` detector: reports an RPC handler that exits without replying.
//!
//! A request or reply that the network lost is not the peer's bug, so only requests that reached a handler count. A
//! handler may also leave the reply to another task. To rule that out, the detector looks at the other requests of the
//! same method: it reports only if the receiving task is the one that replies to those.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{EventId, TaskId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Rpc};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "unanswered-rpc",
    summary: "an RPC handler exits without replying",
    explain: Explain {
        what_it_is: "\
A handler receives a request and exits without replying, although the peer replies to other requests of this method. \
Requests that the network drops, or that are in progress when the peer is killed, are not reported.",
        why_it_matters: "\
The caller waits until its timeout, or forever, still holding its locks. A retry may take the same path. To the \
caller, the bug is indistinguishable from message loss.",
        example: "\
An early return skips the reply:
  fn handle(&self, request: Request, reply: Sender<Reply>) {
      if request.term < self.term {
          return;               // should reply with currentTerm
      }
      reply.send(...);
  }",
        how_to_fix: "\
Reply on every path, including rejections and errors. Make the handler return the reply, so that the compiler checks \
this, and send it from one place.",
        trace: include_str!("examples/unanswered_rpc.txt"),
    },
    needs: &[Need::Rpcs],
    judges_by: &[Kind::RpcSend, Kind::RpcRecv, Kind::RpcReply, Kind::RpcReturn, Kind::TaskEnd],
    thresholds: &[],
    idle: |facts| {
        if !gaps::written(facts, &[Kind::RpcRecv]) {
            return Some("no request is received");
        }
        (!gaps::written(facts, &[Kind::RpcReply])).then_some("no reply is recorded")
    },
    run,
};

/// Which tasks reply to the requests of a method: the task that received the request, or others.
#[derive(Clone, Copy, Default)]
struct Habit {
    by_receiver: bool,
    by_others: bool,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut findings = Vec::new();
    if gaps::written(facts, &[Kind::RpcReply]) {
        let lost: Vec<_> = facts.rpcs().delivered().filter_map(|rpc| Some((rpc, dropped_by(facts, &rpc)?))).collect();
        if !lost.is_empty() {
            let habits = habits(facts);
            let stops = facts.stops();
            let killed = |event, end| stops.killed(facts.trace().event(event), end);
            let answers = |rpc: &Rpc<'_>| habits.get(&rpc.method).is_some_and(|it| it.by_receiver && !it.by_others);
            let lost = lost.iter().filter(|(rpc, (_, recv, end))| {
                // A caller that was killed cannot be replied to either.
                answers(rpc) && !killed(*recv, *end) && !rpc.send.is_some_and(|send| killed(send, *end))
            });
            findings.extend(lost.map(|(rpc, (task, recv, end))| report(facts, rpc, *task, *recv, *end)));
        }
    }
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::unpaired_rpcs(facts));
    gaps.extend(gaps::taskless(facts, &[Kind::RpcRecv]));
    Outcome::new(findings, gaps)
}

/// The last handler of a request that got no reply, with its `rpc.recv` and its end. Returns `None` unless all handlers
/// have ended and the caller is still waiting or has timed out.
fn dropped_by(facts: &Facts<'_>, rpc: &Rpc<'_>) -> Option<(TaskId, EventId, EventId)> {
    let is_open = rpc.replies.is_empty() && !rpc.ambiguous && matches!(rpc.outcome, None | Some("timeout"));
    let trace = facts.trace();
    let mut last = None;
    for &recv in rpc.recvs.iter().filter(|_| is_open) {
        let task = trace.event(recv).task()?;
        last = Some((task, recv, trace.lifetime(task).end.filter(|end| *end > recv && is_own_end(facts, *end))?));
    }
    // The answer may be among the events that are missing.
    last.filter(|(_, recv, end)| !facts.losses().may_hide_own(trace.event(*recv), *end))
}

/// Whether a task ended by itself, and was not cancelled or killed. A server cancels a handler whose caller has given
/// up, which is not a forgotten reply.
fn is_own_end(facts: &Facts<'_>, end: EventId) -> bool {
    !matches!(facts.trace().event(end).body(), Body::TaskEnd(body) if matches!(body.how, Some("cancelled" | "killed")))
}

/// Determines, for each method, which tasks reply to its requests.
fn habits<'f>(facts: &'f Facts<'_>) -> FxHashMap<Option<&'f str>, Habit> {
    let trace = facts.trace();
    let mut habits: FxHashMap<Option<&str>, Habit> = FxHashMap::default();
    for rpc in facts.rpcs().delivered().filter(|rpc| !rpc.ambiguous && !rpc.recvs.is_empty()) {
        for reply in rpc.replies {
            let task = trace.event(*reply).task();
            // A handler may send rejections itself, and leave the replies to accepted requests to other tasks.
            let refuses = match trace.event(*reply).body() {
                Body::RpcReply(body) => body.success.or(body.granted) == Some(false),
                _ => false,
            };
            let is_own = rpc.recvs.iter().any(|recv| trace.event(*recv).task() == task);
            let habit = habits.entry(rpc.method).or_default();
            habit.by_receiver |= is_own && !refuses;
            habit.by_others |= !is_own;
        }
    }
    habits
}

fn report(facts: &Facts<'_>, rpc: &Rpc<'_>, task: TaskId, recv: EventId, end: EventId) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let method = rpc.method.unwrap_or("call");
    let caller = rpc.caller.map_or_else(|| "its caller".into(), |caller| words.peer(caller));
    let cost = if rpc.outcome.is_some() { "which eventually gives up" } else { "whose call has not returned" };
    let title =
        format!("{} never replies to {method} from {caller}, {cost}: the handler has exited", words.actor(recv));
    let mut finding = Finding::new(Class::Happened, Nature::Violation, end, title, "");
    if let Some(send) = rpc.send {
        finding.witness(send, format!("{} sends {method}", words.author(send)));
    }
    finding.witness(recv, format!("{} starts handling {method}", words.author(recv)));
    finding.witness(end, format!("{} exits without replying", words.author(end)));
    if let Some(back) = rpc.return_ {
        finding.witness(back, format!("{} gives up", words.author(back)));
    }
    finish(facts, &mut finding);
    finding.peers = trace.event(recv).peer().into_iter().collect();
    finding.affected_by = vec![(Object::Task(task), end)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::END;
    use crate::testing::verdict::check;

    /// Peer 1 answers a first request; then a second one comes.
    fn after_an_answer(then: &str, verdict: &str) {
        check(&format!(
            r#"
            {{"ts":1,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1,"src":"raft.rs:10"}}
            {{"ts":2,"peer":1,"task":2,"kind":"rpc.recv","rpc":1,"src":"raft.rs:80"}}
            {{"ts":3,"peer":1,"task":2,"kind":"rpc.reply","rpc":1}}
            {{"ts":4,"peer":1,"task":2,"kind":"task.end","how":"ok"}}
            {{"ts":5,"peer":0,"task":1,"kind":"rpc.return","rpc":1}}
            {{"ts":6,"peer":0,"task":1,"kind":"rpc.send","rpc":2,"method":"Append","to":1,"src":"raft.rs:10"}}
            {then}

            {verdict}
            "#
        ));
    }

    const TAKEN: &str = r#"{"ts":7,"peer":1,"task":3,"kind":"rpc.recv","rpc":2,"src":"raft.rs:80"}"#;

    #[test]
    fn a_handler_ends_and_has_not_answered() {
        after_an_answer(
            &format!(
                r#"{TAKEN}
                {{"ts":8,"peer":1,"task":3,"kind":"task.end","how":"ok","src":"raft.rs:99"}}
                {{"ts":50,"peer":0,"task":1,"kind":"rpc.return","rpc":2,"outcome":"timeout","src":"raft.rs:10"}}
                {END}"#
            ),
            "error unanswered-rpc: peer 1 never replies to Append from peer 0, which eventually gives up: the handler has exited
               raft.rs:10 task 1 of peer 0 sends Append
               raft.rs:80 task 3 of peer 1 starts handling Append
               raft.rs:99 task 3 of peer 1 exits without replying
               raft.rs:10 task 1 of peer 0 gives up",
        );
    }

    #[test]
    fn a_panic_is_named_as_the_cause() {
        after_an_answer(
            &format!(
                r#"{TAKEN}
                {{"ts":8,"peer":1,"task":3,"kind":"task.end","how":"panic: no entry 7","src":"raft.rs:99"}}
                {END}"#
            ),
            "error unanswered-rpc: peer 1 never replies to Append from peer 0, whose call has not returned: the handler has exited
               raft.rs:10 task 1 of peer 0 sends Append
               raft.rs:80 task 3 of peer 1 starts handling Append
               raft.rs:99 task 3 of peer 1 exits without replying
               because of task-panicked",
        );
    }

    #[test]
    fn requests_that_the_network_loses_are_not_reported() {
        let gives_up = r#"{"ts":50,"peer":0,"task":1,"kind":"rpc.return","rpc":2,"outcome":"timeout"}"#;
        after_an_answer(&format!("{gives_up}\n{END}"), "clean unanswered-rpc");
        let answered = r#"
            {"ts":8,"peer":1,"task":3,"kind":"rpc.reply","rpc":2}
            {"ts":9,"peer":1,"task":3,"kind":"task.end","how":"ok"}"#;
        after_an_answer(&format!("{TAKEN}\n{answered}\n{gives_up}\n{END}"), "clean unanswered-rpc");
    }

    #[test]
    fn a_peer_that_was_killed_answers_nothing() {
        let killed = r#"
            {"ts":8,"peer":1,"task":9,"kind":"peer.stop","how":"killed"}
            {"ts":9,"peer":1,"task":3,"kind":"task.end","how":"killed"}"#;
        after_an_answer(&format!("{TAKEN}\n{killed}\n{END}"), "clean unanswered-rpc");
    }

    #[test]
    fn a_cancelled_handler_is_not_reported() {
        let cancelled = r#"
            {"ts":8,"peer":1,"task":3,"kind":"task.end","how":"cancelled"}
            {"ts":9,"peer":0,"task":1,"kind":"rpc.return","rpc":2,"outcome":"timeout"}"#;
        after_an_answer(&format!("{TAKEN}\n{cancelled}\n{END}"), "clean unanswered-rpc");
    }

    #[test]
    fn a_handler_may_end_if_other_tasks_reply_to_its_method() {
        let by_another = r#"
            {"ts":8,"peer":1,"task":3,"kind":"task.end","how":"ok"}
            {"ts":9,"peer":1,"task":4,"kind":"rpc.reply","rpc":2}
            {"ts":10,"peer":0,"task":1,"kind":"rpc.send","rpc":3,"method":"Append","to":1}
            {"ts":11,"peer":1,"task":5,"kind":"rpc.recv","rpc":3}
            {"ts":12,"peer":1,"task":5,"kind":"task.end","how":"ok"}"#;
        after_an_answer(&format!("{TAKEN}\n{by_another}\n{END}"), "clean unanswered-rpc");
    }

    #[test]
    fn a_truncated_trace_may_hide_the_reply() {
        after_an_answer(TAKEN, "gap unanswered-rpc: the trace is truncated; later events are unknown");
    }

    #[test]
    fn a_killed_caller_cannot_be_answered() {
        let killed = r#"
            {"ts":8,"peer":0,"task":9,"kind":"peer.stop","how":"killed"}
            {"ts":9,"peer":1,"task":3,"kind":"task.end","how":"ok"}"#;
        after_an_answer(&format!("{TAKEN}\n{killed}\n{END}"), "clean unanswered-rpc");
    }

    #[test]
    fn a_reply_forgotten_before_the_peers_were_killed_is_reported() {
        let ends = r#"
            {"ts":8,"peer":1,"task":3,"kind":"task.end","how":"ok","src":"raft.rs:99"}
            {"ts":50,"peer":0,"task":9,"kind":"peer.stop","how":"killed"}
            {"ts":51,"peer":1,"task":9,"kind":"peer.stop","how":"killed"}"#;
        after_an_answer(
            &format!("{TAKEN}\n{ends}\n{END}"),
            "error unanswered-rpc: peer 1 never replies to Append from peer 0, whose call has not returned: the handler has exited
               raft.rs:10 task 1 of peer 0 sends Append
               raft.rs:80 task 3 of peer 1 starts handling Append
               raft.rs:99 task 3 of peer 1 exits without replying",
        );
    }
}

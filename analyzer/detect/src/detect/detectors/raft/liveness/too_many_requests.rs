//! The `too-many-requests` detector: explains why a Raft test exceeded its limit on the number or size of RPCs.
//!
//! It reports a source line that sends requests too often, or a leader that resends entries which the follower has
//! already acknowledged.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::Event;
use peerscope_trace::text::duration;
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::limits;
use crate::detect::gaps;
use crate::facts::Facts;
use crate::finding::{Finding, Outcome};

/// The declaration.
pub(crate) const DETECTOR: Detector = Detector {
    name: "too-many-requests",
    summary: "a test's RPC limit fails because a leader sends too often or repeats entries",
    explain: Explain {
        what_it_is: "\
A test reports too many RPC bytes, and the leader sent entries that the follower had acknowledged. Or it reports too \
many RPCs, and one line sent most of the requests of the last second, more than 20 to one peer.",
        why_it_matters: "Traffic that grows with the log, or that has no pause, starves the other peers and the service.",
        example: "\
nextIndex never advances, so each heartbeat carries the whole log:
  args.Entries = rf.log[rf.nextIndex[peer]:]",
        how_to_fix: "\
After a successful reply, set nextIndex to prevLogIndex + len(entries) + 1. Send about ten heartbeats a second. Wait \
between retries, and let one request carry all new entries.",
        trace: include_str!("examples/too_many_requests.txt"),
    },
    needs: &[Need::Roles],
    judges_by: KINDS,
    thresholds: &[],
    idle: |facts| {
        let has_calls = facts.trace().may_have_field(Kind::RpcSend, "prev_index");
        (!has_calls).then_some("no AppendEntries request is recorded as a call")
    },
    run,
};

const KINDS: &[Kind] = &[Kind::RpcSend, Kind::RpcReturn];
const SECOND: u64 = 1_000_000_000;
/// Twice the rate of heartbeats that the labs allow.
const MAX_PER_SECOND: usize = 20;

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let sizes = limits::failures(facts, &["too many rpc bytes"], KINDS);
    let counts = limits::failures(facts, &["too many rpcs", "too many or few rpcs"], &[Kind::RpcSend]);
    let repeats = sizes.iter().filter_map(|(failure, events)| repeated(facts, *failure, events));
    let floods = counts.iter().filter_map(|(failure, events)| frequent(facts, *failure, events));
    Outcome::new(repeats.chain(floods).collect(), gaps::missing_parts(facts))
}

fn repeated(facts: &Facts<'_>, failure: Event<'_>, events: &[Event<'_>]) -> Option<Finding> {
    let (mut sent, mut acknowledged, mut cases) = (FxHashMap::default(), FxHashMap::default(), Vec::new());
    for &event in events {
        let number = |name| event.field::<u64>(name);
        if let Some((prev, count)) = number("prev_index").zip(number("count")).filter(|(_, count)| *count > 0) {
            let link = (event.peer(), event.term(), number("to"));
            sent.insert(number("rpc"), (link, prev.saturating_add(count)));
            cases.extend(acknowledged.get(&link).filter(|(last, _)| prev < *last).map(|it| (*it, event, prev)));
        } else if let Some((link, last)) = sent.remove(&number("rpc")).filter(|_| event.field("success") == Some(true))
        {
            let known = acknowledged.entry(link).or_insert((last, event.id()));
            *known = (*known).max((last, event.id()));
        }
    }
    let ((last, reply), send, prev) = *cases.last()?;
    let leader = Words(facts.trace()).actor(send.id());
    let title = format!("{leader} sends entries again that the follower has acknowledged");
    let mut finding = limits::error(failure, send, title);
    finding.witness(reply, format!("{leader} receives the acknowledgement of the entries up to index {last}"));
    finding.witness(send.id(), format!("{leader} sends that follower the entries from index {}", prev + 1));
    finding.count = cases.len();
    finding.order_witnesses();
    Some(finding)
}

fn frequent(facts: &Facts<'_>, failure: Event<'_>, sends: &[Event<'_>]) -> Option<Finding> {
    let recent = &sends[sends.partition_point(|send| send.ts().saturating_add(SECOND) < failure.ts())..];
    let mut links = BTreeMap::<_, Vec<_>>::new();
    for send in recent {
        links.entry((send.src(), send.peer(), send.field::<u64>("to"))).or_default().push(*send);
    }
    let busiest = links.into_values().max_by_key(Vec::len).filter(|sends| sends.len() > MAX_PER_SECOND)?;
    let (first, last) = (busiest[0], busiest[busiest.len() - 1]);
    if recent.iter().filter(|send| send.src() == last.src()).count() * 2 <= recent.len() {
        return None;
    }
    let (leader, method) = (Words(facts.trace()).actor(last.id()), last.field::<&str>("method").unwrap_or("a request"));
    let period = duration::format(last.ts().saturating_sub(first.ts()) / (busiest.len() as u64 - 1));
    let title = format!("{leader} sends {method} to one peer {} times in a second, every {period}", busiest.len());
    let mut finding = limits::error(failure, last, title);
    finding.witness(last.id(), format!("{leader} sends the last of them"));
    limits::witness_pause(facts.trace(), &mut finding, last.id());
    finding.order_witnesses();
    Some(finding)
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    fn heartbeats(count: u64) -> String {
        let send = |n| {
            let fields =
                r#""peer":0,"task":2,"kind":"rpc.send","method":"AppendEntries","to":1,"prev_index":0,"count":0"#;
            format!("{{\"ts\":{},\"rpc\":{n},{fields},\"src\":\"raft.go:9\"}}\n", n * 10_000_000)
        };
        (1..=count).map(send).collect::<String>()
            + r#"{"ts":900000000,"task":1,"kind":"test.end","verdict":"fail","why":"too many RPCs (70)","src":"t.go:1"}
            {"ts":900000001,"kind":"process.end","how":"exit 1"}"#
    }

    #[test]
    fn one_line_sends_too_often() {
        let verdict =
            "error too-many-requests: peer 0 sends AppendEntries to one peer 35 times in a second, every 10 ms
            raft.go:9 peer 0 sends the last of them
            t.go:1 the test fails";
        check(&format!("{}\n\n{verdict}", heartbeats(35)));
        check(&format!("{}\n\nclean too-many-requests", heartbeats(10)));
    }
}

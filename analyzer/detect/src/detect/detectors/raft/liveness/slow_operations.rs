//! The `slow-operations` detector: explains why a test found the client operations of a Raft service too slow.
//!
//! It follows each operation through its steps: call, append, send, reply, commit, apply and return. It reports the
//! wait between two steps that takes more than half of the total time.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::Event;
use peerscope_trace::text::duration;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::limits;
use crate::detect::gaps;
use crate::facts::Facts;
use crate::finding::{Finding, Outcome};

/// The declaration.
pub(crate) const DETECTOR: Detector = Detector {
    name: "slow-operations",
    summary: "a speed test fails because each operation waits at one step",
    explain: Explain {
        what_it_is: "\
A test reports that a client's operations complete too slowly, and more than half of their time passes between two \
steps: the call, the leader's append, its request, the commit, the apply and the return.",
        why_it_matters: "\
A client sends one operation at a time, so a wait for a timer on this path limits it to one operation per period.",
        example: "\
Start only appends, and the entry leaves with the next heartbeat, 100 ms later:
  rf.log = append(rf.log, entry)",
        how_to_fix: "\
Trigger each step from the previous one, with a condition variable or a channel, instead of a periodic loop. Send \
AppendEntries as soon as an entry is appended, advance commitIndex on each reply, and wake the applier and the \
handler. A client should remember the leader, and sleep only after it has tried all servers.",
        trace: include_str!("examples/slow_operations.txt"),
    },
    needs: &[Need::Roles],
    judges_by: KINDS,
    thresholds: &[],
    idle: |facts| {
        (!KINDS.iter().all(|kind| facts.coverage().writes(*kind))).then_some("no replicated operation is recorded")
    },
    run,
};

/// The steps of an operation, in order.
const KINDS: &[Kind] =
    &[Kind::OpCall, Kind::LogAppend, Kind::RpcSend, Kind::RpcReturn, Kind::Commit, Kind::Apply, Kind::OpReturn];

/// What each step does.
const ACTIONS: [&str; 7] = [
    "calls an operation",
    "appends it to its log",
    "first sends the entry",
    "receives the reply",
    "commits the entry",
    "applies the entry",
    "gets the result",
];

/// The description of the wait after each step. Time in the network has no cause in the trace.
const WAITS: [Option<&str>; 6] = [
    Some("before it reaches the leader's log"),
    Some("in the leader's log before it is sent"),
    None,
    Some("after the follower's reply before it is committed"),
    Some("after its commit before it is applied"),
    Some("after it is applied before the client gets the result"),
];

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let failures = limits::failures(facts, &["too slow"], KINDS);
    let findings = failures.iter().filter_map(|(failure, events)| report(facts, *failure, &operations(events)));
    Outcome::new(findings.collect(), gaps::missing_parts(facts))
}

/// The steps of each operation of a single client.
fn operations<'t>(events: &[Event<'t>]) -> Vec<Vec<Event<'t>>> {
    let (mut all, mut steps) = (Vec::new(), Vec::<Event<'t>>::new());
    for &event in events {
        if event.kind() == Some(Kind::OpCall) {
            steps.clear();
        }
        let number = |name| event.field::<u64>(name);
        let (leader, index) = steps.get(1).map_or((None, None), |append| (append.peer(), append.field("first")));
        let is_next = event.kind() == KINDS.get(steps.len()).copied()
            && match steps.len() {
                // Followers may still be storing the previous entry.
                1 => all.last().is_none_or(|last: &Vec<Event<'_>>| number("first") > last[1].field("first")),
                2 => {
                    event.peer() == leader
                        && number("prev_index").zip(number("count")).map(|(prev, count)| prev.saturating_add(count))
                            >= index
                }
                3 => event.peer() == leader && number("rpc") >= steps[2].field("rpc"),
                4 | 5 => event.peer() == leader && number("index") >= index,
                _ => true,
            };
        steps.extend(is_next.then_some(event));
        if steps.len() == KINDS.len() {
            all.push(std::mem::take(&mut steps));
        }
    }
    all
}

fn report(facts: &Facts<'_>, failure: Event<'_>, operations: &[Vec<Event<'_>>]) -> Option<Finding> {
    let span = |steps: &[Event<'_>], from: usize, to: usize| steps[to].ts().saturating_sub(steps[from].ts());
    let mean = |from, to| operations.iter().map(|steps| span(steps, from, to) / operations.len() as u64).sum::<u64>();
    let (total, step) = (mean(0, WAITS.len()), (0..WAITS.len()).max_by_key(|step| mean(*step, step + 1))?);
    let wait = mean(step, step + 1);
    let place = WAITS[step].filter(|_| wait > total / 2)?;
    let steps = operations.iter().rfind(|steps| span(steps, step, step + 1) >= wait)?;
    let title = format!(
        "an operation takes {} on average, and waits {} {place}",
        duration::format(total),
        duration::format(wait)
    );
    let mut finding = limits::error(failure, steps[step], title);
    for (event, action) in steps.iter().zip(ACTIONS).take(step + 2).skip(step) {
        finding.witness(event.id(), format!("{} {action}", Words(facts.trace()).actor(event.id())));
    }
    let follows_pause = limits::witness_pause(facts.trace(), &mut finding, steps[step + 1].id());
    // Nothing can wake a client that pauses between its attempts.
    if follows_pause && step > 0 {
        finding.fix =
            "let the earlier step wake the task of the later one, which now waits for a sleep or a timer".into();
    }
    finding.order_witnesses();
    Some(finding)
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    #[test]
    fn time_in_the_network_names_no_cause() {
        let (events, _) = super::DETECTOR.explain.trace.split_once("\n\n").unwrap();
        check(&format!("{}\n\nclean slow-operations", events.replace(r#""ts":101"#, r#""ts":901"#)));
    }
}

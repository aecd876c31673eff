//! The `commit-regression` detector: reports a Raft peer whose commit index decreases without a restart in between.

use peerscope_format::vocabulary::Kind;

use crate::describe::Words;
use crate::describe::raft::{committing, reaching};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::indexes;
use crate::detect::gaps;
use crate::facts::raft::exchanges::is_named;
use crate::facts::raft::rounds::message::Arguments;
use crate::facts::raft::steps::{handled_rpc, last_input};
use crate::facts::{Advance, Advanced, Facts, Mark};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "commit-regression",
    summary: "a peer's commitIndex decreases",
    explain: Explain {
        what_it_is: "\
A peer lowers commitIndex within one incarnation. It must increase monotonically (Figure 2, State). It is volatile, \
so it may start from 0 after a restart. A decrease that step 5 of AppendEntries allows is only a warning.",
        why_it_matters: "\
The peer treats committed entries as uncommitted. It may let a leader overwrite them, or apply them twice when \
commitIndex advances again.",
        example: "  peer 1 has committed 9 entries
  a delayed AppendEntries arrives, with leader_commit = 6
  its handler sets commit_index = min(leader_commit, last_new_entry)",
        how_to_fix: "\
Only increase it: commitIndex = max(commitIndex, min(leaderCommit, index of last new entry)) (Figure 2, \
AppendEntries, step 5). Ignore a snapshot unless lastIncludedIndex > commitIndex.",
        trace: include_str!("examples/commit_regression.txt"),
    },
    needs: &[Need::Order, Need::Advances],
    judges_by: &[Kind::Commit, Kind::Snapshot, Kind::PeerStart],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::Commit])).then_some("no peer commits an entry"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let [mut outcome, by_step_5] = [false, true].map(|wanted| {
        indexes::check(facts, &[Kind::Commit], report, |advance| {
            let from = advance.from.filter(|from| advance.step == Advanced::Commit && advance.to.index < from.index)?;
            (follows_step_5(facts, from, advance.to) == wanted)
                .then(|| (from, facts.precedes(from.event, advance.to.event)))
        })
    });
    outcome.findings.extend(by_step_5.findings.into_iter().map(|finding| Finding { nature: Nature::Habit, ..finding }));
    outcome
}

/// Step 5 of AppendEntries itself lowers the index if a request has a higher `leaderCommit`, but ends earlier.
fn follows_step_5(facts: &Facts<'_>, from: Mark, to: Mark) -> bool {
    let Some(input) = last_input(facts, to.event) else { return false };
    let sent =
        handled_rpc(facts, to.event).and_then(|rpc| facts.rpcs().get(rpc).send).map(|send| facts.trace().event(send));
    let request = sent.into_iter().chain([input]).fold(Arguments::default(), Arguments::with);
    let end = request.prev.zip(request.count).map(|(prev, count)| prev.saturating_add(count));
    request.leader_commit > Some(from.index) && end == Some(to.index)
}

fn report(facts: &Facts<'_>, advance: &Advance, from: Mark) -> Finding {
    let trace = facts.trace();
    let peer = Words(trace).peer(advance.peer);
    let title = format!("commitIndex of {peer} decreases from {} to {}", from.index, advance.to.index);
    let fix = if is_named(last_input(facts, advance.to.event).and_then(|request| request.field("method")), &["snap"]) {
        "ignore a snapshot unless lastIncludedIndex > commitIndex (implied by Figure 13, step 6)"
    } else {
        ""
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, advance.to.event, title, fix);
    let before = match trace.event(from.event).kind() {
        Some(Kind::Snapshot) => reaching(Words(trace), advance.peer, from),
        _ => committing(facts, advance.peer, from),
    };
    finding.witness(from.event, before);
    finding.witness(advance.to.event, committing(facts, advance.peer, advance.to));
    finding.affects = vec![Object::Progress(advance.peer)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    #[test]
    fn a_restart_or_an_equal_index_is_no_regression() {
        check_ended(
            r#"
            {"ts":1,"peer":1,"term":2,"kind":"commit","index":9}
            {"ts":2,"peer":1,"term":2,"kind":"commit","index":9}
            {"ts":3,"peer":1,"inc":1,"term":2,"kind":"peer.start","how":"restarted"}
            {"ts":4,"peer":1,"inc":1,"term":2,"kind":"commit","index":3}
            {"ts":5,"peer":1,"inc":0,"term":2,"kind":"commit","index":1}

            clean commit-regression
            "#,
        );
    }

    #[test]
    fn a_decrease_that_step_5_allows_is_a_warning() {
        for (leader_commit, severity) in [(10, "warning"), (9, "error")] {
            check_ended(&format!(
                r#"
                {{"ts":1,"peer":1,"term":2,"kind":"commit","index":9,"src":"raft.rs:9"}}
                {{"ts":2,"peer":1,"term":2,"kind":"msg.recv","msg":1,"prev_index":6,"count":0,"leader_commit":{leader_commit}}}
                {{"ts":3,"peer":1,"term":2,"kind":"commit","index":6,"src":"raft.rs:9"}}

                {severity} commit-regression: commitIndex of peer 1 decreases from 9 to 6
                  raft.rs:9 peer 1 commits up to index 9 in term 2
                  raft.rs:9 peer 1 commits up to index 6 in term 2
                "#
            ));
        }
    }

    #[test]
    fn tasks_without_an_order_prove_nothing() {
        check(
            r#"
            {"ts":1,"peer":1,"task":1,"term":2,"kind":"commit","index":9}
            {"ts":2,"peer":1,"task":2,"term":2,"kind":"commit","index":6}

            gap commit-regression: the trace is truncated; later events are unknown
            gap commit-regression: peer 1 updates its indexes in tasks that are not causally ordered (1)
            "#,
        );
    }
}

//! The `slow-log-backtracking` detector: reports a Raft leader that searches for the end of a follower's matching log
//! by going back only one entry per round trip.
//!
//! Figure 2 of the Raft paper allows this, so it is an error only if a test fails before the search ends.

use peerscope_trace::model::{EventId, PeerId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::stalls::{self, Streak};
use crate::facts::Facts;
use crate::facts::raft::rounds::{Reply, Request, Round};
use crate::finding::{Class, Finding, Outcome};

const ROUNDS: Threshold = Threshold {
    name: "slow-log-backtracking.rounds",
    what: "how many consecutive single steps backwards are too slow",
    default: 15,
    reason: "a leader that skips whole terms takes single steps only over terms with one entry",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "slow-log-backtracking",
    summary: "a leader backs up nextIndex by one entry per round trip",
    explain: Explain {
        what_it_is: "\
A follower rejects AppendEntries many times in a row, and each time the leader retries with a prevLogIndex that is \
one lower.",
        why_it_matters: "\
This is safe, but a follower with 100 conflicting entries needs 100 round trips, often one per heartbeat. Tests with \
long divergent logs run out of time and fail to reach agreement.",
        example: "  if !reply.success {
      self.next_index[peer] -= 1;   // retried with the next heartbeat
  }",
        how_to_fix: "\
In a rejection, return the term of the conflicting entry and the first index of that term, or the length of a log \
that is too short. Move nextIndex there in one step (end of section 5.3), and retry at once.",
        trace: include_str!("examples/slow_log_backtracking.txt"),
    },
    needs: &[Need::Rpcs, Need::Logs, Need::Advances],
    judges_by: stalls::KINDS,
    thresholds: &[ROUNDS],
    idle: stalls::no_appends,
    run,
};

/// Overlapping requests can each decrement `nextIndex`, so a step of up to this size does not end a search.
const LARGEST_STEP: u64 = 3;

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let links = || facts.rounds().leaders.iter().flat_map(|leader| &leader.links);
    let mut matched: FxHashMap<PeerId, Option<EventId>> = FxHashMap::default();
    for link in links() {
        let may_match = |round: &&Round| {
            round.request != Request::Heartbeat && matches!(round.reply, Reply::Accepted | Reply::Unknown)
        };
        let last = matched.entry(link.to).or_default();
        *last = link.rounds.iter().rfind(may_match).map(|round| round.returned).max(*last);
    }
    let mut findings = Vec::new();
    for link in links() {
        let mut steps: Vec<(u64, &Round)> = Vec::new();
        for round in link.rounds.iter().filter(|round| round.reply == Reply::Rejected) {
            let lower = round.prev.get().filter(|prev| steps.last().is_none_or(|last| *prev < last.0));
            steps.extend(lower.map(|prev| (prev, round)));
        }
        for search in steps.chunk_by(|one, next| one.0 - next.0 <= LARGEST_STEP) {
            let [(from, first), (_, second), .., (to, last)] = *search else { continue };
            let streak = Streak { first, last, rounds: search.len() as u64 };
            let recovered = matched[&link.to] > Some(last.returned);
            let is_stepwise = from - to < streak.rounds * 3 / 2;
            if !(is_stepwise && streak.reaches(facts, thresholds.value(&ROUNDS)) && streak.persists(facts, recovered)) {
                continue;
            }
            let words = Words(facts.trace());
            let (leader, follower) = (words.actor(last.sent), words.peer(link.to));
            let title = format!(
                "{leader} backs up one entry per round trip: {follower} rejects {} requests, from prevLogIndex={from} down to {to}",
                streak.rounds
            );
            let fix = "return the conflicting term and its first index (or the log's length) in the rejection, and move \
                       nextIndex there in one step (section 5.3)";
            let nature = stalls::nature(facts, last.sent, recovered || !stalls::test_failed(facts, last.sent));
            let mut finding = Finding::new(Class::Happened, nature, first.returned, title, fix);
            finding.indexes = vec![from];
            [first, second, last].into_iter().for_each(|round| stalls::witness(facts, &mut finding, round));
            finding.witness(first.returned, format!("{leader} receives the rejection"));
            finding.order_witnesses();
            findings.push(finding);
        }
    }
    Outcome::new(findings, stalls::append_gaps(facts))
}

#[cfg(test)]
mod tests {
    use super::DETECTOR;
    use crate::test_support::script::expect;

    #[test]
    fn the_test_fails_during_the_search() {
        expect(DETECTOR.name, &["error", "prevLogIndex=20 down to 6"], |run| {
            run.elect(0, 1..=20);
            (6..=20).rev().for_each(|prev| run.append(1, prev, 20 - prev, false));
        });
    }

    #[test]
    fn a_finished_search_is_a_warning() {
        expect(DETECTOR.name, &["warning"], |run| {
            run.elect(0, 1..=20);
            (6..=20).rev().for_each(|prev| run.append(1, prev, 20 - prev, false));
            run.append(1, 5, 15, true);
        });
    }

    #[test]
    fn a_killed_run_is_a_warning() {
        expect(DETECTOR.name, &["warning"], |run| {
            run.verdict = None;
            run.elect(0, 1..=20);
            (6..=20).rev().for_each(|prev| run.append(1, prev, 20 - prev, false));
        });
    }

    #[test]
    fn a_quick_search_is_fine() {
        expect(DETECTOR.name, &[], |run| {
            run.interval = 1;
            run.elect(0, 1..=20);
            (6..=20).rev().for_each(|prev| run.append(1, prev, 20 - prev, false));
            run.append(1, 5, 15, true);
        });
    }

    #[test]
    fn skipping_terms_is_fine() {
        expect(DETECTOR.name, &[], |run| {
            run.elect(0, 1..=60);
            (1..=20).rev().for_each(|step| run.append(1, step * 3, 0, false));
        });
    }
}

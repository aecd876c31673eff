//! The `higher-term-ignored` detector: reports a Raft leader that keeps sending requests in its old term, although many
//! replies carry a higher term and should have made it step down.

use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::stalls::{self, Streak};
use crate::facts::Facts;
use crate::facts::raft::rounds::{Reply, Round};
use crate::finding::{Class, Finding, Object, Outcome};

const ROUNDS: Threshold = Threshold {
    name: "higher-term-ignored.rounds",
    what: "how many consecutive replies with a higher term a leader may receive",
    default: 10,
    reason: "one is enough to step down, but a few more requests may leave before it is processed",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "higher-term-ignored",
    summary: "a leader receives a higher term in reply after reply and does not step down",
    explain: Explain {
        what_it_is: "\
A peer rejects the requests of a leader because it is in a later term. The leader receives these replies and \
continues to send requests in its old term.",
        why_it_matters: "\
Terms never decrease, so that peer rejects this leader forever. It receives no entries, and if it is needed for a \
majority, nothing is committed.",
        example: "  if !reply.success {
      self.next_index[peer] -= 1;   // reply.term is never checked
  }",
        how_to_fix: "\
Set term = currentTerm in every reply. On every reply, including those to heartbeats and InstallSnapshot: if term > \
currentTerm, set currentTerm = term and convert to follower (Figure 2, All Servers).",
        trace: include_str!("examples/higher_term_ignored.txt"),
    },
    needs: &[Need::Rpcs, Need::Logs, Need::Advances, Need::Roles],
    judges_by: stalls::KINDS,
    thresholds: &[ROUNDS],
    idle: stalls::no_appends,
    run,
};

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let mut findings = Vec::new();
    let last_terms: FxHashMap<_, _> = facts.roles().all().iter().map(|role| (role.peer, role.term)).collect();
    for leader in &facts.rounds().leaders {
        let is_ignored = |round: &&Round| {
            round.reply == Reply::HigherTerm && trace.event(round.returned).term() == Some(leader.term)
        };
        let streaks = leader.links.iter().filter_map(|link| Streak::of(link.rounds.iter().filter(is_ignored)));
        let Some(streak) = streaks.max_by_key(|streak| streak.rounds) else { continue };
        let recovered = last_terms.get(&leader.peer) != Some(&Some(leader.term));
        if !(streak.reaches(facts, thresholds.value(&ROUNDS)) && streak.persists(facts, recovered)) {
            continue;
        }
        let (name, term, key_event) = (words.peer(leader.peer), leader.term, streak.first.returned);
        let title = format!(
            "{name} remains leader of term {term} after {} replies from {}, which is in a higher term",
            streak.rounds,
            words.peer(streak.last.to)
        );
        let mut finding =
            Finding::new(Class::Happened, stalls::nature(facts, key_event, recovered), key_event, title, "");
        stalls::witness(facts, &mut finding, streak.first);
        finding.witness(key_event, format!("{name} receives the reply and stays in term {term}"));
        stalls::witness(facts, &mut finding, streak.last);
        finding.affected_by = vec![(Object::Term(leader.peer, term), streak.last.returned)];
        findings.push(finding);
    }
    Outcome::new(findings, stalls::append_gaps(facts))
}

#[cfg(test)]
mod tests {
    use super::DETECTOR;
    use crate::test_support::script::expect;

    #[test]
    fn the_leader_never_steps_down() {
        expect(DETECTOR.name, &["error", "after 10 replies"], |run| {
            run.elect(0, 1..=4);
            run.terms[1] = 5;
            run.append(10, 4, 0, false);
        });
    }

    #[test]
    fn a_few_more_requests_are_fine() {
        expect(DETECTOR.name, &[], |run| {
            run.elect(0, 1..=4);
            run.terms[1] = 5;
            run.append(3, 4, 0, false);
        });
    }

    #[test]
    fn stepping_down_late_is_a_warning() {
        expect(DETECTOR.name, &["warning"], |run| {
            run.elect(0, 1..=4);
            run.terms[1] = 5;
            run.append(10, 4, 0, false);
            run.elect(0, 5..=5);
        });
    }
}

//! The `vote-refused-without-cause` detector: reports Raft elections that keep failing because a peer refuses votes
//! which Figure 2 of the Raft paper requires it to grant.
//!
//! A refusal counts if the peer has not voted in that term and the candidate's log is at least as up-to-date as its
//! own.

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::stalls;
use crate::facts::Facts;
use crate::facts::raft::rounds::{Reply, Round, number};
use crate::finding::{Class, Finding, Object, Outcome};

const TERMS: Threshold = Threshold {
    name: "vote-refused-without-cause.terms",
    what: "in how many terms without a leader a vote may be refused without cause",
    default: 5,
    reason: "a peer may refuse votes for one election timeout after it last heard from a leader",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "vote-refused-without-cause",
    summary: "term after term, a peer that has not voted refuses an up-to-date candidate",
    explain: Explain {
        what_it_is: "\
In several terms with no leader between them, a peer refuses its vote although it has not voted in that term and the \
candidate's log is at least as up-to-date as its own.",
        why_it_matters: "\
Refusing a vote is always safe, but if the candidates that could win are refused, the cluster never gets a leader.",
        example: "  if args.term > self.term {
      self.term = args.term;   // missing: self.voted_for = None;
  }",
        how_to_fix: "\
Clear votedFor whenever currentTerm increases. Grant the vote if the candidate's lastLogTerm is higher, or equal \
with a lastLogIndex that is at least as high (Figure 2, RequestVote, step 2; section 5.4.1).",
        trace: include_str!("examples/vote_refused_without_cause.txt"),
    },
    needs: &[Need::Rpcs, Need::Logs, Need::Advances, Need::Roles],
    judges_by: stalls::KINDS,
    thresholds: &[TERMS],
    idle: stalls::no_votes,
    run,
};

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let votes = trace.events_of(&[Kind::Vote]).filter_map(|event| Some(((event.peer()?, event.term()), event.id())));
    // A candidate votes for itself, whether or not it records that.
    let own = facts
        .roles()
        .all()
        .iter()
        .filter(|role| &*role.role == "candidate")
        .map(|role| ((role.peer, role.term), role.begin));
    let mut votes: Vec<_> = votes.chain(own).collect();
    for candidate in &facts.rounds().candidates {
        let voters = candidate.rounds().filter(|round| round.reply == Reply::Accepted).map(|round| round.to);
        votes.extend(voters.chain([candidate.peer]).map(|peer| ((peer, Some(candidate.term)), EventId(0))));
    }
    votes.sort();
    // Only earlier votes count: a peer may become a candidate just before it increments its term.
    let has_voted = |round: &Round, term| {
        let first = votes.get(votes.partition_point(|(key, _)| *key < (round.to, term)));
        first.is_some_and(|(key, vote)| *key == (round.to, term) && *vote < round.returned)
    };
    let (mut findings, mut unknown) = (Vec::new(), Vec::new());
    for run in stalls::leaderless(facts) {
        let (mut refusals, mut unsure) = (BTreeMap::new(), Vec::new());
        for candidate in &run.candidates {
            for round in candidate.rounds().filter(|round| round.reply == Reply::Rejected) {
                // A peer that keeps its older term may still hear from a leader (section 6).
                let term = Some(candidate.term);
                if trace.event(round.replied).term() != term || has_voted(round, term) || has_voted(round, None) {
                    continue;
                }
                match deserves_vote(facts, round) {
                    Some(true) => _ = refusals.insert(candidate.term, round),
                    Some(false) => {}
                    None => unsure.push(round.to),
                }
            }
        }
        if refusals.len() as u64 >= thresholds.value(&TERMS) {
            findings.extend(report(facts, &refusals, run.recovered));
        } else if (refusals.len() + unsure.len()) as u64 >= thresholds.value(&TERMS) {
            unknown.extend(unsure);
        }
    }
    let mut gaps = stalls::vote_gaps(facts);
    gaps.extend(stalls::unrecorded(facts, unknown, "the votes and log positions that would explain refused votes"));
    Outcome::new(findings, gaps)
}

/// Whether the candidate's log is at least as up-to-date as the voter's; `None` if the voter's state is unknown.
fn deserves_vote(facts: &Facts<'_>, round: &Round) -> Option<bool> {
    if !facts.coverage().peer(round.to).writes(Kind::Vote)
        || facts.losses().are_in(facts.trace().event(round.replied).source())
    {
        return None;
    }
    let offered = (Term(number(facts.trace().event(round.sent), "last_term")?), round.last.get()?);
    let own = facts.logs().at(round.to, round.replied).and_then(|log| log.end());
    // All logs are empty until there has been a leader.
    let never_led = facts.rounds().leaders.is_empty() && facts.roles().claims().is_empty() && facts.logs().is_empty();
    let (index, term) = own.or((never_led && offered.1 == 0).then_some((0, Term(0))))?;
    Some(offered >= (term, index))
}

fn report(facts: &Facts<'_>, refusals: &BTreeMap<Term, &Round>, recovered: bool) -> Option<Finding> {
    let ((from, first), (to, last)) = refusals.first_key_value().zip(refusals.last_key_value())?;
    let title = format!(
        "{} has not voted in term {from} and refuses a candidate whose log is up-to-date; {} elections up to term {to} fail this way",
        Words(facts.trace()).peer(first.to),
        refusals.len()
    );
    let mut finding =
        Finding::new(Class::Happened, stalls::nature(facts, first.sent, recovered), first.replied, title, "");
    // The step that adopts the term is the one that must clear the vote.
    let changes = facts.changes().between(first.to, first.sent, first.replied).iter();
    let adopts = |event: &&EventId| facts.trace().event(**event).kind() == Some(Kind::TermChange);
    if let Some(change) = changes.rev().find(adopts) {
        finding.witness(*change, crate::describe::raft::change_text(facts.trace(), *change));
    }
    [last, first].into_iter().for_each(|round| stalls::witness(facts, &mut finding, round));
    let scope = facts.trace().peers().scope(first.to);
    finding.affected_by = [from, to].map(|term| (Object::Election(scope, *term), last.returned)).into();
    Some(finding)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::DETECTOR;
    use crate::test_support::script::expect;

    #[test]
    fn voted_for_is_never_cleared() {
        expect(DETECTOR.name, &["error", "5 elections"], |run| {
            run.campaign(1, false);
            (0..5).for_each(|_| run.campaign(0, false));
        });
    }

    #[test]
    fn a_stale_log_is_a_cause() {
        expect(DETECTOR.name, &[], |run| {
            run.elect(1, 1..=1);
            run.campaign(1, false);
            (0..5).for_each(|_| run.campaign(0, false));
        });
    }

    #[test]
    fn another_vote_is_a_cause() {
        expect(DETECTOR.name, &[], |run| {
            for term in 1..=6 {
                run.emit(1, "vote", json!({"for": 2, "term": term}));
                run.campaign(0, false);
            }
        });
    }

    #[test]
    fn a_later_candidacy_is_not_a_cause() {
        expect(DETECTOR.name, &["error"], |run| {
            for _ in 0..5 {
                run.campaign(0, false);
                run.emit(1, "role", json!({"role": "candidate"}));
                run.campaign(1, true);
            }
        });
    }
}

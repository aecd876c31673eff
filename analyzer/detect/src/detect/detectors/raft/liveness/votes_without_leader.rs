//! The `votes-without-leader` detector: reports Raft candidates that receive the votes of a majority and still do not
//! become leader.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::stalls::{self, Leaderless};
use crate::detect::gaps;
use crate::facts::Facts;
use crate::facts::raft::rounds::{Reply, Round, Sender};
use crate::finding::{Class, Finding, Object, Outcome};

const TERMS: Threshold = Threshold {
    name: "votes-without-leader.terms",
    what: "how many won elections may pass without a leader",
    default: 3,
    reason: "an election timer can fire just before the deciding vote is counted, but rarely three times running",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "votes-without-leader",
    summary: "a candidate receives a majority of votes and does not become leader",
    explain: Explain {
        what_it_is: "\
In several terms with no leader between them, the votes of a majority reach a candidate, and it neither becomes \
leader nor sends AppendEntries.",
        why_it_matters: "\
The cluster stays without a leader although a majority can communicate. The bug often shows only while a peer is \
down, when every remaining vote is needed.",
        example: "  let replies = join_all(requests).await;   // also waits for the peer that is down
  if granted(replies) > peers / 2 { .. }    // omits the candidate's own vote",
        how_to_fix: "\
Count each vote when it arrives, starting with the candidate's own, and become leader as soon as votes > peers / 2 \
(Figure 2, Candidates). Keep the election timeout well above the round-trip time (section 5.6). Send RequestVote to \
all peers in parallel, and reset the election timer when an election starts.",
        trace: include_str!("examples/votes_without_leader.txt"),
    },
    needs: &[Need::Rpcs, Need::Logs, Need::Advances, Need::Configs, Need::Roles],
    judges_by: stalls::KINDS,
    thresholds: &[TERMS],
    idle: stalls::no_votes,
    run,
};

/// An election in which the votes of a majority reached the candidate.
struct Won<'r> {
    candidate: &'r Sender,
    votes: Vec<&'r Round>,
    decided: EventId,
    /// Whether the peer was still a candidate of that term.
    in_time: bool,
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let findings = stalls::leaderless(facts).into_iter().filter_map(|run| check(facts, &run, thresholds.value(&TERMS)));
    let candidates = &facts.rounds().candidates;
    let roleless = candidates.iter().map(|it| it.peer).filter(|peer| !facts.coverage().peer(*peer).writes(Kind::Role));
    let mut gaps = stalls::vote_gaps(facts);
    gaps.extend(stalls::membership_gap(facts, candidates));
    gaps.extend(gaps::of_peers(facts, roleless.collect(), |one| gaps::never(facts, one, "`role`")));
    Outcome::new(findings.collect(), gaps)
}

fn won<'r>(facts: &Facts<'_>, candidate: &'r Sender) -> Option<Won<'r>> {
    let is_candidate = |id| {
        let event = facts.trace().event(id);
        let role = facts.roles().stated_at(candidate.peer, event.incarnation(), id);
        event.term() == Some(candidate.term) && role.is_some_and(|role| &*role.role == "candidate")
    };
    let granted =
        candidate.links.iter().filter_map(|link| link.rounds.iter().find(|round| round.reply == Reply::Accepted));
    let votes = stalls::quorum(facts, candidate, candidate.first, granted)?;
    let decided = votes.last()?.returned;
    let in_time = is_candidate(dequeued(facts, decided, stalls::elapsed(facts, candidate.first, decided)));
    is_candidate(candidate.first).then_some(Won { candidate, votes, decided, in_time })
}

/// Follows a reply through the peer's channels for up to `limit` ns: an event loop cannot count a vote that is still
/// queued.
fn dequeued(facts: &Facts<'_>, returned: EventId, limit: u64) -> EventId {
    const MAX_EDGES: usize = 4096;
    let trace = facts.trace();
    if !trace.event(returned).peer().is_some_and(|peer| facts.coverage().peer(peer).writes(Kind::ChanReceived)) {
        return returned;
    }
    let edges = trace.edges().from(returned).take(MAX_EDGES);
    edges.take_while(|edge| stalls::elapsed(facts, returned, edge.taker) <= limit).fold(returned, |at, edge| {
        let [holder, sender, received] = [at, edge.giver, edge.taker].map(|event| trace.event(event));
        let is_passed_on = sender.line() == holder.line() && edge.channel_send(trace) > Some(at);
        if is_passed_on && received.peer() == holder.peer() { edge.taker } else { at }
    })
}

fn check(facts: &Facts<'_>, run: &Leaderless<'_>, least: u64) -> Option<Finding> {
    let (timely, late): (Vec<_>, Vec<_>) =
        run.candidates.iter().filter_map(|it| won(facts, it)).partition(|won| won.in_time);
    let latest = run.candidates.last()?;
    let is_fatal = !run.recovered && stalls::test_failed(facts, latest.first);
    // With no later election, a single ignored majority is enough.
    let hangs = timely.last().is_some_and(|won| {
        let end = stalls::test_end(facts, won.decided).filter(|_| is_fatal && won.candidate.term == latest.term);
        end.is_some_and(|end| stalls::outlasts_grace(facts, won.decided, end))
    });
    let (elections, outcome) = if timely.len() as u64 >= least || hangs {
        (timely, "and does not become leader")
    } else if is_fatal && late.len() as u64 >= least.saturating_mul(2) {
        (late, "only after it has abandoned that election")
    } else {
        return None;
    };
    let (first, last, words) = (elections.first()?, elections.last()?, Words(facts.trace()));
    let (name, term, key_event) = (words.peer(first.candidate.peer), first.candidate.term, first.decided);
    let mut title = format!("{name} receives a majority of votes for term {term} {outcome}");
    if elections.len() > 1 {
        title += &format!("; {} elections up to term {} end this way", elections.len(), last.candidate.term);
    }
    let mut finding =
        Finding::new(Class::Happened, stalls::nature(facts, key_event, run.recovered), key_event, title, "");
    for Won { candidate, votes, .. } in [first, last] {
        let (name, term) = (words.peer(candidate.peer), candidate.term);
        finding.witness(candidate.first, format!("{name} requests votes for term {term}"));
        for (place, vote) in votes.iter().enumerate().rev().take(3) {
            let (voter, count) = (words.peer(vote.to), place + 2);
            finding.witness(vote.returned, format!("{name} receives the vote of {voter}: {count} votes with its own"));
            finding
                .affected_by
                .extend(facts.trace().event(vote.returned).task().map(|task| (Object::Task(task), vote.returned)));
        }
    }
    finding.order_witnesses();
    finding.peers = elections.iter().map(|won| won.candidate.peer).collect();
    finding.term = Some(term);
    Some(finding)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::DETECTOR;
    use crate::test_support::script::expect;

    #[test]
    fn three_majorities_are_ignored() {
        expect(DETECTOR.name, &["error", "3 elections"], |run| {
            (0..3).for_each(|_| run.campaign(0, true));
        });
    }

    #[test]
    fn a_later_leader_makes_it_a_warning() {
        expect(DETECTOR.name, &["warning"], |run| {
            (0..3).for_each(|_| run.campaign(0, true));
            run.elect(0, 1..=4);
        });
    }

    #[test]
    fn the_candidate_waits_forever() {
        expect(DETECTOR.name, &["error"], |run| {
            run.campaign(0, true);
            run.wait(2_000);
        });
    }

    #[test]
    fn a_timer_may_fire_before_the_vote_is_counted() {
        expect(DETECTOR.name, &[], |run| {
            run.campaign(0, true);
            run.campaign(0, true);
        });
    }

    #[test]
    fn a_vote_may_still_be_queued_when_the_term_ends() {
        expect(DETECTOR.name, &[], |run| {
            for item in 1..=3 {
                run.campaign(0, true);
                run.emit(0, "chan.sent", json!({"chan": 1, "item": item}));
                run.terms[0] += 1;
                run.emit(0, "chan.received", json!({"task": 9, "chan": 1, "item": item}));
            }
        });
    }

    #[test]
    fn two_of_five_are_not_a_majority() {
        expect(DETECTOR.name, &[], |run| {
            run.emit(0, "config", json!({"voters": [0, 1, 2, 3, 4]}));
            (0..3).for_each(|_| run.campaign(0, true));
        });
    }
}

//! The `two-leaders-in-term` detector: reports two Raft peers that claim to lead the same term.
//!
//! A *claim* is a `role` event that says leader. It is also a claim if a leader keeps acting as one after its term has
//! risen, without recording a new role. A peer that claims a term again after a restart counts once.
//!
//! Some systems identify a leader by term *and* peer, so a term may have several. Their traces declare
//! `"meta":{"leader-id":"term,peer"}` in the header, and this detector does not apply to them.

mod announced;

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Dense, EventId, PeerId, PeerScope, RpcId};
use peerscope_trace::text::enumerate;

use crate::describe;
use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::elections::{Election, Past, is_refusal};
use crate::detect::detectors::raft::inferred_roles;
use crate::detect::gaps::{self, missing_parts};
use crate::facts::raft::changes::Changes;
use crate::facts::{Claim, Facts};
use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome};
use crate::kinds::GapKind;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "two-leaders-in-term",
    summary: "two peers are leader in the same term",
    explain: Explain {
        what_it_is: "\
Two peers of one cluster consider themselves leader of the same term. This violates Election Safety (section 5.2): a \
leader needs a majority, each peer votes once per term, and any two majorities overlap. Simultaneous leaders of \
different terms are allowed.",
        why_it_matters: "\
Both leaders assign the same index and term to different commands. Followers treat those entries as identical, so the \
logs diverge permanently and committed commands are lost or applied inconsistently.",
        example: "\
Three peers, a slow network:
  term 1: peer 0 requests votes; peers 1 and 2 grant them, the replies are slow
  term 2: peer 1 requests votes; peer 0 moves to term 2 and votes for peer 1, and so does peer 2
  term 2: peer 0 counts the two votes of term 1 and becomes leader
  term 2: peer 1 counts its votes and becomes leader",
        how_to_fix: "\
Start from the root cause in the report. If stale votes were counted, check currentTerm and the role after each \
reply. If a peer voted twice, persist votedFor before replying (Figure 2, State). If a leader kept its role in a new \
term, convert to follower whenever currentTerm increases (Figure 2, All Servers).",
        trace: include_str!("examples/two_leaders_in_term.txt"),
    },
    needs: &[Need::Order, Need::Roles, Need::Holds, Need::Rpcs],
    judges_by: &[Kind::Role, Kind::TermChange, Kind::Vote],
    thresholds: &[],
    idle: |facts| {
        if facts.has_many_leaders() {
            return Some("`leader-id` allows several leaders per term");
        }
        let led = gaps::written(facts, &[Kind::Role]) || !facts.roles().claims().is_empty();
        (!led).then_some("no peer records a role")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    if facts.has_many_leaders() {
        return Outcome::default();
    }
    let trace = facts.trace();
    let mut terms: BTreeMap<(PeerScope, Term), Vec<Claim>> = BTreeMap::new();
    // A role that was restored from disk is not a new claim.
    for claim in facts.roles().claims().iter().filter(|claim| !trace.event(claim.event).restored()) {
        let claims = terms.entry((trace.peers().scope(claim.peer), claim.term)).or_default();
        if claims.iter().all(|other| other.peer != claim.peer) {
            claims.push(*claim);
        }
    }
    terms.retain(|_, claims| claims.len() > 1);
    let mut outcome = Outcome::new(Vec::new(), missing_parts(facts));
    if facts.roles().are_announced() {
        announced::judge(facts, terms.values(), &mut outcome);
        return outcome;
    }
    if !terms.is_empty() {
        let past = Past::new(facts);
        outcome.findings = terms.values().map(|claims| report(&past, claims)).collect();
    }
    outcome.gaps.extend(gaps(facts));
    outcome
}

/// The maximum number of witnesses in a finding.
const MAX_WITNESSES: usize = 10;

/// How many changes between an election and the claim are looked at: a peer may claim many terms after one election.
const MOST_CHANGES: usize = 256;

/// The role of a witness in the finding, most important first. If there are too many, the last are dropped.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Claim,
    Election,
    /// A vote for one claimant by a peer that also voted for another claimant, or is one itself.
    VoteGivenAway,
    SteppingDown,
    /// A claimant counts a vote that it requested in another term.
    OldVote,
    Vote,
}

fn report(past: &Past<'_, '_>, claims: &[Claim]) -> Finding {
    let facts = past.facts;
    let trace = facts.trace();
    let words = Words(trace);
    let elections: Vec<_> = claims.iter().map(|claim| past.election(claim)).collect();
    let peers: Vec<_> = claims.iter().map(|claim| claim.peer).collect();
    let term = claims[0].term;
    let title =
        format!("{} {} claim to lead term {term}", words.peers(&peers), if peers.len() == 2 { "both" } else { "all" });
    let mut finding = Finding::new(Class::Happened, Nature::Violation, claims[1].event, title, "");
    let mut evidence = evidence(facts, past.changes, &elections);
    evidence.sort();
    evidence.dedup_by_key(|(_, event)| *event);
    let mut shown: Vec<EventId> = Vec::new();
    for (part, event) in evidence {
        if shown.len() < MAX_WITNESSES && !shown.contains(&event) {
            shown.push(event);
            let text = match part {
                Part::Claim if trace.event(event).kind() != Some(Kind::Role) => {
                    format!("{} acts as leader in term {term} without being elected in it", words.actor(event))
                }
                Part::OldVote => old_vote(facts, event),
                _ => describe::raft::change_text(trace, event),
            };
            finding.witness(event, text);
        }
    }
    finding.order_witnesses();
    finding.affected_by = elections.iter().flat_map(|election| election.stands_on(facts)).collect();
    finding.affects = vec![Object::Election(trace.peers().scope(claims[0].peer), term)];
    finding.affected_by.sort();
    finding.affected_by.dedup();
    finding.peers = peers;
    finding.term = Some(term);
    inferred_roles::weaken(facts, finding)
}

/// Describes the counting of a stale vote, as in `peer 0 counts a vote of term 1 in term 2`.
fn old_vote(facts: &Facts<'_>, used: EventId) -> String {
    let trace = facts.trace();
    let words = Words(trace);
    let event = trace.event(used);
    let term = describe::in_term(event.term());
    let rpc = match event.body() {
        Body::ReplyUsed(body) => body.rpc.and_then(|id| trace.tables().rpcs.get((), id)),
        _ => None,
    };
    let asked = rpc.and_then(|rpc| trace.event(facts.rpcs().get(rpc).send?).term());
    let vote = asked.map_or_else(|| "an older vote".into(), |asked| format!("a vote of term {asked}"));
    format!("{} counts {vote}{term}", words.actor(used))
}

/// All candidate witnesses, each with its role in the finding.
fn evidence(facts: &Facts<'_>, changes: &Changes, elections: &[Election]) -> Vec<(Part, EventId)> {
    let trace = facts.trace();
    let mut evidence = Vec::new();
    for (place, election) in elections.iter().enumerate() {
        let Claim { peer, term, event } = election.claim;
        evidence.push((Part::Claim, event));
        evidence.extend(election.candidacy.map(|(began, _)| (Part::Election, began)));
        for (voter, vote) in &election.votes {
            let others = elections.iter().enumerate().filter(|(other, _)| *other != place).map(|(_, other)| other);
            let twice = others.clone().any(|other| other.votes.iter().any(|(double, _)| double == voter));
            evidence.push((if twice && voter != &peer { Part::VoteGivenAway } else { Part::Vote }, *vote));
        }
        let asked = |rpc: RpcId| facts.rpcs().get(rpc).send.and_then(|send| trace.event(send).term());
        let old = election.counted.iter().filter(|(_, rpc)| asked(*rpc).is_some_and(|asked| asked != term));
        let old = old.filter(|(_, rpc)| !is_refusal(facts, *rpc));
        evidence.extend(old.map(|(used, _)| (Part::OldVote, *used)));
        // The events that changed the claimant's state between its election (or the term that it led) and its claim.
        let led = election.led.inspect(|(began, _)| evidence.push((Part::Election, *began)));
        let Some((began, stood_in)) = led.or(election.candidacy) else { continue };
        if stood_in == Some(term) {
            continue;
        }
        for &change in changes.between(peer, began, event).iter().take(MOST_CHANGES) {
            let view = trace.event(change);
            let away = matches!(view.body(), Body::Vote(body)
                if body.candidate.is_some_and(|id| trace.peer_of(view, id) != Some(peer)));
            if view.term() > stood_in {
                evidence.push((if away { Part::VoteGivenAway } else { Part::SteppingDown }, change));
            }
        }
    }
    evidence
}

/// The coverage gaps that could hide a claim.
fn gaps(facts: &Facts<'_>) -> Vec<Gap> {
    let mut gaps: Vec<Gap> = gaps::silent(facts).into_iter().collect();
    gaps.extend(roles_unseen(facts));
    gaps.extend(members_unseen(facts));
    gaps.extend(strange_roles(facts));
    gaps.extend(gaps::termless(facts, |body| match body {
        Body::Role(body) => body.role.is_none_or(|role| role.eq_ignore_ascii_case("leader")),
        _ => false,
    }));
    gaps.extend(gaps::peerless(facts, &[Kind::Role]));
    gaps
}

/// A coverage gap for peers that record terms or votes but no role, and so may have been leader. A peer is exempt if it
/// records its votes, never voted for itself, and does nothing that only leaders do.
fn roles_unseen(facts: &Facts<'_>) -> Option<Gap> {
    let (trace, coverage) = (facts.trace(), facts.coverage());
    let roleless = |peer: &PeerId| {
        let covered = coverage.peer(*peer);
        covered.events > 0 && !covered.writes(Kind::Role) && !gaps::is_silent(facts, *peer)
    };
    let mut peers: Vec<_> = trace.peers().ids().filter(roleless).collect();
    if !peers.is_empty() {
        let mut stood = vec![false; trace.peers().len()];
        for event in trace.events_of(&[Kind::Vote]) {
            if let (Body::Vote(body), Some(peer)) = (event.body(), event.peer()) {
                stood[peer.index()] |= body.candidate.is_none_or(|id| trace.peer_of(event, id) == Some(peer));
            }
        }
        peers.retain(|peer| {
            let covered = coverage.peer(*peer);
            stood[peer.index()] || !covered.writes(Kind::Vote) || covered.writes(Kind::Progress)
        });
    }
    let gap = gaps::of_peers(facts, peers, |one| gaps::never(facts, one, "`role`"))?;
    Some(gaps::advise_to_write(facts, gap, "add role! wherever the role changes"))
}

/// A coverage gap for members that have no events. Their trace files may be missing.
fn members_unseen(facts: &Facts<'_>) -> Option<Gap> {
    let trace = facts.trace();
    if !gaps::written(facts, &[Kind::PeerStart, Kind::Config]) {
        return None;
    }
    let mut peers = Vec::new();
    for event in trace.events_of(&[Kind::PeerStart, Kind::Config]) {
        let ids = match event.body() {
            Body::PeerStart(body) => body.members,
            Body::Config(body) => body.voters,
            _ => None,
        };
        let members = ids.iter().flat_map(|ids| ids.iter()).filter_map(|id| trace.peer_of(event, id));
        peers.extend(members.filter(|peer| facts.coverage().peer(*peer).events == 0));
        peers.sort();
        peers.dedup();
    }
    let gap = gaps::of_peers(facts, peers, |one| {
        let (is, write) = if one { ("is a member", "records") } else { ("are members", "record") };
        format!("{is} and {write} nothing in this trace")
    })?;
    Some(gap.advise("if it runs in another process, pass that trace too"))
}

/// A coverage gap for role names that the trace format does not define, since they might mean leader.
fn strange_roles(facts: &Facts<'_>) -> Option<Gap> {
    const MOST: usize = 4;
    let strange = facts.roles().unknown_words();
    let mut names: Vec<_> = strange.iter().map(|(_, word, _)| format!("{word:?}")).collect();
    names.sort();
    names.dedup();
    let roles = if names.len() == 1 { "role" } else { "roles" };
    if names.len() > MOST {
        let more = names.split_off(MOST).len();
        names.push(format!("{more} more"));
    }
    let gap = gaps::of_peers(facts, strange.iter().map(|(peer, ..)| *peer).collect(), |one| {
        format!("{} the unknown {roles} {}", if one { "records" } else { "record" }, enumerate(&names))
    })?;
    Some(gap.about(GapKind::Unreadable("role")).advise("expected follower, candidate, leader, precandidate or learner"))
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    #[test]
    fn one_voter_gives_two_votes() {
        check_ended(
            r#"
            {"ts":10,"peer":0,"term":3,"kind":"role","role":"candidate"}
            {"ts":11,"peer":1,"term":3,"kind":"role","role":"candidate"}
            {"ts":12,"peer":2,"term":3,"kind":"term"}
            {"ts":20,"peer":2,"term":3,"kind":"vote","for":0}
            {"ts":21,"peer":2,"term":3,"kind":"vote","for":1}
            {"ts":30,"peer":0,"term":3,"kind":"role","role":"leader"}
            {"ts":31,"peer":1,"term":3,"kind":"role","role":"leader"}

            error two-leaders-in-term: peers 0 and 1 both claim to lead term 3
              role peer 0 becomes candidate in term 3
              role peer 1 becomes candidate in term 3
              vote peer 2 votes for peer 0 in term 3
              vote peer 2 votes for peer 1 in term 3
              role peer 0 becomes leader in term 3
              role peer 1 becomes leader in term 3
              because of double-vote
            "#,
        );
    }

    #[test]
    fn votes_counted_elsewhere_are_found_by_their_replies() {
        // The reply is counted in one task, the role taken in another, and no lock is in the trace.
        check_ended(
            r#"
            {"ts":10,"peer":0,"task":1,"term":1,"kind":"role","role":"candidate","src":"a:1"}
            {"ts":20,"peer":0,"task":2,"term":1,"kind":"rpc.send","rpc":"a","method":"RequestVote","to":1,"src":"a:2"}
            {"ts":30,"peer":0,"task":3,"term":2,"kind":"term","src":"a:3"}
            {"ts":40,"peer":1,"task":9,"term":2,"kind":"role","role":"leader","src":"a:5"}
            {"ts":60,"peer":0,"task":2,"term":2,"kind":"rpc.return","rpc":"a","from":1}
            {"ts":62,"peer":0,"task":2,"term":2,"kind":"reply.used","rpc":"a","src":"a:4"}
            {"ts":63,"peer":0,"task":1,"term":2,"kind":"role","role":"leader","src":"a:5"}

            error two-leaders-in-term: peers 0 and 1 both claim to lead term 2
              a:1 peer 0 becomes candidate in term 1
              a:3 peer 0 moves to term 2
              a:5 peer 1 becomes leader in term 2
              a:4 peer 0 counts a vote of term 1 in term 2
              a:5 peer 0 becomes leader in term 2
              because of stale-reply-acted-on
            "#,
        );
    }

    #[test]
    fn a_leader_that_carries_on_after_its_term_rose() {
        check_ended(
            r#"
            {"ts":10,"peer":0,"term":1,"kind":"role","role":"leader","src":"a:1"}
            {"ts":20,"peer":1,"term":2,"kind":"role","role":"leader","src":"a:1"}
            {"ts":30,"peer":0,"term":2,"kind":"term","src":"a:2"}
            {"ts":40,"peer":0,"term":2,"kind":"progress","of":1,"next":3,"match":2,"src":"a:3"}

            error two-leaders-in-term: peers 0 and 1 both claim to lead term 2
              a:1 peer 0 becomes leader in term 1
              a:1 peer 1 becomes leader in term 2
              a:2 peer 0 moves to term 2
              a:3 peer 0 acts as leader in term 2 without being elected in it
            "#,
        );
    }

    #[test]
    fn an_old_leader_that_does_not_know_yet_is_no_violation() {
        check_ended(
            r#"
            {"ts":10,"peer":0,"term":1,"kind":"role","role":"leader"}
            {"ts":20,"peer":1,"term":2,"kind":"role","role":"leader"}
            {"ts":30,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":40,"peer":0,"term":2,"kind":"role","role":"follower"}

            clean two-leaders-in-term
            "#,
        );
    }

    #[test]
    fn clusters_tests_and_incarnations_are_distinguished() {
        check_ended(
            r#"
            {"ts":10,"test":"a","cluster":1,"peer":0,"term":1,"kind":"role","role":"leader"}
            {"ts":20,"test":"a","cluster":2,"peer":1,"term":1,"kind":"role","role":"leader"}
            {"ts":30,"test":"b","cluster":1,"peer":1,"term":1,"kind":"role","role":"leader"}
            {"ts":40,"test":"a","cluster":1,"peer":0,"inc":1,"term":1,"kind":"role","role":"leader"}

            clean two-leaders-in-term
            "#,
        );
    }

    #[test]
    fn a_term_may_have_two_leaders_if_leader_ids_include_the_peer() {
        check_ended(
            r#"
            {"peerscope":1,"unit":"ns","meta":{"leader-id":"term,peer"}}
            {"ts":10,"peer":0,"term":1,"kind":"role","role":"leader"}
            {"ts":20,"peer":1,"term":1,"kind":"role","role":"leader"}

            idle two-leaders-in-term: `leader-id` allows several leaders per term
            "#,
        );
    }

    #[test]
    fn servers_and_clients_need_no_leader() {
        check_ended(
            r#"
            {"ts":10,"peer":"client","task":1,"kind":"rpc.send","rpc":1,"method":"Get","to":"server"}
            {"ts":20,"peer":"server","task":2,"kind":"rpc.recv","rpc":1,"method":"Get","from":"client"}
            {"ts":30,"peer":"server","task":2,"kind":"rpc.reply","rpc":1}
            {"ts":40,"peer":"client","task":1,"kind":"rpc.return","rpc":1,"outcome":"ok"}

            idle apply-gap: no peer applies an entry
            idle double-vote: no peer votes
            idle term-regression: no peer records a term
            idle two-leaders-in-term: no peer records a role
            "#,
        );
    }

    #[test]
    fn a_silent_peer_may_have_claimed_anything() {
        check(
            r#"
            {"ts":10,"peer":0,"term":1,"kind":"role","role":"leader"}
            {"ts":20,"peer":1,"kind":"log","msg":"hello"}

            gap two-leaders-in-term: the trace is truncated; later events are unknown
            gap two-leaders-in-term: peer 1 never records `term`, `role` or `vote` (1)
            "#,
        );
    }
}

//! The `leader-without-majority` detector: reports a Raft peer that becomes leader without the votes of a majority.
//!
//! The proof rests on votes that were *not* cast, so missing data counts in the leader's favor. A peer counts as a
//! possible voter unless the trace shows all that it did in the term. A recorded vote counts unless it was certainly
//! cast after the peer became leader.

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, PeerId};

use crate::describe;
use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::elections::{Past, is_refusal};
use crate::detect::detectors::raft::inferred_roles;
use crate::detect::detectors::raft::protocol;
use crate::detect::gaps;
use crate::facts::raft::quorums::{Minority, Quorum, Quorums};
use crate::facts::raft::steps::last_input;
use crate::facts::{Ballot, Claim, Facts};
use crate::finding::LEADER_WITHOUT_MAJORITY;
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: LEADER_WITHOUT_MAJORITY,
    summary: "a peer becomes leader without a majority of votes",
    explain: Explain {
        what_it_is: "\
A peer becomes leader before a majority of its own configuration has voted for it in that term. Joint consensus \
requires a majority of both the old and the new voters (sections 5.2 and 6).",
        why_it_matters: "\
Only a majority guarantees that no other peer wins the term and that some voter has every committed entry. Without \
one, a term can have two leaders and committed entries can be overwritten.",
        example: "\
Five peers, two of them partitioned:
  peer 0, term 4: votes for itself, and gets the vote of peer 1
  peer 0: counts a duplicate reply, and becomes leader with two of five votes",
        how_to_fix: "\
Count voters, not replies: keep the set of peers that granted their vote in currentTerm, and clear it for each \
election. Become leader when it contains a majority of the current configuration (Figure 2, Candidates). Count a \
reply only if voteGranted is true. Convert to follower in the critical section that adopts a higher term (Figure 2, \
All Servers).",
        trace: include_str!("examples/leader_without_majority.txt"),
    },
    needs: &[Need::Order, Need::Roles, Need::Ballots, Need::Configs, Need::Rpcs, Need::Holds],
    judges_by: &[Kind::Role, Kind::Vote, Kind::PeerStart, Kind::Config],
    thresholds: &[],
    idle: |facts| {
        if !gaps::written(facts, &[Kind::Vote]) {
            return Some("no peer votes");
        }
        protocol::no_leaders(facts)
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    if !gaps::written(facts, &[Kind::Vote]) {
        return Outcome::new(Vec::new(), protocol::gaps(facts, &[Kind::Role]));
    }
    let trace = facts.trace();
    let mut quorums = Quorums::new(facts, |facts, peer| {
        let is_readable = facts.ballots().unreadable().binary_search(&peer).is_err();
        let records_votes = facts.accounts().is_declared(peer) || facts.coverage().peer(peer).writes(Kind::Vote);
        if is_readable && records_votes { facts.accounts().since(peer) } else { None }
    });
    let (mut found, mut grants) = (Vec::new(), None);
    let (mut lonely, mut unsure) = (Vec::new(), Vec::new());
    for claim in facts.roles().claims().iter().filter(|claim| !trace.event(claim.event).restored()) {
        let only = || facts.configs().only(trace, claim.peer);
        let Some(config) = facts.configs().at(claim.peer, claim.event).or_else(only) else {
            lonely.push(claim.peer);
            continue;
        };
        let event = trace.event(claim.event);
        let mut quorum = quorums.evaluate(config, claim.term, event, &voters(facts, claim, &[]));
        if let Quorum::Missing(_) = quorum {
            let granted = grants.get_or_insert_with(|| grants_by_candidacy(facts)).get(&(claim.peer, claim.term));
            quorum = quorums.evaluate(config, claim.term, event, &voters(facts, claim, granted.map_or(&[], |it| it)));
        }
        match quorum {
            Quorum::Seen => {}
            Quorum::Possible => unsure.push(claim.peer),
            Quorum::Missing(minority) => found.push((claim, minority)),
        }
    }
    let mut outcome = Outcome::new(Vec::new(), protocol::gaps(facts, &[Kind::Role, Kind::Vote]));
    if !found.is_empty() {
        let past = Past::new(facts);
        outcome.findings = found.into_iter().map(|(claim, minority)| report(&past, claim, minority)).collect();
    }
    let unknown = gaps::of_peers(facts, lonely, |one| {
        format!("{} and {}", if one { "leads" } else { "lead" }, gaps::never(facts, one, "the cluster's members"))
    });
    outcome.gaps.extend(unknown.map(|gap| gap.ask_to_record("record `members` in `peer.start`, or record `config`")));
    outcome.gaps.extend(gaps::of_peers(facts, unsure, |one| {
        format!("{}, but the trace may lack some votes", if one { "leads" } else { "lead" })
    }));
    outcome
}

/// The replies that grant a vote, each with its voter. A faulty voter may grant one without storing it.
fn grants_by_candidacy(facts: &Facts<'_>) -> BTreeMap<(PeerId, Term), Vec<(PeerId, EventId)>> {
    let mut grants = BTreeMap::<_, Vec<_>>::new();
    for rpc in facts.rpcs().all().filter(|rpc| !rpc.ambiguous) {
        let reply = rpc.return_.filter(|reply| facts.trace().event(*reply).field("granted") == Some(true));
        if let (Some(candidacy), Some(grant)) = (rpc.caller.zip(rpc.msg_term), rpc.callee.zip(reply)) {
            grants.entry(candidacy).or_default().push(grant);
        }
    }
    let trace = facts.trace();
    for reply in trace.events_with_field(&[Kind::MsgRecv], "granted").filter(|it| it.field("granted") == Some(true)) {
        let named = reply.field("from").and_then(|from| trace.peer_of(reply, from));
        let sender = named.or_else(|| trace.event(trace.pairs().send_of(reply.id())?).peer());
        if let (Some(candidacy), Some(voter)) = (reply.peer().zip(reply.field("msg_term")), sender) {
            grants.entry(candidacy).or_default().push((voter, reply.id()));
        }
    }
    grants
}

/// The peers whose votes may have preceded the claim to lead. The candidate's own vote counts unless it first voted
/// for another peer, because some programs record it after the role, or not at all.
fn voters(facts: &Facts<'_>, claim: &Claim, granted: &[(PeerId, EventId)]) -> Vec<PeerId> {
    let in_time = facts
        .ballots()
        .cast_for(claim.peer, claim.term)
        .filter(|ballot| !facts.order().before(claim.event, ballot.event));
    let mut voters: Vec<_> = in_time.map(|ballot| ballot.voter).collect();
    voters.extend(granted.iter().filter(|(_, reply)| *reply < claim.event).map(|(voter, _)| *voter));
    let is_cast = |ballot: &&Ballot| !ballot.is_unchanged;
    if facts.ballots().of(claim.peer, claim.term).iter().find(is_cast).is_none_or(|first| first.candidate == claim.peer)
    {
        voters.push(claim.peer);
    }
    voters.sort();
    voters.dedup();
    voters
}

fn report(past: &Past<'_, '_>, claim: &Claim, minority: Minority) -> Finding {
    let facts = past.facts;
    let trace = facts.trace();
    let words = Words(trace);
    let (leader, term) = (words.peer(claim.peer), claim.term);
    let is_elected = trace.event(claim.event).kind() == Some(Kind::Role);
    let title = if is_elected {
        format!("{leader} leads term {term} with votes from {minority}")
    } else {
        format!("{leader} remains leader in term {term} without being elected in it")
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, claim.event, title, "");
    let election = past.election(claim);
    let began = election.candidacy.filter(|_| election.led.is_none()).or(election.led);
    began.into_iter().for_each(|(began, _)| finding.witness(began, describe::raft::change_text(trace, began)));
    for (_, vote) in election.votes.iter().filter(|(_, vote)| trace.event(*vote).term() == Some(term)).take(MOST_VOTES)
    {
        finding.witness(*vote, describe::raft::change_text(trace, *vote));
    }
    let refusal = election.counted.iter().find(|(_, rpc)| is_elected && is_refusal(facts, *rpc));
    if let Some(rpc) = refusal.map(|(_, rpc)| facts.rpcs().get(*rpc))
        && let Some((reply, voter)) = rpc.return_.zip(rpc.callee)
    {
        finding
            .witness(reply, format!("{leader} receives voteGranted=false from {}, and counts it", words.peer(voter)));
        finding.title.push_str(": it counts a refused vote");
    }
    if let Some((led, _)) = election.led {
        let changes = facts.changes().between(claim.peer, led, claim.event).iter().map(|at| trace.event(*at));
        if let Some(change) = changes.rev().find(|change| change.kind() == Some(Kind::TermChange)) {
            // The assignment may be in a setter, so the handler is shown too.
            let handler = last_input(facts, change.id()).filter(|input| input.id() > led && input.src().is_some());
            handler.into_iter().for_each(|input| finding.witness(input.id(), format!("{leader} receives a request")));
            finding.witness(change.id(), describe::raft::change_text(trace, change.id()));
            if !is_elected && change.src().is_some() {
                finding.key_event = change.id();
            }
        }
    }
    let text = if is_elected {
        describe::raft::change_text(trace, claim.event)
    } else {
        format!("{leader} acts as leader in term {term}")
    };
    finding.witness(claim.event, text);
    finding.order_witnesses();
    finding.peers = vec![claim.peer];
    finding.term = Some(term);
    let scope = trace.peers().scope(claim.peer);
    finding.affects = vec![Object::Election(scope, term), Object::History(scope)];
    finding.affected_by = election.stands_on(facts);
    finding.affected_by.retain(|(object, _)| !matches!(object, Object::Election(..)));
    inferred_roles::weaken(facts, finding)
}

/// The maximum number of votes shown as witnesses.
const MOST_VOTES: usize = 6;

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END, check_ended};
    use crate::testing::verdict::check;

    /// Peers 0 to 4 start with empty state.
    fn five() -> String {
        let start = |peer| {
            format!(
                "{{\"ts\":1,\"peer\":{peer},\"term\":0,\"kind\":\"peer.start\",\"how\":\"fresh\",\"members\":[0,1,2,3,4]}}\n\
                 {{\"ts\":1,\"peer\":{peer},\"term\":0,\"kind\":\"role\",\"role\":\"follower\"}}\n"
            )
        };
        (0..5).map(start).collect()
    }

    /// `count` other peers vote for peer 0 in term 1, and the rest for peer 4 in term 2. Peer 0 then becomes leader.
    fn votes(count: u32) -> String {
        let vote = |peer| {
            let (term, candidate) = if peer <= count { (1, 0) } else { (2, 4) };
            format!("{{\"ts\":{peer}0,\"peer\":{peer},\"term\":{term},\"kind\":\"vote\",\"for\":{candidate}}}\n")
        };
        let own = r#"{"ts":2,"peer":0,"term":1,"kind":"vote","for":0}"#;
        let leads = r#"{"ts":60,"peer":0,"term":1,"kind":"role","role":"leader","src":"raft.rs:65"}"#;
        format!("{own}\n{}{leads}", (1..5).map(vote).collect::<String>())
    }

    #[test]
    fn a_vote_that_was_granted_but_not_stored_counts() {
        let call = r#"{"ts":51,"peer":0,"term":1,"kind":"rpc.send","rpc":1,"to":3,"msg_term":1}
            {"ts":52,"peer":0,"term":1,"kind":"rpc.return","rpc":1,"from":3,"granted":true,"outcome":"ok"}"#;
        let events = votes(1).replace(r#"{"ts":60,"#, &format!("{call}\n{}", r#"{"ts":60,"#));
        check(&format!("{}{events}\n{END}\n\nclean leader-without-majority", five()));
    }

    #[test]
    fn so_does_one_that_was_granted_by_a_one_way_message() {
        let message = r#"{"ts":51,"peer":3,"term":2,"kind":"msg.send","msg":1,"to":0,"msg_term":1,"granted":true}
            {"ts":52,"peer":0,"term":1,"kind":"msg.recv","msg":1,"from":3,"msg_term":1,"granted":true}"#;
        let events = votes(1).replace(r#"{"ts":60,"#, &format!("{message}\n{}", r#"{"ts":60,"#));
        check(&format!("{}{events}\n{END}\n\nclean leader-without-majority", five()));
    }

    #[test]
    fn three_of_five_votes_are_a_majority() {
        check(&format!("{}{}\n{END}\n\nclean leader-without-majority", five(), votes(2)));
    }

    #[test]
    fn a_peer_that_records_no_votes_may_have_voted() {
        // Peers 2 and 3 are not instrumented for it.
        let unrecorded =
            votes(1).replace(r#""peer":2,"term":2,"kind":"vote","for":4"#, r#""peer":2,"term":2,"kind":"term""#);
        let unrecorded =
            unrecorded.replace(r#""peer":3,"term":2,"kind":"vote","for":4"#, r#""peer":3,"term":2,"kind":"term""#);
        let verdict = "gap leader-without-majority: peer 0 leads, but the trace may lack some votes (0)";
        check(&format!("{}{unrecorded}\n{END}\n\n{verdict}", five()));
    }

    #[test]
    fn a_peer_in_the_term_before_the_trace_may_have_voted_then() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":7,"kind":"peer.start","how":"attached","members":[0,1,2]}
            {"ts":2,"peer":0,"term":7,"kind":"role","role":"leader"}
            {"ts":3,"peer":1,"term":7,"kind":"role","role":"follower"}
            {"ts":3,"peer":2,"term":7,"kind":"role","role":"follower"}
            {"ts":4,"peer":1,"term":8,"kind":"vote","for":2}
            {"ts":4,"peer":2,"term":8,"kind":"vote","for":2}

            gap leader-without-majority: recording began after peer 0 started; earlier events are unknown (0)
            gap leader-without-majority: peer 0 leads, but the trace may lack some votes (0)
            "#,
        );
    }

    #[test]
    fn a_single_member_leads_by_its_own_vote() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":0,"kind":"peer.start","how":"fresh","members":[0]}
            {"ts":2,"peer":0,"term":1,"kind":"vote","for":0}
            {"ts":3,"peer":0,"term":1,"kind":"role","role":"leader"}

            clean leader-without-majority
            "#,
        );
    }

    #[test]
    fn a_joint_configuration_needs_both_majorities() {
        let joint = |joint: &str, verdict: &str| {
            check_ended(&format!(
                r#"
                {}
                {{"ts":1,"peer":0,"term":0,"kind":"config","voters":[0,1,2],"joint":[{joint}],"learners":[4]}}
                {}

                {verdict}
                "#,
                five(),
                votes(1)
            ));
        };
        joint("", "clean leader-without-majority");
        joint("[0,1]", "clean leader-without-majority");
        joint(
            "[2,3,4]",
            "error leader-without-majority: peer 0 leads term 1 with votes from 0 of 3 voters
               vote peer 0 votes for itself in term 1
               vote peer 1 votes for peer 0 in term 1
               raft.rs:65 peer 0 becomes leader in term 1",
        );
    }

    #[test]
    fn without_known_members_the_majority_is_unknown() {
        check(
            r#"
            {"ts":2,"peer":0,"term":1,"kind":"vote","for":0}
            {"ts":3,"peer":0,"term":1,"kind":"role","role":"leader"}

            gap leader-without-majority: the trace is truncated; later events are unknown
            gap leader-without-majority: peer 0 leads and never records the cluster's members (0)
            "#,
        );
    }

    #[test]
    fn the_own_vote_counts_although_it_is_recorded_after_the_role() {
        let alone = "error leader-without-majority: peer 0 leads term 1 with votes from 1 of 3 voters
              role peer 0 becomes leader in term 1";
        for (second_vote, verdict) in [(0, "clean leader-without-majority"), (1, alone)] {
            check_ended(&format!(
                r#"
                {{"ts":1,"peer":0,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}}
                {{"ts":1,"peer":1,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}}
                {{"ts":1,"peer":2,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}}
                {{"ts":2,"peer":1,"task":1,"term":1,"kind":"vote","for":{second_vote}}}
                {{"ts":2,"peer":2,"task":2,"term":1,"kind":"vote","for":2}}
                {{"ts":3,"peer":0,"task":3,"term":1,"kind":"role","role":"leader"}}
                {{"ts":4,"peer":0,"task":3,"term":1,"kind":"vote","for":0}}

                {verdict}
                "#
            ));
        }
    }
}

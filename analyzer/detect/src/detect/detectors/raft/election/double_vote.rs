//! The `double-vote` detector: reports a Raft peer that votes for two candidates in one term.
//!
//! A peer has one vote per term, so neither the order of the votes nor restarts between them matter. A vote restored
//! from disk counts as cast earlier. A vote does not count if a crash erased it before it was persisted or sent.
//!
//! A candidate's own vote helps no other peer. To give it up breaks Figure 2, but is harmless unless it leads that term.

use std::cell::OnceCell;

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, PeerId};
use rustc_hash::FxHashMap;

use crate::describe;
use crate::describe::Words;
use crate::detect::chains::section;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::elections::remembers_leader;
use crate::detect::detectors::raft::{inferred_roles, protocol};
use crate::facts::raft::refusals::Refusals;
use crate::facts::raft::steps::{Section, last_of_section};
use crate::facts::{Ballot, Facts};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "double-vote",
    summary: "a peer votes for two candidates in one term, possibly across a restart",
    explain: Explain {
        what_it_is: "\
A peer grants its vote to two different candidates in the same term. Each peer has one vote per term, even across \
restarts (section 5.2). Granting it again to the same candidate is correct. It is only a warning if a candidate \
gives up its own vote, and never leads that term.",
        why_it_matters: "\
Election Safety depends on two majorities sharing a peer that votes only once. With a second vote, two candidates can \
win the same term and append conflicting entries.",
        example: "  peer 2, term 3: votes for peer 0, replies, and crashes before persisting votedFor
  peer 2, restarted in term 3: has no votedFor, and votes for peer 1",
        how_to_fix: "\
Grant a vote only if votedFor is null or candidateId (Figure 2, RequestVote, step 2). Clear votedFor only when \
currentTerm increases. Persist both before replying, and restore both before handling requests (Figure 2, State). A \
vote is also forgotten if its file or its directory was not synced before a loss of power.",
        trace: include_str!("examples/double_vote.txt"),
    },
    needs: &[Need::Order, Need::Ballots, Need::Holds],
    judges_by: &[Kind::Vote],
    thresholds: &[],
    idle: protocol::no_votes,
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let words = Given { facts, by_peer: OnceCell::new() };
    let refusals = Refusals::new(facts);
    let mut findings = Vec::new();
    let mut has_undecided = false;
    for ballots in facts.ballots().by_term() {
        let real = ballots.iter().filter(|ballot| !refusals.cancel(ballot));
        let possible = ballots.iter().filter(|ballot| !refusals.cancel(ballot) || refusals.is_undecided(ballot));
        match evaluate(&words, real) {
            Some(finding) => findings.push(finding),
            None if ballots.iter().any(|ballot| refusals.is_undecided(ballot)) => {
                has_undecided |= evaluate(&words, possible).is_some();
            }
            None => {}
        }
    }
    let mut gaps = protocol::gaps(facts, &[Kind::Vote]);
    gaps.extend(protocol::unreadable_votes(facts));
    gaps.extend(has_undecided.then(protocol::undecided_vote));
    Outcome::new(findings, gaps)
}

/// Determines whether a vote took effect, by being persisted or sent to another peer.
struct Given<'f, 't> {
    facts: &'f Facts<'t>,
    /// For each peer: the events that may make a vote known. Built only if a peer has two votes.
    by_peer: OnceCell<FxHashMap<PeerId, Vec<EventId>>>,
}

impl Given<'_, '_> {
    fn records_saves(&self, peer: PeerId) -> bool {
        self.facts.coverage().peer(peer).writes(Kind::Persist)
    }

    fn by_peer(&self) -> &FxHashMap<PeerId, Vec<EventId>> {
        self.by_peer.get_or_init(|| {
            let mut by_peer: FxHashMap<PeerId, Vec<EventId>> = FxHashMap::default();
            let trace = self.facts.trace();
            for event in trace.events_of(&[Kind::Persist, Kind::RpcReply, Kind::RpcSend, Kind::MsgSend]) {
                let Some(peer) = event.peer() else { continue };
                let is_informative = match event.body() {
                    Body::RpcReply(body) => body.granted == Some(true),
                    Body::MsgSend(body) => body.granted == Some(true) || body.last_index.is_some(),
                    Body::RpcSend(body) => body.last_index.is_some(),
                    _ => true,
                };
                // A peer that records no saves may not record what its messages contain either.
                let may_have_vote = is_informative || !self.records_saves(peer);
                if may_have_vote && self.facts.stops().before(event).is_none() {
                    by_peer.entry(peer).or_default().push(event.id());
                }
            }
            by_peer
        })
    }

    /// Whether a crash erased the vote before it took effect.
    ///
    /// Without `persist` events, only the messages decide. If the vote was saved, the restart shows it as restored.
    fn is_forgotten(&self, vote: &Ballot) -> bool {
        let trace = self.facts.trace();
        let cast = trace.event(vote.event);
        if self.facts.stops().before(cast).is_some() {
            return true;
        }
        if vote.restored || self.facts.losses().are_in(cast.source()) {
            return false;
        }
        let all = self.by_peer().get(&vote.voter).map_or(&[][..], |all| all);
        let later = all[all.partition_point(|event| *event <= vote.event)..].iter().map(|event| trace.event(*event));
        let mut later = later.filter(|event| event.incarnation() == cast.incarnation());
        if self.records_saves(vote.voter) {
            return !later.any(|event| event.term() >= Some(vote.term));
        }
        let carrier = if vote.candidate == vote.voter { Kind::RpcSend } else { Kind::RpcReply };
        // The voter itself may never have needed that kind of message, so another peer can show that it is recorded.
        let coverage = self.facts.coverage();
        let records_messages = !all.is_empty() && (coverage.writes(carrier) || coverage.writes(Kind::MsgSend));
        records_messages && (later.next().is_none() || self.stays_under_lock(cast))
    }

    /// Whether the peer stops while the task that voted still holds its lock, and has passed nothing on. What other
    /// tasks send in that time is older than the vote.
    fn stays_under_lock(&self, cast: Event<'_>) -> bool {
        const WAYS_OUT: [Kind; 8] = [
            Kind::LockRelease,
            Kind::CondWait,
            Kind::TaskSpawn,
            Kind::ChanSend,
            Kind::ChanSent,
            Kind::RpcSend,
            Kind::RpcReply,
            Kind::MsgSend,
        ];
        let trace = self.facts.trace();
        let Some(line) = cast.line() else { return false };
        let Some(stop) = self.facts.stops().of(cast) else { return false };
        let holds_lock = self.facts.holds().held_by_line_at(line, cast.id()).next().is_some();
        let rest = std::iter::successors(Some(cast.id()), |at| trace.next_in_line(*at));
        let mut kinds = rest.take_while(|at| *at < stop.event).filter_map(|at| trace.event(at).kind());
        holds_lock && !kinds.any(|kind| WAYS_OUT.contains(&kind))
    }
}

/// The votes of one peer in one term.
fn evaluate<'b>(given: &Given<'_, '_>, mut ballots: impl Iterator<Item = &'b Ballot>) -> Option<Finding> {
    let (facts, peers) = (given.facts, given.facts.trace().peers());
    let life = |ballot: &Ballot| facts.trace().event(ballot.event).incarnation();
    let mut kept = ballots.next()?;
    let mut harmless = None;
    for ballot in ballots {
        if ballot.candidate == kept.candidate {
            // A vote that is repeated after a restart was not forgotten.
            if life(kept) < life(ballot) && given.is_forgotten(kept) {
                kept = ballot;
            }
            continue;
        }
        // If a term may have several leaders, a peer may vote again for a candidate with a higher ID.
        let is_larger = peers.id(ballot.candidate) > peers.id(kept.candidate);
        let is_forgotten = || life(kept) < life(ballot) && given.is_forgotten(kept);
        let is_leader =
            |ballot: &Ballot| !ballot.restored && remembers_leader(facts, ballot.event, ballot.candidate, ballot.term);
        // The term may still rise in this critical section.
        let is_unfinished = || facts.coverage().cut_off && last_of_section(facts, ballot.event, &[]) == Section::Open;
        if facts.has_many_leaders() && is_larger
            || is_forgotten()
            || is_leader(ballot)
            || life(kept) < life(ballot) && is_leader(kept)
        {
            kept = ballot;
        } else if !ballot.restored && !is_unfinished() {
            let mut finding = report(facts, kept, ballot);
            if kept.candidate != kept.voter || has_led(facts, kept) {
                return Some(finding);
            }
            finding.downgrade();
            // A third vote would be the second that another peer can count.
            (kept, harmless) = (ballot, Some(finding));
        }
    }
    harmless
}

/// Whether the voter leads the term of `ballot` at any time, by its role or by the requests that it sends.
fn has_led(facts: &Facts<'_>, ballot: &Ballot) -> bool {
    let has_role = facts.roles().claim(ballot.voter, ballot.term).is_some() && !inferred_roles::are_inferred(facts);
    has_role || facts.rounds().leaders.iter().any(|leader| (leader.peer, leader.term) == (ballot.voter, ballot.term))
}

fn report(facts: &Facts<'_>, first: &Ballot, second: &Ballot) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let (voter, term) = (words.peer(first.voter), first.term);
    let restarted = trace.event(first.event).incarnation() != trace.event(second.event).incarnation() || first.restored;
    let after = if restarted { ", across a restart" } else { "" };
    let candidate = |ballot: &Ballot| {
        if ballot.candidate == ballot.voter { "itself".into() } else { words.peer(ballot.candidate) }
    };
    let title = format!("{voter} votes for {} and for {} in term {term}{after}", candidate(first), candidate(second));
    let cleared = facts.ballots().cleared_between(first, second).filter(|at| trace.event(*at).term() == Some(term));
    // A peer that persists nothing forgets its vote anyway.
    let cleared = cleared.filter(|_| !restarted || facts.coverage().peer(first.voter).writes(Kind::Persist));
    let fix = if cleared.is_some() { "clear votedFor only when currentTerm increases (Figure 2, State)" } else { "" };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, cleared.unwrap_or(second.event), title, fix);
    finding.witness(first.event, describe::raft::change_text(trace, first.event));
    if let Some(cleared) = cleared {
        finding.witness(cleared, format!("{voter} clears its vote, but stays in term {term}"));
    }
    finding.witness(second.event, describe::raft::change_text(trace, second.event));
    finding.peers = vec![first.voter];
    finding.term = Some(term);
    finding.affects = vec![Object::Ballot(first.voter, term)];
    finding.affected_by =
        vec![(Object::Ballot(first.voter, term), second.event), (Object::Term(first.voter, term), second.event)];
    finding.affected_by.extend(section(facts, second.event).map(|section| (section, second.event)));
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    #[test]
    fn a_peer_votes_twice() {
        check_ended(
            r#"
            {"ts":10,"peer":2,"term":3,"kind":"vote","for":0,"src":"raft.rs:83"}
            {"ts":20,"peer":2,"term":3,"kind":"vote","for":0,"src":"raft.rs:83"}
            {"ts":30,"peer":2,"term":3,"kind":"vote","for":1,"src":"raft.rs:83"}

            error double-vote: peer 2 votes for peer 0 and for peer 1 in term 3
              raft.rs:83 peer 2 votes for peer 0 in term 3
              raft.rs:83 peer 2 votes for peer 1 in term 3
            "#,
        );
    }

    #[test]
    fn the_write_that_cleared_the_first_vote_is_shown() {
        check_ended(
            r#"
            {"ts":10,"peer":2,"term":3,"kind":"vote","for":0,"src":"raft.go:83"}
            {"ts":20,"peer":2,"term":3,"kind":"vote","for":null,"src":"raft.go:12"}
            {"ts":30,"peer":2,"term":3,"kind":"vote","for":1,"src":"raft.go:83"}

            error double-vote: peer 2 votes for peer 0 and for peer 1 in term 3
              raft.go:83 peer 2 votes for peer 0 in term 3
              raft.go:12 peer 2 clears its vote, but stays in term 3
              raft.go:83 peer 2 votes for peer 1 in term 3
            "#,
        );
    }

    #[test]
    fn a_vote_belongs_to_the_term_in_which_it_is_granted() {
        check_ended(
            r#"
            {"ts":1,"peer":2,"task":1,"term":3,"kind":"vote","for":0}
            {"ts":2,"peer":2,"task":2,"term":3,"kind":"vote","for":1}
            {"ts":3,"peer":2,"task":2,"term":3,"kind":"persist","durable_term":3,"vote":1}
            {"ts":4,"peer":2,"task":2,"term":4,"kind":"term"}
            {"ts":5,"peer":2,"task":2,"term":4,"kind":"rpc.reply","rpc":1,"to":1,"granted":true}

            clean double-vote
            "#,
        );
    }

    #[test]
    fn a_sender_of_entries_that_is_elected_later_gets_no_vote() {
        check_ended(
            r#"
            {"ts":1,"peer":1,"task":1,"term":3,"kind":"vote","for":1}
            {"ts":2,"peer":0,"task":3,"term":3,"kind":"rpc.send","rpc":1,"to":1,"method":"Append","count":2}
            {"ts":3,"peer":1,"task":2,"term":3,"kind":"rpc.recv","rpc":1,"from":0,"method":"Append"}
            {"ts":4,"peer":1,"task":2,"term":3,"kind":"vote","for":0}
            {"ts":5,"peer":1,"task":2,"term":3,"kind":"rpc.reply","rpc":1,"to":0,"success":false}
            {"ts":6,"peer":0,"task":4,"term":3,"kind":"role","role":"leader"}

            clean double-vote
            "#,
        );
    }

    #[test]
    fn a_vote_for_itself_counts_although_the_task_has_just_handled_entries() {
        check_ended(
            r#"
            {"ts":1,"peer":1,"task":1,"term":3,"kind":"vote","for":0,"src":"r.rs:1"}
            {"ts":2,"peer":0,"task":3,"term":3,"kind":"rpc.send","rpc":1,"to":1,"method":"Append","count":2}
            {"ts":3,"peer":1,"task":1,"term":3,"kind":"rpc.recv","rpc":1,"from":0,"method":"Append"}
            {"ts":4,"peer":1,"task":1,"term":3,"kind":"rpc.reply","rpc":1,"to":0,"success":true}
            {"ts":5,"peer":1,"task":1,"term":3,"kind":"vote","for":1,"src":"r.rs:2"}
            {"ts":6,"peer":0,"task":4,"term":3,"kind":"role","role":"leader"}

            error double-vote: peer 1 votes for peer 0 and for itself in term 3
              r.rs:1 peer 1 votes for peer 0 in term 3
              r.rs:2 peer 1 votes for itself in term 3
            "#,
        );
    }

    #[test]
    fn a_vote_that_is_only_refused_does_not_count() {
        let double = "error double-vote: peer 2 votes for peer 0 and for peer 1 in term 3
              vote peer 2 votes for peer 0 in term 3
              vote peer 2 votes for peer 1 in term 3";
        for (method, first, second, verdict) in [
            ("VoteReply", false, false, "clean double-vote"),
            ("VoteReply", true, false, double),
            ("VoteReply", false, true, double),
            ("PreVoteReply", false, false, double),
        ] {
            check_ended(&format!(
                r#"
                {{"ts":1,"peer":2,"term":3,"kind":"vote","for":0}}
                {{"ts":2,"peer":2,"term":3,"kind":"msg.send","msg":1,"to":0,"method":"{method}","granted":{first}}}
                {{"ts":3,"peer":2,"term":3,"kind":"msg.send","msg":2,"to":0,"method":"{method}","granted":{second}}}
                {{"ts":4,"peer":2,"term":3,"kind":"vote","for":1}}

                {verdict}
                "#
            ));
        }
    }

    #[test]
    fn a_vote_that_no_message_has_followed_binds_nobody() {
        let double = "warning double-vote: peer 1 votes for itself and for peer 2 in term 2, across a restart
              vote peer 1 votes for itself in term 2
              vote peer 1 votes for peer 2 in term 2";
        let unlock = r#"{"ts":4,"peer":1,"inc":0,"task":1,"kind":"lock.release","lock":1}"#;
        let send = r#"{"ts":5,"peer":1,"inc":0,"task":2,"kind":"rpc.send","rpc":2,"method":"POST /raft"}"#;
        let both = format!("{unlock}\n{send}");
        for (before_crash, verdict) in [(unlock, "clean double-vote"), (send, "clean double-vote"), (&both, double)] {
            check_ended(&format!(
                r#"
                {{"ts":0,"peer":0,"inc":0,"task":5,"term":1,"kind":"vote","for":0}}
                {{"ts":0,"peer":0,"inc":0,"task":5,"term":1,"kind":"rpc.send","rpc":1,"method":"POST /raft"}}
                {{"ts":1,"peer":1,"inc":0,"task":2,"term":1,"kind":"rpc.recv","rpc":1,"method":"POST /raft"}}
                {{"ts":1,"peer":1,"inc":0,"task":2,"term":1,"kind":"rpc.reply","rpc":1,"method":"POST /raft"}}
                {{"ts":2,"peer":1,"inc":0,"task":1,"kind":"lock.acquire","lock":1}}
                {{"ts":3,"peer":1,"inc":0,"task":1,"term":2,"kind":"vote","for":1}}
                {before_crash}
                {{"ts":6,"peer":1,"inc":0,"task":4,"kind":"peer.stop","how":"killed"}}
                {{"ts":7,"peer":1,"inc":1,"task":3,"kind":"peer.start","how":"restarted"}}
                {{"ts":8,"peer":1,"inc":1,"task":3,"term":2,"kind":"vote","for":2}}

                {verdict}
                "#
            ));
        }
    }

    #[test]
    fn a_vote_recorded_again_or_restored_is_one_vote() {
        check_ended(
            r#"
            {"ts":10,"peer":2,"inc":0,"term":3,"kind":"vote","for":0}
            {"ts":11,"peer":2,"inc":0,"term":3,"kind":"vote","for":0}
            {"ts":20,"peer":2,"inc":1,"term":3,"kind":"vote","for":0,"restored":true}
            {"ts":21,"peer":2,"inc":1,"term":3,"kind":"vote","for":0}
            {"ts":22,"peer":2,"inc":1,"term":3,"kind":"vote","for":-1}
            {"ts":30,"peer":2,"inc":1,"term":4,"kind":"vote","for":1}
            {"ts":30,"peer":2,"inc":0,"term":4,"kind":"vote","for":0}

            clean double-vote
            "#,
        );
    }

    #[test]
    fn tests_and_clusters_have_votes_of_their_own() {
        check_ended(
            r#"
            {"ts":10,"test":"a","cluster":1,"peer":2,"term":3,"kind":"vote","for":0}
            {"ts":11,"test":"a","cluster":2,"peer":2,"term":3,"kind":"vote","for":1}
            {"ts":12,"test":"b","cluster":1,"peer":2,"term":3,"kind":"vote","for":1}

            clean double-vote
            "#,
        );
    }

    #[test]
    fn with_several_leaders_per_term_a_higher_id_may_get_a_second_vote() {
        let votes = |first: u32, second: u32, verdict: &str| {
            check_ended(&format!(
                r#"
                {{"peerscope":1,"unit":"ns","meta":{{"leader-id":"term,peer"}}}}
                {{"ts":10,"peer":2,"term":3,"kind":"vote","for":{first}}}
                {{"ts":20,"peer":2,"term":3,"kind":"vote","for":{second}}}

                {verdict}
                "#
            ));
        };
        votes(0, 1, "clean double-vote");
        votes(
            1,
            0,
            "error double-vote: peer 2 votes for peer 1 and for peer 0 in term 3
               vote peer 2 votes for peer 1 in term 3
               vote peer 2 votes for peer 0 in term 3",
        );
    }

    #[test]
    fn a_truncated_trace_is_a_gap() {
        check(
            r#"
            {"ts":10,"peer":2,"term":3,"kind":"vote","for":0}
            {"ts":11,"peer":1,"kind":"vote","for":0}

            gap double-vote: the trace is truncated; later events are unknown
            gap double-vote: peer 1 records `term`, `role` or `vote` without a readable term (1)
            "#,
        );
    }

    #[test]
    fn a_candidate_that_gives_up_gets_a_warning_unless_its_vote_can_count_twice() {
        let own = "double-vote: peer 2 votes for itself and for peer 0 in term 3
              vote peer 2 votes for itself in term 3
              vote peer 2 votes for peer 0 in term 3";
        let others = "error double-vote: peer 2 votes for peer 0 and for peer 1 in term 3
              vote peer 2 votes for peer 0 in term 3
              vote peer 2 votes for peer 1 in term 3";
        for (then, verdict) in [
            (r#""kind":"role","role":"follower""#, format!("warning {own}")),
            (r#""kind":"role","role":"leader""#, format!("error {own}")),
            (r#""kind":"rpc.send","rpc":1,"to":1,"prev_index":0,"count":0"#, format!("error {own}")),
            (r#""kind":"vote","for":1"#, others.to_owned()),
        ] {
            check_ended(&format!(
                r#"
                {{"ts":1,"peer":2,"term":3,"kind":"vote","for":2}}
                {{"ts":2,"peer":2,"term":3,"kind":"vote","for":0}}
                {{"ts":3,"peer":2,"term":3,{then}}}

                {verdict}
                "#
            ));
        }
    }

    #[test]
    fn a_vote_that_is_left_from_an_earlier_term_counts_only_if_a_reply_grants_it() {
        let grant = r#"{"ts":3,"peer":2,"term":3,"kind":"msg.send","msg":1,"to":0,"method":"Vote","granted":true}"#;
        for (mark, text) in [("unchanged", "votes for peer 0"), ("restored", "restores its vote for peer 0")] {
            let restart = if mark == "restored" { ", across a restart" } else { "" };
            let double = format!(
                "error double-vote: peer 2 votes for peer 0 and for peer 1 in term 3{restart}
                   vote peer 2 {text} in term 3
                   vote peer 2 votes for peer 1 in term 3"
            );
            let refusal =
                grant.replace(r#""to":0"#, r#""to":1"#).replace(r#""term":3"#, r#""term":2"#).replace("true", "false");
            let undecided =
                "gap double-vote: a vote kept its value in a new term, and no reply shows whether it was given again";
            for (reply, verdict) in [("", undecided), (&refusal, "clean double-vote"), (grant, &double)] {
                check_ended(&format!(
                    r#"
                    {{"ts":1,"peer":2,"term":2,"kind":"vote","for":0}}
                    {{"ts":2,"peer":2,"term":3,"kind":"vote","for":0,"{mark}":true}}
                    {reply}
                    {{"ts":4,"peer":2,"term":3,"kind":"vote","for":1}}

                    {verdict}
                    "#
                ));
            }
        }
    }
}

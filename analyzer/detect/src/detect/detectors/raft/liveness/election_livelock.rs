//! The `election-livelock` detector: reports consecutive Raft terms that all end in a split vote and elect no leader.
//!
//! Failed elections are often not the peers' fault, so a term counts only under these conditions:
//!
//! - No injected fault was active and no request was lost. If a test fails without a leader, terms in which a majority
//!   could communicate count despite faults.
//! - A majority voted, so a leader could have been elected. A partitioned peer rightly raises its term forever.
//! - No candidate won a majority. If one did, the network may have lost the replies.
//! - The trace shows that vote requests arrived. Peers that are all partitioned vote for themselves too.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, PeerId, TestId};
use rustc_hash::FxHashSet;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::stalls;
use crate::detect::gaps::{self, missing_parts};
use crate::facts::trace::members::{Group, members};
use crate::facts::{Facts, Rpc};
use crate::finding::{Class, Finding, Gap, Object, Outcome};

const TERMS: Threshold = Threshold {
    name: "election-livelock.terms",
    what: "how many consecutive split votes indicate a livelock",
    default: 5,
    reason: "randomized timeouts cause an occasional split vote, but rarely five in a row",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "election-livelock",
    summary: "repeated split votes prevent the election of a leader",
    explain: Explain {
        what_it_is: "\
Several peers start an election at the same time, each votes for itself, and none wins. They then time out together \
again. A majority voted in each of these terms, so a partition is not the cause.",
        why_it_matters: "\
Without a leader, the cluster accepts no commands. The livelock may end by chance and recur after the next leader \
failure.",
        example: "\
All peers use the same election timeout:
  const ELECTION_TIMEOUT: Duration = Duration::from_millis(150);
or draw it from generators with the same seed.",
        how_to_fix: "\
Choose a new random timeout for every election, from a range several times the round-trip time, with a different seed \
on each peer (section 5.2). Reset the election timer when granting a vote (Figure 2, Followers).",
        trace: include_str!("examples/election_livelock.txt"),
    },
    needs: &[Need::Roles, Need::Rpcs, Need::Holds, Need::Waits],
    judges_by: &[Kind::Vote, Kind::Role],
    thresholds: &[TERMS],
    idle: |facts| (!gaps::written(facts, &[Kind::Vote])).then_some("no peer votes"),
    run,
};

/// The votes of one term, as (voter, candidate, event).
type Votes = Vec<(PeerId, PeerId, EventId)>;

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let least = usize::try_from(thresholds.value(&TERMS)).unwrap_or(usize::MAX).max(1);
    let mut votes: BTreeMap<Group, BTreeMap<Term, Votes>> = BTreeMap::new();
    for event in trace.events_of(&[Kind::Vote]).filter(|event| !event.restored()) {
        if let (Body::Vote(body), Some(voter), Some(term)) = (event.body(), event.peer(), event.term())
            && let Some(candidate) = body.candidate.and_then(|id| trace.peer_of(event, id))
        {
            let of_group = votes.entry((event.test(), event.cluster())).or_default();
            of_group.entry(term).or_default().push((voter, candidate, event.id()));
        }
    }
    let (mut findings, mut roleless) = (Vec::new(), Vec::new());
    let (members, led) = if votes.is_empty() { Default::default() } else { (members(trace), led(facts)) };
    let (no_members, no_terms) = (BTreeSet::new(), BTreeSet::new());
    let (mut excuses, mut unheard) = (None, false);
    for (group, terms) in &votes {
        let members = members.get(group).unwrap_or(&no_members);
        let led = led.get(group).unwrap_or(&no_terms);
        let is_split = |term: Term, votes: &Votes| !led.contains(&term) && is_split(votes, members.len());
        // Few runs have this many split votes, so check that before looking for excuses.
        if terms.iter().filter(|(term, votes)| is_split(**term, votes)).count() < least {
            continue;
        }
        // A peer that never records its role may have been elected.
        let silent = members.iter().copied().filter(|peer| !facts.coverage().peer(*peer).writes(Kind::Role));
        let known = roleless.len();
        roleless.extend(silent);
        if roleless.len() > known {
            continue;
        }
        let excuses = excuses.get_or_insert_with(|| Excuses::new(facts));
        let is_unheard = |(term, votes): &(&Term, &Votes)| {
            is_split(**term, votes) && !excuses.is_heard(*group, **term, votes) && !excuses.has(*group, **term, votes)
        };
        unheard |= terms.iter().filter(is_unheard).count() >= least;
        let mut row: Vec<(Term, &Votes)> = Vec::new();
        for (term, votes) in terms {
            let is_fair = is_split(*term, votes)
                && excuses.is_heard(*group, *term, votes)
                && (!excuses.has(*group, *term, votes) || excuses.connected.contains(&(*group, *term)));
            let goes_on = row.last().is_none_or(|last| follows(facts, led, *last, (*term, votes)));
            if !(is_fair && goes_on) {
                findings.extend(evaluate(facts, &std::mem::take(&mut row), least, true));
            }
            row.extend(is_fair.then_some((*term, votes)));
        }
        findings.extend(evaluate(facts, &row, least, false));
    }
    let mut gaps = missing_parts(facts);
    if unheard {
        let why = "several terms have split votes, but the arrival of the vote requests is not recorded";
        gaps.push(Gap::everywhere(why).ask_to_record("record `rpc.recv` or `msg.recv` where requests arrive"));
    }
    let why = |one| format!("{}, and may have been leader", gaps::never(facts, one, "`role`"));
    gaps.extend(gaps::of_peers(facts, roleless, why));
    Outcome::new(findings, gaps)
}

/// Whether the trace shows that no peer led between the two terms. Lost events could hide a leader.
fn follows(facts: &Facts<'_>, led: &BTreeSet<Term>, last: (Term, &Votes), next: (Term, &Votes)) -> bool {
    let until = next.1.iter().map(|(.., vote)| *vote).max().unwrap_or(EventId(0));
    let is_whole = |(.., vote): &(PeerId, PeerId, EventId)| !facts.losses().may_hide(facts.trace().event(*vote), until);
    led.range(last.0..next.0).next().is_none() && last.1.iter().all(is_whole)
}

/// For each group: the terms that had a leader.
fn led(facts: &Facts<'_>) -> BTreeMap<Group, BTreeSet<Term>> {
    let mut led: BTreeMap<Group, BTreeSet<Term>> = BTreeMap::new();
    for claim in facts.roles().claims() {
        let peer = facts.trace().peers().scope(claim.peer);
        led.entry((peer.test, peer.cluster)).or_default().insert(claim.term);
    }
    led
}

/// The causes of a failed election that are not the peers' fault.
struct Excuses {
    /// The injected faults, by test. Faults outside any test apply to all.
    faults: BTreeMap<Option<TestId>, Faults>,
    /// The terms in which some request was lost.
    lost: BTreeMap<Group, BTreeSet<Term>>,
    /// The terms in which some request arrived.
    heard: BTreeMap<Group, BTreeSet<Term>>,
    /// The final leaderless terms of failed tests in which every candidate that got a reply heard from a majority in
    /// time. No fault excuses these.
    connected: BTreeSet<(Group, Term)>,
}

impl Excuses {
    fn new(facts: &Facts<'_>) -> Excuses {
        let trace = facts.trace();
        let mut faults: BTreeMap<Option<TestId>, Faults> = BTreeMap::new();
        for event in trace.events_of(&[Kind::Fault]) {
            faults.entry(event.test()).or_default().take_in(event);
        }
        let mut lost: BTreeMap<Group, BTreeSet<Term>> = BTreeMap::new();
        let mut heard = lost.clone();
        let note = |terms: &mut BTreeMap<Group, BTreeSet<Term>>, send: EventId, term: Option<Term>| {
            let send = trace.event(send);
            terms.entry((send.test(), send.cluster())).or_default().extend(term.or(send.term()));
        };
        if gaps::written(facts, &[Kind::RpcRecv]) {
            for rpc in facts.rpcs().all() {
                let terms = if rpc.recvs.is_empty() { &mut lost } else { &mut heard };
                rpc.send.into_iter().for_each(|send| note(terms, send, rpc.msg_term));
            }
        }
        if gaps::written(facts, &[Kind::MsgRecv, Kind::MsgDrop]) {
            let received = trace.events_of(&[Kind::MsgRecv]).filter_map(|event| match event.body() {
                Body::MsgRecv(body) => trace.tables().messages.get((), body.msg?),
                _ => None,
            });
            let received: FxHashSet<_> = received.collect();
            for event in trace.events_of(&[Kind::MsgSend]) {
                let Body::MsgSend(body) = event.body() else { continue };
                let message = body.msg.and_then(|id| trace.tables().messages.get((), id));
                let is_lost = message.is_none_or(|message| !received.contains(&message));
                note(if is_lost { &mut lost } else { &mut heard }, event.id(), body.msg_term);
            }
        }
        let mut connected = BTreeSet::new();
        for run in stalls::leaderless(facts).iter().filter(|run| !run.recovered) {
            let reachable: Vec<_> = run.candidates.iter().filter(|it| it.rounds().next().is_some()).collect();
            for rivals in reachable.chunk_by(|one, other| one.term == other.term) {
                let (first, term) = (trace.event(rivals[0].first), rivals[0].term);
                let all_heard = rivals.iter().all(|rival| {
                    let replies = rival.links.iter().filter_map(|link| link.rounds.first());
                    let timely = replies.filter(|round| trace.event(round.returned).term() == Some(term));
                    stalls::quorum(facts, rival, rival.first, timely).is_some()
                });
                if all_heard && stalls::test_failed(facts, first.id()) {
                    connected.insert(((first.test(), first.cluster()), term));
                }
            }
        }
        Excuses { faults, lost, heard, connected }
    }

    /// Whether a vote request of the term arrived. A vote for another peer also shows that.
    fn is_heard(&self, group: Group, term: Term, votes: &Votes) -> bool {
        votes.iter().any(|(voter, candidate, _)| voter != candidate)
            || self.heard.get(&group).is_some_and(|heard| heard.contains(&term))
    }

    fn has(&self, group: Group, term: Term, votes: &Votes) -> bool {
        let mut faults = [None, group.0].into_iter().filter_map(|test| self.faults.get(&test));
        faults.any(|faults| votes.iter().any(|(.., vote)| faults.are_in_force(*vote)))
            || self.lost.get(&group).is_some_and(|lost| lost.contains(&term))
    }
}

/// The faults that a test injects.
#[derive(Default)]
struct Faults {
    is_troubled: bool,
    away: BTreeSet<PeerId>,
    /// The events at which the test changes between having some active fault (`true`) and having none.
    changes: Vec<(EventId, bool)>,
}

impl Faults {
    fn take_in(&mut self, event: Event<'_>) {
        let Body::Fault(body) = event.body() else { return };
        let peers = body.peers.iter().flat_map(|ids| ids.iter()).filter_map(|id| event.trace().peer_of(event, id));
        match body.what {
            Some("heal") => self.is_troubled = false,
            Some("connect" | "restart") => peers.for_each(|peer| _ = self.away.remove(&peer)),
            Some("disconnect" | "crash" | "pause") => self.away.extend(peers),
            _ => self.is_troubled = true,
        }
        self.changes.push((event.id(), self.is_troubled || !self.away.is_empty()));
    }

    fn are_in_force(&self, event: EventId) -> bool {
        let known = self.changes.partition_point(|(fault, _)| *fault < event);
        known.checked_sub(1).is_some_and(|last| self.changes[last].1)
    }
}

/// Whether a majority voted, but no candidate won a majority.
fn is_split(votes: &Votes, members: usize) -> bool {
    let majority = members / 2 + 1;
    let voters: BTreeSet<PeerId> = votes.iter().map(|(voter, ..)| *voter).collect();
    let mut won: BTreeMap<PeerId, BTreeSet<PeerId>> = BTreeMap::new();
    for (voter, candidate, _) in votes {
        won.entry(*candidate).or_default().insert(*voter);
    }
    voters.len() >= majority && won.values().all(|voters| voters.len() < majority)
}

fn evaluate(facts: &Facts<'_>, row: &[(Term, &Votes)], least: usize, ended: bool) -> Option<Finding> {
    let (first, last) = row.first().zip(row.last()).filter(|_| row.len() >= least)?;
    let words = Words(facts.trace());
    let candidates: BTreeSet<PeerId> = row.iter().flat_map(|(_, votes)| votes.iter().map(|vote| vote.1)).collect();
    let candidates = words.peers(&candidates.into_iter().collect::<Vec<_>>());
    let title = format!(
        "terms {} to {} have no leader: {} consecutive split votes among {candidates}",
        first.0,
        last.0,
        row.len()
    );
    let nature = stalls::nature(facts, last.1[0].2, ended);
    let mut finding = Finding::new(Class::Happened, nature, last.1[0].2, title, "");
    // One vote for each candidate of the first and of the last term.
    for (term, votes) in [first, last] {
        let mut reported = BTreeSet::new();
        for (voter, candidate, vote) in votes.iter().filter(|(_, candidate, _)| reported.insert(*candidate)) {
            let whom = if voter == candidate { "itself".into() } else { words.peer(*candidate) };
            finding.witness(*vote, format!("{} votes for {whom} in term {term}", words.peer(*voter)));
        }
    }
    finish(facts, &mut finding);
    finding.affected_by = held_up(facts, first.1[0].2, first.0..=last.0);
    for (term, votes) in [first, last] {
        finding.affected_by.extend(votes.iter().map(|(voter, _, vote)| (Object::Ballot(*voter, *term), *vote)));
    }
    Some(finding)
}

/// The lock holds that blocked request handlers in these terms, and so delayed the votes. `vote` is any vote of these
/// terms, and identifies the test and the cluster.
fn held_up(facts: &Facts<'_>, vote: EventId, terms: RangeInclusive<Term>) -> Vec<(Object, EventId)> {
    let trace = facts.trace();
    let group = |event: EventId| (trace.event(event).test(), trace.event(event).cluster());
    let is_asked = |rpc: &Rpc<'_>| rpc.msg_term.is_some_and(|term| terms.contains(&term));
    let waits = facts.rpcs().all().filter(is_asked).flat_map(|rpc| {
        // A handler takes its lock before it does anything else.
        let first = rpc.recvs.iter().filter(|recv| group(**recv) == group(vote)).map(|recv| trace.next_in_line(*recv));
        first.flatten().filter_map(|first| facts.waits().began_at(first)).collect::<Vec<_>>()
    });
    waits.filter_map(|wait| Some((Object::Hold(facts.holders(&wait).longest()?.acquire), wait.begin))).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::test_support::script::expect;
    use crate::testing::verdict::check;

    const END: &str = r#"{"ts":99999,"kind":"process.end","how":"exit 0"}"#;

    fn vote(term: u32, voter: u32, candidate: u32) -> String {
        let rest = format!(r#""term":{term},"kind":"vote","for":{candidate},"src":"raft.rs:{voter}""#);
        format!(r#"{{"ts":{},"peer":{voter},"task":{voter},{rest}}}"#, term * 10 + voter) + "\n"
    }

    /// Four peers. In each of `terms` terms, two candidates get two votes each.
    fn split(terms: u32) -> String {
        let follower = |peer: u32| {
            format!(r#"{{"ts":1,"peer":{peer},"task":{peer},"term":0,"kind":"role","role":"follower"}}"#) + "\n"
        };
        let votes = |term: u32| [vote(term, 0, 0), vote(term, 1, 1), vote(term, 2, 0), vote(term, 3, 1)].concat();
        (0..4).map(follower).chain((1..=terms).map(votes)).collect()
    }

    #[test]
    fn two_candidates_split_the_votes_forever() {
        let split = split(6);
        check(&format!(
            r#"
            {split}
            {END}

            error election-livelock: terms 1 to 6 have no leader: 6 consecutive split votes among peers 0 and 1
              raft.rs:0 peer 0 votes for itself in term 1
              raft.rs:1 peer 1 votes for itself in term 1
              raft.rs:0 peer 0 votes for itself in term 6
              raft.rs:1 peer 1 votes for itself in term 6
            "#
        ));
    }

    #[test]
    fn votes_that_wait_for_a_lock_are_split_because_of_it() {
        let split = split(6);
        let (before, after) = split.split_at(split.find(r#"{"ts":20,"#).expect("the votes of term 2"));
        check(&format!(
            r#"
            {before}
            {{"ts":14,"peer":0,"task":10,"term":1,"kind":"lock.acquire","lock":1,"seq":1}}
            {{"ts":15,"peer":0,"task":10,"term":1,"kind":"rpc.send","rpc":1,"method":"RequestVote","msg_term":1,"to":1}}
            {{"ts":15,"peer":1,"task":12,"term":1,"kind":"rpc.send","rpc":2,"method":"RequestVote","msg_term":1,"to":0}}
            {{"ts":16,"peer":1,"task":13,"term":1,"kind":"rpc.recv","rpc":1,"method":"RequestVote","from":0}}
            {{"ts":16,"peer":0,"task":11,"term":1,"kind":"rpc.recv","rpc":2,"method":"RequestVote","from":1}}
            {{"ts":17,"peer":0,"task":11,"term":1,"kind":"lock.wait","lock":1}}
            {{"ts":18,"peer":0,"task":10,"term":1,"kind":"rpc.return","rpc":1,"outcome":"timeout"}}
            {{"ts":18,"peer":0,"task":10,"term":1,"kind":"lock.release","lock":1}}
            {{"ts":19,"peer":0,"task":11,"term":1,"kind":"lock.acquire","lock":1,"seq":2}}
            {{"ts":19,"peer":0,"task":11,"term":1,"kind":"lock.release","lock":1}}
            {after}
            {END}

            error election-livelock: terms 1 to 6 have no leader: 6 consecutive split votes among peers 0 and 1
              raft.rs:0 peer 0 votes for itself in term 1
              raft.rs:1 peer 1 votes for itself in term 1
              raft.rs:0 peer 0 votes for itself in term 6
              raft.rs:1 peer 1 votes for itself in term 6
              because of lock-held-across-rpc
            "#
        ));
    }

    #[test]
    fn some_split_votes_are_bad_luck() {
        let split = split(3);
        let elected = [vote(4, 0, 0), vote(4, 1, 0), vote(4, 2, 0)].concat();
        let leader = r#"{"ts":50,"peer":0,"task":0,"term":4,"kind":"role","role":"leader"}"#;
        check(&format!("{split}{elected}{leader}\n{END}\n\nclean election-livelock"));
    }

    #[test]
    fn a_partitioned_peer_is_not_a_livelock() {
        let split = split(1);
        let alone: String = (2..30).map(|term| vote(term, 3, 3)).collect();
        check(&format!("{split}{alone}{END}\n\nclean election-livelock"));
    }

    #[test]
    fn network_faults_excuse_failed_elections() {
        let split = split(9);
        let first = split.find(r#"{"ts":10,"#).expect("the votes of the first term");
        for fault in [r#""what":"delay","peers":[0,1,2,3]"#, r#""what":"disconnect","peers":[3]"#] {
            let (before, after) = split.split_at(first);
            check(&format!("{before}{{\"ts\":5,\"kind\":\"fault\",{fault}}}\n{after}{END}\n\nclean election-livelock"));
        }
    }

    #[test]
    fn a_majority_whose_replies_were_lost_is_not_a_split_vote() {
        let split = split(1);
        let won: String = (2..9).flat_map(|term| [vote(term, 0, 0), vote(term, 1, 0), vote(term, 2, 0)]).collect();
        check(&format!("{split}{won}{END}\n\nclean election-livelock"));
    }

    #[test]
    fn a_truncated_trace_may_hide_later_terms() {
        let split = split(2);
        check(&format!("{split}\n\ngap election-livelock: the trace is truncated; later events are unknown"));
    }

    #[test]
    fn a_term_with_a_leader_ends_the_streak_without_recorded_votes() {
        let leads = r#"{"ts":45,"peer":2,"task":2,"term":4,"kind":"role","role":"leader"}"#;
        let votes = split(7);
        let fourth = votes.find(r#"{"ts":40,"#).expect("the votes of term 4");
        let fifth = votes.find(r#"{"ts":50,"#).expect("the votes of term 5");
        check(&format!("{}{leads}\n{}{END}\n\nclean election-livelock", &votes[..fourth], &votes[fifth..]));
    }

    #[test]
    fn lost_one_way_messages_excuse_failed_elections() {
        let ask = |term: u32| {
            format!(
                r#"{{"ts":70,"peer":0,"task":0,"term":{term},"kind":"msg.send","msg":{term},"method":"Vote","to":2}}"#
            ) + "\n"
        };
        let asks: String = (1..7).map(ask).collect();
        let heard =
            |event: &str| (1..7).map(|term| event.replace("TERM", &term.to_string()) + "\n").collect::<String>();
        let arrives = heard(r#"{"ts":80,"peer":2,"task":2,"kind":"msg.recv","msg":TERM}"#);
        let dropped = heard(r#"{"ts":80,"kind":"msg.drop","msg":TERM}"#);
        let split = split(6);
        check(&format!("{split}{asks}{dropped}{END}\n\nclean election-livelock"));
        check(&format!(
            r#"{split}{asks}{arrives}{END}

            error election-livelock: terms 1 to 6 have no leader: 6 consecutive split votes among peers 0 and 1
              raft.rs:0 peer 0 votes for itself in term 1
              raft.rs:1 peer 1 votes for itself in term 1
              raft.rs:0 peer 0 votes for itself in term 6
              raft.rs:1 peer 1 votes for itself in term 6
            "#
        ));
    }

    #[test]
    fn a_peer_that_records_no_role_may_have_led() {
        let client = r#"{"ts":1,"peer":9,"task":9,"kind":"log","msg":"a client"}"#;
        let split = split(6);
        check(&format!(
            "{client}\n{split}{END}\n\ngap election-livelock: peer 9 never records `role`, and may have been leader (9)"
        ));
    }

    #[test]
    fn a_fault_of_another_test_is_no_excuse() {
        let split = split(6).replace(r#"{"ts":"#, r#"{"test":"a","ts":"#);
        let fault = |test: &str| format!(r#"{{"ts":5,"test":"{test}","kind":"fault","what":"partition"}}"#);
        let (before, after) = split.split_at(split.find(r#""ts":10,"#).expect("the votes of term 1") - 12);
        check(&format!("{before}{}\n{after}{END}\n\nclean election-livelock", fault("a")));
        check(&format!(
            r#"{before}{}
            {after}{END}

            error election-livelock: terms 1 to 6 have no leader: 6 consecutive split votes among peers 0 and 1
              raft.rs:0 peer 0 votes for itself in term 1
              raft.rs:1 peer 1 votes for itself in term 1
              raft.rs:0 peer 0 votes for itself in term 6
              raft.rs:1 peer 1 votes for itself in term 6
            "#,
            fault("b")
        ));
    }

    #[test]
    fn a_disconnected_minority_does_not_excuse_a_failed_test() {
        for (expected, verdict) in [(&["error"][..], "fail"), (&[], "pass")] {
            expect(super::DETECTOR.name, expected, |run| {
                run.verdict = Some(verdict);
                (0..3).for_each(|peer| run.emit(peer, "role", json!({"role": "follower"})));
                run.emit(2, "fault", json!({"what": "disconnect", "peers": [2]}));
                for _ in 0..5 {
                    run.campaign(0, false);
                    run.emit(1, "vote", json!({"for": 1}));
                }
            });
        }
    }

    #[test]
    fn requests_that_a_fault_kept_from_arriving_are_not_a_gap() {
        let fault = r#"{"ts":5,"kind":"fault","what":"disconnect","peers":[0,1,2]}"#;
        let alone: String = (1..9).flat_map(|term| (0..4).map(move |peer| vote(term, peer, peer))).collect();
        check(&format!("{}{fault}\n{alone}{END}\n\nclean election-livelock", split(0)));
    }
}

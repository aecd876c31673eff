//! The `vote-for-stale-log` detector: reports a Raft peer that votes for a candidate whose log is less up-to-date than
//! its own.
//!
//! Any doubt counts in the voter's favor. The voter's log is taken to be as short as the trace allows. The candidate's
//! is taken to be the longest that it recorded or advertised in this term. Its request alone can understate it, because
//! an implementation may count indexes from 0.

use peerscope_format::value::{Id, LogIndex, Term};
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, PeerId};
use rustc_hash::FxHashMap;

use crate::describe;
use crate::describe::Words;
use crate::describe::raft::{name, writing};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::elections::remembers_leader;
use crate::detect::detectors::raft::origins;
use crate::detect::detectors::raft::protocol::{self, Unsure};
use crate::detect::gaps;
use crate::facts::raft::exchanges::is_named;
use crate::facts::raft::refusals::Refusals;
use crate::facts::{Ballot, Entry, Facts};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "vote-for-stale-log",
    summary: "a peer votes for a candidate whose log is less up-to-date than its own",
    explain: Explain {
        what_it_is: "\
A peer grants its vote although its own log is more up-to-date than the candidate's. The log with the higher last \
term is more up-to-date; if the last terms are equal, the longer log is (section 5.4.1).",
        why_it_matters: "\
This check guarantees Leader Completeness: every majority contains a peer that has each committed entry and rejects \
candidates without it. Without the check, committed entries can be overwritten.",
        example: "  peer 1 has entries up to 7, the last of term 2
  peer 0 was partitioned, has entries up to 9, all of term 1, and requests votes
  peer 1 compares lengths only, and grants its vote: entry 7 of term 2 will be lost",
        how_to_fix: "\
Compare terms first, then indexes: grant the vote only if the candidate's (lastLogTerm, lastLogIndex) is at least the \
voter's (Figure 2, RequestVote, step 2; section 5.4.1).",
        trace: include_str!("examples/vote_for_stale_log.txt"),
    },
    needs: &[Need::Order, Need::Ballots, Need::Logs, Need::Roles],
    judges_by: &[Kind::Vote, Kind::LogAppend, Kind::LogTruncate, Kind::Snapshot],
    thresholds: &[],
    idle: |facts| protocol::no_votes(facts).or_else(|| facts.logs().is_empty().then_some("no peer appends an entry")),
    run,
};

/// The term and index of a candidate's last entry, and the event that shows them. The term comes first, as it does when
/// logs are compared.
type Last = (Term, u64, EventId);

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let gaps = protocol::log_gaps(facts, &[Kind::Vote]);
    if facts.logs().is_empty() || !gaps::written(facts, &[Kind::Vote]) {
        return Outcome::new(Vec::new(), gaps);
    }
    let claimed = claimed(facts);
    let mut unsure = Unsure::default();
    let refusals = Refusals::new(facts);
    let given = facts
        .ballots()
        .by_term()
        .flat_map(first_for_each)
        .filter(|ballot| !refusals.cancel(ballot) && !refusals.is_pending(ballot));
    let findings = given.filter_map(|ballot| evaluate(facts, &claimed, ballot, &mut unsure)).collect();
    let mut outcome = Outcome::new(findings, gaps);
    let mut undecided = facts.ballots().by_term().flat_map(first_for_each).filter(|it| refusals.is_undecided(it));
    if undecided.any(|ballot| evaluate(facts, &claimed, ballot, &mut unsure).is_some()) {
        outcome.gaps.push(protocol::undecided_vote());
    }
    outcome.gaps.extend(unsure.gaps(facts));
    outcome.gaps.extend(protocol::unreadable_votes(facts));
    outcome
}

/// The first vote for each other candidate, among one peer's votes in one term. Repeating a vote after the log has
/// grown is not a new vote, and neither is restoring it from disk.
fn first_for_each(ballots: &[Ballot]) -> impl Iterator<Item = &Ballot> {
    let is_first = |place: &usize| {
        let ballot = &ballots[*place];
        let claimed = |earlier: &Ballot| earlier.candidate == ballot.candidate;
        !ballot.restored
            && ballot.candidate != ballot.voter
            && !ballots[..*place].iter().take(MAX_EARLIER_VOTES).any(claimed)
    };
    (0..ballots.len()).filter(is_first).map(|place| &ballots[place])
}

/// The maximum number of earlier votes examined in a term. A peer that casts more has other bugs.
const MAX_EARLIER_VOTES: usize = 64;

/// For each candidate and term: the most up-to-date last entry that it advertised in a request. Leaders send the same
/// fields with snapshots, and those are left out.
fn claimed(facts: &Facts<'_>) -> FxHashMap<(PeerId, Term), Last> {
    let trace = facts.trace();
    let mut claimed: FxHashMap<(PeerId, Term), Last> = FxHashMap::default();
    let kinds = [Kind::RpcSend, Kind::RpcRecv, Kind::MsgSend, Kind::MsgRecv];
    // A peer that has won may still build a request for a further vote.
    let may_request_vote =
        |event: &Event<'_>| facts.roles().leading_at(*event).is_none() || is_named(event.field("method"), &["vote"]);
    for event in trace.events_with_field(&kinds, "last_index").filter(may_request_vote) {
        let (sender, term, last) = match event.body() {
            Body::RpcSend(body) => (event.peer(), body.msg_term, (body.last_term, body.last_index)),
            Body::MsgSend(body) => (event.peer(), body.msg_term, (body.last_term, body.last_index)),
            Body::RpcRecv(body) if !is_snapshot(body.method) => {
                (peer(event, body.from), body.msg_term, (body.last_term, body.last_index))
            }
            Body::MsgRecv(body) if !is_snapshot(body.method) => {
                (peer(event, body.from), body.msg_term, (body.last_term, body.last_index))
            }
            _ => continue,
        };
        let term = term.or_else(|| event.term().filter(|_| sender == event.peer()));
        if let (Some(sender), Some(term), (Some(last_term), Some(LogIndex(last_index)))) = (sender, term, last) {
            let last = (last_term, last_index, event.id());
            let most = claimed.entry((sender, term)).or_insert(last);
            if (most.0, most.1) < (last.0, last.1) {
                *most = last;
            }
        }
    }
    claimed
}

fn is_snapshot(method: Option<&str>) -> bool {
    method.is_some_and(|method| method.to_ascii_lowercase().contains("snap"))
}

fn peer(event: Event<'_>, id: Option<Id<'_>>) -> Option<PeerId> {
    event.trace().peer_of(event, id?)
}

fn evaluate(
    facts: &Facts<'_>,
    claimed: &FxHashMap<(PeerId, Term), Last>,
    ballot: &Ballot,
    unsure: &mut Unsure,
) -> Option<Finding> {
    let log = facts.logs().at(ballot.voter, ballot.event);
    // Every log is at least as up-to-date as an empty one.
    if log.and_then(|log| log.end()).is_some_and(|(last, _)| last == 0) {
        return None;
    }
    let own = log.and_then(|log| Some((log, with_restored_term(facts, log.reaches()?))));
    let Some((log, own, own_term)) = own.and_then(|(log, own)| Some((log, own, own.term?))) else {
        unsure.unknown.push(ballot.voter);
        return None;
    };
    let claimed = claimed.get(&(ballot.candidate, ballot.term)).copied();
    let recorded = own_log(facts, ballot).or_else(|| log_at_request(facts, ballot, claimed?.2));
    // Only the request shows whether the candidate built it before or after its log grew.
    let grown = if recorded.is_some() && claimed.is_none() { received_since(facts, ballot) } else { None };
    let Some(candidates) = recorded.into_iter().chain(claimed).chain(grown).max_by_key(|last| (last.0, last.1)) else {
        unsure.unknown.push(ballot.candidate);
        return None;
    };
    if (candidates.0, candidates.1) >= (own_term, own.index)
        || remembers_leader(facts, ballot.event, ballot.candidate, ballot.term)
    {
        return None;
    }
    // The peer may be repeating a vote that it cast before the trace began, when its log was shorter.
    if facts.accounts().since(ballot.voter).is_none_or(|since| since > ballot.term) {
        unsure.unknown.push(ballot.voter);
        return None;
    }
    if !log.is_ordered(facts, ballot.event) {
        unsure.unordered.push(ballot.voter);
        return None;
    }
    Some(report(facts, ballot, &own, candidates))
}

/// A restored snapshot that does not record its last term has that of the peer's own entry from before the restart.
fn with_restored_term(facts: &Facts<'_>, entry: Entry) -> Entry {
    let needs_term = |entry: &Entry| {
        let event = facts.trace().event(entry.event);
        entry.term.is_none() && event.restored() && event.kind() == Some(Kind::Snapshot)
    };
    if !needs_term(&entry) || facts.logs().silent().contains(&entry.peer) {
        return entry;
    }
    let earlier = facts.logs().copies(&entry).filter(|copy| copy.peer == entry.peer && copy.event < entry.event);
    let term = earlier.filter(|copy| !needs_term(copy)).max_by_key(|copy| copy.event).and_then(|copy| copy.term);
    Entry { term, ..entry }
}

/// What the candidate had in its log when it last voted for itself: a crash can undo an earlier candidacy.
fn own_log(facts: &Facts<'_>, ballot: &Ballot) -> Option<Last> {
    let of_candidate = facts.ballots().of(ballot.candidate, ballot.term);
    let own = of_candidate.iter().rfind(|own| own.candidate == own.voter && !own.restored)?;
    let log = facts.logs().at(own.voter, own.event).filter(|log| log.is_ordered(facts, own.event))?;
    log.end().map(|(index, term)| (term, index, own.event))
}

/// The last entry that the candidate has got from a leader of this term, before the vote.
fn received_since(facts: &Facts<'_>, ballot: &Ballot) -> Option<Last> {
    let last = facts.logs().last_recorded(ballot.candidate, ballot.event)?.reaches()?;
    let written = facts.trace().event(last.event);
    let is_received = written.term() == Some(ballot.term) && facts.roles().leading_at(written).is_none();
    is_received.then_some((last.term?, last.index, last.event))
}

/// The last entry that the candidate had recorded when it sent `request`.
fn log_at_request(facts: &Facts<'_>, ballot: &Ballot, request: EventId) -> Option<Last> {
    let is_send = facts.trace().event(request).peer() == Some(ballot.candidate);
    let last = facts.logs().last_recorded(ballot.candidate, request).filter(|_| is_send)?.reaches()?;
    Some((last.term?, last.index, request))
}

fn report(facts: &Facts<'_>, ballot: &Ballot, own: &Entry, (last_term, last_index, claimed): Last) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let (voter, candidate) = (words.peer(ballot.voter), words.peer(ballot.candidate));
    let ends = match last_index {
        0 => "is empty".into(),
        index => format!("ends with entry {index} of term {last_term}"),
    };
    let title =
        format!("{voter}, which has {}, votes in term {} for {candidate}, whose log {ends}", name(own), ballot.term);
    let mut finding = Finding::new(Class::Happened, Nature::Violation, ballot.event, title, "");
    finding.indexes = vec![own.index, last_index];
    finding.witness(own.event, writing(words, own));
    finding.witness(claimed, format!("{candidate} starts an election in term {}: its log {ends}", ballot.term));
    finding.witness(ballot.event, describe::raft::change_text(trace, ballot.event));
    finding.order_witnesses();
    finding.peers = vec![ballot.voter, ballot.candidate];
    finding.term = Some(ballot.term);
    finding.affects = vec![Object::History(trace.peers().scope(ballot.voter))];
    origins::blame_snapshot_term(facts, &mut finding, ballot.event, own.index);
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 1, whose log is `entries`, votes in term 3 for peer 0, which advertises `last_index` and `last_term`.
    fn vote(entries: &str, last_index: u32, last_term: u32, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{{"term":1}}]}}
            {{"ts":2,"peer":1,"term":2,"kind":"log.append","first":1,"entries":[{entries}],"src":"raft.rs:90"}}
            {{"ts":3,"peer":0,"term":3,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":1,"msg_term":3,"last_index":{last_index},"last_term":{last_term},"src":"raft.rs:40"}}
            {{"ts":4,"peer":1,"term":3,"kind":"rpc.recv","rpc":1,"method":"RequestVote","from":0}}
            {{"ts":5,"peer":1,"term":3,"kind":"vote","for":0,"src":"raft.rs:83"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_longer_log_of_an_older_term_is_stale() {
        vote(
            r#"{"term":1},{"term":2}"#,
            9,
            1,
            "error vote-for-stale-log: peer 1, which has entry 2 of term 2, votes in term 3 for peer 0, whose log ends with entry 9 of term 1
               raft.rs:90 peer 1 appends entry 2 of term 2
               raft.rs:40 peer 0 starts an election in term 3: its log ends with entry 9 of term 1
               raft.rs:83 peer 1 votes for peer 0 in term 3",
        );
    }

    #[test]
    fn a_late_request_of_the_winner_has_its_newer_log() {
        check_ended(
            r#"
            {"ts":1,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":2,"peer":0,"term":2,"kind":"msg.send","msg":1,"method":"RequestVote","to":2,"last_index":0,"last_term":0}
            {"ts":3,"peer":0,"term":2,"kind":"role","role":"leader"}
            {"ts":4,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{"term":2}]}
            {"ts":5,"peer":0,"term":2,"kind":"msg.send","msg":2,"method":"RequestVote","to":1,"last_index":1,"last_term":2}
            {"ts":6,"peer":1,"term":2,"kind":"vote","for":0}

            clean vote-for-stale-log
            "#,
        );
    }

    #[test]
    fn setting_voted_for_before_a_refusal_or_without_a_reply_is_not_a_vote() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":2,"peer":1,"term":2,"kind":"log.append","first":1,"entries":[{"term":1},{"term":2}]}
            {"ts":3,"peer":0,"term":3,"kind":"rpc.send","rpc":1,"to":1,"msg_term":3,"last_index":1,"last_term":1}
            {"ts":4,"peer":1,"term":2,"kind":"rpc.recv","rpc":1}
            {"ts":5,"peer":1,"term":3,"kind":"vote","for":0}
            {"ts":6,"peer":1,"term":3,"kind":"rpc.reply","rpc":1,"granted":false}
            {"ts":7,"peer":0,"term":4,"kind":"rpc.send","rpc":2,"method":"RequestVote","to":1,"msg_term":4,"last_index":1,"last_term":1}
            {"ts":8,"peer":1,"term":3,"kind":"rpc.recv","rpc":2}
            {"ts":9,"peer":1,"term":4,"kind":"vote","for":0}

            clean vote-for-stale-log
            "#,
        );
    }

    #[test]
    fn a_request_may_count_from_zero() {
        vote(r#"{"term":1}"#, 0, 1, "clean vote-for-stale-log");
    }

    #[test]
    fn setting_voted_for_on_stepping_down_is_a_vote_only_once_it_is_granted() {
        let run = |granted: bool, verdict: &str| {
            check_ended(&format!(
                r#"
                {{"ts":1,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{{"term":1}}]}}
                {{"ts":2,"peer":1,"term":2,"kind":"log.append","first":1,"entries":[{{"term":1}},{{"term":2}}]}}
                {{"ts":3,"peer":0,"term":3,"kind":"rpc.send","rpc":1,"to":2,"msg_term":3,"last_index":1,"last_term":1}}
                {{"ts":4,"peer":2,"term":3,"kind":"role","role":"follower"}}
                {{"ts":4,"peer":2,"term":3,"kind":"log.append","first":1,"entries":[{{"term":2}}]}}
                {{"ts":4,"peer":2,"term":3,"kind":"rpc.recv","rpc":1}}
                {{"ts":5,"peer":2,"term":3,"kind":"rpc.reply","rpc":1,"granted":false}}
                {{"ts":6,"peer":1,"term":3,"kind":"vote","for":0}}
                {}

                {verdict}
                "#,
                if granted { GRANT } else { r#"{"ts":7,"peer":1,"kind":"log","msg":"steps down"}"# }
            ));
        };
        const GRANT: &str = r#"{"ts":7,"peer":0,"term":3,"kind":"rpc.send","rpc":2,"to":1,"msg_term":3}
            {"ts":8,"peer":1,"term":3,"kind":"rpc.recv","rpc":2}
            {"ts":9,"peer":1,"term":3,"kind":"rpc.reply","rpc":2,"granted":true}"#;
        run(false, "clean vote-for-stale-log");
        run(
            true,
            "error vote-for-stale-log: peer 1, which has entry 2 of term 2, votes in term 3 for peer 0, whose log ends with entry 1 of term 1
               log.append peer 1 appends entry 2 of term 2
               rpc.send peer 0 starts an election in term 3: its log ends with entry 1 of term 1
               vote peer 1 votes for peer 0 in term 3",
        );
    }

    #[test]
    fn with_equal_last_terms_the_longer_log_is_ahead() {
        vote(
            r#"{"term":2},{"term":2}"#,
            1,
            2,
            "error vote-for-stale-log: peer 1, which has entry 2 of term 2, votes in term 3 for peer 0, whose log ends with entry 1 of term 2
               raft.rs:90 peer 1 appends entry 2 of term 2
               raft.rs:40 peer 0 starts an election in term 3: its log ends with entry 1 of term 2
               raft.rs:83 peer 1 votes for peer 0 in term 3",
        );
    }

    #[test]
    fn a_shorter_log_of_a_later_term_is_ahead_and_an_equal_one_will_do() {
        vote(r#"{"term":1},{"term":1}"#, 1, 2, "clean vote-for-stale-log");
        vote(r#"{"term":1},{"term":2}"#, 2, 2, "clean vote-for-stale-log");
        vote(
            r#"{"digest":"a"},{"digest":"b"}"#,
            1,
            1,
            "gap vote-for-stale-log: peer 1 has entries that are only partly recorded (1)",
        );
    }

    #[test]
    fn a_candidates_log_supplies_what_it_does_not_record() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":0,"kind":"role","role":"follower"}
            {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":2,"peer":0,"term":1,"kind":"log.truncate","from":2}
            {"ts":2,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":3,"peer":0,"term":2,"kind":"vote","for":0}
            {"ts":5,"peer":1,"term":2,"kind":"vote","for":0}

            error vote-for-stale-log: peer 1, which has entry 2 of term 1, votes in term 2 for peer 0, whose log ends with entry 1 of term 1
              log.append peer 1 appends entry 2 of term 1
              vote peer 0 starts an election in term 2: its log ends with entry 1 of term 1
              vote peer 1 votes for peer 0 in term 2
            "#,
        );
    }

    #[test]
    fn a_request_that_is_not_recorded_may_have_entries_from_after_the_candidacy() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":0,"kind":"role","role":"follower"}
            {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":2,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":3,"peer":0,"term":2,"kind":"vote","for":0}
            {"ts":4,"peer":0,"term":2,"kind":"log.append","first":2,"entries":[{"term":1}]}
            {"ts":5,"peer":1,"term":2,"kind":"vote","for":0}

            clean vote-for-stale-log
            "#,
        );
    }

    #[test]
    fn a_peer_that_never_records_its_log_cannot_be_checked() {
        check(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":3,"peer":0,"term":2,"kind":"vote","for":0}
            {"ts":5,"peer":1,"term":2,"kind":"vote","for":0}

            gap vote-for-stale-log: the trace is truncated; later events are unknown
            gap vote-for-stale-log: peer 1 never records `log.append` (1)
            "#,
        );
    }

    #[test]
    fn a_restored_snapshot_keeps_the_term_of_its_last_entry() {
        check_ended(
            r#"
            {"ts":1,"peer":1,"term":2,"kind":"log.append","first":1,"entries":[{"term":2},{"term":2}]}
            {"ts":2,"peer":1,"inc":1,"kind":"peer.start","how":"restarted"}
            {"ts":3,"peer":1,"inc":1,"term":2,"kind":"snapshot","last_index":2,"how":"installed","restored":true}
            {"ts":4,"peer":1,"inc":1,"term":2,"kind":"rpc.recv","rpc":1,"from":0,"msg_term":3,"last_index":2,"last_term":2}
            {"ts":5,"peer":1,"inc":1,"term":3,"kind":"vote","for":0}

            clean vote-for-stale-log
            "#,
        );
    }
}

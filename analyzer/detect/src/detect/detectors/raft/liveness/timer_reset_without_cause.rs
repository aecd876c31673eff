//! The `timer-reset-without-cause` detector: reports a Raft peer that resets its election timer while it refuses a vote
//! or rejects a stale leader.
//!
//! A handler is checked only if nothing else in it could justify the reset, such as a granted vote or a change of term
//! or role. Some implementations reset the timer in every new term, which is harmless if a leader is soon elected. That
//! is reported only if the peer refuses several candidates in a row and postpones its own election each time.

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind, TimerSet};
use peerscope_trace::model::{Event, EventId, LineId, PeerId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::{protocol, stalls};
use crate::detect::gaps;
use crate::facts::Facts;
use crate::facts::raft::timers::{is_election_name, timer_of};
use crate::finding::{Class, Finding, Nature, Outcome};

const REFUSALS: Threshold = Threshold {
    name: "timer-reset-without-cause.refusals",
    what: "how many consecutive refused candidates of new terms may postpone a peer's election",
    default: 3,
    reason: "waiting for the leader of a new term is reasonable once, but not after several failed elections",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "timer-reset-without-cause",
    summary: "a peer resets its election timer for a refused vote or a stale leader",
    explain: Explain {
        what_it_is: "\
A peer resets its election timer while handling a RequestVote that it refuses or an AppendEntries with a stale term. \
Figure 2 (Followers, Candidates) resets it only on AppendEntries from the current leader, on granting a vote and on \
starting an election. The election timer is the one that fires before most candidacies, or one whose name contains \
`election`.",
        why_it_matters: "\
A candidate with a stale log cannot win, but each of its requests postpones the election of a peer that could. The \
cluster can stay without a leader for a long time.",
        example: "  fn request_vote(&mut self, args) -> Reply {
      self.reset_election_timer();              // too early
      if !self.is_up_to_date(&args) { return refused }",
        how_to_fix: "\
In RPC handlers, reset the election timer only when granting a vote, or in AppendEntries after the term check (Figure \
2, Followers).",
        trace: include_str!("examples/timer_reset_without_cause.txt"),
    },
    needs: &[Need::Order],
    judges_by: &[Kind::TimerSet, Kind::RpcRecv, Kind::RpcReply, Kind::MsgRecv, Kind::MsgSend, Kind::Vote, Kind::Role],
    thresholds: &[REFUSALS],
    idle: |facts| facts.election_timers().is_empty().then_some("no election timer is recorded"),
    run,
};

/// A request that does not justify a reset, unless something else in its handler does.
#[derive(Clone, Copy)]
enum Void {
    Vote,
    Entries(Term),
}

/// The request that a task is currently handling.
#[derive(Clone, Copy)]
struct Handled {
    request: EventId,
    void: Void,
    reset: Option<EventId>,
    /// Whether the request has brought a new term.
    is_new_term: bool,
}

/// The recent history of a peer and its election timer.
#[derive(Default)]
struct Past {
    /// When the timer fires, according to its latest reset.
    deadline: Option<u64>,
    is_follower: bool,
    /// The refused vote requests of new terms, each with its reset, since the peer last had a valid reason to wait.
    refusals: Vec<(EventId, EventId)>,
}

struct Walk<'f, 't> {
    facts: &'f Facts<'t>,
    most_refusals: usize,
    lines: FxHashMap<(LineId, PeerId), Handled>,
    peers: FxHashMap<PeerId, Past>,
    /// The peers that never record whether they grant a request.
    unrecorded: Vec<PeerId>,
    /// For each peer and kind of request: the first unjustified reset, and their number.
    found: BTreeMap<(PeerId, bool), (Handled, EventId, usize)>,
    /// For each peer: the first streak of refusals, and its length.
    rows: BTreeMap<PeerId, (Vec<(EventId, EventId)>, usize)>,
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let mut gaps = protocol::gaps(facts, &[Kind::TimerSet]);
    // A timer outside any peer belongs to the tester or the network, and is not an election timer.
    let peerless = crate::detect::gaps::peerless(facts, &[Kind::TimerSet]);
    gaps.retain(|gap| Some(gap) != peerless.as_ref());
    if (DETECTOR.idle)(facts).is_some() {
        return Outcome::new(Vec::new(), gaps);
    }
    let mut walk = Walk {
        facts,
        most_refusals: usize::try_from(thresholds.value(&REFUSALS)).unwrap_or(usize::MAX).max(1),
        lines: FxHashMap::default(),
        peers: FxHashMap::default(),
        unrecorded: Vec::new(),
        found: BTreeMap::new(),
        rows: BTreeMap::new(),
    };
    let requests = [Kind::RpcRecv, Kind::MsgRecv, Kind::RpcReply, Kind::MsgSend];
    let reasons = [Kind::Vote, Kind::Role, Kind::TermChange, Kind::TimerFire, Kind::LogAppend, Kind::PeerStart];
    for event in facts.trace().events_of(&[&requests[..], &reasons[..], &[Kind::TimerSet]].concat()) {
        if let Some(line) = event.line().zip(event.peer()) {
            walk.take_in(event, line);
        }
    }
    let single = walk.found.into_iter().map(|((peer, _), found)| report(facts, peer, found));
    let rows = walk.rows.into_iter().map(|(peer, (row, count))| report_streak(facts, peer, &row, count));
    let mut outcome = Outcome::new(single.chain(rows).collect(), gaps);
    // Many Go lab solutions do this and pass, and the Go runtime records their timers automatically.
    outcome.findings.retain(|finding| {
        !facts.trace().source(facts.trace().event(finding.key_event).source()).is_rewritten()
            || stalls::test_failed(facts, finding.key_event)
    });
    outcome.gaps.extend(gaps::of_peers(facts, walk.unrecorded, |one| {
        let resets = if one { "resets its election timer" } else { "reset their election timers" };
        format!("{resets} for requests whose outcome is not recorded")
    }));
    outcome
}

impl Walk<'_, '_> {
    fn take_in(&mut self, event: Event<'_>, line: (LineId, PeerId)) {
        let past = self.peers.entry(line.1).or_default();
        match event.kind() {
            Some(Kind::RpcRecv | Kind::MsgRecv) => {
                self.lines.remove(&line);
                if let Some(void) = void(event) {
                    let handled = Handled { request: event.id(), void, reset: None, is_new_term: false };
                    self.lines.insert(line, handled);
                } else if !is_answer(event) {
                    // It may be from a leader.
                    past.refusals.clear();
                }
            }
            Some(Kind::TimerSet) => {
                if let Some(after) = resets(self.facts, event)
                    && !past.is_same(event, after)
                    && let Some(handled) = self.lines.get_mut(&line)
                {
                    handled.reset.get_or_insert(event.id());
                }
            }
            // This message is not a reply.
            Some(Kind::MsgSend) if grants(event).is_none() => {}
            Some(Kind::RpcReply | Kind::MsgSend) => {
                if let Some(handled) = self.lines.remove(&line) {
                    self.answered(event, line.1, handled);
                }
            }
            Some(Kind::TermChange) => self.new_term(line),
            Some(Kind::Role) if past.is_follower && is_follower(event) => self.new_term(line),
            // Any other of these events justifies a reset.
            kind => {
                if kind == Some(Kind::Role) {
                    past.is_follower = is_follower(event);
                }
                past.refusals.clear();
                self.lines.remove(&line);
            }
        }
    }

    /// Notes that the request brought a new term, which justifies a reset unless it keeps recurring.
    fn new_term(&mut self, line: (LineId, PeerId)) {
        if let Some(handled) = self.lines.get_mut(&line) {
            handled.is_new_term = true;
        }
    }

    fn answered(&mut self, answer: Event<'_>, peer: PeerId, handled: Handled) {
        let Some(reset) = handled.reset else { return };
        let is_vote = matches!(handled.void, Void::Vote);
        match grants(answer) {
            Some(false) if !handled.is_new_term => {
                let first = (handled, reset, 0);
                self.found.entry((peer, is_vote)).or_insert(first).2 += 1;
            }
            Some(false) if is_vote => self.refused(peer, (handled.request, reset)),
            Some(_) => {}
            None => self.unrecorded.push(peer),
        }
    }

    fn refused(&mut self, peer: PeerId, refusal: (EventId, EventId)) {
        let refusals = &mut self.peers.entry(peer).or_default().refusals;
        // Lost events may have justified the reset.
        let last = refusals.last().map(|(_, reset)| self.facts.trace().event(*reset));
        if last.is_some_and(|last| self.facts.losses().may_hide_own(last, refusal.0)) {
            refusals.clear();
        }
        refusals.push(refusal);
        if refusals.len() >= self.most_refusals {
            let (row, count) = self.rows.entry(peer).or_insert_with(|| (refusals.clone(), 0));
            *count = (*count).max(refusals.len());
            row.truncate(MAX_SHOWN);
        }
    }
}

/// The maximum number of refusals shown for one streak.
const MAX_SHOWN: usize = 3;

impl Past {
    /// Whether the timer's deadline is unchanged. Some implementations set it again to its remaining time. The
    /// comparison allows for the delay between reading the clock and recording the event.
    fn is_same(&mut self, event: Event<'_>, after: Option<u64>) -> bool {
        let deadline = after.map(|after| event.ts().saturating_add(after));
        let before = deadline.and_then(|deadline| self.deadline.replace(deadline));
        before.zip(deadline).is_some_and(|(before, deadline)| deadline.abs_diff(before) <= after.unwrap_or(0) / 1_000)
    }
}

fn is_follower(event: Event<'_>) -> bool {
    matches!(event.body(), Body::Role(body) if body.role == Some("follower"))
}

/// Whether a message answers a request.
fn is_answer(event: Event<'_>) -> bool {
    matches!(event.body(), Body::MsgRecv(body) if body.granted.is_some() || body.success.is_some())
}

/// Returns `Some` if the event sets an election timer. The inner value is its duration in ns, if recorded.
fn resets(facts: &Facts<'_>, event: Event<'_>) -> Option<Option<u64>> {
    let TimerSet { name, after, .. } = event.typed()?;
    let is_known = timer_of(event).is_some_and(|timer| facts.election_timers().contains(&timer));
    (is_known || name.is_some_and(is_election_name)).then_some(after)
}

/// Classifies a request that does not itself justify a reset. Returns `None` for other requests and for replies.
fn void(event: Event<'_>) -> Option<Void> {
    let (method, msg_term, asks, leads) = match event.body() {
        Body::RpcRecv(body) => {
            (body.method, body.msg_term, true, body.prev_index.is_some() || body.leader_commit.is_some())
        }
        Body::MsgRecv(body) if body.granted.is_none() && body.success.is_none() => (
            body.method,
            body.msg_term,
            body.last_index.is_some(),
            body.prev_index.is_some() || body.leader_commit.is_some(),
        ),
        _ => return None,
    };
    if leads {
        return msg_term.filter(|term| Some(*term) < event.term()).map(Void::Entries);
    }
    // Snapshot requests have a last index too, so check the method. Replies never have one.
    let is_vote = method.is_some_and(|method| method.to_ascii_lowercase().contains("vote"));
    (asks && is_vote).then_some(Void::Vote)
}

/// Whether a reply grants or accepts its request, if that is recorded.
fn grants(event: Event<'_>) -> Option<bool> {
    match event.body() {
        Body::RpcReply(body) => body.granted.or(body.success),
        Body::MsgSend(body) => body.granted.or(body.success),
        _ => None,
    }
}

fn report(facts: &Facts<'_>, peer: PeerId, (handled, reset, count): (Handled, EventId, usize)) -> Finding {
    let trace = facts.trace();
    let who = Words(trace).peer(peer);
    let (title, request) = match handled.void {
        Void::Vote => (
            format!("{who} resets its election timer for a vote that it does not grant"),
            format!("{who} receives a vote request and refuses it"),
        ),
        Void::Entries(term) => (
            format!("{who} resets its election timer for a stale leader of term {term}"),
            format!("{who} rejects a request from the leader of term {term}"),
        ),
    };
    let mut finding = Finding::new(Class::Happened, Nature::Habit, reset, title, "");
    finding.witness(handled.request, request);
    finding.witness(reset, format!("{who} resets its election timer"));
    finding.count = count;
    finding.peers = vec![peer];
    finding.term = trace.event(reset).term();
    finding
}

fn report_streak(facts: &Facts<'_>, peer: PeerId, row: &[(EventId, EventId)], count: usize) -> Finding {
    let trace = facts.trace();
    let who = Words(trace).peer(peer);
    let title = format!("{who} postpones its own election {count} times in a row for candidates that it refuses");
    // It is an error if the test fails with no leader elected since.
    let (scope, term) = (trace.peers().scope(peer), trace.event(row[0].1).term());
    let is_fatal = stalls::test_failed(facts, row[0].1)
        && facts.coverage().peer(peer).writes(Kind::Role)
        && !facts
            .roles()
            .claims()
            .iter()
            .any(|claim| trace.peers().scope(claim.peer) == scope && Some(claim.term) >= term);
    let nature = if is_fatal { Nature::Violation } else { Nature::Habit };
    let mut finding = Finding::new(Class::Happened, nature, row[0].1, title, "");
    for (request, reset) in row {
        let term = trace.event(*reset).term().map_or_else(String::new, |term| format!(" of term {term}"));
        finding.witness(*request, format!("{who} receives a vote request{term} and refuses it"));
        finding.witness(*reset, format!("{who} resets its election timer"));
    }
    finding.peers = vec![peer];
    finding.term = trace.event(row[0].1).term();
    finding
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::test_support::fixture::check_ended;
    use crate::test_support::script::expect;
    use crate::testing::verdict::check;

    /// Peer 1, in term 5, resets its timer while it handles `request`, and replies with `answer`.
    fn handler(request: &str, between: &str, answer: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":1,"task":3,"term":5,"kind":"rpc.recv","rpc":1,"from":0,{request},"src":"raft.rs:70"}}
            {{"ts":2,"peer":1,"task":3,"term":5,"kind":"timer.set","timer":1,"name":"election timeout","after":150,"src":"raft.rs:71"}}
            {between}
            {{"ts":4,"peer":1,"task":3,"term":5,"kind":"rpc.reply","rpc":1,{answer}}}

            {verdict}
            "#
        ));
    }

    const VOTE: &str = r#""method":"RequestVote","msg_term":5,"last_index":3,"last_term":1"#;
    const REFUSED: &str = r#""granted":false"#;

    #[test]
    fn a_reset_on_a_refused_vote_delays_the_peer_that_could_win() {
        handler(
            VOTE,
            "",
            REFUSED,
            "warning timer-reset-without-cause: peer 1 resets its election timer for a vote that it does not grant
               raft.rs:70 peer 1 receives a vote request and refuses it
               raft.rs:71 peer 1 resets its election timer",
        );
    }

    #[test]
    fn a_stale_leader_does_not_justify_a_reset() {
        handler(
            r#""method":"AppendEntries","msg_term":4,"prev_index":3,"leader_commit":2"#,
            "",
            r#""success":false"#,
            "warning timer-reset-without-cause: peer 1 resets its election timer for a stale leader of term 4
               raft.rs:70 peer 1 rejects a request from the leader of term 4
               raft.rs:71 peer 1 resets its election timer",
        );
    }

    #[test]
    fn a_granted_vote_a_new_term_and_a_leader_are_reasons() {
        let vote = r#"{"ts":3,"peer":1,"task":3,"term":5,"kind":"vote","for":0}"#;
        handler(VOTE, vote, r#""granted":true"#, "clean timer-reset-without-cause");
        let steps_down = r#"{"ts":3,"peer":1,"task":3,"term":5,"kind":"role","role":"follower"}"#;
        handler(VOTE, steps_down, REFUSED, "clean timer-reset-without-cause");
        let append = r#""method":"AppendEntries","msg_term":5,"prev_index":3"#;
        handler(append, "", r#""success":false"#, "clean timer-reset-without-cause");
    }

    /// Follower 1 refuses its vote to the candidates of terms 6, 7 and so on. The events in `between` occur between the
    /// second and the third request.
    fn refuses(candidates: u64, between: &str, verdict: &str) {
        let refusal = |number: u64| {
            let (ts, term) = (number * 10, 5 + number);
            let between = if number == 3 { between } else { "" };
            format!(
                r#"
            {between}
            {{"ts":{},"peer":1,"task":3,"term":{},"kind":"rpc.recv","rpc":{number},"from":0,"method":"RequestVote","src":"raft.rs:70"}}
            {{"ts":{},"peer":1,"task":3,"term":{term},"kind":"term"}}
            {{"ts":{},"peer":1,"task":3,"term":{term},"kind":"role","role":"follower"}}
            {{"ts":{},"peer":1,"task":3,"term":{term},"kind":"timer.set","timer":1,"name":"election","src":"raft.rs:71"}}
            {{"ts":{},"peer":1,"task":3,"term":{term},"kind":"rpc.reply","rpc":{number},"granted":false}}"#,
                ts + 1,
                term - 1,
                ts + 2,
                ts + 3,
                ts + 4,
                ts + 5
            )
        };
        let refusals: String = (1..=candidates).map(refusal).collect();
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":1,"task":3,"term":5,"kind":"role","role":"follower"}}
            {refusals}

            {verdict}
            "#
        ));
    }

    #[test]
    fn resetting_the_timer_on_each_refusal_prevents_a_candidacy() {
        refuses(
            4,
            "",
            "warning timer-reset-without-cause: peer 1 postpones its own election 4 times in a row for candidates that it refuses
               raft.rs:70 peer 1 receives a vote request of term 6 and refuses it
               raft.rs:71 peer 1 resets its election timer
               raft.rs:70 peer 1 receives a vote request of term 7 and refuses it
               raft.rs:71 peer 1 resets its election timer
               raft.rs:70 peer 1 receives a vote request of term 8 and refuses it
               raft.rs:71 peer 1 resets its election timer",
        );
    }

    #[test]
    fn a_new_term_now_and_then_is_a_reason() {
        refuses(2, "", "clean timer-reset-without-cause");
        let leader =
            r#"{"ts":30,"peer":1,"task":4,"term":7,"kind":"rpc.recv","rpc":99,"from":0,"method":"AppendEntries"}"#;
        refuses(4, leader, "clean timer-reset-without-cause");
        let stands = r#"{"ts":30,"peer":1,"task":4,"term":7,"kind":"role","role":"candidate"}"#;
        refuses(4, stands, "clean timer-reset-without-cause");
    }

    #[test]
    fn a_request_without_a_reply_may_still_be_granted() {
        check(&format!(
            r#"
            {{"ts":1,"peer":1,"term":5,"kind":"rpc.recv","rpc":1,"from":0,{VOTE}}}
            {{"ts":2,"peer":1,"term":5,"kind":"timer.set","timer":1,"name":"election"}}

            gap timer-reset-without-cause: the trace is truncated; later events are unknown
            "#
        ));
    }

    #[test]
    fn postponing_until_the_test_fails_is_an_error() {
        for (severity, verdict) in [("error", "fail"), ("warning", "pass")] {
            expect(super::DETECTOR.name, &[severity, "3 times"], |run| {
                run.verdict = Some(verdict);
                run.emit(1, "role", json!({"role": "follower"}));
                for term in 1..=3 {
                    run.emit(1, "rpc.recv", json!({"rpc": term, "method": "RequestVote"}));
                    run.terms[1] = term;
                    run.emit(1, "term", json!({}));
                    run.emit(1, "timer.set", json!({"timer": "election"}));
                    run.emit(1, "rpc.reply", json!({"rpc": term, "granted": false}));
                }
            });
        }
    }

    #[test]
    fn the_election_timer_is_the_one_that_starts_elections() {
        let found =
            "warning timer-reset-without-cause: peer 1 resets its election timer for a vote that it does not grant
            rpc.recv peer 1 receives a vote request and refuses it
            timer.set peer 1 resets its election timer";
        for (name, verdict) in [("wakeup", found), ("flush", "clean timer-reset-without-cause")] {
            crate::test_support::fixture::check_ended(&format!(
                r#"{{"ts":1,"peer":0,"term":0,"kind":"timer.set","timer":1,"name":"wakeup"}}
                {{"ts":2,"peer":0,"term":0,"kind":"timer.fire","timer":1}}
                {{"ts":3,"peer":0,"term":1,"kind":"role","role":"candidate"}}
                {{"ts":4,"peer":0,"term":1,"kind":"timer.set","timer":1}}
                {{"ts":5,"peer":1,"term":1,"kind":"role","role":"follower"}}
                {{"ts":6,"peer":1,"term":1,"kind":"rpc.recv","rpc":1,"method":"RequestVote","msg_term":1}}
                {{"ts":7,"peer":1,"term":1,"kind":"timer.set","timer":2,"name":"{name}"}}
                {{"ts":8,"peer":1,"term":1,"kind":"rpc.reply","rpc":1,"granted":false}}
                {verdict}"#
            ));
        }
    }
}

//! The `answer-before-persist` detector: reports a Raft peer that grants a vote or acknowledges entries before it has
//! persisted them. Other peers rely on these two replies.
//!
//! The evidence is a reply that happens-before the `persist` event, or state that is never persisted. If the two events
//! are not causally ordered, or a peer never records `persist`, the peer cannot be checked.

use peerscope_format::vocabulary::{Kind, LogAppend, LogTruncate, MsgSend, Persist, RpcReply, Snapshot};
use peerscope_trace::model::{Dense, Event, EventId, LineId, PeerId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::promises::{Memory, Promise, What, written};
use super::{relayed, unsynced};
use crate::describe;
use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::elections::remembers_leader;
use crate::detect::detectors::raft::protocol;
use crate::detect::gaps;
use crate::facts::Facts;
use crate::facts::raft::exchanges::{is_command, is_named, is_prevote, last_of_request};
use crate::facts::raft::rounds::message::assumed_term;
use crate::finding::ANSWER_BEFORE_PERSIST;
use crate::finding::{Class, Finding, Gap, Nature, Object, Outcome};
use crate::kinds::GapKind;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: ANSWER_BEFORE_PERSIST,
    summary: "a peer grants a vote or acknowledges entries before persisting them",
    explain: Explain {
        what_it_is: "\
A peer grants a vote or acknowledges entries before it has written them to stable storage. The receiver relies on \
that state surviving a crash.",
        why_it_matters: "\
If the peer crashes in between, it loses state that it has acknowledged. It may vote twice in one term, or lack an \
entry that the leader committed because of this reply.",
        example: "  fn request_vote(&mut self, args) -> Reply {
      self.voted_for = Some(args.candidate);
      reply.send(granted);
      self.persist();          // too late: the reply is already sent
  }",
        how_to_fix: "\
Persist currentTerm, votedFor and the log, and wait for the write to finish before replying (Figure 2, State). Writes \
may be batched if all of their replies are delayed too.",
        trace: include_str!("examples/answer_before_persist.txt"),
    },
    needs: &[Need::Order, Need::Rpcs, Need::Roles, Need::Logs],
    judges_by: &[Kind::Persist, Kind::Vote, Kind::LogAppend, Kind::RpcReply, Kind::MsgSend],
    thresholds: &[],
    idle: |facts| {
        if !gaps::written(facts, &[Kind::Persist]) && unsynced::syncs(facts).next().is_none() {
            return Some("no peer records `persist`");
        }
        if !gaps::written(facts, &[Kind::Vote, Kind::LogAppend]) {
            return Some("no peer votes or appends an entry");
        }
        (!gaps::written(facts, &[Kind::RpcReply, Kind::MsgSend])).then_some("no reply is recorded")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    if unsynced::syncs(facts).next().is_some() {
        return Outcome::new(unsynced::findings(facts), protocol::gaps(facts, &[]));
    }
    let mut gaps = protocol::gaps(facts, &[Kind::Persist]);
    if (DETECTOR.idle)(facts).is_some() {
        return Outcome::new(Vec::new(), gaps);
    }
    // Some programs record `persist` only for entries, or only for votes.
    let [of_votes, of_entries] = ["durable_term", "last_index"].map(|field| {
        let persists = facts.trace().events_with_field(&[Kind::Persist], field);
        persists.filter_map(|event| event.peer()).collect::<FxHashSet<_>>()
    });
    gaps.extend(unrecorded(facts, Kind::Vote, &of_votes, "its vote is"));
    gaps.extend(unrecorded(facts, Kind::LogAppend, &of_entries, "an entry is"));
    let mut walk = Walk {
        facts,
        of_votes,
        of_entries,
        peers: facts.trace().peers().ids().map(|_| Memory::default()).collect(),
        received: FxHashMap::default(),
        findings: Vec::new(),
        unordered: Vec::new(),
        unrecorded: Vec::new(),
        early: Vec::new(),
    };
    let kinds = [
        Kind::TermChange,
        Kind::Role,
        Kind::Vote,
        Kind::LogAppend,
        Kind::LogTruncate,
        Kind::Snapshot,
        Kind::Persist,
        Kind::PeerStart,
        Kind::PeerStop,
    ];
    let messages = [Kind::RpcRecv, Kind::MsgRecv, Kind::RpcReply, Kind::MsgSend];
    let relayed = relayed::before_persist(facts);
    let by_persist: FxHashMap<_, _> = relayed.iter().map(|it| (it.persist, it)).collect();
    let moved: FxHashSet<_> = by_persist.values().map(|it| it.reply).collect();
    for event in facts.trace().events_of(&[&kinds[..], &messages[..]].concat()) {
        let persists = event.peer().filter(|peer| facts.coverage().peer(*peer).writes(Kind::Persist));
        let Some(peer) = persists.filter(|_| !moved.contains(&event.id())) else { continue };
        // A `Tracker` records the acknowledged entries only with the `persist`, so the reply is checked here.
        if let Some(relayed) = by_persist.get(&event.id()) {
            walk.take_in(facts.trace().event(relayed.reply), peer, facts.trace().event(relayed.sent));
        }
        walk.take_in(event, peer, event);
    }
    let assumed = facts.trace().peers().ids().filter(|peer| walk.peers[peer.index()].assumed_vote).collect();
    let assumed = gaps::of_peers(facts, assumed, |one| {
        format!("{} `persist` without `vote` after voting", if one { "records" } else { "record" })
    });
    gaps.extend(assumed.map(|gap| gap.advise("record the saved vote, or null if there is none")));
    for (peer, memory) in facts.trace().peers().ids().zip(std::mem::take(&mut walk.peers)) {
        let may_follow = facts.coverage().cut_off && memory.has_disk_task;
        memory.unsaved().for_each(|promise| walk.never_persisted(peer, &promise, may_follow));
    }
    gaps.extend(protocol::unordered(facts, walk.unordered, protocol::DISK));
    let unrecorded = gaps::of_peers(facts, walk.unrecorded, |one| {
        format!("{} to requests without recording the outcome", if one { "replies" } else { "reply" })
    });
    gaps.extend(gaps::of_peers(facts, walk.early, |one| {
        format!("{} state that may have been persisted earlier", if one { "acknowledges" } else { "acknowledge" })
    }));
    let advice = "record `granted`, or `success` and `index`, in the reply; with a lab adapter, name the message fields \
        as in Figure 2";
    gaps.extend(unrecorded.map(|gap| gap.about(GapKind::MessageFields).advise(advice)));
    Outcome::new(walk.findings, gaps)
}

/// A gap for peers whose `persist` events do not cover the state that events of `kind` change.
fn unrecorded(facts: &Facts<'_>, kind: Kind, recording: &FxHashSet<PeerId>, what: &str) -> Option<Gap> {
    let is_blind = |peer: &PeerId| {
        let covered = facts.coverage().peer(*peer);
        covered.writes(kind) && covered.writes(Kind::Persist) && !recording.contains(peer)
    };
    let peers = facts.trace().peers().ids().filter(is_blind).collect();
    gaps::of_peers(facts, peers, |one| gaps::never(facts, one, &format!("when {what} persisted")))
}

struct Walk<'f, 't> {
    facts: &'f Facts<'t>,
    /// The peers that record when their votes are persisted, and those that do so for entries.
    of_votes: FxHashSet<PeerId>,
    of_entries: FxHashSet<PeerId>,
    /// The state of each peer, by peer index.
    peers: Vec<Memory>,
    /// The request being handled, by task and peer.
    received: FxHashMap<(LineId, PeerId), EventId>,
    findings: Vec<Finding>,
    unordered: Vec<PeerId>,
    /// The peers whose replies do not record what they grant or acknowledge.
    unrecorded: Vec<PeerId>,
    /// The peers that may have made the same promise before the trace began.
    early: Vec<PeerId>,
}

impl Walk<'_, '_> {
    /// `sent` is `event`, or for a relayed reply the channel send.
    fn take_in(&mut self, event: Event<'_>, peer: PeerId, sent: Event<'_>) {
        let memory = &mut self.peers[peer.index()];
        if event.incarnation() < memory.incarnation {
            return;
        }
        if event.incarnation() > memory.incarnation || event.kind() == Some(Kind::PeerStart) {
            let before = memory.restart(event.incarnation());
            self.forgotten(peer, before, event.id());
        }
        let memory = &mut self.peers[peer.index()];
        match event.kind() {
            Some(Kind::PeerStop) => memory.stopped = true,
            Some(Kind::TermChange | Kind::Role) => memory.adopts(event),
            // A killed peer's replies reach no one, and a leader replies only to clients: it may write its own disk in parallel.
            Some(Kind::RpcReply | Kind::MsgSend)
                if memory.unsaved().next().is_none()
                    || self.facts.stops().before(event).is_some()
                    || self.facts.roles().leading_at(event).is_some() => {}
            Some(Kind::RpcRecv | Kind::MsgRecv) => {
                event.line().into_iter().for_each(|line| _ = self.received.insert((line, peer), event.id()));
            }
            Some(Kind::Vote) if self.of_votes.contains(&peer) => {
                let may_follow = memory.has_disk_task;
                if let Some(replaced) = memory.votes(event, self.facts.accounts().since(peer)) {
                    self.never_persisted(peer, &replaced, may_follow);
                }
            }
            Some(Kind::LogAppend) if !event.restored() && self.of_entries.contains(&peer) => {
                let body: LogAppend<'_> = event.typed().unwrap_or_default();
                let since = event.line().and_then(|line| self.received.get(&(line, peer))).copied();
                if let Some(written) = written(self.facts, event, peer, body) {
                    memory.appends(event, written, since);
                }
            }
            Some(Kind::LogTruncate) => {
                let body: LogTruncate<'_> = event.typed().unwrap_or_default();
                memory.ends_at(body.from.map_or(0, |from| from.0.saturating_sub(1)));
            }
            Some(Kind::Snapshot) => {
                let body: Snapshot<'_> = event.typed().unwrap_or_default();
                if body.how == Some("installed") {
                    memory.ends_at(body.last_index.map_or(0, |last| last.0));
                }
            }
            Some(Kind::Persist) => {
                let body: Persist<'_> = event.typed().unwrap_or_default();
                let kept = memory.persists(event, body);
                kept.into_iter().flatten().for_each(|promise| self.persisted(event, peer, promise));
            }
            Some(Kind::RpcReply) => {
                let body: RpcReply<'_> = event.typed().unwrap_or_default();
                let trace = event.trace();
                let rpc = body.rpc.and_then(|id| trace.tables().rpcs.get((), id)).map(|id| self.facts.rpcs().get(id));
                let method = rpc.and_then(|rpc| rpc.method);
                let to = body.to.and_then(|id| trace.peer_of(event, id)).or(rpc.and_then(|rpc| rpc.caller));
                let confirmed = body.index.map(|index| index.0).or_else(|| last_of_request(trace, &rpc?));
                let is_vague = match (body.granted, body.success) {
                    (None, None) => memory.has_news() && body.outcome != Some("error"),
                    (Some(true), _) => to.is_none() && memory.vote.is_some(),
                    (_, success) => success == Some(true) && confirmed.is_none() && memory.entries.is_some(),
                };
                if is_vague && is_named(method, &["vote", "appendentries"]) {
                    self.unrecorded.push(peer);
                }
                // The vote is for the request's term: some handlers fill in the reply's term before they adopt it.
                let term =
                    rpc.and_then(|rpc| rpc.msg_term.or_else(|| assumed_term(trace.event(rpc.send?)))).or(body.msg_term);
                let granted = body.granted.filter(|_| !is_prevote(method));
                let success = body.success.filter(|_| !is_command(method));
                memory.answers(sent, granted, || Some((to?, term)), success, || confirmed);
            }
            Some(Kind::MsgSend) => {
                let body: MsgSend<'_> = event.typed().unwrap_or_default();
                let to = || Some((event.trace().peer_of(event, body.to?)?, body.msg_term));
                let granted = body.granted.filter(|_| !is_prevote(body.method));
                let success = body.success.filter(|_| !is_command(body.method));
                memory.answers(event, granted, to, success, || body.index.map(|index| index.0));
            }
            _ => {}
        }
    }

    /// Checks a promise that `event` has just persisted. That is too late if the reply was sent first.
    fn persisted(&mut self, event: Event<'_>, peer: PeerId, promise: Promise) {
        let Some(answer) = promise.answer else { return };
        if matches!(promise.what, What::Vote { term, .. } if event.term() > Some(term)) && promise.dropped.is_some() {
            self.never_persisted(peer, &promise, false);
        } else if self.facts.precedes(answer, event.id()) {
            let durable = describe::raft::persisting(self.facts.trace(), event.id());
            self.blame(peer, &promise, answer, Some((event.id(), &durable)));
        } else {
            self.unordered.push(peer);
        }
    }

    /// Handles a restart, which loses whatever the peer had promised but not persisted.
    fn forgotten(&mut self, peer: PeerId, memory: Memory, start: EventId) {
        let trace = self.facts.trace();
        for promise in memory.unsaved() {
            let Some(answer) = promise.answer else { continue };
            // If another task persists the state, its last `persist` event may have been lost in the crash.
            let by_one_task = |persisted: EventId| trace.event(persisted).line() == trace.event(answer).line();
            if memory.stopped || memory.persisted.is_some_and(by_one_task) {
                let again = (start, "restarts without that state");
                self.blame(peer, &promise, answer, Some(again));
            } else {
                self.unordered.push(peer);
            }
        }
    }

    /// No `persist` covers the promise; `may_follow` if another task could still record one that it finished before the
    /// reply.
    fn never_persisted(&mut self, peer: PeerId, promise: &Promise, may_follow: bool) {
        let Some(answer) = promise.answer else { return };
        if may_follow || !self.facts.coverage().is_whole() && !self.facts.precedes(promise.made, answer) {
            self.unordered.push(peer);
        } else {
            self.blame(peer, promise, answer, None);
        }
    }

    fn blame(&mut self, peer: PeerId, promise: &Promise, answer: EventId, then: Option<(EventId, &str)>) {
        if promise.is_new && !self.facts.losses().may_hide_own(self.facts.trace().event(promise.made), answer) {
            self.findings.push(flag(self.facts, peer, promise, answer, then));
        } else {
            self.early.push(peer);
        }
    }
}

fn flag(facts: &Facts<'_>, peer: PeerId, promise: &Promise, answer: EventId, then: Option<(EventId, &str)>) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let who = words.peer(peer);
    let (title, made, answered, object) = match promise.what {
        What::Term(term) => (
            format!("{who} accepts a request of term {term} before persisting currentTerm"),
            describe::raft::change_text(trace, promise.made),
            format!("{who} replies success=true in term {term}"),
            Object::Term(peer, term),
        ),
        What::Vote { term, candidate } => (
            format!("{who} grants its vote in term {term} to {} before persisting votedFor", words.peer(candidate)),
            describe::raft::change_text(trace, promise.made),
            format!("{who} replies voteGranted=true in term {term}"),
            Object::Ballot(peer, term),
        ),
        What::Entries { first, last } => {
            let (entries, are) = match last.saturating_sub(first) {
                0 => (format!("entry {last}"), "it is"),
                _ => (format!("entries {first} to {last}"), "they are"),
            };
            (
                format!("{who} acknowledges {entries} before {are} persisted"),
                format!("{who} appends {entries}"),
                format!("{who} acknowledges {entries}"),
                Object::History(trace.peers().scope(peer)),
            )
        }
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, answer, title, "");
    if let What::Entries { first, .. } = promise.what {
        finding.indexes = vec![first];
    }
    finding.witness(promise.made, made);
    finding.witness(answer, answered);
    if let Some(persist) = promise.dropped {
        finding.witness(persist, format!("{who} {}", describe::raft::persisting(trace, persist)));
        let has_vote = |write: Event<'_>| write.field::<u64>("vote").is_some() || write.field::<&str>("vote").is_some();
        if !trace.events_of(&[Kind::Persist]).any(has_vote) {
            finding.fix = "include votedFor in the persisted state: no write has it".into();
        }
    }
    if let Some((event, what)) = then {
        finding.witness(event, format!("{who} {what}"));
    }
    finding.order_witnesses();
    finding.peers = vec![peer];
    finding.term = trace.event(answer).term();
    // It did harm only if the peer restarted before the state was persisted.
    if then.is_some_and(|(event, _)| trace.event(event).kind() == Some(Kind::PeerStart)) {
        finding.affects = vec![object];
    }
    match promise.what {
        What::Term(_) => finding.nature = Nature::Habit,
        What::Vote { term, candidate } if remembers_leader(facts, promise.made, candidate, term) => finding.downgrade(),
        _ => {}
    }
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END, check_ended};
    use crate::testing::verdict::check;

    const VOTE: &str = r#"{"ts":10,"peer":2,"term":3,"kind":"vote","for":0,"src":"raft.rs:83"}"#;
    const GRANT: &str =
        r#"{"ts":10,"peer":2,"term":3,"kind":"rpc.reply","rpc":1,"to":0,"granted":true,"src":"raft.rs:84"}"#;
    const SAVE: &str =
        r#"{"ts":10,"peer":2,"term":3,"kind":"persist","durable_term":3,"vote":0,"last_index":7,"src":"raft.rs:85"}"#;

    /// Peer 2 performs `events` in term 3, which is fully recorded.
    fn in_this_order(events: [&str; 3], verdict: &str) {
        let before = r#"{"ts":1,"peer":2,"term":2,"kind":"term"}"#;
        check(&format!("{before}\n{}\n{END}\n\n{verdict}", events.join("\n")));
    }

    #[test]
    fn a_vote_is_granted_before_it_is_on_the_disk() {
        in_this_order(
            [VOTE, GRANT, SAVE],
            "error answer-before-persist: peer 2 grants its vote in term 3 to peer 0 before persisting votedFor
               raft.rs:83 peer 2 votes for peer 0 in term 3
               raft.rs:84 peer 2 replies voteGranted=true in term 3
               raft.rs:85 peer 2 persists term 3, votedFor 0, last log index 7",
        );
    }

    #[test]
    fn a_crash_between_reply_and_persist_loses_the_vote() {
        let stop = r#"{"ts":20,"peer":2,"term":3,"kind":"peer.stop","how":"crashed"}"#;
        let again = r#"{"ts":30,"peer":2,"inc":1,"kind":"peer.start","how":"restarted","src":"raft.rs:1"}"#;
        check_ended(&format!(
            r#"
            {}
            {VOTE}
            {GRANT}
            {stop}
            {again}
            {{"ts":40,"peer":2,"inc":1,"term":3,"kind":"vote","for":1,"src":"raft.rs:83"}}

            error answer-before-persist: peer 2 grants its vote in term 3 to peer 0 before persisting votedFor
              raft.rs:83 peer 2 votes for peer 0 in term 3
              raft.rs:84 peer 2 replies voteGranted=true in term 3
              raft.rs:1 peer 2 restarts without that state
            error double-vote: peer 2 votes for peer 0 and for peer 1 in term 3, across a restart
              raft.rs:83 peer 2 votes for peer 0 in term 3
              raft.rs:83 peer 2 votes for peer 1 in term 3
              because of answer-before-persist
            "#,
            SAVE.replace(r#"term":3"#, r#"term":2"#)
        ));
    }

    #[test]
    fn a_promise_is_never_persisted() {
        in_this_order(
            [&SAVE.replace(r#""vote":0"#, r#""vote":-1"#), VOTE, GRANT],
            "error answer-before-persist: peer 2 grants its vote in term 3 to peer 0 before persisting votedFor
               raft.rs:83 peer 2 votes for peer 0 in term 3
               raft.rs:84 peer 2 replies voteGranted=true in term 3",
        );
    }

    #[test]
    fn a_reply_without_fields_makes_an_unknown_promise() {
        let request = r#"{"ts":9,"peer":2,"term":3,"kind":"rpc.recv","rpc":1,"method":"Raft.RequestVote","from":0}"#;
        let answer = r#"{"ts":10,"peer":2,"term":3,"kind":"rpc.reply","rpc":1}"#;
        check(&format!(
            "{request}\n{VOTE}\n{answer}\n{SAVE}\n{END}\n\ngap answer-before-persist: peer 2 replies to requests without recording the outcome (2)"
        ));
    }

    #[test]
    fn a_vote_recorded_again_after_a_restart_is_on_the_disk() {
        check_ended(&format!(
            r#"
            {VOTE}
            {SAVE}
            {{"ts":30,"peer":2,"inc":1,"kind":"peer.start","how":"restarted"}}
            {{"ts":31,"peer":2,"inc":1,"term":3,"kind":"vote","for":0}}
            {{"ts":32,"peer":2,"inc":1,"term":3,"kind":"msg.send","msg":1,"to":0,"granted":true}}
            {{"ts":33,"peer":2,"inc":1,"term":3,"kind":"persist","durable_term":3,"vote":0,"last_index":7}}

            clean answer-before-persist
            "#
        ));
    }

    #[test]
    fn persist_events_without_votes_prove_nothing_about_votes() {
        in_this_order(
            [VOTE, GRANT, r#"{"ts":10,"peer":2,"term":3,"kind":"persist","last_index":7}"#],
            "gap answer-before-persist: peer 2 never records when its vote is persisted (2)",
        );
    }

    #[test]
    fn the_disk_comes_first() {
        in_this_order([VOTE, SAVE, GRANT], "clean answer-before-persist");
        in_this_order([SAVE, VOTE, GRANT], "clean answer-before-persist");
        in_this_order([VOTE, SAVE, &GRANT.replace("granted", "success")], "clean answer-before-persist");
    }

    /// Peer 2 receives three entries in a request, persists them and acknowledges them.
    fn entries(persist_first: bool, verdict: &str) {
        let answer = r#"{"ts":10,"peer":2,"term":3,"kind":"rpc.reply","rpc":1,"success":true,"src":"raft.rs:95"}"#;
        let (one, other) = if persist_first { (SAVE, answer) } else { (answer, SAVE) };
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":2,"term":0,"kind":"role","role":"follower"}}
            {{"ts":1,"peer":2,"term":3,"kind":"log.append","first":1,"entries":[{{}},{{}},{{}},{{}}]}}
            {{"ts":1,"peer":2,"term":3,"kind":"persist","durable_term":3,"last_index":4}}
            {{"ts":2,"peer":2,"term":3,"kind":"rpc.recv","rpc":1,"method":"AppendEntries","from":0,"prev_index":4,"count":3}}
            {{"ts":3,"peer":2,"term":3,"kind":"log.append","first":5,"entries":[{{}},{{}},{{}}],"src":"raft.rs:91"}}
            {one}
            {other}

            {verdict}
            "#
        ));
    }

    #[test]
    fn entries_are_confirmed_before_they_are_on_the_disk() {
        entries(
            false,
            "error answer-before-persist: peer 2 acknowledges entries 5 to 7 before they are persisted
               raft.rs:91 peer 2 appends entries 5 to 7
               raft.rs:95 peer 2 acknowledges entries 5 to 7
               raft.rs:85 peer 2 persists term 3, votedFor 0, last log index 7",
        );
        entries(true, "clean answer-before-persist");
    }

    #[test]
    fn a_heartbeat_confirms_nothing_new() {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":2,"term":3,"kind":"log.append","first":5,"entries":[{{}},{{}}]}}
            {{"ts":2,"peer":2,"term":3,"kind":"msg.send","msg":1,"to":0,"success":true,"index":4}}
            {SAVE}

            clean answer-before-persist
            "#
        ));
    }

    #[test]
    fn a_disk_that_another_task_waits_for_may_have_been_first() {
        let by_tasks = [VOTE, GRANT, SAVE].map(|line| line.replace(r#""peer":2"#, r#""peer":2,"task":1"#));
        let [vote, grant, save] = by_tasks;
        let save = save.replace(r#""task":1"#, r#""task":2"#);
        in_this_order(
            [&vote, &grant, &save],
            "gap answer-before-persist: peer 2 replies and persists in tasks that are not causally ordered (2)",
        );
    }

    #[test]
    fn a_vote_of_a_term_that_began_before_the_trace_may_be_recorded_again() {
        check(&format!(
            "{VOTE}\n{GRANT}\n{SAVE}\n{END}\n\ngap answer-before-persist: peer 2 acknowledges state that may have been persisted earlier (2)"
        ));
    }

    #[test]
    fn a_truncated_trace_is_a_gap() {
        check(&format!(
            "{VOTE}\n{SAVE}\n{GRANT}\n\ngap answer-before-persist: the trace is truncated; later events are unknown"
        ));
    }
}

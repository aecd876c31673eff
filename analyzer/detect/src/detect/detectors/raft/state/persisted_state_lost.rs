//! The `persisted-state-lost` detector: reports a Raft peer that restarts without the term, vote or log entries that it
//! had persisted.
//!
//! It compares the peer's `persist` events with the state that it records as restored after the restart.

use peerscope_format::value::{Id, Term};
use peerscope_format::vocabulary::{Body, Kind, PeerStart};
use peerscope_trace::model::{Event, EventId, PeerId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::describe::raft::{persistent_state, persisting};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::protocol;
use crate::detect::gaps;
use crate::facts::raft::steps::following;
use crate::facts::{Facts, Voted};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "persisted-state-lost",
    summary: "a peer restarts without the currentTerm, votedFor or log entries that it persisted",
    explain: Explain {
        what_it_is: "\
A peer persists currentTerm, votedFor and its log, but restarts with an older term, without the vote or with a \
shorter log (Figure 2, State). Losing state that was never persisted is not reported.",
        why_it_matters: "\
Other peers rely on that state: the vote elected a leader, or the entry counted toward a commit. A peer that loses it \
can vote twice or elect a leader that lacks committed entries.",
        example: "  peer 1 persists term 4, its vote for peer 0, and 7 entries
  after the restart, the code restores the term and the log, but not voted_for",
        how_to_fix: "\
Restore currentTerm, votedFor and the log from one atomically written record before handling requests (Figure 2, \
State). Test that the restored state equals the last persisted state. Common causes are a constructor that resets a \
field after restoring it, a snapshot's last index and term that are not saved with the log, and a file or directory \
that is not synced. In Go, gob does not decode a field that is 0, so decode into a new struct.",
        trace: include_str!("examples/persisted_state_lost.txt"),
    },
    needs: &[Need::Order, Need::Logs],
    judges_by: &[Kind::Persist, Kind::PeerStart, Kind::TermChange, Kind::Vote, Kind::LogAppend],
    thresholds: &[],
    idle: |facts| {
        if !gaps::written(facts, &[Kind::Persist]) {
            return Some("no peer records `persist`");
        }
        let starts = facts.trace().events_of(&[Kind::PeerStart]);
        let mut starts = starts.filter_map(|start| start.typed::<PeerStart<'_>>());
        let restarted = facts.trace().base_scopes().iter().any(|scope| scope.incarnation > 0)
            || starts.any(|start| start.how == Some("restarted"));
        (!restarted).then_some("no peer restarts")
    },
    run,
};

/// A persisted value, with the `persist` event that saved it.
type Durable<T> = Option<(T, EventId)>;

/// What is on a peer's disk.
#[derive(Clone, Copy, Default)]
struct Disk {
    term: Durable<Term>,
    vote: Durable<(Term, PeerId)>,
    last: Durable<u64>,
    /// Whether the peer has voted since the last write.
    revoted: bool,
    /// For an earlier state of the disk: the write that replaced it.
    next_write: Option<EventId>,
}

/// The state that an incarnation has restored so far.
#[derive(Clone, Copy)]
struct Read {
    /// The incarnation's first event. `end` is the last event that restored something.
    begin: EventId,
    end: EventId,
    term: Option<Term>,
    term_event: Option<EventId>,
    /// `None` if it records no `vote` event.
    vote: Option<Voted>,
    vote_event: Option<EventId>,
    log: bool,
    is_empty: bool,
}

struct Walk<'f, 't> {
    facts: &'f Facts<'t>,
    /// Whether any peer records its restored vote before it resumes. If so, a peer that records none has none. Other
    /// programs read the vote only when the next one is requested.
    records_votes: bool,
    /// Each disk as it is, then as it was before each of the last writes.
    disks: FxHashMap<PeerId, [Disk; 5]>,
    /// Peers that restart without a write that raced with their kill.
    raced: Vec<PeerId>,
    lives: FxHashMap<PeerId, u64>,
    /// The state that each restarted peer has restored, until it takes its first step.
    reads: FxHashMap<PeerId, Read>,
    findings: Vec<Finding>,
    /// Peers that restart with a vote on their disks, in a trace that never says which vote was read back.
    voteless: Vec<PeerId>,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let mut gaps = protocol::gaps(facts, &[Kind::Persist]);
    if (DETECTOR.idle)(facts).is_some() {
        return Outcome::new(Vec::new(), gaps);
    }
    let mut walk = Walk {
        facts,
        records_votes: reads_votes_at_once(facts),
        disks: FxHashMap::default(),
        lives: FxHashMap::default(),
        reads: FxHashMap::default(),
        findings: Vec::new(),
        raced: Vec::new(),
        voteless: Vec::new(),
    };
    for event in trace.events_of(&OWN) {
        event.peer().into_iter().for_each(|peer| walk.take_in(event, peer));
    }
    // A peer whose task has moved on has finished reading, even if its state never changes again.
    let mut pending: Vec<_> = walk.reads.iter().map(|(peer, read)| (*peer, *read)).collect();
    pending.sort_by_key(|(peer, _)| *peer);
    for (peer, read) in pending.into_iter().filter(|(_, read)| !read.is_empty) {
        let moves_on = |event: &Event<'_>| {
            matches!(event.kind(), Some(Kind::RpcRecv | Kind::MsgRecv | Kind::TaskSpawn | Kind::TestEnd))
        };
        if facts.coverage().is_whole() || following(facts, read.end).any(|event| moves_on(&event)) {
            walk.evaluate(peer, &read, read.end);
        }
    }
    let silent = walk.reads.iter().filter(|(_, read)| read.is_empty).map(|(peer, _)| *peer);
    gaps.extend(
        gaps::of_peers(facts, silent.collect(), |one| {
            format!(
                "{} and {}",
                if one { "restarts" } else { "restart" },
                gaps::never(facts, one, "the restored state")
            )
        })
        .map(|gap| gap.advise("mark state read from disk as `restored`")),
    );
    gaps.extend(gaps::of_peers(facts, walk.voteless, |one| {
        format!("{} after voting, and the restored vote is not recorded", if one { "restarts" } else { "restart" })
    }));
    let raced = gaps::of_peers(facts, walk.raced, |one| {
        format!("{} without a write that raced with the kill", if one { "restarts" } else { "restart" })
    });
    gaps.extend(raced.map(|gap| gap.ask_to_record("record `peer.stop` before the tester copies the disk")));
    Outcome::new(walk.findings, gaps)
}

/// The event kinds that record a peer's own state.
const OWN: [Kind; 9] = [
    Kind::PeerStart,
    Kind::Persist,
    Kind::Role,
    Kind::TermChange,
    Kind::Vote,
    Kind::Commit,
    Kind::LogAppend,
    Kind::LogTruncate,
    Kind::Snapshot,
];

fn reads_votes_at_once(facts: &Facts<'_>) -> bool {
    let trace = facts.trace();
    if !trace.events_with_field(&[Kind::Vote], "restored").any(|event| event.restored()) {
        return false;
    }
    // For each incarnation: whether it has taken a step since it began restoring.
    let mut lives: FxHashMap<(Option<PeerId>, u64), bool> = FxHashMap::default();
    trace.events_of(&OWN).any(|event| {
        let life = (event.peer(), event.incarnation());
        if event.restored() {
            return !*lives.entry(life).or_default() && event.kind() == Some(Kind::Vote);
        }
        lives.get_mut(&life).into_iter().for_each(|goes_on| *goes_on = true);
        false
    })
}

impl Walk<'_, '_> {
    fn take_in(&mut self, event: Event<'_>, peer: PeerId) {
        let life = self.lives.entry(peer).or_insert(event.incarnation());
        if event.incarnation() < *life {
            return;
        }
        let is_new = event.incarnation() > *life;
        *life = event.incarnation();
        let how = event.how_started();
        if how == Some("fresh") {
            // The peer declares that it starts with an empty disk.
            self.disks.remove(&peer);
            return;
        }
        if (is_new || how == Some("restarted")) && self.disks.contains_key(&peer) {
            let begin = event.id();
            self.reads.insert(
                peer,
                Read {
                    begin,
                    end: begin,
                    term: None,
                    term_event: None,
                    vote: None,
                    vote_event: None,
                    log: false,
                    is_empty: true,
                },
            );
        }
        if event.kind() == Some(Kind::PeerStart) {
            return;
        }
        if event.restored() {
            if let Some(read) = self.reads.get_mut(&peer) {
                read.take_in(event);
            }
            return;
        }
        // If nothing is restored yet, keep waiting: some programs record their role before they restore.
        if let Some(read) = self.reads.remove(&peer) {
            if read.is_empty {
                self.reads.insert(peer, read);
            } else {
                self.evaluate(peer, &read, event.id());
            }
        }
        let disks = self.disks.entry(peer).or_default();
        let is_late = self.facts.stops().before(event).is_some();
        if event.kind() == Some(Kind::Persist) && !is_late {
            disks.rotate_right(1);
            disks[0] = disks[1];
            disks[1].next_write = Some(event.id());
        }
        let body = event.body();
        for disk in disks {
            disk.take_in(event, &body, is_late || disk.next_write.is_some());
        }
    }

    /// The last index of the restored log, if that is recorded.
    fn last_restored(&self, peer: PeerId, read: &Read) -> Option<u64> {
        self.facts.logs().at(peer, read.end).filter(|_| read.log)?.end().map(|(last, _)| last)
    }

    /// What `disk` has and `read` lacks: a title, the `persist` that saved it, and what the loss affects.
    fn lost(&mut self, peer: PeerId, read: &Read, disk: &Disk) -> Vec<(String, EventId, Vec<Object>)> {
        let words = Words(self.facts.trace());
        let who = words.peer(peer);
        let records_votes = self.records_votes && self.facts.coverage().peer(peer).writes(Kind::Vote);
        let mut lost: Vec<(String, EventId, Vec<Object>)> = Vec::new();
        if let (Some((durable, at)), Some(now)) = (disk.term, read.term)
            && now < durable
        {
            let again = (now.0..=durable.0).take(MOST_TERMS).map(Term);
            let objects = again.flat_map(|term| [Object::Term(peer, term), Object::Ballot(peer, term)]).collect();
            lost.push((format!("{who} restarts in term {now}, although it persisted term {durable}"), at, objects));
        }
        let durable = disk.vote.filter(|((term, _), _)| read.term == Some(*term));
        if durable.is_some() && read.vote.map_or(!records_votes, |vote| vote == Voted::Unrecorded) {
            self.voteless.push(peer);
        } else if let Some(((term, candidate), at)) = durable
            && read.vote != Some(Voted::For(candidate))
        {
            let to = if candidate == peer { "itself".into() } else { words.peer(candidate) };
            let title = format!("{who} restarts without its persisted vote for {to} in term {term}");
            lost.push((title, at, vec![Object::Ballot(peer, term)]));
        }
        if let (Some((durable, at)), Some(last)) = (disk.last, self.last_restored(peer, read))
            && last < durable
        {
            let title =
                format!("{who} restarts with a log up to entry {last}, although it persisted {durable} entries");
            lost.push((title, at, vec![Object::History(self.facts.trace().peers().scope(peer))]));
        }
        lost
    }

    /// Compares the restored state with the disk. It is called at an incarnation's first step, when restoring is
    /// complete.
    fn evaluate(&mut self, peer: PeerId, read: &Read, first_step: EventId) {
        // Lost events may have restored more state.
        if self.facts.losses().may_hide_own(self.facts.trace().event(read.begin), first_step) {
            return;
        }
        let [disk, earlier @ ..] = self.disks.get(&peer).copied().unwrap_or_default();
        let lost = self.lost(peer, read, &disk);
        if !lost.is_empty()
            && let Some(copied) = earlier.iter().find(|earlier| self.lost(peer, read, earlier).is_empty())
            && copied.next_write.is_some_and(|write| races_with_kill(self.facts, write))
        {
            return self.raced.push(peer);
        }
        let trace = self.facts.trace();
        let who = Words(trace).peer(peer);
        let restored =
            persistent_state(trace, read.term, read.vote.unwrap_or(Voted::Unrecorded), self.last_restored(peer, read));
        for (title, persist, objects) in lost {
            // A rewritten program records the restored term and vote at the lines that have assigned them last.
            let is_rewritten = trace.source(trace.event(persist).source()).is_rewritten();
            let vote = read.vote_event.filter(|_| is_rewritten && matches!(objects[..], [Object::Ballot(..)]));
            let term = read.term_event.filter(|_| is_rewritten && matches!(objects[..], [Object::Term(..), ..]));
            let line = vote.or(term).unwrap_or(read.end);
            let mut finding = Finding::new(Class::Happened, Nature::Violation, line, title, "");
            let has_lost_entries = matches!(objects[..], [Object::History(_)]);
            if has_lost_entries {
                finding.indexes.extend(self.last_restored(peer, read));
            }
            finding.witness(persist, format!("{who} {}", persisting(trace, persist)));
            finding.witness(read.begin, format!("{who} restarts"));
            finding.witness(finding.key_event, format!("{who} restores {restored}"));
            finding.witness(first_step, format!("{who} resumes with {restored}"));
            finding.order_witnesses();
            finding.peers = vec![peer];
            finding.term = read.term;
            finding.affects = objects;
            self.findings.push(finding);
        }
    }
}

/// Whether the tester may have copied the disk before `persist`: another task kills the peer before any message from it
/// arrives.
fn races_with_kill(facts: &Facts<'_>, persist: EventId) -> bool {
    let (trace, write) = (facts.trace(), facts.trace().event(persist));
    // Our own driver stops a peer and copies its disk in one step.
    if write.test().is_some_and(|test| trace.tests().name(test) == crate::course::SCENARIO_TEST) {
        return false;
    }
    let Some(kill) =
        facts.stops().of(write).map(|stop| stop.event).filter(|kill| trace.event(*kill).task() != write.task())
    else {
        return false;
    };
    let rpc = |id: Option<Id<'_>>| Some(facts.rpcs().get(trace.tables().rpcs.get((), id?)?));
    let arrives = |event: Event<'_>| match event.body() {
        Body::RpcSend(body) => rpc(body.rpc).is_none_or(|rpc| !rpc.recvs.is_empty()),
        Body::RpcReply(body) => rpc(body.rpc).is_none_or(|rpc| rpc.outcome == Some("ok") || rpc.send.is_none()),
        body => matches!(body, Body::MsgSend(_)),
    };
    let between = (persist.0..kill.0).map(|at| trace.event(EventId(at)));
    gaps::written(facts, &[Kind::RpcRecv, Kind::MsgRecv])
        && !between.filter(|event| event.peer() == write.peer()).any(arrives)
}

/// The maximum number of terms that a finding marks as entered a second time.
const MOST_TERMS: usize = 16;

impl Disk {
    fn shorten(&mut self, end: Option<u64>) {
        self.last = self.last.zip(end).map(|((last, at), end)| (last.min(end), at));
    }

    /// `is_late` if the peer was already killed: the tester may have copied the disk before or after this event.
    fn take_in(&mut self, event: Event<'_>, body: &Body<'_>, is_late: bool) {
        let at = event.id();
        match body {
            Body::Persist(body) => {
                let (vote, last) = (Voted::of(event), body.last_index.map(|last| (last.0, at)));
                self.vote = self
                    .vote
                    .filter(|((_, saved), _)| vote == Voted::For(*saved) || vote == Voted::Unrecorded && !self.revoted);
                if is_late {
                    self.last = self.last.min(last.or(self.last));
                    return;
                }
                if let Some(term) = body.durable_term {
                    self.term = Some((term, at));
                    self.vote = vote
                        .candidate()
                        .map(|vote| ((term, vote), at))
                        .or(self.vote.filter(|((voted, _), _)| *voted == term));
                }
                self.last = last.or(self.last);
                self.revoted = false;
            }
            Body::Vote(_) => self.revoted = true,
            // The truncation may already be on disk.
            Body::LogTruncate(body) => self.shorten(body.from.map(|from| from.0.saturating_sub(1))),
            // Installing a leader's snapshot may also discard the entries after it.
            Body::Snapshot(body) if body.how != Some("taken") => self.shorten(body.last_index.map(|last| last.0)),
            _ => {}
        }
    }
}

impl Read {
    fn take_in(&mut self, event: Event<'_>) {
        (self.end, self.is_empty) = (event.id(), false);
        self.term = self.term.max(event.term());
        match event.body() {
            Body::TermChange(_) => self.term_event = Some(event.id()),
            Body::Vote(_) => (self.vote, self.vote_event) = (Some(Voted::of(event)), Some(event.id())),
            // Only restored entries show where the log ends. A snapshot shows only where it begins.
            Body::LogAppend(_) => self.log = true,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 1 persists term 4, its vote for peer 0 and 3 entries. It then restarts, restores the given state, and
    /// continues.
    fn restart(term: u32, vote: Option<u32>, entries: &str, verdict: &str) {
        let vote = vote.map_or_else(String::new, |vote| {
            format!("{{\"ts\":22,\"peer\":1,\"inc\":1,\"term\":{term},\"kind\":\"vote\",\"for\":{vote},\"restored\":true}}\n")
        });
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":1,"term":4,"kind":"log.append","first":1,"entries":[{{"term":1}},{{"term":1}},{{"term":4}}]}}
            {{"ts":1,"peer":1,"term":4,"kind":"vote","for":0}}
            {{"ts":2,"peer":1,"term":4,"kind":"persist","durable_term":4,"vote":0,"last_index":3,"src":"disk.rs:7"}}
            {{"ts":3,"peer":0,"inc":0,"term":1,"kind":"vote","for":0,"restored":true}}
            {{"ts":20,"peer":1,"inc":1,"kind":"peer.start","how":"restarted","src":"raft.rs:1"}}
            {{"ts":21,"peer":1,"inc":1,"term":{term},"kind":"term","restored":true,"src":"raft.rs:2"}}
            {vote}
            {{"ts":23,"peer":1,"inc":1,"term":{term},"kind":"log.append","first":1,"entries":[{entries}],"restored":true,"src":"raft.rs:3"}}
            {{"ts":24,"peer":1,"inc":1,"term":{term},"kind":"role","role":"follower","src":"raft.rs:4"}}

            {verdict}
            "#
        ));
    }

    const ALL: &str = r#"{"term":1},{"term":1},{"term":4}"#;

    fn verdict(title: &str, restored: &str) -> String {
        format!(
            "{title}
            disk.rs:7 peer 1 persists term 4, votedFor 0, last log index 3
            raft.rs:1 peer 1 restarts
            raft.rs:3 peer 1 restores {restored}
            raft.rs:4 peer 1 resumes with {restored}"
        )
    }

    #[test]
    fn a_vote_that_was_durable_is_forgotten() {
        let title = "error persisted-state-lost: peer 1 restarts without its persisted vote for peer 0 in term 4";
        restart(4, None, ALL, &verdict(title, "term 4, last log index 3"));
        restart(4, Some(1), ALL, &verdict(title, "term 4, votedFor 1, last log index 3"));
    }

    #[test]
    fn an_older_term_comes_back() {
        let title = "error persisted-state-lost: peer 1 restarts in term 3, although it persisted term 4";
        restart(3, None, ALL, &verdict(title, "term 3, last log index 3"));
    }

    #[test]
    fn entries_that_were_durable_are_gone() {
        let title =
            "error persisted-state-lost: peer 1 restarts with a log up to entry 1, although it persisted 3 entries";
        restart(4, Some(0), r#"{"term":1}"#, &verdict(title, "term 4, votedFor 0, last log index 1"));
    }

    #[test]
    fn all_that_was_durable_comes_back_and_perhaps_more() {
        restart(4, Some(0), ALL, "clean persisted-state-lost");
        restart(5, None, &format!("{ALL},{{}}"), "clean persisted-state-lost");
    }

    #[test]
    fn a_peer_that_does_not_record_what_it_restores_cannot_be_checked() {
        check(
            r#"
            {"ts":2,"peer":1,"term":4,"kind":"persist","durable_term":4,"vote":0,"last_index":3}
            {"ts":20,"peer":1,"inc":1,"kind":"peer.start","how":"restarted"}
            {"ts":24,"peer":1,"inc":1,"term":4,"kind":"role","role":"follower"}

            gap persisted-state-lost: the trace is truncated; later events are unknown
            gap persisted-state-lost: peer 1 restarts and never records the restored state (1)
            "#,
        );
    }
}

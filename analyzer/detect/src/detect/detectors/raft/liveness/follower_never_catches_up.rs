//! The `follower-never-catches-up` detector: reports a lagging Raft follower that replies to its leader in many
//! consecutive round trips, while its log gets no closer to the leader's.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{EventId, PeerId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::describe::raft::progress_text;
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::origins;
use crate::detect::detectors::raft::stalls::{self, Streak};
use crate::facts::raft::rounds::{Link, Reply, Request, Round, Sender, number};
use crate::facts::{Facts, Slot};
use crate::finding::{Class, Finding, Object, Outcome};

const ROUNDS: Threshold = Threshold {
    name: "follower-never-catches-up.rounds",
    what: "how many consecutive round trips without progress make a stall",
    default: 10,
    reason: "in a correct Raft every round trip with a lagging follower makes progress",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "follower-never-catches-up",
    summary: "a reachable follower lags and makes no progress over many round trips",
    explain: Explain {
        what_it_is: "\
A follower lacks entries and keeps replying to its leader, but it acknowledges no new entry and the leader tries no \
earlier prevLogIndex. The same request is rejected, the same snapshot or entries are sent again, or the missing \
entries are never sent.",
        why_it_matters: "\
The follower cannot apply new commands and does not count towards a majority. A test that waits for every peer fails \
to reach agreement, and one more failure can stop the cluster.",
        example: "  leader: AppendEntries(prevLogIndex=3)          follower: success=false
  leader: InstallSnapshot(lastIncludedIndex=3)   follower keeps its conflicting entry 3
  leader: AppendEntries(prevLogIndex=3)          follower: success=false",
        how_to_fix: "\
After a rejection, decrease nextIndex and retry. After a success, advance nextIndex and matchIndex. Send entries \
whenever last log index >= nextIndex (Figure 2, Leaders). After InstallSnapshot, the follower must accept \
prevLogIndex = lastIncludedIndex (section 7). Handle the replies to heartbeats too, and back up even if the conflict \
hint points no lower. Index 0 always matches. Acknowledge a snapshot only if it is installed or its entries are \
committed, and discard a log that conflicts with it (Figure 13).",
        trace: include_str!("examples/follower_never_catches_up.txt"),
    },
    needs: &[Need::Rpcs, Need::Logs, Need::Advances, Need::Roles],
    judges_by: stalls::KINDS,
    thresholds: &[ROUNDS],
    idle: stalls::no_appends,
    run,
};

/// The rounds of one link since its last progress.
struct Stall<'r> {
    leader: &'r Sender,
    link: &'r Link,
    rounds: Vec<&'r Round>,
    matched: Option<u64>,
    /// Whether entries or a snapshot may have been on their way the whole time.
    in_flight: bool,
}

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let least = thresholds.value(&ROUNDS);
    let mut found = Vec::new();
    let mut progress: FxHashMap<PeerId, Option<EventId>> = FxHashMap::default();
    for leader in &facts.rounds().leaders {
        for link in &leader.links {
            let last = progress.entry(link.to).or_default();
            *last = scan(facts, leader, link, least, &mut found).max(*last);
        }
    }
    let findings = found.iter().filter_map(|stall| {
        let streak = Streak::of(stall.rounds.iter().copied()).filter(|streak| streak.reaches(facts, least))?;
        let recovered = progress[&streak.last.to] > Some(streak.last.returned);
        let only_heartbeats = stall.rounds.iter().all(|round| round.prev.get() == round.last.get());
        let is_excused =
            stall.in_flight && only_heartbeats && (recovered || !stalls::test_failed(facts, streak.last.sent));
        (streak.persists(facts, recovered) && !is_excused).then(|| report(facts, stall, streak, recovered))
    });
    Outcome::new(findings.collect(), stalls::append_gaps(facts))
}

/// The last index that the leader is known to have when it sends the request.
fn log_end(facts: &Facts<'_>, leader: &Sender, round: &Round) -> Option<u64> {
    let entry = facts.logs().at(leader.peer, round.sent).and_then(|log| log.reaches());
    let last = entry.map(|entry| entry.index);
    // Some implementations send the first uncommitted index as `leaderCommit`.
    last.max(round.leader_commit.get().filter(|commit| last.is_none() || commit.checked_sub(1) != last))
}

/// Whether the request offers the follower nothing: it records no entries, and the follower already has the leader's
/// whole log and the request's commit index.
fn offers_nothing(facts: &Facts<'_>, leader: &Sender, round: &Round) -> bool {
    let Some((end, term)) = facts.logs().at(leader.peer, round.sent).and_then(|log| log.end()) else { return false };
    let is_empty = number(facts.trace().event(round.sent), "count").is_none_or(|count| count == 0);
    let has_log = end == 0 || stalls::entry_term(facts, round.to, round.replied, end) == Some(term);
    let commit = round.leader_commit.get().unwrap_or(0).min(end);
    let records_commits = facts.trace().may_have_field(Kind::Commit, "index");
    let lacks_commit = records_commits && facts.rounds().commit_at(round.to, round.replied) < commit;
    is_empty && has_log && !lacks_commit
}

/// Collects the stalls of a link. Returns the last reply after which the follower may have caught up.
fn scan<'r>(
    facts: &Facts<'_>,
    leader: &'r Sender,
    link: &'r Link,
    least: u64,
    found: &mut Vec<Stall<'r>>,
) -> Option<EventId> {
    let (mut matched, mut lowest_rejected, mut progress, mut incarnation) = (None, u64::MAX, None, 0);
    let mut rounds: Vec<&Round> = Vec::new();
    let mut close = |rounds: &mut Vec<&'r Round>, matched, in_flight| {
        if rounds.len() as u64 >= least {
            found.push(Stall { leader, link, rounds: std::mem::take(rounds), matched, in_flight });
        }
        rounds.clear();
    };
    let mut since = None;
    for round in &link.rounds {
        let (before, last) = (matched, round.last.get());
        let is_stalled = match (round.request, round.reply) {
            (_, Reply::HigherTerm) => continue,
            (Request::Heartbeat, _) if matched.is_some() && log_end(facts, leader, round) > matched => true,
            (Request::Heartbeat, _) => continue,
            (Request::Snapshot, Reply::Rejected) => true,
            // Some followers leave `success` false in every reply to a heartbeat.
            (_, Reply::Rejected) if offers_nothing(facts, leader, round) => continue,
            (_, Reply::Rejected) => {
                // A follower that restarted may have to receive its log again.
                let current = facts.trace().event(round.replied).incarnation();
                if current > incarnation {
                    (matched, lowest_rejected, incarnation) = (None, u64::MAX, current);
                }
                let is_repeat = round.prev.get().is_some_and(|prev| prev >= lowest_rejected);
                lowest_rejected = lowest_rejected.min(round.prev.get().unwrap_or(u64::MAX));
                is_repeat
            }
            (_, Reply::Unknown) => false,
            // Some heartbeats have a negative prevLogIndex.
            _ if last.is_none() && number(facts.trace().event(round.sent), "count") == Some(0) => continue,
            _ if last.is_none() => false,
            _ if last > matched => {
                (matched, lowest_rejected) = (last, u64::MAX);
                false
            }
            (Request::Snapshot, _) if Some(facts.rounds().commit_at(link.to, round.replied)) >= last => true,
            // Until the follower has installed the snapshot, further requests may be its chunks.
            (Request::Snapshot, _) if number(facts.trace().event(round.sent), "offset") > Some(0) => false,
            (Request::Snapshot, _) => continue,
            _ => log_end(facts, leader, round) > matched,
        };
        if is_stalled {
            rounds.push(round);
            continue;
        }
        let was_slow = rounds.last().is_some_and(|last| round.sent < last.sent);
        close(&mut rounds, before, was_slow || link.unanswered_data > since);
        since = Some(round.sent);
        if round.reply != Reply::Rejected {
            progress = Some(round.returned);
        }
    }
    close(&mut rounds, matched, link.unanswered_data > since);
    progress
}

/// The last assignment of the follower's `nextIndex` with which the leader's task handles a reply, and its value.
fn assignment(facts: &Facts<'_>, round: &Round) -> Option<(EventId, u64)> {
    const MAX_EVENTS: usize = 32;
    const UNRELATED: &[Kind] = &[
        Kind::RpcSend,
        Kind::RpcRecv,
        Kind::RpcReturn,
        Kind::MsgSend,
        Kind::MsgRecv,
        Kind::Sleep,
        Kind::CondWait,
        Kind::ChanRecv,
    ];
    let trace = facts.trace();
    let later = std::iter::successors(trace.next_in_line(round.returned), |event| trace.next_in_line(*event));
    let later = later.take(MAX_EVENTS).map(|event| trace.event(event));
    let handling = later.take_while(|event| event.kind().is_none_or(|kind| !UNRELATED.contains(&kind)));
    let assignments = handling.filter_map(|event| match event.body() {
        Body::Progress(body) if trace.peer_of(event, body.of?) == Some(round.to) => Some((event.id(), body.next?.0)),
        _ => None,
    });
    assignments.last()
}

/// The snapshot that the follower acknowledged last before the stall, if it still lacks the entries when it rejects a
/// request.
fn dropped_snapshot<'r>(facts: &Facts<'_>, link: &'r Link, first: &Round, rejected: &Round) -> Option<&'r Round> {
    let mut earlier = link.rounds[..link.rounds.partition_point(|round| round.returned < first.returned)].iter();
    let snapshot = earlier.rfind(|round| round.reply == Reply::Accepted && round.request != Request::Heartbeat)?;
    let last = snapshot.last.get().filter(|_| snapshot.request == Request::Snapshot)?;
    let life = |round: &Round| facts.trace().event(round.replied).incarnation();
    // A follower that has the snapshot's last entry may keep its log (Figure 13, step 6).
    let log = facts.logs().at(link.to, rejected.replied)?;
    let term = number(facts.trace().event(snapshot.sent), "last_term");
    let lacks_entry = match log.slot(last) {
        Slot::Entry(own) => own.term.zip(term).is_some_and(|(own, term)| own.0 != term),
        slot => slot == Slot::Absent,
    };
    let is_uncommitted = facts.rounds().commit_at(link.to, rejected.replied) < last;
    (lacks_entry && is_uncommitted && life(snapshot) == life(rejected)).then_some(snapshot)
}

/// Returns the last index of the follower's snapshot when it replies.
fn snapshot_end(facts: &Facts<'_>, round: &Round) -> Option<u64> {
    let earlier = facts.trace().events_of(&[Kind::Snapshot]).take_while(|event| event.id() < round.replied);
    number(earlier.filter(|event| event.peer() == Some(round.to)).last()?, "last_index")
}

/// Returns the leader's last assignment of `nextIndex` before the snapshot of `round`, if that is not above its
/// `matchIndex`.
fn lowered_next_index(facts: &Facts<'_>, stall: &Stall<'_>, round: &Round) -> Option<EventId> {
    if round.request != Request::Snapshot {
        return None;
    }
    let trace = facts.trace();
    let earlier = trace.events_of(&[Kind::Progress]).take_while(|event| event.id() < round.sent);
    let mut matched = None;
    let mut lowered = None;
    for event in earlier.filter(|event| event.peer() == Some(stall.leader.peer)) {
        let Body::Progress(body) = event.body() else { continue };
        if body.of.and_then(|id| trace.peer_of(event, id)) == Some(round.to) {
            matched = body.matched.or(matched);
            if let Some(next) = body.next {
                lowered = (matched >= Some(next)).then_some(event.id());
            }
        }
    }
    lowered
}

fn report(facts: &Facts<'_>, stall: &Stall<'_>, streak: Streak<'_>, recovered: bool) -> Finding {
    let words = Words(facts.trace());
    let (leader, follower) = (words.peer(stall.leader.peer), words.peer(streak.last.to));
    let recent = || stall.rounds[stall.rounds.len() / 2..].iter().rev().copied();
    let position = |round: &Round| stall.link.rounds.partition_point(|other| other.returned <= round.returned);
    let during = &stall.link.rounds[position(streak.first)..position(streak.last)];
    let snapshot = during.iter().rfind(|round| round.request == Request::Snapshot);
    let is_ignored = |round: &Round| Some(facts.rounds().commit_at(round.to, streak.last.returned)) < round.last.get();
    // Heartbeats may have their own code, which ignores replies.
    let rejected = recent().filter(|round| round.request == Request::Append && round.reply == Reply::Rejected);
    let next = |round: &Round| assignment(facts, round).map(|(_, next)| next);
    let backs_up = |round: &Round| next(round).is_some_and(|next| Some(next) <= round.prev.get());
    let is_empty = |round: &Round| round.last.get() <= round.prev.get();
    let ever_backs_up = rejected.clone().any(backs_up);
    let rejected = rejected.min_by_key(|round| (backs_up(round), next(round).is_none(), is_empty(round)));
    let resent = recent().find(|round| round.last.get() > round.prev.get());
    let prev = rejected.and_then(|round| round.prev.get()).unwrap_or(0);
    let matched = stall.matched.unwrap_or(0);
    let should_match = |round: &Round| {
        let own = stalls::entry_term(facts, round.to, round.replied, prev);
        prev == 0 || own.is_some_and(|own| Some(own.0) == number(facts.trace().event(round.sent), "prev_term"))
    };
    let dropped = snapshot.is_none().then(|| dropped_snapshot(facts, stall.link, streak.first, rejected?)).flatten();
    let snapshot = snapshot.or(dropped);
    let mut fix = "";
    let (key_event, symptom) = match (snapshot, rejected, resent) {
        (Some(snapshot), ..) if dropped.is_some() => (
            snapshot.replied,
            format!(
                "it acknowledges InstallSnapshot up to index {} without installing it, then keeps rejecting prevLogIndex={prev}",
                snapshot.last.get().unwrap_or(0)
            ),
        ),
        (Some(snapshot), ..) if is_ignored(snapshot) => (
            snapshot.replied,
            format!(
                "it replies to InstallSnapshot up to index {} without installing it",
                snapshot.last.get().unwrap_or(0)
            ),
        ),
        (_, Some(rejected), _) if let Some(end) = snapshot_end(facts, rejected).filter(|end| prev < *end) => {
            fix = "entries in a snapshot are committed, so they match: skip them and accept the rest of the request, or reply \
                   with a hint that moves nextIndex to lastIncludedIndex + 1 (section 7)";
            (
                rejected.replied,
                format!("it keeps rejecting prevLogIndex={prev}, which is inside its snapshot up to index {end}"),
            )
        }
        (Some(snapshot), Some(rejected), _)
            if snapshot.last.get().is_some_and(|last| last < prev) && !should_match(rejected) =>
        {
            (
                rejected.returned,
                format!(
                    "it keeps rejecting prevLogIndex={prev}, and the leader sends an older snapshot instead of backing up"
                ),
            )
        }
        (Some(snapshot), Some(_), _) => (
            snapshot.replied,
            format!("it is sent the same snapshot again and again, and still rejects prevLogIndex={prev}"),
        ),
        (Some(snapshot), None, _) => {
            // A leader that sends an empty snapshot has backed up too far.
            if snapshot.last.get() > Some(0) {
                fix = "once the follower has the snapshot, set matchIndex = lastIncludedIndex and nextIndex = \
                       matchIndex + 1, as after AppendEntries (Figure 2, Leaders)";
            }
            (snapshot.returned, "it is sent the same snapshot again and again".to_owned())
        }
        (None, Some(rejected), _) if should_match(rejected) => {
            (rejected.replied, format!("it keeps rejecting prevLogIndex={prev}, where its log matches"))
        }
        (None, Some(rejected), _) if ever_backs_up && is_empty(rejected) && next(rejected).is_none() => (
            rejected.returned,
            format!("it keeps rejecting heartbeats with prevLogIndex={prev}, and the leader ignores these replies"),
        ),
        (None, Some(rejected), _) => {
            (rejected.returned, format!("it keeps rejecting prevLogIndex={prev}, and the leader backs up no further"))
        }
        (None, None, Some(resent)) => (
            resent.returned,
            format!("it has acknowledged index {matched}, and is only sent entries that it already has"),
        ),
        (None, None, None) => (
            streak.last.sent,
            format!(
                "it has acknowledged index {matched} of {}, and receives only heartbeats",
                log_end(facts, stall.leader, streak.last).unwrap_or(matched)
            ),
        ),
    };
    let title = format!("{follower} does not catch up with {leader} in {} round trips: {symptom}", streak.rounds);
    let mut finding = Finding::new(Class::Happened, stalls::nature(facts, key_event, recovered), key_event, title, fix);
    finding.indexes.extend(snapshot.and_then(|round| round.last.get()));
    finding.indexes.push(if rejected.is_some() { prev } else { matched });
    finding.indexes.extend(rejected.and_then(|round| snapshot_end(facts, round)).filter(|end| prev < *end));
    for round in [Some(streak.first), snapshot, rejected.or(resent).or(Some(streak.last))].into_iter().flatten() {
        stalls::witness(facts, &mut finding, round);
        if round.returned == key_event {
            let (event, text) = if let Some((event, _)) = assignment(facts, round) {
                (event, progress_text(words, event))
            } else if let Some(event) = lowered_next_index(facts, stall, round) {
                (event, format!("{}; nextIndex is not above matchIndex", progress_text(words, event)))
            } else {
                (key_event, format!("{leader} receives the reply"))
            };
            finding.key_event = event;
            finding.witness(event, text);
        }
    }
    let role = facts.roles().stated_at(
        streak.last.to,
        facts.trace().event(streak.last.replied).incarnation(),
        streak.last.replied,
    );
    if let Some(role) = role.filter(|role| &*role.role == "candidate") {
        finding.witness(role.begin, format!("{follower} becomes a candidate and does not convert to follower"));
    }
    finding.order_witnesses();
    finding.affected_by = stalls::causes(facts, stall.leader, streak.first.returned);
    finding.affected_by.push((Object::Progress(streak.last.to), streak.last.returned));
    // The rejections may alternate between two indexes.
    let own = finding.key_event;
    for round in recent().filter(|round| round.reply == Reply::Rejected).take(2) {
        for read in [round.sent, round.replied] {
            if let Some(index) = round.prev.get().filter(|_| finding.key_event == own) {
                origins::blame_snapshot_term(facts, &mut finding, read, index);
            }
        }
    }
    origins::blame_hint(facts, &mut finding);
    finding
}

#[cfg(test)]
mod tests;

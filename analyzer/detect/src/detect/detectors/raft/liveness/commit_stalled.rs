//! The `commit-stalled` detector: reports a Raft leader or follower whose commit index does not advance although Figure
//! 2 of the Raft paper requires it to.
//!
//! The delay is measured in completed round trips, so that a slow machine does not look like a bug. A cluster's only
//! voter has no round trips, and is checked by elapsed time.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, PeerId, PeerScope};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::describe::raft::{change_text, writing};
use crate::detect::detector::{Detector, Explain, Need, Threshold, Thresholds};
use crate::detect::detectors::raft::stalls::{self, Streak};
use crate::facts::raft::rounds::{Link, Reply, Request, Round, Sender, number};
use crate::facts::{Facts, Mark, Role};
use crate::finding::{Class, Finding, Object, Outcome};

const ROUNDS: Threshold = Threshold {
    name: "commit-stalled.rounds",
    what: "how many round trips may pass before a replicated entry is committed",
    default: 10,
    reason: "a correct peer commits at once, or within a heartbeat or two if a background task does it",
};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "commit-stalled",
    summary: "commitIndex does not advance although the entries are replicated",
    explain: Explain {
        what_it_is: "\
A majority has acknowledged an entry of the leader's term, and many round trips later the leader has not committed \
it. Or a follower keeps accepting AppendEntries for committed entries and never raises its own commitIndex. Or \
the only voter does not commit the entries that it appends.",
        why_it_matters: "\
Entries that are not committed are never applied. The logs agree and the leader is stable, but clients wait forever \
and tests fail to reach agreement.",
        example: "  for n in self.commit_index + 1..=last {
      if self.log[n].term != self.term { break }   // must be `continue`",
        how_to_fix: "\
On the leader, commit the highest N with a majority of matchIndex[i] >= N, counting the leader, and log[N].term == \
currentTerm (Figure 2, Leaders). On a follower, set commitIndex = min(leaderCommit, index of last new entry), also \
for heartbeats (Figure 2, AppendEntries, step 5). The search for N must include the last index, and continue past \
entries of earlier terms.",
        trace: include_str!("examples/commit_stalled.txt"),
    },
    needs: &[Need::Rpcs, Need::Logs, Need::Advances, Need::Configs, Need::Roles],
    judges_by: stalls::KINDS,
    thresholds: &[ROUNDS],
    idle: stalls::no_appends,
    run,
};

fn run(facts: &Facts<'_>, thresholds: &Thresholds) -> Outcome {
    let (rounds, least) = (facts.rounds(), thresholds.value(&ROUNDS));
    let scope = |peer| facts.trace().peers().scope(peer);
    let mut highest: FxHashMap<PeerScope, u64> = FxHashMap::default();
    let steps: Vec<_> = rounds.leaders.iter().map(|leader| commit_steps(facts, leader)).collect();
    for (leader, steps) in rounds.leaders.iter().zip(&steps) {
        let highest = highest.entry(scope(leader.peer)).or_default();
        *highest = steps
            .last()
            .into_iter()
            .chain(rounds.commits(leader.peer).last())
            .fold(*highest, |all, mark| all.max(mark.index));
    }
    let (mut findings, mut unknown) = (Vec::new(), Vec::new());
    for (leader, steps) in rounds.leaders.iter().zip(&steps) {
        if steps.is_empty() && leader.rounds().next().is_some() {
            unknown.push(leader.peer);
        }
        // By link: the rounds that return after the current step.
        let mut rest: Vec<&[Round]> = leader.links.iter().map(|link| &link.rounds[..]).collect();
        let mut during = Vec::new();
        for (place, step) in steps.iter().enumerate() {
            let until = steps.get(place + 1).map_or(EventId(u32::MAX), |next| next.event);
            during.clear();
            during.extend(
                rest.iter_mut().filter_map(|rest| {
                    rest.split_off(..rest.iter().take_while(|round| round.returned < until).count())
                }),
            );
            if during.iter().any(|rounds| rounds.len() as u64 >= least) {
                let recovered = highest[&scope(leader.peer)] > step.index || !facts.unread_advances().is_empty();
                findings.extend(of_leader(facts, leader, step.index, &during, least, recovered));
            }
        }
        findings.extend(leader.links.iter().filter_map(|link| of_follower(facts, leader, link, least, &mut unknown)));
    }
    findings.extend(leaders(facts).filter_map(|role| of_sole_voter(facts, role)));
    let mut gaps = stalls::append_gaps(facts);
    gaps.extend(stalls::membership_gap(facts, &rounds.leaders));
    gaps.extend(stalls::unrecorded(facts, unknown, "every change of commitIndex"));
    Outcome::new(findings, gaps)
}

fn leaders<'f>(facts: &'f Facts<'_>) -> impl Iterator<Item = &'f Role> {
    facts.roles().all().iter().filter(|role| &*role.role == "leader")
}

/// The rises of a leader's commit index, from its `commit` events and its requests. Empty if neither shows the index.
fn commit_steps(facts: &Facts<'_>, leader: &Sender) -> Vec<Mark> {
    let mut steps = Vec::new();
    if facts.coverage().peer(leader.peer).writes(Kind::Commit) && !facts.unread_advances().contains(&leader.peer) {
        let commits = facts.rounds().commits(leader.peer);
        let end = leader.links.iter().filter_map(|link| link.rounds.last()).map(|round| round.returned).max();
        let later = &commits[commits.partition_point(|mark| mark.event <= leader.first)..];
        steps.push(Mark { index: facts.rounds().commit_at(leader.peer, leader.first), event: leader.first });
        steps.extend(later.iter().take_while(|mark| Some(mark.event) < end));
    }
    let appends =
        leader.rounds().filter(|round| round.request == Request::Append || round.leader_commit.get() > Some(0));
    steps.extend(appends.filter_map(|round| Some(Mark { index: round.leader_commit.get()?, event: round.sent })));
    steps.sort_by_key(|mark| mark.event);
    steps.dedup_by(|next, kept| next.index <= kept.index);
    steps.shrink_to_fit();
    steps
}

/// Checks the rounds, by link, during which the leader's commit index is `commit`.
fn of_leader(
    facts: &Facts<'_>,
    leader: &Sender,
    commit: u64,
    links: &[&[Round]],
    least: u64,
    recovered: bool,
) -> Option<Finding> {
    let (trace, term) = (facts.trace(), leader.term);
    let end = links.iter().filter_map(|rounds| rounds.last()).map(|round| round.returned).max()?;
    let entry_term = |round: &Round| {
        let index = round.acknowledged().filter(|index| *index > commit && round.request == Request::Append)?;
        let in_request = || number(trace.event(round.sent), "prev_term").filter(|_| round.prev.get() == Some(index));
        stalls::entry_term(facts, leader.peer, round.sent, index).or_else(|| in_request().map(Term))
    };
    // A leader may drop a reply that it considers late, so only followers that keep replying count.
    let quorum = |is_own: bool| {
        let acknowledged = links.iter().filter_map(|rounds| {
            let first = rounds.iter().position(|round| entry_term(round).is_some_and(|of| (of == term) == is_own))?;
            (rounds.len() - first > 2).then_some(&rounds[first])
        });
        stalls::quorum(facts, leader, end, acknowledged)
    };
    // Entries of earlier terms may legally wait for the next command. That matters only if the test fails meanwhile.
    let inherited = || {
        let (_, last_term) = facts.logs().at(leader.peer, end)?.end()?;
        quorum(false).filter(|_| last_term < term && !recovered && stalls::test_failed(facts, end))
    };
    let acks = quorum(true).or_else(inherited)?;
    let (decisive, index) = (*acks.last()?, acks.iter().filter_map(|round| round.acknowledged()).min()?);
    let is_later = |round: &&Round| round.sent > decisive.returned && round.reply == Reply::Accepted;
    let streak =
        links.iter().filter_map(|rounds| Streak::of(rounds.iter().filter(is_later))).max_by_key(|it| it.rounds)?;
    if !(streak.reaches(facts, least) && streak.persists(facts, recovered)) {
        return None;
    }
    let of = entry_term(decisive)?;
    let fix = if of != term {
        "append a no-op entry after winning an election (section 8): entries of earlier terms are committed only together \
         with one of currentTerm"
    } else {
        ""
    };
    let (words, key_event) = (Words(trace), decisive.returned);
    let name = words.peer(leader.peer);
    let title = format!(
        "{name}, leader of term {term}, keeps commitIndex={commit} for {} round trips after a majority stored index {index} (term {of})",
        streak.rounds
    );
    let mut finding =
        Finding::new(Class::Happened, stalls::nature(facts, key_event, recovered || of != term), key_event, title, fix);
    finding.indexes = vec![commit, index];
    for ack in acks.iter().rev().take(4) {
        let index = ack.acknowledged()?;
        finding.witness(ack.returned, format!("{name} learns that {} has stored index {index}", words.peer(ack.to)));
    }
    stalls::witness(facts, &mut finding, streak.last);
    finding.peers = vec![leader.peer];
    finding.affected_by = stalls::causes(facts, leader, key_event);
    Some(finding)
}

/// Checks the rounds that follow the follower's last commit.
fn of_follower(
    facts: &Facts<'_>,
    leader: &Sender,
    link: &Link,
    least: u64,
    unknown: &mut Vec<PeerId>,
) -> Option<Finding> {
    let (trace, rounds) = (facts.trace(), facts.rounds());
    let last = rounds.commits(link.to).last();
    let commit = last.map_or(0, |mark| mark.index);
    let later = &link.rounds[link.rounds.partition_point(|round| Some(round.returned) < last.map(|mark| mark.event))..];
    let (mut matched, inherited) = (0, rounds.commit_at(leader.peer, leader.first));
    let committed = |round: &Round| {
        // A leader that restarted has forgotten what it committed before.
        let own = rounds.commit_at(leader.peer, round.sent);
        round.leader_commit.get().unwrap_or(0).max(if own > inherited { own } else { 0 })
    };
    let overdue = later.iter().filter(|round| {
        if round.request != Request::Heartbeat {
            let acknowledged = round.acknowledged().filter(|_| round.request == Request::Append);
            // A heartbeat with prevLogIndex=0 takes nothing back.
            matched = acknowledged.map_or(0, |index| if index == 0 { matched } else { index });
        }
        round.reply == Reply::Accepted && matched > commit && committed(round) > commit
    });
    let streak = Streak::of(overdue).filter(|streak| streak.reaches(facts, least) && streak.persists(facts, false))?;
    // Some programs record `commit` only on the leader. A missing `apply` then shows the stall.
    let reply = trace.event(streak.last.replied);
    let runs_same_program = |peer: &PeerId| {
        rounds.commits(*peer).last().is_some_and(|mark| trace.event(mark.event).source() == reply.source())
    };
    let others = facts.cluster_of(link.to).iter().filter(|_| facts.coverage().peer(link.to).writes(Kind::LogAppend));
    let records_commits = [link.to]
        .iter()
        .chain(others.filter(|peer| runs_same_program(peer)))
        .any(|peer| commits_as_follower(facts, *peer));
    let misses_apply = rounds
        .applied(leader.peer)
        .is_some_and(|mark| mark.index > commit && trace.event(mark.event).source() == reply.source());
    let is_shown =
        records_commits || misses_apply && reply.peer() == Some(link.to) && stalls::test_failed(facts, reply.id());
    if !is_shown
        || !stalls::came_by_log(facts, link.to, reply.id(), committed(streak.last).min(matched))
        || facts.unread_advances().contains(&link.to)
        || last.is_some_and(|mark| !stalls::is_complete(facts, mark.event))
    {
        unknown.push(link.to);
        return None;
    }
    let (key_event, fix) = if streak.last.leader_commit.get().is_some_and(|sent| sent <= commit) {
        (streak.last.sent, "send the current commitIndex as leaderCommit in every request (Figure 2, AppendEntries)")
    } else if streak.last.request == Request::Append && streak.last.last.get() == Some(0) {
        (
            streak.last.sent,
            "send prevLogIndex = nextIndex - 1 in heartbeats too: a follower commits only what a request has matched \
             (Figure 2, AppendEntries, step 5)",
        )
    } else {
        (reply.id(), "")
    };
    let title = format!(
        "{} keeps commitIndex={commit} for {} successful round trips, although its leader has committed index {}",
        Words(trace).peer(link.to),
        streak.rounds,
        committed(streak.last)
    );
    let mut finding = Finding::new(Class::Happened, stalls::nature(facts, key_event, false), key_event, title, fix);
    finding.indexes = vec![commit, committed(streak.last)];
    [streak.first, streak.last].into_iter().for_each(|round| stalls::witness(facts, &mut finding, round));
    finding.affected_by = vec![(Object::Progress(link.to), streak.last.replied)];
    Some(finding)
}

/// Whether the peer records its commits while it does not lead.
fn commits_as_follower(facts: &Facts<'_>, peer: PeerId) -> bool {
    facts.rounds().commits(peer).last().map(|mark| facts.trace().event(mark.event)).is_some_and(|event| {
        let role = facts.roles().stated_at(peer, event.incarnation(), event.id());
        event.kind() == Some(Kind::Commit) && role.is_some_and(|role| &*role.role != "leader")
    })
}

/// Checks a leader that is a majority by itself. It gets no replies, so it must commit when it appends.
fn of_sole_voter(facts: &Facts<'_>, role: &Role) -> Option<Finding> {
    let (trace, peer, term) = (facts.trace(), role.peer, role.term?);
    let end = stalls::test_end(facts, role.begin).unwrap_or(EventId(trace.len() as u32 - 1));
    let end = role.end.map_or(end, |own| own.min(end));
    let is_alone = |at| stalls::voters(facts, peer, at).is_some_and(|sets| sets.iter().all(|set| set[..] == [peer]));
    if !is_alone(end) || !stalls::is_complete(facts, role.begin) || facts.unread_advances().contains(&peer) {
        return None;
    }
    let (commit, log) = (facts.rounds().commit_at(peer, end), facts.logs().before(peer, end)?);
    let uncommitted = (commit.checked_add(1)?..).map_while(|index| log.slot(index).entry());
    let entry = uncommitted.into_iter().find(|entry| entry.term == Some(term))?;
    let failed = stalls::test_failed(facts, entry.event);
    let is_recorded = facts.coverage().writes(Kind::Commit) || failed;
    let is_overdue = stalls::outlasts_grace(facts, entry.event, end)
        || failed && stalls::elapsed(facts, entry.event, end) >= stalls::elapsed(facts, EventId(0), end) / 5;
    if !is_recorded || !is_overdue {
        return None;
    }
    let (words, recovered) =
        (Words(trace), facts.rounds().commits(peer).last().is_some_and(|last| last.index >= entry.index));
    let title = format!(
        "{}, leader of term {term} and the only voter, keeps commitIndex={commit} after it stored index {}",
        words.peer(peer),
        entry.index
    );
    let fix = "also advance commitIndex after appending an entry: a sole voter is a majority, and gets no reply that would \
               trigger it (Figure 2, Leaders)";
    let mut finding =
        Finding::new(Class::Happened, stalls::nature(facts, entry.event, recovered), entry.event, title, fix);
    finding.indexes = vec![commit, entry.index];
    finding.witness(role.begin, change_text(trace, role.begin));
    finding.witness(entry.event, writing(words, &entry));
    finding.order_witnesses();
    (finding.peers, finding.term, finding.affects) = (vec![peer], Some(term), vec![Object::Progress(peer)]);
    Some(finding)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::DETECTOR;
    use crate::test_support::script::{Script, expect};

    fn replicate(run: &mut Script) {
        run.elect(0, 1..=2);
        run.emit(1, "role", json!({"role": "follower"}));
        run.store(1, 1..=2);
        run.append(1, 0, 2, true);
    }

    #[test]
    fn the_leader_never_commits() {
        expect(DETECTOR.name, &["error", "commitIndex=0", "no fix"], |run| {
            replicate(run);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn the_search_stops_at_an_older_term() {
        expect(DETECTOR.name, &["error", "no fix"], |run| {
            replicate(run);
            run.elect(0, 3..=3);
            run.append(11, 2, 1, true);
        });
    }

    #[test]
    fn a_late_commit_is_a_warning() {
        expect(DETECTOR.name, &["warning"], |run| {
            replicate(run);
            run.append(10, 2, 0, true);
            run.commit(0, 2);
        });
    }

    #[test]
    fn a_burst_may_outrun_the_commit() {
        expect(DETECTOR.name, &[], |run| {
            run.verdict = None;
            run.interval = 0;
            replicate(run);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn a_minority_cannot_commit() {
        expect(DETECTOR.name, &[], |run| {
            run.emit(0, "config", json!({"voters": [0, 1, 2, 3, 4]}));
            replicate(run);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn older_entries_may_wait_for_the_next_command() {
        expect(DETECTOR.name, &[], |run| {
            run.verdict = None;
            replicate(run);
            run.terms = [2; 3];
            run.lead(0);
            run.append(20, 2, 0, true);
        });
    }

    #[test]
    fn older_entries_are_named_if_the_test_fails() {
        expect(DETECTOR.name, &["warning", "no-op"], |run| {
            replicate(run);
            run.terms = [2; 3];
            run.lead(0);
            run.append(20, 2, 0, true);
        });
    }

    #[test]
    fn a_follower_ignores_leader_commit() {
        expect(DETECTOR.name, &["error", "peer 1 keeps commitIndex=1", "no fix"], |run| {
            replicate(run);
            run.commit(0, 2);
            run.commit(1, 1);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn leader_commit_is_stale() {
        expect(DETECTOR.name, &["error", "send the current commitIndex"], |run| {
            replicate(run);
            run.commit(0, 2);
            run.commit(1, 1);
            run.leader_commit = 1;
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn heartbeats_match_nothing() {
        expect(DETECTOR.name, &["error", "in heartbeats too"], |run| {
            replicate(run);
            run.commit(0, 2);
            run.commit(1, 1);
            run.append(1, 0, 2, true);
            run.append(10, 0, 0, true);
        });
    }

    #[test]
    fn followers_need_not_record_commits() {
        expect(DETECTOR.name, &[], |run| {
            replicate(run);
            run.commit(0, 2);
            run.append(10, 2, 0, true);
        });
    }

    #[test]
    fn a_restarted_leader_may_send_a_lower_leader_commit() {
        expect(DETECTOR.name, &[], |run| {
            replicate(run);
            run.commit(0, 2);
            run.commit(1, 1);
            (run.terms, run.leader_commit) = ([2; 3], 0);
            run.lead(0);
            run.append(20, 2, 0, true);
        });
    }

    #[test]
    fn a_sole_voter_commits_without_replies() {
        let stalled = "error commit-stalled: peer 0, leader of term 1 and the only voter, keeps commitIndex=0 after it stored index 1
            role peer 0 becomes leader in term 1
            log.append peer 0 appends entry 1 of term 1";
        let commit = r#"{"ts":4,"test":"t","peer":0,"term":1,"kind":"commit","index":1}
            idle commit-stalled: no AppendEntries request is recorded"#;
        for ending in [stalled, commit] {
            crate::testing::verdict::check(&format!(
                r#"{{"ts":1,"test":"t","peer":0,"term":0,"kind":"peer.start","how":"fresh","members":[0]}}
                {{"ts":2,"test":"t","peer":0,"term":1,"kind":"role","role":"leader"}}
                {{"ts":3,"test":"t","peer":0,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}}]}}
                {ending}
                {{"ts":2000000000,"test":"t","kind":"test.end","verdict":"fail"}}
                {{"ts":2000000001,"kind":"process.end","how":"exit 1"}}"#
            ));
        }
    }
}

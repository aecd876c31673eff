//! The `commit-without-quorum` detector: reports a Raft entry that is committed before a majority stores it.
//!
//! The proof rests on logs that certainly did *not* contain the entry. A voter whose log is not fully recorded counts
//! as having it.
//!
//! Every commit of a leader is checked. A follower's leader may not be in the trace, so a follower is checked too, but
//! only if it is the first to commit an index. Later commits of that index add no information.

use std::cell::LazyCell;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, EventId, PeerId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::disks::Disks;
use crate::describe::Words;
use crate::describe::raft::{committing, name, writing};
use crate::detect::chains::section;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::protocol;
use crate::detect::gaps;
use crate::facts::raft::exchanges::Exchanges;
use crate::facts::raft::histories::committed_log;
use crate::facts::raft::quorums::{Quorum, Quorums};
use crate::facts::raft::steps::{Section, last_of_section};
use crate::facts::{Advance, Advanced, Entry, Facts, Mark, clusters};
use crate::finding::COMMIT_WITHOUT_QUORUM;
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: COMMIT_WITHOUT_QUORUM,
    summary: "an entry is committed before a majority stores it",
    explain: Explain {
        what_it_is: "\
A peer advances commitIndex to an entry that no majority of its own configuration has persisted. Joint consensus \
requires a majority of both the old and the new voters. Learners do not count.",
        why_it_matters: "\
Only entries on a majority are sure to survive a leader change (sections 5.3 and 6). The next leader may lack this \
entry, although it was acknowledged to a client.",
        example: "\
Five peers:
  peer 0 appends entry 7, sends it, and peer 1 replies; the reply arrives twice
  peer 0 counts three, itself included, and commits entry 7",
        how_to_fix: "\
Track matchIndex per follower instead of counting replies. Commit N only when a majority of the current \
configuration has matchIndex[i] >= N (Figure 2, Leaders). The leader counts itself only for entries that it has \
persisted. Persist the log before acknowledging it. A follower sets commitIndex = min(leaderCommit, index of last \
new entry).",
        trace: include_str!("examples/commit_without_quorum.txt"),
    },
    needs: &[Need::Order, Need::Roles, Need::Logs, Need::Advances, Need::Configs, Need::Holds],
    judges_by: &[Kind::Commit, Kind::LogAppend, Kind::PeerStart, Kind::Config],
    thresholds: &[],
    idle: |facts| {
        if facts.logs().is_empty() {
            return Some("no peer appends an entry");
        }
        (!gaps::written(facts, &[Kind::Commit])).then_some("no peer commits an entry")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut outcome = Outcome::new(Vec::new(), protocol::log_gaps(facts, &[Kind::Commit]));
    if facts.logs().is_empty() {
        return outcome;
    }
    let trace = facts.trace();
    let clusters = clusters(trace);
    let mut quorums = Quorums::new(facts, |facts, peer| {
        facts.logs().appended_since(facts, peer).filter(|_| facts.coverage().peer(peer).writes(Kind::LogAppend))
    });
    // For each cluster: the highest index checked so far.
    let mut checked: FxHashMap<u32, u64> = FxHashMap::default();
    let (mut lonely, mut unsure) = (Vec::new(), Vec::new());
    let disks = Disks::new(facts);
    let snapshots = LazyCell::new(|| growing_snapshots(facts));
    let exchanges = LazyCell::new(|| Exchanges::new(facts));
    for advance in facts.steps().of(Advanced::Commit) {
        let checked = checked.entry(clusters[advance.peer.index()]).or_default();
        let event = trace.event(advance.to.event);
        let leads = facts.roles().leading_at(event).is_some();
        let rises = advance.from.is_none_or(|from| from.index < advance.to.index);
        if advance.to.index <= *checked && !(leads && rises) {
            continue;
        }
        *checked = advance.to.index.max(*checked);
        // A leader uses its own configuration. A follower's may be outdated, so it counts only if there is just one.
        let own = facts.configs().at(advance.peer, event.id()).filter(|_| leads);
        let Some(config) = own.or_else(|| facts.configs().only(trace, advance.peer)) else {
            lonely.extend(leads.then_some(advance.peer));
            continue;
        };
        let log = committed_log(facts, advance.peer, advance.to);
        let entry = log.and_then(|log| log.slot(advance.to.index).entry());
        let Some((entry, term)) = entry.and_then(|entry| Some((entry, entry.term?))) else {
            unsure.push(advance.peer);
            continue;
        };
        // Usually a majority comes earlier in the trace. That saves a causal query for each copy that comes later.
        let earlier = facts.logs().copies(&entry).filter(|copy| disks.has_earlier(event.id(), copy));
        let minority = facts.configs().get(config).sets().iter().map(|set| set.len() / 2).max().unwrap_or(0);
        if reaches_quorum(earlier, minority, |peers| quorums.evaluate(config, term, event, peers) == Quorum::Seen) {
            continue;
        }
        let copies = copies(facts, &advance, &entry);
        let is_durable = |copy: &&Entry| disks.may_have(facts, &advance, copy);
        let mut having: Vec<_> = copies.iter().chain([&entry]).filter(is_durable).map(|copy| copy.peer).collect();
        having.sort();
        having.dedup();
        let is_seen = quorums.evaluate(config, term, event, &having) == Quorum::Seen;
        let may_have_snapshot = |peer: &&PeerId| {
            let own = snapshots.get(peer).map_or(&[][..], Vec::as_slice);
            let first = own.get(own.partition_point(|it| it.index < advance.to.index));
            !having.contains(peer) && first.is_some_and(|it| !facts.precedes(event.id(), it.event))
        };
        let by_snapshot = Vec::from_iter(facts.cluster_of(advance.peer).iter().filter(may_have_snapshot));
        having.extend(by_snapshot);
        match quorums.evaluate(config, term, event, &having) {
            Quorum::Missing(minority) => {
                let mut finding = report(facts, &advance, &entry, (&copies, &disks), &format!("{minority} have"));
                if !having.contains(&advance.peer) && saves_at_once(facts, event.id()) {
                    having.push(advance.peer);
                    if !matches!(quorums.evaluate(config, term, event, &having), Quorum::Missing(_)) {
                        finding.downgrade();
                    }
                }
                outcome.findings.push(finding);
            }
            _ if is_only_copy(facts, &advance, &entry, &copies)
                && !facts.configs().get(config).is_alone(advance.peer)
                && exchanges.is_unacknowledged(&entry, event.id()) =>
            {
                outcome.findings.push(report(
                    facts,
                    &advance,
                    &entry,
                    (&[entry], &disks),
                    "no follower has acknowledged",
                ));
            }
            _ if is_seen => {}
            _ => unsure.push(advance.peer),
        }
    }
    let gap = gaps::of_peers(facts, lonely, |one| {
        format!("{} and {}", if one { "leads" } else { "lead" }, gaps::never(facts, one, "the cluster's members"))
    });
    outcome.gaps.extend(gap.map(|gap| gap.ask_to_record("record `members` in `peer.start`, or record `config`")));
    outcome.gaps.extend(gaps::of_peers(facts, unsure, |one| {
        format!(
            "{} entries, but the logs of some voters are not fully recorded",
            if one { "commits" } else { "commit" }
        )
    }));
    outcome
}

/// Returns for each peer the installed snapshots that reach further than its earlier ones.
fn growing_snapshots(facts: &Facts<'_>) -> FxHashMap<PeerId, Vec<Mark>> {
    let mut all = FxHashMap::<_, Vec<Mark>>::default();
    for event in facts.trace().events_of(&[Kind::Snapshot]).filter(|it| it.field("how") != Some("taken")) {
        let Some(own) = event.peer().map(|peer| all.entry(peer).or_default()) else { continue };
        let index = event.field("last_index").unwrap_or(u64::MAX);
        if own.last().is_none_or(|last| last.index < index) {
            own.push(Mark { index, event: event.id() });
        }
    }
    all
}

/// Whether the peers of the first few `copies` are a quorum. That takes more than a `minority`, and two peers: a sole
/// copy needs the check for acknowledgments.
fn reaches_quorum(
    copies: impl Iterator<Item = Entry>,
    minority: usize,
    mut is_quorum: impl FnMut(&[PeerId]) -> bool,
) -> bool {
    let (mut peers, mut seen) = (Vec::new(), FxHashSet::default());
    copies.filter(|copy| seen.insert(copy.peer)).any(|copy| {
        peers.push(copy.peer);
        peers.len() > minority.max(1) && is_quorum(&peers)
    })
}

/// The copies of the entry that may have been appended before the commit.
fn copies(facts: &Facts<'_>, advance: &Advance, entry: &Entry) -> Vec<Entry> {
    let all: Vec<_> = facts.logs().copies(entry).collect();
    let is_restored = |copy: &Entry| facts.trace().event(copy.event).restored();
    let in_time = |copy: &&Entry| {
        // A restored entry existed before the restart. If the trace shows its original append, that event dates it.
        let is_shown = || all.iter().any(|other| other.peer == copy.peer && !is_restored(other));
        (is_restored(copy) && !is_shown()) || !facts.precedes(advance.to.event, copy.event)
    };
    all.iter().filter(in_time).copied().collect()
}

/// Whether the leader created the entry itself, and the trace shows no other copy before the commit.
fn is_only_copy(facts: &Facts<'_>, advance: &Advance, entry: &Entry, copies: &[Entry]) -> bool {
    let written = facts.trace().event(entry.event);
    copies.iter().all(|copy| copy == entry || copy.event > advance.to.event)
        && written.kind() == Some(Kind::LogAppend)
        && facts
            .roles()
            .leading_at(written)
            .is_some_and(|role| role.term == entry.term && role.covers(advance.to.event))
        && !facts.losses().may_hide(written, advance.to.event)
}

/// Whether the peer writes its disk before it leaves the critical section of the commit, or still can.
fn saves_at_once(facts: &Facts<'_>, commit: EventId) -> bool {
    match last_of_section(facts, commit, &[Kind::Persist]) {
        Section::Closed(last) => last != commit,
        Section::Open => true,
        Section::Unmarked => false,
    }
}

/// The maximum number of copies shown as witnesses.
const MOST_COPIES: usize = 6;

fn report(
    facts: &Facts<'_>,
    advance: &Advance,
    entry: &Entry,
    (copies, disks): (&[Entry], &Disks),
    holders: &str,
) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let title = format!("{} commits {}, which {holders}", words.peer(advance.peer), name(entry));
    let mut finding = Finding::new(Class::Happened, Nature::Violation, advance.to.event, title, "");
    finding.indexes = vec![entry.index];
    if copies.len() * 2 > facts.cluster_of(advance.peer).len()
        && copies.iter().any(|it| !disks.may_have(facts, advance, it))
    {
        finding.title += " persisted";
        // The leader has counted correctly, so the write that is not saved is to blame.
        let unsaved = copies.iter().find(|it| !disks.may_have(facts, advance, it));
        finding.key_event = unsaved.map_or(finding.key_event, |copy| copy.event);
    }
    for copy in copies.iter().take(MOST_COPIES) {
        let is_durable = disks.may_have(facts, advance, copy);
        let unsaved = if is_durable { "" } else { ", and does not persist it before the commit" };
        finding.witness(copy.event, writing(words, copy) + unsaved);
    }
    finding.witness(advance.to.event, committing(facts, advance.peer, advance.to));
    finding.order_witnesses();
    finding.peers = vec![advance.peer];
    finding.term = trace.event(advance.to.event).term();
    let scope = trace.peers().scope(advance.peer);
    finding.affects = vec![Object::History(scope)];
    // If committed entries were lost earlier, followers may acknowledge entries that they no longer have.
    finding.affected_by = vec![(Object::History(scope), advance.to.event)];
    finding.affected_by.extend(section(facts, advance.to.event).map(|section| (section, advance.to.event)));
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 0 leads five peers. `others` of its followers get the entry before it commits, and the rest get it later.
    fn commits(others: u32, config: &str, verdict: &str) {
        let start = |peer: u32| {
            format!(
                "{{\"ts\":5,\"peer\":{peer},\"term\":0,\"kind\":\"peer.start\",\"how\":\"fresh\",\"members\":[0,1,2,3,4]}}\n\
                 {{\"ts\":5,\"peer\":{peer},\"term\":0,\"kind\":\"role\",\"role\":\"follower\"}}\n"
            )
        };
        let copy = |peer: u32| {
            format!(
                "{{\"ts\":5,\"peer\":0,\"term\":1,\"kind\":\"msg.send\",\"msg\":{peer},\"to\":{peer}}}\n\
                 {{\"ts\":5,\"peer\":{peer},\"term\":1,\"kind\":\"msg.recv\",\"msg\":{peer},\"from\":0}}\n\
                 {{\"ts\":5,\"peer\":{peer},\"term\":1,\"kind\":\"log.append\",\"first\":1,\"entries\":[{{\"term\":1}}],\"src\":\"raft.rs:91\"}}\n"
            )
        };
        check_ended(&format!(
            r#"
            {}
            {{"ts":5,"peer":0,"term":1,"kind":"role","role":"leader"}}
            {config}
            {{"ts":5,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}}],"src":"raft.rs:90"}}
            {}
            {{"ts":5,"peer":0,"term":1,"kind":"commit","index":1,"src":"raft.rs:95"}}
            {}

            {verdict}
            "#,
            (0..5).map(start).collect::<String>(),
            (1..=others).map(copy).collect::<String>(),
            (others + 1..5).map(copy).collect::<String>(),
        ));
    }

    #[test]
    fn two_of_five_are_not_a_majority() {
        commits(
            1,
            "",
            "error commit-without-quorum: peer 0 commits entry 1 of term 1, which 2 of 5 voters have
               raft.rs:90 peer 0 appends entry 1 of term 1
               raft.rs:91 peer 1 appends entry 1 of term 1
               raft.rs:95 peer 0 commits up to index 1 in term 1",
        );
    }

    #[test]
    fn a_snapshot_that_follows_the_commit_is_no_copy() {
        commits(
            1,
            "",
            r#"{"ts":6,"peer":2,"term":1,"kind":"snapshot","last_index":2,"last_term":1,"how":"installed"}
            error commit-without-quorum: peer 0 commits entry 1 of term 1, which 2 of 5 voters have
               raft.rs:90 peer 0 appends entry 1 of term 1
               raft.rs:91 peer 1 appends entry 1 of term 1
               raft.rs:95 peer 0 commits up to index 1 in term 1"#,
        );
    }

    #[test]
    fn three_of_five_are_a_majority() {
        commits(2, "", "clean commit-without-quorum");
    }

    #[test]
    fn the_current_configuration_decides_which_peers_count() {
        let config = |voters: &str| format!(r#"{{"ts":5,"peer":0,"term":1,"kind":"config","voters":[0,1],{voters}}}"#);
        commits(1, &config(r#""learners":[2,3,4]"#), "clean commit-without-quorum");
        commits(
            1,
            &config(r#""joint":[[1,2,3]]"#),
            "error commit-without-quorum: peer 0 commits entry 1 of term 1, which 1 of 3 voters have
               raft.rs:90 peer 0 appends entry 1 of term 1
               raft.rs:91 peer 1 appends entry 1 of term 1
               raft.rs:95 peer 0 commits up to index 1 in term 1",
        );
    }

    #[test]
    fn a_leader_counts_itself_before_its_own_disk_is_done() {
        let commits = |persists: &str, verdict: &str| {
            check_ended(&format!(
                r#"
                {{"ts":1,"peer":0,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}}
                {{"ts":1,"peer":1,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}}
                {{"ts":1,"peer":2,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}}
                {{"ts":2,"peer":0,"term":1,"kind":"persist","durable_term":1,"last_index":0}}
                {{"ts":3,"peer":0,"term":1,"kind":"role","role":"leader"}}
                {{"ts":4,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}}]}}
                {{"ts":5,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}}]}}
                {{"ts":6,"peer":1,"term":1,"kind":"persist","durable_term":1,"last_index":1}}
                {persists}
                {{"ts":8,"peer":0,"term":1,"kind":"commit","index":1}}
                {{"ts":8,"peer":0,"inc":1,"term":1,"kind":"peer.start","how":"restarted"}}
                {{"ts":9,"peer":2,"term":2,"kind":"log.append","first":1,"entries":[{{"term":2}}]}}

                {verdict}
                "#
            ));
        };
        commits(
            "",
            "error commit-without-quorum: peer 0 commits entry 1 of term 1, which 1 of 3 voters have persisted
               log.append peer 0 appends entry 1 of term 1, and does not persist it before the commit
               log.append peer 1 appends entry 1 of term 1
               commit peer 0 commits up to index 1 in term 1",
        );
        commits(
            r#"{"ts":7,"peer":0,"term":1,"kind":"persist","durable_term":1,"last_index":1}"#,
            "clean commit-without-quorum",
        );
    }

    #[test]
    fn a_leader_may_persist_its_copy_before_the_commit_has_an_effect() {
        let errors = |between: &str| {
            let events = [
                r#""peer":0,"kind":"peer.start","how":"fresh","members":[0,1,2]"#,
                r#""peer":1,"kind":"peer.start","how":"fresh","members":[0,1,2]"#,
                r#""peer":2,"kind":"peer.start","how":"fresh","members":[0,1,2]"#,
                r#""peer":0,"kind":"role","role":"leader""#,
                r#""peer":0,"kind":"log.append","first":1,"entries":[{"term":1}]"#,
                r#""peer":1,"kind":"log.append","first":1,"entries":[{"term":1}]"#,
                r#""peer":2,"kind":"log.append","first":1,"entries":[]"#,
                r#""peer":0,"kind":"lock.acquire","lock":1"#,
                r#""peer":0,"kind":"commit","index":1"#,
                between,
                r#""peer":0,"kind":"persist","durable_term":1,"last_index":1"#,
                r#""peer":0,"kind":"lock.release","lock":1"#,
                r#""peer":2,"kind":"log.append","first":1,"entries":[{"term":2}]"#,
            ];
            let lines = events.iter().zip(1..).map(|(fields, ts)| format!("{{\"ts\":{ts},\"term\":1,{fields}}}\n"));
            let trace = crate::testing::trace_from_jsonl(&lines.collect::<String>());
            super::run(&super::Facts::new(&trace, &[]), &super::Thresholds::default()).findings.len()
        };
        assert_eq!(errors(r#""peer":0,"kind":"log","msg":"committed""#), 0);
        assert_eq!(errors(r#""peer":0,"kind":"apply","index":1"#), 1);
    }

    #[test]
    fn a_lagging_follower_costs_no_causal_query_unless_its_copy_decides() {
        let scans = |timely: u32| {
            let line = |peer: u32, kind: &str, fields: &str| {
                format!("{{\"ts\":5,\"peer\":{peer},\"term\":1,\"kind\":\"{kind}\",{fields}}}\n")
            };
            let start = |peer| line(peer, "peer.start", r#""how":"fresh","members":[0,1,2]"#);
            let copy = |peer| line(peer, "log.append", r#""first":1,"entries":[{"term":1}]"#);
            let lines = (0..3).map(start).chain([line(0, "role", r#""role":"leader""#)]).chain((0..timely).map(copy));
            let lines = lines.chain([line(0, "commit", r#""index":1"#)]).chain((timely..3).map(copy));
            let trace = crate::testing::trace_from_jsonl(&lines.collect::<String>());
            let facts = super::Facts::new(&trace, &[]);
            super::run(&facts, &super::Thresholds::default());
            facts.order().has_scanned()
        };
        assert_eq!([scans(1), scans(2)], [true, false]);
    }

    #[test]
    fn a_copy_that_may_precede_the_commit_counts() {
        // Nothing says that peers 1 and 2 got the entry after it was committed.
        check(
            r#"
            {"ts":5,"peer":0,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}
            {"ts":5,"peer":0,"term":1,"kind":"role","role":"leader"}
            {"ts":5,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":5,"peer":0,"term":1,"kind":"commit","index":1}
            {"ts":5,"peer":1,"term":0,"kind":"role","role":"follower"}
            {"ts":5,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":9,"kind":"process.end","how":"exit 0"}

            clean commit-without-quorum
            "#,
        );
    }

    #[test]
    fn a_voter_that_does_not_show_its_log_may_have_the_entry() {
        check(
            r#"
            {"ts":5,"peer":0,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}
            {"ts":5,"peer":0,"term":1,"kind":"role","role":"leader"}
            {"ts":5,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":5,"peer":0,"term":1,"kind":"commit","index":1}

            gap commit-without-quorum: the trace is truncated; later events are unknown
            gap commit-without-quorum: peer 0 commits entries, but the logs of some voters are not fully recorded (0)
            "#,
        );
    }
}

//! The `apply-gap` detector: reports a Raft peer that skips an entry when it applies its log.
//!
//! Many systems pass only commands to the state machine, and skip no-op entries and membership changes. An entry
//! therefore counts as skipped only if another peer, or an earlier incarnation, applied it. If other peers skipped it
//! too, it is assumed not to be a command. If no other peer got that far, the result is a coverage gap.

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Apply, Kind};
use peerscope_trace::model::{Dense, Event, EventId, PeerId};
use rustc_hash::FxHashMap;

use crate::course::{self, Symptom};
use crate::describe::Words;
use crate::describe::raft::reaching;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::{indexes, origins, protocol};
use crate::detect::gaps;
use crate::facts::{Advance, Advanced, Digest, Facts, Mark, Slot, clusters};
use crate::finding::{Class, Finding, Nature, Object, Outcome};
use crate::kinds::{Fix, FixKind};
use crate::recorded;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "apply-gap",
    summary: "a peer skips an entry that other peers apply",
    explain: Explain {
        what_it_is: "\
A peer applies entries out of sequence, so an entry that other peers have applied reaches its state machine late or never. \
Entries covered by an installed snapshot count as applied.",
        why_it_matters: "\
The peer's state permanently lacks the effect of a command. Indexes and terms still agree, so the bug appears only \
when a client reads from this peer.",
        example: "  peer 2 applies entry 4, and its applier releases the lock
  commit_index advances to 6, and another path sets last_applied = commit_index
  peer 2 applies entry 7",
        how_to_fix: "\
Apply entries from one task: while commitIndex > lastApplied, increment lastApplied and apply log[lastApplied] (Figure \
2, All Servers). Otherwise change lastApplied only when installing a snapshot.",
        trace: include_str!("examples/apply_gap.txt"),
    },
    needs: &[Need::Order, Need::Advances, Need::Logs],
    judges_by: &[Kind::Apply, Kind::Snapshot],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::Apply])).then_some("no peer applies an entry"),
    run,
};

/// An apply whose index does not directly follow the previous one.
struct Jump {
    peer: PeerId,
    from: Mark,
    to: Mark,
}

/// The first apply of each index in one cluster, sorted by index.
type Applied = Vec<Mark>;

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let clusters = clusters(facts.trace());
    let jumps = jumps(facts);
    let applied = if jumps.is_empty() { FxHashMap::default() } else { first_applied(facts, &clusters) };
    let passed = passed_over(&clusters, &jumps);
    let (mut unordered, mut unsure) = (Vec::new(), Vec::new());
    // For each peer: its first jump, another apply of the skipped entry, and the number of jumps.
    let mut found: BTreeMap<PeerId, (&Jump, Mark, usize)> = BTreeMap::new();
    for jump in &jumps {
        let cluster = clusters[jump.peer.index()];
        let applied = applied.get(&cluster).map_or(&[][..], |applied| applied);
        let next = applied.partition_point(|mark| mark.index <= jump.from.index);
        match applied.get(next).filter(|mark| mark.index < jump.to.index).copied() {
            None if passed[&(cluster, jump.from.index)].is_none() => {}
            None => unsure.push(jump.peer),
            // If the logs diverge, this is a different entry. Other detectors report that.
            Some(missing) if has_another(facts, jump, missing) => {}
            Some(_) if !indexes::is_delivered_before(facts, jump.from, jump.to) => unordered.push(jump.peer),
            Some(missing) if !has_no_snapshot(facts, jump, missing.index) => unsure.push(jump.peer),
            Some(missing) => {
                found.entry(jump.peer).and_modify(|(.., count)| *count += 1).or_insert((jump, missing, 1));
            }
        }
    }
    let findings = found.values().map(|(jump, missing, count)| report(facts, jump, *missing, *count)).collect();
    let mut outcome = Outcome::new(findings, protocol::gaps(facts, &[Kind::Apply]));
    outcome.gaps.extend(protocol::unordered(facts, unordered, protocol::INDEXES));
    let gap = gaps::of_peers(facts, unsure, |one| {
        format!("{} entries that may or may not be commands", if one { "skips" } else { "skip" })
    });
    outcome.gaps.extend(
        gap.map(|gap| gap.ask_to_record("record `apply` for each entry, and `snapshot` where one is installed")),
    );
    outcome
}

/// Finds the applies that skip an index. After a repeated entry, the next one follows the highest index applied so far.
fn jumps(facts: &Facts<'_>) -> Vec<Jump> {
    // By peer: the latest apply and the highest one.
    let mut peers: Vec<Option<(Mark, Mark)>> = vec![None; facts.trace().peers().len()];
    let applies = facts.steps().of(Advanced::Apply);
    let jumps = applies.filter_map(|advance| {
        let known = &mut peers[advance.peer.index()];
        let from =
            known.filter(|(latest, _)| Some(*latest) == advance.from).map(|(_, highest)| highest).or(advance.from);
        *known = Some((advance.to, from.map_or(advance.to, |from| from.max(advance.to))));
        jump(facts, &Advance { from, ..advance })
    });
    jumps.collect()
}

fn jump(facts: &Facts<'_>, advance: &Advance) -> Option<Jump> {
    let from = advance.from.filter(|from| advance.to.index > from.index.saturating_add(1))?;
    // A state machine may outlive a restart; that of a new peer is empty.
    let begin = facts.trace().event(from.event);
    let is_new = begin.incarnation() == 0 && facts.accounts().since(advance.peer) == Some(Term(1));
    let is_known = begin.kind() != Some(Kind::PeerStart) || is_new;
    let jump = Jump { peer: advance.peer, from, to: advance.to };
    (is_known || restored_too_high(facts, &jump).is_some() && fails_for_order(facts, begin)).then_some(jump)
}

/// Returns the write of `lastApplied` during a restart, if the jump continues from its value.
fn restored_too_high<'t>(facts: &Facts<'t>, jump: &Jump) -> Option<Event<'t>> {
    let (write, applied) = origins::restored_applied(facts, jump.to.event)?;
    (jump.from.event < write.id() && applied == jump.to.index - 1).then_some(write)
}

/// Whether the test of `event` rejects the order of entries. Some testers keep their state machines across a restart.
fn fails_for_order(facts: &Facts<'_>, event: Event<'_>) -> bool {
    let ends = facts.trace().events_of(&[Kind::TestEnd]).filter(|end| end.test() == event.test());
    let mut symptoms = ends.filter_map(|end| end.field("why").map(|why| course::classify(recorded::cause(end), why)));
    symptoms.any(|symptom| symptom == Symptom::ApplyOrder)
}

/// For each cluster: the first apply of each entry.
fn first_applied(facts: &Facts<'_>, clusters: &[u32]) -> FxHashMap<u32, Applied> {
    let mut applied: FxHashMap<u32, Applied> = FxHashMap::default();
    for advance in facts.steps().of(Advanced::Apply) {
        applied.entry(clusters[advance.peer.index()]).or_default().push(advance.to);
    }
    for of_cluster in applied.values_mut() {
        of_cluster.sort();
        of_cluster.dedup_by_key(|mark| mark.index);
    }
    applied
}

/// For each cluster and index after which entries were skipped: the peer that skipped them, or `None` if several did.
fn passed_over(clusters: &[u32], jumps: &[Jump]) -> FxHashMap<(u32, u64), Option<PeerId>> {
    let mut passed = FxHashMap::default();
    for jump in jumps {
        let only = passed.entry((clusters[jump.peer.index()], jump.from.index)).or_insert(Some(jump.peer));
        *only = only.filter(|peer| *peer == jump.peer);
    }
    passed
}

/// Whether the peer's own log has another entry there than the one that was applied.
fn has_another(facts: &Facts<'_>, jump: &Jump, applied: Mark) -> bool {
    let log = facts.logs().at(jump.peer, jump.to.event);
    let own = log.and_then(|log| log.slot(applied.index).entry());
    let event = facts.trace().event(applied.event);
    own.zip(event.typed::<Apply<'_>>()).is_some_and(|(own, applied)| {
        let terms = own.term.zip(applied.entry_term).is_some_and(|(own, applied)| own != applied);
        terms || own.digest.zip(Digest::applied(event)).is_some_and(|(own, applied)| own != applied)
    })
}

/// Whether the entry certainly did not come with a snapshot: the peer records its snapshots, or had the entry in its
/// log.
fn has_no_snapshot(facts: &Facts<'_>, jump: &Jump, missing: u64) -> bool {
    let log = facts.logs().at(jump.peer, jump.to.event);
    facts.coverage().peer(jump.peer).writes(Kind::Snapshot)
        || log.is_some_and(|log| matches!(log.slot(missing), Slot::Entry(_)))
}

/// Returns the apply or snapshot with which the peer had reached the last skipped entry, if only an older snapshot has undone it.
fn applied_before_snapshot(facts: &Facts<'_>, jump: &Jump) -> Option<EventId> {
    let snapshot = Some(facts.trace().event(jump.from.event)).filter(|it| it.kind() == Some(Kind::Snapshot))?;
    let earlier = facts.trace().events_of(&[Kind::Apply, Kind::Snapshot]).take_while(|it| it.id() < snapshot.id());
    let mut own = earlier.filter(|it| it.peer() == snapshot.peer() && it.incarnation() == snapshot.incarnation());
    own.find(|it| it.field("index").or(it.field("last_index")) == Some(jump.to.index - 1)).map(|it| it.id())
}

fn report(facts: &Facts<'_>, jump: &Jump, missing: Mark, count: usize) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let peer = words.peer(jump.peer);
    let Mark { index: missing, event: by_another } = missing;
    let last = jump.to.index - 1;
    let left_out = if missing == last { format!("entry {missing}") } else { format!("entries {missing} to {last}") };
    let title = format!("{peer} applies entry {} and skips {left_out}", jump.to.index);
    let mut finding = Finding::new(Class::Happened, Nature::Violation, jump.to.event, title, "");
    finding.indexes = vec![jump.to.index, missing];
    let before = match trace.event(jump.from.event).kind() {
        Some(Kind::Apply | Kind::Snapshot) => reaching(words, jump.peer, jump.from),
        _ if trace.event(jump.from.event).incarnation() > 0 => format!("{peer} restarts"),
        _ => format!("{peer} starts with lastApplied=0"),
    };
    if let Some(applied) = applied_before_snapshot(facts, jump) {
        finding.key_event = jump.from.event;
        finding.indexes = vec![jump.from.index, last];
        finding.title = format!("{before} although it has applied entry {last}, and continues with the next entry");
        finding.fix = Fix::of(FixKind::DeliverInOrder);
        finding.witness(applied, reaching(words, jump.peer, Mark { index: last, event: applied }));
    } else {
        finding.witness(by_another, format!("{} applies entry {missing}", words.actor(by_another)));
    }
    finding.witness(jump.from.event, before);
    finding.witness(jump.to.event, format!("{peer} applies entry {} next", jump.to.index));
    finding.order_witnesses();
    finding.count = count;
    finding.peers = vec![jump.peer];
    finding.term = trace.event(jump.to.event).term();
    finding.affected_by = vec![(Object::Progress(jump.peer), jump.to.event)];
    if let Some(write) = restored_too_high(facts, jump) {
        let fix = "the service restarts from its snapshot, so set lastApplied to the snapshot's last index, or to 0 \
            without one; lastApplied is volatile (Figure 2, State)";
        origins::blame(facts, &mut finding, write, fix);
    }
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END, check_ended};
    use crate::testing::verdict::check;

    /// Peer 0 appends and applies the entries in `one`, and peer 1 those in `other`.
    fn apply(one: &[u32], other: &[u32], between: &str, verdict: &str) {
        let line = |peer: u32, index: &u32| {
            format!(
                "{{\"ts\":1,\"peer\":{peer},\"term\":1,\"kind\":\"apply\",\"index\":{index},\"src\":\"raft.rs:9\"}}\n"
            )
        };
        let log = |peer: u32| {
            format!(
                "{{\"ts\":1,\"peer\":{peer},\"term\":1,\"kind\":\"log.append\",\"first\":1,\"entries\":[{{}},{{}},{{}},{{}}]}}\n"
            )
        };
        let of = |peer: u32, all: &[u32]| all.iter().map(|index| line(peer, index)).collect::<String>();
        let (first, rest) = other.split_at(1);
        check(&format!(
            "{}{}{}{}{between}\n{}{END}\n\n{verdict}",
            log(0),
            log(1),
            of(0, one),
            of(1, first),
            of(1, rest)
        ));
    }

    #[test]
    fn an_entry_that_another_peer_applied_is_left_out() {
        apply(
            &[1, 2, 3, 4],
            &[1, 4],
            "",
            "error apply-gap: peer 1 applies entry 4 and skips entries 2 to 3
               raft.rs:9 peer 0 applies entry 2
               raft.rs:9 peer 1 applies entry 1
               raft.rs:9 peer 1 applies entry 4 next",
        );
    }

    #[test]
    fn a_snapshot_leaves_nothing_out() {
        let snapshot = r#"{"ts":1,"peer":1,"term":1,"kind":"snapshot","how":"installed","last_index":3,"last_term":1}"#;
        apply(&[1, 2, 3, 4], &[1, 4], snapshot, "clean apply-gap");
    }

    #[test]
    fn an_old_snapshot_is_blamed_instead_of_the_applier() {
        apply(
            &[1, 2, 3],
            &[1, 3],
            r#"{"ts":1,"peer":1,"term":1,"kind":"apply","index":2,"src":"raft.rs:9"}
               {"ts":1,"peer":1,"term":1,"kind":"snapshot","how":"installed","last_index":1,"src":"raft.rs:5"}"#,
            "error apply-gap: peer 1 installs a snapshot up to entry 1 although it has applied entry 2, and continues with the next entry
               raft.rs:9 peer 1 applies entry 2
               raft.rs:5 peer 1 installs a snapshot up to entry 1
               raft.rs:9 peer 1 applies entry 3 next
               because of snapshot-regression",
        );
    }

    #[test]
    fn a_peer_that_never_writes_a_snapshot_may_have_installed_one() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"apply","index":2}
            {"ts":2,"peer":0,"term":1,"kind":"snapshot","how":"taken","last_index":2,"last_term":1}
            {"ts":3,"peer":2,"term":1,"kind":"apply","index":1}
            {"ts":4,"peer":2,"term":1,"kind":"apply","index":3}

            gap apply-gap: peer 2 skips entries that may or may not be commands (2)
            "#,
        );
    }

    #[test]
    fn lost_events_may_hide_the_apply() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"apply","index":2}
            {"ts":2,"peer":1,"term":1,"kind":"apply","index":1}
            {"ts":3,"peer":1,"kind":"lost","events":1}
            {"ts":4,"peer":1,"term":1,"kind":"apply","index":3}
            {"ts":5,"peer":1,"term":1,"kind":"snapshot","how":"taken","last_index":3,"last_term":1}

            gap apply-gap: events of peer 1 were lost while recording (1)
            "#,
        );
    }

    #[test]
    fn a_restarted_peer_may_resume_from_its_state_machine() {
        let restart = r#"{"ts":1,"peer":1,"term":1,"kind":"peer.start","how":"restarted"}"#;
        apply(&[1, 2, 3, 4], &[1, 4], restart, "clean apply-gap");
    }

    #[test]
    fn a_different_entry_at_that_index_is_not_a_gap() {
        // Entry 2 of peer 1 is the no-op of its own leader.
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1},{"term":2}]}
            {"ts":1,"peer":1,"term":2,"kind":"log.append","first":1,"entries":[{"term":1},{"term":2},{"term":2}]}
            {"ts":2,"peer":0,"term":2,"kind":"apply","index":1,"entry_term":1}
            {"ts":2,"peer":0,"term":2,"kind":"apply","index":2,"entry_term":1}
            {"ts":2,"peer":1,"term":2,"kind":"apply","index":1,"entry_term":1}
            {"ts":2,"peer":1,"term":2,"kind":"apply","index":3,"entry_term":2}

            clean apply-gap
            "#,
        );
    }

    #[test]
    fn an_entry_that_all_peers_skip_is_not_a_command() {
        apply(&[1, 3], &[1, 3], "", "clean apply-gap");
    }

    #[test]
    fn a_command_skipped_next_to_a_no_op_is_reported() {
        // Entry 2 is the no-op of a new leader.
        apply(
            &[1, 3, 4],
            &[1, 4],
            "",
            "error apply-gap: peer 1 applies entry 4 and skips entry 3
               raft.rs:9 peer 0 applies entry 3
               raft.rs:9 peer 1 applies entry 1
               raft.rs:9 peer 1 applies entry 4 next",
        );
    }

    #[test]
    fn an_entry_that_no_other_peer_reached_may_not_be_a_command() {
        apply(&[1, 3], &[1], "", "gap apply-gap: peer 0 skips entries that may or may not be commands (0)");
    }
}

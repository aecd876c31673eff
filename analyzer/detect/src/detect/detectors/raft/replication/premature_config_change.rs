//! The `premature-config-change` detector: reports a Raft leader that changes the cluster's membership while an earlier
//! change may still be uncommitted.
//!
//! That is the case until the leader has committed both the previous change and an entry of its own term.

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, PeerId, PeerScope};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::stalls;
use crate::detect::gaps;
use crate::facts::raft::rounds::number;
use crate::facts::{Facts, Role};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "premature-config-change",
    summary: "a leader changes the membership before committing its term or the previous change",
    explain: Explain {
        what_it_is: "\
A leader starts using a new set of voters before it has committed an entry of its own term, or before the previous \
change is committed. This is an error if another peer uses a configuration whose majority need not overlap the new \
one, and a warning otherwise.",
        why_it_matters: "\
Single-server changes are safe because consecutive configurations share a voter in every two majorities. Two \
uncommitted changes break this: disjoint majorities can elect leaders and overwrite committed entries.",
        example: "  peer 0, leader of {0,1,2,3}, adds peer 4 and is partitioned
  peer 1 is elected, adds peer 5 at once, and commits with {1,2,5}
  peer 0 is elected by {0,3,4} and overwrites that entry",
        how_to_fix: "\
Append a no-op entry on election. Refuse membership changes until an entry of currentTerm and the latest \
configuration entry are both committed.",
        trace: include_str!("examples/premature_config_change.txt"),
    },
    needs: &[Need::Rpcs, Need::Logs, Need::Advances, Need::Configs, Need::Roles],
    judges_by: &[Kind::Role, Kind::LogAppend, Kind::Commit, Kind::Config],
    thresholds: &[],
    idle: |facts| (!facts.coverage().writes(Kind::Config)).then_some("no membership change is recorded"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let (mut findings, mut unknown) = (Vec::new(), Vec::new());
    // By cluster and peer: the latest `config` or `peer.start`.
    let mut latest: FxHashMap<PeerScope, BTreeMap<PeerId, Event<'_>>> = FxHashMap::default();
    let claims = facts.roles().claims().iter().rev();
    let first_terms: FxHashMap<_, _> = claims.map(|claim| (trace.peers().scope(claim.peer), claim.term)).collect();
    for event in trace.events_of(&[Kind::PeerStart, Kind::Config]) {
        let Some(peer) = event.peer() else { continue };
        let scope = trace.peers().scope(peer);
        let views = latest.entry(scope).or_default();
        let Some(previous) = views.insert(peer, event) else { continue };
        let Some(role) = facts.roles().leading_at(event) else { continue };
        if event.kind() != Some(Kind::Config) || event.restored() || facts.losses().are_in(event.source()) {
            continue;
        }
        let has_commits = facts.coverage().peer(peer).writes(Kind::Commit) && !facts.unread_advances().contains(&peer);
        let has_log = facts.coverage().peer(peer).writes(Kind::LogAppend);
        if has_commits && has_log && number(event, "index").is_some() {
            findings.extend(check(facts, role, [previous, event], views, first_terms.get(&scope).copied()));
        } else {
            unknown.push(peer);
        }
    }
    let mut gaps = gaps::missing_parts(facts);
    gaps.extend(stalls::unrecorded(facts, unknown, "all of `log.append`, `commit` and the `index` of `config`"));
    Outcome::new(findings, gaps)
}

/// The voters from `event` on; `None` under joint consensus, which does not depend on this rule.
fn voters<'f>(facts: &'f Facts<'_>, event: Event<'_>) -> Option<&'f [PeerId]> {
    let [voters] = stalls::voters(facts, event.peer()?, event.id())? else { return None };
    Some(voters)
}

fn have_disjoint_majorities(one: &[PeerId], other: &[PeerId]) -> bool {
    let all = one.len() + other.iter().filter(|peer| one.binary_search(peer).is_err()).count();
    one.len() / 2 + other.len() / 2 + 2 <= all
}

fn check(
    facts: &Facts<'_>,
    role: &Role,
    [previous, change]: [Event<'_>; 2],
    views: &BTreeMap<PeerId, Event<'_>>,
    first_term: Option<Term>,
) -> Option<Finding> {
    let (peer, term, key_event, index) = (role.peer, role.term?, change.id(), number(change, "index")?);
    let (old, new) = (voters(facts, previous)?, voters(facts, change)?);
    let commit = facts.rounds().commit_at(peer, key_event);
    let entry_term = |index| stalls::entry_term(facts, peer, key_event, index);
    let is_inherited = |index| entry_term(index).is_some_and(|of| of < term);
    if old == new || index <= commit || is_inherited(index) {
        return None;
    }
    let overlapped = number(previous, "index").filter(|earlier| (commit + 1..index).contains(earlier));
    // The first leader of a cluster has no predecessor whose change could be pending.
    let is_unsettled = first_term < Some(term) && (commit == 0 || is_inherited(commit));
    let missing = match overlapped {
        _ if is_unsettled => format!("an entry of its own term {term}"),
        Some(earlier) => format!("the previous change at index {earlier}"),
        None => return None,
    };
    // A configuration that a committed change has replaced cannot elect a leader.
    let rival = views.values().find_map(|view| {
        let is_current = overlapped.is_some() || number(*view, "index") > Some(commit);
        Some((view.id(), voters(facts, *view).filter(|voters| is_current && have_disjoint_majorities(voters, new))?))
    });
    let words = Words(facts.trace());
    let name = words.peer(peer);
    let title = format!("{name} changes the membership at index {index} before it has committed {missing}");
    let nature = if rival.is_some() { Nature::Violation } else { Nature::Habit };
    let mut finding = Finding::new(Class::Happened, nature, key_event, title, "");
    finding.indexes = [index].into_iter().chain(overlapped).collect();
    if let Some((event, voters)) = rival {
        finding.witness(event, format!("{} uses {} as voters", words.actor(event), words.peers(voters)));
    }
    finding.witness(role.begin, format!("{name} becomes leader of term {term}"));
    finding.witness(key_event, format!("{name} uses {} as voters, with commitIndex={commit}", words.peers(new)));
    finding.order_witnesses();
    finding.peers = vec![peer];
    finding.term = Some(term);
    finding.affects = vec![Object::History(facts.trace().peers().scope(peer))];
    Some(finding)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::DETECTOR;
    use crate::test_support::script::{Script, expect};

    fn start(run: &mut Script) {
        run.elect(0, 1..=1);
        run.store(1, 1..=1);
        run.commit(0, 1);
        run.commit(1, 1);
    }

    fn change(run: &mut Script, index: u64, voters: &[u64]) {
        run.store(run.leader, index..=index);
        run.emit(run.leader, "config", json!({"index": index, "voters": voters}));
    }

    #[test]
    fn a_competing_change_is_pending() {
        expect(DETECTOR.name, &["error", "its own term 2"], |run| {
            start(run);
            change(run, 2, &[0, 2]);
            run.elect(1, 2..=2);
            change(run, 3, &[1]);
        });
    }

    #[test]
    fn without_a_competing_change_it_is_a_warning() {
        expect(DETECTOR.name, &["warning"], |run| {
            start(run);
            run.elect(1, 2..=2);
            change(run, 3, &[1, 2]);
        });
    }

    #[test]
    fn the_no_op_is_committed_first() {
        expect(DETECTOR.name, &[], |run| {
            start(run);
            change(run, 2, &[0, 1, 2, 3]);
            run.elect(1, 2..=2);
            run.commit(1, 2);
            change(run, 3, &[1, 2]);
        });
    }

    #[test]
    fn two_changes_overlap() {
        expect(DETECTOR.name, &["error", "previous change at index 2"], |run| {
            start(run);
            run.emit(1, "config", json!({"voters": [0, 1, 2]}));
            change(run, 2, &[0, 1]);
            change(run, 3, &[0]);
        });
    }

    #[test]
    fn joint_consensus_needs_no_such_commit() {
        expect(DETECTOR.name, &[], |run| {
            start(run);
            change(run, 2, &[0, 1, 2, 3]);
            run.elect(1, 2..=2);
            run.emit(1, "config", json!({"index": 2, "voters": [1], "joint": [[0, 1, 2]]}));
        });
    }
}

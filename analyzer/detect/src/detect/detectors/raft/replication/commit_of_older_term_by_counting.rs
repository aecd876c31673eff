//! The `commit-of-older-term-by-counting` detector: reports a Raft leader that commits an entry of an earlier term just
//! because a majority stores it. This is the bug in Figure 8 of the Raft paper.
//!
//! Some implementations advance the commit index one entry at a time, so only the last commit of a step is checked. If
//! that entry is of the leader's own term, the older ones were rightly committed with it.

use peerscope_format::vocabulary::{Kind, Progress};
use peerscope_trace::model::{EventId, PeerId};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe;
use crate::describe::Words;
use crate::describe::raft::{committing, name, writing};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::inferred_roles;
use crate::detect::detectors::raft::protocol::{self, Unsure};
use crate::detect::gaps;
use crate::facts::raft::steps::{HANDING_ON, last_of_step};
use crate::facts::{Advance, Advanced, Entry, Facts, Role};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "commit-of-older-term-by-counting",
    summary: "a leader commits an entry of an earlier term by counting replicas",
    explain: Explain {
        what_it_is: "\
A leader advances commitIndex to an entry of an earlier term because a majority stores it. Raft counts replicas only \
for entries of currentTerm; earlier entries are committed indirectly (section 5.4.2, Figure 8).",
        why_it_matters: "\
An entry of an earlier term is not safe even on a majority. A peer whose last entry has a higher term can still win \
an election and overwrite it.",
        example: "  term 2: peer 0 leads, entry 2 reaches peer 1 only
  term 3: peer 4 leads, and appends its own entry 2 without replicating it
  term 4: peer 0 leads again, sends entry 2 of term 2 to peer 2, counts three, and commits it
  term 5: peer 4 is elected because its last entry is of term 3, and overwrites it",
        how_to_fix: "\
Commit the highest N with a majority of matchIndex[i] >= N and log[N].term == currentTerm (Figure 2, Leaders). Append \
a no-op entry on election so that earlier entries need not wait for the next command (section 8).",
        trace: include_str!("examples/commit_of_older_term_by_counting.txt"),
    },
    needs: &[Need::Order, Need::Roles, Need::Logs, Need::Advances, Need::Configs],
    judges_by: &[Kind::Role, Kind::Commit, Kind::LogAppend],
    thresholds: &[],
    idle: |facts| {
        if facts.logs().is_empty() {
            return Some("no peer appends an entry");
        }
        (!gaps::written(facts, &[Kind::Commit]))
            .then_some("no peer commits an entry")
            .or_else(|| protocol::no_leaders(facts))
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut outcome = Outcome::new(Vec::new(), protocol::log_gaps(facts, &[Kind::Commit, Kind::Role]));
    if facts.logs().is_empty() {
        return outcome;
    }
    let (mut unordered, mut unknown) = (Vec::new(), Vec::new());
    let records_again = restates(facts);
    // For each peer: the last commit of the most recently checked step.
    let mut checked: FxHashMap<PeerId, EventId> = FxHashMap::default();
    for advance in facts.steps().of(Advanced::Commit) {
        let event = advance.to.event;
        if checked.get(&advance.peer).is_some_and(|last| event <= *last) {
            continue;
        }
        let Some((role, _)) = old_entry(facts, advance.peer, event, advance.to.index) else {
            unknown.extend(has_unknown_term(facts, &advance).then_some(advance.peer));
            continue;
        };
        // A peer's first recorded commit counts as an advance, unless the program also records unchanged commit
        // indexes.
        let rises = advance.from.map_or(!records_again, |from| from.index < advance.to.index);
        let is_alone = facts
            .configs()
            .at(advance.peer, event)
            .is_some_and(|config| facts.configs().get(config).is_alone(advance.peer));
        if !rises || is_alone {
            unknown.extend((advance.from.is_none() && !is_alone).then_some(advance.peer));
            continue;
        }
        let (last, is_over) = last_of_step(facts, event, &[Kind::Commit], &HANDING_ON);
        checked.insert(advance.peer, last);
        let leads = facts.precedes(role.begin, event) && role.end.is_none_or(|end| facts.precedes(event, end));
        if let Some((_, entry)) = index_of(facts, last).and_then(|index| old_entry(facts, advance.peer, last, index))
            && is_over
        {
            if leads {
                outcome.findings.push(report(facts, &advance, role, &entry, last));
            } else {
                unordered.push(advance.peer);
            }
        }
    }
    outcome.gaps.extend(protocol::unordered(facts, unordered, protocol::INDEXES));
    outcome.gaps.extend(Unsure { unknown, ..Unsure::default() }.gaps(facts));
    outcome
}

/// Whether any peer records a `commit` that leaves its commit index unchanged.
fn restates(facts: &Facts<'_>) -> bool {
    let mut commits = facts.steps().of(Advanced::Commit);
    commits.any(|advance| advance.from.is_some_and(|from| from.index == advance.to.index))
}

/// Whether a leader commits an entry of which the term is unknown.
fn has_unknown_term(facts: &Facts<'_>, advance: &Advance) -> bool {
    let is_leader = facts.roles().leading_at(facts.trace().event(advance.to.event)).is_some();
    let entry = || facts.logs().at(advance.peer, advance.to.event)?.slot(advance.to.index).entry()?.term;
    is_leader && entry().is_none()
}

/// Whether every voter has the entry. Section 5.4.2 of the paper allows committing an entry that is on every server.
fn is_everywhere(facts: &Facts<'_>, entry: &Entry, commit: EventId) -> bool {
    let has_it = |peer: PeerId| {
        facts.logs().at(peer, commit).is_some_and(|log| {
            log.is_compacted(facts, entry.index)
                || log.slot(entry.index).entry().is_some_and(|copy| !copy.differs(entry))
        })
    };
    match facts.configs().at(entry.peer, commit) {
        Some(config) => facts.configs().get(config).sets().iter().flatten().copied().all(has_it),
        None => {
            let cluster = facts.cluster_of(entry.peer);
            cluster.len() > 1 && cluster.iter().copied().all(has_it)
        }
    }
}

/// Whether another peer has committed the entry before, and a chain of messages can have told the leader so.
fn may_have_learned(facts: &Facts<'_>, entry: &Entry, commit: EventId) -> bool {
    // Only a full run shows such a chain.
    if facts.order().is_lean() {
        return false;
    }
    let cluster = facts.cluster_of(entry.peer);
    let earlier = facts.steps().of(Advanced::Commit).take_while(|advance| advance.to.event < commit);
    earlier
        .filter(|advance| advance.peer != entry.peer && cluster.contains(&advance.peer))
        .filter(|advance| advance.to.index >= entry.index && advance.from.is_none_or(|from| from.index < entry.index))
        .any(|advance| facts.precedes(advance.to.event, commit))
}

/// Whether the same leader had counted a majority for the entry in the entry's own term.
fn was_counted_in_its_term(facts: &Facts<'_>, entry: &Entry, commit: EventId) -> bool {
    let trace = facts.trace();
    let incarnation = trace.event(commit).incarnation();
    let counted: FxHashSet<PeerId> = trace
        .events_of(&[Kind::Progress])
        .take_while(|it| it.id() < commit)
        .filter(|it| it.peer() == Some(entry.peer) && it.incarnation() == incarnation && it.term() == entry.term)
        .filter_map(|it| {
            let body = it.typed::<Progress<'_>>()?;
            trace.peer_of(it, body.of?).filter(|_| body.matched.is_some_and(|index| index.0 >= entry.index))
        })
        .chain([entry.peer])
        .collect();
    facts.configs().at(entry.peer, commit).is_some_and(|config| {
        let mut sets = facts.configs().get(config).sets().iter();
        sets.all(|voters| 2 * voters.iter().filter(|voter| counted.contains(voter)).count() > voters.len())
    })
}

fn index_of(facts: &Facts<'_>, commit: EventId) -> Option<u64> {
    let body = facts.trace().event(commit).typed::<peerscope_format::vocabulary::Commit<'_>>()?;
    body.index.map(|index| index.0)
}

/// The entry at `index` that `peer` commits as a leader, if it is certainly of an older term than that which the peer
/// leads.
fn old_entry<'f>(facts: &'f Facts<'_>, peer: PeerId, commit: EventId, index: u64) -> Option<(&'f Role, Entry)> {
    let role = facts.roles().leading_at(facts.trace().event(commit))?;
    let entry = facts.logs().at(peer, commit)?.slot(index).entry()?;
    (entry.term? < role.term?).then_some((role, entry))
}

fn report(facts: &Facts<'_>, advance: &Advance, role: &Role, entry: &Entry, commit: EventId) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let leader = words.peer(advance.peer);
    let term = role.term.unwrap_or_default();
    let title = format!("{leader}, the leader of term {term}, commits {} and none of its own term", name(entry));
    let mut finding = Finding::new(Class::Happened, Nature::Violation, commit, title, "");
    finding.indexes = vec![entry.index];
    finding.witness(entry.event, writing(words, entry));
    finding.witness(role.begin, describe::raft::change_text(trace, role.begin));
    let at = crate::facts::Mark { index: entry.index, event: commit };
    finding.witness(commit, committing(facts, advance.peer, at));
    finding.order_witnesses();
    finding.peers = vec![advance.peer];
    finding.term = role.term;
    finding.affects = vec![Object::History(trace.peers().scope(advance.peer))];
    if is_everywhere(facts, entry, commit) {
        finding.title += "; this is safe only because every voter has the entry";
        finding.downgrade();
    } else if may_have_learned(facts, entry, commit) {
        finding.title += "; this is safe only because another peer had committed the entry";
        finding.downgrade();
    } else if was_counted_in_its_term(facts, entry, commit) {
        finding.title += "; this is safe only because a majority had acknowledged the entry in that term";
        finding.downgrade();
    }
    inferred_roles::weaken(facts, finding)
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 0 leads term 4 with two entries of term 2 and one of term 4. It runs `commits`, and then continues.
    fn commits(members: &str, commits: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"term":2,"kind":"peer.start","how":"restarted","members":[{members}]}}
            {{"ts":1,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{{"term":2}},{{"term":2}}],"src":"raft.rs:90"}}
            {{"ts":2,"peer":0,"term":4,"kind":"role","role":"leader","src":"raft.rs:65"}}
            {{"ts":3,"peer":0,"term":4,"kind":"log.append","first":3,"entries":[{{"term":4}}]}}
            {commits}
            {{"ts":9,"peer":0,"term":4,"kind":"msg.send","msg":1,"to":1}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn an_entry_of_an_older_term_is_counted() {
        commits(
            "0,1,2",
            r#"{"ts":4,"peer":0,"term":4,"kind":"commit","index":2,"src":"raft.rs:95"}"#,
            "error commit-of-older-term-by-counting: peer 0, the leader of term 4, commits entry 2 of term 2 and none of its own term
               raft.rs:90 peer 0 appends entry 2 of term 2
               raft.rs:65 peer 0 becomes leader in term 4
               raft.rs:95 peer 0 commits up to index 2 in term 4",
        );
    }

    #[test]
    fn a_commit_that_was_counted_in_the_term_of_its_entry_is_a_warning() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":2,"kind":"peer.start","how":"restarted","members":[0,1,2]}
            {"ts":1,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{"term":2},{"term":2}],"src":"raft.rs:90"}
            {"ts":2,"peer":0,"term":2,"kind":"progress","of":1,"match":2}
            {"ts":3,"peer":0,"term":4,"kind":"role","role":"leader","src":"raft.rs:65"}
            {"ts":4,"peer":0,"term":4,"kind":"commit","index":2,"src":"raft.rs:95"}
            {"ts":9,"peer":0,"term":4,"kind":"msg.send","msg":1,"to":1}

            warning commit-of-older-term-by-counting: peer 0, the leader of term 4, commits entry 2 of term 2 and none of its own term; this is safe only because a majority had acknowledged the entry in that term
              raft.rs:90 peer 0 appends entry 2 of term 2
              raft.rs:65 peer 0 becomes leader in term 4
              raft.rs:95 peer 0 commits up to index 2 in term 4
            "#,
        );
    }

    #[test]
    fn a_commit_that_the_leader_may_have_learned_of_is_a_warning() {
        commits(
            "0,1,2",
            r#"
            {"ts":4,"peer":1,"term":2,"kind":"peer.start","how":"restarted","members":[0,1,2]}
            {"ts":4,"peer":1,"term":2,"kind":"commit","index":2}
            {"ts":5,"peer":1,"term":2,"kind":"msg.send","msg":7,"to":0}
            {"ts":6,"peer":0,"term":4,"kind":"msg.recv","msg":7,"from":1}
            {"ts":7,"peer":0,"term":4,"kind":"commit","index":2,"src":"raft.rs:95"}"#,
            "warning commit-of-older-term-by-counting: peer 0, the leader of term 4, commits entry 2 of term 2 and none of its own term; this is safe only because another peer had committed the entry
               raft.rs:90 peer 0 appends entry 2 of term 2
               raft.rs:65 peer 0 becomes leader in term 4
               raft.rs:95 peer 0 commits up to index 2 in term 4",
        );
    }

    #[test]
    fn in_a_lean_run_an_earlier_commit_elsewhere_is_no_excuse() {
        check_ended(
            r#"
            {"peerscope":1,"unit":"ns","meta":{"lean_run":true}}
            {"ts":1,"peer":0,"term":2,"kind":"peer.start","how":"restarted","members":[0,1,2]}
            {"ts":1,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{"term":2},{"term":2}],"src":"raft.rs:90"}
            {"ts":2,"peer":1,"term":2,"kind":"peer.start","how":"restarted","members":[0,1,2]}
            {"ts":2,"peer":1,"term":2,"kind":"commit","index":2}
            {"ts":3,"peer":0,"term":4,"kind":"role","role":"leader","src":"raft.rs:65"}
            {"ts":4,"peer":0,"term":4,"kind":"commit","index":2,"src":"raft.rs:95"}
            {"ts":9,"peer":0,"term":4,"kind":"msg.send","msg":1,"to":1}

            error commit-of-older-term-by-counting: peer 0, the leader of term 4, commits entry 2 of term 2 and none of its own term
              raft.rs:90 peer 0 appends entry 2 of term 2
              raft.rs:65 peer 0 becomes leader in term 4
              raft.rs:95 peer 0 commits up to index 2 in term 4
            "#,
        );
    }

    #[test]
    fn older_entries_may_be_committed_one_by_one_with_one_of_the_own_term() {
        let one_by_one = |last: u32| {
            let commit = |index| {
                format!(
                    "{{\"ts\":4,\"peer\":0,\"term\":4,\"kind\":\"commit\",\"index\":{index}}}\n\
                     {{\"ts\":4,\"peer\":0,\"term\":4,\"kind\":\"apply\",\"index\":{index}}}\n"
                )
            };
            (1..=last).map(commit).collect::<String>()
        };
        commits("0,1,2", &one_by_one(3), "clean commit-of-older-term-by-counting");
        commits("0", &one_by_one(2), "clean commit-of-older-term-by-counting");
    }

    #[test]
    fn each_entry_may_be_applied_before_the_next_is_committed() {
        commits(
            "0,1,2",
            r#"
            {"ts":4,"peer":0,"term":4,"kind":"commit","index":2}
            {"ts":4,"peer":0,"term":4,"kind":"chan.send","chan":"apply"}
            {"ts":4,"peer":0,"term":4,"kind":"chan.sent","chan":"apply"}
            {"ts":4,"peer":0,"term":4,"kind":"commit","index":3}
            {"ts":4,"peer":0,"term":4,"kind":"chan.send","chan":"apply"}"#,
            "clean commit-of-older-term-by-counting",
        );
    }

    /// Peer 0, whose earlier commit index is unknown, leads term 4. Its first recorded commit is of an entry of term 2.
    fn first_commit(then: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{{"term":2}}],"src":"raft.rs:90"}}
            {{"ts":2,"peer":0,"term":4,"kind":"role","role":"leader","src":"raft.rs:65"}}
            {{"ts":4,"peer":0,"term":4,"kind":"commit","index":1,"src":"raft.rs:95"}}
            {then}

            {verdict}
            "#
        ));
    }

    #[test]
    fn the_first_commit_of_a_trace_counts_too() {
        first_commit(
            r#"{"ts":9,"peer":0,"term":4,"kind":"msg.send","msg":1,"to":1}"#,
            "error commit-of-older-term-by-counting: peer 0, the leader of term 4, commits entry 1 of term 2 and none of its own term
               raft.rs:90 peer 0 appends entry 1 of term 2
               raft.rs:65 peer 0 becomes leader in term 4
               raft.rs:95 peer 0 commits up to index 1 in term 4",
        );
    }

    #[test]
    fn a_repeatedly_recorded_commit_index_may_be_older() {
        first_commit(
            r#"
            {"ts":9,"peer":0,"term":4,"kind":"msg.send","msg":1,"to":1}
            {"ts":9,"peer":0,"term":4,"kind":"commit","index":1}"#,
            "gap commit-of-older-term-by-counting: peer 0 has entries that are only partly recorded (0)",
        );
    }

    #[test]
    fn a_followers_commit_is_not_counting() {
        commits(
            "0,1,2",
            r#"
            {"ts":4,"peer":0,"term":4,"kind":"role","role":"follower"}
            {"ts":4,"peer":0,"term":4,"kind":"commit","index":2}"#,
            "clean commit-of-older-term-by-counting",
        );
    }

    #[test]
    fn the_next_commit_may_follow_the_end_of_the_trace() {
        check(
            r#"
            {"ts":1,"peer":0,"term":2,"kind":"peer.start","how":"restarted","members":[0,1]}
            {"ts":1,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{"term":2}]}
            {"ts":2,"peer":0,"term":4,"kind":"role","role":"leader"}
            {"ts":4,"peer":0,"term":4,"kind":"commit","index":1}

            gap commit-of-older-term-by-counting: the trace is truncated; later events are unknown
            "#,
        );
    }
}

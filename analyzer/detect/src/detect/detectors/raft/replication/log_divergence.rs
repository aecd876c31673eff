//! The `log-divergence` detector: reports two Raft logs that violate the Log Matching property.
//!
//! An index and a term identify one entry and all the entries before it. For each index and term, it is therefore
//! enough to compare the commands and the terms of the preceding entries; the rest follows by induction. Logs that end
//! with entries of different terms are normal, and are not reported.

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::PeerId;

use crate::describe::Words;
use crate::describe::raft::{name, writing};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::protocol;
use crate::detect::gaps;
use crate::facts::raft::exchanges::is_named;
use crate::facts::raft::histories::{first_lost, runs};
use crate::facts::raft::steps::last_input;
use crate::facts::{Entry, Facts};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "log-divergence",
    summary: "two logs share an index and term but differ at or before that entry",
    explain: Explain {
        what_it_is: "\
Two logs have an entry with the same index and term, but its command or an earlier entry differs. This violates Log \
Matching (section 5.3): a leader assigns each index once per term, and a follower appends only after a matching \
entry. Uncommitted entries of different terms may differ.",
        why_it_matters: "\
Peers compare only index and term, never commands. The difference is never repaired, and the peers apply different \
commands.",
        example: "\
A follower overwrites an entry and keeps the old entries after it:
  peer 2 has entries 1 to 3 of term 1; the leader of term 2 sends another entry 2
  peer 2 overwrites its entry 2, and keeps entry 3 of term 1",
        how_to_fix: "\
Accept entries only if the log matches prevLogIndex and prevLogTerm. On a conflict, delete the existing entry and all \
that follow it (Figure 2, AppendEntries, steps 2 and 3). If the term had two leaders, fix that first.",
        trace: include_str!("examples/log_divergence.txt"),
    },
    needs: &[Need::Order, Need::Logs],
    judges_by: &[Kind::LogAppend, Kind::LogTruncate],
    thresholds: &[],
    idle: |facts| {
        if facts.has_many_leaders() {
            return Some("`leader-id` allows several leaders per term");
        }
        facts.logs().is_empty().then_some("no peer appends an entry")
    },
    run,
};

/// Two entries that contradict each other; the second was written later.
struct Conflict {
    first: Entry,
    second: Entry,
    /// The entries that precede the two, if those are what differs.
    before: Option<[Entry; 2]>,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    if facts.has_many_leaders() {
        return Outcome::default();
    }
    // For each pair of peers and term: the first conflict, and the number of conflicts.
    let mut found: BTreeMap<(PeerId, PeerId, Option<Term>), (Conflict, usize)> = BTreeMap::new();
    let conflicts = facts.logs().same_entries().filter_map(|same| conflict(facts, same));
    let mut unrecorded = Vec::new();
    for conflict in conflicts.chain(left_behind(facts, &mut unrecorded)) {
        let key = (conflict.first.peer, conflict.second.peer, conflict.second.term);
        found.entry(key).and_modify(|(_, count)| *count += 1).or_insert((conflict, 1));
    }
    let findings = found.values().map(|(conflict, count)| report(facts, conflict, *count)).collect();
    let mut outcome = Outcome::new(findings, protocol::log_gaps(facts, &[]));
    let gap = gaps::of_peers(facts, unrecorded, |one| {
        let overwrites = if one { "overwrites" } else { "overwrite" };
        format!("{overwrites} entries and {}", gaps::never(facts, one, "whether later entries are kept"))
    });
    outcome.gaps.extend(gap.map(|gap| gap.ask_to_record("record `log.truncate` where entries are removed")));
    outcome
}

/// The first contradiction among entries with the same index and term.
fn conflict(facts: &Facts<'_>, same: impl Iterator<Item = Entry>) -> Option<Conflict> {
    let (mut known, mut led): (Option<Entry>, Option<(Entry, Entry)>) = (None, None);
    for entry in same {
        if entry.digest.is_some() {
            match known {
                Some(first) if first.differs(&entry) => return Some(Conflict { first, second: entry, before: None }),
                _ => known = known.or(Some(entry)),
            }
        }
        let Some(before) = facts.logs().previous(&entry).filter(|before| before.term.is_some()) else { continue };
        match led {
            Some((first, other)) if other.term != before.term => {
                return Some(Conflict { first, second: entry, before: Some([other, before]) });
            }
            _ => led = led.or(Some((entry, before))),
        }
    }
    None
}

/// Finds old entries that a peer kept after it overwrote an earlier one with a conflicting entry. `unrecorded` collects
/// the peers that may have removed them without recording it.
fn left_behind(facts: &Facts<'_>, unrecorded: &mut Vec<PeerId>) -> impl Iterator<Item = Conflict> {
    let left = facts.logs().rewrites().iter().filter(|rewrite| rewrite.left.is_some()).copied();
    runs(facts, left).into_iter().filter(|run| run.is_over).filter_map(move |run| {
        let (before, after) = (facts.logs().before(run.peer, run.first)?, facts.logs().at(run.peer, run.last)?);
        let (_, instead) = first_lost(&before, &after, run.from, u64::MAX)?;
        unrecorded.extend((!facts.coverage().writes(Kind::LogTruncate)).then_some(run.peer));
        let mut later = (instead?.index..).map_while(|index| after.slot(index).entry());
        let mut last = later.next()?;
        for entry in later {
            if entry.event < run.first {
                return Some(Conflict { first: entry, second: last, before: None });
            }
            last = entry;
        }
        None
    })
}

fn report(facts: &Facts<'_>, conflict: &Conflict, count: usize) -> Finding {
    let Conflict { first, second, before } = conflict;
    let trace = facts.trace();
    let words = Words(trace);
    let peers = if first.peer == second.peer { vec![first.peer] } else { vec![first.peer, second.peer] };
    let who = words.peers(&peers);
    let have = if peers.len() == 1 { "has" } else { "have" };
    let title = match before {
        _ if first.index != second.index => format!("{who} keeps {} after {}", name(first), name(second)),
        None if peers.len() == 1 => {
            format!("{who} has two different entries with the same term at index {}", first.index)
        }
        None => format!("{who} have different commands in {}", name(first)),
        Some([one, other]) => {
            format!("{who} {have} {} after different entries: {} and {}", name(first), name(one), name(other))
        }
    };
    let (earlier, later) = if first.event < second.event { (first, second) } else { (second, first) };
    let is_installed_with_it = |entry: &Entry| {
        let event = trace.event(entry.event);
        event.kind() == Some(Kind::Snapshot) && event.line() == trace.event(later.event).line()
    };
    let handles_snapshot = is_named(last_input(facts, later.event).and_then(|it| it.field("method")), &["snap"]);
    let fix = if handles_snapshot || before.iter().flatten().any(is_installed_with_it) {
        "keep the entries after a snapshot only if the log has an entry with lastIncludedIndex and lastIncludedTerm; \
        otherwise discard the whole log (Figure 13, steps 6 and 7)"
    } else {
        ""
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, later.event, title, fix);
    finding.indexes = [first, second].into_iter().chain(before.iter().flatten()).map(|entry| entry.index).collect();
    for entry in before.iter().flatten().chain([first, second]) {
        finding.witness(entry.event, writing(words, entry));
    }
    finding.order_witnesses();
    finding.count = count;
    finding.term = second.term;
    let scope = trace.peers().scope(first.peer);
    finding.affects = vec![Object::History(scope)];
    finding.affected_by = vec![(Object::History(scope), finding.key_event)];
    finding.affected_by.extend(second.term.map(|term| (Object::Election(scope, term), finding.key_event)));
    finding.peers = peers;
    // The leader of a term defines its entries, even if a follower has made one up before.
    let leads_its_term = |entry: &Entry| entry.term.is_some_and(|term| facts.roles().claim(entry.peer, term).is_some());
    if before.is_none() && earlier.index == later.index && leads_its_term(later) && !leads_its_term(earlier) {
        finding.key_event = earlier.event;
    }
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// The logs of peers 0 and 1 are `one` and `other`.
    fn logs(one: &str, other: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"term":3,"kind":"log.append","first":1,"entries":[{one}],"src":"raft.rs:90"}}
            {{"ts":2,"peer":1,"term":3,"kind":"log.append","first":1,"entries":[{other}],"src":"raft.rs:91"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn one_index_and_term_with_two_contents() {
        logs(
            r#"{"term":1,"digest":"a"},{"term":2,"digest":"b"},{"term":2,"digest":"c"}"#,
            r#"{"term":1,"digest":"a"},{"term":2,"digest":"x"},{"term":2,"digest":"y"}"#,
            "error log-divergence x2: peers 0 and 1 have different commands in entry 2 of term 2
               raft.rs:90 peer 0 appends entry 2 of term 2
               raft.rs:91 peer 1 appends entry 2 of term 2",
        );
    }

    fn finding_of(events: &[&str]) -> super::Finding {
        let lines = events.iter().zip(1..).map(|(fields, ts)| format!("{{\"ts\":{ts},\"term\":3,{fields}}}\n"));
        let trace = crate::testing::trace_from_jsonl(&lines.collect::<String>());
        super::run(&super::Facts::new(&trace, &[]), &super::Thresholds::default()).findings.remove(0)
    }

    #[test]
    fn a_leader_is_not_blamed_for_an_entry_that_a_follower_made_up() {
        let finding = finding_of(&[
            r#""peer":0,"kind":"role","role":"leader""#,
            r#""peer":1,"kind":"log.append","first":1,"entries":[{"term":3,"digest":"x"}]"#,
            r#""peer":0,"kind":"log.append","first":1,"entries":[{"term":3,"digest":"a"}]"#,
        ]);
        assert_eq!(finding.key_event, finding.witnesses[0].event);
        assert_eq!(&*finding.fix, "");
    }

    #[test]
    fn entries_kept_after_a_snapshot_get_the_advice_for_snapshots() {
        let finding = finding_of(&[
            r#""peer":1,"task":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]"#,
            r#""peer":1,"task":2,"kind":"snapshot","last_index":1,"last_term":2,"how":"installed""#,
            r#""peer":1,"task":2,"kind":"log.append","first":2,"entries":[{"term":1}]"#,
        ]);
        assert!(finding.fix.contains("Figure 13"), "{}", finding.fix);
    }

    #[test]
    fn one_entry_follows_two_different_entries() {
        logs(
            r#"{"term":1},{"term":3}"#,
            r#"{"term":2},{"term":3}"#,
            "error log-divergence: peers 0 and 1 have entry 2 of term 3 after different entries: entry 1 of term 1 and entry 1 of term 2
               raft.rs:90 peer 0 appends entry 1 of term 1
               raft.rs:91 peer 1 appends entry 1 of term 2",
        );
    }

    #[test]
    fn an_old_tail_of_a_later_term_is_as_wrong() {
        check_ended(
            r#"
            {"ts":1,"peer":2,"term":3,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1},{"term":3},{"term":3}],"src":"raft.rs:90"}
            {"ts":1,"peer":2,"term":3,"kind":"log.truncate","from":4}
            {"ts":2,"peer":2,"term":4,"kind":"log.append","first":1,"entries":[{"term":1}]}
            {"ts":2,"peer":2,"term":4,"kind":"log.append","first":2,"entries":[{"term":2}],"src":"raft.rs:91"}
            {"ts":3,"peer":2,"term":4,"kind":"commit","index":1}

            error log-divergence: peer 2 keeps entry 3 of term 3 after entry 2 of term 2
              raft.rs:90 peer 2 appends entry 3 of term 3
              raft.rs:91 peer 2 appends entry 2 of term 2
            "#,
        );
    }

    #[test]
    fn a_peer_that_records_no_truncation_may_truncate_as_it_appends() {
        check_ended(
            r#"
            {"ts":1,"peer":2,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1},{"term":1}]}
            {"ts":2,"peer":2,"term":2,"kind":"log.append","first":2,"entries":[{"term":2}]}
            {"ts":3,"peer":2,"term":2,"kind":"commit","index":1}

            gap log-divergence: peer 2 overwrites entries and never records whether later entries are kept (2)
            "#,
        );
    }

    #[test]
    fn tails_of_different_terms_may_differ() {
        logs(
            r#"{"term":1,"digest":"a"},{"term":2,"digest":"b"}"#,
            r#"{"term":1,"digest":"a"},{"term":3,"digest":"c"}"#,
            "clean log-divergence",
        );
        logs(
            r#"{"term":1},{"digest":"b"},{"term":3}"#,
            r#"{"digest":"z"},{"term":2},{"term":3}"#,
            "clean log-divergence",
        );
    }

    #[test]
    fn entries_of_an_unsynced_log_are_not_leftovers() {
        check_ended(
            r#"
            {"ts":1,"peer":4,"term":0,"kind":"peer.start","how":"fresh"}
            {"ts":2,"peer":4,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":3,"peer":4,"inc":1,"term":0,"kind":"peer.start","how":"restarted"}
            {"ts":4,"peer":4,"inc":1,"term":5,"kind":"log.append","first":1,"entries":[{"term":5}]}
            {"ts":5,"peer":4,"inc":1,"term":5,"kind":"persist","durable_term":5,"last_index":1}

            clean log-divergence
            "#,
        );
    }

    #[test]
    fn entries_removed_right_afterwards_are_not_leftovers() {
        check_ended(
            r#"
            {"ts":1,"peer":2,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1},{"term":1}]}
            {"ts":2,"peer":2,"term":2,"kind":"log.append","first":2,"entries":[{"term":2}]}
            {"ts":2,"peer":2,"term":2,"kind":"log.truncate","from":3}
            {"ts":3,"peer":2,"term":2,"kind":"commit","index":1}

            clean log-divergence
            "#,
        );
    }

    #[test]
    fn two_clusters_have_two_histories() {
        check(
            r#"
            {"ts":1,"cluster":"a","peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1,"digest":"x"}]}
            {"ts":1,"cluster":"b","peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1,"digest":"y"}]}

            gap log-divergence: the trace is truncated; later events are unknown
            "#,
        );
    }
}

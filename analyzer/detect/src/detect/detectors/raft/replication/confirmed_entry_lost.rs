//! The `confirmed-entry-lost` detector: reports a Raft follower that removes or overwrites an entry of its current
//! term.
//!
//! Only that term's leader can have sent the entry, and a leader never retracts one. The follower must therefore have
//! obeyed a delayed request, or one from an earlier leader. `leader-rewrote-own-log` covers the logs of leaders.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;

use crate::describe::Words;
use crate::describe::raft::{name, writing};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::origins::fix_in_snapshot;
use crate::detect::detectors::raft::protocol::{self, Unsure};
use crate::facts::raft::exchanges::is_named;
use crate::facts::raft::histories::{Run, ends_in_later_term, runs};
use crate::facts::raft::steps::{handled_rpc, last_input};
use crate::facts::{Entry, Facts, Rewrite, Slot};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "confirmed-entry-lost",
    summary: "a follower removes or overwrites an entry from the leader of its current term",
    explain: Explain {
        what_it_is: "\
A peer removes or overwrites an entry of its current term. Only this term's leader can have sent the entry, and a \
leader never retracts one (Leader Append-Only, Figure 3). The request that truncated the log was therefore delayed, \
or came from an earlier leader.",
        why_it_matters: "\
The follower has acknowledged the entry and the leader counts it. The entry may be committed but no longer on a \
majority, so the next leader may lack it.",
        example: "\
peer 0 leads, sends entry 1, and then entries 1 and 2; peer 1 acknowledges both, and peer 0 commits them
  the first request arrives again; peer 1 truncates its log after entry 1",
        how_to_fix: "\
Reject requests with term < currentTerm. Skip entries that are already in the log, and truncate only from the first \
entry whose term conflicts (Figure 2, AppendEntries, steps 1, 3 and 4).",
        trace: include_str!("examples/confirmed_entry_lost.txt"),
    },
    needs: &[Need::Order, Need::Roles, Need::Logs],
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

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    if facts.has_many_leaders() {
        return Outcome::default();
    }
    let rewrites = facts.logs().rewrites().iter().copied().filter(|rewrite| has_of_own_term(facts, rewrite));
    let mut unsure = Unsure::default();
    let termless = facts.logs().rewrites().iter().filter(|rewrite| lacks_term(facts, rewrite));
    unsure.unknown.extend(termless.map(|rewrite| rewrite.peer));
    let runs = runs(facts, rewrites);
    let findings = runs.iter().filter_map(|run| evaluate(facts, run, &mut unsure)).collect();
    let mut outcome = Outcome::new(findings, protocol::log_gaps(facts, &[]));
    outcome.gaps.extend(unsure.gaps(facts));
    outcome
}

/// Whether the term of the peer, or that of its last entry, is not recorded.
fn lacks_term(facts: &Facts<'_>, rewrite: &Rewrite) -> bool {
    let last = facts.logs().before(rewrite.peer, rewrite.event).and_then(|log| log.reaches());
    last.is_some_and(|last| last.term.is_none() || facts.trace().event(rewrite.event).term().is_none())
}

/// Whether the peer is not the leader, and its last entry was of its current term. Terms never decrease along a log, so
/// the last entry is enough.
fn has_of_own_term(facts: &Facts<'_>, rewrite: &Rewrite) -> bool {
    let event = facts.trace().event(rewrite.event);
    let last = || facts.logs().before(rewrite.peer, rewrite.event)?.reaches()?.term;
    event.term().is_some() && last() == event.term() && facts.roles().leading_at(event).is_none()
}

fn evaluate(facts: &Facts<'_>, run: &Run, unsure: &mut Unsure) -> Option<Finding> {
    let term = facts.trace().event(run.first).term()?;
    let (had, has) = lost(facts, run, term)?;
    // Some programs adapt their log to a new leader's before they adopt its term.
    if has.is_some_and(|has| has.term > Some(term)) || ends_in_later_term(facts, run, term) {
        return None;
    }
    // Other detectors report a peer that ignores a higher term, or that has made the entry up.
    let request = handled_rpc(facts, run.first).and_then(|rpc| facts.rpcs().get(rpc).msg_term);
    let is_rewritten = facts.trace().source(facts.trace().event(run.first).source()).is_rewritten();
    let records_log =
        |peer: &_| facts.roles().claim(*peer, term).is_some() && facts.coverage().peer(*peer).writes(Kind::LogAppend);
    let is_own = || {
        facts.cluster_of(run.peer).iter().any(records_log)
            && facts.logs().copies(&had).all(|copy| copy.peer == run.peer)
    };
    if is_rewritten && (request > Some(term) || is_own()) {
        return None;
    }
    if !facts.precedes(had.event, run.first) {
        unsure.unordered.push(run.peer);
        return None;
    }
    Some(report(facts, run, term, &had, has.as_ref()))
}

/// The first entry of `term` that the log has lost, and the entry that replaced it, if any.
fn lost(facts: &Facts<'_>, run: &Run, term: Term) -> Option<(Entry, Option<Entry>)> {
    let (before, after) = (facts.logs().before(run.peer, run.first)?, facts.logs().at(run.peer, run.last)?);
    let had = (run.from..).map_while(|index| before.slot(index).entry());
    had.filter(|had| had.term == Some(term)).find_map(|had| match after.slot(had.index) {
        Slot::Absent => Some((had, None)),
        Slot::Entry(has) if has.differs(&had) => Some((had, Some(has))),
        Slot::Entry(_) | Slot::Unknown => None,
    })
}

fn report(facts: &Facts<'_>, run: &Run, term: Term, had: &Entry, has: Option<&Entry>) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let peer = words.peer(run.peer);
    let (key_event, changing) = match has {
        Some(has) => (
            format!("overwrites {} with {}", name(had), name(has)),
            (has.event, format!("{peer} overwrites it with {}", name(has))),
        ),
        None => (format!("removes {} from its log", name(had)), (run.first, format!("{peer} removes {}", name(had)))),
    };
    let title = format!("{peer} {key_event} while still in term {term}, whose leader sent the entry");
    let request = last_input(facts, run.first).filter(|it| is_named(it.field("method"), &["append"]));
    // A request of an earlier term should not have been accepted at all.
    let is_current = request.is_some_and(|it| it.field::<u64>("msg_term").is_none_or(|sent| sent >= term.0));
    let fix = match fix_in_snapshot(facts, run) {
        Some(fix) => fix,
        None if is_current && has.is_none() => {
            "truncate the log only from the first entry whose term conflicts: requests can arrive out of order \
             (Figure 2, AppendEntries, step 3)"
        }
        None => "",
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, run.first, title, fix);
    finding.indexes = vec![had.index];
    finding.witness(had.event, writing(words, had));
    finding.witness(changing.0, changing.1);
    finding.order_witnesses();
    finding.peers = vec![run.peer];
    finding.term = Some(term);
    finding.affects = vec![Object::History(trace.peers().scope(run.peer))];
    finding.affected_by.extend(handled_rpc(facts, run.first).map(|rpc| (Object::Rpc(rpc), run.first)));
    finding
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::DETECTOR;
    use crate::test_support::fixture::check_ended;
    use crate::test_support::script::expect;
    use crate::testing::verdict::check;

    /// Peer 1 acknowledges two entries from the leader of term 1, and then runs `does`.
    fn follower(does: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}},{{"term":1}}],"src":"raft.rs:90"}}
            {{"ts":2,"peer":1,"term":1,"kind":"msg.send","msg":1,"to":0,"method":"AppendResp","success":true,"index":2}}
            {does}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_delayed_request_truncates_acknowledged_entries() {
        follower(
            r#"{"ts":3,"peer":1,"term":1,"kind":"log.truncate","from":2,"src":"raft.rs:71"}"#,
            "error confirmed-entry-lost: peer 1 removes entry 2 of term 1 from its log while still in term 1, whose leader sent the entry
               raft.rs:90 peer 1 appends entry 2 of term 1
               raft.rs:71 peer 1 removes entry 2 of term 1",
        );
    }

    #[test]
    fn the_fix_depends_on_the_request() {
        for (method, term, fix) in [
            ("InstallSnapshot", 1, "ignore a snapshot"),
            ("AppendEntries", 1, "truncate the log only"),
            ("AppendEntries", 0, "no fix"),
        ] {
            expect(DETECTOR.name, &["error", fix], |run| {
                run.elect(0, 1..=2);
                run.store(1, 1..=2);
                run.emit(1, "rpc.recv", json!({"rpc": 1, "method": method, "msg_term": term}));
                run.emit(1, "log.truncate", json!({"from": 2}));
            });
        }
    }

    #[test]
    fn a_later_leader_may_replace_entries() {
        let clean = "clean confirmed-entry-lost";
        follower(r#"{"ts":3,"peer":1,"term":2,"kind":"log.truncate","from":2}"#, clean);
        follower(
            r#"
            {"ts":3,"peer":1,"term":1,"kind":"log.truncate","from":2}
            {"ts":4,"peer":1,"term":2,"kind":"term"}"#,
            clean,
        );
        follower(
            r#"
            {"ts":3,"peer":1,"term":1,"kind":"log.truncate","from":1}
            {"ts":4,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":5,"peer":1,"term":1,"kind":"msg.send","msg":2,"to":0}"#,
            clean,
        );
    }

    #[test]
    fn the_next_leader_lacks_the_truncated_entries() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":2,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":3,"peer":1,"term":1,"kind":"msg.send","msg":1,"to":0,"method":"AppendResp","success":true,"index":2}
            {"ts":4,"peer":0,"term":1,"kind":"msg.recv","msg":1,"from":1}
            {"ts":5,"peer":0,"term":1,"kind":"commit","index":2}
            {"ts":6,"peer":1,"term":1,"kind":"log.truncate","from":2}
            {"ts":7,"peer":1,"term":1,"kind":"msg.send","msg":2,"to":0}
            {"ts":8,"peer":1,"term":2,"kind":"role","role":"leader"}

            error confirmed-entry-lost: peer 1 removes entry 2 of term 1 from its log while still in term 1, whose leader sent the entry
              log.append peer 1 appends entry 2 of term 1
              log.truncate peer 1 removes entry 2 of term 1
            error leader-misses-committed-entry: peer 1 leads term 2 without entry 2 of term 1, which peer 0 committed in term 1
              log.append peer 0 appends entry 2 of term 1
              commit peer 0 commits up to index 2 in term 1
              role peer 1 becomes leader in term 2
              because of confirmed-entry-lost
            "#,
        );
    }

    #[test]
    fn a_log_truncated_at_the_end_of_the_trace_may_be_rewritten() {
        check(
            r#"
            {"ts":1,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":2,"peer":1,"term":1,"kind":"log.truncate","from":2}

            gap confirmed-entry-lost: the trace is truncated; later events are unknown
            "#,
        );
    }
}

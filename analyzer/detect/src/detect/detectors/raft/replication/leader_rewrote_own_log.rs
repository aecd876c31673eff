//! The `leader-rewrote-own-log` detector: reports a Raft leader that overwrites or removes entries of its own log. This
//! violates Raft's Leader Append-Only property.

use peerscope_format::vocabulary::Kind;

use crate::describe;
use crate::describe::Words;
use crate::describe::raft::{name, writing};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::detectors::raft::inferred_roles;
use crate::detect::detectors::raft::protocol::{self, Unsure};
use crate::facts::raft::histories::{Run, first_lost, runs};
use crate::facts::raft::steps::{handled_rpc, last_input};
use crate::facts::{Entry, Facts, Role};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "leader-rewrote-own-log",
    summary: "a leader overwrites or removes entries of its own log",
    explain: Explain {
        what_it_is: "\
A peer overwrites an entry or truncates its log while it is leader. This violates Leader Append-Only (Figure 3). Only \
followers remove entries, to match the leader's log.",
        why_it_matters: "\
Followers may already have acknowledged the old entry. Two different entries can then share an index and term, which \
breaks Log Matching and lets peers commit different commands.",
        example: "  peer 0, term 3: leads, has appended entry 8 and sent it
  peer 0: a delayed AppendEntries of term 2 arrives, and its handler truncates the log at 6 before checking the term",
        how_to_fix: "\
Reject requests with term < currentTerm before changing the log (Figure 2, AppendEntries, step 1), and convert to \
follower before accepting entries from a newer leader. Read the last index and append a new command in one critical \
section.",
        trace: include_str!("examples/leader_rewrote_own_log.txt"),
    },
    needs: &[Need::Order, Need::Roles, Need::Logs],
    judges_by: &[Kind::Role, Kind::LogAppend, Kind::LogTruncate],
    thresholds: &[],
    idle: |facts| {
        if facts.logs().is_empty() {
            return Some("no peer appends an entry");
        }
        protocol::no_leaders(facts)
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let as_leader =
        facts.logs().rewrites().iter().filter(|rewrite| facts.roles().leading_at(trace.event(rewrite.event)).is_some());
    let mut unsure = Unsure::default();
    let runs = runs(facts, as_leader.copied());
    let findings = runs.iter().filter_map(|run| evaluate(facts, run, &mut unsure)).collect();
    let mut outcome = Outcome::new(findings, protocol::log_gaps(facts, &[Kind::Role]));
    outcome.gaps.extend(unsure.gaps(facts));
    outcome
}

fn evaluate(facts: &Facts<'_>, run: &Run, unsure: &mut Unsure) -> Option<Finding> {
    let role = facts.roles().leading_at(facts.trace().event(run.first))?;
    let (before, after) = (facts.logs().before(run.peer, run.first)?, facts.logs().at(run.peer, run.last)?);
    let (had, has) = first_lost(&before, &after, run.from, u64::MAX)?;
    if steps_down_for_same_request(facts, run, role) {
        return None;
    }
    // Trace order is not enough: the write must be causally ordered within the peer's time as leader.
    let leads = facts.precedes(role.begin, run.first) && role.end.is_none_or(|end| facts.precedes(run.first, end));
    if !leads {
        unsure.unordered.push(run.peer);
        return None;
    }
    Some(report(facts, run, role, &had, has.as_ref()))
}

/// A handler may store a newer leader's entries first, and convert to follower afterwards.
fn steps_down_for_same_request(facts: &Facts<'_>, run: &Run, role: &Role) -> bool {
    let request = |event| last_input(facts, event).map(|input| input.id());
    let end = role.end.filter(|end| facts.trace().event(*end).term() > role.term);
    request(run.first).is_some_and(|first| end.and_then(request) == Some(first))
}

fn report(facts: &Facts<'_>, run: &Run, role: &Role, had: &Entry, has: Option<&Entry>) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let leader = words.peer(run.peer);
    let term = role.term.map_or_else(String::new, |term| format!(" of term {term}"));
    let (title, changing) = match has {
        Some(has) => (
            format!("{leader} overwrites {} with {} while it is the leader{term}", name(had), name(has)),
            (has.event, format!("{leader} overwrites it with {}", name(has))),
        ),
        None => (
            format!("{leader} removes {} from its log while it is the leader{term}", name(had)),
            (run.first, format!("{leader} removes {}", name(had))),
        ),
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, run.first, title, "");
    finding.indexes = vec![had.index];
    finding.witness(had.event, writing(words, had));
    finding.witness(role.begin, describe::raft::change_text(trace, role.begin));
    finding.witness(changing.0, changing.1);
    finding.order_witnesses();
    finding.peers = vec![run.peer];
    finding.term = role.term;
    finding.affects = vec![Object::History(trace.peers().scope(run.peer))];
    finding.affected_by.extend(handled_rpc(facts, run.first).map(|rpc| (Object::Rpc(rpc), run.first)));
    inferred_roles::weaken(facts, finding)
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;
    use crate::testing::verdict::check;

    /// Peer 0 has three entries, leads term 2, and then runs `does`.
    fn leader(does: &str, verdict: &str) {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}},{{"term":1}},{{"term":1}}],"src":"raft.rs:90"}}
            {{"ts":2,"peer":0,"term":2,"kind":"role","role":"leader","src":"raft.rs:65"}}
            {does}
            {{"ts":80,"peer":0,"term":2,"kind":"commit","index":1}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_leader_overwrites_an_entry() {
        leader(
            r#"{"ts":3,"peer":0,"term":2,"kind":"log.append","first":3,"entries":[{"term":2}],"src":"raft.rs:70"}"#,
            "error leader-rewrote-own-log: peer 0 overwrites entry 3 of term 1 with entry 3 of term 2 while it is the leader of term 2
               raft.rs:90 peer 0 appends entry 3 of term 1
               raft.rs:65 peer 0 becomes leader in term 2
               raft.rs:70 peer 0 overwrites it with entry 3 of term 2",
        );
    }

    #[test]
    fn a_handler_may_step_down_after_it_has_truncated() {
        leader(
            r#"
            {"ts":3,"peer":0,"term":2,"kind":"msg.recv","msg":1,"from":1,"msg_term":3}
            {"ts":4,"peer":0,"term":2,"kind":"log.truncate","from":2}
            {"ts":5,"peer":0,"term":3,"kind":"role","role":"follower"}"#,
            "clean leader-rewrote-own-log",
        );
    }

    #[test]
    fn a_leader_truncates_its_log() {
        leader(
            r#"{"ts":3,"peer":0,"term":2,"kind":"log.truncate","from":2,"src":"raft.rs:71"}"#,
            "error leader-rewrote-own-log: peer 0 removes entry 2 of term 1 from its log while it is the leader of term 2
               raft.rs:90 peer 0 appends entry 2 of term 1
               raft.rs:65 peer 0 becomes leader in term 2
               raft.rs:71 peer 0 removes entry 2 of term 1",
        );
    }

    #[test]
    fn a_leader_appends_and_may_record_an_entry_again() {
        leader(
            r#"
            {"ts":3,"peer":0,"term":2,"kind":"log.append","first":4,"entries":[{"term":2}]}
            {"ts":4,"peer":0,"term":2,"kind":"log.append","first":3,"entries":[{"term":1},{"term":2}]}
            {"ts":5,"peer":0,"term":2,"kind":"log.truncate","from":5}"#,
            "clean leader-rewrote-own-log",
        );
    }

    #[test]
    fn a_former_leader_adapts_its_log_to_the_new_leaders() {
        leader(
            r#"
            {"ts":3,"peer":0,"term":2,"kind":"role","role":"follower"}
            {"ts":4,"peer":0,"term":2,"kind":"log.truncate","from":2}"#,
            "clean leader-rewrote-own-log",
        );
        leader(r#"{"ts":4,"peer":0,"term":3,"kind":"log.truncate","from":2}"#, "clean leader-rewrote-own-log");
    }

    #[test]
    fn a_log_truncated_at_the_end_of_the_trace_may_be_rewritten() {
        check(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
            {"ts":2,"peer":0,"term":2,"kind":"role","role":"leader"}
            {"ts":3,"peer":0,"term":2,"kind":"log.truncate","from":2}

            gap leader-rewrote-own-log: the trace is truncated; later events are unknown
            "#,
        );
    }
}

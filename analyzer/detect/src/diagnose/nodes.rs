//! Adds to the findings of a scenario what its nodes show: which one answered, and what its crash undid.
//!
//! These are facts of the run, and none is called a cause. Only an experiment of the search names a lost write as one.

mod stall;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId};

use super::Raised;
use super::request::history::{Call, Fate, History, Read, server_of};
use crate::describe::Words;
use crate::facts::Facts;
use crate::finding::{
    COMMIT_WITHOUT_QUORUM, Finding, LEADER_WITHOUT_MAJORITY, NOT_LINEARIZABLE, Severity, TEST_FAILED, Witness,
};
use crate::kinds::{Check, Fix, FixKind};
use crate::{nodes, recorded};

/// These count a majority of all nodes, which holds only while all are members.
const NEED_MEMBERS: [&str; 2] = [LEADER_WITHOUT_MAJORITY, COMMIT_WITHOUT_QUORUM];
/// The steps that run code of the test, which may change the members.
const OWN_ACTIONS: [&str; 3] = ["admin", "operation", "operation-behind"];
const MOST_CHANGES: usize = 3;

/// Drops the findings that only show how a scenario works, and completes the others.
pub(super) fn complete(facts: &Facts<'_>, raised: &mut Vec<Raised>) {
    let trace = facts.trace();
    for start in nodes::starts(trace) {
        let is_own = |it: &Raised| trace.event(it.finding.key_event).test() == start.test();
        let needs_members = |it: &Raised| is_own(it) && NEED_MEMBERS.contains(&it.detector);
        // A cluster that starts with one member, or whose members the test can change, has other majorities.
        let is_early = |it: &Raised| needs_members(it) && it.finding.key_event < first_fault(start);
        let admin = nodes::phases(start).find(|it| it.field("action").is_some_and(|it| OWN_ACTIONS.contains(&it)));
        let known_until = raised.iter().any(is_early).then_some(start).or(admin).map(|it| it.id());
        raised.retain(|it| !needs_members(it) || known_until.is_none_or(|end| it.finding.key_event < end));
        // One bug usually spoils the history of several keys.
        let wrong_read = |it: &Raised| (is_own(it) && it.detector == NOT_LINEARIZABLE).then_some(it.finding.key_event);
        let first_read = raised.iter().filter_map(wrong_read).min();
        raised.retain(|it| wrong_read(it) <= first_read);
        let is_error = |it: &Raised| it.finding.severity() == Severity::Error && it.detector != TEST_FAILED;
        for Raised { detector, finding } in raised.iter_mut().filter(|it| is_own(it) && is_error(it)) {
            let key = trace.event(finding.key_event);
            if *detector == NOT_LINEARIZABLE {
                show_read(key, finding);
            } else {
                show_damage(key, finding, |change| {
                    change.peer() == key.peer() && change.incarnation() + 1 == key.incarnation()
                });
            }
        }
    }
}

/// Adds the events that bear on a failed check of the driver.
pub(super) fn show_failed_check<'t>(facts: &Facts<'t>, failure: Event<'t>, message: &'t str, finding: &mut Finding) {
    let trace = facts.trace();
    let Some(start) = nodes::starts(trace).find(|start| start.test() == failure.test()) else { return };
    if !trace.has_terms() {
        // These are the states of a Raft.
        let kept = [failure.id(), finding.key_event];
        finding.witnesses.retain(|witness| kept.contains(&witness.event));
    }
    let check = finding.failure.as_ref().and_then(|failure| failure.check);
    if check == Some(Check::FailsWithoutFaults) {
        finding.fix = "check the functions that start a node, write and read, and the nodes' output; if an election \
            takes seconds, raise the scenario's timeout"
            .into();
    } else if let Some((value, reader)) = recorded::unread_write(failure, message) {
        finding.fix = Fix::cause_unknown("");
        show_unread_write(facts, failure, (value, reader), finding);
    } else {
        finding.fix = Fix::cause_unknown("");
        if let Some(quiet) = nodes::end_of_faults(start)
            && check == Some(Check::NoRecovery)
        {
            stall::show(facts, (first_fault(start), quiet), failure, finding);
        }
        show_damage(failure, finding, |_| true);
    }
    finding.order_witnesses();
}

/// A scenario without a fault is healthy until its end.
fn first_fault(start: Event<'_>) -> EventId {
    nodes::first_fault(start).map_or(EventId(u32::MAX), |step| step.id())
}

/// Replaces the states of the peers with the history of the write of `value`, which the node `reader` lacks.
fn show_unread_write(facts: &Facts<'_>, failure: Event<'_>, (value, reader): (&str, &str), finding: &mut Finding) {
    let trace = facts.trace();
    let is_reader = |peer: &_| trace.peers().scope(*peer).test == failure.test() && trace.peers().name(*peer) == reader;
    let Some((write, reader)) = write_of(facts, failure, value).zip(trace.peers().ids().find(is_reader)) else {
        return;
    };
    let history = History::of(facts, write, Read::Check(reader, failure.id()));
    // The last change of a peer's state has no bearing on the write, so its line would mislead.
    let text = format!("{} still lacks it{}", Words(trace).peer(reader), history.reader_state(facts));
    finding.witnesses = vec![Witness::new(failure.id(), text)];
    history.show(facts, value, finding);
    if !history.has_entry() {
        show_handler(trace.event(write.end), finding);
    }
    // A crash has no part in a write that was never committed, or that the others still have.
    if matches!(history.fate, None | Some(Fate::Lost)) {
        show_damage(failure, finding, |change| change.id() > write.begin);
    }
}

fn write_of(facts: &Facts<'_>, failure: Event<'_>, value: &str) -> Option<Call> {
    let operations = facts.trace().events_of(&[Kind::OpCall, Kind::OpReturn]);
    let mut operations = operations.filter(|it| it.test() == failure.test());
    let call = operations.find(|it| it.field("args") == Some(value))?;
    let end = operations.find(|it| it.field::<u64>("client") == call.field("client"))?;
    Call::new(facts, call.id(), end.id())
}

/// Shows the handler that is at fault, or else what crashes have undone since the first step.
fn show_read(reply: Event<'_>, finding: &mut Finding) {
    let trace = reply.trace();
    let since = finding.witnesses.first().map(|witness| witness.event);
    if *finding.fix.kind() == FixKind::AcknowledgeAfterCommit {
        let mut steps = finding.witnesses.iter().map(|witness| trace.event(witness.event));
        let acknowledgement = steps.find(|step| step.kind() == Some(Kind::OpReturn));
        acknowledgement.into_iter().for_each(|it| show_handler(it, finding));
    } else if *finding.fix.kind() == FixKind::ReadThroughMajority {
        show_handler(reply, finding);
    } else {
        show_damage(reply, finding, |change| Some(change.id()) > since);
    }
    finding.order_witnesses();
}

/// Shows where the server of `reply` has handled the request.
fn show_handler(reply: Event<'_>, finding: &mut Finding) {
    let (trace, Some(peer)) = (reply.trace(), server_of(reply)) else { return };
    let name = Words(trace).peer(peer);
    let earlier = (0..reply.id().0).rev().map(|id| trace.event(EventId(id)));
    let is_call =
        |it: &Event<'_>| it.kind() == Some(Kind::OpCall) && it.field::<u64>("client") == reply.field("client");
    let during = Vec::from_iter(earlier.take_while(|it| !is_call(it)).filter(|it| it.peer() == Some(peer)));
    let mut frames = during.iter().rev().filter(|it| it.topic() == Some("node-handler"));
    if let Some(innermost) = frames.next() {
        finding.witness(innermost.id(), format!("{name} begins to handle a request here"));
        frames
            .take_while(|it| it.field("depth") != Some(0_u64))
            .for_each(|it| finding.witness(it.id(), "called from here"));
    } else if let Some(lock) = during.iter().rfind(|it| it.kind() == Some(Kind::LockAcquire) && it.src().is_some()) {
        finding.witness(lock.id(), format!("{name} takes this lock first after the call"));
    }
}

/// Shows the first changes of files that crashes have undone or interrupted before `end`, one for each line and file.
fn show_damage(end: Event<'_>, finding: &mut Finding, is_wanted: impl Fn(&Event<'_>) -> bool) {
    let trace = end.trace();
    let mut lines = Vec::new();
    for change in nodes::damaged_changes(trace).filter(|it| it.id() < end.id() && it.test() == end.test()) {
        let line = (change.src(), change.field::<&str>("file"));
        if is_wanted(&change) && lines.len() < MOST_CHANGES && !lines.contains(&line) {
            lines.push(line);
            let (name, file) = (Words(trace).actor(change.id()), line.1.unwrap_or("a file"));
            let text = match change.field("fate") {
                Some("interrupted") => format!("{name} crashes just after this change of {file}"),
                Some("torn") => format!("{name} loses power, which undoes part of this unsynced write to {file}"),
                _ => format!("{name} loses power, which undoes this unsynced change of {file}"),
            };
            finding.witness(change.id(), text);
            finding.witnesses.sort_by_key(|witness| witness.event);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::{Class, Nature};

    /// Returns the findings of `detector` at these events that remain.
    fn completed(events: &str, detector: &'static str, at: &[u32]) -> Vec<Finding> {
        let start = r#"{"peerscope":1,"meta":{"simulated":true}}
            {"ts":0,"kind":"test.phase","name":"3 nodes start","nodes":3}"#;
        let trace = crate::testing::trace_from_jsonl(&format!("{start}\n{events}"));
        let finding = |at: &u32| Finding::new(Class::Happened, Nature::Violation, EventId(*at), "title", "fix");
        let mut raised = Vec::from_iter(at.iter().map(|at| Raised { detector, finding: finding(at) }));
        complete(&Facts::new(&trace, &[]), &mut raised);
        raised.into_iter().map(|it| it.finding).collect()
    }

    #[test]
    fn a_majority_is_only_checked_while_all_nodes_are_known_to_be_members() {
        let events = r#"{"ts":1,"peer":0,"kind":"log","msg":"healthy"}
            {"ts":2,"kind":"test.phase","name":"a","action":"isolate"}
            {"ts":3,"peer":0,"kind":"log","msg":"cut off"}
            {"ts":4,"kind":"test.phase","name":"b","action":"admin"}
            {"ts":5,"peer":0,"kind":"log","msg":"changed"}"#;
        assert_eq!(completed(events, NEED_MEMBERS[0], &[3, 5]).len(), 1);
        assert_eq!(completed(events, NEED_MEMBERS[0], &[1, 3]).len(), 0);
    }

    #[test]
    fn only_the_first_wrong_read_of_a_scenario_is_reported() {
        let events = r#"{"ts":1,"kind":"op.return","client":0}
            {"ts":2,"kind":"op.return","client":0}"#;
        let kept = completed(events, NOT_LINEARIZABLE, &[2, 1]);
        assert_eq!(Vec::from_iter(kept.iter().map(|it| it.key_event)), [EventId(1)]);
    }
}

//! Adds to the findings of a scenario what its nodes show: which one answered, its partition, and what its crash undid.
//!
//! These are facts of the run, and none is called a cause. Only an experiment of the search names a lost write as one.

mod stall;

use peerscope_format::vocabulary::{Body, Kind};

use super::Raised;
use super::finding::{CAUSE_UNKNOWN, Finding, Severity, TEST_FAILED};
use crate::describe::Words;
use crate::facts::Facts;
use crate::model::{Event, EventId, PeerId, Trace};
use crate::nodes;

const NOT_LINEARIZABLE: &str = "not-linearizable";
/// These count a majority of all nodes, which holds only while all are members.
const NEED_MEMBERS: [&str; 2] = ["leader-without-majority", "commit-without-quorum"];
const MOST_CHANGES: usize = 3;

/// Drops the findings that only show how a scenario works, and completes the others.
pub(super) fn complete(facts: &Facts<'_>, raised: &mut Vec<Raised>) {
    let trace = facts.trace();
    for start in nodes::starts(trace) {
        let is_own = |it: &Raised| trace.event(it.finding.key_event()).test() == start.test();
        let needs_members = |it: &Raised| is_own(it) && NEED_MEMBERS.contains(&it.detector);
        // A cluster that starts with one member, or whose members the test can change, has other majorities.
        let is_early = |it: &Raised| needs_members(it) && it.finding.key_event() < first_fault(start);
        let admin = nodes::phases(start).find(|it| it.field("action") == Some("admin"));
        let known_until = raised.iter().any(is_early).then_some(start).or(admin).map(|it| it.id());
        raised.retain(|it| !needs_members(it) || known_until.is_none_or(|end| it.finding.key_event() < end));
        // One bug usually spoils the history of several keys.
        let wrong_read = |it: &Raised| (is_own(it) && it.detector == NOT_LINEARIZABLE).then(|| it.finding.key_event());
        let first_read = raised.iter().filter_map(wrong_read).min();
        raised.retain(|it| wrong_read(it) <= first_read);
        let is_error = |it: &Raised| it.finding.severity() == Severity::Error && it.detector != TEST_FAILED;
        for Raised { detector, finding } in raised.iter_mut().filter(|it| is_own(it) && is_error(it)) {
            let key = trace.event(finding.key_event());
            if *detector == NOT_LINEARIZABLE {
                show_read(facts, key, finding);
            } else {
                show_damage(key, finding, |change| {
                    change.peer() == key.peer() && change.incarnation() + 1 == key.incarnation()
                });
            }
        }
    }
}

/// Adds the events that bear on a failed check of the driver.
pub(super) fn show_failed_check(facts: &Facts<'_>, failure: Event<'_>, message: &str, finding: &mut Finding) {
    let trace = facts.trace();
    let Some(start) = nodes::starts(trace).find(|start| start.test() == failure.test()) else { return };
    if !trace.has_terms() {
        // These are the states of a Raft.
        let kept = [failure.id(), finding.key_event()];
        finding.witnesses.retain(|witness| kept.contains(&witness.event));
    }
    let value = message.split_once(" = ").and_then(|(_, rest)| Some(rest.split_once(", but node")?.0));
    if message.starts_with(nodes::FAILS_WITHOUT_FAULTS) {
        finding.fix = "check the functions that start a node, write and read, and the nodes' output; if an election \
            takes seconds, raise the scenario's timeout"
            .into();
    } else if let Some(reply) = value.and_then(|value| reply_to_write(start, value)) {
        finding.fix = format!(
            "{CAUSE_UNKNOWN}; check that a majority has synced a write before it is acknowledged, and that a restart \
             and a new leader keep it"
        );
        show_reply(facts, reply, finding);
        let name = server(reply).map_or("a node".into(), |peer| Words(trace).peer(peer));
        finding.witness(reply.id(), format!("{name} acknowledges the write of {}", value.unwrap_or_default()));
        show_damage(failure, finding, |change| change.id() > reply.id());
    } else {
        finding.fix = format!("{CAUSE_UNKNOWN}; read the events before the failure");
        if let Some(quiet) = nodes::end_of_faults(start)
            && message.contains("after the last fault")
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

fn server(reply: Event<'_>) -> Option<PeerId> {
    let Body::OpReturn(body) = reply.body() else { return None };
    reply.trace().peer_of(reply, body.server?)
}

fn reply_to_write<'t>(start: Event<'t>, value: &str) -> Option<Event<'t>> {
    let mut operations =
        start.trace().events_of(&[Kind::OpCall, Kind::OpReturn]).filter(|it| it.test() == start.test());
    let call = operations.find(|it| it.field("args") == Some(value))?;
    operations.find(|it| it.field::<u64>("client") == call.field("client"))
}

fn show_read(facts: &Facts<'_>, reply: Event<'_>, finding: &mut Finding) {
    let Some(peer) = server(reply) else { return };
    let since = finding.witnesses.first().map(|witness| witness.event);
    finding.title += &format!("; {} answers", Words(facts.trace()).peer(peer));
    if show_reply(facts, reply, finding) {
        finding.title += " while it is cut off";
        finding.fix =
            "ask a majority before answering a read; if stale reads are intended, allow them in the test".into();
    }
    show_damage(reply, finding, |change| Some(change.id()) > since);
    finding.order_witnesses();
}

/// Shows where the server of `reply` has handled the request, and its partition. Returns whether it has one.
fn show_reply(facts: &Facts<'_>, reply: Event<'_>, finding: &mut Finding) -> bool {
    let trace = facts.trace();
    let Some(peer) = server(reply) else { return false };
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
    let partition = partition_of(trace, peer, reply.id());
    partition.inspect(|fault| finding.witness(*fault, format!("{name} is cut off from the majority"))).is_some()
}

/// Each partition of a scenario replaces the one before it.
fn partition_of(trace: &Trace, peer: PeerId, at: EventId) -> Option<EventId> {
    let faults = trace.events_of(&[Kind::Fault]).take_while(|fault| fault.id() < at);
    let latest = faults.filter(|fault| matches!(fault.field("what"), Some("partition" | "heal"))).last()?;
    let Body::Fault(fault) = latest.body() else { return None };
    let is_inside = fault.peers?.iter().any(|id| trace.peer_of(latest, id) == Some(peer));
    (is_inside && fault.what == Some("partition")).then_some(latest.id())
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
    use crate::diagnose::finding::{Class, Nature};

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
    fn a_read_names_the_partition_only_of_its_own_node_and_until_it_heals() {
        let events = r#"{"ts":1,"peer":0,"kind":"peer.start"}
            {"ts":2,"peer":1,"kind":"peer.start"}
            {"ts":3,"kind":"fault","what":"partition","peers":[1]}
            {"ts":4,"kind":"op.return","client":0,"server":1}
            {"ts":5,"kind":"op.return","client":0,"server":0}
            {"ts":6,"kind":"fault","what":"heal","peers":[0,1]}
            {"ts":7,"kind":"op.return","client":0,"server":1}"#;
        let titles = [4, 5, 7].map(|at| completed(events, NOT_LINEARIZABLE, &[at]).remove(0).title);
        assert_eq!(completed(events, NOT_LINEARIZABLE, &[5, 4]).len(), 1);
        assert_eq!(
            titles,
            ["title; peer 1 answers while it is cut off", "title; peer 0 answers", "title; peer 1 answers"]
        );
    }
}

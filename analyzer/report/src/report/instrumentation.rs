//! Adapts a check to the known limits of automatic instrumentation.
//!
//! A trace can record, for example, that the Raft state mapping was wrong or that delays were injected. This module
//! skips the detectors that would then give false results, and adds coverage gaps that tell the user so.

pub mod unchecked;

use std::collections::BTreeMap;

use peerscope_detect::detect::detector::Detector;
use peerscope_detect::detect::gaps::inferred;
use peerscope_detect::detect::registry::{self, DETECTORS};
use peerscope_detect::finding::Gap;
use peerscope_detect::kinds::{GapKind, Mapping};
use peerscope_detect::recorded;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::Trace;

use super::{GapNote, Options, Report, template};

/// The topic of accesses that come from a report of Go's race detector.
pub const RACE_TOPIC: &str = peerscope_import::go::RACE_TOPIC;

/// Stands for the detector in a gap that the program itself recorded.
pub const INSTRUMENTATION: &str = "instrumentation";

/// The gap of a Raft under nodes whose messages were not recognized.
const WITHOUT_RAFT_MESSAGES: &str =
    "Raft's rules for requests and replies, because no message with a term was recognized";

/// The same if the requests and replies were recognized, but not where a reply arrives.
const WITHOUT_ARRIVALS: &str = "whether a peer acts on a stale reply, because the arrival of replies is not recorded";

/// The Raft detectors that still apply if only the mapping of the log is wrong.
const WITHOUT_LOG: &[&str] = &[
    registry::DOUBLE_VOTE,
    registry::LEADER_WITHOUT_MAJORITY,
    registry::STALE_REPLY_ACTED_ON,
    registry::TERM_REGRESSION,
    registry::TWO_LEADERS_IN_TERM,
];

/// The detectors that would take an injected delay for the program's own slowness.
const TIMING: &[&str] = &[
    "raft/liveness",
    registry::BUSY_WAIT,
    registry::LONG_LOCK_HOLD,
    registry::POLLING_SLEEP,
    registry::SNAPSHOT_TOO_LARGE,
    registry::STARVED_PEER,
    registry::TASK_OUTLIVES_KILL,
    registry::WRITER_STARVATION,
];

/// The Raft detectors that would take bytes on a connection for messages with empty fields.
const OF_MESSAGES: &[&str] =
    &[registry::ANSWER_BEFORE_PERSIST, registry::STALE_INDEX_FROM_REPLY, registry::STALE_REPLY_ACTED_ON];

/// Those of them that check what a peer does with a reply.
const OF_ARRIVALS: &[&str] = &[registry::STALE_INDEX_FROM_REPLY, registry::STALE_REPLY_ACTED_ON];

/// The key in the header of a trace that only the Rust simulator has written.
pub const SCHEDULER_ONLY: &str = "scheduler_only";

/// The key in the header that says which async tasks the Rust simulator could not reorder.
pub const UNORDERED_TASKS: &str = "unordered_tasks";

/// The detectors of locks and signals that such a trace can support. Most report hangs.
const OF_HANGS: &[&str] = &[
    registry::LOCK_HELD_ACROSS_AWAIT,
    registry::DEADLOCK_CYCLE,
    registry::LOCK_NEVER_RELEASED,
    registry::LOCK_ORDER_INVERSION,
    registry::LOST_WAKEUP,
    registry::SELF_DEADLOCK,
];

/// Whether a wrong mapping of this `part` casts doubt on what `detector` finds.
pub fn distrusts(part: Mapping, detector: &Detector) -> bool {
    let is_spared = part == Mapping::Log && WITHOUT_LOG.contains(&detector.name);
    detector.matches("raft") && !is_spared
}

/// Runs `check` without the detectors whose input is known to be wrong, and adds the recorded gaps.
pub(super) fn complete(
    trace: &Trace,
    options: &Options,
    check: impl FnOnce(&Options) -> Option<Report>,
) -> Option<Report> {
    let mut gaps: Vec<_> = recorded_gaps(trace).collect();
    // Each package is instrumented alone, so that type may be a part of a Raft that is recorded.
    gaps.retain(|gap| !(gap.kind == GapKind::UnrecognizedRaft && trace.has_terms()));
    gaps.sort_by_key(|gap| !matches!(gap.kind, GapKind::WrongMapping(_) | GapKind::UnrecognizedRaft));
    let mut options = options.clone();
    let wrong_mapping = gaps.iter().filter_map(|gap| gap.kind.wrong_mapping()).max();
    let skipped = DETECTORS.iter().filter(|detector| wrong_mapping.is_some_and(|part| distrusts(part, detector)));
    options.skip.extend(skipped.map(|detector| detector.name.to_owned()));
    let scenarios = peerscope_detect::nodes::starts(trace).count();
    if scenarios > 0 && scenarios == trace.tests().len() {
        // A scenario checks progress and answers itself, and stops its tasks where they are.
        let own = [registry::LEAKED_TASK, registry::UNANSWERED_RPC, registry::DEPOSED_LEADER_SERVES];
        options.skip.extend(own.iter().chain(TIMING).map(|name| (*name).to_owned()));
    } else if trace.events_with_field(&[Kind::Fault], "point").next().is_some() {
        options.skip.extend(TIMING.iter().map(|name| (*name).to_owned()));
        gaps.push(Gap::everywhere("liveness and slowness, in a run with injected delays").about(GapKind::Delays));
    }
    if scenarios > 0 {
        let (skipped, why) = unchecked_raft_of_nodes(trace);
        options.skip.extend(skipped.iter().map(|name| (*name).to_owned()));
        gaps.extend(why.map(Gap::everywhere));
    }
    let is_scheduler_only = trace.sources().iter().all(|source| source.header.meta(SCHEDULER_ONLY).is_some());
    if is_scheduler_only && !trace.is_empty() {
        let is_skipped = |it: &&Detector| matches!(it.family(), "locks" | "signaling") && !OF_HANGS.contains(&it.name);
        options.skip.extend(DETECTORS.iter().filter(is_skipped).map(|detector| detector.name.to_owned()));
        if trace.count_of(&[Kind::LockAcquire]) > 0 {
            let gap = inferred::gap();
            gaps.push(if peerscope_detect::course::is_lab(trace) { gap.advise("") } else { gap });
        }
    }
    let mut report = check(&options)?;
    // The user cannot add fields to the scheduler's events.
    let asks_for_fields = |gap: &GapNote| matches!(gap.kind, GapKind::Unrecorded | GapKind::MessageFields);
    report.gaps.retain(|gap| !(is_scheduler_only && asks_for_fields(gap)));
    if wrong_mapping.is_some() {
        // The runtime marks the state that it stops recording as lost.
        report.gaps.retain(|gap| gap.kind != GapKind::LostEvents);
    }
    report.gaps.splice(..0, gaps.into_iter().map(|gap| GapNote::new(INSTRUMENTATION, gap)));
    Some(report)
}

/// Returns the Raft detectors that lack their input in a scenario of nodes, and the gap that says so.
fn unchecked_raft_of_nodes(trace: &Trace) -> (Vec<&'static str>, Option<&'static str>) {
    if !trace.has_terms() {
        return (vec!["raft"], None);
    }
    let has = |kinds: &[Kind], field| trace.events_with_field(kinds, field).next().is_some();
    let arrivals = [Kind::RpcReturn, Kind::MsgRecv];
    let (mut skipped, why) = if !has(&[Kind::RpcSend, Kind::MsgSend], "msg_term") {
        (OF_MESSAGES.to_vec(), Some(WITHOUT_RAFT_MESSAGES))
    } else if !has(&arrivals, "granted") && !has(&arrivals, "success") {
        (OF_ARRIVALS.to_vec(), Some(WITHOUT_ARRIVALS))
    } else {
        (Vec::new(), None)
    };
    // A rewritten node records its syncs, but not what they save. The scenario's crashes check the rest.
    if trace.sources().iter().any(|source| source.is_rewritten()) {
        skipped.push(registry::PERSISTED_STATE_LOST);
        skipped.extend((!has(&[Kind::Log], "synced_file")).then_some(registry::ANSWER_BEFORE_PERSIST));
    }
    (skipped, why)
}

fn recorded_gaps(trace: &Trace) -> impl Iterator<Item = Gap> {
    // A service's steps are most of the log events, and reading a topic takes time.
    let logs = trace.events_without(&[Kind::Log], "service");
    let gaps = logs.filter(|event| event.topic() == Some("coverage") && event.level() == Some("warn"));
    let texts = gaps.filter_map(|event| match event.body() {
        Body::Log(log) => Some((template::render(log.msg?, log.args), event)),
        _ => None,
    });
    BTreeMap::from_iter(texts).into_iter().map(|(text, event)| {
        let kind = recorded::gap_kind(event, &text);
        Gap::everywhere(text).about(kind)
    })
}

#[cfg(test)]
mod tests {
    use crate::report::{Options, check};

    #[test]
    fn the_replies_of_nodes_are_only_checked_if_their_fields_are_recorded() {
        let report_of = |messages: &str| {
            let start = r#"{"peerscope":1,"meta":{"simulated":true}}
                {"ts":0,"kind":"test.phase","name":"3 nodes start","nodes":3}
                {"ts":1,"peer":0,"term":1,"kind":"role","role":"follower"}"#;
            let progress = r#"{"ts":9,"peer":0,"term":2,"kind":"progress","of":1,"match":8}"#;
            let trace = peerscope_trace::testing::trace_from_jsonl(&[start, messages, progress].join("\n"));
            let report = check(&trace, &[], &Options::default());
            let has_finding = report.findings.iter().any(|it| it.detector == "stale-index-from-reply");
            (has_finding, report.gaps.iter().any(|gap| gap.why.contains("rules for requests and replies")))
        };
        let bytes = r#"{"ts":2,"peer":1,"term":2,"kind":"msg.send","msg":1,"method":"TCP","to":0}
            {"ts":3,"peer":0,"term":2,"kind":"msg.recv","msg":1,"method":"TCP","from":1}"#;
        let call = r#"{"ts":2,"peer":0,"term":2,"kind":"rpc.send","rpc":1,"method":"AppendEntries","to":1,"msg_term":2,"prev_index":4,"count":3}
            {"ts":3,"peer":0,"term":2,"kind":"rpc.return","rpc":1,"from":1,"success":true}"#;
        assert_eq!(report_of(bytes), (false, true));
        assert_eq!(report_of(call), (true, false));
    }
}

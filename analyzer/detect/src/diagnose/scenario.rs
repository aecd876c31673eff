//! Orders the findings of a scenario. It is reported by its first violation, because a Raft that has broken one rule goes
//! on to break others in correct code.

use std::cmp::Reverse;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};

use super::Linked;
use super::explain::NEEDS_RESTART;
use super::steps::STACK_TOPIC;
use crate::course;
use crate::finding::{Severity, TASK_PANICKED, TEST_FAILED};
use crate::kinds::{Check, Fix, FixKind};

fn is_in_scenario(trace: &Trace, linked: &Linked) -> bool {
    course::is_in_scenario(trace.event(linked.finding.key_event))
}

/// Most scenarios have some warning, so one proves nothing about a failed check.
pub(super) fn unlink_warnings(trace: &Trace, all: &mut [Linked]) {
    let is_error = Vec::from_iter(all.iter().map(|it| it.finding.severity() == Severity::Error));
    for check in all.iter_mut().filter(|it| it.detector == TEST_FAILED && is_in_scenario(trace, it)) {
        check.caused_by.retain(|cause| is_error[*cause]);
    }
}

/// Adds the advice that follows from a failed check of our drivers.
pub(super) fn advise(all: &mut [Linked]) {
    for Linked { finding, .. } in all {
        finding.fix = match finding.failure.as_ref().and_then(|failure| failure.check) {
            Some(Check::ErasedSnapshot) => {
                "read the snapshot from the persister in Make, and pass it to every later write".into()
            }
            Some(Check::TornWrite) => {
                "save the trimmed log and its snapshot in one write, and keep that snapshot in later writes until a newer \
                 one comes; if the snapshot came from a leader, check that it was sent with its own index"
                    .into()
            }
            Some(Check::SnapshotOrder) => Fix::of(FixKind::DeliverInOrder),
            _ => continue,
        };
    }
}

/// A Raft often panics in a helper that indexes its log, while the missing check belongs in the caller.
pub(super) fn name_callers(trace: &Trace, all: &mut [Linked]) {
    for Linked { finding, .. } in all.iter_mut().filter(|it| it.detector == TASK_PANICKED && is_in_scenario(trace, it))
    {
        let caller =
            finding.witnesses.iter().map(|it| trace.event(it.event)).find(|it| it.topic() == Some(STACK_TOPIC));
        finding.title.extend(caller.and_then(Event::src).map(|line| format!(", in a call from {line}")));
    }
}

/// Returns the indexes of the violations that can have led to others, from the earliest.
pub(super) fn violations(trace: &Trace, all: &[Linked]) -> Vec<usize> {
    let checks = all.iter().filter(|it| it.detector == TEST_FAILED && is_in_scenario(trace, it));
    let failure = checks.map(|it| it.finding.key_event).min();
    let mut violations = Vec::new();
    for (index, linked) in all.iter().enumerate() {
        if linked.finding.severity() == Severity::Error
            && ![TEST_FAILED, TASK_PANICKED].contains(&linked.detector)
            && is_in_scenario(trace, linked)
            && failure.is_none_or(|failure| linked.finding.key_event <= failure)
            && let Some(since) = takes_effect(trace, linked)
        {
            // If one step proves several violations, the one that blames that step is the most direct.
            violations.push((since, Reverse(linked.finding.key_event), index));
        }
    }
    violations.sort();
    violations.into_iter().map(|(.., index)| index).collect()
}

/// Returns the event from which on a violation can lead to others. State that was not persisted is only missed at a restart.
fn takes_effect(trace: &Trace, Linked { detector, finding, .. }: &Linked) -> Option<EventId> {
    if *detector != NEEDS_RESTART {
        return finding.witnesses.iter().map(|witness| witness.event).max();
    }
    let reply = trace.event(finding.key_event);
    let mut starts = trace.events_of(&[Kind::PeerStart]);
    starts.find(|start| start.id() > reply.id() && start.peer() == reply.peer()).map(|start| start.id())
}

//! Limits what detectors conclude from the lock and wait events that the Rust simulator records for an uninstrumented
//! program.
//!
//! These events give the wait-for graph at each moment. They do not show all synchronization between threads, and a
//! lock is known only by its address, which a later lock can reuse. So they can prove a hang, but not support a
//! prediction or a suspicion. Such findings are replaced with a note on what could not be checked.
//!
//! A lock order inversion is the exception. The field `synced` of an acquisition says how long ago its thread last did
//! something that may synchronize, and the prediction stands if nothing of that kind can have ordered its requests.

use std::collections::BTreeSet;

use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, Trace};

use crate::detect::registry;
use crate::finding::{Class, Finding, Gap, Outcome, Severity};
use crate::kinds::GapKind;

/// Returns the gap of a trace with such events.
pub fn gap() -> Gap {
    let why = "the lock orders of async tasks, and other risky uses of locks and waits that did not hang";
    Gap::everywhere(why).about(GapKind::InferredLocks).advise("use the locks of the peerscope crate to check them")
}

/// Replaces the findings that such events cannot support with a gap.
pub(crate) fn apply(trace: &Trace, detector: &str, outcome: &mut Outcome) {
    // The first needs only a hold and the poll that ends during it, and the second only the wait-for graph.
    if [registry::LOCK_HELD_ACROSS_AWAIT, registry::OVERDUE_WAIT].contains(&detector) {
        return;
    }
    let stands = |finding: &Finding| {
        let events = Vec::from_iter(finding.witnesses.iter().map(|witness| trace.event(witness.event)));
        if finding.severity() == Severity::Error || !events.iter().copied().any(is_inferred) {
            return true;
        }
        let is_inversion = detector == registry::LOCK_ORDER_INVERSION && finding.class == Class::Predicted;
        is_inversion && supports_inversion(trace, &events)
    };
    let found = outcome.findings.len();
    outcome.findings.retain(stands);
    if outcome.findings.len() < found {
        outcome.gaps.push(gap());
    }
}

pub(crate) fn is_inferred(event: Event<'_>) -> bool {
    event.field("scheduler") == Some(true)
}

/// Whether the `witnesses` of an inversion are on the same locks, and nothing that the trace lacks can have ordered them.
fn supports_inversion(trace: &Trace, witnesses: &[Event<'_>]) -> bool {
    let is_of_lock = |event: &&Event<'_>| matches!(event.kind(), Some(Kind::LockAcquire | Kind::LockWait));
    let steps = Vec::from_iter(witnesses.iter().filter(is_of_lock).copied());
    // The turns of a lab's event loop are a lock without a line.
    if steps.iter().any(|step| step.src().is_none()) {
        return false;
    }
    // The last step of a task is its request.
    let is_request = |step: &&Event<'_>| !steps.iter().any(|it| it.task() == step.task() && it.id() > step.id());
    let requests = || steps.iter().filter(is_request).copied();
    let Some(first) = requests().min_by_key(|request| request.id()) else { return false };
    let last = requests().max_by_key(|request| request.id()).unwrap_or(first);
    !may_be_ordered(trace, first, last) && !may_be_other_locks(trace, &steps)
}

/// Whether another task may have learned of the request `first` before the request `last`, in a way that has no events.
fn may_be_ordered(trace: &Trace, first: Event<'_>, last: Event<'_>) -> bool {
    // If the last request has waited, its acquisition has the field.
    let end = match last.kind() {
        Some(Kind::LockWait) => trace.next_in_line(last.id()).unwrap_or(last.id()),
        _ => last.id(),
    };
    let mut marked = trace.events_with_field(&[Kind::LockAcquire], "synced").peekable();
    // Older traces lack the field.
    if marked.peek().is_none() {
        return true;
    }
    marked.take_while(|event| event.id() <= end).filter(|event| event.task() != first.task()).any(|event| {
        let ago_ns: u64 = event.field("synced").unwrap_or(0);
        event.ts().saturating_sub(ago_ns) >= first.ts()
    })
}

/// Whether the tasks of these `steps` may each have had their own locks, at the same addresses.
///
/// A thread inherits the stack and the heap of one that has ended. That can swap two locks only if they are alike.
fn may_be_other_locks(trace: &Trace, steps: &[Event<'_>]) -> bool {
    let of_these_tasks =
        |kind| trace.events_of(&[kind]).filter(|event| steps.iter().any(|step| step.task() == event.task()));
    let first_end = of_these_tasks(Kind::TaskEnd).next();
    let is_inherited = first_end.is_some_and(|end| of_these_tasks(Kind::TaskBegin).any(|begin| begin.id() > end.id()));
    if !is_inherited {
        return false;
    }
    // The locks are told apart if each has had only one class, which is its own.
    let locks = Vec::from_iter(steps.iter().filter_map(|step| step.field::<Id<'_>>("lock")));
    let mut seen = BTreeSet::new();
    for (place, lock) in locks.iter().enumerate() {
        if locks[..place].contains(lock) {
            continue;
        }
        let named = trace.events_with_field(&[Kind::LockAcquire], "class");
        let of_lock = named.filter(|event| event.field::<Id<'_>>("lock").as_ref() == Some(lock));
        let classes = Vec::from_iter(of_lock.filter_map(|event| event.field::<&str>("class")));
        let [class] = classes[..] else { return true };
        if !seen.insert(class) {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use crate::detect::{self, detector::Thresholds};
    use crate::facts::Facts;
    use crate::testing::trace_from_jsonl;

    /// Whether an inversion is reported. Task 1 acquires locks 1 and 2 at 10 ns, and task 2 acquires 2 and 1 at 30 ns.
    /// Each acquisition has its `fields`, and the events `between` come at 20 ns.
    fn is_reported(fields: [&str; 4], between: &str) -> bool {
        let nest = |task: usize, ts: usize, locks: [usize; 2], fields: &[&str]| {
            let steps = [("acquire", 0, fields[0]), ("acquire", 1, fields[1]), ("release", 1, ""), ("release", 0, "")];
            String::from_iter(steps.iter().zip(ts..).map(|((kind, place, fields), ts)| {
                let lock = format!(r#""lock":{},"seq":{task},"src":"{task}.rs:{place}""#, locks[*place]);
                format!("{{\"ts\":{ts},\"task\":{task},\"kind\":\"lock.{kind}\",{lock},\"scheduler\":true{fields}}}\n")
            }))
        };
        let events = nest(1, 10, [1, 2], &fields[..2]) + between + "\n" + &nest(2, 30, [2, 1], &fields[2..]);
        let trace = trace_from_jsonl(&events);
        let verdict =
            detect::run(&Facts::new(&trace, &[]), &Thresholds::default(), |it| it.name == "lock-order-inversion");
        !verdict.findings.is_empty()
    }

    const EARLY: &str = r#","synced":25"#;

    #[test]
    fn an_inversion_stands_unless_another_thread_may_have_synchronized_in_between() {
        assert!(is_reported(["", "", EARLY, ""], ""));
        assert!(!is_reported(["", "", r#","synced":5"#, ""], ""));
        assert!(!is_reported(["", "", EARLY, r#","synced":1"#], ""));
        let third = r#"{"ts":20,"task":3,"kind":"lock.acquire","lock":3,"synced":1}"#;
        assert!(!is_reported(["", "", EARLY, ""], third));
        assert!(!is_reported([""; 4], ""));
    }

    #[test]
    fn threads_that_follow_each_other_need_locks_of_different_classes() {
        let handover = r#"{"ts":20,"task":1,"kind":"task.end"}
            {"ts":21,"task":2,"kind":"task.begin"}"#;
        let [a, b] = [r#","class":"a""#, r#","class":"b""#];
        assert!(is_reported([a, b, EARLY, ""], handover));
        assert!(!is_reported([a, a, EARLY, ""], handover));
        assert!(!is_reported([a, b, EARLY, b], handover));
        assert!(!is_reported(["", "", EARLY, ""], handover));
    }
}

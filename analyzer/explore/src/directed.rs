//! Builds the rules that make a predicted finding happen.
//!
//! A prediction's witnesses show a step of each task, in an order that was harmless. Holding back every task at its step, except
//! the one that came last, lets that one overtake the others.

use std::collections::BTreeMap;

use peerscope_detect::detect::registry;
use peerscope_detect::finding::Class;
use peerscope_format::vocabulary::Kind;
use peerscope_report::report::FindingNote;
use peerscope_trace::model::{Event, EventId, Trace};

use super::plan::{Point, Rule, test_name};

const MILLISECOND: u64 = 1_000_000;
/// Stays below the default of `--stall`.
const LONGEST: u64 = 1_500 * MILLISECOND;

/// The point that a task passes just before an event of this kind.
fn point_before(kind: Kind) -> Option<Point> {
    match kind {
        Kind::LockAcquire | Kind::LockWait => Some(Point::Lock),
        Kind::ChanSend | Kind::ChanSent | Kind::ChanRecv | Kind::ChanReceived | Kind::ChanClose => Some(Point::Channel),
        Kind::CondWait | Kind::CondNotify | Kind::GroupAdd | Kind::VarRead | Kind::VarWrite => Some(Point::Sync),
        _ => None,
    }
}

/// Whether `finding` says that another interleaving fails.
pub(super) fn is_prediction(finding: &FindingNote) -> bool {
    finding.class == Class::Predicted
        || matches!(finding.detector, registry::LOCK_ORDER_INVERSION | registry::NOTIFY_WITHOUT_LOCK)
}

/// The plans to try for a prediction, the most precise first.
pub(super) fn plans(trace: &Trace, finding: &FindingNote) -> Vec<Vec<Rule>> {
    let witnesses = finding.witnesses.iter().filter(|witness| (witness.event as usize) < trace.len());
    // Each task's last lock acquisition, or else its last step.
    let mut steps = BTreeMap::new();
    for event in witnesses.map(|witness| trace.event(EventId(witness.event))).filter(|event| event.src().is_some()) {
        if let (Some(task), Some(point)) = (event.task(), event.kind().and_then(point_before)) {
            let step = (point == Point::Lock, event.id(), point);
            steps.entry(task).and_modify(|known| *known = step.max(*known)).or_insert(step);
        }
    }
    let mut steps = Vec::from_iter(steps.into_values().map(|(_, event, point)| (event, point)));
    steps.sort();
    let [(first, _), .., (last, _)] = steps[..] else { return Vec::new() };
    // Long enough for the last task to get there, with two significant digits.
    let gap = trace.event(last).ts().saturating_sub(trace.event(first).ts());
    let ms = gap.saturating_mul(2).saturating_add(20 * MILLISECOND).min(LONGEST) / MILLISECOND;
    let duration_ns = (ms - ms % 10u64.pow(ms.ilog10() - 1)) * MILLISECOND;
    let exact = Vec::from_iter(steps.iter().map(|(event, point)| exact(trace.event(*event), *point, duration_ns)));
    // Arrivals are numbered differently in each run of a busy line, and the tasks may come in another order.
    // The limit of 16 delays keeps such a run within seconds.
    let wide = |per_million, duration_ns| {
        let mut rules = Vec::new();
        for Rule { at, point, test, .. } in exact.iter().cloned() {
            let rule = Rule { at, point, test, per_million, limit: Some(16), duration_ns, ..Rule::default() };
            rules.extend((!rules.contains(&rule)).then_some(rule));
        }
        rules
    };
    // The tasks may be further apart in the next run than in this one.
    let longer = (4 * duration_ns).min(LONGEST);
    let held_back = &exact[..exact.len() - 1];
    vec![
        held_back.to_vec(),
        wide(None, duration_ns),
        Vec::from_iter(held_back.iter().map(|rule| Rule { duration_ns: longer, ..rule.clone() })),
        wide(Some(500_000), duration_ns),
    ]
}

/// A rule for the arrival that led to `step`.
fn exact(step: Event<'_>, point: Point, duration_ns: u64) -> Rule {
    let trace = step.trace();
    // One event for each operation, whether or not it had to wait.
    let counted: &[Kind] = match point {
        Point::Lock => &[Kind::LockAcquire],
        Point::Channel => &[Kind::ChanSent, Kind::ChanReceived, Kind::ChanClose],
        _ => &[Kind::CondWait, Kind::CondNotify, Kind::GroupAdd, Kind::VarRead, Kind::VarWrite],
    };
    let counter = |it: Event<'_>| (it.source(), it.test(), it.peer(), it.incarnation());
    let earlier = trace.events_of(counted).take_while(|event| event.id() < step.id());
    let earlier = earlier.filter(|event| event.src() == step.src() && counter(*event) == counter(step));
    Rule {
        at: step.src().map(str::to_owned),
        point,
        test: test_name(step),
        peer: step.peer().map(|peer| trace.peers().id(peer).to_string()),
        nth: Some(earlier.count() as u64 + 1),
        duration_ns,
        ..Rule::default()
    }
}

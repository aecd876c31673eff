//! Advises `#[track_caller]` if a finding cannot tell the uses of a Rust lock apart, because they all have one line.

use peerscope_format::vocabulary::Body;
use peerscope_trace::model::{Event, LockId};
use rustc_hash::FxHashMap;

use super::gaps::inferred::is_inferred;
use crate::describe::Words;
use crate::facts::Facts;
use crate::finding::{Finding, Outcome};
use crate::kinds::FixKind;

/// Adds the advice to the findings that need it.
pub(super) fn apply(facts: &Facts<'_>, outcome: &mut Outcome) {
    // A lock can have millions of holds, and thousands of findings.
    let mut has_one_line = FxHashMap::default();
    for finding in outcome.findings.iter_mut().filter(|finding| *finding.fix.kind() == FixKind::Other) {
        let Some((lock, line)) = repeated_line(facts, finding) else { continue };
        let mut lines = facts.holds().of_lock(lock).map(|hold| facts.trace().event(hold.acquire).src());
        if !*has_one_line.entry((lock, line)).or_insert_with(|| lines.all(|other| other == Some(line))) {
            continue;
        }
        let lock = Words(facts.trace()).lock(facts, lock, facts.trace().event(finding.key_event).peer());
        let separator = if finding.fix.is_empty() { "" } else { "; " };
        let advice = format!(
            "{line} takes every hold of {lock}; if it is in a helper, add `#[track_caller]` to see the callers"
        );
        finding.fix = format!("{}{separator}{advice}", finding.fix).into();
    }
}

/// A lock that several witnesses use, all at the same line.
fn repeated_line<'t>(facts: &Facts<'t>, finding: &Finding) -> Option<(LockId, &'t str)> {
    let uses = Vec::from_iter(finding.witnesses.iter().filter_map(|it| tracked_use(facts.trace().event(it.event))));
    uses.iter().copied().find(|(lock, line)| {
        let of_lock = || uses.iter().filter(|(other, _)| other == lock);
        of_lock().count() > 1 && of_lock().all(|(_, other)| other == line)
    })
}

/// The lock and the line of an acquisition or a wait, if that line is one that the attribute decides.
fn tracked_use(event: Event<'_>) -> Option<(LockId, &str)> {
    let lock = match event.body() {
        Body::LockAcquire(body) => body.lock,
        Body::LockWait(body) => body.lock,
        _ => None,
    }?;
    let (trace, line) = (event.trace(), event.src()?);
    let is_tracked = line.contains(".rs:") && !is_inferred(event) && !trace.source(event.source()).is_rewritten();
    if !is_tracked {
        return None;
    }
    Some((trace.lock_of(event, lock)?, line))
}

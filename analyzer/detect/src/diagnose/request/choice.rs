//! Picks the call that a failure is about.

use peerscope_format::vocabulary::Kind;
use rustc_hash::FxHashSet;

use super::Trouble;
use super::operations::Operation;
use crate::course::Symptom;
use crate::diagnose::failure::Failure;
use crate::diagnose::hang::{LONG_NS, elapsed};

/// A test that fails within this time of a return has checked its result.
const CHECK_NS: u64 = LONG_NS / 200;
/// A client is in a loop if it has made one call this often in a row, apart from a few others that also repeat.
const MIN_REPEATS: usize = 10;
const MAX_CALLS_IN_LOOP: usize = 4;

pub(super) fn failed<'t>(failure: &Failure<'_, 't>, all: &[Operation<'t>]) -> Option<(Trouble, Operation<'t>)> {
    let (facts, now) = (failure.facts, failure.event);
    let is_wait = matches!(failure.symptom, Symptom::Hang | Symptom::RemovedGroup);
    let checked = all.iter().filter(|operation| {
        let is_seen = |end| end == now.id() || facts.precedes(end, now.id());
        operation.end.is_some_and(|end| elapsed(end, now) <= CHECK_NS && is_seen(end.id()))
    });
    let checked = checked.max_by_key(|it| (it.call.task() == now.task(), it.end.map(|end| end.id())));
    if !is_wait && let Some(operation) = checked {
        return Some((Trouble::Result, operation.clone()));
    }
    let is_running = |it: &Operation<'_>| {
        it.call.task().is_none_or(|task| facts.trace().lifetime(task).end.is_none_or(|end| end > now.id()))
    };
    let open = all.iter().find(|it| it.end.is_none() && is_running(it) && elapsed(it.call, now) >= LONG_NS);
    if let Some(operation) = open {
        // Unless a call is declared, each of its requests is a call, and those may have returned.
        let is_repeated = !operation.is_declared && operation.last_answered().is_some();
        return Some((if is_repeated { Trouble::Repeated } else { Trouble::Unfinished }, operation.clone()));
    }
    if !is_wait {
        return None;
    }
    if let Some(operation) = repeated(failure, all) {
        return Some((Trouble::Repeated, operation));
    }
    // A run that is stopped from outside ends at an arbitrary event.
    let is_stopped = now.id().0 as usize + 1 == facts.trace().len() && now.kind() != Some(Kind::TestEnd);
    if is_stopped { None } else { checked.map(|operation| (Trouble::Slow, operation.clone())) }
}

/// Returns the call that the last active client keeps making, with the attempts of all its repeats. Of several in one
/// loop, it prefers one that fails, and then one that has a result.
fn repeated<'t>(failure: &Failure<'_, 't>, all: &[Operation<'t>]) -> Option<Operation<'t>> {
    let trace = failure.facts.trace();
    let (last, send) = all.iter().filter_map(|it| Some((it, it.attempts.last()?.send))).max_by_key(|it| it.1)?;
    let mut names = FxHashSet::default();
    let own = all.iter().rev().filter(|it| it.call.task() == last.call.task());
    let in_loop = Vec::from_iter(own.take_while(|it| !names.insert(&it.name) || names.len() <= MAX_CALLS_IN_LOOP));
    let merged = in_loop.iter().take(MAX_CALLS_IN_LOOP).filter_map(|latest| {
        let same = Vec::from_iter(in_loop.iter().rev().filter(|it| it.name == latest.name));
        let attempts = Vec::from_iter(same.iter().flat_map(|it| it.attempts.iter().cloned()));
        let count = if latest.is_declared { same.len() } else { attempts.len() };
        let end = same.iter().rev().find_map(|it| it.end);
        (count >= MIN_REPEATS).then(|| Operation { attempts, end, ..(*same[0]).clone() })
    });
    let has_result = |it: &Operation<'_>| it.end.is_some_and(|end| end.field::<&str>("result").is_some());
    let chosen = merged.max_by_key(|it| (!it.has_succeeded(), has_result(it), it.call.id()))?;
    let is_current = elapsed(trace.event(send), failure.event) <= elapsed(chosen.call, failure.event) / 2;
    is_current.then_some(chosen)
}

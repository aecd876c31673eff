//! Guesses which of a run's many preemptions has caused its failure.

use peerscope_format::vocabulary::Kind;

use crate::explore::fairness;
use crate::explore::plan::Fired;
use crate::model::Trace;

/// Returns the lines of the likeliest preemptions. The task that fails may have been late, so its latest ones are
/// suspects. Or it was early, so those that still hold another task are. The two kinds take turns.
pub(crate) fn near_failure(trace: &Trace, fired: &[Fired]) -> Vec<String> {
    let Some(failure) = trace.events_of(&[Kind::Log]).find(fairness::is_failure) else { return Vec::new() };
    let earlier = fired.iter().filter(|it| it.event < failure.id());
    let is_own = |it: &&Fired| trace.event(it.event).task() == failure.task();
    let is_pending = |it: &&Fired| trace.next_in_line(it.event).is_none_or(|next| next > failure.id());
    let own = lines(earlier.clone().rev().filter(is_own));
    let pending = lines(earlier.filter(|it| !is_own(it) && is_pending(it)));
    let turns = (0..own.len().max(pending.len())).flat_map(|index| [pending.get(index), own.get(index)]);
    distinct(turns.flatten().cloned())
}

fn lines<'f>(fired: impl Iterator<Item = &'f Fired>) -> Vec<String> {
    distinct(fired.filter_map(|it| it.exact.rule.at.clone()))
}

fn distinct(lines: impl Iterator<Item = String>) -> Vec<String> {
    let mut seen = std::collections::BTreeSet::new();
    lines.filter(|line| seen.insert(line.clone())).collect()
}

#[cfg(test)]
mod tests {
    use crate::explore::{plan, trace_of};

    #[test]
    fn the_suspects_hold_the_task_that_fails_or_last_until_it_does() {
        let preemption = |task: u32, line: u32| {
            format!(
                r#""kind":"fault","task":{task},"what":"preempt","before":"lock","rank":1,"rule":0,"nth":1,"src":"a.go:{line}""#
            )
        };
        let (step, failure) =
            (r#""kind":"lock.acquire","task":3,"lock":1"#, r#""kind":"log","task":1,"topic":"panic""#);
        let [first, pending, ended, last, later] =
            [(1, 1), (2, 2), (3, 3), (1, 4), (4, 5)].map(|(task, line)| preemption(task, line));
        let trace = trace_of(&[&first, &pending, &ended, step, &last, failure, &later]);
        assert_eq!(super::near_failure(&trace, &plan::fired(&trace)), ["a.go:2", "a.go:4", "a.go:1"]);
    }
}

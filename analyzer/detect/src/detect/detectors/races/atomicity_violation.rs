//! The `atomicity-violation` detector: reports a task that reads a variable in one critical section and writes it in a
//! later one, overwriting another task's change in between.
//!
//! Each recorded access has a version number, which shows what was read and what was overwritten. A trace does not show
//! whether the write was computed from the read. The finding is therefore confirmed only if the same source line
//! repeatedly writes the value that it read plus a constant.

use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, LineId, LockId, VariableId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::{finish, section};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::facts::state::versions::{self, accessed, value};
use crate::finding::{Class, Finding, Nature, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "atomicity-violation",
    summary: "a task writes a variable based on a read from an earlier critical section",
    explain: Explain {
        what_it_is: "\
A task reads a variable under a lock, releases the lock, then reacquires it and writes the variable without rereading \
it. Another task's write in between is lost. The finding is confirmed only if the recorded values show that the write \
is computed from the read.",
        why_it_matters: "\
A value can become stale as soon as the lock is released. Two withdrawals use the same balance, or a candidate becomes \
leader after it has stepped down.",
        example: "  task 1: lock; seen = balance (100); unlock                                       lock; balance = seen - 10; unlock
  task 2:                                      lock; balance = 50; unlock",
        how_to_fix: "\
Read, decide and write in one critical section. If the lock must be released in between, reread the variable after \
reacquiring it and continue only if it is unchanged.",
        trace: include_str!("examples/atomicity_violation.txt"),
    },
    needs: &[Need::Order, Need::Holds],
    judges_by: &[Kind::VarRead, Kind::VarWrite, Kind::LockAcquire, Kind::LockRelease],
    thresholds: &[],
    idle: |facts| {
        let all = [Kind::VarRead, Kind::VarWrite, Kind::LockAcquire].iter().all(|kind| gaps::written(facts, &[*kind]));
        (!all).then_some("no variable is read and written under a lock")
    },
    run,
};

/// A write by a task that had read the variable before others changed it, and not since.
struct Late {
    variable: VariableId,
    read: EventId,
    write: EventId,
    /// The number of the write that it replaced.
    replaced: u64,
    lock: LockId,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::unknown_versions(facts));
    let late = late_writes(facts);
    let replaced = versions::writes(facts, late.iter().map(|late| (late.variable, late.replaced)));
    let sums = if late.is_empty() { Sums::default() } else { Sums::of(facts) };
    let evaluate = |late: &Late| {
        let other = *replaced.get(&(late.variable, late.replaced))?;
        report(facts, late, other, sums.are_made(facts, late))
    };
    Outcome::new(late.iter().filter_map(evaluate).collect(), gaps)
}

/// For each task and variable: the last read, unless the task has written the variable since.
type Reads = FxHashMap<(LineId, VariableId), (u64, EventId)>;

/// All pairs of a read and the task's next write of the same variable.
fn pairs(facts: &Facts<'_>, mut take: impl FnMut(VariableId, (u64, EventId), (u64, EventId))) {
    let mut reads = Reads::default();
    for event in facts.trace().events_of(&[Kind::VarRead, Kind::VarWrite]) {
        let (Some(line), Some((variable, version))) = (event.line(), accessed(event)) else { continue };
        if event.kind() == Some(Kind::VarRead) {
            reads.insert((line, variable), (version, event.id()));
        } else if let Some(read) = reads.remove(&(line, variable)) {
            take(variable, read, (version, event.id()));
        }
    }
}

fn late_writes(facts: &Facts<'_>) -> Vec<Late> {
    let trace = facts.trace();
    let mut found = Vec::new();
    pairs(facts, |variable, (seen, read), (version, write)| {
        if version <= seen.saturating_add(1) || facts.losses().may_hide_own(trace.event(read), write) {
            return;
        }
        if let Some(lock) = released_between(facts, read, write) {
            found.push(Late { variable, read, write, replaced: version - 1, lock });
        }
    });
    found
}

/// The lock that was held at both accesses, but released between them.
fn released_between(facts: &Facts<'_>, read: EventId, write: EventId) -> Option<LockId> {
    let line = facts.trace().event(write).line()?;
    let before: Vec<_> = facts.holds().held_by_line_at(line, read).collect();
    let mut after = facts.holds().held_by_line_at(line, write);
    let again = after.find(|hold| before.iter().any(|before| before.lock == hold.lock))?;
    before.iter().all(|before| before.acquire != again.acquire).then_some(again.lock)
}

/// For each source line and variable: the difference between the value written and the value read before.
#[derive(Default)]
struct Sums<'t>(FxHashMap<(&'t str, VariableId), Sum>);

/// The first value that a line read, and what it added. `is_proved` is set once it has added to a different value too.
struct Sum {
    read: i128,
    added: i128,
    is_proved: bool,
}

impl<'t> Sums<'t> {
    fn of(facts: &Facts<'t>) -> Sums<'t> {
        let mut sums: FxHashMap<_, Sum> = FxHashMap::default();
        pairs(facts, |variable, (_, read), (_, write)| {
            let [read, write] = [read, write].map(|event| facts.trace().event(event));
            let (Some(src), Some(was), Some(is)) = (write.src(), number(read), number(write)) else { return };
            let sum = sums.entry((src, variable)).or_insert(Sum { read: was, added: is - was, is_proved: false });
            if sum.added != is - was {
                // A line that adds different amounts proves nothing.
                sum.added = 0;
            }
            sum.is_proved |= sum.read != was;
        });
        Sums(sums)
    }

    /// Whether the values show that the write was computed from the read.
    fn are_made(&self, facts: &Facts<'_>, late: &Late) -> bool {
        let sum = facts.trace().event(late.write).src().and_then(|src| self.0.get(&(src, late.variable)));
        sum.is_some_and(|sum| sum.is_proved && sum.added != 0)
    }
}

fn number(access: Event<'_>) -> Option<i128> {
    match value(access)? {
        Value::U64(number) => Some(number.into()),
        Value::I64(number) => Some(number.into()),
        _ => None,
    }
}

/// Builds the finding, unless the `other` write was not in fact lost.
fn report(facts: &Facts<'_>, late: &Late, other: EventId, is_made: bool) -> Option<Finding> {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let is_ordered = facts.order().before(late.read, other) && facts.order().before(other, late.write);
    let [was, now, new] = [late.read, other, late.write].map(|event| value(trace.event(event)));
    // No update is lost if the variable is back at the value that was read, or already has the value being written.
    let is_kept = now.is_some() && (now == was || now == new && !is_made);
    if !is_ordered || is_kept {
        return None;
    }
    let name = trace.tables().variables.name(late.variable);
    let (who, whose) = (words.author(late.write), words.author(other));
    let lock = words.lock(facts, late.lock, trace.event(late.write).peer());
    let (class, title) = if is_made {
        let title = format!(
            "{who} writes `{name}` based on a value read before it released {lock}: the change by {whose} is lost"
        );
        (Class::Happened, title)
    } else {
        let title = format!(
            "{who} writes `{name}` without rereading it after releasing {lock}, and {whose} changed it in between \
             (unconfirmed: the write may not depend on the read)"
        );
        (Class::Suspected, title)
    };
    let fix = match is_made {
        true => format!("reread `{name}` after reacquiring {lock}, or hold the lock from the read to the write"),
        false => String::new(),
    };
    let mut finding = Finding::new(class, Nature::Violation, late.write, title, fix);
    finding.witness(late.read, format!("{who} reads {} under {lock}", words.accessed(late.read)));
    finding.witness(other, words.changing(other));
    finding.witness(late.write, format!("{who} reacquires {lock} and writes {}", words.accessed(late.write)));
    finish(facts, &mut finding);
    finding.affects = section(facts, late.write).into_iter().collect();
    Some(finding)
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END_IN_TASK, check_ended_in_task};
    use crate::testing::verdict::check;

    /// Task 1 reads a balance of 100 under the lock, and task 2 changes it to 50. Task 1 then takes the lock again,
    /// runs `then`, and writes `written`.
    fn withdrawal(then: &str, written: &str, verdict: &str) {
        check_ended_in_task(&format!(
            r#"
            {{"ts":11,"task":1,"kind":"lock.acquire","lock":"bank","seq":4}}
            {{"ts":12,"task":1,"kind":"var.read","var":"balance","value":100,"version":3,"src":"bank.rs:2"}}
            {{"ts":13,"task":1,"kind":"lock.release","lock":"bank","seq":4}}
            {{"ts":14,"task":2,"kind":"lock.acquire","lock":"bank","seq":5}}
            {{"ts":15,"task":2,"kind":"var.write","var":"balance","value":50,"version":4,"src":"bank.rs:9"}}
            {{"ts":16,"task":2,"kind":"lock.release","lock":"bank","seq":5}}
            {{"ts":17,"task":1,"kind":"lock.acquire","lock":"bank","seq":6}}
            {then}
            {{"ts":19,"task":1,"kind":"var.write","var":"balance","value":{written},"version":5,"src":"bank.rs:5"}}
            {{"ts":20,"task":1,"kind":"lock.release","lock":"bank","seq":6}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_decision_from_before_the_lock_was_released() {
        withdrawal(
            "",
            "90",
            "info atomicity-violation: task 1 writes `balance` without rereading it after releasing lock `bank`, and task 2 changed it in between (unconfirmed: the write may not depend on the read)
              bank.rs:2 task 1 reads `balance` = 100 under lock `bank`
              bank.rs:9 task 2 writes `balance` = 50
              bank.rs:5 task 1 reacquires lock `bank` and writes `balance` = 90
             clean lost-update",
        );
    }

    #[test]
    fn a_line_that_always_adds_the_same_amount_confirms_the_finding() {
        // Task 1 has withdrawn 10 before, at the same line.
        let before = r#"
            {"ts":1,"task":1,"kind":"var.read","var":"balance","value":120,"version":1}
            {"ts":2,"task":1,"kind":"var.write","var":"balance","value":110,"version":2,"src":"bank.rs:5"}"#;
        let later = r#"
            {"ts":11,"task":1,"kind":"lock.acquire","lock":"bank","seq":4}
            {"ts":12,"task":1,"kind":"var.read","var":"balance","value":100,"version":3,"src":"bank.rs:2"}
            {"ts":13,"task":1,"kind":"lock.release","lock":"bank","seq":4}
            {"ts":14,"task":2,"kind":"lock.acquire","lock":"bank","seq":5}
            {"ts":15,"task":2,"kind":"var.write","var":"balance","value":90,"version":4,"src":"bank.rs:9"}
            {"ts":16,"task":2,"kind":"lock.release","lock":"bank","seq":5}
            {"ts":17,"task":1,"kind":"lock.acquire","lock":"bank","seq":6}
            {"ts":19,"task":1,"kind":"var.write","var":"balance","value":90,"version":5,"src":"bank.rs:5"}
            {"ts":20,"task":1,"kind":"lock.release","lock":"bank","seq":6}"#;
        let verdict = "
            error atomicity-violation: task 1 writes `balance` based on a value read before it released lock `bank`: the change by task 2 is lost
              bank.rs:2 task 1 reads `balance` = 100 under lock `bank`
              bank.rs:9 task 2 writes `balance` = 90
              bank.rs:5 task 1 reacquires lock `bank` and writes `balance` = 90";
        check(&format!("{before}{later}\n{END_IN_TASK}\n{verdict}"));
        // Without that evidence, writing the current value loses nothing.
        check(&format!("{later}\n{END_IN_TASK}\n\nclean atomicity-violation"));
    }

    #[test]
    fn reading_again_before_the_write_is_safe() {
        let again = r#"{"ts":18,"task":1,"kind":"var.read","var":"balance","value":50,"version":4}"#;
        withdrawal(again, "40", "clean atomicity-violation");
    }

    #[test]
    fn no_task_interleaves_within_one_hold() {
        check_ended_in_task(
            r#"
            {"ts":1,"task":1,"kind":"lock.acquire","lock":"bank","seq":1}
            {"ts":2,"task":1,"kind":"var.read","var":"balance","value":100,"version":3}
            {"ts":3,"task":1,"kind":"var.write","var":"balance","value":90,"version":4}
            {"ts":4,"task":1,"kind":"lock.release","lock":"bank","seq":1}
            {"ts":5,"task":2,"kind":"lock.acquire","lock":"bank","seq":2}
            {"ts":6,"task":2,"kind":"var.write","var":"balance","value":50,"version":5}
            {"ts":7,"task":2,"kind":"lock.release","lock":"bank","seq":2}
            {"ts":8,"task":1,"kind":"lock.acquire","lock":"bank","seq":3}
            {"ts":9,"task":1,"kind":"var.write","var":"balance","value":0,"version":6}

            clean atomicity-violation
            "#,
        );
    }

    #[test]
    fn missing_events_are_a_gap() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"lock.acquire","lock":"bank","seq":1}
            {"ts":2,"task":1,"kind":"var.read","var":"balance","version":3}
            {"ts":3,"task":1,"kind":"var.write","var":"balance","version":4}

            gap atomicity-violation: the trace is truncated; later events are unknown
            "#,
        );
        withdrawal(
            r#"{"ts":18,"task":1,"kind":"lost","events":1}"#,
            "90",
            "gap atomicity-violation: events of unknown peers were lost while recording",
        );
        check(&format!("{END_IN_TASK}\nidle atomicity-violation: no variable is read and written under a lock"));
    }
}

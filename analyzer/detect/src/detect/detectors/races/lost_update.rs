//! The `lost-update` detector: reports a read-modify-write that overwrites another task's update of the same variable.
//!
//! The evidence is version numbers: each write records its own, and each read records that of the write which it saw. A
//! write is assumed to be computed from a read if the task recorded nothing between the two.

use peerscope_format::value::Value;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, LineId, VariableId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::facts::state::versions::{self, accessed, value};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "lost-update",
    summary: "a read-modify-write overwrites another task's update",
    explain: Explain {
        what_it_is: "\
A task reads a variable and writes back a value computed from it, overwriting another task's write in between. A \
statement such as `votes += 1` is not atomic.",
        why_it_matters: "\
Updates disappear: a vote is not counted, or money goes missing. The result varies from run to run.",
        example: "  task 1: reads 5                writes 6
  task 2:          reads 5                 writes 6     // should be 7",
        how_to_fix: "\
Hold one lock from the read to the write in every task that updates the variable. For a counter, use an atomic \
`fetch_add`; a separate `load` and `store` still race.",
        trace: include_str!("examples/lost_update.txt"),
    },
    needs: &[Need::Order],
    judges_by: &[Kind::VarRead, Kind::VarWrite],
    thresholds: &[],
    idle: |facts| {
        let both = gaps::written(facts, &[Kind::VarRead]) && gaps::written(facts, &[Kind::VarWrite]);
        (!both).then_some("no variable is read and written")
    },
    run,
};

/// A write that was computed from an outdated value.
struct Stale {
    variable: VariableId,
    read: EventId,
    write: EventId,
    /// The version of the first write that the task had not seen.
    unknown: u64,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut gaps = missing_parts(facts);
    gaps.extend(gaps::unknown_versions(facts));
    let stale = stale_writes(facts);
    // The writes that the stale writers had not seen.
    let overwritten = versions::writes(facts, stale.iter().map(|stale| (stale.variable, stale.unknown)));
    let mut findings: Vec<Finding> = Vec::new();
    // One finding per combination of writing source lines, however often it occurs.
    let mut places: FxHashMap<_, usize> = FxHashMap::default();
    for stale in &stale {
        let Some(lost) = overwritten.get(&(stale.variable, stale.unknown)).copied() else { continue };
        if !is_lost(facts, stale, lost) {
            continue;
        }
        let lines = [lost, stale.write].map(|event| facts.trace().event(event).src());
        let place = *places.entry((stale.variable, lines)).or_insert(findings.len());
        match findings.get_mut(place) {
            Some(finding) => finding.count += 1,
            None => findings.push(report(facts, stale, lost)),
        }
    }
    Outcome::new(findings, gaps)
}

fn stale_writes(facts: &Facts<'_>) -> Vec<Stale> {
    let trace = facts.trace();
    // Each task's last read.
    let mut reads: FxHashMap<LineId, (VariableId, u64, EventId)> = FxHashMap::default();
    let mut found = Vec::new();
    for event in trace.events_of(&[Kind::VarRead, Kind::VarWrite]) {
        let (Some(line), Some((variable, version))) = (event.line(), accessed(event)) else { continue };
        if event.kind() == Some(Kind::VarRead) {
            reads.insert(line, (variable, version, event.id()));
        } else if let Some((of, seen, read)) = reads.remove(&line)
            && of == variable
            && version > seen.saturating_add(1)
            && trace.next_in_line(read) == Some(event.id())
        {
            found.push(Stale { variable, read, write: event.id(), unknown: seen + 1 });
        }
    }
    found
}

/// Whether the overwritten update is really lost. Setting a flag that is already set loses nothing. Two increments from
/// the same number write the same value too, but one of them is lost.
fn is_lost(facts: &Facts<'_>, stale: &Stale, lost: EventId) -> bool {
    let [lost, write] = [lost, stale.write].map(|event| facts.trace().event(event));
    let is_number = |value: &Value| matches!(value, Value::U64(_) | Value::I64(_) | Value::F64(_));
    match (value(lost), value(write)) {
        _ if lost.line() == write.line() => false,
        (Some(one), Some(other)) if one == other => is_number(&one) && read_before(lost).is_some(),
        (Some(_), Some(_)) => true,
        // Without recorded values, the two writes may be equal. Report only if the other one was a read-modify-write
        // too.
        _ => read_before(lost).is_some(),
    }
}

/// The read from which the write was computed, if there is one.
fn read_before(write: Event<'_>) -> Option<EventId> {
    let before = write.trace().previous_in_line(write.id())?;
    let read = write.trace().event(before);
    let is_of_same = read.kind() == Some(Kind::VarRead) && accessed(read)?.0 == accessed(write)?.0;
    is_of_same.then_some(before)
}

fn report(facts: &Facts<'_>, stale: &Stale, lost: EventId) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let name = trace.tables().variables.name(stale.variable);
    let (who, whose) = (words.author(stale.write), words.author(lost));
    let title = format!("{who} overwrites `{name}` based on a stale read: the update by {whose} is lost");
    let fix = format!("hold one lock from the read of `{name}` to the write, in all tasks that change it");
    let mut finding = Finding::new(Class::Happened, Nature::Violation, stale.write, title, fix);
    if let Some(read) = read_before(trace.event(lost)) {
        finding.witness(read, format!("{whose} reads {}", words.accessed(read)));
    }
    finding.witness(stale.read, format!("{who} reads {}", words.accessed(stale.read)));
    finding.witness(lost, format!("{whose} writes {}", words.accessed(lost)));
    finding.witness(stale.write, format!("{who} writes {}, overwriting that update", words.accessed(stale.write)));
    finish(facts, &mut finding);
    finding.affected_by = vec![(Object::Variable(stale.variable), stale.write)];
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END_IN_TASK, check_ended_in_task};
    use crate::testing::verdict::check;

    /// Two tasks read a variable and then write `one` and `other`. Task 2 runs `first` before its read.
    fn both_write(first: &str, [one, other]: [&str; 2], seen: u32, verdict: &str) {
        check_ended_in_task(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"var.read","var":"votes","value":5,"version":7,"src":"main.rs:1"}}
            {{"ts":2,"task":1,"kind":"var.write","var":"votes","value":{one},"version":8,"src":"main.rs:1"}}
            {first}
            {{"ts":4,"task":2,"kind":"var.read","var":"votes","value":5,"version":{seen},"src":"main.rs:2"}}
            {{"ts":5,"task":2,"kind":"var.write","var":"votes","value":{other},"version":9,"src":"main.rs:2"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn two_tasks_increment_the_same_value() {
        both_write(
            "",
            ["6", "6"],
            7,
            "error lost-update: task 2 overwrites `votes` based on a stale read: the update by task 1 is lost
              main.rs:1 task 1 reads `votes` = 5
              main.rs:1 task 1 writes `votes` = 6
              main.rs:2 task 2 reads `votes` = 5
              main.rs:2 task 2 writes `votes` = 6, overwriting that update
              because of data-race",
        );
    }

    #[test]
    fn a_task_that_saw_the_other_write_loses_nothing() {
        both_write("", ["6", "7"], 8, "clean lost-update");
        // Setting a flag that is already set loses nothing either.
        both_write("", ["true", "true"], 7, "clean lost-update");
    }

    #[test]
    fn a_write_not_computed_from_the_read_is_not_reported() {
        check_ended_in_task(
            r#"
            {"ts":1,"task":1,"kind":"var.read","var":"x","value":5,"version":1}
            {"ts":2,"task":2,"kind":"var.write","var":"x","value":6,"version":2}
            {"ts":3,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}
            {"ts":4,"task":1,"kind":"var.write","var":"x","value":0,"version":3}

            clean lost-update
            "#,
        );
    }

    #[test]
    fn unrecorded_data_is_a_gap() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"var.read","var":"x","version":1}
            {"ts":2,"task":1,"kind":"var.write","var":"x","version":2}

            gap lost-update: the trace is truncated; later events are unknown
            "#,
        );
        // Cases in which another task writes in between, may have done so, or cannot.
        let update = |src: &str, between: &str, verdict: &str| {
            check_ended_in_task(&format!(
                r#"
                {{"ts":1,"task":2,"kind":"var.write","var":"x","value":1,"atomic":"relaxed"}}
                {{"ts":3,"task":1,"kind":"var.read","var":"x","value":1,"atomic":"relaxed","src":"main.rs:1"}}
                {between}
                {{"ts":5,"task":1,"kind":"var.write","var":"x","value":2,"atomic":"relaxed","src":"{src}"}}

                {verdict}
                "#
            ));
        };
        let gap = "gap lost-update: the trace does not record which write each read observed";
        update("main.rs:2", "", gap);
        // An atomic `fetch_add` loses nothing.
        update("main.rs:1", "", "clean lost-update");
        update("main.rs:1", r#"{"ts":4,"task":1,"kind":"log","topic":"x"}"#, gap);
    }

    #[test]
    fn no_count_is_needed_if_no_write_can_interleave() {
        check_ended_in_task(
            r#"
            {"ts":1,"task":2,"kind":"lock.acquire","lock":"mu","seq":1}
            {"ts":2,"task":2,"kind":"var.write","var":"x","value":1}
            {"ts":3,"task":2,"kind":"lock.release","lock":"mu","seq":1}
            {"ts":4,"task":1,"kind":"lock.acquire","lock":"mu","seq":2}
            {"ts":5,"task":1,"kind":"var.read","var":"x","value":1}
            {"ts":6,"task":1,"kind":"var.write","var":"x","value":2}

            clean lost-update
            "#,
        );
    }

    #[test]
    fn without_tracked_variables_there_is_nothing_to_check() {
        check(&format!("{END_IN_TASK}\nidle lost-update: no variable is read and written"));
    }
}

//! The `wait-group-add-after-wait` detector: reports an `add` to an empty wait group that races with the group's
//! `wait`, so the wait can return too early.
//!
//! The evidence is that no happens-before relation orders the two. Usually the spawned task calls `add` itself.

use peerscope_format::vocabulary::{Kind, Waiting};
use peerscope_trace::model::{EventId, GroupId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps;
use crate::detect::gaps::missing_parts;
use crate::facts::Facts;
use crate::facts::sync::groups::{Change, Group};
use crate::finding::{Class, Finding, Nature, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "wait-group-add-after-wait",
    summary: "a wait group's `add` races with its `wait`",
    explain: Explain {
        what_it_is: "\
`wait` returns whenever the counter is zero, including before the first `add`. Here an `add` to an empty group is not \
ordered before the wait, usually because the spawned task calls it. An `add` that is ordered after the wait, to reuse \
the group, is not reported.",
        why_it_matters: "\
Depending on scheduling, the program continues with missing results or exits before its tasks finish.",
        example: "  for peer in peers {
      spawn: group.add(1); call(peer); group.done();     // may run after the wait
  }
  group.wait();                                          // counter is 0: returns at once",
        how_to_fix: "\
Call `add` in the parent before spawning the task, so that it happens before the wait. If work can arrive during a \
shutdown, refuse it first: check a flag and call `add` under the lock under which the shutdown sets that flag.",
        trace: include_str!("examples/wait_group_add_after_wait.txt"),
    },
    needs: &[Need::Order],
    judges_by: &[Kind::GroupAdd, Kind::GroupWait, Kind::GroupPass, Kind::TaskSpawn, Kind::TaskBegin],
    thresholds: &[],
    idle: gaps::no_wait_groups,
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let groups = facts.wait_groups();
    // Barriers and latches start with a count, and the task that empties them refills them.
    let counted = groups.iter().filter(|(_, group)| group.initial.is_none_or(|initial| initial == 0));
    let findings = counted.filter_map(|(id, group)| evaluate(facts, *id, group));
    Outcome::new(findings.collect(), missing_parts(facts))
}

/// An `add` to an empty group, and a completed wait that is not ordered after it.
struct Unordered {
    add: Change,
    pass: EventId,
    /// Whether the wait did return before the `add` in this run.
    too_late: bool,
}

fn evaluate(facts: &Facts<'_>, id: GroupId, group: &Group) -> Option<Finding> {
    let to_empty = group.changes.iter().filter(|change| change.by > 0 && change.now == Some(change.by));
    // A task that empties a group and refills it at once is the last to reach a barrier whose creation was not
    // recorded.
    let trace = facts.trace();
    let refills = |add: &Change| {
        let before = trace.previous_step(add.event).map(|before| trace.event(before).kind());
        group.initial.is_none() && before == Some(Some(Kind::GroupDone))
    };
    let to_empty = to_empty.filter(|add| !refills(add));
    let mut earliest = FxHashMap::default();
    let mut unordered: Vec<_> = to_empty.rev().filter_map(|add| unordered(facts, group, add, &mut earliest)).collect();
    unordered.reverse();
    let worst = unordered.iter().find(|unordered| unordered.too_late).or(unordered.first())?;
    let words = Words(trace);
    let (waits, adds) = (words.author(worst.pass), words.author(worst.add.event));
    let name = trace.shown_name(id);
    let (class, title) = if worst.too_late {
        let title = format!("{waits} does not wait for {adds}, which adds to group `{name}` too late");
        (Class::Happened, title)
    } else {
        let title = format!(
            "{waits} can finish waiting for group `{name}` before {adds} adds to it, although it did not in this run"
        );
        (Class::Predicted, title)
    };
    let fix = match is_added_by_child(facts, worst) {
        true => format!("call `add` in {waits}, before it spawns {adds}"),
        false => String::new(),
    };
    let mut finding = Finding::new(class, Nature::Violation, worst.add.event, title, fix);
    let passes = if worst.too_late { ", whose counter is 0" } else { "" };
    finding.witness(worst.pass, format!("{waits} finishes waiting for group `{name}`{passes}"));
    finding.witness(worst.add.event, format!("{adds} adds {} to group `{name}`, which is empty", worst.add.by));
    finish(facts, &mut finding);
    finding.count = unordered.iter().filter(|unordered| unordered.too_late == worst.too_late).count();
    Some(finding)
}

/// Whether a child of the waiting task adds for itself, and not for a task that it spawns in turn.
fn is_added_by_child(facts: &Facts<'_>, Unordered { add, pass, .. }: &Unordered) -> bool {
    let trace = facts.trace();
    let parent = trace.event(add.event).task().and_then(|task| trace.lifetime(task).parent);
    let spawns = trace.next_step(add.event).is_some_and(|next| trace.event(next).kind() == Some(Kind::TaskSpawn));
    parent.is_some() && parent == trace.event(*pass).task() && !spawns
}

/// Only waits near the `add` in the trace are compared with it. More distant ones are ordered with those, or belong to
/// another use of the group.
const NEIGHBOURS: usize = 4;

/// `earliest` has the earliest add that is known to precede each wait. A wait at shutdown is far from most adds, so it
/// is cheaper to compare an add with the next one.
fn unordered(
    facts: &Facts<'_>,
    group: &Group,
    add: &Change,
    earliest: &mut FxHashMap<EventId, EventId>,
) -> Option<Unordered> {
    let order = facts.order();
    let next = group.passes.partition_point(|(pass, _)| *pass < add.event);
    let near = &group.passes[next.saturating_sub(NEIGHBOURS)..group.passes.len().min(next + NEIGHBOURS)];
    // The end of the previous round, if it happens before the `add`.
    let known = near.iter().rfind(|(pass, _)| order.before(*pass, add.event)).map(|(pass, _)| *pass);
    near.iter().find_map(|&(pass, seen)| {
        let call = call(facts, pass);
        let is_later_round = known.is_none_or(|known| known == call || order.before(known, call));
        if order.before(pass, add.event) || add.event == call || !is_later_round {
            return None;
        }
        if earliest.get(&call).is_some_and(|next| order.before(add.event, *next)) || order.before(add.event, call) {
            earliest.insert(call, add.event);
            return None;
        }
        // What orders them may be among the events that are missing.
        if facts.losses().may_hide(facts.trace().event(call.min(add.event)), pass.max(add.event)) {
            return None;
        }
        let too_late = match (seen, add.seq) {
            (Some(seen), Some(seq)) => seen < seq,
            _ => pass < add.event && facts.trace().source(facts.trace().event(pass).source()).header.one_writer,
        };
        Some(Unordered { add: *add, pass, too_late })
    })
}

/// The start of the wait that ended with `pass`. That is its `group.wait`, or the task's previous event if it did not
/// block. The scheduling events of an async task are skipped.
fn call(facts: &Facts<'_>, pass: EventId) -> EventId {
    /// The maximum number of scheduling events skipped.
    const FARTHEST: usize = 64;
    let trace = facts.trace();
    let Some(line) = trace.event(pass).line() else { return pass };
    let before = trace.line_events(line).before(pass);
    let is_progress = |event: &EventId| trace.event(*event).kind().is_none_or(|kind| kind.waiting() != Waiting::Keeps);
    before.iter().rev().take(FARTHEST).find(is_progress).or(before.last()).unwrap_or(pass)
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    #[test]
    fn an_unordered_add_is_reported_even_if_it_came_in_time() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"task.spawn","child":2}
            {"ts":2,"task":2,"kind":"task.begin"}
            {"ts":3,"task":2,"kind":"group.add","group":"g","n":1,"now":1,"seq":1,"src":"main.rs:4"}
            {"ts":4,"task":1,"kind":"group.wait","group":"g","now":1,"src":"main.rs:9"}
            {"ts":5,"task":2,"kind":"group.done","group":"g","now":0,"seq":2}
            {"ts":6,"task":1,"kind":"group.pass","group":"g","seq":2,"src":"main.rs:9"}
            {"ts":99,"task":1,"kind":"process.end","how":"exit 0"}

            warning wait-group-add-after-wait: task 1 can finish waiting for group `g` before task 2 adds to it, although it did not in this run
              main.rs:4 task 2 adds 1 to group `g`, which is empty
              main.rs:9 task 1 finishes waiting for group `g`
            "#,
        );
    }

    #[test]
    fn adding_before_the_spawn_is_right_in_every_round() {
        let round = |seq: u32, child: u32| {
            format!(
                r#"
                {{"ts":1,"task":1,"kind":"group.add","group":"g","n":1,"now":1,"seq":{}}}
                {{"ts":1,"task":1,"kind":"task.spawn","child":{child}}}
                {{"ts":1,"task":{child},"kind":"task.begin"}}
                {{"ts":1,"task":1,"kind":"group.wait","group":"g","now":1}}
                {{"ts":1,"task":{child},"kind":"group.add","group":"g","n":1,"now":2,"seq":{}}}
                {{"ts":1,"task":{child},"kind":"group.done","group":"g","n":2,"now":0,"seq":{}}}
                {{"ts":1,"task":1,"kind":"group.pass","group":"g","seq":{}}}"#,
                seq + 1,
                seq + 2,
                seq + 3,
                seq + 3
            )
        };
        let end = r#"{"ts":99,"task":1,"kind":"process.end","how":"exit 0"}"#;
        check(&format!("{}{}\n{end}\n\nclean wait-group-add-after-wait", round(0, 2), round(3, 3)));
    }

    #[test]
    fn the_next_round_may_begin_before_all_have_left_the_last() {
        // Task 3 waits for the first round as well, and is slow to wake; task 1 begins the second.
        check(
            r#"
            {"ts":1,"task":1,"kind":"group.add","group":"g","n":1,"now":1,"seq":1}
            {"ts":2,"task":1,"kind":"task.spawn","child":2}
            {"ts":2,"task":1,"kind":"task.spawn","child":3}
            {"ts":3,"task":3,"kind":"task.begin"}
            {"ts":4,"task":3,"kind":"group.wait","group":"g","now":1}
            {"ts":4,"task":1,"kind":"group.wait","group":"g","now":1}
            {"ts":5,"task":2,"kind":"group.done","group":"g","now":0,"seq":2}
            {"ts":6,"task":1,"kind":"group.pass","group":"g","seq":2}
            {"ts":7,"task":1,"kind":"group.add","group":"g","n":1,"now":1,"seq":3}
            {"ts":8,"task":3,"kind":"group.pass","group":"g","seq":3}
            {"ts":99,"task":1,"kind":"process.end","how":"exit 0"}

            clean wait-group-add-after-wait
            "#,
        );
    }

    #[test]
    fn a_barrier_fills_itself_again() {
        let barrier = r#"
            {"ts":2,"task":1,"kind":"group.done","group":"b","now":1,"seq":1}
            {"ts":3,"task":1,"kind":"group.wait","group":"b","now":1}
            {"ts":4,"task":2,"kind":"group.done","group":"b","now":0,"seq":2}
            {"ts":5,"task":2,"kind":"group.add","group":"b","n":2,"now":2,"seq":3}
            {"ts":6,"task":1,"kind":"group.pass","group":"b","seq":2}
            {"ts":7,"task":2,"kind":"group.pass","group":"b","seq":2}
            {"ts":99,"task":1,"kind":"process.end","how":"exit 0"}

            clean wait-group-add-after-wait
            "#;
        // Recording may have started after the barrier was created.
        for made in [r#"{"ts":1,"task":1,"kind":"group.new","group":"b","n":2}"#, ""] {
            check(&format!("{made}{barrier}"));
        }
    }

    #[test]
    fn a_truncated_trace_is_not_clean() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"group.add","group":"g","n":1,"now":1,"seq":1}
            {"ts":2,"task":1,"kind":"group.wait","group":"g","now":1}

            gap wait-group-add-after-wait: the trace is truncated; later events are unknown
            "#,
        );
    }

    #[test]
    fn an_async_task_is_scheduled_between_its_wait_and_its_pass() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"task.spawn","child":2}
            {"ts":2,"task":2,"kind":"task.begin"}
            {"ts":3,"task":2,"kind":"group.add","group":"g","n":1,"now":1,"seq":1,"src":"main.rs:4"}
            {"ts":4,"task":1,"kind":"group.wait","group":"g","now":1,"src":"main.rs:9"}
            {"ts":4,"task":1,"kind":"task.pend"}
            {"ts":5,"task":2,"kind":"group.done","group":"g","now":0,"seq":2}
            {"ts":5,"task":1,"kind":"task.wake","by":2}
            {"ts":6,"task":1,"kind":"task.poll","by":7,"seq":2}
            {"ts":6,"task":1,"kind":"group.pass","group":"g","seq":2,"src":"main.rs:9"}
            {"ts":99,"task":1,"kind":"process.end","how":"exit 0"}

            warning wait-group-add-after-wait: task 1 can finish waiting for group `g` before task 2 adds to it, although it did not in this run
              main.rs:4 task 2 adds 1 to group `g`, which is empty
              main.rs:9 task 1 finishes waiting for group `g`
            "#,
        );
    }
}

//! The `wait-group-never-done` detector: reports a task that is blocked on a wait group whose counter can never reach
//! zero.
//!
//! The evidence is a global deadlock, in which every recorded task that could call `done` is blocked or has ended.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{EventId, GroupId, TaskId};
use peerscope_trace::text::enumerate;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::detect::chains::{class_if_hung, finish, is_idle, kept_from_others, missed, shows_all};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps;
use crate::detect::gaps::missing_parts;
use crate::detect::overdue;
use crate::facts::sync::groups::{Change, Group};
use crate::facts::{Facts, Root, Wait, WaitOn};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "wait-group-never-done",
    summary: "a task waits for a wait group whose counter never reaches zero",
    explain: Explain {
        what_it_is: "\
A task waits for a wait group whose remaining members are blocked or have ended without calling `done`. The finding is \
unconfirmed if the trace may not include all tasks.",
        why_it_matters: "\
The task is blocked forever and never releases its locks, even if all the work has finished.",
        example: "  group.add(1);
  spawn: if let Err(error) = work() { return; }      // skips `done`
         group.done();",
        how_to_fix: "\
Call `done` on every exit path, including panics, with `defer group.Done()` in Go or a drop guard in Rust. Match the \
count passed to `add` to the number of tasks. If a member is blocked, find out why first.",
        trace: include_str!("examples/wait_group_never_done.txt"),
    },
    needs: &[Need::WaitGraph, Need::Holds],
    judges_by: &[Kind::GroupAdd, Kind::GroupDone, Kind::GroupWait, Kind::GroupPass, Kind::TaskEnd],
    thresholds: &[],
    idle: gaps::no_wait_groups,
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let of_group = |wait: &Wait| matches!(wait.on, WaitOn::Group(_));
    let is_stuck = |wait: &Wait| {
        let stuck = facts.wait_graph().of(wait.task);
        stuck.is_some_and(|stuck| stuck.root == Root::Standstill && stuck.wait.begin == wait.begin)
            && !is_idle(facts, wait.task)
    };
    let waits: Vec<Wait> = facts.waits().unfinished().filter(of_group).filter(is_stuck).collect();
    let groups = if waits.is_empty() { &Default::default() } else { facts.wait_groups() };
    let kept = kept_from_others(facts);
    let in_cycles: FxHashSet<_> = facts.wait_graph().causes().knots.iter().flatten().map(|wait| wait.task).collect();
    let mut missing: FxHashMap<GroupId, Missing> = FxHashMap::default();
    let findings = waits.iter().filter_map(|wait| match wait.on {
        WaitOn::Group(group) => {
            let of_group = groups.get(&group)?;
            let missing = missing.entry(group).or_insert_with(|| Missing::of(facts, of_group));
            let mut finding = report(facts, wait, missing);
            overdue::add_rest_of_chain(facts, wait, &mut finding);
            let mut affected_by = missed(facts, &kept, wait);
            affected_by.extend(in_cycles.contains(&wait.task).then_some((Object::Task(wait.task), wait.begin)));
            Some(Finding { affected_by, ..finding })
        }
        _ => None,
    });
    Outcome::new(findings.collect(), missing_parts(facts))
}

/// The members that a group still waits for. This is the same for all its waiters.
struct Missing {
    /// The number of missing members, if known.
    count: Option<i64>,
    last_add: Option<Change>,
    ended: Vec<(TaskId, EventId)>,
}

impl Missing {
    fn of(facts: &Facts<'_>, group: &Group) -> Missing {
        let last = group.changes.iter().max_by_key(|change| (change.seq, change.event));
        Missing {
            count: last.and_then(|change| change.now),
            last_add: group.changes.iter().rfind(|change| change.by > 0).copied(),
            ended: ended_without_done(facts, group),
        }
    }
}

fn report(facts: &Facts<'_>, wait: &Wait, missing: &Missing) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let stuck = facts.wait_graph().of(wait.task);
    let Missing { count, last_add, ended } = missing;
    let missing = match *count {
        Some(1) => "whose counter is still 1".to_owned(),
        Some(missing) if missing > 1 => format!("whose counter is still {missing}"),
        _ => "which has not finished".to_owned(),
    };
    let name = match wait.on {
        WaitOn::Group(group) => trace.shown_name(group),
        _ => Default::default(),
    };
    let sure = stuck.is_some_and(|stuck| shows_all(facts, stuck));
    let left = if sure { "no task can finish it" } else { "no task in the trace can finish it" };
    let title = format!("{} waits for group `{name}`, {missing}, and {left}", words.author(wait.begin));
    let fix = if ended.is_empty() {
        String::new()
    } else {
        let tasks: Vec<_> = ended.iter().map(|(task, _)| words.task(*task)).collect();
        format!("call `done` on every exit path of {}", enumerate(&tasks))
    };
    let class = stuck.map_or(Class::Suspected, |stuck| class_if_hung(facts, stuck));
    let mut finding = Finding::new(class, Nature::Violation, wait.begin, title, fix);
    if let Some(add) = last_add {
        finding.witness(add.event, format!("{} adds {} to group `{name}`", words.author(add.event), add.by));
    }
    for (_, end) in ended {
        finding.witness(*end, format!("{} ends without calling `done`", words.author(*end)));
    }
    finding.witness(wait.begin, words.waiting(facts, wait));
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(wait.task)];
    finding
}

/// The first few tasks that were spawned right after an `add` and ended without calling `done`.
fn ended_without_done(facts: &Facts<'_>, group: &Group) -> Vec<(TaskId, EventId)> {
    const MOST: usize = 3;
    let trace = facts.trace();
    let done = group.changes.iter().filter(|change| change.by < 0);
    let done: FxHashSet<_> = done.filter_map(|change| trace.event(change.event).task()).collect();
    let spawned = group.changes.iter().filter(|change| change.by > 0).filter_map(|add| {
        let spawn = trace.event(trace.next_step(add.event)?);
        let Body::TaskSpawn(body) = spawn.body() else { return None };
        trace.task_of(spawn, body.child?)
    });
    let ended = spawned.filter(|task| !done.contains(task)).filter_map(|task| Some((task, trace.lifetime(task).end?)));
    ended.take(MOST).collect()
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    fn jsonl(header: &str, end_of_worker: &str, verdict: &str) {
        check(&format!(
            r#"
            {{"peerscope":1,"unit":"ns"{header}}}
            {{"ts":1,"task":1,"kind":"group.new","group":1,"name":"work","n":0}}
            {{"ts":2,"task":1,"kind":"group.add","group":1,"n":1,"now":1,"seq":1,"src":"main.rs:2"}}
            {{"ts":3,"task":1,"kind":"task.spawn","child":2}}
            {{"ts":4,"task":2,"kind":"task.begin"}}
            {{"ts":5,"task":1,"kind":"group.wait","group":1,"now":1,"src":"main.rs:9"}}
            {end_of_worker}

            {verdict}
            "#
        ));
    }

    const GAP: &str = "gap wait-group-never-done: the trace is truncated; later events are unknown";

    #[test]
    fn a_worker_that_ends_early_is_never_done() {
        let ends = r#"{"ts":6,"task":2,"kind":"task.end","how":"ok","src":"main.rs:5"}"#;
        jsonl(
            r#","meta":{"tasks":"all"}"#,
            ends,
            &format!(
                "error wait-group-never-done: task 1 waits for group `work`, whose counter is still 1, and no task can finish it
                  main.rs:2 task 1 adds 1 to group `work`
                  main.rs:9 task 1 waits for group `work` to finish
                  main.rs:5 task 2 ends without calling `done`
                error stuck-task: task 1 waits for group `work` to finish, and no task can end the wait
                  main.rs:9 task 1 waits for group `work` to finish
                  because of wait-group-never-done
                gap stuck-task: the trace is truncated; later events are unknown
                {GAP}"
            ),
        );
        jsonl(
            "",
            ends,
            &format!(
                "error wait-group-never-done: task 1 waits for group `work`, whose counter is still 1, and no task in the trace can finish it
                  main.rs:2 task 1 adds 1 to group `work`
                  main.rs:9 task 1 waits for group `work` to finish
                  main.rs:5 task 2 ends without calling `done`
                {GAP}"
            ),
        );
    }

    #[test]
    fn a_running_worker_may_still_call_done() {
        jsonl(r#","meta":{"tasks":"all"}"#, r#"{"ts":6,"task":2,"kind":"log","msg":"works"}"#, GAP);
    }

    #[test]
    fn a_task_that_was_waited_for_is_done() {
        let done = r#"
            {"ts":6,"task":2,"kind":"group.done","group":1,"now":0,"seq":2}
            {"ts":7,"task":1,"kind":"group.pass","group":1,"seq":2}
            {"ts":99,"task":1,"kind":"process.end","how":"exit 0"}"#;
        jsonl("", done, "clean wait-group-never-done");
    }
}

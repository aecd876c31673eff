//! Property tests of deadlock and data race detection, on random concurrent programs under random schedules.
//!
//! An interpreter runs each program and writes its trace. The interpreter knows which tasks are really blocked, and the
//! detectors must report exactly those. Races are compared with a check of every pair of accesses.

use std::collections::BTreeSet;

use peerscope_format::vocabulary::Body;
use peerscope_trace::model::{Event, TaskId, Trace};
use peerscope_trace::order::Order;
use peerscope_trace::read::{Problem, ProblemKind};
use proptest::prelude::*;

use crate::detect::Verdict;
use crate::facts::Facts;
use crate::finding::{Class, Nature, Object};
use crate::test_support::fixture::detect_all;
use crate::test_support::program::{cases, programs, run_scheduled, schedules};
use crate::testing::trace_from_jsonl;

/// The tasks that the detectors report as blocked forever.
fn stuck(trace: &Trace, verdict: &Verdict) -> BTreeSet<String> {
    let findings = verdict.findings.iter().map(|linked| &linked.finding);
    let certain = findings.filter(|finding| (finding.class, finding.nature) == (Class::Happened, Nature::Violation));
    let tasks = certain.flat_map(|finding| &finding.affects).filter_map(|object| match object {
        Object::Task(task) => Some(trace.tasks().id(*task).to_string()),
        _ => None,
    });
    tasks.collect()
}

/// The problem that the trace reader reports for a program that was killed.
fn cut() -> Problem {
    Problem { source: None, kind: ProblemKind::CutOff, offset: None, detail: "killed".into() }
}

/// The edges of all wait chains and cycles, as pairs of a waiting task and the task that it waits for.
fn chains(trace: &Trace, problems: &[Problem]) -> Vec<(usize, usize)> {
    let number = |task: TaskId| trace.tasks().id(task).to_string().parse().expect("the machine numbers its tasks");
    let facts = Facts::new(trace, problems);
    let graph = facts.wait_graph();
    let steps = graph.cycles().iter().flat_map(|cycle| &cycle.steps).map(|step| (step.wait, Some(step.blocker)));
    let links = steps.chain(graph.stuck().iter().map(|stuck| (stuck.wait, stuck.via)));
    links.filter_map(|(wait, blocker)| Some((number(wait.task), number(blocker?.task()?)))).collect()
}

/// The variables with two concurrent accesses, at least one of them a write. Compares every pair.
fn racing(trace: &Trace) -> BTreeSet<Object> {
    let order = Order::new(trace);
    let access = |event: Event<'_>| {
        let (id, writes) = match event.body() {
            Body::VarRead(body) => (body.var?, false),
            Body::VarWrite(body) => (body.var?, true),
            _ => return None,
        };
        Some((event.id(), trace.tables().variables.get(event.source(), id)?, writes))
    };
    let accesses: Vec<_> = trace.events().filter_map(access).collect();
    let pairs = accesses.iter().flat_map(|one| accesses.iter().map(move |other| (one, other)));
    let race =
        pairs.filter(|((a, variable, writes), (b, other, _))| variable == other && *writes && order.concurrent(*a, *b));
    race.map(|((_, variable, _), _)| Object::Variable(*variable)).collect()
}

/// The detectors for tasks that end uncleanly, which the tasks of random programs never do.
const DISORDER: [&str; 4] = ["lock-never-released", "task-outlives-kill", "task-panicked", "unanswered-rpc"];

proptest! {
    #![proptest_config(cases(1000))]

    #[test]
    fn exactly_the_stuck_tasks_are_named(program in programs(), schedule in schedules()) {
        let run = run_scheduled(&program, &schedule);
        let blocked: BTreeSet<String> = run.blocked.iter().map(usize::to_string).collect();
        if blocked.is_empty() {
            let end = r#"{"ts":999999,"kind":"process.end","how":"exit 0"}"#;
            let trace = trace_from_jsonl(&format!("{}{end}", run.jsonl));
            let verdict = detect_all(&trace, &[]);
            prop_assert_eq!(stuck(&trace, &verdict), blocked, "{}", run.jsonl);
            let disorder = verdict.findings.iter().find(|linked| DISORDER.contains(&linked.detector));
            prop_assert!(disorder.is_none(), "{:#?}\n{}", disorder, run.jsonl);
        } else {
            // The program hangs until it is killed.
            let trace = trace_from_jsonl(&run.jsonl);
            let verdict = detect_all(&trace, &[cut()]);
            prop_assert_eq!(stuck(&trace, &verdict), blocked, "{}", run.jsonl);
            for (waits, needed) in chains(&trace, &[cut()]) {
                prop_assert!(run.needs.contains(&(waits, needed)), "{} does not wait for {}: {}", waits, needed, run.jsonl);
            }
        }
    }

    #[test]
    fn a_variable_races_if_any_two_of_its_accesses_do(program in programs(), schedule in schedules()) {
        let run = run_scheduled(&program, &schedule);
        let trace = trace_from_jsonl(&run.jsonl);
        let races = detect_all(&trace, &[cut()]).findings.into_iter().filter(|linked| linked.detector == "data-race");
        let found: BTreeSet<Object> = races.flat_map(|linked| linked.finding.affects.clone()).collect();
        prop_assert_eq!(found, racing(&trace), "{}", run.jsonl);
    }

    #[test]
    fn a_task_stuck_when_a_program_is_killed_would_never_have_continued(
        program in programs(), schedule in schedules(), killed in 0..200_usize
    ) {
        let run = run_scheduled(&program, &schedule);
        let lines: Vec<&str> = run.jsonl.lines().collect();
        let (before, after) = lines.split_at(run.steps.get(killed).copied().unwrap_or(lines.len()));
        let trace = trace_from_jsonl(&before.join("\n"));
        for task in stuck(&trace, &detect_all(&trace, &[cut()])) {
            let goes_on = after.iter().find(|line| line.contains(&format!("\"task\":{task},")));
            prop_assert!(goes_on.is_none(), "{} goes on: {:?} after {}", task, goes_on, before.join("\n"));
        }
    }
}

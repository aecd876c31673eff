//! The `pool-exhausted` detector: reports tasks that wait forever for a semaphore permit or a thread of the blocking
//! pool, because every current holder is hung or has ended.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;

use crate::describe::Words;
use crate::detect::chains::{self, MAX_WAITS_SHOWN, finish};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Root, Wait, queued_in};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "pool-exhausted",
    summary: "a task waits for a permit, and no holder can ever return one",
    explain: Explain {
        what_it_is: "\
A semaphore limits a pool of connections or workers. A task waits for a permit, and every task that holds one is hung or has ended. \
Typically each holder needs a second permit, directly or through a task that it waits for. The threads of tokio's blocking pool \
are exhausted in the same way when every `spawn_blocking` job waits for one that is still queued.",
        why_it_matters: "\
The program works until as many requests overlap as the pool has permits. Then they all hang, and so does every later request.",
        example: "  let connection = pool.acquire().await;
  let user = load_user(&pool).await;    // acquires a second connection",
        how_to_fix: "\
Pass the permit to the code that needs it, release it before acquiring another, or acquire all at once with `acquire_many`. A larger \
pool only makes the hang rarer. If a holder has ended, look for a path on which it forgets its permit.",
        trace: include_str!("examples/pool_exhausted.txt"),
    },
    needs: &[Need::WaitGraph],
    judges_by: &[Kind::SemWait, Kind::SemAcquire, Kind::SemRelease],
    thresholds: &[],
    idle: |facts| {
        let is_used = gaps::written(facts, &[Kind::SemWait]) || !facts.wait_graph().causes().queued.is_empty();
        (!is_used).then_some("no task waits for a permit")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let findings = facts.wait_graph().causes().exhausted.iter().map(|(waits, holds)| report(facts, waits, holds));
    let pools = facts.wait_graph().causes().queued.iter().filter_map(|jobs| report_threads(facts, jobs));
    Outcome::new(findings.chain(pools).collect(), missing_parts(facts))
}

/// Queued `jobs` of a blocking pool whose running jobs are all hung.
fn report_threads(facts: &Facts<'_>, jobs: &[Wait]) -> Option<Finding> {
    let (graph, words) = (facts.wait_graph(), Words(facts.trace()));
    let first = graph.of(jobs[0].task)?;
    let running: Vec<_> = first.blockers.iter().filter_map(|blocker| Some(graph.of(blocker.task()?)?.wait)).collect();
    let tasks = |waits: &[Wait]| waits.iter().map(|wait| wait.task).collect::<Vec<_>>();
    let title = format!(
        "{} can never start: every thread of the blocking pool is occupied by a job that waits ({})",
        words.tasks(&tasks(jobs)),
        words.tasks(&tasks(&running)),
    );
    let cycle = if let Root::Cycle(place) = first.root { &graph.cycles()[place].steps[..] } else { &[] };
    let waits_for_queued_job = cycle.iter().any(|step| queued_in(facts.trace(), &step.wait).is_some());
    let fix = match waits_for_queued_job {
        true => {
            "call the work directly, or await it from async code, instead of waiting for it inside `spawn_blocking`"
        }
        false => "",
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, jobs[0].begin, title, fix);
    for job in jobs.iter().take(MAX_WAITS_SHOWN) {
        finding.witness(job.begin, format!("{} queues {}", words.author(job.begin), words.task(job.task)));
    }
    for wait in running.iter().take(MAX_WAITS_SHOWN) {
        finding.witness(wait.begin, format!("{}, and keeps its thread", words.waiting(facts, wait)));
    }
    finish(facts, &mut finding);
    // The pool is only a consequence if its jobs hang for a reason of their own.
    if !waits_for_queued_job {
        finding.affected_by.extend(chains::culprit(facts, &jobs[0]));
    }
    let is_cause = finding.affected_by.is_empty();
    finding.affects =
        jobs.iter().chain(running.iter().filter(|_| is_cause)).map(|wait| Object::Task(wait.task)).collect();
    Some(finding)
}

fn report(facts: &Facts<'_>, waits: &[Wait], holds: &[EventId]) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let holders: Vec<_> = holds.iter().filter_map(|acquire| trace.event(*acquire).task()).collect();
    let (first, who) = (words.waiting(facts, &waits[0]), words.tasks(&holders));
    let title = format!("{first}, but the pool is exhausted: the permits acquired by {who} are never returned");
    let is_nested = waits.iter().any(|wait| holders.contains(&wait.task));
    let fix = if is_nested { "release a permit before waiting for another, or acquire all at once" } else { "" };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, waits[0].begin, title, fix);
    finding.witness(waits[0].begin, first);
    for (acquire, holder) in holds.iter().zip(&holders).take(MAX_WAITS_SHOWN - 1) {
        finding.witness(*acquire, format!("{} acquires a permit", words.author(*acquire)));
        if let Some(stuck) = facts.wait_graph().of(*holder).filter(|stuck| stuck.wait != waits[0]) {
            finding.witness(stuck.wait.begin, words.waiting(facts, &stuck.wait));
            if stuck.via.is_none() && stuck.wait.on != waits[0].on || facts.wait_graph().is_task_in_cycle(*holder) {
                finding.affected_by.push((Object::Task(*holder), waits[0].begin));
            }
        } else if let Some(end) = trace.lifetime(*holder).end {
            finding.witness(end, format!("{} ends without returning it", words.author(end)));
        }
    }
    finish(facts, &mut finding);
    finding.affects = waits.iter().map(|wait| Object::Task(wait.task)).collect();
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::hangs::{LATER, assert_roots};

    #[test]
    fn a_task_that_waits_for_the_result_of_an_exhausted_pool_is_a_consequence() {
        let events = "1 sem.new sem=s permits=1; 1 sem.acquire sem=s; 2 chan.recv chan=c; 1 sem.wait sem=s";
        assert_roots(LATER, events, &["pool-exhausted"]);
    }

    #[test]
    fn a_pool_whose_holder_sleeps_is_only_busy() {
        assert_roots(LATER, "1 sem.new sem=s permits=1; 1 sem.acquire sem=s; 2 sem.wait sem=s; 1 sleep", &[]);
    }
}

//! The permits of a semaphore are held by tasks that can never return them.

use peerscope_format::vocabulary::Kind;

use crate::describe::Words;
use crate::detect::chains::{LONGEST_STORY, finish};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::finding::{Class, Finding, Nature, Object, Outcome};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::{Facts, Wait};
use crate::model::EventId;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "pool-exhausted",
    summary: "a task waits for a permit, and no holder can ever return one",
    explain: Explain {
        what_it_is: "\
A semaphore limits a pool of connections or workers. A task waits for a permit, and every task that holds one is hung or has ended. \
Typically each holder needs a second permit, directly or through a task that it waits for.",
        why_it_matters: "\
The program works until as many requests overlap as the pool has permits. Then they all hang, and so does every later request.",
        example: "  let connection = pool.acquire().await;
  let user = load_user(&pool).await;    // acquires a second connection",
        how_to_fix: "\
Pass the permit to the code that needs it, release it before acquiring another, or acquire all at once with `acquire_many`. A larger \
pool only makes the hang rarer.",
        trace: include_str!("examples/pool_exhausted.txt"),
    },
    needs: &[Need::WaitGraph],
    judges_by: &[Kind::SemWait, Kind::SemAcquire, Kind::SemRelease],
    thresholds: &[],
    idle: |facts| (!gaps::written(facts, &[Kind::SemWait])).then_some("no task waits for a permit"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let findings = facts.wait_graph().causes().exhausted.iter().map(|(waits, holds)| report(facts, waits, holds));
    Outcome::new(findings.collect(), missing_parts(facts))
}

fn report(facts: &Facts<'_>, waits: &[Wait], holds: &[EventId]) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let holders: Vec<_> = holds.iter().filter_map(|acquire| trace.event(*acquire).task()).collect();
    let (first, who) = (words.waiting(facts, &waits[0]), words.tasks(&holders));
    let title = format!("{first}, but the pool is exhausted: the permits acquired by {who} are never returned");
    let fix = "release a permit before waiting for another or for a task that needs one, or acquire all at once";
    let mut finding = Finding::new(Class::Happened, Nature::Violation, waits[0].begin, title, fix);
    finding.witness(waits[0].begin, first);
    for (acquire, holder) in holds.iter().zip(&holders).take(LONGEST_STORY - 1) {
        finding.witness(*acquire, format!("{} acquires a permit", words.author(*acquire)));
        if let Some(stuck) = facts.wait_graph().of(*holder).filter(|stuck| stuck.wait != waits[0]) {
            finding.witness(stuck.wait.begin, words.waiting(facts, &stuck.wait));
            if stuck.via.is_none() && stuck.wait.on != waits[0].on || facts.wait_graph().is_in_circle(*holder) {
                finding.suffers.push((Object::Task(*holder), waits[0].begin));
            }
        } else if let Some(end) = trace.lifetime(*holder).end {
            finding.witness(end, format!("{} ends without returning it", words.author(end)));
        }
    }
    finish(facts, &mut finding);
    finding.acts = waits.iter().map(|wait| Object::Task(wait.task)).collect();
    finding
}

#[cfg(test)]
mod tests {
    use crate::detect::tests::hangs::{LATER, assert_roots};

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

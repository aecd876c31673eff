//! The `wait-without-recheck` detector: reports a task that wakes from a condition variable and continues although its
//! condition is unchanged. The usual cause is `if` in place of `while` around the wait.
//!
//! The evidence is that no variable which the task checked before waiting has changed since. This is checked only if
//! the state under the lock is tracked.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{EventId, LockId};
use peerscope_trace::text::enumerate;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps;
use crate::detect::gaps::missing_parts;
use crate::facts::sync::conditions::{Look, Looks, Writes, condition, wait_of};
use crate::facts::{Facts, Hold, Wait};
use crate::finding::{Class, Finding, Nature, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "wait-without-recheck",
    summary: "a task continues after a condition variable wait although its condition is unchanged",
    explain: Explain {
        what_it_is: "\
A task checks some variables and waits on a condition variable. It wakes while they are unchanged and continues \
anyway. This is checked only if all state protected by the lock is tracked.",
        why_it_matters: "\
A wakeup does not imply that the condition is true: it may be spurious or meant for another waiter, or another task \
may have run first. For example, a candidate becomes leader without a majority.",
        example: "  if votes < majority { condition.wait(lock); }      // woken by a denied vote
  become_leader();",
        how_to_fix: "\
Recheck the condition in a loop: `while votes < majority { ... }`, or use `wait_while`.",
        trace: include_str!("examples/wait_without_recheck.txt"),
    },
    needs: &[Need::Waits, Need::Holds, Need::Order],
    judges_by: &[Kind::CondWait, Kind::CondWake, Kind::LockAcquire, Kind::LockRelease, Kind::VarRead, Kind::VarWrite],
    thresholds: &[],
    idle: gaps::no_conditions,
    run,
};

/// A wait after which the task continued.
struct Woken {
    wait: Wait,
    wake: EventId,
    /// The event at which it released the lock.
    went_on: EventId,
    looks: Looks,
    /// The other variables that it read after waking. It may have been woken for one of those.
    others: Vec<Look>,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let gaps = missing_parts(facts);
    if gaps::no_conditions(facts).is_some() {
        return Outcome::new(Vec::new(), gaps);
    }
    let trace = facts.trace();
    // There can be millions of waits, so compute their reads twice instead of storing them.
    let woken = || trace.events_of(&[Kind::CondWake]).filter_map(|wake| went_on(facts, wake.id()));
    let mut variables = FxHashSet::default();
    woken().for_each(|woken| {
        variables.extend(woken.looks.variables().chain(woken.others.iter().map(|look| look.variable)));
    });
    let writes = Writes::of(facts, &variables);
    let in_vain = |woken: &Woken| {
        woken.looks.all.iter().all(|look| writes.is_unchanged(facts, look, woken.went_on))
            && !woken.others.iter().any(|read| writes.are_news(facts, read, woken.wait.begin))
    };
    let mut shows: FxHashMap<LockId, bool> = FxHashMap::default();
    let mut findings: Vec<Finding> = Vec::new();
    // One finding per waiting source line and peer, however often it occurs.
    let mut places: FxHashMap<_, usize> = FxHashMap::default();
    for woken in woken().filter(in_vain) {
        let Some(lock) = woken.looks.lock else { continue };
        if !*shows.entry(lock).or_insert_with(|| shows_what_it_protects(facts, lock)) {
            continue;
        }
        let begin = trace.event(woken.wait.begin);
        let place = *places.entry((begin.src(), begin.peer(), lock)).or_insert(findings.len());
        match findings.get_mut(place) {
            Some(finding) => finding.count += 1,
            None => findings.push(report(facts, &woken)),
        }
    }
    Outcome::new(findings, gaps)
}

/// Follows the task that woke at `wake`, if it released the lock without waiting again. A wait that timed out is
/// ignored.
fn went_on(facts: &Facts<'_>, wake: EventId) -> Option<Woken> {
    /// A task that records more events than this under the lock is assumed to have other work to do.
    const SOON: usize = 64;
    let trace = facts.trace();
    let event = trace.event(wake);
    let Body::CondWake(body) = event.body() else { return None };
    if !matches!(body.outcome, None | Some("ok")) {
        return None;
    }
    let wait = wait_of(facts, wake).filter(|wait| condition(wait).is_some() && wait.lost.is_none())?;
    let looks = Looks::before(facts, &wait);
    if !looks.under_lock || looks.all.is_empty() {
        return None;
    }
    let after = trace.task_events(event.task()?).after(wake);
    let mut next_events = after.iter().take(SOON).map(|event| trace.event(event));
    let mut others = Vec::new();
    let went_on = next_events.find(|event| match event.body() {
        Body::CondWait(_) | Body::TaskEnd(_) => true,
        Body::VarRead(_) => {
            others.extend(Look::of(*event));
            others.last().is_some_and(|read| looks.are_outdated_by(read))
        }
        Body::LockRelease(body) => body.lock.and_then(|id| trace.lock_of(*event, id)) == looks.lock,
        _ => false,
    })?;
    (went_on.kind() == Some(Kind::LockRelease)).then_some(Woken { wait, wake, went_on: went_on.id(), looks, others })
}

/// Whether every hold of the lock accesses a tracked variable. If so, the state that it protects is taken to be
/// visible.
fn shows_what_it_protects(facts: &Facts<'_>, lock: LockId) -> bool {
    const ENOUGH: usize = 1000;
    /// How much of each hold is looked at.
    const BEGIN: usize = 64;
    let trace = facts.trace();
    let shows = |hold: Hold| {
        let (Some(task), Some(release)) = (hold.task, hold.release) else { return hold.release.is_none() };
        let during = trace.task_events(task).after(hold.acquire).before(release);
        let mut kinds = during.iter().take(BEGIN).map(|event| trace.event(event).kind());
        kinds.any(|kind| matches!(kind, Some(Kind::VarRead | Kind::VarWrite)))
    };
    facts.holds().of_lock(lock).take(ENOUGH).all(shows)
}

fn report(facts: &Facts<'_>, woken: &Woken) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let Woken { wait, wake, went_on, looks, .. } = woken;
    let mut variables: Vec<_> =
        looks.all.iter().map(|look| format!("`{}`", trace.tables().variables.name(look.variable))).collect();
    variables.reverse();
    let (variables, are) = (enumerate(&variables), if variables.len() == 1 { "is unchanged" } else { "are unchanged" });
    let name = condition(wait).map(|condition| trace.shown_name(condition)).unwrap_or_default();
    let who = words.author(*wake);
    let title = format!(
        "{who} wakes from condition `{name}` and continues, although {variables} {are} since it decided to wait"
    );
    let fix = "check the condition again after waking, in a loop around the wait";
    let mut finding = Finding::new(Class::Happened, Nature::Habit, *went_on, title, fix);
    for look in &looks.all {
        finding.witness(look.event, format!("{who} reads {} and decides to wait", words.accessed(look.event)));
    }
    finding.witness(wait.begin, words.waiting(facts, wait));
    finding.witness(*wake, format!("{who} wakes; no task has written {variables} since"));
    finding.witness(*went_on, format!("{who} releases the lock without waiting again"));
    finish(facts, &mut finding);
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    /// A candidate waits for votes. A voter runs `answer` and notifies it. The candidate wakes and runs `then`.
    fn election(answer: &str, wake: &str, then: &str, verdict: &str) {
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}}
            {{"ts":2,"task":1,"kind":"var.read","var":"votes","value":0,"version":0,"src":"raft.rs:2"}}
            {{"ts":3,"task":1,"kind":"cond.wait","cond":"answers","lock":"mu","src":"raft.rs:3"}}
            {{"ts":4,"task":1,"kind":"lock.release","lock":"mu","seq":1}}
            {{"ts":10,"task":2,"kind":"lock.acquire","lock":"mu","seq":2}}
            {answer}
            {{"ts":12,"task":2,"kind":"cond.notify","cond":"answers","all":true,"waiters":1,"seq":1}}
            {{"ts":13,"task":2,"kind":"lock.release","lock":"mu","seq":2}}
            {{"ts":20,"task":1,"kind":"cond.wake","cond":"answers","lock":"mu",{wake},"src":"raft.rs:3"}}
            {{"ts":21,"task":1,"kind":"lock.acquire","lock":"mu","seq":3}}
            {{"ts":22,"task":1,"kind":"var.read","var":"votes","value":0,"version":0,"src":"raft.rs:5"}}
            {then}
            {{"ts":99,"task":2,"kind":"process.end","how":"exit 0"}}

            {verdict}
            "#
        ));
    }

    const REFUSES: &str = r#"{"ts":11,"task":2,"kind":"var.write","var":"refused","value":1,"version":1}"#;
    const GOES_ON: &str = r#"{"ts":23,"task":1,"kind":"lock.release","lock":"mu","seq":3,"src":"raft.rs:6"}"#;

    #[test]
    fn a_refusal_makes_a_leader() {
        election(
            REFUSES,
            r#""seq":1"#,
            GOES_ON,
            "warning wait-without-recheck: task 1 wakes from condition `answers` and continues, although `votes` is unchanged since it decided to wait
              raft.rs:2 task 1 reads `votes` = 0 and decides to wait
              raft.rs:3 task 1 waits on condition `answers`
              raft.rs:3 task 1 wakes; no task has written `votes` since
              raft.rs:6 task 1 releases the lock without waiting again",
        );
    }

    #[test]
    fn a_task_that_rechecks_and_waits_again_is_fine() {
        let waits = r#"
            {"ts":23,"task":1,"kind":"cond.wait","cond":"answers","lock":"mu"}
            {"ts":24,"task":1,"kind":"lock.release","lock":"mu","seq":3}"#;
        election(REFUSES, r#""seq":1"#, waits, "clean wait-without-recheck");
    }

    #[test]
    fn a_granted_vote_is_a_reason_to_continue() {
        let votes = r#"{"ts":11,"task":2,"kind":"var.write","var":"votes","value":1,"version":1}"#;
        election(votes, r#""seq":1"#, GOES_ON, "clean wait-without-recheck");
    }

    #[test]
    fn a_task_woken_by_its_timeout_may_continue() {
        election(REFUSES, r#""outcome":"timeout""#, GOES_ON, "clean wait-without-recheck");
    }

    #[test]
    fn untracked_data_inside_the_lock_may_have_changed() {
        // Task 2 does something with the lock that the trace does not show.
        election(
            r#"{"ts":11,"task":2,"kind":"log","msg":"push"}"#,
            r#""seq":1"#,
            GOES_ON,
            "clean wait-without-recheck",
        );
    }

    #[test]
    fn a_truncated_trace_is_not_clean() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}
            {"ts":2,"task":1,"kind":"var.read","var":"votes","value":0,"version":0}
            {"ts":3,"task":1,"kind":"cond.wait","cond":"c","lock":"mu"}

            gap wait-without-recheck: the trace is truncated; later events are unknown
            "#,
        );
    }

    #[test]
    fn without_variables_nothing_is_seen() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}
            {"ts":3,"task":1,"kind":"cond.wait","cond":"c","lock":"mu"}
            {"ts":4,"task":1,"kind":"lock.release","lock":"mu","seq":1}
            {"ts":20,"task":1,"kind":"cond.wake","cond":"c","lock":"mu"}
            {"ts":21,"task":1,"kind":"lock.acquire","lock":"mu","seq":2}
            {"ts":99,"task":1,"kind":"process.end","how":"exit 0"}

            idle wait-without-recheck: no variable of a wait condition is tracked
            "#,
        );
    }

    #[test]
    fn a_task_that_sees_a_change_may_continue() {
        // The trace does not show which task made the change.
        let sees = r#"{"ts":22,"task":1,"kind":"var.read","var":"votes","value":5,"version":5}"#;
        election(REFUSES, r#""seq":1"#, &format!("{sees}\n{GOES_ON}"), "clean wait-without-recheck");
    }

    #[test]
    fn a_task_woken_to_stop_may_continue() {
        let stops = r#"{"ts":11,"task":2,"kind":"var.write","var":"stop","value":true,"version":1}"#;
        let sees = r#"{"ts":22,"task":1,"kind":"var.read","var":"stop","value":true,"version":1}"#;
        election(stops, r#""seq":1"#, &format!("{sees}\n{GOES_ON}"), "clean wait-without-recheck");
    }
}

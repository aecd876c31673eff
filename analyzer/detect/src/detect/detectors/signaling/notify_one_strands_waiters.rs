//! The `notify-one-strands-waiters` detector: reports tasks that stay blocked because `notify_one` woke only one of
//! several waiters.
//!
//! Either all of them wait for the same change of a tracked variable, or they wait for different conditions and the
//! wrong one was woken.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{ConditionId, EventId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::{self, MAX_WAITS_SHOWN, class_if_hung, finish};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps;
use crate::detect::gaps::missing_parts;
use crate::detect::shared_advice;
use crate::facts::WaitOn;
use crate::facts::sync::conditions::{self, Look, Looks, Notified, Notify, Writes, wait_of};
use crate::facts::{Facts, Misdirected, Root, Wait};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "notify-one-strands-waiters",
    summary: "several tasks wait for the same change, but only one is notified",
    explain: Explain {
        what_it_is: "\
Several tasks wait at the same line for a tracked variable to change, and `notify_one` (`Signal` in Go) wakes only \
one. The condition stays true, but the others are never notified. Work queues are not reported, because the woken task \
consumes the job. Also reported: tasks wait for different conditions on one condition variable or `Notify`, the \
notification wakes one that only waits again, and the others hang. That is a warning if all wait at one line.",
        why_it_matters: "\
The other tasks stay blocked until an unrelated notification arrives, or forever. The bug is invisible with a single \
waiter.",
        example: "  tasks 1, 2, 3: while !ready { condition.wait(lock) }
  task 4: ready = true; condition.notify_one();      // wakes one; two wait forever",
        how_to_fix: "\
Use `notify_all` (`Broadcast` in Go). Use `notify_one` only if the waiters are interchangeable and the woken task \
consumes the change.",
        trace: include_str!("examples/notify_one_strands_waiters.txt"),
    },
    needs: &[Need::Waits, Need::Order, Need::WaitGraph],
    judges_by: &[Kind::CondWait, Kind::CondWake, Kind::CondNotify, Kind::VarRead, Kind::VarWrite],
    thresholds: &[],
    idle: |facts| gaps::no_conditions(facts).filter(|_| facts.wait_graph().causes().misdirected.is_empty()),
    run,
};

/// A task that still waits although the variable that it checked has changed.
struct Stranded {
    wait: Wait,
    condition: ConditionId,
    looks: Looks,
    look: Look,
    write: EventId,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let mut findings = same_change(facts);
    findings.extend(facts.wait_graph().causes().misdirected.iter().map(|signal| wrong_waiter(facts, signal)));
    Outcome::new(findings, missing_parts(facts))
}

/// The name of the call that wakes all tasks in waits like `wait`.
fn wake_all(facts: &Facts<'_>, wait: &Wait) -> &'static str {
    match wait.on {
        _ if shared_advice::is_go(facts, wait.begin) => "Broadcast",
        // Tokio's `Notify` is recorded as a semaphore.
        WaitOn::Semaphore(_) => "notify_waiters",
        _ => "notify_all",
    }
}

fn wrong_waiter(facts: &Facts<'_>, signal: &Misdirected) -> Finding {
    let Misdirected { notify, wake, again, stranded, may_be_alike } = signal;
    let words = Words(facts.trace());
    let title = format!("{} forever: {}", words.waiting(facts, &stranded[0]), chains::misdirection(facts, signal));
    let all = wake_all(facts, &stranded[0]);
    let fix = format!("wake every waiter with `{all}`, or give each condition its own object to wait on");
    // The hang itself is proved, and has an error of its own.
    let nature = if *may_be_alike { Nature::Habit } else { Nature::Violation };
    let mut finding = Finding::new(Class::Happened, nature, *notify, title, fix);
    stranded.iter().take(MAX_WAITS_SHOWN).for_each(|wait| finding.witness(wait.begin, words.waiting(facts, wait)));
    finding.witness(*notify, format!("{} notifies one waiter", words.author(*notify)));
    finding.witness(*wake, format!("{} wakes", words.author(*wake)));
    finding.witness(*again, format!("{} waits again without passing the notification on", words.author(*again)));
    finish(facts, &mut finding);
    let tasks = stranded.iter().map(|wait| wait.task).chain(facts.trace().event(*wake).task());
    finding.affects = tasks.map(Object::Task).collect();
    finding.affected_by.extend(chains::culprit(facts, &stranded[0]));
    finding
}

/// Waiters for a tracked variable that changed, of which only one was woken.
fn same_change(facts: &Facts<'_>) -> Vec<Finding> {
    let waits: Vec<_> =
        conditions::unfinished(facts).map(|(wait, condition)| (wait, condition, Looks::before(facts, &wait))).collect();
    if waits.iter().all(|(.., looks)| looks.all.is_empty()) {
        return Vec::new();
    }
    let writes = Writes::of(facts, &waits.iter().flat_map(|(.., looks)| looks.variables()).collect());
    let stranded = waits.into_iter().filter_map(|(wait, condition, looks)| {
        let missed = looks.all.iter().find_map(|look| Some((*look, writes.missed(facts, look)?)));
        missed.map(|(look, write)| Stranded { wait, condition, looks, look, write })
    });
    // The tasks that wait for one change at one source line form one finding.
    let mut groups: Vec<Vec<Stranded>> = Vec::new();
    let mut places: FxHashMap<_, usize> = FxHashMap::default();
    for stranded in stranded {
        let place = (stranded.condition, stranded.write, facts.trace().event(stranded.wait.begin).src());
        let group = *places.entry(place).or_insert(groups.len());
        if group == groups.len() {
            groups.push(Vec::new());
        }
        groups[group].push(stranded);
    }
    let notified = if groups.is_empty() { &Default::default() } else { facts.notified() };
    let woken = if groups.is_empty() { Default::default() } else { Woken::of(facts, notified) };
    let findings = groups.iter().filter_map(|group| {
        let notified = notified.get(&group[0].condition)?;
        evaluate(facts, group, &writes, notified, &woken)
    });
    findings.collect()
}

/// Which waiter each notification woke, according to the `cond.wake` events.
#[derive(Default)]
struct Woken {
    /// The `cond.wake` event, by condition variable and sequence number of the notification.
    by: FxHashMap<(ConditionId, u64), EventId>,
    /// For each condition variable: the last notification that may have woken any waiter, because it was a broadcast or
    /// its receiver is not recorded.
    may_wake_any_waiter: FxHashMap<ConditionId, EventId>,
}

impl Woken {
    fn of(facts: &Facts<'_>, notified: &FxHashMap<ConditionId, Notified>) -> Woken {
        let trace = facts.trace();
        let wakes = trace.events_of(&[Kind::CondWake]).filter_map(|event| {
            let Body::CondWake(body) = event.body() else { return None };
            let condition = trace.tables().conditions.get(event.source(), body.cond?)?;
            Some(((condition, body.seq?), event.id()))
        });
        let mut woken = Woken { by: wakes.collect(), may_wake_any_waiter: FxHashMap::default() };
        let last = notified.iter().filter_map(|(condition, notified)| {
            let may_wake_any = |notify: &&Notify| {
                notify.waiters != Some(0) && (notify.all || woken.by_notify(*condition, notify).is_none())
            };
            Some((*condition, notified.all.iter().rfind(may_wake_any)?.event))
        });
        woken.may_wake_any_waiter = last.collect();
        woken
    }

    fn by_notify(&self, condition: ConditionId, notify: &Notify) -> Option<EventId> {
        self.by.get(&(condition, notify.seq?)).copied()
    }
}

fn evaluate(
    facts: &Facts<'_>,
    group: &[Stranded],
    writes: &Writes,
    notified: &Notified,
    woken: &Woken,
) -> Option<Finding> {
    let Stranded { condition, look, write, .. } = group[0];
    // Every notification since the change must have woken a task that did not wait again, so none was left for these
    // waiters.
    let notify = notified.after(write).iter().find(|notify| notify.waiters != Some(0))?;
    let wake = woken.by_notify(condition, notify)?;
    let each_woke_another = woken.may_wake_any_waiter.get(&condition).is_none_or(|last| *last < write);
    let lucky = wait_of(facts, wake)?;
    let waited = |stranded: &Stranded| {
        facts.order().before(stranded.wait.begin, notify.event)
            && writes.are_as_notified(facts, &stranded.looks, notify.event)
    };
    let src = |wait: &Wait| facts.trace().event(wait.begin).src();
    let same_place = src(&lucky).is_some() && src(&lucky) == src(&group[0].wait);
    if !each_woke_another || !same_place || !ended_without_waiting(facts, wake) || !group.iter().all(waited) {
        return None;
    }
    // In a truncated trace, a running task might still notify the other waiters.
    let class = match facts.wait_graph().of(group[0].wait.task) {
        Some(stuck) if facts.coverage().cut_off && stuck.root == Root::Standstill => class_if_hung(facts, stuck),
        _ if facts.coverage().cut_off => return None,
        _ => Class::Happened,
    };

    let words = Words(facts.trace());
    let name = facts.trace().shown_name(condition);
    let variable = facts.trace().tables().variables.name(look.variable);
    let tasks: Vec<_> = group.iter().map(|stranded| stranded.wait.task).collect();
    let (wait, are) = if tasks.len() == 1 { ("waits", "is") } else { ("wait", "are") };
    let wake_one = if shared_advice::is_go(facts, notify.event) { "Signal" } else { "notify_one" };
    let title = format!(
        "{} {wait} for `{variable}`, which changed, but {are} never notified: `{wake_one}` on condition \
         `{name}` woke only {}",
        words.tasks(&tasks),
        words.author(wake),
    );
    let fix = format!("wake every waiter with `{}`", wake_all(facts, &group[0].wait));
    let mut finding = Finding::new(class, Nature::Violation, notify.event, title, fix);
    for Stranded { wait, .. } in group.iter().take(MAX_WAITS_SHOWN) {
        finding.witness(wait.begin, words.waiting(facts, wait));
    }
    finding.witness(write, words.changing(write));
    finding.witness(notify.event, format!("{} notifies one waiter of condition `{name}`", words.author(notify.event)));
    finding.witness(wake, format!("{} wakes and continues", words.author(wake)));
    finish(facts, &mut finding);
    finding.affects = tasks.into_iter().map(Object::Task).collect();
    Some(finding)
}

/// Whether the woken task ended without waiting again. Until it ends, it might still notify the next waiter.
fn ended_without_waiting(facts: &Facts<'_>, wake: EventId) -> bool {
    let trace = facts.trace();
    let Some(task) = trace.event(wake).task() else { return false };
    let mut after = trace.task_events(task).after(wake).iter().map(|event| trace.event(event).kind());
    trace.lifetime(task).end.is_some() && after.all(|kind| kind != Some(Kind::CondWait))
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    /// Tasks 1 and 2 wait for `ready`, which task 3 sets before it notifies. The events in `then` follow.
    fn gate(notify: &str, then: &str, verdict: &str) {
        gate_with("", notify, then, verdict);
    }

    /// Like `gate`, with an optional timeout for the waits in `limit`.
    fn gate_with(limit: &str, notify: &str, then: &str, verdict: &str) {
        let waits = |task: u32| {
            format!(
                r#"
                {{"ts":1,"task":{task},"kind":"lock.acquire","lock":"mu","seq":{task}}}
                {{"ts":1,"task":{task},"kind":"var.read","var":"ready","value":0,"version":0,"src":"gate.rs:2"}}
                {{"ts":1,"task":{task},"kind":"cond.wait","cond":"gate","lock":"mu"{limit},"src":"gate.rs:3"}}
                {{"ts":1,"task":{task},"kind":"lock.release","lock":"mu","seq":{task}}}"#
            )
        };
        check(&format!(
            r#"
            {}{}
            {{"ts":10,"task":3,"kind":"lock.acquire","lock":"mu","seq":3}}
            {{"ts":11,"task":3,"kind":"var.write","var":"ready","value":1,"version":1,"src":"gate.rs:7"}}
            {{"ts":12,"task":3,"kind":"cond.notify","cond":"gate",{notify},"waiters":2,"seq":1,"src":"gate.rs:8"}}
            {{"ts":13,"task":3,"kind":"lock.release","lock":"mu","seq":3}}
            {{"ts":20,"task":1,"kind":"cond.wake","cond":"gate","lock":"mu","seq":1,"src":"gate.rs:3"}}
            {{"ts":21,"task":1,"kind":"lock.acquire","lock":"mu","seq":4}}
            {{"ts":22,"task":1,"kind":"var.read","var":"ready","value":1,"version":1,"src":"gate.rs:2"}}
            {then}

            {verdict}
            "#,
            waits(1),
            waits(2)
        ));
    }

    const ENDS: &str = r#"
        {"ts":23,"task":1,"kind":"lock.release","lock":"mu","seq":4}
        {"ts":24,"task":1,"kind":"task.end","how":"ok"}
        {"ts":99,"task":3,"kind":"process.end","how":"exit 1"}"#;

    #[test]
    fn one_passes_the_gate_and_the_other_waits_forever() {
        gate(
            r#""all":false"#,
            ENDS,
            "error notify-one-strands-waiters: task 2 waits for `ready`, which changed, but is never notified: `notify_one` on condition `gate` woke only task 1
              gate.rs:3 task 2 waits on condition `gate`
              gate.rs:7 task 3 writes `ready` = 1
              gate.rs:8 task 3 notifies one waiter of condition `gate`
              gate.rs:3 task 1 wakes and continues
             info stuck-task: task 2 was still blocked when the program ended: it waits on condition `gate`
               gate.rs:3 task 2 waits on condition `gate`
               because of notify-one-strands-waiters",
        );
    }

    #[test]
    fn a_waiter_woken_by_a_broadcast_is_only_slow() {
        gate(r#""all":true"#, ENDS, "clean notify-one-strands-waiters");
    }

    #[test]
    fn a_waiter_that_takes_the_job_leaves_none_for_the_others() {
        let takes = r#"{"ts":22,"task":1,"kind":"var.write","var":"ready","value":0,"version":2}"#;
        gate(r#""all":false"#, &format!("{takes}{ENDS}"), "clean notify-one-strands-waiters");
    }

    #[test]
    fn a_job_counts_as_taken_if_a_separate_counter_shows_it() {
        // Workers wait while the number of jobs taken equals the number submitted.
        let waits = |task: u32| {
            format!(
                r#"
                {{"ts":1,"task":{task},"kind":"lock.acquire","lock":"mu","seq":{task}}}
                {{"ts":1,"task":{task},"kind":"var.read","var":"given","value":0,"version":0}}
                {{"ts":1,"task":{task},"kind":"var.read","var":"taken","value":0,"version":0}}
                {{"ts":1,"task":{task},"kind":"cond.wait","cond":"job","lock":"mu","src":"pool.rs:3"}}
                {{"ts":1,"task":{task},"kind":"lock.release","lock":"mu","seq":{task}}}"#
            )
        };
        check(&format!(
            r#"
            {}{}
            {{"ts":10,"task":3,"kind":"lock.acquire","lock":"mu","seq":3}}
            {{"ts":11,"task":3,"kind":"var.write","var":"given","value":1,"version":1}}
            {{"ts":12,"task":3,"kind":"cond.notify","cond":"job","waiters":2,"seq":1}}
            {{"ts":13,"task":3,"kind":"lock.release","lock":"mu","seq":3}}
            {{"ts":20,"task":1,"kind":"cond.wake","cond":"job","lock":"mu","seq":1}}
            {{"ts":21,"task":1,"kind":"lock.acquire","lock":"mu","seq":4}}
            {{"ts":22,"task":1,"kind":"var.write","var":"taken","value":1,"version":1}}
            {{"ts":23,"task":1,"kind":"lock.release","lock":"mu","seq":4}}
            {{"ts":24,"task":1,"kind":"task.end","how":"ok"}}
            {{"ts":99,"task":3,"kind":"process.end","how":"exit 0"}}

            clean notify-one-strands-waiters
            "#,
            waits(1),
            waits(2)
        ));
    }

    #[test]
    fn a_woken_task_may_notify_the_next_one() {
        gate(
            r#""all":false"#,
            r#"{"ts":23,"task":1,"kind":"lock.release","lock":"mu","seq":4}"#,
            "gap notify-one-strands-waiters: the trace is truncated; later events are unknown",
        );
        let notifies = r#"{"ts":22,"task":1,"kind":"cond.notify","cond":"gate","all":false,"waiters":1,"seq":2}"#;
        gate(r#""all":false"#, &format!("{notifies}{ENDS}"), "clean notify-one-strands-waiters");
    }

    #[test]
    fn a_truncated_trace_may_hide_the_next_notify() {
        // Task 3 notifies all of them, one after another.
        let runs_on = r#"
            {"ts":23,"task":1,"kind":"lock.release","lock":"mu","seq":4}
            {"ts":24,"task":1,"kind":"task.end","how":"ok"}
            {"ts":25,"task":3,"kind":"log","msg":"one is told"}"#;
        let cut = "gap notify-one-strands-waiters: the trace is truncated; later events are unknown";
        gate(r#""all":false"#, runs_on, cut);
    }

    #[test]
    fn a_waiter_with_a_timeout_is_never_stranded() {
        gate_with(r#","for":50000000"#, r#""all":false"#, ENDS, "clean notify-one-strands-waiters");
    }
}

//! The `notify-without-lock` detector: reports a wait condition that is changed without the lock under which waiters
//! check it, so that a wakeup can be lost.
//!
//! A task need not hold the lock to notify. But it must either make the change under the lock, or acquire the lock
//! between the change and the notification. Otherwise both can happen after a waiter has checked the condition and
//! before it waits.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{ConditionId, Event, EventId, LockId};
use rustc_hash::FxHashMap;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps;
use crate::detect::gaps::missing_parts;
use crate::facts::sync::conditions::{Look, Looks, condition};
use crate::facts::{Facts, Wait};
use crate::finding::{Class, Finding, Nature, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "notify-without-lock",
    summary: "a wait condition is changed without the lock, so a notification can be lost",
    explain: Explain {
        what_it_is: "\
A waiter checks a variable under a lock and then waits on a condition variable. Another task changes the variable \
without that lock and notifies. No wakeup was lost in this run, but both steps can happen between the check and the \
wait. Notifying after releasing the lock is fine.",
        why_it_matters: "\
The waiter misses the notification and stays blocked although its condition is true. The window is short, so the hang \
is rare.",
        example: "  task 1: let mut state = lock(); while !stop.get() { state = changed.wait(state) }
  task 2: stop.set(true); changed.notify_all();       // between `stop.get()` and `wait`",
        how_to_fix: "\
Change the variable while holding the lock, then notify. This also applies to atomics: the change must not happen \
between the check and the wait.",
        trace: include_str!("examples/notify_without_lock.txt"),
    },
    needs: &[Need::Waits, Need::Holds, Need::Order],
    judges_by: &[Kind::CondWait, Kind::CondNotify, Kind::LockAcquire, Kind::LockRelease, Kind::VarRead, Kind::VarWrite],
    thresholds: &[],
    idle: gaps::no_conditions,
    run,
};

/// For each condition variable: its waits, each with the lock that it released and a read made under that lock
/// beforehand.
type Watched = FxHashMap<ConditionId, Vec<(Wait, LockId, Look)>>;

/// The maximum number of such reads that are compared with each change.
const MOST_LOOKS: usize = 64;

/// A change that can be missed.
struct Missable {
    condition: ConditionId,
    lock: LockId,
    wait: Wait,
    look: Look,
    write: EventId,
    notify: EventId,
    times: usize,
}

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let gaps = missing_parts(facts);
    if gaps::no_conditions(facts).is_some() {
        return Outcome::new(Vec::new(), gaps);
    }
    let (trace, watched) = (facts.trace(), watched(facts));
    // One finding per pair of changing and notifying source lines, however often it occurs.
    let mut found: BTreeMap<(ConditionId, Option<&str>, Option<&str>), Missable> = BTreeMap::new();
    for notify in trace.events_of(&[Kind::CondNotify]) {
        if let Some(missable) = can_be_missed(facts, &watched, notify) {
            let lines = [missable.write, missable.notify].map(|event| trace.event(event).src());
            found.entry((missable.condition, lines[0], lines[1])).or_insert(missable).times += 1;
        }
    }
    Outcome::new(found.into_values().map(|missable| missable.report(facts)).collect(), gaps)
}

fn watched(facts: &Facts<'_>) -> Watched {
    let mut watched = Watched::default();
    for wait in facts.waits().all().iter() {
        let Some(condition) = condition(&wait) else { continue };
        let known = watched.entry(condition).or_default();
        // A missed notification only delays a wait that has a timeout.
        let begin = facts.trace().event(wait.begin);
        let has_limit = matches!(begin.body(), Body::CondWait(body) if body.limit.is_some());
        if known.len() >= MOST_LOOKS || has_limit {
            continue;
        }
        let looks = Looks::before(facts, &wait);
        if let (Some(lock), true) = (looks.lock, looks.under_lock) {
            known.extend(looks.all.iter().map(|look| (wait, lock, *look)));
        }
    }
    watched
}

/// Finds the change that `notify` announces, if it was made without the waiters' lock.
fn can_be_missed(facts: &Facts<'_>, watched: &Watched, notify: Event<'_>) -> Option<Missable> {
    /// How far back the change is sought.
    const FARTHEST: usize = 32;
    let trace = facts.trace();
    let Body::CondNotify(body) = notify.body() else { return None };
    let condition = trace.tables().conditions.get(notify.source(), body.cond?)?;
    let looks = watched.get(&condition)?;
    let task = notify.task()?;
    let mut locks: Vec<LockId> = Vec::new();
    for event in trace.task_events(task).before(notify.id()).iter().rev().take(FARTHEST) {
        let event = trace.event(event);
        match event.body() {
            Body::LockAcquire(body) => locks.extend(body.lock.and_then(|id| trace.lock_of(event, id))),
            // An earlier notification already announced the changes before it.
            Body::CondNotify(other) if other.cond == body.cond => return None,
            Body::VarWrite(body) => {
                let variable = body.var.and_then(|id| trace.tables().variables.get(event.source(), id));
                locks.extend(facts.holds().held_by_task_at(task, event.id()).map(|hold| hold.lock));
                let is_missed = |(wait, lock, look): &&(Wait, LockId, Look)| {
                    Some(look.variable) == variable
                        && !locks.contains(lock)
                        && wait.task != task
                        && facts.order().concurrent(look.event, event.id())
                };
                if let Some(&(wait, lock, look)) = looks.iter().find(is_missed) {
                    let (write, notify) = (event.id(), notify.id());
                    return Some(Missable { condition, lock, wait, look, write, notify, times: 0 });
                }
            }
            _ => {}
        }
    }
    None
}

impl Missable {
    fn report(&self, facts: &Facts<'_>) -> Finding {
        let (trace, words) = (facts.trace(), Words(facts.trace()));
        let variable = trace.tables().variables.name(self.look.variable);
        let condition = trace.shown_name(self.condition);
        let lock = words.lock(facts, self.lock, trace.event(self.write).peer());
        let (who, waiter) = (words.author(self.write), words.waiter(&self.wait));
        let title = format!(
            "{who} changes `{variable}` without {lock}, and notifies condition `{condition}`: {waiter} can miss \
             both between its check and its wait"
        );
        let mut finding = Finding::new(Class::Happened, Nature::Habit, self.notify, title, "");
        finding.witness(self.look.event, format!("{waiter} reads {} under {lock}", words.accessed(self.look.event)));
        finding.witness(self.wait.begin, words.waiting(facts, &self.wait));
        finding.witness(self.write, format!("{who} writes {} without {lock}", words.accessed(self.write)));
        finding.witness(self.notify, format!("{who} notifies condition `{condition}`"));
        finish(facts, &mut finding);
        finding.count = self.times;
        finding
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    /// Task 1 waits for a flag. Task 2 runs `change` and notifies.
    fn waits_for_flag(limit: &str, change: &str, end: &str, verdict: &str) {
        check(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}}
            {{"ts":2,"task":1,"kind":"var.read","var":"stop","value":false,"atomic":"acquire","src":"main.rs:2"}}
            {{"ts":3,"task":1,"kind":"cond.wait","cond":"changed","lock":"mu"{limit},"src":"main.rs:3"}}
            {{"ts":4,"task":1,"kind":"lock.release","lock":"mu","seq":1}}
            {change}
            {{"ts":14,"task":2,"kind":"cond.notify","cond":"changed","all":true,"waiters":1,"seq":1,"src":"main.rs:8"}}
            {{"ts":20,"task":1,"kind":"cond.wake","cond":"changed","lock":"mu","seq":1}}
            {{"ts":21,"task":1,"kind":"lock.acquire","lock":"mu","seq":3}}
            {{"ts":22,"task":1,"kind":"var.read","var":"stop","value":true,"atomic":"acquire"}}
            {{"ts":23,"task":1,"kind":"lock.release","lock":"mu","seq":3}}
            {end}

            {verdict}
            "#
        ));
    }

    const WRITE: &str =
        r#"{"ts":11,"task":2,"kind":"var.write","var":"stop","value":true,"atomic":"release","src":"main.rs:7"}"#;
    const TAKE: &str = r#"{"ts":10,"task":2,"kind":"lock.acquire","lock":"mu","seq":2}"#;
    const LET_GO: &str = r#"{"ts":13,"task":2,"kind":"lock.release","lock":"mu","seq":2}"#;
    const END: &str = r#"{"ts":99,"task":2,"kind":"process.end","how":"exit 0"}"#;

    #[test]
    fn a_flag_that_is_set_without_the_lock() {
        waits_for_flag(
            "",
            WRITE,
            END,
            "warning notify-without-lock: task 2 changes `stop` without lock `mu`, and notifies condition `changed`: task 1 can miss both between its check and its wait
              main.rs:2 task 1 reads `stop` = false under lock `mu`
              main.rs:3 task 1 waits on condition `changed`
              main.rs:7 task 2 writes `stop` = true without lock `mu`
              main.rs:8 task 2 notifies condition `changed`",
        );
    }

    #[test]
    fn locking_for_the_change_or_after_it_loses_no_notify() {
        waits_for_flag("", &[TAKE, WRITE, LET_GO].join("\n"), END, "clean notify-without-lock");
        let after = TAKE.replace("\"ts\":10", "\"ts\":12");
        waits_for_flag("", &[WRITE, &after, LET_GO].join("\n"), END, "clean notify-without-lock");
    }

    #[test]
    fn a_waiter_with_a_timeout_is_only_delayed() {
        waits_for_flag(r#","for":1000"#, WRITE, END, "clean notify-without-lock");
    }

    #[test]
    fn a_notify_about_no_tracked_variable_is_not_checked() {
        waits_for_flag("", r#"{"ts":11,"task":2,"kind":"log","msg":"hello"}"#, END, "clean notify-without-lock");
    }

    #[test]
    fn a_truncated_trace_is_not_clean() {
        let cut = "gap notify-without-lock: the trace is truncated; later events are unknown";
        waits_for_flag("", &[TAKE, WRITE, LET_GO].join("\n"), "", cut);
        check(&format!("{END}\nidle notify-without-lock: no task waits for a condition variable"));
    }
}

//! Finds the waits on a condition variable that began after the notification that they needed.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{ConditionId, EventId};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::detect::chains::{self, finish};
use crate::facts::sync::conditions::{Look, Looks, Notified, Notify, Writes};
use crate::facts::{Facts, Root, Wait, WaitOn};
use crate::finding::{Class, Finding, Nature, Object};

/// Whether a lost wakeup explains a cycle of `waits`, in which the other tasks only join.
pub(crate) fn explain(facts: &Facts<'_>, waits: &[Wait]) -> bool {
    let others: Vec<_> = waits.iter().filter(|wait| !matches!(wait.on, WaitOn::Join(_))).collect();
    let [wait] = others[..] else { return false };
    let WaitOn::Condition(condition) = wait.on else { return false };
    report(facts, vec![(*wait, condition)]).iter().any(|finding| finding.class == Class::Happened)
}

/// Reports those of `waits` that began too late for their notification.
pub(super) fn report(facts: &Facts<'_>, waits: Vec<(Wait, ConditionId)>) -> Vec<Finding> {
    let notified = if waits.is_empty() { &FxHashMap::default() } else { facts.notified() };
    let too_late = waits.into_iter().filter_map(|(wait, condition)| {
        let notified = notified.get(&condition).filter(|notified| notified.came_before(facts, &wait))?;
        Some((wait, condition, notified, Looks::before(facts, &wait)))
    });
    let too_late: Vec<_> = too_late.collect();
    let writes = Writes::of(facts, &too_late.iter().flat_map(|(.., looks)| looks.variables()).collect());
    // Beside another hang, a wait without a notify may be that of an idle worker.
    let hung = facts.wait_graph().stuck().iter().filter(|stuck| chains::is_blocked_forever(facts, stuck));
    let objects: FxHashSet<_> =
        hung.map(|stuck| stuck.wait.on).filter(|on| !matches!(on, WaitOn::Join(_) | WaitOn::Group(_))).collect();
    let findings = too_late.iter().filter_map(|(wait, condition, notified, looks)| {
        let proof = looks.all.iter().find_map(|look| missed(facts, &writes, notified, looks, look));
        match proof {
            Some(missed) => Some(proved(facts, wait, *condition, missed)),
            // Its tracked reads show that it had seen every change that was notified.
            None if !looks.all.is_empty() => None,
            None => suspected(facts, wait, *condition, notified, objects.len() == 1)
                .or_else(|| after_join(facts, wait, notified)),
        }
    });
    findings.collect()
}

/// A change that the waiter did not see, with the notification that came too early.
struct Missed {
    look: Look,
    write: EventId,
    notify: Notify,
}

fn missed(facts: &Facts<'_>, writes: &Writes, notified: &Notified, looks: &Looks, look: &Look) -> Option<Missed> {
    /// The notification of a change is expected among this many that follow it.
    const SOON: usize = 16;
    let write = writes.missed(facts, look)?;
    let mut after = notified.after(write).iter().take(SOON);
    let notify = after.find(|notify| facts.order().before(write, notify.event))?;
    writes.are_as_notified(facts, looks, notify.event).then_some(Missed { look: *look, write, notify: *notify })
}

fn proved(facts: &Facts<'_>, wait: &Wait, condition: ConditionId, missed: Missed) -> Finding {
    let trace = facts.trace();
    let words = Words(trace);
    let Missed { look, write, notify } = missed;
    let variable = trace.tables().variables.name(look.variable);
    let name = trace.shown_name(condition);
    let who = words.author(wait.begin);
    let title = format!(
        "{who} waits on condition `{name}` but missed the notification: {} changed `{variable}` between the \
         check and the wait",
        words.author(write)
    );
    let fix =
        format!("hold the lock passed to `wait` from the check of `{variable}` to the wait, and while changing it");
    let mut finding = Finding::new(Class::Happened, Nature::Violation, wait.begin, title, fix);
    finding.witness(look.event, format!("{who} reads {} and decides to wait", words.accessed(look.event)));
    finding.witness(write, words.changing(write));
    let nobody = if notify.waiters == Some(0) { ", which has no waiter yet" } else { "" };
    finding.witness(notify.event, format!("{} notifies condition `{name}`{nobody}", words.author(notify.event)));
    finding.witness(wait.begin, words.waiting(facts, wait));
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(wait.task)];
    finding
}

/// Reports a lost wakeup whose condition is not tracked. No task is left that could notify, and no notification ever
/// found a waiter.
fn suspected(
    facts: &Facts<'_>,
    wait: &Wait,
    condition: ConditionId,
    notified: &Notified,
    is_only_hang: bool,
) -> Option<Finding> {
    let stuck = facts.wait_graph().of(wait.task)?;
    let had_no_waiters = notified.all.iter().all(|notify| notify.waiters == Some(0));
    let last = notified.all.last().filter(|_| had_no_waiters && stuck.root == Root::Standstill)?;
    let words = Words(facts.trace());
    let name = facts.trace().shown_name(condition);
    let who = words.author(wait.begin);
    let title = format!(
        "{who} waits on condition `{name}`, but every notification preceded the wait (it may already have \
         seen those changes)"
    );
    let class = if is_only_hang { chains::class_if_hung(facts, stuck) } else { Class::Suspected };
    let mut finding = Finding::new(class, Nature::Violation, wait.begin, title, "");
    finding
        .witness(last.event, format!("{} notifies condition `{name}`, which has no waiter", words.author(last.event)));
    finding.witness(wait.begin, words.waiting(facts, wait));
    finish(facts, &mut finding);
    finding.affects.extend(is_only_hang.then_some(Object::Task(wait.task)));
    finding.affected_by.extend(chains::culprit(facts, wait));
    Some(finding)
}

/// Reports a wait that began when the last notifier had already had its turn with the lock, and now joins the waiter.
fn after_join(facts: &Facts<'_>, wait: &Wait, notified: &Notified) -> Option<Finding> {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let Body::CondWait(body) = trace.event(wait.begin).body() else { return None };
    let lock = trace.lock_of(trace.event(wait.begin), body.lock?)?;
    let notify = notified.all.last()?.event;
    let notifier = trace.event(notify).task()?;
    let join = facts.wait_graph().of(notifier)?.wait;
    let stuck = facts.wait_graph().of(wait.task)?;
    if join.on != WaitOn::Join(wait.task) || !chains::is_blocked_forever(facts, stuck) {
        return None;
    }
    // The Rust simulator can miss a notification that wakes no task, but it sees the lock that is taken for it.
    let may_miss_notifications = trace.event(wait.begin).field("scheduler") == Some(true);
    let last_hold = facts.holds().of_task(notifier).rev().find(|hold| hold.lock == lock);
    let later_hold = last_hold.map(|hold| hold.acquire).filter(|acquire| may_miss_notifications && *acquire > notify);
    let signal = later_hold.unwrap_or(notify);
    // A task that has woken since, or has been through another critical section, has probably seen the change.
    let mut since = trace.task_events(wait.task).after(signal).iter();
    let has_woken = since.any(|event| trace.event(event).kind() == Some(Kind::CondWake));
    let holds = facts.holds().of_task(wait.task).filter(|hold| hold.lock == lock && hold.acquire > signal);
    if signal > wait.begin || has_woken || holds.count() > 1 {
        return None;
    }
    let (waits, who) = (words.waiting(facts, wait), words.author(notify));
    let title =
        format!("{waits} forever: the last notification preceded the wait, and {who}, which sent it, waits to join it");
    let mut finding = Finding::new(Class::Happened, Nature::Violation, wait.begin, title, "");
    match later_hold {
        Some(acquire) => finding.witness(acquire, format!("{} for the last time", words.taking(facts, acquire))),
        None => finding.witness(notify, format!("{who} notifies for the last time")),
    }
    finding.witness(join.begin, words.waiting(facts, &join));
    finding.witness(wait.begin, waits);
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(wait.task)];
    Some(finding)
}

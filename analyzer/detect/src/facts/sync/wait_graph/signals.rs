//! Recognizes two kinds of lost wakeup that leave a task hung.
//!
//! A notification for one waiter may wake the wrong task, which just waits again while the intended task stays blocked.
//! Or a non-blocking send may be dropped because its receiver was not waiting yet.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::EventId;

use super::Moment;
use super::objects::object_of;
use super::polls::back_from;
use crate::facts::{Wait, WaitOn};

/// A task that only rechecks its condition records few events before it waits again.
const RECHECK: usize = 32;

/// The last notification on an object woke a task that only waited again, while another one kept waiting.
#[derive(Clone, Debug)]
pub(crate) struct Misdirected {
    pub(crate) notify: EventId,
    pub(crate) wake: EventId,
    /// The next wait of the task that woke.
    pub(crate) again: EventId,
    /// The hung waits that the notification passed over.
    pub(crate) stranded: Vec<Wait>,
    /// Whether all wait at one line. The woken task may then have done the job, so the notification may be right.
    pub(crate) may_be_alike: bool,
}

/// Examines the hung waits on one object. `is_only_hang`: all other hung tasks just wait for tasks to end.
pub(super) fn misdirected(moment: &Moment<'_, '_>, queue: &[Wait], is_only_hang: bool) -> Option<Misdirected> {
    let (trace, on) = (moment.facts.trace(), queue[0].on);
    let (notify, wake) = moment.objects.last_signal(on)?;
    let is_for_one = match trace.event(notify).body() {
        Body::CondNotify(body) => body.all != Some(true),
        Body::SemRelease(body) => body.n == Some(1),
        _ => false,
    };
    let woken = trace.event(wake).task().filter(|_| is_for_one)?;
    let (mut checks, mut again) = (usize::from(matches!(on, WaitOn::Condition(_))), None);
    for event in trace.task_events(woken).after(wake).iter().take(RECHECK).map(|event| trace.event(event)) {
        match event.kind()? {
            Kind::CondWait | Kind::SemWait if object_of(event) == Some(on) => {
                again = Some(event);
                break;
            }
            // A condition variable reacquires its lock as part of the wake.
            Kind::LockAcquire if event.src() != trace.event(wake).src() => checks += 1,
            Kind::LockAcquire | Kind::LockWait | Kind::LockRelease | Kind::VarRead | Kind::Log => {}
            Kind::TaskPoll | Kind::TaskPend | Kind::TaskWake => {}
            _ => return None,
        }
    }
    let again = again.filter(|again| checks <= 1 && again.id() <= moment.now)?;
    let stranded: Vec<_> = queue.iter().copied().filter(|wait| wait.begin < notify && wait.task != woken).collect();
    // Tasks that wait at the same line may be interchangeable workers. The woken one may then have done the job, or
    // lost it to a third.
    let differ = stranded.iter().any(|wait| trace.event(wait.begin).src() != again.src());
    let is_expected =
        |wait: &Wait| wait.begin < notify || [Some(woken), trace.event(notify).task()].contains(&Some(wait.task));
    let is_likely = !stranded.is_empty() && checks == 1 && is_only_hang && queue.iter().all(is_expected);
    (differ || is_likely).then_some(Misdirected { notify, wake, again: again.id(), stranded, may_be_alike: !differ })
}

/// Whether the hung receive `wait` needed the signal that `send` dropped.
///
/// Programs also drop signals on purpose, when the receiver is busy and will check again. The sender must therefore
/// have held a lock after the receiver's last check under that lock. If the receiver took no lock, there must be no
/// other hang that could explain this one.
pub(super) fn is_missed(moment: &Moment<'_, '_>, wait: &Wait, send: EventId, is_only_hang: bool) -> bool {
    let (trace, holds) = (moment.facts.trace(), moment.facts.holds());
    let Some(sender) = trace.event(send).task().filter(|sender| *sender != wait.task && send < wait.begin) else {
        return false;
    };
    let recent =
        |task, until| back_from(trace, until, task).take(RECHECK).filter_map(|event| holds.began_at(event.id()));
    let checks: Vec<_> = recent(wait.task, wait.begin).collect();
    if checks.is_empty() {
        return is_only_hang;
    }
    // The sender's latest hold of a lock that the receiver uses too.
    let shared =
        recent(sender, send).find_map(|change| Some((change, checks.iter().find(|it| it.lock == change.lock)?)));
    shared.is_some_and(|(change, check)| check.acquire < change.acquire)
}

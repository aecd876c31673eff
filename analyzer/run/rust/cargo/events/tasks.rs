//! Turns the records of tokio's tasks into events. The future of a `block_on` has no task of its own, and uses its
//! thread's.

use super::{Object, Translator, Wait, some};
use crate::rust::cargo::protocol::{Awaited, Origin, Polled, TASK};
use crate::rust::cargo::value::Value;

/// Tokio's timers have this resolution, in ns.
const TICK: u64 = 1_000_000;

#[derive(Default)]
pub(super) struct Polls {
    count: u64,
    /// For a thread, the spawned task that it is polling.
    pub(super) current: Option<u32>,
    /// The async lock that the task waits for. That wait can last for several polls.
    pub(super) lock: Option<u64>,
    /// Where its other wait is, and when a timer has ended that.
    origin: Origin,
    expired: Option<u64>,
}

impl Translator<'_> {
    fn set_current(&mut self, task: Option<u32>) {
        self.threads.entry(self.record.thread).or_default().polls.current = task.filter(|task| task & TASK != 0);
    }

    pub(super) fn spawn_task(&mut self, task: u32) {
        // Nobody awaits the tasks that a library starts for itself, or those of a node.
        let daemon = (self.record.origin.caller == 0 || self.nodes.exist).then(|| true.into());
        self.emit("task.spawn", [("child", self.id(task).map(Value::from)), ("daemon", daemon.clone())]);
        self.record.task = task;
        self.emit("task.begin", [("daemon", daemon)]);
    }

    fn emit_poll(&mut self, kind: &'static str) {
        let by = self.id(self.record.thread).filter(|_| self.record.task != 0).map(Value::from);
        let seq = some(self.me().polls.count);
        // A `block_on` that never waits is like any other call.
        if by.is_some() || kind == "task.pend" || self.me().polls.count > 1 {
            self.emit_inferred(kind, [("by", by), ("seq", seq)]);
        }
    }

    pub(super) fn poll(&mut self) {
        self.set_current(Some(self.actor()));
        self.me().polls.count += 1;
        self.emit_poll("task.poll");
        self.end_wait(None);
    }

    /// `outcome` applies unless a timer has ended the wait.
    fn end_wait(&mut self, outcome: Option<&'static str>) {
        let me = self.me();
        let (wait, begin, expired) = (me.wait.take(), me.wait_event, me.polls.expired.take());
        self.record.origin = self.me().polls.origin;
        match wait {
            Some(Wait::Sleep) => {
                let begin = &mut self.events[begin];
                begin.fields.extend(expired.map(|end| ("for", (whole_ticks(end - begin.ts)).into())));
                self.emit_inferred("sleep.end", [("outcome", outcome.map(Value::from))]);
            }
            Some(Wait::Condition(condition, seq)) => {
                let outcome = expired.map(|_| "timeout").or(outcome).map(Value::from);
                let (seq, library) = (seq.map(Value::from), expired.map(|_| true.into()));
                let fields = [("cond", some(condition)), ("seq", seq), ("outcome", outcome), ("library", library)];
                self.emit_inferred("cond.wake", fields);
            }
            _ => {}
        }
        self.record.origin = Origin::default();
    }

    /// `on` is `None` if the task can continue.
    pub(super) fn pend(&mut self, on: Option<Awaited>, address: u64) {
        let lock = on.filter(|on| *on != Awaited::Futex).map(|_| self.object(Object::AsyncLock(address)));
        if lock != self.me().polls.lock {
            self.give_up_lock();
            if let Some(lock) = lock {
                let mode = some(if on == Some(Awaited::Lock) { "exclusive" } else { "shared" });
                self.emit_inferred("lock.wait", [("lock", some(lock)), ("mode", mode)]);
            }
            self.me().polls.lock = lock;
        }
        if on == Some(Awaited::Futex) {
            let wait = match self.call("Future::poll") {
                Object::Call(_, name) if name == "Sleep::poll" => {
                    self.emit_inferred("sleep", []);
                    Wait::Sleep
                }
                call => {
                    let condition = self.object(call);
                    self.emit_inferred("cond.wait", [("cond", some(condition))]);
                    Wait::Condition(condition, None)
                }
            };
            let (position, origin) = (self.events.len() - 1, self.record.origin);
            let me = self.me();
            (me.wait, me.wait_event, me.polls.origin) = (Some(wait), position, origin);
        }
        self.survive_panic();
        self.emit_poll("task.pend");
        self.set_current(None);
    }

    fn give_up_lock(&mut self) {
        if let Some(lock) = self.me().polls.lock.take() {
            self.emit_inferred("lock.acquire", [("lock", some(lock)), ("outcome", some("cancelled"))]);
        }
    }

    pub(super) fn end_task(&mut self, outcome: u64) {
        self.end_wait(Some("cancelled"));
        self.give_up_lock();
        self.set_current(None);
        if self.record.task == 0 {
            return;
        }
        if Polled::from_number(outcome) == Some(Polled::Panicked) {
            self.end_by_lesser_panic();
        }
        let how = match (self.me().panic.take(), Polled::from_number(outcome)) {
            (_, Some(Polled::Cancelled)) => "cancelled".into(),
            (Some(message), Some(Polled::Panicked)) => format!("panic: {message}"),
            // A panic that is no error has only its own event.
            _ => "ok".into(),
        };
        self.emit("task.end", [("how", some(how))]);
    }

    /// The executor's own wake-ups, such as those for input, are nobody's notification.
    pub(super) fn wake_task(&mut self, task: u32, is_timer: bool, is_executor: bool) {
        let (by, stamp) = (self.task(), self.record.stamp);
        let Some(woken) = self.threads.get_mut(&task).filter(|it| it.id != by || is_executor) else { return };
        woken.polls.expired = (is_timer && woken.wait.is_some()).then_some(stamp);
        let (seq, wait) = (woken.polls.count, woken.wait);
        if let (Some(Wait::Condition(condition, None)), false) = (wait, is_timer || is_executor) {
            let seq = self.notify(condition, false, 1);
            self.threads.entry(task).or_default().wait = Some(Wait::Condition(condition, Some(seq)));
        }
        if task & TASK != 0 {
            (self.record.task, self.record.origin) = (task, Origin::default());
            let by = (!is_timer && !is_executor).then(|| by.into());
            self.emit_inferred("task.wake", [("by", by), ("seq", some(seq))]);
        }
    }

    pub(super) fn join_task(&mut self, task: u32) {
        if let Some(child) = self.id(task) {
            self.emit_inferred("task.joined", [("child", some(child))]);
        }
    }
}

/// The duration that a sleep has asked for, from the time that it took. Tokio rounds a deadline up to its next tick.
fn whole_ticks(ns: u64) -> u64 {
    (ns.saturating_sub(TICK / 4) / TICK * TICK).max(TICK.min(ns))
}

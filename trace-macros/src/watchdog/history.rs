//! Collects, for the in-process watchdog, the facts that only the events show, and the task slots do not.
//!
//! Each thread writes its own chunks, so the events are not read in the order of time. Every fact is therefore a set, a
//! count or the latest of its kind.

use std::collections::{BTreeSet, HashMap};
use std::fs::File;

use peerscope_format::shape::Record;
use peerscope_format::vocabulary::{Body, Common, Kind, TimerFire, TimerStop, Waiting};
use peerscope_format::wire::{Context, Image};

use super::picture::{Object, Picture, escaped, object, show};

/// A task or a queue is still if it had no event for this long. That is less than any overdue wait, because the last
/// step of a task can be recorded just after the wait for it has begun.
const STILL_NS: u64 = 500_000_000;

/// What had happened when a [`Picture`] was taken. All times are in ns since the trace's start.
#[derive(Default)]
pub(super) struct History {
    now: u64,
    /// Only the tasks of the picture.
    tasks: HashMap<String, Past>,
    /// By channel: the tasks that have received from it.
    receivers: HashMap<Object, BTreeSet<String>>,
    /// By channel or semaphore: when a value was last taken, or a permit returned.
    last_freed: HashMap<Object, u64>,
    /// The requests that tasks of the picture handle, and that have no reply yet.
    unanswered: BTreeSet<String>,
    /// The incarnations of peers that have stopped.
    stopped: Vec<Context>,
}

#[derive(Default)]
struct Past {
    last_event: u64,
    /// The time of its last event that does not merely prepare a wait.
    last_step: u64,
    /// That step, if it was a send.
    request: Option<Request>,
    is_async: bool,
    /// By timer, or `None` for sleeps: how many more have begun than ended.
    timers: HashMap<Option<String>, i64>,
}

/// A value that a task has sent just before its wait.
pub(super) struct Request {
    pub(super) channel: Object,
    pub(super) src: Option<String>,
}

impl History {
    /// Reads all events, unless that would take too much of the program's memory.
    pub(super) fn of(mut trace: &File, picture: &Picture) -> Option<History> {
        const MAX_BYTES: u64 = 64 << 20;
        trace.metadata().ok().filter(|file| file.len() <= MAX_BYTES)?;
        let (image, _) = Image::read(&mut trace).ok()?;
        let clock = image.clock();
        let mut history = History { now: picture.now, ..History::default() };
        for (id, task) in &picture.tasks {
            history.tasks.insert(id.clone(), Past::default());
            history.unanswered.extend(task.handles.clone());
        }
        for chunk in &image.chunks {
            for raw in image.records(chunk).map_while(Result::ok) {
                let shape = image.tables.shapes.get(raw.shape.into())?;
                let record = Record::new(shape, &chunk.payload[raw.values], &image.tables.strings);
                history.take_in(&record, image.tables.whose(raw.context, raw.task), clock.ns(raw.ticks));
            }
        }
        Some(history)
    }

    fn take_in(&mut self, record: &Record<'_>, whose: Context, time: u64) {
        let task = whose.task.as_ref().map(show);
        if let Some(past) = task.as_ref().and_then(|task| self.tasks.get_mut(task)) {
            past.take_in(record, time);
        }
        match record.body() {
            Body::ChanReceived(body) if is_success(body.outcome) => {
                self.receivers.entry(object(record)).or_default().extend(task);
                self.note_freed(object(record), time);
            }
            Body::SemRelease(_) => self.note_freed(object(record), time),
            Body::RpcReply(body) => {
                if let Some(rpc) = body.rpc {
                    self.unanswered.remove(&escaped(&rpc.to_string()));
                }
            }
            Body::PeerStop(_) => self.stopped.push(Context { task: None, ..whose }),
            _ => {}
        }
    }

    fn note_freed(&mut self, object: Object, time: u64) {
        let last = self.last_freed.entry(object).or_default();
        *last = time.max(*last);
    }

    /// The tasks that have received from `channel`; `None` if none has.
    pub(super) fn receivers(&self, channel: &str) -> Option<&BTreeSet<String>> {
        self.receivers.get(channel)
    }

    /// Whether tasks still take values from this channel, or return permits to this semaphore.
    pub(super) fn moves(&self, object: &str) -> bool {
        self.last_freed.get(object).is_some_and(|last| self.is_recent(*last))
    }

    /// Whether `task`, which took a lock at `acquired`, has long recorded nothing.
    pub(super) fn is_silent(&self, task: &str, acquired: u64) -> bool {
        acquired <= self.now && self.tasks.get(task).is_some_and(|past| !self.is_recent(past.last_event))
    }

    /// The request that `task` sent just before its wait that began at `since`.
    pub(super) fn request(&self, task: &str, since: u64) -> Option<&Request> {
        self.tasks.get(task)?.request.as_ref().filter(|_| since <= self.now)
    }

    /// Whether a timer of the async `task` is pending. Its slot shows only the wait that began last.
    pub(super) fn has_timer(&self, task: &str) -> bool {
        self.tasks.get(task).is_some_and(|past| past.is_async && past.timers.values().any(|open| *open > 0))
    }

    /// Whether no task has replied to `rpc`. The task that received it may have left that to another.
    pub(super) fn is_unanswered(&self, rpc: &str) -> bool {
        self.unanswered.contains(rpc)
    }

    pub(super) fn has_stopped(&self, peer: &Context) -> bool {
        self.stopped.contains(peer)
    }

    fn is_recent(&self, time: u64) -> bool {
        self.now.saturating_sub(time) < STILL_NS
    }
}

impl Past {
    fn take_in(&mut self, record: &Record<'_>, time: u64) {
        self.last_event = time.max(self.last_event);
        match record.body() {
            Body::TaskPoll(_) => self.is_async = true,
            Body::Sleep(_) => self.count_timer(None, 1),
            Body::SleepEnd(_) => self.count_timer(None, -1),
            Body::TimerSet(body) if body.select.is_some() => self.count_timer(body.timer.map(|id| id.to_string()), 1),
            Body::TimerStop(TimerStop { timer: Some(id), .. }) | Body::TimerFire(TimerFire { timer: Some(id), .. }) => {
                self.count_timer(Some(id.to_string()), -1);
            }
            _ => {}
        }
        if time >= self.last_step && !record.kind().is_none_or(prepares_wait) {
            let is_send = matches!(record.body(), Body::ChanSent(body) if is_success(body.outcome));
            let src = || record.common::<&str>(Common::Src).map(escaped);
            self.last_step = time;
            self.request = is_send.then(|| Request { channel: object(record), src: src() });
        }
    }

    fn count_timer(&mut self, timer: Option<String>, change: i64) {
        let open = self.timers.remove(&timer).unwrap_or(0) + change;
        if open != 0 {
            self.timers.insert(timer, open);
        }
    }
}

fn is_success(outcome: Option<&str>) -> bool {
    matches!(outcome, None | Some("ok"))
}

/// Whether a task can record an event of this kind between a request and the wait for its reply.
fn prepares_wait(kind: Kind) -> bool {
    use Kind::{ChanNew, ChanRecv, LockAcquire, LockRelease, Log, SpanEnter, SpanExit, TimerSet};
    kind.waiting() == Waiting::Keeps
        || matches!(kind, ChanNew | ChanRecv | LockAcquire | LockRelease | Log | SpanEnter | SpanExit | TimerSet)
}

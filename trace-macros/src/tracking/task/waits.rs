//! Records async waits on objects that are polled by reference, such as a channel receiver that is used as a stream in
//! `select!`.
//!
//! When a task abandons such a wait, nothing is dropped, so no destructor can record the cancellation. Instead, the
//! task keeps a list of its open waits. After each poll, it cancels those that were not polled again. Outside a tracked
//! task, these waits are not recorded.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::task::Waker;

use peerscope_format::vocabulary::Kind;

use super::wake;
use crate::recording::context::task;
use crate::recording::site::Site;
use crate::tracking::seen::Seen;

/// What a task waits for: a channel with this id, or this many nanoseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Target {
    Receive(u64),
    Send(u64),
    Sleep(u64),
}

#[derive(Debug)]
struct Open {
    task: u64,
    seen: Seen,
    target: Target,
    /// Whether the wait is under a combinator such as `FuturesUnordered`, which polls only the futures that were woken.
    is_nested: bool,
    polled: AtomicBool,
    ended: AtomicBool,
}

impl Open {
    fn begin(&self) {
        static RECEIVE: Site = Site::primitive(Kind::ChanRecv, &["chan"]);
        static SEND: Site = Site::primitive(Kind::ChanSend, &["chan"]);
        static SLEEP: Site = Site::primitive(Kind::Sleep, &["for"]);
        task::awaits(|| match self.target {
            Target::Receive(channel) => self.seen.record(&RECEIVE, &(channel,)),
            Target::Send(channel) => self.seen.record(&SEND, &(channel,)),
            Target::Sleep(ns) => self.seen.record(&SLEEP, &(ns,)),
        });
    }

    fn end(&self, outcome: Option<&str>) {
        static RECEIVE: Site = Site::primitive(Kind::ChanReceived, &["chan", "outcome"]);
        static SEND: Site = Site::primitive(Kind::ChanSent, &["chan", "outcome"]);
        static SLEEP: Site = Site::primitive(Kind::SleepEnd, &["outcome"]);
        match self.target {
            _ if self.ended.swap(true, Relaxed) => {}
            Target::Receive(channel) => self.seen.record(&RECEIVE, &(channel, outcome)),
            Target::Send(channel) => self.seen.record(&SEND, &(channel, outcome)),
            Target::Sleep(_) => self.seen.record(&SLEEP, &(outcome,)),
        }
    }

    fn is_current(&self) -> bool {
        !self.ended.load(Relaxed) && self.task == task::current_id()
    }
}

thread_local! {
    /// The waits of the task being polled.
    static POLLED: RefCell<Option<Vec<Arc<Open>>>> = const { RefCell::new(None) };
}

/// The open waits of one task.
#[derive(Debug, Default)]
pub(super) struct OpenWaits(Option<Vec<Arc<Open>>>);

impl OpenWaits {
    pub(super) fn during<R>(&mut self, poll: impl FnOnce() -> R) -> R {
        struct Lent<'a>(&'a mut OpenWaits);
        impl Drop for Lent<'_> {
            fn drop(&mut self) {
                self.0.swap();
                self.0.retain(|open| open.polled.swap(false, Relaxed) || open.is_nested && Arc::strong_count(open) > 1);
            }
        }
        self.0.get_or_insert_default();
        self.swap();
        let _lent = Lent(self);
        poll()
    }

    pub(super) fn cancel_all(&mut self) {
        self.retain(|_| false);
    }

    fn swap(&mut self) {
        let _ = POLLED.try_with(|polled| self.0 = polled.replace(self.0.take()));
    }

    fn retain(&mut self, keep: impl Fn(&Arc<Open>) -> bool) {
        self.0.get_or_insert_default().retain(|open| {
            if !keep(open) {
                open.end(Some("cancelled"));
            }
            !open.ended.load(Relaxed)
        });
    }
}

/// The wait on one object, if there is one.
#[derive(Debug, Default)]
pub(crate) struct Wait(Option<Arc<Open>>);

impl Wait {
    /// Begins or continues the wait after the object returned `Pending`.
    pub(crate) fn pending(&mut self, seen: Option<Seen>, waker: &Waker, target: impl FnOnce(Seen) -> Target) {
        let Some(seen) = seen else { return };
        wake::note_pending(waker, 1);
        if let Some(open) = self.0.as_ref().filter(|open| open.is_current()) {
            return open.polled.store(true, Relaxed);
        }
        let _ = POLLED.try_with(|waits| {
            let Some(waits) = &mut *waits.borrow_mut() else { return };
            let (task, target, is_nested) = (task::current_id(), target(seen), !wake::is_own(waker));
            let open = Open { task, seen, target, is_nested, polled: true.into(), ended: false.into() };
            open.begin();
            waits.push(self.0.insert(Arc::new(open)).clone());
        });
    }

    /// Records the end of the wait; no `outcome` means success.
    pub(crate) fn end(&mut self, outcome: Option<&str>) {
        if let Some(open) = self.0.take().filter(|open| open.is_current()) {
            open.end(outcome);
        }
    }

    /// Ends the wait without an event, which the caller records at the returned line.
    pub(crate) fn take(&mut self) -> Option<Seen> {
        let open = self.0.take().filter(|open| open.is_current())?;
        open.ended.store(true, Relaxed);
        Some(open.seen)
    }
}

impl Drop for Wait {
    fn drop(&mut self) {
        self.end(Some("cancelled"));
    }
}

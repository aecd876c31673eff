//! Helpers for acquiring the tracked tokio locks.
//!
//! [`Taking`] records an async task's wait for a lock, and its cancellation. The two functions support the `blocking_*`
//! methods, which are called from ordinary threads.

use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use super::super::wait::Wait;
use crate::tracking::lock::{Held, Lock, Mode};
use crate::tracking::provoke::Point;
use crate::tracking::seen::Seen;

/// An acquisition in progress.
pub(super) struct Taking<'a> {
    lock: &'a Lock,
    mode: Mode,
}

impl<'a> Taking<'a> {
    pub(super) fn new(lock: &'a Lock, mode: Mode) -> Self {
        Taking { lock, mode }
    }

    /// Records that the lock was acquired.
    pub(super) fn held(self, seen: Option<Seen>) -> Held<'a> {
        self.lock.acquired(seen, self.mode, None)
    }
}

impl Wait for Taking<'_> {
    const POINT: Option<Point> = Some(Point::Lock);

    fn begins(&mut self, seen: Seen) {
        self.lock.waits(seen, self.mode);
    }

    fn is_cancelled(&self, seen: Seen) {
        self.lock.refused(seen, self.mode, "cancelled");
    }
}

/// Panics if this thread runs async tasks, as tokio's blocking methods do. Call it before the non-blocking attempt,
/// which would not panic.
#[track_caller]
pub(super) fn check_may_block() {
    drop(::tokio::sync::Mutex::const_new(()).blocking_lock());
}

/// Blocks on `future`, for the blocking methods that older versions of tokio lack.
#[track_caller]
pub(super) fn block_on<F: Future>(future: F) -> F::Output {
    // Wakes the thread through a channel. `thread::park` would consume a token that belongs to the program.
    struct Signal(std::sync::mpsc::Sender<()>);
    impl Wake for Signal {
        fn wake(self: Arc<Self>) {
            let _ = self.0.send(());
        }
    }
    check_may_block();
    let (wake, woken) = std::sync::mpsc::channel();
    let waker = Waker::from(Arc::new(Signal(wake)));
    let mut future = std::pin::pin!(::tokio::task::coop::unconstrained(future));
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return output;
        }
        let _ = woken.recv();
    }
}

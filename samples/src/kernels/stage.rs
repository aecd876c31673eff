//! Helpers for the kernels (minimal versions of published bugs): threads that start in order, and Go-style channels.
//!
//! Each kernel needs one particular interleaving. [`start`] forces it by returning only once the new thread has blocked
//! or ended. This synchronization does not appear in the trace, and does not depend on timing.

use std::sync::{Mutex, MutexGuard, PoisonError, mpsc};
use std::thread::JoinHandle;

use peerscope::crossbeam::channel::{Receiver, Sender, named_bounded};
use peerscope::thread;

use crate::asleep::Sleeper;

/// The threads of this process that [`start`] has started.
static STARTED: Mutex<Vec<JoinHandle<()>>> = Mutex::new(Vec::new());

fn started() -> MutexGuard<'static, Vec<JoinHandle<()>>> {
    STARTED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts a thread, and returns once that thread has blocked or ended.
#[track_caller]
pub(super) fn start(name: &str, work: impl FnOnce() + Send + 'static) -> Sleeper {
    let (sender, receiver) = mpsc::channel();
    let thread = thread::Builder::new().name(name.to_owned()).spawn(move || {
        let _ = sender.send(Sleeper::this_thread());
        work();
    });
    started().push(thread.expect("a thread can be started").into_inner());
    let sleeper = receiver.recv().expect("the thread sends its handle");
    sleeper.until_asleep();
    sleeper
}

/// Runs `play` on its own thread, as Go runs a test, and waits for all threads that it started.
///
/// # Errors
/// If a thread panicked.
pub(super) fn run(play: impl FnOnce() + Send + 'static) -> Result<(), String> {
    // Spawn without tracking, so that the waiting thread, which is not part of the kernel, records no events.
    let test = std::thread::Builder::new().name("test".to_owned()).spawn(play);
    let mut next = Some(test.map_err(|error| error.to_string())?);
    while let Some(thread) = next {
        thread.join().map_err(|_| "a thread panicked")?;
        next = started().pop();
    }
    Ok(())
}

/// Leaks `value`, so that all threads can share it.
pub(super) fn shared<T>(value: T) -> &'static T {
    Box::leak(Box::new(value))
}

/// A Go-style channel: every user has both ends, so it never disconnects, and only [`Channel::close`] closes it. A Rust
/// channel behaves like this when both of its ends live in one struct.
pub(super) struct Channel<T: 'static> {
    sender: Mutex<Option<Sender<T>>>,
    /// The receiver, for use in a `select!`.
    pub(super) receiver: Receiver<T>,
}

/// Creates a channel with this capacity. With capacity 0, a send blocks until another thread receives.
#[track_caller]
pub(super) fn channel<T>(name: &'static str, capacity: usize) -> &'static Channel<T> {
    let (sender, receiver) = named_bounded(name, capacity);
    shared(Channel { sender: Mutex::new(Some(sender)), receiver })
}

impl<T> Channel<T> {
    /// Returns a sender, for use in a `select!`.
    pub(super) fn sender(&self) -> Sender<T> {
        let sender = self.sender.lock().unwrap_or_else(PoisonError::into_inner);
        sender.clone().expect("nobody sends on a closed channel")
    }

    #[track_caller]
    pub(super) fn send(&self, value: T) {
        self.sender().send(value).unwrap_or_else(|_| unreachable!("there is always a receiver"));
    }

    /// The next value; `None` when the channel is closed and empty.
    #[track_caller]
    pub(super) fn receive(&self) -> Option<T> {
        self.receiver.recv().ok()
    }

    /// Receives `count` values, or fewer if the channel is closed.
    #[track_caller]
    pub(super) fn take(&self, count: usize) {
        for _ in 0..count {
            let _ = self.receiver.recv();
        }
    }

    pub(super) fn close(&self) {
        drop(self.sender.lock().unwrap_or_else(PoisonError::into_inner).take());
    }
}

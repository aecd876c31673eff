// Included by `originals.rs`: the common part of a program that exercises tokio's API. It takes `tokio` from the
// enclosing module, so it runs once on the original types and once on the tracked ones.

use std::future::{Future, pending, poll_fn, ready};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use tokio::runtime::{Builder, Handle, LocalRuntime, Runtime, RuntimeFlavor};
use tokio::sync::{
    Barrier, MappedMutexGuard, Mutex, MutexGuard, Notify, OnceCell, OwnedMappedMutexGuard, OwnedMutexGuard,
    OwnedRwLockMappedWriteGuard, OwnedRwLockReadGuard, OwnedRwLockWriteGuard, OwnedSemaphorePermit, RwLock,
    RwLockMappedWriteGuard, RwLockReadGuard, RwLockWriteGuard, Semaphore, SemaphorePermit, SetError, SetOnce,
};
use tokio::sync::{broadcast, mpsc, oneshot, watch};
use tokio::task::{self, JoinHandle, JoinSet, LocalSet};
use tokio::time::{self, Instant};

const SOON: Duration = Duration::from_millis(1);

/// Observations as strings, so that two runs can be compared.
type Seen = Vec<String>;

/// Adds each expression and its value to the observations.
macro_rules! see {
    ($seen:ident: $($value:expr),* $(,)?) => { $( $seen.push(format!("{}: {:?}", stringify!($value), $value)); )* };
}

/// Runs `future` on this thread with paused time, which advances whenever the runtime is idle.
fn run_here<F: Future>(future: F) -> F::Output {
    let runtime = Builder::new_current_thread().enable_all().start_paused(true).build().expect("a runtime");
    runtime.block_on(future)
}

/// Polls a future once, and returns the result.
fn first_poll<F: Future>(future: Pin<&mut F>) -> Poll<F::Output> {
    future.poll(&mut Context::from_waker(Waker::noop()))
}

fn is_shared<T: Send + Sync>() {}
fn is_sent<T: Send>() {}

/// Checks that the types have the same auto traits as the originals.
fn are_shared_as_before() {
    is_shared::<(Mutex<u32>, RwLock<u32>, Semaphore, Notify, Barrier, OnceCell<u32>, SetOnce<u32>)>();
    is_shared::<(MutexGuard<'_, u32>, MappedMutexGuard<'_, u32>, OwnedMutexGuard<u32>, OwnedMappedMutexGuard<u32>)>();
    is_shared::<(RwLockReadGuard<'_, u32>, RwLockWriteGuard<'_, u32>, RwLockMappedWriteGuard<'_, u32>)>();
    is_shared::<(OwnedRwLockReadGuard<u32>, OwnedRwLockWriteGuard<u32>, OwnedRwLockMappedWriteGuard<u32>)>();
    is_shared::<(SemaphorePermit<'_>, OwnedSemaphorePermit)>();
    is_shared::<(mpsc::Sender<u32>, mpsc::WeakSender<u32>, mpsc::Receiver<u32>, mpsc::OwnedPermit<u32>)>();
    is_shared::<(mpsc::UnboundedSender<u32>, mpsc::WeakUnboundedSender<u32>, mpsc::UnboundedReceiver<u32>)>();
    is_shared::<(oneshot::Sender<u32>, oneshot::Receiver<u32>)>();
    is_shared::<(watch::Sender<u32>, watch::Receiver<u32>)>();
    is_shared::<(broadcast::Sender<u32>, broadcast::WeakSender<u32>, broadcast::Receiver<u32>)>();
    is_shared::<(JoinHandle<u32>, JoinSet<u32>, Runtime, Handle)>();
    is_sent::<(tokio::sync::futures::Notified<'_>, tokio::sync::futures::OwnedNotified, time::Sleep)>();
}

macro_rules! sizes {
    ($($type:ty),* $(,)?) => { vec![$((stringify!($type), size_of::<$type>())),*] };
}

/// Returns the sizes of the owned guards.
pub(crate) fn sizes_of_owned() -> Vec<(&'static str, usize)> {
    sizes![
        OwnedMutexGuard<u32>,
        OwnedMappedMutexGuard<u32>,
        OwnedRwLockReadGuard<u32>,
        OwnedRwLockWriteGuard<u32>,
        OwnedRwLockMappedWriteGuard<u32>,
        OwnedSemaphorePermit,
    ]
}

pub(crate) fn sizes() -> Vec<(&'static str, usize)> {
    sizes![
        Mutex<u32>,
        MutexGuard<'_, u32>,
        MappedMutexGuard<'_, u32>,
        RwLock<u32>,
        RwLockReadGuard<'_, u32>,
        RwLockWriteGuard<'_, u32>,
        RwLockMappedWriteGuard<'_, u32>,
        Semaphore,
        SemaphorePermit<'_>,
        Notify,
        Barrier,
        OnceCell<u32>,
        SetOnce<u32>,
        mpsc::Sender<u32>,
        mpsc::WeakSender<u32>,
        mpsc::Receiver<u32>,
        mpsc::Permit<'_, u32>,
        mpsc::OwnedPermit<u32>,
        mpsc::UnboundedSender<u32>,
        mpsc::WeakUnboundedSender<u32>,
        mpsc::UnboundedReceiver<u32>,
        oneshot::Sender<u32>,
        oneshot::Receiver<u32>,
        watch::Sender<u32>,
        watch::Receiver<u32>,
        broadcast::Sender<u32>,
        broadcast::WeakSender<u32>,
        broadcast::Receiver<u32>,
        JoinHandle<u32>,
        JoinSet<u32>,
        time::Sleep,
        time::Interval,
    ]
}

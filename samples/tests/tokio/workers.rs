//! Test programs that hang on tokio's multi-thread runtime, and do not declare that all their tasks are tracked.

use std::sync::Arc;
use std::time::Duration;

use peerscope::tokio;
use peerscope_detect::finding::OVERDUE_WAIT;
use tokio::sync::{Barrier, Mutex, Notify, Semaphore, mpsc};
use tokio::task::{JoinSet, yield_now};
use tokio::time::sleep;

/// A program with its name, and the detector that must report the root cause. A ticker leaves these hangs without a
/// proof.
pub(crate) type Hang = (&'static str, fn(), &'static str);

pub(crate) const PROGRAMS: &[Hang] = &[
    ("a queued future is abandoned", || run(true, abandoned_in_queue()), OVERDUE_WAIT),
    ("a future with a permit is abandoned", || run(true, abandoned_with_permit()), OVERDUE_WAIT),
    ("full mailboxes", || run(true, full_mailboxes()), OVERDUE_WAIT),
    ("two permits each", || run(true, two_permits_each()), OVERDUE_WAIT),
    ("a queued future is abandoned, no ticker", || run(false, abandoned_in_queue()), "future-not-polled"),
    ("full mailboxes, no ticker", || run(false, full_mailboxes()), "deadlock-cycle"),
    ("two permits each, no ticker", || run(false, two_permits_each()), "pool-exhausted"),
    ("an early notification", || run(false, early_notification()), "lost-wakeup"),
    ("an untracked lock", || run(false, untracked_lock()), "blocking-poll"),
];

const TICK: Duration = Duration::from_millis(50);

fn run(has_ticker: bool, program: impl Future<Output = ()> + Send + 'static) {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    if has_ticker {
        runtime.spawn(async {
            loop {
                sleep(TICK).await;
            }
        });
    }
    let (_submit, mut jobs) = mpsc::channel::<()>(1);
    runtime.spawn(async move {
        peerscope::mark_daemon();
        jobs.recv().await
    });
    runtime.block_on(runtime.spawn(program)).unwrap();
}

async fn poll_once(future: impl Future) {
    tokio::select! { biased; _ = future => {}, () = async {} => {} }
}

async fn abandoned_in_queue() {
    let lock = Mutex::new(());
    let guard = lock.lock().await;
    let mut first = Box::pin(lock.lock());
    poll_once(&mut first).await;
    drop(guard);
    drop(lock.lock().await);
}

async fn abandoned_with_permit() {
    let pool = Semaphore::new(1);
    let mut first = Box::pin(async {
        let _permit = pool.acquire().await;
        loop {
            sleep(TICK).await;
        }
    });
    poll_once(&mut first).await;
    drop(pool.acquire().await);
}

async fn full_mailboxes() {
    let ((to_left, left), (to_right, right)) = (mpsc::channel(1), mpsc::channel(1));
    let actor = |mut inbox: mpsc::Receiver<()>, other: mpsc::Sender<()>| async move {
        other.send(()).await.unwrap();
        inbox.recv().await;
        while other.send(()).await.is_ok() {}
    };
    tokio::spawn(actor(left, to_right));
    actor(right, to_left).await;
}

async fn two_permits_each() {
    let shared = Arc::new((Semaphore::new(2), Barrier::new(2)));
    let mut requests = JoinSet::new();
    for shared in [shared.clone(), shared] {
        requests.spawn(async move {
            let _first = shared.0.acquire().await;
            shared.1.wait().await;
            drop(shared.0.acquire().await);
        });
    }
    requests.join_next().await;
}

async fn early_notification() {
    let ready = Notify::new();
    ready.notify_waiters();
    ready.notified().await;
}

async fn untracked_lock() {
    yield_now().await;
    let lock = std::sync::Mutex::new(());
    let _held = lock.lock();
    drop(lock.lock());
}

/// A correct program that is idle forever. Only `mark_external` distinguishes it from a hang.
pub(crate) fn external_channel() {
    let (_signal, signals) = peerscope::sync::mpsc::channel::<()>();
    signals.mark_external();
    signals.recv().unwrap();
}

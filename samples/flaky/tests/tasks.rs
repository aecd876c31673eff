//! Tests of async code on tokio's default runtime, which has one thread. All pass under `cargo test`.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{Mutex, RwLock, mpsc};
use tokio::task::{LocalSet, spawn, spawn_local, yield_now};
use tokio::time::{Instant, sleep, timeout};

/// Loads a value at most once, if no other task runs between the two locks.
async fn load(cache: Arc<RwLock<Vec<u32>>>) {
    let is_empty = cache.read().await.is_empty(); // the check
    if is_empty {
        cache.write().await.push(7); // the update
    }
}

#[tokio::test]
async fn racy_cache() {
    let cache = Arc::new(RwLock::new(Vec::new()));
    for task in [spawn(load(cache.clone())), spawn(load(cache.clone()))] {
        task.await.unwrap();
    }
    assert_eq!(cache.read().await.len(), 1);
}

/// Assumes that a message arrives in one piece.
#[tokio::test]
async fn racy_short_read() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap(); // the server
    let mut client = tokio::net::TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (mut server, _) = listener.accept().await.unwrap();
    for _ in 0..10 {
        client.write_all(b"hello").await.unwrap();
        assert_eq!(server.read(&mut [0; 16]).await.unwrap(), 5);
    }
}

#[tokio::test]
async fn assumes_that_a_yield_runs_the_task() {
    let (sender, mut receiver) = mpsc::channel(1);
    spawn(async move { sender.send(1).await });
    spawn(yield_now());
    yield_now().await;
    assert_eq!(receiver.try_recv(), Ok(1));
}

#[tokio::test]
async fn assumes_the_order_of_local_tasks() {
    let (sender, mut receiver) = mpsc::unbounded_channel();
    let run = async {
        for (number, sender) in [(1, sender.clone()), (2, sender)] {
            spawn_local(async move { sender.send(number) });
        }
        assert_eq!(receiver.recv().await, Some(1));
    };
    LocalSet::new().run_until(run).await;
}

#[tokio::test]
async fn correct_poll_by_hand() {
    let polls = || async {
        let lock = Mutex::new(());
        let mut acquisition = pin!(async { lock.lock().await });
        assert!(poll_fn(|context| Poll::Ready(acquisition.as_mut().poll(context))).await.is_ready());
        assert!(timeout(Duration::ZERO, lock.lock()).await.is_ok());
    };
    for task in [spawn(polls()), spawn(polls())] {
        task.await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn correct_with_a_paused_clock() {
    let start = Instant::now();
    let tasks = [5, 9].map(|seconds| spawn(async move { sleep(Duration::from_secs(seconds)).await }));
    for task in tasks {
        task.await.unwrap();
    }
    assert_eq!(start.elapsed().as_secs(), 9);
}

/// One task holds the lock in one branch, and waits for it in another. Others give up their waits, or are aborted.
#[tokio::test]
async fn correct_waits_for_a_held_lock() {
    let lock = Arc::new(Mutex::new(()));
    let hold = |lock: Arc<Mutex<()>>| async move {
        let _guard = lock.lock().await;
        yield_now().await;
    };
    let guard = lock.lock().await;
    assert!(timeout(Duration::from_millis(5), hold(lock.clone())).await.is_err());
    let [aborted, other] = [spawn(hold(lock.clone())), spawn(hold(lock.clone()))];
    yield_now().await;
    aborted.abort();
    drop(guard);
    tokio::join!(hold(lock.clone()), hold(lock.clone()), async { other.await.unwrap() });
}

#[tokio::test]
#[expect(clippy::await_holding_lock, reason = "the detector is to find it")]
async fn blocking_lock_across_an_await() {
    env_logger::init();
    let state = Arc::new(std::sync::Mutex::new(0));
    let (shared, guard) = (state.clone(), state.lock().unwrap()); // the blocking lock
    let other = spawn(async move {
        sleep(Duration::from_secs(1)).await;
        *shared.lock().unwrap() += 1;
    });
    sleep(Duration::from_millis(20)).await; // the sleep
    log::error!("the state is {}", *guard); // the log line
    drop(guard);
    other.await.unwrap();
}

#[tokio::test]
#[ignore = "hangs"]
async fn async_locks_in_a_cycle() {
    let [left, right] = [(); 2].map(|()| Arc::new(Mutex::new(())));
    let take = |first: Arc<Mutex<()>>, second: Arc<Mutex<()>>| async move {
        let _first = first.lock().await;
        yield_now().await;
        let _second = second.lock().await; // the second lock
    };
    let tasks = [spawn(take(left.clone(), right.clone())), spawn(take(right, left))];
    for task in tasks {
        task.await.unwrap();
    }
}

#[test]
fn another_executor() {
    struct Unpark(std::thread::Thread);
    impl std::task::Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }
    let (sender, receiver) = tokio::sync::oneshot::channel();
    let (waker, mut receiver) = (Arc::new(Unpark(std::thread::current())).into(), pin!(receiver));
    let mut poll = || receiver.as_mut().poll(&mut std::task::Context::from_waker(&waker));
    assert!(poll().is_pending() && sender.send(()).is_ok() && poll().is_ready());
}

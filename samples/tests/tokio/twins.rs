//! Test programs: tokio services that hang, each with a fixed version. Barriers and channels force the interleaving.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Barrier};
use std::time::Duration;

use peerscope::futures::executor::block_on;
use peerscope::futures::{StreamExt, stream};
use peerscope::{sync as blocking, tokio};
use peerscope_detect::finding::OVERDUE_WAIT;
use tokio::runtime::{Builder, Handle};
use tokio::sync::{Mutex, Notify, Semaphore, mpsc, oneshot, watch};
use tokio::task::{block_in_place, spawn_blocking, yield_now};
use tokio::time::sleep;

/// A program that hangs unless its argument, `fixed`, is true.
pub(crate) struct Twin {
    pub(crate) name: &'static str,
    run: fn(bool),
    /// The detector of the only root finding, and a part of its title.
    pub(crate) detector: &'static str,
    pub(crate) title: &'static str,
    /// A part of what `stuck` reports for a hung task, or for an overdue wait.
    pub(crate) stuck: &'static str,
}

const fn twin(name: &'static str, run: fn(bool), [detector, title, stuck]: [&'static str; 3]) -> Twin {
    Twin { name, run, detector, title, stuck }
}

const WORKERS: [&str; 3] = ["blocking-poll", "no other is left to poll", "to be polled"];
const POOL: [&str; 3] = ["pool-exhausted", "blocking pool", "for a thread of the blocking pool"];
const UNPOLLED: [&str; 3] = ["future-not-polled", "no longer polls", "no longer polls"];
const WATCH: [&str; 3] = ["self-deadlock", "watch<u32>", "lock `watch<u32>`"];
const CANCELLED: [&str; 3] = ["channel-without-partner", "was cancelled", "was cancelled"];
const WRONG_WAITER: [&str; 3] = ["notify-one-strands-waiters", "waited again", "waited again"];

/// A hang on a channel or a semaphore has no proof while a timer runs. The warning and `stuck` both have `words`.
const fn overdue(words: &str) -> [&str; 3] {
    [OVERDUE_WAIT, words, words]
}

pub(crate) const TWINS: &[Twin] = &[
    twin("workers-block-on", |fixed| run(workers_block_on(fixed)), WORKERS),
    twin("workers-block-on-ticker", |fixed| beside_ticker(workers_block_on(fixed)), overdue("to send on channel")),
    twin("workers-receive", |fixed| run(workers_receive(fixed)), WORKERS),
    twin("pool-join", |fixed| run(pool_join(fixed)), POOL),
    twin("pool-join-ticker", |fixed| beside_ticker(pool_join(fixed)), POOL),
    twin("pool-channel", |fixed| run(pool_channel(fixed)), POOL),
    twin("buffered-timer", |fixed| beside_ticker(buffered_timer(fixed)), UNPOLLED),
    twin("buffered-reply", |fixed| beside_ticker(buffered_reply(fixed)), overdue("no longer polls")),
    twin("buffered-queue", |fixed| run(buffered_queue(fixed)), UNPOLLED),
    twin("watch-twice", |fixed| run(watch_twice(fixed)), WATCH),
    twin("watch-send", |fixed| run(watch_send(fixed)), WATCH),
    twin("select-event", |fixed| run(select_event(fixed)), CANCELLED),
    twin("select-tick", |fixed| run(select_tick(fixed, false)), overdue("was cancelled")),
    twin("select-tick-queued", |fixed| run(select_tick(fixed, true)), overdue("was cancelled")),
    twin("notify-one", |fixed| run(notify_one(fixed)), WRONG_WAITER),
    twin("condvar-one", condvar_one, WRONG_WAITER),
];

/// Runs the program `NAME` or `NAME fixed` and exits; returns if there is none.
pub(crate) fn play(name: &str) {
    if let Some(twin) = TWINS.iter().find(|twin| twin.name == name.trim_end_matches(" fixed")) {
        (twin.run)(twin.name != name);
        std::process::exit(0);
    }
}

const TICK: Duration = Duration::from_millis(50);

fn run(program: impl Future<Output = ()>) {
    let runtime = Builder::new_multi_thread().worker_threads(2).max_blocking_threads(2).enable_all().build();
    runtime.unwrap().block_on(program);
}

fn beside_ticker(program: impl Future<Output = ()>) {
    peerscope::thread::spawn(|| {
        peerscope::mark_daemon();
        loop {
            peerscope::thread::sleep(TICK);
        }
    });
    run(program);
}

/// Calls `call` on both workers at once, and `meanwhile` when neither is free.
async fn on_both_workers(fixed: bool, call: impl Fn() + Clone + Send + 'static, meanwhile: impl FnOnce()) {
    let (started, all) = (Arc::new(Barrier::new(2)), Arc::new(Barrier::new(3)));
    let tasks = [(); 2].map(|()| {
        let (call, has_started, all) = (call.clone(), started.clone(), all.clone());
        let task = tokio::spawn(async move {
            has_started.wait();
            all.wait();
            if fixed { block_in_place(call) } else { call() }
        });
        started.wait();
        task
    });
    meanwhile();
    all.wait();
    for task in tasks {
        task.await.unwrap();
    }
}

/// The consumer of a full channel is ready, but both workers block on sending to it.
async fn workers_block_on(fixed: bool) {
    let ((updates, mut store), (resume, resumed)) = (mpsc::channel(1), oneshot::channel());
    let (ready, is_ready) = oneshot::channel();
    updates.send(()).await.unwrap();
    let store = tokio::spawn(async move {
        store.recv().await;
        ready.send(()).unwrap();
        resumed.await.unwrap();
        sleep(TICK).await;
        while store.recv().await.is_some() {}
    });
    is_ready.await.unwrap();
    updates.send(()).await.unwrap();
    on_both_workers(fixed, move || block_on(updates.send(())).unwrap(), || resume.send(()).unwrap()).await;
    store.await.unwrap();
}

/// Both workers block on a condition variable that an async task would notify.
async fn workers_receive(fixed: bool) {
    let loaded = Arc::new((blocking::Mutex::new(false), blocking::Condvar::new()));
    let awaited = loaded.clone();
    let wait = move || drop(awaited.1.wait_while(awaited.0.lock().unwrap(), |loaded| !*loaded));
    let load = async move {
        *loaded.0.lock().unwrap() = true;
        loaded.1.notify_all();
    };
    on_both_workers(fixed, wait, || drop(tokio::spawn(load))).await;
}

/// Runs `job` on both threads of the blocking pool at once, or on one after the other.
async fn fill_pool(fixed: bool, job: fn()) {
    let both = Arc::new(Barrier::new(if fixed { 1 } else { 2 }));
    let start = || {
        let both = both.clone();
        spawn_blocking(move || {
            both.wait();
            job();
        })
    };
    if fixed {
        start().await.unwrap();
        start().await.unwrap();
    } else {
        for job in [start(), start()] {
            job.await.unwrap();
        }
    }
}

async fn pool_join(fixed: bool) {
    fill_pool(fixed, || Handle::current().block_on(spawn_blocking(|| ())).unwrap()).await;
}

async fn pool_channel(fixed: bool) {
    fill_pool(fixed, || {
        let (done, result) = blocking::mpsc::channel();
        spawn_blocking(move || done.send(()));
        result.recv().unwrap();
    })
    .await;
}

/// Runs `body` for each result of a buffered stream: while the stream is suspended, or after it has ended.
async fn for_each_buffered<F: Future>(fixed: bool, futures: impl Iterator<Item = F>, mut body: impl AsyncFnMut()) {
    let mut results = stream::iter(futures).buffered(2);
    if fixed {
        results.count().await;
        return body().await;
    }
    while results.next().await.is_some() {
        body().await;
    }
}

/// The second future holds the lock across a sleep when the first one finishes.
async fn buffered_timer(fixed: bool) {
    let (lock, locked) = (&Mutex::new(()), &Notify::new());
    let fetch = |item| async move {
        if item == 0 {
            return locked.notified().await;
        }
        let _guard = lock.lock().await;
        locked.notify_one();
        sleep(TICK).await;
    };
    for_each_buffered(fixed, (0..2).map(fetch), async || drop(lock.lock().await)).await;
}

/// The second future holds the only permit while it waits for a reply, which arrives.
async fn buffered_reply(fixed: bool) {
    let (pool, acquired) = (&Semaphore::new(1), &Notify::new());
    let fetch = |item| async move {
        if item == 0 {
            return acquired.notified().await;
        }
        let _permit = pool.acquire().await;
        acquired.notify_one();
        let (reply, response) = oneshot::channel();
        tokio::spawn(async move {
            sleep(TICK).await;
            reply.send(())
        });
        response.await.unwrap();
    };
    for_each_buffered(fixed, (0..2).map(fetch), async || drop(pool.acquire().await)).await;
}

/// The first future passes the lock to the second, which is queued for it.
async fn buffered_queue(fixed: bool) {
    let (lock, queued) = (&Mutex::new(()), &Notify::new());
    let fetch = |item| async move {
        if item == 1 {
            queued.notify_one();
        }
        let _guard = lock.lock().await;
        if item == 0 {
            queued.notified().await;
        }
    };
    for_each_buffered(fixed, (0..2).map(fetch), async || drop(lock.lock().await)).await;
}

/// A send arrives between two borrows.
async fn watch_twice(fixed: bool) {
    let (publish, latest) = watch::channel(0_u32);
    let first = latest.borrow();
    let writer = spawn_blocking(move || publish.send(1));
    // Nothing shows when the writer has queued, so the borrow is repeated until it has.
    if !fixed {
        loop {
            std::thread::sleep(TICK);
            drop(latest.borrow());
        }
    }
    drop(first);
    writer.await.unwrap().unwrap();
}

/// A task sends while it borrows.
async fn watch_send(fixed: bool) {
    let (publish, latest) = watch::channel(0_u32);
    let old = latest.borrow();
    let new = *old + 1;
    let _old = (!fixed).then_some(old);
    publish.send(new).unwrap();
}

/// Serves requests until their channel closes. `interrupt` completes while the first one is handled.
async fn serve(fixed: bool, mut requests: mpsc::Receiver<mpsc::Sender<()>>, mut interrupt: impl AsyncFnMut()) {
    let handle = async |reply: Option<mpsc::Sender<()>>| {
        let reply = reply?;
        sleep(if fixed { TICK } else { Duration::from_secs(3_600) }).await;
        reply.send(()).await.ok()
    };
    loop {
        let served = if fixed {
            tokio::select! { biased; request = requests.recv() => handle(request).await, () = interrupt() => continue }
        } else {
            tokio::select! {
                biased;
                served = async { handle(requests.recv().await).await } => served,
                () = interrupt() => continue,
            }
        };
        if served.is_none() {
            return;
        }
    }
}

/// Set once the request is in the queue and in the trace. The queue's capacity changes before either.
static IS_SENT: AtomicBool = AtomicBool::new(false);

/// The caller keeps a sender of its reply channel, so a dropped request does not close it.
async fn call(server: mpsc::Sender<mpsc::Sender<()>>) {
    let (reply, mut replies) = mpsc::channel(1);
    server.send(reply.clone()).await.unwrap();
    IS_SENT.store(true, Ordering::Release);
    replies.recv().await;
}

async fn select_event(fixed: bool) {
    let ((server, requests), reload) = (mpsc::channel(1), Arc::new(Notify::new()));
    let (queue, notify) = (server.clone(), reload.clone());
    let caller = tokio::spawn(call(server));
    while !IS_SENT.load(Ordering::Acquire) {
        yield_now().await;
    }
    let reloads = async move {
        while queue.capacity() == 0 {
            yield_now().await;
        }
        notify.notify_one();
    };
    tokio::join!(serve(fixed, requests, async || reload.notified().await), reloads);
    caller.await.unwrap();
}

/// If the request `is_queued` before the server starts, the handler's sleep begins before the tick's, and ends after it.
async fn select_tick(fixed: bool, is_queued: bool) {
    let (server, requests) = mpsc::channel(1);
    let caller = tokio::spawn(call(server));
    while is_queued && !IS_SENT.load(Ordering::Acquire) {
        yield_now().await;
    }
    serve(fixed, requests, async || sleep(TICK).await).await;
    caller.await.unwrap();
}

/// Two tasks wait on one `Notify` for different turns; the notification goes to the one that waited first.
async fn notify_one(fixed: bool) {
    let shared = Arc::new((blocking::Mutex::new(0), Notify::new()));
    let notify = move |notify: &Notify| if fixed { notify.notify_waiters() } else { notify.notify_one() };
    let mut tasks = Vec::new();
    for turn in [2, 1] {
        let shared = shared.clone();
        let mut task = Box::pin(async move {
            loop {
                let notified = shared.1.notified();
                if *shared.0.lock().unwrap() == turn {
                    break;
                }
                notified.await;
            }
            *shared.0.lock().unwrap() += 1;
            notify(&shared.1);
        });
        let (waits, is_waiting) = std::sync::mpsc::channel();
        tasks.push(tokio::spawn(async move {
            tokio::select! { biased; () = &mut task => {}, () = async {} => {} }
            waits.send(()).unwrap();
            task.await;
        }));
        is_waiting.recv().unwrap();
    }
    *shared.0.lock().unwrap() = 1;
    notify(&shared.1);
    for task in tasks {
        task.await.unwrap();
    }
}

/// The same with threads. Linux wakes the thread that has slept longest.
fn condvar_one(fixed: bool) {
    let shared = Arc::new((blocking::Mutex::new(0), blocking::Condvar::new()));
    let notify = move |changed: &blocking::Condvar| if fixed { changed.notify_all() } else { changed.notify_one() };
    let threads = [2, 1].map(|turn| {
        let (shared, (started, thread_id)) = (shared.clone(), std::sync::mpsc::channel());
        let thread = peerscope::thread::spawn(move || {
            let mut now = shared.0.lock().unwrap();
            started.send(std::fs::canonicalize("/proc/thread-self").unwrap()).unwrap();
            while *now != turn {
                now = shared.1.wait(now).unwrap();
            }
            *now += 1;
            notify(&shared.1);
        });
        let status = thread_id.recv().unwrap().join("status");
        while !std::fs::read_to_string(&status).unwrap().contains("(sleeping)") {
            std::thread::yield_now();
        }
        thread
    });
    *shared.0.lock().unwrap() = 1;
    notify(&shared.1);
    threads.into_iter().for_each(|thread| thread.join().unwrap());
}

//! Correct tokio workloads that run forever. A test kills them at a random moment, and expects no error findings.

use std::sync::Arc;

use peerscope::tokio;
use tokio::runtime::Builder;
use tokio::sync::{Barrier, Mutex, Notify, Semaphore, broadcast, mpsc, oneshot, watch};
use tokio::task::JoinSet;

use super::threads::{listener, repeat};
use super::{Shape, Workload};

pub(super) const WORKLOADS: &[Workload] = &[
    ("async pool", |shape| run(shape, pool(shape))),
    ("async seeded pool", |shape| run(shape, seeded_pool(shape))),
    ("async actor", |shape| run(shape, actor(shape))),
    ("async loopback server", |shape| run(shape, server(shape))),
    ("async stdin server", |shape| run(shape, stdin(shape))),
    ("async untracked producer", |shape| run(shape, untracked(shape))),
    ("async semaphore", |shape| run(shape, semaphore(shape))),
    ("async join of two lock users", |shape| run(shape, joined(shape))),
    ("async select", |shape| run(shape, select(shape))),
    ("async notify", |shape| run(shape, notify(shape))),
    ("async barrier", |shape| run(shape, barrier(shape))),
];

fn run(shape: Shape, main: impl Future<Output = ()>) {
    let runtime = match shape.threads {
        0 => Builder::new_current_thread().enable_all().build(),
        threads => Builder::new_multi_thread().worker_threads(threads).enable_all().build(),
    };
    runtime.unwrap().block_on(main);
}

/// Lets time pass in a tracked or untracked timer, a timeout, the blocking pool, or a computation within the poll.
async fn pause(shape: Shape) {
    match shape.style {
        0 | 1 => tokio::time::sleep(shape.pause).await,
        2 => ::tokio::time::sleep(shape.pause).await,
        3 | 5 => tokio::task::spawn_blocking(move || shape.pause()).await.unwrap(),
        4 => ::tokio::task::spawn_blocking(move || shape.pause()).await.unwrap(),
        6 => _ = tokio::time::timeout(shape.pause, Notify::new().notified()).await,
        _ => {
            shape.pause();
            tokio::task::yield_now().await;
        }
    }
}

/// Repeats `step` on each of the shape's tasks, and joins them.
async fn workers<T, F>(shape: Shape, shared: T, step: fn(Shape, T) -> F)
where
    T: Clone + Send + 'static,
    F: Future<Output = ()> + Send + 'static,
{
    let mut tasks = JoinSet::new();
    for shared in vec![shared; shape.workers] {
        tasks.spawn(async move {
            loop {
                step(shape, shared.clone()).await;
            }
        });
    }
    tasks.join_next().await;
}

async fn consume(shape: Shape, jobs: mpsc::Receiver<()>) {
    workers(shape, Arc::new(Mutex::new(jobs)), |_, jobs| async move { jobs.lock().await.recv().await.unwrap() }).await;
}

async fn pool(shape: Shape) {
    let (submit, jobs) = mpsc::channel(shape.capacity + 1);
    tokio::spawn(consume(shape, jobs));
    loop {
        pause(shape).await;
        submit.send(()).await.unwrap();
    }
}

async fn seeded_pool(shape: Shape) {
    let (submit, mut jobs) = mpsc::channel(1);
    submit.send(()).await.unwrap();
    tokio::spawn(workers(shape, submit, |shape, submit| async move {
        pause(shape).await;
        submit.send(()).await.unwrap();
    }));
    tokio::spawn(async move { while jobs.recv().await.is_some() {} }).await.unwrap();
}

async fn actor(shape: Shape) {
    let (actor, mut requests) = mpsc::channel::<oneshot::Sender<()>>(shape.capacity + 1);
    tokio::spawn(async move {
        while let Some(reply) = requests.recv().await {
            pause(shape).await;
            reply.send(()).unwrap();
        }
    });
    workers(shape, actor, |_, actor| async move {
        let (reply, response) = oneshot::channel();
        actor.send(reply).await.unwrap();
        response.await.unwrap();
    })
    .await;
}

async fn server(shape: Shape) {
    let listener = listener(shape);
    listener.set_nonblocking(true).unwrap();
    let listener = tokio::net::TcpListener::from_std(listener).unwrap();
    let (submit, jobs) = mpsc::channel(1);
    let accept = async move {
        let shutdown = Notify::new();
        loop {
            let (stream, _) = tokio::select! {
                accepted = listener.accept() => accepted.unwrap(),
                () = shutdown.notified(), if shape.workers > 2 => return,
            };
            let submit = submit.clone();
            tokio::spawn(async move {
                while stream.readable().await.is_ok() {
                    if stream.try_read(&mut [0]).is_ok() {
                        submit.send(()).await.unwrap();
                    }
                }
            });
        }
    };
    tokio::spawn(consume(shape, jobs));
    if shape.style < 4 { accept.await } else { tokio::spawn(accept).await.unwrap() }
}

async fn stdin(shape: Shape) {
    let (submit, jobs) = mpsc::channel(1);
    tokio::task::spawn_blocking(move || std::io::stdin().lines().for_each(|_| submit.blocking_send(()).unwrap()));
    consume(shape, jobs).await;
}

async fn untracked(shape: Shape) {
    let (submit, jobs) = mpsc::channel(1);
    std::thread::spawn(move || repeat(shape, || submit.blocking_send(()).unwrap()));
    consume(shape, jobs).await;
}

async fn semaphore(shape: Shape) {
    workers(shape, Arc::new(Semaphore::new(shape.capacity + 1)), |shape, permits| async move {
        let _permit = permits.acquire().await.unwrap();
        pause(shape).await;
    })
    .await;
}

/// One task both holds a lock and waits for it, in two futures that are both polled.
async fn joined(shape: Shape) {
    workers(shape, Arc::new(Mutex::new(())), |shape, lock| async move {
        let hold = || async {
            let _guard = lock.lock().await;
            pause(shape).await;
        };
        tokio::join!(hold(), hold());
    })
    .await;
}

async fn select(shape: Shape) {
    let (news, _) = broadcast::channel(4);
    let (_stop, stopped) = watch::channel(());
    tokio::spawn(workers(shape, (news.clone(), stopped), |_, (news, mut stopped)| async move {
        let mut news = news.subscribe();
        tokio::select! {
            _ = news.recv() => {}
            _ = stopped.changed() => {}
        }
    }));
    let mut ticks = tokio::time::interval(shape.pause);
    loop {
        ticks.tick().await;
        _ = news.send(());
    }
}

async fn notify(shape: Shape) {
    let ready = Arc::new(Notify::new());
    tokio::spawn(workers(shape, Arc::clone(&ready), |_, ready| async move { ready.notified().await }));
    loop {
        if shape.capacity == 0 {
            ready.notify_waiters()
        } else {
            ready.notify_one()
        }
        pause(shape).await;
    }
}

async fn barrier(shape: Shape) {
    let round = Arc::new(Barrier::new(shape.workers + 1));
    tokio::spawn(workers(shape, Arc::clone(&round), |_, round| async move { _ = round.wait().await }));
    loop {
        pause(shape).await;
        round.wait().await;
    }
}

//! Small tokio programs that each hang because of one bug. The tests check that Peerscope names that bug.

use std::future::pending;
use std::sync::Arc;

use peerscope::sync::{Mutex as BlockingMutex, mpsc as blocking};
use peerscope::tokio;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{Barrier, Mutex, Semaphore, mpsc};
use tokio::task::{LocalSet, spawn_local, yield_now};

/// A program's name, its function, and the severity and detector of its expected finding.
pub(crate) type Hangs = (&'static str, fn(), (&'static str, &'static str));

/// The programs that hang.
#[rustfmt::skip]
pub(crate) const PROGRAMS: &[Hangs] = &[
    ("a receive that is not awaited", receive_that_blocks, ("error", "blocking-poll")),
    ("the same, and another thread lives", || beside_another(receive_that_blocks), ("warning", "blocking-poll")),
    ("a lock that is held across an await", lock_across_await, ("warning", "lock-held-across-await")),
    ("a runtime that is left too early", runtime_left_behind, ("error", "task-never-polled-again")),
    ("two locks in opposite orders", opposite_orders, ("error", "deadlock-cycle")),
    ("a lock that is taken twice", taken_twice, ("error", "self-deadlock")),
    ("a future that nobody can wake", never_woken, ("error", "lost-waker")),
    ("two who wait for each other's first word", both_listen, ("error", "channel-without-partner")),
    ("a permit that is never given back", permit_forgotten, ("error", "stuck-task")),
];

fn on_one_thread() -> Runtime {
    Builder::new_current_thread().build().expect("a runtime")
}

/// Runs `run` next to an untracked thread that never ends.
fn beside_another(run: fn()) {
    std::thread::spawn(|| {
        loop {
            std::thread::sleep(std::time::Duration::from_secs(3_600))
        }
    });
    run();
}

fn receive_that_blocks() {
    on_one_thread().block_on(async {
        let (sender, receiver) = blocking::channel();
        let receives = tokio::spawn(async move { receiver.recv() });
        tokio::spawn(async move { sender.send(1) });
        receives.await.expect("it ends well").expect("it is sent");
    });
}

fn lock_across_await() {
    on_one_thread().block_on(LocalSet::new().run_until(async {
        let state = Arc::new(BlockingMutex::new(0));
        let held = state.clone();
        let holder = spawn_local(async move {
            let _state = held.lock();
            yield_now().await;
        });
        yield_now().await;
        *state.lock().expect("nobody panics") += 1;
        holder.await.expect("it ends well");
    }));
}

fn runtime_left_behind() {
    let runtime = on_one_thread();
    let (sender, receiver) = blocking::channel();
    runtime.block_on(async { drop(tokio::spawn(async move { sender.send(1) })) });
    receiver.recv().expect("it is sent");
}

fn opposite_orders() {
    on_one_thread().block_on(async {
        let accounts = Arc::new((Mutex::new(1), Mutex::new(2)));
        let both = Arc::new(Barrier::new(2));
        let there = |accounts: Arc<(Mutex<i32>, Mutex<i32>)>, both: Arc<Barrier>| async move {
            let _first = accounts.0.lock().await;
            both.wait().await;
            let _second = accounts.1.lock().await;
        };
        let other = tokio::spawn(there(accounts.clone(), both.clone()));
        let _second = accounts.1.lock().await;
        both.wait().await;
        let _first = accounts.0.lock().await;
        other.await.expect("it ends well");
    });
}

fn taken_twice() {
    on_one_thread().block_on(async {
        let state = Mutex::new(0);
        let _held = state.lock().await;
        *state.lock().await += 1;
    });
}

/// Declares that the trace shows all tasks. Otherwise an untracked one might still send or add a permit.
fn promises_all_tasks() {
    peerscope::meta("tasks", "all");
}

fn both_listen() {
    promises_all_tasks();
    on_one_thread().block_on(async {
        let ((say, mut hears), (answer, mut listens)) = (mpsc::channel(1), mpsc::channel(1));
        let other = tokio::spawn(async move {
            let greeting: Option<&str> = hears.recv().await;
            answer.send(greeting).await
        });
        let answered = listens.recv().await;
        say.send("hello").await.expect("the receiver is alive");
        other.await.expect("it ends well").expect("the receiver is alive");
        assert!(answered.is_some());
    });
}

fn permit_forgotten() {
    promises_all_tasks();
    on_one_thread().block_on(async {
        let seats = Semaphore::new(1);
        seats.acquire().await.expect("it is open").forget();
        drop(seats.acquire().await);
    });
}

fn never_woken() {
    on_one_thread().block_on(async {
        tokio::spawn(pending::<()>()).await.expect("it ends well");
    });
}

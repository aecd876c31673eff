//! A correct tokio program, to test for false positives: a chat room whose members join, leave, lag and are evicted.

use std::sync::Arc;
use std::time::Duration;

use peerscope::tokio;
use tokio::runtime::Builder;
use tokio::sync::{Mutex, Notify, Semaphore, mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// The programs and their names.
pub(crate) const PROGRAMS: &[(&str, fn())] = &[
    ("a chat on one thread", || {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        runtime.expect("a runtime").block_on(chat());
    }),
    ("a chat on several threads", || {
        let runtime = Builder::new_multi_thread().worker_threads(2).enable_time().build();
        runtime.expect("a runtime").block_on(chat());
    }),
    ("a worker that blocks while others work", blocked_worker),
];

const MEMBERS: usize = 6;
/// A timeout that never expires in a working run.
const LONG: Duration = Duration::from_secs(60);
const SHORT: Duration = Duration::from_millis(2);

/// A member's chat line, and the channel that acknowledges it.
#[derive(Debug)]
struct Said {
    line: String,
    heard: oneshot::Sender<usize>,
}

/// The state that all members share.
struct Room {
    history: Mutex<Vec<String>>,
    /// Limits how many members can speak at once.
    seats: Semaphore,
    closes: Notify,
}

async fn chat() {
    let room = Arc::new(Room { history: Mutex::new(Vec::new()), seats: Semaphore::new(2), closes: Notify::new() });
    let (say, said) = mpsc::channel(2);
    let host = tokio::spawn(host(room.clone(), said));
    let mut members = JoinSet::new();
    for number in 0..MEMBERS {
        members.spawn(member(number, room.clone(), say.clone()));
    }
    // A member that never sends anything is aborted.
    let silent = tokio::spawn(std::future::pending::<()>());
    while let Some(lines) = members.join_next().await {
        assert_eq!(lines.expect("it ends well"), 3);
    }
    silent.abort();
    assert!(silent.await.expect_err("it was thrown out").is_cancelled());
    room.closes.notify_one();
    assert_eq!(host.await.expect("it ends well"), MEMBERS * 3);
    drop(say);
}

/// Appends each line to the history until the room closes.
async fn host(room: Arc<Room>, mut said: mpsc::Receiver<Said>) -> usize {
    loop {
        tokio::select! {
            Some(Said { line, heard }) = said.recv() => {
                let mut history = room.history.lock().await;
                history.push(line);
                // The sender may have timed out, so ignore a failure.
                let _ = heard.send(history.len());
            }
            () = room.closes.notified() => break,
            () = sleep(LONG) => unreachable!("somebody says something"),
        }
    }
    room.history.lock().await.len()
}

/// Sends three lines, with a delay before each.
async fn member(number: usize, room: Arc<Room>, say: mpsc::Sender<Said>) -> usize {
    for line in 0..3 {
        let nothing = timeout(SHORT, std::future::pending::<()>());
        nothing.await.expect_err("that never comes");
        let _seat = room.seats.acquire().await.expect("there are seats");
        let (heard, hears) = oneshot::channel();
        say.send(Said { line: format!("{number}: {line}"), heard }).await.expect("the room is open");
        timeout(LONG, hears).await.expect("in time").expect("the host answers");
    }
    3
}

/// Blocking a worker is bad style but harmless here, because another thread polls the sender.
fn blocked_worker() {
    let runtime = Builder::new_multi_thread().worker_threads(2).build().expect("a runtime");
    let (sender, receiver) = peerscope::sync::mpsc::channel();
    runtime.block_on(async {
        let mut tasks = JoinSet::new();
        tasks.spawn(async move { assert_eq!(receiver.recv(), Ok(7)) });
        tasks.spawn(async move { sender.send(7).expect("somebody receives") });
        (0..4).for_each(|_| _ = tasks.spawn(tokio::task::yield_now()));
        tasks.join_all().await;
    });
}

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
/// What takes so long does not come.
const LONG: Duration = Duration::from_secs(60);
const SHORT: Duration = Duration::from_millis(2);

/// What a member says, and how it hears that all have got it.
#[derive(Debug)]
struct Said {
    line: String,
    heard: oneshot::Sender<usize>,
}

/// What all share.
struct Room {
    history: Mutex<Vec<String>>,
    /// So many may speak at once.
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
    // Somebody who never says a word is thrown out.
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

/// Writes down what is said until the room closes.
async fn host(room: Arc<Room>, mut said: mpsc::Receiver<Said>) -> usize {
    loop {
        tokio::select! {
            Some(Said { line, heard }) = said.recv() => {
                let mut history = room.history.lock().await;
                history.push(line);
                // Whoever has given up does not listen.
                let _ = heard.send(history.len());
            }
            () = room.closes.notified() => break,
            () = sleep(LONG) => unreachable!("somebody says something"),
        }
    }
    room.history.lock().await.len()
}

/// Says three lines, one after the other, and is late before each.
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

/// Bad manners, and no harm: another thread polls the sender.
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

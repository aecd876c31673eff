//! Tests that use unmodified tokio and parking_lot, as input for the simulator. Some are correct, and some have bugs.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

const HOUR: Duration = Duration::from_secs(3600);

async fn echo() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    tokio::spawn(async move {
        let (mut server, _) = listener.accept().await.unwrap();
        while let Ok(byte) = server.read_u8().await {
            sleep(HOUR).await;
            server.write_u8(byte).await.unwrap();
        }
    });
    for byte in 0..12 {
        client.write_u8(byte).await.unwrap();
        assert_eq!(timeout(2 * HOUR, client.read_u8()).await.unwrap().unwrap(), byte);
    }
}

#[tokio::test]
async fn correct_echo_on_one_thread() {
    echo().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn correct_echo_on_workers() {
    echo().await;
}

/// Only an injected delay can make this test fail, which must not count as a failure.
#[tokio::test(flavor = "multi_thread")]
async fn correct_if_the_task_is_quick() {
    let state = Arc::new(parking_lot::Mutex::new(0));
    let shared = state.clone();
    tokio::spawn(async move { *shared.lock() += 1 });
    sleep(Duration::from_millis(1)).await;
    sleep(Duration::from_millis(10)).await;
    assert_eq!(*state.lock(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rare_lost_notification() {
    let setter = Arc::new((AtomicBool::new(false), tokio::sync::Notify::new()));
    let shared = setter.clone();
    let waiter = tokio::spawn(async move {
        while !shared.0.load(SeqCst) {
            shared.1.notified().await; // rare_lost_notification
        }
    });
    tokio::spawn(async move {
        setter.0.store(true, SeqCst);
        setter.1.notify_waiters();
    });
    assert!(timeout(HOUR, waiter).await.is_ok());
}

#[test]
fn write_while_reading() {
    let lock = parking_lot::RwLock::new(0);
    let _reading = lock.read(); // write_while_reading
    *lock.write() += 1;
}

/// Two tasks hang. Two others have ended, but their wakers are still registered.
#[tokio::test]
async fn silent_async_sender() {
    let [(_a, mut ended), (_b, mut aborted), (_c, mut silent)] = [1; 3].map(tokio::sync::mpsc::channel::<()>);
    tokio::spawn(async move { timeout(HOUR, ended.recv()).await });
    let aborted = tokio::spawn(async move { aborted.recv().await });
    sleep(2 * HOUR).await;
    aborted.abort();
    let receiver = tokio::spawn(async move { silent.recv().await }); // the receiver
    let received = receiver.await; // the join
    assert!(received.is_ok());
}

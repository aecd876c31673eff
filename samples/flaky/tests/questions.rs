//! Async code for `peerscope print` and `peerscope lines`.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, mpsc};

async fn add_up(mut numbers: mpsc::Receiver<u32>, sum: Arc<Mutex<u32>>) {
    loop {
        tokio::select! {
            Some(number) = numbers.recv() => {
                let mut sum = sum.lock().await;
                *sum += number; // the addition
            }
            _ = tokio::time::sleep(Duration::from_secs(1)) => break, // the timeout
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_tasks_add() {
    let sum = Arc::new(Mutex::new(0));
    let mut adders = Vec::new();
    for number in [1, 10] {
        let (send, receive) = mpsc::channel(1);
        adders.push(tokio::spawn(add_up(receive, sum.clone())));
        send.send(number).await.unwrap();
        send.send(number).await.unwrap();
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    for adder in adders {
        adder.await.unwrap();
    }
    assert_eq!(*sum.lock().await, 22);
}

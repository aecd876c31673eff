//! Tests the tracked tokio types with the wrappers of `tokio-stream` and `tokio-util`, and their conversions to and
//! from tokio's own types.

use std::future::poll_fn;
use std::sync::Arc;

use peerscope::tokio::sync::{Semaphore, broadcast, mpsc, oneshot, watch};
use peerscope::{tokio, tokio_stream, tokio_util};
use peerscope_format::vocabulary::Kind;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::{BroadcastStream, ReceiverStream, WatchStream};
use tokio_util::sync::{PollSemaphore, PollSender};
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use crate::common::{marked, recorded};

#[test]
fn wrappers_record_with_the_line_that_created_them() {
    #[tokio::main(flavor = "current_thread")]
    async fn program() {
        let (sender, receiver) = mpsc::channel(1);
        let mut sink = PollSender::new(sender); // line: sink
        let queue = ReceiverStream::new(receiver); // line: queue
        poll_fn(|context| sink.poll_reserve(context)).await.expect("it is open");
        sink.close();
        sink.send_item(1).expect("it is reserved");
        assert_eq!(queue.collect::<Vec<_>>().await, [1]);

        let (sender, receiver) = watch::channel(0);
        let mut latest = WatchStream::from_changes(receiver); // line: watch
        sender.send_replace(2);
        assert_eq!(latest.next().await, Some(2));

        let (sender, receiver) = broadcast::channel(1);
        let mut all = BroadcastStream::new(receiver); // line: broadcast
        assert!(sender.send(3).and(sender.send(4)).is_ok());
        assert!(matches!((all.next().await, all.next().await), (Some(Err(_)), Some(Ok(4)))));

        let tracker = TaskTracker::new();
        let permit = PollSemaphore::new(Arc::new(Semaphore::new(1))).next().await.expect("it is open");
        drop(AbortOnDropHandle::new(tracker.spawn(std::future::pending::<()>()))); // line: task
        tracker.close();
        tracker.wait().await;
        assert_eq!(permit.num_permits(), 1);
    }
    #[allow(clippy::redundant_closure, reason = "its type names the test")]
    let trace = recorded(|| program());
    let events = trace.of_topic("chan");
    let with_item: Vec<_> = events
        .iter()
        .filter(|event| event.field::<u64>("item").or(event.field("seq")).is_some())
        .map(|event| event.src())
        .collect();
    for mark in ["sink", "queue", "watch", "broadcast"] {
        assert!(with_item.contains(&&*marked(file!(), mark)), "{mark}: {:?}", trace.lines_of("chan"));
    }
    assert_eq!(trace.the(Kind::TaskSpawn).src(), marked(file!(), "task"));
}

/// The documented recipe for a module with a glob import.
mod conversions {
    use peerscope::tokio;

    use super::*;

    #[tokio::test]
    async fn values_and_closing_pass_through_converted_ends() {
        let (sender, receiver) = mpsc::channel::<u8>(1);
        let sender = ::tokio::sync::mpsc::Sender::from(sender);
        let stream = ::tokio_stream::wrappers::ReceiverStream::new(receiver.into());
        let task = ::tokio::spawn(async move {
            for value in 0..9 {
                sender.send(value).await.expect("it is open");
            }
        });
        assert_eq!(stream.collect::<Vec<_>>().await, Vec::from_iter(0..9));
        assert!(tokio::task::JoinHandle::from(task).await.is_ok());

        let (sender, receiver) = ::tokio::sync::mpsc::unbounded_channel::<u8>();
        drop(mpsc::UnboundedReceiver::from(receiver));
        mpsc::UnboundedSender::from(sender).closed().await;

        let (sender, receiver) = ::tokio::sync::oneshot::channel();
        oneshot::Sender::from(sender).send(7).expect("it is open");
        assert_eq!(oneshot::Receiver::from(receiver).await, Ok(7));
    }
}

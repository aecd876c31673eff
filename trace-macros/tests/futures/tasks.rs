//! Tests the events that the tracked `futures` executor, channels and timers record, such as a task's spawn and a wait
//! that `select!` abandons.

use std::time::Duration;

use futures::channel::{mpsc, oneshot};
use futures::executor::{ThreadPool, block_on};
use futures::task::SpawnExt;
use futures::{FutureExt, SinkExt, StreamExt, select_biased};
use futures_timer::Delay;
use peerscope::{futures, futures_timer};
use peerscope_format::vocabulary::Kind;

use crate::common::{Trace, marked, recorded};

fn waits(trace: &Trace) -> String {
    let kinds = [Kind::ChanSend, Kind::ChanSent, Kind::ChanRecv, Kind::ChanReceived, Kind::Sleep, Kind::SleepEnd];
    let events = trace.events().into_iter().filter(|event| kinds.contains(&event.kind()));
    let suffix = |line: String| line.split_once("outcome").map(|(_, outcome)| outcome.to_owned()).unwrap_or_default();
    events.map(|event| event.kind().name().to_owned() + &suffix(event.says())).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_wait_ends_when_select_abandons_it() {
    let trace = recorded(|| {
        let ((_idle, mut stream), (sender, mut receiver)) = (mpsc::unbounded::<()>(), oneshot::channel());
        let mut task = peerscope::task::tracked("select", async {
            select_biased! {
                value = receiver => assert_eq!(value, Ok(7)),
                _ = stream.next() => unreachable!(),
                () = Delay::new(Duration::from_secs(600)).fuse() => unreachable!(),
            }
            std::future::pending::<()>().await;
        });
        // A spurious poll continues the waits.
        (0..2).for_each(|_| assert_eq!((&mut task).now_or_never(), None));
        sender.send(7).unwrap();
        assert_eq!((&mut task).now_or_never(), None);
        std::mem::forget(task);
    });
    assert_eq!(
        waits(&trace),
        "chan.recv chan.recv sleep chan.sent chan.received sleep.end=cancelled chan.received=cancelled"
    );
}

#[test]
fn a_bounded_sender_waits_for_the_receiver() {
    let trace = recorded(|| {
        let (mut sender, mut receiver) = mpsc::channel(0);
        assert_eq!(block_on(futures::future::join(sender.send(1), receiver.next())), (Ok(()), Some(1)));
        sender.try_send(2).unwrap();
        assert_eq!(sender.try_send(3).unwrap_err().into_inner(), 3);
        sender.disconnect();
        assert_eq!(block_on(receiver.collect::<Vec<_>>()), [2]);
    });
    let expected =
        "chan.sent chan.send chan.received chan.sent chan.sent chan.sent=full chan.received chan.received=closed";
    assert_eq!(waits(&trace), expected);
}

#[test]
fn a_pool_task_has_the_line_and_peer_of_its_spawn() {
    let trace = recorded(|| {
        let (pool, _in) = (ThreadPool::new().unwrap(), peerscope::Peer::new(4).enter());
        let task = async { peerscope::commit!(peerscope::Current, 1_u64) };
        block_on(pool.spawn_with_handle(task).unwrap()); // line: spawn
    });
    let (spawn, commit) = (trace.the(Kind::TaskSpawn), trace.the(Kind::Commit));
    assert_eq!(spawn.src(), marked(file!(), "spawn"));
    assert_eq!((spawn.field("child"), &spawn.context.peer), (Some(commit.task()), &commit.context.peer));
}

#[test]
fn tracking_moves_a_large_future_off_the_stack() {
    let bytes = [1_u8; 100_000];
    let task = peerscope::task::unnamed(async move { bytes.len() });
    assert!(size_of_val(&task) < 1000);
    assert_eq!(block_on(task), bytes.len());
}

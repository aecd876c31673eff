//! Tests the events of the tracked tokio types that deliver one value to many tasks: the `watch` and `broadcast`
//! channels, `OnceCell` and `SetOnce`.

use std::future::pending;
use std::sync::Arc;

use peerscope::tokio::sync::broadcast::error::{RecvError, TryRecvError};
use peerscope::tokio::sync::{OnceCell, SetOnce, broadcast, watch};
use peerscope::tokio::{self, select, task};
use peerscope_format::vocabulary::Kind;

use super::{events_of, recorded_async};
use crate::common::marked;

#[test]
fn each_watch_receiver_records_each_value_once() {
    let trace = recorded_async(async {
        let (sender, mut receiver) = watch::channel("first"); // line: made
        let mut other = receiver.clone();
        assert_eq!(*receiver.borrow(), "first", "nobody sent it");
        let waiter = tokio::spawn(async move {
            other.changed().await.expect("there is a sender"); // line: changed
            assert_eq!(*other.borrow_and_update(), "third", "the second was skipped");
            other.changed().await.expect_err("the sender is gone");
        });
        task::yield_now().await;
        sender.send("second").expect("there are receivers"); // line: sent
        sender.send_modify(|value| *value = "third");
        assert!(!sender.send_if_modified(|_| false));
        assert_eq!(*receiver.borrow_and_update(), "third");
        assert_eq!(*receiver.borrow(), "third");
        task::yield_now().await;
        drop(sender);
        waiter.await.expect("it ends well");
    });
    assert_eq!(
        events_of(&trace, 2),
        [
            "task.begin",
            "chan.new chan=1 name=watch<&str> flavor=watch",
            "chan.recv chan=1",
            "chan.received chan=1",
            "lock.acquire lock=1 seq=7 mode=shared",
            "chan.received chan=1 seq=2",
            "lock.release lock=1 seq=7 mode=shared",
            "chan.recv chan=1",
            "chan.received chan=1 outcome=closed",
            "task.end how=ok",
        ]
    );
    let mine: Vec<_> = events_of(&trace, 1).into_iter().filter(|line| line.starts_with("chan.")).collect();
    assert_eq!(
        mine,
        ["chan.sent chan=1 seq=1", "chan.sent chan=1 seq=2", "chan.received chan=1 seq=2", "chan.close chan=1"]
    );
    let new = trace.the(Kind::ChanNew);
    assert_eq!(
        (new.says(), new.src()),
        ("chan.new chan=1 name=watch<&str> flavor=watch".into(), &*marked(file!(), "made"))
    );
    let changed = trace.events().into_iter().find(|event| event.kind() == Kind::ChanRecv).expect("it waited");
    assert_eq!(changed.src(), marked(file!(), "changed"));
}

#[test]
fn a_wait_for_a_certain_value_ends_with_it_or_is_given_up() {
    let trace = recorded_async(async {
        let (sender, mut receiver) = watch::named_channel("level", 0);
        select! {
            biased;
            _ = receiver.wait_for(|level| *level > 9) => unreachable!("nobody sends"),
            () = task::yield_now() => {}
        }
        let waiter = tokio::spawn(async move { receiver.wait_for(|level| *level > 1).await.map(|level| *level) });
        for level in 1..3 {
            task::yield_now().await;
            sender.send_replace(level);
        }
        assert_eq!(waiter.await.expect("it ends well").expect("there is a sender"), 2);
    });
    let lines = trace.lines_of("chan");
    let of = |kind: &str| lines.iter().filter(|line| line.starts_with(kind)).cloned().collect::<Vec<_>>();
    assert_eq!(of("chan.recv "), ["chan.recv chan=1", "chan.recv chan=1"]);
    assert_eq!(of("chan.received"), ["chan.received chan=1 outcome=cancelled", "chan.received chan=1 seq=2"]);
}

#[test]
fn every_receiver_gets_what_is_broadcast_unless_it_lags() {
    let trace = recorded_async(async {
        let (sender, first) = broadcast::channel(1);
        // Receivers come and go; the last sender alone closes it.
        drop(first);
        assert!(sender.send(0).is_err());
        let (mut one, mut other) = (sender.subscribe(), sender.subscribe());
        let waiter = tokio::spawn(async move { (one.recv().await, one.recv().await) });
        task::yield_now().await;
        assert_eq!(sender.send(1).expect("there are receivers"), 2);
        assert_eq!(other.try_recv(), Ok(1));
        assert_eq!(other.try_recv(), Err(TryRecvError::Empty));
        task::yield_now().await;
        (2..4).for_each(|value| drop(sender.send(value)));
        assert_eq!(other.recv().await, Err(RecvError::Lagged(1)));
        assert_eq!(other.recv().await, Ok(3));
        assert_eq!(waiter.await.expect("it ends well"), (Ok(1), Err(RecvError::Lagged(1))));
    });
    let of = |task| events_of(&trace, task).into_iter().filter(|line| line.starts_with("chan.")).collect::<Vec<_>>();
    assert_eq!(
        of(1),
        [
            "chan.new chan=1 name=broadcast<i32> flavor=broadcast",
            "chan.sent chan=1 outcome=closed",
            "chan.sent chan=1 item=2",
            "chan.received chan=1 item=2",
            "chan.received chan=1 outcome=empty",
            "chan.sent chan=1 item=3",
            "chan.sent chan=1 item=4",
            "chan.received chan=1 outcome=lagged",
            "chan.received chan=1 item=4",
            "chan.close chan=1",
        ]
    );
    assert_eq!(
        of(2),
        ["chan.recv chan=1", "chan.received chan=1 item=2", "chan.recv chan=1", "chan.received chan=1 outcome=lagged"]
    );
}

#[test]
fn the_initializer_holds_the_cell_and_others_wait() {
    let trace = recorded_async(async {
        let cell = Arc::new(OnceCell::named("config")); // line: cell
        let first = {
            let cell = cell.clone();
            tokio::spawn(async move { *cell.get_or_init(pending::<u32>).await }) // line: first
        };
        let second = {
            let cell = cell.clone();
            tokio::spawn(async move { *cell.get_or_init(async || 7).await }) // line: second
        };
        task::yield_now().await;
        select! {
            biased;
            _ = cell.get_or_init(async || 8) => unreachable!("the first is at it"),
            () = task::yield_now() => {}
        }
        first.abort();
        assert!(first.await.expect_err("it was aborted").is_cancelled());
        assert_eq!(second.await.expect("it ends well"), 7);
        assert_eq!(cell.get(), Some(&7));
    });
    let of = |task| {
        let of_cell = |line: &String| line.starts_with("lock.") || line.starts_with("once.");
        events_of(&trace, task).into_iter().filter(of_cell).collect::<Vec<_>>()
    };
    assert_eq!(
        of(2),
        [
            "lock.new lock=1 name=config awaited=true",
            "lock.acquire lock=1 seq=1",
            "once.begin once=1",
            "once.end once=1 outcome=cancelled",
            "lock.release lock=1 seq=1",
        ]
    );
    assert_eq!(
        of(3),
        [
            "lock.wait lock=1",
            "lock.acquire lock=1 seq=2",
            "once.begin once=1",
            "once.end once=1",
            "lock.release lock=1 seq=2"
        ]
    );
    assert_eq!(of(1), ["lock.wait lock=1", "lock.acquire lock=1 outcome=cancelled", "once.pass once=1"]);
}

#[test]
fn setting_a_cell_wakes_all_waiters() {
    let trace = recorded_async(async {
        let cell = Arc::new(SetOnce::named("leader"));
        let waiter = {
            let cell = cell.clone();
            tokio::spawn(async move { *cell.wait().await })
        };
        task::yield_now().await;
        cell.set(2).expect("it is the first");
        cell.set(3).expect_err("it is set");
        assert_eq!(waiter.await.expect("it ends well"), 2);
        assert_eq!(*cell.wait().await, 2, "a set cell needs no wait");
    });
    assert_eq!(
        trace.lines_of("group"),
        [
            "group.new group=1 name=leader n=1",
            "group.wait group=1 now=1",
            "group.done group=1 now=0 seq=1",
            "group.pass group=1 seq=1"
        ]
    );
}

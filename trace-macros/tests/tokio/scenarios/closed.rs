//! Tests `closed()` on the tracked tokio senders, which waits until all receivers are gone. The trace must show it as a
//! wait on a latch (a one-time gate) that the last receiver opens.

use std::future::Future;
use std::pin::Pin;

use peerscope::tokio::sync::{broadcast, mpsc, oneshot, watch};
use peerscope::tokio::{self, select, task};
use peerscope_format::vocabulary::Kind;

use super::recorded_async;
use crate::common::marked;

/// A sender's wait for the channel to close, and the action that closes it.
type Case = (Pin<Box<dyn Future<Output = ()> + Send>>, Box<dyn FnOnce()>);

/// One case for each sort of channel. One receiver stays alive, and only closes its channel.
fn cases() -> [(&'static str, Case); 6] {
    let (jobs, job) = mpsc::channel::<u8>(1);
    let (orders, mut order) = mpsc::named_unbounded_channel::<u8>("orders");
    let (mut answer, answered) = oneshot::channel::<u8>();
    let (mut given_up, mut nobody) = oneshot::named_channel::<u8>("given up");
    let (config, configured) = watch::channel(0_u8);
    let (news, reader) = broadcast::channel::<u8>(1);
    let (also_configured, other_reader) = (configured.clone(), news.subscribe());
    [
        ("channel<u8>", (Box::pin(async move { jobs.closed().await }), Box::new(|| drop(job)))),
        ("orders", (Box::pin(async move { orders.closed().await }), Box::new(move || order.close()))),
        ("oneshot<u8>", (Box::pin(async move { answer.closed().await }), Box::new(|| drop(answered)))),
        ("given up", (Box::pin(async move { given_up.closed().await }), Box::new(move || nobody.close()))),
        (
            "watch<u8>",
            (Box::pin(async move { config.closed().await }), Box::new(|| drop((configured, also_configured)))),
        ),
        ("broadcast<u8>", (Box::pin(async move { news.closed().await }), Box::new(|| drop((reader, other_reader))))),
    ]
}

#[test]
fn the_last_receiver_of_any_channel_is_waited_for() {
    let trace = recorded_async(async {
        for (_, (wait, end)) in cases() {
            let waiter = tokio::spawn(wait);
            task::yield_now().await;
            end();
            waiter.await.expect("it ends well");
        }
    });
    let story = |(number, (name, _))| {
        [
            format!("group.new group={number} name=receivers of {name} n=1"),
            format!("group.wait group={number} now=1"),
            format!("group.done group={number} now=0 seq=1"),
            format!("group.pass group={number} seq=1"),
        ]
    };
    assert_eq!(trace.lines_of("group"), (1..).zip(cases()).flat_map(story).collect::<Vec<_>>());
}

#[test]
fn a_wait_for_the_last_receiver_has_its_source_line() {
    let trace = recorded_async(async {
        let (sender, mut receiver) = mpsc::channel::<u8>(1); // line: made
        let waiter = tokio::spawn(async move { sender.closed().await }); // line: closed
        task::yield_now().await;
        receiver.close(); // line: close
        waiter.await.expect("it ends well");
    });
    let of = |kind| trace.the(kind).src().to_owned();
    let places = [Kind::GroupNew, Kind::GroupWait, Kind::GroupDone, Kind::GroupPass].map(of);
    assert_eq!(places, ["made", "closed", "close", "closed"].map(|mark| marked(file!(), mark)));
}

#[test]
fn closed_returns_at_once_without_receivers_and_can_be_cancelled() {
    let trace = recorded_async(async {
        let (sender, receiver) = watch::named_channel("level", 0);
        select! {
            biased;
            () = sender.closed() => unreachable!("there is a receiver"),
            () = task::yield_now() => {}
        }
        drop(receiver);
        sender.closed().await;
        // A receiver that subscribes now is new, so the next wait is for that one.
        let later = sender.subscribe();
        let waiter = tokio::spawn(async move { sender.closed().await });
        task::yield_now().await;
        drop(later);
        waiter.await.expect("it ends well");
    });
    assert_eq!(
        trace.lines_of("group"),
        [
            "group.new group=1 name=receivers of level n=1",
            "group.wait group=1 now=1",
            "group.pass group=1 outcome=cancelled",
            "group.done group=1 now=0 seq=1",
            "group.new group=2 name=receivers of level n=1",
            "group.wait group=2 now=1",
            "group.done group=2 now=0 seq=1",
            "group.pass group=2 seq=1",
        ]
    );
}

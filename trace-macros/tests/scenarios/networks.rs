//! Tests the conversion of a simulated network's `tracing` events, like turmoil's, into message and fault events.
//!
//! These tests imitate turmoil's events. `samples/published` links the real turmoil, and checks that it still emits
//! them.

use std::net::SocketAddr;

use peerscope::{Peer, PeerscopeLayer, SimulatedNetwork, dprintf, rpc, term, thread};
use peerscope_format::vocabulary::{Common, Kind};
use tracing::{info, info_span, trace};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::common::{Stage, Trace, recorded};

/// Emits the simulated network's `tracing` event for a message between two addresses.
macro_rules! say {
    ($from:expr, $to:expr, $content:literal, $message:literal) => {{
        let (src, dst): (SocketAddr, SocketAddr) = ($from.parse().expect("one"), $to.parse().expect("one"));
        trace!(target: "turmoil", ?src, ?dst, protocol = %$content, $message);
    }};
}

/// Runs `run` within the span of a host.
fn at(host: &str, run: impl FnOnce()) {
    info_span!(target: "turmoil::sim", "node", name = host).in_scope(run);
}

fn begin() {
    let layer = PeerscopeLayer::builder().network(SimulatedNetwork::TURMOIL).build();
    tracing_subscriber::registry().with(layer).init();
    for (nodename, addr) in [("a", "10.0.0.1"), ("b", "10.0.0.2")] {
        info!(target: "turmoil", nodename, addr = ?addr.parse::<std::net::IpAddr>().expect("one"), "New");
    }
}

const A: &str = "10.0.0.1:7";
const B: &str = "10.0.0.2:9";

/// Formats all events except log lines. Messages are numbered in the order in which they were sent.
fn shown(trace: &Trace) -> Vec<String> {
    let events = trace.events();
    let sent: Vec<u64> = trace.of_topic("msg").iter().filter_map(|event| event.field("msg")).collect();
    let own = events.iter().filter(|event| matches!(event.kind().topic(), "msg" | "fault" | "span"));
    own.map(|event| {
        let id = event.field::<u64>("msg").or_else(|| event.field::<&str>("detail")?.parse().ok());
        let says = format!("{} {}", event.whose(), event.says());
        let number = id.and_then(|id| Some((id, sent.iter().position(|other| *other == id)?)));
        number.map_or(says.clone(), |(id, number)| says.replace(&id.to_string(), &format!("#{number}")))
    })
    .collect()
}

#[test]
fn network_events_become_message_events() {
    let trace = recorded(|| {
        begin();
        let _peer = Peer::new("a");
        at("a", || {
            say!(A, B, "UDP [0x61]", "Send");
            say!(A, B, "UDP [0x62]", "Send");
            say!(A, "10.0.0.3:1", "TCP SYN", "Send");
            say!(A, "10.0.0.3:1", "TCP SYN", "Drop");
        });
        at("b", || {
            say!(A, B, "UDP [0x62]", "Delivered");
            // A socket that listens at all addresses.
            say!(A, "0.0.0.0:9", "UDP [0x62]", "Recv");
            say!(A, B, "UDP [0x61]", "Dropped (Full buffer)");
            say!(A, B, "UDP [0x63]", "Recv");
        });
    });
    let expected = [
        "//a.0 msg.send msg=#0 method=UDP to=b",
        "//a.0 msg.send msg=#1 method=UDP to=b",
        "//a.0 msg.send msg=#2 method=TCP SYN to=10.0.0.3",
        "//a.0 msg.drop msg=#2 method=TCP SYN from=a to=10.0.0.3",
        "//b.0 msg.recv msg=#1 method=UDP from=a",
        "//a.0 msg.drop msg=#0 method=UDP from=a to=b why=Full buffer",
        "//b.0 msg.recv method=UDP from=a",
    ];
    assert_eq!(shown(&trace), expected);
    assert_eq!(trace.lines_of("log").len(), 2, "hosts are logged, and nothing is duplicated");
    assert!(trace.of_topic("msg")[0].src().starts_with(file!()));
}

/// It is unknown which of the equal messages arrives first, but the first one was certainly sent by then.
#[test]
fn equal_messages_arrive_in_the_order_in_which_they_left() {
    let trace = recorded(|| {
        begin();
        at("a", || (0..3).for_each(|_| say!(A, B, "UDP [0x61]", "Send")));
        at("a", || say!(A, B, "UDP [0x61]", "Hold"));
        at("b", || (0..2).for_each(|_| say!(A, B, "UDP [0x61]", "Recv")));
    });
    let expected =
        ["msg.send msg=#0", "msg.send msg=#1", "msg.send msg=#2", "fault", "msg.recv msg=#0", "msg.recv msg=#1"];
    for (said, expected) in shown(&trace).iter().zip(expected) {
        assert!(said.contains(expected), "{said}: {expected}");
    }
    assert!(shown(&trace)[3].ends_with(r#"what=delay peers=["a", "b"] detail=#2"#), "{}", shown(&trace)[3]);
}

#[test]
fn events_in_a_host_span_belong_to_that_host() {
    let trace = recorded(|| {
        begin();
        let peer = Peer::new("a");
        term!(peer, 3);
        at("a", || dprintf!("{}", "in a"));
        at("b", || at("a", || thread::spawn(|| dprintf!("{}", "in a's thread")).join().expect("it ends well")));
        dprintf!("{}", "in none");
        (0..2).for_each(|_| at("b", || info!(target: "app", "in b")));
    });
    let lines = trace.of_topic("log");
    let owners: Vec<_> = lines[2..].iter().map(|event| (event.whose(), event.term)).collect();
    let expected = [("//a.0", Some(3)), ("//a.0", Some(3)), ("//", None), ("//b.0", None), ("//b.0", None)];
    assert_eq!(owners, expected.map(|(whose, term)| (whose.to_owned(), term)));
    assert_ne!(lines[2].task(), lines[5].task(), "each host is a task of its own");
    assert_eq!(lines[5].task(), lines[6].task(), "and stays the same");
    let spawns = trace.events().into_iter().filter(|event| event.kind() == Kind::TaskSpawn);
    assert_eq!(spawns.filter_map(|spawn| spawn.field("name")).collect::<Vec<&str>>(), ["a", "b"]);
    assert_eq!(trace.of_topic("span").len(), 0, "network spans are too frequent to record");
}

#[test]
fn hosts_that_crash_and_come_back_are_faults() {
    let trace = recorded(|| {
        begin();
        let addr: std::net::IpAddr = "10.0.0.2".parse().expect("one");
        trace!(target: "turmoil", ?addr, "Crash");
        trace!(target: "turmoil", ?addr, "Bounce");
        trace!(target: "turmoil", ?addr, "Dance");
    });
    assert_eq!(shown(&trace), [r#"//b.0 fault what=crash peers=["b"]"#, r#"//b.0 fault what=restart peers=["b"]"#]);
}

#[test]
fn the_filter_can_exclude_message_events() {
    let stage = Stage::new(|| {
        begin();
        at("a", || say!(A, B, "UDP [0x61]", "Send"));
        rpc::send(Peer::new("a"), "b", "Ask");
        info!(target: "app", "heard");
    })
    .env("PEERSCOPE", "info,msg=off,turmoil=off");
    let trace = stage.record();
    assert_eq!(trace.of_topic("msg").len(), 0);
    assert_eq!(trace.of_topic("log").iter().map(|event| event.text(Common::Topic)).collect::<Vec<_>>(), [Some("app")]);
}

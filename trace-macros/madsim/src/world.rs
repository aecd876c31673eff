//! The madsim adapter's state for the current simulation: the peer at each address, the RPCs in flight, the cut links
//! and the simulated time. It is thread-local, and is reset for each new simulation.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;
use std::panic::Location;
use std::sync::Once;

use peerscope::{Current, Peer};
use sim::time::{Duration, Instant};

#[derive(Default)]
pub(crate) struct World {
    pub(crate) peers: HashMap<SocketAddr, Peer>,
    /// The request or reply in flight for each RPC. The simulated packet carries only the id.
    pub(crate) payloads: HashMap<u64, Box<dyn Any>>,
    /// RPCs whose request or reply the network dropped.
    pub(crate) dropped: HashSet<u64>,
    pub(crate) cut_links: HashSet<[SocketAddr; 2]>,
    start: Option<Instant>,
}

thread_local! {
    static WORLD: RefCell<World> = RefCell::default();
    /// The time of the latest poll. madsim's own clock panics outside `block_on`.
    static NOW: Cell<Option<Duration>> = const { Cell::new(None) };
}

pub(crate) fn reset() {
    static CLOCK: Once = Once::new();
    CLOCK.call_once(|| peerscope::clock::simulated(|| NOW.get()));
    WORLD.take();
    NOW.set(Some(Duration::ZERO));
}

pub(crate) fn with<R>(access: impl FnOnce(&mut World) -> R) -> R {
    WORLD.with_borrow_mut(access)
}

pub(crate) fn peer(address: SocketAddr) -> Option<Peer> {
    with(|world| world.peers.get(&address).cloned())
}

/// MadRaft's sharded tester gives server `i` of a replica group the address `0.1.group.i`.
pub(crate) fn group(address: SocketAddr) -> Option<u8> {
    let SocketAddr::V4(address) = address else { return None };
    let [0, 1, group, _] = address.ip().octets() else { return None };
    Some(group)
}

/// MadRaft's testers give clerk `i` the address `0.0.2.i:1` or `0.0.3.i:1`. A clerk is a client, not a peer.
pub(crate) fn is_clerk(address: SocketAddr) -> bool {
    matches!(address, SocketAddr::V4(address) if matches!((address.ip().octets(), address.port()), ([0, 0, 2 | 3, _], 1)))
}

#[track_caller]
pub(crate) fn fault(what: &str, nodes: &[SocketAddr]) {
    if nodes.iter().any(|node| is_clerk(*node)) {
        return;
    }
    // A fault names peers of the cluster in whose scope it is recorded.
    let member = nodes.first().filter(|node| group(**node).is_some()).and_then(|node| peer(*node));
    let _in = member.as_ref().map(Peer::enter);
    let nodes: Vec<_> = nodes.iter().map(SocketAddr::to_string).collect();
    peerscope::fault!(Current.called_from(Location::caller()), what, nodes);
}

/// Polls `future` at the simulated time.
pub(crate) fn timed<F: Future>(future: F) -> impl Future<Output = F::Output> {
    let mut future = Box::pin(future);
    std::future::poll_fn(move |context| {
        NOW.set(Some(with(|world| world.start.get_or_insert_with(Instant::now).elapsed())));
        future.as_mut().poll(context)
    })
}

//! A drop-in replacement for madsim 0.1 that records RPCs, faults and simulated time, with one test scope per seed.
//!
//! Depend on it under the name `madsim`. Each server is a peer, identified by its address.
//!
//! # Example: a vote that is lost in a crash
//!
//! This server keeps its vote only in memory, so it votes again in the same term after a restart:
//!
//! ```
//! # use peerscope_madsim as madsim;
//! use peerscope::{Current, term, vote};
//!
//! let runtime = madsim::Runtime::new_with_seed(1);
//! let server = "0.0.1.0:1".parse().unwrap();
//! for candidate in ["0.0.1.1:1", "0.0.1.2:1"] {
//!     runtime.block_on(runtime.local_handle(server).spawn(async move {
//!         term!(Current, 1_u64);
//!         vote!(Current, candidate); // bug: not persisted
//!     }));
//!     runtime.handle().kill(server);
//! }
//! ```
//!
//! Run it with `PEERSCOPE_TRACE=run.pscope`, and `peerscope check --sim run.pscope` reports `double-vote`. To fix it,
//! persist the vote before replying, and restore it after a restart.

mod fields;
pub mod net;
pub mod task;
#[cfg(test)]
mod tests;
mod world;

use std::net::SocketAddr;
use std::ops::{Deref, DerefMut};

use peerscope::task::{on_this_thread, unnamed};
pub use sim::{fs, main, rand, test, time};

/// As [`sim::Runtime`]. Its lifetime is recorded as a test, named after the thread and the seed.
pub struct Runtime {
    // Dropped first, so that the test ends before its pending calls are cancelled.
    _test: peerscope::Test,
    inner: sim::Runtime,
}

impl Runtime {
    /// Creates a runtime with seed 0.
    #[track_caller]
    pub fn new() -> Self {
        Self::new_with_seed(0)
    }

    /// Creates a runtime. A thread can use one at a time.
    #[track_caller]
    pub fn new_with_seed(seed: u64) -> Self {
        world::reset();
        let name = format!("{} seed={seed}", std::thread::current().name().unwrap_or("madsim"));
        Runtime { _test: peerscope::Test::begin(&name), inner: sim::Runtime::new_with_seed(seed) }
    }

    /// Returns a handle to the runtime.
    pub fn handle(&self) -> Handle {
        Handle::wrap(self.inner.handle())
    }

    /// Returns a handle to a node.
    pub fn local_handle(&self, address: SocketAddr) -> LocalHandle {
        LocalHandle { inner: self.inner.local_handle(address), address }
    }

    /// Runs the simulation until `future` completes.
    pub fn block_on<F: Future>(&self, future: F) -> F::Output {
        self.inner.block_on(world::timed(on_this_thread(future)))
    }

    /// As [`sim::Runtime::take_rand_log`].
    pub fn take_rand_log(self) -> Option<rand::Log> {
        drop(self._test);
        self.inner.take_rand_log()
    }
}

impl Default for Runtime {
    fn default() -> Self {
        Self::new()
    }
}

impl Deref for Runtime {
    type Target = sim::Runtime;

    fn deref(&self) -> &sim::Runtime {
        &self.inner
    }
}

impl DerefMut for Runtime {
    fn deref_mut(&mut self) -> &mut sim::Runtime {
        &mut self.inner
    }
}

/// As [`sim::Handle`].
#[derive(Clone)]
pub struct Handle {
    inner: sim::Handle,
    /// The simulated network.
    pub net: net::NetHandle,
    /// The simulated disks.
    pub fs: fs::FsHandle,
}

impl Handle {
    fn wrap(inner: sim::Handle) -> Self {
        Handle { net: net::NetHandle(inner.net.clone()), fs: inner.fs.clone(), inner }
    }

    /// Returns a handle to the current runtime.
    pub fn current() -> Self {
        Self::wrap(sim::Handle::current())
    }

    /// Crashes a node. The next task spawned on it starts a new incarnation.
    #[track_caller]
    pub fn kill(&self, address: SocketAddr) {
        if let Some(peer) = world::peer(address) {
            world::fault("crash", &[address]);
            peer.stop("crashed");
            world::with(|world| world.peers.remove(&address));
        }
        self.inner.kill(address);
    }

    /// Returns a handle to a node.
    pub fn local_handle(&self, address: SocketAddr) -> LocalHandle {
        LocalHandle { inner: self.inner.local_handle(address), address }
    }
}

/// As [`sim::LocalHandle`].
#[derive(Clone)]
pub struct LocalHandle {
    inner: sim::LocalHandle,
    address: SocketAddr,
}

impl LocalHandle {
    /// Spawns a task on the node. The first task after a crash starts a new incarnation.
    #[track_caller]
    pub fn spawn<F: Future<Output: Send> + Send + 'static>(&self, future: F) -> task::Task<F::Output> {
        if world::is_clerk(self.address) {
            return self.inner.spawn(world::timed(unnamed(future)));
        }
        if let Some(peer) = world::peer(self.address) {
            return self.inner.spawn(world::timed(unnamed(peer.instrument(future))));
        }
        let mut peer = peerscope::Peer::builder(self.address);
        if let Some(group) = world::group(self.address) {
            peer = peer.cluster(group);
        }
        let peer = peer.start();
        world::with(|world| world.peers.insert(self.address, peer.clone()));
        if peer.incarnation() > 0 {
            world::fault("restart", &[self.address]);
        }
        self.inner.spawn(world::timed(unnamed(peer.instrument(future))))
    }
}

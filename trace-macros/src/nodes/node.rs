//! What the functions of a test see of a node.

use std::any::{Any, type_name};
use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};
use std::panic::Location;
use std::path::Path;

use super::scheduler::Machine;
use super::world::World;

const FIRST_PORT: u16 = 21_000;

/// One machine of the cluster.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Node {
    pub(super) world: &'static World,
    pub(super) id: usize,
}

impl Node {
    /// Returns its number, from 0.
    pub fn id(&self) -> usize {
        self.id
    }

    /// Returns its disk, which is also its working directory.
    pub fn dir(&self) -> &'static Path {
        &self.world.directories[self.id]
    }

    /// Returns its port with this number, from 0.
    pub fn port(&self, number: u8) -> u16 {
        FIRST_PORT + 100 * u16::from(number) + self.id as u16
    }

    /// Returns the loopback address with that port.
    pub fn addr(&self, number: u8) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.port(number)).into()
    }

    /// Returns that address for all nodes, by ID.
    pub fn addrs(&self, number: u8) -> Vec<SocketAddr> {
        self.all().map(|node| node.addr(number)).collect()
    }

    /// Returns all nodes by ID, including this one.
    pub fn all(&self) -> impl Iterator<Item = Node> + use<> {
        let world = self.world;
        world.ids().map(move |id| Node { world, id })
    }

    /// Returns how often it has restarted.
    pub fn restarts(&self) -> u64 {
        self.world.state().hosts[self.id].starts.saturating_sub(1)
    }

    /// Keeps a value until the node crashes, such as the handle of a server and its runtime. It is never dropped.
    ///
    /// # Panics
    /// If the caller does not run in this node.
    #[track_caller]
    pub fn set_state(&self, state: impl Any + Send + Sync) {
        self.expect_inside("set_state");
        self.world.state().hosts[self.id].handle = Some(Box::leak(Box::new(state)));
    }

    /// Returns the value of [`Node::set_state`].
    ///
    /// # Panics
    /// If there is none of this type, or if the caller does not run in this node. See
    /// [`System::in_process`](super::System::in_process).
    #[track_caller]
    pub fn state<T: Any>(&self) -> &'static T {
        self.expect_inside("state");
        let handle = self.world.state().hosts[self.id].handle;
        match handle.and_then(|handle| handle.downcast_ref()) {
            Some(state) => state,
            None => panic!("`start` has set no state of the type `{}`", type_name::<T>()),
        }
    }

    /// Reports that the node has applied a command. An empty one stands for a snapshot up to that index.
    ///
    /// The test fails if two nodes apply different commands at one index, or if a node stays behind in the end.
    pub fn applied(&self, index: u64, command: &str) {
        if Machine::own().is_up() {
            self.world.check_applied(self.id, index, command);
        }
    }

    /// Ends the scenario, and fails the test with this message at the caller's line.
    #[track_caller]
    pub fn fail(&self, message: impl Into<String>) {
        self.world.fail(Some(Location::caller()), message.into());
    }

    /// Says whether the node must catch up in the end. Clear that before you remove the node.
    pub fn set_member(&self, is_member: bool) {
        self.world.state().hosts[self.id].is_removed = !is_member;
    }

    #[track_caller]
    fn expect_inside(&self, method: &str) {
        let is_inside = self.world.own_node() == Some(self.id);
        assert!(is_inside, "`Node::{method}` works only inside that node: in `start`, or with `System::in_process`");
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Node").field("id", &self.id).finish_non_exhaustive()
    }
}

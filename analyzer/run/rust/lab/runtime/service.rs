//! Notes which `ApplyMsg` a key/value server is working on, and what changes in its store.
//!
//! The store is reached in the same ways as Raft's state, and read after each expression that may have changed it.

use std::sync::Mutex;

use crate::clients::Delivery;
use crate::notes::{lock, note};
use crate::protocol::{Kind, STORES};
use crate::reader::{Probe, Reader};
use crate::tables::{Change, summary};
use crate::{sites, tasks};

#[derive(Default)]
struct Server {
    reader: Reader,
    /// The references that running functions have.
    watched: Vec<*const dyn Probe>,
    /// The number of [`Taken`] that are alive.
    messages: usize,
}

// SAFETY: one thread runs at a time.
unsafe impl Send for Server {}

/// Does nothing for peer 0.
fn with(peer: usize, access: impl FnOnce(&mut Server)) {
    static SERVERS: Mutex<Vec<Server>> = Mutex::new(Vec::new());
    if peer != 0 {
        let mut servers = lock(&SERVERS);
        let length = servers.len().max(peer + 1);
        servers.resize_with(length, Server::default);
        access(&mut servers[peer]);
    }
}

impl Server {
    /// `is_late` if the store has been out of reach, so that nothing shows when it changed.
    fn look(&mut self, is_late: bool) {
        match self.watched.last() {
            // SAFETY: a `Watch` removes its pointer before the value can move.
            Some(server) => unsafe { &**server }.read(&mut self.reader),
            None => self.reader.read_anchors(),
        }
        for change in self.reader.tables.changes.drain(..) {
            match change {
                Change::Found(table) => note(Kind::Table, &[], &[table]),
                Change::Key { table, key, value } => {
                    let (is_set, value) = (value.is_some(), summary(&value.unwrap_or_default()));
                    note(Kind::Write, &[is_set.into(), is_late.into()], &[&sites::blamed(), table, &key, &value]);
                }
            }
        }
    }
}

pub(crate) fn look() {
    // A panic may leave the store half changed.
    if !std::thread::panicking() {
        with(tasks::current().peer, |server| server.look(false));
    }
}

/// Keeps the store within reach until it is dropped.
pub struct Watch {
    peer: usize,
    address: usize,
    line: &'static str,
}

/// Begins a function that has the server as a parameter.
///
/// # Safety
/// `holder` must not move before the result is dropped.
pub unsafe fn watch(holder: &(dyn Probe + 'static), line: &'static str, function: &str) -> Watch {
    let peer = tasks::current().peer;
    with(peer, |server| {
        let was_out_of_reach = server.watched.is_empty() && server.reader.anchors.is_empty();
        server.watched.push(holder);
        if was_out_of_reach {
            server.look(true);
        }
        if server.messages > 0 {
            note(Kind::Function, &[], &[line, function]);
        }
    });
    Watch { peer, address: std::ptr::from_ref(holder).addr(), line }
}

impl Drop for Watch {
    fn drop(&mut self) {
        // A macro may hide a write.
        drop(sites::at(self.line, STORES));
        with(self.peer, |server| {
            if let Some(position) = server.watched.iter().rposition(|holder| holder.addr() == self.address) {
                server.watched.remove(position);
            }
        });
    }
}

/// Wraps an expression that builds the server, or a handle of it.
pub fn adopt<T: Probe + 'static>(line: &'static str, holder: T) -> T {
    // SAFETY: it is dropped at once.
    drop(unsafe { watch(&holder, line, "new") });
    holder
}

/// The task works on a message until this is dropped.
pub struct Taken {
    peer: usize,
    line: &'static str,
}

/// Precedes the statement that first inspects an `ApplyMsg`.
pub fn takes(line: &'static str, message: &dyn Probe) -> Taken {
    let peer = tasks::current().peer;
    with(peer, |server| {
        server.look(false);
        server.messages += 1;
        match Delivery::of(message) {
            Delivery::Command { index, digest, .. } => note(Kind::Take, &[index as i64, digest], &[line]),
            Delivery::Snapshot { index, .. } => note(Kind::Take, &[index as i64], &[line]),
            Delivery::Other => note(Kind::Take, &[], &[line]),
        }
    });
    Taken { peer, line }
}

impl Drop for Taken {
    fn drop(&mut self) {
        drop(sites::at(self.line, STORES));
        with(self.peer, |server| {
            server.messages -= 1;
            note(Kind::Done, &[], &[]);
        });
    }
}

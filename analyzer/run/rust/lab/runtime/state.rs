//! Reads a peer's state after each expression that may have changed it, and notes what differs.
//!
//! The state is reached through a reference that a running function has, or through an `Arc`. Neither can move.

use std::sync::Mutex;

use crate::notes::{is_simulated, lock, note};
use crate::protocol::{KEYS, Key, Kind, RELAYS, UNCONDITIONAL, WRITES};
use crate::reader::{Probe, Reader};
use crate::tasks::{self, Entered};
use crate::{network, sites};

#[derive(Default)]
struct Peer {
    reader: Reader,
    noted: [Option<Vec<i64>>; KEYS],
    /// The references that running functions have.
    watched: Vec<*const dyn Probe>,
    latest_address: usize,
    /// The site of a write at which the state was out of reach.
    unread: Option<String>,
    /// Whether something was noted since the last [`Kind::NextStep`].
    is_in_step: bool,
}

// SAFETY: one thread runs at a time.
unsafe impl Send for Peer {}

static PEERS: Mutex<Vec<Peer>> = Mutex::new(Vec::new());

/// Does nothing for peer 0.
fn with(peer: usize, access: impl FnOnce(&mut Peer)) {
    if peer != 0 {
        let mut peers = lock(&PEERS);
        let length = peers.len().max(peer + 1);
        peers.resize_with(length, Peer::default);
        access(&mut peers[peer]);
    }
}

impl Peer {
    fn look(&mut self) {
        self.reader.is_read = [false; KEYS];
        match self.watched.last() {
            // SAFETY: a `Watch` removes its pointer before the value can move.
            Some(state) => unsafe { &**state }.read(&mut self.reader),
            None => self.reader.read_anchors(),
        }
        if !self.reader.is_read.contains(&true) {
            self.unread = Some(sites::blamed()).filter(|site| !site.is_empty());
            return;
        }
        let unread = self.unread.take();
        let mut report = |kind, numbers: &[i64], relays| {
            note(kind, numbers, &[&unread.clone().unwrap_or_else(|| sites::without(relays))]);
            self.is_in_step = true;
        };
        for key in (0..Key::Log as usize).filter(|key| self.reader.is_read[*key]) {
            let values = &self.reader.values[key];
            if self.noted[key].as_ref() != Some(values) {
                report(
                    Kind::Set,
                    &[&[key as i64], &values[..]].concat(),
                    if key == Key::Role as usize { RELAYS | UNCONDITIONAL } else { RELAYS },
                );
                self.noted[key] = Some(values.clone());
            }
        }
        self.reader.log_changes.drain(..).for_each(|numbers| report(Kind::Log, &numbers, RELAYS));
    }
}

pub(crate) fn look() {
    // A panic may leave the state half changed.
    if !std::thread::panicking() {
        with(tasks::current().peer, Peer::look);
    }
}

/// Finds the peer of a value that the tester, or an unknown thread, is using.
fn owner(state: &dyn Probe) -> Option<usize> {
    let mut reader = Reader::default();
    reader.addresses = Some(Vec::new());
    state.read(&mut reader);
    let shared = reader.addresses?;
    let address = std::ptr::from_ref(state).addr();
    lock(&PEERS).iter().rposition(|peer| match shared.first() {
        Some(first) => peer.reader.anchors.iter().any(|anchor| anchor.address == *first),
        None => peer.latest_address == address,
    })
}

/// Keeps the state within reach until it is dropped.
pub struct Watch {
    peer: usize,
    address: usize,
    /// The line of a function that can change the state.
    writer: Option<&'static str>,
    _entered: Option<Entered>,
}

/// Begins a function that has the state as a parameter.
///
/// # Safety
/// `state` must not move before the result is dropped.
pub unsafe fn watch(state: &(dyn Probe + 'static), line: &'static str, is_mutable: bool) -> Watch {
    let is_unknown = tasks::current().peer == 0 && is_simulated();
    let entered = if is_unknown { owner(state).map(tasks::enter) } else { None };
    let (peer, address) = (tasks::current().peer, std::ptr::from_ref(state).addr());
    with(peer, |peer| {
        peer.watched.push(state);
        peer.latest_address = address;
        if peer.unread.is_some() {
            peer.look();
        }
    });
    Watch { peer, address, writer: is_mutable.then_some(line), _entered: entered }
}

impl Drop for Watch {
    fn drop(&mut self) {
        // A macro may hide a write.
        if let Some(line) = self.writer {
            drop(sites::at(line, WRITES));
        }
        with(self.peer, |peer| {
            if let Some(position) = peer.watched.iter().rposition(|state| state.addr() == self.address) {
                peer.watched.remove(position);
            }
        });
    }
}

/// Wraps an expression that builds the state, or a handle of it.
pub fn adopt<T: Probe + 'static>(line: &'static str, state: T) -> T {
    look_at(line, &state);
    state
}

pub fn look_at(line: &'static str, state: &(dyn Probe + 'static)) {
    // SAFETY: it is dropped at once.
    drop(unsafe { watch(state, line, true) });
}

/// Notes something that belongs to the current step of a peer.
pub(crate) fn note_in_step(kind: Kind, numbers: &[i64], texts: &[&str]) {
    with(tasks::current().peer, |peer| {
        peer.is_in_step = true;
        note(kind, numbers, texts);
    });
}

/// Begins each turn of an event loop.
pub fn next_step() {
    with(tasks::current().peer, |peer| {
        if std::mem::take(&mut peer.is_in_step) {
            note(Kind::NextStep, &[], &[]);
        }
    });
}

pub fn loads() {
    note_in_step(Kind::Load, &[], &[]);
}

pub fn persists() {
    look();
    note_in_step(Kind::Persist, &[], &[&sites::blamed()]);
    network::count_save();
}

/// Precedes an expression that builds or decides a reply. The name of its type may be empty.
pub fn makes_reply(line: &'static str, flags: u8, name: &str) -> sites::Evaluation {
    let evaluation = sites::at(line, flags & RELAYS);
    note_in_step(Kind::MakeReply, &[], &[&sites::blamed(), name]);
    evaluation
}

/// Precedes the send of a value whose type may be that of a reply.
pub fn passes_on(type_name: &str) {
    if tasks::current().peer != 0 {
        note(Kind::PassOn, &[], &[type_name]);
    }
}

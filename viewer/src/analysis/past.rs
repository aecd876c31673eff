//! Computes the causal past of the selected event: all events that happen before it, and the chain of messages, spawns
//! and other handoffs between tasks that led to it.
//!
//! The work runs on a background thread, because on a trace of millions of events it takes longer than a frame.

use std::iter;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use peerscope_trace::model::{Dense, EventId, PeerId, Trace};
use peerscope_trace::order;

use crate::data::run::Run;

/// The maximum number of steps in the causal chain. The user can select the last one to continue from there.
const MAX_STEPS: usize = 60;

/// The causal past of one event.
#[derive(Clone, Debug)]
pub struct Past {
    known: order::Past,
    /// For each peer, its last event in the causal past.
    of_peers: Vec<Option<EventId>>,
    way: Vec<Step>,
}

/// One step of the causal chain: a happens-before edge between two tasks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The later event, such as the receipt of a message.
    pub taker: EventId,
    /// The earlier event in the other task, such as the send.
    pub giver: EventId,
}

impl Past {
    /// Computes the causal past of `event`, which must be in `trace`.
    pub fn new(trace: &Trace, event: EventId) -> Past {
        let known = order::Past::new(trace, event);
        let mut of_peers = vec![None; trace.peers().len()];
        for last in known.lasts() {
            if let Some(peer) = trace.event(last).peer() {
                let latest = &mut of_peers[peer.index()];
                *latest = (*latest).max(Some(last));
            }
        }
        let step = |from: EventId| trace.learned_from(from).map(|(taker, giver)| Step { taker, giver });
        let way = iter::successors(step(event), |last| step(last.giver)).take(MAX_STEPS).collect();
        Past { known, of_peers, way }
    }

    /// The event whose causal past this is.
    pub fn of(&self) -> EventId {
        self.known.of()
    }

    /// Whether `event` is that event, or happens before it.
    pub fn contains(&self, trace: &Trace, event: EventId) -> bool {
        self.known.contains(trace, event)
    }

    /// The last event in the causal past that belongs to the same task as `event`.
    pub fn last_beside(&self, trace: &Trace, event: EventId) -> Option<EventId> {
        self.known.last_of(trace.event(event).line()?)
    }

    /// The last event of `peer` in the causal past.
    pub fn last_of(&self, peer: PeerId) -> Option<EventId> {
        self.of_peers.get(peer.index()).copied().flatten()
    }

    /// The causal chain that led to the event, latest step first.
    pub fn way(&self) -> &[Step] {
        &self.way
    }
}

/// A handle to a [`Past`] that is being computed in the background.
pub struct LookingBack(Receiver<Past>);

impl LookingBack {
    /// Starts computing the causal past of `event`. Calls `wake` when it is ready.
    pub fn start(run: Arc<Run>, event: EventId, wake: impl FnOnce() + Send + 'static) -> LookingBack {
        let (send, past) = channel();
        let compute = move || {
            // Sending fails only if the receiver was dropped and the result is no longer needed.
            let _ = send.send(Past::new(run.trace(), event));
            wake();
        };
        // If the thread cannot be spawned, there is no result and nothing is dimmed.
        drop(thread::Builder::new().name("past".to_owned()).spawn(compute));
        LookingBack(past)
    }

    /// Returns `None` while the computation runs, and `Some(None)` if it ended without a result.
    pub fn poll(&self) -> Option<Option<Past>> {
        use std::sync::mpsc::TryRecvError::{Disconnected, Empty};
        match self.0.try_recv() {
            Ok(past) => Some(Some(past)),
            Err(Disconnected) => Some(None),
            Err(Empty) => None,
        }
    }

    /// Blocks until the computation has ended, and returns its result.
    pub fn wait(&self) -> Option<Past> {
        self.0.recv().ok()
    }
}

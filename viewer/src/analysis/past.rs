//! How it came to the selected event: all that happened before it, and the way from task to task by which it came. A thread
//! of its own works it out: in a trace of millions of events that takes longer than a frame.

use std::iter;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use peerscope_analyzer::model::{Dense, EventId, PeerId, Trace};
use peerscope_analyzer::order;

use crate::data::run::Run;

/// So many steps back are shown; from the last of them one goes on.
const MOST_STEPS: usize = 60;

/// What one event can know of all others.
#[derive(Clone, Debug)]
pub struct Past {
    known: order::Past,
    /// By peer: the last of its events that is known.
    of_peers: Vec<Option<EventId>>,
    way: Vec<Step>,
}

/// A step on the way back: an event of one task, and the one of another task that it followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// Where the news came.
    pub taker: EventId,
    /// Whose news it was.
    pub giver: EventId,
}

impl Past {
    /// That of `event`, which is one of `trace`.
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
        let way = iter::successors(step(event), |last| step(last.giver)).take(MOST_STEPS).collect();
        Past { known, of_peers, way }
    }

    /// Whose past it is.
    pub fn of(&self) -> EventId {
        self.known.of()
    }

    /// Whether `event` happened before, or is it.
    pub fn contains(&self, trace: &Trace, event: EventId) -> bool {
        self.known.contains(trace, event)
    }

    /// The last known event of the task that wrote `event`.
    pub fn last_beside(&self, trace: &Trace, event: EventId) -> Option<EventId> {
        self.known.last_of(trace.event(event).line()?)
    }

    /// The last known event of `peer`.
    pub fn last_of(&self, peer: PeerId) -> Option<EventId> {
        self.of_peers.get(peer.index()).copied().flatten()
    }

    /// The way by which it came to the event, the last step first.
    pub fn way(&self) -> &[Step] {
        &self.way
    }
}

/// A look back that goes on.
pub struct LookingBack(Receiver<Past>);

impl LookingBack {
    /// Begins to work out the past of `event`; calls `wake` when it is known.
    pub fn start(run: Arc<Run>, event: EventId, wake: impl FnOnce() + Send + 'static) -> LookingBack {
        let (send, past) = channel();
        let look = move || {
            // Who no longer wants to know has dropped the other end.
            let _ = send.send(Past::new(run.trace(), event));
            wake();
        };
        // Without a thread nothing comes, and all stays as strong as it is.
        drop(thread::Builder::new().name("past".to_owned()).spawn(look));
        LookingBack(past)
    }

    /// The past, if it is known by now; `None` if nobody will ever tell.
    pub fn poll(&self) -> Option<Option<Past>> {
        use std::sync::mpsc::TryRecvError::{Disconnected, Empty};
        match self.0.try_recv() {
            Ok(past) => Some(Some(past)),
            Err(Disconnected) => Some(None),
            Err(Empty) => None,
        }
    }

    /// Waits for it.
    pub fn wait(&self) -> Option<Past> {
        self.0.recv().ok()
    }
}

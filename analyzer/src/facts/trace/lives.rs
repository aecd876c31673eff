//! Which incarnation of each peer lives, while a trace passes by.

use std::cmp::Ordering;

use crate::model::{Dense, Event, Trace};

/// By peer: its latest incarnation so far. What threads of an earlier one still do after the next has started is no
/// deed of the peer: it has read its disk without that.
pub(crate) struct Lives(Vec<u64>);

impl Lives {
    pub(crate) fn new(trace: &Trace) -> Self {
        Lives(vec![0; trace.peers().len()])
    }

    /// Whether the incarnation that wrote `event` is over, since a later one has spoken.
    pub(crate) fn is_over(&mut self, event: Event<'_>) -> bool {
        self.turn(event) == Turn::Over
    }

    /// What `event` says of its peer's incarnations.
    pub(crate) fn turn(&mut self, event: Event<'_>) -> Turn {
        let Some(latest) = event.peer().map(|peer| &mut self.0[peer.index()]) else { return Turn::Same };
        let turn = match event.incarnation().cmp(latest) {
            Ordering::Less => Turn::Over,
            Ordering::Equal => Turn::Same,
            Ordering::Greater => Turn::New,
        };
        *latest = (*latest).max(event.incarnation());
        turn
    }
}

/// Which incarnation speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Turn {
    /// One that is over.
    Over,
    /// The one that spoke last.
    Same,
    /// The next one, for the first time.
    New,
}

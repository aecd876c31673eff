//! Places the moments at which lines ran among the events of the trace.

use peerscope_format::wire::Context;
use peerscope_replay::executions::files::Moment;
use peerscope_trace::model::{ClusterId, EventId, PeerId, Trace};
use rustc_hash::FxHashMap;

use crate::rust::cargo::executions::{self, Actor};
use crate::rust::cargo::process::context_of;

pub(super) struct Timeline<'a> {
    trace: &'a Trace,
    /// As [`executions::Executions::peers`].
    peers: &'a [Context],
    /// The position in `peers` of each cluster, peer and incarnation of the trace.
    positions: FxHashMap<(Option<ClusterId>, Option<PeerId>, u64), Option<usize>>,
    /// By that position, the number of its latest event, from 1.
    latest: Vec<u32>,
    /// How many events precede the latest moment.
    passed: u32,
}

impl<'a> Timeline<'a> {
    pub(super) fn new(trace: &'a Trace, peers: &'a [Context]) -> Timeline<'a> {
        Timeline { trace, peers, positions: FxHashMap::default(), latest: vec![0; peers.len()], passed: 0 }
    }

    /// Call it in the order of the run.
    pub(super) fn place(&mut self, moment: executions::Moment, actor: Actor) -> Moment {
        while (self.passed as usize) < self.trace.len() {
            let event = self.trace.event(EventId(self.passed));
            if event.ts() > moment.stamp {
                break;
            }
            self.passed += 1;
            let find = || {
                let own = Context { test: None, task: None, ..context_of(event) };
                self.peers.iter().position(|peer| *peer == own)
            };
            let key = (event.cluster(), event.peer(), event.incarnation());
            if let Some(position) = *self.positions.entry(key).or_insert_with(find) {
                self.latest[position] = self.passed;
            }
        }
        let context = self.latest.get(actor.peer as usize).copied().unwrap_or(0);
        Moment { events: self.passed, task: actor.task, context, ts: moment.now.max(moment.stamp) }
    }
}

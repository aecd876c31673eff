//! Finds the lines of killed peers. A tester cannot end a peer's tasks, so they may go on printing and changing roles.

use std::ops::Range;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId, SourceId, Trace};
use rustc_hash::FxHashMap;

/// A peer, its incarnation and its process.
type Instance = (PeerId, u64, SourceId);

/// For each instance of a peer, the events from a kill up to the next start that has the same number.
#[derive(Debug, Default)]
pub struct Killed(FxHashMap<Instance, Vec<Range<EventId>>>);

const NEVER: EventId = EventId(u32::MAX);

impl Killed {
    /// Reads the starts and stops of the peers.
    pub fn new(trace: &Trace) -> Killed {
        let mut killed = Killed::default();
        for event in trace.events_of(&[Kind::PeerStart, Kind::PeerStop]) {
            let Some(instance) = instance(event) else { continue };
            let periods = killed.0.entry(instance).or_default();
            let open = periods.last_mut().filter(|period| period.end == NEVER);
            match (event.kind(), open) {
                (Some(Kind::PeerStart), Some(open)) => open.end = event.id(),
                (Some(Kind::PeerStop), None) if matches!(event.field("how"), Some("killed" | "crashed")) => {
                    periods.push(event.id()..NEVER);
                }
                _ => {}
            }
        }
        killed
    }

    /// Whether an instance has recorded `event` after it was killed.
    pub fn has(&self, event: Event<'_>) -> bool {
        // The tester records these on a peer's behalf.
        if matches!(event.kind(), Some(Kind::PeerStop | Kind::Fault)) {
            return false;
        }
        let periods = instance(event).and_then(|instance| self.0.get(&instance));
        periods.into_iter().flatten().any(|period| period.contains(&event.id()))
    }
}

fn instance(event: Event<'_>) -> Option<Instance> {
    Some((event.peer()?, event.incarnation(), event.source()))
}

//! Generates the labels and tooltips for the lines that plot a Raft peer's log length, commit index and applied index.

use peerscope_detect::facts::Facts;
use peerscope_trace::model::{EventId, PeerId};
use peerscope_trace::value::LogIndex;
use peerscope_trace::vocabulary::Body;

use super::event_text;
use super::names;
use super::tooltips::lasted;
use crate::data::lane::{Block, Look};
use crate::time::axis::Times;

/// Describes a block's log index: "its last log index is 7", "committed up to 5" or "applied up to 5".
pub(super) fn reached(facts: &Facts<'_>, block: Block) -> String {
    let event = facts.trace().event(block.begin);
    let index = match event.body() {
        Body::Commit(body) => body.index,
        Body::Apply(body) => body.index,
        Body::Snapshot(body) => body.last_index,
        _ => None,
    };
    let index = index.map_or(0, |LogIndex(index)| index);
    match block.look {
        Look::Committed => format!("committed up to {index}"),
        Look::Applied => format!("applied up to {index}"),
        _ => match event.peer().and_then(|peer| length(facts, peer, block.begin)) {
            Some(0) => "its log is empty".into(),
            Some(last) => format!("its last log index is {last}"),
            None => "its log".into(),
        },
    }
}

/// The index of the last entry that the peer's log is known to have at `event`.
fn length(facts: &Facts<'_>, peer: PeerId, event: EventId) -> Option<u64> {
    let log = facts.logs().at(peer, event)?;
    log.end().map(|(last, _)| last).or_else(|| Some(log.reaches()?.index))
}

/// The tooltip of a step line: the index, how long it held, and the events that changed it.
pub(super) fn tooltip(facts: &Facts<'_>, times: Times<'_>, block: Block) -> Vec<String> {
    let event = facts.trace().event(block.begin);
    let peer = event.peer().map_or_else(|| "a peer".into(), |peer| names::peer(facts.trace(), peer));
    let mut lines = vec![format!("{peer}: {}", reached(facts, block)), lasted(facts, times, block.begin, block.end)];
    lines.push(format!("began: {}", event_text(facts, block.begin)));
    lines.extend(block.end.map(|end| format!("then: {}", event_text(facts, end))));
    lines.extend(event.src().map(names::name));
    lines
}

//! Builds the two strips below a peer's role, which summarize its messages and its locks at their true times.

use peerscope_trace::model::PeerId;

use super::locks::hold_blocks;
use super::material::Material;
use super::tasks::point_look;
use super::{Whose, push_track, shown};
use crate::data::lane::{Block, Lane, Look, Place, Subject};

/// Adds the holds of the peer's locks to its own lane. Contended holds are drawn over the others, so that they are seen
/// from afar.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    let Whose::Peer(peer) = whose else { return };
    let mut plain = Vec::new();
    let mut contended = Vec::new();
    for lock in material.locks(Some(peer)).flatten() {
        for (hold, is_contended) in material.holds_of_lock(*lock) {
            hold_blocks(material.trace, &hold, is_contended, if is_contended { &mut contended } else { &mut plain });
        }
    }
    add(material, peer, Place::Locks, plain, lanes);
    add(material, peer, Place::Locks, contended, lanes);
}

/// Adds a tick for each message that `peer` has sent to the first of its `lanes`.
pub(crate) fn messages(
    material: &Material<'_, '_>,
    peer: PeerId,
    ticks: impl Iterator<Item = Block>,
    lanes: &mut Vec<Lane>,
) {
    let (lost, others) = ticks.partition(|tick| tick.look == Look::Lost);
    add(material, peer, Place::Messages { is_lost: false }, others, lanes);
    add(material, peer, Place::Messages { is_lost: true }, lost, lanes);
}

fn add(material: &Material<'_, '_>, peer: PeerId, place: Place, mut blocks: Vec<Block>, lanes: &mut Vec<Lane>) {
    if blocks.is_empty() {
        return;
    }
    if lanes.first().is_none_or(|lane| lane.subject != Subject::Role(peer)) {
        lanes.insert(0, without_role(material, peer));
    }
    push_track(&mut lanes[0].tracks, place, material.times, &mut blocks);
}

/// The own lane of a peer that records no role. Its events, such as the lines of its log, take the place of the role.
fn without_role(material: &Material<'_, '_>, peer: PeerId) -> Lane {
    let of_tasks = material.jobs(Some(peer)).iter().flat_map(|job| material.points_of_job(*job));
    let events = of_tasks.chain(material.untasked(Some(peer)));
    let mut points =
        events.filter_map(|id| Some(Block::point(*id, point_look(material.trace.event(*id).kind())?))).collect();
    let mut tracks = Vec::new();
    push_track(&mut tracks, Place::Points, material.times, &mut points);
    let name = shown(&material.trace.peers().name(peer));
    let about = format!("Events of peer {name}; below, the messages that it sent and the holds of its locks.");
    Lane { subject: Subject::Role(peer), label: "summary".to_owned(), about, tracks }
}

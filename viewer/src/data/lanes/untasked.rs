//! Builds the timeline lane for events that have no task id. Each peer that records such events gets one, and another
//! holds the events that have neither a task nor a peer.

use peerscope_trace::vocabulary::Kind;

use super::material::Material;
use super::tasks::{Strips, point_look};
use super::{Whose, push_track};
use crate::data::lane::{Block, Lane, Look, Place, Subject};

/// Appends the lane of the group's events without a task, if there are any.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    if !whose.has_tasks() {
        return;
    }
    let events = material.untasked(whose.peer());
    if events.is_empty() {
        return;
    }
    let mut tracks = Vec::new();
    let mut strips = Strips::default();
    material.untasked_holds(whose.peer()).for_each(|(hold, contended)| strips.add(material, &hold, contended));
    strips.finish(material, &mut tracks);
    let look = |kind: Option<Kind>| match kind {
        // These are drawn as holds.
        Some(Kind::LockAcquire | Kind::LockRelease) => None,
        // Without a task there are no lifetime or wait blocks, so every other event gets a mark.
        other => Some(point_look(other).unwrap_or(Look::Other)),
    };
    let point = |id| Some(Block::point(id, look(material.trace.event(id).kind())?));
    let mut points: Vec<Block> = events.iter().filter_map(|id| point(*id)).collect();
    push_track(&mut tracks, Place::Points, material.times, &mut points);
    lanes.push(Lane {
        subject: Subject::Untasked(whose.peer()),
        label: "no task".to_owned(),
        about: "Events recorded without a task.".to_owned(),
        tracks,
    });
}

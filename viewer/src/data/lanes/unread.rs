//! Builds the "loading…" placeholder row of the timeline. It stands in for the task and lock lanes while only the
//! outline (a quick preview) of a large trace is available.

use super::Whose;
use super::material::Material;
use crate::data::lane::{Lane, Subject};

/// Appends the placeholder row, if the group may have tasks or locks.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    let peer = whose.peer();
    if !whose.has_tasks() || (material.jobs(peer).is_empty() && material.untasked(peer).is_empty()) {
        return;
    }
    lanes.push(Lane {
        subject: Subject::Untasked(peer),
        label: "tasks, locks: loading…".to_owned(),
        about: "Tasks and locks appear once the trace has loaded.".to_owned(),
        tracks: Vec::new(),
    });
}

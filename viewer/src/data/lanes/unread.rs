//! Builds the "loading…" placeholder row of the timeline. It stands in for the task and lock lanes while only the
//! outline (a quick preview) of a large trace is available.

use super::Whose;
use super::material::Material;
use crate::data::lane::{Lane, Subject};

/// The row that stands for the tasks and locks of the peer, or of nobody, if there may be any.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    let peer = whose.peer();
    if whose == Whose::Tests || (material.jobs(peer).is_empty() && material.untasked(peer).is_empty()) {
        return;
    }
    lanes.push(Lane {
        subject: Subject::Untasked(peer),
        label: "tasks, locks: loading…".to_owned(),
        about: "Tasks and locks appear once the trace has loaded.".to_owned(),
        tracks: Vec::new(),
    });
}

//! Builds the lanes (rows) of the timeline from a trace.
//!
//! Lanes are grouped by peer, and the groups are built in parallel. Each kind of lane, such as tasks or locks, has its
//! own submodule and one entry in [`BUILDERS`].

pub mod channels;
pub mod known;
pub mod leaders;
pub mod locks;
pub mod material;
pub mod network;
pub mod operations;
pub mod owners;
pub mod phases;
pub mod roles;
pub mod shelf;
pub mod strips;
pub mod tasks;
pub mod things;
pub mod unread;
pub mod untasked;
pub mod variables;

use std::panic::resume_unwind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use peerscope_report::report::escape::{clip, escape};
use peerscope_trace::model::PeerId;

use self::material::Material;
use crate::data::lane::{Block, Lane, Place, Track};
use crate::time::axis::Times;

/// The owner of a group of lanes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Whose {
    /// The lanes of the tests.
    Tests,
    /// The lane that shows who leads the cluster of this peer.
    Leaders(PeerId),
    /// The lanes of one peer.
    Peer(PeerId),
    /// The lanes of tasks and locks that belong to no peer.
    Nobody,
}

impl Whose {
    /// The peer that owns the group; `None` for any other group.
    pub fn peer(self) -> Option<PeerId> {
        match self {
            Whose::Peer(peer) => Some(peer),
            Whose::Tests | Whose::Leaders(_) | Whose::Nobody => None,
        }
    }

    /// Whether the group has tasks, locks and the like.
    pub fn has_tasks(self) -> bool {
        matches!(self, Whose::Peer(_) | Whose::Nobody)
    }
}

/// A function that appends a group's lanes of one kind.
pub type Builder = fn(&Material<'_, '_>, Whose, &mut Vec<Lane>);

/// The builders of all kinds of lanes, in display order.
pub const BUILDERS: &[Builder] = &[
    phases::lanes,
    leaders::lanes,
    roles::lanes,
    strips::lanes,
    operations::lanes,
    tasks::lanes,
    untasked::lanes,
    locks::lanes,
    channels::lanes,
    variables::lanes,
];

/// The builders for an outline, the preview that is shown while a large trace loads.
pub const OF_OUTLINES: &[Builder] = &[phases::lanes, leaders::lanes, roles::lanes, unread::lanes];

/// Builds the lanes of each group on up to `threads` threads, and returns them in the order of `groups`.
pub(crate) fn build(
    material: &Material<'_, '_>,
    groups: &[Whose],
    threads: usize,
    builders: &[Builder],
) -> Vec<Vec<Lane>> {
    let next = AtomicUsize::new(0);
    let work = || {
        let mut done = Vec::new();
        while let Some((place, whose)) = groups.iter().copied().enumerate().nth(next.fetch_add(1, Ordering::Relaxed)) {
            let mut lanes = Vec::new();
            builders.iter().for_each(|build| build(material, whose, &mut lanes));
            // There can be as many lanes as tasks, so release their spare capacity.
            for lane in &mut lanes {
                lane.tracks.shrink_to_fit();
                lane.label.shrink_to_fit();
                lane.about.shrink_to_fit();
            }
            done.push((place, lanes));
        }
        done
    };
    let mut done = thread::scope(|scope| {
        let helpers: Vec<_> = (1..threads.min(groups.len())).map(|_| scope.spawn(work)).collect();
        let mut done = work();
        for helper in helpers {
            match helper.join() {
                Ok(more) => done.extend(more),
                Err(panic) => resume_unwind(panic),
            }
        }
        done
    });
    done.sort_by_key(|(place, _)| *place);
    done.into_iter().map(|(_, lanes)| lanes).collect()
}

/// Sorts `blocks` by first event and moves them into a new track. Does nothing if there are none.
fn push_track(tracks: &mut Vec<Track>, place: Place, times: Times<'_>, blocks: &mut Vec<Block>) {
    if blocks.is_empty() {
        return;
    }
    if !blocks.is_sorted_by_key(|block| block.begin) {
        blocks.sort_by_key(|block| block.begin);
    }
    tracks.push(Track::new(place, times, blocks));
    blocks.clear();
}

/// Escapes and shortens a name from a trace for use in a label.
pub(crate) fn shown(name: &str) -> String {
    // Clip before escaping too, because a name in a malformed trace can be megabytes long.
    clip(&escape(&clip(name, 64)), 64).into_owned()
}

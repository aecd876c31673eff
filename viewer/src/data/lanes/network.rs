//! Builds the track that shows the state of a test's network: which peers are cut off or down, and whether messages
//! are dropped, delayed or reordered.
//!
//! - `disconnect` lasts until `connect` or `heal`, and `crash` until `restart`, for each peer that it names.
//! - `partition` lasts until `connect`, `heal` or the next partition.
//! - `delay`, `drop`, `reorder` and `pause` last until `heal`.
//!
//! The end of the test ends all faults. A fault that applies to one message (it has a `detail` field) is a single
//! event, and so is one of the last kind that names peers and is never healed.

use std::collections::BTreeSet;

use peerscope_trace::model::{ClusterId, Event, EventId};
use peerscope_trace::value::Id;
use peerscope_trace::vocabulary::{Body, Fault, Kind};

use super::material::Material;
use super::{push_track, shown};
use crate::data::lane::{Block, Look, Place, Track};
use crate::data::words::names;

/// The maximum number of faults that are open at once, so that a malformed file cannot take quadratic time.
const MAX_OPEN: usize = 64;
/// How many peers a label names.
const MAX_NAMED: usize = 8;

/// The faults that can last, and how a label describes them.
const LASTING: [(&str, &str); 7] = [
    ("disconnect", "disconnected"),
    ("partition", "partitioned"),
    ("crash", "down"),
    ("pause", "paused"),
    ("drop", "drops messages"),
    ("delay", "delays messages"),
    ("reorder", "reorders messages"),
];

/// A fault that is in effect.
#[derive(Clone)]
struct Open<'t> {
    begin: EventId,
    what: &'t str,
    cluster: Option<ClusterId>,
    /// The peers for which it has not been undone yet. Empty if it names none.
    peers: Vec<Id<'t>>,
}

impl Open<'_> {
    fn cuts_off(&self) -> bool {
        matches!(self.what, "disconnect" | "partition" | "crash")
    }
}

/// Appends the track of the test with these `events`, and returns the marks of its faults that do not last.
pub(super) fn track(material: &Material<'_, '_>, events: &[EventId], tracks: &mut Vec<Track>) -> Vec<Block> {
    let events = || events.iter().map(|event| material.trace.event(*event));
    let mut open = Vec::new();
    events().for_each(|event| _ = apply(&mut open, event, &BTreeSet::new()));
    let unhealed = open.drain(..).filter(|fault| !fault.cuts_off() && !fault.peers.is_empty());
    let brief = BTreeSet::from_iter(unhealed.map(|fault| fault.begin));

    let mut blocks = Vec::<Block>::new();
    let mut labels = Vec::new();
    let mut points = Vec::new();
    for event in events() {
        match event.body() {
            Body::TestEnd(_) => open.clear(),
            Body::Fault(_) if apply(&mut open, event, &brief) => {}
            Body::Fault(_) => {
                points.push(Block::point(event.id(), Look::Fault));
                continue;
            }
            _ => continue,
        }
        // A tester changes the network in several steps, and nothing happens in the states between them.
        let is_same_change = |last: &mut Block| {
            let is_next = last.end.is_none() && last.begin.0 + 1 == event.id().0;
            is_next
                && event.kind() == Some(Kind::Fault)
                && material.clock.at(last.begin) == material.clock.at(event.id())
        };
        if blocks.pop_if(is_same_change).is_some() {
            labels.pop();
        }
        if let Some(last) = blocks.last_mut() {
            last.end.get_or_insert(event.id());
        }
        if !open.is_empty() {
            let look = match open.iter().any(Open::cuts_off) {
                true if open.iter().any(|fault| fault.what == "crash") => Look::Down,
                true => Look::Fault,
                false => Look::Unreliable,
            };
            blocks.push(Block::new(event.id(), None, look));
            labels.push(describe(material, &open));
        }
    }
    let mut own = Vec::new();
    push_track(&mut own, Place::Strip(0), material.times, &mut blocks);
    tracks.extend(own.pop().map(|track| track.with_labels(labels)));
    points
}

/// Applies `event` to the `open` faults, unless it is `brief`. Returns whether that is a change.
fn apply<'t>(open: &mut Vec<Open<'t>>, event: Event<'t>, brief: &BTreeSet<EventId>) -> bool {
    let Some(fault) = event.typed::<Fault<'t>>() else { return false };
    let what = fault.what.unwrap_or_default();
    let peers = Vec::from_iter(fault.peers.iter().flat_map(|peers| peers.iter()));
    let is_undone = |earlier: &str| match what {
        "heal" => earlier != "crash",
        "connect" => matches!(earlier, "disconnect" | "partition"),
        "restart" => earlier == "crash",
        // A repeated fault replaces the earlier one.
        "partition" | "disconnect" | "crash" => earlier == what,
        _ => false,
    };
    let mut has_changed = false;
    open.retain_mut(|earlier| {
        let is_elsewhere = event.cluster().is_some() && earlier.cluster != event.cluster();
        if is_elsewhere || !is_undone(earlier.what) {
            return true;
        }
        let before = earlier.peers.len();
        let is_for_all = what == "partition" || peers.is_empty();
        earlier.peers.retain(|peer| !is_for_all && !peers.contains(peer));
        has_changed |= earlier.peers.is_empty() || earlier.peers.len() < before;
        !earlier.peers.is_empty()
    });
    let new = Open { begin: event.id(), what, cluster: event.cluster(), peers };
    let is_general = fault.detail.is_none() && LASTING.iter().any(|(name, _)| *name == what);
    let lasts = (new.cuts_off() || is_general) && !brief.contains(&new.begin) && open.len() < MAX_OPEN;
    open.extend(lasts.then_some(new));
    has_changed || lasts
}

/// The labels of a state, longest first: "peers 1, 3 disconnected · drops messages", "peers 1, 3 disconnected" and "1, 3".
fn describe(material: &Material<'_, '_>, open: &[Open<'_>]) -> Vec<String> {
    let parts = |cuts_off: bool| {
        let part = |(what, words): (&str, &str)| {
            let own = Vec::from_iter(open.iter().filter(|fault| fault.what == what && fault.cuts_off() == cuts_off));
            let peers = named(material, own.iter().copied());
            (!own.is_empty()).then(|| match peers.len() {
                0 => words.to_owned(),
                1 => format!("peer {} {words}", peers[0]),
                2..=MAX_NAMED => format!("peers {} {words}", peers.join(", ")),
                count => format!("{} {words}", names::count(count, "peer")),
            })
        };
        Vec::from_iter(LASTING.into_iter().filter_map(part))
    };
    let cuts = parts(true);
    let losses = parts(false);
    let all = [&cuts[..], &losses[..]].concat().join(" · ");
    if cuts.is_empty() {
        let kinds = BTreeSet::from_iter(open.iter().map(|fault| format!("{}s", fault.what)));
        return vec![all, Vec::from_iter(kinds).join(", ")];
    }
    let cut_off = named(material, open.iter().filter(|fault| fault.cuts_off()));
    let mut labels = vec![all, cuts.join(" · ")];
    if open.iter().any(|fault| fault.what == "crash") {
        labels.push("down".to_owned());
    } else if cut_off.len() <= MAX_NAMED {
        labels.extend([cut_off.join(", "), cut_off.join(",")]);
    }
    labels
}

/// The peers that `faults` apply to, each with its cluster if there are several.
fn named<'a>(material: &Material<'_, '_>, faults: impl Iterator<Item = &'a Open<'a>>) -> Vec<String> {
    let clusters = material.trace.clusters();
    let name = |fault: &Open<'_>, peer: &Id<'_>| match fault.cluster.filter(|_| clusters.len() > 1) {
        Some(cluster) => shown(&format!("{}/{peer}", clusters.name(cluster))),
        None => shown(&peer.to_string()),
    };
    let all = BTreeSet::from_iter(faults.flat_map(|fault| fault.peers.iter().map(move |peer| name(fault, peer))));
    Vec::from_iter(all)
}

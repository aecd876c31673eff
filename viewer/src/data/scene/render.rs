//! A test helper that prints a scene (the lanes and messages of a timeline) as text, which tests compare with the
//! expected text.

use std::fmt::Write;

use peerscope_detect::facts::Facts;
use peerscope_trace::model::Trace;

use super::{Fate, Scene};
use crate::data::lane::{Block, Lane, Look, Place, Subject};

/// Prints all groups, lanes, tracks and routes, one per line.
pub(super) fn render(facts: &Facts<'_>, scene: &Scene) -> String {
    let mut text = String::new();
    // The tests of the leaders and the summaries print those themselves.
    let is_printed = |lane: &&Lane| lane.label != "summary";
    for group in scene.groups.iter().filter(|group| scene.lanes[group.lanes.start].subject != Subject::Leaders) {
        writeln!(text, "== {}", group.label).expect("writing to a String cannot fail");
        for lane in scene.lanes[group.lanes.clone()].iter().filter(is_printed) {
            text.push_str(&render_lane(facts.trace(), lane));
        }
    }
    text.push_str(&render_routes(facts.trace(), scene));
    text
}

/// Prints a lane's label, and one line for each track.
pub(super) fn render_lane(trace: &Trace, lane: &Lane) -> String {
    let mut text = format!("{}\n", lane.label);
    for track in &lane.tracks {
        let place = match track.place {
            Place::Main => "main".to_owned(),
            Place::Strip(strip) => format!("strip {strip}"),
            Place::Messages { .. } | Place::Locks => continue,
            Place::Points => "points".to_owned(),
        };
        let block = |at: usize| render_block(trace, lane, track.block(at));
        let blocks: Vec<String> = (0..track.len()).map(block).collect();
        writeln!(text, "  {place}: {}", blocks.join(" | ")).expect("writing to a String cannot fail");
    }
    text
}

/// Prints a block's kind, its term, its depth unless that is 1, and its first and last event (`..` if it is open).
fn render_block(trace: &Trace, lane: &Lane, block: Block) -> String {
    let mut text = format!("{:?}", block.look);
    let has_term = block.look != Look::Down;
    if let Some(term) = lane.term(trace, block).filter(|_| has_term) {
        write!(text, " t{}", term.0).expect("writing to a String cannot fail");
    }
    if block.depth != 1 {
        write!(text, " x{}", block.depth).expect("writing to a String cannot fail");
    }
    let begin = block.begin.0;
    match block.end {
        Some(end) if end == block.begin => write!(text, " {begin}"),
        Some(end) => write!(text, " {begin}-{}", end.0),
        None => write!(text, " {begin}.."),
    }
    .expect("writing to a String cannot fail");
    text
}

/// Prints the messages, one route per line.
pub(super) fn render_routes(trace: &Trace, scene: &Scene) -> String {
    let mut text = String::new();
    for route in &scene.routes {
        let name = |peer: Option<_>| peer.map_or("?".into(), |peer| trace.peers().name(peer).into_owned());
        let legs = route.legs.iter().map(|leg| {
            let to = leg.to.map_or("?".to_owned(), |to| to.0.to_string());
            let back = if leg.is_reply { "reply " } else { "" };
            let fate = if leg.fate == Fate::Arrived { String::new() } else { format!(" {:?}", leg.fate) };
            format!("{back}{}>{to}{fate}", leg.from.0)
        });
        let legs = legs.collect::<Vec<_>>().join(" | ");
        writeln!(text, "{} -> {}: {legs}", name(route.from), name(route.to)).expect("writing to a String cannot fail");
    }
    text
}

//! Shows the tooltip for the block, arrow, marker or other item under the mouse pointer in the timeline.

use std::collections::BTreeMap;
use std::iter;

use eframe::egui::{Response, Ui};

use super::mouse::{NEAR_ARROW, NEAR_BUNDLE, NEAR_MARKER, NEAR_TIE};
use super::{Timeline, bundle, shortened};
use crate::data::scene::{Fate, Leg, Route};
use crate::data::words;
use crate::render::picture::{Arrow, Band, Break, Picture, Placed, Shade, band_at};

/// The maximum number of a merged arrow's messages whose outcomes are counted.
const MAX_COUNTED: usize = 20_000;
/// The maximum number of lines in a tooltip.
const MOST_LINES: usize = 14;
/// The maximum length of each line, which is enough for a whole chain of waits.
const MOST_LETTERS: usize = 600;

/// The hint in the tooltip of a break.
const LEFT_OUT: &str = "This period is omitted from the axis. Press C to switch axes.";

/// Shows the tooltip for the item under the pointer.
pub(super) fn show(timeline: &Timeline<'_>, picture: &Picture, bands: &[Band<'_>], strip: Response) {
    let Some(at) = strip.hover_pos().filter(|_| !strip.dragged()) else { return };
    // After keyboard navigation, show no tooltip until the pointer moves.
    if timeline.state.resting == Some((at.x, at.y)) {
        return;
    }
    let mut lines = if let Some(marker) = picture.marker_at(at.x, at.y, NEAR_MARKER) {
        witness(timeline, marker.event.0)
    } else if let Some(band) = band_at(bands, at.x, at.y) {
        let mut lines = words::stream_tooltip(timeline.loaded.run.trace(), band.stream);
        lines.push("Click to zoom in.".to_owned());
        lines
    } else if let Some(arrow) = picture.arrow_at(at.x, at.y, NEAR_ARROW) {
        message(timeline, arrow)
    } else if let Some(bundle) = picture.bundle_at(at.x, at.y, NEAR_BUNDLE) {
        bundle::tooltip(timeline, &strip.ctx, bundle)
    } else if let Some(line) = picture.tie_at(at.x, at.y, NEAR_TIE) {
        let (loaded, tie) = (timeline.loaded, line.tie);
        loaded.run.facts(|facts| words::tie_tooltip(facts, loaded.scene.clock_times(facts.trace()), tie))
    } else if let Some(block) = picture.block_at(at.x, at.y) {
        tooltip(timeline, block)
    } else {
        picture.hatches.iter().find(|hatch| is_in(hatch.rect, at.x, at.y)).map_or_else(Vec::new, |hatch| {
            let missing = timeline.loaded.scene.missing.get(hatch.missing as usize);
            let title = match hatch.count {
                0 | 1 => "Events are missing".to_owned(),
                count => format!("Events are missing in {count} places here; the first:"),
            };
            missing.into_iter().flat_map(|missing| [title.clone(), missing.why.to_string()]).collect()
        })
    };
    lines.extend(picture.shade_at(at.x, at.y).map(|shade| outage(timeline, shade)));
    let lines = if lines.is_empty() { idle(picture, at.x) } else { lines };
    if !lines.is_empty() {
        strip.on_hover_ui_at_pointer(|ui| show_lines(ui, lines));
    }
}

/// Why the peer is shaded, and for how long.
fn outage(timeline: &Timeline<'_>, shade: &Shade) -> String {
    let (times, (begin, end)) = (timeline.loaded.scene.clock_times(timeline.loaded.run.trace()), shade.events);
    let ending = shade.ending(&timeline.loaded.scene);
    let begin = ending.map_or_else(|| times.at(begin), |ending| times.of_ending(ending));
    let at_most = if ending.is_some_and(|ending| !ending.is_exact) { "at most " } else { "" };
    let mut length = match end {
        Some(end) => format!("for {at_most}{}", words::duration(times.at(end).saturating_sub(begin))),
        None => "until the trace ends".to_owned(),
    };
    if let Some(ending) = ending {
        length += &format!(". Its process {}", ending.in_words());
        length += if ending.is_exact { "" } else { ", and did not record its end" };
    }
    match shade.count {
        1 => format!("The peer is {} {length}", shade.kind.name()),
        count => format!("{count} outages; zoom in to separate them. The longest: {} {length}", shade.kind.name()),
    }
}

/// The tooltip of a break in the axis.
fn idle(picture: &Picture, x: f32) -> Vec<String> {
    let found = picture.breaks.iter().find(|one| one.left <= x && x <= one.right);
    let words = |one: &Break| vec![format!("Idle for {}", words::duration(one.length)), LEFT_OUT.to_owned()];
    found.map_or_else(Vec::new, words)
}

fn is_in([left, top, right, bottom]: [f32; 4], x: f32, y: f32) -> bool {
    left <= x && x <= right && top <= y && y <= bottom
}

fn show_lines(ui: &mut Ui, lines: Vec<String>) {
    let mut lines = lines.into_iter().take(MOST_LINES).map(|line| shortened(words::plain(&line), MOST_LETTERS));
    if let Some(title) = lines.next() {
        ui.strong(title);
    }
    lines.for_each(|line| {
        ui.label(line);
    });
}

/// The event's description in the selected finding, or else in the first finding that cites it.
fn witness(timeline: &Timeline<'_>, event: u32) -> Vec<String> {
    let Some(report) = &timeline.loaded.report else { return Vec::new() };
    let selected = timeline.state.finding.and_then(|place| report.findings.get(place));
    let lines_of_finding = selected.into_iter().chain(&report.findings).find_map(|finding| {
        let place = finding.witnesses.iter().position(|witness| witness.event == event)?;
        Some(vec![format!("{}. {}", place + 1, finding.witnesses[place].text), finding.title.clone()])
    });
    lines_of_finding.unwrap_or_default()
}

fn message(timeline: &Timeline<'_>, arrow: &Arrow) -> Vec<String> {
    let route = timeline.loaded.scene.route(arrow.route);
    let Some((route, leg)) = route.and_then(|route| Some((route, worst(route, arrow)?))) else { return Vec::new() };
    let times = timeline.loaded.scene.clock_times(timeline.loaded.run.trace());
    let mut tooltip = timeline.loaded.run.facts(|facts| words::leg_tooltip(facts, times, leg));
    tooltip.extend(arrow.cut.map(|_| "its other end is on a hidden lane: click to go there".to_owned()));
    if arrow.piece.count <= 1 && arrow.others == 0 {
        let index = arrow.piece.first as usize;
        let overtook = match route.legs.overtook(index) {
            0 => None,
            1 => Some("overtaken by a message that was sent later".to_owned()),
            count => Some(format!("overtaken by {count} messages that were sent later")),
        };
        let copy = route.legs.is_copy(index).then(|| "a duplicate of an earlier delivery".to_owned());
        return tooltip.into_iter().chain(overtook).chain(copy).collect();
    }
    let count = arrow.piece.count.saturating_add(arrow.others);
    // The other messages may be on other routes, so describe only one of this arrow's own.
    let fates = match arrow.others {
        0 => fates(route, arrow),
        _ => format!("The worst are {}. One of them:", words::fared(arrow.fate)),
    };
    let title = format!("{count} messages; zoom in to separate them. {fates}");
    iter::once(title).chain(tooltip).collect()
}

/// The leg that represents a merged arrow: the longest if it has the arrow's outcome, otherwise the first that does.
pub(super) fn worst(route: &Route, arrow: &Arrow) -> Option<Leg> {
    let longest = route.legs.get(arrow.piece.longest as usize)?;
    let is_it = longest.fate == arrow.fate;
    Some(if is_it { longest } else { legs(route, arrow).find(|leg| leg.fate == arrow.fate).unwrap_or(longest) })
}

fn legs<'a>(route: &'a Route, arrow: &Arrow) -> impl Iterator<Item = Leg> + 'a {
    let first = arrow.piece.first as usize;
    route.legs.within(first..first + (arrow.piece.count as usize).min(MAX_COUNTED))
}

/// Counts a merged arrow's messages by outcome: "2 lost, 98 arrived. One of the worst:".
fn fates(route: &Route, arrow: &Arrow) -> String {
    let mut counts: BTreeMap<Fate, usize> = BTreeMap::new();
    legs(route, arrow).for_each(|leg| *counts.entry(leg.fate).or_default() += 1);
    let of =
        if arrow.piece.count as usize > MAX_COUNTED { format!(" of the first {MAX_COUNTED}") } else { String::new() };
    let parts = counts.iter().rev().map(|(fate, count)| format!("{count} {}", words::fared(*fate)));
    let parts = parts.collect::<Vec<String>>().join(", ");
    let which = if counts.len() > 1 { "One of the worst" } else { "The longest" };
    format!("{parts}{of}. {which}:")
}

fn tooltip(timeline: &Timeline<'_>, placed: &Placed) -> Vec<String> {
    let lane = timeline.loaded.scene.lanes.get(placed.lane as usize);
    let track = lane.and_then(|lane| lane.tracks.get(usize::from(placed.track)));
    let (Some(lane), Some(track)) = (lane, track) else { return Vec::new() };
    let block = track.block(placed.piece.longest as usize);
    let tooltip = timeline
        .loaded
        .run
        .facts(|facts| words::block_tooltip(facts, timeline.loaded.scene.clock_times(facts.trace()), lane, block));
    several(placed.piece.count, "blocks", tooltip)
}

fn several(count: u32, what: &str, tooltip: Vec<String>) -> Vec<String> {
    if count <= 1 {
        return tooltip;
    }
    iter::once(format!("{count} {what}; zoom in to separate them. The longest:")).chain(tooltip).collect()
}

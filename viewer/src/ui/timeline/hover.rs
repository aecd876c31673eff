//! Shows the tooltip for the block, arrow, marker or other item under the mouse pointer in the timeline.

use eframe::egui::{Response, Ui};

use super::mouse::{NEAR_ARROW, NEAR_MARKER, NEAR_TIE, pointed_block};
use super::{Timeline, shortened};
use crate::data::lane::Place;
use crate::data::words;
use crate::render::picture::{Arrow, Break, Picture, Placed, Shade};

/// The maximum number of lines in a tooltip.
const MOST_LINES: usize = 14;
/// The maximum length of each line, which is enough for a whole chain of waits.
const MOST_LETTERS: usize = 600;

/// The hint in the tooltip of a break.
const LEFT_OUT: &str = "This period is omitted from the axis. Press C to switch axes.";

/// Shows the tooltip for the item under the pointer.
pub(super) fn show(timeline: &Timeline<'_>, picture: &Picture, strip: Response) {
    let Some(at) = strip.hover_pos().filter(|_| !strip.dragged()) else { return };
    // After keyboard navigation, show no tooltip until the pointer moves.
    if timeline.state.resting == Some((at.x, at.y)) {
        return;
    }
    let mut lines = if let Some(marker) = picture.marker_at(at.x, at.y, NEAR_MARKER) {
        witness(timeline, marker.event.0)
    } else if let Some(arrow) = picture.arrow_at(at.x, at.y, NEAR_ARROW) {
        arrow_tooltip(timeline, arrow)
    } else if let Some(line) = picture.tie_at(at.x, at.y, NEAR_TIE) {
        let (loaded, tie) = (timeline.loaded, line.tie);
        loaded.run.facts(|facts| words::tie_tooltip(facts, loaded.scene.clock_times(facts.trace()), tie))
    } else if let Some(block) = picture.block_at(at.x, at.y) {
        tooltip(timeline, block, at.x)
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

fn arrow_tooltip(timeline: &Timeline<'_>, arrow: &Arrow) -> Vec<String> {
    let mut lines = message(timeline, arrow.id);
    lines.extend(arrow.cut.map(|_| "its other end is on a hidden lane: click to go there".to_owned()));
    lines
}

fn message(timeline: &Timeline<'_>, (route, index): (usize, usize)) -> Vec<String> {
    let run = &timeline.loaded.run;
    let scene = &timeline.loaded.scene;
    let legs = &scene.routes[route].legs;
    let Some(leg) = legs.get(index) else { return Vec::new() };
    let mut lines = run.facts(|facts| words::leg_tooltip(facts, scene.clock_times(run.trace()), leg));
    lines.extend(match legs.overtook(index) {
        0 => None,
        1 => Some("overtaken by a message that was sent later".to_owned()),
        count => Some(format!("overtaken by {count} messages that were sent later")),
    });
    lines.extend(legs.is_copy(index).then(|| "a duplicate of an earlier delivery".to_owned()));
    lines
}

fn tooltip(timeline: &Timeline<'_>, placed: &Placed, x: f32) -> Vec<String> {
    let run = &timeline.loaded.run;
    let scene = &timeline.loaded.scene;
    let Some((lane, track, index)) = pointed_block(timeline, placed, x) else { return Vec::new() };
    let block = track.block(index);
    let mut routes = scene.routes.iter().enumerate().filter(|_| matches!(track.place, Place::Messages { .. }));
    let mut lines = match routes.find_map(|(number, route)| Some((number, route.legs.sent_by(block.begin).next()?))) {
        Some(id) => message(timeline, id),
        None => run.facts(|facts| words::block_tooltip(facts, scene.clock_times(run.trace()), lane, block)),
    };
    lines.extend((placed.piece.count > 1).then(|| "One of several here; zoom in to separate them.".to_owned()));
    lines
}

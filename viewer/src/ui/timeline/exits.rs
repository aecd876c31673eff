//! Draws clickable labels for things that are out of view on the timeline. These are messages whose other end is
//! earlier, later or on a hidden lane, and events of the selected finding whose lanes are scrolled out of view.
//! Clicking a label goes there.

use eframe::egui::{Align2, Color32, CursorIcon, FontId, Painter, Rect, Role, Sense, Ui, Vec2, WidgetInfo, pos2, vec2};
use peerscope_trace::model::EventId;

use super::{Timeline, shortened};
use crate::control::command::Command;
use crate::data::lane::Look;
use crate::data::words;
use crate::render::picture::{Arrow, Beyond, Exit, Picture, Placed};

/// The maximum length of a label, in characters.
const MOST_LETTERS: usize = 60;
/// The maximum number of witness labels at one edge, and their distance from it, in points.
const MOST_WITNESSES: usize = 6;
const FROM_EDGE: f32 = 11.0;
/// The vertical offsets that are tried for a message's label until it covers nothing, in points.
const ASIDE: [f32; 5] = [0.0, 10.0, -10.0, 20.0, -20.0];
/// The gap between witness labels, in points.
const GAP: f32 = 6.0;

/// Shows the labels over the strip.
pub(super) fn show(timeline: &Timeline<'_>, ui: &Ui, picture: &Picture, commands: &mut Vec<Command>) {
    let painter = ui.painter_at(timeline.parts.strip);
    messages(timeline, ui, &painter, picture, commands);
    for is_below in [false, true] {
        witnesses(
            timeline,
            ui,
            &painter,
            picture.beyond.iter().filter(|witness| witness.is_below == is_below),
            commands,
        );
    }
}

fn messages(timeline: &Timeline<'_>, ui: &Ui, painter: &Painter, picture: &Picture, commands: &mut Vec<Command>) {
    let (strip, palette) = (timeline.parts.strip, timeline.palette);
    let mut taken: Vec<Rect> = Vec::new();
    for exit in &picture.exits {
        let arrow = &picture.arrows[exit.arrow];
        let Some(text) = exit_label(timeline, arrow, exit) else { continue };
        let is_right = arrow.cut.map_or(exit.at.0 > strip.center().x, |cut| cut.is_sender);
        let (align, x) =
            if is_right { (Align2::RIGHT_CENTER, exit.at.0 - 6.0) } else { (Align2::LEFT_CENTER, exit.at.0 + 6.0) };
        let text = shortened(text, MOST_LETTERS);
        let size = size(timeline, painter, &text);
        let places = ASIDE.map(|aside| align.anchor_size(pos2(x, exit.at.1 + aside), size));
        // A message of the selected finding is labeled even if that covers something.
        let is_wanted = picture.focus.arrows.contains(&exit.arrow);
        let is_free = |rect: &Rect| {
            strip.contains_rect(*rect) && !hides(picture, *rect) && !taken.iter().any(|other| other.intersects(*rect))
        };
        let free = places.into_iter().find(is_free);
        if let Some(rect) = free.or_else(|| Some(places[0]).filter(|rect| is_wanted && strip.contains_rect(*rect))) {
            taken.push(rect);
            let colors = (palette.text_weak(), palette.background());
            link(timeline, ui, painter, rect, &text, colors, exit.event, commands);
        }
    }
}

/// The label of an exit: "→ peer 2, 12 ms later", or "→ peer 2" for a hidden lane.
fn exit_label(timeline: &Timeline<'_>, arrow: &Arrow, exit: &Exit) -> Option<String> {
    let (scene, trace) = (&timeline.loaded.scene, timeline.loaded.run.trace());
    let route = &scene.routes[arrow.id.0];
    if let Some(cut) = arrow.cut {
        return Some(words::leg_cut(trace, cut.event, cut.is_sender, route.from == route.to));
    }

    Some(timeline.loaded.run.facts(|facts| words::leg_exit(facts, scene.clock_times(trace), arrow.leg, exit.event)))
}

/// Whether a label at `words` would cover a block that has its own label.
fn hides(picture: &Picture, words: Rect) -> bool {
    let has_words = |block: &&Placed| block.look != Look::Alive && block.bottom - block.top >= 10.0;
    let mut blocks = picture.blocks.iter().filter(has_words);
    blocks
        .any(|block| Rect::from_min_max(pos2(block.left, block.top), pos2(block.right, block.bottom)).intersects(words))
}

/// Shows the labels of the witnesses beyond one edge, from left to right.
fn witnesses<'a>(
    timeline: &Timeline<'_>,
    ui: &Ui,
    painter: &Painter,
    beyond: impl Iterator<Item = &'a Beyond>,
    commands: &mut Vec<Command>,
) {
    let (strip, scene, trace) = (timeline.parts.strip, &timeline.loaded.scene, timeline.loaded.run.trace());
    let Some(severity) = timeline.selected().map(|finding| finding.severity) else { return };
    let mut free = strip.left();
    for witness in beyond.take(MOST_WITNESSES) {
        let lane = scene.lane_of(trace, witness.event);
        let group = lane.and_then(|lane| scene.groups.iter().find(|group| group.lanes.contains(&lane)));
        let whose = group.map_or("", |group| &group.label);
        let (way, y) =
            if witness.is_below { ("↓", strip.bottom() - FROM_EDGE) } else { ("↑", strip.top() + FROM_EDGE) };
        let text = shortened(format!("{} {way} {whose}", witness.number), MOST_LETTERS);
        let size = size(timeline, painter, &text);
        let left = (witness.x - size.x / 2.0).min(strip.right() - size.x).max(free + GAP);
        let rect = Rect::from_min_size(pos2(left, y - size.y / 2.0), size);
        if !strip.contains_rect(rect) {
            return;
        }
        free = rect.right();
        let (ground, color) = timeline.palette.witness(severity);
        link(timeline, ui, painter, rect, &text, (color, ground), witness.event, commands);
    }
}

/// The size of a label, in points.
fn size(timeline: &Timeline<'_>, painter: &Painter, text: &str) -> Vec2 {
    let galley = painter.layout_no_wrap(text.to_owned(), FontId::proportional(11.0), timeline.palette.text());
    galley.size() + vec2(8.0, 2.0)
}

/// Draws a label with the given text and background colors. A click selects `event`.
#[expect(clippy::too_many_arguments, reason = "a label needs its text, position, colors and target")]
fn link(
    timeline: &Timeline<'_>,
    ui: &Ui,
    painter: &Painter,
    rect: Rect,
    text: &str,
    (color, ground): (Color32, Color32),
    event: EventId,
    commands: &mut Vec<Command>,
) {
    let response = ui.interact(rect, ui.scope_id().with(("exit", event, text)), Sense::click());
    response.widget_info(|| WidgetInfo::labeled(Role::Link, true, text));
    painter.rect_filled(rect, 3.0, ground);
    if response.hovered() {
        painter.rect_filled(rect, 3.0, timeline.palette.hovered().gamma_multiply(0.5));
    }
    let galley = painter.layout_no_wrap(text.to_owned(), FontId::proportional(11.0), color);
    painter.galley(rect.shrink2(vec2(4.0, 1.0)).min.round(), galley, color);
    if response.on_hover_cursor(CursorIcon::PointingHand).clicked() {
        let lane = timeline.loaded.scene.lane_of(timeline.loaded.run.trace(), event);
        commands.extend(lane.map(|lane| Command::SelectOnLane { event, lane }));
    }
}

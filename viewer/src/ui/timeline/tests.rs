//! Tests the timeline widget with small example traces and simulated mouse input, and checks the commands that result.

mod arranging;
mod cursor;

use eframe::egui::epaint::ClippedShape;
use eframe::egui::{
    Context, Event, Modifiers, MouseWheelSource, MouseWheelUnit, PointerButton, Pos2, RawInput, Shape, TouchPhase, vec2,
};
use egui_kittest::Harness;
use egui_kittest::kittest::Queryable;

use super::*;
use crate::control::state::Settings;
use crate::control::state::tests::{self as fixtures, TWO_LEADERS};
use crate::data::lane::{Look, Subject};

use crate::render::layout::RowOf;
use crate::render::picture::{Focus, Row};
use crate::time::timescale::Span;

fn loaded() -> Loaded {
    fixtures::loaded(TWO_LEADERS)
}

/// A timeline with simulated mouse input.
struct Desk {
    context: Context,
    loaded: Loaded,
    state: State,
    size: (f32, f32),
    frames: u32,
    /// What the last frame painted.
    shapes: Vec<ClippedShape>,
}

impl Desk {
    fn new(size: (f32, f32)) -> Desk {
        Desk::of(size, loaded())
    }

    fn of(size: (f32, f32), loaded: Loaded) -> Desk {
        let mut state = State::new(Settings::default());
        state.opened(&loaded);
        let mut desk = Desk { context: Context::default(), loaded, state, size, frames: 0, shapes: Vec::new() };
        desk.frame(Vec::new());
        desk
    }

    /// Runs a frame with these input events, and returns the commands without applying them.
    fn frame(&mut self, events: Vec<Event>) -> Vec<Command> {
        self.frames += 1;
        let modifiers = events.iter().find_map(|event| match event {
            Event::PointerButton { modifiers, .. } | Event::MouseWheel { modifiers, .. } => Some(*modifiers),
            _ => None,
        });
        let before = modifiers.map(Event::ModifiersChanged);
        let input = RawInput {
            screen_rect: Some(Rect::from_min_size(Pos2::ZERO, vec2(self.size.0, self.size.1))),
            time: Some(f64::from(self.frames) / 60.0),
            events: before.into_iter().chain(events).collect(),
            ..RawInput::default()
        };
        let mut commands = Vec::new();
        let mut output = self.context.run_ui(input, |ui| {
            let strip = show(ui, &self.state, &self.loaded, &mut commands);
            self.state.measured(strip, &self.loaded);
        });
        self.shapes = std::mem::take(&mut output.shapes);
        output.textures_delta.clear();
        commands
    }

    fn click(&mut self, at: Pos2) -> Vec<Command> {
        let mut commands = self.frame(vec![Event::PointerMoved(at)]);
        commands.extend(self.frame(vec![button(at, true, Modifiers::NONE)]));
        commands.extend(self.frame(vec![button(at, false, Modifiers::NONE)]));
        commands
    }

    fn drag(&mut self, from: Pos2, to: Pos2, modifiers: Modifiers) -> Vec<Command> {
        let mut commands = self.frame(vec![Event::PointerMoved(from)]);
        commands.extend(self.frame(vec![button(from, true, modifiers)]));
        for step in 1..=4 {
            let on_the_way = from + (to - from) * (step as f32 / 4.0);
            commands.extend(self.frame(vec![Event::PointerMoved(on_the_way)]));
        }
        commands.extend(self.frame(vec![button(to, false, modifiers)]));
        commands
    }

    fn wheel(&mut self, at: Pos2, delta: eframe::egui::Vec2, modifiers: Modifiers) -> Vec<Command> {
        let mut commands = self.frame(vec![Event::PointerMoved(at)]);
        let (unit, phase, source) = (MouseWheelUnit::Point, TouchPhase::Move, MouseWheelSource::Wheel);
        commands.extend(self.frame(vec![Event::MouseWheel { unit, delta, phase, source, modifiers }]));
        (0..5).for_each(|_| commands.extend(self.frame(Vec::new())));
        commands
    }

    /// All text on the screen after the pointer has rested at `at` for a second.
    fn words_at(&mut self, at: Pos2) -> Vec<String> {
        self.frame(vec![Event::PointerMoved(at)]);
        (0..60).for_each(|_| drop(self.frame(Vec::new())));
        let text = |shape: &ClippedShape| match &shape.shape {
            Shape::Text(text) => Some(text.galley.text().to_owned()),
            _ => None,
        };
        self.shapes.iter().filter_map(text).collect()
    }

    /// Whether the last frame painted something flat of this colour.
    fn has(&self, color: eframe::egui::Color32) -> bool {
        let is_of = |shape: &ClippedShape| match &shape.shape {
            Shape::Mesh(mesh) => mesh.vertices.iter().any(|vertex| vertex.color == color),
            _ => false,
        };
        self.shapes.iter().any(is_of)
    }

    fn picture(&self) -> Picture {
        let parts = self.parts();
        let scale = TimeScale { visible: self.state.view, left: parts.strip.left(), width: parts.strip.width() };
        let (state, loaded, palette) = (&self.state, &self.loaded, self.palette());
        let of_event = |event| loaded.run.facts(|facts| Exchange::of(facts, event));
        let exchange = state.event.map(of_event).unwrap_or_default();
        Timeline { state, loaded, palette, parts, scale }.picture(&exchange, &mut Kept::default())
    }

    fn palette(&self) -> Palette {
        Palette::of(&self.context.global_style().visuals)
    }

    /// Selects the first finding of this detector.
    fn select(&mut self, detector: &str) {
        let report = self.loaded.report.as_ref().expect("it was checked");
        let place = report.findings.iter().position(|finding| finding.detector == detector).expect("it was found");
        self.state.apply(&Command::SelectFinding(place), Some(&self.loaded));
        self.frame(Vec::new());
    }

    fn parts(&self) -> Parts {
        let gutter = (self.size.0 * gutter::SHARE_FOR_PEERS).max(96.0);
        // A root Ui has no margin of its own.
        let all = Rect::from_min_size(Pos2::ZERO, vec2(self.size.0, self.size.1));
        Parts::new(all, gutter, self.state.layout.height())
    }
}

fn button(pos: Pos2, pressed: bool, modifiers: Modifiers) -> Event {
    Event::PointerButton { pos, button: PointerButton::Primary, pressed, modifiers }
}

/// The command that selects `event` and shows its lane.
fn go_to(desk: &Desk, event: EventId) -> Command {
    Command::SelectOnLane { event, lane: desk.loaded.scene.lane_of(desk.loaded.run.trace(), event).expect("a lane") }
}

const LARGE: (f32, f32) = (1200.0, 1000.0);
const LOW: (f32, f32) = (1200.0, 160.0);

#[test]
fn a_click_on_a_block_selects_what_began_it() {
    let mut desk = Desk::new(LARGE);
    let lane = desk.loaded.scene.lanes.iter().position(|lane| matches!(lane.subject, Subject::Role(_)));
    let lane = lane.expect("peers have roles");
    let row = desk.state.layout.row_of_lane(lane).expect("it has a row");
    let strip = desk.parts().strip;
    let track = &desk.loaded.scene.lanes[lane].tracks[0];
    let times = desk.loaded.scene.times(desk.loaded.run.trace());
    let scale = TimeScale { visible: desk.state.view, left: strip.left(), width: strip.width() };
    let wide = (0..track.len()).max_by_key(|index| {
        let (begin, end) = track.times(times, *index);
        end - begin
    });
    let wide = wide.expect("the peer has roles");
    let (begin, end) = track.times(times, wide);
    let begun = track.block(wide).begin;
    // Somewhere in the block where neither an arrow nor a marker is.
    let share = [0.3, 0.45, 0.6, 0.75];
    let selected = share.map(|share| {
        let x = scale.x(begin) + (scale.x(end) - scale.x(begin)) * share;
        desk.click(pos2(x, strip.top() + row.top as f32 + 6.0))
    });
    assert!(
        selected.iter().any(|commands| commands[0] == Command::Click { event: Some(begun), lane: Some(lane) }),
        "{selected:?}"
    );
}

#[test]
fn a_click_beside_everything_selects_nothing() {
    let mut desk = Desk::new(LARGE);
    let strip = desk.parts().strip;
    assert_eq!(desk.click(pos2(strip.center().x, strip.bottom() - 3.0))[0], Command::Click { event: None, lane: None });
}

#[test]
fn the_wheel_with_control_zooms_at_the_pointer() {
    let mut desk = Desk::new(LOW);
    let strip = desk.parts().strip;
    let commands = desk.wheel(strip.center(), vec2(0.0, 50.0), Modifiers::COMMAND | Modifiers::CTRL);
    assert!(!commands.is_empty());
    let middle = (desk.state.view.begin + desk.state.view.end) / 2;
    for command in commands {
        let Command::ZoomAt { at, factor } = command else { panic!("{command:?}") };
        assert!(factor < 1.0, "scrolling up zooms in: {factor}");
        assert!((at - middle).abs() <= desk.state.view.length() / 100, "{at} {middle}");
    }
}

#[test]
fn the_plain_wheel_scrolls_lanes_that_do_not_fit_and_zooms_if_they_do() {
    let mut low = Desk::new(LOW);
    low.state.apply(&Command::ToggleAllGroups, Some(&low.loaded));
    assert!(low.parts().scroll_bar.is_some(), "the peers are unfolded, and do not fit");
    let center = low.parts().strip.center();
    let commands = low.wheel(center, vec2(0.0, -40.0), Modifiers::NONE);
    let down: f64 = commands
        .iter()
        .map(|command| if let Command::ScrollBy(by) = command { *by } else { panic!("{command:?}") })
        .sum();
    assert!(down > 10.0, "{down}");
    let mut large = Desk::new(LARGE);
    assert!(large.parts().scroll_bar.is_none());
    let center = large.parts().strip.center();
    let commands = large.wheel(center, vec2(0.0, -40.0), Modifiers::NONE);
    assert!(!commands.is_empty());
    assert!(
        commands.iter().all(|command| matches!(command, Command::ZoomAt { factor, .. } if *factor > 1.0)),
        "{commands:?}"
    );
}

#[test]
fn the_wheel_scrolls_over_the_lane_names_too() {
    let mut desk = Desk::new(LOW);
    desk.state.apply(&Command::ToggleAllGroups, Some(&desk.loaded));
    let commands = desk.wheel(desk.parts().gutter.center(), vec2(0.0, -40.0), Modifiers::NONE);
    assert!(matches!(commands.first(), Some(Command::ScrollBy(by)) if *by > 0.0), "{commands:?}");
}

#[test]
fn dragging_moves_time_with_the_pointer_in_both_directions() {
    let mut desk = Desk::new(LARGE);
    let at = desk.parts().strip.center();
    let want = desk.state.view.length() as f64 / f64::from(desk.parts().strip.width()) * 100.0;
    for (points, want) in [(-100.0, want), (100.0, -want)] {
        let by = panned(&desk.drag(at, at + vec2(points, 0.0), Modifiers::NONE));
        assert!((by as f64 - want).abs() <= want.abs() * 0.1, "{by} instead of {want}");
    }
}

#[test]
fn the_wheel_with_shift_goes_through_time_in_both_directions() {
    let mut desk = Desk::new(LARGE);
    let at = desk.parts().strip.center();
    let least = (desk.state.view.length() / 100) as f64;
    let later = panned(&desk.wheel(at, vec2(0.0, -40.0), Modifiers::SHIFT));
    let earlier = panned(&desk.wheel(at, vec2(0.0, 40.0), Modifiers::SHIFT));
    assert!(later as f64 > least && (earlier as f64) < -least, "{later} {earlier}");
}

/// The total distance of these commands, which must all be pans.
fn panned(commands: &[Command]) -> i64 {
    let by = |command: &Command| if let Command::PanBy(by) = command { *by } else { panic!("{command:?}") };
    commands.iter().map(by).sum()
}

#[test]
fn click_on_the_overview_goes_there() {
    let mut desk = Desk::new(LARGE);
    let overview = desk.parts().overview;
    let commands = desk.click(overview.center());
    let span = desk.loaded.scene.span;
    let Some(Command::GoTo(at)) = commands.first() else { panic!("{commands:?}") };
    assert!((at - span.begin - span.length() / 2).abs() <= span.length() / 50, "{at} of {span:?}");
}

#[test]
fn a_heading_folds_its_group() {
    let mut desk = Desk::new(LARGE);
    let strip = desk.parts().strip;
    assert_eq!(desk.click(pos2(60.0, strip.top() + 8.0)), [], "the row of the leader has no lanes");
    let peer = desk.state.layout.place_of(RowOf::Group(1)).expect("the first peer");
    assert_eq!(desk.click(pos2(60.0, strip.top() + peer.top as f32 + 8.0)), [Command::ToggleGroup(1)]);
}

#[test]
fn nothing_is_repainted_when_nothing_changes() {
    let mut desk = Desk::new(LARGE);
    (0..5).for_each(|_| drop(desk.frame(Vec::new())));
    assert!(!desk.context.has_requested_repaint());
}

#[test]
fn every_visible_lane_can_be_found_by_its_label() {
    let loaded = loaded();
    let mut state = State::new(Settings::default());
    state.opened(&loaded);
    let lanes = state.layout.rows().iter().filter_map(|row| state.layout.lane_on(row.of));
    let labels: Vec<String> = lanes.map(|lane| format!("lane {}, ", loaded.scene.lanes[lane].label)).collect();
    assert!(labels.len() > 5);
    let harness = Harness::builder().with_size(vec2(LARGE.0, LARGE.1)).allow_missing_glyphs().build_ui(|ui| {
        show(ui, &state, &loaded, &mut Vec::new());
    });
    for label in labels {
        assert!(harness.query_all_by_label_contains(&label).next().is_some(), "{label}");
    }
    assert!(harness.query_by_label("group peer 0").is_some());
}

/// The middle of a block.
fn middle(block: &Placed) -> Pos2 {
    pos2((block.left + block.right) / 2.0, (block.top + block.bottom) / 2.0)
}

#[test]
fn hovering_shows_a_tooltip() {
    let mut desk = Desk::new(LARGE);
    desk.select("self-deadlock");
    let assert_shows = |desk: &mut Desk, at: Pos2, words: &str| {
        let seen = desk.words_at(at);
        assert!(seen.iter().any(|line| line.contains(words)), "{words} is not in {seen:?}");
    };
    let picture = desk.picture();
    let wait = picture.blocks.iter().find(|block| block.look == Look::WaitsForLock).expect("a wait");
    assert_shows(&mut desk, middle(wait), "never ended");
    assert!(desk.has(desk.palette().glow()), "the blocks of the same lock are highlighted");
    let witness = picture.markers.iter().find(|marker| marker.number == Some(2)).expect("a witness");
    assert_shows(&mut desk, pos2(witness.disc.0, witness.disc.1), "2. task");
    assert!(!desk.has(desk.palette().glow()));
    let overview = desk.parts().overview;
    assert_shows(&mut desk, overview.center(), "events around");
    let lane = |row: &Row| match row.of {
        RowOf::Lane(lane) => Some((lane, row.top)),
        RowOf::Group(_) => None,
    };
    let (lane, top) = picture.rows.iter().find_map(lane).expect("a lane");
    let about = desk.loaded.scene.lanes[lane].about.clone();
    let label = pos2(desk.parts().gutter.left() + 40.0, top + 8.0);
    assert_shows(&mut desk, label, &about);
    desk.state.apply(&Command::ClearSelection, Some(&desk.loaded));
    desk.state.apply(&Command::Show(Span::new(15_000, 75_000)), Some(&desk.loaded));
    desk.frame(Vec::new());
    let arrow = *desk.picture().arrows.first().expect("a message");
    let on_it = |share: f32| {
        pos2(arrow.from.0 + (arrow.to.0 - arrow.from.0) * share, arrow.from.1 + (arrow.to.1 - arrow.from.1) * share)
    };
    // Try several points, because a witness marker may cover one.
    let texts = [0.3, 0.45, 0.7].map(|share| desk.words_at(on_it(share)));
    assert!(texts.iter().flatten().any(|line| line.contains("RequestVote")), "{texts:?}");
}

#[test]
fn axis_shows_the_time_at_the_pointer() {
    let mut desk = Desk::new(LARGE);
    let strip = desk.parts().strip;
    let scale = TimeScale { visible: desk.state.view, left: strip.left(), width: strip.width() };
    let at = pos2(scale.x(500_000).round(), strip.bottom() - 5.0);
    let words = desk.words_at(at);
    let is_time = |word: &String| ["0.500", "0.499"].iter().any(|it| word.starts_with(it)) && word.ends_with(" ms");
    assert!(words.iter().any(is_time), "it has the unit of the ticks: {words:?}");
}

#[test]
fn lanes_of_the_selected_finding_and_its_effects_are_not_dimmed() {
    let mut desk = Desk::new(LARGE);
    assert_eq!(desk.picture().focus, Focus::default(), "nothing is selected");
    desk.select("stale-reply-acted-on");
    let focus = desk.picture().focus;
    let scene = &desk.loaded.scene;
    let roles = scene.lanes.iter().enumerate().filter(|(_, lane)| matches!(lane.subject, Subject::Role(_)));
    let kept: Vec<bool> = roles.map(|(lane, _)| !focus.steps_back(lane as u32)).collect();
    assert_eq!(kept[..2], [true, true], "peers 0 and 1 lead in one term, which is an effect");
    let stuck =
        scene.lanes.iter().position(|lane| lane.label.contains("task 22")).expect("a task that waits for itself");
    assert!(focus.steps_back(stuck as u32), "this lane belongs to an unrelated finding");
    assert!(!focus.arrows.is_empty(), "the stale reply");
}

#[test]
fn lock_waiter_is_linked_to_the_holder() {
    let mut desk = Desk::new(LARGE);
    desk.select("self-deadlock");
    let picture = desk.picture();
    let links: Vec<_> = picture.focus.links.iter().map(|link| (link.from, link.to)).collect();
    let event = |kind: &str| {
        let trace = desk.loaded.run.trace();
        trace.events().rev().find(|event| event.kind_name() == kind).expect("it happened").id()
    };
    assert_eq!(links, [(event("lock.wait"), event("lock.acquire"))]);
    let looks: Vec<_> = picture.focus.blocks.iter().map(|place| picture.blocks[*place].look).collect();
    assert!(looks.contains(&Look::WaitsForLock), "{looks:?}");
}

#[test]
fn accessible_lane_label_describes_the_current_block() {
    let mut desk = Desk::new(LARGE);
    desk.state.apply(&Command::Show(Span::new(75_000, 100_000)), Some(&desk.loaded));
    let Desk { state, loaded, .. } = desk;
    let harness = Harness::builder().with_size(vec2(LARGE.0, LARGE.1)).allow_missing_glyphs().build_ui(|ui| {
        show(ui, &state, &loaded, &mut Vec::new());
    });
    assert!(harness.query_by_label_contains("lane role, peer 0, ").is_some());
    let leaders = harness.query_all_by_label_contains(": leader, term 2").count();
    assert_eq!(leaders, 2);
}

#[test]
fn the_name_of_the_uppermost_group_stays_in_sight() {
    let mut desk = Desk::new(LOW);
    desk.state.apply(&Command::ToggleAllGroups, Some(&desk.loaded));
    desk.frame(Vec::new());
    let strip = desk.parts().strip;
    let words = |desk: &mut Desk| desk.words_at(strip.right_bottom());
    let first = desk.loaded.scene.groups[1].label.clone();
    assert!(words(&mut desk).contains(&first));
    desk.state.apply(&Command::ScrollBy(50.0), Some(&desk.loaded));
    let above = desk.state.layout.visible(0.0, 1.0).len();
    assert!(above > 0 && desk.state.scroll > 20.0, "the heading is above the strip");
    assert!(words(&mut desk).contains(&first), "its name is still shown");
    assert_eq!(
        desk.click(pos2(60.0, strip.top() + 6.0)),
        [Command::ToggleGroup(1)],
        "a click on the name collapses the group"
    );
}

#[test]
fn witness_out_of_view_has_a_clickable_label_at_the_edge() {
    let mut desk = Desk::new(LOW);
    desk.state.apply(&Command::ToggleAllGroups, Some(&desk.loaded));
    desk.select("two-leaders-in-term");
    desk.state.apply(&Command::ScrollBy(-1e6), Some(&desk.loaded));
    let beyond = desk.picture().beyond;
    let below = beyond.first().expect("two leaders do not fit into so low a strip");
    assert!(below.is_below);
    let texts =
        desk.words_at(Pos2::ZERO).into_iter().find(|words| words.contains("↓")).expect("the witness has a label");
    assert!(texts.starts_with(&format!("{} ↓ peer ", below.number)), "{texts}");
    let strip = desk.parts().strip;
    assert_eq!(desk.click(pos2(below.x, strip.bottom() - 11.0)), [go_to(&desk, below.event)]);
    desk.state.apply(&go_to(&desk, below.event), Some(&desk.loaded));
    let seen = desk.picture();
    assert!(seen.markers.iter().any(|marker| marker.event == below.event), "it is visible now");
    assert!(seen.beyond.iter().all(|witness| witness.event != below.event));
    desk.state.apply(&Command::ScrollBy(1e6), Some(&desk.loaded));
    assert!(desk.picture().beyond.iter().any(|witness| !witness.is_below), "now the first is above");
}

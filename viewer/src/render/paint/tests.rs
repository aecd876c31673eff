//! Tests the painting of the timeline, by rasterizing small example frames and checking their pixels.

use std::cell::Cell;

use eframe::egui::{Color32, Context, RawInput, Rect, Shape, pos2, vec2};
use peerscope_detect::facts::OutageKind;
use peerscope_detect::finding::Severity;
use peerscope_trace::model::EventId;

use super::*;
use crate::data::fold::Piece;
use crate::data::lane::Look;
use crate::data::scene::Fate;
use crate::export::raster::{Image, Raster};
use crate::render::colors::contrast;
use crate::render::picture::{Arrow, Shade};

const SIZE: (u32, u32) = (400, 200);

/// Rasterizes a picture. Returns the image and the number of shapes.
fn painted(shown: &Picture, palette: Palette, labels: &dyn Fn(&Placed) -> Vec<String>) -> (Image, usize) {
    let context = Context::default();
    let rect = Rect::from_min_size(pos2(0.0, 0.0), vec2(SIZE.0 as f32, SIZE.1 as f32));
    let mut raster = Raster::default();
    let mut frame = || {
        let input = RawInput { screen_rect: Some(rect), time: Some(0.0), ..RawInput::default() };
        let mut output =
            context.run_ui(input, |ui| picture(&ui.painter_at(rect), shown, palette, labels, Extras::NONE, &|| ()));
        raster.update(&output.textures_delta);
        output.textures_delta.clear();
        output.shapes
    };
    frame();
    let shapes = frame();
    let count = shapes.len();
    let image = raster.draw(&context.tessellate(shapes, 1.0), 1.0, SIZE);
    (image, count)
}

fn dark() -> Palette {
    Palette::new(true)
}

fn pixel(image: &Image, x: u32, y: u32) -> Color32 {
    let at = (y * image.width + x) as usize * 4;
    Color32::from_rgb(image.rgba[at], image.rgba[at + 1], image.rgba[at + 2])
}

fn has(image: &Image, color: Color32) -> bool {
    (0..image.height).any(|y| (0..image.width).any(|x| pixel(image, x, y) == color))
}

fn block(look: Look, left: f32, right: f32) -> Placed {
    let piece = Piece { count: 1, ..folded(1) };
    Placed {
        lane: 0,
        track: 0,
        piece,
        look,
        left,
        right,
        top: 20.0,
        bottom: 44.0,
        open: false,
        term: 2,
        depth: 1,
        level: 1.0,
    }
}

fn folded(count: u32) -> Piece {
    Piece { first: 0, count, begin: 0, end: 100, longest: 0, busy: 50, worst: None, grade: 0 }
}

fn arrow(fate: Fate, from: (f32, f32), to: (f32, f32)) -> Arrow {
    let arrived = matches!(fate, Fate::Arrived | Fate::StaleTerm | Fate::Late);
    Arrow { route: 0, piece: folded(1), fate, is_reply: false, from, to, arrived, others: 0, cut: None }
}

fn of_blocks(blocks: Vec<Placed>) -> Picture {
    Picture { blocks, ..Picture::default() }
}

fn no_labels(_: &Placed) -> Vec<String> {
    Vec::new()
}

#[test]
fn two_leaders_of_one_term_have_one_colour_and_a_follower_has_another() {
    let leader = block(Look::Leader, 10.0, 100.0);
    let other = Placed { top: 80.0, bottom: 104.0, ..leader };
    let follower = Placed { top: 140.0, bottom: 164.0, look: Look::Follower, ..leader };
    let (image, _) = painted(&of_blocks(vec![leader, other, follower]), dark(), &no_labels);
    assert_eq!(pixel(&image, 50, 32), dark().term(2));
    assert_eq!(pixel(&image, 50, 92), dark().term(2));
    assert_eq!(pixel(&image, 50, 152), dark().fill(Look::Follower, 2, 1).color);
    assert_eq!(pixel(&image, 200, 32), dark().background());
}

#[test]
fn finding_is_visible_on_narrow_and_covered_blocks() {
    for (look, count) in [(Look::Held, 1), (Look::Held, 900), (Look::Vote, 1)] {
        let piece = Piece { worst: Some(Severity::Error), ..folded(count) };
        let small = Placed { piece, ..block(look, 50.0, 51.5) };
        let over = Placed { track: 1, ..block(Look::WaitsForLock, 40.0, 90.0) };
        let (image, _) = painted(&of_blocks(vec![small, over]), dark(), &no_labels);
        assert!(has(&image, dark().severity(Severity::Error)), "{look:?} {count}");
    }
}

#[test]
fn labels_are_drawn_only_where_they_fit() {
    let asked = Cell::new(0);
    let labels = |_: &Placed| {
        asked.set(asked.get() + 1);
        vec!["a very long name that fits nowhere at all in so narrow a block".to_owned(), "short".to_owned()]
    };
    let narrow = block(Look::Held, 10.0, 20.0);
    let (without, _) = painted(&of_blocks(vec![narrow]), dark(), &labels);
    assert_eq!(asked.get(), 0, "no labels are requested for a narrow block");
    let fill = dark().fill(Look::Held, 2, 1);
    assert!(!has(&without, fill.text));
    let wide = block(Look::Held, 10.0, 70.0);
    let (_, unlabeled_shapes) = painted(&of_blocks(vec![wide]), dark(), &no_labels);
    let (_, shapes) = painted(&of_blocks(vec![wide]), dark(), &labels);
    assert_eq!(shapes, unlabeled_shapes + 2, "the short name and its patch");
    let covered = Placed { track: 1, ..block(Look::WaitsForLock, 12.0, 68.0) };
    let (_, both) = painted(&of_blocks(vec![wide, covered]), dark(), &labels);
    assert_eq!(both, shapes, "a covered block has no label");
}

#[test]
fn open_wait_is_labeled_but_an_open_role_is_not() {
    let open = |look| Placed { open: true, ..block(look, 10.0, 300.0) };
    let shapes = |look| painted(&of_blocks(vec![open(look)]), dark(), &no_labels).1;
    assert_eq!(shapes(Look::WaitsForLock), shapes(Look::Leader) + 2);
    let ends = Picture { end: Some(300.0), ..of_blocks(vec![open(Look::Leader)]) };
    let (image, _) = painted(&ends, dark(), &no_labels);
    let edge: Vec<bool> = (22..43).map(|y| pixel(&image, 298, y) == dark().background()).collect();
    assert!(edge.contains(&true) && edge.contains(&false), "the right edge has teeth: {edge:?}");
}

#[test]
fn each_message_outcome_has_its_color() {
    for fate in [Fate::Arrived, Fate::StaleTerm, Fate::Late, Fate::Dropped, Fate::Unanswered] {
        let ordinary = arrow(Fate::Arrived, (200.0, 20.0), (200.0, 180.0));
        let shown =
            Picture { arrows: vec![arrow(fate, (100.0, 100.0), (300.0, 100.0)), ordinary], ..Picture::default() };
        let (image, _) = painted(&shown, dark(), &no_labels);
        assert!(has(&image, dark().fate(fate)), "{fate:?}");
    }
}

#[test]
fn blocks_and_patterns_cost_few_shapes() {
    let looks = [Look::Candidate, Look::PreCandidate, Look::Down, Look::Leader, Look::Sleeps];
    let blocks: Vec<Placed> = (0..2000)
        .map(|index| Placed {
            top: 10.0 + (index % 9) as f32 * 20.0,
            bottom: 25.0 + (index % 9) as f32 * 20.0,
            ..block(looks[index % 5], 5.0, 395.0)
        })
        .collect();
    let rows = vec![Row { of: RowOf::Lane(0), top: 10.0, height: 26.0 }; 9];
    let hatches = vec![Hatch { missing: 0, count: 1, is_faint: false, rect: [0.0, 0.0, 400.0, 200.0] }];
    let ticks = vec![Tick { x: 50.0, label: "1 ms".to_owned() }; 20];
    let shown = Picture { rows, hatches, ticks, ..of_blocks(blocks) };
    let (_, shapes) = painted(&shown, dark(), &no_labels);
    assert!(shapes <= 6, "{shapes}");
}

#[test]
fn non_finite_coordinates_do_not_panic() {
    let odd = [f32::NAN, f32::INFINITY, -1e30, 1e30, 0.0];
    let mut shown = Picture::default();
    for (index, a) in odd.iter().enumerate() {
        let b = odd[(index + 1) % odd.len()];
        shown.blocks.push(Placed { top: *a, open: true, ..block(Look::Candidate, *a, b) });
        shown.blocks.push(Placed { bottom: b, ..block(Look::PreCandidate, 0.0, *a) });
        shown.arrows.push(arrow(Fate::Dropped, (*a, b), (b, *a)));
        shown.hatches.push(Hatch { missing: 0, count: 1, is_faint: false, rect: [*a, b, b, *a] });
        shown.markers.push(Marker {
            event: EventId(0),
            number: Some(1),
            severity: Severity::Info,
            at: (*a, b),
            disc: (b, *a),
        });
        shown.ticks.push(Tick { x: *a, label: String::new() });
        shown.rows.push(Row { of: RowOf::Group(0), top: *a, height: b });
    }
    shown.end = Some(f32::NAN);
    let (image, _) = painted(&shown, Palette::new(false), &|_| vec!["words".to_owned()]);
    assert_eq!((image.width, image.height), SIZE);
}

#[test]
fn isolated_marks_are_diamonds_and_dense_ones_a_thin_bar() {
    let marks = |distance: f32| {
        let mark = |index: u8| {
            let left = 50.0 + f32::from(index) * distance;
            Placed { left, right: left + 1.5, ..block(Look::ReplyUsed, 0.0, 0.0) }
        };
        painted(&of_blocks((0..10).map(mark).collect()), dark(), &no_labels).0
    };
    // The marks are centered at y = 32.
    let (sparse, dense) = (marks(20.0), marks(4.0));
    assert_eq!(pixel(&sparse, 50, 35), dark().point(Look::ReplyUsed));
    assert_eq!(pixel(&sparse, 60, 32), dark().background(), "nothing between them");
    assert_eq!(pixel(&dense, 60, 35), dark().background(), "the strip is thin");
    let strip: Vec<Color32> = (52..85).map(|x| pixel(&dense, x, 32)).collect();
    assert!(strip.iter().all(|color| *color != dark().background()), "it has no gaps: {strip:?}");
    assert!(!strip.contains(&dark().point(Look::ReplyUsed)), "it is paler than a mark");
}

#[test]
fn messages_pass_behind_the_roles_and_a_lost_one_lies_above_the_others() {
    let role = block(Look::Leader, 0.0, 400.0);
    let upright = |x: f32| arrow(Fate::Arrived, (x, 0.0), (x, 200.0));
    let mut arrows: Vec<Arrow> = (0..390).map(|x| upright(x as f32 + 0.5)).collect();
    let few = Picture { arrows: vec![upright(100.5)], ..of_blocks(vec![role]) };
    let (image, _) = painted(&few, dark(), &no_labels);
    assert_eq!(pixel(&image, 100, 32), dark().term(2));
    assert!([5, 100].iter().all(|y| pixel(&image, 100, *y) != dark().background()), "it is seen on both sides");
    arrows.push(arrow(Fate::Dropped, (200.5, 10.0), (200.5, 150.0)));
    let many = Picture { arrows, ..of_blocks(vec![role]) };
    let (image, _) = painted(&many, dark(), &no_labels);
    assert_eq!(pixel(&image, 100, 32), dark().term(2));
    let (lost, red) = (pixel(&image, 200, 100), dark().fate(Fate::Dropped));
    let off = [lost.r().abs_diff(red.r()), lost.g().abs_diff(red.g()), lost.b().abs_diff(red.b())];
    assert!(off.iter().all(|off| *off < 30), "{lost:?} is not {red:?}");
    assert_ne!(pixel(&image, 100, 100), dark().background(), "the others are visible beside the role");
}

#[test]
fn many_lost_messages_do_not_hide_the_roles() {
    let role = block(Look::Leader, 0.0, 400.0);
    let lost = |x: f32| arrow(Fate::Dropped, (x, 0.0), (x, 200.0));
    let arrows = (0..390).map(|x| lost(x as f32 + 0.5)).collect();
    let (image, _) = painted(&Picture { arrows, ..of_blocks(vec![role]) }, dark(), &no_labels);
    assert!((20..380).all(|x| pixel(&image, x, 32) == dark().term(2)), "the role is seen");
    assert_ne!(pixel(&image, 100, 100), dark().background(), "the lost messages are visible beside the role");
}

#[test]
fn merged_arrows_show_counts_only_where_they_cover_nothing() {
    let bundle = |index: u8, count| {
        let x = f32::from(index) * 40.0 + 20.0;
        Arrow { piece: folded(count), ..arrow(Fate::Arrived, (x, 60.0), (x, 160.0)) }
    };
    let shapes = |count, blocks: Vec<Placed>| {
        let arrows = (0..9).map(|index| bundle(index, count)).collect();
        painted(&Picture { arrows, ..of_blocks(blocks) }, dark(), &no_labels).1
    };
    assert_eq!(shapes(7, Vec::new()), shapes(1, Vec::new()) + 2 * 9, "each has a background and a number");
    let over_the_middle = || vec![Placed { top: 100.0, bottom: 120.0, ..block(Look::Held, 0.0, 400.0) }];
    assert_eq!(shapes(7, over_the_middle()), shapes(1, over_the_middle()));
}

#[test]
fn unrelated_lanes_are_dimmed_and_cited_blocks_framed() {
    let own = block(Look::Held, 100.0, 300.0);
    let other = Placed { lane: 1, top: 100.0, bottom: 124.0, ..own };
    let rows = [(0, 18.0), (1, 98.0)].map(|(lane, top)| Row { of: RowOf::Lane(lane), top, height: 28.0 }).to_vec();
    let marker = Marker {
        event: EventId(0),
        number: Some(1),
        severity: Severity::Error,
        at: (50.0, 180.0),
        disc: (50.0, 180.0),
    };
    let plain = Picture { rows, markers: vec![marker], ..of_blocks(vec![own, other]) };
    let focus = Focus { lanes: [0].into(), blocks: [0].into(), ..Focus::default() };
    let selected = Picture { focus, ..plain.clone() };
    let (before, after) = (painted(&plain, dark(), &no_labels).0, painted(&selected, dark(), &no_labels).0);
    let held = dark().fill(Look::Held, 2, 1).color;
    assert_eq!([pixel(&before, 200, 32), pixel(&before, 200, 112)], [held, held]);
    assert_eq!(pixel(&after, 200, 32), held);
    let back = pixel(&after, 200, 112);
    assert!(
        back.g() < held.g() && back.g() > dark().background().g(),
        "{back:?} is not between {held:?} and the ground"
    );
    assert_eq!(pixel(&after, 200, 19), dark().severity(Severity::Error), "a frame");
    assert_ne!(pixel(&before, 200, 19), dark().severity(Severity::Error));
}

#[test]
fn link_goes_from_waiter_to_holder_around_a_corner() {
    let link = Link { from: EventId(1), to: EventId(0), from_at: (300.0, 150.0), to_at: (100.0, 50.0) };
    let marker =
        |event, at| Marker { event: EventId(event), number: Some(event + 1), severity: Severity::Error, at, disc: at };
    let markers = vec![marker(0, link.to_at), marker(1, link.from_at)];
    let focus = Focus { lanes: [0].into(), links: vec![link], ..Focus::default() };
    let (image, _) = painted(&Picture { markers, focus, ..Picture::default() }, dark(), &no_labels);
    let red = dark().severity(Severity::Error);
    let is_line =
        |x: u32, y: u32| pixel(&image, x, y) == red || pixel(&image, x, y - 1) == red || pixel(&image, x - 1, y) == red;
    assert!(is_line(200, 150), "back along the waiter's row");
    assert!(is_line(100, 100), "then up");
    assert!(!is_line(200, 100), "not straight through what lies between");
}

#[test]
fn data_race_link_has_no_arrowhead() {
    let link = Link { from: EventId(1), to: EventId(0), from_at: (300.0, 150.0), to_at: (100.0, 50.0) };
    let marker =
        |event, at| Marker { event: EventId(event), number: Some(event + 1), severity: Severity::Error, at, disc: at };
    let markers = vec![marker(0, link.to_at), marker(1, link.from_at)];
    let shapes = |focus: Focus| {
        painted(&Picture { markers: markers.clone(), focus, ..Picture::default() }, dark(), &no_labels).1
    };
    let waits = shapes(Focus { links: vec![link], ..Focus::default() });
    assert_eq!(shapes(Focus { races: vec![link], ..Focus::default() }), waits - 1);
}

#[test]
fn arrow_end_mark_depends_on_the_worst_outcome() {
    let shapes = |fate, arrived, count| {
        let arrow = Arrow { piece: folded(count), arrived, ..arrow(fate, (100.0, 100.0), (130.0, 100.0)) };
        painted(&Picture { arrows: vec![arrow], ..Picture::default() }, dark(), &no_labels).1
    };
    let bare = shapes(Fate::Arrived, false, 1);
    assert_eq!(shapes(Fate::Arrived, true, 1), bare + 1, "a head");
    assert_eq!(shapes(Fate::NotTaken, false, 1), bare + 1, "a bar");
    assert_eq!(shapes(Fate::Dropped, false, 1), bare + 4, "a cross and its ground");
    assert_eq!(shapes(Fate::Dropped, true, 9), bare + 4, "one of nine was lost");
    assert_eq!(shapes(Fate::Arrived, true, 9), bare + 1, "all of them arrived");
}

#[test]
fn missing_events_are_hatched_translucently_over_blocks() {
    let hatch = Hatch { missing: 0, count: 1, is_faint: false, rect: [50.0, 20.0, 100.0, 44.0] };
    let shown = Picture { hatches: vec![hatch], ..of_blocks(vec![block(Look::Leader, 0.0, 200.0)]) };
    let (image, _) = painted(&shown, dark(), &no_labels);
    let term = dark().term(2);
    let row = |from: u32| -> Vec<Color32> { (from..from + 40).map(|x| pixel(&image, x, 32)).collect() };
    assert!(row(120).iter().all(|color| *color == term));
    assert!(row(55).contains(&term) && row(55).iter().any(|color| *color != term), "{:?}", row(55));
    assert!(dark().hatch().a() < 255);
}

#[test]
fn open_end_text_fits_beside_a_shorter_label() {
    let shown = |stops_early| Picture {
        stops_early,
        ..of_blocks(vec![Placed { open: true, ..block(Look::WaitsForLock, 10.0, 190.0) }])
    };
    let labels = |_: &Placed| {
        let long = "waits for Mutex<State>, held by me";
        vec![long.to_owned(), "waits for it".to_owned(), "waits".to_owned()]
    };
    let one_label = |_: &Placed| vec!["waits".to_owned()];
    let (both, two) = painted(&shown(false), dark(), &labels);
    assert_eq!(two, painted(&shown(false), dark(), &one_label).1, "a label and the end");
    assert!(both.rgba != painted(&shown(true), dark(), &labels).0.rgba, "a truncated trace has a different end text");
}

#[test]
fn narrow_last_role_is_labeled_to_its_right() {
    let shapes = |blocks: Vec<Placed>| {
        let shown = Picture { end: Some(205.0), ..of_blocks(blocks) };
        painted(&shown, dark(), &|_: &Placed| vec!["leader 2".to_owned()]).1 - painted(&shown, dark(), &no_labels).1
    };
    let leads = block(Look::Leader, 198.0, 200.0);
    assert_eq!(shapes(vec![leads]), 2);
    assert_eq!(shapes(vec![leads, block(Look::Down, 200.0, 202.0)]), 2, "the test ends, and its peers with it");
    assert_eq!(shapes(vec![leads, block(Look::Down, 200.0, 260.0)]), 2, "only the wide block has a label");
    assert_eq!(shapes(vec![leads, block(Look::Follower, 200.0, 204.0)]), 2, "only the last role");
    assert_eq!(shapes(vec![block(Look::Leader, 390.0, 392.0)]), 0, "there is no room");
    assert_eq!(shapes(vec![block(Look::WaitsForLock, 198.0, 200.0)]), 0, "waits get no label beside them");
}

#[test]
fn lost_messages_are_not_as_red_as_findings() {
    for palette in [Palette::new(true), Palette::new(false)] {
        let (lost, error) = (palette.fate(Fate::Dropped), palette.severity(Severity::Error));
        assert!(lost.b() > lost.r() && error.r() > error.b(), "{lost:?} {error:?}");
    }
}

/// For each text of the picture: its lowest contrast against the pixels that are painted under it.
fn contrasts(context: &Context, raster: &mut Raster, shown: &Picture, palette: Palette) -> Vec<f32> {
    let rect = Rect::from_min_size(pos2(0.0, 0.0), vec2(80.0, 64.0));
    let labels = |_: &Placed| vec!["leader 1".to_owned()];
    let mut output = context
        .run_ui(RawInput::default(), |ui| picture(&ui.painter_at(rect), shown, palette, &labels, Extras::NONE, &|| ()));
    raster.update(&output.textures_delta);
    output.textures_delta.clear();
    let (texts, rest): (Vec<_>, _) = output.shapes.into_iter().partition(|it| matches!(it.shape, Shape::Text(_)));
    let image = raster.draw(&context.tessellate(rest, 1.0), 1.0, (80, 64));
    let lowest = |shape: Shape| {
        let Shape::Text(text) = shape else { unreachable!("only texts are left") };
        let color = text.override_text_color.unwrap_or(text.fallback_color);
        let area = text.visual_bounding_rect().shrink(1.0);
        let row = |y| (area.left() as u32..area.right() as u32).map(move |x| (x, y));
        let grounds = (area.top() as u32..area.bottom() as u32).flat_map(row).map(|(x, y)| pixel(&image, x, y));
        grounds.map(|ground| contrast(ground.blend(color), ground)).reduce(f32::min).expect("the text has an area")
    };
    texts.into_iter().map(|text| lowest(text.shape)).collect()
}

#[test]
fn text_on_bands_has_enough_contrast_when_dimmed_shaded_and_crossed() {
    use Look::*;
    let (context, mut raster) = (Context::default(), Raster::default());
    let roles = [Leader, Candidate, PreCandidate, Follower, Learner, OtherRole];
    let roles = roles.into_iter().flat_map(|look| (0..=8).map(move |term| (look, term)));
    let others = [Down, Alive, WaitsForLock, WaitsForReply, Held, HeldContended, HeldByTwo, Queue, Phase, Fault];
    let shade = |right, coverage| {
        let rect = [0.0, 18.0, right, 64.0];
        vec![Shade { kind: OutageKind::Disconnected, events: (EventId(0), None), count: 1, coverage, rect }]
    };
    for (look, term) in roles.chain(others.map(|look| (look, 0))) {
        // The narrow shade ends under the label. The wide ones have a label of their own.
        for (shades, texts) in [(Vec::new(), 1), (shade(20.0, 1.0), 1), (shade(80.0, 1.0), 2), (shade(80.0, 0.4), 2)] {
            for (is_dark, is_dimmed) in [(true, true), (true, false), (false, true), (false, false)] {
                let shown = Picture {
                    rows: vec![Row { of: RowOf::Lane(0), top: 18.0, height: 46.0 }],
                    focus: Focus { lanes: [u32::from(is_dimmed)].into(), ..Focus::default() },
                    arrows: vec![arrow(Fate::StaleTerm, (30.0, 0.0), (40.0, 63.0))],
                    shades: shades.clone(),
                    ..of_blocks(vec![Placed { term, ..block(look, 0.0, 80.0) }])
                };
                let found = contrasts(&context, &mut raster, &shown, Palette::new(is_dark));
                assert!(
                    found.len() == texts && found.iter().all(|contrast| *contrast >= 4.5),
                    "{look:?}, term {term}, dark {is_dark}, dimmed {is_dimmed}, {shades:?}: {found:?}"
                );
            }
        }
    }
}

#[test]
fn the_label_of_a_role_avoids_marks() {
    let at = (30.0, 32.0);
    let shown = Picture {
        blocks: vec![block(Look::Leader, 0.0, 400.0)],
        markers: vec![Marker { event: EventId(0), number: None, severity: Severity::Error, at, disc: at }],
        arrows: vec![arrow(Fate::Dropped, (70.0, 32.0), (84.0, 52.0))],
        ..Picture::default()
    };
    let [with, without] = ["leader · term 2", ""].map(|label| painted(&shown, dark(), &|_| vec![label.into()]).0);
    let start = (0..SIZE.0).find(|x| pixel(&with, *x, 32) != pixel(&without, *x, 32));
    assert!(start > Some(84), "{start:?}");
}

#[test]
fn messages_have_a_contrast_of_three_to_one_among_many_and_beside_a_finding() {
    let heading = |top| Row { of: RowOf::Group(0), top, height: 20.0 };
    for palette in [Palette::new(true), Palette::new(false)] {
        for fate in [Fate::Arrived, Fate::StaleTerm, Fate::Late] {
            for (others, has_finding) in [(0, false), (0, true), (110, false), (500, false), (500, true)] {
                let mut arrows = vec![arrow(fate, (300.5, 10.0), (300.5, 190.0)); others];
                arrows.push(arrow(fate, (100.5, 10.0), (100.5, 190.0)));
                let lanes = if has_finding { [7].into() } else { Default::default() };
                let rows = vec![heading(0.0), heading(90.0), heading(180.0)];
                let shown = Picture { arrows, rows, focus: Focus { lanes, ..Focus::default() }, ..Picture::default() };
                let (image, _) = painted(&shown, palette, &no_labels);
                // Between two collapsed peers, and on the heading of a third.
                for y in [50, 100] {
                    let got = contrast(pixel(&image, 100, y), pixel(&image, 50, y));
                    assert!(got >= 3.0, "{palette:?} {fate:?}, {others} others, finding {has_finding}, y {y}: {got}");
                }
            }
        }
    }
}

#[test]
fn a_call_has_its_name_only_where_that_covers_nothing() {
    let names = |arrows: Vec<Arrow>, blocks: Vec<Placed>| {
        let shown = Picture { arrows, ..of_blocks(blocks) };
        let rect = Rect::from_min_size(pos2(0.0, 0.0), vec2(400.0, 200.0));
        let mut output = Context::default().run_ui(RawInput::default(), |ui| {
            let extras = Extras { names: &|_| Some("RequestVote".into()), ..Extras::NONE };
            picture(&ui.painter_at(rect), &shown, dark(), &no_labels, extras, &|| ());
        });
        output.textures_delta.clear();
        output.shapes.iter().filter(|it| matches!(it.shape, Shape::Text(_))).count()
    };
    let call = |x: f32| arrow(Fate::Arrived, (x, 20.0), (x, 180.0));
    let reply = |x: f32| Arrow { is_reply: true, ..call(x) };
    assert_eq!(names(vec![call(200.0), reply(205.0)], Vec::new()), 1);
    assert_eq!(names(vec![Arrow { to: (350.0, 60.0), ..call(50.0) }], Vec::new()), 1, "a slanted call");
    assert_eq!(names(vec![reply(180.0), call(200.0), reply(220.0)], Vec::new()), 0, "between other arrows");
    let wall = Placed { top: 0.0, bottom: 200.0, ..block(Look::Held, 0.0, 400.0) };
    assert_eq!(names(vec![call(200.0)], vec![wall]), 0, "on a block");
}

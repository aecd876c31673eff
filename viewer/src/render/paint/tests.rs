//! Tests the painting of the timeline, by rasterizing small example frames and checking their pixels.

use std::cell::Cell;

use eframe::egui::{Color32, Context, RawInput, Rect, Shape, pos2, vec2};
use peerscope_detect::facts::OutageKind;
use peerscope_detect::finding::Severity;
use peerscope_trace::model::{EventId, RpcId};

use super::*;
use crate::data::fold::Piece;
use crate::data::lane::Look;
use crate::data::scene::{Fate, Leg, Message};
use crate::export::raster::{Image, Raster};
use crate::render::colors::contrast;
use crate::render::layout::RowOf;
use crate::render::picture::{Arrow, Reason, Shade};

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
    let piece = Piece { first: 0, count: 1, begin: 0, end: 100, longest: 0, busy: 100, grade: 0 };
    Placed { lane: 0, track: 0, piece, look, left, right, top: 20.0, bottom: 44.0, open: false, level: 1.0 }
}

fn arrow(fate: Fate, from: (f32, f32), to: (f32, f32)) -> Arrow {
    let receipt = matches!(fate, Fate::Arrived | Fate::StaleTerm).then_some(EventId(1));
    let leg = Leg { from: EventId(0), to: receipt, message: Message::Rpc(RpcId(0)), is_reply: false, fate };
    Arrow { id: (0, 0), leg, reason: Reason::InView, from, to, cut: None }
}

fn of_blocks(blocks: Vec<Placed>) -> Picture {
    Picture { blocks, ..Picture::default() }
}

fn no_labels(_: &Placed) -> Vec<String> {
    Vec::new()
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
    let fill = dark().fill(Look::Held);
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
fn messages_pass_behind_the_roles_and_only_a_lost_one_is_red() {
    let paint = |fate| {
        let arrows = vec![arrow(fate, (100.5, 0.0), (100.5, 150.5))];
        painted(&Picture { arrows, ..of_blocks(vec![block(Look::Leader, 0.0, 400.0)]) }, dark(), &no_labels).0
    };
    for fate in Fate::ALL {
        let image = paint(fate);
        assert_eq!(pixel(&image, 100, 32), dark().fill(Look::Leader).color);
        assert!([5, 100].iter().all(|y| pixel(&image, 100, *y) != dark().background()), "it is seen on both sides");
        assert_eq!(has(&image, dark().loss()), fate.is_lost());
    }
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
    let held = dark().fill(Look::Held).color;
    assert_eq!([pixel(&before, 200, 32), pixel(&before, 200, 112)], [held, held]);
    assert_eq!(pixel(&after, 200, 32), held);
    let back = pixel(&after, 200, 112);
    assert!(
        back.g() < held.g() && back.g() > dark().background().g(),
        "{back:?} is not between {held:?} and the ground"
    );
    assert_eq!(pixel(&after, 200, 20), dark().severity(Severity::Error), "a frame");
    assert_ne!(pixel(&before, 200, 20), dark().severity(Severity::Error));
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
fn missing_events_are_hatched_translucently_over_blocks() {
    let hatch = Hatch { missing: 0, count: 1, is_faint: false, rect: [50.0, 20.0, 100.0, 44.0] };
    let shown = Picture { hatches: vec![hatch], ..of_blocks(vec![block(Look::Leader, 0.0, 200.0)]) };
    let (image, _) = painted(&shown, dark(), &no_labels);
    let term = dark().fill(Look::Leader).color;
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

    let others = [Down, Alive, WaitsForLock, WaitsForReply, Held, HeldContended, HeldByTwo, Queue, Phase, Fault];
    let shade = |right, coverage| {
        let rect = [0.0, 18.0, right, 64.0];
        vec![Shade { kind: OutageKind::Disconnected, events: (EventId(0), None), count: 1, coverage, rect }]
    };
    for look in roles.into_iter().chain(others) {
        // The narrow shade ends under the label.
        for shades in [Vec::new(), shade(20.0, 1.0), shade(80.0, 1.0), shade(80.0, 0.4)] {
            for (is_dark, is_dimmed) in [(true, true), (true, false), (false, true), (false, false)] {
                let shown = Picture {
                    rows: vec![Row { of: RowOf::Lane(0), top: 18.0, height: 46.0 }],
                    focus: Focus { lanes: [u32::from(is_dimmed)].into(), ..Focus::default() },
                    arrows: vec![arrow(Fate::StaleTerm, (30.0, 0.0), (40.0, 63.0))],
                    shades: shades.clone(),
                    ..of_blocks(vec![block(look, 0.0, 80.0)])
                };
                let found = contrasts(&context, &mut raster, &shown, Palette::new(is_dark));
                assert!(
                    found.len() == 1 && found.iter().all(|contrast| *contrast >= 4.5),
                    "{look:?},  dark {is_dark}, dimmed {is_dimmed}, {shades:?}: {found:?}"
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

        ..Picture::default()
    };
    let [with, without] = ["leader · term 2", ""].map(|label| painted(&shown, dark(), &|_| vec![label.into()]).0);
    let start = (0..SIZE.0).find(|x| pixel(&with, *x, 32) != pixel(&without, *x, 32));
    assert!(start > Some(34), "{start:?}");
}

#[test]
fn a_call_has_its_name_only_where_that_covers_nothing() {
    let names = |arrows: Vec<Arrow>, blocks: Vec<Placed>| {
        let shown = Picture { arrows, ..of_blocks(blocks) };
        let rect = Rect::from_min_size(pos2(0.0, 0.0), vec2(400.0, 200.0));
        let mut output = Context::default().run_ui(RawInput::default(), |ui| {
            let extras = Extras { names: &|arrow| (!arrow.leg.is_reply).then(|| "RequestVote".into()), ..Extras::NONE };
            picture(&ui.painter_at(rect), &shown, dark(), &no_labels, extras, &|| ());
        });
        output.textures_delta.clear();
        output.shapes.iter().filter(|it| matches!(it.shape, Shape::Text(_))).count()
    };
    let call = |x: f32| arrow(Fate::Arrived, (x, 20.0), (x, 180.0));
    let reply = |x: f32| Arrow { leg: Leg { is_reply: true, ..call(x).leg }, ..call(x) };
    assert_eq!(names(vec![call(200.0), reply(205.0)], Vec::new()), 1);
    assert_eq!(names(vec![Arrow { to: (350.0, 60.0), ..call(50.0) }], Vec::new()), 1, "a slanted call");
    assert_eq!(names(vec![reply(180.0), call(200.0), reply(220.0)], Vec::new()), 0, "between other arrows");
    let wall = Placed { top: 0.0, bottom: 200.0, ..block(Look::Held, 0.0, 400.0) };
    assert_eq!(names(vec![call(200.0)], vec![wall]), 0, "on a block");
}

#[test]
fn a_candidate_that_is_cut_off_keeps_its_outline() {
    let rect = [0.0, 17.0, 400.0, 44.0];
    let shades =
        vec![Shade { kind: OutageKind::Disconnected, events: (EventId(0), None), count: 1, coverage: 1.0, rect }];
    let (image, _) =
        painted(&Picture { shades, ..of_blocks(vec![block(Look::Candidate, 10.0, 100.0)]) }, dark(), &no_labels);
    let fill = dark().fill(Look::Candidate);
    assert_eq!(Some(pixel(&image, 50, 43)), fill.outline);
    assert_ne!(pixel(&image, 50, 32), fill.color);
}

/// The area of the only label of `shown`, with the cursor at `cursor`.
fn label_area(shown: &Picture, cursor: Option<f32>) -> Rect {
    let rect = Rect::from_min_size(pos2(0.0, 0.0), vec2(400.0, 200.0));
    let mut output = Context::default().run_ui(RawInput::default(), |ui| {
        let extras = Extras { cursor, ..Extras::NONE };
        picture(&ui.painter_at(rect), shown, dark(), &|_| vec!["leader · term 2".into()], extras, &|| ());
    });
    output.textures_delta.clear();
    let mut texts = output.shapes.iter().filter(|it| matches!(it.shape, Shape::Text(_)));
    texts.next().expect("there is a label").shape.visual_bounding_rect()
}

#[test]
fn a_label_moves_past_the_lines_that_would_cross_it() {
    let plain = of_blocks(vec![block(Look::Held, 0.0, 400.0)]);
    let home = label_area(&plain, None);
    assert_eq!(label_area(&plain, Some(300.0)), home, "a line elsewhere moves nothing");
    assert!(label_area(&plain, Some(40.0)).left() > 43.0, "the cursor");
    let arrows = vec![arrow(Fate::Arrived, (20.0, 0.0), (120.0, 100.0))];
    assert!(label_area(&Picture { arrows, ..plain.clone() }, None).left() > 64.0, "an arrow");
    let link = Link { from: EventId(1), to: EventId(0), from_at: (2.0, 32.0), to_at: (150.0, 100.0) };
    let focus = Focus { links: vec![link], ..Focus::default() };
    assert!(label_area(&Picture { focus, ..plain }, None).left() > 153.0, "a link along the row");
    let full = of_blocks(vec![block(Look::Held, 0.0, 110.0)]);
    assert_eq!(label_area(&full, Some(40.0)), home, "it stays in its block, and hides the line");
}

#[test]
fn a_label_gets_shorter_to_stay_clear_but_not_shortest() {
    let arrows = vec![arrow(Fate::Arrived, (100.0, 0.0), (100.0, 100.0))];
    let shown = Picture { arrows, ..of_blocks(vec![block(Look::Held, 0.0, 200.0)]) };
    let image = |labels: &[&str]| painted(&shown, dark(), &|_| labels.iter().map(|it| (*it).into()).collect()).0.rgba;
    let long = "ticker holds the lock · 2 wait";
    assert!(image(&[long, "ticker · 2 wait", "t"]) == image(&["ticker · 2 wait"]));
    assert!(image(&[long, "t"]) == image(&[long]));
}

#[test]
fn a_narrow_partition_or_crash_has_its_label() {
    for (look, label) in [(Look::Fault, "2,3,4"), (Look::Down, "down")] {
        let shown = of_blocks(vec![block(look, 10.0, 42.0)]);
        assert!(painted(&shown, dark(), &|_| vec![label.into()]).1 > painted(&shown, dark(), &no_labels).1, "{label}");
    }
}

#[test]
fn a_line_joins_a_caption_to_its_arrow_only_if_they_are_apart() {
    let lines = |blocks: Vec<Placed>| {
        let call = Arrow { reason: Reason::Selected, ..arrow(Fate::Arrived, (200.0, 20.0), (200.0, 180.0)) };
        let shown = Picture { arrows: vec![call], ..of_blocks(blocks) };
        let rect = Rect::from_min_size(pos2(0.0, 0.0), vec2(400.0, 200.0));
        let mut output = Context::default().run_ui(RawInput::default(), |ui| {
            let extras = Extras { names: &|_| Some("no reply".into()), ..Extras::NONE };
            picture(&ui.painter_at(rect), &shown, dark(), &no_labels, extras, &|| ());
        });
        output.textures_delta.clear();
        let reaches_arrow = |it: &&Shape| matches!(it, Shape::LineSegment { points: [from, to], .. } if from.y == to.y && to.x == 200.0);
        output.shapes.iter().map(|it| &it.shape).filter(reaches_arrow).count()
    };
    assert_eq!(lines(Vec::new()), 0);
    assert_eq!(lines(vec![Placed { top: 0.0, bottom: 200.0, ..block(Look::Held, 170.0, 230.0) }]), 1);
}

#[test]
fn a_leadership_of_less_than_a_pixel_is_not_covered_by_the_next_role() {
    let roles = vec![block(Look::Leader, 100.0, 101.0), block(Look::Follower, 100.1, 300.0)];
    let (image, _) = painted(&of_blocks(roles), dark(), &no_labels);
    assert_eq!(pixel(&image, 100, 30), dark().fill(Look::Leader).color);
}

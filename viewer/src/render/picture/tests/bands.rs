//! Tests which messages become bands, where those begin and end, and what is said about them.

use super::*;
use crate::data::words;
use crate::render::picture::{Band, band_at};

const MS: i64 = 1_000_000;
const WHOLE: Span = Span { begin: 0, end: 10_000 * MS };

/// A run of ten seconds with these lines, each with its time in ms. Peer 0 leads peers 1 and 2.
fn run(mut lines: Vec<(i64, String)>) -> Fixture {
    for (peer, role) in ["leader", "follower", "follower"].into_iter().enumerate() {
        lines.push((0, format!(r#""peer":{peer},"term":1,"kind":"role","role":"{role}""#)));
    }
    lines.push((10_000, r#""peer":1,"kind":"log","msg":"the end""#.to_owned()));
    lines.sort_by_key(|(ms, _)| *ms);
    let jsonl = String::from_iter(lines.iter().map(|(ms, line)| format!("{{\"ts\":{},{line}}}\n", ms * MS)));
    Fixture::new(&jsonl, &[0, 1, 2])
}

/// The send of a message without an id, as `sent!` records it.
fn send(ms: i64, from: u32, to: u32, method: &str) -> (i64, String) {
    (ms, format!(r#""peer":{from},"term":1,"kind":"msg.send","to":{to},"method":"{method}""#))
}

/// That send and its receipt.
fn message(ms: i64, from: u32, to: u32, method: &str) -> [(i64, String); 2] {
    let receipt = format!(r#""peer":{to},"term":1,"kind":"msg.recv","from":{from},"method":"{method}""#);
    [send(ms, from, to, method), (ms + 1, receipt)]
}

/// Peer 0 pings peer 1 every 50 ms, which answers.
fn pings(range: std::ops::Range<i64>) -> Vec<(i64, String)> {
    range.step_by(50).flat_map(|ms| [message(ms, 0, 1, "Ping"), message(ms + 2, 1, 0, "Pong")]).flatten().collect()
}

/// An empty AppendEntries call from peer 0 to peer 2.
fn call(ms: i64, is_answered: bool) -> Vec<(i64, String)> {
    let arguments = r#""method":"AppendEntries","prev_index":0,"count":0"#;
    let mut lines = vec![(ms, format!(r#""peer":0,"term":1,"kind":"rpc.send","rpc":{ms},"to":2,{arguments}"#))];
    if is_answered {
        lines.push((ms + 1, format!(r#""peer":2,"kind":"rpc.recv","rpc":{ms}"#)));
        lines.push((ms + 2, format!(r#""peer":2,"kind":"rpc.reply","rpc":{ms}"#)));
    }
    let outcome = if is_answered { "ok" } else { "dropped" };
    lines.push((ms + 3, format!(r#""peer":0,"kind":"rpc.return","rpc":{ms},"outcome":"{outcome}""#)));
    lines
}

fn frame<'a>(fixture: &'a Fixture, visible: Span, emphasis: Emphasis<'_>) -> (Picture, Vec<Band<'a>>) {
    let scale = TimeScale { visible, left: 0.0, width: 1_000.0 };
    let viewport = Viewport { scale, top: 0.0, height: 600.0, scroll: 0.0 };
    Picture::with_bands(&fixture.trace, &fixture.scene, &fixture.layout, viewport, emphasis, &mut Kept::default())
}

fn whole(fixture: &Fixture) -> (Picture, Vec<Band<'_>>) {
    frame(fixture, WHOLE, Emphasis::default())
}

/// The left and right edge of each band. A point is 10 ms.
fn edges(bands: &[Band<'_>]) -> Vec<[f32; 2]> {
    bands.iter().map(|band| [band.rect[0].round(), band.rect[2].round()]).collect()
}

#[test]
fn steady_messages_of_any_name_are_a_band_that_ends_where_they_end() {
    let fixture = run([pings(1_000..4_001), pings(4_300..7_001)].concat());
    let (picture, bands) = whole(&fixture);
    assert_eq!(edges(&bands), [[100.0, 400.0], [430.0, 700.0]]);
    assert!(picture.bundles.is_empty() && bands.iter().all(|band| band.stops));
    assert_eq!(picture.arrows.len(), 4, "the first and the last message of each");
    let expected = [
        "61 messages from peer 0 to peer 1: Ping",
        "first at 1000 ms, last at 4000 ms",
        "every 50 ms for 3 s, in term 1",
        "61 messages in the other direction",
    ];
    assert_eq!(words::stream_tooltip(&fixture.trace, bands[0].stream), expected);
    assert_eq!(words::stream_labels(&fixture.trace, bands[0].stream)[0], "Ping from peer 0 · every 50 ms");
}

#[test]
fn a_band_lies_on_top_of_its_receiver_and_covers_no_row() {
    let mut fixture = run(pings(1_000..4_001));
    for shown in [Shown { folded: Arc::new([0, 1, 2].into()), ..Shown::default() }, Shown::default()] {
        fixture.layout = Layout::new(&fixture.scene, &shown);
        let (picture, bands) = whole(&fixture);
        let [_, top, _, bottom] = bands[0].rect;
        let role = fixture.layout.row_of_lane(fixture.scene.groups[fixture.group(1)].lanes.start).expect("a row");
        assert!(bottom == role.top as f32 && picture.row_at(top).is_none());
        assert!(band_at(&bands, 200.0, top + 1.0).is_some() && band_at(&bands, 410.0, top + 1.0).is_none());
    }
}

#[test]
fn crowded_streams_share_bands_until_the_user_zooms_in() {
    // 120 bursts of 20 messages, with 60 ms of silence after each.
    let times = (0..120).flat_map(|burst| (0..20).map(move |ms| 80 * burst + ms));
    let fixture = run(times.flat_map(|ms| message(ms, 0, 1, "Ping")).collect());
    assert_eq!(whole(&fixture).1.len(), 20);
    let half = Span { begin: 0, end: 4_790 * MS };
    assert_eq!(frame(&fixture, half, Emphasis::default()).1.len(), 60);
}

#[test]
fn sends_without_a_receipt_are_a_band_of_their_own() {
    let unheard = (4_050..6_001).step_by(50).map(|ms| send(ms, 0, 1, "Ping"));
    let fixture = run(pings(1_000..4_001).into_iter().chain(unheard).collect());
    let bands = whole(&fixture).1;
    assert_eq!(edges(&bands), [[100.0, 400.0], [405.0, 600.0]]);
    assert_eq!(words::stream_labels(&fixture.trace, bands[1].stream)[0], "Ping from peer 0 · no receipt recorded");
}

#[test]
fn a_lost_call_and_another_message_stay_arrows() {
    let calls = (1_000..10_000).step_by(50).flat_map(|ms| call(ms, ms != 5_000));
    let fixture = run(calls.chain(message(3_010, 0, 2, "Snapshot")).collect());
    let (picture, bands) = whole(&fixture);
    assert!(edges(&bands) == [[100.0, 995.0]] && !bands[0].stops);
    let mut starts = Vec::from_iter(picture.arrows.iter().map(|arrow| arrow.from.0.round() as i32));
    starts.sort_unstable();
    assert_eq!(starts, [100, 301, 500, 995]);
    let tooltip = words::stream_tooltip(&fixture.trace, bands[0].stream);
    assert_eq!(tooltip[3..], ["heartbeats without entries: 180", "no reply: 1"]);
    assert_eq!(words::stream_labels(&fixture.trace, bands[0].stream)[1], "heartbeats from peer 0");
}

#[test]
fn a_message_that_a_finding_cites_stays_an_arrow() {
    let failure = (9_000, r#""test":"t","kind":"test.end","verdict":"fail""#.to_owned());
    let mut fixture = run((1_000..4_000).step_by(50).flat_map(|ms| call(ms, true)).chain([failure]).collect());
    let mut report = report::check_facts(&Facts::new(&fixture.trace, &[]), &Options::default());
    report.findings.truncate(1);
    report.findings[0].witnesses.truncate(1);
    report.findings[0].witnesses[0].event = 103;
    fixture.scene.mark(&fixture.trace, &report);
    let picture = whole(&fixture).0;
    assert!(picture.arrows.len() == 4 && picture.arrows.iter().any(|arrow| arrow.piece.worst.is_some()));
}

#[test]
fn there_are_no_bands_if_arrows_have_room_or_are_hidden() {
    let fixture = run(pings(1_000..4_001));
    let (picture, bands) = frame(&fixture, Span::new(1_990 * MS, 2_490 * MS), Emphasis::default());
    assert!(bands.is_empty() && picture.arrows.len() == 20, "{}", picture.arrows.len());
    let without_messages = Emphasis { hides_messages: true, ..Emphasis::default() };
    assert!(frame(&fixture, WHOLE, without_messages).1.is_empty());
}

#[test]
fn a_frame_has_no_more_bands_than_fit() {
    let fixture = run((0..12).flat_map(|round| pings(round * 800..round * 800 + 501)).collect());
    assert_eq!(whole(&fixture).1.len(), 12);
    assert!(frame(&fixture, Span::new(0, 5_000_000 * MS), Emphasis::default()).1.len() <= 2);
}

#[test]
fn an_arrow_joins_the_edges_of_roles_and_is_not_hit_behind_one() {
    let fixture = run(call(5_000, true));
    let picture = whole(&fixture).0;
    let roles = Vec::from_iter(picture.blocks.iter().filter(|block| block.look.is_role()));
    let request = arrow(&picture, false, Fate::Arrived);
    assert_eq!([request.from.1, request.to.1], [roles[0].bottom, roles[2].top]);
    assert!(picture.arrow_at(500.0, roles[1].top + 5.0, 3.0).is_none());
    assert!(picture.arrow_at(500.0, roles[1].top - 1.0, 3.0).is_some());
}

#[test]
fn rows_and_gaps_fill_the_height() {
    let fixture = run(pings(1_000..4_001));
    let folded = Arc::new([0, 1, 2].into());
    for shown in [Shown { folded, room: 400.0, ..Shown::default() }, Shown { room: 500.0, ..Shown::default() }] {
        let layout = Layout::new(&fixture.scene, &shown);
        let unused = f64::from(shown.room) - layout.height();
        assert!((0.0..30.0).contains(&unused), "{unused}");
        assert!(layout.row_of_lane(0).is_some_and(|role| role.height > 40.0));
    }
}

#[test]
fn a_peer_that_leads_briefly_in_many_terms_has_a_band_for_each() {
    let mut lines = Vec::new();
    for term in 1..10 {
        let in_term = |(ms, line): (i64, String)| (ms, line.replace(r#""term":1"#, &format!(r#""term":{term}"#)));
        lines.extend(pings(term * 1_000..term * 1_000 + 151).into_iter().map(in_term));
    }
    let fixture = run(lines);
    let bands = whole(&fixture).1;
    assert_eq!(Vec::from_iter(bands.iter().map(|band| band.stream.term)), Vec::from_iter(1..10));
    assert!(bands.iter().all(|band| band.stream.period == 50 * MS && band.stops));
}

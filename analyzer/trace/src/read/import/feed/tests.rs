//! Tests that a text gives the same events however it arrives.

use std::path::Path;

use proptest::prelude::*;

use super::*;
use crate::model::Trace;
use crate::read::from_images;

fn feed() -> Feed {
    Feed::new(Origin::new(Path::new("-"), &[]), &[])
}

fn trace_of(part: Imported) -> Trace {
    from_images([("-".to_owned(), part.image)]).0
}

/// The time, the peer and the fields of each event.
fn events_of(part: Imported) -> Vec<String> {
    let trace = trace_of(part);
    let describe = |event: crate::model::Event<'_>| {
        let peer = event.peer().map(|peer| trace.peers().name(peer));
        let fields = Vec::from_iter(event.record().fields().map(|(name, _, value)| format!("{name}={value}")));
        format!("{} {peer:?} {} {}", event.ts(), event.kind_name(), fields.join(" "))
    };
    trace.events().map(describe).collect()
}

fn in_pieces(text: &str, size: usize, flow: Flow) -> Vec<String> {
    let mut feed = feed();
    let mut events = Vec::new();
    for piece in text.as_bytes().chunks(size) {
        feed.unread().extend(piece);
        events.extend(events_of(feed.take(flow).unwrap()));
    }
    events.extend(events_of(feed.finish().unwrap()));
    events
}

fn beats(count: usize) -> String {
    (0..count).map(|at| format!("2026/03/02 10:00:00.{at:06} S{} T1 heartbeat {at}\n", at % 3)).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..peerscope_test_support::seeded() })]

    #[test]
    fn any_pieces_give_the_events_of_the_whole(size in 1..300_usize, is_paused: bool) {
        let flow = if is_paused { Flow::Paused } else { Flow::Running };
        let event = |ts| format!("{{\"ts\":{ts},\"peer\":1,\"kind\":\"log\",\"msg\":\"é\"}}\n");
        let trace = format!("{{\"peerscope\":1,\"unit\":\"ms\"}}\n{}", String::from_iter((1..9).map(event)));
        for text in [beats(8), trace, beats(3).trim_end().to_owned()] {
            prop_assert_eq!(in_pieces(&text, size, flow), in_pieces(&text, usize::MAX, Flow::Running));
        }
    }
}

#[test]
fn only_the_first_lines_are_kept_and_no_line_is_lost_where_they_end() {
    let text = beats(6000);
    assert!(text.len() > PREVIEW);
    let events = in_pieces(&text, PREVIEW / 2 + 1, Flow::Paused);
    assert_eq!(events.len(), 6000);
    assert!(events.iter().zip(1..).all(|(event, line)| event.ends_with(&format!(" line={line}"))));

    let mut feed = feed();
    feed.unread().extend(text.bytes());
    feed.take(Flow::Running).unwrap();
    assert_eq!((feed.head.len(), feed.unread.len()), (PREVIEW, 0));
}

#[test]
fn lines_before_the_format_is_known_come_once_it_is() {
    let mut feed = feed();
    feed.unread().extend(b"starting\n");
    assert_eq!(trace_of(feed.take(Flow::Paused).unwrap()).len(), 0);
    feed.unread().extend(beats(2).bytes());
    assert_eq!(trace_of(feed.take(Flow::Paused).unwrap()).len(), 3);
}

#[test]
fn containers_are_merged_unless_the_input_pauses_between_them() {
    let line = |node, second| format!("raft-{node}  | 2026/03/02 10:00:0{second} beat\n");
    let first = [line(1, 1), line(2, 2), line(1, 4)].concat();
    let times = |events: Vec<String>| Vec::from_iter(events.iter().map(|event| event[..1].to_owned()));
    assert_eq!(times(in_pieces(&(first.clone() + &line(2, 3)), first.len(), Flow::Running)), ["0", "1", "2", "3"]);

    let mut feed = feed();
    feed.unread().extend(first.bytes());
    assert_eq!(trace_of(feed.take(Flow::Paused).unwrap()).len(), 3);
    feed.unread().extend(line(2, 3).bytes());
    let notes = feed.finish().unwrap().notes;
    assert!(notes.iter().any(|note| note.starts_with("lines that arrived after later ones: 1;")), "{notes:?}");
}

#[test]
fn text_that_never_has_a_known_format_is_an_error() {
    let mut feed = feed();
    feed.unread().extend(b"some words\n");
    let error = feed.finish().err().unwrap();
    assert!(error.to_string().starts_with("not a Peerscope trace or a known log format"), "{error}");
}

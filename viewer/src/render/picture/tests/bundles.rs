//! Tests that dense messages between two peers are drawn as one bundle, and which messages remain separate arrows.

use super::*;
use crate::render::arrangement::Arrangement;

/// Peer 0 sends peer 1 a message every 100 ns. Every tenth one never arrives.
fn talk(count: u32) -> String {
    let message = |number: u32| {
        let ts = number * 100;
        let sent = format!("{{\"ts\":{ts},\"peer\":0,\"task\":1,\"kind\":\"msg.send\",\"msg\":{number},\"to\":1}}\n");
        let at = ts + 10;
        let came = format!("{{\"ts\":{at},\"peer\":1,\"task\":2,\"kind\":\"msg.recv\",\"msg\":{number},\"from\":0}}\n");
        if number % 10 == 9 { sent } else { sent + &came }
    };
    (0..count).map(message).collect()
}

#[test]
fn dense_messages_are_a_bundle_zoomed_out_and_arrows_zoomed_in() {
    let fixture = Fixture::new(&talk(100), &[]);
    let far = fixture.view(Span::new(0, 100_000), 0.0, 800.0, &[]);
    assert_eq!(far.arrows, []);
    let [bundle] = &far.bundles[..] else { panic!("{:?}", far.bundles) };
    assert_eq!((bundle.count, bundle.wrong, bundle.between.0.0, bundle.between.1.0), (100, 10, 0, 1));
    // The cells of the grid are 16,384 ns long.
    assert_eq!((bundle.span, bundle.lasts, bundle.x.round()), (Span::new(0, 16_384), 16_384, 182.0));
    assert!(bundle.y.0 < bundle.y.1);
    let middle = (bundle.y.0 + bundle.y.1) / 2.0;
    assert_eq!(far.bundle_at(bundle.x + 2.0, middle, 3.0), Some(bundle));
    assert_eq!(far.bundle_at(bundle.x, bundle.y.1 + 1.0, 3.0), None);
    let near = fixture.view(Span::new(0, 2_000), 0.0, 800.0, &[]);
    assert_eq!((near.bundles, near.arrows.len()), (vec![], 20));
    assert!(near.arrows.iter().all(|arrow| arrow.piece.count == 1));
}

#[test]
fn cited_message_stays_an_arrow_beside_the_bundle() {
    let mut fixture = Fixture::new(&talk(100), &[]);
    let route = fixture.scene.routes.iter().position(|route| route.legs.len() == 100).expect("all go one way");
    fixture.scene.routes[route].fold.mark(50, Severity::Error);
    let far = fixture.view(Span::new(0, 100_000), 0.0, 800.0, &[]);
    let left: Vec<_> = far.arrows.iter().map(|arrow| arrow.piece.worst).collect();
    assert_eq!((far.bundles.len(), left), (1, vec![Some(Severity::Error)]));
}

#[test]
fn at_the_edge_of_the_strip_a_bundle_stays_in_sight() {
    let fixture = Fixture::new(&talk(1_000), &[]);
    let x = |begin: i64| {
        let seen = fixture.view(Span::new(begin, begin + 100_000), 0.0, 800.0, &[]);
        seen.bundles.first().map(|bundle| (bundle.span.begin, bundle.x.round()))
    };
    assert_eq!(x(0), Some((0, 182.0)));
    assert_eq!(x(10_000), Some((0, 132.0)), "centered in the visible part");
    assert_eq!(x(16_000), Some((16_384, 186.0)), "4 points are too few");
}

#[test]
fn messages_to_a_hidden_peer_are_cut_and_not_lost_in_a_bundle() {
    let mut fixture = Fixture::new(&talk(100), &[]);
    let hidden = fixture.scene.groups[fixture.group(1)].lanes.clone().collect();
    let arranged = Arrangement { hidden: Arc::new(hidden), ..Arrangement::default() };
    fixture.layout = Layout::new(&fixture.scene, &Shown { arranged, ..Shown::default() });
    let far = fixture.view(Span::new(0, 100_000), 0.0, 800.0, &[]);
    assert_eq!(far.bundles, []);
    assert!(far.arrows.iter().any(|arrow| arrow.cut.is_some()), "{:?}", far.arrows);
}

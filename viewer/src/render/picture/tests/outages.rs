//! Tests the shading of peers that are down or unreachable.

use peerscope_detect::facts::OutageKind::{Disconnected, Down, Partitioned};
use peerscope_trace::read;
use peerscope_trace::testing::synthetic;

use super::*;

const FAULTS: &str = r#"
    {"ts":0,"test":"t","peer":0,"kind":"peer.start"}
    {"ts":0,"test":"t","peer":1,"kind":"peer.start"}
    {"ts":100,"test":"t","kind":"fault","what":"disconnect","peers":[0]}
    {"ts":150,"test":"t","kind":"fault","what":"disconnect","peers":[0]}
    {"ts":200,"test":"t","kind":"fault","what":"crash","peers":[0]}
    {"ts":300,"test":"t","peer":0,"inc":1,"kind":"peer.start"}
    {"ts":400,"test":"t","kind":"fault","what":"connect","peers":[0]}
    {"ts":450,"test":"t","kind":"fault","what":"delay","peers":[0,1]}
    {"ts":500,"test":"t","kind":"fault","what":"partition","peers":[1]}
    {"ts":600,"test":"t","kind":"fault","what":"heal"}
    {"ts":700,"test":"t","peer":1,"kind":"peer.stop","how":"killed"}
    {"ts":800,"test":"t","kind":"test.end","verdict":"pass"}
    {"ts":900,"test":"t","peer":0,"inc":1,"kind":"peer.stop","how":"killed"}
    {"ts":1000,"kind":"process.end"}
"#;

#[test]
fn outages_shade_the_band_of_their_peer_whether_collapsed_or_not() {
    for collapsed in [&[][..], &[1, 2]] {
        let fixture = Fixture::new(FAULTS, collapsed);
        let picture = fixture.view(Span::new(0, 1_000), 0.0, 600.0, &[]);
        let kinds = |peer| {
            let lane = fixture.scene.lane_of_role(peer).expect("a role lane") as u32;
            let band = picture.blocks.iter().find(|block| block.lane == lane).expect("a band");
            let kind = |step: u8| Some(picture.shade_at(150.0 + f32::from(step) * 100.0, band.top + 1.0)?.kind);
            (0..10).filter_map(|step| Some((step, kind(step)?))).collect::<Vec<_>>()
        };
        let found: Vec<_> = fixture.trace.peers().ids().map(kinds).collect();
        assert_eq!(found, [vec![(1, Disconnected), (2, Down), (3, Disconnected)], vec![(5, Partitioned), (7, Down)]]);
        let inside = fixture.view(Span::new(540, 541), 0.0, 600.0, &[]).shades;
        assert_eq!(Vec::from_iter(inside.iter().map(|shade| (shade.rect[0], shade.rect[2]))), [(100.0, 1_100.0)]);
    }
}

#[test]
fn brief_outages_merge_and_shade_by_their_share_of_the_time() {
    let fault = |ts: u32, what| format!("{{\"ts\":{ts},\"kind\":\"fault\",\"what\":\"{what}\",\"peers\":[0]}}\n");
    let faults: String =
        (0..5_000).map(|at| fault(at * 100, "disconnect") + &fault(at * 100 + 25, "connect")).collect();
    let fixture = Fixture::new(&format!("{{\"ts\":0,\"peer\":0,\"kind\":\"peer.start\"}}\n{faults}"), &[]);
    let shades = fixture.view(Span::new(0, 500_000), 0.0, 600.0, &[]).shades;
    assert_eq!(shades.iter().map(|shade| shade.count).sum::<u32>(), 5_000);
    assert!(matches!(shades[..], [all] if (0.2..0.35).contains(&all.coverage)), "{shades:?}");
}

#[test]
fn the_benchmark_trace_is_a_correct_run_with_outages() {
    let (trace, problems) = read::from_images([("cluster".to_owned(), synthetic::cluster(12_000))]);
    let facts = Facts::new(&trace, &problems);
    let findings = report::check_facts(&facts, &Options::default()).findings;
    assert!(findings.is_empty(), "{:?}", findings[0]);
    let scene = Scene::new(&facts);
    assert_eq!(scene.outages.len(), 5);
}

//! Tests the shading of peers that are down or unreachable, and which heartbeats are hidden as routine.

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
    assert!(shades.len() <= 1_000 && (0.2..0.35).contains(&shades[9].coverage), "{:?}", shades[9]);
}

const HEARTBEAT: &str = r#"
    {"ts":100,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":1,"to":1,"msg_term":1,"prev_index":0,"count":0}
    {"ts":200,"peer":1,"task":2,"term":1,"kind":"rpc.recv","rpc":1}
    {"ts":300,"peer":1,"task":2,"term":1,"kind":"rpc.reply","rpc":1,"success":true}
    {"ts":400,"peer":0,"task":1,"kind":"rpc.return","term":1,"rpc":1,"outcome":"ok"}
    {"ts":500,"peer":0,"task":1,"term":1,"kind":"reply.used","rpc":1}
"#;

/// The number of arrows with and without routine heartbeats.
fn arrows(fixture: &Fixture) -> [usize; 2] {
    let scale = TimeScale { visible: Span::new(0, 1_000), left: 100.0, width: 1_000.0 };
    let (viewport, mut kept) = (Viewport { scale, top: 50.0, height: 600.0, scroll: 0.0 }, Kept::default());
    [false, true].map(|hides_heartbeats| {
        let emphasis = Emphasis { hides_heartbeats, ..Emphasis::default() };
        let arrows =
            Picture::new(&fixture.trace, &fixture.scene, &fixture.layout, viewport, emphasis, &mut kept).arrows;
        arrows.iter().filter(|arrow| fixture.scene.route(arrow.route).is_some()).count()
    })
}

#[test]
fn only_routine_heartbeats_are_hidden() {
    assert_eq!(arrows(&Fixture::new(HEARTBEAT, &[])), [2, 0]);
    for (from, to) in [
        (r#""count":0"#, r#""count":1"#),
        (r#","count":0"#, ""),
        ("true", "false"),
        (r#"1,"kind":"rpc.recv""#, r#"0,"kind":"rpc.recv""#),
        (r#"return","term":1"#, r#"return","term":2"#),
        (r#""ok""#, r#""dropped""#),
    ] {
        assert_eq!(arrows(&Fixture::new(&HEARTBEAT.replace(from, to), &[])), [2, 2], "{from} -> {to}");
    }
}

#[test]
fn a_lost_heartbeat_is_routine_only_during_an_outage() {
    let trace = r#"
        {"ts":100,"peer":0,"task":1,"kind":"msg.send","msg":1,"to":1,"method":"MsgHeartbeat"}
        {"ts":200,"peer":1,"task":2,"kind":"msg.recv","msg":1}
        {"ts":300,"peer":0,"task":1,"kind":"msg.send","msg":2,"to":1,"method":"MsgHeartbeat"}
        {"ts":400,"kind":"fault","what":"disconnect","peers":[1]}
        {"ts":500,"peer":0,"task":1,"kind":"msg.send","msg":3,"to":1,"method":"MsgHeartbeat"}
        {"ts":600,"peer":0,"task":1,"kind":"msg.send","msg":4,"to":1,"method":"MsgVote"}
        {"ts":700,"peer":0,"task":1,"kind":"msg.send","msg":5,"to":1,"prev_index":0,"count":3}
        {"ts":800,"peer":0,"task":1,"kind":"rpc.send","rpc":6,"to":1,"prev_index":0,"count":3}
    "#;
    assert_eq!(arrows(&Fixture::new(trace, &[])), [6, 2]);
}

#[test]
fn a_heartbeat_that_a_finding_cites_is_never_hidden() {
    let failure = r#"{"ts":600,"test":"t","kind":"test.end","verdict":"fail"}"#;
    for witness in 0..5 {
        let mut fixture = Fixture::new(&format!("{HEARTBEAT}{failure}"), &[]);
        let mut report = report::check_facts(&Facts::new(&fixture.trace, &[]), &Options::default());
        report.findings[0].witnesses[0].event = witness;
        fixture.scene.mark(&fixture.trace, &report);
        assert_eq!(arrows(&fixture), [2, 2], "witness {witness}");
    }
}

#[test]
fn the_benchmark_trace_is_a_correct_run_with_outages_and_heartbeats() {
    let (trace, problems) = read::from_images([("cluster".to_owned(), synthetic::cluster(12_000))]);
    let facts = Facts::new(&trace, &problems);
    let findings = report::check_facts(&facts, &Options::default()).findings;
    assert!(findings.is_empty(), "{:?}", findings[0]);
    let scene = Scene::new(&facts);
    let [all, shown] = [false, true].map(|hides| scene.shown_routes(hides).map(|it| it.1.legs.len()).sum::<usize>());
    assert!(scene.outages.len() == 5 && (all / 3..all * 2 / 3).contains(&shown), "{shown} of {all}");
}

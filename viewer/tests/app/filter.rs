//! The filter and its toggles, in the log and on the timeline.

use egui_kittest::kittest::Queryable;

use super::common::{COMMIT, Viewer};

/// The peer of each line of the log.
fn listed(viewer: &Viewer) -> Vec<u32> {
    viewer.rows().iter().filter_map(|row| row.strip_prefix("peer ")?.split(':').next()?.parse().ok()).collect()
}

/// The number of peers and of messages on the timeline.
fn drawn(viewer: &Viewer) -> (usize, usize) {
    let scene = &viewer.app().loaded.as_ref().unwrap().scene;
    let groups = &scene.groups;
    let peers = groups
        .iter()
        .filter(|it| it.peer.is_some())
        .filter_map(|it| viewer.app().state.layout.row_of_lane(it.lanes.start));
    (peers.count(), scene.routes.iter().flat_map(|route| route.legs.iter()).filter(|leg| scene.keeps_leg(*leg)).count())
}

#[test]
fn the_filter_applies_to_the_log_and_the_timeline() {
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.filter("txn==8");
    assert_eq!((listed(&viewer), drawn(&viewer)), (vec![0, 2], (2, 1)));
    viewer.filter("index=7");
    assert_eq!((listed(&viewer), drawn(&viewer)), (vec![0], (1, 0)));
    viewer.filter("term:x");
    assert!(viewer.shows("invalid term filter") && listed(&viewer) == [0]);
    viewer.filter("topic:timr");
    assert!(viewer.shows("available: timer") && listed(&viewer).is_empty());
    viewer.click("clear");
    assert_eq!(drawn(&viewer), (5, 2));
}

#[test]
fn toggles_hide_peers_and_topics_and_count_what_the_others_leave() {
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.filter("kind:log,2pc");
    viewer.click("Lines ▾");
    viewer.click("timer (2)");
    assert_eq!(listed(&viewer), [0, 1, 3]);
    viewer.click("peer 1 (1)");
    assert_eq!((listed(&viewer), drawn(&viewer).0), (vec![0, 3], 2));
    assert!(viewer.shows("2pc (1)") && viewer.shows("peer 4 (0)"));
    viewer.0.get_by_label("timer (2)").click_secondary();
    viewer.0.run_ok();
    assert_eq!(listed(&viewer), [2, 4]);
    viewer.click("all topics");
    assert_eq!(listed(&viewer), [0, 2, 3, 4]);
}

#[test]
fn a_long_trace_is_filtered_in_the_background() {
    let lines = (0..20_100).map(|n| format!("{{\"ts\":{n},\"kind\":\"tick\",\"n\":{n}}}\n"));
    let mut viewer = Viewer::laptop(&format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{}", String::from_iter(lines)));
    viewer.filter("n==5,20099");
    assert_eq!(viewer.rows(), ["no peer: tick n=5", "no peer: tick n=20099"]);
}

//! The filter and its toggles, in the table of events and on the timeline.

use eframe::egui::Key;
use egui_kittest::kittest::Queryable;

use super::common::{COMMIT, Viewer};

fn with_table(trace: &str) -> Viewer {
    let mut viewer = Viewer::laptop(trace);
    [Key::Num0, Key::Num1, Key::Num2, Key::Num3].into_iter().for_each(|key| viewer.press(key));
    viewer
}

fn listed(viewer: &Viewer) -> Vec<u32> {
    viewer.rows().iter().filter_map(|row| row.strip_prefix('#')?.split(' ').next()?.parse().ok()).collect()
}

/// The number of peers and of messages on the timeline.
fn drawn(viewer: &Viewer) -> (usize, usize) {
    let routes = viewer.app().loaded.as_ref().unwrap().scene.shown_routes(false);
    let groups = &viewer.app().loaded.as_ref().unwrap().scene.groups;
    let peers = groups
        .iter()
        .filter(|it| it.peer.is_some())
        .filter_map(|it| viewer.app().state.layout.row_of_lane(it.lanes.start));
    (peers.count(), routes.map(|(_, route)| route.legs.len()).sum())
}

#[test]
fn the_filter_applies_to_the_table_and_the_timeline() {
    let mut viewer = with_table(COMMIT);
    viewer.filter("txn==8");
    assert_eq!((listed(&viewer), drawn(&viewer)), (vec![10, 11], (2, 1)));
    assert!(viewer.painted("sends Prepare to peer 2 (txn=8)").is_some());
    viewer.filter("index=7");
    assert_eq!((listed(&viewer), drawn(&viewer)), (vec![12], (1, 0)));
    viewer.filter("term:x");
    assert!(viewer.shows("invalid term filter") && listed(&viewer) == [12]);
    viewer.filter("topic:timr");
    assert!(viewer.shows("available: timer") && listed(&viewer).is_empty());
    viewer.click("clear");
    assert_eq!(drawn(&viewer), (5, 2));
}

#[test]
fn toggles_hide_peers_and_topics_and_count_what_the_others_leave() {
    let mut viewer = with_table(COMMIT);
    viewer.filter("kind:log,2pc");
    viewer.click("timer (2)");
    assert_eq!(listed(&viewer), [1, 6, 8]);
    viewer.click("peer 1 (1)");
    assert_eq!((listed(&viewer), drawn(&viewer).0), (vec![1, 8], 2));
    assert!(viewer.shows("2pc (1)") && viewer.shows("peer 4 (0)"));
    viewer.0.get_by_label("timer (2)").click_secondary();
    viewer.0.run_ok();
    assert_eq!(listed(&viewer), [3, 9]);
    viewer.click("all topics");
    assert_eq!(listed(&viewer), [1, 3, 8, 9]);
}

#[test]
fn a_long_trace_is_filtered_in_the_background() {
    let lines = (0..20_100).map(|n| format!("{{\"ts\":{n},\"kind\":\"tick\",\"n\":{n}}}\n"));
    let mut viewer = with_table(&format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{}", String::from_iter(lines)));
    viewer.filter("n==5,20099");
    assert_eq!(listed(&viewer), [5, 20_099]);
}

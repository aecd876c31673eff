//! Tests sets of lanes, the filter on lane names, and the reordering of groups.

use std::collections::BTreeSet;

use peerscope_detect::facts::Facts;
use peerscope_trace::testing::trace_from_jsonl;
use proptest::prelude::*;

use super::*;

/// Two peers, each with a role, a task and a lock. The second lock has a non-ASCII name.
const TRACE: &str = r#"
    {"ts":0,"peer":0,"task":1,"term":1,"kind":"role","role":"leader"}
    {"ts":1,"peer":0,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}
    {"ts":2,"peer":1,"task":2,"term":1,"kind":"role","role":"follower"}
    {"ts":3,"peer":1,"task":2,"kind":"lock.acquire","lock":"ÄLTER","seq":1}
"#;

fn scene() -> Scene {
    Scene::new(&Facts::new(&trace_from_jsonl(TRACE), &[]))
}

/// The lanes that match the filter `text`, in the form "peer 0 role".
fn left(scene: &Scene, text: &str) -> Vec<String> {
    let mut arranged = Arrangement::default();
    arranged.find(scene, text);
    assert_eq!(&*arranged.text, text, "the filter text is kept exactly");
    let lanes = scene.groups.iter().flat_map(|group| group.lanes.clone().map(move |lane| (group, lane)));
    let seen = lanes.filter(|(_, lane)| arranged.shows(*lane));
    seen.map(|(group, lane)| format!("{} {}", group.label, scene.lanes[lane].label)).collect()
}

#[test]
fn filter_requires_all_words_and_excludes_those_with_a_minus() {
    let scene = scene();
    let all = left(&scene, "");
    assert_eq!(all.len(), 7, "{all:?}");
    let of = |is: &dyn Fn(&str) -> bool| all.iter().filter(|name| is(name)).cloned().collect::<Vec<String>>();
    assert_eq!(left(&scene, "1 role"), of(&|name| name == "peer 1 role"), "the name of its peer counts");
    assert_eq!(left(&scene, "RAFT"), of(&|name| name.contains("raft")), "the filter ignores case");
    assert_eq!(left(&scene, "älter"), of(&|name| name.contains("ÄLTER")), "also for non-ASCII letters");
    assert_eq!(left(&scene, "-peer"), ["leader leader"]);
    assert_eq!(left(&scene, "role -1"), of(&|name| name == "peer 0 role"));
    assert_eq!(left(&scene, "role raft"), of(&|_| false), "all words, not one of them");
    for nothing_yet in ["", "  ", "-", " - "] {
        assert_eq!(left(&scene, nothing_yet), all, "{nothing_yet:?}");
    }
}

#[test]
fn bring_back_unhides_a_lane_however_it_was_hidden() {
    let scene = scene();
    let mut arranged = Arrangement::default();
    assert!(!arranged.bring_back(1), "the lane was not hidden");
    arranged.find(&scene, "no such lane");
    arranged.hidden = Arc::new([1, 2].into_iter().collect());
    let before = arranged.clone();
    assert!(arranged.bring_back(1));
    let seen: Vec<usize> = (0..scene.lanes.len()).filter(|lane| arranged.shows(*lane)).collect();
    assert_eq!(seen, [1], "no other lane is shown");
    assert!(!before.shows(1), "the copy in the history is unchanged");
}

#[test]
fn groups_are_reordered_and_the_default_order_is_stored_empty() {
    let mut arranged = Arrangement::default();
    let order = |arranged: &Arrangement| arranged.groups(4).collect::<Vec<usize>>();
    assert_eq!(order(&arranged), [0, 1, 2, 3]);
    arranged.put(4, 3, Some(1));
    assert_eq!(order(&arranged), [0, 3, 1, 2]);
    arranged.put(4, 0, None);
    assert_eq!(order(&arranged), [3, 1, 2, 0]);
    arranged.put(4, 0, Some(3));
    arranged.put(4, 3, None);
    assert_eq!(arranged, Arrangement::default());
    arranged.put(4, 2, Some(0));
    assert_eq!(
        arranged.groups(3).collect::<Vec<usize>>(),
        [0, 1, 2],
        "an order for another number of groups is ignored"
    );
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn lanes_are_a_set(changes in proptest::collection::vec((0_usize..300, any::<bool>()), 0..60)) {
        let (mut lanes, mut set) = (Lanes::default(), BTreeSet::new());
        for (lane, is_in) in changes {
            if is_in {
                lanes.insert(lane);
                set.insert(lane);
            } else {
                lanes.remove(lane);
                set.remove(&lane);
            }
        }
        prop_assert_eq!(lanes.iter().collect::<Vec<_>>(), set.iter().copied().collect::<Vec<_>>());
        prop_assert!((0..400).all(|lane| lanes.contains(lane) == set.contains(&lane)));
    }
}

//! Tests when the viewer collapses a peer's group of lanes, automatically or at the user's request.

use super::*;

fn peers(loaded: &Loaded) -> BTreeSet<usize> {
    (0..loaded.scene.groups.len()).filter(|group| loaded.scene.groups[*group].peer.is_some()).collect()
}

#[test]
fn peers_start_collapsed_only_if_the_lanes_do_not_fit() {
    let loaded = loaded(TWO_LEADERS);
    assert!(opened(&loaded).collapsed.is_empty());
    let mut low = opened_low(&loaded);
    assert_eq!(*low.collapsed, peers(&loaded));
    assert!(low.measured((1000.0, 4_000.0), &loaded));
    assert!(low.collapsed.is_empty());
    // The strip's size is already known from the previous run.
    low.measured((1000.0, 120.0), &loaded);
    low.opened(&loaded);
    assert_eq!(*low.collapsed, peers(&loaded));
}

#[test]
fn collapsed_peers_get_gaps_if_there_is_spare_height() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened_in(&loaded, 10.0);
    // The gaps below the collapsed peers.
    let gaps = |state: &State| -> Vec<f64> {
        let pairs = state.layout.rows().windows(2);
        let folded = pairs.filter(|pair| matches!(pair[0].of, RowOf::Group(group) if state.collapsed.contains(&group)));
        folded.map(|pair| pair[1].top - pair[0].top - f64::from(pair[0].height)).collect()
    };
    assert!(gaps(&state).iter().all(|gap| *gap == 0.0), "there is no room: {:?}", gaps(&state));
    let height = state.layout.height() as f32;
    assert!(state.measured((1000.0, height + 20.0), &loaded), "the rows moved");
    assert!(gaps(&state).iter().all(|gap| (1.0..20.0).contains(gap)), "they share it: {:?}", gaps(&state));
    assert!(state.layout.height() <= f64::from(height) + 20.0, "all rows still fit");
    assert!(state.measured((1000.0, 4_000.0), &loaded));
    assert!(gaps(&state).iter().all(|gap| (20.0..=60.0).contains(gap)), "but not far apart: {:?}", gaps(&state));
    assert!(!state.measured((1000.0, 4_000.0), &loaded), "the same size changes nothing");
}

#[test]
fn going_to_an_event_pins_only_its_lane() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened_in(&loaded, 160.0);
    let headings = state.layout.rows().len();
    for event in 0..loaded.run.trace().len() as u32 {
        run(&mut state, &loaded, &[visit(&loaded, event)]);
        let Some(lane) = loaded.scene.lane_of(loaded.run.trace(), EventId(event)) else { continue };
        let row = state.layout.row_of_lane(lane).expect("every lane has a row");
        assert_eq!(state.layout.lane_on(row.of), Some(lane), "event {event}");
        assert!(state.layout.rows().len() <= headings + 1 && state.layout.height() <= 160.0, "event {event}");
    }
}

#[test]
fn manual_collapsing_and_expanding_persists() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened_low(&loaded);
    let last = *peers(&loaded).last().expect("there are peers");
    run(&mut state, &loaded, &[Command::ToggleGroup(last)]);
    assert!(!state.collapsed.contains(&last));
    for _ in 0..3 {
        run(&mut state, &loaded, &[Command::NextFinding]);
        assert!(!state.collapsed.contains(&last), "it stays unfolded");
    }
    run(&mut state, &loaded, &[Command::ToggleGroup(last)]);
    for event in 0..loaded.run.trace().len() as u32 {
        run(&mut state, &loaded, &[Command::Select(EventId(event))]);
        assert!(state.collapsed.contains(&last), "it stays folded");
    }
    for _ in 0..40 {
        run(&mut state, &loaded, &[Command::Back]);
        assert!(state.collapsed.contains(&last), "going back does not expand it");
    }
    // Toggling all groups overrides the manual choices.
    run(&mut state, &loaded, &[Command::ToggleAllGroups]);
    if !state.collapsed.is_empty() {
        run(&mut state, &loaded, &[Command::ToggleAllGroups]);
    }
    assert!(state.collapsed.is_empty());
    run(&mut state, &loaded, &[Command::ToggleAllGroups]);
    assert_eq!(*state.collapsed, peers(&loaded));
}

#[test]
fn reload_keeps_the_same_peers_collapsed_when_indexes_shift() {
    let run_of = |peers: &[u32]| {
        let line =
            |peer: &u32| format!("{{\"ts\":1,\"peer\":{peer},\"kind\":\"role\",\"role\":\"follower\",\"term\":1}}\n");
        loaded(&peers.iter().map(line).collect::<String>())
    };
    let (before, after, less) = (run_of(&[3, 5, 7]), run_of(&[1, 3, 5, 7]), run_of(&[5, 9]));
    let place = |loaded: &Loaded, name: &str| loaded.scene.groups.iter().position(|group| group.label == name);
    let five = |loaded: &Loaded| BTreeSet::from([place(loaded, "peer 5").expect("it is there")]);
    let mut state = opened(&before);
    run(&mut state, &before, &[Command::ToggleGroup(place(&before, "peer 5").expect("it is there"))]);
    state.reopened(&before, &after);
    assert_eq!(*state.collapsed, five(&after));
    // A manual choice survives changes to all other groups.
    run(&mut state, &after, &[Command::ToggleGroup(0), Command::ToggleGroup(0)]);
    state.reopened(&after, &less);
    assert_eq!(*state.collapsed, five(&less));
}

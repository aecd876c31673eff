//! Tests hiding, filtering and reordering lanes, and that a hidden lane reappears when the user navigates to it.

use super::*;

/// The names of the rows from top to bottom. A lane's name is prefixed with its group's.
fn rows(state: &State, loaded: &Loaded) -> Vec<String> {
    let name = |row: &crate::render::layout::RowPlace| match row.of {
        RowOf::Group(group) => loaded.scene.groups[group].label.clone(),
        RowOf::Lane(lane) => {
            let group = loaded.scene.group_of(lane).expect("every lane is in a group");
            format!("{}/{}", loaded.scene.groups[group].label, loaded.scene.lanes[lane].label)
        }
    };
    state.layout.rows().iter().map(name).collect()
}

/// The names in `all` for which `is` returns true.
fn only(all: &[String], is: impl Fn(&str) -> bool) -> Vec<String> {
    all.iter().filter(|name| is(name)).cloned().collect()
}

fn group(loaded: &Loaded, name: &str) -> usize {
    loaded.scene.groups.iter().position(|group| group.label == name).expect("it is there")
}

fn headings(state: &State, loaded: &Loaded) -> Vec<String> {
    only(&rows(state, loaded), |name| !name.contains('/'))
}

#[test]
fn hiding_works_on_groups_and_on_all_others() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    let all = rows(&state, &loaded);
    let one = RowOf::Group(group(&loaded, "peer 1"));
    run(&mut state, &loaded, &[Command::Hide(one)]);
    assert_eq!(rows(&state, &loaded), only(&all, |name| !name.starts_with("peer 1")));
    run(&mut state, &loaded, &[Command::Back, Command::HideOthers(one)]);
    assert_eq!(rows(&state, &loaded), only(&all, |name| name.starts_with("peer 1")));
}

#[test]
fn filter_keeps_matching_lanes_and_expands_their_peers() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened_low(&loaded);
    let folded = state.collapsed.clone();
    let typed = ["r", "ra", "raf", "raft"].map(|text| Command::FilterLanes(text.into()));
    run(&mut state, &loaded, &typed);
    assert_eq!(rows(&state, &loaded), ["peer 0", "peer 0/raft"]);
    run(&mut state, &loaded, &[Command::Back]);
    assert_eq!((&*state.arranged.text, &state.collapsed), ("", &folded), "a word is one step, not four");
    run(&mut state, &loaded, &[Command::Forward, Command::FilterLanes(String::new())]);
    assert_eq!(state.layout.hidden(), 0);
    assert_eq!(state.collapsed, folded);
    run(&mut state, &loaded, &[Command::Back]);
    assert_eq!(&*state.arranged.text, "raft", "clearing the filter can be undone");
    run(&mut state, &loaded, &[Command::FilterLanes("nothing is called so".into())]);
    assert_eq!((rows(&state, &loaded).len(), state.layout.hidden()), (0, loaded.scene.lanes.len()));
}

#[test]
fn navigating_to_a_hidden_lane_shows_it() {
    let loaded = loaded(TWO_LEADERS);
    let trace = loaded.run.trace();
    for event in (0..trace.len() as u32).map(EventId) {
        let Some(lane) = loaded.scene.lane_of(trace, event) else { continue };
        let mut state = opened(&loaded);
        let hidden = [Command::FilterLanes("no lane".into()), Command::Hide(RowOf::Lane(lane))];
        run(&mut state, &loaded, &hidden);
        run(&mut state, &loaded, &[visit(&loaded, event.0)]);
        assert_eq!(
            state.layout.row_of_lane(lane).and_then(|row| state.layout.lane_on(row.of)),
            Some(lane),
            "{event:?}"
        );
        assert_eq!(state.layout.hidden(), loaded.scene.lanes.len() - 1, "the others stay hidden");
    }
    let mut state = opened(&loaded);
    let all = rows(&state, &loaded);
    run(&mut state, &loaded, &[Command::Hide(RowOf::Group(0)), Command::Hide(RowOf::Group(2)), Command::NextFinding]);
    let finding = state.finding.expect("one is selected");
    for lane in super::super::selection::lanes_of_witnesses(&loaded, finding) {
        assert!(state.layout.row_of_lane(lane).is_some(), "a finding brings back its witnesses");
    }
    run(&mut state, &loaded, &[Command::ShowAllLanes]);
    assert_eq!(rows(&state, &loaded), all, "all lanes are shown, however they were hidden");
}

#[test]
fn groups_move_past_visible_groups() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    let before = headings(&state, &loaded);
    let (first, second, third) = (before[0].clone(), before[1].clone(), before[2].clone());
    run(&mut state, &loaded, &[Command::Hide(RowOf::Group(group(&loaded, &second)))]);
    let moved = group(&loaded, &first);
    run(&mut state, &loaded, &[Command::MoveGroup { group: moved, down: true }]);
    assert_eq!(headings(&state, &loaded)[..2], [third.clone(), first.clone()], "the hidden group is skipped");
    run(&mut state, &loaded, &[Command::MoveGroup { group: moved, down: false }, Command::ShowAllLanes]);
    assert_eq!(only(&headings(&state, &loaded), |name| name != second)[..2], [first.clone(), third]);
    run(&mut state, &loaded, &[Command::PutGroup { group: moved, before: None }]);
    assert_eq!(headings(&state, &loaded).last(), Some(&first));
    run(&mut state, &loaded, &[Command::Back]);
    assert_ne!(headings(&state, &loaded).last(), Some(&first));
}

#[test]
fn visible_row_stays_in_place_when_others_are_hidden() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened_in(&loaded, 60.0);
    run(&mut state, &loaded, &[Command::ToggleAllGroups, Command::ScrollBy(120.0)]);
    let seen = *state.layout.visible(state.scroll, state.scroll + 60.0).last().expect("there are rows");
    let above = state.layout.rows()[1];
    assert!(above.top + f64::from(above.height) < state.scroll);
    let place = |state: &State| state.layout.place_of(seen.of).map(|row| row.top - state.scroll);
    let before = place(&state);
    run(&mut state, &loaded, &[Command::Hide(above.of)]);
    assert_eq!(place(&state), before);
}

#[test]
fn reload_keeps_hidden_lanes_and_group_order() {
    let run_of = |peers: &[u32]| {
        let line = |peer: &u32| {
            format!(
                "{{\"ts\":2,\"peer\":{peer},\"task\":{peer},\"kind\":\"role\",\"role\":\"follower\",\"term\":1}}\n\
                 {{\"ts\":2,\"peer\":{peer},\"task\":{peer},\"kind\":\"log\",\"msg\":\"x\"}}\n"
            )
        };
        loaded(&peers.iter().map(line).collect::<String>())
    };
    let (before, after) = (run_of(&[3, 5, 7]), run_of(&[1, 3, 5, 7]));
    let mut state = opened(&before);
    let role = RowOf::Lane(before.scene.groups[group(&before, "peer 5")].lanes.start);
    let commands = [
        Command::Hide(RowOf::Group(group(&before, "peer 3"))),
        Command::Hide(role),
        Command::PutGroup { group: group(&before, "peer 7"), before: Some(0) },
    ];
    run(&mut state, &before, &commands);
    let was = rows(&state, &before);
    state.reopened(&before, &after);
    assert_eq!(headings(&state, &after), ["peer 1", "peer 7", "peer 5"], "the new peer is visible");
    assert_eq!(only(&rows(&state, &after), |name| !name.starts_with("peer 1")), was);
    run(&mut state, &after, &[Command::ShowAllLanes, Command::FilterLanes("peer 5".into())]);
    state.reopened(&after, &before);
    assert_eq!((headings(&state, &before), &*state.arranged.text), (vec!["peer 5".to_owned()], "peer 5"));
}

#[test]
fn marked_range_is_zoomed_to_if_chosen_last_and_is_cleared_first() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    run(&mut state, &loaded, &[Command::Select(EventId(3))]);
    let marked = [30_000, 40_000, 50_000].map(|end| Command::Measure(Some(Span::new(20_000, end))));
    run(&mut state, &loaded, &marked);
    let range = Span::new(20_000, 50_000);
    assert_eq!((state.range, state.event), (Some(range), Some(EventId(3))));
    run(&mut state, &loaded, &[Command::FitSelection]);
    assert!(state.view.contains(20_000) && state.view.contains(50_000) && state.view.length() < 35_000);
    run(&mut state, &loaded, &[Command::ClearSelection]);
    assert_eq!((state.range, state.event), (None, Some(EventId(3))));
    run(&mut state, &loaded, &[Command::Back]);
    assert_eq!(state.range, Some(range));
    run(&mut state, &loaded, &[Command::Back, Command::Back]);
    assert_eq!((state.range, state.event), (None, Some(EventId(3))), "all of a drag is one step");
    run(&mut state, &loaded, &[Command::Forward, Command::Select(EventId(13)), Command::FitSelection]);
    assert!(!state.view.contains(20_000), "the event was chosen last");
}

#[test]
fn visited_lane_stays_visible_after_a_reload() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    run(&mut state, &loaded, &[Command::FilterLanes("raft".into()), visit(&loaded, 8)]);
    let seen = rows(&state, &loaded);
    assert!(seen.iter().any(|name| name.starts_with("peer 1")), "{seen:?}");
    state.reopened(&loaded, &loaded);
    assert_eq!(rows(&state, &loaded), seen);
}

//! Tests that the highlighted events and the choice of statistics survive a reload of the trace.

use super::*;
use crate::analysis::found::Found;
use crate::analysis::statistics::Counted;

#[test]
fn highlights_and_statistics_filter_survive_a_reload() {
    let run_of = |peers: &[u32]| {
        let line = |peer: &u32| format!("{{\"ts\":{peer},\"peer\":{peer},\"kind\":\"log\",\"msg\":\"x\"}}\n");
        loaded(&peers.iter().map(line).collect::<String>())
    };
    let (before, after, without) = (run_of(&[3, 5, 7]), run_of(&[1, 3, 5, 7]), run_of(&[3, 7]));
    let five = |loaded: &Loaded| loaded.scene.groups.iter().find(|group| group.label == "peer 5")?.peer;
    let mut state = opened(&before);
    let counted = Counted { peer: five(&before), term: Some(3), is_visible: true };
    run(&mut state, &before, &[Command::Count(counted), Command::ShowFound(Found::new(vec![EventId(1)]))]);
    state.reopened(&before, &after);
    assert_eq!(state.counted, Counted { peer: five(&after), ..counted });
    assert!(state.found.len() == 1 && state.found.has(EventId(2)), "the event has a new index");
    state.reopened(&after, &without);
    assert_eq!((state.counted.peer, state.found.len()), (None, 0));
}

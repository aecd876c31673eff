//! Tests the lanes that summarize a run: who leads, the tester's steps and the network, and a peer's strips.

use super::*;
use crate::data::lane::Place;
use crate::data::words::block_labels;

/// Writes a trace of the test `t`, with an event every millisecond. A line is `PEER TERM ROLE`, `FAULT PEER,PEER` or
/// the fields of any event.
fn trace(lines: &[&str]) -> Trace {
    let line = |(at, line): (usize, &&str)| {
        let fields = match line.split(' ').collect::<Vec<_>>()[..] {
            _ if line.starts_with('"') => line.to_string(),
            [peer, term, role] => format!(r#""peer":{peer},"term":{term},"kind":"role","role":"{role}""#),
            [what, peers] => format!(r#""kind":"fault","what":"{what}","peers":[{peers}]"#),
            _ => format!(r#""kind":"fault","what":"{line}""#),
        };
        format!("{{\"ts\":{},\"test\":\"t\",{fields}}}\n", at * 1_000_000)
    };
    trace_from_jsonl(&lines.iter().enumerate().map(line).collect::<String>())
}

/// The first event, the look and the longest label of each block at `place` on the lane with this label.
fn blocks(lines: &[&str], label: &str, place: impl Fn(Place) -> bool) -> Vec<String> {
    let trace = trace(lines);
    let facts = Facts::new(&trace, &[]);
    let scene = Scene::new(&facts);
    let lane = lane(&scene, label).1;
    let tracks = lane.tracks.iter().filter(|track| place(track.place));
    let blocks = tracks.flat_map(|track| (0..track.len()).map(|index| track.block(index)));
    let describe = |block: Block| {
        let label = block_labels(&facts, lane, block).into_iter().next().unwrap_or_default();
        format!("{} {:?} {label}", block.begin.0, block.look).trim().to_owned()
    };
    blocks.map(describe).collect()
}

/// The lane of the leaders after peer 0 of three was elected at event 2.
fn leaders(later: &[&str]) -> Vec<String> {
    let lines =
        [&["1 1 follower", "2 1 follower", "0 1 leader"], later, &[r#""kind":"test.end","verdict":"pass""#]].concat();
    let all = blocks(&lines, "leader", |_| true);
    assert_eq!(all[..2], ["0 NoLeader no leader for 2 ms", "2 Leader peer 0 · term 1"]);
    all[2..].to_vec()
}

#[test]
fn a_leader_counts_only_while_it_reaches_a_majority() {
    let interrupted =
        |at: u32| [format!("{at} NoLeader no leader for 1 ms"), format!("{} Leader peer 0 · term 1", at + 1)];
    assert_eq!(leaders(&["disconnect 0", "connect 0"]), interrupted(3));
    assert_eq!(leaders(&["disconnect 1", "crash 2", "connect 1"]), interrupted(4));
    assert_eq!(leaders(&["partition 0", "heal"]), interrupted(3));
    assert!(leaders(&["partition 1", "heal", "partition 0,2"]).is_empty(), "it is on the larger side of both");
}

#[test]
fn a_deposed_leader_does_not_lead_again_by_reconnecting() {
    let later = ["disconnect 0", "2 2 follower", "1 2 leader", "disconnect 1", "connect 0"];
    let expected = ["3 NoLeader no leader for 2 ms", "5 Leader peer 1 · term 2", "6 NoLeader no leader for 2 ms"];
    assert_eq!(leaders(&later), expected);
}

#[test]
fn any_event_of_a_later_term_ends_a_lead_and_two_leaders_are_a_failure() {
    assert_eq!(leaders(&[r#""peer":0,"term":2,"kind":"log","msg":"""#]), ["3 NoLeader no leader for 1 ms"]);
    assert_eq!(leaders(&["1 1 leader"]), ["3 TwoLeaders peer 0 and peer 1 · term 1"]);
}

#[test]
fn a_voter_that_records_no_role_may_be_the_leader() {
    let lines = [r#""peer":0,"kind":"peer.start","members":[0,1,2]"#, "0 1 candidate", "1 1 follower"];
    assert_eq!(blocks(&lines, "leader", |_| true), ["1 NoLeader no known leader for 1 ms"]);
}

#[test]
fn the_network_has_one_state_at_a_time() {
    let lines = ["drop", "disconnect 1", "disconnect 3", "crash 2", "connect 1", "heal", "restart 2", "reorder"];
    let expected = [
        "0 Unreliable drops messages",
        "1 Fault peer 1 disconnected · drops messages",
        "2 Fault peers 1, 3 disconnected · drops messages",
        "3 Down peers 1, 3 disconnected · peer 2 down · drops messages",
        "4 Down peer 3 disconnected · peer 2 down · drops messages",
        "5 Down peer 2 down",
        "7 Unreliable reorders messages",
    ];
    assert_eq!(blocks(&lines, "test t", |place| place == Place::Strip(0)), expected);
}

#[test]
fn the_steps_of_one_change_of_the_network_leave_no_states_between_them() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1,"test":"t","kind":"fault","what":"partition","peers":[2,3]}
        {"ts":5,"test":"t","kind":"fault","what":"connect","peers":[2]}
        {"ts":5,"test":"t","kind":"fault","what":"partition","peers":[3,4]}
        {"ts":9,"test":"t","kind":"fault","what":"heal"}
        "#,
    );
    let scene = Scene::new(&Facts::new(&trace, &[]));
    let network = lane(&scene, "test t").1.tracks.iter().find(|track| track.place == Place::Strip(0));
    let network = network.expect("there are faults");
    let begins = Vec::from_iter((0..network.len()).map(|index| network.block(index).begin.0));
    assert_eq!(begins, [0, 2]);
}

#[test]
fn the_step_that_never_returns_is_the_one_that_failed() {
    let lines = [
        r#""kind":"test.begin","name":"t""#,
        r#""kind":"span.enter","topic":"tester","span":1,"name":"one","call":"one(7, 3, true)""#,
        r#""kind":"span.exit","topic":"tester","span":1"#,
        r#""kind":"span.enter","topic":"tester","span":2,"name":"one","call":"one(8, 3, true)""#,
        r#""kind":"test.end","verdict":"fail""#,
    ];
    let expected = ["0 Phase t", "1 Step one(7, 3, true)", "3 Failed one(8, 3, true) · failed"];
    assert_eq!(blocks(&lines, "test t", |place| place == Place::Main), expected);
}

#[test]
fn the_strips_have_each_message_and_name_who_holds_and_who_waits() {
    let lines = [
        r#""peer":0,"task":"ticker","kind":"lock.acquire","lock":"mu""#,
        r#""peer":0,"task":"handler","kind":"lock.wait","lock":"mu""#,
        r#""peer":0,"task":"ticker","kind":"msg.send","msg":1,"to":1"#,
        r#""peer":0,"task":"ticker","kind":"msg.send","msg":2,"to":1"#,
        r#""peer":1,"kind":"msg.recv","msg":1"#,
        r#""kind":"msg.drop","msg":2"#,
        r#""peer":0,"task":"ticker","kind":"lock.release","lock":"mu""#,
        r#""peer":0,"task":"handler","kind":"lock.acquire","lock":"mu""#,
    ];
    let expected = ["7 Held handler holds mu", "0 HeldContended ticker holds mu · handler waits", "2 Sent", "3 Lost"];
    assert_eq!(blocks(&lines, "summary", Place::is_summary), expected);
}

#[test]
fn instances_of_a_lock_share_a_lane_unless_they_are_in_use_at_once() {
    let event =
        |kind: &str, lock: u32| format!(r#""peer":0,"task":{lock},"kind":"lock.{kind}","lock":{lock},"name":"mu""#);
    let mut lines = Vec::from_iter((1..=4).map(|lock| event("new", lock)));
    lines.extend([1, 2, 1].into_iter().flat_map(|lock| [event("acquire", lock), event("release", lock)]));
    lines.extend([event("acquire", 3), event("acquire", 4)]);
    let trace = trace(&Vec::from_iter(lines.iter().map(String::as_str)));
    let scene = Scene::new(&Facts::new(&trace, &[]));
    let labels = trace.locks().ids().map(|lock| &*scene.lanes[scene.lane_of_lock(lock).expect("it was held")].label);
    assert_eq!(Vec::from_iter(labels), ["mu ×3", "mu ×3", "mu ×3", "mu (4)"]);
}

#[test]
fn a_hold_names_the_task_that_began_to_wait_first() {
    let lines = [
        r#""peer":0,"task":"late","kind":"task.begin""#,
        r#""peer":0,"task":"holder","kind":"lock.acquire","lock":"mu""#,
        r#""peer":0,"task":"early","kind":"lock.wait","lock":"mu""#,
        r#""peer":0,"task":"late","kind":"lock.wait","lock":"mu""#,
    ];
    assert_eq!(
        blocks(&lines, "summary", Place::is_summary),
        ["1 HeldContended holder holds mu · early and 1 more wait"]
    );
}

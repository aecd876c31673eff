//! Tests that a process which has ended is down in `export`, `state`, `stuck` and `stats`.

use super::common::{Folder, peerscope};

fn process(meta: &str, events: &str) -> String {
    format!("{{\"peerscope\":1,\"unit\":\"ms\",\"meta\":{{\"run\":\"r\"{meta}}}}}\n{}\n", events.trim())
}

/// The leader holds a lock, for which another of its tasks waits.
const LEADER: &str = r#"
{"ts":0,"peer":1,"task":1,"kind":"peer.start","members":[1,2],"how":"fresh"}
{"ts":100,"peer":1,"task":1,"term":1,"kind":"role","role":"leader"}
{"ts":800,"peer":1,"task":2,"term":1,"kind":"lock.acquire","lock":"b","seq":1}
{"ts":900,"peer":1,"task":1,"term":1,"kind":"lock.acquire","lock":"a","seq":1}
{"ts":950,"peer":1,"task":2,"term":1,"kind":"lock.wait","lock":"a"}"#;
const CLOSES_CYCLE: &str = r#"{"ts":960,"peer":1,"task":1,"term":1,"kind":"lock.wait","lock":"b"}"#;
const FOLLOWER: &str = r#"
{"ts":0,"peer":2,"kind":"peer.start","members":[1,2],"how":"fresh"}
{"ts":0,"peer":2,"term":1,"kind":"role","role":"follower"}
{"ts":1300,"peer":2,"term":2,"kind":"role","role":"leader"}
{"ts":9000,"kind":"process.end","how":"exit 0"}"#;

/// Runs a command on a run whose leader was last seen after one second.
fn on_killed_leader(leader: &str, args: &[&str]) -> (i32, String) {
    let folder = Folder::new();
    let leader = folder.file("a.jsonl", process(r#","census_at":1000000000,"census_untracked":1"#, leader));
    let follower = folder.file("b.jsonl", process("", FOLLOWER));
    let run = peerscope(&[args, &[&leader, &follower]].concat());
    (run.status, run.out)
}

#[test]
fn roles_holds_and_waits_end_when_the_process_was_last_seen() {
    let table = |name| {
        on_killed_leader(LEADER, &["export", "--merge", "--table", name, "--columns", "peer,duration_ns,cut_by"]).1
    };
    let rows = |name| table(name).lines().skip(1).map(str::to_owned).collect::<Vec<_>>();
    assert_eq!(rows("roles"), ["2,1300000000,", "1,900000000,last-seen", "2,,"]);
    assert_eq!(rows("holds"), ["1,200000000,last-seen", "1,100000000,last-seen"]);
    assert_eq!(rows("waits"), ["1,50000000,last-seen"]);
    let (_, states) =
        on_killed_leader(LEADER, &["export", "--merge", "--table", "states", "--columns", "peer,kind,role,running"]);
    assert!(states.ends_with("1,role,leader,true\n1,down,,false\n2,role,leader,true\n"), "{states}");
}

#[test]
fn state_shows_the_peer_as_down_only_after_that_time() {
    let (_, alive) = on_killed_leader(LEADER, &["state", "--at", "time:990ms"]);
    assert!(alive.contains("1     leader") && !alive.contains("down"), "{alive}");
    for args in [&["state", "--at", "time:1100ms"][..], &["state"]] {
        let (_, down) = on_killed_leader(LEADER, args);
        assert!(down.contains("peer 1 is down: its process was last seen at 1000.000 ms"), "{down}");
        assert!(!down.contains("1     leader"), "{down}");
    }
}

#[test]
fn the_tasks_of_an_ended_process_are_not_stuck() {
    let (status, report) = on_killed_leader(LEADER, &["stuck"]);
    assert!(status == 0 && report.starts_with("0 tasks wait"), "{report}");
    assert!(report.contains("(peer 1) was last seen at 1000.000 ms; `--at event:6` shows its 2 tasks"), "{report}");
    let (status, earlier) = on_killed_leader(LEADER, &["stuck", "--at", "event:6"]);
    assert!(status == 1 && earlier.starts_with("1 task waits"), "{earlier}");
}

#[test]
fn a_kill_does_not_hide_a_deadlock() {
    let deadlocked = format!("{LEADER}\n{CLOSES_CYCLE}");
    let (status, report) = on_killed_leader(&deadlocked, &["stuck"]);
    assert!(status == 1 && report.contains("cycle: 2 tasks"), "{report}");
    assert!(report.contains("its tasks are listed above"), "{report}");
    assert!(on_killed_leader(&deadlocked, &["check"]).1.contains("deadlock-cycle"));
}

#[test]
fn stats_gives_the_time_without_a_leader() {
    let (_, stats) = on_killed_leader(LEADER, &["stats"]);
    let expected = "Time without a leader: at most 400 ms of 9 s
  100 ms from 0.000 ms, before any peer leads
  at most 300 ms from 1000.000 ms, when the process of leader 1 was last seen
";
    assert!(stats.contains(expected), "{stats}");
    let lossy = format!("{LEADER}\n{}", r#"{"ts":970,"kind":"lost","events":5}"#);
    assert!(
        on_killed_leader(&lossy, &["stats"]).1.contains("Time without a leader: unknown, because events are missing")
    );
    let alone = peerscope(&["stats", &Folder::new().file("b.jsonl", process("", FOLLOWER))]).out;
    assert!(alone.contains("unknown, because peer 1 is not in the trace"), "{alone}");
}

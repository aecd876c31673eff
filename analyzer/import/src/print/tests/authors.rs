//! Tests which peer and term a line is given.

use std::path::PathBuf;

use serde_json::{Value, json};

use super::{FORMAT, columns, import, import_with, rule};
use crate::test_support::import_from;
use crate::{Origin, detect_bare_log};

/// The `field` of each log line of `text`, which is the first file of `paths`.
fn of_lines(paths: &str, text: &str, field: &str) -> Value {
    let paths: Vec<PathBuf> = paths.split(' ').map(PathBuf::from).collect();
    let events = import_from(&FORMAT, text, Origin::new(&paths[0], &paths), &[]).0.into_iter();
    events.filter(|event| event["kind"] == "log").map(|event| event[field].clone()).collect()
}

fn peers(text: &str) -> Value {
    of_lines("out.log", text, "peer")
}

#[test]
fn a_line_that_only_mentions_a_peer_has_none() {
    for line in [
        "retrying sending entries to S1",
        "command 101 for server 1",
        "disconnect server 1",
        "[from S1] ok",
        "-> S1 append",
        "[Client 3] server 1 is not the leader",
        "raft_test.go:12: server 1 has not applied",
        "10:00:00 config.go:7: server 1 is down",
        "leader -1 is unknown",
        "连接 node 1",
    ] {
        assert_eq!(peers(line), json!([null]), "{line}");
    }
    for line in [
        "[AppendEntries] [Term 3] Server 1 <- 2",
        "INFO:root:Node 1 starts",
        "raft.go:12: {Node 1}'s state",
        "Raft server 1 created",
        "voting for server 2, me=1",
    ] {
        assert_eq!(peers(line), json!([1]), "{line}");
    }
}

#[test]
fn a_line_must_follow_the_convention_of_its_file() {
    let usual = "Node 0 a\nNode 1 a\nNode 0 b\nNode 1 b\n";
    assert_eq!(peers(&format!("{usual}peer 2 is down\n3 passed the test")), json!([0, 1, 0, 1, null, null]));
    assert_eq!(peers("[0] a\n[1] a\n[1] leader 0 is alive"), json!([0, 1, 1]));
    assert_eq!(peers("[7] S0 a\n[7] S1 a"), json!([0, 1]));
    assert_eq!(peers("Node 8001 a\nNode 8002 a"), json!([8001, 8002]));
    assert_eq!(peers("a\nb\nc\nd\ne\nnode 2 has joined"), json!([null, null, null, null, null, null]));
    assert_eq!(peers("raft-1  | node 2 has joined\nraft-2  | up"), json!(["raft-1", "raft-2"]));
    assert_eq!(of_lines("out.log", "G100 S1 a\nG101 S1 a\nS1 sends to group 7", "cluster"), json!([100, 101, null]));
}

#[test]
fn a_leading_number_may_follow_topics_or_its_group() {
    let tagged = "[Vote]\t0 votes for 1\n[Log] [Apply] 1 applies 7\n[Client] 5 retries\n[Get]\tck 5 to server 1";
    assert_eq!(peers(tagged), json!([0, 1, null, null]));
    let groups = "[100 1] pulls from 101\n[101-2] replies\n[client] sends to server-100-2";
    assert_eq!(peers(groups), json!([1, 2, null]));
    assert_eq!(of_lines("out.log", groups, "cluster"), json!([100, 101, null]));
}

#[test]
fn a_key_that_is_only_for_display_makes_no_role() {
    for key in ["server", "replica", "id"] {
        let line = |peer: u64| format!("level=INFO msg=heartbeat {key}={peer} state=leader term=3\n");
        let (events, _) = import(&FORMAT, &(line(2) + &line(3)));
        assert_eq!(columns(&events, &["kind", "peer"]), json!([["log", 2], ["log", 3]]), "{key}");
    }
}

#[test]
fn a_field_is_the_peer_only_if_it_is_not_the_remote_one() {
    let peers = |lines: &[&str]| peers(&lines.iter().map(|it| format!("level=INFO msg=m {it}\n")).collect::<String>());
    assert_eq!(peers(&["peer=1", "peer=2"]), json!([1, 2]));
    assert_eq!(peers(&["nodeID=1 peer=2", "peer=3"]), json!([1, null]));
    assert_eq!(peers(&["id=1", "id=1 peer=2", "id=2"]), json!([1, 1, 2]));
    assert_eq!(peers(&["", "", "peer=2", "node=3"]), json!([null, null, null, null]));
    assert_eq!(peers(&["node=1 node=2"]), json!([1]));
    // This is the state of node 1, not a second leader.
    assert_eq!(peers(&["node=1 peer=2", "peer=3 state=leader term=2"]), json!([1, null]));
}

#[test]
fn the_file_of_a_node_is_its_peer() {
    let log = "listening\nnode 2 has joined\nlevel=INFO msg=sent peer=3 state=leader term=2";
    assert_eq!(of_lines("node1.log", log, "peer"), json!([1, 1, 1]));
    assert_eq!(of_lines("alpha.log beta.log", "listening\nnode 2 has joined", "peer"), json!(["alpha", "alpha"]));
    assert_eq!(of_lines("node1.log", "up\nlevel=INFO msg=a node=n1", "peer"), json!(["n1", "n1"]));
    let rarely_named = "level=INFO msg=a\nlevel=INFO msg=b\nlevel=INFO msg=c node=node1";
    assert_eq!(of_lines("node1.log", rarely_named, "peer"), json!(["node1", "node1", "node1"]));
}

#[test]
fn a_file_with_several_authors_is_no_peer() {
    assert_eq!(of_lines("good.log bad.log", "S0 a\nS1 a", "peer"), json!([0, 1]));
    assert_eq!(of_lines("server1.log", "=== RUN   TestA\nS0 a", "peer"), json!([0]));
    assert_eq!(of_lines("server1.log", "level=INFO msg=a me=2\nlevel=INFO msg=a me=3", "peer"), json!([2, 3]));
}

#[test]
fn a_rule_corrects_a_guess() {
    let rules = [rule(json!({"pattern": r"at (?<peer>\d+)$", "kind": "log"})).unwrap()];
    let (events, summary) = import_with(&FORMAT, "S1 is heard at 2", &rules);
    assert_eq!(columns(&events, &["peer", "msg"]), json!([[2, "S1 is heard at 2"]]));
    assert!(!summary.notes.concat().contains("guessed"), "{summary:?}");
}

#[test]
fn a_peer_keeps_its_term_until_a_line_or_a_test_changes_it() {
    let log = "=== RUN   A\nS0 leads T1\nS1 a\nS0 a\nS0 has [{Term:7 X:1}], last term 7\nS0 term 1 -> 2\nS0 b\n=== RUN   B\nS0 c";
    assert_eq!(of_lines("out.log", log, "guessed_term"), json!([1, null, 1, 1, 2, 2, null]));
}

#[test]
fn no_part_of_a_timestamp_is_a_term() {
    for time in ["2026-01-01T16:25:05Z", "2026-01-01T16:25", "20260101T162505Z", "T16:25:05", "t=1767225600", "t=1.5"] {
        assert_eq!(
            import(&FORMAT, &format!("the lease of this node ends at {time}")).0[0]["guessed_term"],
            Value::Null,
            "{time}"
        );
    }
}

#[test]
fn no_part_of_a_random_value_is_a_term() {
    let log = "S0 stores nXB9cfkBhS6w79V-D-ZDa6TfU1t8-UKj_OIg2tL2mqTD\nS1 [raft-election-T2]";
    assert_eq!(of_lines("out.log", log, "guessed_term"), json!([null, 2]));
}

#[test]
fn text_without_a_prefix_is_a_log_if_it_names_its_peers() {
    let is_log = |text: &str, name: &str| detect_bare_log(text.as_bytes(), &Origin::new(name.as_ref(), &[])).is_some();
    assert!(is_log("[Node 1] up\n[Node 2] up\n", "out.txt") && is_log("up\n", "node1.log"));
    assert!(!is_log("up\n", "notes.txt") && !is_log("{\"ts\":1,\"ki", "node1.jsonl"));
}

#[test]
fn the_peers_that_a_leader_talks_to_are_no_leaders() {
    let beats = "level=INFO msg=beat peer=2 state=leader term=3\nlevel=INFO msg=beat peer=3 state=leader term=3\n";
    assert_eq!(of_lines("alpha.log beta.log", beats, "peer"), json!(["alpha", "alpha"]));
    let (events, summary) = import(&FORMAT, &format!("level=INFO msg=up\n{beats}"));
    assert_eq!(columns(&events, &["kind", "peer"]), json!([["log", null], ["log", null], ["log", null]]));
    assert!(summary.notes[0].contains("may be the other end"), "{summary:?}");
    // These are the documented forms, so both lines are events.
    assert_eq!(peers(beats), json!([]));
    assert_eq!(
        of_lines("alpha.log beta.log", &beats.replace("peer=3", "peer=2").replacen("=3", "=1", 1), "peer"),
        json!([])
    );
}

#[test]
fn a_field_overrules_the_number_of_a_file_only_if_it_is_bound_to_the_logger() {
    let peers = |log: &str| of_lines("node1.log", &log.replace('T', "level=INFO msg=m"), "peer");
    assert_eq!(peers("T\nT node=2"), json!([1, 1]));
    assert_eq!(peers("T node=2\nT node=3"), json!([1, 1]));
    assert_eq!(peers("T node=2\nT node=2"), json!([2, 2]));
    // The last line of each is an event.
    assert_eq!(peers("T node=2\nT node=1 role=leader term=1"), json!([1]));
    assert_eq!(peers("T\nT peer=1 role=leader term=1"), json!([1]));
}

#[test]
fn data_and_inner_spans_name_no_author() {
    assert_eq!(peers(r#"[akka://Broadcast/user/node1] {"node0" : 2, "node1" : 1} Received"#), json!([1]));
    assert_eq!(peers(r#"[main] {"node0": 2} Received"#), json!([null]));
    assert_eq!(peers("INFO node{id=1}:rpc{id=2}: t: hi"), json!([1]));
    assert_eq!(peers("level=INFO msg=created id=501\nlevel=INFO msg=created id=502"), json!([null, null]));
    assert_eq!(peers("level=INFO msg=up id=501\nlevel=INFO msg=down id=501"), json!([501, 501]));
}

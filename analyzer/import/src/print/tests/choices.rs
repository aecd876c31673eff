//! Tests the lines that allow two readings: of their time, their term or their peer.

use std::path::PathBuf;

use serde_json::{Value, json};

use super::{FORMAT, columns, import, rule};
use crate::test_support::import_from;
use crate::{Origin, detect};

const MS: u64 = 1_000_000;

fn of_lines(text: &str, names: &[&str]) -> Value {
    columns(&import(detect(text.as_bytes(), &[]).unwrap(), text).0, names)
}

#[test]
fn a_collectors_time_corrects_one_without_a_fraction_or_a_zone() {
    let pods = "[pod/a-0/s] 2026-01-02T10:00:00.100000000Z [2026-01-02T10:00:00Z INFO  raft] first
[pod/a-0/s] 2026-01-02T10:00:00.300000000Z [2026-01-02T10:00:00Z INFO  raft] third
[pod/a-1/s] 2026-01-02T10:00:00.200000000Z [2026-01-02T10:00:00Z INFO  raft] second";
    let zones = "a-1  | 2026-01-02T10:00:00.104000000Z 2026/01/02 18:00:00.100 [INFO] first
a-2  | 2026-01-02T10:00:00.390000000Z 2026/01/02 10:00:00.200 [INFO] second
a-1  | 2026-01-02T10:00:00.301000000Z 2026/01/02 18:00:00.300 [INFO] third";
    for log in [pods, zones] {
        let expected = json!([["first", 0], ["second", 100 * MS], ["third", 200 * MS]]);
        assert_eq!(of_lines(log, &["msg", "ts"]), expected, "{log}");
    }
}

#[test]
fn a_line_that_was_collected_much_later_keeps_its_own_time() {
    let log = "a-1  | 2026-01-02T10:00:00.000000000Z 2026/01/02 10:00:00 [INFO] first
a-2  | 2026-01-02T10:10:00.000000000Z 2026/01/02 10:00:01 [INFO] second";
    assert_eq!(of_lines(log, &["ts"]), json!([[0], [1000 * MS]]));
}

#[test]
fn one_line_in_another_form_does_not_move_the_others() {
    for [first, odd, last] in [
        ["2026/03/02 09:54:01", "2026-03-02T09:54:02-0300", "2026/03/02 09:54:03"],
        ["2026/03/02 12:54:01", "2026-03-02T09:54:02-0300", "2026/03/02 12:54:03"],
        ["2026-03-02T09:54:01+0800", "2026/03/02 09:54:02", "2026-03-02T09:54:03+0800"],
    ] {
        let log = format!("{first} a\n{odd} b\n{last} c");
        assert_eq!(of_lines(&log, &["ts"]), json!([[0], [1000 * MS], [2000 * MS]]), "{log}");
    }
    let unknown_zone = "2026-03-02T01:54:01Z a\n2026/03/02 09:54:02 b\n2026-03-02T01:54:03Z c";
    assert_eq!(of_lines(unknown_zone, &["ts"]), json!([[0], [0], [2000 * MS]]));
}

#[test]
fn time_goes_on_after_a_log_changes_its_form() {
    let log = "2026/03/02 09:00:00 a\n".repeat(3) + "2026-03-02T11:00:00Z b\n2026-03-02T11:00:05Z c";
    assert_eq!(of_lines(&log, &["ts"]), json!([[0], [0], [0], [0], [5000 * MS]]));
}

#[test]
fn a_container_with_a_zone_is_merged_with_those_in_utc() {
    let log = "a-1  | 2026/03/02 01:00:00 first
a-1  | 2026/03/02 01:00:02 third
a-2  | 2026/03/02 09:00:01 +0800 second";
    assert_eq!(of_lines(log, &["msg"]), json!([["first"], ["second"], ["third"]]));
}

#[test]
fn of_two_terms_on_a_line_the_later_term_counts_as_a_guess() {
    for line in [
        r#"2026-01-02T10:00:00.1Z  INFO run: app: won term=1 role="leader" node_id=0 term=0"#,
        "2026/01/02 10:00:00 INFO won node_id=0 term=0 term=1 role=leader",
        "time=2026-01-02T10:00:00.1Z level=INFO msg=won node_id=0 term=0 term=1 role=leader",
        r#"{"level":"info","msg":"won","node_id":0,"term":0,"term":1,"role":"leader"}"#,
    ] {
        assert_eq!(of_lines(line, &["kind", "term", "guessed"]), json!([["role", 1, "term"]]), "{line}");
    }
}

#[test]
fn every_output_of_a_journal_keeps_its_hosts() {
    for line in [
        "Jan 02 11:00:00 WHO raftd[80]: up",
        "2026-01-02T11:00:00+01:00 WHO raftd[80]: up",
        "Fri 2026-01-02 11:00:00 CET WHO raftd[80]: up",
        "Fri 2026-01-02 11:00:00 +08 WHO raftd.service[80]: up",
        "<30>1 2026-01-02T11:00:00.100+01:00 WHO raftd 80 - - up",
        r#"<30>1 2026-01-02T11:00:00Z WHO raftd 80 ID [a@1 b="c \] d"][e] up"#,
        r#"{"__REALTIME_TIMESTAMP":"1767348000100000","_HOSTNAME":"WHO","SYSLOG_IDENTIFIER":"raftd","MESSAGE":"up"}"#,
    ] {
        let log = ["alpha", "beta"].map(|host| line.replace("WHO", host)).join("\n");
        assert_eq!(of_lines(&log, &["peer", "msg"]), json!([["alpha", "up"], ["beta", "up"]]), "{line}");
    }
}

#[test]
fn a_line_that_a_rule_matches_keeps_the_peer_of_its_file() {
    let rules = [rule(json!({"pattern": r"term (?<term>\d+): leading", "kind": "role", "role": "leader"})).unwrap()];
    let paths = ["n1.log", "n2.log"].map(PathBuf::from);
    let events = import_from(&FORMAT, "10:00:03 term 3: leading", Origin::new(&paths[1], &paths), &rules).0;
    assert_eq!(columns(&events, &["kind", "peer", "term"]), json!([["role", 2, 3]]));
}

#[test]
fn a_line_keeps_any_number_of_fields_in_their_order() {
    let fields = Vec::from_iter((0..2_000).rev().map(|number| format!("f{number}={number}"))).join(" ");
    let events = import(&FORMAT, &format!("level=info msg=m {fields}")).0;
    assert_eq!(events[0]["msg"], format!("m {fields}"));
    assert_eq!(events[0]["args"].as_object().unwrap().len(), 2_000);
}

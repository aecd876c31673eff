//! Tests the verdicts of `peerscope` on logs imported from other tools, and on imperfect input such as a misspelled
//! event kind or a damaged record.

use serde_json::json;

use crate::common::{Folder, Run, peerscope};

fn run(command: &str, texts: &[&str]) -> Run {
    let folder = Folder::new();
    let files: Vec<_> = texts.iter().zip(0..).map(|(text, at)| folder.file(&format!("{at}.log"), text)).collect();
    peerscope(&Vec::from_iter(command.split(' ').chain(files.iter().map(String::as_str))))
}

#[test]
fn a_misspelled_kind_withholds_only_findings_that_it_could_explain() {
    for (task, status) in [(1, 0), (2, 1)] {
        let events = [(1, "lock.acquire"), (task, "lock.relase"), (1, "lock.wait")];
        let trace =
            events.map(|(task, kind)| format!("{}\n", json!({"ts": 1, "task": task, "kind": kind, "lock": task})));
        let run = run("check -v", &[&trace.concat()]);
        assert!(run.status == status && run.out.contains("did you mean"), "{}", run.out);
    }
}

#[test]
fn only_leaders_of_the_same_cluster_conflict() {
    for template in [
        "etcdserver: starting member NODE in cluster GROUP\nraft: NODE became leader at term 2\n",
        "[local-member-id=NODE] [cluster-id=GROUP]\nraft: NODE became leader at term 2\n",
        "[connect to PD cluster] [cluster_id=GROUP]\n[became leader at term 2] [raft_id=NODE] [region_id=4]\n",
        "raft: initial configuration: index=1 servers=[{Suffrage:Voter ID:NODE Address:a} {Suffrage:Voter ID:GROUP Address:b}]\n\
         raft: election won: term=2\nraft: entering leader state: leader=\"Node at hNODE:1 [Leader]\"\n",
    ] {
        let log = |node, group| template.replace("NODE", node).replace("GROUP", group);
        for (group, status) in [("77", 1), ("88", 0)] {
            let run = run("check", &[&log("1", "77"), &log("2", group)]);
            assert_eq!((run.status, run.err.contains("separate clusters")), (status, status == 0), "{template}");
        }
    }
}

#[test]
fn test_output_is_complete_only_with_its_summary() {
    let action = |action, test| format!("{}\n", json!({"Action": action, "Package": "lab", "Test": test}));
    for (tests, summary) in [
        ("=== RUN   TestA\n--- PASS: TestA (0.1s)\n", "PASS\nok  \tlab\t0.1s\n"),
        ("=== RUN   TestA\n--- FAIL: TestA (0.1s)\n", "FAIL\tlab\t0.1s\n"),
        ("test a ... ok\n", "test result: ok. 1 passed\n"),
        (&(action("run", "TestA") + &action("pass", "TestA")), &action("pass", "")),
    ] {
        let logs = [tests.to_owned(), [tests, summary].concat(), [tests, summary, tests].concat()];
        assert_eq!(
            logs.map(|log| run("check -v", &[&log]).out.contains("shows no exit")),
            [true, false, true],
            "{tests}"
        );
    }
}

#[test]
fn a_line_prefix_does_not_hide_a_dump() {
    let dump =
        "=== RUN   TestA\nSIGQUIT: quit\n\ngoroutine 7 [chan receive]:\nlab.tick()\n\traft.go:12 +0x2\nFAIL\tlab\t1.0s";
    for prefix in [
        "",
        "2026-01-02T10:00:00.1234567Z ",
        "test\tRun go test\t2026-01-02T10:00:00.1234567Z ",
        "raft-1  | ",
        "raft-1  | 2026-01-02T10:00:00.123456789Z ",
        "Jan 02 10:00:00 host raft[81]: ",
        "2026-01-02T10:00:00+0100 host raft[81]: ",
    ] {
        let log: String = dump.lines().flat_map(|line| [prefix, line, "\n"]).collect();
        let (check, stuck) = (run("check", &[&log]).out, run("stuck", &[&log]).out);
        assert!(
            check.starts_with("1 error") && check.contains("TestA") && check.contains("SIGQUIT"),
            "{prefix}{check}"
        );
        assert!(
            check.contains("cause unknown; run `peerscope stuck`") && !check.contains("at byte 0"),
            "{prefix}{check}"
        );
        assert!(stuck.contains(" raft.go:12"), "{prefix}{stuck}");
    }
}

#[test]
fn a_damaged_tracing_record_is_read_or_reported() {
    let first = r#"{"timestamp":"2026-01-02T10:00:00Z","level":"INFO","fields":{"node":1,"term":2,"role":"leader"}}"#;
    let second = first.replace(":1,", ":3,");
    for (from, to, expected) in [
        ("INFO", "NOTICE", "1 error"),
        ("leader", " Leader ", "1 error"),
        ("leader", "chief", "line 2: invalid `role`"),
        (":3,", ":null,", "line 2: invalid peer or term"),
        (":3,", ":NaN,", "line 2: invalid JSON"),
    ] {
        let out = run("check", &[&format!("{first}\n{}\ntest result: ok.\n", second.replace(from, to))]).out;
        assert!(out.contains(expected) && (expected == "1 error" || out.starts_with("inconclusive")), "{to}: {out}");
    }
    assert!(run("check", &[&format!("[{first},{second}]")]).err.contains("one record per line"));
}

#[test]
fn a_unix_time_is_printed_as_the_time_of_day() {
    let trace = [r#"{"ts":1767348001250,"kind":"log","msg":"hello"}"#];
    assert!(run("info", &trace).out.contains(" in 0.000 ms"));
    let out = run("log", &trace).out;
    assert!(out.contains("10:00:01.250000Z"), "{out}");
}

#[test]
fn each_log_keeps_the_time_of_day_that_it_shows() {
    let east = "2026-01-02T12:00:01+02:00 WARN second\n2026-01-02T11:00:00+02:00 INFO late\n";
    let west = "banner\n2026-01-02T10:00:00.25Z INFO first\n";
    for command in ["log", "log --columns --prints"] {
        let out = run(command, &[east, west]).out;
        let time_of = |text| out.lines().find(|line| line.contains(text)).map(|line| line.split_once(text).unwrap().0);
        for (text, time) in [("first", "10:00:00.250000"), ("second", "12:00:01.000000"), ("late", "11:00:00.000000")] {
            assert!(time_of(text).is_some_and(|start| start.contains(time)), "{out}");
        }
        assert!(time_of("banner").is_some_and(|start| !start.contains(':')), "{out}");
    }
    let out = run("log --format json --where level==warn", &[east, west]).out;
    assert!(out.lines().count() == 1 && out.contains(r#""ts":750000000,"time_of_day":"12:00:01.000000""#), "{out}");
}

#[test]
fn a_file_without_events_gets_no_verdict() {
    let run = run("check", &["{\"peerscope\":1,\"unit\":\"ns\"}\n{\"ts\":1,\"ki"]);
    assert!(run.status == 2 && run.out.starts_with("nothing was checked"), "{}", run.out);
}

#[test]
fn a_line_prefix_does_not_hide_a_rust_log() {
    for record in [
        r#"{"level":"INFO","fields":{"node":NODE,"term":2,"role":"leader","log.file":"raft.rs","log.line":7}}"#,
        "[2026-01-02T10:00:00Z INFO  lab raft.rs:7] elected node=NODE term=2 role=leader",
    ] {
        for prefix in ["", "lab_raft.1.x7@host    | ", "[2026-01-02T10:00:00.123Z] "] {
            let log = ["1", "2"].map(|node| format!("{prefix}{}\n", record.replace("NODE", node))).concat();
            let out = run("check", &[&log]).out;
            assert!(out.contains("two-leaders-in-term at raft.rs:7"), "{log}{out}");
        }
    }
}

#[test]
fn a_daemon_that_its_tester_killed_is_not_truncated() {
    let daemon = r#"{"peerscope":1,"unit":"ns","meta":{"language":"go"}}
        {"ts":2,"test":"A","peer":0,"kind":"peer.start"}"#;
    for (event, is_truncated) in [(r#""peer.stop","how":"killed""#, false), (r#""log","msg":"alive""#, true)] {
        let tester = format!(
            r#"{{"peerscope":1,"unit":"ns","meta":{{"language":"go"}}}}
            {{"ts":1,"test":"A","kind":"test.begin","name":"A"}}
            {{"ts":3,"test":"A","peer":0,"kind":{event}}}
            {{"ts":4,"kind":"process.end","how":"exit 0"}}"#
        );
        for command in ["check -v", "check --format github", "log", "stuck"] {
            let run = run(command, &[&tester, daemon]);
            let text = run.out + &run.err;
            assert_eq!(text.contains("no process.end"), is_truncated, "{command}: {text}");
        }
    }
}

#[test]
fn an_etcd_trace_may_have_numeric_ids() {
    let records = [1, u64::MAX].map(|id| {
        let state = json!({"term": 2, "vote": id, "commit": 0});
        format!("{}\n", json!({"event": {"name": "BecomeLeader", "nid": id, "role": "StateLeader", "state": state}}))
    });
    let out = run("check", &[&records.concat()]).out;
    assert!(out.contains("[two-leaders-in-term/1]"), "{out}");
}

#[test]
fn a_link_after_a_dump_is_not_a_frame() {
    let out =
        run("stuck", &["goroutine 2 [select]:\nruntime.gopark()\n\tproc.go:4 +0x1\n\n[fix](url)\nmain.go:5\n"]).out;
    assert!(out.contains("1 only in the standard library"), "{out}");
}

#[test]
fn a_hash_names_no_peer() {
    let out = run("check", &["[INFO  lab] stored S7Qx+abcdEFGHijk\n[INFO  lab] S1 voted\n"]).out;
    assert!(out.contains(" 1 peer,"), "{out}");
}

#[test]
fn input_without_checkable_events_never_leads_with_no_findings() {
    let history = |op: &str| ["invoke", "ok"].map(|kind| format!("{{:process 0 :type :{kind} {op}}}\n")).concat();
    for text in [
        "goroutine 2 [select]:\nlab.tick()\n\traft.go:4 +0x1\n",
        "{\"ts\":1,\"kind\":\"mine\"}\n{\"ts\":2,\"kind\":\"process.end\",\"how\":\"exit 0\"}\n",
        &history(":f :txn :value [[:r 1 nil]]"),
        &history(":value 1"),
    ] {
        let out = run("check", &[text]).out;
        assert!(out.starts_with("nothing was checked"), "{text}{out}");
    }
    let plain = run("check", &["2026/01/02 10:00:01 server 0 applies entry 7\n"]).out;
    assert!(plain.starts_with("no crash is logged; no other detector can use plain lines"), "{plain}");
    let register = history(":f :write :value 1");
    assert!(run("check", &[&register]).out.starts_with("no findings"));
    assert!(run("check --only double-vote", &[&register]).out.starts_with("nothing was checked"));
}

#[test]
fn lines_before_a_banner_add_no_peers() {
    let out = run("check", &["10:00:00 S0 starts\nTest (3A): election ...\n10:00:01 S0 leads\n"]).out;
    assert!(out.contains(" 1 peer,"), "{out}");
}

#[test]
fn the_files_of_nodes_are_peers_and_one_line_says_so() {
    let folder = Folder::new();
    let one = folder.file("node1.log", "2026/01/01 10:00:00 node 2 has joined\n");
    let two = folder.file("node2.log", "ready\n");
    let run = peerscope(&["log", "--peer", "1", &one, &two]);
    assert!(run.out.contains("node 2 has joined") && !run.out.contains("ready"), "{}", run.out);
    assert_eq!(run.err.matches("guessed peers from file names").count(), 1, "{}", run.err);
    assert!(run.err.contains("node2.log: of 1 line, 1 has no time (line 1: `ready`)"), "{}", run.err);
    assert_eq!(peerscope(&["check", "--strict", &one, &two]).status, 3, "nothing was checked");
}

#[test]
fn the_complete_log_of_a_lab_gives_the_name_duration_and_first_failure() {
    let log = "Test: one writer (4B) ...\n000010 LEAD S0 leads\n--- FAIL: TestOne4B (6.83s)\n    a_test.go:40: no x\n    \
               a_test.go:90: failure\nFAIL\tlab\t6.9s\n";
    let check = run("check", &[log]);
    assert!(
        check.out.contains("test-failed at a_test.go:40") && check.out.contains("`TestOne4B` failed"),
        "{}",
        check.out
    );
    assert!(!check.out.contains("unexpected"), "{}", check.out);
    let table = run("export --table tests", &[log]).out;
    assert!(table.contains("TestOne4B") && table.contains("6830000000"), "{table}");
}

#[test]
fn fields_are_printed_once_and_reach_filters() {
    for text in [
        r#"{"ts":1,"kind":"log","msg":"decided","args":{"txn":7}}"#,
        r#"{"ts":1,"kind":"log","msg":"decided txn={txn}","args":{"txn":7}}"#,
        r#"{"time":"2026-01-01T10:00:00Z","level":"INFO","msg":"decided","txn":7}"#,
        "time=2026-01-01T10:00:00Z level=INFO msg=decided txn=7",
    ] {
        let out = run("log --where txn>6", &[text]).out;
        assert!(out.ends_with(" decided txn=7\n"), "{text}: {out}");
    }
}

#[test]
fn vector_clocks_order_the_lines_of_several_files() {
    let Run { out, err, .. } = run("log", &["b {\"a\":2, \"b\":1}\npong\n", "a {\"a\":1}\nup\na {\"a\":2}\nping\n"]);
    assert!(err.lines().count() == 1 && err.contains("each step is shown as 1 ms"), "{err}");
    let places = ["ping", "msg.send", "msg.recv", "pong"].map(|text| out.find(text));
    assert!(places[0].is_some() && places.is_sorted(), "{out}");
}

#[test]
fn the_report_of_a_rule_has_the_message_between_its_lines() {
    let folder = Folder::new();
    let rule = "[[rule]]\nname = \"one-decision\"\neach = \"topic:decide\"\nper = [\"txn\"]\nsame = \"commit\"\n";
    let events = r#"
        {"ts":1,"peer":0,"task":1,"kind":"log","topic":"decide","msg":"yes","args":{"txn":1,"commit":true}}
        {"ts":2,"peer":0,"task":1,"kind":"chan.sent","chan":"orders","seq":1}
        {"ts":3,"peer":1,"task":2,"kind":"chan.received","chan":"orders","seq":1}
        {"ts":4,"peer":1,"task":2,"kind":"log","topic":"decide","msg":"no","args":{"txn":1,"commit":false}}
    "#;
    let settings = folder.file("rules.toml", rule);
    let out = peerscope(&["check", "--settings", &settings, &folder.file("run.jsonl", events)]).out;
    assert!(out.contains("peer 1 receives a message from peer 0 on orders"), "{out}");
}

#[test]
fn all_lines_of_a_raft_server_have_its_address() {
    let folder = Folder::new();
    let log = "starting\n2026-01-01T10:00:00.000Z [INFO]  raft: entering follower state: follower=\"Node at 127.0.0.1:9001 [Follower]\"\n";
    let run = peerscope(&["log", &folder.file("node1.log", log)]);
    let first = run.out.lines().find(|line| line.ends_with("starting"));
    assert!(first.is_some_and(|line| line.contains("….0.0.1:9001")), "{}", run.out);
    assert!(run.err.contains("do not log their votes") && !run.err.contains("unexpected"), "{}", run.err);
}

#[test]
fn a_text_in_no_known_format_opens_but_does_not_pass_a_check() {
    let folder = Folder::new();
    let text = folder.file("notes.log", "hello\nworld\n");
    assert!(peerscope(&["log", &text]).out.contains("world"));
    let check = peerscope(&["check", &text]);
    assert!(check.status == 2 && check.err.contains("is in no known format, so nothing was checked"), "{}", check.err);
}

//! Tests which lines are printed, and how.

use peerscope_format::filter::Filter;
use peerscope_trace::testing::trace_from_jsonl;

use super::*;
use crate::report::log::Options;
use crate::words::filter::Query;

const RUN: &str = r#"
        {"ts":0,"test":"A","peer":0,"kind":"peer.start","how":"fresh"}
        {"ts":0,"test":"A","peer":1,"kind":"peer.start","how":"fresh"}
        {"ts":241000000,"test":"A","peer":0,"term":1,"kind":"role","role":"candidate"}
        {"ts":241500000,"test":"A","peer":0,"term":1,"kind":"role","role":"candidate"}
        {"ts":242000000,"test":"A","peer":1,"term":1,"kind":"lock.acquire","lock":1}
        {"ts":243000000,"test":"A","peer":1,"term":1,"kind":"vote","for":0}
        {"ts":244000000,"test":"A","peer":1,"term":1,"kind":"log","topic":"VOTE","level":"debug","msg":"granted to {to}","args":{"to":0}}
        {"ts":900000000,"test":"A","kind":"fault","what":"drop","peers":[0]}
        {"ts":1000000000,"test":"A","kind":"fault","what":"disconnect","peers":[0]}
        {"ts":1221000000,"test":"A","peer":0,"term":1,"kind":"peer.stop","how":"killed"}
        {"ts":1500000000,"test":"A","peer":0,"inc":1,"kind":"peer.start","how":"restarted"}
        {"ts":2000000000,"test":"B","peer":0,"term":3,"kind":"role","role":"leader"}
    "#;

fn printed(selection: Selection) -> String {
    let mut out = Vec::new();
    Prints::new(selection, Style::Plain).write(&trace_from_jsonl(RUN), &|_| true, &mut out).expect("written");
    String::from_utf8(out).expect("UTF-8")
}

fn filtered(query: &str) -> String {
    printed(Selection { query: Query::parse(query).expect("a filter"), ..Selection::default() })
}

#[test]
fn the_default_is_own_lines_roles_restarts_and_links() {
    let expected = "=== A
    0.241 p0 t1  INFO  candidate
    0.244 p1 t1  DEBUG VOTE: granted to 0
    1.000        INFO  disconnect of peer 0
    1.221 p0 t1  INFO  killed
    1.500 p0     INFO  restarted
=== B
    2.000 p0 t3  INFO  leader
";
    assert_eq!(printed(Selection::default()), expected);
}

#[test]
fn each_test_has_its_own_columns_from_its_first_line() {
    let options = Options { columns: true, width: 70, term: Some(1), ..Options::default() };
    let expected = "=== A
     time │peer 0                       │peer 1
    0.241 │t1 candidate
    0.244 │                             │t1 VOTE: granted to 0
    1.221 │t1 killed
";
    assert_eq!(printed(Selection { options: options.clone(), ..Selection::default() }), expected);
    let all = printed(Selection { options: Options { term: None, ..options }, ..Selection::default() });
    assert!(all.ends_with("=== B\n     time │peer 0\n    2.000 │t3 leader\n"), "{all}");
}

#[test]
fn a_topic_in_any_case_or_a_kind_selects_among_all_events() {
    let options = Options { topics: vec!["vote".into()], ..Options::default() };
    let votes = printed(Selection { options: options.clone(), ..Selection::default() });
    assert!(votes.contains("votes for peer 0") && votes.contains("granted") && !votes.contains("candidate"));
    let own = printed(Selection { options, is_own: true, ..Selection::default() });
    assert_eq!(own, "=== A\n    0.244 p1 t1  DEBUG VOTE: granted to 0\n");
    assert!(filtered("kind:lock").contains("acquires"));
}

#[test]
fn the_filter_of_the_recorder_selects_by_topic_level_and_peer() {
    let with = |filter| printed(Selection { levels: Filter::parse(filter).0, ..Selection::default() });
    let votes = "=== A\n    0.243 p1 t1  INFO  votes for peer 0 in term 1\n    0.244 p1 t1  DEBUG VOTE: granted to 0\n";
    assert_eq!(with("vote"), votes);
    assert_eq!(with("peer.1"), filtered("peer:1"));
    assert!(with("info").contains("candidate") && !with("info").contains("granted"));
    assert_eq!(with("trace,lock").lines().count(), filtered("").lines().count() + 1);
}

#[test]
fn a_start_in_a_later_part_is_a_restart() {
    let part = trace_from_jsonl(
        r#"{"ts":0,"peer":0,"kind":"peer.start","how":"fresh"}
            {"ts":0,"peer":0,"term":1,"kind":"role","role":"follower"}"#,
    );
    let mut prints = Prints::new(Selection::default(), Style::Plain);
    let mut out = Vec::new();
    for _ in 0..2 {
        prints.write(&part, &|_| true, &mut out).expect("written");
    }
    let text = String::from_utf8(out).expect("UTF-8");
    let messages = Vec::from_iter(text.lines().filter_map(|line| line.rsplit(' ').next()));
    assert_eq!(messages, ["follower", "restarted", "follower"]);
}

#[test]
fn a_repeated_test_starts_afresh_and_a_line_without_a_test_has_its_own_heading() {
    let trace = trace_from_jsonl(
        r#"{"ts":0,"test":"1","kind":"test.begin","name":"A"}
            {"ts":0,"test":"1","peer":0,"kind":"peer.start"}
            {"ts":0,"test":"1","kind":"test.end","name":"A","verdict":"pass"}
            {"ts":0,"kind":"log","msg":"between"}
            {"ts":0,"test":"2","kind":"test.begin","name":"A"}
            {"ts":0,"test":"2","peer":0,"kind":"peer.start"}
            {"ts":0,"test":"2","peer":0,"kind":"log","msg":"up","args":{"term":5}}
            {"ts":0,"test":"2","peer":0,"kind":"peer.stop","how":"killed"}"#,
    );
    let mut out = Vec::new();
    Prints::new(Selection::default(), Style::Plain).write(&trace, &|_| true, &mut out).expect("written");
    let expected = "=== A
    0.000        INFO  the test ends: pass
=== (no test is recorded for these lines)
    0.000              between
=== A
    0.000 p0 t5        up
    0.000 p0     INFO  killed
";
    assert_eq!(String::from_utf8(out).expect("UTF-8"), expected);
    let second = trace.tests().ids().last().expect("a test");
    assert_eq!(last_lines(&trace, second, 1, Style::Plain).expect("it has logged").text, "    0.000 p0 t5        up\n");
}

#[test]
fn the_last_lines_end_at_the_failure() {
    let trace = trace_from_jsonl(
        r#"{"peerscope":1,"unit":"ns","meta":{"language":"go"}}
            {"ts":0,"test":"A","task":1,"kind":"test.begin","name":"A"}
            {"ts":1,"test":"A","task":1,"kind":"log","msg":"working"}
            {"ts":2,"test":"A","task":1,"kind":"log","topic":"test","level":"error","msg":"wrong"}
            {"ts":3,"test":"A","task":1,"kind":"log","msg":"closing"}
            {"ts":4,"test":"A","task":1,"kind":"test.end","verdict":"fail","why":"wrong"}"#,
    );
    let test = trace.tests().ids().next().expect("a test");
    let last = last_lines(&trace, test, 2, Style::Plain).expect("it has logged");
    assert!(last.text.contains("working") && !last.text.contains("closing"), "{}", last.text);
    assert!(last.has_later);
}

fn go_trace(events: &str) -> Trace {
    trace_from_jsonl(&format!("{{\"peerscope\":1,\"unit\":\"ns\",\"meta\":{{\"language\":\"go\"}}}}\n{events}"))
}

fn followed(selection: Selection, parts: &[(&str, &[&str])]) -> String {
    let mut prints = Prints::new(selection, Style::Plain);
    let mut out = Vec::new();
    for (events, output) in parts {
        let output = Vec::from_iter(output.iter().map(|line| (*line).to_owned()));
        prints.write_part(&go_trace(events), Some(&output), &mut out).expect("written");
    }
    prints.write_repeats(&mut out).expect("written");
    String::from_utf8(out).expect("UTF-8")
}

#[test]
fn each_line_of_the_output_is_shown_once_and_in_its_place() {
    let events = r#"{"ts":0,"kind":"log","msg":"map\tdone"}
            {"ts":0,"kind":"log","msg":"late"}
            {"ts":0,"kind":"log","msg":"has <map>[... not read]"}"#;
    let first = ["*** Starting", "2027/01/09 15:04:05 map\tdone", "map\tdone"];
    let parts: [(_, &[_]); 2] = [(events, &first), ("", &["late", "has map[1:2]", "--- wc:\tFAIL\x1b[2J"])];
    let expected = "*** Starting
    0.000              map done
    0.000              late
    0.000              has <map>[... not read]
map    done
has map[1:2]
--- wc:    FAIL\\u{1b}[2J
";
    assert_eq!(followed(Selection::default(), &parts), expected);
    assert!(!followed(Selection { is_own: true, ..Selection::default() }, &parts).contains("Starting"));
}

#[test]
fn the_lines_of_go_test_enclose_their_test() {
    let events = r#"{"ts":0,"test":"A","kind":"test.begin","name":"A"}
            {"ts":0,"test":"A","kind":"test.end","name":"A","verdict":"pass"}
            {"ts":0,"test":"A","kind":"log","msg":"outlives it"}"#;
    let expected = "=== RUN   A
=== A
    0.000        INFO  the test ends: pass
--- PASS: A (0.00s)
    0.000              outlives it
";
    assert_eq!(followed(Selection::default(), &[(events, &["=== RUN   A", "--- PASS: A (0.00s)"])]), expected);
}

#[test]
fn a_line_of_go_is_selected_by_its_constant_or_its_tag() {
    let events = r#"{"ts":0,"kind":"log","topic":"dVote","msg":"asks"}
            {"ts":0,"kind":"log","msg":"S1 VOTE grants"}
            {"ts":0,"kind":"log","msg":"has no vote"}"#;
    let options = Options { topics: vec!["vote".into()], ..Options::default() };
    let by_option = Selection { options, ..Selection::default() };
    let by_filter = Selection { levels: Filter::parse("vote").0, ..Selection::default() };
    for selection in [by_option, by_filter] {
        let expected = "    0.000              dVote: asks\n    0.000              S1 VOTE grants\n";
        assert_eq!(followed(selection, &[(events, &["PASS"])]), expected);
    }
}

#[test]
fn columns_fold_the_repeats_of_all_peers_until_something_new_happens() {
    let round = |ms: u64| {
        let ts = ms * 1_000_000;
        format!(
            r#"{{"ts":{ts},"peer":0,"kind":"log","msg":"beats"}}
                {{"ts":{ts},"peer":1,"kind":"log","msg":"hears"}}"#
        )
    };
    let news = r#"{"ts":4000000,"peer":1,"kind":"log","msg":"times out"}"#;
    let parts = [round(1), round(2), round(3), news.into(), round(5)];
    let options = Options { columns: true, width: 40, ..Options::default() };
    let expected = "     time │peer 0        │peer 1
    0.001 │beats
    0.001 │              │hears
    0.003 │2× beats
    0.003 │              │2× hears
    0.004 │              │times out
    0.005 │beats
    0.005 │              │hears
";
    let parts = Vec::from_iter(parts.iter().map(|events| (events.as_str(), &[][..])));
    assert_eq!(followed(Selection { options, ..Selection::default() }, &parts), expected);
}

#[test]
fn a_guessed_term_is_marked() {
    let trace = trace_from_jsonl(r#"{"ts":0,"peer":0,"kind":"log","msg":"up","guessed_term":3}"#);
    let mut out = Vec::new();
    Prints::new(Selection::default(), Style::Plain).write(&trace, &|_| true, &mut out).expect("written");
    assert_eq!(out, b"    0.000 p0 t3?       up\n");
}

#[test]
fn other_filters_only_narrow_the_default() {
    assert_eq!(filtered("peer:1"), "=== A\n    0.244 p1 t1  DEBUG VOTE: granted to 0\n");
    assert!(!filtered("-topic:vote").contains("acquires"));
}

#[test]
fn only_a_test_that_has_logged_has_last_lines() {
    let trace = trace_from_jsonl(RUN);
    let tests = Vec::from_iter(trace.tests().ids());
    let last = last_lines(&trace, tests[0], 2, Style::Plain).expect("A has logged");
    assert_eq!(last.text, "    1.221 p0 t1  INFO  killed\n    1.500 p0     INFO  restarted\n");
    assert_eq!((last.shown, last.total), (2, 5));
    assert!(last_lines(&trace, tests[1], 2, Style::Plain).is_none());
}

#[test]
fn a_killed_instance_stays_killed_beside_its_successor() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1,"peer":0,"kind":"log","msg":"lives"}
        {"ts":2,"peer":0,"kind":"peer.stop","how":"killed"}
        {"ts":3,"peer":0,"term":2,"kind":"role","role":"candidate"}
        {"ts":4,"peer":0,"inc":1,"kind":"peer.start","how":"restarted"}
        {"ts":5,"peer":0,"inc":1,"kind":"log","msg":"lives again"}
        {"ts":6,"peer":0,"inc":0,"kind":"log","msg":"goes on"}
        {"ts":7,"peer":1,"kind":"peer.stop","how":"crashed"}
        {"ts":8,"peer":1,"kind":"log","msg":"goes on"}
        {"ts":9,"peer":1,"kind":"peer.start"}
        {"ts":10,"peer":1,"kind":"peer.stop","how":"returned"}
        {"ts":11,"peer":1,"kind":"log","msg":"cleans up"}
        "#,
    );
    let killed = Killed::new(&trace);
    assert_eq!(Vec::from_iter(trace.events().filter(|event| killed.has(*event)).map(Event::ts)), [3, 6, 8]);
}

//! Tests the text output of `peerscope log` on small traces: its lines, its columns per peer and its filters.

use peerscope_trace::testing::trace_from_jsonl;

use super::*;

fn logged(options: &Options) -> String {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1000000,"peer":0,"term":1,"kind":"log","msg":"asks {to} for a vote","args":{"to":1},"topic":"vote"}
        {"ts":2000000,"peer":1,"term":2,"kind":"log","msg":"drops \u001b[2J everything","args":{},"topic":"log"}
        "#,
    );
    let mut out = Vec::new();
    write(&trace, options, &mut out, Style::Plain).expect("writing to a Vec cannot fail");
    String::from_utf8(out).expect("UTF-8")
}

#[test]
fn templates_are_rendered_and_made_harmless() {
    let all = logged(&Options::default());
    assert!(all.contains("asks 1 for a vote"), "{all}");
    assert!(all.contains("drops \\u{1b}[2J everything"), "{all}");
}

#[test]
fn filters_leave_the_rest_out() {
    for options in [
        Options { peers: vec!["0".into()], ..Options::default() },
        Options { term: Some(1), ..Options::default() },
        Options { topics: vec!["vote".into()], ..Options::default() },
    ] {
        assert_eq!(logged(&options).lines().count(), 2, "a title and a line: {options:?}");
    }
}

#[test]
fn a_line_of_the_section_that_changed_the_term_is_listed_under_both() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":10,"peer":0,"task":1,"term":1,"kind":"log","msg":"earlier"}
        {"ts":20,"peer":0,"task":1,"term":1,"kind":"log","msg":"either"}
        {"ts":21,"peer":0,"task":1,"term":1,"kind":"log","msg":"exactly old","exact_term":1}
        {"ts":22,"peer":0,"task":1,"term":1,"kind":"log","msg":"exactly new","exact_term":2}
        {"ts":23,"peer":0,"task":2,"term":1,"kind":"log","msg":"other task"}
        {"ts":24,"peer":1,"task":1,"term":1,"kind":"log","msg":"other peer"}
        {"ts":30,"peer":0,"task":1,"term":2,"kind":"term","section_ns":15}
        {"ts":40,"peer":0,"task":1,"term":2,"kind":"log","msg":"later"}
        {"ts":50,"peer":0,"task":1,"term":3,"kind":"term"}
        "#,
    );
    let listed = |term| {
        let events = trace.events().filter(|event| is_in_term(*event, term));
        Vec::from_iter(events.map(describe))
    };
    assert_eq!(listed(1), ["earlier", "either", "exactly old", "other task", "other peer"]);
    assert_eq!(listed(2), ["either", "exactly new", "term 2", "later"]);
    assert_eq!(listed(3), ["term 3"]);

    let mut out = Vec::new();
    write(&trace, &Options::default(), &mut out, Style::Plain).expect("writing to a Vec cannot fail");
    let text = String::from_utf8(out).expect("UTF-8");
    let with_both = Vec::from_iter(text.lines().filter(|line| line.contains(" t1/2 ")));
    assert!(matches!(with_both[..], [only] if only.ends_with("either")), "{text}");
}

#[test]
fn a_line_names_its_author_and_leaves_out_what_is_absent() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1000000,"peer":0,"task":3,"kind":"task.begin","name":"election timer","daemon":null}
        {"ts":2000000,"peer":"node-b","task":4,"kind":"op.return","client":1,"result":null,"server":null}
        "#,
    );
    let mut out = Vec::new();
    write(&trace, &Options::default(), &mut out, Style::Plain).expect("writing to a Vec cannot fail");
    let expected = "\
event           time peer   term task                  description
   #0       1.000 ms p0          task 3 election timer task.begin name=\"election timer\"
   #1       2.000 ms node-b      task 4                op.return client=1 result=null
";
    assert_eq!(String::from_utf8(out).expect("UTF-8"), expected);
}

#[test]
fn an_event_without_a_peer_spans_all_columns() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1000000,"peer":0,"kind":"role","role":"leader"}
        {"ts":2000000,"kind":"test.phase","name":"the network heals, and all peers agree on a leader"}
        {"ts":3000000,"peer":1,"kind":"log","msg":"a line that is longer than its own column"}
        "#,
    );
    let mut out = Vec::new();
    let options = Options { columns: true, width: 80, long_lines: LongLines::Wrapped, ..Options::default() };
    write(&trace, &options, &mut out, Style::Plain).expect("writing to a Vec cannot fail");
    let text = String::from_utf8(out).expect("UTF-8");
    let lines: Vec<_> = text.lines().collect();
    assert_eq!(lines[2], "   #1       2.000 ms  test.phase name=\"the network heals, and all peers agree on");
    assert_eq!(lines[4], "   #2       3.000 ms │                            │a line that is longer than");
    assert_eq!(lines[5], "                     │                            │  its own column");
    assert!(lines.iter().all(|line| line.chars().count() <= 80), "{text}");
}

#[test]
fn each_peer_has_a_column() {
    let text = logged(&Options { columns: true, width: 101, ..Options::default() });
    let expected = "\
event           time │peer 0                                 │peer 1
   #0       1.000 ms │t1 vote: asks 1 for a vote
   #1       2.000 ms │                                       │t2 drops \\u{1b}[2J everything
";
    assert_eq!(text, expected);
}

#[test]
fn simulated_times_replace_real_ones() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1000000,"task":1,"kind":"log","msg":"outside"}
        {"ts":2000000,"sim":5000000000,"task":1,"kind":"log","msg":"within"}
        "#,
    );
    for columns in [false, true] {
        let mut out = Vec::new();
        let options = Options { simulated: true, columns, width: 80, ..Options::default() };
        write(&trace, &options, &mut out, Style::Plain).expect("writing to a Vec cannot fail");
        let text = String::from_utf8(out).expect("UTF-8");
        assert!(text.contains("5000.000 ms") && !text.contains("2.000 ms") && !text.contains("1.000 ms"), "{text}");
    }
}

#[test]
fn a_guessed_pairing_is_marked() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":0,"peer":2,"task":2,"kind":"log","msg":"here"}
        {"ts":1,"peer":1,"task":1,"kind":"rpc.send","method":"Ping","to":2}
        {"ts":2,"peer":2,"task":2,"kind":"rpc.recv","method":"Ping","from":1,"src":"raft.rs:7"}
        "#,
    );
    let mut out = Vec::new();
    write(&trace, &Options::default(), &mut out, Style::Plain).expect("writing to a Vec cannot fail");
    let text = String::from_utf8(out).expect("UTF-8");
    let last = text.lines().last().unwrap_or_default();
    assert!(last.ends_with("rpc.recv method=Ping from=1  (inferred: sent at #1)  raft.rs:7"), "{text}");
    let mut out = Vec::new();
    write_json(&trace, &Options::default(), &mut out).expect("writing to a Vec cannot fail");
    let text = String::from_utf8(out).expect("UTF-8");
    assert_eq!(text.lines().map(|line| line.contains("\"guessed\":1,")).collect::<Vec<_>>(), [false, false, true]);
}

#[test]
fn a_constant_is_shown_by_its_name_and_keeps_its_number() {
    let trace = trace_from_jsonl(
        r#"{"ts":1,"task":1,"kind":"rpc.reply","rpc":1,"Err":5,"Seq":5,"constants":{"Err":"ErrWrongGroup"}}
        {"ts":2,"task":1,"kind":"rpc.reply","rpc":2,"reply":{"Kind":2,"File":"a"},"constants":{"Kind":"Wait"}}
        {"ts":3,"task":1,"kind":"log","topic":"rpc","msg":"returns {reply}","args":{"reply":{"Kind":2},"constants":{"Kind":"Wait"}}}"#,
    );
    let named = Vec::from_iter(trace.events().map(describe));
    assert_eq!(named[0], "rpc.reply rpc=1 Err=ErrWrongGroup Seq=5");
    assert_eq!(named[1], r#"rpc.reply rpc=2 reply={Kind: Wait, File: "a"}"#);
    assert_eq!(named[2], "returns {Kind: Wait}");
    let numbered = Vec::from_iter(trace.events().map(|event| describe_with(event, false)));
    assert_eq!(numbered[0], "rpc.reply rpc=1 Err=5 Seq=5");
}

#[test]
fn a_line_is_listed_under_its_own_term() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1,"peer":0,"term":1,"kind":"log","msg":"early","args":{"term":2}}
        {"ts":2,"peer":0,"term":2,"kind":"log","msg":"plain"}
        {"ts":3,"peer":0,"term":2,"kind":"log","msg":"next","args":{"term":"Term(3)"}}
        {"ts":4,"peer":0,"term":2,"kind":"log","msg":"struct","args":{"term":"Term { value: 3 }"}}
        {"ts":5,"peer":0,"term":2,"kind":"log","msg":"pair","args":{"term":"Id { term: 3, node: 1 }"}}
        "#,
    );
    let listed = |term| {
        let options = Options { term: Some(term), ..Options::default() };
        assert_eq!(misses(&trace, &options), [""; 0]);
        options.events(&trace).map(describe).collect::<Vec<_>>()
    };
    assert_eq!(listed(2), ["early", "plain", "pair"]);
    assert_eq!(listed(3), ["next", "struct"]);
}

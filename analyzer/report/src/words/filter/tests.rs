//! Tests of the filter language.

use peerscope_trace::testing::trace_from_jsonl;
use proptest::prelude::*;

use super::*;

const TRACE: &str = r#"
    {"ts":0,"peer":0,"term":1,"task":1,"kind":"log","topic":"ballot","msg":"txn {txn} S0->S1","args":{"txn":7}}
    {"ts":1,"peer":1,"term":2,"task":2,"kind":"log","topic":"timer","msg":"votedFor -1, index>9"}
    {"ts":2,"peer":2,"term":3,"task":3,"kind":"commit","index":7,"src":"a.rs:1"}
    {"ts":3,"peer":2,"term":5,"task":3,"kind":"commit","index":70}
    {"ts":4,"peer":0,"task":1,"kind":"2pc.decide","txn":"7","commit":true,"by":{"id":-2,"load":0.5},"why":"too late"}
    {"ts":5,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Prepare","to":1,"msg_term":1,"txn":8}
    {"ts":6,"peer":1,"term":2,"task":2,"kind":"rpc.recv","rpc":1,"msg_term":1}
    {"ts":7,"peer":1,"task":2,"kind":"rpc.reply","rpc":1,"reply":{"Err":5},"constants":{"Err":"ErrBusy"}}
"#;

const EXAMPLES: &[(&str, &[u32])] = &[
    ("topic:BALLOT,2pc", &[0, 4]),
    ("peer:0,2 -kind:commit,rpc", &[0, 4]),
    ("term:2..3 kind:log,commit", &[1, 2]),
    ("term:3-4,5..", &[2, 3]),
    ("index==7", &[2]),
    ("index!=7", &[3]),
    ("index>=7 index<70", &[2]),
    ("-index==7 topic:commit,timer", &[1, 3]),
    ("txn==7", &[0, 4]),
    ("txn=7", &[0, 4]),
    ("args.txn==7,9", &[0]),
    ("txn>7 method==prepare", &[5, 6, 7]),
    ("msg_term<term peer:1", &[6]),
    ("msg_term==1", &[5, 6]),
    ("by.id<-1 by.load<0.6 commit==true", &[4]),
    ("why==\"too late\"", &[4]),
    ("Err==ErrBusy reply.Err==5", &[7]),
    ("\"txn 7\"", &[0]),
    ("kind:log -votedfor", &[0]),
    ("-src:a.rs task:3", &[3]),
    ("index=7", &[2]),
    ("index>9", &[3]),
    ("index == 7", &[2]),
    ("-commit ==true peer:0", &[0, 5]),
    ("to==msg_term", &[5]),
    ("txn!=to method==Prepare peer:0", &[5]),
    // These match as text.
    ("\"index=7\"", &[2, 3]),
    ("\"index>9\"", &[1]),
    ("S0->S1 ->", &[0]),
    ("-1,", &[1]),
    ("\"too", &[4]),
];

fn matching(query: &Query, facts: &Facts<'_>) -> Vec<u32> {
    (0..facts.trace().len() as u32).filter(|event| query.matches(facts, EventId(*event))).collect()
}

#[test]
fn each_form_of_word_selects_its_events() {
    let trace = trace_from_jsonl(TRACE);
    let facts = Facts::new(&trace, &[]);
    for (text, expected) in EXAMPLES {
        assert_eq!(matching(&Query::parse(text).unwrap(), &facts), *expected, "{text}");
    }
}

#[test]
fn a_comparison_matches_its_own_text_only_in_quotes() {
    let trace = trace_from_jsonl(
        r#"
            {"ts":0,"task":1,"kind":"log","msg":"check {what}","args":{"what":"len>0"}}
            {"ts":1,"task":1,"kind":"lock.acquire","lock":"len>0","seq":1}
            {"ts":2,"task":1,"kind":"queue.push","len":1}
            {"ts":3,"task":1,"kind":"queue.pop","len":0}
            {"ts":4,"task":1,"kind":"panic","msg":"assertion failed: len>0"}
            "#,
    );
    let facts = Facts::new(&trace, &[]);
    let found = |query: Query| Vec::from_iter(Matcher::new(&query, &facts, None).events().map(|event| event.id().0));
    assert_eq!(found(Query::parse("len>0").unwrap()), [2]);
    assert_eq!(found(Query::parse("-len>0").unwrap()), [0, 1, 3, 4]);
    assert_eq!(found(Query::parse("\"len>0\"").unwrap()), [0, 1, 4]);
}

#[test]
fn numbers_and_file_names_match_whole() {
    let trace = trace_from_jsonl(
        r#"
            {"ts":0,"task":3,"kind":"task.spawn","child":13,"src":"raft/raft.go:3"}
            {"ts":1,"task":13,"kind":"commit","src":"raft/raft.go:31"}
            {"ts":2,"task":31,"kind":"task.begin","name":"worker1 ticker","src":"kvraft/kvraft.go:3"}
            {"ts":3,"task":32,"kind":"task.begin","name":"worker12","src":"raft/my_raft.go:3"}
            "#,
    );
    let facts = Facts::new(&trace, &[]);
    for (text, expected) in [
        ("task:3", &[0][..]),
        ("task:tick", &[2]),
        ("task:worker", &[2, 3]),
        ("task:worker1", &[2]),
        ("src:raft.go:3", &[0]),
        ("src:Raft.go", &[0, 1]),
        ("src:raft/", &[0, 1, 3]),
        ("src:kvraft", &[2]),
    ] {
        assert_eq!(matching(&Query::parse(text).unwrap(), &facts), expected, "{text}");
    }
}

#[test]
fn a_filter_without_matches_gets_what_exists() {
    let trace = trace_from_jsonl(TRACE);
    let hint = |text| hints(&Query::parse(text).unwrap(), &Facts::new(&trace, &[]), None).unwrap_or_default();
    assert_eq!(hint("topic:timr"), "no event matches `topic:timr`; available: timer, ballot, commit, 2pc, rpc");
    assert_eq!(
        hint("kind:commit idx>1"),
        "no event with `kind:commit` matches `idx>1`; fields: index; to search for text, put it in double quotes"
    );
    assert_eq!(hint("txn==9"), "no event matches `txn==9`; `txn==` can be: 7, 8");
    assert_eq!(hint("txn:7"), "no event matches `txn:7`; to compare that field, write `txn==7`");
    assert!(hint("topc:x").contains("keys: kind, topic, peer"));
    assert_eq!(hint("peer:0"), "");
}

fn word() -> impl Strategy<Value = String> {
    let known = Vec::from_iter(EXAMPLES.iter().flat_map(|(text, _)| text.split(' ')).map(str::to_owned));
    let word = prop_oneof![prop::sample::select(known), "(term:|peer:|txn|)[-\",.:<=>!17aİ ]{0,6}"];
    ("-?", word).prop_map(|(sign, word)| sign + &word)
}

proptest! {
    #![proptest_config(peerscope_test_support::seeded())]

    #[test]
    fn a_prepared_filter_has_the_same_results(words in prop::collection::vec(word(), 0..3)) {
        let query = match Query::parse(&words.join(" ")) {
            Ok(query) => query,
            Err(error) => {
                prop_assert!(error.contains("expected") || error.contains("ambiguous"));
                return Ok(());
            }
        };
        let trace = trace_from_jsonl(TRACE);
        let facts = Facts::new(&trace, &[]);
        let expected = matching(&query, &facts);
        for texts in [None, Some(&Texts::new(&facts))] {
            let found = Matcher::new(&query, &facts, texts).events().map(|event| event.id().0);
            prop_assert_eq!(&Vec::from_iter(found), &expected);
        }
        prop_assert_eq!(hints(&query, &facts, None).is_some(), expected.is_empty());
    }
}

#[test]
fn all_words_must_be_true_of_an_event() {
    let trace = trace_from_jsonl(
        r#"
            {"ts":1000000,"peer":0,"term":1,"task":1,"kind":"lock.acquire","lock":"raft","seq":1,"src":"raft.rs:40"}
            {"ts":2000000,"peer":1,"term":2,"task":2,"kind":"lock.wait","lock":"raft","src":"raft.rs:41"}
            {"ts":9000000,"peer":0,"term":1,"task":1,"kind":"lock.release","lock":"raft","seq":1}
            {"ts":9000000,"peer":1,"term":2,"task":2,"kind":"lock.acquire","lock":"raft","seq":2}
            {"ts":9500000,"peer":1,"term":2,"task":2,"kind":"log","msg":"Votes counted"}
            "#,
    );
    let facts = Facts::new(&trace, &[]);
    let found = |text: &str| {
        let query = Query::parse(text).expect("it makes sense");
        (0..trace.len() as u32).filter(|event| query.matches(&facts, EventId(*event))).collect::<Vec<_>>()
    };
    assert_eq!(found("kind:lock"), [0, 1, 2, 3]);
    assert_eq!(found("kind:lock.wait"), [1]);
    assert_eq!(found("kind:lo"), [] as [u32; 0]);
    assert_eq!(found("peer:1 kind:lock"), [1, 3]);
    assert_eq!(found("term:2 votes"), [4]);
    assert_eq!(found(">5ms"), [0, 1]);
    assert_eq!(found(">5ms peer:0"), [0]);
    assert_eq!(found("<1ms"), [3], "as long as the trace goes");
    assert_eq!(found("src:raft.rs"), [0, 1]);
    assert_eq!(found("task:2").len(), 3);
}

#[test]
fn an_rpc_has_a_duration_even_if_no_task_waits_for_it() {
    let trace = trace_from_jsonl(
        r#"{"ts":10,"peer":0,"kind":"rpc.send","rpc":1}
               {"ts":50,"peer":0,"kind":"rpc.return","rpc":1}"#,
    );
    let (facts, query) = (Facts::new(&trace, &[]), Query::parse(">39ns <41ns").unwrap());
    assert_eq!([0, 1].map(|event| query.matches(&facts, EventId(event))), [true, false]);
}

#[test]
fn invalid_input_is_reported() {
    assert_eq!(Query::parse(">soon"), Err("invalid time filter `>soon`: expected a time, as in >5ms or <300us".into()));
    assert_eq!(
        Query::parse("term:x"),
        Err("invalid term filter `term:x`: expected a number or a rising range, as in term:3 or term:3..5".into())
    );
    assert!(Query::parse("  ").expect("nothing").is_empty());
}

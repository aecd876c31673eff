//! Tests of rules: examples, and a comparison of each form with its definition.

mod naive;

use peerscope_detect::facts::Facts;
use peerscope_detect::kinds::Shortfall;
use peerscope_trace::model::Trace;
use peerscope_trace::read::{Problem, ProblemKind};
use peerscope_trace::testing::trace_from_jsonl;
use serde_json::{Value, json};

use crate::report::{self, Options, Report};
use crate::settings::{FILE, Settings};
use crate::words::story::Stories;

/// Reads a file whose rule `r` has these further lines, from line 3.
fn settings(rule: &str) -> Result<Settings, String> {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join(FILE), format!("[[rule]]\nname = 'r'\n{}", rule.replace("; ", "\n"))).unwrap();
    Settings::nearest(folder.path()).map_err(|error| error.to_string().split_once(FILE).unwrap().1.into())
}

/// Builds a trace from events such as `my.ask peer=0 txn=1`, which are 1 ms apart. A peer has one task by default.
fn trace(events: &str) -> Trace {
    trace_from_jsonl(&lines(events))
}

fn lines(events: &str) -> String {
    let line = |(number, event): (u64, &str)| {
        let mut words = event.split_whitespace();
        let mut line = json!({"ts": number * 1_000_000, "kind": words.next()});
        for (name, value) in words.filter_map(|word| word.split_once('=')) {
            line[name] = serde_json::from_str(value).unwrap_or_else(|_| Value::from(value));
        }
        line["task"] = line.get("task").or(line.get("peer")).cloned().unwrap_or(json!(99));
        format!("{line}\n")
    };
    String::from_iter((0..).zip(events.split(';')).map(line))
}

fn check(rule: &str, trace: &Trace, problems: &[Problem]) -> Report {
    let only = Options { only: vec!["r".into()], ..Options::default() };
    report::check(trace, problems, &settings(rule).unwrap().under(only).options)
}

/// `expected` is the start of the first finding, or else the end of the first gap. Events that end in `...` are truncated.
#[track_caller]
fn expect(rule: &str, events: &str, expected: &str) {
    let cut = events.ends_with("...").then(|| Problem {
        kind: ProblemKind::CutOff,
        source: None,
        offset: None,
        detail: String::new(),
    });
    let report = check(rule, &trace(events), cut.as_slice());
    match (report.findings.first(), report.gaps.first()) {
        (Some(it), _) => {
            let actual = format!("{}: {}", it.severity.name(), it.title);
            assert!(actual.starts_with(expected), "{actual}");
        }
        (None, Some(gap)) => assert!(gap.why.ends_with(expected), "{}", gap.why),
        (None, None) => assert_eq!((&report.clean[..], expected), (&["r"][..], "clean")),
    }
}

#[test]
fn a_rule_gives_only_its_own_advice_or_a_hint_on_its_spelling() {
    let fix = |rule: &str, events: &str| check(rule, &trace(events), &[]).findings[0].fix.to_string();
    let (rule, twice) = ("each = 'topic:my'; at_most = 1", "my.a; my.a");
    assert_eq!(fix(rule, twice), "");
    assert_eq!(fix(&format!("{rule}; fix = 'ask once'"), twice), "ask once");
    let misspelled = fix("each = 'topic:my'; preceded_by = 'topic:mine'", twice);
    assert!(misspelled.starts_with("check the rule's spelling: "), "{misspelled}");
}

#[test]
fn same_compares_within_a_group_and_a_test() {
    let rule = "each = 'topic:my'; per = 'txn'; same = 'v'";
    expect(
        rule,
        "my.a peer=0 txn=1 v=x; my.a peer=1 txn=1 v=y",
        "error: for txn=1, peer 0 has v=x, but peer 1 has v=y",
    );
    expect(rule, "my.a txn=1 v=1; my.a txn=1 v=\"1\"; my.a txn=2 v=2", "clean");
    expect(rule, "my.a test=a txn=1 v=1; my.a test=b txn=1 v=2", "clean");
    expect(rule, "log test=a; log test=b; my.a txn=1 v=1; my.a txn=1 v=2", "no test; run one test at a time");
    expect(rule, "my.a tx=1 v=1", "have no field `txn` (fields: tx, v)");
    expect(rule, "mine.a", "which matches nothing: no event matches `topic:my`; available: mine");
}

#[test]
fn a_decrease_needs_numbers_and_a_causal_order() {
    let rule = "each = 'topic:my'; never_decreases = ['n', 'id']";
    expect(rule, "my.a n=1 id=5; my.a n=2 id=1; my.a n=2 id=0", "error: n=2 id=1 decreases to n=2 id=0");
    expect(rule, "my.a peer=0 n=2 id=0; my.a peer=1 n=1 id=0", "an order that the trace does not show");
    expect(rule, "my.a n=b id=0", "have no number in `n` (fields: id, n)");
}

#[test]
fn a_forbidden_event_need_not_occur() {
    expect("each = 'topic:my'; at_most = 0", "log", "clean");
    expect("each = 'topic:my'; at_most = 0", "my.a", "error: `topic:my` happens, but must not");
    expect("each = 'topic:my'; per = 'peer'; at_most = 1", "my.a cluster=a peer=0; my.a cluster=b peer=0", "clean");
}

#[test]
fn only_the_programs_own_lines_count_in_a_simulation() {
    for (level, violations) in [("trace", 0), ("debug", 1)] {
        let trace = trace_from_jsonl(&format!(
            r#"{{"peerscope":1,"unit":"ns","meta":{{"simulated":true}}}}
            {{"ts":1,"kind":"log","topic":"clock","level":"{level}"}}"#
        ));
        assert_eq!(check("each = 'topic:clock'; at_most = 0", &trace, &[]).findings.len(), violations);
    }
}

#[test]
fn a_missing_response_counts_only_if_none_could_still_come() {
    let rule = "each = 'kind:my.a'; per = 'txn'; followed_by = 'kind:my.b'";
    let violation = "error: for txn=1, `kind:my.a` is not followed by `kind:my.b`";
    expect(rule, "my.b txn=1; my.a txn=1; my.b txn=2", violation);
    expect(rule, "my.a txn=1 ...", "are still open where the trace is truncated");
    expect(rule, "my.a txn=1; test.end verdict=pass ...", violation);
    expect(rule, "my.a txn=1; test.end verdict=fail", "are still open when their test fails");
    expect(rule, "my.a txn=1; lost events=1", "may be followed by an event that is missing");
    expect(rule, "my.a txn=1; my.b id=1", "have no field `txn` (fields: id)");
    let rule = &format!("{rule}; within = '1ms'");
    expect(rule, "my.a txn=1; log", "still have time when the run ends");
    expect(rule, "my.a txn=1; log; log ...", violation);
    expect(rule, "my.a txn=1; log; my.b txn=1", &format!("{violation} within 1 ms, but after 2 ms"));
}

#[test]
fn an_earlier_event_must_have_been_heard_of() {
    let rule = "each = 'kind:my.b'; preceded_by = 'kind:my.a'; peers = 2";
    let start = "my.a peer=0; my.a peer=0; my.a peer=1";
    let violation = "`kind:my.b` on peer 0 is preceded by `kind:my.a` on 1 peer, and needs 2; no recorded message";
    expect(rule, &format!("{start}; msg.send peer=1 msg=1; msg.recv peer=0 msg=1; my.b peer=0"), "clean");
    expect(rule, &format!("{start}; msg.send peer=1 msg=1; my.b peer=0"), &format!("error: {violation}"));
    expect(rule, &format!("{start}; my.b peer=0"), &format!("info: {violation}"));
    expect(rule, "lost events=1; my.b peer=0", "may be preceded by an event that is missing");
    expect(&format!("{rule}; distinct = 'from'"), "my.a peer=0 from=1; my.a peer=0 from=2; my.b peer=0", "clean");
}

#[test]
fn an_order_that_may_be_unrecorded_is_a_gap() {
    let rule = "each = 'kind:my.b'; preceded_by = 'kind:my.a'";
    let unknown = "log both while you hold the same lock";
    let violation = "error: `kind:my.b` on peer 0 is not preceded";
    let sent = "my.a peer=1; msg.send peer=1 msg=1";
    expect(rule, &format!("{sent}; msg.recv peer=0 msg=1; my.b peer=0 task=5"), unknown);
    expect(rule, &format!("{sent}; my.b peer=0 task=5; msg.recv peer=0 msg=1"), violation);
    expect(rule, "msg.send peer=1 msg=1; my.a peer=1; msg.recv peer=0 msg=1; my.b peer=0 task=5", violation);
    expect(rule, "my.a peer=0; msg.send peer=0 msg=1; my.b peer=0 task=5", unknown);
    expect(rule, "my.a task=1; msg.send task=1 msg=1; my.b task=2", unknown);
    expect(rule, "my.b peer=0 task=5; my.a peer=0", violation);
    // Another peer passes it on between two of its tasks.
    let relayed = "msg.recv peer=2 msg=1; msg.send peer=2 task=5 msg=2; msg.recv peer=0 msg=2";
    expect(rule, &format!("{sent}; {relayed}; my.b peer=0"), unknown);
    // The context of one peer is canceled by an unknown task.
    expect(rule, &format!("{sent}; chan.received peer=0 chan=1 outcome=closed; my.b peer=0"), unknown);
    // A gap does not hide a later violation of its group.
    expect(rule, &format!("{sent}; my.b peer=1 task=5; my.b peer=0"), violation);
    let many = "my.a peer=1; ".repeat(200);
    expect(rule, &format!("{many} my.b peer=1 task=5"), "have too many earlier events; add a field to `per`");
}

/// Checks log lines with these values of `v`, in a trace with this metadata.
fn check_values(rule: &str, meta: Value, values: &[&str]) -> Report {
    let mut text = format!("{}\n", json!({"peerscope": 1, "unit": "ns", "meta": meta}));
    for value in values {
        text += &format!("{}\n", json!({"ts": 1, "kind": "log", "topic": "my", "msg": "m", "args": {"v": value}}));
    }
    check(rule, &trace_from_jsonl(&text), &[])
}

fn shortfalls(report: &Report) -> Vec<Shortfall> {
    report.gaps.iter().filter_map(|gap| gap.shortfall()).collect()
}

#[test]
fn a_value_that_is_not_whole_is_neither_equal_nor_different() {
    let old_go = json!({"language": "go"});
    let new_go = json!({"language": "go", "marks_values": true});
    let long = "x".repeat(8 << 10) + "...";
    let described = ["[len 32]", "{Cmd:[1 bytes]}", "<app.Decision>", "[0 0 …6 more]", "{1 <*int>}", "\u{fffd}", &long];
    let marked = ["x[... cut]", "[cut: the event is too large]", "<app.Decision>[... not read]"];
    for (meta, values) in [(&old_go, &described[..]), (&new_go, &marked), (&json!({}), &marked)] {
        for value in values {
            for rule in [
                "each = 'topic:my'; same = 'v'",
                "each = 'topic:my'; per = 'v'; at_most = 1",
                "each = 'topic:my v!=a'; at_most = 0",
                "each = 'topic:my -v==a'; at_most = 0",
            ] {
                let report = check_values(rule, meta.clone(), &[value, value]);
                assert_eq!((report.findings.len(), shortfalls(&report)), (0, vec![Shortfall::Total]), "{rule} {value}");
            }
            let report = check_values("each = 'topic:my'; same = 'v'", meta.clone(), &[value, "a"]);
            assert_eq!((report.findings.len(), shortfalls(&report)), (0, vec![Shortfall::Partial]), "{value}");
        }
    }
    for (meta, value) in [(&new_go, "[len 32]"), (&old_go, "{a:<nil>}"), (&old_go, "#1"), (&new_go, "x[... #0a]")] {
        let report = check_values("each = 'topic:my'; same = 'v'", meta.clone(), &[value, "a"]);
        assert_eq!((report.findings.len(), shortfalls(&report)), (1, vec![]), "{value}");
    }
    expect("each = 'topic:my'; same = ['v', 'w']", "my.a v=\"[...\\u0020cut]\" w=1; my.a v=1 w=2", "error: ");
}

#[test]
fn the_summary_of_a_go_request_is_not_compared() {
    let header = json!({"peerscope": 1, "unit": "ns", "meta": {"language": "go", "marks_values": true}});
    let trace = trace_from_jsonl(&format!("{header}\n{}", lines(r#"rpc.send request={"Key":"a","Value":"70:…x"}"#)));
    for (field, expected) in [("Key", &[][..]), ("Value", &[Shortfall::Total]), ("request", &[Shortfall::Total])] {
        assert_eq!(shortfalls(&check(&format!("each = 'kind:rpc.send'; same = '{field}'"), &trace, &[])), expected);
    }
}

#[test]
fn the_title_shows_where_long_values_differ() {
    let start = "x".repeat(100);
    let report =
        check_values("each = 'topic:my'; same = 'v'", json!({}), &[&format!("{start}1"), &format!("{start}2")]);
    let title = &report.findings[0].title;
    assert!(title.contains("x1, ") && title.ends_with("x2") && title.len() < 200, "{title}");
}

#[test]
fn lines_that_the_recorder_cannot_see_are_a_gap() {
    let lines = json!({"unseen_lines": "some lines"});
    let line = json!({"unseen_line.Dialed a host port= ": "a line"});
    let field = json!({"unseen_field.tenant": "some attributes"});
    for (meta, rule, findings, expected) in [
        (&lines, "each = 'topic:my'; same = 'v'", 0, &[Shortfall::Partial][..]),
        (&lines, "each = 'topic:other'; at_most = 0", 0, &[Shortfall::Partial]),
        (&lines, "each = 'topic:other'; same = 'v'", 0, &[Shortfall::Hidden]),
        (&lines, "each = 'topic:other n<0'; at_most = 0", 0, &[Shortfall::Hidden, Shortfall::Partial]),
        (&lines, "each = 'topic:my v==b'; at_most = 0", 0, &[Shortfall::Partial]),
        (&line, "each = 'dialed'; same = 'port'", 0, &[Shortfall::Hidden]),
        (&line, "each = 'dialed'; at_most = 0", 0, &[Shortfall::Partial]),
        (&line, "each = 'port>1'; at_most = 1", 0, &[Shortfall::Hidden]),
        (&line, "each = 'topic:other dialed'; same = 'port'", 0, &[Shortfall::NoEvents]),
        (&line, "each = 'decided'; at_most = 0", 0, &[]),
        (&line, "each = 'dialed n<0'; at_most = 0", 0, &[]),
        (&lines, "each = 'topic:my'; preceded_by = 'topic:other'", 0, &[Shortfall::Partial, Shortfall::Total]),
        (&lines, "each = 'topic:my'; preceded_by = 'topic:my'", 1, &[Shortfall::Partial]),
        (&field, "each = 'topic:my'; same = 'v'", 0, &[]),
        (&field, "each = 'topic:my'; same = 'tenant'", 0, &[Shortfall::Total]),
        (&field, "each = 'topic:my'; per = 'tenant'; same = 'v'", 0, &[Shortfall::Total]),
        (&field, "each = 'topic:my tenant==a'; at_most = 0", 0, &[Shortfall::Hidden, Shortfall::Partial]),
    ] {
        let report = check_values(rule, meta.clone(), &["a"]);
        assert_eq!((report.findings.len(), &shortfalls(&report)[..]), (findings, expected), "{rule}");
    }
}

#[test]
fn a_word_that_looks_like_a_comparison_is_one() {
    let trace = trace_from_jsonl(
        r#"{"ts":1,"kind":"log","msg":"paid","args":{"new-balance":-5,"ok":false,"leader":1,"sender":1,"role":"leader"}}
        {"ts":2,"kind":"log","msg":"ok = true; S0->S1 Vec<u8> === [term=3] /get?key=x len(log)>3 last-seen>2"}"#,
    );
    let selected = |filter: &str| {
        let report = check(&format!("each = '{filter}'; at_most = 0"), &trace, &[]);
        report.findings.first().map(|finding| finding.witnesses[0].event)
    };
    let comparisons = ["new-balance<0", "ok == false", "ok ==false", "ok== false", "ok = false", "leader > 0"];
    for filter in comparisons.into_iter().chain(["leader==sender", "leader!=ok", "role==leader", "-ok == true paid"]) {
        assert_eq!(selected(filter), Some(0), "{filter}");
    }
    for filter in ["new-balance>0", "ok != false", "leader!=sender", "leader==\"sender\"", "role!=leader", "leader=12"]
    {
        assert_eq!(selected(filter), None, "{filter}");
    }
    let texts = ["ok = true", "S0->S1", "Vec<u8>", "===", "[term=3]", "term=", "/get?key=x", "\"len(log)>3\""];
    for filter in texts.into_iter().chain(["last-seen>2"]) {
        assert_eq!(selected(filter), Some(1), "{filter}");
    }
    let report = check("each = 'leader-sender<0'; at_most = 0", &trace, &[]);
    assert_eq!(shortfalls(&report), [Shortfall::NoEvents]);
}

#[test]
fn a_number_is_not_compared_with_a_word() {
    let trace = trace_from_jsonl(r#"{"ts":1,"kind":"log","msg":"m","args":{"state":2,"v":"Int{neg:true abs:[5]}"}}"#);
    for filter in ["state==corrupt", "v<0"] {
        let report = check(&format!("each = '{filter}'; at_most = 0"), &trace, &[]);
        assert_eq!((report.findings.len(), shortfalls(&report)), (0, vec![Shortfall::Partial]), "{filter}");
    }
}

#[test]
fn a_field_can_have_a_number_or_a_word() {
    let trace = trace("my.a leader=1; my.a leader=none");
    let report = check("each = 'leader==none'; at_most = 1", &trace, &[]);
    assert_eq!((report.findings.len(), shortfalls(&report)), (0, vec![]));
}

#[test]
fn any_other_such_word_is_refused() {
    let invalid = ["len(log)>3", "log[0]=1", "0<n", "n>last-1", "n<>1", "n===1", "n=<1", "n=>1", "n==", "n ==", "== 1"];
    let combined = ["1<n<5", "topic:a == 1", "a==1&&b==2", "a==1,b==2", "a==1 || b==2", "balance <0", "name>\"b\""];
    for filter in invalid.into_iter().chain(combined) {
        let error = settings(&format!("each = '{filter}'; at_most = 0")).expect_err(filter);
        assert!(error.starts_with(":3: ") && error.contains('`'), "{error}");
    }
    for filter in ["err==<nil>", "key==YQ==", "n<-1", "lock >5ms", "why==\"a==b\"", "src:a=b", "done!"] {
        settings(&format!("each = '{filter}'; at_most = 0")).expect(filter);
    }
}

#[test]
fn the_story_has_the_messages_of_the_instance_that_failed() {
    let trace = trace(
        "msg.send peer=0 msg=1 method=Old; msg.recv peer=1 msg=1; my.decide peer=0 txn=1 v=a; my.decide peer=1 txn=1 v=a;
         msg.send peer=0 msg=2 method=Prepare; msg.recv peer=1 msg=2; my.ready peer=1 txn=2;
         my.decide peer=1 txn=2 v=a; my.decide peer=0 txn=2 v=b",
    );
    let report = check("each = 'kind:my.decide'; per = 'txn'; same = 'v'", &trace, &[]);
    let story = Stories::new(&Facts::new(&trace, &[])).of_finding(&report, 0, None).unwrap();
    assert_eq!(Vec::from_iter(story.steps.iter().map(|step| step.event.0)), [4, 5, 6, 7, 8]);
    assert_eq!(Vec::from_iter(story.arrows.iter().map(|arrow| &*arrow.label)), ["Prepare"]);
}

#[test]
fn a_pause_is_in_the_lane_of_its_peer() {
    let trace = trace_from_jsonl(
        r#"{"ts":1,"peer":0,"task":1,"kind":"my.a"}
        {"ts":2,"task":1,"kind":"fault","what":"pause","rule":0,"for":5}
        {"ts":7,"peer":0,"task":1,"kind":"my.a"}"#,
    );
    let report = check("each = 'topic:my'; at_most = 1", &trace, &[]);
    let story = Stories::new(&Facts::new(&trace, &[])).of_finding(&report, 0, None).unwrap();
    assert_eq!((story.steps.len(), story.headings.len()), (3, 1));
}

#[test]
fn a_violation_comes_before_the_failed_test_and_shows_its_fields() {
    let trace = trace(r#"log peer=0 msg=decided args={"v":1}; test.end verdict=fail"#);
    let report = report::check(&trace, &[], &settings("each = 'decided'; at_most = 0").unwrap().options);
    let shown = Vec::from_iter(report.groups().iter().map(|group| &report.findings[group.shown]));
    assert_eq!(shown[0].witnesses[0].text, r#"peer 0 logs "decided" (v=1)"#);
    assert_eq!((shown[1].detector, shown[1].caused_by.len()), ("test-failed", 0));
}

#[test]
fn a_bad_rule_gets_its_line_and_a_remedy() {
    for (rule, expected) in [
        ("same = 'v'", ":1: missing `each`: expected a filter"),
        ("each = 'a'", ":1: the rule requires nothing: add one of same, "),
        ("each = 'term:x'; same = 'v'", ":3: invalid term filter `term:x`: expected"),
        ("each = 'a'; followed-by = 'b'", ":4: unknown key `followed-by` in [[rule]]: did you mean `followed_by`?"),
        ("each = 'a'; same = 'v'; at_most = 1", ":5: the rule has both `same` and `at_most`"),
        ("each = 'a'; same = 'v'; within = '1s'", ":5: `within` needs `followed_by`"),
        ("each = 'a'; followed_by = 'b'; within = 5", ":5: invalid `within`: expected a time in quotes"),
        ("each = 'a'; same = []", ":4: invalid `same`: expected a field's name"),
        ("each = 'a'; at_most = -1", ":4: invalid `at_most`: expected a whole number"),
        ("each = 'a'; at_most = 1; [[rule]]; name = 'r'", ":6: invalid `name`: a detector or another"),
    ] {
        let error = settings(rule).unwrap_err();
        assert!(error.starts_with(expected), "{error}");
    }
}

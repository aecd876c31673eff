//! Tests of the importers for Go's goroutine dumps, profiles, race reports and test output.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::formats::{DUMP, RACE, TEST_JSON};
use crate::test_support::import;

const RACE_REPORT: &str =
    "WARNING: DATA RACE\nRead at 0x10 by goroutine 7:\n  runtime.mapaccess1()\n      /go/runtime/map.go:1 +0x1
  go.example/kv.get()\n      C:/my lab/kv.go:48 +0xf8\n\nPrevious write at 0x10 by main goroutine:\n  main.put()
      kv.go:46 +0x5c\n\nGoroutine 7 (running) created at:\n  main.main()\n      kv.go:9 +0x1\n==================\n";

fn goroutine(id: usize, line: u16, argument: &str) -> String {
    format!(
        "\ngoroutine {id} [semacquire, 9 minutes]:\nsync.(*Mutex).lockSlow({argument})\n\t/go/sync/mutex.go:1 +0x1\n\
         6.5840/labrpc.call(...)\n\tlabrpc.go:2\n6.5840/raft.(*Raft).tick({{0x1, 0x2}})\n\traft.go:{line} +0x2\n"
    )
}

fn select(events: &[Value], key: &str, value: &str, fields: [&str; 2]) -> Value {
    events.iter().filter(|event| event[key] == value).map(|event| json!(fields.map(|field| &event[field]))).collect()
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn each_goroutine_has_the_users_line_and_only_a_reliable_address(
        waits in prop::collection::vec((any::<u16>(), "0x[0-9a-f]{4}\\??"), 1..9),
    ) {
        let text: String = waits.iter().zip(1..).map(|((line, address), id)| goroutine(id, *line, address)).collect();
        let expected = waits.iter().map(|(line, address)| json!([format!("raft.go:{line}"), (!address.ends_with('?')).then_some(address)]));
        prop_assert_eq!(select(&import(&DUMP, &text).0, "state", "sync.Mutex.Lock", ["src", "object"]), expected.collect::<Value>());
    }

    #[test]
    fn labels_do_not_change_a_goroutine(value in "[ -~]{0,12}", is_inside in any::<bool>()) {
        let labels = if is_inside { format!(" labels:{{\"k\": {value:?}}}]:") } else { format!("] {{k: {value:?}, n: 1}}:") };
        let plain = goroutine(1, 7, "0x1") + &goroutine(2, 8, "0x2");
        prop_assert_eq!(import(&DUMP, &plain.replace("]:", &labels)).0, import(&DUMP, &plain).0);
    }

    #[test]
    fn each_stack_of_a_profile_has_its_count_line_and_state(
        groups in prop::collection::vec((1..u32::MAX, any::<u16>(), 0..4_usize), 1..9),
        gap in "\t{1,3}| {1,9}",
    ) {
        let (innermost, states) = (
            [&[][..], &["time.Sleep"], &["internal/sync.runtime_SemacquireMutex", "sync.(*Mutex).Lock"], &["sync.(*Mutex).Lock"]],
            ["channel or running", "sleep", "sync.Mutex.Lock", "channel or running"],
        );
        let mut text = format!("goroutine profile: total {}\n", groups.iter().map(|it| u64::from(it.0)).sum::<u64>());
        for (count, line, kind) in &groups {
            text += &format!("{count} @ 0x1 0x2\n# labels: {{\"a\":\"b+0x1 c.go:1\"}}\n");
            text.extend(innermost[*kind].iter().map(|name| format!("#{gap}0x1{gap}{name}+0x2{gap}/go/std.go:3\n")));
            text += &format!("#{gap}0x2{gap}kv.example/kv.(*DB).Put+0x4{gap}C:/my lab/kv.go:{line}\n\n");
        }
        let (events, summary) = import(crate::detect(text.as_bytes(), &[]).unwrap(), &text);
        let expected = groups.iter().map(|(count, line, kind)| {
            let subject = if *count == 1 { "goroutine" } else { "goroutines" };
            json!([format!("{count} {subject} [{}] in kv.(*DB).Put", states[*kind]), format!("C:/my lab/kv.go:{line}")])
        });
        prop_assert_eq!(select(&events, "topic", GOROUTINE_TOPIC, ["msg", "src"]), expected.collect::<Value>());
        prop_assert!(summary.gaps.is_empty());
        prop_assert_eq!(import(&DUMP, text.rsplit_once(" @ ").unwrap().0).1.gaps.iter().filter(|gap| gap.contains("account")).count(), 1);
    }

    #[test]
    fn damaged_reports_never_panic(
        lines in prop::collection::vec(prop::sample::select(Vec::from_iter(SUITE.iter().flat_map(|it| it.1.lines()))), 0..30),
        cut in 0..40_usize,
    ) {
        import(&DUMP, &lines.iter().map(|line| line.chars().take(cut).collect::<String>() + "\n").collect::<String>());
    }

    #[test]
    fn other_output_does_not_change_a_race(at in 0..15_usize, noise in "S[0-9] [a-z ]{0,20}") {
        let mut lines: Vec<_> = RACE_REPORT.lines().collect();
        lines.insert(at, &noise);
        let accesses = select(&import(&RACE, &lines.join("\n")).0, "topic", RACE_TOPIC, ["kind", "src"]);
        prop_assert_eq!(accesses, json!([["var.write", "kv.go:46"], ["var.read", "C:/my lab/kv.go:48"]]));
    }

    #[test]
    fn split_and_interleaved_packages_keep_their_reports(size in 5..90_usize) {
        let output = format!("{RACE_REPORT}panic: test timed out after 1s\n{}", goroutine(1, 7, "0x1"));
        let both = |action, output: &str| {
            ["a", "b"].map(|package| json!({"Action": action, "Package": package, "Test": "TestX", "Output": output}).to_string() + "\n").concat()
        };
        let parts: String = output.as_bytes().chunks(size).map(|part| both("output", str::from_utf8(part).unwrap())).collect();
        let (events, _) = import(&TEST_JSON, &(both("run", "") + &parts + &both("fail", "")));
        for (key, value, field, expected) in [
            ("kind", "var.write", "src", "kv.go:46"),
            ("topic", GOROUTINE_TOPIC, "src", "raft.go:7"),
            ("verdict", "fail", "why", "test timed out after 1s"),
        ] {
            prop_assert_eq!(select(&events, key, value, ["test", field]), json!([["TestX", expected], ["TestX#2", expected]]));
        }
    }
}

#[test]
fn the_cause_of_a_dump_decides_its_finding() {
    for (cause, expected) in [
        ("panic: index out of range [recovered]", "task.end"),
        ("panic: \n\nmock: Unexpected Method Call", "task.end"),
        ("panic:\u{a0}test timed out after 1s", "test.end"),
        ("fatal error: concurrent map writes", "task.end"),
        ("fatal error: all goroutines are asleep - deadlock!", "test.end"),
        ("^\\SIGQUIT: quit", "test.end"),
    ] {
        let (events, _) =
            import(&DUMP, &format!("{cause}\n{}{}FAIL\tlab\t1.0s\n", goroutine(1, 7, ""), goroutine(2, 8, "")));
        let ends = events.iter().filter_map(|event| event["kind"].as_str()).filter(|kind| kind.ends_with(".end"));
        assert_eq!(Vec::from_iter(ends), [expected], "{cause}");
    }
}

/// The methods of a testify suite: the name, the output, and the location and message of the failure.
const SUITE: [(&str, &str, &str); 2] = [
    (
        "TestStore/TestEqual",
        "    s_test.go:19: \n        \tError Trace:\t/src/s_test.go:19\n        \t            \t/src/s_test.go:30
        \tError:      \tNot equal: \n        \t            \texpected: 1\n        \tTest:       \tTestStore/TestEqual
        \tMessages:   \tnode 2\n    s_test.go:18: torn down\n",
        "s_test.go:19: assertion failed: Not equal: expected: 1 Messages: node 2",
    ),
    (
        "TestStore/TestFlush",
        "    s_test.go:18: torn down\n    suite.go:77: test panicked: \n        \n        mock: Unexpected Method Call
        -----------------------------\n        \t\t0: 7\n        goroutine 8 [running] {a: b}:
        example.test/s.(*Store).TearDown()\n        \t/src/s_test.go:2 +0x1\n        panic({0x1?, 0x2?})
        \t/go/src/runtime/panic.go:860 +0x13a\n        github.com/stretchr/testify/mock.(*Mock).fail(0x1)
        \t/go/pkg/mod/testify/mock.go:322 +0x125\n        example.test/s.(*disk).Write(...)\n        \t/src/s_test.go:14
        example.test/s.(*Store).TestFlush(0x0?)\n        \t/src/s_test.go:23 +0xc8\n",
        "/src/s_test.go:14: test panicked: mock: Unexpected Method Call 0: 7",
    ),
];

#[test]
fn each_method_of_a_suite_fails_with_its_own_message_in_every_output_mode() {
    let each = |line: &dyn Fn(&str, &str) -> String| SUITE.map(|(name, output, _)| line(name, output)).concat();
    let verdicts = each(&|name, _| format!("    --- FAIL: {name} (0.00s)\n"));
    let verbose = format!(
        "=== RUN   TestStore\n{}--- FAIL: TestStore (0.00s)\n{verdicts}FAIL\n",
        each(&|name, output| format!("=== RUN   {name}\n{output}"))
    );
    let nested = |output: &str| output.lines().map(|line| format!("    {line}\n")).collect::<String>();
    let quiet = each(&|name, output| format!("    --- FAIL: {name} (0.00s)\n{}", nested(output)));
    let record =
        |action, name: &str, output: &str| format!("{}\n", json!({"Action": action, "Test": name, "Output": output}));
    let methods =
        each(&|name, output| record("run", name, "") + &record("output", name, output) + &record("fail", name, ""));
    for (format, text) in [
        (&DUMP, verbose),
        (&DUMP, format!("--- FAIL: TestStore (0.00s)\n{quiet}FAIL\n")),
        (&TEST_JSON, record("run", "TestStore", "") + &methods + &record("fail", "TestStore", "")),
    ] {
        let (events, _) = import(format, &text);
        let failures = events.iter().filter(|event| event["verdict"] == "fail").map(|event| {
            let why = event["why"].as_str().unwrap_or_default();
            let src = event["src"].as_str().map(|src| format!("{src}: ")).unwrap_or_default();
            (event["name"].as_str().unwrap(), src.clone() + why.trim_start_matches(&src))
        });
        assert_eq!(Vec::from_iter(failures), SUITE.map(|(name, _, why)| (name, why.to_owned())), "{text}");
        assert!(events.iter().all(|event| event["topic"] != GOROUTINE_TOPIC), "{text}");
    }
}

#[test]
fn a_mock_that_panics_gives_a_message_and_no_peers() {
    let (events, _) = import(&DUMP, "--- FAIL: TestX (0.00s)\npanic: \n\n\tmock: Unexpected Method Call\n\t\t0: 7\n");
    assert_eq!(
        select(&events, "verdict", "fail", ["name", "why"]),
        json!([["TestX", "panic: mock: Unexpected Method Call"]])
    );
    assert!(events.iter().all(|event| event["peer"].is_null()));
}

#[test]
fn a_ci_prefix_does_not_hide_a_record() {
    let line = r#"2026-03-04T05:06:07.1234567Z {"Action":"fail","Package":"m","Test":"TestA"}"#;
    assert!((TEST_JSON.recognizes)(line));
    assert_eq!(
        select(&import(&TEST_JSON, line).0, "kind", "test.end", ["name", "verdict"]),
        json!([["TestA", "fail"]])
    );
}

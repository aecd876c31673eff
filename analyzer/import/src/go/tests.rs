//! Property tests of the Go importers.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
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

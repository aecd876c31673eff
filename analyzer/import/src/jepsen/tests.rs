//! Tests of the history importers.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::{FORMAT, LOG};
use crate::test_support::import;

const KEYS: &str = include_str!("../../fuzz/seeds/jepsen/keys.edn");
const ROWS: &str = include_str!("../../fuzz/seeds/jepsen-log/cas.log");

fn column(events: &[Value], name: &str) -> Value {
    events.iter().filter_map(|event| event.get(name).cloned()).collect()
}

fn completed(name: &str, value: &str) -> String {
    ["invoke", "ok"].map(|kind| format!("{{:process 0, :type :{kind}, :f :{name}, :value {value}}}\n")).concat()
}

#[test]
fn reads_independent_keys_in_any_layout() {
    let (events, summary) = import(crate::detect(KEYS.as_bytes(), &[]).unwrap(), KEYS);
    assert_eq!(summary.gaps, [""; 0]);
    assert_eq!(column(&events, "key"), json!([7, 8]));
    assert_eq!(column(&events, "args"), json!([[1, 2]]));
    assert_eq!(column(&events, "outcome"), json!(["unknown", "ok"]));
    assert_eq!(column(&events, "result"), json!([3]));
    assert_eq!(column(&events, "line"), json!([2, 3, 6, 7, 7]));
    assert_eq!(column(&events, "ts"), json!([20, 20, 20, 20, 20]));
}

#[test]
fn reads_log_rows() {
    let (events, _) = import(crate::detect(ROWS.as_bytes(), &[]).unwrap(), ROWS);
    assert_eq!(column(&events, "args"), json!([[1, 2]]));
    assert_eq!(column(&events, "outcome"), json!(["fail"]));
}

#[test]
fn unsupported_and_damaged_histories_are_gaps() {
    let read = completed("read", "1");
    for (text, reason) in [
        (completed("add", "1") + &read, "unsupported workload (:add, :read)"),
        (completed("read", "{0 10}"), "unsupported workload"),
        (completed("read", "[[:r 0 1] [:r 1 1]]"), "unsupported workload"),
        (completed("write", "[1") + &read, "invalid operations"),
        (completed("write", &("[".repeat(100_000) + &"]".repeat(100_000))) + &read, "invalid operations"),
        (completed("write", &("#a ".repeat(100_000) + "1")) + &read, "invalid operations"),
        (completed("write", "1").replacen('1', "nil", 1), "value differs"),
        (completed("write", "1 :index 0"), "duplicate `:index`"),
        (read.replace("invoke", "ok") + &read, "line 1: completion without"),
    ] {
        let (events, summary) = import(&FORMAT, &text);
        assert!(summary.gaps[0].contains(reason), "{summary:?}");
        assert_eq!(column(&events, "model")[0], "unsupported");
    }
}

#[test]
fn a_register_starts_at_zero_only_if_that_is_its_first_value() {
    let is_zeroed = |text: &str| import(&FORMAT, text).0[0]["client"] == "initial";
    let zero = completed("read", "0");
    assert!(is_zeroed(&zero));
    assert_eq!(import(&FORMAT, &zero).1.gaps.len(), 1);
    assert!(!is_zeroed(&completed("read", "[7 0]")));
    assert!(!is_zeroed(&(completed("write", "1") + &zero)));
    assert!(!is_zeroed(&(completed("read", "nil") + &zero)));
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn values_survive_any_whitespace(number: i64, text in "[!-+.-~é]{0,12}", space in "[ ,\t\n]{1,3}") {
        let history = completed("write", &number.to_string()) + &completed("write", &json!(text).to_string());
        let (events, _) = import(&FORMAT, &history.replace(' ', &space));
        prop_assert_eq!(column(&events, "args"), json!([number, json!(text).to_string()]));
    }

    #[test]
    fn a_return_without_a_call_is_always_a_gap(cuts: [prop::sample::Index; 2], noise in "[ -~\né]{0,6}") {
        for (format, text) in [(&FORMAT, KEYS), (&LOG, ROWS)] {
            let [end, start] = cuts.map(|cut| cut.index(text.len()));
            let (events, summary) = import(format, &[&text[..end], &noise, &text[start..]].concat());
            let count = |kind: &str| events.iter().filter(|event| event["kind"] == kind).count();
            prop_assert!(count("op.return") <= count("op.call") || !summary.gaps.is_empty());
        }
    }
}

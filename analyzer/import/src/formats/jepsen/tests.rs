//! Tests of the importers for Jepsen histories, in EDN and log format.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::{FORMAT, LOG};
use crate::test_support::import;

const KEYS: &str = include_str!("../../../fuzz/seeds/jepsen/keys.edn");
const ROWS: &str = include_str!("../../../fuzz/seeds/jepsen-log/cas.log");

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

#[test]
fn a_cas_may_have_its_key_in_front() {
    let history = |cas| import(&FORMAT, &(completed("write", "[7 1]") + &completed("cas", cas)));
    assert_eq!(history("[7 1 2]"), history("[7 [1 2]]"));
    assert_eq!(column(&history("[7 1 2]").0, "args"), json!([1, [1, 2]]));
}

#[test]
fn the_depth_is_limited_before_the_parse() {
    // These are unclosed, so the parser would call them invalid.
    for level in ["{:a ", "[", "(", "#{", "#a ", "#_ ", "#a #_ [] ", "[\\] \"]\" ;]\n"] {
        assert!(super::edn::parse(&level.repeat(99)).unwrap_err().contains("nested"), "{level}");
    }
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn only_nesting_counts_as_depth(depth in 1..60_usize, item in r#""[(\[{#]{0,40}"|#a 1|#_ x|\[\]|#\{1\}"#) {
        let text = format!("{}{}{}", "[".repeat(depth), format!("{item} ").repeat(40), "]".repeat(depth));
        prop_assert!(depth == 32 || super::edn::parse(&text).is_ok() == (depth < 32), "{text}");
    }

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

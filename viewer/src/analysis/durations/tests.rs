//! Tests which rows the tables have, and their order.

use peerscope_trace::model::{PeerId, Trace};
use peerscope_trace::testing::{trace_and_problems, trace_from_jsonl};

use super::*;

/// Each row as `duration, name, peer, outcome`.
fn table(jsonl: &str, listing: Listing, wish: &Wish, order: Order) -> Vec<String> {
    table_of(&trace_from_jsonl(jsonl), listing, wish, order)
}

fn table_of(trace: &Trace, listing: Listing, wish: &Wish, order: Order) -> Vec<String> {
    let facts = Facts::new(trace, &[]);
    let columns = [Column::Duration, Column::Name, Column::Peer, Column::Outcome];
    let line = |row| columns.map(|column| column.text(&facts, row, wish.clock)).join(", ");
    let durations = Durations::new(&facts, listing, wish, order);
    durations.rows.iter().map(line).collect()
}

fn longest_first(jsonl: &str, listing: Listing) -> Vec<String> {
    table(jsonl, listing, &Wish::default(), Order::default())
}

const CALLS: &str = r#"
    {"ts":10,"peer":10,"task":1,"term":1,"kind":"rpc.send","rpc":1,"method":"Vote","to":2}
    {"ts":20,"peer":2,"task":2,"term":2,"kind":"rpc.send","rpc":2,"method":"Append","to":10}
    {"ts":30,"peer":2,"task":3,"term":2,"kind":"rpc.send","rpc":3,"method":"Vote","to":10}
    {"ts":40,"peer":10,"task":1,"term":1,"kind":"rpc.return","rpc":1,"outcome":"ok"}
    {"ts":90,"peer":2,"task":3,"term":2,"kind":"rpc.return","rpc":3,"outcome":"timeout"}
"#;
const SLOW: &str = "60 ns, Vote, peer 2, timed out";
const QUICK: &str = "30 ns, Vote, peer 10, ok";
const OPEN: &str = "unknown, Append, peer 2, unfinished";

#[test]
fn a_second_click_reverses_the_order_and_a_call_without_an_end_has_no_duration() {
    let after = |clicks: &[Column]| {
        let order = clicks.iter().fold(Order::default(), |order, column| order.after_click(*column));
        table(CALLS, Listing::Calls, &Wish::default(), order)
    };
    assert_eq!(after(&[]), [SLOW, QUICK, OPEN]);
    assert_eq!(after(&[Column::Duration]), [QUICK, SLOW, OPEN]);
    assert_eq!(after(&[Column::Start]), [QUICK, OPEN, SLOW]);
    assert_eq!(after(&[Column::Start, Column::Start]), [SLOW, OPEN, QUICK]);
    assert_eq!(after(&[Column::Name]), [OPEN, SLOW, QUICK]);
    assert_eq!(after(&[Column::Peer]), [SLOW, OPEN, QUICK], "2 is less than 10");
    assert_eq!(after(&[Column::Peer, Column::Peer]), [QUICK, SLOW, OPEN]);
    assert_eq!(after(&[Column::Peer, Column::Duration]), [SLOW, QUICK, OPEN]);
}

#[test]
fn only_the_chosen_peer_term_and_range_are_listed() {
    let of = |wish: Wish| table(CALLS, Listing::Calls, &wish, Order::default());
    assert_eq!(of(Wish { term: Some(2), ..Wish::default() }), [SLOW, OPEN]);
    assert_eq!(of(Wish { peer: Some(PeerId::from_index(0)), ..Wish::default() }), [QUICK]);
    assert_eq!(of(Wish { events: Some(1..2), ..Wish::default() }), [OPEN]);
    let simulated = of(Wish { clock: Clock::Simulated, ..Wish::default() });
    assert_eq!(simulated[0], "unknown, Vote, peer 10, ok", "the trace has no simulated times");
}

#[test]
fn a_span_lasts_from_an_enter_to_the_exit_of_the_same_task() {
    let spans = r#"
        {"ts":1,"peer":0,"task":1,"kind":"span.exit","span":9,"name":"earlier"}
        {"ts":10,"peer":0,"task":1,"kind":"span.enter","span":1,"name":"persist"}
        {"ts":11,"peer":1,"task":2,"kind":"span.enter","span":1,"name":"persist"}
        {"ts":12,"peer":0,"task":1,"kind":"span.enter","span":1,"name":"persist"}
        {"ts":15,"peer":0,"task":1,"kind":"span.exit","span":1,"name":"persist"}
        {"ts":30,"peer":0,"task":1,"kind":"span.exit","span":1,"name":"persist"}
    "#;
    let rows = [
        "20 ns, persist, peer 0, exited",
        "3 ns, persist, peer 0, exited",
        "unknown, earlier, peer 0, exited",
        "unknown, persist, peer 1, unfinished",
    ];
    assert_eq!(longest_first(spans, Listing::Calls), rows);
}

#[test]
fn an_unfinished_hold_or_wait_is_sorted_by_the_time_that_it_is_known_to_last() {
    let locks = r#"
        {"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":"a","seq":1}
        {"ts":12,"peer":0,"task":2,"kind":"lock.wait","lock":"a"}
        {"ts":20,"peer":0,"task":1,"kind":"lock.release","lock":"a","seq":1}
        {"ts":21,"peer":0,"task":2,"kind":"lock.acquire","lock":"a","seq":2}
        {"ts":30,"peer":0,"task":1,"kind":"lock.wait","lock":"a"}
        {"ts":90,"peer":0,"task":3,"kind":"log","msg":"still here"}
    "#;
    assert_eq!(longest_first(locks, Listing::Holds), ["≥ 69 ns, a, peer 0, unfinished", "10 ns, a, peer 0, released"]);
    assert_eq!(longest_first(locks, Listing::Waits), ["≥ 60 ns, a, peer 0, unfinished", "9 ns, a, peer 0, acquired"]);
}

#[test]
fn a_hold_whose_release_is_not_recorded_has_no_duration() {
    let locks = r#"
        {"ts":10,"peer":0,"task":1,"kind":"lock.acquire","lock":"a","seq":1}
        {"ts":80,"peer":0,"task":2,"kind":"lock.acquire","lock":"a","seq":2}
        {"ts":90,"peer":0,"task":2,"kind":"lock.release","lock":"a","seq":2}
    "#;
    assert_eq!(longest_first(locks, Listing::Holds), ["10 ns, a, peer 0, released", "unknown, a, peer 0, no release"]);
}

#[test]
fn the_holds_and_waits_of_a_killed_process_last_until_it_was_last_seen() {
    let killed = r#"{"peerscope":1,"unit":"ms","meta":{"census_at":3000000000}}
        {"ts":1000,"peer":0,"task":1,"kind":"lock.acquire","lock":"a","seq":1}
        {"ts":1500,"peer":0,"task":2,"kind":"lock.wait","lock":"a"}"#;
    let survivor = r#"{"peerscope":1,"unit":"ms"}
        {"ts":0,"peer":1,"task":1,"kind":"lock.acquire","lock":"b","seq":1}
        {"ts":2900,"peer":1,"task":1,"kind":"lock.release","lock":"b","seq":1}
        {"ts":9000,"peer":1,"task":1,"kind":"log","msg":"still here"}"#;
    let (trace, _) = trace_and_problems(&[killed, survivor]);
    let rows = |listing| table_of(&trace, listing, &Wish::default(), Order::default());
    assert_eq!(rows(Listing::Holds), ["2.9 s, b, peer 1, released", "≥ 2 s, a, peer 0, process ended"]);
    assert_eq!(rows(Listing::Waits), ["≥ 1.5 s, a, peer 0, process ended"]);
}

#[test]
fn the_failed_calls_include_the_one_way_messages_that_are_known_to_be_lost() {
    let jsonl = r#"
        {"ts":1,"peer":0,"kind":"msg.send","msg":1,"to":1,"method":"Arrives"}
        {"ts":2,"peer":1,"kind":"msg.recv","msg":1}
        {"ts":3,"peer":0,"kind":"msg.send","msg":2,"to":1,"method":"Dropped"}
        {"ts":4,"kind":"msg.drop","msg":2,"why":"queue full"}
        {"ts":5,"peer":0,"kind":"msg.send","msg":3,"to":1,"method":"UnderWay"}
        {"ts":6,"kind":"fault","what":"disconnect","peers":[1]}
        {"ts":7,"peer":0,"kind":"msg.send","msg":4,"to":1,"method":"CutOff"}
    "#;
    assert_eq!(
        table(jsonl, Listing::FailedCalls, &Wish::default(), Listing::FailedCalls.first_order()),
        [", Dropped, peer 0, lost; queue full", ", CutOff, peer 0, lost; peer 1 was disconnected"]
    );
}

#[test]
fn the_failed_calls_are_all_that_got_no_reply() {
    assert_eq!(longest_first(CALLS, Listing::FailedCalls), [SLOW, OPEN]);
    let canceled = longest_first(&CALLS.replace("timeout", "cancelled"), Listing::FailedCalls);
    assert_eq!(canceled, ["60 ns, Vote, peer 2, cancelled", OPEN]);
}

#[test]
fn a_hold_without_a_peer_has_that_of_its_lock() {
    let holds = r#"
        {"ts":10,"peer":1,"task":1,"kind":"lock.acquire","lock":"a","seq":1}
        {"ts":11,"peer":1,"task":1,"kind":"lock.release","lock":"a","seq":1}
        {"ts":20,"task":2,"kind":"lock.acquire","lock":"a","seq":2}
        {"ts":50,"task":2,"kind":"lock.release","lock":"a","seq":2}
        {"ts":60,"peer":1,"task":1,"kind":"lock.acquire","lock":"a","seq":3}
        {"ts":61,"peer":1,"task":1,"kind":"lock.release","lock":"a","seq":3}
    "#;
    let of_peer = Wish { peer: Some(PeerId(0)), ..Wish::default() };
    assert_eq!(table(holds, Listing::Holds, &of_peer, Order::default())[0], "30 ns, a, peer 1, released");
}

//! Tests how the timeline classifies messages: arrived, dropped, duplicated, late, stale or unanswered.

use super::*;

/// Asserts that the routes of the trace `jsonl` print as `expected`.
fn check_routes(jsonl: &str, expected: &str) {
    let trace = trace_from_jsonl(jsonl);
    let facts = Facts::new(&trace, &[]);
    let text = crate::data::scene::render::render_routes(&trace, &Scene::new(&facts));
    let lines = |text: &str| text.lines().map(|line| line.trim().to_owned()).filter(|line| !line.is_empty()).collect();
    let (found, expected): (Vec<String>, Vec<String>) = (lines(&text), lines(expected));
    assert_eq!(found, expected);
}

#[test]
fn a_call_that_is_never_answered() {
    check(
        r#"
        {"ts":1,"peer":0,"task":"caller","kind":"rpc.send","rpc":1,"to":1}
        {"ts":2,"peer":0,"task":"caller","kind":"rpc.send","rpc":2,"to":1}
        {"ts":3,"peer":1,"task":"handler","kind":"rpc.recv","rpc":2,"from":0}
        {"ts":4,"peer":1,"task":"handler","kind":"log","msg":"thinking"}
        "#,
        "== peer 0
        caller
        main: Alive 0..
        main: WaitsForReply 1..
        == peer 1
        handler
        main: Alive 2-3
        points: Line 3
        0 -> 1: 0>? Unanswered | 1>2 Unanswered",
    );
}

#[test]
fn duplicates_arrive_twice_and_one_reply_is_accepted() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"rpc.send","rpc":1,"to":1}
        {"ts":2,"peer":1,"kind":"rpc.recv","rpc":1,"from":0}
        {"ts":3,"peer":1,"kind":"rpc.recv","rpc":1,"from":0}
        {"ts":4,"peer":1,"kind":"rpc.reply","rpc":1}
        {"ts":5,"peer":0,"kind":"rpc.return","rpc":1}
        {"ts":6,"peer":1,"kind":"rpc.reply","rpc":1}
        "#,
        "0 -> 1: 0>1 | 0>2
        1 -> 0: reply 3>4 | reply 5>? NotTaken",
    );
}

#[test]
fn dropped_request_and_dropped_reply() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"rpc.send","rpc":1,"to":1}
        {"ts":2,"peer":0,"kind":"rpc.return","rpc":1,"outcome":"dropped"}
        {"ts":3,"peer":0,"kind":"rpc.send","rpc":2,"to":1}
        {"ts":4,"peer":1,"kind":"rpc.recv","rpc":2,"from":0}
        {"ts":5,"peer":1,"kind":"rpc.reply","rpc":2}
        {"ts":6,"peer":0,"kind":"rpc.return","rpc":2,"outcome":"dropped"}
        "#,
        "0 -> 1: 0>? Dropped | 2>3
        1 -> 0: reply 4>? Dropped",
    );
}

#[test]
fn late_and_stale_replies() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"term":1,"kind":"rpc.send","rpc":1,"to":1,"msg_term":1}
        {"ts":2,"peer":1,"kind":"rpc.recv","rpc":1,"from":0}
        {"ts":3,"peer":0,"term":1,"kind":"rpc.return","rpc":1,"outcome":"timeout"}
        {"ts":4,"peer":1,"kind":"rpc.reply","rpc":1}
        {"ts":5,"peer":0,"term":1,"kind":"rpc.send","rpc":2,"to":1,"msg_term":1}
        {"ts":6,"peer":1,"kind":"rpc.recv","rpc":2,"from":0}
        {"ts":7,"peer":1,"kind":"rpc.reply","rpc":2}
        {"ts":8,"peer":0,"term":2,"kind":"rpc.return","rpc":2}
        "#,
        "0 -> 1: 0>1 | 4>5
        1 -> 0: reply 3>? Late | reply 6>7 StaleTerm",
    );
}

#[test]
fn legs_without_a_recorded_send_have_no_length() {
    check_routes(
        r#"
        {"ts":1,"peer":1,"kind":"rpc.recv","rpc":1,"from":0}
        {"ts":2,"peer":1,"kind":"rpc.reply","rpc":1}
        {"ts":3,"peer":0,"kind":"rpc.send","rpc":2,"to":2}
        {"ts":4,"peer":0,"kind":"rpc.return","rpc":2}
        "#,
        "1 -> 0: reply 1>? Unanswered
        0 -> 1: 0>0
        0 -> 2: 2>?
        2 -> 0: reply 3>3",
    );
}

#[test]
fn one_way_messages() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"msg.send","msg":"a","to":1}
        {"ts":2,"peer":1,"kind":"msg.recv","msg":"a","from":0}
        {"ts":3,"peer":0,"kind":"msg.send","msg":"b","to":1}
        {"ts":4,"kind":"msg.drop","msg":"b","from":0,"to":1}
        {"ts":5,"peer":1,"kind":"msg.send","msg":"c","to":0}
        {"ts":6,"peer":1,"kind":"msg.recv","msg":"d"}
        "#,
        "? -> 1: 5>5
        0 -> 1: 0>1 | 2>? Dropped
        1 -> 0: 4>? Unanswered",
    );
}

#[test]
fn stale_reply_is_detected_without_a_term_in_the_request() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"term":1,"kind":"rpc.send","rpc":1,"to":1}
        {"ts":2,"peer":1,"term":1,"kind":"rpc.recv","rpc":1,"from":0}
        {"ts":3,"peer":1,"term":1,"kind":"rpc.reply","rpc":1}
        {"ts":4,"peer":0,"term":3,"kind":"rpc.return","rpc":1,"outcome":"ok"}
        "#,
        "0 -> 1: 0>1
        1 -> 0: reply 2>3 StaleTerm",
    );
}

#[test]
fn only_replies_sent_after_the_timeout_are_late() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"rpc.send","rpc":1,"to":1}
        {"ts":2,"peer":1,"kind":"rpc.recv","rpc":1,"from":0}
        {"ts":3,"peer":1,"kind":"rpc.reply","rpc":1}
        {"ts":6,"peer":0,"kind":"rpc.return","rpc":1,"outcome":"timeout"}
        {"ts":7,"peer":1,"kind":"rpc.reply","rpc":1}
        "#,
        "0 -> 1: 0>1
        1 -> 0: reply 2>? NotTaken | reply 4>? Late",
    );
}

#[test]
fn an_error_counts_as_a_reply_only_if_a_handler_has_sent_it() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"rpc.send","rpc":1,"to":1}
        {"ts":2,"peer":1,"kind":"rpc.recv","rpc":1,"from":0}
        {"ts":3,"peer":1,"kind":"rpc.reply","rpc":1}
        {"ts":4,"peer":0,"kind":"rpc.return","rpc":1,"outcome":"error"}
        {"ts":5,"peer":0,"kind":"rpc.send","rpc":2,"to":1}
        {"ts":6,"peer":0,"kind":"rpc.return","rpc":2,"outcome":"error"}
        "#,
        "0 -> 1: 0>1 | 4>? Unanswered
        1 -> 0: reply 2>3",
    );
}

#[test]
fn calls_that_share_an_id_are_not_paired() {
    let call = |ts: u32| {
        format!(
            r#"{{"ts":{ts},"peer":0,"kind":"rpc.send","rpc":7,"to":1}}
            {{"ts":{},"peer":1,"kind":"rpc.recv","rpc":7,"from":0}}
            {{"ts":{},"peer":1,"kind":"rpc.reply","rpc":7}}
            {{"ts":{},"peer":0,"kind":"rpc.return","rpc":7}}
            "#,
            ts + 1,
            ts + 2,
            ts + 3
        )
    };
    check_routes(
        &format!("{}{}", call(0), call(10)),
        "0 -> 1: 0>? Unknown | 1>1 Unknown | 5>5 Unknown
        1 -> 0: reply 2>? Unknown | reply 6>? Unknown",
    );
}

#[test]
fn a_lost_copy_is_lost_though_others_arrive() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"msg.send","msg":1,"to":1}
        {"ts":2,"peer":1,"kind":"msg.recv","msg":1,"from":0}
        {"ts":3,"kind":"msg.drop","msg":1,"from":0,"to":1}
        {"ts":4,"peer":1,"kind":"msg.recv","msg":1,"from":0}
        "#,
        "0 -> 1: 0>? Dropped | 0>1 | 0>3",
    );
}

#[test]
fn reply_is_stale_only_if_the_term_exceeds_that_of_the_request() {
    let answered = |msg_term: u32, now: u32, expected: &str| {
        let jsonl = format!(
            r#"
            {{"ts":1,"peer":0,"term":2,"kind":"rpc.send","rpc":1,"to":1,"msg_term":{msg_term}}}
            {{"ts":2,"peer":1,"kind":"rpc.recv","rpc":1,"from":0}}
            {{"ts":3,"peer":1,"kind":"rpc.reply","rpc":1}}
            {{"ts":4,"peer":0,"term":{now},"kind":"rpc.return","rpc":1,"outcome":"ok"}}
            "#
        );
        check_routes(&jsonl, &format!("0 -> 1: 0>1\n1 -> 0: reply 2>3{expected}"));
    };
    answered(1, 2, " StaleTerm");
    answered(2, 2, "");
    answered(3, 2, "");
}

#[test]
fn received_request_is_not_dropped_and_reply_after_return_is_not_accepted() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"rpc.send","rpc":1,"to":1}
        {"ts":2,"peer":1,"kind":"rpc.recv","rpc":1,"from":0}
        {"ts":3,"peer":0,"kind":"rpc.return","rpc":1,"outcome":"dropped"}
        {"ts":4,"peer":0,"kind":"rpc.send","rpc":2,"to":1}
        {"ts":5,"peer":1,"kind":"rpc.recv","rpc":2,"from":0}
        {"ts":6,"peer":0,"kind":"rpc.return","rpc":2,"outcome":"ok"}
        {"ts":7,"peer":1,"kind":"rpc.reply","rpc":2}
        "#,
        "0 -> 1: 0>1 Unanswered | 3>4
        1 -> 0: reply 6>? NotTaken",
    );
}

#[test]
fn calls_that_share_an_id_get_no_implied_reply() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"rpc.send","rpc":7,"to":1}
        {"ts":2,"peer":0,"kind":"rpc.return","rpc":7,"outcome":"ok"}
        {"ts":3,"peer":0,"kind":"rpc.send","rpc":7,"to":1}
        {"ts":4,"peer":0,"kind":"rpc.return","rpc":7,"outcome":"ok"}
        "#,
        "0 -> 1: 0>? Unknown",
    );
}

#[test]
fn a_message_without_an_id_is_certain_only_if_its_content_is_unique() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"peer.start","how":"fresh"}
        {"ts":10,"peer":0,"kind":"msg.send","to":1,"digest":1}
        {"ts":11,"peer":1,"kind":"msg.recv","from":0,"digest":1}
        {"ts":20,"peer":0,"kind":"msg.send","to":1,"digest":2}
        {"ts":30,"peer":0,"kind":"msg.send","to":1,"digest":2}
        {"ts":31,"peer":1,"kind":"msg.recv","from":0,"digest":2}
        "#,
        "0 -> 1: 1>2 | 4>5 Unknown",
    );
}

#[test]
fn missing_peers_are_taken_from_the_other_end() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"msg.send","msg":"a","to":1}
        {"ts":2,"peer":0,"kind":"msg.send","msg":"b","to":1}
        {"ts":3,"peer":1,"kind":"msg.recv","msg":"a"}
        {"ts":4,"kind":"msg.drop","msg":"b"}
        "#,
        "0 -> 1: 0>2 | 1>? Dropped",
    );
}

#[test]
fn reordered_and_duplicated_messages_are_counted() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1,"peer":0,"kind":"msg.send","msg":"a","to":1}
        {"ts":2,"peer":0,"kind":"msg.send","msg":"lost","to":1}
        {"ts":3,"peer":0,"kind":"msg.send","msg":"fast","to":1}
        {"ts":4,"peer":1,"kind":"msg.recv","msg":"fast"}
        {"ts":5,"peer":1,"kind":"msg.recv","msg":"a"}
        {"ts":6,"peer":1,"kind":"msg.recv","msg":"a"}
        "#,
    );
    let scene = Scene::new(&Facts::new(&trace, &[]));
    let [route] = &scene.routes[..] else { panic!("all go one way") };
    let legs = &route.legs;
    assert_eq!(
        [0, 1, 2, 3].map(|leg| (legs.overtook(leg), legs.is_copy(leg))),
        [(1, false), (1, true), (0, false), (0, false)]
    );
}

#[test]
fn a_message_that_cannot_arrive_is_lost_as_in_its_answer() {
    check_routes(
        r#"
        {"ts":1,"peer":1,"kind":"msg.recv","msg":9,"from":2}
        {"ts":2,"kind":"fault","what":"disconnect","peers":[1]}
        {"ts":3,"peer":0,"kind":"rpc.send","rpc":1,"to":1}
        {"ts":4,"peer":0,"kind":"rpc.return","rpc":1,"outcome":"timeout"}
        {"ts":5,"peer":0,"kind":"msg.send","msg":1,"to":1}
        "#,
        "0 -> 1: 2>? DroppedEitherWay | 4>? Dropped
        2 -> 1: 0>0",
    );
}

#[test]
fn a_canceled_call_takes_no_reply() {
    check_routes(
        r#"
        {"ts":1,"peer":0,"kind":"rpc.send","rpc":1,"to":1}
        {"ts":2,"peer":1,"kind":"rpc.recv","rpc":1,"from":0}
        {"ts":3,"peer":1,"kind":"rpc.reply","rpc":1}
        {"ts":4,"peer":0,"kind":"rpc.return","rpc":1,"outcome":"cancelled"}
        "#,
        "0 -> 1: 0>1
        1 -> 0: reply 2>? NotTaken",
    );
}

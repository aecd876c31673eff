//! Tests the pairing of messages by content.

use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::EventId;

use crate::detect::detector::Thresholds;
use crate::facts::Facts;
use crate::finding::Severity;
use crate::test_support::fixture::{END, detect_all};
use crate::test_support::raft::Random;
use crate::testing::{trace_and_problems, trace_from_jsonl};

/// The guessed pairs as `receive<-send`, named by their source lines.
fn guessed(jsonl: &str) -> String {
    let trace = trace_from_jsonl(jsonl);
    let name = |event: EventId| trace.event(event).src().unwrap_or("-").to_owned();
    let pairs: Vec<_> =
        trace.pairs().all().iter().map(|pair| format!("{}<-{}", name(pair.receive), name(pair.send))).collect();
    pairs.join(" ")
}

#[test]
fn a_call_without_ids_is_matched_in_both_directions() {
    let actual = guessed(
        r#"
        {"ts":0,"peer":2,"task":2,"kind":"log","msg":"here"}
        {"ts":1,"peer":1,"task":1,"kind":"rpc.send","method":"Ping","to":2,"src":"send"}
        {"ts":2,"peer":2,"task":2,"kind":"rpc.recv","method":"Ping","from":1,"src":"recv"}
        {"ts":3,"peer":2,"task":2,"kind":"rpc.reply","method":"Ping","to":1,"src":"reply"}
        {"ts":4,"peer":1,"task":1,"kind":"rpc.return","method":"Ping","from":2,"outcome":"ok","src":"return"}
        "#,
    );
    assert_eq!(actual, "recv<-send return<-reply");
}

#[test]
fn content_distinguishes_messages_of_one_link() {
    let actual = guessed(
        r#"
        {"ts":0,"peer":2,"task":2,"kind":"log","msg":"here"}
        {"ts":1,"peer":1,"task":1,"kind":"msg.send","method":"Append","to":2,"msg_term":1,"count":3,"src":"one"}
        {"ts":2,"peer":1,"task":1,"kind":"msg.send","method":"Append","to":2,"msg_term":2,"src":"two"}
        {"ts":3,"peer":2,"task":2,"kind":"msg.recv","method":"Append","from":1,"msg_term":2,"src":"a"}
        {"ts":4,"peer":2,"task":2,"kind":"msg.recv","method":"Append","from":1,"msg_term":1,"index":7,"src":"b"}
        {"ts":5,"peer":2,"task":2,"kind":"msg.recv","method":"Append","from":1,"msg_term":1,"src":"a duplicate"}
        {"ts":6,"peer":2,"task":2,"kind":"msg.recv","method":"Vote","from":1,"src":"of another method"}
        "#,
    );
    assert_eq!(actual, "a<-two b<-one");
}

#[test]
fn an_ambiguous_receive_gets_the_oldest_send() {
    let actual = guessed(
        r#"
        {"ts":0,"peer":2,"task":2,"kind":"log","msg":"here"}
        {"ts":1,"peer":1,"task":1,"kind":"msg.send","method":"Beat","to":2,"src":"one"}
        {"ts":2,"peer":1,"task":1,"kind":"msg.send","method":"Beat","to":2,"src":"two"}
        {"ts":3,"peer":2,"task":2,"kind":"msg.recv","method":"Beat","from":1,"src":"a"}
        "#,
    );
    assert_eq!(actual, "a<-one");
}

#[test]
fn an_abandoned_call_does_not_make_the_next_ambiguous() {
    let actual = guessed(
        r#"
        {"ts":0,"peer":2,"task":2,"kind":"log","msg":"here"}
        {"ts":1,"peer":1,"task":1,"kind":"rpc.send","method":"Ping","to":2,"src":"lost"}
        {"ts":2,"peer":1,"task":1,"kind":"rpc.return","method":"Ping","from":2,"outcome":"timeout","src":"timeout"}
        {"ts":3,"peer":1,"task":1,"kind":"rpc.send","method":"Ping","to":2,"src":"again"}
        {"ts":4,"peer":2,"task":2,"kind":"rpc.recv","method":"Ping","from":1,"src":"recv"}
        "#,
    );
    assert_eq!(actual, "recv<-again");
}

#[test]
fn a_message_with_an_id_is_never_guessed() {
    let actual = guessed(
        r#"
        {"ts":0,"peer":2,"task":2,"kind":"log","msg":"here"}
        {"ts":1,"peer":1,"task":1,"kind":"msg.send","msg":1,"method":"Beat","to":2}
        {"ts":3,"peer":2,"task":2,"kind":"msg.recv","method":"Beat","from":1}
        "#,
    );
    assert_eq!(actual, "");
}

const FRESH: &str = r#"{"ts":0,"peer":0,"kind":"peer.start","how":"fresh"}"#;

/// Peer 0 sends peer 1 a message with this digest.
fn send(ts: u64, digest: u64) -> String {
    format!(r#"{{"ts":{ts},"peer":0,"kind":"msg.send","method":"M","to":1,"digest":{digest}}}"#)
}

fn receive(ts: u64, digest: u64) -> String {
    format!(r#"{{"ts":{ts},"peer":1,"kind":"msg.recv","method":"M","from":0,"digest":{digest}}}"#)
}

/// The times of the send and the receive of each pair, and whether it is exact.
fn pairs(files: &[&[&str]]) -> Vec<(u64, u64, bool)> {
    let files = Vec::from_iter(files.iter().map(|lines| lines.join("\n")));
    let (trace, _) = trace_and_problems(&Vec::from_iter(files.iter().map(String::as_str)));
    let ts = |event| trace.event(event).ts();
    trace.pairs().all().iter().map(|pair| (ts(pair.send), ts(pair.receive), pair.is_exact)).collect()
}

#[test]
fn a_loss_does_not_shift_later_pairs() {
    let mut lines = vec![FRESH.to_owned()];
    let delivered = (1..=10).map(|beat| beat * 100).filter(|ts| *ts != 300);
    let expected = Vec::from_iter(delivered.map(|ts| (ts, ts + 1, false)));
    for ts in (1..=10).map(|beat| beat * 100) {
        lines.push(send(ts, 7));
        lines.extend((ts != 300).then(|| receive(ts + 1, 7)));
    }
    assert_eq!(pairs(&[&[&lines.join("\n")]]), expected);
    // Nor does it if one of the unique messages was very slow.
    lines.extend([send(2_000, 1), receive(2_001, 1), send(3_000, 2), receive(9_000, 2)]);
    assert_eq!(pairs(&[&[&lines.join("\n")]])[..9], expected);
}

#[test]
fn unique_content_is_exact_also_if_it_is_overtaken_or_duplicated() {
    let big = u64::MAX;
    let lines = [FRESH, &send(1, big), &send(2, big - 1), &receive(3, big - 1), &receive(900, big), &receive(901, big)];
    assert_eq!(pairs(&[&lines]), [(2, 3, true), (1, 900, true), (1, 901, true)]);
}

#[test]
fn content_is_not_known_to_be_unique_if_a_send_may_be_missing() {
    let header = |meta: &str| format!(r#"{{"peerscope":1,"unit":"ns","meta":{{{meta}}}}}{}{FRESH}"#, "\n");
    let after_start = |line: &str| format!("{FRESH}\n{line}");
    for (before, is_exact) in [
        (FRESH.to_owned(), true),
        (header(r#""filter":"lock=off""#), true),
        (header(r#""filter":"msg=off""#), false),
        (header(r#""ring":65536"#), false),
        (String::new(), false),
        (FRESH.replace("fresh", "attached"), false),
        (FRESH.replace("fresh", "restarted"), false),
        (after_start(r#"{"ts":1,"kind":"lost","events":1}"#), false),
        (after_start(r#"{"ts":1,"kind":"msg.send","method":"M","to":1,"digest":7}"#), false),
    ] {
        assert_eq!(pairs(&[&[&before, &send(2, 7), &receive(3, 7)]]), [(2, 3, is_exact)], "{before}");
    }
    assert_eq!(pairs(&[&[FRESH, &send(2, 7), &receive(3, 7), &send(4, 7)]]), [(2, 3, false)], "it is sent again");
}

#[test]
fn across_files_an_exact_pair_needs_one_clock_and_a_sender_that_lives_on() {
    let header =
        |boot: &str| format!(r#"{{"peerscope":1,"unit":"ns","boot":"{boot}","meta":{{"monotonic_start":5}}}}"#);
    let alive = r#"{"ts":9,"peer":0,"kind":"log","msg":"alive"}"#;
    for (boot, last, is_exact) in [("a", alive, true), ("b", alive, false), ("a", "", false)] {
        let actual = pairs(&[&[&header("a"), FRESH, &send(2, 7), last], &[&header(boot), &receive(3, 7)]]);
        assert_eq!(actual, [(2, 3, is_exact)], "{boot} {last}");
    }
}

#[test]
fn a_receive_without_a_sender_is_a_guess_and_one_from_a_stranger_is_not_paired() {
    let from = |field: &str| pairs(&[&[FRESH, &send(2, 7), &receive(3, 7).replace(r#""from":0,"#, field)]]);
    assert_eq!(from(""), [(2, 3, false)]);
    assert_eq!(from(r#""from":9,"#), []);
}

/// What a network does to messages, in percent.
#[derive(Clone, Copy, Debug, Default)]
struct Faults {
    lost: u64,
    late: u64,
    doubled: u64,
}

/// A message every 50 ms, of which a tenth is unique. It takes 1 to 5 ms, or up to 200 ms if it is late. Each end has
/// the message's true number in `number`.
fn heartbeats(seed: u64, faults: Faults) -> String {
    let mut random = Random::new(seed);
    let mut events = vec![(0, FRESH.to_owned())];
    for number in 1..=500 {
        let numbered = |line: String| line.replace('}', &format!(r#","number":{number}}}"#));
        let sent = number * 50_000;
        let digest = if random.chance(10) { number } else { 0 };
        events.push((sent, numbered(send(sent, digest))));
        for _ in 0..=u64::from(random.chance(faults.doubled)) {
            let longest = if random.chance(faults.late) { 199_000 } else { 4_000 };
            let received = sent + 1_000 + random.below(longest);
            events.extend((!random.chance(faults.lost)).then(|| (received, numbered(receive(received, digest)))));
        }
    }
    events.sort();
    Vec::from_iter(events.into_iter().map(|(_, line)| line)).join("\n")
}

#[test]
fn under_network_faults_exact_pairs_are_right_and_no_pair_orders_events() {
    let none = Faults::default();
    for (faults, least_percent) in [
        (none, 100),
        (Faults { lost: 5, ..none }, 100),
        (Faults { late: 20, ..none }, 70),
        (Faults { lost: 5, late: 20, doubled: 5 }, 50),
    ] {
        let mut receives = 0;
        let mut right = 0;
        let mut exact = 0;
        for seed in 0..20 {
            let trace = trace_from_jsonl(&heartbeats(seed, faults));
            assert_eq!(trace.edges().iter().count(), 0, "{faults:?}, seed {seed}");
            receives += trace.count_of(&[Kind::MsgRecv]);
            for pair in trace.pairs().all() {
                let number = |event| trace.event(event).field::<u64>("number").expect("each end has a number");
                let is_right = number(pair.send) == number(pair.receive);
                assert!(is_right || !pair.is_exact, "{faults:?}, seed {seed}: {pair:?}");
                right += usize::from(is_right);
                exact += usize::from(pair.is_exact);
            }
        }
        println!("{faults:?}: {right} of {receives} receives are paired rightly, {exact} exactly");
        assert!(right * 100 >= receives * least_percent && exact * 20 > receives, "{faults:?}");
    }
}

/// A step of a call from peer 0 to peer 1, whose ends have ids of their own. All requests are equal.
fn step(ts: u64, kind: &str, id: &str, rest: &str) -> String {
    let (peer, other) = if matches!(kind, "send" | "return") { (0, r#""to":1"#) } else { (1, r#""from":0"#) };
    let request = if matches!(kind, "send" | "recv") { format!(r#""method":"Beat",{other},"#) } else { String::new() };
    format!(r#"{{"ts":{ts},"peer":{peer},"task":"{id}","kind":"rpc.{kind}","rpc":"{id}",{request}{rest}"digest":7}}"#)
}

#[test]
fn a_call_with_a_reply_has_the_handler_that_ran_during_it() {
    let lines = [
        step(1, "send", "lost", ""),
        step(2, "return", "lost", r#""outcome":"timeout","#),
        step(3, "send", "answered", ""),
        step(4, "recv", "prompt", ""),
        step(5, "reply", "prompt", ""),
        step(6, "return", "answered", ""),
        step(7, "recv", "late", ""),
    ];
    let jsonl = format!("{FRESH}\n{}\n{}", lines.join("\n"), FRESH.replace(r#""ts":0,"peer":0"#, r#""ts":8,"peer":2"#));
    assert_eq!(pairs(&[&[&jsonl]]), [(3, 4, true), (5, 6, true), (1, 7, true)]);

    let trace = trace_from_jsonl(&jsonl);
    let rpc = |id| trace.tables().rpcs.get((), Id::Text(id));
    assert_eq!((rpc("prompt"), rpc("late")), (rpc("answered"), rpc("lost")));
    assert_eq!((trace.tables().rpcs.len(), trace.edges().iter().count()), (2, 3));
}

#[test]
fn ends_on_two_clocks_are_joined_but_not_ordered() {
    let (trace, _) = trace_and_problems(&[&step(1, "send", "call", ""), &step(2, "recv", "handler", "")]);
    assert_eq!((trace.tables().rpcs.len(), trace.edges().iter().count()), (1, 0));
    assert_eq!(trace.pairs().unordered(), [EventId(1)]);
}

#[test]
fn a_message_of_raft_without_a_send_or_a_peer_is_a_gap() {
    let role = r#"{"ts":0,"peer":1,"term":1,"kind":"role","role":"follower"}"#;
    let receive = step(1, "recv", "handler", r#""msg_term":1,"src":"net.rs:9","#);
    let gaps = |line: &str| {
        let (trace, problems) = trace_and_problems(&[&format!("{role}\n{line}")]);
        let gaps = detect_all(&trace, &problems).gaps.into_iter();
        Vec::from_iter(gaps.filter(|(detector, _)| *detector == "commit-without-quorum").map(|(_, gap)| gap.why))
    };
    assert!(gaps(&receive).contains(&"peer 1 receives messages that match no send on the same machine".into()));
    let peerless = receive.replace(r#""peer":1,"#, "");
    assert!(gaps(&peerless).contains(&"some messages belong to no peer, the first at net.rs:9".into()));
}

#[test]
fn a_deadlock_is_no_error_if_another_call_may_have_the_handler() {
    let severity = |earlier: &str| {
        let (trace, problems) = trace_and_problems(&[&format!(
            r#"{earlier}
            {{"ts":3,"peer":0,"task":1,"kind":"lock.acquire","lock":1}}
            {{"ts":4,"peer":1,"task":2,"kind":"lock.acquire","lock":2}}
            {{"ts":5,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Ask","to":1,"digest":7}}
            {{"ts":6,"peer":1,"task":2,"kind":"rpc.send","rpc":2,"method":"Ask","to":0,"digest":8}}
            {{"ts":7,"peer":1,"task":3,"kind":"rpc.recv","rpc":3,"method":"Ask","from":0,"digest":7}}
            {{"ts":8,"peer":1,"task":3,"kind":"lock.wait","lock":2}}
            {{"ts":9,"peer":0,"task":4,"kind":"rpc.recv","rpc":4,"method":"Ask","from":1,"digest":8}}
            {{"ts":10,"peer":0,"task":4,"kind":"lock.wait","lock":1}}
            {END}"#
        )]);
        let mut findings = detect_all(&trace, &problems).findings.into_iter();
        findings.find(|found| found.detector == "distributed-deadlock").map(|found| found.finding.severity())
    };
    assert_eq!(severity(""), Some(Severity::Error));
    let failed = r#"{"ts":1,"peer":0,"task":1,"kind":"rpc.send","rpc":9,"method":"Ask","to":1,"digest":7}
        {"ts":2,"peer":0,"task":1,"kind":"rpc.return","rpc":9,"outcome":"error"}"#;
    assert_eq!(severity(failed), Some(Severity::Warning));
}

#[test]
fn a_killed_peer_with_a_declared_state_has_not_voted_while_its_file_goes_on() {
    let file = |peer: u64, event: &str| {
        format!(
            r#"{{"peerscope":1,"unit":"ns","boot":"a","meta":{{"monotonic_start":5,"run":"r","declared_state":true}}}}
            {{"ts":1,"peer":{peer},"term":0,"kind":"peer.start","how":"fresh","members":[0,1]}}
            {event}"#
        )
    };
    let leads = r#"{"ts":2,"peer":0,"term":1,"kind":"vote","for":0}
        {"ts":5,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":20,"peer":0,"term":2,"kind":"vote","for":0}
        {"ts":21,"peer":0,"term":2,"kind":"role","role":"leader"}"#;
    let reported_terms = |last_ts: u64| {
        let follows = format!(r#"{{"ts":{last_ts},"peer":1,"term":1,"kind":"role","role":"follower"}}"#);
        let (trace, problems) = trace_and_problems(&[&file(0, leads), &file(1, &follows)]);
        let detector = crate::detect::registry::find("leader-without-majority").expect("it exists");
        let outcome = (detector.run)(&Facts::new(&trace, &problems), &Thresholds::default());
        Vec::from_iter(outcome.findings.iter().filter_map(|found| Some(found.term?.0)))
    };
    assert_eq!([3, 9, 30].map(reported_terms), [vec![], vec![1], vec![1, 2]]);
}

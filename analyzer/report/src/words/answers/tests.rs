//! The answers about small traces.

use peerscope_trace::testing::trace_from_jsonl;

use super::*;

/// Returns the answers that `ask` gets, with a line of text for each title and each row. Times are in ns.
fn asked(events: &str, ask: impl Fn(&Answers<'_, '_>) -> Vec<Answer>) -> Vec<String> {
    let trace = trace_from_jsonl(events);
    let facts = Facts::new(&trace, &[]);
    let mut texts = Vec::new();
    for answer in ask(&Answers::new(&facts, false)) {
        texts.push(answer.title);
        for line in answer.lines {
            let parts = line.parts.iter().map(|part| part.in_words(|event| trace.event(event).ts().to_string()));
            texts.push(format!("{}: {}", line.subject, Vec::from_iter(parts).join(" | ")));
        }
    }
    texts
}

/// Returns the answers about the first event at the time `ts`.
fn about(events: &str, ts: u64) -> Vec<String> {
    asked(events, |answers| answers.about(answers.facts.trace().events().find(|it| it.ts() == ts).unwrap().id()))
}

fn cluster(size: usize, events: &str) -> String {
    let members = Vec::from_iter(0..size);
    let start =
        |peer| format!(r#"{{"ts":0,"peer":{peer},"term":0,"kind":"peer.start","how":"fresh","members":{members:?}}}"#);
    Vec::from_iter((0..size).map(start)).join("\n") + events
}

const FAILED_ELECTION: &str = r#"
    {"ts":1,"kind":"fault","what":"drop"}
    {"ts":2,"kind":"fault","what":"disconnect","peers":[2]}
    {"ts":3,"peer":4,"term":4,"kind":"vote","for":4}
    {"ts":4,"peer":5,"term":3,"kind":"log.append","first":1,"entries":[{"term":3}]}
    {"ts":10,"peer":1,"term":4,"kind":"role","role":"candidate"}
    {"ts":11,"peer":1,"term":4,"kind":"rpc.send","rpc":0,"to":0,"method":"RequestVote","msg_term":4}
    {"ts":12,"peer":1,"term":4,"kind":"rpc.send","rpc":2,"to":2,"method":"RequestVote","msg_term":4,"Extra":"x","digest":7}
    {"ts":13,"peer":1,"term":4,"kind":"rpc.send","rpc":3,"to":3,"method":"RequestVote","msg_term":4}
    {"ts":14,"peer":1,"term":4,"kind":"rpc.send","rpc":4,"to":4,"method":"RequestVote","msg_term":4}
    {"ts":15,"peer":1,"term":4,"kind":"rpc.send","rpc":5,"to":5,"method":"RequestVote","msg_term":4,"last_index":0,"last_term":0}
    {"ts":16,"peer":1,"term":4,"kind":"rpc.send","rpc":6,"to":6,"method":"RequestVote","msg_term":4}
    {"ts":20,"peer":0,"term":4,"kind":"rpc.recv","rpc":0}
    {"ts":21,"peer":0,"term":4,"kind":"rpc.reply","rpc":0,"granted":true}
    {"ts":22,"peer":1,"term":4,"kind":"rpc.return","rpc":0,"outcome":"dropped"}
    {"ts":23,"peer":3,"term":4,"kind":"rpc.recv","rpc":3}
    {"ts":24,"peer":3,"term":4,"kind":"rpc.reply","rpc":3,"granted":true}
    {"ts":25,"peer":1,"term":4,"kind":"rpc.return","rpc":3,"outcome":"ok"}
    {"ts":26,"peer":4,"term":4,"kind":"rpc.recv","rpc":4}
    {"ts":27,"peer":4,"term":4,"kind":"rpc.reply","rpc":4,"granted":false}
    {"ts":28,"peer":1,"term":4,"kind":"rpc.return","rpc":4,"outcome":"ok"}
    {"ts":29,"peer":5,"term":4,"kind":"rpc.recv","rpc":5}
    {"ts":30,"peer":5,"term":4,"kind":"rpc.reply","rpc":5,"granted":false}
    {"ts":31,"peer":1,"term":4,"kind":"rpc.return","rpc":5,"outcome":"ok"}
    {"ts":32,"peer":6,"term":4,"kind":"rpc.recv","rpc":6}
    {"ts":33,"peer":6,"term":4,"kind":"rpc.reply","rpc":6,"granted":true}
    {"ts":40,"kind":"fault","what":"connect","peers":[2]}
    {"ts":50,"peer":1,"term":4,"kind":"rpc.return","rpc":2,"outcome":"dropped"}
    {"ts":60,"peer":1,"term":5,"kind":"term"}
    {"ts":70,"peer":1,"term":5,"kind":"rpc.return","rpc":6,"outcome":"ok"}
"#;

#[test]
fn an_election_lists_what_became_of_each_vote() {
    assert_eq!(
        about(&cluster(7, FAILED_ELECTION), 10),
        [
            "Election of term 4: peer 1 got 2 of 7 votes, and needed 4",
            "peer 0: granted; reply lost; the network was unreliable",
            "peer 2: request lost; peer 2 was disconnected",
            "peer 3: granted after 12 ns",
            "peer 4: refused: already voted for itself",
            "peer 5: refused: voter's log is newer (ends with entry 1 of term 3)",
            "peer 6: granted, but the reply took 54 ns, and the election was over",
        ]
    );
}

#[test]
fn a_call_has_its_arguments_and_the_cause_of_its_loss() {
    let events = cluster(7, FAILED_ELECTION);
    assert_eq!(
        about(&events, 50)[..5],
        [
            "RequestVote from peer 1 to peer 2: request lost",
            "why: peer 2 was disconnected",
            "arguments: term 4, Extra x",
            "reply: none",
            "steps: sent at 12 | given up at 50",
        ]
    );
    assert_eq!(about(&events, 33)[4], "late: the caller had moved from term 4 to 5");
}

#[test]
fn an_election_without_messages_counts_no_votes() {
    let events = r#"
        {"ts":1,"peer":0,"term":1,"kind":"role","role":"candidate"}
        {"ts":2,"peer":1,"term":1,"kind":"vote","for":0}
        {"ts":3,"peer":0,"term":1,"kind":"role","role":"leader"}
    "#;
    assert_eq!(
        about(&cluster(3, events), 3),
        [
            "Election of term 1: peer 0 won",
            "peer 1: voted for peer 0; no request recorded",
            "peer 2: no request recorded",
            "peer 0: became leader at 3",
        ]
    );
}

#[test]
fn votes_may_be_one_way_messages() {
    let events = r#"
        {"ts":1,"peer":0,"term":1,"kind":"role","role":"candidate"}
        {"ts":2,"peer":0,"term":1,"kind":"msg.send","msg":1,"to":1,"method":"MsgVote","msg_term":1}
        {"ts":3,"peer":0,"term":1,"kind":"msg.send","msg":2,"to":2,"method":"MsgVote","msg_term":1}
        {"ts":4,"kind":"msg.drop","msg":2,"why":"queue full"}
        {"ts":5,"peer":1,"term":1,"kind":"msg.recv","msg":1}
        {"ts":6,"peer":1,"term":1,"kind":"msg.send","msg":3,"to":0,"method":"MsgVoteResp","msg_term":1,"granted":true}
        {"ts":7,"kind":"msg.drop","msg":3}
    "#;
    let events = cluster(3, events);
    assert_eq!(
        about(&events, 1),
        [
            "Election of term 1: peer 0 got 1 of 3 votes, and needed 2",
            "peer 1: granted; reply lost; reason not recorded",
            "peer 2: request lost; queue full",
        ]
    );
    assert_eq!(about(&events, 4)[..2], ["MsgVote from peer 0 to peer 2: lost", "why: queue full"]);
}

#[test]
fn a_loss_is_blamed_only_on_a_fault_between_its_ends() {
    let why = |faults: &[&str], outcome: &str| {
        let faults = String::from_iter(faults.iter().map(|fault| format!("\n{{\"ts\":1,\"kind\":\"fault\",{fault}}}")));
        let calls = format!(
            r#"
            {{"ts":2,"peer":2,"kind":"rpc.recv","rpc":9}}
            {{"ts":3,"peer":0,"kind":"rpc.send","rpc":1,"to":1}}
            {{"ts":4,"peer":0,"kind":"rpc.return","rpc":1,"outcome":"{outcome}"}}"#
        );
        let trace = trace_from_jsonl(&cluster(4, &(faults + &calls)));
        let rpc = names::rpc_of(trace.events().next_back().unwrap()).unwrap();
        Answers::new(&Facts::new(&trace, &[]), false).delivery(rpc).describe(&trace)
    };
    let unknown = "request lost; reason not recorded";
    for (faults, expected) in [
        (&[r#""what":"partition","peers":[1]"#][..], "request lost; a partition separated the peers"),
        (&[r#""what":"partition","peers":[0,1]"#], unknown),
        (&[r#""what":"disconnect","peers":[2]"#], unknown),
        (&[r#""what":"crash","peers":[1]"#], "request lost; peer 1 was down"),
        (&[r#""what":"drop","peers":[1,2]"#], unknown),
        (&[r#""what":"drop","peers":[0,1]"#], "request lost; the network was unreliable"),
        (&[r#""what":"drop""#, r#""what":"heal""#], unknown),
    ] {
        assert_eq!(why(faults, "dropped"), expected, "{faults:?}");
    }
    // A slow message looks the same.
    assert_eq!(why(&[r#""what":"drop""#], "timeout"), "timed out");
}

#[test]
fn the_network_is_not_blamed_for_a_request_of_a_killed_incarnation() {
    let events = r#"
        {"ts":1,"kind":"fault","what":"drop"}
        {"ts":2,"peer":1,"kind":"rpc.recv","rpc":9}
        {"ts":3,"peer":0,"inc":0,"kind":"peer.stop","how":"killed"}
        {"ts":4,"peer":0,"inc":1,"kind":"peer.start","how":"restarted"}
        {"ts":5,"peer":0,"inc":0,"kind":"rpc.send","rpc":1,"to":1}
        {"ts":6,"peer":0,"inc":0,"kind":"rpc.return","rpc":1,"outcome":"dropped"}
    "#;
    assert_eq!(about(&cluster(2, events), 5)[1], "why: its sender had been killed before a restart");
}

#[test]
fn the_network_is_not_blamed_for_a_link_that_a_tester_cuts_without_a_record() {
    let why = |caller: &str, before: &str, during: &str| {
        let events = format!(
            r#"
            {{"ts":1,"kind":"fault","what":"drop"}}
            {{"ts":2,"peer":1,"kind":"rpc.recv","rpc":9}}
            {{"ts":3,"kind":"fault","what":"{before}","peers":[1]}}
            {{"ts":4,{caller},"kind":"rpc.send","rpc":1,"to":1,"method":"Get"}}
            {{"ts":5,"kind":"fault","what":"{during}","peers":[1]}}
            {{"ts":6,{caller},"kind":"rpc.return","rpc":1,"outcome":"dropped"}}"#
        );
        about(&cluster(2, &events), 4).swap_remove(1)
    };
    let clerk = r#""task":7"#;
    assert_eq!(why(clerk, "connect", "connect"), "why: not recorded");
    assert_eq!(why(clerk, "connect", "crash"), "why: not recorded");
    assert_eq!(why(clerk, "disconnect", "connect"), "why: not recorded");
    assert_eq!(why(clerk, "crash", "restart"), "why: peer 1 was down");
    assert_eq!(why(r#""peer":0"#, "connect", "connect"), "why: the network was unreliable");
}

#[test]
fn a_call_to_an_untraced_peer_is_not_blamed_on_its_request() {
    let events = r#"
        {"ts":1,"peer":0,"kind":"rpc.send","rpc":1,"to":1,"method":"Get"}
        {"ts":2,"peer":0,"kind":"rpc.return","rpc":1,"outcome":"dropped"}
    "#;
    assert_eq!(about(events, 1)[..2], ["Get from peer 0 to peer 1: request or reply lost", "why: not recorded"]);
}

#[test]
fn an_index_has_the_history_of_each_of_its_entries() {
    let events = r#"
        {"ts":1,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":2,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
        {"ts":3,"peer":1,"term":2,"kind":"role","role":"leader"}
        {"ts":4,"peer":1,"term":2,"kind":"log.append","first":1,"entries":[{"term":2},{"term":2}]}
        {"ts":5,"peer":0,"term":2,"kind":"log.truncate","from":1}
        {"ts":6,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{"term":2},{"term":2}]}
        {"ts":7,"peer":1,"term":2,"kind":"commit","index":2}
        {"ts":8,"peer":1,"term":2,"kind":"apply","index":1}
        {"ts":9,"peer":2,"term":2,"kind":"snapshot","last_index":2,"last_term":2,"how":"installed"}
    "#;
    let events = cluster(3, events);
    let index = |index| asked(&events, |it| it.about_index(it.facts.trace().peers().ids().next().unwrap(), index));
    let removed = [
        "Entry 1 of term 1: not committed; another entry took its index",
        "peer 0: appended as leader at 2 | removed at 5",
    ];
    let committed = [
        "Entry 1 of term 2: committed (1 of 2 entries at this index; see below)",
        "peer 1: appended as leader at 4 | committed at 7 | applied at 8",
        "peer 0: appended at 6",
        "peer 2: covered by a snapshot at 9",
    ];
    assert_eq!(index(1), [&committed[..], &removed].concat());
    assert_eq!(about(&events, 5), removed);
    assert_eq!(index(3), ["Entry 3: no append is recorded"]);
}

#[test]
fn an_entry_is_not_called_uncommitted_if_no_commit_is_recorded() {
    let events = cluster(1, "\n{\"ts\":1,\"peer\":0,\"kind\":\"log.append\",\"first\":1,\"entries\":[{\"term\":1}]}");
    assert_eq!(about(&events, 1)[0], "Entry 1 of term 1: whether it was committed is not recorded");
}

#[test]
fn a_hold_lists_who_waited_and_a_wait_who_held() {
    let events = r#"
        {"ts":1,"task":1,"kind":"lock.acquire","lock":"mu","src":"a/kv.go:7"}
        {"ts":2,"task":1,"kind":"sleep","for":5}
        {"ts":4,"task":2,"kind":"lock.wait","lock":"mu"}
        {"ts":7,"task":1,"kind":"sleep.end"}
        {"ts":9,"task":1,"kind":"lock.release","lock":"mu"}
        {"ts":10,"task":2,"kind":"lock.acquire","lock":"mu"}
        {"ts":11,"task":2,"kind":"lock.release","lock":"mu"}
    "#;
    let hold = about(events, 9);
    assert_eq!(hold[..2], ["task 1 held `mu` for 8 ns", "holder: acquired (kv.go:7) at 1 | released at 9"]);
    assert!(hold[2].starts_with("meanwhile: waited 5 ns"), "{hold:?}");
    assert_eq!(hold[3..], ["waiter: task 2, for 5 ns of the hold"]);
    let wait = about(events, 4);
    assert_eq!(wait[0], "task 2 waited 6 ns for lock `mu`");
    assert_eq!(wait[2], "held by: task 1, for 5 ns of the wait (kv.go:7)");
    assert_eq!(about(events, 11)[2], "waiters: none");
}

const CYCLE: &str = r#"
    {"ts":1,"task":1,"kind":"lock.acquire","lock":"a","seq":1}
    {"ts":2,"task":2,"kind":"lock.acquire","lock":"b","seq":1}
    {"ts":3,"task":1,"kind":"lock.wait","lock":"b"}
    {"ts":4,"task":2,"kind":"lock.wait","lock":"a"}
    {"ts":5,"task":3,"kind":"lock.wait","lock":"a"}
"#;

#[test]
fn a_wait_has_its_chain_up_to_the_root() {
    assert_eq!(
        about(CYCLE, 5),
        [
            "task 3 still waits for lock `a` when the trace ends",
            "task 3: waits for lock `a`, held by task 1",
            "task 1: waits for lock `b`, held by task 2",
            "task 2: waits for lock `a`, held by task 1",
            "at the end: blocked by a cycle",
        ]
    );
}

#[test]
fn the_waits_of_a_moment_are_grouped_by_their_roots() {
    let at = |event| asked(CYCLE, |answers| answers.about_waits_at(EventId(event), 0));
    assert_eq!(
        at(4),
        [
            "deadlock cycle: 2 tasks wait for each other",
            "task 1: has waited 2 ns for lock `b`, held by task 2 | has held `a` for 4 ns",
            "task 2: has waited 1 ns for lock `a`, held by task 1 | has held `b` for 3 ns",
            "blocked by the cycle",
            "task 3: waits for lock `a`, held by task 1",
        ]
    );
    assert_eq!(at(0), ["running, or blocked in untracked code", "task 1: holds `a`"]);
}

#[test]
fn many_waits_at_one_line_share_a_row() {
    let wait =
        |task: u32| format!("\n{{\"ts\":2,\"task\":{task},\"kind\":\"lock.wait\",\"lock\":\"a\",\"src\":\"a.go:3\"}}");
    let events =
        r#"{"ts":1,"task":1,"kind":"lock.acquire","lock":"a"}"#.to_owned() + &String::from_iter((2..9).map(wait));
    let lines = asked(&events, |answers| answers.about_waits_at(EventId(7), 0));
    assert_eq!(lines[1], "task 2: a.go:3: waits for lock `a`, held by task 1 | and 6 more at this line");
}

#[test]
fn a_fault_has_the_state_that_it_leaves_and_a_step_its_result() {
    let events = r#"
        {"ts":1,"kind":"span.enter","span":1,"name":"one","topic":"tester","call":"one(7)"}
        {"ts":2,"kind":"fault","what":"disconnect","peers":[1,2]}
        {"ts":3,"kind":"fault","what":"connect","peers":[1]}
        {"ts":5,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":7,"kind":"fault","what":"connect","peers":[2]}
        {"ts":9,"kind":"span.exit","span":1,"name":"one","topic":"tester","result":4}
        {"ts":10,"kind":"span.enter","span":2,"name":"one","topic":"tester","call":"one(8)"}
    "#;
    let events = cluster(3, events);
    assert_eq!(
        about(&events, 3),
        [
            "peer 2 is cut off or down, for 4 ns until the next fault",
            "peer 2: disconnected at 2 | for 5 ns",
            "this fault: connect of peer 1 at 3",
            "next fault: connect of peer 2 at 7",
            "next elected: peer 0 in term 1, 2 ns later",
        ]
    );
    assert_eq!(about(&events, 1), ["The test's `one(7)` returned 4 after 8 ns", "steps: called at 1 | returned at 9"]);
    assert_eq!(about(&events, 10)[0], "The test's `one(8)` did not return");
}

#[test]
fn a_refusal_names_the_vote_of_the_incarnation_that_replied() {
    let events = r#"
        {"ts":1,"peer":1,"inc":0,"kind":"peer.stop","how":"killed"}
        {"ts":2,"peer":1,"inc":0,"term":1,"kind":"vote","for":1}
        {"ts":3,"peer":1,"inc":1,"term":0,"kind":"peer.start","how":"restarted"}
        {"ts":4,"peer":1,"inc":1,"term":1,"kind":"rpc.recv","rpc":2,"from":2,"method":"RequestVote"}
        {"ts":4,"peer":1,"inc":1,"term":1,"kind":"vote","for":2}
        {"ts":4,"peer":1,"inc":1,"term":1,"kind":"rpc.reply","rpc":2,"granted":true}
        {"ts":5,"peer":2,"term":1,"kind":"role","role":"leader"}
        {"ts":6,"peer":0,"term":1,"kind":"role","role":"candidate"}
        {"ts":7,"peer":0,"term":1,"kind":"rpc.send","rpc":1,"to":1,"method":"RequestVote","msg_term":1}
        {"ts":8,"peer":1,"inc":1,"term":1,"kind":"rpc.recv","rpc":1}
        {"ts":9,"peer":1,"inc":1,"term":1,"kind":"rpc.reply","rpc":1,"granted":false}
        {"ts":10,"peer":0,"term":1,"kind":"rpc.return","rpc":1,"outcome":"ok"}
    "#;
    assert_eq!(
        about(&cluster(3, events), 6)[..2],
        ["Election of term 1: peer 0 did not become leader; peer 2 won", "peer 1: refused: already voted for peer 2"]
    );
}

#[test]
fn a_refusal_is_not_explained_by_the_state_of_another_incarnation() {
    let refusal = |first_life: &str, second_life: &str, replying: u32| {
        let events = format!(
            r#"
            {{"ts":1,"peer":1,"inc":0,"term":1,{first_life}}}
            {{"ts":2,"peer":1,"inc":0,"kind":"peer.stop","how":"killed"}}
            {{"ts":3,"peer":1,"inc":1,"term":0,"kind":"peer.start","how":"restarted"}}
            {{"ts":4,"peer":1,"inc":1,"term":1,{second_life}}}
            {{"ts":6,"peer":0,"term":1,"kind":"role","role":"candidate"}}
            {{"ts":7,"peer":0,"term":1,"kind":"rpc.send","rpc":1,"to":1,"method":"RequestVote","msg_term":1,"last_index":0,"last_term":0}}
            {{"ts":8,"peer":1,"inc":{replying},"term":1,"kind":"rpc.recv","rpc":1}}
            {{"ts":9,"peer":1,"inc":{replying},"term":1,"kind":"rpc.reply","rpc":1,"granted":false}}
            {{"ts":10,"peer":0,"term":1,"kind":"rpc.return","rpc":1,"outcome":"ok"}}"#
        );
        about(&cluster(3, &events), 6).swap_remove(1)
    };
    let nothing = r#""kind":"term""#;
    let vote = r#""kind":"vote","for":1"#;
    let request = r#""kind":"rpc.send","rpc":2,"to":2,"method":"RequestVote","msg_term":1"#;
    let entry = r#""kind":"log.append","first":1,"entries":[{"term":1}]"#;
    let unknown = "peer 1: refused: reason not recorded";
    assert_eq!(refusal(vote, nothing, 1), unknown);
    assert_eq!(refusal(request, nothing, 1), unknown);
    assert_eq!(refusal(nothing, vote, 0), unknown);
    assert_eq!(refusal(nothing, entry, 0), unknown);
    assert_eq!(refusal(vote, vote, 1), "peer 1: refused: already voted for itself");
}

#[test]
fn a_vote_that_never_comes_names_the_wait_of_its_handler() {
    let events = r#"
        {"ts":1,"peer":1,"task":3,"kind":"lock.acquire","lock":"mu"}
        {"ts":2,"peer":0,"task":1,"term":1,"kind":"role","role":"candidate"}
        {"ts":3,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":1,"to":1,"method":"RequestVote","msg_term":1}
        {"ts":4,"peer":1,"task":2,"kind":"rpc.recv","rpc":1}
        {"ts":5,"peer":1,"task":2,"kind":"lock.wait","lock":"mu"}
    "#;
    let expected = "peer 1: received, but its handler still waits for lock `mu`, held by task 3 of peer 1";
    assert_eq!(about(&cluster(2, events), 2)[1], expected);
}

#[test]
fn a_moment_between_events_counts_its_own_time_and_no_later_end() {
    let events = r#"
        {"ts":1,"task":1,"kind":"chan.sent","chan":"c","seq":1}
        {"ts":2,"task":2,"kind":"chan.received","chan":"c","seq":1}
        {"ts":3,"task":2,"kind":"chan.recv","chan":"c"}
        {"ts":90,"task":1,"kind":"task.end","how":"ok"}
    "#;
    let line = &asked(events, |answers| answers.about_waits_at(EventId(2), 53))[1];
    assert!(line.contains("has waited 50 ns") && line.contains("task 1 last sent"), "{line}");
}

#[test]
fn an_error_is_a_loss_only_if_the_request_cannot_have_arrived() {
    let answer = |fault: &str| {
        let events = format!(
            r#"
            {{"ts":1,"kind":"fault","what":"{fault}","peers":[1]}}
            {{"ts":2,"peer":0,"kind":"rpc.send","rpc":1,"to":1,"method":"Get"}}
            {{"ts":3,"peer":0,"kind":"rpc.return","rpc":1,"outcome":"error"}}"#
        );
        about(&cluster(2, &events), 2)
    };
    assert_eq!(answer("crash")[..2], ["Get from peer 0 to peer 1: request lost", "why: peer 1 was down"]);
    assert_eq!(answer("connect")[0], "Get from peer 0 to peer 1: failed with an error");
}

#[test]
fn a_gap_has_the_outages_and_the_elections_of_its_whole_period() {
    let events = r#"
        {"ts":1,"peer":0,"term":1,"kind":"vote","for":0}
        {"ts":5,"kind":"fault","what":"disconnect","peers":[1]}
        {"ts":10,"kind":"fault","what":"disconnect","peers":[0]}
        {"ts":12,"kind":"fault","what":"connect","peers":[1]}
        {"ts":20,"peer":1,"term":2,"kind":"vote","for":1}
        {"ts":30,"peer":1,"term":3,"kind":"vote","for":1}
        {"ts":40,"peer":1,"term":3,"kind":"role","role":"leader"}
    "#;
    let lines = asked(&cluster(3, events), |answers| Vec::from_iter(answers.about_gap(EventId(5), Some(EventId(9)))));
    assert_eq!(lines[0], "For 30 ns, no known leader could reach a majority");
    assert_eq!(
        lines[3..],
        [
            "peer 0: disconnected for 30 ns",
            "peer 1: disconnected for 2 ns | started 2 elections",
            "peer 2: no outage or candidacy recorded",
        ]
    );
}

#[test]
fn a_gap_has_a_candidacy_that_began_before_it() {
    let events = r#"
        {"ts":1,"peer":1,"term":3,"kind":"role","role":"candidate"}
        {"ts":5,"kind":"fault","what":"disconnect","peers":[0]}
    "#;
    let lines = asked(&cluster(2, events), |answers| Vec::from_iter(answers.about_gap(EventId(3), None)));
    assert_eq!(lines[4], "peer 1: was a candidate when it began");
}

#[test]
fn a_new_partition_is_one_fault() {
    let events = r#"
        {"ts":1,"task":1,"kind":"fault","what":"partition","peers":[0],"detail":[[1,2],[0]]}
        {"ts":5,"task":1,"kind":"fault","what":"connect","peers":[0,1]}
        {"ts":6,"task":1,"kind":"fault","what":"partition","peers":[2],"detail":[[0,1],[2]]}
    "#;
    let events = cluster(3, events);
    assert!(about(&events, 1)[3].starts_with("next fault: partition"), "{:?}", about(&events, 1));
    assert_eq!(about(&events, 5), about(&events, 6));
}

#[test]
fn a_cycle_that_proves_to_be_a_deadlock_is_one_from_its_start() {
    let events = r#"
        {"ts":1,"task":1,"kind":"task.poll"}
        {"ts":2,"task":1,"kind":"lock.acquire","lock":"a"}
        {"ts":3,"task":1,"kind":"task.pend"}
        {"ts":4,"task":2,"kind":"lock.acquire","lock":"b"}
        {"ts":5,"task":2,"kind":"lock.wait","lock":"a"}
        {"ts":6,"task":1,"kind":"task.poll"}
        {"ts":7,"task":1,"kind":"lock.wait","lock":"b"}
        {"ts":8,"task":1,"kind":"task.pend"}
        {"ts":9,"task":1,"kind":"task.wake"}
        {"ts":10,"task":1,"kind":"task.poll"}
        {"ts":11,"task":1,"kind":"task.pend"}
        {"ts":60000000000,"task":5,"kind":"process.end","how":"exit 1"}
    "#;
    let title = |event| asked(events, |answers| answers.about_waits_at(EventId(event), 0)).swap_remove(0);
    assert!(title(11).starts_with("deadlock cycle"), "{}", title(11));
    // A task that has just been woken may still continue.
    assert_eq!(title(8), "deadlock cycle: these waits never end");
}

#[test]
fn an_operation_has_its_result_and_its_length_at_both_ends() {
    let events = r#"
        {"ts":1000000,"task":1,"kind":"op.call","client":1,"op":"get","key":"x"}
        {"ts":2000000,"task":2,"kind":"op.call","client":2,"op":"put","key":"x","args":"a"}
        {"ts":4000000,"task":1,"kind":"op.return","client":1,"outcome":"ok","result":"","server":2}
        {"ts":7000000,"task":2,"kind":"op.return","client":2,"outcome":"unknown"}
        {"ts":8000000,"task":1,"kind":"op.call","client":1,"op":"get","key":"y"}
    "#;
    let read = [
        "`get x` of client 1 returned `\"\"` after 3 ms",
        "steps: invoked at 1000000 | ended at 4000000",
        "server: peer 2",
    ];
    assert_eq!(about(events, 1_000_000), read);
    assert_eq!(about(events, 4_000_000), read);
    assert_eq!(about(events, 2_000_000)[0], "`put x=a` of client 2 was given up without a response after 5 ms");
    assert_eq!(about(events, 8_000_000)[0], "`get y` of client 1 has no recorded response");
}

#[test]
fn a_hold_without_a_peer_names_the_peer_of_its_lock() {
    let events = r#"
        {"ts":1000000,"peer":1,"task":1,"kind":"lock.acquire","lock":"gate"}
        {"ts":2000000,"peer":1,"task":1,"kind":"lock.release","lock":"gate"}
        {"ts":3000000,"task":2,"kind":"lock.acquire","lock":"gate"}
        {"ts":5000000,"task":2,"kind":"lock.release","lock":"gate"}
        {"ts":6000000,"peer":1,"task":1,"kind":"lock.acquire","lock":"gate"}
    "#;
    assert_eq!(about(events, 1_000_000)[0], "task 1 of peer 1 held `gate` for 1 ms");
    assert_eq!(about(events, 3_000_000)[0], "task 2 held lock `gate` of peer 1 for 2 ms");
}

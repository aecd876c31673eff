//! Feeds the notes of short runs to a [`Lab`].

use super::*;
use crate::rust::lab::rewrite::protocol::{self, Key};

/// Three peers. Notes are of the first, unless `actor` is changed.
struct Run {
    lab: Lab,
    actor: Actor,
}

impl Run {
    fn new(has_dummy: bool, offset: i64) -> Run {
        let mut run = Run { lab: Lab::new(0), actor: Actor { task: 1, ..Actor::default() } };
        for position in 0..3 {
            run.note(Kind::Start, &[position], &["", &position.to_string(), "0", "1", "2"]);
        }
        run.actor.peer = 1;
        for (key, value) in [(Key::Term, 0), (Key::Role, 0), (Key::Vote, -1), (Key::Commit, 0), (Key::Offset1, offset)]
        {
            run.set(key, value, "new");
        }
        run.log(0, if has_dummy { &[0] } else { &[] });
        run.next_step();
        run
    }

    fn note(&mut self, kind: Kind, numbers: &[i64], texts: &[&str]) {
        let mut words = Vec::new();
        protocol::encode(&mut words, kind, numbers, texts);
        self.actor.ts += 1;
        self.lab.add(1, self.actor, &Note::decode(&words).unwrap());
    }

    fn next_step(&mut self) {
        self.note(Kind::NextStep, &[], &[]);
        self.actor.ts += 10_000_000;
    }

    fn set(&mut self, key: Key, value: i64, site: &str) {
        self.note(Kind::Set, &[key as i64, value], &[site]);
    }

    fn log(&mut self, from: i64, digests: &[i64]) {
        let entries = digests.iter().flat_map(|digest| [1, -1, *digest]);
        self.note(Kind::Log, &Vec::from_iter([from].into_iter().chain(entries)), &["log"]);
    }

    /// The task, kind and fields of the events of these kinds.
    fn events(mut self, kinds: &[&str]) -> Vec<String> {
        self.next_step();
        let mut events = Vec::new();
        self.lab.finish(&mut events);
        let line = |event: &Event| {
            let fields = event.fields.iter().map(|(name, value)| match value {
                Value::Text(text) => format!(" {name}={text}"),
                other => format!(" {name}={other:?}").replace("U64", "").replace("Bool", "").replace(['(', ')'], ""),
            });
            format!("{} {}{}", event.task.unwrap_or(0), event.kind, String::from_iter(fields))
        };
        events.iter().filter(|event| kinds.contains(&event.kind)).map(line).collect()
    }
}

/// Commits three entries, and compacts two of them.
fn compacted(has_dummy: bool, [before, after]: [i64; 2], rest: &[i64]) -> Run {
    let mut run = Run::new(has_dummy, before);
    run.log(has_dummy.into(), &[11, 12, 13]);
    run.set(Key::Commit, 3, "commit");
    run.note(Kind::Apply, &[3, 13], &["apply"]);
    run.next_step();
    run.note(Kind::Snapshot, &[2, snapshot::TAKEN], &[]);
    run.log(0, rest);
    run.set(Key::Offset1, after, "offset");
    run.next_step();
    run
}

#[test]
fn each_numbering_of_a_log_gives_the_same_events() {
    let designs: [(bool, _, &[i64]); 5] = [
        (true, [0, 2], &[0, 13]),
        (false, [0, 2], &[13]),
        (false, [1, 3], &[13]),
        (true, [0, 3], &[13]),
        (false, [-1, 1], &[13]),
    ];
    for (has_dummy, offsets, rest) in designs {
        let events = compacted(has_dummy, offsets, rest).events(&["snapshot", "log.truncate", "log"]);
        assert_eq!(events, ["1 snapshot last_index=2 last_term=1 how=taken src=log"], "{offsets:?}");
    }
}

#[test]
fn a_compaction_that_no_field_explains_is_a_gap_and_no_truncation() {
    let events = compacted(false, [0, 0], &[13]).events(&["log.truncate", "commit", "log"]);
    assert!(matches!(&events[..], [gap] if gap.contains("add `snapshot_index = ")), "{events:?}");
}

#[test]
fn half_a_step_before_a_crash_is_not_recorded() {
    let mut run = Run::new(false, 0);
    run.log(0, &[11]);
    run.next_step();
    run.note(Kind::Apply, &[1, 11], &["apply"]);
    run.note(Kind::Stop, &[1], &[]);
    run.set(Key::Commit, 1, "commit");
    assert_eq!(run.events(&["apply", "commit", "peer.stop"]), ["1 peer.stop how=crashed"]);
}

#[test]
fn requests_show_what_the_numbers_of_roles_mean() {
    let mut run = Run::new(false, 0);
    for (call, method) in [(1, "request_vote"), (2, "append_entries")] {
        run.set(Key::Role, protocol::role::NUMBERS + 9 - call, "x");
        run.note(Kind::Send, &[call], &["", "1", method, "", "Args"]);
    }
    assert_eq!(run.events(&["role"])[1..], ["1 role role=candidate src=x", "1 role role=leader src=x"]);
}

#[test]
fn a_vote_that_is_not_restored_has_the_line_that_restores_the_term() {
    let mut run = Run::new(false, 0);
    run.note(Kind::Stop, &[1], &[]);
    run.note(Kind::Start, &[0], &["", "0", "0", "1", "2"]);
    run.actor.peer = 4;
    run.set(Key::Vote, -1, "new");
    run.set(Key::Term, 1, "restore");
    assert_eq!(run.events(&["vote"]), ["1 vote for=Null restored=true src=restore"]);
}

#[test]
fn a_handler_that_is_dropped_has_not_returned() {
    let mut run = Run::new(false, 0);
    run.note(Kind::Send, &[1], &["", "0", "kv.get", "", "Args"]);
    run.note(Kind::Enter, &[1, 1], &[]);
    run.note(Kind::Receive, &[1], &[]);
    run.note(Kind::End, &[1], &[]);
    assert_eq!(run.events(&["task.end"]), ["1 task.end how=cancelled"]);
}

#[test]
fn an_old_snapshot_is_blamed_where_it_is_accepted() {
    for (stage, last) in [(snapshot::ACCEPTED, "how=installed src=decision"), (snapshot::REFUSED, "how=taken src=log")]
    {
        let mut run = compacted(false, [0, 2], &[13]);
        run.note(Kind::Snapshot, &[2, snapshot::SENT], &["send"]);
        run.note(Kind::Snapshot, &[2, stage], &["decision"]);
        assert!(run.events(&["snapshot"]).pop().unwrap().ends_with(last));
    }
}

#[test]
fn only_the_result_of_a_step_counts_but_a_save_has_the_values_of_its_time() {
    let mut run = Run::new(false, 0);
    run.set(Key::Commit, 9, "first");
    run.set(Key::Commit, 0, "second");
    run.set(Key::Term, 1, "term");
    run.note(Kind::Persist, &[], &["save"]);
    run.set(Key::Vote, 2, "grant");
    run.next_step();
    run.set(Key::Vote, -1, "clear");
    assert_eq!(
        run.events(&["commit", "vote", "persist"]),
        [
            "1 persist durable_term=1 vote=Null last_index=0 src=save",
            "1 vote for=2 src=grant",
            "1 vote for=Null src=clear"
        ]
    );
}

/// The votes of a peer that grants, in term 2, the vote that it has kept from term 1.
fn votes_of_repeated_grant(saves: bool) -> Vec<String> {
    let mut run = Run::new(false, 0);
    run.set(Key::Term, 1, "term");
    run.set(Key::Vote, 1, "grant");
    run.next_step();
    run.set(Key::Term, 2, "term");
    run.next_step();
    (run.actor.peer, run.actor.task) = (2, 2);
    run.set(Key::Term, 0, "new");
    run.next_step();
    run.set(Key::Term, 2, "term");
    run.note(Kind::Send, &[1], &["", "0", "raft.request_vote", "a::Reply", "Args\tterm: 2"]);
    run.next_step();
    (run.actor.peer, run.actor.task) = (1, 11);
    run.note(Kind::Receive, &[1], &[]);
    run.actor.task = 1;
    if saves {
        run.note(Kind::Persist, &[], &["save"]);
    }
    run.note(Kind::MakeReply, &[], &["reply", "Reply"]);
    run.next_step();
    run.actor.task = 11;
    run.note(Kind::Reply, &[1, 1], &["Reply\tterm: 2\tvote_granted: true"]);
    run.events(&["vote"])
}

#[test]
fn a_vote_left_from_an_earlier_term_is_cast_when_it_is_granted() {
    for saves in [false, true] {
        assert_eq!(votes_of_repeated_grant(saves), ["1 vote for=1 src=grant", "11 vote for=1 src=reply"], "{saves}");
    }
}

#[test]
fn an_old_vote_that_is_written_again_with_a_new_term_is_marked() {
    let mut run = Run::new(false, 0);
    for term in [1, 2] {
        run.set(Key::Term, term, "term");
        run.set(Key::Vote, 1, "write");
        run.next_step();
    }
    assert_eq!(run.events(&["vote"]), ["1 vote for=1 src=write", "1 vote for=1 unchanged=true src=write"]);
}

#[test]
fn a_peer_that_wins_in_one_step_votes_before_it_leads() {
    let mut run = Run::new(false, 0);
    run.set(Key::Term, 1, "term");
    run.set(Key::Vote, 0, "vote");
    run.set(Key::Role, protocol::role::LEADER, "win");
    assert_eq!(run.events(&["vote", "role"])[1..], ["1 vote for=0 src=vote", "1 role role=leader src=win"]);
}

#[test]
fn an_event_loop_works_for_the_only_waiting_handler() {
    for (waiting, task) in [(1, 11), (2, 1)] {
        let mut run = Run::new(false, 0);
        for call in 1..=waiting {
            run.actor.peer = 2;
            run.note(Kind::Send, &[call], &["", "0", "raft.request_vote", "a::Reply", "Args"]);
            (run.actor.peer, run.actor.task) = (1, 10 + call as u64);
            run.note(Kind::Receive, &[call], &[]);
        }
        run.actor.task = 1;
        run.set(Key::Vote, 1, "grant");
        run.note(Kind::MakeReply, &[], &["reply", "Reply"]);
        assert_eq!(run.events(&["vote"]), [format!("{task} vote for=1 src=grant")]);
    }
}

#[test]
fn messages_have_all_their_fields() {
    let mut run = Run::new(false, 0);
    let content = "Args\tterm: 0\tfrom: 0\tlog_index: 0\thint: Some(4)\tdata: [3 bytes]";
    run.note(Kind::Send, &[1], &["", "1", "raft.request_vote", "", content]);
    let expected = "1 rpc.send rpc=1 method=RequestVote to=1 msg_term=0 from_=0 last_index=0 hint=4 data=3 bytes";
    assert_eq!(run.events(&["rpc.send"]), [expected]);
}

#[test]
fn a_term_that_requests_contradict_is_not_recorded() {
    let mut run = Run::new(false, 0);
    run.note(Kind::Send, &[1], &["", "1", "raft.request_vote", "", "Args\tterm: 5"]);
    let events = run.events(&["term", "role", "log"]);
    assert!(matches!(&events[..], [gap] if gap.contains("failed verification: requests carry")), "{events:?}");
}

#[test]
fn a_late_request_of_an_earlier_term_does_not_contradict_the_mapping() {
    let mut run = Run::new(false, 0);
    for term in [1, 2] {
        run.set(Key::Term, term, "campaign");
        run.next_step();
    }
    run.note(Kind::Send, &[1], &["", "1", "raft.request_vote", "", "Args\tterm: 1"]);
    assert_eq!(run.events(&["log"]), [""; 0]);
}

#[test]
fn changes_of_single_links_become_one_fault() {
    let mut run = Run::new(false, 0);
    for alone in [9, 2, 9] {
        for (from, to) in (0..9).map(|link| (link / 3, link % 3)) {
            run.note(Kind::Link, &[from + 1, to, ((from == alone) == (to == alone)).into()], &[]);
        }
        run.next_step();
    }
    assert_eq!(run.events(&["fault"]), ["1 fault what=disconnect peers=List[2]", "1 fault what=connect peers=List[2]"]);
}

#[test]
fn a_reply_leaves_when_the_loop_sends_it_unless_the_handler_saves() {
    for (saver, expected) in [(1, ["vote", "rpc.reply", "persist"]), (11, ["vote", "persist", "rpc.reply"])] {
        let mut run = Run::new(false, 0);
        run.actor.peer = 2;
        run.note(Kind::Send, &[1], &["", "0", "raft.request_vote", "a::Reply", "Args"]);
        (run.actor.peer, run.actor.task) = (1, 11);
        run.note(Kind::Receive, &[1], &[]);
        run.actor.task = 1;
        run.note(Kind::MakeReply, &[], &["reply", "Reply"]);
        run.note(Kind::PassOn, &[], &["a::Reply"]);
        run.set(Key::Vote, 1, "grant");
        run.actor.task = saver;
        run.note(Kind::Persist, &[], &["save"]);
        run.next_step();
        run.actor.task = 11;
        run.note(Kind::Reply, &[1, 1], &["Reply"]);
        let events = run.events(&expected);
        assert_eq!(Vec::from_iter(events.iter().filter_map(|it| it.split(' ').nth(1))), expected);
    }
}

#[test]
fn a_wrong_index_from_start_counts_once_its_entry_is_applied() {
    for (returned, is_applied, is_reported) in [(2, true, true), (1, true, false), (2, false, false)] {
        let mut run = Run::new(false, 0);
        run.note(Kind::Submit, &[], &[]);
        run.log(0, &[11]);
        run.note(Kind::MakeIndex, &[returned], &["result"]);
        run.note(Kind::Accept, &[returned, 11], &["start"]);
        run.next_step();
        if is_applied {
            run.set(Key::Commit, 1, "commit");
            run.note(Kind::Apply, &[1, 11], &["apply"]);
        }
        let events = run.events(&["log"]).join("\n");
        assert_eq!(events.ends_with("returned_index=2 entry_index=1 src=result"), is_reported, "{events}");
        assert_eq!(events.is_empty(), !is_reported, "{events}");
    }
}

/// A server whose event loop submits a put for the handler 11. `apply` follows the take of its entry.
fn served(apply: fn(&mut Run)) -> String {
    let (mut run, request) = (Run::new(false, 0), "Put\tkey: \"k\"\tvalue: \"x\"");
    run.note(Kind::Table, &[], &["data"]);
    run.actor.peer = 0;
    run.note(Kind::Operation, &[], &["", "put", "k", "x"]);
    run.note(Kind::Send, &[1], &["", "0", "kv.put", "", request]);
    (run.actor.peer, run.actor.task) = (1, 11);
    run.note(Kind::Receive, &[1], &[]);
    run.actor.task = 1;
    run.note(Kind::Accept, &[1, 7], &["start", "submit", request]);
    run.note(Kind::Take, &[1, 7], &["take"]);
    apply(&mut run);
    run.note(Kind::Result, &[0], &[]);
    run.events(&["log"]).join("\n")
}

#[test]
fn a_store_is_recorded_only_if_the_run_confirms_it() {
    fn put(run: &mut Run) {
        run.note(Kind::Write, &[1, 0], &["insert", "data", "k", "x"]);
    }
    let stored = served(put);
    assert!(stored.starts_with("11 log service=start") && stored.ends_with("src=insert"), "{stored}");
    assert!(served(|run| run.note(Kind::Result, &[1], &[""])).ends_with("src=take"));
    let elsewhere = served(|run| run.note(Kind::Result, &[1], &["x"]));
    assert!(elsewhere.contains("no map is seen") && !elsewhere.contains("service="), "{elsewhere}");
    let stray = served(|run| {
        put(run);
        run.note(Kind::Done, &[], &[]);
        put(run);
    });
    assert!(stray.contains("also changes outside") && !stray.contains("service="), "{stray}");
}

#[test]
fn dropped_committed_entries_are_a_truncation_and_no_gap() {
    for kept in [0, 1] {
        let mut run = Run::new(false, 0);
        run.log(0, &[11, 12, 13]);
        run.set(Key::Commit, 2, "commit");
        run.next_step();
        run.log(kept, &[]);
        assert_eq!(run.events(&["log.truncate", "log"]), [format!("1 log.truncate from={} src=log", kept + 1)]);
    }
}

#[test]
fn a_field_that_makes_followers_leaders_is_not_the_role() {
    for (value, is_wrong) in [(protocol::role::LEADER, true), (protocol::role::FOLLOWER, false)] {
        let mut run = Run::new(false, 0);
        run.actor.peer = 2;
        run.set(Key::Role, protocol::role::LEADER, "elected");
        run.next_step();
        run.note(Kind::Send, &[1], &["", "0", "raft.append_entries", "a::Reply", "Args"]);
        (run.actor.peer, run.actor.task) = (1, 11);
        run.note(Kind::Receive, &[1], &[]);
        run.set(Key::Role, value, "known_leader");
        run.next_step();
        run.note(Kind::Reply, &[1, 1], &["Reply\tsuccess: true"]);
        let events = run.events(&["role", "log"]).join("\n");
        assert_eq!(events.contains("failed verification: leaders accept"), is_wrong, "{events}");
        assert!(!events.contains("role=leader src=known_leader"), "{events}");
    }
}

//! Tests the `invalid-step` detector. Each Raft rule is checked on a step that breaks it, and on a similar step that
//! must not be reported.

use serde_json::{Value, json};

use crate::finding::Finding;
use crate::test_support::fixture::detect_all;
use crate::testing::trace_from_jsonl;

/// Three peers with entry 1 of term 1. Peer 1 also has entry 2 of term 1; peer 0 leads term 2, with entries 2 and 3 of that term.
struct Run {
    events: Vec<Value>,
    terms: [u64; 3],
    incarnations: [u64; 3],
}

type Changes<'a> = &'a [(&'a str, Value)];

impl Run {
    fn new() -> Self {
        let mut run = Run { events: Vec::new(), terms: [0; 3], incarnations: [0; 3] };
        for peer in 0..3 {
            run.emit(peer, "peer.start", json!({"how": "fresh", "members": [0, 1, 2]}));
            run.emit(peer, "role", json!({"role": "follower"}));
        }
        run.act(1, &[term(1), role("candidate"), vote(1), role("leader"), append(1, &[1, 1])]);
        for peer in [0, 2] {
            run.act(peer, &[term(1), append(1, &[1])]);
        }
        run.act(0, &[term(2), role("candidate"), vote(0)]);
        run.act(1, &[term(2), role("follower")]);
        run.act(2, &[term(2), vote(0)]);
        run.act(0, &[role("leader"), append(2, &[2, 2])]);
        run.call(0, 2, request(2, (1, 1), 0, 0), &[], accepted(true));
        run
    }

    fn emit(&mut self, peer: usize, kind: &str, fields: Value) {
        if kind == "term" {
            self.terms[peer] = fields["term"].as_u64().unwrap();
        }
        let mut event = json!({
            "ts": self.events.len(), "test": "t", "peer": peer, "inc": self.incarnations[peer], "term": self.terms[peer],
            "task": peer, "kind": kind,
        });
        event.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        self.events.push(event);
    }

    /// Changes outside a handler, and a request that ends the step.
    fn act(&mut self, peer: usize, changes: Changes<'_>) {
        changes.iter().for_each(|(kind, fields)| self.emit(peer, kind, fields.clone()));
        self.emit(peer, "msg.send", json!({"msg": self.events.len(), "method": "Stats"}));
    }

    fn call(&mut self, from: usize, to: usize, mut request: Value, changes: Changes<'_>, mut reply: Value) {
        let rpc = self.events.len();
        (request["rpc"], request["to"], reply["rpc"], reply["outcome"]) =
            (rpc.into(), to.into(), rpc.into(), "ok".into());
        self.emit(from, "rpc.send", request);
        self.emit(to, "rpc.recv", json!({"rpc": rpc}));
        changes.iter().for_each(|(kind, fields)| self.emit(to, kind, fields.clone()));
        self.emit(to, "rpc.reply", reply.clone());
        self.emit(from, "rpc.return", reply);
    }

    fn restart(&mut self, peer: usize) {
        self.incarnations[peer] += 1;
        self.emit(peer, "peer.start", json!({"how": "restarted"}));
    }

    /// The findings of `invalid-step`, as `severity: title`.
    fn findings(&self, verdict: &str) -> Vec<String> {
        self.detect("", verdict).iter().map(|it| format!("{}: {}", it.severity().name(), it.title)).collect()
    }

    /// The advice of the first finding, if the program is written in `language`.
    fn fix(&self, language: &str) -> String {
        self.detect(&json!({"peerscope": 1, "meta": {"language": language}}).to_string(), "fail")
            .remove(0)
            .fix
            .to_string()
    }

    fn detect(&self, header: &str, verdict: &str) -> Vec<Finding> {
        let end = json!({"ts": self.events.len(), "test": "t", "kind": "test.end", "verdict": verdict});
        let lines: Vec<_> = self.events.iter().chain([&end]).map(Value::to_string).collect();
        let found = detect_all(&trace_from_jsonl(&format!("{header}\n{}", lines.join("\n"))), &[]).findings;
        found.into_iter().filter(|it| it.detector == "invalid-step").map(|it| it.finding).collect()
    }
}

fn term(term: u64) -> (&'static str, Value) {
    ("term", json!({"term": term}))
}

fn role(role: &str) -> (&'static str, Value) {
    ("role", json!({"role": role}))
}

fn vote(candidate: usize) -> (&'static str, Value) {
    ("vote", json!({"for": candidate}))
}

fn append(first: u64, terms: &[u64]) -> (&'static str, Value) {
    let entries: Vec<_> = terms.iter().map(|term| json!({"term": term, "digest": "x"})).collect();
    ("log.append", json!({"first": first, "entries": entries}))
}

fn commit(index: u64) -> (&'static str, Value) {
    ("commit", json!({"index": index}))
}

fn truncate(from: u64) -> (&'static str, Value) {
    ("log.truncate", json!({"from": from}))
}

fn request(term: u64, (index, of): (u64, u64), count: u64, commit: u64) -> Value {
    json!({"method": "AppendEntries", "msg_term": term, "prev_index": index, "prev_term": of, "count": count, "leader_commit": commit})
}

fn last(method: &str, term: u64, (index, of): (u64, u64)) -> Value {
    json!({"method": method, "msg_term": term, "last_index": index, "last_term": of})
}

fn accepted(success: bool) -> Value {
    json!({"success": success})
}

fn granted(granted: bool) -> Value {
    json!({"granted": granted})
}

/// With the bug, a failing run has one finding that starts with `expected`; without it, none.
#[track_caller]
fn check(expected: &str, script: impl Fn(&mut Run, bool)) -> Run {
    let [buggy, fixed] = [true, false].map(|bug| {
        let mut run = Run::new();
        script(&mut run, bug);
        run
    });
    let found = buggy.findings("fail");
    assert!(matches!(&found[..], [only] if only.starts_with(expected)), "expected `{expected}`, found {found:#?}");
    assert_eq!(fixed.findings("fail"), [""; 0]);
    buggy
}

/// Also checks that the bug is not reported if the test passes.
#[track_caller]
fn check_quiet(expected: &str, script: impl Fn(&mut Run, bool)) -> Run {
    let run = check(expected, script);
    assert_eq!(run.findings("pass"), [""; 0]);
    run
}

fn only_if<T>(condition: bool, changes: &[T]) -> &[T] {
    if condition { changes } else { &[] }
}

#[test]
fn a_commit_before_the_consistency_check_is_an_error_in_any_run() {
    let run = check("error: peer 1 commits entry 2 of term 1 before the consistency check", |run, bug| {
        run.act(0, &[commit(2)]);
        run.call(0, 1, request(2, (3, 2), 0, 2), only_if(bug, &[commit(2)]), accepted(false));
    });
    assert_eq!(run.findings("pass").len(), 1);
}

#[test]
fn a_matching_request_is_rejected_until_the_end() {
    check_quiet("error: peer 1 rejects an AppendEntries request that matches its log", |run, bug| {
        (0..3).for_each(|_| run.call(0, 1, request(2, (1, 1), 2, 0), &[], accepted(false)));
        if !bug {
            run.call(0, 1, request(2, (1, 1), 2, 0), &[truncate(2), append(2, &[2, 2])], accepted(true));
        }
    });
}

#[test]
fn a_request_beyond_the_log_is_accepted() {
    check_quiet("error: peer 2 accepts a request with prevLogIndex=2, but its log ends at index 1", |run, bug| {
        run.call(0, 2, request(2, (2, 2), 1, 0), only_if(bug, &[append(2, &[2])]), accepted(bug));
    });
}

#[test]
fn a_success_after_which_the_leader_backs_up_is_a_rejection() {
    check("error: peer 2 accepts a request with prevLogIndex=2, but its log ends at index 1", |run, bug| {
        run.call(0, 2, request(2, (2, 2), 1, 0), &[], accepted(true));
        run.emit(0, "progress", json!({"of": 2, "next": if bug { 4 } else { 2 }}));
    });
}

#[test]
fn a_success_counts_if_another_task_of_the_leader_handles_the_reply() {
    check("error: peer 2 accepts a request with prevLogIndex=2, but its log ends at index 1", |run, bug| {
        run.call(0, 2, request(2, (2, 2), 1, 0), &[], accepted(bug));
        run.emit(0, "progress", json!({"task": 9, "of": 2, "next": if bug { 4 } else { 2 }}));
    });
}

#[test]
fn entries_are_stored_twice_or_not_at_all_or_changed() {
    check_quiet("error: peer 2 extends its log to index 5", |run, bug| {
        run.call(0, 2, request(2, (1, 1), 2, 0), &[append(2, &[2, 2])], accepted(true));
        run.call(0, 2, request(2, (1, 1), 2, 0), only_if(bug, &[append(4, &[2, 2])]), accepted(true));
    });
    check_quiet("error: peer 2 acknowledges entries up to index 3, but its log ends at index 1", |run, bug| {
        run.call(0, 2, request(2, (1, 1), 2, 0), &[], accepted(true));
        // An event loop records its changes after the reply.
        run.act(2, only_if(!bug, &[append(2, &[2, 2])]));
        run.call(0, 2, request(2, (1, 1), 0, 0), &[], accepted(true));
    });
    check_quiet("error: peer 2 stores entry 2 of term 1 from a request, but its sender has", |run, bug| {
        run.call(0, 2, request(2, (1, 1), 1, 0), &[append(2, &[if bug { 1 } else { 2 }])], accepted(true));
    });
}

#[test]
fn a_late_request_truncates_acknowledged_entries() {
    check_quiet("warning: peer 2 removes entry 1 of term 1, which it has acknowledged", |run, bug| {
        run.call(0, 2, request(2, (0, 0), 0, 0), only_if(bug, &[truncate(1)]), accepted(true));
    });
}

#[test]
fn a_commit_index_exceeds_the_leaders() {
    check_quiet("error: peer 2 commits up to index 3 for a request with leaderCommit=1", |run, bug| {
        run.act(0, &[commit(1)]);
        run.call(
            0,
            2,
            request(2, (1, 1), 2, 1),
            &[append(2, &[2, 2]), commit(if bug { 3 } else { 1 })],
            accepted(true),
        );
    });
    check_quiet("error: peer 0 sends leaderCommit=3, but its own commitIndex is 1", |run, bug| {
        run.act(0, &[commit(if bug { 1 } else { 3 })]);
        run.call(0, 2, request(2, (1, 1), 2, 3), &[append(2, &[2, 2]), commit(3)], accepted(true));
    });
}

#[test]
fn a_stale_request_is_accepted() {
    check_quiet("error: peer 2, in term 2, accepts a request from the leader of term 1", |run, bug| {
        run.call(1, 2, request(1, (1, 1), 1, 0), only_if(bug, &[append(2, &[1])]), accepted(bug));
    });
    check_quiet("error: peer 2, in term 2, grants its vote to a candidate of term 1", |run, bug| {
        run.call(1, 2, last("RequestVote", 1, (0, 0)), &[], granted(bug));
    });
}

#[test]
fn a_higher_term_is_ignored_or_adopted_without_stepping_down() {
    check_quiet("error: peer 2 stays in term 2 after a request of term 3", |run, bug| {
        run.act(1, &[term(3), role("candidate"), vote(1)]);
        for round in 0..4 {
            run.call(1, 2, last("RequestVote", 3, (2, 1)), only_if(!bug && round == 0, &[term(3)]), granted(false));
        }
    });
    check_quiet("error: peer 0 moves from term 2 to term 3 and remains leader", |run, bug| {
        run.act(1, &[term(3), role("candidate"), vote(1)]);
        let changes = [term(3), role("follower")];
        for changes in [&changes[..if bug { 1 } else { 2 }], &[]] {
            run.call(1, 0, last("RequestVote", 3, (2, 1)), changes, granted(false));
        }
    });
}

#[test]
fn the_sender_is_blamed_for_an_entry_of_a_later_term_than_its_request() {
    let run = check("error: peer 0 sends entry 3 of term 3 in a request of term 2", |run, bug| {
        run.act(1, &[term(3), role("candidate"), vote(1), role("leader")]);
        run.call(0, 2, request(2, (1, 1), 2, 0), &[append(2, &[2, if bug { 3 } else { 2 }])], accepted(true));
    });
    assert!(run.fix("go").contains("a slice of the log"));
    assert_eq!(run.fix("rust"), "");
}

#[test]
fn an_entry_of_a_higher_term_is_an_error_in_any_run() {
    let elect = |run: &mut Run| {
        run.act(0, &[role("follower")]);
        run.act(0, &[term(3), role("candidate"), vote(0), role("leader"), append(4, &[3])]);
    };
    let expected = "error: peer 2 stays in term 2 although it stores entry 4 of term 3 from peer 0";
    let changes = [append(2, &[2, 2, 3]), term(3)];
    let run = check(expected, |run, bug| {
        elect(run);
        run.call(0, 2, request(3, (1, 1), 3, 0), &changes[..if bug { 1 } else { 2 }], accepted(true));
    });
    assert_eq!(run.findings("pass").len(), 1);
    // In a trace without requests. Another task may adopt the term.
    check(expected, |run, bug| {
        run.events.retain(|event| event.get("rpc").is_none());
        elect(run);
        run.act(2, &changes[..1]);
        if !bug {
            run.emit(2, "term", json!({"term": 3, "task": 9}));
        }
    });
}

#[test]
fn a_vote_goes_to_a_peer_that_is_no_candidate() {
    // Peer 1 campaigns in vain three times; each time, peer 2 sets `votedFor` to `chosen`.
    let campaign = |run: &mut Run, chosen, before: &dyn Fn(&mut Run, u64), log| {
        for next in 3..6 {
            run.act(1, &[term(next), role("candidate"), vote(1)]);
            before(run, next);
            run.call(1, 2, last("RequestVote", next, log), &[term(next), vote(chosen)], granted(false));
        }
    };
    let expected = "error: peer 2 sets votedFor in term 3 to peer 0, which has not requested its vote";
    // A stale candidate is refused anyway.
    let run = check_quiet(expected, |run, bug| {
        run.act(2, only_if(!bug, &[append(2, &[2])]));
        campaign(run, 0, &|_, _| {}, (2, 1));
    });
    assert!(run.fix("rust").starts_with("0 is the id of a peer"));
    // A peer may set `votedFor` to the one whose reply has the higher term.
    check_quiet(expected, |run, bug| {
        let learn = |run: &mut Run, next| {
            let reply = json!({"msg_term": if bug { 2 } else { next }});
            run.call(2, 0, json!({"method": "Ping"}), &[], reply);
        };
        campaign(run, 0, &learn, (2, 1));
    });
    let run = check_quiet("error: peer 2 sets votedFor in term 3 to itself without being a candidate", |run, bug| {
        let compete = |run: &mut Run, next| run.act(2, only_if(!bug, &[term(next), role("candidate")]));
        campaign(run, 2, &compete, (2, 1));
    });
    assert_eq!(run.fix("rust"), "");
}

#[test]
fn a_request_has_more_entries_than_its_senders_log() {
    check_quiet("error: peer 0 sends entries up to index 5, but its own log ends at index 3", |run, bug| {
        let terms = if bug { [0, 0, 2, 2] } else { [2; 4] };
        run.call(0, 2, request(2, (1, 1), 4, 0), &[append(2, &terms)], accepted(true));
        // A leader may store its entries while it sends them.
        run.act(0, &[append(4, &[2, 2])]);
    });
}

#[test]
fn a_reply_hides_the_higher_term() {
    check_quiet("error: peer 2, in term 3, replies with term=0", |run, bug| {
        run.act(2, &[term(3)]);
        let reply = json!({"success": false, "msg_term": if bug { 0 } else { 3 }});
        (0..3).for_each(|_| run.call(0, 2, request(2, (1, 1), 0, 0), &[], reply.clone()));
    });
}

#[test]
fn a_deposed_leader_sends_its_new_term() {
    check_quiet("error: peer 1 sends a leader's request as follower, with term 2", |run, bug| {
        // A request that was built before the step-down has the old term.
        run.call(1, 2, request(1 + u64::from(bug), (1, 1), 1, 0), only_if(bug, &[append(2, &[1])]), accepted(bug));
    });
}

#[test]
fn a_call_over_a_connection_does_not_have_the_term_in_which_it_leaves() {
    let mut run = Run::new();
    // Peer 1 has built this request in term 1. It leaves in term 2, in which peer 1 follows.
    let late = json!({"method": "POST /appendentries", "protocol": "http"});
    run.call(1, 2, late.clone(), &[], json!({"status": 200}));
    // Peer 2 must ignore that term, although its sender is ahead by now.
    run.act(1, &[term(3)]);
    run.call(1, 2, late, &[], json!({"status": 200}));
    assert_eq!(run.findings("fail"), [""; 0]);

    run.call(1, 2, json!({"method": "AppendEntries", "protocol": "net/rpc", "msg_term": 2}), &[], accepted(true));
    let found = run.findings("fail");
    assert!(found.iter().any(|title| title.ends_with("with term 2, which it never led")), "{found:?}");
}

#[test]
fn a_follower_that_overwrites_the_leaders_entries_is_blamed_in_a_passing_test() {
    let mut run = Run::new();
    run.call(0, 2, request(2, (1, 1), 1, 0), &[append(2, &[2])], accepted(true));
    run.call(1, 2, request(2, (1, 1), 1, 0), &[truncate(2), append(2, &[1])], accepted(true));
    assert_eq!(
        run.findings("pass"),
        ["error: peer 1 sends a leader's request as follower, with term 2, which it never led"]
    );
}

#[test]
fn a_request_disagrees_with_its_senders_log() {
    check_quiet("error: peer 0 sends prevLogTerm=2 for index 1, but its own entry there has term 1", |run, bug| {
        let prev = if bug { (1, 2) } else { (2, 2) };
        (0..3).for_each(|_| run.call(0, 2, request(2, prev, 1, 0), &[], accepted(false)));
    });
    check_quiet("error: peer 1 requests a vote with lastLogIndex=2 and lastLogTerm=3", |run, bug| {
        run.act(1, &[term(3), role("candidate"), vote(1)]);
        let changes = [term(3), role("follower"), vote(1)];
        let claimed = (2, if bug { 3 } else { 1 });
        run.call(1, 0, last("RequestVote", 3, claimed), &changes[..2 + usize::from(bug)], granted(bug));
        run.act(1, only_if(bug, &[role("leader")]));
    });
    check_quiet("warning: peer 0 sends lastIncludedTerm=1", |run, bug| {
        run.call(0, 2, last("InstallSnapshot", 2, (2, if bug { 1 } else { 2 })), &[], json!({}));
    });
}

#[test]
fn next_index_is_left_over_from_an_earlier_term() {
    check_quiet("warning: peer 0 leads term 3 with nextIndex=3 for peer 2", |run, bug| {
        run.emit(0, "progress", json!({"of": 2, "next": 3}));
        run.act(0, &[role("follower")]);
        run.act(0, &[term(3), role("candidate"), vote(0), role("leader")]);
        run.call(0, 2, request(3, (if bug { 2 } else { 3 }, 2), 0, 0), &[term(3)], accepted(false));
    });
}

#[test]
fn a_snapshot_is_installed_at_another_index() {
    check_quiet("error: peer 2 installs a snapshot at index 2, but lastIncludedIndex=3", |run, bug| {
        let installed = ("snapshot", json!({"last_index": if bug { 2 } else { 3 }, "how": "installed"}));
        run.call(0, 2, last("InstallSnapshot", 2, (3, 2)), &[installed], json!({}));
    });
}

#[test]
fn votes_are_requested_before_the_own_vote_is_persisted() {
    check("error: peer 2 requests votes for term 3 before it has persisted its own vote", |run, bug| {
        let persist = |term, vote| ("persist", json!({"durable_term": term, "vote": vote}));
        run.act(2, &[persist(2, 0), term(3), role("candidate"), vote(2)]);
        run.act(2, only_if(!bug, &[persist(3, 2)]));
        run.emit(2, "rpc.send", json!({"rpc": 900, "method": "RequestVote", "to": 0, "msg_term": 3}));
        run.restart(2);
        run.act(2, only_if(bug, &[vote(1)]));
    });
}

#[test]
fn a_candidate_does_not_vote_for_itself() {
    check_quiet("error: peer 2 campaigns in term 3 without voting for itself", |run, bug| {
        run.act(1, &[term(3), role("candidate"), vote(1)]);
        run.act(2, &[term(3), role("candidate"), vote(2)][..if bug { 2 } else { 3 }]);
        run.call(1, 2, last("RequestVote", 3, (2, 1)), only_if(bug, &[vote(1)]), granted(bug));
        run.act(2, &[role("leader")]);
    });
}

#[test]
fn a_granted_vote_is_not_remembered() {
    check_quiet("error: peer 2 grants its vote to peer 1 in term 3, but does not keep it in votedFor", |run, bug| {
        run.act(1, &[term(3), role("candidate"), vote(1)]);
        let persist = ("persist", json!({"durable_term": 3, "vote": (!bug).then_some(1)}));
        run.call(1, 2, last("RequestVote", 3, (2, 1)), &[term(3), persist], granted(true));
        run.act(1, &[role("leader")]);
    });
}

#[test]
fn a_candidate_rejects_the_leader_of_its_term() {
    check_quiet("warning: peer 2 remains a candidate after a request from peer 0", |run, bug| {
        run.act(2, &[role("candidate")]);
        for _ in 0..2 {
            run.call(0, 2, request(2, (1, 1), 0, 0), only_if(!bug, &[role("follower")]), accepted(!bug));
        }
    });
}

#[test]
fn a_follower_creates_an_entry() {
    let run = check("error: peer 1 creates entry 3 of term 2 although it is not the leader", |run, bug| {
        let entry = json!({"first": 3, "entries": [{"term": 2, "digest": if bug { "own" } else { "x" }}]});
        run.act(1, &[("log.append", entry)]);
    });
    assert_eq!(run.findings("pass").len(), 1);
}

#[test]
fn a_leader_gives_up_its_term() {
    check_quiet("warning: peer 0, leader of term 2, starts an election in term 3", |run, bug| {
        run.act(0, only_if(!bug, &[role("follower")]));
        run.act(0, &[term(3), role("candidate"), vote(0)]);
    });
    check_quiet("warning: peer 0, leader of term 2, steps down for a request of term 1", |run, bug| {
        run.call(1, 0, last("RequestVote", 1, (0, 0)), only_if(bug, &[role("follower")]), granted(false));
    });
}

#[test]
fn a_reused_reply_keeps_its_old_value() {
    let run = check_quiet("error: peer 0 reads success=true from a reply in which peer 2 sent false", |run, bug| {
        run.call(0, 2, request(2, (3, 2), 0, 0), &[], accepted(false));
        run.events.last_mut().unwrap()["success"] = bug.into();
    });
    assert!(run.fix("go").contains("gob"));
    assert_eq!(run.fix("rust"), "");
}

fn panic(run: &mut Run, peer: usize, position: i64) {
    run.emit(peer, "task.end", json!({"task": 9, "how": format!("panic: index out of range [{position}]")}));
}

#[test]
fn last_applied_is_below_the_snapshot_after_a_restart() {
    check("error: peer 2 restarts with snapshot index 9, but its lastApplied is below", |run, bug| {
        run.restart(2);
        run.emit(2, "snapshot", json!({"last_index": 9, "how": "installed", "restored": true}));
        panic(run, 2, if bug { -8 } else { -1 });
    });
}

#[test]
fn next_index_leaves_the_log() {
    check("error: peer 0 sets nextIndex of peer 2 to 0", |run, bug| {
        run.emit(0, "progress", json!({"of": 2, "next": u64::from(!bug)}));
        panic(run, 0, -1);
    });
}

#[test]
fn a_peer_that_lost_events_is_not_checked() {
    let mut run = Run::new();
    run.emit(2, "lost", json!({"why": "unverified state mapping"}));
    run.call(1, 2, last("RequestVote", 1, (0, 0)), &[], granted(true));
    assert_eq!(run.findings("fail"), [""; 0]);
}

#[test]
fn start_returns_the_index_of_its_entry() {
    let run = check("error: `start` returned index 5 for log entry 4 of peer 0", |run, bug| {
        run.act(0, &[append(4, &[2])]);
        if bug {
            run.emit(0, "log", json!({"topic": "state", "returned_index": 5, "entry_index": 4}));
        }
    });
    assert_eq!(run.findings("pass"), [""; 0]);
}

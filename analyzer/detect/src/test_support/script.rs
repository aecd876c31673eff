//! A small builder of scripted three-peer Raft traces, for testing the detectors that report a lack of progress.
//!
//! Each script runs twice, with RPCs and with one-way messages, because the detectors must handle both.

use std::ops::RangeInclusive;

use serde_json::{Value, json};

use crate::detect;
use crate::detect::detector::Thresholds;
use crate::facts::Facts;
use crate::testing::trace_from_jsonl;

/// A test of three peers in progress.
#[derive(Default)]
pub(crate) struct Script {
    events: Vec<Value>,
    one_way: bool,
    now: u64,
    pub(crate) terms: [u64; 3],
    pub(crate) leader: usize,
    /// The `leaderCommit` of the next requests.
    pub(crate) leader_commit: u64,
    /// The milliseconds before each AppendEntries.
    pub(crate) interval: u64,
    /// The test's verdict; `None` if the run is killed.
    pub(crate) verdict: Option<&'static str>,
    pub(crate) has_declared_state: bool,
}

fn merged(mut fields: Value, more: Value) -> Value {
    fields.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    fields
}

impl Script {
    pub(crate) fn wait(&mut self, ms: u64) {
        self.now += ms * 1_000_000;
    }

    pub(crate) fn emit(&mut self, peer: usize, kind: &str, fields: Value) {
        self.now += 1_000;
        let head = json!({"ts": self.now, "test": "t", "peer": peer, "term": self.terms[peer], "kind": kind});
        self.events.push(merged(head, fields));
    }

    /// Sends a request that is lost, unless there is a `reply`.
    pub(crate) fn call(&mut self, from: usize, to: usize, method: &str, request: Value, reply: Option<Value>) {
        let id = self.events.len();
        let (key, reply_id, kinds) = match self.one_way {
            true => ("msg", id + 1, ["msg.send", "msg.recv", "msg.send", "msg.recv"]),
            false => ("rpc", id, ["rpc.send", "rpc.recv", "rpc.reply", "rpc.return"]),
        };
        self.emit(from, kinds[0], merged(json!({key: id, "method": method, "to": to}), request));
        let Some(mut reply) = reply else { return };
        if self.one_way {
            reply = merged(reply, json!({"method": format!("{method}Reply"), "to": from}));
        }
        self.emit(to, kinds[1], json!({key: id}));
        self.terms[to] = self.terms[to].max(self.terms[from]);
        self.emit(to, kinds[2], merged(json!({key: reply_id}), reply));
        self.emit(from, kinds[3], json!({key: reply_id}));
    }

    /// `peer` starts an election with an empty log, and the next peer replies.
    pub(crate) fn campaign(&mut self, peer: usize, granted: bool) {
        self.terms[peer] = self.terms.iter().max().unwrap() + 1;
        self.emit(peer, "role", json!({"role": "candidate"}));
        self.emit(peer, "vote", json!({"for": peer}));
        let request = json!({"last_index": 0, "last_term": 0});
        self.call(peer, (peer + 1) % 3, "RequestVote", request, Some(json!({"granted": granted})));
    }

    pub(crate) fn lead(&mut self, peer: usize) {
        self.leader = peer;
        self.emit(peer, "role", json!({"role": "leader"}));
    }

    /// `peer` leads the next term, and `indexes` are appended to its log.
    pub(crate) fn elect(&mut self, peer: usize, indexes: RangeInclusive<u64>) {
        self.terms = [self.terms.iter().max().unwrap() + 1; 3];
        self.lead(peer);
        self.store(peer, indexes);
    }

    pub(crate) fn store(&mut self, peer: usize, indexes: RangeInclusive<u64>) {
        let entries: Vec<_> = indexes.clone().map(|_| json!({"term": self.terms[peer]})).collect();
        self.emit(peer, "log.append", json!({"first": indexes.start(), "entries": entries}));
    }

    pub(crate) fn commit(&mut self, peer: usize, index: u64) {
        self.leader_commit = self.leader_commit.max(index);
        self.emit(peer, "commit", json!({"index": index}));
    }

    /// The leader sends the same AppendEntries to the next peer `times` times.
    pub(crate) fn append(&mut self, times: usize, prev: u64, count: u64, success: bool) {
        for _ in 0..times {
            self.wait(self.interval);
            let request = json!({"prev_index": prev, "count": count, "leader_commit": self.leader_commit});
            self.call(self.leader, (self.leader + 1) % 3, "AppendEntries", request, Some(json!({"success": success})));
        }
    }
}

/// The findings of `detector`, as `severity: title; fix at src`.
fn findings(detector: &str, events: &[Value]) -> Vec<String> {
    let lines: Vec<_> = events.iter().map(Value::to_string).collect();
    let trace = trace_from_jsonl(&lines.join("\n"));
    let verdict = detect::run(&Facts::new(&trace, &[]), &Thresholds::default(), |it| it.name == detector);
    let found = verdict.findings.iter().map(|linked| &linked.finding);
    let src = |event| trace.event(event).src().unwrap_or("?");
    let fix = |fix: &str| if fix.is_empty() { "no fix".to_owned() } else { fix.to_owned() };
    found
        .map(|it| format!("{}: {}; {} at {}", it.severity().name(), it.title, fix(&it.fix), src(it.key_event)))
        .collect()
}

/// Asserts that `detector` reports nothing if `expected` is empty, and otherwise one finding that contains all of it.
/// If that is not an error, removing an optional field must not make it one. By default the test in the script fails.
#[track_caller]
pub(crate) fn expect(detector: &str, expected: &[&str], play: impl Fn(&mut Script)) {
    for one_way in [false, true] {
        let mut script = Script { one_way, interval: 150, verdict: Some("fail"), ..Script::default() };
        for peer in 0..3 {
            script.emit(peer, "peer.start", json!({"members": [0, 1, 2], "how": "fresh"}));
        }
        play(&mut script);
        let Script { mut events, now, verdict, has_declared_state, .. } = script;
        if has_declared_state {
            events.insert(0, json!({"peerscope": 1, "unit": "ns", "meta": {"declared_state": true}}));
        }
        events.extend(verdict.map(|it| json!({"ts": now + 1_000, "test": "t", "kind": "test.end", "verdict": it})));
        let found = findings(detector, &events);
        assert_eq!(found.len(), usize::from(!expected.is_empty()), "one-way: {one_way}, {found:?}");
        assert!(expected.iter().all(|part| found[0].contains(part)), "one-way: {one_way}, {found:?}");
        if expected.contains(&"error") {
            continue;
        }
        for field in "prev_index count leader_commit success granted last_index last_term members index".split(' ') {
            let mut sparse = events.clone();
            sparse.iter_mut().for_each(|event| _ = event.as_object_mut().unwrap().remove(field));
            let found = findings(detector, &sparse);
            assert!(!found.iter().any(|it| it.starts_with("error")), "without `{field}`: {found:?}");
        }
    }
}

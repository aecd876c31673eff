//! Tests the lines and the fields that a declared Raft state and its messages get.

use std::panic::Location;

use peerscope::raft::transport::{Fields, send};
use peerscope::raft::{Mutex, Tracker, persisted, wrote};
use peerscope_format::vocabulary::Kind;

use crate::common::{marked, recorded};

#[derive(Default)]
struct Raft {
    term: u64,
    vote: Option<usize>,
    log: Vec<u64>,
    tracker: Tracker,
}
peerscope::raft_state!(Raft as r { me: 0, peers: 0..3, term: r.term, vote: r.vote, log: r.log => |e| (*e, ()) });

impl Raft {
    fn step(&mut self, term: u64, vote: Option<usize>) {
        (self.term, self.vote) = (term, vote);
        self.tracker.observe(&self);
    }
}

#[test]
#[expect(clippy::unit_arg, reason = "the command rewrites assignments in this way")]
fn a_change_has_the_line_of_its_write_in_the_same_critical_section() {
    let trace = recorded(|| {
        let state = Mutex::new(Raft { log: vec![1], ..Raft::default() });
        wrote("term", ());
        let raft = &mut *state.lock().unwrap();
        raft.term = 2;
        wrote("role vote", raft.vote = Some(1)); // line: vote
        wrote("log", raft.log.clear()); // line: truncate
        wrote("log", raft.log.push(2)); // line: append
        persisted(&raft); // line: persist
    });
    for (kind, mark) in [
        (Kind::TermChange, "persist"),
        (Kind::Vote, "vote"),
        (Kind::LogTruncate, "truncate"),
        (Kind::LogAppend, "append"),
        (Kind::Persist, "persist"),
    ] {
        assert_eq!(trace.events().iter().rfind(|it| it.kind() == kind).unwrap().src(), marked(file!(), mark));
    }
}

#[test]
fn a_vote_that_is_cleared_within_its_term_is_recorded() {
    let trace = recorded(|| {
        let mut raft = Raft::default();
        for (term, vote) in [(1, Some(1)), (1, None), (1, None), (1, Some(1)), (2, None)] {
            raft.step(term, vote);
        }
    });
    assert_eq!(trace.lines_of("vote"), ["vote for=1", "vote", "vote for=1"]);
}

#[test]
fn a_request_has_its_other_scalar_fields() {
    let trace = recorded(|| {
        let message = format_args!(r#"A {{ term: 1, key: "(7)", id: 7, hint: -1, done: true, op: Put }}"#);
        send("Put", 1.into(), Fields::from_debug(&message), Location::caller());
    });
    let request = trace.the(Kind::RpcSend);
    let (.., fields) = request.record.fields().find(|(name, ..)| *name == "fields").unwrap();
    assert_eq!(fields.to_string(), r#"{key: "(7)", id: 7, hint: -1, done: true, op: "Put"}"#);
}

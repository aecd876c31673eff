//! Tests the recording of Raft state by comparison, without a macro call at each change. It covers `Observed`, which is
//! given a peer's state from outside, and state that is declared with `raft_state!`.

use peerscope::{Observed, Peer, raft};

use crate::common::{marked, recorded};

#[test]
fn an_unchanged_observation_is_recorded_once() {
    let trace = recorded(|| {
        let mut node = Observed::follower(Peer::new(1), 0); // line: start
        // Each row is one observation of the peer: its term, role, vote and commit index.
        for (term, role, vote, commit) in [
            (0, "follower", None, 0),
            (1, "follower", Some(2), 0),
            (1, "follower", Some(2), 3),
            (1, "follower", Some(0), 3),
            (2, "leader", Some(0), 3),
            (3, "leader", None, 3),
        ] {
            node.term(term);
            node.role(role); // line: role
            vote.into_iter().for_each(|candidate| node.vote(candidate));
            node.commit(commit);
        }
    });
    let events: Vec<_> = trace.events().into_iter().filter(|event| event.term.is_some()).collect();
    let said: Vec<_> =
        events.iter().map(|event| format!("{} {}", event.term.unwrap_or_default(), event.says())).collect();
    let expected = [
        "0 term",
        "0 role role=follower",
        "1 term",
        "1 role role=follower",
        "1 vote for=2",
        "1 commit index=3",
        "1 vote for=0",
        "2 term",
        "2 role role=leader",
        "2 vote for=0",
        "3 term",
        "3 role role=leader",
    ];
    assert_eq!(said, expected);
    assert_eq!(events[1].src(), marked(file!(), "start"));
    assert_eq!(events[3].src(), marked(file!(), "role"));
}

#[derive(Debug, Default)]
enum Role {
    #[default]
    Follower,
    Leader {
        _since: u64,
    },
}

#[derive(Default)]
struct Raft {
    term: u64,
    role: Role,
    vote: Option<usize>,
    log: Vec<(u64, Vec<u8>)>,
    snapshot: usize,
    commit: u64,
    applied: u64,
    reads: std::cell::Cell<u64>,
}

peerscope::raft_state!(Raft as r {
    me: 0_usize, peers: [1, 2].map(|port| std::net::SocketAddr::from(([127, 0, 0, 1], port))),
    term: r.term, role: r.role, vote: r.vote, snapshot: r.snapshot, snapshot_term: 1,
    commit: r.commit, applied: r.applied,
    log: r.log => |e| ({ r.reads.set(r.reads.get() + 1); e.0 }, e.1),
});

#[track_caller]
fn assert_ends_with(trace: &crate::common::Trace, expected: &[&str]) {
    let lines: Vec<_> = trace.events().iter().filter(|event| event.term.is_some()).map(|event| event.says()).collect();
    let tail = &lines[lines.len() - expected.len()..];
    assert!(tail.iter().zip(expected).all(|(line, start)| line.starts_with(start)), "{lines:#?}");
}

#[test]
fn declared_state_is_recorded_at_unlock() {
    let trace = recorded(|| {
        let raft = raft::Mutex::new(Raft::default());
        let step = |change: fn(&mut Raft)| change(&mut raft.lock().unwrap());
        step(|r| (r.term, r.vote) = (1, Some(1)));
        step(|r| r.log = vec![(1, vec![1]); 3]);
        step(|_| ());
        step(|r| {
            r.log[2].1 = vec![2];
            raft::persisted(r);
        });
        step(|r| r.log[0].1 = vec![3]);
        step(|r| (r.commit, r.applied) = (1, 1));
        step(|r| (r.snapshot, _) = (1, r.log.remove(0)));
        step(|r| (r.snapshot, r.log) = (9, Vec::new()));
        step(|r| (r.commit, r.applied, r.role) = (9, 9, Role::Leader { _since: 1 }));
        step(|r| r.commit = 8);
    });
    assert_ends_with(
        &trace,
        &[
            "vote for=127.0.0.1:2",
            "log.append first=1",
            "log.truncate from=3",
            "log.append first=3",
            "persist durable_term=1 vote=127.0.0.1:2 last_index=3",
            "log.append first=1",
            "commit index=1",
            "apply index=1",
            "snapshot last_index=1 last_term=1 how=taken",
            "snapshot last_index=9 last_term=1 how=installed",
            "role role=leader",
            "commit index=8",
        ],
    );
}

#[test]
fn cost_does_not_grow_with_the_log() {
    let trace = recorded(|| {
        let mut raft = Raft { term: 1, log: vec![(1, Vec::new()); 5000], ..Raft::default() };
        let tracker = raft::Tracker::new();
        tracker.observe(&raft);
        raft.reads.set(0);
        raft.log.push((1, Vec::new()));
        tracker.observe(&raft);
        assert_eq!(raft.reads.get(), 2);
    });
    assert_ends_with(&trace, &["log.append first=5001"]);
}

#[test]
fn indexes_of_an_earlier_term_are_recorded_only_if_the_leader_commits_with_them() {
    #[derive(Default)]
    struct Leader {
        term: u64,
        commit: u64,
        matched: Vec<u64>,
    }
    peerscope::raft_state!(Leader as r {
        me: 0_usize, peers: 0..2_usize, term: r.term, role: Role::Leader { _since: 1 },
        commit: r.commit, matched: r.matched,
    });
    let trace = recorded(|| {
        let raft = raft::Mutex::new(Leader::default());
        for (term, commit, matched) in [(1, 0, 5), (2, 0, 5), (2, 0, 0), (2, 0, 7), (3, 0, 7), (3, 7, 7)] {
            *raft.lock().unwrap() = Leader { term, commit, matched: vec![0, matched] };
        }
    });
    let progress = trace.events().into_iter().filter(|event| event.says().starts_with("progress"));
    let progress: Vec<_> = progress.map(|event| (event.term.unwrap(), event.says().pop().unwrap())).collect();
    assert_eq!(progress, [(1, '5'), (2, '0'), (2, '7'), (3, '7')]);
}

//! Short tests of Raft, named like those of the course.

use crate::raft::config::{Config, Entry, SNAPSHOT_INTERVAL};

#[test]
fn test_reelection_2a() {
    let mut cfg = Config::new(3);
    let first = cfg.check_one_leader();
    let term = cfg.node(first).term();
    cfg.disconnect(first);
    assert!(cfg.node(cfg.check_one_leader()).term() > term);
    cfg.connect(first);
    cfg.check_one_leader();
}

#[test]
fn test_fail_agree_2b() {
    let mut cfg = Config::new(3);
    cfg.one(Entry { x: 1 }, 3);
    let follower = (cfg.check_one_leader() + 1) % 3;
    cfg.disconnect(follower);
    cfg.one(Entry { x: 2 }, 2);
    cfg.connect(follower);
    cfg.one(Entry { x: 3 }, 3);
}

/// A leader returns with an uncommitted entry, and its first request from the new leader does not match.
#[test]
fn test_rejoin_2b() {
    let mut cfg = Config::new(3);
    cfg.one(Entry { x: 1 }, 3);
    let first = cfg.check_one_leader();
    cfg.disconnect(first);
    let _ = cfg.node(first).start(&Entry { x: 2 });
    cfg.one(Entry { x: 3 }, 2);
    let second = cfg.check_one_leader();
    cfg.disconnect(second);
    cfg.connect(first);
    cfg.one(Entry { x: 4 }, 2);
    cfg.connect(second);
    cfg.one(Entry { x: 5 }, 3);
}

#[test]
fn test_persist1_2c() {
    let mut cfg = Config::new(3);
    cfg.one(Entry { x: 1 }, 3);
    cfg.one(Entry { x: 2 }, 3);
    for i in 0..3 {
        cfg.start1(i);
        cfg.connect(i);
    }
    cfg.one(Entry { x: 3 }, 3);
}

/// Several requests are in flight at once, and overtake each other.
#[test]
fn test_unreliable_agree_2c() {
    let cfg = Config::new_with(3, true, false);
    let leader = cfg.node(cfg.check_one_leader());
    for x in 1..6 {
        let _ = leader.start(&Entry { x });
    }
    cfg.one(Entry { x: 6 }, 3);
}

#[test]
fn test_snapshot_install_2d() {
    let mut cfg = Config::new_with(3, false, true);
    cfg.one(Entry { x: 1 }, 3);
    let follower = (cfg.check_one_leader() + 1) % 3;
    cfg.disconnect(follower);
    for x in 0..SNAPSHOT_INTERVAL {
        cfg.one(Entry { x: 10 + x }, 2);
    }
    cfg.connect(follower);
    cfg.one(Entry { x: 2 }, 3);
    cfg.start1_snapshot(follower);
    cfg.connect(follower);
    cfg.one(Entry { x: 3 }, 3);
}

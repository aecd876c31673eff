//! Scripted runs in which a follower stalls, and similar ones in which it does not.

use serde_json::json;

use super::DETECTOR;
use crate::test_support::script::{Script, expect};

fn snapshot(run: &mut Script) {
    run.call(0, 1, "InstallSnapshot", json!({"last_index": 3}), Some(json!({})));
}

#[test]
fn leader_commit_may_be_exclusive() {
    expect(DETECTOR.name, &[], |run| {
        run.elect(0, 1..=4);
        run.leader_commit = 5;
        run.append(30, 4, 0, true);
    });
}

#[test]
fn next_index_is_never_decreased() {
    expect(DETECTOR.name, &["error", "rejecting prevLogIndex=3", "no fix"], |run| {
        run.elect(0, 1..=4);
        run.append(11, 3, 1, false);
    });
}

#[test]
fn only_rejected_entries_decrease_next_index() {
    expect(DETECTOR.name, &["error", "ignores these replies"], |run| {
        run.elect(0, 1..=4);
        for _ in 0..11 {
            run.append(1, 3, 0, false);
            run.emit(0, "lock.acquire", json!({"lock": 1, "src": "raft.go:5"}));
            run.emit(0, "lock.release", json!({"lock": 1}));
        }
        run.append(1, 3, 1, false);
        run.emit(0, "progress", json!({"of": 1, "next": 1, "src": "raft.go:9"}));
    });
}

#[test]
fn a_matching_request_is_rejected() {
    expect(DETECTOR.name, &["error", "where its log matches"], |run| {
        run.elect(0, 1..=4);
        run.append(11, 0, 4, false);
    });
}

#[test]
fn a_request_from_before_the_snapshot_is_rejected() {
    expect(DETECTOR.name, &["error", "inside its snapshot up to index 3", "skip them"], |run| {
        run.elect(0, 1..=4);
        run.emit(1, "snapshot", json!({"last_index": 3, "how": "installed"}));
        run.append(11, 1, 3, false);
    });
}

#[test]
fn the_same_batch_is_sent_forever() {
    expect(DETECTOR.name, &["error", "already has"], |run| {
        run.elect(0, 1..=4);
        run.append(11, 0, 2, true);
    });
}

#[test]
fn entries_are_never_sent() {
    expect(DETECTOR.name, &["error", "index 0 of 4"], |run| {
        run.elect(0, 1..=4);
        run.append(11, 0, 0, true);
    });
}

#[test]
fn a_snapshot_does_not_help() {
    expect(DETECTOR.name, &["error", "still rejects", "no fix"], |run| {
        run.elect(0, 1..=4);
        for _ in 0..8 {
            run.append(1, 3, 1, false);
            snapshot(run);
            run.emit(1, "snapshot", json!({"last_index": 3, "how": "installed"}));
        }
    });
}

#[test]
fn a_late_rejection_moves_next_index_into_the_snapshot() {
    // If the follower has not acknowledged those entries, it was right to back up.
    for (is_acknowledged, line) in [(true, "at raft.go:9"), (false, "at ?")] {
        expect(DETECTOR.name, &["error", "the same snapshot", "set matchIndex", line], |run| {
            run.elect(0, 1..=4);
            run.append(1, 0, 3, is_acknowledged);
            run.emit(0, "progress", json!({"of": 1, "match": if is_acknowledged { 3 } else { 0 }}));
            run.emit(0, "progress", json!({"of": 1, "next": 1, "src": "raft.go:9"}));
            run.emit(1, "commit", json!({"index": 3}));
            for _ in 0..30 {
                run.wait(150);
                snapshot(run);
                run.emit(0, "lock.acquire", json!({"lock": 1, "src": "raft.go:5"}));
                run.emit(0, "lock.release", json!({"lock": 1}));
            }
        });
    }
}

#[test]
fn chunks_of_a_snapshot_are_not_a_stall() {
    expect(DETECTOR.name, &[], |run| {
        run.elect(0, 1..=4);
        (0..30).for_each(|_| snapshot(run));
    });
}

#[test]
fn recovery_under_a_later_leader_is_a_warning() {
    expect(DETECTOR.name, &["warning"], |run| {
        run.elect(0, 1..=4);
        run.append(11, 3, 1, false);
        run.elect(0, 5..=5);
        run.append(1, 0, 5, true);
    });
}

#[test]
fn a_passed_test_is_a_warning() {
    expect(DETECTOR.name, &["warning"], |run| {
        run.elect(0, 1..=4);
        run.append(11, 3, 1, false);
        run.verdict = Some("pass");
    });
}

#[test]
fn lost_events_may_hide_the_recovery() {
    expect(DETECTOR.name, &[], |run| {
        run.elect(0, 1..=4);
        run.append(11, 3, 1, false);
        run.emit(0, "lost", json!({"events": 5}));
    });
}

#[test]
fn a_killed_follower_may_reject_everything() {
    expect(DETECTOR.name, &[], |run| {
        run.emit(1, "peer.stop", json!({"how": "killed"}));
        run.elect(0, 1..=4);
        run.append(11, 3, 1, false);
    });
}

#[test]
fn heartbeats_may_overtake_entries() {
    expect(DETECTOR.name, &[], |run| {
        run.verdict = None;
        run.elect(0, 1..=4);
        run.append(1, 0, 0, true);
        run.call(0, 1, "AppendEntries", json!({"prev_index": 0, "count": 4}), None);
        run.append(20, 0, 0, true);
    });
}

#[test]
fn an_idle_cluster_is_not_stalled() {
    expect(DETECTOR.name, &[], |run| {
        run.elect(0, 1..=4);
        run.append(1, 0, 4, true);
        run.append(20, 4, 0, true);
    });
}

#[test]
fn a_follower_that_has_caught_up_may_reject_heartbeats() {
    expect(DETECTOR.name, &[], |run| {
        run.elect(0, 1..=4);
        run.store(1, 1..=4);
        run.append(1, 0, 4, true);
        run.commit(0, 4);
        run.commit(1, 4);
        run.append(20, 0, 0, false);
    });
}

#[test]
fn rejected_heartbeats_count_while_the_follower_lacks_an_entry_or_the_commit_index() {
    for (stored, committed) in [(3, 0), (4, 4)] {
        expect(DETECTOR.name, &["error", "where its log matches"], |run| {
            run.elect(0, 1..=4);
            run.store(1, 1..=stored);
            run.commit(0, committed);
            run.append(20, 0, 0, false);
        });
    }
}

#[test]
fn the_follower_ignores_the_snapshot() {
    expect(DETECTOR.name, &["error", "without installing it"], |run| {
        run.elect(0, 1..=4);
        for _ in 0..12 {
            run.append(1, 3, 1, false);
            snapshot(run);
        }
    });
}

#[test]
fn the_leader_relies_on_a_snapshot_that_was_not_installed() {
    for (is_installed, symptom) in [(false, "acknowledges InstallSnapshot up to index 3"), (true, "backs up")] {
        expect(DETECTOR.name, &["error", symptom], |run| {
            run.elect(0, 1..=4);
            run.store(1, 1..=1);
            snapshot(run);
            if is_installed {
                run.emit(1, "snapshot", json!({"last_index": 3, "how": "installed"}));
            }
            run.append(11, 3, 1, false);
        });
    }
}

#[test]
fn the_finding_points_to_the_code_that_handles_the_rejection() {
    for (follower, place) in [(1, "at raft.go:9"), (2, "at ?")] {
        expect(DETECTOR.name, &["error", place], |run| {
            run.elect(0, 1..=4);
            for _ in 0..11 {
                run.append(1, 3, 1, false);
                run.emit(0, "lock.acquire", json!({"lock": 1, "src": "raft.go:5"}));
                run.emit(0, "progress", json!({"of": follower, "next": 4, "src": "raft.go:9"}));
                run.emit(0, "lock.release", json!({"lock": 1}));
                run.append(1, 3, 0, false);
            }
        });
    }
}

//! Tests from the recorder to the report what happens when a program runs again with the same trace path, and what
//! `raft_state!` makes of votes.

use std::process::Command;

use peerscope::raft::Tracker;
use peerscope::{Peer, dprintf, raft_state, role, sent, start};

use crate::common::{Folder, Run, peerscope_in};

const PLAYS: &str = "RESTARTS_PLAYS";
const RING: (&str, &str) = ("PEERSCOPE_RING", "128KiB");

#[derive(Debug, Default)]
enum Role {
    #[default]
    Follower,
    Leader,
}

#[derive(Debug)]
#[expect(dead_code, reason = "its Debug reads it")]
struct Vote {
    term: u64,
    granted: bool,
}

#[derive(Default)]
struct Node {
    term: u64,
    role: Role,
    vote: Option<u64>,
}

raft_state!(Node as n { term: n.term, role: n.role, vote: n.vote });

/// Starts peer 1 in the first of these states, and persists each of the others.
fn follow(states: &[(u64, Option<u64>)]) {
    let _peer = start!(1, [1, 2, 3]);
    let tracker = Tracker::new();
    for &(term, vote) in states {
        tracker.persisted(&Node { term, vote, ..Node::default() });
    }
    overflow_ring();
}

fn overflow_ring() {
    if std::env::var_os(RING.0).is_some() {
        (0..8000).for_each(|line| dprintf!("line {line} of {}", "x".repeat(100)));
    }
}

/// The program of each child process.
#[test]
fn plays() {
    let Ok(program) = std::env::var(PLAYS) else { return };
    match &*program {
        "votes" => follow(&[(0, None), (1, Some(2))]),
        "keeps" => follow(&[(1, Some(2))]),
        "forgets" => follow(&[(1, None)]),
        "begins-in-term-1" => follow(&[(1, None), (2, Some(2))]),
        "advances" => follow(&[(1, Some(2)), (2, None)]),
        "leads-0" | "leads-1" => {
            let peers = [Peer::new(0), Peer::new(1)];
            role!(peers[usize::from(program == "leads-1")], "leader", 1);
            overflow_ring();
        }
        "wins-at-once" => {
            let _peer = start!(1, [1]);
            let tracker = Tracker::new();
            tracker.persisted(&Node::default());
            (1..=2).for_each(|term| tracker.persisted(&Node { term, role: Role::Leader, vote: Some(1) }));
        }
        "keeps-old-vote" | "grants-twice" => {
            let _peer = start!(1, [1, 2, 3]);
            let tracker = Tracker::new();
            tracker.observe(&Node::default());
            for (term, vote, is_granted) in [(1, 2, true), (2, 2, program == "grants-twice"), (2, 3, true)] {
                tracker.persisted(&Node { term, vote: Some(vote), ..Node::default() });
                if is_granted {
                    sent!(vote, &Vote { term, granted: true });
                }
            }
        }
        other => panic!("no program `{other}`"),
    }
}

/// Runs the `programs` one after another, as a user does by hand, and checks what they have recorded at `trace`.
fn check_after(programs: &[&str], trace: &str, variables: &[(&str, &str)]) -> Run {
    let folder = Folder::new();
    for program in programs {
        let mut child = Command::new(std::env::current_exe().expect("the test has a path"));
        child.args(["--exact", "reading::restarts::plays"]).env(PLAYS, program);
        child.env_remove("CARGO").env_remove("NEXTEST_RUN_ID").env_remove("PEERSCOPE_RUN");
        child.env("PEERSCOPE_TRACE", folder.path(trace)).envs(variables.iter().copied());
        assert!(child.output().expect("it starts").status.success());
    }
    peerscope_in(folder.0.path(), &["check", trace])
}

#[track_caller]
fn assert_error(run: &Run, detector: Option<&str>) {
    assert_eq!(run.status, i32::from(detector.is_some()), "{}{}", run.out, run.err);
    assert!(detector.is_none_or(|detector| run.out.contains(&format!("error [{detector}"))), "{}", run.out);
}

#[test]
fn a_new_process_that_restores_its_term_must_restore_its_vote() {
    for trace in ["run.pscope", "traces/"] {
        for variables in [&[][..], &[("PEERSCOPE_RUN", "one")]] {
            assert_error(&check_after(&["votes", "keeps"], trace, variables), None);
            assert_error(&check_after(&["votes", "forgets"], trace, variables), Some("persisted-state-lost"));
        }
        let after_three = check_after(&["votes", "keeps", "keeps", "forgets"], trace, &[]);
        assert_error(&after_three, Some("persisted-state-lost"));
    }
}

#[test]
fn a_new_run_with_an_empty_disk_has_lost_nothing() {
    for trace in ["run.pscope", "traces/"] {
        assert_error(&check_after(&["votes", "votes"], trace, &[]), None);
        assert_error(&check_after(&["begins-in-term-1"; 2], trace, &[]), None);
    }
}

#[test]
fn an_earlier_run_is_named_but_not_checked() {
    let run = check_after(&["votes", "forgets", "votes"], "run.pscope", &[]);
    assert_error(&run, None);
    assert!(run.err.contains("did not read 2 earlier runs in run.earlier"), "{}", run.err);
}

#[test]
#[cfg(target_os = "linux")]
fn the_programs_of_one_cargo_test_are_one_run() {
    let folder = Folder::new();
    // The recorder knows Cargo by the name of its process.
    let cargo = folder.path("cargo");
    std::os::unix::fs::symlink("/bin/sh", &cargo).expect("a link");
    let check_after_tests = |programs: &str| {
        let script = format!("for it in {programs}; do {PLAYS}=$it \"$0\" --exact reading::restarts::plays; done");
        let mut tests = Command::new(&cargo);
        tests.args(["-c", &script]).arg(std::env::current_exe().expect("the test has a path"));
        tests.env("CARGO", &cargo).env_remove("NEXTEST_RUN_ID").env_remove("PEERSCOPE_RUN");
        assert!(tests.env("PEERSCOPE_TRACE", folder.path("run.pscope")).output().expect("it starts").status.success());
        peerscope_in(folder.0.path(), &["check", "run.pscope"])
    };
    assert_error(&check_after_tests("grants-twice leads-0"), Some("double-vote"));
    assert_error(&check_after_tests("leads-0 grants-twice"), Some("double-vote"));
    assert_error(&check_after_tests("leads-0 leads-1"), None);
}

#[test]
fn rings_tell_a_new_run_from_a_restart() {
    let two_runs = check_after(&["leads-0", "leads-1"], "traces/", &[RING]);
    assert_error(&two_runs, None);
    assert!(two_runs.err.contains("holds 2 runs"), "{}", two_runs.err);
    let restart = check_after(&["votes", "advances"], "run.pscope", &[RING]);
    assert_error(&restart, None);
    assert!(restart.err.contains("a peer restarts; also read 1.pscope"), "{}", restart.err);
}

#[test]
fn a_peer_that_wins_in_one_change_has_its_own_vote() {
    assert_error(&check_after(&["wins-at-once"], "run.pscope", &[]), None);
}

#[test]
fn an_unchanged_vote_counts_only_if_a_reply_grants_it() {
    assert_error(&check_after(&["keeps-old-vote"], "run.pscope", &[]), None);
    assert_error(&check_after(&["grants-twice"], "run.pscope", &[]), Some("double-vote"));
}

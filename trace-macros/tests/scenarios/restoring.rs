//! Tests which changes of a declared state count as restored from disk, if the state is blank when its lock is created.

use peerscope::raft::{Mutex, persisted};
use peerscope::{Peer, raft_state, received, sent};
use peerscope_format::vocabulary::{Common, Kind};

use crate::common::{Stage, Trace, recorded};

#[derive(Default)]
struct Raft {
    term: u64,
    is_leader: bool,
    vote: Option<u64>,
    log: Vec<u64>,
}

raft_state!(Raft as r { term: r.term, role: r.is_leader, vote: r.vote, log: r.log => |e| (*e, ()) });

/// A critical section.
type Section = fn(&mut Raft);

const READS_DISK: Section = |r| (r.term, r.vote, r.log) = (3, Some(1), vec![2, 3]);

const GRANTS_VOTE: Section = |r| {
    received!(2, "RequestVote");
    (r.term, r.vote) = (4, Some(2));
};

const QUEUES_MESSAGE: Section = |_| in_other_task(|| received!(2, "AppendEntries"));

fn in_other_task(run: impl FnOnce() + Send) {
    peerscope::thread::scope(|scope| drop(scope.spawn(run)));
}

/// Starts peer 0 with a blank state in this term. The peers `before` it are started first.
fn run(before: &[u64], term: u64, sections: &[Section]) {
    let _others: Vec<_> = before.iter().map(Peer::new).collect();
    let _in = Peer::new(0).enter();
    let raft = Mutex::new(Raft { term, ..Raft::default() });
    for section in sections {
        section(&mut raft.lock().unwrap());
    }
}

fn restart(sections: &[Section]) {
    run(&[0], 0, sections);
}

fn new_process(sections: &[Section]) {
    run(&[], 0, sections);
}

/// The terms that the peer has, each with whether it is restored.
fn terms(trace: &Trace) -> Vec<(u64, bool)> {
    let changes = trace.events().into_iter().filter(|event| event.kind() == Kind::TermChange);
    changes.map(|event| (event.term.unwrap(), event.flag(Common::Restored))).collect()
}

#[test]
fn what_a_follower_gains_before_its_first_message_is_restored() {
    let trace = recorded(|| restart(&[|_| (), READS_DISK, |_| (), GRANTS_VOTE]));
    assert_eq!(terms(&trace), [(3, true), (4, false)]);
    assert!(trace.the(Kind::LogAppend).flag(Common::Restored));
}

#[test]
fn a_new_process_restores_too() {
    let trace = recorded(|| new_process(&[READS_DISK, GRANTS_VOTE]));
    assert_eq!(terms(&trace), [(0, false), (3, true), (4, false)]);
}

#[test]
fn a_blank_state_may_have_term_1() {
    let trace = recorded(|| run(&[0], 1, &[READS_DISK, GRANTS_VOTE]));
    assert_eq!(terms(&trace), [(3, true), (4, false)]);
}

#[test]
fn the_parts_may_be_read_in_separate_critical_sections() {
    let trace = recorded(|| restart(&[|r| r.term = 3, |r| r.log = vec![2, 3], |r| r.vote = Some(1)]));
    let events = trace.events();
    let mut of_state = events.iter().filter(|event| matches!(event.kind(), Kind::Role | Kind::Vote | Kind::LogAppend));
    assert!(of_state.all(|event| event.flag(Common::Restored)));
    assert_eq!(trace.lines_of("vote").last().unwrap(), "vote for=1");
}

#[test]
fn a_restart_may_save_what_it_has_just_read() {
    let reads_and_saves: Section = |r| {
        READS_DISK(r);
        persisted(r);
    };
    let trace = recorded(|| restart(&[reads_and_saves]));
    assert_eq!((terms(&trace), trace.count(Kind::Persist)), (vec![(3, true)], 1));
}

#[test]
fn a_restart_that_runs_without_reading_its_disk_has_restored_a_blank_state() {
    let trace = recorded(|| restart(&[GRANTS_VOTE]));
    assert_eq!(terms(&trace), [(0, true), (4, false)]);
}

#[test]
fn so_has_a_restart_that_wins_term_1() {
    let wins: Section = |r| (r.term, r.is_leader, r.vote) = (1, true, Some(0));
    let trace = recorded(|| restart(&[wins]));
    assert_eq!(terms(&trace), [(0, true), (1, false)]);
}

#[test]
fn a_restart_that_reads_and_wins_in_one_critical_section_has_no_known_restored_state() {
    let trace = recorded(|| restart(&[|r| (r.term, r.is_leader, r.vote) = (4, true, Some(0))]));
    assert_eq!(terms(&trace), [(4, false)]);
}

#[test]
fn a_first_step_is_not_restored() {
    let trace = recorded(|| new_process(&[GRANTS_VOTE]));
    assert_eq!(terms(&trace), [(0, false), (4, false)]);
}

#[test]
fn a_first_election_is_not_restored_even_if_no_role_shows_it() {
    let trace = recorded(|| new_process(&[|r| (r.term, r.vote) = (1, Some(0))]));
    assert_eq!(terms(&trace), [(0, false), (1, false)]);
}

#[test]
fn a_cluster_in_one_process_starts_without_disks_even_if_it_records_no_messages() {
    let trace = recorded(|| run(&[1, 2], 0, &[|r| r.term = 4]));
    assert_eq!(terms(&trace), [(0, false), (4, false)]);
}

#[test]
fn a_saved_change_of_a_restored_term_is_a_step_even_if_no_messages_are_recorded() {
    let saves_term: Section = |r| {
        r.term = 4;
        persisted(r);
    };
    let trace = recorded(|| restart(&[READS_DISK, saves_term]));
    assert_eq!(terms(&trace), [(3, true), (4, false)]);
}

#[test]
fn so_is_its_change_by_another_task() {
    let trace = recorded(|| {
        let _killed = Peer::new(0);
        let _in = Peer::new(0).enter();
        let raft = Mutex::new(Raft::default());
        READS_DISK(&mut raft.lock().unwrap());
        in_other_task(|| raft.lock().unwrap().term = 4);
    });
    assert_eq!(terms(&trace), [(3, true), (4, false)]);
}

#[test]
fn a_log_may_be_replayed_with_a_critical_section_for_each_record() {
    let replay: [Section; 4] = [|r| r.term = 2, |r| r.log.push(2), |r| r.term = 3, |r| r.log.push(3)];
    let trace = recorded(|| restart(&[&replay[..], &[GRANTS_VOTE]].concat()));
    assert_eq!(terms(&trace).last_chunk(), Some(&[(3, true), (4, false)]));
    let events = trace.events();
    let mut appends = events.iter().filter(|event| event.kind() == Kind::LogAppend);
    assert!(appends.all(|event| event.flag(Common::Restored)));
}

#[test]
fn a_message_may_arrive_before_the_disk_is_read() {
    let trace = recorded(|| restart(&[QUEUES_MESSAGE, READS_DISK, GRANTS_VOTE]));
    assert_eq!(terms(&trace), [(3, true), (4, false)]);
}

#[test]
fn an_answer_to_that_message_is_a_step() {
    let trace = recorded(|| restart(&[QUEUES_MESSAGE, |_| sent!(2, "Refusal"), |r| r.term = 4]));
    assert_eq!(terms(&trace), [(0, true), (4, false)]);
}

#[test]
fn the_state_may_be_created_and_read_before_its_peer_starts() {
    let trace = recorded(|| {
        let raft = Mutex::new(Raft::default());
        READS_DISK(&mut raft.lock().unwrap());
        let _in = Peer::new(0).enter();
        GRANTS_VOTE(&mut raft.lock().unwrap());
    });
    assert_eq!(terms(&trace), [(3, true), (4, false)]);
}

#[test]
fn a_state_that_runs_without_a_peer_gets_one_warning() {
    let stage = Stage::new(|| {
        let raft = Mutex::new(Raft::default());
        raft.lock().unwrap().is_leader = true;
        raft.lock().unwrap().term = 1;
    });
    assert_eq!(stage.run_ok().stderr.matches("this Raft state has no peer; call `start!`").count(), 1);
}

//! Tests a cluster of three real processes that share one trace path, through kills and restarts.
//!
//! The test tells each process what to do, and keeps its own record of that.

use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdout, Stdio};

use peerscope::{LogEntry, Peer, commit, dprintf, log_append, restored, role, thread};
use proptest::prelude::RngExt;
use proptest::test_runner::{RngAlgorithm, TestRng};
use serde_json::Value;

use crate::common::{Running, Stage, code, eventually};

const LIMIT: (&str, &str) = ("PEERSCOPE_LIMIT", "256KiB");
const RING: (&str, &str) = ("PEERSCOPE_RING", "128KiB");
const PLAIN: (&str, &str) = ("PEERSCOPE_LIMIT", "1GiB");

/// The program of each process. It obeys one line of input at a time.
pub(crate) fn node() {
    let mut peer = None;
    for line in std::io::stdin().lines().map(Result::unwrap) {
        let (command, number) = line.split_once(' ').unwrap();
        let number: u64 = number.parse().unwrap();
        if command == "start" {
            peer = Some(Peer::builder(number).members(0..3_u64).start());
        }
        let peer = peer.as_ref().unwrap();
        match command {
            "restore" => restored!(peer, number, None::<u64>, [LogEntry { term: 1, digest: 1_u64 }]),
            "follower" | "leader" => role!(peer, command, number),
            "append" => {
                log_append!(peer, 1_u64, (1..=number).map(|index| LogEntry { term: 1, digest: index }));
                commit!(peer, number);
            }
            "say" => dprintf!(peer, log, "says {number}"),
            "flood" => (0..number).for_each(|line| dprintf!(peer, log, "line {line} of {}", "x".repeat(100))),
            "panic" => {
                // A task that joins it and continues would make the panic harmless.
                let task = thread::spawn(move || panic!("planted panic {number}."));
                eventually("the task ends", || task.is_finished().then_some(()));
            }
            _ => {}
        }
        println!("> done");
    }
    std::process::exit(0);
}

struct Node {
    child: Child,
    answers: Lines<BufReader<ChildStdout>>,
}

impl Node {
    fn start(stage: &Stage, peer: usize, (variable, value): (&str, &str)) -> Node {
        let mut command = stage.program("node", "run.pscope");
        // Processes that a user starts by hand have no mark of their run.
        command.env_remove("PEERSCOPE_RUN").env_remove("NEXTEST_RUN_ID").env(variable, value);
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let answers = BufReader::new(child.stdout.take().unwrap()).lines();
        let mut node = Node { child, answers };
        node.tell("start", peer as u64);
        node
    }

    fn tell(&mut self, command: &str, number: u64) {
        writeln!(self.child.stdin.as_ref().unwrap(), "{command} {number}").unwrap();
        assert!(self.answers.any(|line| line.unwrap().ends_with("> done")), "it ended during `{command}`");
    }

    fn kill(&mut self) {
        let _ = self.child.kill();
        self.child.wait().unwrap();
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Runs `peerscope`, and returns its status, stdout and stderr.
fn peerscope(stage: &Stage, args: &[&str]) -> (i32, String, String) {
    let output = stage.peerscope(args).output().unwrap();
    (code(output.status), String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

/// A role that the test has given: the peer, its incarnation, the role, the term, and whether a kill ended it.
type Given = (u64, u64, String, u64, bool);

/// The cluster, and the test's own record of it.
struct Cluster<'s> {
    stage: &'s Stage,
    setting: (&'s str, &'s str),
    nodes: Vec<Node>,
    incarnations: [u64; 3],
    term: u64,
    roles: Vec<Given>,
    panics: u64,
}

impl<'s> Cluster<'s> {
    fn start(stage: &'s Stage, setting: (&'s str, &'s str)) -> Cluster<'s> {
        let nodes = (0..3).map(|peer| Node::start(stage, peer, setting)).collect();
        let mut cluster = Cluster { stage, setting, nodes, incarnations: [0; 3], term: 0, roles: vec![], panics: 0 };
        cluster.elect(0);
        cluster
    }

    fn give(&mut self, peer: usize, role: &str) {
        self.nodes[peer].tell(role, self.term);
        self.roles.push((peer as u64, self.incarnations[peer], role.to_owned(), self.term, false));
    }

    fn elect(&mut self, leader: usize) {
        self.term += 1;
        (0..3).filter(|peer| *peer != leader).for_each(|peer| self.give(peer, "follower"));
        self.give(leader, "leader");
    }

    /// Kills all of `peers`, and only then starts them again.
    fn restart(&mut self, peers: &[usize]) {
        for &peer in peers {
            self.nodes[peer].kill();
            self.roles.iter_mut().rfind(|role| role.0 == peer as u64).unwrap().4 = true;
        }
        for &peer in peers {
            self.nodes[peer] = Node::start(self.stage, peer, self.setting);
            self.nodes[peer].tell("restore", self.term);
            self.incarnations[peer] += 1;
            self.give(peer, "follower");
        }
    }

    fn step(&mut self, random: &mut TestRng) {
        let peer = random.random_range(0..3);
        match random.random_range(0..10) {
            0..2 => self.elect(peer),
            2..4 => self.restart(&[peer]),
            4 => self.restart(&[0, 1, 2]),
            5..7 => {
                self.panics += 1;
                self.nodes[peer].tell("panic", self.panics);
            }
            _ => self.nodes[peer].tell("flood", 4000),
        }
    }

    /// The rows of the table `roles`. The processes are still running, so only a kill has cut a role.
    fn shown_roles(&self) -> Vec<Given> {
        let columns = "peer,incarnation,role,term,cut_by";
        let (_, out, _) = peerscope(self.stage, &["export", "run.pscope", "--table", "roles", "--columns", columns]);
        let row = |line: &str| {
            let cells: Vec<&str> = line.split(',').collect();
            let number = |column: usize| cells[column].parse().unwrap();
            (number(0), number(1), cells[2].to_owned(), number(3), cells[4] == "last-seen")
        };
        out.lines().skip(1).map(row).collect()
    }
}

fn survives_random_kills(setting: (&str, &str)) {
    for seed in 0..peerscope_test_support::campaign_size(30) as u8 {
        let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32]);
        let stage = Stage::new();
        let mut cluster = Cluster::start(&stage, setting);
        (0..20).for_each(|_| cluster.step(&mut random));
        // Each trace ends up full, or wrapped around after its last role and panic.
        cluster.nodes.iter_mut().for_each(|node| node.tell("flood", 4000));

        let shown = cluster.shown_roles();
        let mut expected = cluster.roles.clone();
        if setting == RING {
            // A ring may forget a role that is over, but never the last one of a process.
            let is_last =
                |role: &Given| cluster.roles.iter().rfind(|it| (it.0, it.1) == (role.0, role.1)) == Some(role);
            expected.retain(|role| is_last(role) || shown.contains(role));
        }
        assert_eq!(shown, expected, "seed {seed}");

        let panics = cluster.panics;
        drop(cluster);
        let (status, report, _) = peerscope(&stage, &["check", "run.pscope", "--all", "--format", "json"]);
        let report: Value = serde_json::from_str(&report).unwrap();
        let findings = report["findings"].as_array().unwrap();
        let titles: Vec<&str> = findings.iter().map(|finding| finding["title"].as_str().unwrap()).collect();
        let (_, log, _) = peerscope(&stage, &["log", "run.pscope", "--topic", "panic"]);
        for number in 1..=panics {
            assert!(log.contains(&format!("planted panic {number}.")), "seed {seed}: {log}");
        }
        assert!(titles.iter().all(|title| title.contains("planted panic")), "seed {seed}: {titles:#?}");
        assert_eq!(status, i32::from(panics > 0), "seed {seed}");
    }
}

#[test]
fn full_traces_keep_every_panic_and_role_through_random_kills() {
    survives_random_kills(LIMIT);
}

#[test]
fn rings_keep_every_panic_and_the_last_roles_through_random_kills() {
    survives_random_kills(RING);
}

#[test]
fn a_ring_keeps_the_role_and_the_log_position() {
    let stage = Stage::new();
    let mut cluster = Cluster::start(&stage, RING);
    for (node, entries) in cluster.nodes.iter_mut().zip([500, 2, 1]) {
        node.tell("append", entries);
        node.tell("flood", 8000);
    }
    let (_, state, _) = peerscope(&stage, &["state", "run.pscope", "--format", "json"]);
    let state: Value = serde_json::from_str(&state).unwrap();
    let row = |peer: &Value| ["role", "term", "last_index", "commit_index"].map(|key| peer[key].to_string()).join(" ");
    let rows: Vec<_> = state["clusters"][0]["peers"].as_array().unwrap().iter().map(row).collect();
    assert_eq!(rows, [r#""leader" 1 500 500"#, r#""follower" 1 2 2"#, r#""follower" 1 1 1"#]);
    let (_, log, _) = peerscope(&stage, &["log", "run.pscope", "--topic", "role"]);
    assert!(!log.contains("from disk"), "{log}");
}

#[test]
fn a_second_run_is_not_merged_with_the_first() {
    let stage = Stage::new();
    let mut first = Cluster::start(&stage, PLAIN);
    first.elect(1);
    first.nodes[1].tell("panic", 1);
    drop(first);
    let mut second = Cluster::start(&stage, PLAIN);
    second.elect(2);
    drop(second);

    let (status, report, notes) = peerscope(&stage, &["check", "run.pscope"]);
    assert_eq!(status, 0, "{report}");
    assert!(notes.contains("run.pscope: also read the other processes of its run: "), "{notes}");

    assert!(peerscope(&stage, &["info", "run.pscope"]).1.contains("3 peers"));

    assert_eq!(peerscope(&stage, &["check", "."]).0, 0);
    let (_, rows, _) = peerscope(&stage, &["export", ".", "--table", "roles", "--columns", "run"]);
    assert_eq!(rows.lines().skip(1).collect::<std::collections::BTreeSet<_>>().len(), 1, "{rows}");

    let (status, report, _) = peerscope(&stage, &["check", "run.earlier/1.pscope"]);
    assert!(status == 1 && report.starts_with("1 error;") && report.contains("planted panic 1."), "{report}");

    drop(Cluster::start(&stage, PLAIN));
    let (status, report, notes) = peerscope(&stage, &["check", "run.earlier"]);
    assert!(status == 1 && report.starts_with("1 error;") && report.contains("planted panic 1."), "{report}");
    assert!(notes.contains("holds 2 runs; each is checked by itself"), "{notes}");

    let (_, log, notes) = peerscope(&stage, &["log", "run.earlier"]);
    assert!(!log.contains("planted panic") && notes.contains("holds 2 runs; read only the latest"), "{notes}");
    let (_, rows, _) = peerscope(&stage, &["export", "run.earlier", "--table", "roles", "--columns", "run"]);
    assert_eq!(rows.lines().skip(1).collect::<std::collections::BTreeSet<_>>().len(), 2, "{rows}");
}

#[test]
fn processes_that_start_at_once_take_the_path_from_the_previous_run() {
    let stage = Stage::new();
    for run in 1..=5 {
        let nodes: Vec<Node> = std::thread::scope(|scope| {
            let stage = &stage;
            let starts = [0, 1, 2].map(|peer| scope.spawn(move || Node::start(stage, peer, PLAIN)));
            starts.into_iter().map(|start| start.join().unwrap()).collect()
        });
        nodes.into_iter().for_each(|mut node| node.tell("say", run));
        let (_, log, _) = peerscope(&stage, &["log", "run.pscope"]);
        assert!(log.contains(&format!("says {run}")), "{log}");
    }
}

#[test]
fn one_process_of_a_marked_run_names_the_others() {
    let stage = Stage::new();
    for name in ["a.pscope", "b.pscope"] {
        assert_eq!(Running::start(stage.program("leads", name).env("PEERSCOPE_RUN", "one")).ends().0, 0);
    }
    let (_, _, notes) = peerscope(&stage, &["check", "a.pscope"]);
    assert!(notes.contains("a.pscope: did not read 1 trace of the same run: b.pscope"), "{notes}");
}

#[test]
fn following_survives_a_time_in_which_every_process_is_down() {
    let stage = Stage::new();
    let mut cluster = Cluster::start(&stage, PLAIN);
    let mut follow = stage.peerscope(&["log", "--follow", "run.pscope", "--own"]);
    // Notes and lines go to one pipe, so that the test sees their order.
    let (output, input) = std::io::pipe().unwrap();
    let mut follower = follow.stdout(input.try_clone().unwrap()).stderr(input).spawn().unwrap();
    drop(follow);
    let mut lines = BufReader::new(output).lines().map(Result::unwrap);
    cluster.nodes[2].tell("say", 1);
    assert!(lines.any(|line| line.contains("says 1")));
    cluster.nodes.iter_mut().for_each(Node::kill);
    assert!(lines.any(|line| line.contains("no process is running; waiting")));
    cluster.restart(&[0, 1, 2]);
    cluster.nodes[0].tell("say", 2);
    let next = lines.find(|line| line.contains("says")).unwrap();
    assert!(next.contains("says 2"), "{next}");
    follower.kill().unwrap();
    follower.wait().unwrap();
}

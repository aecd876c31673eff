//! Runs the calls of `script.txt` on Rust's nodes, one at each `admin` step, and writes `results.txt`.
//!
//! A line has the number of the probe, the node, `node` or `helper`, and the call.

#![cfg(test)]

mod calls;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::mpsc::{self, Sender};
use std::time::Duration;
use std::{fs, thread};

use peerscope::nodes::{Node, System};

use self::calls::{Calls, Job};

static TABLE: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
static WORKERS: Mutex<BTreeMap<usize, Sender<Job>>> = Mutex::new(BTreeMap::new());
static RESULTS: Mutex<Vec<String>> = Mutex::new(Vec::new());

fn start(node: &Node) {
    let (sender, jobs) = mpsc::channel();
    WORKERS.lock().unwrap().insert(node.id(), sender);
    for job in jobs {
        thread::spawn(job);
    }
}

fn run_line(calls: &mut Calls, node: &Node, line: &str) -> String {
    let words = Vec::from_iter(line.splitn(4, ' '));
    let addresses = node.addrs(words[0].parse().unwrap());
    let id: usize = words[1].parse().unwrap();
    calls.make([addresses[id], addresses[3 - id]], words[3], Duration::from_millis(500), |job| match words[2] {
        "helper" => _ = thread::spawn(job),
        _ => WORKERS.lock().unwrap()[&id].send(job).unwrap(),
    })
}

#[test]
fn probes() {
    let script = fs::read_to_string("script.txt").unwrap();
    let calls = Mutex::new(Calls::default());
    System::start(start)
        .get(|_, key| Ok(TABLE.lock()?.get(key).cloned()))
        // Only node 0 acknowledges writes, so the steps count from it.
        .put(|node, key, value| {
            if node.id() != 0 {
                return Err("not node 0".into());
            }
            TABLE.lock()?.insert(key.into(), value.into());
            Ok(())
        })
        .admin(move |node| {
            let mut results = RESULTS.lock().unwrap();
            let line = script.lines().nth(results.len()).unwrap();
            results.push(run_line(&mut calls.lock().unwrap(), node, line));
        })
        .run();
    fs::write("results.txt", RESULTS.lock().unwrap().join("\n")).unwrap();
}

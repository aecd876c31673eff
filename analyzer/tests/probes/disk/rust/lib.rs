//! Runs one probe of `script.txt` at each restart of a node, and then lists what has remained.

#![cfg(test)]

mod calls;

use std::collections::BTreeMap;
use std::fs;
use std::sync::Mutex;

use peerscope::nodes::{Node, System};

static TABLE: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
static RESULTS: Mutex<Vec<Vec<isize>>> = Mutex::new(Vec::new());
static OUTCOMES: Mutex<String> = Mutex::new(String::new());

#[test]
fn probes() {
    let script = fs::read_to_string("script.txt").unwrap();
    let helper = calls::start_helper();
    let start = move |node: &Node| {
        let Some(index) = (node.restarts() as usize).checked_sub(1) else { return };
        if let Some(probe) = script.split("\n\n").nth(index) {
            let results = calls::run(probe, &helper);
            return RESULTS.lock().unwrap().push(results);
        }
        for (index, results) in RESULTS.lock().unwrap().iter().enumerate() {
            *OUTCOMES.lock().unwrap() += &calls::outcome(results, &node.dir().join(index.to_string()));
        }
    };
    System::start(start)
        .nodes(1)
        .put(|_, key, value| {
            TABLE.lock()?.insert(key.into(), value.into());
            Ok(())
        })
        .get(|_, key| Ok(TABLE.lock()?.get(key).cloned()))
        .run();
    fs::write("outcomes.txt", &*OUTCOMES.lock().unwrap()).unwrap();
}

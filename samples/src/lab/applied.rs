//! Records the commands that each peer of the Raft lab applies to its state machine, and checks that the peers agree.

use super::store::Store;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// The state machine to which a peer applies committed commands.
pub trait StateMachine: Send {
    /// Applies the command at `index`. A peer calls this once per index, in order, with its lock held.
    fn apply(&mut self, index: u64, command: &str);

    /// Returns a snapshot of the current state.
    fn snapshot(&self) -> String;

    /// Replaces the state with a snapshot that a state machine of the same kind took after applying the command at
    /// `last_index`.
    fn restore(&mut self, last_index: u64, state: &str);
}

/// The applied commands of all peers; each clone is a handle to the same record.
#[derive(Clone)]
pub struct Applied {
    record: Arc<Mutex<Record>>,
}

struct Record {
    /// The command of each index as the first peer applied it; index 1 is the first element.
    chosen: Vec<String>,
    /// The last index that each peer has applied since its latest start.
    up_to: Vec<u64>,
    /// The state at each index where a snapshot was taken.
    states: BTreeMap<u64, String>,
    /// The first violation, if there was one.
    disagreement: Option<String>,
}

impl Applied {
    /// Creates an empty record for this number of peers.
    pub fn new(peers: usize) -> Applied {
        let record = Record { chosen: Vec::new(), up_to: vec![0; peers], states: BTreeMap::new(), disagreement: None };
        Applied { record: Arc::new(Mutex::new(record)) }
    }

    /// Returns the state machine for a starting peer. It wraps `store`, which must be empty.
    pub fn state_machine(&self, peer: usize, store: Arc<Store>) -> Box<dyn StateMachine> {
        self.record.lock().unwrap().up_to[peer] = 0;
        Box::new(CheckedStateMachine { peer, store, record: Arc::clone(&self.record) })
    }

    /// Whether the peer has applied this command at this index.
    pub fn has(&self, peer: usize, index: u64, command: &str) -> bool {
        let record = self.record.lock().unwrap();
        let chosen = record.chosen.get(index as usize - 1);
        record.up_to[peer] >= index && chosen.is_some_and(|chosen| chosen == command)
    }

    /// Whether any peer has applied this command at any index.
    pub fn contains(&self, command: &str) -> bool {
        let record = self.record.lock().unwrap();
        record.chosen.iter().any(|chosen| chosen == command)
    }

    /// Returns an error if two peers applied different commands at one index or reached different states, or if a peer
    /// skipped an index or went backwards.
    pub fn check(&self) -> Result<(), String> {
        match &self.record.lock().unwrap().disagreement {
            Some(disagreement) => Err(disagreement.clone()),
            None => Ok(()),
        }
    }
}

/// A peer's store, with checks that compare each change with those of the other peers.
struct CheckedStateMachine {
    peer: usize,
    store: Arc<Store>,
    record: Arc<Mutex<Record>>,
}

impl StateMachine for CheckedStateMachine {
    fn apply(&mut self, index: u64, command: &str) {
        self.store.execute(command);
        let mut record = self.record.lock().unwrap();
        let peer = self.peer;
        let expected = record.up_to[peer] + 1;
        if index != expected {
            record.disagree(format!("peer {peer} applied index {index} instead of {expected}"));
            return;
        }
        record.up_to[peer] = index;
        match record.chosen.get(index as usize - 1).cloned() {
            None => record.chosen.push(command.to_owned()),
            Some(chosen) if chosen != command => {
                record.disagree(format!(
                    "peer {peer} applied {command:?} at index {index}, but another peer applied {chosen:?}"
                ));
            }
            Some(_) => {}
        }
    }

    fn snapshot(&self) -> String {
        let state = self.store.snapshot();
        let mut record = self.record.lock().unwrap();
        let index = record.up_to[self.peer];
        record.compare_state(self.peer, index, &state);
        state
    }

    fn restore(&mut self, last_index: u64, state: &str) {
        self.store.restore(state);
        let mut record = self.record.lock().unwrap();
        let (peer, before) = (self.peer, record.up_to[self.peer]);
        if last_index < before {
            record.disagree(format!("peer {peer} had applied {before} commands, and went back to {last_index}"));
        }
        record.compare_state(peer, last_index, state);
        record.up_to[peer] = last_index;
    }
}

impl Record {
    /// Keeps only the first violation, because later ones may be its consequences.
    fn disagree(&mut self, what: String) {
        self.disagreement.get_or_insert(what);
    }

    /// The same commands must have led to the same state.
    fn compare_state(&mut self, peer: usize, index: u64, state: &str) {
        let known = self.states.entry(index).or_insert_with(|| state.to_owned());
        if known != state {
            let what = format!("peer {peer} has state {state:?} after index {index}, but another peer has {known:?}");
            self.disagree(what);
        }
    }
}

//! The storage that survives a crash.

use std::sync::{Arc, Mutex};

pub trait Persister: Send + 'static {
    fn raft_state(&self) -> Vec<u8>;
    fn snapshot(&self) -> Vec<u8>;
    fn save_raft_state(&self, state: Vec<u8>);
    fn save_state_and_snapshot(&self, state: Vec<u8>, snapshot: Vec<u8>);
}

#[derive(Default)]
pub struct SimplePersister {
    /// Raft's state, and the snapshot.
    states: Mutex<(Vec<u8>, Vec<u8>)>,
}

impl SimplePersister {
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns a copy that the crashed owner of `self` cannot write to.
    pub fn detach(&self) -> Arc<Self> {
        Arc::new(Self { states: Mutex::new(self.states.lock().unwrap().clone()) })
    }
}

impl Persister for SimplePersister {
    fn raft_state(&self) -> Vec<u8> {
        self.states.lock().unwrap().0.clone()
    }

    fn snapshot(&self) -> Vec<u8> {
        self.states.lock().unwrap().1.clone()
    }

    fn save_raft_state(&self, state: Vec<u8>) {
        self.states.lock().unwrap().0 = state;
    }

    fn save_state_and_snapshot(&self, state: Vec<u8>, snapshot: Vec<u8>) {
        *self.states.lock().unwrap() = (state, snapshot);
    }
}

impl<P: Persister + Sync> Persister for Arc<P> {
    fn raft_state(&self) -> Vec<u8> {
        P::raft_state(self)
    }

    fn snapshot(&self) -> Vec<u8> {
        P::snapshot(self)
    }

    fn save_raft_state(&self, state: Vec<u8>) {
        P::save_raft_state(self, state);
    }

    fn save_state_and_snapshot(&self, state: Vec<u8>, snapshot: Vec<u8>) {
        P::save_state_and_snapshot(self, state, snapshot);
    }
}

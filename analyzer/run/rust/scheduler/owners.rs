//! Knows which test each thread belongs to. Several tests can share a process, as under `cargo test`.
//!
//! Rust's test harness starts one thread for each test, in the order of their names. That thread is the test's *leader*.
//! Any other thread belongs to the test of the thread that has started it.

#![forbid(unsafe_code)]

use alloc::collections::BTreeSet;
use alloc::vec;
use alloc::vec::Vec;

use crate::queue::ThreadId;

pub(crate) struct Owners {
    /// The hash of each test's name. A program that is not a test has one, which is 0.
    names: Vec<u64>,
    has_harness: bool,
    /// By thread, a position in `names`.
    tests: Vec<u16>,
    /// How many tests have been started.
    started: usize,
    /// The leaders that have not ended.
    leaders: BTreeSet<ThreadId>,
}

impl Owners {
    /// Without a harness, the main thread is the leader.
    pub(crate) fn new(names: Vec<u64>, has_harness: bool) -> Owners {
        let leaders = BTreeSet::from_iter((!has_harness).then_some(0));
        Owners { names, has_harness, tests: vec![0], started: leaders.len(), leaders }
    }

    /// Adds the next thread.
    pub(crate) fn spawn(&mut self, parent: ThreadId) {
        let mut test = self.test(parent);
        if self.is_harness(parent) && self.started < self.names.len() {
            test = self.started as u16;
            self.started += 1;
            self.leaders.insert(self.tests.len() as ThreadId);
        }
        self.tests.push(test);
    }

    pub(crate) fn end(&mut self, thread: ThreadId) {
        self.leaders.remove(&thread);
    }

    pub(crate) fn test(&self, thread: ThreadId) -> u16 {
        self.tests[thread as usize]
    }

    /// The hash of the name of the thread's test.
    pub(crate) fn name(&self, thread: ThreadId) -> u64 {
        self.names[usize::from(self.test(thread))]
    }

    pub(crate) fn has_several_tests(&self) -> bool {
        self.names.len() > 1
    }

    pub(crate) fn is_harness(&self, thread: ThreadId) -> bool {
        self.has_harness && thread == 0
    }

    pub(crate) fn first_leader(&self) -> ThreadId {
        self.has_harness.into()
    }

    /// The leaders of the tests that are running.
    pub(crate) fn leaders(&self) -> &BTreeSet<ThreadId> {
        &self.leaders
    }
}

//! A trace with its facts, which borrow it, as one thing that threads can share.

use std::sync::OnceLock;

use peerscope_analyzer::facts::Facts;
use peerscope_analyzer::model::Trace;
use peerscope_analyzer::read::Problem;

use crate::time::axis::{Idle, Times};

/// What was read.
#[derive(Debug)]
struct Read {
    trace: Trace,
    problems: Vec<Problem>,
}

self_cell::self_cell!(
    struct Cell {
        owner: Read,
        #[not_covariant]
        dependent: Facts,
    }
);

/// A trace, what reading it said, and its facts.
pub struct Run {
    cell: Cell,
    idle: OnceLock<bool>,
}

impl Run {
    /// The run that `trace` tells; `problems` are what reading it said. No fact is computed yet.
    pub fn new(trace: Trace, problems: Vec<Problem>) -> Run {
        let cell = Cell::new(Read { trace, problems }, |read| Facts::new(&read.trace, &read.problems));
        Run { cell, idle: OnceLock::new() }
    }

    /// The trace.
    pub fn trace(&self) -> &Trace {
        &self.cell.borrow_owner().trace
    }

    /// What reading it said.
    pub fn problems(&self) -> &[Problem] {
        &self.cell.borrow_owner().problems
    }

    /// Whether the program is idle for long: there is an axis that leaves that out. The first to ask has all events looked at.
    pub fn is_idle(&self) -> bool {
        *self.idle.get_or_init(|| Idle::is_any(Times::new(self.trace(), 0)))
    }

    /// Gives `use_facts` the facts.
    pub fn facts<R>(&self, use_facts: impl FnOnce(&Facts<'_>) -> R) -> R {
        self.cell.with_dependent(|_, facts| use_facts(facts))
    }
}

/// The window's thread and that of a load share a run.
const _: () = {
    const fn shared<T: Send + Sync>() {}
    shared::<Run>();
};

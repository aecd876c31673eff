//! The one rule that decides whether a task can ever continue.

use super::{Root, WaitGraph};
use crate::detect::chains;
use crate::facts::Facts;
use crate::model::TaskId;

/// Whether a task can ever continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Outlook {
    /// It runs, or something can still end its wait: a running task, a timer, input from outside.
    Continues,
    /// Its wait may never end, and that is no bug: a daemon, or a leftover of a killed peer or a passed test.
    Idle,
    /// It is blocked forever unless this doubt applies.
    Uncertain(&'static str),
    /// Nothing can end its wait.
    Hung,
}

impl Facts<'_> {
    /// Whether `task` can ever continue at the moment of `graph`.
    pub fn outlook(&self, graph: &WaitGraph, task: TaskId) -> Outlook {
        match graph.of(task).map(|stuck| stuck.root) {
            Some(Root::Cycle(place)) => {
                chains::doubt(self, &graph.cycles()[place]).map_or(Outlook::Hung, Outlook::Uncertain)
            }
            Some(Root::Standstill) if self.trace().task(task).daemon => Outlook::Idle,
            Some(Root::HolderEnded { .. } | Root::Forsaken(_) | Root::Standstill) => Outlook::Hung,
            _ => Outlook::Continues,
        }
    }
}

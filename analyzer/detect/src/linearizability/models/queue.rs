//! The model (sequential specification) of a FIFO queue, for the linearizability checker.

use std::hash::Hash;

use crate::linearizability::{Model, Role};

/// An unbounded FIFO queue that is initially empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Queue<V> {
    values: std::marker::PhantomData<V>,
}

impl<V> Queue<V> {
    /// An empty queue.
    pub fn new() -> Self {
        Queue { values: std::marker::PhantomData }
    }
}

/// An operation on a [`Queue`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum QueueOperation<V> {
    /// Adds a value at the back.
    Enqueue {
        /// The value.
        value: V,
    },
    /// Removes the value at the front.
    Dequeue {
        /// The value that was removed, or `None` if the queue was empty.
        value: Option<V>,
    },
    /// A dequeue whose result is unknown.
    DequeueSomething,
}

impl<V: Clone + Eq + Hash> Model for Queue<V> {
    type State = Vec<V>;
    type Operation = QueueOperation<V>;

    fn initial(&self) -> Vec<V> {
        Vec::new()
    }

    fn step(&self, state: &Vec<V>, operation: &QueueOperation<V>) -> Option<Vec<V>> {
        match operation {
            QueueOperation::Enqueue { value } => Some([state, std::slice::from_ref(value)].concat()),
            QueueOperation::Dequeue { value } => {
                (state.first() == value.as_ref()).then(|| state.get(1..).unwrap_or(&[]).to_vec())
            }
            QueueOperation::DequeueSomething => Some(state.get(1..).unwrap_or(&[]).to_vec()),
        }
    }

    fn role(&self, operation: &QueueOperation<V>) -> Role {
        if matches!(operation, QueueOperation::Dequeue { value: None }) { Role::Shows } else { Role::Changes }
    }

    fn size(&self, state: &Vec<V>) -> usize {
        size_of::<Vec<V>>() + state.len() * size_of::<V>()
    }
}

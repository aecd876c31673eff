//! The model (sequential specification) of a register, for the linearizability checker.
//!
//! A register holds the last value written to it, and supports read, write and compare-and-set.

use std::hash::Hash;

use crate::linearizability::{Model, Role};

/// A register that holds one value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Register<V> {
    /// The value before the first write.
    pub initial: V,
}

/// An operation on a [`Register`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RegisterOperation<V> {
    /// Reads the value.
    Read {
        /// The value that was read, or `None` if unknown.
        value: Option<V>,
    },
    /// Writes a value.
    Write {
        /// The value that was written.
        value: V,
    },
    /// Writes `new` if the register holds `old`.
    CompareAndSet {
        /// The expected value.
        old: V,
        /// The replacement.
        new: V,
        /// Whether the comparison succeeded, or `None` if unknown.
        done: Option<bool>,
    },
}

impl<V: Clone + Eq + Hash> Model for Register<V> {
    type State = V;
    type Operation = RegisterOperation<V>;

    fn initial(&self) -> V {
        self.initial.clone()
    }

    fn step(&self, state: &V, operation: &RegisterOperation<V>) -> Option<V> {
        match operation {
            RegisterOperation::Read { value } => {
                value.as_ref().is_none_or(|value| value == state).then(|| state.clone())
            }
            RegisterOperation::Write { value } => Some(value.clone()),
            RegisterOperation::CompareAndSet { old, new, done } => {
                let is_equal = old == state;
                done.is_none_or(|done| done == is_equal).then(|| if is_equal { new.clone() } else { state.clone() })
            }
        }
    }

    fn role(&self, operation: &RegisterOperation<V>) -> Role {
        match operation {
            RegisterOperation::Read { .. } | RegisterOperation::CompareAndSet { done: Some(false), .. } => Role::Shows,
            RegisterOperation::Write { .. } => Role::Replaces,
            RegisterOperation::CompareAndSet { .. } => Role::Changes,
        }
    }

    fn leaves(&self, operation: &RegisterOperation<V>) -> Option<V> {
        match operation {
            RegisterOperation::Write { value } | RegisterOperation::CompareAndSet { new: value, .. } => {
                Some(value.clone())
            }
            RegisterOperation::Read { .. } => None,
        }
    }

    fn may_become(&self, state: &V, shown: &RegisterOperation<V>) -> bool {
        self.shows(state, shown)
    }
}

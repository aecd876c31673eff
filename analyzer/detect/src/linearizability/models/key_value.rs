//! The model (sequential specification) of a key-value store, for the linearizability checker.
//!
//! Values are strings. The operations are get, put, append, and transactions over several keys.

use std::rc::Rc;

use super::Text;
use crate::linearizability::{Model, Role};

/// A store of strings with the keys 0, 1, and so on, all initially empty. Check keys separately unless a transaction spans
/// them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyValue {
    /// The number of keys.
    pub keys: usize,
}

/// An operation on a [`KeyValue`] store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum KeyValueOperation {
    /// Reads the value of a key.
    Get {
        /// The key.
        key: usize,
        /// The value that was read, or `None` if unknown.
        value: Option<Rc<str>>,
    },
    /// Replaces the value of a key.
    Put {
        /// The key.
        key: usize,
        /// The value that was written.
        value: Rc<str>,
    },
    /// Appends to the value of a key.
    Append {
        /// The key.
        key: usize,
        /// The value that was appended.
        value: Rc<str>,
    },
    /// Applies these operations in order, atomically.
    Transaction(Vec<KeyValueOperation>),
}

use KeyValueOperation::{Append, Get, Put, Transaction};

impl KeyValue {
    /// Applies `operation` to `texts`. Returns `false` if a read saw a different value.
    fn apply(texts: &mut [Text], operation: &KeyValueOperation) -> bool {
        match operation {
            Get { key, value } => {
                return value
                    .as_ref()
                    .is_none_or(|value| texts[*key].len() == value.len() && texts[*key].begins(value));
            }
            Put { key, value } => texts[*key] = Text::new(value),
            Append { key, value } => texts[*key] = texts[*key].append(value),
            Transaction(operations) => return operations.iter().all(|operation| KeyValue::apply(texts, operation)),
        }
        true
    }
}

impl Model for KeyValue {
    type State = Vec<Text>;
    type Operation = KeyValueOperation;

    fn initial(&self) -> Vec<Text> {
        vec![Text::default(); self.keys]
    }

    fn step(&self, state: &Vec<Text>, operation: &KeyValueOperation) -> Option<Vec<Text>> {
        let mut texts = state.clone();
        KeyValue::apply(&mut texts, operation).then_some(texts)
    }

    fn role(&self, operation: &KeyValueOperation) -> Role {
        match operation {
            Get { .. } => Role::Shows,
            Append { .. } => Role::Extends,
            Put { .. } if self.keys == 1 => Role::Replaces,
            Transaction(operations) if operations.iter().all(|operation| self.role(operation) == Role::Shows) => {
                Role::Shows
            }
            Put { .. } | Transaction(_) => Role::Changes,
        }
    }

    fn shows(&self, state: &Vec<Text>, shown: &KeyValueOperation) -> bool {
        match shown {
            Get { key, value: Some(value) } => state[*key].len() == value.len() && state[*key].begins(value),
            Transaction(operations) => operations.iter().all(|operation| self.shows(state, operation)),
            _ => true,
        }
    }

    fn leaves(&self, operation: &KeyValueOperation) -> Option<Vec<Text>> {
        match operation {
            Put { value, .. } if self.keys == 1 => Some(vec![Text::new(value)]),
            _ => None,
        }
    }

    fn may_become(&self, state: &Vec<Text>, shown: &KeyValueOperation) -> bool {
        match shown {
            Get { key, value: Some(value) } => state[*key].begins(value),
            _ => true,
        }
    }

    fn size(&self, state: &Vec<Text>) -> usize {
        // At most one new piece, plus one pointer per key.
        96 + size_of_val(&state[..])
    }
}

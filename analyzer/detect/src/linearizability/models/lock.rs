//! The model (sequential specification) of a mutual-exclusion lock, for the linearizability checker.
//!
//! Locking is valid only while the lock is free, and unlocking only while it is held.

use crate::linearizability::Model;

/// A lock that is initially free. Any client may release it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lock;

/// An operation on a [`Lock`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LockOperation {
    /// Acquires the lock.
    Lock,
    /// Releases the lock.
    Unlock,
}

impl Model for Lock {
    /// Whether the lock is held.
    type State = bool;
    type Operation = LockOperation;

    fn initial(&self) -> bool {
        false
    }

    fn step(&self, is_held: &bool, operation: &LockOperation) -> Option<bool> {
        match operation {
            LockOperation::Lock => (!is_held).then_some(true),
            LockOperation::Unlock => is_held.then_some(false),
        }
    }
}

//! Checks whether a client history is linearizable: each operation must appear to take effect atomically between
//! its call and its return. This module does not depend on traces or detectors.
//!
//! ```
//! use peerscope_detect::linearizability::models::{Register, RegisterOperation::*};
//! use peerscope_detect::linearizability::{Budget, Call, Verdict, check, explain};
//!
//! let history = [
//!     Call::new(Write { value: 1 }, 10, Some(20)),
//!     Call::new(Write { value: 2 }, 30, Some(40)),
//!     Call::new(Read { value: Some(1) }, 50, Some(60)), // 2 was written long before
//! ];
//! let (register, mut budget) = (Register { initial: 0 }, Budget::default());
//! assert_eq!(check(&register, &history, &mut budget), Verdict::Impossible);
//!
//! let violation = explain(&register, &history, &mut budget).expect("there is one");
//! assert_eq!((violation.operation, violation.core, violation.states), (2, vec![1, 2], vec![2]));
//! ```
//!
//! Implement [`Model`] for your own data type; see [`models`] for examples. Check independent objects separately,
//! which is much faster than checking them together.
//!
//! # Algorithm
//!
//! The checker uses the backtracking search of Wing and Gong (1993) with the memoization of Lowe (2017). A search node
//! is the object's state and the set of linearized operations. These rules prune the search:
//!
//! - A read-only operation is linearized as early as possible.
//! - Identical operations are interchangeable, so they are linearized in order of return. Locks need no backtracking.
//! - An operation with an unknown outcome is linearized only if its effect is not immediately overwritten. A node that
//!   gets equally far with fewer such operations dominates. Without this rule, each one doubles the number of nodes.
//! - A state is abandoned when it can no longer produce the result of an upcoming read ([`Model::may_become`]).
//! - States that no later operation can distinguish are merged, such as all orders of appends before an overwrite.
//!
//! The linearized set is stored as a prefix length plus a few bits for operations in progress, about 20 bytes per node.

mod explain;
pub mod models;
mod plan;
mod search;
mod seen;
#[cfg(test)]
mod tests;

use std::hash::Hash;

use self::plan::Plan;
use self::search::{Outcome, Search};

/// The sequential specification of an object: how each operation changes its state.
pub trait Model {
    /// The object's state between operations. It is compared and hashed often.
    type State: Clone + Eq + Hash;
    /// A request together with its response, if that is known. Equal operations must be interchangeable.
    type Operation: Eq + Hash;

    /// Returns the initial state.
    fn initial(&self) -> Self::State;

    /// Returns the state after `operation`, or `None` if its response is impossible in `state`.
    fn step(&self, state: &Self::State, operation: &Self::Operation) -> Option<Self::State>;

    /// Classifies the effect of `operation` in any state. A precise role prunes much of the search.
    fn role(&self, _operation: &Self::Operation) -> Role {
        Role::Changes
    }

    /// Returns whether the read-only operation `shown` is valid in `state`. This is the most frequent call, so override it if
    /// [`Model::step`] is expensive.
    fn shows(&self, state: &Self::State, shown: &Self::Operation) -> bool {
        self.step(state, shown).is_some()
    }

    /// Returns the state after `operation` if that is the same whenever it changes anything, such as the value of a write.
    fn leaves(&self, _operation: &Self::Operation) -> Option<Self::State> {
        None
    }

    /// Returns whether [extending](Role::Extends) operations can turn `state` into one in which `shown` is valid. Returning
    /// `true` is always correct.
    fn may_become(&self, _state: &Self::State, _shown: &Self::Operation) -> bool {
        true
    }

    /// Returns the approximate size of `state` in bytes, for the [`Budget`].
    fn size(&self, _state: &Self::State) -> usize {
        size_of::<Self::State>()
    }
}

/// The effect of an operation on an object's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Any effect.
    Changes,
    /// Always valid, and the new state does not depend on the old one: a write.
    Replaces,
    /// Always valid, and the old state remains visible in the new one: an append.
    Extends,
    /// Never changes the state: a read.
    Shows,
}

/// One client operation, with the times of its call and return.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call<O> {
    /// The request and its response.
    pub operation: O,
    /// The index of the clock that measured the times, starting at 0.
    pub clock: usize,
    /// The time of the call. Operations that returned earlier on the same clock precede it; equal times are concurrent.
    pub called: u64,
    /// The time of the return. `None` means that the outcome is unknown: the operation may take effect at any later time, or
    /// never.
    pub returned: Option<u64>,
    /// Times on other clocks. Operations that had returned by those times also precede this one.
    pub after: Vec<(usize, u64)>,
}

impl<O> Call<O> {
    /// Creates an operation for a history with a single clock.
    pub fn new(operation: O, called: u64, returned: Option<u64>) -> Self {
        Call { operation, clock: 0, called, returned, after: Vec::new() }
    }
}

/// Limits on the search. They count work, not time, so the verdict is the same on every machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// The maximum number of attempts to apply an operation to a state.
    pub steps: u64,
    /// The maximum memory for visited nodes and states, in bytes.
    pub bytes: usize,
}

impl Default for Budget {
    /// About a second, and 256 MiB.
    fn default() -> Self {
        Budget { steps: 50_000_000, bytes: 256 << 20 }
    }
}

/// Whether a history is linearizable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The history is linearizable in this order, given as indexes into it. Omitted operations have an unknown outcome and need
    /// not have taken effect.
    Linearizable(Vec<usize>),
    /// The history is not linearizable; [`explain`] gives the reason.
    Impossible,
    /// The [`Budget`] ran out before the search finished.
    Unknown,
}

/// Why a history is not linearizable. Operations are identified by their indexes in the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation<S> {
    /// The first operation that cannot be linearized. All operations that returned before it can.
    pub operation: usize,
    /// The longest linearizable prefix, in linearization order. Operations still in progress may be omitted.
    ///
    /// It is empty if the search ran out of budget, or if the history has several clocks. `operation` is then the last of
    /// `core`.
    pub prefix: Vec<usize>,
    /// A minimal set of operations that contradict each other regardless of the other operations and the earlier state, in
    /// order of return. The last is `operation`.
    pub core: Vec<usize>,
    /// The states that were possible when `operation` returned, given the other responses. Empty if `prefix` is.
    pub states: Vec<S>,
}

/// Checks whether `history`, the operations on one object in any order, is linearizable. The work is deducted from `budget`.
pub fn check<M: Model>(model: &M, history: &[Call<M::Operation>], budget: &mut Budget) -> Verdict {
    search(model, &Plan::of_all(model, history), budget).0
}

/// Explains why `history` is not linearizable. The search is deducted from `budget`; building the explanation costs at most the
/// initial budget again.
///
/// # Errors
/// Returns the verdict of [`check`] if it is not [`Verdict::Impossible`].
pub fn explain<M: Model>(
    model: &M,
    history: &[Call<M::Operation>],
    budget: &mut Budget,
) -> Result<Violation<M::State>, Verdict> {
    let (plan, mut whole) = (Plan::of_all(model, history), *budget);
    let (verdict, furthest) = search(model, &plan, budget);
    if verdict != Verdict::Impossible {
        return Err(verdict);
    }
    let used = whole.steps - budget.steps;
    Ok(explain::violation(model, history, &plan, furthest, used, &mut whole))
}

/// Returns the verdict, and a lower bound on how many of the first clock's operations, in order of return, can be
/// linearized.
fn search<M: Model>(model: &M, plan: &Plan<'_, M::Operation>, budget: &mut Budget) -> (Verdict, usize) {
    let mut search = Search::new(model, plan, *budget);
    let outcome = search.run(&[model.initial()]);
    budget.steps = search.steps_left();
    let verdict = match outcome {
        Outcome::Found(order) => Verdict::Linearizable(order),
        Outcome::Impossible => Verdict::Impossible,
        Outcome::GaveUp => Verdict::Unknown,
    };
    (verdict, search.furthest())
}

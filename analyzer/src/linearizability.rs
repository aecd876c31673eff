//! Checks whether a client history is linearizable: each operation must appear to take effect atomically between its
//! call and its return. This module does not depend on traces or detectors.
//!
//! ```
//! use peerscope_analyzer::linearizability::models::{Register, RegisterOperation::*};
//! use peerscope_analyzer::linearizability::{Budget, Call, Verdict, check, explain};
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
//! Implement [`Model`] for your own data type; see [`models`] for examples. Check independent objects separately, which
//! is much faster than checking them together.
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

/// A sequential object: what its operations do to its state, one after the other.
pub trait Model {
    /// What the object holds between two operations. It is compared and hashed often.
    type State: Clone + Eq + Hash;
    /// What a client asked for, with what it was told, as far as that is known. Equal operations can stand for each other.
    type Operation: Eq + Hash;

    /// What it holds at first.
    fn initial(&self) -> Self::State;

    /// The state after `operation`; `None` if in `state` the client would have been told something else.
    fn step(&self, state: &Self::State, operation: &Self::Operation) -> Option<Self::State>;

    /// What `operation` does to the object, whatever that holds. To know it saves much of the search.
    fn role(&self, _operation: &Self::Operation) -> Role {
        Role::Changes
    }

    /// Whether `shown`, which changes nothing, can take effect in `state`. This is asked more often than all else; models whose steps
    /// cost something answer it without one.
    fn shows(&self, state: &Self::State, shown: &Self::Operation) -> bool {
        self.step(state, shown).is_some()
    }

    /// The state after `operation`, if that is always the same whenever it changes anything: what was written.
    fn leaves(&self, _operation: &Self::Operation) -> Option<Self::State> {
        None
    }

    /// Whether operations that extend it can make of `state` one in which `shown` can take effect. To say yes is never wrong.
    fn may_become(&self, _state: &Self::State, _shown: &Self::Operation) -> bool {
        true
    }

    /// About how many bytes `state` takes, for the [`Budget`].
    fn size(&self, _state: &Self::State) -> usize {
        size_of::<Self::State>()
    }
}

/// What an operation does to an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Anything.
    Changes,
    /// It can always take effect, and what is there afterwards does not depend on what was there before: a write.
    Replaces,
    /// It can always take effect, and what was there is still to be seen afterwards: an append.
    Extends,
    /// Wherever it can take effect, it changes nothing: a read.
    Shows,
}

/// One operation of a client: what it was, and when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call<O> {
    /// What was asked for, and what the answer was.
    pub operation: O,
    /// The clock that the times are from, counted from 0.
    pub clock: usize,
    /// When the client asked. Whoever returned earlier by the same clock came before; at the same time, in no order.
    pub called: u64,
    /// When it had the answer. `None`: nobody knows whether it happened, and it may do so at any later time, or never.
    pub returned: Option<u64>,
    /// What else came before it: all that had returned by these times of other clocks.
    pub after: Vec<(usize, u64)>,
}

impl<O> Call<O> {
    /// An operation in a history that knows one clock.
    pub fn new(operation: O, called: u64, returned: Option<u64>) -> Self {
        Call { operation, clock: 0, called, returned, after: Vec::new() }
    }
}

/// How long to search at most. It counts what is done, so that the verdict does not depend on the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// How often to try an operation in a state.
    pub steps: u64,
    /// How many bytes to remember points and states in.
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
    /// It is: in this order the operations can have taken effect, each by its place in the history. Those with unknown outcome that
    /// are missing in it never need have.
    Linearizable(Vec<usize>),
    /// It is not; [`explain`] says why.
    Impossible,
    /// The [`Budget`] was used up before that was known.
    Unknown,
}

/// Why a history is not linearizable. Operations are called by their places in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation<S> {
    /// The operation that cannot be placed: all that had returned before it fits into an order.
    pub operation: usize,
    /// That order, in which operations still under way may be missing: the longest linearizable prefix of the history. Empty if finding
    /// it took too long, and with several clocks, where there is no such `before`: then `operation` is the last of the `core`.
    pub prefix: Vec<usize>,
    /// As few operations as contradict each other, in the order of their returns, whatever the others did and the object held before.
    /// The last is `operation`.
    pub core: Vec<usize>,
    /// What the object can have held when `operation` returned, if the others were told the truth. Empty where `prefix` is.
    pub states: Vec<S>,
}

/// Whether `history` is linearizable: the operations on one object, in any order. What the search costs is taken from `budget`.
pub fn check<M: Model>(model: &M, history: &[Call<M::Operation>], budget: &mut Budget) -> Verdict {
    search(model, &Plan::of_all(model, history), budget).0
}

/// Why `history` is not linearizable.
///
/// What the search costs is taken from `budget`; to explain what it found takes at most as much again as that held.
///
/// # Errors
///
/// What [`check`] says, if that is anything but [`Verdict::Impossible`]: there is nothing to explain.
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

/// The verdict, and how many operations of the first clock fit at least, in the order of their returns.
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

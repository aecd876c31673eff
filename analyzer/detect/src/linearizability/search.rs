//! The backtracking search at the core of the linearizability checker.
//!
//! It looks for a sequential order of client operations that respects their real-time order and the object's
//! specification. At each node, it tries every operation that may come next, and backtracks if none works. Visited
//! nodes are remembered, and a budget limits the steps and the memory. The parent module lists the pruning rules.

use std::hash::Hash;
use std::rc::Rc;

use rustc_hash::FxHashMap;

use super::plan::{NEVER, Plan, Planned};
use super::seen::Seen;
use super::{Budget, Model, Role};

/// The result of a search.
pub(super) enum Outcome {
    /// A valid order of the operations that took effect, as indexes into the history.
    Found(Vec<usize>),
    Impossible,
    GaveUp,
}

/// The end of a list.
const END: u32 = u32::MAX;

/// The number that stands for every state that no remaining operation can observe.
const UNSEEN: u32 = u32::MAX;

/// Each clock has three lists of pending operations: mandatory updates, optional updates, and mandatory reads (at index
/// `SHOWS`).
const LISTS: usize = 3;
const SHOWS: usize = 2;

/// The state of a search: the operations linearized so far, and the nodes already visited.
pub(super) struct Search<'s, 'h, M: Model> {
    model: &'s M,
    plan: &'s Plan<'h, M::Operation>,
    budget: Budget,
    states: States<M::State>,
    seen: Seen,
    /// The current node, in this order: the state; for each clock, the length of the fully linearized prefix in order
    /// of return; the bits of the other linearized mandatory operations; the bits of the linearized optional
    /// operations.
    point: Vec<u32>,
    /// Doubly linked lists of the pending operations in call order, [`LISTS`] per clock. The list heads are stored
    /// after the operations.
    next: Vec<u32>,
    previous: Vec<u32>,
    /// The linearized operations, in order. `is_done` has the same set as one flag per operation.
    order: Vec<u32>,
    is_done: Vec<bool>,
    /// The number of pending operations with [`Role::Changes`], whose effect may depend on the state.
    looking: usize,
    choices: Vec<Choice>,
    /// The candidate operations of all entries of `choices`, concatenated.
    candidates: Vec<u32>,
    /// For each class of equal operations, the stamp of the last choice that included one.
    stamps: Vec<u64>,
    stamp: u64,
    /// The longest prefix of the first clock's operations, in order of return, that has been linearized.
    furthest: u32,
    /// Whether to prune states by lookahead, and to merge those that cannot be observed.
    is_guided: bool,
}

/// A backtracking point.
struct Choice {
    state: u32,
    /// Whether the last update was optional, and no read has observed it.
    is_unseen: bool,
    /// The number of operations linearized at this point.
    done: usize,
    /// The range of its untried candidates, in `candidates`.
    next: usize,
    end: usize,
}

/// Interns the states that the search has reached.
struct States<S> {
    all: Vec<Rc<S>>,
    numbers: FxHashMap<Rc<S>, u32>,
    bytes: usize,
}

/// The overhead of the tables per state, in bytes.
const ENTRY: usize = 64;

impl<S: Eq + Hash> States<S> {
    fn number(&mut self, state: S, size: impl Fn(&S) -> usize) -> u32 {
        if let Some(number) = self.numbers.get(&state) {
            return *number;
        }
        self.bytes += size(&state) + ENTRY;
        let number = self.all.len() as u32;
        let state = Rc::new(state);
        self.all.push(Rc::clone(&state));
        self.numbers.insert(state, number);
        number
    }
}

impl<'s, 'h, M: Model> Search<'s, 'h, M> {
    pub(super) fn new(model: &'s M, plan: &'s Plan<'h, M::Operation>, budget: Budget) -> Self {
        let (clocks, count) = (plan.returns.len(), plan.operations.len());
        let [live, spent] = plan.bits.map(|bits| bits.div_ceil(u32::BITS) as usize);
        let mut next = vec![END; count + LISTS * clocks];
        let mut previous = next.clone();
        let mut lasts: Vec<u32> = (0..LISTS * clocks).map(|list| (count + list) as u32).collect();
        for (operation, number) in plan.operations.iter().zip(0..) {
            let list = match (operation.role, operation.rank) {
                // An optional read constrains nothing.
                (Role::Shows, NEVER) => continue,
                (Role::Shows, _) => SHOWS,
                (_, rank) => usize::from(rank == NEVER),
            };
            let last = &mut lasts[LISTS * operation.clock as usize + list];
            next[*last as usize] = number;
            previous[number as usize] = std::mem::replace(last, number);
        }
        Search {
            model,
            plan,
            budget,
            states: States { all: Vec::new(), numbers: FxHashMap::default(), bytes: 0 },
            seen: Seen::new(1 + clocks + live, spent),
            // The state comes first.
            point: vec![0; 1 + clocks + live + spent],
            next,
            previous,
            order: Vec::new(),
            is_done: vec![false; count],
            looking: plan.operations.iter().filter(|operation| operation.role == Role::Changes).count(),
            choices: Vec::new(),
            candidates: Vec::new(),
            stamps: vec![0; plan.classes],
            stamp: 0,
            furthest: 0,
            is_guided: true,
        }
    }

    /// Disables lookahead and the merging of states, so that every reachable state is visited.
    pub(super) fn unguided(self) -> Self {
        Search { is_guided: false, ..self }
    }

    /// Searches for a linearization that starts in any of `starts`.
    pub(super) fn run(&mut self, starts: &[M::State]) -> Outcome {
        for start in starts {
            let start = self.states.number(start.clone(), |state| self.model.size(state));
            match self.run_from(start) {
                Some(false) => {}
                Some(true) => {
                    let places = self.order.iter().map(|number| self.operation(*number).place);
                    return Outcome::Found(places.collect());
                }
                None => return Outcome::GaveUp,
            }
        }
        Outcome::Impossible
    }

    /// What is left of the budget.
    pub(super) fn steps_left(&self) -> u64 {
        self.budget.steps
    }

    /// How many of the first clock's operations, in order of return, could be linearized. This is the maximum if the
    /// search was not [guided](Plan::is_guided), and otherwise a lower bound.
    pub(super) fn furthest(&self) -> usize {
        self.furthest as usize
    }

    /// The states in which the search got stuck at [`Search::furthest`].
    pub(super) fn states_there(&self) -> Vec<M::State> {
        let there = self.seen.rows().filter(|row| row[1] == self.furthest);
        let mut numbers: Vec<u32> = there.map(|row| row[0]).collect();
        numbers.sort_unstable();
        numbers.dedup();
        numbers.into_iter().map(|number| M::State::clone(&self.states.all[number as usize])).collect()
    }

    /// All states that the search reached.
    pub(super) fn all_states(&self) -> Vec<M::State> {
        self.states.all.iter().map(|state| M::State::clone(state)).collect()
    }

    /// Whether there is a linearization from the state `start`; `None` if the budget ran out.
    fn run_from(&mut self, start: u32) -> Option<bool> {
        self.put_back(0);
        let (mut state, mut is_unseen) = (start, false);
        loop {
            is_unseen &= !self.settle(state)?;
            self.furthest = self.furthest.max(self.point[1]);
            if self.has_all() {
                return Some(true);
            }
            if self.is_guided && !self.can_be_seen(state) {
                state = UNSEEN;
            }
            self.point[0] = state;
            if !(self.is_guided && self.is_hopeless(state)) && self.seen.insert(&self.point) {
                self.gather(state, is_unseen)?;
            }
            (state, is_unseen) = loop {
                let Some(&Choice { state: before, done, next, end, is_unseen }) = self.choices.last() else {
                    return Some(false);
                };
                self.put_back(done);
                let Some(&number) = self.candidates[..end].get(next) else {
                    self.choices.pop();
                    self.candidates.truncate(self.choices.last().map_or(0, |choice| choice.end));
                    continue;
                };
                self.choices.last_mut()?.next += 1;
                let operation = self.operation(number);
                if is_unseen && operation.role == Role::Replaces {
                    continue;
                }
                if let Some(after) = self.step(before, number)? {
                    self.take(number);
                    break (after, operation.rank == NEVER);
                }
            };
        }
    }

    #[inline]
    fn operation(&self, number: u32) -> &'s Planned<'h, M::Operation> {
        &self.plan.operations[number as usize]
    }

    /// Deducts `steps` from the budget. Returns `None` if it is used up.
    #[inline]
    fn spend(&mut self, steps: u64) -> Option<()> {
        let left = self.budget.steps.checked_sub(steps);
        self.budget.steps = left.unwrap_or(0);
        left.map(drop)
    }

    /// Returns the state after operation `number`: `Some(None)` if the operation is invalid or useless here, and `None`
    /// if the budget ran out.
    fn step(&mut self, state: u32, number: u32) -> Option<Option<u32>> {
        self.spend(1)?;
        let (operation, is_unseen) = (self.operation(number), state == UNSEEN);
        let state = match operation.role {
            Role::Extends if is_unseen => return Some((operation.rank != NEVER).then_some(UNSEEN)),
            // This operation overwrites the state, so any state gives the same result.
            _ if is_unseen => 0,
            _ => state,
        };
        let Some(after) = self.model.step(&self.states.all[state as usize], operation.operation) else {
            return Some(None);
        };
        let after = self.states.number(after, |state| self.model.size(state));
        // An optional operation that changes nothing is useless.
        let is_idle = !is_unseen && after == state && operation.rank == NEVER;
        Some((!is_idle).then_some(after))
    }

    /// Linearizes all eligible reads that are valid in `state`, and returns whether there were any.
    fn settle(&mut self, state: u32) -> Option<bool> {
        let (clocks, heads, before) = (self.plan.returns.len(), self.plan.operations.len(), self.order.len());
        let mut again = state != UNSEEN;
        while again {
            again = false;
            for clock in 0..clocks {
                let mut number = self.next[heads + LISTS * clock + SHOWS];
                while number != END && self.plan.need(number, clock) <= self.point[1 + clock] {
                    let next = self.next[number as usize];
                    self.spend(1)?;
                    let shown = self.operation(number).operation;
                    if self.may_come(number) && self.model.shows(&self.states.all[state as usize], shown) {
                        self.take(number);
                        // This read may have unblocked one on a clock that was already scanned.
                        again = clocks > 1;
                    }
                    number = next;
                }
            }
        }
        Some(self.order.len() > before)
    }

    /// Whether all operations that must precede `number` are linearized.
    #[inline]
    fn may_come(&self, number: u32) -> bool {
        let clocks = self.plan.returns.len();
        clocks == 1 || (0..clocks).all(|clock| self.plan.need(number, clock) <= self.point[1 + clock])
    }

    fn has_all(&self) -> bool {
        self.plan.returns.iter().zip(&self.point[1..]).all(|(returns, done)| returns.len() == *done as usize)
    }

    /// Whether a pending operation can observe `state`, or an extension of it, before it is overwritten.
    fn can_be_seen(&self, state: u32) -> bool {
        if self.looking > 0 {
            return true;
        }
        if state == UNSEEN {
            return false;
        }
        let state = &self.states.all[state as usize];
        for clock in 0..self.plan.returns.len() {
            let mut read = self.next[self.plan.operations.len() + LISTS * clock + SHOWS];
            let mut write = self.next[self.plan.operations.len() + LISTS * clock];
            // A read that starts after a pending overwrite has returned cannot see this state.
            let mut overwrite = NEVER;
            while read != END && self.plan.need(read, clock) <= overwrite {
                if write != END {
                    if self.operation(write).role == Role::Replaces {
                        overwrite = overwrite.min(self.operation(write).rank);
                    }
                    write = self.next[write as usize];
                }
                if self.model.may_become(state, self.operation(read).operation) {
                    return true;
                }
                read = self.next[read as usize];
            }
        }
        false
    }

    /// Whether one of the upcoming reads can no longer get its result.
    fn is_hopeless(&self, state: u32) -> bool {
        let mut reads = self.plan.guides(self.point[1], |number| self.is_done[number as usize]);
        if state == UNSEEN {
            return reads.next().is_some();
        }
        let state = &self.states.all[state as usize];
        reads.any(|read| !self.model.may_become(state, self.operation(read).operation))
    }

    /// Collects the operations that may come next, and pushes a backtracking point.
    fn gather(&mut self, state: u32, is_unseen: bool) -> Option<()> {
        let begin = self.candidates.len();
        let heads = self.plan.operations.len();
        // `settle` has already linearized the reads that are valid here.
        for list in (0..LISTS * self.plan.returns.len()).filter(|list| list % LISTS != SHOWS) {
            let clock = list / LISTS;
            let mut number = self.next[heads + list];
            while number != END && self.plan.need(number, clock) <= self.point[1 + clock] {
                if self.may_come(number) {
                    self.candidates.push(number);
                }
                number = self.next[number as usize];
            }
        }
        let plan = self.plan;
        // Try the operation that returns first, because it is the most urgent.
        self.candidates[begin..].sort_unstable_by_key(|number| (plan.operations[*number as usize].rank, *number));
        self.stamp += 1;
        let mut end = begin;
        for place in begin..self.candidates.len() {
            let number = self.candidates[place];
            let stamp = &mut self.stamps[plan.operations[number as usize].class as usize];
            if *stamp != self.stamp {
                *stamp = self.stamp;
                self.candidates[end] = number;
                end += 1;
            }
        }
        self.spend((self.candidates.len() - begin + self.point.len() / 8) as u64)?;
        self.candidates.truncate(end);
        self.choices.push(Choice { state, is_unseen, done: self.order.len(), next: begin, end });
        (self.seen.bytes() + self.states.bytes <= self.budget.bytes).then_some(())
    }

    /// The word index and mask in `point` for `bit` of a mandatory (`part` 0) or optional (`part` 1) operation.
    #[inline]
    fn bit(&self, bit: u32, part: usize) -> (usize, u32) {
        let live = if part == 0 { 0 } else { self.plan.bits[0].div_ceil(u32::BITS) as usize };
        (1 + self.plan.returns.len() + live + (bit / u32::BITS) as usize, 1 << (bit % u32::BITS))
    }

    /// Linearizes operation `number`.
    fn take(&mut self, number: u32) {
        let (next, previous) = (self.next[number as usize], self.previous[number as usize]);
        self.next[previous as usize] = next;
        if next != END {
            self.previous[next as usize] = previous;
        }
        self.order.push(number);
        self.is_done[number as usize] = true;
        self.looking -= usize::from(self.operation(number).role == Role::Changes);
        let Planned { rank, bit, clock, .. } = *self.operation(number);
        let clock = clock as usize;
        if rank != self.point[1 + clock] || rank == NEVER {
            let (word, bit) = self.bit(bit, usize::from(rank == NEVER));
            self.point[word] |= bit;
            return;
        }
        // Extend the prefix over the following operations that are already linearized, and clear their bits.
        let mut done = rank + 1;
        while let Some(&other) = self.plan.returns[clock].get(done as usize) {
            let (word, bit) = self.bit(self.operation(other).bit, 0);
            if self.point[word] & bit == 0 {
                break;
            }
            self.point[word] &= !bit;
            done += 1;
        }
        self.point[1 + clock] = done;
    }

    /// Undoes all linearized operations after the first `done`.
    fn put_back(&mut self, done: usize) {
        while self.order.len() > done {
            let Some(number) = self.order.pop() else { return };
            self.is_done[number as usize] = false;
            self.looking += usize::from(self.operation(number).role == Role::Changes);
            let (next, previous) = (self.next[number as usize], self.previous[number as usize]);
            self.next[previous as usize] = number;
            if next != END {
                self.previous[next as usize] = number;
            }
            let Planned { rank, bit, clock, .. } = *self.operation(number);
            let clock = clock as usize;
            if rank == NEVER || rank >= self.point[1 + clock] {
                let (word, bit) = self.bit(bit, usize::from(rank == NEVER));
                self.point[word] &= !bit;
                continue;
            }
            for other in rank + 1..self.point[1 + clock] {
                let later = self.plan.returns[clock][other as usize];
                let (word, bit) = self.bit(self.operation(later).bit, 0);
                self.point[word] |= bit;
            }
            self.point[1 + clock] = rank;
        }
    }
}

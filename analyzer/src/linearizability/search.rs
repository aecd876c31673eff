//! The search for an order.

use std::hash::Hash;
use std::rc::Rc;

use rustc_hash::FxHashMap;

use super::plan::{NEVER, Plan, Planned};
use super::seen::Seen;
use super::{Budget, Model, Role};

/// What a search came to.
pub(super) enum Outcome {
    /// The operations that took effect, by their places in the history.
    Found(Vec<usize>),
    Impossible,
    GaveUp,
}

/// The end of a list.
const END: u32 = u32::MAX;

/// The state of which nobody will see anything any more, whatever it is.
const UNSEEN: u32 = u32::MAX;

/// By clock: what has to happen and changes something; what may happen; what has to and only shows what is there.
const LISTS: usize = 3;
const SHOWS: usize = 2;

/// A search: what has taken effect so far, and what is known of where that leads.
pub(super) struct Search<'s, 'h, M: Model> {
    model: &'s M,
    plan: &'s Plan<'h, M::Operation>,
    budget: Budget,
    states: States<M::State>,
    seen: Seen,
    /// By clock: how many have taken effect of which also all before them have, in the order of returns. Then the bits of those that have
    /// beyond that, then of those that need not.
    point: Vec<u32>,
    /// What has not taken effect, in the order of calls: [`LISTS`] for each clock. The heads stand behind the operations.
    next: Vec<u32>,
    previous: Vec<u32>,
    /// What has, in that order; and whether it has, by operation.
    order: Vec<u32>,
    is_done: Vec<bool>,
    /// How many have not that may look at the state to change it.
    looking: usize,
    choices: Vec<Choice>,
    /// What can come next, for one choice after the other.
    candidates: Vec<u32>,
    /// By class: the choice that has it already.
    stamps: Vec<u64>,
    stamp: u64,
    /// How many operations of the first clock, in the order of their returns, have all taken effect at most.
    furthest: u32,
    /// Whether states are left out that lead to nothing that anybody saw.
    is_guided: bool,
}

/// A point at which there are several ways to go on.
struct Choice {
    state: u32,
    /// Whether what came last may as well never happen, and nobody has seen it.
    is_unseen: bool,
    /// How many operations had taken effect.
    done: usize,
    /// Its candidates: the next to try, and the end.
    next: usize,
    end: usize,
}

/// All states that came up, each once.
struct States<S> {
    all: Vec<Rc<S>>,
    numbers: FxHashMap<Rc<S>, u32>,
    bytes: usize,
}

/// What the tables take for each state, in bytes.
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
                // Whether it happened makes no difference.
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

    /// The same, which leaves no state out.
    pub(super) fn unguided(self) -> Self {
        Search { is_guided: false, ..self }
    }

    /// Looks for an order from any of these states.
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

    /// So many operations of the first clock that were the first to return fit into an order; and if it was not
    /// [guided](Plan::is_guided), no more.
    pub(super) fn furthest(&self) -> usize {
        self.furthest as usize
    }

    /// The states in which the search was stuck there.
    pub(super) fn states_there(&self) -> Vec<M::State> {
        let there = self.seen.rows().filter(|row| row[1] == self.furthest);
        let mut numbers: Vec<u32> = there.map(|row| row[0]).collect();
        numbers.sort_unstable();
        numbers.dedup();
        numbers.into_iter().map(|number| M::State::clone(&self.states.all[number as usize])).collect()
    }

    /// All states that came up.
    pub(super) fn all_states(&self) -> Vec<M::State> {
        self.states.all.iter().map(|state| M::State::clone(state)).collect()
    }

    /// Whether there is an order from this state on; `None` if the budget did not suffice.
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

    /// Counts some work; `None` if the budget is used up.
    #[inline]
    fn spend(&mut self, steps: u64) -> Option<()> {
        let left = self.budget.steps.checked_sub(steps);
        self.budget.steps = left.unwrap_or(0);
        left.map(drop)
    }

    /// Where the operation leads; `Some(None)` if it cannot take effect, or need not.
    fn step(&mut self, state: u32, number: u32) -> Option<Option<u32>> {
        self.spend(1)?;
        let (operation, is_unseen) = (self.operation(number), state == UNSEEN);
        let state = match operation.role {
            Role::Extends if is_unseen => return Some((operation.rank != NEVER).then_some(UNSEEN)),
            // From wherever it comes, it leads to the same.
            _ if is_unseen => 0,
            _ => state,
        };
        let Some(after) = self.model.step(&self.states.all[state as usize], operation.operation) else {
            return Some(None);
        };
        let after = self.states.number(after, |state| self.model.size(state));
        // What changes nothing and may as well never happen is of no use.
        let is_idle = !is_unseen && after == state && operation.rank == NEVER;
        Some((!is_idle).then_some(after))
    }

    /// Lets everything take effect that only shows what is there, and says whether anything did.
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
                        // Whoever has waited for it by another clock may stand further ahead.
                        again = clocks > 1;
                    }
                    number = next;
                }
            }
        }
        Some(self.order.len() > before)
    }

    /// Whether all have taken effect that have to come before it.
    #[inline]
    fn may_come(&self, number: u32) -> bool {
        let clocks = self.plan.returns.len();
        clocks == 1 || (0..clocks).all(|clock| self.plan.need(number, clock) <= self.point[1 + clock])
    }

    fn has_all(&self) -> bool {
        self.plan.returns.iter().zip(&self.point[1..]).all(|(returns, done)| returns.len() == *done as usize)
    }

    /// Whether anybody can see what is there, or what becomes of it before it is replaced.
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

    /// Whether one of the next reads can no longer come about.
    fn is_hopeless(&self, state: u32) -> bool {
        let mut reads = self.plan.guides(self.point[1], |number| self.is_done[number as usize]);
        if state == UNSEEN {
            return reads.next().is_some();
        }
        let state = &self.states.all[state as usize];
        reads.any(|read| !self.model.may_become(state, self.operation(read).operation))
    }

    /// Finds what can come next, and remembers the point.
    fn gather(&mut self, state: u32, is_unseen: bool) -> Option<()> {
        let begin = self.candidates.len();
        let heads = self.plan.operations.len();
        // What only shows has taken effect if it could.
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
        // Who returns first is most in need of its turn.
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

    /// The word and the bit of `point` for one of those under way, or of those that need not happen.
    #[inline]
    fn bit(&self, bit: u32, part: usize) -> (usize, u32) {
        let live = if part == 0 { 0 } else { self.plan.bits[0].div_ceil(u32::BITS) as usize };
        (1 + self.plan.returns.len() + live + (bit / u32::BITS) as usize, 1 << (bit % u32::BITS))
    }

    /// Lets an operation take effect.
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
        // Those behind it that were waiting for it alone need no bits any more.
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

    /// Takes back what took effect after the first `done`.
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

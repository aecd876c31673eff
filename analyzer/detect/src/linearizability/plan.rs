//! Preprocesses a history of client operations for the linearizability search, so that its order constraints can be
//! checked in constant time.
//!
//! An operation must follow all operations that returned before its call. If operations are sorted by return time,
//! those form a prefix, so one number describes them. A history with several clocks has one such number per clock.

use std::hash::Hash;

use rustc_hash::FxHashMap;

use super::{Call, Model, Role};

/// Whether an operation is mandatory or optional in a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    /// It took effect between its call and its return.
    Must,
    /// It may have taken effect at any time after its call, or never.
    May,
}

/// The rank of an optional operation.
pub(super) const NEVER: u32 = u32::MAX;

/// One operation of a plan. Operations are identified by their index in the plan, which is sorted by clock and then by
/// call time.
pub(super) struct Planned<'h, O> {
    pub(super) operation: &'h O,
    /// Its index in the history.
    pub(super) place: usize,
    pub(super) clock: u32,
    /// Its position among the mandatory operations of its clock, in order of return; [`NEVER`] if it is optional.
    pub(super) rank: u32,
    /// Its bit in the set of mandatory or of optional operations. After a mandatory operation has returned, a later one
    /// reuses its bit.
    pub(super) bit: u32,
    /// Equal operations on the same clock have the same class.
    pub(super) class: u32,
    pub(super) role: Role,
}

/// Lookahead tables that let upcoming reads rule out states. They are empty if lookahead is not possible.
#[derive(Default)]
struct Guides {
    /// For each number of returned operations, the rank of the next read, or [`NEVER`].
    next: Vec<u32>,
    /// Indexed likewise: the earliest-called remaining operation whose resulting state is unpredictable.
    changes: Vec<u32>,
    /// For the rank of each read: the operations that could have written the value that it saw, latest return first.
    origins: Vec<Vec<u32>>,
}

/// The limit on the number of reads times the number of writes that they are compared with.
const MOST_COMPARED: usize = 1 << 22;

/// How many upcoming reads the lookahead considers.
const NEXT_READS: usize = 4;

/// All operations of a search.
pub(super) struct Plan<'h, O> {
    pub(super) operations: Vec<Planned<'h, O>>,
    /// For each clock, its mandatory operations in order of return.
    pub(super) returns: Vec<Vec<u32>>,
    /// For each operation and clock, how many of those must be linearized first.
    needs: Vec<u32>,
    pub(super) classes: usize,
    /// The number of bits needed for mandatory operations in progress, and for optional operations.
    pub(super) bits: [u32; 2],
    guides: Guides,
}

impl<'h, O: Eq + Hash> Plan<'h, O> {
    /// Plans a search over the whole history. The operations that returned are mandatory.
    pub(super) fn of_all<M: Model<Operation = O>>(model: &M, history: &'h [Call<O>]) -> Self {
        let part = |call: &Call<O>| if call.returned.is_some() { Part::Must } else { Part::May };
        Plan::new(model, history, |place| Some(part(&history[place])))
    }

    /// Plans a search over the operations for which `part` returns `Some`.
    pub(super) fn new<M: Model<Operation = O>>(
        model: &M,
        history: &'h [Call<O>],
        part: impl Fn(usize) -> Option<Part>,
    ) -> Self {
        let mut chosen: Vec<(usize, Part)> =
            (0..history.len()).filter_map(|place| Some((place, part(place)?))).collect();
        chosen.sort_by_key(|(place, _)| (history[*place].clock, history[*place].called));
        let clocks = history.iter().map(|call| call.clock + 1).max().unwrap_or(1);
        let mut returns = vec![Vec::new(); clocks];
        for (number, (place, part)) in chosen.iter().enumerate() {
            if *part == Part::Must {
                returns[history[*place].clock].push(number as u32);
            }
        }
        // A return cannot be earlier than its call.
        let returned = |number: u32| {
            let call = &history[chosen[number as usize].0];
            call.returned.unwrap_or(u64::MAX).max(call.called)
        };
        returns.iter_mut().for_each(|returns| returns.sort_by_key(|number| returned(*number)));
        let mut plan = Plan {
            operations: Vec::with_capacity(chosen.len()),
            needs: Vec::with_capacity(chosen.len() * clocks),
            returns,
            classes: 0,
            bits: [0; 2],
            guides: Guides::default(),
        };
        let mut ranks = vec![NEVER; chosen.len()];
        for returns in &plan.returns {
            returns.iter().zip(0..).for_each(|(number, rank)| ranks[*number as usize] = rank);
        }
        let mut classes: FxHashMap<(usize, &O), u32> = FxHashMap::default();
        for ((place, _), rank) in chosen.iter().zip(ranks) {
            let call = &history[*place];
            let next = classes.len() as u32;
            let class = *classes.entry((call.clock, &call.operation)).or_insert(next);
            let (clock, role) = (call.clock as u32, model.role(&call.operation));
            plan.operations.push(Planned {
                operation: &call.operation,
                place: *place,
                clock,
                rank,
                bit: 0,
                class,
                role,
            });
            for (other, returns) in plan.returns.iter().enumerate() {
                let known = call.after.iter().filter(|(clock, _)| *clock == other).map(|(_, time)| *time).max();
                let need = if other == call.clock {
                    returns.partition_point(|number| returned(*number) < call.called)
                } else {
                    known.map_or(0, |known| returns.partition_point(|number| returned(*number) <= known))
                };
                plan.needs.push(need as u32);
            }
        }
        plan.classes = classes.len();
        plan.give_bits();
        if clocks == 1 {
            plan.find_guides(model);
        }
        plan
    }

    /// Assigns each operation a bit that no concurrent operation has.
    fn give_bits(&mut self) {
        let mut free: Vec<u32> = Vec::new();
        let mut of_clock = (0, 0);
        for number in 0..self.operations.len() {
            let (clock, rank) = (self.operations[number].clock as usize, self.operations[number].rank);
            if clock != of_clock.0 {
                of_clock = (clock, 0);
                free.clear();
            }
            // An operation that returned before this call was also called before it, so it already has a bit.
            while of_clock.1 < self.need(number as u32, clock) {
                let gone = self.returns[clock][of_clock.1 as usize];
                free.push(self.operations[gone as usize].bit);
                of_clock.1 += 1;
            }
            let reused = if rank == NEVER { None } else { free.pop() };
            let bits = &mut self.bits[usize::from(rank == NEVER)];
            self.operations[number].bit = reused.unwrap_or_else(|| {
                *bits += 1;
                *bits - 1
            });
        }
    }

    fn find_guides<M: Model<Operation = O>>(&mut self, model: &M) {
        let count = self.returns[0].len();
        let changing = || (0..).zip(&self.operations).filter(|(_, operation)| operation.role != Role::Shows);
        let left: Vec<(u32, M::State)> =
            changing().filter_map(|(number, other)| Some((number, model.leaves(other.operation)?))).collect();
        let extends = self.operations.iter().any(|operation| operation.role == Role::Extends);
        let reads = self.operations.len() - changing().count();
        if (left.is_empty() && !extends) || left.len() * reads > MOST_COMPARED {
            return;
        }
        // The extra last entry is for optional operations.
        let mut changes = vec![NEVER; count + 1];
        for (number, other) in changing().filter(|(_, other)| other.role != Role::Extends) {
            if model.leaves(other.operation).is_none() {
                let first = &mut changes[count.min(other.rank as usize)];
                *first = number.min(*first);
            }
        }
        let mut guides = Guides { next: vec![NEVER; count + 1], changes, origins: vec![Vec::new(); count] };
        for rank in (0..count).rev() {
            guides.changes[rank] = guides.changes[rank].min(guides.changes[rank + 1]);
            guides.next[rank] = guides.next[rank + 1];
            let read = &self.operations[self.returns[0][rank] as usize];
            if read.role == Role::Shows {
                guides.next[rank] = rank as u32;
                let may_leave = |(number, state): &&(u32, M::State)| {
                    self.need(*number, 0) <= rank as u32 && model.may_become(state, read.operation)
                };
                guides.origins[rank] = left.iter().filter(may_leave).map(|(number, _)| *number).collect();
                guides.origins[rank].sort_by_key(|number| std::cmp::Reverse(self.operations[*number as usize].rank));
            }
        }
        self.guides = guides;
    }

    /// How many operations of `clock`, in order of return, must be linearized before operation `number`.
    #[inline]
    pub(super) fn need(&self, number: u32, clock: usize) -> u32 {
        self.needs[number as usize * self.returns.len() + clock]
    }

    /// Whether lookahead is available.
    pub(super) fn is_guided(&self) -> bool {
        !self.guides.next.is_empty()
    }

    /// Yields the upcoming reads, after the first `returned` operations, that must see the current state or an
    /// extension of it. These are the reads for which every write that could supply their value is already linearized.
    pub(super) fn guides(&self, returned: u32, is_done: impl Fn(u32) -> bool) -> impl Iterator<Item = u32> {
        let Guides { next, changes, origins } = &self.guides;
        let ranks = std::iter::successors(next.get(returned as usize), |rank| next.get(**rank as usize + 1));
        let ranks = ranks.copied().take_while(move |rank| {
            let first = changes[returned as usize];
            // Operations are sorted by call time.
            *rank != NEVER && (first == NEVER || self.need(first, 0) > *rank)
        });
        ranks.take(NEXT_READS).filter_map(move |rank| {
            let read = self.returns[0][rank as usize];
            let open =
                origins[rank as usize].iter().take_while(|other| self.operations[**other as usize].rank >= returned);
            (!is_done(read) && open.copied().all(&is_done)).then_some(read)
        })
    }
}

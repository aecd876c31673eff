//! Evaluates an expression of a recorded step on the model of memory, by the `Flow` that the rewriter has described.

use rustc_hash::FxHashMap;

use super::encodings::Streams;
use super::memory::{Entry, Id, Memory, NOTHING, Node};
use super::types::{Part, Shape};
use crate::values::links::Links;
use crate::values::log::{Log, Number};
use crate::values::program::{Flow, FlowKind, StatementKind};

/// Bounds the chain of calls that return the results of other calls.
const MAX_DEPTH: usize = 100;

/// A running loop over a slice, an array or a map.
pub(super) struct Loop {
    pub(super) start: Number,
    pub(super) rounds: u64,
    /// What it ranges over, once that was needed.
    pub(super) over: Option<Id>,
}

/// The state of the recorded program at one record.
pub(super) struct Machine<'r> {
    pub(super) log: &'r Log,
    pub(super) links: &'r Links<'r>,
    pub(super) memory: Memory<'r>,
    pub(super) streams: Streams,
    /// The node of each record so far.
    pub(super) seen: Vec<Id>,
    /// By call, and by the statement that begins the loop.
    pub(super) loops: FxHashMap<(Number, u32), Loop>,
    /// By task, the request that its next outermost call handles.
    pub(super) requests: FxHashMap<u64, Id>,
    depth: usize,
}

impl<'r> Machine<'r> {
    pub(super) fn new(links: &'r Links<'r>, memory: Memory<'r>) -> Machine<'r> {
        Machine {
            log: memory.log,
            links,
            streams: Streams::default(),
            seen: Vec::with_capacity((memory.log.end() - memory.log.first()) as usize),
            loops: FxHashMap::default(),
            requests: FxHashMap::default(),
            depth: 0,
            memory,
        }
    }

    /// The record that is being executed.
    fn moment(&self) -> Number {
        self.log.first() + self.seen.len() as Number
    }

    /// The node of an operand that `step` has recorded by now.
    pub(super) fn recorded(&self, step: Number, operand: u32) -> Option<Id> {
        if operand == 0 {
            return None;
        }
        let (number, _) = self.log.value(step, operand)?;
        self.seen.get((number - self.log.first()) as usize).copied()
    }

    fn integer(&self, step: Number, operand: u32) -> Option<u64> {
        self.log.value(step, operand).map(|(_, record)| record.summary())
    }

    /// The value of `flow` in `step`.
    pub(super) fn evaluate(&mut self, step: Number, flow: &'r Flow) -> Id {
        if flow.address
            && let Some((_, record)) = self.log.value(step, flow.operand)
        {
            return self.memory.add(Node::Pointer { address: record.address(), of: record.declared_type() });
        }
        if let Some(id) = self.recorded(step, flow.operand) {
            return id;
        }
        self.depth += 1;
        let computed = if self.depth < MAX_DEPTH { self.compute(step, flow) } else { None };
        self.depth -= 1;
        computed.unwrap_or_else(|| self.memory.add(Node::Unknown))
    }

    fn evaluate_all(&mut self, step: Number, flows: &'r [Flow]) -> Vec<Id> {
        flows.iter().map(|flow| self.evaluate(step, flow)).collect()
    }

    fn compute(&mut self, step: Number, flow: &'r Flow) -> Option<Id> {
        match flow.kind {
            FlowKind::Same => Some(self.evaluate(step, flow.parts.first()?)),
            FlowKind::Entry => self.recorded(step, flow.key),
            FlowKind::Field => {
                let whole = self.evaluate(step, flow.parts.first()?);
                Some(flow.names.iter().fold(whole, |whole, name| self.memory.part(whole, Part::Field(name))))
            }
            FlowKind::Literal => {
                let values = self.evaluate_all(step, &flow.parts);
                let parts = flow.names.iter().map(|name| Part::Field(name)).zip(values).collect();
                Some(self.memory.add(Node::Compound { parts, fingerprint: None }))
            }
            // An empty literal can be a map as well as a slice.
            FlowKind::Elements if flow.parts.is_empty() => None,
            FlowKind::Elements => {
                let items = Vec::from_iter((0..).zip(self.evaluate_all(step, &flow.parts)));
                Some(self.memory.add(Node::List { length: Some(items.len() as u64), items }))
            }
            FlowKind::Compute if flow.name == "+" => {
                let strings = self.evaluate_all(step, &flow.parts);
                Some(self.memory.join(&strings))
            }
            FlowKind::Slice => self.slice(step, flow),
            FlowKind::Append | FlowKind::Concatenate => self.append(step, flow),
            FlowKind::Element => self.element(step, flow),
            FlowKind::Member => {
                let (address, key) = self.member(step, flow)?;
                self.entry(address, key)
            }
            FlowKind::Parameter => self.parameter(step, flow.index),
            FlowKind::Call => self.result(step, flow),
            FlowKind::Receive => {
                let sender = self.links.sender(self.moment())?;
                // Of a select with several sends, it is not known which one this was.
                let [sent] = &self.log.statement(sender)?.flows[..] else { return None };
                Some(self.evaluate(sender, sent))
            }
            _ => None,
        }
    }

    /// The value for the key of the record `key` in the map at `address`. An unknown entry may exist or not.
    pub(super) fn entry(&mut self, address: u64, key: Number) -> Option<Id> {
        let summary = self.log.get(key)?.summary();
        if let Some(entry) = self.memory.maps.get(&address).and_then(|entries| entries.get(&summary)) {
            return Some(entry.value);
        }
        let value = self.memory.add(Node::Unknown);
        if address != 0 {
            self.memory.maps.entry(address).or_default().insert(summary, Entry { key, key_holds: false, value });
        }
        Some(value)
    }

    fn slice(&mut self, step: Number, flow: &'r Flow) -> Option<Id> {
        let whole = self.evaluate(step, flow.parts.first()?);
        let low = self.integer(step, flow.key);
        let high = self.integer(step, flow.end);
        // A bound that is not an `int` is not recorded.
        if usize::from(low.is_some()) + usize::from(high.is_some()) + 1 != flow.parts.len() {
            return None;
        }
        let low = low.unwrap_or(0);
        let Node::Slice { address, length, of } = self.memory.nodes[whole] else { return None };
        let address = address.checked_add(low.checked_mul(self.memory.types.size(of))?)?;
        let length = high.unwrap_or(length).checked_sub(low)?;
        Some(self.memory.add(Node::Slice { address, length, of }))
    }

    fn append(&mut self, step: Number, flow: &'r Flow) -> Option<Id> {
        let (first, rest) = flow.parts.split_first()?;
        let base = self.recorded(step, flow.key).unwrap_or_else(|| self.evaluate(step, first));
        let (length, mut items) = self.memory.elements(base);
        let length = length?;
        let added = self.evaluate_all(step, rest);
        let (count, added) = match flow.kind {
            FlowKind::Concatenate => self.memory.elements(*added.first()?),
            _ => (Some(added.len() as u64), (0..).zip(added).collect()),
        };
        items.extend(added.into_iter().map(|(index, item)| (length.saturating_add(index), item)));
        Some(self.memory.add(Node::List { length: count.map(|count| length.saturating_add(count)), items }))
    }

    /// What the loop of the round `step` ranges over, and the number of the round from 0.
    fn range(&mut self, step: Number, flow: &'r Flow) -> Option<(Id, u64)> {
        let key = (self.log.get(step)?.frame(), self.log.statement(step)?.start);
        let Loop { start, rounds, over } = *self.loops.get(&key)?;
        let over = match over {
            Some(over) => over,
            None => self.evaluate(start, flow.parts.first()?),
        };
        self.loops.insert(key, Loop { start, rounds, over: Some(over) });
        Some((over, rounds.checked_sub(1)?))
    }

    fn element(&mut self, step: Number, flow: &'r Flow) -> Option<Id> {
        let (over, index) = self.range(step, flow)?;
        match &self.memory.nodes[over] {
            &Node::Slice { address, of, .. } if self.memory.shape(of) != Shape::Irrelevant => {
                let offset = index.checked_mul(self.memory.types.size(of))?;
                Some(self.memory.load(address.checked_add(offset)?, of))
            }
            Node::List { items, .. } => items.iter().find(|(it, _)| *it == index).map(|(_, item)| *item),
            Node::Compound { .. } => Some(self.memory.part(over, Part::Index(index))),
            _ => None,
        }
    }

    /// If `flow` is that of the value in a round of a loop over a map, returns the map and the record of the key.
    pub(super) fn member(&mut self, step: Number, flow: &'r Flow) -> Option<(u64, Number)> {
        let mut variables = self.log.values(step);
        let (key, _) = variables.next()?;
        let (_, value) = variables.next()?;
        if !std::ptr::eq(self.log.program.operand(value.id())?.flow.as_ref()?, flow) {
            return None;
        }
        let (over, _) = self.range(step, flow)?;
        let Node::Map { address } = self.memory.nodes[over] else { return None };
        Some((address, key))
    }

    fn parameter(&mut self, step: Number, index: usize) -> Option<Id> {
        let log = self.log;
        let entered = log.get(step)?;
        if entered.caller() == 0 && index == 1 && self.requests.contains_key(&entered.task()) {
            return self.requests.remove(&entered.task());
        }
        let caller = if entered.caller() == 0 { self.links.spawner(step)? } else { entered.caller() };
        let calls = &log.statement(caller)?.calls;
        let function = &log.statement(step)?.function;
        // A call of a variable or a literal has no name.
        let name = if calls.iter().any(|call| call.name == *function) { function } else { "" };
        // The calls that have returned by now have a record of their result.
        let call = calls.iter().find(|call| call.name == name && self.recorded(caller, call.operand).is_none())?;
        Some(self.evaluate(caller, call.parts.get(index)?))
    }

    /// The recorded function that `call` has entered, if there is one.
    pub(super) fn callee(&self, step: Number, call: &Flow) -> Option<Number> {
        let is_named = |entered: &&Number| {
            self.log.statement(**entered).is_some_and(|it| call.name.is_empty() || it.function == call.name)
        };
        let calls = self.log.calls_of(step);
        calls[..calls.partition_point(|entered| *entered < self.moment())].iter().rfind(is_named).copied()
    }

    fn result(&mut self, step: Number, call: &'r Flow) -> Option<Id> {
        let Some(callee) = self.callee(step, call) else {
            return if call.name == "Clone" { self.cloned(step, call) } else { self.encoded_result(step, call) };
        };
        let last = self.log.last_step(callee)?;
        let statement = self.log.statement(last).filter(|it| it.kind == StatementKind::Return)?;
        Some(self.evaluate(last, statement.flows.get(call.index)?))
    }

    /// The result of `maps.Clone` or `slices.Clone`.
    fn cloned(&mut self, step: Number, call: &'r Flow) -> Option<Id> {
        let [_, argument] = &call.parts[..] else { return None };
        let original = self.evaluate(step, argument);
        let copy = match self.memory.nodes[original] {
            Node::Map { address } => {
                let entries = self.memory.maps.get(&address)?;
                self.memory.spend(entries.len());
                Node::Entries(entries.iter().map(|(summary, entry)| (*summary, *entry)).collect())
            }
            Node::Slice { .. } | Node::List { .. } => {
                let (length, items) = self.memory.elements(original);
                Node::List { length, items }
            }
            _ => return None,
        };
        Some(self.memory.add(copy))
    }

    /// The value that `maps.Copy` takes from its source for the key of the record `key`.
    pub(super) fn copied_entry(&mut self, step: Number, flow: &'r Flow, key: Number) -> Id {
        let source = flow.parts.first().map_or(NOTHING, |source| self.evaluate(step, source));
        let known = match self.memory.nodes[source] {
            Node::Map { address } => self.entry(address, key),
            _ => None,
        };
        known.unwrap_or_else(|| self.memory.add(Node::Unknown))
    }

    /// Executes the builtin `copy` or `clear`, whose target is the slice `to`, between the bounds of `flow` if it has any.
    pub(super) fn copy_elements(&mut self, step: Number, flow: &'r Flow, to: Id) {
        let from = flow.parts.first().map_or(NOTHING, |from| self.evaluate(step, from));
        let (count, items) = self.memory.elements(from);
        let Node::Slice { address, length, of } = self.memory.nodes[to] else { return };
        let low = self.integer(step, flow.key).unwrap_or(0);
        let room = self.integer(step, flow.end).unwrap_or(length).saturating_sub(low);
        let start = address.saturating_add(low.saturating_mul(self.memory.types.size(of)));
        self.memory.fill(start, of, count.unwrap_or(room).min(room), &items);
    }
}
